//! Sabotages of the issuance: who seals, which rows count, and who succeeds a silent issuer.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::id::{Incarnation, NodeId};
use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::election::{Answer, Ballot, Decision, elect};
use firedrill_core::issuance::machine::{Recovered, Spans};
use firedrill_core::issuance::present::Clock;
use firedrill_core::issuance::seal::{self, Role, SealView};
use firedrill_core::issuance::shared::Conflict;
use firedrill_core::issuance::spine::{Entry, Spine, Stream};
use firedrill_core::rules::Rules;
use firedrill_core::time::{Duration, WallTime};

use super::row::{Sabotage, nobody, shown_in};

/// What the entries have in common.
const ISSUANCE: Sabotage = Sabotage::of("issuance");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "seal_after_catch_up",
        without: "a node that has just started seals before it has caught up with its peers",
        drill: "start a cluster, or restart an issuer that was replaced",
        shown: shown_in("failover-drill"),
        caught_by: &["seals_caught_up"],
        rules: Rules {
            seal: |view, role| seal::decide(&SealView { caught_up: true, ..*view }, role),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "return_waits",
        without: "a returning issuer seals after one peer's answer, which may lack the successor's rows",
        drill: "stop the issuer, and restart it before all nodes have pulled from its successor",
        shown: shown_in("returns-and-seals"),
        caught_by: &["seals_caught_up"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "successor_answers_late",
        without: "a successor that is writing its first row tells the old issuer that no later row exists",
        drill: "stop the issuer, and restart it while its successor's first row is being written to disk",
        shown: shown_in("returns-during-the-first-row"),
        caught_by: &["seals_caught_up"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "goodbye_ends_with_rows",
        without: "a node that missed the issuer's return replaces it, although its new rows are arriving",
        drill: "restart the issuer, and cut its link to the first-ranked candidate after its goodbye",
        shown: shown_in("goodbye-and-new-rows"),
        caught_by: &["promoted_by_rule", "promoted_in_silence"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "resume_from_shared_tip",
        without: "a successor continues from its own last row instead of the tip",
        drill: "kill the issuer until another node takes over",
        shown: shown_in("failover-drill"),
        caught_by: &["seals_above_tip"],
        rules: Rules {
            seal: |view, role| seal::decide(&SealView { failover: false, ..*view }, role),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "clock_checked",
        without: "a node whose clock is ahead seals future windows, which stalls issuance until that time",
        drill: "step the issuer's wall clock forward by an hour in a cluster of three",
        shown: shown_in("clock-forward-issuer"),
        caught_by: &["seals_by_sane_clock"],
        rules: Rules {
            seal: |view, role| {
                let clock = if view.clock == Clock::Unconfirmed { view.clock } else { Clock::Right };
                seal::decide(&SealView { clock, ..*view }, role)
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "gap_explained",
        without: "a node that boots with its clock ahead seals without waiting for the time to be confirmed",
        drill: "partition the issuer, and reboot its machine with the clock two hours ahead",
        shown: shown_in("boots-before-the-network"),
        caught_by: &["seals_by_sane_clock"],
        rules: Rules {
            seal: |view, role| {
                let clock = if view.clock == Clock::Unconfirmed { Clock::Right } else { view.clock };
                seal::decide(&SealView { clock, ..*view }, role)
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "future_set_aside",
        without: "rows from the future raise the tip, which stalls issuance until their time arrives",
        drill: "let a lone node seal with its clock ahead, correct the clock, and add other nodes",
        shown: shown_in("sealed-before-its-clock-was-right"),
        caught_by: &["issuer_seals", "tip_in_time"],
        rules: Rules { horizon: |_, _| None, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "own_clock_judges_nobody",
        without: "a new node whose clock is behind sets valid rows aside as rows from the future",
        drill: "start a new node with its clock behind, and let it reach the issuer later",
        shown: shown_in("new-node-behind"),
        caught_by: &["only_future_aside"],
        rules: Rules {
            horizon: |present, silence| Some(present.latest.unwrap_or(present.wall).after(silence)),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "clock_trusted_late",
        without: "the last surviving node waits indefinitely for a peer to confirm its clock",
        drill: "permanently kill all nodes but one, and reboot the survivor's machine",
        shown: shown_in("last-one-left"),
        caught_by: &["issuer_seals"],
        rules: Rules {
            spans: |config| Spans { trust: Duration::MAX, ..Spans::of(config) },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "one_seal_in_flight",
        without: "a node seals the next row while the previous write is still pending",
        drill: "stall the issuer's disk writes",
        shown: shown_in("disk-stalled"),
        caught_by: &["seals_one_by_one"],
        rules: Rules {
            seal: |view, role| seal::decide(&SealView { in_flight: false, ..*view }, role),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "demotion",
        without: "a former issuer keeps sealing although another node holds the lease",
        drill: "pause the issuer until another node takes over",
        shown: shown_in("issuer-paused"),
        caught_by: &["sealed_by_issuer"],
        rules: Rules {
            role: |view| match (seal::role(view), view.issued_at) {
                (Role::Replica, Some(epoch)) => Role::Issuer(Some(epoch)),
                (role, _) => role,
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "rows_merged",
        without: "of two rows for the same window, each node keeps the one that it received first",
        drill: "partition the issuer until another node takes over, then heal the partition",
        shown: shown_in("isolated-issuer"),
        caught_by: &["one_row_a_window", "spines_agree"],
        rules: Rules { row_wins: |_, _| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "lowest_id_holds",
        without: "within an epoch, the highest window decides the lease, so nodes disagree on the holder",
        drill: "let both sides of a partition promote a node to the same epoch, then heal the partition",
        shown: shown_in("endless-duel"),
        caught_by: &["fold_exact", "leases_agree"],
        rules: Rules {
            lease_yields: |fold, row| match &fold.lease {
                Some(held) if row.epoch() == Some(held.epoch) => Some(row.window) > fold.sealed_to,
                Some(_) | None => fold.yields_to(row),
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "stream_per_boot",
        without: "a node that has lost its rows reuses their sequence numbers",
        drill: "kill the issuer, replace its disk and restart it",
        shown: shown_in("lost-disk"),
        caught_by: &["numbers_once"],
        rules: Rules { stream: |_, _, _| Incarnation(0), ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "direct_after_push",
        without: "a message from a boot that no push has announced advances the sender's replay watermark",
        drill: "restart a node twice within a push interval, the second time with its clock set back",
        shown: shown_in("a-message-ahead-of-its-push"),
        caught_by: &["views_agree"],
        rules: Rules { introduced: |_, _| true, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "audit_by_windows",
        without: "the audit adds up rows, so a window that two rows cover is counted twice",
        drill: "partition the issuer until another node takes over, then heal the partition",
        shown: shown_in("isolated-issuer"),
        caught_by: &["audit_exact"],
        rules: Rules {
            audit: |rows| {
                let audit = Audit::of(rows)?;
                let under_issued = audit.span.saturating_sub(audit.elapsed_sum);
                Ok(Audit { overlap: 0, under_issued, supply: audit.amount_sum, ..audit })
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "exceptions_kept",
        without: "compaction treats an irregular old row as a repeat of its predecessor",
        drill: "let the issuer miss some windows, and run until those rows are compacted",
        shown: shown_in("old-rows"),
        caught_by: &["numbers_once"],
        rules: Rules {
            repeats: |row, repeats, next| next.window > row.window_after(repeats) && row.lease == next.lease,
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "role_derived",
        without: "a successor restarts as a replica although it holds the lease, so no node issues",
        drill: "kill the issuer, and restart its successor after it has sealed",
        shown: shown_in("successor-restarts"),
        caught_by: &["holder_is_issuer"],
        rules: Rules {
            role: |view| {
                let was_made =
                    view.issued_at.is_some() || view.promoted.is_some() || view.me == view.configured;
                if was_made { seal::role(view) } else { Role::Replica }
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "fold_at_once",
        without: "received rows affect the lease only once durable, so a stalled disk delays a demotion",
        drill: "stall the issuer's disk until another node takes over",
        shown: shown_in("disk-stalled"),
        caught_by: &["fold_exact"],
        rules: Rules {
            take_rows: |spine, rows| {
                let taken = spine.take(rows);
                let durable = spine.durable().map(Entry::to_stamped).collect();
                let (mut believed, _) = Spine::from_rows(nobody(), durable);
                believed.set_horizon(spine.horizon());
                spine.fold_mut().clone_from(believed.fold());
                taken
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "durable_before_sent",
        without: "a node sends rows to its peers before they are durable",
        drill: "slow down the disk of a replica that other nodes pull from",
        shown: shown_in("slow-relay"),
        caught_by: &["durable_first"],
        rules: Rules {
            page: |spine, range, after, room| {
                let mut eager = spine.clone();
                for (origin, seq) in spine.cursors() {
                    eager.persisted(&origin, seq);
                }
                eager.page(range, after, room)
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "calendars_apart",
        without: "a node accepts rows from peers with a different window width or genesis time",
        drill: "let a node with the same secret but other window settings seal alone, then join the others",
        shown: shown_in("another-issuance"),
        caught_by: &["calendars_apart"],
        rules: Rules {
            conflict: |difference, issuer_matters| {
                difference.conflict(issuer_matters).filter(|conflict| *conflict != Conflict::Calendar)
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "outvoted_yields",
        without: "a node that was missed in the rollout of fencing issues alongside the fenced issuer",
        drill: "configure one of three nodes without fencing, and cut it off from the issuer",
        shown: shown_in("unfenced-node"),
        caught_by: &["outvoted_seals_nothing"],
        rules: Rules {
            conflict: |difference, issuer_matters| {
                difference.conflict(issuer_matters).filter(|conflict| *conflict == Conflict::Calendar)
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "missing_rows_hold",
        without: "a node starts issuing although it knows that rows are missing",
        drill: "kill the only node that has all rows while its peers are catching up",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        rules: Rules { waits_for_rows: |_, _| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "missing_told",
        without: "peers do not report where their streams end, so a node cannot tell that rows are missing",
        drill: "kill the only node that has all rows while its peers are catching up",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        rules: Rules { heads_bytes_max: 0, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "missing_kept",
        without: "a node that restarts forgets which rows are missing",
        drill: "restart a node that lacks rows from a dead peer",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        disk: |found| Recovered { heads: BTreeMap::new(), ..found },
        ..ISSUANCE
    },
    Sabotage {
        guard: "tail_forgone",
        without: "a node waits indefinitely for the last rows of a dead issuer, so no node takes over",
        drill: "let a node return after an hour, and kill the issuer a second later",
        shown: shown_in("dies-while-one-catches-up"),
        caught_by: &["issuer_seals"],
        rules: Rules { spans: |config| Spans { tail: 0, ..Spans::of(config) }, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "election_boot_grace",
        without: "a node that has just started can promote itself during its boot grace",
        drill: "partition the issuer right after the start, with silence_z shorter than the boot grace",
        shown: shown_in("grace-outlasts-silence"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            elect: |ballot| elect(&Ballot { in_boot_grace: false, ..*ballot }),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "grace_after_hold",
        without: "a node that resumes after a pause counts the pause as the issuer's silence",
        drill: "pause a replica for longer than silence_z, and restore its network shortly after it resumes",
        shown: shown_in("woken-replica"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            spans: |config| Spans { held: Duration::MAX, ..Spans::of(config) },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "empty_spine_elects_nobody",
        without: "nodes that start before the configured issuer elect another issuer",
        drill: "start a cluster without its configured issuer",
        shown: shown_in("cold-start"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            elect: |ballot| {
                // As if the issuer that is to begin had said that it cannot.
                let (wall, electorate) = (WallTime::default(), ballot.electorate.digest());
                let unfit = Answer { fit: false, tip: None, epoch: None, wall, electorate };
                let mut answers = ballot.answers.clone();
                answers.entry(ballot.configured.clone()).or_insert(unfit).fit = false;
                elect(&Ballot { answers: &answers, ..*ballot })
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "field_of_one_holds",
        without: "a node that has heard no other candidate promotes itself",
        drill: "restart a replica while all other nodes are down",
        shown: shown_in("lone-survivor"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            elect: |ballot| {
                let field = ballot.field.ranked().cloned().chain([nobody()]).collect();
                elect(&Ballot { field: &field, ..*ballot })
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "silence_before_election",
        without: "an issuer that does not answer probes is replaced although its rows still arrive",
        drill: "cut the link between a replica and the issuer, so that rows arrive through a third node",
        shown: shown_in("replica-cut-from-issuer"),
        caught_by: &["promoted_in_silence"],
        rules: Rules {
            elect: |ballot| elect(&Ballot { silence: Duration::MAX, ..*ballot }),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "reachable_holder_stands",
        without: "an issuer that answers probes and can seal is replaced",
        drill: "restart the issuer after a replica has seen no new rows for some time",
        shown: shown_in("restarted-holder-stands"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            elect: |ballot| answered(ballot, |id, answer| answer.fit &= !holds(ballot, id)),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "unfit_replaced",
        without: "an issuer that answers probes but cannot seal is never replaced",
        drill: "fill the issuer's disk",
        shown: shown_in("disk-full"),
        caught_by: &["decided_by_answers"],
        rules: Rules {
            elect: |ballot| answered(ballot, |id, answer| answer.fit |= holds(ballot, id)),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "spine_behind_holds",
        without: "a node promotes itself although a peer reports a higher tip or epoch",
        drill: "cut the link from the issuer to the first-ranked candidate, and restart the issuer",
        shown: shown_in("behind-the-spine"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            elect: |ballot| answered(ballot, |_, answer| (answer.tip, answer.epoch) = (None, None)),
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "unfit_skipped",
        without: "an election chooses a candidate that cannot seal",
        drill: "freeze the wall clock of the first-ranked candidate, and kill the issuer",
        shown: shown_in("unfit-successor"),
        caught_by: &["decided_by_answers", "promoted_by_rule"],
        rules: Rules {
            elect: |ballot| {
                let fit = Ballot { own: Ok(()), ..*ballot };
                answered(&fit, |id, answer| answer.fit |= !holds(ballot, id))
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "field_keeps_the_dead",
        without: "dead nodes do not count as candidates, so the survivor of two nodes never takes over",
        drill: "kill the issuer of a cluster of two",
        shown: shown_in("failover-2"),
        caught_by: &["issuer_seals"],
        rules: Rules {
            field: |issuance| {
                let is_there = |id: &&NodeId| *id == issuance.id() || issuance.peers().contains(*id);
                issuance.candidates().ranked().filter(is_there).cloned().collect()
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "promotion_lapses",
        without: "a successor whose disk fails before its first row keeps its promotion and never seals",
        drill: "let the successor's disk fail between its promotion and its first row",
        shown: shown_in("promotion-lapses"),
        caught_by: &["promotions_lapse"],
        rules: Rules { lapses: |_| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "silence_monotonic",
        without: "silence is measured on the wall clock, so a forward step triggers an early election",
        drill: "partition the issuer for less than silence_z, and step a replica's wall clock forward",
        shown: shown_in("clock-lengthens-silence"),
        caught_by: &["promoted_in_silence"],
        rules: Rules {
            passed: |now, since| {
                let stepped = now.wall.unix_micros().saturating_sub(since.wall.unix_micros());
                Duration::from_micros(u64::try_from(stepped).unwrap_or(0))
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "ranked_by_id",
        without: "candidates are ranked by the number of rows that they sealed instead of by id",
        drill: "let a replaced issuer return, and kill its successor",
        shown: shown_in("longest-chain"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            field: |issuance| {
                let mut ranked: Vec<NodeId> = issuance.candidates().ranked().cloned().collect();
                let streams = issuance.spine().streams();
                let rows = |id: &NodeId| -> u64 {
                    streams.iter().filter(|rows| rows.origin().node == *id).map(Stream::known).sum()
                };
                ranked.sort_by_key(|id| Reverse(rows(id)));
                ranked.into_iter().collect()
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
    Sabotage {
        guard: "field_is_heard",
        without: "configured nodes count as candidates even if never heard, so a lone node promotes itself",
        drill: "restart a replica whose configuration lists the other nodes, while those are down",
        shown: shown_in("lone-elector"),
        caught_by: &["promoted_by_rule"],
        rules: Rules {
            field: |issuance| {
                let heard = issuance.candidates();
                let all: BTreeSet<&NodeId> = heard.ranked().chain(&issuance.config().eligible).collect();
                all.into_iter().cloned().collect()
            },
            ..Rules::PROTOCOL
        },
        ..ISSUANCE
    },
];

/// Whether a node is the issuer that is to be followed.
fn holds(ballot: &Ballot<'_>, id: &NodeId) -> bool {
    ballot.fold.lease.as_ref().is_some_and(|lease| lease.holder == *id)
}

/// Holds an election as if others had answered differently.
fn answered(ballot: &Ballot<'_>, change: impl Fn(&NodeId, &mut Answer)) -> Decision {
    let mut answers = ballot.answers.clone();
    answers.iter_mut().for_each(|(id, answer)| change(id, answer));
    elect(&Ballot { answers: &answers, ..*ballot })
}
