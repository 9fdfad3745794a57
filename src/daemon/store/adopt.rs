//! Whose checksums a database has.
//!
//! The table `sealed` has one row, with an id that was drawn for this database. It is part of every checksum, so rows of another
//! database are not valid here, and a node notices another secret before it takes every row for an altered one.
//!
//! Rows without checksums get them only if there is no secret: otherwise whoever removes them all would have any content confirmed
//! by the next start. An operator can do it: `firedrilld --seal`.

use super::columns::{Columns, Done, Failure};
use super::ledger;
use super::rows::SPINE;
use super::seals::Seals;
use super::sql::{Sql, Value};
use super::table::{Db, LIST_MAX, Table};

/// Every table with checksums: an SQLite file has them all.
pub(super) const ALL_TABLES: &[&Table] = &{
    let mut all = [&SPINE; ledger::TABLES.len() + 1];
    let mut table = 0;
    while table < ledger::TABLES.len() {
        all[table + 1] = ledger::TABLES[table];
        table += 1;
    }
    all
};

/// The row that says whose checksums the others have.
const SEALED: Table = Table { name: "sealed", columns: &["one", "id"], keys: 1 };

/// Makes sure that the rows of these tables have the checksums of this node, and returns those of this database.
///
/// # Errors
/// [`Failure::Refused`] if they have others, with what to do.
pub(super) async fn adopt<S: Sql>(sql: &mut S, seals: &Seals, tables: &[&Table]) -> Done<Seals> {
    let refused = |why: &str| Err(Failure::Refused(why.to_owned()));
    let mut id = id_of(sql).await?;
    if id.is_none() {
        // Nodes that start together must agree on one.
        sql.lock("sealed").await?;
        id = id_of(sql).await?;
    }
    if let Some(id) = id {
        let seals = seals.of_database(id);
        match (has_seals(sql, &seals).await?, seals.renews()) {
            (true, false) => return Ok(seals),
            (false, false) => {
                return refused(
                    "its checksums were made with another [store] secret, or without one: set the same as before. To change it, \
                     stop every node, make sure that the data is right, and run `firedrilld --seal` with the new one; keep the old \
                     one for the archive's files",
                );
            }
            (false, true) if !seals.has_secret() => {
                return refused(
                    "its checksums were made with a [store] secret, and none is set, so anybody could make the new ones; nothing \
                     was changed: set that secret, or a new one",
                );
            }
            (_, true) => {}
        }
    }
    let is_first = id.is_none();
    let id = match id {
        Some(id) => id,
        None => Columns::of(sql.fetch(S::RANDOM.to_owned(), Vec::new()).await?.first()).int("a number")?,
    };
    let seals = seals.of_database(id);
    let mut db = Db { sql, seals: &seals };
    if seals.renews() || !seals.has_secret() {
        seal(&mut db, tables).await?;
        if is_first && tables.iter().any(|table| table.name == ledger::TABLES[0].name) {
            // The migrations only estimate what unsettled sessions reserve. What cannot be read is left to the inspection.
            match ledger::reconcile(&mut db).await {
                Ok(()) | Err(Failure::Untrue(_)) => {}
                Err(why) => return Err(why),
            }
        }
    } else if !is_empty(&mut db, tables).await? {
        return refused(
            "its rows have no checksums with [store] secret yet: stop every node, make sure that the data is right, and run \
             `firedrilld --seal`, once for a PostgreSQL and once for each SQLite file",
        );
    }
    db.put(&SEALED, vec![vec![Value::Int(1), id.into()]], "").await?;
    Ok(seals)
}

/// Whether the checksums of a database that has an id were made with these.
pub(super) async fn has_seals<S: Sql>(sql: &mut S, seals: &Seals) -> Done<bool> {
    let rows = Db { sql, seals }.find_each(&SEALED, "", Vec::new()).await?;
    Ok(rows.iter().all(|(_, is_true)| *is_true))
}

pub(super) async fn id_of<S: Sql>(sql: &mut S) -> Done<Option<i64>> {
    let id = sql.fetch("SELECT id FROM sealed".to_owned(), Vec::new()).await?;
    id.first().map(|row| Columns::of(Some(row)).int("sealed.id")).transpose()
}

async fn is_empty<S: Sql>(db: &mut Db<'_, S>, tables: &[&Table]) -> Done<bool> {
    for table in tables {
        let statement = format!("SELECT {} FROM {} LIMIT 1", table.columns[0], table.name);
        if !db.fetch(&statement, Vec::new()).await?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Gives every row a checksum of this node, whatever it says.
pub(super) async fn seal<S: Sql>(db: &mut Db<'_, S>, tables: &[&Table]) -> Done<()> {
    for table in tables {
        let mut last: Option<Vec<Value>> = None;
        loop {
            let rows = db.page(table, last.as_deref(), LIST_MAX).await?;
            let Some((end, _)) = rows.last() else { break };
            last = Some(end[..table.keys].to_vec());
            for (row, is_true) in rows {
                if !is_true {
                    db.update(table, row).await?;
                }
            }
        }
    }
    Ok(())
}
