//! The finding, the artifact and the `known` list that each release wrote for a turmoil test.

#[path = "../../../../../tests/released/findings.rs"]
mod findings;
mod subject;

use std::fs;
use std::path::Path;
use std::process::Command;

use self::findings::{Build, Printed};

fn call(folder: &Path, build: Build, line: &str) -> Printed {
    let mut test = Command::new(std::env::current_exe().unwrap());
    test.args(["--exact", "released::subject::journal", "--", "--drill"]).args(line.split(' '));
    test.current_dir(folder).env("FIREDRILL_OUTPUT", "output").env_remove("GITHUB_STEP_SUMMARY");
    if build == Build::Defective {
        test.env("IS_DEFECTIVE", "1");
    }

    let ended = test.output().unwrap();
    Printed {
        code: ended.status.code().unwrap(),
        out: fs::read_to_string(folder.join("output")).unwrap(),
        err: String::from_utf8(ended.stderr).unwrap(),
    }
}

#[tier::ci]
#[test]
fn the_files_of_each_release_keep_their_meaning() {
    findings::check_each_release("turmoil", call);
}
