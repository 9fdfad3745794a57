//! [`EventSim`]: each lever of 0.1.0 as a `Fault` of `firedrill-world`.
//!
//! Absent: `set_addr` and `lose_disk`, which `Fault::Start` does only together with a boot, and the record of traffic.

use std::net::SocketAddr;

use firedrill_core::rng::Seed;
use firedrill_core::time::{Instant, WallTime};
use firedrill_world::{self as world, Fault, FaultId, Flow, HostIx, HostState, LinkSpec, Stats, Way};

use super::StoreHealth;
use super::bridge::{Hosted, Served, Unwatched, Watching, core_instant, core_now, world_instant};
use super::machine::{Boot, Machine, Observer};

/// A host before the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostSpec {
    /// Where it listens.
    pub addr: SocketAddr,
    /// Its wall clock when the run begins.
    pub wall: WallTime,
    /// Whether it boots when the run begins.
    pub from_start: bool,
}

/// Runs machines as hosts on an event queue.
pub struct EventSim<M: Machine> {
    sim: world::Sim<Hosted<M>, Served<M::Store>>,
    /// The caller numbers a fault before it pulls levers; the simulator numbers each pull. Pairs of both numbers.
    pulls: Vec<(FaultId, FaultId)>,
}

impl<M: Machine> std::fmt::Debug for EventSim<M> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.sim.fmt(f)
    }
}

impl<M: Machine> EventSim<M> {
    /// A run at time zero. `factory` makes the machine of each boot.
    pub fn new(
        hosts: &[HostSpec],
        link: &LinkSpec,
        seed: &Seed,
        mut factory: impl FnMut(Boot<'_, M::Record>) -> M + Send + 'static,
    ) -> Self {
        let hosts: Vec<_> = hosts
            .iter()
            .map(|host| world::HostSpec {
                wall: world::WallTime::from_unix_micros(host.wall.unix_micros()),
                from_start: host.from_start,
                ..world::HostSpec::new(host.addr)
            })
            .collect();
        let sim = world::Sim::new(&hosts, link, &world::Seed::from_bytes(seed.to_bytes()), move |boot| {
            Hosted::new(factory(Boot {
                host: boot.host,
                boot: boot.boot,
                station: boot.source,
                addr: boot.addr,
                now: core_now(boot.now),
                seed: Seed::from_bytes(boot.seed.to_bytes()),
                recovered: boot.recovered,
            }))
        });
        Self { sim, pulls: Vec::new() }
    }

    /// Gives the hosts a store to share.
    pub fn share(&mut self, store: M::Store) {
        self.sim.serve(Served(store));
    }

    /// The store that the hosts share.
    pub fn shared(&self) -> Option<&M::Store> {
        self.sim.service().map(|served| &served.0)
    }

    /// True time.
    pub fn now(&self) -> Instant {
        core_instant(self.sim.now())
    }

    /// Counts of the run so far.
    pub fn stats(&self) -> Stats {
        self.sim.stats()
    }

    /// What a host is doing.
    pub fn state(&self, host: HostIx) -> HostState {
        self.sim.state(host)
    }

    /// The machine of a host that runs.
    pub fn machine(&self, host: HostIx) -> Option<&M> {
        self.sim.machine(host).map(|hosted| &hosted.machine)
    }

    /// Where a host listens.
    pub fn addr(&self, host: HostIx) -> Option<SocketAddr> {
        self.sim.addr(host)
    }

    /// Handles everything that is due before `until`, unless the observer stops the run.
    pub fn run_until(&mut self, until: Instant, observer: &mut impl Observer<M>) -> Flow {
        self.sim.run_until(world_instant(until), &mut Watching(observer))
    }

    /// Hands a command to a host that is up, and returns its answer.
    pub fn command(
        &mut self,
        host: HostIx,
        command: M::Command,
        observer: &mut impl Observer<M>,
    ) -> Option<M::Answer> {
        if self.state(host) != HostState::Up {
            return None;
        }
        self.sim.request(host, command, &mut Watching(observer))?.1
    }

    /// Hands a command to a host now, or when it resumes. False if it is down.
    pub fn command_when_resumed(
        &mut self,
        host: HostIx,
        command: M::Command,
        observer: &mut impl Observer<M>,
    ) -> bool {
        self.sim.request(host, command, &mut Watching(observer)).is_some()
    }

    /// A number for a fault, to pass to its levers.
    pub fn new_fault(&mut self) -> FaultId {
        self.sim.new_fault()
    }

    /// Whether a fault has changed anything so far.
    pub fn had_effect(&self, fault: FaultId) -> bool {
        self.sim.had_effect(fault)
            || self.pulls.iter().any(|(of, pull)| *of == fault && self.sim.had_effect(*pull))
    }

    /// Power loss. True if the host ran.
    pub fn kill(&mut self, host: HostIx, observer: &mut impl Observer<M>) -> bool {
        let pull = self.sim.apply(&Fault::Kill(host), &mut Watching(observer));
        self.sim.had_effect(pull)
    }

    /// Boots a host. False unless it was down.
    pub fn start(&mut self, host: HostIx, observer: &mut impl Observer<M>) -> bool {
        self.state(host) == HostState::Down && {
            let pull = self.sim.apply(&Fault::start(host), &mut Watching(observer));
            self.sim.had_effect(pull)
        }
    }

    /// Holds a process.
    pub fn pause(&mut self, host: HostIx, fault: FaultId) {
        self.begin(&Fault::Pause(host), Some(fault));
    }

    /// Lets it go on. True if it was held.
    pub fn resume(&mut self, host: HostIx) -> bool {
        self.end(&Fault::Resume(host))
    }

    /// Nothing gets through from the first host of each pair to the second.
    pub fn block(&mut self, pairs: &[Way], fault: FaultId) {
        self.begin(&Fault::Block(pairs.to_vec()), Some(fault));
    }

    /// Opens these ways. True if any was blocked.
    pub fn unblock(&mut self, pairs: &[Way]) -> bool {
        self.end(&Fault::Unblock(pairs.to_vec()))
    }

    /// Keeps back what is sent on these ways.
    pub fn hold(&mut self, pairs: &[Way], fault: FaultId) {
        self.begin(&Fault::Hold(pairs.to_vec()), Some(fault));
    }

    /// Delivers what was kept back. True if any way was held.
    pub fn release(&mut self, pairs: &[Way]) -> bool {
        self.end(&Fault::Release(pairs.to_vec()))
    }

    /// Changes how these links treat frames.
    pub fn set_links(&mut self, pairs: &[Way], spec: &LinkSpec, fault: FaultId) {
        self.begin(&Fault::Link(pairs.to_vec(), *spec), Some(fault));
    }

    /// Flips a bit in so many frames of a million.
    pub fn corrupt(&mut self, pairs: &[Way], rate_ppm: u32, fault: FaultId) {
        self.begin(&Fault::Corrupt(pairs.to_vec(), rate_ppm), Some(fault));
    }

    /// Steps a wall clock.
    pub fn step_clock(&mut self, host: HostIx, by_us: i64, fault: FaultId) {
        self.begin(&Fault::ClockStep { host, by_us }, Some(fault));
    }

    /// Runs both clocks of a host at this rate, in millionths.
    pub fn set_clock_rate(&mut self, host: HostIx, rate_ppm: u32, fault: FaultId) {
        self.begin(&Fault::ClockRate { host, rate_ppm }, Some(fault));
    }

    /// Stops a wall clock, or lets it go on.
    pub fn freeze_clock(&mut self, host: HostIx, frozen: bool, fault: FaultId) {
        self.begin(&Fault::ClockFreeze { host, frozen }, Some(fault));
    }

    /// Changes how the disk of a host treats writes.
    pub fn set_store(&mut self, host: HostIx, health: StoreHealth, fault: Option<FaultId>) {
        self.begin(&Fault::Disk { host, disk: health }, fault);
    }

    fn begin(&mut self, lever: &Fault, fault: Option<FaultId>) {
        let pull = self.sim.apply(lever, &mut Unwatched);
        self.pulls.extend(fault.map(|fault| (fault, pull)));
    }

    fn end(&mut self, lever: &Fault) -> bool {
        let pull = self.sim.apply(lever, &mut Unwatched);
        self.sim.had_effect(pull)
    }
}
