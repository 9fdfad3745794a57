//! The pages of a sync that has failed.
//!
//! Linux marks them as clean, so no later sync writes them. Programs still read the new data, until the page is evicted or the power
//! goes. A write to such a page makes all of it dirty again.
//!
//! Invariant: a stale page has no unsynced write.
//!
//! Absent: the pages of a failed `msync` or synchronous write stay dirty.

use std::collections::BTreeSet;
use std::ops::Range;

use super::sectors::{SECTOR, revert_all};
use super::{Change, Lost, Moment, Sync};
use crate::abi::PAGE;
use crate::fs::data::blocks;
use crate::fs::{FileSystem, Ino};

/// The offsets of the pages that these changes have written.
fn pages_of(changes: &[Change]) -> BTreeSet<u64> {
    let writes = changes.iter().filter(|change| !change.is_resize());
    writes.flat_map(|change| blocks(change.written.clone()).step_by(PAGE as usize)).collect()
}

impl FileSystem {
    /// The disk could not do a sync. Returns how many sectors it lacks for that, and what was in them.
    pub(crate) fn fail_sync(&mut self, sync: &Sync) -> (usize, Option<Lost>) {
        let Sync::File { ino, began, .. } = *sync else { return (0, None) };
        self[ino].failed_syncs += 1;
        if self.protection.covers(|| self.shown_path(ino)) {
            self.journal.keep_file(ino, began);
            return (0, None);
        }

        let Some(mut file) = self.journal.files.remove(&ino) else { return (0, None) };
        let changes = &*file.changes.make_contiguous();
        let (failed, later) = changes.split_at(changes.partition_point(|change| change.moment < began));
        let dirty_again = pages_of(later);

        // Undoing the writes shows what the disk has. Then the cache gets its pages back.
        let cache: Vec<_> =
            pages_of(changes).into_iter().map(|at| (at, self.peek(ino, at, PAGE as usize))).collect();
        let mut sectors = self.edit(ino, |data, base| revert_all(data, base, changes, &file.parts));
        for (at, cached) in cache {
            let on_disk = self.exchange(ino, at, &cached);
            if on_disk != cached {
                self.journal.stale.insert((ino, at), on_disk);
            }
        }

        sectors.retain(|sector| !dirty_again.contains(&(sector * SECTOR / PAGE * PAGE)));
        let lost =
            Lost::of(ino, self.shown_path(ino), failed.iter().filter(|change| change.touches(&sectors)));

        file.keep_until(Moment::MAX, &mut self.journal.undo_bytes);
        for at in dirty_again {
            self.redirty(ino, at..at + PAGE);
        }
        (sectors.len(), lost)
    }

    pub(crate) fn has_stale_pages(&self, ino: Ino) -> bool {
        self.journal.stale.range((ino, 0)..(ino, u64::MAX)).next().is_some()
    }

    /// Drops the stale pages that begin within a range from the cache. Returns each with its offset.
    pub(crate) fn evict(&mut self, ino: Ino, range: Range<u64>) -> Vec<(u64, Vec<u8>)> {
        if self.journal.stale.is_empty() {
            return Vec::new();
        }

        let stale: Vec<_> =
            self.journal.stale.extract_if((ino, range.start)..(ino, range.end), |_, _| true).collect();
        stale.into_iter().map(|((_, at), on_disk)| (at, self.exchange(ino, at, &on_disk))).collect()
    }

    /// Turns the stale pages around a range into ordinary unsynced writes.
    pub(in crate::fs) fn redirty(&mut self, ino: Ino, range: Range<u64>) {
        for (at, cached) in self.evict(ino, blocks(range)) {
            self.overwrite(ino, at, &cached);
        }
    }

    /// Replaces bytes without the journal, and returns the old ones.
    fn exchange(&mut self, ino: Ino, at: u64, bytes: &[u8]) -> Vec<u8> {
        let old = self.peek(ino, at, bytes.len());
        self.edit(ino, |data, base| data.write(at, bytes, base));
        old
    }
}
