//! What a built-in client can do. It awaits the result of each operation, and [joins](join_all) futures to do several at once.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use firedrill::orchestrator::{ClientCall, Ending, Forked, InjectedFault};
use firedrill::record::{FailedRequest, Learned, LearnedEffect};
use firedrill::scenario::stack::BuiltInCheck;
use firedrill::scenario::{Race, VerbId};
use firedrill_world::{Duration, Instant};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::effects::{Journal, Write};
use super::http::{Request, Response};
use crate::interleaving::Interleaving;

/// The most users of one client that work at the same time.
pub(crate) const USERS_MAX: usize = 8;

/// Counts the operations of a client.
pub(crate) type OperationId = u64;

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
    /// The position of the replica that gets it, unless the seed chooses.
    pub(crate) replica: Option<usize>,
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failure {
    /// In words that follow the name of the host.
    pub(crate) fact: String,
    pub(crate) request: FailedRequest,
}

impl Failure {
    pub(super) fn new(request: &str, symptom: &str, fact: String) -> Self {
        let request = FailedRequest {
            label: request.to_owned(),
            symptom: symptom.to_owned(),
            ..FailedRequest::default()
        };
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
    Raced(RaceVerdict),
    RaceWarning(String),
    LearnedEffects(Vec<LearnedEffect>),
    /// An effect has gone wrong on a service without a `delivery`.
    ReportedEffect(Failure),
    OutsideWarning(String),
}

/// A race that a step asks for.
#[derive(Debug)]
pub(crate) struct RaceOrder {
    pub(crate) race: Race,
    pub(crate) interleaving: Interleaving,
    pub(crate) has_replicas: bool,
    /// These three are as in a [`CheckOrder`].
    pub(crate) settles_within: Duration,
    pub(crate) recovers_within: Duration,
    pub(crate) is_alone: bool,
}

/// What has come of a race.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum RaceVerdict {
    Holds,
    Fails(Box<Failure>),
    /// The stack serves the two requests one after the other, for this reason.
    CannotOverlap(String),
    /// The visit cannot send them, for this reason.
    Unplayable(String),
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
    pub(crate) operations: Vec<(OperationId, Operation)>,
    pub(crate) completions: BTreeMap<OperationId, Completion>,
    last_operation: OperationId,
    /// Whether a wait has ended in the present poll.
    has_progressed: bool,
    pub(crate) call: Option<ClientCall>,
    pub(crate) forked: Option<Forked>,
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
    pub(crate) race: Option<RaceOrder>,
    /// How many users a step has added to the first one.
    pub(crate) further_users: usize,
    /// Whether a step has ever done that.
    pub(crate) has_overlapped: bool,
    pub(crate) journal: Journal,
    /// Whether the client is in an experiment, whose requests are no part of the drill's load.
    pub(super) is_experimenting: bool,
}

/// A future whose type is hidden, so that different ones can be joined.
pub(super) type Task<'a, T = ()> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Runs futures side by side, and polls them in their order.
pub(super) async fn join_all(mut tasks: Vec<Task<'_>>) {
    poll_fn(|context| {
        tasks.retain_mut(|task| task.as_mut().poll(context).is_pending());
        if tasks.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

#[derive(Clone, Default)]
pub(crate) struct Io(Rc<RefCell<Mailbox>>);

impl Io {
    pub(crate) fn mailbox(&self) -> RefMut<'_, Mailbox> {
        self.0.borrow_mut()
    }

    /// Runs the function of the client until all its futures wait. The executor calls this after each change of the mailbox, so no
    /// waker is needed.
    pub(crate) fn poll(&self, mut function: Pin<&mut dyn Future<Output = ()>>) -> Poll<()> {
        loop {
            let result = function.as_mut().poll(&mut Context::from_waker(Waker::noop()));

            // A future that has gone on may have done what an earlier one waits for.
            let has_progressed = std::mem::take(&mut self.mailbox().has_progressed);
            if result.is_ready() || !has_progressed {
                return result;
            }
        }
    }

    pub(super) async fn until<T>(&self, take: impl Fn(&mut Mailbox) -> Option<T>) -> T {
        let taken = poll_fn(|_| take(&mut self.mailbox()).map_or(Poll::Pending, Poll::Ready)).await;
        self.mailbox().has_progressed = true;
        taken
    }

    fn begin(&self, operation: Operation) -> OperationId {
        let mut mailbox = self.mailbox();
        mailbox.last_operation += 1;

        let id = mailbox.last_operation;
        mailbox.operations.push((id, operation));
        id
    }

    async fn perform(&self, operation: Operation) -> Completion {
        let id = self.begin(operation);
        self.until(|mailbox| mailbox.completions.remove(&id)).await
    }

    /// Does some work in a copy of the whole run, which is then thrown away. No time passes here meanwhile. `None` if the run has ended
    /// in that copy.
    pub(super) async fn in_copy<T: Serialize + DeserializeOwned>(&self, work: Task<'_, T>) -> Option<T> {
        self.call(ClientCall::Fork);

        match self.until(|mailbox| mailbox.forked.take()).await {
            Forked::Original(result) => serde_json::from_slice(&result).ok(),
            Forked::Copy => {
                let result = serde_json::to_vec(&work.await).expect("a result has only plain data");
                self.call(ClientCall::ExitCopy(result));
                std::future::pending().await
            }
        }
    }

    pub(super) fn call(&self, call: ClientCall) {
        let earlier = self.mailbox().call.replace(call);
        assert!(earlier.is_none(), "the run takes a call before the client runs again");
    }

    /// The clock of the client's host.
    pub(super) fn now(&self) -> Instant {
        self.mailbox().now
    }

    /// The time of the drill, which is 0 during the set-up.
    pub(super) fn drill_time(&self) -> Instant {
        self.drill_time_of(self.now())
    }

    /// The same for an earlier reading of the clock.
    pub(super) fn drill_time_of(&self, at: Instant) -> Instant {
        Instant::ZERO.after(self.mailbox().drill_began.map_or(Duration::ZERO, |began| at.since(began)))
    }

    /// An attempt at a write has just ended, and may have reached the service.
    pub(super) fn note_write(&self, unit: u64, step: usize, sent_at: Instant, has_timed_out: bool) {
        let write = Write {
            unit,
            step,
            sent_at,
            ended_at: self.now(),
            is_of_drill: self.is_working(),
            has_timed_out,
        };
        self.mailbox().journal.writes.push(write);
    }

    pub(crate) fn is_drill_over(&self) -> bool {
        self.mailbox().is_drill_over
    }

    /// Whether the client is in its drill, rather than in the set-up, an experiment or a check.
    pub(super) fn is_working(&self) -> bool {
        let mailbox = self.mailbox();
        mailbox.stage == Stage::Working && !mailbox.is_experimenting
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

    /// Sleeps until `is_done` holds, but no longer than `time`.
    pub(super) async fn sleep_unless(&self, time: Duration, is_done: impl Fn() -> bool) {
        let id = self.begin(Operation::Sleep { time, yields_to_end: false });
        self.until(|mailbox| (mailbox.completions.remove(&id).is_some() || is_done()).then_some(())).await;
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
