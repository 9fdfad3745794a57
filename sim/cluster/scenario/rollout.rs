//! `config` in a restart: new settings from that boot on.
//!
//! Oracles take a host's settings from the file, for its first boot and for all later ones. So the change has to come with the
//! host's first restart, and only `[issuance]` can change. It becomes [`Host::restarted`], and leaves the step.

use firedrill::file::{Problems, Table, Written};

use super::hosts::Nodes;
use super::layers::{Boots, Layers};
use super::model::{Host, HostIx, Start, Step, Value};

/// Moves the settings of each restart to its hosts.
pub(super) fn take(
    steps: &mut [Step],
    hosts: &mut [Host],
    nodes: &Nodes,
    layers: &Layers<'_, '_>,
    problems: &mut Problems,
) {
    for ix in 0..steps.len() {
        let Some(Value::Config(config)) = steps[ix].action.args.0.remove("config") else { continue };
        let named = steps[ix].action.args.hosts("target");
        let mut refuse = |what: String, help: &str| {
            problems.add(config.span, what, "these settings").help(help);
        };
        if let Some(section) = config.entries.iter().find(|section| section.key != "issuance") {
            let help = "a restart only changes `issuance`, as in config.issuance.fence_z = 4; put the rest in [config_for]";
            refuse(format!("`{}` does not change when a host restarts", section.key), help);
            continue;
        }
        if named.is_empty() {
            refuse("the settings are for a host that is drawn".to_owned(), "name the hosts in `target`");
        }
        for host in named {
            let name = &hosts[host.0].name;
            if hosts[host.0].restarted.is_some() || !is_first_restart(steps, ix, *host) {
                let help = "a host's settings change once: put `config` in its first restart, and give its restarts an `at`";
                refuse(format!("`{name}` may have restarted or changed its settings before"), help);
                continue;
            }
            match layers.config(nodes, host.0, &[], Boots::Changed(&lines(&config))) {
                Ok(changed) => {
                    let issuer = changed.issuance.as_ref().map(|issuance| &issuance.issuer);
                    let is_new = issuer != hosts[host.0].issuance.as_ref().map(|issuance| &issuance.issuer);
                    if let Some(id) = issuer.filter(|id| is_new && hosts.iter().all(|host| host.id != **id)) {
                        refuse(
                            format!("`issuer` names \"{id}\", but no host has this node id"),
                            "name one of the hosts",
                        );
                    }
                    hosts[host.0].restarted = changed.issuance;
                }
                Err(found) => {
                    for problem in found {
                        refuse(problem.to_string(), "`firedrilld --keys` explains each key");
                    }
                }
            }
        }
    }
}

/// Whether no other step can restart the host before this one.
fn is_first_restart(steps: &[Step], ix: usize, host: HostIx) -> bool {
    let may_restart = |step: &Step| {
        let is_drawn = step.action.args.targets().any(|target| target.symbol().is_some());
        step.action.is("restart") && (is_drawn || step.action.args.hosts("target").contains(&host))
    };
    // Steps with a fixed moment stand in the order in which they fire.
    let is_later = |other: usize| match (&steps[ix].start, &steps[other].start) {
        (Start::At(_), Start::At(_)) => other > ix,
        (_, Start::AfterStep(after, _)) => after.0 == ix,
        _ => false,
    };
    (0..steps.len()).all(|other| other == ix || !may_restart(&steps[other]) || is_later(other))
}

fn lines(config: &Table) -> String {
    config
        .entries
        .iter()
        .map(|entry| format!("{} = {}\n", entry.key, Written::of(&entry.node.value).flat()))
        .collect()
}
