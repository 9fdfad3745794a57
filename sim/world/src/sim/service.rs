//! Requests travel to the [`Service`] that the hosts use, and responses back.
//!
//! Absent: what the service does, and what goes wrong on the way; that is the service's own model.

use firedrill_machine::HostIx;

use super::Sim;
use super::under_way::{Answer, Asked};
use crate::machine::Trigger;
use crate::observer::{Flow, Observer};
use crate::queue::What;
use crate::service::{Service, Uses};

impl<M: Uses<S>, S: Service> Sim<M, S> {
    /// Gives the hosts a service to use.
    pub fn serve(&mut self, service: S) {
        self.service = Some(service);
    }

    /// The service that the hosts use.
    pub const fn service(&self) -> Option<&S> {
        self.service.as_ref()
    }

    /// The service that the hosts use, for a fault or somebody beside it.
    pub const fn service_mut(&mut self) -> Option<&mut S> {
        self.service.as_mut()
    }

    /// Sends what the last call asked.
    pub(super) fn ask_service(&mut self, host: u32) {
        let Some(service) = &mut self.service else { return };
        let slot = &self.hosts[host as usize];
        let Some(machine) = &slot.running else { return };
        for (id, request) in machine.asked() {
            let (at, ticket) = service.departs(self.now, HostIx(host as usize));
            let asked = Asked { boot: slot.boot, id: *id, request: request.clone(), ticket };
            self.queue.push(at, host, What::Asked(self.asked.insert(asked)));
        }
    }

    /// A request reaches the service, whatever became of its host.
    pub(super) fn asked(&mut self, host: u32, slot: u32, observer: &mut impl Observer<M, S>) -> Flow {
        let Some(Asked { boot, id, request, ticket }) = self.asked.take(slot) else {
            return Flow::Continue;
        };
        let Some(service) = &mut self.service else { return Flow::Continue };
        let asker = HostIx(host as usize);
        let faults = &mut self.faults;
        let arrival = service.arrives(self.now, asker, &request, ticket, &mut |fault| faults.mark(fault));
        self.stats.events += 1;
        let flow = match &arrival.done {
            Some(done) => observer.served(self.now, asker, &request, done, service),
            None => Flow::Continue,
        };
        if let Some((at, response)) = arrival.heard {
            let slot = self.answers.insert(Answer { boot, id, response, ticket, at });
            self.queue.push(at, host, What::Answered(slot));
        }
        if let Some((at, ticket)) = arrival.again {
            let slot = self.asked.insert(Asked { boot, id, request, ticket });
            self.queue.push(at, host, What::Asked(slot));
        }
        flow
    }

    /// A response reaches the boot that asked, if that still runs.
    pub(super) fn answered(&mut self, host: u32, slot: u32, observer: &mut impl Observer<M, S>) -> Flow {
        let Some(Answer { boot, id, response, ticket, at }) = self.answers.take(slot) else {
            return Flow::Continue;
        };
        let slot = &self.hosts[host as usize];
        let asker_runs = slot.boot == boot && slot.running.is_some();
        let Some(service) = self.service.as_ref().filter(|_| asker_runs) else { return Flow::Continue };
        let faults = &mut self.faults;
        let response = service.returns(ticket, at, response, &mut |fault| faults.mark(fault));
        self.call(host, Trigger::Answered(id), observer, |machine, now, effects| {
            machine.answered(now, id, response, effects);
        })
    }
}
