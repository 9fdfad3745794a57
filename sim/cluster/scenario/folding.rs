//! When a simulated node folds the counts of its earlier boots: `folds` in `[nodes]`.
//!
//! A host stores its setting in the member fact `simulated.folds`. Released code builds a `Host` field by field and passes it to an
//! engine, so that type can neither grow nor lose this meaning of the fact. The fact is also gossiped, which makes its length a part
//! of every digest.
//!
//! Spec: src/core/spec/gossip.md, Peers that do not fold.

use firedrill_core::config::ClusterConfig;
use firedrill_core::facts::{Facts, FactsTooLong};

/// When the node of a host folds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Folding {
    /// When its document needs the room, as this version does in production.
    #[default]
    WhenFull,
    /// Never, like 0.1.0 or a service on `autumn-web`.
    Never,
    /// Not during its first boot: the first restart is an upgrade.
    AfterRestart,
    /// After every restart, like 0.1.1 and 0.1.2.
    Always,
}

impl Folding {
    const ALL: [Self; 4] = [Self::WhenFull, Self::Never, Self::AfterRestart, Self::Always];
    /// The values of the key, in the order of the variants.
    pub(super) const NAMES: &[&str] = &["when_full", "never", "after_restart", "always"];

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|folding| folding.name() == name)
    }

    pub(crate) const fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// Whether this boot, counted from 0, does not fold at all.
    pub(crate) const fn is_off(self, boot: u32) -> bool {
        matches!((self, boot), (Self::Never, _) | (Self::AfterRestart, 0))
    }
}

const FACT: &str = "simulated.folds";

impl Folding {
    /// How a host with this configuration folds.
    pub(crate) fn of(config: &ClusterConfig) -> Self {
        config.facts.get(FACT).and_then(Self::named).unwrap_or_default()
    }

    /// Makes a host fold this way. Its other facts stay.
    pub(crate) fn apply(self, config: &mut ClusterConfig) -> Result<(), FactsTooLong> {
        if self == Self::of(config) {
            return Ok(());
        }

        let others = config.facts.iter().filter(|(name, _)| *name != FACT);
        let own = (self != Self::WhenFull).then(|| (FACT, self.name()));
        let facts = others.chain(own).map(|(name, value)| (name.to_owned(), value.to_owned()));
        config.facts = Facts::new(facts.collect())?;
        Ok(())
    }
}

/// The facts of a host, without the one that a file expresses with `folds`.
pub(crate) fn declared_facts(config: &ClusterConfig) -> Vec<(&str, &str)> {
    let has_key = Folding::of(config) != Folding::WhenFull;
    config.facts.iter().filter(|(name, _)| !has_key || *name != FACT).collect()
}
