//! What is not durable yet, and how a power loss takes it back.
//!
//! Every change is noted with what was there before. A sync makes durable what had changed when it began, and nothing that comes
//! while the disk works. Of the rest, a power loss keeps the first changes of each file, and the first changes of names, as the
//! journals of ext4 and XFS keep their order.
//!
//! The sync of any directory makes all earlier changes of names durable. The sync of a file does not, not even its own name. POSIX
//! promises no more, and `man 2 fsync` tells programs to sync the directory too. Today's ext4, XFS and Btrfs do keep the name of a
//! new file that was synced: we are stricter, because a program that trusts in this loses its files elsewhere.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use firedrill_world::{Duration, Instant, Rng};

use super::data::{Pages, blocks};
use super::{FileSystem, Ino, Name, Pin};
use crate::abi::PAGE;

/// What is older, the machine has written by itself, as ext4 does with names. Linux takes longer for data, but a server that
/// relies on that loses newer data too.
const WRITE_BACK: Duration = Duration::from_secs(5);
/// Beyond these the machine writes the oldest changes early, as Linux does when too much is dirty.
const NAME_CHANGES_MAX: usize = 4096;
const UNDO_BYTES_MAX: usize = 128 << 20;

/// A place in the order of all changes.
type Moment = u64;

/// What a program wants to be durable.
pub(crate) enum Sync {
    File(Ino, Moment),
    Parts(Vec<Part>),
    Names(Moment),
    Everything(Moment),
}

/// What was in part of a file when a sync of that part began.
pub(crate) struct Part {
    ino: Ino,
    at: u64,
    bytes: Vec<u8>,
    began: Moment,
}

impl Part {
    const fn covers(&self, at: u64, bytes: &[u8]) -> bool {
        self.at <= at && at + bytes.len() as u64 <= self.at + self.bytes.len() as u64
    }
}

/// How to undo a change of a file.
struct Change {
    moment: Moment,
    /// The offsets that it wrote.
    written: Range<u64>,
    length: u64,
    real_length: u64,
    /// What was at the start of `written`.
    bytes: Vec<u8>,
    /// What a truncation cut off.
    pages: Pages,
}

impl Change {
    fn cost(&self) -> usize {
        size_of::<Self>() + self.bytes.len() + self.pages.len() * PAGE as usize
    }
}

#[derive(Default)]
struct Unsynced {
    changes: VecDeque<Change>,
    /// Parts that are durable whatever is undone.
    parts: Vec<Part>,
}

impl Unsynced {
    /// Makes the changes before a moment durable. Returns whether others are left.
    fn keep_until(&mut self, moment: Moment, undo_bytes: &mut usize) -> bool {
        while let Some(kept) = self.changes.pop_front_if(|change| change.moment < moment) {
            *undo_bytes -= kept.cost();
        }
        let first = self.changes.front().map(|change| change.moment);
        self.parts.retain(|part| first.is_some_and(|first| first < part.began));
        first.is_some()
    }
}

/// How to undo a change of names.
struct NameChange {
    moment: Moment,
    /// Directories, names, and what they led to.
    entries: Vec<(Ino, Name, Option<Pin>)>,
    told: String,
}

#[derive(Default)]
pub(super) struct Journal {
    next: Moment,
    files: BTreeMap<Ino, Unsynced>,
    names: VecDeque<NameChange>,
    undo_bytes: usize,
    /// Times, each with all that had changed by then.
    write_backs: VecDeque<(Instant, Moment)>,
    /// Files that have dirty pages in views.
    dirty_in_memory: BTreeSet<Ino>,
}

impl Journal {
    const fn tick(&mut self) -> Moment {
        self.next += 1;
        self.next - 1
    }

    pub(super) fn note_names(&mut self, entries: Vec<(Ino, Name, Option<Pin>)>, told: String) {
        let moment = self.tick();
        self.names.push_back(NameChange { moment, entries, told });
        if self.names.len() > NAME_CHANGES_MAX {
            self.names.pop_front();
        }
    }

    fn note(&mut self, ino: Ino, change: Change) {
        self.undo_bytes += change.cost();
        self.files.entry(ino).or_default().changes.push_back(change);
        while self.undo_bytes > UNDO_BYTES_MAX {
            let oldest =
                self.files.values().filter_map(|file| file.changes.front()).map(|change| change.moment).min();
            self.keep_files(oldest.unwrap_or(self.next).midpoint(self.next) + 1);
        }
    }

    pub(super) fn forget(&mut self, ino: Ino) {
        self.keep_file(ino, Moment::MAX);
        self.dirty_in_memory.remove(&ino);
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
        while self.names.pop_front_if(|change| change.moment < until).is_some() {}
    }

    fn keep_part(&mut self, part: Part) {
        let ino = part.ino;
        let Some(file) = self.files.get_mut(&ino) else { return };
        file.parts.retain(|old| old.began > part.began || !part.covers(old.at, &old.bytes));
        // Undoing these would change nothing any more.
        let end = part.at + part.bytes.len() as u64;
        file.changes.retain(|change| {
            let Range { start, end: written_end } = change.written;
            let is_void =
                change.moment < part.began && start < written_end && part.at <= start && written_end <= end;
            self.undo_bytes -= if is_void { change.cost() } else { 0 };
            !is_void
        });
        file.parts.push(part);
        self.keep_file(ino, 0);
    }
}

impl FileSystem {
    pub(super) fn overwrite(&mut self, ino: Ino, at: u64, bytes: &[u8]) {
        self.note_change(ino, at..at + bytes.len() as u64, bytes.len(), |fs| {
            fs.edit(ino, |data, base| data.write(at, bytes, base));
            Pages::new()
        });
    }

    pub(super) fn resize(&mut self, ino: Ino, length: u64) {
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
        if self[ino].is_volatile {
            change(self);
            return;
        }
        let (length, real_length) = self.data(ino).map_or((0, 0), |data| (data.length, data.real_length));
        let bytes = self.peek(ino, written.start, saved);
        let (moment, pages) = (self.journal.tick(), change(self));
        self.journal.note(ino, Change { moment, written, length, real_length, bytes, pages });
    }

    /// A page of a view has become dirty.
    pub(crate) fn mark_dirty_in_memory(&mut self, ino: Ino) {
        (self[ino].mtime, self[ino].ctime) = (self.now, self.now);
        if !self[ino].is_volatile {
            self.journal.dirty_in_memory.insert(ino);
            self.journal.tick();
        }
    }

    /// The files whose views have to be written back before everything is synced.
    pub(crate) fn take_dirty_in_memory(&mut self) -> Vec<Pin> {
        std::mem::take(&mut self.journal.dirty_in_memory).into_iter().map(|ino| self[ino].pin()).collect()
    }

    /// What `fsync` of an inode has to wait for; `None` if that is durable already.
    pub(crate) fn begin_sync(&self, ino: Ino) -> Option<Sync> {
        let Journal { next, files, names, .. } = &self.journal;
        if self[ino].is_directory() {
            (!names.is_empty() && !self[ino].is_volatile).then_some(Sync::Names(*next))
        } else {
            files.contains_key(&ino).then_some(Sync::File(ino, *next))
        }
    }

    pub(crate) const fn begin_sync_of_everything(&self) -> Sync {
        Sync::Everything(self.journal.next)
    }

    /// The parts of a range that are not durable.
    pub(crate) fn unsynced_parts(&mut self, ino: Ino, range: Range<u64>) -> Vec<Part> {
        let mut dirty = crate::mm::ranges::Ranges::default();
        for change in self.journal.files.get(&ino).into_iter().flat_map(|file| &file.changes) {
            dirty.insert(change.written.start.max(range.start)..change.written.end.min(range.end));
        }
        // Where the file has grown, its length has to last too.
        let (began, end) = (self.journal.next, range.end.min(self.length(ino)));
        if self
            .journal
            .files
            .get(&ino)
            .is_some_and(|file| file.changes.iter().any(|change| change.length < end))
        {
            dirty.insert(range.start.max(end - 1)..end);
        }
        let part = |at: Range<u64>| Part {
            ino,
            at: at.start,
            bytes: self.peek(ino, at.start, (at.end - at.start) as usize),
            began,
        };
        dirty.iter().map(part).collect()
    }

    /// The disk has done a sync.
    pub(crate) fn end_sync(&mut self, sync: Sync) {
        match sync {
            Sync::File(ino, began) => self.journal.keep_file(ino, began),
            Sync::Parts(parts) => parts.into_iter().for_each(|part| self.journal.keep_part(part)),
            Sync::Names(began) => self.journal.keep_names(began),
            Sync::Everything(began) => {
                self.journal.keep_files(began);
                self.journal.keep_names(began);
            }
        }
    }

    /// Makes durable what changed long enough before `now`. Returns whether it is time to write back the views too.
    pub(crate) fn pass_time(&mut self, now: Instant) -> bool {
        let (journal, mut due) = (&mut self.journal, None);
        while let Some((_, moment)) =
            journal.write_backs.pop_front_if(|(since, _)| now.since(*since) >= WRITE_BACK)
        {
            due = Some(moment);
        }
        let is_known = journal.write_backs.back().is_some_and(|(_, moment)| *moment == journal.next);
        let is_durable =
            journal.files.is_empty() && journal.names.is_empty() && journal.dirty_in_memory.is_empty();
        if !is_known && !is_durable && due != Some(journal.next) {
            journal.write_backs.push_back((now, journal.next));
        }
        due.into_iter().for_each(|moment| self.end_sync(Sync::Everything(moment)));
        due.is_some()
    }

    /// When [`Self::pass_time`] has to be called at the latest. A machine that is busy comes by before.
    pub(crate) fn next_write_back(&self) -> Option<Instant> {
        self.journal.write_backs.back().map(|(since, _)| since.after(WRITE_BACK))
    }

    /// The machine runs on when its programs have ended, and writes everything in time.
    pub(crate) fn shut_down(&mut self) {
        (self.journal, self.is_shut_down) = (Journal::default(), true);
    }

    /// Undoes some of what is not durable. Returns the changes of names that are lost, the oldest first.
    pub(crate) fn lose_power(&mut self, rng: &mut Rng) -> Vec<String> {
        if !std::mem::take(&mut self.is_shut_down) {
            self.mount_shared_memory();
        }
        let Journal { files, mut names, .. } = std::mem::take(&mut self.journal);
        for (ino, Unsynced { mut changes, parts }) in files {
            let lost = changes.split_off(reached(changes.len(), rng));
            let Some(first) = lost.front().map(|change| change.moment) else { continue };
            self.edit(ino, |data, base| {
                for mut change in lost.into_iter().rev() {
                    data.set_length(change.length);
                    data.allocated.insert(blocks(0..change.real_length));
                    change.pages.keys().for_each(|offset| data.allocated.insert(*offset..offset + PAGE));
                    data.real_length = change.real_length;
                    data.pages.append(&mut change.pages);
                    data.write(change.written.start, &change.bytes, base);
                }
                parts
                    .iter()
                    .filter(|part| part.began > first)
                    .for_each(|part| data.write(part.at, &part.bytes, base));
            });
        }
        let lost = names.split_off(reached(names.len(), rng));
        for (parent, name, old) in lost.iter().rev().flat_map(|change| change.entries.iter().rev()) {
            self.set_entry(*parent, name, old.as_ref().map(Pin::ino));
        }
        lost.into_iter().map(|change| change.told).collect()
    }
}

/// How many of so many changes have reached a disk that lost power.
fn reached(changes: usize, rng: &mut Rng) -> usize {
    if changes > 0 && rng.chance_ppm(500_000) { rng.between(0, changes as u64) as usize } else { 0 }
}

#[cfg(test)]
mod tests;
