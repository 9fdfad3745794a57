//! A node's audit reports exactly what its durable rows up to its tip add up to, as they were sealed: every figure,
//! computed a second time in another way.
//!
//! The audit processes windows as intervals; here the rows of each window are compared with each other, and what they
//! cover is merged from the lowest window up.

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::recount::{Recount, up_to};
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Recounts every spine at the end.
#[derive(Debug)]
pub(crate) struct AuditExact;

impl AuditExact {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for AuditExact {
    const RULE: Rule = Rule {
        name: "audit_exact",
        invariant: "a node's audit reports exactly what its durable rows add up to",
        why: "After an incident, people rely on the audit. Rows overlap and replace each other, so a sum that does \
         not count windows reports money that does not exist, or misses some that does.",
        source: "src/core/spec/issuance.md, Audit",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn().filter(|_| sight.changed.sweep) else { return Ok(()) };
        if turn.all_rows.ever_twice() {
            // Nobody can tell which of two rows under one number this node has.
            return Ok(());
        }
        // As they were sealed: the node may have joined them since.
        let rows = turn.holdings.held.iter();
        let rows = rows.flat_map(|held| turn.all_rows.streams()[held.stream].first(held.durable));
        let tip = turn.issuance.spine().durable_tip().unwrap_or_default();
        let recount = Recount::of(rows.filter_map(|rows| up_to(rows, tip)));
        let told = match turn.issuance.audit() {
            Ok(audit) => recount.differs(&audit),
            Err(error) => Some((error.to_string(), String::from("its rows are those of a drill"))),
        };
        let Some((told, counted)) = told else { return Ok(()) };
        let fact = format!("the audit of {} reports: {told}", sight.name());
        Err(Broken::new(vec![sight.name()], fact, format!("its rows add up to: {counted}")))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::issuance::audit::Audit;
    use firedrill_core::issuance::decimal::Decimal;
    use firedrill_core::issuance::row::Stamped;
    use firedrill_core::issuance::spine::Streak;

    use super::*;
    use crate::oracles::testing::{Bench, mint, row, stamped};

    fn rows() -> Vec<Stamped> {
        vec![
            stamped("a.1", 1, row(9, 10, 1, 0, "a")),
            stamped("a.1", 2, row(10, 20, 8, 0, "a")),
            stamped("b.1", 1, row(10, 14, 4, 1, "b")),
            stamped("b.1", 2, row(14, 20, 2, 1, "b")),
        ]
    }

    #[test]
    fn rows_are_counted_by_window_once_each() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.kill(1, 1);
        bench.take(0, 2, mint("a", rows())).unwrap();
        bench.at_end().unwrap();
        let stamped = rows();
        let recount =
            Recount::of(stamped.into_iter().map(|one| Streak { first: 0, row: one.row, repeats: 0 }));
        // 10; 11..=14; 19..=20: the row of b at 20 wins over that of a, which covered 13..=20.
        assert_eq!((recount.rows, recount.superseded, recount.span), (3, 1, 11));
        assert_eq!((recount.covered, recount.overlap, recount.forfeited), (7, 0, 4));
    }

    #[test]
    fn an_audit_that_is_off_by_one_is_told() {
        let issuance = mint("a", rows());
        let stamped = rows();
        let recount =
            Recount::of(stamped.into_iter().map(|one| Streak { first: 0, row: one.row, repeats: 0 }));
        let audit = issuance.audit().unwrap();
        assert_eq!(recount.differs(&audit), None);
        let (told, counted) = recount.differs(&Audit { under_issued: 3, ..audit.clone() }).unwrap();
        assert_eq!((told.as_str(), counted.as_str()), ("under-issued 3", "under-issued 4"));
        assert!(recount.differs(&Audit { supply: audit.amount_sum, ..audit.clone() }).is_none());
        assert!(recount.differs(&Audit { supply: Decimal::ONE, ..audit }).is_some());
    }
}
