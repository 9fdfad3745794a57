//! Plays a scenario with a system, and judges it.
//!
//! Call [`run_drill`], as in [the example on the front page](crate#example).
//!
//! A run has two phases. In the *drill*, up to the scenario's time limit, steps fire. Then the faults that still stand end,
//! and the cluster has to *recover*: every invariant of that sort has to hold within a bound, and to go on so. A broken
//! invariant ends a run at once; a failed expectation does not.
//!
//! A run is decided by scenario, seed and system alone. Whatever happens at one moment happens in the order in which it was
//! scheduled.

mod aftermath;
mod agenda;
mod branch;
mod conductor;
mod driver;
mod events;
mod expect;
mod first_start;
mod hold;
mod levers;
mod nodes;
mod options;
mod play;
mod recorder;
mod repeat;
mod settings;
mod simulated;
mod snapshot;
mod standing;
mod targets;
#[cfg(test)]
pub(crate) mod tests;
mod traffic;
mod vacuous;
mod watch;
mod watchdog;
#[cfg(test)]
mod windows;

pub use agenda::{Agenda, Place, Task};
pub use branch::Branch;
pub use conductor::{Conductor, Script};
#[doc(hidden)]
pub use driver::{Driver, Random};
pub(crate) use driver::{Play, random_drills, recovery, surveyed, words_for_drawing};
#[doc(hidden)]
pub use events::Events;
pub use expect::{Decision, Demand, Expectations, Witnesses};
pub use levers::{Levers, Run, Trace};
#[doc(hidden)]
pub use play::{Unplayed, Unseen};
pub use play::{check_drill, is_outcome};
pub use repeat::Parting;
pub(crate) use repeat::parting;
pub(crate) use settings::{HOW_TO_GET_TURMOIL, NO_TURMOIL};
#[doc(hidden)]
pub use snapshot::Snapshot;
pub(crate) use snapshot::{alike_until, first_influence};
pub use standing::{Standing, Token};
pub use targets::Hosts;
pub(crate) use targets::NO_NODE;
#[doc(hidden)]
pub use watchdog::Pulse;
pub(crate) use watchdog::is_stuck;

#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::{check, run, run_twice};
pub use options::Options;
#[doc(hidden)]
pub use recorder::Recorder;
#[doc(hidden)]
pub use vacuous::warn_of_early_expectations;

pub use crate::frontend::library::{Judgement, Outcome, judge_drill, run_drill, run_drill_twice};
#[doc(inline)]
pub use crate::model::record::{Beliefs, Change, Conclusion, FailureKind, Firing, Mark};
