//! A node whose settings most nodes contradict does not begin to seal: it was forgotten in a roll-out, has a typo, or
//! belongs to another issuance. Once it has begun, it continues under other terms, but not beside another issuer.
//!
//! The configurations determine who contradicts it; the node is only asked which of them it was told about. All other
//! nodes that it heard count as agreeing.

use std::collections::BTreeSet;

use firedrill_core::config::IssuanceConfig;
use firedrill_core::id::NodeId;
use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Records about which nodes each host was told that their settings differ.
#[derive(Debug)]
pub(crate) struct OutvotedSealsNothing {
    told: Vec<BTreeSet<NodeId>>,
}

impl OutvotedSealsNothing {
    pub(crate) fn new(world: &World) -> Self {
        Self { told: vec![BTreeSet::new(); world.hosts().len()] }
    }
}

impl Oracle for OutvotedSealsNothing {
    const RULE: Rule = Rule {
        name: "outvoted_seals_nothing",
        invariant: "no node seals while most of the nodes that it knows have told it that their configuration differs",
        why: "A node that most others contradict is the one with the wrong settings. They would have to undo \
         whatever it seals.",
        source: "src/core/spec/issuance.md, Settings that differ",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let told = &mut self.told[sight.look.host.0];
        if sight.changed.boot {
            told.clear();
        }
        for event in sight.look.events {
            if let Event::MemberLeft { id } = event {
                told.remove(id);
            }
            let Event::Issuance(event) = event else { continue };
            if let IssuanceEvent::SettingsDiffer { peer, .. } = event {
                told.insert(peer.clone());
            }
            let IssuanceEvent::Sealing { window, .. } = event else { continue };
            let all_rows = sight.tracker.all_rows();
            let holdings = all_rows.holdings(sight.look.host);
            let Some(own) = &holdings.config else { continue };
            let named = holdings.lease.is_some() && own.failover;
            let begun = holdings.sealed.is_some();
            let config = |id: &NodeId| {
                let host = sight.world.hosts().iter().position(|host| host.facts.id == *id)?;
                all_rows.holdings(crate::scenario::model::HostIx(host)).config.as_ref()
            };
            let against: Vec<&str> = told
                .iter()
                .filter(|id| config(id).is_some_and(|other| contradicts(own, other, named, begun)))
                .map(NodeId::as_str)
                .collect();
            let with = holdings.heard.len().saturating_sub(against.len()) + 1;
            if against.len() > with {
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} seals window {window}", sight.name()),
                    format!(
                        "{} told it other settings, and at most {with} have the same as it",
                        against.join(", ")
                    ),
                ));
            }
        }
        Ok(())
    }
}

/// Whether a node has to yield to another configuration. Who seals first is of no matter once rows name an issuer, and
/// terms are of none to a node that has begun.
fn contradicts(one: &IssuanceConfig, other: &IssuanceConfig, named: bool, begun: bool) -> bool {
    let issues = |config: &IssuanceConfig| (config.width, config.genesis_ms, config.failover, config.fencing);
    let terms = |config: &IssuanceConfig| (config.rate, config.eligible.clone());
    issues(one) != issues(other)
        || (!named && one.issuer != other.issuer)
        || (!begun && terms(one) != terms(other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{mint, node_id};

    #[test]
    fn what_every_node_has_to_share_contradicts_and_nothing_else_does() {
        let config = mint("a", vec![]).config().clone();
        let with = |change: fn(&mut IssuanceConfig)| {
            let mut other = config.clone();
            change(&mut other);
            let later = [(false, false), (true, false), (true, true)];
            later.map(|(named, begun)| contradicts(&config, &other, named, begun))
        };
        assert_eq!(with(|other| other.width = 2), [true, true, true]);
        assert_eq!(with(|other| other.rate = "2".parse().unwrap()), [true, true, false]);
        assert_eq!(with(|other| other.issuer = node_id("b")), [true, false, false]);
        assert_eq!(with(|other| other.fence_z.0 += 1), [false, false, false]);
    }
}
