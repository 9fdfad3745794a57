//! A row that a node sets aside is from the future, by true time: otherwise the node would seal below what others
//! sealed.
//!
//! One wrong clock must never cause this, except that one which is about a silence behind may pass for right by the age of two
//! readings, half a silence. Two that are wrong in the same way outvote a third, and then nothing is required; nor of a host
//! whose monotonic clock is slower than the spec allows.

use firedrill_core::issuance::window::Z;
use firedrill_core::time::{Duration, Instant};

use crate::engine::true_window;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::all_rows::told;
use crate::truth::broken::Broken;
use crate::truth::host::RATE_RIGHT_PPM;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// A monotonic clock that is slow by 1 %, as far as the spec allows for it.
const SLOWEST_RATE_PPM: u32 = RATE_RIGHT_PPM - 10_000;

/// Looks whenever a node sets rows aside.
#[derive(Debug)]
pub(crate) struct OnlyFutureAside {
    /// How many rows each host had set aside.
    aside: Vec<u64>,
}

impl OnlyFutureAside {
    pub(crate) fn new(world: &World) -> Self {
        Self { aside: vec![0; world.hosts().len()] }
    }
}

impl Oracle for OnlyFutureAside {
    const RULE: Rule = Rule {
        name: "only_future_aside",
        invariant: "a node sets aside only rows that are later than true time",
        why: "A row that is set aside does not raise the tip. If it is not from the future, its window is sealed a \
         second time.",
        source: "src/core/spec/issuance.md, The present",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let rows = turn.issuance.spine().ahead_rows();
        let before = std::mem::replace(&mut self.aside[sight.look.host.0], rows);
        let too_slow = sight.host().slowest_rate_ppm < SLOWEST_RATE_PPM;
        if rows <= before || too_slow || sight.tracker.clocks().outvoted() {
            return Ok(());
        }
        let at: Instant = sight.look.at;
        let config = turn.issuance.config();
        let now = true_window(config, at);
        // What was set aside earlier may be of the past by now; the newest are the latest that any had to be judged.
        let rows = turn.issuance.spine().ahead();
        let Some(entry) = rows.max_by_key(|entry| entry.row.window) else { return Ok(()) };
        let doubt = if sight.tracker.clocks().was_just_behind() {
            config.silence_z.duration() / 2
        } else {
            Duration::ZERO
        };
        if entry.row.window.0 + Z::within(doubt).0.div_ceil(config.width) > now.0 {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} sets {} aside as one from the future", sight.name(), told(&entry.row)),
            format!("the current window is {now}"),
        ))
    }
}
