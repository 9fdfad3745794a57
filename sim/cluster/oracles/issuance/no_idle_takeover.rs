//! No second issuer without a fault that explains it: nobody takes over while the issuer seals, its rows reach the disk, and
//! nothing keeps them from reaching the others.
//!
//! What a node knows of the issuer is its own belief, which [`super::promoted_in_silence`] checks. Here only the rows on disk
//! count, and what the harness did.

use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Z;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::bounds::liveness_bound;
use crate::truth::broken::{Broken, clock};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// An issuer that seals has done so within this many windows.
const WINDOWS: u64 = 3;

/// Checks every promotion.
#[derive(Debug)]
pub(crate) struct NoIdleTakeover;

impl NoIdleTakeover {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for NoIdleTakeover {
    const RULE: Rule = Rule {
        name: "no_idle_takeover",
        invariant: "on a healthy, fast network, no node takes over from a working issuer",
        why: "A takeover costs a silence in which nobody issues. Without a fault there is no reason for one.",
        source: "src/core/spec/issuance.md, Election",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let (world, at) = (sight.world, sight.look.at);
        let promoted = |event: &IssuanceEvent| matches!(event, IssuanceEvent::Promoted { .. });
        if !turn.events().any(promoted) || !world.is_prompt() {
            return Ok(());
        }
        let Some(quiet) = world.quiet_since() else { return Ok(()) };
        // An operator's pause explains a takeover as a fault does.
        let resumptions =
            (0..world.hosts().len()).filter_map(|host| turn.all_rows.holdings(HostIx(host)).resumed_at);
        let quiet = resumptions.fold(quiet, Ord::max);

        let history = world.history(at);
        // Who has a wrong clock may be replaced at any time.
        if history.clocks_doubted || at <= quiet.after(liveness_bound(&history, true).within) {
            return Ok(());
        }
        let seals = |host: &HostIx| {
            let holdings = turn.all_rows.holdings(*host);
            let pace = holdings.config.as_ref().map(|config| Z(config.width * WINDOWS).duration());
            let sealed = holdings.sealed.zip(pace);
            *host != sight.look.host
                && world.host(*host).running().is_some()
                && sealed.is_some_and(|((sealed, _), pace)| sealed.after(pace) >= at)
        };
        let Some(issuer) = (0..world.hosts().len()).map(HostIx).find(seals) else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name(), world.name(issuer).to_owned()],
            format!("{} takes over, and {} still seals", sight.name(), world.name(issuer)),
            format!("nothing was done to the cluster since {}", clock(quiet)),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::time::Instant;

    use crate::engine::{Fault, true_window};
    use crate::oracles::testing::{Bench, mint, ms, promoted, row, stamped};
    use crate::scenario::model::HostIx;

    #[test]
    fn a_takeover_from_an_issuer_that_seals_fires_unless_a_fault_explains_it() {
        let at = 3_600_000;
        let now = true_window(mint("a", vec![]).config(), Instant::from_micros(at * 1_000)).0;
        let sealed = |window| stamped("a.1", 1, row(window - 1, window, 1, 0, "a"));
        for (sealed_at, fault, fires) in
            [(at, None, true), (at - 60_000, None, false), (at, Some(at - 1), false)]
        {
            let mut bench = Bench::new(&["b", "a"]);
            bench.turn_off_all(&["promoted_by_rule", "late_round", "durable_first", "promoted_in_silence"]);
            bench.nodes[0].issuance = Some(mint("b", vec![]));
            bench.wake(0, 1).unwrap();
            bench.take(1, 2, mint("a", vec![])).unwrap();
            bench.take(1, sealed_at, mint("a", vec![sealed(now)])).unwrap();
            if let Some(fault) = fault {
                bench.world.fault_applied(ms(fault), &Fault::Pause(HostIx(0)));
                bench.world.fault_applied(ms(fault), &Fault::Resume(HostIx(0)));
            }
            let told = bench.events(0, at + 1, &[promoted(1)]).err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("no_idle_takeover"), "{sealed_at} {fault:?}");
        }
    }
}
