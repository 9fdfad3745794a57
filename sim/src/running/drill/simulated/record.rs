//! Gathers the record of a run that is over.

use crate::model::record::{NominalCost, Record};
use crate::model::scenario::{StepIx, Trigger};
use firedrill_world::{Instant, micros};

use super::Simulated;
use crate::running::drill::conductor::Conductor;
use crate::running::drill::levers::Levers as _;
use crate::running::drill::options::Phases;
use crate::running::drill::traffic::Traffic;
use crate::running::system::System;

/// What came of a run.
pub(in crate::running::drill) fn record<S: System>(
    conductor: Conductor<'_, Simulated<'_, S>, Trigger>,
    phases: &Phases,
) -> Record {
    let scenario = conductor.levers.scenario;
    let steps = conductor.record(conductor.levers.options.seed.unwrap_or(scenario.seed));
    let mut cluster = conductor.levers;
    cluster.judge_history_so_far();

    let faults = cluster.fault_spans(&steps.firings, phases.drill_end);
    if phases.has_settled && cluster.events.violation.is_none() {
        cluster.judge_ended_outages(faults.iter().map(|fault| fault.over_at).max().unwrap_or_default());
    }

    cluster.warn_of_partial_name();
    cluster.miss_commands(&steps.firings);
    cluster.close_basis(phases.has_settled);
    let blamed = cluster.events.violation.as_ref().or(cluster.unsupported.as_deref());
    let culprit = blamed.and_then(|broken| broken.culprit);
    let kind = blamed.map(|broken| cluster.kind_of(broken)).unwrap_or_default();
    if let Some((broken, host)) = cluster.events.violation.as_mut().zip(culprit) {
        broken.nodes = vec![scenario.name_of(host).to_owned()];
    }
    let work = cluster.client_work(&faults, phases.drill_end);
    let services = cluster.service_work(&faults);
    let calm_until = cluster.first_fault.unwrap_or_else(|| cluster.now());
    let usual_requests = if cluster.options.trace { cluster.exchanges.usual(calm_until) } else { Vec::new() };
    let other_kinds =
        steps.unfired.iter().map(|step| (*step, cluster.calls.other_kinds(StepIx(*step)))).collect();
    let history = cluster.traffic.as_mut().map(Traffic::take_history).unwrap_or_default();
    let down = cluster.missing().len() + cluster.lost_members().len();
    let mut passages = cluster.sim.take_traffic(Instant::FAR_FUTURE);
    passages.retain(|passage| passage.sent >= cluster.origin);
    for passage in &mut passages {
        (passage.sent, passage.ended) = (cluster.in_drill(passage.sent), cluster.in_drill(passage.ended));
    }
    let mut marks = std::mem::take(&mut cluster.watch.trail).into_marks();
    marks.iter_mut().for_each(|mark| mark.at = cluster.in_drill(mark.at));
    let record = Record {
        cost: NominalCost { setup: cluster.setup_cost, drill: cluster.nominal_cost() },
        expectations: cluster.events.results(),
        violation: cluster.events.violation,
        basis: cluster.basis,
        exits: cluster.exits,
        is_abandoned: cluster.is_abandoned,
        culprit,
        kind,
        history,
        down,
        work,
        services,
        usual_requests,
        other_kinds,
        passages,
        marks,
        events: cluster.events.kinds,
        kinder: cluster.kinder,
        recovered_us: phases.recovered.map(micros),
        recovers_within_us: micros(phases.within),
        drill_end: phases.drill_end,
        stats: cluster.sim.stats(),
        digest: cluster.watch.digest(),
        story: cluster.events.story,
        beliefs: cluster.beliefs,
        calls: cluster.made,
        ..steps
    };
    record.close(scenario)
}
