//! Plays the candidates of one search, and decides which are kept.

use std::collections::BTreeMap;
use std::time::Duration;

use super::cause::Wanted;
use super::plainer;
use super::search::Search;
use super::shortcut::{can_move_strikes, single_strikes};
use super::tie::{Traces, has_requests};
use crate::model::outcome::Failure;
use crate::model::record::Record;
use crate::model::scenario::{DrillSpec, without_steps};
use crate::running::drill::{self, Driver, Options, alike_until};
use crate::running::fuzz::Recovery;
use crate::running::pool::{Lookahead, Pool, Reuse, RunRequest};
use crate::running::stop::{Decided, Stop};

/// How the run of a candidate ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    Passes,
    FailsOtherwise,
    FailsAlike,
}

/// What stays the same while a drill gets smaller.
pub(super) struct Reducer<'a, S> {
    pool: &'a Pool<S>,
    wanted: &'a Wanted,
    /// The run of the original drill.
    first: &'a Record,
    options: Options,
    stop: Stop,
    recovery: Recovery,
    keeps_recovery: bool,
    patience: Option<Duration>,
    /// Whether steps may wait for other calls than those that the original names.
    may_rewrite_steps: bool,
}

/// The result of [`Reducer::reduce`].
pub(super) struct Reduced {
    pub(super) drill: DrillSpec,
    pub(super) runs: u64,
    pub(super) is_finished: bool,
}

struct Candidates<'a, S> {
    runs: Lookahead<'a, S>,
    /// By the text of each drill. Drills without their steps come up again and again.
    endings: BTreeMap<String, Ending>,
}

impl<'a, S: Driver> Reducer<'a, S> {
    pub(super) fn new(
        pool: &'a Pool<S>,
        original: &DrillSpec,
        first: &'a Record,
        wanted: &'a Wanted,
        options: Options,
        stop: &Stop,
    ) -> Self {
        let recovery = drill::recovery(&pool.system, original);
        Self {
            pool,
            wanted,
            first,
            options,
            stop: stop.or_at((wanted.failure == Failure::Expectation).then_some(Decided::AllHeld)),
            keeps_recovery: !recovery.is_missing_from(original) && wanted.failure != Failure::StepNeverFired,
            recovery,
            patience: S::isolation().and(patience(first)),
            may_rewrite_steps: false,
        }
    }

    pub(super) fn rewriting_steps(self, may_rewrite_steps: bool) -> Self {
        Self { may_rewrite_steps, ..self }
    }

    /// Tries at most `candidates_max` smaller drills. `progress` is told the runs and the smallest drill so far.
    pub(super) fn reduce(
        &self,
        mut least: DrillSpec,
        keep_nodes: bool,
        candidates_max: u64,
        progress: &mut dyn FnMut(u64, &DrillSpec),
    ) -> Reduced {
        let played =
            &mut Candidates { runs: Lookahead::new(self.pool, &self.stop), endings: BTreeMap::new() };
        let dialect = &self.recovery.dialect;

        let traces = self.traces_for_shortcuts(&least);
        let single = traces.as_ref().and_then(|traces| self.single_strike(played, &least, traces));
        if let Some(single) = single {
            least = single;
        } else {
            // Tying keeps the positions of the steps, and so those of the steps that never fired.
            let tied = traces.and_then(|traces| traces.tie_all(&least));
            if let Some(tied) = tied.filter(|tied| self.fails_alike(played, tied, &least)) {
                least = tied;
            }

            let fired = without_steps(&least, |step| !self.first.unfired.contains(&step));
            if !self.first.unfired.is_empty() && self.fails_alike(played, &fired, &least) {
                least = fired;
            }
        }

        let slow = S::isolation().map(|_| plainer::SlowRun {
            fails_at: fails_at(self.first),
            is_expensive: self.first.cost.is_expensive(),
        });
        let mut tree = plainer::tree(least.clone(), keep_nodes, slow, dialect);
        let without_faults = self.ending(played, &calm(&least), &least, &mut tree.if_it_fails());

        let mut allowed = 0..candidates_max;
        // Positive while most of the recent candidates were kept.
        let mut trend: i8 = 2;
        let mut has_candidate = tree.simplify();
        while has_candidate && allowed.next().is_some() && !self.stop.is_due() {
            let candidate = tree.current();
            let mut guesses: Box<dyn Iterator<Item = DrillSpec>> = if trend > 0 {
                Box::new(std::iter::once_with(|| calm(&candidate)).chain(tree.if_it_fails()))
            } else {
                Box::new(tree.if_it_passes())
            };

            // A simpler step is no gain if it takes a further restart.
            let is_kept = self.completed(&candidate).steps.len() <= self.completed(&least).steps.len()
                && self.ending(played, &candidate, &least, &mut guesses) == Ending::FailsAlike
                && plainer::is_valid(&self.completed(&candidate), dialect)
                && (without_faults == Ending::FailsAlike
                    || self.ending(played, &calm(&candidate), &candidate, &mut tree.if_it_fails())
                        <= without_faults);

            drop(guesses);
            trend = (trend + if is_kept { 1 } else { -1 }).clamp(-1, 2);

            // A run that was stopped says nothing of its candidate.
            if self.stop.is_due() {
                break;
            }

            if is_kept {
                least = candidate;
            }
            progress(played.endings.len() as u64, &least);
            has_candidate = if is_kept { tree.simplify() } else { tree.complicate() };
        }

        Reduced {
            drill: self.completed(&least),
            runs: played.endings.len() as u64,
            is_finished: !has_candidate,
        }
    }

    /// `None` unless runs are so expensive that guesses from the calls of this drill are worth a traced run.
    fn traces_for_shortcuts(&self, drill: &DrillSpec) -> Option<Traces> {
        let is_worthwhile =
            self.may_rewrite_steps && self.first.cost.is_expensive() && !drill.steps.is_empty();
        let is_possible = can_move_strikes(drill) || has_requests(drill);

        if is_worthwhile && is_possible { Traces::of(self.pool, drill, &self.stop) } else { None }
    }

    /// A short drill with one strike of this drill, if one fails alike.
    fn single_strike(
        &self,
        played: &mut Candidates<'_, S>,
        drill: &DrillSpec,
        traces: &Traces,
    ) -> Option<DrillSpec> {
        let mut singles = if can_move_strikes(drill) { single_strikes(drill, traces) } else { Vec::new() };
        singles.retain(|single| plainer::is_valid(&self.completed(single), &self.recovery.dialect));

        for (index, single) in singles.iter().enumerate() {
            let later = &mut singles[index + 1..].iter().cloned();

            // A check may fail merely because so short a drill has too little work.
            if self.ending(played, single, drill, later) == Ending::FailsAlike
                && self.ending(played, &calm(single), single, &mut std::iter::empty()) == Ending::Passes
            {
                return Some(single.clone());
            }
        }
        None
    }

    fn fails_alike(&self, played: &mut Candidates<'_, S>, candidate: &DrillSpec, least: &DrillSpec) -> bool {
        plainer::is_valid(candidate, &self.recovery.dialect)
            && self.ending(played, candidate, least, &mut std::iter::once(calm(candidate)))
                == Ending::FailsAlike
    }

    /// `guesses` are the candidates that will probably follow.
    fn ending(
        &self,
        played: &mut Candidates<'_, S>,
        candidate: &DrillSpec,
        least: &DrillSpec,
        guesses: &mut dyn Iterator<Item = DrillSpec>,
    ) -> Ending {
        let candidate = self.completed(candidate);
        if !self.wanted.may_be_in(&candidate) {
            return Ending::Passes;
        }
        let text = candidate.to_toml("");
        if let Some(ending) = played.endings.get(&text) {
            return *ending;
        }

        let mut guesses = guesses
            .map(|guess| self.completed(&guess))
            .filter(|guess| self.wanted.may_be_in(guess) && !played.endings.contains_key(&guess.to_toml("")))
            .map(|guess| self.request(guess, least));
        let record = played.runs.play(&self.request(candidate.clone(), least), &mut guesses);

        let ending = record.map_or(Ending::FailsOtherwise, |record| self.classify(&candidate, &record));
        played.endings.insert(text, ending);
        ending
    }

    fn request(&self, mut candidate: DrillSpec, least: &DrillSpec) -> RunRequest {
        let may_share_more = S::isolation().is_some() && !candidate.has_setup();
        let shared = may_share_more.then(|| alike_until(&candidate, least)).flatten().unwrap_or_default();

        candidate.settle_within = self.patience.or(candidate.settle_within);
        RunRequest::new(candidate).with(self.options).reusing(Reuse::Snapshot(shared))
    }

    fn classify(&self, candidate: &DrillSpec, record: &Record) -> Ending {
        // A run that has used up its patience would have gone on otherwise with the file's own.
        let is_in_time = self.patience.is_none_or(|patience| aftermath(record) < patience);

        if is_in_time && self.wanted.is_by_its_cause(candidate, record) {
            Ending::FailsAlike
        } else if (record.violation.is_some() || record.gap().is_some()) && self.stop.decided.is_none() {
            Ending::FailsOtherwise
        } else {
            Ending::Passes
        }
    }

    fn completed(&self, drill: &DrillSpec) -> DrillSpec {
        if self.keeps_recovery { self.recovery.complete(drill) } else { drill.clone() }
    }
}

fn calm(drill: &DrillSpec) -> DrillSpec {
    without_steps(drill, |_| false)
}

/// When a run first failed.
fn fails_at(record: &Record) -> Duration {
    let missed =
        record.expectations.iter().filter(|result| !result.has_held()).map(|result| result.at_us).min();
    let at_us = record.reported_violation().map(|broken| broken.at_us).or(missed);
    Duration::from_micros(at_us.unwrap_or(record.end.as_micros()))
}

/// How long a run went on after its time limit.
fn aftermath(record: &Record) -> Duration {
    record.drill_end.map_or(Duration::ZERO, |limit| record.end.since(limit))
}

/// How long a smaller drill gets to recover, if less than the file allows. Many have lost a node that they need, and never do.
fn patience(original: &Record) -> Option<Duration> {
    let patience = (aftermath(original) * 3).max(Duration::from_secs(10));
    (patience < Duration::from_micros(original.recovers_within_us)).then_some(patience)
}
