//! Campaigns: the random drills of many seeds on several threads, and one report, whatever is drilled.
//!
//! A back end [draws](Draws) drills and tests them. `play` hands out the seeds and gathers a [`Report`]. Failed seeds are then
//! grouped by cause, and one of each group is shrunk. Reports of shards merge.

mod causes;
mod evidence;
mod exits;
mod failed;
mod finding;
mod generator;
mod hindsight;
mod kept;
mod play;
mod promises;
mod rate;
mod report;
mod storage;
mod survival;
mod tested;
mod unchecked;
mod witness;

pub(crate) use self::causes::{Causes, Suspect};
pub(crate) use self::evidence::untested;
pub(crate) use self::failed::CauseGroup;
pub use self::failed::{Failed, Found};
pub(crate) use self::finding::{Draft, name, origin};
pub use self::finding::{RecordedFinding, look};
pub use self::generator::{Draws, Generator, Prober, Steered, Stops, Tester, Wait};
pub use self::hindsight::Hindsight;
pub use self::kept::Kept;
pub(crate) use self::play::{Economy, Played, play_economically};
pub use self::play::{Job, Plan, Progress, Wish, play};
pub(crate) use self::promises::PromiseRow;
#[doc(hidden)]
pub use self::promises::{PromiseOutcome, PromiseResult, Promises, Timing};
pub(crate) use self::rate::{measure, seeds_unmeasured};
#[doc(hidden)]
pub use self::report::INPUTS_TIMES_MEDIAN;
pub(crate) use self::report::{CRASH_POINT, PROGRESS};
pub use self::report::{FORMAT, GOALS_FROM_SEEDS, MergeError, Report, Terms, Totals};
pub use self::storage::StorageFaults;
pub(crate) use self::survival::{Counts, Standing, Survival};
pub(crate) use self::tested::Attempt;
pub use self::tested::{Coverage, Reach, Tested};
pub(crate) use self::unchecked::{Gap, KeptDrill};
pub(crate) use self::witness::ControlResult;
pub use crate::output::page::campaign::page;
