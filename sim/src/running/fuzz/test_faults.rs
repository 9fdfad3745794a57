//! The faults by which [situations](super::situations) come about in a turmoil test, and what a test needs for them.

use crate::model::scenario::{Operation, Verb};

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

/// What a host has to use, so that faults can strike inside its work.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Facility {
    Streams,
    Files,
    Barriers,
}

impl TestFault {
    /// The first of these that the test allows is used.
    pub(super) const fn verbs(self) -> &'static [&'static str] {
        match self {
            Self::Crash | Self::PowerLoss | Self::EarlyRequest => &["kill"],
            Self::Pause => &["pause"],
            Self::Partition => &["partition", "isolate"],
            Self::ClockStep => &["clock_step"],
            Self::CutInbound | Self::CutOutbound => &["cut"],
            Self::Latency | Self::Reordering => &["link"],
            Self::ShortReads => &["short_reads"],
            Self::ShortWrites => &["short_writes"],
            Self::Truncation => &["reset_mid_message"],
            Self::Reset => &["reset"],
            Self::Disk => &["disk"],
            Self::FailedSync => &["fail_sync"],
            Self::DelayedTask => &["delay_task"],
        }
    }
}

impl Facility {
    /// The one without which a verb has no effect.
    pub(super) fn of(verb: &Verb) -> Option<Self> {
        match verb.name {
            "reset" | "short_reads" | "short_writes" | "reset_mid_message" => Some(Self::Streams),
            "disk" | "fail_sync" => Some(Self::Files),
            "delay_task" => Some(Self::Barriers),
            _ => None,
        }
    }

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
