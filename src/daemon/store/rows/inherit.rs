//! Takes over the rows of nodes that were renamed or removed.
//!
//! In PostgreSQL the rows of a node are in a schema named after it, so a node with a new id starts without any. Usually its peers
//! send them. If there is no such peer, it would begin a second issuance, of which nothing is credited until it has outgrown the first.
//!
//! Spec: docs/cluster/recovery.md, Credits that stop.

use firedrill_core::config::{IssuanceConfig, NettingConfig};
use firedrill_core::id::NodeId;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::row::Stamped;
use firedrill_core::issuance::window::Calendar;
use firedrill_core::issuance::writer::Batch;
use firedrill_runtime::node::backend::supply;
use firedrill_runtime::{Clock as _, StoreError, SystemClock};
use tracing::warn;

use super::verify::beyond;
use super::{Database as _, notes, table};
use crate::store::Postgres;
use crate::store::adopt::id_of;
use crate::store::columns::{Columns, Done};
use crate::store::seals::Seals;
use crate::store::sql::Sql as _;
use crate::store::table::Db;

impl Postgres {
    /// Copies the rows of former nodes, if the ledger was `credited` with more than the rows of any current node issue.
    /// `seals` are those of the configuration.
    pub(in crate::store) async fn inherit(
        &mut self,
        issuance: &IssuanceConfig,
        netting: &NettingConfig,
        seals: &Seals,
        credited: Decimal,
    ) -> Result<(), StoreError> {
        let nodes = self.nodes_with_rows().await.map_err(|why| self.problem("read", &why))?;
        let (current, former): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|node| netting.nodes.contains_key(node));
        if former.is_empty() {
            return Ok(());
        }

        for node in &current {
            if supply(&self.rows_of(node, issuance.calendar(), seals).await) >= credited {
                return Ok(());
            }
        }

        for node in &former {
            let theirs = self.rows_of(node, issuance.calendar(), seals).await;
            let own = self.read().await?;
            let (rows, count) = beyond(&own.rows, theirs);
            if count == 0 {
                continue;
            }

            let batch = Batch { rows, present: own.present, ahead: own.ahead, ..Batch::default() };
            self.write(&batch).await.map_err(|why| self.problem("write", &why))?;
            warn!(former = %node, rows = count, "took over the issuance rows of a former node, which the ledger was credited from");
        }
        Ok(())
    }

    async fn nodes_with_rows(&mut self) -> Done<Vec<NodeId>> {
        const NODES: &str = "SELECT substr(schemaname, length('issuance ') + 1) FROM pg_tables \
                             WHERE schemaname LIKE 'issuance %' AND tablename = 'sealed' ORDER BY 1";

        let found = self.database.connection().await?.fetch(NODES.to_owned(), Vec::new()).await?;
        Ok(found.iter().filter_map(|row| Columns::of(Some(row)).name("a node", NodeId::new).ok()).collect())
    }

    /// A schema that cannot be read must not keep this node from starting.
    async fn rows_of(&mut self, node: &NodeId, calendar: Calendar, seals: &Seals) -> Vec<Stamped> {
        match self.read_schema(node, calendar, seals).await {
            Ok(rows) => rows,
            Err(why) => {
                warn!(%node, %why, "the issuance rows of another node cannot be read");
                self.disconnect().await;
                Vec::new()
            }
        }
    }

    /// The rows of a node that belong to this calendar and are not from the future.
    async fn read_schema(&mut self, node: &NodeId, calendar: Calendar, seals: &Seals) -> Done<Vec<Stamped>> {
        const ENTER: &str = "SELECT set_config('search_path', quote_ident('issuance ' || $1), true)";

        let sql = self.database.begin_with(sqlx::PgConnection::SNAPSHOT).await?;
        sql.execute(ENTER.to_owned(), vec![node.as_str().into()]).await?;
        let seals = seals.of_database(id_of(sql).await?.unwrap_or_default());
        let rows = table::read(&mut Db { sql, seals: &seals }).await?;
        let is_same_calendar = notes::calendar(sql).await? == calendar;
        let ahead = notes::ahead(sql).await?;
        sql.commit().await?;

        let now = calendar.window(SystemClock::new().now().wall).ok();
        let Some(now) = now.filter(|_| is_same_calendar) else { return Ok(Vec::new()) };
        let is_past =
            |row: &&Stamped| row.last_window() <= now && ahead.is_none_or(|ahead| row.last_window() < ahead);
        let streams = rows.chunk_by(|one, next| one.origin == next.origin);
        Ok(streams.flat_map(|stream| stream.iter().take_while(is_past)).cloned().collect())
    }
}
