//! A database with a publication of all tables, as for change capture. PostgreSQL then changes rows only in tables that have a
//! replica identity.

use std::thread;

use super::{Node, block_on, exits, fund, in_transaction, sql};
use crate::failover::patiently;
use crate::support::postgres;

/// The tables that have neither a primary key nor another replica identity.
const UNIDENTIFIED: &str = "SELECT relname::TEXT FROM pg_class WHERE pg_relation_is_publishable(oid) \
                            AND relreplident <> 'f' AND oid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary)";

#[tier::needs(postgres)]
#[test]
fn every_table_has_a_replica_identity_also_after_the_commands_of_an_operator() {
    let url = block_on(postgres("publication"));
    sql(&url, "CREATE PUBLICATION everything FOR ALL TABLES");
    let node = Node::issuing("publication", Some(&url)).with("STORE__STATE_FOLDER", ".");

    let daemon = node.start();
    fund(&daemon, "wallet:ann", 100);
    patiently("a row is stored", || sql(&url, "SELECT origin FROM spine").pop());
    daemon.stop();

    sql(&url, "DELETE FROM ledger_writes");
    exits(node.run(&["--accept-loss"]), 0, &[]);
    sql(&url, "UPDATE spine SET amount = '9.000000000000'");
    exits(node.run(&["--reset-rows"]), 0, &["spine_before_"]);

    let published = sql(&url, "SELECT tablename::TEXT FROM pg_publication_tables").join(" ");
    assert!(published.contains("ledger_losses") && published.contains("spine_before_"), "{published}");
    assert_eq!(sql(&url, UNIDENTIFIED), [""; 0]);
}

#[tier::needs(postgres)]
#[test]
fn the_upgrade_waits_for_a_dump_and_lets_running_nodes_read_meanwhile() {
    const WAITING: &str = "SELECT mode FROM pg_locks WHERE NOT granted AND relation = 'ledger_losses'::REGCLASS \
                           AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

    let url = block_on(postgres("publication_upgrade"));
    let node = Node::netting("publication-upgrade", Some(&url));
    node.start().stop();
    sql(&url, "ALTER TABLE ledger_losses REPLICA IDENTITY DEFAULT");
    sql(&url, "DELETE FROM _sqlx_migrations WHERE version > 10");

    thread::scope(|scope| {
        in_transaction(&url, "BEGIN; LOCK TABLE ledger_losses IN ACCESS SHARE MODE", || {
            scope.spawn(|| node.start());
            patiently("the upgrade asks for its lock", || sql(&url, WAITING).pop());

            // This queues behind the upgrade, which has to step back without giving up.
            sql(&url, "SELECT node FROM ledger_losses");
        });
    });
    assert_eq!(sql(&url, "SELECT relreplident::TEXT FROM pg_class WHERE relname = 'ledger_losses'"), ["f"]);
}
