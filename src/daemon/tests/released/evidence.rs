//! The files in which a node of each release remembered its ledger are still evidence after an upgrade.
//!
//! The release made further payments after its store was recorded, and `later-evidence` has its files from that time. Beside those, the
//! recorded store is an outdated backup.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::{copy_files, label, name, postgres_copy, settings, stores_with};
use crate::recovery::{block_on, exits, outcome};
use crate::support::{Daemon, eventually, firedrilld_in, scratch};

const SQLITE_URL: &str = "sqlite:store.db";

/// The working directory of a node, with the evidence that the release left there.
struct Upgraded {
    store: PathBuf,
    folder: PathBuf,
    url: String,
}

impl Upgraded {
    fn new(test: &str, store: &Path, url: &str) -> Self {
        let folder = scratch(&label(test, store));
        copy_files(&store.join("later-evidence"), &folder);
        copy_files(&store.join("later-evidence/state"), &folder.join("state"));
        Self { store: store.to_owned(), folder, url: url.to_owned() }
    }

    fn command(&self) -> Command {
        let mut command = firedrilld_in(&self.folder);
        command.envs(settings(&self.store)).env("FIREDRILL_STORE__URL", &self.url);
        command
    }

    #[track_caller]
    fn does_not_start(&self, reason: &str) {
        let Err(log) = Daemon::try_spawn(self.command()) else { panic!("{} starts", self.store.display()) };
        assert!(log.contains(reason), "{}: {log}", self.store.display());
    }

    fn pays_after_an_acceptance(&self) {
        let mut accept = self.command();
        accept.arg("--accept-loss");
        exits(outcome(accept), 0, &["lacks"]);

        let node = Daemon::spawn(self.command());
        eventually("it takes a payment", || (pay(&node) == 200).then_some(()));
    }
}

/// The status of a transfer that the recorded store covers.
fn pay(node: &Daemon) -> u16 {
    let transfer = json!({"key": "after-the-upgrade", "legs": [
        {"account": "wallet:ann", "currency": "EUR", "minor": -1},
        {"account": "wallet:bob", "currency": "EUR", "minor": 1},
    ]});
    node.post_json("/netting/transfers", &transfer).status
}

fn stores_with_evidence(database: &str) -> Vec<PathBuf> {
    let mut stores = stores_with("later-evidence");
    stores.retain(|store| store.join(database).exists());
    assert!(!stores.is_empty(), "no store has both evidence and {database}");
    stores
}

#[test]
fn an_outdated_sqlite_file_is_refused_until_its_loss_is_accepted() {
    for store in stores_with_evidence("store.db") {
        let node = Upgraded::new("outdated", &store, SQLITE_URL);
        fs::copy(store.join("store.db"), node.folder.join("store.db")).unwrap();

        node.does_not_start("lacks");
        node.pays_after_an_acceptance();
    }
}

#[tier::needs(postgres)]
#[test]
fn an_outdated_postgresql_dump_is_refused_until_its_loss_is_accepted() {
    for store in stores_with_evidence("store.sql") {
        let node = Upgraded::new("outdated", &store, &block_on(postgres_copy("outdated", &store)));

        // Without its evidence, the node would only know that the database is a copy.
        let refusing = Daemon::spawn(node.command());
        let fault = r#"firedrill_store_fault{cause="loss_not_accepted"}"#;
        eventually("it knows of the loss", || (refusing.metric(fault) == 1).then_some(()));
        assert_eq!(pay(&refusing), 503);
        refusing.stop();

        node.pays_after_an_acceptance();
    }
}

#[test]
fn each_file_alone_keeps_a_node_from_replacing_its_missing_ledger() {
    for store in stores_with_evidence("store.db") {
        let files = ["store.db.position", "store.db.had-money", "state/a.position"];
        let files = files.into_iter().filter(|file| store.join("later-evidence").join(file).exists());
        let files: Vec<_> = files.collect();
        assert!(!files.is_empty(), "{} has no known evidence", store.display());

        for kept in &files {
            let node = Upgraded::new("missing", &store, SQLITE_URL);
            for other in files.iter().filter(|other| *other != kept) {
                fs::remove_file(node.folder.join(other)).unwrap();
            }

            node.does_not_start(name(Path::new(kept)));
        }
    }
}
