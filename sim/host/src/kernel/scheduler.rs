//! Who runs next, who waits for what, and the loop that runs a thread.
//!
//! The seed picks among the threads that are ready, and may preempt one after any system call. A thread that never waits is
//! [paused](super::pacing) now and then.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use firedrill::cost;
use firedrill::orchestrator::{Delay, DelayCause};
use firedrill_world::{Instant, Rng};
use rustix::io::Errno;

use super::limits::Computing;
use super::process::{Life, State};
use super::spin::Search;
use super::{Current, Error, Kernel, TimerId};
use crate::abi::{ANY, Fd, Pid, Tid};
use crate::file::OpenFile;
use crate::fs::Ino;
use crate::mm::Identity;
use crate::net::SocketId;
use crate::platform::cpu::{Request, Stop};
use crate::platform::runner;
use crate::platform::vdso::READING_NANOS;
use crate::syscall;

/// After how many calls at most a thread is preempted, if another is ready. Each boot draws one of these: some races need a switch
/// in a certain place, others a long run without one.
const TURNS_MAX: [u64; 3] = [4, 16, 64];

/// What a thread can wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Channel {
    Never,
    /// A pipe, an `eventfd` or their like, by a number from [`crate::file::Files::new_id`].
    Object(u64),
    Socket(SocketId),
    Timer(TimerId),
    Futex(Identity),
    Locks(Ino),
    /// A signal has come for a process or one of its threads.
    Signals(Pid),
    /// A child of this process has ended, stopped or continued.
    Children(Pid),
    Exit(Pid),
    /// A System V semaphore set or message queue.
    Ipc(i32),
    WallClock,
}

/// What a signal with a handler does to a call that waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnSignal {
    /// It is made again if the handler has `SA_RESTART`, and fails with `EINTR` otherwise.
    Restart,
    Fail,
    /// Only [`Kernel::complete`] or the end of its process ends the wait.
    Wait,
}

#[derive(Debug)]
pub(crate) struct Wait {
    /// Each with the events that matter.
    pub(crate) channels: Vec<(Channel, u32)>,
    pub(crate) until: Option<Instant>,
    pub(crate) on_signal: OnSignal,
}

impl Wait {
    /// Linux restarts no call that has a timeout.
    pub(crate) fn on(channel: Channel, events: u32, until: Option<Instant>) -> Self {
        Self {
            channels: vec![(channel, events)],
            until,
            on_signal: if until.is_some() { OnSignal::Fail } else { OnSignal::Restart },
        }
    }

    /// A wait that every handler ends.
    pub(crate) fn sleep(channel: Channel, until: Option<Instant>) -> Self {
        Self { on_signal: OnSignal::Fail, ..Self::on(channel, ANY, until) }
    }

    pub(crate) const fn uninterruptible() -> Self {
        Self { channels: Vec::new(), until: None, on_signal: OnSignal::Wait }
    }
}

/// A system call under way.
pub(crate) struct Call {
    pub(crate) request: Request,
    /// As the program [sees](super::Clock::seen) it.
    pub(crate) began: Instant,
    /// What it has done before it had to wait: mostly bytes.
    pub(crate) progress: u64,
    /// The file that it waits for, which stays open even if another thread closes the descriptor.
    pub(crate) held: Option<(Fd, Rc<OpenFile>)>,
    /// Whether it has waited.
    pub(crate) is_retry: bool,
}

impl Default for Call {
    fn default() -> Self {
        Self { request: Request::default(), began: Instant::ZERO, progress: 0, held: None, is_retry: false }
    }
}

#[derive(Default)]
pub(crate) struct Scheduler {
    ready: Vec<Tid>,
    /// In the order in which they came, each with the events that it waits for.
    waiters: BTreeMap<(Channel, u64), (Tid, u32)>,
    last_ticket: u64,
    timeouts: BTreeSet<(Instant, Tid)>,
    /// The threads that were paused while they yielded or spun, and since when, in that order.
    pub(super) pollers: Vec<(Tid, Instant)>,
    /// The same for [busy loops](super::busy), and the programs whose loops have been reported.
    pub(super) loopers: Vec<(Tid, Instant)>,
    pub(super) busy_programs: Vec<Vec<u8>>,
    /// The work that has not been reported yet.
    pub(super) work: u64,
    /// The delays that the drill has been told of.
    pub(super) delays: Vec<Delay>,
    /// The current thread lets others go first.
    is_yielding: bool,
    /// `None` if threads run until they wait.
    turn_max: Option<u64>,
    /// The calls that are left of the current turn.
    turn: u64,
    measures_cost: bool,
}

impl Scheduler {
    pub(super) fn new(preempts: bool, rng: &mut Rng) -> Self {
        let turn_max = TURNS_MAX[rng.between(0, TURNS_MAX.len() as u64 - 1) as usize];
        Self { turn_max: preempts.then_some(turn_max), measures_cost: cost::is_measured(), ..Self::default() }
    }

    /// Counts a call. Returns whether the current thread has had its turn.
    fn preempts(&mut self, rng: &mut Rng) -> bool {
        let Some(turn_max) = self.turn_max.filter(|_| !self.ready.is_empty()) else { return false };
        if self.turn == 0 {
            self.turn = rng.between(1, turn_max);
        }
        self.turn -= 1;
        self.turn == 0
    }

    pub(crate) const fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.timeouts.first().map(|(at, _)| *at)
    }

    /// The threads that wait for one of these events, in their order.
    pub(crate) fn waiters(&self, channel: Channel, events: u32) -> impl Iterator<Item = Tid> {
        let waiters =
            self.waiters.range((channel, 0)..).take_while(move |((theirs, _), _)| *theirs == channel);
        waiters.filter(move |(_, (_, wanted))| wanted & events != 0).map(|(_, (tid, _))| *tid)
    }

    fn enlist(&mut self, tid: Tid, channel: Channel, events: u32) -> (Channel, u64) {
        self.last_ticket += 1;
        self.waiters.insert((channel, self.last_ticket), (tid, events));
        (channel, self.last_ticket)
    }
}

impl Kernel {
    /// Takes a thread off every list.
    pub(super) fn withdraw(&mut self, tid: Tid) {
        self.scheduler.pollers.retain(|(poller, _)| *poller != tid);
        self.scheduler.loopers.retain(|(looper, _)| *looper != tid);
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        match std::mem::replace(&mut thread.state, State::Running) {
            State::Waiting { tickets, until, .. } => {
                tickets.iter().for_each(|ticket| _ = self.scheduler.waiters.remove(ticket));
                until.map(|until| self.scheduler.timeouts.remove(&(until, tid)));
            }
            State::Ready => self.scheduler.ready.retain(|ready| *ready != tid),
            State::Running | State::Stopped => {}
        }
    }

    pub(super) fn make_ready(&mut self, tid: Tid) {
        self.withdraw(tid);
        if let Some(thread) = self.threads.get_mut(&tid) {
            (thread.state, thread.is_starving) = (State::Ready, false);
            self.scheduler.ready.push(tid);
        }
    }

    pub(super) fn wake_waiters(&mut self, channel: Channel, events: u32) {
        while let Some(tid) = { self.scheduler.waiters(channel, events).next() } {
            self.make_ready(tid);
        }
    }

    /// Ends the wait of a thread with a result, without making its call again.
    pub(crate) fn complete(&mut self, tid: Tid, result: Result<u64, Errno>) {
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        let Some(call) = thread.call.take() else { return };
        thread.context.set_result(to_register(result));
        if let Some(trace) = &mut self.trace {
            trace.resumed(self.clock.now(), tid, call.request.number, result);
        }
        self.make_ready(tid);
    }

    /// Ends the timed wait of a thread at this moment at the latest.
    pub(super) fn shorten_wait(&mut self, tid: Tid, latest: Instant) {
        if let Some(State::Waiting { until: Some(until), .. }) =
            self.threads.get_mut(&tid).map(|thread| &mut thread.state)
        {
            self.scheduler.timeouts.remove(&(*until, tid));
            *until = latest.min(*until);
            self.scheduler.timeouts.insert((*until, tid));
        }
    }

    /// Has a waiting thread wait on another channel.
    pub(super) fn requeue(&mut self, tid: Tid, channel: Channel) {
        if let Some(State::Waiting { tickets, .. }) =
            self.threads.get_mut(&tid).map(|thread| &mut thread.state)
            && let Some((_, events)) = self.scheduler.waiters.remove(&tickets[0])
        {
            tickets[0] = self.scheduler.enlist(tid, channel, events);
        }
    }

    pub(super) fn block(&mut self, Wait { channels, until, on_signal }: Wait) {
        let tid = self.current.tid;
        let tickets = channels
            .into_iter()
            .map(|(channel, events)| self.scheduler.enlist(tid, channel, events))
            .collect();
        let now = self.clock.seen();
        let until = self.thread_mut().slice.add_slack(now, until);
        self.note_delay(DelayCause::ShortSleeps, self.thread().slice.overslept());
        self.scheduler.timeouts.extend(until.map(|until| (until, tid)));
        self.thread_mut().state =
            State::Waiting { tickets, until, is_interruptible: on_signal != OnSignal::Wait };
    }

    /// Draws anew how often threads are preempted: many seeds share the set-up of a stack.
    pub(crate) fn draw_turns(&mut self) {
        self.scheduler.turn_max = Scheduler::new(self.scheduler.turn_max.is_some(), &mut self.rng).turn_max;
    }

    /// `sched_yield`
    pub(crate) fn yield_now(&mut self) {
        self.wake_pollers();

        let has_successor = self.scheduler.has_ready();
        self.thread_mut().slice.count_yield(has_successor);
        self.scheduler.is_yielding = true;
    }

    /// Ends the pauses of threads that wait for a change in memory, as another thread has run and may have made it.
    fn wake_pollers(&mut self) {
        let now = self.clock.now();
        while let Some((tid, _)) = self.scheduler.pollers.first().copied().filter(|(_, since)| *since < now) {
            self.make_ready(tid);
        }
    }

    pub(super) fn switch_to(&mut self, tid: Tid) {
        let pid = self.threads[&tid].pid;
        self.current = Current { tid, pid, space: self.processes[&pid].space };
    }

    pub(super) fn run_threads(&mut self) {
        while let Some((_, tid)) =
            self.scheduler.timeouts.first().copied().filter(|(at, _)| *at <= self.clock.now())
        {
            self.make_ready(tid);
        }
        if !self.scheduler.ready.is_empty() {
            runner::show_clocks(&self.clock.table());
        }
        while let Some(last) = self.scheduler.ready.len().checked_sub(1).filter(|_| !self.breakpoints.is_hit)
        {
            let drawn = if last == 0 { 0 } else { self.rng.between(0, last as u64) as usize };
            let tid = self.scheduler.ready.swap_remove(drawn);
            self.switch_to(tid);
            self.thread_mut().state = State::Running;
            self.renew_slice();
            if self.scheduler.measures_cost {
                self.run_measured();
            } else {
                while self.step() {
                    self.settle();
                }
            }
            self.settle();
            self.hand_signals_on(self.current.pid);
            self.end_if_given_up();
            // A thread that is not in a busy loop itself may have changed memory or a file.
            if self.scheduler.loopers.last().is_some_and(|(looper, _)| *looper != tid) {
                self.wake_loopers();
            }
            if !self.scheduler.has_ready() {
                self.wake_pollers();
            }
        }
    }

    /// Runs the current thread, and charges each step to the program that took it: a step may replace or end that program.
    #[cold]
    fn run_measured(&mut self) {
        let mut began = runner::cpu_time();
        loop {
            let program = self.program_for_cost();
            let runs_on = self.step();

            let now = runner::cpu_time();
            cost::charge(program, now.saturating_sub(began), 0);
            began = now;

            if !runs_on {
                return;
            }
            self.settle();
        }
    }

    pub(super) fn count_start(&self) {
        if self.scheduler.measures_cost {
            cost::charge(self.program_for_cost(), Duration::ZERO, 1);
        }
    }

    fn program_for_cost(&self) -> cost::Program {
        let process = self.process();
        cost::Program {
            host: self.net.hosts.own_name().to_owned(),
            name: String::from_utf8_lossy(&process.name).into_owned(),
            is_command: process.job.is_some(),
        }
    }

    /// Takes the current thread through one system call. Returns whether it runs on.
    fn step(&mut self) -> bool {
        if self.breakpoints.is_hit {
            self.make_ready(self.current.tid);
            return false;
        }
        let process = self.process_mut();
        if let Some(death) = process.killed.take() {
            self.exit_process(death);
            return false;
        }
        if process.life == Life::Stopped {
            self.thread_mut().state = State::Stopped;
            return false;
        }
        if self.holds_thread() {
            return false;
        }
        if let Some(call) = self.thread_mut().call.take() {
            self.call = call;
            return self.execute();
        }
        if self.deliverable_signals() != 0 {
            return self.deliver_signal();
        }
        self.restore_signal_mask();
        if self.thread().slice.is_spent(self.clock.lead()) {
            self.pause();
            return false;
        }
        if std::mem::take(&mut self.scheduler.is_yielding) && !self.scheduler.ready.is_empty()
            || self.limits.has_given_up()
        {
            self.make_ready(self.current.tid);
            return false;
        }
        if self.starves() {
            return false;
        }
        let Some(request) = self.enter() else { return true };
        let call = Call { request, began: self.clock.seen(), ..Call::default() };

        self.report_readings(call.request.number);
        if self.breakpoints.is_hit {
            // The clock is read when the thread runs again.
            self.thread_mut().call = Some(call);
            return true;
        }
        self.call = call;
        self.execute()
    }

    /// Runs the program's own code until it needs the kernel. Returns its system call, if it is one.
    fn enter(&mut self) -> Option<Request> {
        let Current { tid, space, .. } = self.current;
        let mut computing = Computing::default();
        let mut search = Search::after(self.thread_mut().slice.spin.take());
        loop {
            self.memory.borrow_mut().activate(space);
            let thread = self.threads.get_mut(&tid)?;
            let lead = self.clock.lead();
            let lead_limit =
                if self.breakpoints.traps(thread.readings) { lead } else { thread.slice.lead_limit(lead) };
            runner::allow_readings(lead, lead_limit);
            let probed = std::mem::take(&mut search.steps);
            let stop = thread.context.run(probed);

            let new_lead = runner::lead();
            if new_lead > lead {
                let readings = (new_lead - lead) / READING_NANOS;
                thread.slice.count_readings(readings);
                thread.readings.count += readings;
                self.set_lead(new_lead);
            }

            match stop {
                Stop::Syscall(request, site) => {
                    let thread = self.thread_mut();
                    thread.last_call = Some(request.number);
                    thread.slice.count_call(request.number);
                    self.count_work(request.number);
                    if let Some(site) = site {
                        self.memory.borrow_mut().note_site(space, site, request.number, &mut self.fs);
                    }
                    return Some(request);
                }
                Stop::Rdtsc => {
                    self.answer_rdtsc();
                    return None;
                }
                Stop::Fault(fault) if self.resolve(fault) => {}
                Stop::Fault(_) => return None,
                Stop::Tick if !self.watch_real_resources(&mut computing) => return None,
                Stop::Tick => {
                    let can_end = self.threads.len() > 1 || self.timers.next_wake().is_some();
                    search.tick(self.thread().context.sigcontext(), can_end);
                }
                Stop::Cycle => {
                    if let Some(spin) = self.examine_cycle(&mut search, probed) {
                        self.thread_mut().slice.end_in(spin);
                        return None;
                    }
                }
            }
        }
    }

    /// Carries out [`Kernel::call`].
    fn execute(&mut self) -> bool {
        let result = syscall::dispatch(self);
        if let Some(effect) = self.breakpoints.effect.take() {
            self.report_call(effect);
            self.report_messages();
        }
        let number = self.call.request.number;
        let result = match result {
            Ok(value) => Ok(value),
            Err(Error::Errno(error)) => Err(error),
            Err(Error::Gone) => {
                self.call.held = None;
                return self.threads.contains_key(&self.current.tid);
            }
            Err(Error::Wait(wait)) => {
                let call = Call { is_retry: true, ..std::mem::take(&mut self.call) };
                return self.wait(call, wait);
            }
        };
        self.call.held = None;
        self.note_result(result);
        self.thread_mut().context.set_result(to_register(result));
        self.restore_signal_mask();
        if self.process().refused.is_some() && result.is_ok() && syscall::is_work(number) {
            self.process_mut().refused.take_if(|refusal| !refusal.outlasts_work);
        }
        self.scheduler.is_yielding |= self.scheduler.preempts(&mut self.rng);
        true
    }

    /// Blocks the current thread, unless a signal is there. Returns whether it runs on.
    fn wait(&mut self, call: Call, wait: Wait) -> bool {
        if wait.on_signal == OnSignal::Wait || self.deliverable_signals() == 0 {
            self.thread_mut().call = Some(call);
            self.block(wait);
            return false;
        }
        match self.next_handler() {
            Some(action) if wait.on_signal == OnSignal::Restart && action.has(libc::SA_RESTART) => {
                self.thread_mut().context.restart(call.request.number);
            }
            Some(_) => self.thread_mut().context.set_result(to_register(Err(Errno::INTR))),
            // The signal stops or ends the process, or does nothing: the call goes on afterwards.
            None => {
                self.thread_mut().call = Some(call);
                return self.deliver_signal();
            }
        }
        true
    }
}

fn to_register(result: Result<u64, Errno>) -> u64 {
    result.unwrap_or_else(|error| (-i64::from(error.raw_os_error())).cast_unsigned())
}
