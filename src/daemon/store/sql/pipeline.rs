//! Saves round trips within a transaction: writes are held back, and go to the database with the next statement.
//!
//! Invariant: statements take effect in the order in which they were given, and a failure ends them. Each sees the writes before it. On
//! PostgreSQL, a read also sees what was committed while the statements before it waited for their locks.

use super::{Lookup, Rows, Sql, Statement, Value};

/// The most writes that are held back.
const HELD_MAX: usize = 16;

/// A connection that can run several statements in fewer round trips.
pub(in crate::store) trait Batching: Send {
    type Sql: Sql;

    /// The connection, for a single statement.
    fn sql(&mut self) -> &mut Self::Sql;

    /// Runs statements in order, up to the first that fails. Appends the rows of each that has succeeded to `replies`.
    fn run_batch(
        &mut self,
        statements: Vec<Statement>,
        replies: &mut Vec<Rows>,
    ) -> impl Future<Output = Result<(), sqlx::Error>> + Send;
}

/// A connection whose writes may not have been sent yet. Call [`Pipeline::flush`] before the commit.
pub(in crate::store) struct Pipeline<'a, C> {
    connection: &'a mut C,
    held: Vec<Statement>,
    progress: Progress,
}

/// How far a [`Pipeline`] has come.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::store) struct Progress {
    /// The statements that have succeeded.
    pub(in crate::store) completed: usize,
    /// The keys and rows of the statements that were sent, as a measure of the work.
    pub(in crate::store) size: usize,
}

impl<'a, C: Batching> Pipeline<'a, C> {
    /// The statements of `opening` go ahead of the first other one.
    pub(in crate::store) fn new(connection: &'a mut C, opening: Vec<Statement>) -> Self {
        Self { connection, held: opening, progress: Progress::default() }
    }

    pub(in crate::store) const fn progress(&self) -> Progress {
        self.progress
    }

    /// Sends the writes that are held back.
    pub(in crate::store) async fn flush(&mut self) -> Result<(), sqlx::Error> {
        self.fetch_each(Vec::new()).await.map(drop)
    }

    async fn fetch_one(&mut self, statement: Statement) -> Result<Rows, sqlx::Error> {
        let mut replies = self.fetch_each(vec![statement]).await?;
        Ok(replies.pop().expect("each statement has a reply"))
    }

    async fn send(&mut self, statements: Vec<Statement>, replies: &mut Vec<Rows>) -> Result<(), sqlx::Error> {
        let mut statements = statements.into_iter().peekable();

        while let Some(first) = statements.next() {
            if first.is_small() && statements.peek().is_some_and(Statement::is_small) {
                let mut batch = vec![first];
                batch.extend(std::iter::from_fn(|| statements.next_if(Statement::is_small)));
                self.connection.run_batch(batch, replies).await?;
            } else {
                replies.push(first.run(self.connection.sql()).await?);
            }
        }
        Ok(())
    }
}

impl<C: Batching> Sql for Pipeline<'_, C> {
    const IS_SHARED: bool = C::Sql::IS_SHARED;
    const LOCK: &'static str = C::Sql::LOCK;
    const NOW_MS: &'static str = C::Sql::NOW_MS;
    const SNAPSHOT: &'static str = C::Sql::SNAPSHOT;
    const RANDOM: &'static str = C::Sql::RANDOM;
    const WHOLE: &'static str = C::Sql::WHOLE;
    const IDENTITY: &'static str = C::Sql::IDENTITY;
    const TABLES: &'static str = C::Sql::TABLES;

    async fn fetch_each(&mut self, statements: Vec<Statement>) -> Result<Vec<Rows>, sqlx::Error> {
        let mut all = std::mem::take(&mut self.held);
        let held = all.len();
        all.extend(statements);
        self.progress.size += all.iter().map(Statement::size).sum::<usize>();

        let expected = all.len();
        let mut replies = Vec::with_capacity(expected);
        // Boxed, because this future would otherwise enlarge that of every function that reads a table.
        let sent = Box::pin(self.send(all, &mut replies)).await;
        self.progress.completed += replies.len();
        sent?;

        if replies.len() != expected {
            return Err(sqlx::Error::Protocol(format!(
                "{expected} statements got {} replies",
                replies.len()
            )));
        }
        Ok(replies.split_off(held))
    }

    async fn write(&mut self, statement: Statement) -> Result<(), sqlx::Error> {
        let is_large = !statement.is_small();
        self.held.push(statement);

        if is_large || self.held.len() >= HELD_MAX {
            self.flush().await?;
        }
        Ok(())
    }

    async fn fetch(&mut self, text: String, values: Vec<Value>) -> Result<Rows, sqlx::Error> {
        self.fetch_one(Statement::Plain { text, values }).await
    }

    async fn select(&mut self, columns: &str, from: &str, values: Vec<Value>) -> Result<Rows, sqlx::Error> {
        self.fetch_one(Statement::Select { columns: columns.to_owned(), from: from.to_owned(), values }).await
    }

    async fn look_up(&mut self, lookup: Lookup) -> Result<Rows, sqlx::Error> {
        self.fetch_one(Statement::Lookup(lookup)).await
    }

    async fn insert(&mut self, into: &str, rows: Rows, or: &str) -> Result<(), sqlx::Error> {
        self.fetch_one(Statement::Insert { into: into.to_owned(), rows, or: or.to_owned() }).await.map(drop)
    }

    async fn select_among(
        &mut self,
        columns: &str,
        from: &str,
        among: Rows,
        rest: &str,
    ) -> Result<Rows, sqlx::Error> {
        self.flush().await?;
        self.connection.sql().select_among(columns, from, among, rest).await
    }

    async fn lock(&mut self, tables: &str) -> Result<(), sqlx::Error> {
        self.flush().await?;
        self.connection.sql().lock(tables).await
    }

    async fn commit(&mut self) -> Result<(), sqlx::Error> {
        unreachable!("whoever began the transaction commits it, on the connection")
    }
}
