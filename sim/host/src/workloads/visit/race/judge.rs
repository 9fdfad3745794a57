//! Compares a concurrent trial with the serial orders of the requests that it has acknowledged.
//!
//! Invariant: a difference fails a race only if it persists, and is in a fact that the serial orders repeat with other times and ids.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use firedrill::record::Side;
use firedrill_world::Duration;

use super::pair::Pair;
use super::report::{Anomaly, Report};
use super::trial::{Answer, Fate, Order, Outcome, Trial, Views};
use crate::interleaving::Step;
use crate::workloads::io::Failure;
use crate::workloads::visit::learn::SETTLED_AFTER;

/// The time before the reads, unless the serial order has shown background work that takes longer.
const READS_AFTER: Duration = Duration::from_millis(200);
/// A request is held for less than the shortest timeouts and leases that applications commonly have, which last a second.
pub(super) const HOLD_MAX: Duration = Duration::from_millis(750);
/// What the other request may need beyond twice its usual time, such as for a new connection to the database.
const HOLD_SLACK: Duration = Duration::from_millis(100);

/// The orders that may explain a trial, the usual ones first.
const SERIAL_ORDERS: [Order; 5] = [
    Order::Serial(Side::A),
    Order::Serial(Side::B),
    Order::Only(Side::A),
    Order::Only(Side::B),
    Order::Neither,
];

/// Something that the reads show.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fact {
    Read { side: Side, read: usize, path: String },
    Counter(usize),
}

impl Fact {
    pub(super) fn values<'v>(&self, views: &'v Views) -> &'v [String] {
        let values = match self {
            Self::Read { side, read, path } => {
                views.sides[side.index()].get(read).and_then(|facts| facts.get(path))
            }
            Self::Counter(position) => views.counters.get(*position),
        };
        values.map_or(&[], Vec::as_slice)
    }
}

fn differences(one: &Views, other: &Views) -> BTreeSet<Fact> {
    let mut facts: BTreeSet<Fact> = (0..one.counters.len()).map(Fact::Counter).collect();
    for side in Side::BOTH {
        for (read, paths) in one.sides[side.index()].iter().chain(&other.sides[side.index()]) {
            facts.extend(paths.keys().map(|path| Fact::Read { side, read: *read, path: path.clone() }));
        }
    }

    facts.retain(|fact| fact.values(one) != fact.values(other));
    facts
}

/// Whether two values differ as random ones do, and not as two numbers of a sequence or two times.
fn are_unrelated(one: &str, other: &str) -> bool {
    const DIFFERENT_BYTES_MIN: usize = 8;

    let different = one.bytes().zip(other.bytes()).filter(|(own, other)| own != other).count();
    different >= DIFFERENT_BYTES_MIN && different > one.len() * 2 / 3
}

/// A serial order that does not explain a trial.
pub(super) struct Mismatch {
    pub(super) order: Order,
    pub(super) outcome: Rc<Outcome>,
    pub(super) facts: BTreeSet<Fact>,
}

pub(super) struct Judge<'a> {
    pair: &'a Pair<'a>,
    reads_after: Duration,
    /// The outcome of each serial order, by the request that comes first.
    serial: [Rc<Outcome>; 2],
    /// The other serial trials that have been played. `None` if the run has ended in one.
    played: RefCell<Vec<(Trial, Option<Rc<Outcome>>)>>,
}

impl<'a> Judge<'a> {
    /// Plays both serial orders. Fails with the reason if they make no specification.
    pub(super) async fn new(pair: &'a Pair<'a>) -> Result<Self, String> {
        let play = async |first, reads_after, rereads_after| {
            let trial = Trial {
                reads_after: Some(reads_after),
                rereads_after,
                ..Trial::without_reads(Order::Serial(first))
            };
            pair.play_in_copy(trial)
                .await
                .ok_or("the run ends even if one request follows the other; play a visit that does so")
        };

        let mut reads_after = READS_AFTER;
        let mut a_first = play(Side::A, reads_after, Some(SETTLED_AFTER)).await?;
        if a_first.is_unsettled {
            reads_after = SETTLED_AFTER;
            a_first = play(Side::A, reads_after, None).await?;
        }

        let b_first = if pair.is_mirror_image() {
            a_first.clone().mirrored()
        } else {
            play(Side::B, reads_after, None).await?
        };
        let serial = [a_first, b_first].map(Rc::new);

        for side in Side::BOTH {
            let answers = || serial.iter().filter_map(|outcome| outcome.answer(side));
            let unanswered = answers().find(|answer| matches!(answer.fate, Fate::Unknown | Fate::TimedOut));
            if let Some(answer) = unanswered {
                return Err(format!("{} gets {} in a serial order", pair.name(side), answer.text));
            }

            // A read that finds nothing can still fill a cache with that.
            let has_to_succeed = pair.is_write(side) && !pair.is_recorded_as_refused(side);
            if has_to_succeed && answers().all(|answer| answer.fate != Fate::Accepted) {
                return Err(format!("{} is refused in both serial orders", pair.name(side)));
            }
        }
        Ok(Self { pair, reads_after, serial, played: RefCell::default() })
    }

    /// Whether the run has ended in a serial trial, so that an interleaving could not be compared with it.
    pub(super) fn lacks_a_comparison(&self) -> bool {
        self.played.borrow().iter().any(|(_, outcome)| outcome.is_none())
    }

    /// The steps of a request that runs alone.
    pub(super) fn steps_of(&self, side: Side) -> &[Step] {
        let outcome = &self.serial[side.index()];
        outcome.answer(side).map_or(&[], |answer| &outcome.steps[..answer.ended_at])
    }

    /// How long one request is held at most, while `other` runs.
    pub(super) fn hold_limit(&self, other: Side) -> Duration {
        let usual = self.serial[other.index()].answer(other).map_or(Duration::ZERO, |answer| answer.took);
        (usual * 2 + HOLD_SLACK).min(HOLD_MAX)
    }

    pub(super) const fn trial(&self, order: Order) -> Trial {
        Trial { reads_after: Some(self.reads_after), ..Trial::without_reads(order) }
    }

    /// Returns a warning about a trial that passes, if there is anything to say.
    pub(super) async fn judge(
        &self,
        trial: Trial,
        outcome: &Outcome,
    ) -> Result<Option<String>, Box<Failure>> {
        let Some((shown, anomaly)) = self.find_anomaly(trial, outcome).await else {
            return Ok(self.warning(outcome));
        };

        // The delay alone may break the request, if it has a short timeout. That would take a slow network, and is no race.
        if let (Order::Interleaved { held, point, .. }, Some(hold)) = (trial.order, outcome.held) {
            let control = self.trial(Order::Delayed { held, point, time: hold.lasted });
            if let Some(delayed) = self.pair.play_in_copy(control).await
                && self.find_anomaly(control, &delayed).await.is_some()
            {
                let name = self.pair.name(held);
                return Ok(Some(format!(
                    "a point of {name} is not judged, as a timeout of the service ends before the hold"
                )));
            }
        }

        let report = Report { pair: self.pair, order: trial.order, outcome: &shown, serial: &self.serial };
        Err(Box::new(report.failure(anomaly)))
    }

    /// What is wrong with a trial, and the outcome that shows it.
    async fn find_anomaly(&self, trial: Trial, outcome: &Outcome) -> Option<(Outcome, Anomaly)> {
        if outcome.answers.iter().flatten().any(|answer| answer.fate == Fate::TimedOut) {
            return Some((outcome.clone(), Anomaly::Hang));
        }

        let mismatches = self.explain(outcome, self.reads_after).await?;
        if mismatches.is_empty() {
            return Some((outcome.clone(), Anomaly::Accepted));
        }

        // A worker or the expiry of a cache may still repair the difference.
        let settles_within = self.pair.order.settles_within;
        let later = self.pair.play_in_copy(Trial { reads_after: Some(settles_within), ..trial }).await;
        let Some(later) = later else { return Some((outcome.clone(), Anomaly::Reads(mismatches))) };

        let mismatches = self.explain(&later, settles_within).await?;
        let anomaly = if mismatches.is_empty() { Anomaly::Accepted } else { Anomaly::Reads(mismatches) };
        Some((later, anomaly))
    }

    /// `None` if a serial order explains the outcome. Otherwise, those orders whose answers fit and whose reads do not.
    async fn explain(&self, outcome: &Outcome, reads_after: Duration) -> Option<Vec<Mismatch>> {
        let trial = |order, is_shifted| Trial {
            reads_after: Some(reads_after),
            is_shifted,
            ..Trial::without_reads(order)
        };

        let is_deduplicated = self.is_deduplicated(outcome).await;

        let mut mismatches = Vec::new();
        for order in SERIAL_ORDERS.into_iter().filter(|order| self.may_fit(outcome, *order)) {
            // Without that order, nothing shows that the service is wrong.
            let serial = self.play_once(trial(order, false)).await?;
            if !self.have_same_answers(outcome, &serial, is_deduplicated) {
                continue;
            }

            let facts = differences(&outcome.views, &serial.views);
            if facts.is_empty() {
                return None;
            }
            mismatches.push(Mismatch { order, outcome: serial, facts });
        }

        // Of a value that no two runs have in common, such as a new id, only the presence counts. The other visit moves all counters.
        for Mismatch { order, outcome: serial, facts } in &mut mismatches {
            let shifted = self.play_once(trial(*order, true)).await?;
            let is_comparable = self.have_same_answers(serial, &shifted, false);

            facts.retain(|fact| {
                let [seen, usual, again] = [outcome, serial, &shifted].map(|it| fact.values(&it.views));
                let varies = is_comparable && matches!(fact, Fact::Read { .. }) && usual != again;
                !varies || seen.len() != usual.len()
            });
            if facts.is_empty() {
                return None;
            }
        }
        Some(mismatches)
    }

    /// Whether an order sends each write that was acknowledged. A read changes nothing, so only the full orders are needed for it.
    fn may_fit(&self, outcome: &Outcome, order: Order) -> bool {
        Side::BOTH.into_iter().all(|side| {
            let is_sent = matches!(order, Order::Serial(_)) || order == Order::Only(side);
            is_sent || !outcome.answer(side).is_some_and(|answer| self.acknowledges(side, answer))
        })
    }

    /// Whether an answer says that its request has had its effect. A refusal does so if every serial order gives it, as for a wrong
    /// password, which the service may count.
    fn acknowledges(&self, side: Side, answer: &Answer) -> bool {
        let is_same = |serial: &Rc<Outcome>| {
            serial.answer(side).is_some_and(|usual| usual.fate == answer.fate && usual.facts == answer.facts)
        };
        answer.fate == Fate::Accepted || answer.fate == Fate::Refused && self.serial.iter().all(is_same)
    }

    /// Whether a serial order has accepted the writes that a trial has acknowledged, and none that the trial has refused.
    fn have_same_answers(&self, outcome: &Outcome, serial: &Outcome, is_deduplicated: bool) -> bool {
        Side::BOTH.into_iter().filter(|side| self.pair.is_write(*side)).all(|side| {
            let is_accepted = serial.answer(side).is_some_and(|answer| answer.fate == Fate::Accepted);
            match outcome.answer(side).map(|answer| answer.fate) {
                // Both of two deletions have reached their goal.
                Some(Fate::Accepted) => is_accepted || is_deduplicated || self.pair.is_deletion(side),
                Some(Fate::Refused | Fate::ServerError) | None => !is_accepted,
                Some(Fate::Unknown | Fate::TimedOut) => true,
            }
        })
    }

    /// Whether the service has answered a request and its repetition with the same new random value, such as a token. It has then
    /// carried out only one of them. Two equal versions or times would not show that, since a lost update gives those too.
    async fn is_deduplicated(&self, outcome: &Outcome) -> bool {
        let [Some(first), Some(second)] = &outcome.answers else { return false };
        let are_accepted = first.fate == Fate::Accepted && second.fate == Fate::Accepted;
        let refuses_repetition = self.serial[0].answer(Side::B).is_some_and(|it| it.fate != Fate::Accepted);
        if !self.pair.is_repetition() || !are_accepted || !refuses_repetition || first.gives != second.gives {
            return false;
        }

        let shifted = Trial { is_shifted: true, ..Trial::without_reads(Order::Only(Side::A)) };
        let shifted = self.play_once(shifted).await;
        let Some(other) = shifted.as_ref().and_then(|it| it.answer(Side::A)) else { return false };

        let mut values =
            first.gives.iter().zip(&other.gives).filter_map(|(own, other)| own.as_ref().zip(other.as_ref()));
        values.any(|(own, other)| are_unrelated(own, other))
    }

    /// Plays a serial trial, unless its outcome is known already.
    async fn play_once(&self, trial: Trial) -> Option<Rc<Outcome>> {
        if let Order::Serial(first) = trial.order
            && trial == self.trial(trial.order)
        {
            return Some(Rc::clone(&self.serial[first.index()]));
        }

        let known = self
            .played
            .borrow()
            .iter()
            .find(|(other, _)| *other == trial)
            .map(|(_, outcome)| outcome.clone());
        if let Some(outcome) = known {
            return outcome;
        }

        let outcome = self.pair.play_in_copy(trial).await.map(Rc::new);
        self.played.borrow_mut().push((trial, outcome.clone()));
        outcome
    }

    fn warning(&self, outcome: &Outcome) -> Option<String> {
        let pair = self.pair.order.race.describe();
        let serial_answers = |side| self.serial.iter().filter_map(move |serial| serial.answer(side));

        for side in Side::BOTH {
            let answer = outcome.answer(side)?;
            let is_usual = serial_answers(side).any(|usual| usual.text == answer.text);
            if matches!(answer.fate, Fate::ServerError | Fate::Unknown) && !is_usual {
                let name = self.pair.name(side);
                return Some(format!(
                    "in the race of {pair}, {name} gets {}; no read shows any harm",
                    answer.text
                ));
            }
        }

        let has_same_facts = |serial: &Rc<Outcome>| {
            Side::BOTH.into_iter().filter(|side| self.pair.is_write(*side)).all(|side| {
                outcome.answer(side).map(|answer| &answer.facts)
                    == serial.answer(side).map(|answer| &answer.facts)
            })
        };
        let are_accepted = outcome.answers.iter().flatten().all(|answer| answer.fate == Fate::Accepted);
        if !are_accepted || self.serial.iter().any(has_same_facts) {
            return None;
        }
        Some(format!(
            "in the race of {pair}, the answers differ from those that the two requests get one after the other, in either order; no read shows any harm"
        ))
    }
}
