//! Plays the two requests of a race in one order, and reads what has come of them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use firedrill::record::Side;
use firedrill_world::Duration;
use serde::{Deserialize, Serialize};

use super::pair::Pair;
use crate::interleaving::{Lane, Point, Step};
use crate::workloads::io::{NoAnswer, Task, join_all};
use crate::workloads::visit::counters::{self, names_sequence};
use crate::workloads::visit::model::{Facts, State};
use crate::workloads::visit::play::{MismatchKind, Names, compare, play};
use crate::workloads::visit::reading::Reading;
use crate::workloads::visit::session::{Route, Session};
use crate::workloads::visit::transcript::Transcript;

/// The delay of a shifted trial. It exceeds a second, so that even timestamps in whole seconds differ.
const SHIFT: Duration = Duration::from_millis(1_100);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Order {
    /// Both, and this one first.
    Serial(Side),
    Only(Side),
    Neither,
    /// The other request runs while this one is held, until it ends or `limit` has passed.
    Interleaved {
        held: Side,
        point: Point,
        limit: Duration,
    },
    /// This request is held for `time`, and the other one follows when it has ended.
    Delayed {
        held: Side,
        point: Point,
        time: Duration,
    },
    /// Both are sent at the same moment, and neither is held.
    Together,
}

impl Order {
    const fn point(self) -> Option<Point> {
        match self {
            Self::Interleaved { point, .. } | Self::Delayed { point, .. } => Some(point),
            Self::Serial(_) | Self::Only(_) | Self::Neither | Self::Together => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Trial {
    pub(super) order: Order,
    /// The time from the last answer to the reads, if there are any.
    pub(super) reads_after: Option<Duration>,
    /// The time after which the reads are repeated, to see whether background work is still going on.
    pub(super) rereads_after: Option<Duration>,
    /// Whether another visit comes first, so that times, ids and random values differ.
    pub(super) is_shifted: bool,
}

impl Trial {
    pub(super) const fn without_reads(order: Order) -> Self {
        Self { order, reads_after: None, rereads_after: None, is_shifted: false }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Fate {
    Accepted,
    Refused,
    ServerError,
    /// The connection has failed, so the request may have had its effect or not.
    Unknown,
    TimedOut,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) fate: Fate,
    /// Such as `status 409`.
    pub(super) text: String,
    pub(super) facts: Facts,
    /// The values that later requests of the visit take from it.
    pub(super) gives: Vec<Option<String>>,
    pub(super) took: Duration,
    /// How many steps the trace had when the request was sent, and when it ended.
    pub(super) began_at: usize,
    pub(super) ended_at: usize,
}

/// What the reads show.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Views {
    /// The facts that each side reads, by the position of the read. The two requests may have created an object each.
    pub(super) sides: [BTreeMap<usize, Facts>; 2],
    /// The numbers that all visits share, by the position of their counter.
    pub(super) counters: Vec<Vec<String>>,
}

/// How a request was held.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Held {
    pub(super) side: Side,
    lane: Lane,
    pub(super) lasted: Duration,
    /// How many steps the trace had at the release.
    pub(super) released_at: usize,
    /// The requests that had ended by then.
    pub(super) has_ended: [bool; 2],
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// `None` for a request that was not sent.
    pub(super) answers: [Option<Answer>; 2],
    /// The steps of both requests.
    pub(super) steps: Vec<Step>,
    pub(super) held: Option<Held>,
    pub(super) views: Views,
    /// Whether the repeated reads have shown something else.
    pub(super) is_unsettled: bool,
}

/// Whether two requests were under way at the same time.
pub(super) enum Overlap {
    Concurrent,
    OtherWaited,
    /// The point did not come, or belongs to work that goes on beside the request.
    NotHeld,
}

impl Outcome {
    pub(super) fn answer(&self, side: Side) -> Option<&Answer> {
        self.answers[side.index()].as_ref()
    }

    /// The steps on other lanes while a request was held.
    fn steps_during(&self, held: Held) -> impl Iterator<Item = &Step> {
        let began_at = self.answer(held.side.other()).map_or(held.released_at, |answer| answer.began_at);
        self.steps[began_at..held.released_at].iter().filter(move |step| step.lane != held.lane)
    }

    /// `steps_of_other` are those of the request that was not held, when it runs alone. They tell it from background work.
    pub(super) fn overlap(&self, steps_of_other: &[Step]) -> Overlap {
        let Some(held) = self.held.filter(|held| !held.has_ended[held.side.index()]) else {
            return Overlap::NotHeld;
        };

        let is_of_other = |step: &Step| steps_of_other.iter().any(|own| own.text == step.text);
        if held.has_ended[held.side.other().index()] || self.steps_during(held).any(is_of_other) {
            Overlap::Concurrent
        } else {
            Overlap::OtherWaited
        }
    }

    /// Whether the request that was not held has used a store and has ended, all during the hold.
    pub(super) fn has_served_other_meanwhile(&self) -> bool {
        self.held.is_some_and(|held| {
            held.has_ended[held.side.other().index()] && self.steps_during(held).next().is_some()
        })
    }

    /// This outcome with the names of the two requests exchanged.
    pub(super) fn mirrored(mut self) -> Self {
        self.answers.reverse();
        self.views.sides.reverse();
        self
    }
}

/// The requests of a trial while they are under way.
struct Flight<'a> {
    pair: &'a Pair<'a>,
    sessions: RefCell<[Session; 2]>,
    answers: RefCell<[Option<Answer>; 2]>,
}

impl Pair<'_> {
    /// `None` if the run ends in that trial.
    pub(super) async fn play_in_copy(&self, trial: Trial) -> Option<Outcome> {
        self.server.io.in_copy(Box::pin(self.play(trial))).await
    }

    pub(super) async fn play(&self, trial: Trial) -> Outcome {
        let io = self.server.io;
        if trial.is_shifted {
            let _only_its_effects =
                play(self.server, &self.lesson.plan, self.state().writes, Names::Nowhere).await;
            io.sleep(SHIFT).await;
        }

        let flight =
            Flight { pair: self, sessions: RefCell::new(self.sessions.clone()), answers: RefCell::default() };
        self.order.interleaving.begin(trial.order.point());
        let held = flight.send_in_order(trial.order).await;

        let steps = self.order.interleaving.end();
        let mut outcome = Outcome { answers: flight.answers.take(), steps, held, ..Outcome::default() };
        let mut sessions = flight.sessions.into_inner();
        if !self.order.race.has_two_visits {
            let [first, second] = &mut sessions;
            first.complete_from(second);
            second.complete_from(first);
        }

        if let Some(time) = trial.reads_after {
            io.sleep(time).await;
            if self.reveal(&mut sessions).await {
                io.sleep(time).await;
            }
            outcome.views = self.read(&sessions).await;
        }
        if let Some(time) = trial.rereads_after {
            io.sleep(time).await;
            outcome.is_unsettled = self.read(&sessions).await != outcome.views;
        }
        outcome
    }

    /// The furthest state that a visit can be in after both requests.
    fn state(&self) -> State {
        let last = self.revealing_write().unwrap_or_else(|| self.last_write());
        State::after(self.lesson.plan.writes().into_iter().filter(|write| *write <= last).count())
    }

    /// Lets each visit go on to the [revealing write](Self::revealing_write), and returns whether there is one.
    async fn reveal(&self, sessions: &mut [Session; 2]) -> bool {
        let Some(revealing) = self.revealing_write() else { return false };
        let has_two_visits = self.order.race.has_two_visits;

        // A request that is refused here is missing in the reads, unless the serial order has refused it too.
        let visits = if has_two_visits { 2 } else { 1 };
        for session in &mut sessions[..visits] {
            for index in self.last_write() + 1..=revealing {
                if session.render(&self.lesson.plan, index).is_some() {
                    session.step(self.server, &self.lesson.plan, index).await;
                    self.server.io.sleep(self.server.every).await;
                }
            }
        }

        if !has_two_visits {
            sessions[1] = sessions[0].clone();
        }
        true
    }

    async fn read(&self, [first, second]: &[Session; 2]) -> Views {
        let of_first = self.view(first).await;
        let of_second = if first.values == second.values && first.tag == second.tag {
            of_first.clone()
        } else {
            self.view(second).await
        };

        // Other clients move these numbers too, and at other moments in each trial.
        let counts = if self.order.is_alone {
            counters::read_directly(self.server, self.lesson).await
        } else {
            Vec::new()
        };
        // Sums of floating-point numbers depend on their order in the last digits.
        let rounded = |count: f64| ((count * 1e4).round() / 1e4).to_string();
        let counters = counts.into_iter().map(|count| Vec::from_iter(count.map(rounded))).collect();

        Views { sides: [of_first, of_second], counters }
    }

    async fn view(&self, session: &Session) -> BTreeMap<usize, Facts> {
        let view = self.lesson.view(self.server, session, self.state(), &self.lesson.needed_reads()).await;
        let judged = |(read, reading): (&usize, &Reading)| {
            Some((*read, without_sequences(self.lesson.model.judged_facts(*read, reading)?)))
        };
        view.iter().filter_map(judged).collect()
    }
}

/// A version or a revision counts attempts, and a correct service may make more of those under contention.
fn without_sequences(mut facts: Facts) -> Facts {
    for (_, values) in facts.iter_mut().filter(|(path, _)| names_sequence(path)) {
        for value in values.iter_mut().filter(|value| value.parse::<u64>().is_ok()) {
            "a number".clone_into(value);
        }
    }
    facts
}

impl Flight<'_> {
    async fn send_in_order(&self, order: Order) -> Option<Held> {
        let usual = self.pair.server.patience;
        // A request that waits for a lock is slow, but is no hang unless it outlasts the time for recovery.
        let contended = self.pair.order.recovers_within;

        match order {
            Order::Neither => {}
            Order::Only(side) => self.send(side, usual).await,
            Order::Serial(first) => {
                self.send(first, usual).await;
                self.send(first.other(), usual).await;
            }
            Order::Together => {
                join_all(vec![
                    Box::pin(self.send(Side::A, contended)),
                    Box::pin(self.send(Side::B, contended)),
                ])
                .await;
            }
            Order::Interleaved { held, limit, .. } => {
                return self.hold(held, limit, Box::pin(self.send(held.other(), contended))).await;
            }
            Order::Delayed { held, time, .. } => {
                self.hold(held, time, Box::pin(async {})).await;
                self.send(held.other(), usual).await;
            }
        }
        None
    }

    /// Sends a request, and begins `meanwhile` when that is held or has ended. The hold ends with the other request, or after `limit`.
    async fn hold(&self, side: Side, limit: Duration, meanwhile: Task<'_>) -> Option<Held> {
        let io = self.pair.server.io;
        let interleaving = &self.pair.order.interleaving;
        let has_ended = |side: Side| self.answers.borrow()[side.index()].is_some();
        let held = Cell::new(None);

        let release = async {
            let Some(lane) = interleaving.held_lane() else {
                // The request has ended without reaching its point, which must not stay armed for the other one.
                interleaving.release();
                return;
            };

            let since = io.now();
            io.print(format!("{} is held", side.name()));
            io.sleep_unless(limit, || has_ended(side.other())).await;

            let lasted = io.now().since(since);
            let released_at = interleaving.count_steps();
            held.set(Some(Held { side, lane, lasted, released_at, has_ended: Side::BOTH.map(has_ended) }));
            interleaving.release();
            io.print(format!("{} is released", side.name()));
        };
        let overtake = async {
            io.until(|_| (interleaving.held_lane().is_some() || has_ended(side)).then_some(())).await;
            join_all(vec![Box::pin(release), meanwhile]).await;
        };

        let timeout = self.pair.order.recovers_within;
        join_all(vec![Box::pin(self.send(side, timeout)), Box::pin(overtake)]).await;
        held.get()
    }

    async fn send(&self, side: Side, timeout: Duration) {
        let Pair { server, lesson, order, requests, variant, .. } = self.pair;
        let plan = &lesson.plan;
        let index = requests[side.index()];
        let mut session = self.sessions.borrow()[side.index()].clone();
        let request = session.render(plan, index).expect("the pair has been prepared with all its values");

        let replica = usize::from(variant.has_other_replica && side == Side::B);
        let sent_at = server.io.now();
        let began_at = order.interleaving.count_steps();
        server.io.print(format!("{}: {} is sent", side.name(), plan.name(index)));
        let answer = server.send_once(&request, Route { label: None, replica: Some(replica), timeout }).await;

        let step = session.take_answer(plan, index, Transcript { request, answer });
        let text = step.transcript.outcome();
        server.io.print(format!("{}: {} gets {text}", side.name(), plan.name(index)));

        // A visit may also have recorded a refusal, as of a second booking of one seat.
        let recorded = &plan.requests[index].entry.response;
        let is_as_recorded = || {
            !matches!(compare(plan, index, &session, &step, Names::Nowhere), Some((MismatchKind::Refused, _)))
        };
        let fate = match &step.transcript.answer {
            Err(NoAnswer::TimedOut) => Fate::TimedOut,
            Err(NoAnswer::Broken | NoAnswer::NotSent) => Fate::Unknown,
            Ok(response) if response.status >= 500 => Fate::ServerError,
            Ok(response) if response.status >= 400 || response.reports_error() => Fate::Refused,
            Ok(_) if recorded.status >= 400 || is_as_recorded() => Fate::Accepted,
            Ok(_) => Fate::Refused,
        };
        let reading = Reading::of_transcript(step.transcript.clone(), plan, &session);
        let given = plan.variables.iter().zip(&session.values).filter(|(it, _)| it.request == index);

        self.answers.borrow_mut()[side.index()] = Some(Answer {
            fate,
            text,
            facts: without_sequences(lesson.model.usual_facts(index, &reading)),
            gives: given.map(|(_, value)| value.clone()).collect(),
            took: server.io.now().since(sent_at),
            began_at,
            ended_at: order.interleaving.count_steps(),
        });
        self.sessions.borrow_mut()[side.index()] = session;
    }
}
