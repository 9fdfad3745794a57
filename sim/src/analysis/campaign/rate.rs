//! Measures how often a finding fails, and derives how many seeds `run` has to play.

use std::time::Duration;

use firedrill_world::micros;

use super::failed::Rate;
use crate::analysis::backend::Drill;
use crate::model::outcome::Failure;
use crate::model::scenario::{FindingOptions, SEEDS_UNMEASURED, Variant};
use crate::running::stop::Stop;

/// The seeds that are measured.
const SAMPLES_MAX: u64 = 20;
/// The measurement ends after this many failures.
const FAILURES_MAX: u64 = 6;
/// Fewer seeds say nothing about the steps that fire.
const SAMPLES_MIN: u64 = 3;
/// Anchoring has chosen the drill by the seeds that follow its own, so they would flatter it.
const FIRST_OFFSET: u64 = 37;

const SEEDS_MIN: u64 = 3;
const SEEDS_MAX: u64 = 200;
/// The accepted chance that all seeds pass although the bug is there.
const MISS_MAX: f64 = 0.001;

/// The limit on the nominal cost of all seeds of a finding.
const TIME_MAX: Duration = Duration::from_secs(10);
/// The same together with the set-up of a stack, which `run` plays once for the seeds and once for the one that it reports.
const TIME_WITH_SETUP_MAX: Duration = Duration::from_secs(18);
/// The same for our cluster, in inputs.
const EFFORT_MAX: u64 = 400_000;

/// Plays other seeds of a drill that ends in `failure`. Returns its table `[finding]`, and the rate if there was time for one.
pub(crate) fn measure(
    drill: &dyn Drill,
    failure: &Failure,
    options: &FindingOptions,
    is_foreign: bool,
    stop: &Stop,
) -> (String, Option<Rate>) {
    let own_seed = drill.head().seed;
    let variant = |index| Variant::new(own_seed, FIRST_OFFSET + index, options.jitter);
    let mut trials = drill.trials(SAMPLES_MAX, &variant, stop);
    let mut rate = Rate { failed: 0, played: 0 };
    let mut complete = 0;
    let mut costs = Vec::new();
    let mut affordable = SEEDS_MAX;

    while rate.played < SAMPLES_MAX.min(affordable) && rate.failed < FAILURES_MAX && !stop.is_due() {
        let Some(Ok(trial)) = trials.next() else {
            break;
        };
        rate.played += 1;
        rate.failed += u64::from(trial.failure.as_ref() == Some(failure));
        complete += u64::from(trial.unfired.is_empty());

        costs.push(if is_foreign { micros(trial.cost.drill) } else { trial.effort });
        costs.sort_unstable();
        let with_setup = trial.cost.setup + trial.cost.drill;
        let budget = if is_foreign { micros(time_for_seeds(with_setup)) } else { EFFORT_MAX };
        affordable = (budget / costs[(costs.len() - 1) / 2].max(1)).clamp(SEEDS_MIN, SEEDS_MAX);
    }

    if rate.played < SAMPLES_MIN {
        let bounded = FindingOptions { seeds: options.seeds.min(affordable), ..options.clone() };
        return (bounded.to_toml(""), None);
    }

    let needed = seeds_needed(rate);
    let mut comment = format!("It failed with {} of {} other seeds.", rate.failed, rate.played);
    if affordable < needed {
        comment.push_str(&format!(" If you can spare the time, {needed} seeds are safer."));
    }

    let measured = FindingOptions {
        seeds: needed.min(affordable),
        all_steps: complete * 2 >= rate.played,
        ..options.clone()
    };
    (measured.to_toml(&comment), Some(rate))
}

/// The seeds of a finding whose rate is unknown, if a drill of its campaign takes this long with its set-up.
pub(crate) fn seeds_unmeasured(drill_takes: Duration) -> u64 {
    let affordable = micros(time_for_seeds(drill_takes)) / micros(drill_takes).max(1);
    affordable.clamp(SEEDS_MIN, SEEDS_UNMEASURED)
}

fn time_for_seeds(run_with_setup: Duration) -> Duration {
    TIME_WITH_SETUP_MAX.saturating_sub(run_with_setup * 2).min(TIME_MAX)
}

fn seeds_needed(Rate { failed, played }: Rate) -> u64 {
    // The more a failure depends on timing, the more a change of the system lowers its rate. Squaring allows for that.
    let chance = (failed as f64 / (played + 1) as f64).powi(2);
    let misses = std::iter::successors(Some(1.0), |miss| Some(miss * (1.0 - chance)));

    (0..SEEDS_MAX).zip(misses).take_while(|(_, miss)| *miss > MISS_MAX).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_failure_gets_more_seeds() {
        let rates = [(6, 6), (6, 11), (6, 20), (0, 20)];
        assert_eq!(rates.map(|(failed, played)| seeds_needed(Rate { failed, played })), [6, 25, 82, 200]);
    }

    #[test]
    fn an_unmeasured_finding_of_a_slow_stack_gets_fewer_seeds() {
        let drills_take = [0, 500, 2_000, 60_000].map(Duration::from_millis);
        assert_eq!(drills_take.map(seeds_unmeasured), [20, 20, 5, 3]);
    }
}
