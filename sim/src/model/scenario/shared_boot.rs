//! Neighbouring seeds of a drill of programs may run alike at first, so that a campaign boots once for all of them.

use std::time::Duration;

use super::DrillSpec;
use crate::model::file::{Key, Kind, Value, key, values};

pub(super) const SHARED_UNTIL: Key = key(
    "shared_until",
    Kind::DURATION,
    "Written by `fuzz`. All seeds give the same run up to this time, so the drills of an aged system continue from one snapshot.",
);

/// The key of `[config]` that says how long neighbouring seeds run alike.
pub(crate) const SHARED_BOOT: &str = "shared_boot";
/// How many do. Programs seed their generators at boot, so a campaign needs many boots too.
pub(crate) const SEEDS_A_BOOT: u64 = 8;
/// How many seeds share the set-up of a stack, which costs as much as several drills, and has no faults.
pub(crate) const SEEDS_A_SETUP: u64 = 1000;

/// Up to when a drill of programs runs as the first seed of its group.
pub(crate) fn shared_boot(scenario: &DrillSpec) -> Option<Duration> {
    let Value::Text(text) = &scenario.config.get(SHARED_BOOT)?.node.value else { return None };
    Some(values::duration(text).ok()?.min(scenario.time_limit))
        .filter(|until| !until.is_zero() && !scenario.has_setup())
}

/// Up to when a drill of programs runs as another seed, and which that is.
pub(crate) fn shared_luck(scenario: &DrillSpec, seed: u64) -> Option<(Duration, u64)> {
    if let Some(until) = scenario.shared_until {
        return Some((until.min(scenario.time_limit), 0));
    }
    if scenario.has_setup() {
        return Some((Duration::ZERO, seed - seed % SEEDS_A_SETUP));
    }
    shared_boot(scenario).map(|until| (until, seed - seed % SEEDS_A_BOOT))
}
