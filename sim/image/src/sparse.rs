//! Reads the content of a tar entry, with zeros for its holes.
//!
//! GNU tar has four sparse formats: the old one, and PAX 0.0, 0.1 and 1.0. An ordinary file is one extent without holes.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::ops::Range;

use tar::{GnuExtSparseHeader, GnuHeader, GnuSparseHeader};

use crate::archive::{BLOCK_BYTES, Entry, decimal, skip_padding};
use crate::error::{Error, Result};
use crate::limits::EXTENTS_MAX;

/// Yields exactly `size` bytes, or fails.
pub(crate) struct Content<'a> {
    pub(crate) size: u64,
    input: &'a mut dyn Read,
    /// The parts that the archive stores and that are not read yet: in order, and none empty.
    extents: VecDeque<Range<u64>>,
    position: u64,
}

impl<'a> Content<'a> {
    pub(crate) fn of(entry: &Entry, input: &'a mut dyn Read) -> Result<Self> {
        let mut stored = entry.stored_size()?;
        let gnu = entry.header.as_gnu().filter(|_| entry.header.entry_type().is_gnu_sparse());
        let pax_size = entry.record("GNU.sparse.realsize").or(entry.record("GNU.sparse.size"));

        let (size, map) = match (gnu, pax_size) {
            (Some(gnu), _) => (gnu.real_size().map_err(Error::damaged)?, map_in_headers(gnu, input)?),
            (None, Some(size)) if entry.record("GNU.sparse.major") == Some(b"1") => {
                let mut data = input.take(stored);
                let map = map_in_data(&mut data)?;
                stored = data.limit();
                (decimal(size)?, map)
            }
            (None, Some(size)) => (decimal(size)?, map_in_records(entry)?),
            (None, None) => (stored, vec![0, stored]),
        };

        let extents = extents(&map, size, stored).ok_or_else(invalid_map)?;
        Ok(Self { size, input, extents, position: 0 })
    }

    /// Consumes the stored data, without expanding the holes.
    pub(crate) fn skip(self) -> io::Result<()> {
        let stored = self.extents.iter().map(|extent| extent.end - extent.start).sum();
        if io::copy(&mut self.input.take(stored), &mut io::sink())? < stored {
            return Err(truncated());
        }
        Ok(())
    }
}

impl Read for Content<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let extent = self.extents.front().cloned().unwrap_or(self.size..self.size);
        let count = if self.position < extent.start {
            io::repeat(0).take(extent.start - self.position).read(buffer)?
        } else {
            self.input.take(extent.end - self.position).read(buffer)?
        };
        if count == 0 && self.position < self.size && !buffer.is_empty() {
            return Err(truncated());
        }

        self.position += count as u64;
        if self.position == extent.end {
            self.extents.pop_front();
        }
        Ok(count)
    }
}

/// Validates a map, in which offsets and lengths alternate.
fn extents(map: &[u64], size: u64, mut stored: u64) -> Option<VecDeque<Range<u64>>> {
    let mut extents = VecDeque::new();
    let mut end = 0;
    for pair in map.chunks(2) {
        let &[offset, length] = pair else { return None };
        if offset < end {
            return None;
        }

        end = offset.checked_add(length)?;
        stored = stored.checked_sub(length)?;
        if length > 0 {
            extents.push_back(offset..end);
        }
    }
    (end <= size && stored == 0).then_some(extents)
}

/// The old format: the map starts in the header, and continues in extra blocks.
fn map_in_headers(header: &GnuHeader, input: &mut dyn Read) -> Result<Vec<u64>> {
    let decode = |slots: &[GnuSparseHeader]| {
        let used = slots.iter().filter(|slot| !slot.is_empty());
        let numbers = used.flat_map(|slot| [slot.offset(), slot.length()]);
        numbers.collect::<io::Result<Vec<_>>>().map_err(Error::damaged)
    };

    let mut map = decode(&header.sparse)?;
    let mut continues = header.is_extended();
    while continues {
        let mut block = GnuExtSparseHeader::new();
        input.read_exact(block.as_mut_bytes()).map_err(Error::damaged)?;
        map.extend(decode(block.sparse())?);
        check_count(map.len() as u64 / 2)?;
        continues = block.is_extended();
    }
    Ok(map)
}

/// PAX 0.1 has the map in one record, and 0.0 has a record for each number.
fn map_in_records(entry: &Entry) -> Result<Vec<u64>> {
    if let Some(map) = entry.record("GNU.sparse.map") {
        return map.split(|byte| *byte == b',').map(decimal).collect();
    }

    let records = entry.records.iter();
    let numbers =
        records.filter(|record| matches!(&record.key[..], b"GNU.sparse.offset" | b"GNU.sparse.numbytes"));
    numbers.map(|record| decimal(&record.value)).collect()
}

/// PAX 1.0: the data starts with the count of extents and the map, one number per line, padded to a block.
fn map_in_data(data: &mut io::Take<impl Read>) -> Result<Vec<u64>> {
    let stored = data.limit();
    let count = read_number(data)?;
    check_count(count)?;
    let map = (0..2 * count).map(|_| read_number(data)).collect::<Result<_>>()?;

    let consumed = stored - data.limit();
    skip_padding(data, consumed)?;
    Ok(map)
}

fn read_number(input: &mut dyn Read) -> Result<u64> {
    let mut digits = Vec::new();
    for _ in 0..BLOCK_BYTES {
        let mut byte = [0];
        input.read_exact(&mut byte).map_err(Error::damaged)?;
        if byte == *b"\n" {
            return decimal(&digits);
        }
        digits.extend(byte);
    }
    Err(invalid_map())
}

fn check_count(extents: u64) -> Result<()> {
    if extents > EXTENTS_MAX as u64 {
        return Err(Error::too_large(format!("{EXTENTS_MAX} extents for a sparse file")));
    }
    Ok(())
}

fn truncated() -> io::Error {
    io::Error::other("the archive ends inside this file")
}

fn invalid_map() -> Error {
    Error::damaged("invalid map of a sparse file")
}
