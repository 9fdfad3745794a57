//! The meaning of a column's content; anything that we did not write is reported as such.

use super::sql::Value;

/// Why a transaction had no effect.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The database failed.
    #[error("{}", told(.0))]
    Database(#[from] sqlx::Error),
    /// A row is not what was written.
    #[error("{0}: it was altered")]
    Untrue(String),
    /// The database is not used as it is.
    #[error("{0}")]
    Refused(String),
}

/// sqlx speaks of a pool that timed out also when the server is away.
fn told(why: &sqlx::Error) -> String {
    if matches!(why, sqlx::Error::PoolTimedOut) {
        return "no connection in time: the server is away, or overloaded".to_owned();
    }
    why.to_string()
}

pub(super) type Done<T> = Result<T, Failure>;

pub(super) fn untrue(column: &str, why: &dyn std::fmt::Display) -> Failure {
    Failure::Untrue(format!("{column} {why}"))
}

/// The columns of a row, one after the other.
pub(super) struct Columns<'a>(std::slice::Iter<'a, Value>);

impl<'a> Columns<'a> {
    pub(super) fn of(row: Option<&'a (impl AsRef<[Value]> + ?Sized)>) -> Self {
        Self(row.map_or(&[][..], AsRef::as_ref).iter())
    }

    pub(super) fn maybe_text(&mut self, column: &str) -> Done<Option<String>> {
        match self.0.next() {
            Some(Value::Text(text)) => Ok(Some(text.clone())),
            Some(Value::Nothing | Value::NoText) => Ok(None),
            Some(Value::Int(_)) | None => Err(untrue(column, &"is not text")),
        }
    }

    pub(super) fn maybe_int(&mut self, column: &str) -> Done<Option<i64>> {
        match self.0.next() {
            Some(Value::Int(number)) => Ok(Some(*number)),
            Some(Value::Nothing | Value::NoText) => Ok(None),
            Some(Value::Text(_)) | None => Err(untrue(column, &"is not a number")),
        }
    }

    pub(super) fn text(&mut self, column: &str) -> Done<String> {
        self.maybe_text(column)?.ok_or_else(|| untrue(column, &"is missing"))
    }

    pub(super) fn int(&mut self, column: &str) -> Done<i64> {
        self.maybe_int(column)?.ok_or_else(|| untrue(column, &"is missing"))
    }

    pub(super) fn count(&mut self, column: &str) -> Done<u64> {
        u64::try_from(self.int(column)?).map_err(|why| untrue(column, &why))
    }

    pub(super) fn name<T, E: std::fmt::Display>(
        &mut self,
        column: &str,
        new: fn(&str) -> Result<T, E>,
    ) -> Done<T> {
        new(&self.text(column)?).map_err(|why| untrue(column, &why))
    }
}
