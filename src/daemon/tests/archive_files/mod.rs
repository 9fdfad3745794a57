//! Archive files beside cron jobs, full disks, crashes, wrong clocks and other nodes; and the node that writes them.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod node;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use firedrill_core::config::Secret;
use firedrill_core::id::NodeId;
use firedrill_core::rng::Seed;
use firedrill_daemon::archive::{Archive, check};
use firedrill_daemon::store::Record;
use serde_json::Value;

use crate::ledger::pay;
use crate::support::scratch;

const STORE_SECRET: &str = "the secret of the store";

fn archive(folder: &Path, node: &str) -> Archive {
    Archive::new(folder, &NodeId::new(node).unwrap(), None)
}

fn transfers(numbers: std::ops::Range<u32>) -> Vec<Record> {
    let legs = pay("k", "external:bank", "wallet:ann", 1).legs().to_vec();
    numbers
        .map(|number| Record::Posting { id: number.to_string(), legs: legs.clone(), refused: false })
        .collect()
}

/// Everything in a folder, hidden or not.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    // A node also keeps a copy of its position there.
    let entries = entries.filter(|entry| !entry.file_name().to_string_lossy().contains(".position"));
    entries.map(|entry| entry.path()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The lines of the finished files in a folder, each of which has to check.
fn lines(folder: &Path, secret: Option<&str>) -> Vec<Value> {
    let mut lines = Vec::new();
    for file in entries(folder).iter().filter(|file| file.extension().is_some_and(|end| end == "jsonl")) {
        check(file, secret.map(Secret::new).as_ref()).unwrap();
        lines.extend(fs::read_to_string(file).unwrap().lines().map(|line| line.parse::<Value>().unwrap()));
    }
    lines
}

fn numbers(folder: &Path) -> BTreeSet<u32> {
    let number = |line: &Value| line["record"]["posting"]["id"].as_str().unwrap().parse().unwrap();
    lines(folder, None).iter().map(number).collect()
}

#[tier::needs(postgres)]
#[test]
fn a_file_that_was_taken_away_gets_no_more_records_and_its_name_is_not_used_again() {
    let dir = scratch("files-taken");
    let (folder, kept) = (dir.join("a/b/files"), dir.join("kept"));
    fs::create_dir(&kept).unwrap();
    let mut archive = archive(&folder, "a");
    for round in 0..4 {
        // The clock stands still, or is set back.
        archive.append(&transfers(round * 2..round * 2 + 2), 7).unwrap();
        for file in entries(&folder) {
            // As gzip does, or mv to another disk.
            fs::copy(&file, kept.join(file.file_name().unwrap())).unwrap();
            fs::remove_file(file).unwrap();
        }
        match round {
            1 => fs::remove_dir_all(dir.join("a")).unwrap(),
            2 => fs::rename(&folder, dir.join("renamed")).unwrap(),
            _ => {}
        }
    }
    assert_eq!(numbers(&kept), (0..8).collect());
}

#[test]
fn whatever_was_reported_as_written_survives_a_job_that_takes_every_file_at_any_time() {
    let dir = scratch("files-job");
    let (folder, kept) = (dir.join("files"), dir.join("kept"));
    fs::create_dir(&kept).unwrap();
    let is_over = AtomicBool::new(false);
    let take = || {
        for file in entries(&folder) {
            if let Ok(content) = fs::read(&file) {
                fs::write(kept.join(file.file_name().unwrap()), content).unwrap();
                let _renamed_meanwhile = fs::remove_file(file);
            }
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut rng = Seed::from_u64(1).rng();
            while !is_over.load(Ordering::Relaxed) {
                take();
                std::thread::sleep(std::time::Duration::from_micros(rng.between(0, 30_000)));
            }
        });
        // Two nodes whose ids give one name, and one whose names begin like theirs.
        let nodes = [(0, "a/b"), (1, "a_b"), (2, "a_b-1")].map(|(number, node)| {
            let mut archive = archive(&folder, node);
            scope.spawn(move || {
                for first in (number * 40..number * 40 + 40).step_by(4) {
                    // As a node does: records leave the database only after a success.
                    assert!((0..1_000).any(|_| archive.append(&transfers(first..first + 4), 7).is_ok()));
                }
            })
        });
        let ends = nodes.map(std::thread::ScopedJoinHandle::join);
        is_over.store(true, Ordering::Relaxed);
        assert!(ends.iter().all(Result::is_ok));
    });
    take();
    assert_eq!(numbers(&kept), (0..120).collect());
}

/// The child of the next test, whose files may only be small.
#[test]
fn writes_more_than_fits() {
    let Some(folder) = std::env::var_os("ARCHIVE_UNDER_FIRE") else { return };
    let mut archive = archive(folder.as_ref(), "a");
    archive.append(&transfers(0..1), 1).unwrap();
    archive.append(&transfers(1..100), 2).unwrap_err();
    archive.append(&transfers(1..2), 3).unwrap();
}

#[test]
fn neither_a_full_disk_nor_a_crash_within_a_write_leaves_a_broken_file() {
    // A write beyond the limit fails halfway, or, unless the signal is ignored, kills the process there.
    for (trap, survives) in [("trap '' XFSZ;", true), ("", false)] {
        let folder = scratch("files-full");
        let output = Command::new("sh")
            .args(["-c", &format!("{trap} ulimit -c 0; ulimit -f 4; exec \"$@\""), "sh"])
            .arg(std::env::current_exe().unwrap())
            .args(["archive_files::writes_more_than_fits", "--exact"])
            .env("ARCHIVE_UNDER_FIRE", &folder)
            .output()
            .unwrap();
        assert_eq!(output.status.success(), survives, "{output:?}");
        assert_eq!(numbers(&folder), (0..=u32::from(survives)).collect());
        assert_eq!(entries(&folder).len(), 2, "two files, or one and what the crash left");

        archive(&folder, "a-1").append(&transfers(100..101), 4).unwrap();
        assert_eq!(entries(&folder).len(), 3, "another node removes nothing");
        archive(&folder, "a").append(&transfers(1..100), 4).unwrap();
        assert_eq!(numbers(&folder), (0..101).collect());
        assert!(entries(&folder).iter().all(|file| check(file, None).is_ok()), "{:?}", entries(&folder));
    }
}

#[test]
fn every_cut_and_every_changed_byte_is_noticed() {
    let folder = scratch("files-cut");
    archive(&folder, "a").append(&transfers(0..3), 1).unwrap();
    let file = entries(&folder).remove(0);
    let sound = fs::read(&file).unwrap();
    let checked = |content: &[u8]| {
        fs::write(&file, content).unwrap();
        check(&file, None)
    };
    let mut rng = Seed::from_u64(3).rng();
    // The last byte is a line break.
    for place in 0..sound.len() - 1 {
        assert!(checked(&sound[..place]).is_err(), "cut at {place}");
        assert!(checked(&sound[place + 1..]).is_err(), "begun after {place}");
        let mut changed = sound.clone();
        changed[place] ^= 1 << rng.between(0, 7);
        assert!(checked(&changed).is_err(), "{}", String::from_utf8_lossy(&changed));
    }
    let text = String::from_utf8(sound.clone()).unwrap();
    let first = text.split_inclusive('\n').next().unwrap();
    for (content, told) in [
        (first.to_owned(), "is cut off: its last 2 lines are missing"),
        (first.replace("\"remaining\":2", "\"remaining\":0"), "line 1: it was altered"),
        (first.replace("\"format\":2,\"remaining\":2,", ""), "line 1: it was altered"),
        (text.replace("\"format\":2", "\"format\":3"), "line 1: it has format 3"),
        (format!("{first}{text}"), "line 2: it was altered"),
    ] {
        let why = checked(content.as_bytes()).unwrap_err();
        assert!(why.contains(told), "{why}");
    }
    assert!(
        checked(text.repeat(2).as_bytes()).unwrap().contains("6 other records"),
        "files may be concatenated"
    );
    assert!(checked(b"\x1f\x8b\x08").unwrap_err().contains("gzip -dc"));
}

#[test]
fn a_file_of_format_1_still_checks_and_says_what_is_not_known() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/archive_files/format-1.jsonl");
    let told = check(&file, Some(&Secret::new(STORE_SECRET))).unwrap();
    assert!(told.contains("1 sessions with 1 movements, and 2 other records"), "{told}");
    assert!(told.contains("format 1, which cannot show whether lines are missing"), "{told}");
    assert!(check(&file, None).unwrap_err().contains("[store] secret"));
}
