//! Oracles of a node as a whole.

pub mod no_alarm;
pub mod progress;

use super::subsystem::Subsystem;

pub(super) const SUBSYSTEM: Subsystem = Subsystem::Node;
