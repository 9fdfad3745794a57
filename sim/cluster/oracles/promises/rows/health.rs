//! The promises of `docs/cluster/recovery.md` about readiness: what the probes of a whole node say, and when.

use std::time::Duration;

use firedrill_core::time::Instant;

use crate::engine::Database;
use crate::engine::api::Health;
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::ledger::{CRASH, Client};
use crate::oracles::promises::row::{Check, Due, Needs, Paying, Promise, Simulates, Timed};
use crate::oracles::promises::rows::takeover::{admitted, is_listed_at};
use crate::oracles::promises::settings::{Settings, before, millis, seconds};
use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HostIx, StoreSpec, StoreState, Target, Value};

const READINESS: &str = "src/core/spec/netting.md, When a node is in service";
const CREDITS: &str = "docs/cluster/recovery.md, Credits that stop";
pub(super) const ALONE_OR_NOT: Needs = Needs::netting(1..=3, Paying::Any).on(Simulates::WholeNode);
const CREDITING: Needs = Needs::netting(1..=1, Paying::Credits).on(Simulates::WholeNode);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "serves_after_start",
        claim: "A node can commit once it has verified its store. It waits for absent peers only for a while, and a single node does not wait.",
        source: "src/core/spec/netting.md, Verification",
        needs: ALONE_OR_NOT,
        situation: restart_some,
        check: Check::Within(Timed { formula: "V", span: Settings::verification, due: serves_after_start }),
    },
    Promise {
        name: "silent_store_fails_probe",
        claim: "`/health/commit` fails if the database does not answer.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: |situation| _ = outage(situation, "silent"),
        check: Check::Within(Timed {
            formula: "5 s",
            span: |_| seconds(5) + POLL,
            due: |facts, host| fails_probe(facts, host, StoreState::Away),
        }),
    },
    Promise {
        name: "read_only_store_fails_probe",
        claim: "`/health/commit` fails on a read-only database, even without callers.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: |situation| _ = outage(situation, "read_only"),
        check: Check::Within(Timed {
            formula: "8 s",
            span: |_| seconds(8) + POLL,
            due: |facts, host| fails_probe(facts, host, StoreState::Full),
        }),
    },
    Promise {
        name: "failed_payment_tested",
        claim: "`/health/commit` fails soon after a payment has failed, if a test payment fails too.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: fail_a_payment,
        check: Check::Within(Timed { formula: "3 s", span: |_| seconds(3), due: failed_payment_tested }),
    },
    Promise {
        name: "outage_keeps_readiness",
        claim: "An outage of the database does not fail `/health/ready`.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: |situation| {
            let state = situation.draw.pick(&["away", "silent", "read_only"]);
            outage(situation, state);
        },
        check: Check::Always(Timed { formula: "", span: |_| seconds(9), due: outage_keeps_readiness }),
    },
    Promise {
        name: "serves_after_repair",
        claim: "A node can commit again after an outage or a crash of its database, without a restart.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: repair,
        check: Check::Within(Timed { formula: "V + 2 s", span: recovery, due: serves_after_repair }),
    },
    Promise {
        name: "frozen_account_reported",
        claim: "An altered balance fails `/health/netting` on every node, but not `/health/commit`.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: freeze,
        check: Check::Within(Timed {
            formula: "1 s + 4 R",
            span: |settings| seconds(1) + settings.trip() * 4,
            due: frozen_account_reported,
        }),
    },
    Promise {
        name: "credits_ahead_reported",
        claim: "A single node that has lost rows that were already credited reports `credits_ahead`, and still commits.",
        source: CREDITS,
        needs: CREDITING,
        situation: lose_credited_rows,
        check: Check::Within(Timed {
            formula: "`boot_grace_z` + W + 3 s",
            span: credit_check,
            due: credits_ahead_reported,
        }),
    },
    Promise {
        name: "exhausted_currency_reported",
        claim: "A node whose supply has outgrown the currency reports `currency_exhausted`, and still commits.",
        source: CREDITS,
        needs: CREDITING,
        situation: exhaust_the_currency,
        check: Check::Within(Timed {
            formula: "`boot_grace_z` + W + 3 s",
            span: credit_check,
            due: exhausted_currency_reported,
        }),
    },
];

/// Health changes with time alone, and is read whenever a node's timer fires.
pub(super) const POLL: Duration = millis(100);

/// The store is verified, and the next heartbeat commits.
pub(super) fn recovery(settings: &Settings) -> Duration {
    settings.verification() + seconds(2)
}

fn credit_check(settings: &Settings) -> Duration {
    settings.grace() + settings.window() + seconds(3) + settings.trip() * 4
}

/// Whether a node has run without a pause.
pub(super) fn is_undisturbed(facts: &Facts, host: HostIx) -> bool {
    let process = facts.process(host);
    facts.active().contains(host) && process.awake_since == process.booted_at
}

/// The health and the store of such a node.
pub(super) fn node(facts: &Facts, host: HostIx) -> Option<(&Health, &Client)> {
    let health = facts.process(host).health.as_ref()?;
    is_undisturbed(facts, host).then(|| (health, &facts.ledger.clients[host.0]))
}

/// Whether the store has had no fault but wrong URLs.
pub(super) fn is_store_healthy(facts: &Facts) -> bool {
    let ledger = &facts.ledger;
    let is_untouched = ledger.clients.iter().all(|client| !client.was_impaired);
    is_untouched && ledger.crashed_at.is_none()
}

fn restart_some(situation: &mut Situation) {
    let host = one(situation.host());
    let victims = if situation.draw.one_in(2) { Target::ALL } else { host.clone() };

    let at_ms = situation.when_calm(on("kill", victims)) + situation.draw.between(1, 4_000);
    situation.at(at_ms, on("restart", host));
}

fn serves_after_start(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, _) = node(facts, host)?;
    let is_sound =
        facts.is_uniform && facts.has_right_rates && is_store_healthy(facts) && facts.ledger.is_trusted();
    if !is_sound {
        return None;
    }
    admitted(
        facts,
        host,
        Due::new(facts.process(host).booted_at, health.can_commit),
        facts.settings.verification(),
    )
}

/// Returns when it begins.
fn outage(situation: &mut Situation, state: &str) -> u64 {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(store(state));
    situation.repeat(at_ms, 2_900, call("status").with("on", Target::ALL));
    at_ms
}

fn fails_probe(facts: &Facts, host: HostIx, state: StoreState) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let is_silent = state == StoreState::Away && client.is_silent();
    let is_in_state = client.spec == StoreSpec { state, ..StoreSpec::GOOD };
    let is_out = (is_in_state || is_silent) && client.database == Database::Original;

    // An answer to a slow request can still arrive.
    is_out.then(|| {
        Due::new(client.changed_at, !health.can_commit).plus(client.hangs_until.since(client.changed_at))
    })
}

fn fail_a_payment(situation: &mut Situation) {
    let at_ms = outage(situation, "read_only") + situation.draw.between(20, 1_000);
    let op = situation.draw.pick(&["record", "transfer"]);
    situation.at(at_ms, deposit(op));
}

fn failed_payment_tested(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let payment =
        client.payment.filter(|payment| payment.has_failed && client.spec.state == StoreState::Full)?;

    // Take-over refuses the payments of a former owner, which says nothing about the store.
    let ledger = &facts.ledger;
    let has_same_list = ledger
        .clients
        .iter()
        .all(|peer| peer.joined_at.max(Some(peer.unlisted_at)) < Some(before(client.changed_at, seconds(1))));
    let is_of_store = ledger.is_trusted() && (has_same_list || !ledger.has_any_takeover());
    is_of_store.then_some(Due::new(payment.answered_at?, !health.can_commit))
}

fn outage_keeps_readiness(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let since = client.changed_at;
    if !facts.ledger.is_trusted() || !client.cannot_write() || !client.was_ready {
        return None;
    }

    // Issuance and take-over have reasons of their own to make a node unready. One that cannot write does not learn of its removal.
    let stands_by = facts.settings.issuance.is_none()
        || (facts.is_settled_at(since) && facts.has_stood_by_at(host, since));
    let believes_listed =
        !facts.ledger.has_any_takeover() || (client.changes == 1 && is_listed_at(facts, host, since));
    (stands_by && believes_listed).then(|| Due::new(since, health.is_ready))
}

fn repair(situation: &mut Situation) {
    let at_ms = situation.calm_ms();
    let lasts_ms = situation.draw.between(8_500, 14_000);

    let end_ms = match situation.draw.pick(&[Some("away"), Some("read_only"), None]) {
        Some(state) => situation.during(at_ms, lasts_ms, store(state)),
        None => {
            situation.at(at_ms, action("crash_store").with("crash", Value::Truth(true)));
            at_ms + ms(CRASH)
        }
    };
    situation.wait_until(end_ms);
    situation.watch_from(end_ms);
}

fn serves_after_repair(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let ledger = &facts.ledger;
    let was_out = client.was_impaired || ledger.crashed_at.is_some();
    if !was_out || !facts.is_uniform || !ledger.is_trusted() {
        return None;
    }

    let mut since = ledger
        .crashed_at
        .map_or(Instant::ZERO, |crashed_at| crashed_at.after(CRASH))
        .max(facts.settled_since()?);
    for peer in facts.running.iter().map(|peer| &ledger.clients[peer.0]) {
        since = since.max(peer.changed_at);
        if !peer.is_unimpaired() || peer.was_slow {
            return None;
        }
    }

    admitted(facts, host, Due::new(since, health.can_commit), recovery(&facts.settings))
}

fn freeze(situation: &mut Situation) {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("transfer")) + 100;
    situation.at(at_ms, action("tamper_balance").with("account", "wallet:0"));
    situation.at(at_ms + 2_500, call("status").with("on", Target::ALL));
    situation.at(at_ms + 3_000, call("reconcile"));
}

fn frozen_account_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let ledger = &facts.ledger;
    if ledger.alterations != 1 || !is_store_healthy(facts) || !ledger.is_trusted() {
        return None;
    }

    // A larger ledger is scanned page by page.
    let since = ledger.frozen_since.filter(|since| client.usable_from <= *since && ledger.accounts <= 64)?;
    admitted(facts, host, Due::new(since, health.can_commit && !health.is_netting_sound), seconds(1))
}

/// Enough windows that no drill catches up with them.
const HISTORY: u64 = 100_000;

fn lose_credited_rows(situation: &mut Situation) {
    situation.is_scripted = true;
    situation.hosts[0].issued = situation.hosts[0].issued.max(HISTORY);

    // The first report can come before the node has loaded its rows.
    let at_ms = situation.calm_ms() + 30_000;
    situation.at(at_ms, on("restart", Target::ALL).with("lose_disk", Value::Truth(true)));
}

/// The health of a single node that has started on a healthy store, and credits what it issues.
fn lone_crediting_node(facts: &Facts, host: HostIx) -> Option<&Health> {
    let (health, _) =
        node(facts, host).filter(|_| facts.settings.hosts == 1 && facts.is_configured_issuer(host))?;
    let state = &facts.hosts[host.0];

    let is_sound = is_store_healthy(facts)
        && facts.ledger.is_trusted()
        && facts.has_right_rates
        && !facts.ledger.has_tampering;
    let only_restarts = facts
        .issuance
        .changes
        .iter()
        .all(|change| change.is_plain_restart() || *change == Change::Wipe(host));
    (is_sound && only_restarts && !state.has_bad_disk && facts.settings.netting.as_ref()?.credit.is_some())
        .then_some(health)
}

fn credits_ahead_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let health = lone_crediting_node(facts, host)?;
    let booted_at = facts.process(host).booted_at;

    let has_lost_history =
        facts.issuance.changes.last() == Some(&Change::Wipe(host)) && facts.issued >= HISTORY;
    let was_credited = facts.ledger.first_credit_at? < booted_at && !facts.may_exhaust_currency();
    (has_lost_history && was_credited)
        .then(|| Due::new(booted_at, health.reports("credits_ahead") && health.can_commit))
}

fn exhaust_the_currency(situation: &mut Situation) {
    situation.is_scripted = true;
    situation.hosts[0].issued = situation.hosts[0].issued.max(20_000_000);

    let places = situation.netting().credit.as_ref().map(|credit| credit.places);
    situation.require(places == Some(12), "places = 12 in [config.netting.credit]");
    situation.configure(|netting| netting.credit.iter_mut().for_each(|credit| credit.places = 12));
    situation.watch_from(1_000);
}

fn exhausted_currency_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let health = lone_crediting_node(facts, host).filter(|_| facts.has_all_rows)?;
    let is_exhausted = facts.minor_units(facts.issued / 2) > i64::MAX.cast_unsigned().into();
    is_exhausted.then(|| {
        Due::new(facts.process(host).booted_at, health.reports("currency_exhausted") && health.can_commit)
    })
}
