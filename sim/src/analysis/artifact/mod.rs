//! Artifacts: everything that is needed to repeat a run, in one file.
//!
//! An artifact holds the drill itself, not how it was drawn, so it replays after the generator has changed. It also has the faults
//! as they were applied, a [`Mark`] of every event, the digest and the failure, so that [`replay`](super::replay) can name the first
//! thing that differs.
//!
//! The file is JSON, with the trail on one line. A version of firedrill reads its own `format` and every earlier one.
//!
//! Absent: timelines and numbers, which a replay produces again.

mod error;
mod file;
pub mod trail;

pub use self::error::ArtifactError;
pub use self::file::{Artifact, FORMAT, FORMAT_FIRST, Told, missed_lines, read, required};
pub use self::trail::{Mark, first_difference};
