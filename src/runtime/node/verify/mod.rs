//! A node verifies its store: at the start, behind every new connection, and once a second.
//!
//! It compares the identity and the position of the store with its own memory and with the claims of its peers. It rewrites
//! issuance rows that the store has lost. The ledger has no second copy, so there it can only refuse the store.
//!
//! Invariant: no request reaches a ledger that has not been verified, or a copy that has not been activated.
//!
//! Spec: docs/cluster/recovery.md, How a node verifies its store.

pub(super) mod acceptance;
pub(super) mod activation;
mod claim;
mod credits;
mod duty;
mod fault;
mod file_claim;
pub(super) mod gate;
mod gossip;
mod judge;
mod ledger;
pub(super) mod position;
pub(super) mod recipient;
mod seeds;
pub(super) mod settings;
mod status;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::Config;
use tokio::task::JoinSet;

use self::gate::Access;
use self::gossip::Exchange;
use self::ledger::LedgerCheck;
use self::recipient::Choice;
pub(crate) use self::status::{StoreHealth, StoreStatus};
use super::backend::{LedgerBackend, RowsBackend, Stores};
use crate::ClusterHandle;
use crate::task::{inherit, sleep, timeout};

/// The time between two examinations of the store.
const PAUSE: Duration = Duration::from_secs(1);
/// A store that has not answered for this long is unreachable.
const SILENCE: Duration = Duration::from_secs(5);

/// The verification of a node's stores. Dropping it ends its tasks.
pub(crate) struct Verifier {
    ledger: Option<Arc<dyn LedgerBackend>>,
    rows: Option<Arc<dyn RowsBackend>>,
    check: Option<Arc<LedgerCheck>>,
    /// It goes to the check at the start. There is an exchange only if the ledger is shared.
    exchange: Option<Exchange>,
    pub(super) choice: Option<Arc<Choice>>,
    tasks: JoinSet<Infallible>,
}

impl Verifier {
    /// Holds back all requests to the ledger, and adds a claim to the node's facts. Call it before the node boots.
    pub(crate) fn new(config: &mut Config, stores: &Stores, boot_id: u64) -> Self {
        let mut exchange = None;
        if let Some(ledger) = &stores.ledger {
            ledger.gate().set(Access::Pending);
            if ledger.is_shared() {
                let expected = match (&config.netting, &stores.takeover) {
                    (Some(netting), Some(_)) => netting.placement.nodes().to_vec(),
                    _ => Vec::new(),
                };
                exchange = Some(Exchange::reserve(&mut config.cluster.facts, expected));
            } else if let Some(id) = ledger.id() {
                file_claim::reserve(&mut config.cluster.facts, id.cast_unsigned());
            }
        }

        Self {
            ledger: stores.ledger.clone(),
            rows: stores.rows_backend.clone(),
            check: None,
            exchange,
            choice: Choice::reserve(config, stores, boot_id),
            tasks: JoinSet::new(),
        }
    }

    /// Verifies the stores of a node that has booted, and goes on doing so in the background.
    pub(crate) async fn start(
        &mut self,
        config: &Config,
        cluster: &ClusterHandle,
        status: &Arc<StoreStatus>,
    ) {
        if let Some(rows) = self.rows.take() {
            status.lock().rows = rows.status();
            self.tasks.spawn(inherit(async move {
                loop {
                    sleep(PAUSE).await;
                    rows.verify().await;
                }
            }));
        }

        if let Some(choice) = &self.choice {
            self.tasks.spawn(inherit(Arc::clone(choice).watch(cluster.clone())));
        }

        let Some(ledger) = self.ledger.take() else { return };
        let check = Arc::new(LedgerCheck::new(
            config,
            self.exchange.take(),
            self.choice.clone(),
            Arc::clone(&ledger),
            cluster.clone(),
            Arc::clone(status),
        ));
        let _late = timeout(SILENCE, check.examine()).await;

        self.tasks.spawn(inherit(Arc::clone(&check).watch_store()));
        if ledger.id().is_some() {
            self.tasks.spawn(inherit(Arc::clone(&check).watch_peers()));
        }
        if ledger.is_shared() {
            self.tasks.spawn(inherit(Arc::clone(&check).watch_duties()));
        }
        if let Some(credit) = config.netting.as_ref().and_then(|netting| netting.credit.clone()) {
            let watch =
                credits::watch(credit, self.choice.clone(), ledger, cluster.clone(), Arc::clone(status));
            self.tasks.spawn(inherit(watch));
        }
        self.check = Some(check);
    }

    /// Records the final state of the ledger for the peers and for the next process. Call it before the node leaves.
    pub(crate) async fn finish(&self) {
        if let Some(check) = &self.check {
            let _late = timeout(PAUSE, check.examine()).await;
            check.publish_position();
        }
    }

    /// Ends the tasks, so that the stores can be closed.
    pub(crate) async fn stop(mut self) {
        self.tasks.shutdown().await;
    }
}
