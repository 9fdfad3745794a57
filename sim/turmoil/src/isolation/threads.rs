//! Lets real threads take turns with the simulation.
//!
//! Whenever the thread of a run has started or woken another, it waits until that one blocks again. A `spawn_blocking` task thus ends at
//! the same point of every run, and on the same worker. Threads that wake each other, or wake by a timeout, still race.

use std::cell::Cell;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use super::sys;
use crate::watch;

const POLL_EVERY: Duration = Duration::from_micros(50);
/// About half a second. A thread that runs for longer may be spinning until the simulation goes on.
const POLLS_MAX: u32 = 4_000;

/// Whether another thread may have run since the last wait.
static IS_ANOTHER_AWAKE: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// Set only on the thread of a run, until it gives up on a thread that does not block.
    static TAKES_TURNS: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn begin_run() {
    IS_ANOTHER_AWAKE.store(false, SeqCst);
    TAKES_TURNS.set(true);
}

/// The calling thread has started or woken another, or has woken up itself.
pub(super) fn note_switch() {
    IS_ANOTHER_AWAKE.store(true, SeqCst);
    take_turn();
}

/// On the thread of a run, waits until the others are blocked.
pub(crate) fn take_turn() {
    // The wait itself may take a lock, and must not begin another.
    if IS_ANOTHER_AWAKE.load(SeqCst) && TAKES_TURNS.replace(false) {
        IS_ANOTHER_AWAKE.store(false, SeqCst);
        sys::keeping_errno(|| watch::as_own_code(|| TAKES_TURNS.set(await_others())));
    }
}

/// Returns whether all other threads of the process have blocked in time.
pub(super) fn await_others() -> bool {
    for _ in 0..POLLS_MAX {
        if running_threads() <= 1 {
            return true;
        }
        sys::real_sleep(POLL_EVERY);
    }
    false
}

fn running_threads() -> usize {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let statuses = threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok());
    statuses
        .filter(|status| status.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with(['R', 'D'])))
        .count()
}
