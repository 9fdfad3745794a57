//! From tables to memory and back: the rows that a request touches are read, the contract handles them, and changed rows are
//! written.

use std::collections::BTreeSet;

use firedrill_core::netting::names::{Key, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{
    Answer, Request, SETTLED_MAX, SettledSession, Unsettled, Verdict, transfer_id,
};
use firedrill_core::time::WallTime;
use firedrill_runtime::node::Transfer;
use firedrill_runtime::node::backend::in_memory;

use super::clock::{self, Timing, Witness};
use super::currency::remaining_credit;
use super::history::Copy;
use super::load::{check_new, is_settled, load, load_postings};
use super::rows::{RESULTS, SESSIONS, has_altered_movement, take_session};
use super::save::save;
use super::unlisted::{self, Place, Unlisted};
use super::words::word;
use crate::store::columns::{Columns, Done};
use crate::store::postgres::Priority;
use crate::store::sql::{Rows, Sql, Value};
use crate::store::table::Db;

/// What one transaction does.
pub(super) trait Job: Sync {
    type Output: Send;

    /// Whether it reads in several statements what has to be of one moment, without locks.
    fn needs_snapshot(&self) -> bool {
        false
    }

    /// Whether it changes nothing: then nobody who writes has to wait for it.
    fn only_reads(&self) -> bool {
        false
    }

    /// Whether it advances the ledger's position, because no node would make up for its loss.
    fn is_counted(&self) -> bool {
        false
    }

    /// Whether it may share its commit with others on SQLite. They then wait for it, so it must be brief.
    fn shares_commit(&self) -> bool {
        false
    }

    /// Whether the output of a read tells what became of a payment. A caller may act on that, so it has to survive a failover.
    fn shows_outcome(_output: &Self::Output) -> bool {
        false
    }

    fn priority(&self) -> Priority {
        Priority::Caller
    }

    /// What it does with the ledger's time.
    fn timing(&self) -> Timing {
        if self.only_reads() { Timing::Reads } else { Timing::Dates }
    }

    /// Does it at the ledger's time.
    fn on_tables<S: Sql>(
        &self,
        db: &mut Db<'_, S>,
        now: WallTime,
    ) -> impl Future<Output = Done<Self::Output>> + Send;

    fn in_memory(&self, memory: &mut LedgerState) -> Self::Output;
}

/// Carries out a request. Its output has the number of the session that it settled, if it did. It has no output, and changes
/// nothing, if the scope has moved to another node.
pub(super) struct Handle<'a> {
    /// The time of the store in memory.
    pub(super) now: WallTime,
    pub(super) request: &'a Request,
    pub(super) copy: &'a Copy,
    /// Accounts that count as altered, whatever their rows say.
    pub(super) frozen: &'a BTreeSet<Place>,
    /// Wallets that another transaction has locked. An `Accept` does not read them, and leaves their movements undecided.
    pub(super) locked: BTreeSet<Place>,
    /// Whether take-over is enabled.
    pub(super) checks_owner: bool,
}

impl Job for Handle<'_> {
    type Output = Option<(Answer, Option<i64>)>;

    fn needs_snapshot(&self) -> bool {
        matches!(self.request, Request::Balances(_))
    }

    fn only_reads(&self) -> bool {
        self.request.is_read()
    }

    fn is_counted(&self) -> bool {
        !self.only_reads() && !matches!(self.request, Request::ListUnsettled { .. } | Request::Credit { .. })
    }

    fn shares_commit(&self) -> bool {
        true
    }

    fn shows_outcome(output: &Self::Output) -> bool {
        match output {
            Some((Answer::Verdicts(verdicts), _)) => !verdicts.is_empty(),
            Some((Answer::Settled(sessions), _)) => !sessions.is_empty(),
            Some((Answer::Journal(journal), _)) => {
                journal.entries.iter().any(|entry| entry.outcome.is_some())
            }
            _ => false,
        }
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, now: WallTime) -> Done<Self::Output> {
        let Self { request, copy, frozen, .. } = *self;
        let credit = remaining_credit(db, request).await?;
        let request = credit.as_ref().unwrap_or(request);
        if let Request::ListUnsettled { limit, takes_turn } = request {
            return Ok(Some((list_unsettled(db, now, *limit, *takes_turn).await?, None)));
        }
        if let Request::ListOwn { node } = request {
            // The order lets both databases use the index of unsettled sessions.
            let own = "SELECT id, phase, stamp_ms FROM sessions WHERE phase <> 'settled' AND node = $1 ORDER BY turn, id";
            let rows = db.fetch(own, vec![node.as_str().into()]).await?;
            let listed = rows.iter().map(|row| unsettled(row, now)).collect::<Done<_>>()?;
            return Ok(Some((Answer::Unsettled(listed), None)));
        }
        if let Request::Settled { after } = request {
            return Ok(Some((settled(db, *after).await?, None)));
        }

        // The contract leaves the movements of an altered wallet undecided, along with the rest of their batch.
        let mut memory = LedgerState::default();
        memory.altered.clone_from(&self.locked);
        let list = load(db, &mut memory, request, self.checks_owner).await?;
        if matches!(request, Request::Result { .. }) && has_altered_movement(&memory) {
            // The key names something else than what was recorded, so nothing is known of that.
            return Ok(Some((Answer::Verdicts(vec![Verdict::Conflict]), None)));
        }
        memory.altered.extend(frozen.iter().cloned());
        if self.only_reads() {
            return Ok(Some((memory.handle(now, request), None)));
        }

        if list.is_some_and(|list| !list.admits(&memory, request)) {
            return Ok(None);
        }

        let before = memory.clone();
        let mut answer = memory.handle(now, request);
        if let Answer::Verdicts(verdicts) = &mut answer {
            for verdict in verdicts {
                if matches!(verdict, Verdict::Altered(wallet) if self.locked.iter().any(|(locked, _)| locked == wallet))
                {
                    *verdict = Verdict::Pending;
                }
            }
        }

        save(db, now.unix_ms(), &before, &memory).await?;
        let mut number = None;
        for id in memory.sessions.keys().filter(|id| is_settled(&memory, id) && !is_settled(&before, id)) {
            number = Some(copy.number(db, id.as_str(), now.unix_ms()).await?);
        }
        Ok(Some((answer, number)))
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Self::Output {
        Some((memory.handle(self.now, self.request), None))
    }
}

/// The first transaction of a process. Its output is the number of the last settled session, and what older nodes left unlisted.
pub(super) struct Begin<'a>(pub(super) &'a Copy);

impl Job for Begin<'_> {
    type Output = (i64, Vec<Unlisted>);

    fn timing(&self) -> Timing {
        Timing::Begins
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        Ok((self.0.begin(db).await?, unlisted::untimed(db).await?))
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Self::Output {
        (0, Vec::new())
    }
}

/// Looks a transfer up by its key.
pub(super) struct FindTransfer<'a>(pub(super) &'a Key);

impl Job for FindTransfer<'_> {
    type Output = Option<Transfer>;

    fn only_reads(&self) -> bool {
        true
    }

    fn shows_outcome(transfer: &Self::Output) -> bool {
        transfer.is_some()
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        let names = [transfer_id(self.0)];
        let mut memory = LedgerState::default();
        load_postings(db, &mut memory, &names).await?;

        // A posting that somebody has deleted must not look like one that never was.
        check_new(db, &memory, &names).await?;
        Ok(self.in_memory(&mut memory))
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Self::Output {
        in_memory::find_transfer(memory, self.0)
    }
}

/// Does a job in a transaction that has begun. `clock_rows` are those of [`clock::reading`], if it began with that.
pub(super) async fn carry_out<S: Sql, J: Job>(
    db: &mut Db<'_, S>,
    witness: &Witness,
    job: &J,
    clock_rows: Option<Rows>,
) -> Done<J::Output> {
    let now_ms = match clock_rows {
        Some(found) => clock::now_from(db, witness, job.timing(), found).await?,
        None => clock::now(db, witness, job.timing()).await?,
    };
    job.on_tables(db, WallTime::from_unix_ms(now_ms)).await
}

/// The sessions that were settled after one.
async fn settled<S: Sql>(db: &mut Db<'_, S>, after: u64) -> Done<Answer> {
    let next = format!("WHERE number > $1 ORDER BY number LIMIT {SETTLED_MAX}");
    let mut told = Vec::new();
    for row in db.find(&RESULTS, &next, vec![i64::try_from(after).unwrap_or(i64::MAX).into()]).await? {
        let mut columns = Columns::of(Some(&row));
        let (number, id) = (columns.count("results.number")?, columns.text("results.session")?);
        let mut memory = LedgerState::default();
        for row in db.find(&SESSIONS, "WHERE id = $1", vec![id.into()]).await? {
            take_session(&mut memory, &row)?;
        }
        let sessions = memory.sessions.into_iter();
        told.extend(
            sessions
                .filter_map(|(session, one)| Some(SettledSession { number, session, report: one.report? })),
        );
    }
    Ok(Answer::Settled(told))
}

/// Reads the columns `id`, `phase` and `stamp_ms` of a session.
fn unsettled(row: &[Value], now: WallTime) -> Done<Unsettled> {
    let mut columns = Columns::of(Some(row));
    let session: SessionId = columns.name("sessions.id", SessionId::new)?;
    let phase = word(&columns.text("sessions.phase")?)?;
    let stamp_ms = columns.int("sessions.stamp_ms")?;

    let age_ms = u64::try_from(now.unix_ms().saturating_sub(stamp_ms)).unwrap_or(0);
    Ok(Unsettled { session, phase, age_ms })
}

/// The next sessions in turn: whichever node sweeps, the returned ones come last from now on.
async fn list_unsettled<S: Sql>(
    db: &mut Db<'_, S>,
    now: WallTime,
    limit: u32,
    takes_turn: bool,
) -> Done<Answer> {
    /// Where a stamp is in [`SESSIONS`].
    const STAMP: usize = 6;
    // One sweep at a time: the second one continues after the first.
    if takes_turn {
        db.execute("UPDATE swept SET times = times + 1", Vec::new()).await?;
    }
    let now_ms = now.unix_ms();
    let ahead = format!("WHERE phase <> 'settled' AND stamp_ms > $1{}", S::LOCK);
    for mut row in db.find(&SESSIONS, &ahead, vec![now_ms.into()]).await? {
        row[STAMP] = Value::Int(now_ms);
        db.update(&SESSIONS, row).await?;
    }
    let statement =
        "SELECT id, phase, stamp_ms FROM sessions WHERE phase <> 'settled' ORDER BY turn, id LIMIT $1";
    let rows = db.fetch(statement, vec![i64::from(limit).into()]).await?;
    let listed = rows.iter().map(|row| unsettled(row, now)).collect::<Done<Vec<_>>>()?;
    for one in listed.iter().filter(|_| takes_turn) {
        let statement = "UPDATE sessions SET turn = (SELECT MAX(turn) + 1 FROM sessions WHERE phase <> 'settled') WHERE id = $1";
        db.execute(statement, vec![one.session.as_str().into()]).await?;
    }
    Ok(Answer::Unsettled(listed))
}
