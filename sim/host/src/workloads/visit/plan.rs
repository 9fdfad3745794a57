//! Decides which values of a recording are fresh in each visit, and which are carried from answers into later requests.
//!
//! The rules here are guesses. The [`search`](super::search) plays each plan, and tries its [alternatives](Plan::alternatives) if it fails.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use firedrill::scenario::stack::Carry;

use super::ids::{Number, Origin, Slot, short_numbers};
use super::locator::Locator;
use super::parts::{self, Encoding, Part, Place, Role};
use super::recording::{Entry, Recording, operation, request_line};
use super::sources::{Source, Sources};
use super::words::{
    self, is_number, is_uuid, name_words, names_credential, names_idempotency_key, names_text, noun,
    occurrences,
};

/// A number with fewer digits may equal an id by chance.
pub(super) const LONG_DIGITS: usize = 6;
const FRESH_BYTES_MAX: usize = 4_096;
/// A request with one of these in its path uses an account, and creates none.
const LOGIN_WORDS: [&str; 8] =
    ["login", "signin", "session", "sessions", "token", "tokens", "authenticate", "password"];

/// Corrections of the guesses, by the user or by trial.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Choices {
    pub(super) fresh: BTreeSet<String>,
    pub(super) fixed: BTreeSet<String>,
    pub(super) carried: Vec<Carry>,
    /// The sources of short numbers that differ from the guess. `None` sends a number as it was recorded.
    pub(super) sources: BTreeMap<Slot, Option<Origin>>,
    /// The reads for which no source of an id shows the visit's own names.
    pub(super) unverified: BTreeSet<usize>,
}

/// A value that an answer gives, and a later request takes.
#[derive(Debug, Clone)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) recorded: String,
    /// The request whose answer has it.
    pub(super) request: usize,
    pub(super) locator: Locator,
    /// Other places in the same answer that later requests may have taken the value from.
    pub(super) rivals: Vec<Locator>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Substitute {
    Fresh(String),
    Variable(usize),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Template {
    pub(super) part: Part,
    /// Disjoint ranges of the part's text, in ascending order.
    pub(super) substitutes: Vec<(Range<usize>, Substitute)>,
}

#[derive(Debug, Clone)]
pub(super) struct PlannedRequest {
    pub(super) entry: Entry,
    pub(super) is_write: bool,
    pub(super) places: Vec<(Place, Vec<Template>)>,
    pub(super) numbers: Vec<Number>,
}

#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub(super) requests: Vec<PlannedRequest>,
    pub(super) variables: Vec<Variable>,
    /// The recorded values that differ in each visit, in the order of their first use.
    pub(super) fresh: Vec<String>,
    /// The names of the cookies that are sent as they were recorded. A visit adds any other that it is given, as a browser does.
    pub(super) recorded_cookies: BTreeSet<String>,
    pub(super) choices: Choices,
    /// Whether the rivals that remain have had the value of their variable in every sample.
    pub(super) is_sampled: bool,
}

impl Template {
    fn substitute(&mut self, place: Range<usize>, substitute: Substitute) {
        if self.is_free(&place) {
            let position = self.substitutes.partition_point(|(other, _)| other.start < place.start);
            self.substitutes.insert(position, (place, substitute));
        }
    }

    fn is_free(&self, place: &Range<usize>) -> bool {
        self.substitutes.iter().all(|(other, _)| other.end <= place.start || place.end <= other.start)
    }

    /// Whether the client has chosen the whole text, so that it could be a fresh name.
    fn may_be_fresh(&self) -> bool {
        let Part { text, role, name, encoding, .. } = &self.part;
        let is_json_number = *encoding == Encoding::Plain && text.parse::<f64>().is_ok() && !is_number(text);

        matches!(role, Role::Field | Role::Segment | Role::Header)
            && self.substitutes.is_empty()
            && (1..=FRESH_BYTES_MAX).contains(&text.trim().len())
            && !is_json_number
            && !names_credential(name)
    }
}

impl PlannedRequest {
    fn new(entry: &Entry) -> Self {
        let template = |part| Template { part, substitutes: Vec::new() };
        let places = parts::split(&entry.request).into_iter();
        let places =
            places.map(|(place, parts)| (place, parts.into_iter().map(template).collect())).collect();

        Self { entry: entry.clone(), is_write: entry.is_write, places, numbers: Vec::new() }
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        self.places.iter().flat_map(|(_, templates)| templates).filter(|it| it.part.role != Role::Syntax)
    }

    fn templates_mut(&mut self) -> impl Iterator<Item = &mut Template> {
        self.places.iter_mut().flat_map(|(_, templates)| templates).filter(|it| it.part.role != Role::Syntax)
    }

    pub(super) fn sends(&self, word: &str) -> bool {
        self.templates().any(|template| occurrences(&template.part.text, word).next().is_some())
    }

    /// Whether it sends a word that is not inside a value which an answer has given.
    fn makes_up(&self, word: &str) -> bool {
        self.templates()
            .any(|template| occurrences(&template.part.text, word).any(|place| template.is_free(&place)))
    }

    pub(super) fn fresh_values(&self) -> impl Iterator<Item = &String> {
        let substitutes = self.templates().flat_map(|template| &template.substitutes);
        substitutes.filter_map(|(_, it)| if let Substitute::Fresh(value) = it { Some(value) } else { None })
    }

    /// The positions of the variables that it takes.
    pub(super) fn variables(&self) -> impl Iterator<Item = usize> {
        let substitutes = self.templates().flat_map(|template| &template.substitutes);
        substitutes.filter_map(
            |(_, it)| if let Substitute::Variable(variable) = it { Some(*variable) } else { None },
        )
    }

    /// The strings inside its fields that it could have made up, such as the arguments in a query of GraphQL.
    fn quoted_values(&self) -> Vec<Part> {
        let quoted = self.templates().flat_map(|template| parts::quoted(&template.part.text));
        quoted
            .filter(|part| self.is_write && self.makes_up(&part.text) && !names_credential(&part.name))
            .collect()
    }

    /// Whether it has an idempotency key that differs in each visit.
    pub(super) fn has_idempotency_key(&self) -> bool {
        let is_fresh = |(_, substitute): &(_, Substitute)| matches!(substitute, Substitute::Fresh(_));
        self.templates().any(|it| names_idempotency_key(&it.part.name) && it.substitutes.iter().any(is_fresh))
    }

    /// The values that it probably makes up.
    fn guess_fresh(&self) -> Vec<String> {
        let request = &self.entry.request;
        let mut path_words = request.path().split('/').map(|segment| name_words(segment).concat());
        if !self.is_write || path_words.next_back().is_some_and(|word| LOGIN_WORDS.contains(&word.as_str())) {
            return Vec::new();
        }

        // `PUT /buckets/shop` makes up its last segment.
        let last_segment = self.templates().filter(|it| it.part.role == Role::Segment).last();
        let is_new_key = |template: &Template| {
            request.method == "PUT" && last_segment == Some(template) && !template.part.name.is_empty()
        };
        let is_made_up = |template: &&Template| {
            let Part { text, role, name, .. } = &template.part;
            let is_name = *role == Role::Field && names_text(name) && (!is_number(text) || name == "id");
            is_name || is_uuid(text) || is_new_key(template) || names_idempotency_key(name)
        };

        let made_up = self.templates().filter(|template| template.may_be_fresh()).filter(is_made_up);
        let quoted =
            self.quoted_values().into_iter().filter(|part| names_text(&part.name) || is_uuid(&part.text));
        made_up
            .map(|template| template.part.text.trim().to_owned())
            .chain(quoted.map(|part| part.text))
            .collect()
    }
}

/// The words of a text that could be one value, longest first.
fn candidates(text: &str) -> Vec<&str> {
    let words = text.split(|char: char| char.is_whitespace() || "\"',;&(){}[]<>\\".contains(char));
    let pieces = words.clone().flat_map(|word| word.split(['/', '=', '?', ':']));

    let mut all: Vec<&str> = [text].into_iter().chain(words).chain(pieces).collect();
    all.retain(|word| {
        (3..=FRESH_BYTES_MAX).contains(&word.len()) && (!is_number(word) || word.len() >= LONG_DIGITS)
    });
    all.sort_by_key(|word| (std::cmp::Reverse(word.len()), *word));
    all.dedup();
    all
}

impl Plan {
    pub(super) fn new(recording: &Recording, choices: &Choices) -> Self {
        let requests = recording.entries.iter().map(PlannedRequest::new).collect();

        // Chrome removes all cookies by default, and some names depend on the installation, such as a hash of its address.
        let has_cookies = recording.entries.iter().any(|entry| entry.request.headers.get("cookie").is_some());
        let sent = recording.entries.iter().flat_map(|entry| entry.request.headers.all("cookie"));
        let sent = sent.flat_map(|header| header.split(';')).filter_map(|pair| pair.split_once('='));
        let set = recording.entries.iter().filter(|_| has_cookies).flat_map(|entry| entry.response.cookies());
        let recorded_cookies = sent.chain(set).map(|(name, _)| name.trim().to_owned()).collect();

        let mut plan = Self {
            requests,
            variables: Vec::new(),
            fresh: Vec::new(),
            recorded_cookies,
            choices: choices.clone(),
            is_sampled: false,
        };

        // Fresh names are those that no answer has given, and they in turn label the elements in which answers give values.
        plan.clone().find_fresh(recording, &mut plan.fresh);
        plan.carry_values(recording);

        let mut longest_first = plan.fresh.clone();
        longest_first.sort_by_key(|value| std::cmp::Reverse(value.len()));
        for template in plan.requests.iter_mut().flat_map(PlannedRequest::templates_mut) {
            longest_first.iter().for_each(|value| substitute_fresh(template, value));
        }
        plan
    }

    fn find_fresh(mut self, recording: &Recording, fresh: &mut Vec<String>) {
        self.carry_values(recording);

        let mut account = BTreeSet::new();
        for request in &self.requests {
            let guessed = request.guess_fresh();
            let chosen = self.choices.fresh.iter().filter(|value| request.sends(value));
            let guessed =
                guessed.iter().filter(|it| !account.contains(*it) && !self.choices.fixed.contains(*it));

            for value in guessed.chain(chosen) {
                if !fresh.contains(value) {
                    fresh.push(value.clone());
                }
            }

            // The name with which the visit has logged in exists already.
            if request.is_write {
                account.extend(request.templates().map(|template| template.part.text.clone()));
            }
        }
    }

    fn carry_values(&mut self, recording: &Recording) {
        let fresh = self.fresh.clone();
        let sources: Vec<Sources<'_>> =
            recording.entries.iter().map(|entry| Sources::of(entry, &fresh)).collect();
        let mut known_words = BTreeMap::new();
        let mut known_numbers = BTreeMap::new();

        for index in 0..self.requests.len() {
            let mut request = self.requests[index].clone();
            let segments = request.entry.request.path().split('/');
            let collection = segments.map(noun).rfind(|noun| !noun.is_empty()).unwrap_or_default();
            let mut numbers = Vec::new();

            for template in request.templates_mut() {
                let part = template.part.clone();
                for word in candidates(&part.text) {
                    // A field has the name of its own value only if that is generated.
                    let is_plain_key = part.role == Role::Key && !words::is_opaque(word);
                    let places: Vec<_> =
                        occurrences(&part.text, word).filter(|it| template.is_free(it)).collect();
                    if places.is_empty() || is_plain_key {
                        continue;
                    }

                    let found = known_words
                        .entry(word.to_owned())
                        .or_insert_with(|| self.word(word, &sources[..index]));
                    for (place, variable) in places.into_iter().zip(found.iter().cycle()) {
                        template.substitute(place, Substitute::Variable(*variable));
                    }
                }

                if part.role != Role::Cookie {
                    for (place, name) in short_numbers(&part) {
                        let slot = Slot { request: index, position: numbers.len() };
                        let number = Number::new(slot, &part, place.clone(), name, &collection);
                        let number = self.carry_number(number, &sources[..index], &mut known_numbers);

                        if let Some(variable) = number.variable {
                            template.substitute(place, Substitute::Variable(variable));
                        }
                        numbers.push(number);
                    }
                }
            }

            request.numbers = numbers;
            self.requests[index] = request;
        }
    }

    pub(super) fn add_variable(&mut self, request: usize, source: Source, recorded: &str) -> usize {
        let known =
            self.variables.iter().position(|it| it.request == request && it.locator == source.locator);
        known.unwrap_or_else(|| {
            let Source { name, locator, .. } = source;
            self.variables.push(Variable {
                name,
                recorded: recorded.to_owned(),
                request,
                locator,
                rivals: Vec::new(),
            });
            self.variables.len() - 1
        })
    }

    /// The variable of a word that a request sends for the first time, if an earlier answer has it.
    fn word(&mut self, word: &str, earlier: &[Sources<'_>]) -> Option<usize> {
        let is_chosen = self.choices.fixed.contains(word) || self.choices.fresh.contains(word);
        if is_chosen || self.requests[..earlier.len()].iter().any(|request| request.makes_up(word)) {
            return None;
        }

        let (request, source) =
            earlier.iter().enumerate().find_map(|(index, it)| Some((index, it.of_word(word)?)))?;
        Some(self.add_variable(request, source, word))
    }

    /// Other choices that could make this request work. `is_conflict` says that it may have failed because it was sent before.
    pub(super) fn alternatives(&self, index: usize, is_conflict: bool) -> Vec<Choices> {
        let request = &self.requests[index];
        let with = |change: &dyn Fn(&mut Choices)| {
            let mut choices = self.choices.clone();
            change(&mut choices);
            choices
        };

        let guessed: BTreeSet<&String> =
            request.fresh_values().filter(|it| !self.choices.fresh.contains(*it)).collect();
        let given = self.variables.iter().filter(|variable| variable.request == index).map(|it| &it.recorded);

        // A value that a page only suggests, such as today's date, may be taken from the wrong place of a later page.
        let substitutes =
            request.templates().filter(|it| it.part.role == Role::Field).flat_map(|it| &it.substitutes);
        let taken = substitutes.filter_map(|(_, substitute)| match substitute {
            Substitute::Variable(variable) => Some(&self.variables[*variable].recorded),
            Substitute::Fresh(_) => None,
        });

        let each = given.chain(taken.filter(|value| !is_number(value))).chain(guessed.iter().copied());
        let mut fixing: Vec<Choices> =
            each.map(|value| with(&|it| _ = it.fixed.insert(value.clone()))).collect();
        fixing.extend(
            (guessed.len() > 1).then(|| with(&|it| it.fixed.extend(guessed.iter().copied().cloned()))),
        );

        let sources = self.other_sources(index);

        let last_segment = request.templates().filter(|it| it.part.role == Role::Segment).last();
        let is_value = |it: &&Template| it.part.role == Role::Field || Some(*it) == last_segment;
        let values = request.templates().filter(|it| request.is_write && it.may_be_fresh()).filter(is_value);
        let quoted = request.quoted_values();
        let values = quoted.iter().chain(values.map(|it| &it.part)).map(|part| part.text.trim());
        let values = values.filter(|value| !self.choices.fixed.contains(*value));
        let freshening: Vec<Choices> =
            values.map(|value| with(&|it| _ = it.fresh.insert(value.to_owned()))).collect();

        if is_conflict {
            [sources, freshening, fixing].concat()
        } else {
            [sources, fixing, freshening].concat()
        }
    }

    /// The positions of its writes.
    pub(super) fn writes(&self) -> Vec<usize> {
        (0..self.requests.len()).filter(|index| self.requests[*index].is_write).collect()
    }

    /// The positions of its reads, each once.
    pub(super) fn distinct_reads(&self) -> Vec<usize> {
        let gives_value = |index: usize| self.variables.iter().any(|variable| variable.request == index);
        let is_repeated = |index: usize| {
            let request = &self.requests[index];
            let is_same = |other: &PlannedRequest| {
                other.entry.request.method == request.entry.request.method && other.places == request.places
            };
            self.requests[..index].iter().any(is_same)
        };

        let reads = (0..self.requests.len()).filter(|index| !self.requests[*index].is_write);
        reads.filter(|index| gives_value(*index) || !is_repeated(*index)).collect()
    }

    /// The positions of the earlier requests without which this one cannot be sent.
    pub(super) fn needs(&self, index: usize) -> BTreeSet<usize> {
        let mut needed = BTreeSet::from([index]);
        for later in (0..=index).rev() {
            if !needed.contains(&later) {
                continue;
            }

            let request = &self.requests[later];
            needed.extend(request.variables().map(|variable| self.variables[variable].request));

            // A write that names an object by its fresh name needs the write that has created it. A read may find nothing there.
            for value in request.fresh_values().filter(|_| request.is_write) {
                let names_it =
                    |other: &PlannedRequest| other.is_write && other.fresh_values().any(|it| it == value);
                needed.extend(self.requests[..later].iter().position(names_it));
            }
        }

        needed.remove(&index);
        needed
    }

    /// The position of the write before a request, if there is one.
    pub(super) fn write_before(&self, index: usize) -> Option<usize> {
        self.requests[..index].iter().rposition(|request| request.is_write)
    }

    pub(super) fn line(&self, index: usize) -> String {
        request_line(&self.requests[index].entry.request)
    }

    /// How identities and breakpoints name a request. It has no number and no id, so it outlasts edits and new recordings.
    pub(super) fn label(&self, index: usize) -> String {
        let planned = &self.requests[index];
        let (_, target) =
            planned.places.iter().find(|(place, _)| *place == Place::Target).expect("it has one");

        let mut label = format!("{} ", planned.entry.request.method);
        for Template { part, substitutes } in target.iter().take_while(|it| it.part.raw != "?") {
            let is_id =
                is_number(&part.text) || words::is_opaque(&part.text) && part.text.contains(char::is_numeric);
            let varies = part.role == Role::Segment && (is_id || !substitutes.is_empty());
            label.push_str(if varies { "*" } else { &part.raw });
        }
        operation(&planned.entry.request).map(|operation| format!("{label} {operation}")).unwrap_or(label)
    }

    /// How messages refer to a request. The ids of the recording are left out, because each visit has other ones.
    pub(super) fn name(&self, index: usize) -> String {
        let has_values_of_visit = self.requests[index].places.iter().any(|(place, templates)| {
            let varies = |it: &Template| it.part.role == Role::Segment && !it.substitutes.is_empty();
            *place == Place::Target && templates.iter().any(varies)
        });

        let request = if has_values_of_visit { self.label(index) } else { self.line(index) };
        format!("request {} (`{request}`)", index + 1)
    }
}

fn substitute_fresh(template: &mut Template, value: &str) {
    let Part { text, role, name, encoding, .. } = template.part.clone();

    // A short name such as "test" must not change a password, a path or a key that merely contains it.
    let is_whole = text.trim() == value;
    let is_searched = match role {
        Role::Syntax | Role::Cookie => false,
        Role::Key => is_whole && is_uuid(value),
        _ if is_number(value) => is_whole,
        Role::Segment => is_whole || text.contains(':'),
        Role::Field => !names_credential(&name),
        Role::Header => encoding == Encoding::Basic || !names_credential(&name),
    };

    let end = if encoding == Encoding::Basic { text.find(':').unwrap_or_default() } else { text.len() };
    if is_searched {
        for place in occurrences(&text[..end], value) {
            template.substitute(place, Substitute::Fresh(value.to_owned()));
        }
    }
}
