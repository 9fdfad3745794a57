//! What running nodes hold for true, for expectations and stories.

use firedrill_world::{HostIx, HostState, Sim};

use super::expect::{Demand, Witnesses};
use crate::scenario::{Belief, Claim, DrillSpec, Fact, Pattern};
use crate::system::{System, Words};

/// The nodes of a run, as expectations ask them.
pub(super) struct Nodes<'a, S: System> {
    pub(super) scenario: &'a DrillSpec,
    pub(super) words: &'a Words<S>,
    pub(super) sim: &'a Sim<S::Node>,
}

impl Demand for Fact {
    type Event = Pattern;

    fn event(&self) -> Option<&Pattern> {
        if let Self::Event(event) = self { Some(event) } else { None }
    }
}

impl<S: System> Nodes<'_, S> {
    /// What a node holds for true of a subject; none where it does not run.
    fn ask(&self, host: HostIx, subject: &str) -> Option<Belief> {
        if self.sim.state(host) == HostState::Down {
            return None;
        }
        let position = self.words.vocabulary().facts.iter().position(|row| row.name == subject)?;
        let mut belief = self.words.facts[position](self.sim.machine(host)?);
        if let Belief::Hosts(hosts) = &mut belief {
            hosts.sort();
        }
        Some(belief)
    }

    /// What those hold for true who are asked and run.
    fn answers<'b>(&'b self, claim: &'b Claim) -> impl Iterator<Item = (HostIx, Belief)> + 'b {
        let all = (0..self.scenario.hosts.len()).map(HostIx);
        let asked = all.filter(|host| claim.on.is_empty() || claim.on.contains(host));
        asked.filter_map(|host| Some((host, self.ask(host, claim.subject)?)))
    }
}

impl<S: System> Nodes<'_, S> {
    /// Whether a fact is true on any of those who are asked.
    pub(super) fn holds_anywhere(&self, fact: &Fact) -> Option<bool> {
        let Fact::Claim(claim) = fact else { return None };
        self.answers(claim).map(|(_, belief)| claim.is_met_by(&belief)).reduce(|any, one| any || one)
    }
}

impl<S: System> Witnesses<Fact> for Nodes<'_, S> {
    fn holds(&self, fact: &Fact) -> Option<bool> {
        let Fact::Claim(claim) = fact else { return None };
        self.answers(claim).map(|(_, belief)| claim.is_met_by(&belief)).reduce(|all, one| all && one)
    }

    fn testify(&self, fact: &Fact) -> Vec<String> {
        let Fact::Claim(claim) = fact else { return Vec::new() };
        let name = |host| self.scenario.name_of(host);
        let say = |(host, belief): (_, Belief)| {
            format!("{} has {} {}", name(host), claim.subject, crate::inert::line(&belief.say(name)))
        };
        self.answers(claim).map(say).collect()
    }
}
