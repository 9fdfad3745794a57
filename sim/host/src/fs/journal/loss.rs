//! What a power loss leaves of the changes that are not durable.
//!
//! POSIX promises nothing of them. A file keeps any of its lengths, each sector any of its contents, and each directory the first
//! changes of its names. ext4 keeps more. Both draw the same numbers, so a run differs only where ext4 rules a loss out.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use firedrill_world::{Rng, Seed};
use serde::Deserialize;

use super::sectors::{Choices, Damage, Guarantees, roll_back};
use super::{Change, Journal, Moment, NameChange, Unsynced};
use crate::fs::{FileSystem, Ino, Pin};
use crate::observe::recording::{Stamp, stamp};

/// What a program may rely on after a power loss.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Promises {
    #[default]
    Posix,
    /// What [ext4](super::ext4) does with its default options.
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
    /// Data that replaced other data survives. Changes of lengths and names do not.
    Overwrites,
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
    pub(super) fn covers(&self, path: impl FnOnce() -> String) -> bool {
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

    pub(super) fn of<'a>(
        ino: Ino,
        path: String,
        changes: impl Iterator<Item = &'a Change> + Clone,
    ) -> Option<Self> {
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

/// How many of so many changes have reached a disk that lost power.
fn reached(changes: usize, fate: Fate, rng: &mut Rng) -> usize {
    match (fate, rng.between(0, 2)) {
        (Fate::Lost | Fate::Overwrites, _) | (Fate::Mixed, 0) => 0,
        (Fate::Mixed, 1) => rng.between(0, changes as u64) as usize,
        (Fate::Kept | Fate::Torn | Fate::Mixed, _) => changes,
    }
}

/// The choices for one file, by its fate and the seed. With [`Fate::Mixed`] every combination can come up.
struct Draws {
    fate: Fate,
    rng: Rng,
    lag_ppm: u32,
    lead_ppm: u32,
    /// Whether the previous sector of a torn write was lost.
    was_lost: bool,
}

impl Draws {
    const fn new(fate: Fate, rng: Rng) -> Self {
        Self { fate, rng, lag_ppm: 0, lead_ppm: 0, was_lost: false }
    }
}

impl Choices for Draws {
    fn kept(&mut self, changes: &[Change]) -> usize {
        let kept = reached(changes.len(), self.fate, &mut self.rng);

        // A length without any of its data is what a commit of the journal usually leaves.
        const LAG_PPM: [u32; 8] = [0, 0, 100_000, 100_000, 500_000, 500_000, 500_000, 1_000_000];
        const LEAD_PPM: [u32; 4] = [0, 0, 0, 500_000];
        if self.fate == Fate::Mixed {
            self.lag_ppm = LAG_PPM[self.rng.between(0, 7) as usize];
            self.lead_ppm = LEAD_PPM[self.rng.between(0, 3) as usize];
        }

        // A torn write loses its odd or its even sectors. If it has only one, it loses that.
        let has_sectors = changes.last().is_some_and(|last| last.sectors().nth(1).is_some());
        self.was_lost = self.fate == Fate::Torn && has_sectors && self.rng.chance_ppm(500_000);
        kept
    }

    fn cut(&mut self, sectors: Range<u64>) -> Option<u64> {
        let is_cut = self.fate == Fate::Torn || self.fate == Fate::Mixed && self.rng.chance_ppm(333_333);
        is_cut.then(|| self.rng.between(sectors.start, sectors.end - 1))
    }

    fn lags(&mut self, _: &Change, _: u64) -> bool {
        match self.fate {
            Fate::Lost => true,
            Fate::Kept | Fate::Overwrites => false,
            Fate::Mixed => self.rng.chance_ppm(self.lag_ppm),
            Fate::Torn => {
                self.was_lost = !self.was_lost;
                self.was_lost
            }
        }
    }

    fn leads(&mut self, _: &Change, _: u64) -> bool {
        self.fate == Fate::Overwrites || self.lead_ppm > 0 && self.rng.chance_ppm(self.lead_ppm)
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

        let mut rng = seed.fork("names").rng();
        self.lose_power_by(
            promises,
            |_, changes| reached(changes, fate, &mut rng),
            // Not by its inode, which depends on how deep the working directory lies, and on what else is in it.
            |_, path| Draws::new(fate, seed.fork("file").fork(path).rng()),
        )
    }

    /// `names_kept` says how many of its changes a directory keeps, and `choices` decides for a file with its path.
    pub(super) fn lose_power_by<C: Choices>(
        &mut self,
        promises: Promises,
        mut names_kept: impl FnMut(Ino, usize) -> usize,
        choices: impl Fn(Ino, &str) -> C,
    ) -> Loss {
        let mut loss = Loss::default();
        while let Some(&(ino, _)) = self.journal.stale.keys().next() {
            self.evict(ino, 0..u64::MAX);
            if self[ino].links > 0 {
                loss.files.push(format!("{} loses the pages of its failed sync", self.shown_path(ino)));
            }
        }

        let Journal { files, names, mut attributes, commits, .. } = std::mem::take(&mut self.journal);
        let is_protected = |change: &NameChange| {
            change
                .directories()
                .last()
                .is_some_and(|ino| self.protection.covers(|| self.shown_directory(ino)))
        };
        let mut lost = lost_names(&names, is_protected, &mut names_kept);
        if promises == Promises::Ext4 {
            let first = lost.range(commits.at_least..).next().copied().unwrap_or(Moment::MAX);
            lost = names.iter().map(|change| change.moment).filter(|moment| *moment >= first).collect();
        }

        let mut damaged = Vec::new();
        for (ino, file) in files {
            let path = if self[ino].links > 0 { self.shown_path(ino) } else { String::new() };
            if self.protection.covers(|| path.clone()) {
                self.keep_intact(ino, file);
                continue;
            }

            let guarantees = match promises {
                Promises::Posix => Guarantees::NONE,
                Promises::Ext4 => commits.guarantees(&file, &lost),
            };
            let length = self.length(ino);
            let damage = self
                .edit(ino, |data, base| roll_back(data, base, file, guarantees, &mut choices(ino, &path)));
            damaged.extend(self.describe(ino, path, length, damage));
        }

        // A name that survives has taken all earlier changes of attributes with it.
        let last_kept = names.iter().map(|change| change.moment).rfind(|moment| !lost.contains(moment));
        attributes.retain(|change| change.moment >= commits.at_least && Some(change.moment) > last_kept);
        if !attributes.is_empty() {
            attributes.drain(..names_kept(Self::ROOT, attributes.len()));
        }

        let undone: Vec<NameChange> =
            names.into_iter().filter(|change| lost.contains(&change.moment)).collect();
        self.undo_names(&undone, &mut loss);

        // Nobody misses the data of a file that has no name, or has just lost it.
        for (told, lost) in
            damaged.into_iter().filter(|(_, lost)| !lost.path.is_empty() && self[lost.ino].links > 0)
        {
            loss.files.extend((!told.is_empty()).then(|| format!("{} {told}", lost.path)));
            loss.details.push(lost);
        }
        self.undo_attributes(attributes, &mut loss);
        loss
    }

    fn undo_names(&mut self, undone: &[NameChange], loss: &mut Loss) {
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
    }

    /// Keeps every change of a file, except for a truncation that nothing has followed yet.
    fn keep_intact(&mut self, ino: Ino, mut file: Unsynced) {
        if let Some(truncation) = file.changes.back_mut().filter(|change| change.shortens()) {
            self.edit(ino, |data, base| truncation.undo(data, base));
        }
    }

    /// Says what became of a file that had `before` bytes, if anything did.
    fn describe(&self, ino: Ino, path: String, before: u64, damage: Damage) -> Option<(String, Lost)> {
        let Damage { kept, undone, cut, torn } = damage;
        let count = undone.len();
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
        let lost = match kept.iter().find(|change| change.shortens()) {
            Some(truncation) if !told.is_empty() || self.length(ino) == truncation.written.start => {
                Lost::by_truncation(ino, path, truncation)
            }
            _ if told.is_empty() => return None,
            Some(_) | None => Lost::of(ino, path, kept.iter().filter(is_damaged).chain(&undone))?,
        };
        Some((told, lost))
    }
}

/// The changes of names that do not reach the disk: in each directory the last ones, and what builds on those.
fn lost_names(
    names: &VecDeque<NameChange>,
    is_protected: impl Fn(&NameChange) -> bool,
    mut kept: impl FnMut(Ino, usize) -> usize,
) -> BTreeSet<Moment> {
    let mut left: BTreeMap<Ino, usize> = BTreeMap::new();
    names
        .iter()
        .flat_map(NameChange::directories)
        .for_each(|directory| *left.entry(directory).or_default() += 1);
    left.iter_mut().for_each(|(directory, changes)| *changes = kept(*directory, *changes));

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
