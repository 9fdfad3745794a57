//! Compares the metrics of a node with what the node has reported and answered.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::io::{Event, ResetReason};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::names::SessionId;

use super::reports::ticks;
use crate::engine::api::{Operation, Response, Status};
use crate::engine::{Step, call_words};

/// The series that follow from events alone, and so are 0 until the first.
const OF_EVENTS: &[&str] = &[
    "cluster_frames_rejected_total",
    "cluster_refutations_total",
    "cluster_entries_refused_total",
    "issuance_seals_total",
    "issuance_duplicates_total",
    "issuance_seals_refused_total",
    "issuance_rows_replicated_total",
    "issuance_promotions_total",
    "issuance_demotions_total",
    "netting_sessions_opened_total",
    "netting_settles_failed_total",
    "netting_sweeps_total",
];

/// What the metrics of one boot have to show. Names lack the prefix `firedrill_`, and stand for the sum over all labels.
#[derive(Debug, Default)]
pub(super) struct Tally {
    exact: BTreeMap<&'static str, u64>,
    /// Lower and upper bounds of the series that events do not determine.
    bounds: BTreeMap<&'static str, (u64, u64)>,
    /// The version of the document after the last step, and its number of counters.
    document: (u64, usize),
    /// Successful calls by operation. The node also counts calls whose clients have not received a response.
    calls: BTreeMap<&'static str, u64>,
    /// Each settlement that it reported, with its number of movements.
    settled: Vec<(SessionId, u64)>,
    /// The sessions whose settlement one of its own transactions has completed.
    pub(super) finished: BTreeSet<SessionId>,
}

#[expect(clippy::wildcard_enum_match_arm, reason = "most events have no counter")]
impl Tally {
    fn add(&mut self, name: &'static str, count: u64) {
        *self.exact.entry(name).or_default() += count;
    }

    fn add_between(&mut self, name: &'static str, least: u64, most: u64) {
        let bounds = self.bounds.entry(name).or_default();
        bounds.0 += least;
        bounds.1 = bounds.1.saturating_add(most);
    }

    pub(super) fn stepped(&mut self, step: &Step<'_>) {
        let document = (step.node.document_version(), step.node.document().counters.len());
        let (version, counters) = std::mem::replace(&mut self.document, document);

        let accepted =
            step.events.iter().filter(|event| matches!(event, Event::Accepted { .. })).count() as u64;
        if accepted > 0 && document.0 != version {
            self.add_between("cluster_merges_applied_total", (document.1 > counters).into(), accepted);
        }
    }

    pub(super) fn event(&mut self, event: &Event) {
        match event {
            Event::Rejected { .. } => self.add("cluster_frames_rejected_total", 1),
            Event::EntriesRefused { count, .. } => self.add("cluster_entries_refused_total", *count),
            Event::DuplicateNodeId { .. } => self.add_between("cluster_duplicate_node_id_total", 1, u64::MAX),
            Event::LinkReset { reason: ResetReason::DialTimeout, .. } => {
                self.add_between("cluster_dials_total", 1, u64::MAX);
                self.add_between("cluster_dials_failed_total{reason=\"timed_out\"}", 1, u64::MAX);
            }
            Event::Issuance(IssuanceEvent::Early { .. }) => self.add("issuance_messages_early_total", 1),
            Event::Refuted { .. } => self.add("cluster_refutations_total", 1),
            Event::Issuance(IssuanceEvent::Sealed { duplicate, .. }) => {
                self.add("issuance_seals_total", 1);
                self.add("issuance_duplicates_total", (*duplicate).into());
            }
            Event::Issuance(IssuanceEvent::SealRefused { .. }) => self.add("issuance_seals_refused_total", 1),
            Event::Issuance(IssuanceEvent::Replicated { rows, .. }) => {
                self.add("issuance_rows_replicated_total", *rows)
            }
            Event::Issuance(IssuanceEvent::Promoted { .. }) => self.add("issuance_promotions_total", 1),
            Event::Issuance(IssuanceEvent::Demoted { .. }) => self.add("issuance_demotions_total", 1),
            Event::Netting(NettingEvent::Opened { .. }) => self.add("netting_sessions_opened_total", 1),
            Event::Netting(NettingEvent::Settled { session, report }) => {
                let movements = report.netted + report.rejected.len() as u64;
                self.settled.push((session.clone(), movements));
            }
            Event::Netting(NettingEvent::NotSettled { .. }) => self.add("netting_settles_failed_total", 1),
            Event::Netting(NettingEvent::Swept(report)) => {
                self.add("netting_sweeps_total", 1);
                self.add("netting_orphans_settled_total", report.settled);
                self.add("netting_orphans_failed_total", report.failed.len() as u64);
                self.exact.insert("netting_orphans", report.orphans.len() as u64);
            }
            _ => {}
        }
    }

    pub(super) fn responded(&mut self, operation: &Operation, response: &Response) {
        let label = match call_words::name(operation) {
            "owner" | "confirm_store_clock" => return,
            "orphans" => "list_orphans",
            "find_movement" => "result",
            "journal" => "movements",
            "settlements" => "settled",
            name => name,
        };
        *self.calls.entry(label).or_default() += u64::from(response.is_ok());
    }

    /// The error has a wrong reading, and what contradicts it. `is_undisturbed` if no answer of the store can have been lost.
    pub(super) fn check(&self, status: &Status, is_undisturbed: bool) -> Result<(), (String, String)> {
        // Most series are 0, and add nothing to a sum.
        let lines = status.metrics.lines().filter(|line| !line.ends_with(" 0"));
        let series: Vec<(&str, &str)> =
            lines.filter_map(|line| line.strip_prefix("firedrill_")?.rsplit_once(' ')).collect();
        let read = |name: &str| -> u64 {
            let is_meant = |full: &str| {
                full.strip_prefix(name).is_some_and(|labels| labels.is_empty() || labels.starts_with('{'))
            };
            series
                .iter()
                .filter(|(full, _)| is_meant(full))
                .filter_map(|(_, value)| value.parse::<u64>().ok())
                .sum()
        };
        let wrong = |name: &str, right: String| {
            Err((format!("exports firedrill_{name} = {}", read(name)), format!("it has to be {right}")))
        };

        let mut exact: BTreeMap<&str, u64> = OF_EVENTS.iter().map(|name| (*name, 0)).collect();
        exact.extend(&self.exact);
        exact.extend(gauges(status));
        if let Some((name, right)) = exact.into_iter().find(|(name, right)| read(name) != *right) {
            return wrong(name, right.to_string());
        }

        for (name, (least, most)) in &self.bounds {
            if read(name) < *least {
                return wrong(name, format!("at least {least}"));
            }
            if read(name) > *most {
                return wrong(name, format!("at most {most}"));
            }
        }

        // A node that repeats the settlement of another may or may not count it.
        let own: BTreeMap<&SessionId, u64> = self
            .settled
            .iter()
            .rev()
            .filter(|(id, _)| self.finished.contains(id))
            .map(|(id, movements)| (id, *movements))
            .collect();
        let bounds = [
            ("netting_sessions_settled_total", own.len() as u64, self.settled.len() as u64),
            (
                "netting_movements_total",
                own.values().sum(),
                self.settled.iter().map(|(_, movements)| movements).sum(),
            ),
        ];
        for (name, least, most) in bounds {
            let least = if is_undisturbed { least } else { 0 };
            if !(least..=most).contains(&read(name)) {
                return wrong(name, format!("between {least} and {most}"));
            }
        }

        for (operation, &least) in &self.calls {
            let mut names =
                vec![format!("netting_calls_total{{operation=\"{operation}\",outcome=\"accepted\"}}")];
            if ["transfer", "balances", "result", "statement", "settled"].contains(operation) {
                names.push(format!(
                    "netting_store_requests_total{{request=\"{operation}\",outcome=\"answered\"}}"
                ));
            }
            if names.len() > 1 && is_undisturbed {
                names.push(format!(
                    "netting_store_request_seconds_bucket{{request=\"{operation}\",le=\"10.000\"}}"
                ));
            }
            if let Some(name) = names.iter().find(|name| read(name) < least) {
                return wrong(name, format!("at least {least}"));
            }
        }
        Ok(())
    }
}

/// The gauges that follow from the rest of a status.
fn gauges(status: &Status) -> Vec<(&'static str, u64)> {
    let components = &status.health["components"];

    // Beside the folds, this table has a mark for each peer that does not fold. An even mark means that the peer may still run.
    let folds = status.core.document().folds();
    let marks = || folds.iter().filter(|(key, _)| key.as_str().starts_with("<unfolded>"));

    let mut gauges = vec![
        ("cluster_members", status.members.len() as u64),
        ("cluster_nodes_folded", (folds.len() - marks().count()) as u64),
        ("cluster_folds_blocked", marks().filter(|(_, mark)| mark.0.is_multiple_of(2)).count() as u64),
        ("netting_can_commit", components["netting"]["details"]["can_commit"].as_bool().map_or(0, u64::from)),
    ];
    match status.lease.as_ref().zip(status.core.issuance()) {
        Some((lease, issuance)) => gauges.extend([
            ("issuance_issuer", lease.role.is_issuer().into()),
            ("issuance_tip_window", lease.tip.map_or(0, |tip| tip.0)),
            ("issuance_epoch", lease.lease.as_ref().map_or(0, |lease| lease.epoch.0)),
            ("issuance_silence_z", ticks(issuance.silence())),
            (
                "issuance_standstill",
                components["cluster:issuance"]["details"]["standstill"].is_object().into(),
            ),
        ]),
        None => gauges.push(("issuance_messages_early_total", 0)),
    }
    gauges
}
