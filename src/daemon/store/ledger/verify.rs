//! Runs the checks of a node's background scan on one snapshot, and adds those that need the whole ledger at once.
//!
//! Spec: docs/cluster/recovery.md, Verify a store.

use std::collections::BTreeMap;

use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::session_of;

use super::TABLES;
use super::archive::{ARCHIVED, archived_until};
use super::check::{Page, orphans, page};
use super::rows::{ACCOUNTS, MOVEMENTS, POSTINGS, RESULTS, SESSIONS, place_of, take_posting};
use crate::store::columns::{Columns, Done};
use crate::store::seals::Seals;
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, Table};
use crate::store::verify::{Format, Report};

/// The tables whose sizes the report gives.
const COUNTED: [&str; 4] = [SESSIONS.name, MOVEMENTS.name, ACCOUNTS.name, POSTINGS.name];

/// Checks the whole ledger in the caller's snapshot. Returns whether it has ever been used.
pub(in crate::store) async fn verify<S: Sql>(
    db: &mut Db<'_, S>,
    format: &Format,
    report: &mut Report,
) -> Done<bool> {
    assert_eq!(
        db.seals.is_first_release(),
        !format.has_checksums(),
        "rows are read in the format of their store"
    );

    let mut sums = Sums { has_all_postings: !format.has(ARCHIVED.name), ..Sums::default() };
    let mut is_used = false;
    for table in TABLES.into_iter().filter(|table| format.has(table.name)) {
        let rows = scan(db, table, &mut sums, report).await?;
        if COUNTED.contains(&table.name) {
            report.fact(format!("{}: {rows}", table.name));
            is_used |= rows > 0;
        }
    }
    sums.check(report);

    if format.has(RESULTS.name) {
        // This row has no checksum. If it were too low, no session could be settled any more.
        let counter = "SELECT last FROM settled WHERE last >= (SELECT COALESCE(MAX(number), 0) FROM results)";
        if db.fetch(counter, Vec::new()).await?.is_empty() {
            report.damaged("the row of settled, which counts the results");
        }
    }

    if format.has(ARCHIVED.name)
        && let Some(until_ms) = report.catch(archived_until(db).await)?.flatten()
    {
        report.unchecked(&format!(
            "whether records from before Unix time {until_ms} ms are complete, because they may be archived (see --check-archive)"
        ));
    }
    Ok(is_used)
}

/// Checks every page of a table, and returns the number of its rows.
async fn scan<S: Sql>(db: &mut Db<'_, S>, table: &Table, sums: &mut Sums, report: &mut Report) -> Done<u64> {
    let total = db.fetch(&format!("SELECT COUNT(*) FROM {}", table.name), Vec::new()).await?;
    let total = Columns::of(total.first()).count("a count")?;

    let mut checked = 0;
    let mut last = None;
    loop {
        report.progress(table.name, checked, total);
        let Page { mut rows, wrong } = page(db, table, last.as_deref()).await?;
        checked += rows.len() as u64;
        wrong.iter().for_each(|row| report.damaged(row));

        if table.name == ACCOUNTS.name {
            report.catch(sums.add_balances(&rows))?;
        } else if table.name == POSTINGS.name {
            let wrong = report.catch(postings(db, &rows, sums).await)?;
            wrong.iter().flatten().for_each(|row| report.damaged(row));
        }

        last = rows.pop();
        if last.is_none() {
            break;
        }
    }

    if checked != total {
        report.damaged(&format!("the index of {}, which leads to {checked} of {total} rows", table.name));
    }
    Ok(total)
}

/// A session and its postings are archived together. If only the postings are left, its keys could be paid again.
async fn postings<S: Sql>(db: &mut Db<'_, S>, rows: &[Vec<Value>], sums: &mut Sums) -> Done<Vec<String>> {
    let mut memory = LedgerState::default();
    rows.iter().try_for_each(|row| take_posting(&mut memory, row))?;
    for leg in memory.postings.values().flatten() {
        sums.weigh(&leg.account, &leg.currency, -i128::from(leg.minor));
    }

    let sessions = memory.postings.keys().filter_map(|posting| session_of(posting));
    let sessions: Vec<_> = sessions.map(|session| vec![session.to_string().into()]).collect();
    orphans(db, &POSTINGS, Some(0), &sessions).await
}

/// Sums by currency, which all have to end at zero.
#[derive(Default)]
struct Sums {
    balances: BTreeMap<Currency, i128>,
    /// Release 0.1.0 has no statements, but it archives nothing either, so each balance is the sum of its postings.
    has_all_postings: bool,
    /// Balances less postings, each weighted by a hash of its account. Unlike a sum for each account, this needs little memory.
    weighted: BTreeMap<Currency, i128>,
    hash: Seals,
}

impl Sums {
    fn add_balances(&mut self, rows: &[Vec<Value>]) -> Done<()> {
        for row in rows {
            let (account, currency) = place_of(row)?;
            let minor = i128::from(Columns::of(row.get(ACCOUNTS.keys..)).int("accounts.minor")?);

            self.weigh(&account, &currency, minor);
            *self.balances.entry(currency).or_default() += minor;
        }
        Ok(())
    }

    fn weigh(&mut self, account: &Account, currency: &Currency, minor: i128) {
        if self.has_all_postings {
            let weight = i128::from(self.hash.seal_text(account.as_str()));
            let sum = self.weighted.entry(currency.clone()).or_default();
            *sum = sum.wrapping_add(weight * minor);
        }
    }

    fn check(&self, report: &mut Report) {
        for (currency, sum) in self.balances.iter().filter(|(_, sum)| **sum != 0) {
            report.damaged(&format!(
                "a balance in {currency}: together they come to {sum} minor units instead of 0"
            ));
        }
        for (currency, _) in self.weighted.iter().filter(|(_, sum)| **sum != 0) {
            report.damaged(&format!(
                "a balance or a posting in {currency}: the balances are not the sums of their postings"
            ));
        }
    }
}
