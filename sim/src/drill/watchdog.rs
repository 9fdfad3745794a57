//! Says that a node computes without end. Nobody can take it off the processor, and the run would only look as if it hung.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Once, PoisonError, Weak};
use std::time::Duration;

use firedrill_world::Instant;

use crate::say::time;

/// How long a node may take for one input, in real time. Most take microseconds.
const PATIENCE: Duration = Duration::from_secs(10);

/// Every run of this process, with how many inputs it had handled at the last look.
static RUNS: Mutex<Vec<(Weak<Run>, u64)>> = Mutex::new(Vec::new());
static DOG: Once = Once::new();

/// A run that is watched until this is dropped.
#[derive(Debug)]
pub(super) struct Pulse(Arc<Run>);

#[derive(Debug)]
struct Run {
    /// The scenario and its seed.
    name: String,
    inputs: AtomicU64,
    /// When the last one was handled, in microseconds of the run.
    at_us: AtomicU64,
}

impl Pulse {
    pub(super) fn new(scenario: &str, seed: u64) -> Self {
        let name = format!("{scenario}, seed {seed}");
        let run = Arc::new(Run { name, inputs: AtomicU64::new(0), at_us: AtomicU64::new(0) });
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        runs.retain(|(run, _)| run.strong_count() > 0);
        runs.push((Arc::downgrade(&run), u64::MAX));
        // A process without room for a thread does without.
        DOG.call_once(|| drop(std::thread::Builder::new().name("watchdog".to_owned()).spawn(watch)));
        Self(run)
    }

    /// An input was handled.
    pub(super) fn beat(&self, at: Instant) {
        self.0.at_us.store(at.as_micros(), Ordering::Relaxed);
        self.0.inputs.fetch_add(1, Ordering::Relaxed);
    }
}

#[expect(clippy::print_stderr, reason = "whoever waits for the run has nowhere else to look")]
fn watch() {
    loop {
        std::thread::sleep(PATIENCE);
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        for (run, before) in runs.iter_mut() {
            let Some(run) = run.upgrade() else { continue };
            let inputs = run.inputs.load(Ordering::Relaxed);
            if std::mem::replace(before, inputs) == inputs {
                let at = time(Duration::from_micros(run.at_us.load(Ordering::Relaxed)));
                let name = &run.name;
                eprintln!(
                    "  … {name}: since {at} of the run, a node's handler has not returned; is that an infinite loop?"
                );
            }
        }
    }
}
