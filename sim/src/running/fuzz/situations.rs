//! The table of situations: what happens to a service in a year of production.
//!
//! A row names a part of the [space of strikes](super::space), and says which of its points, victims and durations each round goes through.
//! It leaves nothing out of that space. A [rota](super::rota) makes a cell of each row and each service that it concerns, and
//! [`strikes`](super::strikes) turns one cell into steps. A new situation is a row here, and one in docs/reference/stacks.md.

use super::draw::Draw;
use crate::model::scenario::{Action, Value, VerbId};

mod concurrency;
mod rank;
mod values;

pub(super) use self::concurrency::{CONCURRENCY, Pairing};
pub(super) use self::rank::rank_when_aged;
pub(super) use self::values::{UNTIL_OVERTAKEN, clock_step_us, error_reply};
use self::values::{mostly_until_overtaken, sometimes_only_a_worker};

/// One kind of trouble, which a drill causes several times.
pub(super) struct Situation {
    /// Its name in reports.
    pub(super) name: &'static str,
    /// What happens, in a line for the page of a campaign.
    about: &'static str,
    /// Whether its purpose is to test that callers connect again. That needs no check which notices lost data.
    ///
    /// An outage under load is no such situation: callers may drop each write meanwhile, and still resume.
    pub(super) tests_reconnection: bool,
    /// The first of these verbs that the file allows is used.
    pub(super) verbs: &'static [VerbId],
    /// Adds the values of the verb, other than its target.
    pub(super) values: fn(Action, &mut Draw<'_>) -> Action,
    /// The situation concerns a service that meets all of these.
    pub(super) conditions: &'static [Condition],
    /// The points that it goes through.
    pub(super) concern: Concern,
    /// How often a drill strikes. With more points than that, it strikes up to `strikes_max` times, and a round has up to `turns_max` drills.
    pub(super) strikes: u32,
    pub(super) strikes_max: u32,
    pub(super) turns_max: u64,
    pub(super) length: Length,
    pub(super) replicas: Replicas,
    pub(super) course: Course,
    /// What takes the place of `verbs` on a back end that does not see the exchanges inside a connection.
    pub(super) on_links: Option<LinkFault>,
}

/// A fault of all links to or from a host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkFault {
    CutInbound,
    CutOutbound,
    Latency,
    Reordering,
}

impl LinkFault {
    pub(super) const fn verbs(self) -> &'static [VerbId] {
        match self {
            Self::CutInbound | Self::CutOutbound => &[VerbId::Cut],
            Self::Latency | Self::Reordering => &[VerbId::Link],
        }
    }
}

/// Which [points](super::points) of a service a situation goes through.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Concern {
    /// Its faults last through many steps of the work, so they begin at random points.
    Nothing,
    /// Each kind of request that the service gets.
    Requests,
    /// Each kind of reply that it writes.
    Replies,
    /// Each kind of HTTP request that it gets, before and after that takes effect.
    Effects,
    /// Its file operations, the requests that it sends, its replies, and the gaps between its calls.
    Steps,
    /// The end of each of those gaps, one moment in a request, and the earlier part of each gap.
    Gaps,
    /// The main gap, and that moment.
    Outline,
    /// Each place at which it reads the clock twice without a system call.
    Readings,
    /// Each file operation that only [an aged system](super::ageing) does.
    RareCalls,
    /// Each barrier that its tasks trigger.
    Barriers,
}

impl Concern {
    /// Whether the situation concerns only services that have such points.
    pub(super) const fn needs_points(self) -> bool {
        matches!(self, Self::Readings | Self::RareCalls)
    }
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
    /// It is a dependency, and some of those requests are HTTP.
    AnswersHttp,
    WritesData,
    /// `survives` names this fault.
    Survives(&'static str),
    Replicated,
    /// The drill begins while it boots, or it changes stored data when it first starts in the set-up.
    HasFirstStart,
    /// Client programs make the load, so it can be suspended.
    HasClientPrograms,
    /// The back end does not see inside connections. No kernel keeps them for a host that is not ready.
    HasOpaqueLinks,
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
    /// Longer than the heartbeats and retries of client libraries.
    Minutes,
}

/// Which replicas of a service are struck.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Replicas {
    /// A choice for each strike: one replica, a role, or several.
    Varying,
    /// The holder of a role, such as the leader. If there is none, or the strike needs a host's name, this is `Varying`.
    RoleHolder,
    /// `Varying`, unless the service writes to a shared volume. Then some strikes take all hosts that mount it.
    Machine,
    /// The same one throughout the drill.
    One,
    All,
}

/// When a strike begins, and which steps go with it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Course {
    /// While the service works.
    AtWork,
    /// The same. A service under test is sometimes struck once more while it recovers.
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
    /// When a request has arrived, and the service has not read it.
    InsteadOfReply,
    /// While it works, and again at the first messages of the new connection.
    AgainInHandshake,
    /// The links to the host are held until just after its restart.
    EarlyRequest,
    /// While the clients are suspended.
    WithoutLoad,
    /// While it works. The clients are suspended for most of the fault.
    Silence,
    /// At a rare call, after the system has run without faults until then.
    Aged,
    /// As many replicas as `may_lose` allows stay down, beginning with the one that answers most.
    LoseBusiest,
    /// The same, but that replica stays up.
    LoseOthers,
    /// No fault, but a [procedure](super::procedures) of the file.
    Procedure,
    /// No fault, but [two requests](super::races) of the recorded visit at the same time.
    Race(Pairing),
    /// No fault, but several users of the built-in clients at the same time.
    Overlap,
}

impl Course {
    pub(super) const fn loses_members(self) -> bool {
        matches!(self, Self::LoseBusiest | Self::LoseOthers)
    }

    pub(super) const fn is_concurrency(self) -> bool {
        matches!(self, Self::Race(_) | Self::Overlap)
    }

    /// Whether a power loss follows the fault, to show what that did.
    pub(super) const fn adds_power_loss(self) -> bool {
        matches!(self, Self::ThenPowerLoss | Self::DuringStart)
    }

    /// Whether commands and other faults may come in the same drill.
    pub(super) const fn mixes(self) -> bool {
        !self.loses_members()
            && !self.is_concurrency()
            && !matches!(
                self,
                Self::WithoutLoad | Self::FirstStart | Self::Silence | Self::Aged | Self::Procedure
            )
    }
}

pub(crate) const POWER_LOSS: &str = "power loss";
const POWER_LOSS_WHEN_AGED: &str = "power loss when aged";

const USUAL: Situation = Situation {
    name: "",
    about: "",
    tests_reconnection: false,
    verbs: &[],
    values: |action, _| action,
    conditions: &[],
    concern: Concern::Nothing,
    strikes: 4,
    strikes_max: 0,
    turns_max: 1,
    length: Length::Brief,
    replicas: Replicas::Varying,
    course: Course::AtWork,
    on_links: None,
};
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

/// Stands for each procedure of a file. Their rows follow those of the table.
pub(super) const PROCEDURE: Situation = Situation { name: "procedure", course: Course::Procedure, ..USUAL };

/// In the order of a report.
pub(super) const SITUATIONS: &[Situation] = &[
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

/// One line on the situation of this name. `None` for a name that only another version has.
pub(crate) fn describe_situation(name: &str) -> Option<&'static str> {
    let mut all = SITUATIONS.iter().chain(CONCURRENCY);
    all.find(|situation| situation.name == name).map(|situation| situation.about)
}

/// The verb that the situation of this name uses if the file allows it.
pub(crate) fn main_verb_of_situation(name: &str) -> Option<VerbId> {
    let situation = SITUATIONS.iter().find(|situation| situation.name == name)?;
    situation.verbs.first().copied()
}
