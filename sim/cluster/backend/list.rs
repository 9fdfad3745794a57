//! What `list` shows of our cluster: the words of its scenarios, its oracles and its guards.

use std::io::{self, Write};

use firedrill::backend::Listing;
use firedrill::terminal;
use firedrill::terminal::keys::{
    DETAIL_INDENT, INDENT, write_heading, write_keys, write_rows, write_tables, write_types, write_verb,
};
use firedrill::terminal::style::{ASKED, FAINT, STRONG, paint};
use firedrill::terminal::wrap::hanging;

use crate::oracles::RULES;
use crate::oracles::promises::table;
use crate::sabotage::SABOTAGE;
use crate::scenario::catalog::{
    EXPECT, FACTS, FactName, MESSAGES, SYMBOLS, TOP, VIEW, events, is_former, needs_bytes, verbs as all_verbs,
};

pub(super) const LISTINGS: [Listing; 6] = [
    Listing { name: "verbs", about: "What a step can do, on which engine, and to which nodes", write: verbs },
    Listing {
        name: "facts",
        about: "What an expectation can require, and the events that expectations and `when` can name",
        write: facts,
    },
    Listing {
        name: "keys",
        about: "The tables and keys of scenario files for the built-in cluster",
        write: keys,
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
    for verb in all_verbs() {
        let remark = if needs_bytes(verb) { Some("runs on the full wire") } else { None };
        write_verb(verb, remark, out)?;
    }

    write_heading("A target is a host, a list of hosts, or one of", out)?;
    write_rows(SYMBOLS, INDENT, out)?;

    write_heading("A kind of message, for `only`", out)?;
    write_rows(MESSAGES, INDENT, out)
}

/// The parts of an expectation: when it holds, what holds, and the events.
fn facts(out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "When an expectation must hold:\n")?;
    write_keys(EXPECT, INDENT, out)?;

    write_heading(
        "Facts go next to `by` and `within`, or in a value, as in at_end = { view = [\"a\", \"b\"] }",
        out,
    )?;
    for fact in FACTS {
        // A view may also be a plain list, so its type does not name the keys of its table.
        let keys = if let FactName::View = fact.fact { VIEW } else { fact.kind.keys() };
        example(fact.example, fact.doc, out)?;
        write_keys(keys, DETAIL_INDENT, out)?;
    }

    write_heading("Events, for the fact `event` and for `when` in a step", out)?;
    for event in events().filter(|event| !is_former(event.doc)) {
        example(event.example, event.doc, out)?;
    }
    Ok(())
}

/// Writes a line to copy, and its description below it.
fn example(line: &str, doc: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "  {}", paint(ASKED, line))?;
    writeln!(out, "{}{}", " ".repeat(DETAIL_INDENT), hanging(doc, DETAIL_INDENT, terminal::cells()))
}

fn keys(out: &mut dyn Write) -> io::Result<()> {
    write_tables(TOP, out)?;
    write_types(out)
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
        let fewest_nodes = promise.needs.nodes.start();
        let source = format!("{}; {fewest_nodes} or more nodes; {}", promise.deadline(), promise.source);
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
