//! The kernel of one simulated machine: its processes and threads, on its [memory](crate::mm), [files](crate::fs) and
//! [network](crate::net).
//!
//! One thread runs at a time. Time passes only between the calls of [`Kernel::run`]. A system call that has to wait returns a
//! [`Wait`], and is made again from the start when one of its channels is notified; [`Call`] keeps what it has done so far.

mod assertions;
mod breakpoints;
mod busy;
pub(crate) mod capabilities;
mod clock;
mod clone;
mod crashes;
pub(crate) mod credentials;
mod exec;
mod exit;
mod faults;
pub(crate) mod futex;
mod holds;
pub(crate) mod ipc;
mod jobs;
mod limits;
mod pacing;
mod path;
pub(crate) mod process;
mod procfs;
mod scheduler;
mod sharing;
pub(crate) mod signal;
mod spin;
mod strikes;
mod sync;
mod timers;
mod user;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};

use firedrill::record::KernelNote;
use firedrill::text::Secrets;
use firedrill_world::{FaultId, Instant, Now, Rng};
use rustix::io::Errno;

pub(crate) use self::breakpoints::Effect;
pub(crate) use self::clock::{Clock, ClockId, earliest};
pub(crate) use self::crashes::Crash;
pub(crate) use self::faults::{Ailment, Blow, Victim};
pub(crate) use self::holds::FileUse;
pub(crate) use self::jobs::{Captured, JobId, Outlet};
pub(crate) use self::limits::{MEMORY, PROCESSORS};
pub(crate) use self::path::{Follow, Lookup, Place};
use self::process::{Process, Thread};
pub(crate) use self::procfs::RESIDENT;
pub(crate) use self::scheduler::{Call, Channel, OnSignal, Wait};
pub(crate) use self::sharing::Attached;
pub(crate) use self::timers::{Setting, Target, TimerId};
use crate::abi::{IN, Pid, SigInfo, Tid};
use crate::container::Container;
use crate::file::Files;
use crate::fs::locks::{Holder, Locks};
use crate::fs::{Disk, Fate, FileSystem, Loss, Promises};
use crate::id_map::IdMap;
use crate::loader::Program;
use crate::mm::{Memory, SpaceId};
use crate::net::Network;
use crate::net::packet::Hosts;
use crate::observe::recording::record;
use crate::syscall::trace::Trace;

/// How a process is started.
#[derive(Debug, Clone)]
pub struct Launch {
    /// The executable file.
    pub program: Arc<Program>,
    /// Its arguments, beginning with its name.
    pub args: Vec<String>,
    /// Its environment.
    pub environment: Vec<(String, String)>,
    /// Where it runs.
    pub folder: PathBuf,
    /// What its host has on its disk.
    pub disk: Arc<Mutex<Disk>>,
    /// All hosts, and which of them this is.
    pub hosts: Hosts,
}

impl Launch {
    fn variables(&self) -> Vec<Vec<u8>> {
        self.environment.iter().map(|(name, value)| format!("{name}={value}").into_bytes()).collect()
    }
}

/// How a process ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// By itself, with this code.
    Exit(i32),
    /// By a signal.
    Signal(i32),
    /// It did what no program may do.
    Crash(String),
    /// It did what cannot be simulated.
    Unsupported(String),
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(code) => write!(f, "exits with code {code}"),
            Self::Signal(signal) => write!(f, "is ended by signal {signal}"),
            Self::Crash(why) => write!(f, "crashes: {why}"),
            Self::Unsupported(what) => write!(f, "is ended, as it {what}"),
        }
    }
}

/// Why a system call has no value.
#[derive(Debug)]
pub(crate) enum Error {
    Errno(Errno),
    Wait(Wait),
    /// The thread has ended, or its registers are those of another place.
    Gone,
}

impl From<Errno> for Error {
    fn from(error: Errno) -> Self {
        Self::Errno(error)
    }
}

impl From<Wait> for Error {
    fn from(wait: Wait) -> Self {
        Self::Wait(wait)
    }
}

pub(crate) type SysResult = Result<u64, Error>;

/// A line of a node's timeline.
#[derive(Debug)]
pub(crate) enum Line {
    Output(String),
    Note(KernelNote),
}

/// What a machine leaves for the outside.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pub(crate) lines: Vec<Line>,
    pub(crate) captured: Vec<Captured>,
    /// Syncs that the disk has to do, by a number that its answer names.
    pub(crate) syncs: Vec<u64>,
    pub(crate) end: Option<End>,
    /// Faults that have had an effect.
    pub(crate) felt: Vec<FaultId>,
    /// What a program needed and cannot have here; from the second line on, what to do.
    pub(crate) unsupported: Vec<String>,
}

impl Outbox {
    pub(crate) const fn is_empty(&self) -> bool {
        let Self { lines, captured, syncs, end, felt, unsupported } = self;
        lines.is_empty()
            && captured.is_empty()
            && syncs.is_empty()
            && end.is_none()
            && felt.is_empty()
            && unsupported.is_empty()
    }
}

/// Who runs.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Current {
    pub(crate) tid: Tid,
    pub(crate) pid: Pid,
    pub(crate) space: SpaceId,
}

/// What a drill says of a node beside its command line.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Node {
    pub(crate) user: u32,
    /// Whether it is over with its first process, whatever that leaves running.
    pub(crate) ends: bool,
    pub(crate) promises: Promises,
    /// What the power loss before this boot did, unless the seed decides.
    pub(crate) power_loss: Option<Fate>,
    pub(crate) preempts: bool,
    pub(crate) stop_signal: i32,
}

pub(crate) struct Kernel {
    pub(crate) clock: Clock,
    pub(crate) timers: timers::Timers,
    pub(crate) rng: Rng,
    pub(crate) memory: Rc<RefCell<Memory>>,
    pub(crate) fs: FileSystem,
    /// Gets the file system back when this kernel ends.
    disk: Arc<Mutex<Disk>>,
    syncs: BTreeMap<u64, sync::Syncing>,
    faults: faults::Faults,
    strikes: strikes::Strikes,
    promises: Promises,
    pub(crate) locks: Locks,
    pub(crate) net: Network,
    pub(crate) files: Files,
    pub(crate) ipc: ipc::Ipc,
    pub(crate) processes: IdMap<Pid, Process>,
    pub(crate) threads: IdMap<Tid, Thread>,
    pub(crate) scheduler: scheduler::Scheduler,
    pub(crate) current: Current,
    /// The system call of the current thread.
    pub(crate) call: Call,
    pub(crate) container: Option<Arc<Container>>,
    /// For what goes straight to standard error, and so is in no record.
    pub(crate) secrets: Secrets,
    pub(crate) hostname: Vec<u8>,
    boot_id: [u8; 16],
    init: exit::Init,
    forks_paid_at: Instant,
    /// When a process last started without being held back.
    forks_free_at: Instant,
    limits: limits::Usage,
    pub(crate) trace: Option<Trace>,
    pub(crate) breakpoints: breakpoints::Breakpoints,
    pub(crate) holds: holds::Holds,
    pub(crate) outbox: Outbox,
}

impl Kernel {
    /// Starts a machine on a disk. Returns also what the last power loss took back.
    pub(crate) fn boot(launch: &Launch, node: Node, mut rng: Rng, now: Now) -> (Self, Loss) {
        let mut disk = launch.disk.lock().unwrap_or_else(PoisonError::into_inner);
        let mut fs = std::mem::take(&mut disk.fs);
        let time_wait = std::mem::take(&mut disk.time_wait);
        drop(disk);

        fs.attach_volumes();
        if !fs.is_formatted() {
            fs.format(node.user, &launch.folder);
        }
        for text in launch.args.iter().chain(launch.environment.iter().map(|(_, value)| value)) {
            fs.temporary.show_named_in(text);
        }
        let clock = Clock::new(now, &mut rng);
        fs.now = clock.wall();
        let host = launch.hosts.own_index();
        fs.protection = record(|recording| recording.protection(launch.hosts.own_name())).unwrap_or_default();
        let mut lost = fs.start(node.promises, node.power_loss, &mut rng);
        record(|recording| recording.losses.extend(lost.details.drain(..).map(|lost| (host, lost, None))));
        record(|recording| recording.hosts = Some(launch.hosts.clone()));
        let container = launch.program.container.clone();
        let hostname = container.as_ref().and_then(|container| container.hostname.clone());
        let hostname = hostname.unwrap_or_else(|| launch.hosts.own_name().to_owned());
        fs.install_file(Path::new("/etc/hostname"), &format!("{hostname}\n"));
        fs.install_file(Path::new("/etc/machine-id"), &format!("{:032x}\n", launch.hosts.own_index() + 1));
        if fs.last_pid == 0 {
            // Programs seed their randomness with it, and nodes would all draw the same.
            fs.last_pid = rng.between(1000, 8000) as Pid;
        }
        let mut kernel = Self {
            clock,
            timers: timers::Timers::default(),
            net: Network::new(launch.hosts.clone(), now.instant, &mut rng),
            boot_id: (u128::from(rng.u64()) << 64 | u128::from(rng.u64())).to_le_bytes(),
            scheduler: scheduler::Scheduler::new(node.preempts, &mut rng),
            rng,
            memory: Memory::of_this_thread(),
            fs,
            disk: Arc::clone(&launch.disk),
            syncs: BTreeMap::new(),
            faults: faults::Faults::default(),
            strikes: strikes::Strikes::default(),
            promises: node.promises,
            locks: Locks::default(),
            files: Files::default(),
            ipc: ipc::Ipc::default(),
            processes: IdMap::new(),
            threads: IdMap::new(),
            current: Current::default(),
            call: Call::default(),
            trace: Trace::if_wanted(launch.hosts.own_name(), host),
            breakpoints: breakpoints::Breakpoints::default(),
            holds: holds::Holds::default(),
            container,
            secrets: Secrets::default(),
            hostname: hostname.into_bytes(),
            init: exit::Init::new(node),
            forks_paid_at: now.instant,
            forks_free_at: now.instant,
            limits: limits::Usage::default(),
            outbox: Outbox::default(),
        };
        kernel.net.time_wait = time_wait;
        kernel.install_names();
        kernel.interrupt_assertions(|_| true);
        kernel.detach_volumes();
        (kernel, lost)
    }

    /// Starts the main process of the node.
    pub(crate) fn start_program(&mut self, launch: &Launch) {
        self.strikes.started_without_names = self.faults.of(Ailment::NoNames).map(|_| self.clock.now());
        self.outbox.captured.push(Captured::Started);
        if self.fs.take_spared_volume() {
            self.outbox.captured.push(Captured::BlindSpot(firedrill::orchestrator::BlindSpot::SparedVolume));
        }
        self.resolve_shared_mounts();
        self.fs.restore_working_dir();
        let started = self.start_first_process(launch);
        if self.fs.root.as_ref() != self.container.as_ref().map(|container| &container.root) {
            self.give_up(
                "restarts with another image or other mounts, which is not simulated",
                "Put both versions into one image, and change `program` in the step.",
            );
        } else if let Err(error) = started {
            self.give_up(
                &format!("does not start: {} cannot be loaded: {error}", launch.program.path().display()),
                "Check that it runs outside of a drill.",
            );
        }
    }

    /// Moves the clocks. Comes before anything else that happens at this moment.
    pub(crate) fn set_time(&mut self, now: Now) {
        self.breakpoints.renew();
        let is_stepped = self.clock.set(now);
        (self.net.now, self.fs.now) = (now.instant, self.clock.wall());
        self.fs.set_uptime(now.instant);
        if is_stepped {
            self.follow_wall_clock();
        }
    }

    /// Lets every thread run until it waits.
    pub(crate) fn run(&mut self) {
        self.net.held_message.take_if(|_| !self.breakpoints.is_hit);
        self.end_holds();
        while let Some(packet) = self.faults.arrivals.take_due(self.clock.now()) {
            self.net.deliver(&packet);
        }
        self.receive_shared_changes();
        self.evict_due_pages();
        self.net.fire_timers();
        self.fire_timers();
        self.settle();
        self.report_messages();
        self.run_threads();
        self.report_error_replies();
        for path in std::mem::take(&mut self.fs.temporary.newly_missed) {
            // Before the end of the command that may have failed for lack of it.
            self.outbox.captured.insert(0, Captured::Hidden(path));
        }
        if self.fs.pass_time(self.clock.now()) {
            self.write_back_all_views();
            // Their pages age from now on.
            self.fs.pass_time(self.clock.now());
        }
    }

    /// When it has to run again at the latest. Never now: the simulator would take a timer that a program has set to the past for
    /// one that stops time.
    pub(crate) fn next_wake(&self) -> Option<Instant> {
        earliest([
            if self.breakpoints.is_hit { Some(self.clock.now()) } else { self.scheduler.next_wake() },
            self.timers.next_wake(),
            self.net.next_wake(),
            self.fs.next_write_back(),
            self.faults.arrivals.next_wake(),
        ])
        .map(|due| due.max(Clock::after(self.clock.now(), 1)))
    }

    /// Does what follows from the last change: closes files, moves packets on loopback, and wakes whom that concerns.
    #[inline]
    pub(crate) fn settle(&mut self) {
        while self.files.has_released()
            || self.net.is_busy()
            || self.fs.events.as_ref().is_some_and(|events| !events.is_empty())
        {
            self.settle_once();
        }
    }

    fn settle_once(&mut self) {
        for (id, file) in self.files.take_released() {
            if let Some(channel) = file.channel(self) {
                self.files.watchers.forget(channel, id);
            }
            if let Some(ino) = file.place().and_then(|place| place.ino()) {
                self.unlock(ino, Holder::Whole(id));
                self.unlock(ino, Holder::Description(id));
            }
            file.release(self);
        }
        self.net.deliver_loopback();
        if std::mem::take(&mut self.net.has_refused_query) && self.processes.contains_key(&self.current.pid) {
            self.note_read(self.strikes.names);
        }
        while let Some((socket, events)) = self.net.events.pop_front() {
            self.notify(Channel::Socket(socket), events);
        }
        let events = self.fs.events.as_mut().map(std::mem::take).unwrap_or_default();
        if !events.is_empty() {
            self.files.inotifies.retain(|inotify| inotify.strong_count() > 0);
            for inotify in self.files.inotifies.clone().iter().filter_map(std::rc::Weak::upgrade) {
                events.iter().for_each(|event| inotify.hear(self, event));
            }
        }
    }

    /// Wakes the threads that wait for one of these events on a channel, directly or by `epoll`.
    pub(crate) fn notify(&mut self, channel: Channel, events: u32) {
        self.wake_loopers();
        self.wake_waiters(channel, events);
        for epoll in self.files.watchers.notify(channel, events) {
            self.notify(epoll, IN);
        }
        if events & IN != 0
            && let Some(file) = self.files.signalling.get(&channel).and_then(std::rc::Weak::upgrade)
        {
            let owner = file.owner.get();
            let owners = if owner < 0 { self.members_of(-owner) } else { vec![owner] };
            owners.into_iter().for_each(|pid| self.signal_process(pid, SigInfo::of_kernel(libc::SIGIO)));
        }
    }

    /// Gives up all locks of a holder on a file.
    pub(crate) fn unlock(&mut self, ino: crate::fs::Ino, holder: Holder) {
        if self.locks.unlock(ino, holder, &(0..u64::MAX)) {
            self.notify_lock_waiters(ino);
        }
    }

    pub(crate) fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        bytes
            .chunks_mut(8)
            .for_each(|chunk| chunk.copy_from_slice(&self.rng.u64().to_le_bytes()[..chunk.len()]));
        bytes
    }
}

impl Drop for Kernel {
    /// The power is gone, unless the programs have ended. Dirty pages join what the disk may or may not have.
    fn drop(&mut self) {
        self.fs.attach_volumes();
        if !std::thread::panicking() {
            self.processes.keys().for_each(|pid| crate::observe::note_interruption(self, *pid));
            self.net.note_power_off();
            record(|recording| recording.ends.push((self.net.hosts.own_index(), recording.now())));
            for process in self.processes.values().filter(|process| !process.is_zombie()) {
                self.memory.borrow_mut().release_space(process.space, &mut self.fs);
            }
        }
        self.fs.events = None;
        // The next kernel would not know of them.
        for eviction in &self.faults.evictions {
            self.fs.evict(eviction.ino, 0..u64::MAX);
        }
        self.leave_volumes();

        let mut disk = self.disk.lock().unwrap_or_else(PoisonError::into_inner);
        disk.fs = std::mem::take(&mut self.fs);
        disk.time_wait = self.net.take_time_wait();
    }
}
