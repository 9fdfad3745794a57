//! What a simulation breaks on purpose is not in the binary that runs in production.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The names of all sabotages, as their tables say them.
fn names() -> Vec<String> {
    let tables = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../sim/cluster/sabotage");
    let files = fs::read_dir(tables).expect("the testbed is beside the node");
    let texts = files.map(|file| fs::read_to_string(file.expect("an entry").path()).expect("a text"));
    let names = texts.flat_map(|text| {
        let names =
            text.lines().filter_map(|line| line.trim().strip_prefix("guard: \"")?.strip_suffix("\","));
        names.map(str::to_owned).collect::<Vec<_>>()
    });
    // Those of one word, such as `suspicion`, are in the names of settings too.
    names.filter(|name| name.contains('_')).collect()
}

#[tier::nightly]
#[test]
fn the_node_knows_no_sabotage() {
    let names = names();
    assert!(names.len() > 100, "only {} names: does the search still work?", names.len());
    // Unoptimised code would search for a minute.
    let mut grep = Command::new("grep");
    grep.env("LC_ALL", "C").args(["-aoF", &names.join("\n"), env!("CARGO_BIN_EXE_firedrilld")]);
    let found = grep.output().expect("there is a grep");
    let known = String::from_utf8_lossy(&found.stdout);
    assert_eq!((found.status.code(), &*known), (Some(1), ""), "production has no way to turn a guard off");
}
