//! Rows that a clock dated ahead get the present time: the latest at which they can have been written.
//!
//! Altered rows stay as they are. Within a statement, times still never go back.

use super::archive::ARCHIVED;
use super::clock::STEP_MS;
use super::rows::{ACCOUNTS, LINES, MOVEMENTS, POSTINGS, SESSIONS};
use crate::store::columns::Done;
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, LIST_MAX, Table};

/// Most accounts of one transaction.
const ACCOUNTS_MAX: usize = 64;

/// Dates some rows back. Returns whether there were any.
///
/// Postings come before their lines, and those before the time up to which rows have left: so no line is older than its posting,
/// and no row that was within that time is beyond it.
pub(super) async fn redate<S: Sql>(db: &mut Db<'_, S>, now_ms: i64) -> Done<bool> {
    Ok(column(db, &POSTINGS, "at_ms", "", now_ms).await?
        || column(db, &MOVEMENTS, "at_ms", "AND session IS NULL", now_ms).await?
        || statements(db, now_ms).await?
        || column(db, &SESSIONS, "stamp_ms", "", now_ms).await?
        || column(db, &ARCHIVED, "until_ms", "", now_ms).await?)
}

async fn column<S: Sql>(
    db: &mut Db<'_, S>,
    table: &Table,
    column: &str,
    more: &str,
    now_ms: i64,
) -> Done<bool> {
    // What other transactions write meanwhile is a little later than this one, and right.
    let ahead = format!("WHERE {column} > $1 {more} LIMIT {LIST_MAX}{}", S::LOCK);
    let rows = db.find_each(table, &ahead, vec![(now_ms + STEP_MS).into()]).await?;
    Ok(set(db, table, column, rows, now_ms).await? > 0)
}

async fn statements<S: Sql>(db: &mut Db<'_, S>, now_ms: i64) -> Done<bool> {
    let ahead = format!("WHERE line_ms > $1 ORDER BY account, currency LIMIT {ACCOUNTS_MAX}{}", S::LOCK);
    let lines =
        format!("WHERE account = $1 AND currency = $2 AND at_ms > $3 ORDER BY number LIMIT {LIST_MAX}");
    let mut redated = 0;
    for account in db.find_each(&ACCOUNTS, &ahead, vec![(now_ms + STEP_MS).into()]).await? {
        let values = account.0[..2].iter().cloned().chain([now_ms.into()]).collect();
        let found = db.find_each(&LINES, &lines, values).await?;
        let is_all = found.len() < LIST_MAX;
        redated += set(db, &LINES, "at_ms", found, now_ms).await?;
        if is_all {
            redated += set(db, &ACCOUNTS, "line_ms", vec![account], now_ms).await?;
        }
        if redated >= LIST_MAX {
            break;
        }
    }
    Ok(redated > 0)
}

/// Sets a column in those of these rows that are what was written, and returns how many they are.
async fn set<S: Sql>(
    db: &mut Db<'_, S>,
    table: &Table,
    column: &str,
    rows: Vec<(Vec<Value>, bool)>,
    now_ms: i64,
) -> Done<usize> {
    let redated = |row: Vec<Value>| {
        let values = table.columns.iter().zip(row);
        values.map(|(name, value)| if *name == column { now_ms.into() } else { value }).collect()
    };
    let rows: Vec<_> =
        rows.into_iter().filter(|(_, is_true)| *is_true).map(|(row, _)| redated(row)).collect();
    let count = rows.len();
    db.put(table, rows, "").await?;
    Ok(count)
}
