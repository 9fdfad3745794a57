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
        without: "a holder seals whether or not a majority still supports it",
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
        without: "what nodes of another electorate say is counted",
        drill: "configure one of three electors with another electorate, and kill the issuer",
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
        drill: "put electors between two claimants",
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
        without: "an elector that has just started promises what it may have promised to another",
        drill: "restart an elector of a holder that is cut off, and let another ask it",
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
        without: "an elector that has restarted takes one waiver for those of all, though the holder has sent none",
        drill: "restart an elector of a holder that is cut off, and let another ask it",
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
        without: "an elector that starts with a shorter fence_z forgets how long its promises of earlier run",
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
        without: "a holder relies on promises for as long as its own fence_z says, though the electors' is shorter",
        drill: "roll out a shorter fence_z and cut the holder off that does not have it yet",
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
        without: "an elector answers before its disk has the epoch, and forgets it with its power",
        drill: "slow the electors' disks, and kill them right after a promotion",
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
        without: "a majority supports an epoch that another node held before",
        drill: "let claimants take turns while their electors come and go",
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
        without: "a holder relies on a promise for longer than the elector, as if it counted from when the answer came",
        drill: "hold an elector's answers up for almost a fence",
        shown: shown_in("late-promise"),
        caught_by: &["fence_excludes"],
        rules: Rules { relied_on_percent: 200, ..Rules::PROTOCOL },
        ..FENCING
    },
    Sabotage {
        guard: "claim_pauses",
        without: "two claimants that share the electors keep each other's promises from running out",
        drill: "let two of four electors claim at once",
        shown: shown_in("two-halves-ask"),
        caught_by: &["issuer_seals"],
        rules: Rules { claim_pause_percent: (25, 25), ..Rules::PROTOCOL },
        ..FENCING
    },
    Sabotage {
        guard: "unable_asks_nothing",
        without: "a holder whose disk failed has its lease renewed for ever",
        drill: "fill the disk of a holder that has a fence",
        shown: shown_in("unable-holder"),
        caught_by: &["unable_asks_nothing"],
        rules: Rules { intent: |role, _, decision| intent(role, Ok(()), decision), ..Rules::PROTOCOL },
        ..FENCING
    },
];
