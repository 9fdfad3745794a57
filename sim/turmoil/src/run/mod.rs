//! One run: steps turmoil, and notices what fails.

mod inside;
mod levers;

use std::fmt::Write as _;
use std::time::Duration;

use firedrill::drill::{Events, Options, Pulse, Witnesses};
use firedrill::record::basis::Basis;
use firedrill::record::{BrokenRule, Detail, EventKind};
use firedrill::scenario::stack::ASSERTION;
use firedrill::scenario::{DrillSpec, Fact, InvariantRow, NO_PANIC};
use firedrill::stop::Stop;
use firedrill_world::{HostIx, Instant};
use turmoil::Sim;

pub(crate) use self::inside::Inside;
use crate::context::Context;
use crate::hearing::Hearing;
use crate::hosts::Host;
use crate::idle::Ticks;
use crate::io::HostIo;
use crate::io::disk::Outage;
use crate::link::Scan;
use crate::logs::{self, Heard};
use crate::mode::Mode;
use crate::network::Network;
use crate::panics::{self, Failure, Panic};
use crate::watch::Death;
use crate::words::{END_STATE, ENDS, LOG, PROGRESS, STAYS_UP, SUCCEEDS};
use crate::{clock, teardown, window};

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
    pub(crate) inside: Inside,
    pub(crate) basis: Basis,
    pub(crate) events: Events<'s>,
    /// How long the setup has run the simulation. The drill's time begins there.
    before: Duration,
    pub(crate) now: Instant,

    /// The hosts that keep running, with a right clock, when their role is struck.
    pub(crate) spared: &'s [String],
    /// Who has each role that the firing step names.
    holders: Vec<(&'static str, Vec<HostIx>)>,
    /// Whether the firing step is a power loss.
    is_power_loss: bool,
    pub(crate) enter_disk: Option<teardown::EnterDisk>,
    /// Such a run is given up once that window may be full too.
    pub(crate) has_wide_window: bool,
    /// Whether turmoil's fail rate is set to zero before each tick, since a hook of the test may set it at any time.
    pub(crate) removes_fail_rate: bool,
    /// A forked run is watched by its parent instead.
    pulse: Option<Pulse>,
    stop: &'s Stop,
    pub(crate) hearing: Hearing,
    pub(crate) ticks: Ticks,
    pub(crate) is_stopped: bool,
    /// Whether the simulation is in a state that the drill cannot judge.
    pub(crate) is_abandoned: bool,
}

impl<'s> Cluster<'s> {
    pub(crate) fn new(
        scenario: &'s DrillSpec,
        options: Options,
        (sim, hosts): (Sim<'static>, &'s [Host]),
        (network, context, inside): (Network, Context, Inside),
        hearing: Hearing,
        stop: &'s Stop,
    ) -> Self {
        let events = Events::new(scenario, options.story);
        inside.assign_roles(scenario, hosts, events.watch_calls(options.trace));

        Self {
            scenario,
            before: sim.elapsed(),
            sim,
            hosts,
            lives: vec![Life::Ended; hosts.len()],
            network,
            context,
            inside,
            basis: Basis::default(),
            events,
            pulse: (!Mode::current().forks())
                .then(|| Pulse::new(&scenario.name, options.seed.unwrap_or(scenario.seed))),
            now: Instant::ZERO,

            spared: &[],
            holders: Vec::new(),
            is_power_loss: false,
            enter_disk: None,
            has_wide_window: false,
            removes_fail_rate: false,
            stop,
            hearing,
            ticks: Ticks::default(),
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
        let trail = &mut self.network.shared.trail;
        trail.stats.events += 1;
        trail.event(self.now, host, life as u64, &[], || format!("{} {what}", self.hosts[host.0].name));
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

    /// Grows whenever a packet is sent or delivered.
    const fn packets(&self) -> u64 {
        let stats = &self.network.shared.trail.stats;
        stats.events + stats.frames_delivered
    }

    /// One tick. Returns whether the conductor may have something to do.
    fn tick(&mut self) -> bool {
        if let Some(pulse) = &self.pulse {
            pulse.beat(self.now);
        }
        if let Some(history) = &self.context.history {
            history.recorder().advance(self.now);
        }

        crate::isolation::take_turn();
        if self.prepare_hosts() {
            return true;
        }
        self.hearing.watch();
        if self.removes_fail_rate {
            self.network.remove_fail_rate(&mut self.sim);
        }
        let packets_before = self.packets();

        logs::set_host(None);
        let stepped = panics::guarded(|| self.sim.step());
        clock::advance(self.sim.elapsed());
        self.tend_barriers();
        let heard = logs::take();
        let is_silent = heard.is_empty();
        let mut has_news = self.take_heard(heard);
        let began = self.now;
        let now = Instant::ZERO.after(self.sim.elapsed() - self.before);

        // turmoil ends a step early when a host fails. If a fault excuses that, the remaining hosts only miss this tick.
        let gives_up =
            |error| HostIo::current().is_some_and(|host| host.gives_up(|| format!("fails: {error}")));
        match stepped {
            Err(failure) if !self.is_of_ended_host(&failure) => self.panicked(&failure),
            Ok(Err(error)) if !gives_up(error.to_string()) => self.failed(&*error),
            Ok(_) | Err(_) => {
                self.network.scan(&mut self.sim, Scan::AfterTick(began), now);
                self.ticks.count(now.since(began), is_silent && self.packets() == packets_before);

                // The memory of a host that has panicked may be half changed, until it is crashed before the next tick.
                let dying = self.inside.io.ended_hosts();
                self.inside.has_excused |= !dying.is_empty();
                for host in (0..self.hosts.len()).map(HostIx).filter(|host| !dying.contains(host)) {
                    if self.lives[host.0] == Life::Runs && !self.sim.is_host_running(self.hosts[host.0].ip) {
                        self.change(host, Life::Ended);
                        has_news = true;
                    }
                }
                if dying.is_empty() {
                    self.check_assertions();
                }

                self.now = now;
                has_news |= dying.is_empty() && self.call_hooks();
            }
        }
        has_news || self.events.violation.is_some() || self.has_filled_wide_window()
    }

    /// With `--cfg tokio_unstable`, the panic of a task also ends its runtime with a panic, which the hook has then not noted.
    fn is_of_ended_host(&self, failure: &Failure) -> bool {
        let is_unnoted = matches!(failure, Failure::Panic(Panic { host: None, .. }));
        is_unnoted && logs::host().is_some_and(|host| self.inside.io.ended_hosts().contains(&HostIx(host)))
    }

    /// Lets the test act on the simulation. Returns whether it has any hook.
    fn call_hooks(&mut self) -> bool {
        if self.context.hooks.is_empty() {
            return false;
        }

        let elapsed = self.sim.elapsed();
        let call = || self.context.hooks.iter_mut().for_each(|hook| hook(&mut self.sim));
        teardown::dropping(|| panics::guarded(call)).unwrap_or_else(|failure| self.panicked(&failure));
        if self.sim.elapsed() != elapsed || !self.network.has_all_links(&self.sim) {
            let why = "it has stepped the simulation or added a host; add each client in the setup, and let it wait";
            self.basis.miss("after_step", why.to_owned());
            self.is_abandoned = true;
        }

        self.take_heard(logs::take());
        self.network.scan(&mut self.sim, Scan::BetweenTicks, self.now);
        for host in (0..self.hosts.len()).map(HostIx) {
            match (self.lives[host.0], self.sim.is_host_running(self.hosts[host.0].ip)) {
                (Life::Runs, false) => {
                    self.change(host, Life::Crashed);
                    // Bringing it back is up to the test.
                    self.lives[host.0] = Life::Ended;
                }
                (Life::Crashed | Life::Ended, true) => self.change(host, Life::Runs),
                _ => {}
            }
        }
        true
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

    /// Returns whether a host has logged something, or has hit a breakpoint.
    fn take_heard(&mut self, heard: Vec<Heard>) -> bool {
        let mut has_logged = false;
        for heard in heard {
            match heard {
                Heard::Line { host, text, is_detail: true, .. } => {
                    let text = || text.escape_debug().to_string();
                    self.events.tell(self.now, Some(HostIx(host)), EventKind::Debug, text);
                }
                Heard::Line { host, text, line, is_detail: false } => {
                    let label = || format!("{} logs {text:?}", self.hosts[host].name);
                    let trail = &mut self.network.shared.trail;
                    if let Some(line) = line {
                        trail.event(self.now, HostIx(host), u64::from(line) << 8, text.as_bytes(), label);
                    }
                    self.events.logged(self.now, LOG.name, HostIx(host), text);
                    has_logged = true;
                }
                Heard::Unread => drop(self.events.kinds.insert(LOG.name)),
                Heard::Stopped { from, to, is_dropped } => self.network.stopped((from, to), is_dropped),
                Heard::Crashed(ip) => {
                    let host = self.hosts.iter().position(|host| host.ip == ip);
                    host.into_iter().for_each(|host| self.lose_unsynced(HostIx(host), Outage::Total));
                }
            }
        }
        self.events.note_hits(self.now) || has_logged
    }

    fn panicked(&mut self, failure: &Failure) {
        self.broke(rule_of(failure), failure.host().map(HostIx), &failure.describe(), failure.detail());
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
        self.broke(rule, host.map(HostIx), &what, Detail::None);
    }

    fn broke(&mut self, rule: InvariantRow, host: Option<HostIx>, what: &str, detail: Detail) {
        if self.events.violation.is_none() {
            let nodes: Vec<String> = host.iter().map(|host| self.hosts[host.0].name.clone()).collect();
            let fact = format!("{} {what}", nodes.first().map_or("the test", String::as_str));

            self.events.violated(
                self.now,
                BrokenRule {
                    nodes,
                    culprit: host,
                    liveness: rule == ENDS,
                    detail,
                    ..rule.broken(self.now, fact)
                },
            );
        }
    }

    /// Faults are over. Returns when that is.
    pub(crate) fn end_drill(&mut self) -> Instant {
        self.events.expectations.end_drill(self.now, &NoFacts);
        self.events.tell(self.now, None, EventKind::Phase, || {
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

        if !self.before.is_zero() {
            let why = "it steps the simulation, and those steps get no faults and no invariants; `Context::after_step` replaces such a loop";
            self.basis.warn("setup", why.to_owned());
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

            self.events.violated(self.now, broken);
        }

        if self.events.violation.is_none() && !self.is_abandoned {
            self.check_end();
        }
        self.warn_of_held_task();
        self.excuse_poisoned_mutex();
    }

    fn check_end(&mut self) {
        let check = self.context.end_check.take();
        let waits = self.those(true, Life::Runs).next();
        let down = self.those(false, Life::Crashed).find(|host| !self.inside.will_restart(*host));

        let basis = &mut self.basis;
        if let Some((client, host)) = waits.zip(down) {
            let client = &self.hosts[client.0].name;
            let host = &self.hosts[host.0].name;
            basis.miss(
                ENDS.name,
                format!("{client} has not ended, but {host} is down; add a step restart = \"down\""),
            );
        } else if waits.is_some() {
            basis.checked.push(ENDS.name.into());
            self.broke(ENDS, waits, "has not ended", Detail::None);
        } else {
            basis.checked.push(ENDS.name.into());
            basis.checked.extend(check.as_ref().map(|_| END_STATE.name.into()));
            logs::set_host(None);
            if let Err(failure) = panics::guarded(|| check.into_iter().for_each(|check| check())) {
                self.broke(END_STATE, None, &failure.describe(), failure.detail());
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
