//! The file tree of an image, and how a layer changes it: "Applying Changesets" in the OCI image specification.
//!
//! Symbolic links resolve inside the root. A directory has one name, so the tree has no cycles. Node IDs depend only on the layers.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::{Error, Result};
use crate::hash::ContentHash;
use crate::limits::{ENTRIES_MAX, SYMLINKS_MAX, TREE_BYTES_MAX};
use crate::path;

/// Identifies a node within its image. Hard links share one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct NodeId(usize);

pub(crate) const ROOT: NodeId = NodeId(0);

/// The memory for a directory's first entry: `BTreeMap` allocates a node with room for eleven.
const FIRST_ENTRY_BYTES: usize = 384;
/// The memory for each further entry, if the map's nodes are as empty as they can be.
const ENTRY_BYTES: usize = 80;

/// An inode of an image.
#[derive(Debug)]
#[non_exhaustive]
pub struct Node {
    /// The file type, with the content.
    pub kind: Kind,
    /// The permission, setuid, setgid and sticky bits.
    pub mode: u32,
    /// The owner's user ID.
    pub uid: u32,
    /// The group ID.
    pub gid: u32,
    /// The modification time, in seconds since 1970.
    pub mtime: i64,
    /// How many names lead to this node. `.` and `..` do not count, so a directory has one.
    pub links: u32,
    /// The permitted set of the extended attribute `security.capability`, or 0.
    pub capabilities: u64,
}

/// The type and content of a node.
#[derive(Debug)]
pub enum Kind {
    /// A directory with its entries, without `.` and `..`.
    Directory(BTreeMap<Vec<u8>, NodeId>),
    /// A regular file.
    File {
        /// The key for [`Image::content_path`](crate::Image::content_path).
        content: ContentHash,
        /// The length in bytes.
        size: u64,
    },
    /// A symbolic link with its target.
    Symlink(Vec<u8>),
    /// A named pipe.
    Fifo,
    /// A character or block device.
    Device,
}

/// What an entry of a layer does at a normalized path.
pub(crate) struct Change<'a> {
    pub(crate) path: &'a [u8],
    pub(crate) action: Action,
}

pub(crate) enum Action {
    Add(Node),
    /// Makes the path another name for this target.
    HardLink(Vec<u8>),
    /// Hides this name, which lower layers put into the directory.
    Whiteout(Vec<u8>),
    /// Hides all that lower layers put into the directory.
    Opaque,
}

#[derive(Debug)]
pub(crate) struct Tree {
    /// Includes nodes that have lost their names.
    nodes: Vec<Node>,
    /// An estimate of the memory that nodes have allocated. What they free is not subtracted.
    heap_bytes: usize,
}

/// Where a path leads: the last node that exists, and the names below it that do not.
struct Resolved {
    node: NodeId,
    missing: Vec<Vec<u8>>,
}

impl Tree {
    pub(crate) fn new() -> Self {
        Self { nodes: vec![implicit_directory()], heap_bytes: 0 }
    }

    /// Applies the next higher layer.
    pub(crate) fn apply<'a>(&mut self, changes: impl Iterator<Item = Change<'a>> + Clone) -> Result<()> {
        // Whiteouts hide only lower layers, wherever they are in the archive.
        self.apply_whiteouts(changes.clone());
        for Change { path, action } in changes {
            let result = match action {
                Action::Add(node) => self.add(path, node),
                Action::HardLink(target) => self.hard_link(path, &target),
                Action::Whiteout(_) | Action::Opaque => Ok(()),
            };
            result.map_err(|error| error.at(path::quote(path)))?;
        }
        Ok(())
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0]
    }

    fn apply_whiteouts<'a>(&mut self, changes: impl Iterator<Item = Change<'a>> + Clone) {
        let is_whiteout = |change: &Change<'_>| matches!(change.action, Action::Whiteout(_) | Action::Opaque);
        let whiteouts = changes.clone().filter(is_whiteout);
        if whiteouts.clone().next().is_none() {
            return;
        }

        // All are resolved before any is applied, so that their order does not matter.
        let added = changes.filter(|change| !is_whiteout(change)).map(|change| change.path).collect();
        let directories: Vec<_> =
            whiteouts.clone().map(|change| self.lower_directory(change.path, &added)).collect();

        for (change, directory) in whiteouts.zip(directories) {
            let Some(entries) = directory.and_then(|id| self.entries_mut(id)) else { continue };
            if let Action::Whiteout(name) = &change.action {
                entries.remove(name);
            } else {
                entries.clear();
            }
        }
    }

    /// The directory to which a whiteout applies. If its layer replaces a symbolic link on the way, the link's target is not meant.
    fn lower_directory(&self, path: &[u8], added: &BTreeSet<&[u8]>) -> Option<NodeId> {
        let mut ancestor = path;
        while !ancestor.is_empty() {
            if added.contains(ancestor) && self.entries(self.lookup(ancestor)?).is_none() {
                return None;
            }
            ancestor = path::split(ancestor).0;
        }
        self.follow(path)
    }

    fn add(&mut self, path: &[u8], mut node: Node) -> Result<()> {
        // A directory over a directory changes only the attributes.
        if let Kind::Directory(entries) = &mut node.kind
            && let Some(id) = self.lookup(path)
            && let Some(existing) = self.entries_mut(id)
        {
            *entries = std::mem::take(existing);
            self.nodes[id.0] = node;
            return Ok(());
        }

        let id = self.allocate(node)?;
        self.link(path, id)
    }

    fn hard_link(&mut self, path: &[u8], target: &[u8]) -> Result<()> {
        let id = self.lookup(target).filter(|id| self.entries(*id).is_none()).ok_or_else(|| {
            Error::damaged(format!("a hard link to {}, which is missing or a directory", path::quote(target)))
        })?;
        self.link(path, id)
    }

    /// Gives a node a name, replacing what had it. Creates missing parents.
    fn link(&mut self, path: &[u8], id: NodeId) -> Result<()> {
        if path.is_empty() {
            return Err(Error::damaged("the root must be a directory"));
        }

        let (parent, name) = path::split(path);
        let Resolved { node: mut directory, missing } = self.resolve(parent)?;
        for name in missing {
            let child = self.allocate(implicit_directory())?;
            self.insert(directory, name, child)?;
            directory = child;
        }
        self.insert(directory, name.to_vec(), id)
    }

    fn insert(&mut self, directory: NodeId, name: Vec<u8>, id: NodeId) -> Result<()> {
        let entries =
            self.entries_mut(directory).ok_or_else(|| Error::damaged("a parent is not a directory"))?;
        let entry_bytes = if entries.is_empty() { FIRST_ENTRY_BYTES } else { ENTRY_BYTES };
        let name_bytes = allocation_bytes(&name);
        if entries.insert(name, id).is_none() {
            self.charge(entry_bytes + name_bytes)?;
        }
        Ok(())
    }

    fn charge(&mut self, bytes: usize) -> Result<()> {
        self.heap_bytes += bytes;
        if self.heap_bytes > TREE_BYTES_MAX {
            return Err(Error::too_large(format!(
                "{} MiB of memory for the directories and links of all layers together",
                TREE_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    fn allocate(&mut self, node: Node) -> Result<NodeId> {
        if self.nodes.len() == ENTRIES_MAX {
            return Err(Error::too_large(format!("{ENTRIES_MAX} files in all layers together")));
        }
        if let Kind::Symlink(target) = &node.kind {
            self.charge(allocation_bytes(target))?;
        }

        self.nodes.push(node);
        Ok(NodeId(self.nodes.len() - 1))
    }

    /// Finds a node as `lstat` does.
    fn lookup(&self, path: &[u8]) -> Option<NodeId> {
        if path.is_empty() {
            return Some(ROOT);
        }
        let (parent, name) = path::split(path);
        self.entries(self.follow(parent)?)?.get(name).copied()
    }

    /// Finds a node as `stat` does.
    fn follow(&self, path: &[u8]) -> Option<NodeId> {
        let resolved = self.resolve(path).ok()?;
        resolved.missing.is_empty().then_some(resolved.node)
    }

    fn resolve(&self, path: &[u8]) -> Result<Resolved> {
        let mut pending: Vec<_> = path::components(path).rev().collect();
        let mut walked = Vec::new();
        let mut missing = Vec::new();
        let mut symlinks = 0;

        loop {
            let node = walked.last().copied().unwrap_or(ROOT);
            let Some(name) = pending.pop() else { return Ok(Resolved { node, missing }) };
            if name == b".." {
                if missing.pop().is_none() {
                    walked.pop();
                }
                continue;
            }

            let entries = self.entries(node).filter(|_| missing.is_empty());
            let Some(&child) = entries.and_then(|entries| entries.get(name)) else {
                missing.push(name.to_vec());
                continue;
            };
            let Kind::Symlink(target) = &self.node(child).kind else {
                walked.push(child);
                continue;
            };

            symlinks += 1;
            if symlinks > SYMLINKS_MAX {
                return Err(Error::damaged("too many levels of symbolic links"));
            }
            if target.starts_with(b"/") {
                walked.clear();
            }
            pending.extend(path::components(target).rev());
        }
    }

    /// Completes the tree after its last layer.
    pub(crate) fn count_links(&mut self) {
        let mut pending = vec![ROOT];
        while let Some(id) = pending.pop() {
            self.nodes[id.0].links += 1;
            pending.extend(self.entries(id).into_iter().flat_map(BTreeMap::values));
        }
    }

    fn entries(&self, id: NodeId) -> Option<&BTreeMap<Vec<u8>, NodeId>> {
        if let Kind::Directory(entries) = &self.node(id).kind { Some(entries) } else { None }
    }

    fn entries_mut(&mut self, id: NodeId) -> Option<&mut BTreeMap<Vec<u8>, NodeId>> {
        if let Kind::Directory(entries) = &mut self.nodes[id.0].kind { Some(entries) } else { None }
    }
}

/// The size of the chunk in which glibc's `malloc` keeps these bytes.
fn allocation_bytes(bytes: &[u8]) -> usize {
    (bytes.len() + 8).next_multiple_of(16).max(32)
}

/// A directory for which no layer has an entry.
fn implicit_directory() -> Node {
    let kind = Kind::Directory(BTreeMap::new());
    Node { kind, mode: 0o755, uid: 0, gid: 0, mtime: 0, links: 0, capabilities: 0 }
}
