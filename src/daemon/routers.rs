//! The routes of `firedrilld`, as axum routers that a service can merge into its own, or nest under a prefix.
//!
//! ```no_run
//! # fn app(node: &firedrill_daemon::NodeHandle, config: &firedrill_core::config::Config)
//! # -> Result<axum::Router, Box<dyn std::error::Error>> {
//! use firedrill_daemon::routers::{self, Authentication, Misrouted};
//!
//! let tokens = Authentication::tokens(&config.server)?;
//! let app = axum::Router::new()
//!     .merge(routers::health(node))
//!     .merge(routers::metrics(node))
//!     .nest("/admin", routers::admin(node, tokens, Misrouted::Refuse));
//! # Ok(app)
//! # }
//! ```
//!
//! Absent: TLS, and limits on connections and on slow clients. Those belong to the service's server.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use firedrill_core::config::ServerConfig;
use firedrill_runtime::node::CallError;
use firedrill_runtime::{LinesError, NodeHandle};

use crate::access::{Access, Credentials, Tokens};
use crate::admin::{api_routes, health_routes, metrics_routes};
pub use crate::forward::Misrouted;
use crate::netting::Refusal;

/// `/health`, `/health/ready`, `/health/commit` and `/health/netting`. They check no token, whatever `server.open_health` says, so
/// `/health` has details only with `health.detailed`.
pub fn health<S>(node: &NodeHandle) -> Router<S> {
    health_routes().into_router(node, Misrouted::Refuse)
}

/// `/metrics`. It checks no token, whatever `server.open_metrics` says.
pub fn metrics<S>(node: &NodeHandle) -> Router<S> {
    metrics_routes().into_router(node, Misrouted::Refuse)
}

/// All other routes. They move money and stop the issuance, so there is no default for `authentication`.
///
/// # Panics
/// With [`Authentication::tokens`], outside a tokio runtime.
pub fn admin<S: Clone + Send + Sync + 'static>(
    node: &NodeHandle,
    authentication: Authentication,
    misrouted: Misrouted,
) -> Router<S> {
    let router = api_routes().into_router(node, misrouted);
    let Some(access) = authentication.0.map(Arc::new) else { return router };

    tokio::spawn(follow_token_files(node.clone(), Arc::clone(&access)));
    router.route_layer(from_fn_with_state(access, check))
}

/// The response that the admin API gives for an error: its status, and JSON with `code`, `error` and `hint`.
pub fn error_response(error: CallError) -> Response {
    Refusal::from(error).into_response()
}

/// Who may use the [`admin`] router.
#[derive(Debug)]
pub struct Authentication(Option<Access>);

impl Authentication {
    /// Requires the bearer tokens of `[server]`, and checks `Host` and `Origin`, as `firedrilld` does. Token files are read again
    /// while the node runs.
    ///
    /// # Errors
    /// [`AuthenticationError`] if there is no token, or a file of tokens cannot be used.
    pub fn tokens(server: &ServerConfig) -> Result<Self, AuthenticationError> {
        let tokens = Tokens::load(server)?.ok_or(AuthenticationError::NoTokens)?;
        Ok(Self(Some(Access::new(server, Credentials::Configured(tokens), &[]))))
    }

    /// Checks nothing. The service has to put its own authentication in front of the router.
    pub const fn left_to_service() -> Self {
        Self(None)
    }
}

/// Why the tokens of `[server]` cannot protect the admin API.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AuthenticationError {
    /// The configuration has none.
    #[error("[server] has no tokens for the admin API: set write_tokens, read_tokens, or a file of either")]
    NoTokens,
    /// A file of tokens cannot be used.
    #[error(transparent)]
    File(#[from] LinesError),
}

async fn follow_token_files(node: NodeHandle, access: Arc<Access>) {
    tokio::select! {
        biased;
        _ = node.cluster().ended() => {}
        () = access.follow_files(&node) => {}
    }
}

async fn check(State(access): State<Arc<Access>>, request: Request, next: Next) -> Response {
    let (head, body) = request.into_parts();

    match access.check(&head) {
        Ok(_) => next.run(Request::from_parts(head, body)).await,
        Err(rejection) => rejection.into_response(),
    }
}
