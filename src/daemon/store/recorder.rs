//! Writes the position file of a running node, without letting a slow disk hold the node up.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use firedrill_core::config::LedgerId;
use firedrill_runtime::node::backend::{Comparison, Known, Position};
use firedrill_runtime::{StoreError, refusal};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tracing::warn;

use super::position_file::{Location, PositionFile, PositionWriter, Recorded};

/// How long a payment or a verification waits for the file. A write that has begun goes on afterwards.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// The disk is reported after this many timeouts in a row.
const TIMEOUTS_MAX: u32 = 5;

/// Whose crash a write of the file has to survive.
#[derive(Clone, Copy)]
enum Durability {
    Process,
    Machine,
}

pub(super) struct Recorder {
    ledger: LedgerId,
    file: PositionFile,
    writer: Arc<Mutex<PositionWriter>>,
    /// An unused ledger is not recorded, so that a start with a wrong URL does not tie the node to it.
    is_used: AtomicBool,
    timeouts: AtomicU32,
}

impl Recorder {
    /// Also adds to `position` what an earlier process has recorded about this ledger.
    pub(super) fn resume(
        ledger: LedgerId,
        file: PositionFile,
        recorded: Option<Recorded>,
        position: &Position,
    ) -> Self {
        let recorded = recorded.filter(|recorded| recorded.ledger == ledger);
        let is_used = AtomicBool::new(recorded.is_some());
        if let Some(recorded) = recorded {
            let mut known = position.known();
            known.writes = recorded.writes;
            known.served = recorded.served;
        } else if file.location == Location::StateFolder {
            warn!(
                file = %file.path.display(),
                "store.state_folder has no position of this node, so an outdated ledger would be served: unless the folder or the \
                 ledger is new, stop the node, and check that the folder's volume is mounted"
            );
        }

        let writer = Arc::new(Mutex::new(PositionWriter::new(file.clone())));
        Self { ledger, file, writer, is_used, timeouts: AtomicU32::new(0) }
    }

    /// The ledger has money, or has accepted a movement or an eviction.
    pub(super) fn mark_used(&self) {
        self.is_used.store(true, Ordering::Relaxed);
    }

    /// Records a commit before its caller learns of it. A failure cannot undo the commit, and [`Recorder::sync`] reports it.
    pub(super) async fn committed(&self, position: &Position) {
        if self.file.location != Location::ArchiveFolder {
            let _reported_later = timeout(WAIT_MAX, self.save(position, Durability::Process)).await;
        }
    }

    pub(super) async fn sync(&self, position: &Position) -> Result<(), StoreError> {
        let saved = match timeout(WAIT_MAX, self.save(position, Durability::Machine)).await {
            Ok(saved) => {
                self.timeouts.store(0, Ordering::Relaxed);
                saved
            }
            Err(_) if self.timeouts.fetch_add(1, Ordering::Relaxed) < TIMEOUTS_MAX => Ok(()),
            Err(elapsed) => Err(elapsed.into()),
        };

        // The archive reports the problems of its folder itself.
        if self.file.location == Location::ArchiveFolder {
            return Ok(());
        }
        saved.map_err(|why| StoreError(refusal::writing(&self.file.path, &why)))
    }

    async fn save(&self, position: &Position, durability: Durability) -> io::Result<()> {
        if !self.is_used.load(Ordering::Relaxed) {
            return Ok(());
        }

        // The position is read under the lock, so that an older one never overwrites a newer one.
        let mut writer = Arc::clone(&self.writer).lock_owned().await;
        let Known { writes, served, .. } = position.known().clone();
        let recorded = Recorded { ledger: self.ledger, writes, served };
        match durability {
            // Another request of the same commit has written it.
            Durability::Process if writer.has(&recorded) => Ok(()),
            Durability::Process => spawn_blocking(move || writer.write(recorded)).await?,
            Durability::Machine => spawn_blocking(move || writer.write_durably(recorded)).await?,
        }
    }

    pub(super) fn refuses_losses(&self) -> bool {
        // Without a record, there would be nothing for an operator to accept.
        self.file.location == Location::StateFolder && self.is_used.load(Ordering::Relaxed)
    }

    pub(super) async fn is_loss_accepted(&self, comparison: &Comparison) -> bool {
        let file = self.file.clone();
        let ledger = self.ledger;
        let Comparison { found, acceptances, is_excused, .. } = comparison.clone();

        let is_accepted = move || match file.read() {
            Ok(Some(recorded)) if is_excused => file.is_loss_accepted(&recorded, &found, &acceptances),
            Ok(_) | Err(_) => is_excused || file.has_consent_to(ledger, &found),
        };
        spawn_blocking(is_accepted).await.unwrap_or(false)
    }
}
