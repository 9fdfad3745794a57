//! Sabotages of the fence.

use firedrill_core::issuance::election::{Ballot, elect};
use firedrill_core::issuance::fence::{Handled, Kind, PromiseRecord, Reply, Request, Verdict, intent};
use firedrill_core::issuance::machine::Recovered;
use firedrill_core::issuance::seal::{self, SealView};
use firedrill_core::rules::Rules;

use super::row::{Sabotage, shown_in};

/// What the entries have in common.
const FENCING: Sabotage = Sabotage::of("fencing");

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "fence_before_seal",
        without: "a holder seals without the promises of a majority",
        drill: "cut the holder off from its electors",
        shown: shown_in("fenced-minority"),
        caught_by: &["fence_excludes"],
        rules: Rules {
            seal: |view, role| seal::decide(&SealView { fence_held: true, ..*view }, role),
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "electorate_compared",
        without: "an election counts answers from nodes that have a different electorate",
        drill: "configure one elector with a different electorate, and kill the issuer",
        shown: shown_in("foreign-electorate"),
        caught_by: &["decided_by_answers"],
        rules: Rules {
            elect: |ballot| {
                let mut answers = ballot.answers.clone();
                answers.values_mut().for_each(|answer| answer.electorate = ballot.electorate.digest());
                elect(&Ballot { answers: &answers, ..*ballot })
            },
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "promise_exclusive",
        without: "an elector supports two nodes at once",
        drill: "let a candidate ask electors whose promises to the holder are still in force",
        shown: shown_in("one-promise-at-a-time"),
        caught_by: &["fence_excludes"],
        rules: Rules {
            vote: |elector, now, from, request| {
                // It answers as if its promise to another had run out.
                let bound = elector.promised(now).filter(|(to, _)| *to != from);
                let free = bound.map_or(now, |(_, until)| until);
                elector.handle(free, from, request)
            },
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "promise_waits_after_start",
        without: "a restarted elector makes new promises while its earlier ones may still be in force",
        drill: "partition the holder, restart an elector, and let another candidate ask for its promise",
        shown: shown_in("restarted-elector"),
        caught_by: &["fence_excludes"],
        disk: |found| {
            let none = |record| PromiseRecord { lasts_us: Some(0), ..record };
            Recovered { promised: found.promised.map(none), ..found }
        },
        ..FENCING
    },
    Sabotage {
        guard: "waivers_of_all",
        without: "a restarted elector stops waiting after the first waiver, without the holder's waiver",
        drill: "partition the holder, restart an elector, and let another candidate ask for its promise",
        shown: shown_in("restarted-elector"),
        caught_by: &["fence_excludes"],
        rules: Rules {
            vote: |elector, now, from, request| {
                if request.kind == Kind::Release {
                    for other in elector.awaited(now).cloned().collect::<Vec<_>>() {
                        elector.handle(now, &other, request);
                    }
                }
                elector.handle(now, from, request)
            },
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "promise_length_stored",
        without: "an elector that restarts with a shorter fence_z forgets how long its earlier promises last",
        drill: "shorten fence_z and restart an elector right after a promise",
        shown: shown_in("fence-forgotten"),
        caught_by: &["fence_excludes"],
        disk: |found| {
            let untold = |record| PromiseRecord { lasts_us: None, ..record };
            Recovered { promised: found.promised.map(untold), ..found }
        },
        ..FENCING
    },
    Sabotage {
        guard: "promise_length_told",
        without: "a holder relies on promises for its own fence_z, even if the electors' is shorter",
        drill: "roll out a shorter fence_z, and partition the holder while it still has the old value",
        shown: shown_in("fence-differs"),
        caught_by: &["fence_excludes"],
        rules: Rules {
            count_vote: |claimant, from, reply| claimant.answered(from, &Reply { lasts_us: None, ..*reply }),
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "epoch_stored_first",
        without: "an elector replies before the epoch is durable, and forgets the epoch after a power loss",
        drill: "slow down the electors' disks, and kill the electors right after a promotion",
        shown: shown_in("epoch-on-disk"),
        caught_by: &["epochs_once"],
        rules: Rules {
            vote: |elector, now, from, request| {
                let handled = elector.handle(now, from, request);
                let Handled::Store(record) = handled else { return handled };
                elector.stored(record).pop().map_or(Handled::Waiting, |(_, reply)| Handled::Answer(reply))
            },
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "epoch_never_regresses",
        without: "electors grant an epoch that another node has already held",
        drill: "let candidates take over in turn while their electors fail and return",
        shown: shown_in("epochs-rise"),
        caught_by: &["epochs_once"],
        rules: Rules {
            vote: |elector, now, from, request| {
                let handled = elector.handle(now, from, request);
                let Handled::Answer(Reply { verdict: Verdict::Outdated { highest }, .. }) = handled else {
                    return handled;
                };
                elector.handle(now, from, &Request { epoch: highest.next(), ..*request })
            },
            ..Rules::PROTOCOL
        },
        ..FENCING
    },
    Sabotage {
        guard: "fence_from_sending",
        without: "a holder relies on a promise after it has expired, as if it were timed from the reply",
        drill: "delay an elector's replies by almost fence_z",
        shown: shown_in("late-promise"),
        caught_by: &["fence_excludes"],
        rules: Rules { relied_on_percent: 200, ..Rules::PROTOCOL },
        ..FENCING
    },
    Sabotage {
        guard: "claim_pauses",
        without: "two candidates that split the vote retry before promises expire, and block each other",
        drill: "let two of four electors ask for promises at the same time",
        shown: shown_in("two-halves-ask"),
        caught_by: &["issuer_seals"],
        rules: Rules { claim_pause_percent: (25, 25), ..Rules::PROTOCOL },
        ..FENCING
    },
    Sabotage {
        guard: "unable_asks_nothing",
        without: "a holder whose disk has failed keeps renewing its lease",
        drill: "fill the holder's disk in a cluster with fencing",
        shown: shown_in("unable-holder"),
        caught_by: &["unable_asks_nothing"],
        rules: Rules { intent: |role, _, decision| intent(role, Ok(()), decision), ..Rules::PROTOCOL },
        ..FENCING
    },
];
