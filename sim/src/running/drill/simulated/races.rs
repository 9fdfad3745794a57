//! The verbs `race` and `overlap`, which the built-in clients carry out, and the copies of the run in which those clients experiment.
//!
//! Invariant: nothing that happens in a copy reaches the original, except the result that the client returns. No step fires in a copy.

use firedrill_world::HostIx;

use super::{ADVANCE_EVERY, Simulated};
use crate::model::scenario::{Action, Race, VerbId};
use crate::running::drill::levers::{Levers as _, Trace};
use crate::running::drill::standing::Token;
use crate::running::orchestrator::{ClientCall, Forked};
use crate::running::progress;
use crate::running::system::System;

/// What the built-in clients have told the run.
#[derive(Debug, Default)]
pub(super) struct Races {
    /// Whether a step has acted through those clients. Other runs need not ask them after each input.
    is_listening: bool,
    /// Whether the requests of the race that has just ended overlapped.
    has_overlapped: Option<bool>,
    /// In a copy, what the original is waiting for.
    result_of_copy: Option<Vec<u8>>,
}

impl<S: System> Simulated<'_, S> {
    pub(super) fn act_through_clients(&mut self, action: &Action, token: Token) -> Vec<Trace> {
        self.races.is_listening = true;
        if action.does(VerbId::Race) {
            return vec![Trace::Acted(self.play_race(Race::of(action)))];
        }

        let clients: Vec<HostIx> = self.settings.stack.built_in.iter().map(|client| client.host).collect();
        if clients.is_empty() {
            self.basis.miss(action.verb.name, "it needs a section [visit] or [jobs]".to_owned());
        }
        self.begin_inside(action, clients, token)
    }

    /// Returns whether the two requests overlapped. The client tries them in copies, so only a race that fails takes any time.
    fn play_race(&mut self, race: Race) -> bool {
        let Some(orchestrator) = &mut self.orchestrator else { return false };
        if !orchestrator.begin_race(race, self.sim.event()) {
            self.basis
                .miss(VerbId::Race.name(), "it needs a section [visit], whose host has to run".to_owned());
            return false;
        }

        self.run_for_client(|races| races.has_overlapped.take()).unwrap_or(true)
    }

    /// Runs without firing steps until `take` finds a client's result. `None` if the run ends first.
    fn run_for_client<T>(&mut self, take: impl Fn(&mut Races) -> Option<T>) -> Option<T> {
        loop {
            self.run_until(self.now().after(ADVANCE_EVERY));
            let run = self.goes_on();

            let taken = take(&mut self.races);
            if taken.is_some() || run.is_break() {
                return taken;
            }
        }
    }

    pub(super) fn serve_client_calls(&mut self) {
        if !self.races.is_listening {
            return;
        }

        while let Some(orchestrator) = &mut self.orchestrator
            && let Some(call) = orchestrator.next_client_call(self.sim.event())
        {
            match call {
                ClientCall::Fork => self.fork(),
                ClientCall::ExitCopy(result) => self.races.result_of_copy = Some(result),
                ClientCall::EndRace { has_overlapped } => {
                    self.races.has_overlapped = Some(has_overlapped);
                    self.hear_orchestrator();
                }
            }
        }
    }

    fn fork(&mut self) {
        let linux = S::linux().expect("only programs have built-in clients");

        let result = linux.in_a_copy(&mut || {
            // `look` waits for a moment of the original run. Its state is leaked here, so that the copy does not write its files.
            std::mem::forget(std::mem::take(&mut self.hold));
            progress::set_stage(None);

            self.answer_fork(Forked::Copy);
            self.run_for_client(|races| races.result_of_copy.take()).unwrap_or_default()
        });
        self.answer_fork(Forked::Original(result));
    }

    fn answer_fork(&mut self, forked: Forked) {
        let orchestrator = self.orchestrator.as_mut().expect("it has asked for the fork");
        orchestrator.answer_fork(forked, self.sim.event());
    }
}
