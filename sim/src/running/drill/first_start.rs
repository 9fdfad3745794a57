//! A set-up with faults: steps with `first_start` interrupt a service while it runs its migrations.
//!
//! The rest of the set-up judges the service, and the drill that follows judges it once more.

use std::time::Duration;

use firedrill_world::Seed;

use super::conductor::{Conductor, Script};
use super::levers::{Levers as _, Run};
use super::simulated::{ADVANCE_EVERY, Simulated};
use crate::model::scenario::{Fact, Pattern, Trigger};
use crate::running::system::System;

/// The deadlines of the services end a set-up long before this.
const SETUP_LIMIT: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Plays the set-up with the first `in_setup` steps of the script, and begins the others if it succeeds.
pub(super) fn set_up_with_faults<'s, S: System>(
    script: Script<'s, Pattern, Fact, Trigger>,
    in_setup: usize,
    seed: &Seed,
    mut cluster: Simulated<'s, S>,
) -> (Conductor<'s, Simulated<'s, S>, Trigger>, Run) {
    let of_setup = Script {
        hosts: script.hosts.clone(),
        steps: &script.steps[..in_setup],
        expects: &[],
        time_limit: SETUP_LIMIT,
        ..script
    };

    cluster.begin_setup();
    let mut conductor = Conductor::with_triggers(of_setup, seed, cluster);
    conductor.begin();

    let played = play(&mut conductor);
    let set_up = conductor.levers.end_setup(played);
    if set_up.is_continue() {
        conductor.begin_after_setup(script);
    }
    (conductor, set_up)
}

fn play<'s, S: System>(conductor: &mut Conductor<'s, Simulated<'s, S>, Trigger>) -> Run {
    loop {
        conductor.run_to(conductor.levers.now().after(ADVANCE_EVERY))?;
        if conductor.levers.advance() {
            return conductor.levers.look(&mut conductor.agenda);
        }
    }
}
