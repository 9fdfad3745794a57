//! What running nodes hold for true, for expectations and stories.

use firedrill_world::{HostIx, HostState};

use super::expect::{Demand, Witnesses};
use crate::model::scenario::{Belief, Claim, DrillSpec, Fact, Pattern};
use crate::running::system::{Simulation, System, Words};

/// The nodes of a run, as expectations ask them.
pub(super) struct Nodes<'a, S: System> {
    pub(super) scenario: &'a DrillSpec,
    pub(super) words: &'a Words<S>,
    pub(super) sim: &'a Simulation<S::Node>,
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
    /// Whether a fact is true on all who can answer now.
    pub(super) fn is_shown(&self, fact: &Fact) -> Option<bool> {
        let Fact::Claim(claim) = fact else { return None };
        let answers = self.answers(claim).filter(|(host, _)| !self.is_mute(*host));
        answers.map(|(_, belief)| claim.is_met_by(&belief)).reduce(|all, one| all && one)
    }

    /// The hosts that a fact names, and that cannot answer.
    pub(super) fn unasked(&self, fact: &Fact) -> Vec<&str> {
        let Fact::Claim(claim) = fact else { return Vec::new() };
        let is_away = |host: &HostIx| self.sim.state(*host) == HostState::Down || self.is_mute(*host);
        claim.on.iter().copied().filter(is_away).map(|host| self.scenario.name_of(host)).collect()
    }

    /// A paused state machine still has its state. Of a paused program there is only an old answer.
    fn is_mute(&self, host: HostIx) -> bool {
        self.words.dialect().capabilities.programs && self.sim.state(host) == HostState::Paused
    }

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
            if self.is_mute(host) {
                return format!("{} is paused", name(host));
            }
            format!(
                "{} has {} {}",
                name(host),
                claim.subject,
                crate::model::text::inert::line(&belief.say(name))
            )
        };
        self.answers(claim).map(say).collect()
    }
}
