//! Signals: actions, masks, sending, and waiting for them.

use std::cell::Cell;
use std::rc::Rc;

use rustix::io::Errno;

use super::done;
use crate::abi::{Addr, Fd, Pid, SigAction, SigInfo, SigStack, Tid, only, require};
use crate::file::event::{PidFd, SignalFd};
use crate::kernel::capabilities::Capability;
use crate::kernel::process::INIT;
use crate::kernel::signal::{SIGNALS, SS_AUTODISARM, UNBLOCKABLE, bit};
use crate::kernel::{Channel, Error, Kernel, SysResult, Wait};

/// `MINSIGSTKSZ`
const SIGNAL_STACK_MIN: u64 = 2048;

pub(super) fn sigaction(k: &mut Kernel, signal: i32, new: Addr, old: Addr) -> SysResult {
    let new: Option<SigAction> = k.read_optional(new)?;
    require(
        (1..=SIGNALS).contains(&signal) && (new.is_none() || bit(signal) & UNBLOCKABLE == 0),
        Errno::INVAL,
    )?;
    let before = k.process().actions.get(signal);
    if let Some(new) = new {
        // The jump to a handler beyond the addresses of programs would fault in our own code.
        let handler = new.handler.min(crate::platform::GUESTS.end - 1);
        k.process_mut().actions.set(signal, SigAction { handler, mask: new.mask & !UNBLOCKABLE, ..new });
        if k.process().actions.ignores(signal) {
            k.discard_signals(k.current.pid, bit(signal));
        }
    }
    done(k.write_optional(old, &before))
}

pub(super) fn sigprocmask(k: &mut Kernel, how: i32, new: Addr, old: Addr) -> SysResult {
    let before = k.thread().mask;
    if let Some(set) = k.read_optional::<u64>(new)? {
        k.thread_mut().mask = !UNBLOCKABLE
            & match how {
                libc::SIG_BLOCK => before | set,
                libc::SIG_UNBLOCK => before & !set,
                libc::SIG_SETMASK => set,
                _ => return Err(Errno::INVAL.into()),
            };
    }
    done(k.write_optional(old, &before))
}

pub(super) fn sigreturn(k: &mut Kernel) -> SysResult {
    k.leave_handler();
    Err(Error::Gone)
}

pub(super) fn suspend(k: &mut Kernel, mask: Addr) -> SysResult {
    k.borrow_signal_mask(mask)?;
    Err(Wait::sleep(Channel::Never, None).into())
}

pub(super) fn sigtimedwait(k: &mut Kernel, set: Addr, info_into: Addr, timeout: Addr) -> SysResult {
    let (set, timeout) = (k.read::<u64>(set)? & !UNBLOCKABLE, k.read_timeout(timeout)?);
    if let Some(info) = k.take_signal(set) {
        return Ok(k.write_optional(info_into, &info).map(|()| info.signal as u64)?);
    }
    require(!k.has_passed(k.deadline(timeout)), Errno::AGAIN)?;
    Err(Wait::sleep(Channel::Signals(k.current.pid), k.deadline(timeout)).into())
}

pub(super) fn sigaltstack(k: &mut Kernel, new: Addr, old: Addr) -> SysResult {
    let new: Option<SigStack> = k.read_optional(new)?;
    let thread = k.thread_mut();
    let before = thread.signal_stack.seen_from(thread.context.stack());
    if let Some(new) = new {
        require(before.flags & libc::SS_ONSTACK == 0, Errno::PERM)?;
        thread.signal_stack = match new.flags & !SS_AUTODISARM {
            libc::SS_DISABLE => SigStack::default(),
            0 | libc::SS_ONSTACK => {
                require(new.size >= SIGNAL_STACK_MIN, Errno::NOMEM).map(|()| SigStack { pad: 0, ..new })?
            }
            _ => return Err(Errno::INVAL.into()),
        };
    }
    done(k.write_optional(old, &before))
}

pub(super) fn signalfd(k: &mut Kernel, fd: Fd, set: Addr, flags: i32) -> SysResult {
    only(flags, libc::O_CLOEXEC | libc::O_NONBLOCK)?;
    let set = k.read::<u64>(set)? & !UNBLOCKABLE;
    if fd == Fd(-1) {
        return k.install_new(Rc::new(SignalFd(Cell::new(set))), flags);
    }
    k.file(fd)?.as_kind::<SignalFd>().ok_or(Errno::INVAL)?.0.set(set);
    k.notify(Channel::Signals(k.current.pid), crate::abi::IN);
    Ok(fd.0 as u64)
}

/// The signal that the current process may send to another: the one at `given`, or else one with `code`. `None` for signal 0.
fn permitted(
    k: &mut Kernel,
    pid: Pid,
    signal: i32,
    code: i32,
    given: Addr,
) -> Result<Option<SigInfo>, Errno> {
    let own = SigInfo::of_process(signal, code, k.current.pid, k.credentials().user.real, 0);
    let info = k.read_optional(given)?.map_or(own, |given| SigInfo { signal, ..given });
    require(
        pid != INIT || k.processes.contains_key(&pid) || k.credentials().can(Capability::KILL),
        Errno::PERM,
    )?;
    let Some(target) = k.processes.get(&pid) else { return require(pid == INIT, Errno::SRCH).map(|()| None) };
    require((0..=SIGNALS).contains(&signal), Errno::INVAL)?;
    // Nobody may pose as the kernel, or as `kill`, to another process.
    require(given == 0 || pid == k.current.pid || info.code < 0 && info.code != libc::SI_TKILL, Errno::PERM)?;
    require(
        k.credentials().controls(&target.credentials)
            || signal == libc::SIGCONT && target.session == k.process().session,
        Errno::PERM,
    )?;
    require(given == 0 || !target.pending.is_full(), Errno::AGAIN)?;
    Ok((signal != 0).then_some(info))
}

pub(super) fn queue(k: &mut Kernel, pid: Pid, signal: i32, given: Addr) -> SysResult {
    let pid = k.threads.get(&pid).map_or(pid, |thread| thread.pid);
    permitted(k, pid, signal, libc::SI_USER, given)?.into_iter().for_each(|info| k.signal_process(pid, info));
    Ok(0)
}

pub(super) fn kill(k: &mut Kernel, pid: Pid, signal: i32) -> SysResult {
    let targets = match pid {
        1.. => vec![pid],
        0 => k.members_of(k.process().group),
        -1 => k.processes.keys().copied().filter(|pid| ![INIT, k.current.pid].contains(pid)).collect(),
        _ => k.members_of(pid.wrapping_neg()),
    };
    // It succeeds if any process gets the signal.
    let mut result = Err(Errno::SRCH.into());
    for pid in targets {
        result = result.or(queue(k, pid, signal, 0));
    }
    result
}

pub(super) fn tgkill(k: &mut Kernel, pid: Option<Pid>, tid: Tid, signal: i32, given: Addr) -> SysResult {
    require(tid > 0 && pid.is_none_or(|pid| pid > 0), Errno::INVAL)?;
    let owner = k
        .threads
        .get(&tid)
        .map(|thread| thread.pid)
        .filter(|owner| pid.is_none_or(|pid| pid == *owner))
        .ok_or(Errno::SRCH)?;
    permitted(k, owner, signal, libc::SI_TKILL, given)?
        .into_iter()
        .for_each(|info| k.signal_thread(tid, info));
    Ok(0)
}

pub(super) fn pidfd_send_signal(k: &mut Kernel, fd: Fd, signal: i32, given: Addr, flags: i32) -> SysResult {
    only(flags, 0)?;
    let file = k.file(fd)?;
    // The directory of a process in `/proc` does too.
    let of_directory = || {
        k.path_of(&file.object.place()?)
            .strip_prefix(b"/proc/")
            .and_then(|pid| str::from_utf8(pid).ok()?.parse().ok())
    };
    let pid = file.as_kind::<PidFd>().map(|pidfd| pidfd.0).or_else(of_directory).ok_or(Errno::BADF)?;
    queue(k, pid, signal, given)
}
