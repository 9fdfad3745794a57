//! Campaigns that remember: a corpus of the drills that reached something new, variations of them, and an end when nothing new comes.
//!
//! What a drill *reaches* is a set of short texts: events, states, faults that had an effect, and pairs of those.
//!
//! Absent: code coverage. It needs an instrumented build, which programs that run as they are do not have.

mod corpus;
mod drills;
mod folder;
mod summary;
mod system;
mod vary;

pub use self::corpus::{Corpus, Steering, Turn};
pub use self::drills::{Drills, Outline, Reached, faults, pairs};
pub(crate) use self::folder::is_generated;
pub use self::folder::{files, save};
pub use self::summary::Summary;
pub(crate) use self::system::{NEAR, reached};
