//! Processes and threads, and the file descriptors of the current one.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use firedrill_world::Instant;
use rustix::io::Errno;

use super::crashes::{CrashSignals, Handler};
use super::credentials::Credentials;
use super::pacing::Slice;
use super::signal::{Actions, Pending};
use super::{Call, Channel, Kernel, Place, SysResult, TimerId};
use crate::abi::{Addr, Fd, Nanos, Pid, Rlimit, SigStack, Tid, require};
use crate::file::table::{Descriptor, FdTable};
use crate::file::{File, OpenFile};
use crate::fs::Pin;
use crate::fs::locks::Holder;
use crate::loader::Image;
use crate::mm::SpaceId;
use crate::platform::cpu::{Context, Vectors};

/// The process that adopts orphans. It has no threads: the kernel reaps for it.
pub(crate) const INIT: Pid = 1;
/// Bytes of a thread's name.
pub(crate) const COMM_BYTES: usize = 15;

/// How a process ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Death {
    Exit(i32),
    /// With a description, if the processor raised it.
    Signal(i32, Option<String>),
}

impl Death {
    /// As `wait4` reports it.
    pub(crate) const fn status(&self) -> i32 {
        match self {
            Self::Exit(code) => (*code & 0xff) << 8,
            Self::Signal(signal, _) => *signal,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Life {
    Running,
    Stopped,
    Zombie,
}

/// What a child of `fork` gets from its parent as it is.
#[derive(Clone)]
pub(crate) struct Inherited {
    pub(crate) group: Pid,
    pub(crate) session: Pid,
    /// `None` for the processes of the node's program.
    pub(crate) job: Option<super::JobId>,
    pub(crate) credentials: Credentials,
    pub(crate) root: Place,
    pub(crate) cwd: Place,
    pub(crate) umask: u32,
    pub(crate) limits: [Rlimit; 16],
    pub(crate) actions: Actions,
    pub(crate) executable: Option<(Place, Pin)>,
    pub(crate) image: Image,
    /// Settings that read back and change nothing else: by the option of `prctl`, or by [`Inherited::OOM_SCORE_ADJ`] and its like.
    pub(crate) settings: BTreeMap<i32, u64>,
}

impl Inherited {
    pub(crate) const OOM_SCORE_ADJ: i32 = -1;
    pub(crate) const PERSONALITY: i32 = -2;
    pub(crate) const IO_PRIORITY: i32 = -3;
}

pub(crate) struct Process {
    inherited: Inherited,
    pub(crate) parent: Pid,
    pub(crate) space: SpaceId,
    pub(crate) fds: Rc<RefCell<FdTable>>,
    pub(crate) threads: BTreeSet<Tid>,
    pub(crate) name: Vec<u8>,
    pub(crate) life: Life,
    /// It ends so when one of its threads runs next.
    pub(crate) killed: Option<Death>,
    /// The status that its parent has yet to wait for.
    pub(crate) report: Option<i32>,
    pub(crate) pending: Pending,
    /// What its parent gets when it ends, and what it gets when its parent does.
    pub(crate) exit_signal: i32,
    pub(crate) parent_death_signal: i32,
    pub(crate) is_subreaper: bool,
    /// The thread that waits in `vfork` for it.
    pub(crate) vfork_parent: Option<Tid>,
    pub(crate) has_execed: bool,
    pub(crate) interval_timers: [Option<TimerId>; 3],
    pub(crate) posix_timers: BTreeMap<i32, TimerId>,
    /// Its uptime when it began.
    pub(crate) began: Nanos,
    pub(crate) cpu_time: Nanos,
    pub(crate) children_cpu_time: Nanos,
    /// What it was refused last.
    pub(crate) refused: Option<super::limits::Refusal>,
    /// The host and the process whose record lock it waits for.
    pub(crate) blocked_by: Option<(usize, Pid)>,
    pub(super) crash_signals: CrashSignals,
}

impl std::ops::Deref for Process {
    type Target = Inherited;

    fn deref(&self) -> &Inherited {
        &self.inherited
    }
}

impl std::ops::DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Inherited {
        &mut self.inherited
    }
}

impl Process {
    pub(super) fn new(
        inherited: Inherited,
        parent: Pid,
        space: SpaceId,
        fds: Rc<RefCell<FdTable>>,
        began: Nanos,
    ) -> Self {
        Self {
            inherited,
            parent,
            space,
            fds,
            threads: BTreeSet::new(),
            name: Vec::new(),
            life: Life::Running,
            killed: None,
            report: None,
            pending: Pending::default(),
            exit_signal: libc::SIGCHLD,
            parent_death_signal: 0,
            is_subreaper: false,
            vfork_parent: None,
            has_execed: false,
            interval_timers: [None; 3],
            posix_timers: BTreeMap::new(),
            began,
            cpu_time: 0,
            children_cpu_time: 0,
            refused: None,
            blocked_by: None,
            crash_signals: CrashSignals::default(),
        }
    }

    pub(crate) fn is_zombie(&self) -> bool {
        self.life == Life::Zombie
    }
}

pub(crate) enum State {
    Running,
    Ready,
    Waiting { tickets: Vec<(Channel, u64)>, until: Option<Instant>, is_interruptible: bool },
    Stopped,
}

/// Settings of the real scheduler. They read back, and every order of threads is one that Linux allows with them.
#[derive(Clone, Copy)]
pub(crate) struct Scheduling {
    pub(crate) nice: i32,
    pub(crate) policy: i32,
    pub(crate) affinity: u64,
}

pub(crate) struct Thread {
    pub(crate) pid: Pid,
    pub(crate) name: Vec<u8>,
    pub(crate) context: Context,
    pub(crate) state: State,
    /// The system call that it waits in.
    pub(crate) call: Option<Call>,
    pub(super) slice: Slice,
    pub(super) is_starving: bool,
    pub(super) last_call: Option<u64>,
    pub(super) readings: super::breakpoints::Readings,
    pub(crate) scheduling: Scheduling,
    pub(crate) cpu_time: Nanos,
    pub(crate) pending: Pending,
    pub(crate) mask: u64,
    /// Its usual mask, while a call such as `ppoll` has set another.
    pub(crate) saved_mask: Option<u64>,
    pub(crate) signal_stack: SigStack,
    /// The vector registers of what handlers have interrupted, by the addresses of their frames.
    pub(super) interrupted: Vec<(Addr, Box<Vectors>)>,
    pub(super) crash_handler: Option<Handler>,
    pub(crate) clear_child_tid: Addr,
    pub(crate) robust_list: Addr,
}

impl Thread {
    pub(super) fn new(pid: Pid, context: Context) -> Self {
        Self {
            pid,
            name: Vec::new(),
            context,
            state: State::Running,
            call: None,
            slice: Slice::default(),
            is_starving: false,
            last_call: None,
            readings: super::breakpoints::Readings::default(),
            scheduling: Scheduling {
                nice: 0,
                policy: libc::SCHED_OTHER,
                affinity: (1 << super::PROCESSORS) - 1,
            },
            cpu_time: 0,
            pending: Pending::default(),
            mask: 0,
            saved_mask: None,
            signal_stack: SigStack::default(),
            interrupted: Vec::new(),
            crash_handler: None,
            clear_child_tid: 0,
            robust_list: 0,
        }
    }
}

impl Kernel {
    pub(crate) fn process(&self) -> &Process {
        &self.processes[&self.current.pid]
    }

    pub(crate) fn process_mut(&mut self) -> &mut Process {
        self.processes.get_mut(&self.current.pid).expect("it runs")
    }

    pub(crate) fn thread(&self) -> &Thread {
        &self.threads[&self.current.tid]
    }

    pub(crate) fn thread_mut(&mut self) -> &mut Thread {
        self.threads.get_mut(&self.current.tid).expect("it runs")
    }

    /// The process that a call names: 0 is the current one, and a thread stands for its process.
    pub(crate) fn find_process(&mut self, pid: Pid) -> Result<(Pid, &mut Process), Errno> {
        let pid =
            if pid == 0 { self.current.pid } else { self.threads.get(&pid).map_or(pid, |thread| thread.pid) };
        self.processes.get_mut(&pid).map(|process| (pid, process)).ok_or(Errno::SRCH)
    }

    pub(crate) fn find_thread(&mut self, tid: Tid) -> Result<&mut Thread, Errno> {
        self.threads.get_mut(if tid == 0 { &self.current.tid } else { &tid }).ok_or(Errno::SRCH)
    }

    pub(crate) fn members_of(&self, group: Pid) -> Vec<Pid> {
        self.processes.iter().filter(|(_, process)| process.group == group).map(|(pid, _)| *pid).collect()
    }

    /// The soft limit of the current process.
    pub(crate) fn limit(&self, resource: u32) -> u64 {
        self.process().limits[resource as usize].soft
    }

    /// The file behind a descriptor, even if it was opened with `O_PATH`.
    #[inline]
    pub(crate) fn any_file(&self, fd: Fd) -> Result<Rc<OpenFile>, Errno> {
        match &self.call.held {
            Some((held, file)) if *held == fd => Ok(Rc::clone(file)),
            _ => self
                .process()
                .fds
                .borrow_mut()
                .get(fd)
                .map(|descriptor| Rc::clone(&descriptor.file))
                .ok_or(Errno::BADF),
        }
    }

    pub(crate) fn file(&self, fd: Fd) -> Result<Rc<OpenFile>, Errno> {
        self.any_file(fd).and_then(|file| require(!file.has(libc::O_PATH), Errno::BADF).map(|()| file))
    }

    /// The lowest free file descriptor from `least` on.
    pub(crate) fn free_fd(&self, least: usize) -> Result<usize, Errno> {
        let free = self.process().fds.borrow_mut().lowest_free(least);
        require((free as u64) < self.limit(libc::RLIMIT_NOFILE), Errno::MFILE).map(|()| free)
    }

    /// Gives a file the lowest free descriptor. Of `flags`, only `O_CLOEXEC` matters.
    pub(crate) fn install(&mut self, file: Rc<OpenFile>, flags: i32) -> SysResult {
        let fd = self.free_fd(0)?;
        self.install_at(fd, file, flags);
        Ok(fd as u64)
    }

    pub(crate) fn install_at(&mut self, fd: usize, file: Rc<OpenFile>, flags: i32) {
        let replaced = self
            .process()
            .fds
            .borrow_mut()
            .set(fd, Descriptor { file, closes_on_exec: flags & libc::O_CLOEXEC != 0 });
        replaced.into_iter().for_each(|replaced| self.drop_descriptor(&replaced));
    }

    /// Opens a file without a path for reading and writing. Of `flags`, `O_CLOEXEC` and `O_NONBLOCK` matter.
    pub(crate) fn install_new(&mut self, object: Rc<dyn File>, flags: i32) -> SysResult {
        let file = self.files.open(object, libc::O_RDWR | flags & libc::O_NONBLOCK);
        self.install(file, flags)
    }

    pub(crate) fn close(&mut self, fd: Fd) -> Result<(), Errno> {
        let descriptor = self.process().fds.borrow_mut().remove(fd).ok_or(Errno::BADF)?;
        self.drop_descriptor(&descriptor);
        Ok(())
    }

    /// POSIX ends a process's record locks with any of its descriptors of the file.
    pub(super) fn drop_descriptor(&mut self, descriptor: &Descriptor) {
        if let Some(ino) = descriptor.file.ino().filter(|_| !descriptor.file.has(libc::O_PATH)) {
            self.unlock(ino, Holder::Process(self.current.pid));
        }
    }

    /// Gives the current process a table of its own, if it shares one.
    pub(crate) fn unshare_fds(&mut self) {
        let fds = &mut self.process_mut().fds;
        Rc::make_mut(fds);
    }

    pub(crate) fn fds_where(&self, wanted: impl Fn(Fd, &Descriptor) -> bool) -> Vec<Fd> {
        self.process()
            .fds
            .borrow()
            .iter()
            .filter(|(fd, descriptor)| wanted(*fd, descriptor))
            .map(|(fd, _)| fd)
            .collect()
    }
}
