//! Nobody issues more than has passed: a row covers at most the windows since its watermark and at most as many as its
//! issuer may catch up, and all rows ever sealed by any node cover no more windows than have passed.
//!
//! The rows are those that the oracles recorded: of every spine, including lost and superseded ones. Each is judged by
//! its sealer's configuration: nodes may differ while a new configuration is rolled out.

use firedrill_core::config::IssuanceConfig;
use firedrill_core::issuance::row::Row;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::told;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::recount::Recount;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Checks every row that a spine accepts, and all rows at the end.
#[derive(Debug)]
pub(crate) struct SupplyBounded;

impl SupplyBounded {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for SupplyBounded {
    const RULE: Rule = Rule {
        name: "supply_bounded",
        invariant: "no row covers more windows than have passed, and no supply exceeds the span times the rate",
        why: "What is issued follows from time. More windows issued than have passed is inflation, and no later row \
         can take it back.",
        source: "src/core/spec/issuance.md, Seal; Audit",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        for gain in &turn.holdings.gained {
            let sealer = &turn.all_rows.streams()[gain.stream].origin.node;
            let configs = sight.world.issuance_of(sealer);
            let allowed = |row: &Row| configs.clone().any(|config| allows(config, row));
            let taken = turn.rows(gain.place, gain.known).map(|rows| rows.row);
            if let Some(row) = taken.into_iter().find(|row| !allowed(row)) {
                let limits =
                    configs.map(|config| format!("{} windows at rate {}", config.elapsed_max(), config.rate));
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} holds {} at rate {}", sight.name(), told(&row), row.rate),
                    format!(
                        "a row of {sealer} covers at most what passed, and {}",
                        limits.collect::<Vec<_>>().join(" or ")
                    ),
                ));
            }
        }
        if !sight.changed.sweep {
            return Ok(());
        }
        let all = Recount::of(turn.all_rows.rows().cloned());
        let rate = turn.all_rows.rows().map(|rows| rows.row.rate).max().unwrap_or_default();
        let limit = rate.checked_mul(all.span).ok();
        let supply = turn.issuance.audit().ok().map(|audit| audit.supply);
        if all.covered > all.span || supply.zip(limit).is_some_and(|(supply, limit)| supply > limit) {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} reports a supply of {}", sight.name(), supply.unwrap_or_default()),
                format!("all rows ever sealed span {} windows at rate {rate}", all.span),
            ));
        }
        Ok(())
    }
}

/// Whether a node of this configuration may seal such a row.
fn allows(config: &IssuanceConfig, row: &Row) -> bool {
    row.elapsed <= row.window.since(row.from_window)
        && row.elapsed <= config.elapsed_max()
        && row.rate == config.rate
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, row, stamped};

    #[test]
    fn a_row_of_more_windows_than_one_may_cover_fires() {
        for (elapsed, fires) in [(8, false), (9, true)] {
            let mut bench = Bench::new(&["a"]);
            let issuance = mint("a", vec![stamped("a.1", 1, row(9, 20, elapsed, 0, "a"))]);
            let told = bench.take(0, 2, issuance).err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("supply_bounded"));
        }
    }

    #[test]
    fn a_row_is_judged_by_what_its_sealer_may_cover() {
        for (sealer, fires) in [("a", true), ("b", false)] {
            let mut bench = Bench::configured(&["a", "b"], |name, issuance| {
                issuance.catchup_max_z = if name == "b" { 30 } else { 0 };
            });
            let origin = format!("{sealer}.1");
            let issuance = mint("a", vec![stamped(&origin, 1, row(9, 40, 30, 0, sealer))]);
            let told = bench.take(0, 2, issuance).err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("supply_bounded"), "{sealer}");
        }
    }
}
