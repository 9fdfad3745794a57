//! What was done to the nodes since the cluster was last healthy.
//!
//! Most promises are about one fault in a healthy cluster, so their conditions are patterns over an episode. A mixed drill meets
//! them whenever the cluster had recovered from its earlier faults.

use std::time::Duration;

use firedrill_core::time::Instant;

use super::host_set::HostSet;
use crate::scenario::model::HostIx;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// The first boot of a host.
    Join(HostIx),
    /// A later boot, with the same clock, address and disk.
    Start(HostIx),
    /// The machine boots with its wall clock moved by this many microseconds.
    Reboot(HostIx, i64),
    /// A boot with an empty disk.
    Wipe(HostIx),
    /// A boot at another address.
    Move(HostIx),
    Kill(HostIx),
    Stop(HostIx),
    Pause(HostIx),
    Resume(HostIx),
    Cut,
    Heal,
    HalfOpen,
    /// A stage of a secret rotation, after which all nodes still accept each other's frames.
    Rotate,
    /// The disk rejects writes, or stalls.
    DiskFails(HostIx),
    DiskWorks(HostIx),
    PauseIssuance(HostIx),
    ResumeIssuance(HostIx),
    /// By this many microseconds.
    ClockStep(HostIx, i64),
    ConfirmClock(HostIx),
    /// A fault that no promise with a deadline is about.
    Other,
}

impl Change {
    /// Whether gossip can notice it.
    pub(super) const fn concerns_gossip(self) -> bool {
        !matches!(
            self,
            Self::DiskFails(_)
                | Self::DiskWorks(_)
                | Self::PauseIssuance(_)
                | Self::ResumeIssuance(_)
                | Self::ClockStep(..)
                | Self::ConfirmClock(_)
        )
    }

    /// Whether complete views prove that its effects are over. After other faults, a connection can be dead without anybody knowing.
    pub(super) const fn is_plain_restart(self) -> bool {
        matches!(self, Self::Join(_) | Self::Start(_) | Self::Kill(_) | Self::Stop(_))
    }
}

/// The healthy cluster with which an episode began.
#[derive(Debug, Clone, Copy)]
pub(super) struct Before {
    pub(super) running: HostSet,
    /// None in an episode of gossip.
    pub(super) holder: Option<HostIx>,
    /// For how long the newest of the nodes had run without a pause.
    pub(super) uptime: Duration,
    /// For how long all views had been complete.
    pub(super) agreed_for: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Episode {
    /// None until the cluster has been healthy for the first time.
    pub(super) before: Option<Before>,
    pub(super) changes: Vec<Change>,
    pub(super) began_at: Instant,
    pub(super) changed_at: Instant,
}

impl Episode {
    /// `healthy` describes the cluster just before the change, if it was healthy.
    pub(super) fn record(&mut self, at: Instant, change: Change, healthy: Option<Before>) {
        // The faults of one step belong together, although the nodes have not yet noticed the first.
        if healthy.is_some() && at > self.changed_at {
            self.before = healthy;
            self.changes.clear();
            self.began_at = at;
        }

        self.changes.push(change);
        self.changed_at = at;
    }

    /// The healthy cluster and the changes since, or none if it has never been healthy.
    pub(super) fn since_healthy(&self) -> Option<(Before, &[Change])> {
        Some((self.before?, &self.changes))
    }

    /// Whether nodes have only been started for the first time, and the cluster is new.
    pub(super) fn is_first_start(&self) -> bool {
        self.before.is_none() && self.changes.iter().all(|change| matches!(change, Change::Join(_)))
    }
}
