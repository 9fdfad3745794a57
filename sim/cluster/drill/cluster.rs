//! Our cluster, as a drill acts on it: the engine, the observers, clients and operators.
//!
//! Spec: src/core/spec/gossip.md, Boots a millisecond apart.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill::drill::{Agenda, Conductor, Hosts, Levers, Run, Token, Trace};
use firedrill_core::config::Config;
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::io::Command;
use firedrill_core::limits::LOOKUP_PAUSE;
use firedrill_core::time::{Instant, micros};
use firedrill_world::{Rng, Seed};

use super::applied::{By, Log};
use super::caller::Caller;
use super::explorer::Explorer;
use super::lease::{Line, names_the_line};
use super::money_state::Money;
use super::observer::Observer;
use super::standing::{Order, Standing};
use super::tasks::{Due, add};
use crate::engine::{Engine, Fault, FaultId, HostState, clocks};
use crate::scenario::hosts::own_list;
use crate::scenario::model::{Action, EventPattern, Fact, HostIx, Scenario, StepIx, Work, one_of};
use crate::scenario::rollout;

/// By when the fate of a frame that was due is certain: turmoil takes a few ticks.
const TRAFFIC_LAG: Duration = Duration::from_millis(100);

/// Two boots of one id are at least this far apart, so that their incarnations (milliseconds of the wall clock)
/// differ.
const BOOTS_APART: Duration = Duration::from_millis(1);

/// One run's cluster.
pub(super) struct Cluster<'e, 's> {
    pub(super) scenario: &'s Scenario,
    pub(super) engine: &'e mut dyn Engine,
    pub(super) observer: Observer<'s>,
    /// Active store faults and operators' commands.
    pub(super) standing: Standing,
    /// How a delayed boot is to happen.
    delayed: BTreeMap<HostIx, Fault>,
    /// When a boot of an id last began.
    last_boot: BTreeMap<NodeId, Instant>,
    booted: Vec<bool>,
    /// The configurations that restarts have changed.
    rolled_out: BTreeMap<HostIx, Config>,
    /// When a node looks up its seeds next.
    lookups: BTreeMap<HostIx, Instant>,
    /// The nodes that the operator has stopped from sealing.
    pub(super) hushed: BTreeSet<HostIx>,
    /// Per workload: whose turn it is.
    turns: Vec<usize>,
    /// When a fault last began or ended, and how many were applied.
    pub(super) last_fault: Instant,
    /// When a client last counted.
    pub(super) last_count: Instant,
    pub(super) applied: usize,
    pub(super) increments: u64,
    /// What the drill has to do with money.
    pub(super) money: Money,
    pub(super) caller: Caller,
    pub(super) explorer: Explorer,
    /// What was applied, where it is asked for.
    pub(super) log: Log,
}

impl<'e, 's> Cluster<'e, 's> {
    pub(super) fn new(
        scenario: &'s Scenario,
        engine: &'e mut dyn Engine,
        seed: &Seed,
        observer: Observer<'s>,
        log: Log,
    ) -> Self {
        Self {
            scenario,
            engine,
            observer,
            standing: Standing::default(),
            delayed: BTreeMap::new(),
            last_boot: BTreeMap::new(),
            booted: vec![false; scenario.hosts.len()],
            rolled_out: BTreeMap::new(),
            lookups: BTreeMap::new(),
            hushed: BTreeSet::new(),
            turns: vec![0; scenario.workloads.len()],
            last_fault: Instant::ZERO,
            last_count: Instant::ZERO,
            applied: 0,
            increments: 0,
            money: Money::new(scenario, seed),
            caller: Caller::new(seed),
            explorer: Explorer::new(scenario, seed),
            log,
        }
    }

    /// The first boots, and the first turn of every workload.
    pub(super) fn begin(&mut self, agenda: &mut Agenda<Due>) {
        for (ix, workload) in self.scenario.workloads.iter().enumerate() {
            add(agenda, Instant::ZERO.after(workload.from), Due::Tick(ix));
        }
        self.fund();
        for host in (0..self.scenario.hosts.len()).map(HostIx) {
            if self.scenario.hosts[host.0].from_start {
                self.boot(host, Fault::start(host), agenda);
            }
        }
    }

    /// The longest push interval of any host.
    pub(super) fn push_longest(&self) -> Duration {
        self.observer.world.facts_so_far().map(|(_, facts)| facts.timing.push).max().unwrap_or_default()
    }

    /// The longest suspicion timeout of any host.
    pub(super) fn suspicion_longest(&self) -> Duration {
        self.observer.world.facts_so_far().map(|(_, facts)| facts.timing.suspicion).max().unwrap_or_default()
    }

    /// Whether a running node's push interval is longer than the suspicion timeout of another.
    pub(super) fn has_rounds_beyond_suspicion(&self) -> bool {
        let running = self.observer.world.hosts().iter().filter(|host| host.running().is_some());
        let timings = running.map(|host| host.facts.timing);
        timings.clone().map(|timing| timing.push).max() > timings.map(|timing| timing.suspicion).min()
    }

    /// Hands the settings of a restart to its hosts.
    fn roll_out(&mut self, action: &Action) {
        let Some(over) = action.args.config("config") else { return };
        for &ix in action.args.hosts("target") {
            let host = &self.scenario.hosts[ix.0];
            let config = self.rolled_out.entry(ix).or_insert_with(|| rollout::unchanged(host));
            // The reader has checked every order of the file. Only `why`, which leaves steps out, can lead to another.
            if let Ok(changed) = rollout::lay_over(host, config, over) {
                self.engine.configure(ix, &changed);
                self.observer.world.configure(ix, &changed);
                *config = changed;
            }
        }
    }

    /// Boots a host, a millisecond after the last boot of its id at the earliest (the "boots a millisecond apart"
    /// rule).
    fn boot(&mut self, host: HostIx, start: Fault, agenda: &mut Agenda<Due>) {
        let now = self.engine.now();
        let id = &self.scenario.hosts[host.0].id;
        let earliest = self.last_boot.get(id).map_or(now, |&last| last.after(BOOTS_APART));
        if earliest > now && !self.scenario.same_millisecond {
            self.delayed.insert(host, start);
            add(agenda, earliest, Due::Boot(host));
            return;
        }
        self.last_boot.insert(id.clone(), now);
        self.booted[host.0] = true;
        // An engine may have booted its hosts when it was made.
        if self.engine.state(host) == HostState::Down {
            self.strike(&start);
        }
        self.observer.expectations.started(host, &*self.engine);
        if own_list(&self.scenario.hosts, host).is_none() {
            self.hand_list(host, agenda);
        }
        self.look_up_seeds(host, agenda);
    }

    /// A node finds its seeds by their names, wherever they are now.
    pub(super) fn look_up_seeds(&mut self, host: HostIx, agenda: &mut Agenda<Due>) {
        let now = self.engine.now();
        // An earlier boot of the host may have a lookup on the agenda, too.
        let is_due = self.lookups.get(&host).is_none_or(|next| *next <= now);
        // A whole node looks them up by itself.
        let is_needed = self.scenario.seeds_by_name && !self.engine.runs_whole_nodes();
        if is_needed && is_due && self.engine.state(host) != HostState::Down {
            let seeds = self.observer.world.host(host).facts.seeds.clone();
            self.engine.command(host, Command::Seeds(seeds), &mut self.observer);
            let next = now.after(LOOKUP_PAUSE);
            self.lookups.insert(host, next);
            add(agenda, next, Due::LookUp(host));
        }
    }

    /// Applies a fault as it is.
    pub(super) fn strike(&mut self, fault: &Fault) -> FaultId {
        self.engine.flush(&mut self.observer);
        let now = self.engine.now();
        self.last_fault = now;
        self.applied += 1;
        self.log.applied(now, fault, self.scenario);
        self.observer.fault_applied(now, fault);
        self.engine.apply(fault, &mut self.observer)
    }

    /// What a workload does at its moment.
    fn tick(&mut self, ix: usize, agenda: &mut Agenda<Due>) {
        let now = self.engine.now();
        let workload = &self.scenario.workloads[ix];
        match &workload.work {
            Work::Increment { counter, counters, by, on } => {
                self.increment(ix, (counter, *counters), *by, on)
            }
            Work::Transfer(_) => self.transfer(ix, agenda),
        }
        let next = now.after(workload.every);
        let until = workload.until.map_or(Instant::FAR_FUTURE, |until| Instant::ZERO.after(until));
        if next <= until {
            add(agenda, next, Due::Tick(ix));
        }
    }

    /// One increment, by the next host in turn that takes it.
    fn increment(&mut self, ix: usize, (name, many): (&CounterName, u16), by: u64, on: &[HostIx]) {
        let now = self.engine.now();
        let hosts = if on.is_empty() { self.scenario.hosts.len() } else { on.len() };
        for _ in 0..hosts {
            let (round, turn) = (self.turns[ix] / hosts, self.turns[ix] % hosts);
            let host = on.get(turn).copied().unwrap_or(HostIx(turn));
            self.turns[ix] = (self.turns[ix] + 1) % (hosts * usize::from(many.max(1)));
            if self.engine.state(host) != HostState::Up || !self.observer.has_booted(host) {
                continue;
            }
            let counter = &one_of(name, many, u16::try_from(round).unwrap_or(0));
            let command = Command::Increment { counter: counter.clone(), by };
            // The step that counts may go on to fold or to refute, and leave the node with another cell.
            let mut cell = None;
            self.engine.with_node(host, &mut |node| cell = Some(node.cell_incarnation()));
            if let Some(Ok(_)) = self.engine.command(host, command, &mut self.observer) {
                if let Some(cell) = cell {
                    self.observer.world.incremented(host, counter, by, cell);
                }
                self.increments += 1;
                self.last_count = now;
                self.observer.expectations.incremented(counter, by, now, &*self.engine);
                break;
            }
        }
    }
}

impl Levers for Cluster<'_, '_> {
    type Event = EventPattern;
    type Fact = Fact;
    type Task = Due;

    fn now(&self) -> firedrill_world::Instant {
        clocks::world_instant(self.engine.now())
    }

    fn run_until(&mut self, until: firedrill_world::Instant) {
        self.engine.run_until(clocks::instant(until), &mut self.observer);
        let certain_us = self.engine.now().as_micros().saturating_sub(micros(TRAFFIC_LAG));
        self.observer.show_traffic(Instant::from_micros(certain_us), self.engine);
    }

    fn look(&mut self, agenda: &mut Agenda<Due>) -> Run {
        self.take_replies(agenda);
        self.observer.tell_decisions();
        self.observer.show_failures(&*self.engine);
        if self.observer.is_over() { Run::Break(()) } else { Run::Continue(()) }
    }

    fn arm(&mut self, step: StepIx) {
        self.observer.arm(step);
    }

    fn take_triggered(&mut self) -> Vec<(StepIx, firedrill_world::Instant, HostIx)> {
        let triggered = self.observer.take_triggered().into_iter();
        triggered.map(|(step, at, host)| (step, clocks::world_instant(at), host)).collect()
    }

    fn settle(&self, action: &Action, rng: &mut Rng) -> Action {
        // Settling would drop the named hosts that are down, whose answers the step requires.
        if action.args.text("returns").is_some() && !action.args.hosts("on").is_empty() {
            return action.clone();
        }

        let state = |(position, &booted): (usize, &bool)| (self.engine.state(HostIx(position)), booted);
        let line =
            if names_the_line(action) { Line::of(self.scenario, &*self.engine) } else { Line::default() };
        let is = |symbol: &str, host| {
            let meant = match symbol {
                "holder" => line.holder,
                "successor" => line.successor,
                scope => self.money.meant(scope),
            };
            meant == Some(host)
        };
        Hosts { states: self.booted.iter().enumerate().map(state).collect(), is: &is }.settle(action, rng)
    }

    fn fires(&mut self, step: StepIx, action: &Action, text: &dyn Fn() -> String, agenda: &mut Agenda<Due>) {
        self.observer.tell_act(self.engine.now(), step, Some(action), text);
        self.log.by(By::Step(step));
        self.listed_by(action, agenda);
        self.roll_out(action);
    }

    fn ends(&mut self, step: StepIx, text: &dyn Fn() -> String) {
        self.observer.tell_act(self.engine.now(), step, None, text);
        self.log.by(By::StepEnd(step));
    }

    fn apply(&mut self, fault: firedrill_world::Fault, agenda: &mut Agenda<Due>) -> Trace {
        let fault: Fault = fault.widen();
        if let Fault::Start { host, .. } = fault {
            if self.engine.state(host) != HostState::Down {
                self.strike(&Fault::Kill(host));
            }
            self.boot(host, fault, agenda);
            return Trace::Acted(true);
        }
        Trace::Fault(self.strike(&fault))
    }

    fn own(&mut self, action: &Action, token: Token, agenda: &mut Agenda<Due>) -> Vec<Trace> {
        if action.is("burst") {
            return vec![Trace::Acted(self.burst(&action.args, agenda))];
        }
        self.act(action, token)
    }

    fn end_own(&mut self, token: Token) {
        let hushed = self.standing.hushed(token);
        let home =
            self.observer.calls.model.as_ref().map(|model| model.latest_database()).unwrap_or_default();
        self.inject(self.standing.undo_extra(token, self.scenario.hosts.len(), home));
        let faults = self.standing.end(token);
        self.strike_all(&faults);
        self.operate(&hushed, Order::Resume);
    }

    fn branch(&mut self, salt: u64) {
        self.engine.branch(salt);
    }

    fn carry_out(&mut self, task: Due, agenda: &mut Agenda<Due>) {
        match task {
            Due::Boot(host) => {
                if let Some(start) = self.delayed.remove(&host)
                    && self.engine.state(host) == HostState::Down
                {
                    self.log.by(By::Delay);
                    self.boot(host, start, agenda);
                }
            }
            Due::Tick(workload) => self.tick(workload, agenda),
            Due::Burst(workload) => self.transfer(workload, agenda),
            Due::List(host) => self.hand_list(host, agenda),
            Due::LookUp(host) => self.look_up_seeds(host, agenda),
            Due::ListForClients => self.money.tell_clients(),
            Due::Client(workload, wish) => self.ask(workload, wish, agenda),
        }
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.engine.had_effect(fault)
    }

    fn open(&mut self, expect: usize, at: firedrill_world::Instant) {
        self.observer.expectations.open(expect, clocks::instant(at), &*self.engine);
    }

    fn take_opened(&mut self) -> Vec<(usize, firedrill_world::Instant)> {
        self.observer.expectations.take_opened()
    }

    fn close(&mut self, expect: usize, at: firedrill_world::Instant) {
        self.observer.expectations.close(expect, clocks::instant(at));
    }

    fn deadline(&mut self, expect: usize, at: firedrill_world::Instant) -> Option<firedrill_world::Instant> {
        self.observer.expectations.deadline(expect, at, &*self.engine)
    }
}

/// The conductor of a drill of our cluster.
pub(super) type Drill<'e, 's> = Conductor<'s, Cluster<'e, 's>>;
