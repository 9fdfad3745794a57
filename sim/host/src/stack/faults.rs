//! The verbs that only programs have, and what each is to the [kernel](crate::kernel).

use firedrill::file::{Key, Kind, key, need};
use firedrill::orchestrator::Task;
use firedrill::scenario::{Action, Need, Objection, Verb, WHO};

use super::commands::{Command, TIMEOUT};
use crate::kernel::{Ailment, Blow, Victim};

const PORT: Key =
    key("port", Kind::count(1, 65_535), "Only connections with this port at one of their ends.");
const FILE: Key =
    key("file", Kind::TEXT, "A part of its path; any file that programs have written when absent.");

pub(super) const VERBS: &[Verb] = &[
    Verb {
        name: "crash",
        keys: &[
            WHO,
            key("process", Kind::TEXT, "Only one process of this name, as `ps -e` shows it."),
            key(
                "worker",
                Kind::BOOL,
                "Only one process that its parent has forked, and that runs the same program.",
            ),
        ],
        words: "crash {target}[, only {process}][, only a worker{worker}]",
        example: "crash = \"b\"",
        doc: "SIGKILL, as when memory runs out. The machine stays up: unsynced data survives, and peers see their connections end.",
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
        name: "starve",
        keys: &[WHO],
        example: "starve = \"b\"",
        doc: "One thread after another gets no processor for 16 ms to 2 s, after any of its system calls. The others go on.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "fail_sync",
        keys: &[WHO],
        example: "fail_sync = \"b\"",
        doc: "Syncs fail with EIO, and no later sync writes their pages. Those stay readable until they leave the cache.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "disk_error",
        keys: &[
            WHO,
            key("only", Kind::choice(&["read", "write"]), "Only these calls fail; both when absent."),
        ],
        example: "disk_error = { target = \"b\", only = \"read\" }",
        doc: "Writes, syncs and changes of names fail with EIO, and so do reads of files that programs have written.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "corrupt_file",
        keys: &[WHO, FILE],
        example: "corrupt_file = { target = \"b\", file = \"wal\" }",
        doc: "Flips a bit in a file, also of a host that is down.",
        ..Verb::PLAIN
    },
    Verb {
        name: "truncate_file",
        keys: &[
            WHO,
            FILE,
            key("bytes", Kind::count(1, 1 << 40), "How many; drawn from the seed when absent."),
        ],
        example: "truncate_file = { target = \"b\", file = \"wal\", bytes = 10 }",
        doc: "Cuts off the end of a file, also of a host that is down.",
        ..Verb::PLAIN
    },
    Verb {
        name: "reset",
        keys: &[WHO, PORT],
        example: "reset = \"b\"",
        doc: "Resets its connections with other hosts and with clients: both ends get ECONNRESET.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "half_open",
        keys: &[WHO, PORT],
        example: "half_open = \"b\"",
        doc: "Resets its connections with other hosts at its own end. The other end learns of that only when it sends.",
        need: Need::Up,
        milder: &["reset"],
        ..Verb::PLAIN
    },
    Verb {
        name: "delay_connection",
        keys: &[WHO, need("by", Kind::DURATION, "How much later its data arrives."), PORT],
        words: "delay_connection {target} by {by}[, port {port}]",
        example: "delay_connection = { target = \"b\", by = \"2s\" }",
        doc: "Delays what it receives on one connection, drawn from the seed, so that the others overtake it.",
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
        doc: "What other hosts and clients send over TCP arrives in pieces, so that a read returns part of a message.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "reset_mid_message",
        keys: &[WHO, PORT],
        example: "reset_mid_message = \"b\"",
        doc: "It receives only the start of a message, and then both ends get ECONNRESET: on each open connection, and on some new ones.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "dns_failure",
        keys: &[WHO],
        example: "dns_failure = \"b\"",
        doc: "The names of the other hosts do not resolve there.",
        ends: Some("ends"),
        ..Verb::PLAIN
    },
    Verb {
        name: "run",
        keys: &[
            need(
                "on",
                Kind::TARGET,
                "Where. On a host that is down, it runs at the next start, before the program.",
            ),
            need("command", Kind::TEXT, "A shell command, with the environment of the program."),
            key("may_fail", Kind::BOOL, "Its failure does not fail the drill."),
            key("timeout", Kind::DURATION, "It is killed after this long, and has failed; 1min when absent."),
        ],
        words: "run on {on}: {command}",
        example: "run = { on = \"b\", command = \"pg_ctl promote\" }",
        doc: "Starts a command beside the program. It has to succeed, which is the event `ran`.",
        ..Verb::PLAIN
    },
];

/// What the kernel has to hear before it runs next.
#[derive(Debug)]
pub(super) enum Order {
    Strike(Blow),
    Begin(Ailment),
    End,
    Run(Command),
}

impl Order {
    pub(super) fn of(Action { verb, args }: &Action) -> Self {
        let port = args.count("port").map(|port| port as u16);
        let file = || args.text("file").unwrap_or_default().to_owned();
        match verb.name {
            "crash" => Self::Strike(Blow::Crash(match args.text("process") {
                Some(name) => Victim::Named(name.to_owned()),
                None if args.truth("worker") => Victim::Worker,
                None => Victim::All,
            })),
            "corrupt_file" => Self::Strike(Blow::CorruptFile(file())),
            "truncate_file" => Self::Strike(Blow::TruncateFile(file(), args.count("bytes"))),
            "reset" => Self::Strike(Blow::Reset { port, tells_peer: true }),
            "half_open" => Self::Strike(Blow::Reset { port, tells_peer: false }),
            "reset_mid_message" => Self::Begin(Ailment::ResetsMidMessage { port }),
            "starve" => Self::Begin(Ailment::Starves),
            "fail_sync" => Self::Begin(Ailment::FailsSyncs),
            "disk_error" => {
                let only = args.text("only");
                Self::Begin(Ailment::Errors { reads: only != Some("write"), writes: only != Some("read") })
            }
            "delay_connection" => {
                Self::Begin(Ailment::Delays { port, by: args.duration("by").unwrap_or_default() })
            }
            "short_reads" => Self::Begin(Ailment::Pieces),
            "dns_failure" => Self::Begin(Ailment::NoNames),
            "run" => {
                let (task, timeout) =
                    (Task::Step { may_fail: args.truth("may_fail") }, args.duration("timeout"));
                Self::Run(Command::new(
                    task,
                    args.text("command").unwrap_or_default(),
                    timeout.unwrap_or(TIMEOUT),
                ))
            }
            other => unreachable!("{other} is not in the table"),
        }
    }
}
