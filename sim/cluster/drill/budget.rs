//! How many inputs a run may handle before it counts as one that never ends.

use std::time::Duration;

use firedrill_core::time::micros;

use crate::scenario::Scenario;

/// A run that needs this many times the expected inputs, or the bytes that cost as much, is cut short. Nudges, replays
/// and floods may turn one input into dozens, and a frame of the largest size counts as a hundred.
const INPUTS_BEYOND_EXPECTED: u64 = 1_000;

/// What one call of a client may cost: the call, the answers of the store, a wake-up, and its share of a settlement.
const INPUTS_PER_CALL: u64 = 10;

/// The inputs that the drill's own clients may cause. They repeat a payment twice a second throughout an outage, which is no fault
/// of the nodes.
pub(crate) const fn inputs_for_calls(calls: u64) -> u64 {
    calls.saturating_mul(INPUTS_PER_CALL)
}

/// After so many inputs, a run of this drill counts as one that never ends.
pub(crate) fn inputs_max(scenario: &Scenario) -> u64 {
    expected_inputs(scenario, scenario.time_limit).saturating_mul(INPUTS_BEYOND_EXPECTED)
}

/// The approximate number of inputs in `span`: a wake-up and a frame for each peer in each push interval, and what the steps
/// themselves bring: the movements of batches, and the connections of floods.
pub(crate) fn expected_inputs(scenario: &Scenario, span: Duration) -> u64 {
    let hosts = scenario.hosts.len() as u64;
    let rounds = |host: &crate::scenario::model::Host| {
        let push_us = host.config.push_interval_ms.saturating_mul(1_000).max(1);
        micros(span) / push_us
    };
    let rounds: u64 = scenario.hosts.iter().map(rounds).sum();

    let calls = scenario.steps.iter().map(|step| &step.action).filter(|action| action.is("call"));
    let movements: u64 = calls.filter_map(|call| call.args.count("count")).sum();
    let connections: u64 =
        scenario.steps.iter().filter_map(|step| step.action.args.count("connections")).sum();
    (rounds * hosts + movements + connections).max(100)
}
