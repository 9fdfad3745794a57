//! How long the model waits before it demands something of a node.
//!
//! Each deadline is that of a [promise](crate::oracles::promises), for the settings of one boot. A promise counts from one fault in a
//! healthy cluster, and the model also judges drills with many. So it adds the time for which an earlier fault can hold a node up.
//!
//! Spec: docs/cluster/drills.md, The reference model.

use std::time::Duration;

use crate::oracles::promises::settings::{HEARTBEAT, PATIENCE, Settings};
use crate::oracles::promises::table::promise;

/// How long after a fault a call may still fail. It can queue behind a request that times out, and the node then reconnects.
pub(super) const CALL_FAILURE_WINDOW: Duration = PATIENCE.saturating_add(Duration::from_secs(2));
/// How old a report of take-over can be when it takes effect, on a store that answers promptly.
pub(super) const REPORT_AGE_MAX: Duration = HEARTBEAT.saturating_mul(6);
/// How old such a report can be on a store that is slow or fails, where a heartbeat can arrive after its sender has given up.
pub(super) const LATE_REPORT_AGE_MAX: Duration = CALL_FAILURE_WINDOW.saturating_add(REPORT_AGE_MAX);

/// The deadlines of one boot, on its own clock.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Deadlines {
    /// From the boot until the node has caught up with the gossip.
    pub(super) caught_up: Duration,
    /// From the last rise of the tip until the node reports a standstill.
    pub(super) standstill: Duration,
    /// From the boot until the node has verified a sound store.
    pub(super) verified: Duration,
    /// From the moment at which calls have to succeed again until health reports no problem.
    pub(super) recovered: Duration,

    /// From the beginning of a condition of the store until health reports it.
    pub(super) unwritable: Duration,
    pub(super) wrong_store: Duration,
    pub(super) loss: Duration,
    pub(super) frozen: Duration,
    /// Counts from the end of the boot grace at the earliest, since a node may not trust its rows before that.
    pub(super) exhausted: Duration,
    pub(super) grace: Duration,

    /// From a cut until the node list lacks a node that a majority cannot reach.
    pub(super) unreachable: Duration,
}

impl Deadlines {
    pub(super) fn new(settings: &Settings) -> Self {
        let promised = |name| promise(name).span(settings);
        let verified = promised("serves_after_start");

        // A check of the store may hang, and a node that has lost its store verifies it before it runs the other checks.
        let interruption = PATIENCE + verified;

        Self {
            // The node can meet its first peer just before it would have given up.
            caught_up: settings.ready_alone() + settings.ready_with_peer(),
            standstill: settings.standstill(),
            verified,
            recovered: promised("serves_after_repair"),

            unwritable: promised("read_only_store_fails_probe") + PATIENCE,
            wrong_store: promised("restored_backup_reported") + PATIENCE,
            loss: promised("loss_refused") + interruption,
            frozen: promised("frozen_account_reported") + interruption,
            exhausted: promised("exhausted_currency_reported") - settings.grace() + verified,
            grace: settings.grace(),

            unreachable: promised("unreachable_node_removed") + REPORT_AGE_MAX,
        }
    }
}
