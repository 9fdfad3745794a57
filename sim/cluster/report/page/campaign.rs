//! The page of a fuzz campaign: what failed and why, what was reached and what was not; and the page of a table of
//! sabotages.

use serde::Serialize;

use crate::fuzz::sabotage::{Caught, SEEDS_MAX};
use crate::fuzz::{PROFILES, Report};
use firedrill::page::{COMMON, html};

const SCRIPT: &str = include_str!("campaign.js");
const SABOTAGES: &str = include_str!("sabotages.js");

/// A campaign, and what its profile wants to see reached.
#[derive(Debug, Serialize)]
struct Campaign<'a> {
    report: &'a Report,
    /// Whether its seeds have no end to show.
    endless: bool,
    goals: Vec<(&'static str, u64)>,
    /// Where the drills of the failures are.
    folder: &'a str,
}

#[derive(Debug, Serialize)]
struct Table<'a> {
    guards: &'a [Caught],
    seeds_max: u64,
}

/// The page of one campaign, or of all its shards merged. `folder` is where its findings are kept.
pub fn campaign(report: &Report, folder: &str) -> String {
    let profile = PROFILES.iter().find(|profile| profile.name() == report.profile);
    let goals = profile.map(|profile| profile.sometimes()).unwrap_or_default();
    let goals = report.coverage.goals(goals, report.mix);
    let title = format!("fuzz {}", report.profile);
    html(&title, &Campaign { report, endless: report.seeds.is_endless(), goals, folder }, &[COMMON, SCRIPT])
}

/// The page of a table of guards, each turned off in turn.
pub fn sabotages(guards: &[Caught]) -> String {
    html("sabotages", &Table { guards, seeds_max: SEEDS_MAX }, &[COMMON, SABOTAGES])
}
