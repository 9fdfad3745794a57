//! Whether this binary has [`isolate!`](crate::isolate).

use std::sync::OnceLock;

/// Set before `main`.
static MODE: OnceLock<Mode> = OnceLock::new();

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Mode {
    /// Runs share the process of the test.
    InProcess,
    /// Each run has a process, with simulated clocks and randomness.
    Isolated,
    /// Each run has a process, and the binary has its own `clock_gettime` and `getrandom`.
    OwnShims,
}

impl Mode {
    pub(crate) fn current() -> Self {
        MODE.get().copied().unwrap_or(Self::InProcess)
    }

    pub(crate) fn select(self) {
        MODE.get_or_init(|| self);
    }

    pub(crate) fn forks(self) -> bool {
        self != Self::InProcess
    }
}
