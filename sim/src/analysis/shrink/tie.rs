//! Ties a step to the request of a visit or of a job that was being served when it struck.
//!
//! A step that waits for "the first `SET` from 4.6 s" strikes another request once the visit has been edited. A call belongs to a request if
//! that request alone is in flight, and if such requests have the call without faults too. Any other call is background work.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::model::record::Call;
use crate::model::scenario::{Breakpoint, CallFilter, Start, Step, Trigger};
use crate::running::fuzz::shape;

/// A trigger that names a request, and how long after it the step strikes.
pub(super) struct Tie {
    pub(super) breakpoint: Breakpoint,
    pub(super) delay: Duration,
}

/// The tie for a step that has fired at `fired_us` in a run with these `calls`. `calm` has the calls of the same run without faults.
pub(super) fn tie(step: &Step<Trigger>, fired_us: u64, calls: &[Call], calm: &[Call]) -> Option<Tie> {
    let (mut breakpoint, position) = match &step.start {
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), delay) => {
            let hit_us = fired_us.checked_sub(firedrill_world::micros(*delay))?;
            (
                breakpoint.clone(),
                calls.iter().rposition(|call| call.at_us <= hit_us && call.fits(breakpoint))?,
            )
        }
        Start::At(_) => {
            let is_candidate =
                |call: &Call| call.at_us <= fired_us && call.during.is_some() && call.operation.is_output();
            let position = calls.iter().rposition(is_candidate)?;
            (breakpoint_at(&calls[position]), position)
        }
        Start::AfterEvent(..) | Start::AfterStep(..) => return None,
    };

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
