//! Writes to a shared ledger's record of activation, in a task of its own, because a vote can last for as long as a rollout.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use firedrill_core::id::NodeId;
use tracing::{debug, info, warn};

use super::PAUSE;
use super::activation::Ballot;
use crate::node::backend::LedgerBackend;
use crate::task::sleep;
use crate::watched::Watched;

/// What the latest verdict asks the node to write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Duty {
    /// The store is a copy that this node would serve.
    Vote(Ballot),
    /// The ledger that this node serves does not have these nodes as members yet, or has another address for this node.
    Enrol(BTreeSet<NodeId>),
}

/// The current duty, if there is one.
#[derive(Debug, Default)]
pub(super) struct Duties {
    current: Mutex<Option<Duty>>,
    changes: Watched<u64>,
}

impl Duties {
    /// Replaces the duty. That withdraws a vote that is under way.
    pub(super) fn set(&self, duty: Option<Duty>) {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if *current != duty {
            *current = duty;
            self.changes.update(|changes| changes + 1);
        }
    }

    /// Waits for a duty, and returns once one has been carried out.
    pub(super) async fn carry_out_next(&self, ledger: &dyn LedgerBackend) {
        loop {
            let changes = self.changes.get();
            let duty = self.current.lock().unwrap_or_else(PoisonError::into_inner).clone();

            tokio::select! {
                biased;
                _ = self.changes.wait_for(|now| now != changes) => {}
                () = carry_out(duty, ledger) => return,
            }
        }
    }
}

/// Tries until it succeeds.
async fn carry_out(duty: Option<Duty>, ledger: &dyn LedgerBackend) {
    match duty {
        None => std::future::pending().await,
        Some(Duty::Enrol(nodes)) => {
            // The health checks already report a database that takes no writes.
            while let Err(why) = ledger.enrol(&nodes).await {
                debug!(%why, "the members of the ledger could not be recorded");
                sleep(PAUSE).await;
            }
        }
        Some(Duty::Vote(ballot)) => {
            if ballot.voters.len() > 1 {
                let members: Vec<&str> = ballot.voters.iter().map(NodeId::as_str).collect();
                let members = members.join(",");
                info!(%members, "the database is a copy of the ledger: waiting until a majority of its members is connected to it");
            }

            let mut is_reported = false;
            while let Err(why) = ledger.vote(&ballot).await {
                if !std::mem::replace(&mut is_reported, true) {
                    warn!(%why, "the database could not be activated: trying again");
                }
                sleep(PAUSE).await;
            }
            info!("the database is activated: no node may use another copy of it any more");
        }
    }
}
