//! Take-over: moves the scopes of a node that has stopped or cannot be reached to the other nodes. This serves our drivers, and may change.
//!
//! Each node sends heartbeats to the shared store, proposes changes of the node list in them, and follows the list that the store
//! returns. Timing only affects availability, because the store [checks the owner](NodeList::admits) of every append.
//!
//! Invariant: a peer's silence counts only while this node's own heartbeats are committed without a gap on the store's clock. So
//! neither an outage of the store nor a step of its clock looks like a dead peer.
//!
//! Absent: sending probes. The driver does that, and only reports their answers. Also whether this node wants scopes, which
//! [`service::judge`] decides.
//!
//! Spec: src/core/spec/netting.md, Take-over.

mod peer;
mod reach;
mod roster;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use self::peer::{Observed, Peer};
use self::reach::Reach;
pub use self::reach::{Contact, Path, Report};
pub use self::roster::{EvictionError, Heartbeat, NodeList, Presence, Roster, Snapshot};
use super::machine::ANSWER_PATIENCE;
use crate::id::NodeId;
use crate::io::Outbox;
use crate::placement::Placement;
use crate::service::{self, Condition, Listing, Ownership, Standing};
use crate::time::{Instant, WallTime};

/// The time between two heartbeats, which is also how long a node may go by an outdated list.
const INTERVAL: Duration = Duration::from_millis(500);
/// A heartbeat without an answer holds up the next one for this long. Its connection may be dead.
const RESEND: Duration = Duration::from_millis(1_500);
/// A longer gap between two of a node's heartbeats is an interruption.
const GAP_MAX: Duration = Duration::from_secs(2);
/// After an interruption, peers get this much longer: they may have to time out on a dead connection first.
const RECONNECT: Duration = ANSWER_PATIENCE;
/// How often the wait of a node that keeps failing doubles.
const DOUBLINGS_MAX: u32 = 3;
/// The time between two probes of a peer.
pub const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// After this long in the list without an interruption, a node's earlier failures no longer count.
const STABLE: Duration = Duration::from_secs(600);
/// The lowest `netting.takeover_after_ms`.
pub const TIMEOUT_MS_MIN: u64 = 5_000;

// An outage that is too short to be an interruption must not use up the timeout.
const _: () =
    assert!(INTERVAL.as_millis() + GAP_MAX.as_millis() + RESEND.as_millis() < TIMEOUT_MS_MIN as u128);

/// What a node starts with.
#[derive(Debug, Clone)]
pub struct Setup {
    /// `netting.takeover_after_ms`.
    pub timeout: Duration,
    /// The list that the store had when it was opened. With it, a node redirects callers while it still verifies the store.
    pub list: Option<NodeList>,
    pub probing: Probing,
}

/// A node's part in the probes of the forwarding path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Probing {
    /// It has no server of its own.
    #[default]
    None,
    Answers,
    /// It forwards calls, so it also probes its peers.
    SendsAndAnswers,
}

/// One process of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeTarget {
    pub node: NodeId,
    /// Only those who can read the store know this number, so it authenticates a probe and its answer.
    pub boot: u64,
}

#[derive(Debug, Clone)]
pub enum Input {
    Wake,
    /// The heartbeat with this number was committed, or has failed.
    Answered(u64, Option<Snapshot>),
    /// This process has answered a probe, or cannot be probed for a reason that says nothing against it.
    Probed(ProbeTarget),
}

/// The state of the node's other parts.
#[derive(Debug, Clone, Copy)]
pub struct Surroundings<'a> {
    /// The list by which the netting places scopes now.
    pub in_force: &'a Placement,
    /// The members in the node's view.
    pub heard: &'a [NodeId],
    /// The driver sends [`Input::Wake`] when the node begins to stop. Other changes can wait for the next heartbeat.
    pub condition: Condition,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send this heartbeat, and report its result under this number. Several may be under way.
    Send(u64, Heartbeat),
    /// Pass this to the netting as `Call::SetNodes`.
    SetNodes(Placement),
}

/// The take-over of one boot.
#[derive(Debug, Clone)]
pub struct Takeover {
    me: NodeId,
    boot: u64,
    configured: Placement,
    timeout: Duration,
    roster: Roster,
    /// The number of the latest answered heartbeat, and its time on the store's clock.
    answered: Option<(u64, WallTime)>,
    /// The time since the last interruption.
    steady: Duration,
    /// The parts of that time for which the node has waited to join without being shut out, and has been listed.
    waiting_for: Duration,
    listed_for: Duration,
    peers: BTreeMap<NodeId, Peer>,
    /// This node, and the peers whose heartbeats go on.
    live: BTreeSet<NodeId>,
    probing: Probing,
    report: Report,
    sent: u64,
    sent_at: Instant,
    send_at: Instant,
    /// As of the latest input.
    condition: Condition,
}

impl Takeover {
    /// No two processes may have the same `boot`. The first heartbeat is due at once.
    pub fn new(me: NodeId, boot: u64, configured: Placement, setup: Setup, now: Instant) -> Self {
        Self {
            me,
            boot,
            configured,
            timeout: setup.timeout,
            roster: Roster { list: setup.list, ..Roster::default() },
            answered: None,
            steady: Duration::ZERO,
            waiting_for: Duration::ZERO,
            listed_for: Duration::ZERO,
            peers: BTreeMap::new(),
            live: BTreeSet::new(),
            probing: setup.probing,
            report: Report { boot, answers_probes: setup.probing != Probing::None, ..Report::default() },
            sent: 0,
            sent_at: now,
            send_at: now,
            condition: Condition::SOUND,
        }
    }

    pub const fn boot(&self) -> u64 {
        self.boot
    }

    /// The latest content of the store that this node has seen.
    pub const fn roster(&self) -> &Roster {
        &self.roster
    }

    /// None once the store has confirmed the hand-over.
    pub fn next_wake(&self) -> Option<Instant> {
        let has_left =
            self.roster.nodes.get(&self.me).is_some_and(|own| own.boot == self.boot && own.has_left);
        (!has_left).then_some(self.send_at)
    }

    pub fn standing(&self) -> Standing {
        let Some(NodeList { placement, .. }) = &self.roster.list else { return Standing::default() };

        let unreachable = self.unreachable();
        let listing = if placement.has(&self.me) {
            Listing::Listed
        } else if self.answered.is_none() {
            Listing::Starting
        } else if self.reach().is_welcome(placement, &self.me) {
            Listing::Reached
        } else if unreachable.is_empty() {
            Listing::InDoubt
        } else {
            Listing::Unreached
        };

        let is_split = unreachable.iter().any(|peer| placement.has(peer));
        Standing { listing, is_split, is_evicted: self.roster.evicted.contains(&self.me) }
    }

    fn ownership(&self) -> Ownership {
        service::judge(self.condition, self.standing()).ownership
    }

    /// The running peers that this node has been unable to reach for the whole timeout, or that have been unable to reach it.
    pub fn unreachable(&self) -> Vec<NodeId> {
        let reach = self.reach();
        let is_apart = |peer: &&NodeId| reach.has_lost(&self.me, peer) || reach.has_lost(peer, &self.me);
        self.peers.keys().filter(is_apart).cloned().collect()
    }

    /// Whom the driver has to probe every [`PROBE_INTERVAL`]. Nodes that are not listed are among them, so that they can return.
    pub fn probe_targets(&self) -> Vec<ProbeTarget> {
        let probed = self.peers.iter().filter(|(node, peer)| !peer.is_silent() && self.probes(node));
        probed.map(|(node, peer)| ProbeTarget { node: node.clone(), boot: peer.boot }).collect()
    }

    fn probes(&self, peer: &NodeId) -> bool {
        let answers = self.roster.report_of(peer).is_some_and(|report| report.answers_probes);
        self.probing == Probing::SendsAndAnswers && answers && !self.roster.nodes[peer].has_left
    }

    const fn reach(&self) -> Reach<'_> {
        Reach::new(&self.roster, &self.live)
    }

    pub fn handle(
        &mut self,
        now: Instant,
        input: Input,
        surroundings: Surroundings<'_>,
        out: &mut Outbox<Output>,
    ) {
        let Surroundings { in_force, heard, condition } = surroundings;

        debug_assert!(condition.is_stopping || !self.condition.is_stopping, "a stop is final");
        let begins_to_stop = condition.is_stopping && !self.condition.is_stopping;
        self.condition = condition;

        let was_active = self.roster.list.is_some();
        match input {
            Input::Wake => {}
            Input::Answered(number, snapshot) => self.answered(number, snapshot, heard),
            Input::Probed(ProbeTarget { node, boot }) => {
                if let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.boot == boot) {
                    peer.probe_answered();
                }
            }
        }

        let wanted = match &self.roster.list {
            Some(list) => &list.placement,
            None if was_active => &self.configured,
            None => in_force,
        };
        if wanted != in_force {
            out.push(Output::SetNodes(wanted.clone()));
        }

        if begins_to_stop {
            self.send_at = now;
        }
        if self.next_wake().is_some_and(|due| due <= now) {
            self.sent += 1;
            self.sent_at = now;
            self.send_at = now.after(RESEND);
            self.revise_report();
            out.push(Output::Send(self.sent, self.heartbeat()));
        }
    }

    fn answered(&mut self, number: u64, snapshot: Option<Snapshot>, heard: &[NodeId]) {
        debug_assert!(number <= self.sent, "only a heartbeat that was sent has an answer");
        if number == self.sent {
            self.send_at = self.sent_at.after(INTERVAL);
        }

        let Some(Snapshot { at, roster }) = snapshot else { return };
        if self.answered.is_some_and(|(latest, _)| number < latest) {
            return;
        }

        let elapsed = self.answered.and_then(|(_, before)| uninterrupted(before, at));
        self.answered = Some((number, at));
        self.roster = roster;
        self.observe_peers(elapsed, heard);

        let is_listed = self.roster.list.as_ref().is_some_and(|list| list.placement.has(&self.me));
        let is_waiting = !is_listed && matches!(self.ownership(), Ownership::Claims | Ownership::Waits);
        let advance = |timer: Duration, runs: bool| match elapsed {
            Some(elapsed) if runs => timer.saturating_add(elapsed),
            Some(_) | None => Duration::ZERO,
        };
        self.steady = advance(self.steady, true);
        self.waiting_for = advance(self.waiting_for, is_waiting);
        self.listed_for = advance(self.listed_for, is_listed);
    }

    fn observe_peers(&mut self, elapsed: Option<Duration>, heard: &[NodeId]) {
        let before = core::mem::take(&mut self.peers);
        self.live = BTreeSet::from([self.me.clone()]);

        for (node, presence) in self.roster.nodes.iter().filter(|(node, _)| **node != self.me) {
            let is_heard = heard.contains(node);
            let is_probed = self.probes(node);

            // None of the elapsed time counts against a process that is new.
            let known = before.get(node).filter(|peer| peer.boot == presence.boot).copied();
            let elapsed = if known.is_some() { elapsed } else { elapsed.and(Some(Duration::ZERO)) };
            let mut peer = known.unwrap_or(Peer::new(self.timeout, *presence));
            peer.observe(Observed { presence: *presence, elapsed, is_heard, is_probed });

            self.peers.insert(node.clone(), peer);
            if peer.is_live() {
                self.live.insert(node.clone());
            }
        }
    }

    fn revise_report(&mut self) {
        let is_reported = |node: &NodeId, peer: &Peer| {
            !peer.is_silent() && self.roster.report_of(node).is_some() && !self.roster.nodes[node].has_left
        };
        let reported = self.peers.iter().filter(|(node, peer)| is_reported(node, peer));
        let contacts = reported.map(|(node, peer)| (node.clone(), peer.contact())).collect();

        if contacts != self.report.contacts {
            self.report.contacts = contacts;
            self.report.revision += 1;
        }
    }

    fn heartbeat(&self) -> Heartbeat {
        let ownership = self.ownership();
        let is_leaving = ownership == Ownership::HandsOver;
        let expired = self.peers.iter().filter(|(_, peer)| peer.is_silent() && !is_leaving);

        let rejoins = self.roster.nodes.get(&self.me).map_or(0, |own| own.rejoins);
        let probation = self.timeout.saturating_mul(1 << rejoins.min(DOUBLINGS_MAX));
        let may_join = self.waiting_for >= probation && ownership == Ownership::Claims;
        let joins = match &self.roster.list {
            Some(list) if may_join => Some(list.version),
            Some(_) | None => None,
        };

        // Until a dead peer has had time to look dead, its last report could still remove a node.
        let knows_who_is_live = self.steady > GAP_MAX && !is_leaving;

        Heartbeat {
            node: self.me.clone(),
            boot: self.boot,
            configured: self.configured.clone(),
            silent: expired.map(|(node, peer)| (node.clone(), peer.seen)).collect(),
            joins,
            report: self.report.clone(),
            live: if knows_who_is_live { self.live.clone() } else { BTreeSet::new() },
            is_stable: self.listed_for >= STABLE,
            withdraws: ownership == Ownership::Withdraws,
            is_leaving,
        }
    }
}

/// The time between two heartbeats; none after an interruption, or if the clock was set back.
fn uninterrupted(before: WallTime, now: WallTime) -> Option<Duration> {
    let elapsed_ms = u64::try_from(now.unix_ms().saturating_sub(before.unix_ms())).ok()?;
    let elapsed = Duration::from_millis(elapsed_ms);
    (elapsed <= GAP_MAX).then_some(elapsed)
}
