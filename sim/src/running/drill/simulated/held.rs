//! Hands a run that is held to its [inspector](crate::running::inspect).

use std::io::Write;

use super::Simulated;
use crate::model::scenario::StepIx;
use crate::model::text::say::seconds;
use crate::running::drill::levers::Levers;
use crate::running::inspect::{Evidence, Held, Moment};
use crate::running::system::System;

impl<S: System> Simulated<'_, S> {
    /// After the set-up, whose times are not those of the drill.
    pub(in crate::running::drill) fn hold_at(&mut self, moment: Moment) {
        self.hold.moment = moment;
        self.hold.pass_time(self.now());
    }

    pub(in crate::running::drill) fn inspect(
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
        crate::model::record::mask_events(&mut events.story, scenario.secrets());
        let story = &crate::model::record::entries(&events.story);
        let mut evidence = inspector.inspect(Held { scenario, sim: sim.event(), story, stop, out, err })?;
        evidence.mask(scenario.secrets());
        Ok(Evidence { at_us, digest, ..evidence })
    }
}
