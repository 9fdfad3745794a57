//! What rows and the ledger need from a database: statements with numbered parameters, and rows of texts and whole numbers.

mod pipeline;
mod postgres;
mod sqlite;
mod statement;

use std::future::Future;

use sqlx::{Arguments, ColumnIndex, Decode, Encode, Row, Type, ValueRef as _};

pub(super) use self::pipeline::{Batching, Pipeline};
pub(super) use self::statement::{Lookup, Statement};

/// A parameter, or the content of a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Value {
    Text(String),
    Int(i64),
    /// No text.
    NoText,
    /// No number, or nothing from a column whose type is unknown.
    Nothing,
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Int(number)
    }
}

impl From<Option<String>> for Value {
    fn from(text: Option<String>) -> Self {
        text.map_or(Self::NoText, Self::Text)
    }
}

impl From<Option<i64>> for Value {
    fn from(number: Option<i64>) -> Self {
        number.map_or(Self::Nothing, Self::Int)
    }
}

/// Rows of values, as a database returns them.
pub(super) type Rows = Vec<Vec<Value>>;

/// A connection within a transaction.
pub(super) trait Sql: Send {
    /// Whether several nodes can use the database at once.
    const IS_SHARED: bool;
    /// The end of a SELECT whose rows nobody else may change before the transaction ends.
    const LOCK: &'static str;
    /// The clock of the database, in milliseconds since 1970.
    const NOW_MS: &'static str;
    /// Begins a transaction that only reads, and always sees the same moment.
    const SNAPSHOT: &'static str;
    /// Draws a number.
    const RANDOM: &'static str;
    /// 1 if the ledger's tables have their keys, else 0. A restore drops those first, and adds them when all rows are in.
    const WHOLE: &'static str;
    /// A text that is another in a database that was restored from a dump or copied.
    const IDENTITY: &'static str;
    /// The names of the tables, in order.
    const TABLES: &'static str;

    /// The rows that a statement returns.
    fn fetch(
        &mut self,
        statement: String,
        parameters: Vec<Value>,
    ) -> impl Future<Output = Result<Rows, sqlx::Error>> + Send;

    /// The rows that a SELECT of these columns returns; `from` is what comes after them.
    fn select(
        &mut self,
        columns: &str,
        from: &str,
        parameters: Vec<Value>,
    ) -> impl Future<Output = Result<Rows, sqlx::Error>> + Send {
        self.fetch(format!("SELECT {columns} {from}"), parameters)
    }

    /// The same, where `from` ends in `IN`, and these follow, and then `rest`. There is at least one.
    fn select_among(
        &mut self,
        columns: &str,
        from: &str,
        among: Rows,
        rest: &str,
    ) -> impl Future<Output = Result<Rows, sqlx::Error>> + Send;

    /// The rows that a lookup finds. It has at least one key.
    fn look_up(&mut self, lookup: Lookup) -> impl Future<Output = Result<Rows, sqlx::Error>> + Send;

    /// The rows of each of these statements, which run in order. A [`Pipeline`] sends them together.
    fn fetch_each(
        &mut self,
        statements: Vec<Statement>,
    ) -> impl Future<Output = Result<Vec<Rows>, sqlx::Error>> + Send {
        async {
            let mut replies = Vec::new();
            for statement in statements {
                replies.push(statement.run(self).await?);
            }
            Ok(replies)
        }
    }

    /// Executes a statement that changes rows. A [`Pipeline`] holds it back, so a later call may report its failure.
    fn write(&mut self, statement: Statement) -> impl Future<Output = Result<(), sqlx::Error>> + Send {
        async { statement.run(self).await.map(drop) }
    }

    /// Executes an INSERT of rows, of which there is at least one: `into` comes before them, `or` after them. Without `or`, a row
    /// that exists is an error.
    fn insert(
        &mut self,
        into: &str,
        rows: Rows,
        or: &str,
    ) -> impl Future<Output = Result<(), sqlx::Error>> + Send;

    /// Keeps all others from writing to these tables until the transaction ends. Where there is only one writer at a time,
    /// nobody does.
    fn lock(&mut self, tables: &str) -> impl Future<Output = Result<(), sqlx::Error>> + Send;

    /// Commits the transaction. After a failure, nobody knows whether it is durable.
    fn commit(&mut self) -> impl Future<Output = Result<(), sqlx::Error>> + Send;

    /// Executes a statement.
    fn execute(
        &mut self,
        statement: String,
        parameters: Vec<Value>,
    ) -> impl Future<Output = Result<(), sqlx::Error>> + Send {
        async { self.fetch(statement, parameters).await.map(drop) }
    }
}

/// A name as an identifier of SQL.
pub(super) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Appends a statement to `out`. In place of each `$n`, it calls `write_parameter` with the index of that parameter, from 0.
fn replace_parameters(
    out: &mut String,
    statement: &str,
    mut write_parameter: impl FnMut(&mut String, usize),
) {
    let mut parts = statement.split('$');
    out.extend(parts.next());

    for part in parts {
        let rest = part.trim_start_matches(|character: char| character.is_ascii_digit());
        let number: usize = part[..part.len() - rest.len()].parse().expect("a `$` begins a parameter");
        write_parameter(out, number - 1);
        out.push_str(rest);
    }
}

/// The parameters of a statement, as sqlx takes them.
fn arguments<A: Arguments>(parameters: Vec<Value>) -> Result<A, sqlx::Error>
where
    for<'a> Option<String>: Encode<'a, A::Database> + Type<A::Database>,
    for<'a> Option<i64>: Encode<'a, A::Database> + Type<A::Database>,
{
    let mut arguments = A::default();
    for parameter in parameters {
        let added = match parameter {
            Value::Text(text) => arguments.add(Some(text)),
            Value::Int(number) => arguments.add(Some(number)),
            Value::NoText => arguments.add(None::<String>),
            Value::Nothing => arguments.add(None::<i64>),
        };
        added.map_err(sqlx::Error::Encode)?;
    }
    Ok(arguments)
}

/// What sqlx returns, read.
pub(super) fn read<R: Row>(rows: &[R]) -> Result<Rows, sqlx::Error>
where
    usize: ColumnIndex<R>,
    for<'r> i64: Decode<'r, R::Database> + Type<R::Database>,
    for<'r> String: Decode<'r, R::Database> + Type<R::Database>,
{
    let value = |row: &R, column| {
        let is_number = i64::compatible(&row.try_get_raw(column)?.type_info());
        Ok(if is_number {
            row.try_get::<Option<i64>, _>(column)?.map_or(Value::Nothing, Value::Int)
        } else {
            // A parameter has the type of its column, also when it is nothing: PostgreSQL remembers it with the statement.
            row.try_get::<Option<String>, _>(column)?.map_or(Value::NoText, Value::Text)
        })
    };
    rows.iter().map(|row| (0..row.len()).map(|column| value(row, column)).collect()).collect()
}
