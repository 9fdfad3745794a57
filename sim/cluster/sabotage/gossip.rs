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
        without: "a node accepts frames without verifying their MAC",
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
        without: "the MAC omits the incarnation, so a bit flip attributes a frame to another boot",
        drill: "flip bits in the frames of a link",
        shown: shown_in("corrupted-heads"),
        caught_by: &["frames_authentic"],
        rules: Rules { open: open_as_any_boot, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cluster_checked",
        without: "a node accepts members of another cluster that has the same secret",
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
        without: "a node merges frames that another host sends under the same node id",
        drill: "run two hosts with the same node id, each a seed of the other",
        shown: shown_in("duplicate-node-id"),
        caught_by: &["frames_authentic"],
        rules: Rules { judge: |_, mark, header| Freshness::of(&nobody(), mark, header), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "replay_check",
        without: "a node accepts replayed frames",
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
        without: "a node parses the payload of a replayed frame before dropping it",
        drill: "replay frames of a running node over the full wire",
        shown: shown_on_bytes("replay-after-restart"),
        caught_by: &["refused_unread"],
        rules: Rules { replays_are_read: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "watermark_only_accepted",
        without: "a frame that the reap memory refuses still advances its sender's replay watermark",
        drill: "restart a pruned node at a new address with its clock set back, and replay its old frames",
        shown: shown_in("replay-does-not-blind"),
        caught_by: &["no_false_replay", "views_agree"],
        rules: Rules { lifts_watermark: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "watermark_reaped",
        without: "a pruned member's replay watermark is kept, and blocks its return with an earlier clock",
        drill: "kill a node, wait until it is pruned, and restart it with its clock set back",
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
        without: "the replay watermark of a sender without a member record never expires",
        drill: "a peer that has the secret pushes documents without its own record",
        uncaught: Some(
            "every node pushes its own record, and its watermark is deleted with that record; unit tests of the watermarks cover the rule",
        ),
        rules: Rules {
            timing: |config| Timing { watermark: Duration::MAX, ..config.timing() },
            ..Rules::PROTOCOL
        },
        ..GOSSIP
    },
    Sabotage {
        guard: "left_beats_alive",
        without: "an alive record can override a tombstone of the same incarnation",
        drill: "stop a node gracefully while its alive records are still being gossiped",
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
        without: "of two records that differ in address but not incarnation, a node keeps the first",
        drill: "two boots of a node with the same incarnation and different addresses",
        uncaught: Some(
            "the member refutes its own incarnation at another address, which supersedes both records; unit tests of the merge cover the rule",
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
        without: "a node's tables have no size limit",
        drill: "create forty counters on each of two nodes",
        shown: shown_in("too-many-counters"),
        caught_by: &["tables_bounded"],
        rules: Rules { room: |_| usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "suspicion",
        without: "a silent member is never marked down",
        drill: "kill a node and wait for the suspicion timeout",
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
        without: "a broken connection removes its peer from the view",
        drill: "restart a node within the suspicion timeout, which breaks its connections",
        shown: shown_on_bytes("leave-to-a-stranger"),
        caught_by: &["silence_alone"],
        rules: Rules { link_broke: Node::presume_silent, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_to_enter",
        without: "a member enters the view on another node's report, before it is heard",
        drill: "start a chain of nodes, which learn of some members before hearing them",
        shown: shown_in("converge-chain"),
        caught_by: &["view_no_down"],
        rules: Rules { hearsay_enters: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_outranks_hearsay",
        without: "another node's tombstone hides a member that is still heard",
        drill: "cut all links to a node until it records healthy members as left",
        shown: shown_in("deaf-node"),
        caught_by: &["left_by_own_word"],
        rules: Rules { is_gone: |said_goodbye, recorded| said_goodbye || recorded, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "farewell_obeyed",
        without: "a member that said goodbye stays in the view until the suspicion timeout",
        drill: "stop a node gracefully",
        shown: shown_in("graceful-leave"),
        caught_by: &["farewell_heard", "dead_leaves_view"],
        rules: Rules { is_gone: |_, _| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "stale_frames_unheard",
        without: "a frame with an incarnation below the member's record counts as a heartbeat",
        drill: "restart a node with its clock set back while it cannot hear its peers",
        shown: shown_in("deaf-return"),
        caught_by: &["view_no_down"],
        rules: Rules { is_heard: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "adoption_restarts",
        without: "a refutation does not reset the silence timer, so the member is buried again at once",
        drill: "cut all links to a node for longer than a tombstone window, so that it buries its peers",
        shown: shown_in("deaf-node"),
        caught_by: &["silence_alone"],
        rules: Rules { refreshed_at: |heard, _| heard, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "late_round_restarts",
        without: "a node that resumes after a pause counts the pause as its peers' silence",
        drill: "pause a node for longer than the suspicion timeout",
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
        without: "a silent member is never recorded as left",
        drill: "cut all links from a node for longer than a tombstone window",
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
        without: "incarnations count seconds, so two boots in the same second share an incarnation",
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
        drill: "restart a node with its clock set back, so that its peers drop its frames as replays",
        shown: shown_in("clock-back-restart"),
        caught_by: &["views_agree", "documents_agree"],
        rules: Rules { refutes: |_, _| false, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_outranks",
        without: "a refutation counts up from the node's own incarnation, and may stay below the record",
        drill: "restart a node with its clock two hours back",
        shown: shown_in("clock-back-restart"),
        caught_by: &["views_agree", "documents_agree"],
        rules: Rules { refutes_to: |_, from, leap| from.above(leap), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_leaps",
        without: "two boots refute to the same incarnation, so the second's frames are dropped as replays",
        drill: "restart a node twice with its clock set back, so that both boots refute the same record",
        shown: shown_in("refutes-to-the-same-incarnation"),
        caught_by: &["views_agree"],
        rules: Rules { refutation_leap_max: 0, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_pushed",
        without: "a refutation is not pushed until the next round",
        drill: "restart a node with its clock two hours back",
        shown: shown_in("clock-back-restart"),
        caught_by: &["refutation_told"],
        rules: Rules { refutations_wait: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "seq_restarts",
        without: "a refutation does not reset the sequence number",
        drill: "partition a node for longer than a tombstone window, so that it refutes after many frames",
        shown: shown_in("partition-past-the-record"),
        caught_by: &["refutation_told"],
        rules: Rules { first_seq: |before| before, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refutation_limited",
        without: "refutations are not rate-limited",
        drill: "run two hosts with the same node id",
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
        without: "a node refutes its own current record whenever a peer sends it back",
        drill: "start three nodes, each of which receives its own record from the others",
        shown: shown_in("converge-3"),
        caught_by: &["incarnation_rises"],
        rules: Rules { refutes: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "duplicates_reported",
        without: "a duplicate node id is not reported",
        drill: "run two hosts with the same node id",
        shown: shown_in("duplicate-node-id"),
        caught_by: &["duplicate_told"],
        rules: Rules { duplicates_untold: true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "leave_recorded",
        without: "a leave message from an unknown member creates no tombstone",
        drill: "stop a node just after its peer restarts, so that the leave overtakes the final push",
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
        without: "a replayed leave message creates a tombstone for a member that was already pruned",
        drill: "stop a node, wait until it is pruned, and replay its leave without the final push",
        uncaught: Some(
            "drills replay a leave only after its final push, which already creates a tombstone; unit tests of the node cover the rule",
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
        without: "a second departure does not restart the tombstone window, so its tombstone expires early",
        drill: "stop a node, restart it within the tombstone window, and stop it before its first round",
        shown: shown_in("left-twice"),
        caught_by: &["tombstones_kept"],
        rules: Rules { tombstone_since: |before, now, _| before.unwrap_or(now), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "heard_tombstone_kept",
        without: "a member's tombstone is pruned while the member is still heard and has yet to refute it",
        drill: "cut all links to a node and one link from it, for two tombstone windows",
        shown: shown_in("heard-tombstone"),
        caught_by: &["tombstones_kept"],
        rules: Rules { is_pruned: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "tombstones_pushed",
        without: "tombstones are not pushed to the members that could refute them",
        drill: "restart a node that has a tombstone, with its clock set back and without seeds",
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
        without: "a node stops pushing to its seeds once it knows another member",
        drill: "partition two pairs of nodes until each pair has pruned the other",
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
        without: "any stale record brings a pruned member back",
        drill: "kill a node, wait until it is pruned, and replay its old frames",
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
        without: "the reap memory refuses a pruned member even at a higher incarnation",
        drill: "kill a node, wait until it is pruned, and restart it",
        shown: shown_in("return-above-the-note"),
        caught_by: &["records_monotone"],
        rules: Rules { note_refuses: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "refused_return_answered",
        without: "a returning member that the reap memory refuses is sent no tombstone to refute",
        drill: "kill a node, wait until it is pruned, and restart it with its clock set back",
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
        without: "a refused return is answered only at the address in its first frame, which may be stale",
        drill: "restart a pruned node at a new address with its clock set back, and replay its old frames",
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
        without: "a node does not push to a pruned member that a third node reports as alive",
        drill: "let two nodes with no seed between them prune each other while a third node knows both",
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
        without: "all boots of a node increment the same counter cell",
        drill: "increment a counter before and after a node is killed and restarted",
        shown: shown_in("kill-restart"),
        caught_by: &["cell_single_writer", "cell_follows_boot"],
        rules: Rules { cell: |_, _, _| Incarnation(0), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cell_kept",
        without: "every refutation starts a new counter cell",
        drill: "restart a node with its clock two hours back, so that it refutes its old record",
        shown: shown_in("clock-back-restart"),
        caught_by: &["cell_follows_boot"],
        rules: Rules { cell: |_, raised, _| raised, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cell_renewed",
        without: "a node keeps its counter cell after refuting its boot incarnation, which may be shared",
        drill: "partition a node until it is recorded as left at its boot incarnation",
        shown: shown_in("partition-past-the-record"),
        caught_by: &["cell_follows_boot"],
        rules: Rules { cell: |before, _, _| before, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "cells_merge_by_max",
        without: "counter cells merge by sum instead of maximum, so every push is counted again",
        drill: "increment a counter on two nodes and let them exchange documents",
        shown: shown_in("converge-3"),
        caught_by: &["counter_bounded", "counters_exact"],
        rules: Rules { merge_cells: u64::saturating_add, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "later_beat",
        without: "in a large cluster, a stale relayed heartbeat counts as a new one",
        drill: "kill one node in a cluster of more than eight",
        shown: shown_in("large-comings-and-goings"),
        caught_by: &["dead_leaves_view"],
        rules: Rules { is_later_beat: |_, _| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "folded_when_told",
        without: "a node folds its earlier boots before it has received every member's counts for them",
        drill: "restart a node that cannot hear one of its peers",
        shown: shown_in("counts-that-one-peer-knows"),
        caught_by: &["folded_when_told"],
        rules: Rules { folds: |_| true, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "push_jitter",
        without: "the push interval has no jitter",
        drill: "let two nodes run for twenty rounds without increments",
        shown: shown_in("kill-restart"),
        caught_by: &["rounds_paced"],
        rules: Rules { push_jitter_percent: (100, 100), ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "nudge_floor",
        without: "every increment triggers its own push, with no rate limit",
        drill: "increment a counter on one node several times within a quarter of a push interval",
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
        without: "a node sends frames that exceed the size limit",
        drill: "fill the document with cells until a push exceeds 65,536 bytes",
        shown: shown_in("oversized-document"),
        caught_by: &["frame_cap"],
        rules: Rules { frame_bytes_max: usize::MAX, ..Rules::PROTOCOL },
        ..GOSSIP
    },
    Sabotage {
        guard: "parts_take_turns",
        without: "a node always sends the first part of an oversized document, and never the rest",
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
