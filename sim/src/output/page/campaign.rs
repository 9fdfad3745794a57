//! The page of a campaign: what failed and why, what was reached and what was not.

use serde_json::json;

use super::{COMMON, html};
use crate::analysis::campaign::{Report, Terms};
use crate::model::record::Conclusion;
use crate::model::scenario::FaultSet;
use crate::output::promises::PromiseTable;
use crate::output::survival::SurvivalTable;

/// The page of one campaign, or of all its shards merged. `folder` has its findings, and `program` is the command.
pub fn page(report: &Report, terms: &Terms, folder: &str, program: &str) -> String {
    page_with_verdict(report, terms, folder, program, report.conclusion(|_| false, Vec::new()))
}

/// The same for a caller that knows more than the report does, such as that a shard is missing.
pub(crate) fn page_with_verdict(
    report: &Report,
    terms: &Terms,
    folder: &str,
    program: &str,
    conclusion: Conclusion,
) -> String {
    let of_file = report.goals.iter().map(|(goal, drills)| (goal.as_str(), *drills));
    let goals: Vec<_> = terms.goals.iter().copied().chain(of_file).collect();
    let endless = report.seeds.is_endless();

    let causes = report.findings();
    let mut findings = Vec::new();
    for (position, failed) in causes.iter().enumerate() {
        let found = failed.found.as_ref();
        let headline = found.map(|found| found.headline(&failed.failure));
        let needs = found.and_then(|found| found.needs.as_ref()).map(FaultSet::explained);
        let is_repeated = failed.repeats_one_of(&causes[..position]);
        findings.push(
            json!({ "failed": failed, "headline": headline, "needs": needs, "is_repeated": is_repeated }),
        );
    }

    let survival =
        SurvivalTable::new(report, |kept, _| Some(format!("{program} run {folder}/{}.toml", kept?.name)));
    let promises = PromiseTable::new(&report.promises);
    let data = json!({ "report": report, "survival": survival, "promises": promises, "findings": findings, "endless": endless, "goals": goals, "folder": folder, "conclusion": conclusion, "held": report.basis.held(), "system": crate::model::text::say::system(&report.backend), "caveats": report.caveats(), "program": program });
    html(format!("fuzz {}", report.profile).trim_end(), &data, &[COMMON, include_str!("campaign.js")])
}
