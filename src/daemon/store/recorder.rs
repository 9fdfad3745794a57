//! Writes the position files of a running node, without letting a slow disk hold the node up.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use firedrill_core::config::LedgerId;
use firedrill_runtime::node::backend::{Comparison, Known, Position};
use firedrill_runtime::{StoreError, refusal};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::evidence::Places;
use super::position_file::{PositionFile, PositionWriter, Recorded};

/// How long a payment or a verification waits for the file. A write that has begun goes on afterwards.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// The disk is reported after this many timeouts in a row.
const TIMEOUTS_MAX: u32 = 5;

/// Whose crash a write of the file has to survive.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Durability {
    Process,
    Machine,
}

pub(super) struct Recorder {
    ledger: LedgerId,
    state: PositionFile,
    /// What an earlier process had recorded, in whichever place.
    resumed: Option<Recorded>,
    local: Writers,
    archived: Writers,
    /// An unused ledger is not recorded, so that a start with a wrong URL does not tie the node to it.
    is_used: AtomicBool,
    timeouts: AtomicU32,
}

/// Files that are written together.
type Writers = Arc<Mutex<Vec<PositionWriter>>>;

fn writers<'a>(paths: impl IntoIterator<Item = &'a PathBuf>) -> Writers {
    Arc::new(Mutex::new(paths.into_iter().cloned().map(PositionWriter::new).collect()))
}

impl Recorder {
    /// Also adds to `position` what an earlier process has recorded about this ledger.
    pub(super) fn resume(
        ledger: LedgerId,
        places: Places,
        resumed: Option<Recorded>,
        position: &Position,
    ) -> Self {
        if let Some(recorded) = &resumed {
            assert_eq!(recorded.ledger, ledger, "a node does not open another ledger than the recorded one");

            let mut known = position.known();
            known.writes = recorded.writes.clone();
            known.served = recorded.served.clone();
        }

        Self {
            ledger,
            local: writers(places.local()),
            archived: writers(&places.archived),
            state: places.state,
            is_used: AtomicBool::new(resumed.is_some()),
            resumed,
            timeouts: AtomicU32::new(0),
        }
    }

    /// The ledger has money, or has accepted a movement or an eviction.
    pub(super) fn mark_used(&self) {
        self.is_used.store(true, Ordering::Relaxed);
    }

    /// Records a commit before its caller learns of it. A failure cannot undo the commit, and [`Recorder::sync`] reports it.
    pub(super) async fn committed(&self, position: &Position) {
        let _reported_later = timeout(WAIT_MAX, self.save(&self.local, position, Durability::Process)).await;
    }

    pub(super) async fn sync(&self, position: &Position) -> Result<(), StoreError> {
        // The archive reports the problems of its folder itself.
        let (saved, _archived) = tokio::join!(
            timeout(WAIT_MAX, self.save(&self.local, position, Durability::Machine)),
            timeout(WAIT_MAX, self.save(&self.archived, position, Durability::Machine)),
        );

        match saved {
            Ok(saved) => {
                self.timeouts.store(0, Ordering::Relaxed);
                saved
            }
            Err(_) if self.timeouts.fetch_add(1, Ordering::Relaxed) < TIMEOUTS_MAX => Ok(()),
            Err(elapsed) => Err(StoreError(refusal::writing(&self.state.path, &elapsed.into()))),
        }
    }

    async fn save(
        &self,
        writers: &Writers,
        position: &Position,
        durability: Durability,
    ) -> Result<(), StoreError> {
        if !self.is_used.load(Ordering::Relaxed) {
            return Ok(());
        }

        // The position is read under the lock, so that an older one never overwrites a newer one.
        let mut writers = Arc::clone(writers).lock_owned().await;
        let Known { writes, served, .. } = position.known().clone();
        let recorded = Recorded { ledger: self.ledger, writes, served };

        // Another request of the same commit may have written it.
        let is_done = |writer: &PositionWriter| durability == Durability::Process && writer.has(&recorded);
        if writers.iter().all(is_done) {
            return Ok(());
        }

        let state = self.state.clone();
        let write_all = move || {
            // A file that fails must not keep the position out of the others.
            let results = writers.iter_mut().map(|writer| {
                let written = write(writer, recorded.clone(), durability, &state);
                written.map_err(|why| StoreError(refusal::writing(&writer.path, &why)))
            });
            results.fold(Ok(()), Result::and)
        };
        spawn_blocking(write_all).await.map_err(|why| StoreError(why.to_string()))?
    }

    pub(super) async fn is_loss_accepted(&self, comparison: &Comparison) -> bool {
        let file = self.state.clone();
        let resumed = self.resumed.clone();
        let ledger = self.ledger;
        let Comparison { found, acceptances, is_excused, .. } = comparison.clone();

        let is_accepted = move || match Recorded::read(&file.path).ok().flatten().or(resumed) {
            Some(recorded) if is_excused => file.is_loss_accepted(&recorded, &found, &acceptances),
            Some(_) | None => is_excused || file.has_consent_to(ledger, &found),
        };
        spawn_blocking(is_accepted).await.unwrap_or(false)
    }
}

fn write(
    writer: &mut PositionWriter,
    recorded: Recorded,
    durability: Durability,
    state: &PositionFile,
) -> io::Result<()> {
    if durability == Durability::Process {
        return writer.write(recorded);
    }
    writer.write_durably(recorded)?;

    // The new position uses up a consent of release 0.1.4.
    if writer.path == state.path && state.consent().exists() {
        std::fs::remove_file(state.consent())?;
    }
    Ok(())
}
