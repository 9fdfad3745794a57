//! Ends work early: on Ctrl-C, or when its allowance of real time or simulated work is spent.
//!
//! This is the only clock of the testbed. Nothing that is simulated reads it.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::model::exit::Exit;

/// How soon a flag follows its deadline, or the flag of its parent.
pub(crate) const POLL_EVERY: Duration = Duration::from_millis(20);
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
    /// Set by the process that has forked this one.
    shared: Option<SharedFlag>,
    /// It is due when this meter has reached this value.
    work: Option<(WorkMeter, Duration)>,
    /// A forked process has no thread that sets the flag, so it reads the clock.
    deadline: Option<Instant>,
    /// A run may end here, and still has an outcome.
    pub(crate) decided: Option<Decided>,
}

/// When a search has its answer from a run, whatever the rest of that brings.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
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
        Self { flag, shared: None, work: None, deadline: None, decided: None }
    }

    pub(crate) fn of_other_process(shared: Option<SharedFlag>) -> Self {
        Self { shared, ..Self::default() }
    }

    /// Counts the nominal cost of a run.
    pub(crate) fn charge(&self, cost: Duration) {
        if let Some((meter, _)) = &self.work {
            meter.0.fetch_add(u64::try_from(cost.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
        }
    }

    /// How much more simulated work it allows, if it limits that.
    pub fn work_left(&self) -> Option<Duration> {
        self.work.as_ref().map(|(meter, end)| end.saturating_sub(meter.read()))
    }

    pub(crate) fn or_at(&self, decided: Option<Decided>) -> Self {
        Self { decided, ..self.clone() }
    }

    /// Due when this one is, after a budget that begins now, or when [told](Self::now).
    #[must_use]
    pub fn within(&self, budget: Option<Duration>) -> Self {
        let deadline =
            budget.and_then(|budget| now().checked_add(budget)).into_iter().chain(self.deadline).min();
        let child = Self { flag: Arc::new(AtomicBool::new(self.is_due())), deadline, ..self.clone() };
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
        self.is_flagged()
            || self.work_left() == Some(Duration::ZERO)
            || self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    /// The same for every turn of a loop. Reading the clock costs a signal while programs run, so most turns do not.
    pub(crate) fn is_due_at_turn(&self, turn: u64) -> bool {
        if turn.is_multiple_of(TURNS_A_LOOK) { self.is_due() } else { self.is_flagged() }
    }

    fn is_flagged(&self) -> bool {
        self.flag.load(Ordering::Relaxed)
            || self.shared.as_ref().is_some_and(|flag| flag.get().load(Ordering::Relaxed))
    }

    /// A flag that is set soon after that.
    pub fn flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.flag)
    }
}

/// A flag in memory that stays shared after a `fork`.
pub type SharedFlag = Arc<dyn SharedMemory>;

/// See [`SharedFlag`].
pub trait SharedMemory: std::fmt::Debug + Send + Sync {
    /// The flag.
    fn get(&self) -> &AtomicBool;
}

/// The sum of the [nominal costs](crate::model::record::NominalCost) of some runs, in microseconds.
#[derive(Debug, Clone, Default)]
pub(crate) struct WorkMeter(Arc<AtomicU64>);

impl WorkMeter {
    fn read(&self) -> Duration {
        Duration::from_micros(self.0.load(Ordering::Relaxed))
    }
}

/// What a search may spend. Users give real time; default limits count work, so that a busy machine gets the same result.
#[derive(Debug, Clone)]
pub(crate) enum Allowance {
    Unlimited,
    Until(Instant),
    /// Until this meter has reached this value.
    Work(WorkMeter, Duration),
}

impl Allowance {
    pub(crate) fn of_real_time(time: Duration) -> Self {
        now().checked_add(time).map_or(Self::Unlimited, Self::Until)
    }

    pub(crate) fn of_work(cost: Duration) -> Self {
        Self::Work(WorkMeter::default(), cost)
    }

    /// The next `parts` of what is left, if that is divided into `all` parts.
    pub(crate) fn share(&self, parts: u32, all: usize) -> Self {
        let share_of = |left: Duration| left / u32::try_from(all.max(1)).unwrap_or(u32::MAX) * parts;
        match self {
            Self::Unlimited => Self::Unlimited,
            Self::Until(end) => Self::of_real_time(share_of(end.saturating_duration_since(now()))),
            Self::Work(meter, end) => {
                Self::Work(meter.clone(), meter.read() + share_of(end.saturating_sub(meter.read())))
            }
        }
    }

    /// Due when it is spent, or when `parent` is due.
    pub(crate) fn stop(&self, parent: &Stop) -> Stop {
        match self {
            Self::Unlimited => parent.clone(),
            Self::Until(end) => parent.within(Some(end.saturating_duration_since(now()))),
            Self::Work(meter, end) => Stop { work: Some((meter.clone(), *end)), ..parent.clone() },
        }
    }
}

/// Real time.
#[expect(clippy::disallowed_methods, reason = "budgets and progress are real time; no drill reads it")]
pub(crate) fn now() -> Instant {
    Instant::now()
}

/// The real wall clock, to compare with the times of files.
#[expect(clippy::disallowed_methods, reason = "it dates the start of a command; no drill reads it")]
pub(crate) fn wall_now() -> std::time::SystemTime {
    std::time::SystemTime::now()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_of_work_are_due_by_what_any_of_them_was_charged() {
        let all = Allowance::of_work(Duration::from_secs(100));
        let half = all.share(1, 2).stop(&Stop::default());

        half.charge(Duration::from_secs(40));
        assert!(!half.is_due());

        let third_of_the_rest = all.share(1, 3).stop(&Stop::default());
        third_of_the_rest.charge(Duration::from_secs(10));
        assert!(half.is_due());
        assert_eq!(third_of_the_rest.work_left(), Some(Duration::from_secs(10)));
    }
}
