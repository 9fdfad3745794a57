//! What the command of earlier releases wrote and read, against this version.
//!
//! Each release has a folder here, which `tests/live/record.py` wrote with its real binary. The files never change.
//!
//! Absent: stores and HTTP, which the daemon's tests of the same name have. The packages of state machines, turmoil tests and the
//! driver test their folders themselves.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod findings;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use firedrill_drills::artifact::Artifact;
use firedrill_drills::digest::Mark;
use firedrill_drills::drill;
use serde_json::Value;

/// The exit code, standard output and standard error of the command.
fn firedrill(arguments: &[&str], files: &[PathBuf]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    let output = command.args(arguments).args(files).output().expect("the command starts");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("it prints UTF-8");
    (output.status.code().expect("it exits"), text(output.stdout), text(output.stderr))
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the folder is there");
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
    assert!(!paths.is_empty(), "{} is empty", folder.display());
    paths.sort();
    paths
}

fn released() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

fn releases() -> Vec<PathBuf> {
    let releases: Vec<_> = entries(&released()).into_iter().filter(|path| path.is_dir()).collect();
    assert!(releases.len() >= 7, "releases are missing: {releases:?}");
    releases
}

fn scratch(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released").join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).expect("the folder can be made");
    folder
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn json_file(file: &Path) -> Value {
    json(&fs::read_to_string(file).expect("the file is there"))
}

/// The fields of `then` that `now` lacks, or has with another type.
fn fields_gone(at: &str, then: &Value, now: &Value) -> Vec<String> {
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            let gone = then.iter().flat_map(|(key, then)| match now.get(key) {
                Some(now) => fields_gone(&format!("{at}.{key}"), then, now),
                None => vec![format!("{at}.{key}")],
            });
            gone.collect()
        }
        (Value::Array(then), Value::Array(now)) => {
            then.iter().zip(now).flat_map(|(then, now)| fields_gone(at, then, now)).collect()
        }
        _ if std::mem::discriminant(then) == std::mem::discriminant(now) => Vec::new(),
        _ => vec![at.to_owned()],
    }
}

#[test]
fn the_scenario_files_of_each_release_are_valid_unless_they_rely_on_the_former_default_of_failover() {
    for release in releases() {
        let (code, out, err) = firedrill(&["validate"], &[release.join("scenarios")]);

        let said = out + &err;
        let problems = Vec::from_iter(said.lines().filter(|line| line.contains('×')));
        assert_eq!(code == 0, problems.is_empty(), "{said}");
        assert!(problems.iter().all(|problem| problem.contains("`failover` is off")), "{said}");
    }
}

#[test]
fn the_first_drill_of_each_release_passes_and_its_json_has_the_same_fields() {
    for release in releases() {
        let drill = release.join("scenarios/first-drill.toml");
        let (code, out, err) = firedrill(&["run", "--format", "json"], &[drill]);
        assert_eq!(code, 0, "{out}{err}");
        assert_eq!(fields_gone("", &json_file(&release.join("run.json")), &json(&out)), [""; 0]);
    }
}

#[test]
fn every_command_of_each_release_takes_its_flags() {
    for release in releases() {
        let flags: BTreeMap<String, Vec<String>> =
            serde_json::from_value(json_file(&release.join("flags.json"))).expect("flags by command");
        assert!(flags.contains_key("run"), "{flags:?}");
        for (command, flags) in flags {
            let (_, help, _) = firedrill(&[&command, "--help"], &[]);
            let is_apart = |letter: char| !(letter.is_alphanumeric() || letter == '-');
            let gone = flags.iter().filter(|flag| !help.split(is_apart).any(|word| word == *flag));
            // A hidden flag has to be accepted all the same.
            let gone =
                gone.filter(|flag| *flag != "--steer" || firedrill(&[&command, flag, "--help"], &[]).0 != 0);
            assert_eq!(gone.collect::<Vec<_>>(), [""; 0], "{command} of {}", release.display());
        }
    }
}

#[test]
fn the_artifacts_of_each_release_play_with_a_note_if_the_run_differs() {
    for file in releases().iter().flat_map(|release| entries(&release.join("artifacts"))) {
        let (then, files) = (json_file(&file), [file]);
        let (code, out, err) = firedrill(&["replay", "--format", "json"], &files);
        let replayed = json(&out);
        assert!(code == 0 || replayed["verdict"] == "changed", "{out}{err}");
        assert_eq!(replayed["recorded"]["digest"], then["digest"]);
        assert_eq!(replayed["recorded"]["events"], then["events"]);
        assert_eq!(replayed["sabotage"], then["sabotage"]);
        assert!(replayed["now"]["events"].as_u64() > Some(0), "{out}");
        let differs = replayed["now"]["digest"] != then["digest"];
        assert_eq!(replayed["note"].is_string(), differs, "{out}");
        assert_eq!(firedrill(&["replay"], &files).1.contains("  note  "), differs);
        let (_, story, err) = firedrill(&["explain"], &files);
        assert!(!story.is_empty(), "{err}");
        assert_eq!(err.contains("note: this run has another digest"), differs, "{err}");
    }
}

#[test]
fn the_events_of_format_1_are_compared_by_their_nodes() {
    let old = Artifact::load(&released().join("0.1.0/artifacts/refutation.json")).expect("it opens");
    let scenario = old.scenario().expect("it is valid");
    let options = old.options().expect("its guard exists");
    let today = Artifact::new(&scenario, &options, &drill::run(&scenario, &options).expect("it runs"));
    // Today's run in format 1: another digest, and its bits down to the six of the host.
    let trail = today.trail.iter().map(|mark| Mark::from_bits(!0x3f | mark.host().0 as u64)).collect();
    let mut same = Artifact { format: 1, digest: old.digest, trail, ..today };
    let file = scratch("format-1").join("artifact.json");
    let replay = |artifact: &Artifact| {
        fs::write(&file, artifact.to_json()).expect("it can be written");
        json(&firedrill(&["replay", "--format", "json"], std::slice::from_ref(&file)).1)
    };
    assert_eq!(replay(&same)["verdict"], "reproduced");
    same.trail[7] = Mark::from_bits(!0x3f | u64::from(same.trail[7].bits() & 0x3f == 0));
    let other = replay(&same);
    assert_eq!((&other["verdict"], &other["first_different_event"]["index"]), (&"changed".into(), &7.into()));
}

/// A document without the fields that an older one lacks.
fn only_like(now: &Value, then: &Value) -> Value {
    match (now, then) {
        (Value::Object(_), Value::Object(then)) => {
            then.iter().map(|(key, then)| (key.clone(), only_like(&now[key], then))).collect()
        }
        (Value::Array(now), Value::Array(then)) if now.len() == then.len() => {
            now.iter().zip(then).map(|(now, then)| only_like(now, then)).collect()
        }
        _ => now.clone(),
    }
}

#[test]
fn the_campaign_reports_of_each_release_merge_and_keep_their_findings() {
    for release in releases() {
        let is_shard = |file: &PathBuf| {
            file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("shard-"))
        };
        let (shards, failed): (Vec<_>, Vec<_>) =
            entries(&release.join("reports")).into_iter().partition(is_shard);
        let (code, out, err) = firedrill(&["merge", "--format", "json"], &shards);
        assert_eq!((code, &json(&out)["complete"]), (0, &true.into()), "{out}{err}");
        let events = |report: &Value| report["totals"]["events"].as_u64().expect("a number");
        assert_eq!(events(&json(&out)), shards.iter().map(|shard| events(&json_file(shard))).sum::<u64>());
        assert!(!failed.is_empty());
        for file in failed {
            let (then, files) = (json_file(&file), [file]);
            let (code, out, err) = firedrill(&["merge", "--format", "json"], &files);
            assert!([1, 3].contains(&code), "{out}{err}");
            assert_eq!(only_like(&json(&out)["failures"], &then["failures"]), then["failures"]);
            assert_eq!(fields_gone("", &then, &json(&out)), [""; 0]);
        }
    }
}

#[test]
fn the_corpus_of_each_release_is_played_and_passes() {
    let corpora =
        releases().into_iter().map(|release| release.join("corpus")).filter(|corpus| corpus.exists());
    let corpora: Vec<_> = corpora.collect();
    assert!(!corpora.is_empty());
    for corpus in corpora {
        // A campaign adds to its corpus, and prunes it.
        let (copy, files) = (scratch("corpus"), entries(&corpus));
        for file in &files {
            fs::copy(file, copy.join(file.file_name().expect("a name"))).expect("it can be copied");
        }
        let seeds = format!("0..{}", files.len() + 1);
        let (code, out, err) =
            firedrill(&["fuzz", "--seeds", &seeds, "--format", "json", "--corpus"], &[copy]);
        assert_eq!(code, 0, "{out}{err}");
        assert_eq!(json(&out)["corpora"][0]["files"], files.len(), "{out}");
    }
}
