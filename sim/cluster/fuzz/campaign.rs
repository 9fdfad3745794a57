//! A campaign: many seeds on several threads, one report.
//!
//! Seeds are handed out in order and added to the report in order, so the report does not depend on the number of
//! threads. A campaign that is stopped finishes what it has handed out, so the played seeds are always a prefix. The
//! one exception: if a seed never returns, finished seeds after it are reported too.
//!
//! Absent: a clock. The caller is called about ten times per second, and says when to stop, or that a seed has been
//! running for too long.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use firedrill::seeds::{Seeds, Shard};

use super::report::Report;
use super::steer::{Corpus, Drill};
use super::{Mix, Profile, Tested, try_drill};
use crate::drill::RunError;
use crate::sabotage::Sabotage;

/// How often the caller is asked whether to continue, at least.
const ASK_EVERY: Duration = Duration::from_millis(100);
/// No seed: a thread that plays none.
const IDLE: u64 = u64::MAX;

/// What to play.
#[derive(Clone, Copy)]
pub struct Plan {
    /// Who draws the drills.
    pub profile: &'static dyn Profile,
    /// Where they run.
    pub mix: Mix,
    /// What the clusters lack, if anything.
    pub sabotage: Option<&'static Sabotage>,
    /// All seeds of the campaign.
    pub seeds: Seeds,
    /// Which of them are played here.
    pub shard: Shard,
    /// Threads, at least one.
    pub jobs: usize,
    /// Ends at the first failure.
    pub fail_fast: bool,
}

impl Plan {
    /// The drill that a seed stood for in a campaign with this corpus.
    pub fn drill(&self, corpus: &Corpus, seed: u64) -> Drill {
        corpus.drill(self, self.shard.place(self.seeds, seed), seed)
    }
}

/// How far a campaign has come.
#[derive(Debug)]
pub struct Progress<'a> {
    /// What is known so far.
    pub report: &'a Report,
    /// Seeds to play in all.
    pub seeds: u64,
    /// What each thread is at.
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

/// Plays a campaign.
///
/// # Errors
/// [`RunError`] when the profile drew a drill that its venue cannot run: an error of the profile.
///
/// # Panics
/// If a generator panics; a panic inside a drill is a failure of that drill.
pub fn play(plan: &Plan, watch: &mut dyn FnMut(&Progress<'_>) -> Wish) -> Result<Report, RunError> {
    play_with(plan, &Arc::default(), watch)
}

/// The same with a corpus, which may steer the campaign, and end it.
///
/// # Errors
/// As [`play`].
pub fn play_with(
    plan: &Plan,
    corpus: &Arc<Corpus>,
    watch: &mut dyn FnMut(&Progress<'_>) -> Wish,
) -> Result<Report, RunError> {
    let mut report = gather(plan, corpus, watch)?;
    report.corpora.extend(corpus.summary(report.totals.seeds));
    let file = |seed: &u64| {
        let (path, _) = corpus.file(plan.shard.place(plan.seeds, *seed))?;
        Some((*seed, path.display().to_string()))
    };
    for failed in &mut report.failures {
        failed.files = failed.seeds.iter().filter_map(file).collect();
    }
    Ok(report)
}

fn gather(
    plan: &Plan,
    corpus: &Arc<Corpus>,
    watch: &mut dyn FnMut(&Progress<'_>) -> Wish,
) -> Result<Report, RunError> {
    let crew = Crew::hire(plan, corpus);
    let mut report = Report::new(plan);
    let seeds = plan.shard.count(plan.seeds);
    let mut early = Early::new();
    let mut next = 0;
    loop {
        let heard = crew.results.recv_timeout(ASK_EVERY);
        let all_gone = matches!(heard, Err(RecvTimeoutError::Disconnected));
        early.extend(heard);
        while let Some(tested) = early.remove(&next) {
            next += 1;
            let tested = tested?;
            let failed = tested.failure.is_some();
            report.add(&tested);
            if failed && plan.fail_fast || corpus.is_quiet_after(next) {
                crew.stop();
                report.finish(next == seeds);
                return Ok(report);
            }
        }
        if all_gone {
            break;
        }
        match watch(&Progress { report: &report, seeds, running: &crew.running() }) {
            Wish::GoOn => {}
            Wish::Finish => crew.stop(),
            Wish::Abandon { seed } => {
                early.extend(crew.results.try_iter());
                let place = plan.shard.place(plan.seeds, seed);
                if place < next || early.contains_key(&place) {
                    continue;
                }
                crew.stop();
                for tested in early.into_values() {
                    report.add(&tested?);
                }
                report.add_hung(seed, plan.mix.venue(seed));
                report.finish(false);
                return Ok(report);
            }
        }
    }
    crew.dismiss();
    report.finish(next == seeds);
    Ok(report)
}

/// What is done and waits for a seed before it, by its place among the seeds.
type Early = BTreeMap<u64, Result<Tested, RunError>>;

/// The threads that play.
struct Crew {
    threads: Vec<JoinHandle<()>>,
    results: Receiver<(u64, Result<Tested, RunError>)>,
    playing: Arc<Vec<AtomicU64>>,
    stop: Arc<AtomicBool>,
}

impl Crew {
    fn hire(plan: &Plan, corpus: &Arc<Corpus>) -> Self {
        let (sender, results) = channel();
        let jobs = plan.jobs.max(1);
        let playing: Arc<Vec<AtomicU64>> = Arc::new((0..jobs).map(|_| AtomicU64::new(IDLE)).collect());
        let (stop, next) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let hire = |job| {
            let (plan, corpus, sender) = (*plan, Arc::clone(corpus), sender.clone());
            let (playing, stop, next) = (Arc::clone(&playing), Arc::clone(&stop), Arc::clone(&next));
            std::thread::spawn(move || work(&plan, &corpus, &next, &stop, &playing[job], &sender))
        };
        let threads = (0..jobs).map(hire).collect();
        Self { threads, results, playing, stop }
    }

    fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }

    /// What each thread is at.
    fn running(&self) -> Vec<Option<u64>> {
        let seed = |playing: &AtomicU64| Some(playing.load(Ordering::Acquire)).filter(|&seed| seed != IDLE);
        self.playing.iter().map(seed).collect()
    }

    /// Waits for everybody.
    fn dismiss(self) {
        for thread in self.threads {
            if let Err(panic) = thread.join() {
                std::panic::resume_unwind(panic);
            }
        }
    }
}

/// One thread: seed after seed, until there are no more.
fn work(
    plan: &Plan,
    corpus: &Corpus,
    next: &AtomicU64,
    stop: &AtomicBool,
    playing: &AtomicU64,
    results: &Sender<(u64, Result<Tested, RunError>)>,
) {
    while !stop.load(Ordering::Relaxed) {
        let nth = next.fetch_add(1, Ordering::Relaxed);
        let Some(seed) = plan.shard.nth(plan.seeds, nth) else { break };
        let turn = corpus.turn(nth);
        playing.store(seed, Ordering::Relaxed);
        let drill = plan.drill(corpus, seed);
        let tested = try_drill(seed, &drill, plan.sabotage);
        // The corpus hears of it first: the report asks it when to end.
        match tested.as_ref().ok().filter(|_| corpus.is_on()).and_then(Tested::reached) {
            Some(reached) => turn.passed(drill, reached),
            None => drop(turn),
        }
        if results.send((nth, tested)).is_err() {
            break; // nobody wants to know any more
        }
        // Only now: when a thread is at nothing, all its results can be had.
        playing.store(IDLE, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::AtomicUsize;
    use std::sync::{Condvar, Mutex, PoisonError};

    use super::*;
    use crate::engine::EngineKind;
    use crate::fuzz::coverage::Goal;
    use crate::fuzz::{Mix, Venue};
    use crate::outcome::Failure;
    use crate::scenario::{LoadOptions, Scenario};

    /// Draws a drill of one second, which fails for some seeds, and is held up by others for as long as a test wants.
    struct Held {
        holds: fn(u64) -> bool,
        fails: fn(u64) -> bool,
        drawn: AtomicUsize,
        open: Mutex<bool>,
        opened: Condvar,
    }

    impl Held {
        const fn new(holds: fn(u64) -> bool, fails: fn(u64) -> bool) -> Self {
            Self { holds, fails, drawn: AtomicUsize::new(0), open: Mutex::new(false), opened: Condvar::new() }
        }

        fn wait(&self) {
            let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
            drop(self.opened.wait_while(open, |open| !*open));
        }

        fn let_go(&self) {
            *self.open.lock().unwrap_or_else(PoisonError::into_inner) = true;
            self.opened.notify_all();
        }

        /// Whether every seed has been drawn and all are done but this one.
        fn is_left_with(&self, seed: u64, progress: &Progress<'_>) -> bool {
            let drawn = self.drawn.load(Ordering::Relaxed) as u64;
            drawn == progress.seeds && progress.running.iter().flatten().eq(&[seed])
        }
    }

    impl Profile for Held {
        fn name(&self) -> &'static str {
            "held"
        }

        fn about(&self) -> &'static str {
            "drills that are held up"
        }

        fn draw(&self, seed: u64, _venue: Venue) -> Scenario {
            self.drawn.fetch_add(1, Ordering::Relaxed);
            if (self.holds)(seed) {
                self.wait();
            }
            let mut text = "name = \"held\"\nabout = \"Held.\"\ntime_limit = \"1s\"\n\
                            nodes = { names = [\"a\", \"b\"] }\n"
                .to_owned();
            if (self.fails)(seed) {
                text.push_str("[[expect]]\nby = \"900ms\"\nevent = { left = \"b\" }\n");
            }
            let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
            let options = LoadOptions::for_engine(EngineKind::Event);
            Scenario::parse(&text, Path::new("held.toml"), &none, options).unwrap()
        }

        fn sometimes(&self) -> &'static [Goal] {
            &[]
        }
    }

    fn plan(profile: &'static Held, to: u64, jobs: usize) -> Plan {
        Plan {
            profile,
            mix: Mix::only(Venue::Fast),
            sabotage: None,
            seeds: Seeds { from: 0, to },
            shard: Shard::WHOLE,
            jobs,
            fail_fast: false,
        }
    }

    #[test]
    fn a_drill_that_never_comes_back_is_a_failure_with_its_seed_and_hides_none_behind_it() {
        static HELD: Held = Held::new(|seed| seed == 3, |seed| seed == 5);
        let report = play(&plan(&HELD, 8, 2), &mut |progress| {
            // All others are done, and four of them wait for the one that hangs.
            if HELD.is_left_with(3, progress) { Wish::Abandon { seed: 3 } } else { Wish::GoOn }
        });
        HELD.let_go();
        let report = report.unwrap();
        assert_eq!((report.totals.seeds, report.complete), (8, false));
        let told = |failure| report.failures.iter().find(|failed| failed.failure == failure).unwrap();
        let hung = told(Failure::Invariant("progress".to_owned()));
        assert_eq!((&hung.seeds[..], &hung.hung[..], hung.first_that_ends()), (&[3][..], &[3][..], None));
        assert_eq!(told(Failure::Expectation).seeds, [5]);
    }

    #[test]
    fn a_seed_that_has_come_back_is_not_abandoned() {
        static HELD: Held = Held::new(|seed| seed == 0, |_| false);
        let mut abandoned = false;
        let report = play(&plan(&HELD, 4, 2), &mut |progress| {
            if abandoned {
                HELD.let_go();
            }
            // The others are done, and wait for the first.
            abandoned |= HELD.is_left_with(0, progress);
            if abandoned { Wish::Abandon { seed: 2 } } else { Wish::GoOn }
        });
        let report = report.unwrap();
        assert_eq!((report.totals.seeds, report.complete, &report.failures[..]), (4, true, &[][..]));
    }

    #[test]
    fn who_wishes_for_the_end_waits_for_no_seed_beyond_those_that_are_played() {
        static HELD: Held = Held::new(|_| true, |_| false);
        let mut asked = 0;
        let report = play(&plan(&HELD, 1_000, 3), &mut |_| {
            asked += 1;
            // Nobody has finished anything when the budget is over; from then on everybody may.
            if asked == 2 {
                HELD.let_go();
            }
            Wish::Finish
        });
        let report = report.unwrap();
        assert!(report.totals.seeds <= 3 && !report.complete, "{} seeds", report.totals.seeds);
        assert_eq!(HELD.drawn.load(Ordering::Relaxed) as u64, report.totals.seeds);
    }
}
