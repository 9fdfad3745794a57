//! From the merged tables to a checked scenario.

use std::collections::BTreeMap;
use std::time::Duration;

use super::clients::{CLIENTS, clients};
use super::demands::{Demands, FAILS, check_invariant};
use super::expects::{EXPECT, expects};
use super::hosts::{NODES, hosts};
use super::model::{Host, Scenario};
use super::net::{NET, net};
use super::scope::Scope;
use super::stack;
use super::steps::{STEP, Steps, ids, steps};
use super::tuning::{TUNED_FUZZ, Tuning};
use super::words::{NO_PANIC, TIME_GOES_ON, Vocabulary, is_for_programs};
use crate::file::{
    Fields, Files, Form, Key, Kind, Problems, Table, Value, entry_table, key, need, suggestion, text,
};

/// The top of a scenario file.
pub const TOP: &[Key] = &[
    need("name", Kind::ID, "Short name of the scenario, unique in its folder."),
    need("about", Kind::TEXT, "The story in a sentence or two: what happens, and what must come of it."),
    key("seed", Kind::count(0, u64::MAX), "The seed to use unless the command names one; 1 when absent."),
    need("time_limit", Kind::DURATION, "When faults are over and the cluster has to recover."),
    key("include", Kind::TEXTS, "Files to lay under this one, by paths relative to it."),
    need("nodes", Kind::table(NODES), "The hosts of the run."),
    key("config", Kind::CONFIG, "How every node is configured."),
    key(
        "config_for",
        Kind::new(Form::Named(&Kind::CONFIG), "a table", "hosts and tables"),
        "Configuration of single hosts, which overrides `config` key by key.",
    ),
    key("net", Kind::table(NET), "The network when no fault acts on it."),
    key("clients", Kind::table(CLIENTS), "The workload: how many clients, how often, and what share reads."),
    key("step", Kind::tables(STEP), "The drill: one verb at one moment."),
    key("expect", Kind::tables(EXPECT), "What must hold, and when."),
    key("oracles", Kind::table(ORACLES), "Invariants this scenario has to break."),
    key("liveness", Kind::table(LIVENESS), "How the run ends."),
    FAILS,
    TUNED_FUZZ,
];

/// `[oracles]`.
const ORACLES: &[Key] = &[key(
    "off",
    Kind::new(Form::Named(&Kind::TEXT), "a table", "names of invariants and reasons"),
    "Invariants to turn off, each with the reason why this scenario must break it.",
)];

/// `[liveness]`.
const LIVENESS: &[Key] = &[key(
    "settle_within",
    Kind::DURATION,
    "How long the cluster may take to recover [default: the system's own limit].",
)];

/// The seed of a scenario that names none.
pub(super) const SEED_DEFAULT: u64 = 1;

/// The top of a file with these words.
pub(crate) fn top(words: &Vocabulary) -> &'static [Key] {
    if is_for_programs(words) { &stack::TOP_OF_PROGRAMS } else { TOP }
}

/// Reads and checks everything.
pub(super) fn scenario(files: &Files, words: &Vocabulary, problems: &mut Problems) -> Option<Scenario> {
    let merged = files.merge(&files.documents());
    let top = Fields::open(&merged, top(words), "a scenario", merged.span, problems);
    let name = top.id("name", problems);
    let about = top.text("about", problems);
    let seed = top.count("seed", problems).unwrap_or(SEED_DEFAULT);
    let time_limit = top.period("time_limit", problems);
    let sections = stack::sections(&merged).filter(|_| is_for_programs(words));
    let mut stack = sections.as_ref().map(|sections| stack::read(sections, problems)).unwrap_or_default();
    let (mut hosts, later) = hosts(&top, words, problems);
    if let Some(nodes) = top.entry("nodes").filter(|_| !stack.hosts.is_empty()) {
        problems
            .add(nodes.key_span, "[nodes] and the services both say which hosts there are", "one too many")
            .help("leave out [nodes]; a service has `replicas`");
    } else if is_for_programs(words) && sections.is_none() && top.entry("nodes").is_none() {
        problems
            .add(merged.span, "a scenario needs `nodes`", "`nodes` is missing")
            .help("write [nodes] with count = 3, or a [service.NAME] for each part of a stack");
    }
    hosts.splice(
        ..0,
        stack.hosts.iter().map(|(name, _)| Host { name: name.clone(), from_start: true, wall_offset_us: 0 }),
    );
    let config_for = config_for(&top, &hosts, problems);
    stack.read_faults_of_hosts(&config_for, problems);
    let tables = top.tables("step", problems);
    let names = hosts.iter().map(|host| host.name.clone()).collect();
    let scope = Scope { words, hosts: names, stack, later, steps: ids(&tables, problems), time_limit };
    let Steps { steps, earliest, .. } = steps(&tables, &scope, problems);
    let expects = expects(&top, &scope, &earliest, problems);
    let mut config = top.table("config", problems).map(|(_, table)| table.clone()).unwrap_or_default();
    if let Some(sections) = sections {
        if let Some(faults) = config.get("faults") {
            problems.add(faults.key_span, "`faults` is no key of [config]", "write it for each service");
        }
        config.merge(stack::table(sections.span, [(stack::SECTIONS, Value::Table(sections))]));
    }
    let Demands { fails, campaign, .. } = Demands::read_with(&top, TUNED_FUZZ, &invariants(words), problems);
    Tuning::read(&top, &scope, problems);
    Some(Scenario {
        net: net(&top, problems),
        clients: clients(&top, words.clients, problems),
        config,
        config_for,
        off: off(&top, words, problems),
        settle_within: settle_within(&top, problems),
        fails,
        campaign,
        name: name?.to_owned(),
        about: about?.to_owned(),
        seed,
        time_limit: time_limit?,
        hosts,
        steps,
        expects,
        files: files.files.clone(),
    })
}

fn config_for(top: &Fields<'_>, hosts: &[Host], problems: &mut Problems) -> BTreeMap<String, Table> {
    let Some((_, tables)) = top.table("config_for", problems) else { return BTreeMap::new() };
    let mut found = BTreeMap::new();
    for entry in &tables.entries {
        if !hosts.iter().any(|host| host.name == entry.key) {
            let known = || hosts.iter().map(|host| host.name.as_str());
            problems
                .add(entry.key_span, format!("unknown host `{}`", entry.key), "no host of this name")
                .help(suggestion(&entry.key, known, "the hosts"));
        }
        found.extend(
            entry_table(entry, Kind::CONFIG, problems).map(|table| (entry.key.clone(), table.clone())),
        );
    }
    found
}

/// Invariants that the scenario turns off, each with a reason.
fn off(top: &Fields<'_>, words: &Vocabulary, problems: &mut Problems) -> BTreeMap<String, String> {
    let Some((entry, table)) = top.table("oracles", problems) else { return BTreeMap::new() };
    let fields = Fields::open(table, ORACLES, "[oracles]", entry.key_span, problems);
    let Some((_, reasons)) = fields.table("off", problems) else { return BTreeMap::new() };
    let mut off = BTreeMap::new();
    for entry in &reasons.entries {
        let name = entry.key.as_str();
        if [NO_PANIC.name, TIME_GOES_ON.name].contains(&name)
            || name == stack::SETUP.name && is_for_programs(words)
        {
            problems
                .add(entry.key_span, format!("`{name}` cannot be turned off"), "this ends the run")
                .help(format!("for a defect that you know, write fails = \"{name}\" at the top of the file"));
        } else {
            check_invariant(name, entry.key_span, &invariants(words), problems);
        }
        off.extend(text(entry, Kind::TEXT, problems).map(|reason| (entry.key.clone(), reason.to_owned())));
    }
    off
}

fn invariants(words: &Vocabulary) -> Vec<&'static str> {
    words.all_invariants().map(|invariant| invariant.name).collect()
}

fn settle_within(top: &Fields<'_>, problems: &mut Problems) -> Option<Duration> {
    let (entry, table) = top.table("liveness", problems)?;
    Fields::open(table, LIVENESS, "[liveness]", entry.key_span, problems).period("settle_within", problems)
}
