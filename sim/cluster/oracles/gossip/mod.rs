//! Oracles of membership and its connections.
//!
//! Spec: src/core/spec/gossip.md.

pub(super) mod dead_leaves_view;
pub(super) mod departs_in_time;
pub(super) mod dials_paced;
pub(super) mod documents_agree;
pub(super) mod duplicate_told;
pub(super) mod farewell_first;
pub(super) mod farewell_heard;
pub(super) mod folded_when_told;
pub(super) mod frame_cap;
pub(super) mod frames_authentic;
pub(super) mod idle_closed;
pub(super) mod idle_gossip_bounded;
pub(super) mod incarnation_from_clock;
pub(super) mod incarnation_rises;
pub(super) mod late_round;
pub(super) mod left_by_own_word;
pub(super) mod no_false_replay;
pub(super) mod no_false_suspicion;
pub(super) mod nudges_spaced;
pub(super) mod records_monotone;
pub(super) mod refused_unread;
pub(super) mod refutation_told;
pub(super) mod rounds_paced;
pub(super) mod seq_monotone;
pub(super) mod silence_alone;
pub(super) mod silent_buried;
pub(super) mod strangers_make_room;
pub(super) mod strikes_close;
pub(super) mod tables_bounded;
pub(super) mod tombstones_kept;
pub(super) mod unheard_redialled;
pub(super) mod view_no_down;
pub(super) mod views_agree;

use super::subsystem::Subsystem;

pub(super) const SUBSYSTEM: Subsystem = Subsystem::Gossip;
