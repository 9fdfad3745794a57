//! The promises of `src/core/spec/netting.md`, apart from take-over.

use std::time::Duration;

use firedrill_core::netting::names::Scope;
use firedrill_core::time::Instant;

use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::ledger::{PATIENCE, Session};
use crate::oracles::promises::row::{
    Check, Due, Evidence, Issuing, Needs, Paying, Promise, Simulates, Timed,
};
use crate::oracles::promises::rows::refusals;
use crate::oracles::promises::settings::{Settings, millis, seconds};
use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::on;
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::scenario::model::{HostIx, Target, Transfers, Value, Work};

const ANY: Needs = Needs::netting(1..=3, Paying::Any);
pub(super) const WHOLE: Needs = ANY.on(Simulates::WholeNode);
const ACCEPTING: &str = "src/core/spec/netting.md, Accepting movements";
const CLOSING: &str = "src/core/spec/netting.md, Closing a session";
pub(super) const ORPHANS: &str = "src/core/spec/netting.md, Orphans";

pub(super) const fn refusal(code: &'static str) -> Check {
    Check::Invariant { rule: "reference_model", evidence: Evidence::Code(code) }
}

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "session_settles",
        claim: "A writer settles its session when that has reached its maximum age.",
        source: CLOSING,
        needs: ANY,
        situation: |situation| _ = pay(situation),
        check: Check::Within(Timed {
            formula: "`epoch_max_age_ms` + 4 R",
            span: |settings| settings.epoch() + settings.trip() * 4,
            due: session_settles,
        }),
    },
    Promise {
        name: "settlement_retried",
        claim: "A writer retries a settlement every second, so it succeeds soon after it can use the store.",
        source: CLOSING,
        needs: ANY,
        situation: outage_at_the_end_of_a_session,
        check: Check::Within(Timed {
            formula: "1 s + 4 R, and 10 s + V more after requests that may hang",
            span: |settings| seconds(1) + settings.trip() * 4,
            due: settlement_retried,
        }),
    },
    Promise {
        name: "previous_session_settled",
        claim: "A node that opens a session settles the one that it has closed by that, without waiting for a sweep.",
        source: CLOSING,
        needs: Needs::netting(2..=3, Paying::Any),
        situation: pay_after_a_crash,
        check: Check::Within(Timed {
            formula: "4 R",
            span: |settings| settings.trip() * 4,
            due: previous_session_settled,
        }),
    },
    Promise {
        name: "own_sessions_settled",
        claim: "A node that starts settles the sessions of its earlier boots, without any setting or further payment.",
        source: ORPHANS,
        needs: ANY,
        situation: restart_writers,
        check: Check::Within(Timed {
            formula: "1 s + 5 R after it can use the store",
            span: |settings| seconds(1) + settings.trip() * 5,
            due: own_sessions_settled,
        }),
    },
    Promise {
        name: "orphan_swept",
        claim: "A sweep settles the session of a writer that was killed.",
        source: ORPHANS,
        needs: Needs::netting(2..=3, Paying::Sweeps),
        situation: kill_writers,
        check: Check::Within(Timed {
            formula: "`settle_older_than_ms` + ⌈unsettled / `limit`⌉ × `every_ms` + 4 R",
            span: |settings| orphan_age(settings) + sweep_interval(settings) + settings.trip() * 4,
            due: orphan_swept,
        }),
    },
    Promise {
        name: "full_sweep_continues",
        claim: "A sweep that reaches its limit is followed by the next at once.",
        source: ORPHANS,
        needs: Needs::netting(2..=3, Paying::Sweeps),
        situation: leave_many_orphans,
        check: Check::Within(Timed {
            formula: "`settle_older_than_ms` + `every_ms` + V, and 5 R for each orphan",
            span: |settings| orphan_age(settings) + sweep_interval(settings) + settings.verification(),
            due: full_sweep_continues,
        }),
    },
    Promise {
        name: "silent_store_answered",
        claim: "A payment gets `STORE.UNAVAILABLE` if the store does not answer.",
        source: ACCEPTING,
        needs: ANY,
        situation: pay_during_an_outage,
        check: Check::Within(Timed { formula: "10 s", span: |_| PATIENCE, due: silent_store_answered }),
    },
    Promise {
        name: "issued_is_credited",
        claim: "Each node reports the issued supply to the store at a fixed interval.",
        source: "src/core/spec/netting.md, What is issued",
        needs: Needs { issuance: Issuing::Always, ..Needs::netting(1..=3, Paying::Credits) },
        situation: issue_for_a_while,
        check: Check::Every(Timed {
            formula: "30 s + R",
            span: |settings| seconds(30) + settings.trip(),
            due: issued_is_credited,
        }),
    },
    Promise {
        name: "key_conflicts",
        claim: "A key gets its original answer again, also after a restart, or `OP.CONFLICT` if the legs differ.",
        source: ACCEPTING,
        needs: ANY,
        situation: refusals::reuse_a_key,
        check: refusal("OP.CONFLICT"),
    },
    Promise {
        name: "refusal_is_final",
        claim: "A wallet that cannot pay gets `INSUFFICIENT_FUNDS`, and the key keeps that answer after the wallet is funded.",
        source: ACCEPTING,
        needs: ANY,
        situation: refusals::overdraw,
        check: refusal("INSUFFICIENT_FUNDS"),
    },
    Promise {
        name: "pending_funds_wait",
        claim: "Money of an unsettled session gives `FUNDS.PENDING` in other scopes, and holds up the rest of a batch.",
        source: "src/core/spec/netting.md, Batches",
        needs: ANY,
        situation: refusals::spend_pending_money,
        check: refusal("FUNDS.PENDING"),
    },
    Promise {
        name: "batch_keeps_its_order",
        claim: "A batch that meets a closed session goes to the next one in the same order.",
        source: ACCEPTING,
        needs: Needs::netting(2..=3, Paying::Any),
        situation: refusals::batch_into_a_closed_session,
        check: Check::Invariant {
            rule: "reference_model",
            evidence: Evidence::State(|facts| facts.ledger.has_resubmitted_batch),
        },
    },
    Promise {
        name: "full_session_ends",
        claim: "A session ends at 4,096 movements, and the rest of a batch goes to the next.",
        source: CLOSING,
        needs: ANY,
        situation: fill_a_session,
        check: Check::Within(Timed {
            formula: "4 R",
            span: |settings| settings.trip() * 4,
            due: full_session_ends,
        }),
    },
    Promise {
        name: "refused_chunk_replayed",
        claim: "If money has left a wallet outside of netting, its session is posted movement by movement.",
        source: "src/core/spec/netting.md, Settle",
        needs: ANY,
        situation: withdraw,
        check: Check::Invariant {
            rule: "accepted_kept",
            evidence: Evidence::State(|facts| facts.ledger.has_replay),
        },
    },
    Promise {
        name: "lost_scope_misrouted",
        claim: "A node refuses a scope that it does not own with `SESSION.MISROUTED`, also after the list has changed.",
        source: "src/core/spec/netting.md, List changes",
        needs: Needs::netting(2..=3, Paying::Any),
        situation: refusals::change_the_list,
        check: refusal("SESSION.MISROUTED"),
    },
    Promise {
        name: "altered_journal_refused",
        claim: "A session whose journal was altered gives `CHAIN.BROKEN`, and nothing of it is posted.",
        source: "src/core/spec/netting.md, The hash chain",
        needs: ANY,
        situation: refusals::alter_a_journal,
        check: refusal("CHAIN.BROKEN"),
    },
    Promise {
        name: "altered_balance_refused",
        claim: "An altered balance gives `LEDGER.ALTERED` until a `reconcile`, while other payments continue.",
        source: "src/core/spec/netting.md, What is altered",
        needs: ANY,
        situation: refusals::alter_a_balance,
        check: refusal("LEDGER.ALTERED"),
    },
    Promise {
        name: "lost_history_reported",
        claim: "A follower of the feed gets `HISTORY.CHANGED` if a settlement that it has seen is lost, and health counts the loss.",
        source: "src/core/spec/netting.md, Results",
        needs: WHOLE,
        situation: refusals::lose_a_settlement,
        check: refusal("HISTORY.CHANGED"),
    },
];

/// From when on a node's requests succeed at once. None while a fault impairs them.
pub(super) fn usable_from(facts: &Facts, host: HostIx) -> Option<Instant> {
    let client = &facts.ledger.clients[host.0];
    let is_sound = facts.is_uniform && facts.has_right_rates && facts.ledger.is_trusted();

    // After a crash, a node waits for peers that it hears but that have not reached the new instance.
    let may_be_disputed = facts.settings.has_whole_nodes()
        && facts.ledger.crashed_at.is_some()
        && (facts.settled_since().is_none()
            || facts.running.iter().any(|peer| !facts.ledger.clients[peer.0].is_unimpaired()));

    (is_sound && !may_be_disputed && facts.active().contains(host) && client.is_unimpaired())
        .then_some(client.usable_from)
}

/// Whether every session can be settled.
pub(super) fn is_intact(facts: &Facts) -> bool {
    !facts.ledger.has_tampering && facts.ledger.lost_at.is_none()
}

/// Opens a session, and returns when.
fn pay(situation: &mut Situation) -> u64 {
    situation.when_calm(deposit("record"))
}

fn oldest_session(facts: &Facts, host: HostIx) -> Option<&Session> {
    let own = facts.ledger.sessions.values().filter(|session| session.writer == Some(host));
    own.min_by_key(|session| session.opened_at).filter(|_| is_intact(facts))
}

/// Whether a writer may still be waiting to retry when its session expires. A settlement can begin early, as when the scope moves.
fn may_be_retrying(facts: &Facts, host: HostIx, session: &Session) -> Option<bool> {
    let pause = if facts.ledger.clients[host.0].was_impaired { seconds(1) } else { Duration::ZERO };
    Some(usable_from(facts, host)?.after(pause) > session.opened_at.after(facts.settings.epoch()))
}

fn session_settles(facts: &Facts, host: HostIx) -> Option<Due> {
    let session = oldest_session(facts, host)?;
    let expires_at = session.opened_at.after(facts.settings.epoch());
    if may_be_retrying(facts, host, session)? {
        return None;
    }
    Some(
        Due::new(session.opened_at, session.is_settled)
            .plus(facts.ledger.settling_beyond(expires_at, &facts.settings)),
    )
}

fn outage_at_the_end_of_a_session(situation: &mut Situation) {
    let epoch_ms = ms(situation.settings.epoch());
    let from_ms = pay(situation) + situation.draw.between(100, epoch_ms - 100);
    let state = situation.draw.pick(&["read_only", "read_only", "away"]);

    let lasts_ms = epoch_ms + situation.draw.between(0, 4_000);
    let end_ms = situation.during(from_ms, lasts_ms, store(state));
    if state == "away" {
        situation.wait_until(end_ms + ms(PATIENCE + situation.settings.verification()));
    }
}

fn settlement_retried(facts: &Facts, host: HostIx) -> Option<Due> {
    let session = oldest_session(facts, host)?;
    let usable_from = usable_from(facts, host)?;
    if !may_be_retrying(facts, host, session)? {
        return None;
    }

    let since = facts.ledger.clients[host.0].changed_at;
    let settling = facts.ledger.settling_beyond(usable_from.after(seconds(1)), &facts.settings);
    Some(Due::new(since, session.is_settled).plus(usable_from.since(since) + settling))
}

fn pay_after_a_crash(situation: &mut Situation) {
    let pay_in_each_scope = |situation: &mut Situation, at_ms| {
        for scope in ["s0", "s1", "s2", "s3"] {
            situation.at(at_ms, deposit("record").with("scope", scope));
        }
    };

    // The old sessions must not be swept first.
    situation.tune(|netting| {
        netting.sweep.settle_older_than_ms = netting.sweep.settle_older_than_ms.map(|age_ms| age_ms + 10_000);
    });
    let paid_ms = situation.calm_ms();
    pay_in_each_scope(situation, paid_ms);

    // The writer stays down, or it would settle its sessions itself.
    let writer = one(writer_of(situation, "s0"));
    let gone_ms = paid_ms + situation.draw.between(100, 900);
    if situation.has_takeover {
        situation.at(gone_ms, on("kill", writer));
        pay_in_each_scope(situation, gone_ms + ms(TAKEOVER_AFTER) + 3_000);
    } else {
        // Only a node that runs can be removed. Without its store, it cannot settle while it shuts down.
        situation.at(gone_ms, store("away").with("on", writer.clone()));
        situation.at(gone_ms + 1, on("remove_node", writer));
        // The new list takes up to 3 s to reach each node.
        pay_in_each_scope(situation, gone_ms + 3_500);
    }
}

/// The host that owns a scope at the start of the drill.
fn writer_of(situation: &Situation, scope: &str) -> HostIx {
    let netting = situation.hosts[0].netting.as_ref().expect("the promise needs netting");
    let owner = netting.placement.owner_of(&Scope::new(scope).expect("a word is the name of a scope"));

    let writer = situation.hosts.iter().position(|host| host.id == *owner);
    HostIx(writer.expect("the node list of a situation names its hosts"))
}

fn previous_session_settled(facts: &Facts, host: HostIx) -> Option<Due> {
    let inherited = facts.ledger.sessions.values().filter_map(|session| {
        let (heir, closed_at) = session.heir?;
        (heir == host).then_some((closed_at, session.is_settled))
    });
    let (closed_at, is_settled) = inherited.min()?;

    // The node may have tried to settle that session before, and be waiting to retry.
    let pause = if facts.ledger.clients[host.0].was_impaired { seconds(1) } else { Duration::ZERO };
    let settling = facts.ledger.settling_beyond(closed_at, &facts.settings);
    (is_intact(facts) && usable_from(facts, host)?.after(pause) <= closed_at)
        .then(|| Due::new(closed_at, is_settled).plus(settling))
}

fn orphan_age(settings: &Settings) -> Duration {
    millis(settings.netting.as_ref().and_then(|netting| netting.sweep.settle_older_than_ms).unwrap_or(0))
}

fn sweep_interval(settings: &Settings) -> Duration {
    millis(settings.netting.as_ref().map_or(0, |netting| netting.sweep.every_ms))
}

/// Opens a session in each of a few scopes, and returns a moment soon afterwards.
fn pay_in_scopes(situation: &mut Situation, scopes: u64) -> u64 {
    let paid_ms = situation.calm_ms();
    for scope in 0..scopes {
        situation.at(paid_ms + scope, deposit("record").with("scope", format!("s{scope}").as_str()));
    }
    paid_ms + situation.draw.between(100, 900)
}

fn restart_writers(situation: &mut Situation) {
    situation.is_scripted = true;
    let scopes = situation.draw.between(1, 12);
    let killed_ms = pay_in_scopes(situation, scopes);
    situation.at(killed_ms, on("restart", Target::ALL));

    let mut usable_ms = killed_ms;
    if situation.draw.one_in(3) {
        let lasts_ms = situation.draw.between(500, 5_000);
        usable_ms = situation.during(killed_ms - 1, lasts_ms, store("away")) + ms(PATIENCE);
    }
    situation.wait_until(usable_ms + ms(situation.settings.verification()));
}

fn own_sessions_settled(facts: &Facts, host: HostIx) -> Option<Due> {
    let booted_at = facts.process(host).booted_at;
    let usable_from = usable_from(facts, host).filter(|_| is_intact(facts))?;

    let is_leftover = |session: &&Session| session.opener == host && session.opened_at < booted_at;
    let mut leftovers = facts.ledger.sessions.values().filter(is_leftover).peekable();
    leftovers.peek()?;

    let settling = facts.ledger.settling_beyond(usable_from.after(seconds(1)), &facts.settings);
    let are_settled = leftovers.all(|session| session.is_settled);
    Some(Due::new(booted_at, are_settled).plus(usable_from.since(booted_at) + settling))
}

fn kill_writers(situation: &mut Situation) {
    let sessions = situation.draw.between(4, 8);
    let killed_ms = pay_in_scopes(situation, sessions);

    // The writers stay down, or they would settle their sessions themselves.
    let sweeper = situation.host();
    situation.at(killed_ms, on("kill", Target::Hosts(situation.others(sweeper))));
    situation.wait_until(killed_ms + sessions * ms(sweep_interval(&situation.settings)));
}

fn orphan_swept(facts: &Facts, host: HostIx) -> Option<Due> {
    let ledger = &facts.ledger;
    let settings = &facts.settings;
    let sweep = &settings.netting.as_ref()?.sweep;
    let is_first = facts.running.iter().next() == Some(host);
    if !is_first || sweep.settle_older_than_ms.is_none() || !is_intact(facts) || ledger.has_clock_step {
        return None;
    }

    let orphans = ledger.sessions.values().filter(|session| session.writer.is_none());
    let session = orphans.min_by_key(|session| session.newest_at)?;

    // A node whose turn it is to check a session may fail before it has settled that session.
    let mut sweeps_from = facts.gossip.changed_at;
    for node in facts.running.iter() {
        sweeps_from = sweeps_from.max(usable_from(facts, node)?);
    }

    let old_at = session.newest_at.after(orphan_age(settings));
    let sweeps = u32::try_from(ledger.unsettled_max).ok()?.div_ceil(sweep.limit);
    let queueing = (sweep_interval(settings) + settings.trip()) * sweeps.saturating_sub(1);
    let waiting = sweeps_from.since(old_at) + queueing;

    let settling = ledger.settling_beyond(old_at.after(waiting + sweep_interval(settings)), settings);
    Some(Due::new(session.newest_at, session.is_settled).plus(waiting + settling))
}

fn leave_many_orphans(situation: &mut Situation) {
    situation.tune(|netting| netting.sweep.limit = netting.sweep.limit.min(2));
    let limit = u64::from(situation.netting().sweep.limit);
    situation.require(limit <= 200, "a sweep.limit of at most 200");

    situation.is_scripted = true;
    let paid_ms = situation.calm_ms();
    // The sweeper settles its own share of them when it starts.
    let sessions = 5 * limit.min(200) + situation.draw.between(8, 16);
    for scope in 0..sessions {
        situation.at(paid_ms, deposit("record").with("scope", format!("s{scope}").as_str()));
    }

    // The sweeps of several nodes would add up.
    let sweeper = situation.host();
    situation.at(paid_ms + 100, on("kill", Target::ALL));
    situation.at(paid_ms + 101, on("restart", one(sweeper)));
    situation.wait_until(paid_ms + ms(situation.settings.trip()) * 5 * sessions);
}

fn full_sweep_continues(facts: &Facts, host: HostIx) -> Option<Due> {
    let ledger = &facts.ledger;
    let settings = &facts.settings;
    let booted_at = facts.process(host).booted_at;
    settings.netting.as_ref()?.sweep.settle_older_than_ms?;

    // A sweep that finds only young sessions has settled nothing, and waits for its interval.
    let are_all_orphans = ledger.opened_at < booted_at && !ledger.sessions.is_empty();
    let was_down = |peer: HostIx| facts.process(peer).down_at.is_some_and(|down_at| down_at <= booted_at);
    let is_alone = facts.all().without(host).iter().all(was_down) && !ledger.clients[host.0].was_impaired;
    let is_awake = facts.process(host).awake_since == booted_at;
    if !are_all_orphans || !is_alone || !is_awake || !is_intact(facts) || ledger.has_clock_step {
        return None;
    }
    usable_from(facts, host)?;

    let old_at = booted_at.after(orphan_age(settings) + sweep_interval(settings));
    let work = settings.trip() * 5 * u32::try_from(ledger.unsettled_max).ok()?;
    let are_settled = ledger.sessions.values().all(|session| session.is_settled);
    Some(Due::new(booted_at, are_settled).plus(work + ledger.settling_beyond(old_at, settings)))
}

fn pay_during_an_outage(situation: &mut Situation) {
    situation.is_scripted = true;
    let at_ms = pay(situation) + 1_200;
    situation.at(at_ms, store("silent"));

    let op = situation.draw.pick(&["record", "transfer"]);
    let wait_ms = situation.draw.pick(&[10, 1_000, 6_000]);
    situation.at(at_ms + wait_ms, deposit(op));
}

fn silent_store_answered(facts: &Facts, host: HostIx) -> Option<Due> {
    let client = &facts.ledger.clients[host.0];
    let payment = client.payment.filter(|_| client.is_silent())?;
    (facts.has_right_rates && facts.active().contains(host))
        .then(|| Due::new(payment.at, payment.answered_at.is_some()))
}

fn issue_for_a_while(situation: &mut Situation) {
    // With a history, there is something to credit at the start.
    situation.hosts.iter_mut().for_each(|host| host.issued = host.issued.max(1_000));
    situation.wait_until(35_000);
}

fn issued_is_credited(facts: &Facts, host: HostIx) -> Option<Due> {
    let credited_at = facts.ledger.clients[host.0].credited_at?;

    // A supply that only grows can stop the reports by nothing but an overflow.
    let is_growing = facts.has_right_clocks && facts.has_all_rows && !facts.may_exhaust_currency();
    (is_growing && usable_from(facts, host)? <= credited_at).then_some(Due::new(credited_at, false))
}

fn fill_a_session(situation: &mut Situation) {
    // The session has to fill up before it expires.
    situation.tune(|netting| {
        netting.batch_max = 512;
        netting.epoch_max_age_ms = netting.epoch_max_age_ms.max(3_000);
        netting.sweep.settle_older_than_ms = Some(2 * netting.epoch_max_age_ms);
    });
    let requests = 4_096_u64.div_ceil(situation.netting().batch_max.into());
    let filling_ms = requests * ms(situation.settings.trip());
    situation.require(filling_ms < ms(situation.settings.epoch()), "a higher batch_max or epoch_max_age_ms");

    let batch = |count| call("batch").with("count", Value::Count(count));
    let rest = situation.draw.between(96, 110);
    refusals::script(situation, [deposit("transfer"), batch(4_000), batch(rest)]);
    situation.wait_for(filling_ms);
}

fn full_session_ends(facts: &Facts, host: HostIx) -> Option<Due> {
    let own = facts.ledger.sessions.values().filter(|session| session.writer == Some(host));
    let (session, full_at) = own.filter_map(|session| Some((session, session.full_at?))).next()?;

    let settling = facts.ledger.settling_beyond(full_at, &facts.settings);
    (is_intact(facts) && usable_from(facts, host)? <= full_at)
        .then(|| Due::new(full_at, session.is_settled).plus(settling))
}

fn withdraw(situation: &mut Situation) {
    situation.is_scripted = true;
    let scopes = situation.draw.pick(&[1, 2]);
    let spec = Transfers { scopes, wallets: 4, fund: 200, withdrawals_ppm: 300_000, ..Transfers::USUAL };
    situation.work(Work::Transfer(spec), 20);
    situation.wait_until(1_500);
}
