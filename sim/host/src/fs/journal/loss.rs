//! What a power loss leaves of the changes that are not durable.
//!
//! POSIX promises nothing of them. A file keeps any of its lengths, each sector any of its contents, and each directory the first
//! changes of its names. ext4 keeps more. Both draw the same numbers, so a run differs only where ext4 rules a loss out.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::crash::{self, Choices, Damage, Draws, Fate, File as _, Guarantees, roll_back};
use firedrill_world::{Rng, Seed};
use serde::Deserialize;

use super::undo::{OpenData, Undo};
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
        let (first, written) = (change.moment, (change.undo.at, change.undo.at));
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
            written: (first.undo.at, last.undo.at),
            drawn: stamp(),
        })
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
            |_, changes| fate.reached(changes, &mut rng),
            // Not by its inode, which depends on how deep the working directory lies, and on what else is in it.
            |_, path| Draws::new(fate, seed.fork("file").fork(path).rng()),
        )
    }

    /// `names_kept` says how many of its changes a directory keeps, and `choices` decides for a file with its path.
    pub(super) fn lose_power_by<C: Choices<Undo>>(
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
        let protected: BTreeSet<Ino> =
            names.iter().filter(|change| is_protected(change)).flat_map(NameChange::directories).collect();

        // A protected directory draws too, so that the others lose what they would have lost.
        let unsynced: Vec<_> = names.iter().map(NameChange::outline).collect();
        let mut lost = crash::lost_names(&unsynced, |directory, changes| {
            let kept = names_kept(directory, changes);
            if protected.contains(&directory) { usize::MAX } else { kept }
        });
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
            let damage = self.edit(ino, |data, base| {
                roll_back(
                    &mut OpenData { data, base },
                    file.changes.into(),
                    &file.parts,
                    guarantees,
                    &mut choices(ino, &path),
                )
            });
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
            self.edit(ino, |data, base| OpenData { data, base }.undo(truncation));
        }
    }

    /// Says what became of a file that had `before` bytes, if anything did.
    fn describe(&self, ino: Ino, path: String, before: u64, damage: Damage<Undo>) -> Option<(String, Lost)> {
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
