//! The verbs of this cluster, in addition to those of every system. A new one is a row in the group of the part that it needs.
//! `crate::drill::operator` implements it, unless the row's `act` composes it of existing faults.

use std::sync::LazyLock;

use firedrill::scenario::{Act, Action, Args, FROM, Need, Objection, TO, Target, VERBS, WHO};
use firedrill_world::Fault;

use super::calls::{CALL, check_names};
use super::properties::{Needs, Properties};
use super::{Kind, Verb, key, need};

/// What is done to members and their connections.
const MEMBERSHIP: &[Verb] = &[
    Verb {
        name: "remove_node",
        keys: &[WHO],
        example: "remove_node = \"c\"",
        doc: "Shuts a node down gracefully and removes it permanently.",
        need: Need::Up,
        milder: &["kill", "stop"],
        act: Act::Does(|args, _| args.hosts("target").iter().copied().map(Fault::Stop).collect()),
        ..Verb::PLAIN
    },
    Verb {
        name: "half_open",
        keys: &[FROM, TO],
        words: "half_open {from} -> {to}",
        example: "half_open = { from = \"a\", to = \"b\" }",
        doc: "Makes the current connection half-open: it stays open but delivers nothing. The nodes recover \
              from this by themselves.",
        ..Verb::PLAIN
    },
    Verb {
        name: "forge_frames",
        keys: &[
            need("sender", Kind::TARGET, "The member to impersonate."),
            TO,
            need("count", Kind::count(1, 100_000), "The number of frames."),
        ],
        words: "forge_frames {sender} -> {to}, {count}",
        example: "forge_frames = { sender = \"b\", to = \"a\", count = 5 }",
        doc: "Sends frames from outside the cluster that impersonate a member and are signed with the wrong \
              secret.",
        ..Verb::PLAIN
    },
    Verb {
        name: "flood",
        keys: &[
            TO,
            need("connections", Kind::count(1, 10_000), "The number of connections."),
            need(
                "send",
                Kind::choice(FLOODS),
                "What each connection sends: nothing, well-framed garbage, a length above the frame limit, \
                 half a frame, or repeated copies of the last frame that a peer sent.",
            ),
        ],
        words: "flood {to}, {connections} connections, {send}",
        example: "flood = { to = \"a\", connections = 200, send = \"garbage\" }",
        doc: "Floods a node with connections from outside the cluster.",
        need: Need::Running,
        ..Verb::PLAIN
    },
    Verb {
        name: "fail_accept",
        keys: &[WHO],
        example: "fail_accept = \"a\"",
        doc: "Makes a node's listener fail once, as when the process is out of file descriptors.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "fail_lookups",
        keys: &[WHO],
        example: "fail_lookups = \"a\"",
        doc: "Until it restarts, a node cannot look up the names of its seeds again, as when its name server is down. It needs \
              `nodes.seeds_by_name`.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "foreign_frames",
        keys: &[WHO],
        example: "foreign_frames = \"a\"",
        doc: "Until it restarts, a node receives its frames as another implementation might write them: in another \
              layout, with unknown fields, and with invalid entries and messages under a valid MAC. It has to \
              ignore exactly those additions.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "rotate_secret",
        keys: &[
            WHO,
            need(
                "stage",
                Kind::choice(&["install", "use", "remove"]),
                "\"install\" also accepts the new secret, \"use\" signs with it and still accepts the old \
                 one, and \"remove\" drops the old one.",
            ),
        ],
        words: "rotate_secret {target}: {stage}",
        example: "rotate_secret = { target = \"all\", stage = \"install\" }",
        doc: "Moves hosts to a stage of secret rotation: install, use, then remove. The change needs no \
              restart, and persists across restarts. A drill has only one new secret.",
        ..Verb::PLAIN
    },
];

/// Commands from operators to nodes that issue.
const ISSUANCE: &[Verb] = &[
    Verb {
        name: "pause_issuance",
        keys: &[WHO],
        example: "pause_issuance = \"holder\"",
        doc: "Operator command: stops a node from sealing (durably writing) issuance rows. The node keeps \
              its role, and a restart ends the pause.",
        need: Need::Up,
        ends: Some("resumes sealing"),
        ..Verb::PLAIN
    },
    Verb {
        name: "resume_issuance",
        keys: &[WHO],
        example: "resume_issuance = \"a\"",
        doc: "Operator command: lets a paused node seal again.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "confirm_clock",
        keys: &[WHO],
        example: "confirm_clock = \"a\"",
        doc: "Operator command: confirms that a node's wall clock is correct, overriding the node's own \
              checks.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "accept_loss",
        keys: &[WHO],
        example: "accept_loss = \"b\"",
        doc: "Operator command: makes a node stop waiting for missing rows that no node in its view has.",
        need: Need::Up,
        ..Verb::PLAIN
    },
];

/// What happens to the store of the netting.
const NETTING: &[Verb] = &[
    Verb {
        name: "store",
        keys: &[
            key("state", Kind::choice(STORES), "What happens to requests [default: they are carried out]."),
            key(
                "share",
                Kind::SHARE,
                "For an ambiguous store: the share of the requests that are affected [default: all].",
            ),
            key(
                "latency",
                Kind::DURATION,
                "The maximum delay added to a request, and again to its response [default: none].",
            ),
            key("on", Kind::TARGET, "Only for the requests of these hosts [default: all]."),
        ],
        words: "store {state|slow}[, {share}][, up to {latency} each way] for {on|all}",
        example: "store = { state = \"ambiguous\", share = \"30%\", on = \"a\" }",
        doc: "Makes the netting store slow, away (unreachable), full or read_only (writes fail), ambiguous (requests are \
              lost, executed without a response, or executed long after the caller gave up) or unsynced (a \
              crash undoes everything acknowledged since this step, like a failover to a lagging replica).",
        ends: Some("restores the store"),
        one_of: &["state", "latency"],
        check: share_of_what,
        ..Verb::PLAIN
    },
    Verb {
        name: "crash_store",
        keys: &[need("crash", Kind::FLAG, "Crashes the store. There is only one, so it takes no target.")],
        example: "crash_store = true",
        doc: "Cuts the store's power for up to 1.5 s. Some of the requests in flight are executed and some \
              are not. Everything that the store acknowledged survives, unless it was unsynced.",
        ..Verb::PLAIN
    },
    Verb {
        name: "store_clock_step",
        keys: &[need("by", Kind::OFFSET, "The size of the step, with a leading sign.")],
        example: "store_clock_step = \"-5s\"",
        doc: "Steps the store's clock, which determines the age of sessions.",
        ..Verb::PLAIN
    },
    Verb {
        name: "tamper_journal",
        keys: &[need("scope", Kind::TEXT, "The scope whose journal is altered.")],
        example: "tamper_journal = \"s0\"",
        doc: "Silently alters the last movement in the scope's unsettled session.",
        check: check_names,
        ..Verb::PLAIN
    },
    Verb {
        name: "tamper_balance",
        keys: &[need("account", Kind::TEXT, "The account whose balance in EUR is altered.")],
        example: "tamper_balance = \"wallet:0\"",
        doc: "Spoils the checksum of a balance, which freezes the account until a `reconcile`.",
        ends: Some("restores the row"),
        check: check_names,
        ..Verb::PLAIN
    },
    Verb {
        name: "backup_store",
        keys: &[need(
            "backup",
            Kind::FLAG,
            "Takes the backup. There is only one store, so it takes no target.",
        )],
        example: "backup_store = true",
        doc: "Dumps the ledger and restores the dump into a second database, for `wrong_store`.",
        ..Verb::PLAIN
    },
    Verb {
        name: "wrong_store",
        keys: &[
            WHO,
            need(
                "leads_to",
                Kind::choice(&["empty", "backup"]),
                "Another ledger without money, or the last `backup_store` (a copy of this instant if there is none).",
            ),
        ],
        words: "wrong_store {target}: {leads_to}",
        example: "wrong_store = { target = \"b\", leads_to = \"empty\" }",
        doc: "Makes the store URL of nodes lead to another database, at once and across restarts. The drill fails if a \
              node serves calls from there. Only turmoil runs store verification; on the event engine, the store \
              is away for these nodes.",
        ends: Some("corrects the URL"),
        ..Verb::PLAIN
    },
    Verb {
        name: "move_store",
        keys: &[
            WHO,
            need(
                "leads_to",
                Kind::choice(&["copy", "standby", "original"]),
                "A restored dump, a promoted physical replica (which nodes treat as a failover), or the first database.",
            ),
        ],
        words: "move_store {target}: {leads_to}",
        example: "move_store = { target = \"b\", leads_to = \"copy\" }",
        doc: "Makes the store URL of nodes lead to another database that lacks no transaction, at once and across \
              restarts. The drill fails if the old database takes a payment after the new one has. If the nodes \
              cannot activate the new one, the drill does once no node reaches the old one, except while a \
              `state_folder` lasts. Only turmoil runs this.",
        ends: Some("puts all nodes on the database that took the last payment"),
        ..Verb::PLAIN
    },
    Verb {
        name: "state_folder",
        keys: &[WHO],
        example: "state_folder = \"all\"",
        doc: "Leaves nodes to the evidence in their state folders: while the step lasts, they refuse a ledger that has \
              lost transactions, even after a restart. In a drill without this step, an operator accepts each loss at \
              once. Only turmoil runs this.",
        ends: Some(
            "accepts the losses of `crash_store` that nodes have reported, like `firedrilld --accept-loss`",
        ),
        ..Verb::PLAIN
    },
    Verb {
        name: "takeover",
        keys: &[need(
            "enable",
            Kind::FLAG,
            "Enables take-over. It concerns all nodes, so it takes no target.",
        )],
        example: "takeover = true",
        doc: "Sets `netting.takeover_after_ms = 5000` for each node from its next start on; at 0s, that is the \
              first start. Clients of such a drill call any running node, as through a load balancer.",
        ..Verb::PLAIN
    },
    Verb {
        name: "burst",
        keys: &[
            need("count", Kind::count(1, 10_000), "The number of payments."),
            need("interval", Kind::DURATION, "The time between two of them."),
        ],
        example: "burst = { count = 20, interval = \"25ms\" }",
        doc: "Makes the clients of the first `transfer` workload send extra payments, beginning at once.",
        ..Verb::PLAIN
    },
    Verb {
        name: "evict",
        keys: &[WHO],
        example: "evict = \"b\"",
        doc: "Keeps nodes off the list of take-over, like `POST /netting/nodes/NODE/evict`. It has no effect while take-over \
              is not active, or on the last node in the list.",
        ends: Some("readmits them"),
        ..Verb::PLAIN
    },
];

/// What happens to requests to the store.
const STORES: &[&str] = &["works", "away", "ambiguous", "full", "read_only", "unsynced"];

/// What a flood can send.
const FLOODS: &[&str] = &["silent", "garbage", "oversize", "half_frame", "captured"];

static ALL: LazyLock<Vec<&'static Verb>> =
    LazyLock::new(|| [VERBS, MEMBERSHIP, ISSUANCE, NETTING, &[CALL]].into_iter().flatten().collect());

/// Every verb: those that every system has, then this cluster's own.
pub fn verbs() -> &'static [&'static Verb] {
    &ALL
}

/// Whether only the full wire can do it.
pub fn needs_bytes(verb: &Verb) -> bool {
    Properties::of(verb).needs == Needs::Bytes
}

/// Whether it means something only where somebody issues.
pub fn is_of_issuance(verb: &Verb) -> bool {
    ISSUANCE.contains(verb)
}

/// Whether it means something only where somebody nets.
pub fn is_of_netting(verb: &Verb) -> bool {
    NETTING.contains(verb)
}

/// A verb without values, for drills that are written in code.
///
/// # Panics
/// When no verb has this name.
#[track_caller]
pub fn action(verb: &str) -> Action {
    match verbs().iter().find(|known| known.name == verb) {
        Some(verb) => Action::new(verb),
        None => panic!("there is no verb `{verb}`"),
    }
}

/// As [`action`], done to somebody: `kill = "b"`.
#[track_caller]
pub fn on(verb: &str, target: Target) -> Action {
    action(verb).with("target", target)
}

/// As [`action`], on the way from some hosts to others: `cut = { from = "a", to = "b" }`.
#[track_caller]
pub fn between(verb: &str, from: Target, to: Target) -> Action {
    action(verb).with("from", from).with("to", to)
}

fn share_of_what(args: &Args) -> Option<Objection> {
    let wrong = args.ppm("share").is_some() && args.text("state") != Some("ambiguous");
    wrong.then(|| Objection {
        key: Some("share"),
        problem: "`share` goes with state = \"ambiguous\"".to_owned(),
        label: "of what?",
        help: "the other states treat every request alike".to_owned(),
    })
}
