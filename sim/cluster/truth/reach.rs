//! What a run reached: events, verbs, pairs of verbs, faults with an effect, and rules whose effect shows in a node's
//! state.
//!
//! A drill that passes says little if nothing happened in it. The combined reach of many runs is the coverage of a
//! campaign: what was never reached was never tested.
//!
//! Absent: code coverage. A rule is covered when the case for which it exists occurred, not when its line ran.
//!
//! Spec: src/core/spec/gossip.md; the decisions are its own.

use std::collections::BTreeSet;

use firedrill_core::io::{CloseReason, Event, ResetReason};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::metrics::Table;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::store::Mode;
use firedrill_core::wire::Reject;

use super::pattern::{self, word};
use crate::engine::Step;

/// What one run reached, by names that do not change from run to run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reach {
    /// Events that a node reported: the words of scenario files, with the reason where there is one.
    pub events: BTreeSet<&'static str>,
    /// Verbs that fired.
    pub fired: BTreeSet<&'static str>,
    /// Verbs that changed something.
    pub effective: BTreeSet<&'static str>,
    /// Traces that no event reports, but a node's state shows: see [`TRACES`].
    pub traces: BTreeSet<&'static str>,
    /// Two verbs close together: the second fired while the first stood, or within three push intervals of it.
    pub pairs: BTreeSet<(&'static str, &'static str)>,
}

impl Reach {
    /// Notes what a node reported.
    pub(crate) fn event(&mut self, event: &Event) {
        if let Some(name) = name(event) {
            self.events.insert(name);
        }
    }

    /// Records what a step shows of a node. It had this many watermarks in this boot before.
    pub(crate) fn step(&mut self, step: &Step<'_>, watermarks_before: usize, watermarks: usize) {
        if watermarks < watermarks_before {
            self.traces.insert(WATERMARK_FREED);
        }
        if step.node.metrics().admissions_refused != [0; Table::ALL.len()] {
            self.traces.insert(ADMISSION_REFUSED);
        }
    }

    /// Records how a node has voted.
    pub(crate) fn votes(&mut self, step: &Step<'_>) {
        if let Some(issuance) = step.node.issuance() {
            let voted = VOTES.iter().zip(issuance.metrics().votes).filter(|(_, votes)| *votes > 0);
            self.traces.extend(voted.map(|(name, _)| *name));
        }
    }

    /// Records what a node reported.
    pub(crate) fn news(&mut self, step: &Step<'_>) {
        for event in step.events {
            self.event(event);
            if let Event::Refuted { to, .. } = event {
                let renewed = step.node.cell_incarnation() == *to;
                self.traces.insert(if renewed { CELL_RENEWED } else { CELL_KEPT });
            }
        }
    }

    /// Records that a crash of the store undid this many movements.
    pub(crate) fn lost(&mut self, movements: u64) {
        if movements > 0 {
            self.traces.insert(ACCEPTED_LOST);
        }
    }

    /// Records that this many nodes agreed for a whole push interval.
    pub(crate) fn settled(&mut self, nodes: usize) {
        match nodes {
            0 => self.traces.extend([NOBODY_LEFT]),
            1 => {}
            2 => self.traces.extend([SETTLED, SETTLED_TWO]),
            3..=CROWD => self.traces.extend([SETTLED]),
            _ => self.traces.extend([SETTLED, SETTLED_CROWD]),
        }
    }
}

/// No node ran at the end of the drill.
pub(crate) const NOBODY_LEFT: &str = "nobody_left";
/// A refutation kept the counter cell (the "new counter cell" rule).
const CELL_KEPT: &str = "cell_kept";
/// A refutation of the incarnation that its boot began with started a new cell (the "new counter cell" rule).
const CELL_RENEWED: &str = "cell_renewed";
/// A watermark was freed (the "tables forget" rule).
const WATERMARK_FREED: &str = "watermark_freed";
/// A full table refused what came (the "bounds before the merge" rule).
const ADMISSION_REFUSED: &str = "admission_refused";
/// Several nodes agreed for a push interval, in which each hears its own record from others (the "echo exemption"
/// rule).
const SETTLED: &str = "settled";
/// They were two (the "any number of nodes" rule).
const SETTLED_TWO: &str = "settled_two";
/// They were more than [`CROWD`] (the "any number of nodes" rule).
const SETTLED_CROWD: &str = "settled_crowd";
/// A crash of the store took back movements that it had accepted.
const ACCEPTED_LOST: &str = "accepted_lost";
/// The wall clock of a node stepped that was cut off from all others.
pub(crate) const CLOCK_STEPPED_CUT_OFF: &str = "clock_stepped_cut_off";
/// A machine that was cut off from all others started with another wall clock.
pub(crate) const MACHINE_STARTED_CUT_OFF: &str = "machine_started_cut_off";
/// Most nodes of a usual cluster.
const CROWD: usize = 5;

/// Every name that [`Reach::traces`] can hold.
pub const TRACES: &[&str] = &[
    CELL_KEPT,
    CELL_RENEWED,
    WATERMARK_FREED,
    ADMISSION_REFUSED,
    SETTLED,
    SETTLED_TWO,
    SETTLED_CROWD,
    ACCEPTED_LOST,
    CLOCK_STEPPED_CUT_OFF,
    MACHINE_STARTED_CUT_OFF,
    VOTES[0],
    VOTES[1],
    VOTES[2],
    VOTES[3],
];

/// What electors answered, by [`Verdict::index`](firedrill_core::issuance::fence::Verdict::index).
const VOTES: [&str; 4] = ["vote_promised", "vote_starting", "vote_bound", "vote_outdated"];

/// Every name that [`Reach::events`] can hold.
pub const EVENTS: &[&str] = &[
    "started",
    "up",
    "suspect",
    "recovered",
    "down",
    "left",
    "converted",
    "reaped",
    "return_answered",
    "refuted",
    "duplicate_node_id",
    "outgrown",
    "round_late",
    "unreachable",
    "not_admitted",
    INCARNATION_REUSED,
    "rejected oversize",
    "rejected malformed",
    "rejected version",
    "rejected key_id",
    "rejected cluster",
    "rejected mac",
    "rejected self_origin",
    "rejected replay",
    "rejected payload",
    "inbound_closed oversize",
    "inbound_closed strikes",
    "inbound_closed idle",
    "inbound_closed displaced",
    "inbound_closed full",
    "link_reset dial_timeout",
    "link_reset write_timeout",
    "link_reset peer_silent",
];

/// A boot had an incarnation that an earlier boot of the same id had (the harness reports it, not a node).
pub(crate) const INCARNATION_REUSED: &str = "incarnation_reused";

/// `None` for what happens with every frame.
fn name(event: &Event) -> Option<&'static str> {
    Some(match event {
        Event::Accepted { .. } => return None,
        Event::Started { .. }
        | Event::MemberUp { .. }
        | Event::MemberSuspect { .. }
        | Event::MemberRecovered { .. }
        | Event::MemberDown { .. }
        | Event::MemberLeft { .. }
        | Event::MemberConverted { .. }
        | Event::MemberReaped { .. }
        | Event::ReturnAnswered { .. }
        | Event::Refuted { .. }
        | Event::DuplicateNodeId { .. }
        | Event::Outgrown { .. }
        | Event::RoundLate { .. }
        | Event::Unreachable { .. } => return word(event),
        Event::NotAdmitted { .. } => "not_admitted",
        // A simulated peer runs the present code, and sends none.
        Event::EntriesRefused { .. } => return None,
        Event::Rejected { reason, .. } => match reason {
            Reject::Oversize => "rejected oversize",
            Reject::Malformed => "rejected malformed",
            Reject::Version => "rejected version",
            Reject::KeyId => "rejected key_id",
            Reject::Cluster => "rejected cluster",
            Reject::Mac => "rejected mac",
            Reject::SelfOrigin => "rejected self_origin",
            Reject::Replay => "rejected replay",
            Reject::Payload => "rejected payload",
        },
        Event::InboundClosed { reason, .. } => match reason {
            CloseReason::Oversize => "inbound_closed oversize",
            CloseReason::Strikes => "inbound_closed strikes",
            CloseReason::Idle => "inbound_closed idle",
            CloseReason::Displaced => "inbound_closed displaced",
            CloseReason::Full => "inbound_closed full",
        },
        Event::LinkReset { reason, .. } => match reason {
            ResetReason::DialTimeout => "link_reset dial_timeout",
            ResetReason::WriteTimeout => "link_reset write_timeout",
            ResetReason::PeerSilent => "link_reset peer_silent",
        },
        Event::Issuance(event) => return issuance(event),
        Event::Netting(event) => return netting(event),
    })
}

/// `None` for what happens with every session.
fn netting(event: &NettingEvent) -> Option<&'static str> {
    Some(match event {
        NettingEvent::Opened { superseded: None, .. } => return None,
        NettingEvent::Opened { superseded: Some(_), .. } => "session_superseded",
        NettingEvent::Settled { report, .. } => match report.mode {
            Mode::Netted => "settled netted",
            Mode::Replayed if report.rejected.is_empty() => "settled replayed",
            Mode::Replayed => "settled rejected",
        },
        NettingEvent::NotSettled { why: NettingError::ChainBroken { .. }, .. } => "chain_broken",
        NettingEvent::NotSettled { why: NettingError::Unavailable, .. } => "settle_unanswered",
        NettingEvent::NotSettled { .. } => "not_settled",
        NettingEvent::Swept(report) if report.orphans.is_empty() => return None,
        NettingEvent::Swept(_) => "orphans_swept",
        NettingEvent::NodesSet { .. } => "nodes_set",
        NettingEvent::Credited { .. } => "issuance_credited",
        NettingEvent::NotCredited => "issuance_not_credited",
    })
}

/// `None` for what happens with every window.
const fn issuance(event: &IssuanceEvent) -> Option<&'static str> {
    Some(match event {
        // Known by the words of scenarios.
        IssuanceEvent::DiskRefused {}
        | IssuanceEvent::RowsMissing { .. }
        | IssuanceEvent::RowsComplete {}
        | IssuanceEvent::LeaseMoved { .. }
        | IssuanceEvent::TipSilent {}
        | IssuanceEvent::Promoted { .. }
        | IssuanceEvent::PromotionLapsed { .. }
        | IssuanceEvent::Demoted { .. }
        | IssuanceEvent::FenceHeld { .. }
        | IssuanceEvent::FenceLost {}
        | IssuanceEvent::TipAheadOfClock { .. }
        | IssuanceEvent::ClockAhead { .. }
        | IssuanceEvent::ClockUnconfirmed { .. }
        | IssuanceEvent::SetAside { .. } => return pattern::of_issuance(event),
        IssuanceEvent::Sealing { .. }
        | IssuanceEvent::Sealed { duplicate: false, .. }
        | IssuanceEvent::Replicated { .. } => return None,
        IssuanceEvent::Sealed { duplicate: true, .. } => "sealed duplicate",
        IssuanceEvent::Early { .. } => "message_early",
        IssuanceEvent::SealRefused { .. } => "seal_refused",
        IssuanceEvent::RowsConflict { .. } => "rows_conflict",
        IssuanceEvent::SettingsDiffer { .. } => "settings_differ",
        IssuanceEvent::LossAccepted { .. } => "loss_accepted",
        IssuanceEvent::Decided { decision } => DECIDED[decision.index()],
        IssuanceEvent::ClockBehind { .. } => "clock_behind",
        IssuanceEvent::ClockBeforeGenesis {} => "clock_before_genesis",
        IssuanceEvent::ClockTrusted { .. } => "clock_trusted",
        IssuanceEvent::ClockConfirmed {} => "clock_confirmed",
        IssuanceEvent::Paused {} => "paused",
        IssuanceEvent::Resumed {} => "resumed",
    })
}

/// What elections decide, in the order of [`Decision::NAMES`](firedrill_core::issuance::election::Decision::NAMES).
const DECIDED: [&str; 12] = [
    "decided disabled",
    "decided is_holder",
    "decided boot_grace",
    "decided spine_empty_bootstrap_only",
    "decided field_of_one",
    "decided tip_advancing",
    "decided holder_reachable",
    "decided spine_behind",
    "decided no_fit_candidate",
    "decided successor_is",
    "decided no_majority",
    "decided promote",
];

#[cfg(test)]
mod tests {
    use firedrill_core::id::NodeId;

    use super::*;

    #[test]
    fn the_traces_of_votes_follow_the_verdicts() {
        let verdicts = firedrill_core::issuance::fence::Verdict::NAMES.map(|name| format!("vote_{name}"));
        assert_eq!(VOTES.map(str::to_owned), verdicts);
    }

    #[test]
    fn everything_that_can_be_reached_is_listed_once() {
        let listed: BTreeSet<&str> = EVENTS.iter().copied().collect();
        assert_eq!(listed.len(), EVENTS.len());
        for reason in Reject::ALL {
            let name =
                name(&Event::Rejected { reason, sender: None, inbound: None }).expect("a rejection is noted");
            assert_eq!(name, format!("rejected {}", reason.name()));
            assert!(listed.contains(name), "{name}");
        }
    }

    #[test]
    fn frames_that_pass_are_no_news() {
        let id = NodeId::new("a").unwrap();
        let mut reach = Reach::default();
        reach.event(&Event::Accepted {
            sender: id.clone(),
            incarnation: firedrill_core::id::Incarnation(1),
            seq: firedrill_core::id::Seq(0),
        });
        assert_eq!(reach, Reach::default());
        reach.event(&Event::MemberSuspect { id });
        assert_eq!(reach.events, BTreeSet::from(["suspect"]));
    }
}
