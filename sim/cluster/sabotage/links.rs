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
        without: "a connection that carries nothing is kept for as long as it looks open",
        drill: "make a connection half-open both ways, with a suspicion timeout below two seconds",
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
        without: "a refused dial is tried again at once",
        drill: "restart a seed at another port of its host over the full wire, on a short way: the old one refuses every dial",
        shown: shown_on_bytes("refused-dials"),
        caught_by: &["dials_paced"],
        rules: Rules { dial_backoff_max: Duration::ZERO, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "send_queue_bounded",
        without: "what cannot be written piles up without end",
        drill: "kill a node for longer than 64 push intervals over the full wire",
        shown: shown_on_bytes("full-pipe"),
        caught_by: &["tables_bounded"],
        rules: Rules { send_queue_frames: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "farewell_first",
        without: "last words queue behind everything that was not written yet",
        drill: "stop a node with more pushes under way than a window holds: short intervals, a long way",
        shown: shown_on_bytes("full-pipe"),
        caught_by: &["farewell_first"],
        rules: Rules { lanes: [Lane::Normal, Lane::Farewell], ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "departure_bounded",
        without: "a node that leaves waits for peers that will never answer",
        drill: "stop a node while it dials a peer that has died, over the full wire",
        shown: shown_on_bytes("leave-beside-the-dead"),
        caught_by: &["departs_in_time"],
        rules: Rules { departure: Duration::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "inbound_bounded",
        without: "whoever dials is taken in, without end",
        drill: "open more than 128 connections to a node",
        shown: shown_in("flood-silent"),
        caught_by: &["tables_bounded"],
        rules: Rules { inbound_max: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "stranger_displaced",
        without: "a newcomer is turned away while silent strangers hold every place",
        drill: "open more than 128 silent connections to a node",
        shown: shown_in("flood-silent"),
        caught_by: &["strangers_make_room"],
        rules: Rules { makes_room: |_| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "replays_prove_nothing",
        without: "whoever repeats a captured frame on a connection keeps its place there, and 128 of them keep every peer out",
        drill: "repeat one captured frame on 128 connections, and restart a peer meanwhile",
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
        without: "a connection that delivers no whole frame is kept, and half a frame holds it for ever",
        drill: "open a connection, send half a frame and wait for the idle limit",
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
        without: "a good frame makes up for the refused ones before it, so a connection that brings garbage stays open",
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
        without: "frames of another cluster cost their connection nothing",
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
