//! Volumes that several containers mount, as on one Docker host.
//!
//! Their inodes belong to the run and not to a disk, and each volume has its own journal. Only one host runs at
//! a time, and it [attaches](FileSystem::attach_volumes) them to its file system for that long.
//!
//! Invariant: a shared directory has only shared entries. What one container mounts inside it is in that container's
//! [mount table](super::mounts).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Arc;

use firedrill_image::{Image, Kind, NodeId};

use super::base::age;
use super::journal::{VolumeJournal, VolumeJournals};
use super::locks::Locks;
use super::lower::inode_of;
use super::{Body, Directory, Event, FileSystem, Ino, Inode};
use crate::abi::Pid;
use crate::container::{SharedMount, Volume};

thread_local! {
    /// The volumes of the run on this thread, while no host has them attached.
    static DETACHED: RefCell<Option<Box<Volumes>>> = const { RefCell::new(None) };
}

#[derive(Default)]
pub(crate) struct Volumes {
    pub(super) inodes: Vec<Option<Box<Inode>>>,
    pub(super) last_number: u64,
    roots: BTreeMap<Volume, Ino>,
    pub(super) journals: VolumeJournals,
    /// The directories that have received the files of an image.
    populated: BTreeSet<Ino>,
    /// The running kernels, by the index of their host.
    pub(crate) kernels: BTreeMap<usize, KernelState>,
    /// The hosts that have to run because of what another one did.
    pub(crate) to_wake: BTreeSet<usize>,
}

/// What one kernel shows to the others, and what they leave for it.
#[derive(Default)]
pub(crate) struct KernelState {
    pub(crate) has_processes: bool,
    pub(crate) locks: Locks,
    /// For each process that waits for a record lock, the host and the process that hold it.
    pub(crate) blocked_by: BTreeMap<Pid, (usize, Pid)>,
    /// Files on which it waits for the lock of another host.
    pub(crate) awaited: BTreeSet<Ino>,
    /// Awaited files whose locks have changed since.
    pub(crate) unlocked: BTreeSet<Ino>,
    /// The union of its inotify masks for each inode.
    pub(crate) watches: BTreeMap<Ino, u32>,
    pub(crate) events: Vec<Event>,
    /// Sockets, FIFOs and files with futexes that it uses. Their state is inside that kernel.
    pub(crate) endpoints: BTreeSet<Ino>,
}

impl Volumes {
    /// A new run begins on this thread.
    pub(crate) fn reset() {
        DETACHED.take();
    }

    /// Makes the writes of the set-up durable, also those of hosts that have ended.
    pub(crate) fn end_setup() {
        DETACHED
            .with_borrow_mut(|volumes| volumes.iter_mut().for_each(|volumes| volumes.journals.end_setup()));
    }

    /// The other hosts that mount a volume which this one has changed since the set-up.
    pub(crate) fn sharers_of(writer: usize) -> BTreeSet<usize> {
        let sharers = DETACHED.with_borrow(|volumes| Some(volumes.as_ref()?.journals.sharers_of(writer)));
        sharers.unwrap_or_default()
    }

    pub(crate) fn take_hosts_to_wake() -> BTreeSet<usize> {
        let hosts = DETACHED.with_borrow_mut(|volumes| Some(std::mem::take(&mut volumes.as_mut()?.to_wake)));
        hosts.unwrap_or_default()
    }

    /// Passes an inotify event to the other hosts that watch its inode.
    pub(super) fn broadcast(&mut self, from: usize, event: &Event) {
        for (host, kernel) in self.kernels.iter_mut().filter(|(host, _)| **host != from) {
            if kernel.watches.get(&event.ino).is_some_and(|mask| mask & event.mask != 0) {
                kernel.events.push(event.clone());
                self.to_wake.insert(*host);
            }
        }
    }
}

impl FileSystem {
    /// Has to come before any access to a shared inode.
    pub(crate) fn attach_volumes(&mut self) {
        if self.sharing_host.is_some() && self.volumes.is_none() {
            self.volumes = Some(DETACHED.take().unwrap_or_default());
        }
    }

    pub(crate) fn detach_volumes(&mut self) {
        if let Some(volumes) = self.volumes.take() {
            DETACHED.set(Some(volumes));
        }
    }

    /// The inode that a mount shows. The first host to ask creates the volume. `None` while no volumes are attached, or if the
    /// mounted part is missing.
    pub(super) fn open_volume(&mut self, mount: &SharedMount) -> Option<Ino> {
        let mut ino = match self.volumes.as_ref()?.roots.get(&mount.volume) {
            Some(root) => *root,
            None => self.create_volume(&mount.volume)?,
        };

        let number = self[ino].volume?;
        self.volumes.as_mut()?.journals.all[number as usize].mounted_by.extend(self.sharing_host);

        if mount.volume == Volume::Machine {
            self.temporary.show_target(Path::new("/"), mount.subpath.as_os_str().as_bytes());
        }
        for name in mount.subpath.iter().map(OsStrExt::as_bytes) {
            ino = match self.lookup_unmounted(ino, name) {
                Some(found) => found,
                None if mount.create => self.make_directory(ino, name),
                None => return None,
            };
        }
        Some(ino)
    }

    fn create_volume(&mut self, volume: &Volume) -> Option<Ino> {
        let is_real = *volume == Volume::Machine;
        let directory = Directory::over(is_real.then(|| Path::new("/").into()));

        let mut inode = Inode::new(Body::Directory(directory), 0o755, (0, 0), age());
        inode.is_owned_by_all = is_real;
        inode.volume = Some(self.volumes.as_ref()?.roots.len() as u32);
        inode.links = 1;

        let ino = self.add(inode).ino();
        let volumes = self.volumes.as_mut()?;
        volumes.roots.insert(volume.clone(), ino);
        volumes.journals.all.push(VolumeJournal::default());
        Some(ino)
    }

    /// Copies what the image has at the mount point into each volume that is still empty, as Docker does when it creates a container.
    pub(crate) fn populate_volumes(&mut self) -> Option<()> {
        let image = Arc::clone(&self.root.as_ref()?.image);

        for (directory, id) in std::mem::take(&mut self.mounts.to_populate) {
            if !self.volumes.as_ref()?.populated.contains(&directory)
                && self.copy_directory(&image, id, directory)
            {
                self.volumes.as_mut()?.populated.insert(directory);
            }
        }
        Some(())
    }

    /// Returns whether the image has any entry there. The copy is eager, because the other hosts may have other images.
    fn copy_directory(&mut self, image: &Image, id: NodeId, directory: Ino) -> bool {
        let node = image.node(id);
        let Kind::Directory(entries) = &node.kind else { return false };

        let inode = &mut self[directory];
        inode.permissions = node.mode;
        inode.uid = node.uid;
        inode.gid = node.gid;

        for (name, child) in entries {
            if matches!(image.node(*child).kind, Kind::Directory(_)) {
                // It exists already if it leads to a mount point or a working directory.
                let inner = self
                    .lookup_unmounted(directory, name)
                    .unwrap_or_else(|| self.make_directory(directory, name));
                self.copy_directory(image, *child, inner);
            } else {
                let pin = self.add(Inode { volume: self[directory].volume, ..inode_of(image, *child) });
                self.set_entry(directory, name, Some(pin.ino()));
            }
        }
        !entries.is_empty()
    }
}
