//! The keys of `[netting]`, `[netting.sweep]`, `[netting.credit]` and `[netting.archive]`; see [`Key`].

use super::super::keys::{Differing, Key, Kind};
use super::{BATCH_MAX_MAX, CHUNK_WIDTH_MAX, EPOCH_MAX_AGE_MS_MIN, LIMIT_MAX, SPAN_MS_MAX};
use crate::netting::takeover::TIMEOUT_MS_MIN;

pub(in super::super) const ENABLED: Key = Key::new(
    "netting",
    "enabled",
    Kind::Bool,
    Some("false"),
    "true or false",
    "Whether this node accepts movements. Turning it on makes `nodes` and `cluster.node_id` required. The \
     other keys are validated even when it is off.",
    Differing::Own,
);

pub(in super::super) const NODES: Key = Key::new(
    "netting",
    "nodes",
    Kind::NodeAddrs,
    Some("[]"),
    "each node once, including this one; the same on every node",
    "The nodes among which scopes are distributed, by `cluster.node_id`, in any order. A request that \
     reaches the wrong node is referred to the owner's address, which comes from the owner's `http` fact or \
     from this list, as in `a=10.0.1.7:3000`. Removing a node reassigns only that node's scopes. Put a new \
     list on every node before you rely on it.",
    Differing::Free(
        "Lists may differ while a new one is rolled out. Two nodes may then alternate as the owner of a \
         scope. The store still records each movement only once, but callers may be sent back and forth.",
    ),
);

pub(in super::super) const EPOCH_MAX_AGE_MS: Key = Key::new(
    "netting",
    "epoch_max_age_ms",
    Kind::U64 { min: EPOCH_MAX_AGE_MS_MIN, max: SPAN_MS_MAX },
    Some("60000"),
    "from 1000 to 86400000",
    "How long a session (a batch of movements that are posted together) accepts movements before it is \
     settled and the next one opens. This is how long a movement waits for its final result. A longer \
     session combines more movements into fewer postings.",
    Differing::Free(
        "Nodes may differ. `netting.sweep.settle_older_than_ms` has to be at least twice the longest value of any node, everywhere.",
    ),
);

pub(in super::super) const BATCH_MAX: Key = Key::new(
    "netting",
    "batch_max",
    Kind::U64 { min: 1, max: BATCH_MAX_MAX },
    Some("512"),
    "from 1 to 1024",
    "The maximum number of movements written to the store in one transaction. While one transaction is under \
     way, the next batch fills, so under load this many movements share the cost of a commit.",
    Differing::Free("Nodes may differ: each fills its own batches."),
);

pub(in super::super) const CHUNK_WIDTH: Key = Key::new(
    "netting",
    "chunk_width",
    Kind::U64 { min: 1, max: CHUNK_WIDTH_MAX },
    Some("16"),
    "from 1 to 256",
    "The maximum number of accounts in one posting when a session is settled. A larger value means fewer \
     transactions, each of which locks more accounts for longer.",
    Differing::Free(
        "Nodes may differ: a settlement keeps the width with which it began, whichever node continues it.",
    ),
);

pub(in super::super) const TAKEOVER_AFTER_MS: Key = Key {
    section: "netting",
    name: "takeover_after_ms",
    kind: Kind::U64 { min: TIMEOUT_MS_MIN, max: 600_000 },
    default: None,
    rule: "from 5000 to 600000; needs PostgreSQL and `sweep.settle_older_than_ms`",
    doc: "Turns take-over on: when a node's heartbeat in the database has stopped for this long, or most nodes cannot reach it, \
          its scopes move to the other nodes. If this key is not set, a scope keeps its owner while that node is down.",
    differing: Differing::Free(
        "Take-over begins once every node in `netting.nodes` has this key, and ends when one restarts without it. The shortest \
         value decides when a node is removed.",
    ),
};

pub(in super::super) const SHUTDOWN_SETTLE_MAX_MS: Key = Key {
    section: "netting",
    name: "shutdown_settle_max_ms",
    kind: Kind::U64 { min: 1_000, max: 3_600_000 },
    default: Some("40000"),
    rule: "from 1000 to 3600000",
    doc: "The longest time that a stopping node spends on settling its sessions. It gives up earlier after 5 s without progress. \
          Let the supervisor wait 20 s longer than this before it kills the node. The node settles the remaining sessions when it starts again.",
    differing: Differing::Own,
};

pub(in super::super) const SETTLE_OLDER_THAN_MS: Key = Key::new(
    "netting.sweep",
    "settle_older_than_ms",
    Kind::U64 { min: 0, max: SPAN_MS_MAX },
    None,
    "at least 2 x epoch_max_age_ms, and at most 86400000",
    "Settles another node's session whose newest movement is older than this, by the store's clock, on the assumption that \
     its writer is gone. If this key is not set, sweeps only report sessions that are older than twice \
     `netting.epoch_max_age_ms`, and those wait until their writer starts again. A shorter value than that could settle a \
     session that a live node is still filling.",
    Differing::Free("Nodes may differ: the shortest value decides when a session counts as abandoned."),
);

pub(in super::super) const LIMIT: Key = Key::new(
    "netting.sweep",
    "limit",
    Kind::U64 { min: 1, max: LIMIT_MAX },
    Some("100"),
    "from 1 to 100000",
    "The maximum number of sessions that one sweep examines; the next one continues where it ended, \
     whichever node runs it.",
    Differing::Free("Nodes may differ: each sweep uses its own value."),
);

pub(in super::super) const EVERY_MS: Key = Key::new(
    "netting.sweep",
    "every_ms",
    Kind::U64 { min: 100, max: SPAN_MS_MAX },
    Some("60000"),
    "from 100 to 86400000",
    "Milliseconds between two sweeps of this node.",
    Differing::Free("Nodes may differ: each sweeps at its own pace."),
);

pub(in super::super) const ACCOUNT: Key = Key::new(
    "netting.credit",
    "account",
    Kind::Text,
    None,
    "1 to 255 bytes; needs `currency`",
    "The account that receives the issued currency, such as `wallet:treasury`. Without it, nothing is \
     credited. Takes effect on nodes that also have `issuance.enabled`. An amount is credited once it is \
     older than `issuance.silence_z`, and never taken back.",
    Differing::Free(
        "Nodes may differ while a new account is rolled out: each amount goes to one of them. A node without an account credits nothing, and the others do.",
    ),
);

pub(in super::super) const CURRENCY: Key = Key::new(
    "netting.credit",
    "currency",
    Kind::Text,
    None,
    "1 to 16 bytes; the same on every node",
    "The currency in which `account` is credited, such as `ZEQ`.",
    Differing::Compared(
        "The ledger of `firedrilld` stores this value, and a node with a different value does not start, \
         unless it replaces an exhausted currency.",
    ),
);

pub(in super::super) const PLACES: Key = Key::new(
    "netting.credit",
    "places",
    Kind::U64 { min: 0, max: 12 },
    Some("2"),
    "from 0 to 12; the same on every node",
    "Decimal places of the currency: with 2, an issued amount of 1.5 is 150 minor units. A remainder of less \
     than one minor unit is carried forward.",
    Differing::Compared(
        "The ledger of `firedrilld` stores this value, and a node with a different value does not start. It \
         changes only with the currency.",
    ),
);

pub(in super::super) const AFTER_DAYS: Key = Key::new(
    "netting.archive",
    "after_days",
    Kind::U64 { min: 1, max: 36_500 },
    None,
    "from 1 to 36500",
    "The number of days after which settled sessions, transfers and refusals are removed from the database. \
     Their idempotency keys can then be reused, so a request that is repeated later counts as a new one. If \
     this key is not set, nothing is removed. One node archives for all nodes that share a database.",
    Differing::Free("Nodes may differ: each archives by its own value, so the shortest decides."),
);

pub(in super::super) const FOLDER: Key = Key::new(
    "netting.archive",
    "folder",
    Kind::FilePath,
    None,
    "a folder that this node can write to; needs `after_days`",
    "The folder to which records are written, as JSON lines, before they are removed from the database. \
     `firedrilld --check-archive FILE` verifies a file without the database. If no folder is set, the \
     records are deleted.",
    Differing::Own,
);
