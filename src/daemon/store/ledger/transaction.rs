//! Runs a [`Job`] as a transaction: its place in the queue, its retries, and its count in the ledger's position.

use std::sync::PoisonError;
use std::time::Duration;

use firedrill_core::netting::machine::ANSWER_PATIENCE;
use firedrill_core::netting::store::Request;
use sqlx::{Connection as _, PgConnection};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep, timeout};

use super::locks::{BEGIN_IMPATIENT, POLL_INTERVAL, WAIT_MAX};
use super::tables::{self, Handle, Job};
use super::{Cause, Kind, Ledger, LedgerError, clock, writes};
use crate::store::columns::{Done, Failure};
use crate::store::postgres::{Opening, Place, Pool, Priority, code, has_code};
use crate::store::sql::Pipeline;
use crate::store::sqlite::File;
use crate::store::table::Db;

/// How often a transaction is repeated because another one conflicted with it.
const TRIES_MAX: u32 = 8;
/// How long a request may wait for an SQLite connection. Its caller has given up by then.
const QUEUE_TIME_MAX: Duration = ANSWER_PATIENCE;

/// How a transaction on PostgreSQL sends its count in the ledger's position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Count {
    /// In one statement with the job's last writes, which saves a round trip.
    WithWrites,
    /// In a statement of its own, which shows whether a lock timeout is that of the position.
    Alone,
}

/// One connection to an SQLite file, and the queue for it.
#[derive(Debug)]
pub(super) struct Queued<T> {
    /// Callers queue here first, so that a health check waits for one transaction at most.
    callers: Mutex<()>,
    pub(super) inner: Mutex<T>,
}

impl<T> Queued<T> {
    pub(super) fn new(inner: T) -> Self {
        Self { callers: Mutex::default(), inner: Mutex::new(inner) }
    }

    pub(super) async fn lock(&self, priority: Priority) -> MutexGuard<'_, T> {
        let _first_in_line = match priority {
            Priority::Caller => Some(self.callers.lock().await),
            Priority::HealthCheck => None,
        };
        self.inner.lock().await
    }

    /// Gives up after [`QUEUE_TIME_MAX`].
    pub(super) async fn lock_in_time(&self, priority: Priority) -> Result<MutexGuard<'_, T>, LedgerError> {
        let locked = timeout(QUEUE_TIME_MAX, self.lock(priority)).await;
        locked.map_err(|_| {
            LedgerError::new(Cause::NotAdmitted, "earlier transactions on the file take too long")
        })
    }
}

impl Ledger {
    pub(super) async fn carry_out<J: Job>(&self, job: &J) -> Result<J::Output, LedgerError> {
        match &self.kind {
            Kind::Memory(memory) => Ok(job.in_memory(&mut *memory.lock().await)),
            Kind::Sqlite { writer, reader } => {
                self.gate.pass().await.map_err(|why| LedgerError::new(Cause::NotAdmitted, why))?;

                if job.only_reads() {
                    self.read_from_sqlite(&mut *reader.lock_in_time(job.priority()).await?, job).await
                } else {
                    self.write_to_sqlite(writer, job).await
                }
            }
            Kind::Postgres(pool) => {
                let begin =
                    if job.needs_snapshot() { "BEGIN ISOLATION LEVEL REPEATABLE READ" } else { "BEGIN" };
                let deadline = Deadline::default();
                let work = async {
                    let place = pool.place(job.priority()).await?;
                    self.on_postgres(pool, place, begin.into(), job, Count::Alone, &deadline).await
                };
                deadline.enforce(work).await
            }
        }
    }

    pub(super) async fn read_from_sqlite<J: Job>(
        &self,
        file: &mut File,
        job: &J,
    ) -> Result<J::Output, LedgerError> {
        let check = |file: &File| file.check().map_err(|why| LedgerError::new(Cause::Store, why));
        check(file)?;

        let done = async {
            let mut transaction = file.connection().await?.begin().await?;
            let mut pipeline = Pipeline::new(&mut *transaction, Vec::new());
            let mut db = Db { sql: &mut pipeline, seals: &self.seals };
            let answer = tables::carry_out(&mut db, &self.witness, job, None).await?;

            transaction.commit().await?;
            file.check_content().await?;
            Done::Ok(answer)
        };

        match done.await {
            // The file may have disappeared since it accepted this.
            Ok(answer) => check(file).map(|()| answer),
            Err(why) => {
                // SQLite has already rolled back some failures itself, which the connection does not know.
                file.disconnect().await;
                Err(why.into())
            }
        }
    }

    /// Carries out a request that writes to PostgreSQL, so that it never waits long for a lock while it holds a connection.
    pub(super) async fn around_locks<'a>(
        &self,
        pool: &Pool,
        mut job: Handle<'a>,
        deadline: &Deadline,
    ) -> Result<<Handle<'a> as Job>::Output, LedgerError> {
        let request = job.request;
        let began = Instant::now();
        let clock_reading = clock::reading::<PgConnection>();
        let opening = Opening { begin: BEGIN_IMPATIENT, first: Some(&clock_reading) };
        let mut count = Count::WithWrites;

        loop {
            job.locked = self.locked.wait(pool, &self.gate, request).await?;
            // An `Accept` has the movements of many callers, and goes on with those that it can decide.
            if let Some((account, _)) = job.locked.first() {
                let why =
                    LedgerError::new(Cause::LockedRow, format!("another transaction keeps {account} locked"));
                if !matches!(request, Request::Accept { .. }) {
                    return Err(why);
                }
                self.tell(Some(&why));
            }

            // A request that was ahead in the queue may have found another lock.
            let place = pool.place(Priority::Caller).await?;
            if !self.locked.needed_by(request).is_subset(&job.locked) {
                continue;
            }

            let mut done = self.on_postgres(pool, place, opening, &job, count, deadline).await;
            deadline.transaction_ended();
            if is_lock_timeout(&done) {
                count = Count::Alone;
                done = self
                    .locked
                    .diagnose(pool, &self.gate, request)
                    .await
                    .map_err(LedgerError::from)
                    .and(done);
            }
            if !is_lock_timeout(&done) || began.elapsed() > WAIT_MAX {
                return done;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn on_postgres<'a, J: Job>(
        &self,
        pool: &'a Pool,
        mut place: Place<'a>,
        opening: Opening<'_>,
        job: &J,
        count: Count,
        deadline: &Deadline,
    ) -> Result<J::Output, LedgerError> {
        let mut tries = 1;

        loop {
            let mut transaction = place.begin_verified(&self.gate, opening).await?;
            deadline.transaction_began();
            let mut has_count_failed = false;
            let work = async {
                let clock_rows = transaction.first_rows()?;
                if !job.only_reads() {
                    transaction.prepare_to_write().await?;
                }

                let mut pipeline = transaction.pipeline();
                let mut db = Db { sql: &mut pipeline, seals: &self.seals };
                let answer = tables::carry_out(&mut db, &self.witness, job, clock_rows).await?;

                if count == Count::Alone {
                    db.sql.flush().await?;
                }
                let counted =
                    if job.is_counted() { writes::count(&self.position, db.sql).await } else { Ok(None) };
                has_count_failed = count == Count::Alone && counted.is_err();
                let counted = counted?;
                pipeline.flush().await?;

                if job.only_reads() && J::shows_outcome(&answer) {
                    transaction.replicate_reads().await?;
                }
                Done::Ok((answer, counted))
            };

            let why = match work.await {
                Ok((answer, counted)) => match transaction.commit().await {
                    Ok(()) => {
                        if let Some((slot, writes)) = counted {
                            slot.committed(writes);
                        }
                        return Ok(answer);
                    }
                    Err(why) => why.into(),
                },
                Err(why) => {
                    transaction
                        .roll_back(if let Failure::Database(cause) = &why { Some(cause) } else { None })
                        .await;
                    why
                }
            };

            // A read-only session may date from before a repair, and the pool has now discarded all of those.
            let is_read_only = matches!(&why, Failure::Database(why) if has_code(why, &[code::READ_ONLY]));
            let is_repeated =
                if is_read_only { tries == 1 } else { tries < TRIES_MAX && is_in_the_way(&why) };
            if !is_repeated {
                let mut why = LedgerError::from(why);
                if has_count_failed && why.cause == Cause::LockedRow {
                    why.cause = Cause::LockedPosition;
                }
                return Err(why);
            }

            tries += 1;
            deadline.transaction_ended();
            place = pool.place(job.priority()).await?;
        }
    }
}

/// Nobody waits for an answer after [`ANSWER_PATIENCE`]. A connection without an answer by then may be dead without
/// knowing it. It is dropped with its transaction, which frees its place and, on the server, its locks.
pub(super) async fn in_time<T, E: Into<LedgerError>>(
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, LedgerError> {
    let done = timeout(ANSWER_PATIENCE, work)
        .await
        .map_err(|late| LedgerError::new(Cause::Store, late.to_string()))?;
    done.map_err(Into::into)
}

/// Like [`in_time`], and tells a slow database from a request that has used up its time in this node's queues.
#[derive(Debug, Default)]
pub(super) struct Deadline {
    /// The start of the transaction that is running.
    began_at: std::sync::Mutex<Option<Instant>>,
}

impl Deadline {
    fn began_at(&self) -> std::sync::MutexGuard<'_, Option<Instant>> {
        self.began_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn transaction_began(&self) {
        *self.began_at() = Some(Instant::now());
    }

    fn transaction_ended(&self) {
        *self.began_at() = None;
    }

    pub(super) async fn enforce<T>(
        &self,
        work: impl Future<Output = Result<T, LedgerError>>,
    ) -> Result<T, LedgerError> {
        timeout(ANSWER_PATIENCE, work).await.unwrap_or_else(|late| {
            let in_database = self.began_at().map_or(Duration::ZERO, |at| at.elapsed());
            Err(if in_database >= ANSWER_PATIENCE / 2 {
                LedgerError::new(Cause::Store, late.to_string())
            } else {
                LedgerError::new(
                    Cause::NotAdmitted,
                    "the request spent most of its time waiting for a connection",
                )
            })
        })
    }
}

fn is_lock_timeout<T>(done: &Result<T, LedgerError>) -> bool {
    matches!(done, Err(LedgerError { cause: Cause::LockedRow | Cause::LockedPosition, .. }))
}

/// Whether this transaction conflicted with another one and did nothing.
fn is_in_the_way(why: &Failure) -> bool {
    const CODES: [&str; 3] = [code::UNIQUE_VIOLATION, code::SERIALIZATION_FAILURE, code::DEADLOCK];
    matches!(why, Failure::Database(why) if has_code(why, &CODES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_timeout_blames_the_store_only_if_it_had_most_of_the_time() {
        for (queued_s, cause) in
            [(0, Cause::Store), (4, Cause::Store), (6, Cause::NotAdmitted), (60, Cause::NotAdmitted)]
        {
            let deadline = Deadline::default();
            let work = async {
                sleep(Duration::from_secs(queued_s)).await;
                deadline.transaction_began();
                std::future::pending::<Result<(), LedgerError>>().await
            };
            assert_eq!(
                deadline.enforce(work).await.unwrap_err().cause,
                cause,
                "after {queued_s} s in the queue"
            );
        }
    }
}
