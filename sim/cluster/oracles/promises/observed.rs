//! What callers see at the moment at which a promise is broken, in words.

use super::facts::Facts;
use super::host_set::HostSet;
use crate::oracles::subsystem::Subsystem;
use crate::scenario::model::HostIx;
use crate::truth::broken::clock;
use crate::truth::world::World;

/// The facts of a subsystem that its promises are about, for a promise that was due for `host`.
pub(super) fn describe(world: &World, facts: &Facts, subsystem: Subsystem, host: HostIx) -> String {
    let mut clauses = match subsystem {
        Subsystem::Node | Subsystem::Gossip => membership(world, facts),
        Subsystem::Counters => counters(world, facts, host),
        Subsystem::Issuance => issuance(world, facts),
        Subsystem::Netting => netting(world, facts, host),
    };

    if !facts.running.contains(host) {
        clauses.push(format!("{} is down", world.name(host)));
    }
    clauses.join("; ")
}

fn names(world: &World, hosts: HostSet) -> String {
    let names: Vec<&str> = hosts.iter().map(|host| world.name(host)).collect();
    if names.is_empty() { "no node".to_owned() } else { names.join(", ") }
}

/// Only the nodes that are wrong or not ready are named, since a cluster can have 16.
fn membership(world: &World, facts: &Facts) -> Vec<String> {
    let mut clauses = Vec::new();

    for host in facts.running.iter() {
        let view = facts.process(host).view;
        let unseen = facts.running.minus(view);
        let stale = view.minus(facts.running);

        if !unseen.is_empty() {
            clauses.push(format!("{} does not see {}", world.name(host), names(world, unseen)));
        }
        if !stale.is_empty() {
            clauses.push(format!("{} still sees {}", world.name(host), names(world, stale)));
        }
    }
    if clauses.is_empty() {
        clauses.push("all views are complete".to_owned());
    }

    let behind = facts.running.filter(|host| !facts.process(host).has_caught_up);
    if !behind.is_empty() {
        clauses.push(format!("not caught up: {}", names(world, behind)));
    }
    clauses
}

fn counters(world: &World, facts: &Facts, host: HostIx) -> Vec<String> {
    let mut clauses =
        vec![format!("{} holds {} counter names", world.name(host), facts.process(host).counter_names)];

    let unreached = facts.increment.as_ref().map(|tracer| facts.running.minus(tracer.reached));
    if let Some(unreached) = unreached.filter(|hosts| !hosts.is_empty()) {
        clauses.push(format!("an increment has not reached {}", names(world, unreached)));
    }
    clauses
}

fn issuance(world: &World, facts: &Facts) -> Vec<String> {
    let issuers = facts.running.filter(|host| facts.process(host).lease.is_issuer);
    let mut clauses = vec![format!("acting as the issuer: {}", names(world, issuers))];

    let seals = facts.all().iter().filter_map(|host| Some((facts.process(host).sealed_at?, host)));
    clauses.push(match seals.max() {
        Some((at, host)) => format!("{} sealed last, at {}", world.name(host), clock(at)),
        None => "no node has sealed since its start".to_owned(),
    });

    let unready = facts.running.filter(|host| !facts.process(host).is_ready);
    if !unready.is_empty() {
        clauses.push(format!("not ready: {}", names(world, unready)));
    }
    clauses
}

fn netting(world: &World, facts: &Facts, host: HostIx) -> Vec<String> {
    let ledger = &facts.ledger;
    let unsettled = ledger.sessions.values().filter(|session| !session.is_settled).count();
    let mut clauses = vec![format!("unsettled sessions: {unsettled}")];

    if ledger.has_any_takeover() {
        clauses.push(format!("the node list has {}", names(world, ledger.list)));
    }

    if let Some(health) = facts.process(host).health.as_ref().filter(|_| facts.running.contains(host)) {
        let ready = if health.is_ready { "is ready" } else { "is not ready" };
        let commit = if health.can_commit { "can commit" } else { "cannot commit" };
        clauses.push(format!("{} {ready} and {commit}", world.name(host)));
        clauses.extend(health.causes.iter().map(|cause| format!("it reports {cause}")));
    }
    clauses
}
