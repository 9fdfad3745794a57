//! The table `ledger_writes`, which holds the [`Position`] of a ledger.

use firedrill_runtime::node::backend::{Acceptances, Position, Slot, Writes};

use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Sql, Statement};

/// Read the acceptances first: the counts then include those of the latest one.
pub(in crate::store) async fn read<S: Sql>(sql: &mut S, acceptances: &Acceptances) -> Done<Writes> {
    let mut writes = Writes { acceptance: acceptances.latest(), ..Writes::default() };
    for row in sql.fetch("SELECT node, slot, writes FROM ledger_writes".to_owned(), Vec::new()).await? {
        let mut columns = Columns::of(Some(&row));
        let node = columns.text("ledger_writes.node")?;
        let slot = columns.int("ledger_writes.slot")?;
        writes.slots.insert((node, slot), columns.count("ledger_writes.writes")?);
    }
    Ok(writes)
}

/// Counts a transaction, as its last statement: nothing is locked afterwards, so this cannot deadlock.
pub(super) async fn count<'a, S: Sql>(position: &'a Position, sql: &mut S) -> Done<Option<(Slot<'a>, u64)>> {
    const INCREMENT: &str = "INSERT INTO ledger_writes (node, slot, writes) VALUES ($1, $2, 1) \
                             ON CONFLICT (node, slot) DO UPDATE SET writes = ledger_writes.writes + 1 RETURNING writes";
    let Some(slot) = position.reserve() else { return Ok(None) };

    let values = vec![slot.node.as_str().into(), slot.number.into()];
    let found = sql.fetch_each(vec![Statement::Write { text: INCREMENT.to_owned(), values }]).await?.concat();
    let writes = Columns::of(found.first()).count("ledger_writes.writes")?;
    if slot.has_reached(writes) {
        // New transactions would make up for the lost ones in the count, before the next verification sees the loss.
        return Err(Failure::Refused(
            "the ledger has lost transactions, and has to be verified again".to_owned(),
        ));
    }
    Ok(Some((slot, writes)))
}
