//! The life of the process: listen, serve, drain, leave.
//!
//! The order matters. Both ports are taken before the node sends anything, so peers do not see a failed start. On
//! shutdown the requests drain first, then the netting's sessions are settled, and then the node leaves: so an
//! increment that was answered is in the farewell, and a movement that was accepted is posted.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use firedrill_core::config::{Config, Secret};
use firedrill_runtime::{Cluster, Departure, StartError, TokioNet, refusal, resolve_advertised};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tracing::{info, warn};

use crate::access::{Access, Tokens};
use crate::admin::{self, Admin};
use crate::connections::Server;
use crate::netting::{Meter, Metered, Netting, Watch, inspect, retain, settle_all};
use crate::readiness::Probe;
use crate::store::Stores;
use crate::verify::Verifier;

/// How long running requests may take once shutdown has begun; then they are cut off.
pub const DRAIN_LIMIT: Duration = Duration::from_secs(5);

/// How long the netting's sessions may take to settle at shutdown; sessions that remain are orphans.
pub const SETTLE_LIMIT: Duration = Duration::from_secs(5);

/// The fact that says where a node's admin server is.
pub(crate) const HTTP: &str = "http";

/// Why the node did not start, or stopped unexpectedly.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// The cluster side did not start.
    #[error(transparent)]
    Cluster(#[from] StartError),
    /// The admin server could not listen.
    #[error("cannot listen on [server] bind_addr {addr}: {}", refusal::listening(source))]
    Admin {
        /// Where.
        addr: SocketAddr,
        /// What the operating system said.
        source: io::Error,
    },
    /// The admin server stopped unexpectedly.
    #[error("the admin server stopped unexpectedly; its log says why")]
    ServerEnded,
    /// The handlers for signals could not be installed.
    #[error("cannot listen for SIGTERM, SIGINT and SIGHUP: {0}")]
    Signals(io::Error),
    /// The node stopped unexpectedly.
    #[error("the cluster node stopped unexpectedly ({0:?}); its log says why")]
    NodeEnded(Departure),
}

/// Where others reach the admin server: behind a wildcard, it is at the address that peers dial.
fn reached_at(config: &Config, admin: SocketAddr) -> SocketAddr {
    let ip = if admin.ip().is_unspecified() { config.cluster.advertised().ip() } else { admin.ip() };
    SocketAddr::new(ip, admin.port())
}

/// The configuration without the keys that this package has dealt with, which the runtime would report as unused.
fn for_runtime(config: &Config) -> Config {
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

    let mut netting = config.netting.clone();
    if let Some(netting) = &mut netting {
        netting.archive = None;
    }

    Config { cluster, issuance: config.issuance.clone(), netting, ..Config::default() }
}

/// Runs a node with its admin server until a signal, then stops gracefully. `tokens` are those of `config`.
///
/// # Errors
/// [`ServeError`]; on a failed start nothing has reached a peer.
pub async fn serve(config: &Config, tokens: Option<Tokens>) -> Result<(), ServeError> {
    let mut signals = Signals::install().map_err(ServeError::Signals)?;
    let addr = config.server.bind_addr;
    let in_admin = |source| ServeError::Admin { addr, source };
    let listener = TcpListener::bind(addr).await.map_err(in_admin)?;
    let admin_addr = listener.local_addr().map_err(in_admin)?;
    let mut config = config.clone();
    resolve_advertised(&TokioNet, &mut config.cluster).await?;
    config.cluster.facts =
        config.cluster.facts.clone().or_with(HTTP, reached_at(&config, admin_addr).to_string());
    let stores = Stores::open(&config).await.map_err(StartError::Store)?;
    let mut verifier = Verifier::new(&mut config, &stores);
    let config = &config;
    let Stores { rows, ledger, .. } = stores;
    let meter = Arc::new(Meter::of(config));
    let metered = ledger.as_ref().map(|ledger| {
        let (ledger, meter) = (Arc::clone(ledger), Arc::clone(&meter));
        Arc::new(Metered { ledger, meter }) as Arc<dyn firedrill_runtime::Ledger>
    });
    let watch = Watch(Arc::clone(&meter));
    let cluster = Cluster::start_watched(&for_runtime(config), rows, metered.clone(), watch).await?;
    verifier.start(config, &cluster, &meter.readiness.store).await;
    let netting = config.netting.as_ref().zip(metered).zip(ledger.clone());
    let netting = netting.map(|((netting, ledger), store)| Netting {
        nodes: Arc::new(netting.nodes.clone()),
        ledger,
        meter: Arc::clone(&meter),
        store,
    });
    let cluster_addr = cluster.local_addr();
    // Tests and supervisors read the addresses from this line.
    info!(node_id = %cluster.node_id(), %cluster_addr, %admin_addr, "listening");
    cluster.issuance(|issuance| {
        let (rows, fold) = (issuance.spine().durable_rows(), issuance.spine().fold());
        let (epoch, holder) = fold.lease.as_ref().map(|lease| (lease.epoch.0, lease.holder.as_str())).unzip();
        let tip = fold.tip.map(|tip| tip.0);
        info!(store = %config.store.url, rows, epoch, holder, tip, "issuance: rows found in the store");
        let first = &issuance.config().issuer;
        if rows == 0 && first != issuance.id() {
            info!(issuer = %first, "issuance: there are no rows yet: this node waits for the first issuer");
        }
    });
    if let Some(Netting { nodes, .. }) = &netting {
        info!(store = %config.store.url, nodes = nodes.len(), "netting: this node accepts movements for its scopes");
    }

    let (stop, stopping) = watch::channel(false);
    let admin = Admin {
        cluster: cluster.handle().clone(),
        stopping: stopping.clone(),
        netting,
        auditing: Arc::new(Semaphore::new(1)),
    };
    let routes = admin::routes();
    let access = Access::new(&config.server, tokens, &routes.open);
    let has_store = config.issuance.is_some() || config.netting.is_some();
    let store_status = has_store.then(|| Arc::clone(&meter.readiness.store));
    let router = admin::router(routes, admin).layer(Extension(store_status));
    let server = Arc::new(Server { access, router });
    let mut server = pin!(server.serve(listener, stopping));
    tokio::select! {
        biased;
        signal = signals.next() => info!(signal, "stopping: requests drain, then the node leaves"),
        () = &mut server => return Err(ServeError::ServerEnded),
        how = cluster.ended() => return Err(ServeError::NodeEnded(how)),
        never = inspect(ledger.as_deref(), &meter) => match never {},
        never = retain(config, ledger.as_deref(), &meter) => match never {},
        never = Probe::run(ledger.as_deref(), &meter) => match never {},
    }
    stop.send_replace(true);
    tokio::select! {
        biased;
        () = &mut server => {}
        signal = signals.next() => warn!(signal, "draining was cut short"),
        () = tokio::time::sleep(DRAIN_LIMIT) => warn!(limit = ?DRAIN_LIMIT, "closing requests that are still running"),
    }
    if ledger.is_some() {
        tokio::select! {
            biased;
            () = settle_all(&cluster, &meter, SETTLE_LIMIT) => {}
            signal = signals.next() => warn!(signal, "settling was cut short: unsettled sessions are left as orphans"),
        }
    }
    verifier.finish().await;
    // Nobody is in view, so there is nobody to inform: the frames that were not written were for addresses where
    // nobody answers.
    let alone = cluster.members().len() <= 1;
    match cluster.leave().await {
        Departure::Flushed => info!("departed"),
        Departure::OutOfTime if alone => info!("left the cluster; there was no member to inform"),
        how @ (Departure::OutOfTime | Departure::Cut) => {
            warn!(
                ?how,
                "left the cluster, but not every farewell was written: a peer that is up drops this node after its suspicion timeout"
            );
        }
    }
    verifier.stop().await;
    if let Some(ledger) = ledger {
        ledger.close().await;
    }
    Ok(())
}

/// SIGTERM, SIGINT and SIGHUP, which all end the node gracefully.
#[cfg(unix)]
struct Signals {
    terminate: tokio::signal::unix::Signal,
    interrupt: tokio::signal::unix::Signal,
    /// None under `nohup`, whose purpose is to outlive the terminal.
    hangup: Option<tokio::signal::unix::Signal>,
}

#[cfg(unix)]
impl Signals {
    fn install() -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        // Listening for the signal would undo that it is ignored.
        let hangup = (!ignores_hangup()).then(|| signal(SignalKind::hangup())).transpose()?;
        let (terminate, interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        Ok(Self { terminate, interrupt, hangup })
    }

    /// The name of the next signal.
    async fn next(&mut self) -> &'static str {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            _ = hangup => "SIGHUP",
        }
    }
}

/// Whether this process was started to ignore SIGHUP. Only Linux reports this without unsafe code; elsewhere, use
/// `setsid` instead of `nohup`.
#[cfg(unix)]
fn ignores_hangup() -> bool {
    const SIGHUP: u64 = 1;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    ignored.is_some_and(|mask| mask & (1 << (SIGHUP - 1)) != 0)
}

/// Ctrl-C.
#[cfg(not(unix))]
struct Signals;

#[cfg(not(unix))]
impl Signals {
    fn install() -> io::Result<Self> {
        Ok(Self)
    }

    /// The name of the next signal.
    async fn next(&mut self) -> &'static str {
        match tokio::signal::ctrl_c().await {
            Ok(()) => "Ctrl-C",
            // No handler: wait for the supervisor to end the process.
            Err(_) => std::future::pending().await,
        }
    }
}
