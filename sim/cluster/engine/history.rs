//! What was issued before a drill began, as it stands on the disks of its hosts.
//!
//! An old cluster is cheap to have: rows that repeat each other are one record, whether they are an hour's or a year's.
//!
//! Spec: src/core/spec/issuance.md, Old rows.

use std::sync::Arc;

use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::issuance::row::{Fields, Lease, Origin, Row, Stamped};
use firedrill_core::issuance::window::{Epoch, Window};
use firedrill_core::issuance::writer::Batch;
use firedrill_core::time::Instant;

use super::true_window;
use crate::scenario::model::Host;

/// Windows from one deploy to the next: about a day, where a window is one tick.
const DEPLOY_EVERY: u64 = 111_000;

/// The records that a host begins with: a row for each of the last windows, by an issuer that restarted every day.
pub(super) fn records(host: &Host) -> Vec<Batch> {
    let Some(config) = host.issuance.as_ref().filter(|_| host.issued > 0) else { return Vec::new() };
    let now = true_window(config, Instant::ZERO).0;
    let first = now.saturating_sub(host.issued).max(1);
    let boots = (first..now).step_by(usize::try_from(DEPLOY_EVERY).unwrap_or(usize::MAX));
    let rows = boots.filter_map(|window| {
        let booted_ms = config.calendar().starts_at(Window(window)).unix_ms();
        let boot = Incarnation(u64::try_from(booted_ms).unwrap_or_default());
        let row = Row::new(Fields {
            window: Window(window),
            from_window: Window(window - 1),
            elapsed: 1,
            rate: config.rate,
            phase: None,
            genesis_pegged: true,
            lease: config.failover.then(|| Lease { epoch: Epoch(0), holder: config.issuer.clone() }),
        });
        let repeats = DEPLOY_EVERY.min(now - window) - 1;
        Stamped::new(Origin { node: config.issuer.clone(), boot }, Seq(1), repeats, Arc::new(row.ok()?)).ok()
    });
    vec![Batch { rows: rows.collect(), had_peers: true, ..Batch::default() }]
}
