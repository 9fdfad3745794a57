//! The finding, the artifact and the `known` list that each release wrote for a program.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::findings::{self, Build, Printed};

fn call(folder: &Path, build: Build, line: &str) -> Printed {
    if build == Build::Fixed {
        let script = fs::read_to_string(folder.join("app.sh")).expect("the file is there");
        fs::write(folder.join("app.sh"), script.replace("touch damaged", "true")).expect("it can be written");
    }

    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    command.args(line.split(' ')).current_dir(folder).env_remove("GITHUB_STEP_SUMMARY");
    let ended = command.output().expect("the command starts");

    let text = |bytes| String::from_utf8(bytes).expect("it prints UTF-8");
    Printed { code: ended.status.code().expect("it exits"), out: text(ended.stdout), err: text(ended.stderr) }
}

#[tier::ci]
#[test]
fn the_files_of_each_release_keep_their_meaning() {
    findings::check_each_release("programs", call);
}
