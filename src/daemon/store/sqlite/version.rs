//! Warns if the linked SQLite has the WAL-reset bug: <https://sqlite.org/wal.html#walresetbug>.
//!
//! The bug can corrupt a file when two connections write and checkpoint at the same moment, as issuance and netting may. Our lock
//! file selects a fixed library, but a service that embeds the node has its own lock file, or links the system's library.
//!
//! Absent: a refusal to start. The race is rare, and a distribution may have applied the fix without changing the version.

use sqlx::SqliteConnection;
use tracing::warn;

/// Logs a warning if the library behind this connection is affected.
pub(super) async fn warn_if_affected(connection: &mut SqliteConnection) -> Result<(), sqlx::Error> {
    let version = linked_version(connection).await?;
    if has_wal_reset_bug(&version) == Some(true) {
        warn!(
            version,
            "this program links an SQLite with the WAL-reset bug, which in rare cases corrupts the store \
             (https://sqlite.org/wal.html#walresetbug): rebuild it with libsqlite3-sys 0.37 or later (`cargo update \
             libsqlite3-sys`), or upgrade the system's SQLite to 3.51.3 or later if it links that"
        );
    }
    Ok(())
}

async fn linked_version(connection: &mut SqliteConnection) -> Result<String, sqlx::Error> {
    sqlx::query_scalar("SELECT sqlite_version()").fetch_one(connection).await
}

/// `None` if the text is not a version.
fn has_wal_reset_bug(version: &str) -> Option<bool> {
    let mut parts = version.split('.').map(|part| part.parse::<u32>().ok());
    let version = (parts.next()??, parts.next()??, parts.next()??);

    let has_backport = matches!(version, (3, 44, 6..) | (3, 50, 7..));
    Some(((3, 7, 0)..(3, 51, 3)).contains(&version) && !has_backport)
}

#[cfg(test)]
mod tests {
    use sqlx::Connection as _;

    use super::*;

    #[test]
    fn versions_before_the_fix_are_affected_unless_they_have_a_backport() {
        for version in ["3.7.0", "3.8.11.1", "3.44.5", "3.45.0", "3.46.0", "3.50.6", "3.51.0", "3.51.2"] {
            assert_eq!(has_wal_reset_bug(version), Some(true), "{version}");
        }
        for version in ["3.44.6", "3.44.10", "3.50.7", "3.51.3", "3.52.0", "3.100.0"] {
            assert_eq!(has_wal_reset_bug(version), Some(false), "{version}");
        }
        assert_eq!(has_wal_reset_bug("unknown"), None);
    }

    #[tokio::test]
    async fn the_bundled_library_has_the_fix() {
        let mut connection = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        let version = linked_version(&mut connection).await.unwrap();
        assert_eq!(has_wal_reset_bug(&version), Some(false), "{version}");
    }
}
