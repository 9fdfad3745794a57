//! The secrets that each host was given, and when.
//!
//! Spec: src/core/spec/gossip.md, Wire and envelope.

use std::ops::Range;

use firedrill_core::config::Secret;
use firedrill_core::time::Instant;

use crate::scenario::model::HostIx;

/// One version of a host's secrets.
#[derive(Debug, Clone)]
struct Keyring {
    since: Instant,
    signs: Secret,
    accepts: Vec<Secret>,
}

/// Every version of every host's secrets.
#[derive(Debug, Clone)]
pub(crate) struct Secrets {
    /// By host, oldest first. Empty where no scenario describes the host.
    keyrings: Vec<Vec<Keyring>>,
    /// Whether there is more than one signing secret, or more than one version for some host.
    vary: bool,
}

impl Secrets {
    pub(super) fn new(hosts: usize) -> Self {
        Self { keyrings: vec![Vec::new(); hosts], vary: false }
    }

    pub(super) fn replace(&mut self, since: Instant, host: HostIx, signs: &Secret, accepts: &[Secret]) {
        let first = self.keyrings.iter().flatten().next();
        self.vary |= !self.keyrings[host.0].is_empty() || first.is_some_and(|first| first.signs != *signs);
        self.keyrings[host.0].push(Keyring { since, signs: signs.clone(), accepts: accepts.to_vec() });
    }

    /// Whether any frame can have been signed with a secret that its receiver lacks.
    pub(crate) const fn vary(&self) -> bool {
        self.vary
    }

    /// The versions that a host may use in a step. A step at the very instant of a replacement may come before or after it.
    pub(crate) fn versions(&self, host: HostIx, at: Instant) -> Range<usize> {
        if !self.vary {
            return 0..1;
        }

        let keyrings = &self.keyrings[host.0];
        let before = keyrings.partition_point(|keyring| keyring.since < at);
        before.saturating_sub(1)..keyrings.partition_point(|keyring| keyring.since <= at)
    }

    /// Whether the receiver may accept a frame that the sender signed with one of these versions. Unknown secrets may match.
    pub(crate) fn may_accept(
        &self,
        receiver: HostIx,
        at: Instant,
        sender: HostIx,
        versions: Range<usize>,
    ) -> bool {
        let ours = self.keyrings[receiver.0].get(self.versions(receiver, at)).unwrap_or_default();
        let theirs = self.keyrings[sender.0].get(versions).unwrap_or_default();

        let is_known = |secret: &Secret| {
            ours.iter().any(|keyring| keyring.signs == *secret || keyring.accepts.contains(secret))
        };
        ours.is_empty() || theirs.is_empty() || theirs.iter().any(|keyring| is_known(&keyring.signs))
    }
}
