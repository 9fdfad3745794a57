//! Which seed tries which [situation](super::situations) on which hosts of a turmoil test. Seeds take turns as [for programs](super::schedule).

use firedrill_world::HostIx;

use super::rota::Pair;
use super::schedule::{Pace, prime_from, turn};
use super::situations::{SITUATIONS, TestFault};
use super::timed::acts_on_hosts;
use crate::model::scenario::{Dialect, DrillSpec, Verb};

/// What decides the pairs of a test.
pub(crate) struct TestRota<'a> {
    pub(crate) like: &'a DrillSpec,
    pub(crate) words: &'a Dialect,
    /// The verbs that random drills may use.
    pub(crate) verbs: &'a [&'static Verb],
    /// The hosts that may be crashed, or get a wrong clock.
    pub(crate) targets: &'a [HostIx],
    pub(crate) clients: &'a [HostIx],
    pub(crate) loses_power: bool,
}

/// The pairs of a test, including those that it rules out.
#[derive(Default)]
pub struct TestPairs(pub(crate) Vec<Pair>);

impl TestFault {
    /// The first of these that the test allows is used.
    const fn verbs(self) -> &'static [&'static str] {
        match self {
            Self::Crash | Self::PowerLoss => &["kill"],
            Self::Partition => &["partition", "isolate"],
            Self::ClockStep => &["clock_step"],
            Self::CutInbound | Self::CutOutbound => &["cut"],
            Self::Latency | Self::Reordering => &["link"],
        }
    }
}

impl TestRota<'_> {
    pub(crate) fn pairs(&self) -> TestPairs {
        let services = self.services();
        let mut pairs = Vec::new();

        for situation in SITUATIONS {
            let Some(fault) = situation.on_turmoil else { continue };
            let allowed = fault
                .verbs()
                .iter()
                .find_map(|name| self.verbs.iter().copied().find(|verb| verb.name == *name));
            let Some(verb) = allowed.or_else(|| self.words.verb(fault.verbs()[0])) else { continue };

            for (service, replicas) in &services {
                let mut hosts = replicas.clone();
                hosts.retain(|host| !acts_on_hosts(verb) || self.targets.contains(host));
                hosts.retain(|host| {
                    self.like.fuzz.targets.as_ref().is_none_or(|targets| targets.contains(host))
                });

                let obstacle = if allowed.is_none() || hosts.is_empty() {
                    Some("`spare`, `faults` or `targets` rules it out")
                } else if fault == TestFault::PowerLoss && !self.loses_power {
                    Some("`without_power_loss` rules it out")
                } else {
                    None
                };
                pairs.push(Pair {
                    service: (*service).to_owned(),
                    situation,
                    verb,
                    is_optional: false,
                    hosts,
                    is_of_dependency: false,
                    volume_sharers: Vec::new(),
                    spared_sharer: None,
                    calls: Vec::new(),
                    points: 0,
                    pace: Pace::new(situation, 0, situation.strikes),
                    obstacle,
                });
            }
        }
        TestPairs(pairs)
    }

    fn services(&self) -> Vec<(&str, Vec<HostIx>)> {
        let mut services: Vec<(&str, Vec<HostIx>)> = Vec::new();

        for host in (0..self.like.hosts.len()).map(HostIx).filter(|host| !self.clients.contains(host)) {
            let name = service_name(self.like.name_of(host));
            match services.iter_mut().find(|(service, _)| *service == name) {
                Some((_, hosts)) => hosts.push(host),
                None => services.push((name, vec![host])),
            }
        }
        services
    }
}

impl TestPairs {
    fn allowed(&self) -> impl Iterator<Item = &Pair> {
        self.0.iter().filter(|pair| pair.obstacle.is_none())
    }

    /// At least half of a round is mixed drills. Tests are mostly of replicated services, whose bugs need several kinds of fault.
    pub(crate) fn round_length(&self) -> u64 {
        prime_from(self.allowed().count() * 2)
    }

    /// `None` for a mixed drill.
    pub(super) fn in_turn(&self, seed: u64) -> Option<&Pair> {
        self.allowed().nth(turn(seed, self.allowed().count(), self.round_length())?)
    }
}

/// The names of replicas end in a number or in a single letter, as in `db-1`, `node_a` and `b`.
fn service_name(host: &str) -> &str {
    let is_separator = |char: char| !char.is_alphabetic();
    let stem = host.trim_end_matches(is_separator);

    match stem.rsplit_once(is_separator) {
        Some((name, letter)) if letter.len() == 1 => name,
        _ if stem.len() <= 1 => "nodes",
        _ => stem,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn replicas_are_recognised_by_their_names() {
        let hosts = ["db-1", "db12", "node_a", "b", "n3", "api-server", "host-10.0.0.1"];
        assert_eq!(
            hosts.map(super::service_name),
            ["db", "db", "node", "nodes", "nodes", "api-server", "host"]
        );
    }
}
