//! Ground truth: what really happened in a run, recorded once for all oracles.
//!
//! [`world`] has what the harness did and knows. [`tracker`] and [`all_rows`] have what the steps of nodes showed, and [`sight`] is
//! the view of one step that an oracle gets. [`bounds`] computes how long recovery may take.
//!
//! Absent: rules. Those are in [`oracles`](crate::oracles), and nothing here uses them.

pub mod agreement;
pub mod all_rows;
pub mod bounds;
pub(crate) mod broken;
pub mod clocks;
pub mod closing;
pub(crate) mod folds;
pub(crate) mod host;
pub(crate) mod look;
mod nature;
pub(crate) mod pattern;
pub(crate) mod peer;
pub(crate) mod plain_counters;
pub mod reach;
pub(crate) mod recount;
pub mod sight;
mod stray;
pub mod tracker;
mod ways;
pub mod world;
