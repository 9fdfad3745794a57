//! Simulated time: handed in, never read.
//!
//! An [`Instant`] is true time, or a reading of one host's monotonic clock. A [`WallTime`] is a reading of a wall clock,
//! which may step in either direction.
//!
//! Absent: any way to ask what time it is.

pub use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A point in true time, in microseconds since the run began; or on a host's monotonic clock, since its process started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
pub struct Instant(u64);

impl Instant {
    /// When the run began, or the process started.
    pub const ZERO: Self = Self(0);
    /// A point no run reaches (584,000 years).
    pub const FAR_FUTURE: Self = Self(u64::MAX);

    /// The point so many microseconds after the beginning.
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Microseconds since the beginning.
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// This point moved later by `by`; stops at [`Instant::FAR_FUTURE`].
    #[must_use]
    pub const fn after(self, by: Duration) -> Self {
        Self(self.0.saturating_add(micros(by)))
    }

    /// The time since `earlier`; zero when `earlier` is not earlier.
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

/// A duration in whole microseconds; stops at `u64::MAX` (584,000 years).
pub const fn micros(duration: Duration) -> u64 {
    duration.as_secs().saturating_mul(1_000_000).saturating_add(duration.subsec_micros() as u64)
}

/// A reading of the wall clock, in microseconds since the Unix epoch. May be negative, may go back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
pub struct WallTime(i64);

impl WallTime {
    /// What a right wall clock shows when a run begins: 2026-01-01T00:00:00Z.
    pub const AT_START: Self = Self::from_unix_ms(1_767_225_600_000);

    /// A reading `micros` after (or, negative, before) the Unix epoch.
    pub const fn from_unix_micros(micros: i64) -> Self {
        Self(micros)
    }

    /// A reading `ms` milliseconds after the Unix epoch.
    pub const fn from_unix_ms(ms: i64) -> Self {
        Self(ms.saturating_mul(1000))
    }

    /// Microseconds since the Unix epoch.
    pub const fn unix_micros(self) -> i64 {
        self.0
    }

    /// Whole milliseconds since the Unix epoch, rounded down.
    pub const fn unix_ms(self) -> i64 {
        self.0.div_euclid(1000)
    }

    /// This reading moved later by `micros`, or earlier when negative.
    #[must_use]
    pub const fn offset_micros(self, micros: i64) -> Self {
        Self(self.0.saturating_add(micros))
    }
}

/// Both clocks of one host at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Now {
    /// The monotonic clock: for intervals and timeouts.
    pub instant: Instant,
    /// The wall clock: may be wrong, and may step.
    pub wall: WallTime,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_stops_at_the_ends() {
        assert_eq!(Instant::FAR_FUTURE.after(Duration::from_secs(1)), Instant::FAR_FUTURE);
        assert_eq!(Instant::ZERO.since(Instant::from_micros(5)), Duration::ZERO);
        assert_eq!(WallTime::from_unix_micros(-1).unix_ms(), -1);
        assert_eq!(WallTime::from_unix_ms(i64::MAX).unix_micros(), i64::MAX);
    }
}
