//! `config` in a restart: settings that a host has from that boot on, laid over those that it had.
//!
//! The production reader judges every configuration that the steps may lead to, so a drill does not end halfway because a node
//! refuses to start.
//!
//! Absent: identity, addresses, seeds, secrets, and which sections are enabled. Oracles take those as fixed, or they have a verb.

use std::collections::BTreeMap;

use firedrill::file::{Entry, Problem, Table, Value, Written};
use firedrill_core::config::{Config, Fencing, Layer, Origin};
use toml::de::DeTable;

use super::layers::Layers;
use super::model::{Host, HostIx, Start, Step, Target};
use super::write::settings;

const CHANGEABLE: &str = "a restart changes `cluster.push_interval_ms`, `cluster.suspicion_timeout_ms`, and the keys of `issuance`, \
    `netting` and `netting.sweep` except `enabled`; use the step `rotate_secret` for secrets, `addr` for the address, and \
    [config_for] for the rest";

/// The settings that a step brings, if any.
pub(crate) fn of(step: &Step) -> Option<&Table> {
    step.action.args.config("config")
}

/// Whether any restart changes this section.
pub(crate) fn changes(steps: &[Step], section: &str) -> bool {
    steps.iter().filter_map(of).any(|table| table.get(section).is_some())
}

/// The configuration that `[config_restarted]` gives a host.
pub(crate) fn at_first_restart(host: &Host) -> Option<Config> {
    let mut config = host.node_config();
    config.issuance = Some(host.restarted.clone()?);
    Some(config)
}

/// What a host restarts with until a step brings settings.
pub(crate) fn unchanged(host: &Host) -> Config {
    at_first_restart(host).unwrap_or_else(|| host.node_config())
}

/// Copies what a restart can change.
pub(crate) fn adopt(config: &mut Config, from: &Config) {
    config.cluster.push_interval_ms = from.cluster.push_interval_ms;
    config.cluster.suspicion_timeout_ms = from.cluster.suspicion_timeout_ms;
    config.issuance.clone_from(&from.issuance);
    if let Some((netting, from)) = config.netting.as_mut().zip(from.netting.as_ref()) {
        netting.epoch_max_age_ms = from.epoch_max_age_ms;
        netting.batch_max = from.batch_max;
        netting.chunk_width = from.chunk_width;
        netting.sweep = from.sweep;
    }
}

/// The configuration of a host with these settings laid over it.
pub(crate) fn lay_over(host: &Host, config: &Config, over: &Table) -> Result<Config, Box<Problem>> {
    let refuse = |what: String, help: &str| {
        let mut problem = Problem::new(over.span, what, "these settings");
        problem.help(help);
        Box::new(problem)
    };
    for section in &over.entries {
        if let Some(key) = fixed_key(section) {
            return Err(refuse(format!("`{key}` is not a setting that a restart can change"), CHANGEABLE));
        }
        let is_off = match section.key.as_str() {
            "issuance" => config.issuance.is_none(),
            "netting" => config.netting.is_none(),
            _ => false,
        };
        if is_off {
            let help = format!("add [config.{}], or leave this host out of `target`", section.key);
            return Err(refuse(format!("`{}` takes no part in {}", host.name, section.key), &help));
        }
    }
    let line = |entry: &Entry| format!("{} = {}\n", entry.key, Written::of(&entry.node.value).flat());
    let texts = [settings(&host.id, config), over.entries.iter().map(line).collect()];
    let tables =
        texts.each_ref().map(|text| DeTable::parse(text).map(toml::Spanned::into_inner).unwrap_or_default());
    let layers = [0, 1].map(|ix| Layer { table: &tables[ix], origin: Origin { name: "", text: &texts[ix] } });
    let read = Config::from_layers(&layers, &BTreeMap::new()).map_err(|problems| {
        let first = &problems.as_slice()[0];
        // Its lines are those of the texts above.
        let message = first.message.split(" (line ").enumerate().map(|(ix, part)| match ix {
            0 => part,
            _ => part.split_once(')').map_or(part, |(_, rest)| rest),
        });
        let help = first.help.as_deref().unwrap_or("`firedrilld --keys` explains each key");
        let help = format!("{help}; if it relies on an earlier restart that may not reach this host, repeat those settings here");
        refuse(format!("`{}` would not start: {}", host.name, message.collect::<String>()), &help)
    })?;
    let mut changed = config.clone();
    adopt(&mut changed, &read);
    Ok(changed)
}

/// The first key of a section that no restart changes. Unknown keys of `issuance` and `netting` are for the reader to name.
fn fixed_key(section: &Entry) -> Option<String> {
    let is_fixed: fn(&str) -> bool = match section.key.as_str() {
        "cluster" => |key| !["push_interval_ms", "suspicion_timeout_ms"].contains(&key),
        "issuance" => |key| key == "enabled",
        "netting" => |key| ["enabled", "nodes", "credit", "archive"].contains(&key),
        _ => return Some(section.key.clone()),
    };
    let Value::Table(table) = &section.node.value else { return None };
    table
        .entries
        .iter()
        .find(|entry| is_fixed(&entry.key))
        .map(|entry| format!("{}.{}", section.key, entry.key))
}

/// Every configuration that the steps may give a host.
///
/// A step that may miss the host, or has no fixed moment, may come at any later point or not at all.
pub(crate) fn versions(hosts: &[Host], ix: HostIx, steps: &[Step]) -> Result<Vec<Config>, Box<Problem>> {
    let host = &hosts[ix.0];
    let may_reach = |step: &&Step| {
        step.action.args.hosts("target").contains(&ix)
            || step.action.args.targets().any(|target| target.symbol().is_some())
    };
    let changes: Vec<(&Step, &Table)> =
        steps.iter().filter(may_reach).filter_map(|step| Some((step, of(step)?))).collect();
    if changes.is_empty() {
        return Ok(Vec::new());
    }
    let lay = |config: &Config, over: &Table| {
        let changed = lay_over(host, config, over)?;
        let issuer = |config: &Config| config.issuance.as_ref().map(|issuance| issuance.issuer.clone());
        match issuer(&changed).filter(|id| hosts.iter().all(|host| host.id != *id)) {
            Some(id) if issuer(config).as_ref() != Some(&id) => {
                let what = format!("`issuer` names \"{id}\", but no host has this node id");
                let mut problem = Problem::new(over.span, what, "these settings");
                problem.help("name one of the hosts");
                Err(Box::new(problem))
            }
            _ => Ok(changed),
        }
    };
    let (timed, untimed): (Vec<_>, Vec<_>) =
        changes.into_iter().partition(|(step, _)| matches!(step.start, Start::At(_)));
    let mut possible: Vec<&Table> = untimed.into_iter().map(|(_, over)| over).collect();
    let (mut all, mut current) = (Vec::new(), vec![unchanged(host)]);
    for place in 0..=timed.len() {
        let mut next = 0;
        while let Some(config) = current.get(next).cloned() {
            for over in &possible {
                let changed = lay(&config, over)?;
                if !current.contains(&changed) {
                    current.push(changed);
                }
            }
            next += 1;
        }
        all.extend(current.iter().cloned());
        let Some((step, over)) = timed.get(place) else { break };
        if !has_reached(step, hosts, ix, timed.get(place + 1).map(|(next, _)| *next)) {
            possible.push(over);
            continue;
        }
        let mut changed = Vec::new();
        for config in &current {
            changed.extend(Some(lay(config, over)?).filter(|config| !changed.contains(config)));
        }
        current = changed;
    }
    Ok(all)
}

/// Whether a step with a fixed moment is sure to have restarted the host, and is over, before the `next` one fires.
fn has_reached(step: &Step, hosts: &[Host], ix: HostIx, next: Option<&Step>) -> bool {
    let Start::At(at) = step.start else { return false };
    let last = step.until.unwrap_or(at);
    let firings =
        step.every.map_or(1, |every| last.saturating_sub(at).as_micros() / every.as_micros().max(1) + 1);
    let reaches = |target: &Target| {
        hosts[ix.0].from_start
            && (*target == Target::ALL || *target == Target::NEXT && firings >= hosts.len() as u128)
    };
    let is_over = next.is_none_or(|next| matches!(next.start, Start::At(next) if next >= last));
    is_over && (step.action.args.hosts("target").contains(&ix) || step.action.args.targets().any(reaches))
}

/// The first problem with the settings that restarts bring.
pub(crate) fn problem(hosts: &[Host], steps: &[Step]) -> Option<Problem> {
    (0..hosts.len()).find_map(|ix| versions(hosts, HostIx(ix), steps).err()).map(|problem| *problem)
}

/// Refuses a restart whose settings would change a default of a real node. A drill lays them over the values that the defaults
/// gave at the start, so it would keep those.
pub(super) fn ambiguity(hosts: &[Host], steps: &[Step], layers: &Layers<'_, '_>) -> Option<Problem> {
    let mut changes = steps.iter().filter_map(|step| {
        let Value::Table(issuance) = &of(step)?.get("issuance")?.node.value else { return None };
        Some(issuance)
    });

    changes.find_map(|over| {
        let sets_any = |keys: &[&str]| keys.iter().any(|key| over.get(key).is_some());
        let unfixed = hosts.iter().find_map(|host| {
            let is_open = |key| over.get(key).is_none() && !layers.fixes_issuance(key, &host.name);
            let is_fenced = host.issuance.as_ref()?.fencing == Fencing::Majority;

            if is_open("failover") && sets_any(&["fencing", "eligible"]) {
                Some("failover")
            } else if is_open("fencing") && is_fenced && sets_any(&["failover"]) {
                Some("fencing")
            } else {
                let may_be_fenced = is_fenced || sets_any(&["fencing"]);
                (is_open("fence_z") && may_be_fenced && sets_any(&["silence_z", "probe_timeout_ms"]))
                    .then_some("fence_z")
            }
        })?;

        let message = format!("these settings could change the default of `issuance.{unfixed}`");
        let mut problem = Problem::new(over.span, message, "these settings");
        problem.help(format!("set `{unfixed}` here or in [config.issuance]"));
        Some(problem)
    })
}
