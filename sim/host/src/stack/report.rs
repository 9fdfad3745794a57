//! What a node tells the [orchestrator](super::orchestrator).
//!
//! [`Seen`](crate::Seen) is released and cannot grow. So a report travels as a line that begins with a line break, which no program can print.

use serde::{Deserialize, Serialize};

use super::assertion::Assertion;

/// Begins a report.
pub(super) const MARK: char = '\n';

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Report {
    /// A node of a stack waits for its start.
    Booted,
    /// The program has ended unasked, and its supervisor starts it again.
    Restarts,
    /// It has not ended on `SIGTERM` in time, and is killed.
    Unstopped,
    Assertion(Assertion),
    /// A line in the file of assertions is none, for this reason.
    Malformed(String),
    Ended(Task, Ending),
    /// The driver's line for a request.
    Reply(u64, String),
    /// A process of the driver has ended, perhaps with a request.
    DriverEnded(Option<u64>, Ending),
}

/// Why a command runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Task {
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
}

/// How a command has ended.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Ending {
    /// Its first line.
    pub(super) command: String,
    pub(super) code: Option<i32>,
    /// Whether it has run into its timeout.
    pub(super) is_late: bool,
    /// Whether it was killed before that, with all processes of its node.
    pub(super) is_killed: bool,
    /// Whether a fault of its own host may be the reason.
    pub(super) is_excused: bool,
    /// In words that follow the command, with its last words.
    pub(super) how: String,
    /// Kept for a role only.
    pub(super) output: String,
}

impl Ending {
    pub(super) fn is_success(&self) -> bool {
        self.code == Some(0)
    }

    /// Whether the shell says that the program is not there, or not executable.
    pub(super) const fn has_not_started(&self) -> bool {
        matches!(self.code, Some(126 | 127))
    }
}

impl Report {
    pub(super) fn line(&self) -> String {
        format!("{MARK}{}", serde_json::to_string(self).unwrap_or_default())
    }

    pub(super) fn of(line: &str) -> Option<Self> {
        serde_json::from_str(line.strip_prefix(MARK)?).ok()
    }
}
