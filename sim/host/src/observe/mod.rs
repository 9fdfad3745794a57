//! What a kernel notes about itself: the recording of a run that is inspected, and the stacks and cores of its processes.
//!
//! Absent: hosts and drills. `inspect` turns these notes into evidence.

pub(crate) mod connections;
pub(crate) mod core;
pub(crate) mod messages;
pub(crate) mod processes;
pub(crate) mod recording;
mod site;
mod stacks;

pub(crate) use self::processes::{examine_the_dying, note_interruption};
pub(crate) use self::site::crash_site;
