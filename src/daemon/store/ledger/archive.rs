//! What is old leaves the database: settled sessions with their movements and postings, transfers, credits, refusals, and the
//! lines of statements.
//!
//! Whoever removes it has written it elsewhere before. Balances stay, and so does the last line of each statement from before
//! that time. The table `archived` says up to when something may be missing.

use std::collections::BTreeSet;

use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope};
use firedrill_core::netting::store::memory::{Known, LedgerState};
use firedrill_core::netting::store::{Line, Reason};
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::in_memory;
use serde::{Deserialize, Serialize};

use super::clock::SET_BACK_MS;
use super::rows::{LINES, MOVEMENTS, POSTINGS, SESSIONS, line_of, take_movement, take_posting, take_session};
use super::settled::Settled;
use super::tables::Job;
use super::unlisted::check_timed;
use crate::store::columns::{Columns, Done};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, Table};

/// Most sessions that leave at once, the movements after which no more of them do, and most of anything else.
const SESSIONS_MAX: u32 = 64;
const MOVEMENTS_MAX: usize = 12_000;
const OTHERS_MAX: u32 = 1_000;
/// Up to when something may have left: one row.
pub(super) const ARCHIVED: Table = Table { name: "archived", columns: &["one", "until_ms"], keys: 1 };
/// Postings that belong to no session, as their index has them.
pub(super) const ALONE: &str = "substr(id, 1, 4) NOT IN ('net_', 'mv_s')";

/// Something that leaves the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// A settled session.
    Session(Box<Settled>),
    /// A transfer, or a credit of what was issued.
    Posting {
        /// Its name.
        id: String,
        /// What it moved.
        legs: Vec<Leg>,
        /// Whether it was refused, and moved nothing.
        refused: bool,
    },
    /// A movement that was refused at once.
    Refused {
        /// Whose.
        scope: Scope,
        /// What was to move.
        movement: Movement,
        /// Why it did not.
        reason: Reason,
    },
}

impl Record {
    /// The first thing in it that does not follow from the rest.
    pub(crate) fn broken(&self) -> Option<String> {
        match self {
            Self::Session(settled) => settled.broken(),
            Self::Posting { .. } | Self::Refused { .. } => None,
        }
    }

    /// What it posted.
    fn legs(&self) -> Vec<&Leg> {
        match self {
            Self::Session(settled) => settled.postings.values().flatten().collect(),
            Self::Posting { legs, refused: false, .. } => legs.iter().collect(),
            Self::Posting { refused: true, .. } | Self::Refused { .. } => Vec::new(),
        }
    }
}

/// Finds what is from before a time. Nothing leaves a store in memory.
pub(super) struct Old {
    pub(super) before_ms: i64,
}

impl Job for Old {
    type Output = Vec<(Record, i64)>;

    /// Another node may remove a session while this one reads its parts.
    fn needs_snapshot(&self) -> bool {
        true
    }

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        check_timed(db).await?;
        old(db, self.before_ms).await
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Self::Output {
        Vec::new()
    }
}

/// Reads the first line of a statement that has not left.
pub(super) struct FirstLine<'a>(pub(super) &'a Account, pub(super) &'a Currency);

impl Job for FirstLine<'_> {
    type Output = Option<Line>;

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Option<Line>> {
        let first = "WHERE account = $1 AND currency = $2 ORDER BY number LIMIT 1";
        let found = db.find(&LINES, first, vec![self.0.as_str().into(), self.1.as_str().into()]).await?;
        found.first().map(|row| line_of(row)).transpose()
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Option<Line> {
        in_memory::first_line(memory, self.0, self.1)
    }
}

/// Removes records that are older than a time.
pub(super) struct Forget<'a> {
    pub(super) records: &'a [Record],
    pub(super) before_ms: i64,
}

impl Job for Forget<'_> {
    type Output = ();

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<()> {
        forget(db, self.records, self.before_ms).await
    }

    fn in_memory(&self, _memory: &mut LedgerState) {}
}

/// The oldest of what is from before a time, each with its own. Altered rows stay.
async fn old<S: Sql>(db: &mut Db<'_, S>, before_ms: i64) -> Done<Vec<(Record, i64)>> {
    // Both tables end with it.
    let at_ms = |row: &[Value]| Columns::of(row.last().map(std::slice::from_ref)).int("at_ms");
    let (mut records, mut movements) = (Vec::new(), 0);
    let settled = format!("WHERE phase = 'settled' AND stamp_ms < $1 ORDER BY stamp_ms LIMIT {SESSIONS_MAX}");
    for (row, _) in sound(db, &SESSIONS, &settled, before_ms).await? {
        if movements >= MOVEMENTS_MAX {
            break;
        }
        let mut memory = LedgerState::default();
        take_session(&mut memory, &row)?;
        for (id, session) in memory.sessions {
            let settled = Settled::read(db, &id, &session).await?;
            if let Some(settled) = settled.filter(|settled| settled.broken().is_none()) {
                movements += settled.entries.len();
                records.push((Record::Session(Box::new(settled)), session.stamp.unix_ms()));
            }
        }
    }
    // A line can be later than its posting. Left alone in a time that is not archived, it would mean that the posting was removed.
    let alone = format!(
        "WHERE {ALONE} AND at_ms < $1 AND COALESCE((SELECT MAX(at_ms) FROM lines WHERE posting = postings.id), 0) < $1 \
         ORDER BY at_ms LIMIT {OTHERS_MAX}"
    );
    for (row, _) in sound(db, &POSTINGS, &alone, before_ms).await? {
        let (mut memory, at_ms) = (LedgerState::default(), at_ms(&row)?);
        take_posting(&mut memory, &row)?;
        let posted = memory.postings.into_iter().map(|row| (row, false));
        let postings = posted.chain(memory.refused.into_iter().map(|row| (row, true)));
        records.extend(postings.map(|((id, legs), refused)| (Record::Posting { id, legs, refused }, at_ms)));
    }
    let refused =
        format!("WHERE session IS NULL AND at_ms > 0 AND at_ms < $1 ORDER BY at_ms LIMIT {OTHERS_MAX}");
    for row in sound(db, &MOVEMENTS, &refused, before_ms).await? {
        let mut memory = LedgerState::default();
        take_movement(&mut memory, &row)?;
        for ((scope, _), known) in memory.keys {
            if let Known::Rejected(movement, reason) = known {
                records.push((Record::Refused { scope, movement, reason }, at_ms(&row.0)?));
            }
        }
    }
    Ok(records)
}

async fn sound<S: Sql>(
    db: &mut Db<'_, S>,
    table: &Table,
    which: &str,
    before_ms: i64,
) -> Done<Vec<(Vec<Value>, bool)>> {
    let rows = db.find_each(table, which, vec![before_ms.into()]).await?;
    Ok(rows.into_iter().filter(|(_, is_true)| *is_true).collect())
}

/// Removes records from before a time, and the lines of statements from before it, except for the last of each.
async fn forget<S: Sql>(db: &mut Db<'_, S>, records: &[Record], before_ms: i64) -> Done<()> {
    let until_ms = archived_until(db).await?.unwrap_or(i64::MIN).max(before_ms);
    // Another node may have archived up to a later time since that was read.
    let is_later = "WHERE archived.until_ms < excluded.until_ms";
    db.put(&ARCHIVED, vec![vec![Value::Int(1), until_ms.into()]], is_later).await?;
    for record in records {
        match record {
            Record::Session(settled) => {
                let session = || vec![Value::from(settled.session.as_str())];
                db.execute("DELETE FROM movements WHERE session = $1", session()).await?;
                db.execute("DELETE FROM results WHERE session = $1", session()).await?;
                db.execute("DELETE FROM sessions WHERE id = $1", session()).await?;
                for id in settled.postings.keys() {
                    db.execute("DELETE FROM postings WHERE id = $1", vec![id.as_str().into()]).await?;
                }
            }
            // Another node may have removed it already, and its key may be in use again.
            Record::Posting { id, .. } => {
                let values = vec![id.as_str().into(), before_ms.into()];
                db.execute("DELETE FROM postings WHERE id = $1 AND at_ms < $2", values).await?;
            }
            Record::Refused { scope, movement, .. } => {
                let key: &Key = movement.key();
                let values = vec![scope.as_str().into(), key.as_str().into(), before_ms.into()];
                let refusal =
                    "DELETE FROM movements WHERE scope = $1 AND key = $2 AND session IS NULL AND at_ms < $3";
                db.execute(refusal, values).await?;
            }
        }
    }
    let touched = records.iter().flat_map(Record::legs);
    let touched: BTreeSet<(&Account, &Currency)> = touched.map(|leg| (&leg.account, &leg.currency)).collect();
    for (account, currency) in touched {
        let earlier = "DELETE FROM lines WHERE account = $1 AND currency = $2 AND number < \
                       (SELECT number FROM lines WHERE account = $1 AND currency = $2 AND at_ms < $3 \
                       ORDER BY number DESC LIMIT 1)";
        let values = vec![account.as_str().into(), currency.as_str().into(), before_ms.into()];
        db.execute(earlier, values).await?;
    }
    Ok(())
}

/// Up to when something may have left; none if nothing has.
pub(super) async fn archived_until<S: Sql>(db: &mut Db<'_, S>) -> Done<Option<i64>> {
    let rows = db.find(&ARCHIVED, "", Vec::new()).await?;
    rows.first().map(|row| Columns::of(row.get(1..)).int("archived.until_ms")).transpose()
}

/// The SQL condition under which a row of `lines` belongs to a row of `postings`.
///
/// The name alone does not say so: the last line of a statement outlives its posting, whose key may then be used again.
pub(super) fn is_own_line() -> String {
    format!(
        "lines.posting = postings.id AND (lines.at_ms > COALESCE((SELECT until_ms FROM archived), -1) + {SET_BACK_MS} \
         OR lines.at_ms + {SET_BACK_MS} >= postings.at_ms)"
    )
}

/// The SQL condition under which a row of `lines` may have outlived its posting, although it is later than the archived time.
///
/// After the clock is set back, a new line inherits the time of the line before it, and 0.1.1 and 0.1.2 archived the posting by its
/// own, earlier time. Lines of a busy account share their times too, so more is required: the line is as close to the archived time
/// as a clock may be set back, or another line of the posting is from the archived time, so that the later ones do not balance.
pub(super) fn is_left_behind() -> String {
    format!(
        "EXISTS (SELECT 1 FROM archived, lines AS previous \
         WHERE previous.account = lines.account AND previous.currency = lines.currency \
         AND previous.number = lines.number - 1 AND previous.at_ms = lines.at_ms \
         AND (lines.at_ms <= until_ms + {SET_BACK_MS} OR 0 <> (SELECT SUM(leg.minor) FROM lines AS leg \
         WHERE leg.posting = lines.posting AND leg.currency = lines.currency AND leg.at_ms > until_ms)))"
    )
}
