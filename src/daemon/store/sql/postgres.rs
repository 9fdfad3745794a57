//! Statements to PostgreSQL. Rows go there column by column, so that their number changes no statement.

use sqlx::postgres::{PgArguments, PgConnection};
use sqlx::{Arguments as _, AssertSqlSafe};

use super::{Rows, Sql, Value, arguments, read};
use crate::store::postgres::confirmed;

impl Sql for PgConnection {
    const IS_SHARED: bool = true;
    const LOCK: &'static str = " FOR UPDATE";
    const NOW_MS: &'static str = "SELECT CAST(floor(extract(epoch FROM clock_timestamp()) * 1000) AS BIGINT)";
    const SNAPSHOT: &'static str = "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY";
    const RANDOM: &'static str = "SELECT CAST(random() * 9007199254740991 AS BIGINT)";
    const TABLES: &'static str =
        "SELECT CAST(tablename AS TEXT) FROM pg_tables WHERE schemaname = current_schema() ORDER BY 1";
    const WHOLE: &'static str = "SELECT CAST(CAST(bool_and(to_regclass(name) IS NOT NULL) AS INT) AS BIGINT) FROM unnest(ARRAY[\
        'sessions_pkey', 'sessions_open', 'movements_pkey', 'movements_entry', 'accounts_pkey', 'lines_pkey', 'postings_pkey', \
        'positions_pkey', 'results_pkey', 'results_session_key', 'settled_pkey', 'archived_pkey', 'sealed_pkey', 'swept_pkey', \
        'ledger_clock_pkey', 'ledger_gaps_pkey', 'ledger_settings_pkey', 'ledger_copy_pkey', 'ledger_forks_pkey', \
        'ledger_writes_pkey', 'ledger_timeline_pkey', 'ledger_late_forks_pkey', 'ledger_currencies_pkey']) AS name";
    /// `xmin` is the transaction that wrote a row. Vacuum keeps it, and nobody writes this row again.
    const IDENTITY: &'static str = "SELECT CAST(pg_database.oid AS TEXT) || ':' || CAST(_sqlx_migrations.xmin AS TEXT) \
        FROM pg_database, _sqlx_migrations WHERE datname = current_database() AND version = 1";

    async fn fetch(&mut self, statement: String, parameters: Vec<Value>) -> Result<Rows, sqlx::Error> {
        run(self, statement, arguments(parameters)?).await
    }

    async fn select_among(
        &mut self,
        columns: &str,
        from: &str,
        among: Rows,
        rest: &str,
    ) -> Result<Rows, sqlx::Error> {
        let (among, arguments) = unnested(among)?;
        run(self, format!("SELECT {columns} {from} ({among}) {rest}"), arguments).await
    }

    async fn lock(&mut self, tables: &str) -> Result<(), sqlx::Error> {
        self.execute(format!("LOCK TABLE {tables} IN EXCLUSIVE MODE"), Vec::new()).await
    }

    async fn commit(&mut self) -> Result<(), sqlx::Error> {
        confirmed(self.execute("COMMIT".to_owned(), Vec::new())).await
    }

    async fn insert(&mut self, into: &str, rows: Rows, or: &str) -> Result<(), sqlx::Error> {
        let (rows, arguments) = unnested(rows)?;
        run(self, format!("{into} {rows} {or}"), arguments).await.map(drop)
    }
}

async fn run(sql: &mut PgConnection, statement: String, arguments: PgArguments) -> Result<Rows, sqlx::Error> {
    read(&sqlx::query_with(AssertSqlSafe(statement), arguments).fetch_all(sql).await?)
}

/// A query of these rows, column by column. However many there are, PostgreSQL parses and plans it once.
fn unnested(rows: Rows) -> Result<(String, PgArguments), sqlx::Error> {
    let width = rows.first().map_or(0, Vec::len);
    let mut columns = vec![Vec::with_capacity(rows.len()); width];
    for row in rows {
        columns.iter_mut().zip(row).for_each(|(column, value)| column.push(value));
    }
    let (mut arrays, mut arguments) = (Vec::new(), PgArguments::default());
    for (number, column) in (1..).zip(columns) {
        let is_text = column.iter().any(|value| matches!(value, Value::Text(_) | Value::NoText));
        let added = if is_text {
            let text = |value| if let Value::Text(text) = value { Some(text) } else { None };
            arguments.add(column.into_iter().map(text).collect::<Vec<_>>())
        } else {
            let number = |value| if let Value::Int(number) = value { Some(number) } else { None };
            arguments.add(column.into_iter().map(number).collect::<Vec<_>>())
        };
        added.map_err(sqlx::Error::Encode)?;
        arrays.push(format!("${number}::{}[]", if is_text { "TEXT" } else { "BIGINT" }));
    }
    Ok((format!("SELECT * FROM unnest({})", arrays.join(", ")), arguments))
}
