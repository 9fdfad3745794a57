//! Guesses the result of a search whose runs are expensive.
//!
//! A random drill strikes many times under load, and most failures need only one of those strikes. Removing the others one by one costs a
//! long run for each attempt. A drill that has a single strike at its start, and ends right after it, costs a fraction of that.

use std::ops::Range;
use std::time::Duration;

use firedrill_world::Instant;

use super::cause::needs_replies;
use super::plainer::shortest_time_limit;
use super::tie::{Traces, can_be_tied, has_requests};
use crate::model::record::Firing;
use crate::model::scenario::{Breakpoint, DrillSpec, Start, Step, StepIx, Trigger, without_steps};

/// If none of this many guesses fails, the failure probably needs several strikes, or the data of a longer load.
const GUESSES_MAX: usize = 16;
/// A long fault mostly matters because it outlasts one timeout. These lie above the usual ones.
const SHORTER_FAULTS: [Duration; 2] = [Duration::from_secs(12), Duration::from_secs(35)];
/// The load before the strike, so that there are open connections and acknowledged writes.
const LOAD_BEFORE: Duration = Duration::from_secs(1);
/// The same if the drill has to keep several replies before its first fault.
const LOAD_FOR_REPLIES: Duration = Duration::from_secs(4);
/// The load after the strike has ended. The clients go on during the recovery too.
const LOAD_AFTER: Duration = Duration::from_secs(1);

/// Whether the steps of a drill can be moved to its start without changing what it demands.
pub(super) fn can_move_strikes(drill: &DrillSpec) -> bool {
    // Without a set-up, the start of a drill is the boot of its programs.
    drill.has_setup()
        && drill.expects.is_empty()
        && drill.shared_until.is_none()
        && drill.steps_in_setup() == 0
}

/// Short drills for each strike that had an effect, in the order in which the strikes came.
pub(super) fn single_strikes(drill: &DrillSpec, traces: &Traces) -> Vec<DrillSpec> {
    assert!(can_move_strikes(drill), "the caller has checked that");

    let begins_strike = |firing: &&Firing| {
        let step = &drill.steps[firing.step.0];
        firing.acted && step.action.verb.id().is_fault() && step.every.is_none() && !step.each_time
    };
    let firings = traces.firings().iter().filter(begins_strike);
    let singles = firings.filter_map(|firing| alone(drill, firing, traces));
    let drills = singles.flat_map(|(single, fires_by)| with_each_duration(single, fires_by));

    drills.take(GUESSES_MAX).collect()
}

/// A drill of one strike with a shorter fault, the shortest first, and then as it is. Each ends soon after its fault.
fn with_each_duration(single: DrillSpec, fires_by: Duration) -> Vec<DrillSpec> {
    let own = single.steps[0].lasts;
    // The steps that follow count on the length of the first.
    let is_shorter = |lasts: &Option<Duration>| single.steps.len() == 1 && *lasts < own;
    let durations = SHORTER_FAULTS.into_iter().map(Some).filter(is_shorter).chain([own]);

    let with_duration = |lasts| {
        let mut drill = single.clone();
        drill.steps[0].lasts = lasts;

        let needed = fires_by + duration_of(&drill.steps) + LOAD_AFTER;
        let whole_seconds = Duration::from_secs(needed.as_secs() + 1);
        drill.time_limit = whole_seconds.max(shortest_time_limit(&single)).min(single.time_limit);
        drill
    };
    durations.map(with_duration).collect()
}

/// The drill with only the strike that began with this firing, and the time by which it will probably begin there.
///
/// `None` if that step depends on an earlier one.
fn alone(drill: &DrillSpec, firing: &Firing, traces: &Traces) -> Option<(DrillSpec, Duration)> {
    if matches!(drill.steps[firing.step.0].start, Start::AfterStep(..)) {
        return None;
    }

    let strike = steps_of_strike(&drill.steps, firing.step);
    let fired_at = firing.at.since(Instant::ZERO);
    let load_before = if needs_replies(drill) { LOAD_FOR_REPLIES } else { LOAD_BEFORE };

    let mut single = without_steps(drill, |index| strike.contains(&index));
    let first = &mut single.steps[0];

    // A step that counts calls from a moment would hit another call at the start of the drill.
    if has_requests(drill)
        && can_be_tied(&drill.steps[strike.start])
        && let Some(tie) = traces.tie(drill, strike.start)
    {
        first.start = tie.into_start();
    }

    let wait = match &mut first.start {
        Start::At(at) => {
            *at = load_before.min(*at);
            Duration::ZERO
        }
        Start::AfterEvent(Trigger::Breakpoint(Breakpoint { from: Some(from), .. }), _) => {
            let wait = fired_at.saturating_sub(*from);
            *from = load_before.min(*from);
            wait
        }
        Start::AfterEvent(..) | Start::AfterStep(..) => return None,
    };

    // The call has another place in the rhythm of the load now, and may take longer to come.
    Some((single, load_before + wait * 2))
}

/// A step, and those that follow it at fixed distances, such as its restart.
fn steps_of_strike(steps: &[Step<Trigger>], StepIx(first): StepIx) -> Range<usize> {
    let follows =
        |step: &&Step<Trigger>| matches!(step.start, Start::AfterStep(StepIx(before), _) if before >= first);
    let followers = steps[first + 1..].iter().take_while(follows).count();
    first..first + 1 + followers
}

/// An upper bound on the time from the first of these steps to the end of their faults.
fn duration_of(steps: &[Step<Trigger>]) -> Duration {
    let mut begins = Duration::ZERO;
    let mut ends = Duration::ZERO;

    for step in steps {
        if let Start::AfterStep(_, delay) = step.start {
            begins += delay;
        }
        ends = ends.max(begins + step.lasts.unwrap_or_default());
    }
    ends
}
