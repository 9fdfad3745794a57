//! The promises of `docs/cluster/recovery.md` about a store that is older than, or different from, the one that a node knew.
//!
//! The situations also send payments, so the reference model checks that a node takes none from a wrong store.

use std::time::Duration;

use firedrill_core::time::Instant;

use crate::engine::Database;
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::ledger::{CRASH, Client};
use crate::oracles::promises::row::{Check, Due, Needs, Paying, Promise, Simulates, Timed};
use crate::oracles::promises::rows::health::{
    ALONE_OR_NOT, POLL, is_store_healthy, is_undisturbed, node, recovery,
};
use crate::oracles::promises::rows::takeover::admitted;
use crate::oracles::promises::settings::{Settings, before, seconds};
use crate::oracles::promises::situation::{Situation, deposit, ms, store};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, on};
use crate::scenario::hosts::set_list;
use crate::scenario::model::{HostIx, Target, Value};

const VERIFICATION: &str = "docs/cluster/recovery.md, How a node verifies its store";
const OLDER: &str = "docs/cluster/recovery.md, An older ledger";
const WITH_PEERS: Needs = Needs::netting(2..=3, Paying::Any).on(Simulates::WholeNode);

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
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
        claim: "A running node reports a restored backup as `loss_not_accepted`.",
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
        claim: "A node that starts on an outdated copy reports a loss, a missing ledger or `ledger_behind`, and is not ready, while the nodes on the original keep working.",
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
        name: "abandoned_store_refused",
        claim: "A node that starts on the database that its peers have left waits for them and takes no payment, even if it lists only itself.",
        source: "src/core/spec/netting.md, Verification",
        needs: WITH_PEERS,
        situation: restart_with_the_old_url,
        check: Check::Always(Timed {
            formula: "",
            span: |settings| settings.verification() + seconds(1),
            due: abandoned_store_refused,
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
        claim: "A node reports `loss_not_accepted` if a failover has lost one of its payments.",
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
        claim: "A node refuses to serve a backup or an empty ledger after a restart, even without peers.",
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
        name: "unheard_copy_refused",
        claim: "A node that starts on a dump by itself takes no payment there, however long it hears no peer.",
        source: "docs/cluster/recovery.md, A copy of the ledger",
        needs: WITH_PEERS,
        situation: start_unheard_on_a_copy,
        check: Check::Always(Timed {
            formula: "",
            span: |settings| settings.verification() + seconds(1),
            due: unheard_copy_refused,
        }),
    },
];

/// A node examines its store once a second.
fn examination(settings: &Settings) -> Duration {
    seconds(1) + settings.trip() * 2
}

/// Nodes disagree for a moment after every failover, so they wait before they report that.
fn dispute(settings: &Settings) -> Duration {
    examination(settings) + settings.peer_wait() + POLL * 2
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
        || !facts.is_settled_at(since)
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
    Some(Due::new(replaced_at(facts, client)?, health.reports("loss_not_accepted")))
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
        && facts.is_settled_at(since);
    if !is_sound || !ledger.clients.iter().all(is_back) {
        return None;
    }
    admitted(facts, host, Due::new(since, health.can_commit), recovery(&facts.settings))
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
    let ledger = &facts.ledger;
    let client = &ledger.clients[host.0];
    let booted_at = facts.process(host).booted_at;
    if !is_undisturbed(facts, host) || client.booted_on.is_current() || client.database != client.booted_on {
        return None;
    }

    // A serving peer publishes its position once a second.
    let peers = facts.running.without(host);
    let published_by = before(booted_at, seconds(2));
    let is_witness = |peer: HostIx| {
        let client = &ledger.clients[peer.0];
        client.redirected_at.is_none() && knows_backup_is_old(facts, client, published_by)
    };
    if !is_sole_restart(facts, host)
        || !facts.are_seeds(peers)
        || facts.has_own_lists
        || ledger.has_eviction
        || ledger.accepted_at.is_some()
        || peers.is_empty()
        || !peers.iter().all(is_witness)
        || !is_store_healthy(facts)
    {
        return None;
    }

    let peers_work =
        peers.iter().all(|peer| facts.process(peer).health.as_ref().is_some_and(|health| health.can_commit));

    // The deadline runs from the boot, because a state folder shows the fault in the very first report.
    let Some(health) = &facts.process(host).health else { return Some(Due::new(booted_at, false)) };

    // A node that has lost its state folder learns of the mistake from its peers.
    let causes: &[&str] = if client.database == Database::Empty {
        &["ledger_missing", "ledger_behind", "credited_elsewhere"]
    } else {
        &["loss_not_accepted", "ledger_behind"]
    };
    let is_refused = causes.iter().any(|cause| health.reports(cause)) && !health.is_ready;
    Some(Due::new(booted_at, is_refused && peers_work))
}

/// Whether nothing has happened to the nodes but one restart of this one.
fn is_sole_restart(facts: &Facts, host: HostIx) -> bool {
    let Some((_, changes)) = facts.gossip.since_healthy() else { return false };

    matches!(*changes, [Change::Start(_)] | [Change::Kill(_) | Change::Stop(_), Change::Start(_)])
        && changes.last() == Some(&Change::Start(host))
        && facts.boots() == facts.settings.hosts + 1
}

/// The database that a move leaves behind is still activated, so only the wait for its peers keeps a node off it.
fn restart_with_the_old_url(situation: &mut Situation) {
    situation.is_scripted = true;
    let joiner = situation.newcomer();
    if !situation.draw.one_in(4) {
        let host = &mut situation.hosts[joiner.0];
        set_list(host, [host.id.clone()]);
    }

    let settling_ms = ms(situation.settings.rounds(3) + recovery(&situation.settings));
    let joined_ms = situation.when_calm(on("add_node", one(joiner))) + settling_ms;
    situation.at(joined_ms, deposit("transfer").with("on", Target::ALL));
    situation.at(joined_ms + 2_500, on("move_store", Target::ALL).with("leads_to", "copy"));

    let ended_ms = joined_ms + 2_500 + settling_ms;
    let verb = situation.draw.pick(&["kill", "stop"]);
    situation.at(ended_ms, on(verb, one(joiner)));

    let started_ms = ended_ms + situation.draw.pick(&[3_000, 18_000]);
    situation.at(started_ms, on("move_store", one(joiner)).with("leads_to", "original"));
    situation.at(started_ms, on("restart", one(joiner)));
    situation.watch_from(started_ms);

    let corrected_ms = started_ms + ms(situation.settings.verification()) + 2_000;
    situation.at(corrected_ms, on("kill", one(joiner)));
    situation.at(corrected_ms + 10, on("move_store", one(joiner)).with("leads_to", "copy"));
    situation.at(corrected_ms + 20, on("restart", one(joiner)));
}

fn abandoned_store_refused(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let booted_at = facts.process(host).booted_at;
    let is_on_original = client.booted_on == Database::Original && client.database == Database::Original;

    let peers = facts.running.without(host);
    let has_moved = |peer: HostIx| {
        let client = &facts.ledger.clients[peer.0];
        let has_settled =
            client.redirected_at.is_some_and(|at| at.after(recovery(&facts.settings)) <= booted_at);
        client.database == Database::Copy && has_settled
    };
    let has_seed = peers.iter().any(|peer| facts.seeds.contains(peer)) && !facts.has_failed_lookups;

    let is_sound = is_sole_restart(facts, host) && is_store_healthy(facts) && facts.is_plain();
    (is_on_original && is_sound && has_seed && peers.iter().all(has_moved))
        .then(|| Due::new(booted_at, !health.can_commit))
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
    if !ledger.has_move || facts.has_own_lists {
        return None;
    }

    let clients = || facts.running.iter().map(|peer| &ledger.clients[peer.0]);
    let on = |database| clients().filter(move |client| client.database == database);
    let since = on(Database::Copy).filter_map(|client| client.redirected_at).min()?;
    let stayers = on(Database::Original).filter(|client| client.redirected_at.is_none()).count();

    let is_one_step = on(Database::Copy).count() == 1 && stayers + 1 == facts.running.len() && stayers > 0;
    let is_quiet =
        ledger.written_at.is_some_and(|at| at.after(seconds(2)) < since) && ledger.funded_at.is_some();
    let is_sound = is_store_healthy(facts) && facts.gossip.is_first_start() && facts.is_settled_at(since);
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

    situation.require_state_folders();
    if is_accepted {
        let accepted_ms = crash_ms + situation.draw.between(3_000, 8_000);
        situation.accepts_losses_ms = Some(accepted_ms);
        situation.wait_until(accepted_ms + 2_000);
    }
}

/// The time of the crash, if that has lost a transfer of this node, and the store has been healthy otherwise.
fn lost_at(facts: &Facts, client: &Client) -> Option<Instant> {
    let ledger = &facts.ledger;
    let lost_at =
        ledger.lost_at.filter(|lost_at| ledger.crashed_at == Some(*lost_at) && client.has_lost_transfer)?;

    let was_recorded = client.state_folder? < client.transfer.as_ref()?.0;
    let is_prompt = ledger.clients.iter().all(|peer| !peer.was_impaired);
    (was_recorded && is_prompt && !ledger.has_redirect).then_some(lost_at)
}

fn loss_refused(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host).filter(|_| facts.ledger.accepted_at.is_none())?;
    Some(Due::new(lost_at(facts, client)?, health.reports("loss_not_accepted")))
}

fn serves_after_acceptance(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let lost_at = lost_at(facts, client)?;

    let since = client.accepted_at.filter(|accepted_at| *accepted_at > lost_at.after(CRASH))?;
    if !facts.is_settled_at(lost_at) {
        return None;
    }
    admitted(facts, host, Due::new(since, health.can_commit), recovery(&facts.settings))
}

fn restore_while_down(situation: &mut Situation) {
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

    let was_recorded = client.transferred_after_backup_at.is_some() && facts.has_all_rows;
    let ended_at = facts.hosts[host.0].last_ending_at?;
    (was_recorded && is_store_healthy(facts) && knows_backup_is_old(facts, client, ended_at))
        .then(|| Due::new(booted_at, !health.can_commit))
}

fn start_unheard_on_a_copy(situation: &mut Situation) {
    // The node misses the payments after the backup, so its own position says nothing against that.
    situation.is_scripted = true;
    let host = one(situation.host());
    let at_ms = situation.when_calm(deposit("transfer")) + situation.draw.between(1_500, 2_500);
    let verb = situation.draw.pick(&["kill", "stop"]);
    situation.at(at_ms, on(verb, host.clone()));
    situation.at(at_ms + 1_000, action("backup_store").with("backup", Value::Truth(true)));

    let started_ms = at_ms + 2_000;
    let lasts_ms = ms(situation.settings.verification()) + situation.draw.between(2_000, 12_000);
    situation.during(started_ms, lasts_ms, on("isolate", host.clone()));
    situation.at(started_ms, on("wrong_store", host.clone()).with("leads_to", "backup"));
    situation.at(started_ms, on("restart", host.clone()));
    situation.watch_from(started_ms);
    situation.at(started_ms + lasts_ms - 10, on("kill", host));
}

fn unheard_copy_refused(facts: &Facts, host: HostIx) -> Option<Due> {
    let (health, client) = node(facts, host)?;
    let is_on_dump = client.booted_on == Database::Backup && client.database == Database::Backup;

    // A majority could activate the dump.
    let redirected = facts.ledger.clients.iter().filter(|client| client.redirected_at.is_some());
    let is_by_itself = redirected.count() == 1 && facts.starters.len() > 1 && !facts.has_own_lists;
    (is_on_dump && is_by_itself).then(|| Due::new(facts.process(host).booted_at, !health.can_commit))
}
