//! No wallet is ever below zero.

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::posting;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct Covered;

impl Auditor for Covered {
    const RULE: Rule = Rule {
        name: "covered",
        invariant: "no posting leaves a wallet below 0",
        why: "A wallet below zero has spent money that it never had, and somebody else already has that money.",
        source: "src/core/spec/netting.md, Invariants",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let Some((id, _, legs)) = posting(transaction) else { return Ok(()) };
        for leg in legs.iter().filter(|leg| leg.account.is_wallet()) {
            let balance = transaction.store.balances.get(&leg.account).and_then(|all| all.get(&leg.currency));
            let Some(minor) = balance.map(|balance| balance.minor).filter(|minor| *minor < 0) else {
                continue;
            };
            return Err(Broken::new(
                asker(tracker, transaction),
                format!("posting {id} is in the ledger"),
                format!("{} has {minor} {} after it", leg.account, leg.currency),
            ));
        }
        Ok(())
    }
}
