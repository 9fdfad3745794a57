//! What ext4 guarantees beyond POSIX, with its default options: `data=ordered`, `delalloc`, `auto_da_alloc` and `dioread_nolock`.
//!
//! Its journal holds names and lengths, and commits them in order. Data takes another way, so a commit can make a length durable
//! before the data within it. `.ci/nightly ext4` compares these rules with the real file system.
//!
//! | sync | commits all directory changes up to |
//! |---|---|
//! | `sync`, `syncfs`, or that of a directory | now |
//! | `fsync`, `O_SYNC` | the file's last write, truncation, rename or link |
//! | `fdatasync`, `O_DSYNC`, `msync` | the file's creation, its last change of length, or its last write to a new block |
//!
//! Absent: fast commits, and commits that programs outside the drill would cause.

use std::collections::BTreeSet;
use std::ops::Range;

use firedrill_world::crash::Guarantees;
use firedrill_world::{Duration, Instant};

use super::{Change, Journal, Moment, NameChange, Unsynced};
use crate::fs::{FileSystem, Ino};

/// How long a flush that nobody waits for may take. Its blocks read as zeros until a commit follows its end.
const FLUSH_TIME: Duration = Duration::from_millis(100);

/// How much of a file a sync covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// `fdatasync`, `O_DSYNC` and `msync`: the data, and the metadata that is needed to read it.
    Data,
    /// `fsync` and `O_SYNC`: also its times and its count of links.
    All,
}

/// How far the journal has committed.
#[derive(Default, Clone, Copy)]
pub(super) struct Commits {
    pub(super) at_least: Moment,
    at_most: Moment,
    /// The time of the last commit that is certain.
    last: Instant,
}

/// A writeback that `auto_da_alloc` has started.
#[derive(Clone, Copy)]
struct Flush {
    until: Moment,
    began: Instant,
}

/// What `auto_da_alloc` knows of a file.
#[derive(Default)]
pub(super) struct DelayedAllocation {
    /// An offset whose block is not allocated yet.
    delayed: Option<u64>,
    /// Whether the file was truncated to nothing since it was last closed.
    is_emptied: bool,
    /// When it was last renamed over another file.
    replaced_at: Option<Moment>,
    flush: Option<Flush>,
}

impl DelayedAllocation {
    pub(super) fn note(&mut self, change: &Change, ends_in_hole: bool) {
        if ends_in_hole {
            self.delayed.get_or_insert(change.written.end - 1);
        } else if change.shortens() {
            self.delayed.take_if(|offset| *offset >= change.written.start);
            self.is_emptied |= change.written.start == 0;
        }
    }

    pub(super) const fn note_writeback(&mut self) {
        self.delayed = None;
    }

    pub(super) fn note_replacement(&mut self, moment: Moment, now: Instant) {
        self.replaced_at = Some(moment);
        self.start_flush(moment, now);
    }

    /// Mirrors `ext4_alloc_da_blocks`, which ignores a file that was only overwritten, and skips pages that are being written.
    fn start_flush(&mut self, until: Moment, now: Instant) {
        let is_busy = !self.is_emptied && self.flush.is_some_and(|flush| now.since(flush.began) < FLUSH_TIME);
        if self.delayed.take().is_some() && !is_busy {
            self.flush = Some(Flush { until, began: now });
        }
    }
}

impl Commits {
    /// What a power loss has to leave of a file, if it undoes these changes of names.
    pub(super) fn guarantees(&self, file: &Unsynced, lost_names: &BTreeSet<Moment>) -> Guarantees {
        let resize = file.changes.iter().rfind(|change| change.is_resize() && change.moment < self.at_least);
        let mut guarantees = Guarantees {
            data_until: 0,
            length_until: resize.map_or(0, |change| change.moment + 1),
            ordered_from: self.at_most,
        };

        let Some(flush) = file.allocation.flush else { return guarantees };
        let replacement =
            file.allocation.replaced_at.filter(|at| *at >= flush.until && !lost_names.contains(at));
        if replacement.is_some() {
            guarantees.length_until = guarantees.length_until.max(flush.until);
        }

        let is_committed = flush.until <= self.at_least && self.last.since(flush.began) >= FLUSH_TIME;
        if is_committed || replacement.is_some_and(|at| at >= self.at_most) {
            guarantees.data_until = flush.until;
        }
        guarantees
    }
}

impl Journal {
    /// A sync has ended, which needed the changes before a moment. A transaction takes later ones along.
    pub(super) fn commit(&mut self, until: Moment) {
        self.commits.at_most = self.next;
        if until > self.commits.at_least {
            self.commits.at_least = until;
            self.commits.last = self.timers.now;
        }
    }

    /// The changes before a moment are as old as the commit interval.
    pub(super) fn commit_by_timer(&mut self, until: Moment) {
        // Otherwise syncs have committed each transaction before its timer ran out.
        if until >= self.commits.at_least {
            self.commit(until);
            self.commits.last = self.timers.now;
        }
    }

    /// Up to where the sync of a range commits. Mirrors `ext4_fsync_journal`, which waits only for the transaction that last changed
    /// the inode: `i_sync_tid`, or `i_datasync_tid`.
    pub(super) fn commit_needed_by(&self, ino: Ino, range: &Range<u64>, scope: Scope) -> Moment {
        let changes_inode = |change: &&NameChange| {
            let is_linked = change.linked == Some(ino);
            match scope {
                Scope::Data => is_linked && change.creates,
                Scope::All => {
                    is_linked || change.entries.iter().flat_map(|entry| &entry.2).any(|old| old.ino() == ino)
                }
            }
        };
        let mut uncommitted =
            self.names.iter().rev().take_while(|change| change.moment >= self.commits.at_least);
        let by_name = uncommitted.find(changes_inode).map(|change| change.moment);

        let by_data = self.files.get(&ino).and_then(|file| match scope {
            Scope::Data => last_change_of_layout(file, range),
            Scope::All => file.changes.back().map(|change| change.moment),
        });
        let mut uncommitted =
            self.attributes.iter().rev().take_while(|change| change.moment >= self.commits.at_least);
        let by_attributes = uncommitted
            .find(|change| matches!(scope, Scope::All) && change.pin.ino() == ino)
            .map(|change| change.moment);

        by_name.max(by_data).max(by_attributes).map_or(0, |moment| moment + 1)
    }
}

/// The last change that gives a file another length on the disk, or new blocks within a range.
fn last_change_of_layout(file: &Unsynced, range: &Range<u64>) -> Option<Moment> {
    let first_append =
        file.changes.iter().find(|change| change.appends()).map_or(Moment::MAX, |change| change.moment);
    let mut end = range.end;

    for change in file.changes.iter().rev() {
        let counts = if change.shortens() {
            // An append and its truncation may cancel out before the disk has seen either.
            end = end.min(change.written.start);
            change.moment < first_append
        } else {
            let is_within = range.start <= change.written.start && change.written.end <= end;
            change.is_resize() || is_within && (change.appends() || change.undo.fills_block)
        };
        if counts {
            return Some(change.moment);
        }
    }
    None
}

impl FileSystem {
    /// A program has started the writeback of a file. That promises nothing, and leaves `auto_da_alloc` no reason to flush.
    pub(crate) fn note_early_writeback(&mut self, ino: Ino) {
        if let Some(file) = self.journal_of(ino).files.get_mut(&ino) {
            file.allocation.note_writeback();
        }
    }

    /// Mirrors `ext4_release_file`, which flushes a file that was truncated and written anew.
    pub(crate) fn note_close(&mut self, ino: Ino) {
        let journal = self.journal_of(ino);
        if let Some(file) = journal.files.get_mut(&ino).filter(|file| file.allocation.is_emptied) {
            file.allocation.start_flush(journal.next, journal.timers.now);
            file.allocation.is_emptied = false;
            // The flush opens a transaction of its own.
            journal.tick();
        }
    }
}
