//! The weaker guarantees that a run has used: behaviour that the manual allows, and that a reader would not expect of a PASS.
//!
//! Spec: docs/cluster/drills.md, What a run gave up.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill::record::basis::Basis;
use firedrill::say::{self, count};
use firedrill_core::config::Fencing;
use firedrill_core::id::NodeId;
use firedrill_core::issuance::window::Window;
use firedrill_core::netting::store::Phase;
use firedrill_core::node::Node;
use firedrill_core::time::Instant;

use super::words;
use crate::engine::{Engine, HostState};
use crate::scenario::model::{HostIx, Scenario};
use crate::truth::world::World;

/// What has to be observed during a run, because its final state does not show it.
#[derive(Debug, Default)]
pub(super) struct Concessions {
    /// The host that sealed each window first.
    sealers: BTreeMap<Window, HostIx>,
    overlap: Option<Overlap>,
    /// The hosts that a payment had to wait for.
    absent_owners: BTreeSet<HostIx>,
}

/// The windows that a second host sealed again.
#[derive(Debug)]
struct Overlap {
    hosts: BTreeSet<HostIx>,
    windows: BTreeSet<Window>,
    /// When a window was last sealed again, and which one.
    latest: (Instant, Window),
    /// The time in which consecutive windows were sealed twice.
    lasted: Duration,
}

/// The end of a run.
#[derive(Clone, Copy)]
pub(super) struct FinalState<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) engine: &'a dyn Engine,
    pub(super) world: &'a World,
    /// Whether the nodes have agreed again. Otherwise what one of them lacks may still be on its way.
    pub(super) has_recovered: bool,
    /// The accepted movements that crashes of the store took back.
    pub(super) lost_movements: u64,
}

impl Concessions {
    pub(super) fn sealed(&mut self, at: Instant, host: HostIx, window: Window) {
        let first = *self.sealers.entry(window).or_insert(host);
        if first == host {
            return;
        }

        let overlap = self.overlap.get_or_insert_with(|| Overlap {
            hosts: BTreeSet::new(),
            windows: BTreeSet::new(),
            latest: (at, window),
            lasted: Duration::ZERO,
        });
        overlap.hosts.extend([first, host]);
        overlap.windows.insert(window);

        // The time between two partitions does not count.
        let (latest_at, latest_window) = std::mem::replace(&mut overlap.latest, (at, window));
        if window.0.checked_sub(latest_window.0) == Some(1) {
            overlap.lasted += at.since(latest_at);
        }
    }

    /// A payment could not be sent, because the owner of its scope takes no calls and nobody takes over.
    pub(super) fn owner_is_absent(&mut self, owner: HostIx) {
        self.absent_owners.insert(owner);
    }

    pub(super) fn note_in(&self, basis: &mut Basis, end: FinalState<'_>) {
        self.note_overlap(basis, end.scenario);
        if end.has_recovered {
            note_forfeited_windows(basis, end);
            note_lost_counts(basis, end);
            note_orphans(basis, end);
        }

        if !self.absent_owners.is_empty() {
            let instead = format!("payments had to wait for {}", names(end.scenario, &self.absent_owners));
            basis.give_up(
                "payments while a node is away",
                instead,
                "`netting.takeover_after_ms` moves its scopes to other nodes",
            );
        }
        if end.lost_movements > 0 {
            let instead =
                format!("a crash of the store lost {} that it had accepted", count(end.lost_movements));
            let remedy =
                "a database that syncs before it answers, with `synchronous_standby_names`, prevents that";
            basis.give_up("durable payments", instead, remedy);
        }
    }

    fn note_overlap(&self, basis: &mut Basis, scenario: &Scenario) {
        let Some(Overlap { hosts, windows, lasted, .. }) = &self.overlap else { return };
        let who = format!(
            "{} {}",
            names(scenario, hosts),
            if hosts.len() == 2 { "both issued" } else { "all issued" }
        );
        let span = if lasted.is_zero() { String::new() } else { format!(" for {}", say::span(*lasted)) };
        let instead = format!(
            "{who}{span}, and sealed {} twice, which the supply counts once",
            say::counted(windows.len(), "window")
        );

        let is_fenced = |host: &HostIx| {
            scenario.hosts[host.0].issuance.as_ref().is_some_and(|config| config.fencing == Fencing::Majority)
        };
        if hosts.iter().all(is_fenced) {
            // The fence keeps two issuers apart in true time. A successor with a slow clock can still repeat windows.
            basis.give_up("one row for each window", instead, "with fencing, accurate clocks prevent that");
        } else {
            basis.give_up("one issuer at a time", instead, "`fencing = \"majority\"` prevents that");
        }
    }
}

fn names(scenario: &Scenario, hosts: &BTreeSet<HostIx>) -> String {
    words::list(hosts.iter().map(|host| words::host_name(scenario, *host)))
}

/// Shows each node that is not down.
fn each_node(end: FinalState<'_>, look: &mut dyn FnMut(&Node)) {
    for host in (0..end.scenario.hosts.len()).map(HostIx) {
        if end.engine.state(host) != HostState::Down {
            end.engine.with_node(host, look);
        }
    }
}

fn note_forfeited_windows(basis: &mut Basis, end: FinalState<'_>) {
    // The nodes have the same rows up to the last few, so one audit is enough.
    let mut under_issued = None;
    each_node(end, &mut |node| {
        if under_issued.is_none() {
            under_issued =
                node.issuance().and_then(|issuance| issuance.audit().ok()).map(|audit| audit.under_issued);
        }
    });

    if let Some(windows @ 1..) = under_issued {
        let instead = format!("no row covers {} of them", count(windows));
        basis.give_up(
            "issuance for every window",
            instead,
            "a `catchup_max_z` above the longest outage prevents that",
        );
    }
}

fn note_lost_counts(basis: &mut Basis, end: FinalState<'_>) {
    let mut losses = Vec::new();
    for (counter, truth) in end.world.counters() {
        let mut highest = None;
        each_node(end, &mut |node| highest = highest.max(Some(node.counter(counter))));

        if let Some(value) = highest.filter(|value| *value < truth.total) {
            losses.push(format!(
                "`{counter}` lacks {} of {}",
                count(truth.total - value),
                count(truth.total)
            ));
        }
    }

    if !losses.is_empty() {
        let remedy = "no setting makes counters durable, but a clean stop sends its counts first";
        basis.give_up("exact counters", losses.join(", "), remedy);
    }
}

fn note_orphans(basis: &mut Basis, end: FinalState<'_>) {
    let mut configs = end.scenario.hosts.iter().filter_map(|host| host.netting.as_ref());
    if configs.any(|config| config.sweep.settle_older_than_ms.is_some()) {
        return;
    }

    let mut running: BTreeSet<NodeId> = BTreeSet::new();
    for (index, host) in end.scenario.hosts.iter().enumerate() {
        if end.engine.state(HostIx(index)) != HostState::Down {
            running.insert(host.id.clone());
        }
    }

    let mut orphans = 0;
    end.engine.with_store(&mut |store| {
        let unsettled = store.sessions.values().filter(|session| session.phase != Phase::Settled);
        orphans = unsettled.filter(|session| !running.contains(&session.node)).count();
    });
    if orphans > 0 {
        let instead = format!("nodes that are down left {} unsettled", say::counted(orphans, "session"));
        basis.give_up("settlement of every session", instead, "`sweep.settle_older_than_ms` prevents that");
    }
}
