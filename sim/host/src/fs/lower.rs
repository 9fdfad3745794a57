//! Looks names up in a directory of the disk, and in the read-only one below it: that of the real machine, or of an image.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use firedrill_image::{Image, Kind, NodeId};

use super::base::{self, RealFile, age};
use super::inode::Lower;
use super::temporary::is_temporary;
use super::{Body, Data, Device, Directory, FileSystem, Ino, Inode, Name, Pin, Position};
use crate::abi::{Nanos, SECOND};

impl FileSystem {
    pub(crate) fn lookup(&mut self, parent: Ino, name: &[u8]) -> Option<Ino> {
        self.mounts.get(Position::of(parent), name).or_else(|| self.lookup_unmounted(parent, name))
    }

    /// Ignores the mount table.
    pub(super) fn lookup_unmounted(&mut self, parent: Ino, name: &[u8]) -> Option<Ino> {
        let directory = self.directory(parent)?;
        if let Some(known) = directory.entries.get(name) {
            return *known;
        }

        let pin = match directory.lower.clone()? {
            Lower::Real(real) if self.temporary.hides(&real, name) => {
                self.temporary.note_miss(&real, name);
                return None;
            }
            Lower::Real(real) => self
                .real_inode(&real, name)
                .map(|inode| self.add(Inode { volume: self[parent].volume, ..inode })),
            Lower::Image(id) => self.add_of_image(id, name),
        };
        let ino = pin.as_ref().map(Pin::ino);
        self.set_entry(parent, name, ino);
        ino.into_iter().for_each(|ino| self.extend_if_bundle(ino, name));
        ino
    }

    pub(super) fn real_inode(&mut self, directory: &Path, name: &[u8]) -> Option<Inode> {
        let mut inode = base::inode(directory, name, self.owner)?;
        if let Body::Symlink(target) = &inode.body {
            self.temporary.show_target(directory, target);
        }

        // The accounts of the real machine mean nothing in a container.
        if self.root.is_some() {
            inode.uid = self.owner;
            inode.gid = self.owner;
            inode.is_owned_by_all = true;
        }
        Some(inode)
    }

    fn add_of_image(&mut self, directory: NodeId, name: &[u8]) -> Option<Pin> {
        let image = Arc::clone(&self.root.as_ref()?.image);
        let Kind::Directory(entries) = &image.node(directory).kind else { return None };
        let id = *entries.get(name)?;

        if let Some(pin) = self.hard_links.get(&id).cloned() {
            self[pin.ino()].links -= 1;
            return Some(pin);
        }

        // The names that nobody has looked up yet count as links too.
        let pin = self.add(inode_of(&image, id));
        if let links @ 2.. = image.node(id).links {
            self[pin.ino()].links = links - 1;
            self.hard_links.insert(id, pin.clone());
        }
        Some(pin)
    }

    /// A program has come to an entry by a path relative to the working directory, so it belongs to the drill.
    pub(crate) fn show_neighbour(&mut self, parent: Ino, name: &[u8]) {
        if let Some(Lower::Real(real)) = self.directory(parent).and_then(|directory| directory.lower.clone())
            && is_temporary(&real)
        {
            self.temporary.show_target(&real, name);
        }
    }

    /// The entries of a directory, in the order of their names.
    pub(crate) fn list(&mut self, parent: Ino) -> Vec<(Name, Ino)> {
        let lower = self.directory(parent).and_then(|directory| directory.lower.clone());
        for name in lower.as_ref().and_then(|lower| self.names_in(lower)).unwrap_or_default() {
            self.lookup_unmounted(parent, &name);
        }

        let Some(directory) = self.directory(parent) else { return Vec::new() };
        // The drill may still refer to a hidden entry.
        directory.lower = lower.filter(|lower| matches!(lower, Lower::Real(real) if is_temporary(real)));
        self.known_entries(parent)
    }

    /// The entries that have been looked up or made so far.
    pub(super) fn known_entries(&self, ino: Ino) -> Vec<(Name, Ino)> {
        if let Body::Directory(directory) = &self[ino].body {
            self.mounts.entries(ino, directory)
        } else {
            Vec::new()
        }
    }

    /// Sorted, so that the indexes of inodes do not depend on the real file system.
    fn names_in(&self, lower: &Lower) -> Option<BTreeSet<Name>> {
        match lower {
            Lower::Real(real) => {
                Some(base::names(real).filter(|name| !self.temporary.hides(real, name)).collect())
            }
            Lower::Image(id) => {
                let Kind::Directory(entries) = &self.root.as_ref()?.image.node(*id).kind else { return None };
                Some(entries.keys().cloned().collect())
            }
        }
    }

    /// Where the real machine has the original content of a file.
    pub(crate) fn real_path(&self, ino: Ino) -> Option<std::path::PathBuf> {
        Some(self.data(ino)?.real.as_ref()?.path.to_path_buf())
    }
}

pub(super) fn inode_of(image: &Image, id: NodeId) -> Inode {
    let node = image.node(id);
    let body = match &node.kind {
        Kind::Directory(_) => {
            Body::Directory(Directory { lower: Some(Lower::Image(id)), ..Directory::default() })
        }
        Kind::File { content, size } => {
            Body::File(Data::over(RealFile::cached(&image.content_path(content)), *size))
        }
        Kind::Symlink(target) => Body::Symlink(target.clone()),
        Kind::Fifo => Body::Fifo,
        Kind::Device => Body::Device(Device::Absent),
    };

    let mut inode = Inode::new(body, node.mode, (node.uid, node.gid), Nanos::from(node.mtime) * SECOND);
    inode.ctime = age();
    inode.capabilities = node.capabilities;
    inode
}
