//! Turns the record of a run without faults into a [survey](super::survey).

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::{HostIx, micros};

use super::activity::{Activity, exchanges_in_writes, replies_in_context};
use super::draw::calm_ms;
use super::rota::Rota;
use super::settings::clients;
use super::survey::{Phase, Sighting, Survey, gather_points, hosts, lines, observed, shape, short_work};
use crate::model::ordering::Gather;
use crate::model::record::{Call, Record};
use crate::model::scenario::Operation;

impl Survey {
    /// Surveys the run of [`Survey::drill`], whose record has its story and its calls. `rota` has no survey yet.
    pub(crate) fn of(rota: Rota<'_>, record: &Record) -> Self {
        let like = rota.like;
        let limit_us = micros(observed(like, rota.words));
        let booted_us = if like.has_setup() { 1 } else { calm_ms(limit_us / 1_000) * 1_000 };

        let calls = reduced(rota, &record.calls);
        let in_service_us = booted_us..=limit_us.saturating_sub(1);
        let mut activity = Activity::of(&calls, &clients(like), in_service_us.clone());
        let learned = record.basis.learned.as_deref();
        activity.requests_in_writes = exchanges_in_writes(Operation::Request, &calls, learned);
        activity.replies_in_writes = exchanges_in_writes(Operation::Reply, &calls, learned);
        activity.replies_in_context = replies_in_context(&calls, &in_service_us);
        if rota.backend().merges_replicas() {
            activity.routines.iter_mut().for_each(|routine| routine.gaps.clear());
        }

        let mut short_activities = Vec::new();
        for service in like.stack.iter().flat_map(|stack| &stack.services) {
            if let Some(work_us) = short_work(like, record, service, &activity) {
                let during_work = Activity::during(&calls, in_service_us.clone(), Some(work_us));
                short_activities.push((service.hosts.clone(), during_work));
            }
        }

        // The story of a state machine has its events, and no log.
        let lines = if rota.words.capabilities.programs { lines(like, record) } else { Vec::new() };
        let phase_at = |at_us| match at_us {
            _ if at_us >= limit_us => Phase::Recovery,
            _ if at_us >= booted_us => Phase::Service,
            _ => Phase::Boot,
        };
        let steps = calls.into_iter().filter(|call| call.operation.is_step());
        let mut points =
            gather_points(steps.chain(lines).map(|call| Sighting { phase: phase_at(call.at_us), call }));

        // A line that every start prints, or that comes all the time, marks no moment.
        let at_boot = points.iter().filter(|point| point.phase == Phase::Boot);
        let at_boot: BTreeSet<_> = at_boot.map(|point| (point.object.clone(), hosts(point))).gather();
        let stack = &like.stack;
        let replicas = |host| {
            let service = stack.as_ref().and_then(|stack| stack.service_of(HostIx(host)));
            service.map_or(like.hosts.len(), |service| service.hosts.len())
        };
        points.retain(|point| {
            let is_of_a_role = point.seen.len() < replicas(point.seen[0].0);
            let is_news = !at_boot.contains(&(point.object.clone(), hosts(point)));
            point.operation != Operation::Log || (point.is_rare() && (is_of_a_role || is_news))
        });
        Self {
            points,
            activity,
            short_activities,
            services: record.services.clone(),
            usual_requests: record.usual_requests.clone(),
            learned: record.basis.learned.clone(),
            callees: callees_by_request(&record.calls),
            has_history: !record.history.entries.is_empty(),
            booted_us,
            limit_us,
            has_spare_nodes: rota.words.capabilities.machines && rota.count_spare_nodes() > 0,
            ..Self::default()
        }
    }
}

fn callees_by_request(calls: &[Call]) -> BTreeMap<String, BTreeSet<usize>> {
    let mut callees: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for call in calls.iter().filter(|call| call.operation == Operation::Request) {
        if let (Some(request), Some((callee, _))) = (&call.during, &call.exchange) {
            callees.entry(request.label.clone()).or_default().insert(*callee);
        }
    }
    callees
}

/// Normalises calls: an object becomes its shape, and a host the first of its [equivalent hosts](Rota::equivalent_hosts).
pub(super) fn reduced(rota: Rota<'_>, calls: &[Call]) -> Vec<Call> {
    let equivalent_hosts = rota.equivalent_hosts();

    let reduce = |call: &Call| Call {
        host: equivalent_hosts.get(call.host).map_or(call.host, |hosts| hosts[0].0),
        object: shape(call),
        site: String::new(),
        exchange: call.exchange.clone(),
        during: call.during.clone(),
        follows: call.follows.clone(),
        ..*call
    };
    calls.iter().map(reduce).collect()
}
