//! Where an endpoint keeps its node.

use alloc::sync::Arc;
use core::ops::{Deref, DerefMut};

use crate::node::Node;

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "the large variant is the one in production")]
pub(super) enum NodeSlot {
    Owned(Node),
    /// For a simulator that takes a snapshot after every input. The node is copied only if it changes while one is alive.
    Shared(Arc<Node>),
}

impl Deref for NodeSlot {
    type Target = Node;

    #[inline]
    fn deref(&self) -> &Node {
        match self {
            Self::Owned(node) => node,
            Self::Shared(node) => node,
        }
    }
}

impl DerefMut for NodeSlot {
    fn deref_mut(&mut self) -> &mut Node {
        match self {
            Self::Owned(node) => node,
            Self::Shared(node) => Arc::make_mut(node),
        }
    }
}
