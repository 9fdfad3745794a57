//! Simpler issuance: none at all, the same on every host, or its keys at their defaults.
//!
//! Absent: whether a configuration is one that the production reader takes; [`super::valid`] asks it.

use firedrill::shrink::Edit;
use firedrill_core::config::keys_of;
use firedrill_core::id::NodeId;

use crate::scenario::model::{Fact, Host, Scenario};
use crate::scenario::reread_issuance;

/// Edits in the order they are worth trying.
pub(super) fn edits(scenario: &Scenario) -> Vec<Edit<Scenario>> {
    if scenario.hosts.iter().all(|host| host.issuance.is_none()) {
        return Vec::new();
    }
    // With other settings, a correct cluster might miss the expectation too.
    if scenario.expects.iter().any(|expect| is_about(&expect.fact)) {
        return vec![Box::new(without)];
    }

    let mut edits: Vec<Edit<Scenario>> = vec![Box::new(without), Box::new(alike)];
    if scenario.hosts.iter().any(|host| host.restarted.is_some()) {
        edits.push(Box::new(|scenario| scenario.hosts.iter_mut().for_each(|host| host.restarted = None)));
    }
    // Without `failover`, a drill would lose its elections, and fail for another reason if at all.
    let optional = keys_of("issuance").filter(|key| !["issuer", "failover"].contains(&key.name));
    edits.extend(
        optional.map(|key| -> Edit<Scenario> { Box::new(move |scenario| plain(scenario, key.name)) }),
    );
    edits
}

/// Nobody issues, and nothing is said of it.
fn without(scenario: &mut Scenario) {
    scenario.hosts.iter_mut().for_each(|host| (host.issuance, host.restarted) = (None, None));
    scenario.expects.retain(|expect| !is_about(&expect.fact));
}

/// Every host as the first that issues.
fn alike(scenario: &mut Scenario) {
    let first = scenario.hosts.iter().find_map(|host| host.issuance.clone());
    scenario.hosts.iter_mut().for_each(|host| host.issuance.clone_from(&first));
}

/// One key of every host as it is where a file does not say it.
fn plain(scenario: &mut Scenario, key: &str) {
    for host in &mut scenario.hosts {
        for config in host.issuances_mut() {
            if let Some(plainer) = reread_issuance(config, Some(key)) {
                *config = plainer;
            }
        }
    }
}

/// Gives nodes other names, wherever a configuration speaks of them.
pub(super) fn rename(scenario: &mut Scenario, renamed: &impl Fn(&NodeId) -> NodeId) {
    for config in scenario.hosts.iter_mut().flat_map(Host::issuances_mut) {
        config.issuer = renamed(&config.issuer);
        config.eligible = config.eligible.iter().map(renamed).collect();
    }
}

/// Leaves only these nodes among those that may issue. If the first issuer is gone, the first of them replaces it,
/// since some host has to have its name.
pub(super) fn keep(scenario: &mut Scenario, left: &[NodeId]) {
    let lives = |id: &NodeId| left.contains(id);
    for config in scenario.hosts.iter_mut().flat_map(Host::issuances_mut) {
        config.eligible.retain(|id| lives(id));
        if !lives(&config.issuer) {
            let first = config.eligible.first().or_else(|| left.first());
            config.issuer = first.unwrap_or(&config.issuer).clone();
        }
    }
}

/// Whether a fact is about issuance.
pub(super) fn is_about(fact: &Fact) -> bool {
    match fact {
        Fact::Lease { .. } | Fact::Claim(..) | Fact::Decision { .. } | Fact::Audit { .. } => {
            !fact.is_readiness()
        }
        Fact::Event(event) => event.event.is_of_issuance(),
        Fact::View { .. }
        | Fact::Counter { .. }
        | Fact::Metric { .. }
        | Fact::Balance { .. }
        | Fact::Session { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use super::super::remap::keep_hosts;
    use super::super::valid::settled;
    use super::*;
    use crate::scenario::LoadOptions;
    use crate::scenario::engines::EngineKind;

    fn read(issuance: &str, rest: &str) -> Scenario {
        let text = format!(
            "name = \"drill\"\nabout = \"A story.\"\ntime_limit = \"60s\"\n[nodes]\nnames = [\"a\", \"b\", \"c\"]\n\
             [config.issuance]\nissuer = \"c\"\n{issuance}\n{rest}"
        );
        let resolver = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
        let options = LoadOptions::for_engine(EngineKind::Event);
        Scenario::parse(&text, Path::new("drill.toml"), &resolver, options).unwrap()
    }

    #[test]
    fn an_issuer_that_is_taken_out_is_followed_by_one_that_is_left_and_may() {
        for (eligible, follows) in
            [("", "a"), ("eligible = [\"b\", \"c\"]", "b"), ("eligible = [\"c\"]", "a")]
        {
            let mut scenario = read(eligible, "");
            keep_hosts(&mut scenario, &[0, 1]);
            let scenario = settled(scenario).unwrap();
            for config in scenario.hosts.iter().filter_map(|host| host.issuance.as_ref()) {
                assert_eq!(config.issuer.as_str(), follows, "{eligible}");
                assert!(config.eligible.iter().all(|id| id.as_str() != "c"), "{eligible}");
            }
        }
    }

    #[test]
    fn what_the_reader_refuses_for_its_sense_is_no_candidate() {
        let restarted = "[[step]]\nat = \"10s\"\nkill = \"a\"\n[[step]]\nat = \"20s\"\nrestart = \"a\"\n\
                         [[expect]]\nfrom = \"30s\"\nby = \"50s\"\nview = { on = \"a\", members = [\"a\"] }";
        let mut scenario = read("genesis_ms = 1767225640000", restarted);
        assert!(settled(scenario.clone()).is_some());
        let mut shorter = scenario.clone();
        shorter.expects.clear();
        shorter.time_limit = Duration::from_secs(39);
        assert!(settled(shorter).is_none(), "no clock reaches the genesis");
        let mut strange = scenario.clone();
        strange.hosts.iter_mut().filter_map(|host| host.issuance.as_mut()).for_each(|config| {
            config.issuer = NodeId::new("d").unwrap();
        });
        assert!(settled(strange).is_none(), "no host bears the issuer's name");
        scenario.steps.truncate(1);
        assert!(settled(scenario).is_none(), "the host that is asked is down for good");
    }
}
