//! Take-over: moves the scopes of a node that has stopped to the other nodes. This serves our drivers, and may change.
//!
//! Each node sends heartbeats to the shared store, proposes changes of the node list in them, and follows the list that the store
//! returns. Timing only affects availability, because the store [checks the owner](NodeList::admits) of every append.
//!
//! Invariant: a peer's silence counts only while this node's own heartbeats are committed without a gap on the store's clock. So
//! neither an outage of the store nor a step of its clock looks like a dead peer.
//!
//! Absent: gossip. A node that reaches the store can take payments, whether or not its peers hear it.
//!
//! Spec: docs/cluster/netting.md, Take-over.

mod roster;

use alloc::collections::BTreeMap;
use core::time::Duration;

pub use self::roster::{Heartbeat, NodeList, Presence, Roster, Snapshot};
use super::machine::ANSWER_PATIENCE;
use crate::id::NodeId;
use crate::io::Outbox;
use crate::placement::Placement;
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
/// After this long without an interruption, a node's earlier failures no longer count.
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
}

#[derive(Debug, Clone)]
pub enum Input {
    Wake,
    /// The node has begun to shut down.
    Leave,
    /// The heartbeat with this number was committed, or has failed.
    Answered(u64, Option<Snapshot>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send this heartbeat, and report its result under this number. Several may be under way.
    Send(u64, Heartbeat),
    /// Pass this to the netting as `Call::SetNodes`.
    SetNodes(Placement),
}

/// The failure detector's state for one peer.
#[derive(Debug, Clone, Copy)]
struct Countdown {
    /// The time of the peer's latest heartbeat. It is only compared for equality, because the clock may have stepped since.
    seen: WallTime,
    remaining: Duration,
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
    peers: BTreeMap<NodeId, Countdown>,
    sent: u64,
    sent_at: Instant,
    send_at: Instant,
    is_leaving: bool,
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
            peers: BTreeMap::new(),
            sent: 0,
            sent_at: now,
            send_at: now,
            is_leaving: false,
        }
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

    /// `in_force` is the list by which the netting places scopes now.
    pub fn handle(&mut self, now: Instant, input: Input, in_force: &Placement, out: &mut Outbox<Output>) {
        let was_active = self.roster.list.is_some();
        match input {
            Input::Wake => {}
            Input::Leave => {
                self.is_leaving = true;
                self.send_at = now;
            }
            Input::Answered(number, snapshot) => self.answered(number, snapshot),
        }

        let wanted = match &self.roster.list {
            Some(list) => &list.placement,
            None if was_active => &self.configured,
            None => in_force,
        };
        if wanted != in_force {
            out.push(Output::SetNodes(wanted.clone()));
        }

        if self.next_wake().is_some_and(|due| due <= now) {
            self.sent += 1;
            self.sent_at = now;
            self.send_at = now.after(RESEND);
            out.push(Output::Send(self.sent, self.heartbeat()));
        }
    }

    fn answered(&mut self, number: u64, snapshot: Option<Snapshot>) {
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
        self.steady = elapsed.map_or(Duration::ZERO, |elapsed| self.steady.saturating_add(elapsed));

        let before = core::mem::take(&mut self.peers);
        for (node, presence) in roster.nodes.iter().filter(|(node, _)| **node != self.me) {
            let remaining = match (elapsed, before.get(node)) {
                (None, _) => self.timeout.saturating_add(RECONNECT),
                (Some(elapsed), Some(peer)) if peer.seen == presence.at => {
                    peer.remaining.saturating_sub(elapsed)
                }
                (Some(_), _) => self.timeout,
            };
            self.peers.insert(node.clone(), Countdown { seen: presence.at, remaining });
        }
        self.roster = roster;
    }

    fn heartbeat(&self) -> Heartbeat {
        let expired = self.peers.iter().filter(|(_, peer)| peer.remaining.is_zero() && !self.is_leaving);

        let rejoins = self.roster.nodes.get(&self.me).map_or(0, |own| own.rejoins);
        let probation = self.timeout.saturating_mul(1 << rejoins.min(DOUBLINGS_MAX));
        let joins = match &self.roster.list {
            Some(list) if !list.placement.has(&self.me) && self.steady >= probation => Some(list.version),
            Some(_) | None => None,
        };

        Heartbeat {
            node: self.me.clone(),
            boot: self.boot,
            configured: self.configured.clone(),
            silent: expired.map(|(node, peer)| (node.clone(), peer.seen)).collect(),
            joins,
            is_stable: self.steady >= STABLE,
            is_leaving: self.is_leaving,
        }
    }
}

/// The time between two heartbeats; none after an interruption, or if the clock was set back.
fn uninterrupted(before: WallTime, now: WallTime) -> Option<Duration> {
    let elapsed_ms = u64::try_from(now.unix_ms().saturating_sub(before.unix_ms())).ok()?;
    let elapsed = Duration::from_millis(elapsed_ms);
    (elapsed <= GAP_MAX).then_some(elapsed)
}
