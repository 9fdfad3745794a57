//! Says that a node computes without end. Nobody can take it off the processor, and the run would only look as if it hung.

use std::io::Write as _;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Once, PoisonError, Weak};
use std::time::Duration;

use firedrill_world::Instant;

use crate::model::text::say::time;
use crate::running::stall::Stall;

/// How long a node may take for one input. Most take microseconds.
const PATIENCE: Duration = Duration::from_secs(10);

/// Time between two looks at the runs.
const POLL_EVERY: Duration = Duration::from_secs(2);

/// Every run of this process.
static RUNS: Mutex<Vec<(Weak<Run>, Silence)>> = Mutex::new(Vec::new());
static DOG: Once = Once::new();

/// A run that is watched until this is dropped.
#[derive(Debug)]
pub struct Pulse(Arc<Run>);

#[derive(Debug)]
struct Run {
    /// The scenario and its seed.
    name: String,
    seed: u64,

    inputs: AtomicU64,
    /// When the last one was handled, in microseconds of the run.
    at_us: AtomicU64,
}

/// How long a run has been handling one input.
#[derive(Default)]
struct Silence {
    /// How many inputs it had handled at the last look.
    inputs: u64,
    stall: Option<Stall>,
    length: Duration,
}

impl Pulse {
    /// Watches a run from now on.
    pub fn new(scenario: &str, seed: u64) -> Self {
        let name = format!("{scenario}, seed {seed}");
        let run = Arc::new(Run { name, seed, inputs: AtomicU64::new(0), at_us: AtomicU64::new(0) });
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        runs.retain(|(run, _)| run.strong_count() > 0);
        runs.push((Arc::downgrade(&run), Silence::default()));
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
    let mut silent = runs.iter().filter(|(_, silence)| silence.length >= PATIENCE * 2);
    silent.any(|(run, _)| run.upgrade().is_some_and(|run| run.seed == seed))
}

fn watch() {
    loop {
        std::thread::sleep(POLL_EVERY);
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        for (run, silence) in runs.iter_mut() {
            let Some(run) = run.upgrade() else { continue };
            let inputs = run.inputs.load(Ordering::Relaxed);
            if silence.inputs != inputs {
                *silence = Silence { inputs, ..Silence::default() };
            }

            let was_reported = silence.length >= PATIENCE;
            let stall = silence.stall.get_or_insert_with(|| Stall::begin(std::process::id()));
            silence.length = stall.poll(POLL_EVERY).max(silence.length);
            if silence.length >= PATIENCE && !was_reported {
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
