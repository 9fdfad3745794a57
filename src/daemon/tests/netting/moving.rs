//! `firedrilld --move-from`.

use std::process::Command;

use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection, SqliteConnection};

use super::{assert_exact, balances, command, free, fund, pay};
use crate::support::{Daemon, eventually, postgres, run, scratch};

const SETTINGS: [(&str, &str); 4] = [
    ("STORE__SECRET", "a secret of the store"),
    ("ISSUANCE__ENABLED", "true"),
    ("ISSUANCE__ISSUER", "a"),
    ("ISSUANCE__BOOT_GRACE_Z", "1"),
];

struct Source {
    test: &'static str,
    url: String,
}

impl Source {
    /// A node on a new file, with a deposit.
    fn start(test: &'static str) -> (Self, Daemon) {
        let source = Self { test, url: format!("sqlite:{}/node.db", scratch(test).display()) };
        let node = Daemon::spawn(source.command(&source.url));
        fund(&node, "wallet:ann", 5_000);
        (source, node)
    }

    fn stopped(test: &'static str) -> Self {
        let (source, node) = Self::start(test);
        node.stop();
        source
    }

    fn path(&self) -> &str {
        self.url.trim_start_matches("sqlite:")
    }

    fn command(&self, url: &str) -> Command {
        self.command_as("a", url)
    }

    fn command_as(&self, node: &str, url: &str) -> Command {
        command(self.test, node, &[(node, free::<1>()[0])], url, &SETTINGS)
    }

    fn move_as(&self, node: &str, url: &str) -> Command {
        let mut command = self.command_as(node, url);
        command.args(["--move-from", self.path()]);
        command
    }

    #[track_caller]
    fn move_to(&self, url: &str, code: i32, says: &str) {
        assert_ends(self.move_as("a", url), code, says);
    }

    async fn execute(&self, sql: &'static str) {
        let mut file = SqliteConnection::connect(&self.url).await.unwrap();
        sqlx::raw_sql(sql).execute(&mut file).await.unwrap();
        file.close().await.unwrap();
    }

    /// A database on which a node has made the ledger's tables.
    async fn started_target(&self) -> String {
        let url = postgres(self.test).await;
        let mut command = self.command(&url);
        command.env("FIREDRILL_ISSUANCE__ENABLED", "false");
        Daemon::spawn(command).stop();
        url
    }
}

#[track_caller]
fn assert_ends(command: Command, code: i32, says: &str) {
    let output = run(command);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(says), "{}: {text}", output.status);
}

async fn execute(url: &str, sql: &'static str) {
    sqlx::raw_sql(sql).execute(&mut PgConnection::connect(url).await.unwrap()).await.unwrap();
}

#[tier::needs(postgres)]
#[tokio::test]
async fn balances_keys_rows_and_cursors_go_on_in_postgresql() {
    let url = postgres("move_whole").await;
    let (source, node) = Source::start("move_whole");
    // More than a page, with keys that the two databases sort differently.
    let batch = |prefix: &str| {
        (0..600).map(|n| pay(&format!("{prefix}{n}"), "wallet:ann", "wallet:bob", 1)).collect()
    };
    node.post_json("/netting/scopes/s/batch", &Value::Array(batch("Z")));
    node.post("/netting/scopes/s/settle");
    let unsettled = node.post_json("/netting/scopes/s/batch", &Value::Array(batch("ä"))).json();
    node.post_json("/netting/scopes/s/movements", &pay("poor", "wallet:cy", "wallet:bob", 1));

    let first = eventually("a row", || node.get("/audit").json()["digest_to"].as_u64());
    let audit = format!("/audit?window={first}");
    let paths =
        [&audit, "/netting/balances", "/netting/settled?cursor=0", "/netting/scopes/s/movements/poor"];
    let before = paths.map(|path| node.get(path).json());

    source.move_to(&url, 1, "another process");
    drop(node);
    source.move_to(&url, 0, "movements: 1201, verified");

    let node = Daemon::spawn(source.command(&url));
    assert_eq!(paths.map(|path| node.get(path).json()), before);

    // The repeat opens a new session, which has the old one settled meanwhile. So only the outcomes may differ.
    let mut repeated = node.post_json("/netting/scopes/s/batch", &Value::Array(batch("ä"))).json();
    for result in
        repeated["results"].as_array_mut().unwrap().iter_mut().filter(|result| result["outcome"] == "posted")
    {
        result["outcome"] = Value::Null;
    }
    assert_eq!(repeated, unsettled);

    let session = unsettled["results"][0]["session"].as_str().unwrap();
    node.post(&format!("/netting/sessions/{}/recover", session.replace('/', "%2F")));
    let followed =
        node.get(&format!("/netting/settled?cursor={}", before[2]["cursor"].as_str().unwrap())).json();
    assert_eq!((&followed["sessions"][0]["session"], &followed["skipped"]), (&json!(session), &json!(0)));
    node.stop();

    source.move_to(&url, 0, "had been moved already");
    assert_eq!(assert_exact(&Daemon::spawn(source.command(&url)))["wallet:bob"], (1_200, 0));
    assert_ends(source.command(&source.url), 1, "was moved to the PostgreSQL database move_whole");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_target_with_data_is_refused_and_both_stores_stay_usable() {
    let url = postgres("move_taken").await;
    let source = Source::stopped("move_taken");
    let other = Daemon::spawn(source.command(&url));
    source.move_to(&url, 1, "in use by a node");

    fund(&other, "wallet:ann", 7);
    other.stop();
    source.move_to(&url, 1, "already has a ledger");

    assert_eq!(balances(&Daemon::spawn(source.command(&url)))["wallet:ann"], (7, 0));
    assert_eq!(balances(&Daemon::spawn(source.command(&source.url)))["wallet:ann"], (5_000, 0));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_move_whose_commit_is_in_doubt_can_only_be_finished() {
    let elsewhere = postgres("move_elsewhere").await;
    let source = Source::stopped("move_interrupted");
    let url = source.started_target().await;
    let fails_at_commit = "CREATE FUNCTION fail() RETURNS TRIGGER LANGUAGE plpgsql AS 'BEGIN RAISE ''no commit''; END'; \
        CREATE CONSTRAINT TRIGGER fails AFTER INSERT ON postings INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()";
    execute(&url, fails_at_commit).await;

    source.move_to(&url, 1, "no commit");
    assert_ends(source.command(&source.url), 1, "was interrupted");
    source.move_to(&elsewhere, 1, "was interrupted");

    execute(&url, "DROP TRIGGER fails ON postings").await;
    source.move_to(&url, 0, "balances: 2, verified");

    // As if the answer to the commit had been lost.
    source.execute("UPDATE moved_to SET is_finished = 0").await;
    source.move_to(&url, 0, "had been moved already");

    execute(&url, "DROP SCHEMA public CASCADE; CREATE SCHEMA public").await;
    source.move_to(&url, 1, "needs a backup of the database");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_copy_that_is_wrong_is_not_committed() {
    let source = Source::stopped("move_wrong");
    source.move_to(&source.url, 1, "set it to the PostgreSQL");
    let url = source.started_target().await;

    let alters = "CREATE FUNCTION bump() RETURNS TRIGGER LANGUAGE plpgsql AS 'BEGIN NEW.last := 9; RETURN NEW; END'; \
        CREATE TRIGGER alters BEFORE INSERT ON settled FOR EACH ROW EXECUTE FUNCTION bump()";
    execute(&url, alters).await;
    source.move_to(&url, 1, "the copy of the table settled differs");
    execute(&url, "DROP TRIGGER alters ON settled").await;

    source.execute("UPDATE accounts SET minor = minor + 1 WHERE account = 'wallet:ann'").await;
    source.move_to(&url, 1, "wallet:ann");
    source.execute("UPDATE accounts SET minor = minor - 1 WHERE account = 'wallet:ann'").await;
    source.move_to(&url, 0, "balances: 2, verified");
}

#[test]
fn a_file_without_its_log_is_not_moved() {
    let (source, node) = Source::start("move_without_log");
    node.stop();
    let node = Daemon::spawn(source.command(&source.url));
    node.post_json("/netting/scopes/s/movements", &pay("k", "wallet:ann", "wallet:bob", 1));
    node.post("/netting/scopes/s/settle");
    drop(node);

    let unreached = format!("postgres://nobody@{}/none", free::<1>()[0]);
    std::fs::remove_file(format!("{}-wal", source.path())).unwrap();
    source.move_to(&unreached, 1, "with its -wal if it has one");

    // A file that was copied from another machine comes without its position.
    std::fs::remove_file(format!("{}.position", source.path())).unwrap();
    source.move_to(&unreached, 1, "together with its -wal");

    std::fs::write(source.path(), "[cluster]").unwrap();
    source.move_to(&unreached, 1, "is not an SQLite file");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_node_on_a_backup_from_before_the_move_refuses_it_once_it_hears_a_peer() {
    let url = postgres("move_backup").await;
    let source = Source::stopped("move_backup");
    std::fs::copy(source.path(), format!("{}.backup", source.path())).unwrap();
    source.move_to(&url, 0, "verified");

    let peer = super::start(source.test, "b", &[("b", free::<1>()[0])], &url, &SETTINGS);
    let mut command = source.command(&format!("{}.backup", source.url));
    command.env("FIREDRILL_CLUSTER__SEED_PEERS", peer.cluster.to_string());
    let stale = Daemon::spawn(command);
    stale.logs("ledger_moved");

    let withdrawal = pay("out", "wallet:ann", "external:bank", 5_000);
    assert_eq!(peer.post_json("/netting/transfers", &withdrawal).status, 200);
    peer.stop();
    assert_eq!(stale.post_json("/netting/transfers", &withdrawal).status, 503);
}

/// Releases up to 0.1.3 do not record the node of a file.
const FORGET_OWNER: &str = "DELETE FROM used_by";

fn await_row(node: &Daemon) {
    eventually("a row", || node.get("/audit").json()["rows"].as_u64().filter(|rows| *rows > 0));
}

#[tier::ci]
#[tokio::test]
async fn rows_are_moved_under_another_id_only_after_the_node_has_run_under_it() {
    let url = postgres("move_wrong_id").await;
    let (source, node) = Source::start("move_wrong_id");
    await_row(&node);
    node.stop();

    for preparation in ["SELECT 1", FORGET_OWNER] {
        source.execute(preparation).await;
        let before = std::fs::read(source.path()).unwrap();

        for issuance in ["true", "false"] {
            let mut command = source.move_as("b", &url);
            command.env("FIREDRILL_ISSUANCE__ENABLED", issuance);
            assert_ends(command, 1, "belongs to node a, but cluster.node_id is b");
        }
        assert!(std::fs::read(source.path()).unwrap() == before, "the file was changed");
    }

    let mut target = PgConnection::connect(&url).await.unwrap();
    assert!(
        sqlx::query("SELECT 1 FROM pg_stat_user_tables").fetch_all(&mut target).await.unwrap().is_empty()
    );

    Daemon::spawn(source.command_as("b", &source.url)).stop();
    source.move_to(&url, 1, "belongs to node b");
    assert_ends(source.move_as("b", &url), 0, "issuance rows: ");
}

#[tier::ci]
#[tokio::test]
async fn the_file_of_a_standby_belongs_to_it_although_all_rows_are_the_issuers() {
    let url = postgres("move_standby").await;
    let (issuer, a) = Source::start("move_standby");
    let standby = Source { test: issuer.test, url: format!("{}.standby", issuer.url) };
    let mut command = standby.command_as("b", &standby.url);
    command
        .env("FIREDRILL_NETTING__ENABLED", "false")
        .env("FIREDRILL_CLUSTER__SEED_PEERS", a.cluster.to_string());
    command.env("FIREDRILL_ISSUANCE__PULL_Z", "2");

    await_row(&a);
    let b = Daemon::spawn(command);
    a.post_json("/netting/scopes/s/movements", &pay("k", "wallet:ann", "wallet:bob", 1));
    await_row(&b);
    b.stop();
    a.stop();

    standby.move_to(&url, 1, "belongs to node b");
    issuer.execute(FORGET_OWNER).await;
    assert_ends(issuer.move_as("b", &url), 1, "belongs to node a");

    standby.execute(FORGET_OWNER).await;
    assert_ends(standby.move_as("b", &url), 0, "cluster.node_id cannot be checked");
    issuer.move_to(&url, 0, "issuance rows: ");

    // After an upgrade from 0.1.0, only its seed peers tell a standby from a lone issuer.
    standby.execute("DELETE FROM had_peers; UPDATE _sqlx_migrations SET installed_on = '2020-01-01' WHERE version < 4").await;
    assert_ends(standby.move_as("b", &url), 1, "first start b on it once");

    let mut seeded = standby.move_as("b", &url);
    seeded.env("FIREDRILL_CLUSTER__SEED_PEERS", free::<1>()[0].to_string());
    assert_ends(seeded, 0, "cluster.node_id cannot be checked");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn any_node_moves_a_ledger_without_issuance_rows() {
    let url = postgres("move_ledger_only").await;
    let source = Source::stopped("move_ledger_only");
    source.execute("DELETE FROM spine; DELETE FROM promised").await;

    assert_ends(source.move_as("b", &url), 0, "balances: 2, verified");
}
