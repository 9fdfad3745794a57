//! How the steps of the nodes change the facts.

use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Window;
use firedrill_core::netting::machine::Call;
use firedrill_core::node::Node;
use firedrill_core::wire::Reject;

use super::{Facts, Lease, Process, Tracer};
use crate::engine::{Cause, Step};
use crate::oracles::promises::episode::Change;
use crate::oracles::promises::host_set::HostSet;
use crate::oracles::promises::settings::millis;
use crate::oracles::subsystem::Subsystem;
use crate::scenario::model::HostIx;
use crate::truth::look::Changed;

/// A refutation can raise an incarnation by this much above the clock, and a restart within that time has to refute it again.
const REFUTATION_LEAD: Duration = millis(1_100);
/// An increment is traced only while the tables of counters have room.
const COUNTERS_TRACED_MAX: usize = 32;

/// Which promises a step may have affected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::oracles::promises) enum Affected {
    None,
    Only(Subsystem),
    All,
}

impl Affected {
    fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::None, one) | (one, Self::None) => one,
            _ if self == other => self,
            _ => Self::All,
        }
    }
}

impl Process {
    /// Whether it has begun to write a row of its own since its tip last rose.
    pub(in crate::oracles::promises) fn has_tried_to_seal(&self) -> bool {
        self.sealing_at.is_some_and(|at| at > self.tip_rose_at)
    }
}

impl Facts {
    #[inline(always)]
    pub(in crate::oracles::promises) fn stepped(&mut self, step: &Step<'_>, changed: Changed) -> Affected {
        let mut affected = Affected::None;

        let is_new = self.is_new_boot(step, changed);
        if is_new
            || changed.view
            || matches!(step.cause, Cause::Command(_) | Cause::Call(_, Call::SetNodes(_)))
        {
            affected = self.follow_membership(step, is_new);
        }
        if changed.news {
            affected = affected.and(self.follow_events(step));
        }
        if changed.document {
            self.hosts[step.host.0].process.counter_names = step.node.document().counters.len();
        }
        if changed.document
            && self.increment.as_ref().is_some_and(|tracer| !tracer.reached.contains(step.host))
        {
            affected = affected.and(self.follow_increment(step));
        }
        if self.settings.issuance.is_some() || !self.hosts[step.host.0].process.is_ready {
            affected = affected.and(self.follow_state(step, changed));
        }
        affected
    }

    /// A command can reach a node before the step that boots it.
    pub(in crate::oracles::promises) const fn is_new_boot(&self, step: &Step<'_>, changed: Changed) -> bool {
        (changed.boot || matches!(step.cause, Cause::Boot)) && !self.running.contains(step.host)
    }

    fn hosts_of<'a>(&self, ids: impl Iterator<Item = &'a NodeId>) -> HostSet {
        ids.filter_map(|id| self.host_of(id)).collect()
    }

    pub(in crate::oracles::promises) fn host_of(&self, id: &NodeId) -> Option<HostIx> {
        self.ids.iter().position(|known| known == id).map(HostIx)
    }

    fn boot(&mut self, host: HostIx) {
        let now = self.now;
        let plain = if self.hosts[host.0].boots == 0 { Change::Join(host) } else { Change::Start(host) };
        let change = self.hosts[host.0].next_boot.take().unwrap_or(plain);
        self.record(change);

        self.has_right_clocks &= !matches!(change, Change::Reboot(..) | Change::Other);
        self.has_moved |= matches!(change, Change::Move(_) | Change::Other);
        self.running = self.running.with(host);

        let state = &mut self.hosts[host.0];
        state.boots += 1;
        state.last_ending_at = state.process.stopped_at.or(state.process.down_at);
        state.last_downtime = state.process.down_at.map(|down_at| now.since(down_at));
        state.process = Process { booted_at: now, awake_since: now, tip_rose_at: now, ..Process::default() };
    }

    #[inline(never)]
    fn follow_membership(&mut self, step: &Step<'_>, is_new: bool) -> Affected {
        let host = step.host;
        let mut affected = Affected::None;

        if is_new {
            self.boot(host);
        }
        if let Cause::Command(command) = step.cause {
            affected = self.follow_command(step, command);
        }

        if is_new || matches!(step.cause, Cause::Call(..)) {
            let owners = step.node.netting().map(|netting| self.hosts_of(netting.placement().nodes().iter()));
            self.hosts[host.0].process.owners = owners.unwrap_or_default();
            affected = Affected::All;
        }

        let view = self.hosts_of(step.node.peers_in_view().map(|(id, _)| id)).with(host);
        let process = &mut self.hosts[host.0].process;
        if view == process.view {
            return affected;
        }

        if view.len() > 1 && process.view.len() <= 1 {
            process.met_peer_at = Some(self.now);
        }
        process.view = view;

        self.update_agreement();
        Affected::All
    }

    fn follow_command(&mut self, step: &Step<'_>, command: &Command) -> Affected {
        let host = step.host;

        match command {
            Command::Increment { counter, .. } => {
                let counters = &step.node.document().counters;
                let process = &mut self.hosts[host.0].process;
                process.counter_names = counters.len();
                process.has_refused_counter = !counters.contains_key(counter);
                if process.has_refused_counter || counters.len() > COUNTERS_TRACED_MAX {
                    return Affected::Only(Subsystem::Counters);
                }

                // A counter that has saturated changes no more.
                let is_free = self.increment.as_ref().is_none_or(|tracer| self.is_finished(tracer));
                let total = step.node.counter(counter);
                if !is_free || total == u64::MAX {
                    return Affected::None;
                }

                self.increment = Some(self.tracer(host, (counter.clone(), total)));
                return Affected::Only(Subsystem::Counters);
            }
            Command::Leave => {
                self.hosts[host.0].process.goodbye_at.get_or_insert(self.now);
            }
            Command::PauseIssuance { paused } if *paused != self.process(host).is_issuance_paused => {
                self.record(if *paused { Change::PauseIssuance(host) } else { Change::ResumeIssuance(host) });
                self.hosts[host.0].process.is_issuance_paused = *paused;
                self.hosts[host.0].changed_at = self.now;
            }
            Command::ConfirmClock if !self.has_right_clocks => self.record(Change::ConfirmClock(host)),
            Command::PauseIssuance { .. }
            | Command::ConfirmClock
            | Command::Seeds(_)
            | Command::AcceptLoss => {
                return Affected::None;
            }
        }
        Affected::All
    }

    fn tracer<T>(&self, origin: HostIx, value: T) -> Tracer<T> {
        Tracer { at: self.now, origin, reached: HostSet::default().with(origin), value }
    }

    /// A node can hold the window already, from another issuer.
    fn trace_row(&self, origin: HostIx, window: Window) -> Tracer<Window> {
        let holders = self.running.iter().filter(|host| self.process(*host).lease.tip >= Some(window));
        let reached = holders.fold(HostSet::default().with(origin), HostSet::with);

        Tracer { reached, ..self.tracer(origin, window) }
    }

    /// Whether a tracer has reached every node, or a fault has made it meaningless.
    fn is_finished<T>(&self, tracer: &Tracer<T>) -> bool {
        self.running.minus(tracer.reached).is_empty()
            || self.settled_since().is_none_or(|since| tracer.at <= since)
    }

    #[inline(never)]
    fn follow_increment(&mut self, step: &Step<'_>) -> Affected {
        let Some(tracer) = &mut self.increment else { return Affected::None };
        let (counter, total) = &tracer.value;
        if step.node.counter(counter) < *total {
            return Affected::None;
        }

        tracer.reached = tracer.reached.with(step.host);
        Affected::Only(Subsystem::Counters)
    }

    #[inline(never)]
    fn follow_events(&mut self, step: &Step<'_>) -> Affected {
        let mut affected = Affected::None;

        for event in step.events {
            if let Event::Issuance(IssuanceEvent::Sealed { window, .. }) = event {
                self.hosts[step.host.0].process.sealed_at = Some(self.now);
                if self
                    .row
                    .as_ref()
                    .is_none_or(|tracer| self.is_finished(tracer) || tracer.at <= self.issuance.changed_at)
                {
                    self.row = Some(self.trace_row(step.host, *window));
                }
                affected = affected.and(Affected::Only(Subsystem::Issuance));
            } else if let Event::Refuted { .. } = event {
                self.calm_from = self.calm_from.max(self.now.after(REFUTATION_LEAD));
            } else if let Event::Outgrown { .. } = event {
                self.has_outgrown = true;
            } else if let Event::Rejected { reason: Reject::Mac, .. } = event {
                self.refused_mac_at = Some(self.now);
                affected = affected.and(Affected::Only(Subsystem::Gossip));
            }
        }
        affected
    }

    fn lease_of(&self, node: &Node) -> Lease {
        let Some(issuance) = node.issuance() else { return Lease::default() };
        let fold = issuance.spine().fold();

        Lease {
            holder: fold.lease.as_ref().and_then(|lease| self.host_of(&lease.holder)),
            is_issuer: issuance.role_at_last().is_issuer(),
            tip: fold.tip,
            reports_standstill: issuance.standstill().is_some(),
            lacks_rows: issuance.missing_rows() > 0,
        }
    }

    #[inline(always)]
    fn follow_state(&mut self, step: &Step<'_>, changed: Changed) -> Affected {
        let process = self.process(step.host);
        // A standstill begins with time alone.
        let may_stand_still =
            !process.lease.reports_standstill && self.now.since(process.tip_rose_at) > self.silence;
        let has_turned = changed.issuance || changed.boot || may_stand_still;
        if process.is_ready && !has_turned {
            return Affected::None;
        }

        let node = step.node;
        let has_caught_up = node.has_caught_up();
        let stands_by =
            node.issuance().is_none_or(|issuance| issuance.stands_by() && issuance.missing_rows() == 0);
        let is_ready = has_caught_up && stands_by;
        let lease = if has_turned { self.lease_of(node) } else { process.lease };

        let had_tried_to_seal = process.has_tried_to_seal();
        if node.issuance().is_some_and(|issuance| issuance.sealing_row().is_some()) {
            self.hosts[step.host.0].process.sealing_at = Some(self.now);
        }

        // The deadline of a standstill applies to an issuer once it has met its bad disk, which changes nothing else.
        let process = self.process(step.host);
        let has_met_bad_disk =
            self.hosts[step.host.0].has_unwritable_disk && process.has_tried_to_seal() && !had_tried_to_seal;
        let affected = if (has_caught_up, is_ready) != (process.has_caught_up, process.is_ready) {
            Affected::All
        } else if lease != process.lease || has_met_bad_disk {
            Affected::Only(Subsystem::Issuance)
        } else {
            return Affected::None;
        };

        if let Some(tracer) = self.row.as_mut().filter(|tracer| lease.tip >= Some(tracer.value)) {
            tracer.reached = tracer.reached.with(step.host);
        }

        let process = &mut self.hosts[step.host.0].process;
        if lease.tip > process.lease.tip {
            process.tip_rose_at = self.now;
        }
        if lease.is_issuer && !process.lease.is_issuer {
            process.promoted_at = Some(self.now);
        }
        if is_ready && !process.is_ready {
            process.ready_since = self.now;
        }
        process.has_caught_up = has_caught_up;
        process.is_ready = is_ready;
        process.lease = lease;
        affected
    }
}
