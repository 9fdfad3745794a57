//! Steps turmoil when a host has work, and reports what the machines did.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::SystemTime;

use firedrill::system::{Plan, Simulator};
use firedrill_driver::{Codec, Config, RequestError};
use firedrill_machine::simulation::OutputSummary;
use firedrill_world::{
    Duration, Effects, Fault, FaultId, Flow, Handled, HostClock, HostIx, HostState, Instant, Machine, Now,
    Observer, Passage, RequestId, Seed, Stats, Trigger,
};

use crate::disk::Drive;
use crate::host::Program;
use crate::messages::Messages;
use crate::probe::{Bench, Node, SharedBench};
use crate::tcp::Tcp;
use crate::world::{Host, SharedWorld};

/// More than turmoil's queues ever hold, since the model has the window and the driver's timeouts bound the backlog.
const TCP_CAPACITY: usize = 1 << 24;

/// A client that waits for its response.
type Response<M> = Pin<Box<dyn Future<Output = Result<<M as Machine>::Response, RequestError>>>>;

pub(crate) struct Turmoil<M: Machine> {
    pub(crate) sim: turmoil::Sim<'static>,
    pub(crate) world: SharedWorld,
    pub(crate) bench: SharedBench<M>,
    pub(crate) machines: Vec<Option<M>>,
    pub(crate) processes: Vec<Process<M>>,
    pub(crate) addresses: Arc<[SocketAddr]>,
    requested: u64,
}

/// The process of one host, as a drill sees it.
pub(crate) struct Process<M: Machine> {
    /// From the start of the driver to the departure of its machine. The driver may need longer to sync and send the rest.
    pub(crate) is_up: bool,
    /// How many processes the host has had.
    pub(crate) boots: Rc<Cell<u32>>,
    pub(crate) responses: BTreeMap<RequestId, Response<M>>,
    /// The clock faults since the last input. They have an effect only once the machine reads its clock with the next one.
    pub(crate) clock_faults: Vec<FaultId>,
}

impl<M: Machine> Process<M> {
    pub(crate) fn boot(&self) -> u32 {
        self.boots.get().saturating_sub(1)
    }
}

impl<M: Machine + 'static> Turmoil<M> {
    pub(crate) fn new(plan: Plan<'_, M>, codec: Arc<dyn Codec<M>>, configure: fn(Config) -> Config) -> Self {
        let Plan { hosts, names, net, seed, factory, .. } = plan;
        let addresses: Arc<[SocketAddr]> = hosts.iter().map(|host| host.addr).collect();

        let host = |(index, spec): (u64, &firedrill_world::HostSpec)| {
            Host::new(HostClock::new(spec.wall), Drive::new(spec.disk, seed.fork_index("disk", index)))
        };
        let world = SharedWorld::new((0..).zip(hosts).map(host).collect(), Tcp::new(hosts.len(), net, &seed));

        let node = |_| Node {
            handle: None,
            must_stop: false,
            requests: BTreeMap::new(),
            effects: Effects::default(),
            call: None,
        };
        let bench = Rc::new(RefCell::new(Bench {
            machines: Vec::new(),
            nodes: hosts.iter().map(node).collect(),
            messages: Messages::new(hosts.len(), net, seed.fork("messages")),
            factory,
            addresses: Arc::clone(&addresses),
            now: Instant::ZERO,
            handling: None,
            panic: None,
        }));

        let mut engine = Self {
            sim: new_sim(),
            world,
            bench,
            machines: hosts.iter().map(|_| None).collect(),
            processes: Vec::new(),
            addresses,
            requested: 0,
        };

        let peers: Vec<String> =
            names.iter().zip(hosts).map(|(name, host)| format!("{name}={}", host.addr)).collect();
        for (index, spec) in hosts.iter().enumerate() {
            let config = Config::new(&names[index], &peers).expect("a scenario has valid and distinct names");
            let seed = seed.fork_index("host", index as u64);
            engine.register(configure(config), Arc::clone(&codec), seed);

            if spec.from_start {
                engine.note_start(HostIx(index));
            } else {
                engine.sim.crash(spec.addr.ip());
            }
        }
        engine
    }

    /// Adds the next host to turmoil, which starts its program.
    fn register(&mut self, config: Config, codec: Arc<dyn Codec<M>>, seed: Seed) {
        let host = HostIx(self.processes.len());
        let boots = Rc::new(Cell::new(0));
        self.processes.push(Process {
            is_up: false,
            boots: Rc::clone(&boots),
            responses: BTreeMap::new(),
            clock_faults: Vec::new(),
        });

        let program = Rc::new(Program {
            host,
            config,
            codec,
            bench: Rc::clone(&self.bench),
            world: self.world.clone(),
        });
        self.sim.host(self.addresses[host.0].ip(), move || {
            let program = Rc::clone(&program);
            let boots = Rc::clone(&boots);
            let seed = seed.clone();
            async move { program.run(seed.fork_index("boot", boots.get().into())).await }
        });
    }

    /// Records that turmoil has a new program for this host, which runs in the next step.
    pub(crate) fn note_start(&mut self, host: HostIx) {
        let process = &mut self.processes[host.0];
        process.is_up = true;
        process.boots.set(process.boots.get() + 1);

        let world = &mut *self.world.lock();
        world.hosts[host.0].has_power = true;
        world.hosts[host.0].clock.boot(world.now);
        world.needs_step = true;
    }

    /// Drops the machine of a host, with its undelivered messages and open requests, and tells the observer.
    pub(crate) fn note_end(&mut self, host: HostIx, is_graceful: bool, observer: &mut dyn Observer<M>) {
        self.machines[host.0] = None;

        let bench = &mut *self.bench.borrow_mut();
        bench.messages.empty_inbox(host);
        let node = &mut bench.nodes[host.0];
        node.handle = None;
        node.must_stop = false;
        node.requests.clear();

        let now = self.world.lock().now;
        let process = &mut self.processes[host.0];
        process.is_up = false;
        process.responses.clear();
        observer.down(now, host, process.boot(), is_graceful);
    }

    /// Runs every host until it is idle, or has to wait for its next turn.
    fn step(&mut self, now: Instant) {
        let mut bench = self.bench.borrow_mut();
        bench.now = now;
        std::mem::swap(&mut bench.machines, &mut self.machines);
        drop(bench);

        let stepped = self.sim.step();

        let mut bench = self.bench.borrow_mut();
        std::mem::swap(&mut bench.machines, &mut self.machines);
        if let Some(panic) = bench.panic.take() {
            std::panic::resume_unwind(panic);
        }
        stepped.expect("the program of a host never ends");

        let mut world = self.world.lock();
        world.step += 1;
        for host in (0..self.machines.len()).map(HostIx) {
            if std::mem::take(&mut world.hosts[host.0].wants_turn) {
                world.wake_driver(host);
            }
        }
    }

    /// Reports all calls of a step together. They are at the same instant on different hosts, so none has caused another.
    fn report(&mut self, at: Instant, observer: &mut dyn Observer<M>) -> Flow {
        let mut flow = Flow::Continue;

        for host in (0..self.machines.len()).map(HostIx) {
            let mut bench = self.bench.borrow_mut();
            let Node { effects, call, .. } = &mut bench.nodes[host.0];
            let Some(call) = call.take() else { continue };

            let process = &mut self.processes[host.0];
            for fault in process.clock_faults.drain(..) {
                self.world.lock().faults.mark(fault);
            }

            // Responses are read from the driver's handle, so that the drill sees what a real caller would.
            for id in call.answered {
                if let Some(mut response) = process.responses.remove(&id)
                    && let Poll::Ready(Ok(response)) = poll_once(&mut response)
                {
                    effects.respond(id, response);
                }
            }

            let machine = self.machines[host.0].as_ref().expect("it has just been called");
            let handled = Handled {
                at,
                now: call.now,
                host,
                boot: process.boot(),
                trigger: call.trigger,
                machine,
                effects,
                stuck: call.is_stuck,
            };
            if observer.handled(&handled) == Flow::Stop {
                flow = Flow::Stop;
            }

            let has_departed = effects.departed;
            bench.messages.stats.events += 1;
            drop(bench);
            if has_departed {
                self.note_end(host, true, observer);
            }
        }
        flow
    }
}

/// turmoil's own time and randomness decide nothing: its links are instant, and no host reads its clock.
fn new_sim() -> turmoil::Sim<'static> {
    turmoil::Builder::new()
        .rng_seed(0)
        .epoch(SystemTime::UNIX_EPOCH)
        .min_message_latency(Duration::ZERO)
        .max_message_latency(Duration::ZERO)
        .tcp_capacity(TCP_CAPACITY)
        .ephemeral_ports(10_000..=u16::MAX)
        .build()
}

fn poll_once<T>(future: &mut Pin<Box<dyn Future<Output = T>>>) -> Poll<T> {
    future.as_mut().poll(&mut Context::from_waker(Waker::noop()))
}

impl<M: Machine + 'static> Simulator<M> for Turmoil<M> {
    fn now(&self) -> Instant {
        self.world.lock().now
    }

    fn delayed_until(&self) -> Instant {
        let world = self.world.lock();
        let messages = world.tcp.links.delayed_until().max(self.bench.borrow().messages.delayed_until());

        world.hosts.iter().map(|host| host.drive.delayed_until).fold(messages, Instant::max)
    }

    fn state(&self, host: HostIx) -> HostState {
        if !self.processes.get(host.0).is_some_and(|process| process.is_up) {
            HostState::Down
        } else if self.world.lock().hosts[host.0].pause.is_some() {
            HostState::Paused
        } else {
            HostState::Up
        }
    }

    fn machine(&self, host: HostIx) -> Option<&M> {
        self.machines.get(host.0)?.as_ref()
    }

    fn clock(&self, host: HostIx) -> Option<Now> {
        let world = self.world.lock();
        Some(world.hosts.get(host.0)?.clock.read(world.now))
    }

    fn handling(&self) -> Option<(HostIx, Trigger)> {
        self.bench.borrow().handling
    }

    fn stats(&self) -> Stats {
        self.bench.borrow().messages.stats
    }

    fn had_effect(&self, fault: FaultId) -> bool {
        self.world.lock().faults.had_effect(fault)
    }

    fn run_until(&mut self, until: Instant, observer: &mut dyn Observer<M>) {
        loop {
            let mut world = self.world.lock();
            let Some(now) = world.next_moment().filter(|moment| *moment < until) else {
                world.now = world.now.max(until);
                return;
            };

            world.advance_to(now);
            let needs_step = std::mem::take(&mut world.needs_step);
            drop(world);

            if needs_step {
                self.step(now);
                if self.report(now, observer) == Flow::Stop {
                    return;
                }
            }
        }
    }

    fn request(&mut self, host: HostIx, request: M::Request) -> Option<RequestId> {
        let state = self.state(host);
        if state == HostState::Down || (state == HostState::Paused && !M::KEEPS_REQUESTS) {
            return None;
        }
        let handle = self.bench.borrow().nodes[host.0].handle.clone()?;

        let id = RequestId(self.requested);
        self.requested += 1;

        // The first poll puts the request into the driver's queue.
        let mut response: Response<M> = Box::pin(async move { handle.request((id, request)).await });
        if poll_once(&mut response).is_pending() {
            self.processes[host.0].responses.insert(id, response);
        }
        self.world.lock().needs_step = true;
        Some(id)
    }

    fn apply(&mut self, fault: &Fault, observer: &mut dyn Observer<M>) -> FaultId {
        let id = self.world.lock().faults.add();
        if self.inject_fault(fault, id, observer) {
            self.world.lock().faults.mark(id);
        }
        id
    }

    fn summarize_outputs(&mut self) {
        for node in &mut self.bench.borrow_mut().nodes {
            node.effects.summary = Some(OutputSummary::default());
        }
    }

    fn record_traffic(&mut self) {
        self.bench.borrow_mut().messages.passages = Some(Vec::new());
    }

    fn take_traffic(&mut self, before: Instant) -> Vec<Passage> {
        self.bench.borrow_mut().messages.take_passages(before)
    }
}
