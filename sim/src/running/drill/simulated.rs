//! A system on the simulator: a look at the cluster after every input.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use firedrill_world::{DiskHealth, HostIx, HostSpec, Instant, Machine, RequestId, Seed, WallTime};

use super::agenda::{Place, Task};
use super::events::Events;
use super::expect::{Demand as _, Witnesses as _};
use super::hold::Hold;
use super::levers::{Levers as _, Run};
use super::nodes::Nodes;
use super::options::{Options, inputs_in};
use super::settings::Settings;
use super::traffic::Traffic;
use super::watch::Watch;
use super::watchdog::Pulse;
use crate::model::clients::{Clients, Reply};
use crate::model::record::basis::Basis;
use crate::model::record::trail::{Trail, happens};
use crate::model::record::{Beliefs, BrokenRule, Call, EventKind, ProcessExit};
use crate::model::scenario::{
    ANSWERS, Breakpoint, Claim, ClientLoad, DrillSpec, Fact, InvariantRow, LOG, STAYS_UP, Start, StepIx,
    TIME_GOES_ON, VerbId, Window,
};
use crate::model::text::inert;
use crate::model::verdict::Cause;
use crate::running::orchestrator::{NodeReport, Orchestrator, Phase};
use crate::running::progress;
use crate::running::stop::Stop;
use crate::running::system::{
    About, Boot, Calls, Cluster, Invariant, Invariants, Plan, Simulation, System, When, Words, judges,
};

mod at_boot;
mod basis;
mod clients;
mod evidence;
mod exchanges;
mod failover;
mod fault_log;
mod held;
mod inside;
mod levers;
mod lost_replies;
mod programs;
mod races;
mod record;
mod requests;
mod restarts;
mod resumption;
mod service_work;
mod silence;
mod stack;
mod work;

use self::at_boot::AtBoot;
pub(super) use self::record::record;
pub(super) use self::resumption::Outage;
pub(super) use self::stack::ADVANCE_EVERY;

/// A good disk. A write takes longer than a message, as on most machines, so a process can die after one and before the other.
pub(super) const DISK: DiskHealth = DiskHealth::Answers(Duration::from_millis(10));

/// How many calls of state machines a traced run keeps. They take about 150 bytes each, and only a survey reads them.
const MACHINE_CALLS_MAX: usize = 400_000;

/// A client has its turn.
#[derive(Debug, Clone, Copy)]
pub(super) struct Turn {
    client: usize,
    /// When everything is read once more, nobody waits for the turn that an earlier round gave.
    round: u32,
}

impl Task for Turn {
    fn place(&self) -> Place {
        Place::AfterSteps(0, self.client)
    }
}

/// The cluster of one run.
pub(super) struct Simulated<'s, S: System> {
    scenario: &'s DrillSpec,
    words: &'s Words<S>,
    options: Options,
    sim: Simulation<S::Node>,
    watch: Watch<S::Node>,
    /// Who was asked to stop, and has not booted since.
    stopping: BTreeSet<HostIx>,
    /// Those that `restart = "down"` has found on their way out. They start when they have left.
    awaited: BTreeSet<HostIx>,
    /// Who has ended after a fault that excuses it, and has not booted since.
    gave_up: BTreeMap<HostIx, Cause>,
    /// Who ever ran.
    booted: Vec<bool>,
    events: Events<'s>,
    clients: Option<Clients<S::Node>>,
    traffic: Option<Traffic>,
    invariants: Vec<Invariant<S>>,
    /// Whether a node that leaves unasked is a failure. Some systems know more of that.
    judges_exits: bool,
    /// The invariant that is being looked at.
    checking: Option<InvariantRow>,
    /// What the simulation could not do for a node.
    pub(super) unsupported: Option<Box<BrokenRule>>,
    /// A check after the recovery that has failed in a known way. It ends the run only when the other checks have run.
    known_check: Option<BrokenRule>,
    /// When a fault last began or ended.
    pub(super) last_fault: Instant,
    beliefs: Vec<Beliefs>,
    /// The claims of expectations on which no node has had anything to say, and why.
    unobserved: Vec<(Claim, &'static str)>,
    pub(super) settings: Settings<S>,
    basis: Basis,
    exits: Vec<ProcessExit>,
    tracked: Vec<programs::Tracked>,
    first_fault: Option<Instant>,
    /// Whether the run was given up because it did too much work.
    is_abandoned: bool,
    /// Who has done its work.
    finished: BTreeSet<HostIx>,
    at_boot: AtBoot,
    /// Where each host is reached now.
    addresses: Arc<Mutex<Arc<[SocketAddr]>>>,
    requests: requests::Requests,
    exchanges: exchanges::Exchanges,
    lost_replies: lost_replies::LostReplies,
    fault_log: fault_log::FaultLog,
    resumption: resumption::Resumption,
    races: races::Races,
    /// The step whose [long silence](silence) is in effect.
    silence: Option<StepIx>,
    calls: Calls,
    /// The calls so far, if they are kept.
    made: Vec<Call>,
    orchestrator: Option<Box<dyn Orchestrator<S::Node>>>,
    /// When the drill began, by the simulator's time.
    origin: Instant,
    setup_cost: Duration,
    /// Who has each role, as found out since the last step.
    roles: BTreeMap<String, Vec<HostIx>>,
    /// See [`Note::Strict`](crate::running::system::Note::Strict).
    kinder: Option<&'static str>,
    stop: &'s Stop,
    /// Whether that has ended the run.
    pub(super) is_stopped: bool,
    pub(super) hold: Hold<S>,
}

impl<'s, S: System> Simulated<'s, S> {
    pub(super) fn new(
        system: &S,
        scenario: &'s DrillSpec,
        settings: Settings<S>,
        words: &'s Words<S>,
        seed: &Seed,
        options: Options,
        stop: &'s Stop,
    ) -> Self {
        let mut hosts = HostSpec::cluster(u16::try_from(scenario.hosts.len()).unwrap_or(u16::MAX));
        // The configuration of a state machine is its own, and may have that key too.
        let start = if S::linux().is_some() { scenario.date().1 } else { WallTime::AT_START };
        for (spec, host) in hosts.iter_mut().zip(&scenario.hosts) {
            spec.wall = start.offset_micros(host.wall_offset_us);
            spec.from_start = host.from_start;
            spec.disk = DISK;
        }
        let system = system.clone();
        let addresses = Arc::new(Mutex::new(Arc::<[_]>::from_iter(hosts.iter().map(|host| host.addr))));
        let current_addresses = Arc::clone(&addresses);
        let configs = Arc::clone(&settings.configs);
        let names: Vec<String> = scenario.hosts.iter().map(|host| host.name.clone()).collect();
        let names_for_engine = names.clone();
        let at_boot = AtBoot::default();
        let calls = Calls::new(options.trace, scenario.secrets().clone());
        let (faults, watched) = (at_boot.clone(), calls.clone());
        let boot = move |boot: firedrill_world::Boot<'_, <S::Node as Machine>::Record>| {
            let config = &configs.lock().unwrap_or_else(PoisonError::into_inner)[boot.host.0];
            let mut node = system.boot(Boot {
                host: boot.host,
                boot: boot.boot,
                hosts: &current_addresses.lock().unwrap_or_else(PoisonError::into_inner),
                names: &names,
                source: boot.source,
                now: boot.now,
                seed: boot.seed,
                config,
                recovered: boot.recovered,
                written_ago: boot.written_ago,
            });
            faults.hand_to::<S>(boot.host, &mut node);
            if let Some(linux) = S::linux() {
                linux.watch_calls(&mut node, watched.of_host(boot.host));
            }
            node
        };
        let servers = settings.all.iter().filter(|(_, config)| S::serves_clients(config));
        let driver = settings.stack.driver.as_ref();
        let servers: BTreeSet<usize> = match driver {
            Some(driver) => driver.servers.iter().map(|host| host.0).collect(),
            None => servers.map(|(host, _)| host.0).collect(),
        };
        let clients = S::clients().filter(|_| !servers.is_empty() && scenario.clients.count > 0);
        let traffic = clients.as_ref().map(|clients| {
            let is_eventual = clients.is_eventual || scenario.clients.is_eventual;
            let load = ClientLoad { is_eventual, ..scenario.clients };
            let workload = driver.map_or(clients.workload, |driver| driver.workload);
            Traffic::new(load, workload, servers.into_iter().collect(), &seed.fork("clients"))
        });
        let engine = if scenario.is_on_turmoil() { S::turmoil() } else { None };
        let plan = Plan {
            hosts: &hosts,
            names: &names_for_engine,
            net: &scenario.net,
            seed: seed.fork("engine"),
            factory: Box::new(boot),
        };
        let mut sim = Simulation::new(engine, plan);
        if scenario.steps.iter().any(|step| step.action.does(VerbId::ReplayFrames)) {
            sim.event().keep_frames();
        }
        if options.trace {
            sim.record_traffic();
        }
        let has_breakpoints = scenario.steps.iter().any(|step| Breakpoint::of_step(step).is_some());
        if words.dialect.has_machine_calls() && (options.trace || has_breakpoints) {
            sim.summarize_outputs();
        }
        let is_on = |row: InvariantRow| !scenario.off.contains_key(row.name);
        let mut invariants = Invariants::<S>::of_system();
        let judges_exits = is_on(STAYS_UP) && !judges(&invariants, STAYS_UP);
        invariants.retain(|invariant| is_on(invariant.row));
        Self {
            scenario,
            words,
            options,
            sim,
            watch: Watch::new(
                clients.as_ref().map(|clients| clients.replies),
                |node| S::linux().map_or(&[], |linux| linux.reports(node)),
                scenario.secrets().clone(),
                options.marks,
                // Who simulates in processes of their own watches those, and a lock that is held while they begin is never free there.
                S::apart()
                    .is_none()
                    .then(|| Pulse::new(&scenario.name, options.seed.unwrap_or(scenario.seed))),
                calls.clone(),
            ),
            stopping: BTreeSet::new(),
            awaited: BTreeSet::new(),
            gave_up: BTreeMap::new(),
            booted: scenario.hosts.iter().map(|host| host.from_start).collect(),
            clients,
            traffic,
            invariants,
            judges_exits,
            checking: None,
            unsupported: None,
            known_check: None,
            last_fault: Instant::ZERO,
            beliefs: vec![Beliefs::new(); scenario.hosts.len()],
            unobserved: basis::claims(scenario),
            settings,
            basis: Basis::default(),
            exits: Vec::new(),
            tracked: vec![programs::Tracked::default(); scenario.hosts.len()],
            first_fault: None,
            is_abandoned: false,
            finished: BTreeSet::new(),
            events: Events::new(scenario, options.story),
            at_boot,
            addresses,
            requests: requests::Requests::default(),
            exchanges: exchanges::Exchanges::new(scenario.hosts.len()),
            lost_replies: lost_replies::LostReplies::default(),
            fault_log: fault_log::FaultLog::default(),
            resumption: resumption::Resumption::default(),
            races: races::Races::default(),
            silence: None,
            calls,
            made: Vec::new(),
            orchestrator: S::linux().map(|linux| linux.orchestrator(scenario)),
            origin: Instant::ZERO,
            setup_cost: Duration::ZERO,
            roles: BTreeMap::new(),
            kinder: None,
            stop,
            is_stopped: false,
            hold: Hold::default(),
        }
    }

    /// Goes on as the run of another scenario, which has been the same so far. It may keep fewer details.
    pub(super) fn adopt(&mut self, scenario: &'s DrillSpec, common: usize, options: Options, stop: &'s Stop) {
        self.events.armed.retain(|step| step.0 < common);
        self.calls.disarm(StepIx(common));
        (self.scenario, self.events.scenario, self.options, self.stop) = (scenario, scenario, options, stop);
        self.orchestrator.iter_mut().for_each(|orchestrator| orchestrator.adopt(scenario));

        if !options.story {
            self.events.forget_story();
        }
        if !options.marks {
            self.watch.trail = Trail::default();
        }
        if !options.trace {
            self.calls.keep(false);
            self.made.clear();
            self.sim.event().forget_traffic();
            self.beliefs.fill(Beliefs::new());
        }
    }

    /// Takes note of what happened since the last look.
    fn take_note(&mut self) {
        let now = self.now();
        // A process that ends by itself has lived and spoken before; one that was killed may be back already.
        let (left, killed): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.watch.down).into_iter().partition(|(_, graceful)| *graceful);
        // A host that goes down releases its locks on shared volumes, and cannot report that.
        let has_lost_host = !killed.is_empty() || !left.is_empty();
        for (host, _) in killed {
            self.exchanges.down(now, host, self.first_fault);
            self.events.ended(now, host, false);
        }
        for host in std::mem::take(&mut self.watch.booted) {
            self.events.booted(now, host);
        }
        if let Some(host) = self.watch.stuck {
            let name = self.scenario.name_of(host).to_owned();
            let fact = format!("{name} sets its timer to the instant at which it just fired");
            self.break_off(TIME_GOES_ON.broken(self.now(), fact).by(host));
        } else if self.options.inputs_max.is_some_and(|most| self.watch.exceeds(most)) {
            let fact = format!(
                "{} inputs were handled without the cluster coming to rest: a livelock",
                self.watch.inputs
            );
            self.break_off(TIME_GOES_ON.broken(self.now(), fact));
        }
        for (host, id, answer) in std::mem::take(&mut self.watch.answers) {
            let taken = answer != Reply::Refused || self.sim.machine(host).is_none_or(S::took_request);
            self.answered(host, id, answer, taken);
        }
        self.note_basis();
        self.tell_events();
        self.note_calls();
        if has_lost_host || !self.watch.events.is_empty() || !self.watch.reports.is_empty() {
            self.hear_orchestrator();
        }
        for (host, _) in left {
            self.exchanges.down(now, host, self.first_fault);
            self.events.ended(now, host, true);
            if self.judges_exits && self.orchestrator.is_none() {
                self.judge_departure(host);
            }
        }
        if self.unsupported.is_none() {
            self.unsupported = self.check(When::Supported).err();
        }
        if self.events.violation.is_none()
            && let Err(violation) = self.check(When::Always)
        {
            self.break_off(*violation);
        }
        self.watch.events.clear();
        while let Some(host) = self.watch.handlers.pop() {
            if self.options.trace {
                self.note_beliefs(host);
            }
        }
        self.weigh();
    }

    /// Takes note, and breaks when the run is over.
    fn goes_on(&mut self) -> Run {
        self.take_note();
        self.serve_client_calls();
        self.is_stopped |= self.stop.is_due_at_turn(self.watch.inputs);
        progress::tell(self.watch.inputs, || self.describe_progress());
        let is_over = self.is_stopped
            || self.is_abandoned
            || self.events.violation.is_some()
            || !self.settings.problems.is_empty();
        if is_over || self.hold.is_reached { Run::Break(()) } else { Run::Continue(()) }
    }

    fn answered(&mut self, host: HostIx, id: RequestId, reply: Reply, taken: bool) {
        let now = self.now();
        if !matches!(reply, Reply::Refused | Reply::Unknown) {
            self.events.happened(now, ANSWERS.name, host, &About::Itself);
        }
        if let Some(traffic) = &mut self.traffic {
            traffic.answered(id, now, reply, taken);
        }
    }

    /// Takes note of what nodes reported, where it has a name.
    fn tell_events(&mut self) {
        let now = self.now();
        let mut reports = self.watch.reports.iter().peekable();
        let tell = |events: &mut Events<'_>, (_, on, report): &(usize, HostIx, NodeReport)| {
            if let NodeReport::Kernel(note) = report {
                events.noted(now, *on, note);
                self.calls.printed(*on, |text| note.matches(text));
            } else if let Some((name, text)) = report.event() {
                events.reported(now, name, *on, EventKind::Output, &About::Line(text));
            }
        };

        for (position, (on, event)) in self.watch.events.iter().enumerate() {
            while let Some(report) = reports.next_if(|(before, ..)| *before <= position) {
                tell(&mut self.events, report);
            }
            for (row, about) in self.words.vocabulary().events.iter().zip(&self.words.events) {
                if let Some(about) = about(event) {
                    let kind = S::linux().map_or(EventKind::Output, |linux| linux.kind_of(event));
                    self.events.reported(now, row.name, *on, kind, &about);
                    if let (LOG, About::Line(line)) = (row.name, &about) {
                        self.calls.printed(*on, |text| self.scenario.secrets().line_has(line, text));
                        Self::warn_of_masked_matches(&mut self.basis, self.scenario, line);
                    }
                }
            }
        }
        reports.for_each(|report| tell(&mut self.events, report));
    }

    /// Keeps the calls of programs, and triggers the steps whose breakpoints were hit.
    fn note_calls(&mut self) {
        let Some((calls, hits)) = self.calls.take() else { return };
        let now = self.now();
        let room = if S::linux().is_some() { usize::MAX } else { MACHINE_CALLS_MAX - self.made.len() };
        self.made.extend(calls.into_iter().take(room).map(|call| Call { at_us: now.as_micros(), ..call }));
        for (step, host, call) in hits {
            let Start::AfterEvent(_, delay) = self.scenario.steps[step.0].start else { continue };
            if now.after(delay) >= Instant::ZERO.after(self.scenario.end_of_breakpoints())
                && !self.is_in_setup()
            {
                continue;
            }
            call.into_iter()
                .for_each(|call| self.tell(Some(host), EventKind::Breakpoint, || inert::line(&call)));
            self.events.triggered.push((step, now, host));
        }
    }

    /// Whether the scenario leaves this invariant on.
    fn is_on(&self, invariant: InvariantRow) -> bool {
        !self.scenario.off.contains_key(invariant.name)
    }

    /// The first invariant of this sort that does not hold.
    pub(super) fn check(&mut self, when: When) -> Result<(), Box<BrokenRule>> {
        let now = self.now();
        let Self { invariants, scenario, sim, watch, checking, .. } = self;
        let cluster = Cluster { scenario, sim, events: &watch.events, blamed: std::sync::OnceLock::new() };
        for invariant in invariants.iter_mut().filter(|invariant| invariant.when == when) {
            *checking = Some(invariant.row);
            (invariant.check)(&cluster).map_err(|seen| {
                let liveness = when == When::Settled;
                // The invariants of a user's system return only a message, which by convention begins with the culprit.
                let subject =
                    || scenario.hosts.iter().position(|host| seen.split(' ').next() == Some(&host.name));
                let culprit = cluster.blamed.get().copied().or_else(|| subject().map(HostIx));
                Box::new(BrokenRule { liveness, culprit, ..invariant.row.broken(now, seen) })
            })?;
        }
        *checking = None;
        Ok(())
    }

    /// A node has panicked, or an invariant that looked at one.
    pub(super) fn panicked(&mut self, panic: BrokenRule) {
        let at_us = self.now().as_micros();
        let panic = BrokenRule { at_us, ..panic };
        self.break_off(match (self.sim.handling(), self.checking) {
            (Some((host, trigger)), _) => {
                let name = self.scenario.name_of(host);
                let fact = format!("{}: {}", happens(trigger, name), panic.fact);
                BrokenRule { nodes: vec![name.to_owned()], fact, ..panic }
            }
            (None, Some(InvariantRow { name, demands })) => BrokenRule {
                oracle: name,
                invariant: demands,
                contradiction: "an invariant has to say what is wrong, not to panic".to_owned(),
                ..panic
            },
            (None, None) => panic,
        });
    }

    fn note_beliefs(&mut self, host: HostIx) {
        let Some(node) = self.sim.machine(host) else { return };
        let at_us = self.now().as_micros();
        for (row, read) in self.words.vocabulary().facts.iter().zip(&self.words.facts) {
            let belief = inert::line(&read(node).say(|host| self.scenario.name_of(host)));
            let changes = self.beliefs[host.0].entry(row.name).or_default();
            if changes.last().is_none_or(|(_, last)| *last != belief) {
                changes.push((at_us, belief));
            }
        }
    }

    pub(super) fn tell(&mut self, node: Option<HostIx>, kind: EventKind, text: impl FnOnce() -> String) {
        self.events.tell(self.now(), node, kind, text);
    }

    /// The run is over: the last expectations are decided.
    pub(super) fn end_run(&mut self) {
        let now = self.now();
        let Self { events: Events { expectations, .. }, scenario, words, sim, .. } = self;
        expectations.end_run(now, &Nodes { scenario, words, sim });
        self.events.tell_decisions(self.now());

        if let Some(violation) = self.known_check.take() {
            self.break_off(violation);
        }
        if self.events.violation.is_none() {
            self.judge_resumption();
        }
    }

    /// The drill is over: what had to hold all the time did, or not.
    pub(super) fn end_drill(&mut self) {
        let now = self.now();
        let up = self.up();
        self.calls.disarm(StepIx(0));
        self.requests.end_drill(&self.finished);
        (0..self.booted.len()).for_each(|host| self.note_unfinished_lines(HostIx(host)));
        self.end_silence(None);
        self.begin_resumption();
        self.enter(Phase::Recovery);
        self.await_late_exits();
        if let Some(traffic) = &mut self.traffic {
            traffic.end_faults(now, &up);
            // A state machine may drop the requests that it cannot serve, but a server has to open its port.
            if self.orchestrator.is_some() {
                traffic.ask_the_unheard(&up);
            }
        }
        let Self { events: Events { expectations, .. }, scenario, words, sim, .. } = self;
        expectations.end_drill(now, &Nodes { scenario, words, sim });
        self.events.tell_decisions(self.now());
    }

    /// Returns how long messages and writes are still delayed by faults that have ended, and raises the limit of inputs for that time.
    /// A slow link can take minutes to deliver its backlog, which is not the fault of the nodes.
    pub(super) fn allow_for_backlog(&mut self) -> Duration {
        let backlog = self.sim.delayed_until().since(self.now());
        self.watch.extra_inputs = inputs_in(backlog, self.scenario.hosts.len());
        backlog
    }

    /// Holds expectations about nodes against what those hold for true now.
    fn weigh(&mut self) {
        if self.scenario.expects.is_empty() {
            return;
        }
        let now = self.now();
        let Self { events: Events { expectations, .. }, scenario, words, sim, .. } = self;
        let nodes = Nodes { scenario, words, sim };
        let open: Vec<(usize, &Fact)> =
            expectations.open_ones().filter(|(_, fact)| !fact.is_event()).collect();
        for (ix, fact) in open {
            let holds = match scenario.expects[ix].window {
                // What must never be so must not be so on any node.
                Window::Never => nodes.holds_anywhere(fact),
                Window::By(_) | Window::Within(_) | Window::Sometimes => nodes.is_shown(fact),
                Window::Always | Window::Every(_) | Window::AtEnd => nodes.holds(fact),
            };
            expectations.weigh(ix, now, holds, || nodes.testify(fact));
            expectations.note_unasked(ix, || nodes.unasked(fact));
        }
        self.events.tell_decisions(self.now());
    }
}
