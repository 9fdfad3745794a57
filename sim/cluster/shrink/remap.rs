//! Removes hosts, steps and workloads from a scenario, with everything that refers to them.
//!
//! If a step counted from a removed step, it takes over that step's start; a step or an expectation without any
//! remaining host is removed too. Hosts keep the addresses and seeds that a file would give them at their new places.
//!
//! Absent: whether the rest is valid, which [`super::valid`] checks.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill::scenario::earliest;
use firedrill::shrink::script::{Scripted, is_timed, visit_moments};
use firedrill_core::id::NodeId;

use super::issuance;
use crate::scenario::hosts::{list_nodes, own_list, set_list};
use crate::scenario::model::{
    Action, EventPattern, Expect, Fact, HostIx, Moment, Scenario, Start, StepIx, Target, Value, Window,
};
use crate::scenario::{Seeds, address};

/// Leaves only the steps at these places.
pub(super) fn keep_steps(scenario: &mut Scenario, kept: &[usize]) {
    let moments = earliest(&scenario.steps);
    let place = |step: StepIx| kept.iter().position(|&old| old == step.0).map(StepIx);
    let starts: Vec<Start> = kept.iter().map(|&old| start_without(scenario, old, &place)).collect();
    for expect in &mut scenario.expects {
        for moment in [&mut expect.from, &mut expect.until].into_iter().flatten() {
            if let Moment::Step(step) = *moment {
                let at = moments.get(step.0).copied().unwrap_or_default();
                *moment = place(step).map_or(Moment::At(at), Moment::Step);
            }
        }
    }
    let old = std::mem::take(&mut scenario.steps);
    scenario.steps = kept.iter().filter_map(|&ix| old.get(ix).cloned()).collect();
    for (step, start) in scenario.steps.iter_mut().zip(starts) {
        step.start = start;
    }
    let speaks_of_gone = |expect: &Expect| match (expect.window, &expect.from, &expect.until) {
        (Window::By(end), Some(Moment::At(from)), _) => *from >= end,
        (_, Some(Moment::At(from)), Some(Moment::At(end))) => from >= end,
        _ => false,
    };
    scenario.expects.retain(|expect| !speaks_of_gone(expect));
}

/// When a step fires once some of those it counts from have gone.
fn start_without(scenario: &Scenario, ix: usize, place: &impl Fn(StepIx) -> Option<StepIx>) -> Start {
    let mut start = scenario.steps[ix].start.clone();
    // Every turn leads to an earlier step, so there are no more turns than steps.
    while let Start::AfterStep(before, delay) = start {
        if let Some(place) = place(before) {
            return Start::AfterStep(place, delay);
        }
        start = match scenario.steps[before.0].start.clone() {
            Start::At(at) => Start::At(at.saturating_add(delay)),
            Start::AfterStep(step, earlier) => Start::AfterStep(step, earlier.saturating_add(delay)),
            Start::AfterEvent(event, earlier) => Start::AfterEvent(event, earlier.saturating_add(delay)),
        };
    }
    start
}

/// Leaves only these hosts, in this order.
pub(super) fn keep_hosts(scenario: &mut Scenario, kept: &[usize]) {
    let place = |host: HostIx| kept.iter().position(|&old| old == host.0).map(HostIx);
    let lives = |id: &NodeId| kept.iter().any(|&old| scenario.hosts[old].id == *id);
    let pattern = |pattern: &EventPattern| {
        let on = match pattern.on {
            Some(host) => Some(place(host)?),
            None => None,
        };
        pattern.subject.as_ref().is_none_or(&lives).then(|| EventPattern { on, ..pattern.clone() })
    };
    let expects = scenario.expects.iter().filter_map(|expect| {
        let fact = match &expect.fact {
            Fact::View { on, members } => {
                let members: Vec<NodeId> = members.iter().filter(|id| lives(id)).cloned().collect();
                (!members.is_empty()).then_some(Fact::View { on: places(on, &place)?, members })?
            }
            Fact::Counter { on, name, value } => {
                Fact::Counter { on: places(on, &place)?, name: name.clone(), value: *value }
            }
            Fact::Metric { on, name, label, value } => Fact::Metric {
                on: places(on, &place)?,
                name: name.clone(),
                label: label.clone(),
                value: *value,
            },
            Fact::Event(event) => Fact::Event(pattern(event)?),
            Fact::Lease { on, holder, epoch } => {
                holder.as_ref().is_none_or(&lives).then_some(())?;
                Fact::Lease { on: places(on, &place)?, holder: holder.clone(), epoch: *epoch }
            }
            Fact::Claim(row, claim) => Fact::Claim(row, claim.moved(place)?),
            Fact::Decision { on, decision, successor } => {
                successor.as_ref().is_none_or(&lives).then_some(())?;
                let on = places(on, &place)?;
                Fact::Decision { on, decision: *decision, successor: successor.clone() }
            }
            Fact::Audit { on, figure, value } => {
                Fact::Audit { on: places(on, &place)?, figure: *figure, value: *value }
            }
            Fact::Session { writer, .. } => {
                writer.as_ref().is_none_or(&lives).then_some(())?;
                expect.fact.clone()
            }
            Fact::Balance { .. } => expect.fact.clone(),
        };
        let moment = |moment: &Option<Moment>| match moment {
            Some(Moment::Event(event)) => pattern(event).map(|event| Some(Moment::Event(event))),
            other @ (Some(Moment::At(_) | Moment::Step(_)) | None) => Some(other.clone()),
        };
        Some(Expect { fact, from: moment(&expect.from)?, until: moment(&expect.until)?, ..expect.clone() })
    });
    let expects: Vec<Expect> = expects.collect();
    let workloads = std::mem::take(&mut scenario.workloads);
    let workloads: Vec<_> = workloads
        .into_iter()
        .filter_map(|mut workload| {
            if let Some(on) = workload.on_mut() {
                *on = places(on, &place)?;
            }
            Some(workload)
        })
        .collect();
    let mut steps = Vec::new();
    for (ix, step) in scenario.steps.iter().enumerate() {
        let start = match &step.start {
            Start::AfterEvent(event, delay) => pattern(event).map(|event| Start::AfterEvent(event, *delay)),
            start @ (Start::At(_) | Start::AfterStep(..)) => Some(start.clone()),
        };
        if let (Some(start), Some(action)) = (start, action_without(&step.action, &place, kept.len())) {
            steps.push((ix, start, action));
        }
    }
    for (ix, start, action) in &steps {
        scenario.steps[*ix].start = start.clone();
        scenario.steps[*ix].action = action.clone();
    }
    let ids: Vec<NodeId> = kept.iter().map(|&old| scenario.hosts[old].id.clone()).collect();
    issuance::keep(scenario, &ids);
    let kept_steps: Vec<usize> = steps.iter().map(|(ix, ..)| *ix).collect();
    scenario.expects = expects;
    scenario.workloads = workloads;
    keep_steps(scenario, &kept_steps);
    move_hosts(scenario, kept);
}

/// A list of hosts at their new places; `None` when it named some and all of them went.
fn places(hosts: &[HostIx], place: &impl Fn(HostIx) -> Option<HostIx>) -> Option<Vec<HostIx>> {
    let left: Vec<HostIx> = hosts.iter().filter_map(|&host| place(host)).collect();
    (hosts.is_empty() || !left.is_empty()).then_some(left)
}

/// What a step does to the hosts that are left, or `None` when it has nothing left to act on.
fn action_without(
    action: &Action,
    place: &impl Fn(HostIx) -> Option<HostIx>,
    hosts: usize,
) -> Option<Action> {
    let mut action = action.clone();
    for value in action.args.0.values_mut() {
        for target in value.targets_mut() {
            if let Target::Hosts(named) = target {
                named.retain_mut(|host| place(*host).map(|new| *host = new).is_some());
            }
        }
        if let Value::Groups(groups) = value {
            groups.retain(|group| *group != Target::Hosts(Vec::new()));
            let everybody = |group: &Target| group.hosts().len() == hosts;
            if groups.is_empty() || groups.iter().any(everybody) {
                return None;
            }
        }
    }
    let gone = action.args.targets().any(|target| *target == Target::Hosts(Vec::new()));
    (!gone).then_some(action)
}

/// Puts the hosts at their new places, at the addresses and with the seeds that a file would give them there.
fn move_hosts(scenario: &mut Scenario, kept: &[usize]) {
    let rule = Seeds::rule_of(&scenario.hosts);
    let old = std::mem::take(&mut scenario.hosts);
    let mut moved = Moved::new();
    for (new, &ix) in kept.iter().enumerate() {
        let mut host = old[ix].clone();
        let before = host.config.advertised();
        if host.config.bind_addr == address(ix) {
            host.config.bind_addr = address(new);
        }
        moved.insert(before, host.config.advertised());
        scenario.hosts.push(host);
    }
    reseed(scenario, rule, &moved);
    list_nodes(&mut scenario.hosts);

    for (host, &ix) in scenario.hosts.iter_mut().zip(kept) {
        let Some(list) = own_list(&old, HostIx(ix)) else { continue };
        let remains = |node: &&NodeId| kept.iter().any(|&other| old[other].id == **node);
        set_list(host, list.iter().filter(remains).cloned());
    }
}

/// Gives every host its default address, if a removed host has left a gap. All hosts keep dialling the same hosts.
pub(super) fn close_gaps(scenario: &mut Scenario) {
    let rule = Seeds::rule_of(&scenario.hosts);
    let mut moved = Moved::new();
    for (ix, host) in scenario.hosts.iter_mut().enumerate() {
        let before = host.config.advertised();
        host.config.bind_addr = address(ix);
        host.config.advertise_addr = None;
        moved.insert(before, host.config.advertised());
    }
    reseed(scenario, rule, &moved);
}

/// The address that others dial, before and after.
type Moved = BTreeMap<SocketAddr, SocketAddr>;

/// Seeds of moved hosts: by the rule they had, or one by one where there was none.
fn reseed(scenario: &mut Scenario, rule: Option<Seeds>, moved: &Moved) {
    match rule {
        Some(rule) => seed(scenario, rule),
        None => {
            for host in &mut scenario.hosts {
                let left = host.config.seed_peers.iter().filter_map(|addr| moved.get(addr).copied());
                host.config.seed_peers = left.collect();
            }
        }
    }
}

/// Gives every host its seeds by a rule.
pub(super) fn seed(scenario: &mut Scenario, rule: Seeds) {
    let from_start: Vec<bool> = scenario.hosts.iter().map(|host| host.from_start).collect();
    let addresses: Vec<SocketAddr> = scenario.hosts.iter().map(|host| host.config.advertised()).collect();
    for (ix, host) in scenario.hosts.iter_mut().enumerate() {
        host.config.seed_peers = rule.of(ix, &from_start, &addresses);
    }
}

impl Scripted for Scenario {
    fn step_count(&self) -> usize {
        self.steps.len()
    }

    fn keep_steps(&mut self, kept: &[usize]) {
        keep_steps(self, kept);
    }

    fn has_timed_expectation(&self) -> bool {
        self.expects.iter().any(is_timed)
    }

    fn moments_mut(&mut self, change: &mut dyn FnMut(&mut Duration)) {
        visit_moments(&mut self.steps, &mut self.expects, change);
        for workload in &mut self.workloads {
            change(&mut workload.from);
            workload.until.iter_mut().for_each(&mut *change);
        }
        change(&mut self.time_limit);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::scenario::LoadOptions;
    use crate::scenario::engines::EngineKind;

    fn read(nodes: &str, more: &str) -> Scenario {
        let text = format!("name = \"x\"\nabout = \"X.\"\ntime_limit = \"5s\"\n[nodes]\n{nodes}\n{more}");
        let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
        Scenario::parse(&text, Path::new("x.toml"), &none, LoadOptions::for_engine(EngineKind::Event))
            .unwrap_or_else(|report| panic!("{report:?}"))
    }

    /// Which host dials which, by place.
    fn dials(scenario: &Scenario) -> Vec<Vec<Option<usize>>> {
        let place =
            |addr: &SocketAddr| scenario.hosts.iter().position(|host| host.config.advertised() == *addr);
        scenario.hosts.iter().map(|host| host.config.seed_peers.iter().map(place).collect()).collect()
    }

    #[test]
    fn hosts_left_after_a_gap_move_up_and_dial_whom_they_dialled() {
        let gap = "[config_for.b.cluster]\nbind_addr = \"192.168.0.3:7946\"\n\
                   [config_for.c.cluster]\nbind_addr = \"192.168.0.5:7946\"\n";
        let listed = format!("{gap}seed_peers = [\"192.168.0.3:7946\"]\n");
        for (nodes, more) in [
            ("names = [\"a\", \"b\", \"c\"]", gap),
            ("names = [\"a\", \"b\", \"c\"]\nseeds = \"chain\"", gap),
            ("names = [\"a\", \"b\", \"c\"]\nseeds = \"first\"", listed.as_str()),
        ] {
            let mut scenario = read(nodes, more);
            let before = dials(&scenario);
            assert!(scenario.to_toml().contains("bind_addr"), "{}", scenario.to_toml());
            close_gaps(&mut scenario);
            assert_eq!(dials(&scenario), before, "{nodes}");
            assert!(!scenario.to_toml().contains("bind_addr"), "{}", scenario.to_toml());
        }
    }

    #[test]
    fn a_deleted_host_leaves_no_gap() {
        let mut scenario = read("names = [\"a\", \"b\", \"c\"]\nseeds = \"chain\"", "");
        keep_hosts(&mut scenario, &[0, 2]);
        assert_eq!(dials(&scenario), [vec![], vec![Some(0)]]);
        assert!(!scenario.to_toml().contains("bind_addr"), "{}", scenario.to_toml());
    }
}
