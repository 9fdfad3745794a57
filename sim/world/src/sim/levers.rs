//! What faults do to a simulation: the levers of [`Sim`].
//!
//! A fault is numbered when it is applied, and marked once it changed anything. Some do so at once (a
//! boot), the others later and where they act: in the network, on arrival, with the first input that a pause
//! keeps or that reads a changed clock.
//!
//! Absent: targets that are not resolved, and how long a fault stands. Whoever pulls a lever knows both.

use std::collections::VecDeque;
use std::net::SocketAddr;

use firedrill_machine::simulation::{DiskHealth, FaultId, Vacancy};
use firedrill_machine::{Duration, HostIx, Input, Instant, Source};

use super::under_way::Packet;
use super::{Sim, host_number};
use crate::clock::HostClock;
use crate::faults::{Fault, Way};
use crate::host::HostState;
use crate::network::{LinkSpec, Sieve};
use crate::observer::Observer;
use crate::queue::What;
use crate::service::{Service, Uses};

impl<M: Uses<S>, S: Service> Sim<M, S> {
    /// Numbers a fault that the caller applies.
    pub fn new_fault(&mut self) -> FaultId {
        self.faults.add()
    }

    /// The fault changed something.
    pub fn mark(&mut self, fault: FaultId) {
        self.faults.mark(fault);
    }

    /// Whether the fault changed anything so far.
    pub fn had_effect(&self, fault: FaultId) -> bool {
        self.faults.had_effect(fault)
    }

    /// Applies a fault now.
    pub fn apply(&mut self, fault: &Fault, observer: &mut impl Observer<M, S>) -> FaultId {
        self.apply_common(fault, observer)
    }

    /// As [`Sim::apply`], for a cluster that knows faults of its own. Those are only numbered: the caller does them, and says by
    /// [`Sim::mark`] whether they changed anything.
    pub fn apply_common<O>(&mut self, fault: &Fault<O>, observer: &mut impl Observer<M, S>) -> FaultId {
        let id = self.new_fault();
        // What is not done by then has an effect later, if at all.
        let done = match fault {
            Fault::Kill(host) => self.kill(*host, observer),
            Fault::Stop(host) => self.stop(*host, observer),
            Fault::Start { host, wall_step_us, addr, lose_disk } => {
                self.restart(*host, (*wall_step_us, *addr, *lose_disk), id, observer)
            }
            Fault::Resume(host) => self.resume(*host),
            Fault::Unblock(ways) => self.unblock(ways),
            Fault::Release(ways) => self.release(ways),
            Fault::Sift { ways, kind, how, stands } => self.sift(ways, (*how, kind), *stands, id),
            Fault::Pause(host) => {
                self.pause(*host, id);
                false
            }
            Fault::Block(ways) => {
                self.block(ways, id);
                false
            }
            Fault::Hold(ways) => {
                self.hold(ways, id);
                false
            }
            Fault::Link(ways, spec) => {
                self.set_links(ways, spec, id);
                false
            }
            Fault::Corrupt(ways, rate_ppm) => {
                self.corrupt(ways, *rate_ppm, id);
                false
            }
            Fault::ClockStep { host, by_us } => {
                self.step_clock(*host, *by_us, id);
                false
            }
            Fault::ClockRate { host, rate_ppm } => {
                self.set_clock_rate(*host, *rate_ppm, id);
                false
            }
            Fault::ClockFreeze { host, frozen } => {
                self.freeze_clock(*host, *frozen, id);
                false
            }
            Fault::Disk { host, disk } => {
                self.set_disk(*host, *disk, id);
                false
            }
            Fault::Replay { from, to, captured, only, count } => {
                self.replay((*from, *to), *captured, only, *count, id);
                false
            }
            Fault::Own(_) => false,
        };
        if done {
            self.mark(id);
        }
        id
    }

    /// Asks a process to end, or does so when it resumes if it is paused. True when it runs at all.
    fn stop(&mut self, host: HostIx, observer: &mut impl Observer<M, S>) -> bool {
        match self.state(host) {
            HostState::Down => return false,
            HostState::Up => {
                self.ask_to_stop(host_number(host.0), observer);
            }
            HostState::Paused => {
                let slot = &mut self.hosts[host.0];
                slot.backlog.push_back(What::Stop(slot.boot));
            }
        }
        true
    }

    /// Whether the process of a host has ended, and its machine still has a page cache to lose.
    #[doc(hidden)]
    pub fn is_vacant(&self, host: HostIx) -> bool {
        M::HAS_FILE_SYSTEM
            && self.hosts.get(host.0).is_some_and(|slot| slot.running.is_none() && slot.has_power)
    }

    /// The newest durable record of a host.
    #[doc(hidden)]
    pub fn last_record(&self, host: HostIx) -> Option<&M::Record> {
        self.hosts.get(host.0)?.disk.durable().last()
    }

    /// Power loss. True when the host had anything to lose.
    fn kill(&mut self, host: HostIx, observer: &mut impl Observer<M, S>) -> bool {
        let had_power = self.vacate(host, true, observer);
        if had_power {
            self.hosts[host.0].has_power = false;
        }
        had_power
    }

    /// Ends the process of a host abruptly, if it has one. True when it had one, or was vacant.
    fn vacate(&mut self, host: HostIx, cuts_power: bool, observer: &mut impl Observer<M, S>) -> bool {
        if self.state(host) != HostState::Down {
            self.end(host.0, false, observer);
        } else if !self.is_vacant(host) {
            return false;
        }

        if let Some(record) = self.last_record(host) {
            let slot = &self.hosts[host.0];
            let now = slot.clock.read(self.now).instant;
            M::update_record(record, Vacancy { host, now, health: slot.health.0, cuts_power });
        }
        true
    }

    /// Boots a host, otherwise than it was where that is given. One that runs loses power first.
    fn restart(
        &mut self,
        host: HostIx,
        (wall_step_us, addr, lose_disk): (Option<i64>, Option<SocketAddr>, bool),
        fault: FaultId,
        observer: &mut impl Observer<M, S>,
    ) -> bool {
        self.vacate(host, false, observer);
        let lost = lose_disk && self.lose_disk(host);
        if let Some(by_us) = wall_step_us {
            self.step_clock(host, by_us, fault);
            self.restart_machine(host);
        }
        if let Some(addr) = addr {
            self.set_addr(host, addr);
        }
        self.start(host, observer) || lost
    }

    /// Boots a host that is down, and handles its first input. False when it is up or unknown.
    fn start(&mut self, host: HostIx, observer: &mut impl Observer<M, S>) -> bool {
        if host.0 >= self.hosts.len() || self.state(host) != HostState::Down {
            return false;
        }
        self.make(host.0);
        self.dispatch(host_number(host.0), Input::Boot, observer);
        true
    }

    /// Gives a host another address, for its next boot. A running process does not move.
    fn set_addr(&mut self, host: HostIx, addr: SocketAddr) {
        if let Some(slot) = self.hosts.get_mut(host.0) {
            slot.addr = addr;
            self.directory.set(host_number(host.0), addr);
        }
    }

    /// Holds execution. The fault has an effect with the first input or timer it keeps.
    fn pause(&mut self, host: HostIx, fault: FaultId) {
        if self.state(host) == HostState::Up {
            self.hosts[host.0].paused = Some(fault);
        }
    }

    /// Goes on: what was kept is due now, in order. True when the host was paused.
    fn resume(&mut self, host: HostIx) -> bool {
        if self.state(host) != HostState::Paused {
            return false;
        }
        let slot = &mut self.hosts[host.0];
        slot.paused = None;
        for what in slot.backlog.drain(..) {
            self.queue.push(self.now, host_number(host.0), what);
        }
        true
    }

    /// Cuts these ways once more. A pair is open when nobody blocks it.
    fn block(&mut self, ways: &[Way], fault: FaultId) {
        for (from, to) in ways {
            self.net.block(from.0, to.0, fault);
        }
    }

    /// Takes every block off these ways. True when there was one on any.
    fn unblock(&mut self, ways: &[Way]) -> bool {
        ways.iter().fold(false, |any, (from, to)| self.net.unblock(from.0, to.0) || any)
    }

    /// Keeps what is sent on these ways from now on.
    fn hold(&mut self, ways: &[Way], fault: FaultId) {
        for (from, to) in ways {
            self.net.hold(from.0, to.0, fault);
        }
    }

    /// Ends the holds of these ways: what was kept is sent now, in order. True when any pair was held.
    fn release(&mut self, ways: &[Way]) -> bool {
        let mut any = false;
        for (from, to) in ways {
            let Some(held) = self.net.release(from.0, to.0) else { continue };
            any = true;
            self.let_go((*from, *to), held);
        }
        any
    }

    /// Sends what was kept. What another hold is for is kept again, in order.
    fn let_go(&mut self, (from, to): Way, held: VecDeque<Packet<M::Message>>) {
        for packet in held {
            self.tap_released(from.0, to.0, &packet.message);
            self.launch(packet, host_number(to.0));
        }
    }

    /// Cuts or holds frames of one kind on these ways, or ends that. True when it ended anything.
    fn sift(&mut self, ways: &[Way], sieve: (Sieve, &'static str), stands: bool, fault: FaultId) -> bool {
        let mut any = false;
        for (from, to) in ways {
            if stands {
                self.net.sift(from.0, to.0, sieve, fault);
            } else if let Some(held) = self.net.unsift(from.0, to.0, sieve) {
                any = true;
                self.let_go((*from, *to), held);
            }
        }
        any
    }

    /// Makes these ways behave so from now on.
    fn set_links(&mut self, ways: &[Way], spec: &LinkSpec, fault: FaultId) {
        for (from, to) in ways {
            self.net.set_rules(from.0, to.0, spec, fault);
        }
    }

    /// Flips a bit in so many frames of a million on these ways.
    fn corrupt(&mut self, ways: &[Way], rate_ppm: u32, fault: FaultId) {
        for (from, to) in ways {
            self.net.corrupt(from.0, to.0, rate_ppm, fault);
        }
    }

    /// Steps a host's wall clock.
    fn step_clock(&mut self, host: HostIx, by_us: i64, fault: FaultId) {
        self.change_clock(host, fault, Duration::ZERO, |clock, now| clock.step(now, by_us));
    }

    /// The machine of a host that is down restarts, and with it the clock that tells how long it has been running.
    fn restart_machine(&mut self, host: HostIx) {
        if let Some(slot) = self.hosts.get_mut(host.0) {
            slot.clock.restart_machine(self.now);
        }
    }

    /// Runs both of a host's clocks at this rate.
    fn set_clock_rate(&mut self, host: HostIx, rate_ppm: u32, fault: FaultId) {
        let felt_after = Duration::from_micros(1);
        self.change_clock(host, fault, felt_after, |clock, now| clock.set_rate(now, rate_ppm));
    }

    /// Stops a host's wall clock, or lets it go on.
    fn freeze_clock(&mut self, host: HostIx, frozen: bool, fault: FaultId) {
        let felt_after = Duration::from_micros(1);
        self.change_clock(host, fault, felt_after, |clock, now| clock.freeze(now, frozen));
    }

    /// Changes how a host's disk treats writes.
    fn set_disk(&mut self, host: HostIx, mut health: DiskHealth, fault: FaultId) {
        if M::HAS_FILE_SYSTEM {
            self.hosts.get_mut(host.0).into_iter().for_each(|slot| slot.health = (health, Some(fault)));
            self.change_machine(host, |machine| machine.disk_changed(health, Some(fault)));
            if let DiskHealth::Full(latency) | DiskHealth::Unsynced(latency) = health {
                health = DiskHealth::Answers(latency);
            }
        }
        let Some(slot) = self.hosts.get_mut(host.0) else { return };
        for at in slot.disk.set_health(self.now, health, Some(fault)) {
            self.queue.push(at, host_number(host.0), What::Persisted(slot.boot));
        }
    }

    /// Does something to a machine from outside, and wakes it. False when the host is down.
    #[doc(hidden)]
    pub fn change_machine(&mut self, host: HostIx, change: impl FnOnce(&mut M)) -> bool {
        let Some(slot) = self.hosts.get_mut(host.0) else { return false };
        let Some(machine) = &mut slot.running else { return false };
        change(machine);
        (slot.wake, slot.must_wake) = (None, true);
        let at_once = slot.clock.read(self.now).instant;
        self.schedule_wake(host_number(host.0), Some(at_once));
        true
    }

    /// Replaces the disk of a host that is down by an empty one. True when there was anything on it.
    fn lose_disk(&mut self, host: HostIx) -> bool {
        self.state(host) == HostState::Down && self.hosts.get_mut(host.0).is_some_and(|slot| slot.disk.lose())
    }

    /// A new stranger, brought in by a fault. The fault has an effect when a message of it is handled.
    pub fn stranger(&mut self, fault: FaultId) -> Source {
        self.strangers.push(fault);
        Source(host_number(self.hosts.len() + self.strangers.len() - 1))
    }

    /// A stranger sends this to a host, `after` from now plus the shortest latency. No link rule applies.
    pub fn inject(&mut self, from: Source, to: HostIx, after: Duration, message: M::Message) {
        let slot = self.packets.insert(Packet { from, refused: false, message });
        let at = self.now.after(after).after(self.stranger_latency);
        self.queue.push(at, host_number(to.0), What::Deliver(slot));
    }

    /// Captured frames from one host to another in a span of the run, of these kinds (of all when empty), the earliest `count`.
    pub fn captured(
        &self,
        from: HostIx,
        to: HostIx,
        span: (Duration, Duration),
        only: &[&'static str],
        count: usize,
    ) -> Vec<M::Message> {
        let Some(capture) = &self.capture else { return Vec::new() };
        let is_meant = |frame: &&M::Message| only.is_empty() || only.contains(&M::frame_kind(frame));
        capture.find(from.0, to.0, span).filter(is_meant).take(count).cloned().collect()
    }

    /// A stranger sends captured frames again.
    fn replay(
        &mut self,
        (from, to): Way,
        captured: (Duration, Duration),
        only: &[&'static str],
        count: usize,
        fault: FaultId,
    ) {
        let stranger = self.stranger(fault);
        for frame in self.captured(from, to, captured, only, count) {
            self.inject(stranger, to, Duration::ZERO, frame);
        }
    }

    /// The last captured frame to a host.
    pub fn captured_last(&self, to: HostIx) -> Option<M::Message> {
        self.capture.as_ref()?.last(to.0).cloned()
    }

    fn change_clock(
        &mut self,
        host: HostIx,
        fault: FaultId,
        felt_after: Duration,
        change: impl FnOnce(&mut HostClock, Instant) -> bool,
    ) {
        let Some(slot) = self.hosts.get_mut(host.0) else { return };
        if change(&mut slot.clock, self.now) {
            slot.clock_faults.push((fault, self.now.after(felt_after)));
            // A live wake-up was computed at the old rate.
            if (slot.wake.take().is_some() || M::HAS_WALL_TIMERS)
                && let Some(machine) = &slot.running
            {
                slot.must_wake |= M::HAS_WALL_TIMERS;
                let at_once = M::HAS_WALL_TIMERS.then(|| slot.clock.read(self.now).instant);
                let deadline = at_once.or_else(|| machine.next_wake());
                self.schedule_wake(host_number(host.0), deadline);
            }
        }
    }

    /// Marks the clock faults that an input handled now has felt.
    pub(crate) fn feel_clock_faults(&mut self, index: usize) {
        let (now, log) = (self.now, &mut self.faults);
        self.hosts[index].clock_faults.retain(|(fault, felt_from)| {
            let felt = now >= *felt_from;
            if felt {
                log.mark(*fault);
            }
            !felt
        });
    }
}
