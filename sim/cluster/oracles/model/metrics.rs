//! Compares the metrics of a node with what the node has reported and answered.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::netting::machine::NettingEvent;
use firedrill_core::netting::names::SessionId;

use crate::drill::call_words;
use crate::engine::api::{Operation, Response, Status};

/// What the metrics of one boot have to show. Names lack the prefix `firedrill_`, and stand for the sum over all labels.
#[derive(Debug, Default)]
pub(super) struct Tally {
    exact: BTreeMap<&'static str, u64>,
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

    pub(super) fn event(&mut self, event: &Event) {
        match event {
            Event::Rejected { .. } => self.add("cluster_frames_rejected_total", 1),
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

        let mut exact = self.exact.clone();
        exact.insert("cluster_members", status.members.len() as u64);
        exact.insert(
            "netting_can_commit",
            status.health["components"]["netting"]["details"]["can_commit"].as_bool().map_or(0, u64::from),
        );
        if let Some(lease) = &status.lease {
            exact.insert("issuance_issuer", lease.role.is_issuer().into());
            exact.insert("issuance_tip_window", lease.tip.map_or(0, |tip| tip.0));
            exact.insert("issuance_epoch", lease.lease.as_ref().map_or(0, |lease| lease.epoch.0));
        }
        if let Some((name, right)) = exact.into_iter().find(|(name, right)| read(name) != *right) {
            return wrong(name, right.to_string());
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
            if let Some(name) = names.iter().find(|name| read(name) < least) {
                return wrong(name, format!("at least {least}"));
            }
        }
        Ok(())
    }
}
