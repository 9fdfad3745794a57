//! The report of a campaign: what was played, what was reached, what failed.
//!
//! Plain data, the same for the same seeds on any machine: nothing in it depends on time, threads or folders, except
//! for the paths of corpus files that failed. Reports of shards merge into the report that a single machine would have written,
//! except that each shard looks for causes among its own seeds, and decides alone which drills to skip.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::exits::{self, Tolerated, ToleratedExample};
use super::failed::{Failed, include};
use super::promises::Promises;
use super::storage::Storage;
use super::survival::Survival;
use super::tested::{Coverage, Tested};
use super::unchecked::Unchecked;
use crate::analysis::backend::ChangedFiles;
use crate::analysis::steer::Summary;
use crate::model::outcome::Failure;
use crate::model::record::basis::{self, Tally};
use crate::model::seeds::{Seeds, Shard};

/// The invariant that a drill breaks if it never ends, or is far busier than the others.
pub(crate) const PROGRESS: &str = "progress";
/// The check that a drill misses if its crash point is not reached, and the key of `mix` that counts them.
pub(crate) const CRASH_POINT: &str = "crash_points";
/// A campaign of fewer seeds than this cannot be expected to reach every goal of its back end, and is not asked to.
pub const GOALS_FROM_SEEDS: u64 = 5_000;
/// The format of a report file.
pub const FORMAT: u32 = 1;
/// A seed whose drill handles this many times the inputs of the median one, relative to its size, is reported as a
/// failure.
#[doc(hidden)]
pub const INPUTS_TIMES_MEDIAN: u64 = 100;
/// The pace of an idle cluster.
const IDLE_TENTHS: u64 = 10;
/// How many of the busiest seeds are kept.
const BUSIEST: usize = 10;

/// The result of a campaign, or of a shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Report {
    /// [`FORMAT`].
    pub format: u32,
    /// The version of firedrill that played it.
    pub version: String,
    /// The name of the back end. Released versions wrote reports of our cluster alone.
    #[serde(default = "cluster")]
    pub backend: String,
    /// Who drew the drills: a profile of the back end, or the name of the scenario that they are like.
    pub profile: String,
    /// The path of that scenario.
    #[serde(default)]
    pub like: Option<String>,
    /// A hash of that scenario, with what it includes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) like_digest: Option<String>,
    /// Where they ran, in the words of the back end.
    pub mix: Value,
    /// The guard that was off, if any.
    pub sabotage: Option<String>,
    /// The values of `--faults`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub faults: BTreeSet<String>,
    /// All seeds of the campaign.
    pub seeds: Seeds,
    /// Which shards this is the report of.
    pub shards: Vec<Shard>,
    /// Whether every seed of these shards was played; a campaign may be stopped.
    pub complete: bool,
    /// Sums.
    pub totals: Totals,
    /// Seeds by venue.
    pub venues: BTreeMap<String, u64>,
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
    /// What the verdict rests on.
    #[serde(default)]
    pub(crate) basis: Tally,
    /// Why drills missed a check.
    #[serde(default)]
    pub(crate) unchecked: Unchecked,
    /// The goals of the scenario, each with the drills that reached it.
    #[serde(default)]
    pub(crate) goals: BTreeMap<String, u64>,
    /// The expectations of the scenario that random drills do not have.
    #[serde(default)]
    pub(crate) left_out: Vec<String>,
    /// Those of them that need no warning.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) left_out_on_purpose: Vec<String>,
    /// The seeds whose failures say nothing, as the simulation could not do something.
    #[serde(default)]
    pub(crate) void: Vec<u64>,
    /// What that was, for the first of them.
    #[serde(default)]
    pub(crate) refused: Option<String>,
    /// The failures that needed storage faults.
    #[serde(default)]
    pub(crate) storage: Storage,
    /// The seeds whose drills began, and were stopped before they had a verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) cut_off: Vec<u64>,
    /// The runs whose crash point did not come. No waiver accepts those.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) missed_crash_points: u64,
    /// The programs and other files that were replaced while the drills ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) changed_files: Option<ChangedFiles>,
    /// The shards that Ctrl-C ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) interrupted: Vec<Shard>,
    #[serde(default, skip_serializing_if = "Tolerated::is_empty")]
    pub(crate) supervised_exits: Tolerated,
    #[serde(default, skip_serializing_if = "Tolerated::is_empty")]
    pub(crate) optional_failures: Tolerated,
    #[serde(default, skip_serializing_if = "Tolerated::is_empty")]
    pub(crate) reported_effects: Tolerated,
    #[serde(default, skip_serializing_if = "Survival::is_empty")]
    pub(crate) survival: Survival,
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Promises::is_empty")]
    pub promises: Promises,
    /// The steps that waited in vain in the drills that are to be saved as examples, by seed.
    #[serde(skip)]
    pub(crate) unfired: BTreeMap<u64, Vec<usize>>,
}

const fn is_zero(count: &u64) -> bool {
    *count == 0
}

fn cluster() -> String {
    "cluster".to_owned()
}

/// What a back end knows about a report of its own.
#[derive(Debug, Default)]
pub struct Terms {
    /// Its goals, each with the drills that reached it.
    pub goals: Vec<(&'static str, u64)>,
    /// Its flags that play the same campaign, each after a space.
    pub flags: String,
    /// Each venue: its name for people, and the flags that play a drill there.
    pub venues: BTreeMap<String, (&'static str, &'static str)>,
    /// Why no drill can notice the sabotage, if that is known.
    pub beyond_any_drill: Option<&'static str>,
}

/// A sum of what many seeds did, for people and for comparing one campaign with another.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, serde::Deserialize)]
pub struct Totals {
    /// Seeds played.
    pub seeds: u64,
    /// Inputs handled.
    pub events: u64,
    /// Virtual time, in microseconds.
    pub simulated_us: u64,
}

/// A seed that kept its cluster busier than others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Busy {
    /// The seed.
    pub seed: u64,
    /// Where it ran.
    pub venue: String,
    /// Inputs handled.
    pub events: u64,
    /// Tenths of the inputs that a drill of its size is expected to handle.
    pub tenths: u64,
}

/// Why reports do not merge.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MergeError {
    /// There was none.
    #[error("there is no report to merge")]
    Nothing,
    /// Two reports are of different campaigns.
    #[error("{what} differs: {one} and {other}; only shards of one campaign merge")]
    Differs {
        /// Which part.
        what: &'static str,
        /// In the first report.
        one: String,
        /// In the other.
        other: String,
    },
    /// A shard came twice.
    #[error("shard {shard} is there twice")]
    Twice {
        /// Which.
        shard: Shard,
    },
}

impl Report {
    /// What has failed no drill and may still be a bug, in words and with an example.
    pub(crate) fn tolerated(&self) -> impl Iterator<Item = (String, &ToleratedExample)> {
        exits::described(&self.supervised_exits, &self.optional_failures, &self.reported_effects)
    }

    /// The report of a campaign that has not begun.
    pub fn new(backend: &str, profile: &str, coverage: Coverage) -> Self {
        Self {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            backend: backend.to_owned(),
            profile: profile.to_owned(),
            like: None,
            like_digest: None,
            mix: Value::Null,
            sabotage: None,
            faults: BTreeSet::new(),
            seeds: Seeds::ENDLESS,
            shards: vec![Shard::WHOLE],
            complete: false,
            totals: Totals::default(),
            venues: BTreeMap::new(),
            coverage,
            corpora: Vec::new(),
            missed: Vec::new(),
            failures: Vec::new(),
            pace: BTreeMap::new(),
            busiest: Vec::new(),
            basis: Tally::default(),
            unchecked: Unchecked::default(),
            goals: BTreeMap::new(),
            left_out: Vec::new(),
            left_out_on_purpose: Vec::new(),
            void: Vec::new(),
            refused: None,
            storage: Storage::default(),
            cut_off: Vec::new(),
            missed_crash_points: 0,
            changed_files: None,
            interrupted: Vec::new(),
            supervised_exits: Tolerated::default(),
            optional_failures: Tolerated::default(),
            reported_effects: Tolerated::default(),
            survival: Survival::default(),
            promises: Promises::default(),
            unfired: BTreeMap::new(),
        }
    }

    /// Adds the result of one seed.
    pub fn add(&mut self, tested: &Tested) {
        let Tested { seed, events, .. } = *tested;
        self.totals.seeds += 1;
        self.totals.events += events;
        self.totals.simulated_us += tested.simulated_us;
        basis::count(&mut self.venues, &tested.venue, 1);
        self.coverage.add(&tested.reach);
        self.basis.add(&tested.basis);
        self.missed_crash_points += u64::from(tested.basis.has_missed(CRASH_POINT));
        tested.storage.iter().for_each(|cause| self.storage.add(cause));
        if tested.failure.is_none() {
            self.unchecked.add(seed, &tested.basis);
        }
        self.supervised_exits.add(tested, &tested.supervised_exits);
        self.optional_failures.add(tested, &tested.optional_failure);
        self.reported_effects.add(tested, tested.basis.outside.reported.iter().map(|effect| &effect.summary));
        self.survival.add(tested);
        self.promises.add(&tested.promises);

        let gaps = self.unchecked.0.values().map(|gap| gap.first_seed);
        let tolerated = [&self.supervised_exits, &self.optional_failures, &self.reported_effects];
        let tolerated = tolerated.into_iter().flat_map(|tolerated| tolerated.0.values());
        let is_example = gaps.chain(tolerated.map(|example| example.seed)).any(|example| example == seed);
        if !tested.unfired.is_empty() && is_example {
            self.unfired.insert(seed, tested.unfired.clone());
        }

        tested.goals.iter().for_each(|goal| basis::count(&mut self.goals, goal, 1));
        if let Some(why) = &tested.void {
            self.refused.get_or_insert_with(|| why.clone());
            self.void.push(seed);
        } else if let Some(failure) = &tested.failure {
            let failed = self.failed(failure, &tested.identity);
            failed.liveness = tested.liveness;
            if failed.seeds.first().is_none_or(|first| seed < *first) {
                failed.first_facts = tested.facts.as_deref().cloned();
            }
            if !tested.left_out.is_empty() {
                failed.left_out.insert(seed, tested.left_out.clone());
            }
            failed.take_in(&[seed], None);
            for goal in self.goals.iter_mut().filter(|(goal, _)| **goal == breaks(&failure.to_string())) {
                *goal.1 += 1;
            }
        } else if tested.is_unconfirmed {
            let confirmed = self.failures.iter_mut().find(|failed| failed.identity == tested.identity);
            include(
                &mut confirmed.expect("only a failure of earlier drills is suspected").unconfirmed,
                &[seed],
            );
        }
        // A failure ends its drill early, which would make the sound drills look busy.
        let has_failed = tested.failure.is_some() || tested.basis.known.is_some();
        if !has_failed && let Some(tenths) = events.saturating_mul(10).checked_div(tested.expected) {
            *self.pace.entry(tenths).or_default() += 1;
            self.busiest.push(Busy { seed, venue: tested.venue.to_string(), events, tenths });
            self.keep_busiest();
        }
    }

    /// Takes in a seed whose drill never came back.
    pub fn add_hung(&mut self, seed: u64, venue: &str) {
        self.totals.seeds += 1;
        basis::count(&mut self.venues, venue, 1);
        let failed = self.hang();
        failed.take_in(&[seed], None);
        include(&mut failed.hung, &[seed]);
    }

    /// Whether the campaign had enough seeds, and every shard, to demand its goals.
    pub fn demands_goals(&self) -> bool {
        self.totals.seeds >= GOALS_FROM_SEEDS && self.is_whole()
    }

    /// Whether every seed stood for its own random drill, so that it can be played alone.
    pub fn follows_seeds(&self) -> bool {
        self.corpora.iter().all(Summary::follows_seeds)
    }

    /// The value of `--faults`, if it was given.
    pub(crate) fn chosen_faults(&self) -> Option<String> {
        let names: Vec<&str> = self.faults.iter().map(String::as_str).collect();
        (!names.is_empty()).then(|| names.join(","))
    }

    /// How many crash points there are, if its seeds number the runs at those.
    pub(crate) fn crash_points(&self) -> Option<u64> {
        self.mix.get(CRASH_POINT)?.as_u64()
    }

    /// The failures, one for each cause.
    pub(crate) fn findings(&self) -> Vec<Failed> {
        let mut findings: Vec<Failed> = Vec::new();
        for part in self.failures.iter().flat_map(Failed::by_cause) {
            let is_same =
                |other: &&mut Failed| other.failure == part.failure && other.identity == part.identity;
            match findings.iter_mut().find(is_same) {
                Some(same) => {
                    same.take_in(&part.seeds, part.found);
                    same.merge_causes(part.causes);
                    same.files.extend(part.files);
                }
                None => findings.push(part),
            }
        }
        findings
    }

    /// Whether this is the report of all shards.
    pub fn is_whole(&self) -> bool {
        self.shards.first().is_some_and(|shard| self.shards.len() as u64 == shard.of)
    }

    /// Merges the reports of shards of one campaign. The result has yet to be [judged](Self::judge).
    ///
    /// # Errors
    /// [`MergeError`] when they are not of one campaign, or one is there twice.
    pub fn merge(reports: impl IntoIterator<Item = Self>) -> Result<Self, MergeError> {
        let mut reports = reports.into_iter();
        let mut merged = reports.next().ok_or(MergeError::Nothing)?;
        for report in reports {
            merged.take_in(report)?;
        }
        merged.shards.sort_unstable();
        Ok(merged)
    }

    fn take_in(&mut self, other: Self) -> Result<(), MergeError> {
        self.same_campaign(&other)?;
        if let Some(&shard) = other.shards.iter().find(|shard| self.shards.contains(shard)) {
            return Err(MergeError::Twice { shard });
        }
        self.shards.extend(other.shards);
        self.complete &= other.complete;
        self.totals.seeds += other.totals.seeds;
        self.totals.events += other.totals.events;
        self.totals.simulated_us += other.totals.simulated_us;
        basis::merge(&mut self.venues, &other.venues);
        basis::merge(&mut self.goals, &other.goals);
        self.basis.merge(&other.basis);
        self.missed_crash_points += other.missed_crash_points;
        self.unchecked.merge(other.unchecked);
        self.storage.merge(&other.storage);
        self.supervised_exits.merge(other.supervised_exits);
        self.optional_failures.merge(other.optional_failures);
        self.reported_effects.merge(other.reported_effects);
        self.survival.merge(other.survival);
        self.promises.merge(other.promises);
        self.changed_files = ChangedFiles::union(self.changed_files.take(), other.changed_files);
        self.interrupted.extend(other.interrupted);
        self.interrupted.sort_unstable();
        include(&mut self.cut_off, &other.cut_off);
        if self.void.is_empty() || other.void.first().is_some_and(|seed| *seed < self.void[0]) {
            self.refused = other.refused;
        }
        include(&mut self.void, &other.void);
        self.corpora.extend(other.corpora);
        self.corpora.sort_unstable();
        self.coverage.merge(&other.coverage);
        for failed in other.failures {
            let own = self.failed(&failed.failure, &failed.identity);
            own.liveness |= failed.liveness;
            own.take_in(&failed.seeds, failed.found);
            own.merge_causes(failed.causes);
            include(&mut own.hung, &failed.hung);
            include(&mut own.unconfirmed, &failed.unconfirmed);
            include(&mut own.too_busy, &failed.too_busy);
            own.files.extend(failed.files);
        }
        for (tenths, seeds) in other.pace {
            *self.pace.entry(tenths).or_default() += seeds;
        }
        self.busiest.extend(other.busiest);
        self.keep_busiest();
        Ok(())
    }

    fn same_campaign(&self, other: &Self) -> Result<(), MergeError> {
        let none = || "no sabotage".to_owned();
        let of = |report: &Self| report.shards.first().map_or(0, |shard| shard.of).to_string();
        let facts = |report: &Self| {
            [
                ("the format", report.format.to_string()),
                ("the version", report.version.clone()),
                ("the back end", report.backend.clone()),
                ("the profile", report.profile.clone()),
                ("the number of promises", report.promises.0.len().to_string()),
                ("the scenario file's hash", report.like_digest.clone().unwrap_or_else(|| "none".to_owned())),
                ("the mix of engines and wires", report.mix.to_string()),
                ("the sabotage", report.sabotage.clone().unwrap_or_else(none)),
                ("--faults", report.chosen_faults().unwrap_or_else(|| "not given".to_owned())),
                ("the range of seeds", report.seeds.to_string()),
                ("the number of shards", of(report)),
            ]
        };
        let differs = facts(self).into_iter().zip(facts(other)).find(|(one, other)| one != other);
        match differs {
            None => Ok(()),
            Some(((what, one), (_, other))) => Err(MergeError::Differs { what, one, other }),
        }
    }

    /// The group of a failure, made where there is none. Groups are in the order of failures, however they came.
    fn failed(&mut self, failure: &Failure, identity: &str) -> &mut Failed {
        let order = |group: &Failed| (&group.failure, group.identity.as_str()).cmp(&(failure, identity));
        let place = match self.failures.binary_search_by(order) {
            Ok(place) => place,
            Err(place) => {
                self.failures.insert(place, Failed::new(failure.clone(), identity.to_owned()));
                place
            }
        };
        &mut self.failures[place]
    }

    /// Judges what depends on all seeds: which were a hundred times as busy as the median, and which goals were
    /// missed.
    pub fn judge(&mut self, terms: &Terms) {
        self.judge_pace();
        let of_backend = terms.goals.iter().copied().filter(|_| self.demands_goals());
        let of_file = self
            .goals
            .iter()
            .map(|(goal, drills)| (goal.as_str(), *drills))
            .chain(self.basis.properties.goals());
        let goals = of_backend.chain(of_file.filter(|_| self.is_whole() && self.totals.seeds > 0));
        self.missed = goals.filter(|(_, drills)| *drills == 0).map(|(goal, _)| goal.to_owned()).collect();
    }

    /// The seeds that hung, or were too busy.
    fn hang(&mut self) -> &mut Failed {
        self.failed(&Failure::Invariant(PROGRESS.to_owned()), "")
    }

    /// A seed that was too busy for its shard may be normal for the whole campaign, or the other way round: earlier
    /// judgements are dropped.
    fn judge_pace(&mut self) {
        // In a short campaign the median may be a drill whose nodes were mostly down.
        let most = self.median_tenths().max(IDLE_TENTHS).saturating_mul(INPUTS_TIMES_MEDIAN);
        let judged = self.busiest.iter().filter(|busy| busy.tenths > most).map(|busy| busy.seed);
        let mut judged: Vec<u64> = judged.collect();
        let is_named =
            |failed: &&Failed| failed.failure.to_string() == PROGRESS && !failed.identity.is_empty();
        judged
            .retain(|seed| !self.failures.iter().filter(is_named).any(|failed| failed.seeds.contains(seed)));
        let group = self.hang();
        let acquitted = std::mem::take(&mut group.too_busy);
        group.seeds.retain(|seed| !acquitted.contains(seed));
        judged.retain(|seed| !group.seeds.contains(seed));
        include(&mut group.too_busy, &judged);
        include(&mut group.seeds, &judged);
        let seeds = &group.seeds;
        group.files.retain(|seed, _| seeds.contains(seed));
        group.found = group.found.take().filter(|found| seeds.contains(&found.seed));
        self.failures.retain(|failed| !failed.seeds.is_empty());
    }

    fn median_tenths(&self) -> u64 {
        let half = self.pace.values().sum::<u64>().div_ceil(2);
        let mut below = 0;
        let median = self.pace.iter().find(|(_, seeds)| {
            below += **seeds;
            below >= half
        });
        median.map_or(0, |(tenths, _)| *tenths)
    }

    /// The busiest first. No two have one seed, so their order is that of no merge.
    fn keep_busiest(&mut self) {
        self.busiest.sort_unstable_by_key(|busy| (Reverse(busy.tenths), busy.seed));
        self.busiest.truncate(BUSIEST);
    }
}

/// The goal of `[fuzz] finds`.
pub(crate) fn breaks(invariant: &str) -> String {
    format!("a drill breaks `{invariant}`")
}
