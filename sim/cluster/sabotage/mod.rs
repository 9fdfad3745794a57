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
mod row;
mod takeover;

use firedrill_core::issuance::machine::Recovered;
use firedrill_core::rules::Rules;

pub use self::row::{Sabotage, Shown, Store};
pub(crate) use self::takeover::RosterRules;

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
