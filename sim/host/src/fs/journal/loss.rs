//! What a power loss, or a sync that fails, leaves of the changes that are not durable.
//!
//! POSIX promises nothing of them. A file keeps any of its lengths, each sector any of its contents, and each directory the first
//! changes of its names. ext4 keeps more. Both draw the same numbers, so a run differs only where ext4 rules a loss out.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use firedrill_world::{Rng, Seed};
use serde::Deserialize;

use super::{Change, Journal, Moment, NameChange, Part, Unsynced};
use crate::abi::PAGE;
use crate::fs::base::Base;
use crate::fs::data::blocks;
use crate::fs::{Data, FileSystem, Ino, Pin};
use crate::inspect::recording::{Stamp, stamp};

/// What a disk writes as a whole.
const SECTOR: u64 = 512;

/// What a program may rely on after a power loss.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Promises {
    #[default]
    Posix,
    /// With `data=ordered` and `auto_da_alloc`, its defaults: names keep their order, and every sync commits them. A file grows
    /// only over data that was written, and replaces another only with its data.
    Ext4,
}

/// What a power loss does with all that is not synced, where a drill does not leave that to its seed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Fate {
    /// No change survives, unless the file system promises it.
    Lost,
    /// Every change survives.
    Kept,
    /// Names survive, and every second sector of data does.
    Torn,
    /// Each file and each directory draws its own, and the draws differ after each change of the disk.
    Mixed,
}

/// The files and directories that lose nothing, in a replay that tests whether a loss caused a failure.
#[derive(Debug, Default)]
pub(crate) enum Protection {
    #[default]
    Nothing,
    /// By [`Lost::path`].
    AllExcept(Vec<String>),
}

impl Protection {
    fn covers(&self, path: impl FnOnce() -> String) -> bool {
        match self {
            Self::Nothing => false,
            Self::AllExcept(paths) => !paths.contains(&path()),
        }
    }
}

/// What a power loss took back, in words.
#[derive(Debug, Default)]
pub(crate) struct Loss {
    /// Changes of names, the oldest first.
    pub(crate) names: Vec<String>,
    pub(crate) files: Vec<String>,
    pub(crate) details: Vec<Lost>,
}

/// The lost changes of one file, or of one directory.
#[derive(Debug)]
pub(crate) struct Lost {
    pub(crate) ino: Ino,
    pub(crate) path: String,
    /// What the program did, in words that follow the name of its node.
    pub(crate) what: String,
    pub(crate) first: Moment,
    pub(crate) kind: LostKind,
    /// When it did the first and the last.
    pub(crate) written: (Stamp, Stamp),
    /// When the loss was drawn: a power loss is drawn at the next boot.
    pub(crate) drawn: Stamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LostKind {
    Writes,
    Names,
    /// The truncation has reached the disk, and what was to replace the data has not.
    Truncated,
}

impl Lost {
    fn by_truncation(ino: Ino, path: String, change: &Change) -> Self {
        let what = format!("truncates it from {} to {} bytes", change.length, change.written.start);
        let (first, written) = (change.moment, (change.at, change.at));
        Self { ino, path, what, first, kind: LostKind::Truncated, written, drawn: stamp() }
    }

    fn of_names(ino: Ino, path: String, changes: &[&NameChange]) -> Self {
        const TOLD: usize = 5;
        let (first, last) = (changes[0], changes[changes.len() - 1]);
        let told: Vec<&str> = changes.iter().take(TOLD).map(|change| &*change.told).collect();
        let more =
            if changes.len() > TOLD { format!(" and {} more", changes.len() - TOLD) } else { String::new() };
        let what = format!("has {}{more}", told.join(", "));
        Self {
            ino,
            path,
            what,
            first: first.moment,
            kind: LostKind::Names,
            written: (first.at, last.at),
            drawn: stamp(),
        }
    }

    fn of<'a>(ino: Ino, path: String, changes: impl Iterator<Item = &'a Change> + Clone) -> Option<Self> {
        let (first, last) = (changes.clone().next()?, changes.clone().last()?);
        let ranges = changes.map(|change| &change.written).filter(|range| !range.is_empty());
        let bytes =
            ranges.clone().map(|range| range.start).min().zip(ranges.clone().map(|range| range.end).max());
        let what = match (bytes, ranges.count()) {
            (None, _) => "sets its length".to_owned(),
            (Some((from, to)), 1) => format!("writes bytes {from} to {}", to - 1),
            (Some((from, to)), writes) => {
                format!("writes {writes} times within bytes {from} to {}", to - 1)
            }
        };
        Some(Self {
            ino,
            path,
            what,
            first: first.moment,
            kind: LostKind::Writes,
            written: (first.at, last.at),
            drawn: stamp(),
        })
    }
}

impl Change {
    const fn shortens(&self) -> bool {
        self.written.start == self.written.end && self.written.start < self.length
    }

    fn sectors(&self) -> std::ops::Range<u64> {
        if self.written.is_empty() {
            0..0
        } else {
            self.written.start / SECTOR..self.written.end.div_ceil(SECTOR)
        }
    }

    fn touches(&self, sectors: &BTreeSet<u64>) -> bool {
        sectors.range(self.sectors()).next().is_some()
    }

    fn undo(&mut self, data: &mut Data, base: &mut Base) {
        data.set_length(self.length);
        data.allocated.insert(blocks(0..self.real_length));
        self.pages.keys().for_each(|offset| data.allocated.insert(*offset..offset + PAGE));
        data.real_length = self.real_length;
        data.pages.append(&mut self.pages);
        data.write(self.written.start, &self.bytes, base);
    }
}

/// Takes single sectors back through `changes`, as long as `is_lost` says so, except for those that are `written`. Where the file
/// has grown they become zeros, if it `has_holes`. Returns those that differ.
fn revert_sectors(
    (data, base): (&mut Data, &mut Base),
    changes: &[Change],
    mut written: BTreeSet<u64>,
    has_holes: bool,
    mut is_lost: impl FnMut() -> bool,
) -> BTreeSet<u64> {
    let mut reverted = BTreeSet::new();
    // What a truncation has cut off does not come back by sectors.
    for change in changes.iter().rev().take_while(|change| !change.shortens()) {
        let end =
            change.written.end.min(if has_holes { data.length } else { change.length.min(data.length) });
        for sector in change.sectors() {
            // The sector with the old end is written as a whole before the file grows into it.
            let has_grown =
                !has_holes && change.length < change.written.end.min(data.length).min((sector + 1) * SECTOR);
            if written.contains(&sector) || !is_lost() || has_grown {
                written.insert(sector);
                continue;
            }
            let (from, to) = (change.written.start.max(sector * SECTOR), end.min((sector + 1) * SECTOR));
            let before =
                |at: u64| change.bytes.get((at - change.written.start) as usize).copied().unwrap_or(0);
            let before: Vec<u8> = (from..to).map(before).collect();
            if !before.is_empty() && data.read(from, before.len(), base) != before {
                data.write(from, &before, base);
                reverted.insert(sector);
            }
        }
    }
    reverted
}

fn sectors_of(parts: &[Part]) -> BTreeSet<u64> {
    parts
        .iter()
        .flat_map(|part| part.at / SECTOR..(part.at + part.bytes.len() as u64).div_ceil(SECTOR))
        .collect()
}

/// How many of so many changes have reached a disk that lost power.
fn reached(changes: usize, fate: Fate, rng: &mut Rng) -> usize {
    match (fate, rng.between(0, 2)) {
        (Fate::Lost, _) | (Fate::Mixed, 0) => 0,
        (Fate::Mixed, 1) => rng.between(0, changes as u64) as usize,
        (Fate::Kept | Fate::Torn | Fate::Mixed, _) => changes,
    }
}

impl FileSystem {
    fn shown_directory(&self, ino: Ino) -> String {
        format!("the directory {}", self.shown_path(ino))
    }

    /// Undoes some of what is not durable.
    pub(crate) fn lose_power(&mut self, promises: Promises, fate: Option<Fate>, rng: &mut Rng) -> Loss {
        // The crash points of a drill share its seed, and must not all draw alike.
        let salt = if fate.is_some() { self.journal.next } else { 0 };
        let seed = Seed::from_u64(rng.u64() ^ salt);
        let fate = fate.unwrap_or(Fate::Mixed);

        let Journal { files, names, committed, .. } = std::mem::take(&mut self.journal);
        let is_protected = |change: &NameChange| {
            change
                .directories()
                .last()
                .is_some_and(|ino| self.protection.covers(|| self.shown_directory(ino)))
        };
        let mut lost = lost_names(&names, fate, is_protected, &mut seed.fork("names").rng());
        if promises == Promises::Ext4 {
            let first = lost.range(committed..).next().copied().unwrap_or(Moment::MAX);
            lost = names.iter().map(|change| change.moment).filter(|moment| *moment >= first).collect();
        }
        let (mut loss, mut damaged) = (Loss::default(), Vec::new());
        for (ino, file) in files {
            let is_flushed = |moment: &Moment| promises == Promises::Ext4 && !lost.contains(moment);
            let flushed = file.replaced_at.filter(is_flushed).unwrap_or(0);
            // Not by its inode, which depends on how deep the working directory lies, and on what else is in it.
            let path = if self[ino].links > 0 { self.shown_path(ino) } else { String::new() };
            if self.protection.covers(|| path.clone()) {
                self.keep_intact(ino, file);
                continue;
            }

            let mut rng = seed.fork("file").fork(&path).rng();
            damaged.extend(self.lose_data((ino, path), file, (promises, flushed), fate, &mut rng));
        }
        let undone: Vec<NameChange> =
            names.into_iter().filter(|change| lost.contains(&change.moment)).collect();
        let mut before = BTreeMap::new();
        for (parent, name, old) in undone.iter().flat_map(|change| &change.entries).rev() {
            let old = old.as_ref().map(Pin::ino);
            let last = self.set_entry(*parent, name, old);
            before.entry((*parent, name)).or_insert((last, old)).1 = old;
        }
        // Of a file that was made and removed again, nobody misses anything.
        let shows = |change: &&NameChange| {
            change
                .entries
                .iter()
                .map(|(parent, name, _)| before[&(*parent, name)])
                .any(|(last, now)| last != now)
        };
        let mut directories: BTreeMap<Ino, Vec<&NameChange>> = BTreeMap::new();
        for change in undone.iter().filter(shows) {
            directories.entry(change.entries[change.entries.len() - 1].0).or_default().push(change);
            loss.names.push(change.told.clone());
        }
        loss.details.extend(
            directories
                .into_iter()
                .map(|(ino, changes)| Lost::of_names(ino, self.shown_directory(ino), &changes)),
        );
        // Nor of one that has no name, or has just lost it.
        for (told, lost) in
            damaged.into_iter().filter(|(_, lost)| !lost.path.is_empty() && self[lost.ino].links > 0)
        {
            loss.files.extend((!told.is_empty()).then(|| format!("{} {told}", lost.path)));
            loss.details.push(lost);
        }
        loss
    }

    /// Keeps every change of a file, except for a truncation that nothing has followed yet.
    fn keep_intact(&mut self, ino: Ino, mut file: Unsynced) {
        if let Some(truncation) = file.changes.back_mut().filter(|change| change.shortens()) {
            self.edit(ino, |data, base| truncation.undo(data, base));
        }
    }

    /// The changes before `flushed` stay. Returns what became of the file, if anything did.
    fn lose_data(
        &mut self,
        (ino, path): (Ino, String),
        Unsynced { changes, parts, .. }: Unsynced,
        (promises, flushed): (Promises, Moment),
        fate: Fate,
        rng: &mut Rng,
    ) -> Option<(String, Lost)> {
        let mut kept = Vec::from(changes);
        let flushed = kept.partition_point(|change| change.moment < flushed);
        let mut undone = kept.split_off(reached(kept.len(), fate, rng).max(flushed));
        let (first_undone, count) = (undone.first().map(|change| change.moment), undone.len());
        let lost_ppm = [0, 100_000, 500_000, 500_000][rng.between(0, 3) as usize];
        // The last write may have been under way.
        let appended =
            kept[flushed..].last().filter(|last| last.written.end > last.length && parts.is_empty());
        let cut = appended.and_then(|last| {
            let (first, end) = (last.length / SECTOR + 1, last.written.end.div_ceil(SECTOR));
            let mut is_cut = || fate == Fate::Torn || (fate == Fate::Mixed && rng.chance_ppm(333_333));
            (first < end && !last.written.is_empty() && is_cut())
                .then(|| rng.between(first, end - 1) * SECTOR)
        });

        // A torn write loses its odd or its even sectors. If it has only one, it loses that.
        let has_sectors = kept.last().is_some_and(|last| last.sectors().nth(1).is_some());
        let mut was_lost = fate == Fate::Torn && has_sectors && rng.chance_ppm(500_000);
        let is_lost = || match fate {
            Fate::Lost | Fate::Kept => false,
            Fate::Mixed => rng.chance_ppm(lost_ppm),
            Fate::Torn => {
                was_lost = !was_lost;
                was_lost
            }
        };

        let before = self.length(ino);
        let torn = self.edit(ino, |data, base| {
            undone.iter_mut().rev().for_each(|change| change.undo(data, base));
            cut.map(|length| data.set_length(length));
            for part in parts.iter().filter(|part| first_undone.is_some_and(|first| part.began > first)) {
                data.write(part.at, &part.bytes, base);
            }
            let has_holes = promises == Promises::Posix;
            revert_sectors((data, base), &kept[flushed..], sectors_of(&parts), has_holes, is_lost)
        });
        let told = [
            (count > 0).then(|| format!("loses its last {}", firedrill::say::counted(count, "write"))),
            (self.length(ino) != before)
                .then(|| format!("has {} bytes in place of {before}", self.length(ino))),
            (!torn.is_empty())
                .then(|| format!("is torn in {}", firedrill::say::counted(torn.len(), "sector"))),
        ];
        let is_damaged =
            |change: &&Change| change.touches(&torn) || cut.is_some_and(|cut| change.written.end > cut);
        let told = told.into_iter().flatten().collect::<Vec<_>>().join(", ");
        let lost = match kept[flushed..].iter().find(|change| change.shortens()) {
            Some(truncation) if !told.is_empty() || self.length(ino) == truncation.written.start => {
                Lost::by_truncation(ino, path, truncation)
            }
            _ if told.is_empty() => return None,
            Some(_) | None => Lost::of(ino, path, kept[flushed..].iter().filter(is_damaged).chain(&undone))?,
        };
        Some((told, lost))
    }

    /// A sync has failed. Linux marks its pages as clean, so no later sync writes them, and here they are evicted at once. Returns
    /// how many sectors that changes, and what was in them.
    pub(super) fn drop_pages(&mut self, ino: Ino, began: Moment) -> (usize, Option<Lost>) {
        if self.protection.covers(|| self.shown_path(ino)) {
            self.journal.keep_file(ino, began);
            return (0, None);
        }

        let Some(mut file) = self.journal.files.remove(&ino) else { return (0, None) };
        let changes = file.changes.make_contiguous();
        let (failed, later) = changes.split_at(changes.partition_point(|change| change.moment < began));
        let mut written = sectors_of(&file.parts);
        written.extend(later.iter().flat_map(Change::sectors));
        let dropped =
            self.edit(ino, |data, base| revert_sectors((data, base), failed, written, true, || true));
        let lost =
            Lost::of(ino, self.shown_path(ino), failed.iter().filter(|change| change.touches(&dropped)));
        self.journal.files.insert(ino, file);
        self.journal.keep_file(ino, began);
        (dropped.len(), lost)
    }
}

/// The changes of names that do not reach the disk: in each directory the last ones, and what builds on those.
fn lost_names(
    names: &VecDeque<NameChange>,
    fate: Fate,
    is_protected: impl Fn(&NameChange) -> bool,
    rng: &mut Rng,
) -> BTreeSet<Moment> {
    let mut left: BTreeMap<Ino, usize> = BTreeMap::new();
    names
        .iter()
        .flat_map(NameChange::directories)
        .for_each(|directory| *left.entry(directory).or_default() += 1);
    left.values_mut().for_each(|changes| *changes = reached(*changes, fate, rng));

    // After the draws, so that the other directories lose what they would have lost.
    let protected = names.iter().filter(|change| is_protected(change)).flat_map(NameChange::directories);
    left.extend(protected.map(|directory| (directory, usize::MAX)));

    let mut lost = BTreeSet::new();
    for change in names {
        let is_lost = change.directories().any(|directory| left[&directory] == 0)
            || change.moves_directory && !lost.is_empty();
        if is_lost {
            lost.insert(change.moment);
        }
        for (directory, left) in &mut left {
            let is_concerned = change.directories().any(|own| own == *directory);
            if is_lost && (is_concerned || change.moves_directory) {
                *left = 0;
            } else if is_concerned {
                *left -= 1;
            }
        }
    }
    lost
}
