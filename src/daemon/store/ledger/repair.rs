//! Brings back into the books what an older node wrote after an upgrade, and lines that were removed from the end of a statement.
//!
//! Postings are the record: each leg without a line gets one, at the end of its statement, and the balance follows from that. So
//! it makes no difference whether a balance was reconciled or sealed in between. Nothing is removed.
//!
//! Spec: docs/cluster/netting.md, Upgrades.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::netting::store::memory::Statement;
use firedrill_core::netting::store::{Balance, Line};

use super::archive::archived_until;
use super::clock::{self, Timing, Witness};
use super::history::Copy;
use super::load::stated_lines;
use super::reconcile::reconcile;
use super::rows::{ACCOUNTS, LINES, MOVEMENTS, POSTINGS, SESSIONS, account_row, line_of, line_row};
use super::unlisted::{self, Place, UNTIMED, Unlisted};
use crate::store::adopt::seal;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, Table};

/// What a repair did.
#[derive(Debug, Default)]
pub(in crate::store) struct Repaired {
    /// The postings that got lines.
    pub(in crate::store) postings: BTreeSet<String>,
    /// What their accounts have.
    pub(in crate::store) balances: BTreeMap<Place, i64>,
    /// How many sessions and movements got a checksum.
    pub(in crate::store) rows: usize,
}

/// Repairs a ledger that nobody else uses.
pub(in crate::store) async fn repair<S: Sql>(db: &mut Db<'_, S>, copy: &Copy) -> Done<Repaired> {
    const UNNUMBERED: &str = "SELECT id FROM sessions WHERE phase = 'settled' \
                              AND NOT EXISTS (SELECT 1 FROM results WHERE session = sessions.id) ORDER BY stamp_ms, id";
    let now_ms = clock::now(db, &Witness::default(), Timing::Begins).await?;
    let mut legs = BTreeMap::<Place, Vec<Unlisted>>::new();
    let mut found = unlisted::untimed(db).await?;
    let mut next = Some(String::new());
    while let Some(after) = next {
        let page = unlisted::timed(db, &after).await?;
        found.extend(page.unlisted.into_iter().filter(|one| one.is_true));
        next = page.next;
    }
    for one in found {
        legs.entry(one.place()).or_default().push(one);
    }
    let mut repaired = Repaired { rows: seal(db, &[&SESSIONS, &MOVEMENTS]).await?, ..Repaired::default() };
    for (place, legs) in legs {
        repaired.postings.extend(legs.iter().map(|one| one.posting.clone()));
        let minor = enter(db, &place, legs, now_ms).await?;
        repaired.balances.insert(place, minor);
    }
    date(db, &POSTINGS, UNTIMED, now_ms).await?;
    date(db, &MOVEMENTS, "WHERE session IS NULL AND at_ms = 0", now_ms).await?;
    for row in db.fetch(UNNUMBERED, Vec::new()).await? {
        copy.number(db, &Columns::of(Some(&row)).text("sessions.id")?, now_ms).await?;
    }
    reconcile(db).await?;
    Ok(repaired)
}

/// Adds lines to a statement, and returns what the account has then.
async fn enter<S: Sql>(db: &mut Db<'_, S>, place: &Place, mut legs: Vec<Unlisted>, now_ms: i64) -> Done<i64> {
    const OF_ACCOUNT: &str = "WHERE account = $1 AND currency = $2";
    let (account, currency) = place;
    let names = || vec![Value::from(account.as_str()), currency.as_str().into()];
    let mut ends = Vec::new();
    for order in ["ASC", "DESC"] {
        let end = db
            .find_each(&LINES, &format!("{OF_ACCOUNT} ORDER BY number {order} LIMIT 1"), names())
            .await?
            .pop();
        ends.push(end.map(|(row, is_true)| line_of(&row).map(|line| (line, is_true))).transpose()?);
    }
    let count = db.fetch(&format!("SELECT COUNT(*) FROM lines {OF_ACCOUNT}"), names()).await?;
    let count = Columns::of(count.first()).count("the number of lines")?;
    let until_ms = archived_until(db).await?.unwrap_or(i64::MIN);
    // A line that is missing before the last one is in the balance already, and one without a posting cannot be written again.
    let explained = legs.iter().filter(|one| one.had_line).count() as u64;
    let unexplained = stated_lines(db, place).await?.saturating_sub(explained);
    let mut last = match &ends[..] {
        [None, None] if unexplained == 0 => {
            Line { number: 0, posting: String::new(), minor: 0, balance: 0, at_ms: 0 }
        }
        [Some((first, true)), Some((last, true))]
            if unexplained <= last.number
                && last.number - first.number + 1 == count
                && (first.number == 1 || first.at_ms <= until_ms) =>
        {
            last.clone()
        }
        _ => {
            return Err(Failure::Refused(format!(
                "the statement of {account} in {currency} lacks posting {}, but other lines of it are missing or altered; nothing \
                 was changed: copy just those lines from a backup, with their checksums, and repair again",
                legs[0].posting
            )));
        }
    };
    // Their order is not known. With credits first, no line shows a wallet below zero that never was.
    legs.sort_by_key(|one| one.leg.minor < 0);
    let mut lines = Vec::new();
    for Unlisted { posting, leg, .. } in legs {
        let balance = last.balance.checked_add(leg.minor).ok_or_else(|| {
            Failure::Refused(format!(
                "posting {posting} takes {account} beyond the range of an amount; nothing was changed"
            ))
        })?;
        last = Line {
            number: last.number + 1,
            posting,
            minor: leg.minor,
            balance,
            at_ms: last.at_ms.max(now_ms),
        };
        lines.push(line_row(account, currency, &last));
    }
    db.insert(&LINES, lines).await?;
    let statement = Statement { count: last.number, last_ms: last.at_ms, lines: Vec::new() };
    // The reconcile that follows finds what is reserved.
    let has = Balance { minor: last.balance, reserved: 0 };
    db.put(&ACCOUNTS, vec![account_row(account, currency, has, &statement)], "").await?;
    Ok(last.balance)
}

/// Gives rows that end with their time the present one: their keys are kept from now on.
async fn date<S: Sql>(db: &mut Db<'_, S>, table: &Table, which: &str, now_ms: i64) -> Done<()> {
    for (mut row, _) in db.find_each(table, which, Vec::new()).await? {
        row.pop();
        row.push(now_ms.into());
        db.update(table, row).await?;
    }
    Ok(())
}
