//! The one constructor of a node on real sockets and durable stores.

use firedrill_core::config::Config;
use firedrill_core::netting::takeover::Probing;
use firedrill_runtime::node::backend::random_seed;
use firedrill_runtime::{Node, StartError, SystemClock, TokioNet};
use tracing::warn;

use crate::{database_url, settings, store};

/// Opens the store of `[store] url`, and starts a complete node on it. `firedrilld` starts through this call, too.
///
/// The node checks `store.secret` and the settings that its ledger keeps, verifies its store while it runs, and applies
/// `[netting.archive]`. It listens only for its peers: `[server]` matters to [`routers`](crate::routers).
///
/// # Errors
/// [`StartError`] says what failed and what to do. Nothing has reached a peer. The `tls_` keys of `[server]` are an error, because the
/// [`routers`](crate::routers) cannot honour them.
///
/// # Panics
/// Outside a tokio runtime that has its time and I/O drivers enabled.
pub async fn open(config: &Config) -> Result<Node, StartError> {
    if config.server.tls.is_some() {
        return Err(StartError::TlsNotServed);
    }
    if config.server.idle_timeout_ms != Config::default().server.idle_timeout_ms {
        warn!(
            "server.idle_timeout_ms has no effect on an embedded node: configure the service's own server instead"
        );
    }
    start(config, Probing::None).await
}

/// Starts the node, and leaves `[server]` and the probes to the caller.
pub(crate) async fn start(config: &Config, probing: Probing) -> Result<Node, StartError> {
    if !config.cluster.enabled {
        return Err(StartError::Disabled);
    }

    // An invalid URL fails below, with the same words.
    for note in settings::notes(config).into_iter().chain(database_url::check(config).unwrap_or_default()) {
        warn!("{note}");
    }

    let mut stores = store::open(config).await.map_err(StartError::Store)?;
    if let Some(setup) = &mut stores.takeover {
        setup.probing = probing;
    }
    Node::start(config, TokioNet, SystemClock::new(), random_seed()?, stores).await
}
