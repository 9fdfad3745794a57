//! What a node of programs tells the [orchestrator](super::Orchestrator).

use serde::{Serialize, Serializer};

use crate::model::record::{Detail, KernelNote};
use crate::model::scenario::EventRow;
use crate::model::text::Secrets;
use crate::model::verdict::{Strike, Termination};

/// The event of an assertion that held.
pub const ASSERTS: EventRow = EventRow {
    name: "asserts",
    doc: "An assertion whose name contains this text was reached and held.",
    has_text: true,
};
/// The event of a step's command that succeeded.
pub const RAN: EventRow = EventRow {
    name: "ran",
    doc: "A step's command whose first line contains this text has succeeded.",
    has_text: true,
};

/// The work between two reports of a node, in system calls. A prime does not fall into step with a loop.
pub const WORK_SAMPLE: u64 = 4_099;

/// An event of a node that is not program output. It is serialized only for the digest.
#[derive(Debug, Clone, Serialize)]
pub enum NodeReport {
    /// A node of a stack waits for its start.
    Booted,
    /// The program has ended unasked, and its supervisor starts it again.
    Restarts,
    /// It has not ended on `SIGTERM` in time, and is killed.
    Unstopped,
    /// It has released a lock or changed a file that another host waits for, on a shared volume.
    VolumeChanged,
    /// It has seen calls that the built-in clients want to know, and keeps them for the orchestrator.
    Calls,
    /// A call to an outside service has gone wrong for a reason in the file.
    Outside(OutsideTrouble),
    /// A program has declared or evaluated an assertion.
    Assertion(Assertion),
    /// A line in the file of assertions is none, for this reason.
    Malformed(String),
    /// These records are begun and not finished, in place of those that were reported before.
    Unfinished(Vec<Fragment>),
    /// The writer of this record was killed, or lost power.
    Interrupted(Fragment),
    /// A command has ended.
    Ended(Task, Ending),
    /// The driver's line for a request.
    Reply(u64, String),
    /// A process of the driver has ended, perhaps with a request.
    DriverEnded(Option<u64>, Ending),
    /// The program has ended, or another process has crashed.
    #[serde(skip)]
    Terminated(Terminated),
    /// The kernel has made a note.
    #[serde(skip)]
    Kernel(KernelNote),
    /// The node's program has started.
    #[serde(skip)]
    Started,
    /// The node has done another [`WORK_SAMPLE`] of work, the last of it in the process of this name.
    #[serde(skip)]
    Worked(String),
    /// A client program has sent data to another host, or tried to connect.
    #[serde(skip)]
    Requested,
    /// A client program has received data from another host.
    #[serde(skip)]
    Served,
    /// Requests of other hosts have arrived or ended.
    #[serde(skip)]
    Traffic(std::sync::Arc<[super::Traffic]>),
    /// Something may have gone wrong that the drill cannot see.
    #[serde(skip)]
    BlindSpot(BlindSpot),
    /// The simulation has made a program slower than it might be on Linux.
    #[serde(skip)]
    Delay(Delay),
    /// A program has looked for a temporary file of the real machine that the drill does not refer to. No digest may depend on this.
    #[serde(skip)]
    Hidden(std::path::PathBuf),
}

/// See [`NodeReport::Delay`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Delay {
    /// The name of the process.
    pub program: String,
    /// What it was charged for.
    pub cause: DelayCause,
}

/// What costs more time in a simulation than on Linux.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DelayCause {
    /// Reading clocks without blocking.
    ClockReadings,
    /// Yielding without blocking.
    Yields,
    /// Waiting in a loop without a system call.
    Spins,
    /// Sleeping for less than a millisecond, again and again.
    ShortSleeps,
    /// Starting processes at more than the node's rate.
    Forks,
}

impl Delay {
    /// Shorter delays are below the usual timeouts, and are not reported.
    pub const NOTICEABLE: std::time::Duration = std::time::Duration::from_millis(100);

    /// The text of the warning.
    pub fn describe(&self, host: &str) -> String {
        let activity = match self.cause {
            DelayCause::ClockReadings => "read the clock in a loop",
            DelayCause::Yields => "yielded in a loop",
            DelayCause::Spins => "waited in a spin loop",
            DelayCause::ShortSleeps => "slept for microseconds in a loop",
            DelayCause::Forks => "started hundreds of processes a second",
        };
        format!(
            "the simulator held up `{}` on {host} for over {} ms while it {activity}; if a timeout expired, try a longer one",
            self.program,
            Self::NOTICEABLE.as_millis()
        )
    }
}

/// See [`NodeReport::BlindSpot`].
#[derive(Debug, Clone)]
pub enum BlindSpot {
    /// The program has exited with 0 long after it started the process of this name, which now keeps the node up.
    LateSuccessor(String),
    /// A program that `ends` has exited with 0 before its child of this name, which is killed.
    UnfinishedChild(String),
    /// `env` sends assertions to a place where nobody reads them.
    RedirectedAssertions,
    /// The program has failed while a service that it depends on was booting, and gets another start.
    EarlyStart,
    /// A power loss has spared unsynced writes on a shared volume, because another host that mounts it kept running.
    SparedVolume,
    /// The verb `hang` has suspended the program, and keeps its readiness from being tested.
    Hung,
    /// The process of this name was killed inside the handler of a fatal signal.
    HangingHandler(String),
    /// A thread repeats a failing or empty system call without sleeping.
    BusyLoop {
        /// The name of its process.
        program: String,
        /// The name of the call.
        call: &'static str,
    },
}

impl BlindSpot {
    /// The warning for [`Self::HangingHandler`].
    pub fn describe_handler(host: &str, program: &str) -> String {
        format!("`{program}` on {host} has crashed, and hangs in its signal handler; `look` shows where")
    }
}

/// The start of a record in the file of assertions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Fragment {
    /// As much of it as a message quotes.
    pub quoted: String,
    /// Whether it already points to a failed assertion.
    pub suggests_failure: bool,
}

/// One record of an assertion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Assertion {
    /// Its message.
    pub name: String,
    /// `None` if it is only declared, or is a `sometimes` whose time has not come.
    pub holds: Option<bool>,
    /// Whether a campaign has to reach it.
    pub required: bool,
    /// Whether it is a `sometimes`.
    #[serde(skip)]
    pub is_sometimes: bool,
    /// Its place and its details, in words that follow "fails".
    pub circumstances: String,
}

/// The end of a process, with what a message says of it.
#[derive(Debug, Clone)]
pub struct Terminated {
    /// The evidence.
    pub termination: Termination,
    /// In words that follow the name of the host.
    pub how: String,
    /// Its exit code, if it has one.
    pub code: Option<i32>,
    /// The function in which it crashed.
    pub site: Option<String>,
    /// Whether the node's last lines may give the reason.
    pub has_last_words: bool,
    /// As [`Ending::substitutions`], for the command line of a client.
    pub substitutions: String,
}

/// Why a command runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[expect(missing_docs, reason = "the keys of a scenario file")]
pub enum Task {
    Setup,
    Ready,
    Bootstrap,
    Step {
        may_fail: bool,
    },
    /// By the number of the question.
    Role(u64),
    /// By its place in the stack, and whether the stack has recovered.
    Check(usize, bool),
    /// Whether it enters the read-only mode, or leaves it.
    ReadOnly(bool),
    /// A built-in client runs it, as its operation of this number.
    BuiltIn(u64),
}

/// How a command has ended.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Ending {
    /// Its first line.
    pub command: String,
    /// Its exit code, if it has one.
    pub code: Option<i32>,
    /// Whether it has run into its timeout.
    pub is_late: bool,
    /// Whether it was killed before that, with all processes of its node.
    pub is_killed: bool,
    /// The fault that struck one of its processes, if it failed.
    #[serde(rename = "is_excused", serialize_with = "is_some")]
    pub strike: Option<Strike>,
    /// In words that follow the command, with its last words.
    pub how: String,
    /// A clause that lists the placeholders that were replaced in the command, or nothing.
    #[serde(skip)]
    pub substitutions: String,
    /// Kept only for a role and a built-in client.
    pub output: String,
}

fn is_some<S: Serializer>(strike: &Option<Strike>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bool(strike.is_some())
}

impl Ending {
    /// Its failure, in words that follow the name of the host.
    pub fn failure(&self) -> String {
        format!("runs `{}`, which {}{}", self.command, self.how, self.substitutions)
    }

    /// Its failure, for a record.
    pub fn detail(&self) -> Detail {
        Detail::Command { command: self.command.clone(), how: self.how.clone(), is_late: self.is_late }
    }

    /// Whether it exited with 0.
    pub fn is_success(&self) -> bool {
        self.code == Some(0)
    }

    /// Whether the shell says that the program is not there, or not executable.
    pub const fn has_not_started(&self) -> bool {
        matches!(self.code, Some(126 | 127))
    }
}

impl NodeReport {
    /// What it adds to the digest, in the form that recorded runs have.
    pub(crate) fn fingerprint(&self, secrets: &Secrets) -> Option<String> {
        let line = if let Self::Kernel(note) = self {
            note.line()
        } else if let Self::Traffic(_) = self {
            // This is the most frequent report, and even a serialization that fails allocates.
            return None;
        } else {
            format!("\n{}", serde_json::to_string(self).ok()?)
        };
        let line = secrets.mask(&line);
        Some(format!("Line({line:?})"))
    }

    /// The name and the text by which steps and expectations can wait for it.
    pub(crate) fn event(&self) -> Option<(&'static str, String)> {
        if let Self::Assertion(Assertion { name, holds: Some(true), .. }) = self {
            return Some((ASSERTS.name, format!("✓ {name}")));
        }

        let Self::Ended(Task::Step { .. }, ending) = self else { return None };
        ending.is_success().then(|| (RAN.name, format!("✓ {}", ending.command)))
    }
}

/// Why a call to an outside service has not worked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum OutsideTrouble {
    /// A program of the node has looked up this name, which the drill does not have.
    Unresolved(String),
    /// The stand-in of the node has no answer for a request.
    NoRoute {
        /// The request without its ids.
        kind: String,
        /// A route that would match it.
        route: String,
    },
    /// An answer takes a field that its request lacks.
    NoField {
        /// The request without its ids.
        kind: String,
        /// The name of that field.
        field: String,
    },
    /// The stand-in could not read a request, for this reason.
    Unreadable(&'static str),
    /// The host of this name has rejected the node's certificate.
    Rejected(String),
    /// TLS has failed in another way.
    Tls {
        /// The name of the other host.
        caller: String,
        /// What the library says.
        why: String,
    },
}
