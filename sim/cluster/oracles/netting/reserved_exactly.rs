//! The reserved amount of a wallet is what unsettled sessions still need of its own money.
//!
//! A session pays with what it received before, so what counts is how far the running sum of its movements falls below
//! zero. What is in the ledger already has changed the balance, and is not needed again.

use std::collections::BTreeMap;

use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Currency, SessionId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Phase, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::{decided, is_fresh, posting};
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;
use crate::truth::world::World;

type Wallet = (Account, Currency);

/// What one session does to one wallet.
#[derive(Debug, Default, Clone, Copy)]
struct Sums {
    accepted: i64,
    /// The lowest that `accepted` ever was.
    lowest: i64,
    posted: i64,
}

impl Sums {
    fn needed(self) -> i64 {
        (self.posted - self.lowest).max(0)
    }
}

#[derive(Debug, Default)]
pub(super) struct ReservedExactly {
    sessions: BTreeMap<SessionId, BTreeMap<Wallet, Sums>>,
    needed: BTreeMap<Wallet, i64>,
}

impl ReservedExactly {
    fn change(&mut self, session: &SessionId, legs: &[Leg], change: fn(&mut Sums, i64)) -> Vec<Wallet> {
        let mut touched = Vec::new();
        for leg in legs.iter().filter(|leg| leg.account.is_wallet()) {
            let wallet = (leg.account.clone(), leg.currency.clone());
            let sums = self.sessions.entry(session.clone()).or_default().entry(wallet.clone()).or_default();
            let before = sums.needed();
            change(sums, leg.minor);
            *self.needed.entry(wallet.clone()).or_default() += sums.needed() - before;
            touched.push(wallet);
        }
        touched
    }

    fn accepts(&mut self, session: &SessionId, legs: &[Leg]) -> Vec<Wallet> {
        self.change(session, legs, |sums, minor| {
            sums.accepted += minor;
            sums.lowest = sums.lowest.min(sums.accepted);
        })
    }

    fn posts(&mut self, session: &SessionId, legs: &[Leg]) -> Vec<Wallet> {
        self.change(session, legs, |sums, minor| sums.posted += minor)
    }

    fn settles(&mut self, session: &SessionId) -> Vec<Wallet> {
        let sums = self.sessions.remove(session).unwrap_or_default();
        for (wallet, sums) in &sums {
            *self.needed.entry(wallet.clone()).or_default() -= sums.needed();
        }
        sums.into_keys().collect()
    }
}

impl Auditor for ReservedExactly {
    const RULE: Rule = Rule {
        name: "reserved_exactly",
        invariant: "a wallet's reservation equals what unsettled sessions still need from its balance",
        why: "If too little is reserved, the same money can be promised twice; if too much is, it is locked, for \
         ever unless something releases it.",
        source: "src/core/spec/netting.md, Invariants",
        liveness: false,
    };

    fn went_back(&mut self, tracker: &MoneyTracker, store: &LedgerState) {
        *self = Self::default();
        for (session, held) in tracker.sessions().filter(|(_, held)| held.phase != Phase::Settled) {
            for movement in &held.taken {
                self.accepts(session, movement.legs());
            }
            let is_its = |id: &str| {
                [format!("net_{session}_c"), format!("mv_{session}_")]
                    .iter()
                    .any(|start| id.starts_with(start))
            };
            for (_, legs) in store.postings.iter().filter(|(id, _)| is_its(id)) {
                self.posts(session, legs);
            }
        }
    }

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let mut touched = Vec::new();
        if let Some((session, decided)) = decided(transaction)
            && let Some(held) = tracker.session(session)
        {
            let mut held = held.clone();
            for (movement, verdict) in decided {
                if is_fresh(&held, session, verdict) {
                    held.taken.push(movement.clone());
                    touched.extend(self.accepts(session, movement.legs()));
                }
            }
        }
        if let Some((_, Some(session), legs)) = posting(transaction) {
            touched.extend(self.posts(session, legs));
        }
        match (transaction.request, transaction.answer) {
            (Request::Finish { session, .. }, Answer::Finished(_)) => touched.extend(self.settles(session)),
            (Request::Reconcile, Answer::Reconciled { .. }) => touched.extend(self.needed.keys().cloned()),
            _ => {}
        }
        for (account, currency) in touched {
            let exact = self.needed.get(&(account.clone(), currency.clone())).copied().unwrap_or(0);
            let kept = transaction.store.balances.get(&account).and_then(|all| all.get(&currency));
            let kept = kept.map_or(0, |balance| balance.reserved);
            if kept != exact {
                return Err(Broken::new(
                    asker(tracker, transaction),
                    format!("{kept} {currency} of {account} are reserved"),
                    format!("unsettled sessions need {exact}"),
                ));
            }
        }
        Ok(())
    }

    fn at_end(&mut self, tracker: &MoneyTracker, _world: &World, store: &LedgerState) -> Verdict {
        if tracker.sessions().any(|(_, held)| held.phase != Phase::Settled) {
            return Ok(());
        }
        for (account, balances) in &store.balances {
            for (currency, balance) in balances {
                if balance.reserved != 0 {
                    return Err(Broken::new(
                        Vec::new(),
                        format!("{} {currency} of {account} are reserved", balance.reserved),
                        "every session is settled".to_owned(),
                    ));
                }
            }
        }
        Ok(())
    }
}
