//! The rows of one node, in a database.
//!
//! A batch is one transaction, and its commit is synced: a node must not announce a row that a power loss could undo, or it
//! would use a number twice.
//!
//! If the database says no, nothing was written. After any other failure nobody knows: the commit may be there, or still be
//! on its way. So the store drops its connection, waits until it has the database to itself again, which settles the
//! question, and looks. Until then the answer waits, and elections skip the node.
//!
//! The rows are checked before the node starts: a node that issues from only part of its rows issues twice.

mod inherit;
mod notes;
mod reset;
mod table;
mod verify;

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use firedrill_core::issuance::machine::Recovered;
use firedrill_core::issuance::row::{Origin, Stamped};
use firedrill_core::issuance::window::{Calendar, Window};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_runtime::node::backend::RowsStatus;
use firedrill_runtime::{MemoryStore, Store, StoreError, StoreFuture};
use tokio::sync::OwnedMutexGuard;
use tokio::time::timeout;
use tracing::{error, info};

pub(super) use self::notes::calendar as read_calendar;
pub(super) use self::table::{SPINE, read as read_spine};
pub(crate) use self::verify::SharedRows;
use super::columns::{Done, Failure};
use super::seals::Seals;
use super::sql::Sql;
use super::table::Db;

/// How long to wait before retrying a database that cannot be read.
const LOOK_PAUSE: Duration = Duration::from_millis(500);

/// What to do about rows that were altered.
const RESET: &str = "find out who did it, then run `firedrilld --reset-rows` with this configuration: it keeps a copy, removes \
                     only the issuance rows that cannot be trusted, and peers send them again";

/// A database that one node has to itself.
pub(in crate::store) trait Database: fmt::Debug + Send + Sync + 'static {
    /// A connection to it.
    type Connection: Sql + Sync;
    /// How a transaction that writes begins.
    const BEGIN: &'static str;
    /// How long a transaction may take before its connection counts as dead.
    const PATIENCE: Duration;
    /// Whether a new connection may reach a replica that lacks the latest commits.
    const CAN_FAIL_OVER: bool = false;

    /// Its name in messages.
    fn name(&self) -> String;

    /// Whether it is still the one that was opened.
    ///
    /// # Errors
    /// What is not, and what to do.
    fn check(&self) -> Result<(), String>;

    /// The connection. A new one waits for the end of the last one's transaction.
    fn connection(&mut self) -> impl Future<Output = Result<&mut Self::Connection, sqlx::Error>> + Send;

    /// Waits for other writers of this process, if the database admits one at a time. Hold the result during the transaction.
    fn turn_to_write(&self) -> impl Future<Output = Option<OwnedMutexGuard<()>>> + Send {
        async { None }
    }

    /// Called after a commit has succeeded, before that turn ends.
    fn note_commit(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Begins a transaction with this statement.
    fn begin_with(
        &mut self,
        begin: &str,
    ) -> impl Future<Output = Result<&mut Self::Connection, sqlx::Error>> + Send {
        async {
            let connection = self.connection().await?;
            connection.execute(begin.to_owned(), Vec::new()).await?;
            Ok(connection)
        }
    }

    /// Begins a transaction that writes, on the rows that this process has read.
    fn begin(&mut self) -> impl Future<Output = Result<&mut Self::Connection, sqlx::Error>> + Send {
        self.begin_with(Self::BEGIN)
    }

    /// Closes the connection; the next use opens another.
    fn disconnect(&mut self) -> impl Future<Output = ()> + Send;

    /// Whether a failure means that nothing was written, and nothing will be.
    fn is_refusal(&self, why: &sqlx::Error) -> bool;

    /// Makes sure that what a new connection finds is durable.
    fn secure(&mut self) -> impl Future<Output = Result<(), Failure>> + Send;

    /// A failure, with what to do about it.
    fn told(&self, why: &sqlx::Error) -> String;

    /// The checksums of its rows.
    fn seals(&self) -> &Seals;

    /// Why not to restore or remove all of it when rows were altered.
    fn restore(&self) -> &'static str;
}

/// Reads and checks everything that a node needs at its start.
pub(super) async fn recover<S: Sql>(db: &mut Db<'_, S>) -> Done<Recovered> {
    Ok(Recovered {
        rows: table::read(db).await?,
        promised: notes::promised(db.sql).await?,
        had_peers: notes::had_peers(db.sql).await?,
        heads: notes::heads(db.sql).await?,
        ahead: notes::ahead(db.sql).await?,
        present: notes::present(db.sql).await?,
    })
}

/// The rows of one node.
#[derive(Debug)]
pub struct Rows<D> {
    /// One writer, one connection: so writes are in order.
    pub(super) database: D,
    /// The last failure that was logged; none after a successful write.
    told: Option<String>,
    /// Everything that the node takes for durable. The rows themselves are shared with the node.
    durable: MemoryStore,
    /// Whether the present connection is known to reach all of that.
    is_verified: bool,
    status: Arc<RowsStatus>,
}

#[expect(private_bounds, reason = "the databases are a closed set")]
impl<D: Database> Rows<D> {
    fn new(database: D) -> Self {
        Self {
            database,
            told: None,
            durable: MemoryStore::default(),
            is_verified: true,
            status: Arc::default(),
        }
    }

    async fn disconnect(&mut self) {
        self.is_verified = false;
        self.database.disconnect().await;
    }

    /// The rows in an open database, which belong to `calendar`.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong, and what to do; the rows are as they were.
    pub(in crate::store) async fn on(database: D, calendar: Calendar) -> Result<Self, StoreError> {
        let mut store = Self::new(database);
        store.keep_calendar(calendar).await?;
        Ok(store)
    }

    /// Records how windows are counted, or compares it with how the existing rows were counted.
    async fn keep_calendar(&mut self, calendar: Calendar) -> Result<(), StoreError> {
        let kept = async { notes::keep_calendar(self.database.connection().await?, calendar).await };
        let kept = kept.await.map_err(|why| self.problem("open", &why))?;
        if kept == calendar {
            return Ok(());
        }
        Err(StoreError(format!(
            "{} holds rows of genesis_ms = {} and width = {}, and [issuance] says genesis_ms = {} and width = {}, which \
             would give its windows other times: set them back. Another issuance needs a new cluster with its own [store] url, \
             where the ledger begins empty, too",
            self.database.name(),
            kept.genesis_ms(),
            kept.width(),
            calendar.genesis_ms(),
            calendar.width()
        )))
    }

    fn problem(&self, what: &str, why: &Failure) -> StoreError {
        let name = self.database.name();
        StoreError(match why {
            Failure::Database(why) => format!("cannot {what} {name}: {}", self.database.told(why)),
            why @ (Failure::Untrue(_) | Failure::Refused(_)) => {
                format!("{name}: {why}; {RESET}. {}", self.database.restore())
            }
        })
    }

    async fn read(&mut self) -> Result<Recovered, StoreError> {
        let mut found = self.find().await;
        if let Err(Failure::Database(_)) = found {
            // The connection may have ended since it was used last.
            self.disconnect().await;
            found = self.find().await;
        }
        let found = found.map_err(|why| self.problem("read", &why))?;
        self.remember_only(&found).await;
        Ok(found)
    }

    async fn find(&mut self) -> Done<Recovered> {
        let seals = self.database.seals().clone();
        let sql = self.database.connection().await?;
        recover(&mut Db { sql, seals: &seals }).await
    }

    /// Removes the rows later than `last`, for an operator who has stopped all nodes: a clock was wrong when they were
    /// sealed. Returns, for each affected stream, how many were removed.
    ///
    /// # Errors
    /// [`StoreError`] if the rows cannot be read or written, or if valid rows follow such a row; they are as they were.
    pub async fn remove_after(&mut self, last: Window) -> Result<Vec<(Origin, u64)>, StoreError> {
        let rows = self.read().await?.rows;
        let mut removed = Vec::new();
        for stream in rows.chunk_by(|one, next| one.origin == next.origin) {
            let is_later = |row: &Stamped| row.last_window() > last;
            let Some(first) = stream.iter().position(is_later) else { continue };
            let (gone, origin) = (&stream[first..], &stream[0].origin);
            if let Some(row) = gone.iter().skip(1).find(|row| row.row.window <= last) {
                return Err(StoreError(format!(
                    "{}: row {} of {origin} is later than window {last}, but row {} after it is not, and cannot be \
                     read without it; leave the rows, and start the node: it sets those from the future aside once peers or POST \
                     /issuance/confirm-clock confirm its clock",
                    self.database.name(),
                    gone[0].last_seq().0,
                    row.seq.0,
                )));
            }
            let kept = gone[0].rows_up_to(last);
            removed.push((origin.clone(), gone.iter().map(Stamped::rows).sum::<u64>() - kept));
        }
        let seals = self.database.seals().clone();
        let delete = async {
            let sql = self.database.begin().await?;
            if !removed.is_empty() {
                // It may be this machine's clock that is wrong.
                let copy = reset::copy(sql, SPINE.name).await?;
                info!(table = copy, "keeping a copy of the rows as they were");
            }
            table::remove_after(&mut Db { sql, seals: &seals }, last).await?;
            // Rows of these streams that are missing here come later still.
            notes::forget_heads(sql, removed.iter().map(|(origin, _)| origin)).await?;
            Ok(sql.commit().await?)
        };
        match delete.await {
            // Read again, or the next connection would bring the rows back.
            Ok(()) => self.read().await.map(|_| removed),
            Err(why) => Err(self.problem("write", &why)),
        }
    }

    /// Writes a batch in one transaction.
    async fn write(&mut self, batch: &Batch) -> Done<()> {
        self.repair().await?;
        let _turn = self.database.turn_to_write().await;
        let seals = self.database.seals().clone();
        let sql = self.database.begin().await?;
        table::insert(&mut Db { sql, seals: &seals }, &batch.rows).await?;
        notes::note_heads(sql, &batch.heads).await?;
        if let Some(record) = batch.promised {
            notes::promise(sql, record).await?;
        }
        if batch.had_peers {
            notes::note_peers(sql).await?;
        }
        notes::keep_present(sql, batch.present).await?;
        notes::keep_ahead(sql, batch.ahead).await?;
        if batch.is_empty() {
            notes::ask(sql).await?;
        }
        sql.commit().await?;

        self.database.note_commit().await;
        Ok(())
    }

    /// Whether all of a batch exists. An empty one never does: it asks whether the disk accepts a write.
    async fn holds(&mut self, batch: &Batch) -> Done<bool> {
        let seals = self.database.seals().clone();
        let sql = self.database.connection().await?;
        for row in &batch.rows {
            if !table::is_there(&mut Db { sql, seals: &seals }, row).await? {
                return Ok(false);
            }
        }
        if !batch.heads.is_empty() {
            let known = notes::heads(sql).await?;
            if batch.heads.iter().any(|(origin, head)| known.get(origin) != Some(head)) {
                return Ok(false);
            }
        }
        if batch.promised.is_none() {
            return Ok(!batch.rows.is_empty() || !batch.heads.is_empty());
        }
        Ok(notes::promised(sql).await? == batch.promised)
    }

    /// Finds out what happened to a failed write.
    async fn settle(&mut self, batch: &Batch) -> Result<Written, String> {
        self.database.check()?;
        self.disconnect().await;
        let found = async {
            self.database.begin_with("BEGIN").await?;
            let holds = self.holds(batch).await?;
            self.database.connection().await?.commit().await?;
            if !holds {
                return Ok(Written::Refused);
            }
            self.database.secure().await?;
            Ok(Written::Durable)
        };
        let found: Done<Written> = found.await;
        found.map_err(|why| self.told(&why))
    }

    fn told(&self, why: &Failure) -> String {
        match why {
            Failure::Database(why) => self.database.told(why),
            why @ (Failure::Untrue(_) | Failure::Refused(_)) => why.to_string(),
        }
    }

    /// Logs why a write failed, unless that was the last thing logged.
    fn tell(&mut self, why: String) {
        self.status.is_failing.store(true, Ordering::Relaxed);
        if self.told.as_ref() != Some(&why) {
            error!(store = self.database.name(), why, "a write failed");
            self.told = Some(why);
        }
    }

    async fn write_and_settle(&mut self, batch: &Batch) -> Written {
        if let Err(why) = self.database.check() {
            self.tell(why);
            return Written::Refused;
        }
        match timeout(D::PATIENCE, self.write(batch)).await {
            Ok(Ok(())) => match self.database.check() {
                Ok(()) => return Written::Durable,
                Err(why) => self.tell(why),
            },
            Ok(Err(why)) => {
                self.tell(self.told(&why));
                if matches!(&why, Failure::Database(why) if self.database.is_refusal(why)) {
                    // The transaction is over, which the connection may not know.
                    self.disconnect().await;
                    return Written::Refused;
                }
            }
            Err(_) => self.tell(format!("no answer in {} s", D::PATIENCE.as_secs())),
        }
        loop {
            match self.settle(batch).await {
                Ok(written) => return written,
                Err(why) => self.tell(why),
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }
}

impl<D: Database> Store for Rows<D> {
    fn load(&mut self) -> StoreFuture<'_, Result<Recovered, StoreError>> {
        Box::pin(self.read())
    }

    fn persist(&mut self, batch: Batch) -> StoreFuture<'_, Written> {
        Box::pin(async move {
            let written = self.write_and_settle(&batch).await;
            if written == Written::Durable {
                self.remember(batch).await;
                self.status.is_failing.store(false, Ordering::Relaxed);
                if self.told.take().is_some() {
                    info!(store = self.database.name(), "writes work again");
                }
            }
            written
        })
    }

    fn close(&mut self) -> StoreFuture<'_, ()> {
        Box::pin(self.disconnect())
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::{Incarnation, NodeId, Seq};
    use firedrill_core::issuance::fence::PromiseRecord;
    use firedrill_core::issuance::window::Epoch;

    use super::*;
    use crate::store::Sqlite;

    fn batch(seq: u64, promised: Option<u64>) -> Batch {
        let row = serde_json::json!({
            "key": "zeq-issuance-v1:w9", "window": 9, "from_window": 8, "elapsed": 1, "rate": "1", "amount": "1",
            "genesis_pegged": true,
        });
        let node = NodeId::new("a").unwrap();
        let origin = Origin { node, boot: Incarnation(1) };
        let row = Stamped::one(origin, Seq(seq), Arc::new(serde_json::from_value(row).unwrap()));
        let promised = promised.map(|epoch| PromiseRecord { epoch: Epoch(epoch), lasts_us: Some(9) });
        Batch { rows: vec![row], promised, ..Batch::default() }
    }

    #[tokio::test]
    async fn a_write_of_unknown_outcome_is_durable_when_all_of_it_is_found_and_refused_otherwise() {
        let dir = std::env::temp_dir().join(format!("firedrill-settle-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        let mut store = Sqlite::open(&dir.join("rows.db"), Calendar::new(0, 1)).await.unwrap();
        let written = batch(1, Some(4));
        assert_eq!(store.settle(&written).await, Ok(Written::Refused));
        store.write(&written).await.unwrap();
        assert_eq!(store.settle(&written).await, Ok(Written::Durable));

        let mut more = batch(2, None);
        more.rows.extend(written.rows.clone());
        assert_eq!(store.settle(&more).await, Ok(Written::Refused), "a row of it was there before");
        assert_eq!(store.settle(&batch(1, Some(5))).await, Ok(Written::Refused), "the promise is not there");
        assert_eq!(
            store.settle(&Batch::default()).await,
            Ok(Written::Refused),
            "nothing proves that it works"
        );
        std::fs::remove_dir_all(&dir).unwrap();
    }
}
