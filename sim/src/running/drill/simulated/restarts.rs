//! Tells a service that has recovered from one that is between two exits of a crash loop.

use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use crate::model::record::BrokenRule;
use crate::model::scenario::STAYS_UP;

/// This many failing exits in a row, with no fault among them, are a crash loop.
const EXITS_IN_A_LOOP: u32 = 3;

/// A program has left its loop when it has run this many times as long as in any life of the loop.
const OUTLIVES: u32 = 2;

/// A program that waits for another service exits at once. If one fails repeatedly after it has started, its lives may differ widely.
const STARTED_AFTER: Duration = Duration::from_secs(1);
const SLOW_LOOP_PROBATION: Duration = Duration::from_secs(30);

/// Bounds on how long the next life is watched after an exit that a fault may explain. The life before may have lasted the whole drill.
const FOLLOW_UP_MIN: Duration = Duration::from_secs(5);
const FOLLOW_UP_MAX: Duration = Duration::from_secs(20);

/// The lives of one host's program.
#[derive(Debug, Clone, Default)]
pub(super) struct Lives {
    /// When the present life began. `None` while the program waits for its restart.
    pub(super) started: Option<Instant>,
    streak: Option<Streak>,
    /// How long to watch the present life, if the last one failed around a fault. That fault may have been a coincidence.
    follow_up: Option<Duration>,
}

/// Failing exits in a row, each of a life that no fault began or ended in.
#[derive(Debug, Clone)]
struct Streak {
    exits: u32,
    longest_life: Duration,
    last_exit: Instant,
    /// How the last one ended, in words that follow the name of the host.
    how: String,
}

impl Lives {
    /// The program has failed, and its supervisor will start it again.
    pub(super) fn fail(&mut self, now: Instant, last_fault: Instant, how: &str) {
        let life = self.started.map_or(Duration::ZERO, |started| now.since(started));
        let earlier = if self.may_continue_streak(now) { self.streak.take() } else { None };
        if self.started.take().is_none_or(|started| started < last_fault) {
            self.streak = earlier;
            self.follow_up = Some((life * OUTLIVES).clamp(FOLLOW_UP_MIN, FOLLOW_UP_MAX));
            return;
        }

        let longest_life = earlier.as_ref().map_or(Duration::ZERO, |streak| streak.longest_life).max(life);
        let exits =
            earlier.filter(|streak| streak.last_exit >= last_fault).map_or(0, |streak| streak.exits) + 1;
        self.streak = Some(Streak { exits, longest_life, last_exit: now, how: how.to_owned() });
        self.follow_up = None;
    }

    /// The program has ended with success, or for good.
    pub(super) fn end(&mut self) {
        *self = Self::default();
    }

    /// Time counts from zero again, and the exits of the set-up are forgotten.
    pub(super) fn begin_drill(&mut self) {
        *self = Self { started: self.started.map(|_| Instant::ZERO), ..Self::default() };
    }

    /// Whether it is too early to say that the program stays up.
    pub(super) fn is_on_probation(&self, now: Instant) -> bool {
        self.may_continue_streak(now) || self.follow_up.is_some_and(|time| !self.has_outlived(time, now))
    }

    fn has_outlived(&self, time: Duration, now: Instant) -> bool {
        self.started.is_some_and(|started| now.since(started) > time)
    }

    fn may_continue_streak(&self, now: Instant) -> bool {
        let Some(streak) = &self.streak else { return false };
        let is_slow_loop = streak.exits > 1 && streak.longest_life >= STARTED_AFTER;
        let at_least = if is_slow_loop { SLOW_LOOP_PROBATION } else { Duration::ZERO };
        !self.has_outlived((streak.longest_life * OUTLIVES).max(at_least), now)
    }

    /// The violation, if the loop has outlasted the time for recovery. Until then the program may be waiting for another service.
    pub(super) fn crash_loop(&self, host: HostIx, name: &str, deadline: Instant) -> Option<BrokenRule> {
        let Streak { exits, last_exit, how, .. } = self.streak.as_ref()?;
        if *exits < EXITS_IN_A_LOOP || *last_exit < deadline {
            return None;
        }

        let fact = format!(
            "{name} is crash-looping, and {how}; it has failed {exits} times in a row without a fault"
        );
        let contradiction = "a service has to stay up once faults are over".to_owned();
        Some(BrokenRule { liveness: true, contradiction, ..STAYS_UP.broken(*last_exit, fact).by(host) })
    }
}
