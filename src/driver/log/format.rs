//! The bytes of a log, without I/O. Integers are little-endian, and checksums are XXH3.
//!
//! ```text
//! file:    header | batch...
//! header:  "FDRILLOG" | version: u32 | salt: u64 | position: u32 | length: u8 | name | checksum: u64
//! batch:   0xFD | length: u64 | checksum of the length: u64 | entry... | checksum of the entries: u64 | 0xFD
//! entry:   1 | boot: u32      or      2 | length: u64 | record
//! ```
//!
//! A batch is one write, and is synced before the next begins. The first is written with the header, before the file gets its name.
//! So only a later, last batch can be torn. The checksums of a batch are seeded with the salt and its offset, so that neither a record
//! nor a remnant of another file can pass for one.
//!
//! A torn batch is short, or has a sector that was never written and reads as zeros. A batch begins and ends with a byte that is not
//! zero, so that a small part of it in a sector cannot look unwritten.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const MAGIC: &[u8; 8] = b"FDRILLOG";
const VERSION: u32 = 1;

const MARKER: u8 = 0xFD;
/// The marker, the length and the checksum of the length.
const BATCH_HEAD_BYTES: usize = 1 + 8 + 8;
/// The checksum of the entries, and the marker.
const BATCH_TAIL_BYTES: usize = 8 + 1;
const BOOT_ENTRY: u8 = 1;
const RECORD_ENTRY: u8 = 2;

/// The smallest unit that any disk writes atomically.
const SECTOR_BYTES: usize = 512;

/// The node whose records a log has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Owner {
    pub(crate) position: u32,
    pub(crate) name: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) owner: Owner,
    pub(super) salt: u64,
}

pub(super) enum Entry<'a> {
    /// A process with this number has started.
    Boot(u32),
    Record(&'a [u8]),
}

/// What a log has, without its torn tail.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Contents<'a> {
    pub(super) header: Header,
    /// The number of the last process.
    pub(super) boot: u32,
    pub(super) records: Vec<&'a [u8]>,
    /// The offset of the last batch, unless that is the first.
    pub(super) last_append: Option<usize>,
    /// The offset behind the last batch.
    pub(super) length: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    Version(u32),
    Damaged { offset: usize, reason: &'static str },
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let name = self.owner.name.as_bytes();

        let mut bytes = MAGIC.to_vec();
        bytes.extend(VERSION.to_le_bytes());
        bytes.extend(self.salt.to_le_bytes());
        bytes.extend(self.owner.position.to_le_bytes());
        bytes.push(u8::try_from(name.len()).expect("the configuration limits names"));
        bytes.extend(name);
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Returns the header and its length.
    fn parse(file: &[u8]) -> Result<(Self, usize), Unreadable> {
        let damaged = |reason| Unreadable::Damaged { offset: 0, reason };

        let mut rest = Cursor(file.strip_prefix(MAGIC).ok_or(damaged("it does not begin like a log"))?);
        let version = rest.u32().ok_or(damaged("its header is short"))?;
        if version != VERSION {
            return Err(Unreadable::Version(version));
        }

        let header = Self::parse_fields(&mut rest).ok_or(damaged("its header is malformed"))?;
        let encoded = header.encode();
        if !file.starts_with(&encoded) {
            return Err(damaged("its header has a wrong checksum"));
        }
        Ok((header, encoded.len()))
    }

    fn parse_fields(rest: &mut Cursor<'_>) -> Option<Self> {
        let salt = rest.u64()?;
        let position = rest.u32()?;
        let name_length = rest.u8()?;
        let name = String::from_utf8(rest.bytes(name_length.into())?.to_vec()).ok()?;
        Some(Self { owner: Owner { position, name }, salt })
    }
}

/// Encodes the batch that will begin at `offset`.
pub(super) fn batch(salt: u64, offset: usize, entries: &[Entry<'_>]) -> Vec<u8> {
    let mut bytes = vec![0; BATCH_HEAD_BYTES];
    for entry in entries {
        match entry {
            Entry::Boot(boot) => {
                bytes.push(BOOT_ENTRY);
                bytes.extend(boot.to_le_bytes());
            }
            Entry::Record(record) => {
                bytes.push(RECORD_ENTRY);
                bytes.extend((record.len() as u64).to_le_bytes());
                bytes.extend_from_slice(record);
            }
        }
    }

    let length = ((bytes.len() - BATCH_HEAD_BYTES) as u64).to_le_bytes();
    let head = [&[MARKER][..], &length, &checksum(salt, offset, &length).to_le_bytes()].concat();
    bytes[..BATCH_HEAD_BYTES].copy_from_slice(&head);

    bytes.extend(checksum(salt, offset, &bytes[BATCH_HEAD_BYTES..]).to_le_bytes());
    bytes.push(MARKER);
    bytes
}

fn checksum(salt: u64, offset: usize, bytes: &[u8]) -> u64 {
    xxh3_64_with_seed(bytes, salt ^ offset as u64)
}

pub(super) fn parse(file: &[u8]) -> Result<Contents<'_>, Unreadable> {
    let (header, first_batch) = Header::parse(file)?;
    let batches = Batches { file, salt: header.salt };
    let mut contents =
        Contents { header, boot: 0, records: Vec::new(), last_append: None, length: first_batch };

    while let Some(entries) = batches.entries_at(contents.length) {
        let offset = contents.length;
        read_entries(entries, &mut contents)
            .ok_or(Unreadable::Damaged { offset, reason: "a batch has a malformed entry" })?;

        contents.last_append = (offset > first_batch).then_some(offset);
        contents.length += BATCH_HEAD_BYTES + entries.len() + BATCH_TAIL_BYTES;
    }

    let offset = contents.length;
    if offset == first_batch {
        return Err(Unreadable::Damaged {
            offset,
            reason: "its checkpoint is short, or has a wrong checksum",
        });
    }
    if offset < file.len() {
        batches.check_torn(offset).map_err(|reason| Unreadable::Damaged { offset, reason })?;
    }
    Ok(contents)
}

fn read_entries<'a>(entries: &'a [u8], contents: &mut Contents<'a>) -> Option<()> {
    let mut rest = Cursor(entries);

    while let Some(kind) = rest.u8() {
        match kind {
            BOOT_ENTRY => contents.boot = rest.u32()?,
            RECORD_ENTRY => {
                let length = rest.u64()?;
                contents.records.push(rest.bytes(length)?);
            }
            _ => return None,
        }
    }
    Some(())
}

struct Batches<'a> {
    file: &'a [u8],
    salt: u64,
}

impl<'a> Batches<'a> {
    /// The length of the entries, if an intact head of a batch is at this offset.
    fn length_at(&self, offset: usize) -> Option<u64> {
        let mut head = Cursor(self.file[offset..].strip_prefix(&[MARKER])?);
        let length = head.u64()?;
        (head.u64()? == checksum(self.salt, offset, &length.to_le_bytes())).then_some(length)
    }

    /// The entries, if an intact batch is at this offset.
    fn entries_at(&self, offset: usize) -> Option<&'a [u8]> {
        let length = self.length_at(offset)?;

        let mut rest = Cursor(&self.file[offset + BATCH_HEAD_BYTES..]);
        let entries = rest.bytes(length)?;
        let is_intact = rest.u64()? == checksum(self.salt, offset, entries) && rest.u8()? == MARKER;
        is_intact.then_some(entries)
    }

    /// Checks that a crash can have left the bytes from `offset` on, where no intact batch begins.
    fn check_torn(&self, offset: usize) -> Result<(), &'static str> {
        const FOLLOWED: &str = "a batch has a wrong checksum, and later batches follow it";

        let available = self.file.len() - offset;

        // A batch that is not short is torn only if one of its sectors is zeros. If its head is broken, that sector holds the head.
        let unwritten_before = match self.length_at(offset) {
            Some(length) => {
                let whole = length.saturating_add((BATCH_HEAD_BYTES + BATCH_TAIL_BYTES) as u64);
                if (available as u64) < whole {
                    return Ok(());
                }
                if (available as u64) > whole {
                    return Err(FOLLOWED);
                }
                self.file.len()
            }
            None if available < BATCH_HEAD_BYTES => return Ok(()),
            None if (offset + 1..self.file.len()).any(|later| self.length_at(later).is_some()) => {
                return Err(FOLLOWED);
            }
            None => offset + BATCH_HEAD_BYTES,
        };

        let is_unwritten = |sector: usize| {
            let part =
                (sector * SECTOR_BYTES).max(offset)..((sector + 1) * SECTOR_BYTES).min(self.file.len());
            self.file[part].iter().all(|byte| *byte == 0)
        };
        if (offset / SECTOR_BYTES..unwritten_before.div_ceil(SECTOR_BYTES)).any(is_unwritten) {
            Ok(())
        } else {
            Err("the last batch has a wrong checksum, although all its sectors were written")
        }
    }
}

/// Bytes that are read from the front.
struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    fn bytes(&mut self, count: u64) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(count).ok()?)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_le_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;

    const SALT: u64 = 0x1234_5678_9abc_def0;

    fn header() -> Vec<u8> {
        Header { owner: Owner { position: 1, name: "b".to_owned() }, salt: SALT }.encode()
    }

    /// A log with one record in each batch, and the offset of its last batch.
    fn log(records: &[Vec<u8>]) -> (Vec<u8>, usize) {
        let mut file = header();
        let mut last = 0;
        for record in records {
            last = file.len();
            file.extend(batch(SALT, last, &[Entry::Record(record)]));
        }
        (file, last)
    }

    fn records() -> impl Strategy<Value = Vec<Vec<u8>>> {
        vec(vec(1..=255_u8, 0..1_500), 2..5)
    }

    proptest! {
        #[test]
        fn any_torn_last_batch_is_dropped_alone(records in records(), cut: Option<Index>, lost: [bool; 8]) {
            let (whole, last) = log(&records);
            let mut file = whole.clone();
            if let Some(cut) = cut {
                file.truncate(last + cut.index(whole.len() - last));
            }
            for (offset, byte) in file.iter_mut().enumerate().skip(last) {
                if lost[offset / SECTOR_BYTES % lost.len()] {
                    *byte = 0;
                }
            }

            let contents = parse(&file).unwrap();
            let (kept, length) = if file == whole { (records.len(), whole.len()) } else { (records.len() - 1, last) };
            prop_assert_eq!(contents.records, &records[..kept]);
            prop_assert_eq!(contents.length, length);
        }

        #[test]
        fn any_flipped_bit_is_refused(records in records(), bit: Index) {
            let (mut file, _) = log(&records);
            let bit = bit.index(file.len() * 8);
            file[bit / 8] ^= 1 << (bit % 8);
            prop_assert!(parse(&file).is_err());
        }

        #[test]
        fn zeros_before_the_last_batch_are_refused(records in records(), start: Index, count in 1..1_024_usize) {
            let (whole, last) = log(&records);
            let start = start.index(last);
            let mut file = whole.clone();
            file[start..last.min(start + count)].fill(0);
            prop_assert!(file == whole || parse(&file).is_err());
        }

        #[test]
        fn arbitrary_bytes_give_no_record(noise in vec(prop_oneof![Just(0), Just(1), Just(2), Just(MARKER), any::<u8>()], 0..300)) {
            prop_assert!(parse(&noise).is_err());
            prop_assert!(parse(&[&header()[..12], &noise].concat()).is_err());
            prop_assert!(parse(&[&header()[..], &noise].concat()).is_err());

            let (file, _) = log(&[vec![1]]);
            let file = [file, noise.clone()].concat();
            if let Ok(contents) = parse(&file) {
                prop_assert_eq!(contents.records, [[1]]);
            }

            let (file, _) = log(&[Vec::new()]);
            let _ = read_entries(&noise, &mut parse(&file).unwrap());
        }
    }

    #[test]
    fn a_short_checkpoint_is_damage() {
        let (file, _) = log(&[vec![1; 100]]);
        for length in 0..file.len() {
            assert!(matches!(parse(&file[..length]), Err(Unreadable::Damaged { .. })), "{length}");
        }
    }

    #[test]
    fn a_log_inside_a_torn_record_is_not_taken_for_later_batches() {
        let (inner, _) = log(&[vec![1; 600], vec![2], vec![3]]);
        let (mut file, last) = log(&[vec![1], inner]);
        file[last..SECTOR_BYTES].fill(0);
        assert_eq!(parse(&file).unwrap().records, [[1]]);
    }

    #[test]
    fn a_later_version_is_named() {
        let (mut file, _) = log(&[vec![1]]);
        file[MAGIC.len()] = 2;
        assert_eq!(parse(&file), Err(Unreadable::Version(2)));
    }
}
