//! What there is to make smaller of a scenario, and in which order: steps, hosts, expectations, simpler steps, then times and
//! numbers, and from the start again until a whole round changes nothing.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use firedrill_world::{HostIx, LinkSpec};
use xxhash_rust::xxh3::xxh3_128;

use super::script::{
    Scripted, coarser_gaps, fewer_pairs, fewer_steps, is_timed, permanent_faults, shorter_gaps, visit_moments,
};
use super::tree::{Edit, Part, Shape, Stage, Tree};
use super::values::{Unit, visit};
use crate::model::ordering::Gather;
use crate::model::record::Record;
use crate::model::scenario::{
    Action, Breakpoint, ClientLoad, Dialect, DrillSpec, Fact, Host, Moment, Pattern, SEEDS_A_SETUP,
    SHARED_BOOT, Start, Step, Subject, Target, Trigger, Verb, VerbId, earliest_with_breakpoints, made_up,
    without_steps,
};
use crate::running::drill::Driver;

const HOSTS_STAGE: usize = 1;
const NUMBERS_STAGE: usize = 7;
const LAST_STAGE: usize = 9;

/// The run of a failing drill of programs.
#[derive(Clone, Copy)]
pub(super) struct SlowRun {
    pub(super) fails_at: Duration,
    /// If so, the exact times of a finding are not worth their runs.
    pub(super) is_expensive: bool,
}

/// A scenario that fails, as a whole. With `keep_nodes`, every proposal has its hosts.
pub(super) fn tree(
    scenario: DrillSpec,
    keep_nodes: bool,
    slow: Option<SlowRun>,
    words: &Dialect,
) -> Tree<DrillSpec> {
    let words = words.clone();
    let mut verbs = words.verbs.clone();
    // A power loss is no milder than `stop`: it has bugs of its own, and the finding would not have the faults that it is said to need.
    verbs.retain(|verb| verb.id() != VerbId::Kill);
    let names = |scenario: &DrillSpec| -> Vec<String> {
        scenario.hosts.iter().map(|host| host.name.clone()).collect()
    };
    let kept = keep_nodes.then(|| names(&scenario));
    let shortest = shortest_time_limit(&scenario);
    let permanent = permanent_faults(&scenario.steps, scenario.hosts.len());
    // Whatever the reader would not take is none.
    let settle = move |candidate: DrillSpec| {
        if kept.as_ref().is_some_and(|kept| *kept != names(&candidate)) {
            return None;
        }
        if candidate.time_limit < shortest {
            return None;
        }
        if !is_valid(&candidate, &words) {
            return None;
        }
        let is_fair = candidate.expects.is_empty()
            || permanent_faults(&candidate.steps, candidate.hosts.len()) <= permanent;
        is_fair.then_some(candidate)
    };
    let fingerprint = |scenario: &DrillSpec| xxh3_128(scenario.to_toml("").as_bytes());
    let stage = move |scenario: &DrillSpec, number| match slow {
        Some(slow) => frugal_stage(scenario, number, slow, &verbs),
        None => stage(scenario, number, &verbs),
    };
    Tree::new(scenario, Shape { stage: Box::new(stage), settle: Box::new(settle), fingerprint })
}

/// A finding has to pass once its defect is fixed, and a periodic check that had no time to run is no pass.
pub(super) fn shortest_time_limit(scenario: &DrillSpec) -> Duration {
    let periods = scenario.stack.iter().flat_map(|stack| &stack.checks).filter_map(|check| check.every);
    (periods.max().unwrap_or_default() * 2).min(scenario.time_limit)
}

/// Whether the reader accepts it.
pub(super) fn is_valid(drill: &DrillSpec, dialect: &Dialect) -> bool {
    let no_includes = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    DrillSpec::parse(&drill.to_toml(""), Path::new("shrunk.toml"), &no_includes, dialect).is_ok()
}

/// How long a search waits for recovery, if the failure is a wait in vain that is too expensive to repeat for each candidate.
pub(super) fn shorter_wait<S: Driver>(scenario: &DrillSpec, record: &Record) -> Option<Duration> {
    // Turmoil pays for every tick in which a client hangs.
    if S::HAS_FIXED_HOSTS && record.violation.as_ref()?.liveness {
        return Some(Duration::from_micros(record.recovers_within_us) / 20);
    }

    if record.is_stuck(scenario) { scenario.suspected_after() } else { None }
}

/// A drill that ends with its last step, and then has this long to recover.
pub(super) fn ending_early(scenario: &DrillSpec, waits: Duration) -> DrillSpec {
    let is_scheduled = |step: &Step<Trigger>| matches!(step.start, Start::At(_)) && step.every.is_none();
    let last = scenario.moments().into_iter().rfind(|moment| *moment < scenario.time_limit);
    let may_end_early = scenario.steps.iter().all(is_scheduled) && !scenario.has_timed_expectation();
    let end = last.filter(|_| may_end_early).map(|last| last + Duration::from_millis(1));
    DrillSpec {
        time_limit: end.unwrap_or(scenario.time_limit),
        settle_within: Some(waits),
        ..scenario.clone()
    }
}

/// The stages for slow runs: first what makes all later runs cheaper, and no new round before the last stage.
fn frugal_stage(
    scenario: &DrillSpec,
    number: usize,
    SlowRun { fails_at, is_expensive }: SlowRun,
    verbs: &[&'static Verb],
) -> Stage<DrillSpec> {
    let Some(usual) = number.checked_sub(1) else {
        let end = Duration::from_secs(fails_at.as_secs() + 1);
        return Stage::Parts(vec![Part::Edits(vec![
            Box::new(move |scenario| end_by(scenario, end)),
            Box::new(no_clients),
        ])]);
    };
    match stage(scenario, usual, verbs) {
        // A stack keeps its hosts, so this stage tries other seeds instead. That takes five runs for each step, and anchoring drops
        // the same steps from a drill that is shorter by then.
        _ if usual == HOSTS_STAGE && is_expensive && scenario.has_setup() => Stage::Parts(Vec::new()),
        _ if usual == HOSTS_STAGE && scenario.is_stack() => {
            Stage::Parts(vec![Part::Edits(with_other_luck(scenario))])
        }
        _ if usual == NUMBERS_STAGE && is_expensive => {
            Stage::Parts(numbers(scenario, coarser_gaps(scenario)))
        }
        Stage::Again if usual < LAST_STAGE => Stage::Parts(Vec::new()),
        // Another round could hardly remove a step.
        Stage::Again if is_expensive && scenario.steps.len() <= 2 => Stage::End,
        stage @ (Stage::Parts(_) | Stage::Again | Stage::End) => stage,
    }
}

/// Each step alone, and all but each, with other seeds of the same set-up. Every step moves the timing of real programs, so most
/// that a race seems to need only happen to put it in place.
fn with_other_luck(scenario: &DrillSpec) -> Vec<Edit<DrillSpec>> {
    let mut edits: Vec<Edit<DrillSpec>> = Vec::new();
    for (is_alone, shift) in [(true, 1), (true, 2), (false, 1), (true, 3), (false, 2)] {
        for ix in (0..scenario.steps.len()).rev() {
            edits.push(Box::new(move |scenario| {
                let less = without_steps(scenario, |other| (other == ix) == is_alone);
                let place = scenario.seed % SEEDS_A_SETUP;
                if (1..scenario.steps.len()).contains(&less.steps.len()) {
                    *scenario = DrillSpec {
                        seed: (less.seed - place).wrapping_add((place + shift) % SEEDS_A_SETUP),
                        ..less
                    };
                }
            }));
        }
    }
    edits
}

/// Leaves out what comes after a moment, and the expectations that may need that time.
fn end_by(scenario: &mut DrillSpec, end: Duration) {
    scenario.expects.retain(|expect| !is_timed(expect));

    let moments = earliest_with_breakpoints(&scenario.steps);
    *scenario = without_steps(scenario, |ix| moments[ix] < end);
    scenario.moments_mut(&mut |moment| *moment = end.min(*moment));
}

fn no_clients(scenario: &mut DrillSpec) {
    if !scenario.is_stack() {
        scenario.clients = ClientLoad { count: 0, ..ClientLoad::USUAL };
    }
}

/// What there is to try in a stage.
fn stage(scenario: &DrillSpec, number: usize, verbs: &[&'static Verb]) -> Stage<DrillSpec> {
    Stage::Parts(match number {
        0 => fewer_steps(),
        HOSTS_STAGE => vec![Part::List(Box::new(|scenario| scenario.hosts.len()), Box::new(keep_hosts))],
        2 => vec![Part::List(
            Box::new(|scenario| scenario.expects.len()),
            Box::new(|scenario, kept| {
                let mut place = 0..;
                scenario.expects.retain(|_| place.next().is_some_and(|place| kept.contains(&place)));
            }),
        )],
        3 => vec![Part::Edits(simpler(scenario, verbs))],
        5 => fewer_pairs(scenario),
        NUMBERS_STAGE => numbers(scenario, shorter_gaps(scenario)),
        // Another seed would take another set-up, and displace the snapshot of this one.
        8 if scenario.has_setup() => Vec::new(),
        8 => vec![Part::Edits(vec![Box::new(rename), Box::new(|scenario| scenario.seed = 1)])],
        4 | 6 | LAST_STAGE => return Stage::Again,
        _ => return Stage::End,
    })
}

/// A plain cluster, and steps in fewer or simpler words.
fn simpler(scenario: &DrillSpec, verbs: &[&'static Verb]) -> Vec<Edit<DrillSpec>> {
    let mut edits: Vec<Edit<DrillSpec>> = vec![
        Box::new(|scenario| scenario.net = LinkSpec::DEFAULT),
        Box::new(|scenario| scenario.hosts.iter_mut().for_each(|host| host.wall_offset_us = 0)),
        Box::new(no_clients),
        Box::new(|scenario| {
            if scenario.clients.count > 0 {
                scenario.clients.keys = 1;
            }
        }),
        Box::new(|scenario| scenario.clients.count = scenario.clients.count.min(1)),
        Box::new(|scenario| scenario.clients.count = scenario.clients.count.min(2)),
    ];
    if scenario.config.get(SHARED_BOOT).is_some() {
        edits.push(Box::new(|scenario| scenario.config.entries.retain(|entry| entry.key != SHARED_BOOT)));
    }
    for host in scenario.config_for.clone().into_keys() {
        edits.push(Box::new(move |scenario| drop(scenario.config_for.remove(&host))));
    }
    // A finding takes all that from its stack's file.
    if scenario.is_stack() {
        edits.clear();
    }
    if scenario.shared_until.is_some() {
        // A call that is counted from the start is still met after an edit to the program has moved it.
        edits.push(Box::new(|scenario| {
            scenario.shared_until = None;
            for step in &mut scenario.steps {
                Breakpoint::edit(step, |it| it.from = it.from.map(|_| Duration::ZERO));
            }
        }));
    }
    for (ix, step) in scenario.steps.iter().enumerate() {
        edits.push(Box::new(move |scenario| scenario.steps[ix].lasts = None));
        edits.push(Box::new(move |scenario| {
            (scenario.steps[ix].every, scenario.steps[ix].until) = (None, None);
        }));
        edits.push(Box::new(move |scenario| {
            (scenario.steps[ix].each_time, scenario.steps[ix].until) = (false, None);
        }));
        // The fix of a bug often changes what comes before a call.
        if Breakpoint::of_step(step).is_some_and(|breakpoint| breakpoint.filter.follows.is_some()) {
            edits.push(Box::new(move |scenario| {
                Breakpoint::edit(&mut scenario.steps[ix], |it| it.filter.follows = None)
            }));
        }
        if Breakpoint::of_step(step).is_some() {
            edits.push(Box::new(move |scenario| Breakpoint::edit(&mut scenario.steps[ix], |it| it.nth = 1)));
        }
        for less in step.action.milder(verbs) {
            edits.push(Box::new(move |scenario| scenario.steps[ix].action.clone_from(&less)));
        }
    }
    edits
}

/// Times along the run, later ones first, and the numbers of steps.
fn numbers(scenario: &DrillSpec, gaps: Vec<Part<DrillSpec>>) -> Vec<Part<DrillSpec>> {
    let mut parts = gaps;
    for (ix, step) in scenario.steps.iter().enumerate() {
        let counted = step.action.shrinkable_keys().filter_map(|key| Some((key.name, Unit::of(key)?)));
        for (key, unit) in counted.filter(|(key, _)| step.action.args.0.contains_key(key)) {
            parts.push(Part::Number {
                value: Box::new(move |scenario| {
                    let mut value = 0;
                    let mut action = scenario.steps[ix].action.clone();
                    action
                        .args
                        .0
                        .get_mut(key)
                        .into_iter()
                        .for_each(|found| visit(found, &mut |us| value = *us));
                    value
                }),
                floor: unit.floor(),
                grains: unit.grains(),
                set: Box::new(move |scenario, value| {
                    let found = scenario.steps[ix].action.args.0.get_mut(key);
                    found.into_iter().for_each(|found| visit(found, &mut |us| *us = value));
                }),
            });
        }
    }
    parts
}

impl Scripted for DrillSpec {
    fn step_count(&self) -> usize {
        self.steps.len()
    }

    fn keep_steps(&mut self, kept: &[usize]) {
        *self = without_steps(self, |ix| kept.contains(&ix));
    }

    fn has_timed_expectation(&self) -> bool {
        self.expects.iter().any(is_timed)
    }

    fn moments_mut(&mut self, change: &mut dyn FnMut(&mut Duration)) {
        visit_moments(&mut self.steps, &mut self.expects, change);
        for step in &mut self.steps {
            Breakpoint::edit(step, |breakpoint| breakpoint.from.iter_mut().for_each(&mut *change));
        }
        // The limit of such a drill costs nothing, and lets it wait for a call that an edit to the program has moved.
        if self.ends_after.is_none() {
            change(&mut self.time_limit);
        }
    }
}

/// Hosts a, b, c …
fn rename(scenario: &mut DrillSpec) {
    let many = scenario.hosts.len();
    let renamed = |(ix, host): (usize, &mut Host)| {
        (std::mem::replace(&mut host.name, made_up(ix, many)), made_up(ix, many))
    };
    let names: BTreeMap<String, String> = scenario.hosts.iter_mut().enumerate().map(renamed).gather();
    let own = std::mem::take(&mut scenario.config_for).into_iter();
    scenario.config_for = own.filter_map(|(name, table)| Some((names.get(&name)?.clone(), table))).gather();
}

/// Leaves only the hosts at these places.
fn keep_hosts(scenario: &mut DrillSpec, kept: &[usize]) {
    for gone in (0..scenario.hosts.len()).rev().filter(|ix| !kept.contains(ix)) {
        *scenario = without_host(scenario, HostIx(gone));
    }
}

/// The same drill without a host, and without what was about it alone.
fn without_host(scenario: &DrillSpec, gone: HostIx) -> DrillSpec {
    let remap = |host: HostIx| (host != gone).then(|| HostIx(host.0 - usize::from(host > gone)));
    let hosts = |hosts: &[HostIx]| -> Vec<HostIx> { hosts.iter().filter_map(|host| remap(*host)).collect() };
    let pattern = |Pattern { event, about, on }: &Pattern| -> Option<Pattern> {
        let one = |host: Option<HostIx>| host.map_or(Some(None), |host| remap(host).map(Some));
        let about =
            if let Subject::Host(host) = about { Subject::Host(remap(*host)?) } else { about.clone() };
        Some(Pattern { event, about, on: one(*on)? })
    };
    let action = |action: &Action| -> Option<Action> {
        let mut action = action.clone();
        for target in action.args.targets_mut() {
            if let Target::Hosts(named) = target {
                *named = hosts(named);
                if named.is_empty() {
                    return None;
                }
            }
        }
        Some(action)
    };
    let mut kept = vec![true; scenario.steps.len()];
    let mut less = scenario.clone();
    for (step, kept) in less.steps.iter_mut().zip(&mut kept) {
        Breakpoint::edit(step, |Breakpoint { on, .. }| {
            *kept = *on != [gone.0];
            *on = on.iter().filter_map(|host| Some(remap(HostIx(*host))?.0)).collect();
        });
        let start = match &step.start {
            Start::AfterEvent(Trigger::Event(event), delay) => {
                pattern(event).map(|event| Start::AfterEvent(Trigger::Event(event), *delay))
            }
            other @ (Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(Trigger::Breakpoint(_), _)) => {
                Some(other.clone())
            }
        };
        match action(&step.action).zip(start) {
            Some((action, start)) => (step.action, step.start) = (action, start),
            None => *kept = false,
        }
    }
    less.expects.retain_mut(|expect| {
        let fact = match &expect.fact {
            Fact::Event(event) => pattern(event).map(Fact::Event),
            Fact::Claim(claim) => claim.moved(remap).map(Fact::Claim),
        };
        let spoken_of = |moment: &mut Option<Moment>| match moment {
            Some(Moment::Event(event)) => pattern(event).map(|moved| *event = moved).is_some(),
            Some(Moment::At(_) | Moment::Step(_)) | None => true,
        };
        fact.map(|fact| expect.fact = fact).is_some()
            && [&mut expect.from, &mut expect.until].into_iter().all(spoken_of)
    });
    let host = less.hosts.remove(gone.0);
    less.config_for.remove(&host.name);
    without_steps(&less, |ix| kept[ix])
}
