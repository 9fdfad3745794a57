//! Accounts that have a statement, but whose row in `accounts` is missing.
//!
//! Such an account must not pass for a new one: its payments would be refused for lack of funds, and that is final for their keys. It
//! is treated as an empty row with a wrong checksum, so it is frozen until a reconcile restores it from its statement.

use std::collections::BTreeSet;

use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::Balance;
use firedrill_core::netting::store::memory::{LedgerState, Statement};

use super::rows::{account_row, place_of, take_account};
use crate::store::columns::Done;
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, LIST_MAX};

/// Whether the account in the subquery `listed` has no row.
const LACKS_ROW: &str =
    "(SELECT 1 FROM accounts WHERE account = listed.account AND currency = listed.currency) IS NULL";

/// Of these balances, freezes those that were not loaded into `memory` although they have a statement.
pub(super) async fn freeze_balances<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    wanted: &BTreeSet<(&Account, &Currency)>,
) -> Done<()> {
    let mut probes = Vec::new();
    for (account, currency) in wanted {
        if memory.balances.get(*account).is_none_or(|loaded| !loaded.contains_key(*currency)) {
            probes.push(vec![account.as_str().into(), currency.as_str().into()]);
        }
    }

    freeze(db, memory, &probes, "=").await
}

/// Freezes each of these accounts that has a statement in any currency that was not loaded into `memory`.
pub(super) async fn freeze_accounts<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    wanted: &[Account],
) -> Done<()> {
    // A statement can be long, so only the first line in each gap between the loaded currencies is read.
    let mut probes = Vec::new();
    for account in wanted {
        probes.push(vec![account.as_str().into(), "".into()]);
        for (currency, _) in memory.balances.get(account).into_iter().flatten() {
            probes.push(vec![account.as_str().into(), currency.as_str().into()]);
        }
    }

    freeze(db, memory, &probes, ">").await
}

/// Each probe is an account and a currency. It finds the account's first line whose currency compares to that one by `operator`.
async fn freeze<S: Sql>(
    db: &mut Db<'_, S>,
    memory: &mut LedgerState,
    probes: &[Vec<Value>],
    operator: &str,
) -> Done<()> {
    // One statement reads both tables, so an account that is created concurrently does not look missing. Scalar subqueries force an
    // index lookup for each probe, where a join might scan all lines.
    let from = "FROM (WITH probes (account, currency) AS";
    let rest = format!(
        "SELECT account, (SELECT currency FROM lines WHERE account = probes.account AND currency {operator} probes.currency \
         ORDER BY currency LIMIT 1) AS currency FROM probes) AS listed WHERE currency IS NOT NULL AND {LACKS_ROW}"
    );

    for probes in probes.chunks(LIST_MAX) {
        for found in db.sql.select_among("account, currency", from, probes.to_vec(), &rest).await? {
            let (account, currency) = place_of(&found)?;
            let row = account_row(&account, &currency, Balance::default(), &Statement::default());
            take_account(memory, &(row, false))?;
        }
    }
    Ok(())
}

/// Writes rows without a checksum for the missing accounts of one page of lines. Returns the cursor for the next page, if there is one.
pub(super) async fn recreate_page<S: Sql>(db: &mut Db<'_, S>, after: &[Value]) -> Done<Option<Vec<Value>>> {
    const LINES: &str =
        "SELECT account, currency FROM lines WHERE (account, currency) > ($1, $2) ORDER BY account, currency";

    let recreate = format!(
        "INSERT INTO accounts (account, currency, minor, reserved, lines, line_ms, seal) \
         SELECT account, currency, 0, 0, 0, 0, 0 FROM ({LINES} LIMIT {LIST_MAX}) AS listed WHERE {LACKS_ROW} ON CONFLICT DO NOTHING"
    );
    db.execute(&recreate, after.to_vec()).await?;

    let last = format!("{LINES} LIMIT 1 OFFSET {}", LIST_MAX - 1);
    Ok(db.fetch(&last, after.to_vec()).await?.pop())
}
