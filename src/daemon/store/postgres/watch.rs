//! Notices a connection that is half open.
//!
//! If the server loses power, or ends a session during a partition, a client that waits for an answer learns nothing: sqlx cannot
//! turn on TCP keepalive. Requests have timeouts. A migration or a repair may rightly take hours, so it gets a [`Watch`] instead.
//!
//! Spec: src/core/spec/netting.md, Connections.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use firedrill_runtime::StoreError;
use sqlx::Connection as _;
use sqlx::postgres::{PgConnectOptions, PgConnection};
use tokio::time::{sleep, timeout};

use super::connect::{DATABASE, PATIENCE, last_text};

/// Most work ends sooner, and so needs no second connection.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Work that has closed its session on purpose needs a moment to return, or to open the next.
const GRACE: Duration = Duration::from_secs(2);
/// Not the name of a node, or `--seal` and `--repair` would refuse to run beside it.
const APPLICATION_NAME: &str = "firedrilld watch";

/// The server process of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Backend {
    pub(super) process: i32,
    /// The answer to [`DATABASE`], which changes when the server restarts.
    pub(super) database: String,
}

/// Watches the session that was opened last. Clones watch the same session.
#[derive(Clone)]
pub(in crate::store) struct Watch {
    options: PgConnectOptions,
    backend: Arc<Mutex<Option<Backend>>>,
}

impl Watch {
    pub(super) fn new(options: &PgConnectOptions) -> Self {
        Self { options: options.clone().application_name(APPLICATION_NAME), backend: Arc::default() }
    }

    pub(super) fn follow(&self, backend: Backend) {
        *self.backend.lock().unwrap_or_else(PoisonError::into_inner) = Some(backend);
    }

    /// Runs `work`, and drops it if the server no longer has its session. A server that does not answer proves nothing.
    pub(in crate::store) async fn guard<T>(&self, work: impl Future<Output = T>) -> Result<T, StoreError> {
        tokio::select! {
            biased;
            done = Box::pin(work) => Ok(done),
            () = Box::pin(self.session_ended()) => Err(StoreError(
                "the PostgreSQL of [store] url lost this process's session before it answered, as after a power loss or a \
                 partition: run this again"
                    .to_owned(),
            )),
        }
    }

    async fn session_ended(&self) {
        loop {
            sleep(CHECK_INTERVAL).await;

            let Some(backend) = self.followed() else { continue };
            let Ok(Ok(false)) = timeout(PATIENCE, self.is_alive(&backend)).await else { continue };

            sleep(GRACE).await;
            if self.followed() == Some(backend) {
                return;
            }
        }
    }

    fn followed(&self) -> Option<Backend> {
        self.backend.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    async fn is_alive(&self, backend: &Backend) -> Result<bool, sqlx::Error> {
        let mut connection = PgConnection::connect_with(&self.options).await?;
        let query =
            format!("{DATABASE} AND EXISTS (SELECT FROM pg_stat_activity WHERE pid = {})", backend.process);
        let database = last_text(&mut connection, query).await?;

        let _closed = connection.close().await;
        Ok(database.as_ref() == Some(&backend.database))
    }
}
