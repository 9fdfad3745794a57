//! The outcome of a run that is over, with what its verdict rests on.

use firedrill_world::{Instant, micros};

use super::Simulated;
use crate::drill::conductor::Conductor;
use crate::drill::outcome::{Judged, Outcome, Phases};
use crate::drill::words;
use crate::identity;
use crate::scenario::StepIx;
use crate::system::System;

/// What came of a run.
pub(in crate::drill) fn judged<S: System>(
    conductor: Conductor<'_, Simulated<'_, S>>,
    phases: &Phases,
) -> Judged {
    let unfired: Vec<usize> = conductor.unfired().map(|step| step.0).collect();
    let (firings, changes): (Vec<_>, _) = (conductor.firings().collect(), conductor.changes());
    let acted: Vec<StepIx> = firings.iter().filter(|firing| firing.acted).map(|firing| firing.step).collect();
    let mut cluster = conductor.levers;
    let is_idle = |ix: &usize| !unfired.contains(ix) && !acted.contains(&StepIx(*ix));
    let scenario = cluster.scenario;
    cluster.close_basis(phases.has_settled);
    let incomplete = cluster.incomplete();
    let blamed = cluster.violation.as_ref().or(cluster.unsupported.as_deref());
    let (culprit, kind) = blamed.map(|broken| cluster.culprit(broken)).unwrap_or_default();
    if let Some((broken, host)) = cluster.violation.as_mut().zip(culprit) {
        broken.nodes = vec![scenario.name_of(host).to_owned()];
    }
    let mut outcome = Outcome {
        seed: cluster.options.seed.unwrap_or(scenario.seed),
        idle: (0..scenario.steps.len()).filter(is_idle).collect(),
        unfired,
        firings,
        changes,
        recovered_us: phases.recovered.map(micros),
        recovers_within_us: micros(phases.within),
        end: cluster.sim.now(),
        drill_end: phases.drill_end,
        stats: cluster.sim.stats(),
        digest: cluster.watch.digest(),
        passages: cluster.sim.take_traffic(Instant::FAR_FUTURE),
        history: cluster.clients.as_mut().map_or_else(Vec::new, |(_, traffic)| traffic.take_history()),
        expectations: cluster.expectations.results(|expect| words::expect(scenario, expect)),
        marks: cluster.watch.trail.into_marks(),
        violation: cluster.violation,
        story: cluster.story,
        beliefs: cluster.beliefs,
    };
    if outcome.failure().is_none() {
        outcome.violation = incomplete;
    }
    let identity = outcome.failure().map(|failure| {
        identity::of(
            &failure,
            outcome.violation.as_ref(),
            &outcome.expectations,
            &kind,
            &scenario.host_names(),
        )
    });
    Judged { outcome, basis: cluster.basis, identity, culprit, events: cluster.events, void: None }
}
