//! Removes what keeps a node from reading its rows, and nothing else: the ledger may share the database.
//!
//! A stream has no gaps, so it ends before its first row that is altered or missing. The node notes how far it went, and is not
//! ready until peers have sent the rest again. A node that never had a peer has nobody to ask, and nobody knows its numbers: its
//! sound rows go on as another stream. So do those of a copy, for an operator who finds that no peer has them.
//!
//! Invariant: whatever changes is copied first, in the same transaction.
//!
//! Spec: docs/cluster/recovery.md, Altered issuance rows.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::issuance::missing::Head;
use firedrill_core::issuance::row::{Origin, Stamped};
use firedrill_core::issuance::window::Calendar;
use firedrill_runtime::{Clock as _, StoreError, SystemClock};

use super::{Database, Rows, SPINE, notes, table};
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::Sql;
use crate::store::table::Db;

/// How far below its old boot a renumbered stream's may be.
const BOOT_OFFSET_MAX: u64 = 1_000_000;

#[expect(private_bounds, reason = "the databases are a closed set")]
impl<D: Database> Rows<D> {
    /// Resets the rows in an open database, or restores those of a `copy`, and closes it. Returns what was done.
    pub(in crate::store) async fn reset(
        database: D,
        calendar: Calendar,
        copy: Option<&str>,
    ) -> Result<String, StoreError> {
        let mut store = Self::new(database);
        let seals = store.database.seals().clone();
        let done = async {
            let mut db = Db { sql: store.database.begin().await?, seals: &seals };
            let done = match copy {
                Some(copy) => restore(&mut db, copy).await?,
                None => [reset_notes(db.sql, calendar).await?, reset_spine(&mut db).await?].concat(),
            };
            db.sql.commit().await?;
            Ok(done)
        };
        let done: Done<Vec<String>> = done.await;
        store.database.disconnect().await;
        let name = store.database.name();
        match done {
            Ok(done) if done.is_empty() => {
                Ok(format!("{name}: no issuance row is altered or missing, and nothing was changed\n"))
            }
            Ok(done) => Ok(format!(
                "{name}: start the node again; the ledger was not touched\n  {}\n",
                done.join("\n  ")
            )),
            Err(Failure::Refused(why)) => Err(StoreError(format!("{name}: {why}"))),
            Err(why) => Err(store.problem("write", &why)),
        }
    }
}

/// Copies a table, and returns the name of the copy.
pub(super) async fn copy<S: Sql>(sql: &mut S, table: &str) -> Done<String> {
    let name = format!("{table}_before_{}", SystemClock::new().now().wall.unix_micros().max(0));
    sql.execute(format!("CREATE TABLE {name} AS SELECT * FROM {table}"), Vec::new()).await?;
    if S::IS_SHARED {
        // The copy has no key. Under a publication, PostgreSQL would refuse to change its rows.
        sql.execute(format!("ALTER TABLE {name} REPLICA IDENTITY FULL"), Vec::new()).await?;
    }
    Ok(name)
}

async fn reset_spine<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<String>> {
    let (sound, altered) = table::read_sound(db, SPINE.name).await?;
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
            // What was given up before is in no copy that a restore would find, and would be missing for good.
            let head = known.get(&row.origin).filter(|head| !head.given_up);
            let seq = head.map_or(row.last_seq(), |head| head.seq.max(row.last_seq()));
            heads.insert(row.origin.clone(), Head { seq, given_up: false });
        }
        notes::note_heads(db.sql, &heads).await?;
        let rows: u64 = cut.iter().map(Stamped::rows).sum();
        done.push(format!("rows removed after an altered or missing one: {rows}"));
        done.push(format!(
            "peers send all of these again. If missing_rows in /health stays above 0 and no node has them, stop this one and \
             run `firedrilld --restore-rows {copy}`"
        ));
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

/// Adds the sound rows of a copy that reach beyond their streams, and gives up what is missing before them.
async fn restore<S: Sql>(db: &mut Db<'_, S>, copy: &str) -> Done<Vec<String>> {
    check_copy(db.sql, copy).await?;
    let here = table::read(db).await?;
    let (mut rows, altered) = table::read_sound(db, copy).await?;
    if rows.is_empty() && altered > 0 {
        return Err(Failure::Refused(format!(
            "no row of {copy} has the right checksum, so nothing was changed: if [store] secret was replaced after the copy was \
             made, run `firedrilld --seal` with the secret of then, restore the rows, and seal with the new one again"
        )));
    }
    let ends: BTreeMap<&Origin, Seq> = here.iter().map(|row| (&row.origin, row.last_seq())).collect();
    rows.retain(|row| ends.get(&row.origin).is_none_or(|end| row.last_seq() > *end));
    let mut heads = notes::heads(db.sql).await?;
    heads.retain(|origin, head| !head.given_up && ends.get(origin).is_none_or(|end| *end < head.seq));
    let missing = heads.len();
    heads.retain(|origin, head| {
        head.given_up = true;
        rows.iter().any(|row| row.origin == *origin && row.last_seq() >= head.seq)
    });
    notes::note_heads(db.sql, &heads).await?;
    let count: u64 = rows.iter().map(Stamped::rows).sum();
    table::insert(db, &renumbered(rows, &here)).await?;
    // A second time would add them again, under yet another origin.
    db.execute(&format!("ALTER TABLE {copy} RENAME TO {copy}_restored"), Vec::new()).await?;
    let mut done = vec![
        format!("sound rows restored: {count}"),
        format!("left out as altered: {altered}"),
        format!("the copy is now called {copy}_restored"),
        "peers fetch these rows, but miss them under their old origin: restore the copy of each other node that was reset, too"
            .to_owned(),
    ];
    if missing > heads.len() {
        done.push(
            "rows beyond the copy are still missing: if no node and no other copy has them, POST /issuance/accept-loss".to_owned(),
        );
    }
    Ok(done)
}

/// Refuses a table that is no copy of the rows, or one that was restored.
async fn check_copy<S: Sql>(sql: &mut S, copy: &str) -> Done<()> {
    let tables = sql.fetch(S::TABLES.to_owned(), Vec::new()).await?;
    let tables: Vec<String> =
        tables.iter().map(|row| Columns::of(Some(row)).text("name")).collect::<Done<_>>()?;
    let is_stamp = |stamp: &str| stamp.bytes().all(|byte| byte.is_ascii_digit());
    let copies = tables.iter().filter(|name| name.strip_prefix("spine_before_").is_some_and(is_stamp));
    let copies: Vec<&str> = copies.map(String::as_str).collect();
    if copies.contains(&copy) {
        return Ok(());
    }
    let was_restored = tables.contains(&format!("{}_restored", copy.trim_end_matches("_restored")));
    let why = if was_restored { "was restored before" } else { "is not a copy of the rows" };
    let found = if copies.is_empty() { "none".to_owned() } else { copies.join(", ") };
    Err(Failure::Refused(format!(
        "{copy:?} {why}: give the table that --reset-rows or --remove-future-rows has named; copies here: {found}"
    )))
}

/// The rest of each stream as a stream of its own, under an origin that none of these and of `others` has.
fn renumbered(mut cut: Vec<Stamped>, others: &[Stamped]) -> Vec<Stamped> {
    let mut taken: BTreeSet<Origin> = cut.iter().chain(others).map(|row| row.origin.clone()).collect();
    // Another node may renumber the same stream from another row on, and must not arrive at the same origin.
    let offset = SystemClock::new().now().wall.unix_micros().unsigned_abs() % BOOT_OFFSET_MAX;
    for stream in cut.chunk_by_mut(|one, next| one.origin == next.origin) {
        let mut origin = stream[0].origin.clone();
        origin.boot = Incarnation(origin.boot.0.saturating_sub(offset));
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
