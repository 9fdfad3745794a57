//! No spine holds rows of a node that counts windows differently: they mean other times, and one that is far ahead
//! would stop everybody.

use firedrill_core::config::IssuanceConfig;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Checks every row that a spine accepts.
#[derive(Debug)]
pub(crate) struct CalendarsApart;

impl CalendarsApart {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for CalendarsApart {
    const RULE: Rule = Rule {
        name: "calendars_apart",
        invariant: "no node accepts rows of a node with another width or genesis_ms",
        why: "If windows are counted differently, the same number means another time. One such row can raise the tip \
         by decades.",
        source: "src/core/spec/issuance.md, Settings that differ",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let calendar = |config: &IssuanceConfig| (config.genesis_ms, config.width);
        let own = calendar(turn.issuance.config());
        for gain in &turn.holdings.gained {
            let Some(stream) = turn.all_rows.streams().get(gain.stream) else { continue };
            let hosts = sight.world.hosts().iter().enumerate();
            let mut sealers = hosts.filter(|(_, host)| host.facts.id == stream.origin.node);
            let config = |host| turn.all_rows.holdings(HostIx(host)).config.as_ref().map(calendar);
            let Some(theirs) = sealers.find_map(|(host, _)| config(host).filter(|theirs| *theirs != own))
            else {
                continue;
            };
            return Err(Broken::new(
                vec![sight.name(), stream.origin.node.to_string()],
                format!("{} holds rows of {}", sight.name(), stream.origin),
                format!(
                    "their windows have {} Z from genesis {}, and its own have {} Z from {}",
                    theirs.1, theirs.0, own.1, own.0
                ),
            ));
        }
        Ok(())
    }
}
