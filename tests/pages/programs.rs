//! `docs/reference/programs.md`, generated from the tables that the parser uses.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::collections::BTreeSet;

use firedrill::file::{Form, Key};
use firedrill::scenario::{BREAKPOINT, CLAIM, Dialect, top};
use firedrill::{System as _, Words};
use firedrill_drills::scenario::catalog;
use firedrill_host::{Config, Programs};
use serde_json::Value;

use super::reference::{compare, keys, row, verb};

const PAGE: &str = "docs/reference/programs.md";
const HEAD: &str = "\
# Scenario files for programs

The keys, verbs, events and facts for [stacks of programs](stacks.md). A state machine supports those that need no process, and adds its own.
[Values](scenario.md#values) are written as for the built-in cluster, and keys in **bold** are required.

This page is generated from the code. To regenerate it: `UPDATE_DOCS=1 cargo test --test suite reference`.
";

fn dialect() -> Dialect {
    Words::<Programs>::of_system().dialect().clone()
}

fn glossary<'a>(what: &str, entries: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mut table = format!("| {what} | |\n|---|---|\n");
    entries.for_each(|(name, doc)| row(&mut table, &[&format!("`{name}`"), doc]));
    table
}

/// A section for each table among these keys, and for the tables within it.
fn tables(prefix: &str, among: &[Key], sections: &mut Vec<(String, String)>) {
    for key in among {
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
        sections.push((if is_list { format!("`[[{path}]]`") } else { format!("`[{path}]`") }, keys(inner)));
        tables(&format!("{path}."), inner, sections);
    }
}

fn verbs(words: &Dialect) -> String {
    let mut common = Vec::new();
    let mut own = Vec::new();
    for row in &words.verbs {
        let text = verb(row, false);
        if catalog::verbs().iter().any(|other| verb(other, false) == text) {
            common.push(format!("[`{0}`](scenario.md#{0})", row.name));
        } else {
            own.push(text);
        }
    }
    format!("These work as for the built-in cluster: {}.\n\n{}", common.join(", "), own.join("\n"))
}

#[test]
fn the_reference_of_programs_is_the_one_the_code_makes() {
    let words = dialect();
    let mut sections = vec![("Top-level keys".to_owned(), keys(top(&words)))];
    tables("", top(&words), &mut sections);

    let settings = glossary("key", Programs::config_keys().iter().copied());
    let events = glossary("event", words.events.iter().map(|row| (row.name, row.doc)));
    let facts = glossary("fact", words.facts.iter().map(|row| (row.name, row.doc)));
    let rest = [
        (
            "`[config]`",
            format!(
                "Services, clients, the driver and `[config_for.HOST]` take these keys too.\n\n{settings}"
            ),
        ),
        ("Targets", glossary("word", words.symbols.iter().map(|row| (row.name, row.doc)))),
        ("Verbs", verbs(&words)),
        (
            "Events",
            format!(
                "For `when` in a step, and for `event` in an expectation. `on` names the host.\n\n{events}"
            ),
        ),
        ("Breakpoints", format!("For `when` in a step.\n\n{}", keys(BREAKPOINT))),
        ("Facts", format!("{facts}\nA fact takes a value, or these keys:\n\n{}", keys(CLAIM))),
        ("Invariants", glossary("name", words.all_invariants().map(|row| (row.name, row.demands)))),
    ];
    sections.extend(rest.map(|(heading, text)| (heading.to_owned(), text)));

    let body: String = sections.iter().map(|(heading, text)| format!("\n## {heading}\n\n{text}")).collect();
    compare(PAGE, &format!("{HEAD}{body}"));
}

fn collect_keys(schema: &Value, found: &mut BTreeSet<String>) {
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        if !property["description"].as_str().is_some_and(catalog::is_former) {
            found.insert(name.clone());
        }
    }

    let fields = schema.as_object().into_iter().flat_map(|object| object.values());
    fields.chain(schema.as_array().into_iter().flatten()).for_each(|inner| collect_keys(inner, found));
}

#[test]
fn every_key_that_the_parser_accepts_is_on_a_page() {
    let mut accepted = BTreeSet::new();
    collect_keys(&firedrill::schema::schema_of(&dialect()), &mut accepted);
    collect_keys(&serde_json::from_str(&super::commands::printed(&["schema"])).unwrap(), &mut accepted);

    // serde reads these tables, and lists their keys when it meets an unknown one.
    for table in ["", "health_check.", "read_only_mode.", "shared_volumes.data."] {
        let error = toml::from_str::<Config>(&format!("{table}unknown = 1")).unwrap_err();
        let (_, expected) = error.message().split_once("expected").unwrap_or_else(|| panic!("{error}"));
        accepted.extend(expected.split('`').skip(1).step_by(2).map(str::to_owned));
    }
    assert!(["port", "program", "start_period"].iter().all(|key| accepted.contains(*key)), "{accepted:?}");

    let pages =
        [PAGE, "docs/reference/scenario.md", "docs/cluster/configuration.md"].map(super::read).concat();
    let forms = |key| [format!("`{key}`"), format!(" {key} = "), format!("{key}]`")];
    accepted.retain(|key| !forms(key.clone()).iter().any(|form| pages.contains(form)));
    assert!(
        accepted.is_empty(),
        "no page has these keys: {accepted:?}; run UPDATE_DOCS=1 cargo test --test suite reference, and describe any that remain"
    );
}
