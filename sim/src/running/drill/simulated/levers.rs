//! What the conductor pulls: time, faults, targets and expectations.

use firedrill_world::{Fault, FaultId, HostIx, HostState, Instant, Rng};

use super::{Simulated, Turn};
use crate::model::record::EventKind;
use crate::model::scenario::{Action, Breakpoint, Fact, Pattern, StepIx, VerbId};
use crate::running::drill::agenda::Agenda;
use crate::running::drill::events::Events;
use crate::running::drill::levers::{Levers, Run, Trace};
use crate::running::drill::nodes::Nodes;
use crate::running::drill::standing::Token;
use crate::running::drill::targets::Hosts;
use crate::running::system::System;

impl<S: System> Levers for Simulated<'_, S> {
    type Event = Pattern;
    type Fact = Fact;
    type Task = Turn;

    fn now(&self) -> Instant {
        self.in_drill(self.sim.now())
    }

    fn run_until(&mut self, until: Instant) {
        let until = self.calls.advance(self.now()).map_or(until, |from| from.min(until));
        self.hold.pass_time(self.now());
        if !self.hold.is_reached {
            let now = self.now();
            if let Some(inspector) = &mut self.hold.inspector {
                inspector.repair(now, self.sim.event());
            }

            self.sim
                .run_until(self.origin.after(self.hold.limit(until).since(Instant::ZERO)), &mut self.watch);
            self.hold.pass_time(self.now());
            // A client may have its turn at this very moment, and the node makes its calls at once.
            self.calls.advance(self.now());
        }
    }

    fn look(&mut self, agenda: &mut Agenda<Turn>) -> Run {
        self.goes_on()?;
        while let Some(host) = self.awaited.iter().find(|host| self.sim.machine(**host).is_none()) {
            self.apply(Fault::start(*host), agenda);
            self.goes_on()?;
        }
        let decided = self.stop.decided.filter(|_| !self.is_in_setup());
        let is_decided = decided.is_some_and(|decided| self.events.expectations.are(decided, self.now()));
        if is_decided { Run::Break(()) } else { Run::Continue(()) }
    }

    fn arm(&mut self, step: StepIx) {
        let waits = &self.scenario.steps[step.0];
        let Some(breakpoint) = Breakpoint::of_step(waits) else { return self.events.armed.push(step) };
        self.calls.arm(step, breakpoint.clone(), waits.each_time);
        self.calls.advance(self.now());
    }

    fn waits_alone(&self, step: StepIx) -> bool {
        Breakpoint::of_step(&self.scenario.steps[step.0]).is_some_and(|breakpoint| breakpoint.from.is_some())
    }

    fn take_triggered(&mut self) -> Vec<(StepIx, Instant, HostIx)> {
        std::mem::take(&mut self.events.triggered)
    }

    fn settle(&self, action: &Action, rng: &mut Rng) -> Action {
        // A machine whose program has ended can still lose power. Like a paused one, it is not drawn for `any`.
        let state = |host| {
            if action.does(VerbId::Kill) && self.sim.is_vacant(host) {
                HostState::Paused
            } else {
                self.sim.state(host)
            }
        };
        let states = self.booted.iter().enumerate().map(|(host, booted)| (state(HostIx(host)), *booted));
        let is = |symbol: &str, host| {
            let own = self.words.symbols.iter().find(|(name, _)| *name == symbol);
            own.zip(self.sim.machine(host)).is_some_and(|((_, is), node)| is(node))
                || self.roles.get(symbol).is_some_and(|hosts| hosts.contains(&host))
        };
        Hosts { states: states.collect(), is: &is }.settle_among(
            action,
            &|symbol, host| self.may_take(symbol, action, host),
            rng,
        )
    }

    fn knows_targets(&mut self, action: &Action) -> bool {
        self.find_roles(action)
    }

    fn spares(&self, action: &Action, host: HostIx) -> bool {
        self.scenario.is_stack() && !self.settings.stack.admits(action.verb.id(), host)
    }

    fn only_reveals(&self, action: &Action) -> bool {
        S::linux().is_some()
            && action.is_plain_restart()
            && action.args.named().all(|host| self.sim.machine(host).is_none())
    }

    fn spares_links(&self, action: &Action, host: HostIx) -> bool {
        self.settings.stack.keeps_links(action.verb.id(), host)
    }

    fn fires(
        &mut self,
        step: StepIx,
        action: &Action,
        text: &dyn Fn() -> String,
        _agenda: &mut Agenda<Turn>,
    ) {
        self.hold.before(step);
        if self.hold.is_reached {
            return;
        }
        self.settings.lay_over(&action.args);
        self.roles.clear();
        self.await_stopping(step);
        self.reset_restart_backoff();
        self.begin_silence(step);
        if action.verb.id().is_fault() {
            self.first_fault = self.first_fault.or(Some(self.now()));
            self.log_fault(step, action);
        }
        self.events.fired(self.now(), step, action, text);
        self.last_fault = self.now();
    }

    fn ends(&mut self, step: StepIx, text: &dyn Fn() -> String) {
        self.end_silence(Some(step));
        self.fault_log.end(step, self.now());
        self.reset_restart_backoff();
        self.tell(None, EventKind::FaultEnd, text);
    }

    fn apply(&mut self, fault: Fault, _agenda: &mut Agenda<Turn>) -> Trace {
        if self.hold.is_reached {
            return Trace::Acted(false);
        } else if let Fault::Start { host, .. } = fault {
            self.booted[host.0] = true;
            self.fault_log.end_outage(self.scenario.name_of(host), self.now());
            self.note_unstopped(host);
            self.stopping.remove(&host);
            self.awaited.remove(&host);
            self.gave_up.remove(&host);
        } else if let Fault::Stop(host) = fault {
            self.stopping.insert(host);
        }
        if let Fault::Kill(host) | Fault::Start { host, .. } = fault {
            self.note_unfinished_lines(host);
        }
        self.last_fault = self.now();
        self.track_fault(&fault);
        Trace::Fault(self.sim.apply(&fault, &mut self.watch))
    }

    /// Asks nodes something by a verb of the system's own. Whether anybody was there to be asked.
    fn own(&mut self, action: &Action, token: Token, agenda: &mut Agenda<Turn>) -> Vec<Trace> {
        if self.hold.is_reached {
            return Vec::new();
        }
        if action.does(VerbId::Failover) && S::linux().is_some() {
            return action.args.named().map(|host| self.fail_over(host, agenda)).collect();
        }
        if action.verb.id().needs_built_in_client() && S::linux().is_some() {
            return self.act_through_clients(action, token);
        }

        let asked = self.words.requests.iter().find(|(name, _)| *name == action.verb.name);
        let Some((_, request)) = asked else {
            return self.begin_inside(action, action.args.named().collect(), token);
        };
        let args = &action.args;
        let ask = |host| self.sim.request(host, request(args), &mut self.watch).is_some();
        args.named().map(ask).map(Trace::Acted).collect()
    }

    fn end_own(&mut self, token: Token) {
        self.end_inside(token);
    }

    fn carry_out(&mut self, Turn { client, round }: Turn, agenda: &mut Agenda<Turn>) {
        let (now, Some(clients), Some(traffic)) = (self.now(), &self.clients, &mut self.traffic) else {
            return;
        };
        if round != traffic.round() {
            return;
        }
        if let Some((host, op)) = traffic.turn(client, now) {
            let sent = match self.orchestrator.as_mut().filter(|_| self.settings.stack.driver.is_some()) {
                Some(orchestrator) => orchestrator.request(client, host, &op, self.sim.event()),
                None => self.sim.request(host, clients.request(&op), &mut self.watch),
            };
            traffic.asked(client, host, op, now, sent);
        }
        agenda.add(traffic.next_turn(client, now), Turn { client, round });
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.sim.had_effect(fault)
    }

    fn open(&mut self, expect: usize, at: Instant) {
        self.events.expectations.open(expect, at);
        self.weigh();
    }

    fn take_opened(&mut self) -> Vec<(usize, Instant)> {
        self.events.expectations.take_opened()
    }

    fn close(&mut self, expect: usize, at: Instant) {
        (0..self.booted.len()).for_each(|host| self.note_unfinished_lines(HostIx(host)));
        self.events.expectations.close(expect, at);
    }

    fn deadline(&mut self, expect: usize, at: Instant) -> Option<Instant> {
        let Self { events: Events { expectations, .. }, scenario, words, sim, .. } = self;
        expectations.deadline(expect, at, &Nodes { scenario, words, sim })
    }
}
