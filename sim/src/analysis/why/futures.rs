//! Plays futures on every core, and remembers how each ended.

use std::collections::BTreeMap;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use firedrill_world::Instant;

use super::answer::{Needs, Point, Varied};
use super::run::{Broken, Run, Symptom};
use crate::running::drill::Branch;
use crate::running::stop::{Decided, Stop};
use crate::running::system::Apart;

/// A drill that can be played again and again.
pub trait Replay: Sync {
    /// Its steps in words, in the order of the file.
    fn steps(&self) -> Vec<String>;

    /// Plays one future, [with its story](Run::with_story) if that is asked for. `None` if the run says nothing of the system.
    fn play(&self, branch: Branch, story: bool) -> Option<Run>;

    /// The same for several futures of one moment, each trimmed at once.
    #[doc(hidden)]
    fn play_all(
        &self,
        branches: &[Branch],
        story: bool,
        stop: &Stop,
        trim: &dyn Fn(Run) -> Run,
    ) -> Vec<Option<Run>> {
        branches.iter().map(|branch| (!stop.is_due()).then(|| self.play(*branch, story))?.map(trim)).collect()
    }

    /// Which steps its failure needs, where a few runs tell.
    #[doc(hidden)]
    fn needs(&self) -> Option<Needs> {
        None
    }

    /// As [`System::apart`](crate::running::system::System::apart).
    fn apart(&self) -> Option<Apart> {
        None
    }
}

/// The futures of one failure.
pub(super) struct Futures<'a> {
    drill: &'a dyn Replay,
    symptom: &'a Symptom,
    jobs: usize,
    futures_max: usize,
    stop: &'a Stop,
    progress: &'a dyn Fn(usize),
    /// Of each moment, by their numbers. `None` where a run said nothing.
    played: BTreeMap<(Varied, u64), Vec<Option<Run>>>,
}

impl<'a> Futures<'a> {
    pub(super) fn new(
        drill: &'a dyn Replay,
        symptom: &'a Symptom,
        jobs: usize,
        futures_max: usize,
        stop: &'a Stop,
        progress: &'a dyn Fn(usize),
    ) -> Self {
        Self { drill, symptom, jobs: jobs.max(1), futures_max, stop, progress, played: BTreeMap::new() }
    }

    /// Whether futures were left unplayed because of a limit.
    pub(super) fn is_cut_short(&self) -> bool {
        self.all().count() > self.futures_max || self.stop.is_due() && self.all().any(|run| run.is_none())
    }

    /// Whether each of the first `count` futures of a moment fails. Those that are new are played, and keep their story from
    /// the moment `story` on.
    pub(super) fn fail(
        &mut self,
        varied: Varied,
        at_us: u64,
        count: usize,
        story: Option<u64>,
    ) -> Vec<Option<bool>> {
        let branch = |future: usize| Branch {
            at: Instant::from_micros(at_us),
            future: future as u64,
            varies_steps_until: (varied == Varied::Steps).then_some(Instant::from_micros(self.symptom.at_us)),
        };
        let new: Vec<Branch> = (self.of(varied, at_us).len()..count).map(branch).collect();
        let allowed = self.futures_max.saturating_sub(self.all().count()).min(new.len());
        let mut runs = self.play_all(&new[..allowed], story);
        runs.resize(new.len(), None);
        self.played.entry((varied, at_us)).or_default().extend(runs);
        self.of(varied, at_us)[..count].iter().map(|run| run.as_ref().map(|run| self.fails(run))).collect()
    }

    pub(super) fn fails(&self, run: &Run) -> bool {
        run.failure(&self.symptom.of).is_some()
    }

    /// The futures of a moment that were played.
    pub(super) fn of(&self, varied: Varied, at_us: u64) -> &[Option<Run>] {
        self.played.get(&(varied, at_us)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn point(&self, varied: Varied, at_us: u64) -> Point {
        let runs = || self.of(varied, at_us).iter().flatten();
        Point { at_us, futures: runs().count(), failed: runs().filter(|run| self.fails(run)).count() }
    }

    /// Every moment that was looked at.
    pub(super) fn points(&self, varied: Varied) -> Vec<Point> {
        self.played
            .keys()
            .filter(|(of, _)| *of == varied)
            .map(|(_, at_us)| self.point(varied, *at_us))
            .collect()
    }

    /// Every future that was played.
    pub(super) fn all(&self) -> impl Iterator<Item = Option<&Run>> {
        self.played.values().flatten().map(Option::as_ref)
    }

    /// The invariants that futures broke and the original run did not, and how often.
    pub(super) fn other_failures(&self) -> BTreeMap<&str, usize> {
        let mut others = BTreeMap::new();
        for broken in self.all().flatten().filter_map(|run| run.failure(&self.symptom.of)) {
            if let Broken::Invariant(name) = broken
                && *broken != self.symptom.of
            {
                *others.entry(name.as_str()).or_default() += 1;
            }
        }
        others
    }

    fn play_all(&self, branches: &[Branch], story: Option<u64>) -> Vec<Option<Run>> {
        let Self { drill, symptom, stop, .. } = *self;
        let (done, waits) = channel::<()>();
        std::thread::scope(|scope| {
            let spawn = |part| {
                let done = done.clone();
                scope.spawn(move || (play_part(drill, symptom, stop, part, story), drop(done)).0)
            };
            let threads: Vec<_> =
                branches.chunks(branches.len().div_ceil(self.jobs).max(1)).map(spawn).collect();
            drop(done);
            let played = self.all().count();
            (self.progress)(played);
            while waits.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                (self.progress)(played);
            }
            let joined = threads.into_iter().map(std::thread::ScopedJoinHandle::join);
            joined.flat_map(|runs| runs.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
        })
    }
}

fn play_part(
    drill: &dyn Replay,
    symptom: &Symptom,
    stop: &Stop,
    branches: &[Branch],
    story: Option<u64>,
) -> Vec<Option<Run>> {
    let trim = |mut run: Run| {
        run.trim(story.unwrap_or(0), symptom.at_us);
        run
    };
    let decided = match symptom.of {
        Broken::Expectation { place, has_opened: true } => {
            Some(Decided::Missed { place, after_us: symptom.at_us })
        }
        Broken::Expectation { .. } | Broken::Invariant(_) | Broken::Step(_) => None,
    };
    let play_all = || drill.play_all(branches, story.is_some(), &stop.or_at(decided), &trim);
    let Some(apart) = drill.apart().filter(|_| !stop.is_due()) else { return play_all() };
    let said = apart(&mut || serde_json::to_vec(&play_all()).unwrap_or_default());
    // A process that ended early has said nothing.
    serde_json::from_str(&String::from_utf8_lossy(&said)).unwrap_or_else(|_| vec![None; branches.len()])
}
