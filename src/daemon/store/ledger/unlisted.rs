//! Postings that are in the ledger, and not in the statement of an account that they changed.
//!
//! A balance that is restored from such a statement would drop them. Either their lines were removed, or they never had any: a
//! node that knows only the first version of the tables posts without lines, and without a time.
//!
//! Spec: docs/cluster/netting.md, Upgrades.

use std::collections::BTreeSet;

use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;

use super::archive::archived_until;
use super::rows::{POSTINGS, place_of, take_posting};
use super::tables::Job;
use crate::store::columns::{Done, Failure};
use crate::store::sql::{Sql, Value};
use crate::store::table::Db;

/// Selects postings without a time, as their index has them.
pub(super) const UNTIMED: &str = "WHERE at_ms = 0";
/// Up to so many accounts, their postings are picked by their text before any lines are counted.
const PICKED_MAX: usize = 8;

/// An account in one currency.
pub(super) type Place = (Account, Currency);

/// A leg that has no line.
#[derive(Debug)]
pub(super) struct Unlisted {
    pub(super) posting: String,
    pub(super) leg: Leg,
    /// Whether the posting is what was written.
    pub(super) is_true: bool,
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

/// Those of the other postings, as far as their lines cannot have left the database: on these accounts, or on all. It reads every
/// posting.
pub(super) async fn timed<S: Sql>(db: &mut Db<'_, S>, on: Option<&BTreeSet<Place>>) -> Done<Vec<Unlisted>> {
    // Quotes within a name are escaped, so this occurs once in each leg.
    const LEGS: &str = "(length(legs) - length(replace(legs, '\"minor\":', ''))) / 8";
    let mut values = vec![archived_until(db).await?.unwrap_or(0).into()];
    let mut picked = vec!["1 = 1".to_owned()];
    if let Some(places) = on.filter(|places| (1..=PICKED_MAX).contains(&places.len())) {
        values.extend(places.iter().map(|(account, _)| Value::from(serde_json::json!(account).to_string())));
        picked = (2..=values.len()).map(|place| format!("replace(legs, ${place}, '') <> legs")).collect();
    }
    let which = format!(
        "WHERE refused = 0 AND at_ms > $1 AND ({}) AND (SELECT COUNT(*) FROM lines WHERE posting = postings.id) < {LEGS}",
        picked.join(" OR ")
    );
    let mut found = among(db, &which, values).await?;
    found.retain(|one| on.is_none_or(|places| places.contains(&one.place())));
    Ok(found)
}

async fn among<S: Sql>(db: &mut Db<'_, S>, which: &str, values: Vec<Value>) -> Done<Vec<Unlisted>> {
    let mut found = Vec::new();
    for (row, is_true) in db.find_each(&POSTINGS, &format!("{which} ORDER BY id"), values).await? {
        let mut memory = LedgerState::default();
        let had_line = row.last() != Some(&Value::Int(0));
        // The inspection names one that cannot be read.
        if take_posting(&mut memory, &row).is_ok() {
            let legs = memory
                .postings
                .into_iter()
                .flat_map(|(id, legs)| legs.into_iter().map(move |leg| (id.clone(), leg)));
            found.extend(legs.map(|(posting, leg)| Unlisted { posting, leg, is_true, had_line }));
        }
    }
    let names: BTreeSet<&str> = found.iter().map(|one| one.posting.as_str()).collect();
    let names = names.into_iter().map(|name| vec![name.into()]).collect();
    let mut listed = BTreeSet::new();
    for row in db.select_among("account, currency, posting", "lines", "posting", names, "").await? {
        if let (Ok(place), Value::Text(posting)) = (place_of(&row), &row[2]) {
            listed.insert((posting.clone(), place));
        }
    }
    found.retain(|one| !listed.contains(&(one.posting.clone(), one.place())));
    Ok(found)
}

/// An account whose balance a reconcile of this state would restore without one of its postings.
pub(super) async fn dropped<S: Sql>(db: &mut Db<'_, S>, memory: &LedgerState) -> Done<Option<Account>> {
    // The others stay as they are: the last line of their statement is known to be gone.
    let is_restored = |place: &&Place| {
        memory.statements.get(*place).is_none_or(|one| one.count == 0 || !one.lines.is_empty())
    };
    let restored: BTreeSet<Place> = memory.altered.iter().filter(is_restored).cloned().collect();
    if restored.is_empty() {
        return Ok(None);
    }
    Ok(timed(db, Some(&restored)).await?.into_iter().next().map(|one| one.leg.account))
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

/// Names the postings that stop a reconcile at this account.
pub(super) struct Lacking<'a>(pub(super) &'a Account);

impl Job for Lacking<'_> {
    type Output = Vec<String>;

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Vec<String>> {
        let mut found = untimed(db).await?;
        if found.is_empty() {
            let places = db
                .fetch(
                    "SELECT account, currency FROM accounts WHERE account = $1",
                    vec![self.0.as_str().into()],
                )
                .await?;
            let places = places.iter().map(|row| place_of(row)).collect::<Done<_>>()?;
            found = timed(db, Some(&places)).await?;
        }
        let mut names: Vec<String> = found.into_iter().map(|one| one.posting).collect();
        names.dedup();
        Ok(names)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Vec<String> {
        Vec::new()
    }
}
