//! The tables `ledger_acceptances` and `ledger_losses`: the losses that operators have accepted, and those that nodes have reported.
//!
//! Absent: checksums. Like the position, an acceptance decides whether a node serves, and cannot make a balance wrong.
//! Reports on SQLite, whose only node has its position file beside the operator.
//!
//! Spec: docs/cluster/recovery.md, An older ledger.

use std::collections::BTreeSet;

use firedrill_core::id::NodeId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::time::WallTime;
use firedrill_runtime::node::backend::{
    Acceptance, AcceptanceId, Acceptances, Instance, LossReport, Provenance, Writes, random_seed,
};
use serde::{Deserialize, Serialize};

use super::tables::Job;
use super::{Cause, Ledger, LedgerError, activation, in_time, takeover, writes};
use crate::store::columns::{Columns, Done, untrue};
use crate::store::sql::Sql;
use crate::store::table::Db;

const COLUMNS: &str = "id, parent, position, node, node_acceptance, node_position";

/// The column `ledger_losses.report`.
#[derive(Serialize, Deserialize)]
struct StoredReport {
    acceptance: u64,
    reported_total: u64,
    /// Each has a node, one of its slots, and the transactions there.
    slots: Vec<(String, i64, u64)>,
    evicted: Option<BTreeSet<NodeId>>,
}

/// Reads the acceptances without their reports, which is all that SQLite and earlier formats have.
pub(in crate::store) async fn read_accepted<S: Sql>(sql: &mut S) -> Done<Acceptances> {
    let mut accepted = Vec::new();
    for row in sql.select(COLUMNS, "FROM ledger_acceptances ORDER BY number", Vec::new()).await? {
        let mut columns = Columns::of(Some(&row));
        accepted.push(Acceptance {
            id: AcceptanceId(columns.int("ledger_acceptances.id")?.cast_unsigned()),
            parent: AcceptanceId(columns.int("ledger_acceptances.parent")?.cast_unsigned()),
            position: columns.count("ledger_acceptances.position")?,
            node: columns.text("ledger_acceptances.node")?,
            node_acceptance: AcceptanceId(columns.int("ledger_acceptances.node_acceptance")?.cast_unsigned()),
            node_position: columns.count("ledger_acceptances.node_position")?,
            given_up: Vec::new(),
        });
    }
    Ok(Acceptances { accepted, reported: Vec::new() })
}

pub(in crate::store) async fn read<S: Sql>(sql: &mut S) -> Done<Acceptances> {
    // In the other order, a concurrent acceptance could appear without its reports, and would excuse everything.
    let mut acceptances = read_accepted(sql).await?;
    if !S::IS_SHARED {
        return Ok(acceptances);
    }

    for row in sql.select("acceptance, node, report", "FROM ledger_losses ORDER BY node", Vec::new()).await? {
        let mut columns = Columns::of(Some(&row));
        let id = AcceptanceId(columns.int("ledger_losses.acceptance")?.cast_unsigned());
        let report = take_report(&mut columns)?;

        if id == AcceptanceId::default() {
            acceptances.reported.push(report);
        } else if let Some(acceptance) =
            acceptances.accepted.iter_mut().find(|acceptance| acceptance.id == id)
        {
            acceptance.given_up.push(report);
        }
    }
    Ok(acceptances)
}

fn take_report(columns: &mut Columns<'_>) -> Done<LossReport> {
    let node = columns.text("ledger_losses.node")?;
    let stored: StoredReport = serde_json::from_str(&columns.text("ledger_losses.report")?)
        .map_err(|why| untrue("ledger_losses.report", &format_args!("is invalid ({why})")))?;

    let writes = Writes {
        slots: stored.slots.into_iter().map(|(node, slot, writes)| ((node, slot), writes)).collect(),
        reported_total: stored.reported_total,
        acceptance: AcceptanceId(stored.acceptance),
    };
    Ok(LossReport { node, writes, evicted: stored.evicted })
}

async fn insert_report<S: Sql>(sql: &mut S, acceptance: AcceptanceId, report: &LossReport) -> Done<()> {
    let LossReport { node, writes, evicted } = report;
    let stored = StoredReport {
        acceptance: writes.acceptance.0,
        reported_total: writes.reported_total,
        slots: writes.slots.iter().map(|((node, slot), writes)| (node.clone(), *slot, *writes)).collect(),
        evicted: evicted.clone(),
    };
    let stored = serde_json::to_string(&stored).expect("numbers and names are JSON");

    let values = vec![acceptance.0.cast_signed().into(), node.as_str().into(), stored.into()];
    Ok(sql.execute("INSERT INTO ledger_losses VALUES ($1, $2, $3)".to_owned(), values).await?)
}

/// What an operator's acceptance has done.
#[derive(Debug)]
pub(in crate::store) struct Accepted {
    /// The reports whose transactions are now given up.
    pub(in crate::store) given_up: Vec<LossReport>,
    /// The transactions that the ledger has.
    pub(in crate::store) found: Writes,
    /// The nodes that it has evicted.
    pub(in crate::store) evicted: BTreeSet<NodeId>,
    /// Whether the ledger was a copy, which is now activated.
    pub(in crate::store) was_copy: bool,
}

impl Ledger {
    /// Gives up what `own` and the reports in the ledger have seen and the ledger lacks. It also activates a copy.
    pub(in crate::store) async fn accept_loss(
        &self,
        own: Option<&LossReport>,
    ) -> Result<Accepted, LedgerError> {
        let seed = random_seed().map_err(|why| LedgerError::new(Cause::NotAdmitted, why.to_string()))?;
        let id = AcceptanceId(seed.rng().u64().max(1));
        self.carry_out(&Accept { id, own }).await
    }

    /// Records what a node that refuses this instance has seen.
    pub(in crate::store) async fn store_report(
        &self,
        instance: Instance,
        report: LossReport,
    ) -> Result<(), LedgerError> {
        in_time(async {
            let mut transaction = self.begin_on(instance).await?;
            insert_report(transaction.sql(), AcceptanceId::default(), &report).await?;
            Done::Ok(transaction.commit().await?)
        })
        .await
    }
}

struct Accept<'a> {
    id: AcceptanceId,
    own: Option<&'a LossReport>,
}

impl Job for Accept<'_> {
    type Output = Accepted;

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Accepted> {
        // An operator may run the command on all nodes at once, and nodes may be reporting.
        db.sql.lock("ledger_acceptances, ledger_losses").await?;
        let acceptances = read(db.sql).await?;
        let found = writes::read(db.sql, &acceptances).await?;

        let mut given_up = Vec::new();
        if let Some(new) = acceptances.next(self.id, self.own, &found) {
            insert_acceptance(db.sql, &new).await?;
            given_up = new.given_up;
        }
        if !S::IS_SHARED {
            return Ok(Accepted { given_up, found, evicted: BTreeSet::new(), was_copy: false });
        }

        db.execute("DELETE FROM ledger_losses WHERE acceptance = 0", Vec::new()).await?;
        for report in &given_up {
            insert_report(db.sql, self.id, report).await?;
        }

        let was_copy = activation::provenance(db.sql).await? != Provenance::Activated;
        if was_copy {
            activation::activate(db.sql).await?;
        }
        Ok(Accepted { given_up, found, evicted: takeover::read_evicted(db.sql).await?, was_copy })
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Accepted {
        unreachable!("a ledger in memory has no position file")
    }
}

async fn insert_acceptance<S: Sql>(sql: &mut S, new: &Acceptance) -> Done<()> {
    let values = vec![
        new.id.0.cast_signed().into(),
        new.parent.0.cast_signed().into(),
        new.position.cast_signed().into(),
        new.node.as_str().into(),
        new.node_acceptance.0.cast_signed().into(),
        new.node_position.cast_signed().into(),
    ];
    let insert = format!(
        "INSERT INTO ledger_acceptances (number, {COLUMNS}) \
         SELECT COALESCE(MAX(number), 0) + 1, $1, $2, $3, $4, $5, $6 FROM ledger_acceptances"
    );
    Ok(sql.execute(insert, values).await?)
}
