//! How much of the issued supply the ledger has credited, also across a change of the currency.
//!
//! A currency is exhausted when the supply no longer fits into an amount. Another one with fewer places then takes over, and is
//! credited only with the rest of the supply.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use firedrill_core::config::CreditConfig;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::Request;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{amount, in_memory, minor_unit};

use super::rows::ACCOUNTS;
use super::tables::Job;
use crate::store::columns::{Columns, Done};
use crate::store::sql::Sql;
use crate::store::table::{Db, Table};

pub(super) const CURRENCIES: Table =
    Table { name: "ledger_currencies", columns: &["currency", "replaces", "carried"], keys: 1 };

/// What earlier currencies were credited with, in minor units of this one. None if a later currency has replaced it.
async fn carried<S: Sql>(db: &mut Db<'_, S>, currency: &str, lock: &str) -> Done<Option<i64>> {
    let mut carried = 0;
    for row in db.find(&CURRENCIES, lock, Vec::new()).await? {
        let mut columns = Columns::of(Some(&row));
        let successor = columns.text("ledger_currencies.currency")?;

        if columns.text("ledger_currencies.replaces")? == currency {
            return Ok(None);
        }
        if successor == currency {
            carried = columns.int("ledger_currencies.carried")?;
        }
    }
    Ok(Some(carried))
}

/// The supply that is credited in this currency and those before it. None if a later currency has replaced it.
async fn credited<S: Sql>(db: &mut Db<'_, S>, currency: &str, places: u8) -> Done<Option<Decimal>> {
    let Some(carried) = carried(db, currency, "").await? else { return Ok(None) };

    let key = vec![Account::issuance().as_str().into(), currency.into()];
    let balance = match db.find(&ACCOUNTS, "WHERE account = $1 AND currency = $2", key).await?.first() {
        Some(row) => Columns::of(row.get(ACCOUNTS.keys..)).int("accounts.minor")?,
        None => 0,
    };
    Ok(Some(amount(carried.saturating_sub(balance), places)))
}

/// The credit to carry out in place of `request`, if that is one: without the supply that other currencies account for.
pub(super) async fn remaining_credit<S: Sql>(db: &mut Db<'_, S>, request: &Request) -> Done<Option<Request>> {
    let Request::Credit { account, currency, issued } = request else { return Ok(None) };

    // Even without rows, this lock makes the credit wait for a concurrent `replace`.
    let carried = carried(db, currency.as_str(), S::LOCK).await?;
    let issued = carried.map_or(0, |carried| issued.saturating_sub(carried));
    Ok(Some(Request::Credit { account: account.clone(), currency: currency.clone(), issued }))
}

/// Lets the currency of `new` take over from `old`, which has more places. False if either has been replaced before.
pub(super) async fn replace<S: Sql>(
    db: &mut Db<'_, S>,
    old: &str,
    old_places: u8,
    new: &CreditConfig,
) -> Done<bool> {
    db.sql.lock(CURRENCIES.name).await?;
    let Some(before) = credited(db, old, old_places).await? else { return Ok(false) };
    if credited(db, new.currency.as_str(), new.places).await? != Some(Decimal::ZERO) {
        return Ok(false);
    }

    // Rounded up, so that no fraction is credited twice.
    let carried = before.units().div_ceil(minor_unit(new.places));
    let carried = i64::try_from(carried).unwrap_or(i64::MAX);
    db.insert(&CURRENCIES, vec![vec![new.currency.as_str().into(), old.into(), carried.into()]]).await?;
    Ok(true)
}

/// Reads the credited supply; see [`credited`].
pub(super) struct Credited<'a> {
    pub(super) currency: &'a Currency,
    pub(super) places: u8,
}

impl Job for Credited<'_> {
    type Output = Option<Decimal>;

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        credited(db, self.currency.as_str(), self.places).await
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Self::Output {
        Some(in_memory::credited(memory, self.currency, self.places))
    }
}
