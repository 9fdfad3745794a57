//! The quantities from which deadlines are computed, under the symbols of the manual.

use std::time::Duration;

use firedrill_core::config::{Fencing, IssuanceConfig, NettingConfig};
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::window::Z;

use crate::scenario::Folding;
use crate::scenario::model::{Host, LinkSpec, Scenario};
use crate::truth::host::HostFacts;
use firedrill_core::time::{Instant, micros};

/// The manual's numbers are repeated here. If they came from the core, a wrong constant would move its own deadline.
const REDIAL: Duration = Duration::from_millis(4_400);
const SMALL_CLUSTER_MAX: usize = 8;
/// How long a node waits for an answer of the store.
pub(crate) const PATIENCE: Duration = seconds(10);
/// The time between two heartbeats of take-over, which is how long a node may go by an outdated list.
pub(crate) const HEARTBEAT: Duration = millis(500);

pub(super) const fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

pub(super) const fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// That long before a moment, but not before the start.
pub(super) fn before(moment: Instant, span: Duration) -> Instant {
    Instant::from_micros(moment.as_micros().saturating_sub(micros(span)))
}

/// What the engine adds to the settings of the nodes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Platform {
    pub(crate) has_connections: bool,
    /// The tick of turmoil, which is also the only engine that runs whole nodes.
    pub(crate) tick: Option<Duration>,
}

/// The settings of the first host. Most promises apply only if all hosts have the same.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    pub(super) platform: Platform,
    pub(super) hosts: usize,
    /// The push interval, which the manual calls P.
    pub(super) push: Duration,
    /// S.
    pub(super) suspicion: Duration,
    /// L.
    pub(super) delay: Duration,
    pub(super) issuance: Option<IssuanceConfig>,
    pub(super) netting: Option<NettingConfig>,
}

impl Settings {
    pub(super) fn new(hosts: &[Host], net: &LinkSpec, platform: Platform) -> Self {
        let first = &hosts[0];
        let timing = first.config.timing();

        Self {
            platform,
            hosts: hosts.len(),
            push: timing.push,
            suspicion: timing.suspicion,
            delay: net.latency_max + platform.tick.unwrap_or_default() * 2,
            issuance: first.issuance.clone(),
            netting: first.netting.clone(),
        }
    }

    /// The settings of one boot of any host. It counts as having peers, since it cannot know that none will come.
    ///
    /// L is zero, because faults change it: the caller adds the delay that it has seen.
    pub(crate) fn of_boot(facts: &HostFacts, issuance: Option<&IssuanceConfig>, platform: Platform) -> Self {
        Self {
            platform,
            hosts: 2,
            push: facts.timing.push,
            suspicion: facts.timing.suspicion,
            delay: Duration::ZERO,
            issuance: issuance.cloned(),
            netting: facts.netting.clone(),
        }
    }

    pub(super) const fn has_whole_nodes(&self) -> bool {
        self.platform.tick.is_some()
    }

    /// How late the harness can see an event. turmoil applies faults and reports results between ticks.
    pub(super) fn lag(&self) -> Duration {
        self.platform.tick.map_or(millis(1), |tick| tick * 2 + millis(10))
    }

    /// R, a round trip to a healthy store. tokio rounds each of its three timers up to a millisecond.
    pub(super) const fn trip(&self) -> Duration {
        if self.has_whole_nodes() { millis(6) } else { millis(2) }
    }

    /// p, the longest round.
    pub(super) fn round(&self) -> Duration {
        self.push * 6 / 5
    }

    pub(super) const fn is_large(&self) -> bool {
        self.hosts > SMALL_CLUSTER_MAX
    }

    /// A bound of the form `rounds` × (p + L), with what connections and a large cluster add to each such bound.
    pub(super) fn rounds(&self, rounds: u32) -> Duration {
        let rounds = if self.is_large() { rounds + 12 } else { rounds };
        let redial = if self.platform.has_connections { REDIAL } else { Duration::ZERO };
        (self.round() + self.delay) * rounds + redial
    }

    /// From its boot until a node that sees no peer stops waiting to catch up.
    pub(crate) fn ready_alone(&self) -> Duration {
        self.suspicion + self.round()
    }

    /// From the moment at which it sees a peer until a node has caught up.
    pub(crate) fn ready_with_peer(&self) -> Duration {
        self.round() * 3
    }

    /// A probe has to come back in time, and a slower network makes healthy nodes suspect.
    pub(crate) fn has_prompt_network(&self) -> bool {
        self.delay * 2 <= self.push && (self.issuance.is_none() || self.delay * 4 <= self.probe())
    }

    pub(super) fn is_fenced(&self) -> bool {
        self.issuance.as_ref().is_some_and(|issuance| issuance.fencing == Fencing::Majority)
    }

    /// The rules of the issuance are zero without one.
    fn ticks(&self, key: fn(&IssuanceConfig) -> Z) -> Duration {
        self.issuance.as_ref().map_or(Duration::ZERO, |issuance| key(issuance).duration())
    }

    pub(super) fn window(&self) -> Duration {
        self.ticks(|issuance| Z(issuance.width))
    }

    pub(super) fn silence(&self) -> Duration {
        self.ticks(|issuance| issuance.silence_z)
    }

    pub(crate) fn grace(&self) -> Duration {
        self.ticks(|issuance| issuance.boot_grace_z)
    }

    pub(super) fn check(&self) -> Duration {
        self.ticks(|issuance| issuance.check_z)
    }

    pub(super) fn pull(&self) -> Duration {
        self.ticks(|issuance| issuance.pull_z)
    }

    pub(super) fn fence(&self) -> Duration {
        if self.is_fenced() { self.ticks(|issuance| issuance.fence_z) } else { Duration::ZERO }
    }

    pub(super) fn probe(&self) -> Duration {
        millis(self.issuance.as_ref().map_or(0, |issuance| issuance.probe_timeout_ms))
    }

    /// For how long the tip may stay the same before that is a standstill.
    pub(crate) fn standstill(&self) -> Duration {
        self.silence().max(self.grace()) + self.check() + self.pull() + self.probe()
    }

    pub(super) fn epoch(&self) -> Duration {
        millis(self.netting.as_ref().map_or(0, |netting| netting.epoch_max_age_ms))
    }

    /// How long a node waits for its peers before it trusts its store, or reports that they disagree.
    pub(super) fn peer_wait(&self) -> Duration {
        seconds(5).max(self.suspicion.min(self.push * 3))
    }

    /// From the moment at which a store is right again, until a whole node has verified it.
    pub(super) fn verification(&self) -> Duration {
        let peers = if self.hosts > 1 { self.peer_wait() } else { Duration::ZERO };
        seconds(1) + peers + millis(200) + self.trip() * 2
    }
}

/// Whether a host runs from the start, and every other host has it as a seed.
pub(super) fn is_common_seed(hosts: &[Host], seed: &Host) -> bool {
    let mut others = hosts.iter().filter(|other| other.name != seed.name);
    seed.from_start && others.all(|other| other.config.seed_peers.contains(&seed.listens_at()))
}

/// Whether the hosts form one cluster with one configuration for the whole drill, apart from `rate`.
pub(super) fn is_uniform_but_for_rate(scenario: &Scenario) -> bool {
    let hosts = &scenario.hosts;
    let first = &hosts[0];

    let netting = |host: &Host| {
        let netting = host.netting.as_ref()?;
        Some((netting.epoch_max_age_ms, netting.sweep, netting.credit.clone()))
    };
    let issuance =
        |host: &Host| host.issuance.clone().map(|config| IssuanceConfig { rate: Decimal::ZERO, ..config });
    let is_like_first = |host: &Host| {
        host.config.timing() == first.config.timing()
            && host.config.secret == first.config.secret
            && host.config.cluster_name == first.config.cluster_name
            && issuance(host) == issuance(first)
            && host.restarted.is_none()
            && host.issued == first.issued
            && netting(host) == netting(first)
    };
    let is_reachable = |host: &Host| {
        let mut others = hosts.iter().filter(|other| other.name != host.name);

        host.config.advertised() == host.listens_at()
            && !Folding::of(&host.config).is_off(0)
            && others.all(|other| other.id != host.id)
    };

    let is_reconfigured = scenario.steps.iter().any(|step| step.action.args.config("config").is_some());
    !is_reconfigured
        && !scenario.same_millisecond
        && hosts.iter().all(|host| is_like_first(host) && is_reachable(host))
}
