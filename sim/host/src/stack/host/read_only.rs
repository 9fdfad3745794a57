//! Keeps a database in the mode that the steps with `read_only` ask for, whatever crashes in between.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill::Effects;
use firedrill::orchestrator::{Ending, NodeReport, Task};
use firedrill_world::FaultId;

use super::Host;
use crate::stack::commands::{Command, TIMEOUT};

/// A database may still be recovering when its probe has already succeeded.
const TRIES_MAX: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(super) struct ReadOnly {
    /// The steps that are in force.
    pub(super) faults: BTreeSet<FaultId>,
    /// Whether this life of the program has entered the mode.
    pub(super) is_entered: bool,
    pub(super) failures: u32,
}

impl Host {
    pub(super) fn begin_read_only(&mut self, fault: FaultId, effects: &Effects<Self>) {
        if let Some(mode) = &self.config.read_only_mode {
            self.read_only.faults.insert(fault);
            self.kernel.net.diverted_to = mode.port;
            return;
        }

        let how = "has no `read_only_mode`; add one with the commands `enter` and `leave`".to_owned();
        self.report(NodeReport::Ended(Task::ReadOnly(true), Ending { how, ..Ending::default() }), effects);
    }

    pub(super) fn end_read_only(&mut self, fault: FaultId) {
        self.read_only.faults.remove(&fault);
        if self.read_only.faults.is_empty() && self.kernel.net.diverted_to.take().is_some() {
            self.kernel.log("new connections reach the primary again; those that were opened during the period stay on the replica");
        }
    }

    /// Queues the command that changes the mode, if one is needed and can run.
    #[inline]
    pub(super) fn follow_read_only(&mut self) {
        let enters = !self.read_only.faults.is_empty();
        let is_needed = if enters { !self.read_only.is_entered } else { self.kernel.fs.may_be_read_only };
        if !is_needed
            || !self.is_running()
            || !self.is_ready()
            || self.read_only.failures >= TRIES_MAX
            || self.is_changing_mode()
        {
            return;
        }

        let Some(mode) = &self.config.read_only_mode else { return };
        let command =
            Command::new(Task::ReadOnly(enters), if enters { &mode.enter } else { &mode.leave }, TIMEOUT);
        self.add_command(Command { delay: RETRY_PAUSE * self.read_only.failures, ..command });
        self.kernel.fs.may_be_read_only = true;
        self.read_only.is_entered = false;
    }

    pub(in crate::stack) fn is_changing_mode(&self) -> bool {
        self.commands.all().any(|command| matches!(command.task, Task::ReadOnly(_)))
    }

    pub(super) fn note_mode_change(&mut self, enters: bool, ending: &Ending, effects: &mut Effects<Self>) {
        if !ending.is_success() {
            self.read_only.failures += 1;

            // The period may be over before the tries are.
            let is_too_late =
                enters && self.read_only.faults.is_empty() && self.read_only.failures > 1 && self.is_ready();
            if self.read_only.failures == TRIES_MAX || is_too_late {
                let ending = Ending { how: ending.failure(), ..Ending::default() };
                self.report(NodeReport::Ended(Task::ReadOnly(enters), ending), effects);
            }
            return;
        }

        self.read_only.failures = 0;
        self.read_only.is_entered = enters;
        self.kernel.fs.may_be_read_only = enters;
        if enters {
            self.read_only.faults.iter().for_each(|fault| effects.feel(*fault));
        }
    }
}
