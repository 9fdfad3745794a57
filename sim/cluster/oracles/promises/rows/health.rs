//! The promises of `docs/cluster/recovery.md`: what the probes of a whole node say about its store, and when.
//!
//! The situations also send payments, so the reference model checks that a node takes none from a wrong store.

use std::time::Duration;

use firedrill_core::config::Secret;
use firedrill_core::time::Instant;

use crate::engine::Database;
use crate::engine::api::Health;
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::ledger::{CRASH, Client};
use crate::oracles::promises::row::{Check, Due, Needs, Paying, Promise, Simulates, Timed};
use crate::oracles::promises::settings::{Settings, before, millis, seconds};
use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HostIx, StoreSpec, StoreState, Target, Value};

const READINESS: &str = "docs/cluster/recovery.md, Readiness of netting";
const VERIFICATION: &str = "docs/cluster/recovery.md, How a node verifies its store";
const OLDER: &str = "docs/cluster/recovery.md, An older ledger";
const CREDITS: &str = "docs/cluster/recovery.md, Credits that stop";

const ALONE_OR_NOT: Needs = Needs::netting(1..=3, Paying::Any).on(Simulates::WholeNode);
const WITH_PEERS: Needs = Needs::netting(2..=3, Paying::Any).on(Simulates::WholeNode);
const CREDITING: Needs = Needs::netting(1..=1, Paying::Credits).on(Simulates::WholeNode);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "serves_after_start",
        claim: "A node can commit once it has verified its store. It waits for absent peers only for a while, and a single node does not wait.",
        source: "docs/cluster/netting.md, Verification",
        needs: ALONE_OR_NOT,
        situation: restart_some,
        check: Check::Within(Timed { formula: "V", span: Settings::verification, due: serves_after_start }),
    },
    Promise {
        name: "silent_store_fails_probe",
        claim: "`/health/commit` fails if the database does not answer.",
        source: READINESS,
        needs: ALONE_OR_NOT,
        situation: |situation| _ = outage(situation, "away"),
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
            let state = situation.draw.pick(&["away", "read_only"]);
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
        name: "wrong_store_stops_commits",
        claim: "A running node stops committing when its database is replaced by a backup or by an empty one.",
        source: VERIFICATION,
        needs: ALONE_OR_NOT,
        situation: |situation| {
            let database = situation.draw.pick(&["backup", "empty"]);
            replace_store(situation, database, None);
        },
        check: Check::Within(Timed { formula: "1 s", span: examination, due: wrong_store_stops_commits }),
    },
    Promise {
        name: "restored_backup_reported",
        claim: "A running node reports a restored backup as `ledger_behind`, or with a state folder as `loss_not_accepted`.",
        source: "docs/cluster/recovery.md, A restore under a running node",
        needs: ALONE_OR_NOT,
        situation: |situation| replace_store(situation, "backup", None),
        check: Check::Within(Timed { formula: "1 s + 5 s", span: dispute, due: restored_backup_reported }),
    },
    Promise {
        name: "replaced_ledger_reported",
        claim: "A running node reports another ledger in its database as `ledger_replaced`.",
        source: VERIFICATION,
        needs: ALONE_OR_NOT,
        situation: |situation| replace_store(situation, "empty", None),
        check: Check::Within(Timed { formula: "1 s", span: examination, due: replaced_ledger_reported }),
    },
    Promise {
        name: "serves_once_put_back",
        claim: "A node resumes by itself when its ledger is put back.",
        source: VERIFICATION,
        needs: ALONE_OR_NOT,
        situation: |situation| {
            let database = situation.draw.pick(&["backup", "empty"]);
            let lasts_ms = situation.draw.between(1_500, 12_000);
            replace_store(situation, database, Some(lasts_ms));
        },
        check: Check::Within(Timed { formula: "V + 2 s", span: recovery, due: serves_once_put_back }),
    },
    Promise {
        name: "start_on_copy_refused",
        claim: "A node that starts on an outdated copy reports `ledger_behind` and is not ready, while the nodes on the original keep working.",
        source: VERIFICATION,
        needs: WITH_PEERS,
        situation: start_on_a_copy,
        check: Check::Within(Timed {
            formula: "3 (p + L) + 1 s + 5 s",
            span: |settings| settings.rounds(3) + dispute(settings),
            due: start_on_copy_refused,
        }),
    },
    Promise {
        name: "move_stops_all_nodes",
        claim: "While nodes use two complete databases, all of them report `peers_differ`.",
        source: "docs/cluster/operate.md, Move the database",
        needs: WITH_PEERS,
        situation: begin_a_move,
        check: Check::Within(Timed {
            formula: "2 (p + L) + 1 s + 5 s",
            span: |settings| (settings.round() + settings.delay) * 2 + dispute(settings),
            due: move_stops_all_nodes,
        }),
    },
    Promise {
        name: "loss_refused",
        claim: "A node with a state folder reports `loss_not_accepted` if a failover has lost one of its payments.",
        source: OLDER,
        needs: ALONE_OR_NOT,
        situation: |situation| lose_a_transfer(situation, false),
        check: Check::Within(Timed {
            formula: "1 s after the database is back",
            span: |settings| CRASH + examination(settings),
            due: loss_refused,
        }),
    },
    Promise {
        name: "serves_after_acceptance",
        claim: "Running nodes resume by themselves once the loss is accepted.",
        source: OLDER,
        needs: ALONE_OR_NOT,
        situation: |situation| lose_a_transfer(situation, true),
        check: Check::Within(Timed { formula: "V + 2 s", span: recovery, due: serves_after_acceptance }),
    },
    Promise {
        name: "state_folder_guards_start",
        claim: "A node with a state folder refuses to serve a backup or an empty ledger after a restart, even without peers.",
        source: OLDER,
        needs: ALONE_OR_NOT,
        situation: restore_while_down,
        check: Check::Always(Timed {
            formula: "",
            span: |settings| settings.verification() + seconds(1),
            due: state_folder_guards_start,
        }),
    },
    Promise {
        name: "ignored_node_refuses",
        claim: "A new node with a state folder reports `seeds_silent` if its seeds ignore it, as they do with a wrong secret.",
        source: VERIFICATION,
        needs: WITH_PEERS,
        situation: join_with_a_wrong_secret,
        check: Check::Within(Timed {
            formula: "p + 1 s + 5 s",
            span: |settings| settings.round() + dispute(settings),
            due: ignored_node_refuses,
        }),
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
const POLL: Duration = millis(100);

/// A node examines its store once a second.
fn examination(settings: &Settings) -> Duration {
    seconds(1) + settings.trip() * 2
}

/// Nodes disagree for a moment after every failover, so they wait before they report that.
fn dispute(settings: &Settings) -> Duration {
    examination(settings) + settings.peer_wait() + POLL * 2
}

/// The store is verified, and the next heartbeat commits.
fn recovery(settings: &Settings) -> Duration {
    settings.verification() + seconds(2)
}

fn credit_check(settings: &Settings) -> Duration {
    settings.grace() + settings.window() + seconds(3) + settings.trip() * 4
}

/// The health and the store of a node that has run without a pause.
fn node(facts: &Facts, host: HostIx) -> Option<(&Health, &Client)> {
    let process = facts.process(host);
    let health = process.health.as_ref()?;
    let is_undisturbed = facts.active().contains(host) && process.awake_since == process.booted_at;
    is_undisturbed.then(|| (health, &facts.ledger.clients[host.0]))
}

/// Whether the store has had no fault but wrong URLs, and the nodes have a fixed list.
fn is_store_healthy(facts: &Facts) -> bool {
    let ledger = &facts.ledger;
    let is_untouched = ledger.clients.iter().all(|client| !client.was_impaired);
    is_untouched && ledger.crashed_at.is_none() && !ledger.has_any_takeover()
}

/// Whether the nodes have been connected since before that moment, and nothing has happened to them.
fn is_settled_at(facts: &Facts, moment: Instant) -> bool {
    facts.settled_since().is_some_and(|since| since <= moment)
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
    is_sound.then(|| Due::new(facts.process(host).booted_at, health.can_commit))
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
    let is_out =
        client.spec == StoreSpec { state, ..StoreSpec::GOOD } && client.database == Database::Original;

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
    let is_of_store = facts.ledger.is_trusted() && !facts.ledger.has_any_takeover();
    Some(Due::new(payment.answered_at?, !health.can_commit)).filter(|_| is_of_store)
}

fn outage_keeps_readiness(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let is_sound =
        facts.ledger.is_trusted() && !facts.ledger.has_any_takeover() && facts.settings.issuance.is_none();
    (is_sound && client.cannot_write() && client.was_ready)
        .then(|| Due::new(client.changed_at, health.is_ready))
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
    if !was_out || !facts.is_uniform || !ledger.is_trusted() || ledger.has_any_takeover() {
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

    Some(Due::new(since, health.can_commit))
}

/// Takes a backup that every node knows to be outdated, and returns a time after that.
fn back_up(situation: &mut Situation) -> u64 {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("transfer"));

    situation.at(at_ms + 100, action("backup_store").with("backup", Value::Truth(true)));
    situation.at(at_ms + 200, deposit("transfer").with("on", Target::ALL));
    at_ms + situation.draw.between(2_500, 3_500)
}

fn replace_store(situation: &mut Situation, database: &str, lasts_ms: Option<u64>) {
    if situation.draw.one_in(4) {
        situation.at(1, on("state_folder", Target::ALL));
    }

    let at_ms = back_up(situation);
    let targets = if situation.draw.one_in(2) { Target::ALL } else { one(situation.host()) };
    let fault = on("wrong_store", targets).with("leads_to", database);
    match lasts_ms {
        Some(lasts_ms) => _ = situation.during(at_ms, lasts_ms, fault),
        None => situation.at(at_ms, fault),
    }
    situation.watch_from(at_ms);
}

/// Whether a node has committed a transfer that the backup lacks, some time before that moment.
fn knows_backup_is_old(facts: &Facts, client: &Client, moment: Instant) -> bool {
    let margin = facts.settings.trip() + facts.settings.lag();
    client.transferred_after_backup_at.is_some_and(|at| at.after(margin) < moment)
}

/// Since when the database of a running node has been replaced, in a cluster where every node there can tell.
fn replaced_at(facts: &Facts, client: &Client) -> Option<Instant> {
    let since = client
        .redirected_at
        .filter(|_| client.booted_on == Database::Original && !client.database.is_current())?;
    let ledger = &facts.ledger;
    if !is_store_healthy(facts)
        || ledger.has_move
        || ledger.accepted_at.is_some()
        || !is_settled_at(facts, since)
    {
        return None;
    }

    let mut on_backup = facts
        .running
        .iter()
        .map(|peer| &ledger.clients[peer.0])
        .filter(|peer| peer.database == Database::Backup);
    on_backup
        .all(|peer| peer.redirected_at.is_some_and(|at| knows_backup_is_old(facts, peer, at)))
        .then_some(since)
}

fn wrong_store_stops_commits(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    Some(Due::new(replaced_at(facts, client)?, !health.can_commit))
}

fn restored_backup_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host).filter(|(_, client)| client.database == Database::Backup)?;
    let since = replaced_at(facts, client)?;

    let cause = if client.state_folder.is_some() { "loss_not_accepted" } else { "ledger_behind" };
    (client.state_folder < Some(since)).then(|| Due::new(since, health.reports(cause)))
}

fn replaced_ledger_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host).filter(|(_, client)| client.database == Database::Empty)?;
    Some(Due::new(replaced_at(facts, client)?, health.reports("ledger_replaced")))
}

fn serves_once_put_back(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let ledger = &facts.ledger;
    client.redirected_at?;

    let is_back = |peer: &Client| peer.database == Database::Original && peer.booted_on == Database::Original;
    let since = ledger.clients.iter().filter_map(|peer| peer.redirected_at).max()?;
    let is_sound = is_store_healthy(facts)
        && !ledger.has_move
        && facts.gossip.is_first_start()
        && is_settled_at(facts, since);
    (is_sound && ledger.clients.iter().all(is_back)).then(|| Due::new(since, health.can_commit))
}

fn start_on_a_copy(situation: &mut Situation) {
    let host = one(situation.host());
    let at_ms = back_up(situation);
    let verb = situation.draw.pick(&["kill", "stop"]);
    situation.at(at_ms, on(verb, host.clone()));

    // After a long outage, the peers take longest to dial it.
    let down_ms = situation.draw.pick(&[600, 4_000, 18_000]);
    let database = situation.draw.pick(&["backup", "backup", "empty"]);
    situation.at(at_ms + down_ms, on("wrong_store", host.clone()).with("leads_to", database));
    situation.at(at_ms + down_ms, on("restart", host.clone()));
    situation.watch_from(at_ms + down_ms);

    let end_ms = at_ms + down_ms + ms(situation.settings.rounds(3) + dispute(&situation.settings)) + 500;
    situation.at(end_ms, on("kill", host));
}

fn start_on_copy_refused(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let ledger = &facts.ledger;
    let booted_at = facts.process(host).booted_at;
    if client.booted_on.is_current() || client.database != client.booted_on || client.state_folder.is_some() {
        return None;
    }

    let (_, changes) = facts.gossip.since_healthy()?;
    let is_sole_restart =
        matches!(*changes, [Change::Start(_)] | [Change::Kill(_) | Change::Stop(_), Change::Start(_)])
            && changes.last() == Some(&Change::Start(host))
            && facts.boots() == facts.settings.hosts + 1;

    // A serving peer publishes its position once a second.
    let peers = facts.running.without(host);
    let published_by = before(booted_at, seconds(2));
    let is_witness = |peer: HostIx| {
        let client = &ledger.clients[peer.0];
        client.redirected_at.is_none() && knows_backup_is_old(facts, client, published_by)
    };
    let has_credits = facts.settings.netting.as_ref()?.credit.is_some();
    if !is_sole_restart
        || peers.is_empty()
        || !peers.iter().all(is_witness)
        || !is_store_healthy(facts)
        || has_credits
    {
        return None;
    }

    let peers_work =
        peers.iter().all(|peer| facts.process(peer).health.as_ref().is_some_and(|health| health.can_commit));
    Some(Due::new(booted_at, health.reports("ledger_behind") && !health.is_ready && peers_work))
}

fn begin_a_move(situation: &mut Situation) {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("transfer")) + 2_500;
    let host = situation.host();
    situation.at(at_ms, on("move_store", one(host)).with("leads_to", "copy"));

    // A payment on the original during the first second would make the copy an outdated one.
    situation.watch_from(at_ms + 4_000);
    let end_ms = at_ms + ms(dispute(&situation.settings) + situation.settings.rounds(2));
    situation.at(end_ms, on("move_store", Target::ALL).with("leads_to", "copy"));
}

fn move_stops_all_nodes(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, _) = node(facts, host)?;
    let ledger = &facts.ledger;
    if !ledger.has_move {
        return None;
    }

    let clients = || facts.running.iter().map(|peer| &ledger.clients[peer.0]);
    let on = |database| clients().filter(move |client| client.database == database);
    let since = on(Database::Copy).filter_map(|client| client.redirected_at).min()?;
    let stayers = on(Database::Original).filter(|client| client.redirected_at.is_none()).count();

    let is_one_step = on(Database::Copy).count() == 1 && stayers + 1 == facts.running.len() && stayers > 0;
    let is_quiet =
        ledger.written_at.is_some_and(|at| at.after(seconds(2)) < since) && ledger.funded_at.is_some();
    let is_sound = is_store_healthy(facts) && facts.gossip.is_first_start() && is_settled_at(facts, since);
    (is_one_step && is_quiet && is_sound).then(|| Due::new(since, health.reports("peers_differ")))
}

fn lose_a_transfer(situation: &mut Situation, is_accepted: bool) {
    situation.is_scripted = true;
    let at_ms = situation.when_calm(deposit("transfer")) + 100;
    let crash_ms = at_ms + situation.draw.between(300, 2_500);

    situation.during(at_ms, crash_ms - at_ms + 10, store("unsynced"));
    situation.at(at_ms + 100, deposit("transfer").with("on", Target::ALL));
    situation.at(crash_ms, action("crash_store").with("crash", Value::Truth(true)));
    situation.watch_from(crash_ms);

    let folders = on("state_folder", Target::ALL);
    let accepted_ms = crash_ms + situation.draw.between(3_000, 8_000);
    if is_accepted {
        situation.during(1, accepted_ms, folders);
    } else {
        situation.at(1, folders);
    }
}

/// The time of the crash, if that has lost a transfer of this node, and the store has been healthy otherwise.
fn lost_at(facts: &Facts, client: &Client) -> Option<Instant> {
    let ledger = &facts.ledger;
    let lost_at =
        ledger.lost_at.filter(|lost_at| ledger.crashed_at == Some(*lost_at) && client.has_lost_transfer)?;

    let was_recorded = client.state_folder? < client.transfer.as_ref()?.0;
    let is_prompt = ledger.clients.iter().all(|peer| !peer.was_impaired);
    (was_recorded && is_prompt && !ledger.has_redirect && !ledger.has_any_takeover()).then_some(lost_at)
}

fn loss_refused(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host).filter(|_| facts.ledger.accepted_at.is_none())?;
    Some(Due::new(lost_at(facts, client)?, health.reports("loss_not_accepted")))
}

fn serves_after_acceptance(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let lost_at = lost_at(facts, client)?;

    let since = client.accepted_at.filter(|accepted_at| *accepted_at > lost_at.after(CRASH))?;
    is_settled_at(facts, lost_at).then(|| Due::new(since, health.can_commit))
}

fn restore_while_down(situation: &mut Situation) {
    situation.at(1, on("state_folder", Target::ALL));
    let at_ms = back_up(situation);
    let verb = situation.draw.pick(&["kill", "stop"]);
    situation.at(at_ms, on(verb, Target::ALL));

    let database = situation.draw.pick(&["backup", "empty"]);
    situation.at(at_ms + 1_000, on("wrong_store", Target::ALL).with("leads_to", database));
    situation.at(at_ms + 1_000, on("restart", Target::ALL));
    situation.watch_from(at_ms + 1_000);

    // A node that has opened another ledger refuses the right one until it restarts.
    let end_ms = at_ms + 2_500 + ms(situation.settings.verification());
    situation.at(end_ms, on("kill", Target::ALL));
    situation.at(end_ms + 10, on("move_store", Target::ALL).with("leads_to", "original"));
    situation.at(end_ms + 20, on("restart", Target::ALL));
}

fn state_folder_guards_start(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let booted_at = facts.process(host).booted_at;
    if client.booted_on.is_current()
        || client.database != client.booted_on
        || facts.ledger.accepted_at.is_some()
    {
        return None;
    }

    let was_recorded = client.state_folder? < client.transferred_after_backup_at? && facts.has_all_rows;
    let ended_at = facts.hosts[host.0].last_ending_at?;
    (was_recorded && is_store_healthy(facts) && knows_backup_is_old(facts, client, ended_at))
        .then(|| Due::new(booted_at, !health.can_commit))
}

fn join_with_a_wrong_secret(situation: &mut Situation) {
    situation.is_scripted = true;
    let newcomer = situation.hold_back_last();
    situation.hosts[newcomer.0].config.secret = Secret::new("a secret with a typing mistake");

    let at_ms = situation.when_calm(deposit("transfer")) + 500;
    situation.at(at_ms, on("add_node", one(newcomer)));
    situation.at(at_ms, on("state_folder", one(newcomer)));

    let end_ms = at_ms + ms(situation.settings.round() + dispute(&situation.settings)) + 500;
    situation.at(end_ms, on("kill", one(newcomer)));
}

fn ignored_node_refuses(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) =
        node(facts, host).filter(|_| facts.strangers.len() == 1 && facts.strangers.contains(host))?;
    let booted_at = facts.process(host).booted_at;

    let only_joins = facts.gossip.changes.iter().all(|change| matches!(change, Change::Join(_)));
    let is_new = client.state_folder? <= booted_at
        && facts.ledger.funded_at? < booted_at
        && !facts.seeds.contains(host);
    let is_sound =
        only_joins && is_store_healthy(facts) && !facts.ledger.has_redirect && facts.has_plain_network;
    (is_new && is_sound && facts.process(host).view.len() == 1)
        .then(|| Due::new(booted_at, health.reports("seeds_silent")))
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
    if ledger.alterations != 1
        || !is_store_healthy(facts)
        || !ledger.is_trusted()
        || facts.settings.netting.as_ref()?.credit.is_some()
    {
        return None;
    }

    // A larger ledger is scanned page by page.
    let since = ledger.frozen_since.filter(|since| client.usable_from <= *since && ledger.accounts <= 64)?;
    Some(Due::new(since, health.can_commit && !health.is_netting_sound))
}

/// Enough windows that no drill catches up with them.
const HISTORY: u64 = 100_000;

fn lose_credited_rows(situation: &mut Situation) {
    situation.is_scripted = true;
    situation.hosts[0].issued = HISTORY;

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
    let host = &mut situation.hosts[0];
    host.issued = 20_000_000;

    if let Some(credit) = host.netting.as_mut().and_then(|netting| netting.credit.as_mut()) {
        credit.places = 12;
    }
    situation.watch_from(1_000);
}

fn exhausted_currency_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let health = lone_crediting_node(facts, host).filter(|_| facts.has_all_rows)?;
    let is_exhausted = facts.minor_units(facts.issued / 2) > i64::MAX.cast_unsigned().into();
    is_exhausted.then(|| {
        Due::new(facts.process(host).booted_at, health.reports("currency_exhausted") && health.can_commit)
    })
}
