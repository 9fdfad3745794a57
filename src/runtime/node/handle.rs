//! The handle of a complete node, its stage of life, its health and its metrics.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};

use firedrill_core::config::Config;
use firedrill_core::id::{NameError, NodeId};
use firedrill_core::netting::error::NettingError;
use firedrill_core::node::MemberView;
use firedrill_core::service::{self, Condition, Problem, Service};
use tokio::sync::Mutex;

use super::backend::LedgerBackend;
use super::error::CallError;
use super::exposition;
use super::health::{Health, IssuanceHealth};
use super::meter::Meter;
use super::reachability::Reachability;
use super::verify::StoreStatus;
use crate::watched::Watched;
use crate::{ClusterHandle, Counter, Ledger};

/// The API of a running [`Node`](super::Node). Clones are cheap, and refer to the same node.
///
/// Every call of the netting can fail with a [`CallError`], which says whether to repeat it. All futures are safe to drop.
#[derive(Clone)]
pub struct NodeHandle(pub(super) Arc<Inner>);

pub(super) struct Inner {
    cluster: ClusterHandle,
    /// Weak, so that a forgotten handle does not keep the store of a stopped node locked.
    netting: Option<Weak<Netting>>,
    pub(super) meter: Arc<Meter>,
    has_store: bool,
    http: HttpPolicy,
    stage: Watched<Stage>,
    pub(super) next_batch: AtomicU64,
    /// Each audit copies all rows, so only one runs at a time.
    pub(super) auditing: Arc<Mutex<()>>,
    /// Callers that time out and retry must not use up the connections to the database.
    pub(super) reconciling: Arc<Mutex<()>>,
}

/// The settings that the routers of a node follow. This serves `firedrill-daemon`, and may change.
#[derive(Debug, Clone, Copy)]
pub struct HttpPolicy {
    /// `health.detailed`.
    pub is_health_detailed: bool,
    /// `server.allow_plain_http`.
    pub allows_plain_http: bool,
}

pub(super) struct Netting {
    /// The HTTP addresses in `netting.nodes`.
    pub(super) addresses: BTreeMap<NodeId, Option<SocketAddr>>,
    /// The back end, with metrics.
    pub(super) ledger: Arc<dyn Ledger>,
    pub(super) backend: Arc<dyn LedgerBackend>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Serving,
    Draining,
    Closed,
}

/// Membership, health and metrics.
impl NodeHandle {
    pub(super) fn new(
        config: &Config,
        cluster: ClusterHandle,
        netting: Option<&Arc<Netting>>,
        meter: Arc<Meter>,
    ) -> Self {
        Self(Arc::new(Inner {
            cluster,
            netting: netting.map(Arc::downgrade),
            meter,
            has_store: config.issuance.is_some() || config.netting.is_some(),
            http: HttpPolicy {
                is_health_detailed: config.health.detailed,
                allows_plain_http: config.server.allow_plain_http,
            },
            stage: Watched::new(Stage::Serving),
            next_batch: AtomicU64::new(0),
            auditing: Arc::default(),
            reconciling: Arc::default(),
        }))
    }

    /// This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub fn http_policy(&self) -> HttpPolicy {
        self.0.http
    }

    /// This node's id.
    pub fn node_id(&self) -> &NodeId {
        self.cluster().node_id()
    }

    /// The members in this node's view: itself first, then the others by id.
    pub fn members(&self) -> Vec<MemberView> {
        self.cluster().members()
    }

    /// A counter that all members share; see [`ClusterHandle::counter`].
    pub fn counter(&self, name: &str) -> Result<Counter, NameError> {
        self.cluster().counter(name)
    }

    /// The layer below, for membership events, seeds, secrets and the commands of an operator. Its `leave` settles no session.
    pub fn cluster(&self) -> &ClusterHandle {
        &self.0.cluster
    }

    /// Announces a shutdown: the node is no longer ready, long polls return, work under its lease ends, and it hands the lease over.
    /// Calls still succeed, so that requests can drain. With take-over, the node hands its scopes over, and refers their movements to
    /// the new owners.
    pub fn begin_shutdown(&self) {
        self.advance(Stage::Draining);
    }

    /// Completes once a shutdown has begun, or the node has ended in another way.
    pub async fn stopping(&self) {
        tokio::select! {
            biased;
            _ = self.0.stage.wait_for(|stage| stage > Stage::Serving) => {}
            _ = self.cluster().ended() => {}
        }
    }

    /// The state of each part of the node.
    pub fn health(&self) -> Health {
        let meter = self.has_netting().then(|| self.meter());
        let store = self.store_status().map(StoreStatus::health);
        let netting = meter.map(|meter| meter.readiness.health(self.service()));
        Health::of(self.cluster().view(), self.cluster().issuance(IssuanceHealth::of), netting, meter, store)
    }

    /// Whether the node has caught up with its peers, so that a rollout may stop the next one.
    ///
    /// An outage of the database does not change this, since it would take all nodes out of service at once.
    pub fn is_ready(&self) -> bool {
        self.service().ready.is_none()
    }

    /// Why [`is_ready`](Self::is_ready) is false; none if it is true.
    #[doc(hidden)]
    pub fn rollout_problem(&self) -> Option<Problem> {
        self.service().ready
    }

    /// Why netting does not work on this node now; none if it does.
    pub fn netting_problem(&self) -> Option<&'static str> {
        self.service().netting.map(Problem::message)
    }

    /// Why this node cannot commit a payment now; none if it can. This is the check for a load balancer.
    ///
    /// Unlike [`netting_problem`](Self::netting_problem), it ignores frozen accounts and stopped credits, which all nodes report at once.
    pub fn commit_problem(&self) -> Option<&'static str> {
        self.service().commit.map(Problem::message)
    }

    fn service(&self) -> Service {
        service::judge(self.condition(), self.reachability().standing())
    }

    /// Gathers the facts that decide whether this node is in service.
    pub(super) fn condition(&self) -> Condition {
        let lacks_rows = self.cluster().issuance(|issuance| issuance.missing_rows() > 0).unwrap_or(false);
        let ledger =
            if self.has_netting() { self.meter().readiness.ledger() } else { service::Ledger::Absent };

        Condition {
            is_stopping: self.stage() > Stage::Serving,
            has_caught_up: !lacks_rows && self.cluster().has_caught_up(),
            holds_rollout: self.store_status().is_some_and(StoreStatus::holds_rollout),
            has_invalid_certificate: self.reachability().has_invalid_certificate(),
            ledger,
        }
    }

    /// All metrics, in the Prometheus text format. A service can append them to its own.
    pub fn metrics(&self) -> String {
        let cluster = self.cluster();
        let mut text = exposition::render(cluster.metrics().series());
        text.push_str(&exposition::folds_blocked(&cluster.folds_blocked_by()));
        text.push_str(&exposition::nodes_folded(cluster.nodes_folded()));

        text.extend(cluster.issuance(|issuance| exposition::render(issuance.series().into_iter())));
        text.extend(self.has_netting().then(|| self.meter().render(self.service())));
        text.extend(self.store_status().map(|store| store.health().render()));
        text.push_str(&exposition::token_files_invalid(self.meter().look().invalid_token_files.len()));
        text + &exposition::build_info()
    }

    /// Whether `[netting]` is enabled.
    pub fn has_netting(&self) -> bool {
        self.0.netting.is_some()
    }

    /// This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub fn meter(&self) -> &Meter {
        &self.0.meter
    }

    /// This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub fn reachability(&self) -> &Reachability {
        &self.meter().readiness.reachability
    }

    fn store_status(&self) -> Option<&StoreStatus> {
        self.0.has_store.then(|| &*self.meter().readiness.store)
    }

    pub(super) fn netting(&self) -> Result<Arc<Netting>, CallError> {
        let netting = self.0.netting.as_ref().ok_or(NettingError::Off)?;
        Ok(netting.upgrade().ok_or(NettingError::Departed)?)
    }

    pub(super) fn stage(&self) -> Stage {
        if self.cluster().shared.has_ended() { Stage::Closed } else { self.0.stage.get() }
    }

    pub(super) fn advance(&self, to: Stage) {
        debug_assert!(to > Stage::Serving, "a node only advances towards its end");

        // In this order, work under the lease has ended before another node can have the lease.
        self.0.stage.update(|stage| to.max(stage));
        self.cluster().shared.announce_stop();
    }
}

impl fmt::Debug for NodeHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeHandle").field("node_id", self.node_id()).finish_non_exhaustive()
    }
}
