//! The commits that a pool has sent, and those of them that it has given up on.
//!
//! A session that waits for a synchronous standby does not notice that its connection is closed. If the pool replaced that
//! connection, the server would fill up with the node's sessions. So a commit without an answer keeps its place in the pool, until
//! another session sees that it has ended.
//!
//! A *place* is one of the pool's connection slots.
//!
//! Invariant: one place never has a commit that writes. It serves reads, and finds out when the other places are free again.
//!
//! Absent: terminating such a session. That would show its transaction to readers, although no standby has it.
//!
//! Spec: docs/cluster/operate.md, With a synchronous standby.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use sqlx::postgres::PgConnection;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::connect::{code, has_code};
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::Sql as _;

/// How long a transaction waits for its turn to commit. The server ends one that is idle for longer.
const TURN_PATIENCE: Duration = Duration::from_secs(3);

/// The other sessions of nodes that are running a statement, and whether each waits for a standby.
const BUSY_SESSIONS: &str = "SELECT pid::BIGINT, (wait_event IS NOT DISTINCT FROM 'SyncRep')::INT::BIGINT FROM pg_stat_activity \
                             WHERE pid <> pg_backend_pid() AND application_name = current_setting('application_name') \
                             AND (state = 'active' OR wait_event = 'SyncRep')";

#[derive(Debug)]
pub(super) struct Commits {
    /// One permit fewer than the pool has places.
    turns: Arc<Semaphore>,
    abandoned: Mutex<Vec<Sent>>,
}

/// What a commit occupies.
#[derive(Debug)]
struct Sent {
    /// The id of its session's process on the server.
    process: i64,
    _turn: OwnedSemaphorePermit,
    _place: OwnedSemaphorePermit,
}

/// A commit that is under way. It is abandoned if this is dropped before [`Pending::succeeded`].
pub(super) struct Pending<'a> {
    commits: &'a Commits,
    sent: Option<Sent>,
}

impl Commits {
    pub(super) fn new(places: u16) -> Self {
        assert!(places >= 2, "one place commits, and another one watches it");
        Self { turns: Arc::new(Semaphore::new(usize::from(places - 1))), abandoned: Mutex::default() }
    }

    fn abandoned(&self) -> MutexGuard<'_, Vec<Sent>> {
        self.abandoned.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the session of this process may commit, and takes over its place.
    pub(super) async fn start(
        &self,
        process: i64,
        place: OwnedSemaphorePermit,
    ) -> Result<Pending<'_>, sqlx::Error> {
        let turn = timeout(TURN_PATIENCE, Arc::clone(&self.turns).acquire_owned()).await;
        let turn = turn.map_err(|_| sqlx::Error::PoolTimedOut)?.expect("the semaphore is never closed");
        Ok(Pending { commits: self, sent: Some(Sent { process, _turn: turn, _place: place }) })
    }

    /// Frees the places of abandoned commits that have ended, and refuses a new write while one still waits for a standby.
    ///
    /// Standbys confirm commits in order, so the new one could only wait, too.
    pub(super) async fn admit_write(&self, connection: &mut PgConnection) -> Done<()> {
        let mut ended: Vec<i64> = self.abandoned().iter().map(|sent| sent.process).collect();
        if ended.is_empty() {
            return Ok(());
        }

        let busy = connection.fetch(BUSY_SESSIONS.to_owned(), Vec::new()).await;
        if busy.as_ref().is_err_and(|why| has_code(why, &[code::NO_PRIVILEGE])) {
            // Where the view is hidden, the places would never be freed.
            self.forget_abandoned();
        }

        let mut is_standby_away = false;
        for row in busy? {
            let mut columns = Columns::of(Some(&row));
            let process = columns.int("pg_stat_activity.pid")?;
            let waits_for_standby = columns.int("pg_stat_activity.wait_event")? != 0;

            is_standby_away |= waits_for_standby && ended.contains(&process);
            ended.retain(|&other| other != process);
        }
        self.abandoned().retain(|sent| !ended.contains(&sent.process));

        if is_standby_away {
            return Err(Failure::Refused(
                "an earlier commit still waits for a synchronous standby: bring the standby back, or remove it from \
                 synchronous_standby_names"
                    .to_owned(),
            ));
        }
        Ok(())
    }

    /// Frees the places of all abandoned commits.
    pub(super) fn forget_abandoned(&self) {
        self.abandoned().clear();
    }
}

impl Pending<'_> {
    pub(super) fn succeeded(mut self) {
        self.sent = None;
    }
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        if let Some(sent) = self.sent.take() {
            self.commits.abandoned().push(sent);
        }
    }
}
