//! An accepted movement is rejected later only if money left one of its wallets outside of netting, or did not come from
//! one that lacked it for that reason.

use std::collections::BTreeSet;

use firedrill_core::netting::movement::{Leg, Movement};
use firedrill_core::netting::names::Account;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Outcome, Post, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::{posting, transferred};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;

#[derive(Debug, Default)]
pub(super) struct RejectedForCause {
    /// Wallets that money left outside of netting, and those that were to get it from them.
    drained: BTreeSet<Account>,
}

impl Auditor for RejectedForCause {
    const RULE: Rule = Rule {
        name: "rejected_for_cause",
        invariant: "no accepted movement is refused later unless money left a wallet outside of netting",
        why: "A reservation is a promise that the money is there. If the movement can still be refused, nothing that \
         was accepted is certain.",
        source: "src/core/spec/netting.md, Invariants",
        liveness: false,
    };

    fn went_back(&mut self, _tracker: &MoneyTracker, store: &LedgerState) {
        self.drained = transferred(store).flat_map(drained).collect();
        // The rejections that the store still has were judged when they were made.
        let rejected =
            store.entries.values().filter(|entry| matches!(entry.outcome, Some(Outcome::Rejected(_))));
        self.drained.extend(rejected.flat_map(|entry| unpaid(&entry.movement)));
    }

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        if let (Request::Transfer(_), Some((_, _, legs))) = (transaction.request, posting(transaction)) {
            self.drained.extend(drained(legs));
        }
        let Answer::Post(Post::Refused) = transaction.answer else { return Ok(()) };
        let accounts: Vec<Account> = if let Request::PostChunk { legs, .. } = transaction.request {
            drained(legs).collect()
        } else if let Request::ReplayOne { session, seq } = transaction.request {
            let entry = transaction.store.entries.get(&(session.clone(), *seq));
            let debits = entry.into_iter().flat_map(|entry| entry.movement.wallet_debits());
            debits.map(|(account, _, _)| account.clone()).collect()
        } else {
            return Ok(());
        };
        if accounts.iter().any(|account| self.drained.contains(account)) {
            if let Request::ReplayOne { session, seq } = transaction.request
                && let Some(entry) = transaction.store.entries.get(&(session.clone(), *seq))
            {
                self.drained.extend(unpaid(&entry.movement));
            }
            return Ok(());
        }
        let names: Vec<&str> = accounts.iter().map(Account::as_str).collect();
        Err(Broken::new(
            asker(tracker, transaction),
            format!("{} is refused for lack of money", transaction.request.name()),
            format!(
                "what it takes from {} was reserved, and nothing left outside of netting",
                names.join(", ")
            ),
        ))
    }
}

/// The wallets that legs take from.
fn drained(legs: &[Leg]) -> impl Iterator<Item = Account> {
    let debits = legs.iter().filter(|leg| leg.minor < 0 && leg.account.is_wallet());
    debits.map(|leg| leg.account.clone())
}

/// The wallets that a rejected movement was to pay. They may have promised that money already.
fn unpaid(movement: &Movement) -> impl Iterator<Item = Account> {
    movement.wallet_legs().filter(|leg| leg.minor > 0).map(|leg| leg.account.clone())
}
