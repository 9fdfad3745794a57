//! The verbs that only programs have, and what each is to the [kernel](crate::kernel).

use firedrill::file::{Key, Kind, key, need};
use firedrill::orchestrator::Task;
use firedrill::scenario::{Action, Args, Need, Objection, Race, USERS, Verb, VerbId, WHO};

use super::commands::{Command, TIMEOUT};
use crate::kernel::{Ailment, Blow, Victim};
use crate::net::error_replies::ErrorReply;
use crate::protocols::http_kind;
use crate::workloads::io::USERS_MAX;

const PORT: Key =
    key("port", Kind::count(1, 65_535), "Affects only connections that have this port at either end.");
const FILE: Key =
    key("file", Kind::TEXT, "Part of the file's path [default: any file that programs have written].");

/// The default status of `error_reply`.
const UNAVAILABLE: u64 = 503;

pub(crate) const VERBS: &[Verb] = &[
    Verb {
        name: "crash",
        keys: &[
            WHO,
            key("process", Kind::TEXT, "Kills only one process with this name, as `ps -e` shows it."),
            key(
                "worker",
                Kind::BOOL,
                "Kills only one worker: a forked process that runs the same program as its parent.",
            ),
        ],
        words: "crash {target}[, only {process}][, only a worker{worker}]",
        example: "crash = \"b\"",
        doc: "Sends SIGKILL, as the OOM killer does. The machine stays up, so unsynced data survives and \
              peers see their connections close.",
        need: Need::Up,
        check: |args| {
            (args.truth("worker") && args.text("process").is_some()).then(|| Objection {
                key: Some("worker"),
                problem: "`process` and `worker` both say which process crashes".to_owned(),
                label: "one too many",
                help: "leave out one of them".to_owned(),
            })
        },
        ..Verb::PLAIN
    },
    Verb {
        name: "hang",
        keys: &[WHO],
        example: "hang = \"b\"",
        doc: "Suspends the program until it is restarted, even past `time_limit`. Its ports stay open, and it counts \
              as ready. Use this to test that your checks notice.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "starve",
        keys: &[WHO],
        example: "starve = \"b\"",
        doc: "Starves one thread at a time of CPU for 16 ms to 2 s, after any of its system calls. The other \
              threads keep running.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "fail_sync",
        keys: &[WHO],
        example: "fail_sync = \"b\"",
        doc: "Makes syncs fail with EIO. No later sync writes the affected pages, which stay readable until \
              they are evicted from the page cache.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "disk_error",
        keys: &[
            WHO,
            key("only", Kind::choice(&["read", "write"]), "The kind of call that fails [default: both]."),
        ],
        example: "disk_error = { target = \"b\", only = \"read\" }",
        doc: "Makes writes, syncs and changes to directory entries fail with EIO, as well as reads of files \
              that programs have written.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "corrupt_file",
        keys: &[WHO, FILE],
        example: "corrupt_file = { target = \"b\", file = \"wal\" }",
        doc: "Flips a bit in a file, even if the host is down.",
        ..Verb::PLAIN
    },
    Verb {
        name: "truncate_file",
        keys: &[
            WHO,
            FILE,
            key(
                "bytes",
                Kind::count(1, 1 << 40),
                "The number of bytes to remove [default: chosen from the seed].",
            ),
        ],
        example: "truncate_file = { target = \"b\", file = \"wal\", bytes = 10 }",
        doc: "Truncates a file, even if the host is down.",
        ..Verb::PLAIN
    },
    Verb {
        name: "reset",
        keys: &[WHO, PORT],
        example: "reset = \"b\"",
        doc: "Resets the target's connections to other hosts and to clients. Both ends get ECONNRESET.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "half_open",
        keys: &[WHO, PORT],
        example: "half_open = \"b\"",
        doc: "Resets the target's connections to other hosts without notifying them. The other end finds out \
              only when it sends.",
        need: Need::Up,
        milder: &["reset"],
        ..Verb::PLAIN
    },
    Verb {
        name: "delay_connection",
        keys: &[WHO, need("by", Kind::DURATION, "The delay added to the connection's data."), PORT],
        words: "delay_connection {target} by {by}[, port {port}]",
        example: "delay_connection = { target = \"b\", by = \"2s\" }",
        doc: "Delays incoming data on one of the target's connections, chosen from the seed, so that data on \
              the others overtakes it.",
        check: |args| {
            args.duration("by").is_some_and(|by| by.is_zero()).then(|| Objection {
                key: Some("by"),
                problem: "a delay of no time changes nothing".to_owned(),
                label: "zero",
                help: "write for example by = \"500ms\"".to_owned(),
            })
        },
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "short_reads",
        keys: &[WHO],
        example: "short_reads = \"b\"",
        doc: "Splits incoming TCP data from other hosts and clients into pieces, so that a read returns only \
              part of a message.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "reset_mid_message",
        keys: &[WHO, PORT],
        example: "reset_mid_message = \"b\"",
        doc: "Delivers only the start of a message to the target, and then gives both ends ECONNRESET. \
              Affects every open connection and some new ones.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "error_reply",
        keys: &[
            WHO,
            key(
                "status",
                Kind::count(429, 599),
                "429, which comes with `Retry-After: 1`, or a status of 5xx [default: 503].",
            ),
            key(
                "after_effect",
                Kind::BOOL,
                "Whether the target carries the request out before the error replaces its reply.",
            ),
            key("kind", Kind::TEXT, "Affects only requests of this kind, such as \"POST /orders/*/pay\"."),
            key("times", Kind::count(1, 1_000_000), "Affects only this many requests on each host."),
        ],
        words: "error_reply {target}[, status {status}][, after the effect{after_effect}][, to {kind}][, at most {times}]",
        example: "error_reply = { target = \"b\", status = 500, after_effect = true }",
        doc: "Answers the HTTP requests that other services and clients send to the target with an error, and closes their \
              connections, as a load balancer would.",
        check: check_error_reply,
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "dns_failure",
        keys: &[WHO],
        example: "dns_failure = \"b\"",
        doc: "Makes lookups of other hosts' names fail on the target. Names that a program has added to `/etc/hosts` still resolve.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "failover",
        keys: &[WHO],
        example: "failover = \"b\"",
        doc: "Cuts a host's power, and starts it from the same disk at a new address, to which its name then \
              resolves. The old address stays silent.",
        need: Need::Booted,
        ..Verb::PLAIN
    },
    Verb {
        name: "read_only",
        keys: &[WHO],
        example: "read_only = \"b\"",
        doc: "Makes a database refuse writes, by the commands in its `read_only_mode`.",
        ends: Some("makes it writable again"),
        ..Verb::PLAIN
    },
    Verb {
        name: "race",
        keys: Race::KEYS,
        words: "race {first}[ number {first_nth}][ and {second}][ number {second_nth}][ of two visits{two_visits}]",
        example: "race = { first = \"POST /orders/*/pay\", second = \"DELETE /orders/*\" }",
        doc: "Goes through the interleavings of two requests of `[visit]`, and fails if one ends as neither serial order \
              does. See [Races](races.md).",
        ..Verb::PLAIN
    },
    Verb {
        name: "overlap",
        keys: &[need(USERS, Kind::count(2, USERS_MAX as u64), "The number of users, from 2 to 8.")],
        words: "overlap of {users} users",
        example: "overlap = 2",
        doc: "Lets several users of `[visit]` and `[jobs]` work at the same time.",
        ends: Some("leaves one user"),
        ..Verb::PLAIN
    },
    Verb {
        name: "run",
        keys: &[
            need(
                "on",
                Kind::TARGET,
                "The hosts to run on. If a host is down, the command runs at its next start, before the \
                 program.",
            ),
            need("command", Kind::TEXT, "A shell command, with the environment of the program."),
            key("may_fail", Kind::BOOL, "Whether the command may fail without failing the drill."),
            key(
                "timeout",
                Kind::DURATION,
                "The time after which the command is killed and counts as failed [default: 1min].",
            ),
            key(
                "procedure",
                Kind::TEXT,
                "Instead of `on`, `command` and `timeout`: the name of a [[procedure]]. It waits until the host's \
                 earlier procedures have ended.",
            ),
        ],
        words: "run on {on}: {command}",
        example: "run = { on = \"b\", command = \"pg_ctl promote\" }",
        doc: "Runs a shell command alongside the program. The command must succeed, and then emits the event \
              `ran`.",
        ..Verb::PLAIN
    },
];

/// Users write a route as its provider does, and a kind has `*` for a segment such as `v1`.
fn kind_of_route(route: &str) -> Option<String> {
    let (method, path) = route.split_once(' ').filter(|(_, path)| path.starts_with('/'))?;
    Some(http_kind(method, path))
}

/// A correct client may take these statuses at their word, and would be blamed for that.
fn check_error_reply(args: &Args) -> Option<Objection> {
    let status = args.count("status").unwrap_or(UNAVAILABLE);

    let (problem, help) = if let Some(kind) = args.text("kind").filter(|kind| kind_of_route(kind).is_none()) {
        (
            format!("{kind:?} is no kind of HTTP request"),
            "write a method and a path, such as \"POST /orders/*/pay\"",
        )
    } else if (430..500).contains(&status) {
        (format!("status {status} is no temporary error"), "write 429, or a status from 500 to 599")
    } else if args.truth("after_effect") && [429, UNAVAILABLE].contains(&status) {
        (
            format!("status {status} says that a request has had no effect"),
            "write status = 500, or leave out `after_effect`",
        )
    } else {
        return None;
    };
    Some(Objection { key: None, problem, label: "here", help: help.to_owned() })
}

/// What the kernel has to hear before it runs next.
#[derive(Debug)]
pub(super) enum Order {
    Strike(Blow),
    Begin(Ailment),
    End,
    Run(Command),
    ReadOnly,
    ErrorReply(ErrorReply),
    Hang,
    Overlap { users: usize },
}

impl Order {
    pub(super) fn of(Action { verb, args }: &Action) -> Self {
        let port = args.count("port").map(|port| port as u16);
        let file = || args.text("file").unwrap_or_default().to_owned();
        #[expect(clippy::wildcard_enum_match_arm, reason = "only the verbs of this file get here")]
        match verb.id() {
            VerbId::Crash => Self::Strike(Blow::Crash(match args.text("process") {
                Some(name) => Victim::Named(name.to_owned()),
                None if args.truth("worker") => Victim::Worker,
                None => Victim::All,
            })),
            VerbId::CorruptFile => Self::Strike(Blow::CorruptFile(file())),
            VerbId::TruncateFile => Self::Strike(Blow::TruncateFile(file(), args.count("bytes"))),
            VerbId::Reset => Self::Strike(Blow::Reset { port, tells_peer: true }),
            VerbId::HalfOpen => Self::Strike(Blow::Reset { port, tells_peer: false }),
            VerbId::ResetMidMessage => Self::Begin(Ailment::ResetsMidMessage { port }),
            VerbId::Starve => Self::Begin(Ailment::Starves),
            VerbId::FailSync => Self::Begin(Ailment::FailsSyncs),
            VerbId::DiskError => {
                let only = args.text("only");
                Self::Begin(Ailment::Errors { reads: only != Some("write"), writes: only != Some("read") })
            }
            VerbId::DelayConnection => {
                Self::Begin(Ailment::Delays { port, by: args.duration("by").unwrap_or_default() })
            }
            VerbId::ReadOnly => Self::ReadOnly,
            VerbId::ErrorReply => Self::ErrorReply(ErrorReply {
                status: args.count("status").unwrap_or(UNAVAILABLE) as u16,
                is_after_effect: args.truth("after_effect"),
                kind: args.text("kind").and_then(kind_of_route),
                times: args.count("times"),
            }),
            VerbId::Hang => Self::Hang,
            VerbId::Overlap => {
                Self::Overlap { users: args.count(USERS).expect("the key is required") as usize }
            }
            VerbId::ShortReads => Self::Begin(Ailment::Pieces),
            VerbId::DnsFailure => Self::Begin(Ailment::NoNames),
            VerbId::Run => {
                let (task, timeout) =
                    (Task::Step { may_fail: args.truth("may_fail") }, args.duration("timeout"));
                let text = args.text("command").unwrap_or_default();
                let command = Command::new(task, text, timeout.unwrap_or(TIMEOUT));
                Self::Run(Command { is_procedure: args.text("procedure").is_some(), ..command })
            }
            _ => unreachable!("{} is not in the table", verb.name),
        }
    }
}

#[cfg(test)]
mod tests {
    use firedrill::scenario::VerbId;

    #[test]
    fn each_verb_has_a_row_that_agrees_on_whether_it_lasts() {
        for verb in super::VERBS.iter().chain(firedrill::scenario::VERBS) {
            assert_ne!(verb.id(), VerbId::Own, "{verb:?}");
            assert_eq!(verb.id().lasts(), verb.lasts(), "{verb:?}");
        }
    }
}
