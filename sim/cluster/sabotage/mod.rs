//! Sabotages: what nodes do without a rule that protects them, the drill that shows it, and the oracles that notice.
//!
//! Such a rule is a *guard*. A sabotage has the guard's name, and replaces its decision with another one. It is one
//! entry in a table here, and nothing else: the protocol knows about none. `tests/teeth.rs` checks that each oracle
//! that an entry names fires in a whole drill with every other oracle turned off. If no oracle misses a guard, the
//! entry says why.

mod callers;
mod fencing;
mod folds;
mod frames;
mod gossip;
mod issuance;
mod ledger;
mod links;
mod netting;
mod takeover;

use firedrill_core::id::NodeId;
use firedrill_core::issuance::machine::Recovered;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::rules::Rules;
use firedrill_core::time::WallTime;

use crate::scenario::Scenario;

pub(crate) use self::takeover::RosterRules;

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
    const fn of(profile: &'static str) -> Self {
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
const fn shown_in(scenario: &'static str) -> Option<Shown> {
    Some(Shown { scenario, on_bytes: false })
}

/// In a drill on the full wire.
const fn shown_on_bytes(scenario: &'static str) -> Option<Shown> {
    Some(Shown { scenario, on_bytes: true })
}

/// A node that there is not.
fn nobody() -> NodeId {
    NodeId::new("nobody").expect("a sound name")
}

const TABLES: [&[Sabotage]; 8] = [
    gossip::TABLE,
    folds::TABLE,
    links::TABLE,
    issuance::TABLE,
    fencing::TABLE,
    netting::TABLE,
    callers::TABLE,
    takeover::TABLE,
];

/// Every sabotage.
pub static SABOTAGE: &[Sabotage] = &{
    let mut rows = [Sabotage::of(""); rows()];
    let (mut filled, mut table) = (0, 0);
    while table < TABLES.len() {
        let mut row = 0;
        while row < TABLES[table].len() {
            rows[filled] = TABLES[table][row];
            (filled, row) = (filled + 1, row + 1);
        }
        table += 1;
    }
    rows
};

/// How many there are.
const fn rows() -> usize {
    let (mut rows, mut table) = (0, 0);
    while table < TABLES.len() {
        rows += TABLES[table].len();
        table += 1;
    }
    rows
}

/// The sabotage that turns this guard off.
pub fn find(guard: &str) -> Option<&'static Sabotage> {
    SABOTAGE.iter().find(|row| row.guard == guard)
}

/// The rules of a cluster, sabotaged or not.
pub fn rules_of(sabotage: Option<&'static Sabotage>) -> &'static Rules {
    sabotage.map_or(&Rules::PROTOCOL, |sabotage| &sabotage.rules)
}

/// What a node of a cluster finds on its disk, sabotaged or not.
pub fn found(sabotage: Option<&'static Sabotage>, recovered: Recovered) -> Recovered {
    match sabotage {
        Some(sabotage) => (sabotage.disk)(recovered),
        None => recovered,
    }
}

/// The store of a cluster, sabotaged or not.
pub fn store_of(sabotage: Option<&'static Sabotage>) -> Store {
    sabotage.map_or(Store::CONTRACT, |sabotage| sabotage.store)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::oracles::RULES;

    #[test]
    fn every_entry_has_a_name_of_its_own_names_oracles_that_exist_and_a_drill_or_says_why_it_names_none() {
        let names: BTreeSet<&str> = SABOTAGE.iter().map(|row| row.guard).collect();
        assert_eq!(names.len(), SABOTAGE.len());
        for row in SABOTAGE {
            assert_eq!(row.caught_by.is_empty(), row.uncaught.is_some(), "{}", row.guard);
            assert_eq!(row.shown.is_none(), row.uncaught.is_some(), "{}", row.guard);
            assert!(row.without.len() > 20 && !row.without.ends_with('.'), "{}", row.guard);
            assert!(row.drill.len() > 10, "{}", row.guard);
            for name in row.caught_by {
                assert!(RULES.iter().any(|rule| rule.name == *name), "{}: {name}", row.guard);
            }
        }
    }
}
