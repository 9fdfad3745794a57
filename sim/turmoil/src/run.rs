//! One run: steps turmoil, applies the conductor's faults, and notices what fails.

use std::fmt::Write as _;
use std::time::Duration;

use firedrill::basis::Basis;
use firedrill::drill::{
    Agenda, Events, Hosts, Levers, Options, Place, Pulse, Run, Task, Token, Trace, Witnesses,
};
use firedrill::outcome::{EntryKind, Violation};
use firedrill::scenario::stack::ASSERTION;
use firedrill::scenario::{Action, DrillSpec, Fact, InvariantRow, NO_PANIC, Pattern, StepIx, Target};
use firedrill::stop::Stop;
use firedrill_world::{Fault, FaultId, HostIx, HostState, Instant, Rng, Seed};
use turmoil::Sim;

use crate::context::Context;
use crate::hosts::Host;
use crate::link::Scan;
use crate::logs::{self, Heard};
use crate::mode::Mode;
use crate::network::Network;
use crate::panics::{self, Failure};
use crate::watch::Death;
use crate::words::{END_STATE, ENDS, LOG, POWER_LOSS, PROGRESS, STAYS_UP, SUCCEEDS};
use crate::{clock, teardown, window};

/// After so many ticks, the run looks whether it is asked to stop.
const TICKS_AT_ONCE: usize = 4_096;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Life {
    Runs,
    Crashed,
    /// Its future is done.
    Ended,
}

/// The simulation of one run.
pub(crate) struct Cluster<'s> {
    pub(crate) scenario: &'s DrillSpec,
    pub(crate) sim: Sim<'static>,
    /// In the order of the scenario.
    pub(crate) hosts: &'s [Host],
    lives: Vec<Life>,
    pub(crate) network: Network,
    pub(crate) context: Context,
    pub(crate) basis: Basis,
    pub(crate) events: Events<'s>,
    /// How long the setup has run the simulation. The drill's time begins there.
    before: Duration,
    pub(crate) now: Instant,
    pub(crate) culprit: Option<HostIx>,
    /// The hosts that keep running, with a right clock, when their role is struck.
    pub(crate) spared: &'s [String],
    /// Who has each role that the firing step names.
    holders: Vec<(&'static str, Vec<HostIx>)>,
    /// Whether the firing step is a power loss.
    is_power_loss: bool,
    /// Such a run is given up once that window may be full too.
    pub(crate) has_wide_window: bool,
    /// A forked run is watched by its parent instead.
    pulse: Option<Pulse>,
    stop: &'s Stop,
    pub(crate) is_stopped: bool,
    /// Whether turmoil could not carry out a fault, and cannot go on.
    is_abandoned: bool,
}

impl<'s> Cluster<'s> {
    pub(crate) fn new(
        scenario: &'s DrillSpec,
        options: Options,
        (sim, hosts): (Sim<'static>, &'s [Host]),
        (network, context): (Network, Context),
        stop: &'s Stop,
    ) -> Self {
        Self {
            scenario,
            before: sim.elapsed(),
            sim,
            hosts,
            lives: vec![Life::Ended; hosts.len()],
            network,
            context,
            basis: Basis::default(),
            events: Events::new(scenario, options.story),
            pulse: (!Mode::current().forks())
                .then(|| Pulse::new(&scenario.name, options.seed.unwrap_or(scenario.seed))),
            now: Instant::ZERO,
            culprit: None,
            spared: &[],
            holders: Vec::new(),
            is_power_loss: false,
            has_wide_window: false,
            stop,
            is_stopped: false,
            is_abandoned: false,
        }
    }

    pub(crate) fn boot_all(&mut self) {
        for host in (0..self.hosts.len()).map(HostIx) {
            if self.sim.is_host_running(self.hosts[host.0].ip) {
                self.change(host, Life::Runs);
            }
        }

        self.take_heard(logs::take());
        self.network.scan(&mut self.sim, Scan::BetweenTicks, self.now);
    }

    fn change(&mut self, host: HostIx, life: Life) {
        self.lives[host.0] = life;
        let what = match life {
            Life::Runs => "boots",
            Life::Crashed => "crashes",
            Life::Ended => "ends",
        };
        let record = &mut self.network.shared.record;
        record.stats.events += 1;
        record.event(self.now, host, life as u64, &[], || format!("{} {what}", self.hosts[host.0].name));
        match life {
            Life::Runs => self.events.booted(self.now, host),
            Life::Crashed | Life::Ended => self.events.ended(self.now, host, life == Life::Ended),
        }
    }

    /// The hosts, or the clients, that have this life.
    fn those(&self, are_clients: bool, life: Life) -> impl Iterator<Item = HostIx> {
        let is = move |host: &usize| self.hosts[*host].is_client == are_clients && self.lives[*host] == life;
        (0..self.hosts.len()).filter(is).map(HostIx)
    }

    fn is_over(&self) -> bool {
        let has_clients = self.hosts.iter().any(|host| host.is_client);
        self.events.violation.is_some()
            || self.is_abandoned
            || has_clients && self.those(true, Life::Runs).next().is_none()
            || self.has_filled_wide_window()
    }

    fn has_filled_wide_window(&self) -> bool {
        self.has_wide_window && self.network.shared.window.may_have_filled(window::WIDE)
    }

    /// One tick. Returns whether the conductor may have something to do.
    fn tick(&mut self) -> bool {
        if let Some(pulse) = &self.pulse {
            pulse.beat(self.now);
        }
        if let Some(history) = &self.context.history {
            history.recorder().advance(self.now);
        }

        let stepped = panics::guarded(|| self.sim.step());
        clock::advance(self.sim.elapsed());
        let mut has_news = self.take_heard(logs::take());
        let (began, now) = (self.now, Instant::ZERO.after(self.sim.elapsed() - self.before));
        match stepped {
            Err(panic) => self.panicked(&panic),
            Ok(Err(error)) => self.failed(&*error),
            Ok(Ok(_)) => {
                self.network.scan(&mut self.sim, Scan::AfterTick(began), now);
                for host in (0..self.hosts.len()).map(HostIx) {
                    if self.lives[host.0] == Life::Runs && !self.sim.is_host_running(self.hosts[host.0].ip) {
                        self.change(host, Life::Ended);
                        has_news = true;
                    }
                }
                self.check_assertions();
                self.now = now;
            }
        }
        has_news || self.events.violation.is_some() || self.has_filled_wide_window()
    }

    /// Calls the invariants and the goals of the test.
    fn check_assertions(&mut self) {
        logs::set_host(None);

        for invariant in &mut self.context.invariants {
            let fact = match panics::guarded(&mut invariant.call) {
                Ok(Ok(())) => continue,
                Ok(Err(error)) => error.to_string(),
                Err(failure) => format!("it {}", failure.describe()),
            };
            let rule = InvariantRow { demands: invariant.name, ..ASSERTION };
            self.basis.note_assertion(invariant.name, Some(false), false);
            return self.events.violated(self.now, rule.broken(self.now, fact));
        }

        for index in (0..self.context.goals.len()).rev() {
            match panics::guarded(&mut self.context.goals[index].call) {
                Ok(false) => {}
                Ok(true) => {
                    self.basis.note_assertion(self.context.goals.remove(index).name, Some(true), true)
                }
                Err(failure) => self.panicked(&failure),
            }
        }
    }

    /// Returns whether a host has logged something.
    fn take_heard(&mut self, heard: Vec<Heard>) -> bool {
        let mut has_logged = false;
        for heard in heard {
            match heard {
                Heard::Line { host, text, is_detail: true, .. } => {
                    let text = || text.escape_debug().to_string();
                    self.events.tell(self.now, Some(HostIx(host)), EntryKind::Event, text);
                }
                Heard::Line { host, text, line, is_detail: false } => {
                    let label = || format!("{} logs {text:?}", self.hosts[host].name);
                    let record = &mut self.network.shared.record;
                    record.event(self.now, HostIx(host), u64::from(line) << 8, text.as_bytes(), label);
                    self.events.logged(self.now, LOG.name, HostIx(host), text);
                    has_logged = true;
                }
                Heard::Unread => drop(self.events.kinds.insert(LOG.name)),
                Heard::Stopped { from, to, is_dropped } => self.network.stopped((from, to), is_dropped),
            }
        }
        has_logged
    }

    fn panicked(&mut self, failure: &Failure) {
        self.broke(rule_of(failure), failure.host().map(HostIx), &failure.describe());
    }

    /// A host or a client has returned an error. turmoil does not say which, but it runs no more.
    fn failed(&mut self, error: &(dyn std::error::Error + 'static)) {
        let has_ended =
            |host: &usize| self.lives[*host] == Life::Runs && !self.sim.is_host_running(self.hosts[*host].ip);
        let host = logs::host().or_else(|| (0..self.hosts.len()).rfind(has_ended));
        let mut what = "fails".to_owned();
        for cause in std::iter::successors(Some(error), |error| error.source()) {
            // Writing to a string never fails.
            let _ = write!(what, ": {cause}");
        }
        let rule = if host.is_some_and(|host| self.hosts[host].is_client) { SUCCEEDS } else { STAYS_UP };
        self.broke(rule, host.map(HostIx), &what);
    }

    fn broke(&mut self, rule: InvariantRow, host: Option<HostIx>, what: &str) {
        if self.events.violation.is_none() {
            let nodes: Vec<String> = host.iter().map(|host| self.hosts[host.0].name.clone()).collect();
            let fact = format!("{} {what}", nodes.first().map_or("the test", String::as_str));
            self.culprit = host;
            self.events.violated(
                self.now,
                Violation { nodes, liveness: rule == ENDS, ..rule.broken(self.now, fact) },
            );
        }
    }

    fn crash(&mut self, host: HostIx) {
        let Host { ip, name, .. } = &self.hosts[host.0];
        let is_power_loss = self.is_power_loss;
        self.network.before_crash(&self.sim, host, is_power_loss);
        logs::set_host(Some(host.0));

        // No real crash runs a destructor, so one that fails is no evidence against the system.
        let mut crash = || self.sim.crash(*ip);
        let crash =
            || panics::guarded(|| if is_power_loss { teardown::without_disk(crash) } else { crash() });
        let (crashed, mut places) = panics::tolerating(vec![String::new()], || teardown::dropping(crash));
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
        heard.retain(|heard| !is_power_loss && !matches!(heard, Heard::Stopped { .. }));
        heard.sort();
        self.take_heard(heard);

        self.network.scan(&mut self.sim, Scan::BetweenTicks, self.now);
        self.change(host, Life::Crashed);
    }

    fn start(&mut self, host: HostIx) {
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
        let spares = ["kill", "restart", "clock_step", "clock_rate"].contains(&action.verb.name);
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

    /// Faults are over. Returns when that is.
    pub(crate) fn end_drill(&mut self) -> Instant {
        self.events.expectations.end_drill(self.now, &NoFacts);
        self.events.tell(self.now, None, EntryKind::Phase, || {
            "the drill is over: faults end, and clients have to end".to_owned()
        });
        self.now
    }

    /// The run is over: makes the last checks, and notes what the verdict rests on.
    pub(crate) fn finish(&mut self) {
        self.basis.checked.extend([NO_PANIC, STAYS_UP, SUCCEEDS].map(|rule| rule.name.into()));
        if let Some(reason) = self.scenario.off.get(NO_PANIC.name) {
            self.basis.checked.retain(|check| check != NO_PANIC.name);
            self.basis.skip(NO_PANIC.name, format!("the file turns it off: {reason}"));
        }

        for invariant in &self.context.invariants {
            self.basis.note_assertion(invariant.name, Some(true), false);
        }
        for goal in &self.context.goals {
            self.basis.note_assertion(goal.name, None, true);
        }

        // A wrong history came before whatever ended the run, and a known failure must not hide it.
        let history = self.context.history.as_ref();
        if let Some(broken) = history.and_then(|it| it.recorder().judge(self.scenario, &mut self.basis)) {
            self.events.violation = None;
            self.culprit = None;
            self.events.violated(self.now, broken);
        }

        if self.events.violation.is_none() && !self.is_abandoned {
            self.check_end();
        }
    }

    fn check_end(&mut self) {
        let check = self.context.end_check.take();
        let waits = self.those(true, Life::Runs).next();
        let down = self.those(false, Life::Crashed).next();

        let basis = &mut self.basis;
        if let Some((client, host)) = waits.zip(down) {
            let (client, host) = (&self.hosts[client.0].name, &self.hosts[host.0].name);
            basis.miss(
                ENDS.name,
                format!("{client} has not ended, but {host} is down; add a step restart = \"down\""),
            );
        } else if waits.is_some() {
            basis.checked.push(ENDS.name.into());
            self.broke(ENDS, waits, "has not ended");
        } else {
            basis.checked.push(ENDS.name.into());
            basis.checked.extend(check.as_ref().map(|_| END_STATE.name.into()));
            logs::set_host(None);
            if let Err(failure) = panics::guarded(|| check.into_iter().for_each(|check| check())) {
                self.broke(END_STATE, None, &failure.describe());
            }
        }
        if self.events.violation.is_none() {
            self.events.expectations.end_drill(self.now, &NoFacts);
            self.events.expectations.end_run(self.now, &NoFacts);
            self.events.tell_decisions(self.now);
        }
    }
}

pub(crate) const fn rule_of(failure: &Failure) -> InvariantRow {
    match failure {
        Failure::Panic(_) => NO_PANIC,
        Failure::Death(Death { status: Some(_), .. }) => STAYS_UP,
        Failure::Death(_) => PROGRESS,
    }
}

/// Hosts of turmoil have events, and no state that a file could ask about.
struct NoFacts;

impl Witnesses<Fact> for NoFacts {
    fn holds(&self, _: &Fact) -> Option<bool> {
        None
    }

    fn testify(&self, _: &Fact) -> Vec<String> {
        Vec::new()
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

        let acts_on_processes = action.is("kill") || action.is("restart");
        // One that never ran is none that a symbol could mean: so clients are spared, and a host that has ended is not "down".
        let state = |(host, life): (&Host, &Life)| match life {
            _ if acts_on_processes && host.is_client => (HostState::Down, false),
            Life::Runs => (HostState::Up, true),
            Life::Crashed => (HostState::Down, true),
            Life::Ended => {
                (HostState::Down, action.args.targets().all(|target| matches!(target, Target::Hosts(_))))
            }
        };
        Hosts { states: self.hosts.iter().zip(&self.lives).map(state).collect(), is: &|_, _| false }
            .settle(action, rng)
    }

    fn fires(&mut self, _: StepIx, action: &Action, text: &dyn Fn() -> String, _: &mut Agenda<NoTask>) {
        self.is_power_loss = action.args.truth(POWER_LOSS.name);
        self.events.tell(self.now, None, EntryKind::Fault, text);
    }

    fn ends(&mut self, _: StepIx, text: &dyn Fn() -> String) {
        self.events.tell(self.now, None, EntryKind::Fault, text);
    }

    fn apply(&mut self, fault: Fault, _: &mut Agenda<NoTask>) -> Trace {
        let (Fault::Kill(host) | Fault::Start { host, .. }) = fault else {
            let id = self.network.apply(&mut self.sim, &fault);
            if let Fault::ClockStep { host, by_us } = fault {
                clock::step(host, by_us, id);
            } else if let Fault::ClockRate { host, rate_ppm } = fault {
                clock::set_rate(host, rate_ppm, id);
            }
            return Trace::Fault(id);
        };

        if self.lives[host.0] == Life::Runs {
            self.crash(host);
        }
        if matches!(fault, Fault::Start { .. }) && !self.is_abandoned {
            self.start(host);
        }
        Trace::Acted(true)
    }

    fn own(&mut self, _: &Action, _: Token, _: &mut Agenda<NoTask>) -> Vec<Trace> {
        Vec::new()
    }

    /// turmoil's generator cannot be seeded again, but another curve turns its numbers into other latencies.
    fn branch(&mut self, salt: u64) {
        let mut rng = Seed::from_u64(salt).rng();
        let curve =
            u32::try_from(rng.between(2_500, 10_000)).map_or(5.0, |thousandths| f64::from(thousandths) / 1e3);
        self.sim.set_message_latency_curve(curve);
        self.network.shared.rng = rng;
    }

    fn carry_out(&mut self, task: NoTask, _: &mut Agenda<NoTask>) {
        match task {}
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.network.shared.faults.had_effect(fault) || clock::had_effect(fault)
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
