//! How a scenario is played, and how far its run has come.

use std::time::Duration;

use firedrill_world::Instant;

use super::branch::Branch;

/// How to play a scenario.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// The seed; the scenario's own when `None`.
    pub seed: Option<u64>,
    /// Keep what happened, in words.
    pub story: bool,
    /// Keep every frame, and what nodes held for true.
    pub trace: bool,
    /// Keep every input, to compare two runs.
    pub marks: bool,
    /// The run fails after so many inputs: a cluster that talks itself to death never ends by itself.
    pub inputs_max: Option<u64>,
    /// Gives the run another future from a moment on.
    pub branch: Option<Branch>,
}

impl Options {
    /// Whether a run with these options has every detail that `other` asks for.
    pub(crate) fn keeps_all_of(self, other: Self) -> bool {
        self.story >= other.story && self.trace >= other.trace && self.marks >= other.marks
    }

    /// Keeps everything that people are shown of a run.
    pub const TOLD: Self =
        Self { seed: None, story: true, trace: true, marks: false, inputs_max: None, branch: None };
}

/// How far a run has come.
#[derive(Debug, Default)]
pub(super) struct Phases {
    /// When the drill was over.
    pub(super) drill_end: Option<Instant>,
    /// How long the cluster may take to recover after the last fault.
    pub(super) within: Duration,
    /// Whether the invariants of a recovered cluster held.
    pub(super) has_settled: bool,
    /// How long it took.
    pub(super) recovered: Option<Duration>,
}

/// How many inputs the hosts may handle in this time before a run counts as a livelock.
pub(super) const fn inputs_in(time: Duration, hosts: usize) -> u64 {
    const PER_HOST_AND_SECOND: u64 = 20_000;
    time.as_secs().saturating_mul(hosts as u64 * PER_HOST_AND_SECOND)
}
