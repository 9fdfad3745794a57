//! The same seed gives the same run, event for event: in one process, on two threads at once, in two processes.
//!
//! The digests of shipped scenarios are kept as snapshots: a change of behaviour appears as a changed line.
//! `INSTA_UPDATE=always cargo test --test determinism -- --include-ignored` plays them and writes new ones; the diff is for the
//! reviewer.
//!
//! Absent: `scenarios/long`, and on turmoil most drills that the event engine plays too. Each update would take many minutes longer.

mod common;

use std::path::{Path, PathBuf};
use std::process::Command;

use common::Way;

/// Kept in full as snapshots: each is a story that a reviewer can read.
const STORIES: [&str; 4] =
    ["gossip/partition-heal", "gossip/graceful-leave", "gossip/kill-suspicion", "issuance/failover-drill"];

/// Short drills whose digests on turmoil the quick tier checks: one of each subsystem, and one of the whole node.
const QUICK_ON_TURMOIL: [&str; 4] = [
    "gossip/partition-heal",
    "issuance/handover-to-the-last-node",
    "netting/every-call",
    "node/shutdown-settles",
];

fn shipped(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("scenarios/{name}.toml"))
}

fn digest(path: &Path, way: Way) -> Option<String> {
    way.load(path).map(|scenario| way.run(&scenario).digest)
}

fn partition_heal() -> PathBuf {
    shipped("gossip/partition-heal")
}

#[test]
fn scenarios_pass_with_their_known_digest() {
    let writes = std::env::var("INSTA_UPDATE").is_ok_and(|how| how != "no");
    let plays_all = writes || common::plays_all();
    let known = include_str!("snapshots/determinism__digests.snap");

    // A drill without a digest is played too, so that its author hears of that before the nightly run.
    let telling = common::telling();
    let is_known = |path: &Path| {
        let name = path.file_stem().and_then(|name| name.to_str());
        known.lines().any(|line| line.split(' ').next() == name)
    };
    let mut files = common::scenarios();
    files.retain(|path| plays_all || telling.contains(path) || !is_known(path));

    let played = common::in_parallel(&files, |path| {
        let outcomes = [Way::Full, Way::Fast].map(|way| way.load(path).map(|scenario| way.run(&scenario)));
        let [full, fast] =
            outcomes.each_ref().map(|outcome| outcome.as_ref().map_or("-", |it| it.digest.as_str()));
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let failures = outcomes.iter().flatten().filter_map(common::failure);
        (format!("{name:<40} full {full:<32}  fast {fast}"), failures.collect::<Vec<_>>())
    });
    let (lines, failures): (Vec<_>, Vec<_>) = played.into_iter().unzip();
    assert!(failures.iter().all(Vec::is_empty), "\n\n{}\n", failures.concat().join("\n"));
    if plays_all {
        insta::assert_snapshot!("digests", lines.join("\n"));
    } else {
        let moved: Vec<_> =
            lines.into_iter().filter(|line| !known.lines().any(|known| known == line)).collect();
        assert!(
            moved.is_empty(),
            "these drills are new, or behave differently. To accept that, copy the lines to tests/snapshots/determinism__digests.snap, in \
             the order of the paths, or play all drills with INSTA_UPDATE=always cargo test --test determinism\n{}",
            moved.join("\n")
        );
    }
}

/// Plays these drills on turmoil, where each has to pass. Returns a line with the digest of each.
fn digests_on_turmoil(files: &[PathBuf]) -> String {
    let lines = common::in_parallel(files, |path| {
        // Unlike `Way::run`, the command uses the tick that a file asks for.
        let output = Command::new(env!("CARGO_BIN_EXE_firedrill"))
            .arg("run")
            .arg(path)
            .args(["--engine", "turmoil", "--format", "json"])
            .output()
            .expect("the command starts");
        assert!(
            output.status.success(),
            "see why it fails: firedrill run {} --engine turmoil",
            path.display()
        );

        let document: serde_json::Value = serde_json::from_slice(&output.stdout).expect("a document");
        let digest = document["digest"].as_str().expect("a run has a digest");
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        format!("{name:<44} {digest}")
    });
    lines.join("\n")
}

#[test]
fn a_few_drills_keep_their_digest_on_turmoil() {
    insta::assert_snapshot!("turmoil_quick", digests_on_turmoil(&QUICK_ON_TURMOIL.map(shipped)));
}

#[tier::ci]
#[test]
fn every_verb_and_fact_keeps_its_digest_on_turmoil() {
    insta::assert_snapshot!("turmoil_telling", digests_on_turmoil(&common::telling()));
}

#[tier::ci]
#[test]
fn whole_nodes_keep_their_digest_on_turmoil() {
    let mut files = common::scenarios_except(&["long"]);
    files.retain(|path| {
        let text = std::fs::read_to_string(path).expect("a drill can be read");
        let drill: toml::Table = text.parse().expect("a drill is TOML");
        drill.get("engine") == Some(&"turmoil".into())
    });

    insta::assert_snapshot!("turmoil_nodes", digests_on_turmoil(&files));
}

#[test]
fn two_runs_in_one_process_and_on_two_threads_at_once_are_the_same() {
    let path = partition_heal();
    for way in [Way::Full, Way::Fast, Way::Turmoil] {
        let alone = digest(&path, way);
        assert!(alone.is_some(), "{way:?} cannot express the drill");
        let at_once = common::in_parallel(&[(), ()], |()| digest(&path, way));
        assert_eq!(at_once, [alone.clone(), alone], "on {way:?}");
    }
}

#[test]
fn another_seed_is_another_run() {
    let path = partition_heal();
    for way in [Way::Full, Way::Fast, Way::Turmoil] {
        let mut scenario = way.load(&path).expect("the drill is valid");
        let first = way.run(&scenario).digest;
        scenario.seed += 1;
        assert_ne!(first, way.run(&scenario).digest, "on {way:?}");
    }
}

#[test]
fn another_process_sees_the_same_run() {
    let path = partition_heal();
    for (way, flags) in [
        (Way::Full, ["--engine", "event", "--wire", "full"].as_slice()),
        (Way::Fast, &["--engine", "event", "--wire", "fast"]),
        (Way::Turmoil, &["--engine", "turmoil"]),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_firedrill"))
            .arg("run")
            .arg(&path)
            .args(["--format", "json"])
            .args(flags)
            .output()
            .expect("the command starts");
        let document: serde_json::Value = serde_json::from_slice(&output.stdout).expect("a document");
        assert_eq!(document["digest"].as_str().map(str::to_owned), digest(&path, way), "on {way:?}");
    }
}

#[test]
fn some_stories_read_as_they_always_did() {
    for story in STORIES {
        let output = Command::new(env!("CARGO_BIN_EXE_firedrill"))
            .args(["run", "--verbose", &format!("scenarios/{story}.toml")])
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .output()
            .expect("the command starts");
        let text = String::from_utf8_lossy(&output.stdout);
        // The one line that differs from machine to machine.
        insta::with_settings!({ filters => [(r"simulated in [^,]*(, .* real time)?", "simulated in [real time]")] }, {
            let name = story.rsplit('/').next().unwrap_or(story);
            insta::assert_snapshot!(name, text);
        });
    }
}
