//! Health while commits fail or hang, and recovery without a restart. [`eventually`] allows each 15 s.

use std::io::Write as _;
use std::net::TcpStream;

use serde_json::json;

use super::server::Server;
use super::{Node, block_on, deposit, exits, in_transaction, serves, sql, url_on};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::{Backend, Daemon, OWN_TOKEN, STATE_HOME, eventually, postgres};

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

#[tier::ci]
#[test]
fn health_follows_a_read_only_database() {
    let url = block_on(postgres("commits_read_only"));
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

#[tier::ci]
#[test]
fn health_follows_commits_that_wait_for_an_absent_standby() {
    let server = Server::start("commits_standby");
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

#[tier::ci]
#[test]
fn health_follows_a_locked_table() {
    let url = block_on(postgres("commits_table"));
    let daemon = started(&Node::netting("commits-table", Some(&url)));

    in_transaction(&url, "BEGIN; CREATE INDEX ON postings (legs)", || health_becomes(&daemon, 503));
    recovers(&daemon);
}

#[tier::ci]
#[test]
fn health_follows_a_locked_sqlite_file() {
    let node = Node::netting("commits-file", None);
    let daemon = started(&node);

    in_transaction(&node.url, "BEGIN IMMEDIATE", || health_becomes(&daemon, 503));
    recovers(&daemon);
}

#[tier::ci]
#[test]
#[cfg(target_os = "linux")]
fn health_follows_a_full_disk() {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};

    // A limit on the size of files stands in for the disk. Exceeding it also sends a signal.
    let node = Node::netting("commits-full", None);
    let mut command = std::process::Command::new("sh");
    command.args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_firedrilld")]);
    command
        .envs(node.env.clone())
        .env("FIREDRILL_STORE__URL", &node.url)
        .env("XDG_STATE_HOME", node.dir.join(STATE_HOME))
        .current_dir(&node.dir);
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

/// Makes PostgreSQL run these statements before each insert into a table.
fn before_insert(url: &str, table: &str, statements: &str) {
    sql(
        url,
        &format!(
            "CREATE FUNCTION trap() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statements}; RETURN NEW; END $$"
        ),
    );
    sql(url, &format!("CREATE TRIGGER trap BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION trap()"));
}

#[tier::each_store]
#[tier::ci]
#[test]
fn health_follows_payments_that_fail_while_small_writes_succeed(backend: Backend) {
    let url = url_on(backend, "commits_payments");
    let node = Node::netting("commits-payments", url.as_deref());
    let daemon = started(&node);

    let repair = if url.is_some() {
        before_insert(&node.url, "movements", "RAISE 'over quota'");
        "DROP TRIGGER trap ON movements"
    } else {
        sql(
            &node.url,
            "CREATE TRIGGER quota BEFORE INSERT ON movements BEGIN SELECT RAISE(ABORT, 'over quota'); END",
        );
        "DROP TRIGGER quota"
    };
    let movement = json!(pay("refused", "external:bank", "wallet:ann", 1));
    assert_eq!(daemon.post_json("/netting/scopes/shop/movements", &movement).status, 503);
    health_becomes(&daemon, 503);
    daemon.logs("the ledger does not commit writes");

    sql(&node.url, repair);
    recovers(&daemon);

    // The test payment that has passed has left nothing behind.
    assert_eq!(sql(&node.url, "SELECT account FROM accounts ORDER BY 1"), ["external:bank", "wallet:ann"]);
    assert_eq!(sql(&node.url, "SELECT scope FROM sessions"), ["shop"]);
    exits(node.run(&["--verify"]), 0, &["movements: 0"]);
}

#[tier::needs(postgres)]
#[test]
fn a_payment_that_loses_its_connection_does_not_take_the_node_out_of_service() {
    let url = block_on(postgres("commits_blip"));
    let daemon = started(&Node::netting("commits-blip", Some(&url)));

    // A rollback does not undo `nextval`, so the sequence counts the test payments.
    sql(&url, "CREATE SEQUENCE tests");
    before_insert(
        &url,
        "postings",
        "IF NEW.id = 'tx_cut' THEN PERFORM pg_terminate_backend(pg_backend_pid()); ELSE PERFORM nextval('tests'); END IF",
    );
    assert_eq!(deposit(&daemon, "cut", "wallet:ann"), 503);
    assert_eq!(daemon.get("/health/commit").status, 200);

    eventually("a test payment runs", || sql(&url, "SELECT 'yes' FROM tests WHERE is_called").pop());
    health_becomes(&daemon, 200);
}

#[tier::ci]
#[test]
fn the_server_ends_the_transaction_of_a_node_that_freezes_while_it_reads() {
    let url = block_on(postgres("commits_frozen"));
    let daemon = started(&Node::netting("commits-frozen", Some(&url)));
    let waits_for = |event: &str| {
        sql(&url, &format!("SELECT pid::TEXT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = '{event}'")).pop()
    };

    // The notice is larger than the buffers of both sockets, like a long journal.
    before_insert(
        &url,
        "postings",
        "PERFORM pg_advisory_xact_lock(1); RAISE NOTICE '%', repeat('x', 50000000)",
    );
    let transfer = json!(pay("large", "external:bank", "wallet:ann", 1)).to_string();
    let mut caller = TcpStream::connect(daemon.admin).unwrap();

    sql(&url, "ALTER FUNCTION trap SET lock_timeout = 0");
    in_transaction(&url, "BEGIN; SELECT pg_advisory_xact_lock(1)", || {
        let length = transfer.len();
        write!(caller, "POST /netting/transfers HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {OWN_TOKEN}\r\nContent-Length: {length}\r\n\r\n{transfer}").unwrap();
        eventually("the transfer has locked its accounts", || waits_for("advisory"));
        daemon.signal("STOP");
    });

    eventually("the server waits for the node", || waits_for("ClientWrite"));
    patiently("the server gives up", || waits_for("ClientWrite").is_none().then_some(()));
    eventually("the accounts are unlocked", || {
        (sql(&url, "SELECT account FROM accounts FOR UPDATE SKIP LOCKED").len() == 2).then_some(())
    });
}

#[tier::ci]
#[test]
fn a_shutdown_stops_settling_at_its_configured_limit() {
    let url = block_on(postgres("commits_limit"));
    let node = Node::netting("commits-limit", Some(&url)).with("NETTING__SHUTDOWN_SETTLE_MAX_MS", "1000");
    let mut daemon = node.start();
    for scope in 0..20 {
        let movement = json!(pay("one", &format!("external:{scope}"), &format!("wallet:{scope}"), 1));
        assert_eq!(daemon.post_json(&format!("/netting/scopes/s{scope}/movements"), &movement).status, 200);
    }

    before_insert(&url, "postings", "PERFORM pg_sleep(0.5)");
    daemon.signal("TERM");
    daemon.logs("has used up netting.shutdown_settle_max_ms");
    assert!(daemon.wait().success());
    assert!(!sql(&url, "SELECT id FROM sessions WHERE phase <> 'settled'").is_empty());
}

#[tier::ci]
#[test]
fn payments_share_the_connections_that_the_server_or_the_setting_allows() {
    const NAME: &str = "commits_few";
    let url = block_on(postgres(NAME));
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
    patiently("unused connections are closed", || (connections() <= 5).then_some(()));
}
