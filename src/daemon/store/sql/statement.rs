//! Statements as values, so that several can go to the database in one round trip.

use super::{Rows, Sql, Value};

/// The limits of a small statement: its keys or rows, and the texts among its values.
const SMALL_SIZE_MAX: usize = 128;
const SMALL_BYTES_MAX: usize = 32 << 10;

/// A statement with its parameters. Its text is a single statement, with no `;`, and with no `$` or `?` but those of parameters.
#[derive(Debug, Clone)]
pub(in crate::store) enum Statement {
    /// The arguments of [`Sql::fetch`].
    Plain {
        text: String,
        values: Vec<Value>,
    },
    /// The arguments of [`Sql::select`].
    Select {
        columns: String,
        from: String,
        values: Vec<Value>,
    },
    Lookup(Lookup),
    /// Like `Plain`, for an INSERT or UPDATE that uses no table but the one that it changes.
    Write {
        text: String,
        values: Vec<Value>,
    },
    /// The arguments of [`Sql::insert`].
    Insert {
        into: String,
        rows: Rows,
        or: String,
    },
}

/// Reads a table by an index, once for each key, whatever the database assumes about the table's size.
#[derive(Debug, Clone)]
pub(in crate::store) struct Lookup {
    pub(in crate::store) columns: String,
    pub(in crate::store) table: &'static str,
    /// Selects the rows of one key, whose values are named `column1`, `column2` and so on.
    pub(in crate::store) condition: &'static str,
    pub(in crate::store) keys: Rows,
    /// Whether it locks the rows, in the order of their keys.
    pub(in crate::store) locks: bool,
}

impl Statement {
    /// One without parameters.
    pub(in crate::store) fn of(text: &str) -> Self {
        Self::Plain { text: text.to_owned(), values: Vec::new() }
    }

    /// How many keys or rows it carries. A statement without such a list counts as one.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Plain { .. } | Self::Select { .. } | Self::Write { .. } => 1,
            Self::Lookup(Lookup { keys: rows, .. }) | Self::Insert { rows, .. } => rows.len(),
        }
    }

    /// Whether to send it along with others. A large one gains little from that, and databases limit the number of parameters.
    pub(super) fn is_small(&self) -> bool {
        let rows = match self {
            Self::Plain { values, .. } | Self::Select { values, .. } | Self::Write { values, .. } => {
                std::slice::from_ref(values)
            }
            Self::Lookup(Lookup { keys: rows, .. }) | Self::Insert { rows, .. } => rows,
        };
        let bytes = |value: &Value| if let Value::Text(text) = value { text.len() } else { 0 };
        rows.len() <= SMALL_SIZE_MAX && rows.iter().flatten().map(bytes).sum::<usize>() <= SMALL_BYTES_MAX
    }

    /// Runs it by itself.
    pub(super) async fn run<S: Sql + ?Sized>(self, sql: &mut S) -> Result<Rows, sqlx::Error> {
        match self {
            Self::Plain { text, values } | Self::Write { text, values } => sql.fetch(text, values).await,
            Self::Select { columns, from, values } => sql.select(&columns, &from, values).await,
            Self::Lookup(lookup) => sql.look_up(lookup).await,
            Self::Insert { into, rows, or } => sql.insert(&into, rows, &or).await.map(|()| Rows::new()),
        }
    }
}
