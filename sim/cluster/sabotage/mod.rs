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
    use std::path::Path;

    use firedrill_core::netting::store::{Answer, Request};

    use super::*;
    use crate::drill::{self, RunOptions};
    use crate::oracles::RULES;
    use crate::scenario::engines::EngineKind;
    use crate::scenario::{LoadOptions, Scenario};

    #[tier::ci]
    #[test]
    fn a_ledger_that_is_never_credited_fails_the_drill() {
        static DROPS_CREDITS: Sabotage = Sabotage {
            store: Store {
                handle: |ledger, now, request| {
                    let is_credit = matches!(request, Request::Credit { .. });
                    if is_credit { Answer::Credited { minor: 0 } } else { ledger.handle(now, request) }
                },
                ..Store::CONTRACT
            },
            ..Sabotage::of("all")
        };
        let text = "name = 'credits'\ntime_limit = '300s'\nnodes.names = ['a']\nconfig.issuance.issuer = 'a'\n\
                    config.netting.credit = { account = 'wallet:0', currency = 'EUR' }";
        let options = LoadOptions::for_engine(EngineKind::Event);
        let scenario =
            Scenario::parse(text, Path::new("credits.toml"), &|_| unreachable!(), options).unwrap();

        let broken_rule = |sabotage| {
            let outcome = drill::run(&scenario, &RunOptions { sabotage, ..RunOptions::default() }).unwrap();
            outcome.violation.map(|violation| violation.oracle)
        };
        assert_eq!(broken_rule(None), None);
        assert_eq!(broken_rule(Some(&DROPS_CREDITS)), Some("sessions_settle"));
    }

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
