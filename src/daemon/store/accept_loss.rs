//! `firedrilld --accept-loss`: an operator's decision to go on with a ledger that lacks transactions, or that is a copy.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger; An older ledger.

use std::collections::BTreeSet;
use std::path::Path;

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::StoreError;
use firedrill_runtime::node::backend::{LossReport, Writes};

use super::Ledger;
use super::identity::{Expected, Found, FoundLedger};
use super::ledger::Accepted;
use super::seals::Seals;
use super::sqlite::File;

/// Lets the nodes go on with a ledger that lacks transactions which they have recorded, and activates a copy in PostgreSQL.
///
/// It gives up what this node's `store.state_folder` has recorded, and what nodes that refuse a PostgreSQL have reported there. The
/// decision is recorded in the ledger, whose tables are migrated first. On PostgreSQL the nodes may be running, and then resume
/// by themselves. The result is a report for the operator.
///
/// # Errors
/// [`StoreError`] if the store cannot be written or has another ledger, or if the folder cannot be read.
pub async fn accept_loss(config: &Config) -> Result<String, StoreError> {
    let store = &config.store.url;
    let expected = Expected::for_acceptance(config)?;
    let own = expected.own_report();
    if own.is_none() && !matches!(store, StoreUrl::Postgres(_)) {
        return Ok(
            "there is no loss to accept: store.state_folder is not set, or has no position of this node\n"
                .to_owned(),
        );
    }

    let found = Found::in_store(store).await?;
    expected.check(&found)?;
    let Found::Ledger(found) = found else {
        return Ok(format!(
            "there is no loss to accept: {store} has no ledger that this version has served\n"
        ));
    };
    if !needs_acceptance(&found, own.as_ref()) {
        return Ok(nothing_to_do(store, &found, own.as_ref()));
    }

    let seals = Seals::of(config.store.secret.as_ref());
    let ledger = match store {
        StoreUrl::Postgres(url) => Ledger::sealed_in_postgres(url, seals).await?,
        StoreUrl::Sqlite(path) => Ledger::on(File::open(Path::new(path), seals).await?).await?,
        StoreUrl::Memory => unreachable!("a ledger in memory has no state folder"),
    };
    expected.check_opened(&ledger)?;

    let accepted = ledger.accept_loss(own.as_ref()).await;
    ledger.close().await;
    let accepted = accepted.map_err(|why| {
        StoreError(format!("cannot record the acceptance in {store}: {why}; run the command again"))
    })?;
    Ok(describe(store, &accepted))
}

/// Opening the ledger migrates it, so the command does that only if it has something to record.
fn needs_acceptance(found: &FoundLedger, own: Option<&LossReport>) -> bool {
    let FoundLedger { writes, acceptances, is_copy, .. } = found;
    let mut reports = own.into_iter().chain(&acceptances.reported);
    *is_copy || reports.any(|report| acceptances.is_unaccepted(report, writes))
}

fn nothing_to_do(store: &StoreUrl, found: &FoundLedger, own: Option<&LossReport>) -> String {
    match own.map(|own| found.acceptances.missing(&own.writes, &found.writes)) {
        None => format!(
            "there is no loss to accept: {store} is activated, and no node has reported a loss there\n"
        ),
        Some(0) => {
            format!("there is no loss to accept: {store} has every transaction that this node has recorded\n")
        }
        Some(lost) => {
            format!("{store} lacks {lost} of the recorded transactions, and that loss is already accepted\n")
        }
    }
}

/// Shows everything that the acceptance excuses.
fn describe(store: &StoreUrl, accepted: &Accepted) -> String {
    let Accepted { given_up, found, evicted, was_copy } = accepted;
    let mut lines = Vec::new();

    if *was_copy {
        lines.push(format!(
            "{store} was a copy or a promoted standby, and is now activated. No node may use the former database any more"
        ));
    }

    if given_up.is_empty() {
        lines.push(
            "no node has reported a new loss there. Only nodes with a state folder do, so compare the ledger with your callers' records"
                .to_owned(),
        );
    } else {
        let mut seen = Writes::default();
        given_up.iter().for_each(|report| seen.include(&report.writes));
        // The counts match if the ledger only lacks an earlier acceptance.
        let lost = seen.missing_from(found).max(1);
        let witnesses: BTreeSet<&str> = given_up.iter().map(|report| report.node.as_str()).collect();
        let undone: BTreeSet<String> = given_up.iter().flat_map(|report| report.undone(evicted)).collect();

        lines.push(format!(
            "{store} lacks {lost} of the recorded transactions, and no node refuses it for that any more. Callers have to repeat the \
             lost payments"
        ));
        lines.push(format!("  recorded by: {}", Vec::from_iter(witnesses).join(", ")));
        lines.extend(undone.into_iter().map(|undone| format!("  {undone}")));
        if matches!(store, StoreUrl::Postgres(_)) {
            lines.push(
                "  a node that has recorded further transactions refuses the ledger, until you run this command again".to_owned(),
            );
        }
    }
    lines.join("\n") + "\n"
}
