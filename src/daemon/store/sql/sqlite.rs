//! Statements to SQLite.

use serde_json::Value as Json;
use sqlx::AssertSqlSafe;
use sqlx::sqlite::{SqliteArguments, SqliteConnection};

use super::{Rows, Sql, Value, arguments, read};

impl Sql for SqliteConnection {
    const IS_SHARED: bool = false;
    const LOCK: &'static str = "";
    const NOW_MS: &'static str = "SELECT CAST(unixepoch('subsec') * 1000 AS INTEGER)";
    const SNAPSHOT: &'static str = "BEGIN";
    const RANDOM: &'static str = "SELECT random()";
    /// A file is restored as a whole.
    const WHOLE: &'static str = "SELECT 1";
    const TABLES: &'static str = "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY 1";
    const IDENTITY: &'static str = "SELECT ''";

    async fn fetch(&mut self, statement: String, parameters: Vec<Value>) -> Result<Rows, sqlx::Error> {
        let arguments: SqliteArguments = arguments(parameters)?;
        read(&sqlx::query_with(AssertSqlSafe(statement), arguments).fetch_all(self).await?)
    }

    /// SQLite has a thread of its own, which wakes the one that waits for every single row. So all rows come as one.
    async fn select(
        &mut self,
        columns: &str,
        from: &str,
        parameters: Vec<Value>,
    ) -> Result<Rows, sqlx::Error> {
        let statement =
            format!("SELECT json_group_array(json_array({columns})) FROM (SELECT {columns} {from})");
        // Unlike `fetch_all`, this does not wait for a second message that ends the result.
        let arguments: SqliteArguments = arguments(parameters)?;
        let text: String =
            sqlx::query_scalar_with(AssertSqlSafe(statement), arguments).fetch_one(self).await?;
        let rows: Vec<Vec<Json>> =
            serde_json::from_str(&text).map_err(|why| sqlx::Error::Decode(why.into()))?;
        let value = |json: Json| match json {
            Json::String(text) => Ok(Value::Text(text)),
            Json::Null => Ok(Value::Nothing),
            Json::Number(ref number) if let Some(number) = number.as_i64() => Ok(Value::Int(number)),
            Json::Bool(_) | Json::Number(_) | Json::Array(_) | Json::Object(_) => {
                Err(sqlx::Error::Decode(format!("{json} is neither text nor a whole number").into()))
            }
        };
        rows.into_iter().map(|row| row.into_iter().map(value).collect()).collect()
    }

    async fn select_among(
        &mut self,
        columns: &str,
        from: &str,
        among: Rows,
        rest: &str,
    ) -> Result<Rows, sqlx::Error> {
        let (among, parameters) = listed(among);
        self.select(columns, &format!("{from} ({among}) {rest}"), parameters).await
    }

    async fn lock(&mut self, _tables: &str) -> Result<(), sqlx::Error> {
        Ok(())
    }

    async fn commit(&mut self) -> Result<(), sqlx::Error> {
        self.execute("COMMIT".to_owned(), Vec::new()).await
    }

    async fn insert(&mut self, into: &str, rows: Rows, or: &str) -> Result<(), sqlx::Error> {
        let (rows, parameters) = listed(rows);
        self.execute(format!("{into} {rows} {or}"), parameters).await
    }
}

/// A query of these rows, and its parameters. They have no numbers: SQLite would look for each among all the ones before.
fn listed(rows: Rows) -> (String, Vec<Value>) {
    let row = format!("({})", vec!["?"; rows.first().map_or(0, Vec::len)].join(", "));
    (format!("VALUES {}", vec![row; rows.len()].join(", ")), rows.into_iter().flatten().collect())
}
