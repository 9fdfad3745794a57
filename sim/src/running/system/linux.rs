//! What the testbed needs from a system whose nodes are Linux programs. Only `firedrill-host` implements this, and it may change.

use std::net::Ipv4Addr;
use std::time::Duration;

use firedrill_world::{FaultId, HostIx, Machine};

use super::calls::CallWatch;
use crate::model::file::{Problems, Table};
use crate::model::record::EventKind;
use crate::model::scenario::stack::Stack;
use crate::model::scenario::{Action, DrillSpec};
use crate::running::inspect::{Inspector, Look};
use crate::running::orchestrator::{NodeReport, Orchestrator};
use crate::running::stop::SharedFlag;

/// The simulated kernel behind nodes of type `N`, whose configuration is `C`.
pub trait Linux<N: Machine, C> {
    /// Reads the configuration of a host. `stack` is empty unless the file has one.
    fn configure(&self, table: &Table, host: HostIx, stack: &Stack, problems: &mut Problems) -> Option<C>;

    /// The credentials in the recordings that a stack names. A recording that cannot be read has none, and fails `configure`.
    fn credentials_of(&self, stack: &Stack) -> Vec<String>;

    /// Whether a hash of [`files_read`](super::System::files_read) is the digest of an image that can still be opened.
    fn has_image(&self, hash: &str) -> bool;

    /// Creates what acts across the nodes of a run.
    fn orchestrator(&self, scenario: &DrillSpec) -> Box<dyn Orchestrator<N>>;

    /// Creates what follows a run that is looked into.
    ///
    /// # Errors
    ///
    /// Why that is not possible.
    fn inspector(&self, scenario: &DrillSpec, look: &Look) -> Result<Box<dyn Inspector<N>>, String>;

    /// Does some work in a copy of this process, and returns what the work returns.
    fn in_a_copy(&self, work: &mut dyn FnMut() -> Vec<u8>) -> Vec<u8>;

    /// A new flag that such a copy shares with this process.
    fn shared_flag(&self) -> Option<SharedFlag>;

    /// Calls `play` twice, and returns the first system call that differs, as each run made it.
    fn first_differing_call(&self, play: &dyn Fn()) -> Option<[String; 2]>;

    /// Tells a node that has just booted where to report its system calls.
    fn watch_calls(&self, node: &mut N, watch: CallWatch);

    /// Begins a fault inside a node, or ends it if there is no action. The node is woken next.
    fn inject_fault(&self, node: &mut N, fault: FaultId, action: Option<&Action>);

    /// Tells a node for how long, by its own clock, the drill has kept it paused.
    fn resume(&self, node: &mut N, paused_for: Duration);

    /// Tells a node that another host has a new address. The node is woken next.
    fn move_host(&self, node: &mut N, host: HostIx, to: Ipv4Addr);

    /// What an event of a node is in the timeline.
    fn kind_of(&self, event: &N::Event) -> EventKind;

    /// What a node has reported during its last input, each with the number of events before it.
    fn reports<'n>(&self, node: &'n N) -> &'n [(usize, NodeReport)];

    /// What the programs of a node have printed since their last line break.
    fn unfinished_lines(&self, node: &N) -> Vec<String>;

    /// The names of the processes that are inside the handler of a fatal signal.
    fn hanging_handlers(&self, node: &N) -> Vec<String>;

    /// Why a node has nothing to say about a fact. An expectation about a fact that stays so is never checked.
    fn unobserved(&self, node: &N, fact: &str) -> Option<&'static str>;
}
