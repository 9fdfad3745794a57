//! Campaigns: the random drills of many seeds on several threads, and one report, whatever is drilled.
//!
//! A back end [draws](Draws) drills and tests them. `play` hands out the seeds and gathers a [`Report`], and [`look`] shrinks the
//! first seed of each kind of failure. Reports of shards merge.

mod evidence;
mod finding;
mod generator;
mod kept;
mod page;
mod play;
mod report;
mod tested;
mod unchecked;
mod worker;

pub(crate) use self::evidence::untested;
pub use self::finding::{Finding, look};
pub(crate) use self::finding::{name, origin};
pub use self::generator::{Draws, Generator, PlaysBatch, Steered, Stops, Tester};
pub use self::kept::Kept;
pub use self::page::page;
pub use self::play::{Job, Plan, Progress, Wish, play};
pub(crate) use self::report::CRASH_POINT;
pub use self::report::{FORMAT, Failed, Found, GOALS_FROM_SEEDS, MergeError, Report, Terms, Totals};
pub use self::tested::{Coverage, Reach, Tested};
pub(crate) use self::unchecked::{Gap, KeptDrill};
