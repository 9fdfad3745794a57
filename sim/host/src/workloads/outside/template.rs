//! The text of an answer, with its placeholders.

use super::fields::{Field, Fields};

/// `{request.amount}` is the field `amount` of the request.
const OF_REQUEST: &str = "request.";
/// `{literal:id}` is the text `{id}`.
const ESCAPE: &str = "literal:";

/// What the placeholders stand for that do not come from the request.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fresh {
    /// Counts the answers of the stand-in, from 1.
    pub(super) number: u64,
    /// Differs between stand-ins, so that their ids do.
    pub(super) salt: u64,
    pub(super) unix_seconds: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Json,
    Xml,
    Text,
}

#[derive(Debug, Clone)]
enum Placeholder {
    Id,
    Uuid,
    Number,
    Now,
    Field(String),
}

#[derive(Debug, Clone)]
enum Part {
    Text(String),
    Placeholder {
        placeholder: Placeholder,
        /// Whether it stands inside a JSON string.
        is_in_string: bool,
    },
}

#[derive(Debug, Clone)]
pub(super) struct Template {
    format: Format,
    parts: Vec<Part>,
}

impl Placeholder {
    /// `segments` are the names that the route gives. They come first, since `{id}` is the likeliest of them.
    fn parse(word: &str, segments: &[&str]) -> Result<Self, String> {
        Ok(match (word, word.strip_prefix(OF_REQUEST)) {
            _ if segments.contains(&word) => Self::Field(format!("{{{word}}}")),
            (_, Some(field)) => Self::Field(field.to_owned()),
            ("id", _) => Self::Id,
            ("uuid", _) => Self::Uuid,
            ("number", _) => Self::Number,
            ("now", _) => Self::Now,
            _ => {
                return Err(format!(
                    "{{{word}}} is not a placeholder; write {{{OF_REQUEST}{word}}} for a field of the request, {{id}}, {{uuid}}, \
                     {{number}}, {{now}}, or a name from the route"
                ));
            }
        })
    }

    /// Its text, and whether JSON has that without quotes.
    fn value(&self, Fresh { number, salt, unix_seconds }: Fresh, fields: &Fields) -> Option<(String, bool)> {
        let hash = xxhash_rust::xxh3::xxh3_128_with_seed(&number.to_le_bytes(), salt);
        let hex = format!("{hash:032x}");

        Some(match self {
            Self::Id => (hex[..16].to_owned(), false),
            // Version 4, variant 1: RFC 9562, section 5.4.
            Self::Uuid => (
                format!("{}-{}-4{}-8{}-{}", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..]),
                false,
            ),
            Self::Number => (number.to_string(), true),
            Self::Now => (unix_seconds.to_string(), true),
            Self::Field(name) => {
                let Field { text, is_literal, .. } = fields.get(name)?;
                (text.clone(), *is_literal)
            }
        })
    }
}

/// The word in the braces at the start of a text, if it has the form of a placeholder.
fn word_at(text: &str) -> Option<&str> {
    let (word, _) = text.strip_prefix('{')?.split_once('}')?;
    let is_word = word.chars().all(|char| char.is_ascii_alphanumeric() || "._-:".contains(char));

    if is_word && word.starts_with(|char: char| char.is_ascii_alphabetic()) { Some(word) } else { None }
}

impl Template {
    pub(super) fn literal(text: &str) -> Self {
        Self { format: Format::Text, parts: vec![Part::Text(text.to_owned())] }
    }

    /// A body whose format has to be guessed. One that begins like JSON has to be JSON.
    pub(super) fn of_body(text: &str, segments: &[&str]) -> Result<Self, String> {
        let template = Self::of_any(text, segments)?;

        if template.format == Format::Json {
            let example = template.fill(
                Fresh { number: 1, salt: 0, unix_seconds: 1 },
                &Fields::default(),
                &mut Vec::new(),
            );
            serde_json::from_str::<serde::de::IgnoredAny>(&example).map_err(|error| {
                format!("it is not JSON: {error}; for another format, set the header Content-Type")
            })?;
        }
        Ok(template)
    }

    pub(super) fn of_any(text: &str, segments: &[&str]) -> Result<Self, String> {
        let format = match text.trim_start().chars().next() {
            Some('{' | '[') if word_at(text.trim_start()).is_none() => Format::Json,
            Some('<') => Format::Xml,
            _ => Format::Text,
        };

        let mut parts = Vec::new();
        let mut literal = String::new();
        let mut is_in_string = false;
        let mut is_escaped = false;
        let mut rest = text;

        while let Some(char) = rest.chars().next() {
            let Some(word) = word_at(rest) else {
                is_in_string ^= char == '"' && !is_escaped;
                is_escaped = char == '\\' && !is_escaped;
                literal.push(char);
                rest = &rest[char.len_utf8()..];
                continue;
            };

            if let Some(escaped) = word.strip_prefix(ESCAPE) {
                literal.extend(["{", escaped, "}"]);
            } else {
                parts.push(Part::Text(std::mem::take(&mut literal)));
                let placeholder = Placeholder::parse(word, segments)?;
                parts.push(Part::Placeholder { placeholder, is_in_string });
            }
            rest = &rest[word.len() + "{}".len()..];
        }

        parts.push(Part::Text(literal));
        Ok(Self { format, parts })
    }

    pub(super) const fn media_type(&self) -> &'static str {
        match self.format {
            Format::Json => "application/json",
            Format::Xml => "text/xml",
            Format::Text => "text/plain",
        }
    }

    /// A field that the request lacks is empty or null, and is added to `missing`.
    pub(super) fn fill(&self, fresh: Fresh, fields: &Fields, missing: &mut Vec<String>) -> String {
        let mut filled = String::new();

        for part in &self.parts {
            let (placeholder, is_in_string) = match part {
                Part::Text(text) => {
                    filled += text;
                    continue;
                }
                Part::Placeholder { placeholder, is_in_string } => (placeholder, *is_in_string),
            };

            let value = placeholder.value(fresh, fields);
            if let (None, Placeholder::Field(name)) = (&value, placeholder) {
                missing.push(name.clone());
            }
            filled += &self.escape(value, is_in_string);
        }
        filled
    }

    fn escape(&self, value: Option<(String, bool)>, is_in_string: bool) -> String {
        let quoted = |text: String| serde_json::Value::from(text).to_string();

        match (self.format, value) {
            (Format::Json, None) if !is_in_string => "null".to_owned(),
            (_, None) => String::new(),
            (Format::Json, Some((text, _))) if is_in_string => {
                let quoted = quoted(text);
                quoted[1..quoted.len() - 1].to_owned()
            }
            (Format::Json, Some((text, false))) => quoted(text),
            (Format::Xml, Some((text, _))) => {
                text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
            }
            (Format::Json | Format::Text, Some((text, _))) => text,
        }
    }
}
