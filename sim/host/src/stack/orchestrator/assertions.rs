//! The assertions that programs report, whole or in part.

use firedrill::orchestrator::{Assertion, Fragment, Observation};
use firedrill::scenario::stack::ASSERTION;
use firedrill::verdict::Cause;
use firedrill_world::HostIx;

use super::Orchestration;

impl Orchestration {
    pub(super) fn miss_fragment(&mut self, host: HostIx, fragment: &Fragment, is_interrupted: bool) {
        let why = format!("{} wrote only the start of an assertion: {}", self.names[host.0], fragment.quoted);

        self.observations.push(if is_interrupted && !fragment.suggests_failure {
            Observation::Prevented(ASSERTION.name, why, Cause::KilledWriter)
        } else {
            Observation::Missed(ASSERTION.name, format!("{why}; write each record at once, and flush it"))
        });
    }

    /// The run is over, so no record will be finished any more.
    pub(super) fn miss_unfinished_assertions(&mut self) {
        for (host, fragments) in std::mem::take(&mut self.fragments) {
            fragments.iter().for_each(|fragment| self.miss_fragment(host, fragment, false));
        }
    }

    pub(super) fn hear_assertion(
        &mut self,
        host: HostIx,
        Assertion { name, holds, required, is_sometimes, circumstances }: Assertion,
    ) {
        if holds == Some(false) {
            let fact = format!("fails this assertion{circumstances}");
            self.observations.push(Observation::Broken(self.violation_of(ASSERTION, &name, host, &fact)));
        }
        if holds.is_some() {
            self.observations.push(Observation::Checked(ASSERTION.name));
        }

        // A check or an `always` that holds must not count for a `sometimes` with the same message.
        let is_usual = *self.assertions.entry(name.clone()).or_insert(is_sometimes) == is_sometimes;
        let name = match is_sometimes {
            _ if is_usual && self.stack.checks.iter().all(|check| check.name != name) => name,
            true => format!("{name} (sometimes)"),
            false => format!("{name} (always)"),
        };
        self.observations.push(Observation::Property { name, holds, required });
    }
}
