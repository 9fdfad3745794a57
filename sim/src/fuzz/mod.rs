//! Fuzzing: drills drawn from seeds, and campaigns of many of them.

mod campaign;
mod draw;
mod spare;
mod timed;

pub use self::campaign::{Found, Limits, Pace, Played, Progress, campaign, campaign_with};
pub use self::draw::{draw, faults};
pub(crate) use self::draw::{drawn, may_end_below_quorum};
pub(crate) use self::spare::spare;
pub(crate) use self::timed::Timed;
