//! What is not durable yet. Every change is noted with what was there before, so that a [power loss](loss) can take it back.
//!
//! A sync makes durable what had changed when it began, and nothing that comes while the disk works. The sync of a file does not
//! make its name durable: `man 2 fsync` tells programs to sync the directory too. The sync of a directory makes its entries durable,
//! and those that lead to it, as every file system of Linux does.

mod attributes;
mod ext4;
mod failure;
mod loss;
mod undo;
mod volumes;
mod writeback;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

pub(crate) use firedrill_world::crash::Fate;
use firedrill_world::crash::{self, Moment};

pub(crate) use self::ext4::Scope;
use self::ext4::{Commits, DelayedAllocation};
pub(crate) use self::loss::{Loss, Lost, LostKind, Promises, Protection};
use self::undo::{Undo, cost};
pub(super) use self::volumes::{VolumeJournal, VolumeJournals};
use self::writeback::Timers;
use super::data::Pages;
use super::{FileSystem, Ino, Name, Pin};
use crate::abi::PAGE;
use crate::observe::recording::{Stamp, stamp};

/// Beyond these the machine writes the oldest changes early, as Linux does when too much is dirty.
const NAME_CHANGES_MAX: usize = 4096;
const UNDO_BYTES_MAX: usize = 128 << 20;

type Change = crash::Change<Undo>;

/// What a program wants to be durable.
pub(crate) enum Sync {
    File {
        ino: Ino,
        began: Moment,
        /// Up to where it makes ext4 commit its journal.
        commits: Moment,
    },
    Parts(Vec<Part>),
    Directory(Ino, Moment),
    Everything(Moment),
}

impl Sync {
    pub(crate) fn ino(&self) -> Option<Ino> {
        match self {
            Self::File { ino, .. } | Self::Directory(ino, _) => Some(*ino),
            Self::Parts(parts) => parts.first().map(|part| part.ino),
            Self::Everything(_) => None,
        }
    }

    pub(crate) fn began(&self) -> Moment {
        match self {
            Self::File { began, .. } | Self::Directory(_, began) | Self::Everything(began) => *began,
            Self::Parts(parts) => parts.first().map_or(0, |part| part.synced.began),
        }
    }
}

/// The sync of a part of a file.
pub(crate) struct Part {
    ino: Ino,
    synced: crash::Part,
    commits: Moment,
}

#[derive(Default)]
struct Unsynced {
    changes: VecDeque<Change>,
    /// Parts that are durable whatever is undone.
    parts: Vec<crash::Part>,
    allocation: DelayedAllocation,
}

impl Unsynced {
    /// Makes the changes before a moment durable. Returns whether others are left.
    fn keep_until(&mut self, moment: Moment, undo_bytes: &mut usize) -> bool {
        while let Some(kept) = self.changes.pop_front_if(|change| change.moment < moment) {
            *undo_bytes -= cost(&kept);
            self.allocation.note_writeback();
        }
        let first = self.changes.front().map(|change| change.moment);
        self.parts.retain(|part| first.is_some_and(|first| first < part.began));
        first.is_some()
    }
}

/// How to undo a change of names.
struct NameChange {
    moment: Moment,
    at: Stamp,
    /// Directories, names, and what they led to.
    entries: Vec<(Ino, Name, Option<Pin>)>,
    /// What the last entry leads to now.
    linked: Option<Ino>,
    /// Whether that inode is new.
    creates: bool,
    /// Such a change keeps its order with all others. Otherwise a directory could end up inside itself.
    moves_directory: bool,
    told: String,
}

impl NameChange {
    fn directories(&self) -> impl Iterator<Item = Ino> {
        let (first, last) = (self.entries[0].0, self.entries[self.entries.len() - 1].0);
        std::iter::once(first).chain((last != first).then_some(last))
    }

    fn outline(&self) -> crash::NameChange<Ino> {
        crash::NameChange {
            moment: self.moment,
            directories: self.directories().collect(),
            moves_directory: self.moves_directory,
        }
    }
}

#[derive(Default)]
pub(super) struct Journal {
    next: Moment,
    files: BTreeMap<Ino, Unsynced>,
    names: VecDeque<NameChange>,
    attributes: VecDeque<attributes::AttributeChange>,
    undo_bytes: usize,
    timers: Timers,
    /// What the disk has in place of the cached pages whose sync [has failed](failure), by file and offset.
    stale: BTreeMap<(Ino, u64), Vec<u8>>,
    /// Files that have dirty pages in views.
    dirty_in_memory: BTreeSet<Ino>,
    commits: Commits,
    /// Whether the disk writes nothing for now, and the syncs that it has reported all the same.
    is_held_back: bool,
    postponed: Vec<Sync>,
    /// Whether the programs have ended, and the machine has kept its power since.
    is_vacant: bool,
}

impl Journal {
    const fn tick(&mut self) -> Moment {
        self.next += 1;
        self.next - 1
    }

    fn note(&mut self, ino: Ino, change: Change, ends_in_hole: bool) {
        self.undo_bytes += cost(&change);
        let file = self.files.entry(ino).or_default();
        file.allocation.note(&change, ends_in_hole);
        file.changes.push_back(change);

        while self.undo_bytes > UNDO_BYTES_MAX {
            let oldest =
                self.files.values().filter_map(|file| file.changes.front()).map(|change| change.moment).min();
            self.keep_files(oldest.unwrap_or(self.next).midpoint(self.next) + 1);
        }
    }

    pub(super) fn forget(&mut self, ino: Ino) {
        self.keep_file(ino, Moment::MAX);
        self.dirty_in_memory.remove(&ino);
        self.stale.retain(|(file, _), _| *file != ino);
    }

    fn keep_file(&mut self, ino: Ino, until: Moment) {
        if self.files.get_mut(&ino).is_some_and(|file| !file.keep_until(until, &mut self.undo_bytes)) {
            self.files.remove(&ino);
        }
    }

    fn keep_files(&mut self, until: Moment) {
        self.files.retain(|_, file| file.keep_until(until, &mut self.undo_bytes));
    }

    fn keep_names(&mut self, until: Moment) {
        while self.attributes.pop_front_if(|change| change.moment < until).is_some() {}
        while self.names.pop_front_if(|change| change.moment < until).is_some() {}
    }

    fn keep_everything(&mut self, until: Moment) {
        self.commit(until);
        self.keep_files(until);
        self.keep_names(until);
    }

    /// Returns the postponed syncs that the disk has to do now.
    fn hold_back(&mut self, is_held_back: bool) -> Vec<Sync> {
        self.is_held_back = is_held_back;
        if is_held_back { Vec::new() } else { std::mem::take(&mut self.postponed) }
    }

    /// Makes the changes of a directory durable, those that made its `lineage`, and what they build on.
    fn keep_directory(&mut self, lineage: &[Ino], until: Moment) {
        let (mut needed, mut needs_all) = (BTreeSet::from([lineage[0]]), false);
        let mut kept = BTreeSet::new();
        for change in self.names.iter().rev().filter(|change| change.moment < until) {
            needs_all |= change.moves_directory;
            let leads_there = change.linked.is_some_and(|linked| lineage.contains(&linked));
            if needs_all || leads_there || change.directories().any(|directory| needed.contains(&directory)) {
                needed.extend(change.directories());
                kept.insert(change.moment);
            }
        }
        self.names.retain(|change| !kept.contains(&change.moment));
    }

    fn keep_part(&mut self, ino: Ino, part: crash::Part) {
        let Some(file) = self.files.get_mut(&ino) else { return };
        file.allocation.note_writeback();
        file.parts.retain(|old| old.began > part.began || !part.covers(old));
        // Undoing these would change nothing any more.
        let end = part.end();
        file.changes.retain(|change| {
            let Range { start, end: written_end } = change.written;
            let is_void =
                change.moment < part.began && start < written_end && part.at <= start && written_end <= end;
            self.undo_bytes -= if is_void { cost(change) } else { 0 };
            !is_void
        });
        file.parts.push(part);
        self.keep_file(ino, 0);
    }
}

impl FileSystem {
    /// Entries have changed, of which the last leads to `linked` now.
    pub(super) fn note_names(
        &mut self,
        entries: Vec<(Ino, Name, Option<Pin>)>,
        linked: Option<Ino>,
        told: String,
    ) {
        let first = &entries[0];
        let last = &entries[entries.len() - 1];
        let is_directory = |pin: &Option<Pin>| pin.as_ref().is_some_and(|pin| self[pin.ino()].is_directory());
        let moves_directory = first.0 != last.0 && (is_directory(&first.2) || is_directory(&last.2));
        let creates = entries.len() == 1 && linked.is_some_and(|ino| self[ino].links == 1);

        let journal = self.journal_for_change(first.0);
        let moment = journal.tick();
        if let Some(file) = linked.filter(|_| last.2.is_some()).and_then(|ino| journal.files.get_mut(&ino)) {
            file.allocation.note_replacement(moment, journal.timers.now);
        }
        journal.names.push_back(NameChange {
            moment,
            at: stamp(),
            entries,
            linked,
            creates,
            moves_directory,
            told,
        });
        if journal.names.len() > NAME_CHANGES_MAX {
            journal.names.pop_front();
        }
    }

    pub(super) fn overwrite(&mut self, ino: Ino, at: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }

        self.redirty(ino, at..at + bytes.len() as u64);
        self.note_change(ino, at..at + bytes.len() as u64, bytes.len(), |fs| {
            fs.edit(ino, |data, base| data.write(at, bytes, base));
            Pages::new()
        });
    }

    pub(super) fn resize(&mut self, ino: Ino, length: u64) {
        self.redirty(ino, length..length);
        self.evict(ino, length..u64::MAX);

        let rest_of_page = (length.next_multiple_of(PAGE) - length) as usize;
        self.note_change(ino, length..length, rest_of_page, |fs| {
            fs.edit(ino, |data, _| data.set_length(length))
        });
    }

    /// Makes a change that replaces `saved` bytes at the start of `written`, and cuts off the pages that it returns.
    fn note_change(
        &mut self,
        ino: Ino,
        written: Range<u64>,
        saved: usize,
        change: impl FnOnce(&mut Self) -> Pages,
    ) {
        if !self[ino].is_journaled() {
            change(self);
            return;
        }
        let (length, real_length) = self.data(ino).map_or((0, 0), |data| (data.length, data.real_length));
        let bytes = self.peek(ino, written.start, saved);
        let fills_block = self.data(ino).is_some_and(|data| !data.has_written(&written));
        let ends_in_hole = fills_block && self.allocated_from(ino, written.end - 1) == 0;

        let moment = self.journal_for_change(ino).tick();
        let pages = change(self);
        let undo = Undo { at: stamp(), real_length, pages, fills_block };
        let change = Change { moment, written, length, bytes, undo };
        self.journal_of(ino).note(ino, change, ends_in_hole);
    }

    /// A page of a view has become dirty.
    pub(crate) fn mark_dirty_in_memory(&mut self, ino: Ino) {
        (self[ino].mtime, self[ino].ctime) = (self.now, self.now);
        if self[ino].is_journaled() {
            let journal = self.journal_for_change(ino);
            journal.dirty_in_memory.insert(ino);
            journal.tick();
        }
    }

    /// The files whose views have to be written back before everything is synced.
    pub(crate) fn take_dirty_in_memory(&mut self) -> Vec<Pin> {
        let mut dirty = BTreeSet::new();
        self.for_each_journal(|journal| dirty.append(&mut journal.dirty_in_memory));
        dirty.into_iter().map(|ino| self[ino].pin()).collect()
    }

    /// What `fsync` of an inode has to wait for; `None` if that is durable already.
    pub(crate) fn begin_sync(&mut self, ino: Ino, scope: Scope) -> Option<Sync> {
        if !self[ino].is_journaled() {
            return None;
        }

        let is_directory = self[ino].is_directory();
        let journal = self.journal_of(ino);
        let began = journal.next;
        let commits = if is_directory { began } else { journal.commit_needed_by(ino, &(0..u64::MAX), scope) };

        if is_directory && !journal.names.is_empty() {
            return Some(Sync::Directory(ino, began));
        }
        if !is_directory && journal.files.contains_key(&ino) {
            return Some(Sync::File { ino, began, commits });
        }

        // It may still commit the journal: an empty file has nothing to sync but its name.
        if !journal.is_held_back {
            journal.commit(commits);
        }
        None
    }

    pub(crate) const fn begin_sync_of_everything(&self) -> Sync {
        Sync::Everything(self.journal.next)
    }

    /// The parts of a range that are not durable.
    pub(crate) fn unsynced_parts(&mut self, ino: Ino, range: Range<u64>, scope: Scope) -> Vec<Part> {
        let end = range.end.min(self.length(ino));
        let journal = self.journal_of(ino);
        let began = journal.next;
        let commits = journal.commit_needed_by(ino, &range, scope);
        let mut dirty = crate::mm::ranges::Ranges::default();
        for change in journal.files.get(&ino).into_iter().flat_map(|file| &file.changes) {
            dirty.insert(change.written.start.max(range.start)..change.written.end.min(range.end));
        }
        // Where the file has grown, its length has to last too.
        if journal.files.get(&ino).is_some_and(|file| file.changes.iter().any(|change| change.length < end)) {
            dirty.insert(range.start.max(end - 1)..end);
        }
        let part = |at: Range<u64>| {
            let bytes = self.peek(ino, at.start, (at.end - at.start) as usize);
            Part { ino, synced: crash::Part { at: at.start, bytes, began }, commits }
        };
        dirty.iter().map(part).collect()
    }

    /// The disk has done a sync.
    pub(crate) fn end_sync(&mut self, sync: Sync) {
        match sync {
            Sync::File { ino, began, commits } => {
                let journal = self.journal_of(ino);
                journal.commit(commits);
                journal.keep_file(ino, began);
            }
            Sync::Parts(parts) => {
                for part in parts {
                    let journal = self.journal_of(part.ino);
                    journal.commit(part.commits);
                    journal.keep_part(part.ino, part.synced);
                }
            }
            Sync::Directory(ino, began) => {
                // The way up ends at the root of the disk or of the volume.
                let parent = |child: &Ino| {
                    let parent = self[*child].parent;
                    (*child != Self::ROOT && parent.is_shared() == ino.is_shared()).then_some(parent)
                };
                let lineage: Vec<Ino> = std::iter::successors(Some(ino), parent).collect();

                let journal = self.journal_of(ino);
                journal.commit(began);
                journal.keep_directory(&lineage, began);
            }
            Sync::Everything(began) => {
                self.journal.keep_everything(began);

                // A volume counts its own moments, so it also keeps what has come since the sync began.
                self.for_each_volume_journal(|journal| {
                    if !journal.is_held_back {
                        journal.keep_everything(journal.next);
                    }
                });
            }
        }
    }

    /// The disk has reported a sync, and does it when it no longer [holds back](Self::hold_back).
    pub(crate) fn postpone_sync(&mut self, sync: Sync) {
        // One `msync` can cover files on the disk and on a volume.
        let syncs = if let Sync::Parts(parts) = sync {
            parts.into_iter().map(|part| Sync::Parts(vec![part])).collect()
        } else {
            vec![sync]
        };
        for sync in syncs {
            self.journal_of(sync.ino().unwrap_or(Self::ROOT)).postponed.push(sync);
        }
    }

    pub(crate) fn hold_back(&mut self, is_held_back: bool) {
        self.hold_back_volumes(is_held_back);
        self.journal.hold_back(is_held_back).into_iter().for_each(|sync| self.end_sync(sync));
    }

    pub(super) fn make_durable(&mut self, ino: Ino) {
        self.evict(ino, 0..u64::MAX);
        self.journal.keep_file(ino, Moment::MAX);
    }
}

#[cfg(test)]
mod tests;
