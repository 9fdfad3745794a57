//! An accepted movement stays in the journal, has one final result, and is in the ledger once if it was posted.

use std::collections::BTreeMap;

use firedrill_core::netting::movement::Leg;
use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Outcome, Phase, Request};

use super::MoneyTracker;
use super::auditor::{Auditor, Verdict, asker};
use super::tracker::transferred;
use crate::engine::Transaction;
use crate::oracles::rule::Rule;
use crate::truth::broken::Broken;
use crate::truth::world::World;

#[derive(Debug, Default)]
pub(super) struct AcceptedKept;

impl Auditor for AcceptedKept {
    const RULE: Rule = Rule {
        name: "accepted_kept",
        invariant: "every accepted movement is in its journal, is posted or rejected when its session is settled, and is in the ledger exactly once if posted",
        why: "Accepted means that the caller need not worry any more. If that movement is later missing, or twice in \
         the ledger, money is lost.",
        source: "src/core/spec/netting.md, Invariants",
        liveness: false,
    };

    fn transacted(&mut self, tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Verdict {
        let (Request::Finish { session, .. }, Answer::Finished(report)) =
            (transaction.request, transaction.answer)
        else {
            return Ok(());
        };
        let Some(held) = tracker.session(session) else { return Ok(()) };
        let decided = transaction.store.entries_of(session).filter(|entry| entry.outcome.is_some()).count();
        let told = usize::try_from(report.netted).unwrap_or(usize::MAX).saturating_add(report.rejected.len());
        if decided == held.taken.len() && told == decided {
            return Ok(());
        }
        Err(Broken::new(
            asker(tracker, transaction),
            format!("{session} is settled: {decided} movements decided, {told} reported"),
            format!("it accepted {}", held.taken.len()),
        ))
    }

    /// The ledger computed again, from the transfers and the result of each movement.
    fn at_end(&mut self, tracker: &MoneyTracker, _world: &World, store: &LedgerState) -> Verdict {
        let unsettled: Vec<_> = tracker.sessions().filter(|(_, held)| held.phase != Phase::Settled).collect();
        let mut exact = BTreeMap::<(Account, Currency), i64>::new();
        let transfers = transferred(store).flat_map(<[Leg]>::to_vec);
        // As they were accepted: a journal may have been altered since.
        let posted = tracker.sessions().flat_map(|(session, held)| {
            let entries = store.entries_of(session).zip(&held.taken);
            entries.filter(|(entry, _)| entry.outcome == Some(Outcome::Posted)).map(|(_, movement)| movement)
        });
        for leg in transfers.chain(posted.flat_map(|movement| movement.legs().to_vec())) {
            *exact.entry((leg.account, leg.currency)).or_default() += leg.minor;
        }
        // What an unsettled session has posted so far is no movement's yet.
        for (session, _) in unsettled {
            let own = format!("net_{session}_c");
            for leg in store.postings.iter().filter(|(id, _)| id.starts_with(&own)).flat_map(|(_, legs)| legs)
            {
                *exact.entry((leg.account.clone(), leg.currency.clone())).or_default() += leg.minor;
            }
        }
        for (account, balances) in &store.balances {
            for (currency, balance) in balances {
                let exact = exact.get(&(account.clone(), currency.clone())).copied().unwrap_or(0);
                if balance.minor != exact {
                    return Err(Broken::new(
                        Vec::new(),
                        format!("{account} has {} {currency}", balance.minor),
                        format!("what was transferred and posted makes {exact}"),
                    ));
                }
            }
        }
        Ok(())
    }
}
