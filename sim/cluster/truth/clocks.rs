//! How far the wall clocks of machines are from true time, and whether wrong ones may have outvoted the right ones.
//!
//! Read from the clocks that the engine gives a node with every input, never from the node's conclusions.
//!
//! A clock counts as right if it is off by at most a quarter of the shortest `silence_z`. One wrong clock misleads nobody; two
//! that are wrong in the same way, at once or while a reading of the first still counts, may confirm each other, and from then on
//! nothing is required of the tip.
//!
//! Spec: src/core/spec/issuance.md, The present.

use std::time::Duration;

use firedrill_core::config::IssuanceConfig;
use firedrill_core::issuance::window::{Window, Z};
use firedrill_core::time::{Instant, Now, micros};

use super::host::{Host, RATE_RIGHT_PPM};
use super::world::World;
use crate::engine::true_window;
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::model::HostIx;

/// A clock is right while it is off by at most this part of `silence_z`.
const RIGHT_WITHIN: u32 = 4;
/// Between the beginning of a window and the sealing of its row, and between two clocks that are right.
const WINDOWS_APART: u64 = 2;

/// So long after a host went down others may still go by what its clock showed.
const KNOWN_FOR: Duration = Duration::from_secs(60);

/// The wall clock of one host.
#[derive(Debug, Clone, Copy, Default)]
struct Clock {
    /// How far it was from true time at the host's last step, in microseconds.
    off_us: i64,
    /// How far it may be and count as right. Without an issuance any clock is right.
    off_max_us: u64,
    /// When the grace of the host's boot began, by its monotonic clock.
    booted_at: Instant,
    /// When the host's last step was, by the same clock.
    stepped_at: Instant,
    /// It was wrong before a boot had a present: then a node without peers has only its clock to go by.
    began_wrong: bool,
}

impl Clock {
    const fn is_right(&self) -> bool {
        self.off_us.unsigned_abs() <= self.off_max_us
    }
}

/// The wall clocks of all hosts.
#[derive(Debug, Clone, Default)]
pub struct Clocks {
    hosts: Vec<Clock>,
    /// What wrong clocks were off before a step, and when that was: peers go by their last reading for a while.
    former: Vec<(HostIx, Instant, i64)>,
    was_just_behind: bool,
    outvoted: bool,
    /// Two clocks were ahead at once, and most were wrong: the nearer of the two may have been the median.
    median_was_ahead: bool,
    /// How far two clocks may be apart and still agree, on the node that allows most.
    tolerated_us: u64,
}

impl Clocks {
    /// Before the first step.
    pub fn new(world: &World) -> Self {
        let off_max_us = |config: &IssuanceConfig| micros(config.silence_z.duration() / RIGHT_WITHIN);
        // A clock that is right by its own node's settings may still mislead a node that allows less.
        let allowed = || world.hosts().iter().flat_map(|host| &host.facts.issuance).map(off_max_us);
        let least = allowed().min();
        // Three quarters of a silence, and the age of a reading.
        let tolerated_us = allowed().max().unwrap_or(0) * u64::from(RIGHT_WITHIN);
        let clock = |host| Clock {
            off_max_us: strictest(world, HostIx(host)).and(least).unwrap_or(u64::MAX),
            ..Clock::default()
        };
        Self {
            hosts: (0..world.hosts().len()).map(clock).collect(),
            former: Vec::new(),
            was_just_behind: false,
            outvoted: false,
            median_was_ahead: false,
            tolerated_us,
        }
    }

    /// Takes the clocks of a step in.
    #[inline]
    pub fn note(&mut self, world: &World, host: HostIx, boots: bool, at: Instant, now: Now) {
        let clock = &mut self.hosts[host.0];
        // Without an issuance any clock is right.
        if clock.off_max_us == u64::MAX {
            return;
        }
        let since_start = i64::try_from(at.as_micros()).unwrap_or(i64::MAX);
        let off_us = now.wall.unix_micros() - WALL_AT_START.offset_micros(since_start).unix_micros();
        if !clock.is_right() && clock.off_us.abs_diff(off_us) > clock.off_max_us {
            self.former.push((host, at, clock.off_us));
        }
        clock.off_us = off_us;
        let before = std::mem::replace(&mut clock.stepped_at, now.instant);
        let was_held_early = || {
            let was_held = world
                .host(host)
                .resumed_at
                .is_some_and(|resumed| at.since(resumed) < now.instant.since(before));
            was_held
                && strictest(world, host)
                    .is_some_and(|config| before.since(clock.booted_at) <= config.boot_grace_z.duration())
        };
        // A node that was held in its grace has not accepted a time yet, and has its grace again.
        if boots || was_held_early() {
            clock.booted_at = now.instant;
        }
        if !clock.is_right() {
            self.note_wrong(world, host, at, now);
        }
    }

    #[inline(never)]
    fn note_wrong(&mut self, world: &World, host: HostIx, at: Instant, now: Now) {
        let clock = &mut self.hosts[host.0];
        let off_us = clock.off_us;
        self.was_just_behind |= off_us < 0 && off_us.unsigned_abs() <= self.tolerated_us / 2 * 3;
        let Some(config) = strictest(world, host) else { return };
        // A replica first reads its clock with the check that follows its grace.
        let first_reading = config.boot_grace_z.duration().saturating_add(config.check_z.duration());
        clock.began_wrong |= now.instant.since(clock.booted_at) <= first_reading;
        let alike_us = self.tolerated_us.max(2 * micros(config.silence_z.duration()));
        let alike = |(other, clock): (usize, &Clock)| {
            other != host.0
                && world.host(HostIx(other)).down_since().is_none_or(|down| at.since(down) <= KNOWN_FOR)
                && !clock.is_right()
                && clock.off_us.abs_diff(off_us) <= alike_us
        };
        // A reading counts for a silence, and may be a while in coming.
        self.former.retain(|(_, stepped, _)| micros(at.since(*stepped)) <= 2 * self.tolerated_us);
        let was_alike = |(other, _, was_us): &(HostIx, Instant, i64)| {
            *other != host && was_us.abs_diff(off_us) <= alike_us
        };
        self.outvoted |= self.hosts.iter().enumerate().any(alike) || self.former.iter().any(was_alike);
        let ahead = || self.hosts.iter().filter(|clock| !clock.is_right() && clock.off_us > 0).count();
        self.median_was_ahead = self.median_was_ahead || (ahead() > 1 && !self.most_are_right(world));
    }

    /// Whether a host's wall clock showed the time at its last step.
    pub fn is_right(&self, host: HostIx) -> bool {
        self.hosts[host.0].is_right()
    }

    /// Whether the running clocks are right, except for fewer than half of them. A single one cannot tell.
    pub fn most_are_right(&self, world: &World) -> bool {
        let (right, running) = self.right(world);
        right > 1 && right * 2 > running
    }

    /// Whether half of the clocks that run are right, or more.
    pub fn half_are_right(&self, world: &World) -> bool {
        let (right, running) = self.right(world);
        right * 2 >= running
    }

    /// Whether two clocks run, and one of them is right.
    pub(crate) fn is_one_against_one(&self, world: &World) -> bool {
        self.right(world) == (1, 2)
    }

    /// How many clocks that run are right, and how many run.
    fn right(&self, world: &World) -> (usize, usize) {
        let runs = |host: &HostIx| {
            let host = world.host(*host);
            host.running().is_some() && host.paused_since.is_none() && !host.facts.issuance.is_empty()
        };
        let running = || (0..self.hosts.len()).map(HostIx).filter(runs);
        (running().filter(|host| self.is_right(*host)).count(), running().count())
    }

    /// Whether a boot of this host began with a wrong clock.
    pub fn began_wrong(&self, host: HostIx) -> bool {
        self.hosts[host.0].began_wrong
    }

    /// Whether a wrong clock was ever behind by so little that a late reading of a right one agrees with it.
    pub(crate) const fn was_just_behind(&self) -> bool {
        self.was_just_behind
    }

    /// Whether two clocks were ever wrong alike at one time.
    pub const fn outvoted(&self) -> bool {
        self.outvoted
    }

    /// [`latest_window`], and half a silence more once the median may have been a wrong clock: a right one agrees with it up to
    /// three quarters of a silence, not one.
    pub(crate) fn latest_sealable(&self, host: &Host, config: &IssuanceConfig, at: Instant) -> Window {
        let more =
            if self.median_was_ahead { config.silence_z.0.div_ceil(2 * config.width.max(1)) } else { 0 };
        Window(latest_window(host, config, at).0 + more)
    }
}

/// Of the settings that a host has in its boots, those that allow a clock least.
fn strictest(world: &World, host: HostIx) -> Option<&IssuanceConfig> {
    world.host(host).facts.issuance.iter().min_by_key(|config| config.silence_z)
}

/// The latest window that the tip of a host may have reached at a moment of true time: one `silence_z` ahead, and another
/// one for each restart, with what clocks that count as right are off and what they gain.
pub fn latest_window(host: &Host, config: &IssuanceConfig, at: Instant) -> Window {
    let silence = config.silence_z.duration();
    let starts = u32::try_from(host.boots.len()).unwrap_or(u32::MAX);
    // A clock that runs fast takes the present of a node that is out of touch with it.
    let fast_ppm = host.fastest_rate_ppm.saturating_sub(RATE_RIGHT_PPM);
    let run = Duration::from_micros(at.as_micros());
    let gained = run.mul_f64(f64::from(fast_ppm) / f64::from(RATE_RIGHT_PPM)).saturating_add(run / 1000);
    let ahead = silence.saturating_mul(starts).saturating_add(silence / RIGHT_WITHIN).saturating_add(gained);
    Window(true_window(config, at).0 + Z::within(ahead).0 / config.width.max(1) + WINDOWS_APART)
}
