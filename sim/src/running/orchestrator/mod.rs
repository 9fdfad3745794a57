//! What acts across the nodes of a drill of programs: it sets a stack up, finds roles, runs checks and reads assertions.
//!
//! This serves the package that plays programs, and may change.

mod report;
mod traffic;

use std::sync::Arc;

use firedrill_world::{HostIx, Instant, Machine, RequestId, Sim};

pub use self::report::{
    ASSERTS, Assertion, BlindSpot, Delay, DelayCause, Ending, Fragment, NodeReport, OutsideTrouble, RAN,
    Task, Terminated, WORK_SAMPLE,
};
pub use self::traffic::{Caller, ConnectionNumber, ExchangeId, Outcome, Request, Traffic};
use crate::model::clients::{Op, Reply};
use crate::model::record::{BrokenRule, Learned, LearnedEffect, MissingLines, ReportedEffect};
use crate::model::scenario::stack::Role;
use crate::model::scenario::{DrillSpec, Race};
use crate::model::verdict::{Cause, Strike, Termination};

/// The parts of a run, in their order. Only a stack has the first and the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Services start. The time of the drill has not begun.
    Setup,
    /// Clients run, and steps fire.
    Drill,
    /// Faults are over.
    Recovery,
    /// The stack has recovered.
    Checks,
}

/// What bears on the verdict.
#[derive(Debug)]
pub enum Observation {
    /// The run fails, at the present moment.
    Broken(BrokenRule),
    /// A process has ended.
    Terminated {
        /// The host on which it ran.
        host: HostIx,
        /// The evidence.
        termination: Termination,
        /// What the run fails with, if the verdict says so.
        violation: BrokenRule,
        /// Its exit code, if it has one.
        code: Option<i32>,
        /// How it ended, in words that follow the name of the host.
        how: String,
        /// The line of its output that gives the reason.
        last_words: Option<String>,
    },
    /// The command of a check has failed before the recovery.
    FailedCheck {
        /// The name of the check.
        name: String,
        /// Whether its programs started.
        has_answered: bool,
        /// The fault that struck it.
        strike: Option<Strike>,
        /// What the run fails with, if the verdict says so.
        violation: BrokenRule,
    },
    /// A property exists, and may have been evaluated.
    Property {
        /// Its name.
        name: String,
        /// What came of it.
        holds: Option<bool>,
        /// Whether a campaign has to reach it.
        required: bool,
    },
    /// This invariant was checked.
    Checked(&'static str),
    /// It was not, for this reason.
    Missed(&'static str, String),
    /// The same, because a host is down.
    Unreachable(&'static str, String),
    /// One of its runs has timed out.
    Stalled(&'static str, String),
    /// It was not checked, for another cause of the drill's own.
    Prevented(&'static str, String, Cause),
    /// Something about this invariant looks wrong, and is no evidence against the system.
    Warning(&'static str, String),
    /// The program of this host has begun its first start.
    FirstStartBegun(HostIx),
    /// It has got ready.
    FirstStartOver(HostIx),
    /// The recorded visit has been learned.
    Learned(Learned),
    /// A built-in client has learned which calls its writes cause.
    LearnedEffects(Vec<LearnedEffect>),
    /// An effect has gone wrong, and the file makes no promise about it.
    ReportedEffect(ReportedEffect),
    /// The file has to say more about an outside service.
    MissingLines(MissingLines),
    /// The driver has a reply.
    Reply {
        /// The host that it asked.
        server: HostIx,
        /// The request.
        id: RequestId,
        /// What it says.
        reply: Reply,
        /// Whether that can have come from the program, and not only from its kernel.
        is_taken: bool,
    },
}

/// A fault that a step has injected. Its times count from the start of the drill.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InjectedFault {
    /// The verb of the step. A restart of a running host is a `kill`.
    pub verb: &'static str,
    /// The names of the hosts that it struck, if the verb has a target.
    pub hosts: Vec<String>,
    /// When it began.
    pub at: Instant,
    /// When it ended. That is also `at` for a fault that does not last.
    pub until: Instant,
}

/// What a built-in client needs from the run.
#[derive(Debug)]
pub enum ClientCall {
    /// It wants to try something in a copy of the run.
    Fork,
    /// It is in such a copy, and has this result for the original.
    ExitCopy(Vec<u8>),
    /// It has finished the race of a step.
    EndRace {
        /// Whether the two requests have really overlapped.
        has_overlapped: bool,
    },
}

/// Where a client is after a [`ClientCall::Fork`].
#[derive(Debug)]
pub enum Forked {
    /// In the copy.
    Copy,
    /// In the original, with the result of the copy. That is empty if the run has ended there, as it does when a service crashes.
    Original(Vec<u8>),
}

/// One run's orchestrator.
pub trait Orchestrator<M: Machine> {
    /// The run goes on as that of another scenario, which may allow another time for recovery.
    fn adopt(&mut self, scenario: &DrillSpec);

    /// A phase begins.
    fn enter(&mut self, phase: Phase, sim: &mut Sim<M>);

    /// A step injects a fault. What programs print from now on may be caused by it.
    fn begin_faults(&mut self);

    /// Hands over the faults of the drill, for the checks that follow.
    fn note_faults(&mut self, faults: Vec<InjectedFault>);

    /// The other hosts that mount a shared volume which this host has changed since the set-up.
    fn volume_sharers(&self, _writer: HostIx) -> Vec<HostIx> {
        Vec::new()
    }

    /// The time for a slow recovery has passed in vain, so checks get only their usual time.
    fn end_slow_recovery(&mut self) {}

    /// Keeps clients at work in the next recovery, until they are released.
    fn hold_clients(&mut self) {}

    /// Tells the clients that faults are over.
    fn release_clients(&mut self, _sim: &mut Sim<M>) {}

    /// Sends a request to a port of a host, as [`Caller::Testbed`].
    fn repeat(&mut self, _host: HostIx, _port: u16, _request: Arc<[u8]>, _sim: &mut Sim<M>) {}

    /// Sets the least pause before a failed probe or program is tried again.
    fn back_off(&mut self, _pause: std::time::Duration, _sim: &mut Sim<M>) {}

    /// A step fires or ends. Until the next call, a program that keeps failing is restarted less and less often.
    fn reset_restart_backoff(&mut self, _sim: &mut Sim<M>) {}

    /// Says whether a long silence is in effect. Exits are excused during it, and periodic checks run rarely.
    fn set_silence(&mut self, _is_silent: bool, _sim: &mut Sim<M>) {}

    /// Has the recorded visit play a race. Returns whether there is such a client, which then ends with [`ClientCall::EndRace`].
    fn begin_race(&mut self, _race: Race, _sim: &mut Sim<M>) -> bool {
        false
    }

    /// Comes after each input, once a step has acted through the built-in clients.
    fn next_client_call(&mut self, _sim: &mut Sim<M>) -> Option<ClientCall> {
        None
    }

    /// Answers the last [`ClientCall::Fork`].
    fn answer_fork(&mut self, _forked: Forked, _sim: &mut Sim<M>) {}

    /// Moves the phase on. Returns whether nothing is left to wait for.
    fn advance(&mut self, sim: &mut Sim<M>) -> bool;

    /// Hears what nodes have reported, each with the number of `events` before it. Returns what it has found since the last call.
    fn look(
        &mut self,
        events: &[(HostIx, M::Event)],
        reports: Vec<(usize, HostIx, NodeReport)>,
        sim: &mut Sim<M>,
    ) -> Vec<Observation>;

    /// Who has a role now. `None` until the nodes have answered.
    fn find(&mut self, role: &Role, sim: &mut Sim<M>) -> Option<Vec<HostIx>>;

    /// Hands the driver a client's operation for a host. `None` if one of them is down.
    fn request(&mut self, client: usize, host: HostIx, op: &Op, sim: &mut Sim<M>) -> Option<RequestId>;
}
