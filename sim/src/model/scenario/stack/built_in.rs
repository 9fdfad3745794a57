//! `[visit]` and `[jobs]`: clients that firedrill runs itself, each with its own checks.
//!
//! Each section becomes a client of the stack, so faults, controls and the rule `resumes` treat it like a client program.
//! Absent: what those clients do. That is in the package that plays programs.

use std::time::Duration;

use firedrill_world::HostIx;

use super::{Check, Section, Service, Stack};
use crate::model::file::{Entry, Fields, Key, Kind, Problems, Span, Table, key, need, suggestion, texts};

/// The learning of a visit waits for minutes, and restarts the services.
const LEARNS_WITHIN: Duration = Duration::from_secs(7_200);
const PATIENCE: Duration = Duration::from_secs(5);

const SERVICE: Key = key(
    "service",
    Kind::HOST,
    "The service that gets the requests. Required if several services are under test.",
);
const PATIENCE_KEY: Key = key(
    "patience",
    Kind::DURATION,
    "The timeout of a request, after which its outcome is unknown [default: 5s].",
);
const UNSYNCED_FOR: Key = key(
    "unsynced_for",
    Kind::DURATION,
    "What was acknowledged within this time before a power loss may be lost. Nothing that is acknowledged afterwards may.",
);

/// The keys that configure the client's host, as in `[client.NAME]`.
const ENV: Key = key("env", Kind::CONFIG, "Environment variables of the commands.");
const PATH: Key = key("path", Kind::TEXTS, "Directories to prepend to the PATH of the commands.");
const SETUP: Key =
    key("setup", Kind::TEXT, "A shell command that runs first, such as one that creates an account.");

const CARRY: &[Key] = &[
    need("request", Kind::count(2, 200), "The number of the request that sends the id."),
    need(
        "field",
        Kind::TEXT,
        "The name of the id in that request. In a path, it is the segment before the id.",
    ),
    need("from", Kind::count(1, 199), "The number of the request whose answer gives the id."),
    key("source", Kind::TEXT, "The name of the id in that answer [default: the likeliest]."),
];

pub(super) const VISIT: &[Key] = &[
    key("har", Kind::TEXT, "A HAR file with one visit, as a browser, Playwright or mitmproxy saves it."),
    key(
        "command",
        Kind::TEXT,
        "Instead of `har`: a shell command, such as a curl script, whose HTTP requests are recorded once in the set-up.",
    ),
    SERVICE,
    key(
        "port",
        Kind::count(1, 65_535),
        "The port of the service [default: the recorded one if the service listens there, else its lowest].",
    ),
    key(
        "origin",
        Kind::TEXT,
        "The host, with its port, whose requests are taken from the HAR file [default: the one with the most writes].",
    ),
    key("skip", Kind::TEXTS, "Requests to leave out, by their start, such as \"GET /api/events\"."),
    key(
        "reads",
        Kind::TEXTS,
        "Requests that change nothing although they are no GET, such as \"POST /search\".",
    ),
    key("writes", Kind::TEXTS, "GET requests that change something, such as \"GET /confirm\"."),
    key(
        "fresh",
        Kind::TEXTS,
        "Recorded values that have to differ in each visit, besides those that are learned.",
    ),
    key("fixed", Kind::TEXTS, "Recorded values that are always sent as they are."),
    key(
        "carry",
        Kind::tables(CARRY),
        "Corrects where an id comes from, as in [{ request = 4, field = \"id\", from = 2 }]. `run --verbose` shows the short ids that each request takes.",
    ),
    key("ignore", Kind::TEXTS, "Fields of answers that are not judged, by their names."),
    key(
        "every",
        Kind::DURATION,
        "The pause between two requests [default: 50ms to 250ms, so that a visit takes about 2.5 s].",
    ),
    PATIENCE_KEY,
    UNSYNCED_FOR,
    ENV,
    PATH,
    SETUP,
];

const DELIVERIES: [&str; 3] = ["at-least-once", "at-most-once", "exactly-once"];

pub(super) const JOBS: &[Key] = &[
    need(
        "submit",
        Kind::TEXT,
        "Submits the job {id}. Either a request, such as \"POST /jobs/{id}\", or a shell command.",
    ),
    need(
        "count",
        Kind::TEXT,
        "A request or a command that tells how often the job {id} was done. Without {id}, it lists each job as often as it was done.",
    ),
    need("delivery", Kind::choice(&DELIVERIES), "How often an accepted job has to be done."),
    SERVICE,
    key("count_service", Kind::HOST, "The service that gets the request `count` [default: `service`]."),
    key(
        "value",
        Kind::TEXT,
        "A pattern that locates {value} in the answer to `count` [default: its last number].",
    ),
    key("headers", Kind::CONFIG, "HTTP headers for both requests."),
    key(
        "within",
        Kind::DURATION,
        "A job fails as slow if it takes longer once the stack has recovered [default: no limit].",
    ),
    key(
        "every",
        Kind::DURATION,
        "The usual pause between two jobs. There are also bursts and idle spells [default: 500ms].",
    ),
    PATIENCE_KEY,
    UNSYNCED_FOR,
    ENV,
    PATH,
    SETUP,
];

/// A client that firedrill runs itself.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BuiltIn {
    /// Where it runs.
    pub host: HostIx,
    /// The service that it asks. Jobs that consist of commands need none.
    pub service: Option<String>,
    /// The pause between two requests, if the file sets one.
    pub every: Option<Duration>,
    /// The timeout of a request.
    pub patience: Duration,
    /// How much acknowledged work a power loss may take.
    pub unsynced_for: Option<Duration>,
    /// What it does.
    pub load: Load,
}

/// The workload of a [`BuiltIn`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Load {
    /// `[visit]`
    Visit(VisitKeys),
    /// `[jobs]`
    Jobs(JobsKeys),
}

/// A text of the file that the back end parses, with its position for error messages.
pub type Unparsed = (String, Span);

/// Where the requests of a visit come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recorded {
    /// The path of a HAR file.
    Har(Unparsed),
    /// A shell command.
    Command(String),
}

/// `[visit]`
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the keys of the section")]
pub struct VisitKeys {
    pub recorded: Recorded,
    pub port: Option<u16>,
    pub origin: Option<String>,
    pub skip: Vec<String>,
    pub reads: Vec<String>,
    pub writes: Vec<String>,
    pub fresh: Vec<String>,
    pub fixed: Vec<String>,
    pub carry: Vec<Carry>,
    pub ignore: Vec<String>,
}

/// An entry of `carry` in `[visit]`. Requests count from 1.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the keys of the entry")]
pub struct Carry {
    pub request: usize,
    pub field: String,
    pub from: usize,
    pub source: Option<String>,
}

/// `[jobs]`
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the keys of the section")]
pub struct JobsKeys {
    pub submit: Unparsed,
    pub count: Unparsed,
    pub count_service: Option<String>,
    pub value: Option<Unparsed>,
    pub within: Option<Duration>,
    /// These two follow from `delivery`.
    pub may_lose: bool,
    pub may_repeat: bool,
}

impl JobsKeys {
    /// Whether `submit` or `count` is a request. Those begin with a word in capitals, and commands do not.
    pub fn is_request(text: &str) -> bool {
        let first = text.split(' ').next().unwrap_or_default();
        !first.is_empty() && first.chars().all(|char| char.is_ascii_uppercase())
    }
}

/// The check of the verb `race`. Findings and `known` refer to it by this name, so it must not change.
pub const NO_RACE: &str = "concurrent requests are serializable";

/// What a check of a built-in client demands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "each has its sentence in `name`")]
pub enum BuiltInCheck {
    NewVisit,
    WritesLast,
    WritesAreWhole,
    WritesAppearOnce,
    UserReturns,
    NoStuckJob,
    NoLostJob,
    NoDuplicatedJob,
    NoSlowJob,
    /// It cannot fail: it counts the effects for the three that follow, and reports those that nobody has promised.
    CountEffects,
    NoRepeatedEffect,
    NoLostEffect,
    NoOrphanedEffect,
}

impl BuiltInCheck {
    /// The checks of the calls to outside services.
    pub const OF_EFFECTS: [Self; 3] = [Self::NoRepeatedEffect, Self::NoLostEffect, Self::NoOrphanedEffect];

    /// Findings and `known` refer to a check by this name, so it must not change.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NewVisit => "new visits succeed",
            Self::WritesLast => "acknowledged writes last",
            Self::WritesAreWhole => "an unacknowledged write is whole or absent",
            Self::WritesAppearOnce => "no write appears twice",
            Self::UserReturns => "an interrupted user can write again",
            Self::NoStuckJob => "no job is stuck",
            Self::NoLostJob => "no job is lost",
            Self::NoDuplicatedJob => "no job is done twice",
            Self::NoSlowJob => "no job is slow",
            Self::CountEffects => "outside effects are counted",
            Self::NoRepeatedEffect => "no outside effect happens twice",
            Self::NoLostEffect => "no outside effect is lost",
            Self::NoOrphanedEffect => "no outside effect happens without its write being stored",
        }
    }
}

impl Load {
    fn checks(&self, may_have_effects: bool) -> Vec<BuiltInCheck> {
        use BuiltInCheck::*;

        let of_effects = [CountEffects, NoRepeatedEffect, NoLostEffect, NoOrphanedEffect];
        let of_effects: &[BuiltInCheck] = if may_have_effects { &of_effects } else { &[] };
        let Self::Jobs(jobs) = self else {
            // A user who returns sends a write again, and may rightly cause its effects again.
            return [&[NewVisit, WritesLast, WritesAreWhole, WritesAppearOnce], of_effects, &[UserReturns]]
                .concat();
        };
        let mut checks = vec![NoStuckJob];
        checks.extend((!jobs.may_lose).then_some(NoLostJob));
        checks.extend((!jobs.may_repeat).then_some(NoDuplicatedJob));
        checks.extend(jobs.within.map(|_| NoSlowJob));
        checks.extend(of_effects);
        checks
    }
}

fn unparsed(fields: &Fields<'_>, name: &str, problems: &mut Problems) -> Option<Unparsed> {
    Some((fields.text(name, problems)?.to_owned(), fields.entry(name)?.node.span))
}

fn list(fields: &Fields<'_>, name: &str, problems: &mut Problems) -> Vec<String> {
    let all = fields.entry(name).and_then(|entry| texts(entry, Kind::TEXTS, false, problems));
    all.into_iter().flatten().map(|(text, _)| text.to_owned()).collect()
}

fn carry(fields: &Fields<'_>, problems: &mut Problems) -> Vec<Carry> {
    let mut entries = Vec::new();
    for (span, table) in fields.tables("carry", problems) {
        let entry = Fields::open(table, CARRY, "an entry of `carry`", span, problems);
        let [request, from] =
            ["request", "from"].map(|key| entry.count(key, problems).and_then(|it| it.try_into().ok()));
        let [field, source] = ["field", "source"].map(|key| entry.text(key, problems).map(str::to_owned));

        if let (Some(request), Some(field), Some(from)) = (request, field, from) {
            entries.push(Carry { request, field, from, source });
        }
    }
    entries
}

fn visit_keys(fields: &Fields<'_>, span: Span, problems: &mut Problems) -> Option<VisitKeys> {
    let recorded = match super::read::either(fields, ["har", "command"], span, problems)?.key.as_str() {
        "har" => Recorded::Har(unparsed(fields, "har", problems)?),
        _ => Recorded::Command(fields.text("command", problems)?.to_owned()),
    };

    Some(VisitKeys {
        recorded,
        port: fields.count("port", problems).and_then(|port| port.try_into().ok()),
        origin: fields.text("origin", problems).map(str::to_owned),
        skip: list(fields, "skip", problems),
        reads: list(fields, "reads", problems),
        writes: list(fields, "writes", problems),
        fresh: list(fields, "fresh", problems),
        fixed: list(fields, "fixed", problems),
        carry: carry(fields, problems),
        ignore: list(fields, "ignore", problems),
    })
}

impl Stack {
    /// The built-in client that a host runs.
    #[doc(hidden)]
    pub fn built_in_on(&self, host: HostIx) -> Option<&BuiltIn> {
        self.built_in.iter().find(|client| client.host == host)
    }

    /// Whether at most one client sends requests, so that the work of the services can be ascribed to its requests.
    #[doc(hidden)]
    pub fn has_one_client(&self) -> bool {
        self.services.iter().filter(|service| service.section != Section::Service).count() <= 1
    }

    pub(super) fn add_built_in_clients(&mut self, top: &Fields<'_>, problems: &mut Problems) {
        if let Some((entry, table)) = top.table("visit", problems) {
            let fields = Fields::open(table, VISIT, "[visit]", entry.key_span, problems);
            let service = self.asked_service(&fields, entry.key_span, problems);
            if let Some(keys) = visit_keys(&fields, entry.key_span, problems) {
                self.add_built_in((entry, table), &fields, service, Load::Visit(keys), problems);
            }
        }

        if let Some((entry, table)) = top.table("jobs", problems) {
            let fields = Fields::open(table, JOBS, "[jobs]", entry.key_span, problems);
            let Some(keys) = self.jobs_keys(&fields, problems) else { return };

            let has_request = JobsKeys::is_request(&keys.submit.0)
                || JobsKeys::is_request(&keys.count.0) && keys.count_service.is_none();
            let service =
                if has_request { self.asked_service(&fields, entry.key_span, problems) } else { None };
            self.add_built_in((entry, table), &fields, service, Load::Jobs(keys), problems);
        }
    }

    fn jobs_keys(&self, fields: &Fields<'_>, problems: &mut Problems) -> Option<JobsKeys> {
        let delivery = fields.choice("delivery", problems).map(|position| DELIVERIES[position]);

        Some(JobsKeys {
            count_service: self.named_service(fields, "count_service", problems),
            value: unparsed(fields, "value", problems),
            within: fields.period("within", problems),
            submit: unparsed(fields, "submit", problems)?,
            count: unparsed(fields, "count", problems)?,
            may_lose: delivery? == "at-most-once",
            may_repeat: delivery? == "at-least-once",
        })
    }

    fn add_built_in(
        &mut self,
        (entry, table): (&Entry, &Table),
        fields: &Fields<'_>,
        service: Option<String>,
        load: Load,
        problems: &mut Problems,
    ) {
        let mut of_host = table.clone();
        of_host.entries.retain(|entry| [ENV.name, PATH.name, SETUP.name, "headers"].contains(&&*entry.key));

        let host = HostIx(self.hosts.len());
        self.add_service(Section::Client, (entry, &of_host), problems);
        self.services.last_mut().expect("one was just added").start_within = LEARNS_WITHIN;

        let may_have_effects = self.services.iter().any(Service::may_have_effects);
        self.checks.extend(load.checks(may_have_effects).into_iter().map(|check| Check {
            name: check.name().to_owned(),
            command: String::new(),
            host,
            every: None,
            built_in: Some(check),
        }));
        self.built_in.push(BuiltIn {
            host,
            service,
            every: fields.period("every", problems),
            patience: fields.period(PATIENCE_KEY.name, problems).unwrap_or(PATIENCE),
            unsynced_for: fields.period(UNSYNCED_FOR.name, problems),
            load,
        });
    }

    fn named_service(&self, fields: &Fields<'_>, key: &str, problems: &mut Problems) -> Option<String> {
        let (name, span) = unparsed(fields, key, problems)?;
        let servers = || self.services.iter().filter(|service| service.section == Section::Service);
        let hosts = || servers().flat_map(|service| &service.hosts).map(|host| &*self.hosts[host.0].0);
        let known = || servers().filter(|it| !it.is_shorthand).map(|it| &*it.name).chain(hosts());

        if known().all(|known| known != name) {
            problems
                .add(span, format!("unknown service `{name}`"), "no service of this name")
                .help(suggestion(&name, known, "the services"));
        }
        Some(name)
    }

    /// The service that `service` names, or else the only one under test.
    fn asked_service(&self, fields: &Fields<'_>, span: Span, problems: &mut Problems) -> Option<String> {
        if fields.entry(SERVICE.name).is_some() {
            return self.named_service(fields, SERVICE.name, problems);
        }

        let servers = self.services.iter().filter(|service| service.section == Section::Service);
        let mut candidates: Vec<_> = servers.filter(|service| service.table.get("ends").is_none()).collect();
        if candidates.iter().any(|service| !service.is_dependency) {
            candidates.retain(|service| !service.is_dependency);
        }

        if let [only] = candidates[..]
            && !only.is_shorthand
        {
            return Some(only.name.clone());
        }
        let example = candidates.last().filter(|it| !it.is_shorthand).map_or(&self.hosts[0].0, |it| &it.name);
        problems
            .add(span, "this does not say which service gets the requests", "`service` is missing")
            .help(format!("write for example service = \"{example}\""));
        None
    }
}
