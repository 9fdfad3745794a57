//! A value that tasks can wait on.
//!
//! tokio's `watch` channel wakes its receivers in a random order, so a simulated run with several of them could not be replayed.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

#[derive(Debug, Default)]
pub(crate) struct Watched<T> {
    value: Mutex<T>,
    changed: Notify,
}

impl<T: Copy + PartialEq> Watched<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { value: Mutex::new(value), changed: Notify::new() }
    }

    fn lock(&self) -> MutexGuard<'_, T> {
        self.value.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self) -> T {
        *self.lock()
    }

    /// Calls `read` with the value, which cannot change meanwhile.
    pub(crate) fn with<R>(&self, read: impl FnOnce(T) -> R) -> R {
        let value = self.lock();
        read(*value)
    }

    pub(crate) fn update(&self, change: impl FnOnce(T) -> T) {
        let mut value = self.lock();
        let old = *value;
        let new = change(old);
        *value = new;
        drop(value);

        if new != old {
            self.changed.notify_waiters();
        }
    }

    /// Waits until the value meets the condition, and returns that value.
    pub(crate) async fn wait_for(&self, condition: impl Fn(T) -> bool) -> T {
        loop {
            // Created before the check, since it sees `notify_waiters` only from its creation on.
            let changed = self.changed.notified();
            let value = self.get();
            if condition(value) {
                return value;
            }

            changed.await;
        }
    }
}
