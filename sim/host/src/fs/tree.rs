//! Copies a directory from one disk to another, for a volume that a one-shot service has filled.
//!
//! Absent: hard links, whose names become separate files, and extended attributes.

use std::path::Path;

use super::inode::Lower;
use super::{Body, Directory, FileSystem, Ino, Inode, Name, Position};
use crate::abi::Nanos;

pub(crate) struct Tree {
    /// A directory has no entries here.
    body: Body,
    permissions: u32,
    owner: (u32, u32),
    is_owned_by_all: bool,
    mtime: Nanos,
    /// `None` for a name of the real directory that was removed.
    children: Vec<(Name, Option<Self>)>,
}

impl FileSystem {
    pub(crate) fn copy_tree(&mut self, path: &Path) -> Option<Tree> {
        self.find(path).map(|ino| self.tree_of(ino))
    }

    fn tree_of(&mut self, ino: Ino) -> Tree {
        // The other disk may have another image. A real directory can stay below the copy.
        if let Some(Directory { lower: Some(Lower::Image(_)), .. }) = self.directory(ino) {
            self.list(ino);
        }

        let mut body = self[ino].body.clone();
        let mut children = Vec::new();
        if let Body::Directory(directory) = &mut body {
            let entries = std::mem::take(&mut directory.entries);
            children.extend(
                entries.into_iter().map(|(name, child)| (name, child.map(|child| self.tree_of(child)))),
            );
        }

        let Inode { permissions, uid, gid, mtime, is_owned_by_all, .. } = self[ino];
        Tree { body, permissions, owner: (uid, gid), mtime, is_owned_by_all, children }
    }

    /// Replaces what is at a path. The mounts below it stay.
    pub(crate) fn mount_tree(&mut self, path: &Path, tree: &Tree) {
        let Some(root) = self.root.clone() else { return };
        self.replace_mount(path, &root, |fs| {
            let (parent, name) = fs.mount_point(path);
            fs.add_tree(parent, &name, tree);
        });
        self.aliased[0] = self.find(&root.working_dir).unwrap_or(self.aliased[0]);
    }

    fn add_tree(&mut self, parent: Position, name: &[u8], tree: &Tree) {
        let pin = self.add(Inode::new(tree.body.clone(), tree.permissions, tree.owner, tree.mtime));
        self[pin.ino()].is_owned_by_all = tree.is_owned_by_all;
        self.place(parent, name, pin.ino());

        for (name, child) in &tree.children {
            match child {
                Some(child) => self.add_tree(Position::of(pin.ino()), name, child),
                None => _ = self.set_entry(pin.ino(), name, None),
            }
        }
    }
}
