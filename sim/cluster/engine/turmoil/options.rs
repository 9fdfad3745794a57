//! The settings of the turmoil engine.

use crate::sabotage::Sabotage;

/// What may differ between two runs of one cluster, besides the seed.
#[derive(Debug, Clone, Copy)]
pub struct TurmoilOptions {
    /// Length of a tick, in whole milliseconds; 0 counts as 1. The cost is per tick; tests that check times use 1,
    /// bulk runs use 10.
    pub tick_ms: u64,
    /// What the cluster lacks, if anything.
    pub sabotage: Option<&'static Sabotage>,
    /// Keep frames as they are sent. Without it [`Fault::Replay`](crate::engine::Fault::Replay) finds nothing.
    pub keep_frames: bool,
}

impl Default for TurmoilOptions {
    fn default() -> Self {
        Self { tick_ms: 1, sabotage: None, keep_frames: false }
    }
}
