//! Writes to an SQLite file. Requests that wait for it at the same time share one transaction, and so one sync of the disk.
//!
//! A request locks the file, joins the open group or begins one, does its work, and queues again. The first member to get the lock
//! back commits for all. So no request waits for others to arrive, and a group is as large as the queue was.
//!
//! Invariants:
//! - A request that fails is undone alone. The first of a group has the transaction for that, and each later one a savepoint.
//! - Each request advances the ledger's position by itself.
//! - No member returns before the commit, not even with a refusal: that may rest on what an earlier member wrote.
//! - If the commit fails, the outcome is unknown for all members.
//!
//! Spec: src/core/spec/netting.md, Shared commits.

use std::sync::PoisonError;

use tokio::sync::{OwnedMutexGuard, watch};

use super::tables::{self, Job};
use super::transaction::Queued;
use super::{Cause, Ledger, LedgerError, writes};
use crate::store::columns::{Done, Failure};
use crate::store::postgres::Priority;
use crate::store::sql::{Pipeline, Sql as _, Statement};
use crate::store::sqlite::{BEGIN_WRITE, File};
use crate::store::table::Db;

/// A group takes no more members after this many keys and rows, which are those of about 64 transfers.
const SIZE_MAX: usize = 1_024;

/// The connection that writes, and its queue.
#[derive(Debug)]
pub(super) struct Writer {
    queue: Queued<State>,
    /// How many jobs are in the queue, at work, or waiting for their commit.
    jobs: std::sync::Mutex<usize>,
}

#[derive(Debug)]
struct State {
    file: File,
    group: Option<Group>,
}

/// An open transaction.
#[derive(Debug)]
struct Group {
    members: usize,
    size: usize,
    has_savepoint: bool,
    /// Set during each use of the connection. If another job finds it set, the user was cancelled in the middle of its statements.
    is_in_use: bool,
    /// The slot of the position, and its count after the latest member.
    counted: Option<((String, i64), u64)>,
    /// Sends one value, when the group ends. If the sender is dropped before that, the outcome is unknown.
    outcome: watch::Sender<Option<Result<(), String>>>,
    _turn: Option<OwnedMutexGuard<()>>,
}

/// Counts a job in [`Writer::jobs`] until it is dropped.
struct Present<'a>(&'a Writer);

impl Drop for Present<'_> {
    fn drop(&mut self) {
        let mut jobs = self.0.jobs.lock().unwrap_or_else(PoisonError::into_inner);
        *jobs -= 1;

        // All members were cancelled. Their transaction would keep the file locked until the next job comes.
        if *jobs == 0
            && let Ok(mut state) = self.0.queue.inner.try_lock()
            && state.group.take().is_some()
        {
            state.file.abandon();
        }
    }
}

impl Writer {
    pub(super) fn new(file: File) -> Self {
        Self { queue: Queued::new(State { file, group: None }), jobs: std::sync::Mutex::default() }
    }

    fn enter(&self) -> Present<'_> {
        *self.jobs.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        Present(self)
    }

    /// Closes the connection for good.
    pub(super) async fn end(&self) {
        let mut state = self.queue.inner.lock().await;
        state.group = None;
        state.file.end().await;
    }
}

impl State {
    /// Rolls the group back, as far as it is not committed.
    async fn fail(&mut self, why: String) {
        // SQLite has already rolled back some failures itself, which the connection does not know.
        self.file.disconnect().await;
        if let Some(group) = self.group.take() {
            group.outcome.send_replace(Some(Err(why)));
        }
    }
}

impl Group {
    /// The statements that go ahead of those of the next member.
    fn opening(&self) -> Vec<Statement> {
        if self.members == 0 {
            return BEGIN_WRITE.split("; ").map(Statement::of).collect();
        }

        // The savepoint of the member before is released only now, which takes no call of its own.
        let mut statements = Vec::new();
        if self.has_savepoint {
            statements.push(Statement::of("RELEASE request"));
        }
        statements.push(Statement::of("SAVEPOINT request"));
        statements
    }
}

impl Ledger {
    /// Carries out a job that writes, and returns when it is durable.
    pub(super) async fn write_to_sqlite<J: Job>(
        &self,
        writer: &Writer,
        job: &J,
    ) -> Result<J::Output, LedgerError> {
        let _present = writer.enter();
        let mut state = writer.queue.lock_in_time(job.priority()).await?;

        let takes_job = |group: &Group| job.shares_commit() && group.size < SIZE_MAX && !group.is_in_use;
        if !state.group.as_ref().is_none_or(takes_job) {
            self.commit_group(&mut state).await;
        }
        if state.group.is_none() {
            begin_group(&mut state).await?;
        }

        let mut outcome = state.group.as_ref().expect("a group has begun").outcome.subscribe();
        let output = self.join_group(&mut state, job).await?;

        if job.shares_commit() {
            drop(state);
            tokio::select! {
                biased;
                _ended = outcome.changed() => {}
                mut state = writer.queue.lock(Priority::Caller) => {
                    // If our group has ended meanwhile, any open group is a later one, which its own members commit.
                    if matches!(outcome.has_changed(), Ok(false)) {
                        self.commit_group(&mut state).await;
                    }
                }
            }
        } else {
            self.commit_group(&mut state).await;
        }

        let outcome = outcome.borrow().clone();
        let outcome = outcome.unwrap_or_else(|| Err("the file was closed before the commit".to_owned()));
        outcome.map(|()| output).map_err(|why| LedgerError::new(Cause::Store, why))
    }

    /// Does a job in the open group. If it fails, the group is as before, or has failed too.
    async fn join_group<J: Job>(&self, state: &mut State, job: &J) -> Result<J::Output, LedgerError> {
        let group = state.group.as_mut().expect("a group has begun");
        let connection = state.file.connected().expect("an open group has a connection");
        group.is_in_use = true;

        let opening = group.opening();
        let opening_length = opening.len();
        let mut pipeline = Pipeline::new(&mut *connection, opening);
        let work = async {
            let mut db = Db { sql: &mut pipeline, seals: &self.seals };
            let output = tables::carry_out(&mut db, &self.witness, job, None).await?;
            let counted = if job.is_counted() { writes::count(&self.position, db.sql).await? } else { None };
            db.sql.flush().await?;

            // The next member uses the same slot, since nothing is counted without the lock.
            Done::Ok((output, counted.map(|(slot, writes)| ((slot.node.to_string(), slot.number), writes))))
        };
        let done = work.await;

        let progress = pipeline.progress();
        group.size += progress.size;
        group.has_savepoint = group.members > 0 && progress.completed >= opening_length;

        match done {
            Ok((output, counted)) => {
                group.members += 1;
                group.counted = counted.or(group.counted.take());
                group.is_in_use = false;
                Ok(output)
            }
            Err(why) => {
                // This fails if SQLite has rolled the whole transaction back, as it may on a full disk.
                let undo = "ROLLBACK TO request".to_owned();
                if group.has_savepoint && connection.execute(undo, Vec::new()).await.is_ok() {
                    group.is_in_use = false;
                } else {
                    state.fail(why.to_string()).await;
                }
                Err(why.into())
            }
        }
    }

    /// Ends the open group, and tells its members how.
    async fn commit_group(&self, state: &mut State) {
        let group = state.group.as_mut().expect("a group has begun");
        if std::mem::replace(&mut group.is_in_use, true) {
            return state.fail("another request in the same transaction was cancelled".to_owned()).await;
        }

        let file = &mut state.file;
        let commit = async {
            file.connected().expect("an open group has a connection").commit().await?;
            if let Some((slot, writes)) = group.counted.take() {
                self.position.known().writes.raise(slot, writes);
            }
            file.check_content().await?;
            file.note_commit().await;
            Ok::<(), sqlx::Error>(())
        };
        if let Err(why) = commit.await {
            return state.fail(Failure::from(why).to_string()).await;
        }

        // The file may have disappeared since it took the commit, so the members get the result of one more check.
        let group = state.group.take().expect("a group has begun");
        group.outcome.send_replace(Some(state.file.check()));
    }
}

/// Checks the file, and opens a group. Its first member begins the transaction.
async fn begin_group(state: &mut State) -> Result<(), LedgerError> {
    let turn = state.file.turn_to_write().await;

    state.file.check().map_err(|why| LedgerError::new(Cause::Store, why))?;
    if let Err(why) = state.file.connection().await {
        state.file.disconnect().await;
        return Err(Failure::from(why).into());
    }

    state.group = Some(Group {
        members: 0,
        size: 0,
        has_savepoint: false,
        is_in_use: false,
        counted: None,
        outcome: watch::Sender::new(None),
        _turn: turn,
    });
    Ok(())
}
