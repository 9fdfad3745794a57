//! Holds a run at a moment, for a [look](crate::running::inspect).

use firedrill_world::Instant;

use crate::model::scenario::StepIx;
use crate::running::inspect::{Inspector, Moment};
use crate::running::system::System;

/// The look that a run is played for, if any.
pub(super) struct Hold<S: System> {
    pub(super) inspector: Option<Box<dyn Inspector<S::Node>>>,
    pub(super) moment: Moment,
    /// From then on nothing is done to the nodes.
    pub(super) is_reached: bool,
}

impl<S: System> Default for Hold<S> {
    fn default() -> Self {
        Self { inspector: None, moment: Moment::End, is_reached: false }
    }
}

impl<S: System> Hold<S> {
    /// How far the simulator may run.
    pub(super) fn limit(&self, until: Instant) -> Instant {
        if let Moment::At(at) = self.moment { until.min(at) } else { until }
    }

    pub(super) fn pass_time(&mut self, now: Instant) {
        self.inspector.iter_mut().for_each(|inspector| inspector.tick(now));
        self.is_reached |= matches!(self.moment, Moment::At(at) if at <= now);
    }

    pub(super) fn before(&mut self, step: StepIx) {
        self.is_reached |= self.moment == Moment::Step(step);
    }
}
