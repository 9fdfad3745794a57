//! One run: steps turmoil, applies the conductor's faults, and notices what fails.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use firedrill::About;
use firedrill::basis::Basis;
use firedrill::drill::{
    Agenda, Events, Hosts, Levers, Options, Place, Pulse, Run, Task, Token, Trace, Witnesses,
};
use firedrill::outcome::{EntryKind, Violation};
use firedrill::scenario::{Action, DrillSpec, Fact, InvariantRow, NO_PANIC, Pattern, StepIx, Target};
use firedrill::stop::Stop;
use firedrill_world::{Fault, FaultId, HostIx, HostState, Instant, Rng, Seed};
use turmoil::Sim;

use crate::driver::EndCheck;
use crate::hosts::Host;
use crate::logs::{self, Heard};
use crate::network::{Network, Pair};
use crate::panics::{self, Panic};
use crate::record::Record;
use crate::words::{END_STATE, ENDS, LOG, STAYS_UP, SUCCEEDS};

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
    network: Network,
    pub(crate) record: Record,
    pub(crate) events: Events<'s>,
    /// How long the setup has run the simulation. The drill's time begins there.
    before: Duration,
    pub(crate) now: Instant,
    pub(crate) culprit: Option<HostIx>,
    /// The links that have dropped or held a packet.
    pub(crate) stopped_links: BTreeSet<Pair>,
    pulse: Pulse,
    stop: &'s Stop,
    pub(crate) is_stopped: bool,
}

impl<'s> Cluster<'s> {
    pub(crate) fn new(
        scenario: &'s DrillSpec,
        options: Options,
        (sim, hosts): (Sim<'static>, &'s [Host]),
        (network, record): (Network, Record),
        stop: &'s Stop,
    ) -> Self {
        Self {
            scenario,
            before: sim.elapsed(),
            sim,
            hosts,
            lives: vec![Life::Ended; hosts.len()],
            network,
            record,
            events: Events::new(scenario, options.story),
            pulse: Pulse::new(&scenario.name, options.seed.unwrap_or(scenario.seed)),
            now: Instant::ZERO,
            culprit: None,
            stopped_links: BTreeSet::new(),
            stop,
            is_stopped: false,
        }
    }

    pub(crate) fn boot_all(&mut self) {
        for host in (0..self.hosts.len()).map(HostIx) {
            if self.sim.is_host_running(self.hosts[host.0].ip) {
                self.change(host, Life::Runs);
            }
        }
    }

    fn change(&mut self, host: HostIx, life: Life) {
        self.lives[host.0] = life;
        let what = match life {
            Life::Runs => "boots",
            Life::Crashed => "crashes",
            Life::Ended => "ends",
        };
        self.record.stats.events += 1;
        self.record.event(self.now, host, life as u64, &[], || format!("{} {what}", self.hosts[host.0].name));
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
        self.events.violation.is_some() || self.those(true, Life::Runs).next().is_none()
    }

    /// One tick. Returns whether the conductor may have something to do.
    fn tick(&mut self) -> bool {
        self.pulse.beat(self.now);
        let stepped = panics::caught(|| self.sim.step());
        let mut has_news = self.take_heard();
        let (began, now) = (self.now, Instant::ZERO.after(self.sim.elapsed() - self.before));
        match stepped {
            Err(panic) => self.panicked(&panic),
            Ok(Err(error)) => self.failed(&*error),
            Ok(Ok(_)) => {
                self.network.after_tick(&mut self.sim, (began, now), &mut self.record);
                for host in (0..self.hosts.len()).map(HostIx) {
                    if self.lives[host.0] == Life::Runs && !self.sim.is_host_running(self.hosts[host.0].ip) {
                        self.change(host, Life::Ended);
                        has_news = true;
                    }
                }
                self.now = now;
            }
        }
        has_news || self.events.violation.is_some()
    }

    /// Returns whether a host has logged something.
    fn take_heard(&mut self) -> bool {
        let mut has_logged = false;
        for heard in logs::take() {
            match heard {
                Heard::Line { host, text, is_detail: true, .. } => {
                    let text = || text.escape_debug().to_string();
                    self.events.tell(self.now, Some(HostIx(host)), EntryKind::Event, text);
                }
                Heard::Line { host, text, line, is_detail: false } => {
                    let label = || format!("{} logs {text:?}", self.hosts[host].name);
                    self.record.event(self.now, HostIx(host), u64::from(line) << 8, text.as_bytes(), label);
                    self.events.reported(self.now, LOG.name, HostIx(host), &About::Line(text));
                    has_logged = true;
                }
                Heard::Unread => drop(self.events.kinds.insert(LOG.name)),
                Heard::Stopped { from, to, is_dropped } => {
                    self.stopped_links.insert((from.min(to), from.max(to)));
                    if is_dropped {
                        self.network.dropped(self.now, (from, to), &mut self.record);
                    }
                }
            }
        }
        has_logged
    }

    fn panicked(&mut self, Panic { place, message, host }: &Panic) {
        self.broke(NO_PANIC, host.map(HostIx), &format!("panics at {place}: {message}"));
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

    /// Runs code of one host outside of a tick: what drops its tasks, or the closure that starts it.
    fn on_host(&mut self, host: HostIx, act: impl FnOnce(&mut Sim<'static>)) {
        logs::set_host(Some(host.0));
        let acted = panics::caught(|| act(&mut self.sim));
        self.take_heard();
        acted.unwrap_or_else(|panic| self.panicked(&panic));
    }

    /// Faults are over. Returns when that is.
    pub(crate) fn end_drill(&mut self) -> Instant {
        self.events.expectations.end_drill(self.now, &NoFacts);
        self.events.tell(self.now, None, EntryKind::Phase, || {
            "the drill is over: faults end, and clients have to end".to_owned()
        });
        self.now
    }

    /// The run is over: makes the last checks, and says what the verdict rests on.
    pub(crate) fn finish(&mut self, check: EndCheck) -> Basis {
        let mut basis = Basis::default();
        basis.checked.extend([NO_PANIC, STAYS_UP, SUCCEEDS].map(|rule| rule.name.into()));
        if self.events.violation.is_some() {
            return basis;
        }
        let (waits, down) = (self.those(true, Life::Runs).next(), self.those(false, Life::Crashed).next());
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
            if let Err(panic) = panics::caught(|| check.into_iter().for_each(|check| check())) {
                self.broke(END_STATE, None, &format!("panics at {}: {}", panic.place, panic.message));
            }
        }
        if self.events.violation.is_none() {
            self.events.expectations.end_drill(self.now, &NoFacts);
            self.events.expectations.end_run(self.now, &NoFacts);
            self.events.tell_decisions(self.now);
        }
        basis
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
        self.events.armed.push(step);
    }

    fn take_triggered(&mut self) -> Vec<(StepIx, Instant, HostIx)> {
        std::mem::take(&mut self.events.triggered)
    }

    fn settle(&self, action: &Action, rng: &mut Rng) -> Action {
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

    fn fires(&mut self, _: StepIx, _: &Action, text: &dyn Fn() -> String, _: &mut Agenda<NoTask>) {
        self.events.tell(self.now, None, EntryKind::Fault, text);
    }

    fn ends(&mut self, _: StepIx, text: &dyn Fn() -> String) {
        self.events.tell(self.now, None, EntryKind::Fault, text);
    }

    fn apply(&mut self, fault: Fault, _: &mut Agenda<NoTask>) -> Trace {
        let (Fault::Kill(host) | Fault::Start { host, .. }) = fault else {
            return Trace::Fault(self.network.apply(&mut self.sim, &fault));
        };
        let ip = self.hosts[host.0].ip;
        if self.lives[host.0] == Life::Runs {
            self.on_host(host, |sim| sim.crash(ip));
            self.change(host, Life::Crashed);
        }
        if matches!(fault, Fault::Start { .. }) {
            self.change(host, Life::Runs);
            self.on_host(host, |sim| sim.bounce(ip));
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
        self.network.reseed(rng);
    }

    fn carry_out(&mut self, task: NoTask, _: &mut Agenda<NoTask>) {
        match task {}
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.network.faults.had_effect(fault)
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
