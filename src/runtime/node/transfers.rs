//! Money that moves outside of netting, such as deposits and payouts.

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::ANSWER_PATIENCE;
use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::Key;
use firedrill_core::netting::store::{Answer, Post, Request};

use super::error::{CONFUSED, CallError, UNAVAILABLE};
use super::handle::NodeHandle;
use super::meter::{Operation, TransferInFlight};
use super::store_calls::names_in;
use crate::task::{spawn, timeout};

/// A transfer that is in the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transferred {
    /// Whether an earlier call with the same key had posted it.
    pub is_repeat: bool,
}

/// What the ledger has under the key of a transfer.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transfer {
    /// What it moves.
    pub legs: Vec<Leg>,
    /// False if a wallet could not pay it. That answer is final for its key.
    pub is_posted: bool,
}

/// Transfers. Any node takes them.
impl NodeHandle {
    /// Posts a movement at once. Its key counts once among all transfers.
    ///
    /// Reservations do not block it, so a payout can make a recorded movement fail when its session is settled.
    pub async fn transfer(&self, movement: Movement) -> Result<Transferred, CallError> {
        self.check_names(Operation::Transfer, names_in(&movement))?;

        let netting = self.netting()?;
        let key = movement.key().clone();
        let in_flight = TransferInFlight::begin(&self.0.meter);

        let work = async move {
            // The timeout must not interrupt the transaction either.
            let posting = spawn(async move {
                let _in_flight = in_flight;
                netting.ledger.handle(Request::Transfer(movement)).await
            });
            let answer = timeout(ANSWER_PATIENCE, posting).await.ok().and_then(|task| task.ok()?.ok());

            match answer {
                Some(Answer::Post(Post::Posted)) => Ok(Transferred { is_repeat: false }),
                Some(Answer::Post(Post::Already)) => Ok(Transferred { is_repeat: true }),
                Some(Answer::Post(Post::Refused)) => Err(NettingError::InsufficientFunds { key }.into()),
                Some(Answer::NameTaken) => Err(NettingError::Conflict(key).into()),
                Some(Answer::Overflow) => Err(CallError::TransferOverflow(key)),
                Some(Answer::Altered(account)) => Err(NettingError::Altered(account).into()),
                Some(_) => Err(CONFUSED),
                None => Err(UNAVAILABLE),
            }
        };
        self.detached(Operation::Transfer, work).await
    }

    /// Looks a transfer up. `None` does not rule out an attempt that is still under way, nor one that has been archived.
    pub async fn find_transfer(&self, key: &Key) -> Result<Option<Transfer>, CallError> {
        self.check_names(Operation::FindTransfer, [key.as_str()])?;

        let attempt = self.attempt()?;
        let found = attempt.query(attempt.netting.backend.find_transfer(key)).await;
        self.counted(Operation::FindTransfer, found)
    }
}
