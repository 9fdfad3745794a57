//! Conversions between the time and randomness of the simulator and of the cluster: the same numbers, in two packages
//! that do not know each other.

use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, Now, WallTime};

/// A moment of the simulator, for the cluster.
pub(crate) const fn instant(at: firedrill_world::Instant) -> Instant {
    Instant::from_micros(at.as_micros())
}

/// A reading of a wall clock, for the cluster.
pub(super) const fn wall(wall: firedrill_world::WallTime) -> WallTime {
    WallTime::from_unix_micros(wall.unix_micros())
}

/// Both clocks of a host, for the cluster.
pub(super) const fn now(now: firedrill_world::Now) -> Now {
    Now { instant: instant(now.instant), wall: wall(now.wall) }
}

/// A seed of the simulator, for the cluster.
pub(super) fn seed(seed: &firedrill_world::Seed) -> Seed {
    Seed::from_bytes(seed.to_bytes())
}

/// A moment of the cluster, for the simulator.
pub(crate) const fn world_instant(at: Instant) -> firedrill_world::Instant {
    firedrill_world::Instant::from_micros(at.as_micros())
}
