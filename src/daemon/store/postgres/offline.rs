//! What an operator does to a whole PostgreSQL while no node uses it: one transaction, for the ledger and the rows of every node.

use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_runtime::StoreError;
use sqlx::Connection as _;
use sqlx::postgres::PgConnection;

use super::{
    Options, Purpose, Server, Session, Watch, confirmed, connect_to_ledger, failed, ledger_tables, schema,
    upgrade,
};
use crate::store::adopt::adopt;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::ledger::{self, Copy, Repaired, Unverified};
use crate::store::migrator;
use crate::store::rows::SPINE;
use crate::store::seals::Seals;
use crate::store::sql::{Sql as _, quoted};
use crate::store::table::Db;

/// How often to look for nodes, and how long to wait in between: the server ends a connection a moment after its process.
const LOOKS: u32 = 10;
const PAUSE: Duration = Duration::from_millis(200);

/// Gives every row these checksums, and creates the ledger if the node `nets`. Returns whether there is one.
pub(in crate::store) async fn seal(url: &str, seals: &Seals, nets: bool) -> Result<bool, StoreError> {
    let (options, Session { mut connection, .. }) = connect_to_ledger(url, Purpose::Write).await?;
    let server = Server { options: &options };
    let failed = |why| failed(&server, why);

    let changing = async {
        let mut transaction = connection.begin().await.map_err(|why| server.problem(&why))?;
        be_alone(&mut transaction).await.map_err(failed)?;
        let has_ledger = nets || upgrade::has_table(&mut transaction, "swept").await.map_err(failed)?;
        if has_ledger {
            ledger_tables(&server, &mut transaction, seals).await?;
        }
        seal_rows(&mut transaction, seals).await.map_err(failed)?;
        confirmed(transaction.commit()).await.map_err(|why| server.problem(&why))?;
        Ok::<_, StoreError>(has_ledger)
    };
    let has_ledger = options.watch.guard(changing).await??;

    // The next command must not take this connection for a node.
    let _closed = connection.close().await;
    Ok(has_ledger)
}

/// Repairs the ledger.
pub(in crate::store) async fn repair(
    url: &str,
    seals: &Seals,
    unverified: Unverified,
) -> Result<Repaired, StoreError> {
    let (options, Session { mut connection, .. }) = connect_to_ledger(url, Purpose::Write).await?;
    let server = Server { options: &options };
    let failed = |why| failed(&server, why);

    let changing = async {
        let mut transaction = connection.begin().await.map_err(|why| server.problem(&why))?;
        be_alone(&mut transaction).await.map_err(failed)?;
        let seals = ledger_tables(&server, &mut transaction, seals).await?;
        let mut db = Db { sql: &mut *transaction, seals: &seals };
        let repaired = ledger::repair(&mut db, &Copy::default(), unverified).await.map_err(failed)?;
        confirmed(transaction.commit()).await.map_err(|why| server.problem(&why))?;
        Ok::<_, StoreError>(repaired)
    };
    let repaired = options.watch.guard(changing).await??;

    let _closed = connection.close().await;
    Ok(repaired)
}

/// The PostgreSQL into which a store is moved.
pub(in crate::store) struct Target(Options);

impl Target {
    /// Connects, in the schema of the ledger.
    pub(in crate::store) async fn connect(url: &str) -> Result<(Self, PgConnection), StoreError> {
        let (options, session) = connect_to_ledger(url, Purpose::Write).await?;
        Ok((Self(options), session.connection))
    }

    pub(in crate::store) const fn watch(&self) -> &Watch {
        &self.0.watch
    }

    const fn server(&self) -> Server<'_> {
        Server { options: &self.0 }
    }

    /// Keeps nodes out until the transaction ends, and creates the tables of the ledger.
    pub(in crate::store) async fn prepare(
        &self,
        transaction: &mut PgConnection,
        seals: &Seals,
    ) -> Result<(), StoreError> {
        be_alone(transaction).await.map_err(|why| failed(&self.server(), why))?;
        ledger_tables(&self.server(), transaction, seals).await.map(drop)
    }

    /// Creates the tables for the rows of a node, and makes their schema the current one.
    pub(in crate::store) async fn enter_rows(
        &self,
        transaction: &mut PgConnection,
        node: &NodeId,
    ) -> Result<(), StoreError> {
        let problem = |why| self.server().problem(&why);
        let name = quoted(&schema::name_of(node)?);

        // A role that was given its schema may not create any, not even with IF NOT EXISTS.
        let exists = "SELECT $1::TEXT WHERE to_regnamespace($1) IS NOT NULL".to_owned();
        if transaction.fetch(exists, vec![name.as_str().into()]).await.map_err(problem)?.is_empty() {
            transaction.execute(format!("CREATE SCHEMA {name}"), Vec::new()).await.map_err(problem)?;
        }

        transaction.execute(format!("SET LOCAL search_path TO {name}"), Vec::new()).await.map_err(problem)?;
        migrator(schema::MIGRATIONS)
            .run_direct(None, transaction, false)
            .await
            .map_err(|why| self.server().not_migrated(&why))
    }
}

/// Makes sure that no node uses the database. One that starts meanwhile waits for the end of the transaction.
async fn be_alone(transaction: &mut PgConnection) -> Done<()> {
    // Nodes of every version connect under this name. Any user may see it; the address only of its own connections.
    const NODES: &str = "SELECT DISTINCT COALESCE(host(client_addr), 'user ' || usename) FROM pg_stat_activity \
                         WHERE datname = current_database() AND application_name = 'firedrill' AND pid <> pg_backend_pid()";
    upgrade::take_turn(transaction).await?;
    transaction.execute("SET LOCAL idle_in_transaction_session_timeout = 0".to_owned(), Vec::new()).await?;
    let mut nodes = Vec::new();
    for _ in 0..LOOKS {
        // A transaction keeps seeing the activity that it saw first.
        transaction.execute("SELECT CAST(pg_stat_clear_snapshot() AS TEXT)".to_owned(), Vec::new()).await?;
        nodes = transaction.fetch(NODES.to_owned(), Vec::new()).await?;
        if nodes.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
    let nodes =
        nodes.iter().map(|node| Columns::of(Some(node)).text("a client")).collect::<Done<Vec<_>>>()?;
    Err(Failure::Refused(format!(
        "it is in use by a node (from {}), and nothing was changed: stop every node first; behind a connection pooler, also end \
         its idle connections",
        nodes.join(", ")
    )))
}

/// Seals the schema of each node that issues.
async fn seal_rows(transaction: &mut PgConnection, seals: &Seals) -> Done<()> {
    const SCHEMAS: &str = "SELECT quote_ident(schemaname) FROM pg_tables \
                           WHERE schemaname LIKE 'issuance %' AND tablename = 'sealed' ORDER BY 1";
    for schema in transaction.fetch(SCHEMAS.to_owned(), Vec::new()).await? {
        let schema = Columns::of(Some(&schema)).text("a schema")?;
        transaction.execute(format!("SET LOCAL search_path TO {schema}"), Vec::new()).await?;
        adopt(transaction, seals, &[&SPINE]).await?;
    }
    Ok(())
}
