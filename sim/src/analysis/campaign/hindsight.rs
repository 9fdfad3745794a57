//! What a campaign with expensive drills has learned about its failures, so that it does not establish the same facts in every drill.
//!
//! A failing drill is played again without its faults, and a stuck system is watched for up to 40 minutes. One bug often fails most drills,
//! and those costs then multiply the time of a campaign. So once a failure is *familiar*, later drills skip both.
//!
//! Invariants:
//! - Nothing changes before a drill has failed, so a campaign that passes has waited in full in every drill.
//! - A drill that was not waited for in full is only *suspected*. It is no failure, and its situation is not judged.
//! - The result of a drill depends only on the drills before it in the campaign's order, and not on the number of threads.

use std::collections::BTreeMap;

use super::tested::Tested;

/// The drills that make a failure familiar. Each may have another cause, and then becomes a finding of its own.
const CONFIRMATIONS: u32 = 3;

/// The failures of the drills so far, by their identities.
#[derive(Debug, Clone, Default)]
pub struct Hindsight(BTreeMap<String, Seen>);

#[derive(Debug, Clone, Copy, Default)]
struct Seen {
    /// The drills that have failed in this way, and passed without their faults.
    confirmations: u32,
    /// Whether a drill has failed in this way without any fault.
    needs_no_fault: bool,
    is_stuck: bool,
}

impl Seen {
    const fn is_familiar(self) -> bool {
        self.confirmations >= CONFIRMATIONS && !self.needs_no_fault
    }
}

impl Hindsight {
    /// Takes in the next drill of the campaign.
    pub(super) fn learn(&mut self, tested: &Tested) {
        // Only the drill of a situation is played again without its faults.
        let Some(attempt) = &tested.attempt else { return };
        if tested.failure.is_none() || tested.void.is_some() || self.is_familiar(&tested.identity) {
            return;
        }

        let seen = self.0.entry(tested.identity.clone()).or_default();
        seen.confirmations += u32::from(attempt.needed_cell.is_some());
        seen.needs_no_fault |= attempt.needed_cell.is_none();
        seen.is_stuck |= tested.is_stuck;
    }

    /// Changes whenever this would give a drill another result. A failure that is familiar stays so.
    pub(super) fn version(&self) -> usize {
        self.0.values().filter(|seen| seen.is_familiar()).count()
    }

    pub(super) fn is_familiar(&self, identity: &str) -> bool {
        self.0.get(identity).is_some_and(|seen| seen.is_familiar())
    }

    /// Whether a drill should first be played with a short wait for its recovery.
    pub(super) fn expects_stuck_drills(&self) -> bool {
        self.0.values().any(|seen| seen.is_familiar() && seen.is_stuck)
    }

    /// Whether a drill that fails in this way after a short wait has probably met a bug that is already reported.
    pub(super) fn is_stuck_as_before(&self, identity: &str) -> bool {
        self.0.get(identity).is_some_and(|seen| seen.is_familiar() && seen.is_stuck)
    }
}
