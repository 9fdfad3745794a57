//! The numbers of settled sessions, and what a restore does to those who follow them.
//!
//! A restored ledger would give numbers out again that its followers have seen. So one that finds that it is a copy, was
//! promoted, or has fallen behind, forks: it leaves out every number that the lost sessions can have had, and a follower who has one of these is
//! told. A disk that was restored as a whole looks like the original; then only a [`Mark`] tells.
//!
//! Spec: src/core/spec/netting.md, Results.

use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{History, in_memory, mark};
use tracing::warn;

use super::note::Note;
use super::rows::{RESULTS, SESSIONS, take_session};
use super::tables::Job;
use crate::store::columns::{Columns, Done};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, Table};

pub(super) const COPY: Table = Table { name: "ledger_copy", columns: &["one", "identity"], keys: 1 };
pub(super) const FORKS: Table =
    Table { name: "ledger_forks", columns: &["after_number", "until_number"], keys: 1 };

/// 1 if the server is on another timeline than when it gave out the last number. Every node sees this, so the first one to settle
/// forks, whether or not it knows of a loss.
const PROMOTED: &str = "SELECT count(*) FROM ledger_timeline stored, current_timeline() present \
                        WHERE stored.system_id <> present.system_id OR stored.timeline <> present.timeline";
const STORE_TIMELINE: &str =
    "UPDATE ledger_timeline SET (system_id, timeline) = (SELECT * FROM current_timeline())";

/// What is known of a ledger outside of its tables, and so is not restored with them.
#[derive(Debug, Default)]
pub(in crate::store) struct Copy {
    /// The highest number that was given out, as far as this process knows.
    seen: Mutex<i64>,
    /// Keeps that for the next process on an SQLite file.
    note: Option<Note>,
}

impl Copy {
    /// Of an SQLite file that is open.
    pub(in crate::store) fn of_file(file: &Path) -> Self {
        let (note, seen) = Note::of(file);
        Self { seen: Mutex::new(seen), note: Some(note) }
    }

    fn seen(&self) -> MutexGuard<'_, i64> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A number is durable.
    pub(super) fn saw(&self, number: i64) {
        let mut seen = self.seen();
        if number > *seen {
            *seen = number;
            self.note.iter().for_each(|note| note.write(number));
        }
    }

    /// Which copy this is, and whether the tables say so.
    async fn identity<S: Sql>(&self, db: &mut Db<'_, S>) -> Done<(Vec<Value>, Option<bool>)> {
        let promoted = if S::IS_SHARED { PROMOTED } else { "SELECT 0" };
        let statement = format!("SELECT ({}), (SELECT identity FROM ledger_copy), ({promoted})", S::IDENTITY);
        let found = db.fetch(&statement, Vec::new()).await?;
        let mut columns = Columns::of(found.first());
        let identity = columns.text("the identity")? + self.note.as_ref().map_or("", |note| &note.series);
        let stored = columns.maybe_text("ledger_copy.identity")?;
        let is_promoted = columns.int("the timeline")? != 0;
        let is_stored = stored.map(|stored| stored == identity && !is_promoted);
        Ok((vec![Value::Int(1), identity.into()], is_stored))
    }

    /// Notes which copy this is, unless the ledger has done so before. Returns its last number.
    pub(super) async fn begin<S: Sql>(&self, db: &mut Db<'_, S>) -> Done<i64> {
        if let (row, None) = self.identity(db).await? {
            db.put(&COPY, vec![row], "").await?;
        }
        last(db).await
    }

    /// Gives a session that is settled the next number, and returns that.
    pub(super) async fn number<S: Sql>(&self, db: &mut Db<'_, S>, session: &str, now_ms: i64) -> Done<i64> {
        let seen = *self.seen();
        let next = db.fetch("UPDATE settled SET last = last + 1 RETURNING last", Vec::new()).await?;
        let mut number = Columns::of(next.first()).int("settled.last")?;
        let (identity, is_stored) = self.identity(db).await?;
        if is_stored == Some(false) || number <= seen {
            // Fewer sessions are settled than milliseconds pass, so this is beyond what was lost, earlier forks included.
            let (after, until) = (number - 1, now_ms.max(seen).max(number));
            db.put(&FORKS, vec![vec![after.into(), until.into()]], "").await?;
            db.put(&COPY, vec![identity], "").await?;
            if S::IS_SHARED {
                db.execute(STORE_TIMELINE, Vec::new()).await?;
            }
            if S::IS_SHARED && is_stored != Some(false) {
                // Only this node knew of the loss, so others may have reused numbers up to `after`.
                db.execute(
                    "INSERT INTO ledger_late_forks VALUES ($1) ON CONFLICT DO NOTHING",
                    vec![after.into()],
                )
                .await?;
            }
            number = until + 1;
            db.execute("UPDATE settled SET last = $1", vec![number.into()]).await?;
            warn!(
                after,
                number,
                "the ledger was restored, moved or promoted: followers of /netting/settled who were beyond `after` are told"
            );
        }
        db.insert(&RESULTS, vec![vec![number.into(), session.into()]]).await?;
        Ok(number)
    }
}

async fn last<S: Sql>(db: &mut Db<'_, S>) -> Done<i64> {
    Columns::of(db.fetch("SELECT last FROM settled", Vec::new()).await?.first()).int("settled.last")
}

/// Reads the history, with the marks of these numbers.
pub(super) struct Follow<'a>(pub(super) [u64; 2], pub(super) &'a Copy);

impl Job for Follow<'_> {
    type Output = History;

    fn only_reads(&self) -> bool {
        true
    }

    fn needs_snapshot(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<History> {
        let seen = *self.1.seen();
        let last = last(db).await?;
        let is_copy = (last < seen && !S::IS_SHARED) || self.1.identity(db).await?.1 == Some(false);
        let mut history = History { last: last.cast_unsigned(), is_copy, ..History::default() };
        for row in db.find(&FORKS, "", Vec::new()).await? {
            let mut columns = Columns::of(Some(&row));
            history.forks.push((
                columns.count("ledger_forks.after_number")?,
                columns.count("ledger_forks.until_number")?,
            ));
        }
        if S::IS_SHARED && !history.forks.is_empty() {
            for row in db.fetch("SELECT after_number FROM ledger_late_forks", Vec::new()).await? {
                history.late_forks.push(Columns::of(Some(&row)).count("ledger_late_forks.after_number")?);
            }
        }
        for (number, found) in self.0.into_iter().zip(&mut history.marks).filter(|(number, _)| *number > 0) {
            let which = "WHERE id = (SELECT session FROM results WHERE number = $1)";
            let mut memory = LedgerState::default();
            for row in db.find(&SESSIONS, which, vec![number.cast_signed().into()]).await? {
                take_session(&mut memory, &row)?;
            }
            *found = memory.sessions.first_key_value().map(|(id, session)| mark(id, session));
        }
        Ok(history)
    }

    fn in_memory(&self, memory: &mut LedgerState) -> History {
        in_memory::history(memory, self.0)
    }
}
