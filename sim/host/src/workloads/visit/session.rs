//! One visit: its fresh names, the values that its answers have given, and its cookies.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use firedrill_world::Duration;

use super::locator::{Field, Locator};
use super::parts::{Place, Role};
use super::plan::{Plan, Substitute, Template};
use super::transcript::Transcript;
use super::words::{is_number, is_uuid, names_idempotency_key, tag};
use crate::workloads::effects::Marks;
use crate::workloads::http::{Headers, Request, Response};
use crate::workloads::io::{Framing, Io, NoAnswer, Outgoing};

/// How long a request is repeated while the service limits its rate, outside of the drill.
const THROTTLED_FOR: Duration = Duration::from_secs(900);

/// The service that is visited.
pub(super) struct Server<'a> {
    pub(super) io: &'a Io,
    service: String,
    port: u16,
    pub(super) patience: Duration,
    /// The pause between two requests of a visit.
    pub(super) every: Duration,
    /// The position of the replica that gets all requests, unless the seed chooses one for each.
    pub(super) replica: Cell<Option<usize>>,
    /// Whether a failed race was played in the run itself, where it may have lost a write of which no visit knows.
    pub(super) has_replayed_race: Cell<bool>,
    sessions: Cell<u32>,
    /// By the position of each write.
    tallies: RefCell<BTreeMap<usize, Tally>>,
}

/// How a request is sent. The fields are those of an [`Outgoing`].
pub(super) struct Route {
    pub(super) label: Option<String>,
    pub(super) replica: Option<usize>,
    pub(super) timeout: Duration,
}

/// How often one write has been done, by all visits together.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tally {
    /// How often it may have been done.
    pub(super) sent: u64,
    /// How often it has to have been done.
    pub(super) acknowledged: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Session {
    number: u32,
    /// Takes the place of `number` in idempotency keys.
    attempt: u32,
    pub(super) tag: String,
    /// The value of each variable of the plan, once an answer has given it.
    pub(super) values: Vec<Option<String>>,
    cookies: BTreeMap<String, String>,
    /// The rivals that have differed from their variables, by the positions of the variable and of the rival.
    pub(super) differing_rivals: BTreeSet<(usize, usize)>,
}

/// What came of one request.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) transcript: Transcript,
    /// The name of a variable that the answer should have given.
    pub(super) lacks: Option<String>,
}

impl<'a> Server<'a> {
    pub(super) const fn new(
        io: &'a Io,
        service: String,
        port: u16,
        patience: Duration,
        every: Duration,
    ) -> Self {
        Self {
            io,
            service,
            port,
            patience,
            every,
            replica: Cell::new(None),
            has_replayed_race: Cell::new(false),
            sessions: Cell::new(0),
            tallies: RefCell::new(BTreeMap::new()),
        }
    }

    fn next_number(&self) -> u32 {
        self.sessions.set(self.sessions.get() + 1);
        self.sessions.get()
    }

    pub(super) fn tally(&self, write: usize) -> RefMut<'_, Tally> {
        RefMut::map(self.tallies.borrow_mut(), |tallies| tallies.entry(write).or_default())
    }

    pub(super) fn reset_tallies(&self) {
        self.tallies.take();
    }

    pub(super) fn begin_session(&self, plan: &Plan) -> Session {
        let number = self.next_number();
        Session {
            number,
            attempt: number,
            differing_rivals: BTreeSet::new(),
            tag: tag(number),
            values: vec![None; plan.variables.len()],
            cookies: BTreeMap::new(),
        }
    }

    pub(super) async fn send_once(&self, request: &Request, route: Route) -> Result<Response, NoAnswer> {
        let Route { label, replica, timeout } = route;
        let is_head = request.method == "HEAD";
        let outgoing = Outgoing {
            service: self.service.clone(),
            port: self.port,
            bytes: request.to_bytes(),
            framing: Framing::Http { is_head },
            replica,
            timeout,
            label,
        };

        let answer = self.io.send(outgoing).await?;
        Ok(Response::parse(&answer, is_head, true).expect("the connection has parsed it").0)
    }

    /// The learning and the audit send many requests at once, and must not be judged by a rate limit.
    pub(super) async fn send(&self, request: &Request, label: Option<String>) -> Result<Response, NoAnswer> {
        let since = self.io.now();
        loop {
            let route = Route { label: label.clone(), replica: self.replica.get(), timeout: self.patience };
            let answer = self.send_once(request, route).await;
            let is_throttled = answer.as_ref().is_ok_and(|response| response.status == 429);
            if !is_throttled || self.io.is_working() || !self.io.back_off(since, THROTTLED_FOR).await {
                return answer;
            }
        }
    }
}

/// What the visit with this number sends for a recorded value that is fresh.
fn spell(value: &str, number: u32) -> String {
    if is_uuid(value) {
        return format!("{}{number:08x}", &value[..value.len() - 8]);
    }
    if is_number(value) {
        return format!("{}{number:05}", value.trim_start_matches('0').max("1"));
    }

    // An address keeps its domain, and a file its extension.
    let is_file = |dot: &usize| (2..=5).contains(&(value.len() - dot)) && !value.contains([' ', '/']);
    let end = value.find('@').or_else(|| value.rfind('.').filter(is_file)).filter(|end| *end > 0);
    let (start, rest) = value.split_at(end.unwrap_or(value.len()));

    // In the host of a URL, a tag would name another host.
    let lacks_path = value.split_once("://").is_some_and(|(_, address)| !address.contains('/'));
    let separator = if lacks_path && rest.is_empty() { "/" } else { "" };
    format!("{start}{separator}{}{rest}", tag(number))
}

impl Session {
    /// The number by which its effects know it.
    pub(super) fn unit(&self) -> u64 {
        self.number.into()
    }

    pub(super) fn marks(&self) -> Marks {
        Marks { name: self.tag.clone(), values: self.values.clone() }
    }

    /// What this visit sends for a recorded value that is fresh.
    pub(super) fn spell(&self, value: &str) -> String {
        spell(value, self.number)
    }

    /// `None` if the request takes a value that the visit does not have.
    pub(super) fn render(&self, plan: &Plan, index: usize) -> Option<Request> {
        let planned = &plan.requests[index];
        let mut request = Request { headers: Headers::default(), ..planned.entry.request.clone() };

        for (place, templates) in &planned.places {
            let text = templates.iter().map(|template| self.fill(template)).collect::<Option<String>>()?;
            match place {
                Place::Target => request.target = text,
                Place::Header(name) => {
                    request.headers.0.push((name.clone(), text.replace(['\r', '\n'], " ")))
                }
                Place::Body => request.body = text.into_bytes(),
            }
        }

        for (name, value) in self.cookies.iter().filter(|(name, _)| !plan.recorded_cookies.contains(*name)) {
            match request.headers.0.iter_mut().find(|(header, _)| header.eq_ignore_ascii_case("cookie")) {
                Some((_, cookies)) => *cookies += &format!("; {name}={value}"),
                None => request.headers.0.push(("Cookie".to_owned(), format!("{name}={value}"))),
            }
        }
        Some(request)
    }

    fn fill(&self, Template { part, substitutes }: &Template) -> Option<String> {
        let mut text = String::new();
        let mut copied = 0;
        let mut is_complete = true;

        for (place, substitute) in substitutes {
            text.push_str(&part.text[copied..place.start]);
            match substitute {
                Substitute::Fresh(value) if names_idempotency_key(&part.name) => {
                    text.push_str(&spell(value, self.attempt));
                }
                Substitute::Fresh(value) => text.push_str(&self.spell(value)),
                Substitute::Variable(variable) => match &self.values[*variable] {
                    Some(value) => text.push_str(value),
                    None => is_complete = false,
                },
            }
            copied = place.end;
        }

        // As in a browser, the latest cookie stands in for one from before the recording, or from an answer that has not come.
        let is_traced = is_complete && !substitutes.is_empty();
        if part.role == Role::Cookie
            && !is_traced
            && let Some(cookie) = self.cookies.get(&part.name)
        {
            return Some(cookie.clone());
        }

        if substitutes.is_empty() {
            return Some(part.raw.clone());
        }
        is_complete.then(|| part.encoding.encode(&(text + &part.text[copied..])))
    }

    /// Takes the values of these variables from an answer, unless it has them. Returns the name of one that is missing.
    pub(super) fn absorb(
        &mut self,
        plan: &Plan,
        response: &Response,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Option<String> {
        for (name, value) in response.cookies() {
            if value.is_empty() {
                self.cookies.remove(name);
            } else {
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
        }

        let wanted: Vec<usize> =
            (0..plan.variables.len()).filter(|it| self.values[*it].is_none() && is_wanted(*it)).collect();
        let json = if wanted.is_empty() { None } else { response.json() };

        let sets_other_cookie = response.cookies().any(|(name, _)| !plan.recorded_cookies.contains(name));

        let mut lacks = None;
        for position in wanted {
            let variable = &plan.variables[position];
            let number = self.number;
            let find = |locator: &Locator| locator.find(response, json.as_ref(), &|name| spell(name, number));
            let mut value = find(&variable.locator);

            for (rival, locator) in variable.rivals.iter().enumerate() {
                if value.is_some() && find(locator) != value {
                    self.differing_rivals.insert((position, rival));
                    // Either value could be the id of another visit's object.
                    if plan.is_sampled {
                        value = None;
                    }
                }
            }

            // The cookie has another name in this installation, so the recorded one does no harm.
            let is_renamed = sets_other_cookie && matches!(variable.locator.field, Field::Cookie { .. });
            let value = value.or_else(|| is_renamed.then(|| variable.recorded.clone()));

            lacks = lacks.or_else(|| value.is_none().then(|| variable.name.clone()));
            self.values[position] = value;
        }
        lacks
    }

    /// Whether the visit has all values that the answer to this request gives.
    pub(super) fn has_values_of(&self, plan: &Plan, index: usize) -> bool {
        plan.variables
            .iter()
            .zip(&self.values)
            .all(|(variable, value)| variable.request != index || value.is_some())
    }

    /// Whether an answer has had different values at two places from which an id may come.
    pub(super) fn is_ambiguous(&self, plan: &Plan) -> bool {
        plan.is_sampled && !self.differing_rivals.is_empty()
    }

    /// Forgets what these requests have given, so that they can be sent again as a new attempt.
    pub(super) fn rewind(&mut self, server: &Server<'_>, plan: &Plan, requests: &RangeInclusive<usize>) {
        for (variable, value) in plan.variables.iter().zip(&mut self.values) {
            if requests.contains(&variable.request) {
                *value = None;
            }
        }
        self.renew_idempotency_keys(server);
    }

    pub(super) fn renew_idempotency_keys(&mut self, server: &Server<'_>) {
        self.attempt = server.next_number();
    }

    /// Takes the values and cookies that it lacks from another request of the same visit.
    pub(super) fn complete_from(&mut self, other: &Self) {
        for (own, theirs) in self.values.iter_mut().zip(&other.values) {
            if own.is_none() {
                own.clone_from(theirs);
            }
        }
        for (name, value) in &other.cookies {
            self.cookies.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }

    /// Sends the next request of the visit.
    pub(super) async fn step(&mut self, server: &Server<'_>, plan: &Plan, index: usize) -> Step {
        let request = self.render(plan, index).expect("a visit ends when it lacks a value");
        let label = server.io.is_working().then(|| plan.label(index));
        let sent_at = server.io.now();
        let answer = server.send(&request, label).await;

        if plan.requests[index].is_write && answer != Err(NoAnswer::NotSent) {
            server.tally(index).sent += 1;
            server.io.note_write(self.unit(), index, sent_at, answer == Err(NoAnswer::TimedOut));
        }
        self.take_answer(plan, index, Transcript { request, answer })
    }

    /// Takes the values that the answer to a request gives.
    pub(super) fn take_answer(&mut self, plan: &Plan, index: usize, transcript: Transcript) -> Step {
        let mut lacks = None;
        if let Ok(response) = &transcript.answer {
            // An error page may have a number in the same place.
            let is_error =
                response.status >= 400 && response.status != plan.requests[index].entry.response.status;
            lacks = self.absorb(plan, response, |it| !is_error && plan.variables[it].request == index);
        }
        Step { transcript, lacks }
    }
}
