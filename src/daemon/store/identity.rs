//! Compares a store with the ledger that a node expects, before anything is created or written there.
//!
//! Spec: docs/cluster/recovery.md, An empty ledger; An older ledger.

use std::path::Path;

use firedrill_core::config::{Config, LedgerId, StoreUrl};
use firedrill_runtime::StoreError;
use firedrill_runtime::node::backend::{Acceptances, LossReport, Provenance, Writes};
use tracing::info;

use super::adopt::id_of;
use super::columns::Done;
use super::evidence::{Evidence, Record};
use super::position_file::Recorded;
use super::recorder::Recorder;
use super::seals::Seals;
use super::sql::Sql;
use super::sqlite::{File, refuse_orphaned_wal};
use super::verify::Report;
use super::{Ledger, ledger, postgres};
use crate::state_folder::StateFolder;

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
    /// A format from before activation counts as activated, because its migration does that.
    pub(super) provenance: Provenance,
    pub(super) has_money: bool,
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
        let provenance = if has_table("ledger_site") {
            ledger::provenance(sql).await?
        } else if has_table("ledger_activation") {
            ledger::provenance_without_site(sql).await?
        } else {
            Provenance::Activated
        };
        let has_money =
            !sql.fetch("SELECT account FROM accounts LIMIT 1".to_owned(), Vec::new()).await?.is_empty();
        Ok(Self::Ledger(FoundLedger {
            id: LedgerId::from_stored(id),
            writes,
            acceptances,
            provenance,
            has_money,
        }))
    }

    pub(super) const fn id(&self) -> Option<LedgerId> {
        match self {
            Self::Nothing | Self::Unidentified => None,
            Self::Ledger(found) => Some(found.id),
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Nothing => "no ledger".to_owned(),
            Self::Unidentified => "a ledger without an id".to_owned(),
            Self::Ledger(found) if found.has_money => format!("the ledger {}", found.id),
            Self::Ledger(found) => format!("the empty ledger {}", found.id),
        }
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

type FolderLookup = fn(&Config) -> Result<StateFolder, StoreError>;

/// What the settings and the files of a node say about its ledger.
#[derive(Debug)]
pub(super) struct Expected<'a> {
    config: &'a Config,
    /// None unless the node has a durable ledger.
    pub(super) evidence: Option<Evidence<'a>>,
    /// The ledger that has passed [`Expected::admit`], and the position from which the node goes on there.
    admitted: Option<(LedgerId, Option<Recorded>)>,
}

impl<'a> Expected<'a> {
    /// Fails if the node could not honour its settings.
    pub(super) fn of(config: &'a Config) -> Result<Self, StoreError> {
        Self::in_folder(config, StateFolder::open)
    }

    /// Like [`Expected::of`], but it writes nothing, so the state folder may be full or read-only.
    pub(super) fn read_only(config: &'a Config) -> Result<Self, StoreError> {
        Self::in_folder(config, StateFolder::find)
    }

    /// What the settings alone say.
    pub(super) const fn without_evidence(config: &'a Config) -> Self {
        Self { config, evidence: None, admitted: None }
    }

    fn in_folder(config: &'a Config, lookup: FolderLookup) -> Result<Self, StoreError> {
        let is_guarded = config.store.ledger_id.is_some() || config.store.state_folder.is_some();
        let is_durable = config.store.url != StoreUrl::Memory;
        if is_guarded && !is_durable {
            return Err(StoreError(
                "store.ledger_id and store.state_folder protect a durable ledger, but [store] url keeps it in memory: correct the \
                 url, or remove those keys"
                    .to_owned(),
            ));
        }

        let mut expected = Self::without_evidence(config);
        if is_durable && config.netting.is_some() {
            expected.evidence = Some(Evidence::read(config, lookup(config)?)?);
        }
        Ok(expected)
    }

    /// Adds the evidence that can only be found by the id of the ledger.
    pub(super) fn recall(&mut self, found: &Found) -> Result<(), StoreError> {
        match (&mut self.evidence, found.id()) {
            (Some(evidence), Some(id)) => evidence.recall(id),
            _ => Ok(()),
        }
    }

    fn record_of(&self, found: &FoundLedger) -> Option<(&Evidence<'a>, &Record)> {
        let evidence = self.evidence.as_ref()?;
        Some((evidence, evidence.strictest(found)?))
    }

    /// What this node has recorded of a ledger, as an acceptance would give it up.
    pub(super) fn own_report(&self, found: &FoundLedger) -> Option<LossReport> {
        let (evidence, Record { recorded, .. }) = self.record_of(found)?;
        let evicted = recorded.served.as_ref().map(|served| served.evicted.clone());
        Some(LossReport {
            node: evidence.places.state.node.clone(),
            writes: recorded.writes.clone(),
            evicted,
        })
    }

    /// How a store contradicts `store.ledger_id`.
    fn against_pin(&self, found: &Found) -> Option<String> {
        let pinned = self.config.store.ledger_id.filter(|pinned| found.id() != Some(*pinned))?;
        Some(format!("has {}, but store.ledger_id is {pinned}", found.describe()))
    }

    /// How a store contradicts the evidence of an earlier ledger.
    pub(super) fn against_evidence(&self, found: &Found) -> Option<String> {
        let evidence = self.evidence.as_ref()?.of_another_ledger(found)?;
        Some(format!("has {}, but {evidence}", found.describe()))
    }

    fn refuse(&self, mismatch: Option<String>, to_accept: &str) -> Result<(), StoreError> {
        let Some(mismatch) = mismatch else { return Ok(()) };

        Err(StoreError(format!(
            "{} {mismatch}. Nothing was written there: mount its volume, put the ledger back, or correct [store] \
             url. To give that ledger up instead, {to_accept}",
            self.config.store.url
        )))
    }

    pub(super) fn check_pin(&self, found: &Found) -> Result<(), StoreError> {
        self.refuse(self.against_pin(found), "remove that setting, and run `firedrilld --accept-loss`")
    }

    /// Refuses another ledger than the expected one, and a store in which opening would create another.
    fn check(&self, found: &Found) -> Result<(), StoreError> {
        self.check_pin(found)?;
        self.refuse(
            self.against_evidence(found),
            "run `firedrilld --accept-loss` with this node's user and directory",
        )
    }

    /// Checks a store before it is opened for writing.
    fn admit(&mut self, found: &Found) -> Result<(), StoreError> {
        self.recall(found)?;
        self.check(found)?;
        if matches!(self.config.store.url, StoreUrl::Sqlite(_)) {
            self.check_position(found)?;
        }

        if let Found::Ledger(found) = found {
            let recorded = self.record_of(found).map(|(_, record)| record.recorded.clone());
            self.admitted = Some((found.id, recorded));
        }
        Ok(())
    }

    /// Like [`Expected::admit`], with a connection of its own. It opens none if there is nothing to compare the store with.
    pub(super) async fn check_store(&mut self) -> Result<(), StoreError> {
        if self.evidence.is_none() && self.config.store.ledger_id.is_none() {
            return Ok(());
        }
        self.admit(&Found::in_store(&self.config.store.url).await?)
    }

    /// Opens an SQLite file for a node.
    pub(super) async fn open_file(&mut self, path: &Path, seals: Seals) -> Result<File, StoreError> {
        if !has_database(path)? {
            self.check(&Found::Nothing)?;
        }

        let mut file = File::open_unchanged(path, seals).await?;
        let found = Found::in_file(&mut file).await?;
        if let Err(why) = self.admit(&found) {
            file.disconnect().await;
            return Err(why);
        }
        file.updated().await
    }

    /// A ledger is opened with new connections, and a name or a proxy may lead elsewhere than when it was checked.
    pub(super) fn check_opened(&self, ledger: &Ledger) -> Result<(), StoreError> {
        check_same(self.config, self.admitted.as_ref().map(|(id, _)| *id), ledger).map(drop)
    }

    /// Goes on recording the position of the ledger that was opened after the checks.
    pub(super) fn into_recorder(self, ledger: &Ledger) -> Result<Option<Recorder>, StoreError> {
        let Some((mut evidence, id)) = self.evidence.zip(ledger.id().map(LedgerId::from_stored)) else {
            return Ok(None);
        };

        evidence.recall(id)?;
        let recorded = self.admitted.and_then(|(_, recorded)| recorded);

        info!(state_folder = %evidence.folder.path().display(), "netting: the position of the ledger is recorded");
        Ok(Some(Recorder::resume(id, evidence.places, recorded, &ledger.position)))
    }

    /// An SQLite file may only lack its `-wal`, which would no longer fit after the first write. So nothing may write to it.
    pub(super) fn check_position(&self, found: &Found) -> Result<(), StoreError> {
        let Found::Ledger(found) = found else { return Ok(()) };
        let Some((evidence, record)) = self.record_of(found) else { return Ok(()) };
        let lost = evidence.unaccepted_loss(record, found);
        if lost == 0 {
            return Ok(());
        }

        Err(StoreError(format!(
            "{} lacks {lost} of the transactions that {} has recorded. Nothing was written there: put the latest file back, with \
             its -wal if it has one. To give those transactions up, run `firedrilld --accept-loss`",
            self.config.store.url,
            record.path.display()
        )))
    }
}

/// Returns the id of an opened ledger, which has to be the `checked` one if the store had any.
pub(super) fn check_same(
    config: &Config,
    checked: Option<LedgerId>,
    ledger: &Ledger,
) -> Result<LedgerId, StoreError> {
    let opened = LedgerId::from_stored(ledger.id().expect("a durable ledger has an id"));
    match checked {
        Some(checked) if checked != opened => Err(StoreError(format!(
            "{} had the ledger {checked} a moment ago, and now has the ledger {opened}: let [store] url lead to one database",
            config.store.url
        ))),
        Some(_) | None => Ok(opened),
    }
}

/// The same comparisons for `firedrilld --verify`, which reports instead of refusing.
impl Expected<'_> {
    /// Returns whether a setting or a position file says which ledger is right.
    pub(super) fn verify_identity(&self, found: &Found, report: &mut Report) -> bool {
        if let Some(mismatch) = self.against_pin(found).or_else(|| self.against_evidence(found)) {
            report
                .error(&format!("it {mismatch}: check that the store and the configuration belong together"));
        }

        let is_recorded = self.evidence.as_ref().is_some_and(Evidence::has_records);
        let is_known = self.config.store.ledger_id.is_some() || is_recorded;
        if !is_known {
            report.unchecked("whether this is the right ledger, because store.ledger_id is not set");
        }
        is_known
    }

    pub(super) fn verify_position(&self, found: &FoundLedger, may_be_older: bool, report: &mut Report) {
        let Some((evidence, record)) = self.record_of(found) else {
            return report.unchecked(
                "whether transactions are lost, because this node has recorded no position of this ledger",
            );
        };

        let lost = found.acceptances.missing(&record.recorded.writes, &found.writes);
        if lost == 0 {
            return;
        }

        let lacks =
            format!("it lacks {lost} of the transactions that {} has recorded", record.path.display());
        if may_be_older || evidence.unaccepted_loss(record, found) == 0 {
            report.fact(format!("note: {lacks}"));
        } else {
            report.error(&format!(
                "{lacks}: put the latest store back, or accept the loss as docs/cluster/recovery.md says"
            ));
        }
    }
}

/// Checks the settings without opening the store. This serves `firedrilld --check`, and may change.
#[doc(hidden)]
pub fn check_settings(config: &Config) -> Result<(), StoreError> {
    super::checked_takeover_timeout(config)?;
    Expected::in_folder(config, StateFolder::check).map(drop)
}

/// Fails unless the store has the ledger that the node expects. This serves the maintenance commands of `firedrilld`, and may change.
#[doc(hidden)]
pub async fn check_identity(config: &Config) -> Result<(), StoreError> {
    Expected::read_only(config)?.check_store().await
}

/// Like [`check_identity`], for a file that is to be moved. This serves `firedrilld --move-from`, and may change.
#[doc(hidden)]
pub async fn check_move_source(file: &Path, config: &Config) -> Result<(), StoreError> {
    let mut source = config.clone();
    source.store.url = StoreUrl::Sqlite(file.display().to_string());

    // A node that has recorded no position may bring only issuance rows, whatever ledger it is pinned to.
    let mut expected = Expected::read_only(&source)?;
    if expected.evidence.as_ref().is_some_and(Evidence::has_records) {
        expected.check_store().await
    } else {
        Ok(())
    }
}
