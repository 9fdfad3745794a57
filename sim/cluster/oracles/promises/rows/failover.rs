//! The promises of `src/core/spec/issuance.md` about a change of issuer.

use std::time::Duration;

use firedrill_core::time::Instant;

use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::host_set::HostSet;
use crate::oracles::promises::row::{Check, Due, Issuing, Needs, Promise, Timed};
use crate::oracles::promises::rows::issuance::{BOUNDS, can_elect, split_and_heal};
use crate::oracles::promises::settings::{Settings, before, millis, seconds};
use crate::oracles::promises::situation::{Situation, ms, offset};
use crate::planning::planned::one;
use crate::scenario::catalog::on;
use crate::scenario::model::{Action, HostIx};

const FAILOVER: &str =
    "`silence_z` + `check_z` + `probe_timeout_ms` + W + 4 L + F after the last row has arrived";

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "dead_issuer_replaced",
        claim: "Without fencing, another node seals after the issuer is killed or paused.",
        source: BOUNDS,
        needs: Needs::issuance(2..=5, Issuing::Unfenced),
        situation: lose_issuer,
        check: Check::Within(Timed {
            formula: FAILOVER,
            span: election,
            due: |facts, host| dead_issuer_replaced(facts, host, false),
        }),
    },
    Promise {
        name: "fenced_issuer_replaced",
        claim: "With fencing, another node seals after the issuer is killed or paused.",
        source: BOUNDS,
        needs: Needs::issuance(3..=5, Issuing::Fenced),
        situation: lose_issuer,
        check: Check::Within(Timed {
            formula: FAILOVER,
            span: election,
            due: |facts, host| dead_issuer_replaced(facts, host, true),
        }),
    },
    Promise {
        name: "cut_off_issuer_replaced",
        claim: "The side of a partition without the issuer elects one. With fencing, it needs a majority.",
        source: "src/core/spec/issuance.md, What partitions do",
        needs: Needs::issuance(2..=5, Issuing::Any),
        situation: |situation| strike(situation, on("isolate", one(situation.issuer()))),
        check: Check::Within(Timed { formula: FAILOVER, span: election, due: cut_off_issuer_replaced }),
    },
    Promise {
        name: "unfit_issuer_replaced",
        claim: "Another node seals if the issuer's disk fails, or an operator pauses it.",
        source: "src/core/spec/issuance.md, Fitness",
        needs: Needs::issuance(2..=4, Issuing::Any),
        situation: disable_issuer,
        check: Check::Within(Timed { formula: FAILOVER, span: election, due: unfit_issuer_replaced }),
    },
    Promise {
        name: "wrong_clock_replaced",
        claim: "Another node seals if the issuer's clock steps far away from those of two other nodes.",
        source: "src/core/spec/issuance.md, Clocks that may seal",
        needs: Needs::issuance(3..=5, Issuing::Any),
        situation: step_issuer_clock,
        check: Check::Within(Timed { formula: FAILOVER, span: election, due: wrong_clock_replaced }),
    },
    Promise {
        name: "issuer_hands_over",
        claim: "After the issuer is told to stop, its successor seals the next window, however long the stop takes.",
        source: "src/core/spec/issuance.md, Handover",
        needs: Needs::issuance(2..=5, Issuing::Any),
        situation: deploy,
        check: Check::Within(Timed {
            formula: "700 ms + W + 7 L",
            span: |settings| millis(700) + settings.window() + settings.delay * 7,
            due: issuer_hands_over,
        }),
    },
    Promise {
        name: "ready_in_a_deploy",
        claim: "A restarted node is ready soon after it sees all others, without waiting for its boot grace or for `fence_z`.",
        source: "src/core/spec/issuance.md, A node that has just started",
        needs: Needs::issuance(2..=5, Issuing::Any),
        situation: restart_replica,
        check: Check::Within(Timed {
            formula: "3 p + `probe_timeout_ms` + 6 L",
            span: |settings| settings.round() * 3 + settings.probe() + settings.delay * 6,
            due: ready_in_a_deploy,
        }),
    },
    Promise {
        name: "stored_goodbye_counts",
        claim: "The last node takes over even if it restarts between the issuer's goodbye and its own first row.",
        source: "src/core/spec/issuance.md, Stored goodbyes",
        needs: Needs::issuance(2..=2, Issuing::Unfenced),
        situation: restart_during_handover,
        check: Check::Within(Timed {
            formula: "max(`silence_z`, `boot_grace_z`) + `check_z` + `probe_timeout_ms` + W",
            span: |settings| {
                settings.silence().max(settings.grace())
                    + settings.check()
                    + settings.probe()
                    + settings.window()
            },
            due: stored_goodbye_counts,
        }),
    },
    Promise {
        name: "one_issuer_after_heal",
        claim: "Without fencing, there is one holder again after a partition heals.",
        source: "src/core/spec/issuance.md, What partitions do",
        needs: Needs::issuance(2..=5, Issuing::Unfenced),
        situation: split_and_heal,
        check: Check::Within(Timed {
            formula: "4 (p + L) + `probe_timeout_ms` + W + `pull_z` + 2 L",
            // An election that began before the nodes met again can still promote a node, whose first row the others have to pull.
            span: |settings| {
                settings.rounds(4)
                    + settings.probe()
                    + settings.window()
                    + settings.pull()
                    + settings.delay * 2
            },
            due: one_issuer_after_heal,
        }),
    },
];

/// From the arrival of the last row until the first one of the successor, without fencing.
fn election(settings: &Settings) -> Duration {
    settings.silence() + settings.check() + settings.probe() + settings.window() + settings.delay * 4
}

/// One of `candidates` has to seal, after the only fault of the episode has struck the holder.
fn replacement(facts: &Facts, holder: HostIx, candidates: HostSet) -> Option<Due> {
    let before = facts.issuance.before.filter(|before| before.holder == Some(holder))?;
    if !can_elect(facts, candidates) || !facts.is_eligible(holder) {
        return None;
    }
    let settings = &facts.settings;
    let since = facts.issuance.began_at;

    // Silence counts from the last row, which a candidate may get from another one, up to a pull after the fault.
    let last_row_at = candidates.iter().map(|node| facts.process(node).tip_rose_at).max()?;
    let replication = last_row_at.since(since).min(settings.pull() + settings.delay * 3);

    // A node in its boot grace cannot be elected.
    let grace_left = settings.grace().saturating_sub(before.uptime);
    let waiting = replication.max(grace_left.saturating_sub(settings.silence()));

    // A holder that is up answers as fit until `silence_z` after its last row, and no round of probes is cut short by the next.
    let last_round = if is_out_of_reach(facts) {
        Duration::ZERO
    } else {
        settings.probe().saturating_sub(settings.check())
    };

    let unfenced = Due::new(since, facts.has_sealed(candidates, since)).plus(waiting + last_round);
    if !settings.is_fenced() {
        return Some(unfenced);
    }
    let elected_at = since.after(election(settings) + unfenced.extra);
    Some(unfenced.plus(fenced_row_at(facts, candidates, elected_at, grace_left).since(elected_at)))
}

fn is_out_of_reach(facts: &Facts) -> bool {
    matches!(*facts.issuance.changes, [Change::Kill(_) | Change::Pause(_) | Change::Cut])
}

/// When the successor has sealed with fencing, if it would have by `elected_at` without.
fn fenced_row_at(facts: &Facts, candidates: HostSet, elected_at: Instant, grace_left: Duration) -> Instant {
    let settings = &facts.settings;
    let since = facts.issuance.began_at;

    // The successor asks for its grant, perhaps again for a later epoch, and then probes once more.
    let promotion = settings.delay * 4 + settings.probe();

    // A holder renews its promises until it knows that it cannot seal, which a stalled write shows only after `check_z`.
    let has_bad_disk = matches!(*facts.issuance.changes, [Change::DiskFails(_)]);
    let noticing = if has_bad_disk { settings.window() + settings.check() } else { Duration::ZERO };
    let promises_end = since.after(noticing + settings.delay + settings.fence());

    // The earliest request comes from the candidate with the oldest row, or as soon as the holder admits that it is unfit.
    let oldest_row_at = candidates.iter().map(|node| facts.process(node).tip_rose_at).min().unwrap_or(since);
    let silent_at = oldest_row_at.after(settings.silence());
    let asks_from = if is_out_of_reach(facts) {
        silent_at.after(settings.probe())
    } else {
        silent_at.max(before(since, settings.window() + settings.lag()).after(settings.silence()))
    };

    // A refused node waits up to 2 `fence_z`. So does one that leaves its boot grace after the next in line has asked.
    let is_contested = since.after(grace_left) > silent_at;
    let refused_until =
        if is_contested { promises_end.max(elected_at.after(settings.fence())) } else { promises_end };
    if !is_contested && asks_from > promises_end.after(settings.lag()) {
        return elected_at.after(promotion);
    }

    let retried_at = refused_until.after(settings.fence() * 2 + settings.window() + settings.delay * 2);
    elected_at.max(retried_at).after(promotion)
}

/// Plans the fault, and leaves time for the last row to arrive, and for what fencing may add.
fn strike(situation: &mut Situation, fault: Action) {
    let at_ms = situation.when_calm(fault);

    let settings = &situation.settings;
    let fencing = (settings.fence() * 3).saturating_sub(settings.silence()) + settings.probe();
    situation.wait_until(at_ms + ms(settings.pull().max(fencing) + settings.probe() + settings.window()));
}

fn lose_issuer(situation: &mut Situation) {
    let verb = situation.draw.pick(&["kill", "kill", "pause"]);
    strike(situation, on(verb, one(situation.issuer())));
}

fn dead_issuer_replaced(facts: &Facts, host: HostIx, is_fenced: bool) -> Option<Due> {
    let [Change::Kill(struck) | Change::Pause(struck)] = *facts.issuance.changes else { return None };
    if struck != host || facts.settings.is_fenced() != is_fenced {
        return None;
    }
    replacement(facts, host, facts.running.without(host))
}

fn cut_off_issuer_replaced(facts: &Facts, host: HostIx) -> Option<Due> {
    if facts.issuance.changes != [Change::Cut] || facts.issuance.before?.holder != Some(host) {
        return None;
    }

    let others = facts.running.minus(facts.side_of(host)?);
    let is_one_side = facts.side_of(others.iter().next()?)? == others;
    replacement(facts, host, others).filter(|_| is_one_side)
}

fn disable_issuer(situation: &mut Situation) {
    let issuer = one(situation.issuer());
    let fault = match situation.draw.pick(&[Some("full"), Some("stalled"), None]) {
        Some(state) => on("disk", issuer).with("state", state),
        None => on("pause_issuance", issuer),
    };
    strike(situation, fault);
}

fn unfit_issuer_replaced(facts: &Facts, host: HostIx) -> Option<Due> {
    let [Change::DiskFails(struck) | Change::PauseIssuance(struck)] = *facts.issuance.changes else {
        return None;
    };
    replacement(facts, host, facts.running.without(host)).filter(|_| struck == host)
}

fn step_issuer_clock(situation: &mut Situation) {
    let silence_ms = ms(situation.settings.silence());
    let by_ms = situation.draw.pick(&[3 * silence_ms, 3 * silence_ms + 400_000]);
    let by = offset(by_ms, situation.draw.one_in(2));
    strike(situation, on("clock_step", one(situation.issuer())).with("by", by));
}

fn is_far(facts: &Facts, by_us: i64) -> bool {
    Duration::from_micros(by_us.unsigned_abs()) > facts.settings.silence() * 2 + facts.settings.window()
}

fn wrong_clock_replaced(facts: &Facts, host: HostIx) -> Option<Due> {
    let [Change::ClockStep(struck, by_us)] = *facts.issuance.changes else { return None };
    if struck != host || !is_far(facts, by_us) || facts.running.len() < 3 {
        return None;
    }
    replacement(facts, host, facts.running.without(host))
}

/// Stops the issuer. In half of the drills, the next in line has just been restarted, and is still in its boot grace.
fn deploy(situation: &mut Situation) {
    let issuer = situation.issuer();
    let mut at_ms = situation.calm_ms();

    if situation.draw.one_in(2) {
        let successor = situation.others(issuer)[0];
        at_ms = restart_after_hearing(situation, successor, at_ms);
        let settings = &situation.settings;
        at_ms += ms(settings.rounds(6) + settings.probe() + settings.window());
    }
    situation.at(at_ms, on("stop", one(issuer)));
}

fn issuer_hands_over(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.issuance.since_healthy()?;
    let successors = before.running.without(host);
    if changes != [Change::Stop(host)]
        || before.holder != Some(host)
        || !can_elect(facts, successors)
        || facts.settings.is_large()
    {
        return None;
    }

    // The election waits for the answers of candidates that are down.
    let silent = if before.running == facts.all() { Duration::ZERO } else { facts.settings.probe() };
    let stopped_at = facts.process(host).stopped_at?;
    Some(Due::new(stopped_at, facts.has_sealed(successors, stopped_at)).plus(silent))
}

/// How long a starting node needs to hear every member that is up.
fn hearing(settings: &Settings) -> Duration {
    settings.suspicion + seconds(2)
}

/// Restarts a host once its peers have run for long enough to vouch for each other. Returns when.
fn restart_after_hearing(situation: &mut Situation, host: HostIx, calm_ms: u64) -> u64 {
    let settings = &situation.settings;
    let stop_ms = calm_ms + ms(hearing(settings) + settings.pull());
    situation.at(stop_ms, on("stop", one(host)));

    let start_ms = stop_ms + situation.draw.between(300, 2_000);
    situation.at(start_ms, on("restart", one(host)));
    start_ms
}

fn restart_replica(situation: &mut Situation) {
    let replicas = situation.others(situation.issuer());
    let replica = situation.draw.pick(&replicas);
    let calm_ms = situation.calm_ms();

    let start_ms = restart_after_hearing(situation, replica, calm_ms);
    situation.wait_until(start_ms + ms(situation.settings.rounds(3)));
}

fn ready_in_a_deploy(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.issuance.since_healthy()?;
    let is_restarted =
        changes == [Change::Start(host)] || changes == [Change::Stop(host), Change::Start(host)];
    let process = facts.process(host);
    if !is_restarted
        || before.holder == Some(host)
        || facts.running != facts.all()
        || facts.settings.is_large()
    {
        return None;
    }

    let settings = &facts.settings;
    let has_witness = before.uptime > hearing(settings) + settings.pull() + settings.window() + seconds(1);
    has_witness.then_some(Due::new(facts.agreed_since?, process.is_ready))
}

fn restart_during_handover(situation: &mut Situation) {
    let issuer = situation.issuer();
    let last = situation.others(issuer)[0];
    let stop_ms = situation.when_calm(on("stop", one(issuer)));

    let verb = situation.draw.pick(&["kill", "stop"]);
    let end_ms = stop_ms + ms(situation.settings.delay) + situation.draw.between(100, 400);
    situation.at(end_ms, on(verb, one(last)));

    let start_ms = end_ms + situation.draw.between(300, 5_000);
    situation.at(start_ms, on("restart", one(last)));
}

fn stored_goodbye_counts(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.issuance.since_healthy()?;
    let [Change::Stop(holder), Change::Kill(ended) | Change::Stop(ended), Change::Start(started)] = *changes
    else {
        return None;
    };
    let is_pair = before.holder == Some(holder)
        && before.running.len() == 2
        && [ended, started] == [host; 2]
        && holder != host;
    if !is_pair || facts.settings.is_fenced() || !facts.is_eligible(host) {
        return None;
    }

    // The goodbye has to arrive, and to be written.
    let heard_at = facts.process(holder).goodbye_at?.after(facts.settings.delay + facts.settings.lag() * 2);
    let process = facts.process(host);
    (heard_at < facts.hosts[host.0].last_ending_at?)
        .then(|| Due::new(process.booted_at, process.sealed_at.is_some()))
}

fn one_issuer_after_heal(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.issuance.since_healthy()?;
    if changes != [Change::Cut, Change::Heal]
        || before.holder != Some(host)
        || facts.settings.is_fenced()
        || facts.is_cut()
    {
        return None;
    }

    let settings = &facts.settings;
    let apart = facts.issuance.changed_at.since(facts.issuance.began_at) + settings.rounds(0);
    let forgotten = if apart > settings.suspicion * 20 {
        settings.suspicion * 2 + settings.round() * 4
    } else {
        Duration::ZERO
    };
    let due = Due::new(facts.issuance.changed_at, facts.sole_issuer().is_some());
    facts.are_seeds(facts.running).then(|| due.plus(forgotten))
}
