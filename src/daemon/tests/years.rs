//! Real nodes with a year of rows: history must not weigh anything, and a new node must not wait for it.

#![allow(clippy::unwrap_used, reason = "a test may panic")]
#![allow(clippy::disallowed_methods, clippy::print_stdout, reason = "it prints how long real nodes take")]

use std::sync::Arc;

use firedrill_core::id::{Incarnation, NodeId, Seq};
use firedrill_core::issuance::row::{Fields, Lease, Origin, Row, Stamped};
use firedrill_core::issuance::window::{Calendar, Epoch, Window};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_daemon::store::Sqlite;
use firedrill_runtime::{Clock as _, Store as _, SystemClock};
use serde_json::Value;

use crate::failover::{node_command, patiently, start};
use crate::support::{Daemon, scratch};

/// Windows in a year.
const YEAR: u64 = 40_000_000;
/// Windows from one deploy to the next.
const DAY: usize = 111_000;
/// Windows from one that is missed to the next.
const HOUR: u64 = 4_000;

/// The rows of a node that issued for a year until just now. It restarted every day, and every hour it missed a window,
/// for which the next row makes up.
pub(crate) fn a_year(issuer: &str) -> Vec<Stamped> {
    let node = NodeId::new(issuer).unwrap();
    let now = Calendar::new(0, 1).window(SystemClock::new().now().wall).unwrap().0;
    let row = |after: u64, elapsed: u64| {
        Row::new(Fields {
            window: Window(after + elapsed),
            from_window: Window(after),
            elapsed,
            rate: "0.999999999999".parse().unwrap(),
            phase: None,
            genesis_pegged: true,
            lease: Some(Lease { epoch: Epoch(0), holder: node.clone() }),
        })
    };
    let mut rows = Vec::new();
    for booted in (now - YEAR..now).step_by(DAY) {
        let origin = Origin { node: node.clone(), boot: Incarnation(booted) };
        let end = now.min(booted + DAY as u64);
        let (mut at, mut seq, mut missed) = (booted, 1, false);
        while at < end {
            let left = end - at;
            let (elapsed, repeats) = if missed { (left.min(2), 0) } else { (1, left.min(HOUR) - 1) };
            let row = Arc::new(row(at, elapsed).unwrap());
            rows.push(Stamped::new(origin.clone(), Seq(seq), repeats, row).unwrap());
            (at, seq, missed) = (at + elapsed * (repeats + 1), seq + repeats + 1, !missed);
        }
    }
    rows
}

fn audit(node: &Daemon, to: u64) -> Value {
    node.get(&format!("/audit?window={to}")).json()
}

/// Prints a figure of docs/performance.md. No test depends on it.
fn timed<T>(what: &str, action: impl FnOnce() -> T) -> T {
    let began = std::time::Instant::now();
    let result = action();
    println!("{what}: {:?}", began.elapsed());
    result
}

#[tier::ci]
#[tokio::test]
async fn a_new_node_has_a_year_of_rows_at_once_and_the_same_total() {
    let dir = scratch("years-rows");
    let mut store = Sqlite::open(&dir.join("drill-a.db"), Calendar::new(0, 1)).await.unwrap();
    let rows = a_year("drill-a");
    let sealed: u64 = rows.iter().map(Stamped::rows).sum();
    let last = rows.last().unwrap().last_window().0;
    assert_eq!(store.persist(Batch { rows, ..Batch::default() }).await, Written::Durable);
    drop(store);

    let a = timed("start", || start("drill-a", &dir, &[]));
    let b = start("drill-b", &dir, &[a.cluster]);
    let complete = timed("a new node has all rows", || {
        patiently("b has all rows", || Some(audit(&b, last)).filter(|audit| audit["rows"] == sealed))
    });
    assert_eq!(complete, timed("GET /audit", || audit(&a, last)), "the same figures and digest");
    let files =
        ["drill-a.db", "drill-a.db-wal"].map(|name| dir.join(name).metadata().map_or(0, |file| file.len()));
    println!("size on disk: {} bytes", files.iter().sum::<u64>());
    assert_eq!((&complete["elapsed_sum"], &complete["under_issued"]), (&YEAR.into(), &0.into()));
    patiently("a goes on", || (audit(&a, u64::MAX >> 1)["rows"].as_u64() > Some(sealed)).then_some(()));
}

#[tier::ci]
#[tokio::test]
async fn what_was_issued_in_a_year_is_credited_once() {
    let dir = scratch("years-credited");
    let mut store = Sqlite::open(&dir.join("drill-a.db"), Calendar::new(0, 1)).await.unwrap();
    assert_eq!(store.persist(Batch { rows: a_year("drill-a"), ..Batch::default() }).await, Written::Durable);
    drop(store);
    let node = || {
        let mut command = node_command("years-credited", "drill-a", &dir, &[]);
        for (key, value) in [
            ("ENABLED", "true"),
            ("NODES", "drill-a"),
            ("CREDIT__ACCOUNT", "wallet:treasury"),
            ("CREDIT__CURRENCY", "ZEQ"),
        ] {
            command.env(format!("FIREDRILL_NETTING__{key}"), value);
        }
        Daemon::spawn(command)
    };
    let credited = |node: &Daemon| {
        let balances = node.get("/netting/balances").json()["balances"].clone();
        let minor = |account: &str| balances[account]["ZEQ"]["minor"].as_i64();
        let minor = minor("wallet:treasury").zip(minor("platform:issuance"));
        minor.map(|(has, owed)| {
            assert_eq!(has, -owed);
            has
        })
    };
    // The last 9 windows are too young. Each is a little less than 1, and 100 minor units.
    let year = i64::try_from(YEAR - 9).unwrap() * 100 - 1;
    let first = node();
    assert_eq!(patiently("the year is credited", || credited(&first)), year);
    drop(first);
    let second = node();
    let again = patiently("the node has started again", || credited(&second));
    assert!((year..year + 100_000).contains(&again), "{again}: not credited again");
}
