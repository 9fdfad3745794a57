//! The clocks and timers of a driver.
//!
//! Invariant: every timer of this package is set through a [`Clock`], so a simulator knows when the next one is due.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use firedrill_io::suspended_so_far;
use firedrill_machine::{Instant, Now, WallTime, micros};

/// tokio's timers stop while the machine is suspended, so a long sleep looks at the clock this often.
const SLEEP_MAX: Duration = Duration::from_secs(1);

/// A timer of a [`Clock`].
pub type Sleep = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A source of time.
pub trait Clock: Send + Sync + 'static {
    /// Reads both clocks. The monotonic one must never go back.
    fn now(&self) -> Now;

    /// Completes once the monotonic clock reads `deadline` or more.
    fn sleep_until(&self, deadline: Instant) -> Sleep;

    /// Ready when the machine may handle the input that is waiting. A simulator checks its invariants between two inputs.
    #[doc(hidden)]
    fn poll_turn(&self, _context: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

impl dyn Clock {
    pub(crate) fn sleep(&self, span: Duration) -> Sleep {
        self.sleep_until(self.now().instant.after(span))
    }

    /// Returns `None` if the future has not completed within `limit`.
    pub(crate) async fn timeout<F: Future>(&self, limit: Duration, future: F) -> Option<F::Output> {
        tokio::select! {
            biased;
            output = future => Some(output),
            // The block delays the timer's creation, which a future that is ready at once never needs.
            () = async { self.sleep(limit).await } => None,
        }
    }
}

/// The system's wall clock, and tokio's monotonic clock since this value was created.
///
/// On Linux and Android the monotonic clock includes the time for which the machine was suspended, so a lease expires meanwhile.
#[derive(Debug, Clone, Copy)]
pub struct SystemClock {
    origin: tokio::time::Instant,
    suspended_before: Duration,
}

impl Default for SystemClock {
    fn default() -> Self {
        Self { origin: tokio::time::Instant::now(), suspended_before: suspended_so_far() }
    }
}

impl SystemClock {
    fn instant(&self) -> Instant {
        let suspended = suspended_so_far().saturating_sub(self.suspended_before);
        Instant::ZERO.after(self.origin.elapsed()).after(suspended)
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Now {
        #[expect(clippy::disallowed_methods, reason = "the one place where this driver reads the wall clock")]
        let wall = SystemTime::now();

        let signed = |span| i64::try_from(micros(span)).unwrap_or(i64::MAX);
        let unix_micros = match wall.duration_since(SystemTime::UNIX_EPOCH) {
            Ok(since) => signed(since),
            Err(before) => -signed(before.duration()),
        };
        Now { instant: self.instant(), wall: WallTime::from_unix_micros(unix_micros) }
    }

    fn sleep_until(&self, deadline: Instant) -> Sleep {
        let clock = *self;

        Box::pin(async move {
            loop {
                let left = deadline.since(clock.instant());
                if left.is_zero() {
                    return;
                }
                tokio::time::sleep(left.min(SLEEP_MAX)).await;
            }
        })
    }
}
