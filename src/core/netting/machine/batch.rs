//! Batches of callers: what follows an undecided movement stays undecided.
//!
//! A movement may spend what an earlier one brings, and a refusal is permanent. So a batch is decided strictly in order. The store
//! ensures this within one request; this module does so across the requests and sessions that a batch is split into.
//!
//! Spec: src/core/spec/netting.md, Batches.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::lane::Recording;
use super::{Call, NettingOutput, Reply, reply};
use crate::io::Outbox;
use crate::netting::error::NettingError;
use crate::netting::movement::{BatchSlot, Movement};
use crate::netting::names::Scope;

impl Call {
    /// The calls that record these movements as one batch: once a movement stays undecided, so do those after it.
    ///
    /// Make all of the calls, in order. `id` must differ from that of every other batch under way on the node.
    pub fn batch(id: u64, scope: &Scope, movements: &[Movement]) -> Vec<Self> {
        let calls = movements.iter().enumerate().map(|(index, movement)| {
            let slot = BatchSlot { batch: id, index, len: movements.len() };
            Self::Record(scope.clone(), movement.with_slot(Some(slot)))
        });
        calls.collect()
    }
}

/// The batches that are partly answered, by id. A batch can outlive its lane, since its calls arrive one at a time.
#[derive(Debug, Clone, Default)]
pub(super) struct Batches(BTreeMap<u64, Progress>);

#[derive(Debug, Clone, Default)]
struct Progress {
    answered: usize,
    /// The index of the first undecided movement, and its error.
    undecided: Option<(usize, NettingError)>,
}

impl Batches {
    /// Replies to the caller of a movement, and notes whether the movement was decided.
    pub(super) fn reply(
        &mut self,
        recording: &Recording,
        result: Result<Reply, NettingError>,
        out: &mut Outbox<NettingOutput>,
    ) {
        if let Some(slot) = recording.movement.slot() {
            let progress = self.0.entry(slot.batch).or_default();

            // Replies can be out of order: a full lane turns a movement away while earlier ones still wait.
            if let Err(why) = &result
                && !matches!(why, NettingError::InsufficientFunds { .. } | NettingError::Conflict(_))
                && progress.undecided.as_ref().is_none_or(|(first, _)| slot.index < *first)
            {
                progress.undecided = Some((slot.index, why.clone()));
            }

            progress.answered += 1;
            if progress.answered == slot.len {
                self.0.remove(&slot.batch);
            }
        }
        reply(recording.call, result, out);
    }

    /// The error for a movement that follows an undecided one in its batch.
    pub(super) fn obstacle(&self, movement: &Movement) -> Option<NettingError> {
        let slot = movement.slot()?;
        let (_, why) =
            self.0.get(&slot.batch)?.undecided.as_ref().filter(|(first, _)| *first < slot.index)?;

        // These two name the key or the wallet of the other movement.
        if matches!(why, NettingError::Pending(_) | NettingError::Altered(_)) {
            return Some(NettingError::Pending(movement.key().clone()));
        }
        Some(why.clone())
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
