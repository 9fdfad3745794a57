//! True time, and what the hosts of a run share: their clocks, disks and connections.
//!
//! Invariant: whatever makes a task runnable from outside its host sets `needs_step`. Otherwise time would leap over its work.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use firedrill_world::{Duration, FaultId, FaultLog, HostClock, HostIx, Instant};

use crate::disk::Drive;
use crate::tcp::{Socket, Tcp};

/// The resolution of tokio's timers. Rounding to it also lets one step of turmoil serve all that is due in a millisecond.
const TICK_US: u64 = 1_000;

/// When an entry of the agenda is due, and a serial number that keeps the entries of one moment in order.
pub(crate) type AgendaKey = (Instant, u64);

/// A run has one thread, but the driver's tasks have to be `Send`, so the world is behind a mutex.
#[derive(Clone)]
pub(crate) struct SharedWorld(Arc<Mutex<World>>);

pub(crate) struct World {
    pub(crate) now: Instant,
    pub(crate) hosts: Vec<Host>,
    pub(crate) tcp: Tcp,
    pub(crate) faults: FaultLog,
    /// Whether a task is runnable.
    pub(crate) needs_step: bool,
    /// Counts the steps of turmoil.
    pub(crate) step: u64,
    agenda: BTreeMap<AgendaKey, Due>,
    next_serial: u64,
}

pub(crate) enum Due {
    Wake(HostIx, Waker),
    /// A message that was delayed behind the driver is due for its machine.
    Message(HostIx),
    /// The first segment that this socket has sent arrives, or is retransmitted.
    Segment(Socket),
}

pub(crate) struct Host {
    pub(crate) clock: HostClock,
    pub(crate) drive: Drive,
    pub(crate) has_power: bool,
    pub(crate) is_listening: bool,
    /// The fault that has paused the process.
    pub(crate) pause: Option<FaultId>,
    /// The tasks that a pause keeps from running.
    parked: Vec<Waker>,
    /// The task of the driver's loop.
    pub(crate) main_task: Option<Waker>,
    /// The last step in which the machine has had an input.
    pub(crate) last_turn: Option<u64>,
    /// Whether a further input waits for the next step.
    pub(crate) wants_turn: bool,
}

impl Host {
    pub(crate) const fn new(clock: HostClock, drive: Drive) -> Self {
        Self {
            clock,
            drive,
            has_power: false,
            is_listening: false,
            pause: None,
            parked: Vec::new(),
            main_task: None,
            last_turn: None,
            wants_turn: false,
        }
    }
}

pub(crate) const fn round_up(at: Instant) -> Instant {
    Instant::from_micros(at.as_micros().div_ceil(TICK_US).saturating_mul(TICK_US))
}

impl World {
    pub(crate) fn schedule(&mut self, at: Instant, due: Due) -> AgendaKey {
        let key = (round_up(at).max(self.now), self.next_serial);
        self.next_serial += 1;
        self.agenda.insert(key, due);
        key
    }

    pub(crate) fn cancel(&mut self, key: AgendaKey) {
        self.agenda.remove(&key);
    }

    /// When something happens next.
    pub(crate) fn next_moment(&self) -> Option<Instant> {
        if self.needs_step { Some(self.now) } else { self.agenda.keys().next().map(|(at, _)| *at) }
    }

    /// Moves time to a moment that is not after the [next](Self::next_moment), and does what is due then.
    pub(crate) fn advance_to(&mut self, moment: Instant) {
        assert!(self.now <= moment, "time does not go back");
        debug_assert!(self.next_moment().is_none_or(|next| moment <= next), "time skips no work");
        self.now = moment;

        while let Some(entry) = self.agenda.first_entry()
            && entry.key().0 <= moment
        {
            match entry.remove() {
                Due::Wake(host, waker) => self.wake(host, waker),
                Due::Message(host) => self.wake_driver(host),
                Due::Segment(socket) => self.on_segment_due(socket),
            }
        }
    }

    /// Wakes a task, now or when its process is resumed.
    pub(crate) fn wake(&mut self, host: HostIx, waker: Waker) {
        let host = &mut self.hosts[host.0];
        if let Some(fault) = host.pause {
            self.faults.mark(fault);
            host.parked.push(waker);
        } else {
            waker.wake();
            self.needs_step = true;
        }
    }

    /// Has the driver's loop look for an input.
    pub(crate) fn wake_driver(&mut self, host: HostIx) {
        if let Some(waker) = self.hosts[host.0].main_task.clone() {
            self.wake(host, waker);
        }
    }

    /// Takes the timers of a host out of the agenda.
    pub(crate) fn take_timers(&mut self, host: HostIx) -> Vec<Waker> {
        let of_host =
            self.agenda.extract_if(.., |_, due| matches!(due, Due::Wake(owner, _) if *owner == host));
        of_host
            .filter_map(|(_, due)| if let Due::Wake(_, waker) = due { Some(waker) } else { None })
            .collect()
    }

    pub(crate) fn poll_running(&mut self, host: HostIx, context: &Context<'_>) -> Poll<()> {
        let host = &mut self.hosts[host.0];
        if host.pause.is_none() {
            return Poll::Ready(());
        }
        host.parked.push(context.waker().clone());
        Poll::Pending
    }

    pub(crate) fn resume(&mut self, host: HostIx) {
        self.hosts[host.0].pause = None;
        for waker in std::mem::take(&mut self.hosts[host.0].parked) {
            self.wake(host, waker);
        }
    }

    /// Forgets the tasks of a process that is about to be dropped.
    pub(crate) fn forget_process(&mut self, host: HostIx) {
        self.take_timers(host);

        let host = &mut self.hosts[host.0];
        host.is_listening = false;
        host.pause = None;
        host.parked.clear();
        host.main_task = None;
        host.wants_turn = false;
    }
}

impl SharedWorld {
    pub(crate) fn new(hosts: Vec<Host>, tcp: Tcp) -> Self {
        Self(Arc::new(Mutex::new(World {
            now: Instant::ZERO,
            hosts,
            tcp,
            faults: FaultLog::default(),
            needs_step: false,
            step: 0,
            agenda: BTreeMap::new(),
            next_serial: 0,
        })))
    }

    /// Ignores poisoning, because the report of a machine's panic still reads the world.
    pub(crate) fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sleeps until a moment of true time. That is computed again at each wake-up, since the rate of a clock may have changed.
    pub(crate) async fn sleep_until(self, host: HostIx, moment: impl Fn(&World) -> Instant) {
        let mut timer = Timer { world: self, key: None };

        poll_fn(|context| {
            let mut world = timer.world.lock();
            let moment = moment(&world);

            // A poll for another reason finds the timer still set.
            let is_set = timer.key.is_some_and(|key| world.agenda.contains_key(&key));
            if moment <= world.now {
                return Poll::Ready(());
            }
            if !is_set {
                timer.key = Some(world.schedule(moment, Due::Wake(host, context.waker().clone())));
            }
            Poll::Pending
        })
        .await;
    }

    pub(crate) async fn sleep(&self, host: HostIx, span: Duration) {
        let moment = self.lock().now.after(span);
        self.clone().sleep_until(host, move |_| moment).await;
    }
}

/// Cancels its entry of the agenda when it is dropped. Most timeouts never fire, and each one left behind would cost a step.
struct Timer {
    world: SharedWorld,
    key: Option<AgendaKey>,
}

impl Drop for Timer {
    fn drop(&mut self) {
        if let Some(key) = self.key {
            self.world.lock().cancel(key);
        }
    }
}
