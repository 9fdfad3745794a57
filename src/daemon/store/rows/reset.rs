//! Removes what keeps a node from reading its rows, and nothing else: the ledger may share the database.
//!
//! A stream has no gaps, so it ends before its first row that is altered or missing. The node notes how far it went, and is not
//! ready until peers have sent the rest again. A node that never had a peer has nobody to ask, and nobody knows its numbers: its
//! sound rows go on as another stream.
//!
//! Invariant: whatever changes is copied first, in the same transaction.
//!
//! Spec: docs/recovery.md, Altered issuance rows.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::issuance::missing::Head;
use firedrill_core::issuance::row::{Origin, Stamped};
use firedrill_core::issuance::window::Calendar;
use firedrill_runtime::{Clock as _, StoreError, SystemClock};

use super::{Database, Rows, SPINE, notes, table};
use crate::store::columns::{Done, Failure};
use crate::store::sql::Sql;
use crate::store::table::Db;

#[expect(private_bounds, reason = "the databases are a closed set")]
impl<D: Database> Rows<D> {
    /// Resets the rows in an open database, and closes it. Returns what was done.
    pub(in crate::store) async fn reset(database: D, calendar: Calendar) -> Result<String, StoreError> {
        let mut store = Self { database, told: None };
        let seals = store.database.seals().clone();
        let done = async {
            let sql = store.database.begin().await?;
            let mut db = Db { sql, seals: &seals };
            let mut done = reset_notes(db.sql, calendar).await?;
            done.extend(reset_spine(&mut db).await?);
            db.execute("COMMIT", Vec::new()).await?;
            Ok(done)
        };
        let done: Done<Vec<String>> = done.await;
        store.database.disconnect().await;
        let done = done.map_err(|why| store.problem("write", &why))?;
        let name = store.database.name();
        if done.is_empty() {
            return Ok(format!("{name}: no issuance row is altered or missing, and nothing was changed\n"));
        }
        Ok(format!("{name}: start the node again; the ledger was not touched\n  {}\n", done.join("\n  ")))
    }
}

/// Copies a table, and returns the name of the copy.
pub(super) async fn copy<S: Sql>(sql: &mut S, table: &str) -> Done<String> {
    let name = format!("{table}_before_{}", SystemClock::new().now().wall.unix_micros().max(0));
    sql.execute(format!("CREATE TABLE {name} AS SELECT * FROM {table}"), Vec::new()).await?;
    Ok(name)
}

async fn reset_spine<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<String>> {
    let (sound, altered) = table::read_sound(db).await?;
    let (mut kept, cut) = split(&sound);
    if altered == 0 && cut.is_empty() {
        return Ok(Vec::new());
    }
    let copy = copy(db.sql, SPINE.name).await?;
    let mut done =
        vec![format!("the table {copy} has every row as it was"), format!("altered rows removed: {altered}")];
    if notes::had_peers(db.sql).await? {
        let known = notes::heads(db.sql).await?;
        let mut heads = BTreeMap::new();
        for row in &cut {
            let seq = known.get(&row.origin).map_or(row.last_seq(), |head| head.seq.max(row.last_seq()));
            heads.insert(row.origin.clone(), Head { seq, given_up: false });
        }
        notes::note_heads(db.sql, &heads).await?;
        let rows: u64 = cut.iter().map(Stamped::rows).sum();
        done.push(format!("rows removed after an altered or missing one: {rows}"));
        done.push("peers send all of these again: see missing_rows in /health".to_owned());
    } else {
        kept.extend(renumbered(cut, &sound));
        done.push(
            "this node never had a peer: every sound row stays, and what the others issued does not count"
                .to_owned(),
        );
    }
    db.execute("DELETE FROM spine", Vec::new()).await?;
    table::insert(db, &kept).await?;
    Ok(done)
}

/// Splits ordered rows into those before the first gap of their stream, and those after it.
fn split(rows: &[Stamped]) -> (Vec<Stamped>, Vec<Stamped>) {
    let (mut kept, mut cut) = (Vec::new(), Vec::new());
    for stream in rows.chunk_by(|one, next| one.origin == next.origin) {
        let gap = table::first_gap(stream).map_or(stream.len(), |(place, _)| place);
        kept.extend_from_slice(&stream[..gap]);
        cut.extend_from_slice(&stream[gap..]);
    }
    (kept, cut)
}

/// The rest of each stream as a stream of its own, under the next boot that none of `all` has.
fn renumbered(mut cut: Vec<Stamped>, all: &[Stamped]) -> Vec<Stamped> {
    let mut taken: BTreeSet<Origin> = all.iter().map(|row| row.origin.clone()).collect();
    for stream in cut.chunk_by_mut(|one, next| one.origin == next.origin) {
        let mut origin = stream[0].origin.clone();
        while !taken.insert(origin.clone()) {
            origin.boot = Incarnation(origin.boot.0.wrapping_add(1));
        }
        let mut next = 1;
        for row in stream {
            (row.origin, row.seq) = (origin.clone(), Seq(next));
            next += row.rows();
        }
    }
    cut
}

/// Replaces the notes that cannot be read. Peers tell the heads again, and the epoch of the rows is one that was supported.
async fn reset_notes<S: Sql>(sql: &mut S, calendar: Calendar) -> Done<Vec<String>> {
    let of_rows = "UPDATE promised SET epoch = (SELECT COALESCE(MAX(epoch), 0) FROM spine WHERE epoch >= 0)";
    let notes = [
        ("calendar", notes::keep_calendar(sql, calendar).await.err(), "DELETE FROM calendar"),
        ("promised", notes::promised(sql).await.err(), of_rows),
        ("heads", notes::heads(sql).await.err(), "DELETE FROM heads"),
        ("ahead", notes::ahead(sql).await.err(), "DELETE FROM ahead"),
        ("present", notes::present(sql).await.err(), "DELETE FROM present"),
    ];
    let mut done = Vec::new();
    for (table, failure, statement) in notes {
        match failure {
            None => {}
            Some(why @ Failure::Database(_)) => return Err(why),
            Some(_) => {
                let copy = copy(sql, table).await?;
                sql.execute(statement.to_owned(), Vec::new()).await?;
                done.push(format!("the table {table} was altered, and is reset; {copy} has it as it was"));
            }
        }
    }
    Ok(done)
}
