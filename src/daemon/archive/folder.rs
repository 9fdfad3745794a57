//! The folder of an archive, which other nodes and cron jobs use at the same time.
//!
//! A file is written under a hidden name, synced, and renamed; then the folder is synced. Whoever takes the hidden file or the
//! folder away in between makes the rename fail, and the caller keeps its rows.
//!
//! Absent: locks, and any handle that outlives a call.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use firedrill_core::id::NodeId;
use firedrill_runtime::{Clock as _, SystemClock};
use sha2::{Digest as _, Sha256};

/// The end of a hidden name.
const PARTIAL: &str = ".partial";
/// Most bytes of a node's id in a name: file systems allow 255 for all of it.
const NODE_BYTES_MAX: usize = 128;

/// Where one node puts its files.
#[derive(Debug, Clone)]
pub(super) struct Folder {
    path: PathBuf,
    /// How their names begin.
    prefix: String,
}

impl Folder {
    pub(super) fn new(path: &Path, node: &NodeId) -> Self {
        let node = node.as_str().replace(['/', '\\'], "_");
        let node = &node[..node.floor_char_boundary(NODE_BYTES_MAX)];
        Self { path: path.to_owned(), prefix: format!("ledger-{node}-") }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Adds a finished file.
    pub(super) fn add(&self, content: &[u8], now_ms: i64) -> io::Result<()> {
        create(&self.path)?;
        self.remove_partial_files();
        // The time alone may come again after a clock step, when the file that had it has been moved.
        let digest: String = Sha256::digest(content)[..8].iter().map(|byte| format!("{byte:02x}")).collect();
        let name = format!("{}{}_{digest}.jsonl", self.prefix, now_ms.max(0));
        let partial = Partial::write(self.path.join(format!(".{name}{PARTIAL}")), content)?;
        partial.finish(&self.path, &name)
    }

    /// Writes a file where [`Folder::add`] would have to write first, and removes it.
    pub(super) fn probe(&self) -> io::Result<()> {
        let existing = nearest_existing(&self.path)?;
        // Processes in different containers may have one id.
        let (process, now_us) = (std::process::id(), SystemClock::new().now().wall.unix_micros());
        let _partial = Partial::write(existing.join(format!(".probe-{process}-{now_us}{PARTIAL}")), b"\n")?;
        File::open(existing)?.sync_all()
    }

    pub(super) fn has_files(&self) -> bool {
        self.names().any(|name| self.is_own(&name))
    }

    /// Removes what a crash of this node left. Its rows are still in the database.
    fn remove_partial_files(&self) {
        for name in self.names() {
            let finished = name.strip_prefix('.').and_then(|name| name.strip_suffix(PARTIAL));
            if finished.is_some_and(|name| self.is_own(name)) {
                // One that stays only takes space.
                let _removed = fs::remove_file(self.path.join(name));
            }
        }
    }

    /// Whether a file is of this node: those of `a-1` begin like those of `a`.
    fn is_own(&self, name: &str) -> bool {
        let rest = name.strip_prefix(&self.prefix).and_then(|rest| rest.split_once(".jsonl"));
        rest.is_some_and(|(stamp, _)| stamp.chars().all(|char| char.is_ascii_hexdigit() || char == '_'))
    }

    fn names(&self) -> impl Iterator<Item = String> {
        let entries = fs::read_dir(&self.path).into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().into_string().ok())
    }
}

/// A synced file under its hidden name, which is removed when this is dropped.
struct Partial {
    path: PathBuf,
    file: File,
}

impl Partial {
    fn write(path: PathBuf, content: &[u8]) -> io::Result<Self> {
        let mut options = File::options();
        options.write(true).create_new(true);
        // Nobody else reads who paid whom.
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut partial = Self { file: options.open(&path)?, path };
        partial.file.write_all(content)?;
        partial.file.sync_all()?;
        Ok(partial)
    }

    /// Gives it its final name, for good.
    fn finish(self, folder: &Path, name: &str) -> io::Result<()> {
        // Opened before the rename, so that the right one is synced even if it is moved afterwards.
        let opened = File::open(folder)?;
        // Somebody may have put an earlier copy in its place, as gzip and gunzip do.
        if fs::metadata(&self.path)?.len() != self.file.metadata()?.len() {
            return Err(io::Error::other("another program replaced a file that was being written"));
        }
        fs::rename(&self.path, folder.join(name))?;
        opened.sync_all()
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        // After a rename there is nothing to remove.
        let _removed = fs::remove_file(&self.path);
    }
}

/// Creates a folder and its parents, durably: a power loss must not take it away with its files.
fn create(folder: &Path) -> io::Result<()> {
    let existing = nearest_existing(folder)?;
    if existing == folder {
        return Ok(());
    }
    fs::create_dir_all(folder)?;
    for parent in folder.ancestors().skip(1).map(or_current) {
        File::open(parent)?.sync_all()?;
        if parent == existing {
            break;
        }
    }
    Ok(())
}

/// The path itself if it exists, or else its nearest parent that does.
fn nearest_existing(path: &Path) -> io::Result<&Path> {
    for path in path.ancestors().map(or_current) {
        match fs::symlink_metadata(path) {
            Ok(_) => return Ok(path),
            Err(why) if why.kind() == ErrorKind::NotFound => {}
            Err(why) => return Err(why),
        }
    }
    Err(ErrorKind::NotFound.into())
}

/// The last ancestor of a relative path is empty.
fn or_current(path: &Path) -> &Path {
    if path.as_os_str().is_empty() { Path::new(".") } else { path }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_disturbed_before_its_rename_is_never_finished() {
        let root = std::env::temp_dir().join(format!("firedrill-partial-{}", std::process::id()));
        let (folder, away) = (root.join("archive"), root.join("away"));
        let hidden = folder.join(".file.partial");
        let disturbances: [&dyn Fn() -> io::Result<()>; 5] = [
            &|| fs::remove_file(&hidden),
            &|| fs::remove_file(&hidden).and_then(|()| fs::write(&hidden, "con")),
            &|| fs::remove_dir_all(&folder),
            &|| fs::rename(&folder, &away),
            &|| fs::rename(&folder, &away).and_then(|()| fs::create_dir(&folder)),
        ];
        for (number, disturb) in disturbances.into_iter().enumerate() {
            create(&folder).unwrap();
            let partial = Partial::write(hidden.clone(), b"content").unwrap();
            disturb().unwrap();
            assert!(partial.finish(&folder, "file").is_err(), "{number}");
            assert!(!folder.join("file").exists() && !away.join("file").exists(), "{number}");
            fs::remove_dir_all(&root).unwrap();
        }
    }
}
