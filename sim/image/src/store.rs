//! The files of the cache.
//!
//! | below the version's directory | holds |
//! |---|---|
//! | `files/HASH` | the content of a file |
//! | `layers/DIFF_ID` | the changes of a layer |
//! | `configs/DIGEST` | the configuration of an image, which lists its layers |
//! | `sources/HASH` | the digest of the image in a source that is expensive to read |
//! | `lock`, `staging/` | the lock of the one writer, and its unfinished files |
//!
//! A file appears by `rename`, after it was verified and after all that it refers to, so readers need no lock. They treat what is
//! damaged as missing.
//!
//! Absent: `fsync`, which would dominate unpacking. Readers notice the files that a power loss has truncated.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use crate::error::{Error, Result};
use crate::hash::{ContentHash, HashingReader};
use crate::index::{INDEX_BYTES_MAX, Index};
use crate::tree::{Action, Kind, Node};

/// Changes whenever the same layer would be stored differently.
const VERSION: &str = "v1";

const FILES: &str = "files";
const LAYERS: &str = "layers";
const CONFIGS: &str = "configs";
const SOURCES: &str = "sources";
const STAGING: &str = "staging";

static ZEROS: [u8; 1 << 16] = [0; _];

#[derive(Clone, Debug)]
pub(crate) struct Store {
    pub(crate) root: PathBuf,
}

impl Store {
    pub(crate) fn new(directory: &Path) -> Self {
        Self { root: directory.join(VERSION) }
    }

    pub(crate) fn content_path(&self, content: ContentHash) -> PathBuf {
        self.path(FILES, content)
    }

    /// The changes of a layer, if all its files are intact.
    pub(crate) fn layer(&self, diff_id: ContentHash) -> Option<Index> {
        let path = self.path(LAYERS, diff_id);
        if fs::metadata(&path).ok()?.len() > INDEX_BYTES_MAX as u64 {
            return None;
        }

        let index = Index::parse(diff_id, fs::read(path).ok()?)?;
        for change in index.changes() {
            if let Action::Add(Node { kind: Kind::File { content, size }, .. }) = change.action
                && self.intact_size(content) != Some(size)
            {
                return None;
            }
        }
        Some(index)
    }

    pub(crate) fn has_config(&self, digest: ContentHash) -> bool {
        self.path(CONFIGS, digest).exists()
    }

    pub(crate) fn config(&self, digest: ContentHash) -> Option<Vec<u8>> {
        fs::read(self.path(CONFIGS, digest)).ok().filter(|json| ContentHash::of(json) == digest)
    }

    pub(crate) fn source(&self, key: ContentHash) -> Option<ContentHash> {
        ContentHash::parse(&fs::read_to_string(self.path(SOURCES, key)).ok()?)
    }

    /// Waits until no other process writes.
    pub(crate) fn lock(&self) -> Result<Writer> {
        self.prepare_writer().map_err(|why| Error::unwritable(&self.root, why))
    }

    fn prepare_writer(&self) -> io::Result<Writer> {
        fs::create_dir_all(self.root.parent().unwrap_or(&self.root))?;
        for directory in [FILES, LAYERS, CONFIGS, SOURCES] {
            // Images can hold secrets.
            DirBuilder::new().recursive(true).mode(0o700).create(self.root.join(directory))?;
        }
        let lock = File::create(self.root.join("lock"))?;
        lock.lock()?;

        // Only a writer that was killed leaves this behind.
        let staging = self.root.join(STAGING);
        if staging.exists() {
            fs::remove_dir_all(&staging)?;
        }
        fs::create_dir(&staging)?;
        Ok(Writer { store: self.clone(), lock, staging, staged: BTreeSet::new() })
    }

    /// The size of a stored content, unless it is missing or was modified.
    fn intact_size(&self, content: ContentHash) -> Option<u64> {
        let path = self.content_path(content);
        let metadata = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;

        if metadata.modified().ok()? != verified_mtime() {
            let file = File::open(&path).ok()?;
            if HashingReader::new(&file).finish().ok()? != content {
                return None;
            }
            // The cache was merely copied. If it is read-only, the next reader hashes again.
            let _ = file.set_modified(verified_mtime());
        }
        Some(metadata.len())
    }

    fn path(&self, directory: &str, name: ContentHash) -> PathBuf {
        // A warm open comes here for every file, and `Path::join` would reallocate at each step.
        [self.root.as_os_str(), directory.as_ref(), name.hex().as_ref()].join(OsStr::new("/")).into()
    }
}

/// The arbitrary modification time of verified contents. A write changes it, so `stat` shows which files need hashing.
fn verified_mtime() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000)
}

/// The exclusive right to add to the store. Dropping it discards what was not committed.
pub(crate) struct Writer {
    store: Store,
    lock: File,
    staging: PathBuf,
    staged: BTreeSet<ContentHash>,
}

impl Writer {
    /// Keeps a content until its layer is committed.
    pub(crate) fn stage(&mut self, input: &mut dyn Read) -> Result<ContentHash> {
        let (path, file) = self.create("content")?;
        let mut input = HashingReader::new(input);
        self.copy(&mut input, &file)?;
        let content = input.finish()?;

        self.check(file.set_modified(verified_mtime()))?;
        self.check(file.set_permissions(Permissions::from_mode(0o444)))?;
        if self.staged.insert(content) {
            self.check(fs::rename(path, self.store.path(STAGING, content)))?;
        } else {
            self.check(fs::remove_file(path))?;
        }
        Ok(content)
    }

    pub(crate) fn commit_layer(&mut self, diff_id: ContentHash, index: &Path) -> Result<()> {
        for content in std::mem::take(&mut self.staged) {
            let staged = self.store.path(STAGING, content);
            let size = self.check(fs::metadata(&staged))?.len();

            // An intact file stays, since a running drill may have mapped it.
            if self.store.intact_size(content) != Some(size) {
                self.check(fs::rename(staged, self.store.content_path(content)))?;
            }
        }
        self.check(fs::rename(index, self.store.path(LAYERS, diff_id)))
    }

    pub(crate) fn commit_config(&self, json: &[u8]) -> Result<()> {
        self.commit(CONFIGS, ContentHash::of(json), json)
    }

    pub(crate) fn commit_source(&self, key: ContentHash, digest: &str) -> Result<()> {
        self.commit(SOURCES, key, digest.as_bytes())
    }

    /// Creates a temporary file.
    pub(crate) fn create(&self, name: &'static str) -> Result<(PathBuf, File)> {
        let path = self.staging.join(name);
        let file = self.check(File::create(&path))?;
        Ok((path, file))
    }

    /// Fills a new file. Unlike `io::copy`, this leaves holes for zeros, and tells a damaged input from a full disk.
    pub(crate) fn copy(&self, input: &mut dyn Read, file: &File) -> Result<()> {
        let mut buffer = ZEROS;
        let mut size = 0;
        loop {
            let count = input.read(&mut buffer).map_err(Error::damaged)?;
            if count == 0 {
                return self.check(file.set_len(size));
            }

            if buffer[..count] != ZEROS[..count] {
                self.check(file.write_all_at(&buffer[..count], size))?;
            }
            size += count as u64;
        }
    }

    fn commit(&self, directory: &str, name: ContentHash, bytes: &[u8]) -> Result<()> {
        let (path, file) = self.create("metadata")?;
        self.check(file.write_all_at(bytes, 0))?;
        self.check(fs::rename(path, self.store.path(directory, name)))
    }

    /// Reports a failure as one to write to the cache.
    pub(crate) fn check<T>(&self, result: io::Result<T>) -> Result<T> {
        result.map_err(|why| Error::unwritable(&self.store.root, why))
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // If this fails, the next writer tries again.
        let _ = fs::remove_dir_all(&self.staging);
        // Closing would not release the lock while a forked child has the descriptor.
        let _ = self.lock.unlock();
    }
}
