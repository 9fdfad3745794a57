//! The keys of `[issuance]`; see [`Key`]. Their largest values are those of the section, in `mod.rs`.

use super::super::keys::{Differing, Key, Kind};
use super::{FENCING_WORDS, GENESIS_MS_MAX, PROBE_MS_MAX, PROMISE_Z_MAX, SPAN_Z_MAX};

pub(in super::super) const ENABLED: Key = Key::new(
    "issuance",
    "enabled",
    Kind::Bool,
    Some("false"),
    "true or false",
    "Whether this node takes part in issuance: as the issuer, or as a standby that replicates the issuer's \
     rows. Turning it on makes `issuer` and `cluster.node_id` required. The other keys are validated even \
     when it is off.",
    Differing::Free(
        "A node without issuance keeps no rows and is skipped when an issuer is elected. It does not answer \
         pulls, so the other nodes wait for their full `boot_grace_z` at each start.",
    ),
);

pub(in super::super) const ISSUER: Key = Key::new(
    "issuance",
    "issuer",
    Kind::Name,
    None,
    "a node id; required when enabled; one of `eligible`, unless that is empty; the same on every node",
    "The initial issuer: the node that seals until a row records a lease. Without failover, it is the \
     only node that ever seals. Use the same id on every node: two nodes that both consider themselves the \
     first would both seal until they hear of each other.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal. It matters only \
         until a row names another issuer.",
    ),
);

pub(in super::super) const WIDTH: Key = Key::new(
    "issuance",
    "width",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("1"),
    "from 1 to 40000000; the same on every node",
    "Ticks in one window; each window is sealed at most once. A tick is 1/1.287 s, so 1 seals about every \
     0.777 s. Windows of this width are counted from the genesis, so it cannot change once rows have been \
     sealed. A wider window needs a longer `silence_z`.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal. Nodes that \
         count windows differently exchange no rows.",
    ),
);

pub(in super::super) const RATE: Key = Key::new(
    "issuance",
    "rate",
    Kind::Decimal,
    Some("\"0.999999999999\""),
    "a decimal above 0 with at most 12 places, in quotes; the same on every node",
    "The amount that one window issues. It is in quotes because it is exact: amounts are stored as whole numbers of \
     the twelfth decimal place, never as floating point numbers.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal.",
    ),
);

pub(in super::super) const GENESIS_MS: Key = Key::new(
    "issuance",
    "genesis_ms",
    Kind::U64 { min: 0, max: GENESIS_MS_MAX },
    Some("0"),
    "milliseconds since 1970-01-01T00:00:00Z, at most 253402300799999; the same on every node",
    "The moment from which ticks are counted. A node whose wall clock shows an earlier time cannot seal, and \
     reports it. Keep the default unless windows have to count from the start of something; it cannot change \
     once rows have been sealed.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal. Nodes that \
         count windows differently exchange no rows.",
    ),
);

pub(in super::super) const MAX_ELAPSED_PER_SEAL: Key = Key::new(
    "issuance",
    "max_elapsed_per_seal",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("8"),
    "from 1 to 40000000",
    "The maximum number of windows that one row may cover. After a longer outage the rest is forfeited: \
     recorded, and never issued later. To issue more after an outage, raise `catchup_max_z` instead.",
    Differing::Free("Nodes may differ: the node that seals a row decides how much it covers."),
);

pub(in super::super) const CATCHUP_MAX_Z: Key = Key::new(
    "issuance",
    "catchup_max_z",
    Kind::U64 { min: 0, max: SPAN_Z_MAX },
    Some("0"),
    "at most 40000000; 0 turns it off",
    "Lets one row cover up to this many windows, if that is more than `max_elapsed_per_seal`. The first row after an \
     outage may then cover windows that the former issuer had sealed but not yet passed on; the audit counts such \
     windows once. Has no effect without failover.",
    Differing::Free("Nodes may differ: the node that seals a row decides how much it covers."),
);

pub(in super::super) const FAILOVER: Key = Key::new(
    "issuance",
    "failover",
    Kind::Bool,
    None,
    "true or false; the same on every node",
    "Whether another node takes over when the issuer falls silent. If this key is not set, failover is on exactly when \
     `fencing` is, so that a network partition never gives two issuers. If false, only `issuer` seals, rows carry no lease, \
     and issuance stops while that node is down. If true, fencing is off unless `fencing` is set too.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal.",
    ),
);

pub(in super::super) const SILENCE_Z: Key = Key::new(
    "issuance",
    "silence_z",
    Kind::U64 { min: 0, max: SPAN_Z_MAX },
    Some("60"),
    "more than pull_z + check_z, and at least 2 x width + 2 x pull_z; at most 40000000",
    "Ticks without a new row after which the issuer may be replaced; 60 is about 47 s. Rows arrive in pulls, \
     so it must be longer than a few pulls, or a healthy issuer is replaced between two of them. It also \
     limits how far a wall clock may be ahead of the others, and how long a lease holder that has written no \
     durable row counts as able to seal.",
    Differing::Free(
        "Nodes may differ: the one with the shortest value checks first, and leaves an issuer in place that answers and can seal.",
    ),
);

pub(in super::super) const BOOT_GRACE_Z: Key = Key::new(
    "issuance",
    "boot_grace_z",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("40"),
    "from 1 to 40000000",
    "Ticks after a start during which this node catches up. In that time it holds no election unless the \
     issuer leaves gracefully, and seals only after every live peer has answered a pull. Two or three times \
     `pull_z` is a good value.",
    Differing::Free("Nodes may differ: each uses its own value."),
);

pub(in super::super) const CHECK_Z: Key = Key::new(
    "issuance",
    "check_z",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("16"),
    "from 1 to 40000000; with pull_z less than silence_z",
    "Ticks between two checks whether the issuer has fallen silent. Each check probes the candidates once. A \
     shorter value replaces a dead issuer sooner, by at most the difference.",
    Differing::Free("Nodes may differ: each checks at its own pace."),
);

pub(in super::super) const PULL_Z: Key = Key::new(
    "issuance",
    "pull_z",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("20"),
    "from 1 to 40000000; see silence_z",
    "Ticks between two pulls of rows from each live peer. This is how far a standby may lag behind, and how \
     many windows a takeover may cost. A shorter interval costs proportionally more messages.",
    Differing::Free("Nodes may differ: each lags behind by its own value."),
);

pub(in super::super) const PROBE_TIMEOUT_MS: Key = Key::new(
    "issuance",
    "probe_timeout_ms",
    Kind::U64 { min: 10, max: PROBE_MS_MAX },
    Some("2000"),
    "from 10 to 86400000",
    "Milliseconds that a candidate has to answer; one that answers later counts as unreachable for that check. Keep \
     it well above a round trip and the longest ordinary pause.",
    Differing::Free("Nodes may differ: each uses its own value."),
);

pub(in super::super) const ELIGIBLE: Key = Key::new(
    "issuance",
    "eligible",
    Kind::Names,
    Some("[]"),
    "node ids, each once; empty means every node; the same on every node",
    "The nodes that may become issuer. Listing three or more turns on failover with fencing, unless `failover` or `fencing` \
     says otherwise. With fencing, these nodes are also the electorate: prefer an odd number, since an even number survives \
     no more failures than the odd number below it. To change the electorate, stop every node, wait for `fence_z`, and start \
     them with the new list: two lists at once would each have a majority.",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal. With `fencing` \
         \"majority\", nodes with different lists do not vote for each other.",
    ),
);

pub(in super::super) const FENCING: Key = Key::new(
    "issuance",
    "fencing",
    Kind::Choice(&[FENCING_WORDS[0].0, FENCING_WORDS[1].0]),
    None,
    "\"none\" or \"majority\", which needs failover, 3 eligible nodes and a fence_z within its bound",
    "Whether an issuer needs the consent of a majority. With \"majority\", two nodes are never able to seal at the same \
     moment, and a side of a network partition without a majority issues nothing. With \"none\" and `failover = true`, every \
     side keeps issuing, and the rows of the losing side are superseded when it heals. If this key is not set, it is \
     \"majority\" when `eligible` lists three or more nodes and `failover` is not set, and otherwise \"none\".",
    Differing::Compared(
        "Nodes compare this value, and a node that disagrees with most others does not seal. Exclusion is \
         guaranteed once every node has \"majority\".",
    ),
);

pub(in super::super) const FENCE_Z: Key = Key::new(
    "issuance",
    "fence_z",
    Kind::U64 { min: 1, max: PROMISE_Z_MAX },
    None,
    "from 1 to 111196; with fencing at most 0.8 x silence_z, and at least 2 x probe_timeout_ms",
    "Ticks for which an elector's promise to support one issuer lasts, when `fencing` is \"majority\". After \
     a restart, an elector makes no promises until the promises of its earlier boot have expired, or the \
     other electors have waived them. A promise must expire well before `silence_z`, or a successor waits \
     for promises to an issuer that is gone. A shorter value stops an isolated issuer sooner, and needs more \
     frequent renewals. If this key is not set, it is three quarters of `silence_z` (45 for the default of 60), or more if \
     `probe_timeout_ms` needs that.",
    Differing::Free(
        "Nodes may differ: a promise lasts for the shorter of the elector's and the issuer's values.",
    ),
);

pub(in super::super) const DETAIL_Z: Key = Key::new(
    "issuance",
    "detail_z",
    Kind::U64 { min: 1, max: SPAN_Z_MAX },
    Some("5000"),
    "from 1 to 40000000",
    "Ticks for which rows are kept individually; 5000 is a little more than an hour. Runs of similar older \
     rows are compacted into one, in memory and on disk, so that years of rows take almost no space. \
     Compaction keeps amounts, windows and issuers, and discards the phase (when in its window a row was \
     sealed).",
    Differing::Free("Nodes may differ: compaction does not change the totals."),
);
