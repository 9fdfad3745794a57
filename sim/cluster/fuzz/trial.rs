//! Plays the drill of one seed.

use std::time::Duration;

use firedrill::campaign as shared;
use firedrill::record::Record;

use super::profile::{Drill, Profile};
use super::venue::{Mix, Venue};
use crate::drill::budget::{expected_inputs, inputs_for_calls, inputs_max};
use crate::drill::{RunError, RunOptions, play};
use crate::outcome::Failure;
use crate::sabotage::Sabotage;
use crate::scenario::Scenario;
use crate::truth::reach::Reach;

/// The result of one seed.
#[derive(Debug, Clone)]
pub struct Tested {
    /// The seed.
    pub seed: u64,
    /// Where it ran.
    pub venue: Venue,
    /// What it reached.
    pub reach: Reach,
    /// Why it failed, if it did.
    pub failure: Option<Failure>,
    /// Inputs handled.
    pub events: u64,
    /// Virtual time, in microseconds.
    pub simulated_us: u64,
    /// Inputs a drill of this size is expected to handle; a campaign compares seeds by the quotient.
    pub expected: u64,
}

/// How the drill of a seed is run at its venue.
pub fn options(scenario: &Scenario, venue: Venue, sabotage: Option<&'static Sabotage>) -> RunOptions {
    RunOptions {
        engine: venue.engine(),
        wire: venue.wire(),
        tick_ms: venue.tick_ms(),
        sabotage,
        timeline: false,
        inputs_max: Some(inputs_max(scenario)),
        ..RunOptions::default()
    }
}

/// Plays the drill of one seed.
///
/// # Errors
/// [`RunError`] when a profile drew a drill that its venue cannot run.
pub fn try_seed(
    profile: &dyn Profile,
    seed: u64,
    mix: Mix,
    sabotage: Option<&'static Sabotage>,
) -> Result<Tested, RunError> {
    let venue = profile.venue(seed, mix);
    try_drill(seed, &(profile.draw(seed, venue), venue), sabotage)
}

/// Plays the drill that stands for a seed.
pub(crate) fn try_drill(
    seed: u64,
    (scenario, venue): &Drill,
    sabotage: Option<&'static Sabotage>,
) -> Result<Tested, RunError> {
    let run = play(scenario, &options(scenario, *venue, sabotage), None)?;
    Ok(tested(seed, *venue, scenario, &run.record, run.reach, run.calls))
}

pub(crate) fn tested(
    seed: u64,
    venue: Venue,
    scenario: &Scenario,
    record: &Record,
    reach: Reach,
    calls: u64,
) -> Tested {
    // The recovery of a short drill can take many times as long as the drill, and its events count too.
    let span = scenario.time_limit.max(Duration::from_micros(record.end.as_micros()));

    // A campaign fails a drill at a multiple of what is expected. Only the allowance for calls is to be added to that limit.
    let for_calls = inputs_for_calls(calls) / shared::INPUTS_TIMES_MEDIAN;

    Tested {
        seed,
        venue,
        failure: record.failure(),
        events: record.stats.events,
        simulated_us: record.end.as_micros(),
        expected: expected_inputs(scenario, span) + for_calls,
        reach,
    }
}

impl Tested {
    pub(crate) fn shared(&self) -> shared::Tested {
        let mut tested = shared::Tested::default();
        (tested.seed, tested.venue, tested.failure) =
            (self.seed, self.venue.key().into(), self.failure.clone());
        (tested.events, tested.expected, tested.simulated_us) =
            (self.events, self.expected.max(1), self.simulated_us);
        tested.reach = self.reach.shared();
        tested
    }
}

impl Reach {
    pub(crate) fn shared(&self) -> shared::Reach {
        let [events, verbs, effective, traces] = [&self.events, &self.fired, &self.effective, &self.traces]
            .map(|names| names.iter().map(|name| (*name).into()).collect());
        let pairs = self.pairs.iter().map(|(first, second)| format!("{first}, {second}").into()).collect();
        shared::Reach { events, verbs, effective, traces, pairs }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::engine::EngineKind;
    use crate::scenario::LoadOptions;

    #[test]
    fn clients_that_retry_throughout_an_outage_do_not_make_a_drill_too_busy() {
        let text = "time_limit = '50s'\nnodes.count = 1\nconfig.netting = {}\nworkload = [{ transfer = {}, every = '200ms' }]\n\
                    step = [{ at = '1s', store = { state = 'read_only' }, for = '48s' }]";
        let options = LoadOptions::for_engine(EngineKind::Event);
        let scenario =
            Scenario::parse(text, Path::new("retries.toml"), &|_| unreachable!(), options).unwrap();

        let tested = try_drill(1, &(scenario.clone(), Venue::Fast), None).unwrap();
        let idle = expected_inputs(&scenario, Duration::from_micros(tested.simulated_us));

        assert_eq!(tested.failure, None);
        assert!(tested.events > idle * shared::INPUTS_TIMES_MEDIAN, "{tested:?}");
        assert!(tested.events < tested.expected * shared::INPUTS_TIMES_MEDIAN, "{tested:?}");
    }
}
