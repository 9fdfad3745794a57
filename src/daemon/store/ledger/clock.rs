//! The ledger's time: the database's clock, checked against the uptime of the nodes, so that nothing irreversible follows from
//! one wall clock.
//!
//! - A step forward is followed, but noted as a gap, like the time in which no node ran. Nothing ages in a gap.
//! - A step back that undoes a gap is followed, and what was written meanwhile is dated back ([`super::redate`]).
//! - Any other step back of more than [`SET_BACK_MS`] is not followed: time goes on by uptime, until the clock has caught up or an
//!   operator confirms it.
//!
//! The row of the clock is locked before anything else, and only to move it: every few seconds, and after a step.
//!
//! Spec: src/core/spec/netting.md, Time.

use std::sync::{Mutex, PoisonError};

use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use tokio::time::Instant;
use tracing::{error, warn};

use super::archive::ALONE;
use super::redate::redate;
use super::tables::Job;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::{Rows, Sql, Value};
use crate::store::table::{Db, Table};

pub(super) const CLOCK: Table =
    Table { name: "ledger_clock", columns: &["one", "wall_ms", "at_ms", "redating"], keys: 1 };
pub(super) const GAPS: Table = Table { name: "ledger_gaps", columns: &["from_ms", "until_ms"], keys: 1 };

/// By how much the clock of a store may be set back, and simply be followed.
pub(super) const SET_BACK_MS: i64 = 3_600_000;
/// How often the row of the clock is written.
const TICK_MS: i64 = 10_000;
/// A clock that is further from where it is expected has stepped.
pub(super) const STEP_MS: i64 = 60_000;
/// Most that a process confirms at once: a virtual machine's uptime may step with its clock.
const CONFIRMED_MAX_MS: i64 = 3_600_000;

/// What a transaction does with the ledger's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Timing {
    /// It writes nothing.
    Reads,
    /// It dates rows, so a step is dealt with first.
    Dates,
    /// It also stores the uptime.
    Ticks,
    /// It is the first, and there may be no time yet.
    Begins,
}

/// The ledger's time when this process last looked, and its own uptime then.
#[derive(Debug, Default)]
pub(super) struct Witness(Mutex<Option<(i64, Instant)>>);

impl Witness {
    fn saw(&self, at_ms: i64) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((at_ms, Instant::now()));
    }

    /// The time that is certain to have come, if the ledger has stored this one. None before this process has looked.
    fn confirms(&self, stored_ms: i64) -> Option<i64> {
        let (seen_ms, then) = (*self.0.lock().unwrap_or_else(PoisonError::into_inner))?;
        let passed_ms = i64::try_from(then.elapsed().as_millis()).unwrap_or(i64::MAX).min(CONFIRMED_MAX_MS);
        // Otherwise another node has set the time back since.
        let is_valid = seen_ms <= stored_ms + STEP_MS;
        Some(if is_valid { stored_ms.max(seen_ms + passed_ms) } else { stored_ms })
    }
}

/// The row of [`CLOCK`].
#[derive(Debug, Clone, Copy)]
struct Clock {
    wall_ms: i64,
    at_ms: i64,
    redating: bool,
}

impl Clock {
    fn of(row: &[Value]) -> Done<Self> {
        let mut columns = Columns::of(row.get(1..));
        Ok(Self {
            wall_ms: columns.int("ledger_clock.wall_ms")?,
            at_ms: columns.int("ledger_clock.at_ms")?,
            redating: columns.int("ledger_clock.redating")? != 0,
        })
    }

    async fn locked<S: Sql>(db: &mut Db<'_, S>) -> Done<Self> {
        Self::of(db.find(&CLOCK, S::LOCK, Vec::new()).await?.first().ok_or_else(missing)?)
    }

    async fn store<S: Sql>(self, db: &mut Db<'_, S>) -> Done<()> {
        let row =
            vec![Value::Int(1), self.wall_ms.into(), self.at_ms.into(), i64::from(self.redating).into()];
        db.put(&CLOCK, vec![row], "").await
    }
}

/// A span of the ledger's time that no uptime confirms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Gap {
    from_ms: i64,
    until_ms: i64,
}

impl Gap {
    fn of(row: &[Value]) -> Done<Self> {
        let mut columns = Columns::of(Some(row));
        Ok(Self {
            from_ms: columns.int("ledger_gaps.from_ms")?,
            until_ms: columns.int("ledger_gaps.until_ms")?,
        })
    }
}

fn missing() -> Failure {
    Failure::Refused(
        "the row of ledger_clock is missing or altered, as when another database was restored in place of this one: restart this node"
            .to_owned(),
    )
}

/// The statement with which [`now`] reads the time. It locks no row.
pub(super) fn reading<S: Sql>() -> String {
    format!("SELECT ({}), ({}), one, wall_ms, at_ms, redating, seal FROM ledger_clock", S::NOW_MS, S::WHOLE)
}

/// The ledger's time. Every transaction begins with this, so none works on tables that are being restored.
pub(super) async fn now<S: Sql>(db: &mut Db<'_, S>, witness: &Witness, timing: Timing) -> Done<i64> {
    if timing == Timing::Begins {
        begin(db).await?;
    }
    let found = db.sql.fetch(reading::<S>(), Vec::new()).await?;
    now_from(db, witness, timing, found).await
}

/// Like [`now`], in a transaction that began with [`reading`], which `found` these rows.
pub(super) async fn now_from<S: Sql>(
    db: &mut Db<'_, S>,
    witness: &Witness,
    timing: Timing,
    found: Rows,
) -> Done<i64> {
    let Some([Value::Int(wall_ms), is_whole, row @ .., seal]) = found.first().map(Vec::as_slice) else {
        super::check_whole(db.sql).await?;
        return Err(missing());
    };
    if *is_whole != Value::Int(1) {
        return Err(super::not_whole());
    }
    if *seal != Value::Int(db.seals.seal(CLOCK.name, row)) {
        return Err(missing());
    }
    let clock = Clock::of(row)?;
    let passed_ms = wall_ms - clock.wall_ms;
    let is_due = match timing {
        Timing::Reads => false,
        Timing::Dates => passed_ms.abs() > STEP_MS,
        Timing::Ticks => passed_ms.abs() > TICK_MS,
        Timing::Begins => true,
    };
    let now_ms = if is_due { advance(db, witness).await? } else { clock.at_ms + passed_ms };
    if is_due || timing == Timing::Ticks {
        witness.saw(now_ms);
    }
    Ok(now_ms)
}

/// The database's clock.
pub(super) async fn wall<S: Sql>(db: &mut Db<'_, S>) -> Done<i64> {
    Columns::of(db.fetch(S::NOW_MS, Vec::new()).await?.first()).int("the clock")
}

/// Gives a ledger its time if it has none. The latest row confirms the time up to its own.
async fn begin<S: Sql>(db: &mut Db<'_, S>) -> Done<()> {
    // A migration dated earlier rows, by the clock that is in question.
    const DATED: &str = "at_ms > COALESCE((SELECT until_ms FROM archived), 0)";
    super::check_whole(db.sql).await?;
    if db.find_each(&CLOCK, "", Vec::new()).await?.iter().any(|(_, is_true)| *is_true) {
        return Ok(());
    }
    let wall_ms = wall(db).await?;
    let mut latest_ms = None;
    for latest in [
        "SELECT MAX(stamp_ms) FROM sessions WHERE phase = 'settled'".to_owned(),
        "SELECT MAX(stamp_ms) FROM sessions WHERE phase <> 'settled'".to_owned(),
        format!("SELECT MAX(at_ms) FROM postings WHERE {ALONE} AND {DATED}"),
    ] {
        latest_ms =
            latest_ms.max(Columns::of(db.fetch(&latest, Vec::new()).await?.first()).maybe_int("a time")?);
    }
    let at_ms = latest_ms.unwrap_or(wall_ms);
    if at_ms > wall_ms + SET_BACK_MS {
        warn!(
            ahead_s = (at_ms - wall_ms) / 1_000,
            "the ledger has rows from the future: if the store's clock is right, POST /netting/confirm-clock dates them back"
        );
    }
    let at_ms = at_ms.min(wall_ms);
    Clock { wall_ms: at_ms, at_ms, redating: false }.store(db).await
}

/// Moves the ledger's time on, and returns it.
async fn advance<S: Sql>(db: &mut Db<'_, S>, witness: &Witness) -> Done<i64> {
    let stored = Clock::locked(db).await?;
    let wall_ms = wall(db).await?;
    let confirmed_ms = witness.confirms(stored.at_ms);
    let known_ms = confirmed_ms.unwrap_or(stored.at_ms);
    let mut clock = Clock { wall_ms, at_ms: wall_ms, ..stored };
    let step_s = (wall_ms - known_ms).abs() / 1_000;
    if wall_ms > known_ms + STEP_MS {
        add_gap(db, Gap { from_ms: known_ms, until_ms: wall_ms }).await?;
        if wall_ms > known_ms + SET_BACK_MS {
            warn!(
                step_s,
                "no node ran for this long, or the store's clock is ahead: nothing in the ledger has aged by it, unless POST \
                 /netting/confirm-clock says that the clock is right"
            );
        }
    } else if wall_ms >= known_ms - SET_BACK_MS {
        if wall_ms < stored.at_ms {
            cut_gaps(db, wall_ms).await?;
        }
    } else if let Some(left) = undone(&gaps(db).await?, known_ms, wall_ms) {
        cut_gaps(db, left.from_ms.min(wall_ms)).await?;
        add_gap(db, left).await?;
        clock.redating = true;
        warn!(step_s, "the store's clock was ahead, and is back: what was written meanwhile is dated back");
    } else if db.fetch("SELECT account FROM accounts LIMIT 1", Vec::new()).await?.is_empty() {
        cut_gaps(db, wall_ms).await?;
        clock.redating = true;
    } else {
        clock.at_ms = known_ms;
        if confirmed_ms.is_none() || stored.at_ms == stored.wall_ms {
            error!(
                behind_s = step_s,
                "the store's clock is behind the ledger, whose time goes on by uptime: correct the clock, or POST \
                 /netting/confirm-clock if it is right"
            );
        }
    }
    clock.store(db).await?;
    Ok(clock.at_ms)
}

/// The gaps that are what was written, the latest first.
async fn gaps<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<Gap>> {
    let found = db.find_each(&GAPS, "ORDER BY from_ms DESC", Vec::new()).await?;
    found.iter().filter(|(_, is_true)| *is_true).map(|(row, _)| Gap::of(row)).collect()
}

async fn add_gap<S: Sql>(db: &mut Db<'_, S>, Gap { from_ms, until_ms }: Gap) -> Done<()> {
    if until_ms <= from_ms {
        return Ok(());
    }
    db.put(&GAPS, vec![vec![from_ms.into(), until_ms.into()]], "").await
}

/// Removes what gaps cover after a time.
async fn cut_gaps<S: Sql>(db: &mut Db<'_, S>, after_ms: i64) -> Done<()> {
    db.execute("DELETE FROM ledger_gaps WHERE from_ms >= $1", vec![after_ms.into()]).await?;
    match gaps(db).await?.first() {
        Some(last) if last.until_ms > after_ms => add_gap(db, Gap { until_ms: after_ms, ..*last }).await,
        Some(_) | None => Ok(()),
    }
}

/// What is left of the gap that a step back from `known_ms` to `wall_ms` undoes, if there is one: the clock leaves room for all
/// uptime since, and is either inside the gap, or back by just its length.
fn undone(gaps: &[Gap], known_ms: i64, wall_ms: i64) -> Option<Gap> {
    let mut unconfirmed_ms = 0;
    gaps.iter().find_map(|gap| {
        let length_ms = gap.until_ms - gap.from_ms;
        unconfirmed_ms += length_ms;
        let spare_ms = wall_ms - (known_ms - unconfirmed_ms);
        let is_its_length = (known_ms - wall_ms - length_ms).abs() <= STEP_MS;
        let is_undone = spare_ms >= -SET_BACK_MS && (wall_ms < gap.until_ms || is_its_length);
        is_undone.then_some(Gap { from_ms: gap.from_ms, until_ms: gap.from_ms + spare_ms })
    })
}

/// The time since which nodes have run for `age_ms`.
fn aged(gaps: &[Gap], now_ms: i64, age_ms: i64) -> i64 {
    gaps.iter().fold(now_ms.saturating_sub(age_ms), |before_ms, gap| {
        let length_ms = gap.until_ms - gap.from_ms;
        if before_ms < gap.until_ms && age_ms > 0 { before_ms.saturating_sub(length_ms) } else { before_ms }
    })
}

/// Finds the time before which rows have this age.
pub(super) struct Aged {
    pub(super) age_ms: i64,
}

impl Job for Aged {
    type Output = i64;

    fn timing(&self) -> Timing {
        Timing::Ticks
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, now: WallTime) -> Done<i64> {
        // Without one that was altered, rows would leave too early.
        let found = db.find(&GAPS, "ORDER BY from_ms DESC", Vec::new()).await?;
        let gaps = found.iter().map(|row| Gap::of(row)).collect::<Done<Vec<_>>>()?;
        Ok(aged(&gaps, now.unix_ms(), self.age_ms))
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> i64 {
        i64::MIN
    }
}

/// Stores the uptime, and dates some rows back if that is due. Its output says whether there may be more of them.
pub(super) struct Tick;

impl Job for Tick {
    type Output = bool;

    fn timing(&self) -> Timing {
        Timing::Ticks
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, now: WallTime) -> Done<bool> {
        if db.fetch("SELECT one FROM ledger_clock WHERE redating <> 0", Vec::new()).await?.is_empty() {
            return Ok(false);
        }
        let clock = Clock::locked(db).await?;
        let redating = redate(db, now.unix_ms()).await?;
        Clock { redating, ..clock }.store(db).await?;
        Ok(redating)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> bool {
        false
    }
}

/// An operator says that the store's clock is right, and so was every gap. Its output is that clock.
pub(super) struct Confirm<'a>(pub(super) &'a Witness, pub(super) WallTime);

impl Job for Confirm<'_> {
    type Output = i64;

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<i64> {
        db.find_each(&CLOCK, S::LOCK, Vec::new()).await?;
        let wall_ms = wall(db).await?;
        db.execute("DELETE FROM ledger_gaps", Vec::new()).await?;
        Clock { wall_ms, at_ms: wall_ms, redating: true }.store(db).await?;
        self.0.saw(wall_ms);
        Ok(wall_ms)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> i64 {
        self.1.unix_ms()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    fn gap(from: i64, until: i64) -> Gap {
        Gap { from_ms: from * DAY, until_ms: until * DAY }
    }

    #[test]
    fn a_process_confirms_the_time_that_it_has_run() {
        assert_eq!(Witness::default().confirms(DAY), None);
        let ran = std::time::Duration::from_secs(5);
        let witness = Witness(Mutex::new(Some((DAY, Instant::now() - ran))));
        assert!((DAY + 5_000..DAY + STEP_MS).contains(&witness.confirms(DAY).unwrap()));
        assert_eq!(witness.confirms(2 * DAY), Some(2 * DAY), "another node has run since");
        assert_eq!(witness.confirms(0), Some(0), "another node has set the time back");
    }

    #[test]
    fn nothing_ages_in_a_gap() {
        let gaps = [gap(90, 95), gap(20, 80)];
        for (age, before) in [(0, 100), (5, 95), (6, 89), (15, 80), (16, 19), (30, 5)] {
            assert_eq!(aged(&gaps, 100 * DAY, age * DAY), before * DAY, "{age} days");
        }
        assert!(aged(&gaps, 100 * DAY, i64::MAX) < 0);
    }

    #[test]
    fn only_a_step_back_that_a_gap_explains_undoes_it() {
        let back = |gaps: &[Gap], known: i64, wall: i64| undone(gaps, known * DAY, wall * DAY);
        // A year ahead for two days, and then off for one.
        assert_eq!(back(&[gap(100, 465)], 467, 103), Some(gap(100, 101)));
        assert_eq!(back(&[gap(466, 470), gap(100, 465)], 471, 107), Some(gap(100, 105)));
        // A day ahead for a month.
        assert_eq!(back(&[gap(100, 101)], 131, 130), Some(gap(100, 100)));
        assert_eq!(back(&[gap(100, 465)], 467, 101), None, "nodes have run for longer than that");
        assert_eq!(back(&[gap(10, 13)], 400, 399), None, "an outage long ago explains nothing");
        assert_eq!(back(&[], 400, 35), None);
    }
}
