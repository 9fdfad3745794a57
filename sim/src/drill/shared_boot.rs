//! Neighbouring seeds of a drill of programs may run alike at first, so that a campaign boots once for all of them.

use std::time::Duration;

use crate::file::{Value, values};
use crate::scenario::Scenario;

/// The key of `[config]` that says how long neighbouring seeds run alike.
pub(crate) const SHARED_BOOT: &str = "shared_boot";
/// How many do. Programs seed their generators at boot, so a campaign needs many boots too.
pub(crate) const SEEDS_A_BOOT: u64 = 8;

/// Up to when a drill of programs runs as the first seed of its group.
pub(crate) fn shared_boot(scenario: &Scenario) -> Option<Duration> {
    let Value::Text(text) = &scenario.config.get(SHARED_BOOT)?.node.value else { return None };
    Some(values::duration(text).ok()?.min(scenario.time_limit)).filter(|until| !until.is_zero())
}
