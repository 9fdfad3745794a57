//! Drills in which only a dependency fails: once for long, or several times in a row.
//!
//! The timers of client libraries are often a minute or more, which a usual drill never reaches. A usual drill also tends to restart the
//! application, which hides what its reconnections have leaked or forgotten.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{Draw, at};
use super::stack::bring_back;
use crate::scenario::stack::Stack;
use crate::scenario::{Action, Dialect, DrillSpec, FuzzOptions, Step, Target, Trigger};

/// Beside drills of the default length, these are less than a quarter of all simulated time. `stop` comes twice, since only refused
/// connections use up a client's retries quickly.
const LONG: Rota = Rota { every: 12, remainder: 3, verbs: &["stop", "kill", "stop", "isolate"] };
const LONG_BEGINS_MS: (u64, u64) = (500, 5_000);
const LONG_LASTS_MS: (u64, u64) = (62_000, 125_000);
/// Clients go on for this long after a long outage.
const AFTERWARDS_MS: u64 = 5_000;

const REPEATED: Rota = Rota { every: 4, remainder: 1, verbs: &["crash", "stop", "kill"] };
const REPEATS: (u64, u64) = (3, 5);
/// With less time between two outages, clients do not get to reconnect.
const PERIOD_MIN_MS: u64 = 1_000;

/// The seeds that have a kind of outage. Verbs and dependencies take turns, since a campaign has time for only a few drills.
struct Rota {
    every: u64,
    /// Not 0: a campaign plays its first seed twice more.
    remainder: u64,
    verbs: &'static [&'static str],
}

/// How one dependency fails.
struct Outage<'a> {
    verb: &'static str,
    hosts: &'a [HostIx],
}

/// The drill with outages, if it is the turn of its seed. `calm` has no steps yet.
pub(super) fn draw(calm: &DrillSpec, words: &Dialect, tuning: &FuzzOptions) -> Option<DrillSpec> {
    let stack = calm.stack.as_ref()?;
    let mut draw = Draw { rng: Seed::from_u64(calm.seed).fork("outage").rng(), words };

    let mut drill = match LONG.outage(calm.seed, stack, tuning) {
        Some(outage) if stack.may_run_longer => long(calm, &outage, &mut draw)?,
        _ => repeated(calm, &REPEATED.outage(calm.seed, stack, tuning)?, &mut draw)?,
    };

    super::confine::confine(&mut drill, tuning, words);
    bring_back(&mut drill, words);
    Some(drill)
}

fn long(calm: &DrillSpec, outage: &Outage<'_>, draw: &mut Draw<'_>) -> Option<DrillSpec> {
    let begins_ms = draw.between(LONG_BEGINS_MS);
    let lasts_ms = draw.between(LONG_LASTS_MS);

    let steps = outage.steps(begins_ms, lasts_ms, draw.words)?;
    let time_limit = Duration::from_millis(begins_ms + lasts_ms + AFTERWARDS_MS);
    Some(DrillSpec { steps, time_limit, ..calm.clone() })
}

fn repeated(calm: &DrillSpec, outage: &Outage<'_>, draw: &mut Draw<'_>) -> Option<DrillSpec> {
    let repeats = draw.between(REPEATS);
    let period_ms = u64::try_from(calm.time_limit.as_millis()).ok()? / repeats;
    if period_ms < PERIOD_MIN_MS {
        return None;
    }

    // Each outage is over by the middle of its period.
    let mut steps = Vec::new();
    for repeat in 0..repeats {
        let begins_ms = repeat * period_ms + draw.between((period_ms / 10, period_ms / 4));
        let lasts_ms = draw.between((period_ms / 20, period_ms / 4));
        steps.extend(outage.steps(begins_ms, lasts_ms, draw.words)?);
    }
    Some(DrillSpec { steps, ..calm.clone() })
}

impl Rota {
    fn outage<'a>(&self, seed: u64, stack: &'a Stack, tuning: &FuzzOptions) -> Option<Outage<'a>> {
        if seed % self.every != self.remainder {
            return None;
        }

        let mut outages = Vec::new();
        for verb in self.verbs.iter().filter(|verb| tuning.draws(verb)) {
            let dependencies = stack.services.iter().filter(|service| service.is_dependency);
            let struck =
                dependencies.filter(|service| service.hosts.iter().all(|host| stack.admits(verb, *host)));
            outages.extend(struck.map(|service| Outage { verb, hosts: &service.hosts }));
        }

        let turn = (seed / self.every).checked_rem(outages.len() as u64)?;
        outages.into_iter().nth(usize::try_from(turn).ok()?)
    }
}

impl Outage<'_> {
    fn steps(&self, begins_ms: u64, lasts_ms: u64, words: &Dialect) -> Option<Vec<Step<Trigger>>> {
        let begins = Duration::from_millis(begins_ms);
        let lasts = Duration::from_millis(lasts_ms);

        let fault = Action::new(words.verb(self.verb)?).with("target", Target::Hosts(self.hosts.to_vec()));
        if self.verb == "isolate" {
            return Some(vec![Step { lasts: Some(lasts), ..at(begins, fault) }]);
        }

        let restart = Action::new(words.verb("restart")?).with("target", Target::DOWN);
        Some(vec![at(begins, fault), at(begins + lasts, restart)])
    }
}
