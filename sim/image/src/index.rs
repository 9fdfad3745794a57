//! The cached form of a layer's changes. It is binary, because names are bytes and every run reads all of it.
//!
//! Each change is a path, a tag and the fields for that tag, little-endian. A CRC-32 ends the file. Any change to this format needs
//! a new `store::VERSION`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};

use flate2::CrcWriter;

use crate::hash::ContentHash;
use crate::limits::{ENTRIES_MAX, NAMES_BYTES_MAX};
use crate::tree::{Action, Change, Kind, Node};
use crate::usage::Usage;

/// The longest change apart from its names, which is that of a regular file.
const CHANGE_BYTES_MAX: usize = 71;
/// No layer within the limits has a longer index.
pub(crate) const INDEX_BYTES_MAX: usize =
    size_of::<ContentHash>() + ENTRIES_MAX * CHANGE_BYTES_MAX + NAMES_BYTES_MAX + size_of::<u32>();

/// The changes of a layer. They stay encoded, which takes much less memory.
pub(crate) struct Index {
    file: Vec<u8>,
    pub(crate) usage: Usage,
}

impl Index {
    /// Returns `None` if the file is damaged, or belongs to another layer.
    pub(crate) fn parse(diff_id: ContentHash, mut file: Vec<u8>) -> Option<Self> {
        let (body, recorded) = file.split_last_chunk()?;
        if checksum(body) != *recorded {
            return None;
        }

        let mut input = body.strip_prefix(&diff_id.0)?;
        let mut usage = Usage::default();
        while !input.is_empty() {
            let change = take_change(&mut input)?;
            usage.add_entry(&change);
            if let Action::Add(Node { kind: Kind::File { size, .. }, .. }) = change.action {
                usage.add_content(size);
            }
        }

        file.truncate(body.len());
        Some(Self { file, usage })
    }

    pub(crate) fn changes(&self) -> impl Iterator<Item = Change<'_>> + Clone {
        let mut input = &self.file[size_of::<ContentHash>()..];
        std::iter::from_fn(move || take_change(&mut input))
    }
}

/// Writes an index one change at a time, so that unpacking holds none in memory.
pub(crate) struct Encoder(CrcWriter<BufWriter<File>>);

impl Encoder {
    pub(crate) fn new(diff_id: ContentHash, file: File) -> io::Result<Self> {
        let mut output = CrcWriter::new(BufWriter::new(file));
        output.write_all(&diff_id.0)?;
        Ok(Self(output))
    }

    pub(crate) fn push(&mut self, change: &Change<'_>) -> io::Result<()> {
        let mut out = Vec::with_capacity(CHANGE_BYTES_MAX + change.path.len());
        put_bytes(&mut out, change.path);
        match &change.action {
            Action::Add(node) => put_node(&mut out, node),
            Action::HardLink(target) => put_tagged(&mut out, b'h', target),
            Action::Whiteout(name) => put_tagged(&mut out, b'w', name),
            Action::Opaque => out.push(b'o'),
        }
        self.0.write_all(&out)
    }

    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.0.write_all(&self.0.crc().sum().to_le_bytes())?;
        self.0.flush()
    }
}

fn take_change<'a>(input: &mut &'a [u8]) -> Option<Change<'a>> {
    let path = take_bytes(input)?;
    let action = match take(input)? {
        [b'h'] => Action::HardLink(take_bytes(input)?.to_vec()),
        [b'w'] => Action::Whiteout(take_bytes(input)?.to_vec()),
        [b'o'] => Action::Opaque,
        [tag] => Action::Add(take_node(input, tag)?),
    };
    Some(Change { path, action })
}

fn put_node(out: &mut Vec<u8>, node: &Node) {
    match &node.kind {
        Kind::Directory(_) => out.push(b'd'),
        Kind::File { content, size } => {
            out.push(b'f');
            out.extend(content.0);
            out.extend(size.to_le_bytes());
        }
        Kind::Symlink(target) => put_tagged(out, b'l', target),
        Kind::Fifo => out.push(b'p'),
        Kind::Device => out.push(b'c'),
    }

    out.extend(node.mode.to_le_bytes());
    out.extend(node.uid.to_le_bytes());
    out.extend(node.gid.to_le_bytes());
    out.extend(node.mtime.to_le_bytes());
    out.extend(node.capabilities.to_le_bytes());
}

fn take_node(input: &mut &[u8], tag: u8) -> Option<Node> {
    let kind = match tag {
        b'd' => Kind::Directory(BTreeMap::new()),
        b'f' => Kind::File { content: ContentHash(take(input)?), size: u64::from_le_bytes(take(input)?) },
        b'l' => Kind::Symlink(take_bytes(input)?.to_vec()),
        b'p' => Kind::Fifo,
        b'c' => Kind::Device,
        _ => return None,
    };

    Some(Node {
        kind,
        mode: u32::from_le_bytes(take(input)?),
        uid: u32::from_le_bytes(take(input)?),
        gid: u32::from_le_bytes(take(input)?),
        mtime: i64::from_le_bytes(take(input)?),
        capabilities: u64::from_le_bytes(take(input)?),
        links: 0,
    })
}

fn put_tagged(out: &mut Vec<u8>, tag: u8, bytes: &[u8]) {
    out.push(tag);
    put_bytes(out, bytes);
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    let length = u16::try_from(bytes.len()).expect("no path exceeds PATH_BYTES_MAX");
    out.extend(length.to_le_bytes());
    out.extend(bytes);
}

fn take_bytes<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u16::from_le_bytes(take(input)?);
    input.split_off(..usize::from(length))
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    input.split_off(..N)?.try_into().ok()
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum().to_le_bytes()
}
