//! The tasks and timers of a node: tokio's, with a hook for simulators. This serves `firedrill-drills`, and may change.
//!
//! tokio can neither suspend a group of tasks nor report its next timer. A simulator needs the former to pause a process, and the
//! latter to skip idle time.
//!
//! Invariant: every task of a [`Node`](crate::Node) inherits the scheduler, and every timer is set here. The exceptions are socket
//! tasks and the driver's own timer, which a simulator controls through its network and its clock.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{Sleep, Timeout};

/// Controls the tasks of one simulated process.
pub trait Scheduler: Send + Sync {
    /// Ready while the process may run.
    fn poll_running(&self, context: &Context<'_>) -> Poll<()>;

    /// The process has set a timer that fires after `delay`.
    fn timer_set(&self, delay: Duration);
}

tokio::task_local! {
    static SCHEDULER: Arc<dyn Scheduler>;
}

/// Runs a future under a scheduler, together with the tasks that it spawns.
pub async fn scheduled<F: Future>(scheduler: Arc<dyn Scheduler>, future: F) -> F::Output {
    let mut future = pin!(SCHEDULER.scope(Arc::clone(&scheduler), future));

    poll_fn(|context| {
        ready!(scheduler.poll_running(context));
        future.as_mut().poll(context)
    })
    .await
}

/// Passes the scheduler of the current task, if it has one, to the future of a new task.
pub(crate) fn inherit<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let scheduler = SCHEDULER.try_with(Arc::clone).ok();

    async move {
        match scheduler {
            // Boxed, so that this branch does not enlarge tasks in production.
            Some(scheduler) => Box::pin(scheduled(scheduler, future)).await,
            None => future.await,
        }
    }
}

/// Like [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(inherit(future))
}

/// Like [`tokio::time::sleep`].
pub fn sleep(delay: Duration) -> Sleep {
    announce(delay);
    tokio::time::sleep(delay)
}

/// Like [`tokio::time::timeout`].
pub fn timeout<F: Future>(limit: Duration, future: F) -> Timeout<F> {
    announce(limit);
    tokio::time::timeout(limit, future)
}

fn announce(delay: Duration) {
    let _no_scheduler = SCHEDULER.try_with(|scheduler| scheduler.timer_set(delay));
}
