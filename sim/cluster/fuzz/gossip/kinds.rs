//! The kinds of fault that this profile draws, and which of them occur in one drill.

use Kind::{
    AddNode, ClockFreeze, ClockRate, ClockStep, Corrupt, Cut, Flood, Forge, HalfOpen, Heal, Hold, Isolate,
    Kill, Link, Partition, Pause, RemoveNode, Replay, Restart, Resume, Stop,
};

use crate::fuzz::venue::Venue;
use crate::planning::draw::Draw;
use crate::scenario::catalog::{needs_bytes, verbs};

/// Groups of faults that a swarm turns on or off together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Kill,
    Stop,
    Restart,
    Pause,
    Resume,
    Partition,
    Isolate,
    Heal,
    Cut,
    Hold,
    Link,
    HalfOpen,
    ClockStep,
    ClockRate,
    ClockFreeze,
    Replay,
    Corrupt,
    Forge,
    Flood,
    AddNode,
    RemoveNode,
}

/// Every kind and the verb it is named after. What users do most is listed first and drawn most.
const KINDS: &[(Kind, &str)] = &[
    (Kill, "kill"),
    (Partition, "partition"),
    (Pause, "pause"),
    (Restart, "restart"),
    (Stop, "stop"),
    (Cut, "cut"),
    (Hold, "hold"),
    (Isolate, "isolate"),
    (Link, "link"),
    (ClockStep, "clock_step"),
    (ClockRate, "clock_rate"),
    (ClockFreeze, "clock_freeze"),
    (Replay, "replay_frames"),
    (HalfOpen, "half_open"),
    (Corrupt, "corrupt_frames"),
    (Forge, "forge_frames"),
    (Flood, "flood"),
    (Heal, "heal"),
    (Resume, "resume"),
    (AddNode, "add_node"),
    (RemoveNode, "remove_node"),
];

impl Kind {
    /// The kinds of one drill: each that its venue can do is in or out, and at least one that hurts is in.
    pub(super) fn swarm(draw: &mut Draw, venue: Venue) -> Vec<Self> {
        let mut kinds = Vec::new();
        for &(kind, verb) in KINDS {
            let odds = match kind {
                Heal | Resume | AddNode | RemoveNode => 5,
                Kill | Partition | Pause | Restart | Stop | Cut | Hold | Isolate | Link | ClockStep
                | ClockRate | ClockFreeze | Replay | HalfOpen | Corrupt | Forge | Flood => 2,
            };
            if draw.one_in(odds) && can(verb, venue) {
                kinds.push(kind);
            }
        }
        if !kinds.iter().any(|kind| !matches!(kind, Heal | Resume | AddNode | RemoveNode)) {
            kinds.push(draw.pick(&[Kill, Partition, Pause, Restart, Cut]));
        }
        kinds
    }
}

/// Whether a venue can do a verb.
pub(super) fn can(verb: &str, venue: Venue) -> bool {
    verbs().iter().any(|known| known.name == verb && !(needs_bytes(known) && venue == Venue::Fast))
}
