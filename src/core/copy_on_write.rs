//! State that changes less often than it is cloned.
//!
//! The turmoil harness clones a node for its oracles between two inputs. Parts of the node that the second input leaves alone are then
//! shared instead of copied.

use alloc::sync::Arc;
use core::ops::{Deref, DerefMut};

/// A value whose clones share it until one of them is borrowed mutably.
#[derive(Debug, Clone, Default)]
pub(crate) struct CopyOnWrite<T>(Arc<T>);

impl<T: Clone> CopyOnWrite<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Arc::new(value))
    }

    pub(crate) fn into_inner(self) -> T {
        Arc::unwrap_or_clone(self.0)
    }
}

impl<T> Deref for CopyOnWrite<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Clone> DerefMut for CopyOnWrite<T> {
    fn deref_mut(&mut self) -> &mut T {
        Arc::make_mut(&mut self.0)
    }
}
