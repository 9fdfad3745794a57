//! When the [strikes](super::strikes) of a situation come: each gets a slot of the drill, and within it a moment of the service's work.

use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::aimed::Aim;
use super::situations::Length;
use super::timed::millis;
use crate::model::scenario::{Breakpoint, Start, Trigger};

/// Leases, locks and request timeouts mostly last up to 30 s or up to a minute.
const LONG_MS: [(u64, u64); 2] = [(35_000, 45_000), (62_000, 70_000)];
/// A single fault also outlasts most limits on retries.
const LONGEST_MS: (u64, u64) = (62_000, 125_000);
/// The time for work after a long fault.
const AFTERWARDS: Duration = Duration::from_secs(6);
/// No drill is extended by more than this.
pub(crate) const EXTENSION_MAX: Duration = Duration::from_secs(140);
/// A longer burst is one message in many writes.
const BURST_MAX: u64 = 8;

/// The part of a drill that one strike has.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) index: u32,
    pub(super) count: u32,
    pub(super) from: Duration,
    /// How long its fault lasts.
    pub(super) lasts: Duration,
    pub(super) until: Duration,
}

/// A moment in the cycle of a service's work.
#[derive(Clone, Copy)]
enum Moment {
    /// Shortly before it sends something. A job that makes no system calls runs then.
    BeforeOutput,
    /// While a request waits for its answer.
    InRequest,
    /// At one of its system calls.
    AtCall,
    BetweenCalls,
}

impl<'a> Aim<'a> {
    /// The slots end after the time limit only if `may_extend` is set.
    pub(super) fn slots(&mut self, count: u32, length: Length, may_extend: bool) -> Vec<Slot> {
        let room = self.drill.time_limit.saturating_sub(self.calm) * 9 / 10;
        let shorter = self.draw.one_of(&[0, 1]);

        let mut slots: Vec<Slot> = Vec::new();
        for index in 0..count {
            let begins = slots.last().map_or(self.calm, |last| last.until);
            let is_shorter = index % 2 == shorter;

            if length == Length::Long && may_extend {
                let from = begins + self.moment(Duration::from_secs(1), Duration::from_secs(3));
                let range_ms = if count == 1 { LONGEST_MS } else { LONG_MS[usize::from(!is_shorter)] };
                let lasts = Duration::from_millis(self.draw.between(range_ms));
                slots.push(Slot { index, count, from, lasts, until: from + lasts + AFTERWARDS });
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
                Length::Long => ((2, 8), (75, 88)),
            };
            let from = self.moment(begins, begins) + self.share(width, offset_percent);
            let lasts = self.share(width, lasts_percent).max(Duration::from_millis(1));
            slots.push(Slot { index, count, from, lasts, until: begins + width });
        }
        slots
    }

    /// A random part of a duration, in whole milliseconds.
    pub(super) fn share(&mut self, whole: Duration, (least_percent, most_percent): (u32, u32)) -> Duration {
        self.moment(whole * least_percent / 100, whole * most_percent / 100)
    }

    /// The start of a strike that meets the work of these hosts. Consecutive strikes take different moments of it.
    pub(super) fn at_work(&mut self, hosts: &[HostIx], slot: Slot) -> Start<Trigger> {
        let moment = match (slot.index % 4, slot.count) {
            (0, _) => Moment::BeforeOutput,
            (1, 2) => self.draw.one_of(&[Moment::InRequest, Moment::AtCall]),
            (1, _) => Moment::AtCall,
            (2, _) => Moment::InRequest,
            _ => self.draw.one_of(&[Moment::BetweenCalls, Moment::AtCall]),
        };

        let mut routines = self.activity.of_hosts(hosts);
        let (routine, delay) = match moment {
            Moment::InRequest if let Some(request) = self.request_to(hosts) => {
                (Some(request), self.share(request.latency, (30, 95)))
            }
            Moment::AtCall => (self.routine(&routines), Duration::ZERO),
            Moment::BeforeOutput => {
                if routines.iter().any(|routine| routine.operation.is_on_network()) {
                    routines.retain(|routine| routine.operation.is_on_network());
                }
                self.in_period(&routines, (85, 98))
            }
            Moment::InRequest | Moment::BetweenCalls => self.in_period(&routines, (2, 85)),
        };
        self.after(routine, delay.min((slot.until - slot.from) / 2), slot)
    }

    fn in_period(
        &mut self,
        routines: &[&'a Routine],
        percent: (u32, u32),
    ) -> (Option<&'a Routine>, Duration) {
        let routine = self.routine(routines);
        (routine, self.share(routine.map_or(Duration::ZERO, |routine| routine.period), percent))
    }

    /// One of these. The operation is drawn first, or a program with many files would have nothing else struck.
    pub(super) fn routine(&mut self, routines: &[&'a Routine]) -> Option<&'a Routine> {
        // A rare call may not come within the slot.
        let weight = |routine: &Routine| routine.count.min(20).pow(2) * 1_000;
        let alike = |routine: &Routine| {
            routines.iter().filter(|other| other.operation == routine.operation).count() as u64
        };

        let weighted: Vec<_> =
            routines.iter().map(|routine| (*routine, weight(routine).div_ceil(alike(routine)))).collect();
        self.draw.weighted(&weighted)
    }

    /// A kind of request that these hosts get. Those among replicas are mostly heartbeats, so others are preferred.
    pub(super) fn request_to(&mut self, hosts: &[HostIx]) -> Option<&'a Routine> {
        let mut requests = self.survey.requests_to(hosts);
        if requests.iter().any(|request| !hosts.contains(&request.host)) && self.draw.one_in(4).is_none() {
            requests.retain(|request| !hosts.contains(&request.host));
        }
        self.routine(&requests)
    }

    /// A start at one call of a routine, or at a fixed time if there is none.
    pub(super) fn after(&mut self, routine: Option<&Routine>, delay: Duration, slot: Slot) -> Start<Trigger> {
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
            None => (slot.from, self.draw.between((1, routine.burst.min(BURST_MAX)))),
        };

        let breakpoint = Breakpoint {
            operation: routine.operation,
            object: routine.object.clone(),
            nth,
            from: Some(from),
            on,
        };
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::from_millis(millis(delay)))
    }
}
