//! Fuzzing: drills drawn from seeds, and campaigns of many of them.

mod campaign;
mod draw;
mod drill;
mod programs;
mod spare;
mod stack;
mod timed;

pub use self::campaign::{Found, Limits, Pace, Played, Progress, campaign, campaign_with};
pub use self::draw::faults;
pub(crate) use self::draw::{GOES_DOWN, may_end_below_quorum};
pub use self::drill::draw;
pub(crate) use self::drill::drawn;
pub(crate) use self::spare::spare;
pub(crate) use self::stack::fit_to_stack;
pub(crate) use self::timed::Timed;
