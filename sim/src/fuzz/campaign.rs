//! Plays the drills of many seeds, on every core.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::draw::{draw, may_end_below_quorum};
use crate::drill::{Options, Outcome, run};
use crate::outcome::Failure;
use crate::scenario::{Pattern, Scenario};
use crate::seeds::{Seeds, Shard};
use crate::steer::{Corpus, Drills, Outline, Reached, reached};
use crate::system::{Apart, System, Words};

/// A seed whose drill failed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Found {
    /// The seed.
    pub seed: u64,
    /// Why.
    pub failure: Failure,
}

/// Which part of a campaign is played here, when it ends before its last seed, and how much it does at a time.
#[derive(Debug, Clone, Copy, Default)]
pub struct Limits {
    /// Which of several equal parts.
    pub shard: Shard,
    /// Simulations at a time; as many as there are cores when `None`.
    pub jobs: Option<usize>,
    /// No seed begins after this much real time.
    pub budget: Option<Duration>,
    /// No seed begins once one has failed.
    pub fail_fast: bool,
    /// No seed begins once this is true, as after Ctrl-C.
    pub stop: Option<&'static AtomicBool>,
    /// Told how it goes: a campaign may take all night.
    pub progress: Option<fn(Progress<'_>)>,
}

/// How a campaign goes.
#[derive(Debug, Clone, Copy)]
pub enum Progress<'a> {
    /// Before the first drill of a campaign that takes its time, and every few seconds of real time.
    Goes(Pace),
    /// The first seed that fails for this reason.
    Fails(&'a Found),
    /// The drill of this seed is made smaller.
    Shrinks(u64),
}

/// How fast a campaign is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pace {
    /// Drills that were played so far.
    pub played: u64,
    /// Drills in a minute, on all cores together.
    pub a_minute: u64,
    /// How long it goes on like this, until its seeds or its budget are used up. `None` where there is no end in sight.
    pub left: Option<Duration>,
}

impl Limits {
    /// The pace of a campaign that began a while ago, when all cores together need so long for a drill.
    pub(crate) fn pace(&self, seeds: Seeds, played: u64, drill: Duration, began_ago: Duration) -> Pace {
        let drill_us = u64::try_from(drill.as_micros()).unwrap_or(u64::MAX).max(1);
        let unplayed = self.shard.count(seeds).saturating_sub(played);
        let left = Duration::from_micros(drill_us.saturating_mul(unplayed));
        Pace {
            played,
            a_minute: (60_000_000 / drill_us).max(1),
            left: Some(self.budget.map_or(left, |budget| left.min(budget.saturating_sub(began_ago))))
                .filter(|left| *left < NO_END),
        }
    }

    /// How many simulations run at a time.
    pub(crate) fn jobs(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.unwrap_or_else(cores).max(1)
    }
}

/// Nobody waits for a campaign that long: it ends when it is quiet.
const NO_END: Duration = Duration::from_secs(365 * 24 * 3_600);
/// How many seeds a process plays.
const SEEDS_AT_ONCE: u64 = 8;
/// How often a campaign says how far it is.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

/// What came of a campaign.
#[derive(Debug, Clone, Default)]
pub struct Played {
    /// How many drills were played.
    pub seeds: u64,
    /// Those that failed, in the order of their seeds.
    pub found: Vec<Found>,
    /// The first seed whose run says nothing of the system: its configuration is wrong, or the simulation lacks something.
    pub refused: Option<u64>,
}

/// The drills of a system, like those of a file if there is one.
pub(crate) struct Generator<'a, S: System> {
    system: &'a S,
    like: Option<&'a Scenario>,
    words: Words<S>,
}

impl<'a, S: System> Generator<'a, S> {
    pub(crate) fn new(system: &'a S, like: Option<&'a Scenario>) -> Self {
        Self { system, like, words: Words::of_system() }
    }

    /// Whether the reader accepts it. A variation may not get past it.
    fn can_be_a_file(&self, drill: &Scenario) -> bool {
        let no_includes = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
        Scenario::parse(&drill.to_toml(""), Path::new("drill.toml"), &no_includes, self.words.vocabulary())
            .is_ok()
    }
}

impl<S: System> Drills for Generator<'_, S> {
    type Drill = Scenario;
    type Event = Pattern;

    fn draw(&self, seed: u64) -> Scenario {
        draw(seed, self.words.vocabulary(), self.like)
    }

    fn outline(&self, Scenario { seed, steps, hosts, time_limit, .. }: &Scenario) -> Outline<Pattern> {
        Outline { seed: *seed, steps: steps.clone(), hosts: hosts.len(), time_limit: *time_limit }
    }

    fn rebuild(&self, drill: &Scenario, Outline { seed, steps, .. }: Outline<Pattern>) -> Option<Scenario> {
        let words = self.words.vocabulary();
        let drill =
            Scenario { seed, steps, expects: Vec::new(), fails: None, campaign: None, ..drill.clone() };
        (self.can_be_a_file(&drill) && !may_end_below_quorum(&drill, words)).then_some(drill)
    }

    fn reach(&self, drill: &Scenario) -> Option<Reached> {
        let outcome = run(self.system, drill, Options::TOLD).ok()?;
        outcome.failure().is_none().then(|| reached(drill, &outcome))
    }

    fn write(&self, drill: &Scenario, name: &str, about: &str) -> String {
        Scenario { name: name.to_owned(), about: about.to_owned(), ..drill.clone() }.to_toml("")
    }
}

/// Plays the drills of seeds on every core.
pub fn campaign<S: System>(system: &S, seeds: Seeds, like: Option<&Scenario>, limits: Limits) -> Played {
    campaign_with(system, seeds, like, limits, &Corpus::default())
}

/// The same with a corpus, which may steer the campaign, and end it.
pub fn campaign_with<S: System>(
    system: &S,
    seeds: Seeds,
    like: Option<&Scenario>,
    limits: Limits,
    corpus: &Corpus<Scenario>,
) -> Played {
    let options = if corpus.is_on() { Options::TOLD } else { Options::default() };
    let next = AtomicU64::new(0);
    let (played, is_over, told) = (AtomicU64::new(0), AtomicBool::new(false), AtomicU64::new(0));
    let (reasons, refused) = (Mutex::new(BTreeSet::new()), AtomicU64::new(u64::MAX));
    #[expect(clippy::disallowed_methods, reason = "a budget is real time; no drill reads it")]
    let began = std::time::Instant::now();
    let is_stopped = || limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
    let is_spent = || limits.budget.is_some_and(|budget| began.elapsed() >= budget);
    // A file that is not played might have failed.
    let is_late = |nth| is_stopped() || (is_spent() && corpus.file(nth).is_none());
    // A process of its own is worth its start only for several seeds.
    let at_once = if S::apart().is_some() { SEEDS_AT_ONCE } else { 1 };
    let work = || {
        let generator = Generator::new(system, like);
        let mut found = Vec::new();
        loop {
            let first = next.fetch_add(at_once, Ordering::Relaxed);
            let batch = (first..first + at_once).map_while(|nth| limits.shard.nth(seeds, nth));
            let batch: Vec<u64> = batch.collect();
            let turns: Vec<_> = (first..).take(batch.len()).map(|nth| corpus.turn(nth)).collect();
            if batch.is_empty()
                || is_late(first)
                || is_over.load(Ordering::Relaxed)
                || corpus.is_quiet_after(first)
            {
                return found;
            }
            let periods = began.elapsed().as_secs() / PROGRESS_EVERY.as_secs();
            if let Some(progress) =
                limits.progress.filter(|_| told.fetch_max(periods, Ordering::Relaxed) < periods)
            {
                let (played, took) = (played.load(Ordering::Relaxed), began.elapsed());
                let drill = took / u32::try_from(played).unwrap_or(u32::MAX).max(1);
                progress(Progress::Goes(limits.pace(seeds, played, drill, took)));
            }
            let drills: Vec<Scenario> =
                (first..).zip(&batch).map(|(nth, seed)| corpus.drill(&generator, nth, *seed)).collect();
            let play = || {
                let mut part = Part::default();
                for (seed, drill) in batch.iter().zip(&drills) {
                    if part.played > 0
                        && (is_late(first + part.played) || limits.fail_fast && !part.found.is_empty())
                    {
                        break;
                    }
                    part.played += 1;
                    let ran = run(system, drill, options);
                    let passed =
                        ran.as_ref().ok().filter(|outcome| corpus.is_on() && outcome.failure().is_none());
                    part.reached.push(passed.map(|outcome| reached(drill, outcome)));
                    match ran {
                        Ok(outcome) => part.found.extend(found_by(*seed, &outcome)),
                        Err(_) => part.refused = part.refused.or(Some(*seed)),
                    }
                }
                part
            };
            let part = match S::apart() {
                None => play(),
                Some(apart) => match in_process(apart, play) {
                    Ok(part) => part,
                    // Ctrl-C ended it, too.
                    Err(_) if is_stopped() => return found,
                    Err(error) => panic!(
                        "the process that played {SEEDS_AT_ONCE} random drills from seed {first} on has ended early: {error}\n\
                         Play them one by one, such as --seeds {first}, to see which of them does that",
                        first = batch[0]
                    ),
                },
            };
            for ((turn, drill), reached) in turns.into_iter().zip(drills).zip(part.reached) {
                if let Some(reached) = reached.filter(|_| generator.can_be_a_file(&drill)) {
                    turn.passed(drill, reached);
                }
            }
            refused.fetch_min(part.refused.unwrap_or(u64::MAX), Ordering::Relaxed);
            played.fetch_add(part.played, Ordering::Relaxed);
            if let Some(progress) = limits.progress {
                let mut reasons = reasons.lock().unwrap_or_else(PoisonError::into_inner);
                let is_new = |found: &&Found| reasons.insert(found.failure.clone());
                part.found.iter().filter(is_new).for_each(|found| progress(Progress::Fails(found)));
            }
            found.extend(part.found);
            is_over.fetch_or(limits.fail_fast && !found.is_empty(), Ordering::Relaxed);
        }
    };
    let mut found = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..limits.jobs()).map(|_| scope.spawn(work)).collect();
        let join = |thread: std::thread::ScopedJoinHandle<'_, Vec<Found>>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().flat_map(join).collect::<Vec<_>>()
    });
    found.sort();
    let refused = Some(refused.into_inner()).filter(|seed| *seed != u64::MAX);
    Played { seeds: played.into_inner(), found, refused }
}

/// What came of some seeds.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Part {
    played: u64,
    found: Vec<Found>,
    /// Of each drill that passed, if a corpus wants to know.
    reached: Vec<Option<Reached>>,
    /// The first seed whose run says nothing.
    refused: Option<u64>,
}

/// What a run shows, if it failed. A step that waits for an event in vain is nobody's fault.
fn found_by(seed: u64, outcome: &Outcome) -> Option<Found> {
    let failure = outcome.failure().filter(|failure| *failure != Failure::StepNeverFired)?;
    Some(Found { seed, failure })
}

/// Plays a part in a process of its own.
fn in_process(apart: Apart, play: impl Fn() -> Part + Sync) -> serde_json::Result<Part> {
    let said = apart(&mut || serde_json::to_vec(&play()).unwrap_or_default());
    serde_json::from_slice(&said)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_campaign_ends_with_its_seeds_or_its_budget() {
        let (seeds, secs) = (Seeds { from: 0, to: 1_000 }, Duration::from_secs);
        let unbounded = Limits::default().pace(seeds, 100, secs(12), secs(1_200));
        assert_eq!(unbounded, Pace { played: 100, a_minute: 5, left: Some(secs(900 * 12)) });
        let limits = Limits { budget: Some(secs(1_500)), ..Limits::default() };
        assert_eq!(limits.pace(seeds, 100, secs(12), secs(1_200)).left, Some(secs(300)));
        assert_eq!(limits.pace(seeds, 999, secs(12), secs(1_200)).left, Some(secs(12)));
    }
}
