//! The set-up of a visit: [finds a plan](super::search) that works, and samples the view of each state.
//!
//! The samples are read as the audit reads the visits of a drill: after other visits, minutes later, and after a restart. So whatever
//! changes for those reasons is seen to vary.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use firedrill::scenario::stack::VisitKeys;
use firedrill_world::{Duration, Instant};

use super::account::{self, Account};
use super::counters::{self, Counter};
use super::model::{Model, Read, State, View, has_field};
use super::plan::Plan;
use super::play::{MismatchKind, Names, Played, play, recorded_names};
use super::reading::Reading;
use super::recording::Recording;
use super::search::{Samples, find_plan};
use super::session::{Server, Session};
use super::transcript::Transcript;
use crate::workloads::effects::{Effects, Experiment, Sample};
use crate::workloads::io::Io;

/// The age at which samples are read first, and last.
pub(super) const SETTLED_AFTER: Duration = Duration::from_secs(30);
pub(super) const OLDEST_SAMPLE: Duration = Duration::from_secs(180);

/// Everything that the drill needs.
pub(super) struct Lesson {
    pub(super) plan: Plan,
    pub(super) model: Model,
    /// The reads that show no write.
    pub(super) useless: BTreeMap<usize, Read>,
    /// For a value whose answer was lost, a read and the path in it that have the value too.
    recoveries: BTreeMap<usize, (usize, String)>,
    /// A visit of the set-up in each state.
    pub(super) witnesses: BTreeMap<State, Session>,
    /// The numbers that all visits move.
    pub(super) counters: Vec<Counter>,
    /// One for each write, in their order.
    pub(super) accounts: Vec<Account>,
    /// The requests that may take an id from the wrong answer.
    pub(super) ambiguous: Vec<usize>,
    pub(super) visit_takes: Duration,
    pub(super) effects: Effects,
}

pub(super) async fn learn(
    server: &Server<'_>,
    recording: &Recording,
    keys: &VisitKeys,
    effects: Effects,
) -> Result<Lesson, String> {
    let io = server.io;
    for (key, patterns) in [("reads", &keys.reads), ("writes", &keys.writes), ("skip", &keys.skip)] {
        for pattern in patterns.iter().filter(|pattern| !recording.matched.contains(*pattern)) {
            io.warn(format!("no recorded request begins with {pattern:?} of `{key}`"));
        }
    }

    let began_at = io.now();
    let (plan, Samples { sessions, mut answers, longest, .. }) = find_plan(server, recording, keys).await?;

    let witnesses = sessions.iter().cloned().collect();
    let mut lesson = Lesson {
        plan,
        model: Model::default(),
        useless: BTreeMap::new(),
        recoveries: BTreeMap::new(),
        witnesses,
        counters: Vec::new(),
        accounts: Vec::new(),
        ambiguous: Vec::new(),
        visit_takes: longest,
        effects,
    };
    let reads = lesson.plan.distinct_reads();
    if lesson.plan.writes().is_empty() || reads.is_empty() {
        lesson.model = Model::learn(&lesson.plan, &[], &answers, &keys.ignore).0;
        lesson.accounts = account::open(&lesson);

        // Without any reads, an empty time stands for them.
        let reading = io.now()..=began_at;
        if lesson.effects.may_exist(io, &reading, began_at) {
            io.sleep(SETTLED_AFTER).await;
        }
        lesson.learn_effects(io, &sessions, began_at, reading);
        return Ok(lesson);
    }

    io.sleep(SETTLED_AFTER).await;
    let reading_began_at = io.now();
    let mut views = Vec::new();
    for (state, session) in sessions.iter().filter(|(state, _)| !state.lost_answer) {
        views.push((*state, lesson.view(server, session, *state, &reads).await));
    }
    let reading = reading_began_at..=io.now();

    let answered = sessions.iter().filter(|(state, _)| !state.lost_answer).map(|(_, session)| session);
    lesson.recoveries = recoveries(&lesson.plan, &answered.zip(&views).collect::<Vec<_>>());

    io.sleep(OLDEST_SAMPLE - SETTLED_AFTER).await;
    lesson.learn_effects(io, &sessions, began_at, reading);
    io.restart_services().await;
    let after_restart = await_visit(server, &lesson.plan).await?;
    answers
        .iter_mut()
        .zip(after_restart.into_iter().flat_map(|played| played.answers))
        .for_each(|(all, answer)| all.push(answer));

    let first_views = views.len();
    for (state, session) in &sessions {
        views.push((*state, lesson.view(server, session, *state, &reads).await));
    }
    let readings = || views.iter().flat_map(|(_, view)| view.values()).chain(answers.iter().flatten());
    for name in keys
        .ignore
        .iter()
        .filter(|name| !readings().flat_map(|it| it.facts.keys()).any(|path| has_field(path, name)))
    {
        io.warn(format!(
            "no answer has the field {name:?} of `ignore`; `run` lists the fields that are judged"
        ));
    }

    (lesson.model, lesson.useless) = Model::learn(&lesson.plan, &views, &answers, &keys.ignore);
    lesson.drop_ambiguous_reads();

    // The last sample is the witness of a complete visit, and one more visit lies between its two views.
    let [before, after] = [first_views, views.len()].map(|end| {
        let (_, view) =
            views[..end].iter().rfind(|(state, _)| !state.lost_answer).expect("there are samples");
        view
    });
    lesson.counters = counters::learn(server, &lesson, [before, after], &keys.ignore).await;
    lesson.accounts = account::open(&lesson);
    account::try_idempotency_keys(server, &mut lesson).await;
    counters::begin(server, &mut lesson).await;
    Ok(lesson)
}

/// This visit also changes what depends on the number of visits. `None` if it has ended at an id that is ambiguous.
async fn await_visit(server: &Server<'_>, plan: &Plan) -> Result<Option<Played>, String> {
    let since = server.io.now();
    loop {
        let mismatch = match play(server, plan, usize::MAX, Names::Nowhere).await {
            Ok(played) => return Ok(Some(played)),
            Err(mismatch) if mismatch.kind == MismatchKind::Ambiguous => return Ok(None),
            Err(mismatch) => mismatch,
        };

        if !server.io.back_off(since, OLDEST_SAMPLE).await {
            return Err(format!(
                "works only until its services are restarted cleanly: then {}; store what `bootstrap` creates on disk",
                mismatch.describe(plan)
            ));
        }
    }
}

/// For each value that a write gives, a fact that has it in every sample of the state after that write.
fn recoveries(plan: &Plan, samples: &[(&Session, &(State, View))]) -> BTreeMap<usize, (usize, String)> {
    let writes = plan.writes();

    let mut found = BTreeMap::new();
    for (position, variable) in plan.variables.iter().enumerate() {
        let Some(write) = writes.iter().position(|write| *write == variable.request) else { continue };
        let samples: Vec<_> = samples.iter().filter(|(_, (state, _))| state.writes == write + 1).collect();

        let has_value = |(read, path): &(usize, &String)| {
            samples.iter().all(|(session, (_, view))| {
                let fact = view.get(read).and_then(|reading| reading.facts.get(*path));
                fact.is_some_and(|fact| fact.values.len() == 1 && fact.raw == session.values[position])
            })
        };

        // A read that takes the value itself cannot be sent without it.
        let (session, (_, view)) = samples[0];
        let mut without = (*session).clone();
        without.values[position] = None;
        let sendable = view.iter().filter(|(read, _)| without.render(plan, **read).is_some());

        let mut facts = sendable.flat_map(|(read, reading)| reading.facts.keys().map(|path| (*read, path)));
        found.extend(facts.find(has_value).map(|(read, path)| (position, (read, path.clone()))));
    }
    found
}

impl Lesson {
    fn learn_effects(
        &mut self,
        io: &Io,
        sessions: &[(State, Session)],
        began_at: Instant,
        reading: RangeInclusive<Instant>,
    ) {
        let sample = |(state, session): &(State, Session)| Sample {
            unit: session.unit(),
            marks: session.marks(),
            writes: state.writes,
        };
        let samples = sessions.iter().filter(|(state, _)| !state.lost_answer).map(sample).collect();
        let steps = self.plan.writes().into_iter().map(|write| (write, self.plan.name(write))).collect();

        self.effects.learn(io, &Experiment { steps, samples, began_at, reading });
    }

    /// A source of an id is confirmed if the request shows the visit's own names, or if it takes part in a change of the visit's view.
    fn drop_ambiguous_reads(&mut self) {
        let writes = self.plan.writes();
        let shows_change = |read: &Read, write: usize| !read.changes(write).is_empty();

        for (index, request) in self.plan.requests.iter().enumerate() {
            let is_contested = request.numbers.iter().any(|number| !number.contenders.is_empty());
            let is_confirmed = match writes.iter().position(|write| *write == index) {
                Some(position) => self.model.reads.values().any(|read| read.shows(position + 1)),
                None => {
                    let read = self.model.reads.get(&index);
                    let changes =
                        read.is_some_and(|read| (1..=writes.len()).any(|write| shows_change(read, write)));
                    changes || !recorded_names(&self.plan, index).is_empty()
                }
            };

            if is_contested && !is_confirmed || self.plan.choices.unverified.contains(&index) {
                self.ambiguous.push(index);
            }
        }

        for index in &self.ambiguous {
            self.useless.extend(self.model.reads.remove_entry(index));
        }
    }

    /// The reads that an audit has to send: those that are judged, and those that give values.
    pub(super) fn needed_reads(&self) -> Vec<usize> {
        let is_needed = |index: &usize| {
            self.model.reads.contains_key(index)
                || self.plan.variables.iter().any(|variable| variable.request == *index)
                || self.recoveries.values().any(|(read, _)| read == index)
        };
        self.plan.distinct_reads().into_iter().filter(is_needed).collect()
    }

    /// Sends each of these reads for which a visit has the values, or can recover them. `state` is the furthest that it may be in.
    pub(super) async fn view(
        &self,
        server: &Server<'_>,
        session: &Session,
        state: State,
        reads: &[usize],
    ) -> View {
        let plan = &self.plan;
        let writes = plan.writes();
        let next_write = writes.get(state.writes).copied().unwrap_or(usize::MAX);
        let unanswered_write = state.lost_answer.then(|| writes[state.writes - 1]);

        let mut session = session.clone();
        let mut answers = BTreeMap::new();
        loop {
            let sendable = reads.iter().filter(|read| !answers.contains_key(*read));
            let Some((read, request)) =
                sendable.filter_map(|read| Some((*read, session.render(plan, *read)?))).next()
            else {
                break;
            };

            let answer = server.send(&request, None).await;
            if let Some(response) = answer.as_ref().ok().filter(|response| response.status < 400) {
                // Without a label, a later read could give the id of another visit's object.
                let is_safe = |it: usize| read < next_write || plan.variables[it].locator.is_labelled();
                session.absorb(plan, response, |it| plan.variables[it].request == read && is_safe(it));

                for (variable, (_, path)) in self.recoveries.iter().filter(|(_, (source, _))| *source == read)
                {
                    if Some(plan.variables[*variable].request) == unanswered_write {
                        let raw = Reading::of(response, plan, &session)
                            .facts
                            .remove(path)
                            .and_then(|fact| fact.raw);
                        session.values[*variable] = raw;
                    }
                }
            }
            answers.insert(read, Transcript { request, answer });
        }

        let reading = |transcript| Reading::of_transcript(transcript, plan, &session);
        answers.into_iter().map(|(read, answer)| (read, reading(answer))).collect()
    }
}
