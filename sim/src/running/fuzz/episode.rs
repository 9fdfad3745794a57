//! Steps that belong together: a strike, the restart that it needs, and the strikes that follow it.

use std::time::Duration;

use super::draw::at;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{Action, Breakpoint, Start, Step, StepIx, Trigger};

pub(super) const MILLISECOND: Duration = Duration::from_millis(1);

/// A step with a moment of its own, and the steps that count from it. `after` names positions within the episode.
#[derive(Default)]
pub(super) struct Episode {
    pub(super) steps: Vec<Step<Trigger>>,
}

impl Episode {
    /// Adds a step, and returns its position. `lasts` is ignored unless its verb lasts.
    pub(super) fn add(&mut self, start: Start<Trigger>, mut action: Action, lasts: Duration) -> StepIx {
        // A back end may have a verb without all of its keys.
        let keys = action.verb.keys;
        action.args.0.retain(|name, _| keys.iter().any(|key| key.name == *name));

        let lasts = action.verb.lasts().then_some(lasts.max(MILLISECOND));
        self.steps.push(Step { start, lasts, ..at(Duration::ZERO, action) });
        self.last()
    }

    pub(super) fn last(&self) -> StepIx {
        StepIx(self.steps.len().checked_sub(1).expect("an episode begins with a moment of its own"))
    }

    /// A start that counts from the last step, or from the restart of its host if that step includes one.
    pub(super) fn later(&self, delay: Duration) -> Start<Trigger> {
        let last = &self.steps[self.last().0];
        let outage =
            if last.action.verb.id().takes_down() { last.lasts.unwrap_or_default() } else { Duration::ZERO };
        Start::AfterStep(self.last(), outage + delay)
    }

    /// The earliest moment of its first step.
    pub(super) fn begins(&self) -> Duration {
        let first = self.steps.first().expect("only an episode with steps is scheduled");
        match first.start {
            Start::At(at) => at,
            // Only the first step of a drill waits without a moment of its own, and does so from the start.
            Start::AfterStep(..) | Start::AfterEvent(..) => {
                Breakpoint::of_step(first).and_then(|breakpoint| breakpoint.from).unwrap_or_default()
            }
        }
    }

    /// Moves the episode so that it begins before `limit`.
    pub(super) fn wrap_into(&mut self, limit: Duration) {
        assert!(!limit.is_zero(), "no moment lies before zero");

        let micros = self.begins().as_micros() % limit.as_micros();
        let begins = Duration::from_micros(u64::try_from(micros).expect("it is less than the limit"));

        match &mut self.steps[0].start {
            Start::At(at) => *at = begins,
            Start::AfterStep(..) | Start::AfterEvent(..) => {
                Breakpoint::edit(&mut self.steps[0], |breakpoint| breakpoint.from = Some(begins));
            }
        }
    }

    /// When the episode is over at the latest, if its steps wait for their points for `wait` in total.
    pub(super) fn ends(&self, wait: Duration) -> Duration {
        let mut fires = self.begins();
        let mut ends = fires;
        for step in &self.steps {
            if let Start::AfterStep(_, delay) | Start::AfterEvent(_, delay) = step.start {
                fires += delay;
            }
            ends = ends.max(fires + step.lasts.unwrap_or_default());
        }

        // A point on a host that is down comes only after the restart.
        let waiting = self.steps.iter().skip(1).filter(|step| matches!(step.start, Start::AfterEvent(..)));
        let outages: Duration = waiting.filter_map(|step| step.lasts).sum();
        let waits = self.steps.iter().any(|step| matches!(step.start, Start::AfterEvent(..)));
        if waits { ends + outages + wait } else { ends }
    }
}

/// Puts episodes between the steps of a drill. A step without a moment stays behind the one before it.
pub(super) fn merge(steps: Vec<Step<Trigger>>, episodes: Vec<Episode>) -> Vec<Step<Trigger>> {
    let mut timed: Vec<_> = episodes.into_iter().map(|episode| (episode.begins(), episode.steps)).collect();

    let mut moment = Duration::ZERO;
    for step in steps {
        if let Start::At(at) = step.start {
            moment = at;
        }
        timed.push((moment, vec![step]));
    }
    timed.order_by_key(|(begins, _)| *begins);

    // `after` has named a position within its episode so far, and now has to name one within the drill.
    let mut all: Vec<Step<Trigger>> = Vec::new();
    for (_, mut steps) in timed {
        for step in &mut steps {
            if let Start::AfterStep(before, _) = &mut step.start {
                before.0 += all.len();
            }
        }
        all.append(&mut steps);
    }
    all
}
