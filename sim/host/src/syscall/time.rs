//! Clocks, sleeps and timers.

use std::rc::Rc;

use rustix::io::Errno;

use super::done;
use crate::abi::{Addr, Fd, Nanos, SECOND, SigEvent, SigInfo, Timespec, Timeval, only, require};
use crate::file::event::TimerFd;
use crate::kernel::capabilities::Capability;
use crate::kernel::signal::SIGNALS;
use crate::kernel::{Channel, ClockId, Kernel, Setting, SysResult, Target, TimerId, Wait};

pub(super) fn clock_gettime(k: &mut Kernel, clock: i32, into: Addr) -> SysResult {
    let clock = k.clock_id(clock)?;
    match clock {
        ClockId::Wall | ClockId::Monotonic => k.charge_reading(),
        ClockId::Process(_) | ClockId::Thread(_) => k.charge_cpu_reading(),
    }
    done(k.write(into, &Timespec::of(k.read_clock(clock))))
}

pub(super) fn gettimeofday(k: &mut Kernel, into: Addr, zone: Addr) -> SysResult {
    k.charge_reading();
    k.write_optional(into, &Timeval::of(k.clock.wall()))?;
    done(k.write_optional(zone, &0_u64))
}

pub(super) fn time(k: &mut Kernel, into: Addr) -> SysResult {
    k.charge_reading();
    let seconds = k.seconds();
    Ok(k.write_optional(into, &seconds).map(|()| seconds.cast_unsigned())?)
}

fn set_wall_clock(k: &mut Kernel, time: Option<Nanos>) -> SysResult {
    require(k.credentials().can(Capability::SYS_TIME), Errno::PERM)?;
    time.into_iter().for_each(|time| k.set_wall_clock(time));
    Ok(0)
}

pub(super) fn clock_settime(k: &mut Kernel, clock: i32, at: Addr) -> SysResult {
    require(clock == libc::CLOCK_REALTIME, Errno::INVAL)?;
    let time = k.read::<Timespec>(at)?.to_nanos()?;
    set_wall_clock(k, Some(time))
}

pub(super) fn settimeofday(k: &mut Kernel, at: Addr) -> SysResult {
    let time = k.read_optional::<Timeval>(at)?.map(Timeval::to_nanos).transpose()?;
    set_wall_clock(k, time)
}

pub(super) fn adjtimex(k: &mut Kernel, at: Addr) -> SysResult {
    match k.read::<u32>(at)? {
        0 | libc::ADJ_OFFSET_SS_READ => {}
        _ if k.credentials().can(Capability::SYS_TIME) => {
            return Err(k.refuse("adjusts the clock", Errno::PERM));
        }
        _ => return Err(Errno::PERM.into()),
    }
    // `struct timex`: no offset and no error, the time, and the length of a tick.
    let (mut state, now) = ([0; 26], Timeval::of(k.clock.wall()));
    state[9..12].copy_from_slice(&[now.seconds, now.micros, 10_000]);
    done(k.write(at, &state))
}

pub(super) fn clock_nanosleep(
    k: &mut Kernel,
    clock: i32,
    flags: i32,
    at: Addr,
    left_into: Addr,
) -> SysResult {
    let (clock, time) = (k.clock_id(clock)?, k.read::<Timespec>(at)?.to_nanos()?);
    if !matches!(clock, ClockId::Wall | ClockId::Monotonic) {
        return Err(k.refuse("sleeps by CPU time", Errno::INVAL));
    }
    let is_absolute = flags & libc::TIMER_ABSTIME != 0;
    let until = if is_absolute { k.clock.when(clock, time) } else { k.expiry(time) };
    if until <= k.clock.now() {
        // Even a sleep of no time lets others run.
        if !k.call.is_retry {
            k.yield_now();
        }
        return Ok(0);
    }
    if k.is_interrupted() && !is_absolute {
        k.write_optional(left_into, &Timespec::of(k.clock.until(until).min(time)))?;
    }
    Err(Wait::sleep(
        if is_absolute && clock == ClockId::Wall { Channel::WallClock } else { Channel::Never },
        Some(until),
    )
    .into())
}

fn interval_timer(k: &mut Kernel, which: u32) -> Result<TimerId, Errno> {
    let pid = k.current.pid;
    let kinds = [
        (ClockId::Monotonic, libc::SIGALRM),
        (ClockId::Process(pid), libc::SIGVTALRM),
        (ClockId::Process(pid), libc::SIGPROF),
    ];
    let (clock, signal) = *kinds.get(which as usize).ok_or(Errno::INVAL)?;
    let known = k.process().interval_timers[which as usize];
    let id =
        known.unwrap_or_else(|| k.timers.create(clock, Target::Process(pid, SigInfo::of_kernel(signal))));
    Ok(*k.process_mut().interval_timers[which as usize].insert(id))
}

pub(super) fn alarm(k: &mut Kernel, seconds: u32) -> SysResult {
    let id = interval_timer(k, 0)?;
    let (left, _) = k.timer_left(id);
    k.set_timer(id, Setting { value: Nanos::from(seconds) * SECOND, ..Setting::default() });
    // To the nearest second, and never to none.
    Ok(((left + SECOND / 2) / SECOND).max(left.min(1)) as u64)
}

pub(super) fn getitimer(k: &mut Kernel, which: u32, into: Addr) -> SysResult {
    let id = interval_timer(k, which)?;
    let (left, interval) = k.timer_left(id);
    done(k.write(into, &[interval, left].map(Timeval::of)))
}

pub(super) fn setitimer(k: &mut Kernel, which: u32, new: Addr, old: Addr) -> SysResult {
    let [interval, value] = k.read_optional::<[Timeval; 2]>(new)?.unwrap_or_default().map(Timeval::to_nanos);
    let (id, value) = (interval_timer(k, which)?, value?);
    let setting = Setting { value, interval: interval? * value.signum(), ..Setting::default() };
    if old != 0 {
        getitimer(k, which, old)?;
    }
    k.set_timer(id, setting);
    Ok(0)
}

pub(super) fn timer_create(k: &mut Kernel, clock: i32, event: Addr, into: Addr) -> SysResult {
    let (clock, pid) = (k.clock_id(clock)?, k.current.pid);
    let number = k.process().posix_timers.last_key_value().map_or(0, |(last, _)| last + 1);
    let usual = SigEvent {
        value: number as u64,
        signal: libc::SIGALRM,
        notify: libc::SIGEV_SIGNAL,
        ..SigEvent::default()
    };
    let event = k.read_optional(event)?.unwrap_or(usual);
    let info = SigInfo::new(event.signal, libc::SI_TIMER, &[number as u64, event.value]);
    let target = match event.notify {
        libc::SIGEV_NONE => Target::Nothing,
        _ if !(1..=SIGNALS).contains(&event.signal) => return Err(Errno::INVAL.into()),
        libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => Target::Process(pid, info),
        libc::SIGEV_THREAD_ID if k.process().threads.contains(&event.tid) => Target::Thread(event.tid, info),
        _ => return Err(Errno::INVAL.into()),
    };
    k.write(into, &number)?;
    let id = k.timers.create(clock, target);
    k.process_mut().posix_timers.insert(number, id);
    Ok(0)
}

pub(super) fn posix_timer(k: &Kernel, number: i32) -> Result<TimerId, Errno> {
    k.process().posix_timers.get(&number).copied().ok_or(Errno::INVAL)
}

pub(super) fn timer_delete(k: &mut Kernel, number: i32) -> SysResult {
    let id = k.process_mut().posix_timers.remove(&number).ok_or(Errno::INVAL)?;
    k.timers.delete(id);
    Ok(0)
}

pub(super) fn timerfd_create(k: &mut Kernel, clock: i32, flags: i32) -> SysResult {
    only(flags, libc::O_CLOEXEC | libc::O_NONBLOCK)?;
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME => {}
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => {
            require(k.credentials().can(Capability::WAKE_ALARM), Errno::PERM)?
        }
        _ => return Err(Errno::INVAL.into()),
    }
    let id = k.timers.create(k.clock_id(clock)?, Target::File);
    k.install_new(Rc::new(TimerFd(id)), flags)
}

pub(super) fn file_timer(k: &Kernel, fd: Fd) -> Result<TimerId, Errno> {
    Ok(k.file(fd)?.as_kind::<TimerFd>().ok_or(Errno::INVAL)?.0)
}

pub(super) fn get_timer(k: &mut Kernel, id: TimerId, into: Addr) -> SysResult {
    let (left, interval) = k.timer_left(id);
    done(k.write(into, &[interval, left].map(Timespec::of)))
}

pub(super) fn set_timer(k: &mut Kernel, id: TimerId, flags: i32, new: Addr, old: Addr) -> SysResult {
    only(flags, libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET)?;
    let [interval, value] = k.read::<[Timespec; 2]>(new)?.map(Timespec::to_nanos);
    let (is_absolute, cancels_on_step) =
        (flags & libc::TFD_TIMER_ABSTIME != 0, flags & libc::TFD_TIMER_CANCEL_ON_SET != 0);
    let setting = Setting { value: value?, interval: interval?, is_absolute, cancels_on_step };
    if old != 0 {
        get_timer(k, id, old)?;
    }
    k.set_timer(id, setting);
    Ok(0)
}
