//! `[clients]`: who asks the cluster, how often, and for what.

use std::time::Duration;

use crate::model::file::{Fields, Key, Kind, Page, Problems, Written, key};

/// `[clients]`.
pub const CLIENTS: &[Key] = &[
    key("count", Kind::count(0, 1_000), "The number of clients; 0 disables them [default: 3]."),
    key("every", Kind::DURATION, "Time between two requests of a client [default: 100ms]."),
    key(
        "keys",
        Kind::count(1, 1_000),
        "The number of keys that clients share, if the system has keys. Half of the writes go to unshared \
         keys instead [default: 2].",
    ),
    key("reads", Kind::SHARE, "Share of the requests that are reads [default: 50%]."),
    key("eventual", Kind::FLAG, "Eventual consistency: nodes only have to agree once faults are over."),
    key(
        "patience",
        Kind::DURATION,
        "The request timeout, after which the outcome of a request is unknown [default: 2s].",
    ),
];

/// What the clients of a drill do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientLoad {
    /// How many there are.
    pub count: usize,
    /// From one question of a client to the next.
    pub every: Duration,
    /// How many keys they share.
    pub keys: u64,
    /// Questions of a million that read.
    pub reads_ppm: u32,
    /// How long a client waits for an answer.
    pub patience: Duration,
    /// Whether nodes may differ for a while.
    pub is_eventual: bool,
}

impl ClientLoad {
    /// The clients of a drill that says nothing of them.
    pub const USUAL: Self = Self {
        count: 3,
        every: Duration::from_millis(100),
        keys: 2,
        reads_ppm: 500_000,
        patience: Duration::from_secs(2),
        is_eventual: false,
    };
}

/// Reads it. `known` tells whether the system says how clients use it.
pub(super) fn clients(top: &Fields<'_>, known: bool, problems: &mut Problems) -> ClientLoad {
    let usual = ClientLoad::USUAL;
    let Some((entry, table)) = top.table("clients", problems) else { return usual };
    if !known {
        problems
            .add(entry.key_span, "this system does not say how clients use it", "nobody to ask")
            .help("return `Some` from `System::clients`, or leave [clients] out");
    }
    let fields = Fields::open(table, CLIENTS, "[clients]", entry.key_span, problems);
    ClientLoad {
        count: fields.size("count", problems).unwrap_or(usual.count),
        every: fields.period("every", problems).unwrap_or(usual.every),
        keys: fields.count("keys", problems).unwrap_or(usual.keys),
        reads_ppm: fields.share_ppm("reads", problems).unwrap_or(usual.reads_ppm),
        patience: fields.period("patience", problems).unwrap_or(usual.patience),
        is_eventual: fields.bool("eventual", problems).unwrap_or(false),
    }
}

/// Writes what is not as usual.
pub(super) fn write_clients(clients: &ClientLoad, page: &mut Page) {
    let usual = ClientLoad::USUAL;
    if *clients == usual {
        return;
    }
    page.section("[clients]");
    let entries = [
        ("count", clients.count != usual.count, Written::number(clients.count as u64)),
        ("every", clients.every != usual.every, Written::duration(clients.every)),
        ("keys", clients.keys != usual.keys, Written::number(clients.keys)),
        ("reads", clients.reads_ppm != usual.reads_ppm, Written::share(clients.reads_ppm)),
        ("eventual", clients.is_eventual, Written::Atom("true".to_owned())),
        ("patience", clients.patience != usual.patience, Written::duration(clients.patience)),
    ];
    entries.iter().filter(|(_, is_own, _)| *is_own).for_each(|(key, _, value)| page.entry(key, value));
}
