//! Progress of the runs that come before a campaign, which can take minutes for a large stack.
//!
//! Such a run may be in a forked process while its parent only waits, so the run itself writes to standard error.

use std::io::{self, Write as _};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::stop::now;

const LINE_EVERY: Duration = Duration::from_secs(5);
/// Reading the clock costs a signal while programs run.
const INPUTS_PER_LOOK: u64 = 64;

/// The name of the stage, and when its next line is due.
static STAGE: Mutex<Option<(&str, Instant)>> = Mutex::new(None);

/// Does some work, whose runs report their progress under this name if it takes long.
pub(crate) fn shown<T>(stage: Option<&'static str>, work: impl FnOnce() -> T) -> T {
    let Some(stage) = stage else { return work() };
    let set = |value| STAGE.lock().into_iter().for_each(|mut stage| *stage = value);

    set(Some((stage, now() + LINE_EVERY)));
    let result = work();
    set(None);
    result
}

/// Writes a line if one is due. `inputs` counts those of the run.
pub(crate) fn tell(inputs: u64, state: impl FnOnce() -> String) {
    // A lock that another thread held during a fork is never released in the child.
    if inputs.is_multiple_of(INPUTS_PER_LOOK)
        && let Ok(mut stage) = STAGE.try_lock()
        && let Some((name, due)) = &mut *stage
        && now() >= *due
    {
        *due = now() + LINE_EVERY;
        let _only_progress = writeln!(io::stderr(), "  {name}: {}", state());
    }
}
