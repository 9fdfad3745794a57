//! The engines of `firedrill-drills`, with the simulator for any machine in [`event`].

pub mod event;

pub use firedrill_drills::engine::*;
pub use firedrill_world::Stats as RunStats;
