//! Keeps Python's cached bytecode valid.
//!
//! A `.pyc` file records the modification time of its source (PEP 552). The files of a project have a fixed time in a drill, so a
//! cache that is valid on the real machine has to record that time too. A stale one stays stale.

use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::abi::SECOND;

/// Where the header has the time. The magic number and the flags come before it.
const TIME_OFFSET: u64 = 8;

/// The time that the header of a `.pyc` file shows in a drill.
#[derive(Debug, Clone, Copy)]
pub(super) struct SourceTime([u8; 4]);

impl SourceTime {
    /// `None` unless this real file is a cache that the time of its source validates.
    pub(super) fn of(cache: &Path) -> Option<Self> {
        let name = cache.file_name()?.to_str().filter(|name| name.ends_with(".pyc"))?;
        let (module, _) = name.split_once('.')?;
        let package = cache.parent().filter(|parent| parent.ends_with("__pycache__"))?.parent()?;
        let source = package.join(format!("{module}.py")).canonicalize().ok()?;
        let metadata = source.metadata().ok()?;

        let mut header = [[0; 4]; 3];
        File::open(cache).ok()?.read_exact(header.as_flattened_mut()).ok()?;
        let [_, flags, recorded] = header.map(u32::from_le_bytes);

        let shown = (super::base::time_of(&source, &metadata) / SECOND) as u32;
        (flags == 0 && recorded == metadata.mtime() as u32).then(|| Self(shown.to_le_bytes()))
    }

    /// Corrects bytes that were read from this offset of the file.
    pub(super) fn apply(self, offset: u64, bytes: &mut [u8]) {
        for (position, byte) in (TIME_OFFSET..).zip(self.0) {
            if let Some(read) = position.checked_sub(offset).and_then(|index| bytes.get_mut(index as usize)) {
                *read = byte;
            }
        }
    }
}
