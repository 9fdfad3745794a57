//! Judges the events that a node's issuance reports, which become its log, and the counters behind its metrics.
//!
//! Operators act on these, so they are judged both ways: a warning needs its condition, and a condition needs its warning.
//!
//! Spec: src/core/spec/issuance.md, Standstill; Settings that differ.

use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use firedrill_core::config::{Fencing, IssuanceConfig};
use firedrill_core::io::Event;
use firedrill_core::issuance::election::{Decision, Unfit};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::shared::{Difference, Settings};
use firedrill_core::issuance::standstill::Standstill;
use firedrill_core::issuance::window::{Epoch, Window};
use serde_json::json;

use super::check::{Check, same};
use crate::truth::world::World;

/// A condition can end and return within one step, but not in this many consecutive steps.
const REPEATS_MAX: u32 = 8;

/// What one boot has reported so far.
#[derive(Debug, Default)]
pub(super) struct Reports {
    is_paused: bool,
    lacks_rows: bool,
    has_warned_ahead: bool,
    has_warned_behind: bool,
    has_warned_of_tip: bool,
    has_warned_of_genesis: bool,
    has_set_aside: bool,
    has_decided: bool,
    has_refused_write: bool,
    /// The tip that it has reported as silent.
    silent_tip: Option<Window>,
    /// The epoch of the lease that it has reported, or has found at its start.
    epoch: Option<Epoch>,
    fenced_at: Option<Epoch>,
    forfeited: u64,
    conflicting: u64,
    /// The first warning of the last step, and how many consecutive steps had it.
    repeated: Option<(Discriminant<IssuanceEvent>, u32)>,
}

/// The whole ticks in a span.
pub(super) fn ticks(span: Duration) -> u64 {
    u64::try_from(span.as_micros() * 1_287 / 1_000_000_000).unwrap_or(u64::MAX)
}

/// Whether an event marks the beginning of a condition, and so must not be repeated while that lasts.
const fn is_warning(event: &IssuanceEvent) -> bool {
    use IssuanceEvent as E;
    matches!(
        event,
        E::TipSilent {}
            | E::TipAheadOfClock { .. }
            | E::ClockAhead { .. }
            | E::ClockBehind { .. }
            | E::ClockUnconfirmed { .. }
            | E::ClockTrusted { .. }
            | E::ClockBeforeGenesis {}
            | E::DiskRefused {}
            | E::FenceLost {}
    )
}

/// The keys in which two configurations differ, in alphabetical order.
fn differing_keys(own: &IssuanceConfig, other: &IssuanceConfig) -> impl Iterator<Item = &'static str> {
    let keys = [
        ("eligible", own.eligible != other.eligible),
        ("failover", own.failover != other.failover),
        ("fencing", own.fencing != other.fencing),
        ("genesis_ms", own.genesis_ms != other.genesis_ms),
        ("issuer", own.issuer != other.issuer),
        ("rate", own.rate != other.rate),
        ("width", own.width != other.width),
    ];
    keys.into_iter().filter_map(|(key, differs)| differs.then_some(key))
}

impl Reports {
    /// The node has handled an input. `has_turned` if its issuance has brought its state up to date.
    #[inline(never)]
    pub(super) fn stepped(
        &mut self,
        world: &World,
        issuance: &Issuance,
        events: &[Event],
        has_turned: bool,
    ) -> Check {
        let mut warning = None;
        for event in events {
            let Event::Issuance(event) = event else { continue };
            if !self.is_plausible(world, issuance, event) {
                return Err((
                    format!("reports the event {}", json!(event)),
                    "that condition does not hold, or is not new".to_owned(),
                ));
            }

            self.note(issuance, event);
            if is_warning(event) {
                warning.get_or_insert(event);
            }
        }

        if !has_turned {
            return Ok(());
        }

        self.check_repeats(warning)?;
        self.check_state(issuance)?;
        if issuance.turn().is_multiple_of(8) {
            // These conditions last, and cost more to derive.
            self.check_warned(issuance)?;
            self.check_counters(issuance)?;
            check_standstill(issuance)?;
        }
        Ok(())
    }

    /// One step can handle several frames, so this checks only what a later frame cannot undo.
    #[expect(clippy::wildcard_enum_match_arm, reason = "other oracles judge seals and elections")]
    fn is_plausible(&self, world: &World, issuance: &Issuance, event: &IssuanceEvent) -> bool {
        use IssuanceEvent as E;
        let config = issuance.config();
        let spine = issuance.spine();

        match event {
            E::Sealed { duplicate: true, .. } => spine.superseded_rows() > 0 || spine.ahead_rows() > 0,
            E::Replicated { rows, .. }
            | E::RowsConflict { rows, .. }
            | E::LossAccepted { rows }
            | E::SetAside { rows, .. } => *rows > 0,
            E::RowsMissing { rows } => *rows > 0 && !self.lacks_rows,
            E::RowsComplete {} => self.lacks_rows,
            E::Paused {} => !self.is_paused,
            E::Resumed {} => self.is_paused,
            E::FenceHeld { epoch } => self.fenced_at != Some(*epoch),
            E::FenceLost {} => self.fenced_at.is_some(),
            E::DiskRefused {} => issuance.metrics().writes_refused > 0,
            E::TipSilent {} => {
                issuance.silence().is_zero() || ticks(issuance.silence()) >= config.silence_z.0
            }
            E::ClockAhead { by_us } | E::ClockBehind { by_us } => {
                ticks(Duration::from_micros(*by_us)) >= config.silence_z.0
            }
            E::ClockTrusted { gap_z } => *gap_z >= config.silence_z,
            E::TipAheadOfClock { wait_z } => *wait_z > config.silence_z,
            E::ClockBeforeGenesis {} => issuance.z_at_last().is_none(),
            E::SettingsDiffer { peer, differences } => {
                let keys = || differences.iter().map(|difference| difference.key.as_str());
                world.issuance_of(peer).any(|other| differing_keys(config, other).eq(keys()))
            }
            _ => true,
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "other oracles judge seals and elections")]
    fn note(&mut self, issuance: &Issuance, event: &IssuanceEvent) {
        use IssuanceEvent as E;

        match event {
            E::Sealed { window, from_window, elapsed, .. } => {
                self.forfeited += window.0 - from_window.0 - elapsed
            }
            E::RowsConflict { rows, .. } => self.conflicting += rows,
            E::RowsMissing { .. } => self.lacks_rows = true,
            E::RowsComplete {} | E::LossAccepted { .. } => self.lacks_rows = false,
            E::Paused {} => self.is_paused = true,
            E::Resumed {} => self.is_paused = false,
            E::FenceHeld { epoch } => self.fenced_at = Some(*epoch),
            E::FenceLost {} => self.fenced_at = None,
            E::LeaseMoved { epoch, .. } => self.epoch = Some(*epoch),
            E::TipSilent {} => self.silent_tip = issuance.spine().fold().tip,
            E::DiskRefused {} => self.has_refused_write = true,
            E::ClockAhead { .. } => self.has_warned_ahead = true,
            E::ClockBehind { .. } => self.has_warned_behind = true,
            E::TipAheadOfClock { .. } => self.has_warned_of_tip = true,
            E::ClockBeforeGenesis {} => self.has_warned_of_genesis = true,
            E::SetAside { .. } => self.has_set_aside = true,
            E::Decided { .. } => self.has_decided = true,
            _ => {}
        }
    }

    fn check_repeats(&mut self, warning: Option<&IssuanceEvent>) -> Check {
        let before = self.repeated.take();
        let Some(warning) = warning else { return Ok(()) };

        let kind = discriminant(warning);
        let count = before.filter(|(earlier, _)| *earlier == kind).map_or(1, |(_, count)| count + 1);
        self.repeated = Some((kind, count));
        if count <= REPEATS_MAX {
            return Ok(());
        }
        Err((
            format!("repeats the event {} with every input", json!(warning)),
            "it is reported once, when its condition begins".to_owned(),
        ))
    }

    /// A reader of the log has to arrive at the node's state.
    fn check_state(&mut self, issuance: &Issuance) -> Check {
        if let Some(lease) = &issuance.spine().fold().lease {
            same("the epoch of the lease", *self.epoch.get_or_insert(lease.epoch), lease.epoch)?;
        }
        same("a pause", self.is_paused, issuance.is_paused())
    }

    fn check_warned(&self, issuance: &Issuance) -> Check {
        let config = issuance.config();
        let tip = issuance.spine().fold().tip;
        let window = issuance.window_at_last();
        let tip_ahead_z = tip
            .zip(window)
            .map_or(0, |(tip, now)| tip.0.saturating_sub(now.0 + 1).saturating_mul(config.width));
        let unfit = issuance.able().err();

        let conditions = [
            ("a clock that is ahead", unfit == Some(Unfit::ClockAhead), self.has_warned_ahead),
            ("a clock that is behind", unfit == Some(Unfit::ClockBehind), self.has_warned_behind),
            ("a clock before the genesis", window.is_none(), self.has_warned_of_genesis),
            ("a tip far ahead of its clock", tip_ahead_z > config.silence_z.0, self.has_warned_of_tip),
            ("a silent tip", ticks(issuance.silence()) > config.silence_z.0, self.silent_tip >= tip),
            ("rows from the future", issuance.spine().ahead_rows() > 0, self.has_set_aside),
            ("a refused write", issuance.metrics().writes_refused > 0, self.has_refused_write),
            ("the result of an election", issuance.decision().is_some(), self.has_decided),
            ("the support of a majority", issuance.fenced_at().is_some(), self.fenced_at.is_some()),
        ];
        if let Some((what, ..)) = conditions.iter().find(|(_, holds, is_reported)| *holds && !is_reported) {
            return Err((
                format!("has not reported {what}"),
                "an operator has to learn of that from the log".to_owned(),
            ));
        }
        same("missing rows", self.lacks_rows, issuance.missing_rows() > 0)
    }

    fn check_counters(&self, issuance: &Issuance) -> Check {
        let metrics = issuance.metrics();
        same("its forfeited windows", metrics.windows_forfeited, self.forfeited)?;
        same("its conflicting rows", metrics.rows_conflicting, self.conflicting)?;

        if let Some(decision) = issuance.decision() {
            let name = decision.to_string();
            let mut counts = Decision::NAMES.iter().zip(metrics.decisions);
            let is_counted = counts.any(|(label, count)| count > 0 && name.starts_with(label));
            same("its last election in its metrics", is_counted, true)?;
        }

        let mut differing = [0; Settings::KEYS.len()];
        for Difference { key, .. } in issuance.differing().values().flatten() {
            if let Some(index) = Settings::KEYS.iter().position(|known| known == key) {
                differing[index] += 1;
            }
        }
        same("the peers with other settings", metrics.settings_differ, differing)
    }
}

/// The reason for a standstill decides what an operator does, so it has to be true, and as specific as the node can know.
fn check_standstill(issuance: &Issuance) -> Check {
    let Some(reason) = issuance.standstill() else { return Ok(()) };
    let config = issuance.config();
    let tip = issuance.spine().fold().tip;
    let is_issuer = issuance.role_at_last().is_issuer();

    let has_no_elections = !config.failover || issuance.spine().fold().is_empty();
    let is_candidate =
        !has_no_elections && (config.eligible.is_empty() || config.eligible.contains(issuance.id()));
    let unfit = issuance.able().err();
    let lost_vote = matches!(issuance.decision(), Some(Decision::NoMajority { .. }));
    let is_alone = matches!(issuance.decision(), Some(Decision::FieldOfOne { .. }));

    let is_true = match reason {
        Standstill::IssuerAway => !is_issuer && has_no_elections,
        Standstill::Unable(Unfit::ClockBehindTip) if is_issuer => issuance.window_at_last() <= tip,
        Standstill::Unable(why) => (is_issuer || is_candidate) && unfit == Some(why),
        Standstill::NoMajority if is_issuer => {
            config.fencing == Fencing::Majority && issuance.could_seal_until().is_none()
        }
        Standstill::NoMajority => is_candidate && lost_vote,
        Standstill::NoOtherCandidate => !is_issuer && is_candidate && is_alone,
        Standstill::Elsewhere | _ => {
            let knows_better = is_candidate && (unfit.is_some() || lost_vote || is_alone);
            !is_issuer && !has_no_elections && !knows_better
        }
    };
    if is_true {
        return Ok(());
    }
    Err((format!("explains a standstill with: {reason}"), "its own state shows another reason".to_owned()))
}
