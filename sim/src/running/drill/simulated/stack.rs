//! The [orchestrator](crate::running::orchestrator) in a run.
//!
//! The set-up of a stack takes simulated time, and none of the drill's: all that it leaves in an outcome stands at moment zero.

use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use super::Simulated;
use crate::model::record::{BrokenRule, EventKind, Firing};
use crate::model::scenario::stack::{ANY_OF, ASSERTION, FIRST_START, SETUP, Section};
use crate::model::scenario::{Action, LOG, Start, StepIx, Target, VerbId};
use crate::model::text::say::time;
use crate::running::drill::expect::Expectations;
use crate::running::drill::levers::{Levers, Run};
use crate::running::orchestrator::Phase;
use crate::running::system::{About, System};

/// How often the set-up is moved on.
pub(in crate::running::drill) const ADVANCE_EVERY: Duration = Duration::from_millis(100);

impl<S: System> Simulated<'_, S> {
    /// A moment of the simulator as one of the drill.
    pub(super) fn in_drill(&self, at: Instant) -> Instant {
        Instant::from_micros(at.as_micros().saturating_sub(self.origin.as_micros()))
    }

    pub(super) fn is_in_setup(&self) -> bool {
        self.scenario.has_setup() && self.origin == Instant::ZERO
    }

    pub(in crate::running::drill) fn is_stack(&self) -> bool {
        self.scenario.is_stack()
    }

    pub(in crate::running::drill) fn enter(&mut self, phase: Phase) {
        self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.enter(phase, self.sim.event()));
    }

    /// Zero if the stack has no such time, or has used it up.
    pub(in crate::running::drill) fn slow_recovery_limit(&self) -> Duration {
        if self.resumption.is_stuck {
            return Duration::ZERO;
        }
        self.scenario.slow_recovery_limit().unwrap_or_default()
    }

    /// Slows down clients, probes and restarts, so that a long wait costs little real time.
    pub(in crate::running::drill) fn back_off(&mut self, pause: Duration) {
        self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.back_off(pause, self.sim.event()));
        self.traffic.iter_mut().for_each(|traffic| traffic.backoff = pause);
    }

    /// Files without `[resumes]` keep their timing.
    pub(super) fn reset_restart_backoff(&mut self) {
        if self.resumes().is_some() {
            self.orchestrator
                .iter_mut()
                .for_each(|orchestrator| orchestrator.reset_restart_backoff(self.sim.event()));
        }
    }

    pub(in crate::running::drill) fn warn_of_slow_recovery(&mut self, waited: Duration) {
        let minutes = waited.as_secs().div_ceil(60);
        self.basis.warn(
            "recovery",
            format!("the stack recovered only after up to {minutes} minutes; to fail on that, set `settle_within` in [liveness]"),
        );
    }

    /// Whether the present phase has nothing left to do.
    pub(in crate::running::drill) fn advance(&mut self) -> bool {
        let is_over =
            self.orchestrator.as_mut().is_none_or(|orchestrator| orchestrator.advance(self.sim.event()));
        self.hear_orchestrator();
        is_over
    }

    pub(super) fn describe_progress(&self) -> String {
        let elapsed = self.now().since(Instant::ZERO);
        let seconds = elapsed.as_secs();

        if self.is_in_setup() {
            let servers =
                self.settings.stack.services.iter().filter(|service| service.section == Section::Service);
            let hosts: Vec<HostIx> = servers.flat_map(|service| service.hosts.clone()).collect();
            let started = hosts.iter().filter(|host| self.tracked[host.0].lives.started.is_some()).count();
            format!("setting up, {started} of {} servers started, {seconds} s simulated", hosts.len())
        } else if elapsed < self.scenario.time_limit {
            format!("{seconds} of {} s simulated", self.scenario.time_limit.as_secs())
        } else {
            format!("recovery and checks, {seconds} s simulated")
        }
    }

    /// The cost of the set-up while that lasts, and then that of the drill. The prices are averages over the examples.
    pub(super) fn nominal_cost(&self) -> Duration {
        // The first calls mostly start interpreters, which compute a lot between them. Very many calls come from a tight loop.
        const FIRST_CALLS: u64 = 50_000;
        const FIRST_CALL_US: u64 = 40;
        const LATER_CALL_US: u64 = 5;
        let (start_us, input_us) = if S::linux().is_some() { (5_000, 20) } else { (100, 5) };

        let calls: u64 = self.tracked.iter().map(|tracked| tracked.work.calls()).sum();
        let calls_us =
            calls.min(FIRST_CALLS) * FIRST_CALL_US + calls.saturating_sub(FIRST_CALLS) * LATER_CALL_US;
        Duration::from_micros(start_us + self.watch.inputs * input_us + calls_us)
    }

    /// Plays the set-up, if there is one.
    pub(in crate::running::drill) fn set_up(&mut self) -> Run {
        if !self.scenario.has_setup() {
            return Run::Continue(());
        }

        self.begin_setup();
        let played = self.play_setup();
        self.end_setup(played)
    }

    pub(in crate::running::drill) fn begin_setup(&mut self) {
        self.calls.keep(false);
        // Its events are no part of the drill.
        self.events.expectations = Expectations::new(&[]);
    }

    /// Names the failure of the set-up, or lets the drill begin.
    pub(in crate::running::drill) fn end_setup(&mut self, played: Run) -> Run {
        if played.is_break() {
            let rule = if self.first_fault.is_some() { FIRST_START } else { SETUP };
            let is_of_setup = |broken: &&mut BrokenRule| broken.oracle != ASSERTION.name;
            if let Some(broken) = self.events.violation.as_mut().filter(is_of_setup) {
                let mut services = self.scenario.stack.iter().flat_map(|stack| &stack.services);
                let has_images = services.any(|service| service.table.get("image").is_some());
                if broken.fact.contains("No such file") && !has_images {
                    broken.fact.push_str("; paths count from the directory in which you call firedrill");
                }
                *broken = BrokenRule {
                    liveness: true,
                    culprit: broken.culprit,
                    detail: std::mem::take(&mut broken.detail),
                    site: broken.site.take(),
                    ..rule.broken(self.sim.now(), std::mem::take(&mut broken.fact))
                };
            }
            return Run::Break(());
        }
        self.hold.inspector.iter_mut().for_each(|inspector| inspector.begin_drill());
        self.setup_cost = self.nominal_cost();
        (self.origin, self.watch.inputs) = (self.sim.now(), 0);
        self.first_fault = self.first_fault.map(|_| Instant::ZERO);
        self.last_fault = Instant::ZERO;
        self.fault_log = super::fault_log::FaultLog::default();
        self.calls.disarm(StepIx(0));
        self.calls.keep(self.options.trace);
        self.sim.take_traffic(self.origin);
        self.requests = super::requests::Requests::default();
        self.exchanges = super::exchanges::Exchanges::new(self.tracked.len());
        for tracked in &mut self.tracked {
            tracked.lives.begin_drill();
            tracked.work = super::work::Work::default();
        }
        self.events.story.iter_mut().for_each(|entry| entry.at_us = 0);
        for changes in self.beliefs.iter_mut().flat_map(|beliefs| beliefs.values_mut()) {
            *changes = Vec::from_iter(changes.pop().map(|(_, belief)| (0, belief)));
        }
        self.events.expectations = Expectations::new(&self.scenario.expects);
        let took = time(self.origin.since(Instant::ZERO));
        self.tell(None, EventKind::Phase, || {
            format!("the set-up took {took} of simulated time; the drill begins")
        });
        self.enter(Phase::Drill);
        Run::Continue(())
    }

    fn play_setup(&mut self) -> Run {
        loop {
            let until = self.now().after(ADVANCE_EVERY);
            while self.now() < until {
                self.run_until(until);
                self.goes_on()?;
            }
            if self.advance() {
                return self.goes_on();
            }
        }
    }

    /// A command that has to succeed, and that never came to its end, has not.
    pub(super) fn miss_commands(&mut self, firings: &[Firing]) {
        if self.orchestrator.is_none()
            || self.events.violation.is_some()
            || self.is_abandoned
            || self.scenario.off.contains_key("command")
        {
            return;
        }
        for Firing { step, .. } in firings.iter().filter(|firing| !firing.acted) {
            let action = &self.scenario.steps[step.0].action;
            if !action.does(VerbId::Run) || action.args.truth("may_fail") {
                continue;
            }

            if let Some(name) = action.procedure() {
                let why = "never came to its end, because the program of its host did; run it on a client";
                self.basis.miss("command", format!("the procedure `{name}` {why}"));
            } else {
                let why = "never came to its end, as its host was down or went down; if that is meant, add may_fail = true";
                self.basis.miss("command", format!("that of step {} {why}", step.0 + 1));
            }
        }
    }

    pub(super) fn await_stopping(&mut self, step: StepIx) {
        let action = &self.scenario.steps[step.0].action;
        if action.does(VerbId::Restart) && action.args.targets().any(|target| *target == Target::DOWN) {
            let leaving: Vec<HostIx> =
                self.stopping.iter().copied().filter(|host| self.role(*host).has_stop_grace).collect();
            self.awaited.extend(leaving);
        }
    }

    /// A restart in the last millisecond is there to let every check run. So it also starts, once, the hosts that a fault brings down
    /// only after it.
    pub(super) fn await_late_exits(&mut self) {
        let last_millisecond = self.scenario.end_of_breakpoints()..self.scenario.time_limit;
        let Some(step) = self.scenario.steps.last() else { return };
        if !step.action.does(VerbId::Restart)
            || !matches!(step.start, Start::At(at) if last_millisecond.contains(&at))
        {
            return;
        }

        let is_for_all = step.action.args.targets().any(|target| *target == Target::DOWN);
        for host in (0..self.booted.len()).map(HostIx).filter(|host| self.booted[host.0]) {
            let is_meant = is_for_all || step.action.args.hosts("target").contains(&host);
            let is_done = self.finished.contains(&host) && self.role(host).ends;
            if is_meant && !is_done {
                self.awaited.insert(host);
            }
        }
    }

    /// Shows expectations what the programs of a host have printed without a line break. Nothing else would, if they never end.
    pub(super) fn note_unfinished_lines(&mut self, host: HostIx) {
        if self.scenario.expects.is_empty() {
            return;
        }

        // No step waits for these: they were printed earlier.
        let armed = std::mem::take(&mut self.events.armed);
        let lines = S::linux().zip(self.sim.machine(host)).map(|(linux, node)| linux.unfinished_lines(node));
        for line in lines.unwrap_or_default() {
            self.events.reported(self.now(), LOG, host, EventKind::Output, &About::Line(line));
        }
        self.events.armed = armed;
    }

    /// Asks for the roles that an action names. Returns whether all are known.
    pub(super) fn find_roles(&mut self, action: &Action) -> bool {
        let mut are_known = true;
        for role in action.args.targets().filter_map(|target| self.settings.stack.role(target.symbol()?)) {
            if !self.roles.contains_key(&role.name) {
                let hosts = self
                    .orchestrator
                    .as_mut()
                    .and_then(|orchestrator| orchestrator.find(role, self.sim.event()));
                are_known &= hosts.is_some();
                self.roles.extend(hosts.map(|hosts| (role.name.clone(), hosts)));
            }
        }
        are_known
    }

    /// Whether a symbol such as `any` may take a host.
    pub(super) fn may_take(&self, symbol: &str, action: &Action, host: HostIx) -> bool {
        match symbol.strip_prefix(ANY_OF).and_then(|name| self.settings.stack.service(name)) {
            Some(service) => service.hosts.contains(&host),
            None => !self.spares(action, host),
        }
    }
}
