//! Everything that the scenario files of a system can say.

use std::io::{self, Write};

use crate::model::scenario::{BREAKPOINT, CLAIM, top};
use crate::output::terminal::keys::{
    INDENT, write_heading, write_keys, write_rows, write_tables, write_types, write_verb,
};
use crate::running::drill::Driver;

pub(super) fn list<S: Driver>(out: &mut dyn Write) -> io::Result<()> {
    let words = S::dialect();
    write_tables(top(&words), out)?;
    section("[config] and [config_for.HOST]", S::settings(), out)?;

    write_heading("What a step does", out)?;
    for verb in &words.verbs {
        write_verb(verb, None, out)?;
    }
    section("Targets, besides host names", &rows(&words.symbols, |row| (row.name, row.doc)), out)?;
    section("Kinds of message, for `only`", &rows(&words.messages, |row| (row.name, row.doc)), out)?;

    section(
        "Events, for `when` and for expectations; `on` names the host",
        &rows(&words.events, |row| (row.name, row.doc)),
        out,
    )?;
    if words.capabilities.breakpoints {
        write_heading("A breakpoint, for `when`", out)?;
        write_keys(BREAKPOINT, INDENT, out)?;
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
    if !words.facts.is_empty() {
        write_heading("A fact takes a value, or a table of these keys", out)?;
        write_keys(CLAIM, INDENT, out)?;
    }

    let invariants: Vec<_> = words.all_invariants().collect();
    section("Invariants", &rows(&invariants, |row| (row.name, row.demands)), out)?;
    write_types(out)
}

fn rows<T>(of: &[T], row: impl Fn(&T) -> (&'static str, &'static str)) -> Vec<(&'static str, &'static str)> {
    of.iter().map(row).collect()
}

fn section(title: &str, rows: &[(&str, &str)], out: &mut dyn Write) -> io::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    write_heading(title, out)?;
    write_rows(rows, INDENT, out)
}
