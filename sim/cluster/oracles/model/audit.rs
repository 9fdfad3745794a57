//! Judges what a node reports about its issuance rows, against a plain list of those rows.
//!
//! Spec: src/core/spec/issuance.md, Rows.

use std::sync::Arc;

use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::row::{Fields, Row};
use firedrill_core::issuance::window::{Window, Z};
use firedrill_runtime::node::AuditReport;

use super::check::{Check, same};

/// How many of the latest windows are looked up.
const WINDOWS: u64 = 32;

/// What rows issue, as far as a digest has to tell them apart: everything but their phases.
type Issued = Vec<Fields>;

/// The last audit that any node has returned.
#[derive(Debug, Default)]
pub(super) struct Audits {
    last: Option<(Issued, Option<[u8; 32]>)>,
}

impl Audits {
    pub(super) fn check(&mut self, issuance: &Issuance, report: &AuditReport) -> Check {
        let spine = issuance.spine();
        same("the last audited window", report.up_to, spine.durable_tip())?;

        let audited = spine.durable().filter(|entry| Some(entry.row.window) <= report.up_to);
        let (superseded, counted): (Vec<_>, Vec<_>) = audited.partition(|entry| entry.superseded);
        let mut rows: Vec<Arc<Row>> = counted.into_iter().map(|entry| entry.row).collect();
        rows.sort_by_key(|row| row.window);
        same("its audited rows", report.audit.rows, rows.len() as u64)?;
        same("its superseded rows", report.audit.superseded, superseded.len() as u64)?;
        same("its issued windows", report.audit.elapsed_sum, rows.iter().map(|row| row.elapsed).sum())?;

        let amounts = rows.iter().map(|row| row.rate.units() * u128::from(row.elapsed));
        same("the sum of its rows", report.audit.amount_sum, Decimal::from_units(amounts.sum()))?;
        same("its supply", report.audit.supply, supply(&rows, Window(u64::MAX)))?;

        let config = issuance.config();
        let standing_z = Z::within(issuance.silence()).0;
        let young_windows = config.silence_z.0.saturating_sub(standing_z).div_ceil(config.width);
        let settled = report.up_to.map(|tip| Window(tip.0.saturating_sub(young_windows)));
        same(
            "the supply that it credits",
            issuance.lasting_supply(),
            settled.map(|last| supply(&rows, last)),
        )?;

        let view = issuance.view();
        same("its durable rows", view.rows, view.cursors.values().map(|seq| seq.0).sum())?;
        same("its missing rows", view.missing, issuance.missing_of().values().sum())?;

        // Rows from the future could cover the latest windows too.
        let tip = report.up_to.map_or(0, |tip| tip.0);
        if spine.ahead_rows() == 0 {
            for window in tip.saturating_sub(WINDOWS)..=tip + 1 {
                same(
                    &format!("the state of window {window}"),
                    spine.coverage(Window(window)).name(),
                    state(&rows, window),
                )?;
            }
        }

        let issued: Issued = rows.iter().map(|row| Fields { phase: None, ..Fields::clone(row) }).collect();
        match self.last.replace((issued.clone(), report.digest)) {
            Some((other, digest)) => {
                same("the equality of two digests", digest == report.digest, other == issued)
            }
            None => Ok(()),
        }
    }
}

/// What rows in ascending order issue, up to the row of the window `last`. A window has the rate of the first row that covers it.
fn supply(rows: &[Arc<Row>], last: Window) -> Decimal {
    let mut covered: Vec<(u64, u64)> = Vec::new();
    let mut units = 0;

    for row in rows.iter().take_while(|row| row.window <= last) {
        let mut floor = row.window.0 - row.elapsed;
        let mut new = row.elapsed;
        while let Some((above, until)) = covered.pop_if(|(_, until)| *until > floor) {
            new -= until - above.max(floor);
            floor = floor.min(above);
        }

        covered.push((floor, row.window.0));
        units += row.rate.units() * u128::from(new);
    }
    Decimal::from_units(units)
}

/// What became of a window, according to rows in ascending order.
fn state(rows: &[Arc<Row>], window: u64) -> &'static str {
    let (earlier, later) = rows.split_at(rows.partition_point(|row| row.window.0 < window));

    match later.first() {
        _ if later.iter().any(|row| row.covers().contains(&window)) => "issued",
        Some(next) if next.forfeited().contains(&window) => "forfeited",
        Some(_) if earlier.is_empty() => "before_first_row",
        Some(_) | None => "pending",
    }
}
