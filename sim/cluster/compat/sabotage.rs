//! Measures how many seeds it takes until a drill notices that a guard is off.

pub use crate::backend::detection::{Caught, SEEDS_MAX, STARTS, measure, table};
pub use crate::fuzz::profiles::profile_of;
