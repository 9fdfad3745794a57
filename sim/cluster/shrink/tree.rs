//! What can be made smaller in a scenario, and in which order.
//!
//! The order follows the value for a reader: steps, clients, hosts, expectations, the plain cluster, concrete targets,
//! simpler steps; these are repeated as long as any of them helps. Then come pairs of steps, other seeds, times and
//! numbers, and names, and everything starts again until a whole round changes nothing.
//!
//! Absent: running anything.

use firedrill::shrink::script::{fewer_pairs, fewer_steps, permanent_faults, shorter_gaps};
use firedrill::shrink::{Part, Shape, Stage, Tree};
use xxhash_rust::xxh3::xxh3_128;

use super::edits;
use super::fields::Field;
use super::remap::keep_hosts;
use super::valid::settled;
use crate::scenario::Scenario;
use crate::scenario::model::{StepIx, Target, Value};

/// A scenario that fails, as a whole. With `keep_nodes`, every proposal has its hosts.
pub fn tree(mut scenario: Scenario, keep_nodes: bool) -> Tree<Scenario> {
    for file in &mut scenario.files {
        // Its places are those of a file that no longer says this.
        file.text = "".into();
    }
    forget_places(&mut scenario);
    // The longest latency in proportion to the shortest suspicion timeout: no candidate is slower, or it would fail for being
    // unfair.
    let (slowest, quickest) = slowness(&scenario);
    let permanent = permanent_faults(&scenario.steps, scenario.hosts.len());
    let is_fair = move |candidate: &Scenario| {
        let (slow, quick) = slowness(candidate);
        let ends_its_faults = candidate.expects.is_empty()
            || permanent_faults(&candidate.steps, candidate.hosts.len()) <= permanent;
        ends_its_faults && slow * quickest <= slowest * quick
    };
    let names = |scenario: &Scenario| -> Vec<String> {
        scenario.hosts.iter().map(|host| host.name.clone()).collect()
    };
    let kept = keep_nodes.then(|| names(&scenario));
    let has_nodes = move |candidate: &Scenario| kept.as_ref().is_none_or(|kept| *kept == names(candidate));
    let settle = Box::new(move |candidate| settled(candidate).filter(&is_fair).filter(&has_nodes));
    Tree::new(scenario, Shape { stage: Box::new(stage), settle, fingerprint })
}

/// What there is to try in a stage.
fn stage(scenario: &Scenario, stage: usize) -> Stage<Scenario> {
    let lists = |lists: &[List]| lists.iter().copied().map(List::part).collect();
    Stage::Parts(match stage {
        0 => fewer_steps(),
        1 => lists(&[List::Workloads]),
        2 => lists(&[List::Hosts]),
        3 => lists(&[List::Expectations, List::OraclesOff]),
        4 => vec![Part::Edits(edits::cluster(scenario))],
        5 => {
            let mut parts = vec![Part::Edits(edits::targets(scenario))];
            parts.extend((0..scenario.workloads.len()).map(List::Clients).map(List::part));
            for step in edits::steps(scenario) {
                let targets = scenario.steps[step.0].action.args.targets().count();
                parts.push(List::Groups(step).part());
                parts.extend((0..targets).map(|slot| List::Target(step, slot).part()));
            }
            parts
        }
        6 => vec![Part::Edits(edits::forms(scenario))],
        7 | 9 | 11 | 14 => return Stage::Again,
        8 => fewer_pairs(scenario),
        10 => vec![Part::Edits(edits::other_seeds(scenario))],
        12 => shorter_gaps(scenario)
            .into_iter()
            .chain(Field::all(scenario).into_iter().map(Field::part))
            .collect(),
        13 => vec![Part::Edits(edits::names(scenario))],
        _ => return Stage::End,
    })
}

/// A list that a scenario holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum List {
    Workloads,
    Hosts,
    Expectations,
    OraclesOff,
    /// The groups of a partition.
    Groups(StepIx),
    /// The hosts of one target of a step.
    Target(StepIx, usize),
    /// The hosts of a workload.
    Clients(usize),
}

impl List {
    fn part(self) -> Part<Scenario> {
        Part::List(
            Box::new(move |scenario| self.length(scenario)),
            Box::new(move |scenario, kept| self.keep(scenario, kept)),
        )
    }

    fn length(self, scenario: &Scenario) -> usize {
        match self {
            Self::Workloads => scenario.workloads.len(),
            Self::Hosts => scenario.hosts.len(),
            Self::Expectations => scenario.expects.len(),
            Self::OraclesOff => scenario.oracles_off.len(),
            // Steps and workloads may have gone with a host since the list was named.
            Self::Groups(step) => {
                scenario.steps.get(step.0).map_or(0, |step| step.action.args.groups("groups").len())
            }
            Self::Target(step, slot) => {
                let target = scenario.steps.get(step.0).and_then(|step| step.action.args.targets().nth(slot));
                target.map_or(0, |target| target.hosts().len())
            }
            Self::Clients(workload) => scenario.workloads.get(workload).map_or(0, |load| load.on().len()),
        }
    }

    /// Leaves only these elements of the list.
    fn keep(self, scenario: &mut Scenario, kept: &[usize]) {
        match self {
            Self::Workloads => retain(&mut scenario.workloads, kept),
            Self::Hosts => keep_hosts(scenario, kept),
            Self::Expectations => retain(&mut scenario.expects, kept),
            Self::OraclesOff => {
                let mut off: Vec<_> = std::mem::take(&mut scenario.oracles_off).into_iter().collect();
                retain(&mut off, kept);
                scenario.oracles_off = off.into_iter().collect();
            }
            Self::Groups(step) => {
                if let Some(Value::Groups(groups)) = scenario.steps[step.0].action.args.0.get_mut("groups") {
                    retain(groups, kept);
                }
            }
            Self::Target(step, slot) => {
                let target = scenario.steps[step.0].action.args.targets_mut().nth(slot);
                if let Some(Target::Hosts(hosts)) = target {
                    retain(hosts, kept);
                }
            }
            Self::Clients(workload) => {
                if let Some(on) = scenario.workloads[workload].on_mut() {
                    retain(on, kept);
                }
            }
        }
    }
}

fn retain<T>(list: &mut Vec<T>, kept: &[usize]) {
    let mut place = 0..;
    list.retain(|_| place.next().is_some_and(|place| kept.contains(&place)));
}

/// Places in files that do not say this any more.
fn forget_places(scenario: &mut Scenario) {
    scenario.workloads.iter_mut().for_each(|workload| workload.span = Default::default());
    scenario.steps.iter_mut().for_each(|step| step.span = Default::default());
    scenario.expects.iter_mut().for_each(|expect| expect.span = Default::default());
}

/// Longest latency and shortest suspicion timeout, in microseconds.
fn slowness(scenario: &Scenario) -> (u128, u128) {
    let suspicion =
        scenario.hosts.iter().map(|host| u128::from(host.config.suspicion_timeout_ms) * 1_000).min();
    (scenario.net.latency_max.as_micros(), suspicion.unwrap_or(1))
}

fn fingerprint(scenario: &Scenario) -> u128 {
    xxh3_128(format!("{scenario:?}").as_bytes())
}
