//! Gives some drills of any profile unusual values: names that need escapes, and other rates and calendars.

use firedrill_core::id::{ClusterName, NodeId};
use firedrill_core::issuance::decimal::Decimal;

use super::draw::Draw;
use crate::engine::WALL_AT_START;
use crate::scenario::model::Scenario;

/// Names are compared by their first seven bytes, and escaped twice in a frame.
const PREFIXES: [&str; 4] = ["node-0", "eu-west-1.node.", "nœud-𝄞-", "\"\\/\t\r\u{1}\u{8}\u{c} "];
/// The rate that profiles draw, in the units of a [`Decimal`].
pub(super) const USUAL_RATE: u128 = 999_999_999_999;
const RATES: [u128; 4] = [1, 1_000_000_000_000, 12_050_000_000_000, 1_234_567_890_123_456];

pub(super) fn vary(drill: &mut Scenario) {
    let mut draw = Draw::new(drill.seed, "unusual");
    if draw.one_in(6) {
        rename(drill, draw.pick(&PREFIXES));
    }

    let rate = if draw.one_in(3) { draw.pick(&RATES) } else { USUAL_RATE };
    // A clock that is set back by an hour then shows a time before the genesis.
    let age_ms = draw.between(600_000, 1_800_000);
    let genesis_ms = if draw.one_in(4) { WALL_AT_START.unix_ms().unsigned_abs() - age_ms } else { 0 };

    // A story that gives one host other settings keeps them.
    for config in drill.hosts.iter_mut().flat_map(|host| host.issuances_mut()) {
        if config.rate.units() == USUAL_RATE {
            config.rate = Decimal::from_units(rate);
        }
        if config.genesis_ms == 0 {
            config.genesis_ms = genesis_ms;
        }
    }
}

/// Prefixes the names of nodes and clusters, which keeps their order.
fn rename(drill: &mut Scenario, prefix: &str) {
    map_names(drill, |name| format!("{prefix}{name}"));
}

/// Undoes [`rename`], so that a finding has unusual names only if it needs them.
pub(crate) fn plain_names(drill: &mut Scenario) {
    for prefix in PREFIXES {
        if drill.hosts.iter().all(|host| host.config.cluster_name.as_str().starts_with(prefix)) {
            map_names(drill, |name| name.strip_prefix(prefix).unwrap_or(name).to_owned());
        }
    }
}

fn map_names(drill: &mut Scenario, map: impl Fn(&str) -> String) {
    // A scenario file lists the nodes of the netting by their host names.
    if drill.hosts.iter().any(|host| host.netting.is_some()) {
        return;
    }

    let renamed = |id: &NodeId| NodeId::new(&map(id.as_str())).unwrap_or_else(|_| id.clone());

    for host in &mut drill.hosts {
        host.id = renamed(&host.id);
        host.config.node_id = Some(host.id.clone());
        if let Ok(name) = ClusterName::new(&map(host.config.cluster_name.as_str())) {
            host.config.cluster_name = name;
        }

        for config in host.issuances_mut() {
            config.issuer = renamed(&config.issuer);
            config.eligible = config.eligible.iter().map(renamed).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::EngineKind;
    use crate::fuzz::{PROFILES, Venue};
    use crate::scenario::LoadOptions;

    #[test]
    fn unusual_names_survive_as_a_finding() {
        for profile in PROFILES {
            for prefix in PREFIXES {
                let mut drill = profile.draw(1, Venue::Fast);
                rename(&mut drill, prefix);

                let options = LoadOptions::for_engine(EngineKind::Event);
                let read =
                    Scenario::parse(&drill.to_toml(), "drawn.toml".as_ref(), &firedrill::file::read, options)
                        .unwrap();
                for (read, drawn) in read.hosts.iter().zip(&drill.hosts) {
                    assert_eq!(read.node_config(), drawn.node_config(), "{}, {prefix:?}", profile.name());
                }
            }
        }
    }
}
