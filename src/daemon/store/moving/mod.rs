//! Moves a stopped SQLite store into a PostgreSQL: `firedrilld --move-from`.
//!
//! Rows keep their checksums, and the store keeps its id. The target gets everything in one transaction.
//!
//! Invariant: nodes can never use both copies. The file is marked before that transaction commits, and from then on it can only
//! be moved to the same target.
//!
//! Spec: docs/cluster/operate.md, Move from SQLite to PostgreSQL.

mod owner;
mod tables;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Read as _;
use std::path::Path;

use firedrill_core::config::{Config, StoreUrl};
use firedrill_runtime::{StoreError, refusal};
use sqlx::{Connection as _, PgConnection, SqliteConnection};
use tracing::info;

pub(super) use self::owner::record_owner;
use super::adopt::id_of;
use super::columns::{Columns, Done, Failure};
use super::postgres::{Target, confirmed};
use super::seals::Seals;
use super::sql::Sql;
use super::sqlite::{File, Moved};
use super::table::Db;
use super::{ledger, node_of, rows};

/// A file holds both parts. In a PostgreSQL, all nodes share the ledger, and each has its own rows.
#[derive(Clone, Copy)]
enum Part {
    Ledger,
    Rows,
}

impl Part {
    const fn name(self) -> &'static str {
        match self {
            Self::Ledger => "a ledger",
            Self::Rows => "issuance rows of this node",
        }
    }

    /// Whether a database has more of this part than the mere start of a node leaves.
    async fn is_in<S: Sql>(self, sql: &mut S) -> Done<bool> {
        let tables: &[&str] = match self {
            Self::Ledger => {
                &["sessions", "movements", "accounts", "postings", "lines", "results", "archived"]
            }
            Self::Rows => &["spine", "promised", "heads"],
        };

        // A file that has not been migrated yet may lack some.
        let existing = tables::names(sql).await?;
        for table in tables.iter().filter(|table| existing.contains(**table)) {
            if !sql.fetch(format!("SELECT 'row' FROM {table} LIMIT 1"), Vec::new()).await?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Moves the SQLite store in `path` into the PostgreSQL of the configuration, for an operator who has stopped all nodes. Returns
/// what was done. After an interruption, the same call finishes the move.
///
/// # Errors
/// [`StoreError`] says why not, and what to do. The file keeps its content in any case.
pub async fn move_from(path: &Path, config: &Config) -> Result<String, StoreError> {
    let StoreUrl::Postgres(url) = &config.store.url else {
        return Err(StoreError(format!(
            "[store] url is {}: set it to the PostgreSQL that the store is to move to",
            config.store.url
        )));
    };
    check_header(path)?;

    let (mut file, moved) = File::open_to_move(path, Seals::of(config.store.secret.as_ref())).await?;
    // The check comes before the migrations, so a refused file still opens in the release that wrote it.
    let result = match check_node(&mut file, config).await {
        Ok(()) => {
            file = file.updated().await?;
            move_file(&mut file, moved, url, config).await
        }
        Err(why) => Err(why),
    };
    file.end().await;

    result.map_err(|why| {
        let advice = match why {
            Failure::Database(_) => "; run the same command again, before any node starts",
            Failure::Untrue(_) => {
                "; nothing was moved: repair the file first, as docs/cluster/recovery.md says"
            }
            Failure::Refused(_) => "",
        };
        StoreError(format!("cannot move {}: {why}{advice}", path.display()))
    })
}

/// Opening would create a missing file, and its advice is about `[store] url`.
fn check_header(path: &Path) -> Result<(), StoreError> {
    const HEADER: &[u8] = b"SQLite format 3\0";

    let mut header = Vec::new();
    let read =
        std::fs::File::open(path).and_then(|file| file.take(HEADER.len() as u64).read_to_end(&mut header));
    read.map_err(|why| StoreError(refusal::reading(path, &why)))?;

    if header == HEADER {
        return Ok(());
    }
    Err(StoreError(format!(
        "{} is not an SQLite file: name the file that [store] url had until now",
        path.display()
    )))
}

/// Refuses to move issuance rows under another node's id, even if `[issuance]` is off. A ledger is shared, so any node may move it.
async fn check_node(file: &mut File, config: &Config) -> Done<()> {
    let source = file.connection().await?;
    if !Part::Rows.is_in(source).await? {
        return Ok(());
    }

    let node = node_of(config).map_err(|StoreError(why)| Failure::Refused(why))?;
    let has_seeds = !config.cluster.seed_peers.is_empty() || !config.cluster.seed_names.is_empty();
    owner::check(source, node, has_seeds).await
}

/// Refuses a file that is older than the note beside it.
async fn check_complete(source: &mut SqliteConnection, path: &Path) -> Done<()> {
    let last = source.fetch("SELECT last FROM settled".to_owned(), Vec::new()).await?;
    let last = Columns::of(last.first()).int("settled.last")?;

    let Some((note, noted)) = ledger::noted_number(path).filter(|(_, noted)| *noted > last) else {
        return Ok(());
    };
    Err(Failure::Refused(format!(
        "its last settled session has the number {last}, but {} says {noted}: if the file is a copy, copy it again together with \
         its -wal. If it is a backup that you mean to go back to, remove that note",
        note.display()
    )))
}

async fn move_file(file: &mut File, earlier: Option<Moved>, url: &str, config: &Config) -> Done<String> {
    let refused = |StoreError(why)| Failure::Refused(why);
    let path = file.path().to_owned();
    let seals = file.seals().clone();
    let source = file.connection().await?;

    check_complete(source, &path).await?;
    let has_ledger = Part::Ledger.is_in(source).await?;
    let has_rows = Part::Rows.is_in(source).await?;
    if !has_ledger && !has_rows {
        return Err(Failure::Refused("it has neither a ledger nor issuance rows: check its path".to_owned()));
    }

    let (target, mut connection) = Target::connect(url).await.map_err(refused)?;
    let moving = async {
        let mut transaction = connection.begin().await?;
        target.prepare(&mut transaction, &Seals::of(config.store.secret.as_ref())).await.map_err(refused)?;

        let moved = identify(&mut transaction).await?;
        if let Some(earlier) = earlier.as_ref().filter(|earlier| earlier.identity != moved.identity) {
            return Err(refused(earlier.refusal(&path)));
        }

        let mut copier = Copier { source, seals, earlier, copied: BTreeMap::new() };
        if has_ledger {
            copier.copy(Part::Ledger, &mut transaction).await?;
        }
        if has_rows {
            let node = node_of(config).map_err(refused)?;
            info!(%node, "the issuance rows of the file become those of this node");
            target.enter_rows(&mut transaction, node).await.map_err(refused)?;
            copier.copy(Part::Rows, &mut transaction).await?;
        }

        if copier.earlier.is_none() {
            moved.write(copier.source).await?;
        }
        confirmed(transaction.commit()).await?;
        Ok((moved, copier))
    };
    let (mut moved, copier) = target.watch().guard(moving).await.map_err(refused)??;

    moved.is_finished = true;
    moved.write(copier.source).await?;

    // The next command must not take this connection for a node.
    let _closed = connection.close().await;
    copier.report(&path, &moved).await
}

/// Nothing in the identity is made by the transaction, which may never commit.
async fn identify(target: &mut PgConnection) -> Done<Moved> {
    const IDENTITY: &str = "SELECT datname::TEXT, concat_ws(':', system_id, oid, current_schema()) \
                            FROM pg_database, current_timeline() WHERE datname = current_database()";
    let found = target.fetch(IDENTITY.to_owned(), Vec::new()).await?;

    let mut columns = Columns::of(found.first());
    Ok(Moved {
        database: columns.text("the database")?,
        identity: columns.text("its identity")?,
        is_finished: false,
    })
}

struct Copier<'a> {
    source: &'a mut SqliteConnection,
    seals: Seals,
    /// The mark of an earlier attempt with the same target.
    earlier: Option<Moved>,
    /// The number of rows, by table.
    copied: BTreeMap<String, u64>,
}

impl Copier<'_> {
    /// Copies a part into the current schema and verifies it there, unless an earlier attempt has.
    async fn copy(&mut self, part: Part, target: &mut PgConnection) -> Done<()> {
        let what = part.name();

        if part.is_in(target).await? {
            // Without a mark, the file is a backup or was released, and may differ from what was moved.
            if self.earlier.is_some() && id_of(target).await? == self.seals.id() {
                return Ok(());
            }

            let release = match self.earlier {
                Some(Moved { is_finished: false, .. }) => {
                    "drop this one, run `sqlite3 FILE 'DROP TABLE moved_to'`, and "
                }
                Some(_) | None => "",
            };
            return Err(Failure::Refused(format!(
                "the PostgreSQL of [store] url already has {what}, and two cannot be merged; nothing was changed. If a node was \
                 started there too early, {release}move to an empty database; callers then have to repeat what that node accepted"
            )));
        }
        if self.earlier.as_ref().is_some_and(|earlier| earlier.is_finished) {
            return Err(Failure::Refused(format!(
                "it was moved to this PostgreSQL before, which does not have {what} now. Rows that were moved under another \
                 cluster.node_id come back from that node; anything else needs a backup of the database. The file lacks whatever nodes have written since"
            )));
        }

        let in_source = tables::names(self.source).await?;
        for table in tables::names(target).await?.intersection(&in_source) {
            let rows = tables::copy(self.source, target, table).await?;
            self.copied.insert(table.clone(), rows);
        }

        info!("checking {what} in the target");
        let mut db = Db { sql: target, seals: &self.seals };
        match part {
            Part::Rows => rows::read_spine(&mut db).await.map(drop),
            Part::Ledger => {
                let first = ledger::first_findings(&mut db).await?.into_iter().next();
                first.map_or(Ok(()), |wrong| Err(Failure::Untrue(wrong)))
            }
        }
    }

    async fn report(self, path: &Path, moved: &Moved) -> Done<String> {
        const SHOWN: [(&str, &str); 5] = [
            ("accounts", "balances"),
            ("movements", "movements"),
            ("postings", "postings"),
            ("results", "settled sessions"),
            ("spine", "issuance rows"),
        ];

        let how = if self.copied.is_empty() { "had been moved already" } else { "was moved" };
        let mut text = format!("{} {how} to the PostgreSQL database {}\n", path.display(), moved.database);

        // Writing to a String cannot fail.
        for (table, what) in SHOWN {
            if let Some(rows) = self.copied.get(table) {
                let _ = writeln!(text, "  {what}: {rows}, verified");
            }
        }
        for table in tables::names(self.source).await?.iter().filter(|table| table.contains("_before_")) {
            let _ = writeln!(
                text,
                "  {table}, a copy of rows that an operator has removed, stays only in the file"
            );
        }
        Ok(text + "  the file keeps its content, but no node starts on it\n")
    }
}
