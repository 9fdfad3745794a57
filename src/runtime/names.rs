//! Seeds that have names: looked up at the start and then again and again, since nodes come back at other addresses.
//!
//! A name that is not found keeps the addresses that it had: a name server that is down takes no seed away.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;

use firedrill_core::limits::LOOKUP_PAUSE;
use firedrill_io::Net;
use tracing::{info, warn};

use crate::task::{sleep, timeout};

/// The names of one node's seeds.
pub(crate) struct Names<N> {
    net: N,
    /// Where each was found last.
    names: BTreeMap<String, Known>,
    lookup: Option<Lookup>,
}

type Lookup = Pin<Box<dyn Future<Output = Vec<(String, io::Result<Vec<SocketAddr>>)>> + Send>>;

#[derive(Debug, Default)]
struct Known {
    addrs: Vec<SocketAddr>,
    /// It was not found last time, and that was reported.
    is_lost: bool,
}

impl<N: Net> Names<N> {
    pub(crate) fn new(net: N, names: &[String]) -> Self {
        let mut all = Self { net, names: BTreeMap::new(), lookup: None };
        all.add(names.to_vec());
        all
    }

    /// Looks these up, too, and at once.
    pub(crate) fn add(&mut self, names: Vec<String>) {
        if !names.is_empty() {
            self.names.extend(names.into_iter().map(|name| (name, Known::default())));
            self.lookup = Some(self.look_up(false));
        }
    }

    /// Waits until names were looked up, for ever if there are none: where all of them are. May be dropped and called again.
    pub(crate) async fn found(&mut self) -> Vec<SocketAddr> {
        let Some(lookup) = &mut self.lookup else { return std::future::pending().await };
        for (name, found) in lookup.await {
            if let Some(known) = self.names.get_mut(&name) {
                known.take(&name, found);
            }
        }
        self.lookup = Some(self.look_up(true));
        let mut addrs: Vec<SocketAddr> = self.names.values().flat_map(|known| known.addrs.clone()).collect();
        addrs.sort_unstable();
        addrs.dedup();
        addrs
    }

    fn look_up(&self, later: bool) -> Lookup {
        let (net, names) = (self.net.clone(), self.names.keys().cloned().collect::<Vec<_>>());
        Box::pin(async move {
            if later {
                sleep(LOOKUP_PAUSE).await;
            }
            let mut found = Vec::new();
            for name in names {
                let addrs = timeout(LOOKUP_PAUSE, net.look_up(&name)).await;
                let addrs = addrs.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
                found.push((name, addrs));
            }
            found
        })
    }
}

impl Known {
    fn take(&mut self, name: &str, found: io::Result<Vec<SocketAddr>>) {
        match found {
            Ok(addrs) if !addrs.is_empty() => {
                if self.addrs != addrs {
                    info!(seed = name, ?addrs, "found a seed by its name");
                }
                *self = Self { addrs, is_lost: false };
            }
            Ok(_) => self.lose(name, "it has no address"),
            Err(error) => self.lose(name, &error.to_string()),
        }
    }

    fn lose(&mut self, name: &str, why: &str) {
        if !self.is_lost {
            warn!(
                seed = name,
                why,
                "cannot look up a seed; trying again every {} s. Check the name in cluster.seed_peers",
                LOOKUP_PAUSE.as_secs()
            );
        }
        self.is_lost = true;
    }
}
