//! The engine: turmoil's simulation, and the faults that are applied to it from outside.

use std::net::SocketAddr;
use std::panic::resume_unwind;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::SystemTime;

use bytes::Bytes;
use firedrill_core::id::NodeId;
use firedrill_core::io::{Command, Refusal, Reply};
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::machine::{Call, CallId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::node::Node;
use firedrill_core::time::Instant as ClusterInstant;
use firedrill_runtime::ClusterHandle;
use firedrill_turmoil::panics;
use firedrill_world::{Duration, HostClock, Instant, Passage, Seed, Source, Traffic};

use super::fabric::{Fabric, Place, ip_of, number};
use super::options::TurmoilOptions;
use super::record::Unseen;
use super::visit::visits;
use super::{host, strangers};
use crate::engine::api::ClientAction;
use crate::engine::event::machine::Script;
use crate::engine::event::strangers as scripts;
use crate::engine::event::tcp::Packet;
use crate::engine::traffic::FrameKind;
use crate::engine::{
    Engine, ExtraFault, Fault, FaultId, Flow, HostState, Loss, OwnFault, Stats, Transaction, Watch, clocks,
};
use crate::sabotage::{Sabotage, store_of};
use crate::scenario::model::{FloodKind, Host, HostIx, LinkSpec, Scenario};

/// The longest run turmoil is asked for.
const RUN_MAX: Duration = Duration::from_secs(u32::MAX as u64);
/// What turmoil itself adds to a segment: any time up to a tick makes it arrive with the next tick.
const TURMOIL_LATENCY: Duration = Duration::from_millis(1);

/// The turmoil engine. One thread each.
pub struct TurmoilEngine {
    pub(super) sim: turmoil::Sim<'static>,
    pub(super) fabric: Fabric,
    pub(super) sabotage: Option<&'static Sabotage>,
    /// Which hosts turmoil knows.
    registered: Vec<bool>,
    strangers_registered: bool,
    unseen: Unseen,
    pub(super) may_leap: bool,
}

impl std::fmt::Debug for TurmoilEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TurmoilEngine").field("now", &self.now()).finish_non_exhaustive()
    }
}

impl TurmoilEngine {
    /// A run at true time zero; hosts that are there from the start boot with the first tick.
    pub fn new(hosts: &[Host], net: LinkSpec, seed: Seed, options: TurmoilOptions) -> Self {
        let TurmoilOptions { tick_ms, sabotage, .. } = options;
        let tick = Duration::from_millis(tick_ms.max(1));
        let sim = turmoil::Builder::new()
            .rng_seed(seed.fork("turmoil").rng().u64())
            .epoch(SystemTime::UNIX_EPOCH)
            .tick_duration(tick)
            .simulation_duration(RUN_MAX)
            .min_message_latency(TURMOIL_LATENCY)
            .max_message_latency(TURMOIL_LATENCY)
            .build();
        let fabric = Fabric::new(hosts, &net, &seed, tick, options);
        let registered = vec![false; hosts.len()];
        let unseen = Unseen::new(store_of(sabotage));
        let mut engine =
            Self { sim, fabric, sabotage, registered, strangers_registered: false, unseen, may_leap: true };
        for (index, _) in hosts.iter().enumerate().filter(|(_, host)| host.from_start) {
            engine.boot(HostIx(index));
        }
        engine
    }

    fn boot(&mut self, host: HostIx) {
        self.fabric.lock().boot(host);
        if std::mem::replace(&mut self.registered[host.0], true) {
            self.sim.bounce(ip_of(host));
        } else {
            let (fabric, sabotage) = (self.fabric.clone(), self.sabotage);
            self.sim
                .host(ip_of(host), move || fabric.follow_leaps(host::run(fabric.clone(), host, sabotage)));
        }
    }

    fn running(&self, host: HostIx) -> Option<ClusterHandle> {
        let state = self.fabric.lock();
        let place = state.hosts.get(host.0).filter(|place| place.has_stepped)?;
        Some(place.handle.as_ref()?.cluster().clone())
    }

    /// Runs every host for one tick.
    fn tick(&mut self) {
        let locked = self.fabric.lock().locked;
        let (stepped, panicked) = panics::noted(|| self.sim.step());
        if let Some(panic) = panicked {
            resume_unwind(Box::new(format!(
                "a task of a host panicked at {}:\n{}",
                panic.place, panic.message
            )));
        }
        if let Err(error) = stepped {
            panic!("a host of the turmoil engine failed: {error}");
        }

        let was_busy = self.fabric.lock().locked > locked + 1;
        self.catch_up();

        let finished: Vec<HostIx> = {
            let mut state = self.fabric.lock();
            let finished = |(index, place): (usize, &mut Place)| {
                std::mem::take(&mut place.finished).then_some(HostIx(index))
            };
            state.hosts.iter_mut().enumerate().filter_map(finished).collect()
        };
        for host in finished {
            self.power_off(host, false);
        }
        if was_busy {
            self.observe_readiness();
        }
    }

    /// Brings the fabric and the store to the time that the hosts have reached.
    pub(super) fn catch_up(&self) {
        let mut state = self.fabric.lock();
        state.ticked_to = Instant::ZERO.after(self.sim.elapsed() + state.idle.leapt);
        state.ask_late();
    }

    pub(super) fn observe_readiness(&self) {
        (0..self.registered.len()).for_each(|host| self.fabric.observe_health(HostIx(host)));
        if self.fabric.lock().reports_readiness {
            (0..self.registered.len()).for_each(|host| self.fabric.observe_readiness(HostIx(host)));
        }
    }

    /// Shows the watch what hosts did, until it says stop.
    fn show(&mut self, watch: &mut dyn Watch) -> Flow {
        let records = std::mem::take(&mut self.fabric.lock().records);
        self.unseen.add(records);
        self.unseen.show(watch)
    }

    /// Shows the watch everything that hosts did, so that it never learns of it late.
    fn show_all(&mut self, watch: &mut dyn Watch) {
        while self.show(watch) == Flow::Stop {}
    }

    /// Ends everything that runs on a host. If `silent`, its last packets reach nobody; otherwise they reach every
    /// host that is not cut off.
    fn power_off(&mut self, host: HostIx, silent: bool) {
        let unreached: Vec<_> = {
            let state = &mut *self.fabric.lock();
            let place = &mut state.hosts[host.0];
            place.disk_due = None;
            if let Some(fault) = place.disk.end(!silent) {
                state.faults.mark(fault);
            }
            state.drop_pipes(host);
            let peers =
                (0..state.hosts.len()).map(HostIx).filter(|peer| *peer != host && self.registered[peer.0]);
            peers.filter(|peer| silent || state.swallows(host, *peer)).map(ip_of).collect()
        };
        let own = ip_of(host);
        let strangers = (silent && self.strangers_registered).then_some(strangers::STRANGERS);
        for peer in unreached.iter().copied().chain(strangers) {
            self.sim.partition_oneway(own, peer);
        }
        self.sim.crash(own);
        for peer in unreached.into_iter().chain(strangers) {
            self.sim.repair_oneway(own, peer);
        }
    }

    /// Power loss. True when the host ran.
    fn kill(&mut self, host: HostIx, watch: &mut dyn Watch) -> bool {
        if self.state(host) == HostState::Down {
            return false;
        }
        let boot = {
            let mut state = self.fabric.lock();
            state.ended(host);
            state.hosts[host.0].boot
        };
        self.power_off(host, true);
        watch.down(self.now(), host, boot, false);
        true
    }

    fn start(
        &mut self,
        fault: FaultId,
        host: HostIx,
        wall_step_us: Option<i64>,
        addr: Option<SocketAddr>,
        lose_disk: bool,
        watch: &mut dyn Watch,
    ) {
        self.kill(host, watch);
        {
            let state = &mut *self.fabric.lock();
            if let Some(by_us) = wall_step_us {
                state.change_clock(host, fault, Duration::ZERO, |clock, now| {
                    clock.restart_machine(now);
                    clock.step(now, by_us)
                });
            }
            if let Some(addr) = addr {
                state.directory.set(number(host), addr);
                let config = &mut state.hosts[host.0].config;
                config.cluster.bind_addr = addr;
                config.cluster.advertise_addr = Some(addr);
            }
            let place = &mut state.hosts[host.0];
            if place.boots > 0
                && let Some(changed) = place.pending.take()
            {
                crate::scenario::rollout::adopt(&mut place.config, &changed);
            }
            if lose_disk {
                place.disk.lose();
                place.state_folder.position = None;
                place.state_folder.served = None;
            }
            state.faults.mark(fault);
        }
        self.boot(host);
    }

    fn visit(&mut self, to: HostIx, fault: FaultId, script: Script<Packet>) {
        if !std::mem::replace(&mut self.strangers_registered, true) {
            let fabric = self.fabric.clone();
            self.sim.host(strangers::STRANGERS, move || fabric.follow_leaps(strangers::run(fabric.clone())));
        }
        let mut state = self.fabric.lock();
        state.visits.extend(visits(to, fault, script));
        state.visits_wanted.notify_one();
    }

    fn replay(
        &mut self,
        fault: FaultId,
        (from, to): (HostIx, HostIx),
        captured: (Duration, Duration),
        only: &[&'static str],
        count: usize,
    ) {
        let is_meant = |frame: &&Bytes| only.is_empty() || only.contains(&FrameKind::read(frame).name());
        let frames: Vec<_> = {
            let state = self.fabric.lock();
            let Some(capture) = &state.capture else { return };
            capture.find(from.0, to.0, captured).filter(is_meant).take(count).cloned().collect()
        };
        if !frames.is_empty() {
            self.visit(to, fault, scripts::replay(Source(0), frames.into_iter()));
        }
    }

    fn forge(&mut self, fault: FaultId, sender: &NodeId, to: HostIx, count: usize) {
        let cluster = self.fabric.lock().hosts[to.0].config.cluster.cluster_name.clone();
        let script = scripts::forge(sender, &cluster, count, stations());
        self.visit(to, fault, script);
    }

    fn flood(&mut self, fault: FaultId, to: HostIx, connections: usize, kind: FloodKind) {
        let captured = self.fabric.lock().capture.as_ref().and_then(|capture| capture.last(to.0)).cloned();
        self.visit(to, fault, scripts::flood(kind, connections, captured, stations()));
    }

    /// Faults of hosts, clocks and strangers. True when it has an effect at once.
    fn act(&mut self, spec: &Fault, fault: FaultId, watch: &mut dyn Watch) -> bool {
        let feel_later = Duration::from_micros(1);
        match spec {
            Fault::Kill(host) => return self.kill(*host, watch),
            Fault::Stop(host) => return self.stop(*host),
            Fault::Resume(host) => return self.resume(*host),
            Fault::Pause(host) => self.pause(*host, fault),
            Fault::Start { host, wall_step_us, addr, lose_disk } => {
                self.start(fault, *host, *wall_step_us, *addr, *lose_disk, watch);
            }
            Fault::Disk { host, disk } => {
                let state = &mut *self.fabric.lock();
                let now = state.now();
                let place = &mut state.hosts[host.0];
                let due = place.disk.set_health(now, *disk, Some(fault));
                place.disk_due = due.first().copied().or(place.disk_due);
                place.disk_changed.notify_one();
            }
            Fault::ClockStep { host, by_us } => {
                let step = |clock: &mut HostClock, now| clock.step(now, *by_us);
                self.fabric.lock().change_clock(*host, fault, Duration::ZERO, step);
            }
            Fault::ClockRate { host, rate_ppm } => {
                let rate = |clock: &mut HostClock, now| clock.set_rate(now, *rate_ppm);
                self.fabric.lock().change_clock(*host, fault, feel_later, rate);
            }
            Fault::ClockFreeze { host, frozen } => {
                let freeze = |clock: &mut HostClock, now| clock.freeze(now, *frozen);
                self.fabric.lock().change_clock(*host, fault, feel_later, freeze);
            }
            Fault::Replay { from, to, captured, only, count } => {
                self.replay(fault, (*from, *to), *captured, only, *count);
            }
            Fault::Own(OwnFault::Forge { sender, to, count }) => self.forge(fault, sender, *to, *count),
            Fault::Own(OwnFault::Flood { to, connections, garbage }) => {
                self.flood(fault, *to, *connections, *garbage)
            }
            Fault::Own(OwnFault::Secrets { host, signs, accepts }) => {
                let running = {
                    let Place { config, handle, .. } = &mut self.fabric.lock().hosts[host.0];
                    (config.cluster.secret, config.cluster.accepted_secrets) =
                        (signs.clone(), accepts.clone());
                    handle.clone()
                };
                running.inspect(|node| node.cluster().replace_secrets(signs, accepts));
                return true;
            }
            Fault::Own(OwnFault::Store(what)) => {
                let lost = {
                    let state = &mut *self.fabric.lock();
                    let now = state.now();
                    let Some(server) = &mut state.server else { return false };
                    let struck = server.apply(now, what, fault);
                    state.databases.roll_back(struck.lost_writes);
                    struck.felt.into_iter().flatten().for_each(|fault| state.faults.mark(fault));
                    struck.lost.map(|had| (now, had, Arc::clone(server.ledger()), struck.list))
                };
                // The observer may read the engine too, which takes the lock.
                if let Some((at, had, has, list)) = lost {
                    watch.went_back(&Loss { at: clocks::instant(at), had: &had, has: &has });
                    if let Some(list) = list {
                        watch.received(clocks::instant(at), HostIx(0), list);
                    }
                }
            }
            Fault::Block(_)
            | Fault::Unblock(_)
            | Fault::Hold(_)
            | Fault::Release(_)
            | Fault::Sift { .. }
            | Fault::Link(..)
            | Fault::Own(OwnFault::HalfOpen(_))
            | Fault::Corrupt(..) => return self.act_on_links(spec, fault),
        }
        false
    }

    /// Asks for a graceful departure; a paused host departs once it is resumed.
    fn stop(&self, host: HostIx) -> bool {
        let place = &self.fabric.lock().hosts[host.0];
        if place.up {
            place.stop.notify_one();
        }
        place.up
    }

    fn pause(&self, host: HostIx, fault: FaultId) {
        let place = &mut self.fabric.lock().hosts[host.0];
        if place.up && place.paused.is_none() {
            place.paused = Some(fault);
        }
    }

    fn resume(&self, host: HostIx) -> bool {
        let mut state = self.fabric.lock();
        let paused = state.hosts[host.0].paused.take().is_some();
        state.wake(host);
        paused
    }
}

impl Engine for TurmoilEngine {
    fn now(&self) -> ClusterInstant {
        clocks::instant(self.fabric.lock().ticked_to)
    }

    /// Ends at the first tick that ends at `until` or later.
    fn run_until(&mut self, until: ClusterInstant, watch: &mut dyn Watch) -> Flow {
        loop {
            if self.show(watch) == Flow::Stop {
                return Flow::Stop;
            }
            if self.now() >= until {
                return Flow::Continue;
            }
            if !self.leap(clocks::world_instant(until)) {
                self.tick();
            }
        }
    }

    fn command(
        &mut self,
        host: HostIx,
        command: Command,
        watch: &mut dyn Watch,
    ) -> Option<Result<Reply, Refusal>> {
        if self.state(host) != HostState::Up {
            return None;
        }
        self.show_all(watch);
        let handle = self.running(host)?;
        self.fabric.lock().reply = None;
        match command {
            Command::Increment { counter, by } => {
                let total = handle.counter(counter.as_str()).ok()?.add(by).ok();
                let reply = self.fabric.lock().reply.clone().and_then(Result::ok);
                assert_eq!(
                    total.map(|total| Reply::Incremented { total }),
                    reply,
                    "the handle returns the core's total"
                );
            }
            // The departure begins with the first poll and ends in the host.
            Command::PauseIssuance { paused } => {
                let _ = handle.pause_issuance(paused);
            }
            Command::ConfirmClock => {
                let _ = handle.confirm_clock();
            }
            Command::AcceptLoss => {
                let _ = handle.accept_loss();
            }
            Command::Seeds(addrs) => {
                let _ = handle.set_seeds(addrs);
            }
            Command::Leave => {
                let _ = pin!(handle.leave()).poll(&mut Context::from_waker(Waker::noop()));
            }
        }
        let reply = self.fabric.lock().reply.take();
        self.show_all(watch);
        reply
    }

    fn call(&mut self, host: HostIx, call: Call, watch: &mut dyn Watch) -> Option<CallId> {
        if self.state(host) != HostState::Up {
            return None;
        }
        self.show_all(watch);
        let handle = self.running(host)?;
        let id = handle.begin_call(call);
        self.show_all(watch);
        Some(id)
    }

    fn runs_whole_nodes(&self) -> bool {
        true
    }

    fn prepare(&mut self, scenario: &Scenario) {
        self.fabric.lock().reports_readiness =
            scenario.expects.iter().any(|expect| expect.fact.is_readiness());
        if scenario.seeds_by_name {
            self.fabric.lock().name_seeds();
        }
    }

    fn submit(&mut self, host: HostIx, action: ClientAction) {
        let clients = self.fabric.lock().hosts[host.0].clients.clone();
        assert!(clients.is_some_and(|clients| clients.send(action).is_ok()), "a node that is up takes calls");
    }

    fn flush(&mut self, watch: &mut dyn Watch) {
        self.show_all(watch);
    }

    fn inject(&mut self, fault: &ExtraFault) -> bool {
        self.fabric.lock().inject(fault)
    }

    fn at_store(&mut self, request: &Request, watch: &mut dyn Watch) -> Option<Answer> {
        self.show_all(watch);
        let (at, wall, answer, store) = {
            let state = &mut *self.fabric.lock();
            let at = state.at_store();
            let server = state.server.as_mut()?;
            let answer = server.at_once(at, request);
            (at, server.wall(at), answer, Arc::clone(server.ledger()))
        };
        watch.transacted(&Transaction {
            at: clocks::instant(at),
            wall,
            host: None,
            request,
            answer: &answer,
            store: &store,
        });
        Some(answer)
    }

    fn with_store(&self, look: &mut dyn FnMut(&LedgerState)) {
        // The observer may read the engine too, which takes the lock.
        let store = self.fabric.lock().server.as_ref().map(|server| Arc::clone(server.ledger()));
        if let Some(store) = store {
            look(&store);
        }
    }

    fn apply(&mut self, spec: &Fault, watch: &mut dyn Watch) -> FaultId {
        self.show_all(watch);
        let fault = self.fabric.lock().faults.add();
        if self.act(spec, fault, watch) {
            self.fabric.lock().faults.mark(fault);
        }
        fault
    }

    fn configure(&mut self, host: HostIx, config: &firedrill_core::config::Config) {
        self.fabric.lock().hosts[host.0].pending = Some(config.clone());
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.fabric.lock().faults.had_effect(fault)
    }

    fn state(&self, host: HostIx) -> HostState {
        match self.fabric.lock().hosts.get(host.0) {
            Some(place) if place.up && place.paused.is_some() => HostState::Paused,
            Some(place) if place.up => HostState::Up,
            Some(_) | None => HostState::Down,
        }
    }

    fn with_node(&self, host: HostIx, look: &mut dyn FnMut(&Node)) {
        if let Some(handle) = self.running(host) {
            look(&handle.snapshot());
        }
    }

    fn metrics(&self, host: HostIx) -> Option<Metrics> {
        Some(self.running(host)?.metrics())
    }

    fn stats(&self) -> Stats {
        self.fabric.lock().stats
    }

    fn record_traffic(&mut self) {
        self.fabric.lock().traffic = Some(Traffic::default());
    }

    fn take_traffic(&mut self, before: ClusterInstant) -> Vec<Passage> {
        self.fabric
            .lock()
            .traffic
            .as_mut()
            .map_or_else(Vec::new, |traffic| traffic.take(clocks::world_instant(before)))
    }
}

impl Drop for TurmoilEngine {
    /// Handles lead back to the fabric: without this a run would keep itself in memory.
    fn drop(&mut self) {
        let mut state = self.fabric.lock();
        for host in (0..state.hosts.len()).map(HostIx) {
            state.ended(host);
        }
    }
}

/// Numbers for strangers.
fn stations() -> impl FnMut() -> Source {
    let mut next = 0;
    move || {
        next += 1;
        Source(next)
    }
}
