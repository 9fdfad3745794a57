//! The set-up of a visit: finds a plan that works, and samples the view of each state.
//!
//! The samples are read as the audit reads the visits of a drill: after other visits, minutes later, and after a restart. So whatever
//! changes for those reasons is seen to vary.

use std::collections::BTreeMap;

use firedrill::say::shortened;
use firedrill::scenario::stack::VisitKeys;
use firedrill_world::Duration;

use super::locator::has_string;
use super::model::{Model, Read, State, View, has_field};
use super::plan::{Choices, Plan};
use super::reading::Reading;
use super::recording::Recording;
use super::session::{Server, Session, Step};
use super::words::tagged_words;
use crate::workloads::http::Response;

/// The age at which samples are read first, and last.
const SETTLED_AFTER: Duration = Duration::from_secs(30);
pub(super) const OLDEST_SAMPLE: Duration = Duration::from_secs(180);
/// How long a read may lag behind the writes of its own visit.
const LAG_MAX: Duration = Duration::from_secs(15);
const SAMPLES_OF_A_STATE: usize = 2;
const COMPLETE_SAMPLES: usize = 5;
const PLANS_MAX: usize = 30;
const QUOTED_MAX: usize = 160;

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
}

/// A request that does not go as it was recorded.
#[derive(Debug)]
pub(super) struct Mismatch {
    pub(super) request: usize,
    /// In words that follow the name of the request.
    pub(super) how: String,
    status: Option<u16>,
    /// Whether it lacks only an element of a list that has become longer than a page.
    pub(super) is_off_page: bool,
}

/// A visit without faults.
pub(super) struct Played {
    pub(super) session: Session,
    /// The same without the answer to its last write.
    pub(super) unanswered: Option<Session>,
    answers: Vec<Reading>,
}

/// The visits with which a plan has worked.
struct Samples {
    sessions: Vec<(State, Session)>,
    answers: Vec<Vec<Reading>>,
}

struct Failure {
    mismatch: Mismatch,
    /// How many visits had worked before.
    after: usize,
}

impl Failure {
    fn progress(&self) -> (bool, usize) {
        (self.after >= 2, self.mismatch.request)
    }
}

pub(super) async fn learn(
    server: &Server<'_>,
    recording: &Recording,
    keys: &VisitKeys,
) -> Result<Lesson, String> {
    let io = server.io;
    for (key, patterns) in [("reads", &keys.reads), ("writes", &keys.writes), ("skip", &keys.skip)] {
        for pattern in patterns.iter().filter(|pattern| !recording.matched.contains(*pattern)) {
            io.warn(format!("no recorded request begins with {pattern:?} of `{key}`"));
        }
    }

    let (plan, Samples { sessions, mut answers }) = find_plan(server, recording, keys).await?;

    let witnesses = sessions.iter().cloned().collect();
    let mut lesson = Lesson {
        plan,
        model: Model::default(),
        useless: BTreeMap::new(),
        recoveries: BTreeMap::new(),
        witnesses,
    };
    let reads = lesson.plan.distinct_reads();
    if lesson.plan.writes().is_empty() || reads.is_empty() {
        lesson.model = Model::learn(&lesson.plan, &[], &answers, &keys.ignore).0;
        return Ok(lesson);
    }

    io.sleep(SETTLED_AFTER).await;
    let mut views = Vec::new();
    for (state, session) in sessions.iter().filter(|(state, _)| !state.lost_answer) {
        views.push((*state, lesson.view(server, session, *state, &reads).await));
    }
    let answered = sessions.iter().filter(|(state, _)| !state.lost_answer).map(|(_, session)| session);
    lesson.recoveries = recoveries(&lesson.plan, &answered.zip(&views).collect::<Vec<_>>());

    io.sleep(OLDEST_SAMPLE - SETTLED_AFTER).await;
    io.restart_services().await;
    let after_restart = await_visit(server, &lesson.plan).await?;
    answers.iter_mut().zip(after_restart.answers).for_each(|(all, answer)| all.push(answer));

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
    Ok(lesson)
}

/// This visit also changes what depends on the number of visits.
async fn await_visit(server: &Server<'_>, plan: &Plan) -> Result<Played, String> {
    let since = server.io.now();
    loop {
        let Mismatch { request, how, .. } = match play(server, plan, usize::MAX, false).await {
            Ok(played) => return Ok(played),
            Err(mismatch) => mismatch,
        };

        if !server.io.back_off(since, OLDEST_SAMPLE).await {
            return Err(format!(
                "works only until its services are restarted cleanly: then {} {how}; store what `bootstrap` creates on disk",
                plan.name(request)
            ));
        }
    }
}

async fn find_plan(
    server: &Server<'_>,
    recording: &Recording,
    keys: &VisitKeys,
) -> Result<(Plan, Samples), String> {
    let mut choices = Choices::default();
    choices.fresh.extend(keys.fresh.iter().cloned());
    choices.fixed.extend(keys.fixed.iter().cloned());

    let mut plan = Plan::new(recording, &choices);
    for (key, values) in [("fresh", &keys.fresh), ("fixed", &keys.fixed)] {
        if let Some(value) =
            values.iter().find(|value| !plan.requests.iter().any(|request| request.sends(value)))
        {
            return Err(format!(
                "has {value:?} in `{key}`, but no request sends that value; copy it from the recording"
            ));
        }
    }

    let mut failure = match sample(server, &plan).await {
        Ok(samples) => return Ok((plan, samples)),
        Err(failure) => failure,
    };

    let mut tried = vec![choices];
    'improved: loop {
        let is_conflict = failure.after > 0 || failure.mismatch.status == Some(409);
        for choices in plan.alternatives(failure.mismatch.request, is_conflict) {
            if tried.contains(&choices) || tried.len() >= PLANS_MAX {
                continue;
            }

            let other = Plan::new(recording, &choices);
            tried.push(choices);
            match sample(server, &other).await {
                Ok(samples) => return Ok((other, samples)),
                Err(later) if later.progress() > failure.progress() => {
                    (plan, failure) = (other, later);
                    continue 'improved;
                }
                Err(_) => {}
            }
        }
        return Err(explain(&plan, &failure));
    }
}

fn explain(plan: &Plan, Failure { mismatch, after }: &Failure) -> String {
    let lacks_body = |index: usize| {
        let response = &plan.requests[index].entry.response;
        response.body.is_empty() && [200, 201].contains(&response.status)
    };

    let advice = if mismatch.is_off_page {
        "its list has become longer than a page, so record a visit that searches for its object, or lists the newest first"
    } else if *after > 0 {
        "an earlier visit got past it, so name the value that has to differ each time in `fresh`"
    } else if mismatch.request > 0 && (0..mismatch.request).all(lacks_body) {
        "the recording has no answers to take ids and tokens from; save it with their content"
    } else if matches!(mismatch.status, Some(401 | 403 | 302 | 303)) {
        "if it needs an account or a key, create that in `setup` or `bootstrap`, or record the sign-up too"
    } else if mismatch.status >= Some(500) {
        "if the database lacks its tables, create them in `setup` or `bootstrap`; `run --verbose` shows what the service has logged"
    } else if mismatch.status.is_none() {
        "check `service` and `port`, or leave out a request that waits for events with `skip`"
    } else {
        "create the data that it needs in `setup` or `bootstrap`, or leave it out with `skip`"
    };
    format!("does not work without faults: {} {}; {advice}", plan.name(mismatch.request), mismatch.how)
}

/// Plays visits up to each state. The short ones in between also make the counters of different tables differ, so a number that is carried
/// from the wrong answer shows.
async fn sample(server: &Server<'_>, plan: &Plan) -> Result<Samples, Failure> {
    let writes = plan.writes().len();
    let partial = (0..SAMPLES_OF_A_STATE).flat_map(|_| 0..writes);
    let lengths = [writes; 2].into_iter().chain(partial).chain([writes; COMPLETE_SAMPLES - 2]);

    let mut samples = Samples { sessions: Vec::new(), answers: vec![Vec::new(); plan.requests.len()] };
    for (after, length) in lengths.enumerate() {
        let played = match play(server, plan, length, after < 2).await {
            Ok(played) => played,
            Err(mismatch) if after > 0 => return Err(Failure { mismatch, after }),
            // A value that has to be fresh shows only in a second visit, and would fail all further plans.
            Err(first) => {
                let second =
                    play(server, plan, length, true).await.err().filter(|it| it.request < first.request);
                return Err(Failure {
                    after: usize::from(second.is_some()),
                    mismatch: second.unwrap_or(first),
                });
            }
        };

        samples.answers.iter_mut().zip(played.answers).for_each(|(all, answer)| all.push(answer));
        samples.sessions.push((State::after(length), played.session));
        samples
            .sessions
            .extend(played.unanswered.map(|it| (State { writes: length, lost_answer: true }, it)));
    }
    Ok(samples)
}

/// Plays a visit up to the request before its write number `writes + 1`. `expects_names` demands the fresh names in each answer that had
/// them in the recording.
pub(super) async fn play(
    server: &Server<'_>,
    plan: &Plan,
    writes: usize,
    expects_names: bool,
) -> Result<Played, Mismatch> {
    let end = plan.writes().get(writes).copied().unwrap_or(plan.requests.len());
    let mut played = Played { session: server.begin_session(plan), unanswered: None, answers: Vec::new() };

    for (index, request) in plan.requests[..end].iter().enumerate() {
        if request.is_write {
            played.unanswered = Some(played.session.clone());
        }

        let since = server.io.now();
        let response = loop {
            let mut session = played.session.clone();
            let step = session.step(server, plan, index).await;

            match compare(plan, index, &session, step, expects_names) {
                Ok(response) => {
                    played.session = session;
                    break response;
                }
                Err(_) if !request.is_write && server.io.back_off(since, LAG_MAX).await => {}
                Err(mismatch) => return Err(mismatch),
            }
        };

        played.answers.push(Reading::of(&response, plan, &played.session));
        server.io.sleep(server.every).await;
    }
    Ok(played)
}

/// Whether a request has gone as in the recording.
fn compare(
    plan: &Plan,
    index: usize,
    session: &Session,
    step: Step,
    expects_names: bool,
) -> Result<Response, Mismatch> {
    let (response, lacks) = match step {
        Step::Answered { response, lacks } => (response, lacks),
        Step::Unanswered(why) => {
            return Err(Mismatch {
                request: index,
                how: format!("gets {}", why.text()),
                status: None,
                is_off_page: false,
            });
        }
    };
    let recorded = &plan.requests[index].entry.response;
    let (json, recorded_json) = (response.json(), recorded.json());

    let is_success = |status: u16| (200..300).contains(&status);
    let has_same_status = response.status == recorded.status
        || is_success(response.status) && (is_success(recorded.status) || recorded.status == 304);
    let has_error = |json: &serde_json::Value| {
        ["error", "errors"].iter().any(|key| has_string(&json[key], &|text| !text.is_empty()))
    };
    let is_missing = |name: &&String| {
        let is_in = |json: &Option<serde_json::Value>, name: &str| {
            json.as_ref().is_some_and(|json| has_string(json, &|text| text.eq_ignore_ascii_case(name)))
        };
        let was_sent =
            plan.requests[..=index].iter().any(|request| request.fresh_values().any(|it| it == *name));
        was_sent && is_in(&recorded_json, name) && !is_in(&json, &session.spell(name)) && !is_in(&json, name)
    };

    let is_off_page = has_same_status && lacks.is_some() && is_full_page(&response, recorded, session);
    let how = if !has_same_status {
        format!("gets status {} instead of {}", response.status, recorded.status)
    } else if json.as_ref().is_some_and(has_error)
        && recorded_json.as_ref().is_some_and(|json| !has_error(json))
    {
        "gets an error".to_owned()
    } else if let Some(name) = lacks {
        format!("gets an answer without {name}, which a later request needs")
    } else if let Some(name) = plan.fresh.iter().filter(|_| expects_names).find(is_missing) {
        format!("gets an answer without {name:?}")
    } else {
        return Ok(response);
    };

    let text = response.text();
    let said = match response.headers.get("location") {
        Some(location) => {
            format!(", to {}", shortened(location.split('?').next().unwrap_or(location), QUOTED_MAX))
        }
        None if text.trim().is_empty() || text.trim_start().starts_with('<') => String::new(),
        None => {
            format!(": {}", shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "), QUOTED_MAX))
        }
    };
    Err(Mismatch { request: index, how: how + &said, status: Some(response.status), is_off_page })
}

/// Whether an answer lists the objects of other visits, and seems to have no room for more.
fn is_full_page(response: &Response, recorded: &Response, session: &Session) -> bool {
    const NEXT_PAGE: [&str; 7] =
        ["page=2", "?p=2", "&p=2", "rel=\"next\"", "offset=", "\"next\":\"", "\"has_more\":true"];

    let has_next_page = |response: &Response| {
        let text: String = response.text().split_whitespace().chain(response.headers.all("link")).collect();
        NEXT_PAGE.iter().any(|marker| text.contains(marker))
    };
    let json = response.json().unwrap_or_default();
    let fields = json.as_object().into_iter().flat_map(|fields| fields.values());
    let has_round_length = fields
        .chain([&json])
        .filter_map(|list| list.as_array())
        .any(|list| list.len() >= 10 && list.len() % 5 == 0);

    let is_shared = tagged_words(&response.text()).any(|(_, tag)| tag != session.tag);
    is_shared && (has_round_length || has_next_page(response) && !has_next_page(recorded))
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

            let answer = server.send(&request).await;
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
            answers.insert(read, answer);
        }

        let reading = |answer: Result<Response, _>| match answer {
            Ok(response) => Reading::of(&response, plan, &session),
            Err(why) => Reading::unanswered(why),
        };
        answers.into_iter().map(|(read, answer)| (read, reading(answer))).collect()
    }
}
