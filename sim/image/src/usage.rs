//! Adds up the layers of an image, and checks the sums against the limits.
//!
//! A layer counts each time that it occurs, and so does what a later layer replaces or hides: all of it has to be applied.

use crate::error::{Error, Result};
use crate::limits::{ENTRIES_MAX, IMAGE_BYTES_MAX, NAMES_BYTES_MAX};
use crate::tree::{Action, Change, Kind, Node};

/// The size of one or more layers.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    entries: usize,
    names_bytes: usize,
    content_bytes: u64,
    /// Bounds the time spent on decompression, so a cached layer has none.
    pub(crate) decompressed_bytes: u64,
}

impl Usage {
    /// Counts an entry without its content.
    pub(crate) fn add_entry(&mut self, change: &Change<'_>) {
        let target_bytes = match &change.action {
            Action::Add(Node { kind: Kind::Symlink(target), .. }) => target.len(),
            Action::HardLink(name) | Action::Whiteout(name) => name.len(),
            Action::Add(_) | Action::Opaque => 0,
        };
        self.entries += 1;
        self.names_bytes += change.path.len() + target_bytes;
    }

    pub(crate) fn add_content(&mut self, bytes: u64) {
        self.content_bytes = self.content_bytes.saturating_add(bytes);
    }

    pub(crate) fn add_cached_layer(&mut self, layer: Self) {
        self.entries += layer.entries;
        self.names_bytes += layer.names_bytes;
        self.add_content(layer.content_bytes);
    }

    pub(crate) fn check(&self) -> Result<()> {
        let limit = if self.entries > ENTRIES_MAX {
            format!("{ENTRIES_MAX} entries")
        } else if self.names_bytes > NAMES_BYTES_MAX {
            format!("{} MiB of names and link targets", NAMES_BYTES_MAX >> 20)
        } else if self.content_bytes > IMAGE_BYTES_MAX {
            format!("{} GiB of files", IMAGE_BYTES_MAX >> 30)
        } else if self.decompressed_bytes > IMAGE_BYTES_MAX {
            format!("{} GiB of decompressed data", IMAGE_BYTES_MAX >> 30)
        } else {
            return Ok(());
        };
        Err(Error::too_large(format!("{limit} in all layers together")))
    }
}
