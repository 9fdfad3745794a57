//! Waiting for several files: `poll`, `select` and `epoll`.

use std::rc::Rc;

use firedrill_world::Instant;
use rustix::io::Errno;

use super::done;
use crate::abi::{
    ANY, Addr, ERR, EpollEvent, Fd, HUP, IN, OUT, PRI, PollFd, Timespec, Timeval, only, require,
};
use crate::file::epoll::Epoll;
use crate::kernel::{Channel, Kernel, OnSignal, SysResult, Wait};
use crate::observe::connections::note_wait;
use crate::observe::recording::record;

/// How a call says how long it waits. A null pointer and a negative number mean for ever.
#[derive(Clone, Copy)]
pub(super) enum Timeout {
    Millis(i32),
    Timespec(Addr),
    Timeval(Addr),
}

impl Timeout {
    fn deadline(self, k: &mut Kernel) -> Result<Option<Instant>, Errno> {
        let timeout = match self {
            Self::Millis(ms) => (ms >= 0).then(|| i128::from(ms) * 1_000_000),
            Self::Timespec(at) => k.read_timeout(at)?,
            // Linux takes more than a million microseconds here.
            Self::Timeval(at) => match k.read_optional::<Timeval>(at)? {
                Some(Timeval { seconds: seconds @ 0.., micros: micros @ 0.. }) => {
                    Some((i128::from(seconds) * 1_000_000 + i128::from(micros)) * 1000)
                }
                Some(_) => return Err(Errno::INVAL),
                None => None,
            },
        };
        Ok(k.deadline(timeout))
    }

    /// Linux tells `select` and `ppoll` how much time was left, where their memory lets it.
    fn write_rest(self, k: &mut Kernel, until: Option<Instant>) {
        let left = until.map_or(0, |until| k.clock.until(until));
        let _ = match self {
            Self::Millis(_) => Ok(()),
            Self::Timespec(at) => k.write_optional(at, &Timespec::of(left)),
            Self::Timeval(at) => k.write_optional(at, &Timeval::of(left)),
        };
    }
}

/// `Ok` if the call returns now, with so many files ready.
fn or_wait(
    k: &mut Kernel,
    ready: u64,
    channels: Vec<(Channel, u32)>,
    timeout: Timeout,
    until: Option<Instant>,
) -> SysResult {
    record(|recording| note_wait(recording, k, channels.iter().copied()));

    // A signal that the call's own mask lets in comes even if it would not wait.
    let returns = ready > 0 || k.has_passed(until) && (k.call.is_retry || !k.is_interrupted());
    if returns || k.is_interrupted() {
        timeout.write_rest(k, until);
    }
    if returns { Ok(ready) } else { Err(Wait { channels, until, on_signal: OnSignal::Fail }.into()) }
}

pub(super) fn poll(k: &mut Kernel, at: Addr, count: u64, timeout: Timeout, mask: Addr) -> SysResult {
    let until = timeout.deadline(k)?;
    require(count <= k.limit(libc::RLIMIT_NOFILE), Errno::INVAL)?;
    k.borrow_signal_mask(mask)?;

    let mut fds = k.read_array::<PollFd>(at, count as usize)?;
    let mut channels = Vec::with_capacity(fds.len());
    for polled in &mut fds {
        let wanted = u32::from(polled.events) | ERR | HUP;
        polled.revents = match k.file(Fd(polled.fd)) {
            _ if polled.fd < 0 => 0,
            Ok(file) => {
                channels.extend(file.object.channel(k).map(|channel| (channel, wanted)));
                (file.object.poll(k) & wanted) as u16
            }
            Err(_) => libc::POLLNVAL.cast_unsigned(),
        };
    }
    let ready =
        or_wait(k, fds.iter().filter(|polled| polled.revents != 0).count() as u64, channels, timeout, until)?;
    Ok(k.write(at, &fds[..]).map(|()| ready)?)
}

/// `mask` points to the address of a mask, as `pselect6` has it.
pub(super) fn select(k: &mut Kernel, count: i32, sets: [Addr; 3], timeout: Timeout, mask: Addr) -> SysResult {
    let until = timeout.deadline(k)?;
    let mask = k.read_optional(mask)?.unwrap_or(0);
    k.borrow_signal_mask(mask)?;
    // Linux reads no further than its table of descriptors goes, and programs pass their limit.
    let open = k.process().fds.borrow().iter().last().map_or(0, |(fd, _)| fd.0 + 1);
    let count =
        usize::try_from(count).map_err(|_| Errno::INVAL)?.min((open as usize).max(1024).next_power_of_two());
    let (mut ready, mut channels, mut results) = (0, Vec::new(), Vec::new());
    for (at, wanted) in sets.into_iter().zip([IN | HUP | ERR, OUT | ERR, PRI]).filter(|(at, _)| *at != 0) {
        let asked: Vec<u64> = k.read_array(at, count.div_ceil(64))?;
        let mut found = vec![0_u64; asked.len()];
        for fd in (0..count).filter(|fd| asked[fd / 64] >> (fd % 64) & 1 == 1) {
            let file = k.file(Fd(fd as i32))?;
            channels.extend(file.object.channel(k).map(|channel| (channel, wanted)));
            if file.object.poll(k) & wanted != 0 {
                found[fd / 64] |= 1 << (fd % 64);
                ready += 1;
            }
        }
        results.push((at, found));
    }
    or_wait(k, ready, channels, timeout, until)?;
    results.iter().try_for_each(|(at, found)| k.write(*at, &found[..]))?;
    Ok(ready)
}

pub(super) fn epoll_create(k: &mut Kernel, flags: i32) -> SysResult {
    only(flags, libc::O_CLOEXEC)?;
    let epoll = Epoll::new(Channel::Object(k.files.new_id()));
    k.install_new(Rc::new(epoll), flags)
}

pub(super) fn epoll_ctl(k: &mut Kernel, epoll: Fd, operation: i32, fd: Fd, event: Addr) -> SysResult {
    // libuv probes for io_uring in every event loop. A Node.js program that then fails at its start is to blame for that itself.
    if operation == libc::EPOLL_CTL_ADD {
        k.process_mut().refused.take_if(|refusal| refusal.falls_back_to_epoll);
    }

    let event = if operation == libc::EPOLL_CTL_DEL { EpollEvent::default() } else { k.read(event)? };
    let (epoll, file) = (k.file(epoll)?, k.file(fd)?);
    require(file.object.channel(k).is_some(), Errno::PERM)?;
    done(Epoll::of(&epoll)?.control(k, operation, fd, &file, event))
}

pub(super) fn epoll_wait(
    k: &mut Kernel,
    fd: Fd,
    into: Addr,
    most: i32,
    timeout: Timeout,
    mask: Addr,
) -> SysResult {
    let until = timeout.deadline(k)?;
    require(most > 0, Errno::INVAL)?;
    let file = k.file(fd)?;
    let epoll = file.as_kind::<Epoll>().ok_or(Errno::INVAL)?;
    record(|recording| note_wait(recording, k, epoll.watched()));

    let events = epoll.collect(k, most as usize);
    if !events.is_empty() || k.has_passed(until) {
        return Ok(k.write(into, &events[..]).map(|()| events.len() as u64)?);
    }
    k.borrow_signal_mask(mask)?;
    let channels = Vec::from_iter(file.object.channel(k).map(|channel| (channel, ANY)));
    k.call.held = Some((fd, file));
    Err(Wait { channels, until, on_signal: OnSignal::Fail }.into())
}
