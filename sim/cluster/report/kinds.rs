//! The names of our cluster's lanes, bands and marks in a trace, and how its page shows them.

use firedrill::page::{Frames, Leads, Legend, Sign};

/// The states that lanes show.
pub mod lane {
    /// A host.
    pub const NODE: &str = "node";
    /// The store that all hosts of a netting share.
    pub const STORE: &str = "store";
}

/// What a lane can be.
pub mod state {
    /// It runs; in a cluster that issues, as a replica.
    pub const UP: &str = "up";
    /// It runs and seals.
    pub const ISSUER: &str = "issuer";
    /// It was elected, and has not sealed yet.
    pub const PROMOTED: &str = "promoted";
    /// It runs, and is held.
    pub const PAUSED: &str = "paused";
    /// It lost power, or has departed; the store: no host reaches it.
    pub const DOWN: &str = firedrill::page::trace::DOWN;
}

/// Sorts of things that happen.
pub mod mark {
    /// A node boots.
    pub const BOOT: &str = "boot";
    /// A node goes down.
    pub const DOWN: &str = "down";
    /// A member enters a view, or is heard again.
    pub const JOINED: &str = "joined";
    /// A member is suspect.
    pub const SUSPECT: &str = "suspect";
    /// A member leaves a view.
    pub const DROPPED: &str = "dropped";
    /// A member that was not in view any more is recorded as left, or forgotten.
    pub const FORGOTTEN: &str = "forgotten";
    /// A node cannot dial a peer, which is normal while that peer is down.
    pub(crate) const UNREACHABLE: &str = "unreachable";
    /// A node refutes what is said of it.
    pub const REFUTED: &str = "refuted";
    /// A row is sealed.
    pub const SEAL: &str = "seal";
    /// No row arrives for too long.
    pub const SILENCE: &str = "silence";
    /// An election has a new result.
    pub const ELECTION: &str = "election";
    /// A node is promoted.
    pub const PROMOTION: &str = "promotion";
    /// A node stands down.
    pub const DEMOTION: &str = "demotion";
    /// A node learns of another lease.
    pub const LEASE: &str = "lease";
    /// A majority's promise is there, or gone.
    pub const FENCE: &str = "fence";
    /// A session is opened.
    pub const SESSION: &str = "session";
    /// A session is settled.
    pub const SETTLED: &str = "settled";
    /// A session cannot be settled.
    pub const UNSETTLED: &str = "unsettled";
    /// Sessions that nobody settled are looked after.
    pub const SWEEP: &str = "sweep";
    /// Scopes are placed by a new list.
    pub const PLACEMENT: &str = "placement";
    /// A node is in trouble: its disk, its clock, its id.
    pub const TROUBLE: &str = "trouble";
}

/// Whether frames around such a mark are worth keeping where there are too many.
pub fn matters(kind: &str) -> bool {
    [mark::BOOT, mark::DOWN, mark::PROMOTION, mark::DEMOTION, mark::REFUTED].contains(&kind)
}

const fn sign(
    kind: &'static str,
    rank: u8,
    shape: &'static str,
    colour: &'static str,
    group: &'static str,
    label: Option<&'static str>,
) -> (&'static str, Sign) {
    (kind, Sign { rank, shape, colour, group, label })
}

/// How the page of a run shows our cluster.
pub const LEGEND: Legend = Legend {
    signs: &[
        sign("promotion", 9, "up", "--accent", "lease", Some("promoted")),
        sign("boot", 8, "ring", "--good", "life", Some("back")),
        sign("demotion", 8, "fall", "--warn", "lease", Some("stands down")),
        sign("trouble", 7, "alert", "--bad", "life", Some("trouble")),
        sign("refuted", 6, "turn", "--accent", "membership", Some("refutes")),
        sign("unsettled", 6, "alert", "--warn", "sessions", None),
        sign("sweep", 6, "diamond", "--accent", "sessions", Some("sweeps")),
        sign("placement", 6, "diamond", "--soft", "sessions", None),
        sign("silence", 4, "dots", "--warn", "lease", Some("no rows")),
        sign("dropped", 4, "minus", "--soft", "membership", None),
        sign("mistaken", 5, "minus", "--bad", "membership", None),
        sign("forgotten", 1, "dot", "--faint", "membership", None),
        sign("unreachable", 1, "dot", "--faint", "membership", None),
        sign("fence", 4, "diamond", "--soft", "lease", None),
        sign("lease", 4, "diamond", "--accent", "lease", None),
        sign("suspect", 3, "question", "--warn", "membership", None),
        sign("joined", 3, "plus", "--good", "membership", None),
        sign("election", 2, "dot", "--soft", "lease", None),
        sign("settled", 2, "square", "--good", "sessions", None),
        sign("session", 1, "open", "--soft", "sessions", None),
        sign("seal", 0, "tick", "--soft", "rows", None),
    ],
    groups: &[
        ("membership", "who sees whom"),
        ("lease", "elections"),
        ("rows", "seals"),
        ("sessions", "sessions"),
    ],
    frames: &[
        Frames {
            id: "election",
            name: "election",
            kinds: &["probe", "standing", "claim", "vote"],
            colour: "--accent",
            about: "Who could follow the issuer",
            bold: true,
        },
        Frames {
            id: "farewell",
            name: "farewell",
            kinds: &["leave"],
            colour: "--warn",
            about: "A node says goodbye",
            bold: false,
        },
        Frames {
            id: "rows",
            name: "rows",
            kinds: &["pull", "page"],
            colour: "--hue2",
            about: "Rows of the issuance, asked for and sent",
            bold: false,
        },
        Frames {
            id: "heartbeat",
            name: "heartbeat",
            kinds: &["state_push", "other"],
            colour: "--soft",
            about: "The document that every node pushes",
            bold: false,
        },
    ],
    says: &[
        ("state_push", "pushes its document"),
        ("leave", "says goodbye"),
        ("pull", "asks for rows"),
        ("page", "sends rows"),
        ("probe", "asks how it stands"),
        ("standing", "tells how it stands"),
        ("claim", "asks for a promise"),
        ("vote", "answers for its promise"),
        ("other", "sends a frame"),
    ],
    states: &[(state::ISSUER, "issues"), (state::PROMOTED, "is promoted, and has not sealed yet")],
    troubles: &[
        ("disk", "disk refuses"),
        ("told to stop", "told to stop"),
        ("may seal again", "may go on"),
        ("clock", "clock"),
        ("two hosts", "one id twice"),
        ("late", "late"),
        ("contradict", "rows conflict"),
    ],
    short: &[("Tip and supply", "tip")],
    view: "view",
    leads: Some(Leads {
        state: state::ISSUER,
        elected: state::PROMOTED,
        act: mark::SEAL,
        election: mark::PROMOTION,
        title: "who issues",
        did: "issued",
    }),
    beliefs: &["lease", "view"],
    turns: &[mark::PROMOTION, mark::DEMOTION],
    // The others are shown by the fault or by the view, or are too many.
    told: &[mark::REFUTED, mark::UNSETTLED, mark::SWEEP, mark::TROUBLE],
};
