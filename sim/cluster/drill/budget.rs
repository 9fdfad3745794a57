//! How many inputs a run may handle before it counts as one that never ends.

use crate::scenario::Scenario;

/// A run that needs this many times the expected inputs, or the bytes that cost as much, is cut short. Nudges, replays
/// and floods may turn one input into dozens, and a frame of the largest size counts as a hundred.
const INPUTS_BEYOND_EXPECTED: u64 = 1_000;

/// After so many inputs, a run of this drill counts as one that never ends.
pub(crate) fn inputs_max(scenario: &Scenario) -> u64 {
    expected_inputs(scenario).saturating_mul(INPUTS_BEYOND_EXPECTED)
}

/// Inputs that the pushes of a drill alone make, roughly: one wake and one frame a peer in each push interval.
pub(crate) fn expected_inputs(scenario: &Scenario) -> u64 {
    let hosts = scenario.hosts.len() as u64;
    let rounds = |host: &crate::scenario::model::Host| {
        let push_us = host.config.push_interval_ms.saturating_mul(1_000).max(1);
        u64::try_from(scenario.time_limit.as_micros()).unwrap_or(u64::MAX) / push_us
    };
    let rounds: u64 = scenario.hosts.iter().map(rounds).sum();
    (rounds * hosts).max(100)
}
