//! The ways in which a call reaches the store, each with its timeout and its metrics.

use std::sync::Arc;

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{ANSWER_PATIENCE, Call, Reply};
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::store::{Answer, Request};
use tracing::warn;

use super::backend::Query;
use super::error::{CallError, UNAVAILABLE};
use super::handle::{Netting, NodeHandle, Stage};
use super::meter::{ACCEPTED, Operation};
use crate::task::{spawn, timeout};

/// One call's use of the store. It tells a store that the node refuses from one that has not answered.
pub(super) struct Attempt {
    pub(super) netting: Arc<Netting>,
    /// How many transactions had begun before the call.
    admitted: u64,
}

impl Attempt {
    /// Corrects an error that leaves the result open, if nothing of the call can have reached the store.
    pub(super) fn explain(&self, error: CallError) -> CallError {
        match self.netting.backend.gate().denial_since(self.admitted) {
            Some(reason) if error.code() == UNAVAILABLE.code() => CallError::StoreRefused(reason),
            Some(_) | None => error,
        }
    }

    /// Waits for a query outside of the store's contract.
    pub(super) async fn query<T>(&self, query: Query<'_, T>) -> Result<T, CallError> {
        match timeout(ANSWER_PATIENCE, query).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(why)) => warn!(%why, "the netting store does not answer"),
            Err(_elapsed) => {}
        }
        Err(self.explain(UNAVAILABLE))
    }
}

impl NodeHandle {
    /// Fails once the node is settling for its shutdown: a new movement would open another session.
    pub(super) fn attempt(&self) -> Result<Attempt, CallError> {
        let netting = self.netting()?;
        if self.stage() == Stage::Closed {
            return Err(NettingError::Departed.into());
        }
        Ok(Attempt { admitted: netting.backend.gate().admitted(), netting })
    }

    /// Refuses a call with a name that the ledger cannot store.
    pub(super) fn check_names<'a>(
        &self,
        operation: Operation,
        names: impl IntoIterator<Item = &'a str>,
    ) -> Result<(), CallError> {
        let backend = &self.netting()?.backend;

        for name in names.into_iter().filter(|name| !name.is_ascii()) {
            if let Some(character) = name.chars().find(|character| !backend.can_store(*character)) {
                return self
                    .counted(operation, Err(CallError::Unstorable { name: name.to_owned(), character }));
            }
        }
        Ok(())
    }

    /// Makes a call through the core, whose observer counts it.
    pub(super) async fn call(&self, call: Call) -> Result<Reply, CallError> {
        let attempt = self.attempt()?;
        self.cluster().call(call).await.map_err(|why| attempt.explain(why.into()))
    }

    /// Reads from the store, past the core: no other call waits for it.
    pub(super) async fn read(&self, operation: Operation, request: Request) -> Result<Answer, CallError> {
        let attempt = self.attempt()?;
        let answer = match timeout(ANSWER_PATIENCE, attempt.netting.ledger.handle(request)).await {
            Ok(Ok(Answer::Altered(account))) => Err(NettingError::Altered(account).into()),
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(_)) | Err(_) => Err(attempt.explain(UNAVAILABLE)),
        };
        self.counted(operation, answer)
    }

    /// Runs a write in a task of its own, so that it ends and is counted even if its caller hangs up.
    pub(super) async fn detached<T: Send + 'static>(
        &self,
        operation: Operation,
        work: impl Future<Output = Result<T, CallError>> + Send + 'static,
    ) -> Result<T, CallError> {
        let attempt = self.attempt()?;
        let node = self.clone();

        let task = spawn(async move { node.counted(operation, work.await) });
        task.await.unwrap_or(Err(UNAVAILABLE)).map_err(|why| attempt.explain(why))
    }

    pub(super) fn counted<T>(
        &self,
        operation: Operation,
        result: Result<T, CallError>,
    ) -> Result<T, CallError> {
        self.meter().called(operation, result.as_ref().map_or_else(CallError::code, |_| ACCEPTED));
        result
    }
}

/// The key of a movement, and the accounts and currencies of its legs.
pub(super) fn names_in(movement: &Movement) -> impl Iterator<Item = &str> {
    let of_legs = movement.legs().iter().flat_map(|leg| [leg.account.as_str(), leg.currency.as_str()]);
    of_legs.chain([movement.key().as_str()])
}
