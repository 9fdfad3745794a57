//! A host whose program is a built-in client.

use firedrill::orchestrator::NodeReport;
use firedrill_world::{Effects, Instant};

use super::supervisor::Life;
use super::{Host, Seen};
use crate::interleaving::Interleaving;
use crate::kernel::End;
use crate::stack::agent::Agent;
use crate::workloads::io::{Io, Stage};

impl Host {
    /// The orchestrator reaches the client through its mailbox.
    pub(in crate::stack) fn built_in(&self) -> Option<&Io> {
        self.agent.as_ref().map(|agent| &agent.io)
    }

    /// Whether it has a built-in client that has yet to end its part of the set-up.
    pub(in crate::stack) fn is_preparing(&self) -> bool {
        self.built_in().is_some_and(|io| io.mailbox().stage == Stage::Preparing)
    }

    /// The ports at which other hosts can connect, in ascending order.
    pub(in crate::stack) fn public_ports(&self) -> Vec<u16> {
        self.kernel.net.public_ports()
    }

    /// Lets its kernel report to the client of a race.
    pub(in crate::stack) fn join_race(&mut self, interleaving: Interleaving) {
        self.kernel.holds.interleaving = Some(interleaving);
    }

    /// Takes the place of the start of a program.
    pub(super) fn start_agent(&mut self) {
        let now = self.kernel.clock.now();
        self.built_in().iter().for_each(|io| io.mailbox().drill_began = Some(now));
    }

    /// Lets the client end as soon as it is started.
    pub(in crate::stack) fn abandon_agent(&mut self) {
        self.agent.iter_mut().for_each(Agent::abandon);
    }

    pub(super) fn advance_agent(&mut self, now: Instant, effects: &mut Effects<Self>) {
        let is_in_setup_command = self.unfinished().is_some() && self.supervisor.life == Life::Unstarted;
        if !self.supervisor.may_prepare || is_in_setup_command {
            return;
        }
        let Some(agent) = &mut self.agent else { return };

        let was_working = agent.io.mailbox().stage == Stage::Working;
        let commands = agent.advance(&mut self.kernel, now);
        let stage = agent.io.mailbox().stage;
        let lines = std::mem::take(&mut agent.io.mailbox().lines);

        lines.into_iter().for_each(|line| effects.event(Seen::Line(line)));
        commands.into_iter().for_each(|command| self.add_command(command));

        if stage == Stage::Working && !was_working {
            self.report(NodeReport::Started, effects);
        } else if stage == Stage::Finished && self.is_running() {
            self.end_program(End::Exit(0), now, effects);
        }
    }
}
