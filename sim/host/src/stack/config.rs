//! `[config]` of a drill: which program runs on the nodes, and how clients speak with it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use firedrill::HostIx;
use firedrill::file::{Problems, Table, Value, configured};
use firedrill::scenario::stack::{RoleProbe, Section, Service, Stack};
use firedrill::text::Secrets;
use serde::Deserialize;

use super::health::{HealthCheck, HealthKeys};
use super::image;
use super::program::CommandLine;
use crate::container::Container;
use crate::fs::{Fate, Promises};
use crate::net::packet::Hosts;
use crate::placeholders::{self, Syntax};
use crate::tls;
use crate::workloads::Workload;
use crate::workloads::exchange::{Around, Exchange, Speaks};
use crate::workloads::outside::Routes;

/// How long a service gets to end on `SIGTERM`, as under Kubernetes. PostgreSQL would wait for its last client.
const STOP_GRACE: Duration = Duration::from_secs(30);
/// As under Docker.
const CONTAINER_STOP_GRACE: Duration = Duration::from_secs(10);

/// How a node is set up.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The command line.
    #[serde(default = "CommandLine::missing")]
    pub(crate) program: CommandLine,
    /// Variables of its environment; it sees no others.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) path: Vec<String>,
    #[serde(default)]
    requires: BTreeMap<String, String>,
    pub(crate) setup: Option<String>,
    #[serde(default)]
    pub(crate) restart: Restart,
    #[serde(default)]
    pub(crate) restart_backoff: bool,
    pub(crate) restart_limit: Option<u32>,
    /// The defaults of these three depend on the form of the file, so each has a method.
    default_env: Option<bool>,
    stop_grace: Option<Grace>,
    keep_host_up: Option<bool>,
    stop_signal: Option<Signal>,
    pub(crate) read_only_mode: Option<ReadOnlyMode>,
    /// Its place in the stack, if the file has one.
    #[serde(skip)]
    pub(crate) member: Option<Member>,
    /// The built-in client that runs in place of the program.
    #[serde(skip)]
    pub(crate) workload: Option<Workload>,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    /// Files that it finds in its folder, by their names.
    #[serde(default)]
    pub(crate) files: BTreeMap<String, String>,
    /// Whether it starts as root.
    #[serde(default)]
    pub(crate) root: bool,
    /// Whether it ends by itself: then it has to, and with success.
    #[serde(default)]
    pub(crate) ends: bool,
    #[serde(default)]
    pub(crate) file_system: Promises,
    pub(crate) power_loss: Option<Fate>,
    pub(crate) preempt: Option<bool>,
    /// These five are needed before the configuration is read. Here they are checked.
    #[serde(rename = "program_lookup")]
    _program_lookup: Option<Lookup>,
    #[serde(rename = "wait_for_setup")]
    _wait_for_setup: Option<bool>,
    #[serde(rename = "date")]
    _date: Option<String>,
    #[serde(default, rename = "survives")]
    _survives: Vec<Survived>,
    #[serde(default)]
    pub(crate) disposable: bool,
    #[serde(rename = "shared_boot")]
    _shared_boot: Option<Period>,
    /// A request that is answered with success once the program can serve.
    pub(crate) ready: Option<Probe>,
    health_check: Option<HealthKeys>,
    /// With one, `ready` has its text.
    #[serde(skip)]
    pub(super) health: Option<HealthCheck>,
    /// The ports of `wait_for_listener`, unless the drill has a `ready` of its own.
    #[serde(skip)]
    pub(super) awaited_ports: Vec<u16>,
    /// Requests whose answers say what the program is up to, by names for people.
    #[serde(default)]
    pub(crate) state: BTreeMap<String, Exchange>,
    /// How clients write a value under a key.
    pub(crate) write: Option<Exchange>,
    /// How clients read what is under a key.
    pub(crate) read: Option<Exchange>,
    /// Where the value is in an answer; its last number when nothing is said.
    pub(crate) value: Option<Around>,
    /// An answer with one of these in it says that the request was not carried out, and never will be.
    #[serde(default)]
    pub(crate) refused: Vec<String>,
}

impl Config {
    pub(crate) fn read(table: &Table, host: HostIx, stack: &Stack, problems: &mut Problems) -> Option<Self> {
        let service = stack.service_of(host);
        let mut config = match table.get("image") {
            Some(_) => Self::read_container(table, service, problems)?,
            None => Self::read_installed(table, service, problems)?,
        };

        config.member = service.map(|service| Member::new(host, service, stack, problems));
        if let Some(client) = stack.built_in_on(host) {
            config.workload = Some(Workload::read(client, &config.headers, stack, problems)?);
        }
        if let Err(why) = config.choose_health_check() {
            problems.add(table.get("health_check").map_or(table.span, |entry| entry.key_span), why, "here");
        }
        Some(config)
    }

    fn read_container(table: &Table, service: Option<&Service>, problems: &mut Problems) -> Option<Self> {
        for (key, help) in [
            ("root", "write user = \"0\""),
            ("path", "set PATH in `env`"),
            ("program_lookup", "remove it"),
            ("requires", "remove it"),
        ] {
            if let Some(entry) = table.get(key) {
                problems
                    .add(
                        entry.key_span,
                        format!("`{key}` does not go with `image`"),
                        "is for programs of this machine",
                    )
                    .help(format!(
                        "{help}; if it is in [config], move it to the services and clients that need it"
                    ));
            }
        }

        let mut rest = table.clone();
        let is_own =
            |key: &str| ["program", "stop_signal"].contains(&key) || image::keys::NAMES.contains(&key);
        let entries = rest.entries.extract_if(.., |entry| is_own(&entry.key)).collect();
        let config: Self = configured(&rest, problems)?;
        let keys: image::keys::Keys = configured(&Table { span: table.span, entries }, problems)?;

        match keys.into_container() {
            Ok((container, args)) => {
                Some(Self { program: CommandLine::in_container(container, args), ..config })
            }
            Err(why) => {
                let name = service.map_or("nodes", |service| &service.name);
                problems.add(
                    table.get("image")?.key_span,
                    format!("`{name}` cannot start: {why}"),
                    "for this image",
                );
                None
            }
        }
    }

    fn read_installed(table: &Table, service: Option<&Service>, problems: &mut Problems) -> Option<Self> {
        if let Some(entry) = image::keys::NAMES.iter().find_map(|key| table.get(key)) {
            problems
                .add(entry.key_span, format!("`{}` is a setting of a container", entry.key), "needs `image`")
                .help("name an `image`, or remove this key");
            return None;
        }

        let looks_on_host = match table.get("program_lookup") {
            Some(entry) => entry.node.value != Value::Text("caller".to_owned()),
            None => service.is_some_and(|service| !service.is_shorthand),
        };

        let mut table = table.clone();
        for entry in table.entries.iter_mut().filter(|entry| looks_on_host && entry.key == "program") {
            // The host looks for it, as for any command: `setup` may make it, and `path` may lead to it.
            if let Value::Text(line) = &mut entry.node.value {
                line.insert_str(0, "/usr/bin/env ");
            }
        }

        let mut config: Self = configured(&table, problems)?;
        if config.program.args.is_empty() {
            problems.add(table.span, "the configuration cannot be read: missing field `program`", "here");
            return None;
        }
        for (program, package) in
            config.requires.iter().filter(|(program, _)| !super::environment::finds(&config, program))
        {
            problems
                .add(table.get("requires")?.key_span, format!("`{program}` is not installed"), "needs it")
                .help(format!("install the package {package}, or name its directory in `path`"));
        }
        if looks_on_host
            && let Some(name) = config.program.args.get(1).and_then(|path| Path::new(path).file_name())
        {
            config.program.name = name.display().to_string();
        }
        Some(config)
    }

    /// `ready` takes precedence, so that a drill can replace the check of an image.
    fn choose_health_check(&mut self) -> Result<(), String> {
        if self.ready.is_none() {
            let of_image =
                self.container().and_then(|container| container.root.image.config.health_check.as_ref());
            self.health = HealthCheck::new(self.health_check.clone(), of_image.filter(|_| !self.ends))?;

            // Only a set-up can tell a server from a worker whose image exposes a port.
            if let Some(container) = self.container()
                && !self.ends
                && !self.starts_at_boot()
            {
                self.awaited_ports = container.awaited_ports.clone();
            }

            self.ready = match &self.health {
                Some(health) => Some(Probe::Run(health.text())),
                None => (!self.awaited_ports.is_empty()).then_some(Probe::Listener),
            };
        }
        Ok(())
    }

    /// Whether the set-up goes on without the probe if that never succeeds.
    pub(crate) fn is_probe_optional(&self) -> bool {
        matches!(self.ready, Some(Probe::Listener))
            || self.health.as_ref().is_some_and(|health| health.is_optional)
    }

    /// The port that `ready` names.
    pub(super) const fn ready_port(&self) -> Option<u16> {
        match &self.ready {
            Some(Probe::Port(port)) => Some(*port),
            Some(Probe::Request(exchange)) => exchange.port,
            Some(Probe::Run(_) | Probe::Listener) | None => None,
        }
    }

    pub(crate) fn trusts_authority(&self) -> bool {
        self.member.as_ref().is_some_and(|member| member.has_outside)
    }

    pub(crate) fn secrets(&self) -> Secrets {
        self.member.as_ref().map(|member| member.secrets.clone()).unwrap_or_default()
    }

    pub(crate) fn container(&self) -> Option<&Container> {
        self.program.program.container.as_deref()
    }

    /// Whether the host is one of `[nodes]`, and so has the defaults of that form.
    pub(crate) fn is_shorthand(&self) -> bool {
        self.member.as_ref().is_none_or(|member| member.is_shorthand)
    }

    pub(crate) fn has_default_env(&self) -> bool {
        self.default_env.unwrap_or(!self.is_shorthand())
    }

    /// How long after `SIGTERM` the program is killed, if it ever is.
    pub(crate) fn stop_grace(&self) -> Option<Duration> {
        match self.stop_grace {
            Some(Grace(grace)) => grace,
            None if self.container().is_some() => Some(CONTAINER_STOP_GRACE),
            None => (!self.is_shorthand()).then_some(STOP_GRACE),
        }
    }

    pub(crate) fn stop_signal(&self) -> i32 {
        let of_container = self.container().map(|container| container.stop_signal);
        of_container.or(self.stop_signal.map(|Signal(number)| number)).unwrap_or(libc::SIGTERM)
    }

    /// Whether the host stays up once its program has finished.
    pub(crate) fn keeps_host_up(&self) -> bool {
        let runs_checks = self.member.as_ref().is_some_and(|member| member.runs_checks);
        self.keep_host_up.unwrap_or(runs_checks || !self.is_shorthand())
    }

    /// Whether the program starts without waiting for the orchestrator. A driver has to learn how many processes it needs.
    pub(crate) const fn starts_at_boot(&self) -> bool {
        match &self.member {
            Some(member) => !member.has_setup && !matches!(member.section, Section::Driver),
            None => true,
        }
    }

    /// How its HTTP probes begin in an access log.
    pub(crate) fn probes_in_a_log(&self) -> impl Iterator<Item = String> {
        let probes = self.ready.iter().chain(self.member.iter().flat_map(|member| member.roles.values()));
        let requests = probes
            .filter_map(|probe| if let Probe::Request(exchange) = probe { Some(exchange) } else { None });
        requests.chain(self.state.values()).filter_map(|exchange| match &exchange.speaks {
            Speaks::Http { method, path, .. } => Some(format!("{method} {path} ")),
            Speaks::Lines(_) | Speaks::Redis(_) => None,
        })
    }

    /// The user and the group of the first process.
    pub(crate) const fn user(&self) -> u32 {
        if self.root { 0 } else { crate::fs::USER }
    }
}

/// A host's place in its stack.
#[derive(Debug, Clone)]
pub(crate) struct Member {
    pub(crate) service: String,
    pub(crate) section: Section,
    pub(crate) has_driver: bool,
    pub(crate) has_failover: bool,
    has_setup: bool,
    is_shorthand: bool,
    runs_checks: bool,
    /// The hosts of every service.
    pub(crate) services: BTreeMap<String, Vec<usize>>,
    pub(crate) secrets: Secrets,
    /// Further names, each with its service.
    pub(crate) aliases: Vec<(String, String)>,
    pub(crate) container_names: Vec<(String, HostIx)>,
    pub(crate) roles: BTreeMap<String, Probe>,
    /// Whether the stack has an outside service, whose authority all hosts trust.
    pub(crate) has_outside: bool,
    /// `Some` if it is such a service.
    pub(crate) acceptor: Option<tls::Acceptor>,
    /// `Some` if that is a stand-in.
    pub(crate) routes: Option<Arc<Routes>>,
    /// Whether a built-in client wants to know the calls to it.
    pub(crate) follows_calls: bool,
}

impl Member {
    fn new(host: HostIx, service: &Service, stack: &Stack, problems: &mut Problems) -> Self {
        let replicas =
            |service: &Service| (service.name.clone(), service.hosts.iter().map(|host| host.0).collect());
        let roles = stack
            .roles
            .iter()
            .filter_map(|role| Some((role.name.clone(), Probe::of_role(&role.probe, problems)?)));

        let roles = roles.collect();

        let outside = service.outside.as_ref();
        let acceptor =
            outside.map(|outside| tls::Acceptor::new(&outside.names).expect("the names are those of hosts"));
        let answers = outside.and_then(|outside| outside.answers.as_ref());
        let routes =
            answers.map(|answers| Routes::read(answers, service.effects.idempotency_key.clone(), problems));

        Self {
            has_outside: stack.services.iter().any(|service| service.outside.is_some()),
            acceptor,
            routes: routes.map(Arc::new),
            follows_calls: service.may_have_effects() && !stack.built_in.is_empty(),
            service: service.name.clone(),
            section: service.section,
            has_driver: stack.driver.is_some(),
            has_failover: stack.services.iter().any(|service| service.fails_over),
            has_setup: stack.has_setup,
            is_shorthand: service.is_shorthand,
            runs_checks: stack.checks.iter().any(|check| check.host == host),
            services: stack.services.iter().map(replicas).collect(),
            secrets: stack.composed.secrets.clone(),
            aliases: stack.aliases.clone(),
            container_names: stack.container_names(),
            roles,
        }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Restart {
    #[default]
    No,
    /// Only after an end that a fault excuses.
    AfterFault,
    OnFailure,
    Always,
}

/// How a node is asked something.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "WrittenProbe")]
pub(crate) enum Probe {
    Request(Exchange),
    Run(String),
    Port(u16),
    /// Other hosts can connect to one of [`Config::awaited_ports`].
    Listener,
}

impl Probe {
    fn of_role(probe: &RoleProbe, problems: &mut Problems) -> Option<Self> {
        match probe {
            RoleProbe::Run(command) => Some(Self::Run(command.clone())),
            RoleProbe::Request(text, span) => {
                let parsed = Self::try_from(WrittenProbe::Request(text.clone()));
                if let Err(why) = &parsed {
                    problems.add(*span, format!("the configuration cannot be read: {why}"), "here");
                }
                parsed.ok()
            }
        }
    }
}

#[derive(Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "write a request such as \"GET /health\", { run = \"COMMAND\" } or { port = 8000 }"
)]
enum WrittenProbe {
    Request(String),
    Run { run: String },
    Port { port: u16 },
}

impl TryFrom<WrittenProbe> for Probe {
    type Error = String;

    fn try_from(written: WrittenProbe) -> Result<Self, String> {
        match written {
            WrittenProbe::Request(text) => {
                text.try_into().map(Self::Request).map_err(|why| format!("{why}; a command goes under `run`"))
            }
            WrittenProbe::Run { run } => Ok(Self::Run(run)),
            WrittenProbe::Port { port } => Ok(Self::Port(port)),
        }
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Survived {
    Unsynced,
    DiskError,
    CorruptFile,
    TruncateFile,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Period(pub(super) Duration);

impl TryFrom<String> for Period {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        firedrill::file::values::duration(&text).map(Self)
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Lookup {
    Host,
    Caller,
}

/// The shell commands behind the verb `read_only`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadOnlyMode {
    pub(crate) enter: String,
    pub(crate) leave: String,
    /// Where a replica takes the new connections of other hosts during the period.
    pub(crate) port: Option<u16>,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
struct Signal(i32);

impl TryFrom<String> for Signal {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        image::keys::signal(&name).map(Self)
    }
}

/// A grace period; `None` if it is unlimited.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
struct Grace(Option<Duration>);

impl TryFrom<String> for Grace {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        match firedrill::file::values::duration(&text) {
            Ok(grace) => Ok(Self(Some(grace))),
            Err(_) if text == "unlimited" => Ok(Self(None)),
            Err(why) => {
                Err(format!("`stop_grace` must be a duration such as \"30s\", or \"unlimited\": {why}"))
            }
        }
    }
}

/// A node, as the texts of a configuration can speak of it.
pub(crate) struct Place<'a> {
    hosts: &'a Hosts,
    /// Those of its service, or all.
    group: Vec<usize>,
}

impl<'a> Place<'a> {
    pub(crate) fn of(hosts: &'a Hosts, config: &Config) -> Self {
        let service = config.member.as_ref().and_then(|member| member.services.get(&member.service));
        Self { hosts, group: service.cloned().unwrap_or_else(|| (0..hosts.count()).collect()) }
    }

    /// Puts names and addresses into a text: `{node}`, `{ip}`, `{index}`, `{nodes}`, `{peers}`, and `{peers:PORT}` with a port
    /// behind each name.
    pub(crate) fn fill(&self, text: &str) -> String {
        placeholders::expand(text, Syntax::Shell, |word| self.word(word))
    }

    /// What [`Self::fill`] replaces in a command, as a clause for the message of its failure.
    pub(crate) fn substitutions(&self, command: &str) -> String {
        placeholders::substitutions(command, |word| self.word(word))
    }

    fn word(&self, word: &str) -> Option<String> {
        let (name, port) = word.split_once(':').map_or((word, None), |(name, port)| (name, Some(port)));
        let list = |with_itself| {
            let names = self
                .group
                .iter()
                .filter(|host| with_itself || **host != self.hosts.own_index())
                .map(|host| self.hosts.name(*host));
            let with_port =
                |name: &str| port.map_or_else(|| name.to_owned(), |port| format!("{name}:{port}"));
            names.map(with_port).collect::<Vec<_>>().join(",")
        };
        Some(match name {
            "node" => self.hosts.own_name().to_owned(),
            "ip" => self.hosts.own_address().to_string(),
            "index" => self.group.iter().position(|host| *host == self.hosts.own_index())?.to_string(),
            "nodes" => list(true),
            "peers" => list(false),
            _ => return None,
        })
    }
}
