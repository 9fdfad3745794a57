//! Finds a plan that works, by trying its alternatives against the service.
//!
//! The visits with which a plan has worked are the samples from which the [`Model`](super::model::Model) is learned.
#![expect(
    clippy::result_large_err,
    reason = "each result waits for a simulated request, which costs more than a copy"
)]

use std::cmp::Reverse;

use firedrill::scenario::stack::{Carry, VisitKeys};
use firedrill_world::Duration;

use super::model::State;
use super::plan::{Choices, Plan};
use super::play::{Mismatch, MismatchKind, Names, play};
use super::reading::Reading;
use super::recording::Recording;
use super::session::{Server, Session};

/// How many visits stop before each write.
const SAMPLES_OF_A_STATE: usize = 2;
/// How many visits are played to the end, including the [`FIRST_VISITS`].
const COMPLETE_SAMPLES: usize = 5;
/// How many plans a search tries.
const PLANS_MAX: usize = 30;
/// A search tries one more plan for each possible source of an id, up to this many.
const PLANS_FOR_IDS_MAX: usize = 120;
/// A plan that works this often has every value fresh that has to be.
const FIRST_VISITS: usize = 2;

/// The visits with which a plan has worked.
pub(super) struct Samples {
    pub(super) sessions: Vec<(State, Session)>,
    pub(super) answers: Vec<Vec<Reading>>,
    /// How long the longest visit has taken.
    pub(super) longest: Duration,
    /// The sum of [`Played::detached`](super::play::Played::detached).
    detached: usize,
}

struct Failure {
    mismatch: Mismatch,
    /// How many visits had worked before.
    after: usize,
}

impl Failure {
    fn missing_names(&self) -> Option<usize> {
        if let MismatchKind::LacksNames(count) = self.mismatch.kind { Some(count) } else { None }
    }

    /// Whether this plan has come further than the one before it.
    fn improves_on(&self, earlier: &Self) -> bool {
        let progress = |failure: &Self| (failure.mismatch.request, failure.missing_names().map(Reverse));
        progress(self) > progress(earlier) || self.after >= FIRST_VISITS && earlier.after < FIRST_VISITS
    }
}

pub(super) async fn find_plan(
    server: &Server<'_>,
    recording: &Recording,
    keys: &VisitKeys,
) -> Result<(Plan, Samples), String> {
    let (plan, samples) = working_plan(server, recording, keys).await?;
    let (plan, samples) = attach_objects(server, recording, plan, samples).await;
    Ok(drop_refuted_rivals(plan, samples))
}

/// Carries the numbers that keep a visit's objects together, although its requests also succeed with the recorded ones.
async fn attach_objects(
    server: &Server<'_>,
    recording: &Recording,
    mut plan: Plan,
    mut samples: Samples,
) -> (Plan, Samples) {
    let mut attempts_left = PLANS_MAX;

    'improved: while samples.detached > 0 {
        for choices in plan.carrying_kept_numbers().into_iter().take(attempts_left) {
            attempts_left -= 1;

            let other = Plan::new(recording, &choices);
            if let Ok(other_samples) = sample(server, &other, Names::InReadsById).await
                && other_samples.detached < samples.detached
            {
                plan = other;
                samples = other_samples;
                continue 'improved;
            }
        }
        break;
    }
    (plan, samples)
}

async fn working_plan(
    server: &Server<'_>,
    recording: &Recording,
    keys: &VisitKeys,
) -> Result<(Plan, Samples), String> {
    let mut plan = first_plan(recording, keys)?;
    let mut failure = match sample(server, &plan, Names::Everywhere).await {
        Ok(samples) => return Ok((plan, samples)),
        Err(failure) => failure,
    };

    let plans_max = PLANS_MAX + plan.source_count().min(PLANS_FOR_IDS_MAX);
    let mut tried = vec![plan.choices.clone()];
    let mut names = Names::Everywhere;
    'improved: loop {
        // The names have been seen, and shared lists have grown since.
        if failure.after >= FIRST_VISITS {
            names = Names::InReadsById;
        }

        for choices in alternatives(&plan, &failure, names) {
            // A plan that gives up verifying a read is tried even when the budget is spent.
            let gives_up = choices.unverified != plan.choices.unverified;
            if tried.contains(&choices) || tried.len() >= plans_max && !gives_up {
                continue;
            }

            let other = Plan::new(recording, &choices);
            tried.push(choices);
            match sample(server, &other, names).await {
                Ok(samples) => return Ok((other, samples)),
                Err(later) if later.improves_on(&failure) => {
                    plan = other;
                    failure = later;
                    continue 'improved;
                }
                Err(_) => {}
            }
        }
        return Err(explain(&plan, &failure));
    }
}

/// The guesses, with the user's corrections.
fn first_plan(recording: &Recording, keys: &VisitKeys) -> Result<Plan, String> {
    let choices = Choices {
        fresh: keys.fresh.iter().cloned().collect(),
        fixed: keys.fixed.iter().cloned().collect(),
        carried: keys.carry.clone(),
        ..Choices::default()
    };
    let plan = Plan::new(recording, &choices);

    for (key, values) in [("fresh", &keys.fresh), ("fixed", &keys.fixed)] {
        if let Some(value) =
            values.iter().find(|value| !plan.requests.iter().any(|request| request.sends(value)))
        {
            return Err(format!(
                "has {value:?} in `{key}`, but no request sends that value; copy it from the recording"
            ));
        }
    }
    if let Some(Carry { request, field, from, .. }) = plan.unmatched_carry() {
        let advice = match request.checked_sub(1).and_then(|index| plan.describe_sources(index)) {
            Some(sources) => format!("it can take {sources}"),
            None => "no earlier answer has any of its numbers as an id, so remove the entry".to_owned(),
        };
        return Err(format!(
            "has an entry of `carry` that fits nothing: request {request} has no short number {field:?} that the answer to request \
             {from} gives; {advice}"
        ));
    }
    Ok(plan)
}

fn alternatives(plan: &Plan, failure: &Failure, names: Names) -> Vec<Choices> {
    let index = failure.mismatch.request;
    let shows_wrong_object = failure.missing_names().is_some() && plan.verifies_ids(index);

    // A wrong id in an earlier write has attached the object to another visit's.
    let mut sources = Vec::new();
    if shows_wrong_object {
        sources = plan.other_sources(index);
        let earlier = plan.writes().into_iter().filter(|write| *write < index).rev();
        sources.extend(earlier.flat_map(|write| plan.other_sources(write)));
    }

    if shows_wrong_object && names == Names::InReadsById {
        let mut without_read = plan.choices.clone();
        without_read.unverified.insert(index);
        sources.push(without_read);
        return sources;
    }

    let is_conflict = failure.after > 0 || failure.mismatch.status() == Some(409);
    [sources, plan.alternatives(index, is_conflict)].concat()
}

/// Drops the rivals that a sample has told from their variables.
fn drop_refuted_rivals(mut plan: Plan, mut samples: Samples) -> (Plan, Samples) {
    for (position, variable) in plan.variables.iter_mut().enumerate() {
        let has_differed = |rival: usize| {
            samples.sessions.iter().any(|(_, session)| session.differing_rivals.contains(&(position, rival)))
        };
        let rivals = std::mem::take(&mut variable.rivals).into_iter().enumerate();
        variable.rivals =
            rivals.filter(|(rival, _)| !has_differed(*rival)).map(|(_, locator)| locator).collect();
    }

    samples.sessions.iter_mut().for_each(|(_, session)| session.differing_rivals.clear());
    plan.is_sampled = true;
    (plan, samples)
}

fn explain(plan: &Plan, Failure { mismatch, after }: &Failure) -> String {
    let lacks_body = |index: usize| {
        let response = &plan.requests[index].entry.response;
        response.body.is_empty() && [200, 201].contains(&response.status)
    };

    let advice = if mismatch.kind == MismatchKind::OffPage {
        "its list has become longer than a page, so record a visit that searches for its object, or lists the newest first"
    } else if *after > 0 {
        "an earlier visit got past it, so name the value that has to differ each time in `fresh`"
    } else if mismatch.request > 0 && (0..mismatch.request).all(lacks_body) {
        "the recording has no answers to take ids and tokens from; save it with their content"
    } else if matches!(mismatch.status(), Some(401 | 403 | 302 | 303)) {
        "if it needs an account or a key, create that in `setup` or `bootstrap`, or record the sign-up too"
    } else if mismatch.status() >= Some(500) {
        "if the database lacks its tables, create them in `setup` or `bootstrap`; `run --verbose` shows what the service has logged"
    } else if mismatch.status().is_none() {
        "check `service` and `port`, or leave out a request that waits for events with `skip`"
    } else {
        "create the data that it needs in `setup` or `bootstrap`, or leave it out with `skip`"
    };
    let mut text = format!("does not work without faults: {}; {advice}", mismatch.describe(plan));

    if mismatch.status().is_some()
        && let Some(sources) = plan.describe_sources(mismatch.request)
    {
        text += &format!("; if it needs an id of an earlier answer, choose one with `carry`: {sources}");
    }
    text
}

/// Plays visits up to each state. The short ones in between also make the ids of different tables differ, so a number that is carried
/// from the wrong answer shows. `first_names` applies to the first visits.
async fn sample(server: &Server<'_>, plan: &Plan, first_names: Names) -> Result<Samples, Failure> {
    let writes = plan.writes().len();
    let partial = (0..SAMPLES_OF_A_STATE).flat_map(|_| 0..writes);
    let lengths =
        [writes; FIRST_VISITS].into_iter().chain(partial).chain([writes; COMPLETE_SAMPLES - FIRST_VISITS]);

    let mut samples = Samples {
        sessions: Vec::new(),
        answers: vec![Vec::new(); plan.requests.len()],
        longest: Duration::ZERO,
        detached: 0,
    };
    for (after, length) in lengths.enumerate() {
        let names = if after < FIRST_VISITS { first_names } else { Names::InReadsById };
        let played = match play(server, plan, length, names).await {
            Ok(played) => played,
            Err(mismatch) if after > 0 || names == Names::InReadsById => {
                return Err(Failure { mismatch, after });
            }
            // A value that has to be fresh shows only in a second visit, and would fail all further plans.
            Err(first) => {
                let second =
                    play(server, plan, length, names).await.err().filter(|it| it.request < first.request);
                return Err(Failure {
                    after: usize::from(second.is_some()),
                    mismatch: second.unwrap_or(first),
                });
            }
        };

        samples.longest = samples.longest.max(played.took);
        samples.detached += played.detached;
        samples.answers.iter_mut().zip(played.answers).for_each(|(all, answer)| all.push(answer));
        samples.sessions.push((State::after(length), played.session));
        if let Some(unanswered) = played.unanswered {
            samples.sessions.push((State { writes: length, lost_answer: true }, unanswered));
        }
    }
    Ok(samples)
}
