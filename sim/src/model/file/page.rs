//! A page of TOML as a person sets it: sections a blank line apart, values on one line where they fit.

use std::fmt::Write as _;
use std::time::Duration;

use super::document::{Table, Value};
use super::written as values;

/// Columns a line may take before a list is broken.
const COLUMNS_MAX: usize = 100;
/// How far the items of a broken list stand in.
const INDENT: &str = "    ";

/// A value to be set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Written {
    /// As it stands: a number, `true`, a quoted text.
    Atom(String),
    /// `[…]`; broken over several lines when it is long.
    List(Vec<Self>),
    /// `{ … }`; never broken, TOML does not allow it.
    Table(Vec<(String, Self)>),
}

impl Written {
    /// A text, quoted.
    pub fn text(text: &str) -> Self {
        Self::Atom(toml::Value::from(text).to_string())
    }

    /// A whole number.
    pub fn number(number: u64) -> Self {
        Self::Atom(number.to_string())
    }

    /// A list of texts.
    pub fn texts<'t>(texts: impl IntoIterator<Item = &'t str>) -> Self {
        Self::List(texts.into_iter().map(Self::text).collect())
    }

    /// A table with bare keys.
    pub fn table(entries: impl IntoIterator<Item = (&'static str, Self)>) -> Self {
        Self::Table(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    /// A duration, quoted.
    pub fn duration(duration: Duration) -> Self {
        Self::text(&values::duration(duration))
    }

    /// A clock offset in microseconds, quoted.
    pub fn offset(us: i64) -> Self {
        Self::text(&values::offset(us))
    }

    /// A range of latencies, quoted.
    pub fn latency(low: Duration, high: Duration) -> Self {
        Self::text(&values::latency(low, high))
    }

    /// A stretch of the run, quoted.
    pub fn stretch(low: Duration, high: Duration) -> Self {
        Self::text(&values::stretch(low, high))
    }

    /// Parts per million as a percentage, quoted.
    pub fn share(ppm: u32) -> Self {
        Self::text(&values::share(ppm))
    }

    /// Parts per million as a clock rate, quoted.
    pub fn rate(ppm: u32) -> Self {
        Self::text(&values::rate(ppm))
    }

    /// Bytes a second, quoted.
    pub fn bandwidth(bytes: u64) -> Self {
        Self::text(&values::bandwidth(bytes))
    }

    /// A value as it was read.
    pub fn of(value: &Value) -> Self {
        match value {
            Value::Text(text) => Self::text(text),
            Value::Int(number) => Self::Atom(number.unwrap_or_default().to_string()),
            Value::Float(text) => Self::Atom(text.clone()),
            Value::Bool(truth) => Self::Atom(truth.to_string()),
            // No configuration that serde reads from here holds one.
            Value::Date => Self::text(""),
            Value::List(items) => Self::List(items.iter().map(|item| Self::of(&item.value)).collect()),
            Value::Table(table) => Self::of_table(table),
        }
    }

    /// A table as it was read.
    pub fn of_table(table: &Table) -> Self {
        Self::Table(
            table.entries.iter().map(|entry| (bare(&entry.key), Self::of(&entry.node.value))).collect(),
        )
    }

    /// On one line.
    pub fn flat(&self) -> String {
        let joined = |parts: Vec<String>| parts.join(", ");
        match self {
            Self::Atom(text) => text.clone(),
            Self::List(items) => format!("[{}]", joined(items.iter().map(Self::flat).collect())),
            Self::Table(entries) => {
                let entry = |(key, value): &(String, Self)| format!("{key} = {}", value.flat());
                format!("{{ {} }}", joined(entries.iter().map(entry).collect()))
            }
        }
    }

    /// A list that is too long for a line, one line for each item that is a list or table, else as many to a
    /// line as fit.
    fn broken(items: &[Self]) -> String {
        let mut text = "[\n".to_owned();
        let mut line = String::new();
        for item in items {
            let flat = item.flat();
            let full = !matches!(item, Self::Atom(_)) || line.len() + flat.len() + 2 > COLUMNS_MAX;
            if full && !line.is_empty() {
                let _ = writeln!(text, "{line}");
                line.clear();
            }
            let before = if line.is_empty() { INDENT } else { " " };
            let _ = write!(line, "{before}{flat},");
        }
        let _ = write!(text, "{line}\n]");
        text
    }
}

/// The page so far.
#[derive(Debug, Default)]
pub struct Page(String);

impl Page {
    /// Lines before everything else, each behind `# `.
    pub fn comment(&mut self, comment: &str) {
        for line in comment.lines() {
            // A comment ends at the first control character, so none gets in.
            let line: String = line.chars().filter(|c| !c.is_control()).collect();
            let _ = writeln!(self.0, "{}", format!("# {line}").trim_end());
        }
    }

    /// A new section under this header, brackets included.
    pub fn section(&mut self, header: &str) {
        let _ = writeln!(self.0, "\n{header}");
    }

    /// A key and its value.
    pub fn entry(&mut self, key: &str, value: &Written) {
        let flat = value.flat();
        let fits = key.len() + 3 + flat.chars().count() <= COLUMNS_MAX;
        match value {
            Written::List(items) if !fits => {
                let _ = writeln!(self.0, "{key} = {}", Written::broken(items));
            }
            Written::Atom(_) | Written::List(_) | Written::Table(_) => {
                let _ = writeln!(self.0, "{key} = {flat}");
            }
        }
    }

    /// The whole page.
    pub fn finish(self) -> String {
        self.0
    }
}

/// A key, in quotes where it is no bare word.
pub fn bare(name: &str) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if !name.is_empty() && name.chars().all(is_bare) { name.to_owned() } else { Written::text(name).flat() }
}
