//! The points of a turmoil test: each kind of file operation, send and barrier in a run without faults.
//!
//! One point can have several *occasions*, which differ in the call before them: the sync of a journal follows a write, and after a
//! compaction it follows a truncation. A drill strikes one occasion. Its step names only the point and a count, because the fix of a bug
//! often changes the call before.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::HostIx;

use super::draw::Draw;
use crate::model::record::Call;
use crate::model::scenario::{Breakpoint, CallFilter, Facility, Operation, file_kind};

/// File names with words that vary, such as random letters, would give a point for each file.
const POINTS_MAX: usize = 64;

/// An operation with its kind of file, its port or the name of its barrier.
type Point = (Operation, String);

/// The calls of a run without faults.
#[derive(Default)]
pub(crate) struct TestWork {
    calls: Vec<Call>,
}

/// The points of some hosts, in the order in which they first came.
#[derive(Default)]
pub(super) struct TestPoints {
    hosts: Vec<HostIx>,
    points: Vec<Point>,
    occasions: Vec<Occasion>,
}

struct Occasion {
    /// The position of its point.
    point: usize,
    /// The previous call of the host. Before a send, only a file operation counts.
    follows: Option<Operation>,
    /// For each time that it came: the number of that call among those of the point, and its millisecond.
    calls: Vec<(u64, u64)>,
}

/// Where a drill strikes.
pub(super) struct PointAim {
    /// It counts from the start of the drill.
    pub(super) breakpoint: Breakpoint,
    pub(super) position: usize,
    /// When the run without faults was there.
    pub(super) at_ms: u64,
}

impl TestWork {
    pub(crate) fn new(calls: &[Call]) -> Self {
        Self { calls: calls.to_vec() }
    }

    /// Those of these hosts that use a facility.
    pub(super) fn users(&self, facility: Facility, hosts: &[HostIx]) -> Vec<HostIx> {
        let uses = |host: &HostIx| {
            self.calls.iter().any(|call| call.host == host.0 && facility.is_used_by(call.operation))
        };
        hosts.iter().copied().filter(uses).collect()
    }

    /// The file operations that a host makes before it first uses the network.
    pub(super) fn calls_of_start(&self, host: HostIx) -> Vec<Operation> {
        let own =
            self.calls.iter().filter(|call| call.host == host.0 && call.operation != Operation::Barrier);
        own.take_while(|call| call.operation.is_on_file()).map(|call| call.operation).collect()
    }

    pub(super) fn points(&self, hosts: &[HostIx], is_concerned: impl Fn(Operation) -> bool) -> TestPoints {
        let mut all = TestPoints { hosts: hosts.to_vec(), ..TestPoints::default() };
        let mut counts: Vec<u64> = Vec::new();
        let mut previous: BTreeMap<usize, Operation> = BTreeMap::new();

        let own = self.calls.iter().filter(|call| hosts.contains(&HostIx(call.host)));
        for call in own.filter(|call| call.operation != Operation::Connect && is_concerned(call.operation)) {
            let follows = previous.insert(call.host, call.operation);
            let follows = follows.filter(|before| before.is_on_file() || call.operation.is_on_file());

            let object =
                if call.operation.is_on_file() { file_kind(&call.object) } else { call.object.clone() };
            let Some(point) = all.position((call.operation, object)) else { continue };
            counts.resize(all.points.len(), 0);
            counts[point] += 1;

            let seen = (counts[point], call.at_us / 1_000);
            match all.occasions.iter_mut().find(|it| it.point == point && it.follows == follows) {
                Some(occasion) => occasion.calls.push(seen),
                None => all.occasions.push(Occasion { point, follows, calls: vec![seen] }),
            }
        }
        all
    }
}

impl TestPoints {
    pub(super) const fn count(&self) -> usize {
        self.points.len()
    }

    pub(super) const fn occasions(&self) -> usize {
        self.occasions.len()
    }

    pub(super) fn names(&self) -> Vec<String> {
        let name = |point| Breakpoint { on: Vec::new(), from: None, ..self.breakpoint(point, 1) }.say(|_| "");
        (0..self.points.len()).map(name).collect()
    }

    /// Drills with consecutive numbers go through all occasions. `None` without points.
    pub(super) fn aim(&self, number: u64, draw: &mut Draw<'_>) -> Option<PointAim> {
        let index = usize::try_from(number.checked_rem(self.occasions.len() as u64)?).ok()?;
        let Occasion { point, calls, .. } = &self.occasions[index];

        // With another seed, the last calls may not come. A fault there would also have little work after it.
        let (nth, at_ms) = draw.one_of(&calls[..calls.len() - calls.len().div_ceil(4).min(calls.len() - 1)]);
        Some(PointAim { breakpoint: self.breakpoint(*point, nth), position: *point, at_ms })
    }

    /// Adds the point if it is new. `None` if there is no room for it.
    fn position(&mut self, point: Point) -> Option<usize> {
        let known = self.points.iter().position(|other| *other == point);
        if known.is_some() || self.points.len() == POINTS_MAX {
            return known;
        }

        self.points.push(point);
        Some(self.points.len() - 1)
    }

    fn breakpoint(&self, point: usize, nth: u64) -> Breakpoint {
        let (operation, object) = self.points[point].clone();
        let on = self.hosts.iter().map(|host| host.0).collect();
        let from = Some(Duration::ZERO);
        Breakpoint { operation, object, filter: CallFilter::default(), nth, from, on }.at_file_kind()
    }
}
