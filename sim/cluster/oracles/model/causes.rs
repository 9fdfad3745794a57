//! The faults that entitle a node to fail a call, or oblige it to report a problem.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_core::netting::names::{Account, Key, SessionId};
use firedrill_core::time::Instant;

use super::deadlines::{CALL_FAILURE_WINDOW, Deadlines};
use crate::engine::Database;
use crate::scenario::engines::WALL_AT_START;
use crate::scenario::model::{HostIx, StoreSpec, StoreState};
use crate::truth::world::World;

/// With less latency than this in each direction, no timeout expires.
const HARMLESS_LATENCY: Duration = Duration::from_secs(1);
/// How long a call waits for a node that is verifying its store.
const VERIFICATION_WAIT: Duration = Duration::from_secs(7);

/// When a condition was last true.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Period {
    since: Option<Instant>,
    ended: Option<Instant>,
}

impl Period {
    pub(super) fn set(&mut self, at: Instant, holds: bool) {
        if holds {
            self.since.get_or_insert(at);
        } else if self.since.take().is_some() {
            self.ended = Some(at);
        }
    }

    /// Whether the condition was true at `from`, at most `margin` earlier, or at any time since.
    pub(super) fn overlaps(self, from: Instant, margin: Duration) -> bool {
        self.since.is_some() || self.ended.is_some_and(|ended| ended.after(margin) >= from)
    }

    /// For how long the condition has been true.
    pub(super) fn age(self, now: Instant) -> Duration {
        self.since.map_or(Duration::ZERO, |since| now.since(since))
    }
}

/// The faults of one host.
#[derive(Debug, Clone, Default)]
pub(super) struct HostCauses {
    /// Some of its requests may fail.
    impaired: Period,
    /// None of its writes can succeed.
    pub(super) unwritable: Period,
    pub(super) slow: Period,
    pub(super) paused: Period,
    pub(super) wrong_store: Period,
    database: Database,
    redirected_at: Option<Instant>,
    /// A node that has opened another ledger keeps refusing the right one until it restarts.
    booted_on_empty: bool,
    pub(super) hears_foreign_frames: bool,
    /// Whether a `state_folder` step has named it.
    is_scripted: bool,
    refuses_losses: bool,
    /// The transfers that it has confirmed while it refused losses, in any boot.
    recorded: Vec<Key>,
    /// The ledger has lost transactions that its state folder may know of.
    may_refuse: Period,
    /// The ledger has lost one of the `recorded` transfers.
    pub(super) must_refuse: Period,
    pub(super) booted_at: Option<Instant>,
    /// Those of its latest boot.
    pub(super) deadlines: Deadlines,
    pub(super) stopped_at: Option<Instant>,
    is_running: bool,
    /// Whether the running boot has used a store, and so can tell a failover from a copy.
    has_served: bool,
}

impl HostCauses {
    pub(super) fn set_store(&mut self, at: Instant, spec: StoreSpec) {
        let is_unwritable = matches!(spec.state, StoreState::Away | StoreState::Full);
        self.unwritable.set(at, is_unwritable);
        self.slow.set(at, !spec.latency.is_zero());
        self.impaired
            .set(at, is_unwritable || spec.state == StoreState::Ambiguous || spec.latency > HARMLESS_LATENCY);
    }

    /// Whether no request of this host has ever been delayed.
    pub(super) fn is_prompt(&self) -> bool {
        ![self.impaired, self.slow].iter().any(|period| period.overlaps(Instant::ZERO, Duration::ZERO))
    }

    pub(super) fn boot(&mut self, at: Instant, deadlines: Deadlines) {
        self.deadlines = deadlines;
        self.booted_at = Some(at);
        self.is_running = true;
        self.has_served = false;

        self.booted_on_empty = self.database == Database::Empty;
        self.wrong_store.set(at, !self.database.is_current());
    }

    pub(super) fn lose_position(&mut self, at: Instant) {
        self.recorded.clear();
        self.must_refuse.set(at, false);
    }

    pub(super) fn go_down(&mut self, at: Instant) {
        self.paused.set(at, false);
        self.stopped_at = None;
    }
}

#[derive(Debug, Default)]
pub(super) struct Causes {
    pub(super) hosts: Vec<HostCauses>,
    pub(super) crashed_at: Option<Instant>,
    pub(super) rolled_back_at: Option<Instant>,
    /// A crash has undone transactions, and no node has used the store since.
    is_failing_over: bool,
    /// No node that served before such a crash is left, so the others cannot tell the new primary from an outdated copy.
    pub(super) unwitnessed_failover: Period,
    /// Some node uses another database that can hold money, so all nodes may have to stop.
    disputed: Period,
    /// Some node has moved to a copy that the nodes may be unable to activate, and the operator does not step in.
    unactivated: Period,
    /// The original, and the databases that have taken payments since, each with the time of its first.
    pub(super) written: Vec<(Database, Instant)>,
    /// Sessions whose journal may have been altered, and the keys of the movements in question.
    pub(super) tampered: BTreeMap<SessionId, Vec<Key>>,
    pub(super) ever_frozen: BTreeSet<Account>,
    pub(super) frozen: Period,
    /// Every offset that the store's clock has had, in microseconds.
    clock_offsets_us: Vec<i64>,
    clock_stepped_at: Option<Instant>,
}

impl Causes {
    pub(super) fn new(hosts: usize) -> Self {
        Self {
            hosts: vec![HostCauses::default(); hosts],
            written: vec![(Database::Original, Instant::ZERO)],
            clock_offsets_us: vec![0],
            ..Self::default()
        }
    }

    /// `outranks_empty` if the original has money, and an empty database will not get any by itself.
    pub(super) fn redirect(&mut self, at: Instant, host: HostIx, database: Database, outranks_empty: bool) {
        let causes = &mut self.hosts[host.0];
        let is_move =
            [causes.database, database].iter().any(|it| matches!(it, Database::Copy | Database::Standby));

        causes.database = database;
        causes.redirected_at = Some(at);
        causes.wrong_store.set(at, !database.is_current() || causes.booted_on_empty);

        let is_used = |database| self.hosts.iter().any(|host| host.database == database);
        let is_disputed = is_used(Database::Backup) || (is_used(Database::Empty) && !outranks_empty);
        let is_moving = [Database::Original, Database::Copy, Database::Standby]
            .into_iter()
            .filter(|it| is_used(*it))
            .count()
            > 1;
        if is_move {
            // Even nodes that all move at once have to verify the new database.
            self.disputed.set(at, true);
        }
        self.disputed.set(at, is_disputed || is_moving);
        self.look_for_operator(at);
    }

    fn look_for_operator(&mut self, at: Instant) {
        let has_moved =
            self.hosts.iter().any(|host| matches!(host.database, Database::Copy | Database::Standby));
        let is_refused = self.hosts.iter().any(|host| host.refuses_losses);
        self.unactivated.set(at, has_moved && is_refused);
    }

    pub(super) fn set_state_folder(&mut self, at: Instant, host: HostIx, accepts_losses: bool) {
        let causes = &mut self.hosts[host.0];
        causes.is_scripted = true;
        causes.refuses_losses = !accepts_losses;
        self.look_for_refusals(at);
        self.look_for_operator(at);

        // An acceptance is recorded in the ledger, and so applies to every node that has reported its loss there.
        if accepts_losses {
            self.hosts.iter_mut().for_each(|causes| causes.lose_position(at));
        }
    }

    /// While a `state_folder` step lasts, nobody accepts a loss for its hosts, or for those that no such step has named.
    fn look_for_refusals(&mut self, at: Instant) {
        let is_any_refusing = self.hosts.iter().any(|causes| causes.refuses_losses);
        for causes in &mut self.hosts {
            let lacks_operator = if causes.is_scripted { causes.refuses_losses } else { is_any_refusing };
            causes.may_refuse.set(at, lacks_operator && self.rolled_back_at.is_some());
        }
    }

    /// A crash has undone transactions, among them the transfers for which `is_lost` holds.
    pub(super) fn roll_back(&mut self, at: Instant, is_lost: impl Fn(&Key) -> bool) {
        self.rolled_back_at = Some(at);
        self.is_failing_over = true;
        self.look_for_witness(at);

        let is_accepted = self.hosts.iter().any(|causes| causes.is_scripted && !causes.refuses_losses);
        self.look_for_refusals(at);
        for causes in self.hosts.iter_mut().filter(|causes| causes.refuses_losses) {
            if is_accepted {
                causes.lose_position(at);
            } else if causes.recorded.iter().any(&is_lost) {
                causes.must_refuse.set(at, true);
            }
        }
    }

    /// A node has used the store. Its peers join it there.
    pub(super) fn served(&mut self, at: Instant, host: HostIx) {
        self.hosts[host.0].has_served = true;
        self.is_failing_over = false;
        self.unwitnessed_failover.set(at, false);
    }

    pub(super) fn go_down(&mut self, at: Instant, host: HostIx) {
        self.hosts[host.0].go_down(at);
        self.hosts[host.0].is_running = false;
        self.look_for_witness(at);
    }

    /// Only a node that was running beside a witness can have heard its claim, so a cluster that stops entirely starts without doubts.
    fn look_for_witness(&mut self, at: Instant) {
        let running = || self.hosts.iter().filter(|host| host.is_running);
        let may_have_heard = self.hosts.len() > 1 && running().next().is_some();
        let has_witness = running().any(|host| host.has_served);

        self.unwitnessed_failover.set(at, self.is_failing_over && may_have_heard && !has_witness);
    }

    /// A node has confirmed a payment that was called at `called_at`. The error says why it had to refuse.
    pub(super) fn paid(
        &mut self,
        host: HostIx,
        called_at: Instant,
        at: Instant,
        new_transfer: Option<&Key>,
    ) -> Result<(), String> {
        let causes = &mut self.hosts[host.0];
        if !causes.must_refuse.age(called_at).is_zero() {
            return Err(
                "its state folder has a transfer that the ledger has lost, and nobody has accepted that"
                    .to_owned(),
            );
        }
        if causes.refuses_losses {
            causes.recorded.extend(new_transfer.cloned());
        }

        // A call that overlaps the move of its node may have used either database.
        if causes.redirected_at >= Some(called_at) {
            return Ok(());
        }
        match self.written.iter().position(|(database, _)| *database == causes.database) {
            None => self.written.push((causes.database, at)),
            Some(index) if self.written[index + 1..].iter().any(|(_, since)| *since < called_at) => {
                return Err("another database has taken payments since, which this one would lack".to_owned());
            }
            Some(_) => {}
        }
        Ok(())
    }

    /// Whether a fault explains that a node could not use its store at `from`, at most `margin` earlier, or at any time since.
    pub(super) fn explain_failure(
        &self,
        world: &World,
        host: HostIx,
        from: Instant,
        margin: Duration,
    ) -> bool {
        let own = &self.hosts[host.0];
        let margin = margin + world.host(host).true_time(CALL_FAILURE_WINDOW);
        if [
            own.impaired,
            own.paused,
            own.wrong_store,
            own.may_refuse,
            self.unwitnessed_failover,
            self.unactivated,
        ]
        .iter()
        .any(|period| period.overlaps(from, margin))
        {
            return true;
        }

        // A silent peer's claim to another instance counts until the peer leaves the view.
        let timing = world.host(host).facts.timing;
        let with_suspicion = margin + world.host(host).true_time(timing.suspicion);
        if self.disputed.overlaps(from, with_suspicion)
            || self.crashed_at.is_some_and(|at| at.after(with_suspicion) >= from)
        {
            return true;
        }

        let verification = own.deadlines.verified;
        let wait = world.host(host).true_time_min(VERIFICATION_WAIT);
        verification > wait && own.booted_at.is_some_and(|at| at.after(verification) >= from)
    }

    /// Whether this node has started on an empty database, while the others have one with money.
    pub(super) fn is_stray(&self, host: HostIx, now: Instant) -> bool {
        let own = &self.hosts[host.0];
        own.booted_on_empty && own.database == Database::Empty && !self.disputed.overlaps(now, Duration::ZERO)
    }

    /// Whether any node has ever had another database.
    pub(super) fn has_redirected(&self) -> bool {
        self.hosts.iter().any(|host| host.redirected_at.is_some())
    }

    pub(super) fn step_store_clock(&mut self, at: Instant, by_us: i64) {
        self.clock_stepped_at = Some(at);
        let offset_us = self.clock_offsets_us.last().copied().unwrap_or_default();
        self.clock_offsets_us.push(offset_us.saturating_add(by_us));
    }

    pub(super) fn was_store_clock_stepped(&self, at: Instant, window: Duration) -> bool {
        self.clock_stepped_at.is_some_and(|stepped_at| stepped_at.after(window) >= at)
    }

    /// Whether the store's clock can have shown this time between two instants.
    pub(super) fn store_clock_showed(&self, unix_ms: i64, from: Instant, until: Instant) -> bool {
        self.clock_offsets_us.iter().any(|offset_us| {
            let shown = |at: Instant| {
                WALL_AT_START.offset_micros(offset_us.saturating_add_unsigned(at.as_micros())).unix_ms()
            };
            (shown(from)..=shown(until)).contains(&unix_ms)
        })
    }

    pub(super) fn is_tampered(&self, key: &Key) -> bool {
        self.tampered.values().any(|keys| keys.contains(key))
    }
}

/// Whether any node credits the issued supply to an account.
pub(super) fn credits(world: &World) -> bool {
    world
        .hosts()
        .iter()
        .filter_map(|host| host.facts.netting.as_ref())
        .any(|netting| netting.credit.is_some())
}
