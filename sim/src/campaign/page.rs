//! The page of a campaign: what failed and why, what was reached and what was not.

use serde_json::json;

use super::report::{Report, Terms};
use crate::page::{COMMON, html};

/// The page of one campaign, or of all its shards merged. `folder` has its findings, and `program` is the command.
pub fn page(report: &Report, terms: &Terms, folder: &str, program: &str) -> String {
    let of_file = report.goals.iter().map(|(goal, drills)| (goal.as_str(), *drills));
    let goals: Vec<_> = terms.goals.iter().copied().chain(of_file).collect();
    let endless = report.seeds.is_endless();

    let mut findings = Vec::new();
    for failed in report.findings() {
        let found = failed.found.as_ref();
        let headline = found.map(|found| found.headline(&failed.failure));
        let needs = found.and_then(|found| found.needs.as_ref()).map(ToString::to_string);
        findings.push(json!({ "failed": failed, "headline": headline, "needs": needs }));
    }

    let data = json!({ "report": report, "findings": findings, "endless": endless, "goals": goals, "folder": folder, "program": program });
    html(format!("fuzz {}", report.profile).trim_end(), &data, &[COMMON, include_str!("page.js")])
}
