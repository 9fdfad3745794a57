//! Which tables a database has to have, according to the migrations that it lists.

use std::collections::BTreeSet;

use sha2::{Digest as _, Sha384};
use sqlx::{Connection as _, SqliteConnection};

use crate::store::columns::{Columns, Done, Failure};
use crate::store::sql::Sql;
use crate::store::sqlite::MIGRATIONS;

/// The version of an SQLite file, or of the current schema of a PostgreSQL.
pub(in crate::store) struct Format {
    pub(in crate::store) version: usize,
    tables: BTreeSet<&'static str>,
}

impl Format {
    /// Refuses a database of another program or a later version, and one that has lost a table.
    pub(in crate::store) async fn read<S: Sql>(
        sql: &mut S,
        known: &[(i64, &str, &'static str)],
    ) -> Done<Self> {
        let existing = sql.fetch(S::TABLES.to_owned(), Vec::new()).await?.concat();
        let exists = |table: &str| existing.contains(&table.into());

        let hex = if S::IS_SHARED { "encode(checksum, 'hex')" } else { "lower(hex(checksum))" };
        let list = format!("SELECT version, {hex} FROM _sqlx_migrations ORDER BY version");
        let applied =
            if exists("_sqlx_migrations") { sql.fetch(list, Vec::new()).await? } else { Vec::new() };
        if applied.is_empty() {
            return Err(Failure::Refused(
                "it is not a store of firedrill, or its tables are empty: check its name".to_owned(),
            ));
        }

        let mut tables = BTreeSet::new();
        for (index, row) in applied.iter().enumerate() {
            let mut columns = Columns::of(Some(row));
            let version = columns.int("_sqlx_migrations.version")?;
            let checksum = columns.text("_sqlx_migrations.checksum")?;

            match known.get(index) {
                Some((expected, _, text)) if *expected == version && checksum_of(text) == checksum => {
                    tables.extend(created_by(text));
                }
                Some(_) | None => {
                    return Err(Failure::Refused(format!(
                        "its migration {version} is from a later version or another program: use the version that wrote it"
                    )));
                }
            }
        }

        if let Some(table) = tables.iter().find(|table| !exists(table)) {
            return Err(Failure::Refused(format!(
                "its table {table} is missing: if a restore is running, let it end; otherwise use a complete copy"
            )));
        }
        Ok(Self { version: applied.len(), tables })
    }

    /// Refuses an SQLite file whose tables are not what its migrations create, by applying those to a database in memory.
    pub(super) async fn compare_schema(&self, file: &mut SqliteConnection) -> Done<()> {
        let found = schema(file).await?;

        let mut model = SqliteConnection::connect("sqlite::memory:").await?;
        let (applied, later) = MIGRATIONS.split_at(self.version);
        for (_, _, text) in applied {
            sqlx::raw_sql(*text).execute(&mut model).await?;
        }
        if let Some(missing) = schema(&mut model).await?.difference(&found).next() {
            return Err(Failure::Refused(format!("its {missing} is missing: use a complete copy")));
        }

        let mut later_tables = later.iter().flat_map(|(_, _, text)| created_by(text));
        if let Some(table) =
            later_tables.find(|table| !self.has(table) && found.contains(&format!("table {table}")))
        {
            return Err(Failure::Refused(format!(
                "_sqlx_migrations lacks the migration that created {table}: use a complete copy"
            )));
        }
        Ok(())
    }

    pub(in crate::store) fn has(&self, table: &str) -> bool {
        self.tables.contains(table)
    }

    /// Checksums came with release 0.1.1, together with statements and results.
    pub(in crate::store) fn has_checksums(&self) -> bool {
        self.has("sealed")
    }
}

/// The names of all tables, columns and indexes.
async fn schema(file: &mut SqliteConnection) -> Done<BTreeSet<String>> {
    const NAMES: &str = "SELECT type || ' ' || name FROM sqlite_master UNION ALL \
                         SELECT 'column ' || t.name || '.' || c.name FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.type = 'table'";

    Ok(sqlx::query_scalar(NAMES).fetch_all(file).await?.into_iter().collect())
}

/// As sqlx computes it.
fn checksum_of(migration: &str) -> String {
    Sha384::digest(migration).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The new tables of a migration. One that it renames is the replacement of an existing table.
fn created_by(migration: &str) -> impl Iterator<Item = &str> {
    let statements = migration.lines().filter_map(|line| line.strip_prefix("CREATE TABLE "));
    let names =
        statements.filter_map(|rest| rest.trim_start_matches("IF NOT EXISTS ").split([' ', '(']).next());
    names.filter(move |name| !migration.contains(&format!("ALTER TABLE {name} RENAME TO")))
}
