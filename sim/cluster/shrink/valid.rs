//! What a file may contain: the rules of the scenario reader, for a scenario that was not read from a file.
//!
//! [`settled`] cleans up after a change, and only lets through what the reader would accept.
//!
//! Absent: error messages; nobody sees a candidate that is refused here.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill::scenario::{Need, earliest};
use firedrill_core::config::IssuanceConfig;

use super::remap::keep_hosts;
use crate::scenario::catalog::calls::{OperationRow, Paid};
use crate::scenario::catalog::{is_of_issuance, is_of_netting, needs_bytes};
use crate::scenario::model::{
    Action, Bound, EventPattern, Expect, Fact, HOLDER, Host, HostIx, Moment, SUCCESSOR, Scenario, Start,
    Step, StepIx, Target, Transfers, Window, Work, Workload, owned,
};
use crate::scenario::unobserved::watches_connections;
use crate::scenario::{before_genesis, impossible, reread_issuance, rollout, strangers};

/// The scenario without what nothing speaks of any more; `None` when no file could say it.
pub(crate) fn settled(mut scenario: Scenario) -> Option<Scenario> {
    drop_hosts_nobody_starts(&mut scenario);
    name_steps(&mut scenario);
    let counted: BTreeSet<_> = scenario.workloads.iter().flat_map(Workload::counters).collect();
    scenario.expects.retain(|expect| match &expect.fact {
        Fact::Counter { name, .. } => counted.contains(name),
        Fact::View { .. }
        | Fact::Event(_)
        | Fact::Metric { .. }
        | Fact::Lease { .. }
        | Fact::Claim(..)
        | Fact::Decision { .. }
        | Fact::Audit { .. }
        | Fact::Balance { .. }
        | Fact::Session { .. } => true,
    });
    scenario.needs_full = scenario.steps.iter().any(|step| needs_bytes(step.action.verb))
        || !alike(&scenario.hosts)
        || watches_connections(&scenario.steps, &scenario.expects);
    is_valid(&scenario).then_some(scenario)
}

/// A host of `nodes.later` that no step starts would never run.
fn drop_hosts_nobody_starts(scenario: &mut Scenario) {
    loop {
        let starts = |step: &Step, host| {
            step.action.is("add_node") && step.action.args.hosts("target").contains(&host)
        };
        let started = |ix: usize| {
            scenario.hosts[ix].from_start || scenario.steps.iter().any(|step| starts(step, HostIx(ix)))
        };
        let kept: Vec<usize> = (0..scenario.hosts.len()).filter(|&ix| started(ix)).collect();
        if kept.len() == scenario.hosts.len() {
            return;
        }
        keep_hosts(scenario, &kept);
    }
}

/// Steps that something speaks of have an id, others have none.
fn name_steps(scenario: &mut Scenario) {
    let mut spoken_of: BTreeSet<StepIx> = BTreeSet::new();
    for (ix, step) in scenario.steps.iter().enumerate() {
        if let Start::AfterStep(before, _) = step.start
            && before.0 + 1 != ix
        {
            spoken_of.insert(before);
        }
    }
    for expect in &scenario.expects {
        for moment in [&expect.from, &expect.until].into_iter().flatten() {
            if let Moment::Step(step) = moment {
                spoken_of.insert(*step);
            }
        }
    }
    let mut taken: BTreeSet<String> = scenario.steps.iter().filter_map(|step| step.id.clone()).collect();
    for (ix, step) in scenario.steps.iter_mut().enumerate() {
        if !spoken_of.contains(&StepIx(ix)) {
            step.id = None;
        } else if step.id.is_none() {
            let free = (ix + 1..).map(|n| format!("step-{n}")).find(|id| !taken.contains(id));
            taken.extend(free.clone());
            step.id = free;
        }
    }
}

fn alike(hosts: &[Host]) -> bool {
    let kind = |host: &Host| (host.config.secret.clone(), host.config.cluster_name.clone());
    hosts.windows(2).all(|pair| kind(&pair[0]) == kind(&pair[1]))
}

/// Whether the reader would take it.
fn is_valid(scenario: &Scenario) -> bool {
    let limit = scenario.time_limit;
    !limit.is_zero()
        && scenario.settle_within.is_none_or(|within| !within.is_zero())
        && hosts_are_valid(&scenario.hosts)
        && !scenario.net.latency_min.is_zero()
        && scenario.net.latency_min <= scenario.net.latency_max
        && scenario.workloads.iter().all(|workload| workload_is_valid(workload, limit))
        && steps_are_valid(scenario)
        && rollout::problem(&scenario.hosts, &scenario.steps).is_none()
        && before_genesis(&scenario.hosts, &scenario.steps, limit).is_none()
        && scenario.expects.iter().all(|expect| expect_is_valid(expect, scenario))
}

fn hosts_are_valid(hosts: &[Host]) -> bool {
    let names: BTreeSet<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
    let places: BTreeSet<_> = hosts.iter().map(Host::listens_at).collect();
    let issuance = |config: &IssuanceConfig| reread_issuance(config, None).as_ref() == Some(config);
    let config = |host: &Host| {
        host.config.push_interval_ms >= firedrill_core::limits::PUSH_INTERVAL_MS_MIN
            && host.config.suspicion_timeout_ms >= 3 * host.config.push_interval_ms
    };
    names.len() == hosts.len()
        && places.len() == hosts.len()
        && hosts.first().is_some_and(|host| host.from_start)
        && hosts.iter().is_sorted_by_key(|host| !host.from_start)
        && hosts.iter().all(config)
        && hosts.iter().all(|host| host.issuance.iter().chain(&host.restarted).all(issuance))
        && strangers(hosts).is_empty()
}

/// Whether any host takes part in issuance: otherwise words about it are refused.
fn issues(hosts: &[Host]) -> bool {
    hosts.iter().any(|host| host.issuance.is_some())
}

/// Whether any host takes part in netting.
fn nets(hosts: &[Host]) -> bool {
    hosts.iter().any(|host| host.netting.is_some())
}

/// What moves money.
fn transfers(scenario: &Scenario) -> impl Iterator<Item = &Transfers> {
    scenario.workloads.iter().filter_map(|workload| match &workload.work {
        Work::Transfer(transfers) => Some(transfers),
        Work::Increment { .. } => None,
    })
}

fn workload_is_valid(workload: &Workload, limit: Duration) -> bool {
    !workload.every.is_zero()
        && match &workload.work {
            Work::Increment { by, .. } => *by > 0,
            Work::Transfer(Transfers { scopes, wallets, fund, most, .. }) => {
                *scopes > 0 && *wallets > 1 && *fund > 0 && *most > 0
            }
        }
        && workload.from <= limit
        && workload.until.is_none_or(|until| until <= limit && until >= workload.from)
}

fn steps_are_valid(scenario: &Scenario) -> bool {
    let limit = scenario.time_limit;
    let moments = earliest(&scenario.steps);
    let fixed: Vec<Duration> = scenario
        .steps
        .iter()
        .filter_map(|step| match step.start {
            Start::At(at) => Some(at),
            Start::AfterStep(..) | Start::AfterEvent(..) => None,
        })
        .collect();
    let before = |(ix, step): (usize, &Step)| match step.start {
        Start::AfterStep(before, _) => before.0 < ix,
        Start::At(_) | Start::AfterEvent(..) => true,
    };
    let in_time = |(step, &moment): (&Step, &Duration)| {
        let last = step.until.max(Some(moment)).unwrap_or(moment);
        moment <= limit
            && (step.every.is_some() == step.until.is_some() || step.each_time)
            && (!step.each_time || step.every.is_none() && matches!(step.start, Start::AfterEvent(..)))
            && step.until.is_none_or(|until| until >= moment && until <= limit)
            && step.every.is_none_or(|every| !every.is_zero())
            && step.lasts.is_none_or(|lasts| {
                !lasts.is_zero()
                    && last.saturating_add(lasts) <= limit
                    && step.every.is_none_or(|every| lasts <= every)
            })
    };
    let awaited = |step: &Step| match &step.start {
        Start::AfterEvent(event, _) => issues(&scenario.hosts) || !event.event.is_of_issuance(),
        Start::At(_) | Start::AfterStep(..) => true,
    };
    fixed.is_sorted()
        && scenario.steps.iter().all(awaited)
        && scenario.steps.iter().enumerate().all(before)
        && scenario.steps.iter().zip(&moments).all(in_time)
        && scenario.steps.iter().all(|step| action_is_valid(&step.action, &scenario.hosts))
        && hosts_come_before_they_go(scenario)
}

/// Hosts of `nodes.later` are started once, by name, before anything is done to them.
fn hosts_come_before_they_go(scenario: &Scenario) -> bool {
    let late = |host: &HostIx| !scenario.hosts[host.0].from_start;
    let mut added: BTreeSet<HostIx> = BTreeSet::new();
    scenario.steps.iter().all(|step| {
        let Action { verb, args } = &step.action;
        let mut hosts = args.hosts("target").iter();
        match verb.need {
            Need::New => !hosts.as_slice().is_empty() && hosts.all(|host| late(host) && added.insert(*host)),
            Need::Nothing => true,
            Need::Up | Need::Running | Need::Paused | Need::Booted => {
                hosts.all(|host| !late(host) || added.contains(host))
            }
        }
    })
}

fn action_is_valid(action: &Action, hosts: &[Host]) -> bool {
    let (issues, nets) = (issues(hosts), nets(hosts));
    let means_somebody = |target: &Target| match target.symbol() {
        None => true,
        Some(symbol) if owned(symbol).is_some() => nets,
        Some(_) => issues || ![HOLDER, SUCCESSOR].contains(target),
    };
    action.is_valid(hosts.len())
        && action.args.targets().all(means_somebody)
        && (issues || !is_of_issuance(action.verb))
        && (nets || !is_of_netting(action.verb))
        && OperationRow::of(action).is_none_or(|row| row.is_possible(hosts))
}

fn expect_is_valid(expect: &Expect, scenario: &Scenario) -> bool {
    let limit = scenario.time_limit;
    let earliest = earliest(&scenario.steps);
    let (from, until) = (&expect.from, &expect.until);
    let opens = from.as_ref().and_then(|from| from.earliest(&earliest));
    let closes = match (from, until) {
        (_, Some(Moment::At(at))) => Some(*at),
        (Some(Moment::Step(from)), Some(Moment::Step(until))) if from == until => opens,
        _ => None,
    };
    let after = |long: Duration| opens.unwrap_or_default().saturating_add(long);
    let in_time = match expect.window {
        Window::By(by) => by <= limit && opens.is_none_or(|opens| opens < by) && until.is_none(),
        Window::Within(within) => {
            !within.is_zero() && after(within) <= limit && from.is_some() && until.is_none()
        }
        Window::Every(every) => !every.is_zero() && after(every) <= closes.unwrap_or(limit),
        Window::AtEnd => from.is_none() && until.is_none(),
        Window::Always | Window::Never | Window::Sometimes => true,
    } && closes.is_none_or(|closes| closes > opens.unwrap_or_default());
    let is_known = |event: &EventPattern| issues(&scenario.hosts) || !event.event.is_of_issuance();
    let fact = match &expect.fact {
        Fact::View { members, .. } => !members.is_empty(),
        Fact::Event(event) => expect.window != Window::Always && is_known(event),
        Fact::Counter { value, .. } => {
            matches!(value, Bound::Truth | Bound::Equals(_) | Bound::AtLeast(_) | Bound::AtMost(_))
        }
        Fact::Metric { value, .. } => *value != Bound::Truth,
        Fact::Lease { holder, epoch, .. } => issues(&scenario.hosts) && (holder.is_some() || epoch.is_some()),
        Fact::Audit { value, .. } => issues(&scenario.hosts) && *value != Bound::Truth,
        Fact::Claim(..) | Fact::Decision { .. } => issues(&scenario.hosts) || expect.fact.is_readiness(),
        Fact::Balance { account, .. } => {
            transfers(scenario).any(|transfers| transfers.accounts().any(|known| known == account.as_str()))
                || Paid::by(&scenario.steps).accounts.iter().any(|known| known == account.as_str())
        }
        Fact::Session { scope, .. } => {
            let is_moved = |name: &str| {
                transfers(scenario).any(|transfers| transfers.scopes().any(|known| known == name))
                    || Paid::by(&scenario.steps).scopes.iter().any(|known| known == name)
            };
            nets(&scenario.hosts) && scope.as_ref().is_none_or(|scope| is_moved(scope.as_str()))
        }
    };
    let moment = |moment: &Moment| match moment {
        Moment::At(at) => *at <= limit,
        Moment::Step(step) => step.0 < scenario.steps.len(),
        Moment::Event(event) => is_known(event),
    };
    let moments = [from, until].into_iter().flatten().all(moment);
    let (hosts, steps) = (&scenario.hosts, &scenario.steps);
    in_time && fact && moments && impossible(expect, hosts, steps, &earliest, limit).is_none()
}
