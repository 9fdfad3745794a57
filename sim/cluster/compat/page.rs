//! The page of a fuzz campaign: what failed and why, what was reached and what was not; and the page of a table of
//! sabotages.

use super::report::Report;
pub use crate::backend::detection_page::sabotages;

/// The page of one campaign, or of all its shards merged. `folder` is where its findings are kept.
pub fn campaign(report: &Report, folder: &str) -> String {
    let report = report.shared();
    firedrill::campaign::page(&report, &crate::backend::draws::terms(&report), folder, "firedrill")
}
