//! What a newcomer reads when something is wrong: whole messages of the real binary, each with its exit code.
//!
//! A changed message appears here as a diff. Read it as the user would: it says what is wrong, where, why, and what to
//! do. Messages about the inside of a scenario are the testbed's, in `sim/cluster/tests/scenario_reports.rs`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

const DRILL: &str = r#"name = "drill"
about = "Nothing happens to two nodes."
time_limit = "5s"
[nodes]
names = ["a", "b"]
"#;

/// A folder with a few files, to run the command in: paths in messages are those of the arguments.
struct Place(PathBuf);

impl Place {
    fn new(test: &str) -> Self {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("errors").join(test);
        if folder.exists() {
            fs::remove_dir_all(&folder).expect("an old folder can be removed");
        }
        fs::create_dir_all(folder.join("folder")).expect("a folder can be made");
        let place = Self(folder);
        place.file("drill.toml", DRILL);
        place
    }

    fn file(&self, name: &str, text: impl AsRef<[u8]>) {
        fs::write(self.0.join(name), text).expect("a file can be written");
    }

    /// What each command line says on standard error, and how it ends. Standard output stays empty.
    fn told(&self, lines: &[&str]) -> String {
        let told = lines.iter().map(|line| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
            command.current_dir(&self.0).env_remove("GITHUB_STEP_SUMMARY");
            let output = command.args(line.split_whitespace()).output().expect("the command starts");
            let said = String::from_utf8_lossy(&output.stderr);
            assert_eq!(String::from_utf8_lossy(&output.stdout), "", "{line}\n{said}");
            for foreign in ["os error", "EOF while", "expected value"] {
                assert!(!said.contains(foreign), "a library speaks, not firedrill: {line}\n{said}");
            }
            let code = output.status.code().expect("it ends by itself");
            format!("$ firedrill {line}\n{}\n[{code}]\n", said.trim_end())
        });
        told.collect::<Vec<_>>().join("\n").replace(env!("CARGO_PKG_VERSION"), "VERSION")
    }
}

#[test]
fn a_word_that_is_no_command_or_option_finds_what_was_meant() {
    insta::assert_snapshot!(Place::new("words").told(&[
        "rnu drill.toml",
        "frobnicate",
        "drill.toml",
        "list verb",
        "run --sed 7 drill.toml",
        "replay --seed 7 failure.json",
        "run",
        "merge",
    ]));
}

#[test]
fn a_value_says_what_it_has_to_be() {
    insta::assert_snapshot!(Place::new("values").told(&[
        "run drill.toml --seed seven",
        "run drill.toml --seed -1",
        "run drill.toml --seed 18446744073709551616",
        "run drill.toml --engine turmol",
        "run drill.toml --sabotage refutatoin",
        "run drill.toml --sabotage everything",
        "fuzz --seeds 9..5",
        "fuzz --seeds 0..18446744073709551616",
        "fuzz --shard 5/3",
        "fuzz --shard 1/0",
        "fuzz --jobs many",
        "fuzz --budget 5",
    ]));
}

#[test]
fn options_that_contradict_each_other_are_refused() {
    insta::assert_snapshot!(Place::new("contradictions").told(&[
        "run drill.toml --quiet --verbose",
        "run drill.toml --engine turmoil --wire fast",
        "fuzz --engine turmoil --wire full",
        "run drill.toml --twice --format mermaid",
    ]));
}

#[test]
fn a_file_that_cannot_be_read_is_named_with_the_reason() {
    let place = Place::new("unreadable");
    place.file("bytes.toml", b"\xff\xfe\x00");
    place.file("failure.json", "{}");
    insta::assert_snapshot!(place.told(&[
        "run dril.toml",
        "run elsewhere.toml",
        "run drill.toml/",
        "run bytes.toml",
        "run failure.json",
        "explain folder",
        "run folder",
        "validate folder",
        "list scenarios",
    ]));
}

#[test]
fn a_file_that_cannot_be_written_is_told_before_anything_runs() {
    insta::assert_snapshot!(Place::new("unwritable").told(&[
        "run drill.toml --report none/page.html",
        "report drill.toml -o folder",
        "shrink drill.toml -o none/small.toml",
        "fuzz --report none/page.html",
        "fuzz --keep drill.toml",
    ]));
}

#[test]
fn includes_that_are_missing_or_go_round_are_shown_where_they_stand() {
    let place = Place::new("includes");
    place.file("missing.toml", format!("include = [\"_part.toml\"]\n{DRILL}"));
    place.file("folders.toml", format!("include = [\"folder\"]\n{DRILL}"));
    place.file("round.toml", format!("include = [\"_one.toml\"]\n{DRILL}"));
    place.file("_one.toml", "include = [\"_two.toml\"]\n");
    place.file("_two.toml", "include = [\"_one.toml\"]\n");
    insta::assert_snapshot!(place.told(&["run missing.toml", "run folders.toml", "run round.toml"]));
}

#[test]
fn what_an_engine_or_a_version_does_not_have_is_told_at_its_line() {
    let place = Place::new("beyond");
    let hosts: Vec<_> = (1..=33).map(|host| format!("\"n{host}\"")).collect();
    place.file("many.toml", DRILL.replace("\"a\", \"b\"", &hosts.join(", ")));
    place.file("oracle.toml", format!("{DRILL}[oracles]\noff = {{ views_agre = \"it is late\" }}\n"));
    insta::assert_snapshot!(place.told(&["run many.toml --engine turmoil", "run oracle.toml"]));
}

#[test]
fn an_artifact_or_report_that_was_cut_off_or_is_another_says_so() {
    let place = Place::new("artifacts");
    let artifact =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/artifacts/documents-agree-11.json"))
            .expect("an artifact is kept");
    place.file("cut.json", &artifact[..900]);
    place.file("empty.json", "");
    place.file("later.json", artifact.replace("\"format\": 2", "\"format\": 3"));
    place.file("whole.json", artifact);
    place.file("newer.json", "{\"format\": 99, \"version\": \"9.9.9\"}");
    insta::assert_snapshot!(place.told(&[
        "replay gone.json",
        "replay cut.json",
        "replay empty.json",
        "replay later.json",
        "replay folder",
        "merge gone.json",
        "merge cut.json",
        "merge whole.json",
        "merge newer.json",
        "merge folder",
    ]));
}
