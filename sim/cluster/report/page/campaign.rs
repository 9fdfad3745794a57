//! The page of a fuzz campaign: what failed and why, what was reached and what was not; and the page of a table of
//! sabotages.

use serde::Serialize;

use crate::fuzz::Report;
use crate::fuzz::sabotage::{Caught, SEEDS_MAX};
use firedrill::page::{COMMON, html};

const SABOTAGES: &str = include_str!("sabotages.js");

#[derive(Debug, Serialize)]
struct Table<'a> {
    guards: &'a [Caught],
    seeds_max: u64,
}

/// The page of one campaign, or of all its shards merged. `folder` is where its findings are kept.
pub fn campaign(report: &Report, folder: &str) -> String {
    let report = report.shared();
    firedrill::campaign::page(&report, &crate::fuzz::draws::terms(&report), folder, "firedrill")
}

/// The page of a table of guards, each turned off in turn.
pub fn sabotages(guards: &[Caught]) -> String {
    html("sabotages", &Table { guards, seeds_max: SEEDS_MAX }, &[COMMON, SABOTAGES])
}
