//! What an operator reads when a node does not start: whole messages of the real binary, each with its exit code.
//!
//! A changed message shows here as a diff. Read it as the operator would: it says what is wrong, where, why, and what to do.
//! `startup.rs` has what a valid configuration does.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::Path;

use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use crate::support::{cluster_env, firedrilld, postgres, run, scratch};

/// What a node says that is given these, and how it ends. The folder it ran in is called HERE.
fn told(dir: &Path, args: &[&str], env: &[(&str, &str)]) -> String {
    let mut command = firedrilld("errors-elsewhere");
    command.current_dir(dir).args(args).envs(env.iter().copied());
    let output = run(command);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!said.contains("os error") && !said.contains("error returned from"), "a library speaks: {said}");
    let given = env.iter().filter(|(name, _)| !name.contains("CLUSTER__") || name.ends_with("BIND_ADDR"));
    let given: String = given.map(|(name, value)| format!("{name}={value} ")).collect();
    let line = [&["firedrilld"], args].concat().join(" ");
    // Lines of the log begin with the time.
    let said: Vec<_> = said.lines().filter(|line| !line.starts_with("20")).collect();
    let code = output.status.code().unwrap();
    let text = format!("$ {given}{line}\n{}\n[{code}]\n\n", said.join("\n"));
    text.replace(&*dir.canonicalize().unwrap().to_string_lossy(), "HERE")
}

/// A node that nets or issues, on a store.
fn on_store(dir: &Path, part: &[(&str, &str)], url: &str) -> String {
    let cluster = cluster_env("a", &[]);
    let mut env: Vec<_> = cluster.iter().map(|(name, value)| (*name, &**value)).collect();
    env.extend(part);
    env.push(("FIREDRILL_STORE__URL", url));
    let text = told(dir, &[], &env);
    // What switches the part on is the same everywhere.
    part.iter().fold(text, |text, (name, value)| text.replace(&format!("{name}={value} "), ""))
}

const ISSUANCE: [(&str, &str); 2] =
    [("FIREDRILL_ISSUANCE__ENABLED", "true"), ("FIREDRILL_ISSUANCE__ISSUER", "a")];
const NETTING: [(&str, &str); 2] =
    [("FIREDRILL_NETTING__ENABLED", "true"), ("FIREDRILL_NETTING__NODES", "a=127.0.0.1:3000")];

#[test]
fn a_configuration_that_cannot_be_read_is_named_with_the_reason() {
    let dir = scratch("errors-config");
    std::fs::create_dir(dir.join("folder")).unwrap();
    std::fs::write(dir.join("bytes.toml"), b"\xff\xfe").unwrap();
    std::fs::write(dir.join("syntax.toml"), "[cluster]\nenabled = yes\n").unwrap();
    let keys = "[cluster]\nenabled = true\nbind_adr = \"127.0.0.1:1\"\npush_interval_ms = \"5\"\n[sever]\n";
    std::fs::write(dir.join("keys.toml"), keys).unwrap();
    let files = ["gone.toml", "folder", "bytes.toml", "syntax.toml", "keys.toml"];
    let all: String = files.iter().map(|file| told(&dir, &["--config", file], &[])).collect();
    insta::assert_snapshot!(all);
}

#[test]
fn an_address_that_is_none_or_not_of_this_host_says_what_to_give() {
    let dir = scratch("errors-address");
    let cluster = cluster_env("a", &[]);
    let all = ["localhost:7946", "127.0.0.1", "127.0.0.1:99999", "192.0.2.1:7946"].map(|addr| {
        ["FIREDRILL_SERVER__BIND_ADDR", "FIREDRILL_CLUSTER__BIND_ADDR"].map(|key| {
            let mut env: Vec<_> = cluster.iter().map(|(name, value)| (*name, &**value)).collect();
            env.push((key, addr));
            told(&dir, &[], &env)
        })
    });
    insta::assert_snapshot!(all.concat().concat());
}

#[tokio::test]
async fn a_file_that_cannot_be_the_store_is_named_with_the_reason() {
    let dir = scratch("errors-sqlite");
    std::fs::create_dir(dir.join("folder")).unwrap();
    std::fs::write(
        dir.join("text.db"),
        "a text that is longer than the head of an SQLite file, by far, and then some",
    )
    .unwrap();
    let options = SqliteConnectOptions::new().filename(dir.join("foreign.db")).create_if_missing(true);
    let mut foreign = SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::query("CREATE TABLE songs (title TEXT)").execute(&mut foreign).await.unwrap();
    foreign.close().await.unwrap();
    let urls = ["none/rows.db", "folder", "text.db", "foreign.db"].map(|file| format!("sqlite:{file}"));
    let urls = urls.iter().map(|url| &**url).chain([
        "mysql://ann:hunter2@db/rows",
        "sqlite:",
        "postgres://ann:hunter2@db:x/rows",
    ]);
    let all: String = urls.map(|url| on_store(&dir, &ISSUANCE, url)).collect();
    insta::assert_snapshot!(all.replace("hunter2", "PASSWORD"));
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_postgresql_that_cannot_be_the_store_is_named_with_the_reason() {
    let dir = scratch("errors-postgres");
    let url = postgres("errors").await;
    let mut server = sqlx::PgConnection::connect(&url).await.unwrap();
    for statement in [
        "DROP ROLE IF EXISTS errors_weak",
        "CREATE ROLE errors_weak LOGIN",
        "CREATE TABLE sessions (song TEXT)",
    ] {
        sqlx::query(AssertSqlSafe(statement)).execute(&mut server).await.unwrap();
    }
    let (head, database) = url.rsplit_once('/').unwrap();
    let (user, host) = head.trim_start_matches("postgres://").split_once('@').unwrap();
    let mut all: String = [
        format!("{head}/errors_none"),
        format!("postgres://errors_nobody:hunter2@{host}/{database}"),
        format!("postgres://errors_weak@{host}/{database}"),
        url.clone(),
    ]
    .iter()
    .map(|url| on_store(&dir, &NETTING, url))
    .collect();
    // The tables of a later version.
    sqlx::query("INSERT INTO _sqlx_migrations VALUES (99, 'later', now(), true, '', 1)")
        .execute(&mut server)
        .await
        .unwrap();
    all.push_str(&on_store(&dir, &NETTING, &url));
    all.push_str(&on_store(&dir, &NETTING, &format!("{url}?sslmode=perhaps")));
    let told_password = all.lines().any(|line| !line.starts_with('$') && line.contains("hunter2"));
    assert!(!told_password, "{all}");
    insta::assert_snapshot!(all.replace(host, "HOST:PORT").replace(&format!("{user}@"), "USER@"));
}
