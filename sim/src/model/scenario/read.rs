//! From the merged tables to a checked scenario.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::clients::{CLIENTS, clients};
use super::demands::FAILS;
use super::dialect::Dialect;
use super::engine::{ENGINE, EngineKind};
use super::expects::{EXPECT, expects};
use super::fuzz_options::FuzzOptions;
use super::header::{Header, HeaderScope};
use super::hosts::{NODES, hosts};
use super::model::Host;
use super::net::{NET, net};
use super::resumes::Resumes;
use super::scope::Scope;
use super::shared_boot::SHARED_UNTIL;
use super::spec::DrillSpec;
use super::stack::{self, Surroundings};
use super::steps::{STEP, Steps, ids, steps_with};
use super::words::{NO_PANIC, TIME_GOES_ON};
use crate::model::file::{
    Entry, Fields, Files, Form, Key, Kind, Problems, Table, entry_table, key, need, suggestion,
};
use crate::model::ordering::Gather;
use crate::model::text::Secrets;

/// The top of a scenario file.
pub const TOP: &[Key] = &[
    Header::NAME,
    Header::ABOUT,
    Header::SEED,
    Header::TIME_LIMIT,
    Header::INCLUDE,
    need("nodes", Kind::table(NODES), "The hosts of the run."),
    key("config", Kind::CONFIG, "How every node is configured."),
    key(
        "config_for",
        Kind::new(Form::Named(&Kind::CONFIG), "a table", "hosts and tables"),
        "Configuration of individual hosts, which overrides `config` key by key.",
    ),
    key("net", Kind::table(NET), "The behaviour of the network when no fault is active."),
    key(
        "clients",
        Kind::table(CLIENTS),
        "The workload: the number of clients, their request rate, and the share of reads.",
    ),
    key(
        "step",
        Kind::tables(STEP),
        "The faults and other actions of the drill. Each step has one verb and a time or trigger.",
    ),
    key("expect", Kind::tables(EXPECT), "What must hold, and when."),
    Header::ORACLES,
    Header::LIVENESS,
    FAILS,
    Header::FUZZ,
    Header::FINDING,
    Header::BACKEND,
];

const INPUT_SEED: Key = key(
    "input_seed",
    Kind::count(0, u64::MAX),
    "The seed of the random values that the test draws before its drill. `fuzz` saves it in findings.",
);

pub(super) const ENDS_AFTER: Key = key(
    "ends_after",
    Kind::DURATION,
    "Ends the drill before its `time_limit`, once all steps have fired and the last did so this long ago. It has no effect with an \
     expectation that has `every`.",
);

/// The top of a file with these words.
#[doc(hidden)]
pub fn top(words: &Dialect) -> &'static [Key] {
    static WITH_INPUT_SEED: LazyLock<Vec<Key>> = LazyLock::new(|| [TOP, &[INPUT_SEED]].concat());
    static WITH_ENGINE: LazyLock<Vec<Key>> = LazyLock::new(|| [TOP, &[ENGINE]].concat());

    if words.capabilities.programs {
        &stack::TOP_OF_PROGRAMS
    } else if words.capabilities.input_seeds {
        &WITH_INPUT_SEED
    } else if words.capabilities.machines {
        &WITH_ENGINE
    } else {
        TOP
    }
}

/// Reads `input_seed` alone, since the hosts of a test may depend on it. Reading the whole file reports an invalid value.
pub(crate) fn input_seed_in(file: &Table) -> Option<u64> {
    let ignored = &mut Problems::default();
    Fields::open(file, &[INPUT_SEED], "", file.span, ignored).count(INPUT_SEED.name, ignored)
}

/// Reads and checks everything.
pub(super) fn scenario(files: &Files, words: &Dialect, problems: &mut Problems) -> Option<DrillSpec> {
    let mut merged = files.merge(&files.documents());
    refuse_engine(&mut merged, words, problems);
    let top = Fields::open(&merged, top(words), "a scenario", merged.span, problems);

    let (mut hosts, later) = hosts(&top, words, problems);
    let mut config = top.table("config", problems).map(|(_, table)| table.clone()).unwrap_or_default();
    let overrides = top.table("config_for", problems).map_or(&[][..], |(_, tables)| &tables.entries);
    let config_for = config_for(overrides, problems);

    let sections = stack::sections(&merged, &config).filter(|_| words.capabilities.programs);
    let file = Surroundings { nodes: &hosts, config: &config, config_for: &config_for };
    let mut stack =
        sections.as_ref().map(|sections| stack::read(sections, file, problems)).unwrap_or_default();
    if let Some(credentials_of) = words.credentials_of {
        let credentials = credentials_of(&stack);
        stack.composed.secrets.add(credentials);
    }
    let secrets_of_nodes = if words.capabilities.programs && sections.is_none() {
        super::compose::secrets_without_compose(std::iter::once(&config).chain(config_for.values()))
    } else {
        Secrets::default()
    };
    if let Some(nodes) = top.entry("nodes").filter(|_| !stack.hosts.is_empty() && stack.shorthand().is_none())
    {
        problems
            .add(nodes.key_span, "[nodes] and the services both say which hosts there are", "one too many")
            .help("leave out [nodes]; a service has `replicas`");
    } else if words.capabilities.programs && sections.is_none() && top.entry("nodes").is_none() {
        problems
            .add(merged.span, "a scenario needs `nodes`", "`nodes` is missing")
            .help("write [nodes] with count = 3, or a [service.NAME] for each part of a stack");
    }

    let listed = stack.shorthand().map_or(0, |nodes| nodes.hosts.len());
    let others = stack.hosts[listed..].iter().map(|(name, _)| Host {
        name: name.clone(),
        from_start: true,
        wall_offset_us: 0,
    });
    hosts.splice(listed..listed, others);
    check_overridden_hosts(overrides, &hosts, problems);

    let written = top.tables("step", problems);
    let completed: Vec<Table> =
        written.iter().map(|(_, step)| stack.with_procedure(step, problems)).collect();
    let tables: Vec<_> = written.iter().map(|(span, _)| *span).zip(&completed).collect();
    let names = hosts.iter().map(|host| host.name.clone()).collect();
    let mut scope =
        Scope { words, hosts: names, stack, later, steps: ids(&tables, problems), time_limit: None };
    let header = header(&top, files, &scope, problems);
    scope.time_limit = header.time_limit;

    let Steps { steps, earliest, .. } = steps_with(&tables, &scope, &Scope::TRIGGERS, problems);
    let expects = expects(&top, &scope, &earliest, problems);

    if words.capabilities.programs {
        let of_steps = steps.iter().filter_map(|step| step.action.args.config("config"));
        stack::refuse_misplaced_setup(config_for.values().chain(of_steps), problems);
        super::date::check(&config, problems);
        super::breakpoint::check_first_starts(&steps, scope.stack.has_setup, problems);
    }
    if let Some(sections) = &sections {
        if let Some(faults) = config.get("faults") {
            problems.add(faults.key_span, "`faults` is no key of [config]", "write it for each service");
        }
        // Messages about the configuration as a whole point here, and a stack may have no [config].
        if scope.stack.shorthand().is_none() {
            config.span = sections.span;
        }
    }

    let resumes =
        if words.capabilities.programs { Resumes::read(&top, &scope.stack, problems) } else { None };

    let shared_until =
        if words.capabilities.programs { top.duration(SHARED_UNTIL.name, problems) } else { None };
    let ends_after = if words.capabilities.programs { top.period(ENDS_AFTER.name, problems) } else { None };

    let engine = if words.capabilities.machines { top.choice(ENGINE.name, problems) } else { None };

    Some(DrillSpec {
        engine: engine.map(|position| EngineKind::ALL[position]),
        resumes,
        shared_until,
        ends_after,
        net: net(&top, problems),
        clients: clients(&top, words.clients, problems),
        name: header.name,
        about: header.about,
        seed: header.seed,
        input_seed: if words.capabilities.input_seeds { top.count(INPUT_SEED.name, problems) } else { None },
        time_limit: header.time_limit?,
        hosts,
        stack: sections.map(|_| scope.stack),
        config,
        config_for,
        steps,
        expects,
        off: header.off,
        settle_within: header.settle_within,
        resume_within: header.resume_within,
        fails: header.demands.fails,
        campaign: header.demands.campaign,
        finding: header.demands.finding,
        fuzz: header.fuzz,
        in_fuzz: header.demands.in_fuzz,
        may_run_longer: top.entry("time_limit").is_none(),
        purpose: None,
        fault_pair: None,
        secrets_of_nodes,
        files: files.files.clone(),
    })
}

/// Reports and removes the keys of the cluster's engines that this back end does not have.
fn refuse_engine(file: &mut Table, words: &Dialect, problems: &mut Problems) {
    let is_foreign = |key: &str| key == "tick" || key == ENGINE.name && !words.capabilities.machines;

    for entry in file.entries.extract_if(.., |entry| is_foreign(&entry.key)) {
        let message = format!("`{}` is for the cluster that comes with firedrill", entry.key);
        problems
            .add(entry.key_span, message, "not for this system")
            .help("remove it; this system has no such choice");
    }
}

fn header(top: &Fields<'_>, files: &Files, scope: &Scope<'_>, problems: &mut Problems) -> Header {
    let invariants: Vec<&str> = scope.words.all_invariants().map(|invariant| invariant.name).collect();
    let mut fatal = vec![TIME_GOES_ON.name];
    fatal.extend((!scope.words.capabilities.catches_panics).then_some(NO_PANIC.name));
    if scope.words.capabilities.programs {
        fatal.extend([stack::SETUP.name, stack::FIRST_START.name]);
    }

    let scope = HeaderScope {
        names: scope,
        verbs: &scope.words.verbs,
        admits: &|verb, host| scope.stack.hosts.is_empty() || scope.stack.admits(verb, host),
        invariants: &invariants,
        fatal: &fatal,
        own_faults: &[],
        liveness: if scope.words.capabilities.programs {
            super::header::LIVENESS_OF_PROGRAMS
        } else {
            Header::LIVENESS
        },
    };
    Header::read(top, files, &scope, problems)
}

/// The fuzz options that accepted files give to the hosts of a drill, which may have been edited since.
pub(crate) fn fuzz_options(files: &Files, drill: &DrillSpec) -> FuzzOptions {
    let scope = Scope {
        words: &Dialect::default(),
        hosts: drill.hosts.iter().map(|host| host.name.clone()).collect(),
        stack: drill.stack.clone().unwrap_or_default(),
        later: Vec::new(),
        steps: BTreeMap::new(),
        time_limit: None,
    };

    let ignored = &mut Problems::default();
    let merged = files.merge(&files.documents());
    let top = Fields::open(&merged, TOP, "", merged.span, ignored);
    header(&top, files, &scope, ignored).fuzz
}

fn config_for(overrides: &[Entry], problems: &mut Problems) -> BTreeMap<String, Table> {
    let read = |entry: &Entry| Some((entry.key.clone(), entry_table(entry, Kind::CONFIG, problems)?.clone()));
    overrides.iter().filter_map(read).gather()
}

fn check_overridden_hosts(overrides: &[Entry], hosts: &[Host], problems: &mut Problems) {
    let known = || hosts.iter().map(|host| host.name.as_str());
    for entry in overrides.iter().filter(|entry| known().all(|name| name != entry.key)) {
        problems
            .add(entry.key_span, format!("unknown host `{}`", entry.key), "no host of this name")
            .help(suggestion(&entry.key, known, "the hosts"));
    }
}
