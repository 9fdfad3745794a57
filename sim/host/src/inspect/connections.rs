//! The half-open connections of all hosts.

use firedrill::inspect::{ConnectionId, HalfOpen};
use firedrill_world::{HostIx, Sim};

use crate::observe::connections::{describe, forgotten_by_peer};
use crate::observe::processes::{command_line, living};
use crate::observe::recording::record;
use crate::stack::host::Host;

/// Every half-open connection on which a process has waited.
pub(super) fn half_open(sim: &mut Sim<Host>) -> Vec<HalfOpen> {
    let found = record(|recording| {
        recording.endpoints.iter().filter_map(|(id, endpoint)| describe(recording, *id, endpoint)).collect()
    });
    let mut found: Vec<HalfOpen> = found.unwrap_or_default();

    // Reading a command line at every wait would be slow, so a process that has ended keeps only its name.
    for connection in &mut found {
        if let Some(kernel) = &mut sim.machine_mut(connection.host).map(Host::kernel)
            && living(kernel).contains(&connection.pid)
        {
            connection.command = command_line(kernel, connection.pid);
        }
    }
    found
}

/// Resets the connections that are half-open by now, as a keepalive probe would, and removes them from the list.
pub(super) fn reset_half_open(pending: &mut Vec<(HostIx, ConnectionId)>, sim: &mut Sim<Host>) {
    let is_half_open = |id| record(|recording| forgotten_by_peer(recording, id)).flatten().is_some();

    for (host, id) in pending.extract_if(.., |(_, id)| is_half_open(*id)) {
        sim.change_machine(host, |node| {
            let net = &mut node.kernel().net;
            if net.connections(None).any(|ends| ends == (id.local, id.peer)) {
                net.break_off((id.local, id.peer), false);
            }
        });
    }
}
