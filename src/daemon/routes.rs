//! A router that knows its routes, so that a test can compare the server's document with them.

use axum::Router;
use axum::handler::Handler;
use axum::routing::{get, post};
use firedrill_runtime::NodeHandle;

use crate::forward::{self, Misrouted};

/// Routes that may answer without a token, each kind unless `[server]` says otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Open {
    /// Probes: `open_health`.
    Health,
    /// `open_metrics`.
    Metrics,
}

/// Handlers by method and path.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    router: Router<NodeHandle>,
    /// The routes that only the owner of the scope in their path answers.
    owned: Router<NodeHandle>,
    /// Method and path of each, as in the document: lower case, with parameters in braces.
    pub(crate) list: Vec<(&'static str, &'static str)>,
    /// Paths that can be read without a token; everything else needs one.
    pub(crate) open: Vec<(&'static str, Open)>,
}

impl Routes {
    /// Adds a route that reads, and may do so without a token.
    pub(crate) fn get_open<T: 'static>(
        mut self,
        path: &'static str,
        open: Open,
        handler: impl Handler<T, NodeHandle>,
    ) -> Self {
        self.open.push((path, open));
        self.get(path, handler)
    }

    /// Adds a route that reads and changes nothing: a read token is enough.
    pub(crate) fn get<T: 'static>(
        mut self,
        path: &'static str,
        handler: impl Handler<T, NodeHandle>,
    ) -> Self {
        self.list.push(("get", path));
        Self { router: self.router.route(path, get(handler)), ..self }
    }

    /// Adds a route that changes something.
    pub(crate) fn post<T: 'static>(
        mut self,
        path: &'static str,
        handler: impl Handler<T, NodeHandle>,
    ) -> Self {
        self.list.push(("post", path));
        Self { router: self.router.route(path, post(handler)), ..self }
    }

    /// Adds a route that changes a scope, and may be forwarded to its owner.
    pub(crate) fn post_owned<T: 'static>(
        mut self,
        path: &'static str,
        handler: impl Handler<T, NodeHandle>,
    ) -> Self {
        self.list.push(("post", path));
        Self { owned: self.owned.route(path, post(handler)), ..self }
    }

    /// The handlers, on this node. They check no token.
    pub(crate) fn into_router<S>(self, node: &NodeHandle, misrouted: Misrouted) -> Router<S> {
        let owned =
            if self.owned.has_routes() { forward::layer(self.owned, node, misrouted) } else { self.owned };
        self.router.merge(owned).with_state(node.clone())
    }

    /// Adds other routes.
    pub(crate) fn and(mut self, others: Self) -> Self {
        self.list.extend(others.list);
        self.open.extend(others.open);
        Self { router: self.router.merge(others.router), owned: self.owned.merge(others.owned), ..self }
    }
}
