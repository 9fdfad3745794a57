//! Keeps a write-ahead log away from a database file that it was not written for.
//!
//! SQLite applies any valid log that it finds beside a database. If an operator has put another file there, even an older copy of
//! the same one, that destroys the file. So every transaction replaces a random *stamp*, and notes the previous one. A log belongs
//! to a file if it mentions the file's stamp: the file is then the state before the log, or a checkpoint of it.
//!
//! Spec: docs/cluster/recovery.md, A leftover log.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use sqlx::Connection as _;
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection};
use tokio::sync::Mutex;

use super::wal::{self, Stamp, TAG, Tail};
use crate::store::sql::Sql;

/// Begins a transaction that writes.
pub(in crate::store) const BEGIN_WRITE: &str =
    "BEGIN IMMEDIATE; UPDATE file_stamp SET commits = commits + 1, previous = latest, latest = randomblob(8)";

/// Stands for the stamp of a file that has none yet.
const UNSTAMPED: Stamp = [0; 8];

/// Marks the file as opened by this process, in a transaction that began with [`BEGIN_WRITE`]. Returns the id of this run.
pub(super) async fn begin_run(transaction: &mut SqliteConnection) -> Result<i64, sqlx::Error> {
    const UPSERT: &str = "INSERT INTO file_stamp VALUES (1, random(), 0, $1, $2, randomblob(8)) \
                          ON CONFLICT DO UPDATE SET run = excluded.run, commits = 0 RETURNING run";
    sqlx::query_scalar(UPSERT).bind(&TAG[..]).bind(&UNSTAMPED[..]).fetch_one(transaction).await
}

/// What identifies the content of a database.
#[derive(Debug, Default)]
struct Content {
    ledger: Option<i64>,
    has_money: bool,
    /// The bytes of the file that hold the table `file_stamp`, if it has one.
    stamp_page: Option<Range<u64>>,
    stamp: Option<StampRow>,
}

#[derive(Debug)]
struct StampRow {
    run: i64,
    commits: i64,
}

impl Content {
    /// Reads a database of any release.
    async fn read(connection: &mut SqliteConnection) -> Result<Self, sqlx::Error> {
        let tables: Vec<String> =
            sqlx::query_scalar(<SqliteConnection as Sql>::TABLES).fetch_all(&mut *connection).await?;
        let has_table = |name: &str| tables.iter().any(|table| table == name);

        let mut content = Self::default();
        if has_table("sealed") {
            content.ledger =
                sqlx::query_scalar("SELECT id FROM sealed").fetch_optional(&mut *connection).await?;
        }
        if has_table("accounts") {
            content.has_money = sqlx::query_scalar("SELECT EXISTS (SELECT 1 FROM accounts)")
                .fetch_one(&mut *connection)
                .await?;
        }
        if has_table("file_stamp") {
            const PAGE: &str =
                "SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = 'file_stamp'";
            let (number, size): (u64, u64) = sqlx::query_as(PAGE).fetch_one(&mut *connection).await?;
            content.stamp_page = Some(number.saturating_sub(1) * size..number * size);

            let row = sqlx::query_as("SELECT run, commits FROM file_stamp WHERE tag = $1")
                .bind(&TAG[..])
                .fetch_optional(connection)
                .await?;
            content.stamp = row.map(|(run, commits)| StampRow { run, commits });
        }
        Ok(content)
    }
}

/// The database file by itself, without its log.
#[derive(Debug)]
pub(super) struct MainFile {
    path: PathBuf,
    log: PathBuf,
    seen: Mutex<Seen>,
    is_overwritten: AtomicBool,
}

#[derive(Debug)]
struct Seen {
    /// It stays open, because closing any file descriptor of a database releases SQLite's POSIX locks on it.
    file: fs::File,
    /// The id of this process's run, once it has begun.
    run: Option<i64>,
    /// How many commits of this run the file had. None until a checkpoint has brought the first.
    commits: Option<i64>,
    /// The modification time at which the file was last found right.
    modified: Option<SystemTime>,
    log: Tail,
}

impl Seen {
    /// A backup made by `VACUUM INTO` has the stamp of its original, but other pages. It is never in WAL mode.
    fn is_in_wal_mode(&mut self) -> bool {
        const READ_VERSION: usize = 19;

        let mut header = [0; READ_VERSION + 1];
        let read = self.file.rewind().and_then(|()| self.file.read_exact(&mut header));
        read.is_ok() && header[READ_VERSION] == 2
    }

    /// Reads the latest stamp from the bytes of its page.
    ///
    /// A power loss in a checkpoint can tear that page, so that its header points to the wrong place for the row, and SQLite finds
    /// none. The stamps always lie in the last sector, which is whole.
    fn stamp_in(&mut self, page: &Range<u64>) -> Option<Stamp> {
        let mut bytes = vec![0; usize::try_from(page.end - page.start).ok()?];
        self.file.seek(SeekFrom::Start(page.start)).ok()?;
        self.file.read_exact(&mut bytes).ok()?;

        wal::stamps_in(&bytes).map(|[_previous, latest]| latest)
    }
}

impl MainFile {
    pub(super) fn open(path: &Path, log: PathBuf) -> io::Result<Self> {
        let seen = Seen {
            file: fs::File::open(path)?,
            run: None,
            commits: None,
            modified: None,
            log: Tail::default(),
        };
        Ok(Self {
            path: path.to_owned(),
            log,
            seen: Mutex::new(seen),
            is_overwritten: AtomicBool::new(false),
        })
    }

    async fn connect(&self) -> Option<SqliteConnection> {
        // An immutable database is read without its log, and without locks.
        let options = SqliteConnectOptions::new().filename(&self.path).read_only(true).immutable(true);
        SqliteConnection::connect_with(&options).await.ok()
    }

    /// None if the file cannot be read without its log, as in the middle of a checkpoint.
    async fn content(&self) -> Option<Content> {
        let mut connection = self.connect().await?;

        let content = Content::read(&mut connection).await;
        let _nothing_was_written = connection.close().await;
        content.ok()
    }

    /// Whether the file passes SQLite's check without its log. This reads the whole file, so it is done only before a refusal.
    async fn is_intact(&self) -> bool {
        let Some(mut connection) = self.connect().await else { return false };

        let health =
            sqlx::query_scalar::<_, String>("PRAGMA quick_check(1)").fetch_one(&mut connection).await;
        let _nothing_was_written = connection.close().await;
        health.is_ok_and(|health| health == "ok")
    }

    /// `VACUUM` moves tables to other pages. A checkpoint that a reader or a crash cuts short then leaves a file whose schema points
    /// to the wrong pages, and which can still be read without an error.
    fn may_be_partly_vacuumed(&self) -> bool {
        fs::File::open(&self.log).and_then(wal::has_every_page).unwrap_or(false)
    }

    /// Whether such a checkpoint explains a wrong stamp.
    async fn is_stamp_displaced(&self, content: &Content) -> bool {
        let lacks_row = content.stamp_page.is_some() && content.stamp.is_none();
        self.may_be_partly_vacuumed() && (lacks_row || !self.is_intact().await)
    }

    /// Whether a log with these stamps was written for another file. `with_log` is a read-only connection, if one could be opened.
    pub(super) async fn rejects(
        &self,
        log: &BTreeSet<Stamp>,
        with_log: Option<&mut SqliteConnection>,
    ) -> bool {
        // A file that is not intact by itself needs its log.
        let Some(alone) = self.content().await else { return false };

        let stamp = match &alone.stamp_page {
            Some(page) => self.seen.lock().await.stamp_in(page).unwrap_or(UNSTAMPED),
            None => UNSTAMPED,
        };
        let lacks_stamp = !log.is_empty() && !log.contains(&stamp) && !self.is_stamp_displaced(&alone).await;
        if lacks_stamp || !self.seen.lock().await.is_in_wal_mode() {
            return true;
        }

        // Earlier releases and other programs write no stamps. Their logs must at least not replace the ledger.
        let Some(with_log) = with_log else { return false };
        let replaces_ledger = Content::read(with_log).await.is_ok_and(|combined| match alone.ledger {
            Some(id) => combined.ledger != Some(id),
            None => alone.has_money && !combined.has_money,
        });
        replaces_ledger && (!self.may_be_partly_vacuumed() || self.is_intact().await)
    }

    /// From now on, only checkpoints of this run may change the file.
    pub(super) async fn watch(&self, run: i64) {
        self.seen.lock().await.run = Some(run);
        self.look().await;
        self.note_commit().await;
    }

    /// Call it after a commit has succeeded, before another writer can begin. From then on, the log has to contain that commit.
    pub(super) async fn note_commit(&self) {
        let mut seen = self.seen.lock().await;
        let _has_no_log = fs::File::open(&self.log).and_then(|log| seen.log.advance(&log));
    }

    /// Drops the file and its log from the page cache, so that they read as the disk has them.
    ///
    /// After a failed sync, Linux marks the pages as clean, and never writes them. If SQLite recovered a transaction from those, it
    /// would append later ones behind a hole in the log, and a power loss would take them all.
    pub(super) async fn evict_cache(&self) {
        evict(&self.seen.lock().await.file);
        fs::File::open(&self.log).iter().for_each(evict);
    }

    /// Checks whether another database was copied over the file or its log. That keeps the inode, so SQLite does not notice it.
    pub(super) async fn look(&self) {
        let mut seen = self.seen.lock().await;
        if seen.run.is_none() {
            return;
        }

        // Between two checkpoints, an older copy differs only in its log. SQLite holds no locks on that file.
        if matches!(fs::File::open(&self.log).and_then(|log| seen.log.is_gone(&log)), Ok(true)) {
            seen.modified = None;
            return self.is_overwritten.store(true, Ordering::SeqCst);
        }

        let modified = seen.file.metadata().and_then(|file| file.modified()).ok();
        if modified == seen.modified {
            return;
        }
        let Some(content) = self.content().await else { return };

        let mut commits =
            content.stamp.as_ref().filter(|row| Some(row.run) == seen.run).map(|row| row.commits);
        if commits < seen.commits && self.is_stamp_displaced(&content).await {
            commits = seen.commits;
        }

        let is_overwritten = commits < seen.commits || !seen.is_in_wal_mode();
        self.is_overwritten.store(is_overwritten, Ordering::SeqCst);
        if is_overwritten {
            seen.modified = None;
        } else {
            seen.modified = modified;
            seen.commits = commits;
        }
    }

    /// The result of the last [`look`](Self::look).
    pub(super) fn is_overwritten(&self) -> bool {
        self.is_overwritten.load(Ordering::SeqCst)
    }
}

#[cfg(target_os = "linux")]
fn evict(file: &fs::File) {
    // Only a file system without a page cache refuses this advice.
    let _has_no_cache = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
}

#[cfg(not(target_os = "linux"))]
const fn evict(_: &fs::File) {}
