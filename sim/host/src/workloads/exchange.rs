//! The requests that a drill writes for probes and built-in clients, and where a response has its value.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Deserialize;

use crate::placeholders::{self, Syntax};

/// What stands before and behind a value.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Around {
    before: String,
    behind: String,
    is_base64: bool,
}

impl TryFrom<String> for Around {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_base64 = text.contains("{value:base64}");
        let (before, behind) = text
            .split_once(if is_base64 { "{value:base64}" } else { "{value}" })
            .filter(|(before, _)| !before.is_empty())
            .ok_or("write the pattern around {value} in a response, such as '\"value\":{value}'")?;
        Ok(Self { before: before.to_owned(), behind: behind.to_owned(), is_base64 })
    }
}

impl Around {
    /// The value in an answer.
    pub(crate) fn find(&self, answer: &str) -> Option<u64> {
        let Self { before, behind, is_base64 } = self;
        let is_digit = |char: char| {
            char.is_ascii_digit() || *is_base64 && (char.is_ascii_alphabetic() || "+/=".contains(char))
        };
        let after = answer.split(before.as_str()).skip(1);
        after
            .filter_map(|rest| {
                let (digits, rest) = rest.split_at(rest.len() - rest.trim_start_matches(is_digit).len());
                let digits = if *is_base64 { BASE64_STANDARD.decode(digits).ok()? } else { digits.into() };
                String::from_utf8(digits).ok()?.parse().ok().filter(|_| rest.starts_with(behind.as_str()))
            })
            .next()
    }
}

/// Something that a client sends, and how it speaks.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Exchange {
    /// As the file has it.
    pub(crate) text: String,
    /// None for the first port at which the program listens.
    pub(crate) port: Option<u16>,
    pub(crate) speaks: Speaks,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Speaks {
    Http {
        method: String,
        path: String,
        body: String,
    },
    /// A line, which is answered by a line.
    Lines(String),
    /// A command in the protocol of Redis.
    Redis(Vec<String>),
}

impl TryFrom<String> for Exchange {
    type Error = String;

    fn try_from(whole: String) -> Result<Self, String> {
        Self::parse(whole, &["key", "value", "length"])
    }
}

impl Exchange {
    /// Reads `PUT /keys/{key} {value}`, `GET :8080/health`, `REDIS :6379 SET {key} {value}` or `TCP :11211 get {key}`.
    pub(crate) fn parse(whole: String, known_placeholders: &[&str]) -> Result<Self, String> {
        const EXAMPLES: &str = "write for example \"PUT /keys/{key} {value}\", \"GET :8080/health\" or \"REDIS :6379 GET {key}\"";
        let (method, rest) = whole.split_once(' ').ok_or(EXAMPLES)?;
        let (target, body) = rest.split_once(' ').unwrap_or((rest, ""));
        let (port, path) = match target.strip_prefix(':') {
            Some(target) => {
                let end = target.find('/').unwrap_or(target.len());
                let port = target[..end]
                    .parse()
                    .map_err(|_| format!("{:?} is not a port; {EXAMPLES}", &target[..end]))?;
                (Some(port), &target[end..])
            }
            None => (None, target),
        };
        let text = if port.is_some() && path.is_empty() { body } else { rest };
        let speaks = match method {
            "TCP" => Speaks::Lines(text.to_owned()),
            "REDIS" => {
                let words = shlex::split(text).filter(|words| !words.is_empty());
                Speaks::Redis(words.ok_or("REDIS needs a command, with balanced quotes")?)
            }
            "GET" | "PUT" | "POST" | "DELETE" | "PATCH" | "HEAD" if path.starts_with('/') => {
                Speaks::Http { method: method.to_owned(), path: path.to_owned(), body: body.to_owned() }
            }
            _ => return Err(EXAMPLES.to_owned()),
        };
        placeholders::check(rest, Syntax::Request, known_placeholders)?;
        Ok(Self { text: whole, port, speaks })
    }

    /// The same with its placeholders replaced.
    pub(crate) fn filled(&self, fill: impl Fn(&str) -> String) -> Self {
        let speaks = match &self.speaks {
            Speaks::Http { method, path, body } => {
                Speaks::Http { method: method.clone(), path: fill(path), body: fill(body) }
            }
            Speaks::Lines(line) => Speaks::Lines(fill(line)),
            Speaks::Redis(words) => Speaks::Redis(words.iter().map(|word| fill(word)).collect()),
        };
        Self { text: fill(&self.text), port: self.port, speaks }
    }

    /// What is sent to `host`. The `headers` replace the usual ones of their names.
    pub(crate) fn to_bytes(&self, host: &str, headers: &BTreeMap<String, String>) -> Vec<u8> {
        let text = match &self.speaks {
            Speaks::Lines(line) => format!("{line}\r\n"),
            Speaks::Redis(words) => {
                let word = |word: &String| format!("${}\r\n{word}\r\n", word.len());
                format!("*{}\r\n{}", words.len(), words.iter().map(word).collect::<String>())
            }
            Speaks::Http { method, path, body } => {
                let usual = [
                    ("Host", host.to_owned()),
                    ("Connection", "close".to_owned()),
                    ("Content-Length", body.len().to_string()),
                ];
                let usual = usual
                    .into_iter()
                    .filter(|(name, _)| !headers.keys().any(|own| own.eq_ignore_ascii_case(name)));
                let all = usual.chain(headers.iter().map(|(name, value)| (&**name, value.clone())));
                let lines: String = all.map(|(name, value)| format!("{name}: {value}\r\n")).collect();
                format!("{method} {path} HTTP/1.1\r\n{lines}\r\n{body}")
            }
        };
        text.into_bytes()
    }
}
