//! A queue of timers, for machines that have more than one.

use std::collections::BTreeMap;

use crate::time::Instant;

/// Timers by the moment at which they are due; those of one moment in the order in which they were set.
///
/// A machine keeps one as a field, returns [`Timers::next`] from [`next_wake`](crate::Machine::next_wake), and takes what is
/// due at every call:
///
/// ```
/// use firedrill_machine::{Duration, Instant, Timers};
///
/// let mut timers = Timers::default();
/// let now = Instant::ZERO;
/// timers.set(now.after(Duration::from_secs(2)), "election");
/// timers.set(now.after(Duration::from_secs(1)), "heartbeat");
/// assert_eq!(timers.next(), Some(now.after(Duration::from_secs(1))));
///
/// let later = now.after(Duration::from_secs(1));
/// assert_eq!(timers.pop_due(later), Some("heartbeat"));
/// assert_eq!(timers.pop_due(later), None);
/// ```
#[derive(Debug, Clone)]
pub struct Timers<T> {
    by_time: BTreeMap<(Instant, u64), T>,
    set: u64,
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self { by_time: BTreeMap::new(), set: 0 }
    }
}

impl<T> Timers<T> {
    /// Sets a timer. A moment that has passed is due at once.
    pub fn set(&mut self, due: Instant, timer: T) {
        self.by_time.insert((due, self.set), timer);
        self.set += 1;
    }

    /// Takes the earliest timer that is due.
    pub fn pop_due(&mut self, now: Instant) -> Option<T> {
        let first = self.by_time.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }

    /// When the earliest timer is due.
    pub fn next(&self) -> Option<Instant> {
        self.by_time.first_key_value().map(|((due, _), _)| *due)
    }

    /// Keeps the timers that `keep` returns true for.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.by_time.retain(|_, timer| keep(timer));
    }
}
