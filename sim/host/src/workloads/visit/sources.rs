//! Looks for the values of later requests in a recorded answer.

use serde_json::Value;

use super::locator::{Context, Field, Locator, Step, scalar, unescaped};
use super::parts::percent_decode;
use super::recording::Entry;
use super::words::{is_number, is_opaque, name_words, names_credential, names_id, noun, occurrences};
use crate::workloads::http::has_string;

/// Headers whose values no client sends back.
const PLAIN_HEADERS: [&str; 8] =
    ["date", "expires", "server", "vary", "set-cookie", "content-type", "content-length", "cache-control"];

/// A place in an answer that has a wanted value.
#[derive(Debug, Clone)]
pub(super) struct Source {
    pub(super) locator: Locator,
    /// How people know the value, such as `objectId`.
    pub(super) name: String,
    /// What the value is the id of, such as `project`.
    pub(super) noun: String,
}

/// The fields of a recorded answer.
pub(super) struct Sources<'a> {
    fields: Vec<(Source, String)>,
    fresh: &'a [String],
}

impl<'a> Sources<'a> {
    pub(super) fn of(entry: &Entry, fresh: &'a [String]) -> Self {
        let mut sources = Self { fields: Vec::new(), fresh };
        let response = &entry.response;
        let segments = entry.request.path().split('/');
        let collection =
            segments.filter(|it| !is_number(it) && !is_opaque(it)).map(noun).rfind(|it| !it.is_empty());
        let collection = collection.unwrap_or_default();

        for (name, value) in response.cookies() {
            let label = format!("cookie {name}");
            for (is_decoded, value) in [(false, value.to_owned()), (true, percent_decode(value))] {
                sources.add(Field::Cookie { name: name.to_owned(), is_decoded }, &label, "", value);
            }
        }

        let json = response.json();
        if let Some(json) = &json {
            sources.add_json(json, &mut Vec::new(), "", &collection);
        }

        for (name, value) in &response.headers.0 {
            if !PLAIN_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
                sources.add(Field::Header(name.clone()), name, &collection, value.clone());
            }
        }

        if json.is_none() {
            sources.add(Field::Body, "the body", &collection, unescaped(&response.text()));
        }
        sources
    }

    fn add(&mut self, field: Field, name: &str, noun: &str, text: String) {
        self.fields.push((
            Source { locator: Locator::whole(field), name: name.to_owned(), noun: noun.to_owned() },
            text,
        ));
    }

    /// `owner` is the noun of the object that has this value.
    fn add_json(&mut self, value: &Value, steps: &mut Vec<Step>, key: &str, owner: &str) {
        const WRAPPERS: [&str; 8] = ["", "data", "result", "item", "record", "row", "nod", "edg"];

        let own_noun = noun(key);
        let noun = if WRAPPERS.contains(&own_noun.as_str()) { owner } else { &own_noun };
        match value {
            Value::Object(fields) => {
                // The object's own id goes before those of the objects in it.
                let (scalars, others): (Vec<_>, Vec<_>) =
                    fields.iter().partition(|(_, it)| scalar(it).is_some());
                for (key, field) in scalars.into_iter().chain(others) {
                    steps.push(Step::Key(key.clone()));
                    self.add_json(field, steps, key, noun);
                    steps.pop();
                }
            }
            Value::Array(elements) => {
                for (position, element) in elements.iter().enumerate() {
                    steps.push(Step::Element { position, label: self.label(element, elements) });
                    self.add_json(element, steps, key, owner);
                    steps.pop();
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
                if let Some(text) = scalar(value) {
                    self.add(Field::Json(steps.clone()), key, noun, text);
                }
            }
        }
    }

    /// A fresh name that only this element has.
    fn label(&self, element: &Value, all: &[Value]) -> Option<String> {
        let has = |element: &Value, name: &str| has_string(element, &|text| text == name);
        let is_unique = |name: &str| all.iter().filter(|other| has(other, name)).count() == 1;

        // The name that was made up last belongs to the element, and earlier ones to its owners.
        self.fresh.iter().rfind(|name| has(element, name) && is_unique(name)).cloned()
    }

    /// The place of a token, a long id or a slug.
    pub(super) fn of_word(&self, word: &str) -> Option<Source> {
        let is_identifier = |name: &str| {
            let last = name_words(name).pop().unwrap_or_default();
            names_id(name)
                || names_credential(name)
                || ["slug", "key", "code", "hash", "uuid"].contains(&last.as_str())
        };
        let is_whole = |(source, text): &&(Source, String)| {
            text.trim() == word && (is_opaque(word) || is_identifier(&source.name))
        };
        if let Some((source, _)) = self.fields.iter().find(is_whole) {
            return Some(source.clone());
        }

        let is_slug = word.contains('-') && self.fresh.iter().any(|name| is_slug_of(word, name));
        if !is_opaque(word) && !is_slug {
            return None;
        }
        self.fields.iter().find_map(|(source, text)| {
            let place = occurrences(text, word).next()?;
            Some(self.within(source, text, place))
        })
    }

    /// The places at which a short number is an id.
    pub(super) fn of_number(&self, number: &str) -> Vec<Source> {
        let mut found = Vec::new();
        for (source, text) in &self.fields {
            let is_whole_body = source.locator.field == Field::Body;
            if text.trim() == number && (names_id(&source.name) || is_whole_body) {
                found.push(source.clone());
                continue;
            }

            // Only a segment of a URL, or a field of a form: a page is full of other numbers.
            let mut nouns = Vec::new();
            for place in occurrences(text, number) {
                let before = &text[..place.start];
                let name = before.trim_end_matches(['"', '\'']).trim_end_matches(['/', '=']);
                let name =
                    name.strip_suffix(" value").map_or(name, |field| field.trim_end_matches(['"', '\'']));
                let name =
                    name.rsplit(|char: char| !char.is_alphabetic() && char != '_').next().unwrap_or_default();

                let is_segment =
                    before.ends_with('/') && !name.is_empty() && !text[place.end..].starts_with('.');
                let is_field = before.trim_end_matches(['"', '\'']).ends_with('=') && names_id(name);
                if (is_segment || is_field) && !nouns.contains(&noun(name)) {
                    nouns.push(noun(name));
                    found.push(Source { noun: noun(name), ..self.within(source, text, place) });
                }
            }

            // It has no noun, because most choices of a form are constants.
            let choice = occurrences(text, number).find(|place| is_value_of_choice(text, place.start));
            found.extend(
                choice.map(|place| Source { noun: String::new(), ..self.within(source, text, place) }),
            );
        }
        found
    }

    fn within(&self, source: &Source, text: &str, place: std::ops::Range<usize>) -> Source {
        let mut source = source.clone();
        source.name = format!("a part of {}", source.name);
        source.locator.within = Some(Context::of(text, place, self.fresh));
        source
    }
}

/// Whether the `value` of an option, a checkbox or a radio button begins at `start` in a page.
fn is_value_of_choice(page: &str, start: usize) -> bool {
    let (before, after) = page.split_at(start);
    let Some((_, opening)) = before.rsplit_once('<') else { return false };
    let rest = after.split('>').next().unwrap_or_default();

    let is_input = opening.starts_with("input")
        && ["checkbox", "radio"].iter().any(|kind| opening.contains(kind) || rest.contains(kind));
    opening.trim_end_matches(['"', '\'']).ends_with(" value=") && (opening.starts_with("option") || is_input)
}

fn is_slug_of(word: &str, name: &str) -> bool {
    let letters =
        |text: &str| text.chars().filter(|char| char.is_alphanumeric()).collect::<String>().to_lowercase();
    !letters(name).is_empty() && letters(word).contains(&letters(name))
}
