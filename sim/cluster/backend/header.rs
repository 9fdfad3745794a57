//! The header of a run: what is about to happen, with all values resolved.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill::results::Fact;
use firedrill::terminal::setting::{network, nodes, some_of};
use firedrill::terminal::style::{plural, span};
use firedrill_core::config::{ClusterConfig, Fencing, IssuanceConfig};
use firedrill_core::issuance::window::Z;

use crate::drill::{EngineLabel, RecordedRun};
use crate::sabotage::Sabotage;
use crate::scenario::Scenario;
use crate::scenario::model::Work;

pub(super) fn lines(scenario: &Scenario, sabotage: Option<&Sabotage>, run: &RecordedRun) -> Vec<Fact> {
    let hosts: Vec<String> = scenario.hosts.iter().map(|host| host.name.clone()).collect();
    let mut lines = vec![
        ("seed", run.record.seed.to_string()),
        ("engine", engine(run.label)),
        ("nodes", nodes(&hosts)),
        ("timers", timers(scenario)),
    ];
    lines.extend(
        scenario
            .hosts
            .iter()
            .find_map(|host| host.issuance.as_ref())
            .map(|config| ("issuance", issuance(config))),
    );
    lines.push(("network", network(&scenario.net)));
    lines.extend(workloads(scenario).into_iter().map(|workload| ("workload", workload)));
    lines.push(("faults end", format!("at {}", span(scenario.time_limit))));
    lines.extend(
        scenario.oracles_off.iter().map(|(oracle, reason)| ("oracle off", format!("{oracle}: {reason}"))),
    );
    lines.extend(sabotage.map(|row| ("guard off", format!("{} (sabotage): {}", row.guard, row.without))));
    lines
}

fn engine(label: EngineLabel) -> String {
    let mut text = label.engine.to_owned();
    if let Some(wire) = label.wire {
        text.push_str(&format!(", {wire} wire"));
    }
    if let Some(tick_ms) = label.tick_ms {
        text.push_str(&format!(", {tick_ms} ms ticks"));
    }
    text
}

/// One line for all counters with the same increments, and one for each client that moves money.
fn workloads(scenario: &Scenario) -> Vec<String> {
    let (mut alike, mut moves) = (BTreeMap::<_, Vec<String>>::new(), Vec::new());
    for load in &scenario.workloads {
        match &load.work {
            Work::Increment { counter, counters, by, .. } => {
                let many = if *counters > 1 { format!("-0 … -{}", counters - 1) } else { String::new() };
                alike.entry((load.every, *by)).or_default().push(format!("{counter}{many}"));
            }
            Work::Transfer(spec) => {
                let (wallets, scopes) =
                    (plural(spec.wallets.into(), "wallet"), plural(spec.scopes.into(), "scope"));
                moves.push(format!("transfers between {wallets} in {scopes}, every {}", span(load.every)));
            }
        }
    }
    let lines = alike.into_iter().map(|((every, by), counters)| {
        let each = if counters.len() > 1 {
            format!("{}: ", plural(counters.len(), "counter"))
        } else {
            String::new()
        };
        format!("{each}{} +{by} every {}", some_of(&counters), span(every))
    });
    lines.chain(moves).collect()
}

fn timers(scenario: &Scenario) -> String {
    let range = |pick: fn(&ClusterConfig) -> u64| {
        let all = || scenario.hosts.iter().map(|host| Duration::from_millis(pick(&host.config)));
        let (least, most) = (all().min().unwrap_or_default(), all().max().unwrap_or_default());
        if least == most { span(least) } else { format!("{} to {}", span(least), span(most)) }
    };
    format!(
        "push {}, suspicion {}",
        range(|config| config.push_interval_ms),
        range(|config| config.suspicion_timeout_ms)
    )
}

/// Who issues, and the times that decide when another node takes over.
fn issuance(config: &IssuanceConfig) -> String {
    let ticks = |z: Z| span(z.duration());
    let failover = match (config.failover, config.fencing) {
        (true, Fencing::Majority) => "with fenced failover",
        (true, Fencing::None) => "with failover",
        (false, _) => "without failover",
    };
    format!(
        "issuer {} {failover}, pull {}, silence {}, check {}",
        config.issuer,
        ticks(config.pull_z),
        ticks(config.silence_z),
        ticks(config.check_z)
    )
}
