//! The tables `ledger_activation` and `ledger_members`, and the votes that activate a copy.
//!
//! A vote is an advisory lock of an open transaction. So it writes nothing to a copy that is never activated, and it ends with its
//! connection, or 3 s after its node has frozen.
//!
//! Absent: checksums. Like the position, these rows decide whether a node serves, and cannot make a balance wrong.
//!
//! Spec: docs/cluster/recovery.md, A copy of the ledger.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{Activation, Ballot, Site};
use sqlx::PgConnection;
use tokio::time::sleep;

use super::clock::Timing;
use super::tables::Job;
use super::{Ledger, LedgerError, in_time};
use crate::store::columns::{Columns, Done};
use crate::store::instance::fingerprint;
use crate::store::sql::Sql;
use crate::store::table::Db;

/// The time between two counts of the votes.
const COUNT_PAUSE: Duration = Duration::from_millis(100);
/// The keys of the advisory locks that sessions hold in this database. The server copies its table of locks at one moment.
const HELD_LOCKS: &str = "SELECT (classid::BIGINT << 32) | objid::BIGINT FROM pg_locks \
                          WHERE locktype = 'advisory' AND granted AND objsubid = 1 \
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

/// Whether the ledger is at another site than its record. A value that the server does not reveal counts as unchanged.
pub(in crate::store) async fn is_copy<S: Sql>(sql: &mut S) -> Done<bool> {
    Ok(read_site(sql).await?.1)
}

/// The recorded site, and whether the ledger is a copy. A ledger whose record was deleted is one.
async fn read_site<S: Sql>(sql: &mut S) -> Done<(Site, bool)> {
    let statement = format!(
        "SELECT stored.database, concat_ws(':', stored.system_id, stored.timeline), \
         ((stored.database <> ({}) OR stored.system_id <> present.system_id OR stored.timeline <> present.timeline) IS TRUE)::INT::BIGINT \
         FROM ledger_activation stored, current_timeline() present",
        S::IDENTITY
    );
    let Some(row) = sql.fetch(statement, Vec::new()).await?.pop() else { return Ok((Site::default(), true)) };

    let mut columns = Columns::of(Some(&row));
    let database = columns.text("ledger_activation.database")?;
    let server = columns.text("ledger_activation.timeline")?;
    let is_copy = columns.int("the site")? != 0;
    Ok((Site(fingerprint([&database, &server])), is_copy))
}

/// The record, and whether the ledger is a copy.
pub(super) async fn read(sql: &mut PgConnection) -> Done<(Activation, bool)> {
    let (site, is_copy) = read_site(sql).await?;

    let mut members = BTreeSet::new();
    for row in sql.fetch("SELECT node FROM ledger_members".to_owned(), Vec::new()).await? {
        members.insert(Columns::of(Some(&row)).name("ledger_members.node", NodeId::new)?);
    }
    Ok((Activation { site, members }, is_copy))
}

/// Records the present site.
pub(super) async fn activate<S: Sql>(sql: &mut S) -> Done<()> {
    let statement = format!(
        "INSERT INTO ledger_activation SELECT 1, ({}), system_id, timeline FROM current_timeline() ON CONFLICT (one) DO UPDATE \
         SET database = excluded.database, system_id = excluded.system_id, timeline = excluded.timeline",
        S::IDENTITY
    );
    Ok(sql.execute(statement, Vec::new()).await?)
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

    pub(in crate::store) async fn enrol(&self, nodes: &BTreeSet<NodeId>) -> Result<(), LedgerError> {
        self.carry_out(&Enrol(nodes)).await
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

struct Enrol<'a>(&'a BTreeSet<NodeId>);

impl Job for Enrol<'_> {
    type Output = ();

    fn timing(&self) -> Timing {
        Timing::Reads
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<()> {
        // Nodes that start together insert in the same order, and so cannot deadlock.
        let rows = self.0.iter().map(|node| vec![node.as_str().into()]).collect();
        Ok(db.sql.insert("INSERT INTO ledger_members (node)", rows, "ON CONFLICT DO NOTHING").await?)
    }

    fn in_memory(&self, _memory: &mut LedgerState) {
        unreachable!("only a shared ledger has members")
    }
}
