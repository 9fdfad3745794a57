//! Which seed `run` reports, if it plays several: those of `--seeds`, those of a finding, or further ones for `fails`.

use std::path::Path;
use std::time::Duration;

use super::context::{Case, Context};
use crate::analysis::backend::{Halt, Play, TrialResult};
use crate::model::outcome::Failure;
use crate::model::record::Learned;
use crate::model::record::basis::Basis;
use crate::model::scenario::{Anchors, SEEDS_UNMEASURED, Variant};
use crate::model::seeds::Seeds;
use crate::running::progress;
use crate::running::stop::Stop;

/// A finding gets this many seeds before it is called stale, and `fails` before its defect is called fixed.
const TRIES_MIN: u64 = SEEDS_UNMEASURED;

/// The seed to report in full.
#[derive(Default)]
pub(super) struct Choice {
    pub(super) seed: u64,
    /// How it failed, unless that is known.
    pub(super) failure: Option<Failure>,
    /// How many were played.
    pub(super) played: u64,
    /// How many earlier seeds of a range showed the known defect.
    pub(super) known_before: u64,
    /// The warnings of the others.
    pub(super) warnings: Basis,
}

impl Choice {
    /// Counts a seed that was played, and reports the progress if that is due.
    fn count_seed(&mut self, case: &Case<'_>) {
        self.played += 1;
        progress::tell_if_due(|| {
            format!("{}, with {} of its seeds done", case.drill.head().name, self.played)
        });
    }
}

/// Of a range of seeds: the first that does not go as its file says, or the last.
pub(super) fn in_range(case: &Case<'_>, seeds: Seeds, stop: &Stop) -> Result<Choice, Halt> {
    let wanted = if case.demands.fails.is_some() { TrialResult::Known } else { TrialResult::Passed };
    let variant = |index| case.variant(seeds.from + index);
    let mut choice = Choice { seed: seeds.from, played: 1, ..Choice::default() };

    for trial in case.drill.trials(seeds.count().saturating_sub(1), &variant, stop) {
        let trial = trial?;
        if trial.result != wanted {
            return Ok(Choice { failure: trial.failure, ..choice });
        }

        choice.warnings.take_warnings(trial.basis);
        choice.known_before += u64::from(wanted == TrialResult::Known);
        choice.seed += 1;
        choice.count_seed(case);
    }
    Ok(choice)
}

/// Of a finding: the first seed that fails, else the first that shows its known defect, else the first that tested something, else
/// the first of all.
pub(super) fn of_finding(
    case: &Case<'_>,
    planned: u64,
    asked: Option<Seeds>,
    stop: &Stop,
) -> Result<Choice, Halt> {
    let first = asked.map_or(case.drill.head().seed, |seeds| seeds.from);
    let least = asked.map_or(planned, |seeds| seeds.count());
    let most = if asked.is_some() { least } else { least.max(TRIES_MIN) };

    // Two batches, so that spare jobs do not play the further seeds, which are rarely needed.
    let variant = |index| case.variant(first.wrapping_add(index));
    let further = |index| variant(least + index);
    let mut trials =
        case.drill.trials(least, &variant, stop).chain(case.drill.trials(most - least, &further, stop));

    let mut choice = Choice { seed: first, ..Choice::default() };
    let mut has_passed = false;
    let mut is_known = false;
    let mut learned = None;

    while choice.played < most {
        // Seeing the known defect does not end the search: a later seed may fail for another reason.
        let is_decided = if case.demands.fails.is_some() { is_known } else { has_passed };
        if is_decided && choice.played >= least {
            break;
        }

        let seed = first.wrapping_add(choice.played);
        let trial = trials.next().expect("there are `most` of them")?;
        choice.count_seed(case);
        learned = learned.or_else(|| trial.basis.learned.clone());

        match trial.result {
            TrialResult::Failed => return Ok(Choice { seed, failure: trial.failure, ..choice }),
            TrialResult::Known if !is_known => {
                is_known = true;
                choice.seed = seed;
            }
            TrialResult::Passed if !has_passed && !is_known => {
                has_passed = true;
                choice.seed = seed;
            }
            TrialResult::Passed | TrialResult::Known | TrialResult::Inconclusive => {
                choice.warnings.take_warnings(trial.basis);
            }
        }
    }

    match &case.demands.anchors {
        Some(anchors) if asked.is_none() && !is_known => {
            let delays = sweep_delays(learned.as_deref(), anchors);
            let passed_with = has_passed.then(|| case.variant(choice.seed).delay);
            sweep(case, anchors, &delays, Sweep { choice, passed_with }, stop)
        }
        Some(_) | None => Ok(choice),
    }
}

/// A search that has not found the failure of a finding yet.
struct Sweep {
    choice: Choice,
    /// The delay of the first variant that has tested something.
    passed_with: Option<Duration>,
}

/// Delays that take the steps of a finding through a whole visit. A step that is tied to its request waits for that by itself.
fn sweep_delays(learned: Option<&Learned>, anchors: &Anchors) -> Vec<Duration> {
    const OF_TIED: usize = 6;
    const DELAYS_MAX: usize = 200;

    let Some(learned) = learned.filter(|_| !anchors.is_in_setup) else { return Vec::new() };
    let count = if anchors.is_tied { OF_TIED } else { (learned.requests.len() * 2).min(DELAYS_MAX) } as u64;
    (1..=count).map(|number| Duration::from_micros(learned.takes_us * number / count)).collect()
}

/// An edit of the visit moves its requests in time, and one of the program moves the calls within a request. So a finding that seems to be
/// fixed is tried at other moments of the visit, then at the neighbours of its calls, and then at the other calls of their requests.
fn sweep(
    case: &Case<'_>,
    anchors: &Anchors,
    delays: &[Duration],
    mut search: Sweep,
    stop: &Stop,
) -> Result<Choice, Halt> {
    let offsets: Vec<u64> = delays.iter().map(|delay| Variant::sweep_offset(*delay, 0)).collect();
    if search.finds_failure(case, &offsets, OnMiss::Continue, stop)? {
        return Ok(search.choice);
    }

    let Some(delay) = search.passed_with else { return Ok(search.choice) };
    let nearby = std::iter::once((anchors.shifts().collect(), OnMiss::Continue));
    let walks = anchors.walks().map(|walk| (walk, OnMiss::End(anchors)));

    for (shifts, on_miss) in nearby.chain(walks) {
        let offsets: Vec<u64> = shifts.iter().map(|shift| Variant::sweep_offset(delay, *shift)).collect();
        if search.finds_failure(case, &offsets, on_miss, stop)? {
            break;
        }
    }
    Ok(search.choice)
}

/// What a sweep does after a variant whose breakpoints are beyond the last call of their request.
#[derive(Clone, Copy)]
enum OnMiss<'a> {
    Continue,
    End(&'a Anchors),
}

impl Sweep {
    /// Plays the variants with these offsets, until one fails or shows the known defect.
    fn finds_failure(
        &mut self,
        case: &Case<'_>,
        offsets: &[u64],
        on_miss: OnMiss<'_>,
        stop: &Stop,
    ) -> Result<bool, Halt> {
        let own = case.drill.head().seed;
        let variants: Vec<Variant> =
            offsets.iter().map(|offset| case.variant(own.wrapping_add(*offset))).collect();
        let variant_at = |index| variants[usize::try_from(index).expect("it is below their number")];

        for (trial, variant) in case.drill.trials(variants.len() as u64, &variant_at, stop).zip(&variants) {
            let trial = trial?;
            self.choice.count_seed(case);

            match trial.result {
                TrialResult::Failed | TrialResult::Known => {
                    self.choice.seed = variant.seed;
                    self.choice.failure =
                        if trial.result == TrialResult::Failed { trial.failure } else { None };
                    return Ok(true);
                }
                TrialResult::Passed if self.passed_with.is_none() => {
                    self.passed_with = Some(variant.delay);
                    self.choice.seed = variant.seed;
                }
                TrialResult::Passed | TrialResult::Inconclusive => {}
            }

            if let OnMiss::End(anchors) = on_miss
                && anchors.is_beyond_request(variant, &trial.unfired)
            {
                break;
            }
        }
        Ok(false)
    }
}

/// Of a file whose own seed does not show the defect of `fails`: a seed that does, or its own.
pub(super) fn with_known_defect(case: &Case<'_>, stop: &Stop) -> Result<Choice, Halt> {
    let own = case.drill.head().seed;
    let variant = |index| case.variant(own.wrapping_add(index + 1));

    for (trial, offset) in case.drill.trials(TRIES_MIN - 1, &variant, stop).zip(1..) {
        let seed = own.wrapping_add(offset);
        if trial?.result == TrialResult::Known {
            return Ok(Choice { seed, played: offset + 1, ..Choice::default() });
        }
    }
    Ok(Choice { seed: own, played: TRIES_MIN, ..Choice::default() })
}

/// Reads a file for a command that looks into one run. Without a `seed`, that of a finding is the one in which `run` fails.
pub(super) fn single_run<'a>(
    context: &mut Context<'a>,
    path: &Path,
    seed: Option<u64>,
) -> Result<Case<'a>, Halt> {
    let case = context.case(path)?;
    let is_open = seed.is_none() && case.recorded.is_none();
    let Some(finding) = case.demands.finding.as_ref().filter(|_| is_open) else {
        return Ok(case.with_seed(seed));
    };

    let how = context.how(&case, None);
    if case.drill.inspected().is_some() {
        // The file's own seed usually decides. With all details, its record also serves the command that follows.
        let detailed = Play { record: true, trace: true, story: false, may_reuse: true, ..how.clone() };
        context.guarded(&case, "run", &how, || case.drill.play(&detailed))?;
    }

    let choice = context.guarded(&case, "run", &how, || of_finding(&case, finding.seeds, None, &how.stop))?;
    if choice.seed == case.drill.head().seed {
        return Ok(case);
    }

    writeln!(context.err, "note: this is seed {}, which decides the verdict of the finding", choice.seed)?;
    Ok(case.with_seed(Some(choice.seed)))
}
