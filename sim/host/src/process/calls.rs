//! Which system call does what.

use rustix::io::Errno;

use super::machine::{FREE_MEMORY, MEMORY};
use super::threads::{FIRST, NewThread, Tid};
use super::{Answer, End, Pending, Process};
use crate::program::USER;

impl Process {
    /// Carries out a system call of a thread.
    pub(super) fn call(&mut self, tid: Tid, call: &Pending) -> Answer {
        let arg = |ix| call.arg(ix);
        let int = |ix| call.int(ix);
        match call.call.number {
            libc::SYS_read => self.read(int(0), &[(arg(1), arg(2))], None),
            libc::SYS_write => self.write(int(0), &[(arg(1), arg(2))], None),
            libc::SYS_pread64 => self.read(int(0), &[(arg(1), arg(2))], Some(arg(3))),
            libc::SYS_pwrite64 => self.write(int(0), &[(arg(1), arg(2))], Some(arg(3))),
            libc::SYS_readv => self.read(int(0), &self.pieces(arg(1), arg(2))?, None),
            libc::SYS_writev => self.write(int(0), &self.pieces(arg(1), arg(2))?, None),
            libc::SYS_preadv => self.read(int(0), &self.pieces(arg(1), arg(2))?, Some(arg(3))),
            libc::SYS_pwritev => self.write(int(0), &self.pieces(arg(1), arg(2))?, Some(arg(3))),
            libc::SYS_open => self.open(libc::AT_FDCWD, arg(0), int(1), call.word(2)),
            libc::SYS_creat => self.open(
                libc::AT_FDCWD,
                arg(0),
                libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC,
                call.word(1),
            ),
            libc::SYS_openat => self.open(int(0), arg(1), int(2), call.word(3)),
            libc::SYS_close => self.close(call),
            libc::SYS_lseek => self.seek(call),
            libc::SYS_stat => self.stat(libc::AT_FDCWD, arg(0), arg(1), 0),
            libc::SYS_lstat => self.stat(libc::AT_FDCWD, arg(0), arg(1), libc::AT_SYMLINK_NOFOLLOW),
            libc::SYS_fstat => self.fstat(int(0), arg(1)),
            libc::SYS_newfstatat => self.stat(int(0), arg(1), arg(2), int(3)),
            libc::SYS_access => self.access(libc::AT_FDCWD, arg(0), call.word(1)),
            libc::SYS_faccessat | libc::SYS_faccessat2 => self.access(int(0), arg(1), call.word(2)),
            libc::SYS_readlink => self.read_link(libc::AT_FDCWD, arg(0), arg(1), arg(2)),
            libc::SYS_readlinkat => self.read_link(int(0), arg(1), arg(2), arg(3)),
            libc::SYS_getcwd => self.current_folder(call),
            libc::SYS_chdir => self.change_folder(call),
            libc::SYS_fchdir => self.enter_folder(int(0)),
            libc::SYS_statfs | libc::SYS_fstatfs => self.disk_size(arg(1)),
            libc::SYS_mkdir => self.make_folder(libc::AT_FDCWD, arg(0), call.word(1)),
            libc::SYS_mkdirat => self.make_folder(int(0), arg(1), call.word(2)),
            libc::SYS_symlink => self.make_link(arg(0), libc::AT_FDCWD, arg(1)),
            libc::SYS_symlinkat => self.make_link(arg(0), int(1), arg(2)),
            libc::SYS_unlink => self.remove(libc::AT_FDCWD, arg(0), 0),
            libc::SYS_rmdir => self.remove(libc::AT_FDCWD, arg(0), libc::AT_REMOVEDIR),
            libc::SYS_unlinkat => self.remove(int(0), arg(1), int(2)),
            libc::SYS_rename => self.rename((libc::AT_FDCWD, arg(0)), (libc::AT_FDCWD, arg(1)), 0),
            libc::SYS_renameat => self.rename((int(0), arg(1)), (int(2), arg(3)), 0),
            libc::SYS_renameat2 => self.rename((int(0), arg(1)), (int(2), arg(3)), call.word(4)),
            libc::SYS_getdents64 => self.folder_entries(call),
            libc::SYS_truncate => self.truncate(call),
            libc::SYS_ftruncate => self.set_length(int(0), |_| arg(1)),
            libc::SYS_fallocate => match int(1) {
                0 => self.set_length(int(0), |length| length.max(arg(2) + arg(3))),
                libc::FALLOC_FL_KEEP_SIZE => Ok(0),
                _ => Err(Errno::OPNOTSUPP.into()),
            },
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_sync_file_range => self.sync(call),
            libc::SYS_sync | libc::SYS_syncfs => self.sync_all(),
            libc::SYS_flock => self.flock(call),
            libc::SYS_chmod => self.change_mode(libc::AT_FDCWD, arg(0), call.word(1)),
            libc::SYS_fchmodat => self.change_mode(int(0), arg(1), call.word(2)),
            libc::SYS_fchmod => self.change_mode_of(int(0), call.word(1)),
            libc::SYS_umask => self.set_mask(call.word(0)),
            libc::SYS_utimensat => self.set_time(int(0), arg(1), arg(2), int(3)),
            libc::SYS_dup => self.dup(int(0), 0, false),
            libc::SYS_dup2 => self.dup_to(call, 0),
            libc::SYS_dup3 => self.dup_to(call, int(2)),
            libc::SYS_fcntl => self.fcntl(call),
            libc::SYS_ioctl => self.ioctl(call),
            libc::SYS_pipe => self.pipe(arg(0), 0),
            libc::SYS_pipe2 => self.pipe(arg(0), int(1)),
            libc::SYS_eventfd => self.eventfd(arg(0), 0),
            libc::SYS_eventfd2 => self.eventfd(arg(0), int(1)),
            libc::SYS_timerfd_create => self.timerfd_create(int(1)),
            libc::SYS_timerfd_settime => self.timerfd_settime(call),
            libc::SYS_epoll_create => self.epoll_create(0),
            libc::SYS_epoll_create1 => self.epoll_create(int(0)),
            libc::SYS_epoll_ctl => self.epoll_ctl(call),
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => {
                self.epoll_wait(call, self.after_ms(call, int(3)))
            }
            libc::SYS_epoll_pwait2 => self.epoll_wait(call, self.after_time(call, arg(3))?),
            libc::SYS_poll => self.poll(call, self.after_ms(call, int(2))),
            libc::SYS_ppoll => self.poll(call, self.after_time(call, arg(2))?),
            libc::SYS_select => self.select(call, self.after_timeval(call, arg(4))?),
            libc::SYS_pselect6 => self.select(call, self.after_time(call, arg(4))?),

            libc::SYS_socket => self.socket(call),
            libc::SYS_socketpair => self.socket_pair(call),
            libc::SYS_bind => self.bind(call),
            libc::SYS_listen => self.listen(call),
            libc::SYS_accept => self.accept(call, 0),
            libc::SYS_accept4 => self.accept(call, int(3)),
            libc::SYS_connect => self.connect(call),
            libc::SYS_shutdown => self.shutdown(call),
            libc::SYS_recvfrom => self.recvfrom(call),
            libc::SYS_sendto => self.sendto(call),
            libc::SYS_recvmsg => self.recvmsg(call, arg(1), int(2)),
            libc::SYS_sendmsg => self.sendmsg(call, arg(1), int(2)),
            libc::SYS_recvmmsg => self.several(call, false),
            libc::SYS_sendmmsg => self.several(call, true),
            libc::SYS_getsockname => self.socket_name(call, false),
            libc::SYS_getpeername => self.socket_name(call, true),
            libc::SYS_getsockopt => self.getsockopt(call),
            libc::SYS_setsockopt => self.setsockopt(call),

            libc::SYS_mmap => self.mmap(call),
            libc::SYS_msync => self.msync(call),
            libc::SYS_munmap => self.munmap(call),
            libc::SYS_mprotect => self.mprotect(call),
            libc::SYS_mremap => self.mremap(call),
            libc::SYS_madvise => self.madvise(call),
            libc::SYS_brk => Ok(self.space.set_heap_end(arg(0))),

            libc::SYS_clock_gettime => self.clock_gettime(call),
            libc::SYS_clock_getres => self.clock_getres(call),
            libc::SYS_gettimeofday => self.gettimeofday(call),
            libc::SYS_time => self.time(call),
            libc::SYS_nanosleep => self.nanosleep(call),
            libc::SYS_clock_nanosleep => self.clock_nanosleep(call),

            libc::SYS_futex => self.futex(call),
            libc::SYS_clone => {
                let start = NewThread {
                    flags: arg(0),
                    stack: arg(1),
                    parent_tid: arg(2),
                    child_tid: arg(3),
                    thread_pointer: arg(4),
                };
                self.clone_thread(tid, &start)
            }
            libc::SYS_clone3 => self.clone3(tid, call),
            libc::SYS_fork | libc::SYS_vfork => self.refuse_process(tid, &NewThread::default()),
            libc::SYS_execve => self.refuse_program(arg(0), arg(1)),
            libc::SYS_execveat => self.refuse_program(arg(1), arg(2)),
            libc::SYS_set_tid_address => self.set_tid_address(tid, call),
            libc::SYS_exit => self.exit_thread(tid, int(0)),
            libc::SYS_exit_group => {
                self.end(End::Exit(int(0)));
                Err(super::Refusal::Gone)
            }
            libc::SYS_gettid => Ok(tid.into()),
            libc::SYS_getpid
            | libc::SYS_getpgrp
            | libc::SYS_setsid
            | libc::SYS_getsid
            | libc::SYS_getpgid => Ok(FIRST.into()),
            libc::SYS_getppid => Ok(1),
            // That is 20 less than the answer.
            libc::SYS_getpriority => Ok(20),
            libc::SYS_getuid | libc::SYS_geteuid | libc::SYS_getgid | libc::SYS_getegid => Ok(USER),
            libc::SYS_arch_prctl => self.arch_prctl(tid, call),
            libc::SYS_sched_yield => self.give_way(call),
            libc::SYS_sched_getaffinity => self.affinity(call),
            libc::SYS_getrandom => self.getrandom(call),
            libc::SYS_getcpu => self.processor(call),
            libc::SYS_uname => self.uname(call),
            libc::SYS_sysinfo => self.sysinfo(call),
            libc::SYS_prlimit64 => self.limits(call.word(1), arg(3)),
            libc::SYS_getrlimit => self.limits(call.word(0), arg(1)),
            libc::SYS_getrusage | libc::SYS_times => self.no_usage(call),

            libc::SYS_rt_sigaction => self.sigaction(call),
            libc::SYS_rt_sigprocmask => self.sigprocmask(tid, call),
            libc::SYS_rt_sigreturn => self.sigreturn(tid),
            libc::SYS_rt_sigtimedwait => self.wait_for_signal(tid, call),
            libc::SYS_rt_sigsuspend => self.suspend(tid, call),
            libc::SYS_pause => Err(super::Refusal::Wait(super::On::Time, None)),
            libc::SYS_sigaltstack => self.signal_stack(tid, call),
            libc::SYS_signalfd => self.signalfd(call, 0),
            libc::SYS_signalfd4 => self.signalfd(call, int(3)),
            libc::SYS_alarm => self.alarm(call),
            libc::SYS_getitimer => self.timer(int(0), arg(1)),
            libc::SYS_setitimer => self.set_timer(call),
            libc::SYS_kill => self.raise(None, int(1)),
            libc::SYS_tkill => self.raise(Some(call.word(0)), int(1)),
            libc::SYS_tgkill => self.raise(Some(call.word(1)), int(2)),

            // What changes nothing that a program could see here.
            libc::SYS_set_robust_list
            | libc::SYS_prctl
            | libc::SYS_setrlimit
            | libc::SYS_sched_setaffinity
            | libc::SYS_sched_setscheduler
            | libc::SYS_setpriority
            | libc::SYS_fadvise64
            | libc::SYS_mlock
            | libc::SYS_munlock
            | libc::SYS_mlockall
            | libc::SYS_chown
            | libc::SYS_fchown
            | libc::SYS_fchownat
            | libc::SYS_setpgid
            | libc::SYS_membarrier => Ok(0),
            libc::SYS_getxattr
            | libc::SYS_lgetxattr
            | libc::SYS_fgetxattr
            | libc::SYS_listxattr
            | libc::SYS_llistxattr => Err(Errno::NOTSUP.into()),
            // Every program does without these: the C library, or its runtime, knows another way.
            libc::SYS_rseq
            | libc::SYS_capget
            | libc::SYS_pkey_alloc
            | libc::SYS_statx
            | libc::SYS_openat2
            | libc::SYS_copy_file_range => Err(Errno::NOSYS.into()),
            // Most programs only probe for it, but some cannot do without.
            libc::SYS_io_uring_setup => {
                self.note_refusal("calls io_uring_setup, which is not simulated".to_owned());
                Err(Errno::NOSYS.into())
            }
            number => self.refuse_call(number),
        }
    }

    fn arch_prctl(&mut self, tid: Tid, call: &Pending) -> Answer {
        const SET_FS: i32 = 0x1002;
        if call.int(0) != SET_FS {
            return Err(Errno::INVAL.into());
        }
        if let Some(thread) = self.threads.get_mut(&tid) {
            thread.context.set_thread_pointer(call.arg(1));
        }
        Ok(0)
    }

    fn getrandom(&mut self, call: &Pending) -> Answer {
        let Self { space, rng, .. } = self;
        let bytes = space.bytes_mut(call.arg(0), call.arg(1))?;
        bytes.chunks_mut(8).for_each(|chunk| chunk.copy_from_slice(&rng.u64().to_le_bytes()[..chunk.len()]));
        Ok(call.arg(1))
    }

    fn uname(&mut self, call: &Pending) -> Answer {
        const FIELD: usize = 65;
        let name = self.launch.hosts.own_name().to_owned();
        let fields = ["Linux", &name, "6.1.0", "#1 SMP", "x86_64", "(none)"];
        let mut bytes = vec![0; FIELD * fields.len()];
        for (field, text) in bytes.chunks_mut(FIELD).zip(fields) {
            let length = text.len().min(FIELD - 1);
            field[..length].copy_from_slice(&text.as_bytes()[..length]);
        }
        self.space.put(call.arg(0), &bytes)?;
        Ok(0)
    }

    fn sysinfo(&mut self, call: &Pending) -> Answer {
        let words = [self.uptime().as_secs(), 0, 0, 0, MEMORY, FREE_MEMORY, 0, 0, 0, 0, 1, 0, 0, 1];
        let bytes: Vec<u8> = words.into_iter().flat_map(u64::to_le_bytes).collect();
        self.space.put(call.arg(0), &bytes)?;
        Ok(0)
    }

    fn limits(&mut self, of: u32, into: u64) -> Answer {
        const STACK: u64 = 8 << 20;
        let limit = match of {
            libc::RLIMIT_NOFILE => 65_536,
            libc::RLIMIT_STACK => STACK,
            libc::RLIMIT_CORE => 0,
            _ => u64::MAX,
        };
        if into != 0 {
            self.space.put(into, &[limit.to_le_bytes(), limit.to_le_bytes()].concat())?;
        }
        Ok(0)
    }

    /// Computing takes no time here.
    fn no_usage(&mut self, call: &Pending) -> Answer {
        let (at, length) =
            if call.call.number == libc::SYS_times { (call.arg(0), 32) } else { (call.arg(1), 144) };
        if at != 0 {
            self.space.bytes_mut(at, length)?.fill(0);
        }
        Ok(0)
    }
}
