//! Where a node keeps its rows, and where all nodes together keep their money.
//!
//! For rows there is one contract, whatever the database (`contract` in the tests): a batch becomes durable completely
//! or not at all, a row that already exists changes nothing, and one that stands for others replaces them. For money,
//! see `firedrill_core::netting::store`.
//!
//! The constructors here know no configuration, so they skip `store.secret` and the guards of a node. A service calls [`open`](crate::open).

mod accept_loss;
mod adopt;
mod backend;
mod backup;
mod columns;
mod evidence;
mod identity;
mod inspection;
mod instance;
mod ledger;
mod moving;
mod offline;
mod position_file;
mod postgres;
mod recipient;
mod recorder;
mod retention;
mod rows;
mod seals;
mod sql;
mod sqlite;
mod table;
mod verify;

use std::borrow::Cow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Config, StoreUrl};
use firedrill_core::id::NodeId;
use firedrill_runtime::node::backend::{RecipientRecord, RowsBackend, Stores, takeover_timeout};
use firedrill_runtime::{Clock as _, MemoryStore, Store, StoreError, SystemClock};
use sqlx::SqlSafeStr as _;
use sqlx::migrate::{MigrateError, Migration, MigrationType, Migrator};

pub use accept_loss::accept_loss;
use backend::Backend;
use identity::Expected;
pub use identity::{check_identity, check_move_source, check_settings};
pub use ledger::{Inspector, Ledger, LedgerError, Record};
pub use moving::move_from;
pub use offline::{repair, repair_trusting_unverified, seal};
pub use postgres::Postgres;
use recipient::RecipientFile;
pub use rows::Rows;
use rows::SharedRows;
pub(crate) use seals::Seals;
pub use sqlite::Sqlite;
// These serve `firedrilld`, and may change. They must not run in the process of a node.
#[doc(hidden)]
pub use {
    backup::backup,
    verify::{verify, verify_alone},
};

use crate::state_folder::StateFolder;

/// Opens what `[store] url` names, for issuance and netting as far as they are on. They share a file.
pub(crate) async fn open(config: &Config) -> Result<Stores, StoreError> {
    let seals = Seals::of(config.store.secret.as_ref());
    let Config { issuance, netting, store, .. } = config;
    if issuance.is_none() && netting.is_none() {
        return Ok(Stores::default());
    }

    let mut expected = Expected::of(config)?;
    let recipient = recipient_record(config)?;
    let takeover_timeout = checked_takeover_timeout(config)?;
    match &store.url {
        StoreUrl::Memory => Ok(Stores {
            rows: issuance.as_ref().map(|_| Box::new(MemoryStore::default()) as Box<dyn Store>),
            ledger: netting
                .as_ref()
                .map(|_| Backend::of(config, expected, Ledger::in_memory()))
                .transpose()?,
            ..Stores::default()
        }),
        StoreUrl::Sqlite(file) => {
            let mut file = expected.open_file(Path::new(file), seals).await?;
            moving::record_owner(&mut file, config.cluster.node_id.as_ref()).await;
            let ledger = match netting {
                Some(_) => Some(Backend::of(config, expected, Ledger::on(file.again()).await?)?),
                None => None,
            };
            let rows: Option<Box<dyn Store>> = match issuance {
                Some(issuance) => Some(Box::new(Sqlite::on(file, issuance.calendar()).await?)),
                None => None,
            };
            Ok(Stores { rows, ledger, recipient, ..Stores::default() })
        }
        StoreUrl::Postgres(url) => {
            expected.check_store().await?;

            let shared_rows = match issuance {
                Some(issuance) => {
                    let (node, seals) = (node_of(config)?, seals.clone());
                    Some(SharedRows::new(Postgres::sealed(url, node, issuance.calendar(), seals).await?))
                }
                None => None,
            };
            let mut takeover = None;
            let ledger = match netting {
                Some(_) => {
                    let mut ledger =
                        Ledger::pooled_in_postgres(url, seals, config.store.max_connections).await?;
                    expected.check_opened(&ledger)?;
                    ledger.check_names(config)?;

                    if let Some(node) = &config.cluster.node_id {
                        let setup = ledger.set_up_takeover(node, takeover_timeout).await;
                        takeover = setup.map_err(|why| StoreError(format!("{}: {why}", store.url)))?;
                    }
                    Some(Backend::of(config, expected, ledger)?)
                }
                None => None,
            };
            let rows = shared_rows.clone().map(|rows| Box::new(rows) as Box<dyn Store>);
            let rows_backend = shared_rows.map(|rows| Arc::new(rows) as Arc<dyn RowsBackend>);
            Ok(Stores { rows, rows_backend, ledger, takeover, recipient })
        }
    }
}

/// Where a node with durable issuance rows remembers which ledger they are credited to.
fn recipient_record(config: &Config) -> Result<Option<Arc<dyn RecipientRecord>>, StoreError> {
    if config.issuance.is_none() || config.store.url == StoreUrl::Memory {
        return Ok(None);
    }

    // A node with a ledger has not come this far without a state folder, and any other can do without.
    let Ok(folder) = StateFolder::open(config) else { return Ok(None) };
    Ok(Some(Arc::new(RecipientFile::read(&folder)?)))
}

/// `netting.takeover_after_ms`, checked against the other settings and the kind of store.
fn checked_takeover_timeout(config: &Config) -> Result<Option<Duration>, StoreError> {
    let timeout = takeover_timeout(config)?;
    if timeout.is_some() && !matches!(config.store.url, StoreUrl::Postgres(_)) {
        return Err(StoreError(format!(
            "netting.takeover_after_ms needs a ledger that nodes share, and only one can use {}: name a PostgreSQL in [store] url, or \
             remove the key",
            config.store.url
        )));
    }
    Ok(timeout)
}

/// A node that issues has a name: the configuration asks for it.
fn node_of(config: &Config) -> Result<&NodeId, StoreError> {
    config.cluster.node_id.as_ref().ok_or_else(|| StoreError("set cluster.node_id".to_owned()))
}

/// Removes rows that are later than this machine's clock by more than the clocks of a cluster may differ: those are
/// from the future. Returns what was removed.
///
/// # Errors
/// [`StoreError`] says why nothing was removed, and what to do.
pub async fn remove_future_rows(config: &Config) -> Result<String, StoreError> {
    let Some(issuance) = &config.issuance else {
        return Err(StoreError("there are no rows on disk: [issuance] is off".to_owned()));
    };
    let calendar = issuance.calendar();
    let now = SystemClock::new().now().wall;
    let silence_us = i64::try_from(issuance.silence_z.duration().as_micros()).unwrap_or(i64::MAX);
    let last = calendar.window(now.offset_micros(silence_us)).map_err(|why| StoreError(why.to_string()))?;
    let seals = Seals::of(config.store.secret.as_ref());
    let (place, removed) = match &config.store.url {
        StoreUrl::Memory => {
            return Err(StoreError("there are no rows on disk: [store] url keeps them in memory".to_owned()));
        }
        StoreUrl::Sqlite(file) => {
            let opened = Expected::read_only(config)?.open_file(Path::new(file), seals).await?;
            let mut store = Sqlite::on(opened, calendar).await?;
            let removed = store.remove_after(last).await?;
            store.close().await;
            (file.clone(), removed)
        }
        StoreUrl::Postgres(url) => {
            let node = node_of(config)?;
            let mut store = Postgres::sealed(url, node, calendar, seals).await?;
            (format!("node {node}"), store.watch().guard(store.remove_after(last)).await??)
        }
    };
    let mut text =
        format!("{place}: rows later than window {last} are from the future by this machine's clock\n");
    if removed.is_empty() {
        text.push_str("  there are none\n");
    }
    for (origin, rows) in removed {
        text.push_str(&format!("  removed the last {rows} of {origin}\n"));
    }
    Ok(text)
}

/// Updates tables by these versions, names and statements. Use its `run_direct`: the future of `run` is not `Send`.
fn migrator<const COUNT: usize>(versions: [(i64, &'static str, &'static str); COUNT]) -> Migrator {
    let migrations = versions.map(|(version, name, sql)| {
        Migration::new(version, Cow::Borrowed(name), MigrationType::Simple, sql.into_sql_str(), false)
    });
    Migrator::with_migrations(migrations.into())
}

/// Tables that this version did not create in this form. `what` is the store, `another` what to name instead.
fn of_another_version(what: &str, another: &str, why: &MigrateError) -> StoreError {
    #[expect(clippy::wildcard_enum_match_arm, reason = "the variants are sqlx's and open-ended")]
    let how = match why {
        MigrateError::VersionMissing(version) => {
            format!("was written by a later version or another program (its tables have version {version})")
        }
        MigrateError::VersionMismatch(version) => {
            format!(
                "was written by another version or another program (its tables of version {version} differ)"
            )
        }
        why => format!("is not a store of this version ({why})"),
    };
    StoreError(format!(
        "{what} {how}: run the version that wrote it; only if it is another program's, name {another} in [store] url"
    ))
}
