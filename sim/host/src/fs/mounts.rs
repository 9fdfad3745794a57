//! The mounts of a container: bind mounts, volumes, tmpfs, and which of them are read-only.
//!
//! Most mounts are ordinary directory entries. The mount table has those that cross between the container's disk and a
//! [shared volume](super::shared), which other containers must not see.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use firedrill_image::{Image, NodeId};

use super::inode::Lower;
use super::lower::inode_of;
use super::position::VolumeMount;
use super::{Body, Directory, FileSystem, Ino, MountId, Name, Pin, Position};
use crate::container::{Root, SharedMount, Volume};

#[derive(Default)]
pub(super) struct Mounts {
    /// What is mounted in each directory. These entries hide those of the directory itself.
    table: BTreeMap<Ino, BTreeMap<Name, Vec<Mounted>>>,
    /// The mounts of shared volumes, oldest first. Those that were replaced stay, because open files may refer to them.
    pub(super) of_volumes: Vec<VolumeMount>,
    /// One mount point for the root of each shared mount, to name an inode whose path is unknown.
    locations: BTreeMap<Ino, (Ino, Name)>,
    /// Whether each mount on the own disk is writable, by its root. Empty if all are.
    writable: BTreeMap<Ino, bool>,
    /// The directories of the image that volumes cover, by mount point.
    covered: BTreeMap<PathBuf, NodeId>,
    /// Shared volumes, each with the directory of the image that it starts from.
    pub(super) to_populate: Vec<(Ino, NodeId)>,
}

/// An entry of the mount table.
struct Mounted {
    root: Pin,
    /// The one mount of a shared directory that has this entry. `None` if all have it.
    outer: Option<MountId>,
}

impl Mounts {
    /// The latest mount at a name. A position without a mount stands for all mounts of its directory.
    pub(super) fn get(&self, parent: Position, name: &[u8]) -> Option<Ino> {
        let mut candidates = self.table.get(&parent.ino)?.get(name)?.iter();
        candidates.rfind(|mounted| parent.may_be_in(mounted.outer)).map(|mounted| mounted.root.ino())
    }

    /// The known entries of a directory as this container sees them, in the order of their names.
    pub(super) fn entries(&self, ino: Ino, directory: &Directory) -> Vec<(Name, Ino)> {
        let own = directory.entries.iter().filter_map(|(name, entry)| Some((name.clone(), (*entry)?)));
        let Some(mounted) = self.table.get(&ino) else { return own.collect() };

        let mut all: BTreeMap<Name, Ino> = own.collect();
        all.extend(
            mounted.iter().filter_map(|(name, stacked)| Some((name.clone(), stacked.last()?.root.ino()))),
        );
        all.into_iter().collect()
    }
}

impl FileSystem {
    /// Sets up the disk of a container. What it gets of the real machine belongs to `owner`.
    pub(crate) fn format_container(&mut self, root: &Root, owner: u32) {
        self.root = Some(root.clone());
        self.add(inode_of(&root.image, Image::ROOT));
        self[Self::ROOT].links = 1;
        self.mount_kernel();

        for path in root.mount_points() {
            if let Some(Directory { lower: Some(Lower::Image(id)), .. }) =
                self.find(path).and_then(|ino| self.directory(ino))
            {
                let id = *id;
                self.mounts.covered.insert(path.to_owned(), id);
            }
        }

        self.owner = owner;
        self.mount_tmpfs(Path::new("/dev/shm"), Directory::default(), 0o1777);
        for path in root.mount_points() {
            self.mount(path, root);
        }
        self.note_read_only_mounts(root);

        let working_dir = self.make_directories(&root.working_dir);
        self.aliased.push(working_dir);
    }

    /// Empties each tmpfs of a container. The mounts inside keep their files.
    pub(super) fn remount_tmpfs(&mut self, root: &Root) {
        let shared_memory = Path::new("/dev/shm");
        let mut tmpfs: BTreeSet<&Path> = root.tmpfs.iter().map(PathBuf::as_path).collect();
        if !root.shared.contains_key(shared_memory) {
            tmpfs.insert(shared_memory);
        }

        for path in tmpfs {
            self.replace_mount(path, root, |fs| fs.mount_tmpfs(path, Directory::default(), 0o1777));
        }
    }

    /// Docker resolves the source of each mount when a container starts, and another one may have created or replaced it.
    ///
    /// Fails with the mount point and the mount whose source is missing.
    pub(crate) fn resolve_shared_mounts(&mut self) -> Result<(), (PathBuf, SharedMount)> {
        let Some(root) = self.sharing_host.and_then(|_| self.root.clone()) else { return Ok(()) };
        debug_assert!(self.volumes.is_some(), "a running host has its volumes attached");

        for (path, mount) in &root.shared {
            let ino = self.open_volume(mount).ok_or_else(|| (path.clone(), mount.clone()))?;
            if self.find(path) != Some(ino) {
                self.replace_mount(path, &root, |fs| fs.mount_at(path, ino));
                self.aliased[0] = self.make_directories(&root.working_dir);
            }
        }
        Ok(())
    }

    /// Docker creates a missing working directory at each start. `None` if something else is in its way.
    pub(crate) fn restore_working_dir(&mut self) -> Option<()> {
        let working_dir = self.root.as_ref()?.working_dir.clone();
        let missing: Vec<&Path> =
            working_dir.ancestors().take_while(|path| self.find(path).is_none()).collect();

        for path in missing.into_iter().rev() {
            let parent = self.find(path.parent()?)?;
            let name = path.file_name()?.as_bytes();
            if !self[parent].is_directory() || self.lookup(parent, name).is_some() {
                return None;
            }

            // This goes through the journal, so that a power loss undoes it in order with the removal of the old directory.
            let directory = self.new_directory(parent);
            self.link(parent, name, directory.ino());
        }
        Some(())
    }

    /// The lines of `/proc/mounts` for shared volumes.
    pub(crate) fn shared_mount_lines(&self) -> String {
        let paths = self.root.iter().flat_map(|root| root.shared.keys());
        paths
            .map(|path| {
                let access = if self.is_mounted_read_only(path) { "ro" } else { "rw" };
                format!(
                    "/dev/sdb {} ext4 {access},relatime 0 0\n",
                    path.to_string_lossy().replace(' ', "\\040")
                )
            })
            .collect()
    }

    /// Replaces what is at a path. The mounts below that path stay.
    pub(super) fn replace_mount(&mut self, path: &Path, root: &Root, replace: impl FnOnce(&mut Self)) {
        let mut nested = Vec::new();
        for inner in root.mount_points().into_iter().filter(|inner| inner.starts_with(path) && *inner != path)
        {
            nested.extend(self.find(inner).map(|ino| (inner, self[ino].pin())));
        }

        replace(self);

        for (inner, pin) in nested {
            if pin.ino().is_shared() || self.find(inner) != Some(pin.ino()) {
                self.mounts.locations.remove(&pin.ino());
                self.mount_at(inner, pin.ino());
            }
        }
        self.note_read_only_mounts(root);
    }

    fn mount(&mut self, path: &Path, root: &Root) -> Option<()> {
        let covered = self.mounts.covered.get(path).copied();

        // Another service may have to create a subpath first.
        if let Some(shared) = root.shared.get(path)
            && (shared.volume == Volume::Machine || shared.subpath.as_os_str().is_empty())
            && let Some(ino) = self.open_volume(shared)
        {
            if matches!(shared.volume, Volume::Name(_)) && !shared.nocopy {
                self.mounts.to_populate.extend(covered.map(|id| (ino, id)));
            }
            self.mount_at(path, ino);
        } else if let Some(source) = root.mounts.get(path) {
            let inode = self.real_inode(source.parent()?, source.file_name()?.as_bytes())?;
            let pin = self.add(inode);
            self.mount_at(path, pin.ino());
        } else if root.tmpfs.iter().any(|tmpfs| tmpfs == path) {
            self.mount_tmpfs(path, Directory::default(), 0o1777);
        } else if !root.mount_points().iter().any(|outer| path.starts_with(outer) && *outer != path) {
            self.make_directories(path);
        } else if let Some(id) = covered {
            // A volume begins with the files of the image even inside another mount: `node_modules` is often kept that way.
            let pin = self.add(inode_of(&root.image, id));
            self.mount_at(path, pin.ino());
        } else {
            let (parent, name) = self.mount_point(path);
            self.install_in(parent, &name, Body::Directory(Directory::default()), 0o755);
        }
        Some(())
    }

    fn mount_at(&mut self, path: &Path, ino: Ino) {
        let (parent, name) = self.mount_point(path);
        self.place(parent, &name, ino);

        if ino.is_shared() {
            self.mounts.of_volumes.push(VolumeMount {
                root: self[ino].pin(),
                parent: self[parent.ino].pin(),
                outer: parent.mount,
                name,
                is_read_only: self.is_mounted_read_only(path),
            });
        }
    }

    fn is_mounted_read_only(&self, path: &Path) -> bool {
        self.root.iter().flat_map(|root| &root.read_only).any(|listed| listed == path)
    }

    /// Shows an inode under a name, to this host alone.
    pub(super) fn place(&mut self, directory: Position, name: &[u8], ino: Ino) {
        let parent = directory.ino;
        if !ino.is_shared() && !parent.is_shared() && !self.is_mount_point(parent, name) {
            self.set_entry(parent, name, Some(ino));
            return;
        }

        if !ino.is_shared() {
            let inode = &mut self[ino];
            inode.links = 1;
            inode.parent = parent;
            inode.name = name.to_vec();
        } else if !self.mounts.locations.keys().any(|outer| self.is_within(ino, *outer)) {
            self.mounts.locations.insert(ino, (parent, name.to_vec()));
        }

        let root = self[ino].pin();
        let stacked = self.mounts.table.entry(parent).or_default().entry(name.to_vec()).or_default();
        stacked.retain(|older| !directory.may_be_in(older.outer));
        stacked.push(Mounted { root, outer: directory.mount });
    }

    pub(crate) fn is_mount_point(&self, parent: Ino, name: &[u8]) -> bool {
        self.mounts.get(Position::of(parent), name).is_some()
    }

    /// The directory and the name under which this host has an inode.
    pub(crate) fn location(&self, ino: Ino) -> (Ino, &[u8]) {
        match self.mounts.locations.get(&ino) {
            Some((parent, name)) => (*parent, name),
            None => (self[ino].parent, &self[ino].name),
        }
    }

    /// The entry that a mount replaces. Like Linux, it follows a symbolic link.
    pub(super) fn mount_point(&mut self, path: &Path) -> (Position, Name) {
        if let Some(found) =
            self.locate(path).filter(|found| found.ino != Self::ROOT && self[found.ino].links == 1)
        {
            let (parent, name) = self.parent_of(found);
            return (parent, name.to_vec());
        }

        let parent = self.locate_or_make(path.parent().unwrap_or(path));
        (parent, path.file_name().unwrap_or_default().as_bytes().to_vec())
    }

    fn note_read_only_mounts(&mut self, root: &Root) {
        if root.read_only.is_empty() {
            return;
        }

        let mut paths = root.mount_points();
        paths.extend(root.read_only.iter().map(PathBuf::as_path));
        paths.extend(["/", "/dev"].map(Path::new));

        self.mounts.writable.clear();
        for path in paths {
            let Some(ino) = self.find(path).filter(|ino| !ino.is_shared()) else { continue };
            *self.mounts.writable.entry(ino).or_default() |= !self.is_mounted_read_only(path);
        }
    }

    /// Whether a change at this position fails with `EROFS`.
    pub(crate) fn is_read_only(&self, position: Position) -> bool {
        if let Some(mount) = self.volume_mount(position) {
            return mount.is_read_only;
        }

        let ino = position.ino;
        let is_anonymous = self[ino].is_volatile && self[ino].links == 0;
        if self.mounts.writable.is_empty() || is_anonymous {
            return false;
        }

        let lineage = std::iter::successors(Some(ino), |ino| (*ino != Self::ROOT).then(|| self[*ino].parent));
        let mut on_own_disk = lineage.take_while(|above| !above.is_shared());
        on_own_disk.find_map(|above| self.mounts.writable.get(&above)) == Some(&false)
    }
}
