//! What the types of [`net`](crate::net) and [`fs`](crate::fs) share with their run: faults, breakpoints and disks.
//!
//! A run can act only between two ticks. So when a host hits a breakpoint, it is *held*: its further asynchronous calls wait for the next
//! tick, and the step strikes exactly there. A blocking call cannot wait. If the step is a power loss, such calls fail instead.

mod contents;
pub(crate) mod disk;
mod host;
mod resets;

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

use firedrill::drill::Token;
use firedrill::scenario::StepIx;
use firedrill::system::CallWatch;
use firedrill_world::{DiskHealth, FaultId, HostIx, Instant, Rng, Seed};

pub(crate) use self::contents::Medium;
use self::disk::{Disk, Inode, Loss, Outage};
pub(crate) use self::host::HostIo;
use self::resets::Connections;
pub(crate) use self::resets::ResetSignal;

/// A fault that only these types can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ailment {
    ShortReads,
    ShortWrites,
    ResetsMidMessage,
    FailsSyncs,
}

/// The I/O of one run. Clones share it, also with other threads.
#[derive(Clone)]
pub(crate) struct RunIo(Arc<Mutex<State>>);

struct State {
    /// When the current tick began.
    now: Instant,
    rng: Rng,
    medium: Medium,
    connections: Connections,
    /// They are added on first use, since the setup may run hosts before the run knows them.
    hosts: Vec<HostState>,
    /// The faults that have had an effect.
    met: Vec<FaultId>,
    /// The tasks that wait for the next tick.
    waiting: Vec<Waker>,
    /// False only if no host is held or has ended, and no task waits. Most ticks are like that, and then skip the search for them.
    may_be_interrupted: bool,
    /// The hosts whose tasks barriers have suspended in this tick, each with the type of its event.
    at_barriers: Vec<(HostIx, TypeId)>,
    /// The hosts whose tasks have passed a barrier in this tick.
    past_barriers: BTreeSet<HostIx>,
}

struct HostState {
    disk: Disk,
    health: (DiskHealth, Option<FaultId>),
    /// The files that have used up their last block since the disk became full.
    filled: BTreeSet<Inode>,
    ailments: Vec<(Token, FaultId, Ailment)>,
    /// `None` during the setup.
    role: Option<Role>,
    hold: Hold,
    /// When a call last failed because of a fault of the disk, unless a sync has succeeded since.
    disk_error_at: Option<Instant>,
    /// Set once its process is as good as dead. Its calls then have no effect.
    end: Option<End>,
}

/// The part that a host has in the drill.
pub(crate) struct Role {
    pub(crate) watch: CallWatch,
    /// The steps that cut its power as soon as it hits their breakpoints.
    pub(crate) power_losses: Vec<StepIx>,
    pub(crate) is_client: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Hold {
    None,
    UntilNextTick,
    UntilPowerLoss,
}

/// Why the process of a host counts as dead.
#[derive(Clone)]
pub(crate) enum End {
    /// It is being crashed, or has failed because a power loss has come inside a blocking call.
    Crash,
    /// It has panicked or returned an error right after an error of its disk. The text says how.
    GaveUp(String),
}

thread_local! {
    static CURRENT: RefCell<Option<RunIo>> = const { RefCell::new(None) };
}

impl RunIo {
    pub(crate) fn new(seed: &Seed, medium: Medium) -> Self {
        let state = State {
            now: Instant::ZERO,
            rng: seed.fork("io").rng(),
            medium,
            connections: Connections::default(),
            hosts: Vec::new(),
            met: Vec::new(),
            waiting: Vec::new(),
            may_be_interrupted: false,
            at_barriers: Vec::new(),
            past_barriers: BTreeSet::new(),
        };
        Self(Arc::new(Mutex::new(state)))
    }

    /// Makes it the run of this thread while `code` runs.
    pub(crate) fn enter<T>(&self, code: impl FnOnce() -> T) -> T {
        let outer = CURRENT.replace(Some(self.clone()));
        let result = code();
        CURRENT.set(outer);
        result
    }

    fn current() -> Option<Self> {
        CURRENT.try_with(|run| run.borrow().clone()).ok().flatten()
    }

    /// No code of the test runs under this lock.
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn assign(&self, host: HostIx, role: Role) {
        self.state().host(host).role = Some(role);
    }

    /// Another future begins.
    pub(crate) fn branch(&self, salt: u64) {
        self.state().rng = Seed::from_u64(salt).fork("io").rng();
    }

    /// Lets the hosts go on that were held. Returns those whose processes have ended, and that no step has crashed since.
    pub(crate) fn begin_tick(&self, now: Instant) -> Vec<(HostIx, End)> {
        let mut state = self.state();
        state.now = now;
        if !state.may_be_interrupted {
            return Vec::new();
        }

        state.hosts.iter_mut().for_each(|host| host.hold = Hold::None);

        let ended = state
            .hosts
            .iter()
            .enumerate()
            .filter_map(|(index, host)| Some((HostIx(index), host.end.clone()?)));
        let ended: Vec<(HostIx, End)> = ended.collect();
        state.may_be_interrupted = !ended.is_empty();

        let waiting = std::mem::take(&mut state.waiting);
        drop(state);

        waiting.into_iter().for_each(Waker::wake);
        ended
    }

    pub(crate) fn take_barriers(&self) -> Vec<(HostIx, TypeId)> {
        std::mem::take(&mut self.state().at_barriers)
    }

    pub(crate) fn take_passed_barriers(&self) -> BTreeSet<HostIx> {
        std::mem::take(&mut self.state().past_barriers)
    }

    pub(crate) fn ended_hosts(&self) -> Vec<HostIx> {
        let state = self.state();
        if !state.may_be_interrupted {
            return Vec::new();
        }

        (0..state.hosts.len()).filter(|host| state.hosts[*host].end.is_some()).map(HostIx).collect()
    }

    /// Runs the destructors of a host, which must not reach its disk.
    pub(crate) fn crash<T>(&self, host: HostIx, destroy: impl FnOnce() -> T) -> T {
        self.state().end(host, End::Crash);
        let result = destroy();

        let mut state = self.state();
        let host = state.host(host);
        host.end = None;
        host.disk_error_at = None;
        result
    }

    /// Applies an outage to the disk of a host that is down.
    pub(crate) fn suffer(&self, host: HostIx, outage: Outage) -> Vec<Loss> {
        let state = &mut *self.state();
        let Some(host) = state.hosts.get_mut(host.0) else { return Vec::new() };
        host.disk.suffer(outage, &mut state.rng)
    }

    pub(crate) fn set_disk(&self, host: HostIx, health: DiskHealth, fault: FaultId) {
        let mut state = self.state();
        let host = state.host(host);
        host.health = (health, Some(fault));
        host.filled.clear();
    }

    /// Resets the connections of a host. Returns whether it had any.
    pub(crate) fn reset(&self, host: HostIx) -> bool {
        let ends = self.state().connections.take(host);
        ends.iter().for_each(|end| end.raise());
        !ends.is_empty()
    }

    /// Whether the calls of a host that starts now would succeed.
    pub(crate) fn has_working_disk(&self, host: HostIx) -> bool {
        let mut state = self.state();
        let host = state.host(host);
        !matches!(host.health.0, DiskHealth::Full(_)) && host.fault_of(Ailment::FailsSyncs).is_none()
    }

    pub(crate) fn begin_ailment(&self, host: HostIx, ailment: Ailment, token: Token, fault: FaultId) {
        self.state().host(host).ailments.push((token, fault, ailment));
    }

    pub(crate) fn end_ailments(&self, token: Token) {
        for host in &mut self.state().hosts {
            host.ailments.retain(|(own, ..)| *own != token);
        }
    }

    pub(crate) fn had_effect(&self, fault: FaultId) -> bool {
        self.state().met.contains(&fault)
    }
}

impl State {
    fn host(&mut self, HostIx(index): HostIx) -> &mut HostState {
        let medium = self.medium;
        let new = || HostState {
            disk: Disk::new(medium),
            filled: BTreeSet::new(),
            health: (DiskHealth::GOOD, None),
            ailments: Vec::new(),
            role: None,
            hold: Hold::None,
            disk_error_at: None,
            end: None,
        };

        if self.hosts.len() <= index {
            self.hosts.resize_with(index + 1, new);
        }
        &mut self.hosts[index]
    }

    fn hold(&mut self, host: HostIx, hold: Hold) {
        self.host(host).hold = hold;
        self.may_be_interrupted = true;
    }

    fn end(&mut self, host: HostIx, end: End) {
        self.host(host).end = Some(end);
        self.may_be_interrupted = true;
    }

    fn wake_in_next_tick(&mut self, waker: &Waker) {
        self.waiting.push(waker.clone());
        self.may_be_interrupted = true;
    }

    fn mark(&mut self, fault: Option<FaultId>) {
        let new = fault.filter(|fault| !self.met.contains(fault));
        self.met.extend(new);
    }
}

impl HostState {
    fn fault_of(&self, ailment: Ailment) -> Option<FaultId> {
        self.ailments.iter().rfind(|(.., own)| *own == ailment).map(|(_, fault, _)| *fault)
    }
}
