//! The numbers of the netting in the text format of the metrics. Every series exists at 0 from boot.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use firedrill_core::service::Service;

use super::meter::{ACCEPTED, BUCKETS_MS, Counts, KINDS, Meter, Operation};
use crate::node::exposition::head;
use crate::node::readiness::NettingHealth;

/// Possible outcomes of a call besides [`ACCEPTED`]; a node without netting has no such numbers.
const CODES: [&str; 15] = [
    "CHAIN.BROKEN",
    "FUNDS.PENDING",
    "INSUFFICIENT_FUNDS",
    "LEDGER.ALTERED",
    "LEDGER.OVERFLOW",
    "LEDGER.UNBALANCED",
    "NODE.DEPARTED",
    "OP.CONFLICT",
    "OP.MALFORMED",
    "SESSION.MISROUTED",
    "SESSION.SETTLED",
    "SESSION.UNKNOWN",
    "STORE.CONFUSED",
    "STORE.LOST",
    "STORE.UNAVAILABLE",
];
/// Those of them that end a settle.
const ENDS: [&str; 7] = [
    "CHAIN.BROKEN",
    "LEDGER.ALTERED",
    "LEDGER.OVERFLOW",
    "SESSION.UNKNOWN",
    "STORE.CONFUSED",
    "STORE.LOST",
    "STORE.UNAVAILABLE",
];

impl Meter {
    /// Every series.
    pub(crate) fn render(&self, service: Service) -> String {
        let counts = self.look().clone();
        let mut text = String::new();
        counts.calls(&mut text);
        counts.forwards(&mut text);
        counts.requests(&mut text);
        counts.sessions(&mut text);
        counts.sweeps(&mut text);
        counts.archive(&mut text);
        counts.takeover(&mut text);
        gauge(
            &mut text,
            "takeover_evicted",
            "Whether an operator has evicted this node.",
            service.is_evicted.into(),
        );
        let NettingHealth { store_up, can_commit, frozen_accounts, ledger_missing, .. } =
            self.readiness.health(service);
        gauge(&mut text, "store_up", "Whether the ledger answered its last probe.", store_up.into());
        gauge(&mut text, "can_commit", "Whether this node can commit payments.", can_commit.into());
        let help = "Accounts that were altered in the database, and are refused.";
        gauge(&mut text, "frozen_accounts", help, frozen_accounts as u64);
        let help = "Whether the ledger was found empty, where there had been money.";
        gauge(&mut text, "ledger_missing", help, ledger_missing.into());
        text
    }
}

// Writing to a String cannot fail.
impl Counts {
    fn calls(&self, text: &mut String) {
        let name = "firedrill_netting_calls_total";
        head(text, name, "counter", "Calls, by their result: accepted, or the code of the refusal.");
        let outcomes = || std::iter::once(ACCEPTED).chain(CODES);
        let zeros = Operation::EXPORTED
            .into_iter()
            .flat_map(|operation| outcomes().map(move |outcome| ((operation.name(), outcome), 0)));
        let mut calls: BTreeMap<_, _> = zeros.collect();
        calls.extend(&self.calls);
        for ((operation, outcome), count) in calls {
            let _ = writeln!(text, "{name}{{operation=\"{operation}\",outcome=\"{outcome}\"}} {count}");
        }
    }

    fn forwards(&self, text: &mut String) {
        let name = "firedrill_netting_forwards_total";
        head(text, name, "counter", "Requests for the owner of their scope, by whether it answered.");
        for (outcome, count) in ["answered", "not_sent", "unknown"].into_iter().zip(self.forwarded) {
            let _ = writeln!(text, "{name}{{outcome=\"{outcome}\"}} {count}");
        }
    }

    fn requests(&self, text: &mut String) {
        let name = "firedrill_netting_store_requests_total";
        head(text, name, "counter", "Requests to the store, by whether it answered.");
        for (kind, counts) in KINDS.into_iter().zip(&self.store) {
            for (outcome, count) in [("answered", counts.answered), ("unavailable", counts.unavailable)] {
                let _ = writeln!(text, "{name}{{request=\"{kind}\",outcome=\"{outcome}\"}} {count}");
            }
        }
        let name = "firedrill_netting_store_request_seconds";
        head(text, name, "histogram", "How long the store took to answer a request.");
        for (kind, counts) in KINDS.into_iter().zip(&self.store) {
            let mut within = 0;
            for (bound, count) in BUCKETS_MS.into_iter().zip(counts.within) {
                within += count;
                let (whole, rest) = (bound / 1000, bound % 1000);
                let _ =
                    writeln!(text, "{name}_bucket{{request=\"{kind}\",le=\"{whole}.{rest:03}\"}} {within}");
            }
            let all = counts.answered + counts.unavailable;
            let _ = writeln!(text, "{name}_bucket{{request=\"{kind}\",le=\"+Inf\"}} {all}");
            let _ = writeln!(text, "{name}_sum{{request=\"{kind}\"}} {}", counts.took.as_secs_f64());
            let _ = writeln!(text, "{name}_count{{request=\"{kind}\"}} {all}");
        }
    }

    fn sessions(&self, text: &mut String) {
        counter(text, "sessions_opened", "Sessions that this node opened.", self.opened);
        let name = "firedrill_netting_sessions_settled_total";
        head(text, name, "counter", "Sessions that this node settled, whichever node wrote them, by how.");
        for (mode, count) in ["netted", "replayed"].into_iter().zip(self.settled) {
            let _ = writeln!(text, "{name}{{mode=\"{mode}\"}} {count}");
        }
        let name = "firedrill_netting_settles_failed_total";
        head(text, name, "counter", "Settles that ended early, by the code of the reason.");
        let mut ends: BTreeMap<_, _> = ENDS.into_iter().map(|code| (code, 0)).collect();
        ends.extend(&self.not_settled);
        for (code, count) in ends {
            let _ = writeln!(text, "{name}{{code=\"{code}\"}} {count}");
        }
        let name = "firedrill_netting_movements_total";
        head(text, name, "counter", "Movements of the sessions that this node settled, by final result.");
        for (result, count) in [("posted", self.posted), ("rejected", self.rejected)] {
            let _ = writeln!(text, "{name}{{result=\"{result}\"}} {count}");
        }
        let name = "firedrill_netting_sessions_unsettled";
        head(text, name, "gauge", "Sessions of this boot that are not settled yet.");
        let _ = writeln!(text, "{name} {}", self.unsettled.len());
        let name = "firedrill_netting_altered_rows";
        head(text, name, "gauge", "Rows that were altered behind the ledger's back, by the last inspection.");
        let _ = writeln!(text, "{name} {}", self.altered);
    }

    fn sweeps(&self, text: &mut String) {
        counter(text, "sweeps", "Sweeps that ended.", self.sweeps);
        let name = "firedrill_netting_orphans";
        head(text, name, "gauge", "Orphans that the last sweep of this node found.");
        let _ = writeln!(text, "{name} {}", self.orphans);
        counter(text, "orphans_settled", "Orphans that sweeps settled.", self.orphans_settled);
        counter(text, "orphans_failed", "Orphans that sweeps could not settle.", self.orphans_failed);
    }

    fn takeover(&self, text: &mut String) {
        let takeover = self.takeover.clone().unwrap_or_default();

        let help = "The version of the shared node list; 0 while take-over is not active.";
        gauge(text, "takeover_version", help, takeover.version.unwrap_or(0));
        gauge(text, "takeover_nodes", "Nodes in the shared node list.", takeover.nodes.len() as u64);
        let help = "Configured nodes that prevent take-over, because they have not enabled it.";
        gauge(text, "takeover_waiting_for", help, takeover.waiting_for.len() as u64);
        let help = "Running peers that this node cannot reach, or that cannot reach it.";
        gauge(text, "takeover_unreachable", help, takeover.unreachable.len() as u64);
    }

    fn archive(&self, text: &mut String) {
        let archive = &self.archive;
        let name = "firedrill_netting_archive_records_total";
        head(text, name, "counter", "Records that left the database, by whether they are in a file.");
        for (outcome, count) in [("archived", archive.archived_records), ("deleted", archive.deleted_records)]
        {
            let _ = writeln!(text, "{name}{{outcome=\"{outcome}\"}} {count}");
        }
        counter(text, "archive_files", "Archive files that this node finished.", archive.files);
        counter(text, "archive_failures", "Passes of the archive that failed.", archive.failures);
        let help = "Whether the last pass of the archive failed.";
        gauge(text, "archive_failing", help, archive.unable.is_some().into());
        let seconds = archive.last_success_ms.map_or(0, |ms| u64::try_from(ms / 1000).unwrap_or(0));
        let help = "When a pass of the archive last succeeded, also with nothing to do.";
        gauge(text, "archive_last_success_timestamp_seconds", help, seconds);
    }
}

fn gauge(text: &mut String, name: &str, help: &str, value: u64) {
    let name = format!("firedrill_netting_{name}");
    head(text, &name, "gauge", help);
    let _ = writeln!(text, "{name} {value}");
}

fn counter(text: &mut String, name: &str, help: &str, value: u64) {
    let name = format!("firedrill_netting_{name}_total");
    head(text, &name, "counter", help);
    let _ = writeln!(text, "{name} {value}");
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use firedrill_core::service::{Condition, Standing, judge};

    use super::*;

    fn render(meter: &Meter) -> String {
        let condition = Condition { ledger: meter.readiness.ledger(), ..Condition::SOUND };
        meter.render(judge(condition, Standing::default()))
    }

    #[test]
    fn every_series_is_there_at_0_from_boot_once_under_one_head() {
        let text = render(&Meter::default());
        let mut heads = BTreeSet::new();
        let mut series = BTreeSet::new();
        for line in text.lines() {
            if let Some(head) = line.strip_prefix("# TYPE ") {
                assert!(heads.insert(head.split(' ').next().unwrap().to_owned()), "{head}");
            } else if !line.starts_with('#') {
                let (name, value) = line.rsplit_once(' ').unwrap();
                assert_eq!(value, "0", "{line}");
                assert!(series.insert(name.to_owned()), "{line}");
            }
        }
        assert!(series.contains("firedrill_netting_calls_total{operation=\"record\",outcome=\"accepted\"}"));
        assert_eq!(heads.len(), 28, "{heads:?}");
    }

    #[test]
    fn what_took_long_is_in_the_buckets_above_it_alone() {
        let meter = Meter::default();
        meter.look().store[1].answered = 2;
        meter.look().store[1].within[0] = 1;
        meter.look().store[1].within[2] = 1;
        meter.look().store[1].took = Duration::from_millis(15);
        let text = render(&meter);
        let of = |bound: &str| {
            let name = format!(
                "firedrill_netting_store_request_seconds_bucket{{request=\"accept\",le=\"{bound}\"}} "
            );
            text.lines().find_map(|line| line.strip_prefix(&name)).unwrap().to_owned()
        };
        assert_eq!(["0.001", "0.005", "0.020", "10.000", "+Inf"].map(of), ["1", "1", "2", "2", "2"]);
        assert!(text.contains("firedrill_netting_store_request_seconds_sum{request=\"accept\"} 0.015\n"));
    }
}
