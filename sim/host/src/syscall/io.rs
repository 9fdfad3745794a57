//! Reading, writing and syncing through a file descriptor.

use std::rc::Rc;

use firedrill::scenario::Operation;
use firedrill_world::Instant;
use rustix::io::Errno;

use super::{done, messages};
use crate::abi::{Addr, ERR, Fd, HUP, IN, Iovec, OUT, only, require, when};
use crate::file::pipe::PipeEnd;
use crate::file::regular::Regular;
use crate::file::socket::SocketFile;
use crate::file::{OpenFile, Style};
use crate::fs::{Ino, Scope, Sync};
use crate::kernel::{Channel, Error, Kernel, SysResult, Wait};

/// The most that one call moves on Linux.
const TRANSFER_MAX: u64 = 0x7fff_f000;
/// How much we copy at a time: more than any message, and than a stream has room for.
pub(super) const CHUNK: u64 = 1 << 19;

pub(super) fn total(iovecs: &[Iovec]) -> u64 {
    iovecs.iter().fold(0, |sum: u64, iovec| sum.saturating_add(iovec.length)).min(TRANSFER_MAX)
}

/// What a call does that has found a file not ready for `events`: it returns the bytes that it has moved, fails, or waits.
pub(super) fn block(
    k: &mut Kernel,
    (fd, file): (Fd, &Rc<OpenFile>),
    events: u32,
    until: Option<Instant>,
    may_wait: bool,
) -> SysResult {
    let may_wait = may_wait && !file.has(libc::O_NONBLOCK) && !k.has_passed(until);
    if k.call.progress > 0 && (!may_wait || k.is_interrupted()) {
        return Ok(k.call.progress);
    }
    require(may_wait, Errno::AGAIN)?;
    k.call.held = Some((fd, Rc::clone(file)));
    Err(Wait::on(file.object.channel(k).unwrap_or(Channel::Never), events | ERR | HUP, until).into())
}

/// An error counts only if nothing was moved before it.
pub(super) fn unless_progress(k: &Kernel, error: Errno) -> SysResult {
    if k.call.progress > 0 { Ok(k.call.progress) } else { Err(error.into()) }
}

fn offset(file: &OpenFile, at: Option<i64>) -> Result<Option<u64>, Errno> {
    let at = at.map(|at| u64::try_from(at).map_err(|_| Errno::INVAL)).transpose()?;
    require(at.is_none() || file.object.style() == Style::Seekable, Errno::SPIPE).map(|()| at)
}

pub(super) fn read(k: &mut Kernel, fd: Fd, iovecs: &[Iovec], at: Option<i64>) -> SysResult {
    let file = k.file(fd)?;
    let (at, wanted, style) = (offset(&file, at)?, total(iovecs), file.object.style());
    require(file.is_readable(), Errno::BADF)?;
    if file.as_kind::<SocketFile>().is_some() {
        return if wanted == 0 { Ok(0) } else { messages::recvfrom(k, fd, iovecs, 0, 0, 0) };
    }
    if wanted == 0 && style == Style::Stream {
        return Ok(0);
    }
    loop {
        let moved = k.call.progress;
        let read = k
            .room(iovecs, moved, CHUNK.min(wanted - moved))
            .and_then(|room| file.object.read(k, &file, room, at.map(|at| at + moved)));
        let bytes = match read {
            Ok(bytes) => bytes,
            Err(Errno::AGAIN) => return block(k, (fd, &file), IN, None, true),
            Err(error) => return unless_progress(k, error),
        };
        k.scatter(iovecs, moved, &bytes)?;
        k.call.progress += bytes.len() as u64;
        if (bytes.len() as u64) < CHUNK || k.call.progress == wanted || style != Style::Seekable {
            return Ok(k.call.progress);
        }
    }
}

pub(super) fn write(k: &mut Kernel, fd: Fd, iovecs: &[Iovec], at: Option<i64>, flags: i32) -> SysResult {
    let file = k.file(fd)?;
    let (at, wanted, style) = (offset(&file, at)?, total(iovecs), file.object.style());
    require(file.is_writable(), Errno::BADF)?;
    if file.as_kind::<SocketFile>().is_some() {
        return messages::sendto(k, fd, iovecs, 0, 0, 0);
    }
    if wanted == 0 && style != Style::Messages {
        return Ok(0);
    }
    let usual = file.flags.replace(file.flags.get() | when(flags & libc::RWF_APPEND != 0, libc::O_APPEND));
    let result = loop {
        let moved = k.call.progress;
        match k
            .gather(iovecs, moved, CHUNK.min(wanted - moved))
            .and_then(|data| Ok((data.len(), file.object.write(k, &file, &data, at.map(|at| at + moved))?)))
        {
            Ok((offered, taken)) => {
                k.call.progress += taken as u64;
                if k.call.progress == wanted
                    || style == Style::Messages
                    || style == Style::Seekable && taken < offered
                {
                    break Ok(k.call.progress);
                }
            }
            Err(Errno::AGAIN) => break block(k, (fd, &file), OUT, None, true),
            Err(error) => break unless_progress(k, error),
        }
    };
    let appends = file.flags.replace(usual) & libc::O_APPEND != 0;
    let (written, is_synchronous) =
        (result?, file.has(libc::O_DSYNC) || flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0);
    let Some(regular) = file.as_kind::<Regular>().filter(|_| is_synchronous) else { return Ok(written) };
    let end = if appends {
        k.fs.length(regular.pin.ino())
    } else {
        at.map_or(regular.offset.get(), |at| at + written)
    };
    let parts = k.fs.unsynced_parts(regular.pin.ino(), end - written..end, scope_of_write(&file, flags));
    if parts.is_empty() { Ok(written) } else { k.wait_for_disk(Sync::Parts(parts), written) }
}

/// What a synchronous write covers. `O_SYNC` includes the bit of `O_DSYNC`.
fn scope_of_write(file: &OpenFile, flags: i32) -> Scope {
    if file.has(libc::O_SYNC & !libc::O_DSYNC) || flags & libc::RWF_SYNC != 0 {
        Scope::All
    } else {
        Scope::Data
    }
}

fn check_transfer_flags(flags: i32) -> Result<(), Errno> {
    require(
        flags & !(libc::RWF_HIPRI | libc::RWF_DSYNC | libc::RWF_SYNC | libc::RWF_APPEND) == 0,
        Errno::OPNOTSUPP,
    )
}

pub(super) fn readv(
    k: &mut Kernel,
    fd: Fd,
    iovecs: Addr,
    count: u64,
    at: Option<i64>,
    flags: i32,
) -> SysResult {
    check_transfer_flags(flags)?;
    let iovecs = k.read_iovecs(iovecs, count)?;
    read(k, fd, &iovecs, at)
}

pub(super) fn writev(
    k: &mut Kernel,
    fd: Fd,
    iovecs: Addr,
    count: u64,
    at: Option<i64>,
    flags: i32,
) -> SysResult {
    check_transfer_flags(flags)?;
    let iovecs = k.read_iovecs(iovecs, count)?;
    write(k, fd, &iovecs, at, flags)
}

pub(super) fn lseek(k: &mut Kernel, fd: Fd, offset: i64, whence: i32) -> SysResult {
    let file = k.file(fd)?;
    require((0..=libc::SEEK_HOLE).contains(&whence), Errno::INVAL)?;
    require(file.object.style() == Style::Seekable, Errno::SPIPE)?;
    Ok(file.object.seek(k, offset, whence)?)
}

/// One side of a copy within the kernel.
struct Side {
    fd: Fd,
    file: Rc<OpenFile>,
    /// Where the program keeps an offset, if it does not use the file's, and that offset.
    pointer: Addr,
    at: Option<u64>,
}

impl Side {
    fn new(
        k: &mut Kernel,
        (fd, pointer): (Fd, Addr),
        is_allowed: fn(&OpenFile) -> bool,
    ) -> Result<Self, Errno> {
        let file = k.file(fd)?;
        require(is_allowed(&file), Errno::BADF)?;
        Ok(Self { fd, at: offset(&file, k.read_optional(pointer)?)?, file, pointer })
    }

    fn advance(&mut self, k: &mut Kernel, count: usize) -> Result<(), Errno> {
        self.at = self.at.map(|at| at + count as u64);
        self.at.map_or(Ok(()), |at| k.write(self.pointer, &at))
    }
}

/// Copies at most `count` bytes. The source keeps what the target does not take.
fn copy(k: &mut Kernel, mut from: Side, mut to: Side, count: u64, may_wait: bool) -> SysResult {
    let (source, target) = (Rc::clone(&from.file), Rc::clone(&to.file));
    let (pipe, count) = (source.as_kind::<PipeEnd>().map(|end| &end.pipe), count.min(TRANSFER_MAX));
    let timeout = target.as_kind::<SocketFile>().and_then(|socket| k.net[socket.id].options.send_timeout);
    // Only a socket is written until all is done: who reads a pipe may be waiting for this call to return.
    let waits_for_room =
        |k: &Kernel| may_wait && (k.call.progress == 0 || target.as_kind::<SocketFile>().is_some());
    while k.call.progress < count {
        let room = target
            .as_kind::<PipeEnd>()
            .map_or(CHUNK as usize, |end| end.pipe.room())
            .min((count - k.call.progress) as usize);
        if room == 0 && target.object.poll(k) & ERR == 0 {
            return block(k, (to.fd, &target), OUT, None, waits_for_room(k));
        }
        let data = match pipe.map_or_else(
            || source.object.read(k, &source, room.max(1), from.at),
            |pipe| pipe.peek(room.max(1)),
        ) {
            Ok(data) if data.is_empty() => break,
            Ok(data) => data,
            Err(Errno::AGAIN) => {
                return block(k, (from.fd, &source), IN, None, may_wait && k.call.progress == 0);
            }
            Err(error) => return unless_progress(k, error),
        };
        let written = target.object.write(k, &target, &data, to.at);
        let taken = written.unwrap_or(0);
        if let Some(pipe) = pipe {
            pipe.consume(k, taken);
        } else if from.at.is_none() && source.object.style() == Style::Seekable {
            source.object.seek(k, taken as i64 - data.len() as i64, libc::SEEK_CUR)?;
        }
        from.advance(k, taken)?;
        to.advance(k, taken)?;
        k.call.progress += taken as u64;
        match written {
            Ok(_) => {}
            Err(Errno::AGAIN) => {
                return block(k, (to.fd, &target), OUT, k.deadline(timeout), waits_for_room(k));
            }
            Err(error) => return unless_progress(k, error),
        }
    }
    let synced = target.ino().filter(|_| target.has(libc::O_DSYNC));
    match synced.and_then(|ino| k.fs.begin_sync(ino, scope_of_write(&target, 0))) {
        Some(sync) => k.wait_for_disk(sync, k.call.progress),
        None => Ok(k.call.progress),
    }
}

pub(super) fn sendfile(k: &mut Kernel, to: Fd, from: Fd, offset: Addr, count: u64) -> SysResult {
    let (from, to) =
        (Side::new(k, (from, offset), OpenFile::is_readable)?, Side::new(k, (to, 0), OpenFile::is_writable)?);
    let is_directory = from.file.stat(k).mode & libc::S_IFMT == libc::S_IFDIR;
    let is_socket = from.file.stat(k).mode & libc::S_IFMT == libc::S_IFSOCK;
    let is_splice = is_socket && to.file.as_kind::<PipeEnd>().is_some();
    require(
        (from.file.object.style() == Style::Seekable || is_splice)
            && !is_directory
            && !to.file.has(libc::O_APPEND),
        Errno::INVAL,
    )?;
    copy(k, from, to, count, true)
}

pub(super) fn splice(k: &mut Kernel, from: (Fd, Addr), to: (Fd, Addr), count: u64, flags: i32) -> SysResult {
    only(flags, 0xf)?;
    let (from, to) = (Side::new(k, from, OpenFile::is_readable)?, Side::new(k, to, OpenFile::is_writable)?);
    let [source, target] =
        [&from, &to].map(|side| side.file.as_kind::<PipeEnd>().map(|end| end.pipe.channel()));
    require(source != target && !to.file.has(libc::O_APPEND), Errno::INVAL)?;
    copy(k, from, to, count, flags.cast_unsigned() & libc::SPLICE_F_NONBLOCK == 0)
}

pub(super) fn copy_file_range(
    k: &mut Kernel,
    from: (Fd, Addr),
    to: (Fd, Addr),
    count: u64,
    flags: i32,
) -> SysResult {
    only(flags, 0)?;
    let (from, to) = (
        Side::new(k, from, OpenFile::is_readable)?,
        Side::new(k, to, |file| file.is_writable() && !file.has(libc::O_APPEND))?,
    );
    let place = |side: &Side| {
        side.file.as_kind::<Regular>().map(|file| (file.pin.ino(), side.at.unwrap_or(file.offset.get())))
    };
    let ((source, from_at), (target, to_at)) = place(&from).zip(place(&to)).ok_or(Errno::INVAL)?;
    let count = count.min(k.fs.length(source).saturating_sub(from_at));
    require(source != target || from_at.abs_diff(to_at) >= count, Errno::INVAL)?;
    copy(k, from, to, count, true)
}

fn regular(file: &OpenFile) -> Option<Ino> {
    file.as_kind::<Regular>().map(|file| file.pin.ino())
}

pub(super) fn ftruncate(k: &mut Kernel, fd: Fd, length: i64) -> SysResult {
    let length = u64::try_from(length).map_err(|_| Errno::INVAL)?;
    let file = k.file(fd)?;
    done(k.set_file_length(regular(&file).filter(|_| file.is_writable()).ok_or(Errno::INVAL)?, length))
}

pub(super) fn fallocate(k: &mut Kernel, fd: Fd, mode: i32, at: i64, length: i64) -> SysResult {
    let file = k.file(fd)?;
    require(at >= 0 && length > 0, Errno::INVAL)?;
    let (operation, keeps_size) = (mode & !libc::FALLOC_FL_KEEP_SIZE, mode & libc::FALLOC_FL_KEEP_SIZE != 0);
    let punches = operation == libc::FALLOC_FL_PUNCH_HOLE && keeps_size;
    require(punches || matches!(operation, 0 | libc::FALLOC_FL_ZERO_RANGE), Errno::OPNOTSUPP)?;
    require(file.is_writable(), Errno::BADF)?;
    let ino = regular(&file).ok_or(if file.as_kind::<PipeEnd>().is_some() {
        Errno::SPIPE
    } else {
        Errno::NODEV
    })?;
    let range = at.cast_unsigned()..at.checked_add(length).ok_or(Errno::FBIG)?.cast_unsigned();
    let new_length = k.fs.length(ino).max(when(!keeps_size, range.end));
    k.prepare_change(ino, when(operation != 0, range.clone()), new_length)?;
    if operation != 0 {
        k.fs.punch_hole(ino, range.clone());
    }
    if !punches {
        require(
            k.room_on_disk(ino, range.start, length.cast_unsigned())? == length.cast_unsigned(),
            Errno::NOSPC,
        )?;
        k.fs.allocate(ino, range)?;
    }
    done(k.fs.set_length(ino, new_length).inspect(|()| k.did(Operation::Truncate, ino)))
}

pub(super) fn fsync(k: &mut Kernel, fd: Fd, scope: Scope) -> SysResult {
    let file = k.file(fd)?;
    let ino = file
        .ino()
        .filter(|ino| matches!(k.fs[*ino].kind(), libc::S_IFREG | libc::S_IFDIR))
        .ok_or(Errno::INVAL)?;
    if file.as_kind::<Regular>().is_some_and(|file| file.take_failure(&k.fs)) {
        k.note_strike(k.current.pid, firedrill::verdict::Cause::DiskError, None);
        return Err(Errno::IO.into());
    }
    k.call.held = Some((fd, file));
    k.write_back_views(ino, 0..u64::MAX);
    k.fs.begin_sync(ino, scope).map_or(Ok(0), |sync| k.wait_for_disk(sync, 0))
}

pub(super) fn sync(k: &mut Kernel) -> SysResult {
    k.write_back_all_views();
    k.wait_for_disk(k.fs.begin_sync_of_everything(), 0)
}

pub(super) fn fadvise(k: &mut Kernel, fd: Fd, at: i64, length: i64, advice: i32) -> SysResult {
    advise(k, fd, length, (0..=5).contains(&advice))?;

    if let Some(ino) = k.file(fd)?.ino().filter(|_| advice == libc::POSIX_FADV_DONTNEED) {
        let start = at.cast_unsigned();
        let end = if length == 0 { u64::MAX } else { start.saturating_add(length.cast_unsigned()) };
        k.fs.note_early_writeback(ino);
        k.evict_stale_pages(ino, start..end);
    }
    Ok(0)
}

/// Checks the arguments of a call that only advises.
pub(super) fn advise(k: &Kernel, fd: Fd, length: i64, is_valid: bool) -> Result<u64, Error> {
    require(k.file(fd)?.as_kind::<PipeEnd>().is_none(), Errno::SPIPE)?;
    done(require(is_valid && length >= 0, Errno::INVAL))
}
