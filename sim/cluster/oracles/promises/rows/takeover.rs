//! The promises of take-over in `src/core/spec/netting.md`.
//!
//! A caller sees the node list of each node through `owner`, and through `SESSION.MISROUTED`. So a promise is kept once every node
//! goes by the new list, and not when the store has it.

use std::time::Duration;

use firedrill_core::time::Instant;

use super::netting::usable_from;
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::host_set::HostSet;
use crate::oracles::promises::ledger::{Client, STEADY};
use crate::oracles::promises::row::{Check, Due, Needs, Paying, Promise, Timed};
use crate::oracles::promises::settings::{HEARTBEAT, Settings, before, millis, seconds};
use crate::oracles::promises::situation::{Situation, ms, store};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, on};
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::scenario::model::{HostIx, Target};

const TAKEOVER: &str = "src/core/spec/netting.md, Take-over";
const UNREACHABLE: &str = "src/core/spec/netting.md, Unreachable nodes";
const PAIR: Needs = Needs::netting(2..=4, Paying::Takeover);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "silent_node_removed",
        claim: "The scopes of a node that is killed, paused or unable to write to its store move to the other nodes, if their heartbeats go on without a break.",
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
            formula: "T × 1, 2, 4 or 8, + 2 s, and 500 ms for each node that is added first; 500 ms more after a partition, and 1 s more after an outage of the store",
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
        source: "src/core/spec/netting.md, Evict a node",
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
        check: Check::Always(Timed { formula: "", span: long_enough, due: even_split_removes_nobody }),
    },
    Promise {
        name: "outage_removes_nobody",
        claim: "An outage of the store for all nodes leaves the list as it is.",
        source: TAKEOVER,
        needs: PAIR,
        situation: store_outage,
        check: Check::Always(Timed { formula: "", span: removal, due: outage_removes_nobody }),
    },
];

/// A peer sees the last heartbeat with its next one, needs whole heartbeats to count T, proposes in another, and the rest read that.
fn removal(settings: &Settings) -> Duration {
    TAKEOVER_AFTER + HEARTBEAT * 4 + settings.trip() * 3
}

fn list_is_read(settings: &Settings) -> Duration {
    HEARTBEAT + settings.trip() * 3
}

/// Whether a node has been on the list for long enough before that moment to know it, and has not been evicted since.
pub(super) fn is_listed_at(facts: &Facts, host: HostIx, moment: Instant) -> bool {
    let client = &facts.ledger.clients[host.0];
    let was_listed = facts.ledger.list.contains(host) || client.unlisted_at > moment;
    let is_known = client.joined_at.is_none_or(|joined_at| joined_at.after(HEARTBEAT * 2) <= moment);

    facts.ledger.list.is_empty()
        || (was_listed && is_known && !client.is_evicted && client.readmitted_at <= moment)
}

/// Extends the deadline, `span` after its start, by which a node has to commit. None while take-over may keep it out of service.
///
/// A listed node needs no more time. Any other has to read that the listed nodes reach it, which takes a heartbeat of each and two
/// of its own.
pub(super) fn admitted(facts: &Facts, host: HostIx, due: Due, span: Duration) -> Option<Due> {
    let ledger = &facts.ledger;
    let client = &ledger.clients[host.0];

    // A failover can undo a readmission.
    if ledger.has_any_takeover()
        && (client.is_evicted || (ledger.has_eviction && ledger.crashed_at.is_some()))
    {
        return None;
    }
    if ledger.list.is_empty() || (ledger.list.contains(host) && is_listed_at(facts, host, due.since)) {
        return Some(due);
    }

    // The last reports of a dead node count for a while.
    if !ledger.list.minus(facts.running).is_empty() || ledger.has_clock_step {
        return None;
    }
    let deadline = due.since.after(span);
    let mut reports_from = deadline.max(facts.settled_since()?).max(client.unlisted_at).max(ledger.shrunk_at);
    for node in facts.running.iter().map(|node| &ledger.clients[node.0]) {
        if !node.is_unimpaired() {
            return None;
        }
        reports_from = reports_from.max(node.usable_from);
    }
    Some(Due { since: before(reports_from, span), ..due }.plus(HEARTBEAT * 4))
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
        // A heartbeat that the outage has left without an answer holds up the next one for 1.5 s, instead of 500 ms.
        let held_up = if facts.ledger.clients[node.0].was_impaired { millis(1_000) } else { Duration::ZERO };
        since = since.max(usable_from(facts, node)?.after(held_up));
    }

    // A node that its peers have lost begins to wait only when it has read their new reports.
    let reporting = if facts.gossip.changes.contains(&Change::Heal) { millis(500) } else { Duration::ZERO };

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

    (has_only_live_nodes && is_returning)
        .then(|| Due::new(since, is_listed).plus(reporting + doubling + queueing))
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
    let has_to_be_ready = is_reached && client.was_ready && facts.has_stood_by_at(host, since);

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

fn even_split_removes_nobody(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.gossip.since_healthy()?;
    let since = facts.gossip.began_at;
    let is_one_split =
        changes.iter().all(|change| *change == Change::Cut) && facts.gossip.changed_at == since;
    if !is_one_split
        || !facts.running.contains(host)
        || before.agreed_for < STEADY
        || facts.ledger.list.is_empty()
    {
        return None;
    }

    let is_in_minority =
        |node: HostIx| facts.side_of(node).is_some_and(|side| 2 * side.len() <= facts.running.len());
    let is_even = facts.running.iter().all(|node| is_listed_at(facts, node, since) && is_in_minority(node));
    (is_even && beating_since(facts, since) == facts.running)
        .then(|| Due::new(since, facts.ledger.list.contains(host)))
}

fn store_outage(situation: &mut Situation) {
    let state = situation.draw.pick(&["away", "read_only"]);
    let lasts_ms = ms(removal(&situation.settings)) + situation.draw.between(100, 15_000);

    let at_ms = situation.calm_ms();
    situation.during(at_ms, lasts_ms, store(state));
}

/// No node can change the list during the outage, so the time after it counts.
fn outage_removes_nobody(facts: &Facts, host: HostIx) -> Option<Due> {
    let ledger = &facts.ledger;
    let client = &ledger.clients[host.0];
    let began_at = client.first_fault_at?;
    let ended_at = client.changed_at;

    let had_same_outage = |peer: &Client| {
        let is_over = peer.changes == 2 && peer.is_unimpaired() && peer.was_impaired && !peer.was_slow;
        is_over && (peer.first_fault_at, peer.changed_at) == (Some(began_at), ended_at)
    };
    let is_only_fault = facts.gossip.is_first_start()
        && facts.is_settled_at(began_at)
        && !(ledger.has_late_requests
            || ledger.has_eviction
            || ledger.has_redirect
            || ledger.crashed_at.is_some());
    let was_listed =
        ledger.has_plain_takeover() && facts.starters == facts.all() && client.listed_at < began_at;

    let is_long = ended_at.since(began_at) > removal(&facts.settings);
    (is_long
        && is_only_fault
        && was_listed
        && facts.hosts.len() > 1
        && !ledger.list.is_empty()
        && ledger.clients.iter().all(had_same_outage))
    .then(|| Due::new(ended_at, ledger.list.contains(host)))
}
