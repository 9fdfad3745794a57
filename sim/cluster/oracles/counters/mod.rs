//! Oracles of the counters.
//!
//! Spec: src/core/spec/gossip.md.

pub(super) mod cell_follows_boot;
pub(super) mod cell_single_writer;
pub(super) mod counter_bounded;
pub(super) mod counter_monotonic;
pub(super) mod counters_exact;

use super::subsystem::Subsystem;

pub(super) const SUBSYSTEM: Subsystem = Subsystem::Counters;
