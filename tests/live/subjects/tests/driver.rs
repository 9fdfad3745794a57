//! Writes logs of the driver into the folder `LOGS`, for `src/driver/tests/released.rs`.
//!
//! Beside each `NAME.bin` is `NAME.txt`. Its first line is the number of boots so far, and each further line is a durable record.

#[path = "../../../../src/driver/tests/support.rs"]
mod support;

use std::fs;
use std::path::PathBuf;

use firedrill_machine::Written;
use support::{Answer, Cluster, Command, Node};

const DURABLE: Answer = Answer::Written(Written::Durable);

async fn persist(node: &Node, records: &[&str]) {
    let records = records.iter().map(|record| record.as_bytes().to_vec()).collect();
    assert_eq!(node.ask(Command::Persist(records)).await, DURABLE);
}

fn keep(name: &str, log: &[u8], boots: u32, records: &[&str]) {
    let file = PathBuf::from(std::env::var_os("LOGS").expect("LOGS names a folder")).join(name);
    let lines: String = records.iter().map(|record| format!("{record}\n")).collect();

    fs::write(file.with_extension("bin"), log).unwrap();
    fs::write(file.with_extension("txt"), format!("{boots}\n{lines}")).unwrap();
}

#[tokio::test]
async fn write_logs() {
    // The second of two nodes, so that the header has a position other than 0.
    let cluster = Cluster::new("subject", 2);
    let log = || fs::read(cluster.directory(1).join("log")).unwrap();
    let longer_than_a_sector = "0123456789".repeat(60);

    cluster.start(1).await.crash().await;
    keep("empty", &log(), 1, &[]);

    let node = cluster.start(1).await;
    persist(&node, &["first"]).await;
    persist(&node, &["", &longer_than_a_sector, "größer"]).await;
    node.stop().await;
    let node = cluster.start(1).await;
    persist(&node, &["last"]).await;
    keep("appended", &log(), 3, &["first", "", &longer_than_a_sector, "größer", "stopped", "last"]);

    assert_eq!(node.ask(Command::Checkpoint(vec![b"a".to_vec(), b"b".to_vec()])).await, DURABLE);
    persist(&node, &["c"]).await;
    keep("checkpoint", &log(), 3, &["a", "b", "c"]);

    // A power loss has kept only the first sector of the last append.
    persist(&node, &[&longer_than_a_sector]).await;
    keep("torn", &log()[..512], 3, &["a", "b", "c"]);
}
