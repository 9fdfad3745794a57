//! One SQLite file: claimed, checked, with up-to-date tables, and connections to it.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::issuance::window::Calendar;
use firedrill_runtime::{Clock as _, StoreError, SystemClock, refusal};
use sqlx::Connection as _;
use sqlx::migrate::MigrateError;
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection, SqliteJournalMode, SqliteSynchronous};
use tokio::sync::OwnedMutexGuard;
use tokio::time::timeout;
use tracing::warn;

use super::claim::{Claim, Log, beside};
use super::migrations::MIGRATIONS;
use super::moved::Moved;
use super::stamp::{BEGIN_WRITE, begin_run};
use super::wal;
use crate::store::adopt::{ALL_TABLES, adopt};
use crate::store::columns::{Done, Failure};
use crate::store::rows::Rows;
use crate::store::seals::Seals;
use crate::store::{migrator, of_another_version};

/// Why a file with altered rows has to stay.
pub(super) const RESTORE: &str = "Keep the file with its -wal and -shm: it may hold the ledger, which loses its latest postings \
                                  if you restore the file from a backup";
/// What to do about a file that SQLite cannot read.
const RECOVER: &str = "keep it with its -wal and -shm, since it may be the only copy of the ledger. If [store] url is right, \
                       copy what can be read with `sqlite3 -readonly FILE '.clone NEW'`, and if that works, name NEW there: \
                       the node checks every row. If you restore the file from a backup, what the ledger took since is lost";

/// How long the check of a file may take at the start; a large one is not checked completely.
const CHECK_LIMIT: Duration = Duration::from_secs(5);
/// After how many instructions of SQLite to look at the time.
const CHECK_EVERY: i32 = 100_000;
/// How often the log is checked again at the end.
const END_TRIES: u32 = 20;
/// How long to wait before that.
const END_PAUSE: Duration = Duration::from_millis(25);

/// How long a writer waits for its turn, before it leaves the waiting to SQLite.
const TURN_PATIENCE: Duration = Duration::from_secs(1);

/// SQLite's result codes, as far as the advice differs.
pub(super) mod code {
    pub(in super::super) const BUSY: i32 = 5;
    pub(in super::super) const LOCKED: i32 = 6;
    pub(in super::super) const INTERRUPT: i32 = 9;
    pub(in super::super) const IO: i32 = 10;
    pub(in super::super) const CORRUPT: i32 = 11;
    pub(in super::super) const FULL: i32 = 13;
    pub(in super::super) const NOT_A_DATABASE: i32 = 26;
}

/// One connection to the file; none after a failure, until it is needed again.
#[derive(Debug)]
pub struct File {
    connected: Option<(SqliteConnection, Log)>,
    /// A read-only connection never copies the log into the file.
    is_read_only: bool,
    /// Whether the journal of a savepoint stays in memory. A large one otherwise needs a folder for temporary files.
    has_savepoints: bool,
    seals: Seals,
    /// Released last, by its last user.
    claim: Arc<Claim>,
}

impl Drop for File {
    fn drop(&mut self) {
        if self.claim.main.is_overwritten() {
            // Closing the last connection would write the log into the other database, and sqlx cannot turn that off. The lock
            // stays too, because this process must not open the file again beside a leaked connection.
            std::mem::forget((self.connected.take(), Arc::clone(&self.claim)));
        }
    }
}

impl File {
    /// Opens the file, creates it if it does not exist, checks it, and updates its tables.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong with which file, and what to do; the file is as it was.
    pub(crate) async fn open(path: &Path, seals: Seals) -> Result<Self, StoreError> {
        Self::open_unchanged(path, seals).await?.updated().await
    }

    /// Like [`File::open`], but commits nothing. The tables may be those of any release until [`File::updated`].
    pub(in crate::store) async fn open_unchanged(path: &Path, seals: Seals) -> Result<Self, StoreError> {
        let (file, moved) = Self::claim(path, seals).await?;
        if let Some(moved) = moved {
            return Err(moved.refusal(file.path()));
        }
        Ok(file)
    }

    /// Claims and checks a file, even if its move to a PostgreSQL has begun. [`File::updated`] finishes opening it.
    pub(in crate::store) async fn open_to_move(
        path: &Path,
        seals: Seals,
    ) -> Result<(Self, Option<Moved>), StoreError> {
        Self::claim(path, seals).await
    }

    async fn claim(path: &Path, seals: Seals) -> Result<(Self, Option<Moved>), StoreError> {
        let mut file = Self {
            connected: None,
            is_read_only: false,
            has_savepoints: false,
            seals,
            claim: Arc::new(Claim::on(path)?),
        };
        // A sync may have failed in an earlier process.
        file.claim.main.evict_cache().await;
        file.check_with_log().await?;

        let moved = async { Moved::read(file.connection().await?).await }.await;
        let moved = moved.map_err(|why| file.problem("open", &why))?;
        Ok((file, moved))
    }

    /// Checks the file, and a log that an earlier process has left, before SQLite may merge the two.
    async fn check_with_log(&mut self) -> Result<(), StoreError> {
        let log = beside(self.path(), "-wal");
        let stamps = match std::fs::File::open(&log).and_then(wal::stamps) {
            Err(why) if why.kind() == io::ErrorKind::NotFound => None,
            read => read.map_err(|why| StoreError(refusal::reading(&log, &why)))?,
        };
        let Some(stamps) = stamps else { return self.check_health().await };

        let claim = Arc::clone(&self.claim);
        let mut reader = self.again();
        reader.is_read_only = true;
        let checked = if claim.main.rejects(&stamps, reader.connection().await.ok()).await {
            Err(StoreError(format!(
                "{} was not written for this {}, and would damage it; nothing was changed. The log may hold the latest \
                 transactions of the file that was here before: put that file back. To use this one instead, move the -wal and -shm \
                 files away, and bring its own -wal if it has one",
                log.display(),
                claim.path().display()
            )))
        } else {
            reader.check_health().await.map_err(|StoreError(why)| {
                StoreError(format!(
                    "{why}. If you have just put this file here, move the -wal of the previous one away"
                ))
            })
        };
        reader.disconnect().await;
        checked
    }

    /// Migrates the tables, and prepares them for this process.
    pub(in crate::store) async fn updated(mut self) -> Result<Self, StoreError> {
        self.migrate().await?;
        self.adopt().await?;
        Ok(self)
    }

    /// Makes sure that its rows have the checksums of this node.
    async fn adopt(&mut self) -> Result<(), StoreError> {
        let seals = self.seals.clone();
        let adopted = async {
            let mut transaction = self.connection().await?.begin_with(BEGIN_WRITE).await?;
            let seals = adopt(&mut *transaction, &seals, ALL_TABLES).await?;
            let run = begin_run(&mut transaction).await?;
            transaction.commit().await?;

            // From now on the file itself differs from all earlier copies. On a full disk, a later checkpoint achieves that.
            let _attempted =
                sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(self.connection().await?).await;
            self.claim.main.watch(run).await;
            Ok(seals)
        };
        let adopted: Done<Seals> = adopted.await;
        let adopted = adopted.map(|seals| self.seals = seals);
        adopted.map_err(|why| match why {
            Failure::Database(why) => self.problem("open", &why),
            why @ (Failure::Untrue(_) | Failure::Refused(_)) => {
                StoreError(format!("{}: {why}", self.path().display()))
            }
        })
    }

    /// The checksums of its rows.
    pub(crate) const fn seals(&self) -> &Seals {
        &self.seals
    }

    /// The same file for another part of this process, with a connection of its own.
    pub(crate) fn again(&self) -> Self {
        Self {
            connected: None,
            is_read_only: false,
            has_savepoints: false,
            seals: self.seals.clone(),
            claim: Arc::clone(&self.claim),
        }
    }

    /// Prepares its connections for savepoints.
    pub(in crate::store) async fn with_savepoints(mut self) -> Self {
        self.has_savepoints = true;
        if let Some(connection) = self.connected() {
            // After a failure, a temporary file serves.
            let _attempted = sqlx::query("PRAGMA temp_store = MEMORY").execute(connection).await;
        }
        self
    }

    /// Its path, without links.
    pub(crate) fn path(&self) -> &Path {
        self.claim.path()
    }

    /// Whether it is still the file that was opened.
    ///
    /// # Errors
    /// What is not, and what to do.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.claim.check(self.connected.as_ref().map(|(_, log)| log))
    }

    /// The connection.
    pub(crate) async fn connection(&mut self) -> Result<&mut SqliteConnection, sqlx::Error> {
        self.check_content().await?;

        let connected = match self.connected.take() {
            Some(connected) => connected,
            None => {
                // Another file at this path would get the log of ours.
                self.claim.check(None).map_err(io::Error::other)?;

                let options = SqliteConnectOptions::new()
                    .read_only(self.is_read_only)
                    .filename(self.claim.path())
                    .journal_mode(SqliteJournalMode::Wal)
                    .synchronous(SqliteSynchronous::Full)
                    // On macOS, fsync leaves data in the drive's cache. Other systems ignore this.
                    .pragma("fullfsync", "ON")
                    .pragma("temp_store", if self.has_savepoints { "MEMORY" } else { "DEFAULT" });
                let mut connection = SqliteConnection::connect_with(&options).await?;
                // The log exists once something was read.
                sqlx::query("SELECT count(*) FROM sqlite_master").execute(&mut connection).await?;
                (connection, self.claim.log().map_err(sqlx::Error::Io)?)
            }
        };
        Ok(&mut self.connected.insert(connected).0)
    }

    /// The connection, if it is open. Unlike [`File::connection`], this checks nothing, and never begins another one.
    pub(in crate::store) fn connected(&mut self) -> Option<&mut SqliteConnection> {
        self.connected.as_mut().map(|(connection, _)| connection)
    }

    /// Waits for the other writers of this process. Hold the result during the transaction.
    ///
    /// SQLite polls for its lock, so a writer that is never idle would starve another one.
    pub(in crate::store) async fn turn_to_write(&self) -> Option<OwnedMutexGuard<()>> {
        timeout(TURN_PATIENCE, Arc::clone(&self.claim.turn).lock_owned()).await.ok()
    }

    /// Fails if a copy has overwritten the file or its log. Call it after a commit too, so that the loss of that commit is noticed.
    pub(in crate::store) async fn check_content(&self) -> Result<(), sqlx::Error> {
        if !self.is_overwritten().await {
            return Ok(());
        }
        Err(sqlx::Error::Io(io::Error::other(format!(
            "another database was copied over {} while this process was using it, so nothing more is written: stop the process, \
             put the latest file back if you still have it, and start again",
            self.path().display()
        ))))
    }

    /// Call it after a commit has succeeded, while it is still this writer's [turn](File::turn_to_write).
    pub(in crate::store) async fn note_commit(&self) {
        self.claim.main.note_commit().await;
    }

    async fn is_overwritten(&self) -> bool {
        self.claim.main.look().await;
        self.claim.main.is_overwritten()
    }

    /// Closes the connection: with the last one, the log is copied into the file and removed.
    ///
    /// Every failure ends here, so this is also where the pages of a failed sync leave the cache.
    pub(crate) async fn disconnect(&mut self) {
        if self.is_overwritten().await {
            return;
        }
        let Some((connection, _)) = self.connected.take() else { return };

        // While this connection is open, no other one recovers the log.
        self.claim.main.evict_cache().await;
        if let Err(why) = connection.close().await {
            warn!(file = %self.path().display(), %why, "the file was not closed cleanly; its log stays");
        }
        // Closing may have tried a checkpoint, and does not report its failure.
        self.claim.main.evict_cache().await;
    }

    /// Like [`File::disconnect`], but does not wait until the connection is closed.
    pub(in crate::store) fn abandon(&mut self) {
        if !self.claim.main.is_overwritten() {
            self.connected = None;
        }
    }

    /// Closes the connection for good. Another part of this process, whose write was interrupted, may close its own
    /// connection a moment later, and the log would stay. So it is checked again.
    pub(crate) async fn end(&mut self) {
        self.disconnect().await;
        for _ in 0..END_TRIES {
            if self.claim.log().is_err() {
                return;
            }
            tokio::time::sleep(END_PAUSE).await;
            if self.connection().await.is_err() {
                return;
            }
            self.disconnect().await;
        }
    }

    /// Converted into an error of the start.
    pub(super) fn problem(&self, what: &str, why: &sqlx::Error) -> StoreError {
        // SQLite's own message, without what sqlx adds.
        let said = why.as_database_error().map_or_else(|| why.to_string(), |said| said.message().to_owned());
        StoreError(format!("cannot {what} {}: {said}; {}", self.path().display(), advice(why)))
    }

    /// Refuses a damaged file, and a file of another program.
    async fn check_health(&mut self) -> Result<(), StoreError> {
        const CHECK: &str = "PRAGMA integrity_check(1)";
        const TABLES: &str = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite!_%' ESCAPE '!' \
                              ORDER BY name";
        let found = async {
            let connection = self.connection().await?;
            super::version::warn_if_affected(connection).await?;
            let (clock, began) = (SystemClock::new(), SystemClock::new().now().instant);
            let goes_on = move || clock.now().instant.since(began) < CHECK_LIMIT;
            connection.lock_handle().await?.set_progress_handler(CHECK_EVERY, goes_on);
            let health = sqlx::query_scalar(CHECK).fetch_one(&mut *connection).await;
            connection.lock_handle().await?.remove_progress_handler();
            let health: String = match health {
                // What is left is inspected while the node runs.
                Err(why) if result_code(&why) == Some(code::INTERRUPT) => "ok".to_owned(),
                health => health?,
            };
            let tables: Vec<String> = sqlx::query_scalar(TABLES).fetch_all(connection).await?;
            Ok((health, tables))
        };
        let (health, tables) = found.await.map_err(|why| self.problem("open", &why))?;
        let file = self.path().display();
        if health != "ok" {
            return Err(StoreError(format!("{file} is damaged: {}; {RECOVER}", health.replace('\n', " "))));
        }
        if !tables.is_empty() && !tables.iter().any(|table| table == "_sqlx_migrations") {
            return Err(StoreError(format!(
                "{file} belongs to another program and has that program's tables ({}): correct the path in [store] url",
                tables.join(", ")
            )));
        }
        Ok(())
    }

    async fn migrate(&mut self) -> Result<(), StoreError> {
        let migrated = match self.connection().await {
            Ok(connection) => migrator(MIGRATIONS).run_direct(None, connection, false).await,
            Err(why) => Err(why.into()),
        };
        migrated.map_err(|why| self.not_migrated(&why))
    }

    fn not_migrated(&self, why: &MigrateError) -> StoreError {
        #[expect(clippy::wildcard_enum_match_arm, reason = "the variants are sqlx's and open-ended")]
        match why {
            MigrateError::Execute(why) | MigrateError::ExecuteMigration(why, _) => self.problem("open", why),
            why => of_another_version(&self.path().display().to_string(), "another file", why),
        }
    }
}

impl Rows<File> {
    /// Opens a file, for [`Rows::reset`].
    pub(crate) async fn reset_file(
        path: &Path,
        seals: Seals,
        calendar: Calendar,
        copy: Option<&str>,
    ) -> Result<String, StoreError> {
        Self::reset(File::open(path, seals).await?, calendar, copy).await
    }
}

/// The primary result code of an error of SQLite.
pub(super) fn result_code(why: &sqlx::Error) -> Option<i32> {
    let extended: i32 = why.as_database_error()?.code()?.parse().ok()?;
    Some(extended & 0xff)
}

/// What to do about it.
pub(super) fn advice(why: &sqlx::Error) -> &'static str {
    match result_code(why) {
        Some(code::BUSY | code::LOCKED) => {
            "another program holds a lock on the file: end its transaction, or that program"
        }
        Some(code::IO) => "check the disk and its file system",
        Some(code::CORRUPT | code::NOT_A_DATABASE) => RECOVER,
        Some(code::FULL) => "free some space, but leave the file and its -wal",
        _ => "check the permissions of the file and its folder, and the path in [store] url",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn every_connection_syncs_through_the_cache_of_the_drive() {
        let dir = std::env::temp_dir().join(format!("firedrill-fullfsync-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        let file = File::open(&dir.join("rows.db"), Seals::default()).await.unwrap();
        for mut file in [file.again(), file] {
            let asked =
                sqlx::query_scalar("PRAGMA fullfsync").fetch_one(file.connection().await.unwrap()).await;
            assert_eq!(asked.ok(), Some(1_i64));
            file.disconnect().await;
        }
        std::fs::remove_dir_all(&dir).unwrap();
    }
}
