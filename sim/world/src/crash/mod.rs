//! What a disk keeps of the changes that were not synced. The simulated Linux and the files of a turmoil test both use this model.
//!
//! A file system applies each change at once, and notes how to undo it. A sync forgets the notes from before it began. A power loss undoes
//! some of the others, and a failed sync leaves pages in the cache that the disk lacks. The end of a process changes nothing.
//!
//! Absent: paths, inodes, time, and what a particular file system promises beyond POSIX.

mod failure;
mod fate;
mod names;
mod sectors;

use std::ops::Range;

pub use self::failure::{FailedSync, fail_sync};
pub use self::fate::{Draws, Fate};
pub use self::names::{NameChange, lost_names};
pub use self::sectors::{Choices, Damage, Guarantees, roll_back};

/// What a disk writes as a whole.
pub const SECTOR: u64 = 512;
/// What the page cache reads and writes back as a whole.
pub const PAGE: u64 = 4_096;

/// A place in the order of all changes of a disk.
pub type Moment = u64;

/// The bytes of one file, as reads see them.
pub trait File {
    /// What it needs to undo a change, beyond the fields of [`Change`].
    type Undo;

    /// Its length in bytes.
    fn length(&self) -> u64;
    /// Returns fewer bytes at the end of the file.
    fn read(&mut self, at: u64, count: usize) -> Vec<u8>;
    /// Extends the file if necessary.
    fn write(&mut self, at: u64, bytes: &[u8]);
    /// Truncates the file, or extends it with zeros.
    fn set_length(&mut self, length: u64);
    /// Takes back its last change.
    fn undo(&mut self, change: &mut Change<Self::Undo>);

    /// An append is cut short only at a multiple of this offset.
    fn append_unit(&self) -> u64 {
        SECTOR
    }
}

/// A write or a change of length that is not durable.
pub struct Change<U> {
    /// When it was made.
    pub moment: Moment,
    /// The offsets that it wrote. For a change of length, this range is empty and begins at the new length.
    pub written: Range<u64>,
    /// The length before it.
    pub length: u64,
    /// What was at the start of `written`.
    pub bytes: Vec<u8>,
    /// See [`File::Undo`].
    pub undo: U,
}

impl<U> Change<U> {
    /// Whether it only sets the length.
    pub const fn is_resize(&self) -> bool {
        self.written.start == self.written.end
    }

    /// Whether it is a truncation.
    pub const fn shortens(&self) -> bool {
        self.is_resize() && self.written.start < self.length
    }

    /// Whether it is a write that extends the file.
    pub const fn appends(&self) -> bool {
        !self.is_resize() && self.written.end > self.length
    }

    /// Where an append can be cut short, in multiples of `unit`.
    const fn boundaries(&self, unit: u64) -> Range<u64> {
        if self.appends() { self.length / unit + 1..self.written.end.div_ceil(unit) } else { 0..0 }
    }
}

/// What was in a part of a file when a sync of only that part began. It is durable whatever is undone.
pub struct Part {
    /// Its offset.
    pub at: u64,
    /// Its contents.
    pub bytes: Vec<u8>,
    /// When the sync began.
    pub began: Moment,
}

impl Part {
    /// The offset just past its last byte.
    pub const fn end(&self) -> u64 {
        self.at + self.bytes.len() as u64
    }

    /// Whether it includes all of `other`.
    pub const fn covers(&self, other: &Self) -> bool {
        self.at <= other.at && other.end() <= self.end()
    }
}

/// Converts an offset or a position within something that is in memory, and so fits a `usize`.
fn index(offset: u64) -> usize {
    usize::try_from(offset).expect("the bytes are in memory")
}
