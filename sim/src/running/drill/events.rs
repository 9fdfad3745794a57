//! Where the events of a run go: to its story, to expectations, and to the steps that wait for them.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, Instant};

use super::expect::{Decision, Expectations};
use crate::model::record::{BrokenRule, Call, Event, EventKind, Expectation, KernelNote, Record};
use crate::model::scenario::{
    self, Action, Breakpoint, DrillSpec, Fact, Pattern, Start, StepIx, Subject, Trigger, describe,
};
use crate::model::text::inert;
use crate::model::text::say::{line_has, untimed};
use crate::running::system::{About, CallWatch, Calls};

/// The calls of a test that a run keeps. A campaign finds its points among these.
const CALLS_MAX: usize = 50_000;

/// The events of one run.
#[non_exhaustive]
pub struct Events<'s> {
    pub(super) scenario: &'s DrillSpec,
    keeps_story: bool,
    /// The breakpoints of a back end whose hosts move in ticks, and the calls that those have made.
    counting: Calls,
    calls: Vec<Call>,
    /// The steps that wait for an event.
    pub armed: Vec<StepIx>,
    /// Those whose event came, when and where.
    pub triggered: Vec<(StepIx, Instant, HostIx)>,
    /// What the file demands.
    pub expectations: Expectations<'s, Fact>,
    /// What happened, if that is kept.
    pub story: Vec<Event>,
    /// The kinds of event that happened.
    pub kinds: BTreeSet<&'static str>,
    /// The first invariant that broke.
    pub violation: Option<BrokenRule>,
}

impl<'s> Events<'s> {
    /// Before the first event.
    pub fn new(scenario: &'s DrillSpec, keeps_story: bool) -> Self {
        Self {
            scenario,
            keeps_story,
            counting: Calls::default(),
            calls: Vec::new(),
            armed: Vec::new(),
            triggered: Vec::new(),
            expectations: Expectations::new(&scenario.expects),
            story: Vec::new(),
            kinds: BTreeSet::new(),
            violation: None,
        }
    }

    pub(super) fn forget_story(&mut self) {
        self.keeps_story = false;
        self.story.clear();
    }

    /// Adds a line to the story.
    pub fn tell(
        &mut self,
        at: Instant,
        node: Option<HostIx>,
        kind: EventKind,
        text: impl FnOnce() -> String,
    ) {
        if self.keeps_story {
            let node = node.map(|host| self.scenario.name_of(host).to_owned());
            self.story.push(Event { at_us: at.as_micros(), node, kind, text: text() });
        }
    }

    /// A step fires on the hosts that `action` names.
    pub fn fired(&mut self, at: Instant, step: StepIx, action: &Action, text: &dyn Fn() -> String) {
        if self.keeps_story {
            self.tell(at, None, EventKind::FaultStart(step, action.args.named().collect()), text);
        }
    }

    fn tell_life(&mut self, at: Instant, host: HostIx, kind: EventKind) {
        let text = kind.fixed_text().unwrap_or_default();
        self.tell(at, Some(host), kind, || text.to_owned());
    }

    /// The kernel of a host has made a note.
    pub(super) fn noted(&mut self, at: Instant, host: HostIx, note: &KernelNote) {
        self.tell(at, Some(host), EventKind::Kernel(note.kind), || inert::line(&note.line()));
        self.notify(
            at,
            scenario::LOG,
            host,
            |wanted| matches!(wanted, Subject::Text(text) if note.matches(text)),
        );
    }

    /// A process has started.
    pub fn booted(&mut self, at: Instant, host: HostIx) {
        self.tell_life(at, host, EventKind::Boot);
        self.happened(at, scenario::BOOTS.name, host, &About::Itself);
    }

    /// A process is gone.
    pub fn ended(&mut self, at: Instant, host: HostIx, by_itself: bool) {
        self.tell_life(at, host, if by_itself { EventKind::Left } else { EventKind::Down });
        self.happened(at, scenario::EXITS.name, host, &About::Itself);
    }

    /// A node has reported something.
    pub(super) fn reported(
        &mut self,
        at: Instant,
        name: &'static str,
        on: HostIx,
        kind: EventKind,
        about: &About,
    ) {
        let scenario = self.scenario;
        self.tell(at, Some(on), kind, || match about {
            About::Itself => name.to_owned(),
            About::Host(host) => format!("{name} {}", scenario.name_of(*host)),
            // The story has a time of its own.
            About::Line(line) => untimed(&inert::line(line)).to_owned(),
        });
        self.happened(at, name, on, about);
    }

    /// A step waits for its event, or for its line of [`Self::logged`].
    pub fn arm(&mut self, index: StepIx) {
        let step = &self.scenario.steps[index.0];
        match Breakpoint::of_step(step) {
            Some(breakpoint) => self.counting.arm(index, breakpoint.clone(), step.each_time),
            None => self.armed.push(index),
        }
    }

    /// See [`Levers::waits_alone`](super::Levers::waits_alone).
    pub fn waits_alone(&self, step: StepIx) -> bool {
        Breakpoint::of_step(&self.scenario.steps[step.0]).is_some_and(|breakpoint| breakpoint.from.is_some())
    }

    /// Where each host reports its calls.
    pub fn watch_calls(&self, keeps_calls: bool) -> Vec<CallWatch> {
        self.counting.keep(keeps_calls);
        (0..self.scenario.hosts.len()).map(|host| self.counting.of_host(HostIx(host))).collect()
    }

    /// Lets the breakpoints count whose time has come, and none once the drill is over.
    pub fn advance_breakpoints(&self, at: Instant) {
        if at < Instant::ZERO.after(self.scenario.end_of_breakpoints()) {
            self.counting.advance(at);
        } else {
            self.counting.disarm(StepIx(0));
        }
    }

    /// A host that moves in ticks has logged a line. [`Self::note_hits`] has to follow.
    pub fn logged(&mut self, at: Instant, name: &'static str, on: HostIx, line: String) {
        self.advance_breakpoints(at);
        self.counting.printed(on, |text| line_has(&line, text));
        self.reported(at, name, on, EventKind::Output, &About::Line(line));
    }

    /// Triggers the steps whose breakpoints such hosts have hit. Returns whether there is one.
    pub fn note_hits(&mut self, at: Instant) -> bool {
        let Some((calls, hits)) = self.counting.take() else { return false };

        let room = CALLS_MAX - self.calls.len();
        self.calls.extend(calls.into_iter().take(room).map(|call| Call { at_us: at.as_micros(), ..call }));

        let is_hit = !hits.is_empty();
        for (step, host, call) in hits {
            if let Some(call) = call {
                self.tell(at, Some(host), EventKind::Breakpoint, || inert::line(&call));
            }
            self.triggered.push((step, at, host));
        }
        is_hit
    }

    /// Moves the calls that were kept into the record of the run.
    pub fn record_calls(&mut self, record: &mut Record) {
        record.calls = std::mem::take(&mut self.calls);
    }

    /// Something happened that steps and expectations can name.
    pub(super) fn happened(&mut self, at: Instant, name: &'static str, on: HostIx, subject: &About) {
        let secrets = self.scenario.secrets();
        let is_meant = |wanted: &Subject| match (wanted, subject) {
            (Subject::Any, _) => true,
            (Subject::Host(wanted), About::Itself) => *wanted == on,
            (Subject::Host(wanted), About::Host(host)) => wanted == host,
            (Subject::Text(part), About::Line(line)) => secrets.line_has(line, part),
            (Subject::Host(_), About::Line(_)) | (Subject::Text(_), About::Itself | About::Host(_)) => false,
        };
        self.notify(at, name, on, is_meant);
    }

    fn notify(&mut self, at: Instant, name: &'static str, on: HostIx, is_meant: impl Fn(&Subject) -> bool) {
        self.kinds.insert(name);
        let is = |wanted: &Pattern| {
            wanted.event == name && wanted.on.is_none_or(|host| host == on) && is_meant(&wanted.about)
        };
        let Self { scenario, armed, triggered, expectations, .. } = self;
        expectations.event(at, is, || format!("it happened on {}", scenario.name_of(on)));
        armed.retain(|ix| {
            let step = &scenario.steps[ix.0];
            let comes = matches!(&step.start, Start::AfterEvent(Trigger::Event(wanted), _) if is(wanted));
            triggered.extend(comes.then_some((*ix, at, on)));
            !comes || step.each_time
        });
    }

    /// An invariant broke. Only the first one counts.
    pub fn violated(&mut self, at: Instant, mut violation: BrokenRule) {
        if self.violation.is_none() {
            violation.fact = inert::lines(&violation.fact);
            self.tell(at, None, EventKind::Violation, || format!("{}: {}", violation.oracle, violation.fact));
            self.violation = Some(violation);
        }
    }

    /// Adds the expectations that were decided since the last call to the story.
    pub fn tell_decisions(&mut self, at: Instant) {
        let scenario = self.scenario;
        for (ix, Decision { held, seen, .. }) in self.expectations.take_news() {
            self.tell(at, None, EventKind::Expectation(Some(ix)), || {
                let expect = describe::expect(scenario, &scenario.expects[ix]);
                let seen = seen.map_or_else(String::new, |seen| format!(", {seen}"));
                format!("{expect}: {}{seen}", if held { "holds" } else { "does not hold" })
            });
        }
    }

    /// Each expectation, and whether it held.
    pub fn results(&self) -> Vec<Expectation> {
        self.expectations.recorded(|expect| describe::expect(self.scenario, expect))
    }
}
