//! Everything that the scenario files of a system can say.

use std::io::{self, Write};

use crate::model::file::{Form, Key};
use crate::model::scenario::{BREAKPOINT, top};
use crate::running::drill::Driver;

/// A title, and rows of a word and what it means.
type Section = (String, Vec<(&'static str, &'static str)>);

pub(super) fn list<S: Driver>(out: &mut dyn Write) -> io::Result<()> {
    let words = S::dialect();
    for (title, rows) in tables(top(&words)) {
        section(&title, &rows, out)?;
    }
    section("[config] and [config_for.HOST]", S::settings(), out)?;
    writeln!(out, "\nWhat a step does:\n")?;
    for verb in &words.verbs {
        writeln!(out, "  {}\n      {}", verb.example, verb.doc)?;
    }
    section("Targets, besides host names", &rows(&words.symbols, |row| (row.name, row.doc)), out)?;
    section("Kinds of message, for `only`", &rows(&words.messages, |row| (row.name, row.doc)), out)?;
    section("Events, for `when` and for expectations", &rows(&words.events, |row| (row.name, row.doc)), out)?;
    if words.capabilities.breakpoints {
        section("A breakpoint, for `when`", &rows(BREAKPOINT, |key| (key.name, key.doc)), out)?;
    } else if words.has_machine_calls() {
        let calls = [
            ("message", "It has sent a message. `kind` names a `frame_kind`."),
            ("write", "It has handed a record to its disk, where that is not durable yet."),
            ("answer", "It has answered a client."),
            ("any", "One of those three. For each, `follows` names the input that it has just handled."),
            ("timer", "It has handled its timer."),
        ];
        section("Calls of a node, for `when = { call = … }`", &rows(&calls, |call| *call), out)?;
    }
    section("Facts, for expectations", &rows(&words.facts, |row| (row.name, row.doc)), out)?;
    let invariants: Vec<_> = words.all_invariants().collect();
    section("Invariants", &rows(&invariants, |row| (row.name, row.demands)), out)
}

/// The keys of a file and of each of its tables.
fn tables(top: &'static [Key]) -> Vec<Section> {
    let keys = |keys: &'static [Key]| rows(keys, |key| (key.name, key.doc));
    let table = |key: &'static Key| {
        if let Form::Named(each) = key.kind.form {
            return (format!("[{}.NAME]", key.name), keys(each.keys()));
        }
        let name = if let Form::Tables(_) = key.kind.form {
            format!("[[{}]]", key.name)
        } else {
            format!("[{}]", key.name)
        };
        (name, keys(key.kind.keys()))
    };
    std::iter::once(("Top-level keys".to_owned(), keys(top))).chain(top.iter().map(table)).collect()
}

fn rows<T>(of: &[T], row: impl Fn(&T) -> (&'static str, &'static str)) -> Vec<(&'static str, &'static str)> {
    of.iter().map(row).collect()
}

fn section(title: &str, rows: &[(&str, &str)], out: &mut dyn Write) -> io::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    writeln!(out, "\n{title}:\n")?;
    rows.iter().try_for_each(|(name, doc)| writeln!(out, "  {name:<width$}  {doc}"))
}
