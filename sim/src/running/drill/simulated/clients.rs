//! The clients of a cluster under drills: whether they are served, and whether what they were told can be true.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, HostState, Instant};

use super::basis::READ_BACK;
use super::{Simulated, Turn};
use crate::model::clients::{self, Anomaly, Entry, HistoryError, Op, Reply};
use crate::model::record::{BrokenRule, EventKind};
use crate::model::scenario::{ANSWERS_CLIENTS, Action, CONVERGES, Workload};
use crate::model::text::say::time;
use crate::model::verdict::Cause;
use crate::running::drill::agenda::Agenda;
use crate::running::drill::levers::Levers;
use crate::running::drill::traffic::Traffic;
use crate::running::system::System;

/// Why the final reads are not over although nodes serve them. A correct system may need longer than the drill gives it.
fn unfinished(traffic: &Traffic) -> Option<&'static str> {
    let mut replies = traffic.reads_back().iter().filter_map(Entry::served);
    if traffic.workload() == Workload::Queue && replies.any(|reply| *reply != Reply::Value(None)) {
        Some(
            "the queue was not drained in time; raise `reads` in [clients], or `settle_within` in [liveness]",
        )
    } else if traffic.workload() == Workload::Lock && replies.any(|reply| *reply == Reply::Rejected) {
        Some("a lock was still busy at the end; leases have to be shorter than `settle_within` in [liveness]")
    } else {
        None
    }
}

impl<S: System> Simulated<'_, S> {
    /// Every client has its first turn.
    pub(in crate::running::drill) fn admit_clients(&mut self, agenda: &mut Agenda<Turn>) {
        let Some(traffic) = &self.traffic else { return };
        let (now, round) = (self.now(), traffic.round());
        (0..traffic.len()).for_each(|client| agenda.add(now, Turn { client, round }));
    }

    /// Whether so many nodes run that clients have to be answered.
    pub(in crate::running::drill) fn has_quorum(&self) -> bool {
        let (up, booted) = self.how_many();
        up >= S::quorum(booted)
    }

    /// How many nodes run, and how many ever did. Those that end by themselves are no part of the cluster.
    fn how_many(&self) -> (usize, usize) {
        let lost = self.lost_members();
        let hosts = (0..self.booted.len()).filter(|host| {
            self.booted[*host] && !lost.contains(&HostIx(*host)) && !self.role(HostIx(*host)).ends
        });
        let (up, hosts): (_, Vec<usize>) = (self.up(), hosts.collect());
        (hosts.iter().filter(|host| up.contains(host)).count(), hosts.len())
    }

    /// The nodes that run.
    pub(in crate::running::drill) fn up(&self) -> Vec<usize> {
        let is_up = |host: &usize| self.sim.state(HostIx(*host)) == HostState::Up;
        (0..self.booted.len()).filter(is_up).collect()
    }

    /// Everything that has to hold again does. That says little of a cluster that nobody brought back.
    pub(in crate::running::drill) fn tell_recovery(&mut self) {
        self.awaited.retain(|host| self.stopping.contains(host));
        let (recovered, (up, booted)) = (self.has_quorum(), self.how_many());
        self.tell(None, EventKind::Phase, || match up {
            0 if booted > 0 => "no node is up: nothing was left that could recover".to_owned(),
            _ if recovered => "the system has recovered".to_owned(),
            _ => format!("{up} of {booted} nodes are up: too few to have to answer clients"),
        });
    }

    /// Whether clients are answered again.
    ///
    /// # Errors
    /// Who is not.
    pub(in crate::running::drill) fn check_clients(&self) -> Result<(), Box<BrokenRule>> {
        let demands = self.has_quorum() && self.is_on(ANSWERS_CLIENTS);
        let Some(traffic) = self.traffic.as_ref().filter(|_| demands) else { return Ok(()) };
        let at = |moment: Instant| time(moment.since(Instant::ZERO));
        let since = at(self.last_fault);
        let seen = if let Some((host, since)) = traffic.silent() {
            let (name, since) = (self.scenario.name_of(host), at(since));
            let last = self.sim.machine(host).and_then(S::unserved);
            let last = last.map_or_else(String::new, |last| {
                let to_do = if self.settings.stack.driver.is_some() {
                    "reply \"refused\""
                } else {
                    "name it in `refused`"
                };
                format!("; it {last}; if that is a refusal, {to_do}")
            });
            if traffic.has_served(host) {
                format!(
                    "{name} has served clients before, and has neither served nor refused one since {since}{last}"
                )
            } else {
                format!("{name} has never served or refused a client{last}")
            }
        } else if let Some((client, host)) = traffic.unanswered(self.last_fault) {
            format!(
                "client {client} has had no answer to anything that it asked since {since}; its next request goes to {}{}",
                self.scenario.name_of(host),
                self.last_refusal(traffic)
            )
        } else if traffic.owes_a_write() {
            let refusal = self.last_refusal(traffic);
            format!("clients are answered, but no write has been acknowledged since {since}{refusal}")
        } else {
            return Ok(());
        };
        let violation = ANSWERS_CLIENTS.broken(self.now(), seen);
        let culprit = traffic.silent().map(|(host, _)| host);
        Err(Box::new(BrokenRule { liveness: true, culprit, ..violation }))
    }

    /// What came of the last request that was not carried out, where nodes know that.
    fn last_refusal(&self, traffic: &Traffic) -> String {
        let refusal = |host| Some((host, S::unserved(self.sim.machine(host)?)?));
        let Some((host, refusal)) = traffic.history().iter().rev().find_map(|asked| refusal(asked.host))
        else {
            return String::new();
        };
        let hint = if traffic.history().iter().any(Entry::has_written) {
            ""
        } else {
            "; no write was ever acknowledged, so the request may be wrong"
        };
        format!("; {} {refusal}{hint}", self.scenario.name_of(host))
    }

    /// Where no read ever saw what a client wrote, the file is more likely wrong than the system: shows the last answer.
    fn doubt_reads(&self, traffic: &Traffic) -> String {
        if !traffic.workload().is_register_or_set() {
            return String::new();
        }
        let history = traffic.history();
        let written = history.iter().filter_map(|it| Some((it.op.key(), it.op.written()?)));
        let written: BTreeSet<(u64, u64)> = written.collect();
        let reads = || {
            history.iter().filter_map(|it| {
                if let Some((_, Reply::Value(value))) = it.reply { Some((it.op.key(), value)) } else { None }
            })
        };
        let seen: BTreeSet<(u64, u64)> = reads()
            .filter_map(|(key, value)| Some((key, value?)))
            .filter(|read| written.contains(read))
            .collect();
        // A constant in every answer, such as a version, may be one of the values by chance.
        let how_many = match seen.len() {
            0 => "no read ever returned a written value",
            1 if reads().count() > 10 => "reads returned only one of the written values",
            _ => return String::new(),
        };
        let last_read = |it: &Entry| Some((it.host, S::last_read(self.sim.machine(it.host)?)?));
        history.iter().rev().find_map(last_read).map_or_else(String::new, |(host, read)| {
            format!(
                "; {how_many}, so check `write`, `read` and `value`: {} {read}",
                self.scenario.name_of(host)
            )
        })
    }

    /// Whether clients ask anything new.
    pub(in crate::running::drill) fn has_traffic(&self) -> bool {
        self.traffic.as_ref().is_some_and(|traffic| !traffic.is_resting())
    }

    /// Lets clients pause, so that a cluster can come to rest.
    pub(in crate::running::drill) fn rest_clients(&mut self) {
        self.traffic.iter_mut().for_each(|traffic| traffic.rest());
        if self.has_quorum() && self.is_on(ANSWERS_CLIENTS) {
            self.basis.checked.push(ANSWERS_CLIENTS.name.into());
        }
    }

    /// Has clients read every key once more; whether there is anything to wait for.
    pub(in crate::running::drill) fn read_back(&mut self) -> bool {
        let (has_quorum, mut up) = (self.has_quorum(), self.up());
        let Some(traffic) = &mut self.traffic else { return false };
        up.retain(|host| traffic.serves(*host));
        // Where nodes may differ for a while, one that is down may be the only one with a write.
        if up.is_empty() || traffic.is_eventual() && !has_quorum {
            self.miss_read_back();
            return false;
        }
        traffic.read_back(&up);
        true
    }

    fn miss_read_back(&mut self) {
        let why = if self.has_quorum() { "no node answers".to_owned() } else { self.who_is_down() };
        if self.is_on(ANSWERS_CLIENTS) {
            self.miss_for_outage(READ_BACK, why)
        } else {
            self.basis.skip(READ_BACK, why)
        }
    }

    /// Whether clients were told what is there, of everything that they ever asked for.
    ///
    /// # Errors
    /// What nobody tells them.
    pub(in crate::running::drill) fn check_read_back(&mut self) -> Result<(), Box<BrokenRule>> {
        let Some((key, host)) = self.traffic.as_ref().and_then(|traffic| traffic.unread()) else {
            if !self.basis.checked.contains(&READ_BACK.into()) {
                self.basis.checked.push(READ_BACK.into());
            }
            return Ok(());
        };
        if !self.has_quorum() || !self.is_on(ANSWERS_CLIENTS) {
            self.miss_read_back();
            return Ok(());
        }
        if let Some(why) = self.traffic.as_ref().and_then(unfinished) {
            self.basis.miss(READ_BACK, why.to_owned());
            return Ok(());
        }
        let who = host.map_or_else(
            || "nobody answers".to_owned(),
            |host| format!("{} does not answer", self.scenario.name_of(HostIx(host))),
        );
        let last = self.traffic.as_ref().map(|traffic| self.last_refusal(traffic)).unwrap_or_default();
        let seen = format!("in the final reads, {who} for key {key}{last}");
        Err(Box::new(BrokenRule { liveness: true, ..ANSWERS_CLIENTS.broken(self.now(), seen) }))
    }

    /// Whether all nodes have given the same answers, where they may differ for a while.
    ///
    /// # Errors
    /// Who still differs.
    pub(in crate::running::drill) fn check_convergence(&mut self) -> Result<(), Box<BrokenRule>> {
        let Some(traffic) = self.judged_traffic().filter(|traffic| traffic.is_eventual()) else {
            return Ok(());
        };
        let (workload, history, last) = (traffic.workload(), traffic.history(), traffic.reads_back());
        if !workload.is_register_or_set() && !traffic.is_read_back() {
            self.basis.miss(CONVERGES.name, "the final reads did not finish".to_owned());
            return Ok(());
        }
        let name = |host| self.scenario.name_of(host).to_owned();
        // The last writer wins by the wall clocks of many such stores.
        let has_right_clocks = self.has_right_clocks();
        match clients::judge_eventual(workload, history, last, has_right_clocks, &name) {
            Ok(()) => self.basis.checked.push(CONVERGES.name.into()),
            Err(HistoryError::Undecided(why)) => self.basis.miss(CONVERGES.name, why),
            Err(HistoryError::Broken(mut found)) => {
                found.but += &self.doubt_quorum(&found);
                return Err(Box::new(BrokenRule {
                    at_us: self.now().as_micros(),
                    liveness: true,
                    ..self.violation_of_history(traffic, *found)
                }));
            }
        }
        // Nothing overwrites an element of a set.
        if !has_right_clocks && workload == Workload::Register {
            let why = "a clock is wrong, so an older write may win".to_owned();
            self.basis.miss_by("rollback", why, Some(Cause::WrongClock));
        }
        Ok(())
    }

    /// A state machine that acknowledges a write alone has not lost it while that node is down, but has to say so.
    fn doubt_quorum(&self, found: &Anomaly) -> String {
        let down = found.hosts.iter().find(|host| self.sim.state(**host) == HostState::Down);
        match down {
            Some(host) if S::linux().is_none() => format!(
                "; {} is still down, so if only its disk has to keep a write, let `System::quorum` return the number of nodes",
                self.scenario.name_of(*host)
            ),
            Some(_) | None => String::new(),
        }
    }

    /// The traffic, if its history is to be judged.
    fn judged_traffic(&self) -> Option<&Traffic> {
        self.traffic.as_ref().filter(|traffic| self.is_on(traffic.invariant()) && self.lacks().is_none())
    }

    /// Whether the clocks of all hosts that may stamp a write are right. Those that only run checks or tests do not matter.
    fn has_right_clocks(&self) -> bool {
        let matters = |host: HostIx| !self.role(host).ends;
        let sets_a_clock = |action: &Action| {
            let named = action.args.hosts("target");
            (action.verb.name.starts_with("clock_") || action.args.offset_us("wall").is_some())
                && (named.is_empty() || named.iter().copied().any(matters))
        };
        self.scenario.hosts.iter().all(|host| host.wall_offset_us == 0)
            && !self.scenario.steps.iter().any(|step| sets_a_clock(&step.action))
    }

    pub(in crate::running::drill) fn keys_unread(&self) -> usize {
        self.traffic.as_ref().map_or(0, Traffic::keys_unread)
    }

    /// Whether they have.
    pub(in crate::running::drill) fn is_read_back(&self) -> bool {
        self.traffic.as_ref().is_none_or(|traffic| traffic.is_read_back())
    }

    /// Whether what clients were told can all be true.
    pub(in crate::running::drill) fn judge_history(&mut self) {
        let unchecked = |traffic: &Traffic| traffic.workload().unchecked(traffic.history());
        if let Some((check, why)) = self.traffic.as_ref().and_then(unchecked) {
            self.basis.skip(check, why);
        }
        self.note_unproven_losses();
        self.note_unserved_operations();
        let Some(traffic) = self.judged_traffic().filter(|traffic| !traffic.is_eventual()) else { return };
        let name = |host| self.scenario.name_of(host).to_owned();
        let invariant = traffic.invariant();
        match clients::judge(traffic.workload(), traffic.history(), traffic.reads_back(), &name) {
            Ok(()) => {}
            Err(HistoryError::Undecided(why)) => return self.basis.miss(invariant.name, why),
            Err(HistoryError::Broken(found)) => self.break_off(self.violation_of_history(traffic, *found)),
        }
        self.basis.checked.push(invariant.name.into());
    }

    /// Something else has ended the run. If the history was wrong before, that is the failure, unless it is known.
    pub(super) fn judge_history_so_far(&mut self) {
        let Some(traffic) = self.judged_traffic().filter(|traffic| !traffic.is_eventual()) else { return };
        let invariant = traffic.invariant().name;
        if self.events.violation.is_none() && !self.is_abandoned
            || self.basis.checked.contains(&invariant.into())
        {
            return;
        }

        let name = |host| self.scenario.name_of(host).to_owned();
        if let Err(HistoryError::Broken(found)) =
            clients::judge(traffic.workload(), traffic.history(), &[], &name)
        {
            let violation = self.violation_of_history(traffic, *found);
            if !self.is_known(&violation) {
                self.events.violation = None;
                self.break_off(violation);
                self.basis.checked.push(invariant.into());
            }
        }
    }

    fn violation_of_history(&self, traffic: &Traffic, mut found: Anomaly) -> BrokenRule {
        found.but += &self.doubt_reads(traffic);
        BrokenRule::of_history(traffic.invariant(), found, self.scenario)
    }

    /// Counts the elements of a drained queue that no client received.
    fn note_unproven_losses(&mut self) {
        let is_drained = |traffic: &&Traffic| traffic.workload() == Workload::Queue && traffic.is_read_back();
        let Some(traffic) = self.judged_traffic().filter(is_drained) else { return };
        let invariant = traffic.invariant().name;

        for _ in 0..clients::unproven_losses(traffic.history()) {
            let why = "an acknowledged element is lost, unless a dequeue with an unknown outcome took it; reply \"refused\" if a \
                       request was never sent";
            self.basis.miss_by(
                invariant,
                why.to_owned(),
                self.scenario.has_faults().then_some(Cause::UnknownAnswer),
            );
        }
    }

    /// A checker can fault only the operations that were served.
    fn note_unserved_operations(&mut self) {
        let Some(traffic) = self.judged_traffic() else { return };
        let history = traffic.history();
        let has_faults = self.scenario.has_faults();

        let mut compared = history.iter().filter(|entry| matches!(entry.op, Op::Cas { .. })).peekable();
        let is_never_compared = compared.peek().is_some() && compared.all(|entry| entry.served().is_none());

        // The last request of a client may still be under way.
        let mut clients = BTreeSet::new();
        let is_due = |entry: &&Entry| {
            // A client takes a new number after an unknown result.
            let client = entry.client % self.scenario.clients.count.max(1);
            !clients.insert(client) || entry.asked.after(self.scenario.clients.patience) < self.now()
        };
        let unknown = history.iter().rev().filter(is_due).filter(|entry| entry.reply.is_none()).count();

        if is_never_compared {
            let cause = has_faults.then_some(Cause::BlockedCheck);
            self.basis.miss_by("compare_and_set", "none was served".to_owned(), cause);
        }
        if !has_faults && self.orchestrator.is_some() {
            for _ in 0..unknown {
                self.basis.warn(
                    ANSWERS_CLIENTS.name,
                    "a request failed or timed out, without any fault".to_owned(),
                );
            }
        }
    }

    /// The history says nothing of a node that was asked, and served nobody.
    pub(super) fn miss_servers(&mut self) {
        let Some(traffic) = self.traffic.as_ref().filter(|_| self.orchestrator.is_some()) else { return };
        let asked: BTreeSet<HostIx> = traffic.history().iter().map(|entry| entry.host).collect();

        let lost = self.lost_members();
        for host in asked.into_iter().filter(|host| !traffic.has_served(*host) && !lost.contains(host)) {
            let why = format!("{} never served a client", self.scenario.name_of(host));
            if traffic.has_answered(host) {
                self.basis.warn(ANSWERS_CLIENTS.name, why);
            } else {
                let cause = self.gave_up.get(&host).copied();
                self.basis.miss_by(ANSWERS_CLIENTS.name, format!("{why}, and refused none"), cause);
            }
        }
    }
}
