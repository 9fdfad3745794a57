//! Failover as applications meet it: a dependency that moves to a new address, and replicas that stay down.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, PoisonError};

use firedrill_world::{Fault, HostIx, HostState};

use super::{Simulated, Turn};
use crate::running::drill::agenda::Agenda;
use crate::running::drill::levers::{Levers, Trace};
use crate::running::system::System;

/// The second byte of an address counts the failovers of its host. The two highest values belong to load balancers and clients.
const GENERATIONS: u8 = 250;

impl<S: System> Simulated<'_, S> {
    /// Cuts the power of a host, and boots it from the same disk at a new address.
    pub(super) fn fail_over(&mut self, host: HostIx, agenda: &mut Agenda<Turn>) -> Trace {
        let Some((linux, SocketAddr::V4(old))) = S::linux().zip(self.sim.event().addr(host)) else {
            return Trace::Acted(false);
        };
        let [network, generation, high, low] = old.ip().octets();
        let ip = Ipv4Addr::new(network, generation % GENERATIONS + 1, high, low);
        let new = SocketAddr::from((ip, old.port()));

        Arc::make_mut(&mut self.addresses.lock().unwrap_or_else(PoisonError::into_inner))[host.0] = new;
        for other in (0..self.booted.len()).map(HostIx).filter(|other| *other != host) {
            self.sim.event().change_machine(other, |node| linux.move_host(node, host, ip));
        }
        self.apply(Fault::Start { host, wall_step_us: None, addr: Some(new), lose_disk: false }, agenda)
    }

    /// The replicas that are without power, as far as `may_lose` allows that.
    pub(super) fn lost_members(&self) -> Vec<HostIx> {
        self.settings
            .stack
            .lost_members(|host| self.sim.state(host) == HostState::Down && !self.sim.is_vacant(host))
    }

    pub(super) fn note_lost_members(&mut self) {
        for host in self.lost_members() {
            self.basis.skip(
                "recovery",
                format!("{} stayed down, which `may_lose` allows", self.scenario.name_of(host)),
            );
        }
    }
}
