//! The [survey](super::survey) of a turmoil test. Its whole run is short work, so strikes count its calls from the start.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{HostIx, Instant, micros};

use super::activity::{Activity, CountedCall, Occasion};
use super::backend::TestRules;
use super::rota::Rota;
use super::survey::{Packet, Phase, Sighting, Survey, gather_points, lines};
use super::survey_of_run::reduced;
use crate::model::ordering::OrderByKey;
use crate::model::record::{Call, Record};
use crate::model::scenario::{Facility, Operation};

/// The most points of one service. File names with words that vary, such as random letters, would give a point for each file.
const POINTS_MAX: usize = 64;

impl Survey {
    /// `record` is that of a run without faults. `rota` has no survey yet.
    pub(crate) fn of_test(rota: Rota<'_>, rules: TestRules, record: &Record) -> Self {
        let has_points = rules.has_points;
        let end = rules.end;
        let mut survey = Self { test: Some(rules), limit_us: micros(end), ..Self::default() };

        let passages = record.passages.iter().filter(|passage| passage.sent <= Instant::ZERO.after(end));
        survey.packets = passages
            .map(|passage| Packet {
                sent: passage.sent.since(Instant::ZERO),
                ends: [passage.from, passage.to],
            })
            .collect();
        survey.packets.order_by_key(|packet| packet.sent);

        let rota = Rota { survey: Some(&survey), ..rota };
        let mut calls = reduced(rota, &record.calls);
        let facilities = facilities(rota, &calls);
        if !has_points {
            return Self { facilities, ..survey };
        }

        let contexts = contexts(&record.calls);
        let of_start = calls_of_start(&record.calls, &calls);
        let activity = counted_activity(&calls, &contexts, micros(end));
        calls.retain(|call| call.operation.is_step());
        calls.extend(reduced(rota, &lines(rota.like, record)));

        // The test starts a host again as it did the first time.
        let in_phase = |phase, calls: Vec<Call>| calls.into_iter().map(move |call| Sighting { phase, call });
        let sightings = in_phase(Phase::Boot, of_start.clone())
            .chain(in_phase(Phase::Recovery, of_start))
            .chain(in_phase(Phase::Service, calls));
        Self { points: gather_points(sightings), activity, facilities, ..survey }
    }

    /// Adds the lines that only a drill with faults has logged. `rota` has this survey.
    pub(crate) fn with_reactions(&self, rota: Rota<'_>, records: &[Record]) -> Self {
        let all = records.iter().flat_map(|record| reduced(rota, &lines(rota.like, record)));
        let is_new = |line: &Call| self.points.iter().all(|point| point.object != line.object);

        let mut survey = self.clone();
        survey
            .points
            .extend(gather_points(all.filter(is_new).map(|call| Sighting { phase: Phase::Reaction, call })));
        survey
    }
}

/// What each host uses. A replica is taken to use what any of its equivalent hosts does.
fn facilities(rota: Rota<'_>, calls: &[Call]) -> Vec<(HostIx, Facility)> {
    let equivalent_hosts = rota.equivalent_hosts();

    let mut used = Vec::new();
    for call in calls {
        if let Some(facility) = Facility::of_call(call.operation)
            && !used.contains(&(HostIx(call.host), facility))
        {
            used.extend(equivalent_hosts[call.host].iter().map(|host| (*host, facility)));
        }
    }
    used
}

/// For each call, the previous step of its host. Before a send, only a file operation counts, as sends follow each other by chance.
fn contexts(calls: &[Call]) -> Vec<Option<Operation>> {
    let mut previous: BTreeMap<usize, Operation> = BTreeMap::new();

    let context = |call: &Call| {
        if !call.operation.is_step() {
            return None;
        }
        let before = previous.insert(call.host, call.operation)?;
        if before.is_on_file() || call.operation.is_on_file() { Some(before) } else { None }
    };
    calls.iter().map(context).collect()
}

/// The file operations that hosts make before they first use the network, each also as `any`: a recovery may make others in their place.
fn calls_of_start(original: &[Call], reduced: &[Call]) -> Vec<Call> {
    assert_eq!(original.len(), reduced.len(), "each call has its reduced form at the same position");

    let mut started: Vec<usize> = Vec::new();
    let mut calls = Vec::new();

    // Equivalent hosts start alike, so the one that stands for them is enough.
    let own = original.iter().zip(reduced).filter(|(original, reduced)| original.host == reduced.host);
    for (_, call) in own.filter(|(_, call)| call.operation != Operation::Barrier) {
        if started.contains(&call.host) {
            continue;
        }
        if call.operation.is_on_file() {
            calls.push(call.clone());
            calls.push(Call { operation: Operation::Any, object: String::new(), ..call.clone() });
        } else {
            started.push(call.host);
        }
    }
    calls
}

/// The routines of all steps, each with its occasions.
fn counted_activity(calls: &[Call], contexts: &[Option<Operation>], end_us: u64) -> Activity {
    assert_eq!(calls.len(), contexts.len());

    let mut occasions: BTreeMap<(usize, Operation, &str), Vec<Occasion>> = BTreeMap::new();
    let mut steps = Vec::new();
    for (call, follows) in calls.iter().zip(contexts).filter(|(call, _)| call.operation.is_step()) {
        let point = (call.host, call.operation, call.object.as_str());
        if !occasions.contains_key(&point)
            && occasions.keys().filter(|known| known.0 == call.host).count() == POINTS_MAX
        {
            continue;
        }

        let known = occasions.entry(point).or_default();
        let earlier: usize = known.iter().map(|occasion| occasion.calls.len()).sum();
        let counted = CountedCall { nth: earlier as u64 + 1, at: Duration::from_micros(call.at_us) };
        match known.iter_mut().find(|occasion| occasion.follows == *follows) {
            Some(occasion) => occasion.calls.push(counted),
            None => known.push(Occasion { follows: *follows, calls: vec![counted] }),
        }
        steps.push(call.clone());
    }

    let last_us = steps.last().map_or(end_us, |call| call.at_us.max(end_us));
    let mut activity = Activity::during(&steps, 0..=last_us, Some(0..=last_us));
    for routine in &mut activity.routines {
        let point = (routine.host.0, routine.operation, routine.object.as_str());
        routine.occasions = occasions.get(&point).expect("each step has an occasion").clone();
        // A test runs no job between its calls.
        routine.gaps.clear();
    }
    activity
}
