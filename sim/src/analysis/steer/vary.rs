//! Variations of a drill: its steps moved, stretched, doubled, retargeted, or crossed with those of another.

use std::time::Duration;

use firedrill_world::{HostIx, Rng};

use super::drills::Outline;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{Start, Step, Target, earliest};

/// A step and its moment in milliseconds. For one that waits for an event, that is when it begins to wait.
type Timed<E> = (u64, Step<E>);

/// A drill with one to three changes. It may be invalid.
pub(super) fn vary<E: Clone>(parent: &Outline<E>, other: &Outline<E>, rng: &mut Rng) -> Outline<E> {
    let mut draft =
        Draft { steps: timed(parent), hosts: parent.hosts, limit_ms: millis(parent.time_limit), rng };
    for _ in 0..draft.rng.between(1, 3) {
        let Some(ix) = index(draft.steps.len(), draft.rng) else {
            draft.cross(other);
            continue;
        };
        match draft.rng.between(0, 5) {
            0 => draft.steps[ix].0 = draft.moment(),
            1 => draft.stretch(ix),
            2 => draft.double(ix),
            3 => draft.retarget(ix),
            _ => draft.cross(other),
        }
    }
    let steps = draft.finish();
    // With the same seed a run is that of its parent until the first change. Another seed tries the luck again.
    let seed = if rng.between(0, 1) == 0 { parent.seed } else { rng.between(0, u32::MAX.into()) };
    Outline { seed, steps, ..*parent }
}

/// A random position in a list of this length.
pub(super) fn index(length: usize, rng: &mut Rng) -> Option<usize> {
    usize::try_from(rng.between(0, length.checked_sub(1)? as u64)).ok()
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn timed<E: Clone>(outline: &Outline<E>) -> Vec<Timed<E>> {
    let mut at_ms = 0;
    let time = |(moment, step): (Duration, &Step<E>)| {
        if !matches!(step.start, Start::AfterEvent(..)) {
            at_ms = millis(moment);
        }
        (at_ms, Step { id: None, ..step.clone() })
    };
    earliest(&outline.steps).into_iter().zip(&outline.steps).map(time).collect()
}

struct Draft<'r, E> {
    steps: Vec<Timed<E>>,
    hosts: usize,
    limit_ms: u64,
    rng: &'r mut Rng,
}

impl<E: Clone> Draft<'_, E> {
    /// A moment near the beginning or the end of some step, at any scale: faults matter where they meet.
    fn moment(&mut self) -> u64 {
        let ends = |(at_ms, step): &Timed<E>| [*at_ms, at_ms + step.lasts.map_or(0, millis)];
        let anchors: Vec<u64> = self.steps.iter().flat_map(ends).collect();
        let anchor = index(anchors.len(), self.rng).map_or(self.limit_ms / 2, |ix| anchors[ix]);
        let reach = self.limit_ms >> self.rng.between(1, 10);
        self.rng.between(
            anchor.saturating_sub(reach / 2).max(1),
            (anchor + reach).min(self.limit_ms.saturating_sub(1)),
        )
    }

    fn stretch(&mut self, ix: usize) {
        if let Some(lasts) = &mut self.steps[ix].1.lasts {
            *lasts = Duration::from_millis(self.rng.between(millis(*lasts) / 4, millis(*lasts) * 3));
        }
    }

    fn double(&mut self, ix: usize) {
        let copy = (self.moment(), self.steps[ix].1.clone());
        self.steps.push(copy);
        if self.rng.between(0, 1) == 0 {
            self.retarget(self.steps.len() - 1);
        }
    }

    /// All its hosts move on by the same number, so that those that differed still do.
    fn retarget(&mut self, ix: usize) {
        let by = 1 + index(self.hosts.saturating_sub(1), self.rng).unwrap_or(0);
        rotate(&mut self.steps[ix].1, by, self.hosts);
    }

    /// Takes over up to three steps in a row, at the pace of this drill.
    fn cross(&mut self, other: &Outline<E>) {
        let theirs = timed(other);
        let Some(first) = index(theirs.len(), self.rng) else { return };
        let (from_ms, to_ms) = (theirs[first].0, self.moment());
        let scale = |ms: u64| ms.saturating_mul(self.limit_ms) / millis(other.time_limit).max(1);
        for (at_ms, mut step) in theirs.into_iter().skip(first).take(1 + index(3, self.rng).unwrap_or(0)) {
            step.lasts = step.lasts.map(|lasts| Duration::from_millis(scale(millis(lasts))));
            rotate(&mut step, 0, self.hosts);
            self.steps.push((to_ms + scale(at_ms.saturating_sub(from_ms)), step));
        }
    }

    /// In order, and within the time limit: the end of the drill ends what would outlast it.
    fn finish(mut self) -> Vec<Step<E>> {
        self.steps.retain(|(at_ms, _)| *at_ms < self.limit_ms);
        self.steps.order_by_key(|(at_ms, _)| *at_ms);
        let place = |(at_ms, mut step): Timed<E>| {
            if !matches!(step.start, Start::AfterEvent(..)) {
                step.start = Start::At(Duration::from_millis(at_ms));
            }
            let lasts = step.lasts.map(|lasts| lasts.max(Duration::from_millis(1)));
            Step { lasts: lasts.filter(|lasts| at_ms + millis(*lasts) < self.limit_ms), ..step }
        };
        self.steps.into_iter().map(place).collect()
    }
}

fn rotate<E>(step: &mut Step<E>, by: usize, hosts: usize) {
    for target in step.action.args.targets_mut() {
        if let Target::Hosts(named) = target {
            named.iter_mut().for_each(|host| *host = HostIx((host.0 + by) % hosts));
        }
    }
}
