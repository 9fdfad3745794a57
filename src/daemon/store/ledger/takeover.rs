//! The [`Roster`] of take-over in PostgreSQL.
//!
//! Invariant: an append holds a shared lock on `takeover_list` from its check to its commit, and a change of the list holds an
//! exclusive one. So no append of a former owner commits after the change. Neither lock conflicts with `pg_dump`.
//!
//! Absent: checksums. The list decides who writes a scope, and no list can make a balance wrong.
//!
//! Spec: src/core/spec/netting.md, Take-over.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::takeover::{
    EvictionError, Heartbeat, NodeList, Presence, Probing, Report, Roster, Setup, Snapshot,
};
use firedrill_core::time::WallTime;
use tracing::warn;

use super::clock::Timing;
use super::tables::Job;
use super::{Ledger, LedgerError};
use crate::store::columns::{Columns, Done, Failure, untrue};
use crate::store::postgres::Priority;
use crate::store::sql::{Rows, Sql, Statement};
use crate::store::table::{Db, Replies};

const LIST: &str = "takeover_list";
const READ_LIST: &str = "SELECT version, nodes FROM takeover_list";
/// Appends queue behind a change of the list that waits for its lock, so the change gives up soon.
const GIVE_UP_SOON: &str = "SET LOCAL lock_timeout = '750ms'";
const ONLY_SHARED: &str = "take-over runs only on PostgreSQL";

impl Ledger {
    /// Prepares a node's start with this `netting.takeover_after_ms`. A start without it ends take-over for all nodes.
    pub(in crate::store) async fn set_up_takeover(
        &mut self,
        node: &NodeId,
        timeout: Option<Duration>,
    ) -> Result<Option<Setup>, LedgerError> {
        self.checks_owners = timeout.is_some();

        let list = self.carry_out(&Start { node, is_enabled: self.checks_owners }).await?;
        Ok(timeout.map(|timeout| Setup { timeout, list, probing: Probing::None }))
    }

    pub(in crate::store) async fn report_presence(
        &self,
        heartbeat: Heartbeat,
    ) -> Result<Snapshot, LedgerError> {
        self.carry_out(&heartbeat).await
    }

    pub(in crate::store) async fn set_evicted(
        &self,
        node: NodeId,
        is_evicted: bool,
    ) -> Result<Result<Roster, EvictionError>, LedgerError> {
        self.carry_out(&SetEvicted { node, is_evicted }).await
    }
}

/// The statement that reads the list for an append, and keeps it as it is until the transaction ends.
pub(super) fn list_statement() -> Statement {
    // The subquery locks no row, but makes the server lock the table in ROW SHARE mode before it takes the statement's snapshot.
    // Unlike a shared row lock, that writes nothing, and cannot starve a change of the list.
    const FROM: &str =
        "FROM takeover_list WHERE NOT EXISTS (SELECT FROM takeover_list WHERE false FOR KEY SHARE)";
    Statement::Select { columns: "version, nodes".to_owned(), from: FROM.to_owned(), values: Vec::new() }
}

/// Takes the reply to [`list_statement`].
pub(super) fn take_list(replies: &mut Replies) -> Done<Option<NodeList>> {
    list_of(replies.rows())
}

struct Start<'a> {
    node: &'a NodeId,
    is_enabled: bool,
}

impl Job for Start<'_> {
    type Output = Option<NodeList>;

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        let roster = read(db).await?;
        let node = || vec![self.node.as_str().into()];
        if self.is_enabled {
            db.execute("DELETE FROM takeover_opt_outs WHERE node = $1", node()).await?;
            return Ok(roster.list);
        }

        if roster.nodes.contains_key(self.node) {
            db.sql.lock(LIST).await?;
            db.execute("DELETE FROM takeover_nodes WHERE node = $1", node()).await?;
            db.execute("INSERT INTO takeover_opt_outs VALUES ($1) ON CONFLICT DO NOTHING", node()).await?;
            db.execute("DELETE FROM takeover_list", Vec::new()).await?;
            warn!(
                "take-over is off for all nodes, because this one has started without netting.takeover_after_ms"
            );
        } else if roster.list.is_some() {
            return Err(Failure::Refused(format!(
                "take-over is active, and {} would ignore its node list: set netting.takeover_after_ms. To end take-over, \
                 restart one of its nodes without that key first",
                self.node
            )));
        }
        Ok(None)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Self::Output {
        unreachable!("{ONLY_SHARED}")
    }
}

struct SetEvicted {
    node: NodeId,
    is_evicted: bool,
}

impl Job for SetEvicted {
    type Output = Result<Roster, EvictionError>;

    /// Nobody would notice that a failover has undone it.
    fn is_counted(&self) -> bool {
        true
    }

    /// An operator may be evicting a node because of overload.
    fn priority(&self) -> Priority {
        Priority::HealthCheck
    }

    fn timing(&self) -> Timing {
        Timing::Reads
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Self::Output> {
        // A heartbeat takes this lock before it adds a node, so it sees the eviction or is undone by it.
        db.execute(GIVE_UP_SOON, Vec::new()).await?;
        db.sql.lock(LIST).await?;

        let mut roster = read(db).await?;
        if let Err(why) = roster.set_evicted(&self.node, self.is_evicted) {
            return Ok(Err(why));
        }

        let statement = if self.is_evicted {
            "INSERT INTO takeover_evictions VALUES ($1) ON CONFLICT DO NOTHING"
        } else {
            "DELETE FROM takeover_evictions WHERE node = $1"
        };
        db.execute(statement, vec![self.node.as_str().into()]).await?;
        if let Some(list) = &roster.list {
            write_list(db, list).await?;
        }
        Ok(Ok(roster))
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Self::Output {
        unreachable!("{ONLY_SHARED}")
    }
}

impl Job for Heartbeat {
    type Output = Snapshot;

    fn priority(&self) -> Priority {
        Priority::HealthCheck
    }

    fn timing(&self) -> Timing {
        Timing::Reads
    }

    async fn on_tables<S: Sql>(&self, db: &mut Db<'_, S>, _now: WallTime) -> Done<Snapshot> {
        assert!(S::IS_SHARED, "{ONLY_SHARED}");

        db.execute(GIVE_UP_SOON, Vec::new()).await?;
        // Heartbeats of one node can overlap.
        db.execute(
            "SELECT node FROM takeover_nodes WHERE node = $1 FOR UPDATE",
            vec![self.node.as_str().into()],
        )
        .await?;

        // Most heartbeats leave the list alone. They do not lock it, so that a frozen node holds up no other.
        let (mut before, mut after) = evaluate(db, self).await?;
        if after.roster.list != before.list {
            db.sql.lock(LIST).await?;
            (before, after) = evaluate(db, self).await?;
        }

        write_presence(db, &self.node, after.roster.nodes[&self.node]).await?;
        if let Some(report) = after.roster.reports.get(&self.node)
            && before.reports.get(&self.node) != Some(report)
        {
            write_report(db, &self.node, report).await?;
        }
        if let Some(list) = &after.roster.list
            && after.roster.list != before.list
        {
            write_list(db, list).await?;
        }
        Ok(after)
    }

    fn in_memory(&self, _memory: &mut LedgerState) -> Snapshot {
        unreachable!("{ONLY_SHARED}")
    }
}

/// Returns the stored roster, and what the heartbeat would make of it.
async fn evaluate<S: Sql>(db: &mut Db<'_, S>, heartbeat: &Heartbeat) -> Done<(Roster, Snapshot)> {
    let mut roster = read(db).await?;
    let before = roster.clone();

    let clock = db.fetch(S::NOW_MS, Vec::new()).await?;
    let at = WallTime::from_unix_ms(Columns::of(clock.first()).int("the clock")?);

    roster.apply(at, heartbeat);
    Ok((before, Snapshot { at, roster }))
}

async fn read<S: Sql>(db: &mut Db<'_, S>) -> Done<Roster> {
    const NODES: &str = "SELECT node, at_ms, nodes.boot, has_left, rejoins, reports.boot, revision, answers_probes, contacts \
                         FROM takeover_nodes nodes LEFT JOIN takeover_reports reports USING (node)";

    let mut roster = Roster { list: read_list(db).await?, ..Roster::default() };

    for row in db.fetch(NODES, Vec::new()).await? {
        let mut columns = Columns::of(Some(&row));
        let node = columns.name("takeover_nodes.node", NodeId::new)?;
        let presence = Presence {
            at: WallTime::from_unix_ms(columns.int("takeover_nodes.at_ms")?),
            boot: columns.int("takeover_nodes.boot")?.cast_unsigned(),
            has_left: columns.int("takeover_nodes.has_left")? != 0,
            rejoins: u32::try_from(columns.count("takeover_nodes.rejoins")?).unwrap_or(u32::MAX),
        };
        if let Some(report) = take_report(&mut columns)? {
            roster.reports.insert(node.clone(), report);
        }
        roster.nodes.insert(node, presence);
    }

    roster.evicted = read_evicted(db.sql).await?;

    if roster.list.is_none() {
        for row in db.fetch("SELECT node FROM takeover_opt_outs ORDER BY node", Vec::new()).await? {
            roster.opted_out.push(Columns::of(Some(&row)).name("takeover_opt_outs.node", NodeId::new)?);
        }
    }
    Ok(roster)
}

pub(super) async fn read_evicted<S: Sql>(sql: &mut S) -> Done<BTreeSet<NodeId>> {
    let rows = sql.fetch("SELECT node FROM takeover_evictions".to_owned(), Vec::new()).await?;
    rows.iter().map(|row| Columns::of(Some(row)).name("takeover_evictions.node", NodeId::new)).collect()
}

/// None if the node has no report, or one that this version cannot read. The node itself then writes a new one.
fn take_report(columns: &mut Columns<'_>) -> Done<Option<Report>> {
    let Some(boot) = columns.maybe_int("takeover_reports.boot")? else { return Ok(None) };
    let revision = columns.count("takeover_reports.revision")?;
    let answers_probes = columns.int("takeover_reports.answers_probes")? != 0;
    let contacts = serde_json::from_str(&columns.text("takeover_reports.contacts")?).ok();

    Ok(contacts.map(|contacts| Report { boot: boot.cast_unsigned(), revision, answers_probes, contacts }))
}

async fn read_list<S: Sql>(db: &mut Db<'_, S>) -> Done<Option<NodeList>> {
    list_of(db.fetch(READ_LIST, Vec::new()).await?)
}

fn list_of(mut rows: Rows) -> Done<Option<NodeList>> {
    let Some(row) = rows.pop() else { return Ok(None) };

    let mut columns = Columns::of(Some(&row));
    let version = columns.count("takeover_list.version")?;
    let placement = serde_json::from_str(&columns.text("takeover_list.nodes")?).map_err(|why| {
        untrue(
            "takeover_list.nodes",
            &format_args!("is invalid ({why}); after `DELETE FROM {LIST}`, the nodes write a new list"),
        )
    })?;
    Ok(Some(NodeList { version, placement }))
}

async fn write_presence<S: Sql>(db: &mut Db<'_, S>, node: &NodeId, presence: Presence) -> Done<()> {
    const UPSERT: &str = "INSERT INTO takeover_nodes VALUES ($1, $2, $3, $4, $5) \
                          ON CONFLICT (node) DO UPDATE SET at_ms = $2, boot = $3, has_left = $4, rejoins = $5";

    let values = vec![
        node.as_str().into(),
        presence.at.unix_ms().into(),
        presence.boot.cast_signed().into(),
        i64::from(presence.has_left).into(),
        i64::from(presence.rejoins).into(),
    ];
    db.execute(UPSERT, values).await
}

async fn write_report<S: Sql>(db: &mut Db<'_, S>, node: &NodeId, report: &Report) -> Done<()> {
    const UPSERT: &str = "INSERT INTO takeover_reports VALUES ($1, $2, $3, $4, $5) \
                          ON CONFLICT (node) DO UPDATE SET boot = $2, revision = $3, answers_probes = $4, contacts = $5";

    let values = vec![
        node.as_str().into(),
        report.boot.cast_signed().into(),
        report.revision.cast_signed().into(),
        i64::from(report.answers_probes).into(),
        serde_json::to_string(&report.contacts).expect("a map by names is JSON").into(),
    ];
    db.execute(UPSERT, values).await
}

async fn write_list<S: Sql>(db: &mut Db<'_, S>, list: &NodeList) -> Done<()> {
    const UPSERT: &str = "INSERT INTO takeover_list VALUES (1, $1, $2) ON CONFLICT (one) DO UPDATE SET version = $1, nodes = $2";

    let nodes = serde_json::to_string(&list.placement).expect("a list of names is JSON");
    db.execute(UPSERT, vec![list.version.cast_signed().into(), nodes.into()]).await
}
