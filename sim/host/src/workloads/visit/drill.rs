//! One visit during the faults.

use firedrill::say::moment;
use firedrill_world::{Duration, Instant, micros};

use super::learn::Lesson;
use super::model::State;
use super::play::{Names, compare};
use super::session::{Server, Session, Step};
use super::transcript::Transcript;
use crate::workloads::io::NoAnswer;

/// The least pause after a request that has failed.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// How often a write with an idempotency key is sent again.
const RETRIES_MAX: u32 = 3;

/// A visit of the drill that has sent a write. Its times are those of the drill.
pub(super) struct DrillVisit {
    pub(super) session: Session,
    pub(super) began_at: Instant,
    pub(super) acknowledged: Vec<SentWrite>,
    /// The next write, if it has not had the usual answer.
    pub(super) unknown: Option<SentWrite>,
}

pub(super) struct SentWrite {
    /// When it was first sent.
    pub(super) sent_at: Instant,
    pub(super) ended_at: Instant,
    /// Each attempt that may have reached the service.
    pub(super) attempts: Vec<Transcript>,
}

impl DrillVisit {
    /// The states that it may be in. The last one is the furthest.
    pub(super) fn states(&self) -> Vec<State> {
        let writes = self.acknowledged.len();

        let mut states = vec![State::after(writes)];
        if self.unknown.is_some() {
            states.push(State { writes: writes + 1, lost_answer: true });
        }
        states
    }

    pub(super) fn furthest(&self) -> State {
        self.states().pop().expect("a visit has a state")
    }

    /// A write by its number. The first is number 1.
    pub(super) fn write(&self, number: usize) -> &SentWrite {
        let mut all = self.acknowledged.iter().chain(&self.unknown);
        all.nth(number - 1).expect("a visit has sent each write of its furthest state")
    }

    pub(super) fn has_retried(&self) -> bool {
        self.acknowledged.iter().chain(&self.unknown).any(|write| write.attempts.len() > 1)
    }

    /// What became of a write, in words that follow its name.
    pub(super) fn history(&self, number: usize) -> String {
        let SentWrite { sent_at, ended_at, attempts } = self.write(number);
        let [sent_at, ended_at] = [sent_at, ended_at].map(|at| moment(at.as_micros()));
        let outcome = attempts.last().expect("it was sent").outcome();
        let tag = &self.session.tag;

        match (number <= self.acknowledged.len(), attempts.len()) {
            (true, 1) => format!("of visit {tag} was acknowledged at {ended_at}"),
            (false, 1) => {
                format!("of visit {tag} was sent once at {sent_at}, and got {outcome}")
            }
            (true, _) => format!(
                "of visit {tag} was sent again with its idempotency key, and acknowledged at {ended_at}"
            ),
            (false, _) => format!(
                "of visit {tag} was sent again with its idempotency key from {sent_at} on, and got {outcome}"
            ),
        }
    }
}

/// Plays one visit until it ends, a write has an unknown outcome, or the drill is over. `None` if it has sent no write.
pub(super) async fn visit(server: &Server<'_>, lesson: &Lesson) -> Option<DrillVisit> {
    let plan = &lesson.plan;
    let io = server.io;
    let session = server.begin_session(plan);
    let mut visit =
        DrillVisit { session, began_at: io.drill_time(), acknowledged: Vec::new(), unknown: None };

    for (index, request) in plan.requests.iter().enumerate() {
        if io.is_drill_over() {
            break;
        }

        let may_go_on = if request.is_write {
            write(server, lesson, &mut visit, index).await
        } else {
            read(server, lesson, &mut visit.session, index).await
        };
        if !may_go_on {
            pause(server, server.every.max(RETRY_AFTER)).await;
            break;
        }
        pause(server, server.every).await;
    }

    if visit.acknowledged.is_empty() && visit.unknown.is_none() { None } else { Some(visit) }
}

/// Pauses between two requests. Several users pause longer, so that together they make the load of one. A request takes far less time
/// than a pause, so they overlap only if they all go on at the same beat.
pub(super) async fn pause(server: &Server<'_>, time: Duration) {
    let io = server.io;
    let further_users = io.mailbox().further_users as u32;
    if further_users == 0 {
        return io.idle(time).await;
    }

    let beat_us = micros(server.every * (further_users + 1)).max(1);
    let ends_us = io.drill_time().after(time).as_micros();
    io.idle(time + Duration::from_micros(ends_us.next_multiple_of(beat_us) - ends_us)).await;
}

/// Returns whether the visit can go on. Later requests can do without the answer to a read, unless they take a value from it.
async fn read(server: &Server<'_>, lesson: &Lesson, session: &mut Session, index: usize) -> bool {
    let mut next = session.clone();
    let step = next.step(server, &lesson.plan, index).await;

    let is_usual = is_usual(server, lesson, index, &next, &step);
    if !is_usual {
        print(server, lesson, index, &next, &step, is_usual);
    }

    let may_go_on = is_usual || next.has_values_of(&lesson.plan, index);
    if may_go_on {
        *session = next;
    }
    may_go_on
}

/// Returns whether the write was acknowledged.
async fn write(server: &Server<'_>, lesson: &Lesson, visit: &mut DrillVisit, index: usize) -> bool {
    let io = server.io;
    let account = &lesson.accounts[visit.acknowledged.len()];
    assert_eq!(account.request, index, "a visit ends at its first write that is not acknowledged");

    let sent_at = io.drill_time();
    let mut attempts = Vec::new();
    let mut is_acknowledged = false;

    for retries in 0..=RETRIES_MAX {
        let mut next = visit.session.clone();
        let step = next.step(server, &lesson.plan, index).await;

        // The answer to a repetition may say that it is one, and so differ from the usual answer.
        let has_failed = compare(&lesson.plan, index, &next, &step, Names::Nowhere).is_some();
        is_acknowledged =
            if attempts.is_empty() { is_usual(server, lesson, index, &next, &step) } else { !has_failed };
        print(server, lesson, index, &next, &step, is_acknowledged);

        // No client repeats a write whose answer is a success, even an unusual one.
        let may_retry = account.is_sent_again && has_failed;
        if step.transcript.answer != Err(NoAnswer::NotSent) {
            attempts.push(step.transcript);
        }
        if is_acknowledged {
            visit.session = next;
            break;
        }
        if !may_retry || attempts.is_empty() || retries == RETRIES_MAX || io.is_drill_over() {
            break;
        }
        io.idle(RETRY_AFTER * (1 << retries)).await;
    }

    if attempts.is_empty() {
        return false;
    }

    // All attempts have one key, and count as one write.
    server.tally(index).sent -= attempts.len() as u64 - 1;
    let write = SentWrite { sent_at, ended_at: io.drill_time(), attempts };
    if is_acknowledged {
        server.tally(index).acknowledged += 1;
        visit.acknowledged.push(write);
    } else {
        visit.unknown = Some(write);
    }
    is_acknowledged
}

fn is_usual(server: &Server<'_>, lesson: &Lesson, index: usize, session: &Session, step: &Step) -> bool {
    let Lesson { plan, model, .. } = lesson;
    let Ok(response) = &step.transcript.answer else { return false };

    let difference = model.differs_from_usual(plan, index, session, response, step.lacks.as_deref());
    if let Some(difference) = &difference
        && response.status < 400
        && !response.reports_error()
    {
        server
            .io
            .warn(format!("during faults, {} succeeded with another answer: {difference}", plan.name(index)));
    }
    difference.is_none()
}

fn print(server: &Server<'_>, lesson: &Lesson, index: usize, session: &Session, step: &Step, is_usual: bool) {
    let meaning = if is_usual { "" } else { ", not the usual answer" };
    let outcome = step.transcript.outcome();
    server.io.print(format!("{}: {} gets {outcome}{meaning}", session.tag, lesson.plan.name(index)));
}
