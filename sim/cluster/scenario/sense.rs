//! Mistakes in well-formed files that make them useless: names that no host has, a genesis out of reach, expectations
//! that cannot hold.
//!
//! Only what is certain from the file alone. The reader reports it, and shrinking avoids it.
//!
//! Absent: what depends on the run, such as whom a symbol or an event chooses.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill::file::values::words;
use firedrill_core::id::NodeId;

use super::catalog::properties::{ClockEffect, HostEffect, Properties};
use super::engines::WALL_AT_START;
use super::model::{Action, Expect, Fact, Host, HostIx, Start, Step, Window};
use super::rollout;

/// A node id in the issuance of a host that no host has.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stranger<'h> {
    /// In whose configuration.
    pub(crate) host: HostIx,
    /// `issuer` or `eligible`.
    pub(crate) key: &'static str,
    pub(crate) id: &'h NodeId,
}

/// Every issuer that no host has, and every such elector that all lists name. A single host's own list may name
/// unknown ids: such drills are about the difference.
pub(crate) fn strangers(hosts: &[Host]) -> Vec<Stranger<'_>> {
    let borne: BTreeSet<&NodeId> = hosts.iter().map(|host| &host.id).collect();
    let configs = || hosts.iter().filter_map(|host| host.issuance.as_ref());
    let all_name = |id: &NodeId| configs().all(|config| config.eligible.contains(id));
    let mut found = Vec::new();
    for (ix, host) in hosts.iter().enumerate() {
        let Some(config) = &host.issuance else { continue };
        let issuer = std::iter::once(&config.issuer).map(|id| ("issuer", id));
        let electors = config.eligible.iter().filter(|id| **id != config.issuer && all_name(id));
        let named = issuer.chain(electors.map(|id| ("eligible", id)));
        let strange = named.filter(|(_, id)| !borne.contains(id));
        found.extend(strange.map(|(key, id)| Stranger { host: HostIx(ix), key, id }));
    }
    found
}

/// A host that issues, where the clocks of all such hosts stay before their genesis until the time limit.
pub(crate) fn before_genesis(hosts: &[Host], steps: &[Step], time_limit: Duration) -> Option<HostIx> {
    let moves_clocks = |step: &Step| {
        let Action { verb, args } = &step.action;
        Properties::of(verb).clock == ClockEffect::Moves || args.offset_us("wall").is_some()
    };
    if steps.iter().any(moves_clocks) || rollout::changes(steps, "issuance") {
        return None;
    }
    let limit_us = i64::try_from(time_limit.as_micros()).unwrap_or(i64::MAX);
    let late = |host: &Host, genesis_ms: u64| {
        let ends = WALL_AT_START.offset_micros(host.wall_offset_us.saturating_add(limit_us));
        i128::from(ends.unix_ms()) < i128::from(genesis_ms)
    };
    let issue = hosts.iter().enumerate().filter_map(|(ix, host)| Some((ix, host, host.issuance.as_ref()?)));
    let mut first = None;
    for (ix, host, config) in issue {
        if !late(host, config.genesis_ms) {
            return None;
        }
        first = first.or(Some(HostIx(ix)));
    }
    first
}

/// Why an expectation cannot hold, and what to do; `earliest` holds, per step, the earliest moment it can fire.
pub(crate) fn impossible(
    expect: &Expect,
    hosts: &[Host],
    steps: &[Step],
    earliest: &[Duration],
    time_limit: Duration,
) -> Option<(String, String)> {
    if expect.window == Window::Never {
        return None;
    }
    let is_fixed = !rollout::changes(steps, "issuance") && hosts.iter().all(|host| host.restarted.is_none());
    never_seals(&expect.fact, hosts).filter(|_| is_fixed).or_else(|| {
        let opens = match (expect.window, &expect.from) {
            (Window::AtEnd, _) => time_limit,
            (_, from) => from.as_ref()?.earliest(earliest)?,
        };
        asks_the_dead(expect, opens, hosts, steps, time_limit)
    })
}

/// A row, a promotion or a lease of a node that its own configuration keeps from all three.
fn never_seals(fact: &Fact, hosts: &[Host]) -> Option<(String, String)> {
    let id = if let Fact::Lease { holder, .. } = fact {
        holder.as_ref()?
    } else if let Fact::Event(event) = fact
        && ["sealed", "promoted"].contains(&event.event.name)
    {
        &hosts.get(event.on?.0)?.id
    } else {
        return None;
    };
    let mut why = None;
    let mut help = "write `never` instead of the window, or let the node issue: see [config.issuance]";
    for host in hosts.iter().filter(|host| host.id == *id) {
        why = match &host.issuance {
            None => Some("it takes no part in issuance".to_owned()),
            Some(config) if config.issuer == *id => return None,
            Some(config) if !config.failover => {
                help = "write `never` instead of the window, or turn failover on in [config.issuance]: list three or more nodes \
                        in `eligible`, or set failover = true, which was the default up to release 0.1.6";
                Some(format!("`failover` is off, and the issuer is `{}`", config.issuer))
            }
            Some(config) if config.eligible.is_empty() || config.eligible.contains(id) => return None,
            Some(_) => Some("it is not in `eligible`".to_owned()),
        };
    }
    Some((format!("`{id}` never seals: {}", why?), help.to_owned()))
}

/// Something of hosts that are all down for good by then.
fn asks_the_dead(
    expect: &Expect,
    opens: Duration,
    hosts: &[Host],
    steps: &[Step],
    time_limit: Duration,
) -> Option<(String, String)> {
    let asked = if let Fact::Event(event) = &expect.fact {
        // At the end it is asked whether the event ever happened.
        event.on.filter(|_| expect.window != Window::AtEnd).into_iter().collect()
    } else {
        expect.fact.on().to_vec()
    };
    let gone = |host: &HostIx| down_for_good(*host, steps).filter(|gone| *gone < time_limit && *gone < opens);
    let moments: Option<Vec<Duration>> = asked.iter().map(gone).collect();
    let (since, name) = (moments?.into_iter().max()?, &hosts.get(asked.first()?.0)?.name);
    let (opens, since) = (words(opens), words(since));
    Some((
        format!("this is checked from {opens} on, but `{name}` is down for good since {since}"),
        format!("check it earlier, check another host, or add a [[step]] with restart = \"{name}\""),
    ))
}

/// When a host goes down by a step of a fixed moment, with none after it that may start it again.
fn down_for_good(host: HostIx, steps: &[Step]) -> Option<Duration> {
    let names = |step: &Step| step.action.args.hosts("target").contains(&host);
    let effect = |step: &Step| Properties::of(step.action.verb).host;
    let goes = |step: &Step| {
        let Start::At(at) = step.start else { return None };
        let down = matches!(effect(step), HostEffect::TakesDown | HostEffect::Removes);
        (down && names(step)).then_some(at)
    };
    let gone = steps.iter().filter_map(goes).max()?;
    let may_start = |step: &Step| {
        let down_for = if effect(step) == HostEffect::TakesDown { step.lasts } else { None };
        let boots = down_for.is_some() || effect(step) == HostEffect::Boots;
        let last = match step.start {
            Start::At(at) => step.until.unwrap_or(at).saturating_add(down_for.unwrap_or_default()),
            Start::AfterStep(..) | Start::AfterEvent(..) => Duration::MAX,
        };
        let drawn = step.action.args.targets().any(|target| target.symbol().is_some());
        boots && last >= gone && (names(step) || drawn)
    };
    (!steps.iter().any(may_start)).then_some(gone)
}
