//! Cuts a request into parts, each with its decoded text, so that a value can be found and replaced in any encoding.
//!
//! Invariant: the raw texts of the parts add up to the recorded request.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::words::is_number;
use crate::workloads::http::Request;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
/// A path keeps the other characters that it may contain, because some routers do not decode them.
const RESERVED_IN_PATH: &AsciiSet =
    &RESERVED.remove(b':').remove(b'@').remove(b'=').remove(b',').remove(b'+');

/// The starts of the headers that a browser fills in by itself.
const STANDARD_HEADERS: [&str; 11] = [
    "accept",
    "content-",
    "sec-",
    "user-agent",
    "host",
    "origin",
    "referer",
    "cache-control",
    "pragma",
    "dnt",
    "priority",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    Plain,
    Segment,
    Form,
    /// The inside of a string of JSON.
    Json,
    /// `USER:PASSWORD` in Base64.
    Basic,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Punctuation, and whatever else never changes.
    Syntax,
    /// The name of a field, which may be an id.
    Key,
    Segment,
    /// A value in the query or in the body.
    Field,
    Header,
    Cookie,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) raw: String,
    pub(super) text: String,
    pub(super) encoding: Encoding,
    pub(super) role: Role,
    /// The name of its field, header or cookie. A segment of a path has the segment before it.
    pub(super) name: String,
}

/// Where a list of parts belongs in a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Place {
    Target,
    Header(String),
    Body,
}

pub(super) fn percent_encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

pub(super) fn percent_decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

impl Encoding {
    fn decode(self, raw: &str) -> Option<String> {
        match self {
            Self::Plain => Some(raw.to_owned()),
            Self::Segment => Some(percent_decode(raw)),
            Self::Form => Some(percent_decode(&raw.replace('+', " "))),
            Self::Json => serde_json::from_str(&format!("\"{raw}\"")).ok(),
            Self::Basic => String::from_utf8(BASE64_STANDARD.decode(raw).ok()?).ok(),
        }
    }

    pub(super) fn encode(self, text: &str) -> String {
        match self {
            Self::Plain => text.to_owned(),
            Self::Segment => utf8_percent_encode(text, RESERVED_IN_PATH).to_string(),
            Self::Form => percent_encode(text),
            Self::Json => {
                let quoted = serde_json::Value::from(text).to_string();
                quoted[1..quoted.len() - 1].to_owned()
            }
            Self::Basic => BASE64_STANDARD.encode(text),
        }
    }
}

impl Part {
    fn new(raw: &str, encoding: Encoding, role: Role, name: &str) -> Self {
        let (text, encoding) =
            encoding.decode(raw).map_or((raw.to_owned(), Encoding::Plain), |text| (text, encoding));
        Self { raw: raw.to_owned(), text, encoding, role, name: name.to_owned() }
    }

    fn syntax(raw: &str) -> Self {
        Self::new(raw, Encoding::Plain, Role::Syntax, "")
    }
}

/// A body that is not UTF-8 has no parts, and is sent as it is.
pub(super) fn split(request: &Request) -> Vec<(Place, Vec<Part>)> {
    let mut places = vec![(Place::Target, target(&request.target))];
    for (name, value) in &request.headers.0 {
        places.push((Place::Header(name.clone()), header(name, value)));
    }

    if let Ok(text) = std::str::from_utf8(&request.body) {
        let content_type = request.headers.get("content-type").unwrap_or_default();
        places.push((Place::Body, body(text, content_type)));
    }
    places
}

/// The parts of a URL that a header or a field holds, such as a `Referer`. Any other text has none.
pub(super) fn of_url(text: &str) -> Vec<Part> {
    let address = text.split_once("://").map(|(_, address)| address);
    let Some(address) = address.or_else(|| text.starts_with('/').then_some(text)) else { return Vec::new() };

    let (address, fragment) = address.split_once('#').unwrap_or((address, ""));
    let (authority, path) = address.split_at(address.find(['/', '?']).unwrap_or(address.len()));
    let password = authority.rsplit_once('@').and_then(|(user, _)| user.split_once(':'));

    let mut parts = target(path);
    parts.extend(pairs(fragment, "&", Encoding::Form, Role::Field));
    parts.extend(
        password.map(|(_, password)| Part::new(password, Encoding::Segment, Role::Field, "password")),
    );

    // A sign-in page has the URL to return to in its query.
    let values = parts.iter().filter(|part| part.role == Role::Field && part.text.len() < text.len());
    let nested: Vec<Part> = values.flat_map(|part| of_url(&part.text)).collect();
    parts.extend(nested);
    parts
}

/// The named strings inside a text, as in `name: "Ada"` of GraphQL, or in JSON that a parameter holds. Those with escapes are left out.
pub(super) fn quoted(text: &str) -> Vec<Part> {
    let pieces: Vec<&str> = text.split('"').collect();
    let mut parts = Vec::new();

    // Every second piece is inside quotes, up to the first escaped quote.
    let inside =
        (1..pieces.len().saturating_sub(1)).step_by(2).take_while(|index| !pieces[*index].ends_with('\\'));
    for index in inside.filter(|index| !pieces[*index].trim().is_empty() && !pieces[*index].contains('\\')) {
        let Some(before) = pieces[index - 1].trim_end().strip_suffix(':').map(str::trim_end) else {
            continue;
        };
        let key = if before.is_empty() && index > 1 { pieces[index - 2] } else { before };
        let name = key.rsplit(|char: char| !char.is_alphanumeric() && char != '_').next().unwrap_or_default();
        parts.push(Part::new(pieces[index], Encoding::Plain, Role::Field, name));
    }
    parts
}

fn target(target: &str) -> Vec<Part> {
    let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));

    let mut parts = Vec::new();
    let mut previous = "";
    for (position, segment) in path.split('/').enumerate() {
        parts.extend((position > 0).then(|| Part::syntax("/")));

        // Rails and Django put the format behind an id.
        let is_id_with_format = segment.split_once('.').is_some_and(|(id, _)| is_number(id));
        let (segment, format) =
            segment.split_at(segment.find('.').filter(|_| is_id_with_format).unwrap_or(segment.len()));
        parts.extend([Part::new(segment, Encoding::Segment, Role::Segment, previous), Part::syntax(format)]);
        previous = segment;
    }

    if let Some(query) = query.strip_prefix('?') {
        parts.push(Part::syntax("?"));
        parts.extend(pairs(query, "&", Encoding::Form, Role::Field));
    }
    parts
}

fn pairs(text: &str, separator: &str, encoding: Encoding, role: Role) -> Vec<Part> {
    let mut parts = Vec::new();
    for (position, pair) in text.split(separator).enumerate() {
        parts.extend((position > 0).then(|| Part::syntax(separator)));

        let (name, value) = pair.split_at(pair.find('=').map_or(0, |equals| equals + 1));
        let decoded_name = percent_decode(name.trim_end_matches('=').trim());
        parts.extend([Part::syntax(name), Part::new(value, encoding, role, &decoded_name)]);
    }
    parts
}

fn header(name: &str, value: &str) -> Vec<Part> {
    let lower = name.to_ascii_lowercase();

    if lower == "cookie" {
        pairs(value, ";", Encoding::Plain, Role::Cookie)
    } else if STANDARD_HEADERS.iter().any(|start| lower.starts_with(start)) {
        vec![Part::syntax(value)]
    } else if let Some(token) = value.strip_prefix("Basic ") {
        vec![Part::syntax("Basic "), Part::new(token, Encoding::Basic, Role::Header, name)]
    } else {
        vec![Part::new(value, Encoding::Plain, Role::Header, name)]
    }
}

fn body(text: &str, content_type: &str) -> Vec<Part> {
    // `curl -d` calls everything a form.
    let is_json = text.trim_start().starts_with(['{', '['])
        && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();

    if is_json {
        json(text)
    } else if let Some((_, boundary)) = content_type.split_once("boundary=") {
        multipart(text, boundary.trim_matches('"'))
    } else if content_type.contains("x-www-form-urlencoded") && text.contains('=') {
        pairs(text, "&", Encoding::Form, Role::Field)
    } else {
        vec![Part::new(text, Encoding::Plain, Role::Field, "body")]
    }
}

/// The text is valid JSON. A value has the name of the key before it, which in a list of values is that of the list.
fn json(text: &str) -> Vec<Part> {
    let mut parts = Vec::new();
    let mut name = String::new();
    let mut rest = text;

    while let Some(start) = rest.find(|char: char| char == '"' || char == '-' || char.is_ascii_digit()) {
        let (syntax, value) = rest.split_at(start);
        parts.push(Part::syntax(syntax));

        let Some(inside) = value.strip_prefix('"') else {
            let length = value.find(|char: char| !"0123456789+-.eE".contains(char)).unwrap_or(value.len());
            parts.push(Part::new(&value[..length], Encoding::Plain, Role::Field, &name));
            rest = &value[length..];
            continue;
        };

        let mut is_escaped = false;
        let is_end = |byte: u8| {
            let is_end = byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            is_end
        };
        let length = inside.bytes().position(is_end).expect("valid JSON closes its strings");
        rest = &inside[length + 1..];

        let role = if rest.trim_start().starts_with(':') { Role::Key } else { Role::Field };
        let part = Part::new(&inside[..length], Encoding::Json, role, &name);
        if role == Role::Key {
            name.clone_from(&part.text);
        }
        parts.extend([Part::syntax("\""), part, Part::syntax("\"")]);
    }

    parts.push(Part::syntax(rest));
    parts
}

fn multipart(text: &str, boundary: &str) -> Vec<Part> {
    let delimiter = format!("\r\n--{boundary}");

    let mut parts = Vec::new();
    for (position, section) in text.split(&delimiter).enumerate() {
        parts.extend((position > 0).then(|| Part::syntax(&delimiter)));
        let (head, value) = section.split_at(section.find("\r\n\r\n").map_or(section.len(), |end| end + 4));
        let quoted = |key: &str| head.split_once(key).and_then(|(_, rest)| rest.split('"').next());

        match quoted(" filename=\"")
            .filter(|file| !file.is_empty())
            .and_then(|file| head.rsplit_once(file).zip(Some(file)))
        {
            Some(((before, after), file)) => {
                let file = Part::new(file, Encoding::Plain, Role::Field, "filename");
                parts.extend([Part::syntax(before), file, Part::syntax(after)]);
            }
            None => parts.push(Part::syntax(head)),
        }
        parts.push(Part::new(value, Encoding::Plain, Role::Field, quoted(" name=\"").unwrap_or_default()));
    }
    parts
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    fn quoted(text: &str) -> Vec<String> {
        super::quoted(text).into_iter().map(|part| format!("{}={}", part.name, part.text)).collect()
    }

    #[test]
    fn named_strings_are_found_in_graphql_and_in_json() {
        assert_eq!(
            quoted(r#"mutation { add(input:{name:"Ada L", tags: ["x"], pw : "b"}) }"#),
            ["name=Ada L", "pw=b"]
        );
        assert_eq!(quoted(r#"{"title": "One", "n": 1, "text": "a\"b", "after": "c"}"#), ["title=One"]);
        assert_eq!(quoted(r#"unclosed: "text"#), [] as [&str; 0]);
    }

    proptest! {
        #[test]
        fn each_named_string_is_in_its_text(text in r#"[a": \\é]{0,30}"#) {
            for part in super::quoted(&text) {
                let with_quotes = format!("\"{}\"", part.text);
                prop_assert!(text.contains(&with_quotes));
            }
        }
    }
}
