//! Describes a failed race, and puts the steps of its two requests side by side.

use std::rc::Rc;

use firedrill::record::{ExchangeRole, RaceResult, RaceStep, ShownRace, Side};
use firedrill::say::{shortened, time};

use super::judge::{Fact, Mismatch};
use super::pair::Pair;
use super::trial::{Fate, Order, Outcome};
use crate::interleaving::Step;
use crate::protocols::Access;
use crate::workloads::io::{Failure, NO_ANSWER, NoAnswer};
use crate::workloads::visit::reading::{STATUS, TAG, field_name};
use crate::workloads::visit::transcript::Transcript;

/// How much of a fact's values a message quotes.
const QUOTED_MAX: usize = 60;
/// Of the steps that one request takes in a row, so many are shown at the beginning, and as many at the end.
const STEPS_AT_EACH_END: usize = 6;

/// What is wrong with a concurrent trial.
pub(super) enum Anomaly {
    Hang,
    /// No serial order accepts the requests that it has acknowledged.
    Accepted,
    /// Its reads differ from those of each order that does.
    Reads(Vec<Mismatch>),
}

pub(super) struct Report<'a> {
    pub(super) pair: &'a Pair<'a>,
    pub(super) order: Order,
    pub(super) outcome: &'a Outcome,
    pub(super) serial: &'a [Rc<Outcome>; 2],
}

impl Report<'_> {
    pub(super) fn failure(&self, anomaly: Anomaly) -> Failure {
        let is_hang = matches!(anomaly, Anomaly::Hang);
        let (symptom, harm) = self.symptom_and_harm(&anomaly);
        let mismatches = if let Anomaly::Reads(mismatches) = anomaly { mismatches } else { Vec::new() };

        let place = if self.pair.variant.has_other_replica { " on two replicas" } else { "" };
        let fact = format!("finds a race of {}{place}: {harm}", self.pair.order.race.describe());

        let mut labels = Side::BOTH.map(|side| self.pair.label(side)).to_vec();
        labels.dedup();
        let mut failure = Failure::new(&labels.join(" and "), &symptom, fact);

        failure.request.race = Some(ShownRace {
            requests: Side::BOTH.map(|side| self.request(side)),
            steps: self.steps(!is_hang),
            results: self.results(&mismatches),
        });
        failure
    }

    fn symptom_and_harm(&self, anomaly: &Anomaly) -> (String, String) {
        let with_fate = |fate| {
            let sides = Side::BOTH
                .into_iter()
                .filter(|side| self.outcome.answer(*side).is_some_and(|it| it.fate == fate));
            sides.collect::<Vec<Side>>()
        };

        match anomaly {
            Anomaly::Hang => {
                let who = if let [side] = with_fate(Fate::TimedOut)[..] {
                    self.pair.name(side) + " gets no"
                } else {
                    "neither gets an".to_owned()
                };
                (
                    NO_ANSWER.to_owned(),
                    format!("{who} answer within {}", time(self.pair.order.recovers_within)),
                )
            }
            Anomaly::Accepted => match with_fate(Fate::Accepted)[..] {
                [side] => {
                    let harm = format!(
                        "{} succeeds, although it is refused without the other",
                        self.pair.name(side)
                    );
                    ("one succeeds".to_owned(), harm)
                }
                _ => (
                    "both succeed".to_owned(),
                    "both succeed, although each serial order refuses one".to_owned(),
                ),
            },
            Anomaly::Reads(mismatches) => {
                let facts = self.distinguishing_facts(mismatches);
                let seen = self.describe_facts(&facts, self.outcome);
                let when = match self.pair.revealing_write() {
                    Some(write) => format!("after the next `{}`,", self.pair.lesson.plan.label(write)),
                    None => "afterwards".to_owned(),
                };
                (self.symptom(facts[0]), format!("{when} {seen}, which no serial order gives"))
            }
        }
    }

    /// As few facts as possible that tell the trial from each of these orders.
    fn distinguishing_facts<'m>(&self, mismatches: &'m [Mismatch]) -> Vec<&'m Fact> {
        assert!(!mismatches.is_empty(), "only reads that differ from a serial order have such facts");

        // With another status, all other facts of that read differ too. Else the visit's own names and fields say most.
        let has_name = |fact: &Fact| fact.values(&self.outcome.views).iter().any(|value| value.contains(TAG));
        let priority = |fact: &&Fact| match fact {
            Fact::Read { path, .. } if path == STATUS => 0,
            Fact::Read { .. } if has_name(fact) => 1,
            Fact::Read { read, path, .. } if self.pair.lesson.model.reads[read].written.contains(path) => 2,
            Fact::Counter(_) => 3,
            Fact::Read { .. } => 4,
        };

        let is_common = |fact: &&Fact| mismatches.iter().all(|mismatch| mismatch.facts.contains(*fact));
        if let Some(common) = mismatches[0].facts.iter().filter(is_common).min_by_key(priority) {
            return vec![common];
        }

        let mut facts: Vec<&Fact> =
            mismatches.iter().filter_map(|it| it.facts.iter().min_by_key(priority)).collect();
        facts.sort();
        facts.dedup();
        facts
    }

    fn symptom(&self, fact: &Fact) -> String {
        match fact {
            Fact::Read { path, .. } if path == STATUS => {
                format!("status {}", fact.values(&self.outcome.views).join(", "))
            }
            Fact::Read { path, .. } => field_name(path),
            Fact::Counter(position) => self.pair.lesson.counters[*position].name(),
        }
    }

    fn describe_facts(&self, facts: &[&Fact], outcome: &Outcome) -> String {
        let lesson = self.pair.lesson;
        let describe = |fact: &&Fact| {
            let (side, read, path) = match fact {
                Fact::Read { side, read, path } => (*side, *read, path),
                Fact::Counter(position) => {
                    (Side::A, lesson.counters[*position].read, &lesson.counters[*position].path)
                }
            };
            let values = fact.values(&outcome.views);
            let quoted = shortened(&values.join(", "), QUOTED_MAX);

            let text = match values {
                [] => format!("lacks {path}"),
                _ if path == STATUS => format!("gets status {quoted}"),
                [first, _, ..] if values.iter().all(|value| value == first) => {
                    format!("has {path} {} times", values.len())
                }
                _ => format!("has {quoted} in {path}"),
            };
            format!(
                "`{}` {}",
                lesson.plan.label(read),
                text.replace(TAG, &self.pair.sessions[side.index()].tag)
            )
        };
        facts.iter().map(describe).collect::<Vec<_>>().join(" and ")
    }

    fn results(&self, mismatches: &[Mismatch]) -> Vec<RaceResult> {
        let facts = if mismatches.is_empty() { Vec::new() } else { self.distinguishing_facts(mismatches) };

        let mut orders = vec![(self.order, self.outcome)];
        for first in Side::BOTH {
            // A mismatch has the reads from the same time after the requests as the trial.
            let order = Order::Serial(first);
            let mismatch = mismatches.iter().find(|mismatch| mismatch.order == order);
            orders.push((order, mismatch.map_or(&self.serial[first.index()], |mismatch| &mismatch.outcome)));
        }
        let partial = mismatches.iter().filter(|mismatch| !matches!(mismatch.order, Order::Serial(_)));
        orders.extend(partial.map(|mismatch| (mismatch.order, &*mismatch.outcome)));

        let result = |(order, outcome): (Order, &Outcome)| {
            let answer = |side: Side| Some(format!("{} gets {}", side.name(), outcome.answer(side)?.text));
            let mut clauses: Vec<String> = Side::BOTH.into_iter().filter_map(answer).collect();
            if !facts.is_empty() {
                clauses.push(self.describe_facts(&facts, outcome));
            }
            RaceResult { order: name_of(order), outcome: clauses.join(", ") }
        };
        orders.into_iter().map(result).collect()
    }

    fn request(&self, side: Side) -> String {
        let request =
            self.pair.sessions[side.index()].render(&self.pair.lesson.plan, self.pair.requests[side.index()]);
        let transcript =
            Transcript { request: request.expect("it has been sent"), answer: Err(NoAnswer::NotSent) };
        transcript.shown(ExchangeRole::Write).request.trim_end().to_owned()
    }

    /// The request that each step belongs to. While both run, a step belongs to the one that has used its connection or thread last.
    fn owners(&self) -> Vec<Side> {
        let Outcome { steps, held, .. } = self.outcome;

        let mut owners: Vec<Side> = Vec::new();
        for (position, step) in steps.iter().enumerate() {
            let is_under_way = |side: &Side| {
                self.outcome
                    .answer(*side)
                    .is_some_and(|answer| (answer.began_at..answer.ended_at).contains(&position))
            };
            let under_way: Vec<Side> = Side::BOTH.into_iter().filter(is_under_way).collect();
            let last_on_lane = steps[..position].iter().rposition(|earlier| earlier.lane == step.lane);

            owners.push(match (&under_way[..], held) {
                ([only], _) => *only,
                (_, Some(held)) if position < held.released_at => held.side.other(),
                (_, Some(held)) => last_on_lane.map_or(held.side, |earlier| owners[earlier]),
                (_, None) => last_on_lane
                    .map_or(owners.last().map_or(Side::A, |last| last.other()), |earlier| owners[earlier]),
            });
        }
        owners
    }

    /// The position of a read that one request has made before the other could change its result. That is a read of the held request,
    /// unless the other one has had to wait for it. Statements are known without their values, so this prefers a table that the
    /// other request changes, and that the reader changes first when it goes on.
    fn stale_read(&self, owners: &[Side]) -> Option<usize> {
        let Outcome { steps, held, .. } = self.outcome;
        let held = held.as_ref()?;
        let of = |side: Side| (0..steps.len()).filter(move |position| owners[*position] == side);

        let began_at = self.outcome.answer(held.side.other())?.began_at;
        let reads_of = |side: Side| {
            of(side)
                .filter(|position| *position < held.released_at && steps[*position].access.may_read())
                .collect::<Vec<_>>()
        };
        let has_waited =
            !held.has_ended[held.side.other().index()] && !reads_of(held.side.other()).is_empty();
        let reader = if has_waited { held.side.other() } else { held.side };

        let changes_of = |side: Side| {
            let later = of(side).filter(|position| *position >= began_at).map(|position| &steps[position]);
            later.filter(|step| step.access.may_change()).collect::<Vec<&Step>>()
        };
        let foreign_changes = changes_of(reader.other());
        if foreign_changes.is_empty() {
            return None;
        }

        let reads = reads_of(reader);
        let read_of = |change: &Step| {
            let is_contested =
                change.subject.is_some() && foreign_changes.iter().any(|it| it.subject == change.subject);
            let is_read = |read: &&usize| {
                steps[**read].access == Access::Read && steps[**read].subject == change.subject
            };
            if is_contested { reads.iter().rfind(is_read) } else { None }
        };
        changes_of(reader).into_iter().find_map(read_of).or(reads.last()).copied()
    }

    fn steps(&self, marks_stale_read: bool) -> Vec<RaceStep> {
        let Outcome { steps, held, .. } = self.outcome;
        let owners = self.owners();
        let stale = if marks_stale_read { self.stale_read(&owners) } else { None };
        let note = |side, text: &str| RaceStep { side, text: format!("({text})"), is_stale: false };

        let mut shown = Vec::new();
        for position in 0..=steps.len() {
            let answer_here =
                |side: Side| self.outcome.answer(side).filter(|answer| answer.ended_at == position);
            let other = held.map_or(Side::B, |held| held.side.other());

            if let Some(held) = held {
                if self.outcome.answer(other).is_some_and(|answer| answer.began_at == position) {
                    shown.push(note(held.side, "is held"));
                }
                if held.released_at == position && !held.has_ended[other.index()] {
                    shown.push(note(other, "waits"));
                }
            }
            for side in [other, other.other()] {
                if let Some(answer) = answer_here(side) {
                    shown.push(note(side, &format!("gets {}", answer.text)));
                }
            }

            // An embedded database takes several locks for each statement.
            let is_shown = |step: &&Step| step.is_exchange() || step.access != Access::Control;
            if let Some((step, &side)) = steps.get(position).filter(is_shown).zip(owners.get(position)) {
                let is_repeated =
                    |last: &mut RaceStep| last.side == side && last.text == step.text && !last.is_stale;
                shown.pop_if(|last| !step.is_exchange() && is_repeated(last));
                shown.push(RaceStep { side, text: step.text.clone(), is_stale: stale == Some(position) });
            }
        }
        abridged(shown)
    }
}

fn name_of(order: Order) -> String {
    match order {
        Order::Serial(first) => format!("{}, then {}", first.name(), first.other().name()),
        Order::Only(side) => format!("only {}", side.name()),
        Order::Neither => "neither".to_owned(),
        Order::Interleaved { .. } | Order::Delayed { .. } | Order::Together => "at once".to_owned(),
    }
}

/// Leaves out the middle of a long run of steps, and the repetitions of a loop in which both requests wait.
fn abridged(steps: Vec<RaceStep>) -> Vec<RaceStep> {
    const REPETITIONS_MAX: usize = 4;

    let mut distinct: Vec<RaceStep> = Vec::new();
    for step in steps {
        if distinct.iter().filter(|earlier| **earlier == step).count() < REPETITIONS_MAX {
            distinct.push(step);
        }
    }

    let mut shown = Vec::new();
    for run in distinct.chunk_by(|one, other| one.side == other.side && !one.is_stale && !other.is_stale) {
        let left_out = run.len().saturating_sub(2 * STEPS_AT_EACH_END);
        // The note takes a line itself, so leaving out one step would save nothing.
        if left_out < 2 {
            shown.extend_from_slice(run);
            continue;
        }

        shown.extend_from_slice(&run[..STEPS_AT_EACH_END]);
        shown.push(RaceStep { side: run[0].side, text: format!("({left_out} more steps)"), is_stale: false });
        shown.extend_from_slice(&run[STEPS_AT_EACH_END + left_out..]);
    }
    shown
}
