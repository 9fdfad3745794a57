//! Statements to SQLite.

use std::future::poll_fn;

use serde_json::Value as Json;
use sqlx::sqlite::{SqliteArguments, SqliteConnection};
use sqlx::{AssertSqlSafe, Either, Executor, Row as _};

use super::{Batching, Lookup, Rows, Sql, Statement, Value, arguments, read, replace_parameters};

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
        let statement = as_json(columns, from);
        // Unlike `fetch_all`, this does not wait for a second message that ends the result.
        let arguments: SqliteArguments = arguments(parameters)?;
        let text: String =
            sqlx::query_scalar_with(AssertSqlSafe(statement), arguments).fetch_one(self).await?;
        from_json(&text)
    }

    async fn look_up(&mut self, lookup: Lookup) -> Result<Rows, sqlx::Error> {
        let (from, parameters) = joined(lookup.table, lookup.condition, lookup.keys);
        self.select(&lookup.columns, &from, parameters).await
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
        Sql::execute(self, "COMMIT".to_owned(), Vec::new()).await
    }

    async fn insert(&mut self, into: &str, rows: Rows, or: &str) -> Result<(), sqlx::Error> {
        let (rows, parameters) = listed(rows);
        Sql::execute(self, format!("{into} {rows} {or}"), parameters).await
    }
}

/// A round trip is a call to the connection's thread.
impl Batching for SqliteConnection {
    type Sql = Self;

    fn sql(&mut self) -> &mut Self {
        self
    }

    async fn run_batch(
        &mut self,
        statements: Vec<Statement>,
        replies: &mut Vec<Rows>,
    ) -> Result<(), sqlx::Error> {
        let mut script = Script::default();
        let mut is_json = Vec::new();
        for statement in statements {
            is_json.push(matches!(statement, Statement::Select { .. } | Statement::Lookup(_)));
            script.add(statement);
        }

        let arguments: SqliteArguments = arguments(script.parameters)?;
        let mut messages =
            Executor::fetch_many(self, sqlx::query_with(AssertSqlSafe(script.text), arguments));
        let mut is_json = is_json.into_iter();
        let mut rows = Vec::new();

        while let Some(message) = poll_fn(|context| messages.as_mut().poll_next(context)).await {
            match message? {
                Either::Right(row) => rows.push(row),
                Either::Left(_completed) => {
                    let rows = std::mem::take(&mut rows);
                    let json = if is_json.next() == Some(true) { rows.first() } else { None };
                    replies.push(match json {
                        Some(row) => from_json(row.try_get(0)?)?,
                        None => read(&rows)?,
                    });
                }
            }
        }
        Ok(())
    }
}

/// Several statements as one text, with one list of parameters.
#[derive(Default)]
struct Script {
    text: String,
    parameters: Vec<Value>,
}

impl Script {
    fn add(&mut self, statement: Statement) {
        let start = self.text.len();
        match statement {
            Statement::Plain { text, values } | Statement::Write { text, values } => {
                self.add_numbered(&text, &values)
            }
            Statement::Select { columns, from, values } => {
                self.add_numbered(&as_json(&columns, &from), &values)
            }
            Statement::Lookup(Lookup { columns, table, condition, keys, locks: _ }) => {
                let (from, parameters) = joined(table, condition, keys);
                self.text.push_str(&as_json(&columns, &from));
                self.parameters.extend(parameters);
            }
            Statement::Insert { into, rows, or } => {
                let (rows, parameters) = listed(rows);
                self.text.extend([&into, " ", &rows, " ", &or]);
                self.parameters.extend(parameters);
            }
        }

        assert!(!self.text[start..].contains(';'), "replies are matched by their number: {}", self.text);
        self.text.push(';');
    }

    /// Replaces each `$n` with `?`, because sqlx would take that number as an index into the parameters of the whole script.
    fn add_numbered(&mut self, text: &str, values: &[Value]) {
        replace_parameters(&mut self.text, text, |script, index| {
            script.push('?');
            self.parameters.push(values[index].clone());
        });
    }
}

/// A SELECT that returns all its rows as one text.
fn as_json(columns: &str, from: &str) -> String {
    format!("SELECT json_group_array(json_array({columns})) FROM (SELECT {columns} {from})")
}

fn from_json(text: &str) -> Result<Rows, sqlx::Error> {
    let rows: Vec<Vec<Json>> = serde_json::from_str(text).map_err(|why| sqlx::Error::Decode(why.into()))?;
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

/// What follows the columns of a [`Lookup`], and its parameters. SQLite never reorders a CROSS JOIN.
fn joined(table: &str, condition: &str, keys: Rows) -> (String, Vec<Value>) {
    let (keys, parameters) = listed(keys);
    (format!("FROM ({keys}) AS wanted CROSS JOIN {table} WHERE {condition}"), parameters)
}

/// A query of these rows, and its parameters. They have no numbers: SQLite would look for each among all the ones before.
fn listed(rows: Rows) -> (String, Vec<Value>) {
    let row = format!("({})", vec!["?"; rows.first().map_or(0, Vec::len)].join(", "));
    (format!("VALUES {}", vec![row; rows.len()].join(", ")), rows.into_iter().flatten().collect())
}
