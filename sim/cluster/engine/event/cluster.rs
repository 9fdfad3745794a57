//! The cluster on the simulator:
//! [`EventEngine`] turns scenario faults into calls of [`Sim`], and the simulator's reports into [`Step`]s.

mod heartbeats;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::endpoint::Endpoint;
use firedrill_core::io::{Alarm, Command, Refusal, Reply};
use firedrill_core::issuance::writer::Batch;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::machine::{AskId, Call, CallId};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Request};
use firedrill_core::node::Node;
use firedrill_core::time::Instant;
use firedrill_world::{
    Boot, DiskHealth, FaultId, Flow, Handled, HostIx, HostSpec, HostState, LinkSpec, Machine, Observer,
    Passage, Seed, Sim, Stats, Trigger, Way,
};

use super::fast::FastNode;
use super::full::FullNode;
use super::heartbeat_tasks::Heartbeats;
use super::machine::{Client, ClusterMachine, Reports, Script, written};
use crate::engine::store_server::StoreServer;
use crate::engine::{
    Cause, Counts, Engine, ExtraFault, Fault, Loss, OwnFault, Step, Transaction, Watch, clocks, history,
};
use crate::sabotage::Sabotage;
use crate::scenario::engines::Wire;
use crate::scenario::model::Host;
use crate::scenario::rollout;

/// What may differ between two runs of one cluster, besides the seed.
#[derive(Debug, Clone, Copy, Default)]
pub struct EventOptions {
    /// What the cluster lacks, if anything.
    pub sabotage: Option<&'static Sabotage>,
    /// Keep frames as they are sent. Without it [`Fault::Replay`] finds nothing.
    pub keep_frames: bool,
}

/// The event engine. `M` is the wire mode: see [`EventEngine::fast`] and [`EventEngine::full`].
#[derive(Debug)]
pub struct EventEngine<M: Machine> {
    sim: Sim<M, StoreServer>,
    configs: Vec<Config>,
    /// By host, the settings that its next restart adopts.
    pending: Arc<Mutex<Vec<Option<Config>>>>,
    calls: u64,
    heartbeats: Heartbeats,
}

impl EventEngine<FastNode> {
    /// An engine that moves messages as values.
    pub fn fast(hosts: &[Host], net: LinkSpec, seed: Seed, options: EventOptions) -> Self {
        Self::new(hosts, &net, &seed, options)
    }
}

impl EventEngine<FullNode> {
    /// An engine that moves real bytes with real MACs over modelled connections.
    pub fn full(hosts: &[Host], net: LinkSpec, seed: Seed, options: EventOptions) -> Self {
        Self::new(hosts, &net, &seed, options)
    }
}

#[expect(private_bounds, reason = "the wire modes are a closed set")]
impl<M: ClusterMachine> EventEngine<M> {
    fn new(hosts: &[Host], net: &LinkSpec, seed: &Seed, options: EventOptions) -> Self {
        let specs: Vec<HostSpec> = hosts
            .iter()
            .map(|host| HostSpec {
                disk: DiskHealth::GOOD,
                addr: host.listens_at(),
                wall: firedrill_world::WallTime::AT_START.offset_micros(host.wall_offset_us),
                from_start: host.from_start,
            })
            .collect();
        let configs: Vec<Config> = hosts.iter().map(Host::node_config).collect();
        let mut at_boot: Vec<_> = specs.iter().map(|spec| spec.addr).zip(configs.clone()).collect();
        let pending = Arc::new(Mutex::new(hosts.iter().map(rollout::at_first_restart).collect::<Vec<_>>()));
        let restarts = Arc::clone(&pending);
        let factory = move |boot: Boot<'_, Batch>| {
            let (listens_at, config) = &mut at_boot[boot.host.0];
            if *listens_at != boot.addr {
                // It has moved: it listens there and says so, whatever it advertised before.
                *listens_at = boot.addr;
                config.cluster.bind_addr = boot.addr;
                config.cluster.advertise_addr = Some(boot.addr);
            }
            if boot.boot > 0
                && let Some(changed) =
                    restarts.lock().unwrap_or_else(PoisonError::into_inner)[boot.host.0].take()
            {
                rollout::adopt(config, &changed);
            }
            M::boot(config, options.sabotage, boot)
        };
        let disks = hosts.iter().map(history::records).collect();
        let mut sim = Sim::with_disks(&specs, net, seed, disks, factory);
        if options.keep_frames {
            sim.keep_frames();
        }
        if configs.iter().any(|config| config.netting.is_some()) {
            sim.serve(StoreServer::new(hosts.len(), seed, options.sabotage));
        }
        Self { sim, configs, pending, calls: 0, heartbeats: Heartbeats::default() }
    }

    /// Which wire mode this is.
    pub const fn wire(&self) -> Wire {
        M::WIRE
    }

    /// Sends what strangers do. The moments of a script follow one another.
    fn play(&mut self, to: HostIx, script: Script<M::Message>) {
        for (source, after, message) in script.0 {
            self.sim.inject(source, to, after, message);
        }
    }

    fn half_open(&mut self, pairs: &[(HostIx, HostIx)], fault: FaultId) {
        for (from, to) in pairs {
            if let (Some(addr), Some(machine)) = (self.sim.addr(*to), self.sim.machine_mut(*from)) {
                machine.half_open(addr, fault);
            }
        }
    }

    /// The process of a host reads its secrets.
    fn load_secrets(&mut self, host: HostIx) {
        if let Some((machine, Config { cluster, .. })) =
            self.sim.machine_mut(host).zip(self.configs.get(host.0))
        {
            machine.replace_secrets(&cluster.secret, &cluster.accepted_secrets);
        }
    }

    /// Captured frames are sent again, in the way of the wire.
    fn replay(
        &mut self,
        (from, to): Way,
        captured: (Duration, Duration),
        only: &[&'static str],
        count: usize,
        fault: FaultId,
    ) {
        let frames = self.sim.captured(from, to, captured, only, count);
        if !frames.is_empty() {
            let script = M::replay(frames, || self.sim.stranger(fault));
            self.play(to, script);
        }
    }

    /// Does what only this cluster knows.
    fn strike(&mut self, what: &OwnFault, fault: FaultId, watch: &mut dyn Watch) {
        let Self { sim, configs, .. } = self;
        match what {
            OwnFault::HalfOpen(ways) => self.half_open(ways, fault),
            OwnFault::Forge { sender, to, count } => {
                let Some(config) = configs.get(to.0) else { return };
                let script = M::forge(sender, config, *count, || sim.stranger(fault));
                self.play(*to, script);
            }
            OwnFault::Flood { to, connections, garbage } => {
                let captured = sim.captured_last(*to);
                let script = M::flood(*garbage, *connections, captured, || sim.stranger(fault));
                self.play(*to, script);
            }
            OwnFault::Secrets { host, signs, accepts } => {
                let cluster = &mut configs[host.0].cluster;
                (cluster.secret, cluster.accepted_secrets) = (signs.clone(), accepts.clone());
                sim.mark(fault);
                self.load_secrets(*host);
            }
            OwnFault::Store(what) => {
                let now = sim.now();
                let Some(server) = sim.service_mut() else { return };
                let struck = server.apply(now, what, fault);
                if let Some(had) = &struck.lost {
                    watch.went_back(&Loss { at: clocks::instant(now), had, has: server.ledger() });
                }
                if let Some(list) = struck.list {
                    watch.received(clocks::instant(now), HostIx(0), list);
                }
                struck.felt.into_iter().flatten().for_each(|fault| sim.mark(fault));
            }
        }
    }
}

impl<M: ClusterMachine> Engine for EventEngine<M> {
    fn now(&self) -> Instant {
        clocks::instant(self.sim.now())
    }

    fn run_until(&mut self, until: Instant, watch: &mut dyn Watch) -> Flow {
        let until = clocks::world_instant(until);
        while let Some(due) = self.heartbeats.next_due().filter(|due| *due < until) {
            if self.sim.run_until(due, &mut Adapter { watch, asked: None }) == Flow::Stop
                || self.run_heartbeat_task(watch) == Flow::Stop
            {
                return Flow::Stop;
            }
        }

        self.sim.run_until(until, &mut Adapter { watch, asked: None })
    }

    fn command(
        &mut self,
        host: HostIx,
        command: Command,
        watch: &mut dyn Watch,
    ) -> Option<Result<Reply, Refusal>> {
        let asked = Client::Command(command);
        self.sim.request(host, asked.clone(), &mut Adapter { watch, asked: Some(&asked) })?.1
    }

    fn call(&mut self, host: HostIx, call: Call, watch: &mut dyn Watch) -> Option<CallId> {
        let id = CallId(self.calls);
        self.calls += 1;
        (self.sim.state(host) == HostState::Up).then(|| {
            let asked = Client::Call(id, call);
            self.sim.request(host, asked.clone(), &mut Adapter { watch, asked: Some(&asked) });
            id
        })
    }

    fn at_store(&mut self, request: &Request, watch: &mut dyn Watch) -> Option<Answer> {
        let at = self.sim.now();
        let server = self.sim.service_mut()?;
        let answer = server.at_once(at, request);
        let (at, wall, store) = (clocks::instant(at), server.wall(at), server.ledger());
        watch.transacted(&Transaction { at, wall, host: None, request, answer: &answer, store });
        Some(answer)
    }

    fn with_store(&self, look: &mut dyn FnMut(&LedgerState)) {
        if let Some(server) = self.sim.service() {
            look(server.ledger());
        }
    }

    fn apply(&mut self, fault: &Fault, watch: &mut dyn Watch) -> FaultId {
        if let Fault::Replay { from, to, captured, only, count } = fault {
            let id = self.sim.new_fault();
            self.replay((*from, *to), *captured, only, *count, id);
            return id;
        }
        if let Fault::Stop(host) = fault {
            self.hand_over(*host, watch);
        }
        let id = self.sim.apply_common(fault, &mut Adapter { watch, asked: None });
        if let Fault::Own(own) = fault {
            self.strike(own, id, watch);
        } else if let Fault::Start { host, .. } = fault {
            self.load_secrets(*host);
            self.start_takeover(*host);
        }
        id
    }

    fn reaches_store(&mut self, host: HostIx, is_write: bool) -> bool {
        let now = self.sim.now();
        let Some(server) = self.sim.service_mut() else { return false };

        let mut cause = None;
        let succeeds = server.query(now, host, is_write, &mut |fault| cause = Some(fault)).is_some();
        cause.into_iter().for_each(|fault| self.sim.mark(fault));
        succeeds
    }

    fn inject(&mut self, fault: &ExtraFault) -> bool {
        match fault {
            ExtraFault::FailAccept(host) => self.sim.machine_mut(*host).is_some_and(M::fail_accept),
            ExtraFault::Balance { account, currency, is_altered } => {
                self.sim.service_mut().is_some_and(|server| server.alter(account, currency, *is_altered))
            }
            ExtraFault::ForeignFrames(host) => {
                let secret = &self.configs[host.0].cluster.secret;
                self.sim.machine_mut(*host).is_some_and(|machine| machine.hear_foreign_frames(secret))
            }
            ExtraFault::Takeover => {
                self.enable_takeover();
                true
            }
            ExtraFault::Eviction { node, is_evicted } => {
                self.sim.service_mut().is_some_and(|server| server.set_evicted(node, *is_evicted).is_ok())
            }
            ExtraFault::Backup
            | ExtraFault::FailLookups(_)
            | ExtraFault::Redirect(..)
            | ExtraFault::StateFolder { .. } => false,
        }
    }

    fn configure(&mut self, host: HostIx, config: &Config) {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)[host.0] = Some(config.clone());
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.sim.had_effect(fault)
    }

    fn state(&self, host: HostIx) -> HostState {
        self.sim.state(host)
    }

    fn with_node(&self, host: HostIx, look: &mut dyn FnMut(&Node)) {
        if let Some(machine) = self.sim.machine(host) {
            look(machine.node());
        }
    }

    fn metrics(&self, host: HostIx) -> Option<Metrics> {
        let machine = self.sim.machine(host)?;
        Some(machine.endpoint().map_or_else(|| machine.node().metrics().clone(), Endpoint::metrics))
    }

    fn stats(&self) -> Stats {
        self.sim.stats()
    }

    fn branch(&mut self, salt: u64) {
        for host in (0..self.configs.len()).map(HostIx) {
            if let Some(machine) = self.sim.machine_mut(host) {
                machine.branch(salt);
            }
        }
    }

    fn record_traffic(&mut self) {
        self.sim.record_traffic();
    }

    fn take_traffic(&mut self, before: Instant) -> Vec<Passage> {
        self.sim.take_traffic(clocks::world_instant(before))
    }
}

/// Shows a [`Watch`] what an [`Observer`] sees.
struct Adapter<'a> {
    watch: &'a mut dyn Watch,
    /// What is being handed over, when something is.
    asked: Option<&'a Client>,
}

impl<M: ClusterMachine> Observer<M, StoreServer> for Adapter<'_> {
    fn handled(&mut self, handled: &Handled<'_, M>) -> Flow {
        let Handled { at, now, host, boot, trigger, machine, effects, stuck } = handled;
        let Reports { asks, replies, alarms } = machine.reports();
        let with_stuck: Vec<Alarm>;
        let alarms = if *stuck {
            with_stuck = alarms.iter().cloned().chain(machine.stuck()).collect();
            &with_stuck
        } else {
            alarms
        };
        self.watch.observe(&Step {
            at: clocks::instant(*at),
            now: clocks::now(*now),
            host: *host,
            boot: *boot,
            cause: match trigger {
                Trigger::Boot => Cause::Boot,
                Trigger::Deliver => machine.delivered(),
                Trigger::Request(_) => match self.asked {
                    Some(Client::Call(id, call)) => Cause::Call(*id, call),
                    Some(Client::Command(command)) => Cause::Command(command),
                    None => Cause::Wire,
                },
                Trigger::Stop => Cause::Command(&Command::Leave),
                Trigger::Answered(ask) => Cause::Answered(AskId(*ask)),
                Trigger::Persisted(outcome) => Cause::Disk(written(*outcome)),
                Trigger::Wake => Cause::Wake,
            },
            node: machine.node(),
            counts: machine.endpoint().map_or(Counts::Node, Counts::Endpoint),
            events: effects.events(),
            asks,
            replies,
            frames_sent: effects.frames_sent(),
            bytes_sent: effects.bytes_sent(),
            links: machine.links(),
            alarms,
        })
    }

    fn served(
        &mut self,
        at: firedrill_world::Instant,
        host: HostIx,
        request: &Request,
        done: &Answer,
        server: &StoreServer,
    ) -> Flow {
        let (at, wall, store) = (clocks::instant(at), server.wall(at), server.ledger());
        self.watch.transacted(&Transaction { at, wall, host: Some(host), request, answer: done, store })
    }

    fn down(&mut self, at: firedrill_world::Instant, host: HostIx, boot: u32, graceful: bool) {
        self.watch.down(clocks::instant(at), host, boot, graceful);
    }
}
