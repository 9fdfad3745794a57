//! `pg_restore` beside a node that issues.

use std::process::Command;

use super::{Node, block_on, sql};
use crate::failover::patiently;
use crate::support::postgres;

#[tier::needs(postgres)]
#[test]
fn a_running_node_neither_aborts_a_restore_nor_writes_to_the_restored_rows() {
    let url = block_on(postgres("restore_rows"));
    let server = std::env::var("FIREDRILL_TEST_POSTGRES").unwrap();
    let node = Node::issuing("restore-rows", Some(&url)).with("NETTING__ENABLED", "false");
    let tool = |name: &str, args: &[&str]| {
        let output =
            Command::new(name).args(["--dbname", &url]).args(args).current_dir(&node.dir).output().unwrap();
        assert!(output.status.success(), "{name}: {output:?}");
    };
    let rows = || sql(&url, "SELECT origin FROM spine").len();
    let seals_one = || {
        let before = rows();
        patiently("a row", || (rows() > before).then_some(()));
    };
    for in_place in [false, true] {
        let daemon = node.start();
        seals_one();
        tool("pg_dump", &["--format=custom", "--file=dump"]);
        seals_one();
        if in_place {
            tool("pg_restore", &["--clean", "--single-transaction", "dump"]);
        } else {
            sql(&server, "DROP DATABASE restore_rows WITH (FORCE)");
            sql(&server, "CREATE DATABASE restore_rows");
            daemon.logs("the rows of node a are gone");
            tool("pg_restore", &["--exit-on-error", "dump"]);
        }
        let restored = rows();
        daemon.logs("were replaced, as by a restore");
        assert_eq!(daemon.metric("firedrill_store_fault{cause=\"rows_unwritable\"}"), 1);
        assert_eq!(rows(), restored, "the next row would leave a gap");
    }
    let _daemon = node.start();
    seals_one();
}
