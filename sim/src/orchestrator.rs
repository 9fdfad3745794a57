//! What acts across the nodes of a drill of programs: it sets a stack up, finds roles, runs checks and reads assertions.
//!
//! This serves the package that plays programs, and may change.

use firedrill_world::{HostIx, Machine, RequestId, Sim};

use crate::clients::{Op, Reply};
use crate::outcome::Violation;
use crate::scenario::stack::Role;

/// The parts of a run, in their order. Only a stack has the first and the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Services start. The time of the drill has not begun.
    Setup,
    /// Clients run, and steps fire.
    Drill,
    /// Faults are over.
    Recovery,
    /// The stack has recovered.
    Checks,
}

/// What bears on the verdict.
#[derive(Debug)]
pub enum Finding {
    /// The run fails, at the present moment.
    Broken(Violation),
    /// A property exists, and may have been evaluated.
    Property {
        /// Its name.
        name: String,
        /// What came of it.
        holds: Option<bool>,
        /// Whether a campaign has to reach it.
        required: bool,
    },
    /// This invariant was checked.
    Checked(&'static str),
    /// It was not, for this reason, which the verdict names.
    Skipped(&'static str, String),
    /// The same, and so the run does not pass.
    Missed(&'static str, String),
    /// The driver has a reply from this host.
    Reply(HostIx, RequestId, Reply),
}

/// One run's orchestrator.
pub trait Orchestrator<M: Machine> {
    /// A phase begins.
    fn enter(&mut self, phase: Phase, sim: &mut Sim<M>);

    /// Moves the phase on. Returns whether nothing is left to wait for.
    fn advance(&mut self, sim: &mut Sim<M>) -> bool;

    /// Hears what nodes have reported. Returns what it has found since the last call.
    fn look(&mut self, events: &[(HostIx, M::Event)], sim: &mut Sim<M>) -> Vec<Finding>;

    /// Who has a role now. `None` until the nodes have answered.
    fn find(&mut self, role: &Role, sim: &mut Sim<M>) -> Option<Vec<HostIx>>;

    /// Hands the driver a client's operation for a host. `None` if one of them is down.
    fn request(&mut self, client: usize, host: HostIx, op: &Op, sim: &mut Sim<M>) -> Option<RequestId>;
}
