//! The built-in settings are those of the manifest, and no drill of a promise loses a setting.

use std::collections::BTreeMap;

use firedrill_core::config::Config;

use super::*;
use crate::fuzz::situations;
use crate::oracles::promises::table::promises;
use crate::scenario::engines::TAKEOVER_AFTER;

const MANIFEST: &str = include_str!("../../../../deploy/kubernetes/firedrilld.yaml");

fn has_step(drill: &Scenario, verb: &str) -> bool {
    drill.steps.iter().any(|step| step.action.is(verb))
}

/// The settings of the manifest that have a literal value, for the pod `a` of `a`, `b` and `c`.
fn environment() -> BTreeMap<String, String> {
    let names = [("firedrill-0", "a"), ("firedrill-1", "b"), ("firedrill-2", "c"), ("$(POD)", "a")];
    let fields = [("$(IP)", "10.0.0.1"), ("$(NAMESPACE)", "default")];
    let manifest =
        names.iter().chain(&fields).fold(MANIFEST.to_owned(), |text, (from, to)| text.replace(from, to));

    let entries = manifest.lines().filter_map(|line| line.trim().strip_prefix("- { name: FIREDRILL_"));
    let literals = entries.filter_map(|entry| entry.strip_suffix("\" }")?.split_once(", value: \""));
    literals.map(|(name, value)| (format!("FIREDRILL_{name}"), value.to_owned())).collect()
}

#[test]
fn the_deployed_settings_are_those_of_the_manifest() {
    let mut environment = environment();
    environment.retain(|name, _| !name.starts_with("FIREDRILL_SERVER__"));
    let mut pod = Config::parse("", &environment).unwrap();

    // A scenario has a step instead.
    let takeover_after_ms = pod.netting.as_mut().unwrap().takeover_after_ms.take();

    let host = &DEPLOYED.hosts[0];
    assert!(MANIFEST.contains(&format!("\n  replicas: {}\n", DEPLOYED.hosts.len())));
    assert_eq!(host.config.timing(), pod.cluster.timing());
    assert_eq!(host.config.facts, pod.cluster.facts);
    assert_eq!(host.issuance, pod.issuance);

    // Only the harness lists nodes with their addresses.
    let without_addresses = |netting| NettingConfig { nodes: BTreeMap::new(), ..netting };
    assert_eq!(host.netting.clone().map(without_addresses), pod.netting.map(without_addresses));

    // The name of the headless Service stands for all pods.
    assert_eq!(pod.cluster.seed_names, ["firedrill-peers:7946"]);
    assert!(DEPLOYED.seeds_by_name && Seeds::rule_of(&DEPLOYED.hosts) == Some(Seeds::All));

    let takeover_after = takeover_after_ms.map(std::time::Duration::from_millis);
    assert_eq!(has_step(&DEPLOYED, "takeover").then_some(TAKEOVER_AFTER), takeover_after);
    assert_eq!(has_step(&DEPLOYED, "state_folder"), pod.store.state_folder.is_some());
}

#[test]
fn the_drill_of_each_promise_has_every_setting_of_the_file() {
    let file = built_in(
        "nodes = { count = 4, seeds = 'first', seeds_by_name = true }
        net = { latency = '2ms..7ms', loss = '1%' }
        config.cluster = { push_interval_ms = 400, suspicion_timeout_ms = 1700, cluster_name = 'own' }
        config.issuance = { issuer = 'b', eligible = ['b', 'c'], failover = true, silence_z = 50, catchup_max_z = 9 }
        step = [{ at = '0s', takeover = true }, { at = '0s', state_folder = 'all' }]
        [config.netting]
        epoch_max_age_ms = 2000
        batch_max = 17
        chunk_width = 3
        sweep = { settle_older_than_ms = 5000, every_ms = 900, limit = 5 }
        credit = { account = 'wallet:treasury', currency = 'GLD', places = 12 }",
    );
    let model = &file.hosts[0];
    let issuance = model.issuance.clone().unwrap();
    let netting = model.netting.clone().unwrap();

    let mut unplayed = Vec::new();
    for promise in promises() {
        let drill = match situations::draw(promise, 1, Venue::Turmoil, Source::File(&file)) {
            Ok(drill) => drill,
            Err(lack) => {
                unplayed.push(lack);
                continue;
            }
        };

        let name = promise.name;
        assert!(has_step(&drill, "takeover") && has_step(&drill, "state_folder"), "{name}");
        assert!(drill.seeds_by_name && drill.net == file.net, "{name}");

        let host = &drill.hosts[0];
        assert!(host.config.seed_peers.is_empty(), "{name}");
        assert_eq!(
            (host.config.timing(), &host.config.cluster_name),
            (model.config.timing(), &model.config.cluster_name)
        );

        // One situation gives a node another rate, as its fault.
        let IssuanceConfig { issuer, eligible, rate, .. } = issuance.clone();
        let own = host.issuance.clone().unwrap();
        assert_eq!(own.eligible.len(), drill.hosts.len().min(2), "{name}");
        assert_eq!(IssuanceConfig { issuer, eligible, rate, ..own }, issuance, "{name}");

        let NettingConfig { nodes, placement, .. } = netting.clone();
        assert_eq!(NettingConfig { nodes, placement, ..host.netting.clone().unwrap() }, netting, "{name}");
    }
    assert_eq!(unplayed, ["fencing"; 3]);
}
