//! The files of a driver.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use crate::error::Error;

/// One directory of files. The driver makes one call at a time, and assumes that only the two syncs make anything durable.
pub trait Disk: Send + 'static {
    /// Where the directory is, for error messages.
    fn path(&self) -> &Path;

    /// Reads a whole file. Fails with [`ErrorKind::NotFound`] if there is none.
    fn read(&mut self, name: &'static str) -> impl Future<Output = io::Result<Vec<u8>>> + Send;

    /// Writes all bytes at an offset, and creates the file if necessary. After an error, a part of them may have been written.
    fn write(
        &mut self,
        name: &'static str,
        offset: u64,
        bytes: Vec<u8>,
    ) -> impl Future<Output = io::Result<()>> + Send;

    /// Shortens a file.
    fn truncate(&mut self, name: &'static str, length: u64) -> impl Future<Output = io::Result<()>> + Send;

    /// Makes the contents and the length of a file durable.
    fn sync(&mut self, name: &'static str) -> impl Future<Output = io::Result<()>> + Send;

    /// Renames a file, and atomically replaces one that has the new name.
    fn rename(&mut self, from: &'static str, to: &'static str)
    -> impl Future<Output = io::Result<()>> + Send;

    /// Removes a file. Fails with [`ErrorKind::NotFound`] if there is none.
    fn remove(&mut self, name: &'static str) -> impl Future<Output = io::Result<()>> + Send;

    /// Makes the names in the directory durable.
    fn sync_directory(&mut self) -> impl Future<Output = io::Result<()>> + Send;
}

/// A directory of the real file system, which is locked against other processes while this value lives.
#[derive(Debug)]
pub struct Directory(Arc<Shared>);

/// A blocking call holds this too, so the lock outlives a call whose future was dropped.
#[derive(Debug)]
struct Shared {
    path: PathBuf,
    /// Files stay open, because `fsync` on a new file descriptor may not report an earlier writeback error.
    open: Mutex<OpenFiles>,
    _lock: File,
}

type OpenFiles = BTreeMap<&'static str, File>;

impl Directory {
    /// Opens a directory, and creates it if necessary.
    ///
    /// # Errors
    ///
    /// [`Error::Locked`] if another process has it open, and [`Error::Disk`] or [`Error::Sync`] for an error of the file system.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, Error> {
        let given = path.as_ref();
        let failed = |operation| move |error| Error::Disk { operation, path: given.to_owned(), error };

        fs::create_dir_all(given).map_err(failed("create"))?;
        let path = given.canonicalize().map_err(failed("open"))?;

        let lock = open_for_writing(&path.join("lock")).map_err(failed("write in"))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(Error::Locked(path)),
            Err(TryLockError::Error(error)) => return Err(failed("lock")(error)),
        }

        sync_ancestors(&path)?;
        Ok(Self(Arc::new(Shared { path, open: Mutex::default(), _lock: lock })))
    }

    async fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Path, &mut OpenFiles) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let shared = Arc::clone(&self.0);
        let locked_call =
            move || call(&shared.path, &mut shared.open.lock().unwrap_or_else(PoisonError::into_inner));
        tokio::task::spawn_blocking(locked_call).await?
    }

    async fn with_file(
        &self,
        name: &'static str,
        call: impl FnOnce(&File) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        self.blocking(move |directory, open| {
            if !open.contains_key(name) {
                open.insert(name, open_for_writing(&directory.join(name))?);
            }
            call(&open[name])
        })
        .await
    }
}

impl Disk for Directory {
    fn path(&self) -> &Path {
        &self.0.path
    }

    async fn read(&mut self, name: &'static str) -> io::Result<Vec<u8>> {
        self.blocking(move |directory, _| fs::read(directory.join(name))).await
    }

    async fn write(&mut self, name: &'static str, offset: u64, bytes: Vec<u8>) -> io::Result<()> {
        self.with_file(name, move |mut file| {
            file.seek(SeekFrom::Start(offset))?;
            file.write_all(&bytes)
        })
        .await
    }

    async fn truncate(&mut self, name: &'static str, length: u64) -> io::Result<()> {
        self.with_file(name, move |file| file.set_len(length)).await
    }

    async fn sync(&mut self, name: &'static str) -> io::Result<()> {
        self.with_file(name, File::sync_all).await
    }

    async fn rename(&mut self, from: &'static str, to: &'static str) -> io::Result<()> {
        self.blocking(move |directory, open| {
            open.remove(from);
            open.remove(to);
            fs::rename(directory.join(from), directory.join(to))
        })
        .await
    }

    async fn remove(&mut self, name: &'static str) -> io::Result<()> {
        self.blocking(move |directory, open| {
            open.remove(name);
            fs::remove_file(directory.join(name))
        })
        .await
    }

    async fn sync_directory(&mut self) -> io::Result<()> {
        self.blocking(|directory, _| sync_directory(directory)).await
    }
}

fn open_for_writing(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(false).open(path)
}

/// An earlier process may have created the directory and crashed before this, so every start does it.
fn sync_ancestors(path: &Path) -> Result<(), Error> {
    // We cannot have created a directory in one that we may not open, or on a file system that has no sync.
    const NOT_OURS: [ErrorKind; 3] =
        [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem, ErrorKind::InvalidInput];

    for ancestor in path.ancestors().skip(1) {
        match sync_directory(ancestor) {
            Ok(()) => {}
            Err(error) if NOT_OURS.contains(&error.kind()) => break,
            Err(error) => return Err(Error::Sync { path: ancestor.to_owned(), error }),
        }
    }
    Ok(())
}

/// The standard library cannot open a directory on Windows.
fn sync_directory(path: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(path)?.sync_all() } else { Ok(()) }
}
