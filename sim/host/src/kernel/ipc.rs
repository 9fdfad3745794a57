//! System V shared memory, semaphores and message queues: the objects, their keys and their permissions.

use std::collections::{BTreeMap, VecDeque};

use rustix::io::Errno;

use super::{Channel, Kernel};
use crate::abi::{ANY, IpcPerm, Pid, SECOND, require};
use crate::fs::Pin;
use crate::mm::Role;

/// The most that a semaphore counts: `SEMVMX`.
pub(crate) const SEMAPHORE_MAX: i32 = 32_767;

#[derive(Clone, Default)]
pub(crate) struct Semaphore {
    pub(crate) value: i32,
    pub(crate) last_pid: Pid,
    /// What `SEM_UNDO` adds when each process ends.
    pub(crate) undo: BTreeMap<Pid, i32>,
}

pub(crate) enum Content {
    /// A file in memory, and the size that was asked for.
    Memory(Pin, u64),
    Semaphores(Vec<Semaphore>),
    /// Messages with their types, and how many bytes fit.
    Queue(VecDeque<(i64, Vec<u8>)>, u64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Memory,
    Semaphores,
    Queue,
}

pub(crate) struct Object {
    kind: Kind,
    pub(crate) content: Content,
    pub(crate) permissions: IpcPerm,
    /// Seconds of the last attach or send, of the last detach or receive, and of the last change.
    pub(crate) times: [i64; 3],
    /// Who created it or sent last, and who used it or received last.
    pub(crate) pids: [Pid; 2],
    /// Shared memory outlives its removal while it is attached.
    pub(crate) is_removed: bool,
}

#[derive(Default)]
pub(crate) struct Ipc {
    pub(crate) objects: BTreeMap<i32, Object>,
    last_id: i32,
}

impl Kernel {
    /// `shmget` and its like: finds the object of a key, or makes one.
    pub(crate) fn get_ipc(
        &mut self,
        kind: Kind,
        key: i32,
        flags: i32,
        make: impl FnOnce(&mut Self) -> Result<Content, Errno>,
    ) -> Result<i32, Errno> {
        let is_known = |object: &Object| {
            key != libc::IPC_PRIVATE && (object.kind, object.permissions.key) == (kind, key)
        };
        if let Some((id, _)) = self.ipc.objects.iter().find(|(_, object)| is_known(object)) {
            const EXCLUSIVE: i32 = libc::IPC_CREAT | libc::IPC_EXCL;
            let id = *id;
            require(flags & EXCLUSIVE != EXCLUSIVE, Errno::EXIST)?;
            return self.ipc_object(kind, id, (flags >> 6 | flags >> 3 | flags) & 0o7).map(|_| id);
        }
        require(key == libc::IPC_PRIVATE || flags & libc::IPC_CREAT != 0, Errno::NOENT)?;
        let (content, caller) = (make(self)?, self.ucred());
        let (uid, gid, mode) = (caller.uid, caller.gid, flags.cast_unsigned() & 0o777);
        let permissions =
            IpcPerm { key, uid, gid, creator_uid: uid, creator_gid: gid, mode, ..IpcPerm::default() };
        let pids = [if kind == Kind::Memory { caller.pid } else { 0 }, 0];
        self.ipc.last_id += 1;
        self.ipc.objects.insert(
            self.ipc.last_id,
            Object { kind, content, permissions, times: [0, 0, self.seconds()], pids, is_removed: false },
        );
        Ok(self.ipc.last_id)
    }

    pub(crate) fn seconds(&self) -> i64 {
        (self.clock.wall() / SECOND) as i64
    }

    /// An object that the current process has these permissions for.
    pub(crate) fn ipc_object(&mut self, kind: Kind, id: i32, wanted: i32) -> Result<&mut Object, Errno> {
        if self.ipc.objects.get(&id).is_some_and(|object| object.is_removed) && self.attachments(id) == 0 {
            self.ipc.objects.remove(&id);
        }
        let gone = if self.call.is_retry { Errno::IDRM } else { Errno::INVAL };
        let IpcPerm { mode, uid, gid, .. } =
            self.ipc.objects.get(&id).filter(|object| object.kind == kind).ok_or(gone)?.permissions;
        require(self.credentials().is_granted(mode, (uid, gid), wanted), Errno::ACCESS)?;
        self.ipc.objects.get_mut(&id).ok_or(gone)
    }

    /// How often a segment of shared memory is mapped.
    pub(crate) fn attachments(&self, id: i32) -> u64 {
        let spaces =
            self.processes.values().filter(|process| !process.is_zombie()).map(|process| process.space);
        let regions = spaces.flat_map(|space| self.memory.borrow().regions(space, 0..u64::MAX));
        regions.filter(|region| region.role == Role::SystemV(id)).count() as u64
    }

    pub(super) fn undo_semaphores(&mut self, pid: Pid) {
        let mut changed = Vec::new();
        for (id, object) in &mut self.ipc.objects {
            let Content::Semaphores(set) = &mut object.content else { continue };
            for semaphore in set {
                if let Some(undo) = semaphore.undo.remove(&pid) {
                    (semaphore.value, semaphore.last_pid) =
                        ((semaphore.value + undo).clamp(0, SEMAPHORE_MAX), pid);
                    changed.push(*id);
                }
            }
        }
        changed.into_iter().for_each(|id| self.notify(Channel::Ipc(id), ANY));
    }
}
