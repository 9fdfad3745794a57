//! Faults that live inside nodes. They outlast a boot, and those that find a host down wait for its next one.

use firedrill_world::HostIx;

use super::Simulated;
use super::at_boot::{Inside, inject_fault};
use crate::model::scenario::Action;
use crate::running::drill::levers::{Levers, Trace};
use crate::running::drill::standing::Token;
use crate::running::system::System;

impl<S: System> Simulated<'_, S> {
    pub(super) fn begin_inside(&mut self, action: &Action, hosts: Vec<HostIx>, token: Token) -> Vec<Trace> {
        let begin = |host| {
            let id = self.sim.event().new_fault();
            let is_up =
                self.sim.event().change_machine(host, |node| inject_fault::<S>(node, id, Some(action)));
            if !is_up || action.verb.lasts() {
                self.at_boot.faults().push(Inside { token, host, id, action: action.clone() });
            }
            Trace::Fault(id)
        };
        hosts.into_iter().map(begin).collect()
    }

    pub(super) fn end_inside(&mut self, token: Token) {
        let ends = |fault: &mut Inside| fault.token == token && fault.action.verb.lasts();
        let ended: Vec<Inside> = self.at_boot.faults().extract_if(.., ends).collect();
        for Inside { host, id, .. } in ended {
            self.sim.event().change_machine(host, |node| inject_fault::<S>(node, id, None));
            self.last_fault = self.now();
        }
    }
}
