//! The state of a node's issuance as seen from outside, as plain data.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Issuance, Spans};
use crate::config::IssuanceConfig;
use crate::id::{NodeId, Seq};
use crate::issuance::audit::{Audit, AuditError};
use crate::issuance::decimal::Decimal;
use crate::issuance::election::{Answer, Decision, Fitness, Unfit};
use crate::issuance::row::{Lease, Origin, Row};
use crate::issuance::seal::Role;
use crate::issuance::spine::Spine;
use crate::issuance::standstill::Standstill;
use crate::issuance::window::{Epoch, Window, Z};
use crate::metrics::{IssuanceMetrics, Series, SeriesKind};
use crate::time::{Duration, Instant, Now, micros};

/// What a node believes of the issuance, at its last handled instant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuanceView {
    /// Whether it seals, and at which epoch.
    pub role: Role,
    /// Who holds the lease, as its spine says.
    pub lease: Option<Lease>,
    /// The highest window of its spine.
    pub tip: Option<Window>,
    /// A promotion that is not sealed yet.
    pub promoted: Option<Epoch>,
    /// Whether an operator paused it.
    pub paused: bool,
    /// How long its tip has not risen, in microseconds, since its boot at the earliest.
    pub silence_us: u64,
    /// What the last election decided, by name; none before the first.
    pub decision: Option<String>,
    /// With fencing: the epoch that a majority supports it at now.
    pub fenced_at: Option<Epoch>,
    /// Rows that are durable here, those that lost their window included.
    pub rows: u64,
    /// Of these, the ones that lost their window.
    pub superseded: u64,
    /// Rows that a peer has or had and this disk lacks, as far as peers reported.
    #[serde(default)]
    pub missing: u64,
    /// The last durable number of each stream.
    pub cursors: BTreeMap<Origin, Seq>,
}

impl Issuance {
    /// What it believes.
    pub fn view(&self) -> IssuanceView {
        IssuanceView {
            role: self.role_at_last(),
            lease: self.spine.fold().lease.clone(),
            tip: self.spine.fold().tip,
            promoted: self.promoted,
            paused: self.paused,
            silence_us: micros(self.silence()),
            decision: self.decision.as_ref().map(Decision::to_string),
            fenced_at: self.fenced_at(),
            rows: self.spine.durable_rows(),
            superseded: self.spine.superseded_rows(),
            missing: self.missing_rows(),
            cursors: self.spine.durable_cursors(),
        }
    }

    /// How many rows a peer has or had and this disk lacks, as far as peers reported.
    pub fn missing_rows(&self) -> u64 {
        self.missing.rows(&self.spine).map(|(_, rows)| rows).fold(0, u64::saturating_add)
    }

    /// The same by the node that sealed them; its disk is the first place to look for them.
    pub fn missing_of(&self) -> BTreeMap<NodeId, u64> {
        let mut missing = BTreeMap::<NodeId, u64>::new();
        for (origin, rows) in self.missing.rows(&self.spine) {
            let of = missing.entry(origin.node.clone()).or_default();
            *of = of.saturating_add(rows);
        }
        missing
    }

    /// Where the streams end of which rows are missing.
    pub fn missing_heads(&self) -> impl Iterator<Item = (&Origin, Seq)> {
        self.missing.heads_from(None)
    }

    /// Whose it is.
    pub fn id(&self) -> &NodeId {
        &self.me
    }

    /// Peers in view.
    pub fn peers(&self) -> &BTreeSet<NodeId> {
        &self.live
    }

    /// Its configuration.
    pub fn config(&self) -> &IssuanceConfig {
        &self.config
    }

    /// Its rows.
    pub fn spine(&self) -> &Spine {
        &self.spine
    }

    /// Its role, at the last handled instant.
    pub fn role_at_last(&self) -> Role {
        self.role(self.at)
    }

    /// The window that its wall clock showed last.
    pub fn window_at_last(&self) -> Option<Window> {
        self.window(self.at)
    }

    /// The tick that its wall clock showed last; none before the genesis.
    pub fn z_at_last(&self) -> Option<Z> {
        self.calendar.z(self.at.wall).ok()
    }

    /// The tick at which a row of `origin` became durable here last, in this boot.
    pub fn updated_z(&self, origin: &Origin) -> Option<Z> {
        self.updated.get(origin).copied()
    }

    /// The counts of this boot, and the current state, under the names that operators alert on.
    pub fn series(&self) -> Vec<Series> {
        let gauge = |name, help, value| Series { name, help, kind: SeriesKind::Gauge, label: None, value };
        let fold = self.spine.fold();
        let gauges = [
            gauge(
                "firedrill_issuance_issuer",
                "1 on the node that seals, else 0.",
                self.role_at_last().is_issuer().into(),
            ),
            gauge(
                "firedrill_issuance_epoch",
                "The epoch of the lease, as this node's rows say.",
                fold.lease.as_ref().map_or(0, |lease| lease.epoch.0),
            ),
            gauge(
                "firedrill_issuance_tip_window",
                "The highest window of this node's rows.",
                fold.tip.map_or(0, |tip| tip.0),
            ),
            gauge(
                "firedrill_issuance_rows_ahead",
                "Rows from the future, which do not raise the tip.",
                self.spine.ahead_rows(),
            ),
            gauge(
                "firedrill_issuance_missing_rows",
                "Rows that a peer has or had and this node has not: above 0 it is not ready, and no successor.",
                self.missing_rows(),
            ),
            gauge("firedrill_issuance_silence_z", "Ticks since the tip rose.", Z::within(self.silence()).0),
            gauge(
                "firedrill_issuance_standstill",
                "1 while no row has come for longer than a failover takes, else 0: /health has the reason and the remedy.",
                self.standstill().is_some().into(),
            ),
            gauge(
                "firedrill_issuance_superseded_rows",
                "Rows that lost their window to another.",
                self.spine.superseded_rows(),
            ),
        ];
        gauges.into_iter().chain(self.metrics.series()).collect()
    }

    /// The epoch of a promotion that is not sealed yet.
    pub fn promoted(&self) -> Option<Epoch> {
        self.promoted
    }

    /// What the last election decided.
    pub fn decision(&self) -> Option<&Decision> {
        self.decision.as_ref()
    }

    /// Whether an operator paused it.
    pub fn is_paused(&self) -> bool {
        self.paused
    }

    /// How long its tip has not risen.
    pub fn silence(&self) -> crate::time::Duration {
        self.silence_at(self.at)
    }

    /// Why its tip has not risen for longer than a failover takes; none while it does.
    pub fn standstill(&self) -> Option<Standstill> {
        let Spans { silence, grace, check, pull, probe, .. } = self.spans;
        if self.silence()
            <= [check, pull, probe].into_iter().fold(silence.max(grace), Duration::saturating_add)
        {
            return None;
        }
        let is_issuer = self.role_at_last().is_issuer();
        let may_issue = is_issuer || (self.config.failover && self.electorate.includes(&self.me));
        let is_empty = self.spine.fold().is_empty();
        Some(match (self.able(), &self.decision) {
            _ if self.yields() => Standstill::Unable(Unfit::OlderPeers),
            _ if !is_issuer && (is_empty || !self.config.failover) => Standstill::IssuerAway,
            _ if !may_issue => Standstill::Elsewhere,
            (Err(unfit), _) => Standstill::Unable(unfit),
            _ if is_issuer && !self.could_seal(self.at) => Standstill::NoMajority,
            // Its clock stands in the window of the tip.
            _ if is_issuer && self.window_at_last() <= self.tip => Standstill::Unable(Unfit::ClockBehindTip),
            // It seals at this moment.
            _ if is_issuer => return None,
            (_, Some(Decision::NoMajority { .. })) => Standstill::NoMajority,
            (_, Some(Decision::FieldOfOne { .. })) => Standstill::NoOtherCandidate,
            (Ok(()), _) => Standstill::Elsewhere,
        })
    }

    /// When its tip rose last; its boot at the earliest.
    pub fn tip_rose_at(&self) -> Instant {
        self.tip_at.instant
    }

    /// With fencing: the epoch that a majority supports it at, at the last handled instant.
    pub fn fenced_at(&self) -> Option<Epoch> {
        if self.has_retired() {
            return None;
        }
        self.fence.as_ref()?.claimant.held(self.at.instant).map(|held| held.epoch)
    }

    /// Whether its role, a majority's promise if fencing wants one, and its operator would let it seal at `now`: for
    /// checks that no two nodes could at once. Clocks, the tip and its disk are not considered.
    pub fn could_seal(&self, now: Now) -> bool {
        let view = self.seal_view(now);
        (self.rules.role)(&view).is_issuer() && view.fence_held && !view.paused
    }

    /// With fencing: until when a majority's promise would let it seal, by its own clock, if its role and its clocks
    /// stay the same. `None` if it could not seal now, and without fencing.
    pub fn could_seal_until(&self) -> Option<Instant> {
        let fence = self.fence.as_ref().filter(|_| self.could_seal(self.at))?;
        fence.claimant.held(self.at.instant).map(|held| held.until)
    }

    /// With fencing: when it last asked the electors for anything.
    pub fn last_claim_at(&self) -> Option<Instant> {
        self.fence.as_ref()?.claimant.last_sent()
    }

    /// Whether it could seal, as far as it can tell, at the last handled instant.
    ///
    /// # Errors
    /// Why not.
    pub fn able(&self) -> Fitness {
        if self.yields() && !self.paused { Err(Unfit::OlderPeers) } else { self.condition(self.at).able() }
    }

    /// How far its wall clock was ahead of the present, at the last handled instant; none if nothing confirmed a time.
    pub fn ahead_of_present(&self) -> Option<crate::time::Duration> {
        self.present.ahead(self.at)
    }

    /// The answers behind the last election; none if nobody was asked.
    pub fn answers(&self) -> &BTreeMap<NodeId, Answer> {
        &self.answers
    }

    /// Rises whenever it did anything: what it shows is the same between two equal readings.
    pub fn turn(&self) -> u64 {
        self.turn
    }

    /// The row that this node sealed and that waits to become durable.
    pub fn sealing_row(&self) -> Option<&Row> {
        self.writer.sealing().map(|stamped| &*stamped.row)
    }

    /// The row that waits to become durable.
    pub fn sealing(&self) -> Option<Window> {
        self.writer.sealing().map(|stamped| stamped.row.window)
    }

    /// What its durable rows up to the tip add up to.
    ///
    /// # Errors
    /// [`AuditError`] when they are not plausible.
    pub fn audit(&self) -> Result<Audit, AuditError> {
        let Some(tip) = self.spine.durable_tip() else { return Ok(Audit::default()) };
        (self.rules.audit)(&mut self.spine.durable_streaks().filter_map(|entry| entry.up_to(tip)))
    }

    /// What the rows that are at least `silence_z` old have issued; none if the rows are not plausible. Only a partition that lasts
    /// longer can still change it.
    ///
    /// A row is as old as its distance from the tip, plus the time for which the tip has not risen. No wall clock is involved.
    pub fn lasting_supply(&self) -> Option<Decimal> {
        let tip = self.spine.durable_tip()?;

        // Rows must age while issuance stands still, or the last ones before a standstill would never be credited.
        let too_young_z = self.config.silence_z.0.saturating_sub(Z::within(self.silence()).0);
        let last = Window(tip.0.saturating_sub(too_young_z.div_ceil(self.config.width.max(1))));
        let rows = self.spine.winning_streaks().map_while(|entry| entry.up_to(last));
        (self.rules.audit)(&mut { rows }).ok().map(|audit| audit.supply)
    }

    /// The counts of this boot.
    pub fn metrics(&self) -> &IssuanceMetrics {
        &self.metrics
    }

    /// Whether all peers in view, at least one, have sent everything that they had, or the grace is over: a node waits
    /// for this before it seals.
    pub fn is_caught_up(&self) -> bool {
        self.seal_view(self.at).caught_up
    }
}
