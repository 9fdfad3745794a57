//! Where the events of a run go: to its story, to expectations, and to the steps that wait for them.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, Instant};

use super::calls::Calls;
use super::expect::{Decision, Expectations};
use super::outcome::{BOOTS, HAS_LEFT, IS_DOWN, entry};
use super::words;
use crate::inert;
use crate::outcome::{Entry, EntryKind, ExpectationResult, Violation};
use crate::say::{line_has, untimed};
use crate::scenario::{self, Breakpoint, DrillSpec, Fact, Pattern, Start, StepIx, Subject, Trigger};
use crate::system::About;

/// The events of one run.
#[non_exhaustive]
pub struct Events<'s> {
    pub(super) scenario: &'s DrillSpec,
    keeps_story: bool,
    /// The steps that count the lines of [`Self::logged`].
    counting: Calls,
    /// The steps that wait for an event.
    pub armed: Vec<StepIx>,
    /// Those whose event came, when and where.
    pub triggered: Vec<(StepIx, Instant, HostIx)>,
    /// What the file demands.
    pub expectations: Expectations<'s, Fact>,
    /// What happened, if that is kept.
    pub story: Vec<Entry>,
    /// The kinds of event that happened.
    pub kinds: BTreeSet<&'static str>,
    /// The first invariant that broke.
    pub violation: Option<Violation>,
}

impl<'s> Events<'s> {
    /// Before the first event.
    pub fn new(scenario: &'s DrillSpec, keeps_story: bool) -> Self {
        Self {
            scenario,
            keeps_story,
            counting: Calls::default(),
            armed: Vec::new(),
            triggered: Vec::new(),
            expectations: Expectations::new(&scenario.expects),
            story: Vec::new(),
            kinds: BTreeSet::new(),
            violation: None,
        }
    }

    /// Adds a line to the story.
    pub fn tell(
        &mut self,
        at: Instant,
        node: Option<HostIx>,
        kind: EntryKind,
        text: impl FnOnce() -> String,
    ) {
        if self.keeps_story {
            let node = node.map(|host| self.scenario.name_of(host).to_owned());
            self.story.push(entry(at, node, kind, text()));
        }
    }

    /// A process has started.
    pub fn booted(&mut self, at: Instant, host: HostIx) {
        self.tell(at, Some(host), EntryKind::Event, || BOOTS.to_owned());
        self.happened(at, scenario::BOOTS.name, host, &About::Itself);
    }

    /// A process is gone.
    pub fn ended(&mut self, at: Instant, host: HostIx, by_itself: bool) {
        self.tell(at, Some(host), EntryKind::Event, || if by_itself { HAS_LEFT } else { IS_DOWN }.to_owned());
        self.happened(at, scenario::EXITS.name, host, &About::Itself);
    }

    /// A node has reported something.
    pub fn reported(&mut self, at: Instant, name: &'static str, on: HostIx, about: &About) {
        let scenario = self.scenario;
        self.tell(at, Some(on), EntryKind::Event, || match about {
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

    /// A node without system calls has logged a line.
    pub fn logged(&mut self, at: Instant, name: &'static str, on: HostIx, line: String) {
        if at < Instant::ZERO.after(self.scenario.end_of_breakpoints()) {
            self.counting.advance(at);
            self.counting.printed(on, &line);
            let hits = self.counting.take().into_iter().flat_map(|(_, hits)| hits);
            self.triggered.extend(hits.map(|(step, host, _)| (step, at, host)));
        }

        self.reported(at, name, on, &About::Line(line));
    }

    /// Something happened that steps and expectations can name.
    pub(super) fn happened(&mut self, at: Instant, name: &'static str, on: HostIx, subject: &About) {
        self.kinds.insert(name);
        let is_meant = |wanted: &Subject| match (wanted, subject) {
            (Subject::Any, _) => true,
            (Subject::Host(wanted), About::Itself) => *wanted == on,
            (Subject::Host(wanted), About::Host(host)) => wanted == host,
            (Subject::Text(part), About::Line(line)) => line_has(line, part),
            (Subject::Host(_), About::Line(_)) | (Subject::Text(_), About::Itself | About::Host(_)) => false,
        };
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
    pub fn violated(&mut self, at: Instant, mut violation: Violation) {
        if self.violation.is_none() {
            violation.fact = inert::lines(&violation.fact);
            self.tell(at, None, EntryKind::Violation, || format!("{}: {}", violation.oracle, violation.fact));
            self.violation = Some(violation);
        }
    }

    /// Adds the expectations that were decided since the last call to the story.
    pub fn tell_decisions(&mut self, at: Instant) {
        let scenario = self.scenario;
        for (ix, Decision { held, seen, .. }) in self.expectations.take_news() {
            self.tell(at, None, EntryKind::Expectation, || {
                let expect = words::expect(scenario, &scenario.expects[ix]);
                let seen = seen.map_or_else(String::new, |seen| format!(", {seen}"));
                format!("{expect}: {}{seen}", if held { "holds" } else { "does not hold" })
            });
        }
    }

    /// Each expectation, and whether it held.
    pub fn results(&self) -> Vec<ExpectationResult> {
        self.expectations.results(|expect| words::expect(self.scenario, expect))
    }
}
