//! The file descriptors of a process.

use std::rc::Rc;

use super::OpenFile;
use crate::abi::Fd;

#[derive(Clone)]
pub(crate) struct Descriptor {
    pub(crate) file: Rc<OpenFile>,
    pub(crate) closes_on_exec: bool,
}

#[derive(Clone, Default)]
pub(crate) struct FdTable {
    slots: Vec<Option<Descriptor>>,
    /// No slot below this is free.
    taken_below: usize,
}

impl FdTable {
    pub(crate) fn get(&mut self, fd: Fd) -> Option<&mut Descriptor> {
        self.slots.get_mut(usize::try_from(fd.0).ok()?)?.as_mut()
    }

    /// The lowest free file descriptor from `least` on.
    pub(crate) fn lowest_free(&mut self, least: usize) -> usize {
        let is_free = |ix: &usize| self.slots.get(*ix).is_none_or(Option::is_none);
        let free = (least.max(self.taken_below)..).find(is_free).unwrap_or(usize::MAX);
        if least <= self.taken_below {
            self.taken_below = free;
        }
        free
    }

    /// Returns what was there.
    pub(crate) fn set(&mut self, ix: usize, descriptor: Descriptor) -> Option<Descriptor> {
        if ix >= self.slots.len() {
            self.slots.resize(ix + 1, None);
        }
        self.slots[ix].replace(descriptor)
    }

    pub(crate) fn remove(&mut self, fd: Fd) -> Option<Descriptor> {
        let ix = usize::try_from(fd.0).ok()?;
        self.taken_below = self.taken_below.min(ix);
        self.slots.get_mut(ix)?.take()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Fd, &Descriptor)> {
        (0..).map(Fd).zip(&self.slots).filter_map(|(fd, slot)| Some((fd, slot.as_ref()?)))
    }
}
