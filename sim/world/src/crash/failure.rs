//! The pages of a sync that has failed.
//!
//! Linux marks them as clean, so no later sync writes them. Programs still read the new data, until the page is evicted or the power goes.

use std::collections::BTreeSet;

use super::sectors::revert;
use super::{Change, File, Moment, PAGE, Part, SECTOR, index};

/// What a failed sync has left behind.
pub struct FailedSync {
    /// What the disk has in place of each cached page that differs from it, by offset.
    pub stale: Vec<(u64, Vec<u8>)>,
    /// The offsets of the pages that were written again during the sync, and so are still dirty.
    pub dirty_again: BTreeSet<u64>,
    /// The sectors that no later sync writes.
    pub lost_sectors: BTreeSet<u64>,
}

/// Fails the sync that has begun at this moment. Reads of the file see the same bytes afterwards.
pub fn fail_sync<F: File>(
    file: &mut F,
    changes: &[Change<F::Undo>],
    parts: &[Part],
    began: Moment,
) -> FailedSync {
    let later = &changes[changes.partition_point(|change| change.moment < began)..];
    let dirty_again = pages_of(later);

    // Undoing the writes shows what the disk has. Then the cache gets its pages back.
    let cache: Vec<_> = pages_of(changes).into_iter().map(|at| (at, file.read(at, index(PAGE)))).collect();
    let mut lost_sectors = revert(file, changes, parts, |_, _| true);

    let mut stale = Vec::new();
    for (at, cached) in cache {
        let on_disk = file.read(at, cached.len());
        file.write(at, &cached);
        if on_disk != cached {
            stale.push((at, on_disk));
        }
    }

    lost_sectors.retain(|sector| !dirty_again.contains(&(sector * SECTOR / PAGE * PAGE)));
    FailedSync { stale, dirty_again, lost_sectors }
}

/// The offsets of the pages that these changes have written.
fn pages_of<U>(changes: &[Change<U>]) -> BTreeSet<u64> {
    let writes = changes.iter().filter(|change| !change.is_resize());
    let pages = writes.flat_map(|change| change.written.start / PAGE..change.written.end.div_ceil(PAGE));
    pages.map(|page| page * PAGE).collect()
}
