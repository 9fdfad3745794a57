//! The interface of an oracle of money.

use firedrill_core::netting::store::memory::LedgerState;

use super::tracker::MoneyTracker;
use crate::engine::{Step, Transaction};
use crate::oracles::rule::Rule;
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::world::World;

/// What an oracle of money finds.
pub(crate) type Verdict = Result<(), Box<Broken>>;

/// One invariant of money, watched over a whole run.
pub(crate) trait Auditor {
    /// What it demands.
    const RULE: Rule;

    /// Checks a transaction. The tracker is as it was before.
    fn transacted(&mut self, _tracker: &MoneyTracker, _transaction: &Transaction<'_>) -> Verdict {
        Ok(())
    }

    /// The store lost what it had answered last, and has this now. What an oracle concluded from transactions that are no
    /// more does not bind it.
    fn went_back(&mut self, _tracker: &MoneyTracker, _store: &LedgerState) {}

    /// Checks a step in which a node sent a request to the store, got a call or replied. The tracker already knows.
    fn stepped(&mut self, _tracker: &MoneyTracker, _world: &World, _step: &Step<'_>) -> Verdict {
        Ok(())
    }

    /// A host went down.
    fn down(&mut self, _host: HostIx) {}

    /// Checks the store after the liveness phase.
    fn at_end(&mut self, _tracker: &MoneyTracker, _world: &World, _store: &LedgerState) -> Verdict {
        Ok(())
    }
}

/// The name of the node that made a transaction.
pub(super) fn asker(tracker: &MoneyTracker, transaction: &Transaction<'_>) -> Vec<String> {
    transaction.host.map(|host| tracker.name(host).to_owned()).into_iter().collect()
}
