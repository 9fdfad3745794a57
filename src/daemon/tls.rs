//! TLS for the admin server and for forwarding, with files that are read again while the node runs.
//!
//! Invariants: the certificate, the key and the CAs are replaced together, and only by a set that peers would accept.
//!
//! Absent: client certificates, since tokens identify callers; revocation lists.

mod files;

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_core::config::{Config, TlsConfig};
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::HTTP_FACT;
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tracing::{debug, info, warn};

use self::files::Loaded;
pub use self::files::TlsError;
use crate::endpoint::reached_at;
use crate::forward::{Client, Misrouted};

/// The same as for files of tokens.
const REREAD: Duration = Duration::from_secs(10);
/// The time between two checks of the certificate in use.
const RECHECK: Duration = Duration::from_secs(1);

/// Checks that the TLS files, if any, are usable, and that peers and clients would accept the certificate now.
///
/// # Errors
/// [`TlsError`] names the setting, and says what to do.
pub fn check(config: &Config, misrouted: Misrouted) -> Result<(), TlsError> {
    let Some(options) = &config.server.tls else { return Ok(()) };

    let loaded = Loaded::read(options, misrouted)?;
    loaded.verify(options, forwarded_to(config, misrouted))?;
    loaded.verify_issuer(options)
}

/// The address to which peers forward; none if they do not, or if it depends on a name that is not resolved yet.
fn forwarded_to(config: &Config, misrouted: Misrouted) -> Option<IpAddr> {
    let netting = config.netting.as_ref().filter(|_| misrouted == Misrouted::Forward)?;

    let listed = netting.nodes.get(config.cluster.node_id.as_ref()?).copied().flatten();
    let published = config.cluster.facts.get(HTTP_FACT).and_then(|address| address.parse().ok());
    let address = listed.or(published).unwrap_or_else(|| reached_at(config, config.server.bind_addr));
    Some(address.ip()).filter(|ip| !ip.is_unspecified())
}

/// The TLS state of one server.
pub(crate) struct Tls {
    options: TlsConfig,
    misrouted: Misrouted,
    address: Option<IpAddr>,
    current: Mutex<Loaded>,
    are_files_invalid: AtomicBool,
    handshakes_failed: AtomicU64,
}

impl Tls {
    /// None without TLS.
    pub(crate) fn load(config: &Config, misrouted: Misrouted) -> Result<Option<Self>, TlsError> {
        let Some(options) = &config.server.tls else { return Ok(None) };
        let loaded = Loaded::read(options, misrouted)?;
        let address = forwarded_to(config, misrouted);

        // Gossip and issuance need no certificate, so an expired one or a wrong clock must not keep the node down. With take-over,
        // however, the node would take scopes from peers that can serve them.
        let verified = match loaded.verify(options, address) {
            Err(why)
                if config.netting.as_ref().is_some_and(|netting| netting.takeover_after_ms.is_some()) =>
            {
                return Err(why);
            }
            // All nodes have the same CA, so none could serve the scopes better.
            verified => verified.and_then(|()| loaded.verify_issuer(options)),
        };
        if let Err(why) = &verified {
            warn!(%why, "clients and peers may refuse this node's certificate");
        }

        Ok(Some(Self {
            options: options.clone(),
            misrouted,
            address,
            current: Mutex::new(loaded),
            are_files_invalid: AtomicBool::new(verified.is_err()),
            handshakes_failed: AtomicU64::new(0),
        }))
    }

    /// Performs the server's side of a handshake. The caller limits its time.
    pub(crate) async fn accept(&self, stream: TcpStream) -> Option<TlsStream<TcpStream>> {
        // With Nagle's algorithm, the first response would wait until the session tickets are acknowledged.
        stream.set_nodelay(true).ok()?;
        let peer = stream.peer_addr().ok()?;

        let acceptor = self.current().acceptor.clone();
        match acceptor.accept(stream).await {
            Ok(stream) => Some(stream),
            Err(why) => {
                // Anybody can cause this, so it must not fill the log.
                debug!(%peer, %why, "a TLS handshake failed");
                self.handshakes_failed.fetch_add(1, Ordering::Relaxed);
                None
            }
        }
    }

    /// The client for forwarding. New files bring a new pool, so no connection outlasts the trust in its CA.
    pub(crate) fn client(&self) -> Client {
        self.current().client.clone()
    }

    /// Reads the files again and again, for ever.
    pub(crate) async fn follow_files(self: &Arc<Self>) {
        let mut reported = None;
        loop {
            tokio::time::sleep(REREAD).await;

            // A volume that hangs must not hold up other tasks.
            let tls = Arc::clone(self);
            let Ok(reloaded) = tokio::task::spawn_blocking(move || tls.reload()).await else { continue };

            let problem = reloaded.err();
            self.are_files_invalid.store(problem.is_some(), Ordering::Relaxed);
            if let Some(why) = &problem
                && problem != reported
            {
                warn!(%why, "the TLS files are invalid; the node keeps the certificate and the CAs that it has");
            }
            reported = problem;
        }
    }

    /// Tells take-over for ever whether the certificate in use still passes the check that it passed at the start.
    ///
    /// Peers notice an expired certificate only if they forward, and remove its node only with a majority.
    pub(crate) async fn watch_certificate(&self, node: &NodeHandle) {
        if node.reachability().boot().is_none() {
            return std::future::pending().await;
        }

        let mut was_invalid = false;
        loop {
            tokio::time::sleep(RECHECK).await;

            let problem = self.current().verify(&self.options, self.address).err();
            node.reachability().set_certificate_invalid(problem.is_some());

            match (&problem, was_invalid) {
                (Some(why), false) => {
                    warn!(%why, "this node gives up its scopes until it has a valid certificate")
                }
                (None, true) => info!("the certificate is valid again"),
                (Some(_), true) | (None, false) => {}
            }
            was_invalid = problem.is_some();
        }
    }

    fn reload(&self) -> Result<(), TlsError> {
        let loaded = Loaded::read(&self.options, self.misrouted)?;
        loaded.verify(&self.options, self.address)?;

        // Once the CA in use has expired, refusing a renewed certificate from it would only stop forwarding as well.
        let issuer = loaded.verify_issuer(&self.options);
        if issuer.is_err() && self.current().verify_issuer(&self.options).is_ok() {
            return issuer;
        }

        // Replacing an equal set would discard pooled connections and resumable sessions.
        if !self.current().has_certificates_of(&loaded) {
            *self.current() = loaded;
            info!("the TLS files have changed, and new connections use them");
        }
        issuer
    }

    /// Prometheus text, to append to the node's.
    pub(crate) fn metrics(&self) -> String {
        let expiry_s = *self.current().validity_s.end();
        let invalid = u64::from(self.are_files_invalid.load(Ordering::Relaxed));
        let failed = self.handshakes_failed.load(Ordering::Relaxed);

        let mut metrics = vec![
            ("expiry_timestamp_seconds", "gauge", "When the certificate in use expires.", expiry_s),
            ("files_invalid", "gauge", "1 if the TLS files were invalid when last read.", invalid),
            ("handshakes_failed_total", "counter", "Incoming TLS handshakes that failed.", failed),
        ];
        if let Some(expiry_s) = self.current().issuer_expiry_s() {
            metrics.push((
                "ca_expiry_timestamp_seconds",
                "gauge",
                "When the CA of that certificate expires.",
                expiry_s,
            ));
        }

        let texts = metrics.into_iter().map(|(name, kind, help, value)| {
            let name = format!("firedrill_tls_{name}");
            format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n")
        });
        texts.collect()
    }

    fn current(&self) -> MutexGuard<'_, Loaded> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
