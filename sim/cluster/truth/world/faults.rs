//! What each fault changes in the world.

use std::time::Duration;

use firedrill_core::time::Instant;
use firedrill_world::Sieve;

use super::{Boot, CLOCK_OFF_MAX_US, Host, RATE_RIGHT_PPM, World};
use crate::engine::event::strangers::replay_lasts;
use crate::engine::{Fault, OwnFault};
use crate::scenario::model::{DiskHealth, FloodKind, HostIx};
use crate::truth::bounds::strange_for;
use crate::truth::nature::{delay_max, is_calm, is_departure_or_return, turned_back};
use crate::truth::ways::{Closed, Harm};

impl World {
    /// A fault was applied, or undone. Kills, stops and boots are also reported by the methods above.
    pub fn fault_applied(&mut self, at: Instant, fault: &Fault) {
        if self.disturbs(fault) {
            self.first_fault.get_or_insert(at);
            self.only_departures &= is_departure_or_return(fault);
        }
        self.strays.stirred(at, fault, |host| self.hosts[host.0].peer);
        self.stirred_at = at;
        if let Some(host) = turned_back(fault) {
            self.reuse_allowed = true;
            self.history.backward_clock = true;
            self.hosts[host.0].turned_back = true;
        }
        if let Fault::ClockStep { host, .. }
        | Fault::ClockRate { host, .. }
        | Fault::Start { host, wall_step_us: Some(_), .. } = fault
        {
            // Of two hosts with one id, the clock that is behind will show what the other did at its boot.
            self.reuse_allowed |= self.hosts_of(self.hosts[host.0].peer).len() > 1;
        }
        match fault {
            Fault::Kill(_) | Fault::Own(OwnFault::Store(_)) => {}
            Fault::Disk { disk, .. } => self.promises_lost |= matches!(disk, DiskHealth::Unsynced(_)),
            Fault::Stop(host) => {
                let host = &mut self.hosts[host.0];
                host.departs = host.running().is_some();
                let history = self.history(at);
                let knows_at = |boot: &Boot| boot.at.after(strange_for(&history, boot.boot == 0));
                let fresh = |host: &Host| host.running().is_some_and(|boot| knows_at(boot) >= at);
                self.history.left |= self.hosts.iter().any(fresh);
                self.last_goodbye = Some(at);
            }
            Fault::Start { host, wall_step_us, addr, lose_disk } => {
                self.promises_lost |= *lose_disk;
                self.machine_restarted |= wall_step_us.is_some();
                let host = &mut self.hosts[host.0];
                host.clock_wrong |= wall_step_us.is_some_and(|by_us| by_us.unsigned_abs() > CLOCK_OFF_MAX_US);
                if let Some(addr) = addr.filter(|addr| *addr != host.facts.addr) {
                    let before = std::mem::replace(&mut host.facts.addr, addr);
                    host.moved = true;
                    if self.seeds_by_name {
                        self.history.seeds_moved = true;
                        let seeds = self.hosts.iter_mut().flat_map(|host| &mut host.facts.seeds);
                        seeds.filter(|seed| **seed == before).for_each(|seed| *seed = addr);
                    }
                }
            }
            Fault::Pause(host) => {
                self.changes += 1;
                self.hosts[host.0].paused_since = Some(at);
            }
            Fault::Resume(host) => {
                self.changes += 1;
                self.healed_at = Some(at);
                let host = &mut self.hosts[host.0];
                if let Some(since) = host.paused_since.take() {
                    self.history.pause_longest = self.history.pause_longest.max(at.since(since));
                    host.held_for = at.since(since);
                    host.resumed_at = Some(at);
                }
            }
            Fault::Block(pairs) => self.ways.close(at, pairs, Closed::Cut),
            Fault::Hold(pairs) => self.ways.close(at, pairs, Closed::Held),
            Fault::Unblock(pairs) => {
                self.healed_at = Some(at);
                self.open(at, pairs, Closed::Cut);
            }
            Fault::Release(pairs) => {
                // What is let loose at one moment arrives in order, a microsecond apart; nobody sends a frame a
                // millisecond.
                let spread = self.open(at, pairs, Closed::Held) / 1000;
                self.stale_at = self.stale_at.max(Some(at.after(spread)));
            }
            // Whoever misses one kind of frame may miss what matters.
            Fault::Sift { ways, kind, how, stands: true } => {
                self.ways.close(at, ways, Closed::For(*how, kind))
            }
            Fault::Sift { ways, kind, how, stands: false } => {
                let longest = self.open(at, ways, Closed::For(*how, kind));
                if *how == Sieve::Hold {
                    self.stale_at = self.stale_at.max(Some(at.after(longest / 1000)));
                }
            }
            Fault::Link(pairs, spec) => {
                self.ways.harm(pairs, Harm::Worse, *spec != self.net);
                self.frame_delay(delay_max(spec));
                self.history.loss_ppm = self.history.loss_ppm.max(spec.loss_ppm);
            }
            Fault::Own(OwnFault::HalfOpen(_)) => self.history.half_open = true,
            Fault::Own(OwnFault::Secrets { host, signs, accepts }) => {
                self.secrets.replace(at, *host, signs, accepts);
                // A connection whose frames are refused carries nothing, either.
                self.history.half_open = true;
            }
            Fault::ClockRate { host, rate_ppm } => {
                let host = &mut self.hosts[host.0];
                host.slowest_rate_ppm = host.slowest_rate_ppm.min(*rate_ppm);
                host.fastest_rate_ppm = host.fastest_rate_ppm.max(*rate_ppm);
                host.clock_wrong |= *rate_ppm != RATE_RIGHT_PPM;
            }
            Fault::ClockStep { host, by_us } => {
                self.hosts[host.0].stepped_at = Some(at);
                self.hosts[host.0].clock_wrong |= by_us.unsigned_abs() > CLOCK_OFF_MAX_US;
            }
            Fault::ClockFreeze { host, .. } => self.hosts[host.0].clock_wrong = true,
            Fault::Replay { count, .. } => self.replayed(at, *count),
            // A host that boots meanwhile has cut these connections.
            Fault::Own(OwnFault::Flood { garbage: FloodKind::Captured, .. }) => self.replayed(at, 1),
            Fault::Corrupt(pairs, rate_ppm) => {
                self.ways.harm(pairs, Harm::Spoils, *rate_ppm > 0);
                self.history.loss_ppm = self.history.loss_ppm.max(*rate_ppm);
            }
            Fault::Own(OwnFault::Forge { .. } | OwnFault::Flood { .. }) => self.history.strangers = true,
        }
    }

    /// This many old frames are sent again. Over connections the sender has to dial first, which costs a round trip,
    /// and sends one frame after another.
    fn replayed(&mut self, at: Instant, count: usize) {
        self.history.replayed = true;
        let sent = self.frame_delay_max.saturating_mul(2).saturating_add(replay_lasts(count));
        self.stale_at = self.stale_at.max(Some(at.after(sent)));
    }

    /// These ways are no longer closed so; how long the longest of them was.
    fn open(&mut self, at: Instant, pairs: &[(HostIx, HostIx)], how: Closed) -> Duration {
        let longest = self.ways.open(at, pairs, how);
        self.history.partition_longest = self.history.partition_longest.max(longest);
        longest
    }

    /// Whether a fault gives anybody a reason to suspect. The first boot of a host does not.
    fn disturbs(&self, fault: &Fault) -> bool {
        match fault {
            Fault::Start { host, .. } => !self.hosts[host.0].boots.is_empty(),
            Fault::Link(_, spec) => !is_calm(&self.hosts, spec),
            Fault::Resume(_)
            | Fault::Unblock(_)
            | Fault::Release(_)
            | Fault::Sift { stands: false, .. }
            | Fault::Disk { .. }
            | Fault::Own(OwnFault::Store(_)) => false,
            Fault::ClockRate { rate_ppm, .. } => *rate_ppm != RATE_RIGHT_PPM,
            Fault::Kill(_)
            | Fault::Stop(_)
            | Fault::Pause(_)
            | Fault::Block(_)
            | Fault::Hold(_)
            | Fault::Sift { stands: true, .. }
            | Fault::ClockStep { .. }
            | Fault::ClockFreeze { .. }
            | Fault::Replay { .. }
            | Fault::Corrupt(..)
            | Fault::Own(
                OwnFault::HalfOpen(_)
                | OwnFault::Forge { .. }
                | OwnFault::Flood { .. }
                | OwnFault::Secrets { .. },
            ) => true,
        }
    }
}
