//! Holds a run at a moment, for a [look](crate::inspect).

use std::io::Write;

use firedrill_world::Instant;

use super::Simulated;
use crate::drill::levers::Levers;
use crate::inspect::{Evidence, Held, Inspector, Moment};
use crate::say::seconds;
use crate::scenario::StepIx;
use crate::system::System;

/// The look that a run is played for, if any.
pub(in crate::drill) struct Hold<S: System> {
    pub(in crate::drill) inspector: Option<Box<dyn Inspector<S::Node>>>,
    moment: Moment,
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

impl<S: System> Simulated<'_, S> {
    /// After the set-up, whose times are not those of the drill.
    pub(in crate::drill) fn hold_at(&mut self, moment: Moment) {
        self.hold.moment = moment;
        self.hold.pass_time(self.now());
    }

    pub(in crate::drill) fn inspect(
        &mut self,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> Result<Evidence, String> {
        let (at_us, digest) = (self.now().as_micros(), self.watch.digest());
        self.hold.pass_time(self.now());
        let ends = format!("the run ends at {} s", seconds(at_us));
        match self.hold.moment {
            Moment::At(_) if !self.hold.is_reached => return Err(format!("{ends}; name an earlier time")),
            Moment::Step(StepIx(step)) if !self.hold.is_reached => {
                return Err(format!("{ends}, and step {} has not fired; name another moment", step + 1));
            }
            Moment::At(_) | Moment::Step(_) | Moment::End => {}
        }
        let Some(inspector) = self.hold.inspector.take() else { return Ok(Evidence::default()) };
        let Self { scenario, sim, events, stop, .. } = self;
        let evidence = inspector.inspect(Held { scenario, sim, story: &events.story, stop, out, err })?;
        Ok(Evidence { at_us, digest, ..evidence })
    }
}
