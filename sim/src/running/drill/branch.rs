//! Another future for a run: the same up to a moment, and different from then on.
//!
//! What a future does to a step depends on its number alone, not on the moment. So future 7 of one moment and future 7 of the next
//! differ only by what lies between the two, and few futures are enough to compare moments.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{Fault, HostIx, Instant, Rng, Seed, micros};

use crate::model::record::Change;
use crate::model::scenario::{Act, Action, Cast, StepIx, VerbId};

/// Where a run leaves the course that its seed gives it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Branch {
    /// Everything before this moment is as in the original run. Every later draw differs: delays, losses, orders, what clients ask.
    pub at: Instant,
    /// Which of all the futures.
    pub future: u64,
    /// `None` keeps the remaining steps as written. Otherwise they vary up to this moment, when the original run failed. Later faults
    /// are left out: they did not cause the failure, and would hide what did.
    pub varies_steps_until: Option<Instant>,
}

impl Branch {
    /// The seed that all draws of a run have to come from.
    pub fn seed(branch: Option<Self>, number: u64) -> Seed {
        let Some(branch) = branch else { return Seed::from_u64(number) };
        let seed = Seed::from_u64(number).branchable();
        // Nodes draw as they are made, before there is a conductor.
        if branch.at == Instant::ZERO {
            seed.branch(branch.future);
        }
        seed
    }
}

/// What a future is going to do to a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Plan {
    Keep,
    /// A fault that has begun ends at once. That makes the moment sharp at which it has lasted long enough.
    LeaveOut,
    Advance(Duration),
    Delay(Duration),
    /// To so many percent of what is left.
    Shorten(u32),
}

impl Plan {
    fn draw(time_limit: Duration, rng: &mut Rng) -> Self {
        // A race needs a millisecond, a timeout seconds.
        let most_us = (micros(time_limit) / 10) >> rng.between(0, 10);
        let by = Duration::from_micros(rng.between(most_us / 2, most_us));
        match rng.between(1, 100) {
            1..=40 => Self::LeaveOut,
            41..=46 => Self::Advance(by),
            47..=52 => Self::Delay(by),
            53..=58 => Self::Shorten(u32::try_from(rng.between(10, 90)).unwrap_or(50)),
            _ => Self::Keep,
        }
    }
}

/// How the steps of a run vary. By default they do not.
#[derive(Debug, Default)]
pub(super) struct Variation {
    plans: Vec<Plan>,
    until: Option<Instant>,
    /// Hosts that still run because a step was left out.
    spared: BTreeSet<HostIx>,
    pub(super) changes: BTreeSet<(StepIx, Change)>,
}

impl Variation {
    pub(super) fn of(future: u64, steps: usize, until: Instant, time_limit: Duration) -> Self {
        let mut rng = Seed::from_u64(future).fork("steps").rng();
        let plans = (0..steps).map(|_| Plan::draw(time_limit, &mut rng));
        Self { plans: plans.collect(), until: Some(until), ..Self::default() }
    }

    fn plan(&self, step: StepIx) -> Plan {
        self.plans.get(step.0).copied().unwrap_or(Plan::Keep)
    }

    /// When a step fires that is due `at`. A step that repeats is moved once, and keeps its pace.
    pub(super) fn moment(&mut self, step: StepIx, now: Instant, at: Instant) -> Instant {
        let (change, moved) = match self.plan(step) {
            Plan::Advance(by) => (Change::Earlier, now.after(at.since(now).saturating_sub(by)).min(at)),
            Plan::Delay(by) => (Change::Later, at.after(by)),
            Plan::Keep | Plan::LeaveOut | Plan::Shorten(_) => return at,
        };
        if moved != at && self.changes.insert((step, change)) { moved } else { at }
    }

    /// When a fault ends that would last `until` then, if that is sooner.
    pub(super) fn early_end(&mut self, step: StepIx, now: Instant, until: Instant) -> Option<Instant> {
        let left = match self.plan(step) {
            Plan::LeaveOut => Duration::ZERO,
            Plan::Shorten(percent) => until.since(now) / 100 * percent,
            Plan::Keep | Plan::Advance(_) | Plan::Delay(_) => return None,
        };
        self.changes.insert((step, Change::Shortened));
        Some(now.after(left))
    }

    pub(super) fn leaves_out(&self, step: StepIx, action: &Action, now: Instant) -> bool {
        // A `heal` or a `restart` may be what saves a future.
        let is_fault = || action.verb.lasts() || action.verb.id().takes_down();
        self.plan(step) == Plan::LeaveOut || (self.until.is_some_and(|until| now > until) && is_fault())
    }

    /// Takes note that a step does not act.
    pub(super) fn leave_out(&mut self, step: StepIx, action: &Action, cast: Cast) {
        self.changes.insert((step, Change::LeftOut));
        if action.does(VerbId::Crash) {
            self.spared.extend(action.args.named());
        }
        let Act::Does(faults) = action.verb.act else { return };
        for fault in &faults(&action.args, cast) {
            if let Fault::Kill(host) | Fault::Stop(host) = fault {
                self.spared.insert(*host);
            }
        }
    }

    /// Whether a fault is applied. The restart after a `kill` that was left out is not: it would cut the power after all.
    pub(super) fn admits(&mut self, fault: &Fault) -> bool {
        if let Fault::Kill(host) | Fault::Stop(host) = fault {
            self.spared.remove(host);
        }
        !matches!(fault, Fault::Start { host, .. } if self.spared.remove(host))
    }
}
