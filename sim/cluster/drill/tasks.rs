//! What this cluster has on its agenda besides the steps of a drill.

use firedrill::drill::{Agenda, Place, Task};
use firedrill_core::time::Instant;

use crate::engine::clocks;
use crate::scenario::model::HostIx;

/// Something that is due at a moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Due {
    /// A host boots that had to wait for its wall clock.
    Boot(HostIx),
    /// A workload has its turn.
    Tick(usize),
    /// A workload has an extra turn.
    Burst(usize),
    /// A node is handed the list of those that write scopes.
    List(HostIx),
    /// Clients are handed that list.
    ListForClients,
    /// A node looks up its seeds.
    LookUp(HostIx),
    /// A client of a workload asks again.
    Client(usize, u64),
}

impl Task for Due {
    fn place(&self) -> Place {
        match *self {
            Self::Boot(host) => Place::BeforeSteps(0, host.0),
            Self::Tick(workload) | Self::Burst(workload) => Place::AfterSteps(0, workload),
            Self::List(host) => Place::AfterSteps(1, host.0),
            Self::ListForClients => Place::AfterSteps(2, 0),
            Self::LookUp(host) => Place::AfterSteps(4, host.0),
            Self::Client(workload, _) => Place::AfterSteps(3, workload),
        }
    }
}

/// Puts a task on the agenda.
pub(super) fn add(agenda: &mut Agenda<Due>, at: Instant, task: Due) {
    agenda.add(clocks::world_instant(at), task);
}
