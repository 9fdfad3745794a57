//! Ends work early: on Ctrl-C, or when its budget of real time is spent.
//!
//! This is the only clock of the testbed. Nothing that is simulated reads it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use crate::exit::Exit;

/// How soon a flag follows its deadline, or the flag of its parent.
const POLL_EVERY: Duration = Duration::from_millis(20);
const TURNS_A_LOOK: u64 = 32;

/// A second Ctrl-C ends the process at once.
static INTERRUPTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| {
    let flag = Arc::new(AtomicBool::new(false));
    let set = Arc::clone(&flag);
    // If the process has a handler already, Ctrl-C ends it in that way.
    let _unhandled = ctrlc::set_handler(move || {
        if set.swap(true, Ordering::Relaxed) {
            std::process::exit(i32::from(Exit::Interrupted.code()));
        }
    });
    flag
});

/// Says when to stop. The default never does.
#[derive(Debug, Clone, Default)]
pub struct Stop {
    flag: Arc<AtomicBool>,
    /// A forked process has no thread that sets the flag, so it reads the clock.
    deadline: Option<Instant>,
    /// A run may end here, and still has an outcome.
    pub(crate) decided: Option<Decided>,
}

/// When a search has its answer from a run, whatever the rest of that brings.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Decided {
    /// Every expectation has held.
    AllHeld,
    /// The expectation at this place was missed, and the run is past this moment.
    Missed { place: usize, after_us: u64 },
}

impl Stop {
    /// Due once Ctrl-C was pressed.
    pub fn on_interrupt() -> Self {
        Self::of(Arc::clone(&INTERRUPTED))
    }

    /// Due once this flag is set.
    pub const fn of(flag: Arc<AtomicBool>) -> Self {
        Self { flag, deadline: None, decided: None }
    }

    pub(crate) fn or_at(&self, decided: Option<Decided>) -> Self {
        Self { decided, ..self.clone() }
    }

    /// Due when this one is, after a budget that begins now, or when [told](Self::now).
    #[must_use]
    pub fn within(&self, budget: Option<Duration>) -> Self {
        let deadline =
            budget.and_then(|budget| now().checked_add(budget)).into_iter().chain(self.deadline).min();
        let child = Self { flag: Arc::new(AtomicBool::new(self.is_due())), deadline, decided: self.decided };
        let (parent, flag) = (Self { deadline, ..self.clone() }, Arc::downgrade(&child.flag));
        std::thread::spawn(move || {
            // A test may link a `clock_gettime` that stands still, as mad-turmoil does.
            let mut slept = Duration::ZERO;
            while flag.strong_count() > 0 && !parent.is_due() && budget.is_none_or(|budget| slept < budget) {
                std::thread::sleep(POLL_EVERY);
                slept += POLL_EVERY;
            }
            flag.upgrade().inspect(|flag| flag.store(true, Ordering::Relaxed));
        });
        child
    }

    /// Makes it due.
    pub(crate) fn now(&self) {
        self.flag.store(true, Ordering::Relaxed);
    }

    /// Whether it is time to stop.
    pub fn is_due(&self) -> bool {
        self.flag.load(Ordering::Relaxed) || self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    /// The same for every turn of a loop. Reading the clock costs a signal while programs run, so most turns do not.
    pub(crate) fn is_due_at_turn(&self, turn: u64) -> bool {
        if turn.is_multiple_of(TURNS_A_LOOK) { self.is_due() } else { self.flag.load(Ordering::Relaxed) }
    }

    /// A flag that is set soon after that.
    pub fn flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.flag)
    }
}

/// Real time.
#[expect(clippy::disallowed_methods, reason = "budgets and progress are real time; no drill reads it")]
pub(crate) fn now() -> Instant {
    Instant::now()
}
