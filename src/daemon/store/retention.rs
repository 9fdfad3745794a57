//! What is old enough leaves the ledger, and is written to files before.
//!
//! Invariant: with a folder, a row is deleted only once it is in a finished file.
//!
//! Spec: docs/cluster/operate.md, The archive; src/core/spec/netting.md, What is old.

use std::convert::Infallible;
use std::error::Error as _;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_runtime::node::backend::Meter;
use firedrill_runtime::{Clock as _, SystemClock};
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tracing::{error, info, warn};

use crate::archive::Archive;
use crate::store::{Ledger, LedgerError, Record};

/// How long to wait once nothing is left.
const PAUSE: Duration = Duration::from_secs(60);
/// How long to wait after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
const DAY: Duration = Duration::from_secs(86_400);

/// Does so for ever, if the configuration says after how many days.
pub(crate) async fn retain(config: &Config, ledger: &Ledger, meter: &Meter) -> Infallible {
    let kept = config.netting.as_ref().and_then(|netting| netting.archive.as_ref());
    let Some(kept) = kept else { std::future::pending::<!>().await };
    let age = DAY.saturating_mul(kept.after_days);
    let mut retention = Retention { ledger, meter, archive: Archive::of(config), age, filed: Vec::new() };
    let mut is_sound = false;
    loop {
        let done = retention.pass(!is_sound).await;
        is_sound = done.is_ok();
        let before =
            meter.archived(|health| health.passed(done.as_ref().err().map(Failure::to_string), now_ms()));
        match done {
            Ok(records) => {
                if before.is_some() {
                    info!("old records can leave the ledger again");
                }
                if records == 0 {
                    sleep(PAUSE).await;
                }
            }
            Err(why) => {
                if before != Some(why.to_string()) {
                    let cause = why.source().map(tracing::field::display);
                    error!(%why, cause, "nothing leaves the ledger, and nothing is lost");
                }
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// Why a pass failed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// The cause may name accounts and keys, and health answers without a token.
    #[error("the ledger refuses or does not answer: the log says why")]
    Ledger(#[from] LedgerError),
    #[error("{0}")]
    Folder(String),
}

struct Retention<'a> {
    ledger: &'a Ledger,
    meter: &'a Meter,
    archive: Option<Archive>,
    age: Duration,
    /// Records that are in a file, and may still be in the ledger: a ledger that refuses deletes must not fill the folder.
    filed: Vec<(Record, i64)>,
}

impl Retention<'_> {
    /// Takes some records out of the ledger, and says how many. With `probes`, a folder that cannot be written is a failure even
    /// while nothing is old yet.
    async fn pass(&mut self, probes: bool) -> Result<usize, Failure> {
        let (records, before_ms) = self.ledger.old_dated(self.age).await?;
        if records.is_empty() {
            if let Some(archive) = self.archive.clone().filter(|_| probes) {
                on_disk(move || archive.probe()).await?;
            }
            return Ok(0);
        }
        if let Some(archive) = self.archive.clone().filter(|_| records != self.filed) {
            let records = records.clone();
            let write = move || match archive.append_dated(&records, now_ms()) {
                Ok(()) => Ok(records),
                Err(why) => Err(archive.problem(&why)),
            };
            self.filed = on_disk(write).await?;
            self.meter.archived(|health| health.files += 1);
        }
        let records: Vec<Record> = records.into_iter().map(|(record, _)| record).collect();
        self.ledger.forget(&records, before_ms).await?;
        self.filed.clear();
        let records = records.len();
        if self.archive.is_some() {
            self.meter.archived(|health| health.archived_records += records as u64);
            info!(records, "archived what was settled long ago");
        } else {
            self.meter.archived(|health| health.deleted_records += records as u64);
            warn!(
                records,
                "deleted what was settled long ago, without a copy: [netting.archive] has no folder"
            );
        }
        Ok(records)
    }
}

/// A disk that hangs must not hold up the inspection, which shares this task.
async fn on_disk<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, Failure> {
    spawn_blocking(work).await.unwrap_or_else(|why| Err(why.to_string())).map_err(Failure::Folder)
}

fn now_ms() -> i64 {
    SystemClock::new().now().wall.unix_ms()
}
