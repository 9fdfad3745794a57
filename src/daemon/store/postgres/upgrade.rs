//! Migrates the ledger's tables while older nodes use them.
//!
//! All migrations are one transaction, so no node writes to tables that are half way. It locks the tables first, in the order in
//! which those nodes do. Holding some and waiting for others, it gives all back before PostgreSQL would look for a deadlock, and
//! tries again.

use std::time::Duration;

use sqlx::migrate::{Migrate as _, MigrateError};
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Connection as _, Executor};
use tracing::info;

use crate::store::columns::{Columns, Done, Failure};
use crate::store::migrator;
use crate::store::sql::Sql;

/// The tables, by version.
const MIGRATIONS: [(i64, &str, &str); 12] = [
    (1, "netting", include_str!("../../migrations/postgres/1_netting.sql")),
    (2, "positions", include_str!("../../migrations/postgres/2_positions.sql")),
    (3, "seals", include_str!("../../migrations/postgres/3_seals.sql")),
    (4, "upkeep", include_str!("../../migrations/postgres/4_upkeep.sql")),
    (5, "verification", include_str!("../../migrations/postgres/5_verification.sql")),
    (6, "takeover", include_str!("../../migrations/postgres/6_takeover.sql")),
    (7, "takeover_opt_outs", include_str!("../../migrations/postgres/7_takeover_opt_outs.sql")),
    (8, "acceptances", include_str!("../../migrations/postgres/8_acceptances.sql")),
    (9, "reachability", include_str!("../../migrations/postgres/9_reachability.sql")),
    (10, "activation", include_str!("../../migrations/postgres/10_activation.sql")),
    (
        11,
        "replication_and_encoding",
        include_str!("../../migrations/postgres/11_replication_and_encoding.sql"),
    ),
    (12, "recovery", include_str!("../../migrations/postgres/12_recovery.sql")),
];
/// From this version on, no migration has to keep readers out.
const READERS_STAY: i64 = 3;
/// From this version on, no migration changes the tables of payments.
const WRITERS_STAY: i64 = 4;
/// The version whose nodes use `ledger_losses`, which the next migration alters.
const LOSSES_IN_USE: i64 = 10;
/// How often the locks are asked for, and how long the other nodes have the tables to themselves in between.
const TRIES: u32 = 30;
const PAUSE: Duration = Duration::from_millis(500);
/// PostgreSQL's codes for a lock that was not granted: `lock_timeout`, `statement_timeout`, a deadlock.
const NOT_GRANTED: [&str; 3] = ["55P03", "57014", "40P01"];

/// The migrations, for reading a database without migrating it.
pub(in crate::store) const LEDGER_MIGRATIONS: &[(i64, &str, &str)] = &MIGRATIONS;

/// Waits until no other process upgrades or seals the database, however long that takes, and keeps them out until the transaction
/// ends.
pub(super) async fn take_turn(transaction: &mut PgConnection) -> Result<(), sqlx::Error> {
    // With notices, the log of every start would say that a table exists.
    const TURN: &str = "SET LOCAL client_min_messages = warning; SET LOCAL lock_timeout = 0; \
                        SELECT pg_advisory_xact_lock(hashtextextended('firedrill ledger', 0)); \
                        SET LOCAL lock_timeout = '5s'";
    run(transaction, TURN).await
}

/// Creates the table that lists the applied migrations, if there is none. It stays whatever becomes of them.
pub(super) async fn list_versions(connection: &mut PgConnection) -> Result<(), MigrateError> {
    let mut transaction = connection.begin().await?;
    take_turn(&mut transaction).await?;
    transaction.ensure_migrations_table("_sqlx_migrations").await?;
    Ok(transaction.commit().await?)
}

/// Whether the database has a table.
pub(super) async fn has_table(transaction: &mut PgConnection, name: &str) -> Done<bool> {
    let found = "SELECT CAST(1 AS BIGINT) WHERE to_regclass($1) IS NOT NULL";
    Ok(!Sql::fetch(transaction, found.to_owned(), vec![name.into()]).await?.is_empty())
}

/// Takes the locks that the migrations need, if any are due.
pub(super) async fn lock_tables(transaction: &mut PgConnection) -> Done<()> {
    if !has_table(transaction, "_sqlx_migrations").await? || !has_table(transaction, "swept").await? {
        return Ok(());
    }
    let version = "SELECT COALESCE(MAX(version), 0) FROM _sqlx_migrations";
    let version = Columns::of(Sql::fetch(transaction, version.to_owned(), Vec::new()).await?.first())
        .int("the version")?;
    let locks = match version {
        1..WRITERS_STAY => payment_locks(version),
        // Nodes read this table to verify the store, and queue behind a lock that waits.
        LOSSES_IN_USE => vec!["SET LOCAL lock_timeout = '200ms'; LOCK TABLE ledger_losses".to_owned()],
        _ => return Ok(()),
    };

    let latest = MIGRATIONS[MIGRATIONS.len() - 1].0;
    info!(from = version, to = latest, "upgrading the ledger's tables");
    for _ in 0..TRIES {
        let locked = async {
            run(transaction, "SAVEPOINT locks").await?;
            for statements in &locks {
                run(transaction, statements).await?;
            }
            run(transaction, "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = '5s'").await
        };
        match locked.await {
            Ok(()) => return Ok(()),
            Err(why) if is_not_granted(&why) => run(transaction, "ROLLBACK TO SAVEPOINT locks").await?,
            Err(why) => return Err(why.into()),
        }
        tokio::time::sleep(PAUSE).await;
    }
    Err(Failure::Refused(format!(
        "its tables have to be upgraded, and were in use in each of {TRIES} tries; nothing was changed: start again when pg_dump, \
         or the long transaction that pg_stat_activity shows, has ended"
    )))
}

/// The statements that lock the tables of payments at this version. Each text is sent by itself.
fn payment_locks(version: i64) -> Vec<String> {
    // A transfer reads its posting before it locks accounts, and writes it afterwards.
    let (rest, mode) = if version < READERS_STAY {
        ("postings, accounts, movements", "ACCESS EXCLUSIVE")
    } else {
        ("accounts, postings, movements", "EXCLUSIVE")
    };

    // The first lock holds up no node, and is waited for long enough that autovacuum gives way. Whoever waits for `sessions`
    // holds none of the rest.
    let first = format!(
        "LOCK TABLE sessions, accounts, postings, movements IN SHARE UPDATE EXCLUSIVE MODE; \
         SET LOCAL lock_timeout = '2s'; \
         LOCK TABLE sessions IN {mode} MODE; \
         SELECT set_config('statement_timeout', CAST(CAST(setting AS INT) / 2 + 1 AS TEXT), true) \
         FROM pg_settings WHERE name = 'deadlock_timeout'"
    );
    vec![first, format!("LOCK TABLE {rest} IN {mode} MODE")]
}

/// Executes statements without parameters.
async fn run(transaction: &mut PgConnection, statements: &str) -> Result<(), sqlx::Error> {
    Executor::execute(transaction, AssertSqlSafe(statements.to_owned())).await.map(drop)
}

fn is_not_granted(why: &sqlx::Error) -> bool {
    why.as_database_error().and_then(|why| why.code()).is_some_and(|code| NOT_GRANTED.contains(&&*code))
}

/// Applies the migrations that are due, each in a savepoint of the transaction.
pub(super) async fn migrate(transaction: &mut PgConnection) -> Result<(), MigrateError> {
    // sqlx's own lock would end before the transaction does. `run` cannot be called from a task.
    migrator(MIGRATIONS).set_locking(false).run_direct(None, transaction, false).await
}
