//! The tables that record where a ledger is activated and who uses it, and the votes that activate a copy.
//!
//! A vote is an advisory lock of an open transaction. So it writes nothing to a copy that is never activated, and it ends with its
//! connection, or 3 s after its node has frozen.
//!
//! Absent: checksums. Like the position, these rows decide whether a node serves, and cannot make a balance wrong.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_core::id::NodeId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{Activation, Ballot, Provenance, Site};
use sqlx::PgConnection;
use tokio::time::sleep;

use super::clock::Timing;
use super::tables::Job;
use super::{Ledger, LedgerError, in_time};
use crate::state_folder::location;
use crate::store::columns::{Columns, Done};
use crate::store::instance::fingerprint;
use crate::store::sql::{Sql, Value};
use crate::store::table::Db;

/// The time between two counts of the votes.
const COUNT_PAUSE: Duration = Duration::from_millis(100);
/// The keys of the advisory locks that sessions hold in this database. The server copies its table of locks at one moment.
const HELD_LOCKS: &str = "SELECT (classid::BIGINT << 32) | objid::BIGINT FROM pg_locks \
                          WHERE locktype = 'advisory' AND granted AND objsubid = 1 \
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

/// The object ids of the database and of two of its tables. A dump gets others, and tools that rewrite tables in place keep them.
const TABLES: &str = "SELECT concat_ws(':', oid, to_regclass('_sqlx_migrations')::OID, to_regclass('ledger_activation')::OID) \
                      FROM pg_database WHERE datname = current_database()";

/// Where a node reaches its database.
#[derive(Debug)]
pub(in crate::store) struct Address {
    node: String,
    /// A hash of the URL without its password.
    location: i64,
}

impl Address {
    pub(in crate::store) fn of(config: &Config) -> Self {
        let node = config.cluster.node_id.as_ref().map(NodeId::to_string).unwrap_or_default();
        Self { node, location: fingerprint(["address", &location(config)]).cast_signed() }
    }

    fn values(&self) -> Vec<Value> {
        vec![self.node.as_str().into(), self.location.into()]
    }

    /// Whether the ledger records another address for this node, or none.
    pub(super) async fn is_new(&self, sql: &mut PgConnection) -> Done<bool> {
        let statement = "SELECT node FROM ledger_addresses WHERE node = $1 AND address = $2";
        Ok(sql.fetch(statement.to_owned(), self.values()).await?.is_empty())
    }
}

/// How the database is related to its record. A value that the server does not reveal counts as unchanged.
pub(in crate::store) async fn provenance<S: Sql>(sql: &mut S) -> Done<Provenance> {
    Ok(read_site(sql).await?.1)
}

/// The same for the formats 10 and 11, which recognise their tables by the transaction that created them.
pub(in crate::store) async fn provenance_without_site<S: Sql>(sql: &mut S) -> Done<Provenance> {
    let has_moved = format!("stored.database <> ({})", S::IDENTITY);
    let (_, is_copy) = compare_site(sql, &has_moved).await?;
    Ok(if is_copy { Provenance::Copy } else { Provenance::Activated })
}

async fn read_site<S: Sql>(sql: &mut S) -> Done<(Site, Provenance)> {
    let has_moved = format!("NOT EXISTS (SELECT FROM ledger_site WHERE tables = ({TABLES}))");
    let (site, is_copy) = compare_site(sql, &has_moved).await?;
    if is_copy {
        return Ok((site, Provenance::Copy));
    }

    // A standby cannot even plan a statement that reads an unlogged table.
    let is_standby = "SELECT 1::BIGINT WHERE pg_is_in_recovery()";
    let is_recovered = sql.fetch(is_standby.to_owned(), Vec::new()).await?.is_empty()
        && sql.fetch("SELECT one FROM ledger_unlogged".to_owned(), Vec::new()).await?.is_empty();
    Ok((site, if is_recovered { Provenance::Recovered } else { Provenance::Activated }))
}

/// The recorded site, and whether the ledger is elsewhere: by the condition `has_moved`, or by its server. A ledger whose record
/// was deleted is elsewhere too.
async fn compare_site<S: Sql>(sql: &mut S, has_moved: &str) -> Done<(Site, bool)> {
    let statement = format!(
        "SELECT stored.database, concat_ws(':', stored.system_id, stored.timeline), \
         (({has_moved} OR stored.system_id <> present.system_id OR stored.timeline <> present.timeline) IS TRUE)::INT::BIGINT \
         FROM ledger_activation stored, current_timeline() present"
    );
    let Some(row) = sql.fetch(statement, Vec::new()).await?.pop() else { return Ok((Site::default(), true)) };

    let mut columns = Columns::of(Some(&row));
    let database = columns.text("ledger_activation.database")?;
    let server = columns.text("ledger_activation.timeline")?;
    let is_copy = columns.int("the site")? != 0;
    Ok((Site(fingerprint([&database, &server])), is_copy))
}

/// The record, and how the database is related to it.
pub(super) async fn read(sql: &mut PgConnection) -> Done<(Activation, Provenance)> {
    let (site, provenance) = read_site(sql).await?;

    let mut members = BTreeSet::new();
    for row in sql.fetch("SELECT node FROM ledger_members".to_owned(), Vec::new()).await? {
        members.insert(Columns::of(Some(&row)).name("ledger_members.node", NodeId::new)?);
    }
    Ok((Activation { site, members }, provenance))
}

/// Records the present site.
pub(super) async fn activate<S: Sql>(sql: &mut S) -> Done<()> {
    let statements = [
        format!(
            "INSERT INTO ledger_activation SELECT 1, ({}), system_id, timeline FROM current_timeline() ON CONFLICT (one) DO UPDATE \
             SET database = excluded.database, system_id = excluded.system_id, timeline = excluded.timeline",
            S::IDENTITY
        ),
        format!(
            "INSERT INTO ledger_site SELECT 1, ({TABLES}) ON CONFLICT (one) DO UPDATE SET tables = excluded.tables"
        ),
        "INSERT INTO ledger_unlogged VALUES (1) ON CONFLICT DO NOTHING".to_owned(),
    ];
    for statement in statements {
        sql.execute(statement, Vec::new()).await?;
    }
    Ok(())
}

impl Ledger {
    /// Votes until the future is dropped, or until the ballot is carried and the copy is activated.
    pub(in crate::store) async fn vote(&self, ballot: &Ballot) -> Result<(), LedgerError> {
        // While it waits, the transaction locks no table, so that it holds up no restore.
        let mut transaction = in_time(self.begin_on(ballot.instance)).await?;
        let own_key = vec![lock_key(ballot, &ballot.node).into()];
        let lock = "SELECT count(*) FROM pg_advisory_xact_lock_shared($1)".to_owned();
        in_time(async { Done::Ok(transaction.sql().execute(lock, own_key).await?) }).await?;

        while !ballot.is_carried_by(&in_time(voting(transaction.sql(), ballot)).await?) {
            sleep(COUNT_PAUSE).await;
        }

        in_time(async {
            activate(transaction.sql()).await?;
            Done::Ok(transaction.commit().await?)
        })
        .await
    }

    pub(in crate::store) async fn enrol(
        &self,
        nodes: &BTreeSet<NodeId>,
        address: &Address,
    ) -> Result<(), LedgerError> {
        self.carry_out(&Enrol { nodes, address }).await
    }
}

/// The instance is part of the key, because other schemas of the database may hold other ledgers.
fn lock_key(ballot: &Ballot, voter: &NodeId) -> i64 {
    fingerprint([&format!("vote {}", ballot.instance.0), voter.as_str()]).cast_signed()
}

/// The voters that hold their lock now.
async fn voting(sql: &mut PgConnection, ballot: &Ballot) -> Done<BTreeSet<NodeId>> {
    let held = sql.fetch(HELD_LOCKS.to_owned(), Vec::new()).await?.concat();
    let is_voting = |voter: &&NodeId| held.contains(&lock_key(ballot, voter).into());
    Ok(ballot.voters.iter().filter(is_voting).cloned().collect())
}

struct Enrol<'a> {
    nodes: &'a BTreeSet<NodeId>,
    address: &'a Address,
}

impl Job for Enrol<'_> {
    type Output = ();

    fn timing(&self) -> Timing {
        Timing::Reads
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<()> {
        // Nodes that start together insert in the same order, and so cannot deadlock.
        let rows = self.nodes.iter().map(|node| vec![node.as_str().into()]).collect();
        db.sql.insert("INSERT INTO ledger_members (node)", rows, "ON CONFLICT DO NOTHING").await?;

        let address = "INSERT INTO ledger_addresses VALUES ($1, $2) ON CONFLICT (node) DO UPDATE SET address = excluded.address";
        Ok(db.sql.execute(address.to_owned(), self.address.values()).await?)
    }

    fn in_memory(&self, _memory: &mut LedgerState) {
        unreachable!("only a shared ledger has members")
    }
}
