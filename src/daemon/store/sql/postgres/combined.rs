//! Combines several statements into one, because sqlx takes a round trip for each statement that has bound parameters.
//!
//! Each part becomes a `WITH` query, and the result is one row with an array of records for each part:
//!
//! ```sql
//! WITH part0 AS (INSERT … RETURNING 1), part1 AS (UPDATE … RETURNING 1)
//! SELECT ARRAY(SELECT part0 FROM part0), ARRAY(SELECT part1 FROM part1)
//! ```
//!
//! The parts share a snapshot, so none sees what another writes, or what was committed while another waited for a lock.
//! [`Combined::admits`] keeps statements apart that depend on either. The server runs the parts in the order of the arrays. It does not
//! promise that, but another order could only cause deadlocks, after which a transaction starts again.
//!
//! Invariant: an INSERT of a row that exists is no error of the server, which would log the row's key. It is a [`Conflict`].

use std::borrow::Cow;
use std::error::Error;
use std::fmt::Write as _;

use sqlx::error::{BoxDynError, DatabaseError, ErrorKind};
use sqlx::postgres::{PgConnection, PgHasArrayType, PgTypeInfo, PgValueRef, Postgres};
use sqlx::{AssertSqlSafe, Decode, Row as _, Type};

use super::{Parameter, bound, parameterised};
use crate::store::postgres::code;
use crate::store::sql::{Lookup, Rows, Sql as _, Statement, Value, replace_parameters};

/// The object ids of PostgreSQL's types.
const BIGINT: u32 = 20;
const TEXT: u32 = 25;

/// One statement that does the work of several.
pub(super) struct Combined {
    text: String,
    parameters: Vec<Parameter>,
    /// For each part, the rows that it must add, if it is an INSERT that does not handle conflicts itself.
    additions: Vec<Option<Addition>>,
}

struct Addition {
    table: String,
    rows: usize,
}

/// What a statement does, as far as that decides what it can be combined with.
#[derive(Clone, Copy)]
enum Access<'a> {
    Read,
    Lock,
    Write { table: &'a str },
    Unknown,
}

impl<'a> Access<'a> {
    fn of(statement: &'a Statement) -> Self {
        match statement {
            Statement::Plain { .. } => Self::Unknown,
            Statement::Select { from, .. } if from.ends_with(PgConnection::LOCK) => Self::Lock,
            Statement::Lookup(Lookup { locks: true, .. }) => Self::Lock,
            Statement::Select { .. } | Statement::Lookup(_) => Self::Read,
            Statement::Write { text, .. } | Statement::Insert { into: text, .. } => {
                Self::Write { table: changed_table(text) }
            }
        }
    }
}

fn changed_table(write: &str) -> &str {
    let rest = write.strip_prefix("INSERT INTO ").or_else(|| write.strip_prefix("UPDATE "));
    let rest = rest.expect("a write is an INSERT or an UPDATE");
    rest.split_once(' ').map_or(rest, |(table, _)| table)
}

impl Combined {
    /// Whether `next` can share the snapshot of the statements before it.
    pub(super) fn admits(earlier: &[Statement], next: &Statement) -> bool {
        let next = Access::of(next);

        earlier.iter().all(|earlier| match (Access::of(earlier), next) {
            // A lock returns the latest version of its row, whatever the snapshot has.
            (Access::Read, Access::Read) | (Access::Lock, Access::Lock) => true,
            (Access::Write { table }, Access::Write { table: other }) => table != other,
            _ => false,
        })
    }

    pub(super) fn of(statements: Vec<Statement>) -> Self {
        let mut combined = Self { text: "WITH".to_owned(), parameters: Vec::new(), additions: Vec::new() };
        for statement in statements {
            combined.add(statement);
        }

        for part in 0..combined.additions.len() {
            let before = if part == 0 { " SELECT" } else { "," };
            // Writing to a String cannot fail.
            let _ = write!(combined.text, "{before} ARRAY(SELECT part{part} FROM part{part})");
        }
        combined
    }

    fn add(&mut self, mut statement: Statement) {
        let is_write = matches!(Access::of(&statement), Access::Write { .. });
        let mut addition = None;
        if let Statement::Insert { into, rows, or } = &mut statement
            && or.is_empty()
        {
            or.push_str("ON CONFLICT DO NOTHING");
            addition = Some(Addition { table: changed_table(into).to_owned(), rows: rows.len() });
        }

        let part = self.additions.len();
        let before = if part == 0 { "" } else { "," };
        let _ = write!(self.text, "{before} part{part} AS (");

        // sqlx finds a prepared statement by its text alone, so the text has to determine the types.
        let (text, parameters) = parameterised(statement);
        replace_parameters(&mut self.text, &text, |out, index| {
            let _ = write!(out, "${}::{}", self.parameters.len() + index + 1, parameters[index].type_name());
        });
        if is_write && !text.contains(" RETURNING ") {
            self.text.push_str(" RETURNING 1::BIGINT");
        }
        self.text.push(')');

        self.parameters.extend(parameters);
        self.additions.push(addition);
    }

    /// Returns the rows of each part. After a [`Conflict`], the other rows have been written, so the caller must roll back.
    pub(super) async fn run(self, connection: &mut PgConnection) -> Result<Vec<Rows>, sqlx::Error> {
        let query = sqlx::query_with(AssertSqlSafe(self.text), bound(self.parameters)?);
        let result = query.fetch_one(connection).await?;

        let mut replies = Vec::with_capacity(self.additions.len());
        for (part, addition) in self.additions.into_iter().enumerate() {
            let records: Vec<Record> = result.try_get_unchecked(part)?;
            if let Some(Addition { table, rows }) = addition
                && records.len() != rows
            {
                return Err(Conflict(format!("a new row of {table} has the key of an existing one")).into());
            }
            replies.push(records.into_iter().map(|Record(row)| row).collect());
        }
        Ok(replies)
    }
}

/// A row as one value. sqlx decodes records only into tuples, whose types are known at compile time.
struct Record(Vec<Value>);

impl Type<Postgres> for Record {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_name("record")
    }
}

impl PgHasArrayType for Record {
    fn array_type_info() -> PgTypeInfo {
        PgTypeInfo::array_of("record")
    }
}

impl Decode<'_, Postgres> for Record {
    /// Reads the format of `record_send`: the number of fields, and for each its type, its length and its bytes.
    fn decode(value: PgValueRef<'_>) -> Result<Self, BoxDynError> {
        const TRUNCATED: &str = "a record is truncated";
        let take_word = |bytes: &mut &[u8]| -> Result<[u8; 4], BoxDynError> {
            Ok(bytes.split_off(..4).ok_or(TRUNCATED)?.try_into()?)
        };

        let mut bytes = value.as_bytes()?;
        let mut row = Vec::new();
        for _ in 0..u32::from_be_bytes(take_word(&mut bytes)?) {
            let type_id = u32::from_be_bytes(take_word(&mut bytes)?);

            // NULL has the length -1.
            let field = match usize::try_from(i32::from_be_bytes(take_word(&mut bytes)?)) {
                Ok(length) => Some(bytes.split_off(..length).ok_or(TRUNCATED)?),
                Err(_) => None,
            };

            row.push(match (type_id, field) {
                (BIGINT, Some(field)) => Value::Int(i64::from_be_bytes(field.try_into()?)),
                (BIGINT, None) => Value::Nothing,
                (TEXT, Some(field)) => str::from_utf8(field)?.into(),
                (TEXT, None) => Value::NoText,
                _ => return Err(format!("a column has the type {type_id}, and not TEXT or BIGINT").into()),
            });
        }
        Ok(Self(row))
    }
}

/// An INSERT has skipped a row. Callers see the unique violation that the server would have reported.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Conflict(String);

impl DatabaseError for Conflict {
    fn message(&self) -> &str {
        &self.0
    }

    fn code(&self) -> Option<Cow<'_, str>> {
        Some(code::UNIQUE_VIOLATION.into())
    }

    fn kind(&self) -> ErrorKind {
        ErrorKind::UniqueViolation
    }

    fn as_error(&self) -> &(dyn Error + Send + Sync + 'static) {
        self
    }

    fn as_error_mut(&mut self) -> &mut (dyn Error + Send + Sync + 'static) {
        self
    }

    fn into_error(self: Box<Self>) -> Box<dyn Error + Send + Sync + 'static> {
        self
    }
}
