//! Active faults that only this cluster has: access to the store, and commands of operators.
//!
//! Absent: the engine. The caller applies the [`Fault`]s that follow when a fault begins or ends.

use std::collections::BTreeMap;

use firedrill::drill::Token;
use firedrill_core::id::NodeId;
use firedrill_core::netting::names::Account;

use super::clients::euro;
use crate::engine::{Database, ExtraFault, Fault, OwnFault, StoreFault};
use crate::scenario::model::{HostIx, StoreSpec};

/// Something that lasts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Effect {
    /// These hosts reach the store so.
    Store(Vec<HostIx>, StoreSpec),
    /// Nodes that the operator stopped from sealing. This is not a fault: the code that ends it informs them.
    Hush(Vec<HostIx>),
    /// The store URL of these hosts leads to this database.
    WrongStore(Vec<HostIx>, Database),
    /// Nodes are being moved to another database that lacks nothing.
    Move,
    /// The balance of this account has a wrong checksum.
    Altered(Account),
    /// No operator accepts a loss for these hosts.
    StateFolder(Vec<HostIx>),
    /// An operator keeps these nodes off the list of take-over.
    Eviction(Vec<NodeId>),
}

/// All active effects, by the token under which they began.
#[derive(Debug, Default)]
pub(super) struct Standing(BTreeMap<Token, Effect>);

impl Standing {
    /// Starts an effect, and returns the faults that begin it.
    pub(super) fn begin(&mut self, token: Token, effect: Effect) -> Vec<Fault> {
        self.0.insert(token, effect.clone());
        self.to_store(&effect)
    }

    /// The nodes that the operator stopped from sealing with this.
    pub(super) fn hushed(&self, token: Token) -> Vec<HostIx> {
        if let Some(Effect::Hush(hosts)) = self.0.get(&token) { hosts.clone() } else { Vec::new() }
    }

    /// Ends one effect, if it is active; other effects stay.
    pub(super) fn end(&mut self, token: Token) -> Vec<Fault> {
        self.0.remove(&token).map_or_else(Vec::new, |effect| self.to_store(&effect))
    }

    /// The faults that undo an effect which the engine knows as an [`ExtraFault`]. Other effects on the same object stay.
    /// `home` is the database with the latest payments, where all of the `nodes` belong.
    pub(super) fn undo_extra(&self, token: Token, nodes: usize, home: Database) -> Vec<ExtraFault> {
        let others = || self.0.iter().filter(|(other, _)| **other != token).map(|(_, effect)| effect);
        let database_of = |host: HostIx| {
            others().rev().find_map(|effect| {
                let Effect::WrongStore(hosts, database) = effect else { return None };
                hosts.contains(&host).then_some(*database)
            })
        };

        let correct = |host| ExtraFault::Redirect(host, database_of(host).unwrap_or(home));

        match self.0.get(&token) {
            Some(Effect::WrongStore(hosts, _)) => hosts.iter().copied().map(correct).collect(),
            Some(Effect::Move) => (0..nodes).map(HostIx).map(correct).collect(),
            Some(effect @ Effect::Altered(account)) if others().all(|other| other != effect) => {
                vec![ExtraFault::Balance { account: account.clone(), currency: euro(), is_altered: false }]
            }
            Some(Effect::StateFolder(hosts)) => {
                let goes_on = |host| {
                    others().any(|other| matches!(other, Effect::StateFolder(of) if of.contains(&host)))
                };
                hosts
                    .iter()
                    .map(|&host| ExtraFault::StateFolder { host, accepts_losses: !goes_on(host) })
                    .collect()
            }
            Some(Effect::Eviction(nodes)) => {
                let goes_on =
                    |node| others().any(|other| matches!(other, Effect::Eviction(of) if of.contains(node)));
                let readmitted = nodes.iter().filter(|node| !goes_on(*node));
                readmitted
                    .map(|node| ExtraFault::Eviction { node: node.clone(), is_evicted: false })
                    .collect()
            }
            Some(_) | None => Vec::new(),
        }
    }

    /// Forgets what operators said.
    pub(super) fn forget_hushes(&mut self) {
        self.0.retain(|_, effect| !matches!(effect, Effect::Hush(_)));
    }

    /// Updates the access to the store for the hosts that an effect concerns: of several effects, the one that began
    /// last counts.
    fn to_store(&self, effect: &Effect) -> Vec<Fault> {
        let Effect::Store(hosts, _) = effect else { return Vec::new() };
        let now = |host| {
            let spec = |effect: &Effect| match effect {
                Effect::Store(hosts, spec) => hosts.contains(&host).then_some(*spec),
                Effect::Hush(_)
                | Effect::WrongStore(..)
                | Effect::Move
                | Effect::Altered(_)
                | Effect::StateFolder(_)
                | Effect::Eviction(_) => None,
            };
            self.0.values().filter_map(spec).next_back().unwrap_or(StoreSpec::GOOD)
        };
        let way = |&host| Fault::Own(OwnFault::Store(StoreFault::Way { host, spec: now(host) }));
        hosts.iter().map(way).collect()
    }
}

/// A command from an operator to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// Seal no more.
    Pause,
    /// Continue.
    Resume,
    /// Your clock is right.
    ConfirmClock,
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn of_several_ways_to_the_store_the_last_begun_counts() {
        let host = HostIx(0);
        let way = |spec| [Fault::Own(OwnFault::Store(StoreFault::Way { host, spec }))];
        let slow = StoreSpec { latency: Duration::from_secs(1), ..StoreSpec::GOOD };
        let slower = StoreSpec { latency: Duration::from_secs(9), ..slow };
        let mut standing = Standing::default();
        standing.begin(Token(1), Effect::Store(vec![host], slow));
        assert_eq!(standing.begin(Token(2), Effect::Store(vec![host], slower)), way(slower));
        assert_eq!(standing.end(Token(2)), way(slow));
        assert_eq!(standing.end(Token(1)), way(StoreSpec::GOOD));
    }

    #[test]
    fn whom_the_operator_stopped_is_told_by_whoever_ends_it() {
        let mut standing = Standing::default();
        assert!(standing.begin(Token(1), Effect::Hush(vec![HostIx(1)])).is_empty());
        assert_eq!(standing.hushed(Token(1)), [HostIx(1)]);
        assert!(standing.end(Token(1)).is_empty() && standing.hushed(Token(1)).is_empty());
    }
}
