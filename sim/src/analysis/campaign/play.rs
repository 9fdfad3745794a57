//! Hands out the seeds of a campaign to threads, and gathers the report.
//!
//! Seeds are handed out in a fixed order and added to the report in that order, so the report does not depend on the number of threads. Only if a
//! drill is stopped, or never returns, do the finished seeds after it leave a gap.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use super::generator::{Generator, Stops};
use super::hindsight::Hindsight;
use super::report::Report;
use super::tested::{Fate, Tested};
use crate::analysis::backend::Halt;
use crate::model::ordering::Gather;
use crate::model::record::NominalCost;
use crate::model::scenario::FaultSet;
use crate::model::seeds::{Seeds, Shard};
use crate::running::stop::{Stop, now};

/// How often the caller is asked whether to go on.
const ASK_EVERY: Duration = Duration::from_millis(100);
/// The drills that are under way when a budget ends get this long, or a tenth of the budget.
const GRACE: Duration = Duration::from_secs(1);
/// No seed: a thread that plays none.
const IDLE: u64 = u64::MAX;

/// What to play.
#[derive(Debug, Clone)]
pub struct Plan {
    /// All seeds of the campaign.
    pub seeds: Seeds,
    /// Which of them are played here.
    pub shard: Shard,
    /// Threads.
    pub jobs: usize,
    /// Ends at the first failure.
    pub fail_fast: bool,
    /// Real time for the random drills.
    pub budget: Option<Duration>,
    /// Ends everything.
    pub stop: Stop,
}

impl Plan {
    /// The seeds of the round that a place is in, in the order in which they are played, and the place of the first.
    fn round_at(&self, generator: &dyn Generator, place: u64) -> (u64, Vec<u64>) {
        let length = generator.round_length();
        let first = place - place % length;

        let places = first..first.saturating_add(length);
        let mut seeds = places.map_while(|place| self.shard.nth(self.seeds, place)).collect();
        if length > 1 {
            generator.order_round(&mut seeds);
        }
        (first, seeds)
    }

    /// The seed that is played in a place.
    pub(crate) fn seed_at(&self, generator: &dyn Generator, place: u64) -> Option<u64> {
        let (first, seeds) = self.round_at(generator, place);
        seeds.get(usize::try_from(place - first).ok()?).copied()
    }

    fn place_of(&self, generator: &dyn Generator, seed: u64) -> u64 {
        let (first, seeds) = self.round_at(generator, self.shard.place(self.seeds, seed));
        first + seeds.iter().take_while(|other| **other != seed).count() as u64
    }
}

/// How far a campaign has come.
#[derive(Debug)]
pub struct Progress<'a> {
    /// What is known so far.
    pub report: &'a Report,
    /// The seed that each thread is at.
    pub running: &'a [Option<u64>],
}

/// What the caller wants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    /// Continue.
    GoOn,
    /// Hand out no more seeds.
    Finish,
    /// This seed's thread never comes back: report it and all that is done, and wait for nobody. A seed that has come
    /// back in the meantime is not abandoned.
    Abandon {
        /// A seed that hangs.
        seed: u64,
    },
}

/// How a campaign saves time once it has failed.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Economy {
    /// It ends once the drills since its first failure have had this nominal cost.
    pub(crate) after_failure: Option<Duration>,
    /// Whether expensive drills may rely on [`Hindsight`].
    pub(crate) uses_hindsight: bool,
}

/// A campaign whose drills are over.
pub(crate) struct Played {
    pub(crate) report: Report,
    /// The place of the first drill that was played to its end.
    pub(crate) first_finished: Option<u64>,
}

/// The work of one thread.
pub type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

/// The results of a batch, by the place of its first seed.
type Batch = (u64, std::thread::Result<Result<Vec<Tested>, Halt>>);

/// What the threads share.
struct Crew<'a> {
    generator: Arc<dyn Generator + 'a>,
    plan: Plan,
    stops: Stops,
    /// No more seeds are handed out.
    closed: Stop,
    next: AtomicU64,
    /// The seeds that threads have taken, less those that they gave back before their drills began.
    begun: AtomicU64,
    playing: Vec<AtomicU64>,
    /// Drills with one of these faults are skipped.
    avoided: Mutex<FaultSet>,
    /// `None` if every drill is examined in full.
    hindsight: Option<Mutex<Hindsight>>,
    first_finished: OnceLock<u64>,
}

/// Plays a campaign, and gives its report, which has yet to be [judged](Report::judge).
///
/// `spawn` starts a thread. Nobody can join one that was abandoned, so only a caller that never abandons may use a scope.
///
/// # Errors
/// Why a drill could not be played.
///
/// # Panics
/// If the generator does; a panic inside a drill is a failure of that drill.
pub fn play<'a>(
    generator: &Arc<dyn Generator + 'a>,
    plan: &Plan,
    spawn: &mut dyn FnMut(Job<'a>),
    watch: &mut dyn FnMut(&Progress<'_>) -> Wish,
) -> Result<Report, Halt> {
    play_economically(generator, plan, Economy::default(), spawn, watch).map(|played| played.report)
}

/// As [`play`].
pub(crate) fn play_economically<'a>(
    generator: &Arc<dyn Generator + 'a>,
    plan: &Plan,
    economy: Economy,
    spawn: &mut dyn FnMut(Job<'a>),
    watch: &mut dyn FnMut(&Progress<'_>) -> Wish,
) -> Result<Played, Halt> {
    let is_expensive = generator.survey_cost().is_some_and(NominalCost::is_expensive);
    let uses_hindsight = economy.uses_hindsight && is_expensive && has_independent_seeds(&**generator);

    let all = plan.stop.within(None);
    let overtime = plan.budget.map(|budget| budget.saturating_add(GRACE.max(budget / 10)));
    let crew = Arc::new(Crew {
        generator: Arc::clone(generator),
        plan: plan.clone(),
        stops: Stops { begin: all.within(plan.budget), finish: all.within(overtime), all },
        closed: Stop::default(),
        next: AtomicU64::new(0),
        begun: AtomicU64::new(0),
        playing: (0..plan.jobs.max(1)).map(|_| AtomicU64::new(IDLE)).collect(),
        avoided: Mutex::default(),
        hindsight: uses_hindsight.then(Mutex::default),
        first_finished: OnceLock::new(),
    });
    let gathered = gather(&crew, economy.after_failure, spawn, watch);
    crew.closed.now();
    crew.stops.all.now();
    let mut report = gathered?;
    report.complete &= report.totals.seeds + report.storage.skipped == plan.shard.count(plan.seeds);
    report.corpora.extend(generator.summary(report.totals.seeds));
    let file = |seed: &u64| {
        Some((*seed, generator.file(plan.shard.place(plan.seeds, *seed))?.display().to_string()))
    };
    for failed in &mut report.failures {
        failed.files = failed.seeds.iter().filter_map(file).gather();
    }
    Ok(Played { report, first_finished: crew.first_finished.get().copied() })
}

/// Whether one seed can be skipped or played again. The seeds of a batch cannot, and a corpus waits for exactly one result of every seed.
fn has_independent_seeds(generator: &dyn Generator) -> bool {
    generator.batch() == 1 && generator.summary(0).is_none()
}

fn gather<'a>(
    crew: &Arc<Crew<'a>>,
    after_failure: Option<Duration>,
    spawn: &mut dyn FnMut(Job<'a>),
    watch: &mut dyn FnMut(&Progress<'_>) -> Wish,
) -> Result<Report, Halt> {
    let Crew { generator, plan, .. } = &**crew;
    let (sender, results) = channel();
    for job in 0..crew.playing.len() {
        let (crew, sender) = (Arc::clone(crew), sender.clone());
        spawn(Box::new(move || crew.work(job, &sender)));
    }
    drop(sender);
    let mut report = generator.report();
    (report.seeds, report.shards, report.complete) = (plan.seeds, vec![plan.shard], true);
    // What is done and waits for a seed before it, by its place.
    let (mut early, mut next, mut asked_at) = (BTreeMap::new(), 0, now());
    let mut cost_since_failure = Duration::ZERO;
    let take = |early: &mut BTreeMap<u64, Tested>, (first, played): Batch| {
        played.unwrap_or_else(|panic| resume_unwind(panic)).map(|all| early.extend((first..).zip(all)))
    };
    loop {
        match results.recv_timeout(ASK_EVERY) {
            Ok(batch) => take(&mut early, batch)?,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        // A seed without a verdict stays behind, as a corpus must not count it as quiet.
        while early.get(&next).is_some_and(|tested| tested.fate == Fate::Judged)
            && let Some(tested) = early.remove(&next)
        {
            let tested = crew.with_current_hindsight(next, tested)?;
            crew.add(&mut report, next, &tested);
            next += 1;

            let has_failed = !report.failures.is_empty();
            cost_since_failure += if has_failed { tested.cost.drill } else { Duration::ZERO };
            let has_enough = plan.fail_fast || after_failure.is_some_and(|most| cost_since_failure > most);
            if has_failed && has_enough || generator.is_quiet_after(next) {
                crew.closed.now();
                return Ok(report);
            }
        }
        if asked_at.elapsed() < ASK_EVERY {
            continue;
        }
        asked_at = now();
        let running =
            crew.playing.iter().map(|seed| Some(seed.load(Ordering::Acquire)).filter(|seed| *seed != IDLE));
        let running: Vec<_> = running.collect();
        match watch(&Progress { report: &report, running: &running }) {
            Wish::GoOn => {}
            Wish::Finish => crew.closed.now(),
            Wish::Abandon { seed } => {
                results.try_iter().try_for_each(|batch| take(&mut early, batch))?;
                let place = plan.place_of(&**generator, seed);
                if place >= next && !early.contains_key(&place) {
                    report.add_hung(seed, generator.venue(seed));
                    report.complete = false;
                    early.iter().for_each(|(place, tested)| crew.add(&mut report, *place, tested));

                    // The other threads are not waited for either.
                    for other in running.into_iter().flatten().filter(|other| *other != seed) {
                        let place = plan.place_of(&**generator, other);
                        report
                            .cut_off
                            .extend((place >= next && !early.contains_key(&place)).then_some(other));
                    }
                    return Ok(report);
                }
            }
        }
    }
    early.iter().for_each(|(place, tested)| crew.add(&mut report, *place, tested));

    let accounted_for = report.totals.seeds + report.cut_off.len() as u64 + report.storage.skipped;
    assert_eq!(
        crew.begun.load(Ordering::Relaxed),
        accounted_for,
        "each drill that began is judged, or named as cut off"
    );
    Ok(report)
}

impl Crew<'_> {
    /// A drill that was under way when skipping began is dropped, so that the report does not depend on the threads.
    fn add(&self, report: &mut Report, place: u64, tested: &Tested) {
        match tested.fate {
            Fate::Judged => {}
            Fate::CutOff => return report.cut_off.push(tested.seed),
            Fate::NotBegun => return,
        }
        if self.skips(place, tested.seed) {
            report.storage.skipped += 1;
            return;
        }

        report.add(tested);
        self.first_finished.get_or_init(|| place);
        if let Some(hindsight) = &self.hindsight {
            hindsight.lock().unwrap_or_else(PoisonError::into_inner).learn(tested);
        }
        if tested.storage.is_some() && has_independent_seeds(&*self.generator) {
            *self.avoided.lock().unwrap_or_else(PoisonError::into_inner) = report.storage.avoided();
        }
    }

    fn hindsight(&self) -> Hindsight {
        let shared = self.hindsight.as_ref();
        shared.map(|shared| shared.lock().unwrap_or_else(PoisonError::into_inner).clone()).unwrap_or_default()
    }

    fn play(&self, batch: &[(u64, u64)]) -> Result<Vec<Tested>, Halt> {
        let hindsight = self.hindsight();
        let mut played = self.generator.play(batch, self.plan.fail_fast, &hindsight, &self.stops)?;

        played.iter_mut().for_each(|tested| tested.hindsight = hindsight.version());
        Ok(played)
    }

    /// Plays a drill again if the hindsight has changed while it was under way, so that the report does not depend on the threads.
    fn with_current_hindsight(&self, place: u64, tested: Tested) -> Result<Tested, Halt> {
        if tested.hindsight == self.hindsight().version() || self.skips(place, tested.seed) {
            return Ok(tested);
        }

        // If the budget has ended meanwhile, the first result stays. It has waited at least as long.
        let again = self.play(&[(place, tested.seed)])?.pop();
        Ok(again.filter(|again| again.fate == Fate::Judged).unwrap_or(tested))
    }

    fn skips(&self, place: u64, seed: u64) -> bool {
        let avoided = self.avoided.lock().unwrap_or_else(PoisonError::into_inner).clone();
        !avoided.is_empty() && !avoided.0.is_disjoint(&self.generator.drill(place, seed).0.faults().0)
    }

    /// One thread: batch after batch, until there are no more.
    fn work(&self, job: usize, results: &Sender<Batch>) {
        let Self { generator, plan, stops, .. } = self;
        while !self.closed.is_due() && !stops.all.is_due() {
            let first = self.next.fetch_add(generator.batch(), Ordering::Relaxed);
            let places = first..first + generator.batch();
            let batch: Vec<_> =
                places.map_while(|place| Some((place, plan.seed_at(&**generator, place)?))).collect();
            let Some(&(_, seed)) = batch.first() else { break };
            let is_late = generator.file(first).is_none() && stops.begin.is_due();
            self.playing[job].store(seed, Ordering::Relaxed);
            // Other threads wait for the turns of these places, so even a batch that is late is handed to the generator.
            let played = catch_unwind(AssertUnwindSafe(|| {
                if !is_late && self.skips(first, seed) {
                    return Ok(vec![Tested { seed, ..Tested::default() }]);
                }
                self.play(&batch)
            }));
            let results_of_batch = played.iter().flatten().flatten();
            // All earlier seeds have been handed out, and no later one will count.
            if plan.fail_fast
                && results_of_batch.clone().any(|tested| tested.failure.is_some() && tested.void.is_none())
            {
                self.closed.now();
            }

            let given_back = results_of_batch.filter(|tested| tested.fate == Fate::NotBegun).count();
            self.begun.fetch_add((batch.len() - given_back) as u64, Ordering::Relaxed);

            let is_heard = results.send((first, played)).is_ok();
            // Only now: when a thread is at nothing, all its results can be had.
            self.playing[job].store(IDLE, Ordering::Release);
            if is_late || !is_heard {
                break;
            }
        }
    }
}
