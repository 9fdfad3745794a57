//! The bytes of one file, and its changes since the last sync. The [crash model](firedrill_world::crash) decides what a power loss leaves of those.

use firedrill_world::crash::{self, Change, Draws, Fate, File as _, Guarantees, Moment};
use firedrill_world::{Rng, Seed};

/// What a test assumes of its disks.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Medium {
    /// An append ends early only at a multiple of this offset.
    pub(crate) append_unit: u64,
    /// Whether appended data reaches the disk before the new length does.
    pub(crate) orders_appends: bool,
}

pub(super) struct Contents {
    cache: Cache,
    /// Oldest first.
    unsynced: Vec<Change<CutOff>>,
    /// Oldest first.
    stale: Vec<Stale>,
}

/// What the disk has in place of cached bytes whose sync has failed.
///
/// On Linux, a write to the same page would save them. In a long file any record may be the last of its page, so here it does not.
struct Stale {
    at: u64,
    on_disk: Vec<u8>,
}

impl Stale {
    /// `None` if the disk has the same bytes as the cache.
    fn of_page(at: u64, on_disk: &[u8], cached: &[u8]) -> Option<Self> {
        let differs = |position: &usize| on_disk[*position] != cached[*position];
        let first = (0..on_disk.len()).find(differs)?;
        let last = (0..on_disk.len()).rfind(differs)?;
        Some(Self { at: at + first as u64, on_disk: on_disk[first..=last].to_vec() })
    }

    /// Takes the part of a write that overlaps it, and leaves what the disk had there in `replaced`.
    fn overwrite(&mut self, at: u64, bytes: &[u8], replaced: &mut [u8]) {
        let end = (at + replaced.len() as u64).min(self.at + self.on_disk.len() as u64);
        for offset in at.max(self.at)..end {
            let position = index(offset - at);
            replaced[position] =
                std::mem::replace(&mut self.on_disk[index(offset - self.at)], bytes[position]);
        }
    }
}

/// What reads see.
struct Cache {
    bytes: Vec<u8>,
    medium: Medium,
}

/// The bytes that a truncation has removed.
struct CutOff(Vec<u8>);

/// Converts an offset within a file, which is in memory.
fn index(offset: u64) -> usize {
    usize::try_from(offset).expect("a file has at most 1 GiB")
}

impl crash::File for Cache {
    type Undo = CutOff;

    fn length(&self) -> u64 {
        self.bytes.len() as u64
    }

    fn read(&mut self, at: u64, count: usize) -> Vec<u8> {
        let rest = self.bytes.get(index(at)..).unwrap_or_default();
        rest[..count.min(rest.len())].to_vec()
    }

    fn write(&mut self, at: u64, bytes: &[u8]) {
        if !bytes.is_empty() {
            let end = index(at) + bytes.len();
            self.bytes.resize(self.bytes.len().max(end), 0);
            self.bytes[index(at)..end].copy_from_slice(bytes);
        }
    }

    fn set_length(&mut self, length: u64) {
        self.bytes.resize(index(length), 0);
    }

    fn undo(&mut self, change: &mut Change<CutOff>) {
        self.set_length(change.length);
        self.write(change.written.start, &change.bytes);
        self.write(change.written.start, &change.undo.0);
    }

    fn append_unit(&self) -> u64 {
        self.medium.append_unit
    }
}

impl Contents {
    pub(super) const fn new(medium: Medium) -> Self {
        Self { cache: Cache { bytes: Vec::new(), medium }, unsynced: Vec::new(), stale: Vec::new() }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.cache.bytes
    }

    pub(super) fn write(&mut self, moment: Moment, at: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }

        let written = at..at + bytes.len() as u64;
        let length = self.cache.length();
        let mut replaced = self.cache.read(at, bytes.len());
        self.stale.iter_mut().for_each(|stale| stale.overwrite(at, bytes, &mut replaced));

        self.cache.write(at, bytes);
        self.unsynced.push(Change { moment, written, length, bytes: replaced, undo: CutOff(Vec::new()) });
    }

    pub(super) fn set_length(&mut self, moment: Moment, new_length: u64) {
        let length = self.cache.length();
        if new_length == length {
            return;
        }

        self.evict();
        let undo = CutOff(self.cache.read(new_length, usize::MAX));
        self.cache.set_length(new_length);
        self.unsynced.push(Change {
            moment,
            written: new_length..new_length,
            length,
            bytes: Vec::new(),
            undo,
        });
    }

    pub(super) fn has_unsynced(&self) -> bool {
        !self.unsynced.is_empty() || !self.stale.is_empty()
    }

    /// Ends a sync, which covers only the changes from before it `began`.
    pub(super) fn sync(&mut self, began: Moment) {
        self.unsynced.retain(|change| change.moment >= began);
    }

    /// A page that was written during the sync stays dirty. `now` becomes the moment of that write.
    pub(super) fn fail_sync(&mut self, began: Moment, now: Moment) {
        let changes = std::mem::take(&mut self.unsynced);
        let failure = crash::fail_sync(&mut self.cache, &changes, &[], began);

        for (at, on_disk) in failure.stale {
            let cached = self.cache.read(at, on_disk.len());
            if failure.dirty_again.contains(&at) {
                let written = at..at + cached.len() as u64;
                let length = self.cache.length();
                self.unsynced.push(Change {
                    moment: now,
                    written,
                    length,
                    bytes: on_disk,
                    undo: CutOff(Vec::new()),
                });
            } else {
                self.stale.extend(Stale::of_page(at, &on_disk, &cached));
            }
        }
    }

    /// Drops the stale bytes from the cache, as Linux may at any time.
    fn evict(&mut self) {
        for Stale { at, on_disk } in self.stale.drain(..) {
            self.cache.write(at, &on_disk);
        }
    }

    /// Without a `fate`, it draws one.
    pub(super) fn lose_power(&mut self, fate: Option<Fate>, rng: &mut Rng) {
        self.evict();

        let Medium { append_unit, orders_appends } = self.cache.medium;
        let changes = std::mem::take(&mut self.unsynced);
        let fate = fate.unwrap_or_else(|| Fate::draw(&changes, append_unit, rng));
        let guarantees = if orders_appends {
            Guarantees { ordered_from: 0, ..Guarantees::NONE }
        } else {
            Guarantees::NONE
        };

        let mut draws = Draws::new(fate, Seed::from_u64(rng.u64()).rng());
        crash::roll_back(&mut self.cache, changes, &[], guarantees, &mut draws);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const ORDERED: Medium = Medium { append_unit: 1, orders_appends: true };

    fn synced(bytes: &[u8], medium: Medium) -> Contents {
        let mut file = Contents::new(medium);
        file.write(0, 0, bytes);
        file.sync(1);
        file
    }

    /// What 300 power losses leave of a file.
    fn outcomes(file: impl Fn() -> Contents) -> BTreeSet<Vec<u8>> {
        let outcome = |seed| {
            let mut file = file();
            file.lose_power(None, &mut Seed::from_u64(seed).rng());
            file.cache.bytes
        };
        (0..300).map(outcome).collect()
    }

    fn texts(all: &[&str]) -> BTreeSet<Vec<u8>> {
        all.iter().map(|text| text.as_bytes().to_vec()).collect()
    }

    #[test]
    fn an_append_is_cut_at_each_boundary_and_may_lack_its_data() {
        let appended = |medium| {
            outcomes(|| {
                let mut file = synced(b"ab", medium);
                file.write(1, 2, b"cde");
                file
            })
        };

        assert_eq!(appended(ORDERED), texts(&["ab", "abc", "abcd", "abcde"]));
        assert_eq!(appended(Medium { append_unit: 4, ..ORDERED }), texts(&["ab", "abcd", "abcde"]));
        assert_eq!(
            appended(Medium { append_unit: 512, orders_appends: false }),
            texts(&["ab", "ab\0\0\0", "abcde"])
        );
    }

    #[test]
    fn sectors_survive_independently_and_each_as_a_whole() {
        let all = outcomes(|| {
            let mut file = synced(&[0; 1_024], ORDERED);
            file.write(1, 600, &[1; 20]);
            file.write(2, 0, &[2; 7]);
            file
        });

        let count = |file: &[u8], value| file.iter().filter(|byte| **byte == value).count();
        let counts: BTreeSet<_> = all.iter().map(|file| (count(file, 1), count(file, 2))).collect();
        assert_eq!(counts, [(0, 0), (0, 7), (20, 0), (20, 7)].into());
    }

    #[test]
    fn a_truncation_can_be_undone() {
        let all = outcomes(|| {
            let mut file = synced(b"abcd", ORDERED);
            file.set_length(1, 1);
            file
        });
        assert!(all.is_superset(&texts(&["a", "abcd"])), "{all:?}");
    }

    #[test]
    fn a_sync_does_not_cover_a_write_that_came_after_it_began() {
        let all = outcomes(|| {
            let mut file = Contents::new(ORDERED);
            file.write(0, 0, b"a");
            file.write(1, 1, b"b");
            file.sync(1);
            file
        });
        assert_eq!(all, texts(&["a", "ab"]));
    }

    #[test]
    fn the_data_of_a_failed_sync_can_be_read_and_is_never_written() {
        let mut file = synced(b"a", ORDERED);
        file.write(1, 1, b"b");
        file.fail_sync(2, 2);
        file.sync(3);
        assert_eq!(file.bytes(), b"ab");

        file.write(3, 2, b"c");
        file.sync(4);
        assert_eq!(file.bytes(), b"abc");

        file.lose_power(Some(Fate::Kept), &mut Seed::from_u64(1).rng());
        assert_eq!(file.bytes(), b"a\0c");
    }

    #[test]
    fn writing_the_data_of_a_failed_sync_again_saves_it_once_it_is_synced() {
        let rewritten = |synced_until| {
            outcomes(|| {
                let mut file = synced(b"a", ORDERED);
                file.write(1, 1, b"b");
                file.fail_sync(2, 2);
                file.write(3, 0, b"ab");
                file.sync(synced_until);
                file
            })
        };

        assert_eq!(rewritten(3), texts(&["a\0", "ab"]));
        assert_eq!(rewritten(4), texts(&["ab"]));
    }
}
