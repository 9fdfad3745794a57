//! Items of earlier releases that nothing here uses.

use std::sync::Arc;

use firedrill_runtime::ClusterHandle;
use tokio::sync::{Semaphore, watch};

/// What the handlers shared up to 0.1.2.
#[deprecated(since = "0.1.3", note = "the handlers share a `NodeHandle`; see `firedrill_daemon::routers`")]
#[derive(Debug, Clone)]
pub struct Admin {
    /// The node.
    pub cluster: ClusterHandle,
    /// Whether the process is shutting down.
    pub stopping: watch::Receiver<bool>,
    /// Always none: no release let a program make the value.
    pub netting: Option<Netting>,
    /// Held by the running audit.
    pub auditing: Arc<Semaphore>,
}

/// The type of [`Admin::netting`].
#[derive(Debug, Clone)]
pub struct Netting(());
