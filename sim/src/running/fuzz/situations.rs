//! The table of situations: what happens to a service in a year of production.
//!
//! A row names a part of the [space of strikes](super::space), and says which of its points, victims and durations each round goes through.
//! It leaves nothing out of that space. A [rota](super::rota) makes a cell of each row and each service that it concerns, and
//! [`strikes`](super::strikes) turns one cell into steps. A new situation is a row in [`rows`], and one in docs/reference/stacks.md.

use super::draw::Draw;
use crate::model::scenario::{Action, VerbId};

mod concurrency;
mod rank;
mod rows;
mod values;

pub(super) use self::concurrency::{CONCURRENCY, Pairing};
pub(super) use self::rank::rank_when_aged;
pub(super) use self::rows::SITUATIONS;
pub(super) use self::values::{UNTIL_OVERTAKEN, clock_step_us, error_reply};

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

/// Stands for each procedure of a file. Their rows follow those of the table.
pub(super) const PROCEDURE: Situation = Situation { name: "procedure", course: Course::Procedure, ..USUAL };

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
