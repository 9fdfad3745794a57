//! File descriptors themselves: closing, copying, flags and locks, and the files that have no path.

use std::cell::Cell;
use std::ops::RangeInclusive;
use std::rc::Rc;

use libc::{O_CLOEXEC, O_NONBLOCK};
use rustix::io::Errno;

use super::{done, sockets};
use crate::abi::{ANY, Addr, Fd, Flock, NAME_MAX, OUT, PAGE, Pid, only, require, when};
use crate::file::OpenFile;
use crate::file::event::EventFd;
use crate::file::inotify::Inotify;
use crate::file::pipe::{Pipe, PipeEnd};
use crate::file::regular::Regular;
use crate::file::socket::SocketFile;
use crate::fs::locks::{Holder, Lock};
use crate::fs::{Body, Data, Inode};
use crate::kernel::{Channel, Clock, Kernel, Place, SysResult, Wait};
use crate::net::SocketId;

/// The flags that `F_SETFL` changes.
const STATUS_FLAGS: i32 = libc::O_APPEND | O_NONBLOCK | libc::O_DIRECT | libc::O_NOATIME | libc::O_ASYNC;
/// `fs.pipe-max-size`
const PIPE_BYTES_MAX: u64 = 1 << 20;

pub(super) fn close(k: &mut Kernel, fd: Fd) -> SysResult {
    if !k.call.is_retry {
        let file = k.any_file(fd)?;
        k.close(fd)?;
        let socket =
            file.as_kind::<SocketFile>().map(|socket| socket.id).filter(|_| Rc::strong_count(&file) == 1);
        let Some((id, linger)) = socket.and_then(|id| Some((id, k.net[id].options.linger()?))) else {
            return Ok(0);
        };
        // `SO_LINGER` waits for the peer. The descriptor is gone, so a retry needs the socket and the time from here.
        (k.call.progress, k.call.began) = (id.0, Clock::after(k.clock.now(), linger.as_nanos() as i128));
        drop(file);
        k.settle();
    }
    let (id, until) = (SocketId(k.call.progress), Some(k.call.began));
    if !k.net.is_lingering(id) || k.has_passed(until) || k.is_interrupted() {
        return Ok(0);
    }
    Err(Wait::sleep(Channel::Socket(id), until).into())
}

pub(super) fn close_range(k: &mut Kernel, range: RangeInclusive<u32>, flags: i32) -> SysResult {
    let (unshares, only_marks) = (libc::CLOSE_RANGE_UNSHARE as i32, libc::CLOSE_RANGE_CLOEXEC as i32);
    only(flags, unshares | only_marks)?;
    require(!range.is_empty(), Errno::INVAL)?;
    if flags & unshares != 0 {
        k.unshare_fds();
    }
    for fd in k.fds_where(|fd, _| range.contains(&fd.0.cast_unsigned())) {
        if flags & only_marks == 0 { k.close(fd)? } else { set_close_on_exec(k, fd, true)? }
    }
    Ok(0)
}

fn set_close_on_exec(k: &Kernel, fd: Fd, closes: bool) -> Result<(), Errno> {
    k.process().fds.borrow_mut().get(fd).ok_or(Errno::BADF)?.closes_on_exec = closes;
    Ok(())
}

pub(super) fn dup(k: &mut Kernel, fd: Fd, least: u32, flags: i32) -> SysResult {
    let file = k.any_file(fd)?;
    require(least == 0 || u64::from(least) < k.limit(libc::RLIMIT_NOFILE), Errno::INVAL)?;
    let free = k.free_fd(least as usize)?;
    k.install_at(free, file, flags);
    Ok(free as u64)
}

pub(super) fn dup2(k: &mut Kernel, from: Fd, to: Fd) -> SysResult {
    if from == to { Ok(k.any_file(from).map(|_| to.0 as u64)?) } else { dup3(k, from, to, 0) }
}

pub(super) fn dup3(k: &mut Kernel, from: Fd, to: Fd, flags: i32) -> SysResult {
    require(from != to && flags & !O_CLOEXEC == 0, Errno::INVAL)?;
    require(u64::from(to.0.cast_unsigned()) < k.limit(libc::RLIMIT_NOFILE), Errno::BADF)?;
    k.install_at(to.0 as usize, k.any_file(from)?, flags);
    Ok(to.0 as u64)
}

fn set_flags(k: &mut Kernel, file: &Rc<OpenFile>, changed: i32, flags: i32) {
    let before = file.flags.replace(file.flags.get() & !changed | flags & changed);
    if let Some(channel) = file.object.channel(k).filter(|_| (before ^ file.flags.get()) & libc::O_ASYNC != 0)
    {
        k.files.signalling.retain(|known, file| *known != channel && file.strong_count() > 0);
        k.files.signalling.extend(file.has(libc::O_ASYNC).then(|| (channel, Rc::downgrade(file))));
    }
}

pub(super) fn fcntl(k: &mut Kernel, fd: Fd, command: i32, argument: u64) -> SysResult {
    const F_GETOWN_EX: i32 = 16;
    const F_GETOWNER_UIDS: i32 = 17;
    const F_GET_RW_HINT: i32 = 1035;
    const F_SET_RW_HINT: i32 = 1036;
    const RWH_WRITE_LIFE_EXTREME: u64 = 5;
    /// `O_LARGEFILE`, which the C library defines as 0.
    const LARGE_FILE: i32 = 0o100_000;
    let number = argument as i32;
    match command {
        libc::F_DUPFD => return dup(k, fd, number.cast_unsigned(), 0),
        libc::F_DUPFD_CLOEXEC => return dup(k, fd, number.cast_unsigned(), O_CLOEXEC),
        libc::F_GETFD => {
            return Ok(k.process().fds.borrow_mut().get(fd).ok_or(Errno::BADF)?.closes_on_exec.into());
        }
        libc::F_SETFD => return done(set_close_on_exec(k, fd, number & libc::FD_CLOEXEC != 0)),
        libc::F_GETFL => {
            let file = k.any_file(fd)?;
            return Ok((file.flags.get()
                | when(file.object.place().is_some() && !file.has(libc::O_PATH), LARGE_FILE))
                as u64);
        }
        _ => {}
    }
    let file = k.file(fd)?;
    let pipe = file.as_kind::<PipeEnd>().map(|end| &end.pipe).ok_or(Errno::BADF);
    match command {
        libc::F_SETFL => set_flags(k, &file, STATUS_FLAGS, number),
        libc::F_GETLK
        | libc::F_SETLK
        | libc::F_SETLKW
        | libc::F_OFD_GETLK
        | libc::F_OFD_SETLK
        | libc::F_OFD_SETLKW => {
            return lock_record(k, &file, command, argument);
        }
        libc::F_SETOWN => file.owner.set(number),
        libc::F_GETOWN => return Ok(i64::from(file.owner.get()).cast_unsigned()),
        F_GETOWN_EX => {
            k.write(argument, &[if file.owner.get() < 0 { 2 } else { 1 }, file.owner.get().abs()])?
        }
        libc::F_GETPIPE_SZ => return Ok(pipe?.capacity.get() as u64),
        libc::F_SETPIPE_SZ => {
            let (pipe, size) = (pipe?, u64::from(number.cast_unsigned()).max(PAGE).next_power_of_two());
            require(size <= PIPE_BYTES_MAX, Errno::PERM)?;
            require(size >= pipe.length() as u64, Errno::BUSY)?;
            pipe.capacity.set(size as usize);
            k.notify(pipe.channel(), OUT);
            return Ok(size);
        }
        libc::F_GET_SEALS => {
            return Ok(file.ino().and_then(|ino| k.fs[ino].seals).ok_or(Errno::INVAL)? as u64);
        }
        libc::F_ADD_SEALS => add_seals(k, &file, number)?,
        // Hints about how long data will live, which a disk is free to ignore.
        F_SET_RW_HINT => require(k.read::<u64>(argument)? <= RWH_WRITE_LIFE_EXTREME, Errno::INVAL)?,
        10
        | 11
        | 15
        | F_GETOWNER_UIDS
        | F_GET_RW_HINT
        | libc::F_SETLEASE
        | libc::F_GETLEASE
        | libc::F_NOTIFY => {
            return Err(k.refuse(&format!("calls fcntl with the command {command}"), Errno::INVAL));
        }
        _ => return Err(Errno::INVAL.into()),
    }
    Ok(0)
}

fn add_seals(k: &mut Kernel, file: &OpenFile, new: i32) -> Result<(), Errno> {
    require(file.is_writable(), Errno::PERM)?;
    only(new, 0x1f)?;
    let (ino, seals) = file.ino().and_then(|ino| Some((ino, k.fs[ino].seals?))).ok_or(Errno::INVAL)?;
    require(seals & libc::F_SEAL_SEAL == 0, Errno::PERM)?;
    require(
        new & !seals & libc::F_SEAL_WRITE == 0 || !k.memory.borrow().has_writable_view(&k.fs[ino].pin()),
        Errno::BUSY,
    )?;
    k.fs[ino].seals = Some(seals | new);
    Ok(())
}

/// Takes a lock, or waits for those that are in the way.
fn take_lock(k: &mut Kernel, lock: Lock, waits: bool) -> SysResult {
    k.process_mut().blocked_by = None;
    let Some((host, other)) = k.conflicting_lock(&lock).map(|(host, other)| (host, other.holder)) else {
        // It may weaken one that others wait for.
        k.notify_lock_waiters(lock.ino);
        k.trace_file_use(crate::kernel::FileUse::Lock, lock.ino);
        k.locks.lock(lock);
        return Ok(0);
    };
    require(waits, Errno::AGAIN)?;
    if let (Holder::Process(_), Holder::Process(holder)) = (lock.holder, other) {
        require(!k.would_deadlock((host, holder)), Errno::DEADLK)?;
        k.process_mut().blocked_by = (!k.is_interrupted()).then_some((host, holder));
    }
    if host != k.net.hosts.own_index()
        && let Some(own) = k.shared_state()
    {
        own.awaited.insert(lock.ino);
    }
    Err(Wait::on(Channel::Locks(lock.ino), ANY, None).into())
}

pub(super) fn flock(k: &mut Kernel, fd: Fd, operation: i32) -> SysResult {
    const LOCK_MAND: i32 = 32;
    let (file, kind) = (k.file(fd)?, operation & !libc::LOCK_NB);
    // Linux has ignored it since 5.15.
    if kind & LOCK_MAND != 0 {
        return Ok(0);
    }
    require(matches!(kind, libc::LOCK_SH | libc::LOCK_EX | libc::LOCK_UN), Errno::INVAL)?;
    // Nobody opens anything else twice.
    let Some(ino) = file.ino() else { return Ok(0) };
    // As on Linux, who wants another kind of lock gives up the one it has.
    k.unlock(ino, Holder::Whole(file.id));
    let lock =
        Lock { ino, holder: Holder::Whole(file.id), range: 0..u64::MAX, is_exclusive: kind == libc::LOCK_EX };
    if kind == libc::LOCK_UN { Ok(0) } else { take_lock(k, lock, operation & libc::LOCK_NB == 0) }
}

fn lock_record(k: &mut Kernel, file: &OpenFile, command: i32, at: Addr) -> SysResult {
    let asked: Flock = k.read(at)?;
    let (kind, is_of_process) =
        (i32::from(asked.kind), matches!(command, libc::F_GETLK | libc::F_SETLK | libc::F_SETLKW));
    let Some(ino) = file.ino() else { return Err(k.refuse("locks a pipe or a socket", Errno::NOLCK)) };
    let from = match asked.whence.into() {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => file.as_kind::<Regular>().map_or(0, |file| file.offset.get()),
        libc::SEEK_END => k.fs.length(ino),
        _ => return Err(Errno::INVAL.into()),
    };
    let start = from.checked_add_signed(asked.start).ok_or(Errno::INVAL)?;
    let end = if asked.length == 0 {
        u64::MAX
    } else {
        start.checked_add_signed(asked.length).ok_or(Errno::INVAL)?
    };
    require((0..=libc::F_UNLCK).contains(&kind) && (is_of_process || asked.pid == 0), Errno::INVAL)?;
    let holder = if is_of_process { Holder::Process(k.current.pid) } else { Holder::Description(file.id) };
    let lock =
        Lock { ino, holder, range: start.min(end)..start.max(end), is_exclusive: kind == libc::F_WRLCK };
    if matches!(command, libc::F_GETLK | libc::F_OFD_GETLK) {
        let found = k.conflicting_lock(&lock).map_or(
            Flock { kind: libc::F_UNLCK as i16, ..asked },
            |(host, other)| Flock {
                kind: (if other.is_exclusive { libc::F_WRLCK } else { libc::F_RDLCK }) as i16,
                start: other.range.start.cast_signed(),
                length: when(other.range.end != u64::MAX, other.range.end - other.range.start).cast_signed(),
                // Linux reports 0 for a process of another PID namespace.
                pid: if let Holder::Process(pid) = other.holder {
                    when(host == k.net.hosts.own_index(), pid)
                } else {
                    -1 as Pid
                },
                ..Flock::default()
            },
        );
        return done(k.write(at, &found));
    }
    if kind == libc::F_UNLCK {
        k.locks.unlock(ino, holder, &lock.range);
        k.notify_lock_waiters(ino);
        return Ok(0);
    }
    require(if lock.is_exclusive { file.is_writable() } else { file.is_readable() }, Errno::BADF)?;
    take_lock(k, lock, matches!(command, libc::F_SETLKW | libc::F_OFD_SETLKW))
}

pub(super) fn ioctl(k: &mut Kernel, fd: Fd, request: i32, argument: Addr) -> SysResult {
    const FIOASYNC: u64 = 0x5452;
    let (file, request) = (k.file(fd)?, u64::from(request.cast_unsigned()));
    match (request, file.as_kind::<SocketFile>()) {
        (libc::FIOCLEX | libc::FIONCLEX, _) => set_close_on_exec(k, fd, request == libc::FIOCLEX)?,
        (libc::FIONBIO | FIOASYNC, _) => {
            let flags = when(k.read::<i32>(argument)? != 0, -1);
            set_flags(k, &file, if request == FIOASYNC { libc::O_ASYNC } else { O_NONBLOCK }, flags);
        }
        (libc::FIONREAD, Some(socket)) if k.net.is_listening(socket.id) => return Err(Errno::INVAL.into()),
        (libc::FIONREAD, _) => k.write(argument, &(file.object.unread(k).ok_or(Errno::NOTTY)? as i32))?,
        (libc::TIOCOUTQ, Some(socket)) => k.write(argument, &(k.net.unsent(socket.id) as i32))?,
        (0x8900..0x8a00, Some(_)) => return sockets::describe_interfaces(k, request, argument),
        _ => return Err(Errno::NOTTY.into()),
    }
    Ok(0)
}

/// Gives two files descriptors, and tells the program.
pub(super) fn install_pair(k: &mut Kernel, files: [Rc<OpenFile>; 2], flags: i32, into: Addr) -> SysResult {
    let first = k.free_fd(0)?;
    let fds = [first, k.free_fd(first + 1)?];
    k.write(into, &fds.map(|fd| fd as i32))?;
    fds.into_iter().zip(files).for_each(|(fd, file)| k.install_at(fd, file, flags));
    Ok(0)
}

pub(super) fn pipe(k: &mut Kernel, into: Addr, flags: i32) -> SysResult {
    if flags & libc::O_DIRECT != 0 {
        return Err(k.refuse("opens a pipe for packets", Errno::INVAL));
    }
    only(flags, O_CLOEXEC | O_NONBLOCK)?;
    let pipe = Pipe::new(k);
    let ends = [libc::O_RDONLY, libc::O_WRONLY].map(|access| PipeEnd::open(k, &pipe, access | flags, None));
    install_pair(k, ends, flags, into)
}

pub(super) fn eventfd(k: &mut Kernel, count: u32, flags: i32) -> SysResult {
    only(flags, O_CLOEXEC | O_NONBLOCK | libc::EFD_SEMAPHORE)?;
    let event = EventFd {
        channel: Channel::Object(k.files.new_id()),
        count: Cell::new(count.into()),
        is_semaphore: flags & libc::EFD_SEMAPHORE != 0,
    };
    k.install_new(Rc::new(event), flags)
}

/// A file that lives in memory and has no name.
pub(super) fn anonymous_file(k: &mut Kernel, shown: Vec<u8>, seals: i32) -> crate::fs::Pin {
    let owner = k.ucred();
    let mut inode = Inode::new(Body::File(Data::default()), 0o777, (owner.uid, owner.gid), k.fs.now);
    (inode.is_volatile, inode.seals, inode.name) = (true, Some(seals), shown);
    k.fs.add(inode)
}

pub(super) fn memfd_create(k: &mut Kernel, name: Addr, flags: i32) -> SysResult {
    let (closes, seals) = (libc::MFD_CLOEXEC as i32, libc::MFD_ALLOW_SEALING as i32);
    if flags.cast_unsigned() & libc::MFD_HUGETLB != 0 {
        return Err(k.refuse("calls memfd_create with MFD_HUGETLB", Errno::INVAL));
    }
    only(flags, closes | seals)?;
    let name = [&b"memfd:"[..], &k.read_string(name, NAME_MAX)?].concat();
    require(name.len() <= NAME_MAX, Errno::INVAL)?;
    let pin = anonymous_file(k, name, when(flags & seals == 0, libc::F_SEAL_SEAL));
    let file = k.open_place(Place::on_disk(pin.ino()), libc::O_RDWR)?;
    k.install(file, when(flags & closes != 0, O_CLOEXEC))
}

pub(super) fn inotify_init(k: &mut Kernel, flags: i32) -> SysResult {
    only(flags, O_CLOEXEC | O_NONBLOCK)?;
    let inotify = Rc::new(Inotify::new(Channel::Object(k.files.new_id())));
    k.files.inotifies.push(Rc::downgrade(&inotify));
    k.fs.events.get_or_insert_default();
    k.install_new(inotify, flags)
}

pub(super) fn inotify_add_watch(k: &mut Kernel, fd: Fd, path: Addr, mask: u32) -> SysResult {
    let (file, path) = (k.file(fd)?, k.read_path(path)?);
    let inotify = file.as_kind::<Inotify>().filter(|_| mask != 0).ok_or(Errno::INVAL)?;
    let place = k.resolve_path(Fd::CWD, &path, mask & libc::IN_DONT_FOLLOW == 0)?;
    require(mask & libc::IN_ONLYDIR == 0 || k.kind(&place) == libc::S_IFDIR, Errno::NOTDIR)?;
    k.check_access(&place, libc::R_OK)?;
    // On Linux too, nothing is ever reported of `/proc`.
    let pin = match place.ino() {
        Some(ino) => k.fs[ino].pin(),
        None => anonymous_file(k, Vec::new(), 0),
    };
    if pin.ino().is_shared()
        && let Some(own) = k.shared_state()
    {
        *own.watches.entry(pin.ino()).or_default() |= mask & libc::IN_ALL_EVENTS | libc::IN_DELETE_SELF;
    }
    Ok(inotify.watch(pin, mask)? as u64)
}

pub(super) fn inotify_rm_watch(k: &mut Kernel, fd: Fd, watch: i32) -> SysResult {
    done(k.file(fd)?.as_kind::<Inotify>().ok_or(Errno::INVAL)?.unwatch(k, watch))
}
