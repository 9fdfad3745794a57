//! The promises of take-over in `docs/cluster/netting.md`.
//!
//! A caller sees the node list of each node through `owner`, and through `SESSION.MISROUTED`. So a promise is kept once every node
//! goes by the new list, and not when the store has it.

use std::time::Duration;

use firedrill_core::time::Instant;

use super::netting::usable_from;
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::host_set::HostSet;
use crate::oracles::promises::ledger::STEADY;
use crate::oracles::promises::row::{Check, Due, Evidence, Needs, Paying, Promise, Timed};
use crate::oracles::promises::settings::{HEARTBEAT, Settings, millis, seconds};
use crate::oracles::promises::situation::{Situation, ms, store};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, on};
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::scenario::model::{HostIx, Target};

const TAKEOVER: &str = "docs/cluster/netting.md, Take-over";
const UNREACHABLE: &str = "docs/cluster/netting.md, Unreachable nodes";
const PAIR: Needs = Needs::netting(2..=4, Paying::Takeover);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "silent_node_removed",
        claim: "The scopes of a node that is killed, paused or without its store move to the other nodes.",
        source: TAKEOVER,
        needs: PAIR,
        situation: silence_a_node,
        check: Check::Within(Timed {
            formula: "T + 2 s",
            span: removal,
            due: |facts, host| silent_node_removed(facts, host, true),
        }),
    },
    Promise {
        name: "removed_after_restart",
        claim: "A node that has just started removes a dead peer, after giving it 10 s more to reconnect.",
        source: TAKEOVER,
        needs: PAIR,
        situation: restart_only_one,
        check: Check::Within(Timed {
            formula: "T + 12 s",
            span: |settings| removal(settings) + seconds(10),
            due: |facts, host| silent_node_removed(facts, host, false),
        }),
    },
    Promise {
        name: "stopped_node_hands_over",
        claim: "The scopes of a node that gets `SIGTERM` move at once.",
        source: TAKEOVER,
        needs: PAIR,
        situation: |situation| _ = situation.strike("stop"),
        check: Check::Within(Timed {
            formula: "500 ms + 3 R",
            span: list_is_read,
            due: stopped_node_hands_over,
        }),
    },
    Promise {
        name: "returning_node_added",
        claim: "A node that returns or is readmitted gets scopes again. The wait doubles with each failure, and a clean stop resets it.",
        source: TAKEOVER,
        needs: PAIR,
        situation: fail_and_return,
        check: Check::Within(Timed {
            formula: "T × 1, 2, 4 or 8, + 2 s, and 500 ms for each node that is added first",
            span: removal,
            due: returning_node_added,
        }),
    },
    Promise {
        name: "unreachable_node_removed",
        claim: "A node that a majority cannot reach loses its scopes, and fails `/health/commit` and `/health/ready`, even if it is evicted.",
        source: UNREACHABLE,
        needs: Needs::netting(3..=5, Paying::Takeover),
        situation: isolate_a_node,
        check: Check::Within(Timed {
            formula: "S + L + T + 2 s, or 2 s after a stopped node is removed",
            span: |settings| settings.suspicion + settings.delay + removal(settings),
            due: unreachable_node_removed,
        }),
    },
    Promise {
        name: "evicted_node_removed",
        claim: "An evicted node loses its scopes and fails `/health/commit`, but stays ready while its peers reach it.",
        source: "docs/cluster/netting.md, Evict a node",
        needs: PAIR,
        situation: |situation| _ = situation.strike("evict"),
        check: Check::Within(Timed {
            formula: "500 ms + 3 R",
            span: list_is_read,
            due: evicted_node_removed,
        }),
    },
    Promise {
        name: "even_split_removes_nobody",
        claim: "A partition without a majority leaves the list as it is.",
        source: UNREACHABLE,
        needs: Needs::netting(2..=4, Paying::Takeover),
        situation: split_evenly,
        check: Check::Invariant { rule: "reference_model", evidence: Evidence::State(has_long_even_split) },
    },
    Promise {
        name: "outage_removes_nobody",
        claim: "An outage of the store for all nodes leaves the list as it is.",
        source: TAKEOVER,
        needs: PAIR,
        situation: store_outage,
        check: Check::Invariant { rule: "reference_model", evidence: Evidence::State(has_long_outage) },
    },
];

/// A peer sees the last heartbeat with its next one, needs whole heartbeats to count T, proposes in another, and the rest read that.
fn removal(settings: &Settings) -> Duration {
    TAKEOVER_AFTER + HEARTBEAT * 4 + settings.trip() * 3
}

fn list_is_read(settings: &Settings) -> Duration {
    HEARTBEAT + settings.trip() * 3
}

/// The nodes whose heartbeats have succeeded since before that moment.
fn beating_since(facts: &Facts, moment: Instant) -> HostSet {
    if !facts.ledger.has_plain_takeover() {
        return HostSet::default();
    }
    facts.running.filter(|node| usable_from(facts, node).is_some_and(|from| from.after(STEADY) <= moment))
}

/// `host` has to be gone from the lists of `observers`. At least one of those must be able to take its scopes.
fn removed(facts: &Facts, host: HostIx, observers: HostSet, since: Instant) -> Option<Due> {
    let others = observers.without(host).iter().map(|node| &facts.ledger.clients[node.0]);
    let has_heir_since = others.filter(|other| !other.is_evicted).map(|heir| heir.readmitted_at).min()?;

    let is_gone = observers.iter().all(|node| !facts.process(node).owners.contains(host));
    Some(Due::new(since.max(has_heir_since), is_gone))
}

fn silence_a_node(situation: &mut Situation) {
    let host = one(situation.host());
    let fault = match situation.draw.between(0, 3) {
        0 => on("pause", host),
        1 => store(situation.draw.pick(&["away", "read_only"])).with("on", host),
        _ => on("kill", host),
    };
    situation.when_calm(fault);
}

fn restart_only_one(situation: &mut Situation) {
    let at_ms = situation.when_calm(on("kill", Target::ALL)) + situation.draw.between(1, 3_000);
    let host = situation.host();
    situation.at(at_ms, on("restart", one(host)));
    situation.wait_until(at_ms + ms(situation.settings.verification()));
}

fn silent_node_removed(facts: &Facts, host: HostIx, is_steady: bool) -> Option<Due> {
    let silence = facts.ledger.clients[host.0].silence?;
    let process = facts.process(host);

    // A node that is shutting down may still send heartbeats.
    if process.stopped_at.is_some() || !facts.ledger.has_plain_takeover() {
        return None;
    }

    let steady = beating_since(facts, silence.since);
    if silence.was_steady && !steady.is_empty() {
        return removed(facts, host, steady, silence.since).filter(|_| is_steady && !silence.was_last);
    }

    let (observer, from) = facts.running.iter().find_map(|node| Some((node, usable_from(facts, node)?)))?;
    let is_alone = facts.running.len() == 1 && !is_steady;
    removed(facts, host, HostSet::default().with(observer), from.max(silence.since)).filter(|_| is_alone)
}

fn stopped_node_hands_over(facts: &Facts, host: HostIx) -> Option<Due> {
    let client = &facts.ledger.clients[host.0];
    let silence = client.silence.filter(|silence| silence.was_steady && !silence.was_last)?;

    let is_undisturbed = client.changed_at < silence.since && facts.gossip.changed_at == silence.since;
    if facts.process(host).stopped_at != Some(silence.since) || !is_undisturbed {
        return None;
    }

    // If several nodes stop at once, the last of them stays listed.
    let observers = beating_since(facts, silence.since);
    let has_heir = observers.iter().any(|node| facts.ledger.list.contains(node));
    removed(facts, host, observers, silence.since).filter(|_| has_heir)
}

fn fail_and_return(situation: &mut Situation) {
    let host = one(situation.host());
    let away_ms = ms(removal(&situation.settings)) + 500;
    let mut at_ms = situation.calm_ms();
    let mut rejoins = 0;

    for _ in 0..situation.draw.pick(&[1, 1, 2, 3]) {
        match situation.draw.pick(&["kill", "stop", "evict"]) {
            "evict" => at_ms = situation.during(at_ms, 1_500, on("evict", host.clone())),
            verb => {
                situation.at(at_ms, on(verb, host.clone()));
                at_ms += if verb == "kill" { away_ms } else { 2_000 };
                situation.at(at_ms, on("restart", host.clone()));
                if verb == "stop" {
                    rejoins = 0;
                }
            }
        }

        at_ms += ms(situation.settings.rounds(3) + TAKEOVER_AFTER * (1 << rejoins)) + 3_000;
        rejoins += 1;
    }
    situation.wait_until(at_ms - away_ms);
}

fn returning_node_added(facts: &Facts, host: HostIx) -> Option<Due> {
    let client = &facts.ledger.clients[host.0];
    if client.is_evicted
        || !facts.ledger.has_plain_takeover()
        || !facts.running.contains(host)
        || facts.ledger.list.is_empty()
    {
        return None;
    }

    // Its peers have to report that they reach it, so all of them need the store.
    let mut since = facts.settled_since()?.max(client.unlisted_at);
    for node in facts.running.iter() {
        since = since.max(usable_from(facts, node)?);
    }

    let is_listed = facts.running.iter().all(|node| facts.process(node).owners.contains(host));
    let doubling = TAKEOVER_AFTER * ((1 << client.rejoins.min(3)) - 1);

    // The list may still name dead nodes, whose last reports count for a while.
    let has_only_live_nodes = facts.ledger.list.minus(facts.running).is_empty();
    let is_returning = !is_listed || client.unlisted_at > Instant::ZERO;

    // A request to join names a version of the list, so each node that joins first costs a heartbeat.
    let since = since.max(facts.ledger.shrunk_at);
    let rivals =
        facts.ledger.list.without(host).filter(|node| facts.ledger.clients[node.0].listed_at > since);
    let queueing = rivals.iter().map(|_| millis(500)).sum::<Duration>();

    (has_only_live_nodes && is_returning).then(|| Due::new(since, is_listed).plus(doubling + queueing))
}

fn isolate_a_node(situation: &mut Situation) {
    let host = situation.host();
    // The majority has to have been connected among itself for T.
    let at_ms = situation.calm_ms() + situation.draw.pick(&[0, ms(TAKEOVER_AFTER)]);
    situation.at(at_ms, on("isolate", one(host)));
}

fn unreachable_node_removed(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.gossip.since_healthy()?;
    let since = facts.gossip.began_at;
    if changes != [Change::Cut] || !facts.running.contains(host) || facts.settings.is_large() {
        return None;
    }

    let others = facts.running.without(host);
    let is_alone = facts.side_of(host)?.len() == 1 && facts.side_of(others.iter().next()?)? == others;
    let is_outvoted = facts.ledger.list.without(host) == others && others.len() >= 2;
    let is_steady = facts.running.iter().all(|node| {
        let client = &facts.ledger.clients[node.0];
        node == host || (!client.is_evicted && client.listed_at < since)
    });
    if !is_alone
        || !is_outvoted
        || !is_steady
        || before.agreed_for < STEADY
        || beating_since(facts, since) != facts.running
    {
        return None;
    }

    let due = removed(facts, host, facts.running, since)?;
    let fails_probes =
        facts.process(host).health.as_ref().is_none_or(|health| !health.can_commit && !health.is_ready);

    // Until a stopped node is removed, it counts towards the majority that the others need.
    let clients = facts.ledger.clients.iter().enumerate();
    let stopped = clients.filter(|(node, _)| !facts.running.contains(HostIx(*node)));
    let outvoted_at = stopped.map(|(_, client)| client.unlisted_at).max().unwrap_or(Instant::ZERO);
    let reported_at = due.since.after(facts.settings.suspicion + facts.settings.delay + TAKEOVER_AFTER);

    Some(Due { holds: due.holds && fails_probes, ..due }.plus(outvoted_at.since(reported_at)))
}

fn evicted_node_removed(facts: &Facts, host: HostIx) -> Option<Due> {
    let client = &facts.ledger.clients[host.0];
    let since = client.evicted_at.filter(|_| client.is_evicted)?;
    let observers = beating_since(facts, since);
    let due = removed(facts, host, observers, since)?;

    // Only a node that was ready can stay so.
    let process = facts.process(host);
    let is_reached = facts.settled_since().is_some_and(|settled| settled.after(STEADY) <= since);
    let has_to_be_ready =
        is_reached && client.was_ready && process.is_ready && facts.settings.issuance.is_none();

    let health = process.health.as_ref().filter(|_| observers.contains(host));
    let has_right_probes =
        health.is_none_or(|health| !health.can_commit && (health.is_ready || !has_to_be_ready));
    Some(Due { holds: due.holds && has_right_probes, ..due })
}

/// How long a fault has to last until a node would have been removed.
fn long_enough(settings: &Settings) -> Duration {
    settings.suspicion + removal(settings)
}

fn split_evenly(situation: &mut Situation) {
    let hosts = situation.hosts.len();
    let half = Target::Hosts((0..hosts / 2).map(HostIx).collect());
    let fault = if hosts.is_multiple_of(2) {
        action("partition").with("groups", vec![half])
    } else {
        on("isolate", Target::ALL)
    };

    let lasts_ms = ms(long_enough(&situation.settings)) + situation.draw.between(100, 8_000);
    let at_ms = situation.calm_ms();
    let end_ms = situation.during(at_ms, lasts_ms, fault);
    situation.wait_until(end_ms + ms(situation.settings.rounds(4)));
}

fn has_long_even_split(facts: &Facts) -> bool {
    let is_minority =
        |host: HostIx| facts.side_of(host).is_some_and(|side| 2 * side.len() <= facts.ledger.list.len());
    let is_long = facts.now.since(facts.gossip.changed_at) > long_enough(&facts.settings);
    is_long
        && facts.ledger.list.len() > 1
        && facts.running == facts.ledger.list
        && facts.running.iter().all(is_minority)
}

fn store_outage(situation: &mut Situation) {
    let state = situation.draw.pick(&["away", "read_only"]);
    let lasts_ms = ms(removal(&situation.settings)) + situation.draw.between(100, 15_000);

    let at_ms = situation.calm_ms();
    let end_ms = situation.during(at_ms, lasts_ms, store(state));
    situation.wait_until(end_ms + 3_000);
}

fn has_long_outage(facts: &Facts) -> bool {
    let is_out = |host: HostIx| {
        let client = &facts.ledger.clients[host.0];
        client.cannot_write() && facts.now.since(client.changed_at) > removal(&facts.settings)
    };
    facts.ledger.list.len() > 1 && facts.running.len() > 1 && facts.running.iter().all(is_out)
}
