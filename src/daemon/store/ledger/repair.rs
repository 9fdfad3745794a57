//! Brings back into the books what an older node wrote after an upgrade, and lines that were removed from the end of a statement.
//!
//! Postings are the record: each leg without a line gets one, at the end of its statement, and the balance follows from that. So
//! it makes no difference whether a balance was reconciled or sealed in between. Nothing is removed.
//!
//! Invariant: nothing is derived from a row without a valid checksum, unless the operator has accepted it. A row of an older node
//! cannot be told from a forged one.
//!
//! Spec: src/core/spec/netting.md, Upgrades.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use firedrill_core::netting::store::memory::Statement;
use firedrill_core::netting::store::{Balance, Line};
use tracing::warn;

use super::TABLES;
use super::archive::archived_until;
use super::check::first_findings;
use super::clock::{self, CLOCK, Timing, Witness};
use super::history::Copy;
use super::load::stated_lines;
use super::reconcile::reconcile;
use super::rows::{ACCOUNTS, LINES, MOVEMENTS, POSITIONS, POSTINGS, account_row, line_of, line_row};
use super::unlisted::{self, Place, UNTIMED, Unlisted};
use crate::store::adopt::seal;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, LIST_MAX, Table};

/// The tables that a repair rebuilds from the others, so their contents never have to be trusted.
const REBUILT: [&str; 3] = [ACCOUNTS.name, POSITIONS.name, CLOCK.name];
/// Most unverified rows in a message. The others go to the log, so memory does not grow with the ledger.
const LISTED_MAX: usize = 100;

/// What a repair does with rows that have no valid checksum and cannot be rebuilt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::store) enum Unverified {
    Refuse,
    Trust,
}

/// What a repair did.
#[derive(Debug, Default)]
pub(in crate::store) struct Repaired {
    /// The postings that got lines.
    pub(in crate::store) postings: BTreeSet<String>,
    /// What their accounts have.
    pub(in crate::store) balances: BTreeMap<Place, i64>,
    /// The rows that were accepted at the operator's request.
    pub(in crate::store) trusted: UnverifiedRows,
}

/// Repairs a ledger that nobody else uses. After an error, the caller has to roll back its transaction.
pub(in crate::store) async fn repair<S: Sql>(
    db: &mut Db<'_, S>,
    copy: &Copy,
    unverified: Unverified,
) -> Done<Repaired> {
    // No node runs, but any other client could edit a row between its verification and its use.
    db.sql.lock(&TABLES.map(|table| table.name).join(", ")).await?;

    let sources: Vec<&Table> = TABLES.into_iter().filter(|table| !REBUILT.contains(&table.name)).collect();
    let rows = UnverifiedRows::find(db, &sources).await?;
    if rows.count == 0 {
        return rebuild(db, copy).await;
    }
    if unverified == Unverified::Refuse {
        return Err(Failure::Refused(format!(
            "nothing was repaired, because these rows have no valid checksum and cannot be verified:{rows}\n\
             They were altered, or written by release 0.1.0 after an upgrade. Compare each with your callers' records. Replace a \
             wrong row from a backup, with its checksum, or delete it if it was never yours, and repair again. If all are correct, \
             run `firedrilld --repair --trust-unverified`"
        )));
    }

    seal(db, &sources).await?;
    let repaired = rebuild(db, copy).await?;

    // Once the checksums are committed, nothing shows which of two contradicting rows was altered.
    if let Some(finding) = first_findings(db).await?.first() {
        return Err(Failure::Refused(format!(
            "nothing was repaired or accepted, because this would not follow from the rest of the ledger: {finding}. Copy the \
             wrong or missing rows from a backup, with their checksums, and repair again. The unverified rows are:{rows}"
        )));
    }
    Ok(Repaired { trusted: rows, ..repaired })
}

/// Rebuilds statements, balances and reservations. All rows that they follow from have valid checksums.
async fn rebuild<S: Sql>(db: &mut Db<'_, S>, copy: &Copy) -> Done<Repaired> {
    const UNNUMBERED: &str = "SELECT id FROM sessions WHERE phase = 'settled' \
                              AND NOT EXISTS (SELECT 1 FROM results WHERE session = sessions.id) ORDER BY stamp_ms, id";
    let now_ms = clock::now(db, &Witness::default(), Timing::Begins).await?;
    let mut legs = BTreeMap::<Place, Vec<Unlisted>>::new();
    let mut found = unlisted::untimed(db).await?;
    let mut next = Some(String::new());
    while let Some(after) = next {
        let page = unlisted::timed(db, &after).await?;
        found.extend(page.unlisted);
        next = page.next;
    }
    for one in found {
        legs.entry(one.place()).or_default().push(one);
    }
    let mut repaired = Repaired::default();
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
    for mut row in db.find(table, which, Vec::new()).await? {
        row.pop();
        row.push(now_ms.into());
        db.update(table, row).await?;
    }
    Ok(())
}

/// Rows without a valid checksum. Each is displayed on a new line, with the contents that an operator has to confirm.
#[derive(Debug, Default)]
pub(in crate::store) struct UnverifiedRows {
    pub(in crate::store) count: usize,
    listed: Vec<String>,
}

impl UnverifiedRows {
    async fn find<S: Sql>(db: &mut Db<'_, S>, tables: &[&Table]) -> Done<Self> {
        let mut found = Self::default();
        for table in tables {
            let mut after: Option<Vec<Value>> = None;
            loop {
                let page = db.page(table, after.as_deref(), LIST_MAX).await?;
                let Some((last, _)) = page.last() else { break };
                after = Some(last[..table.keys].to_vec());

                for (row, _) in page.iter().filter(|(_, is_valid)| !is_valid) {
                    found.add(describe(table, row));
                }
            }
        }
        Ok(found)
    }

    fn add(&mut self, row: String) {
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push(row);
        } else {
            warn!(%row, "a row cannot be verified");
        }
    }
}

impl fmt::Display for UnverifiedRows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for row in &self.listed {
            write!(f, "\n  {row}")?;
        }
        match self.count - self.listed.len() {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more, which were logged as warnings"),
        }
    }
}

fn describe(table: &Table, row: &[Value]) -> String {
    assert_eq!(row.len(), table.columns.len(), "a row has every column except its checksum");

    let mut contents = Vec::new();
    for (column, value) in table.columns.iter().zip(row).skip(table.keys) {
        match value {
            Value::Text(text) => contents.push(format!("{column} {text}")),
            Value::Int(number) => contents.push(format!("{column} {number}")),
            Value::NoText | Value::Nothing => {}
        }
    }

    // A forged row must not hide itself or others with a terminal's control sequences.
    format!("{}: {}", table.name_of(row), contents.join(", ")).replace(char::is_control, "\u{fffd}")
}
