//! The kinds of fault that this profile draws, and which of them occur in one drill.

use Kind::{
    AddNode, ClockRate, ClockStep, CrashStore, Kill, Partition, Pause, RemoveNode, Restart, Stop,
    StoreAmbiguous, StoreAway, StoreClock, StoreFull, StoreSlow, StoreUnsynced, Tamper,
};

use crate::planning::draw::Draw;

/// Groups of faults that a swarm turns on or off together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Kill,
    Stop,
    Restart,
    Pause,
    ClockStep,
    ClockRate,
    StoreSlow,
    StoreAway,
    StoreAmbiguous,
    StoreFull,
    StoreUnsynced,
    CrashStore,
    StoreClock,
    Tamper,
    AddNode,
    RemoveNode,
    /// Of the network, which money does not use.
    Partition,
}

const KINDS: &[Kind] = &[
    Kill,
    Stop,
    Restart,
    Pause,
    ClockStep,
    ClockRate,
    StoreSlow,
    StoreAway,
    StoreAmbiguous,
    StoreFull,
    StoreUnsynced,
    CrashStore,
    StoreClock,
    Tamper,
    AddNode,
    RemoveNode,
    Partition,
];

impl Kind {
    /// The kinds of one drill: each is in or out, and at least one is in. Partitions only where somebody minds.
    pub(super) fn swarm(draw: &mut Draw, network: bool) -> Vec<Self> {
        let may = |kind: &Self| network || *kind != Partition;
        let mut kinds: Vec<Self> = KINDS.iter().copied().filter(|kind| draw.one_in(2) && may(kind)).collect();
        if kinds.is_empty() {
            kinds.push(draw.pick(&[Kill, StoreAway, StoreAmbiguous, Pause]));
        }
        kinds
    }
}
