//! A long silence: an isolation that outlasts the heartbeats and retries of client libraries.
//!
//! A program may give up during it, as long as its service resumes afterwards.
//!
//! Spec: docs/reference/verdicts.md, Excuses.

use std::time::Duration;

use super::Simulated;
use crate::model::scenario::{StepIx, VerbId};
use crate::running::system::System;

/// A shorter isolation excuses nothing.
const SILENCE_MIN: Duration = Duration::from_secs(10 * 60);
/// The least pause before a failed probe or program is tried again during it.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

impl<S: System> Simulated<'_, S> {
    /// A step fires. Files without `[resumes]` keep their verdicts.
    pub(super) fn begin_silence(&mut self, index: StepIx) {
        let step = &self.scenario.steps[index.0];
        if step.action.does(VerbId::Isolate) && step.lasts >= Some(SILENCE_MIN) && self.resumes().is_some() {
            self.silence = Some(index);
            self.back_off(RETRY_PAUSE);
            self.orchestrator
                .iter_mut()
                .for_each(|orchestrator| orchestrator.set_silence(true, self.sim.event()));
        }
    }

    /// The fault of a step ends. `None` stands for all steps.
    pub(super) fn end_silence(&mut self, step: Option<StepIx>) {
        if self.silence.take_if(|silence| step.is_none_or(|step| step == *silence)).is_some() {
            self.back_off(Duration::ZERO);
            self.orchestrator
                .iter_mut()
                .for_each(|orchestrator| orchestrator.set_silence(false, self.sim.event()));
        }
    }
}
