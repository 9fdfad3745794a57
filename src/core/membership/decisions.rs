//! The decisions of membership that depend only on received data: pure functions, one for each rule.
//!
//! Absent: how records merge, and where pushes go. They have their own files.
//!
//! Spec: src/core/spec/gossip.md, Membership merge; Liveness; View; Refutation.
//!
//! Rules: src/core/spec/gossip.md, Echo exemption; New counter cell; Leave without a record; What counts as heard.
//! More rules: src/core/spec/gossip.md, Hearsay hides nobody; Refused return.

use crate::facts::Facts;
use crate::id::Incarnation;
use crate::time::Instant;
use crate::wire::message::{MemberRecord, RecordStatus};

/// Who sent the information about a member that has no record here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Teller {
    /// The member itself, in a push.
    Itself,
    /// The member itself, in its leave.
    Farewell,
    /// Others.
    Others,
}

/// The record that is written for a member that had none, if any. If the member was pruned at the `noted` incarnation,
/// which is not below the received one, its own push is answered with a tombstone: the returning member learns that it
/// was recorded as left, and refutes (the "refused return" rule).
pub(crate) fn first_record(
    told: &MemberRecord,
    noted: Option<Incarnation>,
    teller: Teller,
) -> Option<MemberRecord> {
    match (noted, teller) {
        (None, _) => Some(told.clone()),
        (Some(incarnation), Teller::Itself) => Some(MemberRecord {
            addr: told.addr.clone(),
            incarnation,
            status: RecordStatus::Left,
            facts: Facts::default(),
        }),
        (Some(_), Teller::Farewell | Teller::Others) => None,
    }
}

/// Whether the note about a pruned member refuses an incarnation: never a higher one.
pub(crate) fn note_refuses(noted: Incarnation, told: Incarnation) -> bool {
    told <= noted
}

/// Since when a member is recorded as left: from when its tombstone was first seen, at its incarnation.
pub(crate) fn tombstone_since(before: Option<Instant>, now: Instant, is_newer: bool) -> Instant {
    before.filter(|_| !is_newer).unwrap_or(now)
}

/// Whether an expired tombstone is removed. One whose subject is still heard stays: the subject will refute it.
pub(crate) fn is_pruned(heard: bool) -> bool {
    !heard
}

/// Whether a frame is a sign of life: not one of an earlier boot (the "what counts as heard" rule).
pub(crate) fn is_heard(frame: Incarnation, record: Incarnation) -> bool {
    frame >= record
}

/// Whether a member is out of the view before it is silent: only after its own goodbye, whether or not others recorded
/// it as left (the "hearsay hides nobody" rule).
pub(crate) fn is_gone(said_goodbye: bool, _recorded: bool) -> bool {
    said_goodbye
}

/// When the silence starts that buries a member: at the earliest when its incarnation was adopted (the
/// "what counts as heard" rule).
pub(crate) fn refreshed_at(heard: Instant, adopted: Instant) -> Instant {
    heard.max(adopted)
}

/// Whether a node has to refute a record about itself that is not below its own: not if it is an echo of that one (the
/// "echo exemption" rule).
pub(crate) fn refutes(told: &MemberRecord, own: &MemberRecord) -> bool {
    // A peer that knows of no facts passes on the rest, and one that is behind passes on earlier values.
    let is_echo = || {
        (told.facts.is_empty() || told.facts.precede(&own.facts))
            && *told == MemberRecord { facts: told.facts.clone(), ..own.clone() }
    };
    told != own && !is_echo()
}

/// The incarnation of a refutation: above the highest received record, and `leap` further.
pub(crate) fn refutes_to(told: Incarnation, from: Incarnation, leap: u64) -> Incarnation {
    told.max(from).above(leap)
}

/// The cell for increments after a refutation: the same as before, unless the refuted incarnation is the one with
/// which the boot began. Another boot may share that (the "new counter cell" rule).
pub(crate) fn cell(before: Incarnation, raised: Incarnation, of_the_first: bool) -> Incarnation {
    if of_the_first { raised } else { before }
}
