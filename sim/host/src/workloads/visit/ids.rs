//! Where a short number in a request comes from.
//!
//! In a new database every id is 1, so a recording cannot tell which answer has given a number. This module lists the possible sources and
//! guesses one. The [`search`](super::search) tests the guess once the ids of different tables differ.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use firedrill::scenario::stack::Carry;

use super::parts::{Part, Role};
use super::plan::{Choices, LONG_DIGITS, Plan};
use super::sources::{Source, Sources};
use super::words::{is_number, names_id, noun, occurrences};

/// Each further source may cost a visit to try.
const SOURCES_MAX: usize = 8;

/// A short number of a recording, by its request and its position among the short numbers of that request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot {
    pub(super) request: usize,
    pub(super) position: usize,
}

/// A place in an answer that has a number, by its request and its position among the places with the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) request: usize,
    position: usize,
}

/// The latest decision for each noun and digits. A later request that has both follows it.
pub(super) type Decisions = BTreeMap<(String, String), Option<Origin>>;

#[derive(Debug, Clone)]
pub(super) struct Number {
    slot: Slot,
    /// The name of its field, or the segment before it.
    pub(super) name: String,
    /// What it may be the id of.
    noun: String,
    digits: String,
    is_id: bool,
    is_in_header: bool,
    /// The likeliest first. `None` stands for the recorded number.
    options: Vec<Option<Origin>>,
    /// Whether it is an id that no answer has under the same noun.
    is_guess: bool,
    pub(super) variable: Option<usize>,
    /// The other writes whose answers fit as well as the chosen one.
    pub(super) contenders: BTreeSet<usize>,
    chosen: Option<Origin>,
    is_set_by_user: bool,
}

impl Number {
    /// `collection` is the last noun in the path of the request.
    pub(super) fn new(slot: Slot, part: &Part, place: Range<usize>, name: String, collection: &str) -> Self {
        let own_noun = noun(&name);

        Self {
            slot,
            noun: if own_noun.is_empty() { collection.to_owned() } else { own_noun.clone() },
            digits: part.text[place].to_owned(),
            is_id: part.role == Role::Segment || names_id(&name),
            is_in_header: part.role == Role::Header,
            name,
            options: Vec::new(),
            is_guess: false,
            variable: None,
            contenders: BTreeSet::new(),
            chosen: None,
            is_set_by_user: false,
        }
    }

    /// Whether it is sent as it was recorded, although an earlier answer has it as an id. Browsers send constants such as 1 in headers.
    pub(super) fn is_kept(&self) -> bool {
        !self.is_in_header && self.chosen.is_none() && self.likeliest_origin().is_some()
    }

    fn likeliest_origin(&self) -> Option<Origin> {
        self.options.iter().find_map(|option| *option)
    }

    fn is_named_by(&self, carry: &Carry) -> bool {
        carry.request == self.slot.request + 1 && carry.field == self.name
    }
}

/// The short numbers in a part, each with the name of its field.
pub(super) fn short_numbers(part: &Part) -> Vec<(Range<usize>, String)> {
    let is_short = |word: &str| is_number(word) && word.len() < LONG_DIGITS;
    if is_short(&part.text) {
        return vec![(0..part.text.len(), part.name.clone())];
    }

    // As in a query of GraphQL, a URL, or JSON inside a parameter.
    let mut found = Vec::new();
    let words: BTreeSet<&str> =
        part.text.split(|char: char| !char.is_alphanumeric()).filter(|it| is_short(it)).collect();
    for place in words.into_iter().flat_map(|word| occurrences(&part.text, word)) {
        let before = &part.text[..place.start];
        let name = before.trim_end_matches(|char: char| "\"':=/ ".contains(char));
        let name = name.rsplit(|char: char| !char.is_alphabetic() && char != '_').next().unwrap_or_default();

        if names_id(name) || before.ends_with('/') && !name.is_empty() {
            found.push((place, name.to_owned()));
        } else if names_id(&part.name) && part.text.chars().all(|char| char == ',' || char.is_ascii_digit()) {
            found.push((place, part.name.clone()));
        }
    }
    found
}

fn is_source_of(carry: &Carry, origin: Origin, source: &Source) -> bool {
    carry.from == origin.request + 1 && carry.source.as_ref().is_none_or(|name| *name == source.name)
}

impl Plan {
    /// Chooses the source of a number among the answers before its request.
    pub(super) fn carry_number(
        &mut self,
        mut number: Number,
        earlier: &[Sources<'_>],
        decisions: &mut Decisions,
    ) -> Number {
        let carry = self.choices.carried.iter().find(|carry| number.is_named_by(carry));
        let is_kept =
            self.choices.fixed.contains(&number.digits) || self.choices.fresh.contains(&number.digits);
        if is_kept && carry.is_none() {
            return number;
        }

        let found = self.ranked_sources(&number, earlier);
        let is_related = found.first().is_some_and(|(_, source)| source.noun == number.noun);
        number.is_guess = number.is_id && !is_related;
        number.options = found.iter().take(SOURCES_MAX).map(|(origin, _)| Some(*origin)).collect();
        // The recorded number is the last resort for what seems to be an id, and the first choice for any other number.
        number.options.insert(if number.is_id || is_related { number.options.len() } else { 0 }, None);

        // The user's `carry` decides. Otherwise the search does, then an earlier decision, and then the likeliest option.
        let of_user = carry
            .and_then(|carry| found.iter().find(|(origin, source)| is_source_of(carry, *origin, source)));
        let key = (number.noun.clone(), number.digits.clone());
        let decided = self.choices.sources.get(&number.slot).or_else(|| decisions.get(&key));
        number.is_set_by_user = of_user.is_some();
        number.chosen = match of_user {
            Some((origin, _)) => Some(*origin),
            None => *decided.unwrap_or(&number.options[0]),
        };
        decisions.insert(key, number.chosen);

        if let Some((origin, source)) = found.iter().find(|(origin, _)| Some(*origin) == number.chosen) {
            let variable = self.add_variable(origin.request, source.clone(), &number.digits);
            number.variable = Some(variable);
            if !number.is_set_by_user {
                let is_related = source.noun == number.noun;
                self.note_contenders(&mut number, variable, is_related, &found);
            }
        }
        number
    }

    /// The first write whose answer has the right noun has created the object. Without one, the guess is the latest write.
    fn ranked_sources(&self, number: &Number, earlier: &[Sources<'_>]) -> Vec<(Origin, Source)> {
        let mut found = Vec::new();
        for (request, sources) in earlier.iter().enumerate() {
            let sources = sources.of_number(&number.digits).into_iter().enumerate();
            found.extend(sources.map(|(position, source)| (Origin { request, position }, source)));
        }

        found.sort_by_key(|(origin, source)| {
            let is_related = source.noun == number.noun;
            let order = if is_related { origin.request } else { earlier.len() - origin.request };
            (!is_related, !self.requests[origin.request].is_write, order)
        });
        found
    }

    fn note_contenders(
        &mut self,
        number: &mut Number,
        variable: usize,
        is_related: bool,
        found: &[(Origin, Source)],
    ) {
        for (origin, source) in found.iter().filter(|(origin, _)| Some(*origin) != number.chosen) {
            let request = &self.requests[origin.request];
            let fits_as_well = source.noun == number.noun || !is_related;
            let is_echo = request.numbers.iter().any(|sent| sent.variable == Some(variable));
            if !request.is_write || !fits_as_well || is_echo {
                continue;
            }

            // The ids of two objects that one write creates may be equal in every sample.
            let chosen = &mut self.variables[variable];
            if origin.request != chosen.request {
                number.contenders.insert(origin.request);
            } else if !chosen.rivals.contains(&source.locator) {
                chosen.rivals.push(source.locator.clone());
            }
        }
    }

    /// The first entry of `carry` that names no number, or no source of it.
    pub(super) fn unmatched_carry(&self) -> Option<&Carry> {
        let numbers = || self.requests.iter().flat_map(|request| &request.numbers);
        let is_matched =
            |carry: &Carry| numbers().any(|number| number.is_set_by_user && number.is_named_by(carry));
        self.choices.carried.iter().find(|carry| !is_matched(carry))
    }

    /// The numbers of a request that earlier answers have too, each with those requests, as in `payer from 5 or 8`.
    pub(super) fn describe_sources(&self, index: usize) -> Option<String> {
        let mut origins: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for number in &self.requests.get(index)?.numbers {
            for origin in number.options.iter().flatten() {
                origins.entry(&number.name).or_default().insert(origin.request + 1);
            }
        }

        let describe = |(name, requests): (&&str, &BTreeSet<usize>)| {
            let requests: Vec<String> = requests.iter().map(usize::to_string).collect();
            format!("`{name}` from {}", requests.join(" or "))
        };
        let all: Vec<String> = origins.iter().map(describe).collect();
        if all.is_empty() { None } else { Some(all.join(", ")) }
    }

    /// The choices that give some numbers of a request other sources.
    pub(super) fn other_sources(&self, index: usize) -> Vec<Choices> {
        let numbers = || self.requests[index].numbers.iter().filter(|number| !number.is_set_by_user);

        let mut all = Vec::new();
        for number in numbers() {
            for option in number.options.iter().filter(|option| **option != number.chosen) {
                let mut choices = self.choices.clone();
                choices.sources.insert(number.slot, *option);
                all.push(choices);
            }
        }

        // A form may have several ids of things that exist already, and fails as long as one of them is wrong.
        let guesses: Vec<Slot> =
            numbers().filter(|number| number.is_guess).map(|number| number.slot).collect();
        if guesses.len() > 1 {
            let mut choices = self.choices.clone();
            choices.sources.extend(guesses.into_iter().map(|slot| (slot, None)));
            all.insert(0, choices);
        }

        // The same holds for ids whose names do not say so, such as `payer`. An amount may equal an id by chance, so each name is spared once.
        let kept = numbers().filter(|number| number.is_kept());
        let kept: Vec<(&Number, Origin)> = kept.filter_map(|it| Some((it, it.likeliest_origin()?))).collect();
        let names: BTreeSet<&str> = kept.iter().map(|(number, _)| number.name.as_str()).collect();

        for spared in [None].into_iter().chain(names.into_iter().map(Some)) {
            let carried = kept.iter().filter(|(number, _)| Some(number.name.as_str()) != spared);
            let mut choices = self.choices.clone();
            choices.sources.extend(carried.clone().map(|(number, origin)| (number.slot, Some(*origin))));
            if carried.count() > 1 {
                all.push(choices);
            }
        }
        all
    }

    /// The choices that each take one more number from an earlier answer, instead of sending it as it was recorded.
    pub(super) fn carrying_kept_numbers(&self) -> Vec<Choices> {
        let writes = self.requests.iter().filter(|request| request.is_write);
        let kept = writes.flat_map(|request| &request.numbers).filter(|number| number.is_kept());

        let mut all = Vec::new();
        for number in kept {
            for origin in number.options.iter().flatten() {
                let mut choices = self.choices.clone();
                choices.sources.insert(number.slot, Some(*origin));
                all.push(choices);
            }
        }
        all
    }

    /// How many sources all its numbers have.
    pub(super) fn source_count(&self) -> usize {
        self.requests.iter().flat_map(|request| &request.numbers).map(|number| number.options.len()).sum()
    }

    /// Whether a request is a read by an id, which therefore has to show the visit's own names.
    pub(super) fn verifies_ids(&self, index: usize) -> bool {
        let request = &self.requests[index];
        let takes_id = request.numbers.iter().any(|number| number.variable.is_some());
        !request.is_write && takes_id && !self.choices.unverified.contains(&index)
    }
}
