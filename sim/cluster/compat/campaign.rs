//! A [campaign](firedrill::campaign) of one of our profiles, for callers that want our own types.

use std::sync::Arc;

pub use firedrill::campaign::Wish;
use firedrill::campaign::{self as shared, Generator, Steered};
use firedrill::stop::Stop;

use super::report::Report;
use crate::backend::draws::{RandomDrills, terms};
use crate::convert::convert;
use crate::drill::RunError;
use crate::fuzz::steer::Corpus;
pub use crate::fuzz::steer::Plan;
use crate::fuzz::trial::try_drill;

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

/// Plays a campaign. `watch` is called about ten times a second.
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
    let generator: Arc<dyn Generator> = Arc::new(Steered(RandomDrills::new(*plan, None), Arc::clone(corpus)));
    let Plan { seeds, shard, jobs, fail_fast, .. } = *plan;
    let whole = shared::Plan { seeds, shard, jobs, fail_fast, budget: None, stop: Stop::default() };
    let mut watch = |shared::Progress { report, running }: &shared::Progress<'_>| {
        watch(&Progress { report: &typed(report), seeds: shard.count(seeds), running })
    };
    let Ok(mut report) =
        shared::play(&generator, &whole, &mut |job| drop(std::thread::spawn(job)), &mut watch)
    else {
        // The shared campaign has the error as a text only.
        let mut own = (0..).map_while(|place| shard.nth(seeds, place));
        let error = own.find_map(|seed| try_drill(seed, &plan.drill(corpus, seed), plan.sabotage).err());
        return Err(error.unwrap_or(RunError::Cancelled { at_ms: 0 }));
    };
    report.judge(&terms(&report));
    Ok(typed(&report))
}

/// A typed report has one group for each failure, whatever its identities.
fn typed(report: &shared::Report) -> Report {
    let mut report: Report = convert(report);
    report.failures.dedup_by(|next, first| {
        let is_same = next.failure == first.failure;
        if is_same {
            first.seeds.append(&mut next.seeds);
            first.seeds.sort_unstable();
            first.files.append(&mut next.files);
        }
        is_same
    });
    report
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Condvar, Mutex, PoisonError};

    use firedrill::seeds::{Seeds, Shard};

    use super::*;
    use crate::fuzz::coverage::Goal;
    use crate::fuzz::profile::Profile;
    use crate::fuzz::{Mix, Venue};
    use crate::outcome::Failure;
    use crate::scenario::engines::EngineKind;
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
