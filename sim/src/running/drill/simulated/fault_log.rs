//! The faults of a drill with their hosts and times, which the checks of a stack can read.

use firedrill_world::Instant;

use super::Simulated;
use crate::model::scenario::{Action, StepIx, VerbId};
use crate::running::drill::levers::Levers as _;
use crate::running::orchestrator::InjectedFault;
use crate::running::system::System;

#[derive(Debug, Default)]
pub(super) struct FaultLog(Vec<Logged>);

#[derive(Debug)]
struct Logged {
    step: StepIx,
    fault: InjectedFault,
    is_over: bool,
}

impl FaultLog {
    fn close(&mut self, now: Instant, is_meant: impl Fn(&Logged) -> bool) {
        for logged in self.0.iter_mut().filter(|logged| !logged.is_over && is_meant(logged)) {
            logged.fault.until = now;
            logged.is_over = true;
        }
    }

    pub(super) fn end(&mut self, step: StepIx, now: Instant) {
        self.close(now, |logged| logged.step == step);
    }

    pub(super) fn end_outage(&mut self, host: &str, now: Instant) {
        self.close(now, |Logged { fault, .. }| {
            VerbId::of(fault.verb).takes_down() && fault.hosts.iter().any(|name| name == host)
        });
    }
}

impl<S: System> Simulated<'_, S> {
    pub(super) fn log_fault(&mut self, step: StepIx, action: &Action) {
        if self.settings.stack.checks.is_empty() {
            return;
        }
        self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.begin_faults());

        // A restart is a repair for a host that is down, and cuts the power of any other.
        let is_restart = action.does(VerbId::Restart);
        let struck = action.args.named().filter(|host| !is_restart || self.sim.machine(*host).is_some());
        let hosts: Vec<String> = struck.map(|host| self.scenario.name_of(host).to_owned()).collect();
        if is_restart && hosts.is_empty() {
            return;
        }

        let verb = if is_restart { VerbId::Kill.name() } else { action.verb.name };
        let is_over = !action.verb.lasts() && !VerbId::of(verb).takes_down();
        let fault = InjectedFault { verb, hosts, at: self.now(), until: self.now() };
        self.fault_log.0.push(Logged { step, fault, is_over });
    }

    /// A fault that no step has ended by its `for` is taken to last until `drill_end`.
    pub(in crate::running::drill) fn hand_over_faults(&mut self, drill_end: Instant) {
        self.fault_log.close(drill_end, |_| true);

        let faults = self.fault_log.0.iter().map(|logged| logged.fault.clone()).collect();
        if let Some(orchestrator) = &mut self.orchestrator {
            orchestrator.note_faults(faults);
        }
    }
}
