//! The engine and the oracles that a scenario is checked against.

use super::engines::{EngineKind, Wire};

/// What a scenario is read for.
#[derive(Debug, Clone, Copy)]
pub struct LoadOptions {
    /// The engine that will run it; verbs it cannot do are refused.
    pub engine: EngineKind,
    /// The wire that was asked for, if any; `Fast` refuses what needs real bytes.
    pub wire: Option<Wire>,
    /// The oracles there are; empty when unknown, and then their names go unchecked.
    pub oracles: &'static [&'static str],
}

impl LoadOptions {
    /// For an engine, with the wire left open and the names of oracles unchecked.
    pub const fn for_engine(engine: EngineKind) -> Self {
        Self { engine, wire: None, oracles: &[] }
    }
}
