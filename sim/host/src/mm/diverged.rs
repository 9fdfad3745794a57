//! A page that differs between the users of a [segment](super::segment), with the copy of each.

use std::rc::Rc;

use super::SpaceId;
use crate::abi::PAGE;
use crate::platform::memory::{self as host, Chunks, PageCopy};

/// After how many switches without a write a hot page goes cold. A fault costs as much as `FAULT_IN_COPIES` copies, so one
/// that comes sooner than that after cooling doubles this.
const PATIENCE_MIN: u16 = 8;
const FAULT_IN_COPIES: u32 = 32;
const PATIENCE_MAX: u16 = 2048;

pub(super) struct Diverged {
    /// What those see who have no copy of their own.
    original: Rc<PageCopy>,
    /// In the order of their users.
    copies: Vec<(SpaceId, Rc<PageCopy>)>,
    /// Outside of these, every copy equals the original.
    chunks: Chunks,
    /// Switches since it changed, and after how many it goes cold.
    idle: u16,
    patience: u16,
    /// The switch at which it went cold.
    pub(super) cooled: u32,
}

impl Diverged {
    /// The page at this address, which all users see so far.
    pub(super) fn from(address: u64) -> Self {
        let mut original = Rc::new(PageCopy([0; PAGE as usize]));
        host::read(address, &mut Rc::make_mut(&mut original).0);
        Self { original, copies: Vec::new(), chunks: 0, idle: 0, patience: PATIENCE_MIN, cooled: 0 }
    }

    fn find(&self, user: SpaceId) -> Result<usize, usize> {
        self.copies.binary_search_by_key(&user, |(user, _)| *user)
    }

    fn copy_of(&self, user: SpaceId) -> &Rc<PageCopy> {
        self.find(user).map_or(&self.original, |place| &self.copies[place].1)
    }

    fn set_copy(&mut self, user: SpaceId, copy: Rc<PageCopy>) {
        match self.find(user) {
            Ok(place) => self.copies[place].1 = copy,
            Err(place) => self.copies.insert(place, (user, copy)),
        }
    }

    pub(super) fn inherit(&mut self, child: SpaceId, parent: SpaceId) {
        if let Ok(place) = self.find(parent) {
            self.set_copy(child, Rc::clone(&self.copies[place].1));
        }
    }

    pub(super) fn forget(&mut self, user: SpaceId) {
        if let Ok(place) = self.find(user) {
            self.copies.remove(place);
        }
    }

    /// Whether the page at this address equals the original.
    pub(super) fn is_at(&self, address: u64) -> bool {
        host::equals(address, &self.original.0)
    }

    /// Takes over what these users see of another page.
    pub(super) fn absorb(&mut self, other: &Self, users: impl Iterator<Item = SpaceId>) {
        self.chunks |= other.chunks | other.original.differences(&self.original);
        users.for_each(|user| self.set_copy(user, Rc::clone(other.copy_of(user))));
    }

    pub(super) fn read(&self, user: SpaceId, offset: usize, into: &mut [u8]) {
        into.copy_from_slice(&self.copy_of(user).0[offset..][..into.len()]);
    }

    /// Puts the copy of `user` in place.
    pub(super) fn restore(&self, address: u64, user: SpaceId) {
        host::write(address, &self.copy_of(user).0);
    }

    /// It is used again, at this switch.
    pub(super) fn warm(&mut self, switch: u32) {
        let was_missed = switch.wrapping_sub(self.cooled) < FAULT_IN_COPIES;
        let patience = if was_missed { self.patience * 2 } else { self.patience / 2 };
        (self.idle, self.patience) = (0, patience.clamp(PATIENCE_MIN, PATIENCE_MAX));
    }

    /// Brings the copy of `owner` up to date, and leaves it shared as long as it is the same. Returns whether it has changed.
    pub(super) fn save(&mut self, address: u64, owner: SpaceId) -> bool {
        if host::equals(address, &self.copy_of(owner).0) {
            return false;
        }
        let place = self.find(owner).unwrap_or_else(|place| {
            self.copies.insert(place, (owner, Rc::clone(&self.original)));
            place
        });
        let copy = Rc::make_mut(&mut self.copies[place].1);
        host::read(address, &mut copy.0);
        self.chunks |= copy.differences(&self.original);
        true
    }

    /// Saves the copy of `owner`, and puts that of `user` in place. Returns whether the page should go cold.
    pub(super) fn switch(&mut self, address: u64, owner: Option<SpaceId>, user: SpaceId) -> bool {
        let has_changed = owner.and_then(|owner| self.exchange(address, owner, user)).unwrap_or_else(|| {
            let has_changed = owner.is_some_and(|owner| self.save(address, owner));
            self.restore(address, user);
            has_changed
        });
        self.idle = if has_changed { 0 } else { self.idle + 1 };
        self.idle >= self.patience
    }

    /// The same in one pass, if `owner` shares its copy with nobody.
    fn exchange(&mut self, address: u64, owner: SpaceId, user: SpaceId) -> Option<bool> {
        let own = self.find(owner).ok()?;
        let (saved, next) = match self.find(user) {
            Ok(next) => self.copies.get_disjoint_mut([own, next]).ok().map(|[own, next]| (own, &next.1))?,
            Err(_) => (&mut self.copies[own], &self.original),
        };
        Some(host::exchange(address, (&self.original, &mut self.chunks), Rc::get_mut(&mut saved.1)?, next))
    }
}
