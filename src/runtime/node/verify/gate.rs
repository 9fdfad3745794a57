//! Keeps transactions off a store until the node has verified it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

use crate::node::backend::Instance;
use crate::task::timeout;
use crate::watched::Watched;

/// How long a transaction waits for a verification. It leaves time for the transaction itself before its caller gives up.
const WAIT_MAX: Duration = Duration::from_secs(7);
/// A waiting transaction tries again this often, since its connection may have been the outdated part.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Where transactions may run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Access {
    /// Anywhere: no node verifies this ledger, as in an operator's command.
    #[default]
    Unchecked,
    /// Only on this instance.
    Granted(Instance),
    /// Nowhere yet; they wait.
    Pending,
    /// Nowhere, for this reason.
    Denied(&'static str),
}

/// The access that the verifier has set, and a way for transactions to wake the verifier.
#[derive(Debug, Default)]
pub struct Gate {
    access: Watched<Access>,
    wanted: Notify,
    admitted: AtomicU64,
}

impl Gate {
    pub(crate) fn set(&self, access: Access) {
        self.access.update(|_| access);
    }

    /// Completes when a transaction waits for a verification.
    pub(crate) async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// How many transactions have begun.
    pub(crate) fn admitted(&self) -> u64 {
        self.admitted.load(Ordering::SeqCst)
    }

    /// Why access is denied, provided that no transaction has begun since [`Gate::admitted`] returned `admitted`.
    pub(crate) fn denial_since(&self, admitted: u64) -> Option<&'static str> {
        let Access::Denied(reason) = self.access.get() else { return None };
        (self.admitted() == admitted).then_some(reason)
    }

    /// Whether the verifier refuses the store.
    pub fn is_denied(&self) -> bool {
        matches!(self.access.get(), Access::Denied(_))
    }

    /// Waits until a transaction may begin on a store that has only one instance. The error says why it may not.
    pub async fn pass(&self) -> Result<(), &'static str> {
        let since = Instant::now();
        while !self.admits(Instance::default()) {
            self.wait(since).await?;
        }
        Ok(())
    }

    /// Whether a transaction may run on this instance now.
    pub fn admits(&self, instance: Instance) -> bool {
        // Counted under the lock, so that whoever sees a later denial also sees this transaction.
        self.access.with(|access| {
            let is_admitted = [Access::Unchecked, Access::Granted(instance)].contains(&access);
            self.admitted.fetch_add(is_admitted.into(), Ordering::SeqCst);
            is_admitted
        })
    }

    /// Asks for a verification, and waits until a transaction that first tried at `since` should try again.
    pub async fn wait(&self, since: Instant) -> Result<(), &'static str> {
        let access = self.access.get();
        if let Access::Denied(reason) = access {
            return Err(reason);
        }
        if since.elapsed() > WAIT_MAX {
            return Err("the node has not been able to verify its database yet");
        }

        self.wanted.notify_one();
        let _unchanged = timeout(RETRY_PAUSE, self.access.wait_for(|new| new != access)).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denial_says_nothing_about_a_request_that_may_have_passed_before_it() {
        let gate = Gate::default();
        let before = gate.admitted();
        assert!(gate.admits(Instance::default()));

        let after = gate.admitted();
        gate.set(Access::Denied("a copy"));
        assert!(!gate.admits(Instance::default()));

        assert_eq!(gate.denial_since(before), None);
        assert_eq!(gate.denial_since(after), Some("a copy"));
    }
}
