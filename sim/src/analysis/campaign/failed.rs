//! The failures of a campaign: by identity, and within that by cause.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::analysis::backend::ChangedFiles;
use crate::model::ordering::{Gather, OrderByKey};
use crate::model::outcome::{self, Failure};
use crate::model::record::{ClientWork, Detail, Record, ShownExchange, ShownRace, identity};
use crate::model::scenario::{FaultSet, KnownFailure};

/// All seeds that failed for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Failed {
    /// The reason.
    pub failure: Failure,
    /// Its [identity](crate::model::record::identity).
    #[serde(default)]
    pub identity: String,
    /// Whether it is about liveness rather than safety.
    #[serde(default)]
    pub liveness: bool,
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
    /// Further seeds whose stacks seemed to be stuck in this way, and were not waited for. They do not count as failures.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unconfirmed: Vec<u64>,
    /// The first of the seeds, looked at closely.
    pub found: Option<Found>,
    /// The seeds by the faults that they need. Empty if none was shrunk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) causes: Vec<CauseGroup>,
    /// For one cause of a failure: the identity that all its causes share, which names no faults.
    #[serde(skip)]
    symptom: Option<String>,
    /// Further causes that were left unshrunk, each with its seeds.
    #[serde(skip)]
    pub(crate) unshrunk: Vec<(FaultSet, Vec<u64>)>,
    /// The seeds that fail the same assertion with another identity, such as on another client.
    #[serde(skip)]
    pub(crate) absorbed: BTreeSet<u64>,
    /// The facts of the first seed, for a report that cannot wait for another run.
    #[serde(skip)]
    pub(crate) first_facts: Option<Found>,
    /// For seeds that also have the faults of a known failure: those faults.
    #[serde(skip)]
    pub(crate) left_out: BTreeMap<u64, FaultSet>,
}

impl Failed {
    /// The files of the corpus that failed so, each once: several shards may have played it.
    pub fn paths(&self) -> BTreeSet<&str> {
        self.files.values().map(String::as_str).collect()
    }

    /// The first seed that can be played again.
    pub fn first_that_ends(&self) -> Option<u64> {
        self.seeds.iter().copied().find(|seed| !self.hung.contains(seed) && !self.absorbed.contains(seed))
    }
}

/// A failure looked at: the smallest drill that shows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Found {
    /// The seed whose drill it was.
    pub seed: u64,
    /// Where it ran.
    pub venue: String,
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
    /// The nodes concerned.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Whether a budget cut the search for a smaller drill short.
    #[serde(default)]
    pub cut_short: bool,
    /// The faults that the failure needs, if that was tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) needs: Option<FaultSet>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rate: Option<Rate>,
    /// Whether Ctrl-C came before its artifact was recorded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unrecorded: bool,
    /// Whether the failure did not come again when its drill was recorded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unstable: bool,
    /// Why it did not come again, if the reason is not the system's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) changed_files: Option<ChangedFiles>,
    /// Whether a fault of its run met the work of client programs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) meets_work: bool,
    /// The requests and answers that show the failure of a visit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) exchanges: Vec<ShownExchange>,
    /// The interleaving that shows a race.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) race: Option<ShownRace>,
    /// Whether its explanation is saved beside it.
    #[serde(skip)]
    pub(crate) is_explained: bool,
    /// Where the code of a test has panicked.
    #[serde(skip)]
    pub(crate) panic_place: Option<String>,
}

impl Found {
    /// The facts of a run that broke an invariant or missed an expectation.
    pub(super) fn facts(record: &Record) -> Option<Self> {
        let meets_work = record.work.is_some_and(ClientWork::binds_finding);
        if let Some(broken) = record.decisive_violation() {
            return Some(Self {
                fact: broken.fact.clone(),
                contradiction: broken.contradiction.clone(),
                invariant: broken.invariant.to_owned(),
                source: broken.source.to_owned(),
                nodes: broken.nodes.clone(),
                at_us: broken.at_us,
                exchanges: broken.exchanges().to_vec(),
                race: broken.race().cloned(),
                panic_place: if let Detail::Panic { place } = &broken.detail {
                    Some(place.clone())
                } else {
                    None
                },
                meets_work,
                ..Self::default()
            });
        }

        let missed = record.unmet().next()?;
        Some(Self {
            fact: missed.seen.clone().unwrap_or_default(),
            contradiction: format!("the file expects {}", missed.text),
            invariant: "a drill goes as its file demands".to_owned(),
            at_us: missed.at_us,
            meets_work,
            ..Self::default()
        })
    }

    pub(crate) fn headline(&self, failure: &Failure) -> String {
        outcome::headline(identity::rule(failure), &self.invariant, &self.fact, &self.contradiction)
    }
}

/// How often a finding fails with other seeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rate {
    pub(crate) failed: u64,
    pub(crate) played: u64,
}

/// The seeds that fail with one identity and need the same faults.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CauseGroup {
    /// The seeds that were shown to need these faults.
    pub(crate) seeds: Vec<u64>,
    /// Other seeds whose drills have them.
    pub(crate) likely: Vec<u64>,
    pub(crate) found: Found,
}

impl Failed {
    pub(super) const fn new(failure: Failure, identity: String) -> Self {
        Self {
            failure,
            identity,
            liveness: false,
            seeds: Vec::new(),
            hung: Vec::new(),
            too_busy: Vec::new(),
            files: BTreeMap::new(),
            unconfirmed: Vec::new(),
            found: None,
            causes: Vec::new(),
            symptom: None,
            unshrunk: Vec::new(),
            absorbed: BTreeSet::new(),
            first_facts: None,
            left_out: BTreeMap::new(),
        }
    }

    /// Whether both fail one assertion, perhaps on different hosts or with different values.
    pub(crate) fn has_assertion_of(&self, other: &Self) -> bool {
        let assertion = |failed: &Self| {
            let place = failed.first_facts.as_ref().and_then(|facts| facts.panic_place.clone());
            place.unwrap_or_else(|| identity::parts(&failed.identity).2.to_owned())
        };
        self.failure == other.failure && assertion(self) == assertion(other)
    }

    /// Whether one of these is another [cause](Self::by_cause) of the same failure, and so differs only in the faults that it needs.
    pub(crate) fn repeats_one_of(&self, others: &[Self]) -> bool {
        let is_same = |other: &Self| other.symptom == self.symptom && other.failure == self.failure;
        self.symptom.is_some() && others.iter().any(is_same)
    }

    /// Takes over the seeds of another failure of its assertion.
    pub(crate) fn absorb(&mut self, other: Self) {
        assert!(self.has_assertion_of(&other));

        include(&mut self.seeds, &other.seeds);
        include(&mut self.hung, &other.hung);
        self.absorbed.extend(other.seeds);
        self.left_out.extend(other.left_out);
    }

    /// Adds the groups of another shard.
    pub(super) fn merge_causes(&mut self, groups: Vec<CauseGroup>) {
        for group in groups {
            let Some(own) = self.causes.iter_mut().find(|own| own.found.needs == group.found.needs) else {
                self.causes.push(group);
                continue;
            };

            include(&mut own.seeds, &group.seeds);
            include(&mut own.likely, &group.likely);
            if group.found.seed < own.found.seed {
                own.found = group.found;
            }
        }
        self.causes.order_by_key(|group| group.found.seed);
    }

    /// One failure for each cause, with an identity that names its faults.
    pub(crate) fn by_cause(&self) -> Vec<Self> {
        if self.causes.is_empty() {
            return vec![self.clone()];
        }

        let part = |group: &CauseGroup| {
            let mut part = Self { seeds: group.seeds.clone(), causes: vec![group.clone()], ..self.clone() };
            include(&mut part.seeds, &group.likely);
            part.found = Some(group.found.clone());

            if let Some(needs) = &group.found.needs {
                part.symptom = Some(self.identity.clone());

                let without_message =
                    identity::is_of_history(&self.failure).then(|| identity::without_message(&self.identity));
                part.identity =
                    KnownFailure::text_for(without_message.as_ref().unwrap_or(&self.identity), needs);
            }
            part
        };
        self.causes.iter().map(part).collect()
    }

    /// The seeds that have the faults of none of the causes.
    pub(crate) fn unexplained(&self) -> Vec<u64> {
        let explained = self.causes.iter().flat_map(|group| group.seeds.iter().chain(&group.likely));
        let explained: BTreeSet<&u64> =
            explained.chain(self.unshrunk.iter().flat_map(|(_, seeds)| seeds)).gather();
        self.seeds.iter().copied().filter(|seed| !explained.is_empty() && !explained.contains(seed)).collect()
    }

    /// More seeds that failed in this way, and the analysis of one of them: the one of the first seed is kept.
    pub(super) fn take_in(&mut self, seeds: &[u64], found: Option<Found>) {
        include(&mut self.seeds, seeds);
        self.found = match (self.found.take(), found) {
            (Some(one), Some(other)) => Some(if other.seed < one.seed { other } else { one }),
            (one, other) => one.or(other),
        };
    }
}

/// Adds seeds to an ordered list of them, each once.
pub(super) fn include(list: &mut Vec<u64>, seeds: &[u64]) {
    list.extend(seeds);
    list.sort_unstable();
    list.dedup();
}
