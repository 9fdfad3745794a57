//! A synchronous standby is away: nothing is confirmed that it lacks, and the node keeps to its connections.

use std::sync::atomic::{AtomicUsize, Ordering};

use firedrill_core::id::NodeId;
use firedrill_core::issuance::fence::PromiseRecord;
use firedrill_core::issuance::window::{Calendar, Epoch};
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_daemon::store::Postgres;
use firedrill_runtime::Store as _;
use serde_json::{Value, json};

use super::server::Server;
use super::{Node, balance, block_on, deposit, serves, sql};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::{Daemon, PUSH, eventually, postgres};

const SHOP: &str = "/netting/scopes/shop";

/// A primary whose commits wait for its standby.
struct Pair {
    _server: Server,
    primary: String,
    standby: String,
}

impl Pair {
    fn start(name: &str) -> Self {
        let server = Server::start(name);
        server.make_standby();
        let pair = Self { primary: server.url(), standby: server.serve_copy(), _server: server };

        configure(&pair.primary, "synchronous_standby_names", "*");
        pair.connect_standby();
        pair
    }

    fn connect_standby(&self) {
        configure(&self.standby, "primary_conninfo", &self.primary);
        patiently("the standby is synchronous", || (self.standbys() == ["sync"]).then_some(()));
    }

    fn disconnect_standby(&self) {
        configure(&self.standby, "primary_conninfo", "");
        patiently("the standby is away", || self.standbys().is_empty().then_some(()));
    }

    fn standbys(&self) -> Vec<String> {
        sql(&self.primary, "SELECT sync_state FROM pg_stat_replication")
    }

    /// Calls `pg_cancel_backend` or `pg_terminate_backend` for each commit that waits, and returns their number.
    fn interrupt_commits(&self, function: &str) -> usize {
        let statement =
            format!("SELECT {function}(pid)::TEXT FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
        sql(&self.primary, &statement).len()
    }

    /// Runs `work` while an administrator cancels every commit that waits.
    fn while_cancelling<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        std::thread::scope(|scope| {
            let worker = scope.spawn(work);
            while !worker.is_finished() {
                self.interrupt_commits("pg_cancel_backend");
                std::thread::sleep(PUSH);
            }
            worker.join().unwrap()
        })
    }
}

fn configure(url: &str, name: &str, value: &str) {
    sql(url, &format!("ALTER SYSTEM SET {name} = '{value}'"));
    sql(url, "SELECT pg_reload_conf()::TEXT");
}

fn payment(key: &str) -> Value {
    json!(pay(key, "external:bank", "wallet:ann", 1))
}

fn pays(node: &Daemon, key: &str) {
    patiently("a payment is confirmed", || (deposit(node, key, "wallet:ann") == 200).then_some(()));
}

#[tier::ci]
#[test]
fn a_cancelled_commit_has_an_unknown_outcome() {
    let pair = Pair::start("synchronous_cancelled");
    // Neither the server nor the node's log would pass the warning on.
    configure(&pair.primary, "client_min_messages", "error");
    let node = Node::netting("synchronous-cancelled", Some(&pair.primary));
    let mut command = node.with("NETTING__EPOCH_MAX_AGE_MS", "600000").command();
    command.env("RUST_LOG", "firedrill_daemon=info");
    let daemon = Daemon::spawn(command);
    serves(&daemon);
    let record = |key| daemon.post_json(&format!("{SHOP}/movements"), &payment(key));
    assert_eq!(record("first").status, 200);

    pair.disconnect_standby();
    pair.while_cancelling(|| {
        for attempt in ["new", "repeated"] {
            assert_eq!(deposit(&daemon, "transfer", "wallet:ann"), 503, "{attempt}");
            assert_eq!(record("movement").status, 503, "{attempt}");
        }

        let batch = daemon.post_json(&format!("{SHOP}/batch"), &json!([payment("batched")]));
        assert_eq!(batch.json()["results"][0]["code"], "STORE.UNAVAILABLE", "{batch:?}");
        assert_eq!(daemon.post(&format!("{SHOP}/settle")).status, 503);
        eventually("the heartbeat fails", || (daemon.get("/health/commit").status == 503).then_some(()));
    });
    daemon.logs("PostgreSQL did not confirm a commit");

    pair.connect_standby();
    serves(&daemon);
    assert_eq!(daemon.post_json("/netting/transfers", &payment("transfer")).json()["outcome"], "already");
}

#[tier::ci]
#[test]
fn issuance_rows_are_not_durable_before_the_standby_has_them() {
    const INTERRUPTIONS: usize = 3;

    let pair = Pair::start("synchronous_rows");
    for (epoch, function) in [(1, "pg_cancel_backend"), (2, "pg_terminate_backend")] {
        let write = || {
            block_on(async {
                let node = NodeId::new("a").unwrap();
                let mut rows = Postgres::open(&pair.primary, &node, Calendar::new(0, 1)).await.unwrap();
                std::thread::scope(|scope| scope.spawn(|| pair.disconnect_standby()).join().unwrap());

                let promised = Some(PromiseRecord { epoch: Epoch(epoch), lasts_us: Some(9) });
                rows.persist(Batch { promised, ..Batch::default() }).await
            })
        };

        std::thread::scope(|scope| {
            let writer = scope.spawn(write);
            patiently("the standby is away", || pair.standbys().is_empty().then_some(()));

            let mut interrupted = 0;
            patiently("the node keeps trying", || {
                interrupted += pair.interrupt_commits(function);
                (interrupted >= INTERRUPTIONS || writer.is_finished()).then_some(())
            });
            assert!(!writer.is_finished(), "{function} has ended the write");

            pair.connect_standby();
            assert_eq!(writer.join().unwrap(), Written::Durable);
        });
    }
}

#[tier::ci]
#[test]
fn an_outcome_is_shown_only_once_the_standby_has_it() {
    let pair = Pair::start("synchronous_lookups");
    // The standby then shows whatever it has confirmed.
    configure(&pair.primary, "synchronous_commit", "remote_apply");
    let node = Node::netting("synchronous-lookups", Some(&pair.primary));
    let daemon = node.with("NETTING__EPOCH_MAX_AGE_MS", "600000").start();
    serves(&daemon);
    let session =
        daemon.post_json(&format!("{SHOP}/movements"), &payment("movement")).json()["session"].clone();
    let session = session.as_str().unwrap();
    let lookups = [
        "/netting/transfers/transfer".to_owned(),
        format!("{SHOP}/movements/movement"),
        format!("/netting/sessions/{session}/movements"),
        "/netting/settled".to_owned(),
    ];
    let settled = |url| sql(url, "SELECT id FROM sessions WHERE phase = 'settled'");

    pair.disconnect_standby();

    // A settlement has several commits, and stops at the first one that is cancelled. So the primary does not wait for these.
    configure(&pair.primary, "synchronous_standby_names", "");
    assert_eq!(daemon.post(&format!("{SHOP}/settle")).status, 200);
    configure(&pair.primary, "synchronous_standby_names", "*");

    pair.while_cancelling(|| {
        patiently("commits wait again", || (deposit(&daemon, "transfer", "wallet:ann") == 503).then_some(()));
        assert_eq!(balance(&daemon, "wallet:ann"), 2);
        for path in &lookups {
            assert_eq!(daemon.get(path).status, 503, "{path}");
        }
        assert_eq!(daemon.get("/netting/transfers/unknown").status, 404);
    });
    assert!(settled(&pair.standby).is_empty());

    pair.connect_standby();
    for path in &lookups {
        patiently(path, || (daemon.get(path).status == 200).then_some(()));
        assert_eq!(settled(&pair.standby), [session]);
    }
    assert_eq!(daemon.get(&lookups[0]).json()["outcome"], "posted");
}

#[tier::needs(postgres)]
#[test]
fn remote_apply_is_kept_and_weaker_levels_are_raised() {
    const RECORD_LEVEL: &str = "CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
                                INSERT INTO seen VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$";

    for (configured, expected) in [("remote_apply", "remote_apply"), ("remote_write", "on"), ("off", "on")] {
        let url = block_on(postgres("synchronous_level"));
        sql(&url, &format!("ALTER DATABASE synchronous_level SET synchronous_commit = {configured}"));
        let daemon = Node::netting("synchronous-level", Some(&url)).start();

        sql(&url, "CREATE TABLE seen (level TEXT)");
        sql(&url, RECORD_LEVEL);
        sql(&url, "CREATE TRIGGER see AFTER INSERT ON postings FOR EACH ROW EXECUTE FUNCTION see()");
        pays(&daemon, "one");
        assert_eq!(sql(&url, "SELECT DISTINCT level FROM seen"), [expected], "{configured}");
    }
}

#[tier::ci]
#[test]
fn open_sessions_follow_the_servers_level() {
    let pair = Pair::start("synchronous_reload");
    block_on(async {
        let node = NodeId::new("a").unwrap();
        let mut rows = Postgres::open(&pair.primary, &node, Calendar::new(0, 1)).await.unwrap();
        let on_server =
            |work: &(dyn Fn() + Sync)| std::thread::scope(|scope| scope.spawn(work).join().unwrap());

        // This constraint refuses a write at any other level.
        for (configured, expected) in [("remote_apply", "remote_apply"), ("off", "on")] {
            on_server(&|| {
                configure(&pair.primary, "synchronous_commit", configured);
                eventually("the server has reloaded", || {
                    (sql(&pair.primary, "SHOW synchronous_commit") == [configured]).then_some(())
                });
                let constraint =
                    format!("CHECK (current_setting('synchronous_commit') = '{expected}') NOT VALID");
                sql(
                    &pair.primary,
                    &format!(
                        "ALTER TABLE asked DROP CONSTRAINT IF EXISTS level, ADD CONSTRAINT level {constraint}"
                    ),
                );
            });
            assert_eq!(rows.persist(Batch::default()).await, Written::Durable, "{configured}");
        }
    });
}

#[tier::ci]
#[test]
fn commits_that_wait_count_as_connections_and_payments_resume() {
    const CALLERS: usize = 8;
    // The other one is for issuance rows.
    const POOL: usize = 4;
    const SESSIONS: &str = "SELECT pid::TEXT FROM pg_stat_activity WHERE application_name = 'firedrill'";

    let pair = Pair::start("synchronous_connections");
    let node = Node::netting("synchronous-connections", Some(&pair.primary));
    let daemon = node.with("STORE__MAX_CONNECTIONS", &(POOL + 1).to_string()).start();
    pays(&daemon, "before");
    pair.disconnect_standby();

    // The node gives up on the commits of the first round, and later rounds ask for new connections.
    let next_key = AtomicUsize::new(0);
    let pay_once = || {
        let key = next_key.fetch_add(1, Ordering::Relaxed);
        let transfer = pay(&key.to_string(), &format!("external:{key}"), &format!("wallet:{key}"), 1);
        assert_eq!(daemon.post_json("/netting/transfers", &json!(transfer)).status, 503);
    };
    for _ in 0..3 {
        std::thread::scope(|scope| (0..CALLERS).for_each(|_| drop(scope.spawn(pay_once))));

        // A closed session lasts a moment, so only one that is there in both samples counts.
        let earlier = sql(&pair.primary, SESSIONS);
        std::thread::sleep(10 * PUSH);
        let lasting: Vec<_> =
            sql(&pair.primary, SESSIONS).into_iter().filter(|pid| earlier.contains(pid)).collect();
        assert!(lasting.len() <= POOL, "{lasting:?}");
    }

    patiently("the log names the standby", || {
        pay_once();
        daemon.log().contains("still waits for a synchronous standby").then_some(())
    });
    assert_eq!(balance(&daemon, "wallet:ann"), 1);

    pair.connect_standby();
    serves(&daemon);
    patiently("the pool has all its places back", || {
        std::thread::scope(|scope| {
            for caller in 0..CALLERS {
                let daemon = &daemon;
                scope.spawn(move || pays(daemon, &format!("after-{caller}")));
            }
        });
        (sql(&pair.primary, SESSIONS).len() >= POOL - 1).then_some(())
    });
}
