//! What earlier releases stored and answered, against this version.
//!
//! Each release has a folder here, which `tests/live/record.py` wrote with its real binary. The files never change. In it, each
//! store has a folder with the database, the settings, and what the release answered after a restart on that database. Since
//! 0.1.6, `evidence` has the files in which the node remembered that database, with their paths below its working directory.
//!
//! Absent: two versions at once, which `.ci/nightly` plays with real nodes.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod evidence;
mod migrations;
mod verify;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::Deserialize;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _};

use crate::recovery::{exits, outcome};
use crate::support::{self, Daemon, eventually, firedrilld, scratch};

/// The default of `issuance.detail_z`.
const DETAIL_Z: u64 = 5_000;
/// Text for people, which may be reworded.
const PROSE: [&str; 2] = ["error", "hint"];
/// Fields of a release that a later one contradicted: release, route, field. docs/reference/compatibility.md has the upgrade step of each.
const CONTRADICTED: [(&str, &str, &str); 2] =
    [("0.1.0", "/issuance/at", "amount"), ("0.1.0", "/audit", "prefix_digest")];

/// A request, and the release's response.
#[derive(Debug, Deserialize)]
struct Exchange {
    same: Same,
    method: String,
    path: String,
    body: Option<Value>,
    status: u16,
    answer: Value,
}

/// What has to match. Either way, a later version may add fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Same {
    Values,
    /// For answers that depend on the moment.
    Types,
}

fn name(folder: &Path) -> &str {
    folder.file_name().unwrap().to_str().unwrap()
}

fn folders(parent: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(parent).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.is_dir()).collect::<BTreeSet<_>>().into_iter().collect()
}

fn releases() -> Vec<PathBuf> {
    let releases = folders(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released"));
    assert!(releases.len() >= 7, "releases are missing: {releases:?}");
    releases
}

/// The stores of every release that have this file.
fn stores_with(file: &str) -> Vec<PathBuf> {
    let stores = releases().into_iter().flat_map(|release| folders(&release));
    let stores: Vec<_> = stores.filter(|store| store.join(file).exists()).collect();
    assert!(stores.len() >= 2, "stores with {file} are missing: {stores:?}");
    stores
}

/// A name for the scratch folder and the database of a store.
fn label(test: &str, store: &Path) -> String {
    format!("released_{test}_{}_{}", name(store.parent().unwrap()), name(store)).replace(['-', '.'], "_")
}

fn read_json<T: serde::de::DeserializeOwned>(file: &Path) -> T {
    serde_json::from_str(&fs::read_to_string(file).unwrap()).unwrap()
}

/// The settings that the release had, as environment variables.
fn settings(store: &Path) -> impl Iterator<Item = (String, String)> + use<> {
    let settings = read_json::<BTreeMap<String, String>>(&store.join("settings.json")).into_iter();
    settings.map(|(key, value)| (format!("FIREDRILL_{}", key.replace('.', "__").to_uppercase()), value))
}

/// This version, with the settings and the state folder that the release had.
fn command(test: &str, store: &Path) -> Command {
    let mut command = firedrilld(&label(test, store));
    command.envs(settings(store));
    copy_files(&store.join("evidence/state"), &support::scratched(&label(test, store)).join("state"));
    command
}

/// Copies the files of a folder, if there is one, but not its subfolders.
fn copy_files(from: &Path, to: &Path) {
    for file in fs::read_dir(from).into_iter().flatten().map(|entry| entry.unwrap().path()) {
        if file.is_file() {
            fs::create_dir_all(to).unwrap();
            fs::copy(&file, to.join(name(&file))).unwrap();
        }
    }
}

fn start(test: &str, store: &Path, url: &str) -> Daemon {
    let mut command = command(test, store);
    command.env("FIREDRILL_STORE__URL", url);
    let node = Daemon::spawn(command);
    eventually("it is ready", || (node.get("/health/ready").status == 200).then_some(()));
    node
}

/// The URL of a copy of the release's file, with the evidence that was beside it.
fn sqlite_copy(test: &str, store: &Path) -> String {
    let file = scratch(&format!("{}_file", label(test, store))).join("store.db");
    fs::copy(store.join("store.db"), &file).unwrap();
    copy_files(&store.join("evidence"), file.parent().unwrap());
    format!("sqlite:{}", file.display())
}

/// The URL of a new database with the release's dump.
async fn postgres_copy(test: &str, store: &Path) -> String {
    let url = support::postgres(&label(test, store)).await;
    let mut connection = sqlx::PgConnection::connect(&url).await.unwrap();
    let dump = fs::read_to_string(store.join("store.sql")).unwrap();
    sqlx::raw_sql(AssertSqlSafe(dump)).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    url
}

/// Appends where `now` breaks a program that was written against `then`.
fn differences(at: &str, same: Same, then: &Value, now: &Value, found: &mut Vec<String>) {
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            for (key, then) in then {
                let same = if PROSE.contains(&key.as_str()) { Same::Types } else { same };
                match now.get(key) {
                    Some(now) => differences(&format!("{at}.{key}"), same, then, now, found),
                    None => found.push(format!("{at}.{key} is gone")),
                }
            }
        }
        (Value::Array(then), Value::Array(now)) if same == Same::Types || then.len() == now.len() => {
            for (index, (then, now)) in then.iter().zip(now).enumerate() {
                differences(&format!("{at}[{index}]"), same, then, now, found);
            }
        }
        _ => {
            let is_same_type = then.is_null()
                || now.is_null()
                || std::mem::discriminant(then) == std::mem::discriminant(now);
            if then != now && !(same == Same::Types && is_same_type) {
                found.push(format!("{at} was {then}, and is {now}"));
            }
        }
    }
}

/// The session that was still open when the release answered. Up to 0.1.6, a node left it until it was asked to recover it.
fn open_session(exchanges: &[Exchange]) -> Option<String> {
    let orphans = exchanges.iter().find(|exchange| exchange.path == "/netting/orphans").unwrap();
    Some(orphans.answer["orphans"][0]["session"].as_str()?.to_owned())
}

/// Makes an answer from before the settlement of that session comparable with one from after it.
fn allow_for_settlement(session: &str, then: &mut Value, now: &mut Value) {
    // Its only movement is `order-4` of `tests/live/record.py`.
    for (account, minor) in [("wallet:ann", -40), ("wallet:cy", 40)] {
        if let Some(balance) = then.pointer_mut(&format!("/balances/{account}/EUR")) {
            balance["minor"] = (balance["minor"].as_i64().unwrap() + minor).into();
            balance["reserved"] = 0.into();
        }
    }

    for list in ["lines", "sessions"] {
        if let Some(entries) = now.get_mut(list).and_then(Value::as_array_mut) {
            entries.retain(|entry| entry["session"] != session);
        }
    }
    // The feed now continues after that session.
    if let Some(feed) = then.as_object_mut().filter(|answer| answer.contains_key("sessions")) {
        feed.remove("next");
        feed.remove("cursor");
    }
}

/// Sends the release's requests to this version, then starts it again on what it left.
fn answers_that_differ(test: &str, store: &Path, url: &str) -> Vec<String> {
    let release = name(store.parent().unwrap());
    let lines = fs::read_to_string(store.join("exchanges.jsonl")).unwrap();
    let exchanges: Vec<Exchange> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let mut open = open_session(&exchanges);

    let mut node = start(test, store, url);
    let is_settled = || node.get("/netting/orphans").json()["orphans"].as_array().is_some_and(Vec::is_empty);
    eventually("it settles the session that the release left", || is_settled().then_some(()));

    let mut found = Vec::new();
    for Exchange { same, method, path, body, status, mut answer } in exchanges {
        let body = body.map(|body| body.to_string()).unwrap_or_default();
        let now = node.send(&method, &path, body.as_bytes());
        let at = format!("{release} on {}: {method} {path} {body}", name(store));
        if now.status != status {
            found.push(format!("{at} was {status}, and is {} {}", now.status, now.body));
            continue;
        }

        let mut now = now.json();
        if path.ends_with("/recover") {
            open = None;
        }
        if let Some(session) = &open {
            allow_for_settlement(session, &mut answer, &mut now);
        }
        for (of, route, field) in CONTRADICTED {
            if of == release && path.starts_with(route) {
                answer.as_object_mut().unwrap().remove(field);
            }
        }
        // On a slow machine, the node has sealed today's window by now. It then joins the old rows, which drops their phases.
        if path.starts_with("/issuance/at") {
            let tip = node.get("/lease").json()["tip"].as_u64().unwrap();
            if tip > answer["window"].as_u64().unwrap() + DETAIL_Z {
                for row in ["", "/row"] {
                    answer
                        .pointer_mut(row)
                        .and_then(Value::as_object_mut)
                        .map(|fields| fields.remove("phase"));
                }
            }
        }
        // A node gossips the identity of its file only while it is on SQLite.
        if url.starts_with("postgres") {
            for members in ["/members", "/components/cluster:membership/details/members"] {
                let facts = answer.pointer_mut(&format!("{members}/0/facts")).and_then(Value::as_object_mut);
                facts.map(|facts| facts.remove("firedrill.file"));
            }
        }
        // An election's facts have the fields of its decision, whichever that is at the moment.
        if path == "/election" {
            answer["facts"] = Value::Null;
        }
        differences(&format!("{at} → "), same, &answer, &now, &mut found);
    }
    node.signal("TERM");
    assert!(node.wait().success(), "{}", node.log());
    let again = start(test, store, url);
    let reconciled = again.post("/netting/reconcile");
    assert_eq!(reconciled.json()["adjusted"], 0, "{release} on {}: {reconciled:?}", name(store));
    for log in [node.log(), again.log()] {
        // On the machine that recorded the store, its uptime says that no year has passed, so the clock looks wrong.
        let errors =
            log.lines().filter(|line| line.contains(r#""level":"ERROR""#) && !line.contains("clock"));
        found.extend(errors.map(str::to_owned));
    }
    found
}

#[track_caller]
fn report(found: &[String]) {
    assert!(
        found.is_empty(),
        "\n\n{}\n\nWhat a release did keeps working: see docs/reference/compatibility.md.\n",
        found.join("\n")
    );
}

#[test]
fn the_sqlite_file_of_each_release_opens_whole_and_gives_the_same_answers() {
    let stores = stores_with("store.db");
    let found =
        stores.iter().flat_map(|store| answers_that_differ("answers", store, &sqlite_copy("answers", store)));
    report(&found.collect::<Vec<_>>());
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_postgresql_dump_of_each_release_opens_whole_and_gives_the_same_answers() {
    let mut found = Vec::new();
    for store in stores_with("store.sql") {
        let url = postgres_copy("answers", &store).await;

        // Since 0.1.6, a restored dump is known to be a copy. Only a node that has recorded the original activates it by itself.
        let is_copy = fs::read_to_string(store.join("store.sql")).unwrap().contains("ledger_activation");
        if is_copy && !store.join("evidence").exists() {
            let mut accept = command("answers", &store);
            accept.env("FIREDRILL_STORE__URL", &url).arg("--accept-loss");
            exits(outcome(accept), 0, &[]);
        }
        found.extend(answers_that_differ("answers", &store, &url));
    }
    report(&found);
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_sqlite_file_of_each_release_moves_to_postgresql_and_gives_the_same_answers() {
    let mut found = Vec::new();
    for store in stores_with("store.db") {
        let url = support::postgres(&label("moved", &store)).await;
        let mut command = command("moved", &store);
        let file = sqlite_copy("moved", &store);
        command.env("FIREDRILL_STORE__URL", &url).args(["--move-from", file.trim_start_matches("sqlite:")]);

        let moved = support::run(command);
        assert!(moved.status.success(), "{moved:?}");
        found.extend(answers_that_differ("moved", &store, &url));
    }
    report(&found);
}

#[tier::needs(postgres)]
#[tokio::test]
async fn the_sqlite_file_of_each_release_is_left_untouched_by_a_move_under_another_id() {
    let url = support::postgres("released_wrong_id").await;
    for store in stores_with("store.db") {
        let mut command = command("wrong_id", &store);
        let file = sqlite_copy("wrong_id", &store);
        let file = file.trim_start_matches("sqlite:");
        let before = fs::read(file).unwrap();

        command.env("FIREDRILL_CLUSTER__NODE_ID", "job").env("FIREDRILL_NETTING__NODES", "job");
        command.env("FIREDRILL_STORE__URL", &url).args(["--move-from", file]);
        let refused = support::run(command);

        assert!(String::from_utf8_lossy(&refused.stderr).contains("belongs to node a,"), "{refused:?}");
        assert!(fs::read(file).unwrap() == before, "{} was changed", store.display());
    }
}

#[test]
fn the_archive_of_each_release_checks_until_it_is_altered() {
    for store in stores_with("archive.jsonl") {
        let check = |file: &Path| {
            let mut command = command("archive", &store);
            command.arg("--check-archive").arg(file);
            support::run(command)
        };
        let whole = check(&store.join("archive.jsonl"));
        let told = String::from_utf8_lossy(&whole.stdout);
        assert!(whole.status.success() && told.contains("1 sessions with 1 movements"), "{whole:?}");
        let text = fs::read_to_string(store.join("archive.jsonl")).unwrap();
        let altered = scratch(&format!("{}_file", label("archive", &store))).join("archive.jsonl");
        fs::write(&altered, text.replace("500", "900")).unwrap();
        assert!(!check(&altered).status.success(), "{}", store.display());
    }
}

#[test]
fn every_route_metric_setting_and_flag_of_each_release_is_still_there() {
    let printed = |flag: &str| {
        let mut command = firedrilld("released_names");
        command.arg(flag);
        String::from_utf8(support::run(command).stdout).unwrap()
    };
    let words = |text: String| -> BTreeSet<String> {
        let is_apart = |letter: char| !(letter.is_alphanumeric() || "_-".contains(letter));
        text.split(is_apart).map(str::to_owned).collect()
    };
    let mut found = Vec::new();
    for release in releases() {
        let store = release.join("sqlite");
        let node = start("names", &store, &sqlite_copy("names", &store));
        let document = node.get("/openapi.json").json();
        let routes = document["paths"].as_object().unwrap().iter().flat_map(|(path, methods)| {
            methods.as_object().unwrap().keys().map(move |method| format!("{method} {path}"))
        });
        let exposition = node.get("/metrics").body;
        let metrics = exposition.lines().map(|line| match line.rsplit_once(' ') {
            Some((series, _)) if !line.starts_with('#') => series.to_owned(),
            _ => line.to_owned(),
        });
        let now = BTreeMap::from([
            ("routes", routes.collect()),
            ("metrics", metrics.collect()),
            ("settings", words(printed("--keys"))),
            ("flags", words(printed("--help"))),
        ]);
        for (kind, then) in read_json::<BTreeMap<String, Vec<String>>>(&release.join("names.json")) {
            assert!(!then.is_empty(), "{} names no {kind}", name(&release));
            // The label of this series is the version itself.
            let then = then.iter().map(|then| match then.starts_with("firedrill_build_info{version=") {
                true => concat!("firedrill_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"}"),
                false => then,
            });
            let gone = then.filter(|then| !now[kind.as_str()].contains(*then));
            found.extend(gone.map(|gone| format!("{kind} of {}: `{gone}` is gone", name(&release))));
        }
    }
    report(&found);
}
