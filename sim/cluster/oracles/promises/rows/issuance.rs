//! The promises of `src/core/spec/issuance.md` about sealing, fencing and clocks.

use std::time::Duration;

use firedrill_core::io::Event;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::event::IssuanceEvent;

use crate::oracles::promises::episode::Change;
use crate::oracles::promises::facts::Facts;
use crate::oracles::promises::host_set::HostSet;
use crate::oracles::promises::row::{Check, Due, Evidence, Issuing, Needs, Promise, Simulates, Timed};
use crate::oracles::promises::settings::{Settings, before, millis, seconds};
use crate::oracles::promises::situation::{Situation, ms, offset};
use crate::planning::planned::{call, one};
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{HostIx, Target, Value};

pub(super) const BOUNDS: &str = "src/core/spec/issuance.md, Bounds of issuance";
const SEAL: &str = "src/core/spec/issuance.md, Seal";
const NEW_FENCED: &str = "src/core/spec/issuance.md, A new fenced cluster";

pub(in crate::oracles::promises) const PROMISES: &[Promise] = &[
    Promise {
        name: "issuer_seals_each_window",
        claim: "A healthy issuer seals every window as it begins.",
        source: SEAL,
        needs: Needs::issuance(1..=4, Issuing::Always),
        situation: run_undisturbed,
        check: Check::Every(Timed {
            formula: "W + 10 ms",
            span: |settings| settings.window() + millis(10),
            due: seals_each_window,
        }),
    },
    Promise {
        name: "lone_issuer_starts",
        claim: "A single node seals after its boot grace, at its first start and after a restart.",
        source: SEAL,
        needs: Needs::issuance(1..=1, Issuing::Always),
        situation: restart_lone_issuer,
        check: Check::Within(Timed {
            formula: "`boot_grace_z` + W",
            span: |settings| settings.grace() + settings.window(),
            due: lone_issuer_starts,
        }),
    },
    Promise {
        name: "new_cluster_issues",
        claim: "A new cluster seals its first row once all nodes are up, with or without fencing.",
        source: NEW_FENCED,
        needs: Needs::issuance(2..=5, Issuing::Always),
        situation: |_| {},
        check: Check::Within(Timed {
            formula: "3 (p + L) + 2 `probe_timeout_ms` + W",
            span: |settings| settings.rounds(3) + settings.probe() * 2 + settings.window(),
            due: |facts, host| first_row(facts, host, true),
        }),
    },
    Promise {
        name: "fenced_majority_starts",
        claim: "A new fenced cluster seals without an absent elector, once that elector's promises would have expired.",
        source: NEW_FENCED,
        needs: Needs::issuance(3..=5, Issuing::Fenced),
        situation: start_without_an_elector,
        check: Check::Within(Timed {
            formula: "`fence_z` + `probe_timeout_ms` + W + 4 L",
            span: |settings| settings.fence() + settings.probe() + settings.window() + settings.delay * 4,
            due: |facts, host| first_row(facts, host, false),
        }),
    },
    Promise {
        name: "rows_replicate",
        claim: "A row reaches every connected node within one pull.",
        source: "src/core/spec/issuance.md, What partitions do",
        needs: Needs::issuance(2..=5, Issuing::Always),
        situation: run_undisturbed,
        check: Check::Within(Timed {
            formula: "`pull_z` + 2 L",
            span: |settings| settings.pull() + settings.delay * 2,
            due: rows_replicate,
        }),
    },
    Promise {
        name: "lone_issuer_resumes",
        claim: "A single node seals again once its disk is repaired, or an operator resumes it or confirms its clock.",
        source: "src/core/spec/issuance.md, Disk",
        needs: Needs::issuance(1..=1, Issuing::Unfenced),
        situation: interrupt_lone_issuer,
        check: Check::Within(Timed {
            formula: "W, and 1 s more after a rejected write",
            span: Settings::window,
            due: lone_issuer_resumes,
        }),
    },
    Promise {
        name: "clock_trusted_after_wait",
        claim: "An issuer that is alone after a reboot with a much later clock trusts that clock after a long wait.",
        source: BOUNDS,
        needs: Needs::issuance(2..=3, Issuing::Unfenced),
        situation: reboot_last_node,
        check: Check::Within(Timed {
            formula: "max(5 `silence_z`, `boot_grace_z`) + `check_z` + W",
            span: |settings| {
                (settings.silence() * 5).max(settings.grace()) + settings.check() + settings.window()
            },
            due: clock_trusted_after_wait,
        }),
    },
    Promise {
        name: "standstill_reported",
        claim: "A node reports a standstill once its tip has not risen for longer than a failover takes.",
        source: "src/core/spec/issuance.md, Standstill",
        needs: Needs::issuance(1..=3, Issuing::Always),
        situation: stand_still,
        check: Check::Within(Timed {
            formula: "max(`silence_z`, `boot_grace_z`) + `check_z` + `pull_z` + `probe_timeout_ms` + p",
            span: |settings| settings.standstill() + settings.round(),
            due: standstill_reported,
        }),
    },
    Promise {
        name: "fence_excludes_minority",
        claim: "With fencing, an issuer that loses its majority stops before another node can seal.",
        source: "src/core/spec/issuance.md, Fencing",
        needs: Needs::issuance(3..=5, Issuing::Fenced),
        situation: split_and_heal,
        check: Check::Invariant {
            rule: "fence_excludes",
            evidence: Evidence::Event(|event| matches!(event, Event::Issuance(IssuanceEvent::FenceLost {}))),
        },
    },
    Promise {
        name: "returning_issuer_waits",
        claim: "An issuer that returns after a failover learns of its successor before it seals.",
        source: SEAL,
        needs: Needs::issuance(2..=4, Issuing::Any),
        situation: return_after_failover,
        check: Check::Invariant {
            rule: "seals_caught_up",
            evidence: Evidence::State(has_former_issuer_returned),
        },
    },
    Promise {
        name: "clock_ahead_seals_nothing",
        claim: "A node whose clock is more than `silence_z` ahead of the present does not seal.",
        source: "src/core/spec/issuance.md, Clocks that may seal",
        needs: Needs::issuance(1..=3, Issuing::Always),
        situation: step_clock_ahead,
        check: Check::Invariant {
            rule: "seals_by_sane_clock",
            evidence: Evidence::Event(|event| {
                matches!(event, Event::Issuance(IssuanceEvent::ClockAhead { .. }))
            }),
        },
    },
    Promise {
        name: "outvoted_node_waits",
        claim: "A node whose shared settings differ from those of most others reports that, and does not begin to seal.",
        source: "src/core/spec/issuance.md, Settings that differ",
        needs: Needs::issuance(3..=4, Issuing::Any),
        situation: differ_in_rate,
        check: Check::Invariant {
            rule: "outvoted_seals_nothing",
            evidence: Evidence::Event(|event| {
                matches!(event, Event::Issuance(IssuanceEvent::SettingsDiffer { .. }))
            }),
        },
    },
    Promise {
        name: "goodbyes_end_the_vote",
        claim: "The settings of a node count no more after its goodbye, so an outvoted node seals once the others have left.",
        source: "src/core/spec/issuance.md, Settings that differ",
        needs: Needs::issuance(3..=4, Issuing::Unfenced),
        situation: leave_the_outvoted_alone,
        check: Check::Within(Timed {
            formula: "2 `probe_timeout_ms` + W + 4 L after the last goodbye",
            span: |settings| settings.probe() * 2 + settings.window() + settings.delay * 4,
            due: goodbyes_end_the_vote,
        }),
    },
    Promise {
        name: "missing_rows_hold_back",
        claim: "A node that knows of rows that it lacks is not ready and does not begin to seal, even after its boot grace.",
        source: "src/core/spec/issuance.md, Missing rows",
        needs: Needs::issuance(2..=3, Issuing::Unfenced).on(Simulates::WholeNode),
        situation: lose_the_issuer_during_a_pull,
        check: Check::Invariant {
            rule: "reference_model",
            evidence: Evidence::State(lacks_rows_after_grace),
        },
    },
];

/// The longest failover without fencing.
fn failover(settings: &Settings) -> Duration {
    settings.silence()
        + settings.check()
        + settings.pull()
        + settings.probe()
        + settings.window()
        + settings.delay * 4
}

/// Whether these nodes can elect an issuer among themselves.
pub(super) fn can_elect(facts: &Facts, nodes: HostSet) -> bool {
    let electors = nodes.filter(|node| facts.is_eligible(node)).len();
    let electorate = facts.settings.issuance.as_ref().map_or(0, |issuance| issuance.eligible.len());
    if facts.settings.is_fenced() { 2 * electors > electorate } else { electors > 0 }
}

fn run_undisturbed(situation: &mut Situation) {
    let calm_ms = situation.calm_ms();
    situation.wait_until(calm_ms + ms(situation.settings.pull() + situation.settings.fence() * 2));
}

fn seals_each_window(facts: &Facts, host: HostIx) -> Option<Due> {
    let state = &facts.hosts[host.0];
    let process = &state.process;
    let sealed_at = process.sealed_at.filter(|_| process.lease.is_issuer && facts.active().contains(host))?;

    let is_fit = !state.has_bad_disk && !process.is_issuance_paused && facts.has_right_clocks;
    // The row that was waiting for a repair or a resumption is late, and says nothing about the next.
    let is_steady =
        state.changed_at.max(process.awake_since).after(facts.settings.window() + seconds(1)) < sealed_at;
    // During its boot grace, an issuer waits for the rows of each peer that appears.
    let is_past_grace = process.awake_since.after(facts.settings.grace()) <= sealed_at;
    let is_same_term = process.promoted_at <= Some(sealed_at);
    if !facts.is_uniform || !is_fit || !is_steady || !is_past_grace || !is_same_term {
        return None;
    }

    // The row of a second issuer can take a window.
    let rivals = facts.all().without(host);
    if facts.has_sealed(rivals, before(sealed_at, facts.settings.window() + seconds(1))) {
        return None;
    }

    let has_majority = facts.is_plain() && facts.issuance.is_first_start() && facts.running == facts.all();
    (!facts.settings.is_fenced() || has_majority).then_some(Due::new(sealed_at, false))
}

fn restart_lone_issuer(situation: &mut Situation) {
    let verb = situation.draw.pick(&["kill", "stop"]);
    let (host, at_ms) = situation.strike(verb);

    let down_ms = situation.draw.between(300, ms(situation.settings.silence() * 3));
    situation.at(at_ms + down_ms, on("restart", one(host)));
}

fn lone_issuer_starts(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let only_restarts = facts.issuance.changes.iter().all(|change| change.is_plain_restart());
    let is_sound = facts.is_uniform && facts.has_right_clocks && facts.has_all_rows && only_restarts;

    let is_issuer = facts.is_configured_issuer(host) && !facts.settings.is_fenced();
    (facts.settings.hosts == 1 && is_sound && is_issuer && facts.active().contains(host))
        .then(|| Due::new(process.booted_at, process.sealed_at.is_some()))
}

fn start_without_an_elector(situation: &mut Situation) {
    let absent = situation.hold_back_last();

    let settings = &situation.settings;
    let late_ms = ms(settings.grace()
        + settings.rounds(3)
        + settings.fence()
        + settings.probe() * 2
        + settings.window());
    situation.at(late_ms + 1_000, on("add_node", one(absent)));
}

fn first_row(facts: &Facts, host: HostIx, are_all_up: bool) -> Option<Due> {
    let is_new =
        facts.issuance.is_first_start() && facts.issued == 0 && facts.is_plain() && facts.has_right_clocks;
    if !is_new
        || !facts.are_seeds(facts.starters)
        || facts.running.len() < 2
        || !facts.running.contains(host)
        || !facts.is_configured_issuer(host)
    {
        return None;
    }

    // Nodes that start one by one run into the other row, and into the pauses between claims.
    let started_at = facts.issuance.changed_at;
    if started_at.since(facts.process(host).booted_at) > facts.settings.lag() {
        return None;
    }

    let due = Due::new(started_at, facts.process(host).sealed_at.is_some());
    if facts.running == facts.all() {
        return are_all_up.then_some(due);
    }

    let lacks_elector = facts.all().minus(facts.running).iter().any(|node| facts.is_eligible(node));
    let has_majority = facts.settings.is_fenced() && can_elect(facts, facts.running);
    let meeting = facts.settings.rounds(3).saturating_sub(facts.settings.fence());
    (!are_all_up && lacks_elector && has_majority).then(|| due.plus(meeting))
}

fn rows_replicate(facts: &Facts, host: HostIx) -> Option<Due> {
    let tracer = facts.row.as_ref().filter(|tracer| tracer.origin == host)?;
    let is_settled = facts.settled_since()?.max(facts.issuance.changed_at) < tracer.at;
    let is_sound = facts.has_right_clocks
        && facts.has_all_rows
        && facts.running.iter().all(|node| !facts.hosts[node.0].has_bad_disk);

    (is_settled && is_sound && facts.running.len() > 1)
        .then(|| Due::new(tracer.at, facts.running.minus(tracer.reached).is_empty()))
}

pub(super) fn split_and_heal(situation: &mut Situation) {
    let issuer = situation.issuer();
    let lasts_ms =
        ms(failover(&situation.settings)) + situation.draw.between(0, ms(situation.settings.pull() * 2));
    let at_ms = situation.calm_ms();
    situation.during(at_ms, lasts_ms, action("partition").with("groups", vec![one(issuer)]));
}

fn interrupt_lone_issuer(situation: &mut Situation) {
    let node = one(situation.issuer());
    let at_ms = situation.calm_ms();
    let lasts_ms =
        ms(situation.settings.window()) + situation.draw.between(0, ms(situation.settings.silence() * 2));

    match situation.draw.between(0, 3) {
        0 => _ = situation.during(at_ms, lasts_ms, on("disk", node).with("state", "full")),
        1 => _ = situation.during(at_ms, lasts_ms, on("disk", node).with("state", "stalled")),
        2 => _ = situation.during(at_ms, lasts_ms, on("pause_issuance", node)),
        _ => {
            // The step corrects the clock, since an operator confirms only one that is right.
            let behind_ms = 4 * ms(situation.settings.silence());
            situation.hosts[0].wall_offset_us = -(behind_ms * 1_000).cast_signed();
            let by = offset(behind_ms, true);
            situation.at(at_ms, on("clock_step", node.clone()).with("by", by));
            situation.at(at_ms + lasts_ms, on("confirm_clock", node));
        }
    }
    situation.wait_until(at_ms + lasts_ms + 1_000);
}

fn lone_issuer_resumes(facts: &Facts, host: HostIx) -> Option<Due> {
    let retry = match *facts.issuance.since_healthy()?.1 {
        [Change::DiskFails(_), Change::DiskWorks(_)] => seconds(1),
        [Change::PauseIssuance(_), Change::ResumeIssuance(_)]
        | [Change::ClockStep(_, 1..), Change::ConfirmClock(_)] => Duration::ZERO,
        _ => return None,
    };

    let since = facts.issuance.changed_at;
    (facts.settings.hosts == 1)
        .then(|| Due::new(since, facts.process(host).sealed_at >= Some(since)).plus(retry))
}

fn reboot_last_node(situation: &mut Situation) {
    let at_ms = situation.when_calm(on("kill", Target::ALL));
    let wall = offset(10 * ms(situation.settings.silence()), true);
    situation.at(at_ms + 500, on("restart", one(situation.issuer())).with("wall", wall));
}

fn clock_trusted_after_wait(facts: &Facts, host: HostIx) -> Option<Due> {
    let (before, changes) = facts.issuance.since_healthy()?;
    let (Change::Reboot(_, 1..), kills) = changes.split_last()? else { return None };

    let is_alone = facts.running.len() == 1 && facts.running.contains(host) && before.holder == Some(host);
    let only_kills = kills.iter().all(|change| matches!(change, Change::Kill(_)));
    let process = facts.process(host);
    (is_alone && only_kills && !facts.settings.is_fenced())
        .then(|| Due::new(process.booted_at, process.sealed_at.is_some()))
}

fn stand_still(situation: &mut Situation) {
    let fault = match situation.draw.pick(&[Some("full"), Some("stalled"), None]) {
        Some(state) => on("disk", Target::ALL).with("state", state),
        None => on("pause_issuance", Target::ALL),
    };

    let at_ms = situation.when_calm(fault);
    situation.wait_until(at_ms + ms(situation.settings.pull() * 2 + situation.settings.check()));
}

fn standstill_reported(facts: &Facts, host: HostIx) -> Option<Due> {
    let process = facts.process(host);
    let is_undisturbed = facts.active().contains(host) && process.awake_since == process.booted_at;
    if !facts.is_uniform || !facts.has_right_clocks || !is_undisturbed {
        return None;
    }

    // An issuer that is able to seal has nothing to report, and its row ends the standstill. It learns of a bad disk only from a
    // write, and a new issuer or one without a majority has tried none.
    let state = &facts.hosts[host.0];
    let window = facts.settings.window();
    let is_blocked = (state.has_unwritable_disk && process.has_tried_to_seal()) || process.is_issuance_paused;
    let has_sealed_tip = process.sealed_at.is_some_and(|at| at.after(window) >= process.tip_rose_at);
    let was_blocked_at_once = state.changed_at <= process.tip_rose_at.after(window);
    if process.lease.is_issuer && !(is_blocked && has_sealed_tip && was_blocked_at_once) {
        return None;
    }
    Some(Due::new(process.tip_rose_at, process.lease.reports_standstill))
}

fn return_after_failover(situation: &mut Situation) {
    let issuer = one(situation.issuer());
    let at_ms = situation.calm_ms();
    let away_ms =
        ms(failover(&situation.settings)) + situation.draw.between(0, ms(situation.settings.pull()));

    if situation.draw.one_in(3) {
        situation.during(at_ms, away_ms, on("pause", issuer));
    } else {
        situation.at(at_ms, on("kill", issuer.clone()));
        situation.at(at_ms + away_ms, on("restart", issuer));
    }
    situation.wait_until(at_ms + away_ms + ms(situation.settings.rounds(4)));
}

fn has_former_issuer_returned(facts: &Facts) -> bool {
    let Some(successor) = facts.sole_issuer() else { return false };
    let has_returned = |host: HostIx| {
        facts.is_configured_issuer(host)
            && host != successor
            && facts.process(host).awake_since > facts.process(successor).awake_since
    };
    facts.running.iter().any(has_returned)
}

fn step_clock_ahead(situation: &mut Situation) {
    let silence_ms = ms(situation.settings.silence());
    let by = offset(situation.draw.pick(&[3 * silence_ms, 3_600_000]), true);
    let at_ms = situation.calm_ms();
    situation.at(at_ms, on("clock_step", one(situation.issuer())).with("by", by));
    situation.wait_until(at_ms + 2 * silence_ms);
}

/// Gives one node, which is not the issuer, a rate of its own.
fn outvote_a_node(situation: &mut Situation) -> HostIx {
    let odd = situation.others(situation.issuer())[0];
    for config in situation.hosts[odd.0].issuances_mut() {
        config.rate = Decimal::from_units(config.rate.units() + 1);
    }
    odd
}

/// The node with another rate is next in line when the issuer dies.
fn differ_in_rate(situation: &mut Situation) {
    outvote_a_node(situation);

    let at_ms = situation.when_calm(on("kill", one(situation.issuer())));
    situation.wait_until(at_ms + ms(failover(&situation.settings)));
}

fn leave_the_outvoted_alone(situation: &mut Situation) {
    let odd = outvote_a_node(situation);
    situation.when_calm(on("stop", Target::Hosts(situation.others(odd))));
}

fn goodbyes_end_the_vote(facts: &Facts, host: HostIx) -> Option<Due> {
    let settings = &facts.settings;
    let is_last = facts.running.len() == 1 && facts.active().contains(host);
    if !facts.differs_only_in_rate || !is_last || !facts.is_eligible(host) {
        return None;
    }

    let can_fail_over = settings.issuance.as_ref()?.failover && !settings.is_fenced();
    let only_stops =
        facts.issuance.changes.iter().all(|change| matches!(change, Change::Join(_) | Change::Stop(_)));
    let is_sound = facts.has_plain_network
        && facts.has_right_clocks
        && facts.has_all_rows
        && facts.are_seeds(facts.starters);
    if !can_fail_over || !only_stops || !is_sound || facts.process(host).lease.holder.is_none() {
        return None;
    }

    // A goodbye reaches only the nodes that its sender is connected to.
    let newest_boot_at = facts.all().iter().map(|node| facts.process(node).booted_at).max()?;
    let connected_at = newest_boot_at.after(settings.grace() + (settings.round() + settings.delay) * 6);
    let has_left_later = |node: HostIx| facts.process(node).goodbye_at >= Some(connected_at);
    if !facts.all().without(host).iter().all(has_left_later) {
        return None;
    }

    let since = facts.all().iter().filter_map(|node| facts.process(node).goodbye_at).max()?;
    Some(Due::new(since, facts.process(host).sealed_at >= Some(since)))
}

/// A new node pulls the rows of many years over a slow link, and all others die before it has them. Its disk may be full at first,
/// and it may restart afterwards.
fn lose_the_issuer_during_a_pull(situation: &mut Situation) {
    let newcomer = situation.hold_back_last();
    let others = situation.others(newcomer);
    for host in &others {
        situation.hosts[host.0].issued = 250_000_000;
    }

    let latency = Value::Range(millis(300), millis(300));
    let others = Target::Hosts(others);
    situation.at(1, between("link", others.clone(), one(newcomer)).with("latency", latency.clone()));
    situation.at(1, between("link", one(newcomer), others.clone()).with("latency", latency));
    situation.at(1_000, on("add_node", one(newcomer)));

    let killed_ms = situation.draw.between(4_500, 6_000);
    situation.at(killed_ms, on("kill", others));
    situation.repeat(2_000, 1_300, call("status").with("on", one(newcomer)));
    situation.wait_until(killed_ms + ms(situation.settings.grace() + failover(&situation.settings)));

    if situation.draw.one_in(2) {
        let lasts_ms = situation.draw.between(1_000, 3_000);
        situation.during(1_050, lasts_ms, on("disk", one(newcomer)).with("state", "full"));
    }
    if situation.draw.one_in(2) {
        situation.at(killed_ms + 1_000, on("restart", one(newcomer)));
        situation.wait_for(1_000);
    }
}

fn lacks_rows_after_grace(facts: &Facts) -> bool {
    facts.running.iter().map(|host| facts.process(host)).any(|process| {
        let is_old = facts.now.since(process.booted_at) > facts.settings.grace();
        process.lease.lacks_rows && process.has_caught_up && is_old
    })
}
