//! The searches over steps and times, which are the same for the scenarios of every back end.

use std::time::Duration;

use firedrill_world::micros;

use super::numbers::TIMES;
use super::tree::{Edit, Part};
use crate::model::file::Form;
use crate::model::scenario::{Act, Cast, Expect, Moment, Start, Step, Value, Window, earliest};

/// With more steps than this, there are too many pairs to try.
const PAIRS_STEPS_MAX: usize = 16;

/// A scenario, as far as these searches look at it.
pub trait Scripted: Clone + 'static {
    /// The number of its steps.
    fn step_count(&self) -> usize;

    /// Removes all steps but those at these indices.
    fn keep_steps(&mut self, kept: &[usize]);

    /// Visits every moment that the scenario names, including its time limit.
    fn moments_mut(&mut self, change: &mut dyn FnMut(&mut Duration));

    /// Whether any of its expectations [is timed](is_timed).
    fn has_timed_expectation(&self) -> bool;

    /// Those moments in order, each once, without the start of the run.
    fn moments(&self) -> Vec<Duration> {
        let mut moments = Vec::new();
        self.clone().moments_mut(&mut |moment| moments.push(*moment));

        moments.sort_unstable();
        moments.dedup();
        moments.retain(|moment| !moment.is_zero());
        moments
    }
}

/// Whether an expectation can get harder to meet in a shorter drill. The finding of such a drill would still fail after the fix.
pub const fn is_timed<F, E>(expect: &Expect<F, E>) -> bool {
    !matches!(expect.window, Window::Always | Window::Never)
        || expect.from.is_some()
        || expect.until.is_some()
}

/// How many faults have neither a `for` nor a later step that ends them. With one more of those, a correct system may miss an
/// expectation too.
pub fn permanent_faults<E>(steps: &[Step<E>], hosts: usize) -> usize {
    let cast = Cast { hosts, now: Duration::ZERO };
    let moments = earliest(steps);

    let is_permanent = |(fault, begins): &(&Step<E>, &Duration)| {
        let Act::Holds(settings) = fault.action.verb.act else { return false };
        let settings = settings(&fault.action.args, cast);
        let ends_it = |(step, at): (&Step<E>, &Duration)| {
            let Act::Ends(ends) = step.action.verb.act else { return false };
            at >= *begins && settings.iter().all(|setting| ends(&step.action.args, setting))
        };
        fault.lasts.is_none() && !steps.iter().zip(&moments).any(ends_it)
    };
    steps.iter().zip(&moments).filter(is_permanent).count()
}

/// Removes runs of steps.
pub fn fewer_steps<T: Scripted>() -> Vec<Part<T>> {
    vec![Part::List(Box::new(T::step_count), Box::new(T::keep_steps))]
}

/// Removes two steps at once, such as a fault and its end.
pub fn fewer_pairs<T: Scripted>(scenario: &T) -> Vec<Part<T>> {
    if scenario.step_count() > PAIRS_STEPS_MAX {
        return Vec::new();
    }
    vec![Part::Pairs(Box::new(T::step_count), Box::new(T::keep_steps))]
}

/// Shortens the gap before each moment, the last one first. Later moments move along, so the order of events stays.
pub fn shorter_gaps<T: Scripted>(scenario: &T) -> Vec<Part<T>> {
    if scenario.has_timed_expectation() {
        return Vec::new();
    }

    let part = |rank: usize| Part::Number {
        value: Box::new(move |scenario: &T| gap(scenario, rank).map_or(0, |(_, length)| micros(length))),
        floor: 0,
        grains: TIMES,
        set: Box::new(move |scenario: &mut T, us| set_gap(scenario, rank, Duration::from_micros(us))),
    };
    (0..scenario.moments().len()).rev().map(part).collect()
}

/// The same in one to four runs for each gap, where a binary search takes about eight. The first gap comes first: it is usually only
/// load before the first fault, which every further run would repeat.
pub(super) fn coarser_gaps<T: Scripted>(scenario: &T) -> Vec<Part<T>> {
    const LENGTHS_S: [u64; 4] = [1, 3, 10, 30];

    if scenario.has_timed_expectation() {
        return Vec::new();
    }

    let edit = |rank: usize, length: Duration| -> Edit<T> {
        Box::new(move |scenario| {
            if gap(scenario, rank).is_some_and(|(_, now)| now > length) {
                set_gap(scenario, rank, length);
            }
        })
    };
    let part = |rank| Part::Edits(LENGTHS_S.map(|seconds| edit(rank, Duration::from_secs(seconds))).into());
    (0..scenario.moments().len()).map(part).collect()
}

fn set_gap(scenario: &mut impl Scripted, rank: usize, new_length: Duration) {
    let Some((end, length)) = gap(scenario, rank) else { return };
    scenario.moments_mut(&mut |moment| {
        if *moment >= end {
            *moment = moment.saturating_sub(length) + new_length;
        }
    });
}

/// A moment by its rank, and the time since the one before.
fn gap(scenario: &impl Scripted, rank: usize) -> Option<(Duration, Duration)> {
    let moments = scenario.moments();
    let end = *moments.get(rank)?;
    let start = moments[..rank].last().copied().unwrap_or_default();
    Some((end, end.saturating_sub(start)))
}

/// Visits the moments of steps and expectations, for [`Scripted::moments_mut`].
pub fn visit_moments<T, F, E>(
    steps: &mut [Step<T>],
    expects: &mut [Expect<F, E>],
    change: &mut dyn FnMut(&mut Duration),
) {
    for step in steps {
        // A fault that begins at a known moment ends at one.
        if let Start::At(at) = &mut step.start {
            let mut end = step.lasts.map(|lasts| at.saturating_add(lasts));
            change(at);
            end.iter_mut().for_each(&mut *change);
            step.lasts = end.map(|end| end.saturating_sub(*at));
        }

        step.until.iter_mut().for_each(&mut *change);
        for key in step.action.verb.keys.iter().filter(|key| matches!(key.kind.form, Form::Stretch)) {
            if let Some(Value::Range(from, until)) = step.action.args.0.get_mut(key.name) {
                change(from);
                change(until);
            }
        }
    }

    for expect in expects {
        if let Window::By(by) = &mut expect.window {
            change(by);
        }
        for moment in [&mut expect.from, &mut expect.until] {
            if let Some(Moment::At(at)) = moment {
                change(at);
            }
        }
    }
}
