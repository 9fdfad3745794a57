//! The time that monotonic clocks miss: suspensions of the machine, and the gaps between processes.

use std::time::Duration;

/// How long a machine has been running, suspensions included: a clock that nothing steps and that outlives processes.
///
/// Available on Linux and Android.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Uptime {
    /// The boot of the machine from which it counts.
    pub boot_id: String,
    /// The time since then.
    pub span: Duration,
}

impl Uptime {
    /// The current uptime; none if the system does not report it.
    pub fn now() -> Option<Self> {
        suspension::uptime()
    }

    /// The time since an earlier reading; none if the machine has restarted in between.
    pub fn since(&self, earlier: &Self) -> Option<Duration> {
        if self.boot_id == earlier.boot_id { self.span.checked_sub(earlier.span) } else { None }
    }
}

/// For how long the machine has been suspended since it booted. Zero where the system does not report that.
pub fn suspended_so_far() -> Duration {
    suspension::so_far()
}

/// How long the machine was suspended: CLOCK_BOOTTIME minus CLOCK_MONOTONIC.
///
/// The two cannot be read at the same moment. If the one that counts suspension is read first, the result is too small
/// by as long as the thread was held up in between, and never too large. So the largest value ever read is used, and
/// time does not go back.
#[cfg(any(target_os = "linux", target_os = "android"))]
mod suspension {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::Duration;

    use rustix::time::{ClockId, Timespec, clock_gettime};

    use super::Uptime;

    /// Where the kernel identifies each boot of the machine.
    const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

    /// If two readings are further apart than this, they are taken again: the thread was held up in between.
    const APART_MAX_NS: u64 = 100_000;
    /// If the machine is so busy that no pair is close, the last one is used.
    const ATTEMPTS: usize = 8;

    /// The largest value read so far, in nanoseconds. It belongs to the machine, hence to the whole process.
    static MOST_NS: AtomicU64 = AtomicU64::new(0);

    pub(super) fn so_far() -> Duration {
        let mut read = 0;
        for _ in 0..ATTEMPTS {
            let before = nanos(clock_gettime(ClockId::Monotonic));
            let counting = nanos(clock_gettime(ClockId::Boottime));
            let after = nanos(clock_gettime(ClockId::Monotonic));
            read = read.max(counting.saturating_sub(after));
            if after.saturating_sub(before) <= APART_MAX_NS {
                break;
            }
        }
        Duration::from_nanos(MOST_NS.fetch_max(read, Ordering::Relaxed).max(read))
    }

    pub(super) fn uptime() -> Option<Uptime> {
        let boot_id = std::fs::read_to_string(BOOT_ID).ok()?.trim().to_owned();
        Some(Uptime { boot_id, span: Duration::from_nanos(nanos(clock_gettime(ClockId::Boottime))) })
    }

    /// Neither clock reads negative.
    fn nanos(time: Timespec) -> u64 {
        let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
        let nanos = u64::try_from(time.tv_nsec).unwrap_or(0);
        seconds.saturating_mul(1_000_000_000).saturating_add(nanos)
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn it_is_the_difference_of_the_two_clocks_and_never_falls() {
            let mut last = so_far();
            for _ in 0..10_000 {
                let now = so_far();
                assert!(now >= last, "{now:?} after {last:?}");
                last = now;
            }
            let (counting, other) = (clock_gettime(ClockId::Boottime), clock_gettime(ClockId::Monotonic));
            let apart = nanos(counting).abs_diff(nanos(other));
            let off = Duration::from_nanos(apart).abs_diff(last);
            assert!(off < Duration::from_millis(50), "{off:?} off from the kernel's value");
        }
    }
}

/// If no clock reports it, nothing is added.
#[cfg(not(any(target_os = "linux", target_os = "android")))]
mod suspension {
    use std::time::Duration;

    pub(super) const fn so_far() -> Duration {
        Duration::ZERO
    }

    pub(super) const fn uptime() -> Option<super::Uptime> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uptime_is_compared_within_one_start_of_the_machine() {
        let up = |boot: &str, secs| Uptime { boot_id: boot.to_owned(), span: Duration::from_secs(secs) };
        assert_eq!(up("x", 9).since(&up("x", 2)), Some(Duration::from_secs(7)));
        assert_eq!(up("y", 9).since(&up("x", 2)), None);
        assert_eq!(up("x", 1).since(&up("x", 2)), None);
        if cfg!(target_os = "linux") {
            let before = Uptime::now().unwrap();
            assert!(Uptime::now().unwrap().since(&before).is_some());
        }
    }
}
