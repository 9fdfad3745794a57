//! Applies the conductor's faults to a run.

use firedrill::drill::{Agenda, Hosts, Levers, Place, Run, Task, Token, Trace};
use firedrill::record::EventKind;
use firedrill::scenario::{Action, Fact, NO_PANIC, Pattern, StepIx, Target, VerbId};
use firedrill_world::{Fault, FaultId, HostIx, HostState, Instant, Rng, Seed};

use super::{Cluster, Life, NoFacts};
use crate::hosts::Host;
use crate::io::disk::Outage;
use crate::link::Scan;
use crate::logs::{self, Heard};
use crate::words::POWER_LOSS;
use crate::{clock, panics, teardown};

/// After so many ticks, the run looks whether it is asked to stop.
const TICKS_AT_ONCE: usize = 4_096;

impl Cluster<'_> {
    pub(super) fn crash(&mut self, host: HostIx, is_power_loss: bool) {
        let Host { ip, name, .. } = &self.hosts[host.0];
        self.network.before_crash(&self.sim, host, is_power_loss);
        logs::set_host(Some(host.0));

        // No real crash runs a destructor, so one that fails is no evidence against the system.
        let enter_disk = self.enter_disk.clone().filter(|_| is_power_loss);
        let drop_tasks = || {
            // turmoil leaves the tasks of a host whose main future has failed.
            if !self.sim.is_host_running(*ip) {
                self.sim.bounce(*ip);
            }
            self.sim.crash(*ip);
        };
        let crash = || panics::guarded(|| teardown::without_disk(enter_disk, drop_tasks));
        let destroy = || panics::tolerating(vec![String::new()], || teardown::dropping(crash));
        let (crashed, mut places) = self.inside.io.crash(host, destroy);
        self.inside.suspensions.forget(host);
        places.sort();
        for place in places.into_iter().filter(|_| !is_power_loss) {
            self.basis.warn(NO_PANIC.name, format!("a destructor panics at {place} when {name} is crashed"));
        }
        if let Err(failure) = crashed {
            self.basis
                .miss("kill", format!("{name} cannot be crashed, since a destructor {}", failure.describe()));
            self.is_abandoned = true;
            return;
        }

        // Destructors run in an order that does not repeat.
        let mut heard = logs::take();
        heard.retain(|heard| !is_power_loss && !matches!(heard, Heard::Stopped { .. } | Heard::Crashed(_)));
        heard.sort();
        self.take_heard(heard);

        self.network.scan(&mut self.sim, Scan::BetweenTicks, self.now);
        self.change(host, Life::Crashed);
        self.lose_unsynced(host, self.inside.outage(is_power_loss));
    }

    pub(super) fn start(&mut self, host: HostIx) {
        // A host that has ended by itself still has its tasks.
        if self.lives[host.0] == Life::Ended {
            self.network.before_crash(&self.sim, host, false);
        }
        self.change(host, Life::Runs);
        logs::set_host(Some(host.0));

        let started = teardown::dropping(|| panics::guarded(|| self.sim.bounce(self.hosts[host.0].ip)));
        self.take_heard(logs::take());
        self.network.scan(&mut self.sim, Scan::BetweenTicks, self.now);
        started.unwrap_or_else(|failure| self.panicked(&failure));
    }

    /// Asks the test who has the roles that an action names.
    fn find_holders(&mut self, action: &Action) {
        let running: Vec<HostIx> = self.those(false, Life::Runs).collect();
        let spares = action.verb.id().harms_host();
        self.holders.clear();

        for index in 0..self.context.roles.len() {
            let role = &mut self.context.roles[index];
            if action.args.targets().all(|target| target.symbol() != Some(role.name)) {
                continue;
            }

            let mut holders = running.clone();
            let asked =
                panics::guarded(|| holders.retain(|host| (role.call)(&self.hosts[host.0].in_turmoil)));
            if holders.is_empty() {
                self.basis.miss_role(role.name);
            }

            holders.retain(|host| !spares || !self.spared.contains(&self.hosts[host.0].name));
            self.holders.push((role.name, holders));
            asked.unwrap_or_else(|failure| self.panicked(&failure));
        }
    }
}

/// Nothing is due but steps.
#[derive(Debug, Clone, Copy)]
pub(crate) enum NoTask {}

impl Task for NoTask {
    fn place(&self) -> Place {
        match *self {}
    }
}

impl Levers for Cluster<'_> {
    type Event = Pattern;
    type Fact = Fact;
    type Task = NoTask;

    fn now(&self) -> Instant {
        self.now
    }

    fn run_until(&mut self, until: Instant) {
        for _ in 0..TICKS_AT_ONCE {
            if self.now >= until || self.tick() {
                return;
            }
        }
    }

    fn look(&mut self, _: &mut Agenda<NoTask>) -> Run {
        self.events.tell_decisions(self.now);
        self.is_stopped = !self.is_over() && self.stop.is_due();
        if self.is_stopped || self.is_over() { Run::Break(()) } else { Run::Continue(()) }
    }

    fn arm(&mut self, step: StepIx) {
        self.events.arm(step);
    }

    fn waits_alone(&self, step: StepIx) -> bool {
        self.events.waits_alone(step)
    }

    fn take_triggered(&mut self) -> Vec<(StepIx, Instant, HostIx)> {
        std::mem::take(&mut self.events.triggered)
    }

    fn knows_targets(&mut self, action: &Action) -> bool {
        self.find_holders(action);
        true
    }

    fn settle(&self, action: &Action, rng: &mut Rng) -> Action {
        // Other symbols leave out the hosts that the step also names. A role must not: `from = ["a", "b"], to = "leader"`.
        let action = &mut action.clone();
        for target in action.args.targets_mut() {
            if let Some((_, hosts)) = self.holders.iter().find(|(role, _)| target.symbol() == Some(role)) {
                *target = Target::Hosts(hosts.clone());
            }
        }

        let acts_on_processes = action.does(VerbId::Kill) || action.does(VerbId::Restart);
        // One that never ran is none that a symbol could mean: so clients are spared, and a host that has ended is not "down".
        let state = |(index, (host, life)): (usize, (&Host, &Life))| match life {
            _ if acts_on_processes && host.is_client => (HostState::Down, false),
            // Its machine is still up, and can lose power.
            Life::Crashed if self.inside.will_restart(HostIx(index)) => (HostState::Up, true),
            Life::Runs => (HostState::Up, true),
            Life::Crashed => (HostState::Down, true),
            Life::Ended => {
                (HostState::Down, action.args.targets().all(|target| matches!(target, Target::Hosts(_))))
            }
        };
        Hosts {
            states: self.hosts.iter().zip(&self.lives).enumerate().map(state).collect(),
            is: &|_, _| false,
        }
        .settle(action, rng)
    }

    fn fires(&mut self, step: StepIx, action: &Action, text: &dyn Fn() -> String, _: &mut Agenda<NoTask>) {
        self.is_power_loss = action.args.truth(POWER_LOSS.name);
        self.events.fired(self.now, step, action, text);
    }

    fn ends(&mut self, _: StepIx, text: &dyn Fn() -> String) {
        self.events.tell(self.now, None, EventKind::FaultEnd, text);
    }

    fn apply(&mut self, fault: Fault, _: &mut Agenda<NoTask>) -> Trace {
        let (Fault::Kill(host) | Fault::Start { host, .. }) = fault else {
            let id = self.network.apply(&mut self.sim, &fault);
            if let Fault::ClockStep { host, by_us } = fault {
                clock::step(host, by_us, id);
            } else if let Fault::ClockRate { host, rate_ppm } = fault {
                clock::set_rate(host, rate_ppm, id);
            } else if let Fault::Disk { host, disk } = fault {
                self.inside.io.set_disk(host, disk, id);
            }
            return Trace::Fault(id);
        };

        self.inside.cancel_restart(host);
        if self.lives[host.0] == Life::Runs {
            self.crash(host, self.is_power_loss);
        } else if self.is_power_loss && matches!(fault, Fault::Kill(_)) {
            self.lose_unsynced(host, Outage::Power);
        }
        if matches!(fault, Fault::Start { .. }) && !self.is_abandoned {
            self.start(host);
        }
        Trace::Acted(true)
    }

    fn own(&mut self, action: &Action, token: Token, _: &mut Agenda<NoTask>) -> Vec<Trace> {
        self.begin_own_fault(action, token)
    }

    fn end_own(&mut self, token: Token) {
        self.inside.end_fault(token);
    }

    /// turmoil's generator cannot be seeded again, but another curve turns its numbers into other latencies.
    fn branch(&mut self, salt: u64) {
        let mut rng = Seed::from_u64(salt).rng();
        let curve =
            u32::try_from(rng.between(2_500, 10_000)).map_or(5.0, |thousandths| f64::from(thousandths) / 1e3);
        self.sim.set_message_latency_curve(curve);
        self.network.shared.rng = rng;
        self.inside.io.branch(salt);
    }

    fn carry_out(&mut self, task: NoTask, _: &mut Agenda<NoTask>) {
        match task {}
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.network.shared.faults.had_effect(fault)
            || clock::had_effect(fault)
            || self.inside.io.had_effect(fault)
    }

    fn open(&mut self, expect: usize, at: Instant) {
        self.events.expectations.open(expect, at);
    }

    fn take_opened(&mut self) -> Vec<(usize, Instant)> {
        self.events.expectations.take_opened()
    }

    fn close(&mut self, expect: usize, at: Instant) {
        self.events.expectations.close(expect, at);
    }

    fn deadline(&mut self, expect: usize, at: Instant) -> Option<Instant> {
        self.events.expectations.deadline(expect, at, &NoFacts)
    }
}
