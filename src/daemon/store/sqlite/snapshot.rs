//! Reads an SQLite file, which a node may be using, without changing or creating any file.
//!
//! An ordinary read-only connection creates a `-wal` and a `-shm`, and writes to the latter. [`Access`] avoids both.
//!
//! Absent: the node's lock, so that a backup never keeps a node from starting. Also use within a node's own process, where closing a
//! file descriptor would release the node's POSIX locks.

use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use firedrill_runtime::{StoreError, refusal};
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection};
use sqlx::{ConnectOptions as _, Connection as _};

use super::claim::{beside, refuse_orphaned_wal};
use super::file::{advice, code, result_code};
use super::stamp::MainFile;
use super::wal;

/// What to do about a file that SQLite cannot read.
pub(in crate::store) const IF_DAMAGED: &str = "if it is a backup, copy it again or use another; if it is a store, keep it with its -wal, and see docs/cluster/recovery.md";

/// How a file is opened, which depends on the files beside it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    /// A running or killed node has a log and its index. SQLite's locks protect the snapshot.
    Shared,
    /// A log without an index, as in a copy. The index is built in memory, without locks.
    LogOnly,
    /// A backup, or the file of a stopped node. It is read without locks.
    FileOnly,
}

impl Access {
    fn of(path: &Path) -> io::Result<Self> {
        let log = beside(path, "-wal");
        if !log.try_exists()? {
            return Ok(Self::FileOnly);
        }
        if beside(path, "-shm").try_exists()? {
            return Ok(Self::Shared);
        }

        // With `LogOnly`, SQLite would delete a log that has nothing to copy into the file.
        let has_commits = wal::stamps(fs::File::open(log)?)?.is_some();
        Ok(if has_commits { Self::LogOnly } else { Self::FileOnly })
    }

    async fn connect(self, path: &Path) -> Result<SqliteConnection, sqlx::Error> {
        let parameter = match self {
            Self::Shared => "readonly_shm=1",
            Self::LogOnly if cfg!(windows) => "vfs=win32-none",
            Self::LogOnly => "vfs=unix-none",
            Self::FileOnly => "immutable=1",
        };
        let name = percent_encode(path.as_os_str().as_encoded_bytes(), NON_ALPHANUMERIC);

        let mut options =
            SqliteConnectOptions::new().filename(format!("file:{name}?{parameter}")).read_only(true);
        if self == Self::LogOnly {
            options = options.pragma("locking_mode", "EXCLUSIVE");
        }

        // Slow statements are expected here, and sqlx would warn of each.
        options.disable_statement_logging().connect().await
    }
}

/// A read transaction on a file.
pub(in crate::store) struct Snapshot {
    pub(in crate::store) connection: SqliteConnection,
    path: PathBuf,
    access: Access,
    modified: [Option<SystemTime>; 2],
    /// Its file descriptor has to outlive the connection.
    main: MainFile,
}

impl Snapshot {
    pub(in crate::store) async fn open(path: &Path) -> Result<Self, StoreError> {
        let unreadable =
            |why| StoreError(format!("{}; check its path, and the user", refusal::reading(path, &why)));

        // A symbolic link has its log beside its target.
        let path = path.canonicalize().map_err(unreadable)?;
        refuse_orphaned_wal(&path)?;

        let modified = modification_times(&path);
        let access = Access::of(&path).map_err(unreadable)?;
        if let Some(defect) = defect(&path, access).map_err(unreadable)? {
            return Err(StoreError(format!("{} {defect}: check its path; {IF_DAMAGED}", path.display())));
        }

        let main = MainFile::open(&path, beside(&path, "-wal")).map_err(unreadable)?;
        let connection = access.connect(&path).await.map_err(|why| cannot_read(&path, &why))?;
        let mut snapshot = Self { connection, path, access, modified, main };

        if let Err(why) = snapshot.begin().await {
            snapshot.close().await?;
            return Err(why);
        }
        Ok(snapshot)
    }

    async fn begin(&mut self) -> Result<(), StoreError> {
        // The first read fixes the snapshot. It can fail because of a foreign log, which is then the better explanation.
        let begun =
            sqlx::query("BEGIN; SELECT count(*) FROM sqlite_master").execute(&mut self.connection).await;

        // A running node may restart its log while we read it, but only once during our transaction.
        for _ in 0..2 {
            if !self.has_foreign_log().await? {
                return begun.map(drop).map_err(|why| cannot_read(&self.path, &why));
            }
        }
        Err(StoreError(format!(
            "{0}-wal was not written for this {0}: put the log's own database back, or move the -wal and -shm files away",
            self.path.display()
        )))
    }

    async fn has_foreign_log(&mut self) -> Result<bool, StoreError> {
        if self.access == Access::FileOnly {
            return Ok(false);
        }

        let log = beside(&self.path, "-wal");
        match fs::File::open(&log).and_then(wal::stamps) {
            Ok(Some(stamps)) => Ok(self.main.rejects(&stamps, Some(&mut self.connection)).await),
            Ok(None) => Ok(false),
            Err(why) => Err(StoreError(refusal::reading(&log, &why))),
        }
    }

    /// Fails if what was read may mix two states of the file. The caller must then discard its results.
    pub(in crate::store) async fn close(self) -> Result<(), StoreError> {
        let _nothing_was_written = self.connection.close().await;

        if self.access != Access::Shared && modification_times(&self.path) != self.modified {
            return Err(StoreError(format!(
                "{} changed while it was read, probably because a node started on it: run the command again",
                self.path.display()
            )));
        }
        Ok(())
    }
}

fn modification_times(path: &Path) -> [Option<SystemTime>; 2] {
    ["", "-wal"].map(|suffix| beside(path, suffix).metadata().and_then(|file| file.modified()).ok())
}

/// Finds what SQLite would accept: it takes an empty file for a database, and fills a partial page with zeros.
fn defect(path: &Path, access: Access) -> io::Result<Option<&'static str>> {
    const MAGIC: &[u8] = b"SQLite format 3\0";

    let metadata = path.metadata()?;
    if !metadata.is_file() {
        return Ok(Some("is not a regular file"));
    }

    let mut header = Vec::new();
    fs::File::open(path)?.take(MAGIC.len() as u64 + 2).read_to_end(&mut header)?;
    let page_bytes = match header.strip_prefix(MAGIC) {
        Some([0, 1]) => 65_536,
        Some(&[high, low]) => u64::from(u16::from_be_bytes([high, low])),
        _ if header.is_empty() => return Ok(Some("is empty")),
        _ if header.starts_with(b"PGDMP") => {
            return Ok(Some("is a PostgreSQL dump, which must be restored to be verified"));
        }
        _ => return Ok(Some("is not an SQLite file")),
    };

    // A log can complete a page that a checkpoint has only begun to write.
    if access == Access::FileOnly && !metadata.len().is_multiple_of(page_bytes) {
        return Ok(Some("is truncated"));
    }
    if beside(path, "-journal").metadata().is_ok_and(|journal| journal.len() > 0) {
        return Ok(Some("has an unfinished transaction in its -journal file"));
    }
    Ok(None)
}

fn cannot_read(path: &Path, why: &sqlx::Error) -> StoreError {
    let said = why.as_database_error().map_or_else(|| why.to_string(), |said| said.message().to_owned());
    let is_damaged = matches!(result_code(why), Some(code::CORRUPT | code::NOT_A_DATABASE));
    let what_to_do = if is_damaged { IF_DAMAGED } else { advice(why) };
    StoreError(format!("cannot read {}: {said}; {what_to_do}", path.display()))
}
