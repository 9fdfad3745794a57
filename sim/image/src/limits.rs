//! Bounds on what an image may ask for, so that a damaged one ends in an error before it exhausts memory or disk.
//!
//! Together they keep the files of an image under 1 GB of memory. The peak is one layer's index (410 MB), the nodes of the tree
//! (151 MB) and what those own (302 MB). Unpacking ends before the tree is built, so a decoder's window does not add to it.

/// A decompressed layer, and the sum of its files with their holes. Layers of servers are smaller by an order of magnitude.
pub(crate) const LAYER_BYTES_MAX: u64 = 16 << 30;
/// The same for all layers together.
pub(crate) const IMAGE_BYTES_MAX: u64 = 4 * LAYER_BYTES_MAX;
/// A decompressed archive of a whole image.
pub(crate) const ARCHIVE_BYTES_MAX: u64 = IMAGE_BYTES_MAX;
/// The memory for the list of that archive's members. An image needs a few members for each layer.
pub(crate) const MEMBERS_BYTES_MAX: usize = 64 << 20;
/// The entries of all layers together, and the nodes of the tree, which include implicit directories.
pub(crate) const ENTRIES_MAX: usize = 2_000_000;
/// The names and link targets of all layers together.
pub(crate) const NAMES_BYTES_MAX: usize = 256 << 20;
/// The memory for the tree's directories and link targets: enough for `ENTRIES_MAX` short names in 250,000 directories.
/// The limits above do not bound it well, because one entry can imply thousands of directories.
pub(crate) const TREE_BYTES_MAX: usize = 288 << 20;
/// A manifest, a configuration or an extended tar header. Each is read whole.
pub(crate) const METADATA_BYTES_MAX: u64 = 16 << 20;
/// The manifests and configurations that an index leads to. All candidates are held until one is chosen.
pub(crate) const CANDIDATES_BYTES_MAX: u64 = 2 * METADATA_BYTES_MAX;
/// The PAX records of an entry. A short one takes far more memory than its text.
pub(crate) const RECORDS_MAX: usize = 1 << 20;
/// The data extents of a sparse file.
pub(crate) const EXTENTS_MAX: usize = 1 << 20;
/// The manifests and indexes that are read in search of our platform.
pub(crate) const MANIFESTS_MAX: usize = 1000;
/// Linux's `PATH_MAX`.
pub(crate) const PATH_BYTES_MAX: usize = 4096;
/// The symbolic links in one lookup: Linux's `MAXSYMLINKS`.
pub(crate) const SYMLINKS_MAX: usize = 40;
