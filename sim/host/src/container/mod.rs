//! A node that runs from an image, with the settings that `docker run` would take.
//!
//! Absent: namespaces and control groups. Each container is a machine of its own.

mod account;
pub(crate) mod images;
pub(crate) mod keys;

use std::collections::BTreeMap;
use std::path::PathBuf;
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
}

impl PartialEq for Root {
    fn eq(&self, other: &Self) -> bool {
        self.image.digest == other.image.digest
            && self.working_dir == other.working_dir
            && self.mounts == other.mounts
            && self.volumes == other.volumes
            && self.tmpfs == other.tmpfs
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
}
