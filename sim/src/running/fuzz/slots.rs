//! When the [strikes](super::strikes) of a situation come: each gets a slot of the drill, and waits there for its [point](super::points).

use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::{CountedCall, Routine};
use super::draw::millis;
use super::planner::Planner;
use super::points::{Part, Work, WorkPoint};
use super::rota::CellPlan;
use super::situations::{Concern, Course, Length};
use super::space::LONG_IN_TEST_MS;
use crate::model::scenario::{Operation, Start, Trigger, VerbId};

/// Leases, locks and request timeouts mostly last up to 30 s or up to a minute.
const LONG_MS: [(u64, u64); 2] = [(35_000, 45_000), (62_000, 70_000)];
/// A single fault also outlasts most limits on retries.
const LONGEST_MS: (u64, u64) = (62_000, 125_000);
/// Linux gives up a silent connection after about 15.5 minutes, and pools then retry for up to ten more.
const SILENCE_MS: (u64, u64) = (28 * 60_000, 30 * 60_000);
/// The time for work after a long fault.
const AFTERWARDS: Duration = Duration::from_secs(6);
/// A longer burst is one message in many writes.
const BURST_MAX: u64 = 8;
/// No drill is extended by more than this to wait for one point.
const WAIT_MAX: Duration = Duration::from_secs(16);
/// How many consecutive readings of the clock are tried as the one to stall before.
const READINGS_MAX: u64 = 3;
/// A call that the survey has seen this often gets the full weight.
const FREQUENT_CALL_COUNT: u64 = 20;

/// The parts of a gap, in percent of its length. The last two percent are left out, as the next gap may be that much shorter.
const END_OF_GAP: (u32, u32) = (85, 98);
const EARLY_IN_GAP: (u32, u32) = (2, 85);
/// How long a host of a test may be busy with its recovery after a fault.
pub(super) const RECOVERY_IN_TEST: Duration = Duration::from_millis(500);
/// Callers have to come back within such an outage, and must not yet have given up that attempt.
const OUTAGE_BEFORE_REQUESTS_MS: (u64, u64) = (100, 600);

/// The second strike that follows the first one in a slot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FollowUp {
    None,
    /// The same fault, while the host recovers.
    InRecovery,
    /// A power loss in the first sync after the recovery. Until then, the host may serve data that a crash has left unsynced.
    AtFirstSync,
    /// A power loss while the fault lasts, and the data is still unsynced.
    PowerLossDuring,
    /// A power loss after the fault, when the host may believe that a retry has synced the data.
    PowerLossAfter,
}

/// What one strike waits for.
#[derive(Clone, Copy)]
pub(super) struct Mark<'a> {
    /// `None` if the survey has seen no work.
    pub(super) point: Option<WorkPoint<'a>>,
    /// The position of the point among those of its cell, if it has one.
    pub(super) position: Option<usize>,
    /// Whether an earlier strike of this drill has the same point.
    pub(super) is_repeated: bool,
    /// In a test, the exact call at which the strike comes.
    call: Option<CountedCall>,
}

/// The part of a drill that one strike has.
#[derive(Clone, Copy)]
pub(super) struct Slot<'a> {
    pub(super) index: u32,
    pub(super) count: u32,
    pub(super) mark: Mark<'a>,
    pub(super) follow_up: FollowUp,
    pub(super) from: Duration,
    /// How long its fault lasts.
    pub(super) lasts: Duration,
    pub(super) until: Duration,
}

impl<'a> Planner<'a> {
    /// The points of the drill with this number among those of its cell.
    pub(super) fn marks(&mut self, cell: &CellPlan, count: u32, number: u64) -> Vec<Mark<'a>> {
        let work = Work {
            survey: self.survey,
            stack: self.stack,
            hosts: &cell.hosts,
            is_dependency: cell.is_of_dependency,
        };
        let points = work.points(cell.concern);
        if self.backend.test().is_some() {
            return self.marks_in_test(&points, count, number);
        }
        if points.is_empty() {
            let all = [work.points(Concern::Steps), work.points(Concern::Readings)].concat();
            let weighted: Vec<_> =
                all.into_iter().map(|point| (point, weight_of_count(point.count()))).collect();
            let random = |_| Mark {
                point: self.draw.weighted(&weighted),
                position: None,
                is_repeated: true,
                call: None,
            };
            return (0..count).map(random).collect();
        }

        let length = points.len() as u64;
        let first = number % length * u64::from(count);
        let mark = |index: u64| {
            let position = usize::try_from((first + index) % length).expect("it is less than a length");
            Mark {
                point: Some(points[position]),
                position: Some(position),
                is_repeated: index >= length,
                call: None,
            }
        };
        (0..count.into()).map(mark).collect()
    }

    /// Drills with consecutive numbers go through all occasions of all points. Without points, strikes come at times.
    fn marks_in_test(&mut self, points: &[WorkPoint<'a>], count: u32, number: u64) -> Vec<Mark<'a>> {
        let of_point = |(position, point): (usize, &WorkPoint<'a>)| {
            let point = *point;
            point.routine.occasions.iter().map(move |occasion| (position, point, occasion))
        };
        let occasions: Vec<_> = points.iter().enumerate().flat_map(of_point).collect();
        let Some(index) = number.checked_rem(occasions.len() as u64) else {
            return (0..count)
                .map(|_| Mark { point: None, position: None, is_repeated: true, call: None })
                .collect();
        };
        let (position, point, occasion) =
            occasions[usize::try_from(index).expect("it is less than a length")];

        // With another seed, the last quarter of the calls may not come. A fault there would also have little work after it.
        let calls = &occasion.calls;
        let likely = (calls.len() - calls.len().div_ceil(4)).max(1);
        let call = self.draw.one_of(&calls[..likely]);
        vec![Mark { point: Some(point), position: Some(position), is_repeated: false, call: Some(call) }]
    }

    /// One slot for each mark of a test, in equal parts of its run without faults. `number` counts the earlier drills of the cell.
    pub(super) fn slots_in_test(
        &mut self,
        cell: &CellPlan,
        marks: &[Mark<'a>],
        number: u64,
    ) -> Vec<Slot<'a>> {
        let count = u32::try_from(marks.len()).expect("a drill has a few strikes");
        // Some tests wait for a fault to end, and others go on without the host.
        let is_held_up = self.draw.one_in(2).is_some();

        let mut slots: Vec<Slot<'a>> = Vec::new();
        for (index, &mark) in (0..).zip(marks) {
            let held_up: Duration =
                if is_held_up { slots.iter().map(|slot| slot.lasts).sum() } else { Duration::ZERO };
            let earliest = slots.last().map_or(Duration::ZERO, |last| last.until);
            let in_part = self.any_time(self.horizon * index / count, self.horizon * (index + 1) / count);

            let from = match mark.call {
                Some(call) => whole_millis(call.at),
                // The test needs no undisturbed start.
                None if index == 0 && cell.verb.id().properties().only_slows => whole_millis(in_part / 4),
                None => (in_part + held_up).max(earliest),
            };

            let mut lasts = self.duration_in_test(cell);
            let ends_in_restart = cell.verb.id().takes_down() || cell.course() == Course::ThenPowerLoss;
            let may_outlast_clients = !is_held_up || (index == 0 && count > 1);
            // A point counts as tried only if the clients are still there when its fault is over.
            if mark.call.is_some()
                || (ends_in_restart && cell.course() != Course::EarlyRequest && may_outlast_clients)
            {
                lasts = lasts.min(self.short_outage());
            }

            let follow_up = self.follow_up_in_test(cell, mark, index == 0 && number % 2 == 1);
            let until = from + lasts + self.moment(Duration::from_millis(1), RECOVERY_IN_TEST);
            slots.push(Slot { index, count, mark, follow_up, from, lasts, until });
        }
        slots
    }

    fn duration_in_test(&mut self, cell: &CellPlan) -> Duration {
        let verb = cell.verb.id();

        if cell.course() == Course::EarlyRequest {
            Duration::from_millis(self.draw.between(OUTAGE_BEFORE_REQUESTS_MS))
        } else if verb.takes_down() || verb == VerbId::DelayTask {
            self.draw.span(10, 2)
        } else if !cell.verb.lasts() {
            Duration::ZERO
        } else if cell.length() == Length::Long || verb.properties().only_slows {
            let (_, longest_ms) = LONG_IN_TEST_MS;
            Duration::from_millis(self.draw.between((longest_ms / 3, longest_ms)))
        } else {
            self.draw.span(100, 1)
        }
    }

    /// A restart hides what a fault did to the running host, so a strike that `is_alone` has none after it.
    fn follow_up_in_test(&mut self, cell: &CellPlan, mark: Mark<'_>, is_alone: bool) -> FollowUp {
        if cell.course() == Course::ThenPowerLoss && !is_alone && self.may_add_faults() {
            return self.draw.one_of(&[FollowUp::PowerLossDuring, FollowUp::PowerLossAfter]);
        }

        // With replicas, the next call at a point may be that of a host which is still up.
        let has_one_victim = cell.hosts.len() == 1 || mark.point.is_none();
        let has_room = self.rota.tuning.intensity.is_none_or(|most| most > 1);
        if cell.course() != Course::AgainInRecovery || !has_one_victim || !has_room {
            return FollowUp::None;
        }

        let keeps_unsynced_data = cell.situation.verbs[0] == VerbId::Crash
            && self.backend.test().is_some_and(|rules| rules.loses_power);
        if self.draw.one_in(3).is_some() {
            FollowUp::InRecovery
        } else if keeps_unsynced_data && mark.point.is_some_and(|point| point.routine.operation.is_on_file())
        {
            FollowUp::AtFirstSync
        } else {
            FollowUp::None
        }
    }

    /// One slot for each mark. They end after the time limit only if `may_extend` is set.
    pub(super) fn slots(&mut self, cell: &CellPlan, marks: &[Mark<'a>], may_extend: bool) -> Vec<Slot<'a>> {
        let count = u32::try_from(marks.len()).expect("a drill has a few strikes");
        let length = cell.length();
        let room = self.horizon.saturating_sub(self.calm) * 9 / 10;
        let shorter = self.draw.one_of(&[0, 1]);

        let mut slots: Vec<Slot<'a>> = Vec::new();
        for (index, &mark) in (0..).zip(marks) {
            let begins = slots.last().map_or(self.calm, |last| last.until);
            let follow_up = follow_up(cell, index, count);
            let is_shorter = index == shorter || index > 1;
            let wait = match mark.point {
                Some(point) if mark.position.is_some() => point.period().min(WAIT_MAX),
                Some(_) | None => Duration::ZERO,
            };

            if matches!(length, Length::Long | Length::Minutes) && may_extend {
                let range_ms = match (length, count) {
                    (Length::Minutes, _) => SILENCE_MS,
                    (_, 1) => LONGEST_MS,
                    _ => LONG_MS[usize::from(!is_shorter)],
                };
                let from = begins + self.moment(Duration::from_secs(1), Duration::from_secs(3));
                let lasts = Duration::from_millis(self.draw.between(range_ms));
                slots.push(Slot {
                    index,
                    count,
                    mark,
                    follow_up,
                    from,
                    lasts,
                    until: from + whole_millis(wait * 2) + lasts + AFTERWARDS,
                });
                continue;
            }

            // Of two long faults, one takes most of the drill.
            let width = match (length, count) {
                (Length::Long, 2) if is_shorter => room / 4,
                (Length::Long, 2) => room * 3 / 4,
                _ => room / count,
            };
            let (offset_percent, lasts_percent) = match length {
                Length::Brief => ((5, 35), (2, 40)),
                Length::Sustained => ((5, 20), (45, 70)),
                Length::Long | Length::Minutes => ((2, 8), (75, 88)),
            };

            // `moment` only rounds here. It also uses up a draw, so `whole_millis` in its place would change the drill of a seed.
            let from = self.moment(begins, begins) + self.share(width, offset_percent);
            let lasts = self.share(width, lasts_percent).max(Duration::from_millis(1));

            // A fault often makes a client start its visit again. The last strike also waits for those that are overdue.
            let needed = if index + 1 == count { wait * 2 } else { wait * 3 / 4 };
            let width = if may_extend { width.max(whole_millis(needed)) } else { width };
            slots.push(Slot { index, count, mark, follow_up, from, lasts, until: begins + width });
        }
        slots
    }

    /// The start of a strike at its point.
    pub(super) fn at_point(&mut self, slot: Slot<'a>) -> Start<Trigger> {
        let Some(WorkPoint { routine, gap, part }) = slot.mark.point else {
            return self.after(None, Duration::ZERO, slot);
        };
        let Some(gap) = gap else { return self.after(Some(routine), Duration::ZERO, slot) };

        let is_early = part == Part::EarlyInGap || (slot.mark.is_repeated && self.draw.one_in(2).is_some());
        let percent = if is_early { EARLY_IN_GAP } else { END_OF_GAP };
        let delay = self.share(gap.length, percent).min((slot.until - slot.from) / 2);
        let mut start = self.after(Some(routine), delay, slot);

        if let Some(follows) = &gap.follows
            && let Start::AfterEvent(Trigger::Breakpoint(breakpoint), _) = &mut start
        {
            breakpoint.filter.gap_min = Some(*follows.start()).filter(|least| !least.is_zero());
            breakpoint.filter.gap_max = Some(*follows.end());
            breakpoint.nth = (breakpoint.nth * gap.count / routine.count).max(1);
        }
        start
    }

    fn routine(&mut self, routines: &[&'a Routine]) -> Option<&'a Routine> {
        let weighted: Vec<_> =
            routines.iter().map(|routine| (*routine, weight_of_count(routine.count))).collect();
        self.draw.weighted(&weighted)
    }

    /// The sends by which these hosts get requests. Those among replicas are mostly heartbeats, so others are preferred.
    pub(super) fn request_to(&mut self, hosts: &[HostIx]) -> Option<&'a Routine> {
        let mut requests = self.survey.requests_to(hosts);
        if requests.iter().any(|request| !hosts.contains(&request.host)) && self.draw.one_in(4).is_none() {
            requests.retain(|request| !hosts.contains(&request.host));
        }
        self.routine(&requests)
    }

    /// A start at one call of a routine, or at a fixed time if there is none.
    pub(super) fn after(
        &mut self,
        routine: Option<&Routine>,
        delay: Duration,
        slot: Slot<'_>,
    ) -> Start<Trigger> {
        let short_work = self.activity.short_work.as_ref();
        let Some(routine) = routine else {
            // The slots of a test lie in its work already.
            return match short_work {
                Some(work) if self.backend.test().is_none() => {
                    Start::At(self.moment(*work.start(), *work.end()))
                }
                Some(_) | None => Start::At(slot.from),
            };
        };

        let (from, nth) = match short_work {
            _ if let Some(call) = slot.mark.call => (Duration::ZERO, call.nth),
            // Faults hold short work up, so strikes are spaced by its progress and not by time. Its first quarter is served undisturbed.
            Some(work) => {
                let progress = |index: u32| {
                    routine.count * u64::from(slot.count + 3 * index) / u64::from(4 * slot.count)
                };
                // Nine tenths of the time before the work began in the survey, in whole seconds.
                let from = Duration::from_secs(millis(*work.start()) * 9 / 10_000);
                (from, self.draw.between((progress(slot.index) + 1, progress(slot.index + 1))))
            }
            None if routine.operation == Operation::Clock => {
                (slot.from, self.draw.between((1, READINGS_MAX)))
            }
            None => (slot.from, self.draw.between((1, routine.burst.min(BURST_MAX)))),
        };

        let breakpoint = routine.breakpoint(nth, Some(from), &self.hosts_at(routine));
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), whole_millis(delay))
    }
}

/// The follow-up of a strike in a drill that has several.
fn follow_up(cell: &CellPlan, index: u32, count: u32) -> FollowUp {
    // The recovery of a dependency is not under test.
    if cell.course() == Course::AgainInRecovery && !cell.is_of_dependency && [1, 3].contains(&index) {
        FollowUp::InRecovery
    } else if cell.course() == Course::ThenPowerLoss && (index > 0 || count == 1) {
        // A restart would hide what the fault did to the program's memory, so the first of several strikes has none.
        FollowUp::PowerLossDuring
    } else {
        FollowUp::None
    }
}

/// Prefers the calls that the survey has seen often, since a rare call may not come within a slot.
fn weight_of_count(count: u64) -> u64 {
    count.min(FREQUENT_CALL_COUNT).pow(2)
}

fn whole_millis(duration: Duration) -> Duration {
    Duration::from_millis(millis(duration))
}
