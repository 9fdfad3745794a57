//! What an operator asks of the ledger as a whole.
//!
//! Spec: docs/cluster/netting.md, What is altered; Time.

use axum::extract::State;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, Reply};
use serde::Serialize;
use tracing::warn;

use super::meter::Operation;
use super::read::Asked;
use super::refusal::Refusal;
use super::{Answer, answered, at_the_door, confused, on};
use crate::admin::{Admin, Json};

#[derive(Debug, Serialize)]
pub(super) struct Reconciled {
    accounts: u64,
    adjusted: u64,
    open: u64,
}

pub(super) async fn reconcile(State(admin): State<Admin>, asked: Asked) -> Answer<Reconciled> {
    at_the_door(&admin, Operation::Reconcile, || asked.nothing_more())?;
    match admin.cluster.call(Call::Reconcile).await {
        Ok(Reply::Reconciled { accounts, adjusted, open }) => {
            Ok(Json(Reconciled { accounts, adjusted, open }))
        }
        Ok(_) => Err(confused()),
        Err(NettingError::Altered(account)) => {
            let postings = answered(on(&admin)?.store.lacking(&account)).await?;
            Err(Refusal::would_drop(&account, &postings))
        }
        Err(why) => Err(Refusal::of(&why)),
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
    let now_ms = answered(netting.store.confirm_clock()).await?;
    warn!(now_ms, "an operator has confirmed the store's clock: rows have aged by it");
    Ok(Json(Confirmed { now_ms }))
}
