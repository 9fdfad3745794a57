//! `[config]` of a drill: which program runs on the nodes, and how clients speak with it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use firedrill::HostIx;
use firedrill::file::{Problems, Table, Value, configured};
use firedrill::scenario::stack::{RoleProbe, Section, Service, Stack};
use serde::Deserialize;

use super::placeholders::{self, Syntax};
use crate::fs::{Fate, Promises};
use crate::loader::{Program, elf};
use crate::net::packet::Hosts;

/// How long a service gets to end on `SIGTERM`, as under Kubernetes. PostgreSQL would wait for its last client.
const STOP_GRACE: Duration = Duration::from_secs(30);

/// The keys of [`Config`], for people.
pub(crate) const KEYS: &[(&str, &str)] = &[
    (
        "program",
        "The command line, in which {node}, {index}, {ip}, {nodes} and {peers:PORT} are filled in. {literal:node} gives {node}.",
    ),
    (
        "program_lookup",
        "Whose PATH finds the program: that of the \"host\", or of the \"caller\" of firedrill [default: host; with [nodes], caller].",
    ),
    ("env", "Environment variables. The program inherits none."),
    (
        "default_env",
        "Whether PATH, HOME, USER and PYTHONUNBUFFERED are set [default: true; with [nodes], false].",
    ),
    (
        "path",
        "Directories to put in front of its PATH, such as \".venv/bin\" or \"/usr/lib/postgresql/*/bin\".",
    ),
    ("setup", "A shell command that runs before the program, once for each disk."),
    (
        "restart",
        "When a supervisor starts it again, a second after its end: \"no\", \"after-fault\", \"on-failure\" or \"always\" [default: no].",
    ),
    (
        "stop_grace",
        "How long `stop` waits after SIGTERM before it kills the program [default: 30s; with [nodes], \"unlimited\"].",
    ),
    (
        "keep_host_up",
        "Whether the host stays up when a program that `ends` has finished [default: true; with [nodes], only if a check runs there].",
    ),
    (
        "wait_for_setup",
        "Only in [config]: whether the drill begins once all programs are ready [default: true if there is a service, client or driver].",
    ),
    ("files", "Files to create in its working directory, by name."),
    ("root", "Whether it starts as root. Otherwise it is an ordinary user, who owns all files."),
    (
        "ends",
        "Whether it ends by itself, as a test does: then it has to, and with exit code 0. Random drills spare it.",
    ),
    (
        "file_system",
        "What survives a power loss: what \"posix\" promises, or what \"ext4\" keeps [default: posix].",
    ),
    (
        "power_loss",
        "Whether a power loss leaves unsynced data \"lost\", \"kept\", \"torn\" or \"mixed\" [default: the seed decides].",
    ),
    ("preempt", "Whether threads switch at any system call, and not only when they wait [default: true]."),
    (
        "survives",
        "Faults of a broken disk that random drills draw too: \"unsynced\", \"disk_error\", \"corrupt_file\", \"truncate_file\".",
    ),
    (
        "shared_boot",
        "Up to this moment, eight neighbouring seeds run as the first of them, so `fuzz` boots once for all. It sets this by itself \
         unless a program `ends`; \"0s\" turns that off.",
    ),
    (
        "ready",
        "A request that succeeds once it can serve: \"GET /health\", \"REDIS PING\" or \"TCP :11211 version\". Or a shell \
         command: { run = \"pg_isready\" }. Or { port = 5432 }, once it listens.",
    ),
    ("state", "Named requests whose responses show its state, such as its role."),
    ("write", "How clients write {value} under {key}: \"PUT /keys/{key} {value}\"."),
    ("read", "How clients read what is under {key}: \"GET /keys/{key}\"."),
    (
        "headers",
        "HTTP headers of all these requests. In `write`, `read` and `value`, {key:base64} and {value:base64} are encoded.",
    ),
    ("value", "The pattern around {value} in the response to a read [default: its last number]."),
    (
        "refused",
        "Texts in a response that mean that the request had no effect and never will, such as \"503\" or \"not leader\". \
         \"not listening\" stands for a closed port.",
    ),
];

/// How a node is set up.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The command line.
    pub(crate) program: CommandLine,
    /// Variables of its environment; it sees no others.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) path: Vec<String>,
    pub(crate) setup: Option<String>,
    #[serde(default)]
    pub(crate) restart: Restart,
    /// The defaults of these three depend on the form of the file, so each has a method.
    default_env: Option<bool>,
    stop_grace: Option<Grace>,
    keep_host_up: Option<bool>,
    /// Its place in the stack, if the file has one.
    #[serde(skip)]
    pub(crate) member: Option<Member>,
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
    /// These four are needed before the configuration is read. Here they are checked.
    #[serde(rename = "program_lookup")]
    _program_lookup: Option<Lookup>,
    #[serde(rename = "wait_for_setup")]
    _wait_for_setup: Option<bool>,
    #[serde(default, rename = "survives")]
    _survives: Vec<Survived>,
    #[serde(rename = "shared_boot")]
    _shared_boot: Option<Moment>,
    /// A request that is answered with success once the program can serve.
    pub(crate) ready: Option<Probe>,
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
    pub(super) fn read(table: &Table, host: HostIx, stack: &Stack, problems: &mut Problems) -> Option<Self> {
        let service = stack.service_of(host);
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
        if looks_on_host
            && let Some(name) = config.program.args.get(1).and_then(|path| Path::new(path).file_name())
        {
            config.program.name = name.display().to_string();
        }
        config.member = service.map(|service| Member::new(host, service, stack, problems));
        Some(config)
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
            None => (!self.is_shorthand()).then_some(STOP_GRACE),
        }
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
    has_setup: bool,
    is_shorthand: bool,
    runs_checks: bool,
    /// The hosts of every service.
    pub(crate) services: BTreeMap<String, Vec<usize>>,
    pub(crate) roles: BTreeMap<String, Probe>,
}

impl Member {
    fn new(host: HostIx, service: &Service, stack: &Stack, problems: &mut Problems) -> Self {
        let replicas =
            |service: &Service| (service.name.clone(), service.hosts.iter().map(|host| host.0).collect());
        let roles = stack
            .roles
            .iter()
            .filter_map(|role| Some((role.name.clone(), Probe::of_role(&role.probe, problems)?)));

        Self {
            service: service.name.clone(),
            section: service.section,
            has_driver: stack.driver.is_some(),
            has_setup: stack.has_setup,
            is_shorthand: service.is_shorthand,
            runs_checks: stack.checks.iter().any(|check| check.host == host),
            services: stack.services.iter().map(replicas).collect(),
            roles: roles.collect(),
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
struct Moment;

impl TryFrom<String> for Moment {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        firedrill::file::values::duration(&text).map(|_| Self)
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Lookup {
    Host,
    Caller,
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

/// What stands before and behind a value.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Around {
    before: String,
    behind: String,
    is_base64: bool,
}

impl TryFrom<String> for Around {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_base64 = text.contains("{value:base64}");
        let (before, behind) = text
            .split_once(if is_base64 { "{value:base64}" } else { "{value}" })
            .filter(|(before, _)| !before.is_empty())
            .ok_or("write the pattern around {value} in a response, such as '\"value\":{value}'")?;
        Ok(Self { before: before.to_owned(), behind: behind.to_owned(), is_base64 })
    }
}

impl Around {
    /// The value in an answer.
    pub(crate) fn find(&self, answer: &str) -> Option<u64> {
        let Self { before, behind, is_base64 } = self;
        let is_digit = |char: char| {
            char.is_ascii_digit() || *is_base64 && (char.is_ascii_alphabetic() || "+/=".contains(char))
        };
        let after = answer.split(before.as_str()).skip(1);
        after
            .filter_map(|rest| {
                let (digits, rest) = rest.split_at(rest.len() - rest.trim_start_matches(is_digit).len());
                let digits = if *is_base64 { BASE64_STANDARD.decode(digits).ok()? } else { digits.into() };
                String::from_utf8(digits).ok()?.parse().ok().filter(|_| rest.starts_with(behind.as_str()))
            })
            .next()
    }
}

/// An executable file and its arguments.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct CommandLine {
    pub(crate) program: Arc<Program>,
    pub(crate) args: Vec<String>,
    /// The name of the file that the line names: of a script, not of its interpreter.
    pub(crate) name: String,
}

impl TryFrom<String> for CommandLine {
    type Error = String;

    fn try_from(line: String) -> Result<Self, String> {
        let mut args = shlex::split(&line).ok_or("it has an unclosed quote")?;
        let name = args.first().ok_or("it names no program")?;
        args.iter().try_for_each(|arg| {
            placeholders::check(arg, Syntax::Shell, &["node", "ip", "index", "nodes", "peers"])
        })?;
        // The lines of a stack begin so. Any other file may mean such a word literally.
        if let Some(word) = args
            .iter()
            .find(|arg| name == "/usr/bin/env" && ["&&", "||", "|", ">", ">>", "2>&1"].contains(&&***arg))
        {
            return Err(format!(
                "no shell reads this line, so {word} would be an argument; write sh -c '…; exec PROGRAM'"
            ));
        }
        let mut path = find(name)?;
        let file = path.file_name().unwrap_or_default().display().to_string();
        if !name.contains('/') {
            // Some programs look for their files beside themselves, and have no `PATH` here.
            args[0] = path.display().to_string();
        }
        for _ in 0..SCRIPTS_MAX {
            let Some(interpreter) = interpreter(&path)? else { break };
            args.splice(..1, interpreter.into_iter().chain([path.display().to_string()]));
            path = find(&args[0])?;
        }
        Ok(Self { program: Arc::new(Program::open(&path)?), args, name: file })
    }
}

/// How many scripts may be each other's interpreters: as many as Linux allows.
const SCRIPTS_MAX: usize = 4;

/// What a script says runs it, with an argument at most; nothing for other files.
fn interpreter(path: &Path) -> Result<Option<Vec<String>>, String> {
    let mut head = Vec::new();
    let file = File::open(path).map_err(|error| format!("{}: {error}", path.display()))?;
    // What cannot be read is reported by who needs more of it.
    let _ = file.take(elf::HEAD_BYTES as u64).read_to_end(&mut head);
    let Some(words) = elf::shebang(&head) else { return Ok(None) };
    let line = String::from_utf8_lossy(&words.join(&b' ')).into_owned();
    let (name, argument) =
        line.trim().split_once(' ').map_or((line.trim(), None), |(name, argument)| (name, Some(argument)));
    Ok(Some(match argument {
        // `env` would look in the node's `PATH`, and the drill means ours.
        Some(program) if name.ends_with("/env") => {
            let words = program.strip_prefix("-S").unwrap_or(program).split_whitespace().map(str::to_owned);
            let mut words: Vec<String> = words.collect();
            let first =
                words.first_mut().ok_or_else(|| format!("{}: {line} names no program", path.display()))?;
            *first = find(first)?.display().to_string();
            words
        }
        _ => [name].into_iter().chain(argument).map(str::to_owned).collect(),
    }))
}

/// Where a program lies: at its path, or in a folder of `PATH`.
fn find(name: &str) -> Result<PathBuf, String> {
    if let Some((variable, _)) = name.split_once('=').filter(|_| !Path::new(name).exists()) {
        return Err(format!("no shell reads this line; set {variable} in `env`, or write sh -c '…'"));
    }
    if name.contains('/') {
        return Ok(name.into());
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut places = std::env::split_paths(&folders).map(|folder| folder.join(name));
    places.find(|place| place.is_file()).ok_or_else(|| {
        format!("there is no program {name} on this machine; for one in this folder, write ./{name}")
    })
}

/// Something that a client sends, and how it speaks.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Exchange {
    /// As the file has it.
    pub(crate) text: String,
    /// None for the first port at which the program listens.
    pub(crate) port: Option<u16>,
    pub(crate) speaks: Speaks,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Speaks {
    Http {
        method: String,
        path: String,
        body: String,
    },
    /// A line, which is answered by a line.
    Lines(String),
    /// A command in the protocol of Redis.
    Redis(Vec<String>),
}

impl TryFrom<String> for Exchange {
    type Error = String;

    /// Reads `PUT /keys/{key} {value}`, `GET :8080/health`, `REDIS :6379 SET {key} {value}` or `TCP :11211 get {key}`.
    fn try_from(whole: String) -> Result<Self, String> {
        const EXAMPLES: &str = "write for example \"PUT /keys/{key} {value}\", \"GET :8080/health\" or \"REDIS :6379 GET {key}\"";
        let (method, rest) = whole.split_once(' ').ok_or(EXAMPLES)?;
        let (target, body) = rest.split_once(' ').unwrap_or((rest, ""));
        let (port, path) = match target.strip_prefix(':') {
            Some(target) => {
                let end = target.find('/').unwrap_or(target.len());
                let port = target[..end]
                    .parse()
                    .map_err(|_| format!("{:?} is not a port; {EXAMPLES}", &target[..end]))?;
                (Some(port), &target[end..])
            }
            None => (None, target),
        };
        let text = if port.is_some() && path.is_empty() { body } else { rest };
        let speaks = match method {
            "TCP" => Speaks::Lines(text.to_owned()),
            "REDIS" => {
                let words = shlex::split(text).filter(|words| !words.is_empty());
                Speaks::Redis(words.ok_or("REDIS needs a command, with balanced quotes")?)
            }
            "GET" | "PUT" | "POST" | "DELETE" | "PATCH" | "HEAD" if path.starts_with('/') => {
                Speaks::Http { method: method.to_owned(), path: path.to_owned(), body: body.to_owned() }
            }
            _ => return Err(EXAMPLES.to_owned()),
        };
        placeholders::check(rest, Syntax::Request, &["key", "value", "length"])?;
        Ok(Self { text: whole, port, speaks })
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

/// The folder where programs run: that of this command, so that they find what is beside it.
pub(crate) fn folder() -> PathBuf {
    std::env::current_dir().unwrap_or_else(|_| Path::new("/").to_owned())
}
