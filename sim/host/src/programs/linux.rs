//! The simulated kernel, as the testbed reaches it.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use firedrill::file::{Problems, Table};
use firedrill::inspect::{Inspector, Look};
use firedrill::orchestrator::{NodeReport, Orchestrator};
use firedrill::record::{EventKind, NoteKind};
use firedrill::scenario::stack::Stack;
use firedrill::scenario::{Action, DrillSpec};
use firedrill::stop::SharedFlag;
use firedrill::system::{CallWatch, Linux};
use firedrill_world::{FaultId, HostIx};

use crate::inspect::Inspection;
use crate::platform::alone::{SharedPage, in_a_copy};
use crate::stack::config::Config;
use crate::stack::host::Instruction;
use crate::stack::host::{Host, Seen};
use crate::stack::orchestrator::Orchestration;

pub(super) struct SimulatedKernel;

impl Linux<Host, Config> for SimulatedKernel {
    fn configure(
        &self,
        table: &Table,
        host: HostIx,
        stack: &Stack,
        problems: &mut Problems,
    ) -> Option<Config> {
        Config::read(table, host, stack, problems)
    }

    fn credentials_of(&self, stack: &Stack) -> Vec<String> {
        crate::workloads::credentials_of(stack)
    }

    fn has_image(&self, hash: &str) -> bool {
        crate::stack::image::cache::is_cached(hash)
    }

    fn orchestrator(&self, scenario: &DrillSpec) -> Box<dyn Orchestrator<Host>> {
        Box::new(Orchestration::new(scenario))
    }

    fn inspector(&self, scenario: &DrillSpec, look: &Look) -> Result<Box<dyn Inspector<Host>>, String> {
        Ok(Box::new(Inspection::new(scenario, look)?))
    }

    fn in_a_copy(&self, work: &mut dyn FnMut() -> Vec<u8>) -> Vec<u8> {
        in_a_copy(work)
    }

    fn shared_flag(&self) -> Option<SharedFlag> {
        Some(Arc::new(SharedPage::new()?))
    }

    fn first_differing_call(&self, play: &dyn Fn()) -> Option<[String; 2]> {
        crate::syscall::compare::first_differing_call(play)
    }

    fn watch_calls(&self, host: &mut Host, watch: CallWatch) {
        host.watch_calls(watch);
    }

    fn inject_fault(&self, host: &mut Host, fault: FaultId, action: Option<&Action>) {
        host.suffer(fault, action);
    }

    fn resume(&self, host: &mut Host, paused_for: Duration) {
        host.kernel().note_pause(paused_for);
    }

    fn move_host(&self, node: &mut Host, host: HostIx, to: Ipv4Addr) {
        node.instruct(Instruction::Moved(host, to));
    }

    fn kind_of(&self, seen: &Seen) -> EventKind {
        match seen {
            Seen::Line(_) => EventKind::Output,
            Seen::End(end, _) => EventKind::Exit(end.code()),
            Seen::Forgets(_) => EventKind::Kernel(NoteKind::Storage),
            Seen::Unsupported(_) => EventKind::Kernel(NoteKind::Refused),
        }
    }

    fn reports<'n>(&self, host: &'n Host) -> &'n [(usize, NodeReport)] {
        &host.reports
    }

    fn unfinished_lines(&self, host: &Host) -> Vec<String> {
        host.unfinished_lines()
    }

    fn hanging_handlers(&self, host: &Host) -> Vec<String> {
        host.hanging_handlers()
    }

    fn unobserved(&self, host: &Host, fact: &str) -> Option<&'static str> {
        host.unobserved(fact)
    }
}
