//! Oracles: what must hold at every moment, whatever the drill does.
//!
//! An [`Oracle`] is one invariant of the spec in one file, in the folder of its subsystem: `node`, `gossip`, `counters`, `issuance` or
//! `netting`. The reference model of the API is in `model`. [`Oracles`] holds them all, and shows each handled input to those that
//! [watch for it](When). Shared data is kept once: [`World`] is the truth as the harness knows it, [`Tracker`](tracker::Tracker) is what the steps
//! showed.
//!
//! Order of calls: inform [`World`] first (a boot, a fault, a node down), then show the step with [`Oracles::after`]. At the end
//! [`Oracles::at_end`] checks every running node once more, in full, and evaluates the liveness oracles. The first [`Violation`](crate::outcome::Violation)
//! ends a run.
//!
//! Absent: expectations of a scenario (the drill has those), and any time limit that the spec does not set. A panic is
//! reported by the harness under [`no_alarm::RULE`].
//!
//! Spec: src/core/spec/gossip.md, Rules for hard cases; Bounds after a heal. Each rule names its own place in it.

pub(crate) mod all;
mod counters;
mod gossip;
mod issuance;
pub(crate) mod model;
mod netting;
pub(crate) mod node;
pub(crate) mod promises;
mod rule;
mod set;
pub(crate) mod subsystem;
#[cfg(test)]
pub(crate) mod testing;

pub use self::all::{Oracles, RULES, UnknownOracle};
pub use self::node::{no_alarm, progress};
#[doc(hidden)]
pub use self::promises::page::promises_page;
pub use self::rule::{Oracle, Rule, When};
pub use crate::truth::agreement::{self, Nodes};
pub use crate::truth::broken::Broken;
pub use crate::truth::world::{self, World};
pub use crate::truth::{all_rows, bounds, clocks, closing, sight, tracker};
