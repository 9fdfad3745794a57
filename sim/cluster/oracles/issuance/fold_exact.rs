//! A node's lease and tip are what its rows add up to: the highest epoch, held by the lowest of its issuers, and the
//! highest window of those that are not set aside as rows from the future.
//!
//! The oracles' own record folds every row as it arrives; at the end all rows are folded once more from scratch.

use firedrill_core::issuance::row::Lease;
use firedrill_core::issuance::window::Window;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::tip_of;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Compares whenever an issuance did something.
#[derive(Debug)]
pub(crate) struct FoldExact;

impl FoldExact {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for FoldExact {
    const RULE: Rule = Rule {
        name: "fold_exact",
        invariant: "a node's lease and tip follow from its rows, whatever their order of arrival, and it \
                    forgets no row within a boot",
        why: "Lease and tip are not stored but derived from rows. Nodes with the same rows must get the same result, \
         or they follow different issuers for ever.",
        source: "src/core/spec/issuance.md, Lease",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };

        // Spines that have all lost the same rows would still agree.
        let shortened = turn.holdings.gained.iter().find(|gain| gain.known.1 < gain.known.0);
        let dropped = turn.holdings.held.get(turn.issuance.spine().streams().len());
        if let Some(stream) = shortened.map(|gain| gain.stream).or(dropped.map(|held| held.stream)) {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} has forgotten rows of {}", sight.name(), turn.all_rows.streams()[stream].origin),
                String::from("it knew them earlier in this boot"),
            ));
        }

        let fold = turn.issuance.spine().fold();
        let kept = (&turn.holdings.lease, turn.holdings.tip);
        let anew = sight.changed.sweep.then(|| {
            let rows = turn.issuance.spine().streams().iter().flat_map(|rows| rows.streaks(0..rows.known()));
            let leases = rows.filter_map(|rows| rows.row.lease.clone());
            // The greatest epoch, and of its issuers the least.
            let lease = leases.max_by(|a, b| a.epoch.cmp(&b.epoch).then_with(|| b.holder.cmp(&a.holder)));
            (lease, tip_of(turn.issuance, |_| true))
        });
        let anew = anew.as_ref().map(|(lease, tip)| (lease, *tip));
        for (lease, tip) in [Some(kept), anew].into_iter().flatten() {
            if (&fold.lease, fold.tip) != (lease, tip) {
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} goes by {}", sight.name(), words(&fold.lease, fold.tip)),
                    format!("its rows add up to {}", words(lease, tip)),
                ));
            }
        }
        Ok(())
    }
}

fn words(lease: &Option<Lease>, tip: Option<Window>) -> String {
    let lease = match lease {
        Some(Lease { epoch, holder }) => format!("epoch {epoch} held by {holder}"),
        None => String::from("no lease"),
    };
    tip.map_or_else(|| format!("{lease} and no tip"), |tip| format!("{lease} and the tip {tip}"))
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, mint_without, row, stamped};

    #[test]
    fn a_lease_that_the_highest_window_decides_fires() {
        let rows =
            || vec![stamped("a.1", 1, row(9, 10, 1, 1, "a")), stamped("b.1", 1, row(10, 11, 1, 1, "b"))];
        let mut bench = Bench::new(&["a", "b"]);
        bench.kill(1, 1);
        bench.take(0, 2, mint("a", rows())).unwrap();
        bench.turn_off("issuer_seals");
        bench.at_end().unwrap();
        let mut bench = Bench::new(&["a", "b"]);
        bench.kill(1, 1);
        bench.turn_off("holder_is_issuer");
        let latest = mint_without("a", rows(), Some("lowest_id_holds"));
        assert_eq!(bench.take(0, 2, latest).unwrap_err().oracle, "fold_exact");
    }

    #[test]
    fn forgetting_rows_below_the_tip_fires() {
        let rows = [
            stamped("a.1", 1, row(11, 12, 1, 1, "a")),
            stamped("b.1", 1, row(9, 10, 1, 1, "b")),
            stamped("b.1", 2, row(10, 11, 1, 1, "b")),
        ];
        for kept in [1, 2] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.kill(1, 1);
            bench.take(0, 2, mint("a", rows.to_vec())).unwrap();

            let broken = bench.take(0, 3, mint("a", rows[..kept].to_vec())).and_then(|()| bench.at_end());
            assert_eq!(broken.unwrap_err().fact, "a has forgotten rows of b.1");
        }
    }
}
