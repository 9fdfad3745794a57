//! System V shared memory, semaphores and message queues.

use std::collections::VecDeque;

use libc::{IPC_NOWAIT, R_OK, W_OK};
use rustix::io::Errno;
use zerocopy::IntoBytes;

use super::{descriptors, done};
use crate::abi::{ANY, Addr, IpcPerm, PAGE, SemBuf, require, when};
use crate::kernel::capabilities::Capability;
use crate::kernel::ipc::{Content, Kind, SEMAPHORE_MAX, Semaphore};
use crate::kernel::{Channel, Kernel, MEMORY, SysResult, Wait};
use crate::mm::{MappedFile, Placement, Role};

/// `SEMMSL`, `SEMOPM`, `MSGMAX` and `MSGMNB`
const SEMAPHORES_MAX: i32 = 32_000;
const OPERATIONS_MAX: u32 = 500;
const MESSAGE_BYTES_MAX: u64 = 8192;
const QUEUE_BYTES: u64 = 16_384;

pub(super) fn shmget(k: &mut Kernel, key: i32, size: u64, flags: i32) -> SysResult {
    let id = k.get_ipc(Kind::Memory, key, flags, |k| {
        require(size > 0, Errno::INVAL)?;
        require(size <= MEMORY && flags & libc::SHM_HUGETLB == 0, Errno::NOMEM)?;
        let pin = descriptors::anonymous_file(k, format!("SYSV{key:08x}").into_bytes(), 0);
        k.fs.set_length(pin.ino(), size.next_multiple_of(PAGE))?;
        Ok(Content::Memory(pin, size))
    })?;
    require(matches!(k.ipc.objects[&id].content, Content::Memory(_, has) if has >= size), Errno::INVAL)?;
    Ok(id as u64)
}

pub(super) fn shmat(k: &mut Kernel, id: i32, at: Addr, flags: i32) -> SysResult {
    const SHM_EXEC: i32 = 0o100_000;
    let (may_write, pid, now) = (flags & libc::SHM_RDONLY == 0, k.current.pid, k.seconds());
    require(at.is_multiple_of(PAGE) || flags & libc::SHM_RND != 0, Errno::INVAL)?;
    let object = k.ipc_object(Kind::Memory, id, R_OK | when(may_write, W_OK))?;
    let Content::Memory(pin, size) = &object.content else { return Err(Errno::INVAL.into()) };
    let (file, length, at) = (
        MappedFile { pin: pin.clone(), offset: 0, may_write, real: None },
        size.next_multiple_of(PAGE),
        at & !(PAGE - 1),
    );
    (object.pids[1], object.times[0]) = (pid, now);
    let (mut memory, space) = (k.memory.borrow_mut(), k.current.space);
    require(
        at == 0
            || flags & libc::SHM_REMAP != 0
            || memory.regions(space, at..at.saturating_add(length)).is_empty(),
        Errno::INVAL,
    )?;
    let prot =
        libc::PROT_READ | when(may_write, libc::PROT_WRITE) | when(flags & SHM_EXEC != 0, libc::PROT_EXEC);
    let placement = if at == 0 { Placement::Near(0) } else { Placement::Replace(at) };
    let at = memory.map_file(space, placement, length, prot, (file, true), &mut k.fs)?;
    memory.set_role(space, at..at + length, Role::SystemV(id));
    Ok(at)
}

pub(super) fn shmdt(k: &mut Kernel, at: Addr) -> SysResult {
    let (space, pid, now, mut detached) = (k.current.space, k.current.pid, k.seconds(), None);
    let regions = k.memory.borrow().regions(space, at..u64::MAX);
    for region in regions {
        if let (Role::SystemV(id), Some(file)) = (region.role, &region.file)
            && file.offset == region.range.start - at
            && *detached.get_or_insert(id) == id
        {
            k.memory.borrow_mut().unmap(space, region.range, &mut k.fs);
        }
    }
    // Looking for it also ends a segment that was removed, and is now attached nowhere.
    if let Ok(object) = k.ipc_object(Kind::Memory, detached.ok_or(Errno::INVAL)?, 0) {
        (object.pids[1], object.times[1]) = (pid, now);
    }
    Ok(0)
}

/// The commands that all three kinds have.
pub(super) fn control(k: &mut Kernel, kind: Kind, id: i32, command: i32, buffer: Addr) -> SysResult {
    const SHM_DEST: u32 = 0o1000;
    let (own, now) = (k.credentials().clone(), k.seconds());
    match command {
        libc::IPC_STAT => return stat(k, kind, id, buffer),
        // Nothing is ever swapped out.
        libc::SHM_LOCK | libc::SHM_UNLOCK if kind == Kind::Memory => {
            return done(k.ipc_object(kind, id, 0).map(drop));
        }
        libc::IPC_RMID | libc::IPC_SET => {}
        _ => return Err(k.refuse(&format!("uses the command {command} of System V IPC"), Errno::INVAL)),
    }
    let wanted = (command == libc::IPC_SET).then(|| k.read::<IpcPerm>(buffer)).transpose()?;
    let capacity =
        (command == libc::IPC_SET && kind == Kind::Queue).then(|| k.read::<u64>(buffer + 88)).transpose()?;
    let object = k.ipc_object(kind, id, 0)?;
    let permissions = &mut object.permissions;
    require(
        own.can(Capability::SYS_ADMIN)
            || [permissions.uid, permissions.creator_uid].contains(&own.user.effective),
        Errno::PERM,
    )?;
    if let (Some(wanted), Content::Queue(_, capacity)) = (capacity, &mut object.content) {
        *capacity = require(wanted <= QUEUE_BYTES || own.can(Capability::SYS_RESOURCE), Errno::PERM)
            .map(|()| wanted)?;
    }
    if let Some(IpcPerm { uid, gid, mode, .. }) = wanted {
        (*permissions, object.times[2]) =
            (IpcPerm { uid, gid, mode: mode & 0o777 | permissions.mode & SHM_DEST, ..*permissions }, now);
    } else if kind == Kind::Memory {
        (object.is_removed, permissions.key, permissions.mode) =
            (true, libc::IPC_PRIVATE, permissions.mode | SHM_DEST);
        let _ = k.ipc_object(kind, id, 0);
    } else {
        k.ipc.objects.remove(&id);
    }
    k.notify(Channel::Ipc(id), ANY);
    Ok(0)
}

/// `struct shmid_ds`, `struct semid_ds` or `struct msqid_ds`.
fn stat(k: &mut Kernel, kind: Kind, id: i32, into: Addr) -> SysResult {
    let attached = k.attachments(id);
    let object = k.ipc_object(kind, id, R_OK)?;
    let [first, second, changed] = object.times.map(i64::cast_unsigned);
    let pids = object.pids[0] as u64 | (object.pids[1] as u64) << 32;
    let words = match &object.content {
        Content::Memory(_, size) => vec![*size, first, second, changed, pids, attached, 0, 0],
        Content::Semaphores(set) => vec![first, 0, changed, 0, set.len() as u64, 0, 0],
        Content::Queue(queue, capacity) => {
            vec![first, second, changed, queued_bytes(queue), queue.len() as u64, *capacity, pids, 0, 0]
        }
    };
    let bytes = [object.permissions.as_bytes(), words.as_bytes()].concat();
    done(k.write(into, &bytes[..]))
}

fn semaphores(k: &mut Kernel, id: i32, wanted: i32) -> Result<&mut Vec<Semaphore>, Errno> {
    if let Content::Semaphores(set) = &mut k.ipc_object(Kind::Semaphores, id, wanted)?.content {
        Ok(set)
    } else {
        Err(Errno::INVAL)
    }
}

pub(super) fn semget(k: &mut Kernel, key: i32, count: i32, flags: i32) -> SysResult {
    require((0..=SEMAPHORES_MAX).contains(&count), Errno::INVAL)?;
    let make = |_: &mut Kernel| {
        require(count > 0, Errno::INVAL)
            .map(|()| Content::Semaphores(vec![Semaphore::default(); count as usize]))
    };
    let id = k.get_ipc(Kind::Semaphores, key, flags, make)?;
    Ok(require(semaphores(k, id, 0)?.len() >= count as usize, Errno::INVAL).map(|()| id as u64)?)
}

pub(super) fn semop(k: &mut Kernel, id: i32, at: Addr, count: u32, timeout: Addr) -> SysResult {
    require(count > 0, Errno::INVAL)?;
    require(count <= OPERATIONS_MAX, Errno::TOOBIG)?;
    let (operations, timeout) = (k.read_array::<SemBuf>(at, count as usize)?, k.read_timeout(timeout)?);
    let (pid, until, now) = (k.current.pid, k.deadline(timeout), k.seconds());
    let has_passed = k.has_passed(until);
    let set = semaphores(
        k,
        id,
        if operations.iter().any(|operation| operation.change != 0) { W_OK } else { R_OK },
    )?;
    require(operations.iter().all(|operation| usize::from(operation.number) < set.len()), Errno::FBIG)?;
    for (ix, SemBuf { number, change, flags }) in operations.iter().enumerate() {
        let earlier = operations[..ix]
            .iter()
            .filter(|earlier| earlier.number == *number)
            .map(|earlier| i32::from(earlier.change));
        let value = set[usize::from(*number)].value + earlier.sum::<i32>() + i32::from(*change);
        require(value <= SEMAPHORE_MAX, Errno::RANGE)?;
        if value < 0 || *change == 0 && value != 0 {
            require(i32::from(*flags) & IPC_NOWAIT == 0 && !has_passed, Errno::AGAIN)?;
            // What `GETNCNT` and `GETZCNT` count.
            k.call.progress = u64::from(*number) << 1 | u64::from(*change == 0);
            return Err(Wait::sleep(Channel::Ipc(id), until).into());
        }
    }
    for SemBuf { number, change, flags } in operations {
        let semaphore = &mut set[usize::from(number)];
        (semaphore.value, semaphore.last_pid) = (semaphore.value + i32::from(change), pid);
        if i32::from(flags) & libc::SEM_UNDO != 0 {
            *semaphore.undo.entry(pid).or_default() -= i32::from(change);
        }
    }
    k.ipc_object(Kind::Semaphores, id, 0)?.times[0] = now;
    k.notify(Channel::Ipc(id), ANY);
    Ok(0)
}

pub(super) fn semctl(k: &mut Kernel, id: i32, number: i32, command: i32, argument: u64) -> SysResult {
    if !(libc::GETPID..=libc::SETALL).contains(&command) {
        return control(k, Kind::Semaphores, id, command, argument);
    }
    let (pid, ix) = (k.current.pid, number as usize);
    let set = semaphores(k, id, if command >= libc::SETVAL { W_OK } else { R_OK })?;
    let (values, one) =
        (set.iter().map(|it| it.value as u16).collect::<Vec<_>>(), set.get(ix).cloned().ok_or(Errno::INVAL));
    let (first, values) = match command {
        libc::GETPID => return Ok(one?.last_pid as u64),
        libc::GETVAL => return Ok(one?.value as u64),
        libc::GETALL => return done(k.write(argument, &values[..])),
        libc::SETVAL => one.map(|_| (ix, vec![argument as i32]))?,
        libc::SETALL => {
            (0, k.read_array::<u16>(argument, values.len())?.into_iter().map(i32::from).collect())
        }
        _ => {
            let marker = one.map(|_| (ix as u64) << 1 | u64::from(command == libc::GETZCNT))?;
            let waiters = k.scheduler.waiters(Channel::Ipc(id), ANY);
            return Ok(waiters
                .filter(|tid| k.threads[tid].call.as_ref().is_some_and(|call| call.progress == marker))
                .count() as u64);
        }
    };
    require(values.iter().all(|value| (0..=SEMAPHORE_MAX).contains(value)), Errno::RANGE)?;
    for (semaphore, value) in semaphores(k, id, 0)?[first..].iter_mut().zip(values) {
        *semaphore = Semaphore { value, last_pid: pid, ..Semaphore::default() };
    }
    k.notify(Channel::Ipc(id), ANY);
    Ok(0)
}

fn queued_bytes(queue: &VecDeque<(i64, Vec<u8>)>) -> u64 {
    queue.iter().map(|(_, text)| text.len() as u64).sum()
}

pub(super) fn msgget(k: &mut Kernel, key: i32, flags: i32) -> SysResult {
    Ok(k.get_ipc(Kind::Queue, key, flags, |_| Ok(Content::Queue(VecDeque::new(), QUEUE_BYTES)))? as u64)
}

pub(super) fn msgsnd(k: &mut Kernel, id: i32, at: Addr, length: u64, flags: i32) -> SysResult {
    let kind: i64 = k.read(at)?;
    require(kind > 0 && length <= MESSAGE_BYTES_MAX, Errno::INVAL)?;
    let (text, pid, now) = (k.read_array(at + 8, length as usize)?, k.current.pid, k.seconds());
    let object = k.ipc_object(Kind::Queue, id, W_OK)?;
    let Content::Queue(queue, capacity) = &mut object.content else { return Err(Errno::INVAL.into()) };
    if (queued_bytes(queue) + length).max(queue.len() as u64 + 1) > *capacity {
        require(flags & IPC_NOWAIT == 0, Errno::AGAIN)?;
        return Err(Wait::sleep(Channel::Ipc(id), None).into());
    }
    queue.push_back((kind, text));
    (object.pids[0], object.times[0]) = (pid, now);
    k.notify(Channel::Ipc(id), ANY);
    Ok(0)
}

pub(super) fn msgrcv(k: &mut Kernel, id: i32, into: Addr, room: u64, wanted: i64, flags: i32) -> SysResult {
    if flags & libc::MSG_COPY != 0 {
        return Err(k.refuse("copies a message of a queue", Errno::NOSYS));
    }
    let (pid, now) = (k.current.pid, k.seconds());
    let object = k.ipc_object(Kind::Queue, id, R_OK)?;
    let Content::Queue(queue, _) = &mut object.content else { return Err(Errno::INVAL.into()) };
    let mut kinds = queue.iter().map(|(kind, _)| *kind).enumerate();
    let found = match wanted {
        0 => kinds.next(),
        1.. => kinds.find(|(_, kind)| (*kind == wanted) == (flags & libc::MSG_EXCEPT == 0)),
        _ => kinds.filter(|(_, kind)| *kind <= wanted.saturating_neg()).min_by_key(|(_, kind)| *kind),
    };
    let Some((ix, kind)) = found else {
        require(flags & IPC_NOWAIT == 0, Errno::NOMSG)?;
        return Err(Wait::sleep(Channel::Ipc(id), None).into());
    };
    require(queue[ix].1.len() as u64 <= room || flags & libc::MSG_NOERROR != 0, Errno::TOOBIG)?;
    let mut text = queue.remove(ix).unwrap_or_default().1;
    text.truncate(room as usize);
    (object.pids[1], object.times[1]) = (pid, now);
    k.notify(Channel::Ipc(id), ANY);
    k.write(into, &[kind.as_bytes(), &text].concat()[..])?;
    Ok(text.len() as u64)
}
