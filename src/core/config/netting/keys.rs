//! The keys of `[netting]`, `[netting.sweep]`, `[netting.credit]` and `[netting.archive]`; see [`Key`].

use super::super::keys::{Differing, Key, Kind};
use super::{BATCH_MAX_MAX, CHUNK_WIDTH_MAX, EPOCH_MAX_AGE_MS_MIN, LIMIT_MAX, SPAN_MS_MAX};

pub(in super::super) const ENABLED: Key = Key::new(
    "netting",
    "enabled",
    Kind::Bool,
    Some("false"),
    "true or false",
    "Whether this node accepts movements. Turning it on makes `nodes` and `cluster.node_id` required. The other keys \
     are always checked, so that switching it on later brings no surprise.",
    Differing::Own,
);

pub(in super::super) const NODES: Key = Key::new(
    "netting",
    "nodes",
    Kind::NodeAddrs,
    Some("[]"),
    "each node once, including this one; the same on every node",
    "The nodes on which scopes are placed, by their `cluster.node_id`. A call that reaches the wrong node is told where \
     to go: to the address that the right one has as its fact `http`, or here, as in `a=10.0.1.7:3000`. Their order does not matter. A node that leaves the list gives away its own \
     scopes and no others; put the new list on every node before you rely on it.",
    Differing::Free(
        "Lists may differ while a new one is rolled out. Two nodes may then take turns with one scope: the store keeps each movement once, and callers may be sent back and forth.",
    ),
);

pub(in super::super) const EPOCH_MAX_AGE_MS: Key = Key::new(
    "netting",
    "epoch_max_age_ms",
    Kind::U64 { min: EPOCH_MAX_AGE_MS_MIN, max: SPAN_MS_MAX },
    Some("60000"),
    "from 1000 to 86400000",
    "How long a session accepts movements before it is settled and the next one takes over: how long a movement \
     waits for its final result. Longer nets more movements into fewer postings.",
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
    "Most movements that go to the store in one transaction. While one transaction is under way, the next batch \
     fills, so under load this many movements share the cost of a commit.",
    Differing::Free("Nodes may differ: each fills its own batches."),
);

pub(in super::super) const CHUNK_WIDTH: Key = Key::new(
    "netting",
    "chunk_width",
    Kind::U64 { min: 1, max: CHUNK_WIDTH_MAX },
    Some("16"),
    "from 1 to 256",
    "Most accounts that one posting of a settle touches. Wider means fewer transactions, each of which locks more \
     accounts for longer.",
    Differing::Free(
        "Nodes may differ: a settle keeps the width with which it began, whichever node continues it.",
    ),
);

pub(in super::super) const SETTLE_OLDER_THAN_MS: Key = Key::new(
    "netting.sweep",
    "settle_older_than_ms",
    Kind::U64 { min: 0, max: SPAN_MS_MAX },
    None,
    "at least 2 x epoch_max_age_ms, and at most 86400000",
    "Settles a session whose newest movement is older than this, by the store's clock: its writer is gone. If it is \
     missing, sweeps only report, and no node sweeps by itself. Below twice `netting.epoch_max_age_ms`, it could \
     settle a session that a live node is still filling.",
    Differing::Free("Nodes may differ: the shortest value decides when a session counts as left behind."),
);

pub(in super::super) const LIMIT: Key = Key::new(
    "netting.sweep",
    "limit",
    Kind::U64 { min: 1, max: LIMIT_MAX },
    Some("100"),
    "from 1 to 100000",
    "Most sessions that one sweep looks at; the next one continues where it ended, whichever node runs it.",
    Differing::Free("Nodes may differ: each sweep uses its own value."),
);

pub(in super::super) const EVERY_MS: Key = Key::new(
    "netting.sweep",
    "every_ms",
    Kind::U64 { min: 100, max: SPAN_MS_MAX },
    Some("60000"),
    "from 100 to 86400000",
    "Milliseconds between two sweeps of this node, once `settle_older_than_ms` is set.",
    Differing::Free("Nodes may differ: each sweeps at its own pace."),
);

pub(in super::super) const ACCOUNT: Key = Key::new(
    "netting.credit",
    "account",
    Kind::Text,
    None,
    "1 to 255 bytes; needs `currency`",
    "The account that gets what the cluster issues, such as `wallet:treasury`. Without it, nothing is credited. \
     Takes effect on nodes that also have `issuance.enabled`. An amount is credited once it is older than \
     `issuance.silence_z`, and never taken back.",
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
    "The currency in which it is credited, such as `ZEQ`. It belongs to `account`.",
    Differing::Compared(
        "The ledger of `firedrilld` stores this value, and a node with another does not start, unless it replaces an exhausted currency.",
    ),
);

pub(in super::super) const PLACES: Key = Key::new(
    "netting.credit",
    "places",
    Kind::U64 { min: 0, max: 12 },
    Some("2"),
    "from 0 to 12; the same on every node",
    "Decimal places of the currency: with 2, an issued amount of 1.5 is 150 minor units. What is less than one minor unit waits \
     until there is more.",
    Differing::Compared(
        "The ledger of `firedrilld` stores this value, and a node with another does not start. It changes only with the currency.",
    ),
);

pub(in super::super) const AFTER_DAYS: Key = Key::new(
    "netting.archive",
    "after_days",
    Kind::U64 { min: 1, max: 36_500 },
    None,
    "from 1 to 36500",
    "After how many days settled sessions, transfers and refusals leave the database. Their keys can then be used again: a call \
     that is repeated later counts as a new one. Without it, everything stays. One node does it for all that share a database.",
    Differing::Free("Nodes may differ: each archives by its own value, so the shortest decides."),
);

pub(in super::super) const FOLDER: Key = Key::new(
    "netting.archive",
    "folder",
    Kind::FilePath,
    None,
    "a folder that this node can write to; needs `after_days`",
    "Where all of it is written before it leaves the database, as JSON lines. `firedrilld --check-archive FILE` checks a file, \
     without the database. Without a folder, it is deleted.",
    Differing::Own,
);
