//! The table of all rules that excuse evidence.

use serde::{Deserialize, Serialize};

/// What a drill did that may excuse something. Each has its row in [`RULES`], in the same order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the rows describe them")]
pub enum Cause {
    DiskError,
    KilledProcess,
    UnresolvedNames,
    DamagedFile,
    Stopped,
    NodeDown,
    WrongClock,
    UnknownAnswer,
    StalledCheck,
    VacantRole,
    BlockedCheck,
    IdleFaults,
    KilledWriter,
    MissedTrigger,
    LongSilence,
}

/// In which drills a rule excuses a missing check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Never,
    /// A campaign still needs one drill that ran every check.
    RandomDrills,
    Always,
}

/// A rule that excuses evidence.
#[derive(Debug)]
pub struct Rule {
    /// Its key.
    pub cause: Cause,
    /// The name that is printed with each use.
    pub name: &'static str,
    /// The fault, and what it must have struck.
    pub condition: &'static str,
    /// What is excused then.
    pub excuses: &'static str,
    pub(super) excuses_exits: bool,
    pub(super) missing_checks: Scope,
}

/// Every excuse.
pub const RULES: [Rule; 15] = [
    Rule {
        cause: Cause::DiskError,
        name: "disk_error",
        condition: "a system call of a program or check failed because of `disk`, `fail_sync` or `disk_error`",
        excuses: "its prompt exit",
        excuses_exits: true,
        missing_checks: Scope::Never,
    },
    Rule {
        cause: Cause::KilledProcess,
        name: "killed_process",
        condition: "`crash` killed one process of a program",
        excuses: "the program's prompt exit",
        excuses_exits: true,
        missing_checks: Scope::Never,
    },
    Rule {
        cause: Cause::UnresolvedNames,
        name: "unresolved_names",
        condition: "a check or a starting program looked up a name during `dns_failure`",
        excuses: "its prompt exit",
        excuses_exits: true,
        missing_checks: Scope::Never,
    },
    Rule {
        cause: Cause::DamagedFile,
        name: "damaged_file",
        condition: "a program or a check read a file after `corrupt_file` or `truncate_file`",
        excuses: "its exit at any later time; in a random drill, also the skipped checks that need its host",
        excuses_exits: true,
        missing_checks: Scope::RandomDrills,
    },
    Rule {
        cause: Cause::Stopped,
        name: "stopped",
        condition: "`stop` asked a program to end",
        excuses: "any exit code, but not a crash",
        excuses_exits: true,
        missing_checks: Scope::Never,
    },
    Rule {
        cause: Cause::NodeDown,
        name: "node_down",
        condition: "a fault keeps some nodes down or paused when they should be checked",
        excuses: "skipping their expectations and recovery checks, and skipping `answers_clients` without a quorum",
        excuses_exits: false,
        missing_checks: Scope::Always,
    },
    Rule {
        cause: Cause::WrongClock,
        name: "wrong_clock",
        condition: "the drill changed the clock of a server in an `eventual` system",
        excuses: "an older write replacing a newer one",
        excuses_exits: false,
        missing_checks: Scope::Always,
    },
    Rule {
        cause: Cause::UnknownAnswer,
        name: "unknown_answer",
        condition: "the outcome of a dequeue stayed unknown, in a drill with faults",
        excuses: "one lost element for each such dequeue",
        excuses_exits: false,
        missing_checks: Scope::Always,
    },
    Rule {
        cause: Cause::StalledCheck,
        name: "stalled_check",
        condition: "a run of an `always` check timed out, in a drill with faults",
        excuses: "that timeout; the check must still give a result both during and after the drill",
        excuses_exits: false,
        missing_checks: Scope::Always,
    },
    Rule {
        cause: Cause::VacantRole,
        name: "vacant_role",
        condition: "a random step targeted a role that no host had",
        excuses: "skipping that step",
        excuses_exits: false,
        missing_checks: Scope::RandomDrills,
    },
    Rule {
        cause: Cause::BlockedCheck,
        name: "blocked_check",
        condition: "random faults left an `always` check undecided, or blocked every compare-and-set or every operation of a test",
        excuses: "skipping that check, if another drill of the campaign runs it",
        excuses_exits: false,
        missing_checks: Scope::RandomDrills,
    },
    Rule {
        cause: Cause::IdleFaults,
        name: "idle_faults",
        condition: "no fault of a random drill had an effect, or none met the work of its clients",
        excuses: "that drill, if another drill of the campaign has such a fault",
        excuses_exits: false,
        missing_checks: Scope::RandomDrills,
    },
    Rule {
        cause: Cause::KilledWriter,
        name: "killed_writer",
        condition: "a thread was killed or lost power while it wrote an assertion",
        excuses: "the truncated record, unless it indicates a failure",
        excuses_exits: false,
        missing_checks: Scope::Always,
    },
    Rule {
        cause: Cause::MissedTrigger,
        name: "missed_trigger",
        condition: "with one seed of a finding, the event that triggers a step did not occur, or no fault met the clients' work",
        excuses: "that seed, if another seed has what it lacks",
        excuses_exits: false,
        missing_checks: Scope::RandomDrills,
    },
    Rule {
        cause: Cause::LongSilence,
        name: "long_silence",
        condition: "`isolate` lasts for ten minutes or more, in a drill with `[resumes]`",
        excuses: "the exit of any service or client during that time, but not a crash",
        excuses_exits: true,
        missing_checks: Scope::Never,
    },
];

impl Cause {
    /// Its row.
    pub const fn rule(self) -> &'static Rule {
        &RULES[self as usize]
    }
}
