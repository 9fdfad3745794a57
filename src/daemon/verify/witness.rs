//! What a node knows, outside of its database, of the money that the ledger had: so an empty one does not pass for it.
//!
//! The evidence is a note beside an SQLite file, files in the archive's folder, and what this process has seen. The note also
//! names a ledger that was found empty, which stays the wrong one when it gets money.
//!
//! Absent: what peers know. Each node that shares the ledger has its own witness.
//!
//! Spec: docs/cluster/recovery.md, An empty ledger.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use firedrill_core::config::{Config, StoreUrl};
use tracing::warn;

use crate::archive::Archive;

/// The first line of a note.
const HAD_MONEY: &str = "The ledger in the SQLite file of this name has had money.\n";

/// Judges whether a ledger is the one that had the money.
#[derive(Debug, Clone)]
pub(super) struct Witness {
    /// The ledger's name in messages; none if it is in memory, where every start finds an empty one.
    store: Option<String>,
    /// The line of a note that names this ledger as the wrong one.
    found_empty: String,
    note: Option<PathBuf>,
    archive: Option<Archive>,
    saw_money: bool,
    /// Whether the log has said that the ledger is empty, and that the note cannot be written.
    told_empty: bool,
    told_unwritable: bool,
}

impl Witness {
    /// One for the ledger of a configuration, whose database has this id.
    pub(super) fn of(config: &Config, id: Option<i64>) -> Self {
        let url = &config.store.url;
        Self {
            store: id.map(|_| url.to_string()),
            found_empty: format!("Found empty instead: {}.\n", id.unwrap_or_default()),
            note: if let StoreUrl::Sqlite(file) = url {
                Some(format!("{file}.had-money").into())
            } else {
                None
            },
            archive: Archive::of(config),
            saw_money: false,
            told_empty: false,
            told_unwritable: false,
        }
    }

    /// Why this is not the ledger that had the money, and what to do; none if nothing says so.
    pub(super) fn judge(&mut self, is_empty: bool) -> Option<String> {
        let store = self.store.clone()?;
        let (evidence, to_accept) = self.by_note(is_empty).or_else(|| self.by_others(is_empty)).unzip();
        if is_empty && evidence.is_none() && !std::mem::replace(&mut self.told_empty, true) {
            warn!(%store, "the ledger is empty: unless this is its first start, stop the node, and check [store] url");
        }
        Some(format!(
            "the ledger in {store} was found empty, but {}. Stop the node, keep this store for what it took since, and put \
             the ledger back or correct [store] url. To begin a new ledger instead, {}",
            evidence?, to_accept?
        ))
    }

    fn by_note(&mut self, is_empty: bool) -> Option<(String, String)> {
        let note = self.note.clone()?;
        let found = fs::read_to_string(&note).ok();
        let is_named = found.as_ref().is_some_and(|text| text.contains(&self.found_empty));
        let addition = match &found {
            None if is_empty => return None,
            None => HAD_MONEY,
            Some(_) if is_empty && !is_named => &self.found_empty,
            Some(_) => "",
        };
        if !addition.is_empty()
            && let Err(why) = append(&note, addition)
            && !std::mem::replace(&mut self.told_unwritable, true)
        {
            let why = firedrill_runtime::refusal::writing(&note, &why);
            warn!(%why, "a later start may not notice if the ledger is gone");
        }
        let note = note.display();
        (is_empty || is_named).then(|| (format!("{note} says that it had money"), format!("remove {note}")))
    }

    fn by_others(&mut self, is_empty: bool) -> Option<(String, String)> {
        self.saw_money |= !is_empty;
        let (evidence, to_accept) = if !is_empty {
            return None;
        } else if self.saw_money {
            ("this process has seen money in it", "restart the node")
        } else if self.archive.as_ref().is_some_and(Archive::has_files) {
            ("netting.archive.folder has files of this node", "move those files to another folder")
        } else {
            return None;
        };
        Some((evidence.to_owned(), to_accept.to_owned()))
    }
}

fn append(note: &Path, line: &str) -> io::Result<()> {
    let mut file = File::options().create(true).append(true).open(note)?;
    file.write_all(line.as_bytes())?;
    file.sync_all()
}
