//! Concentrates the payments and calls of a drill at its start and around its faults.
//!
//! Payments are most of the cost of a drill, and those on a healthy cluster test little. Between the faults, clients pay just often
//! enough to keep sessions open.

use std::ops::Range;
use std::time::Duration;

use crate::planning::draw::Draw;
use crate::planning::planned::{self, Planned, call, insert, limit_ms, repeat};
use crate::scenario::catalog::action;
use crate::scenario::catalog::properties::{Object, Properties, Role};
use crate::scenario::model::{Scenario, Start, Step, Value, Work};

/// The time between two payments, and between two random calls, away from the faults.
const QUIET_MS: u64 = 2_500;
/// Clients are busy for this long at the start. A bug that needs no fault then fails the first drill at once.
const OPENING_MS: u64 = 1_500;
/// A burst begins this long before a fault begins or ends, and goes on for as long after that.
const MARGIN_MS: u64 = 250;
/// For how long clients stay busy while a fault acts on their requests.
const STORE_FAULT_MS_MAX: u64 = 2_500;

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// The stretches of a drill in which clients are busy, in order and without overlaps.
fn busy_stretches(steps: &[Step], limit_ms: u64) -> Vec<Range<u64>> {
    let opening = 0..OPENING_MS;
    let mut stretches = vec![opening];
    for step in steps {
        let role = Properties::of(step.action.verb).role;
        let Start::At(at) = step.start else { continue };
        if role == Role::Workload {
            continue;
        }

        let at_ms = millis(at);
        let lasts_ms = step.lasts.map(millis);
        let acts_on_requests = matches!(role, Role::Fault { object: Object::StoreClient, .. });
        let busy_ms = if acts_on_requests { lasts_ms.unwrap_or(limit_ms).min(STORE_FAULT_MS_MAX) } else { 0 };

        stretches.push(at_ms.saturating_sub(MARGIN_MS)..at_ms + busy_ms + MARGIN_MS);
        stretches.extend(
            lasts_ms
                .map(|lasts_ms| (at_ms + lasts_ms).saturating_sub(MARGIN_MS)..at_ms + lasts_ms + MARGIN_MS),
        );
    }
    stretches.sort_by_key(|stretch| stretch.start);

    let mut merged: Vec<Range<u64>> = Vec::new();
    for stretch in stretches {
        let stretch = stretch.start.max(1)..stretch.end.min(limit_ms);
        match merged.last_mut() {
            Some(last) if stretch.start <= last.end => last.end = last.end.max(stretch.end),
            _ => merged.push(stretch),
        }
    }
    merged
}

/// Slows the payments of a drill down, and adds a burst around each fault. With `has_calls`, random calls follow the same pattern.
pub(super) fn with_bursts(drill: &mut Scenario, draw: &mut Draw, has_calls: bool) {
    let limit_ms = limit_ms(drill);
    let quiet = Duration::from_millis(QUIET_MS.min(limit_ms / 8).max(1));

    let mut payment_ms = None;
    for workload in drill.workloads.iter_mut().filter(|workload| matches!(workload.work, Work::Transfer(_))) {
        // A story that needs busy clients has set a short interval.
        payment_ms = Some(millis(workload.every).min(draw.pick(&[20, 50, 50, 100])));
        workload.every = workload.every.max(quiet);
    }

    let call_ms = draw.pick(&[70, 130]);
    for stretch in busy_stretches(&drill.steps, limit_ms) {
        let bursts = payment_ms.map(|interval_ms| {
            let count = Value::Count(((stretch.end - stretch.start) / interval_ms).clamp(1, 10_000));
            let burst =
                action("burst").with("count", count).with("interval", Duration::from_millis(interval_ms));
            Planned { at_ms: stretch.start, lasts_ms: None, action: burst }
        });
        for step in planned::steps(limit_ms, bursts.into_iter().collect()) {
            insert(drill, step);
        }

        if has_calls {
            repeat(drill, call("any"), stretch.start + draw.between(0, call_ms), call_ms, stretch.end);
        }
    }

    if has_calls {
        repeat(drill, call("any"), draw.between(1, 500), millis(quiet), limit_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::catalog::on;
    use crate::scenario::model::Target;

    #[test]
    fn clients_are_busy_at_the_start_and_when_a_fault_begins_or_ends() {
        let pause =
            |at_ms, lasts_ms| Planned { at_ms, lasts_ms: Some(lasts_ms), action: on("pause", Target::ANY) };
        let steps = planned::steps(20_000, vec![pause(1_600, 300), pause(5_000, 14_900)]);

        assert_eq!(busy_stretches(&steps, 20_000), [1..2_150, 4_750..5_250, 19_650..20_000]);
    }
}
