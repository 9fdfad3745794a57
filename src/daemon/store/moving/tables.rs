//! Copies a table from SQLite to PostgreSQL page by page, and reads it back.

use std::collections::BTreeSet;

use sqlx::{PgConnection, SqliteConnection};
use tracing::info;

use crate::store::columns::{Columns, Done, Failure};
use crate::store::seals::Seals;
use crate::store::sql::{Rows, Sql, Value, quoted};

/// It bounds the memory that a move takes.
const PAGE_ROWS: usize = 1_000;
/// Smaller tables are not worth a line in the log.
const LOGGED_ROWS_MIN: u64 = 10_000;

/// The tables of the file or of the current schema, without the list of migrations.
pub(super) async fn names<S: Sql>(sql: &mut S) -> Done<BTreeSet<String>> {
    let names = texts(sql, S::TABLES, Vec::new()).await?;
    Ok(names.into_iter().filter(|name| name != "_sqlx_migrations").collect())
}

/// Replaces the rows of the target's table, and returns how many it has then.
pub(super) async fn copy(source: &mut SqliteConnection, target: &mut PgConnection, table: &str) -> Done<u64> {
    let shape = Shape::of(source, table).await?;
    let insert = format!("INSERT INTO {} ({})", shape.table, shape.columns.join(", "));
    target.execute(format!("DELETE FROM {}", shape.table), Vec::new()).await?;

    let mut sent = Summary::default();
    let mut after = Vec::new();
    loop {
        let page = shape.page(source, after).await?;
        let Some(last) = page.last() else { break };

        after = last[..shape.keys].to_vec();
        sent.add(&page);
        target.insert(&insert, page, "").await?;
    }

    // Without statistics, the checks that follow would scan whole tables.
    target.execute(format!("ANALYZE {}", shape.table), Vec::new()).await?;

    // Counted apart from the pages, which a damaged index could end early.
    let counted =
        source.fetch(format!("SELECT count(*) FROM {} NOT INDEXED", shape.table), Vec::new()).await?;
    if Columns::of(counted.first()).count("a count")? != sent.rows || shape.summary(target).await? != sent {
        return Err(Failure::Refused(format!(
            "the copy of the table {table} differs from the file; nothing was moved: run `PRAGMA integrity_check` on the file, and \
             remove any trigger that was added to the target"
        )));
    }

    if sent.rows >= LOGGED_ROWS_MIN {
        info!(table, rows = sent.rows, "copied");
    }
    Ok(sent.rows)
}

/// A table, with quoted names.
struct Shape {
    table: String,
    /// Those of the primary key come first.
    columns: Vec<String>,
    types: Vec<String>,
    keys: usize,
}

impl Shape {
    async fn of(source: &mut SqliteConnection, table: &str) -> Done<Self> {
        const COLUMNS: &str = "FROM pragma_table_info($1) ORDER BY pk = 0, pk, cid";

        let columns = texts(source, &format!("SELECT name {COLUMNS}"), vec![table.into()]).await?;
        let types = texts(source, &format!("SELECT type {COLUMNS}"), vec![table.into()]).await?;
        let keys =
            texts(source, "SELECT name FROM pragma_table_info($1) WHERE pk > 0", vec![table.into()]).await?;

        let columns = columns.iter().map(|column| quoted(column)).collect();
        Ok(Self { table: quoted(table), columns, types, keys: keys.len() })
    }

    /// The rows that follow a key, or the first ones.
    async fn page(&self, source: &mut SqliteConnection, after: Vec<Value>) -> Done<Rows> {
        let key = self.columns[..self.keys].join(", ");
        let parameters: Vec<String> = (1..=after.len()).map(|number| format!("${number}")).collect();
        let condition = if after.is_empty() {
            String::new()
        } else {
            format!("WHERE ({key}) > ({})", parameters.join(", "))
        };

        let select = format!(
            "SELECT {} FROM {} {condition} ORDER BY {key} LIMIT {PAGE_ROWS}",
            self.columns.join(", "),
            self.table
        );
        let mut page = source.fetch(select, after).await?;

        // SQLite's NULL has no type, and PostgreSQL's needs that of its column.
        for (value, declared) in page.iter_mut().flat_map(|row| row.iter_mut().zip(&self.types)) {
            if matches!(value, Value::NoText | Value::Nothing) {
                *value = if declared == "TEXT" { Value::NoText } else { Value::Nothing };
            }
        }
        Ok(page)
    }

    async fn summary(&self, target: &mut PgConnection) -> Done<Summary> {
        // A prepared FETCH remembers its columns, so each table's cursor has its own name.
        let table = &self.table;
        let declare =
            format!("DECLARE {table} NO SCROLL CURSOR FOR SELECT {} FROM {table}", self.columns.join(", "));
        target.execute(declare, Vec::new()).await?;

        let mut summary = Summary::default();
        loop {
            let page = target.fetch(format!("FETCH {PAGE_ROWS} FROM {table}"), Vec::new()).await?;
            if page.is_empty() {
                break;
            }
            summary.add(&page);
        }

        target.execute(format!("CLOSE {table}"), Vec::new()).await?;
        Ok(summary)
    }
}

/// A checksum of rows that does not depend on their order, since the two databases sort text differently.
#[derive(Default, PartialEq)]
struct Summary {
    rows: u64,
    sum: i64,
}

impl Summary {
    fn add(&mut self, page: &Rows) {
        let seals = Seals::default();
        self.rows += page.len() as u64;
        self.sum = page.iter().map(|row| seals.seal("", row)).fold(self.sum, i64::wrapping_add);
    }
}

pub(super) async fn texts<S: Sql>(sql: &mut S, statement: &str, parameters: Vec<Value>) -> Done<Vec<String>> {
    let rows = sql.fetch(statement.to_owned(), parameters).await?;
    rows.iter().map(|row| Columns::of(Some(row)).text("a name")).collect()
}
