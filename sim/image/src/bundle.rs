//! Random access to the manifests and blobs of a source: a directory, or an uncompressed tar archive.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Take};
use std::path::{Path, PathBuf};

use crate::archive::{BLOCK_BYTES, Entry};
use crate::error::{Error, Result};
use crate::limits::{MEMBERS_BYTES_MAX, SYMLINKS_MAX};
use crate::path;

/// The memory for a member apart from its names: its share of the map, and the allocator's overhead.
const MEMBER_BYTES: usize = 192;

pub(crate) struct Bundle {
    path: PathBuf,
    /// `None` for a directory.
    members: Option<BTreeMap<Vec<u8>, Member>>,
}

enum Member {
    File {
        offset: u64,
        size: u64,
    },
    /// `docker save` stores a repeated layer as a link to the first.
    Link(Vec<u8>),
}

impl Bundle {
    pub(crate) fn at(path: &Path) -> Result<Self> {
        let members = if path.is_dir() { None } else { Some(list_members(path)?) };
        Ok(Self { path: path.to_owned(), members })
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        match &self.members {
            Some(members) => members.contains_key(&path::normalize(name.as_bytes())),
            None => self.file_path(name).is_file(),
        }
    }

    /// Opens a file. The reader's limit is its size.
    pub(crate) fn open(&self, name: &str) -> Result<Take<File>> {
        let missing = || Error::damaged(format!("{} is missing", path::quote(name.as_bytes())));
        if !self.contains(name) {
            return Err(missing());
        }
        let Some(members) = &self.members else { return open_at(&self.file_path(name), 0) };

        let mut name = &path::normalize(name.as_bytes());
        for _ in 0..SYMLINKS_MAX {
            match members.get(name).ok_or_else(missing)? {
                Member::File { offset, size } => {
                    return Ok(open_at(&self.path, *offset)?.into_inner().take(*size));
                }
                Member::Link(target) => name = target,
            }
        }
        Err(missing())
    }

    fn file_path(&self, name: &str) -> PathBuf {
        self.path.join(&*String::from_utf8_lossy(&path::normalize(name.as_bytes())))
    }
}

fn open_at(path: &Path, offset: u64) -> Result<Take<File>> {
    let unreadable = |why| Error::unreadable(path, why);
    let mut file = File::open(path).map_err(unreadable)?;
    let size = file.metadata().map_err(unreadable)?.len();
    file.seek(SeekFrom::Start(offset)).map_err(unreadable)?;
    Ok(file.take(size.saturating_sub(offset)))
}

/// Reads only the headers of an archive.
fn list_members(archive: &Path) -> Result<BTreeMap<Vec<u8>, Member>> {
    let unreadable = |why| Error::unreadable(archive, why);
    let mut file = File::open(archive).map_err(unreadable)?;
    let length = file.metadata().map_err(unreadable)?.len();
    let mut members = BTreeMap::new();
    let mut members_bytes = 0;

    while let Some(entry) = Entry::read(&mut file)? {
        let name = path::normalize(&entry.path()?);
        let offset = file.stream_position().map_err(unreadable)?;
        let size = entry.stored_size()?;
        if offset.saturating_add(size) > length {
            return Err(Error::damaged(format!("the archive ends inside {}", path::quote(&name))));
        }

        let kind = entry.header.entry_type();
        if entry.is_file() {
            members_bytes += MEMBER_BYTES + name.len();
            members.insert(name, Member::File { offset, size });
        } else if kind.is_symlink() || kind.is_hard_link() {
            let base = if kind.is_symlink() { path::split(&name).0 } else { b"" };
            let target = path::normalize(&[base, &entry.link_target()?].join(&b'/'));
            members_bytes += MEMBER_BYTES + name.len() + target.len();
            members.insert(name, Member::Link(target));
        }
        if members_bytes > MEMBERS_BYTES_MAX {
            let limit =
                format!("{} MiB of memory for the list of an archive's files", MEMBERS_BYTES_MAX >> 20);
            return Err(Error::too_large(limit));
        }

        file.seek(SeekFrom::Start(offset + size.next_multiple_of(BLOCK_BYTES))).map_err(unreadable)?;
    }
    Ok(members)
}
