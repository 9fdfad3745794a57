//! A boot begins with the incarnation that its wall clock gives: Unix milliseconds, 0 before the epoch.

use std::time::Duration;

use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// An engine may read the clock for the boot a little before it reads it for the first step.
const SLACK_MS: u64 = 1000;

/// Compares each boot's incarnation with its clock.
#[derive(Debug)]
pub(crate) struct IncarnationFromClock;

impl IncarnationFromClock {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for IncarnationFromClock {
    const RULE: Rule = Rule {
        name: "incarnation_from_clock",
        invariant: "a boot begins with its wall clock in Unix milliseconds as its incarnation",
        why: "Nothing is kept on disk, so only the clock at boot puts a restart above the boot before it. A coarser \
         clock gives two boots the same number, and nobody can tell their records apart.",
        source: "src/core/spec/gossip.md, Membership merge",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        if !sight.changed.boot {
            return Ok(());
        }
        let Some(boot) = sight.host().running() else { return Ok(()) };
        // A process read its clock at its birth, unseen. Before its first step it may have been held, or the clock stepped.
        let is_recent = |moment: Instant| sight.look.at <= moment.after(Duration::from_millis(SLACK_MS));
        if sight.host().resumed_at.is_some_and(is_recent) || sight.host().stepped_at.is_some_and(is_recent) {
            return Ok(());
        }
        let wall_ms = u64::try_from(sight.look.now.wall.unix_ms()).unwrap_or(0);
        if boot.incarnation.0.abs_diff(wall_ms) <= SLACK_MS {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} began at incarnation {}", sight.name(), boot.incarnation),
            format!("its wall clock showed {wall_ms} ms since the epoch"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, ms};
    use crate::scenario::model::HostIx;

    #[test]
    fn an_incarnation_that_is_no_clock_reading_fires() {
        let mut bench = Bench::strict(&["a"]);
        bench.boot(0, 5000, 6000).unwrap();
        let mut bench = Bench::strict(&["a"]);
        assert_eq!(bench.boot(0, 5000, 6).unwrap_err().oracle, "incarnation_from_clock");
    }

    #[test]
    fn a_boot_that_was_held_before_its_first_step_is_not_judged() {
        let held_until = |resumed: u64| {
            let mut bench = Bench::strict(&["a"]);
            bench.world.fault_applied(ms(0), &Fault::Pause(HostIx(0)));
            bench.world.fault_applied(ms(resumed), &Fault::Resume(HostIx(0)));
            bench.boot(0, 6000, 2000)
        };
        held_until(6000).unwrap();
        assert_eq!(held_until(4000).unwrap_err().oracle, "incarnation_from_clock");
    }
}
