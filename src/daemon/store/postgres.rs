//! Opens the ledger's tables in a PostgreSQL, and brings them up to date.

mod connect;
mod schema;

use firedrill_runtime::StoreError;
use sqlx::postgres::PgPool;

pub(super) use self::connect::REST_MS_MAX;
use self::connect::{PATIENCE, Server, options, pool};
pub use self::schema::Postgres;
use super::adopt::adopt;
use super::columns::Failure;
use super::seals::Seals;
use super::{ledger, migrator};

/// The tables, by version.
const MIGRATIONS: [(i64, &str, &str); 3] = [
    (1, "netting", include_str!("../migrations/postgres/1_netting.sql")),
    (2, "positions", include_str!("../migrations/postgres/2_positions.sql")),
    (3, "seals", include_str!("../migrations/postgres/3_seals.sql")),
];

/// Connects for the netting, and updates its tables.
pub(super) async fn open(url: &str, seals: &Seals) -> Result<(PgPool, Seals), StoreError> {
    let options = options(url)?;
    let server = Server { options: &options };
    let pool = pool(&options).await?;
    migrator(MIGRATIONS).run(&pool).await.map_err(|why| server.not_migrated(&why))?;
    let adopted = async {
        let mut transaction = pool.begin().await?;
        let seals = adopt(&mut *transaction, seals, &ledger::TABLES).await?;
        transaction.commit().await?;
        Ok(seals)
    };
    match adopted.await {
        Ok(seals) => Ok((pool, seals)),
        Err(Failure::Database(why)) => Err(server.problem(&why)),
        Err(why) => Err(StoreError(format!("the database {} of [store] url: {why}", server.database()))),
    }
}
