//! Back ends: what the command needs from whatever it drills.
//!
//! The command, campaigns, artifacts and all formats exist once. A [`Backend`] reads the files that are meant for it, and gives a
//! [`Drill`] for each. Playing one gives an [`Outcome`].
//!
//! These traits serve the back ends of this repository, and change with them. To drill something of your own, implement
//! [`System`](crate::running::system::System).

mod drill;
mod halt;
mod outcome;
mod source;
mod traced;
mod trial;

pub use self::drill::{Drill, Focus, Head, Inspected, Play, Shrink, Shrunk, Size, Story, Trials};
pub use self::halt::{ChangedFiles, Halt};
pub use self::outcome::{Outcome, Recording, StepText, Wording};
pub use self::source::{Settings, Source, names_program};
pub use self::traced::{RunSummary, Traced};
pub use self::trial::Trial;
pub(crate) use self::trial::TrialResult;
pub use super::shrink::Ended;
pub use crate::adapters::interface::{Backend, Call, Listing, Repertoire, Request, Starter, Template, Topic};
