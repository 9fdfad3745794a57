//! Opens the ledger's tables in a PostgreSQL, and brings them up to date.

mod charset;
mod commits;
mod confirm;
mod connect;
mod locate;
mod offline;
mod pool;
mod schema;
mod upgrade;
mod watch;

use firedrill_runtime::StoreError;
use sqlx::Connection as _;
use sqlx::postgres::PgConnection;

use self::charset::Charset;
pub(super) use self::confirm::confirmed;
use self::connect::{Options, PATIENCE, Server, Session, options};
pub(super) use self::connect::{code, has_code};
use self::locate::Purpose;
pub(super) use self::offline::{Target, repair, seal};
pub(super) use self::pool::{Opening, Place, Pool, Priority, Transaction};
pub(super) use self::schema::MIGRATIONS as ROWS_MIGRATIONS;
pub use self::schema::Postgres;
pub(super) use self::upgrade::LEDGER_MIGRATIONS;
pub(super) use self::watch::Watch;
use super::adopt::adopt;
use super::columns::Failure;
use super::identity::Found;
use super::ledger;
use super::seals::Seals;
use super::sql::Sql as _;

/// Connects for the netting, and updates its tables.
pub(super) async fn open(
    url: &str,
    seals: &Seals,
    max_connections: u16,
) -> Result<(Pool, Seals), StoreError> {
    let (options, mut first) = connect_to_ledger(url, Purpose::Write).await?;
    let server = Server { options: &options };

    let upgrading = async {
        upgrade::list_versions(&mut first.connection).await.map_err(|why| server.not_migrated(&why))?;
        let mut transaction = first.connection.begin().await.map_err(|why| server.problem(&why))?;
        upgrade::take_turn(&mut transaction).await.map_err(|why| server.problem(&why))?;
        let seals = ledger_tables(&server, &mut transaction, seals).await?;
        confirmed(transaction.commit()).await.map_err(|why| server.problem(&why))?;

        let charset = Charset::read(&mut first.connection).await.map_err(|why| server.problem(&why))?;
        Ok::<_, StoreError>((seals, charset))
    };
    let (seals, charset) = options.watch.guard(upgrading).await??;

    Ok((Pool::new(options, first, charset, max_connections), seals))
}

/// Reads which ledger the database has, without creating or migrating anything.
pub(super) async fn identify(url: &str) -> Result<Found, StoreError> {
    let (options, mut session) = connect_to_ledger(url, Purpose::Write).await?;
    let found = options.watch.guard(Found::read(&mut session.connection)).await?;

    let _closed = session.connection.close().await;
    found.map_err(|why| failed(&Server { options: &options }, why))
}

/// Begins a read-only transaction in the ledger's schema, which sees one moment for as long as it takes.
pub(super) async fn snapshot(url: &str) -> Result<(PgConnection, Watch), StoreError> {
    let (options, mut session) = connect_to_ledger(url, Purpose::Read).await?;

    // It locks no rows, so it may rest for longer than a node's transaction.
    let begin = format!("{}; SET LOCAL idle_in_transaction_session_timeout = 0", PgConnection::SNAPSHOT);
    let begun = options.watch.guard(session.begin(&begin)).await?;
    begun.map_err(|why| Server { options: &options }.problem(&why))?;
    Ok((session.connection, options.watch))
}

/// Opens a session in the ledger's schema, and returns the options for more of them.
async fn connect_to_ledger(url: &str, purpose: Purpose) -> Result<(Options, Session), StoreError> {
    let options = options(url)?;
    let server = Server { options: &options };
    let mut session = Session::await_server(&options).await.map_err(|why| server.problem(&why))?;

    let mut pinned = options.clone();
    let pinning = async {
        if let Some(schema) = locate::ledger_schema(&mut session.connection, purpose).await? {
            pinned.pin_schema(&mut session, &schema).await?;
        }
        Ok(())
    };
    options.watch.guard(pinning).await?.map_err(|why| failed(&server, why))?;

    Ok((pinned, session))
}

/// Updates the tables and adopts their rows, in the caller's transaction: other nodes see all of it or nothing, and a start that
/// is refused leaves them their database.
async fn ledger_tables(
    server: &Server<'_>,
    transaction: &mut PgConnection,
    seals: &Seals,
) -> Result<Seals, StoreError> {
    upgrade::lock_tables(transaction).await.map_err(|why| failed(server, why))?;
    upgrade::migrate(transaction).await.map_err(|why| server.not_migrated(&why))?;
    ledger::check_whole(transaction).await.map_err(|why| failed(server, why))?;
    adopt(transaction, seals, &ledger::TABLES).await.map_err(|why| failed(server, why))
}

fn failed(server: &Server<'_>, why: Failure) -> StoreError {
    match why {
        Failure::Database(why) => server.problem(&why),
        why @ (Failure::Untrue(_) | Failure::Refused(_)) => {
            StoreError(format!("the database {} of [store] url: {why}", server.database()))
        }
    }
}
