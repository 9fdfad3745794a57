//! Processes: starting, ending and waiting for them, and their groups and sessions.

use std::rc::Rc;

use rustix::io::Errno;

use super::attributes::Subject;
use super::done;
use crate::abi::{ANY, Addr, CloneArgs, Fd, Nanos, Pid, Rusage, SECOND, SigInfo, Timeval, only, require};
use crate::file::event::PidFd;
use crate::kernel::process::{Death, Process};
use crate::kernel::{Channel, Error, Kernel, RESIDENT, SysResult, Wait};

/// `MAX_ARG_STRLEN`
const ARGUMENT_BYTES_MAX: usize = 128 << 10;
const WAIT_FOR_WHOM: i32 = libc::__WALL | libc::__WCLONE | libc::__WNOTHREAD;

pub(super) fn clone(
    k: &mut Kernel,
    flags: u64,
    stack: Addr,
    parent_tid: Addr,
    child_tid: Addr,
    tls: Addr,
) -> SysResult {
    let (flags, exit_signal) = (flags & 0xffff_ff00, flags & 0xff);
    k.clone_task(&CloneArgs {
        flags,
        pidfd: parent_tid,
        child_tid,
        parent_tid,
        exit_signal,
        stack,
        stack_size: 0,
        tls,
    })
}

pub(super) fn clone3(k: &mut Kernel, at: Addr, size: u64) -> SysResult {
    require(size >= size_of::<CloneArgs>() as u64, Errno::INVAL)?;
    let args = k.read(at)?;
    if size >= 80 && k.read::<u64>(at + 72)? != 0 {
        return Err(k.refuse("chooses the ID of a new process", Errno::PERM));
    }
    k.clone_task(&args)
}

/// A list of strings that ends with a null pointer. They and their pointers are taken from `room`.
pub(super) fn read_strings(k: &mut Kernel, mut at: Addr, room: &mut usize) -> Result<Vec<Vec<u8>>, Errno> {
    let mut strings = Vec::new();
    while let Some(pointer) = k.read_optional::<Addr>(at)?.filter(|pointer| *pointer != 0) {
        let string = k.read_string(pointer, ARGUMENT_BYTES_MAX)?;
        *room = room
            .checked_sub(string.len() + 9)
            .filter(|_| string.len() < ARGUMENT_BYTES_MAX)
            .ok_or(Errno::TOOBIG)?;
        strings.push(string);
        at += 8;
    }
    Ok(strings)
}

pub(super) fn execveat(
    k: &mut Kernel,
    at: Fd,
    path: Addr,
    args: Addr,
    environment: Addr,
    flags: i32,
) -> SysResult {
    let mut name = k.read_path(path)?;
    k.fs.temporary.show_program(&name);
    let place = Subject::Path(at, path, flags).place(k)?.ok_or(Errno::ACCESS)?;
    if at != Fd::CWD && !name.starts_with(b"/") {
        name = [format!("/dev/fd/{}{}", at.0, if name.is_empty() { "" } else { "/" }).into_bytes(), name]
            .concat();
    }
    // A quarter of the stack, as on Linux.
    let mut room = (k.limit(libc::RLIMIT_STACK) / 4).clamp(ARGUMENT_BYTES_MAX as u64, 6 << 20) as usize;
    let (args, environment) = (read_strings(k, args, &mut room)?, read_strings(k, environment, &mut room)?);
    done(k.exec(place, &name, args, &environment))
}

pub(super) fn exit(k: &mut Kernel, code: i32) -> SysResult {
    k.exit_thread(code);
    Err(Error::Gone)
}

pub(super) fn exit_group(k: &mut Kernel, code: i32) -> SysResult {
    k.note_exit(code != 0);
    k.kill(k.current.pid, Death::Exit(code));
    Err(Error::Gone)
}

fn usage(time: Nanos) -> Rusage {
    Rusage { user: Timeval::of(time), max_rss_kb: RESIDENT / 1024, ..Rusage::default() }
}

/// Takes the report of a child that `is_meant`: its status, and the same as a signal. `None` if there is none yet and the caller does
/// not wait.
fn wait(
    k: &mut Kernel,
    is_meant: impl Fn(Pid, &Process) -> bool,
    options: i32,
    usage_into: Addr,
) -> Result<Option<(i32, SigInfo)>, Error> {
    let (own, has) = (k.current.pid, |option: i32| options & option != 0);
    let is_of_kind =
        |child: &Process| has(libc::__WALL) || has(libc::__WCLONE) != (child.exit_signal == libc::SIGCHLD);
    let mut children = k
        .processes
        .iter()
        .filter(|(pid, child)| child.parent == own && is_of_kind(child) && is_meant(**pid, child))
        .peekable();
    require(children.peek().is_some(), Errno::CHILD)?;
    let is_wanted = |status: &i32| match status & 0xff {
        0x7f => has(libc::WSTOPPED),
        0xff => has(libc::WCONTINUED),
        _ => has(libc::WEXITED),
    };
    let Some((pid, child, status)) =
        { children }.find_map(|(pid, child)| Some((*pid, child, child.report.filter(is_wanted)?)))
    else {
        return if has(libc::WNOHANG) {
            Ok(None)
        } else {
            Err(Wait::on(Channel::Children(own), ANY, None).into())
        };
    };
    let time = child.cpu_time + child.children_cpu_time;
    let (info, used, is_zombie) = (k.child_info(pid), usage(time), child.is_zombie());
    if is_zombie && !has(libc::WNOWAIT) {
        k.processes.remove(&pid);
        k.process_mut().children_cpu_time += time;
        // Other threads may wait for the same child.
        k.notify(Channel::Children(own), ANY);
    } else if !has(libc::WNOWAIT) {
        k.find_process(pid)?.1.report = None;
    }
    k.write_optional(usage_into, &used)?;
    Ok(Some((status, info)))
}

pub(super) fn wait4(
    k: &mut Kernel,
    wanted: Pid,
    status_into: Addr,
    options: i32,
    usage_into: Addr,
) -> SysResult {
    only(options, libc::WNOHANG | libc::WSTOPPED | libc::WCONTINUED | WAIT_FOR_WHOM)?;
    let own_group = k.process().group;
    let is_meant = |pid: Pid, child: &Process| match wanted {
        -1 => true,
        0 => child.group == own_group,
        ..0 => child.group == wanted.wrapping_neg(),
        _ => pid == wanted,
    };
    let Some((status, info)) = wait(k, is_meant, options | libc::WEXITED, usage_into)? else { return Ok(0) };
    Ok(k.write_optional(status_into, &status).map(|()| info.fields[0] & u64::from(u32::MAX))?)
}

pub(super) fn waitid(
    k: &mut Kernel,
    kind: u32,
    id: i32,
    info_into: Addr,
    options: i32,
    usage_into: Addr,
) -> SysResult {
    const EVENTS: i32 = libc::WEXITED | libc::WSTOPPED | libc::WCONTINUED;
    only(options, EVENTS | libc::WNOHANG | libc::WNOWAIT | WAIT_FOR_WHOM)?;
    require(options & EVENTS != 0, Errno::INVAL)?;
    let (pid, group, may_wait) = match (kind, id) {
        (libc::P_ALL, _) => (None, None, true),
        (libc::P_PID, 1..) => (Some(id), None, true),
        (libc::P_PGID, 0..) => (None, Some(if id == 0 { k.process().group } else { id }), true),
        (libc::P_PIDFD, 0..) => {
            let file = k.file(Fd(id))?;
            (Some(file.as_kind::<PidFd>().ok_or(Errno::BADF)?.0), None, !file.has(libc::O_NONBLOCK))
        }
        _ => return Err(Errno::INVAL.into()),
    };
    let is_meant = |id: Pid, child: &Process| {
        pid.is_none_or(|pid| pid == id) && group.is_none_or(|group| group == child.group)
    };
    match wait(k, is_meant, options, usage_into) {
        Err(Error::Wait(_)) if !may_wait => Err(Errno::AGAIN.into()),
        report => done(k.write_optional(info_into, &report?.map(|(_, info)| info).unwrap_or_default())),
    }
}

pub(super) fn pidfd_open(k: &mut Kernel, pid: Pid, flags: i32) -> SysResult {
    require(pid > 0 && flags & !libc::O_NONBLOCK == 0, Errno::INVAL)?;
    require(k.find_process(pid)?.0 == pid, Errno::INVAL)?;
    k.install_new(Rc::new(PidFd(pid)), flags | libc::O_CLOEXEC)
}

pub(super) fn setpgid(k: &mut Kernel, pid: Pid, group: Pid) -> SysResult {
    require(group >= 0, Errno::INVAL)?;
    let (own, session) = (k.current.pid, k.process().session);
    let (pid, process) = k.find_process(pid)?;
    require(pid == own || process.parent == own, Errno::SRCH)?;
    require(process.session == session, Errno::PERM)?;
    require(pid == own || !process.has_execed, Errno::ACCESS)?;
    let group = if group == 0 { pid } else { group };
    let exists = k.processes.values().any(|member| (member.group, member.session) == (group, session));
    require(pid != session && (group == pid || exists), Errno::PERM)?;
    k.find_process(pid)?.1.group = group;
    Ok(0)
}

pub(super) fn setsid(k: &mut Kernel) -> SysResult {
    let pid = k.current.pid;
    require(k.members_of(pid).is_empty(), Errno::PERM)?;
    let process = k.process_mut();
    (process.group, process.session) = (pid, pid);
    Ok(pid as u64)
}

pub(super) fn arch_prctl(k: &mut Kernel, code: i32, address: Addr) -> SysResult {
    const SET_GS: i32 = 0x1001;
    const SET_FS: i32 = 0x1002;
    const GET_FS: i32 = 0x1003;
    const GET_GS: i32 = 0x1004;
    const GET_CPUID: i32 = 0x1011;
    const SET_CPUID: i32 = 0x1012;
    match code {
        SET_FS => done(
            require(address < 1 << 47, Errno::PERM)
                .map(|()| k.thread_mut().context.set_thread_pointer(address)),
        ),
        GET_FS => done(k.write(address, &k.thread().context.thread_pointer())),
        SET_GS => Err(k.refuse("sets the GS register", Errno::PERM)),
        GET_GS => done(k.write(address, &0_u64)),
        GET_CPUID => Ok(1),
        SET_CPUID => Err(k.refuse("traps cpuid", Errno::NODEV)),
        // As a processor without the feature that the program asks about.
        _ => Err(Errno::INVAL.into()),
    }
}

pub(super) fn get_robust_list(k: &mut Kernel, tid: Pid, list_into: Addr, length_into: Addr) -> SysResult {
    let list = k.find_thread(tid)?.robust_list;
    k.write(length_into, &24_u64)?;
    done(k.write(list_into, &list))
}

pub(super) fn getrusage(k: &mut Kernel, who: i32, into: Addr) -> SysResult {
    k.charge_cpu_reading();
    let time = match who {
        libc::RUSAGE_SELF => k.process().cpu_time,
        libc::RUSAGE_CHILDREN => k.process().children_cpu_time,
        libc::RUSAGE_THREAD => k.thread().cpu_time,
        _ => return Err(Errno::INVAL.into()),
    };
    done(k.write(into, &usage(time)))
}

pub(super) fn times(k: &mut Kernel, into: Addr) -> SysResult {
    k.charge_cpu_reading();
    let ticks = |time: Nanos| (time / (SECOND / 100)) as u64;
    k.write_optional(into, &[k.process().cpu_time, 0, k.process().children_cpu_time, 0].map(ticks))?;
    Ok(ticks(k.clock.uptime()))
}
