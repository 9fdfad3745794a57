//! Hosts that run a node which does not fold (0.1.0, or a service on `autumn-web`), or one that folds after every restart.
//!
//! A scenario says so with a fact of the host, since released types have no room for another setting.
//!
//! Spec: docs/cluster/gossip.md, Peers that do not fold.

use std::collections::BTreeMap;

use firedrill_core::config::ClusterConfig;
use firedrill_core::facts::Facts;

/// The name of the fact.
const FACT: &str = "simulated.folds";
/// No boot of the host folds.
pub(crate) const NEVER: &str = "never";
/// Its first boot does not: a restart is its upgrade.
pub(crate) const AFTER_RESTART: &str = "after_restart";
/// Every boot folds as if its document were short of room, as 0.1.1 and 0.1.2 do.
pub(crate) const ALWAYS: &str = "always";

/// Whether a host with these facts folds without waiting until the document needs the room.
pub(crate) fn always_folds(facts: &Facts) -> bool {
    facts.get(FACT).is_some_and(|when| when == ALWAYS)
}

/// Whether this boot of a host, counted from 0, does not fold.
pub(crate) fn is_legacy(config: &ClusterConfig, boot: u32) -> bool {
    config.facts.get(FACT).is_some_and(|when| when == NEVER || (when == AFTER_RESTART && boot == 0))
}

/// The facts of a host that folds only then.
pub(crate) fn facts(when: &str) -> Facts {
    Facts::new(BTreeMap::from([(FACT.to_owned(), when.to_owned())])).unwrap_or_default()
}
