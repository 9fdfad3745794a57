//! What is old leaves the ledger, on each store, and can be checked in the files where it went.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::PathBuf;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::store::{Accounts, Answer, Post, Request};
use firedrill_daemon::archive::{Archive, check};
use firedrill_daemon::store::{Ledger, Record};

use crate::altered::{filled_ledger, inspect, transfer};
use crate::ledger::ask;
use crate::support::{Backend, scratch};

/// Archives whatever there is, as a node does after days.
pub(crate) async fn archive_all(ledger: &Ledger, archive: &mut Archive) -> Vec<Record> {
    let mut all = Vec::new();
    loop {
        // Nothing is older than the present millisecond.
        tokio::time::sleep(Duration::from_millis(3)).await;
        let (records, before_ms) = ledger.old(Duration::ZERO).await.unwrap();
        if records.is_empty() {
            return all;
        }
        archive.append(&records, 1).unwrap();
        ledger.forget(&records, before_ms).await.unwrap();
        all.extend(records);
    }
}

#[tier::each_store]
#[tokio::test]
async fn what_is_old_leaves_the_database_and_balances_stay(backend: Backend) {
    let (ledger, mut backdoor) = filled_ledger(backend, "archived").await;
    let folder: PathBuf = scratch("archived-files").join("files");
    let mut archive = Archive::new(&folder, &NodeId::new("a").unwrap(), None);
    let balances = Request::Balances(Accounts::After(None));
    let before = ask(&ledger, &balances).await;
    let archived = archive_all(&ledger, &mut archive).await;
    let sessions = archived.iter().filter(|record| matches!(record, Record::Session(_))).count();
    let refused = archived.iter().filter(|record| matches!(record, Record::Refused { .. })).count();
    assert_eq!((sessions, archived.len() - sessions - refused), (1, 3), "an unsettled one stays");
    for (table, left) in [("sessions", 1), ("postings", 0)] {
        let rows = backdoor.read(&format!("SELECT CAST(seal AS TEXT) FROM {table}")).await.unwrap();
        assert_eq!(rows.len(), left, "{table}");
    }
    assert_eq!(ask(&ledger, &balances).await, before);
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());
    assert_eq!(transfer(&ledger, "1", "wallet:bob", "external:bank", 1).await, Answer::Post(Post::Posted));
    assert_eq!(inspect(&ledger).await, Vec::<String>::new());

    let file = std::fs::read_dir(&folder).unwrap().next().unwrap().unwrap().path();
    let told = check(&file, None).unwrap();
    assert!(told.contains("1 sessions with"), "{told}");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replacen("\"chunk_width\":2", "\"chunk_width\":3", 1)).unwrap();
    let why = check(&file, None).unwrap_err();
    assert!(why.contains("line 1: it was altered"), "{why}");
}
