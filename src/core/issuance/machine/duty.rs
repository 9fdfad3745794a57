//! The duty of an issuer: a row for every window, and standing down when the lease moves.

use alloc::sync::Arc;

use super::Issuance;
use crate::id::{Incarnation, Seq};
use crate::issuance::event::IssuanceEvent;
use crate::issuance::row::{Origin, Row, Stamped};
use crate::issuance::seal::{ActiveLease, Hold, Role, SealDecision, SealView};
use crate::issuance::window::Window;
use crate::issuance::writer::Written;
use crate::time::{Duration, Instant, Now};

/// The next window is never looked for sooner than this, whatever the wall clock does.
const SEAL_PAUSE_MIN: Duration = Duration::from_millis(10);

impl Issuance {
    /// What the decision about a window depends on.
    pub(super) fn seal_view(&self, now: Now) -> SealView<'_> {
        let sealing = self.writer.sealing().map(|stamped| stamped.row.window);
        let mut view = SealView {
            me: &self.me,
            configured: &self.config.issuer,
            // The row that reclaims a lease follows the rules of failover.
            failover: self.config.failover || self.has_foreign_lease(),
            fold: self.spine.fold(),
            own_tip: self.spine.own_tip().max(sealing),
            promoted: self.promoted,
            issued_at: self.issued_at,
            window: self.window(now),
            caught_up: self.is_past_start(now.instant)
                && !self.lacks_rows()
                && !self.may_have_successor(now.instant),
            clock: self.clock(now),
            outvoted: self.is_outvoted(now.instant),
            in_flight: sealing.is_some(),
            paused: self.paused || self.has_retired() || self.yields(),
            fence_held: true,
        };
        if let Some(fence) = &self.fence {
            let Role::Issuer(epoch) = (self.rules.role)(&view) else { return view };
            let held = fence.claimant.held(now.instant);
            view.fence_held = held.is_some_and(|held| Some(held.epoch) == epoch);
        }
        view
    }

    /// This node's role.
    pub(super) fn role(&self, now: Now) -> Role {
        (self.rules.role)(&self.seal_view(now))
    }

    /// A node that issued, or was promoted, and sees another one hold the lease, is a replica from now on.
    pub(super) fn stand_down(&mut self, now: Now) {
        let is_replica = self.promoted.is_none() && self.issued_at.is_none();
        if is_replica || self.claims_lease() {
            return;
        }

        let view = self.seal_view(now);
        if let SealDecision::Demote { holder, epoch } = (self.rules.seal)(&view, (self.rules.role)(&view)) {
            self.promoted = None;
            self.issued_at = None;
            self.metrics.demotions = self.metrics.demotions.saturating_add(1);
            self.tell(IssuanceEvent::Demoted { holder, epoch });
        }
        if self.promoted.is_some() && self.held_epoch() >= self.promoted {
            self.promoted = None;
        }
    }

    /// Whether a row of this node is on its way to the disk and will hold the lease: of two issuers at one epoch, the
    /// lower id does. Until the disk has answered, nothing is sealed anyway, and a node should not stand down only to
    /// return.
    fn claims_lease(&self) -> bool {
        let fold = self.spine.fold();
        let (Some(sealing), Some(lease)) = (self.writer.sealing(), &fold.lease) else { return false };
        sealing.row.epoch() == Some(lease.epoch) && (self.rules.lease_yields)(fold, &sealing.row)
    }

    /// Seals the window of the wall clock, if that is this node's task, and says when to check again.
    pub(super) fn seal(&mut self, now: Now) {
        let view = self.seal_view(now);
        let role = (self.rules.role)(&view);
        let (mut row, mut catching_up) = (None, false);
        match (self.rules.seal)(&view, role) {
            SealDecision::Seal(lease) => row = self.compose(now, lease),
            SealDecision::Hold(hold) => catching_up = hold == Hold::CatchingUp,
            SealDecision::Never | SealDecision::Demote { .. } => {}
        }
        self.next_seal = role.is_issuer().then(|| self.next_window(now));
        let grace = self.awake_since.after(self.spans.grace);
        if catching_up && grace > now.instant {
            let grace = grace.max(now.instant.after(SEAL_PAUSE_MIN));
            self.next_seal = self.next_seal.map(|at| at.min(grace));
        }
        if let Role::Issuer(epoch) = role {
            self.issued_at = epoch.or(self.issued_at);
        }
        // A row that is set aside does not raise the tip, so the tip alone would allow its window again with every write.
        if let Some(row) = row.filter(|row| Some(row.window) != self.sealed_window) {
            self.stamp(row);
        }
    }

    /// The row that a permission allows. There always is one: the decision saw a window, and the configuration keeps
    /// amounts far from the end of their range.
    fn compose(&self, now: Now, lease: ActiveLease<'_>) -> Option<Row> {
        let phase = self.calendar.phase(now.wall).ok()?;
        lease.row(self.config.elapsed_max(), self.config.rate, phase, true).ok()
    }

    /// Gives the row its place in this boot's stream and passes it to the disk. If a stream ends with a row from the
    /// future, the node starts a new stream: such rows then are the last of theirs, so they can be removed.
    fn stamp(&mut self, row: Row) {
        self.origin.take_if(|origin| self.spine.ends_ahead(origin));
        let origin = self.origin.get_or_insert_with(|| {
            let last = self.spine.last_boot(&self.me);
            let boot = (self.rules.stream)(self.boot, last, self.stream_step);
            Origin { node: self.me.clone(), boot }
        });
        let seq = Seq(self.spine.cursor(origin).0 + 1);
        let stamped = Stamped::one(origin.clone(), seq, Arc::new(row));
        let (window, elapsed, epoch) = (stamped.row.window, stamped.row.elapsed, stamped.row.epoch());
        self.tell(IssuanceEvent::Sealing { window, elapsed, epoch });
        self.writer.seal(stamped);
    }

    /// The number of the stream that a boot begins;
    /// `last` is the last known one. After a clock went back, an earlier boot may have had the same number. The next number may have been used too, with its rows lost here: because of a disk that lied, or an empty one. So the number goes further, by `step`.
    pub(crate) fn stream(boot: Incarnation, last: Option<Incarnation>, step: u64) -> Incarnation {
        match last {
            Some(last) if last >= boot => Incarnation(last.0.saturating_add(step)),
            Some(_) | None => boot,
        }
    }

    /// The disk answered for the row that this node sealed.
    pub(super) fn seal_written(&mut self, now: Instant, stamped: Stamped, written: Written) {
        let Stamped { origin, seq, row, .. } = stamped.clone();
        let window = row.window;
        if written == Written::Refused {
            self.metrics.seals_refused = self.metrics.seals_refused.saturating_add(1);
            return self.tell(IssuanceEvent::SealRefused { window });
        }
        (self.sealed_at, self.sealed_window) = (Some(now), Some(window));
        let _taken = self.spine.take([stamped]);
        self.spine.persisted(&origin, seq);
        let duplicate = self.spine.at(window).is_none_or(|entry| *entry.origin != origin || entry.seq != seq);
        let forfeited = window.0 - row.from_window.0 - row.elapsed;
        let metrics = &mut self.metrics;
        metrics.seals = metrics.seals.saturating_add(1);
        metrics.duplicates = metrics.duplicates.saturating_add(u64::from(duplicate));
        metrics.windows_forfeited = metrics.windows_forfeited.saturating_add(forfeited);
        let (from_window, elapsed, epoch) = (row.from_window, row.elapsed, row.epoch());
        self.tell(IssuanceEvent::Sealed { window, from_window, elapsed, epoch, duplicate });
    }

    /// When the next window begins, by this node's clocks as they stand.
    fn next_window(&self, now: Now) -> Instant {
        let next = match self.calendar.window(now.wall) {
            Ok(window) => self.calendar.starts_at(Window(window.0.saturating_add(1))),
            Err(_) => self.calendar.starts_at(Window(0)),
        };
        let wait = next.unix_micros().saturating_sub(now.wall.unix_micros());
        let wait = Duration::from_micros(u64::try_from(wait).unwrap_or(0)).max(SEAL_PAUSE_MIN);
        now.instant.after(wait)
    }
}
