//! The netting of a run: what happened to movements and sessions, and what that cost the ledger.

use std::fmt;

use crate::outcome::NettingReport;

use firedrill::terminal::style::{count, plural};
use firedrill::terminal::wrap::labelled;

/// Writes the block; nothing if nobody nets.
pub(super) fn write(f: &mut fmt::Formatter<'_>, report: Option<&NettingReport>, cells: usize) -> fmt::Result {
    let Some(report) = report else { return Ok(()) };
    let NettingReport { accepted, refused, rejected, lost, sessions, netted, replayed, postings, .. } =
        report;
    writeln!(f)?;
    let mut movements = format!("{} accepted, {} refused", count(*accepted), count(*refused));
    if *rejected > 0 {
        movements
            .push_str(&format!("; {} rejected later, as money had left their wallets", count(*rejected)));
    }
    if *lost > 0 {
        movements.push_str(&format!("; {} more lost by the store after it had accepted them", count(*lost)));
    }
    labelled(f, "movements", &movements, cells)?;
    let mut settled = vec![format!("{} netted", count(*netted))];
    let unsettled = sessions - netted - replayed;
    for (number, what) in [(*replayed, "settled one by one"), (unsettled, "not settled")] {
        if number > 0 {
            settled.push(format!("{} {what}", count(number)));
        }
    }
    labelled(f, "sessions", &format!("{}: {}", count(*sessions), settled.join(", ")), cells)?;
    let accounts = usize::try_from(report.accounts).unwrap_or(usize::MAX);
    let ledger = format!(
        "{} postings, {}, {} reserved",
        count(*postings),
        plural(accounts, "account"),
        report.reserved
    );
    labelled(f, "ledger", &ledger, cells)
}
