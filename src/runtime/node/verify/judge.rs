//! Decides whether a node may use its store, from what it has read there, what it remembers, and what its peers claim.
//!
//! Invariant: of nodes that hear each other, only those on one instance serve. A node announces an instance before it uses it, and
//! uses it only if no peer has announced another, or if a peer serves there already. A store that never held money does not count
//! against a funded one: its node has to give way.
//!
//! A dump, a snapshot or a promoted replica also has to be [activated](super::activation), which needs no gossip. The claims matter for the stores
//! that look like an original: another ledger, a copy of a stopped server, and a database that its nodes have left.
//!
//! Absent: I/O and clocks.
//!
//! Spec: docs/cluster/recovery.md, How a node verifies its store.

#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::limits::REDIAL_MAX;
use tokio::time::Instant;

use super::PAUSE;
use super::acceptance::Acceptances;
use super::claim::{Claim, Stance, Store};
use super::fault::Fault;
use super::position::Writes;

/// A peer answers only on a connection of its own. Its last dial may have to time out first, and is followed by a back-off.
const DIAL_BACK_MAX: Duration = REDIAL_MAX.saturating_add(Duration::from_millis(600));

/// What a node last read from its store.
#[derive(Debug, Clone, Copy)]
pub(super) enum Reading {
    /// The store has not answered for a while.
    Silent,
    /// It is wrong, whatever the peers say.
    Wrong(Fault),
    /// It lacks transactions of the `expected` store, and no operator has accepted that.
    Incomplete { expected: Store },
    /// It holds the ledger. `lacks_writes` if this process knows of transactions that are not in it.
    /// `is_copy` if it has not been activated where it is now.
    Found { store: Store, lacks_writes: bool, is_copy: bool },
}

/// The other nodes that should use the same ledger.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// The claims of those in view. A node of an earlier release has none.
    pub(super) claims: BTreeMap<NodeId, Claim>,
    /// The last claims of those that have just left the view.
    pub(super) departed: BTreeMap<NodeId, Claim>,
    /// Whether any is out of view.
    pub(super) is_incomplete: bool,
    /// Whether one that is out of view may have accepted this node's connection, and so will be heard once it dials back.
    pub(super) may_dial_back: bool,
    /// The nodes in this node's lists, whether in view or not.
    pub(super) listed: Vec<NodeId>,
}

impl Peers {
    /// The claims of those that use another instance than `store`, or are about to, and will not give way to it.
    pub(super) fn elsewhere(&self, store: Store) -> impl Iterator<Item = (&NodeId, &Claim)> {
        self.claims.iter().filter(move |(_, claim)| {
            matches!(claim.stance, Stance::Serving | Stance::Waiting)
                && claim.store.instance != store.instance
                && !store.outranks(claim.store)
        })
    }

    /// The claim of a peer that has a funded ledger elsewhere, if `store` never held money.
    fn outranking(&self, store: Store) -> Option<&Claim> {
        self.claims.values().find(|claim| {
            claim.stance != Stance::Behind
                && claim.store.instance != store.instance
                && claim.store.outranks(store)
        })
    }
}

/// What the node does with requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// It carries them out. If it has just been admitted, `lost` is how many more transactions a peer had seen than the store has.
    Serve { lost: u64 },
    /// It would serve this copy once that is activated. It holds them back at first, and answers 503 once that `is_overdue`.
    Activate { lost: u64, is_overdue: bool },
    /// It holds them back until it knows more.
    Wait,
    /// It answers 503.
    Refuse(Fault),
}

impl Verdict {
    /// Why the node answers 503, if it does.
    pub(super) const fn fault(self) -> Option<Fault> {
        match self {
            Self::Refuse(fault) => Some(fault),
            Self::Activate { is_overdue: true, .. } => Some(Fault::NotActivated),
            Self::Serve { .. } | Self::Activate { is_overdue: false, .. } | Self::Wait => None,
        }
    }
}

/// The state of one process's verification.
#[derive(Debug)]
pub(super) struct Judge {
    /// How long it takes to hear a peer that can be reached.
    patience: Duration,
    claim: Claim,
    claimed_at: Instant,
    /// The store on which this process last served.
    served: Option<Store>,
    /// What peers have said of other stores since then. It outlasts them, since a rollout replaces one after the other.
    reports: BTreeMap<NodeId, Claim>,
    /// Since when peers contradict this node.
    disputed_at: Option<Instant>,
    /// Those of the store that was examined last.
    acceptances: Acceptances,
    /// The reported store from which the latest loss was computed.
    furthest_report: Store,
    /// When the examination behind the readings began.
    read_at: Instant,
    /// Since when peers have reported transactions that the claimed store lacks.
    loss_reported_at: Option<Instant>,
}

impl Judge {
    pub(super) fn new(patience: Duration, now: Instant) -> Self {
        Self {
            patience,
            claim: Claim::default(),
            claimed_at: now,
            served: None,
            reports: BTreeMap::new(),
            disputed_at: None,
            acceptances: Acceptances::default(),
            furthest_report: Store::default(),
            read_at: now,
            loss_reported_at: None,
        }
    }

    /// What to tell the peers.
    pub(super) const fn claim(&self) -> Claim {
        self.claim
    }

    /// The store on which this process last served.
    pub(super) const fn served(&self) -> Option<Store> {
        self.served
    }

    /// What the peer had seen, after a verdict with a loss.
    pub(super) const fn furthest_report(&self) -> Store {
        self.furthest_report
    }

    /// Takes note of the examination that the next readings describe.
    pub(super) fn examined(&mut self, began_at: Instant, acceptances: Acceptances) {
        self.read_at = began_at;
        self.acceptances = acceptances;
    }

    /// Whether an operator has given up the transactions of `other` in favour of `store`.
    fn is_given_up(&self, other: Store, store: Store) -> bool {
        let writes = |store: Store| Writes::of_total(store.acceptance, store.position.saturating_sub(1));
        other.ledger == store.ledger && self.acceptances.excuse(&writes(other), &writes(store))
    }

    /// How many transactions of `other` are missing from `store`.
    fn lead(&self, other: Store, store: Store) -> u64 {
        self.acceptances.loss(other.acceptance, other.position.saturating_sub(store.position))
    }

    pub(super) fn decide(&mut self, now: Instant, reading: Reading, peers: &Peers) -> Verdict {
        let verdict = match reading {
            Reading::Silent => return self.withdraw(now, Verdict::Wait),
            Reading::Wrong(fault) => return self.withdraw(now, Verdict::Refuse(fault)),
            Reading::Incomplete { expected } => {
                // Peers that never saw those transactions learn of the loss from this claim.
                self.announce(now, Stance::Idle, expected);
                self.disputed_at = None;
                return Verdict::Refuse(Fault::LossNotAccepted);
            }
            Reading::Found { store, lacks_writes, is_copy } => match peers.outranking(store) {
                Some(funded) if !lacks_writes => self.give_way(now, store, funded, peers),
                None if serves_on(&self.claim, store) && !is_copy => self.go_on(now, store, peers),
                Some(_) | None => self.admit(now, store, lacks_writes, is_copy, peers),
            },
        };

        // Nodes disagree for a moment after every failover, until each has reconnected.
        if let Verdict::Refuse(_) = verdict {
            let since = *self.disputed_at.get_or_insert(now);
            return if now - since < self.patience { Verdict::Wait } else { verdict };
        }
        self.disputed_at = None;
        verdict
    }

    /// Gives up the claim to a store, so that it holds up no peer that has reached a standby.
    fn withdraw(&mut self, now: Instant, verdict: Verdict) -> Verdict {
        if self.claim.stance != Stance::Behind {
            self.announce(now, Stance::Idle, self.served.unwrap_or_default());
        }
        self.disputed_at = None;
        verdict
    }

    /// Refuses a store that never held money, as if this node had heard of the funded one at its start.
    fn give_way(&mut self, now: Instant, store: Store, funded: &Claim, peers: &Peers) -> Verdict {
        debug_assert_eq!(store.position, 0, "a funded ledger never gives way");

        // The first deposit may be newer than this node's last examination, so it only pauses at first.
        let is_certain = self.disputed_at.is_some_and(|since| now - since >= self.patience);
        if serves_on(&self.claim, store) && !is_certain {
            return Verdict::Refuse(Fault::LedgerBehind);
        }

        // From now on the claim describes the funded store, so a confirmation of the other one must not carry over.
        let was_confirmed = self.claim.is_confirmed && self.claim.stance == Stance::Behind;
        self.served = None;
        self.collect_reports(store, peers);
        self.announce(now, Stance::Behind, Store { instance: store.instance, ..funded.store });
        self.claim.is_confirmed = was_confirmed || funded.is_confirmed;
        Verdict::Refuse(Fault::LedgerBehind)
    }

    /// Decides for a node that has been admitted to this instance.
    fn go_on(&mut self, now: Instant, store: Store, peers: &Peers) -> Verdict {
        self.served = Some(store);
        self.announce(now, Stance::Serving, store);

        // A peer that refuses a copy because of this database vouches for it, too.
        let confirms = |peer: &Claim| {
            let expects_it =
                peer.stance == Stance::Behind && peer.is_confirmed && peer.store.lineage == store.lineage;
            peer.store.instance == store.instance || expects_it
        };
        self.claim.is_confirmed |= peers.claims.values().any(confirms);

        if peers.elsewhere(store).any(|(node, claim)| self.yields_to(claim, peers.listed.contains(node))) {
            return Verdict::Refuse(Fault::PeersDiffer);
        }
        Verdict::Serve { lost: 0 }
    }

    /// Whether this serving node has to stop for a peer on another instance.
    ///
    /// If the peer's store is further, this node may be the one on the copy. If it is just as far, a listed peer has begun a move, and
    /// one more transaction here would make that copy useless. Any other peer is a new node with a wrong URL.
    fn yields_to(&self, peer: &Claim, is_listed: bool) -> bool {
        if peer.stance == Stance::Serving {
            return true;
        }
        if self.is_given_up(peer.store, self.claim.store) {
            return false;
        }
        if !self.claim.is_confirmed {
            // This node started alone, and may have taken a copy beyond the position of the original.
            return peer.store.position > 0;
        }

        let own = self.claim.store;
        let is_former_primary = peer.store.lineage == own.lineage;
        match peer.store.position.cmp(&own.position) {
            Ordering::Greater => !is_former_primary,
            Ordering::Equal => is_listed,
            Ordering::Less => false,
        }
    }

    /// Decides for a node that has started or reconnected.
    fn admit(
        &mut self,
        now: Instant,
        store: Store,
        lacks_writes: bool,
        is_copy: bool,
        peers: &Peers,
    ) -> Verdict {
        self.collect_reports(store, peers);

        let is_served_here = peers.claims.values().any(|claim| serves_on(claim, store));
        let is_served_elsewhere = peers.elsewhere(store).any(|(_, claim)| claim.stance == Stance::Serving);
        if is_served_here && !is_served_elsewhere {
            return self.begin_serving(now, store, is_copy, peers);
        }

        // After a failover there is no original to go back to, so a loss is left to the operator's acceptance.
        let is_failover = self.served.is_some_and(|served| served.lineage == store.lineage);
        let original = self.reports.values().find(|report| self.outdates(report, store)).copied();
        if !is_failover && (lacks_writes || original.is_some()) {
            // Only a restart makes a node forget, so only a node that was started here has to pass the knowledge on.
            let stance = if self.served.is_some() { Stance::Idle } else { Stance::Behind };
            let expected = self.served.or(original.map(|report| report.store)).unwrap_or(store);
            self.announce(now, stance, Store { instance: store.instance, ..expected });
            self.claim.is_confirmed |= original.is_some_and(|report| report.is_confirmed);
            return Verdict::Refuse(Fault::LedgerBehind);
        }

        self.announce(now, Stance::Waiting, store);
        if peers.elsewhere(store).next().is_some() {
            return Verdict::Refuse(Fault::PeersDiffer);
        }

        let is_unanimous =
            !peers.is_incomplete && peers.claims.values().all(|claim| claim.stance == Stance::Waiting);
        if is_unanimous || now - self.claimed_at >= self.patience_with(peers) {
            return self.begin_serving(now, store, is_copy, peers);
        }
        Verdict::Wait
    }

    /// How long a node waits for those of its peers that it has not heard.
    fn patience_with(&self, peers: &Peers) -> Duration {
        if peers.may_dial_back { self.patience.max(DIAL_BACK_MAX) } else { self.patience }
    }

    /// Whether a peer's report shows that `store` is an outdated copy, or another ledger.
    fn outdates(&self, report: &Claim, store: Store) -> bool {
        // A peer that still serves the original commits transactions that no operator has given up.
        if report.stance != Stance::Serving && self.is_given_up(report.store, store) {
            return false;
        }

        let is_further = report.store.ledger != store.ledger || self.lead(report.store, store) > 0;
        match report.stance {
            // A primary has failed, and this is its standby.
            Stance::Idle if report.store.lineage == store.lineage => false,
            Stance::Idle | Stance::Serving if report.is_confirmed => is_further,
            Stance::Behind => is_further,
            // One node's word stands against another's. The operator chooses, unless this store is empty.
            Stance::Idle | Stance::Serving | Stance::Waiting => store.position == 0,
        }
    }

    fn collect_reports(&mut self, store: Store, peers: &Peers) {
        for (node, claim) in peers.departed.iter().chain(&peers.claims) {
            let is_here = claim.store.instance == store.instance;
            let is_report = claim.store.position > 0 && is_here == (claim.stance == Stance::Behind);
            let was_confirmed = self.reports.get(node).is_some_and(|report| report.is_confirmed);

            if is_report && (claim.stance == Stance::Waiting || (was_confirmed && !claim.is_confirmed)) {
                // Nobody has verified that store, so this must not replace what an earlier process of the peer has said.
                self.reports.entry(node.clone()).or_insert(*claim);
            } else if is_report {
                self.reports.insert(node.clone(), *claim);
            } else if is_here && claim.stance == Stance::Idle {
                // The peer's own URL leads here now: the database was restored in place.
                self.reports.remove(node);
            }
        }
    }

    fn begin_serving(&mut self, now: Instant, store: Store, is_copy: bool, peers: &Peers) -> Verdict {
        let reported = self.reports.values().map(|report| report.store);
        let relevant =
            reported.filter(|other| other.ledger == store.ledger && !self.is_given_up(*other, store));
        self.furthest_report = relevant.max_by_key(|other| self.lead(*other, store)).unwrap_or(store);
        let lost = self.lead(self.furthest_report, store);

        // The reading may be older than the report, as when the server has restarted since. Only a later one can show a loss.
        if lost > 0 && self.loss_reported_at.is_none_or(|reported_at| self.read_at <= reported_at) {
            self.announce(now, Stance::Waiting, store);
            self.loss_reported_at.get_or_insert(now);
            return Verdict::Wait;
        }
        if is_copy {
            self.announce(now, Stance::Waiting, store);
            let is_overdue = now - self.claimed_at >= self.patience_with(peers) + PAUSE;
            return Verdict::Activate { lost, is_overdue };
        }
        self.loss_reported_at = None;
        self.reports.clear();

        match self.go_on(now, store, peers) {
            Verdict::Serve { .. } => Verdict::Serve { lost },
            verdict @ (Verdict::Activate { .. } | Verdict::Wait | Verdict::Refuse(_)) => verdict,
        }
    }

    fn announce(&mut self, now: Instant, stance: Stance, store: Store) {
        if stance != self.claim.stance || store.instance != self.claim.store.instance {
            self.claimed_at = now;
        }
        if store.instance != self.claim.store.instance {
            self.loss_reported_at = None;
        }
        self.claim = Claim { stance, store, ..self.claim };
    }
}

fn serves_on(claim: &Claim, store: Store) -> bool {
    claim.stance == Stance::Serving && claim.store.instance == store.instance
}
