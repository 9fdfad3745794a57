//! What a node reports: for its log, for subscribers, and for code that judges a run.
//!
//! Spec: src/core/spec/gossip.md, Receive path; Refused return; Duplicate id.

use alloc::string::String;
use core::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::facts::Facts;
use crate::id::{Incarnation, NodeId, Seq};
use crate::io::InboundId;
use crate::issuance::event::IssuanceEvent;
use crate::link::DialError;
use crate::netting::machine::NettingEvent;
use crate::wire::Reject;
use crate::wire::message::Addr;

/// Something that happened, for logs, oracles and subscribers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// The node runs at this incarnation. This is the first event of every boot, and the only one that neither layer
    /// reports: the code that boots the node does, together with the results of the first input. The engines of a
    /// simulation report it; the runtime, whose caller booted the node and knows, does not.
    Started {
        /// Seeded from the wall clock.
        incarnation: Incarnation,
    },
    /// A frame passed all eight steps.
    Accepted {
        /// Its sender.
        sender: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
        /// Its number.
        seq: Seq,
    },
    /// A frame was rejected.
    Rejected {
        /// By which check.
        reason: Reject,
        /// Its sender, if the frame was authenticated.
        sender: Option<NodeId>,
        /// Its connection, if the frame was not authenticated.
        inbound: Option<InboundId>,
    },
    /// Entries of an accepted document were left out: a name, an address or a value in them breaks a rule.
    EntriesRefused {
        /// Who sent them.
        sender: NodeId,
        /// How many.
        count: u64,
        /// The first of them, and what is wrong with it.
        first: String,
    },
    /// A frame was dropped because the watermark table is full.
    NotAdmitted {
        /// Its sender.
        sender: NodeId,
    },
    /// A member entered the view.
    MemberUp {
        /// Who.
        id: NodeId,
        /// At which address.
        addr: Addr,
        /// In which incarnation.
        incarnation: Incarnation,
        /// What it says of itself.
        facts: Facts,
    },
    /// A member in the view missed two pushes.
    MemberSuspect {
        /// Who.
        id: NodeId,
    },
    /// A suspect was heard again.
    MemberRecovered {
        /// Who.
        id: NodeId,
    },
    /// A member left the view after a suspicion timeout of silence.
    MemberDown {
        /// Who.
        id: NodeId,
    },
    /// A member left the view because it said goodbye.
    MemberLeft {
        /// Who.
        id: NodeId,
    },
    /// A member silent for a tombstone window was recorded as left.
    MemberConverted {
        /// Who.
        id: NodeId,
        /// The incarnation that was recorded as left.
        incarnation: Incarnation,
    },
    /// A tombstone expired; the member is forgotten completely, except for a note.
    MemberReaped {
        /// Who.
        id: NodeId,
        /// The incarnation noted.
        incarnation: Incarnation,
    },
    /// The reap memory refused a returning member, and a tombstone informs it (the "refused return" rule).
    ReturnAnswered {
        /// Who.
        id: NodeId,
        /// The noted incarnation, which it has to outrank.
        incarnation: Incarnation,
    },
    /// This node refuted a record about itself.
    Refuted {
        /// The highest incarnation that it received about itself, which it has to outrank.
        told: Incarnation,
        /// The incarnation before.
        from: Incarnation,
        /// The incarnation now.
        to: Incarnation,
    },
    /// A sign that two hosts use one id (the "duplicate id" rule). A replay raises it too.
    DuplicateNodeId {
        /// The shared id: this node's own, or a peer's.
        id: NodeId,
    },
    /// The document no longer fits into one frame: from now on it travels in parts, and takes several pushes to arrive
    /// completely.
    Outgrown {
        /// Body size, in bytes, that would hold all of it.
        body_bytes: usize,
    },
    /// A round ran more than a suspicion timeout late; all silence clocks were restarted.
    RoundLate {
        /// How late, in microseconds.
        late_us: u64,
    },
    /// An inbound connection was closed.
    InboundClosed {
        /// Which.
        inbound: InboundId,
        /// Why.
        reason: CloseReason,
    },
    /// Dials to a push target have failed for a suspicion timeout, and no known departure explains it.
    Unreachable {
        /// Where.
        addr: SocketAddr,
        /// The result of the last one.
        why: DialError,
    },
    /// An outbound connection was given up.
    LinkReset {
        /// To where.
        addr: SocketAddr,
        /// Why.
        reason: ResetReason,
    },
    /// Something of the issuance happened.
    Issuance(IssuanceEvent),
    /// Something of the netting happened.
    Netting(NettingEvent),
}

impl Event {
    /// The other member that the event is about.
    pub const fn member(&self) -> Option<&NodeId> {
        match self {
            Self::MemberUp { id, .. }
            | Self::MemberSuspect { id }
            | Self::MemberRecovered { id }
            | Self::MemberDown { id }
            | Self::MemberLeft { id }
            | Self::MemberConverted { id, .. }
            | Self::MemberReaped { id, .. }
            | Self::ReturnAnswered { id, .. }
            | Self::DuplicateNodeId { id } => Some(id),
            Self::Started { .. }
            | Self::Accepted { .. }
            | Self::Rejected { .. }
            | Self::EntriesRefused { .. }
            | Self::NotAdmitted { .. }
            | Self::Refuted { .. }
            | Self::Outgrown { .. }
            | Self::RoundLate { .. }
            | Self::InboundClosed { .. }
            | Self::Unreachable { .. }
            | Self::LinkReset { .. }
            | Self::Issuance(_)
            | Self::Netting(_) => None,
        }
    }
}

/// Why an inbound connection was closed by this side.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CloseReason {
    /// A length of 0 or above the cap.
    Oversize,
    /// Three refusals before the MAC.
    Strikes,
    /// No whole frame within the idle limit.
    Idle,
    /// Made room for a newcomer: it was the oldest connection on which no frame was accepted.
    Displaced,
    /// All connections are held by peers.
    Full,
}

/// Why an outbound connection was given up by this side.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetReason {
    /// The dial took too long.
    DialTimeout,
    /// A write took too long.
    WriteTimeout,
    /// The peer was not heard for a suspicion timeout; this is how a half-open connection recovers.
    PeerSilent,
}
