//! A simulated process: the memory, threads and files of a program, and the kernel that it believes to run on.
//!
//! One thread runs at a time, until it waits. Computing takes no time: clocks move between the calls of
//! [`Process::run`], and when a thread waits for time by looking at the clock.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a call knows some kinds of files, and refuses all others alike"
)]

mod calls;
mod child;
mod detour;
mod events;
mod files;
mod locks;
mod machine;
mod memory;
mod modes;
mod netlink;
mod options;
mod paths;
mod signals;
mod sockets;
mod threads;
mod time;
mod transfers;
mod unsupported;

pub(crate) use self::unsupported::REFUSED;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use firedrill_world::{Duration, Instant, Now, Rng};
use rustix::io::Errno;

use crate::cpu::{self, Call, Fault, Stop, TOO_LONG, TURN_SECONDS_MAX};
use crate::disk::Disk;
use crate::net::{Hosts, Packet};
use crate::program::{Program, Start};
use crate::space::{PAGE, Space};
use files::{FileId, Files, Syncs};
use locks::Lock;
use memory::Mapping;
use signals::Signals;
use sockets::Ports;
use threads::{Thread, Tid};
use unsupported::Refused;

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

/// Why a system call has no answer yet, or none that a program wants.
#[derive(Debug)]
enum Refusal {
    Error(Errno),
    /// The thread waits, and makes the call again when something has changed or the time has come.
    Wait(On, Option<Instant>),
    /// The thread or its process has ended, or goes on elsewhere.
    Gone,
}

impl From<Errno> for Refusal {
    fn from(error: Errno) -> Self {
        Self::Error(error)
    }
}

type Answer = Result<u64, Refusal>;

/// What a thread waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
enum On {
    /// Time alone.
    Time,
    /// The disk's answer to a sync of this number.
    Disk(u64),
    /// Somebody who wakes whoever waits at this address, with one of these bits.
    Address(u64, u32),
    /// A change of one of these files.
    Files(Vec<FileId>),
}

/// System calls at one moment of simulated time. Who makes more prints for ever, for example, and would never let time go on.
const CALLS_MAX: u32 = 1_000_000;

/// A system call under way, and when it began.
#[derive(Debug, Clone, Copy)]
struct Pending {
    call: Call,
    began: Instant,
    /// How many bytes it has moved before it had to wait for more.
    moved: u64,
}

impl Pending {
    const fn arg(&self, ix: usize) -> u64 {
        self.call.args[ix]
    }

    /// An argument that is an `unsigned int`: the rest of the register means nothing.
    #[expect(clippy::cast_possible_truncation, reason = "that is the meaning")]
    const fn word(&self, ix: usize) -> u32 {
        self.call.args[ix] as u32
    }

    /// An argument that is an `int`.
    const fn int(&self, ix: usize) -> i32 {
        self.word(ix).cast_signed()
    }
}

/// What happens at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Alarm {
    /// A thread has waited long enough.
    Thread(Tid),
    /// A stream or a timer has something to do.
    File(FileId),
    /// A packet arrives that the host sent to itself.
    Loopback,
    /// The process gets a signal that it wanted to get now.
    Signal,
}

/// What a process leaves for the outside.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pub(crate) packets: Vec<Packet>,
    /// Lines that it printed.
    pub(crate) lines: Vec<String>,
    /// Files that it wants synced, by a number that the answer names.
    pub(crate) syncs: Vec<u64>,
    pub(crate) end: Option<End>,
    /// What it needed and cannot have here; from the second line on, what to do.
    pub(crate) unsupported: Vec<String>,
}

pub(crate) struct Process {
    space: Space,
    launch: Launch,
    folder: PathBuf,
    threads: BTreeMap<Tid, Thread>,
    ready: VecDeque<Tid>,
    next_tid: Tid,
    alarms: BTreeSet<(Instant, Alarm)>,
    files: Files,
    locks: Vec<Lock>,
    ports: Ports,
    signals: Signals,
    now: Now,
    began: Instant,
    /// By how many nanoseconds its wall clock is ahead of others: some programs seed their randomness with the time, and would all
    /// draw the same.
    clock_error: Duration,
    rng: Rng,
    /// Where the program finds its clocks: how often it may look at them, and from 16 bytes on, seconds and nanoseconds of each.
    clocks: u64,
    /// Permissions that new files do not get.
    mask: u32,
    /// Looks at a clock since the last wait.
    looks: u32,
    /// System calls at a moment, and which.
    calls: u32,
    calls_at: Instant,
    /// How often a call site has made us a signal.
    sites: BTreeMap<u64, u32>,
    printed: BTreeMap<FileId, Vec<u8>>,
    /// Syncs under way.
    syncs: BTreeMap<u64, Syncs>,
    /// When the system call began that is under way.
    called: Instant,
    /// How many bytes it has moved so far.
    moved: u64,
    next_sync: u64,
    /// Files that others see too where they are mapped, by their addresses.
    mapped: BTreeMap<u64, Mapping>,
    /// System calls that nobody simulates, and that have been reported.
    unknown: BTreeSet<i64>,
    refused: Option<Refused>,
    pub(crate) outbox: Outbox,
}

impl Process {
    /// Loads a program; it runs with the first [`Process::run`].
    pub(crate) fn start(launch: Launch, mut rng: Rng, now: Now) -> Result<Self, String> {
        let mut space = Space::new(launch.program.is_fixed())?;
        let turn = space.begin_turn();
        let mut random = [0; 16];
        random.chunks_mut(8).for_each(|chunk| chunk.copy_from_slice(&rng.u64().to_le_bytes()));
        let start = Start { args: &launch.args, environment: &launch.environment, random };
        let context = launch.program.start(&mut space, &start);
        space.end_turn(turn);
        let context = context
            .map_err(|error| format!("{} cannot be loaded: {error}", launch.program.path().display()))?;
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let clocks =
            space.map(None, PAGE, access, libc::MAP_PRIVATE, None).map_err(|error| error.to_string())?;
        // An earlier boot may have put a link there.
        let folder = launch.folder.to_string_lossy();
        let folder = launch.disk.lock().map_err(|_| "its disk is broken")?.resolve(
            Path::new("/"),
            &folder,
            true,
            |_| None,
        );
        let mut process = Self {
            space,
            clocks,
            mask: modes::MASK,
            folder: folder.unwrap_or_else(|_| launch.folder.clone()),
            launch,
            threads: BTreeMap::new(),
            ready: VecDeque::new(),
            next_tid: threads::FIRST,
            alarms: BTreeSet::new(),
            files: Files::with_standard(),
            locks: Vec::new(),
            ports: Ports::default(),
            signals: Signals::default(),
            now,
            began: now.instant,
            clock_error: Duration::from_nanos(rng.between(0, 999)),
            rng,
            looks: 0,
            calls: 0,
            calls_at: now.instant,
            sites: BTreeMap::new(),
            printed: BTreeMap::new(),
            syncs: BTreeMap::new(),
            called: now.instant,
            moved: 0,
            next_sync: 1,
            mapped: BTreeMap::new(),
            unknown: BTreeSet::new(),
            refused: None,
            outbox: Outbox::default(),
        };
        process.add_thread(context);
        Ok(process)
    }

    /// Lets every thread run until it waits.
    pub(crate) fn run(&mut self, now: Now) {
        if now.instant != self.calls_at {
            (self.calls, self.calls_at) = (0, now.instant);
        }
        self.now = now;
        let clock = self.wall_time();
        if let Ok(mut disk) = self.launch.disk.lock() {
            disk.contents.clock = clock;
        }
        let turn = self.space.begin_turn();
        cpu::set_ticks(u64::try_from(self.uptime().as_nanos()).unwrap_or_default());
        self.show_clocks();
        self.sound_alarms();
        while self.outbox.end.is_none()
            && let Some(tid) = self.next_ready()
        {
            self.run_thread(tid);
            self.sound_alarms();
        }
        self.space.end_turn(turn);
    }

    /// A packet arrives; what it wakes runs with the next [`Process::run`].
    pub(crate) fn arrive(&mut self, now: Now, packet: &Packet) {
        self.now = now;
        self.deliver(packet);
    }

    /// The lowest port at which it listens.
    pub(crate) fn first_port(&self) -> Option<u16> {
        self.ports.first()
    }

    /// When it has to run again at the latest.
    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.alarms.first().map(|(at, _)| *at)
    }

    fn sound_alarms(&mut self) {
        while let Some((_, alarm)) = self.alarms.first().copied().filter(|(at, _)| *at <= self.now.instant) {
            self.alarms.pop_first();
            match alarm {
                Alarm::Thread(tid) => self.resume(tid),
                Alarm::File(file) => self.file_is_due(file),
                Alarm::Loopback => self.deliver_loopback(),
                Alarm::Signal => self.ring(),
            }
        }
    }

    /// Runs a thread until it waits or ends.
    fn run_thread(&mut self, tid: Tid) {
        loop {
            let Some(thread) = self.threads.get_mut(&tid) else { return };
            let pending = match thread.pending.take() {
                Some(pending) => pending,
                None => match thread.context.run() {
                    Stop::Call(call, site) => {
                        site.into_iter().for_each(|site| self.note_site(site));
                        Pending { call, began: self.now.instant, moved: 0 }
                    }
                    Stop::Fault(fault) if self.handles(tid, fault) => continue,
                    Stop::Fault(fault) => return self.crash(fault),
                },
            };
            self.calls += 1;
            if self.calls == CALLS_MAX {
                return self.give_up(
                    &format!("makes {CALLS_MAX} system calls in a row without blocking"),
                    "Simulated time passes only when a program waits: let it sleep or block between two calls.",
                );
            }
            (self.called, self.moved) = (pending.began, pending.moved);
            let result = match self.call(tid, &pending) {
                Ok(value) => value.cast_signed(),
                Err(Refusal::Error(error)) => -i64::from(error.raw_os_error()),
                // A signal that came meanwhile ends the wait before it begins.
                Err(Refusal::Wait(..)) if self.has_signal(tid) && self.moved > 0 => self.moved.cast_signed(),
                Err(Refusal::Wait(..)) if self.has_signal(tid) => {
                    self.make_again(tid, Some(pending));
                    -i64::from(libc::EINTR)
                }
                Err(Refusal::Wait(on, until)) => {
                    return self.wait(tid, Pending { moved: self.moved, ..pending }, on, until);
                }
                Err(Refusal::Gone) => return,
            };
            if let Some(thread) = self.threads.get_mut(&tid) {
                thread.context.answer(result);
            }
            if self.outbox.end.is_some() || self.deliver_signals(tid) {
                return;
            }
        }
    }

    fn crash(&mut self, Fault { signal, address, instruction, .. }: Fault) {
        // As tools show it, which know nothing of slices.
        let at = instruction.checked_sub(self.space.start()).unwrap_or(instruction);
        if signal == TOO_LONG {
            return self.give_up(
                &format!(
                    "has computed for {TURN_SECONDS_MAX} s without a system call, last at {at:#x}"
                ),
                "Give it less to do. If it should not be busy, it hangs: a debugger shows what is at that address.",
            );
        }
        let name = match signal {
            libc::SIGSEGV => "segmentation fault",
            libc::SIGBUS => "bus error",
            libc::SIGFPE => "arithmetic error",
            libc::SIGILL => "illegal instruction",
            _ => "trap",
        };
        self.end(End::Crash(format!("{name} at address {address:#x}, by the instruction at {at:#x}")));
    }

    fn end(&mut self, end: End) {
        // Last words need no end of line.
        let last = std::mem::take(&mut self.printed).into_values().filter(|line| !line.is_empty());
        self.outbox.lines.extend(last.map(|line| String::from_utf8_lossy(&line).into_owned()));
        self.excuse(&end);
        self.outbox.end.get_or_insert(end);
        self.ready.clear();
    }
}
