//! What a node keeps beside its rows: promises, peers, missing rows, and the time.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::id::Seq;
use firedrill_core::issuance::fence::PromiseRecord;
use firedrill_core::issuance::missing::Head;
use firedrill_core::issuance::present::Vouched;
use firedrill_core::issuance::row::Origin;
use firedrill_core::issuance::window::{Calendar, Epoch, Window};
use firedrill_core::time::WallTime;
use firedrill_runtime::Uptime;

use crate::store::columns::{Columns, Done, untrue};
use crate::store::sql::{Sql, Value};

/// Records how windows are counted if there are no rows yet, and returns how they are.
pub(super) async fn keep_calendar<S: Sql>(sql: &mut S, calendar: Calendar) -> Done<Calendar> {
    let statement = "INSERT INTO calendar (one, genesis_ms, width) VALUES (1, $1, $2) ON CONFLICT (one) DO UPDATE \
                     SET genesis_ms = excluded.genesis_ms, width = excluded.width WHERE NOT EXISTS (SELECT 1 FROM spine)";
    let values = vec![number(calendar.genesis_ms()), number(calendar.width())];
    sql.execute(statement.to_owned(), values).await?;
    self::calendar(sql).await
}

/// How the windows of the stored rows are counted.
pub(in crate::store) async fn calendar<S: Sql>(sql: &mut S) -> Done<Calendar> {
    let found = sql.fetch("SELECT genesis_ms, width FROM calendar".to_owned(), Vec::new()).await?;
    let mut columns = Columns::of(found.first());
    Ok(Calendar::new(columns.count("calendar.genesis_ms")?, columns.count("calendar.width")?))
}

/// What the node may have promised.
pub(super) async fn promised<S: Sql>(sql: &mut S) -> Done<Option<PromiseRecord>> {
    let found = sql.fetch("SELECT epoch, lasts_us FROM promised".to_owned(), Vec::new()).await?;
    let Some(found) = found.first() else { return Ok(None) };
    let mut columns = Columns::of(Some(found));
    let epoch = u64::try_from(columns.int("promised.epoch")?)
        .map_err(|_| untrue("the epoch in the table promised", &"is negative"))?;
    let lasts_us = columns.maybe_int("promised.lasts_us")?.map(i64::cast_unsigned);
    Ok(Some(PromiseRecord { epoch: Epoch(epoch), lasts_us }))
}

pub(super) async fn promise<S: Sql>(sql: &mut S, record: PromiseRecord) -> Done<()> {
    let statement = "INSERT INTO promised (one, epoch, lasts_us) VALUES (1, $1, $2) ON CONFLICT (one) DO UPDATE \
                     SET epoch = excluded.epoch, lasts_us = excluded.lasts_us";
    let values = vec![number(record.epoch.0), record.lasts_us.map(u64::cast_signed).into()];
    Ok(sql.execute(statement.to_owned(), values).await?)
}

pub(super) async fn had_peers<S: Sql>(sql: &mut S) -> Done<bool> {
    Ok(!sql.fetch("SELECT one FROM had_peers".to_owned(), Vec::new()).await?.is_empty())
}

pub(super) async fn note_peers<S: Sql>(sql: &mut S) -> Done<()> {
    let statement = "INSERT INTO had_peers (one) VALUES (1) ON CONFLICT (one) DO NOTHING";
    Ok(sql.execute(statement.to_owned(), Vec::new()).await?)
}

/// A transaction without a change would not reach the disk, and could not show whether it works.
pub(super) async fn ask<S: Sql>(sql: &mut S) -> Done<()> {
    let statement = "INSERT INTO asked (one, times) VALUES (1, 1) ON CONFLICT (one) DO UPDATE SET times = asked.times + 1";
    Ok(sql.execute(statement.to_owned(), Vec::new()).await?)
}

/// Where streams end whose rows are missing, as peers reported.
pub(super) async fn heads<S: Sql>(sql: &mut S) -> Done<BTreeMap<Origin, Head>> {
    let found = sql.fetch("SELECT origin, seq, given_up FROM heads".to_owned(), Vec::new()).await?;
    let head = |row: &Vec<Value>| {
        let mut columns = Columns::of(Some(row));
        let origin = columns.text("heads.origin")?;
        let origin = origin
            .parse()
            .map_err(|why| untrue(&format!("the origin {origin:?} in the table heads"), &why))?;
        let seq = Seq(columns.count("heads.seq")?);
        Ok((origin, Head { seq, given_up: columns.int("heads.given_up")? != 0 }))
    };
    found.iter().map(head).collect()
}

pub(super) async fn note_heads<S: Sql>(sql: &mut S, heads: &BTreeMap<Origin, Head>) -> Done<()> {
    for (origin, head) in heads {
        let statement = "INSERT INTO heads (origin, seq, given_up) VALUES ($1, $2, $3) ON CONFLICT (origin) DO UPDATE \
                         SET seq = excluded.seq, given_up = excluded.given_up";
        let values = vec![origin.to_string().into(), number(head.seq.0), Value::Int(head.given_up.into())];
        sql.execute(statement.to_owned(), values).await?;
    }
    Ok(())
}

pub(super) async fn forget_heads<S: Sql>(sql: &mut S, of: impl Iterator<Item = &Origin>) -> Done<()> {
    for origin in of {
        let statement = "DELETE FROM heads WHERE origin = $1";
        sql.execute(statement.to_owned(), vec![origin.to_string().into()]).await?;
    }
    Ok(())
}

/// Replaces the stored time with the current one; deletes it if nothing confirms a time, or if the machine does not
/// report its uptime.
pub(super) async fn keep_present<S: Sql>(sql: &mut S, present: Option<Vouched>) -> Done<()> {
    let Some((Vouched { wall, latest }, uptime)) = present.zip(Uptime::now()) else {
        return Ok(sql.execute("DELETE FROM present".to_owned(), Vec::new()).await?);
    };
    let statement = "INSERT INTO present (one, boot_id, uptime_us, unix_us, latest_us) VALUES (1, $1, $2, $3, $4) \
                     ON CONFLICT (one) DO UPDATE SET boot_id = excluded.boot_id, uptime_us = excluded.uptime_us, \
                     unix_us = excluded.unix_us, latest_us = excluded.latest_us";
    let uptime_us = i64::try_from(uptime.span.as_micros()).unwrap_or(i64::MAX);
    let values = vec![
        uptime.boot_id.into(),
        uptime_us.into(),
        wall.unix_micros().into(),
        latest.map(WallTime::unix_micros).into(),
    ];
    Ok(sql.execute(statement.to_owned(), values).await?)
}

/// The stored time, advanced to this moment; none if the machine has restarted since.
pub(super) async fn present<S: Sql>(sql: &mut S) -> Done<Option<Vouched>> {
    let statement = "SELECT boot_id, uptime_us, unix_us, latest_us FROM present";
    let found = sql.fetch(statement.to_owned(), Vec::new()).await?;
    let Some(found) = found.first() else { return Ok(None) };
    let mut columns = Columns::of(Some(found));
    let boot_id = columns.text("present.boot_id")?;
    let uptime_us = u64::try_from(columns.int("present.uptime_us")?).unwrap_or(0);
    let then = Uptime { boot_id, span: Duration::from_micros(uptime_us) };
    let wall = WallTime::from_unix_micros(columns.int("present.unix_us")?);
    let latest = columns.maybe_int("present.latest_us")?.map(WallTime::from_unix_micros);
    let passed = Uptime::now().and_then(|now| now.since(&then));
    Ok(passed.map(|passed| Vouched { wall, latest }.after(passed)))
}

/// The first window from which rows are from the future.
pub(super) async fn ahead<S: Sql>(sql: &mut S) -> Done<Option<Window>> {
    let found = sql.fetch("SELECT from_window FROM ahead".to_owned(), Vec::new()).await?;
    found.first().map(|row| Columns::of(Some(row)).count("ahead.from_window").map(Window)).transpose()
}

pub(super) async fn keep_ahead<S: Sql>(sql: &mut S, ahead: Option<Window>) -> Done<()> {
    let Some(ahead) = ahead else {
        return Ok(sql.execute("DELETE FROM ahead".to_owned(), Vec::new()).await?);
    };
    let statement = "INSERT INTO ahead (one, from_window) VALUES (1, $1) ON CONFLICT (one) DO UPDATE \
                     SET from_window = excluded.from_window";
    Ok(sql.execute(statement.to_owned(), vec![number(ahead.0)]).await?)
}

/// Numbers, windows and epochs are below 2^63.
const fn number(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
