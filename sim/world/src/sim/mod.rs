//! The simulator: hosts, queue and time, for any [`Machine`].
//!
//! Time jumps from one due thing to the next. Everything due at one instant is handled in the order it was
//! scheduled; nothing is ever handled early. The run is a function of seed, machines and calls alone.
//!
//! - **A wake-up** is kept once per host, at the earliest time asked for so far. When it comes due and the
//!   machine has moved its deadline meanwhile, it is put off: machines may move deadlines at will.
//!   One that is handled and still due would hold time for ever: it is an alarm, and put off.
//! - **A cut** acts on sending and on arrival: what is in flight when it begins is swallowed as well.
//! - **Power loss** drops what is not durable. What the host had sent is on the wire and arrives; what is
//!   under way to it arrives at whoever is up at that address then, which may be its next boot.
//! - **A graceful end** keeps every write, and happens after everything the machine left is carried out.
//! - **A pause** keeps inputs and due timers and hands them over in order at the moment of resuming. Clocks run
//!   on, and so does the host's own part in receiving ([`Machine::held`]). A departure asked of a paused host
//!   waits likewise.
//!
//! Absent: what faults do, which [`levers`] holds, and what a message means. Scripted strangers come in with [`Sim::inject`], and what answers them
//! leaves the world.

mod levers;
mod sending;
mod service;
mod tap;
mod under_way;

use std::collections::VecDeque;
use std::net::SocketAddr;

use firedrill_machine::simulation::{DiskHealth, FaultId};
use firedrill_machine::{Duration, Effects, HostIx, Input, Instant, Machine, Now, RequestId, Seed, Source};

use self::under_way::{Answer, Asked, Packet};
use crate::capture::Capture;
use crate::clock::HostClock;
use crate::directory::{Directory, Route};
use crate::disk::Disk;
use crate::fault_log::FaultLog;
use crate::host::{HostSpec, HostState};
use crate::machine::{Boot, Trigger};
use crate::network::{LinkSpec, Network, Sieve};
use crate::observer::{Flow, Handled, Observer};
use crate::queue::{Entry, Queue, Slab, What};
use crate::service::{NoService, Service, Uses};
use crate::traffic::Traffic;

/// Counts of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Stats {
    /// Events handled.
    pub events: u64,
    /// Frames delivered to a host.
    pub frames_delivered: u64,
    /// Frames that a fault or the link swallowed.
    pub frames_lost: u64,
    /// Bytes of the frame bodies sent.
    pub bytes_sent: u64,
}

/// Makes the machine of a boot.
type Factory<M> = Box<dyn FnMut(Boot<'_, <M as Machine>::Record>) -> M + Send>;

/// One host.
struct HostSlot<M: Machine> {
    running: Option<M>,
    /// Whether the machine runs on without its process.
    has_power: bool,
    /// The number of the running boot, or of the last one.
    boot: u32,
    boots: u32,
    addr: SocketAddr,
    clock: HostClock,
    disk: Disk<M::Record>,
    route: Route,
    /// When the live wake-up is due, if there is one, and which of the queue's entries it is.
    wake: Option<Instant>,
    wake_generation: u32,
    /// The next wake-up is for a change from outside, of which `next_wake` cannot know yet.
    must_wake: bool,
    /// What a machine with a file system is told of its disk.
    health: (DiskHealth, Option<FaultId>),
    /// The fault that holds it, while paused.
    paused: Option<FaultId>,
    backlog: VecDeque<What>,
    /// What clients asked while it was paused.
    requests: VecDeque<(RequestId, M::Request)>,
    /// Clock faults that no handled input has felt yet, with the moment after which one does.
    clock_faults: Vec<(FaultId, Instant)>,
}

/// A cluster of machines under simulated time.
pub struct Sim<M: Machine, S: Service = NoService> {
    now: Instant,
    queue: Queue,
    packets: Slab<Packet<M::Message>>,
    requested: u64,
    hosts: Vec<HostSlot<M>>,
    directory: Directory,
    net: Network<Packet<M::Message>>,
    /// Strangers by the number of their station past the hosts: which fault brought them.
    strangers: Vec<FaultId>,
    stranger_latency: Duration,
    capture: Option<Capture<M::Message>>,
    /// The service that the hosts use, if there is one.
    service: Option<S>,
    asked: Slab<Asked<S>>,
    answers: Slab<Answer<S>>,
    effects: Effects<M>,
    /// Who handles what right now. It stays when a machine panics.
    handling: Option<(HostIx, Trigger)>,
    traffic: Option<Box<Traffic>>,
    faults: FaultLog,
    stats: Stats,
    seed: Seed,
    factory: Factory<M>,
}

impl<M: Machine, S: Service> std::fmt::Debug for Sim<M, S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sim")
            .field("now", &self.now)
            .field("hosts", &self.hosts.len())
            .field("stats", &self.stats)
            .finish_non_exhaustive()
    }
}

/// How long a wake-up is put off that would come again and again at the same moment.
const STUCK_PAUSE: Duration = Duration::from_millis(1);

fn host_number(index: usize) -> u32 {
    u32::try_from(index).expect("hosts are few")
}

impl<M: Uses<S>, S: Service> Sim<M, S> {
    /// A run at true time zero; hosts that are there from the start boot with the first advance.
    pub fn new(
        hosts: &[HostSpec],
        link: &LinkSpec,
        seed: &Seed,
        factory: impl FnMut(Boot<'_, M::Record>) -> M + Send + 'static,
    ) -> Self {
        Self::with_disks(hosts, link, seed, Vec::new(), factory)
    }

    /// The same, of hosts with something on their disks: the records of the first host, of the second, and so on.
    pub fn with_disks(
        hosts: &[HostSpec],
        link: &LinkSpec,
        seed: &Seed,
        disks: Vec<Vec<M::Record>>,
        factory: impl FnMut(Boot<'_, M::Record>) -> M + Send + 'static,
    ) -> Self {
        let mut disks = disks.into_iter();
        let mut directory = Directory::default();
        let slots = hosts.iter().enumerate().map(|(index, spec)| {
            directory.set(host_number(index), spec.addr);
            HostSlot {
                running: None,
                has_power: false,
                boot: 0,
                boots: 0,
                addr: spec.addr,
                clock: HostClock::new(spec.wall),
                disk: Disk::new(spec.disk, seed.fork_index("disk", index as u64).rng())
                    .with(disks.next().unwrap_or_default()),
                route: Route::default(),
                wake: None,
                wake_generation: 0,
                must_wake: false,
                health: (spec.disk, None),
                paused: None,
                backlog: VecDeque::new(),
                requests: VecDeque::new(),
                clock_faults: Vec::new(),
            }
        });
        let mut sim = Self {
            now: Instant::ZERO,
            queue: Queue::default(),
            packets: Slab::default(),
            requested: 0,
            hosts: slots.collect(),
            directory,
            net: Network::new(hosts.len(), link, seed.fork("network")),
            strangers: Vec::new(),
            stranger_latency: link.latency_min,
            capture: None,
            service: None,
            asked: Slab::default(),
            answers: Slab::default(),
            effects: Effects::default(),
            handling: None,
            traffic: None,
            faults: FaultLog::default(),
            stats: Stats::default(),
            seed: seed.fork("hosts"),
            factory: Box::new(factory),
        };
        for (index, _) in hosts.iter().enumerate().filter(|(_, spec)| spec.from_start) {
            let boot = sim.make(index);
            sim.queue.push(Instant::ZERO, host_number(index), What::Boot(boot));
        }
        sim
    }

    /// Keeps the last frames of every directed pair, for `Sim::captured`.
    pub fn keep_frames(&mut self) {
        self.capture = Some(Capture::new(self.hosts.len()));
    }

    /// Lets observers see [`Effects::summary`] from now on.
    #[doc(hidden)]
    pub fn summarize_outputs(&mut self) {
        self.effects.summary = Some(firedrill_machine::simulation::OutputSummary::default());
    }

    /// True time of the run.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// When the last message arrives, or the last write completes, that a fault has slowed down. That can be long after the fault has ended.
    #[doc(hidden)]
    pub fn delayed_until(&self) -> Instant {
        self.hosts.iter().map(|host| host.disk.delayed_until).fold(self.net.delayed_until(), Instant::max)
    }

    /// Who handles what right now: after a panic, the machine that it came from.
    pub const fn handling(&self) -> Option<(HostIx, Trigger)> {
        self.handling
    }

    /// Counts so far.
    pub fn stats(&self) -> Stats {
        self.stats
    }

    /// What a host is doing; an unknown one is down.
    pub fn state(&self, host: HostIx) -> HostState {
        match self.hosts.get(host.0) {
            Some(slot) if slot.running.is_some() && slot.paused.is_some() => HostState::Paused,
            Some(slot) if slot.running.is_some() => HostState::Up,
            Some(_) | None => HostState::Down,
        }
    }

    /// A running (or paused) host's machine.
    pub fn machine(&self, host: HostIx) -> Option<&M> {
        self.hosts.get(host.0)?.running.as_ref()
    }

    /// A running (or paused) host's machine, for a fault that lives inside it.
    pub fn machine_mut(&mut self, host: HostIx) -> Option<&mut M> {
        self.hosts.get_mut(host.0)?.running.as_mut()
    }

    /// What a host's clocks read now.
    pub fn clock(&self, host: HostIx) -> Option<Now> {
        self.hosts.get(host.0).map(|slot| slot.clock.read(self.now))
    }

    /// A host's present address.
    pub fn addr(&self, host: HostIx) -> Option<SocketAddr> {
        self.hosts.get(host.0).map(|slot| slot.addr)
    }

    /// Handles everything due before `until`, then moves time there; stays at the moment of the last handled
    /// input when the observer stops it.
    pub fn run_until(&mut self, until: Instant, observer: &mut impl Observer<M, S>) -> Flow {
        while let Some(entry) = self.queue.pop_before(until) {
            self.now = entry.at();
            if self.due(entry, observer) == Flow::Stop {
                return Flow::Stop;
            }
        }
        self.now = self.now.max(until);
        Flow::Continue
    }

    /// Hands a client's request to a host that is up, and not paused unless its machine [keeps](Machine::KEEPS_REQUESTS) them;
    /// `None` when it is not. The response is there if
    /// the machine gave it in this very call; observers see the others.
    pub fn request(
        &mut self,
        host: HostIx,
        request: M::Request,
        observer: &mut impl Observer<M, S>,
    ) -> Option<(RequestId, Option<M::Response>)> {
        let state = self.state(host);
        if state != HostState::Up && !(state == HostState::Paused && M::KEEPS_REQUESTS) {
            return None;
        }
        let id = RequestId(self.requested);
        self.requested += 1;
        let slot = &mut self.hosts[host.0];
        if let Some(fault) = slot.paused {
            slot.requests.push_back((id, request));
            slot.backlog.push_back(What::Requested);
            self.faults.mark(fault);
            return Some((id, None));
        }
        self.dispatch(host_number(host.0), Input::Request { id, request }, observer);
        let given = self.effects.responses.iter().position(|(to, _)| *to == id);
        Some((id, given.map(|at| self.effects.responses.swap_remove(at).1)))
    }

    /// Makes the machine of the next boot; its first input is still to come.
    fn make(&mut self, index: usize) -> u32 {
        let slot = &mut self.hosts[index];
        slot.boot = slot.boots;
        slot.boots += 1;
        slot.clock.boot(self.now);
        let seed = self.seed.fork_index("host", index as u64).fork_index("boot", u64::from(slot.boot));
        slot.running = Some((self.factory)(Boot {
            host: HostIx(index),
            boot: slot.boot,
            source: Source(host_number(index)),
            addr: slot.addr,
            now: slot.clock.read(self.now),
            seed,
            recovered: slot.disk.durable(),
            written_ago: slot.disk.written().and_then(|then| slot.clock.uptime(self.now).since(then)),
        }));
        if let Some(machine) = slot.running.as_mut().filter(|_| M::HAS_FILE_SYSTEM) {
            machine.disk_changed(slot.health.0, slot.health.1);
        }
        slot.boot
    }

    /// The process is gone.
    #[cold]
    fn end(&mut self, index: usize, graceful: bool, observer: &mut impl Observer<M, S>) {
        let slot = &mut self.hosts[index];
        slot.running = None;
        slot.has_power = graceful;
        slot.paused = None;
        slot.wake = None;
        slot.wake_generation = slot.wake_generation.wrapping_add(1);
        if let Some(fault) = slot.disk.end(graceful) {
            self.faults.mark(fault);
        }
        slot.requests.clear();
        let boot = slot.boot;
        for what in std::mem::take(&mut slot.backlog) {
            self.drop_kept(what);
        }
        observer.down(self.now, HostIx(index), boot, graceful);
    }

    /// Frees what a backlog entry held.
    fn drop_kept(&mut self, what: What) {
        match what {
            What::Deliver(slot) | What::Kept(slot) => {
                if let Some(packet) = self.packets.take(slot) {
                    self.count_lost(&packet.message);
                }
            }
            What::Answered(slot) => drop(self.answers.take(slot)),
            What::Asked(_)
            | What::Boot(_)
            | What::Stop(_)
            | What::Wake(_)
            | What::Persisted(_)
            | What::Requested => {}
        }
    }

    fn due(&mut self, entry: Entry, observer: &mut impl Observer<M, S>) -> Flow {
        if let What::Asked(slot) = entry.what {
            return self.asked(entry.host, slot, observer);
        }
        let host = &mut self.hosts[entry.host as usize];
        if let Some(fault) = host.paused {
            self.keep(entry, fault);
            return Flow::Continue;
        }
        match entry.what {
            What::Deliver(slot) => self.deliver(entry.host, slot, observer),
            What::Kept(slot) => match self.packets.take(slot) {
                Some(Packet { from, message, .. }) => self.hand_over(entry.host, from, message, observer),
                None => Flow::Continue,
            },
            What::Wake(generation) => self.wake(entry.host, generation, observer),
            What::Boot(boot) if boot == host.boot && host.running.is_some() => {
                self.dispatch(entry.host, Input::Boot, observer)
            }
            What::Persisted(boot) if boot == host.boot && host.running.is_some() => {
                let Some((write, written)) = host.disk.complete() else { return Flow::Continue };
                self.dispatch(entry.host, Input::Persisted(write, written), observer)
            }
            What::Stop(boot) if boot == host.boot => self.ask_to_stop(entry.host, observer),
            What::Boot(_) | What::Stop(_) | What::Persisted(_) | What::Asked(_) => Flow::Continue,
            What::Answered(slot) => self.answered(entry.host, slot, observer),
            What::Requested => match host.requests.pop_front() {
                Some((id, request)) => self.dispatch(entry.host, Input::Request { id, request }, observer),
                None => Flow::Continue,
            },
        }
    }

    fn wake(&mut self, host: u32, generation: u32, observer: &mut impl Observer<M, S>) -> Flow {
        let slot = &mut self.hosts[host as usize];
        if generation != slot.wake_generation || slot.wake.is_none() {
            return Flow::Continue;
        }
        slot.wake = None;
        if std::mem::take(&mut slot.must_wake) && slot.running.is_some() {
            return self.dispatch(host, Input::Wake, observer);
        }
        let deadline = slot.running.as_ref().and_then(M::next_wake);
        match deadline {
            Some(reading) if slot.clock.when(reading) <= self.now => {
                self.dispatch(host, Input::Wake, observer)
            }
            Some(_) | None => {
                self.schedule_wake(host, deadline);
                Flow::Continue
            }
        }
    }

    fn deliver(&mut self, host: u32, slot: u32, observer: &mut impl Observer<M, S>) -> Flow {
        match self.arrive(host, slot) {
            Some((from, message)) => self.hand_over(host, from, message, observer),
            None => Flow::Continue,
        }
    }

    /// A packet reaches its host; what it held, unless nobody takes it.
    #[inline(always)]
    fn arrive(&mut self, host: u32, slot: u32) -> Option<(Source, M::Message)> {
        let Packet { from, refused, message } = self.packets.take(slot)?;
        let stranger = (from.0 as usize).checked_sub(self.hosts.len());
        let up = self.hosts[host as usize].running.is_some();
        let swallowed = stranger.is_none()
            && (self.net.swallows_arrival(from.0, host, &mut self.faults)
                || self.sifts(Sieve::Cut, from.0, host, &message));
        if !up || swallowed || refused {
            self.turn_away(host, from, &message, swallowed);
            return None;
        }
        if let Some(fault) = stranger.and_then(|number| self.strangers.get(number)) {
            self.faults.mark(*fault);
        }
        Some((from, message))
    }

    /// No process takes a message. Unless the network swallowed it, the host itself may answer.
    #[cold]
    fn turn_away(&mut self, host: u32, from: Source, message: &M::Message, swallowed: bool) {
        self.tap_swallowed(from, host);
        self.count_lost(message);
        let answer = match &self.hosts[host as usize] {
            _ if swallowed => None,
            HostSlot { running: Some(_), .. } => M::refuse(message),
            HostSlot { has_power: true, .. } => M::absent(message),
            HostSlot { .. } => None,
        };
        if let Some(answer) = answer {
            self.send_back(host, from, answer);
        }
    }

    fn hand_over(
        &mut self,
        host: u32,
        from: Source,
        message: M::Message,
        observer: &mut impl Observer<M, S>,
    ) -> Flow {
        if M::frame_bytes(&message).is_some() {
            self.stats.frames_delivered += 1;
        }
        self.dispatch(host, Input::Deliver { from, message }, observer)
    }

    /// Something is due for a process that is held: what concerns it waits.
    #[cold]
    fn keep(&mut self, entry: Entry, fault: FaultId) {
        let host = &self.hosts[entry.host as usize];
        let kept = match entry.what {
            What::Wake(generation) => generation == host.wake_generation && host.wake.is_some(),
            What::Boot(boot) | What::Stop(boot) | What::Persisted(boot) => boot == host.boot,
            What::Kept(_) | What::Answered(_) | What::Requested => true,
            What::Asked(_) => false,
            What::Deliver(slot) => return self.keep_arrival(entry.host, slot, fault),
        };
        if kept {
            self.hosts[entry.host as usize].backlog.push_back(entry.what);
            self.faults.mark(fault);
        }
    }

    /// A packet reaches a host whose process is held: the host does its own part now.
    fn keep_arrival(&mut self, host: u32, slot: u32, fault: FaultId) {
        let Some((from, message)) = self.arrive(host, slot) else { return };
        let HostSlot { running, clock, .. } = &mut self.hosts[host as usize];
        let Some(machine) = running else { return };
        self.effects.clear();
        let rest = machine.held(clock.read(self.now), from, message, &mut self.effects);
        self.send_left(host);
        self.write_left(host);
        if let Some(message) = rest {
            let slot = self.packets.insert(Packet { from, refused: false, message });
            self.hosts[host as usize].backlog.push_back(What::Kept(slot));
            self.faults.mark(fault);
        }
    }

    fn dispatch(&mut self, host: u32, input: Input<M>, observer: &mut impl Observer<M, S>) -> Flow {
        let trigger = Trigger::of(&input);
        self.call(host, trigger, observer, |machine, now, effects| machine.handle(now, input, effects))
    }

    fn ask_to_stop(&mut self, host: u32, observer: &mut impl Observer<M, S>) -> Flow {
        self.call(host, Trigger::Stop, observer, M::stop)
    }

    /// One handled input: call, carry out, report.
    fn call(
        &mut self,
        host: u32,
        trigger: Trigger,
        observer: &mut impl Observer<M, S>,
        handle: impl FnOnce(&mut M, Now, &mut Effects<M>),
    ) -> Flow {
        let index = host as usize;
        let slot = &mut self.hosts[index];
        let Some(machine) = slot.running.as_mut() else { return Flow::Continue };
        self.effects.clear();
        let now = slot.clock.read(self.now);
        self.handling = Some((HostIx(index), trigger));
        handle(machine, now, &mut self.effects);
        self.handling = None;
        let mut deadline = machine.next_wake();
        let stuck = trigger == Trigger::Wake && deadline.is_some_and(|due| due <= now.instant);
        if stuck {
            deadline = Some(now.instant.after(STUCK_PAUSE));
        }
        self.stats.events += 1;
        if !slot.clock_faults.is_empty() {
            self.feel_clock_faults(index);
        }
        self.schedule_wake(host, deadline);
        if self.effects.summary.is_some() {
            self.effects.summarize();
        }
        // Most inputs leave nothing to send or to write.
        if !(self.effects.sends.is_empty() && self.effects.swallowed.is_empty()) {
            self.send_left(host);
        }
        if self.service.is_some() {
            self.ask_service(host);
        }
        if !self.effects.writes.is_empty() {
            self.write_left(host);
        }
        if M::HAS_FILE_SYSTEM {
            self.effects.felt.drain(..).for_each(|fault| self.faults.mark(fault));
        }
        let flow = self.report(index, now, (trigger, stuck), observer);
        if self.effects.departed {
            self.end(index, true, observer);
        }
        flow
    }

    #[inline(always)]
    fn report(
        &self,
        index: usize,
        now: Now,
        (trigger, stuck): (Trigger, bool),
        observer: &mut impl Observer<M, S>,
    ) -> Flow {
        let slot = &self.hosts[index];
        let Some(machine) = &slot.running else { return Flow::Continue };
        observer.handled(&Handled {
            at: self.now,
            now,
            host: HostIx(index),
            boot: slot.boot,
            trigger,
            machine,
            effects: &self.effects,
            stuck,
        })
    }

    /// Sees to it that a wake-up is due no later than the deadline. An earlier one stays: it is put off when due.
    #[inline(always)]
    fn schedule_wake(&mut self, host: u32, deadline: Option<Instant>) {
        let Some(reading) = deadline else { return };
        let slot = &mut self.hosts[host as usize];
        let at = slot.clock.when(reading).max(self.now);
        if slot.wake.is_some_and(|live| live <= at) {
            return;
        }
        slot.wake = Some(at);
        slot.wake_generation = slot.wake_generation.wrapping_add(1);
        self.queue.push(at, host, What::Wake(slot.wake_generation));
    }
}
