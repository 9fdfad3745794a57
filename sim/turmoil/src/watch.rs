//! Lets a parent process see whether a forked run is stuck in the user's code, and where.
//!
//! A run that is killed cannot report anything. So it is played again, and cut off just before the call that ended it.

use std::cell::{Cell, RefCell};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI32, AtomicU64, AtomicUsize, Ordering::Relaxed};

use serde::{Deserialize, Serialize};

/// In memory that the run shares with its parent. Zeroed memory is a valid value.
pub(crate) struct Progress {
    /// Counts each entry into the user's code and each return from it, so it is odd while that code runs.
    pub(crate) transitions: AtomicU64,
    /// The index of the running host plus one, or zero.
    pub(crate) host: AtomicUsize,
    /// The id of the thread that plays the run.
    pub(crate) thread: AtomicI32,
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
    /// Where it hung, the innermost function first. It may be empty.
    pub(crate) stack: Vec<String>,
}

thread_local! {
    /// Whether a forked run is executing the code of the test, and not firedrill's own.
    pub(crate) static IS_TEST_CODE: Cell<bool> = const { Cell::new(false) };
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
    IS_TEST_CODE.set(true);
    let result = code();
    IS_TEST_CODE.set(false);
    progress.transitions.store(entry + 1, Relaxed);
    Ok(result)
}

/// Runs a callback of ours that the test's code has called.
pub(crate) fn as_own_code(code: impl FnOnce()) {
    let was_test_code = IS_TEST_CODE.replace(false);
    code();
    IS_TEST_CODE.set(was_test_code);
}

/// The running host of a forked run, for any of its threads.
pub(crate) fn host() -> Option<usize> {
    PROGRESS.get()?.host.load(Relaxed).checked_sub(1)
}

pub(crate) fn set_host(host: Option<usize>) {
    if let Some(progress) = PROGRESS.get() {
        progress.host.store(host.map_or(0, |host| host + 1), Relaxed);
    }
}
