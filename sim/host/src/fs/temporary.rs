//! Hides what other programs have left in the temporary directories of the real machine, as it would change a run.
//!
//! An entry of such a directory shows, with all that is below it, once the drill refers to it. Programs and projects do live there.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::{Component, Path, PathBuf};

const DIRECTORIES: [&str; 3] = ["/tmp", "/var/tmp", "/dev/shm"];

#[derive(Debug, Default)]
pub(crate) struct Temporary {
    /// Entries of [`DIRECTORIES`], or one of them as a whole.
    shown: BTreeSet<PathBuf>,
    /// The commands, variables and files of the drill that mention one of [`DIRECTORIES`].
    texts: BTreeSet<String>,
    /// Hidden entries that programs have looked for.
    missed: BTreeSet<PathBuf>,
    /// Those of them that the drill has not heard of yet.
    pub(crate) newly_missed: Vec<PathBuf>,
}

pub(super) fn is_temporary(directory: &Path) -> bool {
    DIRECTORIES.iter().any(|temporary| directory.as_os_str() == *temporary)
}

/// Whether a path is the socket, lock or pid file of a server on the real machine. The directories of `/run` stay, as packages
/// expect them.
pub(super) fn is_of_running_server(path: &Path, kind: std::fs::FileType) -> bool {
    let is_lock = || path.extension().is_some_and(|extension| extension == "pid" || extension == "lock");
    path.starts_with("/run") && (kind.is_socket() || kind.is_fifo() || kind.is_file() && is_lock())
}

impl Temporary {
    /// Shows the entry that an absolute path leads through.
    fn show(&mut self, path: &Path) {
        let entry = path.ancestors().find(|entry| entry.parent().is_some_and(is_temporary));
        self.shown.extend(entry.map(Path::to_owned));
    }

    /// The same for a path that may be relative to a real directory, such as the target of a link.
    pub(super) fn show_target(&mut self, directory: &Path, target: &[u8]) {
        let mut path = directory.to_owned();
        for component in Path::new(OsStr::from_bytes(target)).components() {
            if component == Component::ParentDir {
                path.pop();
            } else {
                path.push(component);
            }
        }
        self.show(&path);
    }

    pub(super) fn show_working_directory(&mut self, path: &Path) {
        self.show(path);
        self.shown.extend(is_temporary(path).then(|| path.to_owned()));
    }

    /// Shows a program that a process is about to run.
    pub(crate) fn show_program(&mut self, path: &[u8]) {
        self.show(Path::new(OsStr::from_bytes(path)));
    }

    /// Shows the entries whose paths occur in a text of the drill.
    pub(crate) fn show_named_in(&mut self, text: &str) {
        if DIRECTORIES.iter().any(|directory| text.contains(directory)) {
            self.texts.insert(text.to_owned());
        }
    }

    pub(super) fn hides(&self, directory: &Path, name: &[u8]) -> bool {
        if !is_temporary(directory) || self.shown.contains(directory) {
            return false;
        }

        let path = directory.join(OsStr::from_bytes(name));
        !self.shown.contains(&path) && !self.texts.iter().any(|text| names(text, &path.to_string_lossy()))
    }

    /// A program has asked for a hidden entry.
    pub(super) fn note_miss(&mut self, directory: &Path, name: &[u8]) {
        let path = directory.join(OsStr::from_bytes(name));
        if path.exists() && self.missed.insert(path.clone()) {
            self.newly_missed.push(path);
        }
    }
}

/// Whether a text has this path, and not only a longer name that starts like it.
fn names(text: &str, path: &str) -> bool {
    let continues_name = |next: char| next.is_alphanumeric() || "._-".contains(next);
    text.match_indices(path).any(|(start, _)| !text[start + path.len()..].starts_with(continues_name))
}
