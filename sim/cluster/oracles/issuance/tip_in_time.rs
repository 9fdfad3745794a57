//! The tip of a running node is not far ahead of true time: nobody seals below the tip, so a tip from next month stops
//! the issuance for a month.
//!
//! This is the tip that the node shows, without rows that it has recognised as from the future. It is required of
//! every node once the cluster had time to tell it the time: nothing was done to it for as long as news and a pull
//! take, and most of the running clocks are right. What a node seals by itself is judged at once, by
//! [`super::seals_by_sane_clock`].

use crate::engine::true_window;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::bounds::time_told_within;
use crate::truth::broken::{Broken, clock};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Looks whenever an issuance did something.
#[derive(Debug)]
pub(crate) struct TipInTime;

impl TipInTime {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for TipInTime {
    const RULE: Rule = Rule {
        name: "tip_in_time",
        invariant: "no tip is far ahead of true time once most clocks are right and have been heard",
        why: "Nobody seals below the tip. Each window by which the tip is ahead of true time is one that nobody can issue.",
        source: "src/core/spec/issuance.md, The present",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let Some(tip) = turn.issuance.spine().fold().tip else { return Ok(()) };
        let (world, at, config) = (sight.world, sight.look.at, turn.issuance.config());
        let latest = sight.tracker.clocks().latest_sealable(sight.host(), config, at);
        if tip <= latest || !sight.tracker.clocks().most_are_right(world) {
            return Ok(());
        }
        let Some(quiet) = world.quiet_since() else { return Ok(()) };
        if at <= quiet.after(time_told_within(&world.history_without_document(at))) {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("the tip of {} is window {tip}, and nobody seals below it", sight.name()),
            format!(
                "the current window is {}; most clocks are right, and nothing was done to the cluster since {}",
                true_window(config, at),
                clock(quiet)
            ),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::time::Instant;

    use crate::engine::true_window;
    use crate::oracles::testing::{Bench, mint, row, stamped};

    #[test]
    fn a_tip_from_the_future_fires_once_the_others_had_time_to_tell() {
        let at = Instant::from_micros(600_000_000);
        let now = true_window(mint("a", vec![]).config(), at).0;
        for (ahead, at, fires) in [(10, 600_000, false), (10_000, 600_000, true), (10_000, 2_000, false)] {
            let mut bench = Bench::new(&["a", "b"]);
            bench.turn_off_all(&["late_round", "silent_buried", "view_no_down"]);
            let window = now + ahead;
            let rows = vec![stamped("a.1", 1, row(window - 1, window, 1, 0, "a"))];
            bench.wake(1, 1).unwrap();
            let told = bench.take(0, at, mint("a", rows)).err().map(|told| told.oracle);
            assert_eq!(told, fires.then_some("tip_in_time"), "{ahead} at {at}");
        }
    }
}
