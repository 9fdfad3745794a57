//! Every word of the scenario language: keys, verbs, facts, events, symbols.
//!
//! The reader takes its known words and required keys from here, and the JSON schema and `firedrill list` take their
//! texts, so no word can exist without documentation.

pub(crate) mod calls;
mod events;
mod facts;
pub mod kinds;
pub(crate) mod properties;
mod verbs;

pub use events::*;
pub use facts::*;
pub use firedrill::file::{Form, Key, Kind, key, need};
use firedrill::scenario::Header;
pub use firedrill::scenario::{DOWN, EXPECT, NET, NEXT, STEP, THERE, Verb};
use firedrill_core::limits::COUNTERS_MAX;
pub use verbs::*;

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
        "The simulator that runs the cluster, unless --engine overrides it [default: turmoil if a step needs \
         the whole node; otherwise event, or a mix in `fuzz`].",
    ),
    key(
        "tick",
        Kind::DURATION,
        "The length of turmoil's tick, from 1ms to 10ms [default: 1ms; 10ms in `fuzz`].",
    ),
    key(
        "include",
        Kind::TEXTS,
        "Files to include, with paths relative to this file. Tables are merged, and this file's values take \
         precedence. Steps, workloads and expectations are concatenated.",
    ),
    need("nodes", Kind::table(NODES), "The hosts of the run."),
    key(
        "config",
        kinds::CONFIG,
        "The configuration of every node, with the same keys and validation as in production. In addition, \
         the node ids in `issuer` and `eligible` must belong to hosts. `eligible` is exempt if it is set for \
         some hosts only.",
    ),
    key(
        "config_for",
        kinds::CONFIG_FOR,
        "Configuration of individual hosts, which overrides `config` key by key. A host with its own \
         `netting.nodes` has that list at each start. It gets only those changes of the list that are made while it runs.",
    ),
    key(
        "config_restarted",
        kinds::CONFIG_FOR,
        "Changes to the `issuance` settings of individual hosts, applied at their first restart, whichever \
         step causes it. To change timing or `netting` too, use `config` in a `restart` step.",
    ),
    key("net", Kind::table(NET), "The behaviour of the network when no fault is active."),
    key("workload", Kind::tables(WORKLOAD), "What clients do."),
    key(
        "step",
        Kind::tables(STEP),
        "The faults and other actions of the drill. Each step has one verb and a time or trigger.",
    ),
    key("expect", Kind::tables(EXPECT), "What must hold, and when."),
    key(
        "oracles",
        Kind::table(ORACLES),
        "Invariants to disable, because this scenario breaks them on purpose.",
    ),
    LIVENESS_TABLE,
    firedrill::scenario::FAILS,
    Header::FUZZ,
    Header::FINDING,
    Header::BACKEND,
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
        "The number of hosts, instead of `names`. Up to 26 are named a, b, c …, and more are named n00, n01 \
         …",
    ),
    key("later", Kind::TEXTS, "Hosts that do not start until an `add_node` step starts them."),
    key(
        "seeds",
        Kind::choice(&["all", "first", "ring", "chain"]),
        "The seed peers that each host contacts first: all other hosts, the first host, the next host in a \
         ring, or the previous host in a chain [default: all].",
    ),
    key(
        "seeds_by_name",
        Kind::BOOL,
        "Whether seed peers are configured by host name, so that nodes find a seed at a new address within \
         10 seconds.",
    ),
    key("wall", Kind::WALLS, "The initial offset of each host's wall clock."),
    key(
        "folds",
        kinds::FOLDS,
        "When each host folds (merges) the counts of its earlier boots: \"when_full\", \"never\" as in \
         0.1.0, \"after_restart\" for a host that is upgraded at its first restart, or \"always\" as in \
         0.1.1 and 0.1.2. The key `all` applies to hosts that are not listed [default: when_full].",
    ),
    key(
        "issued",
        Kind::count(1, ISSUED_MAX),
        "The number of time windows that were issued before the drill, one row each. The issuer (the node \
         that mints currency) is assumed to have restarted daily. The rows are on the disks of the hosts \
         that run from the start. A year is 40 million windows.",
    ),
    key(
        "same_millisecond",
        Kind::BOOL,
        "Whether two boots may share a millisecond of the wall clock; otherwise they are at least one millisecond apart.",
    ),
];

/// `[[workload]]`.
pub const WORKLOAD: &[Key] = &[
    key("increment", Kind::ID, "The counter to increment. Running hosts take turns."),
    key(
        "counters",
        Kind::count(2, COUNTERS_MAX as u64),
        "The number of counters, named NAME-0, NAME-1 … Every host increments one counter before the \
         workload moves on to the next [default: one, named NAME].",
    ),
    key(
        "transfer",
        Kind::table(TRANSFER),
        "Instead of `increment`: payments, called movements, for netting, which combines many of them into a \
         few ledger postings. Each is sent to the node that owns its scope, and is retried with the same \
         idempotency key until it is answered.",
    ),
    need("every", Kind::DURATION, "Time between two increments or movements."),
    key("by", Kind::count(1, i64::MAX.unsigned_abs()), "The amount of each increment [default: 1]."),
    key("on", Kind::HOSTS, "Only on these hosts."),
    key("from", Kind::DURATION, "Time of the first operation [default: one `every` after the start]."),
    key("until", Kind::DURATION, "Time after which the workload stops [default: the time limit]."),
];

/// `transfer` of a workload.
pub const TRANSFER: &[Key] = &[
    key("scopes", Kind::count(1, 256), "Number of scopes: s0, s1 … [default: 4]."),
    key("wallets", Kind::count(2, 4096), "Number of wallets: wallet:0, wallet:1 … [default: 16]."),
    key("hot", Kind::SHARE, "Share of the movements that debit wallet:0, in every scope [default: 20%]."),
    key("fund", Kind::count(1, 1_000_000_000), "Balance of each wallet at the start [default: 1000]."),
    key("most", Kind::count(1, 1_000_000_000), "Largest amount of a movement [default: 100]."),
    key(
        "repeats",
        Kind::SHARE,
        "Share of the movements that are sent again after they were answered [default: 5%].",
    ),
    key(
        "conflicts",
        Kind::SHARE,
        "Share of the repeats that reuse the key with different amounts [default: 20%].",
    ),
    key(
        "withdrawals",
        Kind::SHARE,
        "Share of the movements that withdraw from a wallet directly, bypassing netting [default: none].",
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
        "Time that the cluster may take to converge, in addition to the protocol's bound [default: none].",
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
        "The lease holder when the step fires. If running nodes see different leases, the one with the \
         highest epoch counts. Matches no host before the first row is sealed.",
    ),
    (
        "successor",
        "The next in line for the lease: the eligible node with the lowest id that is up and is not the \
         holder.",
    ),
    ("owner(\"SCOPE\")", "The node that owns this scope, according to the node list when the step fires."),
];

/// What nodes send each other, by its name on the wire: for faults that act on some of it.
pub const MESSAGES: &[(&str, &str)] = &[
    ("state_push", "The gossip state that every node pushes to its peers. It is also the heartbeat."),
    ("leave", "Announces that the sender is leaving the cluster."),
    ("pull", "Requests issuance rows from a peer."),
    ("page", "The response to `pull`: a batch of rows."),
    ("probe", "Requests a node's status during an election."),
    ("standing", "The response to `probe`: the node's status, including whether it is able to seal."),
    ("claim", "Asks an elector to promise its support to the sender, for fencing."),
    ("vote", "The response to `claim`: grants or refuses the promise."),
];

/// Sections of the configuration that this version does not know yet.
pub const LATER_CONFIG: &[&str] = &["store", "health"];
