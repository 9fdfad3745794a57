//! The part of a PostgreSQL in which one node keeps its rows: a schema of its own, under a lock of its own.
//!
//! The lock belongs to the connection. Whoever has it knows that every earlier transaction on these rows is over, also one
//! whose answer was lost.
//!
//! Only the start creates anything. A running node waits while its tables are gone, so `pg_restore` can bring them back, and writes
//! nothing to restored ones: they lack rows that it takes for durable.

use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::issuance::window::Calendar;
use firedrill_runtime::StoreError;
use sqlx::Connection as _;
use sqlx::postgres::PgConnection;

use super::connect::{Options, Session};
use super::{PATIENCE, Server, Watch, confirmed, options};
use crate::store::adopt::adopt;
use crate::store::columns::{Done, Failure};
use crate::store::migrator;
use crate::store::rows::{Database, Rows, SPINE};
use crate::store::seals::Seals;
use crate::store::sql::{Sql as _, Value, quoted};

/// The tables, by version.
pub(in crate::store) const MIGRATIONS: [(i64, &str, &str); 2] = [
    (1, "rows", include_str!("../../migrations/postgres_rows/1_rows.sql")),
    (2, "seals", include_str!("../../migrations/postgres_rows/2_seals.sql")),
];
/// How often a node that starts tries to get the lock, and how long it waits in between.
const TRIES: u32 = 10;
const PAUSE: Duration = Duration::from_millis(500);
/// Longest name of a schema, in bytes.
const NAME_BYTES_MAX: usize = 63;
/// Classes of PostgreSQL's codes that say nothing about a transaction: the connection, or the server, ended.
const ENDED: [&str; 2] = ["08", "57"];

/// Whether the session that has the lock of the current schema waits for a standby.
const IS_HOLDER_WAITING: &str = "SELECT 1::BIGINT FROM pg_locks JOIN pg_stat_activity USING (pid) \
                                 WHERE locktype = 'advisory' AND wait_event = 'SyncRep' \
                                 AND objid::BIGINT = hashtextextended(current_schema(), 0) & 4294967295";
const WAITS_FOR_STANDBY: &str =
    "a commit of issuance rows is not confirmed yet: check the synchronous standby in pg_stat_replication";

/// How many processes have opened the schema, and the id of its table of rows, which changes with a restore.
const OPENED: &str = "SELECT times, CAST(CAST(to_regclass('spine') AS OID) AS BIGINT) FROM opened";

/// A schema, and the connection that has its lock.
#[derive(Debug)]
pub struct Schema {
    options: Options,
    node: NodeId,
    name: String,
    /// The answer to [`OPENED`] when this process had opened it.
    opened: Option<Vec<Value>>,
    session: Option<Session>,
    seals: Seals,
}

impl Schema {
    /// Opens the schema of a node, creates it if it does not exist, and updates its tables.
    async fn open(options: Options, node: &NodeId, seals: Seals) -> Result<Self, StoreError> {
        let name = name_of(node)?;
        let mut schema = Self { options, node: node.clone(), name, opened: None, session: None, seals };
        for _ in 1..TRIES {
            // The machine of an earlier process may have just gone.
            if !matches!(schema.connection().await, Err(sqlx::Error::Protocol(_))) {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        if let Err(why @ sqlx::Error::Protocol(_)) = schema.connection().await {
            return Err(StoreError(format!(
                "cannot use the PostgreSQL of [store] url: {}",
                schema.told(&why)
            )));
        }
        schema.migrate().await?;
        schema.adopt().await?;
        schema
            .take()
            .await
            .map_err(|why| StoreError(format!("cannot open {}: {}", schema.name(), schema.told(&why))))?;
        Ok(schema)
    }

    /// Makes sure that its rows have the checksums of this node.
    async fn adopt(&mut self) -> Result<(), StoreError> {
        let seals = self.seals.clone();
        let adopted = async {
            let mut transaction = self.connection().await?.begin().await?;
            let seals = adopt(&mut *transaction, &seals, &[&SPINE]).await?;
            confirmed(transaction.commit()).await?;
            Ok(seals)
        };
        let adopted: Done<Seals> = adopted.await;
        let adopted = adopted.map(|seals| self.seals = seals);
        adopted.map_err(|why| match why {
            Failure::Database(why) => StoreError(format!("cannot open {}: {}", self.name(), self.told(&why))),
            why @ (Failure::Untrue(_) | Failure::Refused(_)) => StoreError(format!("{}: {why}", self.name())),
        })
    }

    /// Makes this process the one that may use the schema.
    async fn take(&mut self) -> Result<(), sqlx::Error> {
        let statement = "INSERT INTO opened (one, times) VALUES (1, 1) \
                         ON CONFLICT (one) DO UPDATE SET times = opened.times + 1";
        let connection = self.connection().await?;
        // This commit also confirms the rows that an earlier process has left.
        confirmed(connection.execute(statement.to_owned(), Vec::new())).await?;
        self.opened = Some(connection.fetch(OPENED.to_owned(), Vec::new()).await?.concat());
        Ok(())
    }

    async fn migrate(&mut self) -> Result<(), StoreError> {
        let migrated = match self.connection().await {
            Ok(connection) => migrator(MIGRATIONS).run_direct(None, connection, false).await,
            Err(why) => Err(why.into()),
        };
        migrated.map_err(|why| Server { options: &self.options }.not_migrated(&why))
    }

    async fn session(&mut self) -> Result<&mut Session, sqlx::Error> {
        let session = match self.session.take() {
            Some(session) => session,
            None => tokio::time::timeout(PATIENCE, self.connect())
                .await
                .map_err(|_| sqlx::Error::PoolTimedOut)??,
        };
        Ok(self.session.insert(session))
    }

    async fn connect(&self) -> Result<Session, sqlx::Error> {
        let mut session = Session::connect(&self.options).await?;
        // The search path and the lock outlast the transaction.
        session.begin("BEGIN").await?;
        let connection = &mut session.connection;
        let (quoted, node) = (self.quoted(), &self.node);
        let usable = "SELECT has_schema_privilege(oid, 'USAGE')::INT::BIGINT FROM pg_namespace WHERE nspname::TEXT = $1";
        let usable = connection.fetch(usable.to_owned(), vec![self.name.as_str().into()]).await?;
        match usable.concat().first() {
            Some(Value::Int(1)) => {}
            Some(_) => {
                return Err(sqlx::Error::Protocol(format!(
                    "the schema {quoted} belongs to another role, as after a restore by that role: make the user of the url \
                     the owner of the schema and its tables"
                )));
            }
            None if self.opened.is_some() => {
                return Err(sqlx::Error::Protocol(format!(
                    "the rows of node {node} are gone: if the database is being restored, wait until that has ended, then \
                     restart this node"
                )));
            }
            None => connection.execute(format!("CREATE SCHEMA IF NOT EXISTS {quoted}"), Vec::new()).await?,
        }
        connection.execute(format!("SET search_path TO {quoted}"), Vec::new()).await?;
        let lock = "SELECT pg_try_advisory_lock(hashtextextended(current_schema(), 0))::INT::BIGINT";
        let got = connection.fetch(lock.to_owned(), Vec::new()).await?;
        if got.into_iter().flatten().next() != Some(Value::Int(1)) {
            // Such a session outlasts its connection, so it is probably this node's own.
            if !connection.fetch(IS_HOLDER_WAITING.to_owned(), Vec::new()).await?.is_empty() {
                return Err(sqlx::Error::Protocol(WAITS_FOR_STANDBY.to_owned()));
            }
            return Err(sqlx::Error::Protocol(format!(
                "another process uses the rows of node {node}: stop that process; if it is another node, give each its own \
                 cluster.node_id"
            )));
        }
        if let Some(opened) = &self.opened {
            same_as(connection, opened, node).await?;
        }
        sqlx::raw_sql("COMMIT").execute(connection).await?;
        Ok(session)
    }

    /// Its name in SQL.
    fn quoted(&self) -> String {
        quoted(&self.name)
    }
}

/// The name of the schema with a node's rows.
pub(super) fn name_of(node: &NodeId) -> Result<String, StoreError> {
    let name = format!("issuance {node}");
    if name.len() > NAME_BYTES_MAX {
        return Err(StoreError(format!(
            "cluster.node_id is {} bytes long, and PostgreSQL names a schema after it, with {} bytes at most: choose a \
                 shorter one",
            node.as_str().len(),
            NAME_BYTES_MAX - "issuance ".len()
        )));
    }
    Ok(name)
}

/// Makes sure that the tables are those that this process opened, and that no other has used them.
async fn same_as(connection: &mut PgConnection, opened: &[Value], node: &NodeId) -> Result<(), sqlx::Error> {
    let found = connection.fetch(OPENED.to_owned(), Vec::new()).await?.concat();
    if found == opened {
        return Ok(());
    }
    if let ([Value::Int(times), table], [Value::Int(own_times), own_table]) = (&found[..], opened)
        && table == own_table
        && times < own_times
    {
        // A standby that has taken over never learned of this process's start.
        return connection
            .execute("UPDATE opened SET times = $1".to_owned(), vec![Value::Int(*own_times)])
            .await;
    }
    Err(sqlx::Error::Protocol(if found.get(1) == opened.get(1) {
        format!(
            "another process has used the rows of node {node} since this one lost its connection: restart this one"
        )
    } else {
        format!(
            "the rows of node {node} were replaced, as by a restore: wait until that has ended, then restart this node"
        )
    }))
}

/// The rows of one node in a PostgreSQL.
pub type Postgres = Rows<Schema>;

impl Rows<Schema> {
    /// Opens the rows of a node in the PostgreSQL at `url`, and updates their tables. They belong to `calendar`.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong, and what to do. The url, which may hold a password, is not in it.
    pub async fn open(url: &str, node: &NodeId, calendar: Calendar) -> Result<Self, StoreError> {
        Self::sealed(url, node, calendar, Seals::default()).await
    }

    /// The same, whose rows have these checksums.
    pub(crate) async fn sealed(
        url: &str,
        node: &NodeId,
        calendar: Calendar,
        seals: Seals,
    ) -> Result<Self, StoreError> {
        let options = options(url)?;
        let watch = options.watch.clone();
        watch.guard(async { Self::on(Schema::open(options, node, seals).await?, calendar).await }).await?
    }

    /// Opens the rows of a node, for [`Rows::reset`].
    pub(crate) async fn reset_schema(
        url: &str,
        node: &NodeId,
        seals: Seals,
        calendar: Calendar,
        copy: Option<&str>,
    ) -> Result<String, StoreError> {
        let options = options(url)?;
        let watch = options.watch.clone();
        watch
            .guard(async { Self::reset(Schema::open(options, node, seals).await?, calendar, copy).await })
            .await?
    }

    /// For work on these rows that has no timeout.
    pub(in crate::store) fn watch(&self) -> Watch {
        self.database.options.watch.clone()
    }
}

impl Database for Schema {
    type Connection = PgConnection;
    const BEGIN: &'static str = "BEGIN";
    const PATIENCE: Duration = Duration::from_secs(10);
    const CAN_FAIL_OVER: bool = true;

    fn name(&self) -> String {
        format!("the schema {} in the PostgreSQL of [store] url", self.quoted())
    }

    fn check(&self) -> Result<(), String> {
        Ok(())
    }

    async fn connection(&mut self) -> Result<&mut PgConnection, sqlx::Error> {
        Ok(&mut self.session().await?.connection)
    }

    async fn begin_with(&mut self, begin: &str) -> Result<&mut PgConnection, sqlx::Error> {
        let session = self.session().await?;
        session.begin(begin).await?;
        Ok(&mut session.connection)
    }

    async fn begin(&mut self) -> Result<&mut PgConnection, sqlx::Error> {
        let (opened, node) = (self.opened.clone().unwrap_or_default(), self.node.clone());
        let connection = self.begin_with(Self::BEGIN).await?;
        // `pg_restore --clean` drops this table first, too, so the two cannot deadlock; and it stays the same until the commit.
        sqlx::raw_sql("LOCK TABLE spine IN ROW EXCLUSIVE MODE").execute(&mut *connection).await?;
        same_as(connection, &opened, &node).await?;
        Ok(connection)
    }

    async fn disconnect(&mut self) {
        if let Some(Session { connection, .. }) = self.session.take() {
            self.options.doubt_sessions().await;
            // A server that does not answer must not keep anybody waiting.
            let _closed = tokio::time::timeout(PATIENCE, connection.close()).await;
        }
    }

    fn is_refusal(&self, why: &sqlx::Error) -> bool {
        let code = why.as_database_error().and_then(|why| why.code());
        code.is_some_and(|code| !ENDED.iter().any(|class| code.starts_with(class)))
    }

    /// What others can see is on the primary's disk, but a standby may lack it. One that confirms a later commit has it.
    async fn secure(&mut self) -> Result<(), Failure> {
        let written = async {
            let connection = self.begin().await?;
            connection.execute("UPDATE opened SET times = times".to_owned(), Vec::new()).await?;
            connection.commit().await
        };
        let written = tokio::time::timeout(Self::PATIENCE, written).await;
        Ok(written.map_err(|_| sqlx::Error::Protocol(WAITS_FOR_STANDBY.to_owned()))??)
    }

    fn told(&self, why: &sqlx::Error) -> String {
        if let sqlx::Error::Protocol(why) = why {
            return why.clone();
        }
        let (why, what_to_do) = Server { options: &self.options }.told(why);
        format!("{why}; {what_to_do}")
    }

    fn seals(&self) -> &Seals {
        &self.seals
    }

    fn restore(&self) -> &'static str {
        "Keep the schema, which may have rows that no peer has, and the database, which may hold the ledger"
    }
}
