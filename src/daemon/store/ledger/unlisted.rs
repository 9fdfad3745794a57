//! Postings that are in the ledger, and not in the statement of an account that they changed.
//!
//! A balance that is restored from such a statement would drop them. Either their lines were removed, or they never had any: a
//! node that knows only the first version of the tables posts without lines, and without a time.
//!
//! Spec: src/core/spec/netting.md, Upgrades.

use std::collections::BTreeSet;

use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;

use super::archive::{archived_until, is_own_line};
use super::rows::{POSTINGS, place_of, take_posting};
use super::tables::Job;
use super::{Ledger, LedgerError};
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Sql, Value};
use crate::store::table::Db;

/// Selects postings without a time, as their index has them.
pub(super) const UNTIMED: &str = "WHERE at_ms = 0";
/// Most postings of one page. A chunk can have hundreds of legs.
const PAGE_MAX: usize = 256;

/// An account in one currency.
pub(super) type Place = (Account, Currency);

/// A leg that has no line.
#[derive(Debug)]
pub(super) struct Unlisted {
    pub(super) posting: String,
    pub(super) leg: Leg,
    /// Whether its line was removed; one of an older node never had any.
    pub(super) had_line: bool,
}

impl Unlisted {
    pub(super) fn place(&self) -> Place {
        (self.leg.account.clone(), self.leg.currency.clone())
    }
}

/// Those of postings without a time.
pub(super) async fn untimed<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<Unlisted>> {
    among(db, UNTIMED, Vec::new()).await
}

/// The legs without a line in one page of postings.
#[derive(Debug, Default)]
pub(super) struct Page {
    pub(super) unlisted: Vec<Unlisted>,
    /// The posting after which the next page begins; `None` at the end.
    pub(super) next: Option<String>,
}

/// Those of the other postings, as far as their lines cannot have left the database. The first page begins after `""`.
pub(super) async fn timed<S: Sql>(db: &mut Db<'_, S>, after: &str) -> Done<Page> {
    // Quotes within a name are escaped, so this occurs once in each leg.
    const LEGS: &str = "(length(legs) - length(replace(legs, '\"minor\":', ''))) / 8";

    let last = format!(
        "SELECT MAX(id) FROM (SELECT id FROM postings WHERE id > $1 ORDER BY id LIMIT {PAGE_MAX}) AS page"
    );
    let last = db.fetch(&last, vec![after.into()]).await?;
    let Some(last) = Columns::of(last.first()).maybe_text("postings.id")? else { return Ok(Page::default()) };

    let which = format!(
        "WHERE id > $1 AND id <= $2 AND refused = 0 AND at_ms > $3 AND (SELECT COUNT(*) FROM lines WHERE {}) < {LEGS}",
        is_own_line()
    );
    let values = vec![after.into(), last.as_str().into(), archived_until(db).await?.unwrap_or(0).into()];
    Ok(Page { unlisted: among(db, &which, values).await?, next: Some(last) })
}

async fn among<S: Sql>(db: &mut Db<'_, S>, which: &str, values: Vec<Value>) -> Done<Vec<Unlisted>> {
    let mut found = Vec::new();
    for (row, _) in db.find_each(&POSTINGS, &format!("{which} ORDER BY id"), values).await? {
        let mut memory = LedgerState::default();
        let had_line = row.last() != Some(&Value::Int(0));
        // The inspection names one that cannot be read.
        if take_posting(&mut memory, &row).is_ok() {
            let legs = memory
                .postings
                .into_iter()
                .flat_map(|(id, legs)| legs.into_iter().map(move |leg| (id.clone(), leg)));
            found.extend(legs.map(|(posting, leg)| Unlisted { posting, leg, had_line }));
        }
    }
    let names: BTreeSet<&str> = found.iter().map(|one| one.posting.as_str()).collect();
    let names = names.into_iter().map(|name| vec![name.into()]).collect();
    let mut listed = BTreeSet::new();
    let own_lines = format!("lines JOIN postings ON {}", is_own_line());
    for row in db.select_among("account, currency, posting", &own_lines, "posting", names, "").await? {
        if let (Ok(place), Value::Text(posting)) = (place_of(&row), &row[2]) {
            listed.insert((posting.clone(), place));
        }
    }
    found.retain(|one| !listed.contains(&(one.posting.clone(), one.place())));
    Ok(found)
}

/// Refuses while a posting has no time: it would count as old, and leave before it is in any balance.
pub(super) async fn check_timed<S: Sql>(db: &mut Db<'_, S>) -> Done<()> {
    match db.find_each(&POSTINGS, &format!("{UNTIMED} LIMIT 1"), Vec::new()).await?.first() {
        Some((row, _)) => Err(Failure::Refused(format!(
            "{} was written by an older node after an upgrade: stop every node, and run `firedrilld --repair`",
            POSTINGS.name_of(row)
        ))),
        None => Ok(()),
    }
}

impl Ledger {
    /// The postings because of which a reconcile stopped at this account.
    pub(crate) async fn lacking(&self, account: &Account) -> Result<Vec<String>, LedgerError> {
        let mut names = Vec::new();
        let mut next = Some(String::new());
        while let Some(after) = next {
            let page = self.carry_out(&Lacking { account, after }).await?;
            names.extend(page.unlisted.into_iter().map(|one| one.posting));
            next = page.next;
        }

        names.dedup();
        Ok(names)
    }
}

/// Reads one page for [`Ledger::lacking`].
struct Lacking<'a> {
    account: &'a Account,
    after: String,
}

impl Job for Lacking<'_> {
    type Output = Page;

    fn needs_snapshot(&self) -> bool {
        true
    }

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Page> {
        let unlisted = untimed(db).await?;
        if !unlisted.is_empty() {
            return Ok(Page { unlisted, next: None });
        }

        let mut page = timed(db, &self.after).await?;
        page.unlisted.retain(|one| one.leg.account == *self.account);
        Ok(page)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Page {
        Page::default()
    }
}
