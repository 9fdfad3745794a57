//! Searches of several kinds over one thing, stage after stage.
//!
//! Every proposal is valid, and none is made twice. A stage may say to begin again as long as anything gets smaller.
//!
//! Absent: running anything, and what the thing is.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;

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

/// The search through one part.
#[derive(Clone)]
struct Running<T> {
    part: Rc<Part<T>>,
    /// The smallest thing when it began.
    whole: T,
    position: Position,
}

#[derive(Clone)]
enum Position {
    List(Deletion),
    Pairs(Pairs),
    Number(Quantity),
    /// The edits that are left, and the current one.
    Edits(Range<usize>, Option<usize>),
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
#[derive(Clone)]
pub struct Tree<T> {
    shape: Rc<Shape<T>>,
    /// What is proposed.
    current: T,
    /// The smallest that is known to fail.
    kept: T,
    /// The search under way, and those that follow it in this stage.
    search: Option<Running<T>>,
    waiting: VecDeque<Rc<Part<T>>>,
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
            shape: Rc::new(shape),
            kept: whole,
            search: None,
            waiting: VecDeque::new(),
            stage: 0,
            smaller: false,
        };
        tree.enter();
        tree
    }

    /// The proposals that follow if the current one fails, and then none.
    pub(super) fn if_it_fails(&self) -> impl Iterator<Item = T> {
        self.preview(Self::simplify)
    }

    /// The proposals that follow if none fails.
    pub(super) fn if_it_passes(&self) -> impl Iterator<Item = T> {
        self.preview(Self::complicate)
    }

    fn preview(&self, mut step: fn(&mut Self) -> bool) -> impl Iterator<Item = T> {
        let mut copy = None;
        std::iter::from_fn(move || {
            let tree = copy.get_or_insert_with(|| self.clone());
            let has_next = step(tree);
            step = Self::complicate;
            has_next.then(|| tree.current())
        })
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
                let mut search = Running::begin(part, &self.kept);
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
                    self.waiting = parts.into_iter().map(Rc::new).collect();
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

impl<T: Clone> Running<T> {
    fn begin(part: Rc<Part<T>>, kept: &T) -> Self {
        let position = match &*part {
            Part::List(length, _) => Position::List(Deletion::new(length(kept))),
            Part::Pairs(length, _) => Position::Pairs(Pairs::new(length(kept))),
            Part::Number { value, floor, grains, .. } => {
                Position::Number(Quantity::new(value(kept), *floor, grains))
            }
            Part::Edits(edits) => Position::Edits(0..edits.len(), None),
        };
        Self { part, whole: kept.clone(), position }
    }

    fn candidate(&self, kept: &T) -> T {
        let mut thing =
            if let Position::Edits(..) = self.position { kept.clone() } else { self.whole.clone() };
        match (&*self.part, &self.position) {
            (Part::List(_, keep), Position::List(deletion)) => keep(&mut thing, &deletion.current()),
            (Part::Pairs(_, keep), Position::Pairs(pairs)) => keep(&mut thing, &pairs.current()),
            (Part::Number { set, .. }, Position::Number(quantity)) => set(&mut thing, quantity.current()),
            (Part::Edits(edits), Position::Edits(_, current)) => {
                current.iter().for_each(|index| edits[*index](&mut thing))
            }
            _ => unreachable!("a position is made from its part"),
        }
        thing
    }

    fn simplify(&mut self) -> bool {
        match &mut self.position {
            Position::List(deletion) => deletion.simplify(),
            Position::Pairs(pairs) => pairs.simplify(),
            Position::Number(quantity) => quantity.simplify(),
            Position::Edits(left, current) => {
                *current = left.next();
                current.is_some()
            }
        }
    }

    fn complicate(&mut self) -> bool {
        match &mut self.position {
            Position::List(deletion) => deletion.complicate(),
            Position::Pairs(pairs) => pairs.complicate(),
            Position::Number(quantity) => quantity.complicate(),
            Position::Edits(..) => self.simplify(),
        }
    }
}
