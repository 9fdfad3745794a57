//! The keys and verbs of scenario files, as `list` prints them for every back end.
//!
//! This is the complete reference: each key has its type, whether it is required, and its description, which includes the default.
//! The manual repeats only the keys that people commonly write.

use std::io::{self, Write};

use super::cells;
use super::style::{ASKED, FAINT, STRONG, paint};
use super::wrap::{hanging, padded, width};
use crate::model::file::{Form, Key, Kind};
use crate::model::scenario::Verb;

/// The types that many keys have. Keys name them, and [`write_types`] explains them once.
const COMMON_TYPES: [Kind; 11] = [
    Kind::TEXT,
    Kind::ID,
    Kind::DURATION,
    Kind::OFFSET,
    Kind::LATENCY,
    Kind::SHARE,
    Kind::HOSTS,
    Kind::TARGET,
    Kind::MESSAGES,
    Kind::MOMENT,
    Kind::FACT,
];

/// A maximum from here on only reflects the size of an integer, and is not shown.
const UNBOUNDED: u64 = 1_000_000_000_000;

/// The indentation of the names in a section.
pub const INDENT: usize = 2;

/// The indentation of the details below a verb or a fact.
pub const DETAIL_INDENT: usize = 6;

/// A table of a scenario file.
#[derive(Debug)]
pub struct Table {
    /// Its header in TOML, such as `[service.NAME]` or `[[visit.carry]]`.
    pub header: String,
    /// The keys that it takes.
    pub keys: &'static [Key],
}

/// The tables among these top-level keys, each followed by the tables within it.
pub fn tables(top: &[Key]) -> Vec<Table> {
    let mut found = Vec::new();
    collect_tables("", top, &mut found);
    found
}

fn collect_tables(prefix: &str, keys: &[Key], found: &mut Vec<Table>) {
    for key in keys {
        let mut path = format!("{prefix}{}", key.name);
        let mut inner = key.kind.keys();
        if let Form::Named(each) = key.kind.form {
            path += ".NAME";
            inner = each.keys();
        }
        if inner.is_empty() {
            continue;
        }

        let is_list = matches!(key.kind.form, Form::Tables(_));
        let header = if is_list { format!("[[{path}]]") } else { format!("[{path}]") };
        found.push(Table { header, keys: inner });
        collect_tables(&format!("{path}."), inner, found);
    }
}

/// The type of a key in a few words, such as `duration`, `1 to 512` or `"read" or "write"`.
pub fn type_name(kind: Kind) -> String {
    if let Form::Count(least, most) = kind.form {
        return if most < UNBOUNDED { format!("{least} to {most}") } else { format!("{least} or more") };
    }
    if let Some((last, others @ [_, ..])) = kind.words().split_last() {
        return format!("\"{}\" or \"{last}\"", others.join("\", \""));
    }

    let is_common = COMMON_TYPES.iter().any(|common| common.wants == kind.wants);
    let is_clear_by_name = !kind.keys().is_empty() || matches!(kind.form, Form::Texts | Form::Config);
    let name = if is_common || is_clear_by_name { kind.noun } else { kind.wants };
    name.strip_prefix("a ").unwrap_or(name).to_owned()
}

/// Writes the keys of a file and of all its tables.
pub fn write_tables(top: &[Key], out: &mut dyn Write) -> io::Result<()> {
    write_heading("Top-level keys", out)?;
    write_keys(top, INDENT, out)?;

    for Table { header, keys } in tables(top) {
        write_heading(&header, out)?;
        write_keys(keys, INDENT, out)?;
    }
    Ok(())
}

/// Writes how the values of the common types are written.
pub fn write_types(out: &mut dyn Write) -> io::Result<()> {
    let names = COMMON_TYPES.map(type_name);
    let rows: Vec<_> =
        names.iter().zip(COMMON_TYPES).map(|(name, kind)| (name.as_str(), kind.wants)).collect();

    write_heading("Types", out)?;
    write_rows(&rows, INDENT, out)
}

/// Writes a verb with its example, its syntax and its keys. `remark` is what the back end has to add.
pub fn write_verb(verb: &Verb, remark: Option<&str>, out: &mut dyn Write) -> io::Result<()> {
    let gap = " ".repeat(DETAIL_INDENT);
    let wrapped = |text: &str| hanging(text, DETAIL_INDENT, cells());

    let mut notes = vec![verb.shape()];
    notes.extend(verb.ends.map(|ends| format!("`for` {ends}")));
    notes.extend(remark.map(str::to_owned));

    writeln!(out, "  {}", paint(ASKED, verb.example))?;
    writeln!(out, "{gap}{}", wrapped(verb.doc))?;
    writeln!(out, "{gap}{}", paint(FAINT, wrapped(&notes.join(" · "))))?;

    // The syntax already shows a verb's only value, and the hosts mean the same in every verb.
    if verb.keys.len() == 1 {
        return Ok(());
    }
    let is_own = |key: &&Key| !["target", "from", "to"].contains(&key.name);
    let own: Vec<Key> = verb.keys.iter().filter(is_own).copied().collect();
    write_keys(&own, DETAIL_INDENT, out)
}

/// Writes each key with its type and its description.
pub fn write_keys(keys: &[Key], indent: usize, out: &mut dyn Write) -> io::Result<()> {
    let describe = |key: &Key| {
        let required = if key.required { "; required" } else { "" };
        format!("({}{required}) {}", type_name(key.kind), key.doc)
    };
    let descriptions: Vec<String> = keys.iter().map(describe).collect();
    let rows: Vec<_> = keys.iter().zip(&descriptions).map(|(key, text)| (key.name, text.as_str())).collect();
    write_rows(&rows, indent, out)
}

/// Writes the heading of a section, between blank lines.
pub fn write_heading(heading: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "\n{heading}:\n")
}

/// Writes names and their descriptions in two columns.
pub fn write_rows(rows: &[(&str, &str)], indent: usize, out: &mut dyn Write) -> io::Result<()> {
    let name_cells = rows.iter().map(|(name, _)| width(name)).max().unwrap_or(0);
    let gap = " ".repeat(indent);

    for (name, description) in rows {
        let name = paint(STRONG, padded(name, name_cells));
        writeln!(out, "{gap}{name}  {}", hanging(description, indent + name_cells + 2, cells()))?;
    }
    Ok(())
}
