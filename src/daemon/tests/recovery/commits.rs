//! Health while commits fail or hang, and recovery without a restart. [`eventually`] allows each 15 s.

use super::server::Server;
use super::{Node, block_on, deposit, in_transaction, serves, sql};
use crate::support::{Daemon, eventually, postgres};

fn started(node: &Node) -> Daemon {
    let daemon = node.start();
    serves(&daemon);
    burst(&daemon, "before");
    daemon
}

/// Makes enough payments at once to use every connection.
fn burst(node: &Daemon, name: &str) {
    std::thread::scope(|scope| {
        for caller in 0..12 {
            scope.spawn(move || assert_eq!(deposit(node, &format!("{name}-{caller}"), "wallet:ann"), 200));
        }
    });
}

fn health_becomes(node: &Daemon, status: u16) {
    eventually(&format!("health is {status}"), || {
        (node.get("/health/commit").status == status).then_some(())
    });
    assert_eq!(node.get("/health/netting").status, status);
    assert_eq!(node.metric("firedrill_netting_can_commit"), u64::from(status == 200));
}

/// Health comes first: a load balancer sends no payments before it.
fn recovers(node: &Daemon) {
    health_becomes(node, 200);
    burst(node, "after");
}

#[test]
#[ignore = "runs in .ci/run"]
fn health_follows_a_read_only_database() {
    let Some(url) = block_on(postgres("commits_read_only")) else { return };
    let server = std::env::var("FIREDRILL_TEST_POSTGRES").unwrap();
    let daemon = started(&Node::issuing("commits-read-only", Some(&url)));

    sql(&server, "ALTER DATABASE commits_read_only SET default_transaction_read_only = on");
    sql(
        &server,
        "SELECT pg_terminate_backend(pid)::TEXT FROM pg_stat_activity WHERE datname = 'commits_read_only'",
    );
    eventually("the heartbeat fails", || {
        daemon.get("/health/commit").body.contains("read-only").then_some(())
    });
    health_becomes(&daemon, 503);
    assert_eq!(daemon.get("/netting/balances").status, 200);

    sql(&server, "ALTER DATABASE commits_read_only RESET default_transaction_read_only");
    recovers(&daemon);
    assert_eq!(
        sql(&url, "SELECT sum(writes)::TEXT FROM ledger_writes"),
        ["24"],
        "heartbeats are not counted"
    );
}

#[test]
#[ignore = "runs in .ci/run"]
fn health_follows_commits_that_wait_for_an_absent_standby() {
    let Some(server) = Server::start("commits_standby") else { return };
    let daemon = started(&Node::netting("commits-standby", Some(&server.url())));
    let wait_for = |standby: &str| {
        sql(&server.url(), &format!("ALTER SYSTEM SET synchronous_standby_names = '{standby}'"));
        sql(&server.url(), "SELECT pg_reload_conf()::TEXT");
    };

    wait_for("gone");
    health_becomes(&daemon, 503);
    wait_for("");
    recovers(&daemon);
}

#[test]
#[ignore = "runs in .ci/run"]
fn health_follows_a_locked_table() {
    let Some(url) = block_on(postgres("commits_table")) else { return };
    let daemon = started(&Node::netting("commits-table", Some(&url)));

    in_transaction(&url, "BEGIN; CREATE INDEX ON postings (legs)", || health_becomes(&daemon, 503));
    recovers(&daemon);
}

#[test]
#[ignore = "runs in .ci/run"]
fn health_follows_a_locked_sqlite_file() {
    let node = Node::netting("commits-file", None);
    let daemon = started(&node);

    in_transaction(&node.url, "BEGIN IMMEDIATE", || health_becomes(&daemon, 503));
    recovers(&daemon);
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "runs in .ci/run"]
fn health_follows_a_full_disk() {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};

    // A limit on the size of files stands in for the disk. Exceeding it also sends a signal.
    let node = Node::netting("commits-full", None);
    let mut command = std::process::Command::new("sh");
    command.args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_firedrilld")]);
    command.envs(node.env.clone()).env("FIREDRILL_STORE__URL", &node.url).current_dir(&node.dir);
    let daemon = Daemon::spawn(command);
    burst(&daemon, "before");

    let pid = Pid::from_raw(daemon.pid().cast_signed());
    let limit = |current| prlimit(pid, Resource::Fsize, Rlimit { current, maximum: None }).unwrap();
    limit(Some(4_096));
    health_becomes(&daemon, 503);
    assert_eq!(deposit(&daemon, "full", "wallet:ann"), 503);
    limit(None);
    recovers(&daemon);
}

#[test]
#[ignore = "runs in .ci/run"]
fn health_follows_payments_that_fail_while_small_writes_succeed() {
    let node = Node::netting("commits-payments", None);
    let daemon = started(&node);

    sql(
        &node.url,
        "CREATE TRIGGER quota BEFORE INSERT ON postings BEGIN SELECT RAISE(ABORT, 'over quota'); END",
    );
    assert_eq!(deposit(&daemon, "refused", "wallet:ann"), 503);
    health_becomes(&daemon, 503);
    sql(&node.url, "DROP TRIGGER quota");
    recovers(&daemon);
}

#[test]
#[ignore = "runs in .ci/run"]
fn payments_share_the_connections_that_the_server_or_the_setting_allows() {
    const NAME: &str = "commits_few";
    let Some(url) = block_on(postgres(NAME)) else { return };
    sql(&url, &format!("DO $$ BEGIN CREATE ROLE {NAME} LOGIN; EXCEPTION WHEN duplicate_object THEN END $$"));
    sql(&url, &format!("ALTER DATABASE {NAME} OWNER TO {NAME}"));
    let node =
        Node::netting("commits-few", Some(&format!("postgres://{NAME}@{}", url.rsplit_once('@').unwrap().1)));
    let connections =
        || sql(&url, &format!("SELECT pid::TEXT FROM pg_stat_activity WHERE usename = '{NAME}'")).len();

    let daemon = started(&node.clone().with("STORE__MAX_CONNECTIONS", "3"));
    assert!(connections() <= 2);
    daemon.stop();

    sql(&url, &format!("ALTER DATABASE {NAME} CONNECTION LIMIT 1"));
    let daemon = started(&node);
    recovers(&daemon);

    sql(&url, &format!("ALTER DATABASE {NAME} CONNECTION LIMIT -1"));
    eventually("the pool grows", || {
        burst(&daemon, "unlimited");
        (connections() > 5).then_some(())
    });
    crate::failover::patiently("unused connections are closed", || (connections() <= 5).then_some(()));
}
