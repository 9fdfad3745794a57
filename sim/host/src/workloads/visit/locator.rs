//! Where a value is in an answer, in terms that also hold for the answers of other visits.

use std::ops::Range;

use serde_json::Value;

use super::parts::percent_decode;
use super::words::{occurrences, tags};
use crate::workloads::http::{Response, has_string};

/// How much of the text before a value is remembered, and how much of that has to match.
const CONTEXT_BYTES_MAX: usize = 40;
const CONTEXT_BYTES_MIN: usize = 2;
/// How many characters before a value make up its outline.
const OUTLINE_CHARS: usize = 80;
/// A fresh name within this distance of a value belongs to the same object.
const NEIGHBOUR_BYTES_MAX: usize = 600;
/// One that is further away may belong to it, because one element of a list can have several kilobytes of markup.
const ELEMENT_BYTES_MAX: usize = 16_000;

/// The recorded fresh names, each with its spelling in one visit.
pub(super) type Spelling<'a> = &'a dyn Fn(&str) -> String;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Locator {
    pub(super) field: Field,
    /// `None` if the value is the whole field.
    pub(super) within: Option<Context>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Field {
    Json(Vec<Step>),
    Header(String),
    Cookie { name: String, is_decoded: bool },
    Body,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    Key(String),
    /// A list may have the objects of other visits too, so a fresh name in the element goes before its position.
    Element {
        position: usize,
        label: Option<String>,
    },
}

/// Where a value is in a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Context {
    before: String,
    /// The character behind the value, unless the text ends there.
    terminator: Option<char>,
    is_number: bool,
    /// How many earlier places have the same text before them.
    position: usize,
    outline: Outline,
    label: Option<Label>,
}

/// The fresh name that is nearest to a value. It finds the visit's own element wherever a list puts that.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Label {
    name: String,
    is_before: bool,
    /// In bytes.
    distance: usize,
}

/// A longer stretch of the text before a value, without its digits. It tells apart the fields of a form that all end in
/// `size="10" value="`, even if the page has gained other fields since the recording.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Outline {
    /// In reverse order.
    text: String,
    /// How many earlier places have the same outline.
    position: usize,
}

/// A string or a number as it appears in a request.
pub(super) fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => None,
    }
}

impl Locator {
    pub(super) const fn whole(field: Field) -> Self {
        Self { field, within: None }
    }

    /// Whether it can only ever find a value of the visit's own objects.
    pub(super) fn is_labelled(&self) -> bool {
        let is_label = |step: &Step| matches!(step, Step::Element { label: Some(_), .. });
        matches!(&self.field, Field::Json(steps) if steps.iter().any(is_label))
            || self.within.as_ref().is_some_and(|context| context.label.is_some())
    }

    /// `json` is the parsed body of the response.
    pub(super) fn find(
        &self,
        response: &Response,
        json: Option<&Value>,
        spelling: Spelling<'_>,
    ) -> Option<String> {
        let text = match &self.field {
            Field::Json(steps) => {
                scalar(steps.iter().try_fold(json?, |value, step| step.take(value, spelling))?)?
            }
            Field::Header(name) => response.headers.get(name)?.to_owned(),
            Field::Cookie { name, is_decoded } => {
                let (_, value) = response.cookies().filter(|(own, _)| own == name).last()?;
                if *is_decoded { percent_decode(value) } else { value.to_owned() }
            }
            Field::Body => unescaped(&response.text()),
        };

        match &self.within {
            Some(context) => context.find(&text, spelling),
            None => Some(text.trim().to_owned()).filter(|text| !text.is_empty()),
        }
    }
}

/// A page without the escapes that templates apply to the characters of tokens.
pub(super) fn unescaped(page: &str) -> String {
    const ESCAPES: [(&str, &str); 9] = [
        ("&#43;", "+"),
        ("&#x2B;", "+"),
        ("&#47;", "/"),
        ("&#x2F;", "/"),
        ("\\/", "/"),
        ("&#61;", "="),
        ("&#x3D;", "="),
        ("&quot;", "\""),
        ("&amp;", "&"),
    ];
    ESCAPES.iter().fold(page.to_owned(), |page, (escape, char)| page.replace(escape, char))
}

impl Step {
    fn take<'v>(&self, value: &'v Value, spelling: Spelling<'_>) -> Option<&'v Value> {
        match self {
            Self::Key(key) => value.get(key).or_else(|| value.get(spelling(key))),
            Self::Element { position, label: None } => value.get(position),
            Self::Element { label: Some(label), .. } => {
                let name = spelling(label);
                value.as_array()?.iter().find(|element| has_string(element, &|text| text == name))
            }
        }
    }
}

impl Context {
    /// Describes the value at `place`. `fresh` are the recorded names that differ in each visit.
    pub(super) fn of(text: &str, place: Range<usize>, fresh: &[String]) -> Self {
        let start = text.ceil_char_boundary(place.start.saturating_sub(CONTEXT_BYTES_MAX));
        let mut before = &text[start..place.start];

        // Ids and fresh names differ in each visit, and would tie the context to the recording.
        let after_digits = before.rfind(|char: char| char.is_ascii_digit()).map(|digit| digit + 1);
        let after_names = fresh.iter().filter_map(|name| Some(before.rfind(name.as_str())? + name.len()));
        let cut = after_names.chain(after_digits).max().unwrap_or_default();
        if before.len() - cut >= CONTEXT_BYTES_MIN {
            before = &before[cut..];
        }

        let is_number = super::words::is_number(&text[place.clone()]);
        let terminator = text[place.end..].chars().next();
        let mut context = Self {
            before: before.to_owned(),
            terminator,
            is_number,
            position: 0,
            outline: Outline { text: outline_before(text, place.start), position: 0 },
            label: None,
        };

        let candidates = context.candidates(text, before);
        let is_earlier = |other: &&Range<usize>| other.start < place.start;
        context.position = candidates.iter().take_while(is_earlier).count();
        context.outline.position = context.outline.matches(text, &candidates).take_while(is_earlier).count();

        // A label must not lead from a token in the page's form to a name that happens to be listed nearby.
        let is_one_of_many =
            is_number || candidates.iter().any(|other| text[other.clone()] != text[place.clone()]);
        let names = fresh.iter().flat_map(|name| occurrences(text, name).map(move |at| (name, at)));
        let nearest = names.min_by_key(|(_, at)| distance(at, &place));

        // A link in the page's menu may have another link of its form between itself and the first name.
        let is_in_same_element = |at: &Range<usize>| {
            let between = at.start.min(place.start)..at.start.max(place.start);
            let is_rival = |other: &Range<usize>| {
                between.contains(&other.start) && text[other.clone()] != text[place.clone()]
            };
            distance(at, &place) <= ELEMENT_BYTES_MAX && !candidates.iter().any(is_rival)
        };
        let is_near = |at: &Range<usize>| distance(at, &place) <= NEIGHBOUR_BYTES_MAX;

        if let Some((name, at)) = nearest.filter(|(_, at)| is_near(at) || is_in_same_element(at))
            && (is_one_of_many || before.ends_with('/'))
        {
            let is_before = at.start < place.start;
            context.label = Some(Label { name: name.clone(), is_before, distance: distance(&at, &place) });
        }
        context
    }

    fn candidates(&self, text: &str, before: &str) -> Vec<Range<usize>> {
        let is_end = |char: char| {
            let is_delimiter =
                char.is_whitespace() || "\"'<>".contains(char) || Some(char) == self.terminator;
            is_delimiter || self.is_number && !char.is_ascii_digit()
        };
        let value_at = |start: usize| start..start + text[start..].find(is_end).unwrap_or(text.len() - start);

        if before.is_empty() {
            return Vec::from_iter(Some(value_at(0)).filter(|place| !place.is_empty()));
        }
        let starts = text.match_indices(before).map(|(start, _)| start + before.len());
        starts.map(value_at).filter(|place| !place.is_empty()).collect()
    }

    fn find(&self, text: &str, spelling: Spelling<'_>) -> Option<String> {
        let cuts = self.before.char_indices().map(|(cut, _)| cut);
        let cuts = cuts.filter(|cut| *cut > 0 && self.before.len() - cut >= CONTEXT_BYTES_MAX / 4);
        let mut all = [0].into_iter().chain(cuts).map(|cut| self.candidates(text, &self.before[cut..]));
        let candidates = all.find(|candidates| !candidates.is_empty())?;

        // A distant name is needed only to choose between different values. Without it, a link of the menu is still there.
        let has_choice = candidates.iter().any(|other| text[other.clone()] != text[candidates[0].clone()]);
        let Some(label) =
            self.label.as_ref().filter(|label| has_choice || label.distance <= NEIGHBOUR_BYTES_MAX)
        else {
            let outlined = self.outline.matches(text, &candidates).nth(self.outline.position);
            let place = outlined.or(candidates.get(self.position)).or(candidates.last())?;
            return Some(text[place.clone()].to_owned());
        };

        let name = spelling(&label.name);
        let names: Vec<Range<usize>> = occurrences(text, &name).collect();
        let pairs = candidates.iter().flat_map(|place| names.iter().map(move |at| (place, at)));
        let (place, _) = pairs
            .filter(|(place, at)| (at.start < place.start) == label.is_before)
            .filter(|(place, at)| distance(at, place) <= label.distance.max(NEIGHBOUR_BYTES_MAX) * 2)
            .min_by_key(|(place, at)| distance(at, place))?;

        // The slug of another visit is never the right value.
        let value = &text[place.clone()];
        tags(value).all(|tag| name.contains(&value[tag])).then(|| value.to_owned())
    }
}

impl Outline {
    fn matches<'a>(
        &'a self,
        text: &'a str,
        places: &'a [Range<usize>],
    ) -> impl Iterator<Item = &'a Range<usize>> {
        places.iter().filter(|place| outline_before(text, place.start) == self.text)
    }
}

fn outline_before(text: &str, end: usize) -> String {
    text[..end].chars().rev().filter(|char| !char.is_ascii_digit()).take(OUTLINE_CHARS).collect()
}

fn distance(one: &Range<usize>, other: &Range<usize>) -> usize {
    one.start.saturating_sub(other.end).max(other.start.saturating_sub(one.end))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn input(name: &str, value: &str) -> String {
        format!(
            r#"<p><label>Required</label><input type="text" class="wide" name="{name}" size="10" value="{value}"></p>"#
        )
    }

    #[test]
    fn an_id_is_taken_from_the_own_element_of_a_list_however_much_markup_that_has() {
        let markup = "<i></i> ".repeat(300);
        let element =
            |title: &str, id: u32| format!(r#"<h2>{title}</h2>{markup}<a href="/edit/{id}">Edit</a>"#);

        let recorded = element("Bread", 3);
        let start = recorded.find("3\"").unwrap();
        let context = Context::of(&recorded, start..start + 1, &["Bread".to_owned()]);
        let find = |page: String| context.find(&page, &|name| format!("{name}zq00002"));

        // After a clock step, the newest element is no longer the first.
        assert_eq!(find(element("Breadzq00001", 11) + &element("Breadzq00002", 12)).as_deref(), Some("12"));
        assert_eq!(find(element("Breadzq00001", 11) + &element("Breadzq00003", 13)), None);
    }

    #[test]
    fn a_field_is_found_after_the_page_has_gained_others() {
        let recorded = input("owner", "nobody") + &input("nonce", "f00d42");
        let start = recorded.find("f00d42").unwrap();
        let context = Context::of(&recorded, start..start + 6, &[]);

        let later = input("owner", "nobody")
            + &input("parent", "77")
            + &input("nonce", "beef99")
            + &input("due", "5");
        assert_eq!(context.find(&later, &str::to_owned).as_deref(), Some("beef99"));

        // A page whose text has changed still has the value at its recorded position.
        let renamed = input("owner", "nobody") + &input("token", "beef99") + &input("due", "5");
        assert_eq!(context.find(&renamed, &str::to_owned).as_deref(), Some("beef99"));
    }
}
