//! A complete node: membership, counters, issuance and netting, on stores that it verifies.
//!
//! `firedrill_daemon::open` starts one on SQLite or PostgreSQL, and `firedrill_sim_node` inside a turmoil test. A service keeps the
//! [`Node`] until it shuts down, and gives a [`NodeHandle`] to everything else.
//!
//! Invariant: dropping the future of a call only hangs up. The call is completed, and repeating it with the same key shows its result.
//!
//! Absent: databases and HTTP.

#[doc(hidden)]
pub mod backend;
mod books;
mod commits;
mod ending;
mod error;
mod exposition;
mod feed;
mod handle;
mod health;
mod issuance;
mod meter;
mod reachability;
mod readiness;
mod series;
mod sessions;
mod store_calls;
mod takeover;
mod transfers;
mod verify;

use std::convert::Infallible;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Config, LedgerId, NettingConfig, Secret};
use firedrill_core::endpoint::Endpoint;
pub use firedrill_core::issuance::window::{Epoch, Window};
pub use firedrill_core::netting::error::NettingError;
pub use firedrill_core::netting::machine::SweepReport;
pub use firedrill_core::netting::movement::{Leg, Movement};
pub use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
pub use firedrill_core::netting::store::{
    Accounts, Balance, Balances, Journal, Line, Outcome, Reason, Report, SettledSession, Unsettled,
};
use firedrill_core::node::Recovered;
use firedrill_core::rng::Seed;
use firedrill_core::time::Now;
use tokio::task::JoinSet;
use tracing::{info, warn};

use self::backend::Stores;
pub use self::books::{Reconciled, Statement, StatementQuery};
pub use self::error::{CallError, Retry};
pub use self::feed::{Cursor, Settlements};
pub use self::handle::NodeHandle;
use self::handle::{Netting, Stage};
pub use self::health::Health;
pub use self::issuance::{AuditFailure, AuditReport, HeldLease, LeaseStatus};
use self::meter::{Meter, Metered, Watch};
use self::readiness::Probe;
pub use self::sessions::{HTTP_FACT, MovementStatus, Owner, Recorded, Settlement};
pub use self::takeover::Evictions;
use self::takeover::Heartbeats;
pub use self::transfers::{Transfer, Transferred};
use self::verify::Verifier;
use self::verify::settings::prepare_credits;
use crate::task::inherit;
use crate::{Clock, Cluster, Departure, Driver, Ledger, Net, Observer, StartError, resolve_advertised};

/// How long a shutdown waits for its sessions to make progress. Those that remain are orphans.
pub const SETTLE_LIMIT: Duration = Duration::from_secs(5);

/// A running node and its tasks. It dereferences to its [`NodeHandle`].
///
/// End it with [`shutdown`](Self::shutdown). Dropping it is a crash: no money is lost, and the next start settles its open sessions.
#[must_use = "dropping a node stops it"]
pub struct Node {
    handle: NodeHandle,
    cluster: Cluster,
    netting: Option<Arc<Netting>>,
    verifier: Verifier,
    maintenance: JoinSet<Infallible>,
    heartbeats: Option<Heartbeats>,
    settle_max: Duration,
}

impl Node {
    /// Starts a node on these parts. This serves `firedrill-daemon` and `firedrill-sim-node`, and may change.
    #[doc(hidden)]
    pub async fn start(
        config: &Config,
        net: impl Net,
        clock: impl Clock,
        seed: Seed,
        stores: Stores,
    ) -> Result<Self, StartError> {
        Self::start_with(config, net, clock, seed, stores, (), Endpoint::new).await
    }

    /// Like [`start`](Self::start), with an observer, and with `boot` as in [`Driver::bind_with`]. This serves `firedrill-drills`.
    #[doc(hidden)]
    pub async fn start_with(
        config: &Config,
        net: impl Net,
        clock: impl Clock,
        seed: Seed,
        mut stores: Stores,
        observer: impl Observer,
        boot: impl FnOnce(&Config, Seed, Recovered, Now) -> Endpoint,
    ) -> Result<Self, StartError> {
        let has_peers = config.netting.as_ref().is_some_and(|netting| netting.nodes.len() > 1);
        if has_peers && stores.ledger.as_ref().is_some_and(|ledger| !ledger.is_shared()) {
            return Err(StartError::LedgerNotShared);
        }

        let mut config = config.clone();
        resolve_advertised(&net, &mut config.cluster).await?;
        prepare_credits(&config, &mut stores).await.map_err(StartError::Store)?;
        let boot_id = seed.fork("takeover").rng().u64();
        let mut verifier = Verifier::new(&mut config, &stores, boot_id);

        let meter = Arc::new(Meter::of(&config));
        let netting = config.netting.as_ref().zip(stores.ledger).map(|(netting, backend)| {
            let choice = verifier.choice.clone();
            let metered = Metered { ledger: Arc::clone(&backend), meter: Arc::clone(&meter), choice };
            Arc::new(Netting { addresses: netting.nodes.clone(), ledger: Arc::new(metered), backend })
        });
        let ledger: Option<Arc<dyn Ledger>> = netting.as_ref().map(|netting| Arc::clone(&netting.ledger));

        let observer = Watch { meter: Arc::clone(&meter), next: observer };
        let driver = Driver { net, clock, seed, observer, store: stores.rows, ledger };
        let cluster = Cluster::spawn(driver.bind_with(&for_driver(&config), boot).await?);
        verifier.start(&config, &cluster, &meter.readiness.store).await;
        log_start(&config, &cluster, meter.readiness.store.ledger_id());

        let handle = NodeHandle::new(&config, cluster.handle().clone(), netting.as_ref(), meter);
        let mut maintenance = JoinSet::new();
        maintenance.spawn(inherit(maintain(handle.clone())));

        let settle_max_ms = config.netting.as_ref().map(|netting| netting.shutdown_settle_max_ms);
        let settle_max =
            Duration::from_millis(settle_max_ms.unwrap_or(NettingConfig::SHUTDOWN_SETTLE_MAX_MS));

        let mut heartbeats = None;
        if let (Some(setup), Some(netting), Some(config)) = (stores.takeover, &netting, config.netting) {
            let ledger = Arc::clone(&netting.backend);
            heartbeats = Some(Heartbeats::start(handle.clone(), ledger, config.placement, boot_id, setup));
        }

        Ok(Self { handle, cluster, netting, verifier, maintenance, heartbeats, settle_max })
    }

    /// A handle for request handlers and tasks.
    pub fn handle(&self) -> NodeHandle {
        self.handle.clone()
    }

    /// Awaits calls in flight and settles this node's sessions, until [`SETTLE_LIMIT`] passes without progress, and for at most
    /// `netting.shutdown_settle_max_ms`. Then it leaves the cluster, and closes the stores. With take-over, it first hands its
    /// scopes over, for at most two more seconds.
    ///
    /// Drain your requests first: from now on, calls that move money fail with `NODE.DEPARTED`.
    pub async fn shutdown(self) -> Departure {
        self.shutdown_unless(std::future::pending()).await
    }

    /// Like [`shutdown`](Self::shutdown), but stops settling once `hurry` completes, as on a second signal.
    pub async fn shutdown_unless(mut self, hurry: impl Future<Output = ()>) -> Departure {
        self.handle.advance(Stage::Closed);
        self.maintenance.shutdown().await;
        if let Some(heartbeats) = self.heartbeats.take() {
            heartbeats.finish().await;
        }

        tokio::select! {
            biased;
            () = ending::settle_all(&self.cluster, self.handle.meter(), self.settle_max) => {}
            () = hurry => warn!("settling was cut short: unsettled sessions are left as orphans"),
        }
        self.verifier.finish().await;

        // Without a member in view, the frames that were not written were for addresses where nobody answers.
        let is_alone = self.cluster.members().len() <= 1;
        let how = self.cluster.leave().await;
        match how {
            Departure::Flushed => info!("departed"),
            Departure::OutOfTime if is_alone => info!("left the cluster; there was no member to inform"),
            Departure::OutOfTime | Departure::Cut => warn!(
                ?how,
                "left the cluster, but not every farewell was written: a peer that is up drops this node after its suspicion timeout"
            ),
        }

        self.verifier.stop().await;
        if let Some(netting) = self.netting {
            netting.backend.close().await;
        }
        how
    }
}

impl Deref for Node {
    type Target = NodeHandle;

    fn deref(&self) -> &NodeHandle {
        &self.handle
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Node").field(&self.handle).finish()
    }
}

async fn maintain(node: NodeHandle) -> Infallible {
    let Ok(netting) = node.netting() else { std::future::pending::<!>().await };

    tokio::select! {
        biased;
        never = netting.backend.maintain(node.meter()) => never,
        never = Probe::run(&*netting.backend, node.meter()) => never,
        never = node.meter().readiness.commits.watch(&*netting.backend) => never,
    }
}

fn log_start(config: &Config, cluster: &Cluster, ledger_id: Option<LedgerId>) {
    let store = &config.store.url;

    cluster.issuance(|issuance| {
        let rows = issuance.spine().durable_rows();
        let fold = issuance.spine().fold();
        let (epoch, holder) = fold.lease.as_ref().map(|lease| (lease.epoch.0, lease.holder.as_str())).unzip();
        let tip = fold.tip.map(|tip| tip.0);
        info!(%store, rows, epoch, holder, tip, "issuance: rows found in the store");

        let first = &issuance.config().issuer;
        if rows == 0 && first != issuance.id() {
            info!(issuer = %first, "issuance: there are no rows yet: this node waits for the first issuer");
        }
    });

    if let Some(netting) = &config.netting {
        let ledger_id = ledger_id.map(tracing::field::display);
        info!(%store, ledger_id, nodes = netting.nodes.len(), "netting: this node accepts movements for its scopes");
    }
}

/// The configuration without the keys that a complete node deals with, which its driver would report as unused.
fn for_driver(config: &Config) -> Config {
    let mut cluster = config.cluster.clone();
    if let Some(file) = &cluster.secrets_file {
        let is_pipe = std::fs::metadata(file).is_ok_and(|file| !file.is_file());
        if is_pipe && !cluster.secret.is_empty() {
            // It was read with the settings, and cannot be read twice.
            cluster.secrets_file = None;
        } else {
            cluster.secret = Secret::new("");
            cluster.accepted_secrets.clear();
        }
    }

    let mut for_driver = Config::from(cluster);
    for_driver.issuance = config.issuance.clone();
    for_driver.netting = config.netting.clone();
    if let Some(netting) = &mut for_driver.netting {
        netting.takeover_after_ms = None;
        netting.shutdown_settle_max_ms = NettingConfig::SHUTDOWN_SETTLE_MAX_MS;
        netting.archive = None;
    }
    for_driver
}
