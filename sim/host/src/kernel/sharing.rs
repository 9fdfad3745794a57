//! What kernels have to know of each other on a shared volume: locks, inotify events, and objects that work within one kernel only.
//!
//! Shared mappings need nothing here, because all hosts have one [`Memory`](crate::mm::Memory), which keeps the views of a file coherent.

use std::ops::{Deref, DerefMut};

use rustix::io::Errno;

use super::{Channel, Kernel};
use crate::abi::{ANY, Pid};
use crate::container::Volume;
use crate::fs::locks::Lock;
use crate::fs::{Ino, KernelState};

/// A kernel between two inputs, with its shared volumes attached.
pub(crate) struct Attached<'k>(&'k mut Kernel);

impl Deref for Attached<'_> {
    type Target = Kernel;

    fn deref(&self) -> &Kernel {
        self.0
    }
}

impl DerefMut for Attached<'_> {
    fn deref_mut(&mut self) -> &mut Kernel {
        self.0
    }
}

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        self.0.detach_volumes();
    }
}

impl Kernel {
    pub(crate) fn attached(&mut self) -> Attached<'_> {
        self.fs.attach_volumes();
        Attached(self)
    }

    /// A missing source ends the drill without a verdict, because a check would find nothing wrong in an empty directory.
    pub(crate) fn resolve_shared_mounts(&mut self) {
        let Err((path, mount)) = self.fs.resolve_shared_mounts() else { return };

        let source = match &mount.volume {
            Volume::Name(name) => format!("{} in the volume `{name}`", mount.subpath.display()),
            Volume::Machine => format!("/{}", mount.subpath.display()),
        };
        self.give_up(
            &format!("cannot mount {}: {source} does not exist", path.display()),
            "Correct the `source` or `subpath`, or create it in a service that starts earlier. An entry of `shared_volumes` can also \
             have `create = true`.",
        );
    }

    /// Publishes this kernel's locks, and leaves the volumes to the next host. Returns whether some host has to be woken.
    pub(crate) fn detach_volumes(&mut self) -> bool {
        let Some(volumes) = &mut self.fs.volumes else { return false };

        let own = volumes.kernels.entry(self.net.hosts.own_index()).or_default();
        own.has_processes = self.processes.values().any(|process| !process.is_zombie());
        own.locks = self.locks.on_shared_volumes();
        own.blocked_by =
            self.processes.iter().filter_map(|(pid, process)| Some((*pid, process.blocked_by?))).collect();

        let must_wake = !volumes.to_wake.is_empty();
        self.fs.detach_volumes();
        must_wake
    }

    /// The kernel ends, and its locks with it.
    pub(super) fn leave_volumes(&mut self) {
        let Some(volumes) = &mut self.fs.volumes else { return };

        volumes.kernels.remove(&self.net.hosts.own_index());
        for (host, other) in volumes.kernels.iter_mut().filter(|(_, other)| !other.awaited.is_empty()) {
            other.unlocked.append(&mut other.awaited);
            volumes.to_wake.insert(*host);
        }
        self.fs.detach_volumes();
    }

    pub(crate) fn shared_state(&mut self) -> Option<&mut KernelState> {
        Some(self.fs.volumes.as_mut()?.kernels.entry(self.net.hosts.own_index()).or_default())
    }

    fn other_kernels(&self) -> impl Iterator<Item = (usize, &KernelState)> {
        let all = self.fs.volumes.iter().flat_map(|volumes| &volumes.kernels);
        all.map(|(host, state)| (*host, state)).filter(|(host, _)| *host != self.net.hosts.own_index())
    }

    /// Takes in what other hosts did since this kernel last ran.
    pub(super) fn receive_shared_changes(&mut self) {
        let Some(own) = self.shared_state() else { return };
        let unlocked = std::mem::take(&mut own.unlocked);
        let events = std::mem::take(&mut own.events);

        for ino in unlocked {
            self.notify(Channel::Locks(ino), ANY);
        }
        if let Some(queue) = &mut self.fs.events {
            queue.extend(events);
        }
    }

    /// The first lock that is in the way, and its host.
    pub(crate) fn conflicting_lock(&self, wanted: &Lock) -> Option<(usize, &Lock)> {
        let own = self.locks.conflict(wanted).map(|lock| (self.net.hosts.own_index(), lock));
        own.or_else(|| {
            self.other_kernels().find_map(|(host, other)| Some((host, other.locks.foreign_conflict(wanted)?)))
        })
    }

    /// Whether a process waits for a record lock of the current one, directly or not.
    pub(crate) fn would_deadlock(&self, holder: (usize, Pid)) -> bool {
        let own = self.net.hosts.own_index();
        let blocker = |(host, pid): &(usize, Pid)| match self.other_kernels().find(|(other, _)| other == host)
        {
            Some((_, other)) => other.blocked_by.get(pid).copied(),
            None if *host == own => self.processes.get(pid)?.blocked_by,
            None => None,
        };

        let foreign: usize = self.other_kernels().map(|(_, other)| other.blocked_by.len()).sum();
        let mut chain = std::iter::successors(Some(holder), blocker).take(self.processes.len() + foreign);
        chain.any(|process| process == (own, self.current.pid))
    }

    /// Wakes the threads of all hosts that wait for a lock on this file.
    pub(crate) fn notify_lock_waiters(&mut self, ino: Ino) {
        self.notify(Channel::Locks(ino), ANY);

        let Some(volumes) = &mut self.fs.volumes else { return };
        for (host, other) in &mut volumes.kernels {
            if other.awaited.remove(&ino) && *host != self.net.hosts.own_index() {
                other.unlocked.insert(ino);
                volumes.to_wake.insert(*host);

                // Computing takes no time, so without a pause this host could always lock the file again first.
                self.breakpoints.is_hit = true;
            }
        }
    }

    /// Ends the run without a verdict if another host uses this socket, FIFO or futex too.
    pub(crate) fn check_endpoint(&mut self, ino: Ino, what: &str) -> Result<(), Errno> {
        let Some((host, _)) = self.other_kernels().find(|(_, other)| other.endpoints.contains(&ino)) else {
            return Ok(());
        };

        let path = self.fs.shown_path(ino);
        let other = self.net.hosts.name(host);
        let what = format!("shares {what} {path} with {other}, which is not simulated on a shared volume");
        self.give_up(&what, "Let the two communicate over TCP, or run both programs in one service.");
        Err(Errno::OPNOTSUPP)
    }

    /// Does the same, and notes that this host uses it.
    pub(crate) fn claim_endpoint(&mut self, ino: Ino, what: &str) -> Result<(), Errno> {
        if ino.is_shared()
            && let Some(own) = self.shared_state()
        {
            own.endpoints.insert(ino);
        }
        self.check_endpoint(ino, what)
    }
}
