//! A file of this file system, as the [crash model](firedrill_world::crash) sees it.

use firedrill_world::crash;

use super::Change;
use crate::abi::PAGE;
use crate::fs::Data;
use crate::fs::base::Base;
use crate::fs::data::{Pages, blocks};
use crate::observe::recording::Stamp;

const _: () = assert!(PAGE == crash::PAGE);

/// What the journal notes about a change, beyond what the model needs.
pub(super) struct Undo {
    pub(super) at: Stamp,
    pub(super) real_length: u64,
    /// What a truncation cut off.
    pub(super) pages: Pages,
    /// Whether it is the first write to one of its blocks.
    pub(super) fills_block: bool,
}

/// The memory that the note of a change takes.
pub(super) fn cost(change: &Change) -> usize {
    size_of::<Change>() + change.bytes.len() + change.undo.pages.len() * PAGE as usize
}

pub(super) struct OpenData<'a> {
    pub(super) data: &'a mut Data,
    pub(super) base: &'a mut Base,
}

impl crash::File for OpenData<'_> {
    type Undo = Undo;

    fn length(&self) -> u64 {
        self.data.length
    }

    fn read(&mut self, at: u64, count: usize) -> Vec<u8> {
        self.data.read(at, count, self.base)
    }

    fn write(&mut self, at: u64, bytes: &[u8]) {
        self.data.write(at, bytes, self.base);
    }

    fn set_length(&mut self, length: u64) {
        self.data.set_length(length);
    }

    fn undo(&mut self, change: &mut Change) {
        let Undo { real_length, pages, .. } = &mut change.undo;

        self.data.set_length(change.length);
        self.data.allocated.insert(blocks(0..*real_length));
        pages.keys().for_each(|offset| self.data.allocated.insert(*offset..offset + PAGE));
        self.data.real_length = *real_length;
        self.data.pages.append(pages);
        self.write(change.written.start, &change.bytes);
    }
}
