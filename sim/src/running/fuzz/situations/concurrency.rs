//! The rows of the table that have no fault, but several requests at the same time.

use super::{Course, Situation, USUAL};
use crate::model::scenario::VerbId;

/// Which two requests of a visit are raced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::running::fuzz) enum Pairing {
    /// One write, twice.
    Twice,
    TwoWrites,
    /// A write, and a read that shows it.
    ReadAndWrite,
    /// One write, by two users.
    TwoVisits,
}

/// A drill ends at its first failure, so the likeliest rows spread their pairs over the most drills. `turns_max` times `strikes_max`
/// bounds the pairs of a round.
const RACE: Situation = Situation { verbs: &[VerbId::Race], strikes_max: 2, turns_max: 2, ..USUAL };

/// These rows follow the others in a report.
pub(in crate::running::fuzz) const CONCURRENCY: &[Situation] = &[
    Situation {
        name: "request twice",
        about: "A write is sent twice at the same time, as by a double click.",
        course: Course::Race(Pairing::Twice),
        turns_max: 6,
        ..RACE
    },
    Situation {
        name: "two writes at once",
        about: "One user sends two different writes at the same time.",
        course: Course::Race(Pairing::TwoWrites),
        turns_max: 4,
        ..RACE
    },
    Situation {
        name: "read during write",
        about: "A read and a write overlap, which can leave an old value in a cache.",
        course: Course::Race(Pairing::ReadAndWrite),
        ..RACE
    },
    Situation {
        name: "two visits at once",
        about: "Two users send the same write at the same time, and compete for what they share.",
        course: Course::Race(Pairing::TwoVisits),
        ..RACE
    },
    Situation {
        name: "several users",
        about: "Two or three users work at the same time throughout the drill.",
        verbs: &[VerbId::Overlap],
        course: Course::Overlap,
        ..USUAL
    },
];
