//! The pages of a sync that has failed.
//!
//! [They stay in the cache](firedrill_world::crash::fail_sync), and no later sync writes them. A write to such a page makes all of it dirty again.
//!
//! Invariant: a stale page has no unsynced write.
//!
//! Absent: the pages of a failed `msync` or synchronous write stay dirty.

use std::ops::Range;

use firedrill_world::crash::{self, FailedSync};

use super::undo::OpenData;
use super::{Lost, Moment, Sync};
use crate::abi::PAGE;
use crate::fs::data::blocks;
use crate::fs::{FileSystem, Ino};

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
        let failure = self.edit(ino, |data, base| {
            Some(crash::fail_sync(&mut OpenData { data, base }, changes, &file.parts, began))
        });
        let FailedSync { stale, dirty_again, lost_sectors } =
            failure.expect("only a regular file has changes");
        self.journal.stale.extend(stale.into_iter().map(|(at, on_disk)| ((ino, at), on_disk)));

        let failed = changes.iter().filter(|change| change.moment < began && change.touches(&lost_sectors));
        let lost = Lost::of(ino, self.shown_path(ino), failed);

        file.keep_until(Moment::MAX, &mut self.journal.undo_bytes);
        for at in dirty_again {
            self.redirty(ino, at..at + PAGE);
        }
        (lost_sectors.len(), lost)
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
