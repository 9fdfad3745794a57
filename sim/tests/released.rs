//! The finding, the artifact and the `known` list that each release wrote for a state machine.

#[path = "../../tests/released/findings.rs"]
mod findings;

use std::fs;
use std::path::Path;

use self::findings::{Build, Printed};
use crate::store::Store;

fn call(folder: &Path, build: Build, line: &str) -> Printed {
    if build == Build::Fixed {
        for file in ["finding.toml", "artifact.json"].map(|name| folder.join(name)) {
            let text = fs::read_to_string(&file).expect("the file is there");
            fs::write(file, text.replace("answers_early", "none")).expect("it can be written");
        }
    }

    // The command runs in this process, whose working directory is another.
    let is_path = |word: &str| word.ends_with(".toml") || word.ends_with(".json") || word == "new";
    let argument = |word| if is_path(word) { folder.join(word).display().to_string() } else { word.into() };
    let mut out = Vec::new();
    let mut err = Vec::new();
    let exit = firedrill::command::run(&Store, folder, line.split(' ').map(argument), &mut out, &mut err);

    let text = |bytes| String::from_utf8(bytes).expect("it prints UTF-8");
    Printed { code: exit.code().into(), out: text(out), err: text(err) }
}

#[test]
fn the_files_of_each_release_keep_their_meaning() {
    findings::check_each_release("machine", call);
}
