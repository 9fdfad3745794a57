//! Plays a visit without faults, and compares each answer with the recording.
#![expect(
    clippy::result_large_err,
    reason = "each result waits for a simulated request, which costs more than a copy"
)]

use firedrill::record::ExchangeRole;
use firedrill::say::shortened;
use firedrill_world::Duration;

use super::nesting::detached_names;
use super::plan::Plan;
use super::reading::Reading;
use super::recording::Entry;
use super::session::{Server, Session, Step};
use super::transcript::Transcript;
use super::words::tagged_words;
use crate::workloads::http::{Response, has_string};
use crate::workloads::io::Failure;

/// How long a read may lag behind the writes of its own visit.
const LAG_MAX: Duration = Duration::from_secs(15);
/// How much of an answer a message quotes.
const QUOTED_MAX: usize = 160;

/// A request that does not go as it was recorded.
#[derive(Debug)]
pub(super) struct Mismatch {
    pub(super) request: usize,
    pub(super) kind: MismatchKind,
    /// In words that follow the name of the request.
    pub(super) how: String,
    pub(super) transcript: Transcript,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MismatchKind {
    /// No answer, another status, or an error.
    Refused,
    /// The answer lacks a value that a later request needs.
    LacksValue,
    /// The answer lacks such a value because a list has become longer than a page.
    OffPage,
    /// The answer has two values that could be the one that a later request needs.
    Ambiguous,
    /// The answer lacks so many of the visit's names.
    LacksNames(usize),
}

/// Which answers have to show the fresh names that they had in the recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Names {
    Everywhere,
    /// A list that all visits share may have no room for them.
    InReadsById,
    Nowhere,
}

/// A visit without faults.
pub(super) struct Played {
    pub(super) session: Session,
    /// The session as it would be if the answer to its last write had been lost.
    pub(super) unanswered: Option<Session>,
    pub(super) answers: Vec<Reading>,
    pub(super) writes: Vec<Transcript>,
    pub(super) took: Duration,
    /// How often an answer has shown one of its objects apart from another that contained it in the recording.
    pub(super) detached: usize,
}

impl Mismatch {
    pub(super) fn status(&self) -> Option<u16> {
        self.transcript.answer.as_ref().ok().map(|response| response.status)
    }

    pub(super) fn describe(&self, plan: &Plan) -> String {
        format!("{} {}", plan.name(self.request), self.how)
    }

    /// The failure of a check that has demanded this request.
    pub(super) fn failure(&self, plan: &Plan, fact: String) -> Failure {
        let symptom = match self.kind {
            MismatchKind::Refused => self.transcript.symptom(),
            MismatchKind::LacksValue
            | MismatchKind::OffPage
            | MismatchKind::Ambiguous
            | MismatchKind::LacksNames(_) => "an incomplete answer".to_owned(),
        };
        let role =
            if plan.requests[self.request].is_write { ExchangeRole::Write } else { ExchangeRole::Read };

        let mut failure = Failure::new(&plan.label(self.request), &symptom, fact);
        failure.request.exchanges.push(self.transcript.shown(role));
        failure
    }
}

/// Plays a visit up to the request before its write number `writes + 1`.
pub(super) async fn play(
    server: &Server<'_>,
    plan: &Plan,
    writes: usize,
    names: Names,
) -> Result<Played, Mismatch> {
    let end = plan.writes().get(writes).copied().unwrap_or(plan.requests.len());
    let session = server.begin_session(plan);
    let mut played = Played {
        session,
        unanswered: None,
        answers: Vec::new(),
        writes: Vec::new(),
        took: Duration::ZERO,
        detached: 0,
    };
    let since = server.io.now();

    for (index, request) in plan.requests[..end].iter().enumerate() {
        if request.is_write {
            played.unanswered = Some(played.session.clone());
        }

        let transcript = advance(server, plan, &mut played.session, index, names).await?;
        let response = transcript.answer.as_ref().expect("it has gone as in the recording");
        played.answers.push(Reading::of(response, plan, &played.session));
        played.detached += detached_names(plan, index, &played.session, response);
        if request.is_write {
            server.tally(index).acknowledged += 1;
            played.writes.push(transcript);
        }
        server.io.sleep(server.every).await;
    }

    played.took = server.io.now().since(since);
    Ok(played)
}

/// Makes a new attempt at a write, as a user would: loads the pages before it again, and sends it with a new idempotency key.
pub(super) async fn redo(
    server: &Server<'_>,
    plan: &Plan,
    session: &Session,
    write: usize,
) -> Result<Session, Mismatch> {
    let requests = plan.write_before(write).map_or(0, |earlier| earlier + 1)..=write;
    let mut session = session.clone();
    session.rewind(server, plan, &requests);

    for index in requests {
        advance(server, plan, &mut session, index, Names::Nowhere).await?;
    }
    Ok(session)
}

/// Sends one request. A read is repeated while it may lag.
pub(super) async fn advance(
    server: &Server<'_>,
    plan: &Plan,
    session: &mut Session,
    index: usize,
    names: Names,
) -> Result<Transcript, Mismatch> {
    let since = server.io.now();
    loop {
        let mut next = session.clone();
        let step = next.step(server, plan, index).await;

        let Some((kind, how)) = compare(plan, index, &next, &step, names) else {
            *session = next;
            return Ok(step.transcript);
        };
        if plan.requests[index].is_write || !server.io.back_off(since, LAG_MAX).await {
            return Err(Mismatch { request: index, kind, how, transcript: step.transcript });
        }
    }
}

/// How a request has not gone as in the recording.
pub(super) fn compare(
    plan: &Plan,
    index: usize,
    session: &Session,
    step: &Step,
    names: Names,
) -> Option<(MismatchKind, String)> {
    let response = match &step.transcript.answer {
        Ok(response) => response,
        Err(why) => return Some((MismatchKind::Refused, format!("gets {}", why.text()))),
    };
    let Entry { response: recorded, is_added, .. } = &plan.requests[index].entry;
    if *is_added {
        return None;
    }

    let is_success = |status: u16| (200..300).contains(&status);
    let has_same_status = response.status == recorded.status
        || is_success(response.status) && (is_success(recorded.status) || recorded.status == 304);
    let has_new_error = response.reports_error() && recorded.json().is_some() && !recorded.reports_error();

    let (kind, how) = if !has_same_status {
        (MismatchKind::Refused, format!("gets status {} instead of {}", response.status, recorded.status))
    } else if has_new_error {
        (MismatchKind::Refused, "gets an error".to_owned())
    } else if let Some(name) = &step.lacks {
        let kind = if session.is_ambiguous(plan) {
            MismatchKind::Ambiguous
        } else if is_full_page(response, recorded, session) {
            MismatchKind::OffPage
        } else {
            MismatchKind::LacksValue
        };
        (kind, format!("gets an answer without {name}, which a later request needs"))
    } else {
        let expects_names = match names {
            Names::Everywhere => !plan.choices.unverified.contains(&index),
            Names::InReadsById => plan.verifies_ids(index),
            Names::Nowhere => false,
        };
        let missing = if expects_names { missing_names(plan, index, session, response) } else { Vec::new() };
        if missing.is_empty() {
            return None;
        }
        (MismatchKind::LacksNames(missing.len()), format!("gets an answer without {:?}", missing[0]))
    };
    Some((kind, how + &quote(response)))
}

/// The fresh names that a visit has sent so far, and that the recorded answer to a request has.
pub(super) fn recorded_names(plan: &Plan, index: usize) -> Vec<&String> {
    let recorded = plan.requests[index].entry.response.json().unwrap_or_default();
    let was_sent =
        |name: &String| plan.requests[..=index].iter().any(|it| it.fresh_values().any(|sent| sent == name));

    plan.fresh.iter().filter(|name| has_text(&recorded, name) && was_sent(name)).collect()
}

fn missing_names<'p>(
    plan: &'p Plan,
    index: usize,
    session: &Session,
    response: &Response,
) -> Vec<&'p String> {
    let json = response.json().unwrap_or_default();

    let mut names = recorded_names(plan, index);
    names.retain(|name| !has_text(&json, &session.spell(name)) && !has_text(&json, name));
    names
}

fn has_text(json: &serde_json::Value, text: &str) -> bool {
    has_string(json, &|other| other.eq_ignore_ascii_case(text))
}

/// The clause of a message that says what an answer has.
fn quote(response: &Response) -> String {
    let text = response.text();
    match response.headers.get("location") {
        Some(location) => {
            format!(", to {}", shortened(location.split('?').next().unwrap_or(location), QUOTED_MAX))
        }
        None if text.trim().is_empty() || text.trim_start().starts_with('<') => String::new(),
        None => {
            format!(": {}", shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "), QUOTED_MAX))
        }
    }
}

/// Whether an answer lists the objects of other visits, and seems to have no room for more.
fn is_full_page(response: &Response, recorded: &Response, session: &Session) -> bool {
    const NEXT_PAGE: [&str; 7] =
        ["page=2", "?p=2", "&p=2", "rel=\"next\"", "offset=", "\"next\":\"", "\"has_more\":true"];

    let has_next_page = |response: &Response| {
        let text: String = response.text().split_whitespace().chain(response.headers.all("link")).collect();
        NEXT_PAGE.iter().any(|marker| text.contains(marker))
    };

    // A length such as 10, 20 or 25 suggests a page size.
    let json = response.json().unwrap_or_default();
    let fields = json.as_object().into_iter().flat_map(|fields| fields.values());
    let has_round_length = fields
        .chain([&json])
        .filter_map(|list| list.as_array())
        .any(|list| list.len() >= 10 && list.len() % 5 == 0);

    let is_shared = tagged_words(&response.text()).any(|(_, tag)| tag != session.tag);
    is_shared && (has_round_length || has_next_page(response) && !has_next_page(recorded))
}
