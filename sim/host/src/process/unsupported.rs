//! What this machine cannot do for a program: that never looks like a mistake of the program.
//!
//! A program may do without much of it. So it is refused, as an old or a busy system would refuse it, and the run goes on. If something
//! fails then, the run has no outcome, and the message names what was refused.

use firedrill_world::{Duration, Instant};
use rustix::io::Errno;

use super::threads::{NewThread, Tid};
use super::{Answer, End, Process, Refusal};

/// Begins the line that the story gets for a call that was refused.
pub(crate) const REFUSED: &str = "firedrill: the program ";

/// A program that gives up because it was refused something does so at once.
const AT_ONCE: Duration = Duration::from_millis(100);

/// What a program was refused last, and when.
#[derive(Debug)]
pub(super) struct Refused {
    at: Instant,
    what: String,
}

impl Process {
    /// Another process. What that was for is missing from now on, whether the program ends or not.
    pub(super) fn refuse_process(&mut self, tid: Tid, start: &NewThread) -> Answer {
        const ONE: &str = "A machine runs one program here.";
        let (what, to_do) = match self.child_becomes(tid, start) {
            Some(command) => (
                format!("starts another process, {command}, which cannot be simulated"),
                format!(
                    "{ONE} Name the one that this one starts, or turn off what it needs another process for."
                ),
            ),
            None => (
                "starts another process, which cannot be simulated".to_owned(),
                format!(
                    "{ONE} This one starts a copy of itself, or a program whose name is not known here: on your machine, \
                     `strace -f -e trace=execve` shows it. Turn off what it needs another process for."
                ),
            ),
        };
        self.outbox.lines.push(format!("{REFUSED}{what}"));
        self.outbox.unsupported.push(format!("{what}\n{to_do}"));
        Err(Errno::AGAIN.into())
    }

    /// Another program in place of this one.
    pub(super) fn refuse_program(&mut self, path: u64, args: u64) -> Answer {
        let command = self.command(path, args).unwrap_or_default();
        self.give_up(
            &format!("becomes another program, {command}, which cannot be simulated"),
            "Name that program instead.",
        );
        Err(Refusal::Gone)
    }

    /// A system call that nobody simulates.
    pub(super) fn refuse_call(&mut self, number: i64) -> Answer {
        let what = format!("calls {}, which is not simulated", name(number));
        if self.unknown.insert(number) {
            self.outbox.lines.push(format!("{REFUSED}{what}"));
        }
        self.note_refusal(what);
        Err(Errno::NOSYS.into())
    }

    /// Takes note of something that most programs do without.
    pub(super) fn note_refusal(&mut self, what: String) {
        self.refused = Some(Refused { at: self.now.instant, what });
    }

    /// The program ends. If that is because it was refused something, it is not to blame.
    pub(super) fn excuse(&mut self, end: &End) {
        let Some(Refused { at, what }) = self.refused.take() else { return };
        if *end == End::Exit(0) || self.now.instant.since(at) > AT_ONCE {
            return;
        }
        let said = self.outbox.lines.iter().rev().find(|line| !line.starts_with("firedrill: "));
        let said = said.map_or_else(String::new, |line| format!(". Its last words: {line}"));
        self.outbox.unsupported.push(format!(
            "{what}, and then {end}{said}\nTurn off what needs that, or ask for it: {}/issues",
            env!("CARGO_PKG_REPOSITORY")
        ));
    }

    /// Ends a program that cannot go on here.
    pub(super) fn give_up(&mut self, what: &str, to_do: &str) {
        self.outbox.unsupported.push(format!("{what}\n{to_do}"));
        self.end(End::Unsupported(what.to_owned()));
    }
}

/// What people call a system call.
fn name(number: i64) -> String {
    let nth = |names: &'static str, from: i64| names.split(' ').nth(usize::try_from(number - from).ok()?);
    let name = nth(NAMES, 0).or_else(|| nth(NEW_NAMES, NEW_FROM));
    name.map_or_else(|| format!("system call {number}"), str::to_owned)
}

/// System calls in the order of their numbers, as Linux has them on x86-64.
const NAMES: &str = "\
    read write open close stat fstat lstat poll lseek mmap mprotect munmap brk rt_sigaction rt_sigprocmask rt_sigreturn ioctl \
    pread64 pwrite64 readv writev access pipe select sched_yield mremap msync mincore madvise shmget shmat shmctl dup dup2 pause \
    nanosleep getitimer alarm setitimer getpid sendfile socket connect accept sendto recvfrom sendmsg recvmsg shutdown bind \
    listen getsockname getpeername socketpair setsockopt getsockopt clone fork vfork execve exit wait4 kill uname semget semop \
    semctl shmdt msgget msgsnd msgrcv msgctl fcntl flock fsync fdatasync truncate ftruncate getdents getcwd chdir fchdir rename \
    mkdir rmdir creat link unlink symlink readlink chmod fchmod chown fchown lchown umask gettimeofday getrlimit getrusage \
    sysinfo times ptrace getuid syslog getgid setuid setgid geteuid getegid setpgid getppid getpgrp setsid setreuid setregid \
    getgroups setgroups setresuid getresuid setresgid getresgid getpgid setfsuid setfsgid getsid capget capset rt_sigpending \
    rt_sigtimedwait rt_sigqueueinfo rt_sigsuspend sigaltstack utime mknod uselib personality ustat statfs fstatfs sysfs \
    getpriority setpriority sched_setparam sched_getparam sched_setscheduler sched_getscheduler sched_get_priority_max \
    sched_get_priority_min sched_rr_get_interval mlock munlock mlockall munlockall vhangup modify_ldt pivot_root _sysctl prctl \
    arch_prctl adjtimex setrlimit chroot sync acct settimeofday mount umount2 swapon swapoff reboot sethostname setdomainname \
    iopl ioperm create_module init_module delete_module get_kernel_syms query_module quotactl nfsservctl getpmsg putpmsg \
    afs_syscall tuxcall security gettid readahead setxattr lsetxattr fsetxattr getxattr lgetxattr fgetxattr listxattr llistxattr \
    flistxattr removexattr lremovexattr fremovexattr tkill time futex sched_setaffinity sched_getaffinity set_thread_area \
    io_setup io_destroy io_getevents io_submit io_cancel get_thread_area lookup_dcookie epoll_create epoll_ctl_old \
    epoll_wait_old remap_file_pages getdents64 set_tid_address restart_syscall semtimedop fadvise64 timer_create timer_settime \
    timer_gettime timer_getoverrun timer_delete clock_settime clock_gettime clock_getres clock_nanosleep exit_group epoll_wait \
    epoll_ctl tgkill utimes vserver mbind set_mempolicy get_mempolicy mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify \
    mq_getsetattr kexec_load waitid add_key request_key keyctl ioprio_set ioprio_get inotify_init inotify_add_watch \
    inotify_rm_watch migrate_pages openat mkdirat mknodat fchownat futimesat newfstatat unlinkat renameat linkat symlinkat \
    readlinkat fchmodat faccessat pselect6 ppoll unshare set_robust_list get_robust_list splice tee sync_file_range vmsplice \
    move_pages utimensat epoll_pwait signalfd timerfd_create eventfd fallocate timerfd_settime timerfd_gettime accept4 signalfd4 \
    eventfd2 epoll_create1 dup3 pipe2 inotify_init1 preadv pwritev rt_tgsigqueueinfo perf_event_open recvmmsg fanotify_init \
    fanotify_mark prlimit64 name_to_handle_at open_by_handle_at clock_adjtime syncfs sendmmsg setns getcpu process_vm_readv \
    process_vm_writev kcmp finit_module sched_setattr sched_getattr renameat2 seccomp getrandom memfd_create kexec_file_load bpf \
    execveat userfaultfd membarrier mlock2 copy_file_range preadv2 pwritev2 pkey_mprotect pkey_alloc pkey_free statx \
    io_pgetevents rseq";
/// Those that are newer than a gap in the numbers.
const NEW_FROM: i64 = 424;
const NEW_NAMES: &str = "\
    pidfd_send_signal io_uring_setup io_uring_enter io_uring_register open_tree move_mount fsopen fsconfig fsmount fspick \
    pidfd_open clone3 close_range openat2 pidfd_getfd faccessat2 process_madvise epoll_pwait2 mount_setattr quotactl_fd \
    landlock_create_ruleset landlock_add_rule landlock_restrict_self memfd_secret process_mrelease futex_waitv \
    set_mempolicy_home_node cachestat fchmodat2 map_shadow_stack futex_wake futex_wait futex_requeue statmount listmount \
    lsm_get_self_attr lsm_set_self_attr lsm_list_modules mseal";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_calls_have_the_names_that_people_know() {
        for (number, known) in [
            (libc::SYS_read, "read"),
            (libc::SYS_sendfile, "sendfile"),
            (libc::SYS_inotify_init1, "inotify_init1"),
            (libc::SYS_rseq, "rseq"),
            (libc::SYS_pidfd_send_signal, "pidfd_send_signal"),
            (libc::SYS_landlock_restrict_self, "landlock_restrict_self"),
            (400, "system call 400"),
        ] {
            assert_eq!(name(number), known);
        }
    }
}
