//! Gives some drills of any profile unusual values: names that need escapes, and other rates and calendars.

use firedrill_core::id::{ClusterName, CounterName, NodeId};
use firedrill_core::issuance::decimal::Decimal;

use super::draw::Draw;
use crate::engine::WALL_AT_START;
use crate::scenario::hosts::list_nodes;
use crate::scenario::model::{Scenario, Work};

/// Names are compared by their first seven bytes, placed by their UTF-16 code units, and escaped twice in a frame.
const PREFIXES: [&str; 4] = ["node-0", "eu-west-1.node.", "nœud-𝄞-", "\"\\/\t\r\u{1}\u{8}\u{c} "];
/// The rate that profiles draw, in the units of a [`Decimal`].
pub(super) const USUAL_RATE: u128 = 999_999_999_999;
const RATES: [u128; 4] = [1, 1_000_000_000_000, 12_050_000_000_000, 1_234_567_890_123_456];

pub(super) fn vary(drill: &mut Scenario) {
    let mut draw = Draw::new(drill.seed, "unusual");
    if draw.one_in(6) {
        rename(drill, draw.pick(&PREFIXES));
    }

    let rate = if draw.one_in(3) { draw.pick(&RATES) } else { USUAL_RATE };
    // A clock that is set back by an hour then shows a time before the genesis.
    let age_ms = draw.between(600_000, 1_800_000);
    let genesis_ms = if draw.one_in(4) { WALL_AT_START.unix_ms().unsigned_abs() - age_ms } else { 0 };

    // A story that gives one host other settings keeps them.
    for config in drill.hosts.iter_mut().flat_map(|host| host.issuances_mut()) {
        if config.rate.units() == USUAL_RATE {
            config.rate = Decimal::from_units(rate);
        }
        if config.genesis_ms == 0 {
            config.genesis_ms = genesis_ms;
        }
    }
}

/// Prefixes every name, which keeps the order of the node ids.
fn rename(drill: &mut Scenario, prefix: &str) {
    let renamed = |id: &NodeId| NodeId::new(&format!("{prefix}{id}")).unwrap_or_else(|_| id.clone());

    for host in &mut drill.hosts {
        host.id = renamed(&host.id);
        host.config.node_id = Some(host.id.clone());
        if let Ok(name) = ClusterName::new(&format!("{prefix}{}", host.config.cluster_name)) {
            host.config.cluster_name = name;
        }

        for config in host.issuances_mut() {
            config.issuer = renamed(&config.issuer);
            config.eligible = config.eligible.iter().map(renamed).collect();
        }
    }
    list_nodes(&mut drill.hosts);

    // Stories with many counters depend on the size of their document.
    for workload in &mut drill.workloads {
        if let Work::Increment { counter, counters: 1, .. } = &mut workload.work
            && let Ok(name) = CounterName::new(&format!("{prefix}{counter}"))
        {
            *counter = name;
        }
    }
}
