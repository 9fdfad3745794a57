//! The configuration of all hosts in the layers that a person would write: shared values in
//! `[config]`, exceptions in `[config_for.X]`, and nothing that the harness supplies or that is a default of the
//! production reader.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use firedrill::file::{Page, Written};
use firedrill_core::config::{
    Config, CreditConfig, Fencing, IssuanceConfig, NettingConfig, Secret, SweepConfig, keys_of,
};
use firedrill_core::id::NodeId;

use crate::scenario::folding::declared_facts;
use crate::scenario::hosts::own_list;
use crate::scenario::layers::without_older_peers;
use crate::scenario::model::{Host, HostIx};
use crate::scenario::nodes::{SECRET, Seeds, address};

/// Keys of a section with their values.
pub(super) type Entries = Vec<(&'static str, Written)>;

/// What to write.
#[derive(Debug)]
pub(super) struct Layers {
    /// The hosts that each host dials first, by default.
    pub(super) seeds: Seeds,
    /// `[config.cluster]`.
    pub(super) shared: Entries,
    /// `[config_for.X.cluster]`, by host.
    pub(super) single: Vec<Entries>,
    /// The sections that not every drill has; none where no host has any.
    pub(super) others: Vec<Section>,
}

/// The layers of one section.
#[derive(Debug)]
pub(super) struct Section {
    /// Its name.
    pub(super) name: &'static str,
    /// What most hosts share.
    pub(super) shared: Entries,
    /// By host.
    pub(super) single: Vec<Entries>,
}

impl Layers {
    /// The layers that give every host the configuration it has.
    pub(super) fn of(hosts: &[Host]) -> Self {
        let usual = Config::default().cluster;
        let mut layers =
            Self { seeds: Seeds::All, shared: Vec::new(), single: Vec::new(), others: others(hosts) };
        layers.single = hosts.iter().enumerate().map(|(ix, host)| identity(ix, host)).collect();
        let secrets = hosts.iter().map(|host| host.config.secret.as_bytes());
        layers.share("secret", secrets, SECRET.as_bytes(), |bytes| {
            Written::text(&String::from_utf8_lossy(bytes))
        });
        let accepted = hosts.iter().map(|host| &host.config.accepted_secrets);
        layers.share("accepted_secrets", accepted, &usual.accepted_secrets, |secrets| {
            let texts: Vec<_> =
                secrets.iter().map(|secret: &Secret| String::from_utf8_lossy(secret.as_bytes())).collect();
            Written::texts(texts.iter().map(AsRef::as_ref))
        });
        let names = hosts.iter().map(|host| host.config.cluster_name.as_str());
        layers.share("cluster_name", names, usual.cluster_name.as_str(), |name| Written::text(name));
        let pushes = hosts.iter().map(|host| host.config.push_interval_ms);
        layers.share("push_interval_ms", pushes, usual.push_interval_ms, |ms| Written::number(*ms));
        let suspicions = hosts.iter().map(|host| host.config.suspicion_timeout_ms);
        layers
            .share("suspicion_timeout_ms", suspicions, usual.suspicion_timeout_ms, |ms| Written::number(*ms));
        layers.share("facts", hosts.iter().map(|host| declared_facts(&host.config)), Vec::new(), |facts| {
            let texts: Vec<String> = facts.iter().map(|(name, value)| format!("{name}={value}")).collect();
            Written::texts(texts.iter().map(String::as_str))
        });
        layers.choose_seeds(hosts);
        layers
    }

    /// Writes one key: once for all where most hosts share a value, and for each that has another.
    fn share<T: PartialEq>(
        &mut self,
        key: &'static str,
        values: impl Iterator<Item = T>,
        usual: T,
        write: impl Fn(&T) -> Written,
    ) {
        let values: Vec<Option<T>> = values.map(Some).collect();
        share(&mut self.shared, &mut self.single, key, &values, &usual, write);
    }

    /// Takes the arrangement that fits most hosts, and lists the seeds of those that it does not fit.
    fn choose_seeds(&mut self, hosts: &[Host]) {
        let from_start: Vec<bool> = hosts.iter().map(|host| host.from_start).collect();
        let addresses: Vec<SocketAddr> = hosts.iter().map(|host| host.config.advertised()).collect();
        let misfits = |seeds: Seeds| -> Vec<usize> {
            let fits =
                |ix: usize, host: &Host| seeds.of(ix, &from_start, &addresses) == host.config.seed_peers;
            hosts.iter().enumerate().filter(|&(ix, host)| !fits(ix, host)).map(|(ix, _)| ix).collect()
        };
        let mut listed = misfits(self.seeds);
        for seeds in Seeds::EVERY {
            let others = misfits(seeds);
            if others.len() < listed.len() {
                (self.seeds, listed) = (seeds, others);
            }
        }
        for ix in listed {
            if let (Some(entries), Some(host)) = (self.single.get_mut(ix), hosts.get(ix)) {
                entries.push(("seed_peers", addresses_of(&host.config.seed_peers)));
            }
        }
    }
}

fn others(hosts: &[Host]) -> Vec<Section> {
    let issuance = Section::of("issuance", hosts, |host| host.issuance.as_ref().map(issuance));
    let mut netting = Section::of("netting", hosts, |host| host.netting.as_ref().map(netting));
    for (ix, entries) in netting.iter_mut().flat_map(|section| &mut section.single).enumerate() {
        if let Some(list) = own_list(hosts, HostIx(ix)) {
            entries.push(("nodes", Written::texts(list.iter().map(NodeId::as_str))));
        }
    }
    let sweep = Section::of("netting.sweep", hosts, |host| host.netting.as_ref().map(sweep));
    let credit =
        Section::of("netting.credit", hosts, |host| host.netting.as_ref()?.credit.as_ref().map(credit));
    // The harness turns netting on where a file has the section, and so has to find it.
    [issuance, netting, sweep, credit].into_iter().flatten().collect()
}

impl Section {
    fn of(name: &'static str, hosts: &[Host], tell: impl Fn(&Host) -> Option<Entries>) -> Option<Self> {
        let told: Vec<Option<Entries>> = hosts.iter().map(tell).collect();
        let keys: Vec<&'static str> = told.iter().flatten().next()?.iter().map(|(key, _)| *key).collect();
        let off = |told: &Option<Entries>| match told {
            Some(_) => Vec::new(),
            None if name.contains('.') => Vec::new(),
            None => vec![("enabled", Written::Atom("false".to_owned()))],
        };
        let mut layers = Self { name, shared: Vec::new(), single: told.iter().map(off).collect() };
        for (place, key) in keys.into_iter().enumerate() {
            let value = |told: &Option<Entries>| {
                told.as_ref().and_then(|told| told.get(place)).map(|(_, value)| value.clone())
            };
            let values: Vec<Option<Written>> = told.iter().map(value).collect();
            let usual = keys_of(name).find(|known| known.name == key).and_then(|known| known.default);
            let usual = Written::Atom(usual.unwrap_or_default().to_owned());
            share(&mut layers.shared, &mut layers.single, key, &values, &usual, Written::clone);
        }
        Some(layers)
    }
}

/// Every key of an issuance, as it would be written in a file: single-line values only, so that they can be compared
/// with the defaults of the production configuration. `failover`, `fencing` and `fence_z` have no fixed default, so a file always
/// gets them.
fn issuance(config: &IssuanceConfig) -> Entries {
    let IssuanceConfig {
        issuer,
        width,
        rate,
        genesis_ms,
        max_elapsed_per_seal,
        catchup_max_z,
        failover,
        has_new_defaults: _,
        silence_z,
        boot_grace_z,
        check_z,
        pull_z,
        probe_timeout_ms,
        eligible,
        fencing,
        fence_z,
        detail_z,
    } = config;
    let fencing = match fencing {
        Fencing::None => "none",
        Fencing::Majority => "majority",
    };
    let eligible = match eligible.is_empty() {
        true => Written::Atom("[]".to_owned()),
        false => Written::texts(eligible.iter().map(NodeId::as_str)),
    };
    vec![
        ("issuer", Written::text(issuer.as_str())),
        ("width", Written::number(*width)),
        ("rate", Written::text(&rate.to_string())),
        ("genesis_ms", Written::number(*genesis_ms)),
        ("max_elapsed_per_seal", Written::number(*max_elapsed_per_seal)),
        ("catchup_max_z", Written::number(*catchup_max_z)),
        ("failover", Written::Atom(failover.to_string())),
        ("silence_z", Written::number(silence_z.0)),
        ("boot_grace_z", Written::number(boot_grace_z.0)),
        ("check_z", Written::number(check_z.0)),
        ("pull_z", Written::number(pull_z.0)),
        ("probe_timeout_ms", Written::number(*probe_timeout_ms)),
        ("eligible", eligible),
        ("fencing", Written::text(fencing)),
        ("fence_z", Written::number(fence_z.0)),
        ("detail_z", Written::number(detail_z.0)),
    ]
}

/// What the issuance of a host is from its first restart on, where that is not what it was.
pub(super) fn restarted(host: &Host) -> Entries {
    let Some(later) = &host.restarted else { return Vec::new() };
    let before = host.issuance.as_ref().map(issuance).unwrap_or_default();
    issuance(later).into_iter().filter(|entry| !before.contains(entry)).collect()
}

/// Every key of a netting except the nodes, which the harness lists.
fn netting(config: &NettingConfig) -> Entries {
    let NettingConfig {
        epoch_max_age_ms,
        batch_max,
        chunk_width,
        nodes: _,
        placement: _,
        takeover_after_ms: _,
        shutdown_settle_max_ms: _,
        sweep: _,
        credit: _,
        archive: _,
    } = config;
    vec![
        // Written even if it is the default: without any key there would be no netting.
        ("enabled", Written::Atom("true".to_owned())),
        ("epoch_max_age_ms", Written::number(*epoch_max_age_ms)),
        ("batch_max", Written::number(u64::from(*batch_max))),
        ("chunk_width", Written::number(u64::from(*chunk_width))),
    ]
}

/// Every key of a netting's sweep.
fn sweep(config: &NettingConfig) -> Entries {
    let SweepConfig { settle_older_than_ms, limit, every_ms } = config.sweep;
    let bound = settle_older_than_ms.map(|ms| ("settle_older_than_ms", Written::number(ms)));
    [("limit", Written::number(u64::from(limit))), ("every_ms", Written::number(every_ms))]
        .into_iter()
        .chain(bound)
        .collect()
}

/// Who gets what is issued.
fn credit(config: &CreditConfig) -> Entries {
    let CreditConfig { account, currency, places } = config;
    vec![
        ("account", Written::text(account.as_str())),
        ("currency", Written::text(currency.as_str())),
        ("places", Written::number(u64::from(*places))),
    ]
}

/// What a restart can change, as the text of a whole configuration.
pub(in crate::scenario) fn settings(id: &NodeId, config: &Config) -> String {
    let mut page = Page::default();
    let mut section = |name: &str, entries: Entries| {
        page.section(&format!("[{name}]"));
        entries.iter().for_each(|(key, value)| page.entry(key, value));
    };
    let enabled = ("enabled", Written::Atom("true".to_owned()));
    let cluster = vec![
        enabled.clone(),
        ("secret", Written::text(SECRET)),
        ("node_id", Written::text(id.as_str())),
        ("push_interval_ms", Written::number(config.cluster.push_interval_ms)),
        ("suspicion_timeout_ms", Written::number(config.cluster.suspicion_timeout_ms)),
    ];
    section("cluster", cluster);
    if let Some(config) = &config.issuance {
        section("issuance", [issuance(config), vec![enabled]].concat());
    }
    if let Some(config) = &config.netting {
        section("netting", [netting(config), vec![("nodes", Written::texts([id.as_str()]))]].concat());
        section("netting.sweep", sweep(config));
    }
    page.finish()
}

/// The issuance as the production reader takes it from a file that says all of its keys but one; `None` where it
/// does not take it.
pub(crate) fn reread_issuance(config: &IssuanceConfig, but: Option<&str>) -> Option<IssuanceConfig> {
    let mut page = Page::default();
    page.section("[cluster]");
    page.entry("node_id", &Written::text(config.issuer.as_str()));
    page.section("[issuance]");
    page.entry("enabled", &Written::Atom("true".to_owned()));
    for (key, value) in issuance(config).iter().filter(|(key, _)| Some(*key) != but) {
        page.entry(key, value);
    }
    Config::parse(&page.finish(), &BTreeMap::new()).ok()?.issuance.map(without_older_peers)
}

/// Writes one key: once for all where most of those that have a value share it, and for each that has another.
fn share<T: PartialEq>(
    shared: &mut Entries,
    single: &mut [Entries],
    key: &'static str,
    values: &[Option<T>],
    usual: &T,
    write: impl Fn(&T) -> Written,
) {
    let given: Vec<&T> = values.iter().flatten().collect();
    let common = most(&given).copied().unwrap_or(usual);
    if common != usual {
        shared.push((key, write(common)));
    }
    for (entries, value) in single.iter_mut().zip(values) {
        if let Some(value) = value.as_ref().filter(|value| *value != common) {
            entries.push((key, write(value)));
        }
    }
}

/// The keys that no two hosts share.
fn identity(ix: usize, host: &Host) -> Entries {
    let config = &host.config;
    let mut entries = Vec::new();
    if host.id.as_str() != host.name {
        entries.push(("node_id", Written::text(host.id.as_str())));
    }
    if config.bind_addr != address(ix) {
        entries.push(("bind_addr", Written::text(&config.bind_addr.to_string())));
    }
    if let Some(addr) = config.advertise_addr {
        entries.push(("advertise_addr", Written::text(&addr.to_string())));
    }
    entries
}

fn addresses_of(addresses: &[SocketAddr]) -> Written {
    Written::List(addresses.iter().map(|addr| Written::text(&addr.to_string())).collect())
}

/// The value that more than half of all have.
fn most<T: PartialEq>(values: &[T]) -> Option<&T> {
    values.iter().find(|value| 2 * values.iter().filter(|other| other == value).count() > values.len())
}
