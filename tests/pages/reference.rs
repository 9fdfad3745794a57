//! The pages that are generated from the code:
//! `docs/reference/scenario.md` from the catalog that the scenario reader uses, and `docs/cluster/configuration.md` from the keys that
//! the production reader uses.

use std::fmt::Write as _;
use std::fs;

use firedrill_core::config::{SECTIONS, all_keys_of};
use firedrill_drills::oracles::{RULES, promises_page};
use firedrill_drills::scenario::catalog::{self, FactName, Form, Key, Kind, Verb};

const SCENARIO: &str = "docs/reference/scenario.md";
const CONFIGURATION: &str = "docs/cluster/configuration.md";

const HEAD: &str = "\
# The scenario file

The keys, verbs, facts and events of scenario files for the [built-in cluster](../cluster/drills.md). [Programs](programs.md) have their own
page. `firedrill schema` prints the keys for an editor.

This page is generated from the code. To regenerate it: `UPDATE_DOCS=1 cargo test --test suite reference`.

Keys in **bold** are required.
";

/// The kinds of value that many keys have. The page explains them once.
const COMMON: [Kind; 11] = [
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

fn noun(kind: Kind) -> &'static str {
    kind.noun.strip_prefix("a ").unwrap_or(kind.noun)
}

/// What a value looks like, for a cell.
fn value(kind: Kind) -> String {
    if let Form::Count(least, most) = kind.form {
        return match most {
            0..1_000_000_000_000 => format!("{least} to {most}"),
            _ => format!("{least} or more"),
        };
    }
    if !kind.keys().is_empty() {
        return if matches!(kind.form, Form::Tables(_)) { "list of tables" } else { "table" }.to_owned();
    }
    if COMMON.iter().any(|common| common.wants == kind.wants) {
        return noun(kind).to_owned();
    }
    let words: Vec<_> = kind.words().iter().map(|word| format!("`\"{word}\"`")).collect();
    if words.is_empty() { kind.wants.to_owned() } else { words.join(", ") }
}

/// A table of keys. Texts of the catalog have no line breaks; a bar would end a cell.
pub(super) fn keys(keys: &[Key]) -> String {
    let mut page = "| key | value | |\n|---|---|---|\n".to_owned();
    for key in keys.iter().filter(|key| !catalog::is_former(key.doc)) {
        let name = if key.required { format!("**`{}`**", key.name) } else { format!("`{}`", key.name) };
        // The keys of these tables are the same for every system.
        let value = match key.name {
            "fuzz" | "finding" => format!("[table](programs.md#{})", key.name),
            _ => value(key.kind),
        };
        row(&mut page, &[&name, &value, key.doc]);
    }
    page
}

pub(super) fn row(page: &mut String, cells: &[&str]) {
    let cells: Vec<_> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    writeln!(page, "| {} |", cells.join(" | ")).expect("a string takes everything");
}

pub(super) fn verb(verb: &Verb, needs_bytes: bool) -> String {
    let mut page = format!(
        "### `{}`\n\n{}\n\n```toml\n{}\n```\n\n`{}`",
        verb.name,
        verb.doc,
        verb.example,
        verb.shape()
    );
    let mut notes = Vec::new();
    if let Some(ends) = verb.ends {
        notes.push(format!("`for` {ends}"));
    }
    if needs_bytes {
        notes.push("runs on the full wire".to_owned());
    }
    for note in notes {
        page += &format!(" · {note}");
    }
    page += "\n";
    // The shape has these, and their meaning is the same everywhere.
    let own: Vec<Key> =
        verb.keys.iter().filter(|key| !["target", "from", "to"].contains(&key.name)).copied().collect();
    if verb.keys.len() > 1 && !own.is_empty() {
        page += &format!("\n{}", keys(&own));
    }
    page
}

fn made() -> String {
    let mut parts = vec![HEAD.to_owned()];
    let mut part = |heading: &str, text: String| parts.push(format!("## {heading}\n\n{text}"));
    let mut values = "Numbers are integers.\n\n| value | written as |\n|---|---|\n".to_owned();
    COMMON.iter().for_each(|kind| row(&mut values, &[noun(*kind), kind.wants]));
    part("Values", values);
    part("Top-level keys", keys(catalog::TOP));
    part("`[nodes]`", keys(catalog::NODES));
    part("`[net]`", keys(catalog::NET));
    part(
        "`[[workload]]`",
        keys(catalog::WORKLOAD) + "\nThe keys of `transfer`:\n\n" + &keys(catalog::TRANSFER),
    );
    part("`[[step]]`", "One of the verbs below, and when it fires:\n\n".to_owned() + &keys(catalog::STEP));

    let mut targets =
        "A verb acts on its `target`, or on the traffic from `from` to `to`. Each is a host, a list of \
         hosts, or one of these:\n\n"
            .to_owned();
    targets += "| word | meaning |\n|---|---|\n";
    for (word, doc) in catalog::SYMBOLS {
        row(&mut targets, &[&format!("`{word}`"), doc]);
    }
    part("Targets", targets);
    let mut messages =
        "For `only`: `cut = { from = \"a\", to = \"b\", only = \"vote\" }`.\n\n| kind | |\n|---|---|\n"
            .to_owned();
    for (kind, doc) in catalog::MESSAGES {
        row(&mut messages, &[&format!("`{kind}`"), doc]);
    }
    part("Kinds of message", messages);
    part(
        "Verbs",
        catalog::verbs()
            .iter()
            .map(|row| verb(row, catalog::needs_bytes(row)))
            .collect::<Vec<_>>()
            .join("\n"),
    );

    part("`[[expect]]`", "A fact, and when it holds:\n\n".to_owned() + &keys(catalog::EXPECT));
    let mut facts =
        "Write a fact next to `by` or `within`, or as the value of `always`, `never`, `at_end` or \
         `sometimes`: `at_end = { view = [\"a\", \"b\"] }`.\n"
            .to_owned();
    let mut shown: Vec<(String, &str)> = Vec::new();
    for fact in catalog::FACTS {
        facts += &format!("\n### `{}`\n\n{}\n\n```toml\n{}\n```\n", fact.name, fact.doc, fact.example);
        let own = if let FactName::View = fact.fact { catalog::VIEW } else { fact.kind.keys() };
        let table = keys(own);
        if let Some((_, first)) = shown.iter().find(|(shown, _)| *shown == table) {
            facts += &format!("\nIt has the keys of [`{first}`](#{first}).\n");
        } else if !own.is_empty() {
            facts += &format!("\n{table}");
            shown.push((table, fact.name));
        }
    }
    part("Facts", facts);
    let mut events = "For the fact `event`, and for `when` in a step.\n\n| event | |\n|---|---|\n".to_owned();
    for event in catalog::events().filter(|event| !catalog::is_former(event.doc)) {
        row(&mut events, &[&format!("`{}`", event.example), event.doc]);
    }
    part("Events", events);

    part("`[liveness]`", keys(catalog::LIVENESS));
    let mut oracles = keys(catalog::ORACLES) + "\n| oracle | what must hold |\n|---|---|\n";
    for rule in RULES {
        row(&mut oracles, &[&format!("`{}`", rule.name), rule.invariant]);
    }
    part("`[oracles]`", oracles);

    let config = "[The settings of a node](../cluster/configuration.md), with the same checks, but without `[server]` and `[store]`. Write\n\
                  `[config.cluster]` for every node, and `[config_for.b.cluster]` for b only. The drill supplies `enabled`, `secret`, addresses\n\
                  and seeds, and a node's id is its host's name. Use the verb `takeover` instead of `takeover_after_ms`.\n";
    part("`[config]`", config.to_owned());
    parts.join("\n")
}

const CONFIGURATION_HEAD: &str = "\
# Every setting

For `firedrilld`, and for a node inside your own service. `firedrilld --keys` explains how to choose each value, and names the
environment variable that overrides it. The last column says what happens if nodes of one cluster have different values,
permanently or while a new one is rolled out.

This page is generated from the code. To regenerate it: `UPDATE_DOCS=1 cargo test --test suite reference`.
";

fn configuration() -> String {
    let mut page = CONFIGURATION_HEAD.to_owned();
    for (section, about) in SECTIONS {
        page += &format!(
            "\n## `[{section}]`\n\n{about}\n\n| key | default | rule | where nodes differ |\n|---|---|---|---|\n"
        );
        for key in all_keys_of(section) {
            let default = key.default.map_or_else(String::new, |default| format!("`{default}`"));
            row(&mut page, &[&format!("`{}`", key.name), &default, key.rule, key.differing.text()]);
        }
    }
    page
}

#[test]
fn the_reference_of_the_configuration_is_the_one_the_code_makes() {
    compare(CONFIGURATION, &configuration());
}

#[test]
fn the_reference_of_the_promises_is_the_one_the_code_makes() {
    compare("docs/cluster/promises.md", &promises_page());
}

#[test]
fn the_reference_of_the_scenario_file_is_the_one_the_code_makes() {
    compare(SCENARIO, &made());
}

#[track_caller]
pub(super) fn compare(page: &str, made: &str) {
    let path = super::root().join(page);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(&path, made).expect("the page can be written");
    }
    let there = fs::read_to_string(&path).unwrap_or_default();
    let differs = made.lines().zip(there.lines()).find(|(made, there)| made != there);
    assert!(
        there == made,
        "{page} is out of date, first here: {differs:?}\nUPDATE_DOCS=1 cargo test --test suite reference"
    );
}
