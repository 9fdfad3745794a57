//! A node on real sockets, run by its own task.

use std::ops::Deref;
use std::sync::Arc;

use firedrill_core::config::Config;
use firedrill_core::rng::Seed;
use firedrill_io::{Net, TokioNet};
use tokio::task::AbortHandle;

use crate::clock::SystemClock;
use crate::driver::{Bound, Driver, Observer, StartError};
use crate::handle::{ClusterHandle, Departure};
use crate::store::{Ledger, Store};
use crate::task::spawn;

/// A running node and its task. Dereferences to its [`ClusterHandle`]; clone that for request handlers.
///
/// Dropping it stops the node without a farewell, which peers see as a crash. Use [`Cluster::leave`] instead.
#[derive(Debug)]
pub struct Cluster {
    handle: ClusterHandle,
    task: AbortHandle,
}

impl Cluster {
    /// Listens, boots a node with a seed from the operating system, and runs it in a task of the current tokio
    /// runtime.
    ///
    /// # Errors
    /// [`StartError`] says what failed, where, and what to do; nothing was started.
    ///
    /// # Panics
    /// Outside a tokio runtime that has its time and I/O drivers enabled.
    pub async fn start(config: &Config) -> Result<Self, StartError> {
        Self::start_on(config, None, None).await
    }

    /// Like [`Cluster::start`], with a store, which a node with `[issuance]` needs.
    ///
    /// # Errors
    /// [`StartError`]; nothing was started.
    ///
    /// # Panics
    /// As [`Cluster::start`].
    pub async fn start_with(config: &Config, store: impl Store) -> Result<Self, StartError> {
        Self::start_on(config, Some(Box::new(store)), None).await
    }

    /// Like [`Cluster::start`], with the stores that `[issuance]` and `[netting]` need.
    ///
    /// # Errors
    /// [`StartError`]; nothing was started.
    ///
    /// # Panics
    /// As [`Cluster::start`].
    pub async fn start_on(
        config: &Config,
        store: Option<Box<dyn Store>>,
        ledger: Option<Arc<dyn Ledger>>,
    ) -> Result<Self, StartError> {
        Self::start_watched(config, store, ledger, ()).await
    }

    /// Like [`Cluster::start_on`], with an observer of every step.
    ///
    /// # Errors
    /// [`StartError`]; nothing was started.
    ///
    /// # Panics
    /// As [`Cluster::start`].
    pub async fn start_watched(
        config: &Config,
        store: Option<Box<dyn Store>>,
        ledger: Option<Arc<dyn Ledger>>,
        observer: impl Observer,
    ) -> Result<Self, StartError> {
        let driver = Driver {
            net: TokioNet,
            clock: SystemClock::new(),
            seed: random_seed()?,
            observer,
            store,
            ledger,
        };
        Ok(Self::spawn(driver.bind(config).await?))
    }

    pub(crate) fn spawn(bound: Bound<impl Net>) -> Self {
        let handle = bound.handle();
        let task = spawn(bound.run()).abort_handle();
        Self { handle, task }
    }

    /// The handle, to clone.
    pub const fn handle(&self) -> &ClusterHandle {
        &self.handle
    }

    /// Leaves gracefully within 250 ms, and ends the task.
    pub async fn leave(self) -> Departure {
        self.handle.leave().await
    }
}

/// A seed from the operating system.
pub fn random_seed() -> Result<Seed, StartError> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(StartError::Randomness)?;
    Ok(Seed::from_bytes(seed))
}

impl Deref for Cluster {
    type Target = ClusterHandle;

    fn deref(&self) -> &ClusterHandle {
        &self.handle
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.task.abort();
    }
}
