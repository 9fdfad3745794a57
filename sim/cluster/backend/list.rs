//! What `list` shows of our cluster: the words of its scenarios, its oracles and its guards.

use std::io::{self, Write};

use firedrill::backend::Listing;
use firedrill::terminal;
use firedrill::terminal::style::{ASKED, FAINT, STRONG, paint};
use firedrill::terminal::wrap::{hanging, padded, width};

use crate::oracles::RULES;
use crate::oracles::promises::table;
use crate::sabotage::SABOTAGE;
use crate::scenario::catalog::{
    EXPECT, FACTS, Key, MESSAGES, SYMBOLS, events, needs_bytes, verbs as all_verbs,
};

pub(super) const LISTINGS: [Listing; 5] = [
    Listing { name: "verbs", about: "What a step can do, on which engine, and to which nodes", write: verbs },
    Listing {
        name: "facts",
        about: "What an expectation can require, and the events that expectations and `when` can name",
        write: facts,
    },
    Listing {
        name: "oracles",
        about: "The invariants that are checked, each with its source",
        write: oracles,
    },
    Listing {
        name: "promises",
        about: "What the cluster promises, each with its deadline and its source",
        write: promises,
    },
    Listing {
        name: "sabotages",
        about: "The safety rules that `--sabotage` can disable, each with a drill and the invariants that \
                detect its absence",
        write: sabotages,
    },
];

fn verbs(out: &mut dyn Write) -> io::Result<()> {
    let cells = terminal::cells();
    let name_cells = all_verbs().iter().map(|verb| width(verb.name)).max().unwrap_or(0);
    let indent = 2 + name_cells + 2;
    for verb in all_verbs() {
        let name = padded(verb.name, name_cells);
        writeln!(out, "  {}  {}", paint(STRONG, name), hanging(verb.doc, indent, cells))?;
        let gap = " ".repeat(indent);
        let example = hanging(verb.example, indent, cells);
        writeln!(out, "{gap}{}", paint(ASKED, example))?;
        let mut notes = Vec::new();
        if let Some(ends) = verb.ends {
            notes.push(format!("`for` {ends}"));
        }
        if needs_bytes(verb) {
            notes.push("runs on the full wire".to_owned());
        }
        if !notes.is_empty() {
            writeln!(out, "{gap}{}", paint(FAINT, notes.join(" · ")))?;
        }
    }
    writeln!(out, "\nA target is a host, a list of hosts, or one of:")?;
    words(SYMBOLS.iter().map(|&(name, doc)| Word { name, doc, ..Word::default() }), out)?;
    writeln!(out, "\nA kind of message, for `only`:")?;
    words(MESSAGES.iter().map(|&(name, doc)| Word { name, doc, ..Word::default() }), out)?;
    Ok(())
}

/// The parts of an expectation: when it holds, what holds, and the events.
fn facts(out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "When an expectation must hold:")?;
    words(EXPECT.iter().map(|&Key { name, doc, .. }| Word { name, doc, ..Word::default() }), out)?;
    writeln!(out, "\nFacts go next to `by` and `within`, or in the value of a key such as `at_end`:")?;
    writeln!(out, "  {}\n", paint(ASKED, "at_end = { view = [\"a\", \"b\"] }"))?;
    let facts = FACTS.iter().map(|fact| {
        let keys = fact.kind.keys();
        Word { name: fact.name, doc: fact.doc, example: fact.example, keys }
    });
    words(facts, out)?;
    writeln!(out, "\nEvents, for the fact `event` and for `when` in a step:")?;
    let events = events().filter(|event| !crate::scenario::catalog::is_former(event.doc)).map(|event| Word {
        name: event.name,
        doc: event.doc,
        example: event.example,
        ..Word::default()
    });
    words(events, out)?;
    Ok(())
}

/// A word of the scenario language, as it is listed.
#[derive(Debug, Default)]
struct Word {
    name: &'static str,
    doc: &'static str,
    /// An example to copy, if there is one.
    example: &'static str,
    /// The keys of its table, if it is one.
    keys: &'static [Key],
}

/// Words in two columns, with details below each.
fn words(words: impl Iterator<Item = Word>, out: &mut dyn Write) -> io::Result<()> {
    let words: Vec<Word> = words.collect();
    let cells = terminal::cells();
    let name_cells = words.iter().map(|word| width(word.name)).max().unwrap_or(0);
    let indent = 2 + name_cells + 2;
    let gap = " ".repeat(indent);
    for Word { name, doc, example, keys } in words {
        let name = padded(name, name_cells);
        writeln!(out, "  {}  {}", paint(STRONG, name), hanging(doc, indent, cells))?;
        if !example.is_empty() {
            writeln!(out, "{gap}{}", paint(ASKED, hanging(example, indent, cells)))?;
        }
        if !keys.is_empty() {
            let keys: Vec<_> = keys.iter().map(|key| key.name).collect();
            writeln!(out, "{gap}{}", paint(FAINT, format!("keys: {}", keys.join(", "))))?;
        }
    }
    Ok(())
}

fn oracles(out: &mut dyn Write) -> io::Result<()> {
    let cells = terminal::cells();
    for oracle in RULES {
        writeln!(out, "  {}", paint(STRONG, oracle.name))?;
        writeln!(out, "    {}", hanging(oracle.invariant, 4, cells))?;
        let when = if oracle.liveness { "at the end" } else { "after every event" };
        let source = format!("{when}; {}", oracle.source);
        writeln!(out, "    {}", paint(FAINT, hanging(&source, 4, cells)))?;
    }
    Ok(())
}

fn promises(out: &mut dyn Write) -> io::Result<()> {
    let cells = terminal::cells();
    for promise in table::promises() {
        writeln!(out, "  {}", paint(STRONG, promise.name))?;
        writeln!(out, "    {}", hanging(promise.claim, 4, cells))?;
        let source = format!("{}; {}", promise.deadline(), promise.source);
        writeln!(out, "    {}", paint(FAINT, hanging(&source, 4, cells)))?;
    }
    writeln!(
        out,
        "\ndocs/cluster/promises.md explains the symbols, and `firedrill fuzz --profile promises` checks all of these."
    )
}

fn sabotages(out: &mut dyn Write) -> io::Result<()> {
    let cells = terminal::cells();
    writeln!(out, "What a cluster does when `--sabotage NAME` turns off that guard of the protocol:")?;
    for row in SABOTAGE {
        writeln!(out, "  {}", paint(STRONG, row.guard))?;
        writeln!(out, "    {}", hanging(row.without, 4, cells))?;
        let mut tell = |text: &str| writeln!(out, "    {}", paint(FAINT, hanging(text, 4, cells)));
        let on = row.shown.map_or_else(String::new, |shown| {
            let wire = if shown.on_bytes { " --wire full" } else { "" };
            format!("{}{wire}: ", shown.scenario)
        });
        tell(&format!("shown by {on}{}", row.drill))?;
        tell(&match row.uncaught {
            Some(why) => format!("noticed by no oracle: {why}"),
            None => format!("noticed by {}", row.caught_by.join(", ")),
        })?;
    }
    Ok(())
}
