//! The documented promises of a system, and how the drills of a campaign found them.
//!
//! Invariant: results add up in any order, so threads and shards give the same table.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// How long a promise took to be kept, beside the time that it had.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Timing {
    pub(crate) took_us: u64,
    pub(crate) deadline_us: u64,
}

impl Timing {
    pub fn new(took: Duration, deadline: Duration) -> Self {
        let micros = |span: Duration| u64::try_from(span.as_micros()).unwrap_or(u64::MAX);
        Self { took_us: micros(took), deadline_us: micros(deadline) }
    }

    /// The one that came closer to its deadline. Settings differ between drills, so plain times are not comparable.
    pub fn slower(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        let rank = |timing: &Self| {
            let share = (u128::from(timing.took_us) << 32) / u128::from(timing.deadline_us.max(1));
            (share, timing.took_us, timing.deadline_us)
        };
        one.into_iter().chain(other).max_by_key(rank)
    }
}

/// What one drill showed of a promise.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct PromiseResult {
    pub name: &'static str,
    pub outcome: PromiseOutcome,
}

#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PromiseOutcome {
    /// Its own check has passed. A promise with a deadline comes with its slowest time.
    Kept(Option<Timing>),
    /// Its conditions were met and the drill has passed, but it has no check of its own.
    Exercised,
    Broken,
    /// The drill was generated for it, and has failed another check.
    Failed,
    /// The drill was generated for it, and has never met its conditions. It may have this setting, which conditions exclude.
    Unjudged(Option<&'static str>),
    /// Its conditions did not hold to the end of this many occasions.
    Excluded(u64),
}

impl PromiseResult {
    pub const fn new(name: &'static str, outcome: PromiseOutcome) -> Self {
        Self { name, outcome }
    }

    /// Whether the drill has met the conditions of the promise, and found nothing wrong.
    pub const fn has_passed(&self) -> bool {
        matches!(self.outcome, PromiseOutcome::Kept(_) | PromiseOutcome::Exercised)
    }
}

/// One promise in a report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PromiseRow {
    pub(crate) name: String,
    pub(crate) claim: String,
    pub(crate) source: String,
    /// What the campaign would need in order to generate a drill for it. Other drills can still meet its conditions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) needs: Option<String>,
    /// The numbers of drills.
    pub(crate) kept: u64,
    pub(crate) broken: u64,
    #[serde(default)]
    pub(crate) exercised: u64,
    #[serde(default)]
    pub(crate) failed: u64,
    #[serde(default)]
    pub(crate) unjudged: u64,
    /// The number of occasions, of which a drill can have several.
    #[serde(default)]
    pub(crate) excluded: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) excluded_by: Option<String>,
    pub(crate) slowest: Option<Timing>,
}

impl PromiseRow {
    fn add(&mut self, outcome: PromiseOutcome) {
        match outcome {
            PromiseOutcome::Kept(slowest) => {
                self.kept += 1;
                self.slowest = Timing::slower(self.slowest, slowest);
            }
            PromiseOutcome::Exercised => self.exercised += 1,
            PromiseOutcome::Broken => self.broken += 1,
            PromiseOutcome::Failed => self.failed += 1,
            PromiseOutcome::Unjudged(setting) => self.add_unjudged(1, setting.map(str::to_owned)),
            PromiseOutcome::Excluded(occasions) => self.excluded += occasions,
        }
    }

    fn add_unjudged(&mut self, drills: u64, setting: Option<String>) {
        self.unjudged += drills;
        // Any of the settings would do, but the choice must not depend on the order of the drills.
        self.excluded_by = self.excluded_by.take().max(setting);
    }
}

/// The promises that a campaign reports on. Empty for most campaigns.
#[doc(hidden)]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promises(pub(crate) Vec<PromiseRow>);

impl Promises {
    /// Adds a row that no drill has tried yet. `source` is its place in the manual, and `needs` is what the campaign lacks for it.
    pub fn list(&mut self, name: &str, claim: &str, source: &str, needs: Option<&str>) {
        let [name, claim, source] = [name, claim, source].map(str::to_owned);
        let needs = needs.map(str::to_owned);
        self.0.push(PromiseRow { name, claim, source, needs, ..PromiseRow::default() });
    }

    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// How many drills have met the conditions of a promise, or failed on the way.
    pub fn tried(&self, name: &str) -> u64 {
        self.0
            .iter()
            .find(|row| row.name == name)
            .map_or(0, |row| row.kept + row.exercised + row.broken + row.failed)
    }

    /// Results for promises that are not listed are ignored.
    pub(super) fn add(&mut self, results: &[PromiseResult]) {
        for result in results {
            if let Some(row) = self.0.iter_mut().find(|row| row.name == result.name) {
                row.add(result.outcome);
            }
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        for theirs in other.0 {
            let Some(row) = self.0.iter_mut().find(|row| row.name == theirs.name) else {
                self.0.push(theirs);
                continue;
            };
            row.kept += theirs.kept;
            row.broken += theirs.broken;
            row.exercised += theirs.exercised;
            row.failed += theirs.failed;
            row.excluded += theirs.excluded;
            row.add_unjudged(theirs.unjudged, theirs.excluded_by);
            row.slowest = Timing::slower(row.slowest, theirs.slowest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(results: &[PromiseResult]) -> Promises {
        let mut promises = Promises::default();
        promises.list("failover", "another node takes over", "manual", None);
        results.iter().for_each(|result| promises.add(&[*result]));
        promises
    }

    #[test]
    fn the_slowest_time_is_the_one_closest_to_its_deadline_in_any_order_of_shards() {
        let timing = |took, deadline| Timing::new(Duration::from_secs(took), Duration::from_secs(deadline));
        let result = |outcome| PromiseResult::new("failover", outcome);
        let long = result(PromiseOutcome::Kept(Some(timing(50, 100))));
        let close = result(PromiseOutcome::Kept(Some(timing(9, 10))));
        let broken = result(PromiseOutcome::Broken);
        let failed = result(PromiseOutcome::Failed);
        let lossy = result(PromiseOutcome::Unjudged(Some("loss")));
        let excluded = result(PromiseOutcome::Excluded(3));
        let slow = result(PromiseOutcome::Unjudged(Some("latency")));

        let whole = table(&[long, lossy, close, broken, failed, slow, excluded]);
        let row = &whole.0[0];
        assert_eq!((row.kept, row.broken, row.slowest), (2, 1, Some(timing(9, 10))));
        assert_eq!((row.failed, row.unjudged, row.excluded), (1, 2, 3));

        let mut merged = table(&[slow, broken, close]);
        merged.merge(table(&[long, failed, lossy, excluded]));
        assert_eq!(merged, whole);
    }
}
