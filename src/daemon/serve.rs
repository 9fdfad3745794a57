//! The life of the process: listen, serve, drain, leave.
//!
//! The order matters. Both ports are taken before the node sends anything, so peers do not see a failed start. On
//! shutdown the node hands over its lease and scopes, the requests drain, the netting's sessions are settled, and then
//! the node leaves: so an increment that was answered is in the farewell, and a movement that was accepted is posted.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::facts::FactsTooLong;
use firedrill_core::netting::takeover::Probing;
use firedrill_runtime::node::HTTP_FACT;
pub use firedrill_runtime::node::SETTLE_LIMIT;
use firedrill_runtime::{Departure, StartError, TokioNet, refusal, resolve_advertised};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::access::{Access, Credentials, OwnToken, Tokens};
use crate::connections::{Server, listen};
use crate::forward::Misrouted;
use crate::tls::{Tls, TlsError};
use crate::{admin, endpoint, open};

/// How long running requests may take once shutdown has begun; then they are cut off.
pub const DRAIN_LIMIT: Duration = Duration::from_secs(5);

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
    /// A TLS setting or its file cannot be used.
    #[error(transparent)]
    Tls(TlsError),
    /// The node cannot tell its peers that it serves TLS.
    #[error("cluster.facts, with the address of the TLS server, {0}; remove a fact")]
    Facts(FactsTooLong),
}

/// Runs a node with its admin server until a signal, then stops gracefully. `tokens` are those of `config`.
///
/// # Errors
/// [`ServeError`]; on a failed start nothing has reached a peer.
pub async fn serve(config: &Config, tokens: Option<Tokens>, misrouted: Misrouted) -> Result<(), ServeError> {
    for note in tokens.iter().flat_map(Tokens::notes) {
        warn!("{note}");
    }
    let credentials = match tokens {
        Some(tokens) => Credentials::Configured(tokens),
        None => Credentials::Own(Box::new(OwnToken::publish(config).map_err(StartError::Store)?)),
    };

    let mut signals = Signals::install().map_err(ServeError::Signals)?;
    let addr = config.server.bind_addr;
    let in_admin = |source| ServeError::Admin { addr, source };
    let listener = listen(addr).map_err(in_admin)?;
    let admin_addr = listener.local_addr().map_err(in_admin)?;

    let mut config = config.clone();
    resolve_advertised(&TokioNet, &mut config.cluster).await?;
    let tls = Tls::load(&config, misrouted).map_err(ServeError::Tls)?.map(Arc::new);
    let published = endpoint::reached_at(&config, admin_addr);
    config.cluster.facts = match tls {
        Some(_) => endpoint::tls_facts(&config.cluster.facts, published).map_err(ServeError::Facts)?,
        None => config.cluster.facts.clone().or_with(HTTP_FACT, published.to_string()),
    };

    let probing = if misrouted == Misrouted::Forward { Probing::SendsAndAnswers } else { Probing::Answers };
    let node = open::start(&config, probing).await?;
    let cluster_addr = node.cluster().local_addr();
    // Tests and supervisors read the addresses from this line.
    info!(node_id = %node.node_id(), %cluster_addr, %admin_addr, "listening");

    let routes = admin::routes();
    let access = Access::new(&config.server, credentials, &routes.open);
    let router = admin::with_fallbacks(routes.into_router(&node, misrouted));
    let (stop, stopping) = watch::channel(false);
    let idle_timeout = Duration::from_millis(config.server.idle_timeout_ms);
    let server = Server { access, router, misrouted, idle_timeout, node: node.handle(), tls };
    let mut server = pin!(Arc::new(server).serve(listener, stopping));

    tokio::select! {
        biased;
        signal = signals.next() => info!(signal, "stopping: requests drain, then the node leaves"),
        () = &mut server => return Err(ServeError::ServerEnded),
        how = node.cluster().ended() => return Err(ServeError::NodeEnded(how)),
    }

    node.begin_shutdown();
    stop.send_replace(true);
    tokio::select! {
        biased;
        () = &mut server => {}
        signal = signals.next() => warn!(signal, "draining was cut short"),
        () = tokio::time::sleep(DRAIN_LIMIT) => warn!(limit = ?DRAIN_LIMIT, "closing requests that are still running"),
    }

    node.shutdown_unless(async { _ = signals.next().await }).await;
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
