//! New processes and threads: `fork`, `vfork` and `clone`.

use std::rc::Rc;

use firedrill::orchestrator::DelayCause;
use firedrill_world::Duration;
use libc::{CLONE_FILES, CLONE_FS, CLONE_SIGHAND, CLONE_THREAD, CLONE_VM};
use rustix::io::Errno;

use super::process::{Inherited, Process, Thread};
use super::{Current, Kernel, SysResult, Wait};
use crate::abi::{CloneArgs, Pid, require, when};
use crate::file::event::PidFd;

/// `kernel.pid_max`
pub(super) const PID_MAX: Pid = 4_194_304;
/// Beyond a burst of so many, each new process takes so long.
const FREE_FORKS: u32 = 500;
const FORK_TAKES: Duration = Duration::from_millis(2);
const CLONE_CLEAR_SIGHAND: u64 = 1 << 32;
const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET
    | libc::CLONE_NEWTIME;

impl Kernel {
    pub(super) fn new_pid(&mut self) -> Pid {
        loop {
            self.fs.last_pid = if self.fs.last_pid + 1 < PID_MAX { self.fs.last_pid + 1 } else { 300 };
            let pid = self.fs.last_pid;
            if !self.threads.contains_key(&pid) && !self.processes.contains_key(&pid) {
                return pid;
            }
        }
    }

    pub(crate) fn clone_task(&mut self, args: &CloneArgs) -> SysResult {
        let flags = args.flags as i32;
        let has = |flag: i32| flags & flag != 0;
        require(
            (!has(CLONE_THREAD) || has(CLONE_SIGHAND)) && (!has(CLONE_SIGHAND) || has(CLONE_VM)),
            Errno::INVAL,
        )?;
        require(args.exit_signal <= 64 && args.tls < 1 << 47 || !has(libc::CLONE_SETTLS), Errno::INVAL)?;
        if has(NAMESPACES) || args.flags >> 33 != 0 {
            return Err(self.refuse("starts a process in a namespace or a control group", Errno::PERM));
        }
        // Threads share all of these here. Processes share a table of files at most.
        if if has(CLONE_THREAD) { !has(CLONE_FILES) || !has(CLONE_FS) } else { has(CLONE_SIGHAND | CLONE_FS) }
        {
            return Err(self.refuse(&format!("calls clone with the flags {flags:#x}"), Errno::INVAL));
        }
        let tasks =
            self.threads.len() + self.processes.values().filter(|process| process.is_zombie()).count();
        require((tasks as u64) < self.limit(libc::RLIMIT_NPROC), Errno::AGAIN)?;
        let pidfd = has(libc::CLONE_PIDFD).then(|| self.free_fd(0)).transpose()?;

        let tid = self.new_pid();
        let pid = if has(CLONE_THREAD) { self.current.pid } else { tid };
        if !has(CLONE_THREAD) {
            self.copy_process(pid, args);
        }
        self.copy_thread(tid, pid, args);
        if !has(CLONE_THREAD) {
            self.pace_forks(pid);
        }
        // As on Linux, a bad address for the ID is no error.
        if has(libc::CLONE_PARENT_SETTID) {
            let _ = self.write(args.parent_tid, &tid);
        }
        if has(libc::CLONE_CHILD_SETTID) {
            let child = Current { tid, pid, space: self.processes[&pid].space };
            let parent = std::mem::replace(&mut self.current, child);
            let _ = self.write(args.child_tid, &tid);
            self.current = parent;
        }
        if let Some(fd) = pidfd {
            let file = self.files.open(Rc::new(PidFd(pid)), libc::O_RDWR);
            self.install_at(fd, file, libc::O_CLOEXEC);
            let _ = self.write(args.pidfd, &(fd as i32));
        }
        if has(libc::CLONE_VFORK) && !has(CLONE_THREAD) {
            return Err(Wait::uninterruptible().into());
        }
        Ok(tid as u64)
    }

    /// Holds a new process back if the node forks faster than a machine can. PostgreSQL on a full disk crashes and recovers in a
    /// loop without a pause, which would stop the clocks.
    fn pace_forks(&mut self, child: Pid) {
        let now = self.clock.now();
        self.forks_paid_at = self.forks_paid_at.max(now).after(FORK_TAKES);
        if let Some(wait) =
            self.forks_paid_at.since(now).checked_sub(FORK_TAKES * FREE_FORKS).filter(|wait| !wait.is_zero())
        {
            let parent = self.current;
            self.withdraw(child);
            self.switch_to(child);
            self.block(Wait { until: Some(now.after(wait)), ..Wait::uninterruptible() });
            self.current = parent;
            self.note_delay(DelayCause::Forks, now.after(wait).since(self.forks_free_at));
        } else {
            self.forks_free_at = now;
        }
    }

    fn copy_process(&mut self, pid: Pid, args: &CloneArgs) {
        let has = |flag: i32| args.flags as i32 & flag != 0;
        let mut space = self.current.space;
        if has(CLONE_VM) {
            self.memory.borrow_mut().share_space(space);
        } else {
            space = self.memory.borrow_mut().fork_space(space, &mut self.fs);
        }
        let parent = self.process();
        let fds = if has(CLONE_FILES) { Rc::clone(&parent.fds) } else { Rc::new((*parent.fds).clone()) };
        let parent_pid = if has(libc::CLONE_PARENT) { parent.parent } else { self.current.pid };
        let mut child = Process::new(Inherited::clone(parent), parent_pid, space, fds, self.clock.uptime());
        child.name.clone_from(&self.thread().name);
        child.exit_signal =
            if has(libc::CLONE_PARENT) { parent.exit_signal } else { args.exit_signal as i32 };
        child.vfork_parent = has(libc::CLONE_VFORK).then_some(self.current.tid);
        if args.flags & CLONE_CLEAR_SIGHAND != 0 {
            child.actions.reset_handlers();
        }
        self.processes.insert(pid, Box::new(child));
    }

    fn copy_thread(&mut self, tid: Pid, pid: Pid, args: &CloneArgs) {
        let has = |flag: i32| args.flags as i32 & flag != 0;
        let parent = self.thread();
        let mut child = Thread::new(pid, parent.context.clone());
        child.context.set_result(0);
        if args.stack != 0 {
            child.context.set_stack(args.stack.wrapping_add(args.stack_size));
        }
        if has(libc::CLONE_SETTLS) {
            child.context.set_thread_pointer(args.tls);
        }
        // With the parent's slice, a chain of new threads lets time pass too.
        (child.mask, child.slice, child.scheduling, child.name) =
            (parent.mask, parent.slice, parent.scheduling, parent.name.clone());
        child.clear_child_tid = when(has(libc::CLONE_CHILD_CLEARTID), args.child_tid);
        if !has(CLONE_VM) || has(libc::CLONE_VFORK) {
            (child.signal_stack, child.interrupted) = (parent.signal_stack, parent.interrupted.clone());
        }
        self.add_thread(tid, child);
    }

    pub(super) fn add_thread(&mut self, tid: Pid, thread: Thread) {
        self.processes.get_mut(&thread.pid).into_iter().for_each(|process| _ = process.threads.insert(tid));
        self.threads.insert(tid, Box::new(thread));
        self.make_ready(tid);
    }
}
