//! Ties a step to the request of a visit or of a job that was being served when it struck.
//!
//! A step that waits for "the first `SET` from 4.6 s" strikes another request once the visit has been edited. A call belongs to a request if
//! that request alone is in flight, and if such requests have the call without faults too. Any other call is background work.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_world::Instant;

use crate::model::record::{Call, Firing, Record};
use crate::model::scenario::{
    Breakpoint, CallFilter, DrillSpec, Start, Step, StepIx, Target, Trigger, earliest_with_breakpoints,
    without_steps,
};
use crate::running::drill::{Driver, Options};
use crate::running::fuzz::shape;
use crate::running::pool::{Pool, RunRequest};
use crate::running::stop::Stop;

/// The length of the run without faults, unless a request that was struck does not come within it.
const CALM_RUN: Duration = Duration::from_secs(5);

/// A trigger that names a request, and how long after it the step strikes.
pub(super) struct Tie {
    breakpoint: Breakpoint,
    delay: Duration,
}

impl Tie {
    pub(super) fn into_start(self) -> Start<Trigger> {
        Start::AfterEvent(Trigger::Breakpoint(self.breakpoint), self.delay)
    }
}

/// Whether one built-in client sends all requests, so that each call has at most one request in flight.
pub(super) fn has_requests(drill: &DrillSpec) -> bool {
    drill.stack.as_ref().is_some_and(|stack| !stack.built_in.is_empty() && stack.has_one_client())
}

pub(super) fn can_be_tied(step: &Step<Trigger>) -> bool {
    let is_repair =
        step.action.args.targets().any(|target| *target == Target::DOWN) || step.action.is_plain_restart();
    let is_tied = Breakpoint::of_step(step).is_some_and(|point| point.filter.during.is_some());
    !is_repair && !is_tied && !matches!(step.start, Start::AfterStep(..))
}

/// The run of a drill with its calls, and the calls that the same load makes without faults.
pub(super) struct Traces {
    faulty: Record,
    calm_calls: Vec<Call>,
}

impl Traces {
    pub(super) fn of<S: Driver>(pool: &Pool<S>, drill: &DrillSpec, stop: &Stop) -> Option<Self> {
        let trace = |drill| {
            let request = RunRequest::new(drill).with(Options { trace: true, ..Options::default() });
            pool.play(&request, stop).ok()
        };

        let faulty = trace(drill.clone())?;
        if !has_requests(drill) {
            return Some(Self { faulty, calm_calls: Vec::new() });
        }

        let calm = without_steps(drill, |_| false);
        let short = DrillSpec { time_limit: CALM_RUN.min(calm.time_limit), ..calm.clone() };
        let mut calm_calls = trace(short)?.calls;
        if !labels(&faulty.calls).is_subset(&labels(&calm_calls)) {
            calm_calls = trace(calm)?.calls;
        }
        Some(Self { faulty, calm_calls })
    }

    pub(super) fn firings(&self) -> &[Firing] {
        &self.faulty.firings
    }

    fn fired_at(&self, index: usize) -> Option<Instant> {
        self.firings().iter().find(|firing| firing.step == StepIx(index)).map(|firing| firing.at)
    }

    /// `None` unless this step has struck a request.
    pub(super) fn tie(&self, drill: &DrillSpec, index: usize) -> Option<Tie> {
        tie(&drill.steps[index], self.fired_at(index)?.as_micros(), &self.faulty.calls, &self.calm_calls)
    }

    /// Ties a step to the request that it struck. Returns whether there was one.
    pub(super) fn tie_step(&self, drill: &mut DrillSpec, index: usize) -> bool {
        let Some((tie, fired_at)) = self.tie(drill, index).zip(self.fired_at(index)) else { return false };

        // The later steps keep their distance from the moment at which this one has fired.
        drill.steps[index].start = Start::At(fired_at.since(Instant::ZERO));
        wait_for(drill, index, Trigger::Breakpoint(tie.breakpoint.clone()));
        drill.steps[index].start = tie.into_start();
        true
    }

    /// The drill with each fault tied to its request. `None` if none has struck one.
    ///
    /// A step that counts calls from a moment hits another call once an earlier step is gone, so it seems to need all of them.
    pub(super) fn tie_all(&self, drill: &DrillSpec) -> Option<DrillSpec> {
        let mut tied = drill.clone();
        let mut is_changed = false;

        for index in (0..drill.steps.len()).filter(|index| can_be_tied(&drill.steps[*index])) {
            is_changed |= self.tie_step(&mut tied, index);
        }
        is_changed.then_some(tied)
    }
}

/// The requests during which these calls were made.
fn labels(calls: &[Call]) -> BTreeSet<&str> {
    calls.iter().filter_map(|call| call.during.as_ref()).map(|request| request.label.as_str()).collect()
}

/// Has a step wait for a trigger. The timed steps after it keep their distance.
pub(super) fn wait_for(drill: &mut DrillSpec, index: usize, trigger: Trigger) {
    let moments = earliest_with_breakpoints(&drill.steps);
    drill.steps[index].start = Start::AfterEvent(trigger, Duration::ZERO);

    for later in index + 1..drill.steps.len() {
        if let Start::At(at) = drill.steps[later].start {
            drill.steps[later].start =
                Start::AfterStep(StepIx(later - 1), at.saturating_sub(moments[later - 1]));
        }
    }
}

/// The tie for a step that has fired at `fired_us` in a run with these `calls`. `calm` has the calls of the same run without faults.
fn tie(step: &Step<Trigger>, fired_us: u64, calls: &[Call], calm: &[Call]) -> Option<Tie> {
    let is_candidate =
        |call: &Call| call.at_us <= fired_us && call.during.is_some() && call.operation.is_output();
    let latest = calls.iter().rposition(is_candidate);
    let at_latest = || tie_to_call(breakpoint_at(&calls[latest?]), latest?, fired_us, calls, calm);

    match &step.start {
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), delay) => {
            let hit_us = fired_us.checked_sub(firedrill_world::micros(*delay))?;
            let hit = calls.iter().rposition(|call| call.at_us <= hit_us && call.fits(breakpoint))?;
            let at_hit = tie_to_call(breakpoint.clone(), hit, fired_us, calls, calm)?;

            // A delay can lead into a later request, and an edit of the visit changes the distance between the two.
            let is_in_later_request =
                latest.is_some_and(|latest| latest > hit && calls[latest].during != calls[hit].during);
            if is_in_later_request { at_latest() } else { Some(at_hit) }
        }
        Start::At(_) => at_latest(),
        Start::AfterEvent(..) | Start::AfterStep(..) => None,
    }
}

/// `None` if the call at this position is background work.
fn tie_to_call(
    mut breakpoint: Breakpoint,
    position: usize,
    fired_us: u64,
    calls: &[Call],
    calm: &[Call],
) -> Option<Tie> {
    let call = &calls[position];
    let request = call.during.as_ref()?;
    let is_alike = |other: &&Call| other.during.as_ref() == Some(request) && other.fits(&breakpoint);
    breakpoint.nth = calls[..=position].iter().filter(is_alike).count() as u64;
    if !recurs(&breakpoint, &request.label, calm) {
        return None;
    }

    // Counting begins as early as it can, so that a slower or a faster visit still has the request ahead.
    let is_earlier =
        |other: &&Call| other.is_during(&request.label) && other.during.as_ref() != Some(request);
    let earlier_us = calls[..position].iter().rfind(is_earlier).map(|earlier| earlier.at_us);
    let from = Duration::from_millis(earlier_us.map_or(0, |at_us| at_us / 1_000 + 1));

    breakpoint.from = breakpoint.from.map(|_| from);
    breakpoint.filter =
        CallFilter { during: Some(request.label.clone()), gap_min: None, gap_max: None, ..breakpoint.filter };
    Some(Tie { breakpoint, delay: Duration::from_micros(fired_us - call.at_us) })
}

fn breakpoint_at(call: &Call) -> Breakpoint {
    Breakpoint {
        operation: call.operation,
        object: shape(call),
        filter: CallFilter::default(),
        nth: 1,
        from: Some(Duration::ZERO),
        on: vec![call.host],
    }
}

/// Whether the requests with this label make the call without faults. Two requests of a visit may share a label and differ in their calls.
fn recurs(breakpoint: &Breakpoint, label: &str, calm: &[Call]) -> bool {
    let mut counts: BTreeMap<u64, u64> = BTreeMap::new();
    for call in calm.iter().filter(|call| call.is_during(label)) {
        let request = call.during.as_ref().expect("it is during a request");
        *counts.entry(request.number).or_default() += u64::from(call.fits(breakpoint));
    }

    let with_call = counts.values().filter(|count| **count >= breakpoint.nth).count();
    with_call > 0 && with_call * 2 >= counts.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::file::Span;
    use crate::model::record::InFlight;
    use crate::model::scenario::{Action, Operation, VERBS};

    #[test]
    fn a_step_with_a_delay_is_tied_to_the_request_that_it_has_struck() {
        let call = |number: u64, label: &str| Call {
            follows: None,
            at_us: number * 500_000,
            host: 0,
            operation: Operation::Sync,
            object: "data".to_owned(),
            site: String::new(),
            exchange: None,
            during: Some(InFlight { label: label.to_owned(), number }),
        };
        let calls = [call(1, "POST /users"), call(2, "POST /orders")];

        let tied = |delay_ms| {
            let delay = Duration::from_millis(delay_ms);
            let step = Step {
                id: None,
                start: Start::AfterEvent(Trigger::Breakpoint(breakpoint_at(&calls[0])), delay),
                action: Action::new(&VERBS[0]),
                lasts: None,
                each_time: false,
                every: None,
                until: None,
                span: Span::default(),
            };
            let Tie { breakpoint, delay } = tie(&step, 500_000 + delay_ms * 1_000, &calls, &calls).unwrap();
            (breakpoint.filter.during.unwrap(), delay.as_millis())
        };

        assert_eq!(tied(20), ("POST /users".to_owned(), 20));
        assert_eq!(tied(520), ("POST /orders".to_owned(), 20));
    }
}
