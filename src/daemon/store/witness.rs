//! What a node knows, outside of its database, of the money that the ledger had: so an empty one does not pass for it.
//!
//! The evidence is a note beside an SQLite file, files in the archive's folder, and what this process has seen. The note also
//! has the id of the ledger, so another one does not pass for it either.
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
/// The beginning of the line with that ledger's id.
const ITS_ID: &str = "Its id: ";

/// Judges whether a ledger is the one that had the money.
#[derive(Debug)]
pub(super) struct Witness {
    /// The ledger's name in messages; none if it is in memory, where every start finds an empty one.
    store: Option<String>,
    id: i64,
    note: Option<PathBuf>,
    archive: Option<Archive>,
    saw_money: bool,
    /// An examination that is under way may have read the ledger before its first posting.
    is_just_noted: bool,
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
            id: id.unwrap_or_default(),
            note: if let StoreUrl::Sqlite(file) = url {
                Some(format!("{file}.had-money").into())
            } else {
                None
            },
            archive: if *url == StoreUrl::Memory { None } else { Archive::of(config) },
            saw_money: false,
            is_just_noted: false,
            told_empty: false,
            told_unwritable: false,
        }
    }

    /// Forgets that this process has seen money in the ledger.
    pub(super) const fn forget_money(&mut self) {
        self.saw_money = false;
    }

    /// Why this is not the ledger that had the money, and what to do; none if nothing says so.
    pub(super) fn judge(&mut self, is_empty: bool) -> Option<String> {
        let store = self.store.clone()?;
        let is_empty = !std::mem::take(&mut self.is_just_noted) && is_empty;
        let (evidence, to_accept) = self.by_note(is_empty).or_else(|| self.by_others(is_empty)).unzip();
        if is_empty && evidence.is_none() && !std::mem::replace(&mut self.told_empty, true) {
            warn!(%store, "the ledger is empty: unless this is its first start, stop the node, and check [store] url");
        }
        let state = if is_empty { "is empty" } else { "is another one than before" };
        Some(format!(
            "the ledger in {store} {state}, but {}. Stop the node, and put the ledger back or correct [store] url. To go on \
             with this ledger instead, {}",
            evidence?, to_accept?
        ))
    }

    /// What says that the ledger had money, and how an operator overrules that. It writes nothing.
    pub(super) fn evidence_of_money(&mut self) -> Option<(String, String)> {
        self.by_note(true).or_else(|| self.by_others(true))
    }

    /// Writes the note for a ledger that has just received money.
    pub(super) fn note_money(&mut self) {
        self.by_note(false);
        self.is_just_noted = true;
    }

    /// The note, if it is about another ledger. This writes nothing.
    pub(super) fn note_of_another(&self) -> Option<&Path> {
        self.note
            .as_deref()
            .filter(|note| fs::read_to_string(note).is_ok_and(|text| self.names_another(&text)))
    }

    fn own_line(&self) -> String {
        format!("{ITS_ID}{}.\n", self.id)
    }

    fn names_another(&self, note: &str) -> bool {
        // Version 0.1.2 let a wrong ledger take money, and named it with this line.
        let wrong_line = format!("Found empty instead: {}.\n", self.id);
        let names_one =
            note.split_inclusive('\n').any(|line| line.starts_with(ITS_ID) && line.ends_with(".\n"));
        note.contains(&wrong_line) || (names_one && !note.contains(&self.own_line()))
    }

    fn by_note(&mut self, is_empty: bool) -> Option<(String, String)> {
        let note = self.note.clone()?;
        let found = fs::read_to_string(&note).ok();
        let own_line = self.own_line();
        let is_another = found.as_ref().is_some_and(|text| self.names_another(text));

        let addition = match &found {
            None if is_empty => return None,
            None => format!("{HAD_MONEY}{own_line}"),
            Some(text) if !is_empty && !is_another && !text.contains(&own_line) => own_line,
            Some(_) => String::new(),
        };
        if !addition.is_empty()
            && let Err(why) = append(&note, &addition)
            && !std::mem::replace(&mut self.told_unwritable, true)
        {
            let why = firedrill_runtime::refusal::writing(&note, &why);
            warn!(%why, "a later start may not notice if the ledger is gone");
        }
        let note = note.display();
        (is_empty || is_another).then(|| (format!("{note} says that it had money"), format!("remove {note}")))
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
