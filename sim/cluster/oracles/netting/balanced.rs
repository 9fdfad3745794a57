//! Every posting balances, and with it the ledger.

use std::collections::BTreeMap;

use firedrill_core::netting::store::memory::LedgerState;

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::posting;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct Balanced;

impl Auditor for Balanced {
    const RULE: Rule = Rule {
        name: "balanced",
        invariant: "the legs of every posting add up to 0 in each currency, and so do all accounts",
        why: "Money that appears from nowhere, or disappears, is found months later by an auditor, and nobody can \
         say which posting caused it.",
        source: "src/core/spec/netting.md, Invariants",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let Some((id, _, legs)) = posting(transaction) else { return Ok(()) };
        let mut sums = BTreeMap::new();
        for leg in legs {
            *sums.entry(&leg.currency).or_insert(0_i128) += i128::from(leg.minor);
        }
        match sums.into_iter().find(|(_, sum)| *sum != 0) {
            None => Ok(()),
            Some((currency, sum)) => Err(Broken::new(
                asker(tracker, transaction),
                format!("posting {id} is in the ledger"),
                format!("its legs in {currency} add up to {sum}"),
            )),
        }
    }

    fn at_end(&mut self, _tracker: &MoneyTracker, _world: &World, store: &LedgerState) -> Verdict {
        let mut sums = BTreeMap::new();
        for (currency, balance) in store.balances.values().flatten() {
            *sums.entry(currency).or_insert(0_i128) += i128::from(balance.minor);
        }
        match sums.into_iter().find(|(_, sum)| *sum != 0) {
            None => Ok(()),
            Some((currency, sum)) => Err(Broken::new(
                Vec::new(),
                format!("all accounts in {currency} add up to {sum}"),
                "money is neither created nor destroyed".to_owned(),
            )),
        }
    }
}
