//! Long outages of a dependency. The timers of client libraries are often a minute or more, which a usual drill never reaches.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{Draw, at};
use super::stack::bring_back;
use crate::scenario::{Action, Dialect, DrillSpec, FuzzOptions, Step, Target};

/// One seed in so many has an outage. Beside drills of the default length, those are less than a quarter of all simulated time.
const EVERY: u64 = 12;
/// Which of them. It is early, but not the first, which a campaign plays twice more.
const TURN: u64 = 3;
const BEGINS_MS: (u64, u64) = (500, 5_000);
const LASTS_MS: (u64, u64) = (62_000, 125_000);
/// Clients go on for this long afterwards.
const AFTERWARDS: Duration = Duration::from_secs(5);
/// A refused connection, a silent machine that forgets its connections, and one that remembers them.
const VERBS: [&str; 3] = ["stop", "kill", "isolate"];

/// The drill with one long outage, if it is the turn of its seed. `calm` has no steps yet.
pub(super) fn draw(calm: &DrillSpec, words: &Dialect, tuning: &FuzzOptions) -> Option<DrillSpec> {
    let stack = calm.stack.as_ref().filter(|stack| stack.may_run_longer && calm.seed % EVERY == TURN)?;

    let mut outages: Vec<(&str, &[HostIx])> = Vec::new();
    for verb in VERBS.into_iter().filter(|verb| tuning.draws(verb)) {
        let dependencies = stack.services.iter().filter(|service| service.is_dependency);
        let struck =
            dependencies.filter(|service| service.hosts.iter().all(|host| stack.admits(verb, *host)));
        outages.extend(struck.map(|service| (verb, &service.hosts[..])));
    }
    // In turns, since a campaign has time for only a few.
    let turn = (calm.seed / EVERY).checked_rem(outages.len() as u64)?;
    let (verb, hosts) = outages[usize::try_from(turn).ok()?];

    let mut draw = Draw { rng: Seed::from_u64(calm.seed).fork("outage").rng(), words };
    let begins = Duration::from_millis(draw.between(BEGINS_MS));
    let lasts = Duration::from_millis(draw.between(LASTS_MS));

    let fault = at(begins, Action::new(words.verb(verb)?).with("target", Target::Hosts(hosts.to_vec())));
    let steps = if verb == "isolate" {
        vec![Step { lasts: Some(lasts), ..fault }]
    } else {
        vec![fault, at(begins + lasts, Action::new(words.verb("restart")?).with("target", Target::DOWN))]
    };

    let mut drill = DrillSpec { steps, time_limit: begins + lasts + AFTERWARDS, ..calm.clone() };
    super::confine::confine(&mut drill, tuning, words);
    bring_back(&mut drill, words);
    Some(drill)
}
