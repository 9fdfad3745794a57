//! Judges what a whole node reports about itself: members, subscriptions, the lease, readiness and health.
//!
//! Other oracles judge the core's view and lease, so the handle only has to agree with the core. Health is judged by the faults.
//!
//! Spec: src/core/spec/netting.md, When a node is in service.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::config::Fencing;
use firedrill_core::id::NodeId;
use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::seal::Role;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::store::Request;
use firedrill_core::node::{MemberStatus, MemberView, Node};
use firedrill_core::time::Instant;
use firedrill_core::wire::Reject;
use firedrill_runtime::MemberEvent;
use serde_json::json;

use super::causes::{Period, credits};
use super::check::{Check, same};
use super::{Judgement, Model, broken, fragment};
use crate::engine::api::{Observation, Status};
use crate::engine::dialect::INVALID_ENTRIES;
use crate::engine::{Cause, Step};
use crate::oracles::promises::settings::PATIENCE;
use crate::scenario::model::HostIx;
use crate::truth::look::Changed;
use crate::truth::world::World;

/// The scan for altered balances reads at least this many accounts in a second.
const ACCOUNTS_PER_SECOND: u64 = 64;

fn statuses(members: &[MemberView]) -> BTreeMap<&NodeId, MemberStatus> {
    members.iter().map(|member| (&member.id, member.status)).collect()
}

fn check_stopping(is_ready: bool, can_commit: bool) -> Check {
    same("its readiness during a shutdown", is_ready, false)?;
    same("its ability to commit during a shutdown", can_commit, false)
}

impl Model {
    /// A node has handled an input.
    #[inline(always)]
    pub(crate) fn stepped(&mut self, world: &World, step: &Step<'_>, changed: Changed) -> Judgement {
        if let Cause::Call(_, Call::SetNodes(list)) = step.cause
            && self.takeover.is_enabled
        {
            self.boots[step.host.0].lists.push(list.nodes().to_vec());
        }
        if self.takeover.is_enabled && (changed.view || changed.boot) {
            self.takeover.views.update(world, step);
        }
        if self.has_whole_nodes || !step.asks.is_empty() {
            self.follow(step);
        }
        if !changed.news && !changed.issuance {
            return Ok(());
        }
        self.check_events(world, step, changed)
            .map_err(|(fact, why)| broken(world, step.host, step.at, &fact, why))
    }

    fn check_events(&mut self, world: &World, step: &Step<'_>, changed: Changed) -> Check {
        let is_provoked = self.causes.hosts[step.host.0].hears_foreign_frames;
        for event in step.events {
            if let Event::EntriesRefused { count, .. } = event {
                same("the invalid entries of a push", *count, if is_provoked { INVALID_ENTRIES } else { 0 })?;
            } else if let Event::Rejected { reason: Reject::Payload, .. } = event {
                same("an invalid message from a peer", true, is_provoked)?;
            }
        }

        let Some(issuance) = step.node.issuance() else { return Ok(()) };
        if issuance.has_retired() {
            same("a stop before it retires", self.causes.hosts[step.host.0].stopped_at.is_some(), true)?;
        }
        self.boots[step.host.0].reports.stepped(world, issuance, step.events, changed.issuance)
    }

    /// A client has called `status`, and requires something of the response.
    pub(crate) fn await_status(&mut self, host: HostIx) {
        self.boots[host.0].awaited_statuses += 1;
    }

    fn follow(&mut self, step: &Step<'_>) {
        let boot = &mut self.boots[step.host.0];
        for (_, request) in step.asks {
            if let Request::Open { session, .. } = request {
                boot.opened.insert(session.clone());
            }
        }

        if !self.has_whole_nodes {
            return;
        }
        boot.timers.stepped(step);
        boot.tally.stepped(step);
        for event in step.events {
            boot.tally.event(event);
            if let Event::Issuance(IssuanceEvent::Sealed { duplicate: false, .. }) = event {
                boot.sealed_at.push(step.at);
            }
        }
    }

    /// A client has received something from the handle of a node.
    pub(crate) fn observe(
        &mut self,
        world: &World,
        at: Instant,
        host: HostIx,
        observation: &Observation,
    ) -> Judgement {
        let check = match observation {
            Observation::Response(number, response) => return self.respond(world, at, *number, response),
            Observation::Ready(_) | Observation::Health(_) => Ok(()),
            Observation::Draining { is_ready, can_commit } => check_stopping(*is_ready, *can_commit),
            Observation::Heartbeat(commit) => self.heartbeat_committed(world, at, commit),
            Observation::ListRestored(list) => {
                self.takeover.roll_back(at, list.as_ref());
                Ok(())
            }
            Observation::Status(status) => self.check_status(world, at, host, status),
            Observation::Subscription { before, events, after } => check_subscription(before, events, after),
            Observation::JobPolled { epoch, core } => {
                self.boots[host.0].job_polled_at = Some(at);
                self.check_job(at, host, *epoch, core)
            }
            Observation::JobWithdrawn { after } => self.check_job_ran(at, host, *after),
        };

        check.map_err(|(fact, contradiction)| broken(world, host, at, &fact, contradiction))
    }

    fn check_status(&mut self, world: &World, at: Instant, host: HostIx, status: &Status) -> Check {
        if let Some(required) = &status.required {
            self.boots[host.0].awaited_statuses -= 1;
            check_required(status, required)?;
        }

        check_against_core(status)?;
        if let Some((issuance, report)) = status.core.issuance().zip(status.audit.as_ref()) {
            self.audits.check(issuance, report)?;
        }

        let boot = &mut self.boots[host.0];
        boot.exhausted.set(at, used_capacity(world, host, &status.core) >= 100);
        boot.tally.check(status, !self.causes.explain_failure(world, host, Instant::ZERO, Duration::ZERO))?;

        let causes = &self.causes.hosts[host.0];
        let was_paused =
            causes.booted_at.is_some_and(|booted_at| causes.paused.overlaps(booted_at, Duration::ZERO));
        if causes.stopped_at.is_none() && !was_paused {
            boot.timers.check_caught_up(&world.host(host).facts, &causes.deadlines, status)?;
            boot.timers.check_standstill(&causes.deadlines, status)?;
        }

        self.check_health(world, at, host, status)
    }

    fn check_health(&self, world: &World, at: Instant, host: HostIx, status: &Status) -> Check {
        let causes = &self.causes.hosts[host.0];
        if causes.stopped_at.is_some() {
            if !self.has_seen_stop(at, host) {
                return Ok(());
            }
            return check_stopping(status.is_ready, status.commit_problem.is_none());
        }

        let has_netting = world.host(host).facts.netting.is_some();
        let uptime = causes.booted_at.map_or(Duration::ZERO, |booted_at| at.since(booted_at));
        let deadlines = &causes.deadlines;
        let true_time = |span| world.host(host).true_time(span);
        let is_sound = uptime > deadlines.verified
            && !self.causes.explain_failure(world, host, at, true_time(deadlines.recovered))
            && !self.may_be_out_of_service(world, at, host);

        let core = &status.core;
        let has_caught_up = core.has_caught_up()
            && core.issuance().is_none_or(|issuance| issuance.stands_by() && issuance.missing_rows() == 0);
        if !has_netting || !has_caught_up || is_sound {
            same("its readiness", status.is_ready, has_caught_up)?;
        }
        if !has_netting {
            return same("its ability to commit without netting", status.commit_problem.is_none(), false);
        }

        let netting = &status.health["components"]["netting"]["details"];
        let store = &status.health["components"]["store"]["details"];
        same("`can_commit` in its health", &netting["can_commit"], &json!(status.commit_problem.is_none()))?;
        same("`unable` in its health", &netting["unable"], &json!(status.netting_problem))?;
        if self.causes.rolled_back_at.is_none() && !self.causes.has_redirected() {
            same("lost transactions", &store["lost_transactions"], &json!(0))?;
        }

        if self.boots[host.0].has_takeover && self.must_be_unreached(world, at, host) {
            same(
                "its ability to commit while no listed node reaches it",
                status.commit_problem.is_none(),
                false,
            )?;
        }

        // Whether the node has been running, and a condition has held, for longer than a deadline.
        let is_overdue = |condition: Period, deadline| {
            let deadline = true_time(deadline);
            uptime.min(condition.age(at)) > deadline && !causes.paused.overlaps(at, deadline)
        };

        // The answer to a slow heartbeat can arrive long after the store has stopped taking writes.
        let was_slow = causes.slow.overlaps(at, true_time(deadlines.unwritable + PATIENCE));
        if is_overdue(causes.unwritable, deadlines.unwritable) && !was_slow {
            same(
                "its ability to commit on a store that takes no writes",
                status.commit_problem.is_none(),
                false,
            )?;
        }
        if is_overdue(causes.wrong_store, deadlines.wrong_store) {
            same("its ability to commit on the wrong store", status.commit_problem.is_none(), false)?;
            if causes.is_prompt() && self.causes.crashed_at.is_none() {
                same("a fault of the wrong store in its health", store["faults"] != json!([]), true)?;
                if self.causes.is_stray(host, at) {
                    // Its own state folder shows the mistake, or else its peers do.
                    let cause = store["faults"][0]["cause"].as_str();
                    let is_named =
                        matches!(cause, Some("ledger_missing" | "ledger_behind" | "credited_elsewhere"));
                    same("a fault that names its empty store", is_named, true)?;
                    same("its readiness on an empty store", status.is_ready, false)?;
                }
            }
        }
        if is_overdue(causes.must_refuse, deadlines.loss)
            && causes.is_prompt()
            && !self.causes.has_redirected()
        {
            same(
                "the fault of a ledger with a loss",
                &store["faults"][0]["cause"],
                &json!("loss_not_accepted"),
            )?;
        }
        if !is_sound {
            return Ok(());
        }

        same("the problem of a healthy store", status.commit_problem, None)?;
        same("`store_up` in its health", &netting["store_up"], &json!(true))?;
        same("`ledger_missing` in its health", &netting["ledger_missing"], &json!(false))?;

        if self.boots[host.0].has_lost_transfer {
            same(
                "lost transactions, after a transfer that it confirmed was lost,",
                store["lost_transactions"] != json!(0),
                true,
            )?;
        }

        let used = used_capacity(world, host, core);
        if is_overdue(self.boots[host.0].exhausted, deadlines.exhausted)
            && uptime > deadlines.grace + deadlines.exhausted
            && causes.is_prompt()
            && world.first_fault().is_none()
        {
            same(
                "a fault with an exhausted currency",
                &store["faults"][0]["cause"],
                &json!("currency_exhausted"),
            )?;
        }

        // Whether credits go on depends on the issuance, which any fault can hold up.
        let credits_may_stop = credits(world) && (world.first_fault().is_some() || used >= 99);
        let scan = Duration::from_secs(self.books.statements.len() as u64 / ACCOUNTS_PER_SECOND);
        if !self.causes.frozen.overlaps(at, true_time(deadlines.frozen + scan)) && !credits_may_stop {
            same("the problem of its netting", status.netting_problem, None)?;
        }
        if is_overdue(self.causes.frozen, deadlines.frozen + scan)
            && causes.is_prompt()
            && self.causes.ever_frozen.len() == 1
        {
            same("its frozen accounts", &netting["frozen_accounts"], &json!(1))?;
            same("a problem with a frozen account", status.netting_problem.is_some(), true)?;
        }
        Ok(())
    }

    /// At the instant of a stop, and at the end of a pause, a client can run before the shutdown begins.
    fn has_seen_stop(&self, at: Instant, host: HostIx) -> bool {
        let causes = &self.causes.hosts[host.0];
        causes.stopped_at.is_some_and(|stopped_at| stopped_at < at)
            && !causes.paused.overlaps(at, Duration::ZERO)
    }

    fn check_job(&self, at: Instant, host: HostIx, epoch: Epoch, core: &Node) -> Check {
        let holds = core.issuance().is_some_and(|issuance| {
            let Role::Issuer(own) = issuance.role_at_last() else { return false };
            let lease = issuance.spine().fold().lease.as_ref();
            let sealed = lease.map(|lease| lease.epoch);
            let last_held = sealed.filter(|_| lease.is_some_and(|lease| lease.holder == *issuance.id()));
            let needs_majority = issuance.config().fencing == Fencing::Majority;
            let may_seal =
                !issuance.is_paused() && (!needs_majority || issuance.could_seal_until().is_some());
            own.map_or(epoch == last_held.unwrap_or(Epoch(0)), |own| own == epoch && sealed == Some(epoch))
                && issuance.is_caught_up()
                && may_seal
        });

        if holds && !self.has_seen_stop(at, host) {
            return Ok(());
        }
        Err((
            format!("runs a job under the lease of epoch {epoch}"),
            "it does not hold that lease, or is stopping".to_owned(),
        ))
    }

    fn check_job_ran(&self, at: Instant, host: HostIx, offered_for: Duration) -> Check {
        let boot = &self.boots[host.0];
        let causes = &self.causes.hosts[host.0];
        let is_recent = |then: &Instant| then.after(offered_for) >= at;

        // The first and the last row may have become durable while the node did not hold the lease.
        let rows = boot.sealed_at.iter().rev().take_while(|then| is_recent(then)).count();
        let is_excused = rows < 4 || causes.stopped_at.is_some() || causes.paused.overlaps(at, offered_for);
        if is_excused || boot.job_polled_at.as_ref().is_some_and(is_recent) {
            return Ok(());
        }
        Err((
            "never ran a job that waited for the lease".to_owned(),
            format!("it sealed {rows} rows meanwhile"),
        ))
    }
}

/// The supply, in percent of what the credited currency can hold.
fn used_capacity(world: &World, host: HostIx, core: &Node) -> u128 {
    let credit = world.host(host).facts.netting.as_ref().and_then(|netting| netting.credit.as_ref());
    let supply = core.issuance().and_then(|issuance| issuance.lasting_supply());

    credit.zip(supply).map_or(0, |(credit, supply)| {
        let minor = supply.units() / 10_u128.pow(12_u32.saturating_sub(credit.places.into()));
        minor.saturating_mul(100) >> 63
    })
}

fn check_required(status: &Status, required: &str) -> Check {
    if fragment::occurs_in(&status.health, required) || status.metrics.lines().any(|line| line == required) {
        return Ok(());
    }

    let name = required.split(['{', ' ']).next().unwrap_or_default();
    let series = status.metrics.lines().filter(|line| line.split(['{', ' ']).next() == Some(name));
    let (zeros, others): (Vec<&str>, Vec<&str>) = series.partition(|line| line.ends_with(" 0"));

    let found = if !name.starts_with("firedrill_") {
        format!("its health is {}", status.health)
    } else if !others.is_empty() {
        format!("its metrics have `{}`", others.join("`, `"))
    } else if let Some(zero) = zeros.first() {
        format!("all series of that metric are 0, such as `{zero}`")
    } else {
        "it has no such metric".to_owned()
    };
    Err((format!("has to show `{required}`"), found))
}

fn check_against_core(status: &Status) -> Check {
    let core = &status.core;
    let components = &status.health["components"];

    let view = core.peers_in_view().chain([(core.id(), MemberStatus::Alive)]).collect();
    same("its members", statuses(&status.members), view)?;
    same(
        "the members in its health",
        &components["cluster:membership"]["details"]["members"],
        &json!(status.members),
    )?;
    for (name, total) in &status.counters {
        same(&format!("the counter {name}"), *total, core.counter(name))?;
    }

    for member in &status.members {
        let record = core.document().members.get(&member.id);
        let record = record.map(|record| (&record.addr, record.incarnation, &record.facts));
        same(
            &format!("the member {}", member.id),
            Some((&member.addr, member.incarnation, &member.facts)),
            record,
        )?;
    }

    same(
        "netting in its health",
        !components["netting"].is_null() || core.has_departed(),
        core.netting().is_some() || core.has_departed(),
    )?;
    let has_store = core.issuance().is_some() || !components["netting"].is_null();
    same("a store in its health", !components["store"].is_null(), has_store)?;

    let lease = status.lease.as_ref().map(|lease| (lease.role, &lease.lease, lease.tip));
    let Some(issuance) = core.issuance() else { return same("its lease", lease, None) };
    let fold = issuance.spine().fold();
    same("its lease", lease, Some((issuance.role_at_last(), &fold.lease, fold.tip)))?;

    let role = if issuance.role_at_last().is_issuer() { "issuer" } else { "replica" };
    same("the role in its health", &components["cluster:issuance"]["details"]["role"], &json!(role))
}

/// A subscriber that applies the events to the members that it began with has to end with the current members.
fn check_subscription(before: &[MemberView], events: &[MemberEvent], after: &[MemberView]) -> Check {
    let mut members = statuses(before);

    for event in events {
        match event {
            MemberEvent::Up { id, .. } | MemberEvent::Recovered { id } => {
                members.insert(id, MemberStatus::Alive)
            }
            MemberEvent::Suspect { id } => members.insert(id, MemberStatus::Suspect),
            MemberEvent::Down { id } | MemberEvent::Left { id } => members.remove(id),
            MemberEvent::Missed { .. } | _ => return Ok(()),
        };
    }
    same("its members to a subscriber", members, statuses(after))
}
