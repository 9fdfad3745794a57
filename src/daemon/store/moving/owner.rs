//! Which node an SQLite file belongs to.
//!
//! PostgreSQL keeps issuance rows in a schema that is named after their node. If they were moved under another id, that node
//! would start without rows, and begin the issuance again.
//!
//! The origin of a row does not identify the file, because every node stores the rows of all issuers. So a node records its id in
//! the table `used_by`, which is not moved.

use std::collections::BTreeSet;

use firedrill_core::id::NodeId;
use firedrill_core::issuance::row::Origin;
use sqlx::{Connection as _, SqliteConnection};
use tracing::warn;

use super::tables::{names, texts};
use crate::store::columns::{Done, Failure};
use crate::store::sql::Sql as _;
use crate::store::sqlite::{BEGIN_WRITE, File};

/// Records the node that runs on a file. Only a move needs this, so a failure does not stop the node.
pub(in crate::store) async fn record_owner(file: &mut File, node: Option<&NodeId>) {
    const UPSERT: &str =
        "INSERT INTO used_by VALUES (1, $1) ON CONFLICT (one) DO UPDATE SET node = $1 WHERE node <> $1";

    let Some(node) = node else { return };
    let recorded = async {
        let mut transaction = file.connection().await?.begin_with(BEGIN_WRITE).await?;
        transaction.execute(UPSERT.to_owned(), vec![node.as_str().into()]).await?;
        transaction.commit().await
    };

    if let Err(why) = recorded.await {
        warn!(file = %file.path().display(), %why, "cannot record this node's id for --move-from; the next start tries again");
    }
}

/// Refuses a file that belongs to another node. It only reads, and accepts the tables of any release.
pub(super) async fn check(source: &mut SqliteConnection, node: &NodeId, has_seeds: bool) -> Done<()> {
    let owners = possible_owners(source, has_seeds).await?;
    if owners.is_empty() {
        // A standby's file looks like the issuer's, and has to be movable.
        warn!(
            %node,
            "the file does not show which node it belongs to, so cluster.node_id cannot be checked: its issuance rows will be \
             found only by a node with this id"
        );
        return Ok(());
    }
    if owners.contains(node.as_str()) {
        return Ok(());
    }

    let owner = Vec::from_iter(owners).join(" or ");
    Err(Failure::Refused(format!(
        "it belongs to node {owner}, but cluster.node_id is {node}. Node {owner} would not find its issuance rows, and could begin \
         the issuance again; nothing was changed: run the command with cluster.node_id set to {owner}. If the file is that of {node}, \
         as after a rename, first start {node} on it once"
    )))
}

/// The recorded id, or else those that the contents suggest: none, one, or two if the node was renamed.
async fn possible_owners(source: &mut SqliteConnection, has_seeds: bool) -> Done<BTreeSet<String>> {
    // Only one node can open sessions in a file.
    const LATEST_SESSION: &str = "SELECT node FROM sessions ORDER BY stamp_ms DESC LIMIT 1";
    const LATEST_ROW: &str = r#"SELECT origin FROM spine ORDER BY "window" DESC LIMIT 1"#;

    let tables = names(source).await?;
    if tables.contains("used_by")
        && let Some(recorded) = texts(source, "SELECT node FROM used_by", Vec::new()).await?.pop()
    {
        return Ok(BTreeSet::from([recorded]));
    }

    let mut owners = BTreeSet::new();
    if tables.contains("sessions") {
        owners.extend(texts(source, LATEST_SESSION, Vec::new()).await?);
    }

    // A node that never had a peer wrote all its rows itself. If the file does not say, the configuration is the last resort.
    let had_peers = if tables.contains("had_peers") { had_peers(source).await? } else { None };
    let rows_show_owner = match had_peers {
        Some(had_peers) => !had_peers,
        None => owners.is_empty() && !has_seeds,
    };
    if rows_show_owner {
        // The verification of the copy reports an origin that is malformed.
        let origin = texts(source, LATEST_ROW, Vec::new()).await?.pop();
        if let Some(Ok(Origin { node, .. })) = origin.map(|origin| origin.parse()) {
            owners.insert(node.to_string());
        }
    }
    Ok(owners)
}

/// Whether the node ever had a peer; `None` if the file does not say.
async fn had_peers(source: &mut SqliteConnection) -> Done<Option<bool>> {
    // Release 0.1.0 lacks the table, which migration 4 adds. It stays empty on a node that had a peer's rows by then.
    const ADDED_LATER: &str = "SELECT 1 FROM _sqlx_migrations earlier, _sqlx_migrations added \
        WHERE earlier.version = 3 AND added.version = 4 AND unixepoch(added.installed_on) > unixepoch(earlier.installed_on) + 1";

    if !source.fetch("SELECT one FROM had_peers".to_owned(), Vec::new()).await?.is_empty() {
        return Ok(Some(true));
    }
    let is_complete = source.fetch(ADDED_LATER.to_owned(), Vec::new()).await?.is_empty();
    Ok(is_complete.then_some(false))
}
