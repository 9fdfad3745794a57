//! Oracles of the issuance: sealing, elections and fencing.
//!
//! Spec: src/core/spec/issuance.md.

pub(crate) mod audit_exact;
pub(super) mod begins_complete;
pub(super) mod calendars_apart;
pub(super) mod decided_by_answers;
pub(super) mod durable_first;
pub(super) mod epochs_once;
pub(super) mod fence_excludes;
pub(super) mod fold_exact;
pub(super) mod holder_is_issuer;
pub(super) mod issuer_seals;
pub(super) mod leases_agree;
pub(super) mod no_idle_takeover;
pub(super) mod numbers_once;
pub(super) mod one_row_a_window;
pub(crate) mod only_future_aside;
pub(super) mod outvoted_seals_nothing;
pub(super) mod promoted_by_rule;
pub(super) mod promoted_in_silence;
pub(super) mod promotions_lapse;
pub(super) mod sealed_by_issuer;
pub(super) mod seals_above_tip;
pub(super) mod seals_by_sane_clock;
pub(super) mod seals_caught_up;
pub(super) mod seals_one_by_one;
pub(super) mod spines_agree;
pub(super) mod supply_bounded;
pub(super) mod tip_in_time;
pub(super) mod unable_asks_nothing;

use super::subsystem::Subsystem;

pub(super) const SUBSYSTEM: Subsystem = Subsystem::Issuance;
