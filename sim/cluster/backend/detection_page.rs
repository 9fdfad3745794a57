//! The page of a table of sabotages.

use firedrill::page::{COMMON, html};
use serde::Serialize;

use super::detection::{Caught, SEEDS_MAX};

const SABOTAGES: &str = include_str!("sabotages.js");

#[derive(Debug, Serialize)]
struct Table<'a> {
    guards: &'a [Caught],
    seeds_max: u64,
}

/// The page of a table of guards, each turned off in turn.
pub fn sabotages(guards: &[Caught]) -> String {
    html("sabotages", &Table { guards, seeds_max: SEEDS_MAX }, &[COMMON, SABOTAGES])
}
