//! The structures and constants that programs exchange with Linux on x86-64.

use rustix::io::Errno;
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

pub(crate) const PAGE: u64 = 4096;

/// An address in a program.
pub(crate) type Addr = u64;
pub(crate) type Pid = i32;
pub(crate) type Tid = i32;
/// A moment or a span of time.
pub(crate) type Nanos = i128;

pub(crate) const SECOND: Nanos = 1_000_000_000;
pub(crate) const NAME_MAX: usize = 255;
pub(crate) const PATH_MAX: usize = 4096;

// What `poll` and `epoll` report.
pub(crate) const IN: u32 = (libc::EPOLLIN | libc::EPOLLRDNORM) as u32;
pub(crate) const OUT: u32 = (libc::EPOLLOUT | libc::EPOLLWRNORM) as u32;
pub(crate) const PRI: u32 = libc::EPOLLPRI as u32;
pub(crate) const ERR: u32 = libc::EPOLLERR as u32;
pub(crate) const HUP: u32 = libc::EPOLLHUP as u32;
pub(crate) const RDHUP: u32 = libc::EPOLLRDHUP as u32;
pub(crate) const ANY: u32 = u32::MAX;

/// `bits` if `condition` holds, and none otherwise.
pub(crate) fn when<T: Default>(condition: bool, bits: T) -> T {
    if condition { bits } else { T::default() }
}

/// Fails with `error` unless `condition` holds.
pub(crate) const fn require(condition: bool, error: Errno) -> Result<(), Errno> {
    if condition { Ok(()) } else { Err(error) }
}

/// Fails with `EINVAL` if `flags` has a bit that is not `known`.
pub(crate) const fn only(flags: i32, known: i32) -> Result<(), Errno> {
    require(flags & !known == 0, Errno::INVAL)
}

/// A file descriptor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fd(pub(crate) i32);

impl Fd {
    pub(crate) const CWD: Self = Self(libc::AT_FDCWD);
}

/// Declares structures that are copied to and from programs as they are.
macro_rules! structures {
    ($($(#[$attribute:meta])* $name:ident { $($field:ident: $type:ty),* $(,)? })*) => {$(
        #[derive(Clone, Copy, FromBytes, IntoBytes, Immutable)]
        #[repr(C)]
        $(#[$attribute])*
        pub(crate) struct $name { $(pub(crate) $field: $type),* }

        impl Default for $name {
            fn default() -> Self {
                Self::new_zeroed()
            }
        }
    )*};
}

structures! {
    Timespec { seconds: i64, nanos: i64 }
    Timeval { seconds: i64, micros: i64 }
    Iovec { base: u64, length: u64 }
    Stat {
        dev: u64, ino: u64, nlink: u64, mode: u32, uid: u32, gid: u32, pad: u32, rdev: u64, size: u64, blksize: u64, blocks: u64,
        atime: Timespec, mtime: Timespec, ctime: Timespec, reserved: [u64; 3],
    }
    Statx {
        mask: u32, blksize: u32, attributes: u64, nlink: u32, uid: u32, gid: u32, mode: u32, ino: u64, size: u64, blocks: u64,
        attributes_mask: u64, atime: Timespec, btime: Timespec, ctime: Timespec, mtime: Timespec, rdev: [u32; 2], dev: [u32; 2],
        reserved: [u64; 14],
    }
    Statfs {
        kind: u64, bsize: u64, blocks: u64, bfree: u64, bavail: u64, files: u64, ffree: u64, fsid: u64, namelen: u64, frsize: u64,
        flags: u64, reserved: [u64; 4],
    }
    Flock { kind: i16, whence: i16, pad: u32, start: i64, length: i64, pid: i32, pad_end: u32 }
    PollFd { fd: i32, events: u16, revents: u16 }
    #[repr(packed)]
    EpollEvent { events: u32, data: u64 }
    MsgHdr {
        name: u64, name_length: u32, pad: u32, iov: u64, iov_count: u64, control: u64, control_length: u64, flags: i32, pad_end: u32,
    }
    CmsgHdr { length: u64, level: i32, kind: i32 }
    Ucred { pid: i32, uid: u32, gid: u32 }
    Rlimit { soft: u64, hard: u64 }
    Rusage { user: Timeval, system: Timeval, max_rss_kb: u64, counters: [u64; 13] }
    SigAction { handler: u64, flags: u64, restorer: u64, mask: u64 }
    /// What `fields` mean depends on `code`; the first is mostly the sender's pid and uid.
    SigInfo { signal: i32, errno: i32, code: i32, pad: i32, fields: [u64; 14] }
    SigStack { base: u64, flags: i32, pad: i32, size: u64 }
    SigEvent { value: u64, signal: i32, notify: i32, tid: i32, pad: i32 }
    UContext {
        flags: u64, link: u64, stack: SigStack, registers: [u64; 18], segments: u64, error: u64, trap: u64, old_mask: u64,
        fault_address: u64, fpstate: u64, reserved: [u64; 8], mask: u64,
    }
    CloneArgs {
        flags: u64, pidfd: u64, child_tid: u64, parent_tid: u64, exit_signal: u64, stack: u64, stack_size: u64, tls: u64,
    }
    IpcPerm { key: i32, uid: u32, gid: u32, creator_uid: u32, creator_gid: u32, mode: u32, sequence: u64, reserved: [u64; 2] }
    SemBuf { number: u16, change: i16, flags: i16 }
}

impl Timespec {
    pub(crate) fn of(time: Nanos) -> Self {
        // Dividing 128 bits is slow, and only times after the year 2554 need it.
        match u64::try_from(time) {
            Ok(time) => Self { seconds: (time / SECOND as u64) as i64, nanos: (time % SECOND as u64) as i64 },
            Err(_) => Self { seconds: time.div_euclid(SECOND) as i64, nanos: time.rem_euclid(SECOND) as i64 },
        }
    }

    pub(crate) fn to_nanos(self) -> Result<Nanos, Errno> {
        require(self.seconds >= 0 && (0..SECOND).contains(&self.nanos.into()), Errno::INVAL)?;
        Ok(Nanos::from(self.seconds) * SECOND + Nanos::from(self.nanos))
    }
}

impl Timeval {
    pub(crate) fn of(time: Nanos) -> Self {
        let Timespec { seconds, nanos } = Timespec::of(time);
        Self { seconds, micros: nanos / 1000 }
    }

    pub(crate) fn to_nanos(self) -> Result<Nanos, Errno> {
        Timespec { seconds: self.seconds, nanos: self.micros.saturating_mul(1000) }.to_nanos()
    }
}

impl SigInfo {
    pub(crate) fn new(signal: i32, code: i32, first: &[u64]) -> Self {
        let mut info = Self { signal, code, ..Self::default() };
        info.fields[..first.len()].copy_from_slice(first);
        info
    }

    /// A signal that names a process, with a value or a status.
    pub(crate) fn of_process(signal: i32, code: i32, pid: Pid, uid: u32, value: u64) -> Self {
        Self::new(signal, code, &[u64::from(pid.cast_unsigned()) | u64::from(uid) << 32, value])
    }

    pub(crate) fn of_kernel(signal: i32) -> Self {
        Self::new(signal, libc::SI_KERNEL, &[])
    }
}
