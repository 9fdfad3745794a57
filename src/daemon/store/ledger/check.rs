//! Whether everything in the ledger follows from the rest of it.
//!
//! Balances follow from the lines of their statement, lines from postings, postings from the movements of their session, and
//! these from the chain of its journal. Every row has its checksum. So a row that was altered is found, and so is one that is
//! missing, or was brought back from a backup.
//!
//! A check is made in steps, each of which reads one page, in a transaction that others do not wait for.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Line, Request, first_broken};

use super::TABLES;
use super::archive::{archived_until, is_left_behind, is_own_line};
use super::clock::SET_BACK_MS;
use super::load::{load_entries, load_postings, reserved_by_positions, take_accounts};
use super::rows::{
    ACCOUNTS, LINES, POSITIONS, POSTINGS, RESULTS, SESSIONS, line_of, place_of, take_position, take_posting,
    take_session,
};
use super::settled::Settled;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, LIST_MAX, Table};

/// Sessions of one step: each has up to a few thousand movements.
const SESSIONS_MAX: usize = 4;
/// What a statement begins with if it is younger than its account.
const OPENING: &str = "opening";

/// How far a check has come.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// Which of [`TABLES`].
    table: usize,
    /// Its last row that was looked at.
    last: Option<Vec<Value>>,
}

/// Looks at the next page. Returns what is wrong with it, and whether it was the last one.
pub(super) async fn step<S: Sql>(db: &mut Db<'_, S>, progress: &mut Progress) -> Done<(Vec<String>, bool)> {
    let Some(table) = TABLES.get(progress.table) else {
        *progress = Progress::default();
        return Ok((Vec::new(), true));
    };

    let Page { mut rows, wrong } = page(db, table, progress.last.as_deref()).await?;
    progress.last = rows.pop();
    if progress.last.is_none() {
        progress.table += 1;
    }
    Ok((wrong, false))
}

/// Consecutive rows of a table, and what is wrong with them.
pub(super) struct Page {
    pub(super) rows: Vec<Vec<Value>>,
    pub(super) wrong: Vec<String>,
}

/// Checks the page that follows the row `last`. It is empty at the end of the table.
pub(super) async fn page<S: Sql>(db: &mut Db<'_, S>, table: &Table, last: Option<&[Value]>) -> Done<Page> {
    let has_statements = !db.seals.is_first_release();
    let limit = if table.name == SESSIONS.name { SESSIONS_MAX } else { LIST_MAX };
    let after = last.map(|row| &row[..table.keys]);
    let rows = db.page(table, after, limit).await?;
    let mut wrong: Vec<String> = Vec::new();
    let mut sound = Vec::new();
    for (row, is_true) in &rows {
        if *is_true { sound.push(row.clone()) } else { wrong.push(table.name_of(row)) }
    }
    let found = if table.name == SESSIONS.name {
        sessions(db, &sound).await
    } else if table.name == ACCOUNTS.name && has_statements {
        accounts(db, &sound).await
    } else if table.name == LINES.name {
        lines(db, last, &sound).await
    } else if table.name == POSTINGS.name && has_statements {
        postings(db, &sound).await
    } else {
        let session = table.columns.iter().position(|column| *column == "session");
        orphans(db, table, session, &sound).await
    };
    match found {
        Ok(found) => wrong.extend(found),
        Err(Failure::Untrue(why)) => wrong.push(why),
        Err(why) => return Err(why),
    }
    Ok(Page { rows: rows.into_iter().map(|(row, _)| row).collect(), wrong })
}

/// The journal of a session has its chain, and its postings follow from that.
async fn sessions<S: Sql>(db: &mut Db<'_, S>, rows: &[Vec<Value>]) -> Done<Vec<String>> {
    let mut wrong = Vec::new();
    for row in rows {
        let mut memory = LedgerState::default();
        take_session(&mut memory, row)?;
        let Some((id, session)) = memory.sessions.clone().into_iter().next() else { continue };
        if let Some(settled) = Settled::read(db, &id, &session).await? {
            wrong.extend(settled.broken());
            if !db.seals.is_first_release()
                && db.find_each(&RESULTS, "WHERE session = $1", vec![id.as_str().into()]).await?.is_empty()
            {
                wrong.push(format!("the result of session {id}"));
            }
            continue;
        }
        load_entries(db, &mut memory, &id, None).await?;
        if let Some(seq) = first_broken(memory.entries_of(&id), session.taken, session.head) {
            wrong.push(format!("entry {seq} of session {id}"));
            continue;
        }
        if db.seals.is_first_release() {
            continue;
        }

        let names = memory.postings_of(&id);
        load_postings(db, &mut memory, &names).await?;
        for row in db.find_each(&POSITIONS, "WHERE session = $1", vec![id.as_str().into()]).await? {
            take_position(&mut memory, &row)?;
        }
        let positions = memory.positions.get(&id).cloned().unwrap_or_default();
        // These follow from the journal and from what is posted.
        memory.handle(session.stamp, &Request::Reconcile);
        if memory.positions.remove(&id).unwrap_or_default() != positions {
            wrong.push(format!("what session {id} reserves"));
        }
    }
    Ok(wrong)
}

/// An account has what the last line of its statement says, and has reserved what sessions need of it.
async fn accounts<S: Sql>(db: &mut Db<'_, S>, rows: &[Vec<Value>]) -> Done<Vec<String>> {
    let mut memory = LedgerState::default();
    let sound: Vec<_> = rows.iter().map(|row| (row.clone(), true)).collect();
    take_accounts(db, &mut memory, &sound).await?;
    let reserved = reserved_by_positions(db, &memory).await?;

    let mut wrong = Vec::new();
    for row in rows {
        let place = place_of(row)?;
        if memory.altered.contains(&place) {
            // A last line with a wrong checksum is named with its own table, and says nothing about the account.
            let last = "WHERE account = $1 AND currency = $2 ORDER BY number DESC LIMIT 1";
            if db.find_each(&LINES, last, row[..2].to_vec()).await?.iter().all(|(_, is_true)| *is_true) {
                wrong.push(format!("{}, or its last lines", ACCOUNTS.name_of(row)));
            }
        }
        if memory.balances[&place.0][&place.1].reserved != reserved.get(&place).copied().unwrap_or(0) {
            wrong.push(format!("what {} has reserved", ACCOUNTS.name_of(row)));
        }
    }
    Ok(wrong)
}

/// Each line continues the one before, belongs to an account, and is a leg of its posting.
async fn lines<S: Sql>(db: &mut Db<'_, S>, last: Option<&[Value]>, rows: &[Vec<Value>]) -> Done<Vec<String>> {
    // The page before was read in another transaction. Its last line may have been archived or dated back since.
    let key = last.iter().map(|row| row[..LINES.keys].to_vec()).collect();
    let last = db.find_among(&LINES, "account, currency, number", key, "").await?;
    let last = last.first().map(|(row, _)| row.as_slice());

    // The clock of the store may have been set back a little since.
    let archived = archived_until(db).await?.map_or(i64::MIN, |until| until.saturating_add(SET_BACK_MS));
    let mut memory = LedgerState::default();
    let mut names = BTreeSet::new();
    let mut read = Vec::new();
    for row in last.into_iter().chain(rows.iter().map(Vec::as_slice)) {
        let line = line_of(row)?;
        names.insert(line.posting.clone());
        read.push((row, line));
    }
    load_postings(db, &mut memory, &names.into_iter().collect::<Vec<_>>()).await?;
    let mut wrong = Vec::new();
    let mut last_read: Option<(&[Value], Line)> = None;
    for (place, (row, line)) in read.into_iter().enumerate() {
        let before = last_read.take().filter(|(other, _)| other[..2] == row[..2]).map(|(_, line)| line);
        let is_archived = line.at_ms < archived;
        let is_leg = |leg: &Leg| {
            [Value::from(leg.account.as_str()), leg.currency.as_str().into()] == row[..2]
                && leg.minor == line.minor
        };
        let is_posted = line.posting == OPENING
            || is_archived
            || memory.postings.get(&line.posting).is_some_and(|legs| legs.iter().any(is_leg))
            || has_outlived_its_posting(db, row).await?;
        // The first one was looked at with the page before.
        let is_new = place > 0 || last.is_none();
        if is_new && !is_posted {
            wrong.push(format!("{}, or its posting {}", LINES.name_of(row), line.posting));
        } else if is_new && !follows(&line, before.as_ref(), is_archived) {
            wrong.push(format!("{}, or what it follows from", LINES.name_of(row)));
        }
        last_read = Some((row, line));
    }

    let mut missing = rows.iter().map(|row| place_of(row)).collect::<Done<BTreeSet<_>>>()?;
    let keys = rows.iter().map(|row| row[..2].to_vec()).collect();
    for row in db.select_among("account, currency", "accounts", "account, currency", keys, "").await? {
        missing.remove(&place_of(&row)?);
    }
    for (account, currency) in missing {
        wrong.push(format!("the row of accounts with account {account}, currency {currency}"));
    }
    Ok(wrong)
}

async fn has_outlived_its_posting<S: Sql>(db: &mut Db<'_, S>, line: &[Value]) -> Done<bool> {
    let statement = format!(
        "SELECT number FROM lines WHERE account = $1 AND currency = $2 AND number = $3 AND {}",
        is_left_behind()
    );
    Ok(!db.fetch(&statement, line[..LINES.keys].to_vec()).await?.is_empty())
}

/// Whether a line continues the one before it, or may be the first: then there may have been others that left the database.
fn follows(line: &Line, before: Option<&Line>, is_archived: bool) -> bool {
    match before {
        Some(before) => {
            line.number == before.number + 1
                && before.balance.checked_add(line.minor) == Some(line.balance)
                && line.at_ms >= before.at_ms
        }
        None => is_archived || (line.number == 1 && line.balance == line.minor),
    }
}

/// Every leg of a posting is in the statement of its account.
async fn postings<S: Sql>(db: &mut Db<'_, S>, rows: &[Vec<Value>]) -> Done<Vec<String>> {
    let mut memory = LedgerState::default();
    rows.iter().try_for_each(|row| take_posting(&mut memory, row))?;
    let names = memory.postings.keys().map(|name| vec![name.as_str().into()]).collect();
    let counts = format!(
        "(SELECT id, (SELECT COUNT(*) FROM lines WHERE {}) AS listed FROM postings) AS counts",
        is_own_line()
    );
    let mut found = BTreeMap::new();
    for row in db.select_among("id, listed", &counts, "id", names, "").await? {
        let mut columns = Columns::of(Some(&row));
        found.insert(columns.text("postings.id")?, columns.count("the number of lines")?);
    }
    let lacks = |(name, legs): &(String, Vec<Leg>)| found.get(name) != Some(&(legs.len() as u64));
    let mut lacking: BTreeMap<String, Vec<Leg>> = memory.postings.into_iter().filter(lacks).collect();
    if let Some(until_ms) = archived_until(db).await? {
        // Their lines may have left the database. One without a time never had any.
        let old = "SELECT id FROM postings WHERE id = $1 AND at_ms > 0 AND at_ms < $2";
        let left_behind = format!("SELECT number FROM lines WHERE posting = $1 AND {}", is_left_behind());

        for (name, legs) in lacking.clone() {
            let values = vec![name.as_str().into(), until_ms.saturating_add(SET_BACK_MS).into()];
            let is_old = !db.fetch(old, values).await?.is_empty();

            // A surplus may come from an earlier use of the key.
            let surplus = found.get(&name).and_then(|listed| listed.checked_sub(legs.len() as u64));
            let earlier = db.fetch(&left_behind, vec![name.as_str().into()]).await?.len() as u64;
            if is_old || surplus.is_some_and(|surplus| surplus <= earlier) {
                lacking.remove(&name);
            }
        }
    }
    Ok(lacking.into_keys().map(|name| format!("the lines of posting {name}")).collect())
}

/// What belongs to a session has one.
pub(super) async fn orphans<S: Sql>(
    db: &mut Db<'_, S>,
    table: &Table,
    session: Option<usize>,
    rows: &[Vec<Value>],
) -> Done<Vec<String>> {
    let Some(column) = session else { return Ok(Vec::new()) };
    let named = |row: &Vec<Value>| if let Value::Text(id) = &row[column] { Some(id.clone()) } else { None };
    let ids: BTreeSet<String> = rows.iter().filter_map(named).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let names = ids.iter().map(|id| vec![id.as_str().into()]).collect();
    let known = db.select_among("id", "sessions", "id", names, "").await?;
    let known: BTreeSet<String> =
        known.iter().map(|row| Columns::of(Some(row)).text("sessions.id")).collect::<Done<_>>()?;
    let lost = ids.difference(&known);
    Ok(lost.map(|id| format!("session {id}, which is named in {},", table.name)).collect())
}

/// Inspects the whole ledger in one transaction, up to the first page on which something was altered.
pub(in crate::store) async fn first_findings<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<String>> {
    let mut progress = Progress::default();
    loop {
        let (wrong, is_last) = step(db, &mut progress).await?;
        if is_last || !wrong.is_empty() {
            return Ok(wrong);
        }
    }
}
