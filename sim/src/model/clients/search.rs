//! Searches for a linearization of one register with compare-and-set, depth first, remembering the states that it has visited.
//!
//! Four rules keep the search small, and none loses a linearization:
//! - An operation that changes nothing takes place as soon as it can.
//! - A value that cannot come back is not overwritten while an operation still has to see it.
//! - An unknown operation takes place only where a served one needs it.
//! - Values that nobody reads or compares count as one, and so do unknown operations with the same effect.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::history::{Entry, Op, Reply};
use crate::model::ordering::Gather;

/// The work after which the search of one key gives up: some seconds, and some hundred megabytes at most.
pub(super) const STEPS_MAX: usize = 30_000_000;
/// Looking at an operation is one step. Keeping a state costs so many.
const STEPS_PER_STATE: usize = 40;

type Value = Option<u64>;

pub(super) enum End<'h> {
    Linearizable,
    /// No order gets past `at`; `after` is the last write of the longest one.
    Stuck {
        at: &'h Entry,
        after: Option<&'h Entry>,
    },
    TooLarge,
}

/// What an operation demands of the register, and does to it.
#[derive(Clone, Copy)]
struct Effect<'h> {
    entry: &'h Entry,
    needs: Option<Value>,
    excludes: Option<Value>,
    writes: Option<Value>,
}

impl<'h> Effect<'h> {
    fn of(entry: &'h Entry) -> Option<Self> {
        let (needs, excludes, writes) = match (&entry.op, entry.served()) {
            _ if entry.was_refused() => return None,
            (&Op::Cas { from, .. }, Some(Reply::Rejected)) => (None, Some(Some(from)), None),
            (&Op::Cas { from, to, .. }, _) => (Some(Some(from)), None, Some(Some(to))),
            (&Op::Write { value, .. }, _) => (None, None, Some(Some(value))),
            (_, Some(&Reply::Value(value))) => (Some(value), None, None),
            _ => return None,
        };
        Some(Self { entry, needs, excludes, writes })
    }

    fn allows(&self, value: Value) -> bool {
        self.needs.is_none_or(|needed| needed == value) && self.excludes != Some(value)
    }
}

/// Which served operations have taken place, and the value after them.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    /// The first one that has not.
    next: usize,
    /// Later ones that have.
    ahead: BTreeSet<usize>,
    value: Value,
}

#[derive(Clone, Default)]
struct State<'h> {
    at: Position,
    /// The unknown operations that have taken place.
    spent: Rc<BTreeSet<usize>>,
    writer: Option<&'h Entry>,
}

enum Task<'h> {
    Visit(State<'h>),
    /// No served operation leads from this state to the end.
    TryUnknown(State<'h>),
}

struct Search<'h> {
    /// By the time of the reply.
    served: Vec<Effect<'h>>,
    /// By the time of the request.
    unknown: Vec<Effect<'h>>,
    /// For each served operation: itself, and the later ones that began before it ended.
    concurrent: Vec<Vec<usize>>,
    /// The served operations that need each value.
    readers: BTreeMap<Value, Vec<usize>>,
    /// Values with more than one write.
    recurring: BTreeSet<Value>,
    visited: BTreeMap<Position, Vec<Rc<BTreeSet<usize>>>>,
    stack: Vec<Task<'h>>,
    steps: usize,
}

pub(super) fn linearize<'h>(entries: &[&'h Entry], steps_max: usize) -> End<'h> {
    let mut search = Search::new(entries);
    let (mut furthest, mut after) = (0, None);
    while let Some(task) = search.stack.pop() {
        match task {
            Task::Visit(state) if state.at.next == search.served.len() => return End::Linearizable,
            _ if search.steps > steps_max => return End::TooLarge,
            Task::Visit(state) => {
                if state.at.next > furthest {
                    (furthest, after) = (state.at.next, state.writer);
                }
                search.visit(&state);
            }
            Task::TryUnknown(state) => search.try_unknown(&state),
        }
    }
    End::Stuck { at: search.served[furthest].entry, after }
}

impl<'h> Search<'h> {
    fn new(entries: &[&'h Entry]) -> Self {
        let mut all: Vec<Effect<'h>> = entries.iter().copied().filter_map(Effect::of).collect();
        let observed: BTreeSet<Value> = all.iter().filter_map(|it| it.needs.or(it.excludes)).gather();
        let (mut unobserved, mut written, mut recurring) = (None, BTreeSet::new(), BTreeSet::new());
        for value in all.iter_mut().filter_map(|it| it.writes.as_mut()) {
            if !observed.contains(value) {
                *value = *unobserved.get_or_insert(*value);
            }
            if !written.insert(*value) {
                recurring.insert(*value);
            }
        }
        all.sort_by_key(|it| (it.entry.ended(), it.entry.asked));
        let (served, unknown): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.entry.reply.is_some());
        let mut concurrent = vec![Vec::new(); served.len()];
        let mut readers: BTreeMap<Value, Vec<usize>> = BTreeMap::new();
        for (ix, effect) in served.iter().enumerate() {
            let first = served.partition_point(|it| it.entry.ended() < effect.entry.asked);
            concurrent[first..=ix].iter_mut().for_each(|others| others.push(ix));
            if let Some(value) = effect.needs {
                readers.entry(value).or_default().push(ix);
            }
        }
        let stack = vec![Task::Visit(State::default())];
        Self { served, unknown, concurrent, readers, recurring, visited: BTreeMap::new(), stack, steps: 0 }
    }

    /// The served operations that real time allows next.
    fn candidates(&mut self, at: &Position) -> Vec<(usize, Effect<'h>)> {
        let all = &self.concurrent[at.next];
        self.steps += all.len();
        all.iter().filter(|ix| !at.ahead.contains(ix)).map(|ix| (*ix, self.served[*ix])).collect()
    }

    fn visit(&mut self, state: &State<'h>) {
        // A visit with more unknown operations to spare had every choice that this one has.
        let visits = self.visited.entry(state.at.clone()).or_default();
        self.steps += visits.len() * (1 + state.spent.len());
        if visits.iter().any(|spent| spent.is_subset(&state.spent)) {
            return;
        }
        visits.push(Rc::clone(&state.spent));
        let mut possible = self.candidates(&state.at);
        possible.retain(|(_, effect)| effect.allows(state.at.value));
        match possible.iter().find(|(_, effect)| effect.writes.is_none()) {
            Some(read) => possible = vec![*read],
            None => self.stack.push(Task::TryUnknown(state.clone())),
        }
        for (ix, effect) in possible.into_iter().rev() {
            let mut state = state.clone();
            state.at.ahead.insert(ix);
            while state.at.ahead.remove(&state.at.next) {
                state.at.next += 1;
            }
            self.apply(state, effect);
        }
    }

    fn try_unknown(&mut self, state: &State<'h>) {
        let value = state.at.value;
        let mut blocked = self.candidates(&state.at);
        blocked.retain(|(_, effect)| !effect.allows(value));
        if blocked.is_empty() || self.is_needed(&state.at) {
            return;
        }
        let now = self.served[state.at.next].entry.ended();
        let begun = self.unknown.partition_point(|it| it.entry.asked <= now);
        self.steps += begun;
        // Compare-and-sets sort last and are tried first: a write is of use in more places.
        let mut spare = BTreeMap::new();
        for ix in (0..begun).filter(|ix| !state.spent.contains(ix)) {
            spare.entry((self.unknown[ix].needs, self.unknown[ix].writes)).or_insert(ix);
        }
        let any_change_helps = blocked.iter().any(|(_, effect)| effect.excludes.is_some());
        let mut wanted: BTreeSet<_> = blocked.iter().map(|(_, effect)| effect.needs).gather();
        // A chain of unknown compare-and-sets may lead to a value that is wanted.
        while let Some((from, _)) =
            spare.keys().find(|(from, to)| wanted.contains(to) && !wanted.contains(from))
        {
            self.steps += spare.len();
            wanted.insert(*from);
        }
        for ix in spare.into_values() {
            let effect = self.unknown[ix];
            if effect.allows(value) && (any_change_helps || wanted.contains(&effect.writes)) {
                let mut state = state.clone();
                // A compare-and-set of a value that never comes back cannot repeat. Without it, more states are equal.
                if effect.needs.is_none() || self.recurring.contains(&value) {
                    self.steps += state.spent.len();
                    Rc::make_mut(&mut state.spent).insert(ix);
                }
                self.apply(state, effect);
            }
        }
    }

    /// Whether an operation has yet to see the value, which cannot come back.
    fn is_needed(&self, at: &Position) -> bool {
        let readers = self.readers.get(&at.value).into_iter().flatten().rev();
        !self.recurring.contains(&at.value)
            && readers.take_while(|ix| **ix >= at.next).any(|ix| !at.ahead.contains(ix))
    }

    fn apply(&mut self, mut state: State<'h>, effect: Effect<'h>) {
        self.steps += STEPS_PER_STATE + state.at.ahead.len();
        if let Some(value) = effect.writes {
            if self.is_needed(&state.at) {
                return;
            }
            (state.at.value, state.writer) = (value, Some(effect.entry));
        }
        self.stack.push(Task::Visit(state));
    }
}
