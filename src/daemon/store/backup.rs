//! `firedrilld --backup`: copies one snapshot of an SQLite store, and verifies the copy.
//!
//! Invariants: no file is ever replaced. A file under the final name is complete and durable. It is kept even if it fails
//! verification, because an operator needs a copy of a damaged store before a repair.
//!
//! Spec: docs/cluster/operate.md, Back up SQLite.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::{Clock as _, StoreError, SystemClock, refusal};
use sqlx::SqliteConnection;

use super::sqlite::Snapshot;
use super::verify::{Verifier, with_progress};

/// SQLite applies or deletes files with these suffixes when it opens a database.
const SQLITE_SUFFIXES: [&str; 3] = ["-wal", "-shm", "-journal"];
/// A node overwrites these files beside its store.
const NODE_SUFFIXES: [&str; 7] =
    [".lock", ".had-money", ".position", ".position.new", ".settled", ".settled-new", ".state"];

/// Writes a backup to a new file, or into an existing folder, and returns the report of its verification.
pub async fn backup(config: &Config, target: &Path) -> Result<String, StoreError> {
    let StoreUrl::Sqlite(source) = &config.store.url else {
        return Err(StoreError(format!(
            "[store] url is {}, but --backup copies only SQLite files: for PostgreSQL, use pg_dump",
            config.store.url
        )));
    };
    let failed = |why| StoreError(format!("{source} was not backed up: {why}"));

    let verifier = Verifier::for_node(config);
    let mut snapshot = Snapshot::open(Path::new(source)).await?;
    let copied = copy(&mut snapshot.connection, target).await;
    snapshot.close().await?;
    let name = copied.and_then(Partial::publish).map_err(failed)?;

    match verifier.run(&StoreUrl::Sqlite(name.clone())).await {
        Ok(report) => Ok(format!("{source} was backed up to {name}\n{report}")),
        Err(why) => {
            Err(StoreError(format!("{source} was copied to {name}, but do not rely on that copy\n{why}")))
        }
    }
}

async fn copy(source: &mut SqliteConnection, target: &Path) -> Result<Partial, String> {
    const DATED_NAME: &str = "SELECT strftime('firedrill-%Y%m%dT%H%M%fZ.db', 'now')";

    // SQLite would take a relative name that begins with `file:` for a URI.
    let mut target = std::path::absolute(target).map_err(|why| refusal::writing(target, &why))?;
    if target.is_dir() {
        let name: String =
            sqlx::query_scalar(DATED_NAME).fetch_one(&mut *source).await.map_err(|why| why.to_string())?;
        target.push(name);
    }
    let partial = Partial::create(&target)?;

    // VACUUM takes a snapshot of its own. Its output is not in WAL mode, which lets a node notice a log that does not belong to it.
    let vacuum =
        sqlx::query("COMMIT; VACUUM INTO $1").bind(partial.path.display().to_string()).execute(source);
    with_progress("copying the store", vacuum).await.map_err(|why| {
        format!("{why}; check the free space for {}, and check the store with --verify", partial.target)
    })?;
    Ok(partial)
}

/// A backup under a temporary name, which is removed on drop.
struct Partial {
    path: PathBuf,
    file: File,
    target: String,
}

impl Partial {
    fn create(target: &Path) -> Result<Self, String> {
        let name = target.to_str().ok_or("the name of the backup is not UTF-8: choose another")?;
        if let Some(suffix) =
            SQLITE_SUFFIXES.iter().chain(&NODE_SUFFIXES).find(|suffix| name.ends_with(**suffix))
        {
            return Err(format!(
                "a node may overwrite a file whose name ends in {suffix}: choose another name"
            ));
        }
        for suffix in [""].iter().chain(&SQLITE_SUFFIXES) {
            let existing = format!("{name}{suffix}");
            if fs::symlink_metadata(&existing).is_ok() {
                return Err(already_exists(&existing));
            }
        }

        let mut options = File::options();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);

        // In a container, a killed attempt has had the same process id.
        let now_us = SystemClock::new().now().wall.unix_micros();
        let path = PathBuf::from(format!("{name}.{}-{now_us}.partial", std::process::id()));
        let file = options.open(&path).map_err(|why| {
            format!("{}; name a folder that this user can write to", refusal::writing(&path, &why))
        })?;
        Ok(Self { path, file, target: name.to_owned() })
    }

    /// Gives the file its final name, and returns that.
    fn publish(self) -> Result<String, String> {
        let target = self.target.clone();
        let not_synced = |why| format!("{target} cannot be synced: {}; check its disk", refusal::using(&why));
        self.file.sync_all().map_err(not_synced)?;

        // Unlike a rename, a link fails if another process has taken the name meanwhile.
        fs::hard_link(&self.path, &target).map_err(|why| {
            if why.kind() == io::ErrorKind::AlreadyExists {
                return already_exists(&target);
            }
            format!("{}; use a file system that has hard links", refusal::writing(Path::new(&target), &why))
        })?;
        drop(self);

        #[cfg(unix)]
        File::open(Path::new(&target).with_file_name("."))
            .and_then(|folder| folder.sync_all())
            .map_err(not_synced)?;
        Ok(target)
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        for path in [&self.path, &self.path.with_extension("partial-journal")] {
            let _harmless_if_left = fs::remove_file(path);
        }
    }
}

fn already_exists(name: &str) -> String {
    format!("{name} already exists: choose another name, or name a folder")
}
