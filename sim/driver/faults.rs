//! What each fault does on this engine.

use firedrill::system::Simulator as _;
use firedrill_world::{Fault, FaultId, HostClock, HostIx, HostState, Instant, Machine, Observer, Sieve, Way};

use crate::messages::Filter;
use crate::simulator::Turmoil;
use crate::tcp::without_message_faults;

impl<M: Machine + 'static> Turmoil<M> {
    /// Returns whether the fault has had its effect at once. Otherwise it is marked when it first affects a task, a packet or a write.
    pub(crate) fn inject_fault(
        &mut self,
        fault: &Fault,
        id: FaultId,
        observer: &mut dyn Observer<M>,
    ) -> bool {
        let hold = Filter { how: Sieve::Hold, kind: None, fault: id };

        match *fault {
            Fault::Kill(host) => return self.cut_power(host, observer),
            Fault::Stop(host) => return self.stop(host),
            Fault::Start { host, wall_step_us, addr: None, lose_disk } => {
                self.restart(host, lose_disk, observer);
                self.change_clock(host, id, |clock, now| clock.step(now, wall_step_us.unwrap_or(0)));
                return true;
            }
            Fault::Pause(host) => {
                if self.state(host) == HostState::Up {
                    self.world.lock().hosts[host.0].pause = Some(id);
                }
            }
            Fault::Resume(host) => {
                let was_paused = self.state(host) == HostState::Paused;
                self.world.lock().resume(host);
                return was_paused;
            }
            Fault::Disk { host, disk } => {
                let mut world = self.world.lock();
                if let Some(stalled) = world.hosts[host.0].drive.set_health(disk, id) {
                    world.wake(host, stalled);
                }
            }

            Fault::ClockStep { host, by_us } => {
                self.change_clock(host, id, |clock, now| clock.step(now, by_us))
            }
            Fault::ClockRate { host, rate_ppm } => {
                self.change_clock(host, id, |clock, now| clock.set_rate(now, rate_ppm))
            }
            Fault::ClockFreeze { host, frozen } => {
                self.change_clock(host, id, |clock, now| clock.freeze(now, frozen))
            }

            Fault::Block(ref ways) => {
                ways.iter().for_each(|(from, to)| self.world.lock().tcp.links.block(from.0, to.0, id))
            }
            Fault::Unblock(ref ways) => {
                let mut was_blocked = false;
                for (from, to) in ways {
                    was_blocked |= self.world.lock().tcp.links.unblock(from.0, to.0);
                }
                return was_blocked;
            }
            Fault::Corrupt(ref ways, rate_ppm) => {
                ways.iter()
                    .for_each(|(from, to)| self.world.lock().tcp.links.corrupt(from.0, to.0, rate_ppm, id));
            }
            Fault::Link(ref ways, ref spec) => {
                for &(from, to) in ways {
                    self.world.lock().tcp.links.set_rules(from.0, to.0, &without_message_faults(spec), id);
                    self.bench.borrow_mut().messages.set_spec((from, to), spec, id);
                }
            }

            Fault::Hold(ref ways) => self.add_filters(ways, hold),
            Fault::Release(ref ways) => return self.remove_filters(ways, hold),
            Fault::Sift { ref ways, kind, how, stands } => {
                let filter = Filter { how, kind: Some(kind), fault: id };
                if !stands {
                    return self.remove_filters(ways, filter);
                }
                self.add_filters(ways, filter);
            }

            Fault::Start { addr: Some(_), .. } | Fault::Replay { .. } => {
                unreachable!("the testbed refuses these steps on turmoil")
            }
            Fault::Own(none) => match none {},
        }
        false
    }

    /// Returns whether a machine was running, or about to.
    fn cut_power(&mut self, host: HostIx, observer: &mut dyn Observer<M>) -> bool {
        let was_up = self.processes[host.0].is_up;
        self.kill_process(host, true);

        let mut world = self.world.lock();
        world.hosts[host.0].has_power = false;
        if let Some(fault) = world.hosts[host.0].drive.lose_power() {
            world.faults.mark(fault);
        }
        drop(world);

        if was_up {
            self.note_end(host, false, observer);
        }
        was_up
    }

    fn kill_process(&mut self, host: HostIx, has_lost_power: bool) {
        let mut world = self.world.lock();
        world.forget_process(host);
        world.close_all(host, has_lost_power);
        drop(world);

        self.sim.crash(self.addresses[host.0].ip());
    }

    fn restart(&mut self, host: HostIx, loses_disk: bool, observer: &mut dyn Observer<M>) {
        if self.processes[host.0].is_up {
            self.cut_power(host, observer);
        } else {
            // The driver of a machine that has departed may still be syncing. The page cache outlives it.
            self.kill_process(host, false);
        }

        if loses_disk {
            self.world.lock().hosts[host.0].drive.erase();
        }
        self.sim.bounce(self.addresses[host.0].ip());
        self.note_start(host);
    }

    fn stop(&mut self, host: HostIx) -> bool {
        if !self.processes[host.0].is_up {
            return false;
        }

        let node = &mut self.bench.borrow_mut().nodes[host.0];
        match &node.handle {
            Some(handle) => handle.stop(),
            None => node.must_stop = true,
        }
        self.world.lock().needs_step = true;
        true
    }

    fn change_clock(
        &mut self,
        host: HostIx,
        fault: FaultId,
        change: impl FnOnce(&mut HostClock, Instant) -> bool,
    ) {
        let world = &mut *self.world.lock();
        if !change(&mut world.hosts[host.0].clock, world.now) {
            return;
        }
        self.processes[host.0].clock_faults.push(fault);

        // Timers are scheduled in true time, so each has to compute its moment again from the changed clock.
        for timer in world.take_timers(host) {
            world.wake(host, timer);
        }
    }

    fn add_filters(&self, ways: &[Way], filter: Filter) {
        ways.iter().for_each(|way| self.bench.borrow_mut().messages.add_filter(*way, filter));
    }

    fn remove_filters(&self, ways: &[Way], like: Filter) -> bool {
        let world = &mut *self.world.lock();
        let messages = &mut self.bench.borrow_mut().messages;

        let mut has_removed = false;
        for &(from, to) in ways {
            has_removed |= messages.remove_filter(world.now, (from, to), like, &mut world.faults);
            if self.machines[to.0].is_none() {
                messages.empty_inbox(to);
            } else if messages.has_due(world.now, to) {
                world.wake_driver(to);
            }
        }
        has_removed
    }
}
