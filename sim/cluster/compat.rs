//! Converts between [`Folding`] and its released form, the member fact `simulated.folds`.
//!
//! Released code builds a `Host` field by field and passes it to an engine, so that type can neither grow nor lose this meaning of
//! the fact. The fact is also gossiped, which makes its length a part of every digest.

use firedrill_core::config::ClusterConfig;
use firedrill_core::facts::{Facts, FactsTooLong};

use crate::scenario::Folding;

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
