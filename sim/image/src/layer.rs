//! Unpacks and verifies one layer, into a list of changes and staged file contents.
//!
//! The result does not depend on other layers, so images share it.

use std::collections::BTreeMap;
use std::io::Read;

use crate::archive::{Entry, skip_padding};
use crate::compression::decompress;
use crate::error::{Error, Result};
use crate::hash::{ContentHash, HashingReader};
use crate::limits::{ENTRIES_MAX, LAYER_BYTES_MAX, NAMES_BYTES_MAX};
use crate::path;
use crate::sparse::Content;
use crate::store::Writer;
use crate::tree::{Action, Change, Kind, Node};

const WHITEOUT_PREFIX: &[u8] = b".wh.";
const OPAQUE_WHITEOUT: &[u8] = b".wh..wh..opq";

/// `diff_id` is the hash that the blob must have after decompression.
pub(crate) fn unpack(blob: &mut dyn Read, diff_id: ContentHash, writer: &mut Writer) -> Result<Vec<Change>> {
    let mut limited = decompress(blob)?.take(LAYER_BYTES_MAX + 1);
    let mut tar = HashingReader::new(&mut limited);
    let mut unpacker = Unpacker { input: &mut tar, writer, content_bytes: 0 };
    let result = unpacker.changes().and_then(|changes| {
        tar.finish()?.verify(diff_id, "diff_id")?;
        Ok(changes)
    });

    // To the reader, the limit looks like a truncated archive.
    if limited.limit() == 0 {
        return Err(layer_too_large());
    }
    result
}

struct Unpacker<'a> {
    input: &'a mut dyn Read,
    writer: &'a mut Writer,
    content_bytes: u64,
}

impl Unpacker<'_> {
    fn changes(&mut self) -> Result<Vec<Change>> {
        let mut changes = Vec::new();
        let mut names_bytes = 0;

        while let Some(entry) = Entry::read(self.input)? {
            let path = path::normalize(&entry.path()?);
            names_bytes += path.len() + entry.link_target()?.len();
            if changes.len() == ENTRIES_MAX || names_bytes > NAMES_BYTES_MAX {
                let mebibytes = NAMES_BYTES_MAX >> 20;
                return Err(Error::too_large(format!("{ENTRIES_MAX} files with {mebibytes} MiB of names")));
            }

            let action = self.action(&entry).map_err(|error| error.at(path::quote(&path)))?;
            changes.push(whiteout(&path).unwrap_or(Change { path, action }));
        }
        Ok(changes)
    }

    fn action(&mut self, entry: &Entry) -> Result<Action> {
        let kind = match entry.header.entry_type().as_byte() {
            // Archives from before POSIX mark a directory only by its slash.
            b'0' if entry.path()?.ends_with(b"/") && entry.stored_size()? == 0 => {
                Kind::Directory(BTreeMap::new())
            }
            _ if entry.is_file() => self.file(entry)?,
            b'1' => return Ok(Action::HardLink(path::normalize(&entry.link_target()?))),
            b'2' => Kind::Symlink(entry.link_target()?),
            b'3' | b'4' => Kind::Device,
            b'5' => Kind::Directory(BTreeMap::new()),
            b'6' => Kind::Fifo,
            other => {
                return Err(Error::damaged(format!("unknown tar entry type `{}`", other.escape_ascii())));
            }
        };

        Ok(Action::Add(Node {
            // Linux has no other mode for symbolic links.
            mode: if matches!(kind, Kind::Symlink(_)) { 0o777 } else { entry.mode()? },
            kind,
            uid: entry.uid()?,
            gid: entry.gid()?,
            mtime: entry.mtime()?,
            links: 0,
            capabilities: entry.record("SCHILY.xattr.security.capability").map_or(0, permitted_capabilities),
        }))
    }

    fn file(&mut self, entry: &Entry) -> Result<Kind> {
        let mut data = Content::of(entry, self.input)?;
        let size = data.size;
        self.content_bytes = self.content_bytes.saturating_add(size);
        if self.content_bytes > LAYER_BYTES_MAX {
            return Err(layer_too_large());
        }

        let content = self.writer.stage(&mut data)?;
        skip_padding(self.input, entry.stored_size()?)?;
        Ok(Kind::File { content, size })
    }
}

fn whiteout(path: &[u8]) -> Option<Change> {
    let (parent, name) = path::split(path);
    let hidden = name.strip_prefix(WHITEOUT_PREFIX)?;
    let action = if name == OPAQUE_WHITEOUT { Action::Opaque } else { Action::Whiteout(hidden.to_vec()) };
    Some(Change { path: parent.to_vec(), action })
}

/// Decodes Linux's `vfs_cap_data`: a revision, then a permitted and an inheritable word for each 32 capabilities.
fn permitted_capabilities(xattr: &[u8]) -> u64 {
    let (words, _) = xattr.as_chunks();
    let word = |index: usize| words.get(index).map_or(0, |word| u64::from(u32::from_le_bytes(*word)));
    word(1) | word(3) << 32
}

fn layer_too_large() -> Error {
    Error::too_large(format!("{} GiB for an unpacked layer", LAYER_BYTES_MAX >> 30))
}
