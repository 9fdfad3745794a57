//! One row of the table of sabotages.

use firedrill_core::id::NodeId;
use firedrill_core::issuance::machine::Recovered;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::rules::Rules;
use firedrill_core::time::WallTime;

use crate::scenario::Scenario;

/// A guard that is turned off: the consequences, and who notices.
#[derive(Debug, Clone, Copy)]
pub struct Sabotage {
    /// The name of the guard.
    pub guard: &'static str,
    /// The fuzzing profile whose drills can show it.
    pub profile: &'static str,
    /// What nodes do without it.
    pub without: &'static str,
    /// The shortest story in which it matters.
    pub drill: &'static str,
    /// The shipped drill with that story, if an oracle can notice that the guard is missing.
    pub shown: Option<Shown>,
    /// The oracles that fire there or in another shipped drill, each when it watches alone.
    pub caught_by: &'static [&'static str],
    /// Why none does, where none does: no drill reaches the guard, or the oracles have to allow for what its lack
    /// leads to.
    pub uncaught: Option<&'static str>,
    /// How nodes decide then.
    pub rules: Rules,
    /// What they find of their issuance on disk then, as they start.
    pub disk: fn(Recovered) -> Recovered,
    /// What the store of the netting does then.
    pub store: Store,
}

/// Where the lack of a guard shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shown {
    /// The drill, by its name.
    pub scenario: &'static str,
    /// It shows on the full wire only, though the drill would do without bytes.
    pub on_bytes: bool,
}

/// What the store of the netting does.
#[derive(Debug, Clone, Copy)]
pub struct Store {
    /// Carries a request out.
    pub handle: fn(&mut LedgerState, WallTime, &Request) -> Answer,
    /// Fails in the middle of one.
    pub fail: fn(&mut LedgerState, WallTime, &Request),
}

impl Store {
    /// What the contract says: a request that fails leaves nothing behind.
    pub const CONTRACT: Self = Self { handle: LedgerState::handle, fail: |_, _, _| {} };
}

impl Sabotage {
    /// None yet; for the entries of a profile to begin with.
    pub(super) const fn of(profile: &'static str) -> Self {
        Self {
            guard: "",
            profile,
            without: "",
            drill: "",
            shown: None,
            caught_by: &[],
            uncaught: None,
            rules: Rules::PROTOCOL,
            disk: |found| found,
            store: Store::CONTRACT,
        }
    }

    /// Whether a host of the scenario takes part in what the guard protects.
    pub fn can_matter(&self, scenario: &Scenario) -> bool {
        match self.profile {
            "issuance" | "fencing" => scenario.hosts.iter().any(|host| host.issuance.is_some()),
            "netting" | "all" => scenario.hosts.iter().any(|host| host.netting.is_some()),
            "takeover" => scenario.steps.iter().any(|step| step.action.is("takeover")),
            _ => true,
        }
    }
}

/// In a drill on whatever wire it needs.
pub(super) const fn shown_in(scenario: &'static str) -> Option<Shown> {
    Some(Shown { scenario, on_bytes: false })
}

/// In a drill on the full wire.
pub(super) const fn shown_on_bytes(scenario: &'static str) -> Option<Shown> {
    Some(Shown { scenario, on_bytes: true })
}

/// A node that there is not.
pub(super) fn nobody() -> NodeId {
    NodeId::new("nobody").expect("a sound name")
}
