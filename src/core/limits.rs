//! Every limit of the gossip in one place, each with its unit and reason.
//!
//! Limits that depend on the configuration are derived in [`Timing`].
//!
//! Spec: src/core/spec/gossip.md, Limits; Duplicate id; Bounds before the merge.

use crate::time::Duration;

/// Largest frame body, in bytes. Sender and receiver use the same cap; a larger prefix closes the connection.
pub const FRAME_BYTES_MAX: usize = 65_536;
/// Bytes of the big-endian length before each body.
pub const FRAME_PREFIX_BYTES: usize = 4;
/// Longest node id, cluster name or counter name, in bytes.
pub const NAME_BYTES_MAX: usize = 64;
/// Shortest shared secret, in bytes.
pub const SECRET_BYTES_MIN: usize = 16;

/// Frames waiting for one peer; the newest is dropped when full (an older copy of the document is on its way).
pub const SEND_QUEUE_FRAMES: usize = 64;
/// Frames in a peer's farewell queue: the last rows of an issuer, the release of its promises, the last push and the leave.
pub const FAREWELL_FRAMES: usize = 4;
/// Inbound connections held at once.
pub const INBOUND_MAX: usize = 128;
/// Refusals before the MAC that close a connection.
pub const STRIKES_MAX: u8 = 3;
/// How long a dial may take.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long one write may take.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// Minimum time between two reports that a peer cannot be reached.
pub const UNREACHABLE_PAUSE: Duration = Duration::from_secs(60);
/// First pause after a failed dial.
pub const DIAL_BACKOFF_MIN: Duration = Duration::from_millis(50);
/// Longest pause after failed dials, before jitter.
pub const DIAL_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// Time between two lookups of the seeds that have names: a node that came back elsewhere is found within it.
pub const LOOKUP_PAUSE: Duration = Duration::from_secs(10);
/// Jitter of a dial pause: 80..=120 % of it.
pub const DIAL_JITTER_PERCENT: (u64, u64) = (80, 120);
/// Pause after the listener failed to accept.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(10);
/// Whole budget of a graceful departure.
pub const DEPARTURE: Duration = Duration::from_millis(250);
/// Jitter of a push round: 80..=120 % of the interval, drawn anew every round.
pub const PUSH_JITTER_PERCENT: (u64, u64) = (80, 120);
/// Shortest pause between two nudged pushes.
pub const NUDGE_FLOOR_MIN: Duration = Duration::from_millis(50);
/// Shortest time a connection may take to deliver one whole frame.
pub const IDLE_LIMIT_MIN: Duration = Duration::from_secs(10);

/// Rows, cursors or a part of the document in one message, in bytes as they stand in an envelope: a frame less its
/// envelope.
pub const PAGE_BYTES_MAX: usize = FRAME_BYTES_MAX - 2_048;

/// Members in the document, this node included.
pub const MEMBERS_MAX: usize = 512;
/// In a document of up to so many members, every push has all of it.
pub const WHOLE_MAX: usize = 8;
/// For so many rounds a change travels with every push of a large cluster.
pub const NEWS_ROUNDS: usize = 3;
/// In a large cluster so many members hear last words first, and pass them on.
pub const FAREWELLS: usize = 8;
/// How long a connection may bring nothing whose other end has shown that it knows the secret. Members of a large cluster push to each
/// other now and then, and a new connection costs more than a push.
pub const REST_MAX: Duration = Duration::from_secs(60);
/// A node of a large cluster closes its connection after so long without a push, before the other end does.
pub const REST_LONG: Duration = Duration::from_secs(50);
/// The same where it has more than [`RESTING_MAX`], as there are [`INBOUND_MAX`] places at the other end.
pub const REST_SHORT: Duration = Duration::from_secs(5);
/// So many connections may rest for long.
pub const RESTING_MAX: usize = 64;
/// In a large cluster a member is not suspect before it could have been heard of in so many rounds.
pub const ROUNDS_UNHEARD_MIN: u32 = 5;
/// After so many rounds with others in view, a node that has just started knows what they know: in each, members of a small cluster
/// push everything to everybody, and one of a large cluster asks another for what it lacks.
pub const ROUNDS_TO_CATCH_UP: u32 = 3;
/// So many rounds later a member of a large cluster is suspect, and down. With 64 members and 1 % loss, a node hears nothing of a
/// healthy one for 9 rounds once in 10¹¹ rounds.
pub const ROUNDS_LATER: (u32, u32) = (3, 4);
/// Replay watermarks.
pub const WATERMARKS_MAX: usize = 1024;
/// Notes about reaped members.
pub const REAP_NOTES_MAX: usize = 1024;
/// Counter names in the document. Cells are not bounded: each node folds its own.
pub const COUNTERS_MAX: usize = 64;
/// Nodes fold only while the document is longer than this, in bytes of a frame body. The last quarter of the frame is for the cells
/// that deploys add while a fold waits for all members.
pub(crate) const FOLD_ABOVE_BYTES: usize = FRAME_BYTES_MAX / 4 * 3;
/// How long a frame may wait for a target that has just come up: the longest back-off with its jitter, and a dial.
pub const REDIAL_MAX: Duration = Duration::from_millis(4_400);
const _: () = assert!(
    REDIAL_MAX.as_millis()
        == DIAL_BACKOFF_MAX.as_millis() * DIAL_JITTER_PERCENT.1 as u128 / 100 + DIAL_TIMEOUT.as_millis()
);
/// Marks of peers that do not fold in a push that has only a part of the document. One is enough to hold folding back.
pub(crate) const MARKS_PER_PUSH_MAX: usize = 16;
/// In a part of the document, members leave one in this many bytes to the counters, and the sender's own counts leave
/// one in this many of those to all others: so everything gets its turn.
pub const PART_LEFT_TO_NEXT: usize = 4;
/// Longest address in a record, in bytes: a host name of any length with its port. An entry that fits into no frame
/// could never be passed on.
pub const ADDR_BYTES_MAX: usize = 260;
/// Longest facts of a member, in bytes of all names and values.
pub const FACTS_BYTES_MAX: usize = 512;
/// Own incarnations remembered, to tell an echo of this boot from another host with the same id.
pub const MINTED_MAX: usize = 64;
/// Refutations in one tombstone window before they slow to one a window (the "duplicate id" rule).
pub const REFUTATIONS_BEFORE_SLOW: usize = 3;
/// How far beyond the next incarnation a refutation may step. Two boots that refute one record choose the same in 1 of
/// 1,024 cases; and if the clock is in order, the next boot outranks the step a second later.
pub const REFUTATION_LEAP_MAX: u64 = 1023;
/// Smallest push interval, in milliseconds.
pub const PUSH_INTERVAL_MS_MIN: u64 = 10;
/// Smallest ratio of suspicion timeout to push interval: below it one late push evicts a healthy peer.
pub const SUSPICION_PER_PUSH_MIN: u64 = 3;

const _: () = assert!(WATERMARKS_MAX >= MEMBERS_MAX, "every member needs a watermark");
const _: () = assert!(REAP_NOTES_MAX >= MEMBERS_MAX, "every member can be reaped at once");
const _: () = assert!(FAREWELL_FRAMES == 4, "a departure is a page, a release, a push and a leave");
const _: () = assert!(SUSPICION_PER_PUSH_MIN > 2, "suspect (2 pushes) must come before down");

/// How long a member may be silent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Patience {
    /// Before it is suspect.
    pub suspect: Duration,
    /// Before it is down.
    pub down: Duration,
}

/// The times that follow from a node's configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Time between push rounds before jitter (P).
    pub push: Duration,
    /// The suspicion timeout (S).
    pub suspicion: Duration,
    /// In a small cluster: 2 P until a member is suspect, and S until it is down.
    pub near: Patience,
    /// In a large cluster: S and at least 5 P, and then 3 P until a member is suspect and 4 P until it is down.
    pub far: Patience,
    /// How late a round may be before its node concludes that it was held up: S.
    pub late: Duration,
    /// Silence after which a member is recorded as left: 10 S.
    pub burial: Duration,
    /// How long a tombstone is kept: 10 S.
    pub tombstone: Duration,
    /// How long the watermark of a sender without a record is kept: 10 S.
    pub watermark: Duration,
    /// How long a reaped member is remembered: 20 S.
    pub reap_memory: Duration,
    /// Shortest time between two refutations: P.
    pub refutation: Duration,
    /// The same between two refutations of a record that says alive, once there were some: 10 S.
    pub contest: Duration,
    /// Shortest pause between two nudged pushes: a quarter interval, at least 50 ms, at most the interval.
    pub nudge_floor: Duration,
    /// How long a connection may take to deliver one whole frame: 4 S, at least 10 s.
    pub idle: Duration,
    /// How long the connection of a peer may bring nothing between two frames: the same, at least a minute.
    pub rest: Duration,
    /// How long a peer may be unheard before its connection is dialled again: S.
    pub redial: Duration,
}

impl Timing {
    /// Those that follow from P and S.
    pub fn of(push: Duration, suspicion: Duration) -> Self {
        let unheard = suspicion.max(push.saturating_mul(ROUNDS_UNHEARD_MIN));
        Self {
            push,
            suspicion,
            near: Patience { suspect: push.saturating_mul(2), down: suspicion },
            far: Patience {
                suspect: unheard.saturating_add(push.saturating_mul(ROUNDS_LATER.0)),
                down: unheard.saturating_add(push.saturating_mul(ROUNDS_LATER.1)),
            },
            late: suspicion,
            burial: suspicion.saturating_mul(10),
            tombstone: suspicion.saturating_mul(10),
            watermark: suspicion.saturating_mul(10),
            reap_memory: suspicion.saturating_mul(20),
            refutation: push,
            contest: suspicion.saturating_mul(10),
            nudge_floor: (push / 4).max(NUDGE_FLOOR_MIN).min(push),
            idle: suspicion.saturating_mul(4).max(IDLE_LIMIT_MIN),
            rest: suspicion.saturating_mul(4).max(REST_MAX),
            redial: suspicion,
        }
    }

    /// How long members may be silent where so many have a record.
    pub const fn patience(&self, members: usize) -> Patience {
        if members <= WHOLE_MAX { self.near } else { self.far }
    }
}
