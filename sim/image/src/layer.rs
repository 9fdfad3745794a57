//! Unpacks and verifies one layer, and commits its index and file contents to the store.
//!
//! The result does not depend on other layers, so images share it.

use std::collections::BTreeMap;
use std::io::Read;

use crate::archive::{Entry, skip_padding};
use crate::compression::decompress;
use crate::error::{Error, Result};
use crate::hash::{ContentHash, HashingReader};
use crate::index::Encoder;
use crate::limits::LAYER_BYTES_MAX;
use crate::path;
use crate::sparse::Content;
use crate::store::Writer;
use crate::tree::{Action, Change, Kind, Node};
use crate::usage::Usage;

const WHITEOUT_PREFIX: &[u8] = b".wh.";
const OPAQUE_WHITEOUT: &[u8] = b".wh..wh..opq";

/// `diff_id` is the hash that the blob must have after decompression. The layer is added to `usage`, which has the lower layers.
pub(crate) fn unpack(
    blob: &mut dyn Read,
    diff_id: ContentHash,
    writer: &mut Writer,
    usage: &mut Usage,
) -> Result<()> {
    let (index_path, file) = writer.create("index")?;
    let mut index = writer.check(Encoder::new(diff_id, file))?;

    let mut limited = decompress(blob)?.take(LAYER_BYTES_MAX + 1);
    let mut tar = HashingReader::new(&mut limited);
    let mut unpacker = Unpacker { input: &mut tar, writer, usage, content_bytes: 0 };
    let result = unpacker.write_changes(&mut index).and_then(|()| tar.finish()?.verify(diff_id, "diff_id"));

    // To the reader, the limit looks like a truncated archive.
    if limited.limit() == 0 {
        return Err(layer_too_large());
    }
    result?;
    usage.decompressed_bytes += LAYER_BYTES_MAX + 1 - limited.limit();
    usage.check()?;

    writer.check(index.finish())?;
    writer.commit_layer(diff_id, &index_path)
}

struct Unpacker<'a> {
    input: &'a mut dyn Read,
    writer: &'a mut Writer,
    usage: &'a mut Usage,
    /// The files of this layer alone.
    content_bytes: u64,
}

impl Unpacker<'_> {
    fn write_changes(&mut self, index: &mut Encoder) -> Result<()> {
        while let Some(entry) = Entry::read(self.input)? {
            let path = path::normalize(&entry.path()?);
            let change = self.change(&entry, &path).map_err(|error| error.at(path::quote(&path)))?;
            self.writer.check(index.push(&change))?;
        }
        Ok(())
    }

    fn change<'p>(&mut self, entry: &Entry, path: &'p [u8]) -> Result<Change<'p>> {
        let change = match whiteout(path) {
            Some(change) => {
                // The index does not record a whiteout's content, so a stored copy would escape the limits.
                Content::of(entry, self.input)?.skip().map_err(Error::damaged)?;
                skip_padding(self.input, entry.stored_size()?)?;
                change
            }
            None => Change { path, action: self.action(entry)? },
        };

        self.usage.add_entry(&change);
        self.usage.check()?;
        Ok(change)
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
        self.usage.add_content(size);
        self.usage.check()?;

        let content = self.writer.stage(&mut data)?;
        skip_padding(self.input, entry.stored_size()?)?;
        Ok(Kind::File { content, size })
    }
}

fn whiteout(path: &[u8]) -> Option<Change<'_>> {
    let (parent, name) = path::split(path);
    let hidden = name.strip_prefix(WHITEOUT_PREFIX)?;
    let action = if name == OPAQUE_WHITEOUT { Action::Opaque } else { Action::Whiteout(hidden.to_vec()) };
    Some(Change { path: parent, action })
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
