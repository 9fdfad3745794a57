//! What was done to the nodes, and what a caller would see on each of them.

pub(super) mod steps;

use std::time::Duration;

use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::issuance::window::Window;
use firedrill_core::time::Instant;

use super::episode::{Before, Change, Episode};
use super::host_set::HostSet;
use super::ledger::Ledger;
use super::settings::{Platform, Settings, before, is_common_seed, is_uniform_but_for_rate, seconds};
use crate::engine::api::Health;
use crate::engine::{Fault, OwnFault};
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::hosts::own_list;
use crate::scenario::model::{DiskHealth, HostIx, Scenario};
use crate::truth::world::World;

/// A clock that is off by less than a tick is right.
const CLOCK_ERROR_MAX_US: u64 = 750_000;

/// The state of a node's issuance, as `/lease` and `/health` show it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Lease {
    pub(super) holder: Option<HostIx>,
    pub(super) is_issuer: bool,
    pub(super) tip: Option<Window>,
    pub(super) reports_standstill: bool,
    pub(super) lacks_rows: bool,
}

/// One boot of a host.
#[derive(Debug, Clone, Default)]
pub(super) struct Process {
    pub(super) booted_at: Instant,
    /// Its boot, or the end of its last pause.
    pub(super) awake_since: Instant,
    pub(super) stopped_at: Option<Instant>,
    pub(super) goodbye_at: Option<Instant>,
    pub(super) down_at: Option<Instant>,
    pub(super) is_issuance_paused: bool,

    /// It includes the node itself.
    pub(super) view: HostSet,
    /// When it last stopped being alone.
    pub(super) met_peer_at: Option<Instant>,
    pub(super) has_caught_up: bool,
    pub(super) counter_names: usize,
    /// Whether it refused its latest increment.
    pub(super) has_refused_counter: bool,
    /// What the core contributes to readiness.
    pub(super) is_ready: bool,
    pub(super) ready_since: Instant,
    pub(super) lease: Lease,
    pub(super) tip_rose_at: Instant,
    pub(super) sealed_at: Option<Instant>,
    /// When it last had a row of its own on the way to its disk.
    pub(super) sealing_at: Option<Instant>,
    /// When it last became the issuer.
    pub(super) promoted_at: Option<Instant>,
    /// The nodes among which it places scopes.
    pub(super) owners: HostSet,
    /// Only a whole node with netting has this.
    pub(super) health: Option<Health>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Host {
    /// The running boot, or else the last one.
    pub(super) process: Process,
    pub(super) boots: u32,
    /// When its previous boot was killed or told to stop, and for how long the host was down then.
    pub(super) last_ending_at: Option<Instant>,
    pub(super) last_downtime: Option<Duration>,
    pub(super) has_bad_disk: bool,
    /// A disk that is slow, or that skips its syncs, is bad and still takes writes.
    pub(super) has_unwritable_disk: bool,
    /// When its disk, or the operator's pause of its issuance, last changed.
    pub(super) changed_at: Instant,
    /// The hosts that its frames do not reach.
    cut_from: HostSet,
    /// How the pending start differs from a plain one.
    next_boot: Option<Change>,
}

/// An increment or a row that is followed until every node has it.
#[derive(Debug, Clone)]
pub(super) struct Tracer<T> {
    pub(super) at: Instant,
    pub(super) origin: HostIx,
    pub(super) reached: HostSet,
    value: T,
}

#[derive(Debug)]
pub(super) struct Facts {
    pub(super) now: Instant,
    pub(super) settings: Settings,
    /// `silence_z`, which every step needs.
    silence: Duration,
    pub(super) hosts: Vec<Host>,
    pub(super) ids: Vec<NodeId>,
    pub(super) running: HostSet,
    paused: HostSet,
    stopping: HostSet,

    pub(super) is_uniform: bool,
    pub(super) differs_only_in_rate: bool,

    /// The windows that were issued before the drill.
    pub(super) issued: u64,
    /// The hosts that run from the start, and those among them that all other hosts have as seeds.
    pub(super) starters: HostSet,
    pub(super) seeds: HostSet,
    pub(super) has_seed_names: bool,
    /// Whether any host boots with a node list of its own.
    pub(super) has_own_lists: bool,
    /// Each of these changes for good with the first fault of its kind.
    pub(super) has_plain_network: bool,
    pub(super) has_right_rates: bool,
    pub(super) has_right_clocks: bool,
    pub(super) has_all_rows: bool,
    has_moved: bool,
    pub(super) has_failed_lookups: bool,
    pub(super) has_strangers: bool,
    pub(super) has_had_absence: bool,
    has_outgrown: bool,

    pub(super) gossip: Episode,
    pub(super) issuance: Episode,
    /// From when on no connection can be dead because of an earlier fault.
    calm_from: Instant,
    has_good_links: bool,
    /// Since when every running node has exactly the running nodes in view.
    pub(super) agreed_since: Option<Instant>,
    pub(super) refused_mac_at: Option<Instant>,
    pub(super) increment: Option<Tracer<(CounterName, u64)>>,
    pub(super) row: Option<Tracer<Window>>,
    pub(super) ledger: Ledger,
}

/// What conditions ask.
impl Facts {
    pub(super) fn process(&self, host: HostIx) -> &Process {
        &self.hosts[host.0].process
    }

    /// The nodes that run, and are neither paused nor shutting down.
    pub(super) const fn active(&self) -> HostSet {
        self.running.minus(self.paused).minus(self.stopping)
    }

    pub(super) fn all(&self) -> HostSet {
        (0..self.hosts.len()).map(HostIx).collect()
    }

    /// The number of boots of all hosts so far.
    pub(super) fn boots(&self) -> usize {
        self.hosts.iter().map(|host| host.boots as usize).sum()
    }

    /// Whether any node finds these hosts by itself, even after it has forgotten them.
    pub(super) const fn are_seeds(&self, hosts: HostSet) -> bool {
        hosts.minus(self.seeds).is_empty()
    }

    /// Whether the nodes have been connected since before that moment, and nothing has happened to them.
    pub(super) fn is_settled_at(&self, moment: Instant) -> bool {
        self.settled_since().is_some_and(|since| since <= moment)
    }

    /// Whether gossip and issuance have let a node be ready for so long before that moment that its probe shows it.
    pub(super) fn has_stood_by_at(&self, host: HostIx, moment: Instant) -> bool {
        let process = self.process(host);
        process.is_ready && process.ready_since.after(seconds(1)) <= moment
    }

    /// Whether a fault acts on any link.
    pub(super) const fn is_cut(&self) -> bool {
        !self.has_good_links
    }

    pub(super) const fn is_paused(&self, host: HostIx) -> bool {
        self.paused.contains(host)
    }

    /// Whether the bounds of gossip apply as the manual states them.
    pub(super) fn is_plain(&self) -> bool {
        let is_prompt = self.settings.has_prompt_network();

        self.is_uniform && self.has_plain_network && self.has_right_rates && !self.has_outgrown && is_prompt
    }

    pub(super) fn are_views_complete(&self) -> bool {
        self.agreed_since.is_some()
    }

    /// Since when all running nodes have been connected, and nothing has happened to them.
    pub(super) fn settled_since(&self) -> Option<Instant> {
        let since = self.agreed_since?.max(self.calm_from).max(self.gossip.changed_at);
        let is_whole = self.is_plain() && self.has_good_links && !self.has_moved;
        (is_whole && since <= self.now).then_some(since)
    }

    /// The running nodes on this host's side of a partition. None if any link is cut in one direction only, or a node bridges the sides.
    pub(super) fn side_of(&self, host: HostIx) -> Option<HostSet> {
        let side = |host: HostIx| self.running.minus(self.hosts[host.0].cut_from);
        let is_clean = |one: HostIx| side(one).iter().all(|other| side(other) == side(one));
        self.running.iter().all(is_clean).then(|| side(host))
    }

    pub(super) fn is_eligible(&self, host: HostIx) -> bool {
        let Some(issuance) = &self.settings.issuance else { return false };
        issuance.eligible.is_empty() || issuance.eligible.contains(&self.ids[host.0])
    }

    pub(super) fn is_configured_issuer(&self, host: HostIx) -> bool {
        self.settings.issuance.as_ref().is_some_and(|issuance| issuance.issuer == self.ids[host.0])
    }

    /// What this many windows issue, in minor units of the credited currency.
    pub(super) fn minor_units(&self, windows: u64) -> u128 {
        let rate = self.settings.issuance.as_ref().map_or(0, |issuance| issuance.rate.units());
        let credit = self.settings.netting.as_ref().and_then(|netting| netting.credit.as_ref());
        let places = credit.map_or(0, |credit| u32::from(credit.places));
        rate.saturating_mul(windows.into()) / 10_u128.pow(12_u32.saturating_sub(places))
    }

    /// Whether the supply can outgrow the credited currency during the drill, at two windows a second.
    pub(super) fn may_exhaust_currency(&self) -> bool {
        let windows = self.issued + self.now.as_micros() / 500_000 + 100;
        self.minor_units(windows) > (i64::MAX / 2).cast_unsigned().into()
    }

    /// Whether any of these nodes has sealed a row after that moment.
    pub(super) fn has_sealed(&self, hosts: HostSet, after: Instant) -> bool {
        hosts.iter().any(|host| self.process(host).sealed_at > Some(after))
    }

    /// The holder, if exactly one node is the issuer and all running nodes name it.
    pub(super) fn sole_issuer(&self) -> Option<HostIx> {
        let issuers = self.running.filter(|host| self.process(host).lease.is_issuer);
        let issuer = issuers.iter().next().filter(|_| issuers.len() == 1)?;
        self.running.iter().all(|host| self.process(host).lease.holder == Some(issuer)).then_some(issuer)
    }

    fn healthy_gossip(&self) -> Option<Before> {
        self.settled_since()?;
        if self.running.is_empty() || !self.running.iter().all(|host| self.process(host).has_caught_up) {
            return None;
        }

        let newest = self.running.iter().map(|host| self.process(host).awake_since).max()?;
        let agreed_for = self.now.since(self.agreed_since?);
        Some(Before { running: self.running, holder: None, uptime: self.now.since(newest), agreed_for })
    }

    fn healthy_issuance(&self, gossip: Before) -> Option<Before> {
        let config = self.settings.issuance.as_ref()?;
        let holder = self.sole_issuer()?;
        let sealed_at = self.process(holder).sealed_at?;

        let is_fit = |host: HostIx| {
            let Host { process, has_bad_disk, .. } = &self.hosts[host.0];
            process.is_ready && !process.is_issuance_paused && !has_bad_disk
        };
        let is_sealing = sealed_at > self.issuance.changed_at
            && self.now.since(sealed_at) <= self.settings.window() + self.settings.lag();

        // An election or a claim that an earlier fault has started may still be under way.
        let aftermath = self.settings.silence() + self.settings.pull() + self.settings.fence() * 3;
        let is_over = self
            .issuance
            .changes
            .iter()
            .all(|change| !matches!(change, Change::Kill(_)) && change.is_plain_restart())
            || self.now.since(self.issuance.changed_at) > aftermath;

        let is_sound = config.failover && self.has_right_clocks && self.has_all_rows;
        (is_sound && is_sealing && is_over && self.running.iter().all(is_fit))
            .then_some(Before { holder: Some(holder), ..gossip })
    }
}

/// What the drill does.
impl Facts {
    pub(super) fn new(scenario: &Scenario, platform: Platform) -> Self {
        let hosts = &scenario.hosts;
        let net = scenario.net;
        let settings = Settings::new(hosts, &net, platform);
        // Nothing contradicts the clock of a single node.
        let is_on_time =
            |host: &crate::scenario::model::Host| host.wall_offset_us.unsigned_abs() <= CLOCK_ERROR_MAX_US;
        let genesis_ms = settings.issuance.as_ref().map_or(0, |issuance| issuance.genesis_ms);
        let earliest_us = hosts.iter().map(|host| host.wall_offset_us).min().unwrap_or_default();
        let is_after_genesis = WALL_AT_START.offset_micros(earliest_us).unix_ms() >= genesis_ms.cast_signed();

        let rate = |host: &crate::scenario::model::Host| host.issuance.as_ref().map(|issuance| issuance.rate);
        let has_one_rate = hosts.iter().all(|host| rate(host) == rate(&hosts[0]));
        let is_uniform_but_for_rate = is_uniform_but_for_rate(scenario);
        let all: HostSet = (0..hosts.len()).map(HostIx).collect();

        Self {
            now: Instant::ZERO,
            silence: settings.silence(),
            settings,
            hosts: vec![Host::default(); hosts.len()],
            ids: hosts.iter().map(|host| host.id.clone()).collect(),
            running: HostSet::default(),
            paused: HostSet::default(),
            stopping: HostSet::default(),
            is_uniform: is_uniform_but_for_rate && has_one_rate,
            differs_only_in_rate: is_uniform_but_for_rate && !has_one_rate,

            issued: hosts[0].issued,
            starters: all.filter(|host| hosts[host.0].from_start),
            seeds: all.filter(|host| is_common_seed(hosts, &hosts[host.0])),
            has_own_lists: all.iter().any(|host| own_list(hosts, host).is_some()),
            has_seed_names: scenario.seeds_by_name,
            has_plain_network: net.loss_ppm == 0 && net.reorder_ppm == 0 && net.bandwidth.is_none(),
            has_right_rates: true,
            has_right_clocks: is_after_genesis && (hosts.len() == 1 || hosts.iter().all(is_on_time)),
            has_all_rows: true,
            has_moved: false,
            has_failed_lookups: false,
            has_strangers: false,
            has_had_absence: false,
            has_outgrown: false,
            gossip: Episode::default(),
            issuance: Episode::default(),
            calm_from: Instant::ZERO,
            has_good_links: true,
            agreed_since: None,
            refused_mac_at: None,
            increment: None,
            row: None,
            ledger: Ledger::new(hosts.len()),
        }
    }

    fn record(&mut self, change: Change) {
        let gossip = self.healthy_gossip();
        let issuance = gossip.and_then(|gossip| self.healthy_issuance(gossip));
        self.issuance.record(self.now, change, issuance);
        if !change.concerns_gossip() {
            return;
        }

        self.gossip.record(self.now, change, gossip);
        if !change.is_plain_restart() {
            self.has_had_absence = true;

            // A write times out, then a dial, and then the back-off has to pass.
            let dead_links = if self.settings.platform.has_connections { seconds(2) } else { Duration::ZERO };
            self.calm_from = self.calm_from.max(self.now.after(dead_links + self.settings.rounds(4)));
        }
    }

    fn update_agreement(&mut self) {
        let is_complete = |host: HostIx| self.process(host).view == self.running;
        let agree = self.active() == self.running && self.running.iter().all(is_complete);
        self.agreed_since = if agree { self.agreed_since.or(Some(self.now)) } else { None };
    }

    /// The world knows of the fault already.
    pub(super) fn fault(&mut self, world: &World, fault: &Fault) {
        if let Some(change) = self.change_by(world, fault) {
            self.record(change);
        }
        self.apply(fault);

        self.has_good_links = world.quiet_since().is_some();
        self.settings.delay = world.frame_delay_max();
        if let Some(stale_at) = world.stale_at() {
            self.calm_from =
                self.calm_from.max(stale_at.after(self.settings.suspicion + self.settings.rounds(4)));
        }
        self.update_agreement();
    }

    /// None for a fault without an effect on nodes. A start counts when the node boots.
    fn change_by(&self, world: &World, fault: &Fault) -> Option<Change> {
        let if_running = |host: &HostIx, change| self.running.contains(*host).then_some(change);

        match fault {
            Fault::Kill(host) => if_running(host, Change::Kill(*host)),
            Fault::Stop(host) if self.active().contains(*host) => Some(Change::Stop(*host)),
            Fault::Pause(host) if self.active().contains(*host) => Some(Change::Pause(*host)),
            Fault::Resume(host) => self.paused.contains(*host).then_some(Change::Resume(*host)),
            Fault::Block(_) => Some(Change::Cut),
            Fault::Unblock(_) => Some(Change::Heal),
            Fault::Disk { host, disk: DiskHealth::GOOD } => Some(Change::DiskWorks(*host)),
            Fault::Disk { host, disk: DiskHealth::Dead | DiskHealth::Full(Duration::ZERO) } => {
                Some(Change::DiskFails(*host))
            }
            Fault::ClockStep { host, by_us } => Some(Change::ClockStep(*host, *by_us)),
            Fault::Own(OwnFault::HalfOpen(_)) => Some(Change::HalfOpen),
            Fault::Own(OwnFault::Secrets { .. }) if self.are_secrets_shared(world) => Some(Change::Rotate),
            Fault::Start { .. } | Fault::Own(OwnFault::Store(_)) => None,
            Fault::Stop(_)
            | Fault::Pause(_)
            | Fault::Disk { .. }
            | Fault::Hold(_)
            | Fault::Release(_)
            | Fault::Sift { .. }
            | Fault::Link(..)
            | Fault::Corrupt(..)
            | Fault::ClockRate { .. }
            | Fault::ClockFreeze { .. }
            | Fault::Replay { .. }
            | Fault::Own(OwnFault::Secrets { .. } | OwnFault::Forge { .. } | OwnFault::Flood { .. }) => {
                Some(Change::Other)
            }
        }
    }

    /// Whether every host accepts every frame that can be in transit.
    fn are_secrets_shared(&self, world: &World) -> bool {
        let secrets = world.secrets();
        let earliest = before(self.now, self.settings.delay * 2);
        let just_after = self.now.after(Duration::from_micros(1));
        let hosts = || (0..self.hosts.len()).map(HostIx);

        hosts().all(|sender| {
            let mut versions =
                secrets.versions(sender, earliest).start..secrets.versions(sender, just_after).end;
            versions.all(|version| {
                hosts().all(|to| secrets.may_accept(to, just_after, sender, version..version + 1))
            })
        })
    }

    fn apply(&mut self, fault: &Fault) {
        let now = self.now;

        match fault {
            Fault::Stop(host) if self.running.contains(*host) => {
                self.stopping = self.stopping.with(*host);
                self.hosts[host.0].process.stopped_at.get_or_insert(now);
            }
            Fault::Pause(host) => self.paused = self.paused.with(*host),
            Fault::Resume(host) if self.paused.contains(*host) => {
                self.paused = self.paused.without(*host);
                self.hosts[host.0].process.awake_since = now;
            }
            Fault::Start { host, wall_step_us, addr, lose_disk } => {
                self.paused = self.paused.without(*host);
                self.hosts[host.0].next_boot = match (wall_step_us, addr, lose_disk) {
                    (None, None, false) => None,
                    (Some(by_us), None, false) => Some(Change::Reboot(*host, *by_us)),
                    (None, Some(_), false) => Some(Change::Move(*host)),
                    (None, None, true) => Some(Change::Wipe(*host)),
                    _ => Some(Change::Other),
                };
                self.has_all_rows &= !lose_disk;
            }
            Fault::Block(ways) | Fault::Unblock(ways) => {
                for (from, to) in ways {
                    let cut = &mut self.hosts[from.0].cut_from;
                    *cut = if matches!(fault, Fault::Block(_)) { cut.with(*to) } else { cut.without(*to) };
                }
            }
            Fault::Disk { host, disk } => {
                self.hosts[host.0].has_bad_disk = *disk != DiskHealth::GOOD;
                self.hosts[host.0].has_unwritable_disk =
                    matches!(disk, DiskHealth::Full(_) | DiskHealth::Dead);
                self.hosts[host.0].changed_at = now;
                self.has_all_rows &= !matches!(disk, DiskHealth::Unsynced(_));
            }
            Fault::ClockStep { .. } | Fault::ClockFreeze { .. } => self.has_right_clocks = false,
            Fault::ClockRate { .. } => {
                self.has_right_clocks = false;
                self.has_right_rates = false;
            }
            Fault::Own(OwnFault::Forge { .. } | OwnFault::Flood { .. }) => self.has_strangers = true,
            Fault::Own(OwnFault::Secrets { .. }) => {
                self.has_plain_network &= self.gossip.changes.last() == Some(&Change::Rotate);
            }
            Fault::Stop(_)
            | Fault::Resume(_)
            | Fault::Kill(_)
            | Fault::Hold(_)
            | Fault::Release(_)
            | Fault::Sift { .. }
            | Fault::Link(..)
            | Fault::Corrupt(..)
            | Fault::Replay { .. }
            | Fault::Own(_) => {}
        }
    }

    pub(super) fn down(&mut self, host: HostIx) {
        self.running = self.running.without(host);
        self.paused = self.paused.without(host);
        self.stopping = self.stopping.without(host);
        self.hosts[host.0].process.down_at = Some(self.now);
        self.update_agreement();
    }
}
