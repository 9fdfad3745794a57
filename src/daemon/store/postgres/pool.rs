//! The ledger's connections.
//!
//! sqlx's pool cannot keep anything beside a connection, and a [`Session`] has to remember which session is its own.
//!
//! Invariant: an idle connection is in no transaction. One whose [`Transaction`] is dropped is closed, which rolls it back.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill_runtime::node::backend::Gate;
use sqlx::postgres::PgConnection;
use sqlx::{Connection as _, Executor as _};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;
use tokio::time::timeout;

use super::connect::{CONNECTIONS_MAX, Options, PATIENCE, Session, is_crossed};
use crate::store::columns::{Done, Failure};
use crate::store::instance::Instance;

/// Up to [`CONNECTIONS_MAX`] connections, which are opened when they are needed.
#[derive(Debug, Clone)]
pub(in crate::store) struct Pool(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    options: Options,
    places: Semaphore,
    /// They take turns, so that no firewall forgets one.
    idle: Mutex<VecDeque<Session>>,
    /// The database that the newest connection reached. Older ones may still reach a former primary, and are not used again.
    database: Mutex<String>,
    wants_new_connection: AtomicBool,
}

impl Pool {
    /// Begins a transaction on the instance that the node has verified.
    pub(in crate::store) async fn begin_verified(&self, gate: &Gate, begin: &str) -> Done<Transaction<'_>> {
        let since = Instant::now();
        loop {
            let transaction = self.begin(begin).await?;
            if gate.admits(transaction.instance()) {
                return Ok(transaction);
            }

            // The verifier needs a connection, too.
            transaction.roll_back(None).await;
            gate.wait(since).await.map_err(|why| Failure::Refused(why.to_owned()))?;
        }
    }

    pub(super) fn new(options: Options, first: Session) -> Self {
        let places = Semaphore::new(CONNECTIONS_MAX as usize);
        let database = Mutex::new(first.database.clone());
        let idle = Mutex::new([first].into());
        Self(Arc::new(Shared {
            options,
            places,
            idle,
            database,
            wants_new_connection: AtomicBool::new(false),
        }))
    }

    /// Makes the next transaction open a new connection, in place of an idle one.
    pub(in crate::store) fn reconnect(&self) {
        self.0.wants_new_connection.store(true, Ordering::Relaxed);
    }

    fn database(&self) -> MutexGuard<'_, String> {
        self.0.database.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn idle(&self) -> MutexGuard<'_, VecDeque<Session>> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a transaction with this statement.
    pub(in crate::store) async fn begin(&self, begin: &str) -> Result<Transaction<'_>, sqlx::Error> {
        let begun = async {
            let place = self.0.places.acquire().await.map_err(|_| sqlx::Error::PoolClosed)?;
            Ok(Transaction { session: self.session_in(begin).await?, pool: self, _place: place })
        };
        timeout(PATIENCE, begun).await.map_err(|_| sqlx::Error::PoolTimedOut)?
    }

    /// An idle connection may have ended, or lost its session. Only the failure of a new one is reported.
    async fn session_in(&self, begin: &str) -> Result<Session, sqlx::Error> {
        let wants_new = self.0.wants_new_connection.swap(false, Ordering::Relaxed);
        loop {
            let Some(mut session) = self.idle().pop_front() else { break };
            if wants_new {
                break;
            }
            if session.database != *self.database() {
                continue;
            }
            if session.begin(begin).await.is_ok() {
                return Ok(session);
            }
            self.0.options.doubt_sessions().await;
        }
        let mut session = Session::await_server(&self.0.options).await?;
        self.database().clone_from(&session.database);
        session.begin(begin).await?;
        Ok(session)
    }

    /// Waits for the transactions that have begun, refuses others, and closes every connection.
    pub(in crate::store) async fn close(&self) {
        let _all = self.0.places.acquire_many(CONNECTIONS_MAX).await;
        self.0.places.close();
        let idle = std::mem::take(&mut *self.idle());
        for session in idle {
            let _closed = session.connection.close().await;
        }
    }
}

/// A transaction, in the session of its connection.
pub(in crate::store) struct Transaction<'a> {
    session: Session,
    pool: &'a Pool,
    _place: SemaphorePermit<'a>,
}

impl Transaction<'_> {
    pub(in crate::store) fn sql(&mut self) -> &mut PgConnection {
        &mut self.session.connection
    }

    pub(in crate::store) fn instance(&self) -> Instance {
        self.session.instance()
    }

    pub(in crate::store) async fn commit(mut self) -> Result<(), sqlx::Error> {
        self.session.commit().await?;
        self.pool.idle().push_back(self.session);
        Ok(())
    }

    /// Ends it after a failure, which is the database's if there is a `cause`.
    pub(in crate::store) async fn roll_back(mut self, cause: Option<&sqlx::Error>) {
        if cause.is_none_or(|cause| cause.as_database_error().is_some() && !is_crossed(cause)) {
            // A connection that fails at this is closed, which has the same effect.
            if self.session.connection.execute("ROLLBACK").await.is_ok() {
                self.pool.idle().push_back(self.session);
            }
        }
    }
}
