//! Advisory locks: `flock`, the record locks of a process, and those of an open file description.

use std::ops::Range;

use super::Ino;
use crate::abi::Pid;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Holder {
    /// `flock`, by the identifier of an open file description. These locks and the other two do not know of each other.
    Whole(u64),
    /// `F_OFD_SETLK`
    Description(u64),
    /// `F_SETLK`
    Process(Pid),
}

#[derive(Debug, Clone)]
pub(crate) struct Lock {
    pub(crate) ino: Ino,
    pub(crate) holder: Holder,
    pub(crate) range: Range<u64>,
    pub(crate) is_exclusive: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Locks(Vec<Lock>);

impl Lock {
    /// Whether the two exclude each other if their holders differ.
    fn excludes(&self, other: &Self) -> bool {
        let is_whole = |lock: &Self| matches!(lock.holder, Holder::Whole(_));

        self.ino == other.ino
            && is_whole(self) == is_whole(other)
            && (self.is_exclusive || other.is_exclusive)
            && self.range.start < other.range.end
            && other.range.start < self.range.end
    }
}

impl Locks {
    /// The first lock that is in the way.
    pub(crate) fn conflict(&self, wanted: &Lock) -> Option<&Lock> {
        self.0.iter().find(|held| held.holder != wanted.holder && held.excludes(wanted))
    }

    /// The same for a lock that another host wants, whose process IDs mean nothing here.
    pub(crate) fn foreign_conflict(&self, wanted: &Lock) -> Option<&Lock> {
        self.0.iter().find(|held| held.excludes(wanted))
    }

    pub(crate) fn on_shared_volumes(&self) -> Self {
        Self(self.0.iter().filter(|lock| lock.ino.is_shared()).cloned().collect())
    }

    /// Takes a lock that nothing is in the way of, in place of what its holder has there.
    pub(crate) fn lock(&mut self, mut lock: Lock) {
        self.unlock(lock.ino, lock.holder, &lock.range);
        let Lock { ino, holder, is_exclusive, range: Range { start, end } } = lock;
        let joins = |held: &mut Lock| {
            (held.ino, held.holder, held.is_exclusive) == (ino, holder, is_exclusive)
                && (held.range.end == start || held.range.start == end)
        };
        for joined in self.0.extract_if(.., joins) {
            lock.range = lock.range.start.min(joined.range.start)..lock.range.end.max(joined.range.end);
        }
        let after = self
            .0
            .iter()
            .position(|held| (held.ino, held.holder) == (ino, holder) && held.range.start > start);
        self.0.insert(after.unwrap_or(self.0.len()), lock);
    }

    /// Returns whether there was a lock.
    pub(crate) fn unlock(&mut self, ino: Ino, holder: Holder, range: &Range<u64>) -> bool {
        let is_cut = |held: &Lock| {
            (held.ino, held.holder) == (ino, holder)
                && held.range.start < range.end
                && range.start < held.range.end
        };
        let mut was_locked = false;
        while let Some(at) = self.0.iter().position(is_cut) {
            let held = self.0[at].clone();
            let rests = [held.range.start..range.start, range.end..held.range.end]
                .into_iter()
                .filter(|rest| !rest.is_empty());
            self.0.splice(at..=at, rests.map(|range| Lock { range, ..held.clone() }));
            was_locked = true;
        }
        was_locked
    }
}
