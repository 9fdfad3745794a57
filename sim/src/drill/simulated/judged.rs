//! The outcome of a run that is over, with what its verdict rests on.

use crate::scenario::Trigger;
use firedrill_world::{Instant, micros};

use super::Simulated;
use crate::clients;
use crate::drill::conductor::Conductor;
use crate::drill::outcome::{Judged, Outcome, Phases};
use crate::drill::traffic::Traffic;
use crate::system::System;

/// What came of a run.
pub(in crate::drill) fn judged<S: System>(
    conductor: Conductor<'_, Simulated<'_, S>, Trigger>,
    phases: &Phases,
) -> Judged {
    let scenario = conductor.levers.scenario;
    let steps = conductor.outcome(conductor.levers.options.seed.unwrap_or(scenario.seed));
    let mut cluster = conductor.levers;
    cluster.judge_history_so_far();
    cluster.warn_of_partial_name();
    cluster.miss_commands(&steps.firings);
    cluster.close_basis(phases.has_settled);
    let blamed = cluster.events.violation.as_ref().or(cluster.unsupported.as_deref());
    let (culprit, kind) = blamed.map(|broken| cluster.culprit(broken)).unwrap_or_default();
    if let Some((broken, host)) = cluster.events.violation.as_mut().zip(culprit) {
        broken.nodes = vec![scenario.name_of(host).to_owned()];
    }
    let history = cluster.traffic.as_mut().map(Traffic::take_history).unwrap_or_default();
    let down = cluster.missing().len();
    let mut passages = cluster.sim.take_traffic(Instant::FAR_FUTURE);
    passages.retain(|passage| passage.sent >= cluster.origin);
    for passage in &mut passages {
        (passage.sent, passage.ended) = (cluster.in_drill(passage.sent), cluster.in_drill(passage.ended));
    }
    let mut marks = std::mem::take(&mut cluster.watch.trail).into_marks();
    marks.iter_mut().for_each(|mark| mark.at = cluster.in_drill(mark.at));
    let outcome = Outcome {
        recovered_us: phases.recovered.map(micros),
        recovers_within_us: micros(phases.within),
        drill_end: phases.drill_end,
        stats: cluster.sim.stats(),
        digest: cluster.watch.digest(),
        passages,
        history: clients::operations(&history),
        expectations: cluster.events.results(),
        marks,
        violation: cluster.events.violation,
        story: cluster.events.story,
        beliefs: cluster.beliefs,
        ..steps
    };
    // A check that is missed is nobody's fault.
    let kind = if outcome.failure().is_some() { &kind } else { "" };
    let (events, kinder, calls) = (cluster.events.kinds, cluster.kinder, cluster.made);
    Judged {
        history,
        culprit,
        events,
        kinder,
        down,
        calls,
        ..Judged::new(scenario, outcome, cluster.basis, kind)
    }
}
