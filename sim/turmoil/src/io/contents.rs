//! The bytes of one file: those that reads see, and those that a power loss leaves.

use firedrill_world::Rng;

/// Disks write a sector atomically, and programs rely on that when they overwrite a header.
const SECTOR_BYTES_MIN: usize = 512;

#[derive(Default)]
pub(super) struct Contents {
    pub(super) bytes: Vec<u8>,
    durable: Vec<u8>,
    /// The changes since the last sync, oldest first.
    pending: Vec<Change>,
    /// Whether a failed sync has dropped writes that reads still see.
    has_dropped_writes: bool,
}

enum Change {
    Write { offset: usize, bytes: Vec<u8> },
    SetLength(usize),
}

impl Change {
    fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Self::Write { offset, bytes } => {
                let end = offset + bytes.len();
                file.resize(file.len().max(end), 0);
                file[*offset..end].copy_from_slice(bytes);
            }
            Self::SetLength(length) => file.resize(*length, 0),
        }
    }
}

impl Contents {
    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.change(Change::Write { offset, bytes: bytes.to_vec() });
        }
    }

    pub(super) fn set_length(&mut self, length: usize) {
        self.change(Change::SetLength(length));
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.bytes);
        self.pending.push(change);
    }

    pub(super) const fn has_unsynced(&self) -> bool {
        !self.pending.is_empty() || self.has_dropped_writes
    }

    pub(super) fn sync(&mut self) {
        self.pending.drain(..).for_each(|change| change.apply(&mut self.durable));
    }

    /// Linux marks the pages of a failed sync as clean, so no later sync writes them.
    pub(super) fn fail_sync(&mut self) {
        let before = self.pending.len();
        self.pending.retain(|change| matches!(change, Change::SetLength(_)));
        self.has_dropped_writes |= self.pending.len() < before;
    }

    /// Forgets the writes that a failed sync has dropped.
    pub(super) fn evict(&mut self) {
        if std::mem::take(&mut self.has_dropped_writes) {
            self.bytes.clone_from(&self.durable);
            self.pending.iter().for_each(|change| change.apply(&mut self.bytes));
        }
    }

    pub(super) fn lose_unsynced(&mut self) {
        self.pending.clear();
        self.has_dropped_writes = false;
        self.bytes.clone_from(&self.durable);
    }

    /// Keeps none of the unsynced changes, all of them, or those up to a write that is torn.
    pub(super) fn lose_power(&mut self, sector_bytes: usize, rng: &mut Rng) {
        if self.pending.is_empty() {
            return self.evict();
        }

        let is_write = |index: &usize| matches!(self.pending[*index], Change::Write { .. });
        let writes: Vec<usize> = (0..self.pending.len()).filter(is_write).collect();
        let (whole, torn) = match rng.between(1, 5) {
            1 => (0, None),
            2 => (self.pending.len(), None),
            _ if writes.is_empty() => (1 + pick(self.pending.len(), rng), None),
            _ => {
                let torn = writes[pick(writes.len(), rng)];
                (torn, Some(torn))
            }
        };

        self.pending[..whole].iter().for_each(|change| change.apply(&mut self.durable));
        if let Some(Change::Write { offset, bytes }) = torn.map(|torn| &self.pending[torn]) {
            let kept = torn_length(*offset, bytes.len(), self.durable.len(), sector_bytes, rng);
            if kept > 0 {
                Change::Write { offset: *offset, bytes: bytes[..kept].to_vec() }.apply(&mut self.durable);
            }
        }
        self.lose_unsynced();
    }
}

/// How many bytes of a write survive if it is torn. Zero if it has no place to tear at.
fn torn_length(
    offset: usize,
    length: usize,
    file_length: usize,
    sector_bytes: usize,
    rng: &mut Rng,
) -> usize {
    let is_append = offset >= file_length;
    let unit = if is_append { sector_bytes } else { sector_bytes.max(SECTOR_BYTES_MIN) };

    let first = offset / unit + 1;
    let last = (offset + length - 1) / unit;
    if first > last { 0 } else { (first + pick(last - first + 1, rng)) * unit - offset }
}

/// A number below `count`.
pub(super) fn pick(count: usize, rng: &mut Rng) -> usize {
    usize::try_from(rng.between(0, count as u64 - 1)).expect("it is less than a `usize`")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use firedrill_world::Seed;

    use super::Contents;

    /// What 200 power losses leave of a synced file after this write.
    fn outcomes(synced: &[u8], offset: usize, bytes: &[u8], sector_bytes: usize) -> BTreeSet<Vec<u8>> {
        let outcome = |seed| {
            let mut file = Contents::default();
            file.write(0, synced);
            file.sync();

            file.write(offset, bytes);
            file.lose_power(sector_bytes, &mut Seed::from_u64(seed).rng());
            file.bytes
        };
        (0..200).map(outcome).collect()
    }

    #[test]
    fn an_append_is_torn_at_each_boundary_and_synced_bytes_stay() {
        let set = |all: &[&str]| all.iter().map(|text| text.as_bytes().to_vec()).collect();

        assert_eq!(outcomes(b"ab", 2, b"cde", 1), set(&["ab", "abc", "abcd", "abcde"]));
        assert_eq!(outcomes(b"ab", 2, b"cde", 4), set(&["ab", "abcd", "abcde"]));
        assert_eq!(outcomes(b"ab", 2, b"cde", 512), set(&["ab", "abcde"]));
    }

    #[test]
    fn an_overwrite_is_torn_only_between_sectors() {
        let new_bytes = |file: &Vec<u8>| file.iter().filter(|byte| **byte == 1).count();
        let all: Vec<usize> = outcomes(&[0; 1_024], 500, &[1; 20], 1).iter().map(new_bytes).collect();
        assert_eq!(all, [0, 12, 20]);
    }

    #[test]
    fn no_later_sync_writes_what_a_failed_one_has_dropped() {
        let mut file = Contents::default();
        file.write(0, b"ab");
        file.fail_sync();
        file.write(2, b"cd");
        file.sync();
        assert_eq!(file.bytes, b"abcd");

        file.evict();
        assert_eq!(file.bytes, b"\0\0cd");
    }
}
