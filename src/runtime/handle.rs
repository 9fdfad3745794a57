//! What a service keeps of its node: a cheap handle, its counters, and a stream of membership events.
//!
//! Every method except [`ClusterHandle::leave`], [`ClusterHandle::call`] and [`MemberEvents::next`] returns at once;
//! the lock behind them is held for one step of the core, never across an await.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use firedrill_core::config::Secret;
use firedrill_core::facts::Facts;
use firedrill_core::id::{CounterName, Incarnation, NameError, NodeId};
use firedrill_core::io::{Command, Event, Refusal, Reply};
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::link::Dials;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, Call, CallId, Netting};
use firedrill_core::node::{MemberView, NodeView};
use firedrill_core::wire::message::Addr;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use crate::shared::Shared;

/// A running node, as request handlers see it. Clones are cheap and refer to the same node.
#[derive(Clone)]
pub struct ClusterHandle {
    pub(crate) shared: Arc<Shared>,
}

impl ClusterHandle {
    pub(crate) const fn new(shared: Arc<Shared>) -> Self {
        Self { shared }
    }

    /// This node's id.
    pub fn node_id(&self) -> &NodeId {
        &self.shared.node_id
    }

    /// Where this node listens, with the port it was given.
    pub fn local_addr(&self) -> SocketAddr {
        self.shared.local_addr
    }

    /// The members in this node's view: itself first, then the others by id. Never empty.
    pub fn members(&self) -> Vec<MemberView> {
        self.view().members
    }

    /// Whether this node has learned what the others know since it started, and would do its part if the issuer stopped: wait for
    /// it before you stop the next one.
    pub fn has_caught_up(&self) -> bool {
        let state = self.shared.look();
        let node = state.endpoint.node();
        node.has_caught_up() && node.issuance().is_none_or(Issuance::stands_by)
    }

    /// The ids of the peers that keep the cluster from folding counts: they do not fold, and may still run.
    pub fn folds_blocked_by(&self) -> Vec<String> {
        self.shared.look().endpoint.node().folds_blocked_by().map(str::to_owned).collect()
    }

    /// How many nodes have folded the counts of their earlier boots. While it is 0 on every node, folding has lost nothing.
    pub fn nodes_folded(&self) -> usize {
        self.shared.look().endpoint.node().nodes_folded()
    }

    /// Everything this node believes, as of the last thing it handled.
    pub fn view(&self) -> NodeView {
        self.shared.look().endpoint.view()
    }

    /// The counts of this boot.
    pub fn metrics(&self) -> Metrics {
        self.shared.look().endpoint.metrics()
    }

    /// The state of the dials, by address: which cannot be reached from here, and why.
    pub fn dials(&self) -> Vec<Dials> {
        self.shared.look().endpoint.dials().collect()
    }

    /// A cluster-wide counter, created by its first increment. Use a small, fixed set of names from your code: a
    /// counter is never removed.
    ///
    /// # Errors
    /// [`NameError`] if the name is blank or longer than 64 bytes.
    pub fn counter(&self, name: &str) -> Result<Counter, NameError> {
        Ok(Counter { shared: Arc::clone(&self.shared), name: CounterName::new(name)? })
    }

    /// Membership events from now on. A subscriber that falls more than 256 events behind loses the oldest and gets a
    /// [`MemberEvent::Missed`]; the node never waits for it.
    pub fn events(&self) -> MemberEvents {
        MemberEvents { receiver: self.shared.look().subscribe() }
    }

    /// Dials these addresses besides those in the configuration, and no earlier ones: for services that find their nodes by other
    /// means than names, such as an API of their platform. Seeds with names overwrite it at their next lookup.
    ///
    /// # Errors
    /// [`CommandError`] if the node has left.
    pub fn set_seeds(&self, addrs: Vec<SocketAddr>) -> Result<(), CommandError> {
        self.shared.command(Command::Seeds(addrs)).map(drop)
    }

    /// Dials this seed, too, from now on: a host name or an IP literal, with its port. As with `cluster.seed_peers`, a name is
    /// looked up again and again, and one member of the other cluster is enough. It has to have this node's secret and
    /// `cluster_name`.
    pub fn join(&self, seed: &str) {
        self.shared.join(seed.to_owned());
    }

    /// Signs with this secret from now on, and accepts frames that are signed with these others. All nodes have to accept a
    /// secret before the first of them signs with it. If any of them is empty, nothing changes and an error is logged.
    pub fn replace_secrets(&self, secret: &Secret, accepted: &[Secret]) {
        if secret.is_empty() || accepted.iter().any(Secret::is_empty) {
            tracing::error!(
                "the secrets of the cluster stay as they were: a new one is empty, so anybody could join"
            );
            return;
        }

        // A node that has ended signs nothing.
        if let Some(mut state) = self.shared.drive() {
            state.endpoint.replace_secrets(secret, accepted);
        }
    }

    /// Replaces the value of one of this node's facts with one that sorts after it. This serves `firedrilld`, and may change.
    #[doc(hidden)]
    pub fn raise_fact(&self, name: &str, value: String) {
        if let Some(mut state) = self.shared.drive() {
            state.endpoint.raise_fact(name, value);
        }
        self.shared.changed.notify_one();
    }

    /// The facts of a member, also shortly after it has left the view. This serves `firedrilld`, and may change.
    #[doc(hidden)]
    pub fn last_facts(&self, id: &NodeId) -> Option<Facts> {
        self.shared.look().endpoint.node().document().members.get(id).map(|record| record.facts.clone())
    }

    /// Reads the issuance, under the node's lock: return soon. `None` on a node without `[issuance]`.
    pub fn issuance<T>(&self, look: impl FnOnce(&Issuance) -> T) -> Option<T> {
        self.shared.look().endpoint.node().issuance().map(look)
    }

    /// Stops this node from sealing, or lets it continue. Not kept across a restart.
    ///
    /// # Errors
    /// [`CommandError`] when the node has no issuance, or has ended.
    pub fn pause_issuance(&self, paused: bool) -> Result<(), CommandError> {
        self.shared.command(Command::PauseIssuance { paused }).map(drop)
    }

    /// Confirms that the machine's wall clock is right: the node seals by it across a gap that nothing else explains,
    /// and sets rows from the future aside. This holds until the clocks of peers agree on another time.
    ///
    /// # Errors
    /// [`CommandError`] if the node has left or has no issuance.
    pub fn confirm_clock(&self) -> Result<(), CommandError> {
        self.shared.command(Command::ConfirmClock).map(drop)
    }

    /// Gives up the rows that are missing here and that no node in view has: this node may issue again without them.
    /// Kept across restarts. Returns how many there were.
    ///
    /// # Errors
    /// [`CommandError`] if a peer in view may still have them, if the node has no issuance, or if it has
    /// ended.
    pub fn accept_loss(&self) -> Result<u64, CommandError> {
        match self.shared.command(Command::AcceptLoss)? {
            Reply::LossAccepted { rows } => Ok(rows),
            Reply::Incremented { .. }
            | Reply::Leaving
            | Reply::IssuancePaused { .. }
            | Reply::SeedsTaken
            | Reply::ClockConfirmed => Ok(0),
        }
    }

    /// Reads the netting, under the node's lock: return soon. `None` on a node without `[netting]`, or one that has
    /// left.
    pub fn netting<T>(&self, look: impl FnOnce(&Netting) -> T) -> Option<T> {
        self.shared.look().endpoint.node().netting().map(look)
    }

    /// Makes a call to the netting, and waits for its reply. Dropping the future only hangs up: the call is completed
    /// all the same.
    ///
    /// # Errors
    /// [`NettingError`] says why not, and what to do. [`NettingError::Unavailable`] means that nobody knows.
    pub async fn call(&self, call: Call) -> Result<netting::Reply, NettingError> {
        // The sender is dropped without a reply only when the node ends.
        self.shared.call(call).1.await.unwrap_or(Err(NettingError::Unavailable))
    }

    /// Makes calls in their order, without waiting in between, and returns their replies: as [`ClusterHandle::call`], for
    /// each.
    pub async fn call_all(
        &self,
        calls: impl IntoIterator<Item = Call>,
    ) -> Vec<Result<netting::Reply, NettingError>> {
        let made: Vec<_> = calls.into_iter().map(|call| self.shared.call(call).1).collect();
        let mut replies = Vec::with_capacity(made.len());
        for reply in made {
            replies.push(reply.await.unwrap_or(Err(NettingError::Unavailable)));
        }
        replies
    }

    /// Submits a call and waits for nothing: an [`Observer`](crate::Observer) sees the reply, under this number.
    pub fn begin_call(&self, call: Call) -> CallId {
        self.shared.call(call).0
    }

    /// Leaves gracefully and waits until that is done, 250 ms at most while the driver runs. A second call waits for
    /// the first.
    pub async fn leave(&self) -> Departure {
        self.begin_leave();
        self.shared.ended().await
    }

    /// Waits until the node has ended, for whatever reason.
    pub async fn ended(&self) -> Departure {
        self.shared.ended().await
    }

    /// The node as it is now, for simulators.
    #[doc(hidden)]
    pub fn snapshot(&self) -> Arc<firedrill_core::node::Node> {
        self.shared.look().endpoint.snapshot()
    }

    pub(crate) fn begin_leave(&self) {
        // A refusal means that it is leaving, or has left: then there is only the wait left to do.
        let _ = self.shared.command(Command::Leave);
    }
}

impl fmt::Debug for ClusterHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterHandle")
            .field("node_id", self.node_id())
            .field("local_addr", &self.shared.local_addr)
            .finish_non_exhaustive()
    }
}

/// How a node ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Departure {
    /// Every farewell that a peer could be waiting for was written; peers drop the node at once.
    Flushed,
    /// The 250 ms ended first; peers that heard nothing drop the node after the suspicion timeout.
    OutOfTime,
    /// The driver was dropped without a farewell, or the core panicked; peers see a crash.
    Cut,
}

/// Why a command was not applied. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CommandError {
    /// The node refused.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The node's driver has ended.
    #[error("the node has stopped; start it again to use it")]
    Stopped,
}

/// A grow-only counter that all members share.
#[derive(Clone)]
pub struct Counter {
    shared: Arc<Shared>,
    name: CounterName,
}

impl Counter {
    /// Its name.
    pub const fn name(&self) -> &CounterName {
        &self.name
    }

    /// Adds 1 and returns the total as this node sees it. Visible here at once, at peers after a push.
    ///
    /// # Errors
    /// [`CommandError`] if the node has left, or if 64 other names are in use.
    pub fn increment(&self) -> Result<u64, CommandError> {
        self.add(1)
    }

    /// Adds `by` and returns the total as this node sees it; totals stop at `u64::MAX`.
    ///
    /// # Errors
    /// As [`Counter::increment`].
    pub fn add(&self, by: u64) -> Result<u64, CommandError> {
        match self.shared.command(Command::Increment { counter: self.name.clone(), by })? {
            Reply::Incremented { total } => Ok(total),
            // The core answers an increment with its total, so reading it is just as good.
            Reply::Leaving
            | Reply::IssuancePaused { .. }
            | Reply::SeedsTaken
            | Reply::ClockConfirmed
            | Reply::LossAccepted { .. } => Ok(self.get()),
        }
    }

    /// The total as this node sees it: a lower bound of the true one that never falls; 0 before any increment.
    pub fn get(&self) -> u64 {
        self.shared.look().endpoint.node().counter(&self.name)
    }
}

impl fmt::Debug for Counter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Counter").field(&self.name).finish()
    }
}

/// A change of the local view.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum MemberEvent {
    /// A member entered the view.
    Up {
        /// Who.
        id: NodeId,
        /// At which address.
        addr: Addr,
        /// In which boot.
        incarnation: Incarnation,
        /// What it says of itself.
        facts: Facts,
    },
    /// A member missed two pushes; it is still in the view.
    Suspect {
        /// Who.
        id: NodeId,
    },
    /// A suspect was heard again.
    Recovered {
        /// Who.
        id: NodeId,
    },
    /// A member left the view after it was silent for the suspicion timeout, or somewhat longer in a large cluster.
    Down {
        /// Who.
        id: NodeId,
    },
    /// A member left the view because it said goodbye.
    Left {
        /// Who.
        id: NodeId,
    },
    /// This subscriber was too slow and lost events: read [`ClusterHandle::members`] for the current view.
    Missed {
        /// How many.
        count: u64,
    },
}

impl MemberEvent {
    /// The change of the view that `event` describes, if any.
    pub(crate) fn of(event: &Event) -> Option<Self> {
        Some(match event {
            Event::MemberUp { id, addr, incarnation, facts } => Self::Up {
                id: id.clone(),
                addr: addr.clone(),
                incarnation: *incarnation,
                facts: facts.clone(),
            },
            Event::MemberSuspect { id } => Self::Suspect { id: id.clone() },
            Event::MemberRecovered { id } => Self::Recovered { id: id.clone() },
            Event::MemberDown { id } => Self::Down { id: id.clone() },
            Event::MemberLeft { id } => Self::Left { id: id.clone() },
            Event::Started { .. }
            | Event::Accepted { .. }
            | Event::Rejected { .. }
            | Event::EntriesRefused { .. }
            | Event::NotAdmitted { .. }
            | Event::MemberConverted { .. }
            | Event::MemberReaped { .. }
            | Event::ReturnAnswered { .. }
            | Event::Refuted { .. }
            | Event::DuplicateNodeId { .. }
            | Event::Outgrown { .. }
            | Event::RoundLate { .. }
            | Event::InboundClosed { .. }
            | Event::Unreachable { .. }
            | Event::LinkReset { .. }
            | Event::Issuance(_)
            | Event::Netting(_) => return None,
        })
    }
}

/// A subscription to membership events.
#[derive(Debug)]
pub struct MemberEvents {
    /// `None` when the node had ended before the subscription.
    receiver: Option<broadcast::Receiver<MemberEvent>>,
}

impl MemberEvents {
    /// The next event, in order; `None` once the node has ended and all events were read. Safe to drop while waiting.
    pub async fn next(&mut self) -> Option<MemberEvent> {
        match self.receiver.as_mut()?.recv().await {
            Ok(event) => Some(event),
            Err(RecvError::Lagged(count)) => Some(MemberEvent::Missed { count }),
            Err(RecvError::Closed) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_subscriber_is_told_how_many_events_it_missed() {
        let sender = broadcast::Sender::new(2);
        let mut events = MemberEvents { receiver: Some(sender.subscribe()) };
        let down = |id: &str| MemberEvent::Down { id: NodeId::new(id).unwrap() };
        for id in ["a", "b", "c", "d", "e"] {
            sender.send(down(id)).unwrap();
        }
        drop(sender);
        assert_eq!(events.next().await, Some(MemberEvent::Missed { count: 3 }));
        assert_eq!(events.next().await, Some(down("d")));
        assert_eq!(events.next().await, Some(down("e")));
        assert_eq!(events.next().await, None);
    }
}
