//! Which events get a mark, of which kind, and with which words.

use super::kinds::mark;
use firedrill_core::io::Event;
use firedrill_core::issuance::election::Decision;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::store::{Answer, Request};

use crate::drill::timeline::told;
use crate::drill::words;
use crate::engine::Transaction;
use crate::scenario::model::{HostIx, Scenario};

/// The mark of an event; `None` for what the messages show, or what follows from another.
pub(super) fn of(scenario: &Scenario, host: HostIx, event: &Event) -> Option<(&'static str, String)> {
    let kind = match event {
        Event::Started { .. } => mark::BOOT,
        Event::MemberUp { .. } | Event::MemberRecovered { .. } => mark::JOINED,
        Event::MemberSuspect { .. } => mark::SUSPECT,
        Event::MemberDown { .. } | Event::MemberLeft { .. } => mark::DROPPED,
        Event::MemberConverted { .. } | Event::MemberReaped { .. } => mark::FORGOTTEN,
        Event::Refuted { .. } | Event::ReturnAnswered { .. } => mark::REFUTED,
        Event::Unreachable { .. } => mark::UNREACHABLE,
        Event::DuplicateNodeId { .. } | Event::Outgrown { .. } | Event::RoundLate { .. } => mark::TROUBLE,
        Event::Issuance(event) => issuance(event)?,
        Event::Netting(event) => netting(event)?,
        Event::Accepted { .. }
        | Event::Rejected { .. }
        | Event::NotAdmitted { .. }
        | Event::EntriesRefused { .. }
        | Event::InboundClosed { .. }
        | Event::LinkReset { .. } => return None,
    };
    Some((kind, told(scenario, host, event)?))
}

const fn issuance(event: &IssuanceEvent) -> Option<&'static str> {
    Some(match event {
        IssuanceEvent::Sealed { .. } => mark::SEAL,
        IssuanceEvent::TipSilent {} => mark::SILENCE,
        IssuanceEvent::Decided { decision: Decision::Promote { .. } } => return None,
        IssuanceEvent::Decided { .. } => mark::ELECTION,
        IssuanceEvent::Promoted { .. } => mark::PROMOTION,
        IssuanceEvent::Demoted { .. } | IssuanceEvent::PromotionLapsed { .. } => mark::DEMOTION,
        IssuanceEvent::LeaseMoved { .. } => mark::LEASE,
        IssuanceEvent::FenceHeld { .. } | IssuanceEvent::FenceLost {} => mark::FENCE,
        IssuanceEvent::SealRefused { .. }
        | IssuanceEvent::DiskRefused {}
        | IssuanceEvent::RowsConflict { .. }
        | IssuanceEvent::SettingsDiffer { .. }
        | IssuanceEvent::RowsMissing { .. }
        | IssuanceEvent::LossAccepted { .. }
        | IssuanceEvent::TipAheadOfClock { .. }
        | IssuanceEvent::ClockAhead { .. }
        | IssuanceEvent::ClockBehind { .. }
        | IssuanceEvent::ClockBeforeGenesis {}
        | IssuanceEvent::ClockUnconfirmed { .. }
        | IssuanceEvent::ClockTrusted { .. }
        | IssuanceEvent::ClockConfirmed {}
        | IssuanceEvent::SetAside { .. }
        | IssuanceEvent::Paused {}
        | IssuanceEvent::Resumed {} => mark::TROUBLE,
        IssuanceEvent::Sealing { .. }
        | IssuanceEvent::Early { .. }
        | IssuanceEvent::Replicated { .. }
        | IssuanceEvent::RowsComplete {} => return None,
    })
}

fn netting(event: &NettingEvent) -> Option<&'static str> {
    Some(match event {
        NettingEvent::Opened { .. } => mark::SESSION,
        NettingEvent::Settled { .. } => mark::SETTLED,
        NettingEvent::NotSettled { .. } => mark::UNSETTLED,
        NettingEvent::Swept(report) if report.orphans.is_empty() => return None,
        NettingEvent::Swept(_) => mark::SWEEP,
        NettingEvent::NodesSet { .. } => mark::PLACEMENT,
        NettingEvent::Credited { .. } => return None,
        NettingEvent::NotCredited => mark::UNSETTLED,
    })
}

/// The mark of a transaction of the store, on the store's own lane.
pub(super) fn of_transaction(
    scenario: &Scenario,
    transaction: &Transaction<'_>,
) -> Option<(&'static str, String)> {
    let by = transaction.host.map_or("somebody", |host| words::host_name(scenario, host));
    Some(match (transaction.request, transaction.answer) {
        (Request::Open { session, scope, .. }, Answer::Opened { .. }) => {
            (mark::SESSION, format!("opens {session} of scope {scope} for {by}"))
        }
        (Request::Finish { session, .. }, Answer::Finished { .. }) => {
            (mark::SETTLED, format!("has {session} settled by {by}"))
        }
        _ => return None,
    })
}
