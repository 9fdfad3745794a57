//! What a process asks and sets of itself and its machine: users, limits, scheduling, names and randomness.

use rustix::io::Errno;

use super::io::CHUNK;
use super::{capabilities, done};
use crate::abi::{Addr, Pid, Rlimit, SECOND, Tid, only, require};
use crate::kernel::capabilities::Capability;
use crate::kernel::credentials::{Credentials, Ids, UNCHANGED};
use crate::kernel::process::{COMM_BYTES, INIT, Inherited, Scheduling};
use crate::kernel::{Kernel, MEMORY, PROCESSORS, SysResult};

/// `NGROUPS_MAX`
const GROUPS_MAX: i32 = 65_536;
/// `fs.nr_open`
const FILES_MAX: u64 = 1 << 20;
const UTS_BYTES: usize = 65;

pub(super) fn get_ids(k: &mut Kernel, ids: Ids, into: [Addr; 3]) -> SysResult {
    done(into.into_iter().zip(ids.to_array()).try_for_each(|(at, id)| k.write(at, &id)))
}

/// The C library repeats such a call on every thread. Only the first changes something, and the others have to succeed too.
pub(super) fn change_ids(
    k: &mut Kernel,
    change: impl Fn(&mut Credentials, bool) -> Result<(), Errno>,
) -> SysResult {
    let own = &mut k.process_mut().credentials;
    let ids = |own: &Credentials| (own.user.to_array(), own.group.to_array());
    let mut forced = own.clone();
    if change(&mut forced, true).is_ok() && ids(&forced) == ids(own) {
        return Ok(0);
    }

    let old = own.user;
    let needed =
        if forced.user.to_array() == old.to_array() { Capability::SETGID } else { Capability::SETUID };
    change(own, own.can(needed))?;
    own.capabilities.follow_setuid(old, own.user);
    Ok(0)
}

pub(super) fn set_file_system_id(k: &mut Kernel, ids: Ids, id: u32) -> SysResult {
    if id != ids.effective
        && id != UNCHANGED
        && (k.credentials().can(Capability::SETUID) || ids.to_array().contains(&id))
    {
        k.refuse("sets an ID for the file system alone", Errno::PERM);
    }
    Ok(ids.effective.into())
}

pub(super) fn getgroups(k: &mut Kernel, room: i32, into: Addr) -> SysResult {
    let groups = k.credentials().groups.clone();
    if room != 0 {
        require(room >= groups.len() as i32, Errno::INVAL)?;
        k.write(into, &groups[..])?;
    }
    Ok(groups.len() as u64)
}

pub(super) fn setgroups(k: &mut Kernel, count: i32, at: Addr) -> SysResult {
    require(k.credentials().can(Capability::SETGID), Errno::PERM)?;
    require((0..=GROUPS_MAX).contains(&count), Errno::INVAL)?;
    let mut groups = k.read_array(at, count as usize)?;
    groups.sort_unstable();
    k.process_mut().credentials.groups = groups;
    Ok(0)
}

pub(super) fn prlimit(k: &mut Kernel, pid: Pid, resource: u32, new: Addr, old: Addr) -> SysResult {
    let (new, own) = (k.read_optional::<Rlimit>(new)?, k.credentials().clone());
    let process = k.find_process(pid)?.1;
    require(own.controls(&process.credentials), Errno::PERM)?;
    let limit = process.limits.get_mut(resource as usize).ok_or(Errno::INVAL)?;
    let before = *limit;
    if let Some(new) = new {
        require(new.soft <= new.hard, Errno::INVAL)?;
        require(
            (new.hard <= before.hard || own.can(Capability::SYS_RESOURCE))
                && (resource != libc::RLIMIT_NOFILE || new.hard <= FILES_MAX),
            Errno::PERM,
        )?;
        *limit = new;
    }
    done(k.write_optional(old, &before))
}

pub(super) fn prctl(k: &mut Kernel, option: i32, argument: u64, second: u64) -> SysResult {
    const PR_GET_AUXV: i32 = 0x4155_5856;
    const PR_SET_VMA: i32 = 0x5356_4d41;
    /// Options that read back, each with the one that reads it, and its default.
    const READ_BACK: [(i32, i32, u64); 5] = [
        (libc::PR_SET_DUMPABLE, libc::PR_GET_DUMPABLE, 1),
        (libc::PR_SET_KEEPCAPS, libc::PR_GET_KEEPCAPS, 0),
        (libc::PR_SET_NO_NEW_PRIVS, libc::PR_GET_NO_NEW_PRIVS, 0),
        (libc::PR_SET_THP_DISABLE, libc::PR_GET_THP_DISABLE, 0),
        (libc::PR_SET_TIMERSLACK, libc::PR_GET_TIMERSLACK, 50_000),
    ];
    if let Some((set, _, default)) =
        READ_BACK.into_iter().find(|(set, get, _)| [*set, *get].contains(&option))
    {
        if option != set {
            return Ok(k.process().settings.get(&set).copied().unwrap_or(default));
        }
        require(
            if set == libc::PR_SET_NO_NEW_PRIVS {
                argument == 1
            } else {
                argument <= 1 || set == libc::PR_SET_TIMERSLACK
            },
            Errno::INVAL,
        )?;
        if set == libc::PR_SET_KEEPCAPS {
            k.process_mut().credentials.capabilities.survive_setuid = argument == 1;
        }
        k.process_mut().settings.insert(set, argument);
        return Ok(0);
    }
    match option {
        libc::PR_SET_NAME => {
            let name = k.read_string(argument, COMM_BYTES)?;
            k.rename_thread(k.current.tid, &name);
        }
        libc::PR_GET_NAME => {
            let mut name = k.thread().name.clone();
            name.resize(COMM_BYTES + 1, 0);
            k.write(argument, &name[..])?;
        }
        libc::PR_SET_PDEATHSIG => {
            k.process_mut().parent_death_signal =
                require(argument <= 64, Errno::INVAL).map(|()| argument as i32)?
        }
        libc::PR_GET_PDEATHSIG => k.write(argument, &k.process().parent_death_signal.clone())?,
        libc::PR_SET_CHILD_SUBREAPER => k.process_mut().is_subreaper = argument != 0,
        libc::PR_GET_CHILD_SUBREAPER => k.write(argument, &i32::from(k.process().is_subreaper))?,
        libc::PR_CAPBSET_READ => return capabilities::read_bounding(k, argument),
        libc::PR_CAPBSET_DROP => return capabilities::drop_bounding(k, argument),
        libc::PR_CAP_AMBIENT => return capabilities::ambient(k, argument as i32, second),
        // No filter is set, no bit either, and no debugger comes.
        libc::PR_GET_SECCOMP | libc::PR_GET_SECUREBITS | libc::PR_SET_PTRACER => {}
        // Many kernels are built without names for mappings.
        PR_SET_VMA => return Err(Errno::INVAL.into()),
        // As before Linux 6.4. Callers then read `/proc/self/auxv`.
        PR_GET_AUXV => return Err(Errno::INVAL.into()),
        _ => return Err(k.refuse(&format!("calls prctl with the option {option}"), Errno::INVAL)),
    }
    Ok(0)
}

pub(super) fn personality(k: &mut Kernel, persona: u32) -> SysResult {
    let before = k.process().settings.get(&Inherited::PERSONALITY).copied().unwrap_or(0);
    if persona != u32::MAX {
        if persona.cast_signed() & !libc::ADDR_NO_RANDOMIZE != 0 {
            return Err(k.refuse(&format!("takes on the personality {persona:#x}"), Errno::INVAL));
        }
        k.process_mut().settings.insert(Inherited::PERSONALITY, persona.into());
    }
    Ok(before)
}

pub(super) fn io_priority(k: &mut Kernel, new: Option<u32>) -> SysResult {
    let priority = k.process_mut().settings.entry(Inherited::IO_PRIORITY).or_default();
    Ok(new.map_or(*priority, |new| {
        *priority = new.into();
        0
    }))
}

/// The threads that `getpriority` and `setpriority` are about.
fn prioritized(k: &Kernel, which: u32, who: i32) -> Result<Vec<Tid>, Errno> {
    let own = [k.current.tid, k.process().group, k.credentials().user.real.cast_signed()];
    let wanted = own.get(which as usize).map(|own| if who == 0 { *own } else { who }).ok_or(Errno::INVAL)?;
    let is_meant = |tid: &Tid| {
        let process = &k.processes[&k.threads[tid].pid];
        [*tid, process.group, process.credentials.user.real.cast_signed()][which as usize] == wanted
    };
    Some(k.threads.keys().copied().filter(is_meant).collect::<Vec<_>>())
        .filter(|tids| !tids.is_empty())
        .ok_or(Errno::SRCH)
}

pub(super) fn getpriority(k: &Kernel, which: u32, who: i32) -> SysResult {
    Ok(prioritized(k, which, who)?.iter().map(|tid| 20 - k.threads[tid].scheduling.nice).max().unwrap_or(20)
        as u64)
}

pub(super) fn setpriority(k: &mut Kernel, which: u32, who: i32, nice: i32) -> SysResult {
    let is_root = k.credentials().can(Capability::SYS_NICE);
    for tid in prioritized(k, which, who)? {
        let scheduling = scheduling(k, tid)?;
        require(is_root || nice >= scheduling.nice, Errno::ACCESS)?;
        scheduling.nice = nice.clamp(-20, 19);
    }
    Ok(0)
}

fn scheduling(k: &mut Kernel, tid: Tid) -> Result<&mut Scheduling, Errno> {
    require(tid >= 0, Errno::INVAL)?;
    Ok(&mut k.find_thread(tid)?.scheduling)
}

pub(super) fn sched_getaffinity(k: &mut Kernel, tid: Tid, room: u32, into: Addr) -> SysResult {
    require(room > 0 && room.is_multiple_of(8), Errno::INVAL)?;
    let mask = k.find_thread(tid)?.scheduling.affinity;
    Ok(k.write(into, &mask).map(|()| 8)?)
}

pub(super) fn sched_setaffinity(k: &mut Kernel, tid: Tid, length: u32, at: Addr) -> SysResult {
    let mask = u64::from(if length == 0 { 0 } else { k.read::<u8>(at)? }) & ((1 << PROCESSORS) - 1);
    let thread = k.find_thread(tid)?;
    require(mask != 0, Errno::INVAL)?;
    thread.scheduling.affinity = mask;
    Ok(0)
}

pub(super) fn sched_getscheduler(k: &mut Kernel, tid: Tid) -> SysResult {
    if tid == INIT { Ok(libc::SCHED_OTHER as u64) } else { Ok(scheduling(k, tid)?.policy as u64) }
}

pub(super) fn sched_setscheduler(
    k: &mut Kernel,
    tid: Tid,
    policy: Option<i32>,
    parameters: Addr,
) -> SysResult {
    let priority: i32 = k.read_optional(parameters)?.ok_or(Errno::INVAL)?;
    let policy = policy.unwrap_or(scheduling(k, tid)?.policy);
    // Only `sched_setattr` has its parameters.
    require(policy & !libc::SCHED_RESET_ON_FORK != libc::SCHED_DEADLINE, Errno::INVAL)?;
    let [least, most] = [
        priority_bound(policy & !libc::SCHED_RESET_ON_FORK, 1)?,
        priority_bound(policy & !libc::SCHED_RESET_ON_FORK, 99)?,
    ];
    require((least..=most).contains(&(priority as u64)), Errno::INVAL)?;
    // Real-time policies need a limit that containers do not give.
    require(priority == 0, Errno::PERM)?;
    scheduling(k, tid)?.policy = policy;
    Ok(0)
}

/// `of_real_time` for a policy that has priorities, and otherwise 0.
pub(super) fn priority_bound(policy: i32, of_real_time: u64) -> SysResult {
    match policy {
        libc::SCHED_FIFO | libc::SCHED_RR => Ok(of_real_time),
        libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE | libc::SCHED_DEADLINE => Ok(0),
        _ => Err(Errno::INVAL.into()),
    }
}

pub(super) fn getcpu(k: &mut Kernel, processor: Addr, node: Addr) -> SysResult {
    k.write_optional(processor, &k.thread().scheduling.affinity.trailing_zeros())?;
    done(k.write_optional(node, &0_u32))
}

pub(super) fn uname(k: &mut Kernel, into: Addr) -> SysResult {
    let fields = [b"Linux", &k.hostname[..], b"6.1.0", b"#1 SMP", b"x86_64", b"(none)"].map(|text| {
        let (mut field, length) = ([0; UTS_BYTES], text.len().min(UTS_BYTES - 1));
        field[..length].copy_from_slice(&text[..length]);
        field
    });
    done(k.write(into, &fields))
}

pub(super) fn sethostname(k: &mut Kernel, at: Addr, length: u64) -> SysResult {
    require(k.credentials().can(Capability::SYS_ADMIN), Errno::PERM)?;
    require(length < UTS_BYTES as u64, Errno::INVAL)?;
    k.hostname = k.read_array(at, length as usize)?;
    Ok(0)
}

pub(super) fn sysinfo(k: &mut Kernel, into: Addr) -> SysResult {
    let (uptime, tasks) = ((k.clock.uptime() / SECOND) as u64, k.threads.len() as u64);
    done(k.write(into, &[uptime, 0, 0, 0, MEMORY, MEMORY / 2, 0, 0, 0, 0, tasks, 0, 0, 1]))
}

pub(super) fn getrandom(k: &mut Kernel, into: Addr, count: u64, flags: i32) -> SysResult {
    only(flags, 7)?;
    let count = count.min(64 * CHUNK);
    let bytes = k.random_bytes(count as usize);
    Ok(k.write(into, &bytes[..]).map(|()| count)?)
}
