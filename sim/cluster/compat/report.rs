//! The [report](firedrill::campaign::Report) of a campaign of our cluster, with its venues as typed fields.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::campaign as shared;
pub use firedrill::campaign::{FORMAT, MergeError};
use firedrill::seeds::{Seeds, Shard};
use firedrill::steer::Summary;
use serde::{Deserialize, Serialize};

use crate::backend::draws::{blank_report, terms};
use crate::convert::convert;
use crate::fuzz::coverage::Coverage;
use crate::fuzz::steer::Plan;
use crate::fuzz::trial::Tested;
use crate::fuzz::{Mix, Totals, Venue};
use crate::outcome::Failure;

/// The result of a campaign, or of a shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// [`FORMAT`].
    pub format: u32,
    /// The version of firedrill that played it.
    pub version: String,
    /// Who drew the drills.
    pub profile: String,
    /// Where they ran.
    pub mix: Mix,
    /// The guard that was off, if any.
    pub sabotage: Option<String>,
    /// All seeds of the campaign.
    pub seeds: Seeds,
    /// Which shards this is the report of.
    pub shards: Vec<Shard>,
    /// Whether every seed of these shards was played; a campaign may be stopped.
    pub complete: bool,
    /// Sums.
    pub totals: Totals,
    /// Seeds by venue.
    pub venues: BTreeMap<Venue, u64>,
    /// What was reached.
    pub coverage: Coverage,
    /// The corpus of each shard that kept one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub corpora: Vec<Summary>,
    /// Goals that no drill reached, in words; empty too when the seeds were too few to demand any.
    pub missed: Vec<String>,
    /// What failed, grouped by cause; the gravest news first is the caller's business.
    pub failures: Vec<Failed>,
    /// Seeds by how busy they were: tenths of the expected inputs, and how many seeds.
    pub pace: BTreeMap<u64, u64>,
    /// The busiest seeds for their size.
    pub busiest: Vec<Busy>,
}

/// All seeds that failed for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failed {
    /// The reason.
    pub failure: Failure,
    /// The seeds, in order.
    pub seeds: Vec<u64>,
    /// Those of them whose drills never came back: played again they would hang again.
    #[serde(default)]
    pub hung: Vec<u64>,
    /// Those that did not fail by themselves: compared with the rest of the campaign they were too busy.
    #[serde(default)]
    pub too_busy: Vec<u64>,
    /// Those whose place a file of the corpus took, and its path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<u64, String>,
    /// The first of them looked at closely.
    pub found: Option<Found>,
}

impl Failed {
    /// The files of the corpus that failed so, each once: several shards may have played it.
    pub fn paths(&self) -> BTreeSet<&str> {
        self.files.values().map(String::as_str).collect()
    }

    /// The first seed that can be played again.
    pub fn first_that_ends(&self) -> Option<u64> {
        self.seeds.iter().copied().find(|seed| !self.hung.contains(seed))
    }
}

/// A failure looked at: the smallest drill that shows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The seed whose drill it was.
    pub seed: u64,
    /// Where it ran.
    pub venue: Venue,
    /// The name of the scenario file and of the artifact, without their endings.
    pub name: String,
    /// One fact …
    pub fact: String,
    /// … and the one that contradicts it.
    pub contradiction: String,
    /// What must hold.
    pub invariant: String,
    /// Where the rule comes from.
    pub source: String,
    /// When it broke, in microseconds of the run.
    pub at_us: u64,
    /// Steps and hosts of the drill as drawn, and as shrunk.
    pub steps: (usize, usize),
    /// Hosts, likewise.
    pub hosts: (usize, usize),
    /// The shrunk drill.
    pub scenario: String,
}

/// A seed that kept its cluster busier than others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Busy {
    /// The seed.
    pub seed: u64,
    /// Where it ran.
    pub venue: Venue,
    /// Inputs handled.
    pub events: u64,
    /// Tenths of the inputs that a drill of its size is expected to handle.
    pub tenths: u64,
}

impl Report {
    /// The report of a campaign that has not begun.
    pub fn new(plan: &Plan) -> Self {
        Self { seeds: plan.seeds, shards: vec![plan.shard], ..convert(&blank_report(plan)) }
    }

    /// Adds the result of one seed.
    pub fn add(&mut self, tested: &Tested) {
        self.change(|report| report.add(&tested.shared()));
    }

    /// Takes in a seed whose drill never came back.
    pub fn add_hung(&mut self, seed: u64, venue: Venue) {
        self.change(|report| report.add_hung(seed, venue.key()));
    }

    /// No more seeds will come: judges what can only be judged of all of them.
    pub fn finish(&mut self, complete: bool) {
        self.complete = complete;
        self.change(|report| report.judge(&terms(report)));
    }

    /// Whether the campaign had enough seeds, and every shard, to demand its goals.
    pub fn demands_goals(&self) -> bool {
        self.shared().demands_goals()
    }

    /// Whether every seed stood for its own random drill, so that it can be played alone.
    pub fn follows_seeds(&self) -> bool {
        self.shared().follows_seeds()
    }

    /// Whether this is the report of all shards.
    pub fn is_whole(&self) -> bool {
        self.shared().is_whole()
    }

    /// Merges the reports of shards of one campaign.
    ///
    /// # Errors
    /// [`MergeError`] when they are not of one campaign, or one is there twice.
    pub fn merge(reports: impl IntoIterator<Item = Self>) -> Result<Self, MergeError> {
        let mut merged = shared::Report::merge(reports.into_iter().map(|report| report.shared()))?;
        merged.judge(&terms(&merged));
        Ok(convert(&merged))
    }

    pub(crate) fn shared(&self) -> shared::Report {
        convert(self)
    }

    fn change(&mut self, change: impl FnOnce(&mut shared::Report)) {
        let mut report = self.shared();
        change(&mut report);
        *self = convert(&report);
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fuzz::Gossip;
    use crate::truth::reach::Reach;

    const PLAN: Plan = Plan {
        profile: &Gossip,
        mix: Mix::ALL,
        sabotage: None,
        seeds: Seeds { from: 0, to: 1_000 },
        shard: Shard::WHOLE,
        jobs: 1,
        fail_fast: false,
    };

    /// A seed as busy as this, in tenths of what is expected.
    fn tested(seed: u64, tenths: u64) -> Tested {
        Tested {
            seed,
            venue: Venue::Fast,
            reach: Reach::default(),
            failure: None,
            events: 10 * tenths,
            simulated_us: 1,
            expected: 100,
        }
    }

    fn failing(seed: u64, oracle: &str) -> Tested {
        Tested { failure: Some(Failure::Invariant(oracle.to_owned())), ..tested(seed, 10) }
    }

    /// The finished report of a shard of these, by their seeds.
    fn report(shard: Shard, all: &[Tested]) -> Report {
        let mut report = Report::new(&Plan { shard, ..PLAN });
        let own = all.iter().filter(|tested| tested.seed % shard.of == shard.index - 1);
        own.for_each(|tested| report.add(tested));
        report.finish(true);
        report
    }

    fn progress_of(report: &Report) -> Option<&Failed> {
        report.failures.iter().find(|failed| failed.failure.to_string() == "progress")
    }

    /// Checks that three shards in any order give exactly the bytes of the whole.
    #[track_caller]
    fn merges_whole(all: &[Tested]) {
        let shards = [1, 2, 3].map(|index| Shard { index, of: 3 });
        let whole = Report { shards: shards.to_vec(), ..report(Shard::WHOLE, all) };
        let bytes = |report: &Report| serde_json::to_string(report).unwrap();
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let merged = Report::merge(order.map(|ix| report(shards[ix], all))).unwrap();
            assert_eq!(bytes(&merged), bytes(&whole), "{order:?}");
        }
    }

    #[test]
    fn shards_merge_into_the_bytes_of_the_whole_in_any_order_with_few_seeds_and_with_many() {
        for many in [1, 2, 3, 4, 7, 10, 11, 12, 40] {
            let mut all: Vec<Tested> = (0..many).map(|seed| tested(seed, seed * 7 % 5 + 8)).collect();
            merges_whole(&all);
            all.push(failing(many, "views_agree"));
            all.push(failing(many + 1, "progress"));
            all.push(failing(many + 2, "frame_cap"));
            merges_whole(&all);
        }
    }

    #[test]
    fn the_busiest_come_first_however_few_they_are() {
        let all = [tested(0, 11), tested(1, 30), tested(2, 11)];
        let report = report(Shard::WHOLE, &all);
        let busiest: Vec<u64> = report.busiest.iter().map(|busy| busy.seed).collect();
        assert_eq!(busiest, [1, 0, 2]);
    }

    #[test]
    fn a_seed_beyond_a_hundred_times_the_median_is_a_failure_with_its_seed() {
        let like_others = |busy| [tested(0, 12), tested(1, 12), tested(2, 12), tested(7, busy)];
        assert_eq!(report(Shard::WHOLE, &like_others(1_200)).failures, []);
        let report = report(Shard::WHOLE, &like_others(1_201));
        let failed = progress_of(&report).unwrap();
        assert_eq!((&failed.seeds[..], failed.first_that_ends()), (&[7][..], Some(7)));
    }

    #[test]
    fn drills_that_fail_early_do_not_make_a_sound_one_look_busy() {
        let early = |seed| Tested { events: 1, ..failing(seed, "views_agree") };
        let report = report(Shard::WHOLE, &[early(0), early(1), early(2), tested(3, 1_500)]);

        assert_eq!(progress_of(&report), None);
    }

    #[test]
    fn a_median_below_the_pace_of_an_idle_cluster_blames_nobody() {
        let report = report(Shard::WHOLE, &[tested(0, 1), tested(1, 1), tested(2, 900)]);

        assert_eq!(report.failures, []);
    }

    #[test]
    fn a_merge_judges_by_the_median_of_all_shards() {
        // Seeds in groups of three: the first shard is calm except for one seed, the other two are busy throughout.
        let calm = |seed| if seed % 3 == 0 { 10 } else { 50 };
        let mut all: Vec<Tested> = (0..30).map(|seed| tested(seed, calm(seed))).collect();
        all[3] = tested(3, 1_500);
        let first = report(Shard { index: 1, of: 3 }, &all);
        assert_eq!(progress_of(&first).unwrap().seeds, [3]);
        assert_eq!(report(Shard::WHOLE, &all).failures, []);
        merges_whole(&all);

        // The other way round: what is usual in its own shard is beyond measure in the campaign.
        for tested in all.iter_mut().filter(|tested| tested.seed % 3 == 0) {
            tested.events = 100_000;
        }
        assert_eq!(report(Shard { index: 1, of: 3 }, &all).failures, []);
        assert_eq!(progress_of(&report(Shard::WHOLE, &all)).unwrap().seeds.len(), 10);
        merges_whole(&all);
    }

    #[test]
    fn who_is_acquitted_by_a_merge_takes_along_what_was_found_and_who_failed_by_itself_stays() {
        let mut all: Vec<Tested> =
            (0..30).map(|seed| tested(seed, if seed % 3 == 0 { 10 } else { 50 })).collect();
        all[3] = tested(3, 1_500);
        all[6] = failing(6, "progress");
        let shard = |index| report(Shard { index, of: 3 }, &all);
        let mut first = shard(1);
        assert_eq!(progress_of(&first).unwrap().seeds, [3, 6]);
        first.failures[0].found = Some(found(3));
        let merged = Report::merge([shard(2), first, shard(3)]).unwrap();
        let failed = progress_of(&merged).unwrap();
        assert_eq!((&failed.seeds[..], &failed.too_busy[..], &failed.found), (&[6][..], &[][..], &None));
    }

    #[test]
    fn beside_a_seed_that_hangs_those_that_failed_alike_can_still_be_looked_at() {
        let mut report = Report::new(&PLAN);
        report.add_hung(2, Venue::Fast);
        report.add(&failing(4, "progress"));
        report.finish(false);
        let failed = progress_of(&report).unwrap();
        assert_eq!((&failed.seeds[..], &failed.hung[..]), (&[2, 4][..], &[2][..]));
        assert_eq!(failed.first_that_ends(), Some(4));
    }

    fn found(seed: u64) -> Found {
        let none = String::new;
        Found {
            seed,
            venue: Venue::Fast,
            name: none(),
            fact: none(),
            contradiction: none(),
            invariant: none(),
            source: none(),
            at_us: 0,
            steps: (0, 0),
            hosts: (0, 0),
            scenario: none(),
        }
    }
}
