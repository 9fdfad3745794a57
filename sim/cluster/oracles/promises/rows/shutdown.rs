//! The promises of `src/core/spec/netting.md` about a node that shuts down.

use std::time::Duration;

use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::ledger::Session;
use crate::oracles::promises::row::{Check, Due, Promise, Timed};
use crate::oracles::promises::rows::netting::{ORPHANS, WHOLE, is_intact, refusal};
use crate::oracles::promises::settings::{millis, seconds};
use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HostIx, StoreState, Target};

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "shutdown_gives_up",
        claim: "A node that cannot settle during its shutdown gives up after 5 s without progress.",
        source: ORPHANS,
        needs: WHOLE,
        situation: stop_during_an_outage,
        check: Check::Within(Timed {
            formula: "5 s + 500 ms",
            span: |_| millis(5_500),
            due: shutdown_gives_up,
        }),
    },
    Promise {
        name: "shutdown_settles",
        claim: "A node that shuts down completes its payments and settles its sessions. New calls get `NODE.DEPARTED`.",
        source: ORPHANS,
        needs: WHOLE,
        situation: stop_while_paying,
        check: refusal("NODE.DEPARTED"),
    },
    Promise {
        name: "slow_shutdown_settles",
        claim: "A node that shuts down settles its sessions for as long as it makes progress, up to 40 s, and fails its probes meanwhile.",
        source: ORPHANS,
        needs: WHOLE,
        situation: stop_on_a_slow_store,
        check: Check::Always(Timed { formula: "", span: |_| millis(5_500), due: slow_shutdown_settles }),
    },
];

fn stop_during_an_outage(situation: &mut Situation) {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("record")) + 100;
    let state = situation.draw.pick(&["away", "read_only"]);

    situation.at(at_ms, store(state));
    let wait_ms = situation.draw.between(1, 600);
    situation.at(at_ms + wait_ms, on("stop", Target::ALL));
    situation.at(at_ms + 7_500, on("restart", Target::DOWN));
}

fn shutdown_gives_up(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let client = &facts.ledger.clients[host.0];
    let stopped_at = process.stopped_at?;

    let is_undisturbed =
        !facts.is_paused(host) && process.awake_since < stopped_at && process.down_at.is_none();
    if !is_undisturbed || !client.cannot_write() || client.usable_from > stopped_at {
        return None;
    }

    // The node first waits for the store to confirm its hand-over. Reading a journal is progress, even on a read-only store.
    let handover = if facts.ledger.has_any_takeover() { seconds(2) } else { Duration::ZERO };
    let due = Due::new(stopped_at, process.goodbye_at.is_some());
    (client.settled_step_at < stopped_at).then(|| due.plus(handover))
}

fn stop_while_paying(situation: &mut Situation) {
    let latency = situation.draw.millis(20, 150);
    let host = one(situation.host());
    let at_ms = situation.calm_ms();
    situation.at(at_ms, action("store").with("latency", latency));

    let stop_ms = at_ms + 600;
    for scope in ["s0", "s1", "s2", "s3"] {
        let before_ms = situation.draw.between(10, 500);
        situation.at(stop_ms - before_ms, deposit("record").with("scope", scope));
    }
    situation.at(stop_ms - 10, deposit("transfer").with("on", host.clone()));
    situation.at(stop_ms, on("stop", host.clone()));
    situation.at(stop_ms + 10, deposit("transfer").with("on", host.clone()));
    situation.at(stop_ms + 10, call("status").with("on", host.clone()));
    situation.at(stop_ms + 6_000, on("restart", host));
}

fn stop_on_a_slow_store(situation: &mut Situation) {
    situation.tune(|netting| netting.chunk_width = 1);
    let batch_max = u64::from(situation.netting().batch_max);

    // The settlement then takes a dozen requests, one for each chunk.
    let wallets = 12 * u64::from(situation.netting().chunk_width);
    situation.is_scripted = true;
    let first_ms = situation.calm_ms();
    for wallet in 0..wallets {
        situation.at(first_ms, deposit("record").with("payee", format!("wallet:{wallet}").as_str()));
    }
    let paid_ms = first_ms + wallets.div_ceil(batch_max) * ms(situation.settings.trip());

    let latency = situation.draw.millis(600, 900);
    let stop_ms = paid_ms + 200;
    situation.at(stop_ms - 100, action("store").with("latency", latency));
    situation.at(stop_ms - 50, deposit("transfer").with("on", Target::ALL));
    situation.at(stop_ms, on("stop", Target::ALL));

    for after_ms in [100, 300, 2_000] {
        situation.at(stop_ms + after_ms, call("status").with("on", Target::ALL));
    }
    situation.at(stop_ms + 25_000, on("restart", Target::DOWN));
}

fn slow_shutdown_settles(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let ledger = &facts.ledger;
    let client = &ledger.clients[host.0];
    let stopped_at = process.stopped_at?;

    let is_undisturbed =
        !facts.is_paused(host) && process.awake_since < stopped_at && process.down_at.is_none();
    let is_answering = client.spec.state == StoreState::Works && client.spec.latency <= seconds(1);
    let is_steady = client.changed_at.max(client.usable_from) <= stopped_at && !ledger.has_late_requests;
    let is_sound = is_intact(facts) && ledger.is_trusted() && ledger.crashed_at.is_none();
    if !(is_undisturbed && is_answering && is_steady && is_sound) {
        return None;
    }

    // The default of `shutdown_settle_max_ms`.
    if facts.now.since(stopped_at) >= seconds(40) {
        return None;
    }

    let is_left = |session: &Session| session.writer == Some(host) && !session.is_settled;
    let has_given_up = process.goodbye_at.is_some() && ledger.sessions.values().any(is_left);
    Some(Due::new(stopped_at, !has_given_up))
}
