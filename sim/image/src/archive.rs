//! Reads the entries of a tar stream, with their PAX and GNU extensions.
//!
//! `tar` decodes the headers. Its own iterator is not used: that splits PAX records at newlines, which capability sets and names
//! can contain, reads extensions of any size into memory, and does not expand PAX sparse files.
//!
//! Absent: global PAX headers, which Docker ignores, too.

use std::io::{self, Read};
use std::str::FromStr;

use tar::{EntryType, Header};

use crate::error::{Error, Result};
use crate::limits::{METADATA_BYTES_MAX, PATH_BYTES_MAX, RECORDS_MAX};

pub(crate) const BLOCK_BYTES: u64 = 512;

/// The metadata of one member of an archive.
pub(crate) struct Entry {
    pub(crate) header: Header,
    pub(crate) records: Vec<Record>,
}

/// A PAX record, or a GNU long name in that form.
pub(crate) struct Record {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
}

impl Entry {
    /// Reads the headers of the next entry. The caller then consumes its data and padding.
    pub(crate) fn read(input: &mut dyn Read) -> Result<Option<Self>> {
        let mut records = Vec::new();
        let mut budget = METADATA_BYTES_MAX;

        while let Some(header) = read_header(input)? {
            let kind = header.entry_type().as_byte();
            if !b"xgLK".contains(&kind) {
                return Ok(Some(Self { header, records }));
            }

            let size = header.entry_size().map_err(Error::damaged)?;
            budget = budget.checked_sub(size.saturating_add(BLOCK_BYTES)).ok_or_else(|| {
                Error::too_large(format!("{} MiB for the headers of a file", METADATA_BYTES_MAX >> 20))
            })?;
            let mut data = vec![0; usize::try_from(size).map_err(Error::damaged)?];
            input.read_exact(&mut data).map_err(Error::damaged)?;
            skip_padding(input, size)?;

            match kind {
                b'x' => parse_pax(&data, &mut records)?,
                b'L' => records.push(long_name("path", &data)),
                b'K' => records.push(long_name("linkpath", &data)),
                _ => {}
            }
        }
        Ok(None)
    }

    pub(crate) fn record(&self, key: &str) -> Option<&[u8]> {
        let record = self.records.iter().rfind(|record| record.key == key.as_bytes())?;
        (!record.value.is_empty()).then_some(&record.value)
    }

    pub(crate) fn path(&self) -> Result<Vec<u8>> {
        let long = self.record("GNU.sparse.name").or(self.record("path"));
        checked_path(long.unwrap_or(&self.header.path_bytes()))
    }

    pub(crate) fn link_target(&self) -> Result<Vec<u8>> {
        checked_path(self.record("linkpath").unwrap_or(&self.header.link_name_bytes().unwrap_or_default()))
    }

    pub(crate) fn is_file(&self) -> bool {
        matches!(self.header.entry_type(), EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse)
    }

    /// The bytes of data that follow. Links, devices and directories have none, whatever their header says.
    pub(crate) fn stored_size(&self) -> Result<u64> {
        if !self.is_file() {
            return Ok(0);
        }
        self.number("size", &self.header.as_old().size, Header::entry_size)
    }

    pub(crate) fn mode(&self) -> Result<u32> {
        Ok(self.number("mode", &self.header.as_old().mode, Header::mode)? & 0o7777)
    }

    pub(crate) fn uid(&self) -> Result<u32> {
        let uid = self.number("uid", &self.header.as_old().uid, Header::uid)?;
        uid.try_into().map_err(|_| Error::damaged(format!("user ID {uid} is out of range")))
    }

    pub(crate) fn gid(&self) -> Result<u32> {
        let gid = self.number("gid", &self.header.as_old().gid, Header::gid)?;
        gid.try_into().map_err(|_| Error::damaged(format!("group ID {gid} is out of range")))
    }

    pub(crate) fn mtime(&self) -> Result<i64> {
        // GNU tar writes times before 1970 in two's complement.
        self.number("mtime", &self.header.as_old().mtime, |header| header.mtime().map(u64::cast_signed))
    }

    /// The integer part of a PAX record, or else a field of the header. Some writers leave a field blank for zero.
    fn number<T: FromStr + Default>(
        &self,
        key: &str,
        field: &[u8],
        decode: fn(&Header) -> io::Result<T>,
    ) -> Result<T> {
        match self.record(key) {
            Some(value) => decimal(before(b'.', value)),
            None if field.iter().all(|byte| matches!(byte, 0 | b' ')) => Ok(T::default()),
            None => decode(&self.header).map_err(Error::damaged),
        }
    }
}

/// Skips from the end of `size` bytes of data to the next block. Some writers omit the last padding.
pub(crate) fn skip_padding(input: &mut dyn Read, size: u64) -> Result<()> {
    let padding = size.wrapping_neg() % BLOCK_BYTES;
    io::copy(&mut input.take(padding), &mut io::sink()).map_err(Error::damaged)?;
    Ok(())
}

pub(crate) fn decimal<T: FromStr>(digits: &[u8]) -> Result<T> {
    String::from_utf8_lossy(digits).parse().map_err(|_| Error::damaged("invalid number in a PAX header"))
}

fn read_header(input: &mut dyn Read) -> Result<Option<Header>> {
    let mut block = Vec::with_capacity(size_of::<Header>());
    input.take(BLOCK_BYTES).read_to_end(&mut block).map_err(Error::damaged)?;
    if block.iter().all(|byte| *byte == 0) {
        return Ok(None);
    }
    if block.len() < size_of::<Header>() {
        return Err(Error::damaged("the data ends inside a tar header"));
    }

    let mut header = Header::from_byte_slice(&block).clone();
    let recorded = header.cksum().ok();
    header.set_cksum();
    if recorded != header.cksum().ok() {
        return Err(Error::damaged("not a tar archive, or a header has a wrong checksum"));
    }
    Ok(Some(header))
}

fn parse_pax(mut data: &[u8], records: &mut Vec<Record>) -> Result<()> {
    while !data.is_empty() {
        if records.len() >= RECORDS_MAX {
            return Err(Error::too_large(format!("{RECORDS_MAX} PAX records for a file")));
        }
        records.push(take_record(&mut data).ok_or_else(|| Error::damaged("invalid PAX header"))?);
    }
    Ok(())
}

/// Parses `LENGTH KEY=VALUE\n`, where the length counts the whole record.
fn take_record(data: &mut &[u8]) -> Option<Record> {
    let digits = before(b' ', data);
    let record = data.split_off(..decimal::<usize>(digits).ok()?)?;
    let pair = record.get(digits.len() + 1..)?.strip_suffix(b"\n")?;
    let key = before(b'=', pair);
    Some(Record { key: key.to_vec(), value: pair.get(key.len() + 1..)?.to_vec() })
}

fn long_name(key: &str, data: &[u8]) -> Record {
    Record { key: key.into(), value: before(0, data).to_vec() }
}

fn before(delimiter: u8, bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == delimiter).next().unwrap_or_default()
}

fn checked_path(path: &[u8]) -> Result<Vec<u8>> {
    if path.len() > PATH_BYTES_MAX {
        return Err(Error::too_large(format!("{PATH_BYTES_MAX} bytes for a path")));
    }
    if path.contains(&0) {
        return Err(Error::damaged("a path contains a null byte"));
    }
    Ok(path.to_vec())
}
