//! Lets a parent process see whether a forked run is stuck in the user's code, and where.
//!
//! A run that is killed cannot report anything. So it is played again, and cut off just before the call that ended it.

use std::cell::RefCell;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use serde::{Deserialize, Serialize};

/// In memory that the run shares with its parent. Zeroed memory is a valid value.
pub(crate) struct Progress {
    /// Counts each entry into the user's code and each return from it, so it is odd while that code runs.
    pub(crate) transitions: AtomicU64,
    /// The index of the running host plus one, or zero.
    pub(crate) host: AtomicUsize,
}

/// Set only in a forked run.
pub(crate) static PROGRESS: OnceLock<&'static Progress> = OnceLock::new();

/// Where and how the process of a run ended without a result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Death {
    pub(crate) transitions: u64,
    pub(crate) host: Option<usize>,
    /// Its exit status in words; `None` if it hung and was killed.
    pub(crate) status: Option<String>,
}

thread_local! {
    /// How the previous attempt at this run ended.
    pub(crate) static CUT_OFF: RefCell<Option<Death>> = const { RefCell::new(None) };
}

/// Calls the user's code, unless the run has reached the call that ended its previous attempt.
pub(crate) fn call<T>(code: impl FnOnce() -> T) -> Result<T, Death> {
    let Some(progress) = PROGRESS.get() else { return Ok(code()) };
    let entry = progress.transitions.load(Relaxed) + 1;

    if let Some(death) = CUT_OFF.with_borrow(|it| it.as_ref().filter(|it| entry >= it.transitions).cloned()) {
        // The destructors of what it has captured are the user's code too.
        std::mem::forget(code);
        return Err(death);
    }

    progress.transitions.store(entry, Relaxed);
    let result = code();
    progress.transitions.store(entry + 1, Relaxed);
    Ok(result)
}

pub(crate) fn set_host(host: Option<usize>) {
    if let Some(progress) = PROGRESS.get() {
        progress.host.store(host.map_or(0, |host| host + 1), Relaxed);
    }
}
