//! The testbed under the names of release 0.1.0. Deprecated: nothing else in the workspace may depend on it.
//!
//! | here | use instead |
//! |---|---|
//! | [`engine::event`]: `Machine`, `EventSim`, `Observer` | `firedrill-world`; or `firedrill`, which adds scenario files, fuzzing and shrinking |
//! | every other module | `firedrill-drills`, whose modules these are |
//!
//! Absent: a simulator of its own. `EventSim` translates to `firedrill_world::Sim`, so a seed gives the same run in both.
//!
//! # Example
//!
//! The types of both packages are the same, so you can change one import at a time.
//!
//! ```
//! # #![allow(deprecated)]
//! let options: firedrill_drills::drill::RunOptions = firedrill_sim::drill::RunOptions::default();
//! ```

#![deprecated(
    note = "use firedrill or firedrill-world for your own machines, firedrill-drills for the cluster"
)]
#![allow(deprecated, reason = "the package uses its own items")]

pub mod engine;

pub use firedrill_drills::{
    artifact, digest, drill, explain, fuzz, oracles, outcome, refusal, replay, report, scenario, shrink,
};
