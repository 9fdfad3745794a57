//! Which of the core's events a scenario refers to.

use firedrill_core::id::NodeId;
use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::node::Node;

use crate::scenario::model::{Ending, EventPattern, HostIx};

/// The word by which scenarios know an event; `None` for the everyday ones that they cannot name.
pub(crate) const fn word(event: &Event) -> Option<&'static str> {
    Some(match event {
        Event::Accepted { .. } | Event::NotAdmitted { .. } | Event::EntriesRefused { .. } => return None,
        Event::Started { .. } => "started",
        Event::Rejected { .. } => "rejected",
        Event::MemberUp { .. } => "up",
        Event::MemberSuspect { .. } => "suspect",
        Event::MemberRecovered { .. } => "recovered",
        Event::MemberDown { .. } => "down",
        Event::MemberLeft { .. } => "left",
        Event::MemberConverted { .. } => "converted",
        Event::MemberReaped { .. } => "reaped",
        Event::ReturnAnswered { .. } => "return_answered",
        Event::Refuted { .. } => "refuted",
        Event::DuplicateNodeId { .. } => "duplicate_node_id",
        Event::Outgrown { .. } => "outgrown",
        Event::RoundLate { .. } => "round_late",
        Event::InboundClosed { .. } => "inbound_closed",
        Event::Unreachable { .. } => "unreachable",
        Event::LinkReset { .. } => "link_reset",
        Event::Netting(event) => match event {
            NettingEvent::Opened { .. } => "session_opened",
            NettingEvent::Settled { .. } => "settled",
            NettingEvent::NotSettled { .. } => "settle_failed",
            NettingEvent::Swept(report) if report.orphans.is_empty() => return None,
            NettingEvent::Swept(_) => "swept",
            NettingEvent::NodesSet { .. } => "nodes_set",
            NettingEvent::Credited { .. } => "credited",
            NettingEvent::NotCredited => return None,
        },
        Event::Issuance(event) => return of_issuance(event),
    })
}

/// The same for an event of the issuance.
pub(crate) const fn of_issuance(event: &IssuanceEvent) -> Option<&'static str> {
    Some(match event {
        IssuanceEvent::Promoted { .. } => "promoted",
        IssuanceEvent::PromotionLapsed { .. } => "promotion_lapsed",
        IssuanceEvent::Demoted { .. } => "demoted",
        IssuanceEvent::Sealed { .. } => "sealed",
        IssuanceEvent::TipSilent {} => "silent",
        IssuanceEvent::LeaseMoved { .. } => "lease_moved",
        IssuanceEvent::TipAheadOfClock { .. } => "tip_ahead_of_clock",
        IssuanceEvent::ClockAhead { .. } => "clock_ahead",
        IssuanceEvent::ClockUnconfirmed { .. } => "clock_unconfirmed",
        IssuanceEvent::SetAside { .. } => "set_aside",
        IssuanceEvent::DiskRefused {} => "disk_refused",
        IssuanceEvent::FenceHeld { .. } => "fence_held",
        IssuanceEvent::FenceLost {} => "fence_lost",
        IssuanceEvent::RowsMissing { .. } => "rows_missing",
        IssuanceEvent::RowsComplete {} => "rows_complete",
        IssuanceEvent::Sealing { .. }
        | IssuanceEvent::SealRefused { .. }
        | IssuanceEvent::Early { .. }
        | IssuanceEvent::Replicated { .. }
        | IssuanceEvent::RowsConflict { .. }
        | IssuanceEvent::SettingsDiffer { .. }
        | IssuanceEvent::LossAccepted { .. }
        | IssuanceEvent::Decided { .. }
        | IssuanceEvent::ClockBehind { .. }
        | IssuanceEvent::ClockBeforeGenesis {}
        | IssuanceEvent::ClockTrusted { .. }
        | IssuanceEvent::ClockConfirmed {}
        | IssuanceEvent::Paused {}
        | IssuanceEvent::Resumed {} => return None,
    })
}

/// The node that an event concerns: a peer, the node itself, or (for a stranger's frame or connection) nobody.
fn subject<'a>(event: &'a Event, node: &'a Node) -> Option<&'a NodeId> {
    match event {
        Event::Started { .. }
        | Event::Refuted { .. }
        | Event::Outgrown { .. }
        | Event::RoundLate { .. }
        | Event::Unreachable { .. }
        | Event::Netting(_) => Some(node.id()),
        Event::Accepted { sender, .. }
        | Event::NotAdmitted { sender }
        | Event::EntriesRefused { sender, .. } => Some(sender),
        Event::Rejected { sender, .. } => sender.as_ref(),
        Event::MemberUp { .. }
        | Event::MemberSuspect { .. }
        | Event::MemberRecovered { .. }
        | Event::MemberDown { .. }
        | Event::MemberLeft { .. }
        | Event::MemberConverted { .. }
        | Event::MemberReaped { .. }
        | Event::ReturnAnswered { .. }
        | Event::DuplicateNodeId { .. } => event.member(),
        Event::LinkReset { addr, .. } => {
            let members = &node.document().members;
            members.iter().find(|(_, record)| record.addr.socket() == Some(*addr)).map(|(id, _)| id)
        }
        Event::InboundClosed { .. } => None,
        // The lease concerns its holder, everything else the node itself.
        Event::Issuance(IssuanceEvent::LeaseMoved { holder, .. }) => Some(holder),
        Event::Issuance(_) => Some(node.id()),
    }
}

/// Why a connection ended, for an event that reports one.
fn ending(event: &Event) -> Option<Ending> {
    if let Event::InboundClosed { reason, .. } = event {
        Some(Ending::Closed(*reason))
    } else if let Event::LinkReset { reason, .. } = event {
        Some(Ending::Reset(*reason))
    } else {
        None
    }
}

/// The epoch in an event of the issuance.
fn epoch(event: &Event) -> Option<Epoch> {
    let Event::Issuance(event) = event else { return None };
    match event {
        IssuanceEvent::Sealed { epoch, .. } | IssuanceEvent::Sealing { epoch, .. } => *epoch,
        IssuanceEvent::LeaseMoved { epoch, .. }
        | IssuanceEvent::Promoted { epoch }
        | IssuanceEvent::PromotionLapsed { epoch }
        | IssuanceEvent::Demoted { epoch, .. }
        | IssuanceEvent::FenceHeld { epoch } => Some(*epoch),
        IssuanceEvent::SealRefused { .. }
        | IssuanceEvent::DiskRefused {}
        | IssuanceEvent::Early { .. }
        | IssuanceEvent::Replicated { .. }
        | IssuanceEvent::RowsConflict { .. }
        | IssuanceEvent::SettingsDiffer { .. }
        | IssuanceEvent::RowsMissing { .. }
        | IssuanceEvent::RowsComplete {}
        | IssuanceEvent::LossAccepted { .. }
        | IssuanceEvent::TipSilent {}
        | IssuanceEvent::Decided { .. }
        | IssuanceEvent::FenceLost {}
        | IssuanceEvent::TipAheadOfClock { .. }
        | IssuanceEvent::ClockAhead { .. }
        | IssuanceEvent::ClockBehind { .. }
        | IssuanceEvent::ClockBeforeGenesis {}
        | IssuanceEvent::ClockUnconfirmed { .. }
        | IssuanceEvent::ClockTrusted { .. }
        | IssuanceEvent::ClockConfirmed {}
        | IssuanceEvent::SetAside { .. }
        | IssuanceEvent::Paused {}
        | IssuanceEvent::Resumed {} => None,
    }
}

/// The windows that a sealed row covers.
const fn elapsed(event: &Event) -> Option<u64> {
    if let Event::Issuance(IssuanceEvent::Sealed { elapsed, .. }) = event { Some(*elapsed) } else { None }
}

/// Whether an event of `host`, whose word is known already, is one that the pattern means.
pub(crate) fn matches(pattern: &EventPattern, word: &str, event: &Event, host: HostIx, node: &Node) -> bool {
    // A node that does not fold knows of no parts, either.
    let is_unsendable = || word == "outgrown" && node.document().folds.is_none();
    let name = pattern.event.name;
    (name == word || (name == "boots" && word == "started") || (name == "unsendable" && is_unsendable()))
        && pattern
            .rejected
            .is_none_or(|wanted| matches!(event, Event::Rejected { reason, .. } if *reason == wanted))
        && pattern.on.is_none_or(|on| on == host)
        && pattern.subject.as_ref().is_none_or(|wanted| subject(event, node) == Some(wanted))
        && pattern.reason.is_none_or(|wanted| ending(event) == Some(wanted))
        && pattern.epoch.is_none_or(|wanted| epoch(event) == Some(wanted))
        && pattern.elapsed.is_none_or(|wanted| elapsed(event) == Some(wanted))
}
