//! The end of threads and processes, orphans, and when a node is over.
//!
//! A node has a main process, as a service has under systemd. That is the first one. If it exits with success and leaves others
//! running, it has started a daemon, and the oldest orphan takes its place. Otherwise the node ends with it, and the rest is killed.

use std::rc::Rc;

use firedrill::orchestrator::BlindSpot;
use firedrill::record::NoteKind;

use super::crashes::{Circumstances, Crash};
use super::process::{Death, INIT, Life};
use super::{Captured, Channel, End, Kernel, Node};
use crate::abi::{ANY, Nanos, Pid, SigInfo, Tid};

pub(super) struct Init {
    /// 0 while the program does not run.
    pub(super) main: Pid,
    pub(super) node: Node,
    /// The last main process that accepted a connection while a port was open.
    server: Option<Pid>,
    is_stopping: bool,
    /// How a main process failed while it was being stopped. The end of its orphans must not hide that.
    failure: Option<End>,
    /// How the node ends, once that is decided.
    pub(super) end: Option<End>,
    /// Of the main process whose death has decided that.
    circumstances: Circumstances,
    pub(super) is_killed_by_fault: bool,
}

impl Init {
    pub(super) fn new(node: Node) -> Self {
        Self {
            main: 0,
            node,
            server: None,
            is_stopping: false,
            failure: None,
            end: None,
            circumstances: Circumstances::default(),
            is_killed_by_fault: false,
        }
    }
}

impl End {
    pub(crate) const fn code(&self) -> Option<i32> {
        if let Self::Exit(code) = self { Some(*code) } else { None }
    }

    /// By `SIGTERM`, also as a shell or a JVM reports it.
    pub(crate) fn is_terminated(&self) -> bool {
        [Self::Signal(libc::SIGTERM), Self::Exit(128 + libc::SIGTERM)].contains(self)
    }
}

impl Kernel {
    /// 0 while the program does not run.
    pub(crate) const fn main_process(&self) -> Pid {
        self.init.main
    }

    /// Of the end of the program.
    pub(crate) const fn circumstances(&self) -> &Circumstances {
        &self.init.circumstances
    }

    pub(crate) const fn is_killed_by_fault(&self) -> bool {
        self.init.is_killed_by_fault
    }

    /// An operator stops the node: its main process gets `SIGTERM`, and when that has ended, the orphans do.
    pub(crate) fn stop(&mut self) {
        self.init.is_stopping = true;
        if self.init.main != 0 {
            return self.terminate(self.init.main);
        }
        self.end_node(End::Signal(libc::SIGTERM));
        self.shut_down_if_over();
    }

    fn shut_down_if_over(&mut self) {
        if self.processes.is_empty() && self.init.end.is_some() {
            self.fs.shut_down();
            if self.container.is_some() {
                self.fs.mount_volatile();
            }
            self.outbox.end = self.init.end.take();
        }
    }

    /// The machine stays up after the end of its program, for commands or another start.
    pub(crate) fn stay_up(&mut self) {
        self.init = Init::new(self.init.node);
        self.strikes.forget_program();
        self.fs.stay_up();
    }

    fn terminate(&mut self, pid: Pid) {
        // As systemd does, for a process that is stopped.
        let is_stopped = self.processes.get(&pid).is_some_and(|process| process.life == Life::Stopped);
        let stop_signal = self.init.node.stop_signal;
        if stop_signal == libc::SIGKILL {
            return self.kill(pid, Death::Signal(stop_signal, None));
        }
        let sender = if pid == INIT { 0 } else { INIT };
        for signal in [Some(stop_signal), is_stopped.then_some(libc::SIGCONT)].into_iter().flatten() {
            self.signal_process(pid, SigInfo::of_process(signal, libc::SI_USER, sender, 0, 0));
        }
    }

    /// Removes a thread of the current process.
    fn remove_thread(&mut self, tid: Tid) {
        self.release_futexes(tid);
        self.withdraw(tid);
        self.threads.remove(&tid);
        self.process_mut().threads.remove(&tid);
    }

    /// `exit`: the process ends with its last thread.
    pub(crate) fn exit_thread(&mut self, code: i32) {
        if self.process().threads.len() == 1 {
            self.exit_process(Death::Exit(code))
        } else {
            self.remove_thread(self.current.tid)
        }
    }

    /// What `execve` and `exit` have in common: the current thread is left alone, as the main one, and without memory.
    pub(super) fn leave_program(&mut self) {
        let (tid, pid) = (self.current.tid, self.current.pid);
        for other in self.process().threads.clone().into_iter().filter(|other| *other != tid) {
            self.remove_thread(other);
        }
        self.release_futexes(tid);
        if tid != pid {
            self.withdraw(tid);
            let thread = self.threads.remove(&tid);
            thread.into_iter().for_each(|thread| self.threads.insert(pid, thread));
            (self.process_mut().threads, self.current.tid) = ([pid].into(), pid);
        }
        self.memory.borrow_mut().release_space(self.current.space, &mut self.fs);
        let process = self.process_mut();
        process.settings.remove(&libc::PR_SET_KEEPCAPS);
        for timer in std::mem::take(&mut self.process_mut().posix_timers).into_values() {
            self.timers.delete(timer);
        }
        if let Some(parent) = self.process_mut().vfork_parent.take() {
            self.complete(parent, Ok(pid as u64));
        }
    }

    /// Ends the current process.
    pub(crate) fn exit_process(&mut self, death: Death) {
        crate::observe::examine_the_dying(self, &death);
        let pid = self.current.pid;
        let circumstances = self.examine_death(&death);
        let exiting = matches!(death, Death::Exit(_)).then_some(self.current.tid);
        self.interrupt_assertions(|writer| writer.pid == pid && Some(writer.tid) != exiting);

        let had_open_port =
            pid == self.init.main && (self.init.server == Some(pid) || self.net.has_open_port());
        let (groups, was_orphaned) = self.groups_held_by(pid);
        self.leave_program();
        self.withdraw(pid);
        self.threads.remove(&pid);
        self.undo_semaphores(pid);
        let process = self.process_mut();
        (process.life, process.report, process.executable) = (Life::Zombie, Some(death.status()), None);
        process.threads.clear();
        let (fds, timers) = (std::mem::take(&mut process.fds), std::mem::take(&mut process.interval_timers));
        timers.into_iter().flatten().for_each(|timer| self.timers.delete(timer));
        if let Some(fds) = Rc::into_inner(fds) {
            fds.borrow().iter().for_each(|(_, descriptor)| self.drop_descriptor(descriptor));
        }
        self.settle();
        if let Some(trace) = &mut self.trace {
            trace.exit(self.clock.now(), pid, &death);
        }
        let end = match death {
            Death::Exit(code) => End::Exit(code & 0xff),
            Death::Signal(signal, None) => End::Signal(signal),
            Death::Signal(_, Some(why)) => End::Crash(why),
        };
        self.excuse(&end);
        if let (End::Crash(_), true) = (&end, pid != self.init.main) {
            self.note(
                NoteKind::Crash,
                format!("{}[{pid}] {end}", String::from_utf8_lossy(&self.process().name)),
            );
        }
        self.record_death(&end, circumstances);
        if self.process().job == Some(pid) {
            self.outbox.captured.push(Captured::End(pid, end.clone()));
        }
        self.give_children_away(pid);
        self.hang_up_orphaned(
            groups.into_iter().zip(was_orphaned).filter(|(_, was)| !was).map(|(group, _)| group),
        );
        self.notify(Channel::Exit(pid), ANY);
        self.announce_death(pid);
        if pid == self.init.main {
            self.lose_main(end, had_open_port && !self.net.has_open_port());
        }
        self.shut_down_if_over();
    }

    fn record_death(&mut self, end: &End, circumstances: Circumstances) {
        let decides =
            self.current.pid == self.init.main && self.init.end.is_none() && self.init.failure.is_none();
        if decides {
            self.init.circumstances = circumstances.clone();
        }

        // Orphans can keep a node up after its main process, for ever if they ignore `SIGTERM`.
        let ends_node = decides && !self.init.is_stopping && *end != End::Exit(0);
        if let Some(status) = circumstances.crash.filter(|_| !ends_node) {
            let name = String::from_utf8_lossy(&self.process().name).into_owned();
            let crash = Crash {
                name,
                end: end.clone(),
                status,
                strike: circumstances.strike,
                site: circumstances.site,
                is_main: decides,
            };
            self.outbox.captured.push(Captured::Crash(crash));
        }
    }

    /// Tells the parent of a zombie, and reaps it for one that never waits.
    fn announce_death(&mut self, pid: Pid) {
        self.tell_parent(pid);
        let child = &self.processes[&pid];
        let action = self.processes.get(&child.parent).map(|parent| parent.actions.get(libc::SIGCHLD));
        if action.is_none_or(|action| {
            child.exit_signal == libc::SIGCHLD && (action.is_ignore() || action.has(libc::SA_NOCLDWAIT))
        }) {
            self.processes.remove(&pid);
        }
    }

    pub(crate) fn children_of(&self, parent: Pid) -> Vec<Pid> {
        self.processes.iter().filter(|(_, process)| process.parent == parent).map(|(pid, _)| *pid).collect()
    }

    fn give_children_away(&mut self, pid: Pid) {
        let mut heir = self.processes[&pid].parent;
        while let Some(ancestor) = self.processes.get(&heir).filter(|ancestor| !ancestor.is_subreaper) {
            heir = ancestor.parent;
        }
        if heir == 0 && pid != INIT && self.processes.contains_key(&INIT) {
            heir = INIT;
        }
        for orphan in self.children_of(pid) {
            let Some(child) = self.processes.get_mut(&orphan) else { continue };
            (child.parent, child.exit_signal) = (heir, libc::SIGCHLD);
            if child.is_zombie() {
                self.announce_death(orphan);
            } else if let signal @ 1.. = child.parent_death_signal {
                self.signal_process(orphan, SigInfo::of_process(signal, libc::SI_USER, pid, 0, 0));
            }
        }
    }

    /// Whether no member of a process group has a parent in another group of its session, who could let it go on.
    pub(super) fn is_orphaned(&self, group: Pid) -> bool {
        !self.processes.values().filter(|member| member.group == group && !member.is_zombie()).any(|member| {
            self.processes
                .get(&member.parent)
                .is_some_and(|parent| parent.group != group && parent.session == member.session)
        })
    }

    /// The groups with a stopped member that the end of a process may orphan, and whether each is orphaned already.
    fn groups_held_by(&self, pid: Pid) -> (Vec<Pid>, Vec<bool>) {
        let is_related = |group: Pid| {
            self.processes
                .iter()
                .any(|(id, member)| member.group == group && (*id == pid || member.parent == pid))
        };
        let stopped = self
            .processes
            .values()
            .filter(|process| process.life == Life::Stopped)
            .map(|process| process.group);
        stopped.filter(|group| is_related(*group)).map(|group| (group, self.is_orphaned(group))).unzip()
    }

    fn hang_up_orphaned(&mut self, groups: impl Iterator<Item = Pid>) {
        for member in groups
            .filter(|group| self.is_orphaned(*group))
            .flat_map(|group| self.members_of(group))
            .collect::<Vec<_>>()
        {
            [libc::SIGHUP, libc::SIGCONT]
                .into_iter()
                .for_each(|signal| self.signal_process(member, SigInfo::of_kernel(signal)));
        }
    }

    /// The current process has accepted a connection. A server may well close its port before it exits.
    pub(crate) fn note_accept(&mut self) {
        let pid = self.current.pid;
        if pid == self.init.main && self.init.server != Some(pid) && self.net.has_open_port() {
            self.init.server = Some(pid);
        }
    }

    /// A process that takes the last open port with it was the server, and no launcher of a daemon.
    fn lose_main(&mut self, end: End, was_server: bool) {
        let end = self.init.failure.take().unwrap_or(end);
        let mut orphans = self.children_of(if self.init.main == INIT { 0 } else { INIT });
        // A container ends with its program. Only for a test does it matter what that cuts short.
        let is_container = self.container.is_some();
        orphans.retain(|pid| self.processes[pid].job.is_none() && (!is_container || self.init.node.ends));
        let has_daemonized = end == End::Exit(0) && !self.init.node.ends && !was_server;

        let oldest = orphans.iter().min_by_key(|pid| self.processes[pid].began);
        let is_voluntary = end == End::Exit(0) && self.init.end.is_none() && !self.init.is_stopping;
        if let Some(orphan) = oldest.filter(|_| is_voluntary && !was_server) {
            self.note_orphan(*orphan);
        }

        match oldest {
            Some(oldest)
                if !is_container && self.init.end.is_none() && (has_daemonized || self.init.is_stopping) =>
            {
                self.init.main = *oldest;
                if self.init.is_stopping {
                    self.init.failure = Some(end).filter(|end| *end != End::Exit(0) && !end.is_terminated());
                    orphans.into_iter().for_each(|orphan| self.terminate(orphan));
                }
            }
            _ => self.end_node(end),
        }
    }

    fn note_orphan(&mut self, pid: Pid) {
        /// A launcher may wait this long for its daemon without a remark.
        const LAUNCH_NANOS: Nanos = 5_000_000_000;

        let orphan = &self.processes[&pid];
        let name = String::from_utf8_lossy(&orphan.name).into_owned();
        let is_late = self.clock.uptime() - orphan.began > LAUNCH_NANOS;

        if self.init.node.ends && orphan.killed.is_none() {
            self.outbox.captured.push(Captured::BlindSpot(BlindSpot::UnfinishedChild(name)));
        } else if is_late && !self.init.node.ends {
            self.outbox.captured.push(Captured::BlindSpot(BlindSpot::LateSuccessor(name)));
        }
    }

    /// Kills every process. The node is over when they have ended.
    pub(crate) fn end_node(&mut self, end: End) {
        self.init.end.get_or_insert(end);
        for pid in self.processes.keys().copied().collect::<Vec<_>>() {
            self.kill(pid, Death::Signal(libc::SIGKILL, None));
        }
    }
}
