//! Judges what take-over does about nodes that cannot be reached: who may be removed, who has to be, and who may return.
//!
//! The deadline goes by the injected faults. The other rules go by the views of the cores, which the gossip oracles judge. No rule
//! reads the reports in the store.
//!
//! Spec: src/core/spec/netting.md, Unreachable nodes.

use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::time::Instant;

use super::Model;
use super::check::Check;
use super::deadlines::{LATE_REPORT_AGE_MAX, REPORT_AGE_MAX};
use super::views::Views;
use crate::oracles::promises::settings::HEARTBEAT;
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::scenario::model::HostIx;
use crate::truth::broken::span;
use crate::truth::world::World;

/// A node reads its view a moment after the commit by which it measures the time.
const MEASURING_ERROR: Duration = Duration::from_millis(100);

fn host_of(world: &World, node: &NodeId) -> HostIx {
    let place = world.hosts().iter().position(|host| host.facts.id == *node);
    HostIx(place.expect("only hosts of the drill send heartbeats"))
}

impl Model {
    pub(super) fn enable_takeover(&mut self, at: Instant) {
        self.takeover.is_enabled = true;

        // At time 0 this applies to the first boots, which the model may have seen already.
        if at == Instant::ZERO {
            self.boots.iter_mut().for_each(|boot| boot.has_takeover = true);
            self.takeover.views = Views::empty(self.boots.len());
        }
    }

    /// Whether every node has had a prompt store with a steady clock, and has been running, since `window` before `at`.
    fn is_calm(&self, world: &World, at: Instant, window: Duration) -> bool {
        (0..self.boots.len()).all(|host| self.is_host_calm(world, HostIx(host), at, window))
    }

    fn is_host_calm(&self, world: &World, host: HostIx, at: Instant, window: Duration) -> bool {
        !self.causes.was_store_clock_stepped(at, window)
            && !self.causes.explain_failure(world, host, at, window)
            && !self.causes.hosts[host.0].slow.overlaps(at, window + LATE_REPORT_AGE_MAX)
    }

    fn report_age_max(&self, world: &World, at: Instant) -> Duration {
        if self.is_calm(world, at, REPORT_AGE_MAX) { REPORT_AGE_MAX } else { LATE_REPORT_AGE_MAX }
    }

    /// Whether a majority of the list has been apart from this node for the timeout, and has held together.
    pub(super) fn was_unreachable(&self, world: &World, at: Instant, list: &[NodeId], node: &NodeId) -> bool {
        let views = &self.takeover.views;
        let host = host_of(world, node);
        let window = self.report_age_max(world, at);

        // A node measures the timeout by the store's clock, which may differ from true time unless that node is calm. In any
        // case it reports only a peer that it has lacked at two heartbeats in a row.
        let may_report = |observer: HostIx, peer: HostIx| {
            let is_exact = self.is_host_calm(world, observer, at, TAKEOVER_AFTER + window);
            let least = if is_exact { TAKEOVER_AFTER - MEASURING_ERROR } else { HEARTBEAT };
            views.has_lacked(observer, peer, at, window, least)
        };

        let listed = list.iter().map(|other| host_of(world, other));
        let accusers: Vec<HostIx> =
            listed.filter(|other| may_report(*other, host) || may_report(host, *other)).collect();
        let side_of = |one: HostIx| {
            accusers.iter().filter(|other| !views.stayed_apart(one, **other, at, window)).count()
        };
        accusers.iter().any(|accuser| 2 * side_of(*accuser) > list.len())
    }

    /// Whether a node has been apart from all others for longer than any report lags.
    fn is_alone(&self, world: &World, at: Instant, host: HostIx, window: Duration) -> bool {
        let mut others = (0..world.hosts().len()).map(HostIx).filter(|other| *other != host);
        others.all(|other| self.takeover.views.stayed_apart(host, other, at, window))
    }

    /// Whether a node has taken part in take-over for so long that its peers know it, and its verification is over.
    fn has_run_for(&self, world: &World, at: Instant, host: HostIx, window: Duration) -> bool {
        let causes = &self.causes.hosts[host.0];
        let is_old =
            causes.booted_at.is_some_and(|booted| booted.after(causes.deadlines.verified + window) <= at);
        let has_right_clock = world.host(host).true_time(window) <= window;
        let is_running = world.host(host).running().is_some() && causes.stopped_at.is_none();
        is_old && is_running && has_right_clock && self.boots[host.0].has_takeover
    }

    /// Whether a node is out of service because nobody reaches it, beyond doubt.
    pub(super) fn must_be_unreached(&self, world: &World, at: Instant, host: HostIx) -> bool {
        let list = self.takeover.list();
        let is_settled = |node: &NodeId| self.has_run_for(world, at, host_of(world, node), REPORT_AGE_MAX);

        self.takeover.list_age(at) > REPORT_AGE_MAX
            && !list.is_empty()
            && !list.contains(&world.host(host).facts.id)
            && self.is_alone(world, at, host, REPORT_AGE_MAX)
            && self.is_calm(world, at, REPORT_AGE_MAX)
            && list.iter().all(is_settled)
    }

    /// Whether take-over explains that a node is out of service.
    pub(super) fn may_be_out_of_service(&self, world: &World, at: Instant, host: HostIx) -> bool {
        let node = &world.host(host).facts.id;
        if !self.takeover.was_unlisted(node, at, LATE_REPORT_AGE_MAX) {
            return false;
        }

        // A restarted peer has to report anew, and a slow one may still have a report from before a heal.
        let is_in_doubt = |other: HostIx| {
            self.takeover.views.were_apart(host, other, at, LATE_REPORT_AGE_MAX)
                && (world.host(other).running().is_some()
                    || self.takeover.was_listed(&world.host(other).facts.id, at, LATE_REPORT_AGE_MAX))
        };
        let is_booting = |other: HostIx| {
            self.causes.hosts[other.0].booted_at.is_some_and(|booted| booted.after(LATE_REPORT_AGE_MAX) >= at)
        };
        self.takeover.was_evicted(node, at, LATE_REPORT_AGE_MAX)
            || !self.is_calm(world, at, LATE_REPORT_AGE_MAX)
            || (0..self.boots.len()).map(HostIx).any(|other| is_in_doubt(other) || is_booting(other))
    }

    /// A node that nobody reaches is not added beside others.
    pub(super) fn check_reached(&self, world: &World, at: Instant, node: &NodeId) -> Check {
        if !self.must_be_unreached(world, at, host_of(world, node)) {
            return Ok(());
        }
        Err((format!("adds {node} to the node list"), "no other node reaches it".to_owned()))
    }

    /// No listed node has been cut off from a majority for longer than the deadline.
    pub(super) fn check_deadline(&self, world: &World, at: Instant) -> Check {
        let hosts = || (0..world.hosts().len()).map(HostIx);

        // The most patient node decides, and frames that were under way at the cut can still arrive.
        let longest = self.causes.hosts.iter().map(|causes| causes.deadlines.unreachable).max();
        let deadline = longest.unwrap_or_default() + world.frame_delay_max();
        let is_cut = |one: HostIx, other: HostIx| world.cut_for(one, other, at) >= deadline;

        // In a large cluster, gossip finds its way around a cut.
        if world.quiet_since().is_some() || world.is_large() || self.takeover.list_age(at) < REPORT_AGE_MAX {
            return Ok(());
        }

        let list = self.takeover.list();
        let is_steady =
            |host: &HostIx| self.has_run_for(world, at, *host, deadline.saturating_sub(TAKEOVER_AFTER));
        let steady: Vec<HostIx> = list.iter().map(|node| host_of(world, node)).filter(is_steady).collect();

        for &host in &steady {
            let majority: Vec<HostIx> = steady.iter().copied().filter(|other| is_cut(host, *other)).collect();
            let has_side = 2 * hosts()
                .filter(|other| !is_cut(host, *other) && world.host(*other).running().is_some())
                .count()
                > list.len();
            if 2 * majority.len() <= list.len() || has_side {
                continue;
            }

            let views = &self.takeover.views;
            let is_whole = |one: &HostIx| {
                majority
                    .iter()
                    .all(|other| !views.were_apart(*one, *other, at, TAKEOVER_AFTER + REPORT_AGE_MAX))
            };
            if majority.iter().all(is_whole) && self.is_calm(world, at, deadline) {
                let why = format!("it has been cut off from a majority of the list for {}", span(deadline));
                return Err((format!("leaves {} in the node list", world.name(host)), why));
            }
        }
        Ok(())
    }
}
