//! Bounds on what an image may ask for, so that a damaged one ends in an error before it exhausts memory or disk.

/// A decompressed layer, and the sum of its files with their holes. Layers of servers are smaller by an order of magnitude.
pub(crate) const LAYER_BYTES_MAX: u64 = 16 << 30;
/// A decompressed archive of a whole image.
pub(crate) const ARCHIVE_BYTES_MAX: u64 = 4 * LAYER_BYTES_MAX;
/// The entries of an archive, and the files of all layers together. They are held in memory.
pub(crate) const ENTRIES_MAX: usize = 2_000_000;
/// The names and link targets of a layer together, for the same reason.
pub(crate) const NAMES_BYTES_MAX: usize = 256 << 20;
/// A manifest, a configuration or an extended tar header. Each is read whole.
pub(crate) const METADATA_BYTES_MAX: u64 = 16 << 20;
/// The data extents of a sparse file.
pub(crate) const EXTENTS_MAX: usize = 1 << 20;
/// The manifests and indexes that are read in search of our platform.
pub(crate) const MANIFESTS_MAX: usize = 1000;
/// Linux's `PATH_MAX`.
pub(crate) const PATH_BYTES_MAX: usize = 4096;
/// The symbolic links in one lookup: Linux's `MAXSYMLINKS`.
pub(crate) const SYMLINKS_MAX: usize = 40;
