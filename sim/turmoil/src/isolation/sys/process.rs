//! Starts, forks and ends processes.

use std::ffi::{c_int, c_ulong};
use std::fs::File;
use std::io;
use std::os::fd::FromRawFd;
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitStatus;

use crate::watch::Progress;

/// Runs `spawn`, whose new processes get the same addresses every time. The second result says whether the system allowed that.
pub(crate) fn without_address_randomisation<T>(spawn: impl FnOnce() -> T) -> (T, io::Result<()>) {
    const QUERY: c_ulong = 0xffff_ffff;

    // SAFETY: it takes no pointer. A personality belongs to one thread, and this flag has no effect before `exec`.
    let personality = |value| {
        c_ulong::try_from(unsafe { libc::personality(value) }).map_err(|_| io::Error::last_os_error())
    };
    let flag = c_ulong::from(libc::ADDR_NO_RANDOMIZE.cast_unsigned());

    let previous = personality(QUERY).and_then(|current| personality(current | flag));
    let spawned = spawn();
    (spawned, previous.and_then(personality).map(drop))
}

/// A file in memory, to which every write appends.
pub(crate) fn memory_file() -> io::Result<File> {
    // SAFETY: the name is a C string, and nothing else owns the new file descriptor.
    unsafe {
        let descriptor = libc::memfd_create(c"firedrill".as_ptr(), libc::MFD_CLOEXEC);
        if descriptor < 0 {
            return Err(io::Error::last_os_error());
        }

        libc::fcntl(descriptor, libc::F_SETFL, libc::O_APPEND);
        Ok(File::from_raw_fd(descriptor))
    }
}

/// A `Progress` that this process shares with those that it forks.
pub(crate) fn shared_progress() -> &'static Progress {
    let protection = libc::PROT_READ | libc::PROT_WRITE;
    let flags = libc::MAP_SHARED | libc::MAP_ANONYMOUS;

    // SAFETY: the mapping is new, aligned to a page and never unmapped. Zeroed atomics are valid.
    unsafe {
        let page = libc::mmap(std::ptr::null_mut(), size_of::<Progress>(), protection, flags, -1, 0);
        assert!(page != libc::MAP_FAILED, "a page cannot be mapped: {}", io::Error::last_os_error());
        &*page.cast()
    }
}

/// A forked process that has not been waited for.
pub(crate) struct Child(libc::pid_t);

/// Runs `code` in a copy of this process, which dies with it.
pub(crate) fn fork(code: impl FnOnce()) -> io::Result<Child> {
    // SAFETY: a fork server has one active thread. That of the test harness waits for it, and holds no lock.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            // SAFETY: it takes no pointer.
            unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) };
            // A panic must not unwind into the test.
            exit(catch_unwind(AssertUnwindSafe(code)).is_err().into())
        }
        child => Ok(Child(child)),
    }
}

impl Child {
    pub(crate) const fn id(&self) -> u32 {
        self.0.cast_unsigned()
    }

    /// Kills it, unless it is exiting already, and waits for it.
    pub(crate) fn end(self) -> io::Result<ExitStatus> {
        let mut status = 0;

        // SAFETY: the id is that of our child until it has been waited for.
        let waited = unsafe {
            libc::kill(self.0, libc::SIGKILL);
            libc::waitpid(self.0, &raw mut status, 0)
        };
        if waited < 0 { Err(io::Error::last_os_error()) } else { Ok(ExitStatus::from_raw(status)) }
    }
}

/// Ends the process without the exit handlers that it has inherited.
pub(crate) fn exit(code: c_int) -> ! {
    // SAFETY: it has no preconditions.
    unsafe { libc::_exit(code) }
}
