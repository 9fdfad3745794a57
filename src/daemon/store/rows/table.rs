//! The table of rows: how they are written, and what must hold for all of them together.

use std::sync::Arc;

use firedrill_core::id::{NodeId, Seq};
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::row::{Fields, Lease, Origin, Row, RowError, Stamped};
use firedrill_core::issuance::window::{Epoch, Window};

use crate::store::columns::{Columns, Done, untrue};
use crate::store::sql::{Sql, Value};
use crate::store::table::{Db, Table};

/// The rows of a node; the window is a word of SQL.
pub(in crate::store) const SPINE: Table = Table {
    name: "spine",
    columns: &[
        "origin",
        "seq",
        "repeats",
        "\"window\"",
        "from_window",
        "elapsed",
        "rate",
        "amount",
        "phase",
        "genesis_pegged",
        "epoch",
        "issuer",
    ],
    keys: 2,
};
/// Where [`SPINE`] says how many rows one stands for.
const REPEATS: usize = 2;

/// All rows, in the order of origin and number.
///
/// # Errors
/// Also the first problem that no writer of rows leaves behind: a row that contradicts itself, or a gap in a stream.
pub(in crate::store) async fn read<S: Sql>(db: &mut Db<'_, S>) -> Done<Vec<Stamped>> {
    let found = db.find(&SPINE, "", Vec::new()).await?;
    let mut rows = found.iter().map(|row| stamped(row)).collect::<Done<Vec<_>>>()?;
    sort(&mut rows);
    for stream in rows.chunk_by(|one, next| one.origin == next.origin) {
        if let Some((gap, next)) = first_gap(stream) {
            let after: u64 = stream[gap..].iter().map(Stamped::rows).sum();
            let place = format!("row {next} of {}", stream[gap].origin);
            let why =
                format_args!("is missing, but not the rows after it ({after}): rows are only ever added");
            return Err(untrue(&place, &why));
        }
    }
    Ok(rows)
}

/// The rows of [`SPINE`] or a copy of it that are as they were written, in the same order, and how many are not.
pub(super) async fn read_sound<S: Sql>(db: &mut Db<'_, S>, table: &str) -> Done<(Vec<Stamped>, usize)> {
    let columns = format!("seal, {}", SPINE.columns.join(", "));
    let found = db.sql.select(&columns, &format!("FROM {table}"), Vec::new()).await?;
    let sound = found.iter().filter(|row| row[0] == Value::Int(db.seals.seal(SPINE.name, &row[1..])));
    let mut rows: Vec<Stamped> = sound.filter_map(|row| stamped(&row[1..]).ok()).collect();
    sort(&mut rows);
    let altered = found.len() - rows.len();
    Ok((rows, altered))
}

fn sort(rows: &mut [Stamped]) {
    rows.sort_by(|one, other| (&one.origin, one.seq).cmp(&(&other.origin, other.seq)));
}

/// Where the first row after a gap is in an ordered stream, and the first number that is missing.
pub(super) fn first_gap(stream: &[Stamped]) -> Option<(usize, u64)> {
    let mut next = 1;
    for (place, row) in stream.iter().enumerate() {
        if row.seq.0 > next {
            return Some((place, next));
        }
        next = next.max(row.last_seq().0 + 1);
    }
    None
}

/// Whether a row with this origin and number exists, and stands for as many others.
pub(super) async fn is_there<S: Sql>(db: &mut Db<'_, S>, row: &Stamped) -> Done<bool> {
    let which = "WHERE origin = $1 AND seq = $2 AND repeats >= $3";
    let values = vec![row.origin.to_string().into(), number(row.seq.0), number(row.repeats)];
    Ok(!db.find(&SPINE, which, values).await?.is_empty())
}

/// Inserts rows. One that stands for others replaces them; one that already exists changes nothing.
pub(super) async fn insert<S: Sql>(db: &mut Db<'_, S>, rows: &[Stamped]) -> Done<()> {
    for row in rows.iter().filter(|row| row.repeats > 0) {
        let statement = "DELETE FROM spine WHERE origin = $1 AND seq > $2 AND seq <= $3";
        let values = vec![row.origin.to_string().into(), number(row.seq.0), number(row.last_seq().0)];
        db.execute(statement, values).await?;
    }
    db.put(&SPINE, rows.iter().map(values).collect(), "WHERE excluded.repeats > spine.repeats").await
}

/// Removes the rows of windows after `last`.
pub(super) async fn remove_after<S: Sql>(db: &mut Db<'_, S>, last: Window) -> Done<()> {
    db.execute("DELETE FROM spine WHERE \"window\" > $1", vec![number(last.0)]).await?;
    let later = "WHERE repeats > ($1 - \"window\") / elapsed";
    for mut row in db.find(&SPINE, later, vec![number(last.0)]).await? {
        let kept = stamped(&row)?.rows_up_to(last) - 1;
        row[REPEATS] = number(kept);
        db.update(&SPINE, row).await?;
    }
    Ok(())
}

/// Numbers, windows and epochs are below 2^63.
fn number(number: u64) -> Value {
    Value::Int(number.cast_signed())
}

/// One row, in the order of [`SPINE`].
fn values(Stamped { origin, seq, repeats, row }: &Stamped) -> Vec<Value> {
    vec![
        origin.to_string().into(),
        number(seq.0),
        number(*repeats),
        number(row.window.0),
        number(row.from_window.0),
        number(row.elapsed),
        row.rate.to_string().into(),
        row.amount().to_string().into(),
        row.phase.map(|phase| phase.to_string()).into(),
        Value::Int(row.genesis_pegged.into()),
        row.epoch().map(|epoch| epoch.0.cast_signed()).into(),
        row.issuer().map(|issuer| issuer.as_str().to_owned()).into(),
    ]
}

/// A row of the table, checked like one that came over the wire.
fn stamped(found: &[Value]) -> Done<Stamped> {
    let mut columns = Columns::of(Some(found));
    let (origin, seq) = (columns.text("spine.origin")?, columns.int("spine.seq")?);
    let place = format!("row {seq} of {origin}");
    let origin: Origin = origin.parse().map_err(|why| untrue(&place, &why))?;
    let mut count = |name: &str| {
        let number = columns.int(name)?;
        let why = format_args!("has {number} as {name}, which cannot be negative");
        u64::try_from(number).map_err(|_| untrue(&place, &why))
    };
    let (repeats, window, from_window, elapsed) =
        (count("repeats")?, count("window")?, count("from_window")?, count("elapsed")?);
    let mut decimal = |name: &str| {
        let text = columns.maybe_text(name)?;
        let read = |text: String| {
            text.parse::<Decimal>()
                .map_err(|why| untrue(&place, &format_args!("has {text:?} as {name}, which {why}")))
        };
        text.map(read).transpose()
    };
    let (rate, amount, phase) =
        (decimal("rate")?.unwrap_or_default(), decimal("amount")?.unwrap_or_default(), decimal("phase")?);
    let genesis_pegged = columns.int("spine.genesis_pegged")? != 0;
    let (epoch, issuer) = (columns.maybe_int("spine.epoch")?, columns.maybe_text("spine.issuer")?);
    let lease = match (epoch, issuer) {
        (Some(epoch), Some(holder)) => {
            let why = format_args!("has {epoch} as epoch, which cannot be negative");
            let epoch = u64::try_from(epoch).map_err(|_| untrue(&place, &why))?;
            let holder = NodeId::new(&holder)
                .map_err(|why| untrue(&place, &format_args!("has an issuer that {why}")))?;
            Some(Lease { epoch: Epoch(epoch), holder })
        }
        (None, None) => None,
        (Some(_), None) | (None, Some(_)) => return Err(untrue(&place, &RowError::HalfLease)),
    };
    let (window, from_window) = (Window(window), Window(from_window));
    let of_window = |why: RowError| untrue(&place, &format_args!("of window {window}: {why}"));
    let row = Row::new(Fields { window, from_window, elapsed, rate, phase, genesis_pegged, lease });
    let row = row.map_err(of_window)?;
    if amount != row.amount() {
        return Err(of_window(RowError::OtherAmount { told: amount, exact: row.amount() }));
    }
    let stamped = Stamped::new(origin, Seq(seq.cast_unsigned()), repeats, Arc::new(row));
    stamped.map_err(|why| untrue(&format!("{place}:"), &why))
}
