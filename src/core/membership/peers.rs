//! All peers in one list, in the order of their ids.
//!
//! Inventories name members in that order, too. So a node that reads one of many finds each member where it left off, instead of
//! looking them all up.

use alloc::vec::Vec;

use super::liveness::Peer;
use crate::id::NodeId;
use crate::map;
use crate::wire::inventory::find_from;

/// One peer for each id.
#[derive(Debug, Clone, Default)]
pub(super) struct Peers(Vec<(NodeId, Peer)>);

impl Peers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Where the peer is, or where it would be.
    pub(super) fn search(&self, id: &NodeId) -> Result<usize, usize> {
        map::search(&self.0, id)
    }

    #[inline(always)]
    pub(super) fn place(&self, id: &NodeId) -> Option<usize> {
        map::position(&self.0, id)
    }

    pub(super) fn at(&mut self, place: usize) -> (&NodeId, &mut Peer) {
        let (id, peer) = &mut self.0[place];
        (id, peer)
    }

    pub(super) fn get(&self, id: &NodeId) -> Option<&Peer> {
        self.place(id).map(|place| &self.0[place].1)
    }

    #[inline(always)]
    pub(super) fn get_mut(&mut self, id: &NodeId) -> Option<&mut Peer> {
        self.place(id).map(|place| &mut self.0[place].1)
    }

    /// The peer, which is `new` if there was none.
    pub(super) fn get_or_insert(&mut self, id: &NodeId, new: impl FnOnce() -> Peer) -> &mut Peer {
        let place = self.search(id).unwrap_or_else(|place| {
            self.0.insert(place, (id.clone(), new()));
            place
        });
        &mut self.0[place].1
    }

    pub(super) fn remove(&mut self, id: &NodeId) {
        if let Some(place) = self.place(id) {
            self.0.remove(place);
        }
    }

    /// Where the peer is whose record has this sum. The search begins at `from`.
    pub(super) fn with_record(&self, sum: u32, from: usize) -> Option<usize> {
        find_from(&self.0, from, |(_, peer)| peer.record_sum == sum)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&NodeId, &Peer)> {
        self.0.iter().map(|(id, peer)| (id, peer))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&NodeId, &mut Peer)> {
        self.0.iter_mut().map(|(id, peer)| (&*id, peer))
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &Peer> {
        self.0.iter().map(|(_, peer)| peer)
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut Peer> {
        self.0.iter_mut().map(|(_, peer)| peer)
    }
}
