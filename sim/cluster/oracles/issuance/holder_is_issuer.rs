//! A node that its rows name as the holder of the lease is issuer, in this boot as in any other: a role that did not
//! survive a restart would leave a lease without a keeper.
//!
//! The lease is the one that the rows add up to by the oracles' own record.

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Looks whenever an issuance did something.
#[derive(Debug)]
pub(crate) struct HolderIsIssuer;

impl HolderIsIssuer {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for HolderIsIssuer {
    const RULE: Rule = Rule {
        name: "holder_is_issuer",
        invariant: "a node that its rows name as the holder of the lease is issuer",
        why: "The lease is in the rows, so a restart loses nothing. A holder that does not know that it holds the \
         lease seals nothing, and the others wait for a whole silence because of it.",
        source: "src/core/spec/issuance.md, Role",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn().filter(|turn| turn.issuance.config().failover) else { return Ok(()) };
        let Some(lease) = &turn.holdings.lease else { return Ok(()) };
        if lease.holder != *sight.look.node.id() || turn.issuance.role_at_last().is_issuer() {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} is a replica", sight.name()),
            format!("its rows say that it holds the lease, at epoch {}", lease.epoch),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint_without, row, stamped};

    #[test]
    fn a_holder_that_boots_as_a_replica_fires() {
        let underived = Some("role_derived");
        for (holder, guard, fires) in [("b", None, false), ("b", underived, true), ("a", underived, false)] {
            let mut bench = Bench::new(&["a", "b"]);
            let rows = vec![stamped(&format!("{holder}.1"), 1, row(9, 10, 1, 1, holder))];
            let took = bench.take(1, 2, mint_without("b", rows, guard));
            assert_eq!(took.err().map(|told| told.oracle), fires.then_some("holder_is_issuer"), "{holder}");
        }
    }
}
