//! Who runs next, who waits for what, and the loop that runs a thread.
//!
//! The seed picks among the threads that are ready, and may preempt one after any system call. Computing takes no time, so a thread that never
//! waits would stop the clocks. After a slice of system calls or looks at a clock it is therefore paused, and the pause counts as its
//! CPU time. So is a thread that [spins](super::spin) without a system call.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use firedrill_world::{Duration, Instant, Rng};
use rustix::io::Errno;

use super::limits::Computing;
use super::process::{Life, State};
use super::spin::{Search, Spin};
use super::{Current, Error, Kernel, TimerId};
use crate::abi::{ANY, Fd, Nanos, Pid, Tid};
use crate::file::OpenFile;
use crate::fs::Ino;
use crate::mm::Identity;
use crate::net::SocketId;
use crate::platform::cpu::{Request, Stop};
use crate::platform::runner;
use crate::syscall;

/// Calls of one thread at one moment. After a pause it is a little less, or a loop would always pause in the same place, perhaps
/// with a lock held.
const SLICE: i64 = 1000;
/// Pauses double as long as a thread does not wait by itself. The longest makes a call cost a microsecond, about as on Linux. A
/// thread that only watches a clock or yields loses nothing by longer ones.
const PAUSE_MIN: Duration = Duration::from_micros(10);
const PAUSE_MAX: Duration = Duration::from_millis(1);
const IDLE_PAUSE_MAX: Duration = Duration::from_millis(10);
/// After how many calls at most a thread is preempted, if another is ready. Each boot draws one of these: some races need a switch
/// in a certain place, others a long run without one.
const TURNS_MAX: [u64; 3] = [4, 16, 64];
/// Short waits end together, as Linux's timer slack has them do. A loop that sleeps for a microsecond would look like a livelock.
const SHORT_WAIT: Duration = Duration::from_millis(1);
const TIMER_SLACK: Duration = Duration::from_micros(50);
/// The slack of a thread that does nothing but wait briefly, for each of these waits in a row. It stays below the tick of a Linux
/// without high-resolution timers at 1,000 Hz.
const DOZING_US: &[u64] = &[50, 50, 50, 100, 200, 400, 800];
/// A wait that is shorter than the slack only yields, as those of Go's `sysmon` do. Its slack stays below the tick at 250 Hz.
const YIELDING_US: &[u64] = &[50, 200, 800, 3200];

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

/// How much a thread may still do at this moment.
#[derive(Clone, Copy)]
pub(crate) struct Slice {
    budget: i64,
    began: Instant,
    /// Its last pause, unless it has waited by itself since.
    pause: Duration,
    is_paused: bool,
    has_worked: bool,
    calls: u32,
    /// Short waits in a row, with no other call between them.
    short_waits: usize,
    /// The loop in which it was just paused.
    spin: Option<Spin>,
}

impl Slice {
    pub(super) const NEW: Self = Self {
        budget: SLICE,
        began: Instant::FAR_FUTURE,
        pause: Duration::ZERO,
        is_paused: false,
        has_worked: false,
        calls: 0,
        short_waits: 0,
        spin: None,
    };

    fn renew(&mut self, now: Instant, rng: &mut Rng) {
        if self.began == now {
            return;
        }
        let (pause, less) = if self.is_paused {
            (self.pause, rng.between(0, 100).cast_signed())
        } else {
            (Duration::ZERO, 0)
        };
        *self = Self {
            began: now,
            pause,
            budget: SLICE - less,
            spin: self.spin,
            short_waits: self.short_waits,
            ..Self::NEW
        };
    }

    /// When a wait really ends.
    fn add_slack(&mut self, now: Instant, until: Option<Instant>) -> Option<Instant> {
        let short = until.map(|until| until.since(now)).filter(|wait| *wait < SHORT_WAIT);
        self.short_waits = if short.is_some() && self.calls == 1 { self.short_waits + 1 } else { 0 };
        let slacks = short.map(|wait| if wait < TIMER_SLACK { YIELDING_US } else { DOZING_US });
        let slack = slacks.map_or(1, |slacks| slacks[self.short_waits.clamp(1, slacks.len()) - 1]);
        let until = until.filter(|until| *until != Instant::FAR_FUTURE)?;
        Some(Instant::from_micros(until.as_micros().next_multiple_of(slack)))
    }
}

#[derive(Default)]
pub(crate) struct Scheduler {
    ready: Vec<Tid>,
    /// In the order in which they came, each with the events that it waits for.
    waiters: BTreeMap<(Channel, u64), (Tid, u32)>,
    last_ticket: u64,
    timeouts: BTreeSet<(Instant, Tid)>,
    /// The current thread lets others go first.
    is_yielding: bool,
    /// `None` if threads run until they wait.
    turn_max: Option<u64>,
    /// The calls that are left of the current turn.
    turn: u64,
}

impl Scheduler {
    pub(super) fn new(preempts: bool, rng: &mut Rng) -> Self {
        let turn_max = TURNS_MAX[rng.between(0, TURNS_MAX.len() as u64 - 1) as usize];
        Self { turn_max: preempts.then_some(turn_max), ..Self::default() }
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
        let now = self.clock.now();
        let until = self.thread_mut().slice.add_slack(now, until);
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
        // Who yields in a loop waits for something, and need not do so a thousand times.
        self.thread_mut().slice.budget -= SLICE / 20;
        self.scheduler.is_yielding = true;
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
            let thread = self.threads.get_mut(&tid).expect("it is ready");
            thread.state = State::Running;
            thread.slice.renew(self.clock.now(), &mut self.rng);
            while self.step() {
                self.settle();
            }
            self.settle();
            self.hand_signals_on(self.current.pid);
            self.end_if_given_up();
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
        if let Some(call) = self.thread_mut().call.take() {
            self.call = call;
            return self.execute();
        }
        if self.deliverable_signals() != 0 {
            return self.deliver_signal();
        }
        self.restore_signal_mask();
        if self.thread().slice.budget <= 0 {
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
        self.call = Call { request, began: self.clock.now(), ..Call::default() };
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
            runner::set_budget(thread.slice.budget);
            let probed = std::mem::take(&mut search.steps);
            let stop = thread.context.run(probed);
            thread.slice.budget = runner::budget();
            match stop {
                Stop::Syscall(request, site) => {
                    thread.last_call = Some(request.number);
                    thread.slice.budget -= 1;
                    thread.slice.calls += 1;
                    thread.slice.has_worked |= !syscall::only_looks(request.number);
                    if let Some(site) = site {
                        self.memory.borrow_mut().note_site(space, site, request.number, &mut self.fs);
                    }
                    return Some(request);
                }
                Stop::Rdtsc => {
                    // It costs us a signal, as much as thirty other looks.
                    thread.slice.budget -= 10;
                    thread.context.answer_rdtsc(self.clock.read_ticks());
                    return None;
                }
                Stop::Fault(fault) if self.resolve(fault) => {}
                Stop::Fault(_) => return None,
                Stop::Tick if !self.watch_real_resources(&mut computing) => return None,
                Stop::Tick => search.tick(self.threads.len() > 1),
                Stop::Cycle => {
                    if let Some(spin) = self.examine_cycle(&mut search, probed) {
                        let slice = &mut self.thread_mut().slice;
                        slice.budget = 0;
                        slice.spin = Some(spin);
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
        self.thread_mut().context.set_result(to_register(result));
        self.restore_signal_mask();
        if self.process().refused.is_some() && result.is_ok() && syscall::is_work(number) {
            self.process_mut().refused = None;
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

    fn pause(&mut self) {
        let (thread, now) = (self.threads.get_mut(&self.current.tid).expect("it runs"), self.clock.now());
        let slice = &mut thread.slice;
        slice.pause =
            (slice.pause * 2).clamp(PAUSE_MIN, if slice.has_worked { PAUSE_MAX } else { IDLE_PAUSE_MAX });
        slice.is_paused = true;
        let pause = slice.pause;
        thread.cpu_time += pause.as_nanos() as Nanos;
        self.process_mut().cpu_time += pause.as_nanos() as Nanos;
        self.block(Wait { until: Some(now.after(pause)), ..Wait::uninterruptible() });
        self.fire_cpu_timers(self.current.pid);
        self.enforce_cpu_limit();
    }
}

fn to_register(result: Result<u64, Errno>) -> u64 {
    result.unwrap_or_else(|error| (-i64::from(error.raw_os_error())).cast_unsigned())
}
