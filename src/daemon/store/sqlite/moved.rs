//! The table `moved_to`, which keeps nodes off a file whose content is in a PostgreSQL. Other files do not have it.

use std::path::Path;

use firedrill_runtime::StoreError;
use sqlx::SqliteConnection;

/// Where a file was moved.
#[derive(Debug, Clone)]
pub(in crate::store) struct Moved {
    /// The name of the database, for people.
    pub(in crate::store) database: String,
    /// Tells the database from any other of that name.
    pub(in crate::store) identity: String,
    /// Whether the target is known to have committed.
    pub(in crate::store) is_finished: bool,
}

impl Moved {
    pub(in crate::store) async fn read(file: &mut SqliteConnection) -> Result<Option<Self>, sqlx::Error> {
        let table = sqlx::query("SELECT 1 FROM sqlite_master WHERE name = 'moved_to'");
        if table.fetch_optional(&mut *file).await?.is_none() {
            return Ok(None);
        }

        let row =
            sqlx::query_as("SELECT name, identity, is_finished FROM moved_to").fetch_optional(file).await?;
        Ok(row.map(|(database, identity, is_finished)| Self { database, identity, is_finished }))
    }

    pub(in crate::store) async fn write(&self, file: &mut SqliteConnection) -> Result<(), sqlx::Error> {
        const CREATE: &str = "CREATE TABLE IF NOT EXISTS moved_to \
            (one INTEGER PRIMARY KEY CHECK (one = 1), name TEXT NOT NULL, identity TEXT NOT NULL, is_finished INTEGER NOT NULL)";
        sqlx::query(CREATE).execute(&mut *file).await?;

        let insert = sqlx::query("INSERT OR REPLACE INTO moved_to VALUES (1, $1, $2, $3)");
        insert.bind(&self.database).bind(&self.identity).bind(self.is_finished).execute(file).await.map(drop)
    }

    /// Why the file cannot be used.
    pub(in crate::store) fn refusal(&self, file: &Path) -> StoreError {
        let file = file.display();
        let database = &self.database;
        let what_to_do = if self.is_finished {
            format!("{file} was moved to the PostgreSQL database {database}: name that in [store] url")
        } else {
            format!(
                "the move of {file} to the PostgreSQL database {database} was interrupted: name that in [store] url, and run \
                 `firedrilld --move-from` again"
            )
        };

        StoreError(format!(
            "{what_to_do}. The file lacks whatever nodes have written there. If none has, you can drop that database, and release \
             the file with `sqlite3 FILE 'DROP TABLE moved_to'`"
        ))
    }
}
