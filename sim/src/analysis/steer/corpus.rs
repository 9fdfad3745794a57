//! The drills that reached something new, shared by the threads of a campaign.
//!
//! A campaign is the same on any number of threads. Results are taken in by their order, not as they come, and the corpus only grows.
//! Drill number n varies only what the first three quarters of the drills before it found, so threads seldom wait for each other.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use firedrill_world::{Rng, Seed};

use super::drills::{Drills, Reached};
use super::summary::Summary;
use super::vary::{index, vary};
use crate::model::ordering::Gather;

/// The corpus that drills are made from changes after multiples of so many drills. A thread may take as many at once.
const GENERATION: u64 = 32;
/// Variations that are tried until one is valid.
const TRIES: usize = 8;

/// What a campaign does with the drills that reach something new. By default it does not look for them.
#[derive(Debug, Clone, Default)]
pub struct Steering {
    /// Every other drill is a variation of one of them.
    pub varies: bool,
    /// The campaign ends after so many drills in a row without one.
    pub until_quiet: Option<u64>,
    /// Where they are kept from one campaign to the next.
    pub folder: Option<PathBuf>,
}

/// The corpus of one campaign. Drills are numbered from 0, in the order of their seeds.
#[derive(Debug)]
pub struct Corpus<D> {
    pub(super) steering: Steering,
    /// These are played first.
    pub(super) files: Vec<(PathBuf, D)>,
    state: Mutex<State<D>>,
    grown: Condvar,
}

#[derive(Debug)]
pub(super) struct State<D> {
    /// The number of the next drill to take in.
    next: u64,
    /// Drills that wait for an earlier one; `None` for one that did not pass.
    early: BTreeMap<u64, Option<(D, Reached)>>,
    /// The numbers of the files that did not pass.
    not_passed: BTreeSet<u64>,
    seen: BTreeSet<String>,
    kept: Vec<Kept<D>>,
    /// After how many drills it was quiet.
    quiet_after: Option<u64>,
}

#[derive(Debug, Clone)]
pub(super) struct Kept<D> {
    pub(super) number: u64,
    pub(super) drill: D,
    /// What it reached first.
    pub(super) news: Vec<String>,
    /// Whether that is more than faults.
    has_new_state: bool,
    cost: u64,
}

/// The duty to report on one drill. Later drills wait for that, so a turn that is dropped reports that its drill did not pass.
#[derive(Debug)]
pub struct Turn<'c, D> {
    corpus: &'c Corpus<D>,
    number: u64,
    result: Option<(D, Reached)>,
}

impl<D> Turn<'_, D> {
    /// The drill has passed.
    pub fn passed(mut self, drill: D, reached: Reached) {
        self.result = Some((drill, reached));
    }
}

impl<D> Drop for Turn<'_, D> {
    fn drop(&mut self) {
        if self.corpus.is_on() {
            self.corpus.take_in(self.number, self.result.take());
        }
    }
}

impl<D> Default for Corpus<D> {
    fn default() -> Self {
        Self::new(Steering::default(), Vec::new())
    }
}

impl<D> Corpus<D> {
    /// At the start of a campaign, with the drills of the [files](super::files) in its folder.
    pub fn new(steering: Steering, files: Vec<(PathBuf, D)>) -> Self {
        let state = State {
            next: 0,
            early: BTreeMap::new(),
            not_passed: BTreeSet::new(),
            seen: BTreeSet::new(),
            kept: Vec::new(),
            quiet_after: None,
        };
        Self { steering, files, state: Mutex::new(state), grown: Condvar::new() }
    }

    /// Whether anybody wants to know what drills reach.
    pub const fn is_on(&self) -> bool {
        let Steering { varies, until_quiet, folder } = &self.steering;
        *varies || until_quiet.is_some() || folder.is_some()
    }

    /// Checks that a campaign of so many seeds gets past the files.
    ///
    /// # Errors
    /// That it would pass without a single new drill, and what to do.
    pub fn leaves_room(&self, seeds: u64) -> Result<(), String> {
        match self.files.len() as u64 {
            files if files > 0 && files >= seeds => Err(format!(
                "the files of a corpus take the place of the first seeds, and {files} of them leave none of {seeds} for a new \
                 drill: ask for more --seeds, or play the folder with `run`"
            )),
            _ => Ok(()),
        }
    }

    /// Whether drills of the corpus are varied.
    pub const fn steers(&self) -> bool {
        self.steering.varies
    }

    /// Waits until the drill of this number can be made.
    pub fn turn(&self, number: u64) -> Turn<'_, D> {
        if self.steering.varies {
            drop(self.grown.wait_while(self.state(), |state| state.next < horizon(number)));
        }
        Turn { corpus: self, number, result: None }
    }

    /// The drill of a number and its seed, once it has had its turn: a file, a variation, or what the seed draws.
    pub fn drill(&self, drills: &impl Drills<Drill = D>, number: u64, seed: u64) -> D
    where
        D: Clone,
    {
        if let Some((_, drill)) = self.file(number) {
            return drill.clone();
        }
        if !self.steering.varies || number.is_multiple_of(2) {
            return drills.draw(seed);
        }
        let rng = &mut Seed::from_u64(seed).fork("steer").rng();
        let variation = |_| {
            let (parent, other) = self
                .state()
                .parents(horizon(number), rng)
                .map(|(one, other)| (one.clone(), drills.outline(other)))?;
            drills.rebuild(&parent, vary(&drills.outline(&parent), &other, rng))
        };
        (0..TRIES).find_map(variation).unwrap_or_else(|| drills.draw(seed))
    }

    /// The file that the drill of this number comes from, if it does.
    pub fn file(&self, number: u64) -> Option<&(PathBuf, D)> {
        self.files.get(usize::try_from(number).ok()?)
    }

    /// Whether the campaign ends after so many drills, because nothing new has come for long enough. Waits for the drills before
    /// if that depends on them, so that no thread plays past the end.
    pub fn is_quiet_after(&self, drills: u64) -> bool {
        let Some(enough) = self.steering.until_quiet else { return false };
        let is_open = |state: &mut State<D>| {
            state.quiet_after.is_none() && state.next < drills && self.quiet_for(state, drills) >= enough
        };
        let state = self.grown.wait_while(self.state(), is_open).unwrap_or_else(PoisonError::into_inner);
        state.quiet_after.is_some_and(|after| after <= drills)
    }

    /// What the first so many drills came to, if anybody looked.
    pub fn summary(&self, played: u64) -> Option<Summary> {
        let state = self.state();
        let played = state.counted(played);
        let kept = state.kept_of(played);
        self.is_on().then(|| Summary {
            steered: self.steering.varies,
            files: self.files.len(),
            redundant: (0..played)
                .take(self.files.len())
                .filter(|number| state.is_redundant(*number))
                .count(),
            kept: kept.len(),
            new: kept.iter().filter(|kept| self.file(kept.number).is_none()).count(),
            reached: kept.iter().map(|kept| kept.news.len()).sum(),
            quiet_for: self.quiet_for(&state, played),
            is_quiet: state.quiet_after == Some(played),
        })
    }

    /// Lends a campaign this corpus with its drills converted to another type, and keeps what the campaign adds.
    pub(crate) fn lend_as<E, T>(&self, campaign: impl FnOnce(&Corpus<E>) -> T) -> T
    where
        E: for<'a> From<&'a D>,
        D: for<'a> From<&'a E>,
    {
        let files = self.files.iter().map(|(path, drill)| (path.clone(), E::from(drill))).collect();
        let lent = Corpus::new(self.steering.clone(), files);
        *lent.state() = self.state().converted();

        let result = campaign(&lent);
        *self.state() = lent.state().converted();
        result
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State<D>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Files do not count: they say nothing of what further drills would reach.
    fn quiet_for(&self, state: &State<D>, played: u64) -> u64 {
        let since = state.kept_of(played).last().map_or(0, |kept| kept.number + 1);
        played.saturating_sub(since.max(self.files.len() as u64))
    }

    fn take_in(&self, number: u64, result: Option<(D, Reached)>) {
        let state = &mut *self.state();
        state.early.insert(number, result);
        while let Some(result) = state.early.remove(&state.next) {
            let number = state.next;
            state.next += 1;
            match result {
                Some((drill, reached)) => state.consider(number, drill, &reached),
                None if self.file(number).is_some() => drop(state.not_passed.insert(number)),
                None => {}
            }
            if self.steering.until_quiet == Some(self.quiet_for(state, state.next)) {
                state.quiet_after.get_or_insert(state.next);
            }
        }
        self.grown.notify_all();
    }
}

/// How many drills have a say in the one of this number.
const fn horizon(number: u64) -> u64 {
    number / 4 * 3 / GENERATION * GENERATION
}

impl<D> State<D> {
    fn converted<E: for<'a> From<&'a D>>(&self) -> State<E> {
        let passed = |(drill, reached): &(D, Reached)| (E::from(drill), reached.clone());
        let kept = |kept: &Kept<D>| Kept {
            number: kept.number,
            drill: E::from(&kept.drill),
            news: kept.news.clone(),
            has_new_state: kept.has_new_state,
            cost: kept.cost,
        };

        State {
            next: self.next,
            early: self.early.iter().map(|(number, result)| (*number, result.as_ref().map(passed))).gather(),
            not_passed: self.not_passed.clone(),
            seen: self.seen.clone(),
            kept: self.kept.iter().map(kept).collect(),
            quiet_after: self.quiet_after,
        }
    }

    /// How many of the drills that were played count: threads may have gone past the end.
    pub(super) fn counted(&self, played: u64) -> u64 {
        played.min(self.quiet_after.unwrap_or(self.next))
    }

    /// What was kept of the first so many drills.
    pub(super) fn kept_of(&self, drills: u64) -> &[Kept<D>] {
        &self.kept[..self.kept.partition_point(|kept| kept.number < drills)]
    }

    /// Whether the file of this number, which was played, passed and reached nothing new.
    pub(super) fn is_redundant(&self, number: u64) -> bool {
        !self.not_passed.contains(&number) && self.kept.iter().all(|kept| kept.number != number)
    }

    fn consider(&mut self, number: u64, drill: D, reached: &Reached) {
        let news: Vec<String> = reached.all().filter(|one| !self.seen.contains(*one)).cloned().collect();
        if let Some(first) = news.first() {
            self.seen.extend(news.iter().cloned());
            self.kept.push(Kept {
                number,
                drill,
                has_new_state: reached.states.contains(first),
                news,
                cost: reached.cost,
            });
        }
    }

    /// A drill to vary, and one to take steps from. The first is the better of two: a new state beats a new pair of faults, and a
    /// cheap drill an expensive one.
    fn parents(&self, horizon: u64, rng: &mut Rng) -> Option<(&D, &D)> {
        let kept = self.kept_of(horizon);
        let mut any = || kept.get(index(kept.len(), rng)?);
        let parent = std::cmp::min_by_key(any()?, any()?, |kept| (!kept.has_new_state, kept.cost));
        Some((&parent.drill, &any()?.drill))
    }
}
