//! What a built-in client can do. It does one thing at a time, and awaits the result.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

use firedrill::orchestrator::{Ending, InjectedFault};
use firedrill::record::{FailedRequest, Learned};
use firedrill::scenario::VerbId;
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::{Duration, Instant};

use super::http::{Request, Response};

/// How the end of an answer is recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Framing {
    Http { is_head: bool },
    Line,
}

/// One request, on a connection of its own.
#[derive(Debug)]
pub(crate) struct Outgoing {
    pub(crate) service: String,
    pub(crate) port: u16,
    pub(crate) bytes: Vec<u8>,
    pub(crate) framing: Framing,
    pub(crate) timeout: Duration,
    /// The name by which a breakpoint can wait for this request. Only those of the drill have one.
    pub(crate) label: Option<String>,
}

/// Why a request has no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NoAnswer {
    /// No connection came about, so the request has had no effect.
    NotSent,
    Broken,
    TimedOut,
}

/// The symptom of each [`NoAnswer`]. Which of them a broken service gives depends on timing.
pub(crate) const NO_ANSWER: &str = "no answer";

impl NoAnswer {
    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::NotSent => "no connection",
            Self::Broken => "a broken connection",
            Self::TimedOut => "no answer in time",
        }
    }
}

/// A request that a command has sent, with its answer.
#[derive(Debug, Clone)]
pub(crate) struct Captured {
    pub(crate) port: u16,
    pub(crate) request: Request,
    /// Its status is 0 if no answer came.
    pub(crate) response: Response,
}

#[derive(Debug)]
pub(crate) enum Operation {
    /// Ends early with the drill, if `yields_to_end`.
    Sleep {
        time: Duration,
        yields_to_end: bool,
    },
    Send(Outgoing),
    /// The requests to the service that `captures` names are kept.
    Run {
        command: String,
        timeout: Duration,
        captures: Option<String>,
    },
    /// A number between these two, from the seed.
    Draw(u64, u64),
}

#[derive(Debug)]
pub(crate) enum Completion {
    Slept,
    Answered(Result<Vec<u8>, NoAnswer>),
    Ran(Ending, Vec<Captured>),
    Drawn(u64),
}

/// Why a check fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Failure {
    /// In words that follow the name of the host.
    pub(crate) fact: String,
    pub(crate) request: FailedRequest,
}

impl Failure {
    pub(super) fn new(request: &str, symptom: &str, fact: String) -> Self {
        let request =
            FailedRequest { label: request.to_owned(), symptom: symptom.to_owned(), exchanges: Vec::new() };
        Self { fact, request }
    }

    /// Adds it, unless one with its identity is there.
    pub(super) fn add_to(self, failures: &mut Vec<Self>) {
        let is_alike = |other: &Self| {
            other.request.label == self.request.label && other.request.symptom == self.request.symptom
        };
        if !failures.iter().any(is_alike) {
            failures.push(self);
        }
    }
}

/// What a check has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Judgement {
    Holds,
    /// One failure for each request and symptom, since `known` may name some of them.
    Fails(Vec<Failure>),
    /// A warning or an earlier failure has said why.
    Undecided,
    /// None of its reads succeeded, for this reason.
    Unread(String),
}

/// What a client tells the orchestrator.
#[derive(Debug)]
pub(crate) enum Notice {
    /// Asks for a clean restart of the services under test, during the set-up.
    WantsRestart,
    Learned(Learned),
    /// Nothing could make this check fail, so it is not run.
    CannotJudge(BuiltInCheck),
    SetupFailed(String),
    Warning(String),
    Judged(Judgement),
}

/// A check that is due.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckOrder {
    pub(crate) check: BuiltInCheck,
    /// How long a difference has to persist.
    pub(crate) settles_within: Duration,
    /// How long new work may take to succeed. That is at least as long.
    pub(crate) recovers_within: Duration,
    /// Whether no other client or command can have written during the drill.
    pub(crate) is_alone: bool,
    /// Whether the stack has a service that may lose its data.
    pub(crate) has_disposable: bool,
}

/// How far a client has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    #[default]
    Preparing,
    Prepared,
    Working,
    Finished,
}

/// What a client and its executor share.
#[derive(Debug, Default)]
pub(crate) struct Mailbox {
    pub(crate) now: Instant,
    pub(crate) operation: Option<Operation>,
    pub(crate) completion: Option<Completion>,
    pub(crate) stage: Stage,
    pub(crate) lines: Vec<String>,
    pub(crate) notices: Vec<Notice>,

    /// The ports on which each service listens, in ascending order.
    pub(crate) ports: BTreeMap<String, Vec<u16>>,
    pub(crate) has_restarted: bool,
    pub(crate) drill_began: Option<Instant>,
    pub(crate) is_drill_over: bool,
    pub(crate) faults: Vec<InjectedFault>,
    pub(crate) check: Option<CheckOrder>,
}

#[derive(Clone, Default)]
pub(crate) struct Io(Rc<RefCell<Mailbox>>);

impl Io {
    pub(crate) fn mailbox(&self) -> RefMut<'_, Mailbox> {
        self.0.borrow_mut()
    }

    /// The executor polls after each change of the mailbox, so no waker is needed.
    async fn until<T>(&self, take: impl Fn(&mut Mailbox) -> Option<T>) -> T {
        poll_fn(|_| take(&mut self.mailbox()).map_or(Poll::Pending, Poll::Ready)).await
    }

    async fn perform(&self, operation: Operation) -> Completion {
        let earlier = self.mailbox().operation.replace(operation);
        assert!(earlier.is_none(), "a client does one thing at a time");

        self.until(|mailbox| mailbox.completion.take()).await
    }

    /// The clock of the client's host.
    pub(super) fn now(&self) -> Instant {
        self.mailbox().now
    }

    /// The time of the drill, which is 0 during the set-up.
    pub(super) fn drill_time(&self) -> Instant {
        let mailbox = self.mailbox();
        Instant::ZERO.after(mailbox.drill_began.map_or(Duration::ZERO, |began| mailbox.now.since(began)))
    }

    pub(crate) fn is_drill_over(&self) -> bool {
        self.mailbox().is_drill_over
    }

    /// Whether the client is in its drill, rather than in the set-up or a check.
    pub(super) fn is_working(&self) -> bool {
        self.mailbox().stage == Stage::Working
    }

    /// Prints a line to the timeline.
    pub(super) fn print(&self, line: String) {
        self.mailbox().lines.push(line);
    }

    pub(super) fn notify(&self, notice: Notice) {
        self.mailbox().notices.push(notice);
    }

    pub(super) fn warn(&self, why: String) {
        self.notify(Notice::Warning(why));
    }

    /// `preferred` if the service listens there, and otherwise its lowest port.
    pub(super) fn port_of(&self, service: &str, preferred: Option<u16>) -> Result<u16, String> {
        let mailbox = self.mailbox();
        let ports = mailbox.ports.get(service).map_or(&[][..], Vec::as_slice);

        preferred.filter(|port| ports.contains(port)).or(ports.first().copied()).ok_or_else(|| {
            format!(
                "cannot reach {service}, which listens on no port or only on loopback; let it listen on 0.0.0.0, and give it a `ready`"
            )
        })
    }

    /// Whether a power loss came within `window` after work that was begun and acknowledged at these times.
    pub(super) fn precedes_power_loss(&self, sent: Instant, acknowledged: Instant, window: Duration) -> bool {
        let is_soon_after = |fault: &InjectedFault| (sent..=acknowledged.after(window)).contains(&fault.at);
        self.mailbox().faults.iter().any(|fault| VerbId::of(fault.verb).cuts_power() && is_soon_after(fault))
    }

    pub(super) fn has_changed_clocks(&self) -> bool {
        self.mailbox().faults.iter().any(|fault| VerbId::of(fault.verb).changes_clock())
    }

    pub(super) async fn sleep(&self, time: Duration) {
        self.perform(Operation::Sleep { time, yields_to_end: false }).await;
    }

    /// Sleeps, but not beyond the end of the drill.
    pub(super) async fn idle(&self, time: Duration) {
        self.perform(Operation::Sleep { time, yields_to_end: true }).await;
    }

    /// Sleeps before the next attempt at something that began at `since`. Returns false, at once, if `limit` has passed.
    pub(super) async fn back_off(&self, since: Instant, limit: Duration) -> bool {
        const PAUSE_MIN: Duration = Duration::from_secs(1);
        const PAUSE_MAX: Duration = Duration::from_secs(120);

        let waited = self.now().since(since);
        if waited >= limit {
            return false;
        }
        self.sleep(waited.clamp(PAUSE_MIN, PAUSE_MAX).min(limit - waited)).await;
        true
    }

    pub(super) async fn draw(&self, least: u64, most: u64) -> u64 {
        let Completion::Drawn(number) = self.perform(Operation::Draw(least, most)).await else {
            unreachable!("a draw completes with a number")
        };
        number
    }

    /// The bytes of a complete answer.
    pub(super) async fn send(&self, outgoing: Outgoing) -> Result<Vec<u8>, NoAnswer> {
        let Completion::Answered(answer) = self.perform(Operation::Send(outgoing)).await else {
            unreachable!("a request completes with an answer")
        };
        answer
    }

    pub(super) async fn run(
        &self,
        command: String,
        timeout: Duration,
        captures: Option<String>,
    ) -> (Ending, Vec<Captured>) {
        let Completion::Ran(ending, captured) =
            self.perform(Operation::Run { command, timeout, captures }).await
        else {
            unreachable!("a command completes with its end")
        };
        (ending, captured)
    }

    pub(super) async fn restart_services(&self) {
        self.notify(Notice::WantsRestart);
        self.until(|mailbox| std::mem::take(&mut mailbox.has_restarted).then_some(())).await;
    }

    /// Ends the client's part of the set-up, and waits for the drill.
    pub(super) async fn await_drill(&self) {
        self.mailbox().stage = Stage::Prepared;
        self.until(|mailbox| mailbox.drill_began).await;
        self.mailbox().stage = Stage::Working;
    }

    /// Ends the client's work, if it has not ended yet, and waits for a check.
    pub(super) async fn next_check(&self) -> CheckOrder {
        self.mailbox().stage = Stage::Finished;
        self.until(|mailbox| mailbox.check.take()).await
    }
}
