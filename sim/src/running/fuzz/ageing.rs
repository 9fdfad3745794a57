//! Ages a system: runs its load without faults for much longer than a drill, to find the file operations that only happen then.
//!
//! Invariant: the run has `shared_until`, and so have the drills at its points. They are the same run until their faults.
//!
//! Spec: docs/reference/stacks.md, An aged system.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{HostIx, micros};

use super::survey::{Age, RareMoment, RarePoint, Survey, shape};
use crate::model::ordering::OrderByKey;
use crate::model::record::{Call, NominalCost, Record, identity};
use crate::model::scenario::{Breakpoint, CallFilter, DrillSpec, Operation};

/// How long the system runs at first. While new points still appear in the last third of its run, it goes on for three times as long.
const FIRST_AGE: Duration = Duration::from_secs(5 * 60);
const AGE_MAX: Duration = Duration::from_secs(45 * 60);
/// The nominal cost of ageing, with every try that starts again from the set-up. It does not apply if the file sets `age`.
const BUDGET: Duration = Duration::from_secs(12);
/// How many of a point's moments are kept. Later rounds take them in turn.
const MOMENTS_MAX: usize = 3;
/// A sync that begins this soon after a rare call is meant to make that call durable.
const SYNCED_WITHIN_US: u64 = 50_000;
/// Breakpoints count from a whole second that is at least this long before their call.
const LEAD_US: u64 = 1_000_000;
/// How long a drill goes on after its restart.
pub(super) const AFTER_RARE_CALL: Duration = Duration::from_secs(5);
/// The values of `power_loss` that the power losses at one point take in turn. `None` leaves the outcome to the seed.
///
/// A point gets few tries, and a random outcome seldom has later writes on the disk without earlier ones. The length is coprime to every
/// number of moments, so each moment meets each fate.
pub(super) const FATES: [Option<&str>; 5] = [Some("overwrites"), None, Some("lost"), Some("torn"), None];

/// What one aged drill strikes.
#[derive(Clone, Copy)]
pub(super) struct AgedTurn<'a> {
    /// The position of its point.
    pub(super) position: usize,
    pub(super) moment: &'a RareMoment,
    /// An element of [`FATES`], for a drill that cuts the power.
    pub(super) fate: Option<&'static str>,
}

impl<'a> AgedTurn<'a> {
    /// The turn of the drill with this number, among those that go through `points`.
    pub(super) fn new(points: &[&'a RarePoint], number: u64) -> Self {
        let index_in = |number: u64, length: usize| {
            usize::try_from(number % length as u64).expect("it is less than a length")
        };

        let position = index_in(number, points.len());
        let pass = number / points.len() as u64;
        let moments = &points[position].moments;

        // With many points a round has one pass, which should still have every fate.
        let fate = FATES[(index_in(pass, FATES.len()) + position) % FATES.len()];
        Self { position, moment: &moments[index_in(pass, moments.len())], fate }
    }
}

/// Whether each longer try continues from a snapshot of the previous one, given the cost of the survey.
///
/// That snapshot cannot go back to serve other drills, so it needs a set-up of its own. Continuing saves up to a third of the budget, but
/// only if there is a second try.
pub(crate) fn is_worth_ageing_in_steps(survey: NominalCost) -> bool {
    survey.setup < BUDGET / 6
}

impl Survey {
    /// Finds the rare points of these hosts. `cost` is that of the survey, and `play` has to keep the calls.
    pub(crate) fn age(
        &mut self,
        like: &DrillSpec,
        hosts: &[HostIx],
        asked_for: Option<Duration>,
        cost: NominalCost,
        play: &dyn Fn(DrillSpec) -> Option<Record>,
    ) {
        let surveyed = Duration::from_micros(self.limit_us);
        let affordable = |spent: Duration, cost: Duration, ran: Duration| {
            let seconds = BUDGET.saturating_sub(spent).as_micros() * u128::from(ran.as_secs())
                / cost.as_micros().max(1);
            Duration::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX))
        };

        let mut wanted = asked_for.unwrap_or(FIRST_AGE);
        let mut length =
            asked_for.unwrap_or_else(|| wanted.min(affordable(Duration::ZERO, cost.drill, surveyed)));
        // The cost of the runs that a longer one has to repeat.
        let mut repeated = Duration::ZERO;
        let mut age = Age { ran_us: 0, is_limited_by_cost: true, points: 0, failure: None };

        // A run that is hardly longer than the last one would show nothing new.
        while asked_for.is_some() || length >= surveyed.max(Duration::from_micros(age.ran_us)) * 2 {
            let Some(record) = play(drill(like, length)).filter(|record| record.void.is_none()) else {
                return;
            };
            let ran = record.drill_end.unwrap_or(record.end).since(firedrill_world::Instant::ZERO);
            if !is_worth_ageing_in_steps(cost) {
                repeated += record.cost.drill;
            }

            self.rare_points = self.rare_points_in(like, &record.calls, hosts, ran);
            let failure = record.failure().filter(|_| record.drill_end.is_none());
            age = Age {
                ran_us: micros(ran),
                is_limited_by_cost: length < wanted,
                points: self.rare_points.len(),
                failure: failure.map(|failure| identity::rule(&failure).to_owned()),
            };

            let newest = self.rare_points.last().map(|point| point.moments[0].at);
            let is_settled = newest < Some(ran * 2 / 3);
            if is_settled || asked_for.is_some() || age.failure.is_some() || wanted >= AGE_MAX {
                break;
            }
            wanted *= 3;
            length = wanted.min(affordable(repeated, record.cost.drill, ran));
            age.is_limited_by_cost = true;
        }
        self.age = Some(age);
    }

    /// In the order of their first moments.
    fn rare_points_in(
        &self,
        like: &DrillSpec,
        calls: &[Call],
        hosts: &[HostIx],
        ran: Duration,
    ) -> Vec<RarePoint> {
        let service_of = |host: HostIx| like.stack.as_ref()?.service_of(host).map(|service| service.hosts[0]);
        let kind_of = |call: &Call| (service_of(HostIx(call.host)), call.operation, shape(call));
        // A sync of the whole file system has no name that a breakpoint could wait for.
        let is_routine = |kind: &(Option<HostIx>, Operation, String)| {
            let mut routines = self.activity.routines.iter();
            kind.2.is_empty()
                || routines.any(|routine| {
                    (service_of(routine.host), routine.operation, &routine.object)
                        == (kind.0, kind.1, &kind.2)
                })
        };

        let mut on_files: Vec<&Call> =
            calls.iter().filter(|call| hosts.contains(&HostIx(call.host))).collect();
        on_files.retain(|call| call.operation.is_output() && !call.operation.is_on_network());
        let in_service_us = self.booted_us.max(LEAD_US)..micros(ran.saturating_sub(AFTER_RARE_CALL));

        let mut points: BTreeMap<_, Vec<RareMoment>> = BTreeMap::new();
        for (index, call) in
            on_files.iter().enumerate().filter(|(_, call)| in_service_us.contains(&call.at_us))
        {
            let kind = kind_of(call);
            let known = points.get(&(kind.clone(), false)).map_or(&[][..], Vec::as_slice);
            // A compaction writes many times. One of those writes stands for all.
            let is_same_burst = known.last().is_some_and(|last| call.at_us < micros(last.at) + LEAD_US);
            if known.len() == MOMENTS_MAX || is_same_burst || is_routine(&kind) {
                continue;
            }

            let moment = RareMoment::at(call, &on_files[..index]);
            let soon =
                on_files[index..].iter().take_while(|later| later.at_us <= call.at_us + SYNCED_WITHIN_US);
            let sync =
                soon.copied().find(|later| later.host == call.host && later.operation == Operation::Sync);
            if let Some(sync) = sync.filter(|sync| is_routine(&kind_of(sync))) {
                let delay = Duration::from_millis((sync.at_us - call.at_us) / 1_000 + 1);
                points.entry((kind.clone(), true)).or_default().push(RareMoment { delay, ..moment.clone() });
            }
            points.entry((kind, false)).or_default().push(moment);
        }

        let mut points: Vec<RarePoint> = points.into_values().map(|moments| RarePoint { moments }).collect();
        points.order_by_key(|point| point.moments[0].at + point.moments[0].delay);
        points
    }

    pub(super) fn rare_points_of(&self, hosts: &[HostIx]) -> Vec<&RarePoint> {
        self.rare_points
            .iter()
            .filter(|point| point.moments.iter().all(|moment| hosts.contains(&moment.host)))
            .collect()
    }
}

impl RarePoint {
    /// In the words of a step that waits for it.
    pub(super) fn describe(&self, like: &DrillSpec) -> String {
        let first = &self.moments[0];
        let breakpoint = Breakpoint { nth: 1, from: None, ..first.breakpoint.clone() };
        let call = breakpoint.say(|host| like.name_of(host));

        if first.delay.is_zero() { call } else { format!("sync after {call}") }
    }
}

impl RareMoment {
    fn at(call: &Call, earlier: &[&Call]) -> Self {
        let from = Duration::from_secs((call.at_us - LEAD_US) / 1_000_000);
        let mut breakpoint = Breakpoint {
            operation: call.operation,
            object: shape(call),
            filter: CallFilter::default(),
            nth: 1,
            from: Some(from),
            on: vec![call.host],
        }
        .at_file_kind();

        let counted = earlier.iter().rev().take_while(|other| other.at_us >= micros(from));
        let matches = |other: &&&Call| {
            breakpoint.watches(HostIx(other.host), other.operation) && breakpoint.matches(&other.object)
        };
        breakpoint.nth += counted.filter(matches).count() as u64;
        Self {
            host: HostIx(call.host),
            at: Duration::from_micros(call.at_us),
            breakpoint,
            delay: Duration::ZERO,
        }
    }
}

fn drill(like: &DrillSpec, length: Duration) -> DrillSpec {
    DrillSpec {
        time_limit: length,
        shared_until: Some(length),
        ends_after: None,
        // Nobody asks for its verdict.
        settle_within: Some(Duration::from_millis(1)),
        resumes: None,
        steps: Vec::new(),
        expects: Vec::new(),
        ..like.clone()
    }
}
