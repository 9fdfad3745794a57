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
        without: "a node that has just started seals on what its own disk remembers",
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
        without: "an issuer that returns seals as soon as one node has answered, which may not know of its successor",
        drill: "stop the issuer, and start it again before everybody has pulled from its successor",
        shown: shown_in("returns-and-seals"),
        caught_by: &["seals_caught_up"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "successor_answers_late",
        without: "an issuer that returns is told that there is no later row, by the node that is writing one",
        drill: "stop the issuer, and start it again while the first row of its successor waits for the disk",
        shown: shown_in("returns-during-the-first-row"),
        caught_by: &["seals_caught_up"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "goodbye_ends_with_rows",
        without: "a node that has not heard the issuer return replaces it while its new rows arrive",
        drill: "restart the issuer, and cut the way to the first in rank after its goodbye",
        shown: shown_in("goodbye-and-new-rows"),
        caught_by: &["promoted_by_rule", "promoted_in_silence"],
        ..ISSUANCE
    },
    Sabotage {
        guard: "resume_from_shared_tip",
        without: "a successor goes on from its own last row, whatever others sealed since",
        drill: "kill the issuer until another took over",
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
        without: "a node whose clock is an hour ahead seals an hour ahead, and everybody waits for that hour",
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
        without: "a machine that boots with a clock two hours ahead seals two hours ahead",
        drill: "cut the issuer off, and restart its machine with a clock that is hours ahead",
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
        without: "rows that were sealed by a wrong clock stop everybody until their time comes",
        drill: "let a lone node seal by a clock that is ahead, set it right, and let others join",
        shown: shown_in("sealed-before-its-clock-was-right"),
        caught_by: &["issuer_seals", "tip_in_time"],
        rules: Rules { horizon: |_, _| None, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "own_clock_judges_nobody",
        without: "a new node whose clock is behind takes everybody's rows for rows from the future",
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
        without: "the last node that is left waits for ever for a clock that confirms its own",
        drill: "kill all nodes but one for good, and reboot the machine of that one",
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
        without: "a node seals the next row before it knows what became of the last",
        drill: "let the issuer's writes hang",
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
        without: "a node that was issuer once goes on as such, whoever holds the lease",
        drill: "pause the issuer until another took over",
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
        without: "of two rows for one window each node keeps the one that came first",
        drill: "cut the issuer off until another took over, and heal",
        shown: shown_in("isolated-issuer"),
        caught_by: &["one_row_a_window", "spines_agree"],
        rules: Rules { row_wins: |_, _| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "lowest_id_holds",
        without: "of two issuers of one epoch the one that sealed last holds it, on each node another",
        drill: "let two sides of a cut promote at one epoch, and heal",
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
        without: "a node that lost its rows numbers the next ones alike",
        drill: "kill the issuer, replace its disk and restart it",
        shown: shown_in("lost-disk"),
        caught_by: &["numbers_once"],
        rules: Rules { stream: |_, _, _| Incarnation(0), ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "direct_after_push",
        without: "a message of a boot that no document has told of is taken, and lifts the watermark of its sender",
        drill: "restart a node twice within a push interval, the second time with its clock set back",
        shown: shown_in("a-message-ahead-of-its-push"),
        caught_by: &["views_agree"],
        rules: Rules { introduced: |_, _| true, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "audit_by_windows",
        without: "an audit adds rows up, so a window covered twice is issued twice",
        drill: "cut the issuer off until another took over, and heal",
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
        without: "an old row that covers fewer windows than its neighbours is taken for one of them",
        drill: "let the issuer miss some windows, and go on until those rows are old",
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
        without: "a successor that restarts is the replica that its configuration makes it, and nobody is issuer",
        drill: "kill the issuer, and restart its successor once it sealed",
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
        without: "rows that a stalled disk has not taken are not believed, and an issuer that was replaced goes on",
        drill: "stall the issuer's disk until another took over",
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
        without: "rows are passed on that the disk has not taken, and may never take",
        drill: "slow the disk of a replica that others pull from",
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
        without: "a node takes rows whose windows mean other times, and may find its own below them for years",
        drill: "let a node of another issuance, with the same secret, seal alone and then meet the others",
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
        without: "a node that was forgotten when fencing was rolled out issues beside a fenced issuer",
        drill: "let one node of three have no fencing, and cut it off",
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
        without: "a node issues from the few rows that it got before their last owner died",
        drill: "let a node join a long spine over slow links, and kill everybody else on the way",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        rules: Rules { waits_for_rows: |_, _| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "missing_told",
        without: "a node does not know how much more there was to get from a peer that died",
        drill: "let a node join a long spine over slow links, and kill everybody else on the way",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        rules: Rules { heads_bytes_max: 0, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "missing_kept",
        without: "a node that restarts forgets what it lacked",
        drill: "restart a node that lacks rows of a dead peer",
        shown: shown_in("last-owner-dies"),
        caught_by: &["begins_complete"],
        disk: |found| Recovered { heads: BTreeMap::new(), ..found },
        ..ISSUANCE
    },
    Sabotage {
        guard: "tail_forgone",
        without: "nobody takes over from an issuer that died while a node was catching up",
        drill: "let a node return after an hour, and kill the issuer a second later",
        shown: shown_in("dies-while-one-catches-up"),
        caught_by: &["issuer_seals"],
        rules: Rules { spans: |config| Spans { tail: 0, ..Spans::of(config) }, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "election_boot_grace",
        without: "a node that has just started takes a silence for its issuer's before it can know",
        drill: "cut the issuer off right after the start, with a silence shorter than the grace",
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
        without: "a node that was held takes its own absence for its issuer's silence, and what it knew then for news",
        drill: "pause a replica for longer than the silence, and let its network return a little later",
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
        without: "nodes that start before the configured issuer elect one of themselves",
        drill: "start a cluster without its issuer",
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
        without: "a node that never heard of anybody makes itself the issuer",
        drill: "restart a replica alone",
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
        without: "an issuer that cannot be asked is replaced while its rows arrive",
        drill: "cut the way between a replica and its issuer: the rows come by the third node",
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
        without: "an issuer that answers and can seal is replaced",
        drill: "restart an issuer during a silence that another node has seen from its beginning",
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
        without: "an issuer that answers and cannot seal is never replaced",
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
        without: "a node promotes itself though another knows more of the spine",
        drill: "cut the way from the issuer to the first in rank, and silence the issuer",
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
        without: "a candidate that cannot seal becomes the issuer, or is waited for",
        drill: "stop the wall clock of the first in rank and kill the issuer",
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
        without: "of two nodes the survivor knows no other candidate and stays a replica for ever",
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
        without: "a successor whose disk failed after its promotion stays an issuer that never seals",
        drill: "let the successor's disk fail between its promotion and its first row",
        shown: shown_in("promotion-lapses"),
        caught_by: &["promotions_lapse"],
        rules: Rules { lapses: |_| false, ..Rules::PROTOCOL },
        ..ISSUANCE
    },
    Sabotage {
        guard: "silence_monotonic",
        without: "a replica whose clock steps forward takes the step for silence",
        drill: "cut the issuer off for less than silence_z, and step a replica's wall clock forward meanwhile",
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
        without: "whoever sealed most comes first for ever, whatever became of it since",
        drill: "let an issuer be replaced and return, and kill its successor",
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
        without: "a node that never heard of anybody counts those of its list as beaten",
        drill: "restart a replica alone, whose configuration names the others",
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
