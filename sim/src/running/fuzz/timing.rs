//! When the [strikes](super::strikes) of a situation come: each gets a slot of the drill, and waits there for its [point](super::points).

use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::aimed::Aim;
use super::points::{Work, WorkPoint};
use super::rota::Pair;
use super::situations::{Concern, Length, Situation};
use super::timed::millis;
use crate::model::scenario::{Breakpoint, Operation, Start, Trigger};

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

/// What one strike waits for.
#[derive(Clone, Copy)]
pub(super) struct Mark<'a> {
    /// `None` if the survey has seen no work.
    pub(super) point: Option<WorkPoint<'a>>,
    /// The position of the point among those of its pair, if it has one.
    pub(super) position: Option<usize>,
    /// Whether an earlier strike of this drill has the same point.
    pub(super) is_repeated: bool,
}

/// The part of a drill that one strike has.
#[derive(Clone, Copy)]
pub(super) struct Slot<'a> {
    pub(super) index: u32,
    pub(super) count: u32,
    pub(super) mark: Mark<'a>,
    pub(super) from: Duration,
    /// How long its fault lasts.
    pub(super) lasts: Duration,
    pub(super) until: Duration,
}

impl<'a> Aim<'a> {
    /// The points of the drill with this number among those of its pair.
    pub(super) fn marks(&mut self, pair: &Pair, count: u32, number: u64) -> Vec<Mark<'a>> {
        let work = Work {
            survey: self.survey,
            stack: self.stack,
            hosts: &pair.hosts,
            is_dependency: pair.is_of_dependency,
        };
        let points = work.points(pair.situation.concern);
        if points.is_empty() {
            let all = [work.points(Concern::Steps), work.points(Concern::Readings)].concat();
            // A rare call may not come within the slot.
            let weighted: Vec<_> =
                all.into_iter().map(|point| (point, point.count().min(20).pow(2))).collect();
            let random = |_| Mark { point: self.draw.weighted(&weighted), position: None, is_repeated: true };
            return (0..count).map(random).collect();
        }

        let length = points.len() as u64;
        let first = number % length * u64::from(count);
        let mark = |index: u64| {
            let position = usize::try_from((first + index) % length).expect("it is less than a length");
            Mark { point: Some(points[position]), position: Some(position), is_repeated: index >= length }
        };
        (0..count.into()).map(mark).collect()
    }

    /// One slot for each mark. They end after the time limit only if `may_extend` is set.
    pub(super) fn slots(
        &mut self,
        situation: &Situation,
        marks: &[Mark<'a>],
        may_extend: bool,
    ) -> Vec<Slot<'a>> {
        let count = u32::try_from(marks.len()).expect("a drill has a few strikes");
        let length = situation.length;
        let room = self.drill.time_limit.saturating_sub(self.calm) * 9 / 10;
        let shorter = self.draw.one_of(&[0, 1]);

        let mut slots: Vec<Slot<'a>> = Vec::new();
        for (index, &mark) in (0..).zip(marks) {
            let begins = slots.last().map_or(self.calm, |last| last.until);
            let is_shorter = index == shorter || index > 1;
            let wait = mark
                .point
                .filter(|_| mark.position.is_some())
                .map_or(Duration::ZERO, |point| point.period().min(WAIT_MAX));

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
            let from = self.moment(begins, begins) + self.share(width, offset_percent);
            let lasts = self.share(width, lasts_percent).max(Duration::from_millis(1));

            // A fault often makes a client start its visit again. The last strike also waits for those that are overdue.
            let needed = if index + 1 == count { wait * 2 } else { wait * 3 / 4 };
            let width = if may_extend { width.max(whole_millis(needed)) } else { width };
            slots.push(Slot { index, count, mark, from, lasts, until: begins + width });
        }
        slots
    }

    /// A random part of a duration, in whole milliseconds.
    pub(super) fn share(&mut self, whole: Duration, (least_percent, most_percent): (u32, u32)) -> Duration {
        self.moment(whole * least_percent / 100, whole * most_percent / 100)
    }

    /// The start of a strike at its point.
    pub(super) fn at_point(&mut self, slot: Slot<'a>) -> Start<Trigger> {
        let Some(WorkPoint { routine, gap }) = slot.mark.point else {
            return self.after(None, Duration::ZERO, slot);
        };
        let Some(gap) = gap else { return self.after(Some(routine), Duration::ZERO, slot) };

        // A worker first waits for a job and then does it, so the job is at the end of a gap.
        let percent = if slot.mark.is_repeated && self.draw.one_in(2).is_some() { (2, 85) } else { (85, 98) };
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
        // A rare call may not come within the slot.
        let weighted: Vec<_> =
            routines.iter().map(|routine| (*routine, routine.count.min(20).pow(2))).collect();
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
            return Start::At(short_work.map_or(slot.from, |work| self.moment(*work.start(), *work.end())));
        };

        // Nobody knows which replica will have the role that this host had in the survey.
        let service = self.stack.and_then(|stack| stack.service_of(routine.host));
        let replicas = service.map_or(&[][..], |service| &service.hosts);
        let on = if replicas.is_empty() || short_work.is_some() {
            vec![routine.host.0]
        } else {
            replicas.iter().map(|host| host.0).collect()
        };

        let (from, nth) = match short_work {
            // Faults hold short work up, so strikes are spaced by its progress and not by time. Its first quarter is served undisturbed.
            Some(work) => {
                let progress = |index: u32| {
                    routine.count * u64::from(slot.count + 3 * index) / u64::from(4 * slot.count)
                };
                let from = Duration::from_secs(millis(*work.start()) * 9 / 10_000);
                (from, self.draw.between((progress(slot.index) + 1, progress(slot.index + 1))))
            }
            None if routine.operation == Operation::Clock => {
                (slot.from, self.draw.between((1, READINGS_MAX)))
            }
            None => (slot.from, self.draw.between((1, routine.burst.min(BURST_MAX)))),
        };

        let breakpoint = Breakpoint {
            operation: routine.operation,
            object: routine.object.clone(),
            filter: routine.filter(),
            nth: routine.during.as_ref().map_or(nth, |step| step.nth),
            from: Some(from),
            on,
        };
        Start::AfterEvent(Trigger::Breakpoint(breakpoint.at_file_kind()), whole_millis(delay))
    }
}

fn whole_millis(duration: Duration) -> Duration {
    Duration::from_millis(millis(duration))
}
