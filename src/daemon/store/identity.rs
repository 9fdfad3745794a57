//! Compares a store with the ledger that a node expects, before anything is created or written there.
//!
//! Spec: docs/cluster/recovery.md, An empty ledger; An older ledger.

use std::path::Path;

use firedrill_core::config::{Config, LedgerId, StoreUrl};
use firedrill_runtime::node::backend::{Acceptances, LossReport, Writes};
use firedrill_runtime::{StoreError, refusal};
use tracing::warn;

use super::adopt::id_of;
use super::columns::Done;
use super::position_file::{Location, PositionFile, Recorded};
use super::seals::Seals;
use super::sql::Sql;
use super::sqlite::{File, refuse_orphaned_wal};
use super::verify::Report;
use super::witness::Witness;
use super::{Ledger, ledger, postgres};

/// What a store of any release holds.
#[derive(Debug)]
pub(super) enum Found {
    Nothing,
    /// Release 0.1.0 gave its ledgers no id.
    Unidentified,
    Ledger(FoundLedger),
}

/// The identity and the position of a stored ledger.
#[derive(Debug)]
pub(super) struct FoundLedger {
    pub(super) id: LedgerId,
    pub(super) writes: Writes,
    pub(super) acceptances: Acceptances,
    /// Whether it is waiting for activation. An earlier format is not, because its migration activates it.
    pub(super) is_copy: bool,
}

impl Found {
    pub(super) async fn read<S: Sql>(sql: &mut S) -> Done<Self> {
        let tables = sql.fetch(S::TABLES.to_owned(), Vec::new()).await?.concat();
        let has_table = |name: &str| tables.contains(&name.into());
        if !has_table("accounts") {
            return Ok(Self::Nothing);
        }

        let id = if has_table("sealed") { id_of(sql).await? } else { None };
        let Some(id) = id else { return Ok(Self::Unidentified) };

        let acceptances = if has_table("ledger_losses") {
            ledger::read_acceptances(sql).await?
        } else if has_table("ledger_acceptances") {
            ledger::read_accepted(sql).await?
        } else {
            Acceptances::default()
        };
        let writes = if has_table("ledger_writes") {
            ledger::read_writes(sql, &acceptances).await?
        } else {
            Writes::default()
        };
        let is_copy = has_table("ledger_activation") && ledger::is_copy(sql).await?;
        Ok(Self::Ledger(FoundLedger { id: LedgerId::from_stored(id), writes, acceptances, is_copy }))
    }

    async fn in_file(file: &mut File) -> Result<Self, StoreError> {
        let found = async { Self::read(file.connection().await?).await }.await;
        found.map_err(|why| StoreError(format!("cannot open {}: {why}", file.path().display())))
    }

    pub(super) async fn in_store(url: &StoreUrl) -> Result<Self, StoreError> {
        match url {
            StoreUrl::Postgres(url) => postgres::identify(url).await,
            StoreUrl::Sqlite(path) if has_database(Path::new(path))? => {
                let (mut file, _moved) = File::open_to_move(Path::new(path), Seals::default()).await?;
                let found = Self::in_file(&mut file).await;
                file.disconnect().await;
                found
            }
            StoreUrl::Sqlite(_) | StoreUrl::Memory => Ok(Self::Nothing),
        }
    }
}

/// False if opening the file would create a database. Opening also explains any other error.
fn has_database(path: &Path) -> Result<bool, StoreError> {
    refuse_orphaned_wal(path)?;
    Ok(match path.metadata() {
        Ok(file) => file.len() > 0,
        Err(why) => why.kind() != std::io::ErrorKind::NotFound,
    })
}

type FolderCheck = fn(&PositionFile) -> std::io::Result<()>;

/// What the settings and the files of a node say about its ledger.
#[derive(Debug)]
pub(super) struct Expected<'a> {
    config: &'a Config,
    pinned: Option<LedgerId>,
    pub(super) file: Option<PositionFile>,
    pub(super) recorded: Option<Recorded>,
}

impl<'a> Expected<'a> {
    /// Fails if the node could not honour its settings.
    pub(super) fn of(config: &'a Config) -> Result<Self, StoreError> {
        Self::checked_by(config, PositionFile::probe)
    }

    /// Like [`Expected::of`], but the state folder may be full or read-only.
    pub(super) fn for_acceptance(config: &'a Config) -> Result<Self, StoreError> {
        Self::checked_by(config, |file| file.path.with_file_name(".").metadata().map(drop))
    }

    fn checked_by(config: &'a Config, check_folder: FolderCheck) -> Result<Self, StoreError> {
        let is_guarded = config.store.ledger_id.is_some() || config.store.state_folder.is_some();
        if is_guarded && config.store.url == StoreUrl::Memory {
            return Err(StoreError(
                "store.ledger_id and store.state_folder protect a durable ledger, but [store] url keeps it in memory: correct the \
                 url, or remove those keys"
                    .to_owned(),
            ));
        }

        let file = PositionFile::of(config);
        let recorded = match &file {
            Some(file) if file.location == Location::StateFolder => read_state(file, check_folder)?,
            Some(file) => file.read().unwrap_or_else(|why| {
                warn!(
                    why = refusal::reading(&file.path, &why),
                    "an older copy of the ledger would go unnoticed at this start"
                );
                None
            }),
            None => None,
        };
        Ok(Self { config, pinned: config.store.ledger_id, file, recorded })
    }

    /// The record in `store.state_folder`.
    fn state(&self) -> Option<(&PositionFile, &Recorded)> {
        self.file.as_ref().filter(|file| file.location == Location::StateFolder).zip(self.recorded.as_ref())
    }

    /// The same record, as an acceptance would give it up.
    pub(super) fn own_report(&self) -> Option<LossReport> {
        let (file, recorded) = self.state()?;
        let evicted = recorded.served.as_ref().map(|served| served.evicted.clone());
        Some(LossReport { node: file.node.clone(), writes: recorded.writes.clone(), evicted })
    }

    /// How a store contradicts what is expected, and how an operator overrules that.
    fn mismatch(&self, found: &Found) -> Option<(String, String)> {
        let (id, content) = match found {
            Found::Nothing => (None, "no ledger".to_owned()),
            Found::Unidentified => (None, "a ledger without an id".to_owned()),
            Found::Ledger(found) => (Some(found.id), format!("the ledger {}", found.id)),
        };

        let (evidence, to_accept) = if let Some(pinned) = self.pinned.filter(|pinned| id != Some(*pinned)) {
            (format!("store.ledger_id is {pinned}"), "remove that setting".to_owned())
        } else if let Some((file, recorded)) =
            self.state().filter(|(_, recorded)| id != Some(recorded.ledger))
        {
            let file = file.path.display();
            (
                format!("{file} says that this node used the ledger {}", recorded.ledger),
                format!("remove {file}"),
            )
        } else if let Found::Nothing = found
            && let Some(evidence) = Witness::of(self.config, None).evidence_of_money()
        {
            evidence
        } else {
            return None;
        };
        Some((format!("has {content}, but {evidence}"), to_accept))
    }

    /// Refuses another ledger than the expected one, and a store in which opening would create another.
    pub(super) fn check(&self, found: &Found) -> Result<(), StoreError> {
        let Some((mismatch, to_accept)) = self.mismatch(found) else { return Ok(()) };

        Err(StoreError(format!(
            "{} {mismatch}. Nothing was written there: mount its volume, put the ledger back, or correct [store] \
             url. To give that ledger up instead, {to_accept}",
            self.config.store.url
        )))
    }

    /// Like [`Expected::check`], with a connection of its own. It opens none if any store would pass.
    pub(super) async fn check_store(&self) -> Result<(), StoreError> {
        if self.check(&Found::Nothing).is_ok() {
            return Ok(());
        }

        let found = Found::in_store(&self.config.store.url).await?;
        self.check(&found)?;
        if matches!(self.config.store.url, StoreUrl::Sqlite(_)) {
            self.check_position(&found)
        } else {
            Ok(())
        }
    }

    pub(super) fn check_opened(&self, ledger: &Ledger) -> Result<(), StoreError> {
        let identified = |id| {
            let id = LedgerId::from_stored(id);
            Found::Ledger(FoundLedger {
                id,
                writes: Writes::default(),
                acceptances: Acceptances::default(),
                is_copy: false,
            })
        };
        self.check(&ledger.id().map_or(Found::Unidentified, identified))
    }

    /// Opens an SQLite file for a node.
    pub(super) async fn open_file(&self, path: &Path, seals: Seals) -> Result<File, StoreError> {
        if !has_database(path)? {
            self.check(&Found::Nothing)?;
        }

        let mut file = File::open_unchanged(path, seals).await?;
        let found = Found::in_file(&mut file).await?;
        if let Err(why) = self.check(&found).and_then(|()| self.check_position(&found)) {
            file.disconnect().await;
            return Err(why);
        }
        file.updated().await
    }

    /// An SQLite file may only lack its `-wal`, which would no longer fit after the first write. So nothing may write to it.
    pub(super) fn check_position(&self, found: &Found) -> Result<(), StoreError> {
        let (Some((file, recorded)), Found::Ledger(found)) = (self.state(), found) else {
            return Ok(());
        };
        let lost = found.acceptances.missing(&recorded.writes, &found.writes);
        if lost == 0 || file.is_loss_accepted(recorded, &found.writes, &found.acceptances) {
            return Ok(());
        }

        Err(StoreError(format!(
            "{} lacks {lost} of the transactions that {} has recorded. Nothing was written there: put the latest file back, with \
             its -wal if it has one. To give those transactions up, run `firedrilld --accept-loss`",
            self.config.store.url,
            file.path.display()
        )))
    }
}

/// The same comparisons for `firedrilld --verify`, which reports instead of refusing.
impl<'a> Expected<'a> {
    /// Unlike [`Expected::of`], this does not test whether the state folder is writable.
    pub(super) fn read_only(config: &'a Config, report: &mut Report) -> Self {
        let file = PositionFile::of(config);
        let recorded = file.as_ref().and_then(|file| {
            file.read().unwrap_or_else(|why| {
                let why = refusal::reading(&file.path, &why);
                report.error(&format!("{why}; run this with the node's user and version"));
                None
            })
        });
        Self { config, pinned: config.store.ledger_id, file, recorded }
    }

    /// Returns whether a setting or a position file says which ledger is right.
    pub(super) async fn verify_identity<S: Sql>(
        &self,
        sql: &mut S,
        found: &Found,
        report: &mut Report,
    ) -> Done<bool> {
        const ADVICE: &str = "check that the store and the configuration belong together";

        let id = if let Found::Ledger(..) = found { id_of(sql).await? } else { None };
        let is_empty =
            sql.fetch("SELECT account FROM accounts LIMIT 1".to_owned(), Vec::new()).await?.is_empty();
        let mut witness = Witness::of(self.config, id);

        if let Some((mismatch, _)) = self.mismatch(found) {
            report.error(&format!("it {mismatch}: {ADVICE}"));
        } else if id.is_some()
            && let Some(note) = witness.note_of_another()
        {
            report.error(&format!("{} names another ledger: {ADVICE}", note.display()));
        } else if is_empty && let Some((evidence, _)) = witness.evidence_of_money() {
            report.error(&format!("its ledger is empty, but {evidence}: {ADVICE}"));
        }

        let is_recorded = matches!(found, Found::Ledger(found) if self.record_of(found).is_some());
        let is_known = self.pinned.is_some() || self.state().is_some() || is_recorded;
        if !is_known {
            report.unchecked("whether this is the right ledger, because store.ledger_id is not set");
        }
        Ok(is_known)
    }

    pub(super) fn verify_position(&self, found: &FoundLedger, may_be_older: bool, report: &mut Report) {
        let Some((file, recorded)) = self.record_of(found) else {
            return report.unchecked(
                "whether transactions are lost, because this node has recorded no position of this ledger",
            );
        };

        let lost = found.acceptances.missing(&recorded.writes, &found.writes);
        if lost == 0 {
            return;
        }

        let lacks = format!("it lacks {lost} of the transactions that {} has recorded", file.path.display());
        let is_accepted =
            self.state().is_some() && file.is_loss_accepted(recorded, &found.writes, &found.acceptances);
        if may_be_older || is_accepted {
            report.fact(format!("note: {lacks}"));
        } else {
            report.error(&format!(
                "{lacks}: put the latest store back, or accept the loss as docs/cluster/recovery.md says"
            ));
        }
    }

    fn record_of(&self, found: &FoundLedger) -> Option<(&PositionFile, &Recorded)> {
        self.file.as_ref().zip(self.recorded.as_ref().filter(|recorded| recorded.ledger == found.id))
    }
}

/// The folder is never created, because a missing one may be a volume that is not mounted.
fn read_state(file: &PositionFile, check_folder: FolderCheck) -> Result<Option<Recorded>, StoreError> {
    check_folder(file).map_err(|why| {
        let why = refusal::writing(&file.path, &why);
        StoreError(format!(
            "store.state_folder: {why}; mount or create that folder, and let the node's user write to it"
        ))
    })?;

    file.read().map_err(|why| {
        let why = refusal::reading(&file.path, &why);
        StoreError(format!(
            "store.state_folder: {why}; if you are sure that the ledger is complete, remove that file"
        ))
    })
}

/// Checks the settings without opening the store. This serves `firedrilld --check`, and may change.
#[doc(hidden)]
pub fn check_settings(config: &Config) -> Result<(), StoreError> {
    super::checked_takeover_timeout(config)?;
    Expected::of(config).map(drop)
}

/// Fails unless the store has the ledger that the node expects. This serves the maintenance commands of `firedrilld`, and may change.
#[doc(hidden)]
pub async fn check_identity(config: &Config) -> Result<(), StoreError> {
    Expected::of(config)?.check_store().await
}

/// Like [`check_identity`], for a file that is to be moved. This serves `firedrilld --move-from`, and may change.
#[doc(hidden)]
pub async fn check_move_source(file: &Path, config: &Config) -> Result<(), StoreError> {
    let mut source = config.clone();
    source.store.url = StoreUrl::Sqlite(file.display().to_string());

    // A node that has recorded no position may bring only issuance rows, whatever ledger it is pinned to.
    let expected = Expected::of(&source)?;
    if expected.state().is_some() { expected.check_store().await } else { Ok(()) }
}
