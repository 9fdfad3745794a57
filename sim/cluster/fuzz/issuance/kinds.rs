//! The kinds of fault that this profile draws, and which of them occur in one drill.

use Kind::{
    ClockFreeze, ClockRate, ClockStep, Cut, Disk, Hold, Isolate, Kill, Link, Operator, Partition, Pause,
    Restart, Stop,
};

use crate::planning::draw::Draw;

/// Groups of faults that a swarm turns on or off together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Kill,
    Stop,
    Restart,
    Pause,
    Partition,
    Isolate,
    Cut,
    Hold,
    Link,
    ClockStep,
    ClockRate,
    ClockFreeze,
    Disk,
    Operator,
}

const KINDS: &[Kind] = &[
    Kill,
    Stop,
    Restart,
    Pause,
    Partition,
    Isolate,
    Cut,
    Hold,
    Link,
    ClockStep,
    ClockRate,
    ClockFreeze,
    Disk,
    Operator,
];

impl Kind {
    /// The kinds of one drill: each is in or out, and at least one is in.
    pub(super) fn swarm(draw: &mut Draw) -> Vec<Self> {
        let mut kinds: Vec<Self> = KINDS.iter().copied().filter(|_| draw.one_in(2)).collect();
        if kinds.is_empty() {
            kinds.push(draw.pick(&[Kill, Partition, Pause, Disk]));
        }
        kinds
    }
}
