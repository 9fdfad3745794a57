//! The lease of the issuance, which a service can use to run its own work on one node, and the audit of the rows.
//!
//! Spec: docs/cluster/embed.md, Work on one node.

use std::sync::Arc;
use std::time::Duration;

use firedrill_core::issuance::audit::{Audit, AuditError};
use firedrill_core::issuance::row::Lease;
use firedrill_core::issuance::seal::Role;
use firedrill_core::issuance::spine::Spine;
use firedrill_core::issuance::window::{Epoch, Window};
use tokio::time::Instant;

use super::handle::{NodeHandle, Stage};
use crate::task::{sleep, timeout};

/// A lease can lapse without any input to the core, so subscribers poll for it.
const POLL_EVERY: Duration = Duration::from_millis(50);
/// The first pause before a job that returned is started again.
const RESTART_PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest such pause. It bounds how long a job stays down after the cause of its failures is repaired.
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(30);

/// What a node believes about the lease.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaseStatus {
    /// This node's role.
    pub role: Role,
    /// The holder and the epoch, according to this node's rows.
    pub lease: Option<Lease>,
    /// The last window that was sealed.
    pub tip: Option<Window>,
    /// The epoch to which this node has promoted itself, until it has sealed its first row in that epoch.
    pub promoted: Option<Epoch>,
    /// Whether an operator has paused this node.
    pub paused: bool,
    /// With fencing, the epoch at which a majority supports this node.
    pub fenced_at: Option<Epoch>,
}

/// The lease at one epoch, which this node held when it got this value. Dropping it releases nothing.
///
/// With fencing, at most one node holds the lease at any instant, and a later holder has a higher epoch. Without failover, only the
/// configured issuer ever holds it. With `failover = true` and no fencing, each side of a partition can have a holder, even at the same
/// epoch.
#[derive(Debug, Clone)]
pub struct HeldLease {
    node: NodeHandle,
    epoch: Epoch,
}

impl HeldLease {
    /// The fencing token. A process can pause right after any check, so send it with each write, and let the receiver refuse an
    /// epoch below the highest that it has seen.
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Whether this node holds the lease at this epoch now.
    pub fn is_held(&self) -> bool {
        self.node.holding().is_some_and(|(epoch, _)| epoch == self.epoch)
    }

    /// Completes once [`is_held`](Self::is_held) is false. The node may hold the same epoch again later.
    pub async fn lost(&self) {
        while let Some((epoch, check_in)) = self.node.holding()
            && epoch == self.epoch
        {
            let _elapsed = timeout(check_in, self.node.stopping()).await;
        }
    }

    /// Runs `work` until it ends or the lease is lost, which drops it and returns `None`. It is polled only while the lease is held.
    pub async fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = std::pin::pin!(work);
        let checked = std::future::poll_fn(|context| {
            if self.is_held() { work.as_mut().poll(context).map(Some) } else { std::task::Poll::Ready(None) }
        });

        tokio::select! {
            biased;
            () = self.lost() => None,
            result = checked => result,
        }
    }
}

/// What the issuance rows of a node add up to.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditReport {
    /// The figures.
    pub audit: Audit,
    /// The last window that was audited; none without rows.
    pub up_to: Option<Window>,
    /// SHA-256 of the rows that count. Two nodes have the same digest up to a window exactly when they have the same rows.
    pub digest: Option<[u8; 32]>,
}

/// Why there is no [`AuditReport`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AuditFailure {
    /// `[issuance]` is off.
    #[error("this node does not take part in issuance")]
    NoIssuance,
    /// The rows do not add up.
    #[error(transparent)]
    Rows(AuditError),
    /// The audit panicked, or the runtime is shutting down.
    #[error("the audit did not finish")]
    Unfinished,
}

/// The lease and the audit.
impl NodeHandle {
    /// What this node believes about the lease; none without `[issuance]`.
    pub fn lease(&self) -> Option<LeaseStatus> {
        self.cluster().issuance(|issuance| LeaseStatus {
            role: issuance.role_at_last(),
            lease: issuance.spine().fold().lease.clone(),
            tip: issuance.spine().fold().tip,
            promoted: issuance.promoted(),
            paused: issuance.is_paused(),
            fenced_at: issuance.fenced_at(),
        })
    }

    /// The lease, if this node holds it now.
    pub fn held_lease(&self) -> Option<HeldLease> {
        self.holding().map(|(epoch, _)| HeldLease { node: self.clone(), epoch })
    }

    /// Runs a job whenever this node holds the lease. Returns once the node is [stopping](Self::stopping), or at once if
    /// `[issuance]` is off.
    ///
    /// The job is dropped when the lease is lost, as in [`HeldLease::run`]. If it returns, the node keeps the lease and starts it
    /// again after a pause, which doubles from 1 s to 30 s. The pause is reset when a job has run for 30 s, or the lease was lost.
    /// A panic of the job is not caught.
    ///
    /// ```no_run
    /// # async fn send_reminders(_: firedrill_runtime::node::Epoch) {}
    /// # fn start(node: firedrill_runtime::NodeHandle) {
    /// tokio::spawn(async move { node.run_under_lease(|lease| send_reminders(lease.epoch())).await });
    /// # }
    /// ```
    pub async fn run_under_lease<F>(&self, mut job: impl FnMut(HeldLease) -> F)
    where
        F: Future<Output = ()>,
    {
        while let Some(lease) = self.wait_for_lease().await {
            // The pauses run under the lease too, so that its loss or a shutdown ends them.
            let restart_forever = async {
                let mut pause = RESTART_PAUSE_MIN;
                loop {
                    let started = Instant::now();
                    job(lease.clone()).await;

                    if started.elapsed() >= RESTART_PAUSE_MAX {
                        pause = RESTART_PAUSE_MIN;
                    }
                    sleep(pause).await;
                    pause = RESTART_PAUSE_MAX.min(pause * 2);
                }
            };
            lease.run(restart_forever).await;
        }
    }

    /// Waits until this node holds the lease. `None` once it is [stopping](Self::stopping), or if `[issuance]` is off.
    ///
    /// On the holder this returns almost at once, so a loop around it needs a pause of its own.
    /// [`run_under_lease`](Self::run_under_lease) is such a loop.
    pub async fn wait_for_lease(&self) -> Option<HeldLease> {
        self.lease()?;
        // A loop around this call must not starve the node, even if its body never waits.
        sleep(Duration::from_millis(1)).await;

        while self.stage() == Stage::Serving {
            if let Some(lease) = self.held_lease() {
                return Some(lease);
            }
            sleep(POLL_EVERY).await;
        }
        None
    }

    /// The epoch that this node holds, and how soon to check again.
    fn holding(&self) -> Option<(Epoch, Duration)> {
        if self.stage() > Stage::Serving {
            return None;
        }

        let state = self.cluster().shared.drive()?;
        let issuance = state.endpoint.node().issuance()?;
        let Role::Issuer(epoch) = issuance.role_at_last() else { return None };

        // Until a row has the epoch, a restart would forget it. Until the node has caught up, it may have a successor.
        let lease = issuance.spine().fold().lease.as_ref();
        let is_sealed = epoch.is_none() || epoch == lease.map(|lease| lease.epoch);
        let now = state.clock.now();
        if !is_sealed || !issuance.is_caught_up() || !issuance.could_seal(now) {
            return None;
        }

        let remaining = issuance
            .could_seal_until()
            .map_or(POLL_EVERY, |until| state.clock.timer(until.since(now.instant)));

        // Rows have no epoch without failover, but a fencing token must not fall below those from a time with failover.
        let own_epoch = lease.filter(|lease| lease.holder == *issuance.id()).map(|lease| lease.epoch);
        Some((own_epoch.unwrap_or(Epoch(0)), remaining.clamp(Duration::from_millis(1), POLL_EVERY)))
    }

    /// Audits this node's rows up to a window, or all of them. Months of rows take seconds, on a blocking thread.
    pub async fn audit(&self, up_to: Option<Window>) -> Result<AuditReport, AuditFailure> {
        /// A thread would make a simulated run depend on real time, and so few rows need none.
        const INLINE_ROWS_MAX: u64 = 5_000;

        let turn = Arc::clone(&self.0.auditing).lock_owned().await;
        let spine =
            self.cluster().issuance(|issuance| issuance.spine().clone()).ok_or(AuditFailure::NoIssuance)?;
        if spine.durable_rows() <= INLINE_ROWS_MAX {
            return audit(&spine, up_to);
        }

        // The audit itself holds the turn, since it goes on if its caller hangs up.
        let task = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            audit(&spine, up_to)
        });
        task.await.unwrap_or(Err(AuditFailure::Unfinished))
    }
}

fn audit(spine: &Spine, up_to: Option<Window>) -> Result<AuditReport, AuditFailure> {
    let up_to = up_to.or(spine.durable_tip());
    let rows = spine.durable_streaks().filter_map(|entry| entry.up_to(up_to?));
    let audit = Audit::of(rows).map_err(AuditFailure::Rows)?;
    Ok(AuditReport { audit, up_to, digest: up_to.map(|window| spine.digest(window)) })
}
