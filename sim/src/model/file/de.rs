//! Tables of a scenario as serde reads them: what is wrong knows where it stands.

use std::fmt;

use serde::de::value::StringDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, IntoDeserializer, MapAccess, SeqAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::document::{Entry, Node, Table, Value};
use super::report::Problems;
use super::span::Span;

/// Reads a table into a type of the caller's. What is wrong becomes a problem at its place.
pub fn configured<T: DeserializeOwned>(table: &Table, problems: &mut Problems) -> Option<T> {
    match T::deserialize(Reader::of(&Value::Table(table.clone()))) {
        Ok(value) => Some(value),
        Err(Wrong { why, at }) => {
            let what = format!("the configuration cannot be read: {why}");
            let problem = problems.add(at.unwrap_or(table.span), what, "here");
            let unknown = why.strip_prefix("unknown field `").and_then(|rest| rest.split('`').next());
            if let Some(help) = unknown.and_then(super::misplaced) {
                problem.help(help);
            }
            None
        }
    }
}

/// Why a value was refused, and where it stands.
#[derive(Debug)]
struct Wrong {
    why: String,
    at: Option<Span>,
}

impl Wrong {
    /// The innermost place counts.
    fn at(self, span: Span) -> Self {
        Self { at: self.at.or(Some(span)), ..self }
    }
}

impl fmt::Display for Wrong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.why)
    }
}

impl std::error::Error for Wrong {}

impl de::Error for Wrong {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self { why: why.to_string(), at: None }
    }
}

struct Reader<'t> {
    value: &'t Value,
    /// The key that it stands under.
    under: Option<&'t Entry>,
}

impl<'t> Reader<'t> {
    const fn of(value: &'t Value) -> Self {
        Self { value, under: None }
    }
}

impl<'de> de::Deserializer<'de> for Reader<'_> {
    type Error = Wrong;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Wrong> {
        match self.value {
            Value::Text(text) => visitor.visit_str(text),
            Value::Int(number) => match number.map(i64::try_from) {
                Some(Ok(number)) => visitor.visit_i64(number),
                _ => Err(de::Error::custom("the number is too large")),
            },
            Value::Float(text) => {
                let number = text.replace('_', "").parse::<f64>();
                number.map_err(de::Error::custom).and_then(|number| visitor.visit_f64(number))
            }
            Value::Bool(truth) => visitor.visit_bool(*truth),
            Value::Date => Err(de::Error::custom("a date is not allowed here; write it in quotes")),
            Value::List(items) => visitor.visit_seq(Items(items.iter())),
            Value::Table(table) => visitor.visit_map(Entries { left: table.entries.iter(), value: None }),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Wrong> {
        visitor.visit_some(self)
    }

    /// A system that takes no configuration: the table has to be empty.
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Wrong> {
        let Value::Table(table) = self.value else { return self.deserialize_any(visitor) };
        match table.entries.first() {
            None => visitor.visit_unit(),
            Some(entry) => {
                let why = format!("this system takes no configuration, so there is no `{}`", entry.key);
                Err(Wrong { why, at: Some(entry.key_span) })
            }
        }
    }

    /// Serde passes over keys that a type does not have, unless it is told not to. A misspelt key would change nothing then.
    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Wrong> {
        let Some(entry) = self.under else { return self.deserialize_any(visitor) };
        Err(Wrong { why: format!("there is no setting `{}`", entry.key), at: Some(entry.key_span) })
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Wrong> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Wrong> {
        let Value::Text(word) = self.value else {
            return Err(de::Error::custom(format!("expected a word, not {}", self.value.what())));
        };
        visitor.visit_enum(word.clone().into_deserializer())
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit_struct seq tuple
        tuple_struct map struct identifier
    }
}

struct Items<'t>(std::slice::Iter<'t, Node>);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Wrong;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Wrong> {
        let read =
            |item: &Node| seed.deserialize(Reader::of(&item.value)).map_err(|wrong| wrong.at(item.span));
        self.0.next().map(read).transpose()
    }
}

struct Entries<'t> {
    left: std::slice::Iter<'t, Entry>,
    value: Option<&'t Entry>,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Wrong;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Wrong> {
        let Some(entry) = self.left.next() else { return Ok(None) };
        self.value = Some(entry);
        let key: StringDeserializer<Wrong> = entry.key.clone().into_deserializer();
        seed.deserialize(key).map(Some).map_err(|wrong| wrong.at(entry.key_span))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Wrong> {
        let Some(entry) = self.value.take() else { return Err(de::Error::custom("no value")) };
        let reader = Reader { value: &entry.node.value, under: Some(entry) };
        seed.deserialize(reader).map_err(|wrong| wrong.at(entry.node.span))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::file::SourceFile;

    /// As most people write one: serde passes over what it does not know.
    #[derive(Debug, Default, PartialEq, serde::Deserialize)]
    #[serde(default)]
    struct Config {
        mode: String,
        size: u64,
    }

    #[test]
    fn a_setting_that_nothing_reads_is_a_mistake() {
        let read = |key: &str| {
            let entry = |key: &str, value| Entry {
                key: key.to_owned(),
                key_span: Span::default(),
                node: Node { value, span: Span::default() },
            };
            let entries = vec![entry(key, Value::Text("fast".to_owned()))];
            let mut problems = Problems::default();
            let config = configured::<Config>(&Table { entries, ..Table::default() }, &mut problems);
            let files = [SourceFile { path: "x.toml".to_owned(), text: "".into() }];
            problems.finish(&files, config).map_err(|report| report.problems()[0].to_string())
        };
        assert_eq!(read("mode"), Ok(Config { mode: "fast".to_owned(), size: 0 }));
        let refused = read("moed").expect_err("there is no such setting");
        assert!(refused.contains("there is no setting `moed`"), "{refused}");
    }
}
