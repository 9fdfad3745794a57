//! When the nodes came to agree: the source of "converged after 0.8 s".
//!
//! Agreement here is cheap and exact to the event: every running node's view is the set of running ids, and every node
//! reads the same counters. This does not decide whether a run may end; the convergence oracle does.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::node::Node;
use firedrill_core::time::Instant;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::memo::Memo;
use crate::scenario::model::{HostIx, Scenario};

/// What one running node believes, as two sums of hashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Belief {
    view: u64,
    view_version: u64,
    counters: u64,
}

#[derive(Debug)]
pub(super) struct Agreement {
    ids: Vec<NodeId>,
    beliefs: Vec<Option<Belief>>,
    /// Of each host's counters, the hash of its total.
    totals: Vec<Memo<u64>>,
    /// The sum of hashes that the running ids give.
    expected: u64,
    /// Since when views agree.
    views_since: Option<Instant>,
    /// The same, counted from the first moment at which counters did too.
    since: Option<Instant>,
}

impl Agreement {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            ids: scenario.hosts.iter().map(|host| host.id.clone()).collect(),
            beliefs: vec![None; scenario.hosts.len()],
            totals: vec![Memo::default(); scenario.hosts.len()],
            expected: 0,
            views_since: None,
            since: None,
        }
    }

    /// A node's view or document changed. Returns whether all views have just come to agree.
    #[inline(never)]
    pub(super) fn changed(&mut self, host: HostIx, node: &Node, at: Instant) -> bool {
        let before = self.beliefs[host.0];
        let belief = (!node.has_departed()).then(|| belief(node, before, &mut self.totals[host.0]));
        let joins_or_leaves = belief.is_some() != self.beliefs[host.0].is_some();
        self.beliefs[host.0] = belief;
        if joins_or_leaves {
            self.expect();
        }
        self.judge(at)
    }

    /// A host went down. Returns whether all views have just come to agree.
    pub(super) fn down(&mut self, host: HostIx, at: Instant) -> bool {
        self.beliefs[host.0] = None;
        self.expect();
        self.judge(at)
    }

    /// A fault began or ended: the search for agreement starts again.
    pub(super) fn disturbed(&mut self, at: Instant) {
        (self.views_since, self.since) = (None, None);
        self.judge(at);
    }

    /// Since when the nodes agree for good, if they do.
    pub(super) const fn since(&self) -> Option<Instant> {
        self.since
    }

    /// How long agreement took from the end of the last fault. While clients count, the counters of a large cluster never agree: they
    /// have from the last count on.
    pub(super) fn took(&self, last_fault: Instant, last_count: Instant) -> Option<Duration> {
        let (since, views) = (self.since?, self.views_since?);
        let counters_from = if since > last_count { last_fault.max(last_count) } else { last_fault };
        Some(views.since(last_fault).max(since.since(counters_from)))
    }

    /// The ids that run.
    pub(super) fn running(&self) -> BTreeSet<&NodeId> {
        self.ids.iter().zip(&self.beliefs).filter(|(_, belief)| belief.is_some()).map(|(id, _)| id).collect()
    }

    fn expect(&mut self) {
        self.expected = self.running().into_iter().map(hash).fold(0, u64::wrapping_add);
    }

    fn judge(&mut self, at: Instant) -> bool {
        let mut running = self.beliefs.iter().flatten();
        let first = running.next().copied();
        let views =
            first.is_some() && self.beliefs.iter().flatten().all(|belief| belief.view == self.expected);
        let counters = running.all(|belief| Some(belief.counters) == first.map(|first| first.counters));
        let came = views && self.views_since.is_none();
        if !views {
            (self.views_since, self.since) = (None, None);
            return false;
        }
        self.views_since.get_or_insert(at);
        if counters && self.since.is_none() {
            self.since = Some(at);
        }
        came
    }
}

/// What a node believes; `before` is what it believed earlier in this boot.
fn belief(node: &Node, before: Option<Belief>, totals: &mut Memo<u64>) -> Belief {
    let view_version = node.view_version();
    let view = match before {
        Some(before) if before.view_version == view_version => before.view,
        Some(_) | None => {
            node.peers_in_view().map(|(id, _)| hash(id)).fold(hash(node.id()), u64::wrapping_add)
        }
    };
    let counters = node.document().counters.iter().enumerate().map(|(place, (name, cells))| {
        totals.of(place, cells, || {
            // A counter that reads 0 is as good as one that nobody knows yet.
            let total = node.counter(name);
            if total == 0 { 0 } else { xxh3_64_with_seed(name.as_str().as_bytes(), total) }
        })
    });
    Belief { view, view_version, counters: counters.fold(0, u64::wrapping_add) }
}

fn hash(id: &NodeId) -> u64 {
    xxh3_64(id.as_str().as_bytes())
}
