//! The table of situations: what happens to a service in a year of production.
//!
//! A [rota](super::rota) pairs the rows with services, and [`strikes`](super::strikes) turns one pair into steps. A new situation is a
//! row here, and one in docs/reference/stacks.md.

use super::draw::Draw;
use crate::model::scenario::{Action, Value};

/// One kind of trouble, which a drill causes several times.
pub(super) struct Situation {
    /// Its name in reports.
    pub(super) name: &'static str,
    /// The first of these verbs that the file allows is used.
    pub(super) verbs: &'static [&'static str],
    /// Adds the values of the verb, other than its target.
    pub(super) values: fn(Action, &mut Draw<'_>) -> Action,
    /// The situation concerns a service that meets all of these.
    pub(super) conditions: &'static [Condition],
    pub(super) strikes: u32,
    pub(super) length: Length,
    pub(super) replicas: Replicas,
    pub(super) course: Course,
    /// How it comes about in a turmoil test, if turmoil has the fault.
    pub(super) on_turmoil: Option<TestFault>,
}

/// The fault of a situation in a [turmoil test](super::test_rota), whose hosts make no system calls to aim at.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TestFault {
    Crash,
    PowerLoss,
    Partition,
    ClockStep,
    CutInbound,
    CutOutbound,
    Latency,
    Reordering,
}

/// What the file or the survey has to say about a service.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    /// It is under test, and no dependency.
    Tested,
    Dependency,
    /// Some other host can be cut off from it.
    HasPeers,
    /// It sends or answers anything.
    UsesNetwork,
    /// It sends requests to other hosts.
    Calls,
    /// Other hosts send it requests.
    IsCalled,
    /// The same, or it syncs before it answers the built-in clients.
    Replies,
    WritesData,
    /// `survives` names this fault.
    Survives(&'static str),
    Replicated,
    /// The drill begins while it boots.
    BootsInDrill,
    /// Client programs make the load, so it can be suspended.
    HasClientPrograms,
}

/// How long a fault lasts, or a host stays down.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    /// Most of the time until the next strike is left for recovery.
    Brief,
    /// About half of that time.
    Sustained,
    /// Longer than leases and timeouts usually are. The drill is extended for it, unless the file has a `time_limit`.
    Long,
}

/// Which replicas of a service are struck.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Replicas {
    /// A choice for each strike: one replica, a role, or several.
    Varying,
    /// The holder of a role, such as the leader. If there is none, or the strike needs a host's name, this is `Varying`.
    RoleHolder,
    /// The same one throughout the drill.
    One,
    All,
}

/// When a strike begins, and which steps go with it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Course {
    /// While the service works.
    AtWork,
    /// The same, and every second time once more while it recovers.
    AgainInRecovery,
    /// While it works. A power loss then shows what reached the disk.
    ThenPowerLoss,
    /// A restart makes it look up names while the fault lasts.
    DuringStart,
    FirstStart,
    /// While a request is on its way to the service.
    RequestInFlight,
    /// After the service has received a request, and before its caller has the reply.
    ReplyInFlight,
    /// While it works, and again at the first messages of the new connection.
    AgainInHandshake,
    /// While the clients are suspended.
    WithoutLoad,
    /// As many replicas as `may_lose` allows stay down, beginning with the one that answers most.
    LoseBusiest,
    /// The same, but that replica stays up.
    LoseOthers,
}

impl Course {
    pub(super) const fn loses_members(self) -> bool {
        matches!(self, Self::LoseBusiest | Self::LoseOthers)
    }

    /// Whether commands and other faults may come in the same drill.
    pub(super) const fn mixes(self) -> bool {
        !self.loses_members() && !matches!(self, Self::WithoutLoad | Self::FirstStart)
    }
}

const USUAL: Situation = Situation {
    name: "",
    verbs: &[],
    values: |action, _| action,
    conditions: &[],
    strikes: 4,
    length: Length::Brief,
    replicas: Replicas::Varying,
    course: Course::AtWork,
    on_turmoil: None,
};
const OUTAGE: Situation = Situation { strikes: 5, course: Course::AgainInRecovery, ..USUAL };
const RESET: Situation = Situation { verbs: &["reset"], strikes: 8, replicas: Replicas::All, ..USUAL };
const LASTING: Situation =
    Situation { strikes: 3, length: Length::Sustained, replicas: Replicas::All, ..USUAL };
const DISK: Situation = Situation {
    verbs: &["disk"],
    conditions: &[Condition::WritesData],
    replicas: Replicas::Varying,
    course: Course::ThenPowerLoss,
    ..LASTING
};
const LOST_MEMBER: Situation =
    Situation { verbs: &["kill"], conditions: &[Condition::Replicated], strikes: 1, ..USUAL };

/// In the order of a report.
pub(super) const SITUATIONS: &[Situation] = &[
    Situation { name: "deploy", verbs: &["stop"], ..OUTAGE },
    Situation {
        name: "crash",
        on_turmoil: Some(TestFault::Crash),
        verbs: &["crash"],
        values: sometimes_only_a_worker,
        ..OUTAGE
    },
    Situation {
        name: "power loss",
        on_turmoil: Some(TestFault::PowerLoss),
        verbs: &["kill", "restart"],
        ..OUTAGE
    },
    Situation {
        name: "interrupted first start",
        on_turmoil: Some(TestFault::Crash),
        verbs: &["kill", "crash"],
        conditions: &[Condition::BootsInDrill],
        strikes: 1,
        course: Course::FirstStart,
        ..USUAL
    },
    Situation { name: "long pause", verbs: &["pause"], strikes: 2, length: Length::Long, ..USUAL },
    Situation {
        name: "long partition",
        on_turmoil: Some(TestFault::Partition),
        verbs: &["isolate", "partition"],
        conditions: &[Condition::HasPeers, Condition::UsesNetwork],
        strikes: 2,
        length: Length::Long,
        ..USUAL
    },
    Situation {
        name: "clock forward",
        on_turmoil: Some(TestFault::ClockStep),
        verbs: &["clock_step"],
        values: |action, draw| action.with("by", Value::Offset(clock_step_us(draw))),
        ..USUAL
    },
    Situation {
        name: "clock back",
        on_turmoil: Some(TestFault::ClockStep),
        verbs: &["clock_step"],
        values: |action, draw| action.with("by", Value::Offset(-clock_step_us(draw))),
        ..USUAL
    },
    Situation { name: "starved threads", verbs: &["starve"], ..LASTING },
    Situation {
        name: "lost request",
        on_turmoil: Some(TestFault::CutInbound),
        conditions: &[Condition::IsCalled],
        course: Course::RequestInFlight,
        ..RESET
    },
    Situation {
        name: "lost reply",
        on_turmoil: Some(TestFault::CutOutbound),
        conditions: &[Condition::Replies],
        course: Course::ReplyInFlight,
        ..RESET
    },
    Situation {
        name: "broken reconnect",
        conditions: &[Condition::IsCalled],
        strikes: 6,
        course: Course::AgainInHandshake,
        ..RESET
    },
    // A later strike at the other end of a connection would close it.
    Situation {
        name: "half-open connection",
        verbs: &["half_open"],
        conditions: &[Condition::UsesNetwork],
        replicas: Replicas::One,
        ..USUAL
    },
    // These three act on incoming data, so they test the receiver.
    Situation {
        name: "late message",
        on_turmoil: Some(TestFault::Latency),
        verbs: &["delay_connection"],
        values: |action, draw| action.with("by", draw.span(100, 1)),
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    Situation {
        name: "split message",
        verbs: &["short_reads"],
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    Situation {
        name: "truncated message",
        verbs: &["reset_mid_message"],
        conditions: &[Condition::Tested, Condition::UsesNetwork],
        ..LASTING
    },
    // For programs, "late message" covers this.
    Situation { name: "reordered messages", on_turmoil: Some(TestFault::Reordering), ..LASTING },
    Situation {
        name: "DNS failure",
        verbs: &["dns_failure"],
        conditions: &[Condition::Tested, Condition::Calls],
        strikes: 1,
        course: Course::DuringStart,
        ..LASTING
    },
    // `stop` comes first, because only refused connections use up a client's retries quickly.
    Situation {
        name: "long outage",
        verbs: &["stop", "kill"],
        conditions: &[Condition::Dependency],
        strikes: 1,
        length: Length::Long,
        replicas: Replicas::All,
        ..USUAL
    },
    Situation {
        name: "outage while idle",
        verbs: &["stop", "crash", "kill"],
        conditions: &[Condition::Dependency, Condition::HasClientPrograms],
        strikes: 2,
        length: Length::Long,
        replicas: Replicas::All,
        course: Course::WithoutLoad,
        ..USUAL
    },
    Situation { name: "busiest member lost", course: Course::LoseBusiest, ..LOST_MEMBER },
    Situation { name: "other member lost", course: Course::LoseOthers, ..LOST_MEMBER },
    Situation {
        name: "failover",
        verbs: &["failover"],
        conditions: &[Condition::Dependency],
        strikes: 2,
        replicas: Replicas::One,
        ..USUAL
    },
    Situation {
        name: "read-only period",
        verbs: &["read_only"],
        conditions: &[Condition::Dependency],
        strikes: 2,
        ..LASTING
    },
    Situation { name: "full disk", values: |action, _| action.with("state", "full"), ..DISK },
    // Unlike a paused leader, one with a stalled disk keeps running its timers while the others replace it.
    Situation {
        name: "stalled disk",
        values: |action, _| action.with("state", "stalled"),
        strikes: 2,
        length: Length::Long,
        replicas: Replicas::RoleHolder,
        ..DISK
    },
    Situation { name: "failed sync", verbs: &["fail_sync"], ..DISK },
    Situation {
        name: "lying disk",
        values: |action, _| action.with("state", "unsynced"),
        conditions: &[Condition::Survives("unsynced")],
        strikes: 4,
        ..DISK
    },
    Situation {
        name: "read error",
        verbs: &["disk_error"],
        values: |action, _| action.with("only", "read"),
        conditions: &[Condition::Survives("disk_error")],
        ..DISK
    },
    Situation {
        name: "write error",
        verbs: &["disk_error"],
        values: |action, _| action.with("only", "write"),
        conditions: &[Condition::Survives("disk_error")],
        ..DISK
    },
    // A program that keeps two copies survives only one strike.
    Situation {
        name: "corrupt file",
        verbs: &["corrupt_file"],
        conditions: &[Condition::Survives("corrupt_file")],
        strikes: 1,
        ..DISK
    },
    Situation {
        name: "truncated file",
        verbs: &["truncate_file"],
        conditions: &[Condition::Survives("truncate_file")],
        strikes: 1,
        ..DISK
    },
];

/// From minutes, as after a late NTP correction, to a day.
fn clock_step_us(draw: &mut Draw<'_>) -> i64 {
    draw.one_of(&[2, 10, 60, 24 * 60]) * 60_000_000
}

/// The OOM killer often takes one worker, and leaves its parent running.
fn sometimes_only_a_worker(crash: Action, draw: &mut Draw<'_>) -> Action {
    crash.with_some("worker", draw.one_in(4).map(|()| Value::Truth(true)))
}
