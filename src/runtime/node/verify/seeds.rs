//! The peers that a node has to hear before it first serves, if its ledger does not name them.
//!
//! On SQLite, one of them may have a copy of its file, or have moved its ledger to PostgreSQL. If a PostgreSQL ledger is empty, one of
//! them may have the real one.
//!
//! Spec: src/core/spec/netting.md, Verification.

use std::net::SocketAddr;

use firedrill_core::config::ClusterConfig;
use firedrill_core::facts::Facts;
use firedrill_core::wire::message::RecordStatus;

use super::file_claim::has_served;
use super::gossip::claim_in;
use crate::ClusterHandle;

/// The seeds of a starting node.
#[derive(Debug)]
pub(super) struct Seeds {
    addrs: Vec<SocketAddr>,
    has_names: bool,
}

impl Seeds {
    pub(super) fn new(config: &ClusterConfig) -> Self {
        Self { addrs: config.seed_peers.clone(), has_names: !config.seed_names.is_empty() }
    }

    /// Whether a seed, or a member that claims this ledger, is unheard and has not refused its connection.
    pub(super) fn may_answer(&self, cluster: &ClusterHandle, ledger: u64) -> bool {
        let members = cluster.members();
        let dials = cluster.dials();
        let is_heard = |addr: SocketAddr| members.iter().any(|member| member.addr.socket() == Some(addr));
        let has_failed =
            |addr: SocketAddr| dials.iter().any(|dials| dials.addr == addr && dials.failing.is_some());

        let named_seeds = cluster.shared.look().named_seeds.clone();
        let is_looking_up = self.has_names && named_seeds.is_none();

        // A seed without netting still passes on the records of the nodes that have it.
        let addrs = [self.addrs.clone(), named_seeds.unwrap_or_default(), users_of(cluster, ledger)].concat();
        is_looking_up || addrs.into_iter().any(|addr| !is_heard(addr) && !has_failed(addr))
    }
}

/// The addresses of the members, heard or not, whose records claim this ledger.
fn users_of(cluster: &ClusterHandle, ledger: u64) -> Vec<SocketAddr> {
    let state = cluster.shared.look();
    let records = state.endpoint.node().document().members.values();
    let uses_ledger = |facts: &Facts| {
        claim_in(facts).is_some_and(|claim| claim.store.ledger == ledger) || has_served(facts, ledger)
    };

    records
        .filter(|record| record.status == RecordStatus::Alive)
        .filter(|record| uses_ledger(&record.facts))
        .filter_map(|record| record.addr.socket())
        .collect()
}
