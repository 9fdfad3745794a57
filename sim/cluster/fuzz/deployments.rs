//! The cluster on which the situation of a promise is played: with the settings of a file, with the defaults, or with random ones.
//!
//! Invariant: the cluster has every setting of the file, or the promise is not played and says what it lacks. Only the number of
//! nodes and their names and addresses are the promise's own.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::LazyLock;

use firedrill_core::config::{ClusterConfig, CreditConfig, Fencing, IssuanceConfig, NettingConfig};
use firedrill_core::netting::names::{Account, Currency};

use super::venue::Venue;
use super::{issuance, netting};
use crate::oracles::promises::row::{Issuing, Needs, Paying};
use crate::oracles::promises::situation::{Deployment, Lack, Origin};
use crate::planning::draw::Draw;
use crate::scenario::engines::EngineKind;
use crate::scenario::hosts::{Seeds, list_nodes, made_up, own_list, plain};
use crate::scenario::model::{Host, HostIx, LinkSpec, Scenario, Target};
use crate::scenario::{Folding, LoadOptions};

/// The settings of the shipped Kubernetes manifest.
pub(super) static DEPLOYED: LazyLock<Scenario> = LazyLock::new(|| built_in(include_str!("deployed.toml")));

/// Nodes on which issuance and netting are enabled, and nothing else is set. They have no failover.
static DEFAULTS: LazyLock<Scenario> = LazyLock::new(|| with_issuance(""));
/// The same with three eligible nodes, which turns on failover with fencing.
static ELECTORATE: LazyLock<Scenario> = LazyLock::new(|| with_issuance("eligible = ['a', 'b', 'c']"));
/// The same with failover, and so without fencing.
static UNFENCED: LazyLock<Scenario> = LazyLock::new(|| with_issuance("failover = true"));

const SAME_SETTINGS: Lack = "the same settings on all nodes";

/// Fencing needs a majority, and a smaller cluster has none once a node is down.
const FENCED_NODES_MIN: usize = 3;

/// Where a drill takes its settings from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Source<'a> {
    File(&'a Scenario),
    /// The defaults, and whatever has to be enabled for the promise.
    Defaults,
    Random,
}

/// The settings of a cluster whose hosts have no names yet.
struct Template {
    /// The hosts take their settings from these in turn.
    models: Vec<Host>,
    seeds: Seeds,
    /// How many hosts `eligible` names at most, if it is not empty.
    electors: usize,
}

fn built_in(text: &str) -> Scenario {
    let options = LoadOptions { engine: EngineKind::Turmoil, wire: None, oracles: &[] };
    let no_includes = |_: &Path| Err(io::Error::other("built-in settings include nothing"));
    Scenario::parse(text, Path::new("settings.toml"), &no_includes, options)
        .expect("the built-in settings are valid")
}

fn with_issuance(keys: &str) -> Scenario {
    built_in(&format!("nodes.count = 3\nconfig.netting = {{}}\n[config.issuance]\nissuer = 'a'\n{keys}"))
}

pub(super) fn draw(
    draw: &mut Draw,
    needs: &Needs,
    source: Source<'_>,
    venue: Venue,
) -> Result<Deployment, Lack> {
    let names = names(draw, needs, source);

    let (template, mut deployment) = match source {
        Source::File(file) => of_file(file, needs, names.len())?,
        Source::Defaults => defaults(draw, needs, names.len()),
        Source::Random => random(draw, needs, &names),
    };
    deployment.hosts = hosts(draw, &template, &names);

    // Only a whole node verifies its store, so the event engine has nothing that a state folder could change.
    deployment.has_state_folders &= venue == Venue::Turmoil;
    Ok(deployment)
}

fn names(draw: &mut Draw, needs: &Needs, source: Source<'_>) -> Vec<String> {
    let mut fewest = *needs.nodes.start();
    let most = *needs.nodes.end();
    if matches!(source, Source::File(file) if file.hosts[0].issuance.as_ref().is_some_and(is_fenced)) {
        fewest = fewest.max(FENCED_NODES_MIN).min(most);
    }

    let count = match source {
        _ if draw.one_in(2) => fewest,
        Source::File(file) => file.hosts.len().clamp(fewest, most),
        Source::Defaults | Source::Random => fewest + draw.index(most - fewest + 1),
    };
    (0..count).map(|index| made_up(index, count)).collect()
}

fn hosts(draw: &mut Draw, template: &Template, names: &[String]) -> Vec<Host> {
    let timing = &template.models[0].config;
    let mut hosts =
        plain(names, names.len(), template.seeds, timing.push_interval_ms, timing.suspicion_timeout_ms);

    let electors: Vec<_> = hosts.iter().take(template.electors).map(|host| host.id.clone()).collect();
    let issuer = electors[draw.index(electors.len())].clone();

    for (host, model) in hosts.iter_mut().zip(template.models.iter().cycle()) {
        // A host keeps its name and its addresses, and takes everything else from the model.
        let ClusterConfig { node_id, bind_addr, advertise_addr, seed_peers, .. } = host.config.clone();
        let config = ClusterConfig { node_id, bind_addr, advertise_addr, seed_peers, ..model.config.clone() };
        *host = Host { name: host.name.clone(), id: host.id.clone(), config, ..model.clone() };

        for config in host.issuances_mut() {
            config.issuer = issuer.clone();
            if is_fenced(config) || !config.eligible.is_empty() {
                config.eligible = electors.iter().cloned().collect();
            }
        }
    }

    list_nodes(&mut hosts);
    hosts
}

fn is_fenced(issuance: &IssuanceConfig) -> bool {
    issuance.fencing == Fencing::Majority
}

fn check_issuance(issuance: Option<&IssuanceConfig>, wanted: Issuing, nodes: usize) -> Result<(), Lack> {
    let Some(issuance) = issuance else {
        return if wanted == Issuing::None { Ok(()) } else { Err("[config.issuance]") };
    };
    let allows_fencing = nodes >= FENCED_NODES_MIN && wanted != Issuing::Unfenced;

    match is_fenced(issuance) {
        _ if !issuance.failover && ![Issuing::None, Issuing::Always].contains(&wanted) => Err("failover"),
        true if !allows_fencing => Err("issuance without fencing"),
        false if wanted == Issuing::Fenced => Err("fencing"),
        true | false => Ok(()),
    }
}

fn check_netting(netting: Option<&NettingConfig>, has_takeover: bool, wanted: Paying) -> Result<(), Lack> {
    let Some(netting) = netting else {
        return if wanted == Paying::None { Ok(()) } else { Err("[config.netting]") };
    };

    match wanted {
        Paying::Sweeps if netting.sweep.settle_older_than_ms.is_none() => Err("sweep.settle_older_than_ms"),
        Paying::Takeover if !has_takeover => Err("a step with takeover = true at 0s"),
        Paying::Credits if netting.credit.is_none() => Err("an account in [config.netting.credit]"),
        Paying::None | Paying::Any | Paying::Sweeps | Paying::Takeover | Paying::Credits => Ok(()),
    }
}

/// Whether any of the hosts can stand for all of them in a cluster of another size.
fn are_alike(hosts: &[Host]) -> bool {
    let first = &hosts[0];
    let netting = |host: &Host| {
        let netting = host.netting.as_ref()?;
        let batches = (netting.batch_max, netting.chunk_width);
        Some((netting.epoch_max_age_ms, batches, netting.sweep, netting.credit.clone()))
    };

    hosts.iter().enumerate().all(|(ix, host)| {
        host.config.timing() == first.config.timing()
            && host.config.secret == first.config.secret
            && host.config.cluster_name == first.config.cluster_name
            && Folding::of(&host.config) == Folding::of(&first.config)
            && host.issuance == first.issuance
            && host.restarted.is_none()
            && netting(host) == netting(first)
            && own_list(hosts, HostIx(ix)).is_none()
    })
}

fn of_file(file: &Scenario, needs: &Needs, nodes: usize) -> Result<(Template, Deployment), Lack> {
    let first = &file.hosts[0];
    let has_takeover = file.steps.iter().any(|step| step.action.is("takeover"));
    check_issuance(first.issuance.as_ref(), needs.issuance, nodes)?;
    check_netting(first.netting.as_ref(), has_takeover, needs.netting)?;

    let models: Vec<Host> = file.hosts.iter().filter(|host| host.from_start).cloned().collect();
    let mut with_folder = BTreeSet::new();
    for step in file.steps.iter().filter(|step| step.action.is("state_folder")) {
        if step.action.args.targets().any(|target| *target == Target::ALL) {
            with_folder.extend((0..models.len()).map(HostIx));
        }
        with_folder.extend(step.action.args.named());
    }
    let has_state_folders = file.steps.iter().any(|step| step.action.is("state_folder"));
    if !are_alike(&file.hosts) || (has_state_folders && with_folder.len() < models.len()) {
        return Err(SAME_SETTINGS);
    }

    let seeds = Seeds::rule_of(&file.hosts).ok_or("seeds as `nodes.seeds` arranges them")?;
    let eligible = first.issuance.as_ref().map_or(0, |issuance| issuance.eligible.len());
    let electors = if (1..models.len()).contains(&eligible) { eligible } else { nodes };

    let deployment = Deployment {
        origin: Origin::File,
        hosts: Vec::new(),
        net: file.net,
        has_takeover,
        has_state_folders,
        has_seed_names: file.seeds_by_name,
    };
    Ok((Template { models, seeds, electors }, deployment))
}

/// A cluster whose hosts all have the settings of `model`, and each other as seeds.
fn uniform(model: Host, origin: Origin, needs: &Needs, nodes: usize) -> (Template, Deployment) {
    let deployment = Deployment {
        origin,
        hosts: Vec::new(),
        net: LinkSpec::DEFAULT,
        has_takeover: needs.netting == Paying::Takeover,
        has_state_folders: false,
        has_seed_names: false,
    };
    (Template { models: vec![model], seeds: Seeds::All, electors: nodes }, deployment)
}

fn defaults(draw: &mut Draw, needs: &Needs, nodes: usize) -> (Template, Deployment) {
    let has_electorate = nodes >= FENCED_NODES_MIN;
    let file = match needs.issuance {
        Issuing::Fenced => &ELECTORATE,
        Issuing::Any | Issuing::Always if has_electorate && draw.one_in(2) => &ELECTORATE,
        Issuing::Any | Issuing::Unfenced => &UNFENCED,
        Issuing::Always | Issuing::None => &DEFAULTS,
    };

    let mut model = file.hosts[0].clone();
    if needs.issuance == Issuing::None {
        model.issuance = None;
    }
    if needs.netting == Paying::None {
        model.netting = None;
    }

    if let Some(netting) = &mut model.netting {
        enable(netting, needs.netting, 2);
    }
    uniform(model, Origin::Defaults, needs, nodes)
}

/// Turns on the feature of netting that a promise needs. Credits get `places` decimal places.
fn enable(netting: &mut NettingConfig, wanted: Paying, places: u8) {
    match wanted {
        Paying::None | Paying::Any => {}
        Paying::Sweeps | Paying::Takeover => {
            netting.sweep.settle_older_than_ms.get_or_insert(2 * netting.epoch_max_age_ms);
        }
        Paying::Credits => {
            let account = Account::new("wallet:treasury").expect("the name is valid");
            let currency = Currency::new("ZEQ").expect("the code is valid");
            netting.credit = Some(CreditConfig { account, currency, places });
        }
    }
}

fn random(draw: &mut Draw, needs: &Needs, names: &[String]) -> (Template, Deployment) {
    let has_netting = needs.netting != Paying::None;
    let has_issuance = needs.issuance != Issuing::None || (has_netting && draw.one_in(8));
    let has_takeover = needs.netting == Paying::Takeover || (has_netting && draw.one_in(4));

    // Frequent pushes cost time, and only matter to the promises of gossip.
    let push_ms = if has_issuance || has_netting {
        draw.pick(&[500, 500, 1_000])
    } else {
        draw.pick(&[100, 200, 500, 1_000])
    };
    let suspicion_ms = push_ms * draw.pick(&[3, 4, 5, 5, 8]);
    let mut model = plain(&names[..1], 1, Seeds::All, push_ms, suspicion_ms).remove(0);

    if has_issuance {
        model.issuance = Some(random_issuance(draw, needs.issuance, names));
    }
    if has_netting {
        let epoch_ms = draw.pick(&[1_000, 2_000, 3_000, 6_000]);
        let places = draw.pick(&[0, 2, 6]);
        let mut netting = netting::config(draw, std::slice::from_ref(&model), epoch_ms);

        enable(&mut netting, needs.netting, places);
        if has_takeover {
            enable(&mut netting, Paying::Takeover, places);
        }
        if has_issuance && draw.one_in(2) {
            enable(&mut netting, Paying::Credits, places);
        }
        model.netting = Some(netting);
    }

    let latency_min = draw.millis(1, 5);
    let latency_max = latency_min + draw.millis(0, 20);
    let (template, usual) = uniform(model, Origin::Random, needs, names.len());
    let deployment = Deployment {
        net: LinkSpec { latency_min, latency_max, ..LinkSpec::DEFAULT },
        has_takeover,
        has_state_folders: has_netting && draw.one_in(4),
        has_seed_names: draw.one_in(3),
        ..usual
    };
    (template, deployment)
}

fn random_issuance(draw: &mut Draw, wanted: Issuing, names: &[String]) -> IssuanceConfig {
    loop {
        let config = issuance::drawn(draw, names, HostIx(0));
        if check_issuance(Some(&config), wanted, names.len()).is_ok() {
            return IssuanceConfig { eligible: BTreeSet::new(), ..config };
        }
    }
}

#[cfg(test)]
mod tests;
