//! `firedrilld --verify`: checks one snapshot of a store or a backup, in the format of any release.
//!
//! Invariants: nothing is written, neither in the store nor beside it. A check that cannot be made is named in the report.
//!
//! Absent: migrations, which would give altered rows of an old format a checksum.
//!
//! Spec: docs/cluster/recovery.md, Verify a store.

mod format;
mod report;

use std::path::Path;

use firedrill_core::config::{Config, Secret, StoreUrl};
use firedrill_runtime::StoreError;
use firedrill_runtime::node::backend::{Acceptance, Provenance};
use sqlx::{PgConnection, SqliteConnection};

pub(super) use self::format::Format;
pub(super) use self::report::{Report, with_progress};
use super::adopt::{has_seals, id_of};
use super::columns::{Columns, Done, Failure};
use super::identity::{Expected, Found};
use super::seals::{Seals, Skipped};
use super::sql::{Sql, quoted};
use super::sqlite::{self, Moved, Snapshot};
use super::table::Db;
use super::{ledger, postgres, rows};

/// Verifies the store of a node, or a `backup` of it, and returns the report.
pub async fn verify(config: &Config, backup: Option<&StoreUrl>) -> Result<String, StoreError> {
    let url = backup.unwrap_or(&config.store.url);

    let mut verifier = Verifier::for_node(config);
    verifier.may_be_older = !is_same_store(url, &config.store.url);
    verifier.run(url).await
}

/// Verifies a store where no node is configured, and returns the report.
pub async fn verify_alone(url: &StoreUrl, secret: Option<&Secret>) -> Result<String, StoreError> {
    let mut verifier = Verifier { seals: Seals::of(secret), ..Verifier::default() };
    verifier
        .report
        .unchecked("whether this is the right ledger and its latest state, because no node is configured");
    verifier.run(url).await
}

fn is_same_store(one: &StoreUrl, other: &StoreUrl) -> bool {
    if let (StoreUrl::Sqlite(one), StoreUrl::Sqlite(other)) = (one, other) {
        return std::fs::canonicalize(one).ok() == std::fs::canonicalize(other).ok();
    }
    one == other
}

/// One verification.
#[derive(Default)]
pub(super) struct Verifier<'a> {
    seals: Seals,
    config: Option<&'a Config>,
    expected: Option<Expected<'a>>,
    /// Whether the store is an earlier backup, which naturally lacks later transactions.
    may_be_older: bool,
    /// Whether anything tells the store from one that a node has just created by mistake.
    has_content: bool,
    report: Report,
}

impl<'a> Verifier<'a> {
    /// Call this before the snapshot is taken, because a running node goes on to record later positions.
    pub(super) fn for_node(config: &'a Config) -> Self {
        let mut report = Report::default();
        let expected = Some(Expected::read_only(config).unwrap_or_else(|StoreError(why)| {
            report.error(&why);
            Expected::without_evidence(config)
        }));
        Self {
            seals: Seals::of(config.store.secret.as_ref()),
            config: Some(config),
            expected,
            report,
            ..Self::default()
        }
    }

    pub(super) async fn run(mut self, url: &StoreUrl) -> Result<String, StoreError> {
        let checked = match url {
            StoreUrl::Memory => {
                return Err(StoreError(
                    "a store in memory cannot be verified: name a file or a PostgreSQL".to_owned(),
                ));
            }
            StoreUrl::Sqlite(path) => {
                let mut snapshot = Snapshot::open(Path::new(path)).await?;
                let checked = self.sqlite(&mut snapshot.connection).await;
                snapshot.close().await?;
                checked
            }
            StoreUrl::Postgres(url) => {
                let (mut connection, watch) = postgres::snapshot(url).await?;
                let checked = watch.guard(self.postgres(&mut connection)).await?;
                let _nothing_was_written = sqlx::Connection::close(connection).await;
                checked
            }
        };

        match checked {
            Ok(()) if self.has_content => {}
            Ok(()) => self.report.error(
                "it has neither payments nor issuance rows: check its name. A new ledger passes if store.ledger_id names it",
            ),
            Err(why) => {
                self.report.error(&why.to_string());
                self.report.unchecked("the rest of the store, because of an error");
            }
        }
        self.report.finish(&url.to_string())
    }

    async fn sqlite(&mut self, sql: &mut SqliteConnection) -> Done<()> {
        let format = Format::read(sql, &sqlite::MIGRATIONS).await?;
        self.report.fact(format!("format: SQLite file, version {}", format.version));

        // The other checks rely on the indexes.
        let check = sql.fetch("PRAGMA integrity_check(1)".to_owned(), Vec::new());
        let health = with_progress("checking pages and indexes", check).await.map_err(|why| {
            Failure::Refused(format!("the file cannot be checked ({why}): {}", sqlite::IF_DAMAGED))
        })?;
        let health = Columns::of(health.first()).text("the integrity check")?.replace('\n', " ");
        if health != "ok" {
            return Err(Failure::Refused(format!("the file is damaged ({health}): {}", sqlite::IF_DAMAGED)));
        }

        format.compare_schema(sql).await?;

        if let Some(Moved { database, .. }) = Moved::read(sql).await? {
            self.report.error(&format!(
                "it was moved to the PostgreSQL database {database}, and no node starts on it: back up and verify that database"
            ));
        }

        let seals = self.seals_of(sql, &format).await?;
        let mut db = Db { sql, seals: &seals };
        self.ledger(&mut db, &format).await?;
        self.rows(&mut db, &format, "issuance rows", true).await
    }

    async fn postgres(&mut self, sql: &mut PgConnection) -> Done<()> {
        let tables = sql.fetch(PgConnection::TABLES.to_owned(), Vec::new()).await?.concat();
        let has_ledger =
            ["swept", "movements", "postings"].into_iter().any(|table| tables.contains(&table.into()));

        if has_ledger {
            let format = Format::read(sql, postgres::LEDGER_MIGRATIONS).await?;
            self.report.fact(format!("format: PostgreSQL ledger, version {}", format.version));
            // Later migrations add no key that this check knows.
            if format.has("ledger_writes") {
                ledger::check_whole(sql).await?;
            } else {
                self.report
                    .unchecked("whether the tables have their keys, because the format is an earlier one");
            }

            let seals = self.seals_of(sql, &format).await?;
            self.ledger(&mut Db { sql, seals: &seals }, &format).await?;
        } else if self.config.is_some_and(|config| config.netting.is_some()) {
            self.report.error("it has no ledger, although [netting] is on: check the name of the database");
        } else {
            self.report.fact("ledger: none".to_owned());
        }

        self.issuance_schemas(sql).await
    }

    /// In a PostgreSQL, each node has a schema with its own rows and checksums.
    async fn issuance_schemas(&mut self, sql: &mut PgConnection) -> Done<()> {
        const SCHEMAS: &str = "SELECT nspname::TEXT, has_schema_privilege(oid, 'USAGE')::INT::BIGINT FROM pg_namespace \
                               WHERE nspname LIKE 'issuance %' AND oid IN (SELECT relnamespace FROM pg_class) ORDER BY 1";

        let issuing = self.config.filter(|config| config.issuance.is_some());
        let mut awaited = issuing.and_then(|config| config.cluster.node_id.as_ref());
        for row in sql.fetch(SCHEMAS.to_owned(), Vec::new()).await? {
            let mut columns = Columns::of(Some(&row));
            let schema = columns.text("a schema")?;
            let node = schema.strip_prefix("issuance ").expect("the query selects this prefix");
            let is_own = awaited.take_if(|awaited| awaited.as_str() == node).is_some();

            let name = format!("issuance rows of node {node}");
            if columns.int("its privileges")? == 0 {
                self.report.unchecked(&format!("the {name}, because they belong to another user"));
                continue;
            }

            sql.execute(format!("SET LOCAL search_path TO {}", quoted(&schema)), Vec::new()).await?;
            let checked = async {
                let format = Format::read(sql, &postgres::ROWS_MIGRATIONS).await?;
                let seals = self.seals_of(sql, &format).await?;
                self.rows(&mut Db { sql, seals: &seals }, &format, &name, is_own).await
            };
            checked
                .await
                .map_err(|why| Failure::Refused(format!("the schema {}: {why}", quoted(&schema))))?;
        }

        if let Some(node) = awaited {
            self.report
                .unchecked(&format!("the issuance rows of node {node}, because the database has none"));
        }
        Ok(())
    }

    /// The checksums that the rows should have. If those cannot be computed, the other checks run without them.
    async fn seals_of<S: Sql>(&mut self, sql: &mut S, format: &Format) -> Done<Seals> {
        let unfinished = || {
            Failure::Refused(
                "it has no id, so its first start or upgrade did not finish, or the id was deleted: use another backup, or \
                 start a node on a copy and follow its advice"
                    .to_owned(),
            )
        };

        if !format.has_checksums() {
            // Each migration of a file commits by itself, so it can be between two releases.
            if !format.has("accounts") || format.has("present") {
                return Err(unfinished());
            }
            self.report.unchecked(
                "checksums, statements and reservations, because the format is that of release 0.1.0",
            );
            if self.seals.has_secret() {
                // Otherwise a forged store would pass by claiming to be old.
                self.report.error("[store] secret is set, but the store has no checksums: if it is really that old, unset the secret");
            }
            return Ok(Seals::skipped(Skipped::FirstRelease));
        }

        let seals = self.seals.of_database(id_of(sql).await?.ok_or_else(unfinished)?);
        if !has_seals(sql, &seals).await? {
            self.report.unchecked("checksums, because they need the store's secret");
            self.report.error(
                "[store] secret is missing or differs from the one that the store was written with, or the table sealed was \
                 altered: set FIREDRILL_STORE__SECRET as it was then",
            );
            return Ok(Seals::skipped(Skipped::UnknownSecret));
        }

        if !seals.has_secret() {
            self.report.unchecked(
                "forgery, because anybody can compute the checksums of a store without [store] secret",
            );
        }
        Ok(seals)
    }

    async fn ledger<S: Sql>(&mut self, db: &mut Db<'_, S>, format: &Format) -> Done<()> {
        let found = Found::read(db.sql).await?;
        if let Found::Ledger(found) = &found {
            self.report.fact(format!("ledger: {}", found.id));
            if found.provenance == Provenance::Copy {
                self.report
                    .fact("note: it is a copy, and takes no payments until it is activated".to_owned());
            }
        }

        if let Some(expected) = &self.expected {
            self.has_content |= expected.verify_identity(&found, &mut self.report);
        }

        if let Found::Ledger(found) = &found
            && format.has("ledger_writes")
        {
            self.report.fact(format!("position: {} transactions", found.writes.total()));
            for Acceptance { node, position, .. } in &found.acceptances.accepted {
                self.report.fact(format!("accepted loss: at {position} transactions, for node {node}"));
            }
            if let Some(expected) = &self.expected {
                expected.verify_position(found, self.may_be_older, &mut self.report);
            }
        } else {
            self.report.unchecked("the position, because this format has none");
            // If a state folder has recorded one all the same, the store is from before an upgrade.
            if let Some(expected) = &self.expected
                && !self.may_be_older
                && let Err(StoreError(why)) = expected.check_position(&found)
            {
                self.report.error(&why);
            }
        }

        self.has_content |= ledger::verify(db, format, &mut self.report).await?;
        Ok(())
    }

    /// Reads the issuance rows as a node does at its start.
    async fn rows<S: Sql>(
        &mut self,
        db: &mut Db<'_, S>,
        format: &Format,
        name: &str,
        is_own: bool,
    ) -> Done<()> {
        let found = if format.has_checksums() {
            rows::recover(db).await.map(|recovered| recovered.rows)
        } else {
            rows::read_spine(db).await
        };

        match found {
            Ok(rows) => {
                let count = rows.iter().map(|row| row.rows()).fold(0, u64::saturating_add);
                self.report.fact(format!("{name}: {count}"));
                if count > 0 {
                    self.has_content = true;

                    let stored = self.report.catch(rows::read_calendar(db.sql).await)?;
                    let issuance = self.config.filter(|_| is_own).and_then(|config| config.issuance.as_ref());
                    if stored.zip(issuance).is_some_and(|(stored, issuance)| stored != issuance.calendar()) {
                        self.report.error("its rows have another genesis_ms or width than [issuance]: use the settings that wrote them");
                    }
                }
            }
            Err(Failure::Untrue(row)) => {
                self.has_content = true;
                self.report.damaged(&format!("{name}: {row}"));
                self.report.unchecked(&format!("the other {name}, because one is damaged"));
            }
            Err(why) => return Err(why),
        }
        Ok(())
    }
}
