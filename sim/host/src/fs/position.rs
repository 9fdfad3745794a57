//! Tracks the mount through which a path reaches a shared inode.
//!
//! A container can mount one shared directory several times. As in Linux, the mount decides whether a file is writable, where `..` leads,
//! and whether a rename crosses devices. An inode of the container's own disk has only one path, and needs none of this.
//!
//! Invariant: the mount point of a mount lies in an earlier mount or in none, so following `..` ends.

use super::{FileSystem, Ino, Name, Pin};

/// An index into the container's [`VolumeMount`]s.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MountId(usize);

/// An inode as a path reached it, like Linux's `struct path`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) ino: Ino,
    /// The innermost mount of a shared volume on that path.
    pub(crate) mount: Option<MountId>,
}

impl Position {
    pub(crate) const fn of(ino: Ino) -> Self {
        Self { ino, mount: None }
    }

    /// False only for a shared inode that is known to be reached through another mount.
    pub(super) fn may_be_in(self, mount: Option<MountId>) -> bool {
        !self.ino.is_shared() || self.mount.zip(mount).is_none_or(|(own, other)| own == other)
    }
}

/// One mount of a shared volume, or of a part of it.
pub(super) struct VolumeMount {
    pub(super) root: Pin,
    /// The directory with the mount point. It is pinned because another container can remove it.
    pub(super) parent: Pin,
    /// The mount through which that directory is reached.
    pub(super) outer: Option<MountId>,
    pub(super) name: Name,
    pub(super) is_read_only: bool,
}

impl FileSystem {
    /// Looks up a name in a directory, and enters the mount at that name if there is one.
    pub(crate) fn enter(&mut self, directory: Position, name: &[u8]) -> Option<Position> {
        let Some(ino) = self.mounts.get(directory, name) else {
            return Some(Position { ino: self.lookup_unmounted(directory.ino, name)?, ..directory });
        };

        let entered = self.mounts.of_volumes.iter().rposition(|mount| {
            let is_here =
                mount.root.ino() == ino && mount.parent.ino() == directory.ino && mount.name == name;
            is_here && directory.may_be_in(mount.outer)
        });

        Some(Position { ino, mount: entered.map(MountId).or(directory.mount) })
    }

    /// The directory from which a position is reached, and its name there.
    pub(crate) fn parent_of(&self, position: Position) -> (Position, &[u8]) {
        let (parent, name) = match self.volume_mount(position) {
            Some(mount) if mount.root.ino() == position.ino => {
                return (Position { ino: mount.parent.ino(), mount: mount.outer }, &mount.name);
            }
            Some(_) => (self[position.ino].parent, &self[position.ino].name[..]),
            None => self.location(position.ino),
        };
        (Position { ino: parent, ..position }, name)
    }

    /// Whether a file can be renamed or linked from one position to the other. Linux refuses that even between mounts of one file system.
    pub(crate) fn is_same_mount(&self, from: Position, to: Position) -> bool {
        let is_same_device = self[from.ino].device() == self[to.ino].device();
        is_same_device && (!from.ino.is_shared() || from.mount == to.mount)
    }

    pub(super) fn volume_mount(&self, position: Position) -> Option<&VolumeMount> {
        let MountId(index) = position.mount?;
        position.ino.is_shared().then(|| &self.mounts.of_volumes[index])
    }
}
