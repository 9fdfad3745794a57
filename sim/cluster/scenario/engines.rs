//! What a scenario knows about the engines that run it: their names, and the time at which they start.

use std::time::Duration;

use firedrill_core::time::WallTime;
use serde::{Deserialize, Serialize};

/// The wall clock of a host without offset at true time zero: 2026-01-01T00:00:00Z, the same on every engine.
pub const WALL_AT_START: WallTime = WallTime::from_unix_ms(1_767_225_600_000);

/// Which engine runs a scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EngineKind {
    /// The event queue.
    Event,
    /// The production node on turmoil.
    Turmoil,
}

impl EngineKind {
    /// Its name in files, flags and reports.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Event => "event",
            Self::Turmoil => "turmoil",
        }
    }
}

/// What crosses the network of the event engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wire {
    /// Messages as values.
    Fast,
    /// Real bytes, MACs and modelled connections.
    Full,
}

/// The `netting.takeover_after_ms` of drills.
pub(crate) const TAKEOVER_AFTER: Duration = Duration::from_secs(5);
