//! Every word of the scenario language: keys, verbs, facts, events, symbols.
//!
//! The reader takes its known words and required keys from here, and the JSON schema and `firedrill list` take their
//! texts, so no word can exist without documentation.

mod events;
mod facts;
pub mod kinds;
mod verbs;

pub use events::*;
pub use facts::*;
pub use firedrill::file::{Form, Key, Kind, key, need};
pub use firedrill::scenario::{DOWN, EXPECT, NET, NEXT, STEP, THERE, Verb};
pub use verbs::*;

use firedrill::scenario::Header;
use firedrill_core::limits::COUNTERS_MAX;

/// Most hosts on the event engine.
pub const HOSTS_MAX_EVENT: usize = 512;
/// Most windows that were issued before a drill: a quarter of a century.
const ISSUED_MAX: u64 = 1_000_000_000;
/// Most hosts on turmoil, whose cost grows with the cube of their number.
pub const HOSTS_MAX_TURMOIL: usize = 32;

/// The top of a scenario file.
pub const TOP: &[Key] = &[
    Header::NAME,
    Header::ABOUT,
    Header::SEED,
    Header::TIME_LIMIT,
    key(
        "engine",
        Kind::choice(&["event", "turmoil"]),
        "What runs the cluster, unless --engine says otherwise [default: event; a mix in `fuzz`].",
    ),
    key(
        "tick",
        Kind::DURATION,
        "The length of turmoil's tick, from 1ms to 10ms [default: 1ms; 10ms in `fuzz`].",
    ),
    key(
        "include",
        Kind::TEXTS,
        "Files to put under this one, with paths relative to it. Tables are merged, and this file wins; steps, \
         workloads and expectations are joined.",
    ),
    need("nodes", Kind::table(NODES), "The hosts of the run."),
    key(
        "config",
        kinds::CONFIG,
        "The production configuration of every node: same keys, same checks. In addition, some host must have the \
         node id that `issuer` names, and each one that `eligible` names, unless `eligible` is set for some hosts \
         only.",
    ),
    key(
        "config_for",
        kinds::CONFIG_FOR,
        "Configuration of single hosts, which overrides `config` key by key.",
    ),
    key(
        "config_restarted",
        kinds::CONFIG_FOR,
        "Changes to the `issuance` of single hosts at their first restart, whichever step causes it. `config` in a restart also changes timing and `netting`.",
    ),
    key("net", Kind::table(NET), "The network when no fault acts on it."),
    key("workload", Kind::tables(WORKLOAD), "What clients do."),
    key("step", Kind::tables(STEP), "The drill: one verb at one moment."),
    key("expect", Kind::tables(EXPECT), "What must hold, and when."),
    key("oracles", Kind::table(ORACLES), "Invariants this scenario has to break."),
    LIVENESS_TABLE,
    firedrill::scenario::FAILS,
    Header::FUZZ,
    Header::FINDING,
];

pub(super) const LIVENESS_TABLE: Key = Key { kind: Kind::table(LIVENESS), ..Header::LIVENESS };

/// `[nodes]`.
pub const NODES: &[Key] = &[
    key(
        "names",
        Kind::TEXTS,
        "The hosts that run from the start, by name. A host's node id is its name unless `config_for` sets another.",
    ),
    key(
        "count",
        Kind::count(1, HOSTS_MAX_EVENT as u64),
        "This many hosts, instead of `names`: a, b, c … up to 26, n00, n01 … above.",
    ),
    key("later", Kind::TEXTS, "Hosts that only an `add_node` step starts."),
    key(
        "seeds",
        Kind::choice(&["all", "first", "ring", "chain"]),
        "The hosts that each host dials first: all others (the default), the first host, the next one in a ring, the \
         previous one.",
    ),
    key(
        "seeds_by_name",
        Kind::BOOL,
        "Whether nodes know their seeds by name: they find them at new addresses, too, within 10 seconds.",
    ),
    key("wall", Kind::WALLS, "How far wall clocks are off at the start."),
    key(
        "folds",
        kinds::FOLDS,
        "When hosts, or `all` others, fold the counts of their earlier boots: \"when_full\" (the default), \"never\" as in 0.1.0, \
         \"after_restart\" for a host whose first restart upgrades it, or \"always\" as in 0.1.1 and 0.1.2.",
    ),
    key(
        "issued",
        Kind::count(1, ISSUED_MAX),
        "Windows that were issued before the drill, a row for each, by an issuer that restarted every day. The rows are \
         on the disks of the hosts that run from the start. 40 million are a year.",
    ),
    key(
        "same_millisecond",
        Kind::BOOL,
        "Whether two boots may share a millisecond of the wall clock; otherwise they are at least one millisecond apart.",
    ),
];

/// `[[workload]]`.
pub const WORKLOAD: &[Key] = &[
    key("increment", Kind::ID, "The counter to increment, on one running host after another."),
    key(
        "counters",
        Kind::count(2, COUNTERS_MAX as u64),
        "Number of counters: NAME-0, NAME-1 … Each host increments one of them before the next has its turn [default: only NAME].",
    ),
    key(
        "transfer",
        Kind::table(TRANSFER),
        "Instead of `increment`: movements of money. Each goes to the node that writes its scope, and is repeated \
         with its key until it is answered.",
    ),
    need("every", Kind::DURATION, "Time between two increments or movements."),
    key("by", Kind::count(1, i64::MAX.unsigned_abs()), "How much each adds [default: 1]."),
    key("on", Kind::HOSTS, "Only on these hosts."),
    key("from", Kind::DURATION, "Time of the first [default: one `every` after the start]."),
    key("until", Kind::DURATION, "None after this time [default: the time limit]."),
];

/// `transfer` of a workload.
pub const TRANSFER: &[Key] = &[
    key("scopes", Kind::count(1, 256), "Number of scopes: s0, s1 … [default: 4]."),
    key("wallets", Kind::count(2, 4096), "Number of wallets: wallet:0, wallet:1 … [default: 16]."),
    key("hot", Kind::SHARE, "Share of the movements that take from wallet:0, in every scope [default: 20%]."),
    key("fund", Kind::count(1, 1_000_000_000), "Balance of each wallet at the start [default: 1000]."),
    key("most", Kind::count(1, 1_000_000_000), "Largest amount of a movement [default: 100]."),
    key("repeats", Kind::SHARE, "Share of the movements that are repeated after their answer [default: 5%]."),
    key("conflicts", Kind::SHARE, "Share of those that then have other legs [default: 20%]."),
    key(
        "withdrawals",
        Kind::SHARE,
        "Share of the movements that leave a wallet outside of netting [default: none].",
    ),
];

/// `[oracles]`.
pub const ORACLES: &[Key] = &[key(
    "off",
    kinds::REASONS,
    "Oracles to turn off, each with the reason why this scenario must break it.",
)];

/// `[liveness]`.
pub const LIVENESS: &[Key] = &[
    key("settle_within", Kind::DURATION, "Former spelling of `extra_time`."),
    key(
        "extra_time",
        Kind::DURATION,
        "Time that the cluster may take to agree, in addition to the protocol's bound [default: none].",
    ),
];

/// Whether the description of a key or an event says that it is only there for old files. References leave such words out.
#[doc(hidden)]
pub fn is_former(doc: &str) -> bool {
    doc.starts_with("Former spelling")
}

/// Symbols that are allowed instead of a host, and their meaning.
pub const SYMBOLS: &[(&str, &str)] = &[
    ("any", "One running host, chosen from the seed when the step fires."),
    ("minority", "Fewer than half of the running hosts, chosen from the seed."),
    ("majority", "More than half of the running hosts, chosen from the seed."),
    ("all", "Every host that the verb can act on."),
    ("down", DOWN),
    ("next", NEXT),
    ("there", THERE),
    (
        "holder",
        "The holder of the lease when the step fires: of the leases that running nodes see, the one with the highest \
         epoch. Nobody before the first row.",
    ),
    (
        "successor",
        "The successor of the holder: of the eligible nodes that are up, the one with the lowest id.",
    ),
    (
        "owner(\"SCOPE\")",
        "The node that writes that scope, according to the list of nodes when the step fires.",
    ),
];

/// What nodes send each other, by its name on the wire: for faults that act on some of it.
pub const MESSAGES: &[(&str, &str)] = &[
    ("state_push", "The document that every node pushes. It is the heartbeat too."),
    ("leave", "A farewell."),
    ("pull", "Asks for rows of the issuance."),
    ("page", "Rows."),
    ("probe", "Asks how a node stands, for an election."),
    ("standing", "How it stands."),
    ("claim", "Asks for a promise."),
    ("vote", "A promise, or its refusal."),
];

/// Sections of the configuration that this version does not know yet.
pub const LATER_CONFIG: &[&str] = &["store"];
