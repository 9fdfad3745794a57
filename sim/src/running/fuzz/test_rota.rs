//! Which seed tries which [situation](super::situations) on which hosts of a turmoil test. Seeds take turns as [for programs](super::schedule).

use firedrill_world::HostIx;

use super::rota::Pair;
use super::schedule::{Pace, Schedule};
use super::situations::{Course, SITUATIONS, Situation};
use super::test_faults::TestFault;
use super::test_points::{TestPoints, TestWork};
use crate::model::scenario::{Dialect, DrillSpec, Facility, Operation, VERBS, Verb, VerbId};

/// The most drills of a round that go through the points of one pair. A power loss finds most, since it also loses data.
const POWER_LOSS_TURNS_MAX: usize = 24;
const TURNS_MAX: usize = 8;

/// What decides the pairs of a test.
pub(crate) struct TestRota<'a> {
    pub(crate) like: &'a DrillSpec,
    pub(crate) words: &'a Dialect,
    /// The verbs that random drills may use.
    pub(crate) verbs: &'a [&'static Verb],
    /// The hosts that may be crashed, or get a wrong clock or a failing disk.
    pub(crate) targets: &'a [HostIx],
    pub(crate) clients: &'a [HostIx],
    pub(crate) loses_power: bool,
    pub(crate) work: &'a TestWork,
}

/// The pairs of a test, including those that it rules out.
#[derive(Default)]
pub struct TestPairs {
    pub(crate) pairs: Vec<Pair>,
    /// The points of each pair.
    points: Vec<TestPoints>,
    schedule: Schedule,
}

/// One drill of a pair.
pub(super) struct TestTurn<'a> {
    pub(super) pair: &'a Pair,
    pub(super) points: &'a TestPoints,
    /// How many drills of that pair have lower seeds.
    pub(super) number: u64,
}

impl TestRota<'_> {
    pub(crate) fn pairs(&self) -> TestPairs {
        let services = self.services();
        let mut all = TestPairs::default();

        for situation in SITUATIONS {
            let Some(fault) = situation.on_turmoil else { continue };
            for (service, replicas) in &services {
                let Some((pair, points)) = self.pair(situation, fault, service, replicas) else { continue };
                all.pairs.push(pair);
                all.points.push(points);
            }
        }

        // Each pair brings a mixed drill. Tests are mostly of replicated services, whose bugs need several kinds of fault.
        let turns: Vec<u64> = all.pairs.iter().map(|pair| pair.pace.turns).collect();
        let allowed = turns.iter().filter(|turns| **turns > 0).count();
        all.schedule = Schedule::with_mixed_drills(&turns, allowed);
        all
    }

    fn pair(
        &self,
        situation: &'static Situation,
        fault: TestFault,
        service: &str,
        replicas: &[HostIx],
    ) -> Option<(Pair, TestPoints)> {
        let find = |id: VerbId| self.verbs.iter().copied().find(|verb| verb.id() == id);
        let allowed = fault.verbs().iter().find_map(|id| find(*id));
        let pause =
            VERBS.iter().find(|verb| verb.id() == VerbId::Pause).filter(|_| fault == TestFault::Pause);
        let verb = allowed.or_else(|| self.words.find(fault.verbs()[0])).or(pause)?;

        let mut hosts = replicas.to_vec();
        hosts.retain(|host| !verb.id().harms_host() || self.targets.contains(host));
        hosts.retain(|host| self.like.fuzz.targets.as_ref().is_none_or(|targets| targets.contains(host)));

        let is_ruled_out = allowed.is_none()
            || hosts.is_empty()
            || fault == TestFault::EarlyRequest && find(VerbId::Hold).is_none();
        let lacking =
            verb.id().properties().needs.filter(|facility| self.work.users(*facility, &hosts).is_empty());
        let obstacle = if fault == TestFault::Pause {
            Some("turmoil cannot pause a host; `firedrill_host::Sim` can")
        } else if is_ruled_out {
            Some("`spare`, `faults` or `targets` rules it out")
        } else if fault == TestFault::PowerLoss && !self.loses_power {
            Some("`crashes_close_connections` rules it out")
        } else {
            lacking.map(Facility::advice)
        };

        let is_concerned = |operation| {
            let is_delayed = fault == TestFault::DelayedTask && operation == Operation::Barrier;
            obstacle.is_none() && (is_delayed || situation.course == Course::AgainInRecovery)
        };
        let points = self.work.points(&hosts, is_concerned);
        let turns_max = if fault == TestFault::PowerLoss { POWER_LOSS_TURNS_MAX } else { TURNS_MAX };
        // A fault of the disk is tried with a power loss after it, and without one.
        let turns_min = if situation.course == Course::ThenPowerLoss { 2 } else { 1 };
        let turns = if obstacle.is_some() { 0 } else { points.occasions().clamp(turns_min, turns_max) };

        let pair = Pair {
            service: service.to_owned(),
            situation,
            procedure: None,
            verb,
            is_optional: false,
            hosts,
            is_of_dependency: false,
            volume_sharers: Vec::new(),
            spared_sharer: None,
            calls: Vec::new(),
            points: points.count(),
            pace: Pace { strikes: situation.strikes, turns: turns as u64 },
            obstacle,
        };
        Some((pair, points))
    }

    fn services(&self) -> Vec<(&str, Vec<HostIx>)> {
        let mut services: Vec<(&str, Vec<HostIx>)> = Vec::new();

        for host in (0..self.like.hosts.len()).map(HostIx).filter(|host| !self.clients.contains(host)) {
            let name = service_name(self.like.name_of(host));
            match services.iter_mut().find(|(service, _)| *service == name) {
                Some((_, hosts)) => hosts.push(host),
                None => services.push((name, vec![host])),
            }
        }
        services
    }
}

impl TestPairs {
    pub(crate) const fn round_length(&self) -> u64 {
        self.schedule.length()
    }

    /// The points of each pair in words.
    pub(crate) fn point_names(&self) -> impl Iterator<Item = Vec<String>> {
        self.points.iter().map(TestPoints::names)
    }

    /// `None` for a mixed drill.
    pub(super) fn in_turn(&self, seed: u64) -> Option<TestTurn<'_>> {
        let turn = self.schedule.turn(seed)?;
        Some(TestTurn { pair: &self.pairs[turn.pair], points: &self.points[turn.pair], number: turn.number })
    }
}

/// The names of replicas end in a number or in a single letter, as in `db-1`, `node_a` and `b`.
fn service_name(host: &str) -> &str {
    let is_separator = |char: char| !char.is_alphabetic();
    let stem = host.trim_end_matches(is_separator);

    match stem.rsplit_once(is_separator) {
        Some((name, letter)) if letter.len() == 1 => name,
        _ if stem.len() <= 1 => "nodes",
        _ => stem,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn replicas_are_recognised_by_their_names() {
        let hosts = ["db-1", "db12", "node_a", "b", "n3", "api-server", "host-10.0.0.1"];
        assert_eq!(
            hosts.map(super::service_name),
            ["db", "db", "node", "nodes", "nodes", "api-server", "host"]
        );
    }
}
