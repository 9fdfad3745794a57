//! What the harness knows to be true: who runs, who wrote what, what was done to the cluster.
//!
//! The conductor informs
//! [`World`] first and the oracles second, so an oracle can compare a node's belief with the truth at that very moment. Everything is indexed: hosts by [`HostIx`], node ids by [`PeerIx`].
//!
//! Invariants: ids are sorted, so a [`PeerIx`] compares like its id; the truth about counters never shrinks. Absent:
//! anything that a node says about itself, except the incarnation with which it booted and the cell that it wrote.
//!
//! Spec: src/core/spec/gossip.md, Bounds after a heal (steady state); Boots a millisecond apart.

mod counters;
mod faults;
mod netting;
mod secrets;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{Config, Fencing, IssuanceConfig};
use firedrill_core::id::{CounterName, Incarnation, NodeId};
use firedrill_core::limits::{DEPARTURE, Timing, WHOLE_MAX};
use firedrill_core::time::Instant;

pub use self::counters::{CellTruth, CounterTruth};
use self::secrets::Secrets;
use super::bounds::{FaultHistory, IssuanceSpans, gossip_within, news_within, round_longest, seed_diameter};
use super::host::at_rate;
pub use super::host::{Boot, Host, HostFacts, RATE_RIGHT_PPM};
use super::nature::{delay_max, is_calm, twins_differ};
use super::stray::{Retention, Strays};
use super::ways::Ways;
use crate::scenario::model::{HostIx, LinkSpec, Scenario};
use crate::scenario::{Folding, rollout};
pub use crate::truth::peer::PeerIx;

/// How far clocks are from true time in a cluster that keeps time, in microseconds.
const CLOCK_OFF_MAX_US: u64 = 1_000_000;

/// An incarnation that two boots of one id began with (the "boots a millisecond apart" rule).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reuse {
    /// The later boot.
    pub host: HostIx,
    /// Which boot of it.
    pub boot: u32,
    /// The earlier boot's host.
    pub earlier: HostIx,
    /// Which boot of it.
    pub earlier_boot: u32,
    /// The incarnation they share.
    pub incarnation: Incarnation,
}

/// The truth of a run.
#[derive(Debug, Clone)]
pub struct World {
    ids: Vec<NodeId>,
    hosts: Vec<Host>,
    hosts_of: Vec<Vec<HostIx>>,
    /// The settings that the next boot of a host has.
    pending: BTreeMap<HostIx, Config>,
    /// Facts that a restart has replaced.
    former: Vec<(HostIx, HostFacts)>,
    counters: BTreeMap<CounterName, CounterTruth>,
    /// Nodes find their seeds wherever these are.
    seeds_by_name: bool,
    /// By host; empty where no scenario describes the hosts.
    folding: Vec<Folding>,
    secrets: Secrets,
    reused: Vec<Reuse>,
    reuse_allowed: bool,
    net: LinkSpec,
    frame_delay_max: Duration,
    /// What of it is the engine's own.
    engine_delay: Duration,
    stale_at: Option<Instant>,
    last_goodbye: Option<Instant>,
    first_fault: Option<Instant>,
    only_departures: bool,
    ways: Ways,
    changes: u64,
    calm_config: bool,
    strays: Strays,
    history: FaultHistory,
    promises_lost: bool,
    machine_restarted: bool,
    /// When a fault last began or ended.
    stirred_at: Instant,
    /// When nodes that were kept apart last met again.
    healed_at: Option<Instant>,
}

impl World {
    /// The world before the first boot of a scenario.
    pub fn new(scenario: &Scenario) -> Self {
        let rolled_out = |ix: usize| {
            let versions =
                rollout::versions(&scenario.hosts, HostIx(ix), &scenario.steps).unwrap_or_default();
            versions.into_iter().filter_map(|config| config.issuance)
        };
        let facts = scenario.hosts.iter().enumerate().map(|(ix, host)| HostFacts {
            name: Arc::from(host.name.as_str()),
            id: host.id.clone(),
            timing: host.config.timing(),
            addr: host.config.advertised(),
            seeds: host.config.seed_peers.clone(),
            issuance: host.issuance.iter().chain(&host.restarted).cloned().chain(rolled_out(ix)).collect(),
            netting: host.netting.clone(),
        });
        let reuse_allowed = scenario.same_millisecond || twins_differ(&scenario.hosts);
        let mut world =
            Self::of(facts.collect(), scenario.net, seed_diameter(&scenario.hosts), reuse_allowed);
        world.seeds_by_name = scenario.seeds_by_name;
        world.folding = scenario.hosts.iter().map(|host| Folding::of(&host.config)).collect();
        for (host, described) in world.hosts.iter_mut().zip(&scenario.hosts) {
            host.clock_wrong = described.wall_offset_us.unsigned_abs() > CLOCK_OFF_MAX_US;
        }
        for (ix, host) in scenario.hosts.iter().enumerate() {
            world.secrets.replace(
                Instant::ZERO,
                HostIx(ix),
                &host.config.secret,
                &host.config.accepted_secrets,
            );
        }
        world
    }

    /// The secrets that hosts were given so far.
    pub(crate) const fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Whether the scenario makes a host fold even if its document has room.
    pub(crate) fn always_folds(&self, host: HostIx) -> bool {
        self.folding.get(host.0) == Some(&Folding::Always)
    }

    /// The world before the first boot of these hosts on such a network, with seeds of that diameter.
    pub fn of(facts: Vec<HostFacts>, net: LinkSpec, seed_diameter: usize, reuse_allowed: bool) -> Self {
        let mut ids: Vec<NodeId> = facts.iter().map(|host| host.id.clone()).collect();
        ids.sort_unstable();
        ids.dedup();
        let mut hosts_of = vec![Vec::new(); ids.len()];
        let mut hosts = Vec::with_capacity(facts.len());
        for (position, facts) in facts.into_iter().enumerate() {
            let peer = PeerIx(ids.partition_point(|id| *id < facts.id));
            hosts_of[peer.0].push(HostIx(position));
            hosts.push(Host::new(facts, peer));
        }
        let history = FaultHistory {
            seed_diameter,
            same_millisecond: reuse_allowed,
            loss_ppm: net.loss_ppm,
            ..FaultHistory::default()
        };
        let mut world = Self {
            calm_config: is_calm(&hosts, &net) && ids.len() == hosts.len(),
            secrets: Secrets::new(hosts.len()),
            ids,
            hosts,
            hosts_of,
            pending: BTreeMap::new(),
            former: Vec::new(),
            counters: BTreeMap::new(),
            seeds_by_name: false,
            folding: Vec::new(),
            reused: Vec::new(),
            reuse_allowed,
            net,
            frame_delay_max: Duration::ZERO,
            engine_delay: Duration::ZERO,
            stale_at: None,
            last_goodbye: None,
            first_fault: None,
            only_departures: true,
            ways: Ways::default(),
            changes: 0,
            strays: Strays::default(),
            history,
            promises_lost: false,
            machine_restarted: false,
            stirred_at: Instant::ZERO,
            healed_at: None,
        };
        world.frame_delay(delay_max(&net));
        world
    }

    // Information from the conductor.

    /// A host booted. Reported before the oracles see the boot's first step.
    pub fn booted(&mut self, at: Instant, host: HostIx, boot: u32, incarnation: Incarnation) {
        self.adopt_settings(host);
        let peer = self.hosts[host.0].peer;
        let earlier = self.hosts_of[peer.0].iter().find_map(|&other| {
            let same = self.hosts[other.0].boots.iter().find(|boot| boot.incarnation == incarnation)?;
            Some(Reuse { host, boot, earlier: other, earlier_boot: same.boot, incarnation })
        });
        // What clocks do to incarnations, two boots in one millisecond do too.
        self.history.same_millisecond |= earlier.is_some();
        self.reused.extend(earlier);
        let last = self.hosts[host.0].down_since();
        if let Some(last) = last {
            self.history.restarts += 1;
            self.history.downtime_longest = self.history.downtime_longest.max(at.since(last));
            let highest = self.hosts[host.0].boots.iter().map(|boot| boot.incarnation).max();
            self.history.backward_clock |= highest.is_some_and(|highest| incarnation <= highest);
        }
        self.note_stray(at, peer, incarnation);
        self.changes += 1;
        self.hosts[host.0].boots.push(Boot { boot, at, incarnation, ended: None });
        let late = DEPARTURE.saturating_add(self.frame_delay_max);
        self.history.left |= self.last_goodbye.is_some_and(|goodbye| at <= goodbye.after(late));
    }

    /// A boot refuted the incarnation that it was `told`, and has another now.
    pub(crate) fn refuted(&mut self, host: HostIx, boot: u32, told: Incarnation, to: Incarnation) {
        // Its random step may lead to an incarnation that an earlier boot had. Without a step, that is no chance.
        let collides = self.hosts[host.0].boots_with(to).any(|other| other.boot != boot);
        self.history.same_millisecond |= collides && to != told.next();
        self.hosts[host.0].refutations.push((boot, to));
    }

    /// A host went down. Reported before the oracles learn of it.
    pub fn went_down(&mut self, at: Instant, host: HostIx, graceful: bool) {
        let down = &mut self.hosts[host.0];
        down.end_boot(at, graceful);
        if let Some(since) = down.paused_since.take() {
            self.history.pause_longest = self.history.pause_longest.max(at.since(since));
        }
        self.changes += 1;
        self.history.all_down |= self.hosts.iter().all(|host| host.running().is_none());
    }

    /// The engine moves in ticks: a frame arrives with the one after its delay, and is read in the next.
    pub fn tick(&mut self, tick: Duration) {
        self.engine_delay = tick * 2;
        self.frame_delay(delay_max(&self.net));
    }

    /// Links may delay frames by this much.
    fn frame_delay(&mut self, longest: Duration) {
        self.frame_delay_max = self.frame_delay_max.max(longest.saturating_add(self.engine_delay));
    }

    // What the oracles ask.

    /// All hosts.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// One host.
    pub fn host(&self, host: HostIx) -> &Host {
        &self.hosts[host.0]
    }

    /// A host's name.
    pub fn name(&self, host: HostIx) -> &str {
        &self.hosts[host.0].facts.name
    }

    /// The ids of the drill, sorted.
    pub fn ids(&self) -> &[NodeId] {
        &self.ids
    }

    /// How the hosts of that id are configured to issue.
    pub fn issuance_of(&self, id: &NodeId) -> impl Iterator<Item = &IssuanceConfig> + Clone {
        let hosts = self.peer(id).map_or(&[][..], |peer| self.hosts_of(peer));
        hosts.iter().flat_map(|host| &self.host(*host).facts.issuance)
    }

    /// The index of an id, if a host of the drill has it.
    #[inline(always)]
    pub fn peer(&self, id: &NodeId) -> Option<PeerIx> {
        let place = if self.is_large() {
            self.ids.binary_search(id).ok()
        } else {
            self.ids.iter().position(|other| other == id)
        };
        place.map(PeerIx)
    }

    /// An id.
    pub fn id(&self, peer: PeerIx) -> &NodeId {
        &self.ids[peer.0]
    }

    /// The hosts that have an id.
    pub fn hosts_of(&self, peer: PeerIx) -> &[HostIx] {
        &self.hosts_of[peer.0]
    }

    /// Since when no host with this id runs, and whether the last of them departed gracefully; `None` while one
    /// runs, and before the first did.
    pub fn dead_since(&self, peer: PeerIx) -> Option<(Instant, bool)> {
        let hosts = || self.hosts_of[peer.0].iter().map(|host| &self.hosts[host.0]);
        if hosts().any(|host| host.running().is_some()) {
            return None;
        }
        hosts().filter_map(|host| host.boots.last()?.ended).max()
    }

    /// Rises whenever a host boots, goes down, is held or continues.
    pub const fn changes(&self) -> u64 {
        self.changes
    }

    /// Incarnations that two boots of one id began with.
    pub fn reused(&self) -> &[Reuse] {
        &self.reused
    }

    /// Whether two boots may begin with one incarnation: the scenario lets boots share a millisecond, gives two hosts
    /// with one id different clocks, or has turned a wall clock back or stopped one (the "boots a millisecond apart"
    /// rule).
    pub const fn reuse_allowed(&self) -> bool {
        self.reuse_allowed
    }

    /// The longest any frame could have taken so far.
    pub const fn frame_delay_max(&self) -> Duration {
        self.frame_delay_max
    }

    /// Until when frames from long ago were let loose, at the latest: by a release, or by replays.
    pub const fn stale_at(&self) -> Option<Instant> {
        self.stale_at
    }

    /// When nodes that were kept apart, or held, last met again: in a large cluster, they tell each other of members that died meanwhile.
    pub fn healed_at(&self) -> Option<Instant> {
        self.healed_at.filter(|_| self.is_large())
    }

    /// When the first fault struck.
    pub const fn first_fault(&self) -> Option<Instant> {
        self.first_fault
    }

    /// Whether nobody has a reason to suspect anybody: no fault so far, a prompt network, one pace for all.
    pub const fn is_calm(&self) -> bool {
        self.calm_config && self.first_fault.is_none()
    }

    /// Whether the network alone gives nobody a reason to suspect: nothing is lost, and nothing late.
    pub const fn is_prompt(&self) -> bool {
        self.calm_config
    }

    /// Whether last words arrive: a prompt network, and no fault so far but departures and their returns.
    pub const fn is_polite(&self) -> bool {
        self.calm_config && self.only_departures
    }

    /// The faults so far, as the liveness bound needs them. `at` closes what is still going on.
    pub fn history(&self, at: Instant) -> FaultHistory {
        FaultHistory { document_bytes: self.document_bytes(), ..self.history_without_document(at) }
    }

    /// The same for bounds that do not depend on the size of the document, which is expensive to compute.
    pub(crate) fn history_without_document(&self, at: Instant) -> FaultHistory {
        let mut history = self.history;
        history.partition_longest = history.partition_longest.max(self.ways.longest_cut(at));
        for host in &self.hosts {
            if let Some(since) = host.paused_since {
                history.pause_longest = history.pause_longest.max(at.since(since));
            }
            history.departs_at_end |= host.departs;
            history.down_at_end |= host.departs || host.down_since().is_some();
        }
        history.stale_for = self.stale_at.map(|until| until.since(at)).unwrap_or_default();
        history.frame_delay_max = self.frame_delay_max;
        history.push_longest = self.longest(|timing| timing.push);
        history.gossips = self.is_large();
        history.suspicion_longest = self.longest(|timing| timing.patience(self.ids.len()).down);
        history.suspicion_shortest = self.suspicion_shortest();
        history.issuance = self.issuance_spans();
        history.money = self.money_settles_within();
        // Two machines that restart confirm each other's clock.
        let alone = self.hosts.iter().filter(|host| host.running().is_some()).count() < 2;
        history.clocks_doubted =
            (alone && self.machine_restarted) || self.hosts.iter().any(|host| host.clock_wrong);
        history.sought = self.may_outrank_each_other()
            || self.strays.any_sought(&Retention {
                longest: history.suspicion_longest,
                shortest: history.suspicion_shortest,
                news: news_within(&history),
                rounds: round_longest(&history).saturating_mul(2).saturating_add(self.frame_delay_max),
            });
        history
    }

    /// Whether two hosts came back below their earlier boots, and each may have accepted a late frame of the other's earlier boot.
    /// Then each drops all that the other says, until one is forgotten.
    fn may_outrank_each_other(&self) -> bool {
        let returns: Vec<Instant> = self.hosts.iter().filter_map(Host::came_back_lower).collect();
        let apart = |(place, one): (usize, &Instant)| {
            returns[..place].iter().map(|other| one.since(*other).max(other.since(*one))).min()
        };
        let closest = returns.iter().enumerate().filter_map(apart).min();
        closest.is_some_and(|apart| self.stale_at.is_some() || apart <= self.frame_delay_max)
    }

    /// A boot that may be outranked by a record of its id with another address.
    fn note_stray(&mut self, at: Instant, peer: PeerIx, incarnation: Incarnation) {
        let namesakes = &self.hosts_of[peer.0];
        let hosts = || namesakes.iter().map(|host| &self.hosts[host.0]);
        let boots = || hosts().flat_map(|host| &host.boots);
        let elsewhere = namesakes.len() > 1 || hosts().any(|host| host.moved);
        let outranked =
            hosts().any(|host| host.turned_back) || boots().any(|boot| boot.incarnation >= incarnation);
        if elsewhere && outranked && boots().next().is_some() {
            let ended = boots().map(|boot| boot.ended.map(|(at, _)| at)).collect::<Option<Vec<_>>>();
            self.strays.returned(peer, ended.and_then(|ended| ended.into_iter().max()), at);
        }
    }

    fn suspicion_shortest(&self) -> Duration {
        let own = |(host, facts): (&Host, &HostFacts)| at_rate(facts.timing.suspicion, host.fastest_rate_ppm);
        self.facts_so_far().map(own).min().unwrap_or_default()
    }

    /// The longest of each, in true time.
    fn issuance_spans(&self) -> Option<IssuanceSpans> {
        let configured =
            self.hosts.iter().flat_map(|host| host.facts.issuance.iter().map(move |config| (host, config)));
        let spans = configured.map(|(host, config)| spans(config).through(|span| host.true_time(span)));
        spans.reduce(IssuanceSpans::longest)
    }

    /// Whether members hear of each other through others.
    pub fn is_large(&self) -> bool {
        self.ids.len() > WHOLE_MAX
    }

    /// How long it takes until what one member says has reached all others.
    pub fn news_delay(&self) -> Duration {
        let push_longest = self.longest(|timing| timing.push);
        let history = FaultHistory {
            gossips: self.is_large(),
            push_longest,
            frame_delay_max: self.frame_delay_max,
            ..self.history
        };
        self.frame_delay_max.saturating_add(gossip_within(&history))
    }

    fn longest(&self, of: impl Fn(&Timing) -> Duration) -> Duration {
        self.facts_so_far().map(|(host, facts)| host.true_time(of(&facts.timing))).max().unwrap_or_default()
    }

    /// Since when nothing is done to the cluster, if every way between hosts is as it should be.
    pub fn quiet_since(&self) -> Option<Instant> {
        self.ways.are_good().then_some(self.stirred_at)
    }

    /// Whether no frame passes both ways between this host and any other that runs, of which there is one at least.
    pub fn is_cut_off(&self, host: HostIx) -> bool {
        let runs = |other: &HostIx| *other != host && self.host(*other).running().is_some();
        let mut others = (0..self.hosts.len()).map(HostIx).filter(runs).peekable();
        others.peek().is_some() && others.all(|other| self.ways.is_cut(host, other))
    }

    /// For how long no frame has passed in one of the directions between two hosts.
    pub(crate) fn cut_for(&self, one: HostIx, other: HostIx, at: Instant) -> Duration {
        self.ways.cut_since(one, other).map_or(Duration::ZERO, |since| at.since(since))
    }

    /// Whether another host would answer a message about the issuance: it takes part, runs, is not held, and the link is as it should be
    /// both ways.
    pub(crate) fn would_answer(&self, host: HostIx, other: HostIx) -> bool {
        let asked = self.host(other);
        other != host
            && !asked.facts.issuance.is_empty()
            && asked.running().is_some()
            && asked.paused_since.is_none()
            && !self.ways.is_cut(host, other)
            && !self.ways.is_harmed(host, other)
    }

    /// Whether a disk was lost, or may have taken back what it reported: with it goes what an elector promised.
    pub const fn promises_lost(&self) -> bool {
        self.promises_lost
    }

    /// How links behave when no fault acts on them.
    pub const fn net(&self) -> &LinkSpec {
        &self.net
    }
}

fn spans(config: &IssuanceConfig) -> IssuanceSpans {
    IssuanceSpans {
        silence: config.silence_z.duration(),
        grace: config.boot_grace_z.duration(),
        // A check waits for the round before it.
        check: config.check_z.duration().max(Duration::from_millis(config.probe_timeout_ms)),
        pull: config.pull_z.duration(),
        probe: Duration::from_millis(config.probe_timeout_ms),
        fence: match config.fencing {
            Fencing::Majority => config.fence_z.duration(),
            Fencing::None => Duration::ZERO,
        },
    }
}
