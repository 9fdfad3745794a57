//! Settings that give the ledger's amounts their meaning. The first node that has one stores it, and a node with another value
//! does not start.
//!
//! Absent: the calendar of a node's own rows, which is kept with them; and what every row says itself, such as its rate or the
//! width of a session's chunks.
//!
//! Spec: src/core/spec/netting.md, What is issued.

use firedrill_core::config::CreditConfig;
use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{CreditTerms, Setting, capacity};
use tracing::{info, warn};

use super::currency;
use super::tables::Job;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::Sql;
use crate::store::table::{Db, Table};

pub(super) const SETTINGS: Table = Table { name: "ledger_settings", columns: &["name", "value"], keys: 1 };
const CURRENCY: &str = Setting::CURRENCY;
const PLACES: &str = Setting::PLACES;

/// Stores the settings that the ledger lacks, and compares the others.
pub(super) struct Keep(pub(super) CreditTerms);

impl Keep {
    /// Lets a new currency with fewer places take over once the stored one is half exhausted. Any earlier change is taken for a
    /// mistake.
    async fn change_currency<S: Sql>(&self, db: &mut Db<'_, S>) -> Done<()> {
        let Some(old) = stored(db, CURRENCY).await? else { return Ok(()) };
        let Some(Ok(old_places)) = stored(db, PLACES).await?.map(|places| places.parse::<u8>()) else {
            return Ok(());
        };
        let CreditConfig { currency: new, places, .. } = &self.0.credit;

        let is_due = self.0.supply.units() >= capacity(old_places).units() / 2;
        let is_successor = new.as_str() != old && *places < old_places;
        if is_due && is_successor && currency::replace(db, &old, old_places, &self.0.credit).await? {
            let rows = vec![
                vec![CURRENCY.into(), new.as_str().into()],
                vec![PLACES.into(), places.to_string().into()],
            ];
            db.put(&SETTINGS, rows, "").await?;
            warn!(old, %new, "a new currency takes over the credits; balances in the old one stay as they are");
        }
        Ok(())
    }
}

async fn stored<S: Sql>(db: &mut Db<'_, S>, name: &str) -> Done<Option<String>> {
    match db.find_each(&SETTINGS, "WHERE name = $1", vec![name.into()]).await?.pop() {
        Some((row, true)) => Columns::of(row.get(1..)).text("ledger_settings.value").map(Some),
        Some((row, false)) => Err(Failure::Refused(format!(
            "{} was altered: set its value back, or delete it and start with the value that the ledger has always had",
            SETTINGS.name_of(&row)
        ))),
        None => Ok(None),
    }
}

impl Job for Keep {
    type Output = ();

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<()> {
        // Nodes that start together must agree.
        db.sql.lock(SETTINGS.name).await?;
        self.change_currency(db).await?;
        let owed = "SELECT currency FROM accounts WHERE account = $1 ORDER BY currency";
        let owed = db.fetch(owed, vec![Account::issuance().as_str().into()]).await?;
        let credited = owed.iter().map(|row| Columns::of(Some(row)).text("accounts.currency"));
        let credited = credited.collect::<Done<Vec<_>>>()?;
        let (mut new, mut differences) = (Vec::new(), Vec::new());
        for setting @ Setting { name, value, .. } in &self.0.settings {
            let stored = match stored(db, name).await? {
                Some(stored) => stored,
                // A ledger from before the table still shows this one.
                None if *name == CURRENCY && !credited.is_empty() && !credited.contains(value) => {
                    credited.join(" or ")
                }
                None => {
                    new.push((*name, value.as_str()));
                    continue;
                }
            };
            differences.extend(setting.conflict(&stored));
        }
        if !differences.is_empty() {
            let or = if credited.is_empty() {
                ". Nothing is credited yet: if the ledger's value is the wrong one, stop every node and run `DELETE FROM ledger_settings`"
            } else {
                ". Only a currency that is at least half exhausted can be replaced, by a new one with fewer places. If the ledger's \
                 value is the wrong one, see src/core/spec/netting.md, What is issued"
            };
            return Err(Failure::Refused(format!(
                "its ledger is kept with {}{or}",
                differences.join("; and with ")
            )));
        }
        for (name, value) in new {
            db.insert(&SETTINGS, vec![vec![name.into(), value.into()]]).await?;
            if name == PLACES && !credited.is_empty() {
                warn!(
                    name,
                    value,
                    "the ledger keeps this setting from now on, and cannot tell whether its credits were made with it"
                );
            } else {
                info!(name, value, "the ledger keeps this setting from now on");
            }
        }
        Ok(())
    }

    fn in_memory(&self, _memory: &mut LedgerState) {}
}
