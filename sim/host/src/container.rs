//! A node that runs from an image, with the settings that `docker run` would take.
//!
//! Absent: namespaces and control groups. Each container is a machine of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use firedrill_image::Image;

use crate::kernel::credentials::Credentials;

/// The files that a container starts with.
#[derive(Debug, Clone)]
pub(crate) struct Root {
    pub(crate) image: Arc<Image>,
    pub(crate) working_dir: PathBuf,
    /// Files and directories of the real machine, by their paths in the container.
    pub(crate) mounts: BTreeMap<PathBuf, PathBuf>,
    /// Directories that are created if the image lacks them.
    pub(crate) volumes: Vec<PathBuf>,
    pub(crate) tmpfs: Vec<PathBuf>,
    /// These take the place of any mount or volume at the same path.
    pub(crate) shared: BTreeMap<PathBuf, SharedMount>,
    /// Mount points, or `/`.
    pub(crate) read_only: Vec<PathBuf>,
}

impl Root {
    /// Each comes after those that contain it.
    pub(crate) fn mount_points(&self) -> BTreeSet<&Path> {
        let all = self.mounts.keys().chain(&self.volumes).chain(&self.tmpfs).chain(self.shared.keys());
        all.map(PathBuf::as_path).collect()
    }
}

/// What identifies a shared volume.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Volume {
    Name(String),
    /// The files of the real machine. All bind mounts are parts of this one volume, so those that overlap agree.
    Machine,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SharedMount {
    pub(crate) volume: Volume,
    /// The part of the volume that is mounted. It has only normal components.
    pub(crate) subpath: PathBuf,
    /// Whether an empty volume does without the files of the image.
    pub(crate) nocopy: bool,
    /// Whether a missing `subpath` is created as an empty directory.
    pub(crate) create: bool,
}

impl PartialEq for Root {
    fn eq(&self, other: &Self) -> bool {
        self.image.digest == other.image.digest
            && self.working_dir == other.working_dir
            && self.mounts == other.mounts
            && self.volumes == other.volumes
            && self.tmpfs == other.tmpfs
            && self.shared == other.shared
            && self.read_only == other.read_only
    }
}

#[derive(Debug)]
pub(crate) struct Container {
    /// The image, as the drill names it.
    pub(crate) source: String,
    pub(crate) root: Root,
    /// The start of the command line, as far as the image gives it. It has no placeholders.
    pub(crate) args: Vec<String>,
    pub(crate) credentials: Credentials,
    pub(crate) home: String,
    pub(crate) hostname: Option<String>,
    pub(crate) stop_signal: i32,
    /// Whether an init process reaps orphans and passes signals on. Otherwise the program has PID 1.
    pub(crate) has_init: bool,
    /// The TCP ports on one of which the set-up waits for a listener.
    pub(crate) awaited_ports: Vec<u16>,
}
