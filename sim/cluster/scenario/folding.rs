//! When a simulated node folds the counts of its earlier boots: `folds` in `[nodes]`.
//!
//! Spec: docs/cluster/gossip.md, Peers that do not fold.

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
