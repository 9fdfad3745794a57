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

/// What one drill showed of a promise whose conditions it met.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct PromiseResult {
    pub name: &'static str,
    pub is_broken: bool,
    /// None if the promise has no deadline, or was broken.
    pub slowest: Option<Timing>,
}

impl PromiseResult {
    pub const fn kept(name: &'static str, slowest: Option<Timing>) -> Self {
        Self { name, is_broken: false, slowest }
    }

    pub const fn broken(name: &'static str) -> Self {
        Self { name, is_broken: true, slowest: None }
    }
}

/// One promise in a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
    pub(crate) slowest: Option<Timing>,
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
        self.0.push(PromiseRow { name, claim, source, needs, kept: 0, broken: 0, slowest: None });
    }

    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// How many drills have kept or broken a promise.
    pub fn tried(&self, name: &str) -> u64 {
        self.0.iter().find(|row| row.name == name).map_or(0, |row| row.kept + row.broken)
    }

    /// Results for promises that are not listed are ignored.
    pub(super) fn add(&mut self, results: &[PromiseResult]) {
        for row in &mut self.0 {
            let Some(result) = results.iter().find(|result| result.name == row.name) else { continue };
            row.kept += u64::from(!result.is_broken);
            row.broken += u64::from(result.is_broken);
            row.slowest = Timing::slower(row.slowest, result.slowest);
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
        let long = PromiseResult::kept("failover", Some(timing(50, 100)));
        let close = PromiseResult::kept("failover", Some(timing(9, 10)));
        let broken = PromiseResult::broken("failover");

        let whole = table(&[long, close, broken]);
        let row = &whole.0[0];
        assert_eq!((row.kept, row.broken, row.slowest), (2, 1, Some(timing(9, 10))));

        let mut merged = table(&[broken, close]);
        merged.merge(table(&[long]));
        assert_eq!(merged, whole);
    }
}
