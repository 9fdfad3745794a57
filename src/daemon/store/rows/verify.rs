//! Compares the rows behind a new connection with those that the node takes for durable, and rewrites what is missing.
//!
//! A standby that takes over may lack the latest commits. The next row would then leave a gap in its stream, and a lost promise
//! could be given a second time after a restart.
//!
//! Spec: docs/cluster/recovery.md, How a node verifies its store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::machine::Recovered;
use firedrill_core::issuance::row::{Origin, Stamped};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_runtime::node::backend::{Query, RowsBackend, RowsStatus};
use firedrill_runtime::{MemoryStore, Store, StoreError, StoreFuture};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tracing::warn;

use super::{Database, Rows, SPINE, notes, table};
use crate::store::columns::Done;
use crate::store::sql::Sql as _;
use crate::store::table::Db;
use crate::store::{Postgres, Seals};

/// How long a node that stops waits for its last verification.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);

#[expect(private_bounds, reason = "the databases are a closed set")]
impl<D: Database> Rows<D> {
    /// Adds a batch to what has to be in the database.
    pub(super) async fn remember(&mut self, batch: Batch) {
        if D::CAN_FAIL_OVER {
            self.durable.persist(batch).await;
        }
    }

    /// Takes what was just read for all that is durable.
    pub(super) async fn remember_only(&mut self, found: &Recovered) {
        let Recovered { rows, promised, had_peers, heads, ahead, present } = found.clone();
        self.durable = MemoryStore::default();
        self.remember(Batch { rows, promised, had_peers, present, ahead, heads }).await;
        self.is_verified = true;
    }

    /// Rewrites what the database has lost, unless that was done on this connection already.
    pub(super) async fn repair(&mut self) -> Done<()> {
        if self.is_verified || !D::CAN_FAIL_OVER {
            return Ok(());
        }

        let durable = self.durable.kept();
        let seals = self.database.seals().clone();
        let mut db = Db { sql: self.database.begin().await?, seals: &seals };

        let (found, _) = table::read_sound(&mut db, SPINE.name).await?;
        let (lost, count) = beyond(&found, durable.rows);
        table::insert(&mut db, &lost).await?;

        notes::note_heads(db.sql, &durable.heads).await?;
        notes::keep_ahead(db.sql, durable.ahead).await?;
        if let Some(record) = durable.promised {
            notes::promise(db.sql, record).await?;
        }
        if durable.had_peers {
            notes::note_peers(db.sql).await?;
        }
        notes::ask(db.sql).await?;
        db.sql.commit().await?;

        self.is_verified = true;
        if count > 0 {
            self.status.rewritten.fetch_add(count, Ordering::Relaxed);
            warn!(
                store = self.database.name(),
                rows = count,
                "the database had lost issuance rows, as after a failover to an asynchronous standby; they were written again"
            );
        }
        Ok(())
    }

    /// Notices a lost connection without waiting for the next write, and repairs the rows behind the new one.
    async fn verify(&mut self) {
        if self.is_verified {
            let ping = async { self.database.begin_with("BEGIN").await?.commit().await };
            if let Ok(Ok(())) = timeout(D::PATIENCE, ping).await {
                return;
            }
            self.disconnect().await;
        }

        match timeout(D::PATIENCE, self.repair()).await {
            Ok(Ok(())) => return self.status.is_failing.store(false, Ordering::Relaxed),
            Ok(Err(why)) => self.tell(self.told(&why)),
            Err(_) => self.tell(format!("no answer in {} s", D::PATIENCE.as_secs())),
        }
        self.disconnect().await;
    }
}

/// Those of `rows` that reach beyond the unbroken streams of the ordered rows `held`, and how many single rows they add.
pub(super) fn beyond(held: &[Stamped], mut rows: Vec<Stamped>) -> (Vec<Stamped>, u64) {
    let mut ends = BTreeMap::<&Origin, u64>::new();
    for row in held {
        let end = ends.entry(&row.origin).or_default();
        if row.seq.0 <= *end + 1 {
            *end = row.last_seq().0.max(*end);
        }
    }

    let added = |row: &Stamped| {
        let end = ends.get(&row.origin).copied().unwrap_or(0);
        row.last_seq().0.saturating_sub(end).min(row.rows())
    };
    rows.retain(|row| added(row) > 0);
    let count = rows.iter().map(added).sum();
    (rows, count)
}

/// Rows in a PostgreSQL, shared between the node that writes them and the task that verifies them.
#[derive(Debug, Clone)]
pub(crate) struct SharedRows {
    rows: Arc<Mutex<Postgres>>,
    status: Arc<RowsStatus>,
}

impl SharedRows {
    pub(in crate::store) fn new(rows: Postgres) -> Self {
        Self { status: Arc::clone(&rows.status), rows: Arc::new(Mutex::new(rows)) }
    }
}

impl RowsBackend for SharedRows {
    fn status(&self) -> Arc<RowsStatus> {
        Arc::clone(&self.status)
    }

    fn verify(&self) -> StoreFuture<'_, ()> {
        Box::pin(async { self.rows.lock().await.verify().await })
    }

    fn inherit<'a>(&'a self, config: &'a Config, credited: Decimal) -> Query<'a, ()> {
        Box::pin(async move {
            let (Some(issuance), Some(netting)) = (&config.issuance, &config.netting) else { return Ok(()) };
            let seals = Seals::of(config.store.secret.as_ref());
            let mut rows = self.rows.lock().await;
            rows.watch().guard(rows.inherit(issuance, netting, &seals, credited)).await?
        })
    }
}

impl Store for SharedRows {
    fn load(&mut self) -> StoreFuture<'_, Result<Recovered, StoreError>> {
        Box::pin(async {
            let mut rows = self.rows.lock().await;
            rows.watch().guard(rows.load()).await?
        })
    }

    fn persist(&mut self, batch: Batch) -> StoreFuture<'_, Written> {
        Box::pin(async { self.rows.lock().await.persist(batch).await })
    }

    fn close(&mut self) -> StoreFuture<'_, ()> {
        // This process may be the last one that holds rows which a failover has just lost.
        let closing = async {
            let mut rows = self.rows.lock().await;
            rows.verify().await;
            rows.close().await;
        };
        Box::pin(async {
            let _late = timeout(CLOSE_LIMIT, closing).await;
        })
    }
}
