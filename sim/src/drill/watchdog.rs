//! Says that a node computes without end. Nobody can take it off the processor, and the run would only look as if it hung.

use std::io::Write as _;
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
pub struct Pulse(Arc<Run>);

#[derive(Debug)]
struct Run {
    /// The scenario and its seed.
    name: String,
    seed: u64,
    /// How many looks in a row have found it where it was.
    silent_looks: AtomicU64,
    inputs: AtomicU64,
    /// When the last one was handled, in microseconds of the run.
    at_us: AtomicU64,
}

impl Pulse {
    /// Watches a run from now on.
    pub fn new(scenario: &str, seed: u64) -> Self {
        let name = format!("{scenario}, seed {seed}");
        let run = Arc::new(Run {
            name,
            seed,
            silent_looks: AtomicU64::new(0),
            inputs: AtomicU64::new(0),
            at_us: AtomicU64::new(0),
        });
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        runs.retain(|(run, _)| run.strong_count() > 0);
        runs.push((Arc::downgrade(&run), u64::MAX));
        // A process without room for a thread does without.
        DOG.call_once(|| drop(std::thread::Builder::new().name("watchdog".to_owned()).spawn(watch)));
        Self(run)
    }

    /// An input was handled.
    pub fn beat(&self, at: Instant) {
        self.0.at_us.store(at.as_micros(), Ordering::Relaxed);
        self.0.inputs.fetch_add(1, Ordering::Relaxed);
    }
}

/// Whether a run of this seed has not come back from one input for 20 s or more.
pub(crate) fn is_stuck(seed: u64) -> bool {
    let runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut runs = runs.iter().filter_map(|(run, _)| run.upgrade());
    runs.any(|run| run.seed == seed && run.silent_looks.load(Ordering::Relaxed) >= 2)
}

fn watch() {
    loop {
        std::thread::sleep(PATIENCE);
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        for (run, before) in runs.iter_mut() {
            let Some(run) = run.upgrade() else { continue };
            let inputs = run.inputs.load(Ordering::Relaxed);
            if std::mem::replace(before, inputs) != inputs {
                run.silent_looks.store(0, Ordering::Relaxed);
            } else if run.silent_looks.fetch_add(1, Ordering::Relaxed) == 0 {
                let at = time(Duration::from_micros(run.at_us.load(Ordering::Relaxed)));
                let name = &run.name;
                // A test harness would keep what `eprintln` prints until the test is over.
                let _unheard = writeln!(
                    std::io::stderr(),
                    "  … {name}: since {at} of the run, a node's handler has not returned; is that an infinite loop?"
                );
            }
        }
    }
}
