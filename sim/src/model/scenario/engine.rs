//! The two engines of state machines.

use crate::model::file::{Key, Kind, key};

const NAMES: &[&str] = &["event", "turmoil"];

pub(super) const ENGINE: Key = key(
    "engine",
    Kind::choice(NAMES),
    "The only engine that plays this file, unless `--engine` names the other. \"turmoil\" runs the production driver too [default: \
     \"event\" for `run`; both for `fuzz` and `cargo test`, if the system has `turmoil`].",
);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EngineKind {
    /// The discrete-event simulator, which calls machines directly.
    Event,
    /// The production driver on turmoil.
    Turmoil,
}

impl EngineKind {
    /// In the order of their names in the key.
    pub(crate) const ALL: [Self; 2] = [Self::Event, Self::Turmoil];

    pub(crate) const fn name(self) -> &'static str {
        NAMES[self as usize]
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|engine| engine.name() == name)
    }

    /// The flag that chooses it, after a space.
    pub(crate) fn flag(self) -> String {
        format!(" --engine {}", self.name())
    }
}
