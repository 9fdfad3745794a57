//! The pool of connections to owners.
//!
//! Invariant: a client speaks either plain HTTP or TLS for its whole life, so nothing can make it fall back.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::BoxError;
use axum::body::Body;
use axum::extract::Request;
use axum::http::Uri;
use hyper_rustls::{
    DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, MaybeHttpsStream, ResolveServerName,
};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{self, ResponseFuture};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tower_service::Service;

/// Includes the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Shorter than the owner keeps an idle connection: a request must not cross its close.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Clones share their connections.
#[derive(Clone)]
pub(crate) struct Client {
    connector: Connector,
    pool: legacy::Client<Connector, Body>,
}

impl Client {
    /// Refuses `https` URLs.
    pub(super) fn plain() -> Self {
        Self::new(Connector::Plain(tcp()))
    }

    /// Refuses `http` URLs. A certificate must have `peer_name`, or without one the IP address of the URL.
    pub(crate) fn tls(config: ClientConfig, peer_name: Option<ServerName<'static>>) -> Self {
        let names: Arc<dyn ResolveServerName + Send + Sync> = match peer_name {
            Some(name) => Arc::new(FixedServerNameResolver::new(name)),
            None => Arc::new(DefaultServerNameResolver::default()),
        };

        let mut tcp = tcp();
        tcp.enforce_http(false);

        let force_https = true;
        Self::new(Connector::Tls(HttpsConnector::new(tcp, config, force_https, names)))
    }

    fn new(connector: Connector) -> Self {
        let mut builder = legacy::Client::builder(TokioExecutor::new());
        let pool =
            builder.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT).build(connector.clone());
        Self { connector, pool }
    }

    /// A client with the same settings, which opens a new connection for each request.
    pub(super) fn unpooled(&self) -> Self {
        let connector = self.connector.clone();
        let pool =
            legacy::Client::builder(TokioExecutor::new()).pool_max_idle_per_host(0).build(connector.clone());
        Self { connector, pool }
    }

    pub(super) fn request(&self, request: Request) -> ResponseFuture {
        self.pool.request(request)
    }
}

/// The TLS error that caused a failure, if one did.
pub(super) fn tls_cause<'a>(mut error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    loop {
        if let Some(cause) = error.downcast_ref() {
            return Some(cause);
        }

        // The `source` of an I/O error skips the error that it wraps.
        error = match error.downcast_ref::<io::Error>() {
            Some(wrapper) => wrapper.get_ref()?,
            None => error.source()?,
        };
    }
}

fn tcp() -> HttpConnector {
    let mut connector = HttpConnector::new();
    connector.set_nodelay(true);
    connector
}

#[derive(Clone)]
enum Connector {
    Plain(HttpConnector),
    Tls(HttpsConnector<HttpConnector>),
}

impl Service<Uri> for Connector {
    type Response = MaybeHttpsStream<TokioIo<TcpStream>>;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, BoxError>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        match self {
            Self::Plain(connector) => connector.poll_ready(context).map_err(BoxError::from),
            Self::Tls(connector) => connector.poll_ready(context),
        }
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        match self {
            Self::Plain(connector) => {
                let connecting = timeout(CONNECT_TIMEOUT, connector.call(uri));
                Box::pin(async { Ok(MaybeHttpsStream::Http(connecting.await??)) })
            }
            Self::Tls(connector) => {
                let connecting = timeout(CONNECT_TIMEOUT, connector.call(uri));
                Box::pin(async { connecting.await? })
            }
        }
    }
}
