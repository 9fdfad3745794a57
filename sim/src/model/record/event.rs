//! The events of a run's timeline.

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use crate::model::scenario::Breakpoint;
use crate::model::scenario::{Operation, StepIx};

/// Something that happened in a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The time, in microseconds of the drill.
    pub at_us: u64,
    /// The name of the host, or `None` for the drill itself.
    pub node: Option<String>,
    /// What happened. The source of the event sets this, whatever its text is.
    pub kind: EventKind,
    /// The line of the timeline.
    pub text: String,
}

/// What an [`Event`] is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventKind {
    /// A program printed a line, or a node reported one of its own events.
    Output,
    /// A node reported an event that determines what follows, such as its promotion. A shortened timeline keeps it.
    Landmark,
    /// A host logged a line below the level that steps and expectations see.
    Debug,
    /// The simulated kernel did something.
    Kernel(NoteKind),
    /// A program hit the breakpoint of a step.
    Breakpoint,
    /// A host started.
    Boot,
    /// The program of a host ended, with this exit code unless a signal ended it.
    Exit(Option<i32>),
    /// A fault took a host down.
    Down,
    /// A host went down because its work had ended.
    Left,
    /// A step fired on these hosts.
    FaultStart(StepIx, Vec<HostIx>),
    /// The `for` of a step expired.
    FaultEnd,
    /// The expectation at this position in the file was decided. A released timeline does not tell which.
    Expectation(Option<usize>),
    /// A phase of the run began or ended.
    Phase,
    /// An invariant broke.
    Violation,
}

impl EventKind {
    /// The whole text of the kinds that have no details.
    pub(crate) const fn fixed_text(&self) -> Option<&'static str> {
        match self {
            Self::Boot => Some("boots"),
            Self::Down => Some("is down"),
            Self::Left => Some("has left"),
            Self::Output
            | Self::Landmark
            | Self::Debug
            | Self::Kernel(_)
            | Self::Breakpoint
            | Self::Exit(_)
            | Self::FaultStart(..)
            | Self::FaultEnd
            | Self::Expectation(_)
            | Self::Phase
            | Self::Violation => None,
        }
    }

    pub(crate) const fn ends_boot(&self) -> bool {
        matches!(self, Self::Down | Self::Left)
    }

    pub(crate) const fn is_fault(&self) -> bool {
        matches!(self, Self::FaultStart(..) | Self::FaultEnd)
    }
}

/// What the simulated kernel says about a node. It is not part of any program's output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KernelNote {
    /// What it is about.
    pub kind: NoteKind,
    /// The details.
    pub text: String,
}

/// What a [`KernelNote`] is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoteKind {
    /// Data was lost or refused in a way that depends on the file system.
    Storage,
    /// A fault killed a process.
    Killed,
    /// Any other effect of a fault.
    Fault,
    /// A process other than the main one crashed.
    Crash,
    /// A call failed because it is not simulated.
    Refused,
    /// The process of a test's host exited inside its function.
    EarlyExit,
}

impl KernelNote {
    /// The word that begins its line.
    pub(crate) const fn prefix(&self) -> &'static str {
        match self.kind {
            NoteKind::Storage | NoteKind::Killed | NoteKind::Fault | NoteKind::Crash => "kernel:",
            NoteKind::Refused => "firedrill:",
            NoteKind::EarlyExit => "error:",
        }
    }

    /// Its line in a timeline.
    pub fn line(&self) -> String {
        let subject = if self.kind == NoteKind::Refused { "the program " } else { "" };
        format!("{} {subject}{}", self.prefix(), self.text)
    }

    /// Whether the text of a `log` pattern asks for this note: it begins as the line does, and the line contains the rest.
    pub(crate) fn matches(&self, pattern: &str) -> bool {
        let rest = pattern.strip_prefix(self.prefix());
        self.kind != NoteKind::EarlyExit && rest.is_some_and(|rest| self.line().contains(rest.trim_start()))
    }
}

/// A call that a program has made.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) at_us: u64,
    pub(crate) host: usize,
    pub(crate) operation: Operation,
    /// Its path or port, or the system call that came before two readings of the clock.
    pub(crate) object: String,
    /// For a request or a reply: the host at the other end, and the kind of the request.
    pub(crate) exchange: Option<(usize, crate::model::scenario::RequestKind)>,
    /// The code that made it.
    pub(crate) site: String,
    /// The request of a built-in client that was in flight, unless there were several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) during: Option<InFlight>,
    /// For a request or a reply, the kind of the previous one between the same two ends. For a state machine, the input that it has handled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) follows: Option<String>,
}

/// One request of `[visit]` or `[jobs]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InFlight {
    /// As `during` names it.
    pub(crate) label: String,
    /// Tells it from other requests with that label.
    pub(crate) number: u64,
}

impl Call {
    /// Whether a breakpoint counts it, apart from the breakpoint's time and request.
    pub(crate) fn fits(&self, breakpoint: &Breakpoint) -> bool {
        let request = self.exchange.as_ref().map(|(_, request)| request);
        let has_kind = breakpoint.filter.request.as_ref().is_none_or(|wanted| Some(wanted) == request);
        let has_context = breakpoint.filter.follows.is_none() || breakpoint.filter.follows == self.follows;

        breakpoint.watches(HostIx(self.host), self.operation)
            && breakpoint.matches(&self.object)
            && has_kind
            && has_context
    }

    pub(crate) fn is_during(&self, label: &str) -> bool {
        self.during.as_ref().is_some_and(|request| request.label == label)
    }
}
