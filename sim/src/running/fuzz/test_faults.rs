//! The faults by which [situations](super::situations) come about in a turmoil test, and what a test needs for them.

use crate::model::scenario::{Facility, Operation, VerbId};

/// The fault of a situation in a [turmoil test](super::test_rota).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TestFault {
    Crash,
    PowerLoss,
    /// No test can have it. Its cells say so.
    Pause,
    Partition,
    ClockStep,
    CutInbound,
    CutOutbound,
    Latency,
    Reordering,
    ShortReads,
    ShortWrites,
    Truncation,
    Reset,
    Disk,
    FailedSync,
    /// A crash, with the links to the host held until it is back.
    EarlyRequest,
    DelayedTask,
}

impl TestFault {
    /// The first of these that the test allows is used.
    pub(super) const fn verbs(self) -> &'static [VerbId] {
        match self {
            Self::Crash | Self::PowerLoss | Self::EarlyRequest => &[VerbId::Kill],
            Self::Pause => &[VerbId::Pause],
            Self::Partition => &[VerbId::Partition, VerbId::Isolate],
            Self::ClockStep => &[VerbId::ClockStep],
            Self::CutInbound | Self::CutOutbound => &[VerbId::Cut],
            Self::Latency | Self::Reordering => &[VerbId::Link],
            Self::ShortReads => &[VerbId::ShortReads],
            Self::ShortWrites => &[VerbId::ShortWrites],
            Self::Truncation => &[VerbId::ResetMidMessage],
            Self::Reset => &[VerbId::Reset],
            Self::Disk => &[VerbId::Disk],
            Self::FailedSync => &[VerbId::FailSync],
            Self::DelayedTask => &[VerbId::DelayTask],
        }
    }
}

impl Facility {
    pub(super) const fn is_used_by(self, operation: Operation) -> bool {
        match self {
            Self::Streams => matches!(operation, Operation::Connect),
            Self::Files => operation.is_on_file(),
            Self::Barriers => matches!(operation, Operation::Barrier),
        }
    }

    pub(super) const fn advice(self) -> &'static str {
        match self {
            Self::Streams => "it needs the TCP streams of `firedrill_turmoil::net`",
            Self::Files => {
                "it needs the files of `firedrill_turmoil::fs`, as does a power loss before a sync"
            }
            Self::Barriers => "it needs `.barriers(…)`, and a host that triggers one",
        }
    }
}
