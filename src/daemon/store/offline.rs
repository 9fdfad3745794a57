//! What an operator does to a store while no node uses it: `--seal` and `--repair`.
//!
//! Spec: src/core/spec/netting.md, What is altered; Upgrades.

use std::fmt::Write as _;
use std::path::Path;

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::{StoreError, refusal};
use sqlx::Connection as _;

use super::columns::Done;
use super::ledger::{self, Copy, Ledger, Repaired, Unverified};
use super::postgres;
use super::seals::Seals;
use super::sqlite::{BEGIN_WRITE, File};
use super::table::Db;

/// Most findings that an error names.
const NAMED_MAX: usize = 20;

/// Gives every row of the store a new checksum, for an operator who has stopped all nodes and trusts the data: in a PostgreSQL,
/// those of every node. Returns what was done.
///
/// # Errors
/// [`StoreError`] says why not, and what to do.
pub async fn seal(config: &Config) -> Result<String, StoreError> {
    let (url, nets) = (&config.store.url, config.netting.is_some());
    if config.issuance.is_none() && !nets {
        return Err(StoreError("there is nothing to seal: [issuance] and [netting] are off".to_owned()));
    }
    let seals = Seals::of(config.store.secret.as_ref());
    let renewing = seals.clone().renewing();
    let ledger = match url {
        StoreUrl::Memory => None,
        // No error: a script may seal before a node's first start.
        StoreUrl::Sqlite(file) if !Path::new(file).exists() => {
            return Ok(format!(
                "{url} does not exist, so nothing was sealed: if the node has run before, use its working directory and its \
                 [store] url\n"
            ));
        }
        StoreUrl::Sqlite(file) => Some(Ledger::on(File::open(Path::new(file), renewing).await?).await?),
        StoreUrl::Postgres(url) => match postgres::seal(url, &renewing, nets).await? {
            true => Some(Ledger::sealed_in_postgres(url, seals).await?),
            false => None,
        },
    };
    let secret = if config.store.secret.is_some() { "with [store] secret" } else { "without a secret" };
    let done = format!("{url}: every row has a new checksum, {secret}");
    if let Some(ledger) = ledger {
        let advice = "run `firedrilld --repair`, which restores balances and statements from the postings";
        inspect(ledger, &done, advice).await?;
    }
    Ok(format!("{done}\n"))
}

/// Adds missing postings to statements and balances, and returns a report. All nodes have to be stopped.
///
/// # Errors
/// [`StoreError`] says why not, or what is still wrong, and what to do. If rows have no valid checksum and cannot be rebuilt from
/// others, it lists them, and nothing is repaired.
pub async fn repair(config: &Config) -> Result<String, StoreError> {
    repair_with(config, Unverified::Refuse).await
}

/// Like [`repair`], but accepts the rows that it lists as unverified, and gives them checksums. Money moves as these rows say, so
/// an operator has to confirm them first.
///
/// # Errors
/// As [`repair`]. No row is accepted unless the whole ledger is consistent afterwards.
pub async fn repair_trusting_unverified(config: &Config) -> Result<String, StoreError> {
    repair_with(config, Unverified::Trust).await
}

async fn repair_with(config: &Config, unverified: Unverified) -> Result<String, StoreError> {
    let nothing = |why: &str| Err(StoreError(format!("there is no ledger to repair: {why}")));
    let seals = Seals::of(config.store.secret.as_ref());
    let (repaired, ledger) = match &config.store.url {
        _ if config.netting.is_none() => return nothing("[netting] is off"),
        StoreUrl::Memory => return nothing("[store] url keeps it in memory"),
        StoreUrl::Sqlite(path) => {
            // In the wrong folder, a new file would be found sound.
            std::fs::metadata(path).map_err(|why| StoreError(refusal::reading(Path::new(path), &why)))?;
            let mut file = File::open(Path::new(path), seals).await?;
            match repair_file(&mut file, unverified).await {
                Ok(repaired) => (repaired, Ledger::on(file).await?),
                Err(why) => {
                    // The operator may copy or replace the file next, so no log should stay beside it.
                    file.end().await;
                    return Err(StoreError(format!("{path}: {why}")));
                }
            }
        }
        StoreUrl::Postgres(url) => {
            (postgres::repair(url, &seals, unverified).await?, Ledger::sealed_in_postgres(url, seals).await?)
        }
    };
    let Repaired { postings, balances, trusted } = repaired;
    let mut done = format!(
        "{}: {} postings were entered into their statements, and {} unverified rows got a checksum{trusted}",
        config.store.url,
        postings.len(),
        trusted.count
    );
    // Writing to a String cannot fail.
    for posting in postings {
        let _ = write!(done, "\n  entered {posting}");
    }
    for ((account, currency), minor) in balances {
        let overdrawn = minor < 0 && account.is_wallet();
        let note = if overdrawn {
            ": it spent that while its balance was too high, and pays nothing until it has money again"
        } else {
            ""
        };
        let _ = write!(done, "\n  {account} has {minor} minor units of {currency}{note}");
    }
    let advice = "copy just these rows from a backup, with their checksums, and repair again; restoring all of a backup would lose \
                  what came after it";
    inspect(ledger, &done, advice).await?;
    Ok(format!("{done}\n"))
}

async fn repair_file(file: &mut File, unverified: Unverified) -> Done<Repaired> {
    let (seals, copy) = (file.seals().clone(), Copy::of_file(file.path()));
    let mut transaction = file.connection().await?.begin_with(BEGIN_WRITE).await?;
    let repaired =
        ledger::repair(&mut Db { sql: &mut *transaction, seals: &seals }, &copy, unverified).await?;
    transaction.commit().await?;
    Ok(repaired)
}

/// Inspects all of a ledger after something was `done`, and closes it.
async fn inspect(ledger: Ledger, done: &str, advice: &str) -> Result<(), StoreError> {
    let mut inspector = ledger.inspector().await;
    let (mut wrong, mut is_last) = (Vec::new(), false);
    while !is_last {
        let step = inspector
            .step()
            .await
            .map_err(|why| StoreError(format!("{done}\nbut it cannot be inspected: {why}")))?;
        wrong.extend(step.0);
        is_last = step.1;
    }
    drop(inspector);
    ledger.close().await;
    if wrong.is_empty() {
        return Ok(());
    }
    if wrong.len() > NAMED_MAX {
        let more = wrong.split_off(NAMED_MAX).len();
        wrong.push(format!("and {more} more"));
    }
    Err(StoreError(format!(
        "{done}\nbut these do not follow from the rest, and are refused: {}; {advice}",
        wrong.join("; ")
    )))
}
