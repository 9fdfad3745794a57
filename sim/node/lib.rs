//! Runs an embedded node inside a `firedrill-turmoil` test.
//!
//! [`SimStore::open`] takes the place of `firedrill_daemon::open`. It returns the same [`Node`], with the same guards and the same
//! shutdown, on turmoil's network and on the clocks of its host.
//!
//! ```no_run
//! # fn config_of(_: &str) -> firedrill_core::config::Config { Default::default() }
//! # async fn serve(_: firedrill_runtime::Node) -> turmoil::Result { Ok(()) }
//! use firedrill_sim_node::SimStore;
//!
//! firedrill_turmoil::drill_with(|sim, context| {
//!     let store = SimStore::new(sim, context, "db");
//!     for name in ["a", "b", "c"] {
//!         let store = store.clone();
//!         sim.host(name, move || {
//!             let store = store.clone();
//!             async move { serve(store.open(&config_of(name)).await?).await }
//!         });
//!     }
//!     // Clients follow.
//! })
//! .fuzz(0..200);
//! ```
//!
//! Absent: what only a real database has. That is `store.secret`, retention, and a store that loses what it has committed.

mod database;
mod host;
#[doc(hidden)]
pub mod ledger;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

use firedrill_core::config::Config;
use firedrill_core::id::NodeId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::takeover::{Probing, Setup};
use firedrill_core::rng::Seed;
use firedrill_runtime::node::backend::{Stores, takeover_timeout};
use firedrill_runtime::{Node, StartError};
use firedrill_turmoil::{Context, Rng};
use turmoil::Sim;

use self::database::Database;
use self::host::{Disk, HostClock, TurmoilNet};
use self::ledger::SimLedger;

/// The stores of the nodes in one run. What they have committed survives every kill. Clones share them.
///
/// The ledger is on a host of its own, as a PostgreSQL would be, so faults can cut it off and lose its answers. Each node keeps
/// its issuance rows on its own disk.
#[derive(Clone)]
pub struct SimStore {
    database: Database,
    disks: Rc<RefCell<BTreeMap<Option<NodeId>, Disk>>>,
    seeds: Rc<RefCell<Rng>>,
}

impl SimStore {
    /// Adds the ledger's host to the simulation, under this name. Call it in the setup of each run.
    pub fn new(sim: &mut Sim<'_>, context: &mut Context, host: &str) -> Self {
        Self {
            database: Database::start(sim, host),
            disks: Rc::default(),
            seeds: Rc::new(RefCell::new(context.rng())),
        }
    }

    /// Starts a node on the current host. `[store]` is ignored, and a run cannot turn `netting.takeover_after_ms` off again.
    ///
    /// turmoil listens only on `0.0.0.0`, so set `bind_addr = "0.0.0.0:7946"`, and use the names of hosts in `advertise_addr` and
    /// `seed_peers`. Where a real node would fail because its database is away, this one waits.
    ///
    /// # Errors
    /// [`StartError`], as for a real node.
    ///
    /// # Panics
    /// Outside of a host or a client.
    pub async fn open(&self, config: &Config) -> Result<Node, StartError> {
        let mut stores = Stores::default();
        if let Some(timeout) = takeover_timeout(config).map_err(StartError::Store)? {
            let list = self.database.lock().tables.roster.list.clone();
            stores.takeover = Some(Setup { timeout, list, probing: Probing::None });
        }
        if config.issuance.is_some() {
            let disk = self.disks.borrow_mut().entry(config.cluster.node_id.clone()).or_default().clone();
            stores.rows = Some(Box::new(disk));
        }
        if config.netting.is_some() {
            stores.ledger = Some(Arc::new(SimLedger::new(self.database.clone())));
        }

        let seed = Seed::from_u64(self.seeds.borrow_mut().u64());
        Node::start(config, TurmoilNet, HostClock::new(), seed, stores).await
    }

    /// Reads what the ledger has committed, without asking any node. Invariants can call it.
    pub fn ledger<T>(&self, read: impl FnOnce(&LedgerState) -> T) -> T {
        read(&self.database.lock().tables.ledger)
    }
}

impl fmt::Debug for SimStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimStore").finish_non_exhaustive()
    }
}
