//! The functions of `std::fs`, and what they return.

use std::ffi::OsString;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use firedrill::scenario::Operation;

use super::file::{File, report};
use super::host;
use crate::io::disk::{Disk, Inode};

/// The length and type of a file.
#[derive(Debug, Clone)]
pub struct Metadata {
    length: u64,
    file_type: FileType,
}

/// Tells a file from a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct FileType {
    is_directory: bool,
}

/// The entries of a directory, in the order of their names.
#[derive(Debug)]
pub struct ReadDir(std::vec::IntoIter<DirEntry>);

/// One entry of a directory.
#[derive(Debug)]
pub struct DirEntry {
    path: PathBuf,
    file_type: FileType,
}

impl Metadata {
    pub(super) fn of(disk: &Disk, inode: Inode) -> Self {
        let length = disk.bytes(inode).map_or(0, |bytes| bytes.len() as u64);
        Self { length, file_type: FileType { is_directory: disk.is_directory(inode) } }
    }

    /// In bytes.
    #[expect(clippy::len_without_is_empty, reason = "as in std")]
    pub const fn len(&self) -> u64 {
        self.length
    }

    /// Its type.
    pub const fn file_type(&self) -> FileType {
        self.file_type
    }

    /// Whether it is a directory.
    pub const fn is_dir(&self) -> bool {
        self.file_type.is_dir()
    }

    /// Whether it is a regular file.
    pub const fn is_file(&self) -> bool {
        self.file_type.is_file()
    }
}

impl FileType {
    /// Whether it is a directory.
    pub const fn is_dir(&self) -> bool {
        self.is_directory
    }

    /// Whether it is a regular file.
    pub const fn is_file(&self) -> bool {
        !self.is_directory
    }
}

impl Iterator for ReadDir {
    type Item = io::Result<DirEntry>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(Ok)
    }
}

impl DirEntry {
    /// The path of the directory, with the name of the entry.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// The name of the entry.
    pub fn file_name(&self) -> OsString {
        self.path.file_name().unwrap_or_default().to_owned()
    }

    /// Its length and type.
    pub fn metadata(&self) -> io::Result<Metadata> {
        metadata(&self.path)
    }

    /// Its type.
    pub const fn file_type(&self) -> io::Result<FileType> {
        Ok(self.file_type)
    }
}

/// Makes a change to the names on the disk, and reports it.
fn change(
    operation: Operation,
    path: &Path,
    call: impl FnOnce(&mut Disk) -> io::Result<()>,
) -> io::Result<()> {
    let host = host();
    host.on_disk(call)?;
    report(&host, operation, path);
    Ok(())
}

/// As [`std::fs::create_dir`].
pub fn create_dir<P: AsRef<Path>>(path: P) -> io::Result<()> {
    let path = path.as_ref();
    if host().on_disk(|disk| disk.find(path))?.is_none() {
        host().allocate()?;
    }
    change(Operation::Create, path, |disk| disk.create(path, true).map(drop))
}

/// As [`std::fs::create_dir_all`].
pub fn create_dir_all<P: AsRef<Path>>(path: P) -> io::Result<()> {
    missing_directories(path.as_ref())?.into_iter().try_for_each(create_dir)
}

/// The outermost comes first.
pub(super) fn missing_directories(path: &Path) -> io::Result<Vec<&Path>> {
    let mut missing = Vec::new();
    for ancestor in path.ancestors().filter(|ancestor| !ancestor.as_os_str().is_empty()) {
        match metadata(ancestor) {
            Ok(found) if found.is_dir() => break,
            Ok(_) => return Err(ErrorKind::AlreadyExists.into()),
            Err(error) if error.kind() == ErrorKind::NotFound => missing.insert(0, ancestor),
            Err(error) => return Err(error),
        }
    }
    Ok(missing)
}

/// As [`std::fs::remove_file`].
pub fn remove_file<P: AsRef<Path>>(path: P) -> io::Result<()> {
    let path = path.as_ref();
    change(Operation::Remove, path, |disk| disk.remove(path, false))
}

/// As [`std::fs::remove_dir`].
pub fn remove_dir<P: AsRef<Path>>(path: P) -> io::Result<()> {
    let path = path.as_ref();
    change(Operation::Remove, path, |disk| disk.remove(path, true))
}

/// As [`std::fs::remove_dir_all`].
pub fn remove_dir_all<P: AsRef<Path>>(path: P) -> io::Result<()> {
    for DirEntry { path, file_type } in read_dir(&path)?.0 {
        if file_type.is_dir() { remove_dir_all(path) } else { remove_file(path) }?;
    }
    remove_dir(path)
}

/// As [`std::fs::rename`]. It is atomic, and durable after a sync of either directory.
pub fn rename<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> io::Result<()> {
    change(Operation::Rename, to.as_ref(), |disk| disk.rename(from.as_ref(), to.as_ref()))
}

/// As [`std::fs::hard_link`].
pub fn hard_link<P: AsRef<Path>, Q: AsRef<Path>>(original: P, link: Q) -> io::Result<()> {
    change(Operation::Create, link.as_ref(), |disk| disk.link(original.as_ref(), link.as_ref()))
}

/// Makes the entries of a directory durable, like [`File::sync_all`] on that directory.
pub fn sync_dir<P: AsRef<Path>>(path: P) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// As [`std::fs::metadata`].
pub fn metadata<P: AsRef<Path>>(path: P) -> io::Result<Metadata> {
    let path = path.as_ref();
    host().on_disk(|disk| Ok(Metadata::of(disk, disk.lookup(path)?)))
}

/// Whether the path exists. As in turmoil, the result is a plain `bool`.
pub fn exists<P: AsRef<Path>>(path: P) -> bool {
    metadata(path).is_ok()
}

/// As [`std::fs::read_dir`].
pub fn read_dir<P: AsRef<Path>>(path: P) -> io::Result<ReadDir> {
    let path = path.as_ref();
    host().on_disk(|disk| {
        let directory = disk.lookup(path)?;
        if !disk.is_directory(directory) {
            return Err(ErrorKind::NotADirectory.into());
        }

        let entry = |(name, inode)| DirEntry {
            path: path.join(name),
            file_type: Metadata::of(disk, inode).file_type,
        };
        Ok(ReadDir(disk.list(directory).map(entry).collect::<Vec<_>>().into_iter()))
    })
}

/// As [`std::fs::read`].
pub fn read<P: AsRef<Path>>(path: P) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// As [`std::fs::read_to_string`].
pub fn read_to_string<P: AsRef<Path>>(path: P) -> io::Result<String> {
    io::read_to_string(File::open(path)?)
}

/// As [`std::fs::write`]. It does not sync.
pub fn write<P: AsRef<Path>, C: AsRef<[u8]>>(path: P, contents: C) -> io::Result<()> {
    File::create(path)?.write_all(contents.as_ref())
}

/// As [`std::fs::copy`].
pub fn copy<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> io::Result<u64> {
    let mut source = open_to_copy(from.as_ref())?;
    io::copy(&mut source, &mut File::create(to)?)
}

pub(super) fn open_to_copy(path: &Path) -> io::Result<File> {
    let file = File::open(path)?;
    if file.metadata()?.is_dir() { Err(ErrorKind::InvalidInput.into()) } else { Ok(file) }
}
