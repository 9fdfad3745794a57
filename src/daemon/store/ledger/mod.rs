//! The store of the netting: sessions, ledger and reservations in memory, an SQLite file or a PostgreSQL.
//!
//! Each request is atomic, and the contract itself carries it out ([`LedgerState`]): the rows that it touches
//! are read, handled, and written back if they changed. Commits are synced (`synchronous = FULL`, `synchronous_commit =
//! on`), so an answer never reports anything that a power loss could undo.
//!
//! SQLite has one writer at a time, and requests that wait for it share a commit ([`group`]). On PostgreSQL each request is one
//! transaction, and several run at once: rows are locked before they are read. If two transactions
//! create the same thing at once, the later one finds its key taken, and starts again. A node that
//! stops in the middle of a transaction, frozen or cut off, blocks the others for at most 3 s.
//!
//! For the netting every failure is [`Unavailable`]: nobody knows what was done. The log says why, at most once per
//! [`TELL_PAUSE`].

mod acceptances;
mod activation;
mod archive;
mod check;
mod clock;
mod currency;
mod examine;
mod group;
mod heartbeat;
mod history;
mod load;
mod locks;
mod missing;
mod note;
mod reconcile;
mod redate;
mod repair;
mod rows;
mod save;
mod settings;
mod settled;
mod tables;
mod takeover;
mod transaction;
mod unlisted;
mod verify;
mod words;
mod writes;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex as Lock, PoisonError};
use std::time::Duration;

use firedrill_core::config::{Config, CreditConfig, StoreConfig};
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency, Key};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Line, Request, Unavailable, Verdict};
use firedrill_core::time::WallTime;
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::{CreditTerms, Gate, History, Position, RequestFailure};
use firedrill_runtime::{Clock as _, StoreError, StoreFuture, SystemClock};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tracing::{error, info, warn};

pub(super) use self::acceptances::{Accepted, read as read_acceptances, read_accepted};
pub(super) use self::activation::{Address, provenance, provenance_without_site};
pub use self::archive::Record;
use self::archive::{ARCHIVED, FirstLine, Forget, Old};
use self::check::Progress;
pub(super) use self::check::first_findings;
use self::clock::{Aged, CLOCK, Confirm, GAPS, Tick, Witness};
use self::currency::{CURRENCIES, Credited};
use self::group::Writer;
pub(super) use self::history::Copy;
use self::history::{COPY, FORKS, Follow};
use self::locks::LockedAccounts;
pub(super) use self::note::noted_number;
pub(super) use self::reconcile::reconcile;
pub(super) use self::repair::{Repaired, Unverified, repair};
use self::rows::{ACCOUNTS, LINES, MOVEMENTS, POSITIONS, POSTINGS, RESULTS, SESSIONS};
use self::settings::{Keep, SETTINGS};
use self::tables::{Begin, FindTransfer, Handle};
use self::transaction::{Deadline, Queued, in_time};
pub(super) use self::verify::verify;
pub(super) use self::writes::read as read_writes;
use super::columns::{Done, Failure};
use super::postgres::{self, Pool, Priority, code, has_code};
use super::seals::Seals;
use super::sql::{Sql, Value};
use super::sqlite::File;
use super::table::{Db, Table};

/// How long closing the connections may take.
const CLOSE_LIMIT: Duration = Duration::from_secs(5);
/// The log reports failures at most once in this time.
const TELL_PAUSE: Duration = Duration::from_secs(10);
/// Its tables with checksums.
pub(super) const TABLES: [&Table; 14] = [
    &SESSIONS,
    &MOVEMENTS,
    &ACCOUNTS,
    &LINES,
    &POSTINGS,
    &POSITIONS,
    &RESULTS,
    &ARCHIVED,
    &CLOCK,
    &GAPS,
    &SETTINGS,
    &COPY,
    &FORKS,
    &CURRENCIES,
];

/// Why a request has no answer.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct LedgerError {
    why: String,
    cause: Cause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The database failed or hung.
    Store,
    /// The store works, and one of its rows is not what was written.
    AlteredRow,
    /// Another transaction holds a lock that this one needs.
    LockedRow,
    /// The same in `ledger_writes`, which every payment needs.
    LockedPosition,
    /// The transaction got no connection, or the node refuses the store. The heartbeat shows whether the database is at fault.
    NotAdmitted,
    /// Take-over has moved the scope to another node.
    NotOwner,
}

impl LedgerError {
    fn new(cause: Cause, why: impl Into<String>) -> Self {
        Self { why: why.into(), cause }
    }
}

impl From<Failure> for LedgerError {
    fn from(why: Failure) -> Self {
        let cause = match &why {
            Failure::Untrue(_) => Cause::AlteredRow,
            Failure::Refused(_) | Failure::Database(sqlx::Error::PoolTimedOut) => Cause::NotAdmitted,
            Failure::Database(why) if has_code(why, &[code::LOCK_TIMEOUT]) => Cause::LockedRow,
            Failure::Database(_) => Cause::Store,
        };
        Self::new(cause, why.to_string())
    }
}

/// The store of the netting.
#[derive(Debug)]
pub struct Ledger {
    kind: Kind,
    seals: Seals,
    failures: Lock<Failures>,
    witness: Witness,
    copy: Copy,
    pub(crate) gate: Gate,
    pub(crate) position: Position,
    /// Accounts that lack postings of an older node. The database refuses such a node, and a repair needs a stop, so they stay the
    /// same.
    frozen: BTreeSet<(Account, Currency)>,
    locked: LockedAccounts,
    /// Whether appends are checked against the node list of take-over.
    checks_owners: bool,
}

#[derive(Debug)]
enum Kind {
    /// Nothing survives.
    Memory(Box<Mutex<LedgerState>>),
    /// One writer at a time, and somebody who reads beside it.
    Sqlite {
        writer: Box<Writer>,
        reader: Box<Queued<File>>,
    },
    Postgres(Pool),
}

impl Ledger {
    /// An empty one in memory.
    pub fn in_memory() -> Self {
        Self::of(Kind::Memory(Box::default()), Seals::default())
    }

    fn of(kind: Kind, seals: Seals) -> Self {
        let (failures, witness, copy, frozen) = Default::default();
        Self {
            kind,
            seals,
            failures,
            witness,
            copy,
            gate: Gate::default(),
            position: Position::default(),
            frozen,
            locked: LockedAccounts::default(),
            checks_owners: false,
        }
    }

    /// Looks at the clock and the tables, before anything is asked.
    async fn begun(mut self) -> Result<Self, LedgerError> {
        let (last, unlisted) = self.carry_out(&Begin(&self.copy)).await?;
        self.copy.saw(last);
        self.frozen = unlisted.iter().map(unlisted::Unlisted::place).collect();
        if let Some(first) = unlisted.first() {
            error!(
                posting = first.posting,
                accounts = self.frozen.len(),
                "an older node posted after an upgrade, and balances lack that; their accounts are refused: stop every node, and run \
                 `firedrilld --repair`"
            );
        }
        self.tick().await?;
        Ok(self)
    }

    /// One in an SQLite file, which is created if it does not exist.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong, and what to do.
    pub async fn in_file(path: &Path) -> Result<Self, StoreError> {
        Self::on(File::open(path, Seals::default()).await?).await
    }

    /// Like [`Ledger::in_file`], on an open file.
    pub(crate) async fn on(file: File) -> Result<Self, StoreError> {
        let (seals, path) = (file.seals().clone(), file.path().to_owned());
        let reader = Box::new(Queued::new(file.again()));
        let writer = Box::new(Writer::new(file.with_savepoints().await));
        let ledger = Self { copy: Copy::of_file(&path), ..Self::of(Kind::Sqlite { writer, reader }, seals) };
        ledger
            .begun()
            .await
            .map_err(|why| StoreError(format!("cannot open the ledger in {}: {why}", path.display())))
    }

    /// One in the PostgreSQL at `url`, whose tables are updated.
    ///
    /// # Errors
    /// [`StoreError`] says what is wrong, and what to do. The url, which may hold a password, is not in it.
    pub async fn in_postgres(url: &str) -> Result<Self, StoreError> {
        Self::sealed_in_postgres(url, Seals::default()).await
    }

    /// The same, whose rows have these checksums.
    pub(crate) async fn sealed_in_postgres(url: &str, seals: Seals) -> Result<Self, StoreError> {
        Self::pooled_in_postgres(url, seals, StoreConfig::default().max_connections).await
    }

    /// The same, for a node with this `store.max_connections`.
    pub(super) async fn pooled_in_postgres(
        url: &str,
        seals: Seals,
        max_connections: u16,
    ) -> Result<Self, StoreError> {
        let (pool, seals) = postgres::open(url, &seals, max_connections).await?;
        let begun = Self::of(Kind::Postgres(pool), seals).begun().await;
        begun.map_err(|why| {
            let advice = match why.cause {
                Cause::Store | Cause::LockedRow | Cause::LockedPosition => {
                    "; if it is up, look for a long transaction in pg_stat_activity. If one waits for SyncRep, bring the synchronous \
                     standby back, or remove it from synchronous_standby_names"
                }
                Cause::AlteredRow | Cause::NotAdmitted | Cause::NotOwner => "",
            };
            StoreError(format!("cannot open the ledger in the PostgreSQL of [store] url: {why}{advice}"))
        })
    }

    /// Carries out a request. `now` is the clock of the store in memory; databases have their own.
    ///
    /// # Errors
    /// [`LedgerError`]: nobody knows whether it was carried out.
    pub async fn handle(&self, now: WallTime, request: &Request) -> Result<Answer, LedgerError> {
        if *request == Request::Reconcile {
            return self.reconcile().await;
        }

        let job = Handle {
            now,
            request,
            copy: &self.copy,
            frozen: &self.frozen,
            locked: BTreeSet::new(),
            checks_owner: self.checks_owners,
        };
        let done = if let Kind::Postgres(pool) = &self.kind
            && !request.is_read()
        {
            let deadline = Deadline::default();
            deadline.enforce(Box::pin(self.around_locks(pool, job, &deadline))).await?
        } else {
            Box::pin(self.carry_out(&job)).await?
        };
        let (answer, number) =
            done.ok_or_else(|| LedgerError::new(Cause::NotOwner, "the scope has moved to another node"))?;
        if let Some(number) = number {
            self.copy.saw(number);
        }
        Ok(answer)
    }

    /// Stores the settings that give its amounts their meaning, or compares them with those that it has.
    pub(super) async fn keep_settings(&self, terms: CreditTerms) -> Result<(), LedgerError> {
        self.carry_out(&Keep(terms)).await
    }

    /// How much of the issued supply is credited. None if another currency has replaced that of `credit`.
    pub(crate) async fn credited(&self, credit: &CreditConfig) -> Result<Option<Decimal>, LedgerError> {
        self.carry_out(&Credited { currency: &credit.currency, places: credit.places }).await
    }

    /// Stores that this process has been running, which is what makes rows [old](Ledger::old), and dates back what a clock that was
    /// ahead has left. Call it every few seconds.
    ///
    /// # Errors
    /// [`LedgerError`]: the next call does it.
    pub async fn tick(&self) -> Result<(), LedgerError> {
        while self.carry_out(&Tick).await? {}
        Ok(())
    }

    /// Takes an operator's word that the store's clock is right: all time up to now counts towards the age of rows, and later rows
    /// are dated back. Returns that clock, in Unix milliseconds.
    ///
    /// # Errors
    /// [`LedgerError`]: nobody knows whether it did.
    pub async fn confirm_clock(&self) -> Result<i64, LedgerError> {
        let now_ms = self.carry_out(&Confirm(&self.witness, SystemClock::new().now().wall)).await?;
        self.tick().await?;
        Ok(now_ms)
    }

    /// The numbers of settled sessions, with the marks of these.
    pub(crate) async fn history(&self, numbers: [u64; 2]) -> Result<History, LedgerError> {
        self.carry_out(&Follow(numbers, &self.copy)).await
    }

    pub(super) async fn find_transfer(&self, key: &Key) -> Result<Option<Transfer>, LedgerError> {
        self.carry_out(&FindTransfer(key)).await
    }

    /// The first line of a statement that has not left the database.
    pub(crate) async fn first_line(
        &self,
        account: &Account,
        currency: &Currency,
    ) -> Result<Option<Line>, LedgerError> {
        self.carry_out(&FirstLine(account, currency)).await
    }

    /// What is older than this, with the time that it is older than; a part of it if there is much. Nothing in memory.
    /// Only time counts in which a process [ticked](Ledger::tick), or that an operator [confirmed](Ledger::confirm_clock).
    ///
    /// # Errors
    /// [`LedgerError`]: it cannot be read now.
    pub async fn old(&self, age: Duration) -> Result<(Vec<Record>, i64), LedgerError> {
        let (dated, before_ms) = self.old_dated(age).await?;
        Ok((dated.into_iter().map(|(record, _)| record).collect(), before_ms))
    }

    /// Like [`Ledger::old`], each record with the time at which it was settled, posted or refused, in Unix milliseconds.
    ///
    /// # Errors
    /// [`LedgerError`]: it cannot be read now.
    pub async fn old_dated(&self, age: Duration) -> Result<(Vec<(Record, i64)>, i64), LedgerError> {
        let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
        let before_ms = self.carry_out(&Aged { age_ms }).await?;
        Ok((self.carry_out(&Old { before_ms }).await?, before_ms))
    }

    /// Whether a name may have this character.
    pub(super) fn can_store(&self, character: char) -> bool {
        match &self.kind {
            Kind::Memory(_) | Kind::Sqlite { .. } => true,
            Kind::Postgres(pool) => pool.can_store(character),
        }
    }

    /// Refuses settings with a name that the ledger would have to store, and cannot.
    pub(super) fn check_names(&self, config: &Config) -> Result<(), StoreError> {
        let mut names = Vec::new();
        names.extend(config.cluster.node_id.iter().map(|node| ("cluster.node_id", node.as_str())));
        if let Some(netting) = &config.netting {
            names.extend(netting.nodes.keys().map(|node| ("netting.nodes", node.as_str())));
            if let Some(credit) = &netting.credit {
                names.push(("netting.credit.account", credit.account.as_str()));
                names.push(("netting.credit.currency", credit.currency.as_str()));
            }
        }

        for (key, name) in names {
            if let Some(character) = name.chars().find(|character| !self.can_store(*character)) {
                return Err(StoreError(format!(
                    "{key} has the name {name:?}, and the encoding of the database of [store] url lacks {character:?}: choose \
                     another name, or use a database with ENCODING 'UTF8'"
                )));
            }
        }
        Ok(())
    }

    /// The id that was drawn for its database; none in memory.
    pub(crate) const fn id(&self) -> Option<i64> {
        self.seals.id()
    }

    /// Removes records that are older than this time. Their keys can then be used again.
    ///
    /// # Errors
    /// [`LedgerError`]: nobody knows whether it did.
    pub async fn forget(&self, records: &[Record], before_ms: i64) -> Result<(), LedgerError> {
        self.carry_out(&Forget { records, before_ms }).await
    }

    /// Carries out a request now, and logs a failure.
    pub(super) async fn execute(&self, request: &Request) -> Result<Answer, RequestFailure> {
        let answer = self.handle(SystemClock::new().now().wall, request).await;
        self.tell(answer.as_ref().err());
        if let Some(account) = answer.as_ref().ok().and_then(altered) {
            self.failures.lock().unwrap_or_else(PoisonError::into_inner).tell_altered(account);
        }

        answer.map_err(|why| match why.cause {
            Cause::Store | Cause::LockedPosition => RequestFailure::Store,
            Cause::AlteredRow | Cause::LockedRow | Cause::NotOwner | Cause::NotAdmitted => {
                RequestFailure::Isolated
            }
        })
    }

    /// Closes the store once there are no more requests: an SQLite file is then complete.
    pub async fn close(&self) {
        match &self.kind {
            Kind::Memory(_) => {}
            Kind::Sqlite { writer, reader } => {
                reader.inner.lock().await.disconnect().await;
                writer.end().await;
            }
            Kind::Postgres(pool) => {
                // A server that does not answer must not keep a finished process alive.
                if timeout(CLOSE_LIMIT, pool.close()).await.is_err() {
                    warn!(limit = ?CLOSE_LIMIT, "closing the connections to [store] url: the server does not end them");
                }
            }
        }
    }

    /// Looks for what was altered, in steps.
    pub async fn inspector(&self) -> Inspector {
        let place = match &self.kind {
            Kind::Memory(_) => Place::Memory,
            // With a connection of its own, so nobody waits.
            Kind::Sqlite { reader, .. } => Place::Sqlite(Box::new(reader.inner.lock().await.again())),
            Kind::Postgres(pool) => Place::Postgres(pool.clone()),
        };
        Inspector { place, seals: self.seals.clone(), progress: Progress::default() }
    }

    fn tell(&self, failed: Option<&LedgerError>) {
        // The verifier has logged why it denies access.
        if !self.gate.is_denied() {
            self.failures.lock().unwrap_or_else(PoisonError::into_inner).tell(failed);
        }
    }
}

impl firedrill_runtime::Ledger for Ledger {
    fn handle(&self, request: Request) -> StoreFuture<'_, Result<Answer, Unavailable>> {
        Box::pin(async move { self.execute(&request).await.map_err(|_| Unavailable) })
    }
}

/// Looks at a ledger, page by page, from the beginning to the end and again.
#[derive(Debug)]
pub struct Inspector {
    place: Place,
    seals: Seals,
    progress: Progress,
}

/// Where it looks.
#[derive(Debug)]
enum Place {
    Memory,
    Sqlite(Box<File>),
    Postgres(Pool),
}

impl Inspector {
    /// Looks at the next page. Returns what was altered there, and whether it was the last one.
    ///
    /// # Errors
    /// [`LedgerError`]: it cannot be read now.
    pub async fn step(&mut self) -> Result<(Vec<String>, bool), LedgerError> {
        let Self { place, seals, progress } = self;
        match place {
            Place::Memory => Ok((Vec::new(), true)),
            Place::Sqlite(file) => {
                let found = async {
                    let sql = file.connection().await?;
                    sql.execute(sqlx::SqliteConnection::SNAPSHOT.to_owned(), Vec::new()).await?;
                    let found = next_page(sql, seals, progress).await?;
                    sql.execute("COMMIT".to_owned(), Vec::new()).await?;
                    Ok(found)
                };
                let found: Done<_> = found.await;
                if found.is_err() {
                    file.disconnect().await;
                }
                Ok(found?)
            }
            Place::Postgres(pool) => {
                let found = async {
                    let mut transaction =
                        pool.place(Priority::Caller).await?.begin(sqlx::PgConnection::SNAPSHOT).await?;
                    let found = next_page(transaction.sql(), seals, progress).await?;
                    transaction.commit().await?;
                    Done::Ok(found)
                };
                in_time(found).await
            }
        }
    }
}

async fn next_page<S: Sql>(sql: &mut S, seals: &Seals, progress: &mut Progress) -> Done<(Vec<String>, bool)> {
    check_whole(sql).await?;
    check::step(&mut Db { sql, seals }, progress).await
}

/// Refuses tables that are being restored: what is read there is wrong, and what is written aborts the restore.
pub(super) async fn check_whole<S: Sql>(sql: &mut S) -> Done<()> {
    let is_whole = sql.fetch(S::WHOLE.to_owned(), Vec::new()).await? == [[Value::Int(1)]];
    if is_whole { Ok(()) } else { Err(not_whole()) }
}

fn not_whole() -> Failure {
    Failure::Refused(
        "the ledger's tables lack their keys, as during a restore: let the restore end; if it has failed, repeat it into an empty \
         database"
            .to_owned(),
    )
}

/// What the log has reported about failures.
#[derive(Debug, Default)]
struct Failures {
    /// When it last reported one.
    told_at: Option<Instant>,
    /// Whether it still has to report that requests work again.
    awaited: bool,
    /// How many failures it has not reported.
    untold: u64,
    /// When it last reported that a balance was altered.
    altered_at: Option<Instant>,
}

/// The account that an answer says was altered.
fn altered(answer: &Answer) -> Option<&Account> {
    if let Answer::Verdicts(verdicts) = answer {
        return verdicts
            .iter()
            .find_map(|verdict| if let Verdict::Altered(account) = verdict { Some(account) } else { None });
    }
    if let Answer::Altered(account) = answer { Some(account) } else { None }
}

impl Failures {
    fn tell_altered(&mut self, account: &Account) {
        if self.altered_at.is_none_or(|at| at.elapsed() >= TELL_PAUSE) {
            error!(%account, "the balance of this account was altered in the database, and is refused: POST /netting/reconcile restores it, or says why not");
            self.altered_at = Some(Instant::now());
        }
    }

    fn tell(&mut self, failed: Option<&LedgerError>) {
        let Some(why) = failed else {
            if std::mem::take(&mut self.awaited) {
                info!("the netting store answers again");
            }
            return;
        };
        if self.told_at.is_some_and(|at| at.elapsed() < TELL_PAUSE) {
            self.untold += 1;
            return;
        }
        let untold = self.untold;
        let what_to_do = match why.cause {
            Cause::AlteredRow => {
                "a row of the ledger is refused: if a node of release 0.1.0 went on after an upgrade, stop every node, and run \
                 `firedrilld --repair`; otherwise copy just that row from a backup, with its checksum"
            }
            Cause::LockedRow | Cause::LockedPosition => {
                "requests fail because of a lock in the database: find the long transaction in pg_stat_activity, and end it. If it \
                 waits for SyncRep, bring the synchronous standby back instead"
            }
            Cause::NotOwner => {
                return info!(%why, "a call got STORE.UNAVAILABLE, and its retry will reach the new owner");
            }
            Cause::Store | Cause::NotAdmitted => {
                "the netting store does not answer: check [store] url and its server"
            }
        };
        error!(%why, not_shown = untold, "{what_to_do}");
        *self = Self {
            told_at: Some(Instant::now()),
            awaited: why.cause != Cause::LockedRow,
            untold: 0,
            altered_at: self.altered_at,
        };
    }
}
