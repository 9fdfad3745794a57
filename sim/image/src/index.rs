//! The cached form of a layer's changes. It is binary, because names are bytes and every run reads all of it.
//!
//! Each change is a path, a tag and the fields for that tag, little-endian. A CRC-32 ends the file. Any change to this format needs
//! a new `store::VERSION`.

use std::collections::BTreeMap;

use crate::hash::ContentHash;
use crate::tree::{Action, Change, Kind, Node};

pub(crate) fn encode(diff_id: ContentHash, changes: &[Change]) -> Vec<u8> {
    let mut out = diff_id.0.to_vec();
    for change in changes {
        put_bytes(&mut out, &change.path);
        match &change.action {
            Action::Add(node) => put_node(&mut out, node),
            Action::HardLink(target) => put_tagged(&mut out, b'h', target),
            Action::Whiteout(name) => put_tagged(&mut out, b'w', name),
            Action::Opaque => out.push(b'o'),
        }
    }

    out.extend(checksum(&out));
    out
}

/// Returns `None` if the file is damaged, or belongs to another layer.
pub(crate) fn decode(diff_id: ContentHash, file: &[u8]) -> Option<Vec<Change>> {
    let (body, recorded) = file.split_last_chunk()?;
    if checksum(body) != *recorded {
        return None;
    }

    let input = &mut body.strip_prefix(&diff_id.0)?;
    let mut changes = Vec::new();
    while !input.is_empty() {
        let path = take_bytes(input)?;
        let action = match take(input)? {
            [b'h'] => Action::HardLink(take_bytes(input)?),
            [b'w'] => Action::Whiteout(take_bytes(input)?),
            [b'o'] => Action::Opaque,
            [tag] => Action::Add(take_node(input, tag)?),
        };
        changes.push(Change { path, action });
    }
    Some(changes)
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
        b'l' => Kind::Symlink(take_bytes(input)?),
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

fn take_bytes(input: &mut &[u8]) -> Option<Vec<u8>> {
    let length = u16::from_le_bytes(take(input)?);
    Some(input.split_off(..usize::from(length))?.to_vec())
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    input.split_off(..N)?.try_into().ok()
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum().to_le_bytes()
}
