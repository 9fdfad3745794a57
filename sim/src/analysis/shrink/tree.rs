//! Searches of several kinds over one thing, stage after stage.
//!
//! Every proposal is valid, and none is made twice. A stage may say to begin again as long as anything gets smaller.
//!
//! Absent: running anything, and what the thing is.

use std::collections::{BTreeSet, VecDeque};
use std::vec;

use super::lists::{Deletion, Pairs};
use super::numbers::Quantity;
use super::search::Search;

/// One way to make a thing plainer. It leaves alone what it does not apply to.
pub type Edit<T> = Box<dyn Fn(&mut T)>;
/// The length of a list or the value of a number.
type Count<T, N> = Box<dyn Fn(&T) -> N>;
/// Leaves only what stands at these places.
type Keep<T> = Box<dyn Fn(&mut T, &[usize])>;
/// Replaces a number.
type Set<T> = Box<dyn Fn(&mut T, u64)>;
/// What to try in the stage of this number.
type Stages<T> = Box<dyn Fn(&T, usize) -> Stage<T>>;
/// Tidies what a change left behind; none where nobody could have written the result.
type Settle<T> = Box<dyn Fn(T) -> Option<T>>;

/// Something that can be searched.
pub enum Part<T> {
    /// A list, by its length: parts of it are left out, the larger ones first.
    List(Count<T, usize>, Keep<T>),
    /// The same, two elements at once.
    Pairs(Count<T, usize>, Keep<T>),
    /// A number: lower, and rounder.
    Number {
        /// Its value.
        value: Count<T, u64>,
        /// The least worth trying.
        floor: u64,
        /// The steps in which people count it, the largest first.
        grains: &'static [u64],
        /// Replaces it.
        set: Set<T>,
    },
    /// One edit after the other, each on the smallest so far.
    Edits(Vec<Edit<T>>),
}

/// What comes next.
pub enum Stage<T> {
    /// All of this is tried.
    Parts(Vec<Part<T>>),
    /// From the first stage again, if anything got smaller since.
    Again,
    /// That was all.
    End,
}

enum Running<T> {
    List(T, Keep<T>, Deletion),
    Pairs(T, Keep<T>, Pairs),
    Number(T, Set<T>, Quantity),
    Edits(vec::IntoIter<Edit<T>>, Option<Edit<T>>),
}

/// What is special about the thing that is made smaller.
pub struct Shape<T> {
    /// What to try, by the number of the stage.
    pub stage: Stages<T>,
    /// Tidies what a change left behind; none where nobody could have written the result.
    pub settle: Settle<T>,
    /// The same for two things that are the same.
    pub fingerprint: fn(&T) -> u128,
}

/// A thing, everything smaller that has yet to be tried, and everything that has been.
pub struct Tree<T> {
    shape: Shape<T>,
    /// What is proposed.
    current: T,
    /// The smallest that is known to fail.
    kept: T,
    /// The search under way, and those that follow it in this stage.
    search: Option<Running<T>>,
    waiting: VecDeque<Part<T>>,
    stage: usize,
    /// Whether something got smaller since the first stage began.
    smaller: bool,
    /// Fingerprints of what was proposed.
    tried: BTreeSet<u128>,
}

impl<T: Clone> Tree<T> {
    /// A thing that fails, as a whole.
    pub fn new(whole: T, shape: Shape<T>) -> Self {
        let mut tree = Self {
            current: whole.clone(),
            tried: BTreeSet::from([(shape.fingerprint)(&whole)]),
            shape,
            kept: whole,
            search: None,
            waiting: VecDeque::new(),
            stage: 0,
            smaller: false,
        };
        tree.enter();
        tree
    }

    /// Goes to the next proposal that was not made before. `moved` tells whether the search under way has one.
    fn advance(&mut self, mut moved: bool) -> bool {
        loop {
            while !moved {
                self.search = None;
                let Some(part) = self.waiting.pop_front() else {
                    self.stage += 1;
                    if self.enter() {
                        continue;
                    }
                    self.current = self.kept.clone();
                    return false;
                };
                let mut search = part.begin(&self.kept);
                moved = search.simplify();
                self.search = Some(search);
            }
            let candidate = self.search.as_ref().map(|search| search.candidate(&self.kept));
            if let Some(candidate) = candidate.and_then(|candidate| (self.shape.settle)(candidate))
                && self.tried.insert((self.shape.fingerprint)(&candidate))
            {
                self.current = candidate;
                return true;
            }
            moved = self.search.as_mut().is_some_and(Running::complicate);
        }
    }

    /// Begins a stage; `false` where there is none, after a round that changed nothing.
    fn enter(&mut self) -> bool {
        loop {
            match (self.shape.stage)(&self.kept, self.stage) {
                Stage::Parts(parts) => {
                    self.waiting = parts.into();
                    return true;
                }
                Stage::Again if self.smaller => (self.stage, self.smaller) = (0, false),
                Stage::Again => self.stage += 1,
                Stage::End => return false,
            }
        }
    }
}

impl<T: Clone> Search for Tree<T> {
    type Value = T;

    fn current(&self) -> T {
        self.current.clone()
    }

    fn simplify(&mut self) -> bool {
        self.smaller |= self.search.is_some();
        self.kept = self.current.clone();
        let moved = self.search.as_mut().is_some_and(Running::simplify);
        self.advance(moved)
    }

    fn complicate(&mut self) -> bool {
        let moved = self.search.as_mut().is_some_and(Running::complicate);
        self.advance(moved)
    }
}

impl<T: Clone> Part<T> {
    fn begin(self, kept: &T) -> Running<T> {
        let whole = kept.clone();
        match self {
            Self::List(length, keep) => Running::List(whole, keep, Deletion::new(length(kept))),
            Self::Pairs(length, keep) => Running::Pairs(whole, keep, Pairs::new(length(kept))),
            Self::Number { value, floor, grains, set } => {
                Running::Number(whole, set, Quantity::new(value(kept), floor, grains))
            }
            Self::Edits(edits) => Running::Edits(edits.into_iter(), None),
        }
    }
}

impl<T: Clone> Running<T> {
    fn candidate(&self, kept: &T) -> T {
        let changed = |whole: &T, change: &dyn Fn(&mut T)| {
            let mut changed = whole.clone();
            change(&mut changed);
            changed
        };
        match self {
            Self::List(whole, keep, deletion) => changed(whole, &|thing| keep(thing, &deletion.current())),
            Self::Pairs(whole, keep, pairs) => changed(whole, &|thing| keep(thing, &pairs.current())),
            Self::Number(whole, set, quantity) => changed(whole, &|thing| set(thing, quantity.current())),
            Self::Edits(_, edit) => changed(kept, &|thing| edit.iter().for_each(|edit| edit(thing))),
        }
    }

    fn simplify(&mut self) -> bool {
        match self {
            Self::List(_, _, deletion) => deletion.simplify(),
            Self::Pairs(_, _, pairs) => pairs.simplify(),
            Self::Number(_, _, quantity) => quantity.simplify(),
            Self::Edits(waiting, edit) => {
                *edit = waiting.next();
                edit.is_some()
            }
        }
    }

    fn complicate(&mut self) -> bool {
        match self {
            Self::List(_, _, deletion) => deletion.complicate(),
            Self::Pairs(_, _, pairs) => pairs.complicate(),
            Self::Number(_, _, quantity) => quantity.complicate(),
            Self::Edits(..) => self.simplify(),
        }
    }
}
