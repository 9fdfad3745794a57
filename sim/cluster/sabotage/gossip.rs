//! Sabotages of members and counters: which frames a node accepts, who is in its view, and what it pushes.

use firedrill_core::id::Incarnation;
use firedrill_core::limits::{Patience, Timing};
use firedrill_core::node::{Freshness, Node};
use firedrill_core::rules::{Places, Rules, Teller, Turn};
use firedrill_core::time::Duration;
use firedrill_core::wire::message::{MemberRecord, RecordStatus};
use firedrill_core::wire::{Reject, envelope};

use super::frames::{claimed, cluster_of, open_as_any_boot};
use super::row::{Sabotage, nobody, shown_in, shown_on_bytes};

/// What the entries have in common.
const GOSSIP: Sabotage = Sabotage::of("gossip");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "mac_checked",
        without: "whoever writes a member's name into a frame is believed",
        drill: "forge frames in a member's name",
        shown: shown_in("forged-frames"),
        caught_by: &["frames_authentic"],
        rules: Rules {
            open: |body, key, cluster| match envelope::open(body, key, cluster) {
                Err(Reject::Mac) => claimed(body).ok_or(Reject::Mac),
                opened => opened,
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "mac_covers_incarnation",
        without: "a bit flipped on the way makes a frame one of another boot",
        drill: "flip bits in the frames of a link",
        shown: shown_in("corrupted-heads"),
        caught_by: &["frames_authentic"],
        rules: Rules { open: open_as_any_boot, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cluster_checked",
        without: "nodes of another cluster with the same secret are taken in as members",
        drill: "let a node of another cluster with the same secret push to this one",
        shown: shown_in("other-cluster"),
        caught_by: &["frames_authentic"],
        rules: Rules {
            open: |body, key, cluster| match envelope::open(body, key, cluster) {
                Err(Reject::Cluster) => envelope::open(body, key, &cluster_of(body).ok_or(Reject::Cluster)?),
                opened => opened,
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "own_origin_refused",
        without: "a node merges what another host sends in its name",
        drill: "run two hosts with one node id, each a seed of the other",
        shown: shown_in("duplicate-node-id"),
        caught_by: &["frames_authentic"],
        rules: Rules { judge: |_, mark, header| Freshness::of(&nobody(), mark, header), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "replay_check",
        without: "a frame that was seen before is accepted again",
        drill: "replay frames of a running node",
        shown: shown_in("replay-after-restart"),
        caught_by: &["seq_monotone"],
        rules: Rules {
            judge: |me, mark, header| {
                let freshness = Freshness::of(me, mark, header);
                let is_old = matches!(freshness, Freshness::OldSeq | Freshness::OldIncarnation);
                if is_old { Freshness::Fresh } else { freshness }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "replay_before_payload",
        without: "a replayed frame is parsed whole before it is dropped",
        drill: "replay frames of a running node over the full wire",
        shown: shown_on_bytes("replay-after-restart"),
        caught_by: &["refused_unread"],
        rules: Rules { replays_are_read: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "watermark_only_accepted",
        without: "a refused frame lifts its sender's watermark",
        drill: "kill a node, restart it two hours back at a new address, replay old frames of it while the note holds",
        shown: shown_in("replay-does-not-blind"),
        caught_by: &["no_false_replay", "views_agree"],
        rules: Rules { lifts_watermark: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "watermark_reaped",
        without: "a forgotten member's watermark stays and refuses its return",
        drill: "kill a node, wait until it is reaped, restart it two hours back",
        shown: shown_in("reaped-return"),
        caught_by: &["no_false_replay", "views_agree"],
        rules: Rules {
            forget_watermark: |_, _| {},
            timing: |config| Timing { watermark: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "watermark_expires",
        without: "the watermark of a sender that never had a record stays for good",
        drill: "a peer with the secret pushes documents in which it does not occur itself",
        uncaught: Some(
            "every node pushes its own record, so a sender that is accepted has a record, and its watermark goes with that; the tests of the watermarks show the rule",
        ),
        rules: Rules {
            timing: |config| Timing { watermark: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "left_beats_alive",
        without: "an alive record undoes a farewell of the same boot",
        drill: "stop a node gracefully: its farewell must not lose to alive records",
        shown: shown_in("graceful-leave"),
        caught_by: &["dead_leaves_view", "farewell_heard"],
        rules: Rules {
            supersedes: |new, present| {
                let alive =
                    |record: &MemberRecord| MemberRecord { status: RecordStatus::Alive, ..record.clone() };
                (Rules::PROTOCOL.supersedes)(&alive(new), &alive(present))
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "address_breaks_ties",
        without: "of two records at one incarnation a node keeps the one that came first",
        drill: "two boots at one incarnation and two addresses",
        uncaught: Some(
            "whoever is told of its own incarnation elsewhere outranks both records, before or after they meet; the tests of the merge show the rule",
        ),
        rules: Rules {
            supersedes: |new, present| {
                let there = MemberRecord { addr: present.addr.clone(), ..new.clone() };
                (Rules::PROTOCOL.supersedes)(&there, present)
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "bounds",
        without: "tables take whatever they are sent",
        drill: "let two nodes make forty counters each",
        shown: shown_in("too-many-counters"),
        caught_by: &["tables_bounded"],
        rules: Rules { room: |_| usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "suspicion",
        without: "silence takes nobody out of a view",
        drill: "kill a node and wait for a suspicion timeout",
        shown: shown_in("kill-suspicion"),
        caught_by: &["view_no_down", "dead_leaves_view"],
        rules: Rules {
            timing: |config| {
                let timing = config.timing();
                let never = Patience { down: Duration::MAX, ..timing.near };
                Timing { near: never, far: never, ..timing }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "silence_only",
        without: "a connection that breaks takes its peer out of the view",
        drill: "restart a node within a suspicion timeout over the full wire: its connections break",
        shown: shown_on_bytes("leave-to-a-stranger"),
        caught_by: &["silence_alone"],
        rules: Rules { link_broke: Node::presume_silent, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_to_enter",
        without: "a member is in view as soon as somebody speaks of it",
        drill: "let three nodes start: two of them hear of the third before they hear it",
        shown: shown_in("converge-chain"),
        caught_by: &["view_no_down"],
        rules: Rules { hearsay_enters: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_outranks_hearsay",
        without: "a record that others wrote hides a member that is still heard",
        drill: "cut one way for longer than a tombstone window: the deaf side records healthy members as left",
        shown: shown_in("deaf-node"),
        caught_by: &["left_by_own_word"],
        rules: Rules { is_gone: |said_goodbye, recorded| said_goodbye || recorded, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "farewell_obeyed",
        without: "a member that said goodbye stays in view until it is silent",
        drill: "stop a node gracefully",
        shown: shown_in("graceful-leave"),
        caught_by: &["farewell_heard", "dead_leaves_view"],
        rules: Rules { is_gone: |_, _| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "stale_frames_unheard",
        without: "a frame of an earlier boot counts as a sign of life",
        drill: "restart a node three times, each further back, while one link to it is cut",
        shown: shown_in("deaf-return"),
        caught_by: &["view_no_down"],
        rules: Rules { is_heard: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "adoption_restarts",
        without: "a member is buried again as soon as it has refuted, since its old silence still counts",
        drill: "cut one way for longer than a tombstone window: the deaf side buries the member again with every incarnation",
        shown: shown_in("deaf-node"),
        caught_by: &["silence_alone"],
        rules: Rules { refreshed_at: |heard, _| heard, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "late_round_restarts",
        without: "a node that was held up blames the silence on its peers",
        drill: "pause a node for longer than a suspicion timeout",
        shown: shown_in("pause"),
        caught_by: &["late_round"],
        rules: Rules {
            timing: |config| Timing { late: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "silent_converted",
        without: "a member that fell silent is never recorded as left",
        drill: "kill a node and wait for a tombstone window",
        shown: shown_in("mute-node"),
        caught_by: &["silent_buried"],
        rules: Rules {
            timing: |config| Timing { burial: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "incarnation_in_ms",
        without: "boots within one second begin with one incarnation",
        drill: "boot a node",
        shown: shown_in("converge-2"),
        caught_by: &["incarnation_from_clock"],
        rules: Rules {
            boot: |wall| Incarnation(u64::try_from(wall.unix_ms() / 1000).unwrap_or(0)),
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation",
        without: "a node does not correct stale records about itself",
        drill: "restart a node two hours back: peers hold its old record and replay-drop its frames",
        shown: shown_in("clock-back-restart"),
        caught_by: &["views_agree", "documents_agree"],
        rules: Rules { refutes: |_, _| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_outranks",
        without: "a node refutes from where it stands, which may be far below what it was told",
        drill: "restart a node two hours back",
        shown: shown_in("clock-back-restart"),
        caught_by: &["views_agree", "documents_agree"],
        rules: Rules { refutes_to: |_, from, leap| from.above(leap), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_leaps",
        without: "a boot refutes its way to where the boot before it went, and what it says there is dropped as a replay",
        drill: "restart a node back in time while a peer is paused, kill it and restart it as the peer wakes",
        shown: shown_in("refutes-to-the-same-incarnation"),
        caught_by: &["views_agree"],
        rules: Rules { refutation_leap_max: 0, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_pushed",
        without: "a refutation waits for the next round",
        drill: "restart a node two hours back",
        shown: shown_in("clock-back-restart"),
        caught_by: &["refutation_told"],
        rules: Rules { refutations_wait: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "seq_restarts",
        without: "a raised incarnation goes on with the numbers of the one before",
        drill: "cut a node off for longer than a tombstone window: it refutes after many frames",
        shown: shown_in("partition-past-the-record"),
        caught_by: &["refutation_told"],
        rules: Rules { first_seq: |before| before, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_limited",
        without: "a node refutes as often as it is told something",
        drill: "run two hosts with one node id",
        shown: shown_in("duplicate-node-id"),
        caught_by: &["incarnation_rises"],
        rules: Rules {
            timing: |config| Timing {
                refutation: Duration::ZERO,
                contest: Duration::ZERO,
                ..config.timing()
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "echo_exempt",
        without: "a node refutes its own record whenever a peer sends it back",
        drill: "let three nodes start: each hears its own record and refutes it",
        shown: shown_in("converge-3"),
        caught_by: &["incarnation_rises"],
        rules: Rules { refutes: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "duplicates_reported",
        without: "two hosts share an id and nobody is told",
        drill: "run two hosts with one node id",
        shown: shown_in("duplicate-node-id"),
        caught_by: &["duplicate_told"],
        rules: Rules { duplicates_untold: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "leave_recorded",
        without: "a leave of a member without a record is forgotten at once",
        drill: "stop a node that its peer, just restarted, does not know, so that the leave overtakes the final push",
        shown: shown_in("leave-to-a-stranger"),
        caught_by: &["farewell_heard"],
        rules: Rules {
            first_record: |told, noted, teller| {
                let is_farewell = teller == Teller::Farewell;
                if is_farewell { None } else { (Rules::PROTOCOL.first_record)(told, noted, teller) }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "leave_obeys_notes",
        without: "an old leave writes a tombstone for a member that was forgotten long ago",
        drill: "stop a node, wait until it is reaped, and let its leave come once more without the push before it",
        uncaught: Some(
            "a leave is captured, held and replayed behind its final push, which the reap memory answers with a tombstone of its own; the tests of the node show the rule",
        ),
        rules: Rules {
            first_record: |told, noted, teller| {
                let is_farewell = teller == Teller::Farewell;
                if is_farewell {
                    Some(told.clone())
                } else {
                    (Rules::PROTOCOL.first_record)(told, noted, teller)
                }
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "tombstone_restamped",
        without: "a second departure is forgotten with the first, before everybody has heard of it",
        drill: "stop a node, start it and stop it again before its first round, half a tombstone window later",
        shown: shown_in("left-twice"),
        caught_by: &["tombstones_kept"],
        rules: Rules { tombstone_since: |before, now, _| before.unwrap_or(now), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_tombstone_kept",
        without: "a member is forgotten while it is still heard, so nobody can tell it that others buried it",
        drill: "cut a node off from hearing anybody and from being heard by one, for two tombstone windows",
        shown: shown_in("heard-tombstone"),
        caught_by: &["tombstones_kept"],
        rules: Rules { is_pruned: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "tombstones_pushed",
        without: "nobody tells a member that it is recorded as left",
        drill: "kill a node for longer than a tombstone window, restart it two hours back without seeds",
        shown: shown_in("tombstone-refuted"),
        caught_by: &["views_agree", "counters_exact"],
        rules: Rules {
            targets: |places| {
                let mut document = places.document.clone();
                document.members.retain(|_, record| record.status == RecordStatus::Alive);
                Places { document: &document, ..places.clone() }.targets()
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "seeds_kept",
        without: "a node that knows anybody pushes to its seeds no more",
        drill: "cut two pairs apart until each has forgotten the other",
        shown: shown_in("forgotten-by-pairs"),
        caught_by: &["views_agree"],
        rules: Rules {
            targets: |places| {
                let is_alone = places.document.members.len() == 1;
                Places { seeds: if is_alone { places.seeds } else { [&[], &[]] }, ..places.clone() }.targets()
            },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "reap_memory",
        without: "a forgotten member comes back with any old record",
        drill: "kill a node, wait until it is reaped, replay old frames of it",
        shown: shown_in("replay-after-reap"),
        caught_by: &["records_monotone"],
        rules: Rules {
            timing: |config| Timing { reap_memory: Duration::ZERO, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "notes_yield",
        without: "a note refuses a member for as long as it lasts, whatever its incarnation",
        drill: "kill a node, wait until it is reaped, restart it",
        shown: shown_in("return-above-the-note"),
        caught_by: &["records_monotone"],
        rules: Rules { note_refuses: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refused_return_answered",
        without: "a return that the reap memory refuses is not answered",
        drill: "kill a node, wait until it is reaped, restart it two hours back at a new address",
        shown: shown_in("reaped-return"),
        caught_by: &["views_agree"],
        rules: Rules {
            first_record: |told, noted, _| (Rules::PROTOCOL.first_record)(told, noted, Teller::Others),
            targets: |places| Places { rumours: Vec::new(), ..places.clone() }.targets(),
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "answer_elsewhere",
        without: "a refused return is answered at the address that the first frame named, though that may be an old one",
        drill: "kill a node, restart it two hours back at a new address, replay old frames of it while the note holds",
        shown: shown_in("replay-does-not-blind"),
        caught_by: &["views_agree"],
        rules: Rules {
            targets: |places| Places { answers: Vec::new(), ..places.clone() }.targets(),
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "rumours_pushed",
        without: "where a forgotten member is said to live is nowhere to push to",
        drill: "two nodes without a seed between them prune each other while a third, restarted, knows both",
        shown: shown_in("two-notes-and-no-seed"),
        caught_by: &["views_agree"],
        rules: Rules {
            targets: |places| Places { rumours: Vec::new(), ..places.clone() }.targets(),
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "cell_per_boot",
        without: "all boots of a node count into one cell",
        drill: "increment on both boots of a killed node",
        shown: shown_in("kill-restart"),
        caught_by: &["cell_single_writer", "cell_follows_boot"],
        rules: Rules { cell: |_, _, _| Incarnation(0), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cell_kept",
        without: "every refutation begins a new cell",
        drill: "restart a node two hours back: it refutes what its peers hold of it",
        shown: shown_in("clock-back-restart"),
        caught_by: &["cell_follows_boot"],
        rules: Rules { cell: |_, raised, _| raised, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cell_renewed",
        without: "a boot goes on with its first cell, though another boot may have begun with the same",
        drill: "cut a node off until it is recorded as left at its first incarnation",
        shown: shown_in("partition-past-the-record"),
        caught_by: &["cell_follows_boot"],
        rules: Rules { cell: |before, _, _| before, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cells_merge_by_max",
        without: "cells are added up with every push that holds them",
        drill: "increment at two nodes and let them exchange documents",
        shown: shown_in("converge-3"),
        caught_by: &["counter_bounded", "counters_exact"],
        rules: Rules { merge_cells: u64::saturating_add, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "later_beat",
        without: "in a large cluster old news of a member counts as a sign of life, too",
        drill: "kill one of more than eight nodes",
        shown: shown_in("large-comings-and-goings"),
        caught_by: &["dead_leaves_view"],
        rules: Rules { is_later_beat: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "folded_when_told",
        without: "a node folds its earlier boots before others have said what they know of them",
        drill: "restart a node that cannot hear one of its peers",
        shown: shown_in("counts-that-one-peer-knows"),
        caught_by: &["folded_when_told"],
        rules: Rules { folds: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "push_jitter",
        without: "rounds keep one pace, exactly",
        drill: "let two nodes run for twenty rounds without increments",
        shown: shown_in("kill-restart"),
        caught_by: &["rounds_paced"],
        rules: Rules { push_jitter_percent: (100, 100), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "nudge_floor",
        without: "every increment is pushed by itself",
        drill: "increment at one node several times in a quarter of a push interval",
        shown: shown_in("graceful-leave"),
        caught_by: &["nudges_spaced"],
        rules: Rules {
            timing: |config| Timing { nudge_floor: Duration::ZERO, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "frame_cap",
        without: "a node sends documents that no frame may hold",
        drill: "fill the document with cells until a push is above 65,536 bytes",
        shown: shown_in("oversized-document"),
        caught_by: &["frame_cap"],
        rules: Rules { frame_bytes_max: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "parts_take_turns",
        without: "every part of a document that has outgrown the frame begins where the first did, and the rest never arrives",
        drill: "fill the document with cells until it outgrows the frame, and restart a node",
        shown: shown_in("oversized-document"),
        caught_by: &["counters_exact"],
        rules: Rules {
            part: |_, whole, own, boot| Turn::default().next(whole, own, boot),
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
];
