//! `--reset-rows` and `--restore-rows`: the way out for a node whose issuance rows were altered, which leaves its ledger alone.
//!
//! Spec: docs/cluster/recovery.md, Altered issuance rows.

use std::path::Path;

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::{StoreError, refusal};

use crate::store::{Postgres, Seals, Sqlite};

/// Keeps a copy of the issuance rows, and removes those that cannot be trusted. Returns what was done.
///
/// # Errors
/// [`StoreError`] says why nothing was changed, and what to do. The node has to be stopped.
pub async fn reset_rows(config: &Config) -> Result<String, StoreError> {
    reset(config, None).await
}

/// Brings back the sound rows of such a copy that the store lacks, for when no peer has them. Returns what was done.
///
/// # Errors
/// As [`reset_rows`].
pub async fn restore_rows(config: &Config, copy: &str) -> Result<String, StoreError> {
    reset(config, Some(copy)).await
}

async fn reset(config: &Config, copy: Option<&str>) -> Result<String, StoreError> {
    let (Some(issuance), Some(node)) = (&config.issuance, &config.cluster.node_id) else {
        return Err(StoreError("there are no rows on disk: [issuance] is off".to_owned()));
    };
    let (seals, calendar) = (Seals::of(config.store.secret.as_ref()), issuance.calendar());
    match &config.store.url {
        StoreUrl::Memory => {
            Err(StoreError("there are no rows on disk: [store] url keeps them in memory".to_owned()))
        }
        StoreUrl::Sqlite(file) => {
            // In the wrong folder, a new file would be found sound.
            let file = Path::new(file);
            std::fs::metadata(file).map_err(|why| StoreError(refusal::reading(file, &why)))?;
            Sqlite::reset_file(file, seals, calendar, copy).await
        }
        StoreUrl::Postgres(url) => Postgres::reset_schema(url, node, seals, calendar, copy).await,
    }
}
