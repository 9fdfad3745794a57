//! Every system call of Linux on x86-64: its arguments, how far it is simulated, and its handler.

use libc::{AT_REMOVEDIR, AT_SYMLINK_NOFOLLOW as NOFOLLOW, O_CREAT, O_TRUNC, O_WRONLY};

use super::Support::{Absent, Full, Inert, Optional, Partial, Privileged, Refused};
use super::attributes::Subject;
use super::trace::{Arg, arg};
use super::{
    Support, Syscall, attributes, descriptors, done, io, ipc, memory, messages, names, poll, process,
    settings, signals, sockets, time,
};
use crate::abi::{Fd, Iovec};
use crate::fs::Scope;
use crate::kernel::futex::Futex;

// A static would be compiled even where nothing uses it, so the unit tests would optimise every handler a second time.
pub(super) const PARTS: &[&[Syscall]] =
    &[FILES, NAMES, SOCKETS, MEMORY, PROCESSES, SIGNALS_AND_TIME, PRIVILEGED, ABSENT, OPTIONAL, REFUSED];

const CWD: Fd = Fd::CWD;

macro_rules! simulated {
    ($k:ident; $($name:ident($($arg:ident: $kind:ident),*) $support:expr => $handler:expr;)*) => {
        &[$(Syscall {
            number: libc::$name,
            constant: stringify!($name),
            args: &[$(<arg::$kind>::SHOW),*],
            support: $support,
            handler: Some(|$k, [$($arg,)* ..]| {
                $(let $arg = <arg::$kind>::of($arg);)*
                let _ = &$k;
                $handler
            }),
        }),*]
    };
}

macro_rules! not_simulated {
    ($support:expr; $($name:ident)*) => {
        &[$(Syscall { number: libc::$name, constant: stringify!($name), args: &[], support: $support, handler: None }),*]
    };
}

const fn one(base: u64, length: u64) -> [Iovec; 1] {
    [Iovec { base, length }]
}

const NO_CACHE: Support = Inert("Files are in memory, so there is no cache to advise.");
const SOME_FLAGS: Support =
    Partial("`RWF_DSYNC`, `RWF_SYNC` and `RWF_APPEND` work; other flags fail with `EOPNOTSUPP`.");
const INOTIFY: Support = Partial("Opening, reading and closing a directory are not reported.");

const FILES: &[Syscall] = simulated! { k;
    SYS_read(fd: Fd, buffer: Output, count: Size) Full => io::read(k, fd, &one(buffer, count), None);
    SYS_write(fd: Fd, buffer: Input, count: Size) Full => io::write(k, fd, &one(buffer, count), None, 0);
    SYS_pread64(fd: Fd, buffer: Output, count: Size, at: Long) Full => io::read(k, fd, &one(buffer, count), Some(at));
    SYS_pwrite64(fd: Fd, buffer: Input, count: Size, at: Long) Full => io::write(k, fd, &one(buffer, count), Some(at), 0);
    SYS_readv(fd: Fd, iovecs: Ptr, count: Size) Full => io::readv(k, fd, iovecs, count, None, 0);
    SYS_writev(fd: Fd, iovecs: Ptr, count: Size) Full => io::writev(k, fd, iovecs, count, None, 0);
    SYS_preadv(fd: Fd, iovecs: Ptr, count: Size, at: Long) Full => io::readv(k, fd, iovecs, count, Some(at), 0);
    SYS_pwritev(fd: Fd, iovecs: Ptr, count: Size, at: Long) Full => io::writev(k, fd, iovecs, count, Some(at), 0);
    SYS_preadv2(fd: Fd, iovecs: Ptr, count: Size, at: Long, _high: Long, flags: Flags) SOME_FLAGS
        => io::readv(k, fd, iovecs, count, (at != -1).then_some(at), flags);
    SYS_pwritev2(fd: Fd, iovecs: Ptr, count: Size, at: Long, _high: Long, flags: Flags) SOME_FLAGS
        => io::writev(k, fd, iovecs, count, (at != -1).then_some(at), flags);
    SYS_lseek(fd: Fd, offset: Long, whence: Int) Full => io::lseek(k, fd, offset, whence);
    SYS_sendfile(to: Fd, from: Fd, offset: Ptr, count: Size) Full => io::sendfile(k, to, from, offset, count);
    SYS_splice(from: Fd, from_at: Ptr, to: Fd, to_at: Ptr, count: Size, flags: Flags) Full
        => io::splice(k, (from, from_at), (to, to_at), count, flags);
    SYS_copy_file_range(from: Fd, from_at: Ptr, to: Fd, to_at: Ptr, count: Size, flags: Flags) Full
        => io::copy_file_range(k, (from, from_at), (to, to_at), count, flags);
    SYS_ftruncate(fd: Fd, length: Long) Full => io::ftruncate(k, fd, length);
    SYS_fallocate(fd: Fd, mode: Flags, at: Long, length: Long)
        Partial("Collapsing and inserting a range fail with `EOPNOTSUPP`, as on many file systems.")
        => io::fallocate(k, fd, mode, at, length);
    SYS_fsync(fd: Fd) Full => io::fsync(k, fd, Scope::All);
    SYS_fdatasync(fd: Fd) Full => io::fsync(k, fd, Scope::Data);
    SYS_sync() Full => io::sync(k);
    SYS_syncfs(fd: Fd) Full => k.file(fd).map_err(Into::into).and_then(|_| io::sync(k));
    SYS_sync_file_range(fd: Fd, at: Long, length: Long, flags: Flags) Inert("Linux promises no durability for it.")
        => io::advise(k, fd, at.min(length), flags & !7 == 0);
    SYS_fadvise64(fd: Fd, at: Long, length: Long, advice: Int) Partial("Only `POSIX_FADV_DONTNEED` has an effect: it evicts the pages of a failed sync.")
        => io::fadvise(k, fd, at, length, advice);
    SYS_readahead(fd: Fd, _at: Long, _count: Size) NO_CACHE => io::advise(k, fd, 0, true);

    SYS_close(fd: Fd) Full => descriptors::close(k, fd);
    SYS_close_range(first: Uint, last: Uint, flags: Flags) Full => descriptors::close_range(k, first..=last, flags);
    SYS_dup(fd: Fd) Full => descriptors::dup(k, fd, 0, 0);
    SYS_dup2(from: Fd, to: Fd) Full => descriptors::dup2(k, from, to);
    SYS_dup3(from: Fd, to: Fd, flags: Flags) Full => descriptors::dup3(k, from, to, flags);
    SYS_fcntl(fd: Fd, command: Int, argument: Ptr) Partial("Leases, `F_NOTIFY` and `F_SETSIG` are refused.")
        => descriptors::fcntl(k, fd, command, argument);
    SYS_flock(fd: Fd, operation: Flags) Full => descriptors::flock(k, fd, operation);
    SYS_ioctl(fd: Fd, request: Flags, argument: Ptr)
        Partial("The requests for any file, and those that list network interfaces. No file is a terminal.")
        => descriptors::ioctl(k, fd, request, argument);
    SYS_pipe(into: Ptr) Full => descriptors::pipe(k, into, 0);
    SYS_pipe2(into: Ptr, flags: Flags) Partial("`O_DIRECT` is refused.") => descriptors::pipe(k, into, flags);
    SYS_eventfd(count: Uint) Full => descriptors::eventfd(k, count, 0);
    SYS_eventfd2(count: Uint, flags: Flags) Full => descriptors::eventfd(k, count, flags);
    SYS_memfd_create(name: Text, flags: Flags) Partial("Huge pages are refused.") => descriptors::memfd_create(k, name, flags);
    SYS_inotify_init() Full => descriptors::inotify_init(k, 0);
    SYS_inotify_init1(flags: Flags) Full => descriptors::inotify_init(k, flags);
    SYS_inotify_add_watch(fd: Fd, path: Text, mask: Flags) INOTIFY => descriptors::inotify_add_watch(k, fd, path, mask.cast_unsigned());
    SYS_inotify_rm_watch(fd: Fd, watch: Int) Full => descriptors::inotify_rm_watch(k, fd, watch);

    SYS_poll(fds: Ptr, count: Size, ms: Int) Full => poll::poll(k, fds, count, poll::Timeout::Millis(ms), 0);
    SYS_ppoll(fds: Ptr, count: Size, timeout: Ptr, mask: Ptr) Full => poll::poll(k, fds, count, poll::Timeout::Timespec(timeout), mask);
    SYS_select(count: Int, read: Ptr, write: Ptr, except: Ptr, timeout: Ptr) Full
        => poll::select(k, count, [read, write, except], poll::Timeout::Timeval(timeout), 0);
    SYS_pselect6(count: Int, read: Ptr, write: Ptr, except: Ptr, timeout: Ptr, mask: Ptr) Full
        => poll::select(k, count, [read, write, except], poll::Timeout::Timespec(timeout), mask);
    SYS_epoll_create(size: Int) Full => poll::epoll_create(k, if size > 0 { 0 } else { -1 });
    SYS_epoll_create1(flags: Flags) Full => poll::epoll_create(k, flags);
    SYS_epoll_ctl(epoll: Fd, operation: Int, fd: Fd, event: Ptr) Full => poll::epoll_ctl(k, epoll, operation, fd, event);
    SYS_epoll_wait(epoll: Fd, events: Ptr, most: Int, ms: Int) Full => poll::epoll_wait(k, epoll, events, most, poll::Timeout::Millis(ms), 0);
    SYS_epoll_pwait(epoll: Fd, events: Ptr, most: Int, ms: Int, mask: Ptr) Full
        => poll::epoll_wait(k, epoll, events, most, poll::Timeout::Millis(ms), mask);
    SYS_epoll_pwait2(epoll: Fd, events: Ptr, most: Int, timeout: Ptr, mask: Ptr) Full
        => poll::epoll_wait(k, epoll, events, most, poll::Timeout::Timespec(timeout), mask);
};

const OPENS: Support = Partial("Pseudoterminals are refused. `O_DIRECT` demands no alignment.");
const USER_ATTRIBUTES: Support = Partial("Only the namespace `user`.");
const NO_DEVICES: Support = Partial("Devices fail with `EPERM`.");

const NAMES: &[Syscall] = simulated! { k;
    SYS_open(path: Text, flags: Flags, mode: Mode) OPENS => names::openat(k, CWD, path, flags, mode);
    SYS_openat(at: Fd, path: Text, flags: Flags, mode: Mode) OPENS => names::openat(k, at, path, flags, mode);
    SYS_creat(path: Text, mode: Mode) Full => names::openat(k, CWD, path, O_CREAT | O_WRONLY | O_TRUNC, mode);
    SYS_mkdir(path: Text, mode: Mode) Full => names::mkdirat(k, CWD, path, mode);
    SYS_mkdirat(at: Fd, path: Text, mode: Mode) Full => names::mkdirat(k, at, path, mode);
    SYS_mknod(path: Text, mode: Mode) NO_DEVICES => names::mknodat(k, CWD, path, mode);
    SYS_mknodat(at: Fd, path: Text, mode: Mode) NO_DEVICES => names::mknodat(k, at, path, mode);
    SYS_symlink(target: Text, path: Text) Full => names::symlinkat(k, target, CWD, path);
    SYS_symlinkat(target: Text, at: Fd, path: Text) Full => names::symlinkat(k, target, at, path);
    SYS_link(old: Text, new: Text) Full => names::linkat(k, (CWD, old), (CWD, new), 0);
    SYS_linkat(old_at: Fd, old: Text, new_at: Fd, new: Text, flags: Flags) Full => names::linkat(k, (old_at, old), (new_at, new), flags);
    SYS_unlink(path: Text) Full => names::unlinkat(k, CWD, path, 0);
    SYS_rmdir(path: Text) Full => names::unlinkat(k, CWD, path, AT_REMOVEDIR);
    SYS_unlinkat(at: Fd, path: Text, flags: Flags) Full => names::unlinkat(k, at, path, flags);
    SYS_rename(old: Text, new: Text) Full => names::renameat(k, (CWD, old), (CWD, new), 0);
    SYS_renameat(old_at: Fd, old: Text, new_at: Fd, new: Text) Full => names::renameat(k, (old_at, old), (new_at, new), 0);
    SYS_renameat2(old_at: Fd, old: Text, new_at: Fd, new: Text, flags: Uint) Partial("Whiteouts are refused.") => names::renameat(k, (old_at, old), (new_at, new), flags);
    SYS_readlink(path: Text, into: Output, room: Int) Full => names::readlinkat(k, CWD, path, into, room);
    SYS_readlinkat(at: Fd, path: Text, into: Output, room: Int) Full => names::readlinkat(k, at, path, into, room);
    SYS_getdents64(fd: Fd, into: Ptr, room: Uint) Full => names::getdents(k, fd, into, room, true);
    SYS_getdents(fd: Fd, into: Ptr, room: Uint) Full => names::getdents(k, fd, into, room, false);
    SYS_getcwd(into: Output, room: Size) Full => names::getcwd(k, into, room);
    SYS_chdir(path: Text) Full => names::chdir(k, Subject::Path(CWD, path, 0));
    SYS_fchdir(fd: Fd) Full => names::chdir(k, Subject::Any(fd));
    SYS_chroot(path: Text) Full => names::chroot(k, path);
    SYS_umask(mask: Mode) Full => Ok(std::mem::replace(&mut k.process_mut().umask, mask & 0o777).into());

    SYS_stat(path: Text, into: Ptr) Full => attributes::stat(k, Subject::Path(CWD, path, 0), into);
    SYS_lstat(path: Text, into: Ptr) Full => attributes::stat(k, Subject::Path(CWD, path, NOFOLLOW), into);
    SYS_fstat(fd: Fd, into: Ptr) Full => attributes::stat(k, Subject::Any(fd), into);
    SYS_newfstatat(at: Fd, path: Text, into: Ptr, flags: Flags) Full => attributes::stat(k, Subject::Path(at, path, flags & !libc::AT_STATX_SYNC_TYPE), into);
    SYS_statx(at: Fd, path: Text, flags: Flags, _mask: Flags, into: Ptr) Partial("The basic fields, without the time of birth.")
        => attributes::statx(k, Subject::Path(at, path, flags & !libc::AT_STATX_SYNC_TYPE), into);
    SYS_statfs(path: Text, into: Ptr) Full => attributes::statfs(k, Subject::Path(CWD, path, 0), into);
    SYS_fstatfs(fd: Fd, into: Ptr) Full => attributes::statfs(k, Subject::Any(fd), into);
    SYS_access(path: Text, mode: Int) Full => attributes::access(k, CWD, path, mode, 0);
    SYS_faccessat(at: Fd, path: Text, mode: Int) Full => attributes::access(k, at, path, mode, 0);
    SYS_faccessat2(at: Fd, path: Text, mode: Int, flags: Flags) Full => attributes::access(k, at, path, mode, flags);
    SYS_truncate(path: Text, length: Long) Full => attributes::truncate(k, path, length);
    SYS_chmod(path: Text, mode: Mode) Full => attributes::chmod(k, Subject::Path(CWD, path, 0), mode);
    SYS_fchmod(fd: Fd, mode: Mode) Full => attributes::chmod(k, Subject::Open(fd), mode);
    SYS_fchmodat(at: Fd, path: Text, mode: Mode) Full => attributes::chmod(k, Subject::Path(at, path, 0), mode);
    SYS_fchmodat2(at: Fd, path: Text, mode: Mode, flags: Flags) Full => attributes::chmod(k, Subject::Path(at, path, flags), mode);
    SYS_chown(path: Text, user: Uint, group: Uint) Full => attributes::chown(k, Subject::Path(CWD, path, 0), user, group);
    SYS_lchown(path: Text, user: Uint, group: Uint) Full => attributes::chown(k, Subject::Path(CWD, path, NOFOLLOW), user, group);
    SYS_fchown(fd: Fd, user: Uint, group: Uint) Full => attributes::chown(k, Subject::Open(fd), user, group);
    SYS_fchownat(at: Fd, path: Text, user: Uint, group: Uint, flags: Flags) Full => attributes::chown(k, Subject::Path(at, path, flags), user, group);
    SYS_utime(path: Text, times: Ptr) Full => attributes::utime(k, path, times);
    SYS_utimes(path: Text, times: Ptr) Full => attributes::futimesat(k, CWD, path, times);
    SYS_futimesat(at: Fd, path: Text, times: Ptr) Full => attributes::futimesat(k, at, path, times);
    SYS_utimensat(at: Fd, path: Text, times: Ptr, flags: Flags) Full => attributes::utimensat(k, at, path, times, flags);
    SYS_getxattr(path: Text, name: Text, into: Ptr, room: Size) USER_ATTRIBUTES => attributes::getxattr(k, Subject::Path(CWD, path, 0), name, into, room);
    SYS_lgetxattr(path: Text, name: Text, into: Ptr, room: Size) USER_ATTRIBUTES
        => attributes::getxattr(k, Subject::Path(CWD, path, NOFOLLOW), name, into, room);
    SYS_fgetxattr(fd: Fd, name: Text, into: Ptr, room: Size) USER_ATTRIBUTES => attributes::getxattr(k, Subject::Open(fd), name, into, room);
    SYS_setxattr(path: Text, name: Text, value: Input, length: Size, flags: Flags) USER_ATTRIBUTES
        => attributes::setxattr(k, Subject::Path(CWD, path, 0), name, Some((value, length)), flags);
    SYS_lsetxattr(path: Text, name: Text, value: Input, length: Size, flags: Flags) USER_ATTRIBUTES
        => attributes::setxattr(k, Subject::Path(CWD, path, NOFOLLOW), name, Some((value, length)), flags);
    SYS_fsetxattr(fd: Fd, name: Text, value: Input, length: Size, flags: Flags) USER_ATTRIBUTES
        => attributes::setxattr(k, Subject::Open(fd), name, Some((value, length)), flags);
    SYS_removexattr(path: Text, name: Text) USER_ATTRIBUTES => attributes::setxattr(k, Subject::Path(CWD, path, 0), name, None, libc::XATTR_REPLACE);
    SYS_lremovexattr(path: Text, name: Text) USER_ATTRIBUTES
        => attributes::setxattr(k, Subject::Path(CWD, path, NOFOLLOW), name, None, libc::XATTR_REPLACE);
    SYS_fremovexattr(fd: Fd, name: Text) USER_ATTRIBUTES => attributes::setxattr(k, Subject::Open(fd), name, None, libc::XATTR_REPLACE);
    SYS_listxattr(path: Text, into: Ptr, room: Size) USER_ATTRIBUTES => attributes::listxattr(k, Subject::Path(CWD, path, 0), into, room);
    SYS_llistxattr(path: Text, into: Ptr, room: Size) USER_ATTRIBUTES => attributes::listxattr(k, Subject::Path(CWD, path, NOFOLLOW), into, room);
    SYS_flistxattr(fd: Fd, into: Ptr, room: Size) USER_ATTRIBUTES => attributes::listxattr(k, Subject::Open(fd), into, room);
};

const SENDS: Support = Partial("Urgent data is refused, and so is `MSG_MORE` for datagrams.");
const RECEIVES: Support = Partial("The queue of errors is always empty.");
const OPTIONS: Support = Partial(
    "Options that only tune timing or routing read back and do nothing else. `TCP_INFO` has only the state. Filters, zero-copy and multicast over IPv6 are refused.",
);

const SOCKETS: &[Syscall] = simulated! { k;
    SYS_socket(domain: Int, kind: Flags, protocol: Int)
        Partial("TCP, UDP and Unix sockets, and netlink to list interfaces. IPv6 has only the loopback address.")
        => sockets::socket(k, domain, kind, protocol);
    SYS_socketpair(domain: Int, kind: Flags, protocol: Int, into: Ptr) Full => sockets::socketpair(k, domain, kind, protocol, into);
    SYS_bind(fd: Fd, address: Input, length: Int) Partial("Any user may bind any port. `TIME_WAIT` does not hold the ephemeral port of a client.") => sockets::bind(k, fd, address, length);
    SYS_listen(fd: Fd, backlog: Int) Full => sockets::listen(k, fd, backlog);
    SYS_accept(fd: Fd, address: Ptr, length: Ptr) Full => sockets::accept(k, fd, address, length, 0);
    SYS_accept4(fd: Fd, address: Ptr, length: Ptr, flags: Flags) Full => sockets::accept(k, fd, address, length, flags);
    SYS_connect(fd: Fd, address: Input, length: Int) Full => sockets::connect(k, fd, address, length);
    SYS_shutdown(fd: Fd, how: Int) Full => sockets::shutdown(k, fd, how);
    SYS_getsockname(fd: Fd, address: Ptr, length: Ptr) Full => sockets::getsockname(k, fd, address, length);
    SYS_getpeername(fd: Fd, address: Ptr, length: Ptr) Full => sockets::getpeername(k, fd, address, length);
    SYS_getsockopt(fd: Fd, level: Int, name: Int, into: Ptr, length: Ptr) OPTIONS => sockets::getsockopt(k, fd, level, name, into, length);
    SYS_setsockopt(fd: Fd, level: Int, name: Int, value: Input, length: Int) OPTIONS => sockets::setsockopt(k, fd, level, name, value, length);
    SYS_sendto(fd: Fd, buffer: Input, count: Size, flags: Flags, address: Ptr, length: Int) SENDS
        => messages::sendto(k, fd, &one(buffer, count), flags, address, length);
    SYS_sendmsg(fd: Fd, header: Ptr, flags: Flags) SENDS => messages::sendmsg(k, fd, header, flags);
    SYS_sendmmsg(fd: Fd, headers: Ptr, count: Uint, flags: Flags) SENDS => messages::sendmmsg(k, fd, headers, count, flags);
    SYS_recvfrom(fd: Fd, buffer: Output, count: Size, flags: Flags, address: Ptr, length: Ptr) RECEIVES
        => messages::recvfrom(k, fd, &one(buffer, count), flags, address, length);
    SYS_recvmsg(fd: Fd, header: Ptr, flags: Flags) RECEIVES => messages::recvmsg(k, fd, header, flags);
    SYS_recvmmsg(fd: Fd, headers: Ptr, count: Uint, flags: Flags, timeout: Ptr) RECEIVES => messages::recvmmsg(k, fd, headers, count, flags, timeout);
};

const NO_SWAP: Support = Inert("Nothing is ever swapped out.");

const MEMORY: &[Syscall] = simulated! { k;
    SYS_mmap(at: Ptr, length: Size, prot: Flags, flags: Flags, fd: Fd, offset: Ptr)
        Partial("Addresses end at 80 TB. Between 36 and 62 TB, only a mapping of 1 TB or more gets the address that it hints at. There are no huge pages. `MAP_GROWSDOWN` does not grow.")
        => memory::mmap(k, at, length, prot, flags, fd, offset);
    SYS_munmap(at: Ptr, length: Size) Full => memory::munmap(k, at, length);
    SYS_mprotect(at: Ptr, length: Size, prot: Flags) Full => memory::mprotect(k, at, length, prot);
    SYS_mremap(at: Ptr, old: Size, new: Size, flags: Flags, to: Ptr)
        Partial("Moving or growing anonymous memory that another process shares is refused, and so is `MREMAP_DONTUNMAP`.")
        => memory::mremap(k, at, old, new, flags, to);
    SYS_madvise(at: Ptr, length: Size, advice: Int) Full => memory::madvise(k, at, length, advice);
    SYS_msync(at: Ptr, length: Size, flags: Flags) Full => memory::msync(k, at, length, flags);
    SYS_brk(end: Ptr) Partial("After `fork`, the heap grows for one of the two processes. Allocators then turn to `mmap`.") => memory::brk(k, end);
    SYS_mincore(at: Ptr, length: Size, into: Ptr) Partial("Every page is said to be resident.") => memory::mincore(k, at, length, into);
    SYS_mlock(at: Ptr, length: Size) NO_SWAP => memory::mlock(k, at, length);
    SYS_mlock2(at: Ptr, length: Size) NO_SWAP => memory::mlock(k, at, length);
    SYS_munlock(at: Ptr, length: Size) NO_SWAP => memory::mlock(k, at, length);
    SYS_mlockall(flags: Flags) NO_SWAP => done(crate::abi::require(flags & 3 != 0 && flags & !7 == 0, rustix::io::Errno::INVAL));
    SYS_munlockall() NO_SWAP => Ok(0);
    SYS_membarrier(command: Int) Inert("One thread runs at a time.") => Ok(if command == 0 { 0x7f } else { 0 });
    SYS_futex(word: Ptr, operation: Flags, value: Uint, fourth: Ptr, other_word: Ptr, third_value: Uint)
        Partial("Requeueing to a lock with priority inheritance is refused.")
        => k.futex(&Futex { word, operation, value, fourth, other_word, third_value });
    SYS_set_robust_list(list: Ptr) Full => { k.thread_mut().robust_list = list; Ok(0) };
    SYS_get_robust_list(tid: Int, list: Ptr, length: Ptr) Full => process::get_robust_list(k, tid, list, length);

    SYS_shmget(key: Flags, size: Size, flags: Flags) Full => ipc::shmget(k, key, size, flags);
    SYS_shmat(id: Int, at: Ptr, flags: Flags) Full => ipc::shmat(k, id, at, flags);
    SYS_shmdt(at: Ptr) Full => ipc::shmdt(k, at);
    SYS_shmctl(id: Int, command: Int, buffer: Ptr) NO_LISTS => ipc::control(k, crate::kernel::ipc::Kind::Memory, id, command, buffer);
    SYS_semget(key: Flags, count: Int, flags: Flags) Full => ipc::semget(k, key, count, flags);
    SYS_semop(id: Int, operations: Ptr, count: Uint) Full => ipc::semop(k, id, operations, count, 0);
    SYS_semtimedop(id: Int, operations: Ptr, count: Uint, timeout: Ptr) Full => ipc::semop(k, id, operations, count, timeout);
    SYS_semctl(id: Int, number: Int, command: Int, argument: Ptr) NO_LISTS => ipc::semctl(k, id, number, command, argument);
    SYS_msgget(key: Flags, flags: Flags) Full => ipc::msgget(k, key, flags);
    SYS_msgsnd(id: Int, message: Ptr, length: Size, flags: Flags) Full => ipc::msgsnd(k, id, message, length, flags);
    SYS_msgrcv(id: Int, into: Ptr, room: Size, kind: Long, flags: Flags) Full => ipc::msgrcv(k, id, into, room, kind, flags);
    SYS_msgctl(id: Int, command: Int, buffer: Ptr) NO_LISTS => ipc::control(k, crate::kernel::ipc::Kind::Queue, id, command, buffer);
};

const NO_LISTS: Support = Partial("The commands by which `ipcs` lists objects are refused.");
const CLONES: Support = Partial(
    "Namespaces are refused, and so are processes that share their handlers or their working directory.",
);
const LIMITS: Support = Partial(
    "Open files, file size, processes, stack, address space, data and CPU time are enforced. No core is dumped.",
);
const READS_BACK: Support =
    Inert("It reads back. The seed picks the next thread, and Linux could pick the same.");
const CPU_TIME: Support = Partial("CPU time is that for which a busy thread was paused. Counters are 0.");
const WHOLE_PROCESS: Support =
    Partial("It changes all threads of the process, as the C library's function does.");

const PROCESSES: &[Syscall] = simulated! { k;
    SYS_fork() Full => process::clone(k, libc::SIGCHLD as u64, 0, 0, 0, 0);
    SYS_vfork() Full => process::clone(k, (libc::CLONE_VM | libc::CLONE_VFORK | libc::SIGCHLD) as u64, 0, 0, 0, 0);
    SYS_clone(flags: Ptr, stack: Ptr, parent_tid: Ptr, child_tid: Ptr, tls: Ptr) CLONES => process::clone(k, flags, stack, parent_tid, child_tid, tls);
    SYS_clone3(args: Ptr, size: Size) CLONES => process::clone3(k, args, size);
    SYS_execve(path: Text, args: Words, environment: Ptr) Full => process::execveat(k, CWD, path, args, environment, 0);
    SYS_execveat(at: Fd, path: Text, args: Words, environment: Ptr, flags: Flags) Full => process::execveat(k, at, path, args, environment, flags);
    SYS_exit(code: Int) Full => process::exit(k, code);
    SYS_exit_group(code: Int) Full => process::exit_group(k, code);
    SYS_wait4(pid: Int, status: Ptr, options: Flags, usage: Ptr) Full => process::wait4(k, pid, status, options, usage);
    SYS_waitid(kind: Uint, id: Int, info: Ptr, options: Flags, usage: Ptr) Full => process::waitid(k, kind, id, info, options, usage);
    SYS_pidfd_open(pid: Int, flags: Flags) Full => process::pidfd_open(k, pid, flags);
    SYS_getpid() Full => Ok(k.current.pid as u64);
    SYS_gettid() Full => Ok(k.current.tid as u64);
    SYS_getppid() Full => Ok(k.process().parent as u64);
    SYS_getpgrp() Full => Ok(k.process().group as u64);
    SYS_getpgid(pid: Int) Full => Ok(k.find_process(pid)?.1.group as u64);
    SYS_getsid(pid: Int) Full => Ok(k.find_process(pid)?.1.session as u64);
    SYS_setpgid(pid: Int, group: Int) Full => process::setpgid(k, pid, group);
    SYS_setsid() Full => process::setsid(k);
    SYS_set_tid_address(at: Ptr) Full => { k.thread_mut().clear_child_tid = at; Ok(k.current.tid as u64) };
    SYS_arch_prctl(code: Flags, address: Ptr) Partial("Only the thread pointer.") => process::arch_prctl(k, code, address);
    SYS_getrusage(who: Int, into: Ptr) CPU_TIME => process::getrusage(k, who, into);
    SYS_times(into: Ptr) CPU_TIME => process::times(k, into);

    SYS_getuid() Full => Ok(k.credentials().user.real.into());
    SYS_geteuid() Full => Ok(k.credentials().user.effective.into());
    SYS_getgid() Full => Ok(k.credentials().group.real.into());
    SYS_getegid() Full => Ok(k.credentials().group.effective.into());
    SYS_getresuid(real: Ptr, effective: Ptr, saved: Ptr) Full => settings::get_ids(k, k.credentials().user, [real, effective, saved]);
    SYS_getresgid(real: Ptr, effective: Ptr, saved: Ptr) Full => settings::get_ids(k, k.credentials().group, [real, effective, saved]);
    SYS_setuid(id: Uint) WHOLE_PROCESS => settings::change_ids(k, |own, is_root| own.user.set(id, is_root));
    SYS_setgid(id: Uint) WHOLE_PROCESS => settings::change_ids(k, |own, is_root| own.group.set(id, is_root));
    SYS_setreuid(real: Uint, effective: Uint) WHOLE_PROCESS => settings::change_ids(k, |own, is_root| own.user.set_two(real, effective, is_root));
    SYS_setregid(real: Uint, effective: Uint) WHOLE_PROCESS => settings::change_ids(k, |own, is_root| own.group.set_two(real, effective, is_root));
    SYS_setresuid(real: Uint, effective: Uint, saved: Uint) WHOLE_PROCESS
        => settings::change_ids(k, |own, is_root| own.user.set_all([real, effective, saved], is_root));
    SYS_setresgid(real: Uint, effective: Uint, saved: Uint) WHOLE_PROCESS
        => settings::change_ids(k, |own, is_root| own.group.set_all([real, effective, saved], is_root));
    SYS_setfsuid(id: Uint) FILE_SYSTEM_IDS => settings::set_file_system_id(k, k.credentials().user, id);
    SYS_setfsgid(id: Uint) FILE_SYSTEM_IDS => settings::set_file_system_id(k, k.credentials().group, id);
    SYS_getgroups(room: Int, into: Ptr) Full => settings::getgroups(k, room, into);
    SYS_setgroups(count: Int, groups: Ptr) WHOLE_PROCESS => settings::setgroups(k, count, groups);
    SYS_capget(header: Ptr, into: Ptr) CAPABILITIES => super::capabilities::capget(k, header, into);
    SYS_capset(header: Ptr, sets: Ptr) CAPABILITIES => super::capabilities::capset(k, header, sets);
    SYS_getrlimit(resource: Uint, old: Ptr) LIMITS => settings::prlimit(k, 0, resource, 0, old);
    SYS_setrlimit(resource: Uint, new: Ptr) LIMITS => settings::prlimit(k, 0, resource, new, 0);
    SYS_prlimit64(pid: Int, resource: Uint, new: Ptr, old: Ptr) LIMITS => settings::prlimit(k, pid, resource, new, old);
    SYS_prctl(option: Int, argument: Ptr, second: Ptr)
        Partial("Names, the parent's death, subreapers, capabilities and `no_new_privs` work. Options for dumps, debuggers, huge pages and timer slack read back. The rest is refused.")
        => settings::prctl(k, option, argument, second);
    SYS_personality(persona: Uint) Inert("It reads back. Addresses are never random.") => settings::personality(k, persona);
    SYS_sched_yield() Full => { k.yield_now(); Ok(0) };
    SYS_getpriority(which: Uint, who: Int) READS_BACK => settings::getpriority(k, which, who);
    SYS_setpriority(which: Uint, who: Int, nice: Int) READS_BACK => settings::setpriority(k, which, who, nice);
    SYS_ioprio_get() READS_BACK => settings::io_priority(k, None);
    SYS_ioprio_set(_which: Int, _who: Int, priority: Uint) READS_BACK => settings::io_priority(k, Some(priority));
    SYS_sched_getaffinity(tid: Int, room: Uint, into: Ptr) READS_BACK => settings::sched_getaffinity(k, tid, room, into);
    SYS_sched_setaffinity(tid: Int, length: Uint, mask: Ptr) READS_BACK => settings::sched_setaffinity(k, tid, length, mask);
    SYS_sched_getscheduler(tid: Int) READS_BACK => settings::sched_getscheduler(k, tid);
    SYS_sched_setscheduler(tid: Int, policy: Int, parameters: Ptr) READS_BACK => settings::sched_setscheduler(k, tid, Some(policy), parameters);
    SYS_sched_getparam(tid: Int, into: Ptr) READS_BACK => settings::sched_getscheduler(k, tid).and_then(|_| done(k.write(into, &0_i32)));
    SYS_sched_setparam(tid: Int, parameters: Ptr) READS_BACK => settings::sched_setscheduler(k, tid, None, parameters);
    SYS_sched_get_priority_min(policy: Int) Full => settings::priority_bound(policy, 1);
    SYS_sched_get_priority_max(policy: Int) Full => settings::priority_bound(policy, 99);
    SYS_sched_rr_get_interval(tid: Int, into: Ptr) Full => settings::sched_getscheduler(k, tid).and_then(|_| done(k.write(into, &[0, 4_000_000_u64])));
    SYS_getcpu(processor: Ptr, node: Ptr) Full => settings::getcpu(k, processor, node);
    SYS_uname(into: Ptr) Full => settings::uname(k, into);
    SYS_sethostname(name: Input, length: Size) Full => settings::sethostname(k, name, length);
    SYS_sysinfo(into: Ptr) Full => settings::sysinfo(k, into);
    SYS_getrandom(into: Ptr, count: Size, flags: Flags) Full => settings::getrandom(k, into, count, flags);
};

const FILE_SYSTEM_IDS: Support = Partial("Another ID than the effective one is refused.");
const CAPABILITIES: Support = Partial("All threads of a process have the same capabilities.");

const SIGNALS_AND_TIME: &[Syscall] = simulated! { k;
    SYS_rt_sigaction(signal: Int, new: Ptr, old: Ptr) Partial("A handler finds no vector registers in its context.") => signals::sigaction(k, signal, new, old);
    SYS_rt_sigprocmask(how: Int, new: Ptr, old: Ptr) Full => signals::sigprocmask(k, how, new, old);
    SYS_rt_sigpending(into: Ptr) Full => done(k.write(into, &(k.pending_signals() & k.thread().mask)));
    SYS_rt_sigreturn() Full => signals::sigreturn(k);
    SYS_rt_sigsuspend(mask: Ptr) Full => signals::suspend(k, mask);
    SYS_pause() Full => signals::suspend(k, 0);
    SYS_rt_sigtimedwait(set: Ptr, info: Ptr, timeout: Ptr) Full => signals::sigtimedwait(k, set, info, timeout);
    SYS_sigaltstack(new: Ptr, old: Ptr) Full => signals::sigaltstack(k, new, old);
    SYS_signalfd(fd: Fd, set: Ptr) Full => signals::signalfd(k, fd, set, 0);
    SYS_signalfd4(fd: Fd, set: Ptr, _size: Size, flags: Flags) Full => signals::signalfd(k, fd, set, flags);
    SYS_kill(pid: Int, signal: Int) Full => signals::kill(k, pid, signal);
    SYS_tkill(tid: Int, signal: Int) Full => signals::tgkill(k, None, tid, signal, 0);
    SYS_tgkill(pid: Int, tid: Int, signal: Int) Full => signals::tgkill(k, Some(pid), tid, signal, 0);
    SYS_rt_sigqueueinfo(pid: Int, signal: Int, info: Ptr) Full => signals::queue(k, pid, signal, info);
    SYS_rt_tgsigqueueinfo(pid: Int, tid: Int, signal: Int, info: Ptr) Full => signals::tgkill(k, Some(pid), tid, signal, info);
    SYS_pidfd_send_signal(fd: Fd, signal: Int, info: Ptr, flags: Flags) Full => signals::pidfd_send_signal(k, fd, signal, info, flags);

    SYS_clock_gettime(clock: Int, into: Ptr) Full => time::clock_gettime(k, clock, into);
    SYS_clock_getres(clock: Int, into: Ptr) Full => k.clock_id(clock).map_err(Into::into).and_then(|_| done(k.write_optional(into, &[0, 1_u64])));
    SYS_clock_settime(clock: Int, time: Ptr) Full => time::clock_settime(k, clock, time);
    SYS_gettimeofday(into: Ptr, zone: Ptr) Full => time::gettimeofday(k, into, zone);
    SYS_settimeofday(time: Ptr) Full => time::settimeofday(k, time);
    SYS_time(into: Ptr) Full => time::time(k, into);
    SYS_adjtimex(state: Ptr) ONLY_READS => time::adjtimex(k, state);
    SYS_clock_adjtime(_clock: Int, state: Ptr) ONLY_READS => time::adjtimex(k, state);
    SYS_nanosleep(span: Ptr, left: Ptr) Full => time::clock_nanosleep(k, libc::CLOCK_MONOTONIC, 0, span, left);
    SYS_clock_nanosleep(clock: Int, flags: Flags, time: Ptr, left: Ptr) Partial("Sleeping by CPU time is refused.")
        => time::clock_nanosleep(k, clock, flags, time, left);
    SYS_alarm(seconds: Uint) Full => time::alarm(k, seconds);
    SYS_getitimer(which: Uint, into: Ptr) Full => time::getitimer(k, which, into);
    SYS_setitimer(which: Uint, new: Ptr, old: Ptr) Full => time::setitimer(k, which, new, old);
    SYS_timer_create(clock: Int, event: Ptr, into: Ptr) Full => time::timer_create(k, clock, event, into);
    SYS_timer_settime(timer: Int, flags: Flags, new: Ptr, old: Ptr) Full => time::set_timer(k, time::posix_timer(k, timer)?, flags & 1, new, old);
    SYS_timer_gettime(timer: Int, into: Ptr) Full => time::get_timer(k, time::posix_timer(k, timer)?, into);
    SYS_timer_getoverrun(timer: Int) Full => Ok(k.timers.overruns(time::posix_timer(k, timer)?));
    SYS_timer_delete(timer: Int) Full => time::timer_delete(k, timer);
    SYS_timerfd_create(clock: Int, flags: Flags) Full => time::timerfd_create(k, clock, flags);
    SYS_timerfd_settime(fd: Fd, flags: Flags, new: Ptr, old: Ptr) Full => time::set_timer(k, time::file_timer(k, fd)?, flags, new, old);
    SYS_timerfd_gettime(fd: Fd, into: Ptr) Full => time::get_timer(k, time::file_timer(k, fd)?, into);
};

const ONLY_READS: Support = Partial("It says that the clock is synchronised. Adjusting it is refused.");

const PRIVILEGED: &[Syscall] = not_simulated! { Privileged;
    SYS_acct SYS_bpf SYS_delete_module SYS_fanotify_init SYS_fanotify_mark SYS_finit_module SYS_fsconfig SYS_fsmount SYS_fsopen
    SYS_fspick SYS_init_module SYS_ioperm SYS_iopl SYS_kexec_file_load SYS_kexec_load SYS_mount SYS_mount_setattr SYS_move_mount
    SYS_open_by_handle_at SYS_open_tree SYS_pivot_root SYS_quotactl SYS_quotactl_fd SYS_reboot SYS_setdomainname SYS_setns
    SYS_swapoff SYS_swapon SYS_syslog SYS_umount2 SYS_vhangup
};

const ABSENT: &[Syscall] = not_simulated! { Absent;
    SYS_get_mempolicy SYS_mseal SYS_pkey_alloc SYS_rseq SYS_sched_getattr
};

const OPTIONAL: &[Syscall] = not_simulated! { Optional;
    SYS_io_setup SYS_io_uring_setup SYS_mbind SYS_name_to_handle_at SYS_openat2 SYS_perf_event_open SYS_set_mempolicy SYS_userfaultfd
};

const REFUSED: &[Syscall] = not_simulated! { Refused;
    SYS_add_key SYS_futex_waitv SYS_io_cancel SYS_io_destroy SYS_io_getevents SYS_io_submit SYS_io_uring_enter SYS_io_uring_register
    SYS_kcmp SYS_keyctl SYS_landlock_add_rule SYS_landlock_create_ruleset SYS_landlock_restrict_self SYS_memfd_secret
    SYS_migrate_pages SYS_modify_ldt SYS_move_pages SYS_mq_getsetattr SYS_mq_notify SYS_mq_open SYS_mq_timedreceive SYS_mq_timedsend
    SYS_mq_unlink SYS_pidfd_getfd SYS_pkey_free SYS_pkey_mprotect SYS_process_madvise SYS_process_mrelease SYS_process_vm_readv
    SYS_process_vm_writev SYS_ptrace SYS_remap_file_pages SYS_request_key SYS_restart_syscall SYS_sched_setattr SYS_seccomp
    SYS_set_mempolicy_home_node SYS_sysfs SYS_tee SYS_unshare SYS_ustat SYS_vmsplice
};
