//! An answer as a set of facts, in terms that are the same for every visit.
//!
//! A fact is a path with the values at it. An element of a list is known by the visit's fresh name in it, so the order of a list is no fact.
//! The elements of other visits are left out.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::locator::scalar;
use super::plan::Plan;
use super::session::Session;
use super::transcript::Transcript;
use super::words::{is_number, is_uuid, occurrences, tagged_words, tags};
use crate::workloads::http::Response;
use crate::workloads::io::NoAnswer;

/// The path of the status code. No field of JSON is written like this.
pub(super) const STATUS: &str = "(status)";
const LOCATION: &str = "(location)";
const TITLE: &str = "(title)";
const TEXT: &str = "(text)";

/// Stands for the tag of the visit.
pub(super) const TAG: &str = "{visit}";
/// A shorter id may equal another value by chance.
const ID_BYTES_MIN: usize = 6;
/// The body of a short answer that is neither JSON nor a page is one fact.
const TEXT_BYTES_MAX: usize = 4_096;

#[derive(Debug, Clone, Default)]
pub(super) struct Fact {
    /// As JSON, sorted, and with names in place of the visit's tag and ids.
    pub(super) values: Vec<String>,
    /// The first of them as a request would send it.
    pub(super) raw: Option<String>,
    /// Whether it belongs to an object that has one of the visit's fresh names.
    pub(super) is_own: bool,
    /// Whether it is missing if a list has no room for its element.
    pub(super) is_listed: bool,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Reading {
    pub(super) facts: BTreeMap<String, Fact>,
    /// The fresh names of all visits in the answer.
    pub(super) names: BTreeSet<(String, String)>,
    /// Whether some of those are of other visits.
    pub(super) is_shared: bool,
    /// The read that it was made from, if it is part of a view.
    pub(super) transcript: Option<Transcript>,
}

#[derive(Clone, Copy)]
struct Position<'a> {
    path: &'a str,
    is_own: bool,
    is_listed: bool,
}

struct Reader<'a> {
    tag: &'a str,
    /// The visit's long values, each with the name that stands for it.
    ids: Vec<(String, String)>,
    reading: Reading,
}

/// The last name in a path. That is also what `ignore` takes.
pub(super) fn field_name(path: &str) -> String {
    let last = path.rsplit('.').next().unwrap_or(path);
    last.split('[').find(|name| !name.is_empty()).unwrap_or(last).trim_end_matches(']').replace(TAG, "")
}

/// The same for a reader. The elements of a body that is a list have no name.
pub(super) fn shown_field_name(path: &str) -> String {
    let name = field_name(path);
    if name.chars().all(|char| "[]".contains(char)) { "(body)".to_owned() } else { name }
}

/// A path for the reader of a finding. `lines[travel].cents` becomes `the field lines[].cents of the list element that contains "travel"`.
pub(super) fn describe_path(path: &str) -> String {
    // A name on a page is no path, and may contain brackets.
    if path.starts_with('"') {
        return path.to_owned();
    }

    let mut parts = path.split('[');
    let mut field = parts.next().unwrap_or_default().to_owned();
    let mut innermost_label = "";
    for part in parts {
        let Some((label, rest)) = part.split_once(']') else { return path.to_owned() };
        field += &format!("[]{rest}");
        if !label.is_empty() {
            innermost_label = label;
        }
    }

    let element = match innermost_label {
        "" if field.starts_with("[]") => "a list element".to_owned(),
        "" => return field,
        label => format!("the list element that contains {label:?}"),
    };
    if field == "[]" {
        return element;
    }
    if let Some(list) = field.strip_suffix("[]").filter(|_| !path.ends_with("[]")) {
        return format!(
            "the element of {} that contains {innermost_label:?}",
            list.trim_start_matches("[].")
        );
    }
    format!("the field {} of {element}", field.strip_prefix("[].").unwrap_or(&field))
}

impl Reading {
    pub(super) fn of_transcript(transcript: Transcript, plan: &Plan, session: &Session) -> Self {
        let reading = match &transcript.answer {
            Ok(response) => Self::of(response, plan, session),
            Err(why) => Self::unanswered(*why),
        };
        Self { transcript: Some(transcript), ..reading }
    }

    fn unanswered(why: NoAnswer) -> Self {
        let fact = Fact { values: vec![why.text().to_owned()], ..Fact::default() };
        Self { facts: BTreeMap::from([(STATUS.to_owned(), fact)]), ..Self::default() }
    }

    pub(super) fn of(response: &Response, plan: &Plan, session: &Session) -> Self {
        let mut reader = Reader { tag: &session.tag, ids: ids(plan, session), reading: Reading::default() };
        let top = |path| Position { path, is_own: false, is_listed: false };
        reader.add(top(STATUS), &response.status.into());

        // The wording of an error says nothing about the data.
        if response.status >= 400 {
            return reader.reading;
        }
        if let Some(location) = response.headers.get("location") {
            reader.add(top(LOCATION), &location.into());
        }

        let text = response.text();
        reader.reading.names = tagged_words(&text).collect();
        reader.reading.is_shared = reader.reading.names.iter().any(|(_, tag)| *tag != session.tag);

        if let Some(json) = response.json() {
            reader.walk(top(""), &json);
        } else if !text.contains('<') && text.len() <= TEXT_BYTES_MAX && !reader.reading.is_shared {
            let value =
                text.trim().parse::<serde_json::Number>().map_or_else(|_| text.trim().into(), Value::Number);
            reader.add(top(TEXT), &value);

            // One date in the text makes that fact vary.
            reader.read_page(&text);
        } else {
            reader.read_page(&text);
        }

        let mut reading = reader.reading;
        reading.facts.values_mut().for_each(|fact| fact.values.sort());
        reading
    }

    pub(super) fn values(&self, path: &str) -> &[String] {
        self.facts.get(path).map_or(&[], |fact| &fact.values)
    }
}

fn ids(plan: &Plan, session: &Session) -> Vec<(String, String)> {
    let given = plan.variables.iter().zip(&session.values);
    let given = given.filter_map(|(variable, value)| {
        Some((value.clone()?, format!("{{{} of {}}}", variable.name, variable.request + 1)))
    });
    let untagged = plan.fresh.iter().filter(|value| is_uuid(value) || is_number(value));
    let untagged = untagged.map(|value| (session.spell(value), format!("{{fresh {value}}}")));

    let mut ids: Vec<(String, String)> = given.chain(untagged).collect();
    ids.retain(|(value, _)| value.len() >= ID_BYTES_MIN && tags(value).next().is_none());
    ids.sort_by_key(|(value, _)| std::cmp::Reverse(value.len()));
    ids
}

impl Reader<'_> {
    fn canonical(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (value, name) in &self.ids {
            for place in occurrences(&text, value).collect::<Vec<_>>().into_iter().rev() {
                text.replace_range(place, name);
            }
        }

        for place in tags(&text).collect::<Vec<_>>().into_iter().rev() {
            if text[place.clone()].eq_ignore_ascii_case(self.tag) {
                text.replace_range(place, TAG);
            }
        }
        text
    }

    fn add(&mut self, position: Position<'_>, value: &Value) {
        let canonical = self.canonical(&value.to_string());
        let is_own = position.is_own || canonical.contains(TAG);

        let fact = self.reading.facts.entry(position.path.to_owned()).or_default();
        fact.raw = fact.raw.take().or_else(|| scalar(value));
        fact.values.push(canonical);
        fact.is_own |= is_own;
        fact.is_listed |= position.is_listed;
    }

    /// A page has its title, and each place at which one of the visit's names appears.
    fn read_page(&mut self, page: &str) {
        if let Some((title, _)) = page.split_once("<title>").and_then(|(_, rest)| rest.split_once("</title>"))
        {
            self.add(Position { path: TITLE, is_own: false, is_listed: false }, &title.trim().into());
        }

        let tag = self.tag;
        for (word, _) in tagged_words(page).filter(|(_, own)| own == tag) {
            let path = format!("\"{word}{TAG}\"");
            self.add(Position { path: &path, is_own: true, is_listed: true }, &Value::Bool(true));
        }
    }

    /// The visit's own fresh names in a text, without their tags.
    fn own_words<'t>(&'t self, text: &'t str) -> impl Iterator<Item = String> + 't {
        tagged_words(text).filter(|(_, tag)| tag == self.tag).map(|(word, _)| word)
    }

    /// The first of the visit's names in the value itself, or in its own fields.
    fn direct_label(&self, value: &Value) -> Option<String> {
        let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
        fields.chain([value]).filter_map(Value::as_str).flat_map(|text| self.own_words(text)).min()
    }

    fn walk(&mut self, position: Position<'_>, value: &Value) {
        match value {
            Value::Array(elements) => self.walk_list(position, elements.iter().collect()),
            Value::Object(fields) if is_keyed_by_id(fields, &self.ids) => {
                self.walk_list(position, fields.values().collect())
            }
            Value::Object(fields) => {
                let is_own = position.is_own || self.direct_label(value).is_some();
                for (key, field) in fields {
                    let key = self.canonical(key);
                    if tags(&key).next().is_some() {
                        continue;
                    }

                    let path = if position.path.is_empty() {
                        key.clone()
                    } else {
                        format!("{}.{key}", position.path)
                    };
                    let is_named = key.contains(TAG);
                    let is_listed = position.is_listed || is_named;
                    self.walk(Position { path: &path, is_own: is_own || is_named, is_listed }, field);
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => self.add(position, value),
        }
    }

    fn walk_list(&mut self, position: Position<'_>, elements: Vec<&Value>) {
        let texts: Vec<String> = elements.iter().map(|element| element.to_string()).collect();
        let is_foreign = |text: &String| tagged_words(text).any(|(_, tag)| tag != self.tag);
        let is_shared = texts.iter().any(is_foreign);

        for (element, text) in elements.into_iter().zip(&texts) {
            let label = self.direct_label(element).or_else(|| self.own_words(text).min());
            if label.is_none() && is_shared {
                continue;
            }

            // An element that has the visit's name only in a list of its own, as a category has, is everybody's.
            let is_in_field = |field: &Value| self.direct_label(field).is_some();
            let mut fields = element.as_object().into_iter().flat_map(|fields| fields.values());
            let is_own = position.is_own && !is_shared || fields.any(is_in_field);

            let path = format!("{}[{}]", position.path, label.as_deref().unwrap_or_default());
            self.walk(Position { path: &path, is_own, is_listed: true }, element);
        }
    }
}

/// Whether an object is a list in disguise, such as `{"7": {…}, "8": {…}}`.
fn is_keyed_by_id(fields: &serde_json::Map<String, Value>, own_ids: &[(String, String)]) -> bool {
    let is_id = |key: &String| is_number(key) && key.len() < ID_BYTES_MIN || is_uuid(key);
    let is_own = |key: &String| own_ids.iter().any(|(value, _)| value == key);

    let has_names = || fields.values().any(|field| tags(&field.to_string()).next().is_some());
    fields.keys().all(|key| is_id(key) || is_own(key)) && fields.values().all(Value::is_object) && has_names()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_without_fields_has_a_name() {
        assert_eq!(["", "[]", "[].title"].map(shown_field_name), ["(body)", "(body)", "title"]);
    }

    #[test]
    fn a_path_names_the_element_of_a_list_in_words() {
        for (path, described) in [
            ("owner.name", "owner.name"),
            ("tags[]", "tags[]"),
            ("[]", "a list element"),
            ("[].title", "the field title of a list element"),
            ("[milk]", r#"the list element that contains "milk""#),
            ("[milk].title", r#"the field title of the list element that contains "milk""#),
            (
                "[milk].lines[travel].cents",
                r#"the field lines[].cents of the list element that contains "travel""#,
            ),
            ("notes[milk].tags[]", r#"the field notes[].tags[] of the list element that contains "milk""#),
            ("comments[toner]", r#"the element of comments that contains "toner""#),
            (r#""a[b]""#, r#""a[b]""#),
            ("odd[key", "odd[key"),
        ] {
            assert_eq!(describe_path(path), described);
        }
    }
}
