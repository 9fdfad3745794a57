//! Events as structured log lines.
//!
//! Membership changes are logged at `info` and `warn`, the rest at `debug` and below. Anything that a stranger can
//! cause is warned about at most once a minute for each kind, so that nobody who merely reaches the port can flood the
//! log; the full count is in the metrics. The secret never gets near this module.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::io::{Alarm, CloseReason, Event, ResetReason};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::limits::FRAME_BYTES_MAX;
use firedrill_core::link::DialError;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{NettingEvent, SweepReport};
use firedrill_core::netting::store::Report;
use firedrill_core::node::Node;
use firedrill_core::time::Instant;
use firedrill_core::wire::Reject;
use tracing::{debug, error, info, trace, warn};

/// At most one warning of each kind in this time.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// Writes one node's log.
#[derive(Debug)]
pub(crate) struct Journal {
    node: NodeId,
    warnings: Warnings,
    /// The peers that keep the cluster from folding, each with the quarters of a frame that the document filled at the last warning.
    blockers: BTreeMap<String, u64>,
}

/// When each kind of trouble was last warned about.
#[derive(Debug, Default)]
struct Warnings(BTreeMap<&'static str, Instant>);

/// Warns, or logs at `debug` if there was a warning of the same kind less than a minute ago.
macro_rules! warn_rarely {
    ($warnings:expr, $now:expr, $kind:expr, $($line:tt)+) => {
        if $warnings.may_warn($kind, $now) {
            warn!($($line)+);
        } else {
            debug!($($line)+);
        }
    };
}

impl Journal {
    pub(crate) const fn new(node: NodeId) -> Self {
        Self { node, warnings: Warnings(BTreeMap::new()), blockers: BTreeMap::new() }
    }

    /// Warns of each peer that keeps the cluster from folding: at once, and whenever the document has grown by a quarter of a frame.
    pub(crate) fn folding(&mut self, of: &Node) {
        self.blockers.retain(|peer, _| of.folds_blocked_by().any(|blocker| blocker == peer));
        let document_bytes = of.metrics().document_bytes;
        let quarters = document_bytes / (FRAME_BYTES_MAX as u64 / 4);
        for peer in of.folds_blocked_by() {
            if self.blockers.get(peer).is_some_and(|warned| *warned >= quarters) {
                continue;
            }
            self.blockers.insert(peer.to_owned(), quarters);
            warn!(
                node = %self.node, %peer, document_bytes,
                "a peer does not fold counts, so no node does, and the document grows with every deploy; above \
                 {FRAME_BYTES_MAX} bytes that peer cannot push any more. Upgrade it or stop it with SIGTERM; if it is gone \
                 for good, run a node of this version once with its node_id"
            );
        }
    }

    /// Says once a minute why nobody issues, and what to do.
    pub(crate) fn standstill(&mut self, now: Instant, of: &Node) {
        let Some(reason) = of.issuance().and_then(|issuance| issuance.standstill()) else { return };
        if self.warnings.may_warn("standstill", now) {
            error!(node = %self.node, %reason, remedy = reason.remedy(), "issuance stands still");
        }
    }

    /// A violated invariant of the code.
    pub(crate) fn alarm(&self, alarm: &Alarm) {
        error!(node = %self.node, %alarm, "invariant broken: please report this as a bug");
    }

    /// Something that happened at `now`.
    pub(crate) fn event(&mut self, now: Instant, event: &Event) {
        let Self { node, warnings, .. } = self;
        match event {
            Event::Started { incarnation } => info!(%node, %incarnation, "node started"),
            Event::MemberUp { id, addr, incarnation, .. } => {
                info!(%node, %id, %addr, %incarnation, "member up")
            }
            Event::MemberSuspect { id } => warn!(%node, %id, "member suspect: no sign of life lately"),
            Event::MemberRecovered { id } => info!(%node, %id, "member recovered"),
            Event::MemberDown { id } => warn!(%node, %id, "member down: silent for too long"),
            Event::MemberLeft { id } => info!(%node, %id, "member left"),
            Event::MemberConverted { id, incarnation } => {
                info!(%node, %id, %incarnation, "member recorded as left after a long silence");
            }
            Event::MemberReaped { id, incarnation } => debug!(%node, %id, %incarnation, "member forgotten"),
            Event::ReturnAnswered { id, incarnation } => {
                info!(%node, %id, noted = %incarnation, "member returned below its noted incarnation; it will be informed");
            }
            Event::Refuted { told: _, from, to } => {
                info!(%node, %from, %to, "refuted a record about this node")
            }
            Event::Accepted { sender, incarnation, seq } => {
                trace!(%node, %sender, %incarnation, seq = seq.0, "frame accepted");
            }
            Event::Rejected { reason, sender, .. } => {
                let (kind, sender) = (reason.name(), sender.as_ref().map(tracing::field::display));
                let line = rejection(*reason);
                if reason.is_charged() || *reason == Reject::Payload {
                    warn_rarely!(warnings, now, kind, %node, sender, reason = kind, "{line}");
                } else if warnings.may_warn(kind, now) {
                    // No warning: a healthy cluster has these, too.
                    info!(%node, sender, reason = kind, "{line}");
                } else {
                    debug!(%node, sender, reason = kind, "{line}");
                }
            }
            Event::EntriesRefused { sender, count, first } => {
                let line = "invalid entries of a peer's push were left out, the others are used";
                warn_rarely!(warnings, now, "entries_refused", %node, %sender, count, first, "{line}");
            }
            Event::NotAdmitted { sender } => {
                let line = "frame dropped: the table of senders is full";
                warn_rarely!(warnings, now, "not_admitted", %node, %sender, "{line}");
            }
            Event::DuplicateNodeId { id } => {
                let line = "two hosts seem to use the same node id: give each its own";
                warn_rarely!(warnings, now, "duplicate", %node, %id, "{line}");
            }
            Event::Outgrown { body_bytes } => {
                warn!(%node, body_bytes, "the document no longer fits into one frame: counts from other nodes arrive later from now on");
            }
            Event::RoundLate { late_us } => {
                warn!(%node, late_us, "round late: this process was starved or suspended");
            }
            Event::InboundClosed { inbound, reason } => {
                let (inbound, kind) = (inbound.0, close_reason(*reason));
                warn_rarely!(warnings, now, kind, %node, inbound, reason = kind, "inbound connection closed");
            }
            Event::Unreachable { addr, why } => {
                warn!(%node, %addr, reason = dial_error(*why), "a peer or seed cannot be reached: check its address, and the firewalls in between");
            }
            Event::LinkReset { addr, reason } => {
                debug!(%node, %addr, reason = reset_reason(*reason), "gave up on the link");
            }
            Event::Issuance(event) => self.issuance(now, event),
            Event::Netting(event) => self.netting(now, event),
        }
    }

    fn issuance(&mut self, now: Instant, event: &IssuanceEvent) {
        use IssuanceEvent as E;
        let Self { node, warnings, .. } = self;
        match event {
            E::Sealing { window, .. } => trace!(%node, %window, "row stamped"),
            E::Sealed { window, elapsed, epoch, duplicate: false, .. } => {
                let epoch = epoch.map(|epoch| epoch.0);
                debug!(%node, %window, elapsed, epoch, "row sealed");
            }
            E::Sealed { window, duplicate: true, .. } => {
                warn!(%node, %window, "row sealed, but another row had already won its window: it does not count");
            }
            E::SealRefused { window } => {
                warn_rarely!(warnings, now, "seal_refused", %node, %window, "the disk refused a row");
            }
            E::DiskRefused {} => {
                error!(%node, "the store refuses writes, so this node does not seal; it tries again every second")
            }
            E::Early { from } => {
                debug!(%node, %from, "message dropped: no push has announced its sender's boot yet")
            }
            E::Replicated { from, rows } => debug!(%node, %from, rows, "received rows from a peer"),
            E::RowsConflict { from, rows } => {
                let line = "a peer's rows contradict the ones held here: a node used a number twice";
                warn_rarely!(warnings, now, "rows_conflict", %node, %from, rows, "{line}");
            }
            E::SettingsDiffer { peer, differences } if differences.is_empty() => {
                info!(%node, %peer, "a peer has the same settings again");
            }
            E::SettingsDiffer { peer, differences } => {
                for difference in differences {
                    warn!(%node, %peer, %difference, "a peer has different settings: make them the same on every node");
                }
            }
            E::RowsMissing { rows } => {
                warn!(%node, rows, "rows are missing here: this node is not ready, and issues only once it has them");
            }
            E::RowsComplete {} => info!(%node, "no row is missing here any more"),
            E::LossAccepted { rows } => {
                warn!(%node, rows, "gave up the missing rows, which no node in view has: what they issued is lost, unless they return");
            }
            E::LeaseMoved { epoch, holder } => info!(%node, %epoch, %holder, "lease moved"),
            E::TipSilent {} => warn!(%node, "no row for longer than silence_z"),
            E::Decided { decision } => info!(%node, %decision, "election decided"),
            E::Promoted { epoch } => warn!(%node, %epoch, "promoted: this node issues from now on"),
            E::PromotionLapsed { epoch } => {
                warn!(%node, %epoch, "promotion lapsed: this node could not seal");
            }
            E::Demoted { holder, epoch } => {
                warn!(%node, %holder, %epoch, "demoted: another node holds the lease");
            }
            E::FenceHeld { epoch } => info!(%node, %epoch, "a majority supports this node"),
            E::FenceLost {} => warn!(%node, "a majority no longer supports this node: it does not seal"),
            E::TipAheadOfClock { wait_z } => {
                let line = "the tip is ahead of this node's clock, so it cannot seal: correct the clock, or if it is \
                            right, POST /issuance/confirm-clock";
                error!(%node, wait_z = wait_z.0, "{line}");
            }
            E::ClockAhead { by_us } => {
                let line = "this node's clock is far ahead of the time reported by its peers or its uptime: it does \
                            not seal; correct the clock, or if it is right, POST /issuance/confirm-clock";
                error!(%node, by_us, "{line}");
            }
            E::ClockBehind { by_us } => {
                let line = "this node's clock is far behind the time reported by its peers: it does not seal; \
                            correct the clock, or if it is right, POST /issuance/confirm-clock";
                error!(%node, by_us, "{line}");
            }
            E::ClockUnconfirmed { gap_z } => {
                let line = "nothing confirms this node's clock, which is far ahead of the last row: it does not seal \
                            until a peer's clock agrees; if the clock is right, POST /issuance/confirm-clock";
                error!(%node, gap_z = gap_z.0, "{line}");
            }
            E::ClockTrusted { gap_z } => {
                let line = "no peer reports another time, so this node trusts its clock, which is far ahead of the last row";
                warn!(%node, gap_z = gap_z.0, "{line}");
            }
            E::ClockConfirmed {} => info!(%node, "an operator confirmed this node's clock"),
            E::SetAside { rows, latest } => {
                let line = "rows from the future are set aside: a clock was wrong when they were sealed";
                warn_rarely!(warnings, now, "set_aside", %node, rows, %latest, "{line}");
            }
            E::ClockBeforeGenesis {} => {
                error!(%node, "this node's clock shows a time before genesis_ms, so it cannot seal: correct the clock");
            }
            E::Paused {} => warn!(%node, "paused: this node does not seal"),
            E::Resumed {} => info!(%node, "resumed"),
        }
    }
}

impl Journal {
    fn netting(&mut self, now: Instant, event: &NettingEvent) {
        let Self { node, warnings, .. } = self;
        match event {
            NettingEvent::Opened { session, superseded } => {
                let superseded = superseded.as_ref().map(tracing::field::display);
                debug!(%node, %session, superseded, "session opened");
            }
            NettingEvent::Settled { session, report } => {
                let Report { mode, postings, netted, .. } = report;
                let rejected = report.rejected.len();
                if rejected == 0 {
                    debug!(%node, %session, ?mode, postings, netted, "session settled");
                } else {
                    warn!(%node, %session, ?mode, postings, netted, rejected, "session settled, with movements rejected");
                }
            }
            NettingEvent::NotSettled { session, why: NettingError::Unavailable } => {
                let line = "session not settled: the store does not answer";
                warn_rarely!(warnings, now, "not_settled", %node, %session, "{line}");
            }
            NettingEvent::NotSettled {
                session,
                why: why @ (NettingError::Altered(_) | NettingError::Overflow { .. }),
            } => {
                let line = "session not settled";
                warn_rarely!(warnings, now, "altered", %node, %session, %why, "{line}");
            }
            NettingEvent::NotSettled { session, why: NettingError::UnknownSession(_) } => {
                let line =
                    "session not settled: the store does not have it, as after a failed opening or a restore";
                warn_rarely!(warnings, now, "unknown_session", %node, %session, "{line}");
            }
            NettingEvent::NotSettled { session, why } => {
                error!(%node, %session, code = why.code(), %why, "session not settled: somebody has to look at it");
            }
            NettingEvent::Swept(SweepReport { scanned, orphans, settled, failed }) => {
                let (orphans, failed) = (orphans.len(), failed.len());
                if orphans == 0 {
                    debug!(%node, scanned, "swept");
                } else if *settled == 0 && failed == 0 {
                    let line = "sweep: found orphans, whose money stays reserved: start the node that wrote them, or list them with \
                                GET /netting/orphans and POST /netting/sessions/ID/recover; netting.sweep.settle_older_than_ms \
                                settles them automatically";
                    warn_rarely!(warnings, now, "orphans", %node, scanned, orphans, "{line}");
                } else {
                    warn!(%node, scanned, orphans, settled, failed, "sweep: found unsettled sessions");
                }
            }
            NettingEvent::Credited { minor } => debug!(%node, minor, "credited what was issued"),
            NettingEvent::NotCredited => {
                let line = "what is issued cannot be credited any more: in these minor units, it is more than an account \
                            can hold; lower netting.credit.places and name a new currency, unless other money fills the account";
                warn_rarely!(warnings, now, "not_credited", %node, "{line}");
            }
            NettingEvent::NodesSet { nodes } => {
                info!(%node, ?nodes, "scopes are placed by a new list of nodes")
            }
        }
    }
}

impl Warnings {
    /// Whether a warning of this kind is due; records it if so.
    fn may_warn(&mut self, kind: &'static str, now: Instant) -> bool {
        let due = self.0.get(kind).is_none_or(|last| now.since(*last) >= WARNING_PAUSE);
        if due {
            self.0.insert(kind, now);
        }
        due
    }
}

/// What a frame was rejected for, and what to do where that is likely a setting.
fn rejection(reason: Reject) -> &'static str {
    match reason {
        Reject::Mac | Reject::KeyId => {
            "frame rejected: it is signed with another secret; give every node the same [cluster] secret"
        }
        Reject::Cluster => {
            "frame rejected: it belongs to another cluster; give every node the same cluster_name"
        }
        Reject::Version => "frame rejected: its protocol version is unknown here; update this node",
        Reject::Payload => {
            "frame rejected: its message is unknown here, or broken; check which version its sender runs"
        }
        Reject::Replay => {
            "frame rejected: a later one of its sender was accepted before; if this goes on, check that node's clock and node_id"
        }
        Reject::SelfOrigin => "frame rejected: it has this node's id; a seed may lead back to this node",
        Reject::Oversize | Reject::Malformed => "frame rejected",
    }
}

const fn close_reason(reason: CloseReason) -> &'static str {
    match reason {
        CloseReason::Oversize => "a frame length of 0 or above the cap",
        CloseReason::Strikes => "three refusals before the MAC",
        CloseReason::Idle => "no whole frame within the idle limit",
        CloseReason::Displaced => "displaced by a newcomer before it sent anything acceptable",
        CloseReason::Full => "all inbound connections are taken",
    }
}

const fn dial_error(why: DialError) -> &'static str {
    match why {
        DialError::Refused => "connection refused: nobody listens there",
        DialError::Unreachable => "no route to it",
        DialError::TimedOut => "no answer",
        DialError::Other => "the operating system refuses to connect",
    }
}

const fn reset_reason(reason: ResetReason) -> &'static str {
    match reason {
        ResetReason::DialTimeout => "the dial took too long",
        ResetReason::WriteTimeout => "a write took too long",
        ResetReason::PeerSilent => "the peer was silent for a suspicion timeout",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_of_trouble_warns_once_a_minute() {
        let mut warnings = Warnings::default();
        let at = |secs: u64| Instant::from_micros(secs * 1_000_000);
        let warned: Vec<bool> = [0, 1, 59, 60, 61].map(|secs| warnings.may_warn("mac", at(secs))).into();
        assert_eq!(warned, [true, false, false, true, false]);
        assert!(warnings.may_warn("oversize", at(61)), "another kind has a pause of its own");
    }
}
