//! The clocks, as the driver sees them.
//!
//! The core never reads a clock; its two clocks come from here. A simulation injects its own, to step, freeze or skew
//! a node's time.
//!
//! A monotonic clock must include the time during which the machine was suspended: a promise of the fence expires
//! meanwhile, and a holder that does not notice would seal beside its successor. On Linux, tokio's clock stops during
//! suspension, so [`SystemClock`] adds the missing time. tokio's timers stop too, so a wake-up is late, by no more
//! than the sleep that was under way, and the core reads the clock again before it acts.
//!
//! Absent: time that a virtual machine misses while it is saved and restored; its kernel knows no more about it than
//! this process.

use std::time::{Duration, SystemTime};

use firedrill_core::time::{Instant, Now, WallTime, micros};
use firedrill_io::suspended_so_far;

/// A source of time for a node.
pub trait Clock: Send + 'static {
    /// Both clocks at this moment. The monotonic one must never go back. Any thread that gives the node a command also
    /// calls this, so a simulated clock must not depend on the runtime that is current there.
    fn now(&self) -> Now;

    /// How long tokio's timer has to run for `span` to pass on this monotonic clock: `span` itself, unless the clock
    /// runs fast or slow. If the answer is too short, the only cost is an early wake-up.
    fn timer(&self, span: Duration) -> Duration {
        span
    }
}

/// The process's clocks since this value was created: tokio's (which tests may pause) plus the time that the machine
/// was suspended, and the system's wall clock.
///
/// Suspension is counted on Linux and Android. Elsewhere the monotonic clock is tokio's, and fencing guarantees
/// nothing on a machine that may be suspended.
#[derive(Debug, Clone, Copy)]
pub struct SystemClock {
    origin: tokio::time::Instant,
    /// How long the machine had been suspended at the origin.
    suspended: Duration,
}

impl SystemClock {
    /// A clock whose monotonic origin is now.
    pub fn new() -> Self {
        Self { suspended: suspended_so_far(), origin: tokio::time::Instant::now() }
    }

    /// The monotonic reading, if the machine has been suspended for `suspended` in total.
    fn instant(&self, suspended: Duration) -> Instant {
        let missed = suspended.saturating_sub(self.suspended);
        Instant::from_micros(micros(self.origin.elapsed().saturating_add(missed)))
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Now {
        #[expect(
            clippy::disallowed_methods,
            reason = "the one place where a production node reads the wall clock"
        )]
        let wall = SystemTime::now();
        Now { instant: self.instant(suspended_so_far()), wall: wall_time(wall) }
    }
}

/// A system time in the core's format; a clock before 1970 reads negative.
fn wall_time(time: SystemTime) -> WallTime {
    let signed = |span: Duration| i64::try_from(span.as_micros()).unwrap_or(i64::MAX);
    WallTime::from_unix_micros(match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => signed(since),
        Err(before) => -signed(before.duration()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wall_time_reads_on_both_sides_of_the_epoch() {
        let at = |offset: i64| {
            let span = Duration::from_micros(offset.unsigned_abs());
            let time = if offset < 0 { SystemTime::UNIX_EPOCH - span } else { SystemTime::UNIX_EPOCH + span };
            wall_time(time).unix_micros()
        };
        assert_eq!([at(0), at(1_500), at(-1_500)], [0, 1_500, -1_500]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_monotonic_clock_follows_tokios_paused_time() {
        let clock = SystemClock::new();
        let before = clock.now().instant;
        tokio::time::advance(Duration::from_secs(3600)).await;
        assert_eq!(clock.now().instant.since(before), Duration::from_secs(3600));
    }

    #[tokio::test(start_paused = true)]
    async fn time_in_which_the_machine_was_suspended_counts() {
        let clock = SystemClock::new();
        let hour = Duration::from_secs(3600);
        assert_eq!(clock.instant(clock.suspended), Instant::ZERO);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(clock.instant(clock.suspended + hour).since(Instant::ZERO), hour + Duration::from_secs(1));
    }
}
