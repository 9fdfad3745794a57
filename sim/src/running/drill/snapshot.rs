//! Snapshots: what several runs have in common is played once, and each goes on in a copy of this process.
//!
//! They only save time. A run from a snapshot is the run that its scenario gives from the start, with the same digest.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{Instant, LinkSpec};

use super::options::Options;
use super::play::{Playing, Purpose, limited};
use crate::model::file::{Entry, Table};
use crate::model::record::Record;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{
    Breakpoint, ClientLoad, DrillSpec, EngineKind, Expect, Host, SHARED_BOOT, Start, Step, Trigger, VerbId,
    Window, earliest_with_breakpoints, shared_boot, shared_luck,
};
use crate::running::stop::Stop;
use crate::running::system::{Linux, System, Words};

/// A run that is held at a moment. No other simulation can run in this process while it exists.
pub trait Snapshot {
    /// Whether a run would be the same up to that moment.
    fn fits(&self, scenario: &DrillSpec, options: Options) -> bool;

    /// Holds such a run at a later moment. Returns whether it got there; if not, the snapshot is of no more use.
    fn advance(&mut self, _scenario: &DrillSpec, _options: Options, _at: Duration, _stop: &Stop) -> bool {
        false
    }

    /// Plays such a run to its end. Gives what `tell` makes of it; nothing if it has no outcome.
    fn play(
        &mut self,
        scenario: &DrillSpec,
        options: Options,
        stop: &Stop,
        tell: &dyn Fn(Record) -> Vec<u8>,
    ) -> Vec<u8>;
}

struct Held<S: System> {
    scenario: &'static DrillSpec,
    options: Options,
    at: Duration,
    /// Only a copy takes it.
    playing: Option<Playing<'static, S>>,
    linux: &'static dyn Linux<S::Node, S::Config>,
}

/// Plays a scenario up to a moment. `None` if the system cannot be copied, or if the run ends before.
pub(super) fn take<S: System>(
    system: &S,
    scenario: &DrillSpec,
    options: Options,
    at: Duration,
    stop: &Stop,
) -> Option<Box<dyn Snapshot>> {
    let linux = S::linux()?;

    // Details of the set-up cost little, and let every kind of run continue from it.
    let options =
        if at.is_zero() { Options { story: true, trace: true, marks: true, ..options } } else { options };
    let first_options = limited::<S>(Options { branch: None, ..options }, scenario);

    // A run borrows these. They are a few kilobytes, and a worker takes only a few snapshots.
    let (scenario, words, stop) =
        &*Box::leak(Box::new((extended(scenario, at), Words::of_system(), stop.clone())));
    let mut playing =
        Playing::begin(system, scenario, words, first_options, stop, Purpose::Snapshot).ok()?.ok()?;
    let is_held = playing.hold_at(Instant::ZERO.after(at));
    is_held.then(|| Box::new(Held { scenario, options, at, playing: Some(playing), linux }) as _)
}

/// The scenario with a time limit that longer drills fit into, unless the limit matters before `at`.
fn extended(scenario: &DrillSpec, at: Duration) -> DrillSpec {
    const EXTENSION: Duration = Duration::from_secs(24 * 3_600);

    let longer = DrillSpec { time_limit: scenario.time_limit.saturating_add(EXTENSION), ..scenario.clone() };
    let has_no_step_acted = at.is_zero() || first_influence(scenario, 0) >= Some(at);
    if has_no_step_acted && alike_until(scenario, &longer).is_some() { longer } else { scenario.clone() }
}

impl<S: System> Snapshot for Held<S> {
    fn fits(&self, scenario: &DrillSpec, options: Options) -> bool {
        let seed = |scenario: &DrillSpec, options: Options| {
            let seed = options.seed.unwrap_or(scenario.seed);
            shared_luck(scenario, seed)
                .filter(|(until, _)| *until >= self.at)
                .map_or(seed, |(_, first)| first)
        };
        let has_same_luck = seed(scenario, options) == seed(self.scenario, self.options)
            && options.branch.is_none_or(|branch| branch.at >= Instant::ZERO.after(self.at));

        // What would come after the time limit was not put on the agenda.
        let has_room = scenario.time_limit <= self.scenario.time_limit;
        let has_details = self.options.keeps_all_of(options) && options.inputs_max == self.options.inputs_max;
        // A periodic check that has been started has its timeout from `settle_within`.
        let has_same_timeouts =
            !scenario.has_periodic_checks() || scenario.settle_within == self.scenario.settle_within;

        alike_until(self.scenario, scenario) >= Some(self.at)
            && has_same_luck
            && has_room
            && has_details
            && has_same_timeouts
    }

    fn advance(&mut self, scenario: &DrillSpec, options: Options, at: Duration, stop: &Stop) -> bool {
        assert!(at >= self.at, "a run cannot go back");
        let Some(playing) = &mut self.playing else { return false };

        let common = common_steps(self.scenario, scenario);
        let (scenario, stop) = &*Box::leak(Box::new((extended(scenario, at), stop.clone())));
        let options = Options { branch: None, ..options };
        playing.adopt(scenario, common, options, stop);

        (self.scenario, self.options, self.at) = (scenario, options, at);
        playing.hold_at(Instant::ZERO.after(at))
    }

    fn play(
        &mut self,
        scenario: &DrillSpec,
        options: Options,
        stop: &Stop,
        tell: &dyn Fn(Record) -> Vec<u8>,
    ) -> Vec<u8> {
        let common = common_steps(self.scenario, scenario);
        self.linux.in_a_copy(&mut || {
            let Some(mut playing) = self.playing.take() else { return Vec::new() };
            let (scenario, stop) = &*Box::leak(Box::new((scenario.clone(), stop.clone())));
            playing.adopt(scenario, common, options, stop);
            playing.finish().map(tell).unwrap_or_default()
        })
    }
}

/// How many steps two scenarios begin with alike.
fn common_steps(one: &DrillSpec, other: &DrillSpec) -> usize {
    let said = |Step { id, start, action, lasts, each_time, every, until, span: _ }: &Step<Trigger>| {
        (id.clone(), start.clone(), action.clone(), *lasts, *each_time, *every, *until)
    };
    one.steps.iter().zip(&other.steps).take_while(|(one, other)| said(one) == said(other)).count()
}

/// Before which moment the steps behind the `common` ones make no difference. `None` if a run prepares for one.
pub(crate) fn first_influence(scenario: &DrillSpec, common: usize) -> Option<Duration> {
    let moments = earliest_with_breakpoints(&scenario.steps);
    let influence = |(ix, step): (usize, &Step<Trigger>)| match step.start {
        _ if step.action.reconfigures() || step.action.does(VerbId::ReplayFrames) => None,
        _ if Breakpoint::is_in_first_start(step) => None,
        Start::At(at) => Some(at),
        Start::AfterStep(before, _) => Some(moments[before.0]),
        Start::AfterEvent(..) => {
            let from = Breakpoint::of_step(step).and_then(|breakpoint| breakpoint.from);
            Some(from.or(ix.checked_sub(1).map(|before| moments[before])).unwrap_or_default())
        }
    };
    scenario.steps.iter().enumerate().skip(common).map(influence).fold(Some(scenario.time_limit), Option::min)
}

/// Whatever of a scenario has an influence on a run from its start.
#[derive(PartialEq)]
struct Setting<'a> {
    hosts: &'a [Host],
    stack: &'a Option<Stack>,
    net: LinkSpec,
    clients: ClientLoad,
    /// Without the key of the shared boot, whose text may differ for the same time.
    config: Vec<&'a Entry>,
    config_for: &'a BTreeMap<String, Table>,
    expects: &'a [Expect],
    off: &'a BTreeMap<String, String>,
    fails: &'a Option<String>,
    ends_after: Option<Duration>,
    /// Only if expectations have deadlines that end with it.
    time_limit: Option<Duration>,
    shared_boot: Option<Duration>,
    input_seed: Option<u64>,
    engine: Option<EngineKind>,
}

impl<'a> Setting<'a> {
    fn of(scenario: &'a DrillSpec) -> Self {
        // A new field has to be sorted into one of these groups.
        let DrillSpec {
            hosts,
            stack,
            net,
            clients,
            config,
            config_for,
            expects,
            off,
            fails,
            ends_after,
            time_limit,
            input_seed,
            engine,
            // The callers compare these, since runs may differ in them after some moment.
            seed: _,
            steps: _,
            shared_until: _,
            // These have an influence only after the last step.
            settle_within: _,
            resumes: _,
            resume_within: _,
            // No run reads these.
            name: _,
            about: _,
            files: _,
            campaign: _,
            fuzz: _,
            in_fuzz: _,
            finding: _,
            may_run_longer: _,
            purpose: _,
            fault_pair: _,
            secrets_of_nodes: _,
        } = scenario;

        let has_deadlines = expects.iter().any(|expect| matches!(expect.window, Window::Every(_)));
        Self {
            hosts,
            stack,
            net: *net,
            clients: *clients,
            config: config.entries.iter().filter(|entry| entry.key != SHARED_BOOT).collect(),
            config_for,
            expects,
            off,
            fails,
            ends_after: *ends_after,
            time_limit: has_deadlines.then_some(*time_limit),
            shared_boot: shared_boot(scenario),
            input_seed: *input_seed,
            engine: *engine,
        }
    }
}

/// Before which moment two scenarios run alike, given the same luck. `None` if they do not even begin alike.
pub(crate) fn alike_until(one: &DrillSpec, other: &DrillSpec) -> Option<Duration> {
    if Setting::of(one) != Setting::of(other) {
        return None;
    }

    let common = common_steps(one, other);
    let alike = first_influence(one, common).min(first_influence(other, common))?;
    let first_parting = one.shared_until.min(other.shared_until).unwrap_or_default();
    Some(if one.shared_until == other.shared_until { alike } else { alike.min(first_parting) })
}
