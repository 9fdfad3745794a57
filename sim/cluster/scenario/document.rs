//! Everything that a scenario file says: the drill, and how the command plays and fuzzes it.

use firedrill::file::{Fields, Problems};
use firedrill::scenario::{Demands, FuzzOptions};

use super::engines::EngineKind;
use super::model::Scenario;

/// The tick of campaigns, and so the longest that the oracles are tested with.
const TICK_MS_MAX: u64 = 10;

/// A checked scenario file.
#[derive(Debug, Clone)]
pub(crate) struct Document {
    pub(crate) scenario: Scenario,
    pub(crate) engine: Option<NamedEngine>,
    pub(crate) fuzz: FuzzOptions,
    pub(crate) demands: Demands,
}

/// The keys `engine` and `tick`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NamedEngine {
    pub(crate) kind: EngineKind,
    pub(crate) tick_ms: Option<u64>,
}

impl NamedEngine {
    pub(super) fn read(top: &Fields<'_>, problems: &mut Problems) -> Option<Self> {
        let kind =
            top.choice("engine", problems).map(|index| [EngineKind::Event, EngineKind::Turmoil][index]);
        let tick = top.period("tick", problems);
        let tick_ms = (1..=TICK_MS_MAX).find(|ms| tick == Some(std::time::Duration::from_millis(*ms)));

        if let Some(entry) = top.entry("tick").filter(|_| tick.is_some()) {
            if kind != Some(EngineKind::Turmoil) {
                problems
                    .add(entry.key_span, "`tick` is a setting of turmoil", "the event engine has no ticks")
                    .help("add engine = \"turmoil\", or remove `tick`");
            } else if tick_ms.is_none() {
                let message =
                    format!("`tick` must be a whole number of milliseconds from 1 to {TICK_MS_MAX}");
                problems.add(entry.node.span, message, "here").help("write tick = \"1ms\", or remove it");
            }
        }

        Some(Self { kind: kind?, tick_ms })
    }
}
