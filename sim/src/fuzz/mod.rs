//! Fuzzing: drills drawn from seeds, and campaigns of many of them.

mod campaign;
mod draw;

pub(crate) use self::campaign::Generator;
pub use self::campaign::{Found, Limits, Pace, Played, Progress, campaign, campaign_with};
pub use self::draw::draw;
