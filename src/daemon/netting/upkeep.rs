//! What an operator asks of the ledger as a whole.
//!
//! Spec: docs/cluster/netting.md, What is altered; Time.

use axum::extract::State;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::store::{Answer as Answered, Request, Unavailable};
use serde::Serialize;
use tokio::sync::Mutex;
use tracing::{info, warn};

use super::meter::{ACCEPTED, Operation};
use super::read::Asked;
use super::refusal::{Attempt, Refusal};
use super::{Answer, Netting, answered, at_the_door, confused, on};
use crate::admin::{Admin, Json};

#[derive(Debug, Serialize)]
pub(super) struct Reconciled {
    accounts: u64,
    adjusted: u64,
    open: u64,
}

/// Goes to the store directly: a large ledger takes longer than the node waits for an answer. Each step has its own timeout.
pub(super) async fn reconcile(State(admin): State<Admin>, asked: Asked) -> Answer<Reconciled> {
    /// Callers that time out and retry must not use up the connections to the database.
    static RUNNING: Mutex<()> = Mutex::const_new(());

    at_the_door(&admin, Operation::Reconcile, || asked.nothing_more())?;
    let netting = on(&admin)?.clone();
    let mut stopping = admin.stopping.clone();
    let running = RUNNING.lock().await;
    let attempt = Attempt::begin(&admin);

    // In a task, so that it finishes even if the caller hangs up.
    let task = tokio::spawn(async move {
        let result = tokio::select! {
            biased;
            result = reconcile_ledger(&netting) => result,
            Ok(_) = stopping.wait_for(|stopping| *stopping) => Err(Refusal::of(&NettingError::Departed)),
        };
        drop(running);

        netting.meter.called(Operation::Reconcile, result.as_ref().map_or_else(|why| why.code, |_| ACCEPTED));
        result
    });
    let result = task.await.unwrap_or_else(|_| Err(Refusal::of(&NettingError::Unavailable)));
    result.map_err(|refusal| attempt.explain(refusal))
}

async fn reconcile_ledger(netting: &Netting) -> Answer<Reconciled> {
    match netting.ledger.handle(Request::Reconcile).await {
        Ok(Answered::Reconciled { accounts, adjusted, open }) => {
            info!(accounts, adjusted, open, "reconciled the ledger");
            Ok(Json(Reconciled { accounts, adjusted, open }))
        }
        Ok(Answered::Altered(account)) => match netting.store.lacking(&account).await {
            Ok(postings) => Err(Refusal::would_drop(&account, &postings)),
            Err(why) => {
                warn!(%why, "the netting store does not answer");
                Err(Refusal::of(&NettingError::Unavailable))
            }
        },
        Ok(_) => Err(confused()),
        Err(Unavailable) => Err(Refusal::of(&NettingError::Unavailable)),
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Confirmed {
    /// The store's clock, in Unix milliseconds.
    now_ms: i64,
}

pub(super) async fn confirm_clock(State(admin): State<Admin>, asked: Asked) -> Answer<Confirmed> {
    let netting = on(&admin)?;
    asked.nothing_more()?;
    let now_ms = answered(&admin, netting.store.confirm_clock()).await?;
    warn!(now_ms, "an operator has confirmed the store's clock: rows have aged by it");
    Ok(Json(Confirmed { now_ms }))
}
