//! After the recovery: gives each call to a write, and finds the calls that are left over and the writes that lack one.
//!
//! Invariant: a call goes to a write that may have it, if there is any. So only a call that no assignment can explain is blamed.

use std::collections::BTreeMap;

use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::{Duration, Instant};

use super::calls::{Call, CallOutcome, Occurrence, occurrences};
use super::{Effect, Effects, Journal, Link, Status, Unit, Write};

/// How long a service may go on with a request after the client's timeout.
const STRAGGLES_FOR: Duration = Duration::from_secs(120);

#[derive(Debug, Clone)]
pub(in crate::workloads) struct Violation {
    pub(super) check: BuiltInCheck,
    /// The position of the violated effect among all effects.
    pub(super) effect: usize,
    pub(in crate::workloads) unit: u64,
    pub(in crate::workloads) step: usize,
    /// The calls that the write has had. For a lost effect, the attempts that came to nothing.
    pub(super) calls: Vec<Call>,
}

#[derive(Debug, Default)]
pub(in crate::workloads) struct Tally {
    pub(in crate::workloads) violations: Vec<Violation>,
    /// The positions of effects, each with a reason why some of its calls are not judged.
    pub(super) doubts: BTreeMap<usize, &'static str>,
    /// The positions of the effects that were not judged at all.
    pub(super) unjudged: Vec<usize>,
}

/// A write that calls can belong to.
#[derive(Debug, Clone)]
struct Cause {
    write: Write,
    status: Status,
    /// Whether a later deletion of its unit may have cancelled its background work.
    is_cancelled: bool,
    /// How many calls it causes without faults.
    quota: usize,
    /// The positions of the occurrences that it has been given.
    calls: Vec<usize>,
}

/// A call that no write has room for.
struct Surplus {
    occurrence: usize,
    /// `None` if it cannot be tied to a write.
    violation: Option<Violation>,
}

impl Cause {
    fn has_room(&self, at: Instant) -> bool {
        self.write.sent_at <= at && self.status != Status::Absent && self.calls.len() < self.quota
    }
}

/// The writes that can have an effect. The attempts at one write of the drill have one idempotency key, and are one cause.
fn causes(effect: &Effect, writes: &[Write], units: &BTreeMap<u64, &Unit>) -> Vec<Cause> {
    let mut causes: Vec<Cause> = Vec::new();
    let mut of_drill: BTreeMap<(u64, usize), usize> = BTreeMap::new();

    for write in writes {
        let Some(quota) = effect.counts.get(&write.step).copied() else { continue };
        let unit = if write.is_of_drill { units.get(&write.unit) } else { None };

        if write.is_of_drill {
            let position = *of_drill.entry((write.unit, write.step)).or_insert(causes.len());
            if let Some(first) = causes.get_mut(position) {
                first.write.ended_at = write.ended_at;
                first.write.has_timed_out |= write.has_timed_out;
                continue;
            }
        }

        let status = unit.and_then(|unit| unit.steps.get(&write.step)).copied().unwrap_or(Status::Possible);
        let is_cancelled =
            effect.is_in_background && unit.is_some_and(|unit| unit.deletion > Some(write.step));
        causes.push(Cause { write: *write, status, is_cancelled, quota, calls: Vec::new() });
    }

    causes.sort_by_key(|cause| cause.write.sent_at);
    causes
}

/// Gives a call to the write in flight, or else to the oldest that still needs one, or else to the oldest that may have one.
/// Returns whether any write had room for it.
fn assign(causes: &mut [Cause], occurrence: usize, at: Instant) -> bool {
    let rank = |cause: &&mut Cause| (!cause.write.is_in_flight(at), cause.status != Status::Acknowledged);
    let Some(cause) = causes.iter_mut().filter(|cause| cause.has_room(at)).min_by_key(rank) else {
        return false;
    };

    cause.calls.push(occurrence);
    true
}

/// Judges the calls and the writes of one effect that may belong to each other.
struct Group<'a> {
    /// The position of `effect` among all effects.
    position: usize,
    effect: &'a Effect,
    occurrences: &'a [Occurrence],
    /// The calls of this group, as ascending positions in `occurrences`.
    calls: Vec<usize>,
    causes: Vec<Cause>,
}

impl Group<'_> {
    fn violation(&self, check: BuiltInCheck, cause: &Cause, calls: impl Iterator<Item = usize>) -> Violation {
        let calls = calls.map(|position| self.occurrences[position].call.clone()).collect();
        Violation { check, effect: self.position, unit: cause.write.unit, step: cause.write.step, calls }
    }

    /// Only calls that have certainly taken effect can be too many.
    fn surplus(&self) -> Vec<Surplus> {
        let mut causes = self.causes.clone();
        let mut surplus = Vec::new();

        for &occurrence in &self.calls {
            let Call { at, outcome, .. } = self.occurrences[occurrence].call;
            if outcome == CallOutcome::Done && !assign(&mut causes, occurrence, at) {
                surplus.push(Surplus { occurrence, violation: self.blame(&causes, occurrence) });
            }
        }
        surplus
    }

    fn blame(&self, causes: &[Cause], occurrence: usize) -> Option<Violation> {
        let extra = &self.occurrences[occurrence];
        let at = extra.call.at;
        let earlier = || causes.iter().filter(|cause| cause.write.sent_at <= at);

        let culprit = if self.effect.link == Link::InFlight {
            let in_flight = earlier().rfind(|cause| cause.write.is_in_flight(at))?;

            // The call may be a retry for a write that the service is still working on, and that is no orphan.
            let may_straggle = |cause: &Cause| {
                cause.write.has_timed_out
                    && cause.write.ended_at < at
                    && at.since(cause.write.ended_at) < STRAGGLES_FOR
            };
            if in_flight.status == Status::Absent && earlier().any(may_straggle) {
                return None;
            }
            in_flight
        } else {
            let has_twin = |cause: &&Cause| {
                cause.calls.iter().any(|other| self.occurrences[*other].has_same_content(extra))
            };
            earlier().find(has_twin).or_else(|| earlier().next_back())?
        };

        let check = if culprit.status == Status::Absent {
            BuiltInCheck::NoOrphanedEffect
        } else {
            BuiltInCheck::NoRepeatedEffect
        };
        Some(self.violation(check, culprit, culprit.calls.iter().copied().chain([occurrence])))
    }

    /// Whether a call has only the rest of its body, as when a client sends a stream again that it has already read.
    fn is_truncated(&self, position: usize) -> bool {
        let request = &self.occurrences[position].call.request;
        let is_longer_attempt = |earlier: &usize| {
            let earlier = &self.occurrences[*earlier].call.request;
            earlier.target == request.target
                && earlier.body.len() > request.body.len()
                && earlier.body.ends_with(&request.body)
        };

        let mut earlier = self.calls.iter().take_while(|earlier| **earlier < position);
        self.effect.has_body
            && (request.body.is_empty()
                || self.effect.link != Link::InFlight && earlier.any(is_longer_attempt))
    }

    /// Whether a call may have left its whole content with the service. What a `PUT` leaves is the content of the last one to its target.
    fn may_have_delivered(&self, position: usize) -> bool {
        let occurrence = &self.occurrences[position];
        let replaces = |later: &usize| {
            let later = &self.occurrences[*later].call;
            later.request.method == "PUT"
                && later.request.target == occurrence.call.request.target
                && later.outcome == CallOutcome::Done
        };
        let last = self.calls.iter().copied().rfind(replaces).filter(|last| *last > position);

        occurrence.may_have_happened() && !self.is_truncated(last.unwrap_or(position))
    }

    /// Any call that may have taken effect is good enough for a write. Returns the writes that still lack one.
    fn lacking(&self) -> Vec<Cause> {
        // A call during a write with an unknown outcome may be the late call of an acknowledged one, so only those compete.
        let mut causes = self.causes.clone();
        causes.retain(|cause| cause.status == Status::Acknowledged);

        for &occurrence in self.calls.iter().filter(|it| self.may_have_delivered(**it)) {
            assign(&mut causes, occurrence, self.occurrences[occurrence].call.at);
        }

        causes.retain(|cause| cause.calls.len() < cause.quota);
        causes
    }

    fn loss(&self, cause: &Cause) -> Violation {
        let is_attempt = |position: &usize| {
            let occurrence = &self.occurrences[*position];
            let is_own = self.effect.link != Link::InFlight || cause.write.is_in_flight(occurrence.call.at);
            is_own && occurrence.call.at >= cause.write.sent_at && !self.may_have_delivered(*position)
        };
        self.violation(BuiltInCheck::NoLostEffect, cause, self.calls.iter().copied().filter(is_attempt))
    }
}

impl Effects {
    /// `is_alone` says that one user of this client has sent all writes.
    pub(in crate::workloads) fn tally(&self, journal: &Journal, units: &[Unit], is_alone: bool) -> Tally {
        let occurrences = occurrences(&journal.calls, &self.callees);
        let units: BTreeMap<u64, &Unit> = units.iter().map(|unit| (unit.number, unit)).collect();

        let mut tally = Tally::default();
        let mut surplus = self.unusual_calls(&occurrences);
        for (position, effect) in self.all.iter().enumerate() {
            if effect.link == Link::InFlight && !is_alone {
                tally
                    .doubts
                    .insert(position, "it names no write, and several users or clients have sent writes");
                tally.unjudged.push(position);
                continue;
            }

            if units.values().any(|unit| shares_id(unit, effect, &units)) {
                tally.doubts.insert(position, "it names an id that the service has given to several writes");
            }

            for group in groups(position, effect, &occurrences, &journal.writes, &units) {
                surplus.extend(group.surplus());
                for cause in group.lacking() {
                    if cause.is_cancelled {
                        tally
                            .doubts
                            .insert(position, "it is missing, but a later deletion may have cancelled it");
                    } else {
                        tally.violations.push(group.loss(&cause));
                    }
                }
            }
        }

        self.blame_surplus(surplus, &occurrences, &mut tally);
        tally
    }

    /// The calls of a kind that no fault-free visit has caused, such as a refund.
    fn unusual_calls(&self, occurrences: &[Occurrence]) -> Vec<Surplus> {
        let is_usual = |it: &Occurrence| {
            self.usual_kinds.iter().any(|(callee, kind)| *callee == it.callee && *kind == it.kind)
        };
        let positions = (0..occurrences.len()).filter(|position| {
            let occurrence = &occurrences[*position];
            // A stand-in refuses the calls for which the file has no answer, and a real service would not.
            occurrence.call.outcome != CallOutcome::NotDelivered && !is_usual(occurrence)
        });
        positions.map(|occurrence| Surplus { occurrence, violation: None }).collect()
    }

    /// An extra call may have been undone by a later one to the same service, of a kind that its write does not usually cause.
    fn blame_surplus(&self, mut surplus: Vec<Surplus>, occurrences: &[Occurrence], tally: &mut Tally) {
        // Latest first, so that `pop` takes the calls in their order, and leaves only later ones.
        surplus.sort_by_key(|it| std::cmp::Reverse(it.occurrence));

        while let Some(first) = surplus.pop() {
            let Some(violation) = first.violation else { continue };
            let callee = occurrences[first.occurrence].callee;

            let may_undo = |later: &Surplus| {
                let later = &occurrences[later.occurrence];
                let is_of_write = |effect: &Effect| {
                    effect.callee == callee
                        && effect.kind == later.kind
                        && effect.counts.contains_key(&violation.step)
                };
                later.callee == callee && !self.all.iter().any(is_of_write)
            };

            if let Some(position) = surplus.iter().rposition(may_undo) {
                surplus.remove(position);
                tally.doubts.insert(
                    violation.effect,
                    "it came once too often, but a later call may have undone that",
                );
            } else {
                tally.violations.push(violation);
            }
        }
    }
}

/// Whether the calls of an effect name a unit by an id that another unit has too. A service can give an id out again after it has lost a write.
fn shares_id(unit: &Unit, effect: &Effect, units: &BTreeMap<u64, &Unit>) -> bool {
    let Link::Value { position, .. } = effect.link else { return false };

    let id = &unit.marks.values[position];
    id.is_some()
        && units.values().any(|other| other.number != unit.number && other.marks.values[position] == *id)
}

/// One group for each unit, or a single group if only their times tie the calls to writes.
fn groups<'a>(
    position: usize,
    effect: &'a Effect,
    occurrences: &'a [Occurrence],
    writes: &[Write],
    units: &BTreeMap<u64, &Unit>,
) -> Vec<Group<'a>> {
    let is_of_effect =
        |it: &usize| occurrences[*it].callee == effect.callee && occurrences[*it].kind == effect.kind;
    let calls: Vec<usize> = (0..occurrences.len()).filter(is_of_effect).collect();
    let causes = causes(effect, writes, units);

    if effect.link == Link::InFlight {
        return vec![Group { position, effect, occurrences, calls, causes }];
    }

    let group_of = |unit: &&Unit| {
        if let Link::Value { position, .. } = effect.link {
            unit.marks.values[position].as_ref()?;
        }
        if shares_id(unit, effect, units) {
            return None;
        }

        let calls =
            calls.iter().copied().filter(|it| occurrences[*it].names(&unit.marks, &effect.link)).collect();
        let causes = causes.iter().filter(|cause| cause.write.unit == unit.number).cloned().collect();
        Some(Group { position, effect, occurrences, calls, causes })
    };
    units.values().filter_map(group_of).collect()
}
