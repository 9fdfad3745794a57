//! Takes layers and environment, and returns a checked [`Config`] or every problem.
//!
//! The values of each layer are checked by their own rules even if a later layer overrides them, so an override hides
//! no mistake. Rules that relate two keys are checked on the merged result, and only if both values could be read, so
//! that one mistake is reported once.
//!
//! Absent: a way for a later layer to unset a key; TOML has no null.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::net::SocketAddr;

use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

use super::issuance::IssuanceDraft;
use super::keys::{self, ENV_PREFIX, ENV_SEPARATOR, KEYS, Key, Kind, SECTIONS, env_of_section};
use super::netting::NettingDraft;
use super::problem::{Place, Problem, Problems};
use super::server::{self, HealthConfig, ServerDraft};
use super::value::{self, Dialled, Given, Parsed, Seeds, Why, quoted};
use super::{ADVERTISE, Config, LedgerId, Secret, StoreConfig, StoreUrl, nearest};
use crate::facts::Facts;
use crate::id::{ClusterName, NodeId};
use crate::limits::{PUSH_INTERVAL_MS_MIN, SECRET_BYTES_MIN, SUSPICION_PER_PUSH_MIN};

/// The text a layer was parsed from.
#[derive(Clone, Copy)]
pub struct Origin<'a> {
    /// Its name in messages, such as a file's path; may be empty.
    pub name: &'a str,
    /// The whole text: the spans of the layer's table point into it.
    pub text: &'a str,
}

impl fmt::Debug for Origin<'_> {
    /// Only the name: the text may contain a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Origin").field("name", &self.name).finish_non_exhaustive()
    }
}

/// One source of settings: a file, or a table of a scenario.
#[derive(Clone, Copy)]
pub struct Layer<'a> {
    /// A table with the sections of [`SECTIONS`].
    pub table: &'a DeTable<'a>,
    /// Where it comes from.
    pub origin: Origin<'a>,
}

impl fmt::Debug for Layer<'_> {
    /// Only the origin: the table may contain a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Layer").field("origin", &self.origin).finish_non_exhaustive()
    }
}

impl Config {
    /// Reads one file.
    ///
    /// `env` holds environment variables by name; those that do not concern the configuration are ignored, as
    /// are empty ones, except for those of `node_id` and `cluster_name`. They override the file.
    ///
    /// # Errors
    /// Only the first syntax error, or else everything that is wrong.
    pub fn parse(text: &str, env: &BTreeMap<String, String>) -> Result<Self, Problems> {
        let origin = Origin { name: "", text };
        match DeTable::parse(text) {
            Ok(table) => Self::from_layers(&[Layer { table: table.get_ref(), origin }], env),
            Err(error) => {
                let span = error.span().unwrap_or(text.len()..text.len());
                // Only the message: the error's own display quotes the line, which may contain the secret.
                let message = format!("this is not TOML: {}", error.message());
                let place = place_in(&origin, 0, span);
                Err(Problems::one(Problem { key: String::new(), place, message, help: None }))
            }
        }
    }

    /// Merges layers key by key, later ones over earlier ones and the environment over all, and checks them.
    ///
    /// # Errors
    /// Everything that is wrong, each with its place.
    pub fn from_layers(layers: &[Layer<'_>], env: &BTreeMap<String, String>) -> Result<Self, Problems> {
        let mut reader = Reader { layers, env, problems: Vec::new() };
        reader.refuse_unknown_keys();
        reader.refuse_unknown_variables();

        let draft = Draft::read(&mut reader);
        draft.check_relations(&mut reader.problems);
        let idle = reader.idle_sections();
        match Problems::of(reader.problems) {
            Some(problems) => Err(problems),
            None => Ok(Self { idle, ..draft.finish() }),
        }
    }
}

fn place_in(origin: &Origin<'_>, layer: usize, span: core::ops::Range<usize>) -> Place {
    let before = &origin.text.as_bytes()[..span.start.min(origin.text.len())];
    let line = 1 + before.iter().filter(|&&byte| byte == b'\n').count();
    Place::File { layer, name: String::from(origin.name), line, span }
}

/// What the sources say about one key.
pub(super) enum Slot<T> {
    /// Nothing: the default holds.
    Unset,
    /// Something unusable, which was reported.
    Broken,
    /// A value, and where it was given.
    Set(T, Place),
}

impl<T> Slot<T> {
    pub(super) fn or(self, default: T) -> T {
        match self {
            Self::Set(value, _) => value,
            Self::Unset | Self::Broken => default,
        }
    }

    pub(super) fn some(self) -> Option<T> {
        match self {
            Self::Set(value, _) => Some(value),
            Self::Unset | Self::Broken => None,
        }
    }
}

impl<T: Copy> Slot<T> {
    /// The effective value and its place (none for a default); `None` if it is unusable.
    pub(super) fn effective(&self, default: T) -> Option<(T, Option<&Place>)> {
        match self {
            Self::Unset => Some((default, None)),
            Self::Broken => None,
            Self::Set(value, place) => Some((*value, Some(place))),
        }
    }
}

pub(super) struct Reader<'a> {
    layers: &'a [Layer<'a>],
    env: &'a BTreeMap<String, String>,
    pub(super) problems: Vec<Problem>,
}

impl<'a> Reader<'a> {
    /// Reads a key wherever it is set, and keeps the last value.
    pub(super) fn slot<T>(&mut self, key: &Key, parse: impl Fn(Given<'a>) -> Parsed<T>) -> Slot<T> {
        let mut slot = Slot::Unset;
        for (given, place) in self.given(key) {
            slot = match parse(given) {
                Ok(value) => Slot::Set(value, place),
                Err(faults) => {
                    for fault in faults {
                        self.problems.push(located(key, &place, fault, self.layers));
                    }
                    Slot::Broken
                }
            };
        }
        slot
    }

    /// Reads a key that is a whole number, within the bounds of its kind.
    pub(super) fn number(&mut self, key: &Key, why: Why) -> Slot<u64> {
        let Kind::U64 { min, max } = key.kind else { return Slot::Unset };
        self.slot(key, |given| value::integer(given, min..=max, why))
    }

    fn given(&self, key: &Key) -> Vec<(Given<'a>, Place)> {
        let mut given = Vec::new();
        for (index, layer) in self.layers.iter().enumerate() {
            if let Some(value) = table_of(layer.table, key.section).and_then(|section| section.get(key.name))
            {
                given.push((Given::Toml(value), place_in(&layer.origin, index, value.span())));
            }
        }
        if self.env.is_empty() {
            return given;
        }

        let variable = key.env();
        // An empty name is a template that was not filled in. Without it, the node would take a random id, or join the default cluster.
        let may_be_empty = ![keys::NODE_ID, keys::CLUSTER_NAME].contains(key);
        if let Some(text) = self.env.get(&variable).filter(|text| !(may_be_empty && text.is_empty())) {
            given.push((Given::Env(text), Place::Env { variable }));
        }
        given
    }

    /// Sections with an `enabled` key that set something else, but not `enabled`.
    fn idle_sections(&self) -> Vec<&'static str> {
        let switches = KEYS.iter().filter(|key| key.name == "enabled" && self.given(key).is_empty());
        let is_given = |section: &str| {
            let within = |key: &&Key| key.section.split('.').next() == Some(section);
            KEYS.iter().filter(within).any(|key| !self.given(key).is_empty())
        };
        switches.map(|key| key.section).filter(|section| *section != "cluster" && is_given(section)).collect()
    }

    fn refuse_unknown_keys(&mut self) {
        for (index, layer) in self.layers.iter().enumerate() {
            for (name, value) in layer.table {
                let known = is_section(name.get_ref());
                self.refuse_unless_section(index, name, value, known.then_some(name.get_ref()));
            }
        }
    }

    /// Goes on into a table that is a section; refuses anything else.
    fn refuse_unless_section(
        &mut self,
        index: usize,
        name: &Spanned<DeString<'_>>,
        value: &Spanned<DeValue<'_>>,
        section: Option<&str>,
    ) {
        let origin = &self.layers[index].origin;
        let place = || place_in(origin, index, name.span());
        match (section, value.get_ref()) {
            (None, _) => self.problems.push(unknown_section(name.get_ref(), place())),
            (Some(section), DeValue::Table(table)) => self.refuse_unknown_keys_in(index, section, table),
            (Some(section), _) => self.problems.push(not_a_section(section, value, place())),
        }
    }

    fn refuse_unknown_keys_in(&mut self, index: usize, section: &str, table: &DeTable<'_>) {
        for (name, value) in table {
            let within = format!("{section}.{}", name.get_ref());
            if is_section(&within) {
                self.refuse_unless_section(index, name, value, Some(&within));
                continue;
            }
            let origin = &self.layers[index].origin;
            let place = || place_in(origin, index, name.span());
            let name = name.get_ref().as_ref();
            if !keys::keys_of(section).any(|key| key.name == name) {
                self.problems.push(unknown_key(section, name, place()));
            }
        }
    }

    fn refuse_unknown_variables(&mut self) {
        let env = self.env;
        for (variable, text) in env.iter().filter(|(name, _)| name.starts_with(ENV_PREFIX)) {
            let known = KEYS.iter().any(|key| key.env() == *variable);
            if !known && !text.is_empty() {
                self.problems.extend(unknown_variable(variable));
            }
        }
    }
}

fn is_section(name: &str) -> bool {
    SECTIONS.iter().any(|(known, _)| *known == name)
}

/// The table of a section, such as `netting.sweep`.
fn table_of<'a>(layer: &'a DeTable<'a>, section: &str) -> Option<&'a DeTable<'a>> {
    section.split('.').try_fold(layer, |table, name| table.get(name)?.get_ref().as_table())
}

/// Completes a fault with its key and place.
fn located(key: &Key, place: &Place, fault: value::Fault, layers: &[Layer<'_>]) -> Problem {
    let path = match fault.index {
        Some(index) => format!("{}[{index}]", key.path()),
        None => key.path(),
    };
    let place = match (place, fault.span) {
        (Place::File { layer, .. }, Some(span)) => place_in(&layers[*layer].origin, *layer, span),
        _ => place.clone(),
    };
    let message = format!("{path} {}", fault.message);
    Problem { key: path, place, message, help: fault.help }
}

fn unknown_section(name: &str, place: Place) -> Problem {
    let help = if let Some(key) = KEYS.iter().find(|key| key.name == name) {
        format!("{name} belongs in [{}]", key.section)
    } else if let Some(section) = nearest(name, SECTIONS.map(|(section, _)| section)) {
        format!("did you mean [{section}]?")
    } else {
        let known = SECTIONS.map(|(section, _)| format!("[{section}]"));
        format!("there are {}", known.join(", "))
    };
    let message = format!("{} is not a section of the configuration", quoted(name));
    Problem { key: String::from(name), place, message, help: Some(help) }
}

fn not_a_section(name: &str, value: &Spanned<DeValue<'_>>, place: Place) -> Problem {
    let found = value.get_ref().type_str();
    let message = format!("{name} must be a table, but is of type {found}");
    let help = Some(format!("begin the section with [{name}] on a line of its own"));
    Problem { key: String::from(name), place, message, help }
}

/// The sections within a section, without its name.
fn parts_of(section: &str) -> impl Iterator<Item = &'static str> {
    SECTIONS.iter().filter_map(move |(known, _)| known.strip_prefix(section)?.strip_prefix('.'))
}

fn unknown_key(section: &str, name: &str, place: Place) -> Problem {
    let names = || keys::keys_of(section).map(|key| key.name);
    let help = if let Some(key) = KEYS.iter().find(|key| key.name == name) {
        format!("{name} belongs in [{}]", key.section)
    } else if let Some(near) = nearest(name, names()) {
        format!("did you mean {near}?")
    } else if let Some(near) = nearest(name, parts_of(section)) {
        format!("did you mean [{section}.{near}]?")
    } else {
        format!("[{section}] has {}", names().collect::<Vec<_>>().join(", "))
    };
    let message = format!("{} is not a key of [{section}]", quoted(name));
    Problem { key: format!("{section}.{name}"), place, message, help: Some(help) }
}

/// A variable that looks like an override but is not. Others with the same prefix are ignored: an orchestrator derives
/// variables from a service's name (`FIREDRILL_SERVER_PORT`), and nobody mistyped those.
fn unknown_variable(variable: &str) -> Option<Problem> {
    let rest = variable.strip_prefix(ENV_PREFIX)?;
    let known: Vec<String> = KEYS.iter().map(Key::env).collect();
    let single = |name: &str| name.replacen(ENV_SEPARATOR, "_", 1) == variable;
    let help = if let Some(meant) = known.iter().find(|name| single(name)) {
        format!("section and key are separated by two underscores: {meant}")
    } else {
        let (section, name) = rest.rsplit_once(ENV_SEPARATOR)?;
        let sections = SECTIONS.map(|(section, _)| (section, env_of_section(section)));
        let near = nearest(section, sections.iter().map(|(_, variable)| &**variable))?;
        let (section, _) = sections.iter().find(|(_, variable)| variable == near)?;
        // Only the key: with the common prefix of a section, any two variables would be similar.
        let near = nearest(name, keys::keys_of(section).map(|key| key.name));
        match keys::keys_of(section).find(|key| Some(key.name) == near) {
            Some(near) => format!("did you mean {}?", near.env()),
            None => {
                format!("known are {}", keys::keys_of(section).map(Key::env).collect::<Vec<_>>().join(", "))
            }
        }
    };
    Some(Problem {
        key: String::from(variable),
        place: Place::Env { variable: String::from(variable) },
        message: format!("{variable} overrides nothing: there is no such key"),
        help: Some(help),
    })
}

/// Every key, read but not yet related to the others.
struct Draft {
    enabled: Slot<bool>,
    secret: Slot<Secret>,
    accepted_secrets: Slot<Vec<Secret>>,
    secrets_file: Slot<String>,
    cluster_name: Slot<ClusterName>,
    node_id: Slot<NodeId>,
    bind_addr: Slot<SocketAddr>,
    advertise_addr: Slot<Dialled>,
    seed_peers: Slot<Seeds>,
    facts: Slot<Facts>,
    push_interval_ms: Slot<u64>,
    suspicion_timeout_ms: Slot<u64>,
    server: ServerDraft,
    detailed_health: Slot<bool>,
    issuance: IssuanceDraft,
    netting: NettingDraft,
    store_url: Slot<StoreUrl>,
    store_secret: Slot<Secret>,
    ledger_id: Slot<LedgerId>,
    state_folder: Slot<String>,
    max_connections: Slot<u64>,
    defaults: Config,
}

impl Draft {
    fn read(reader: &mut Reader<'_>) -> Self {
        const PUSH: Why = Why { least: "a shorter interval would do little besides pushing", most: "" };
        const CONNECTIONS: Why =
            Why { least: "issuance, health checks and payments need one each", most: "" };

        Self {
            enabled: reader.slot(&keys::ENABLED, value::boolean),
            secret: reader.slot(&keys::SECRET, value::secret),
            accepted_secrets: reader.slot(&keys::ACCEPTED_SECRETS, value::secrets),
            secrets_file: reader.slot(&keys::SECRETS_FILE, value::file_path),
            cluster_name: reader.slot(&keys::CLUSTER_NAME, |given| value::name(given, ClusterName::new)),
            node_id: reader.slot(&keys::NODE_ID, |given| value::name(given, NodeId::new)),
            bind_addr: reader.slot(&keys::BIND_ADDR, value::listen_addr),
            advertise_addr: reader.slot(&keys::ADVERTISE_ADDR, value::dial_addr),
            seed_peers: reader.slot(&keys::SEED_PEERS, value::seeds),
            facts: reader.slot(&keys::FACTS, value::facts),
            push_interval_ms: reader.number(&keys::PUSH_INTERVAL_MS, PUSH),
            suspicion_timeout_ms: reader.number(&keys::SUSPICION_TIMEOUT_MS, Why { least: "", most: "" }),
            server: ServerDraft::read(reader),
            detailed_health: reader.slot(&server::DETAILED, value::boolean),
            issuance: IssuanceDraft::read(reader),
            netting: NettingDraft::read(reader),
            store_url: reader.slot(&keys::STORE_URL, value::store_url),
            store_secret: reader.slot(&keys::STORE_SECRET, value::secret),
            ledger_id: reader.slot(&keys::LEDGER_ID, value::ledger_id),
            state_folder: reader.slot(&keys::STATE_FOLDER, value::folder_path),
            max_connections: reader.number(&keys::MAX_CONNECTIONS, CONNECTIONS),
            defaults: Config::default(),
        }
    }

    fn check_relations(&self, problems: &mut Vec<Problem>) {
        problems.extend(self.check_secret());
        problems.extend(self.check_wildcard());
        problems.extend(self.check_suspicion());
        problems.extend(self.check_store_secret());
        self.server.check_relations(problems);
        self.issuance.check_relations(&self.node_id, problems);
        self.netting.check_relations(&self.node_id, problems);
    }

    /// An enabled cluster needs a secret of some length.
    fn check_secret(&self) -> Option<Problem> {
        let Slot::Set(true, enabled_at) = &self.enabled else { return None };
        let key = keys::SECRET.path();
        let variable = keys::SECRET.env();
        match &self.secret {
            Slot::Broken => None,
            Slot::Unset if !matches!(self.secrets_file, Slot::Unset) => None,
            Slot::Unset => Some(Problem {
                message: format!("{key} is needed, because cluster.enabled is true ({enabled_at})"),
                key,
                place: Place::Missing,
                help: Some(format!(
                    "set {variable} to at least {SECRET_BYTES_MIN} random bytes, the same on every node \
                     (openssl rand -hex 32)"
                )),
            }),
            Slot::Set(secret, place) => value::secret_problem(secret.as_str()).map(|problem| Problem {
                message: format!("{key} {problem}"),
                key,
                place: place.clone(),
                help: Some(String::from("generate one: openssl rand -hex 32")),
            }),
        }
    }

    /// What keys checksums must not be guessed.
    fn check_store_secret(&self) -> Option<Problem> {
        let Slot::Set(secret, place) = &self.store_secret else { return None };
        let bytes = secret.as_bytes().len();
        (bytes < SECRET_BYTES_MIN).then(|| Problem {
            key: keys::STORE_SECRET.path(),
            place: place.clone(),
            message: format!(
                "store.secret is {bytes} bytes long, but at least {SECRET_BYTES_MIN} are needed: a short secret can be \
                 guessed"
            ),
            help: Some(String::from("generate one: openssl rand -hex 32")),
        })
    }

    /// Peers are told the bound address unless another one is set, and cannot dial a wildcard.
    fn check_wildcard(&self) -> Option<Problem> {
        let Slot::Set(bound, place) = &self.bind_addr else { return None };
        let unset = matches!(self.advertise_addr, Slot::Unset);
        (unset && value::is_wildcard(*bound)).then(|| Problem {
            key: keys::BIND_ADDR.path(),
            place: place.clone(),
            message: format!(
                "cluster.bind_addr is the wildcard \"{bound}\", which no peer can dial, and cluster.advertise_addr \
                 is not set"
            ),
            help: Some(String::from(
                "set cluster.advertise_addr to the address at which peers reach this node, such as 10.0.1.7:7946",
            )),
        })
    }

    /// Below the ratio one late push evicts a healthy peer.
    fn check_suspicion(&self) -> Option<Problem> {
        let defaults = &self.defaults.cluster;
        let (push_ms, push_at) = self.push_interval_ms.effective(defaults.push_interval_ms)?;
        let (suspicion_ms, suspicion_at) =
            self.suspicion_timeout_ms.effective(defaults.suspicion_timeout_ms)?;
        let least_ms = u128::from(push_ms) * u128::from(SUSPICION_PER_PUSH_MIN);
        if u128::from(suspicion_ms) >= least_ms {
            return None;
        }
        let most_push_ms = suspicion_ms / SUSPICION_PER_PUSH_MIN;
        let raise = (least_ms <= u128::from(u64::MAX))
            .then(|| format!("raise suspicion_timeout_ms to {least_ms} or more"));
        let lower = (most_push_ms >= PUSH_INTERVAL_MS_MIN)
            .then(|| format!("lower push_interval_ms to {most_push_ms} or less"));
        Some(Problem {
            key: keys::SUSPICION_TIMEOUT_MS.path(),
            // Reported where the suspicion timeout is set, or else where the interval is: the defaults agree.
            place: suspicion_at.or(push_at).cloned().unwrap_or(Place::Missing),
            message: format!(
                "cluster.suspicion_timeout_ms is {suspicion_ms} ({}), but cluster.push_interval_ms is {push_ms} \
                 ({}) and at least {SUSPICION_PER_PUSH_MIN} times that, {least_ms}, is needed: otherwise one \
                 late push evicts a healthy member",
                Provenance(suspicion_at),
                Provenance(push_at),
            ),
            help: Some([raise, lower].into_iter().flatten().collect::<Vec<_>>().join(", or ")),
        })
    }

    fn finish(self) -> Config {
        let Config { mut cluster, server, store, .. } = self.defaults;
        cluster.enabled = self.enabled.or(cluster.enabled);
        cluster.secret = self.secret.or(cluster.secret);
        cluster.accepted_secrets = self.accepted_secrets.or(cluster.accepted_secrets);
        cluster.secrets_file = self.secrets_file.some();
        cluster.cluster_name = self.cluster_name.or(cluster.cluster_name);
        cluster.node_id = self.node_id.some();
        cluster.bind_addr = self.bind_addr.or(cluster.bind_addr);
        let seeds = self.seed_peers.or(Seeds { addrs: cluster.seed_peers, names: cluster.seed_names });
        (cluster.seed_peers, cluster.seed_names) = (seeds.addrs, seeds.names);
        match self.advertise_addr.some() {
            Some(Dialled::Addr(addr)) => cluster.advertise_addr = Some(addr),
            Some(Dialled::Name(name)) => cluster.seed_names.push(format!("{ADVERTISE}{name}")),
            None => {}
        }
        cluster.facts = self.facts.or(cluster.facts);
        cluster.push_interval_ms = self.push_interval_ms.or(cluster.push_interval_ms);
        cluster.suspicion_timeout_ms = self.suspicion_timeout_ms.or(cluster.suspicion_timeout_ms);

        let max_connections = self.max_connections.or(store.max_connections.into());
        let store = StoreConfig {
            url: self.store_url.or(store.url),
            secret: self.store_secret.some(),
            ledger_id: self.ledger_id.some(),
            state_folder: self.state_folder.some(),
            max_connections: u16::try_from(max_connections).expect("the key's bound fits"),
            url_source: store.url_source,
        };
        Config {
            cluster,
            server: self.server.finish(server),
            health: HealthConfig { detailed: self.detailed_health.or(false) },
            issuance: self.issuance.finish(),
            netting: self.netting.finish(),
            idle: Vec::new(),
            store,
        }
    }
}

/// The place of a value, in words.
pub(super) struct Provenance<'a>(pub(super) Option<&'a Place>);

impl fmt::Display for Provenance<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(place) => fmt::Display::fmt(place, f),
            None => f.write_str("the default"),
        }
    }
}
