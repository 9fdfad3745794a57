//! The rows of the table that inject a fault.

use super::values::{clock_step_us, mostly_until_overtaken, sometimes_only_a_worker};
use super::{
    Concern, Condition, Course, Length, LinkFault, POWER_LOSS, POWER_LOSS_WHEN_AGED, Replicas, Situation,
    USUAL,
};
use crate::model::scenario::{Value, VerbId};

const OUTAGE: Situation = Situation {
    concern: Concern::Steps,
    strikes: 5,
    strikes_max: 8,
    course: Course::AgainInRecovery,
    ..USUAL
};
const AGED: Situation = Situation {
    conditions: &[Condition::Tested],
    concern: Concern::RareCalls,
    strikes: 1,
    turns_max: 12,
    course: Course::Aged,
    ..USUAL
};
const RESET: Situation = Situation { verbs: &[VerbId::Reset], strikes: 8, replicas: Replicas::All, ..USUAL };
const LOST_MESSAGE: Situation = Situation { strikes_max: 24, turns_max: 2, ..RESET };
const LASTING: Situation =
    Situation { strikes: 3, length: Length::Sustained, replicas: Replicas::All, ..USUAL };
const DISK: Situation = Situation {
    verbs: &[VerbId::Disk],
    conditions: &[Condition::WritesData],
    replicas: Replicas::Varying,
    course: Course::ThenPowerLoss,
    ..LASTING
};
const LOST_MEMBER: Situation =
    Situation { verbs: &[VerbId::Kill], conditions: &[Condition::Replicated], strikes: 1, ..USUAL };

/// In the order of a report.
pub(in crate::running::fuzz) const SITUATIONS: &[Situation] = &[
    Situation {
        name: "deploy",
        about: "The program is asked to stop, and is started again.",
        verbs: &[VerbId::Stop],
        ..OUTAGE
    },
    Situation {
        name: "crash",
        about: "The program is killed, and its machine stays up.",
        verbs: &[VerbId::Crash],
        values: sometimes_only_a_worker,
        ..OUTAGE
    },
    Situation {
        name: POWER_LOSS,
        about: "The machine loses power, and may lose what it has not synced.",
        replicas: Replicas::Machine,
        verbs: &[VerbId::Kill, VerbId::Restart],
        ..OUTAGE
    },
    Situation {
        name: "crash when aged",
        about: "The program is killed in a rare file operation, such as a compaction.",
        verbs: &[VerbId::Crash],
        turns_max: 4,
        ..AGED
    },
    Situation {
        name: POWER_LOSS_WHEN_AGED,
        about: "The machine loses power in such an operation.",
        verbs: &[VerbId::Kill],
        replicas: Replicas::Machine,
        ..AGED
    },
    Situation {
        name: "interrupted first start",
        about: "The machine goes down during its first start, and again during the next.",
        verbs: &[VerbId::Kill, VerbId::Crash],
        conditions: &[Condition::HasFirstStart],
        strikes: 1,
        course: Course::FirstStart,
        ..USUAL
    },
    Situation {
        name: "long pause",
        about: "The program is suspended for longer than most leases and timeouts last.",
        verbs: &[VerbId::Pause],
        concern: Concern::Gaps,
        strikes: 2,
        strikes_max: 3,
        turns_max: 2,
        length: Length::Long,
        ..USUAL
    },
    Situation {
        name: "brief stall",
        about: "The program is suspended for about two seconds, between two readings of the clock.",
        verbs: &[VerbId::Pause],
        conditions: &[Condition::Tested],
        concern: Concern::Readings,
        strikes_max: 8,
        length: Length::Sustained,
        ..USUAL
    },
    Situation {
        name: "long partition",
        about: "The host is cut off for longer than most leases and timeouts last.",
        verbs: &[VerbId::Isolate, VerbId::Partition],
        conditions: &[Condition::HasPeers, Condition::UsesNetwork],
        concern: Concern::Outline,
        strikes: 2,
        length: Length::Long,
        ..USUAL
    },
    Situation {
        name: "clock forward",
        about: "The wall clock jumps forward by minutes or by a day.",
        verbs: &[VerbId::ClockStep],
        values: |action, draw| action.with("by", Value::Offset(clock_step_us(draw))),
        ..USUAL
    },
    Situation {
        name: "clock back",
        about: "The wall clock jumps back by minutes or by a day.",
        verbs: &[VerbId::ClockStep],
        values: |action, draw| action.with("by", Value::Offset(-clock_step_us(draw))),
        ..USUAL
    },
    Situation {
        name: "starved threads",
        about: "Single threads get no processor for up to two seconds.",
        verbs: &[VerbId::Starve],
        ..LASTING
    },
    Situation {
        name: "lost request",
        about: "A connection fails before the service has received the request.",
        on_links: Some(LinkFault::CutInbound),
        conditions: &[Condition::IsCalled],
        concern: Concern::Requests,
        course: Course::RequestInFlight,
        ..LOST_MESSAGE
    },
    Situation {
        name: "lost reply",
        about: "The service carries out a request, and its caller never gets the reply.",
        on_links: Some(LinkFault::CutOutbound),
        conditions: &[Condition::Replies],
        concern: Concern::Replies,
        course: Course::ReplyInFlight,
        ..LOST_MESSAGE
    },
    Situation {
        name: "error reply",
        about: "The dependency answers 503, 429 or 500, before or after the request takes effect.",
        verbs: &[VerbId::ErrorReply],
        conditions: &[Condition::AnswersHttp],
        concern: Concern::Effects,
        course: Course::InsteadOfReply,
        ..LOST_MESSAGE
    },
    Situation {
        name: "broken reconnect",
        about: "A connection is reset, and so is the handshake of the next one.",
        tests_reconnection: true,
        conditions: &[Condition::IsCalled],
        strikes: 6,
        course: Course::AgainInHandshake,
        ..RESET
    },
    // A later strike at the other end of a connection would close it.
    Situation {
        name: "half-open connection",
        about: "One end drops its connections, and the other end is not told.",
        tests_reconnection: true,
        verbs: &[VerbId::HalfOpen],
        conditions: &[Condition::UsesNetwork],
        replicas: Replicas::One,
        ..USUAL
    },
    // These three act on incoming data, so they test the receiver.
    Situation {
        name: "late message",
        about: "Data on one connection is delayed, so that later data overtakes it.",
        on_links: Some(LinkFault::Latency),
        verbs: &[VerbId::DelayConnection],
        values: |action, draw| action.with("by", draw.span(100, 1)),
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    Situation {
        name: "split message",
        about: "Messages arrive in pieces, so a read returns only part of one.",
        verbs: &[VerbId::ShortReads],
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    Situation {
        name: "truncated message",
        about: "The start of a message arrives, and then its connection is reset.",
        verbs: &[VerbId::ResetMidMessage],
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    // For programs, "late message" covers this.
    Situation {
        name: "reordered messages",
        about: "Messages arrive in another order than they were sent in.",
        on_links: Some(LinkFault::Reordering),
        ..LASTING
    },
    Situation {
        name: "DNS failure",
        about: "The service restarts while the names of other hosts do not resolve.",
        tests_reconnection: true,
        verbs: &[VerbId::DnsFailure],
        conditions: &[Condition::Tested, Condition::Calls],
        strikes: 1,
        course: Course::DuringStart,
        ..LASTING
    },
    // `stop` comes first, because only refused connections use up a client's retries quickly.
    Situation {
        name: "long outage",
        about: "The dependency is down for longer than most clients retry.",
        verbs: &[VerbId::Stop, VerbId::Kill],
        conditions: &[Condition::Dependency],
        strikes: 1,
        length: Length::Long,
        replicas: Replicas::All,
        ..USUAL
    },
    Situation {
        name: "long silence",
        about: "The dependency answers nothing for about half an hour.",
        verbs: &[VerbId::Isolate],
        conditions: &[Condition::Dependency, Condition::HasPeers, Condition::IsCalled],
        strikes: 1,
        length: Length::Minutes,
        replicas: Replicas::All,
        course: Course::Silence,
        ..USUAL
    },
    Situation {
        name: "outage while idle",
        about: "The dependency restarts while no client sends requests.",
        tests_reconnection: true,
        verbs: &[VerbId::Stop, VerbId::Crash, VerbId::Kill],
        conditions: &[Condition::Dependency, Condition::HasClientPrograms],
        strikes: 2,
        length: Length::Long,
        replicas: Replicas::All,
        course: Course::WithoutLoad,
        ..USUAL
    },
    Situation {
        name: "busiest member lost",
        about: "The replica that answers most loses power, and stays down.",
        course: Course::LoseBusiest,
        ..LOST_MEMBER
    },
    Situation {
        name: "other member lost",
        about: "Another replica loses power, and stays down.",
        course: Course::LoseOthers,
        ..LOST_MEMBER
    },
    Situation {
        name: "failover",
        about: "The dependency moves to a new address, and the old one stays silent.",
        verbs: &[VerbId::Failover],
        conditions: &[Condition::Dependency],
        strikes: 2,
        replicas: Replicas::One,
        ..USUAL
    },
    Situation {
        name: "read-only period",
        about: "The dependency refuses writes for a while, as a replica does.",
        verbs: &[VerbId::ReadOnly],
        conditions: &[Condition::Dependency],
        strikes: 2,
        ..LASTING
    },
    Situation {
        name: "full disk",
        about: "Writes fail with ENOSPC, and a power loss may follow.",
        values: |action, _| action.with("state", "full"),
        ..DISK
    },
    // Unlike a paused leader, one with a stalled disk keeps running its timers while the others replace it.
    Situation {
        name: "stalled disk",
        about: "Syncs hang for a long time, and a power loss may follow.",
        values: |action, _| action.with("state", "stalled"),
        strikes: 2,
        length: Length::Long,
        replicas: Replicas::RoleHolder,
        ..DISK
    },
    Situation {
        name: "failed sync",
        about: "Syncs fail with EIO and drop their pages, and a power loss may follow.",
        verbs: &[VerbId::FailSync],
        ..DISK
    },
    Situation {
        name: "lying disk",
        about: "The disk reports syncs that it has not done, and then loses power.",
        values: |action, _| action.with("state", "unsynced"),
        conditions: &[Condition::Survives("unsynced")],
        strikes: 4,
        ..DISK
    },
    Situation {
        name: "read error",
        about: "Reads of files fail with EIO.",
        verbs: &[VerbId::DiskError],
        values: |action, _| action.with("only", "read"),
        conditions: &[Condition::Survives("disk_error")],
        ..DISK
    },
    Situation {
        name: "write error",
        about: "Writes to files fail with EIO.",
        verbs: &[VerbId::DiskError],
        values: |action, _| action.with("only", "write"),
        conditions: &[Condition::Survives("disk_error")],
        ..DISK
    },
    // A program that keeps two copies survives only one strike.
    Situation {
        name: "corrupt file",
        about: "A bit flips in a file that the program has written.",
        verbs: &[VerbId::CorruptFile],
        conditions: &[Condition::Survives("corrupt_file")],
        strikes: 1,
        ..DISK
    },
    Situation {
        name: "truncated file",
        about: "A file that the program has written loses its end.",
        verbs: &[VerbId::TruncateFile],
        conditions: &[Condition::Survives("truncate_file")],
        strikes: 1,
        ..DISK
    },
    Situation {
        name: "short write",
        about: "A write to a connection takes only a part of its bytes.",
        verbs: &[VerbId::ShortWrites],
        ..LASTING
    },
    Situation {
        name: "request during recovery",
        about: "Requests are waiting for the host when it starts again after a crash.",
        verbs: &[VerbId::Kill],
        conditions: &[Condition::HasOpaqueLinks],
        course: Course::EarlyRequest,
        ..USUAL
    },
    Situation {
        name: "delayed task",
        about: "One task is held at a barrier while the others go on.",
        verbs: &[VerbId::DelayTask],
        values: mostly_until_overtaken,
        concern: Concern::Barriers,
        ..USUAL
    },
];
