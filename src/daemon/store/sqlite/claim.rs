//! A file that belongs to one process alone, and stays the same file.
//!
//! The lock is on `<file>.lock`, next to the file to which the path leads, and ends with the process. It is not on the
//! database, because closing that would release SQLite's own locks. A file with several names is refused, because the
//! lock would cover only one of them.
//!
//! A file that is deleted or replaced while in use still accepts writes, which nobody ever finds again. So its
//! identity is recorded once it is open, and compared around every write.
//!
//! The files are readable for their owner only; SQLite gives its log the permissions of the database.

use std::fs::{File, Metadata, TryLockError};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use firedrill_runtime::{StoreError, refusal};
use tokio::sync::Mutex;

use super::stamp::MainFile;

/// A file under lock.
#[derive(Debug)]
pub(super) struct Claim {
    file: Noted,
    pub(super) main: MainFile,
    /// The queue of this process's connections that want to write.
    pub(super) turn: Arc<Mutex<()>>,
    lock: Noted,
    /// Held until this is dropped.
    held: File,
}

impl Drop for Claim {
    fn drop(&mut self) {
        // A child process that is being spawned shares the descriptor until its exec, and would keep the lock for that long.
        let _released_on_close = self.held.unlock();
    }
}

/// The identities of SQLite's log, and of its index.
#[derive(Debug)]
pub(super) struct Log {
    wal: Noted,
    shm: Noted,
}

/// A file's identity.
#[derive(Debug)]
struct Noted {
    path: PathBuf,
    identity: Identity,
}

impl Claim {
    /// Creates the file if it does not exist, follows links to it, and locks it.
    pub(super) fn on(path: &Path) -> Result<Self, StoreError> {
        refuse_orphaned_wal(path)?;
        let file = open(path)?;
        let found = file.metadata().map_err(|why| cannot_open(path, &why))?;
        let names = names_of(&found);
        if names > 1 {
            return Err(StoreError(format!(
                "{} is one file with {names} names (hard links), so it could be opened under each of them: keep only \
                 the name under which the node ran last, and give that in [store] url",
                path.display()
            )));
        }
        let path = path.canonicalize().map_err(|why| cannot_open(path, &why))?;
        // A symbolic link has its log beside its target.
        refuse_orphaned_wal(&path)?;
        warn_if_others_can_read(&path);
        let (held, lock) = lock(&path)?;
        refuse_foreign_journal(&path, found.len())?;

        let main = MainFile::open(&path, beside(&path, "-wal")).map_err(|why| cannot_open(&path, &why))?;
        let file = Noted { path, identity: Identity::of(&found) };
        Ok(Self { file, main, turn: Arc::default(), lock, held })
    }

    /// The path of the file, without links.
    pub(super) fn path(&self) -> &Path {
        &self.file.path
    }

    /// The identity of SQLite's log, once a connection is open. The log disappears with the last connection.
    pub(super) fn log(&self) -> io::Result<Log> {
        let noted = |suffix| {
            let path = beside(&self.file.path, suffix);
            std::fs::metadata(&path).map(|found| Noted { path, identity: Identity::of(&found) })
        };
        Ok(Log { wal: noted("-wal")?, shm: noted("-shm")? })
    }

    /// Whether the files are still the ones that were opened, including the log that a connection recorded.
    ///
    /// # Errors
    /// Which one is not, and what to do.
    pub(super) fn check(&self, log: Option<&Log>) -> Result<(), String> {
        const RESCUE: &str = "everything written to it would be lost: move it back. If it is gone, do not stop the node yet, \
                              which has the last copy open: on Linux, copy the file and its -wal from /proc/PID/fd to a new \
                              name, then stop the node, and give that name in [store] url";
        const RESTART: &str = "another process could open the store: move it back, or restart the node";
        const REINDEX: &str =
            "another program could discard the latest transactions: move it back, or restart the node";

        let logs = log.into_iter().flat_map(|log| [(&log.wal, RESCUE), (&log.shm, REINDEX)]);
        let files = [(&self.file, RESCUE)].into_iter().chain(logs);
        for (Noted { path, identity }, what_to_do) in files.chain([(&self.lock, RESTART)]) {
            if !std::fs::metadata(path).is_ok_and(|found| Identity::of(&found) == *identity) {
                return Err(format!(
                    "{} was removed or replaced while this process was using it, and {}",
                    path.display(),
                    what_to_do.replace("PID", &std::process::id().to_string())
                ));
            }
        }
        Ok(())
    }
}

/// SQLite deletes the write-ahead log of a missing or empty database. After a crash, that log is the only copy of the latest commits.
pub(in crate::store) fn refuse_orphaned_wal(path: &Path) -> Result<(), StoreError> {
    let has_data = |path: &Path| path.metadata().is_ok_and(|found| found.len() > 0);
    let wal = beside(path, "-wal");
    if !has_data(&wal) || has_data(path) {
        return Ok(());
    }

    Err(StoreError(format!(
        "{} is missing or empty, but {} may hold its latest transactions, and a new database would discard them: put back the file \
         that this log belongs to. To use a backup or a new database instead, move the -wal and -shm files away first",
        path.display(),
        wal.display()
    )))
}

/// A process that is killed while it creates a database can leave a rollback journal, by which SQLite truncates the file to nothing.
fn refuse_foreign_journal(path: &Path, length: u64) -> Result<(), StoreError> {
    const MAGIC: u32 = 0xd9d5_05f9;

    let journal = beside(path, "-journal");
    let mut header = [[0; 4]; 7];
    let read = File::open(&journal).and_then(|mut journal| journal.read_exact(header.as_flattened_mut()));
    let [magic, .., initial_pages, _sector_size, page_size] = header.map(u32::from_be_bytes);

    // A new database has one page when it switches to WAL mode.
    if read.is_ok() && magic == MAGIC && initial_pages == 0 && length > page_size.into() {
        return Err(StoreError(format!(
            "{} is left from the creation of another database, and SQLite would empty {}: move that journal away",
            journal.display(),
            path.display()
        )));
    }
    Ok(())
}

fn open(path: &Path) -> Result<File, StoreError> {
    let mut options = File::options();
    options.create(true).append(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path).map_err(|why| cannot_open(path, &why))
}

/// A file of an earlier version, or a log that was left next to it, may be readable for every user of the machine. Its
/// permissions may be intentional by now, so they stay.
#[cfg(unix)]
fn warn_if_others_can_read(path: &Path) {
    use std::os::unix::fs::PermissionsExt as _;
    const OTHERS: u32 = 0o007;
    let is_open =
        |path: &Path| std::fs::metadata(path).is_ok_and(|found| found.permissions().mode() & OTHERS != 0);
    if [path, &beside(path, "-wal"), &beside(path, "-shm")].into_iter().any(is_open) {
        tracing::warn!(
            file = %path.display(),
            "every user of this machine can read the store: remove that right with `chmod o= {0} {0}-*`",
            path.display()
        );
    }
}

#[cfg(not(unix))]
fn warn_if_others_can_read(_: &Path) {}

fn cannot_open(path: &Path, why: &io::Error) -> StoreError {
    StoreError(format!("{}; correct that, or the path in [store] url", refusal::writing(path, why)))
}

/// Locks the file beside `path`.
fn lock(path: &Path) -> Result<(File, Noted), StoreError> {
    let at = beside(path, ".lock");
    let file = open(&at)?;
    let found = file.metadata().map_err(|why| cannot_open(&at, &why))?;
    match file.try_lock() {
        Ok(()) => Ok((file, Noted { path: at, identity: Identity::of(&found) })),
        Err(TryLockError::WouldBlock) => Err(StoreError(format!(
            "{} is in use by another process: stop that process; if it is another node, give each its own file in [store] url",
            path.display()
        ))),
        Err(TryLockError::Error(why)) => Err(StoreError(format!(
            "{} cannot be locked: {}; move the store, with its -wal, to a local disk, and name it there in [store] url",
            at.display(),
            refusal::using(&why)
        ))),
    }
}

/// `path` with a suffix.
pub(super) fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// The identity of a file, whatever its name.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Identity {
    #[cfg(unix)]
    device_and_inode: (u64, u64),
}

impl Identity {
    #[cfg(unix)]
    fn of(file: &Metadata) -> Self {
        use std::os::unix::fs::MetadataExt as _;
        Self { device_and_inode: (file.dev(), file.ino()) }
    }

    /// Where files have no numbers, an open file cannot be deleted either.
    #[cfg(not(unix))]
    fn of(_: &Metadata) -> Self {
        Self {}
    }
}

/// How many names a file has.
#[cfg(unix)]
fn names_of(file: &Metadata) -> u64 {
    use std::os::unix::fs::MetadataExt as _;
    file.nlink()
}

/// How many names a file has.
#[cfg(not(unix))]
fn names_of(_: &Metadata) -> u64 {
    1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_descriptor_that_a_child_has_inherited_does_not_keep_the_lock() {
        let folder = std::env::temp_dir().join(format!("firedrill-claim-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();

        let claim = Claim::on(&folder.join("node.db")).unwrap();
        let _inherited = claim.held.try_clone().unwrap();
        drop(claim);

        Claim::on(&folder.join("node.db")).unwrap();
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
