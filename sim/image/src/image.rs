//! An opened image.

use std::path::PathBuf;

use crate::config::{Config, ConfigFile};
use crate::hash::ContentHash;
use crate::store::Store;
use crate::tree::{self, Node, NodeId, Tree};

/// An image's configuration, and its files with all layers applied.
#[derive(Debug)]
#[non_exhaustive]
pub struct Image {
    /// The image ID: `sha256:` and the hash of the configuration, which covers all layers.
    pub digest: String,
    /// How a container of this image runs.
    pub config: Config,
    tree: Tree,
    store: Store,
}

impl Image {
    /// The root directory.
    pub const ROOT: NodeId = tree::ROOT;

    pub(crate) fn new(file: &ConfigFile, mut tree: Tree, store: &Store) -> Self {
        tree.count_links();
        let digest = ContentHash::of(&file.json).to_string();
        Self { digest, config: file.config.clone(), tree, store: store.clone() }
    }

    /// The node with this ID, which must come from this image.
    pub fn node(&self, id: NodeId) -> &Node {
        self.tree.node(id)
    }

    /// A read-only regular file with this content. All files with equal content share it.
    pub fn content_path(&self, content: &ContentHash) -> PathBuf {
        self.store.content_path(*content)
    }
}
