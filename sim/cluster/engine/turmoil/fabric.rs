//! What the engine and its hosts share: who runs where, what the links do, and what was seen.
//!
//! All of it is behind one lock that is held briefly, and never across an await or a call into turmoil's network. A
//! simulation is one thread, so nobody ever waits for it.

use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use firedrill_core::config::{Config, Secret};
use firedrill_core::io::{Refusal, Reply};
use firedrill_core::issuance::writer::Batch;
use firedrill_runtime::NodeHandle;
use firedrill_world::quirks::Sockets;
use firedrill_world::{
    Capture, Directory, Disk, DiskHealth, Duration, Fate, FaultId, FaultLog, HostClock, HostIx, Instant,
    LinkSpec, Network, Now, Seed, Sieve, Stats, Traffic, WallTime,
};
use tokio::sync::{Notify, Semaphore, mpsc, oneshot};

use super::database_state::{Databases, Late, StateFolder};
use super::options::TurmoilOptions;
use super::pipe_state::{Pipe, PipeId};
use super::probes::Probes;
use super::record::{Record, What};
use super::timers::Idle;
use super::visit::Visit;
use crate::engine::api::{ClientAction, Observation};
use crate::engine::store_server::StoreServer;
use crate::engine::{Database, history};
use crate::scenario::model::Host;

/// Connections that may be on their way to one host at once: turmoil's listener panics at 64.
const CONNECTS_MAX: usize = 32;

/// Shared by the engine and everything that runs on its hosts. Clones are the same.
#[derive(Clone)]
pub(super) struct Fabric(Arc<Mutex<State>>);

/// What a hold keeps.
pub(super) enum Parcel {
    /// A frame.
    Frame { pipe: PipeId, frame: Bytes },
    /// A packet of a connection: the waiting task is notified when it arrives.
    Signal(oneshot::Sender<Instant>),
}

/// What has become of the name lookups of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lookups {
    None,
    Answered,
    Failing,
}

/// One host as everybody sees it.
pub(super) struct Place {
    /// Its configuration, with its present address.
    pub(super) config: Config,
    /// The settings that its next restart adopts.
    pub(super) pending: Option<Config>,
    pub(super) clock: HostClock,
    pub(super) disk: Disk<Batch>,
    /// When the write under way is answered, if it is.
    pub(super) disk_due: Option<Instant>,
    pub(super) disk_changed: Arc<Notify>,
    pub(super) up: bool,
    /// The number of the running boot, or of the last one.
    pub(super) boot: u32,
    pub(super) boots: u32,
    /// The fault that holds it, while paused.
    pub(super) paused: Option<FaultId>,
    /// Where it listens, once it does.
    pub(super) port: Option<u16>,
    /// Whether this boot has handled an input. The watch knows nothing of it before.
    pub(super) has_stepped: bool,
    pub(super) handle: Option<NodeHandle>,
    /// Passes actions to the service that embeds the node.
    pub(super) clients: Option<mpsc::UnboundedSender<ClientAction>>,
    /// The readiness that was last reported for this boot.
    is_ready: Option<bool>,
    pub(super) probes: Option<Probes>,
    pub(super) is_stopping: bool,
    /// Where its store URL leads.
    pub(super) database: Database,
    /// Whether its next accept has to fail.
    pub(super) fails_accept: bool,
    pub(super) lookups: Lookups,
    /// In this boot, received frames that are signed with this secret are [translated](crate::engine::dialect).
    pub(super) foreign_secret: Option<Secret>,
    pub(super) state_folder: StateFolder,
    /// Asks the process for a graceful departure.
    pub(super) stop: Arc<Notify>,
    /// The process has departed and its kernel has nothing left to send.
    pub(super) finished: bool,
    /// Who waits for it to be resumed, or to listen.
    waiting: Vec<Waker>,
    /// Bounds the connections on their way to it.
    pub(super) connects: Arc<Semaphore>,
    /// Clock faults that no handled input has felt yet, with the moment from which one does.
    clock_faults: Vec<(FaultId, Instant)>,
}

/// Everything.
pub(super) struct State {
    pub(super) tick: Duration,
    /// True time at the end of the last tick; within one, the host that runs knows better.
    pub(super) ticked_to: Instant,
    pub(super) idle: Idle,
    /// How often the lock was taken. Whatever a host does takes it, so a tick in which it was not taken was idle.
    pub(super) locked: u64,
    /// What boots draw from.
    boots: Seed,
    pub(super) hosts: Vec<Place>,
    pub(super) directory: Directory,
    pub(super) net: Network<Parcel>,
    pub(super) faults: FaultLog,
    pub(super) capture: Option<Capture<Bytes>>,
    pub(super) stats: Stats,
    pub(super) traffic: Option<Traffic>,
    /// The store of the netting, where any host has a netting.
    pub(super) server: Option<StoreServer>,
    /// When it was asked last.
    asked_at: Instant,
    /// Requests to it that nobody waits for any more, until they are carried out.
    pub(super) late: Vec<Late>,
    pub(super) databases: Databases,
    /// The name server: host names with their ports.
    pub(super) names: BTreeMap<String, HostIx>,
    pub(super) sockets: Sockets,
    /// Whether an expectation needs readiness, which costs a check after each tick.
    pub(super) reports_readiness: bool,
    pub(super) pipes: BTreeMap<PipeId, Pipe>,
    pub(super) next_pipe: u64,
    pub(super) visits: VecDeque<Visit>,
    pub(super) visits_wanted: Arc<Notify>,
    pub(super) records: Vec<Record>,
    /// The answer to the last command.
    pub(super) reply: Option<Result<Reply, Refusal>>,
    #[cfg(test)]
    pub(super) bomb: Option<HostIx>,
}

/// What happens to a packet of a connection.
enum Crossing {
    Lost,
    Held(oneshot::Receiver<Instant>),
    Arrives(Instant),
}

/// turmoil's address of a host.
pub(super) fn ip_of(host: HostIx) -> IpAddr {
    IpAddr::V4(Ipv4Addr::from(Ipv4Addr::new(10, 0, 0, 1).to_bits() + number(host)))
}

/// The host that has this address in turmoil; `None` for strangers.
pub(super) fn host_of(ip: IpAddr, hosts: usize) -> Option<HostIx> {
    (0..hosts).map(HostIx).find(|host| ip_of(*host) == ip)
}

/// A host as the network model counts them.
pub(super) fn number(host: HostIx) -> u32 {
    u32::try_from(host.0).expect("hosts are few")
}

impl Fabric {
    pub(super) fn new(
        hosts: &[Host],
        net: &LinkSpec,
        seed: &Seed,
        tick: Duration,
        TurmoilOptions { sabotage, keep_frames, .. }: TurmoilOptions,
    ) -> Self {
        let mut directory = Directory::default();
        let places = hosts.iter().enumerate().map(|(index, host)| {
            directory.set(number(HostIx(index)), host.listens_at());
            Place {
                config: host.node_config(),
                pending: crate::scenario::rollout::at_first_restart(host),
                clock: HostClock::new(WallTime::AT_START.offset_micros(host.wall_offset_us)),
                disk: Disk::new(DiskHealth::GOOD, seed.fork_index("disk", index as u64).rng())
                    .with(history::records(host)),
                disk_due: None,
                disk_changed: Arc::new(Notify::new()),
                up: false,
                boot: 0,
                boots: 0,
                paused: None,
                port: None,
                has_stepped: false,
                handle: None,
                clients: None,
                is_ready: None,
                probes: None,
                is_stopping: false,
                database: Database::Original,
                fails_accept: false,
                lookups: Lookups::None,
                foreign_secret: None,
                state_folder: StateFolder::default(),
                stop: Arc::new(Notify::new()),
                finished: false,
                waiting: Vec::new(),
                connects: Arc::new(Semaphore::new(CONNECTS_MAX)),
                clock_faults: Vec::new(),
            }
        });
        Self(Arc::new(Mutex::new(State {
            tick,
            ticked_to: Instant::ZERO,
            idle: Idle::default(),
            locked: 0,
            boots: seed.fork("hosts"),
            hosts: places.collect(),
            directory,
            net: Network::new(hosts.len(), net, seed.fork("network")),
            faults: FaultLog::default(),
            capture: keep_frames.then(|| Capture::new(hosts.len())),
            stats: Stats::default(),
            traffic: None,
            server: hosts
                .iter()
                .any(|host| host.netting.is_some())
                .then(|| StoreServer::new(hosts.len(), seed, sabotage).with_journal()),
            asked_at: Instant::ZERO,
            late: Vec::new(),
            databases: Databases::default(),
            names: BTreeMap::new(),
            reports_readiness: false,
            sockets: Sockets::new(seed.fork("sockets")),
            pipes: BTreeMap::new(),
            next_pipe: 0,
            visits: VecDeque::new(),
            visits_wanted: Arc::new(Notify::new()),
            records: Vec::new(),
            reply: None,
            #[cfg(test)]
            bomb: None,
        })))
    }

    /// Everything, for a moment. After a panic it is what the panic left.
    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.locked += 1;
        state
    }

    /// Records the health of a node with netting, if it has changed.
    pub(super) fn observe_health(&self, host: HostIx) {
        // The node reads its clock through the fabric, so that must not be locked meanwhile.
        let Some(mut probes) = self.lock().hosts[host.0].probes.take() else { return };
        let health = probes.poll();

        let mut state = self.lock();
        if !state.hosts[host.0].has_stepped {
            // The watch does not know this boot yet.
            probes.forget();
        } else if let Some(health) = health {
            state.observe(host, Observation::Health(health));
        }
        state.hosts[host.0].probes = Some(probes);
    }

    /// Records the readiness of a node with netting, if it has changed.
    pub(super) fn observe_readiness(&self, host: HostIx) {
        let handle = self.lock().hosts[host.0].handle.clone();
        let Some(is_ready) = handle.filter(NodeHandle::has_netting).map(|node| node.is_ready()) else {
            return;
        };

        let mut state = self.lock();
        // As on the event engine, expectations do not hold a shutdown against a node.
        if !state.hosts[host.0].is_stopping
            && state.hosts[host.0].is_ready.replace(is_ready) != Some(is_ready)
        {
            state.observe(host, Observation::Ready(is_ready));
        }
    }

    /// Runs a future of a host's process, except while the host is paused.
    pub(super) async fn process<F: Future>(&self, host: HostIx, future: F) -> F::Output {
        let mut future = std::pin::pin!(future);
        poll_fn(|context| {
            std::task::ready!(self.poll_running(host, context));
            future.as_mut().poll(context)
        })
        .await
    }

    /// Ready while the host's process may run. What asks in vain is an input or a timer that the pause keeps.
    pub(super) fn poll_running(&self, host: HostIx, context: &Context<'_>) -> Poll<()> {
        let state = &mut *self.lock();
        let place = &mut state.hosts[host.0];
        if !place.up {
            // The process has exited, and only its kernel is still sending.
            return Poll::Pending;
        }
        if !place.has_stepped {
            // As on the event engine, a pause takes hold after the boot. Otherwise no expectation could ask the node.
            return Poll::Ready(());
        }

        let Some(fault) = place.paused else { return Poll::Ready(()) };
        place.waiting.push(context.waker().clone());
        state.faults.mark(fault);
        Poll::Pending
    }

    /// Waits until the host's process accepts a connection that has reached it: while it is paused or booting,
    /// its kernel keeps it waiting; a host that is down, or goes down meanwhile, is never heard.
    pub(super) async fn accepting(&self, host: HostIx) -> u16 {
        let mut reached = None;
        poll_fn(|context| {
            let place = &mut self.lock().hosts[host.0];
            if !place.up || *reached.get_or_insert(place.boot) != place.boot {
                return Poll::Pending;
            }
            match place.port {
                Some(port) if place.paused.is_none() => Poll::Ready(port),
                Some(_) | None => {
                    place.waiting.push(context.waker().clone());
                    Poll::Pending
                }
            }
        })
        .await
    }

    /// A packet of a connection goes from one host to another: returns when it arrives, less `early`, and never
    /// if it is lost.
    pub(super) async fn crosses(&self, from: HostIx, to: HostIx, early: Duration) {
        let crossing = self.lock().signal(from, to);
        let at = match crossing {
            Crossing::Lost => None,
            Crossing::Held(released) => released.await.ok(),
            Crossing::Arrives(at) => Some(at),
        };
        let Some(at) = at else { return std::future::pending().await };
        let wait = at.since(self.lock().now().after(early));
        if wait > Duration::ZERO {
            self.sleep(wait).await;
        }
        let swallowed = self.lock().swallows(from, to);
        if swallowed {
            std::future::pending().await
        }
    }
}

impl State {
    /// True time: that of the host that runs, or the end of the last tick when none does.
    pub(super) fn now(&self) -> Instant {
        turmoil::sim_elapsed()
            .map_or(self.ticked_to, |elapsed| Instant::ZERO.after(elapsed + self.idle.leapt))
    }

    /// Both clocks of a host.
    pub(super) fn clocks(&self, host: HostIx) -> Now {
        self.hosts[host.0].clock.read(self.now())
    }

    /// When the store is asked now. Within a tick hosts run one after the other, each from the tick's start; the store
    /// has one time, in which what comes later is later.
    pub(super) fn at_store(&mut self) -> Instant {
        self.asked_at = self.asked_at.max(self.now());
        self.asked_at
    }

    /// Records what a client has received.
    pub(super) fn observe(&mut self, host: HostIx, observation: Observation) {
        let what = What::Received(observation);
        self.records.push(Record { at: self.now(), host, boot: self.hosts[host.0].boot, what });
    }

    /// A new process is about to start.
    pub(super) fn boot(&mut self, host: HostIx) {
        let now = self.now();
        let place = &mut self.hosts[host.0];
        place.boot = place.boots;
        place.boots += 1;
        place.up = true;
        place.finished = false;
        place.foreign_secret = None;
        place.lookups = Lookups::None;
        place.stop = Arc::new(Notify::new());
        place.connects = Arc::new(Semaphore::new(CONNECTS_MAX));
        place.clock.boot(now);
    }

    /// What the present boot of a host draws from.
    pub(super) fn seed(&self, host: HostIx) -> Seed {
        let boot = u64::from(self.hosts[host.0].boot);
        self.boots.fork_index("host", host.0 as u64).fork_index("boot", boot)
    }

    /// The process is gone; its kernel may still have something to send.
    pub(super) fn ended(&mut self, host: HostIx) {
        let place = &mut self.hosts[host.0];
        place.up = false;
        place.paused = None;
        place.port = None;
        place.has_stepped = false;
        place.handle = None;
        place.clients = None;
        place.is_ready = None;
        place.probes = None;
        place.is_stopping = false;
    }

    /// Wakes the tasks that wait for a host.
    pub(super) fn wake(&mut self, host: HostIx) {
        for waker in self.hosts[host.0].waiting.drain(..) {
            waker.wake();
        }
    }

    /// Whether a cut swallows what arrives on this way now.
    pub(super) fn swallows(&mut self, from: HostIx, to: HostIx) -> bool {
        self.net.swallows_arrival(number(from), number(to), &mut self.faults)
    }

    fn signal(&mut self, from: HostIx, to: HostIx) -> Crossing {
        let now = self.now();
        match self.net.fate(now, number(from), number(to), None, &mut self.faults) {
            Fate::Lost => Crossing::Lost,
            Fate::Held => {
                let (sender, receiver) = oneshot::channel();
                self.net.keep(number(from), number(to), Parcel::Signal(sender));
                Crossing::Held(receiver)
            }
            Fate::Arrives { at, .. } => Crossing::Arrives(at),
        }
    }

    /// Ends the hold of a way: what was kept is sent now, in order. True when it was held.
    pub(super) fn release(&mut self, from: HostIx, to: HostIx) -> bool {
        let held = self.net.release(from.0, to.0);
        self.let_go(from, to, held)
    }

    /// Ends the cut or hold of one kind of frame, likewise.
    pub(super) fn unsift(&mut self, from: HostIx, to: HostIx, sieve: (Sieve, &'static str)) -> bool {
        let held = self.net.unsift(from.0, to.0, sieve);
        self.let_go(from, to, held)
    }

    fn let_go(&mut self, from: HostIx, to: HostIx, held: Option<VecDeque<Parcel>>) -> bool {
        let Some(held) = held else { return false };
        for parcel in held {
            match parcel {
                Parcel::Frame { pipe, frame } => self.relaunch(pipe, frame),
                Parcel::Signal(sender) => {
                    if let Crossing::Arrives(at) = self.signal(from, to) {
                        // Nobody waits any more: the dial was given up.
                        let _ = sender.send(at);
                    }
                }
            }
        }
        true
    }

    /// Changes a host's clock; the fault has an effect with the first input handled `felt_after` from now.
    pub(super) fn change_clock(
        &mut self,
        host: HostIx,
        fault: FaultId,
        felt_after: Duration,
        change: impl FnOnce(&mut HostClock, Instant) -> bool,
    ) {
        let now = self.now();
        let place = &mut self.hosts[host.0];
        if change(&mut place.clock, now) {
            place.clock_faults.push((fault, now.after(felt_after)));
        }
    }

    /// An input was handled: clock faults up to now have been felt.
    pub(super) fn feel_clock_faults(&mut self, host: HostIx, at: Instant) {
        let log = &mut self.faults;
        self.hosts[host.0].clock_faults.retain(|(fault, felt_from)| {
            let felt = at >= *felt_from;
            if felt {
                log.mark(*fault);
            }
            !felt
        });
    }
}
