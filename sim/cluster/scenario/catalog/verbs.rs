//! The verbs of this cluster, in addition to those of every system. A new one is a row here, and a line of
//! `crate::drill::operator` that says what it does.

use std::sync::LazyLock;

use firedrill::scenario::{Act, Action, Args, FROM, Need, Objection, TO, Target, VERBS, WHO};
use firedrill_core::netting::names::Scope;
use firedrill_world::Fault;

use super::{Kind, Verb, key, need};

/// What is done to members and their connections.
const MEMBERSHIP: &[Verb] = &[
    Verb {
        name: "remove_node",
        keys: &[WHO],
        example: "remove_node = \"c\"",
        doc: "A host leaves gracefully, for good.",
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
        doc: "The current connection stays open and carries nothing any more. It heals by itself.",
        ..Verb::PLAIN
    },
    Verb {
        name: "forge_frames",
        keys: &[
            need("sender", Kind::TARGET, "The member whose name is used."),
            TO,
            need("count", Kind::count(1, 100_000), "How many."),
        ],
        words: "forge_frames {sender} -> {to}, {count}",
        example: "forge_frames = { sender = \"b\", to = \"a\", count = 5 }",
        doc: "A stranger sends frames in a member's name, signed with a wrong secret.",
        ..Verb::PLAIN
    },
    Verb {
        name: "flood",
        keys: &[
            TO,
            need("connections", Kind::count(1, 10_000), "How many connections."),
            need(
                "send",
                Kind::choice(FLOODS),
                "What they send: nothing, well-framed garbage, a length above the cap, half a frame, or repeatedly \
                 the frame that a peer sent last.",
            ),
        ],
        words: "flood {to}, {connections} connections, {send}",
        example: "flood = { to = \"a\", connections = 200, send = \"garbage\" }",
        doc: "Strangers open connections.",
        need: Need::Running,
        ..Verb::PLAIN
    },
    Verb {
        name: "rotate_secret",
        keys: &[
            WHO,
            need(
                "stage",
                Kind::choice(&["install", "use", "remove"]),
                "They accept the next secret, too; sign with it and accept the old one; or have only the next.",
            ),
        ],
        words: "rotate_secret {target}: {stage}",
        example: "rotate_secret = { target = \"all\", stage = \"install\" }",
        doc: "Puts hosts at one stage of replacing their secret: install, use, then remove. It needs no restart, and outlasts \
              one. A drill has one next secret.",
        ..Verb::PLAIN
    },
];

/// Commands from operators to nodes that issue.
const ISSUANCE: &[Verb] = &[
    Verb {
        name: "pause_issuance",
        keys: &[WHO],
        example: "pause_issuance = \"holder\"",
        doc: "The operator stops a node from sealing. Its role stays; a restart ends the pause.",
        need: Need::Up,
        ends: Some("may seal again"),
        ..Verb::PLAIN
    },
    Verb {
        name: "resume_issuance",
        keys: &[WHO],
        example: "resume_issuance = \"a\"",
        doc: "The operator lets a node seal again.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "confirm_clock",
        keys: &[WHO],
        example: "confirm_clock = \"a\"",
        doc: "The operator confirms that a node's wall clock is right, whatever the node has against it.",
        need: Need::Up,
        ..Verb::PLAIN
    },
    Verb {
        name: "accept_loss",
        keys: &[WHO],
        example: "accept_loss = \"b\"",
        doc: "The operator makes a node give up the rows that it lacks and that no node in view has.",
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
                "The most extra time that a request takes, and again its answer [default: none].",
            ),
            key("on", Kind::TARGET, "Only for the requests of these hosts [default: all]."),
        ],
        words: "store {state|slow}[, {share}][, up to {latency} each way] for {on|all}",
        example: "store = { state = \"ambiguous\", share = \"30%\", on = \"a\" }",
        doc: "Makes the netting store slow, away, full (it refuses to write), ambiguous (requests are lost, or \
              carried out without an answer, or long after they were given up) or unsynced (a crash undoes what it \
              has answered since, like a failover to a replica that lags).",
        ends: Some("is good again"),
        one_of: &["state", "latency"],
        check: share_of_what,
        ..Verb::PLAIN
    },
    Verb {
        name: "crash_store",
        keys: &[need("crash", Kind::FLAG, "It crashes the only store there is.")],
        example: "crash_store = true",
        doc: "The store loses power and is back within 1.5 s: of the requests under way, some were carried out and \
              some were not. It still has everything that it answered, unless it was unsynced.",
        ..Verb::PLAIN
    },
    Verb {
        name: "store_clock_step",
        keys: &[need("by", Kind::OFFSET, "How far, with its sign first.")],
        example: "store_clock_step = \"-5s\"",
        doc: "Steps the store's clock, which determines the age of sessions.",
        ..Verb::PLAIN
    },
    Verb {
        name: "tamper_journal",
        keys: &[need("scope", Kind::TEXT, "Whose journal.")],
        example: "tamper_journal = \"s0\"",
        doc: "Alters the last movement in the scope's unsettled session, without anybody noticing.",
        check: scope_is_named,
        ..Verb::PLAIN
    },
];

/// Verbs that act on bytes, which only the full wire has.
const OF_BYTES: &[&str] = &["half_open", "corrupt_frames", "forge_frames", "flood", "rotate_secret"];

/// What happens to requests to the store.
const STORES: &[&str] = &["works", "away", "ambiguous", "full", "unsynced"];

/// What a flood can send.
const FLOODS: &[&str] = &["silent", "garbage", "oversize", "half_frame", "captured"];

static ALL: LazyLock<Vec<&'static Verb>> =
    LazyLock::new(|| [VERBS, MEMBERSHIP, ISSUANCE, NETTING].into_iter().flatten().collect());

/// Every verb: those that every system has, then this cluster's own.
pub fn verbs() -> &'static [&'static Verb] {
    &ALL
}

/// Whether only the full wire can do it.
pub fn needs_bytes(verb: &Verb) -> bool {
    OF_BYTES.contains(&verb.name)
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

fn scope_is_named(args: &Args) -> Option<Objection> {
    let why = Scope::new(args.text("scope")?).err()?;
    Some(Objection {
        key: Some("scope"),
        problem: format!("the scope {why}"),
        label: "here",
        help: "write the name of a scope, such as \"s0\"".to_owned(),
    })
}
