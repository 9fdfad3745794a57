//! The folder in which a node keeps what must not be restored together with its database.
//!
//! Unless `store.state_folder` names one, it is in the platform's usual place, under a name that follows from the cluster's name and
//! the deployment. So separate clusters and tests share nothing, although they have the same node ids, or even the same URL.
//!
//! Spec: docs/cluster/recovery.md, The state folder.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use etcetera::BaseStrategy as _;
use firedrill_core::config::{Config, LedgerId, StoreUrl, UrlSource};
use firedrill_runtime::{StoreError, refusal};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sha2::{Digest as _, Sha256};

/// The characters that are escaped in a file name.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The state folder of one node. Several nodes may share it, because each file has the name of its node.
#[derive(Debug, Clone)]
pub(crate) struct StateFolder {
    path: PathBuf,
    kind: Kind,
    node: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// `store.state_folder`. It is never created, because a missing one may be a volume that is not mounted.
    Given,
    /// A folder in the platform's usual place.
    Usual,
    /// A folder beside the SQLite file, for a user who has no such place, as in many containers.
    BesideSqlite,
}

impl StateFolder {
    /// Finds the folder, and creates nothing.
    pub(crate) fn locate(config: &Config) -> Result<Self, StoreError> {
        if let Some(path) = &config.store.state_folder {
            return Ok(Self::new(config, path.into(), Kind::Given));
        }

        let name = deployment(config);
        let name = format!("{}-{name}", utf8_percent_encode(config.cluster.cluster_name.as_str(), ESCAPED));
        let usual = usual_place().map(|place| Self::new(config, place.join(name), Kind::Usual));
        match (usual, Self::beside_sqlite(config)) {
            (Some(_), Some(beside)) if beside.path.is_dir() => Ok(beside),
            (Some(folder), _) | (None, Some(folder)) => Ok(folder),
            (None, None) => Err(StoreError(
                "the node needs a state folder, and its user has no home folder: set store.state_folder"
                    .to_owned(),
            )),
        }
    }

    /// Finds the folder, creates a default one, and checks that it can be written.
    pub(crate) fn open(config: &Config) -> Result<Self, StoreError> {
        let mut folder = Self::locate(config)?;
        let mut created = folder.create();

        // A usual folder that exists counts as created, even if it cannot be written now: it may have evidence.
        if created.is_err()
            && let Some(beside) = Self::beside_sqlite(config)
            && beside.create().is_ok()
        {
            folder = beside;
            created = Ok(());
        }

        created.and_then(|()| folder.probe(&folder.path)).map_err(|why| folder.unusable(&why))?;
        Ok(folder)
    }

    /// Fails if [`StateFolder::open`] would, and creates no folder: the command may run as another user than the node.
    pub(crate) fn check(config: &Config) -> Result<Self, StoreError> {
        let folder = Self::locate(config)?;
        let is_new = folder.kind != Kind::Given && !folder.path.is_dir();
        if is_new && Self::beside_sqlite(config).is_some() {
            return Ok(folder);
        }

        let existing = folder.path.ancestors().find(|path| !is_new || path.exists()).unwrap_or(&folder.path);
        folder.probe(existing).map_err(|why| folder.unusable(&why))?;
        Ok(folder)
    }

    /// Creates a file in a folder, and removes it again.
    fn probe(&self, folder: &Path) -> io::Result<()> {
        let probe = folder.join(self.file_name(&format!("probe-{}", std::process::id())));
        File::create(&probe)?;
        fs::remove_file(probe)
    }

    /// Like [`StateFolder::locate`], and fails if a given folder is missing. It may be full or read-only.
    pub(crate) fn find(config: &Config) -> Result<Self, StoreError> {
        let folder = Self::locate(config)?;
        if folder.kind == Kind::Given {
            folder.path.metadata().map_err(|why| folder.unusable(&why))?;
        }
        Ok(folder)
    }

    fn new(config: &Config, path: PathBuf, kind: Kind) -> Self {
        let node = config.cluster.node_id.as_ref().map_or("node", |node| node.as_str());
        Self { path, kind, node: utf8_percent_encode(node, ESCAPED).to_string() }
    }

    fn beside_sqlite(config: &Config) -> Option<Self> {
        let StoreUrl::Sqlite(file) = &config.store.url else { return None };
        Some(Self::new(config, format!("{file}.state").into(), Kind::BesideSqlite))
    }

    fn create(&self) -> io::Result<()> {
        if self.kind == Kind::Given {
            return Ok(());
        }

        // The folder of an SQLite file may be a mount point that is missing.
        let mut builder = DirBuilder::new();
        builder.recursive(self.kind == Kind::Usual || self.path.is_dir());
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.create(&self.path)
    }

    fn unusable(&self, why: &io::Error) -> StoreError {
        let path = self.path.display();
        let why = refusal::using(why);

        StoreError(if self.kind == Kind::Given {
            format!(
                "store.state_folder: {path} cannot be used: {why}; mount or create that folder, and let the node's user write to it"
            )
        } else {
            format!(
                "the state folder {path} cannot be used: {why}; set store.state_folder to a folder that the node's user can write to"
            )
        })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The name of this node's file with this extension.
    pub(crate) fn file_name(&self, extension: &str) -> String {
        format!("{}.{extension}", self.node)
    }

    /// The path of that file.
    pub(crate) fn file(&self, extension: &str) -> PathBuf {
        self.path.join(self.file_name(extension))
    }

    /// Further position files beside a usual folder, by which the node finds its record of this ledger when the folder's name has changed.
    ///
    /// They say nothing about other ledgers, because such a change may also mean a new deployment.
    pub(crate) fn positions_of(&self, config: &Config, ledger: LedgerId) -> Vec<PathBuf> {
        if self.kind != Kind::Usual {
            return Vec::new();
        }

        // The node has moved to another directory. An SQLite file has its own copy for that.
        let mut owners = Vec::new();
        if matches!(config.store.url, StoreUrl::Postgres(_)) {
            owners.push(location(config));
        }
        // The URL has changed. A program that chooses its URL may be a test, which opens copies of one ledger on purpose.
        if config.store.url_source == UrlSource::Environment {
            owners.push(absolute("."));
        }

        let cluster = config.cluster.cluster_name.as_str();
        let name = |owner: &String| format!("{ledger}-{}.position", digest(&[cluster, &self.node, owner]));
        owners.iter().map(|owner| self.path.with_file_name(name(owner))).collect()
    }
}

/// A hash that tells a deployment from all others of this user.
///
/// If the URL is in a configuration file, it is that file, so the node notices a wrong URL there. Any other URL may be a new database
/// for each test.
fn deployment(config: &Config) -> String {
    let directory = absolute(".");

    match (&config.store.url_source, &config.store.url) {
        (UrlSource::Program | UrlSource::Environment, _) | (_, StoreUrl::Memory) => {
            digest(&[&directory, &location(config)])
        }
        (UrlSource::File(file), url) => {
            // Processes in other directories may share the file, and then have different stores.
            let file = absolute(file);
            let is_relative = matches!(url, StoreUrl::Sqlite(path) if Path::new(path).is_relative());
            let is_elsewhere = Path::new(&file).parent() != Some(Path::new(&directory));
            if is_relative && is_elsewhere { digest(&[&file, &directory]) } else { digest(&[&file]) }
        }
    }
}

/// The folder for the state folders of this user.
fn usual_place() -> Option<PathBuf> {
    // systemd separates several folders with colons.
    let of_service = std::env::var_os("STATE_DIRECTORY").and_then(|all| std::env::split_paths(&all).next());
    if let Some(folder) = of_service.filter(|folder| folder.is_absolute()) {
        return Some(folder.join("state"));
    }

    let platform = etcetera::choose_base_strategy().ok()?;
    Some(platform.state_dir().unwrap_or_else(|| platform.data_dir()).join("firedrill"))
}

/// What tells a store from all others, without its password.
pub(crate) fn location(config: &Config) -> String {
    match &config.store.url {
        StoreUrl::Sqlite(file) => absolute(file),
        StoreUrl::Postgres(url) => {
            // A `search_path` in the options selects one of several ledgers in a database.
            let options = url.split(['?', '&']).find(|parameter| parameter.starts_with("options="));
            format!("{} {}", config.store.url, options.unwrap_or_default())
        }
        // Such a folder holds only the token, which follows from the secret.
        StoreUrl::Memory => String::from_utf8_lossy(config.cluster.secret.as_bytes()).into_owned(),
    }
}

fn absolute(path: &str) -> String {
    std::path::absolute(path).map_or_else(|_| path.to_owned(), |path| path.display().to_string())
}

/// Names of files depend on this, so it must not change between versions.
fn digest(parts: &[&str]) -> String {
    let digest = Sha256::digest(parts.join("\n"));
    digest[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Replaces a file atomically and durably. Only its owner can read it.
pub(crate) fn replace_file(path: &Path, text: &str) -> io::Result<()> {
    let mut options = File::options();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);

    let partial = path.with_added_extension("new");
    let mut file = options.open(&partial)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;

    fs::rename(&partial, path)?;
    #[cfg(unix)]
    File::open(path.with_file_name("."))?.sync_all()?;
    Ok(())
}
