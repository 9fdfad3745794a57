//! The facts on which a verdict rests.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::rules::Cause;

/// One fact about a run or a campaign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence<'a> {
    /// A drill was played to its end.
    Completed,
    /// An invariant broke.
    Violation(Breach<'a>),
    /// The drill did not go as its file requires: it missed an expectation, a step never fired, or the defect of `fails` did not show.
    Deviation,
    /// A process ended.
    Termination(Termination),
    /// The command of a `[[check]]` failed while faults were being injected.
    FailedCheck {
        /// Whether it gave an answer. Otherwise the shell could not start one of its programs.
        has_answered: bool,
        /// The fault that struck the command itself.
        strike: Option<Strike>,
    },
    /// A check did not run, or could not decide.
    MissingCheck {
        /// Its name.
        check: &'a str,
        /// What the drill itself did to prevent it.
        cause: Option<Cause>,
        /// Whether the drill is one of a campaign, where other drills can make the check.
        is_random: bool,
    },
    /// The run failed after the simulation had refused it something.
    Unsupported,
    /// Two runs of one seed differed.
    Divergence,
    /// The user interrupted the command.
    Interruption,
}

/// A broken invariant, in the terms by which a file can name it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Breach<'a> {
    /// The name of the invariant.
    pub rule: &'a str,
    /// The kind of node; empty where all are alike.
    pub kind: &'a str,
    /// What was seen, or the name of a check or an assertion.
    pub message: &'a str,
    /// The message as output shows it, if it contains a secret. Users copy their patterns from output.
    pub masked: Option<&'a str>,
    /// The function in which a process crashed, or nothing.
    pub site: &'a str,
    /// For a check: the words of the first new error of a service, if there was one.
    pub first_error: Option<&'a str>,
    /// For a check of a visit or of jobs: the request, and its field or status.
    pub request: Option<(&'a str, &'a str)>,
    /// Whether the run could not go on. Turning the invariant off does not make up for the rest of the run.
    pub has_ended_run: bool,
    /// Whether the message is such a name, in which every character counts.
    pub is_name: bool,
    /// Whether the invariant is about liveness.
    pub liveness: bool,
}

/// The end of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Termination {
    /// Which process ended.
    pub process: Process,
    /// How it ended.
    pub status: Status,
    /// The injected fault that is most likely to be the reason.
    pub strike: Option<Strike>,
    /// Whether a `stop` step had asked it to end.
    pub is_stopped: bool,
    /// Whether the file's `restart` policy starts it again.
    pub is_restarted: bool,
}

/// The part that a process has in a drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Process {
    /// The main process of a service, or a state machine.
    Service,
    /// The main process of a client, whose exit code is the result of a test.
    Client,
    /// Any other process, such as a worker or a part of a command.
    Other,
}

/// How a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// It finished its work, shut down cleanly on request, or was killed by the drill.
    Expected,
    /// Any other exit, or a signal that is not a crash.
    Failure,
    /// It raised `SIGABRT`. Databases do that on purpose when their disk fails.
    Abort,
    /// It brought `SIGSEGV`, `SIGBUS`, `SIGILL`, `SIGFPE` or `SIGTRAP` on itself.
    Crash,
    /// The function of a test's host panicked.
    Panic,
}

/// The effect of an injected fault on a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Strike {
    /// What the fault did.
    pub cause: Cause,
    /// Whom it reached.
    pub contact: Contact,
    /// How long ago that was.
    pub age: Duration,
}

/// How close a fault came to a process, the closest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Contact {
    /// It struck the process, or a child that then failed.
    Process,
    /// It struck another process of the same program.
    Program,
    /// The program has since repeated the failed call with success, or has not read the damaged file.
    Remote,
}
