//! From the merged document to a checked [`Scenario`]: the order of reading, and what spans several parts.

use std::time::Duration;

use firedrill::file::{self, Fields, Files, Key, Problems, Report, Table, Value, suggestion, values::words};
use firedrill::scenario::{Header, HeaderScope, Names, expects, ids, net, steps, within_limit};
use firedrill_core::id::CounterName;
use toml::de::DeTable;

use super::catalog::calls::Paid;
use super::catalog::{self, HOSTS_MAX_EVENT, HOSTS_MAX_TURMOIL};
use super::document::{Document, NamedEngine};
use super::engines::{EngineKind, WALL_AT_START, Wire};
use super::layers::Layers;
use super::model::{Host, Scenario, Span, Step, Work, Workload};
use super::nodes::Nodes;
use super::options::LoadOptions;
use super::provenance::Provenance;
use super::scope::Scope;
use super::write::put_in_order;
use super::{faults, hosts, netting, rollout, sense, unobserved};

/// Reads and checks everything; every problem is in the report.
pub(super) fn scenario(
    files: &Files,
    documents: &[DeTable<'_>],
    provenance: Provenance,
    options: LoadOptions,
    mut problems: Problems,
) -> Result<Document, Report> {
    let merged = files.merge(documents);
    let scenario = read(&merged, files, documents, provenance, options, &mut problems);
    problems.finish(&files.files, scenario)
}

fn read(
    merged: &Table,
    files: &Files,
    documents: &[DeTable<'_>],
    provenance: Provenance,
    options: LoadOptions,
    problems: &mut Problems,
) -> Option<Document> {
    let top = Fields::open(merged, catalog::TOP, "a scenario", merged.span, problems);
    let nodes = Nodes::read(&top, problems);
    size(&nodes, options, problems);
    let layers = Layers::new(files, documents, provenance);
    let hosts = hosts::hosts(&nodes, &top, &layers, problems);
    let net = net(&top, problems);
    let tables = top.tables("step", problems);
    let mut scope = Scope {
        nodes: &nodes,
        ids: hosts.iter().map(|host| host.id.clone()).collect(),
        counters: Vec::new(),
        transfers: Some(Vec::new()),
        credited: netting::credited(&hosts),
        paid: Paid::default(),
        // With a configuration that could not be read, nothing is said of what it may have held.
        netting: hosts.len() < nodes.names.len() || hosts.iter().any(|host| host.netting.is_some()),
        issuance: hosts.len() < nodes.names.len() || hosts.iter().any(|host| host.issuance.is_some()),
        time_limit: None,
        options,
        steps: ids(&tables, problems),
    };

    let header = header(&top, files, &scope, problems);
    let engine = NamedEngine::read(&top, problems);
    let time_limit = header.time_limit;
    scope.time_limit = time_limit;

    let workloads = workloads(&top, &mut scope, problems);
    let steps = steps(&tables, &scope, problems);
    scope.paid = Paid::by(&steps.steps);
    let expects = expects(&top, &scope, &steps.earliest, problems);
    if hosts.len() == nodes.names.len() {
        if let Some(problem) = rollout::ambiguity(&hosts, &steps.steps, &layers)
            .or_else(|| rollout::problem(&hosts, &steps.steps))
        {
            problems.push(problem);
        }
        strangers(&top, &nodes, &hosts, problems);
        // A step that could not be read may be what gives the rest its sense.
        if let Some(limit) = time_limit.filter(|_| steps.steps.len() == tables.len()) {
            before_genesis(&top, &nodes, &hosts, &steps.steps, limit, problems);
            for expect in &expects {
                let found = sense::impossible(expect, &hosts, &steps.steps, &steps.earliest, limit);
                if let Some((why, help)) = found {
                    problems
                        .add(expect.span, format!("this expectation cannot hold: {why}"), "here")
                        .help(help);
                }
            }
        }
    }
    require_reasons(&top, problems);
    let settle_within = extra_time(&top, problems).or(header.settle_within);

    let is_fast = options.engine == EngineKind::Event && options.wire == Some(Wire::Fast);
    let watches_connections = unobserved::watches_connections(&steps.steps, &expects);
    if is_fast && watches_connections {
        let place = top.entry("expect").or(top.entry("step")).map_or(merged.span, |entry| entry.key_span);
        problems
            .add(
                place,
                "a step or an expectation observes connections, and --wire fast has none",
                "needs --wire full",
            )
            .help("remove --wire; such a scenario runs full by itself");
    }
    if is_fast && !hosts::alike(&hosts) {
        let place = top.entry("config_for").map_or(merged.span, |entry| entry.key_span);
        problems
            .add(
                place,
                "the hosts have different secrets or cluster names, and --wire fast has no MACs",
                "needs --wire full",
            )
            .help("remove --wire; such a scenario runs full by itself");
    }
    let mut scenario = Scenario {
        name: header.name,
        about: header.about,
        seed: header.seed,
        time_limit: time_limit?,
        needs_full: steps.steps.iter().any(|step| catalog::needs_bytes(step.action.verb))
            || !hosts::alike(&hosts)
            || watches_connections,
        hosts,
        net,
        workloads,
        steps: steps.steps,
        expects,
        oracles_off: header.off,
        settle_within,
        same_millisecond: nodes.same_millisecond,
        seeds_by_name: nodes.seeds_by_name,
        files: files.files.clone(),
    };
    put_in_order(&mut scenario);
    Some(Document { scenario, engine, fuzz: header.fuzz, demands: header.demands })
}

/// Refuses node ids in the issuance that no host has.
fn strangers(top: &Fields<'_>, nodes: &Nodes, hosts: &[Host], problems: &mut Problems) {
    for stranger in sense::strangers(hosts) {
        let id = stranger.id.as_str();
        let help = suggestion(id, || hosts.iter().map(|host| host.id.as_str()), "the node ids");
        let (without, allowed) = match stranger.key {
            "issuer" => ("nobody would begin", "an issuer that comes later is a host of `nodes.later`"),
            _ => ("no host has this id", "a list in config_for, for some hosts only, may name unknown ids"),
        };
        let span = hosts::issuance_entry(top, nodes, stranger.host, stranger.key)
            .map_or(nodes.span(stranger.host), |entry| file::place_of(entry, id));
        problems
            .add(span, format!("`{}` names \"{id}\", but no host has this node id", stranger.key), without)
            .help(format!("{help}\n{allowed}"));
    }
}

/// Refuses a genesis that no clock reaches: nothing could be sealed.
fn before_genesis(
    top: &Fields<'_>,
    nodes: &Nodes,
    hosts: &[Host],
    steps: &[Step],
    limit: Duration,
    problems: &mut Problems,
) {
    let Some(host) = sense::before_genesis(hosts, steps, limit) else { return };
    let entry = hosts::issuance_entry(top, nodes, host, "genesis_ms");
    let start = WALL_AT_START.unix_ms();
    problems
        .add(
            entry.map_or(nodes.span(host), |entry| entry.node.span),
            "every clock shows a time before the genesis during the whole run, so nothing is sealed",
            "too late",
        )
        .help(format!(
            "clocks begin at {start} ms: set a genesis_ms before {start} plus the time limit, or remove it"
        ));
}

/// Refuses more hosts than the engine takes.
fn size(nodes: &Nodes, options: LoadOptions, problems: &mut Problems) {
    let most = match options.engine {
        EngineKind::Event => HOSTS_MAX_EVENT,
        EngineKind::Turmoil => HOSTS_MAX_TURMOIL,
    };
    let many = nodes.names.len();
    if let Some(host) = nodes.names.get(most) {
        let help = match options.engine {
            EngineKind::Event => "a smaller number of hosts can tell the same story",
            EngineKind::Turmoil => "run this scenario with --engine event, which supports 512",
        };
        let engine = match options.engine {
            EngineKind::Event => "event",
            EngineKind::Turmoil => "turmoil",
        };
        problems
            .add(
                host.span,
                format!("{many} hosts are too many for the {engine} engine"),
                format!("at most {most}"),
            )
            .help(help);
    }
}

fn workloads(top: &Fields<'_>, scope: &mut Scope<'_>, problems: &mut Problems) -> Vec<Workload> {
    let mut workloads = Vec::new();
    for (span, table) in top.tables("workload", problems) {
        let fields = Fields::open(table, catalog::WORKLOAD, "a workload", span, problems);
        if let Some(workload) = workload(&fields, span, scope, problems) {
            scope.counters.extend(workload.counters().map(|counter| counter.as_str().to_owned()));
            if let (Work::Transfer(transfers), Some(known)) = (&workload.work, &mut scope.transfers) {
                known.push(*transfers);
            }
            workloads.push(workload);
        } else if let Some(Ok(counter)) =
            fields.id("increment", &mut Problems::default()).map(CounterName::new)
        {
            // Known all the same, so that facts about it are not reported on top.
            scope.counters.push(counter.as_str().to_owned());
        } else {
            scope.transfers = None;
        }
    }
    workloads
}

fn workload(fields: &Fields<'_>, span: Span, scope: &Scope<'_>, problems: &mut Problems) -> Option<Workload> {
    let work = work(fields, span, scope, problems);
    let every = fields.period("every", problems);
    let from = fields.duration("from", problems);
    let until = fields.duration("until", problems);
    for (name, moment) in [("from", from), ("until", until)] {
        if let Some(entry) = fields.entry(name) {
            within_limit(scope, moment, entry.node.span, &format!("`{name}`"), problems);
        }
    }
    if let (Some(from), Some(until), Some(entry)) = (from, until, fields.entry("until"))
        && until < from
    {
        problems
            .add(
                entry.node.span,
                format!("this ends at {}, before it begins at {}", words(until), words(from)),
                "too early",
            )
            .help("both count from the start of the run");
    }
    let every = every?;
    Some(Workload { work: work?, every, from: from.unwrap_or(every), until, span })
}

/// What a workload does: increments, or movements of money.
fn work(fields: &Fields<'_>, span: Span, scope: &Scope<'_>, problems: &mut Problems) -> Option<Work> {
    let by = fields.count("by", problems).unwrap_or(1);
    let counters = fields.count("counters", problems).and_then(|many| u16::try_from(many).ok()).unwrap_or(1);
    let on = fields.entry("on").and_then(|entry| scope.named(entry, problems)).unwrap_or_default();
    match (fields.entry("increment"), fields.entry("transfer")) {
        (Some(_), None) => {
            let counter = fields.id("increment", problems).and_then(|name| CounterName::new(name).ok());
            if let (Some(counter), Some(entry)) = (&counter, fields.entry("counters"))
                && let Err(why) = CounterName::new(&format!("{counter}-{}", counters - 1))
            {
                problems
                    .add(
                        entry.node.span,
                        format!("the last of these counters has no valid name: {why}"),
                        "too many for this name",
                    )
                    .help("choose a shorter name");
            }
            Some(Work::Increment { counter: counter?, counters, by, on })
        }
        (None, Some(transfer)) => {
            for key in ["counters", "by", "on"] {
                if let Some(entry) = fields.entry(key) {
                    problems
                        .add(entry.key_span, format!("`{key}` goes with `increment`"), "not with `transfer`")
                        .help(
                            "a transfer goes to the node that writes its scope; its own keys set the amount",
                        );
                }
            }
            super::netting::transfers(transfer, scope, problems).map(Work::Transfer)
        }
        (Some(increment), Some(transfer)) => {
            problems
                .add(transfer.key_span, "a workload does one thing", "the second")
                .also(increment.key_span, "the first")
                .help("write two workloads");
            None
        }
        (None, None) => {
            problems
                .add(span, "this workload does nothing", "neither `increment` nor `transfer`")
                .help("add increment = \"sightings\", or transfer = { wallets = 16 }");
            None
        }
    }
}

fn header(top: &Fields<'_>, files: &Files, scope: &Scope<'_>, problems: &mut Problems) -> Header {
    let scope = HeaderScope {
        names: scope,
        verbs: catalog::verbs(),
        own_faults: &faults::all(),
        admits: &|_, _| true,
        invariants: scope.options.oracles,
        fatal: &[],
        liveness: catalog::LIVENESS_TABLE,
    };
    Header::read(top, files, &scope, problems)
}

/// Opens a table whose shape [`Header`] has checked.
fn checked_table<'t>(top: &Fields<'t>, key: Key) -> Option<Fields<'t>> {
    let reported = &mut Problems::default();
    let (entry, table) = top.table(key.name, reported)?;
    Some(Fields::open(table, key.kind.keys(), key.name, entry.key_span, reported))
}

/// Refuses to turn an oracle off without a reason.
fn require_reasons(top: &Fields<'_>, problems: &mut Problems) {
    let oracles = checked_table(top, Header::ORACLES);
    let Some((_, reasons)) = oracles.and_then(|oracles| oracles.table("off", &mut Problems::default()))
    else {
        return;
    };

    for entry in &reasons.entries {
        if matches!(&entry.node.value, Value::Text(reason) if reason.trim().is_empty()) {
            problems
                .add(entry.node.span, format!("`{}` is turned off without a reason", entry.key), "why?")
                .help("explain in a few words why this scenario must break the invariant");
        }
    }
}

fn extra_time(top: &Fields<'_>, problems: &mut Problems) -> Option<Duration> {
    let liveness = checked_table(top, catalog::LIVENESS_TABLE)?;
    if let Some((former, _)) = liveness.entry("settle_within").zip(liveness.entry("extra_time")) {
        problems
            .add(former.key_span, "`settle_within` and `extra_time` are one setting", "the former spelling")
            .help("remove `settle_within`");
    }
    liveness.period("extra_time", problems)
}
