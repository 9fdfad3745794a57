//! A node's SQLite file, readable with any SQLite tool.
//!
//! The journal is a write-ahead log and every commit is synced (`synchronous = FULL`). A full disk is reported at once: SQLite
//! notices it before it writes the record that commits. After any other failure, opening the file again settles which commits
//! the log holds.
//!
//! One node has the file to itself. Otherwise two nodes started in one folder would share the default file, and each
//! would call rows durable that only one disk holds. `Claim` prevents this.

mod claim;
mod file;
mod migrations;
mod moved;
mod snapshot;
mod stamp;
mod version;
mod wal;

use std::path::Path;
use std::time::Duration;

use firedrill_core::issuance::window::Calendar;
use firedrill_runtime::StoreError;
use sqlx::Row as _;
use sqlx::sqlite::SqliteConnection;
use tokio::sync::OwnedMutexGuard;

pub(super) use self::claim::refuse_orphaned_wal;
pub(super) use self::file::File;
use self::file::{RESTORE, advice, code, result_code};
pub(super) use self::migrations::MIGRATIONS;
pub(super) use self::moved::Moved;
pub(super) use self::snapshot::{IF_DAMAGED, Snapshot};
pub(super) use self::stamp::BEGIN_WRITE;
use super::columns::Failure;
use super::rows::{Database, Rows};
use super::seals::Seals;

/// The rows of one node in one file.
pub type Sqlite = Rows<File>;

impl Rows<File> {
    /// Opens the file, creates it if it does not exist, checks it, and updates its tables. Its rows belong to
    /// `calendar`.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong with which file, and what to do; the file is as it was.
    pub async fn open(path: &Path, calendar: Calendar) -> Result<Self, StoreError> {
        Self::on(File::open(path, Seals::default()).await?, calendar).await
    }

    /// Limits the file to this many pages, like a full disk: for tests of the contract.
    ///
    /// # Errors
    /// SQLite's error.
    #[doc(hidden)]
    pub async fn limit_pages(&mut self, pages: u32) -> Result<(), sqlx::Error> {
        let pragma = format!("PRAGMA max_page_count = {pages}");
        sqlx::query(sqlx::AssertSqlSafe(pragma)).execute(self.database.connection().await?).await.map(drop)
    }
}

impl Database for File {
    type Connection = SqliteConnection;
    const BEGIN: &'static str = BEGIN_WRITE;
    /// A disk may hang for as long as it likes: nobody else could tell what becomes of the write.
    const PATIENCE: Duration = Duration::MAX;

    fn name(&self) -> String {
        self.path().display().to_string()
    }

    fn check(&self) -> Result<(), String> {
        Self::check(self)
    }

    async fn connection(&mut self) -> Result<&mut SqliteConnection, sqlx::Error> {
        Self::connection(self).await
    }

    async fn turn_to_write(&self) -> Option<OwnedMutexGuard<()>> {
        Self::turn_to_write(self).await
    }

    async fn note_commit(&self) {
        Self::note_commit(self).await;
    }

    async fn disconnect(&mut self) {
        Self::disconnect(self).await;
    }

    fn is_refusal(&self, why: &sqlx::Error) -> bool {
        result_code(why) == Some(code::FULL)
    }

    /// Data that could not be synced may exist only in the system's cache, and be marked clean there: it is copied into
    /// the database and synced from there.
    async fn secure(&mut self) -> Result<(), Failure> {
        let connection = Self::connection(self).await?;
        let copied = sqlx::query("PRAGMA wal_checkpoint(TRUNCATE)").fetch_one(connection).await?;
        match copied.get::<i64, _>("busy") {
            0 => Ok(()),
            _ => Err(sqlx::Error::Protocol("another program holds a lock on the file".to_owned()).into()),
        }
    }

    fn told(&self, why: &sqlx::Error) -> String {
        // SQLite's own message, without what sqlx adds.
        let said = why.as_database_error().map_or_else(|| why.to_string(), |said| said.message().to_owned());
        format!("{said}; {}", advice(why))
    }

    fn seals(&self) -> &Seals {
        Self::seals(self)
    }

    fn restore(&self) -> &'static str {
        RESTORE
    }
}
