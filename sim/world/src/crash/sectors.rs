//! The contents of one file after a power loss.
//!
//! Its length and its sectors reach the disk independently. The length is that after some of its changes, or lies within an append.
//! Each sector has any of its contents since the last sync, older or newer than the length, less what a surviving truncation cut off.
//!
//! Absent: randomness. [`Choices`] picks among the possible states, so that a test can search them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{Change, File, Moment, PAGE, Part, SECTOR, index};

/// What had reached the disk, where the file system leaves that open.
pub trait Choices<U> {
    /// How many of the changes the length reflects. These count as kept, and the others as undone.
    fn kept(&mut self, changes: &[Change<U>]) -> usize;
    /// The boundary at which the last kept append ends, if it is cut short.
    fn cut(&mut self, boundaries: Range<u64>) -> Option<u64>;
    /// Whether a sector lacks a kept change.
    fn lags(&mut self, change: &Change<U>, sector: u64) -> bool;
    /// Whether a sector has an undone change.
    fn leads(&mut self, change: &Change<U>, sector: u64) -> bool;
}

/// What the file system rules out.
#[derive(Clone, Copy)]
pub struct Guarantees {
    /// The changes before this moment are durable.
    pub data_until: Moment,
    /// The length reflects the changes before this moment.
    pub length_until: Moment,
    /// From this moment on, an append has its data on the disk before its length.
    pub ordered_from: Moment,
}

impl Guarantees {
    /// POSIX rules out nothing.
    pub const NONE: Self = Self { data_until: 0, length_until: 0, ordered_from: Moment::MAX };
}

/// What became of the changes of a file.
pub struct Damage<U> {
    /// The changes that the length reflects.
    pub kept: Vec<Change<U>>,
    /// The later ones.
    pub undone: Vec<Change<U>>,
    /// The length at which the last kept append was cut short.
    pub cut: Option<u64>,
    /// The sectors that are older or newer than the length.
    pub torn: BTreeSet<u64>,
}

impl<U> Default for Damage<U> {
    fn default() -> Self {
        Self { kept: Vec::new(), undone: Vec::new(), cut: None, torn: BTreeSet::new() }
    }
}

/// A sector that has reached the disk with an undone change.
struct Leading {
    moment: Moment,
    bytes: Vec<u8>,
}

fn sectors_of(bytes: Range<u64>) -> Range<u64> {
    if bytes.is_empty() { 0..0 } else { bytes.start / SECTOR..bytes.end.div_ceil(SECTOR) }
}

impl<U> Change<U> {
    pub(super) fn sectors(&self) -> Range<u64> {
        sectors_of(self.written.clone())
    }

    /// Whether it has written to one of these sectors.
    pub fn touches(&self, sectors: &BTreeSet<u64>) -> bool {
        sectors.range(self.sectors()).next().is_some()
    }
}

/// Takes a file back to one of the states that the disk may have.
pub fn roll_back<F: File>(
    file: &mut F,
    changes: Vec<Change<F::Undo>>,
    parts: &[Part],
    guarantees: Guarantees,
    choices: &mut impl Choices<F::Undo>,
) -> Damage<F::Undo> {
    let mut kept = changes;
    let durable = kept.partition_point(|change| change.moment < guarantees.data_until);
    let fewest = kept.partition_point(|change| change.moment < guarantees.length_until).max(durable);
    let mut undone = kept.split_off(choices.kept(&kept).max(fewest));

    let append = kept[fewest..].last().filter(|last| last.appends());
    let unit = file.append_unit();
    let boundaries = append.map(|last| last.boundaries(unit)).filter(|all| !all.is_empty());
    let cut = boundaries.and_then(|all| choices.cut(all)).map(|boundary| boundary * unit);
    let first_lost = cut.and(append).or(undone.first()).map_or(Moment::MAX, |change| change.moment);
    kept.drain(..durable);

    let leading = undo_all(file, &mut undone, choices);
    if let Some(length) = cut {
        file.set_length(length);
    }
    for part in parts.iter().filter(|part| part.began > first_lost) {
        file.write(part.at, &part.bytes);
    }

    let length = file.length();
    let mut torn = revert(file, &kept, parts, |change, sector| {
        let has_grown = change.length < change.written.end.min(length).min((sector + 1) * SECTOR);
        choices.lags(change, sector) && !(has_grown && change.moment >= guarantees.ordered_from)
    });

    let synced = last_syncs(parts);
    for (sector, Leading { moment, mut bytes }) in leading {
        let present = file.read(sector * SECTOR, index(SECTOR));
        bytes.resize(present.len(), 0);
        if synced.get(&sector).is_some_and(|began| *began > moment) {
            restore_parts(&mut bytes, sector * SECTOR, parts.iter().filter(|part| part.began > moment));
        }
        if bytes != present {
            file.write(sector * SECTOR, &bytes);
            torn.insert(sector);
        }
    }
    Damage { kept, undone, cut, torn }
}

/// Copies what synced parts have of the bytes at an offset.
fn restore_parts<'a>(bytes: &mut [u8], at: u64, parts: impl Iterator<Item = &'a Part>) {
    for part in parts {
        for offset in at.max(part.at)..part.end().min(at + bytes.len() as u64) {
            bytes[index(offset - at)] = part.bytes[index(offset - part.at)];
        }
    }
}

/// Undoes the last changes of a file. Returns the sectors that have reached the disk with one of them.
fn undo_all<F: File>(
    file: &mut F,
    changes: &mut [Change<F::Undo>],
    choices: &mut impl Choices<F::Undo>,
) -> BTreeMap<u64, Leading> {
    let mut leading = BTreeMap::new();

    for change in changes.iter_mut().rev() {
        let mut sectors = change.sectors();
        if change.shortens() {
            // It has zeroed the rest of its block in place. Later writes beyond that went to new blocks, which the file never got.
            let block_end = change.written.start.next_multiple_of(PAGE);
            sectors = sectors_of(change.written.start..block_end);
            leading.split_off(&(block_end / SECTOR));
        }

        for sector in sectors.filter(|sector| choices.leads(change, *sector)) {
            leading.entry(sector).or_insert_with(|| Leading {
                moment: change.moment,
                bytes: file.read(sector * SECTOR, index(SECTOR)),
            });
        }
        file.undo(change);
    }
    leading
}

/// When the last sync of each sector of these parts began.
fn last_syncs(parts: &[Part]) -> BTreeMap<u64, Moment> {
    let mut synced = BTreeMap::new();
    for part in parts {
        for sector in sectors_of(part.at..part.end()) {
            let began = synced.entry(sector).or_insert(part.began);
            *began = part.began.max(*began);
        }
    }
    synced
}

/// Takes each sector back through `changes` for as long as it `lags`. Where the file has grown, that leaves zeros. Returns the
/// sectors that differ.
pub(super) fn revert<F: File>(
    file: &mut F,
    changes: &[Change<F::Undo>],
    parts: &[Part],
    mut lags: impl FnMut(&Change<F::Undo>, u64) -> bool,
) -> BTreeSet<u64> {
    let mut written_until = last_syncs(parts);
    let mut reverted = BTreeSet::new();
    let mut end = file.length();

    for change in changes.iter().rev() {
        // What a truncation has cut off does not come back by sectors.
        if change.shortens() {
            end = end.min(change.written.start);
        }

        for sector in change.sectors().take_while(|sector| sector * SECTOR < end) {
            if written_until.get(&sector).is_some_and(|until| *until > change.moment) || !lags(change, sector)
            {
                written_until.insert(sector, Moment::MAX);
                continue;
            }

            let from = change.written.start.max(sector * SECTOR);
            let to = change.written.end.min(end).min((sector + 1) * SECTOR);
            let old_byte = |at: u64| change.bytes.get(index(at - change.written.start)).copied().unwrap_or(0);
            let old: Vec<u8> = (from..to).map(old_byte).collect();
            if !old.is_empty() && file.read(from, old.len()) != old {
                file.write(from, &old);
                reverted.insert(sector);
            }
        }
    }
    reverted
}
