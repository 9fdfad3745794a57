//! Sabotages of connections.

use firedrill_core::io::Lane;
use firedrill_core::limits::Timing;
use firedrill_core::link::{Credit, Frame};
use firedrill_core::rules::Rules;
use firedrill_core::time::Duration;
use firedrill_core::wire::Reject;

use super::row::{Sabotage, shown_in, shown_on_bytes};

/// What the entries have in common.
const GOSSIP: Sabotage = Sabotage::of("gossip");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "silent_link_redialled",
        without: "a connection to a silent peer is never redialled while it appears open",
        drill: "make the connections between two nodes half-open in both directions",
        shown: shown_in("half-open"),
        caught_by: &["unheard_redialled"],
        rules: Rules {
            timing: |config| Timing { redial: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "dial_backoff",
        without: "a failed dial is retried without back-off",
        drill: "move a seed to another port on a low-latency network, so that its old port refuses dials",
        shown: shown_on_bytes("refused-dials"),
        caught_by: &["dials_paced"],
        rules: Rules { dial_backoff_max: Duration::ZERO, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "send_queue_bounded",
        without: "the send queue grows without limit",
        drill: "push faster than a high-latency connection can deliver",
        shown: shown_on_bytes("full-pipe"),
        caught_by: &["tables_bounded"],
        rules: Rules { send_queue_frames: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "farewell_first",
        without: "the final push and the leave message wait behind all other queued frames",
        drill: "stop a node that has a backlog of pushes on a high-latency connection",
        shown: shown_on_bytes("full-pipe"),
        caught_by: &["farewell_first"],
        rules: Rules { lanes: [Lane::Normal, Lane::Farewell], ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "departure_bounded",
        without: "a node that shuts down waits for unreachable peers without a timeout",
        drill: "stop a node while it dials a dead peer",
        shown: shown_on_bytes("leave-beside-the-dead"),
        caught_by: &["departs_in_time"],
        rules: Rules { departure: Duration::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "inbound_bounded",
        without: "a node accepts any number of inbound connections",
        drill: "open more than 128 connections to a node",
        shown: shown_in("flood-silent"),
        caught_by: &["tables_bounded"],
        rules: Rules { inbound_max: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "stranger_displaced",
        without: "new connections are refused while idle, unauthenticated ones hold every slot",
        drill: "open more than 128 idle connections to a node",
        shown: shown_in("flood-silent"),
        caught_by: &["strangers_make_room"],
        rules: Rules { makes_room: |_| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "replays_prove_nothing",
        without: "a replayed frame authenticates its connection, so 128 such connections lock out all peers",
        drill: "replay one captured frame on more than 128 connections, and restart a peer meanwhile",
        shown: shown_on_bytes("flood-captured"),
        caught_by: &["views_agree"],
        rules: Rules {
            credit: |credit, frame| {
                if frame == Frame::Signed { Credit { known: true, ..credit } } else { credit.after(frame) }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "idle_covers_body",
        without: "an incomplete frame never times out, and holds its connection open indefinitely",
        drill: "open a connection, send half a frame, and wait for the idle timeout",
        shown: shown_in("flood-half-frame"),
        caught_by: &["idle_closed"],
        rules: Rules {
            timing: |config| Timing { idle: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "strikes_kept",
        without: "a valid frame resets the count of refusals, so a connection with corrupt frames stays open",
        drill: "flip bits in the frames of a link",
        shown: shown_in("corrupted-frames"),
        caught_by: &["strikes_close"],
        rules: Rules {
            credit: |credit, frame| {
                if frame == Frame::Accepted {
                    Credit { known: true, strikes: 0 }
                } else {
                    credit.after(frame)
                }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "cluster_charged",
        without: "frames from another cluster do not count towards closing their connection",
        drill: "let a node of another cluster push to this one",
        shown: shown_in("other-cluster"),
        caught_by: &["strikes_close"],
        rules: Rules {
            credit: |credit, frame| {
                if frame == Frame::Refused(Reject::Cluster) { credit } else { credit.after(frame) }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
];
