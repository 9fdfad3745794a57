//! `firedrilld --accept-loss`: an operator's decision to go on with a ledger that lacks transactions, is a copy, or replaces a lost one.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger; An older ledger; An empty ledger.

use std::collections::BTreeSet;
use std::path::Path;

use firedrill_core::config::{Config, LedgerId, StoreUrl};
use firedrill_runtime::StoreError;
use firedrill_runtime::node::backend::{LossReport, Provenance, Recipient, RecipientRecord as _, Writes};

use super::Ledger;
use super::identity::{Expected, Found, FoundLedger, check_same};
use super::ledger::Accepted;
use super::recipient::RecipientFile;
use super::seals::Seals;
use super::sqlite::File;

/// Lets the nodes go on with the store of `[store] url`, although it lacks transactions, is a copy, or has another ledger or none.
///
/// It gives up the transactions that this node has recorded, and those that nodes which refuse a PostgreSQL have reported there. That
/// decision is recorded in the ledger, whose tables are migrated first. On PostgreSQL the nodes may be running, and then resume
/// by themselves. To give up a whole ledger, it replaces this node's evidence, so the node has to be stopped. The result is a report for the
/// operator.
///
/// # Errors
/// [`StoreError`] if the store cannot be written or contradicts `store.ledger_id`, or if the state folder cannot be used.
pub async fn accept_loss(config: &Config) -> Result<String, StoreError> {
    let store = &config.store.url;
    let mut expected = Expected::read_only(config)?;
    let found = Found::in_store(store).await?;
    expected.recall(&found)?;
    expected.check_pin(&found)?;

    let other_ledger = expected.against_evidence(&found);
    let other_recipient = other_recipient(config, &expected, &found)?;
    let own = if let Found::Ledger(found) = &found { expected.own_report(found) } else { None };

    // Opening the ledger migrates it, so the command does that only if it has something to record.
    let has_loss = matches!(&found, Found::Ledger(found) if needs_acceptance(found, own.as_ref()));
    if !has_loss && other_ledger.is_none() && other_recipient.is_none() {
        return Ok(match &found {
            Found::Ledger(found) => nothing_to_do(store, found, own.as_ref()),
            Found::Nothing | Found::Unidentified => {
                format!("there is no loss to accept: {store} has no ledger that this version has served\n")
            }
        });
    }

    let seals = Seals::of(config.store.secret.as_ref());
    let ledger = match store {
        StoreUrl::Postgres(url) => Ledger::sealed_in_postgres(url, seals).await?,
        StoreUrl::Sqlite(path) => Ledger::on(File::open(Path::new(path), seals).await?).await?,
        StoreUrl::Memory => unreachable!("there is no evidence about a ledger in memory"),
    };
    let id = check_same(config, found.id(), &ledger)?;

    let accepted = ledger.accept_loss(own.as_ref()).await;
    let stored_id = ledger.id().unwrap_or_default();
    ledger.close().await;
    let accepted = accepted.map_err(|why| {
        StoreError(format!("cannot record the acceptance in {store}: {why}; run the command again"))
    })?;

    let mut report = if has_loss { describe(store, &accepted) } else { String::new() };
    if let Some(mismatch) = other_ledger {
        let evidence = expected.evidence.as_mut().expect("it has shown the other ledger");
        evidence.replace(id, accepted.found)?;
        report += &format!(
            "{store} {mismatch}. That ledger is given up with all its money, and this node now uses the ledger {id}. Other nodes \
             that refuse to start need this command too\n"
        );
    }
    if let Some(file) = other_recipient {
        file.replace(stored_id.cast_unsigned())?;
        report += &format!(
            "the ledger {id} receives all issued currency from this node's next start, also what another ledger has received\n"
        );
    }
    Ok(report)
}

/// The record which says that the cluster credits another ledger than the one that this node would.
fn other_recipient(
    config: &Config,
    expected: &Expected<'_>,
    found: &Found,
) -> Result<Option<RecipientFile>, StoreError> {
    let credits =
        config.issuance.is_some() && config.netting.as_ref().is_some_and(|netting| netting.credit.is_some());
    let Some(evidence) = expected.evidence.as_ref().filter(|_| credits) else { return Ok(None) };

    let file = RecipientFile::read(&evidence.folder)?;
    let Recipient { generation, ledger } = file.recorded();
    let is_other = generation > 0 && found.id() != Some(LedgerId::from_stored(ledger.cast_signed()));

    // A new URL may have a new state folder, in which only the position shows that there was another ledger.
    Ok((is_other || expected.against_evidence(found).is_some()).then_some(file))
}

fn needs_acceptance(found: &FoundLedger, own: Option<&LossReport>) -> bool {
    let FoundLedger { writes, acceptances, provenance, .. } = found;
    let mut reports = own.into_iter().chain(&acceptances.reported);
    *provenance != Provenance::Activated || reports.any(|report| acceptances.is_unaccepted(report, writes))
}

fn nothing_to_do(store: &StoreUrl, found: &FoundLedger, own: Option<&LossReport>) -> String {
    match own.map(|own| found.acceptances.missing(&own.writes, &found.writes)) {
        None => format!(
            "there is no loss to accept: this node has recorded no position of {store}, and no node has reported a loss there\n"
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
            "{store} was a copy, a promoted standby or a recovered server, and is now activated. No node may use the former database any more"
        ));
    }

    if given_up.is_empty() {
        lines.push(
            "no node has reported a new loss there. Nodes that are down or new cannot, so compare the ledger with your callers' records"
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
