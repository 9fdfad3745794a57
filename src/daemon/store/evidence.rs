//! What a node knows about its ledger from outside the database.
//!
//! The evidence is the position file in the state folder. A default folder may vanish with its container, and a given one may be an
//! empty mount point, so the node keeps copies of that file on the other volumes that it has. Every copy counts alike.
//!
//! Spec: docs/cluster/recovery.md, The state folder.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use firedrill_core::config::{Config, LedgerId, StoreUrl};
use firedrill_runtime::node::backend::Writes;
use firedrill_runtime::{StoreError, refusal};

use super::identity::{Found, FoundLedger};
use super::position_file::{PositionFile, Recorded};
use crate::archive::Archive;
use crate::state_folder::StateFolder;

/// The position files of one node.
#[derive(Debug, Clone)]
pub(super) struct Places {
    pub(super) state: PositionFile,
    /// Copies on local disks, which are written together with the state folder's file.
    pub(super) copies: Vec<PathBuf>,
    /// The copy in the archive's folder. That may be remote or absent, so payments never wait for it.
    pub(super) archived: Option<PathBuf>,
}

impl Places {
    fn of(config: &Config, folder: &StateFolder, ledger: Option<LedgerId>) -> Self {
        let node = config.cluster.node_id.as_ref().map_or("node", |node| node.as_str()).to_owned();
        let archive = config.netting.as_ref().and_then(|netting| netting.archive.as_ref()?.folder.as_ref());
        let by_id = ledger.map(|ledger| folder.positions_of(config, ledger)).unwrap_or_default();

        Self {
            state: PositionFile { path: folder.file("position"), node },
            copies: beside_sqlite(config, "position").into_iter().chain(by_id).collect(),
            archived: archive
                .map(|archive| Path::new(archive).join(format!(".{}", folder.file_name("position")))),
        }
    }

    pub(super) fn local(&self) -> impl Iterator<Item = &PathBuf> {
        std::iter::once(&self.state.path).chain(&self.copies)
    }
}

fn beside_sqlite(config: &Config, extension: &str) -> Option<PathBuf> {
    let StoreUrl::Sqlite(file) = &config.store.url else { return None };
    Some(format!("{file}.{extension}").into())
}

/// The content of one position file.
#[derive(Debug, Clone)]
pub(super) struct Record {
    pub(super) path: PathBuf,
    pub(super) recorded: Recorded,
}

/// The evidence of a node with a durable ledger.
#[derive(Debug)]
pub(super) struct Evidence<'a> {
    config: &'a Config,
    pub(super) folder: StateFolder,
    pub(super) places: Places,
    records: Vec<Record>,
}

impl<'a> Evidence<'a> {
    pub(super) fn read(config: &'a Config, folder: StateFolder) -> Result<Self, StoreError> {
        let places = Places::of(config, &folder, None);
        let mut evidence = Self { config, folder, places, records: Vec::new() };
        evidence.read_records()?;
        Ok(evidence)
    }

    /// Adds the files that can only be found by the id of the ledger.
    pub(super) fn recall(&mut self, ledger: LedgerId) -> Result<(), StoreError> {
        self.places = Places::of(self.config, &self.folder, Some(ledger));
        self.read_records()
    }

    fn read_records(&mut self) -> Result<(), StoreError> {
        self.records.clear();

        for path in self.places.local().chain(&self.places.archived) {
            match Recorded::read(path) {
                Ok(recorded) => {
                    self.records.extend(recorded.map(|recorded| Record { path: path.clone(), recorded }))
                }
                // The archive reports the problems of its folder, and opening the database explains a wrong path.
                Err(why) if why.kind() != ErrorKind::Other && self.places.archived.as_ref() == Some(path) => {
                }
                Err(why) if why.kind() == ErrorKind::NotADirectory => {}
                Err(why) => {
                    let why = refusal::reading(path, &why);
                    return Err(StoreError(format!(
                        "{why}; run this with the node's user and version. If you are sure that the ledger is complete, remove that file"
                    )));
                }
            }
        }
        Ok(())
    }

    pub(super) const fn has_records(&self) -> bool {
        !self.records.is_empty()
    }

    /// What shows that the node has used another ledger than the one that was found.
    pub(super) fn of_another_ledger(&self, found: &Found) -> Option<String> {
        if !self.has_records() {
            return self.of_earlier_release(found);
        }

        let other = self.records.iter().find(|record| Some(record.recorded.ledger) != found.id())?;
        Some(format!(
            "{} says that this node used the ledger {}",
            other.path.display(),
            other.recorded.ledger
        ))
    }

    /// Releases up to 0.1.3 recorded no position. They left a marker beside an SQLite file that had money, and files in the archive.
    fn of_earlier_release(&self, found: &Found) -> Option<String> {
        let is_empty = match found {
            Found::Nothing => true,
            Found::Unidentified => false,
            Found::Ledger(found) => !found.has_money,
        };

        if let Some(marker) = self.marker()
            && let Ok(text) = fs::read_to_string(&marker)
            && (is_empty || marker_excludes(&text, found.id()))
        {
            return Some(format!("{} says that this node used a ledger that had money", marker.display()));
        }

        let has_archived = is_empty && Archive::of(self.config).is_some_and(|archive| archive.has_files());
        has_archived.then(|| "netting.archive.folder has files of this node".to_owned())
    }

    fn marker(&self) -> Option<PathBuf> {
        beside_sqlite(self.config, "had-money")
    }

    /// The record of this ledger that decides: one with a loss that nobody has accepted, or else the latest.
    pub(super) fn strictest(&self, found: &FoundLedger) -> Option<&Record> {
        let records = self.records.iter().filter(|record| record.recorded.ledger == found.id);

        // Of equal records, `max_by_key` takes the last. That should be the state folder's.
        records.rev().max_by_key(|record| {
            let writes = &record.recorded.writes;
            let is_current = writes.acceptance == found.writes.acceptance;
            (self.unaccepted_loss(record, found) > 0, is_current, writes.total().max(writes.reported_total))
        })
    }

    /// How many recorded transactions the ledger lacks, unless an operator has accepted that.
    pub(super) fn unaccepted_loss(&self, record: &Record, found: &FoundLedger) -> u64 {
        let FoundLedger { writes, acceptances, .. } = found;
        let is_accepted = self.places.state.is_loss_accepted(&record.recorded, writes, acceptances);
        if is_accepted { 0 } else { acceptances.missing(&record.recorded.writes, writes) }
    }

    /// Replaces all evidence with the position of this ledger.
    pub(super) fn replace(&mut self, ledger: LedgerId, writes: Writes) -> Result<(), StoreError> {
        self.folder = StateFolder::open(self.config)?;
        self.places = Places::of(self.config, &self.folder, Some(ledger));
        let failed = |path: &Path, why: io::Error| StoreError(refusal::writing(path, &why));

        let recorded = Recorded { ledger, writes, served: None };
        let archived = self.places.archived.iter().filter(|path| path.exists());
        for path in self.places.local().chain(archived) {
            recorded.write(path).map_err(|why| failed(path, why))?;
        }

        match self.marker() {
            Some(marker) if marker.exists() => fs::remove_file(&marker).map_err(|why| failed(&marker, why)),
            Some(_) | None => Ok(()),
        }
    }
}

/// Whether the text of a marker shows that the money was in another ledger.
fn marker_excludes(text: &str, ledger: Option<LedgerId>) -> bool {
    let ids_after = |prefix: &'static str| {
        let ids =
            text.split_inclusive('\n').filter_map(move |line| line.strip_prefix(prefix)?.strip_suffix(".\n"));
        ids.filter_map(|id| id.parse().ok()).map(LedgerId::from_stored).collect::<Vec<_>>()
    };
    let is_among = |ids: &[LedgerId]| ledger.is_some_and(|ledger| ids.contains(&ledger));

    // Release 0.1.2 let a wrong ledger take money, and named it in a line of its own.
    let funded = ids_after("Its id: ");
    is_among(&ids_after("Found empty instead: ")) || (!funded.is_empty() && !is_among(&funded))
}
