//! A PostgreSQL url: its secrets stay secret, and `--check` names what has no effect.

use std::os::unix::fs::PermissionsExt as _;

use firedrill_core::id::NodeId;
use firedrill_daemon::store::{Ledger, Postgres};

use super::{ISSUANCE, NETTING, ended, node, user_and_host, uses_both_stores};
use crate::support::{Daemon, SECRET, free_addr, postgres, scratch};

fn check(url: &str) -> (i32, String) {
    let mut command = node("check", &[NETTING], url);
    command.arg("--check");
    ended(command)
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_node_starts_with_parameters_that_it_ignores_and_logs_no_secret_at_any_level() {
    let url = postgres("operate_secrets").await;
    let pgpass = scratch("operate-pgpass").join("pgpass");
    std::fs::write(&pgpass, "hunter2\\").unwrap();
    std::fs::set_permissions(&pgpass, std::fs::Permissions::from_mode(0o600)).unwrap();
    for query in [
        "sslpassword=hunter2&connect_timeout=3&oauth_client_secret=hunter2",
        "pass%77ord=hunter2&hunter2&options=-c%20app.key%3Dhunter2&sslpassword=hunter2#hunter2",
    ] {
        let mut command = node("secrets", &[ISSUANCE, NETTING], &format!("{url}?{query}"));
        command.envs([("RUST_LOG", "trace"), ("FIREDRILL_STORE__SECRET", SECRET)]).env("PGPASSFILE", &pgpass);
        let mut node = Daemon::spawn(command);
        uses_both_stores(&node, &query.len().to_string());
        let shown = [node.get("/health").body, node.get("/metrics").body].concat();
        node.signal("TERM");
        assert!(node.wait().success());
        let shown = shown + &node.log();
        assert!(shown.contains("the parameter sslpassword is ignored"), "{query}");
        let leak = shown.lines().find(|line| line.contains("hunter2") || line.contains(SECRET));
        assert_eq!(leak, None, "{query}");
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn debug_shows_no_password() {
    let url = postgres("operate_debug").await;
    let url = format!("{url}?password=hunter2");
    let config = "[cluster]\nnode_id = 'a'\n[issuance]\nenabled = true\nissuer = 'a'";
    let config = firedrill_core::config::Config::parse(config, &Default::default()).unwrap();
    let rows =
        Postgres::open(&url, &NodeId::new("a").unwrap(), config.issuance.unwrap().calendar()).await.unwrap();
    let shown = format!("{rows:?} {:?}", Ledger::in_postgres(&url).await.unwrap());
    assert!(!shown.contains("hunter2"), "{shown}");
}

#[test]
fn a_password_that_was_read_as_port_or_database_is_in_no_error() {
    let nobody = free_addr();
    let said = refusal_without_password(&format!("postgres://{nobody}/hunter2@db/ledger"));
    assert!(!said.contains(&nobody.to_string()), "{said}");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_password_that_a_server_took_for_a_name_is_in_no_error() {
    let url = postgres("operate_ambiguous").await;
    let (user, host) = user_and_host(&url);
    refusal_without_password(&format!("{url}&password=hunter2"));
    refusal_without_password(&format!("postgres://{user}%3Ahunter2@{host}/postgres"));
}

fn refusal_without_password(url: &str) -> String {
    let name = format!("ambiguous-{}", url.len());
    let (code, said) = ended(node(&name, &[ISSUANCE], url));
    assert!(code == 1 && said.contains("write / as %2F") && !said.contains("hunter2"), "{url}: {said}");
    said
}

#[test]
fn check_names_what_has_no_effect_and_refuses_what_cannot_start() {
    for (rest, expected, words) in [
        (
            "db/ledger?sslpassword=hunter2",
            0,
            "sslpassword is ignored: the file of sslkey has to be unencrypted",
        ),
        ("db/ledger?target_session_attrs=read-write", 0, "target_session_attrs is ignored"),
        ("db/ledger?sslmdoe=require", 0, "sslmdoe is ignored"),
        ("db/ledger?password=a&hunter2", 0, "parameter number 2 is ignored"),
        ("db/ledger?sslmode=require&sslrootcert=ca.pem", 0, "the server is not verified"),
        ("db/ledger?sslmode=verify-full&sslrootcert=hunter2", 0, "the file of sslrootcert cannot be used"),
        ("/ledger?host=a&host=b", 0, "only the last one is used"),
        ("ann:hunter2@a,b/ledger", 2, "list of hosts"),
        ("ann:hunter2@a:5432,b:5432/ledger", 2, "list of hosts"),
        ("a:5432,b/ledger", 2, "list of hosts"),
        ("[::1]:5432,[::1]:5433/ledger", 2, "list of hosts"),
        ("/ledger?host=a,b&port=1,2", 2, "list of hosts"),
        ("/ledger?host=a%2Cb", 2, "list of hosts"),
        ("db/ledger?sslmode=hunter2", 2, "unknown value for sslmode"),
        ("db/ledger?port=hunter2", 2, "wrong value for port"),
    ] {
        let (code, said) = check(&format!("postgres://{rest}"));
        assert!(
            code == expected && said.contains(words) && !said.contains("hunter2"),
            "{rest}: [{code}] {said}"
        );
    }
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    let (code, said) =
        check(&format!("postgres://ann:a,b@db/ledger?sslmode=verify-full&sslrootcert={file}&options[x]=1"));
    assert!(code == 0 && !said.contains("note"), "{said}");
    // A node with counters alone never reads the url.
    let mut command = node("check", &[], "postgres://a,b/ledger");
    command.arg("--check");
    assert_eq!(ended(command).0, 0);
}
