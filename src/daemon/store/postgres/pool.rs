//! The ledger's connections.
//!
//! sqlx's pool cannot keep anything beside a connection, and a [`Session`] has to remember which session is its own.
//!
//! Invariant: an idle connection is in no transaction. One whose [`Transaction`] is dropped is closed, which rolls it back.
//! Open connections and abandoned [`Commits`] together never exceed the size of the pool.
//!
//! Spec: src/core/spec/netting.md, Connections.

use std::io::ErrorKind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_runtime::node::backend::Gate;
use sqlx::postgres::PgConnection;
use sqlx::{Connection as _, Executor as _};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout, timeout_at};

use super::charset::Charset;
use super::commits::Commits;
use super::connect::{Options, PATIENCE, Session, code, has_code};
use crate::store::columns::{Done, Failure};
use crate::store::instance::Instance;
use crate::store::sql::{Pipeline, Rows};

/// Older connections are replaced, so that they pick up new settings of their role and database.
const AGE_MAX: Duration = Duration::from_secs(30 * 60);
/// An unused connection is closed soon, because another node may need its place on the server, and a firewall may forget it.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The pause after the server has refused a connection. Transactions share the open ones meanwhile.
const CONNECT_PAUSE: Duration = Duration::from_millis(250);

/// The smallest write that makes a commit wait for the standbys: a shared lock on a row that never changes.
const TOKEN_WRITE: &str = "SELECT FROM _sqlx_migrations WHERE version = 1 FOR KEY SHARE";

/// Whom a transaction is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::store) enum Priority {
    Caller,
    /// It never waits behind the queue of callers.
    HealthCheck,
}

/// How a transaction begins.
#[derive(Debug, Clone, Copy)]
pub(in crate::store) struct Opening<'a> {
    pub(in crate::store) begin: &'a str,
    /// A query without parameters that goes along with `begin`, and so runs before the instance is verified. It must lock no row.
    pub(in crate::store) first: Option<&'a str>,
}

impl<'a> From<&'a str> for Opening<'a> {
    fn from(begin: &'a str) -> Self {
        Self { begin, first: None }
    }
}

/// A limited number of connections, which are opened when they are needed.
#[derive(Debug, Clone)]
pub(in crate::store) struct Pool(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    options: Options,
    charset: Charset,
    size: u16,
    /// One permit for each connection.
    places: Arc<Semaphore>,
    /// One permit fewer. Callers queue here first, which leaves a place for health checks.
    callers: Semaphore,
    /// Callers hold this while they wait for a freed connection, so that they get one in turn.
    turn: tokio::sync::Mutex<()>,
    freed: Notify,
    commits: Commits,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The most recently used connection is last, and is used next, so that surplus ones expire.
    idle: Vec<Pooled>,
    /// The database that the newest connection reached. Older ones may still reach a former primary, and are not used again.
    database: String,
    /// Connections of an earlier generation are not used again.
    generation: u64,
    wants_new_connection: bool,
    connect_after: Instant,
}

#[derive(Debug)]
struct Pooled {
    session: Session,
    generation: u64,
    opened_at: Instant,
    used_at: Instant,
}

impl Pooled {
    fn new(session: Session, generation: u64) -> Self {
        let now = Instant::now();
        Self { session, generation, opened_at: now, used_at: now }
    }
}

impl State {
    /// Removes the idle connections that must not be used again.
    fn take_expired(&mut self) -> Vec<Pooled> {
        let is_expired = |pooled: &mut Pooled| {
            pooled.generation != self.generation
                || pooled.session.database != self.database
                || pooled.opened_at.elapsed() > AGE_MAX
                || pooled.used_at.elapsed() > IDLE_MAX
        };
        self.idle.extract_if(.., is_expired).collect()
    }
}

/// The right to use one connection.
pub(in crate::store) struct Place<'a> {
    pool: &'a Pool,
    priority: Priority,
    _caller: Option<SemaphorePermit<'a>>,
    permit: OwnedSemaphorePermit,
}

impl Pool {
    /// `max_connections` is the limit for the whole node, whose issuance rows have a connection of their own.
    pub(super) fn new(options: Options, first: Session, charset: Charset, max_connections: u16) -> Self {
        let size = max_connections.max(3) - 1;
        let state = State {
            database: first.database.clone(),
            idle: vec![Pooled::new(first, 0)],
            generation: 0,
            wants_new_connection: false,
            connect_after: Instant::now(),
        };

        Self(Arc::new(Shared {
            options,
            charset,
            size,
            places: Arc::new(Semaphore::new(size.into())),
            callers: Semaphore::new((size - 1).into()),
            turn: tokio::sync::Mutex::default(),
            freed: Notify::new(),
            commits: Commits::new(size),
            state: Mutex::new(state),
        }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the encoding of the database has this character.
    pub(in crate::store) fn can_store(&self, character: char) -> bool {
        self.0.charset.contains(character)
    }

    /// Makes the next transaction open a new connection, in place of an idle one.
    pub(in crate::store) fn reconnect(&self) {
        self.state().wants_new_connection = true;
    }

    /// Replaces all connections, after a failure that they probably share.
    fn discard_all(&self) {
        self.state().generation += 1;
    }

    /// Waits in the queue for a connection.
    pub(in crate::store) async fn place(&self, priority: Priority) -> Done<Place<'_>> {
        let queued = async {
            let caller = match priority {
                Priority::Caller => self.0.callers.acquire().await.ok(),
                Priority::HealthCheck => None,
            };
            let permit =
                Arc::clone(&self.0.places).acquire_owned().await.map_err(|_| sqlx::Error::PoolClosed)?;
            Ok(Place { pool: self, priority, _caller: caller, permit })
        };
        timeout(PATIENCE, queued).await.map_err(|_| sqlx::Error::PoolTimedOut)?
    }

    /// An idle connection may have ended, or lost its session. Only the failure of a new one is reported.
    async fn session_in(
        &self,
        Opening { begin, first }: Opening<'_>,
        priority: Priority,
    ) -> Result<Pooled, sqlx::Error> {
        loop {
            if let Some(mut pooled) = self.idle_connection(priority).await {
                if pooled.session.begin_reading(begin, first).await.is_ok() {
                    return Ok(pooled);
                }
                self.0.options.doubt_sessions().await;
                continue;
            }

            let generation = self.state().generation;
            match Session::connect(&self.0.options).await {
                Ok(mut session) => {
                    self.state().database.clone_from(&session.database);
                    session.begin_reading(begin, first).await?;
                    return Ok(Pooled::new(session, generation));
                }
                Err(why) if is_transient(&why) => self.state().connect_after = Instant::now() + CONNECT_PAUSE,
                Err(why) => return Err(why),
            }
        }
    }

    /// None if a new connection is to be opened. While the server refuses those, this waits for a freed one.
    async fn idle_connection(&self, priority: Priority) -> Option<Pooled> {
        let _turn = match priority {
            Priority::Caller => Some(self.0.turn.lock().await),
            Priority::HealthCheck => None,
        };

        loop {
            let freed = self.0.freed.notified();
            let (idle, expired, connect_after) = {
                let mut state = self.state();
                let mut expired = state.take_expired();
                let mut idle = state.idle.pop();
                if std::mem::take(&mut state.wants_new_connection) {
                    expired.extend(idle.take());
                }
                (idle, expired, state.connect_after)
            };

            close_all(expired).await;
            if idle.is_some() || Instant::now() >= connect_after {
                return idle;
            }
            let _try_again = timeout_at(connect_after, freed).await;
        }
    }

    fn give_back(&self, mut pooled: Pooled) {
        pooled.used_at = Instant::now();
        self.state().idle.push(pooled);
        self.0.freed.notify_waiters();
    }

    /// Waits for the transactions that have begun, refuses others, and closes every connection.
    pub(in crate::store) async fn close(&self) {
        self.0.commits.forget_abandoned();
        let _all = self.0.places.acquire_many(self.0.size.into()).await;
        self.0.places.close();

        let idle = std::mem::take(&mut self.state().idle);
        close_all(idle).await;
    }
}

/// Closing sends a message, and waits for no answer.
async fn close_all(connections: Vec<Pooled>) {
    for pooled in connections {
        let _closed = pooled.session.connection.close().await;
    }
}

/// Whether the server is restarting or full, so that another attempt to connect may succeed.
fn is_transient(why: &sqlx::Error) -> bool {
    matches!(why, sqlx::Error::Io(why) if why.kind() == ErrorKind::ConnectionRefused)
        || has_code(why, &[code::TOO_MANY, code::STARTING])
}

impl<'a> Place<'a> {
    /// Begins a transaction with this statement.
    pub(in crate::store) async fn begin(self, begin: &str) -> Result<Transaction<'a>, sqlx::Error> {
        self.open(begin.into()).await
    }

    async fn open(self, opening: Opening<'_>) -> Result<Transaction<'a>, sqlx::Error> {
        let begun = timeout(PATIENCE, self.pool.session_in(opening, self.priority)).await;
        let pooled = begun.map_err(|_| sqlx::Error::PoolTimedOut)??;
        Ok(Transaction { pooled, place: self, is_write: false })
    }

    /// Begins a transaction on the instance that the node has verified.
    pub(in crate::store) async fn begin_verified(
        mut self,
        gate: &Gate,
        opening: Opening<'_>,
    ) -> Done<Transaction<'a>> {
        let Self { pool, priority, .. } = self;
        let since = Instant::now();

        loop {
            let transaction = self.open(opening).await?;
            if gate.admits(transaction.instance()) {
                return Ok(transaction);
            }

            // The verifier needs a connection, too.
            transaction.roll_back(None).await;
            gate.wait(since).await.map_err(|why| Failure::Refused(why.to_owned()))?;
            self = pool.place(priority).await?;
        }
    }
}

/// A transaction, in the session of its connection.
pub(in crate::store) struct Transaction<'a> {
    pooled: Pooled,
    place: Place<'a>,
    /// Whether its commit may wait for a standby.
    is_write: bool,
}

impl Transaction<'_> {
    pub(in crate::store) fn sql(&mut self) -> &mut PgConnection {
        &mut self.pooled.session.connection
    }

    pub(in crate::store) fn pipeline(&mut self) -> Pipeline<'_, PgConnection> {
        Pipeline::new(self.sql(), Vec::new())
    }

    /// The rows of [`Opening::first`], if it began with such a statement.
    pub(in crate::store) fn first_rows(&mut self) -> Result<Option<Rows>, sqlx::Error> {
        self.pooled.session.first_rows.take().transpose()
    }

    pub(in crate::store) fn instance(&self) -> Instance {
        self.pooled.session.instance()
    }

    /// Call this before the first write. It fails while the synchronous standby is known to be away.
    pub(in crate::store) async fn prepare_to_write(&mut self) -> Done<()> {
        self.is_write = true;
        self.place.pool.0.commits.admit_write(&mut self.pooled.session.connection).await
    }

    /// Makes the commit wait until the synchronous standbys have everything that this transaction has read.
    ///
    /// The primary shows a transaction that no standby has if its wait was cancelled, or cut short by a restart. A standby that
    /// confirms a later commit has that transaction, too.
    pub(in crate::store) async fn replicate_reads(&mut self) -> Done<()> {
        if self.pooled.session.has_standbys {
            self.prepare_to_write().await?;
            self.sql().execute(TOKEN_WRITE).await?;
        }
        Ok(())
    }

    pub(in crate::store) async fn commit(self) -> Result<(), sqlx::Error> {
        let Self { mut pooled, place, is_write } = self;
        let pool = place.pool;
        let pending = if is_write {
            Some(pool.0.commits.start(pooled.session.process, place.permit).await?)
        } else {
            None
        };

        pooled.session.commit().await?;

        // The connection comes first, or the next holder of the place would open another one.
        pool.give_back(pooled);
        if let Some(pending) = pending {
            pending.succeeded();
        }
        Ok(())
    }

    /// Ends it after a failure, which is the database's if there is a `cause`.
    ///
    /// The connection is kept only if it is known to be innocent. A session keeps the settings that it started with, so it could go
    /// on failing after the database is repaired.
    pub(in crate::store) async fn roll_back(mut self, cause: Option<&sqlx::Error>) {
        if cause.is_some_and(|cause| has_code(cause, &[code::READ_ONLY])) {
            self.place.pool.discard_all();
        }

        // Closing a connection also rolls its transaction back.
        let is_innocent = cause.is_none_or(|cause| has_code(cause, &code::CONTENTION));
        if is_innocent && self.sql().execute("ROLLBACK").await.is_ok() {
            self.place.pool.give_back(self.pooled);
        }
    }
}
