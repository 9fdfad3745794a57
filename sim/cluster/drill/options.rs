//! The options of a run, and the errors that prevent one.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use firedrill::drill::Branch;

use crate::engine::turmoil::TurmoilOptions;
use crate::oracles::UnknownOracle;
use crate::sabotage::Sabotage;
use crate::scenario::engines::{EngineKind, Wire};

/// How to run a scenario.
#[derive(Debug, Clone)]
pub struct RunOptions {
    /// The seed; the scenario's own when `None`.
    pub seed: Option<u64>,
    /// Which engine.
    pub engine: EngineKind,
    /// What crosses the event engine's network; fast where no verb needs bytes when `None`.
    pub wire: Option<Wire>,
    /// The tick length on turmoil, in milliseconds.
    pub tick_ms: u64,
    /// What the cluster lacks, if anything.
    pub sabotage: Option<&'static Sabotage>,
    /// Keep a mark of each event, to find the first that differs.
    pub keep_trail: bool,
    /// Keep the faults as they are applied.
    pub keep_schedule: bool,
    /// Report what this event was, counted from 0.
    pub tell_event: Option<usize>,
    /// Keep a timeline.
    pub timeline: bool,
    /// The run fails after this many handled inputs: a cluster that endlessly exchanges messages never ends by itself.
    /// Sent data counts too, by its size ([`effort`](crate::outcome::effort)). Each call of a client raises the limit by a few inputs.
    pub inputs_max: Option<u64>,
    /// Gives the run another future from a moment on.
    pub branch: Option<Branch>,
    /// Ends the run soon after it becomes true.
    pub cancel: Option<Arc<AtomicBool>>,
}

impl Default for RunOptions {
    fn default() -> Self {
        Self {
            seed: None,
            engine: EngineKind::Event,
            wire: None,
            tick_ms: TurmoilOptions::default().tick_ms,
            sabotage: None,
            keep_trail: false,
            keep_schedule: false,
            tell_event: None,
            timeline: true,
            inputs_max: None,
            branch: None,
            cancel: None,
        }
    }
}

/// Why there is no outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RunError {
    /// The run was asked to end.
    #[error("cancelled at {at_ms} ms of the run")]
    Cancelled {
        /// How far it had come, in milliseconds.
        at_ms: u64,
    },
    /// A verb of the scenario acts on bytes, and fast mode has none.
    #[error(
        "scenario {scenario:?} needs real bytes (a byte-level verb, or hosts with different secrets or cluster names): use --wire full"
    )]
    NeedsBytes {
        /// The scenario's name.
        scenario: String,
    },
    /// The scenario turns an oracle off that does not exist.
    #[error("scenario {scenario:?}, [oracles] off: {problem}")]
    Oracle {
        /// The scenario's name.
        scenario: String,
        /// Which.
        problem: UnknownOracle,
    },
}

/// What an engine says of itself in an outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EngineLabel {
    /// `event` or `turmoil`.
    pub engine: &'static str,
    /// `fast` or `full` on the event engine.
    pub wire: Option<&'static str>,
    /// The tick length on turmoil, in milliseconds.
    pub tick_ms: Option<u64>,
}
