//! Random accidents with the files of an SQLite store, combined with kills and stops. SQLite itself judges what is intact.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use firedrill_core::rng::{Rng, Seed};

use super::{Node, balance, deposit, exits, says, sql};
use crate::support::{Daemon, scratch};

type Postings = BTreeSet<String>;

/// A database file, and its own log.
#[derive(Clone, PartialEq)]
struct Files {
    database: Option<Vec<u8>>,
    log: Option<Vec<u8>>,
}

impl Files {
    fn read(dir: &Path, name: &str) -> Self {
        Self { database: fs::read(dir.join(name)).ok(), log: fs::read(dir.join(format!("{name}-wal"))).ok() }
    }

    /// Leaves another log alone if there is none to put.
    fn put(&self, dir: &Path, in_place: bool) {
        for (name, content, in_place) in
            [("node.db", &self.database, in_place), ("node.db-wal", &self.log, false)]
        {
            let Some(content) = content else { continue };
            let path = dir.join(if in_place { name } else { "incoming" });
            fs::write(&path, content).unwrap();
            fs::rename(path, dir.join(name)).unwrap();
        }
    }
}

/// Panics unless the ledger in this folder is intact.
fn postings(dir: &Path) -> Postings {
    let url = format!("sqlite:{}/node.db", dir.display());
    assert_eq!(sql(&url, "PRAGMA integrity_check"), ["ok"]);
    sql(&url, "SELECT id FROM postings").into_iter().collect()
}

fn remove(dir: &Path, names: &[&str]) {
    for name in names {
        let _absent = fs::remove_file(dir.join(name));
    }
}

struct Operator {
    node: Node,
    rng: Rng,
    /// A folder in which to read copies.
    desk: PathBuf,
    copies: Vec<Files>,
    /// The postings of the files that were last put in place.
    expected: Postings,
    /// How many postings the node had when it last ran.
    served: usize,
    may_have_foreign_log: bool,
}

impl Operator {
    fn pick(&mut self, count: usize) -> usize {
        usize::try_from(self.rng.between(0, count as u64 - 1)).unwrap()
    }

    fn end(&mut self, daemon: Daemon) {
        if self.pick(3) == 0 {
            daemon.stop();
        }
    }

    /// Starts the node, by the advice of its error if necessary, and checks the ledger.
    fn start(&mut self) -> Daemon {
        let dir = &self.node.dir;
        let mut is_loss_accepted = false;
        let daemon = loop {
            let before = Files::read(dir, "node.db");
            let why = match Daemon::try_spawn(self.node.command()) {
                Ok(daemon) => break daemon,
                Err(why) => why,
            };

            if why.contains("of the transactions") {
                assert!(!is_loss_accepted, "{why}");
                exits(self.node.run(&["--accept-loss"]), 0, &["no node refuses it"]);
                is_loss_accepted = true;
            } else {
                assert!(std::mem::take(&mut self.may_have_foreign_log), "{why}");
                says(&why, &["was not written for this", "move the -wal and -shm files away"]);
                assert!(Files::read(dir, "node.db") == before, "a refusal changes nothing");
                remove(dir, &["node.db-wal", "node.db-shm"]);
            }
        };

        let found = postings(dir);
        assert!(found.is_superset(&self.expected), "lost {:?}", self.expected.difference(&found));
        assert_eq!(balance(&daemon, "wallet:ann"), found.len());

        // A file from before an acceptance counts as a loss of at least one transaction.
        let lost = self.served.saturating_sub(found.len()) as u64;
        assert!(lost == 0 || is_loss_accepted, "{lost} lost transactions were not refused");
        assert_eq!(
            daemon.metric("firedrill_store_lost_transactions_total"),
            lost.max(is_loss_accepted.into())
        );
        self.served = found.len();
        daemon
    }

    fn work(&mut self, daemon: &Daemon) {
        for _ in 0..self.pick(5) {
            assert_eq!(deposit(daemon, &self.rng.u64().to_string(), "wallet:ann"), 200, "{}", daemon.log());
            self.served += 1;

            match self.pick(8) {
                0 => drop(sql(&self.node.url, "VACUUM")),
                1 => {
                    remove(&self.desk, &["backup"]);
                    sql(&self.node.url, &format!("VACUUM INTO '{}/backup'", self.desk.display()));
                    self.copies.push(Files::read(&self.desk, "backup"));
                }
                2 | 3 => super::in_transaction(&self.node.url, "PRAGMA wal_checkpoint", || {}),
                _ => {}
            }
        }
    }

    /// Starts the node while its ledger is away. Without any evidence, it creates a placeholder.
    fn start_without_ledger(&mut self) {
        const FILES: [&str; 3] = ["node.db", "node.db-wal", "node.db.position"];
        let dir = self.node.dir.clone();
        let position = fs::read(dir.join(FILES[2])).unwrap();

        let away = self.pick(FILES.len() + 1) + 1;
        remove(&dir, &FILES[..away.min(FILES.len())]);
        if away > FILES.len() {
            let placeholder = Daemon::spawn(self.command_without_state());
            assert_eq!(deposit(&placeholder, "stray", "wallet:bob"), 200);
            self.end(placeholder);
        } else {
            self.node.refusal();
            assert!(!dir.join("node.db").exists());
        }

        fs::write(dir.join(FILES[2]), position).unwrap();
    }

    fn command_without_state(&self) -> Command {
        let mut command = self.node.command();
        command.env("XDG_STATE_HOME", scratch("files-other-state"));
        command
    }

    /// Puts the latest copy or an older one in place, with or without its log.
    fn put_back(&mut self) {
        let count = self.copies.len();
        let which = if self.pick(2) == 0 { count - 1 } else { self.pick(count) };
        let mut files = self.copies[which].clone();
        if self.pick(2) == 0 {
            files.log = None;
        }

        files.put(&self.desk, false);
        self.expected = postings(&self.desk);
        self.may_have_foreign_log = files.log.is_none();

        let in_place = self.pick(2) == 0;
        files.put(&self.node.dir, in_place);
    }

    fn round(&mut self) {
        let daemon = self.start();
        self.work(&daemon);
        self.expected = postings(&self.node.dir);
        self.may_have_foreign_log = false;

        let accident = self.pick(5);
        if accident == 0 {
            // The modification time of a file has a resolution of some milliseconds.
            std::thread::sleep(std::time::Duration::from_millis(20));
            self.put_back();
            if self.pick(2) == 0 {
                assert_eq!(deposit(&daemon, "meanwhile", "wallet:ann"), 503);
            }
            return self.end(daemon);
        }

        self.end(daemon);
        self.copies.push(Files::read(&self.node.dir, "node.db"));
        if accident > 2 {
            self.start_without_ledger();
        }
        if accident > 1 {
            self.put_back();
        }
    }
}

/// `FIREDRILL_TEST_ACCIDENTS=FROM..TO` names other seeds.
#[tier::ci]
#[test]
fn no_accident_with_its_files_makes_a_node_damage_an_intact_ledger() {
    let seeds = std::env::var("FIREDRILL_TEST_ACCIDENTS").unwrap_or_else(|_| "0..8".to_owned());
    let (from, to) = seeds.split_once("..").unwrap();

    for seed in from.parse::<u64>().unwrap()..to.parse().unwrap() {
        let play = move || {
            let node =
                if seed % 2 == 0 { Node::netting("files", None) } else { Node::issuing("files", None) };
            let daemon = node.start();
            assert_eq!(deposit(&daemon, "first", "wallet:ann"), 200);
            daemon.stop();

            let mut operator = Operator {
                rng: Seed::from_u64(seed).rng(),
                desk: scratch("files-desk"),
                copies: vec![Files::read(&node.dir, "node.db")],
                expected: postings(&node.dir),
                served: 1,
                may_have_foreign_log: false,
                node,
            };
            for _ in 0..10 {
                operator.round();
            }
            operator.start().stop();
            assert_eq!(operator.node.run(&["--repair"]).0, 0, "every row follows from the others");
        };
        assert!(std::thread::spawn(play).join().is_ok(), "seed {seed}");
    }
}

/// The store of a release, and what a kill leaves of it after a transaction.
fn of_release(release: &str, statement: &str) -> [Files; 2] {
    let dir = scratch("files-released");
    let stored = Files::read(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release),
        "sqlite/store.db",
    );
    stored.put(&dir, false);

    let mut killed = None;
    let statements = format!("PRAGMA journal_mode = WAL; {statement}");
    super::in_transaction(&format!("sqlite:{}/node.db", dir.display()), &statements, || {
        killed = Some(Files::read(&dir, "node.db"))
    });
    let killed = killed.unwrap();
    assert!(killed.log.is_some());
    [Files { log: None, ..killed.clone() }, killed]
}

#[test]
fn the_log_of_an_earlier_release_is_applied_only_to_its_own_ledger() {
    let [ledger, killed] =
        of_release("0.1.3", "CREATE TABLE latest (note TEXT); INSERT INTO latest VALUES ('kept')");
    // Like the log of a placeholder, this one has every page of its database.
    let [_, other] = of_release("0.1.2", "VACUUM");
    let node = Node::netting("files-earlier", None);

    let mixed = Files { log: other.log, ..ledger };
    mixed.put(&node.dir, false);
    says(&node.refusal(), &["was not written for this"]);
    assert!(Files::read(&node.dir, "node.db") == mixed);

    killed.put(&node.dir, false);
    node.start().stop();
    assert_eq!(sql(&node.url, "SELECT note FROM latest"), ["kept"]);
}

#[tier::needs(postgres)]
#[test]
fn the_rollback_journal_of_a_new_database_does_not_empty_a_ledger() {
    let node = Node::netting("files-journal", None);
    node.start().stop();
    let before = Files::read(&node.dir, "node.db");

    // Without syncs, SQLite makes the journal valid at once instead of during the commit.
    let new = format!("sqlite:{}/new.db?mode=rwc", node.dir.display());
    super::in_transaction(&new, "PRAGMA synchronous = OFF; BEGIN; CREATE TABLE first (one)", || {
        fs::copy(node.dir.join("new.db-journal"), node.dir.join("node.db-journal")).unwrap();
    });

    says(&node.refusal(), &["move that journal away"]);
    assert!(Files::read(&node.dir, "node.db") == before);
}

#[tier::needs(postgres)]
#[test]
fn a_running_node_leaves_an_older_copy_of_its_file_and_log_intact() {
    let node = Node::netting("files-live-pair", None);
    let daemon = node.start();
    assert_eq!(deposit(&daemon, "kept", "wallet:ann"), 200);

    let copy = |from: &str, to: &str| {
        for suffix in ["", "-wal"] {
            fs::copy(node.dir.join(format!("{from}{suffix}")), node.dir.join(format!("{to}{suffix}")))
                .unwrap();
        }
    };

    copy("node.db", "old");
    assert_eq!(deposit(&daemon, "lost", "wallet:ann"), 200);
    copy("old", "node.db");
    assert_eq!(deposit(&daemon, "refused", "wallet:ann"), 503);
    daemon.stop();

    exits(node.run(&["--accept-loss"]), 0, &["lacks 1 of"]);
    assert_eq!(node.start().metric("firedrill_store_lost_transactions_total"), 1);
    assert_eq!(postings(&node.dir), ["tx_kept".to_owned()].into());
}

#[test]
fn no_payment_is_acknowledged_while_the_index_of_the_log_is_gone() {
    let node = Node::netting("files-index", None);
    let daemon = node.start();
    assert_eq!(deposit(&daemon, "kept", "wallet:ann"), 200);

    remove(&node.dir, &["node.db-shm"]);
    assert_eq!(deposit(&daemon, "refused", "wallet:ann"), 503);
    daemon.stop();
    assert_eq!(balance(&node.start(), "wallet:ann"), 1);
}

#[test]
fn a_partial_checkpoint_after_a_vacuum_is_not_taken_for_another_file() {
    let node = Node::netting("files-vacuum", None);
    let daemon = node.start();
    assert_eq!(deposit(&daemon, "before", "wallet:ann"), 200);
    sql(&node.url, "VACUUM");

    // The checkpoint skips every page that has changed since this reader began.
    super::in_transaction(&node.url, "BEGIN; SELECT * FROM sealed", || {
        assert_eq!(deposit(&daemon, "during", "wallet:ann"), 200);
        super::in_transaction(&node.url, "PRAGMA wal_checkpoint", || {});
    });
    assert_eq!(deposit(&daemon, "after", "wallet:ann"), 200, "{}", daemon.log());

    drop(daemon);
    assert_eq!(balance(&node.start(), "wallet:ann"), 3);
}

#[test]
fn a_torn_checkpoint_is_not_taken_for_another_file() {
    const SECTOR: usize = 512;

    let node = Node::netting("files-torn", None);
    let daemon = node.start();
    assert_eq!(deposit(&daemon, "before", "wallet:ann"), 200);
    daemon.stop();

    // The next run counts from 0, so its row is shorter, and begins at another place in the page.
    sql(&node.url, "UPDATE file_stamp SET commits = 1000000000");
    let page_size: usize =
        sql(&node.url, "SELECT CAST(page_size AS TEXT) FROM pragma_page_size")[0].parse().unwrap();
    let daemon = node.start();
    assert_eq!(deposit(&daemon, "after", "wallet:ann"), 200);
    drop(daemon);

    let crashed = Files::read(&node.dir, "node.db");
    super::in_transaction(&node.url, "PRAGMA wal_checkpoint", || {});
    let checkpointed = Files::read(&node.dir, "node.db").database.unwrap();

    // Of every page, either only the first sector has reached the disk, or all others have.
    for has_first_sector in [true, false] {
        let mut torn = crashed.database.clone().unwrap();
        let sectors = torn.chunks_mut(SECTOR).zip(checkpointed.chunks(SECTOR));
        for (index, (old, new)) in sectors.enumerate() {
            if (index * SECTOR).is_multiple_of(page_size) == has_first_sector {
                old.copy_from_slice(new);
            }
        }

        remove(&node.dir, &["node.db-shm"]);
        Files { database: Some(torn), log: crashed.log.clone() }.put(&node.dir, true);
        assert_eq!(balance(&node.start(), "wallet:ann"), 2);
    }
}
