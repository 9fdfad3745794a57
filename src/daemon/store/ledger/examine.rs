//! Reads the identity and the position of the store, and begins the other transactions that do not pass the gate.

use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{Acceptances, Instance, Known, StoreState, Writes};
use sqlx::PgConnection;

use super::tables::{self, Job};
use super::{Address, Kind, Ledger, LedgerError, acceptances, activation, in_time, takeover, writes};
use crate::store::adopt::id_of;
use crate::store::columns::{Columns, Done, Failure};
use crate::store::instance::{Lineage, fingerprint};
use crate::store::postgres::{Pool, Priority, Transaction};
use crate::store::sql::Sql;
use crate::store::table::Db;

/// It gives way to `pg_restore` before the server would look for a deadlock, and abort either of them.
const BEGIN: &str = "BEGIN; SET LOCAL lock_timeout = '500ms'";
const UNDEFINED_TABLE: &str = "42P01";

impl Ledger {
    /// The state of the store; none if it now holds another ledger, or none at all.
    pub(in crate::store) async fn examine(
        &self,
        address: &Address,
    ) -> Result<Option<StoreState>, LedgerError> {
        // Taken first: a commit that is acknowledged during the read may be missing from it.
        let known = self.position.known().clone();

        let Examined { has_money, writes, acceptances } = match &self.kind {
            Kind::Postgres(pool) => return in_time(self.examine_postgres(pool, known, address)).await,
            Kind::Sqlite { reader, .. } => {
                self.read_from_sqlite(&mut *reader.inner.lock().await, &Examine).await?
            }
            Kind::Memory(memory) => Examine.in_memory(&mut *memory.lock().await),
        };
        Ok(Some(StoreState {
            has_money,
            writes: known.compare(writes, acceptances),
            ..StoreState::default()
        }))
    }

    /// Makes the next transaction use a new connection, which shows where the URL leads now.
    pub(crate) fn reconnect(&self) {
        if let Kind::Postgres(pool) = &self.kind {
            pool.reconnect();
        }
    }

    /// Begins a transaction that writes to an instance that the node has examined, but does not serve.
    pub(super) async fn begin_on(&self, instance: Instance) -> Done<Transaction<'_>> {
        let Kind::Postgres(pool) = &self.kind else {
            unreachable!("only a shared ledger has several instances")
        };

        let mut transaction = pool.place(Priority::HealthCheck).await?.begin(BEGIN).await?;
        if transaction.instance() != instance {
            return Err(Failure::Refused("the database has changed since it was examined".to_owned()));
        }

        // A new primary often has no synchronous standby yet. These rows are no promise to any caller: a node writes them again if they
        // are lost, and a standby that confirms the next payment has them too.
        transaction.sql().execute("SET LOCAL synchronous_commit = local".to_owned(), Vec::new()).await?;
        Ok(transaction)
    }

    async fn examine_postgres(
        &self,
        pool: &Pool,
        known: Known,
        address: &Address,
    ) -> Done<Option<StoreState>> {
        let mut transaction = pool.place(Priority::HealthCheck).await?.begin(BEGIN).await?;
        let instance = transaction.instance();

        let id = match id_of(transaction.sql()).await {
            Err(Failure::Database(sqlx::Error::Database(why)))
                if why.code().as_deref() == Some(UNDEFINED_TABLE) =>
            {
                None
            }
            id => id?,
        };
        if id != self.id() {
            return Ok(None);
        }

        let mut db = Db { sql: transaction.sql(), seals: &self.seals };
        let Examined { has_money, writes, acceptances } =
            tables::carry_out(&mut db, &self.witness, &Examine, None).await?;
        let lineage = lineage(db.sql).await?;
        let (activation, provenance) = activation::read(db.sql).await?;
        let is_at_new_address = address.is_new(db.sql).await?;
        let evicted = takeover::read_evicted(db.sql).await?;
        let writes = known.compare(writes, acceptances);
        transaction.commit().await?;

        Ok(Some(StoreState {
            instance,
            lineage,
            writes,
            has_money,
            activation: Some(activation),
            provenance,
            is_at_new_address,
            evicted,
        }))
    }
}

/// Refuses a standby, which may not have replayed all that it has received.
async fn lineage(connection: &mut PgConnection) -> Done<Lineage> {
    let statement = format!(
        "SELECT pg_is_in_recovery()::INT::BIGINT, ({}), system_id::TEXT FROM current_timeline()",
        PgConnection::IDENTITY
    );
    let found = connection.fetch(statement, Vec::new()).await?;
    let mut columns = Columns::of(found.first());

    if columns.int("the server's role")? != 0 {
        return Err(Failure::Refused(
            "the server is a standby: promote it, or let [store] url lead to the primary".to_owned(),
        ));
    }

    let database = columns.text("the identity")?;
    let system = columns.maybe_text("the system identifier")?.unwrap_or_default();
    Ok(Lineage(fingerprint([&system, &database])))
}

/// Finds out whether the ledger has any account, and reads its position.
struct Examine;

#[derive(Default)]
struct Examined {
    has_money: bool,
    writes: Writes,
    acceptances: Acceptances,
}

impl Job for Examine {
    type Output = Examined;

    fn only_reads(&self) -> bool {
        true
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        let has_money = !db.fetch("SELECT account FROM accounts LIMIT 1", Vec::new()).await?.is_empty();
        let acceptances = acceptances::read(db.sql).await?;
        let writes = writes::read(db.sql, &acceptances).await?;
        Ok(Examined { has_money, writes, acceptances })
    }

    fn in_memory(&self, memory: &mut LedgerState) -> Self::Output {
        Examined { has_money: !memory.balances.is_empty(), ..Examined::default() }
    }
}
