//! An open file, with blocking calls.

use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use firedrill::scenario::Operation;
use firedrill_world::crash::Moment;

use super::blocking::Metadata;
use crate::io::HostIo;
use crate::io::disk::Inode;

/// The error for a read or a write that the mode of a file does not allow.
const EBADF: i32 = 9;

/// As [`std::fs::File`]. A directory can be opened to sync it.
#[derive(Debug)]
pub struct File {
    pub(super) host: HostIo,
    inode: Inode,
    /// As it was opened. Breakpoints match this.
    path: PathBuf,
    options: OpenOptions,
    /// Clones share it.
    cursor: Arc<AtomicU64>,
}

/// As [`std::fs::OpenOptions`].
#[derive(Debug, Clone, Default)]
pub struct OpenOptions {
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
}

impl OpenOptions {
    /// All options are off.
    pub fn new() -> Self {
        Self::default()
    }

    /// Allows reads.
    pub const fn read(&mut self, read: bool) -> &mut Self {
        self.read = read;
        self
    }

    /// Allows writes.
    pub const fn write(&mut self, write: bool) -> &mut Self {
        self.write = write;
        self
    }

    /// Allows writes, and puts each at the end of the file.
    pub const fn append(&mut self, append: bool) -> &mut Self {
        self.append = append;
        self
    }

    /// Empties a file that exists.
    pub const fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.truncate = truncate;
        self
    }

    /// Creates the file if it is missing.
    pub const fn create(&mut self, create: bool) -> &mut Self {
        self.create = create;
        self
    }

    /// Creates the file, and fails if it exists.
    pub const fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.create_new = create_new;
        self
    }

    /// Opens a file on the disk of the running host.
    pub fn open<P: AsRef<Path>>(&self, path: P) -> io::Result<File> {
        let path = path.as_ref();
        let changes = self.truncate || self.create || self.create_new;
        let is_contradictory = self.append && self.truncate && !self.create_new;
        if is_contradictory || !self.may_write() && (changes || !self.read) {
            return Err(ErrorKind::InvalidInput.into());
        }

        let host = super::host();
        let inode = match host.on_disk(|disk| disk.find(path))? {
            Some(_) if self.create_new => return Err(ErrorKind::AlreadyExists.into()),
            Some(inode) => self.reuse(&host, inode, path)?,
            None if self.create || self.create_new => {
                host.allocate()?;
                let inode = host.on_disk(|disk| disk.create(path, false))?;
                report(&host, Operation::Create, path);
                inode
            }
            None => return Err(ErrorKind::NotFound.into()),
        };
        Ok(File { host, inode, path: path.to_owned(), options: self.clone(), cursor: Arc::default() })
    }

    fn reuse(&self, host: &HostIo, inode: Inode, path: &Path) -> io::Result<Inode> {
        if self.may_write() {
            host.on_disk(|disk| disk.bytes(inode).map(drop))?;
        }

        if self.truncate {
            host.on_disk(|disk| disk.set_length(inode, 0))?;
            report(host, Operation::Truncate, path);
        }
        Ok(inode)
    }

    const fn may_write(&self) -> bool {
        self.write || self.append
    }
}

pub(super) fn report(host: &HostIo, operation: Operation, path: &Path) {
    host.report(operation, || path.to_string_lossy().into_owned());
}

impl File {
    /// Opens a file for reading.
    pub fn open<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().read(true).open(path)
    }

    /// Opens a file for writing. It is created, or emptied.
    pub fn create<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path)
    }

    /// Creates a file for reading and writing, and fails if it exists.
    pub fn create_new<P: AsRef<Path>>(path: P) -> io::Result<Self> {
        Self::options().read(true).write(true).create_new(true).open(path)
    }

    /// The same as [`OpenOptions::new`].
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Makes the contents durable. The name of a new file needs a sync of its directory.
    pub fn sync_all(&self) -> io::Result<()> {
        let began = self.begin_sync()?;
        self.finish_sync(began)
    }

    /// The same as [`sync_all`](Self::sync_all), since the length is the only metadata.
    pub fn sync_data(&self) -> io::Result<()> {
        self.sync_all()
    }

    /// A breakpoint at a sync comes before its effect.
    pub(super) fn begin_sync(&self) -> io::Result<Moment> {
        let began = self.host.on_disk(|disk| Ok(disk.tick()))?;
        report(&self.host, Operation::Sync, &self.path);
        Ok(began)
    }

    pub(super) fn finish_sync(&self, began: Moment) -> io::Result<()> {
        self.host.sync(self.inode, began)
    }

    /// Truncates the file, or extends it with zeros.
    pub fn set_len(&self, size: u64) -> io::Result<()> {
        if !self.options.may_write() {
            return Err(ErrorKind::InvalidInput.into());
        }

        self.host.on_disk(|disk| disk.set_length(self.inode, size))?;
        report(&self.host, Operation::Truncate, &self.path);
        Ok(())
    }

    /// Its length and type.
    pub fn metadata(&self) -> io::Result<Metadata> {
        self.host.on_disk(|disk| Ok(Metadata::of(disk, self.inode)))
    }

    /// Another handle with the same cursor.
    pub fn try_clone(&self) -> io::Result<Self> {
        let Self { host, inode, path, options, cursor } = self;
        Ok(Self {
            host: host.clone(),
            inode: *inode,
            path: path.clone(),
            options: options.clone(),
            cursor: cursor.clone(),
        })
    }

    pub(super) fn read_from(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if !self.options.read {
            return Err(io::Error::from_raw_os_error(EBADF));
        }

        self.host.on_disk(|disk| {
            let bytes = disk.bytes(self.inode)?;
            let mut rest =
                usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..)).unwrap_or_default();
            rest.read(buffer)
        })
    }

    /// Writes as many of the bytes as the disk has room for. As on Linux, a file that was opened to append ignores the offset.
    pub(super) fn write_to(&self, bytes: &[u8], offset: u64) -> io::Result<Written> {
        if !self.options.may_write() {
            return Err(io::Error::from_raw_os_error(EBADF));
        }
        if bytes.is_empty() {
            return Ok(Written { count: 0, end: offset });
        }

        let length = self.metadata()?.len();
        let offset = if self.options.append { length } else { offset };
        let mut end = offset.saturating_add(bytes.len() as u64);
        if end > length {
            end = self.host.allocate_until(self.inode, length.max(offset)..end)?;
        }

        let count = usize::try_from(end - offset).expect("it is at most the number of bytes");
        self.host.on_disk(|disk| disk.write(self.inode, offset, &bytes[..count]))?;
        report(&self.host, Operation::Write, &self.path);
        Ok(Written { count, end })
    }
}

/// The result of one write.
pub(super) struct Written {
    pub(super) count: usize,
    /// The offset behind its last byte.
    end: u64,
}

impl Read for &File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.read_from(buffer, self.cursor.load(Relaxed))?;
        self.cursor.fetch_add(count as u64, Relaxed);
        Ok(count)
    }
}

impl Write for &File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Written { count, end } = self.write_to(bytes, self.cursor.load(Relaxed))?;
        self.cursor.store(end, Relaxed);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for &File {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        let target = match position {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(offset) => self.metadata()?.len().checked_add_signed(offset),
            SeekFrom::Current(offset) => self.cursor.load(Relaxed).checked_add_signed(offset),
        };

        let target = target.ok_or(ErrorKind::InvalidInput)?;
        self.cursor.store(target, Relaxed);
        Ok(target)
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&*self).read(buffer)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (&*self).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for File {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        (&*self).seek(position)
    }
}

#[cfg(unix)]
impl std::os::unix::fs::FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.read_from(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.write_to(bytes, offset).map(|written| written.count)
    }
}
