//! Timers: those of `setitimer`, `timer_create` and `timerfd`.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::Instant;
use rustix::io::Errno;

use super::{Channel, ClockId, Kernel};
use crate::abi::{ANY, IN, Nanos, Pid, SigInfo, Tid, require};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimerId(u64);

/// What an expiration does.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    Nothing,
    Process(Pid, SigInfo),
    Thread(Tid, SigInfo),
    /// It is counted until a `timerfd` is read.
    File,
}

/// How a program sets a timer. A `value` of 0 disarms it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Setting {
    pub(crate) value: Nanos,
    pub(crate) interval: Nanos,
    pub(crate) is_absolute: bool,
    /// `TFD_TIMER_CANCEL_ON_SET`
    pub(crate) cancels_on_step: bool,
}

struct Timer {
    clock: ClockId,
    target: Target,
    setting: Setting,
    /// On the clock that it runs by.
    due: Option<Nanos>,
    queued: Option<Instant>,
    /// Of a file, since it was read; of a signal, those that found the last one still pending.
    expirations: u64,
    is_cancelled: bool,
}

impl Timer {
    /// Only an absolute time follows the wall clock when that is set.
    fn runs_by(&self) -> ClockId {
        if self.clock == ClockId::Wall && !self.setting.is_absolute { ClockId::Monotonic } else { self.clock }
    }

    /// Moves it behind `now`, and returns how often it has expired.
    fn catch_up(&mut self, now: Nanos) -> u64 {
        let Some(due) = self.due.filter(|due| *due <= now) else { return 0 };
        let count = 1 + (now - due).checked_div(self.setting.interval).unwrap_or(0);
        self.due = (self.setting.interval > 0).then(|| due + count * self.setting.interval);
        count as u64
    }
}

#[derive(Default)]
pub(crate) struct Timers {
    all: BTreeMap<TimerId, Timer>,
    queue: BTreeSet<(Instant, TimerId)>,
    last_id: u64,
}

impl Timers {
    pub(crate) fn create(&mut self, clock: ClockId, target: Target) -> TimerId {
        self.last_id += 1;
        let timer = Timer {
            clock,
            target,
            setting: Setting::default(),
            due: None,
            queued: None,
            expirations: 0,
            is_cancelled: false,
        };
        self.all.insert(TimerId(self.last_id), timer);
        TimerId(self.last_id)
    }

    pub(crate) fn delete(&mut self, id: TimerId) {
        if let Some(at) = self.all.remove(&id).and_then(|timer| timer.queued) {
            self.queue.remove(&(at, id));
        }
    }

    pub(crate) fn has_expired(&self, id: TimerId) -> bool {
        self.all[&id].expirations > 0 || self.all[&id].is_cancelled
    }

    pub(crate) fn overruns(&self, id: TimerId) -> u64 {
        self.all[&id].expirations
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.queue.first().map(|(at, _)| *at)
    }

    fn get(&mut self, id: TimerId) -> &mut Timer {
        self.all.get_mut(&id).expect("a timer outlives its owner")
    }
}

impl Kernel {
    /// The time that is left of a timer, and its interval.
    pub(crate) fn timer_left(&self, id: TimerId) -> (Nanos, Nanos) {
        let timer = &self.timers.all[&id];
        let (now, interval) = (self.read_clock(timer.runs_by()), timer.setting.interval);
        let left = timer.due.map_or(0, |due| {
            if due > now { due - now } else { interval - (now - due).checked_rem(interval).unwrap_or(0) }
        });
        (left, interval)
    }

    pub(crate) fn set_timer(&mut self, id: TimerId, setting: Setting) {
        let timer = self.timers.get(id);
        (timer.setting, timer.expirations, timer.is_cancelled) = (setting, 0, false);
        let clock = timer.runs_by();
        let from = if setting.is_absolute { 0 } else { self.read_clock(clock) };
        self.timers.get(id).due = (setting.value > 0).then(|| from + setting.value);
        self.expire(id);
    }

    /// Reads a `timerfd`.
    pub(crate) fn take_expirations(&mut self, id: TimerId) -> Result<u64, Errno> {
        require(!std::mem::take(&mut self.timers.get(id).is_cancelled), Errno::CANCELED)?;
        let now = self.read_clock(self.timers.all[&id].runs_by());
        let timer = self.timers.get(id);
        let count = std::mem::take(&mut timer.expirations) + timer.catch_up(now);
        self.expire(id);
        require(count > 0, Errno::AGAIN).map(|()| count)
    }

    /// Fires a timer if it is due, and queues it for the next time.
    fn expire(&mut self, id: TimerId) {
        let clock = self.timers.all[&id].runs_by();
        let now = self.read_clock(clock);
        let timer = self.timers.get(id);
        let (count, target) = (timer.catch_up(now), timer.target);
        let is_file = matches!(target, Target::File);
        timer.expirations += if is_file { count } else { 0 };
        // A file that nobody reads has nothing new to announce.
        let due = timer.due.filter(|_| {
            matches!(clock, ClockId::Wall | ClockId::Monotonic) && !(is_file && timer.expirations > 0)
        });
        let next = due.map(|due| self.clock.when(clock, due));
        if let Some(before) = std::mem::replace(&mut self.timers.get(id).queued, next) {
            self.timers.queue.remove(&(before, id));
        }
        self.timers.queue.extend(next.map(|next| (next, id)));
        match target {
            _ if count == 0 => {}
            Target::Nothing => {}
            Target::File => self.notify(Channel::Timer(id), IN),
            Target::Process(_, info) | Target::Thread(_, info)
                if self.is_timer_signal_pending(target, &info) =>
            {
                self.timers.get(id).expirations += count;
            }
            Target::Process(pid, info) => {
                self.timers.get(id).expirations = count - 1;
                self.signal_process(pid, info);
            }
            Target::Thread(tid, info) => {
                self.timers.get(id).expirations = count - 1;
                self.signal_thread(tid, info);
            }
        }
    }

    fn is_timer_signal_pending(&self, target: Target, info: &SigInfo) -> bool {
        match target {
            Target::Process(pid, _) => {
                self.processes.get(&pid).is_some_and(|process| process.pending.has_like(info))
            }
            Target::Thread(tid, _) => {
                self.threads.get(&tid).is_some_and(|thread| thread.pending.has_like(info))
            }
            Target::Nothing | Target::File => false,
        }
    }

    pub(super) fn fire_timers(&mut self) {
        while let Some((_, id)) = self.timers.queue.first().copied().filter(|(at, _)| *at <= self.clock.now())
        {
            self.expire(id);
        }
    }

    /// A process has used CPU time.
    pub(super) fn fire_cpu_timers(&mut self, pid: Pid) {
        let process = &self.processes[&pid];
        let ids: Vec<TimerId> =
            process.interval_timers.iter().flatten().chain(process.posix_timers.values()).copied().collect();
        ids.into_iter().for_each(|id| self.expire(id));
    }

    /// The wall clock was set: what waits for a time on it looks again.
    pub(crate) fn follow_wall_clock(&mut self) {
        let on_wall = self.timers.all.iter().filter(|(_, timer)| timer.runs_by() == ClockId::Wall);
        for id in on_wall.map(|(id, _)| *id).collect::<Vec<_>>() {
            let timer = self.timers.get(id);
            if timer.setting.cancels_on_step {
                timer.is_cancelled = true;
                self.notify(Channel::Timer(id), IN);
            }
            self.expire(id);
        }
        self.notify(Channel::WallClock, ANY);
    }
}
