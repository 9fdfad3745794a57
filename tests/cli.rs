//! The command as its users meet it: the real binary, its words and its exit codes.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use serde_json::Value;

const DRILL: &str = "scenarios/gossip/partition-heal.toml";

fn firedrill(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args(arguments)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("the command starts")
}

fn out(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[track_caller]
fn ended(output: &Output, code: i32) {
    assert_eq!(output.status.code(), Some(code), "\n{}\n{}", out(output), err(output));
}

/// A fresh folder for one test.
fn folder(name: &str) -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("an old folder can be removed");
    }
    fs::create_dir_all(&folder).expect("a folder can be made");
    folder
}

/// Writes a scenario and gives its path.
fn scenario(test: &str, name: &str, text: &str) -> String {
    let path = folder(test).join(format!("{name}.toml"));
    fs::write(&path, text).expect("a scenario can be written");
    path.to_string_lossy().into_owned()
}

/// Two nodes of which one is killed, with an expectation that cannot hold.
const FAILS: &str = r#"name = "fails"
about = "One of two nodes is killed, and the file wrongly expects that nobody notices."
time_limit = "20s"
[nodes]
names = ["a", "b"]
[[step]]
at = "5s"
kill = "b"
[[expect]]
at_end = { view = { on = "a", members = ["a", "b"] } }
"#;

#[test]
fn alone_it_teaches() {
    let output = firedrill(&[]);
    ended(&output, 0);
    for word in
        ["firedrill init", "scenarios/gossip/partition-heal.toml", "explain", "help servers", "validate"]
    {
        assert!(out(&output).contains(word), "{word} is missing from\n{}", out(&output));
    }
}

#[test]
fn who_has_a_server_is_led_to_its_drills() {
    for (arguments, words) in [
        (&[][..], ["firedrill init --program", "firedrill help servers", "firedrill list programs"]),
        (&["fuzz", "--help"], ["[FILE]", "firedrill fuzz drill.toml", "--budget 10min"]),
        (&["help", "servers"], ["write = ", "firedrill run stack.toml", "guides/servers.md"]),
    ] {
        let output = firedrill(arguments);
        ended(&output, 0);
        for word in words {
            assert!(out(&output).contains(word), "{word} is missing from\n{}", out(&output));
        }
    }
}

#[test]
fn help_explains_topics_and_commands_and_suggests_for_what_is_neither() {
    for (name, word) in
        [("output", "firedrill explain FILE"), ("exit-codes", "INCOMPLETE"), ("run", "Usage: firedrill run")]
    {
        let output = firedrill(&["help", name]);
        ended(&output, 0);
        assert!(out(&output).contains(word), "{word} is missing from\n{}", out(&output));
    }
    let all = firedrill(&["help"]);
    assert_eq!(out(&all), out(&firedrill(&[])), "without a topic it is the help of the command");
    let all = out(&all);
    let commands = all.lines().skip_while(|line| *line != "Commands:").take_while(|line| *line != "Options:");
    let commands = commands.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let commands: Vec<&str> = commands.filter(|command| !command.is_empty()).collect();
    assert_eq!(commands[..6], ["init", "run", "fuzz", "explain", "look", "keep"], "{all}");
    assert!(commands.contains(&"why") && commands.contains(&"completions"), "{all}");
    for command in commands {
        assert!(
            out(&firedrill(&["help", command])).contains(&format!("Usage: firedrill {command}")),
            "{command}"
        );
    }
    let typo = firedrill(&["help", "sceanrio"]);
    ended(&typo, 2);
    assert!(err(&typo).contains("'scenario'"), "{}", err(&typo));
}

#[cfg(unix)]
#[test]
fn a_shell_completes_commands_topics_and_names() {
    let script = "set -e; source <(\"$0\" completions bash)
        complete_last() { COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1)); _firedrill firedrill \"${!#}\" \"${@: -2:1}\"; echo \"${COMPREPLY[@]}\"; }
        complete_last firedrill va
        complete_last firedrill help exi
        complete_last firedrill run --sabotage refutation_l";
    let output = Command::new("bash").args(["-c", script, env!("CARGO_BIN_EXE_firedrill")]).output();
    let output = output.expect("bash starts");
    ended(&output, 0);
    assert_eq!(out(&output), "validate\nexit-codes\nrefutation_leaps refutation_limited\n");
    for shell in ["elvish", "fish", "powershell", "zsh"] {
        let output = firedrill(&["completions", shell]);
        ended(&output, 0);
        assert!(out(&output).contains("sabotage"), "{shell}");
    }
}

#[test]
fn a_typo_gets_a_suggestion() {
    let verb = firedrill(&["vaildate"]);
    ended(&verb, 2);
    assert!(err(&verb).contains("'validate'"), "{}", err(&verb));
    let flag = firedrill(&["run", "--sed", "7", DRILL]);
    ended(&flag, 2);
    assert!(err(&flag).contains("'--seed'"), "{}", err(&flag));
}

#[test]
fn two_scenarios_of_a_folder_have_two_names() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("two-scenarios");
    std::fs::create_dir_all(&folder).expect("a folder");
    for file in ["a.toml", "b.toml"] {
        std::fs::copy(DRILL, folder.join(file)).expect("a copy");
    }
    let output = firedrill(&["validate", &folder.display().to_string()]);
    ended(&output, 2);
    assert!(err(&output).contains("has the name `partition-heal`, and so has"), "{}", err(&output));
}

#[test]
fn a_missing_file_is_named() {
    let output = firedrill(&["run", "scenarios/no-such-drill.toml"]);
    ended(&output, 2);
    assert!(err(&output).contains("scenarios/no-such-drill.toml does not exist"), "{}", err(&output));
}

#[test]
fn an_empty_folder_runs_nothing_and_says_so() {
    let empty = folder("empty");
    let output = firedrill(&["run", &empty.to_string_lossy()]);
    ended(&output, 4);
    assert!(err(&output).contains("nothing ran"), "{}", err(&output));
}

#[test]
fn broken_toml_is_shown_with_its_line() {
    let path = scenario("broken", "broken", "name = \"broken\"\nabout = \n");
    let output = firedrill(&["run", &path]);
    ended(&output, 2);
    assert!(err(&output).contains("broken.toml:2"), "{}", err(&output));
    assert!(out(&output).is_empty(), "{}", out(&output));
}

#[test]
fn an_unknown_key_gets_a_suggestion_and_runs_nothing() {
    let path = scenario("typo", "fails", &FAILS.replace("time_limit", "time_limti"));
    for verb in ["run", "validate"] {
        let output = firedrill(&[verb, &path]);
        ended(&output, 2);
        assert!(err(&output).contains("time_limit"), "{}", err(&output));
    }
}

#[test]
fn a_passing_drill_fits_a_screen() {
    let text = out(&firedrill(&["run", "scenarios/issuance/failover-drill.toml"]));
    for words in
        ["kill drill-a", "promotes itself", "stands down", "--verbose shows", "PASS  15 expectations"]
    {
        assert!(text.contains(words), "{words} is missing from\n{text}");
    }
    assert!(text.lines().count() <= 45, "{text}");
}

#[test]
fn a_passing_drill_is_told_in_full() {
    let output = firedrill(&["run", DRILL, "--verbose"]);
    ended(&output, 0);
    let text = out(&output);
    for word in ["partition-heal", "seed", "engine", "recovered", "limit", "digest", "PASS", "▲", "✓"] {
        assert!(text.contains(word), "{word} is missing from\n{text}");
    }
    assert!(!text.contains('\u{1b}'), "colours were written to something that is no terminal:\n{text}");
}

#[test]
fn a_failed_expectation_shows_its_line_and_ends_with_a_command_that_fails_again() {
    let path = scenario("failed", "fails", FAILS);
    let output = firedrill(&["run", &path, "--seed", "3"]);
    ended(&output, 1);
    let text = out(&output);
    assert!(text.contains("at_end = { view"), "the line is missing from\n{text}");
    let last = text.lines().last().unwrap_or_default().to_owned();
    assert!(last.contains("--seed 3 --engine event --wire "), "{last}");
    let again = Command::new("sh").args(["-c", &last]).output().expect("a shell starts");
    ended(&again, 1);
    let digest = |text: &str| text.lines().find(|line| line.contains("digest")).map(str::to_owned);
    assert!(digest(&text).is_some());
    assert_eq!(digest(&out(&again)), digest(&text), "the pasted command ran something else");
}

#[test]
fn a_failing_drill_shrinks_to_a_file_that_fails_again_as_its_comment_says() {
    let more = FAILS.replace("[\"a\", \"b\"]", "[\"a\", \"b\", \"c\"]");
    let more = more.replace("[[expect]]", "[[step]]\nat = \"9s\"\nisolate = \"c\"\nfor = \"3s\"\n[[expect]]");
    let path = scenario("shrink", "fails", &more);
    let small = PathBuf::from(&path).with_file_name("small.toml");
    let output = firedrill(&["shrink", &path, "--seed", "3", "-o", &small.to_string_lossy()]);
    ended(&output, 0);
    assert!(err(&output).contains("2 steps, 3 hosts to 1 step, 2 hosts"), "{}", err(&output));
    assert!(out(&output).is_empty(), "{}", out(&output));
    let text = fs::read_to_string(&small).expect("the small drill is there");
    assert!(text.contains("Seen instead:") && !text.contains("isolate"), "{text}");
    // The file is read on other machines, so it calls the command by its name, wherever it was called from.
    let command = text.lines().find_map(|line| line.strip_prefix("# Run: firedrill ")).expect("a command");
    ended(&firedrill(&command.split_whitespace().collect::<Vec<_>>()), 1);
    let pasted = err(&output).lines().last().unwrap_or_default().to_owned();
    let again = Command::new("sh").args(["-c", &pasted]).output().expect("a shell starts");
    ended(&again, 1);
    let piped = firedrill(&["shrink", &path, "--seed", "3"]);
    ended(&piped, 0);
    let drill =
        |text: &str| text.lines().filter(|line| !line.starts_with("# Run")).collect::<Vec<_>>().join("\n");
    assert_eq!(drill(&out(&piped)), drill(&text), "another shrink gives another drill");
}

#[test]
fn nothing_is_shrunk_where_nothing_fails_or_nothing_is_understood() {
    let passes = firedrill(&["shrink", DRILL]);
    ended(&passes, 4);
    assert!(err(&passes).contains("passes with seed"), "{}", err(&passes));
    let guard = firedrill(&["shrink", DRILL, "--sabotage", "refutatoin"]);
    ended(&guard, 2);
    assert!(err(&guard).contains("similar value exists: 'refutation'"), "{}", err(&guard));
    let path = scenario("shrink-self", "fails", FAILS);
    let itself = firedrill(&["shrink", &path, "-o", &path]);
    ended(&itself, 2);
    assert_eq!(fs::read_to_string(&path).expect("the drill is there"), FAILS, "it was written over");
    ended(&firedrill(&["shrink", "no-such-drill.toml"]), 2);
    ended(&firedrill(&["shrink", &path, "--budget", "soon"]), 2);
}

/// A full disk shows when the drill is written, and not before.
#[cfg(target_os = "linux")]
#[test]
fn a_small_drill_that_cannot_be_written_is_not_lost() {
    let path = scenario("shrink-unwritable", "fails", FAILS);
    let output = firedrill(&["shrink", &path, "-o", "/dev/full"]);
    ended(&output, 2);
    assert!(err(&output).contains("/dev/full cannot be written: the disk is full"), "{}", err(&output));
    assert!(
        out(&output).contains("# Run: firedrill run") && out(&output).contains("kill = "),
        "{}",
        out(&output)
    );
}

#[test]
fn a_drill_that_fails_only_without_a_guard_says_so_when_it_is_shrunk_with_it() {
    let sabotaged = "scenarios/gossip/clock-back-restart.toml";
    let small = folder("shrink-guard").join("small.toml").to_string_lossy().into_owned();
    ended(&firedrill(&["shrink", sabotaged, "--sabotage", "refutation", "-o", &small]), 0);
    let passes = firedrill(&["shrink", &small]);
    ended(&passes, 4);
    assert!(err(&passes).contains("add --sabotage refutation"), "{}", err(&passes));
    ended(&firedrill(&["shrink", &small, "--sabotage", "refutation"]), 0);
    assert!(!err(&firedrill(&["shrink", sabotaged])).contains("--sabotage"), "a hint at nothing");
}

#[tier::ci]
#[test]
fn a_drill_names_the_guards_that_it_needs() {
    let all = |path: &str| firedrill(&["run", path, "--sabotage", "all"]);
    let incident = all("scenarios/gossip/clock-back-restart.toml");
    ended(&incident, 0);
    assert!(out(&incident).contains("refutation_pushed"), "{}", out(&incident));
    assert!(
        !out(&incident).contains("push_jitter"),
        "it is missed when nothing happens:\n{}",
        out(&incident)
    );
    let fails = scenario("guards", "fails", FAILS);
    assert!(err(&all(&fails)).contains("fails with every guard on"), "{}", err(&all(&fails)));
    ended(&firedrill(&["run", &fails, "--sabotage", "all", "--twice"]), 2);
}

#[tier::ci]
#[cfg(unix)]
#[test]
fn a_pipe_whose_reader_is_gone_ends_every_command_quietly_and_changes_no_verdict() {
    let failing = scenario("pipe", "fails", FAILS);
    // The reader is gone before anything is written.
    let into_closed = |stream: &str, arguments: &[&str]| {
        let script = format!("sleep 0.3; exec \"$0\" \"$@\" {stream}");
        let (read, write) = std::io::pipe().expect("a pipe");
        let mut command = Command::new("sh");
        command.args(["-c", &script, env!("CARGO_BIN_EXE_firedrill")]).args(arguments);
        command.current_dir(env!("CARGO_MANIFEST_DIR")).stdin(write);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = command.spawn().expect("a shell starts");
        drop((command, read));
        child.wait_with_output().expect("the command ends")
    };
    let artifact = "tests/artifacts/documents-agree-11.json";
    let all: &[&[&str]] = &[
        &["run", DRILL],
        &["explain", DRILL],
        &["explain", DRILL, "--format", "json"],
        &["replay", artifact],
        &["shrink", &failing],
        &["fuzz", "--seeds", "2..5", "--quiet"],
        &["fuzz", "--seeds", "2..5", "--quiet", "--format", "sarif"],
        &["list", "verbs"],
        &["schema"],
        &["fuzz", "--help"],
    ];
    for arguments in all {
        let quiet = into_closed(">&0", arguments);
        ended(&quiet, 0);
        let noise = err(&quiet);
        assert!(!noise.contains("panicked") && !noise.contains("error"), "{arguments:?}: {noise}");
    }
    let told = into_closed("2>&0", &["fuzz", "--seeds", "2..5"]);
    ended(&told, 0);
    assert!(out(&told).contains("PASS"), "the report was lost with the remarks: {}", out(&told));
    ended(&into_closed("2>&0", &["run", "no-such-drill.toml"]), 2);
}

#[test]
fn an_artifact_shrinks_as_it_was_recorded() {
    use firedrill_drills::artifact::Artifact;
    use firedrill_drills::drill::{RunOptions, run};
    use firedrill_drills::engine::{EngineKind, Wire};
    use firedrill_drills::scenario::{LoadOptions, Scenario};

    let path = PathBuf::from(scenario("shrink-artifact", "fails", FAILS));
    let drill = Scenario::load(&path, LoadOptions::for_engine(EngineKind::Event)).expect("it is valid");
    let options = RunOptions {
        seed: Some(5),
        wire: Some(Wire::Full),
        keep_trail: true,
        keep_schedule: true,
        ..RunOptions::default()
    };
    let outcome = run(&drill, &options).expect("it runs");
    let artifact = path.with_extension("json");
    fs::write(&artifact, Artifact::new(&drill, &options, &outcome).to_json()).expect("it can be written");
    let output = firedrill(&["shrink", &artifact.to_string_lossy()]);
    ended(&output, 0);
    for part in ["seed 5.", "--wire full", "kill = "] {
        assert!(out(&output).contains(part), "{part} is missing from\n{}", out(&output));
    }
}

#[test]
fn a_cluster_that_cannot_agree_fails_its_liveness() {
    let text = FAILS.split("[[step]]").next().unwrap_or_default();
    let path = scenario("liveness", "fails", &format!("{text}[net]\nloss = \"100%\"\n"));
    let output = firedrill(&["run", &path]);
    ended(&output, 3);
    assert!(out(&output).contains("did not recover within"), "{}", out(&output));
}

#[test]
fn json_is_one_object_a_line_and_names_what_scripts_need() {
    let failing = scenario("json", "fails", FAILS);
    let output = firedrill(&["run", DRILL, &failing, "--format", "json"]);
    ended(&output, 1);
    let documents: Vec<Value> =
        out(&output).lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect();
    let verdicts: Vec<_> = documents.iter().map(|document| &document["verdict"]).collect();
    assert_eq!(verdicts, ["pass", "expectation"]);
    for key in ["scenario", "seed", "engine", "wire", "digest", "expectations", "numbers", "timeline"] {
        assert!(!documents[0][key].is_null(), "{key} is missing");
    }
    assert_eq!(documents[0]["digest"].as_str().map(str::len), Some(32));
}

#[test]
fn several_drills_take_a_line_each_and_the_gravest_decides() {
    let failing = scenario("several", "fails", FAILS);
    let output = firedrill(&["run", DRILL, &failing]);
    ended(&output, 1);
    let text = out(&output);
    assert!(text.contains("2 drills: 1 passed, 1 failed"), "{text}");
    assert!(!text.contains("timers"), "several drills must not be told in full:\n{text}");
}

#[test]
fn quiet_gives_a_line_each_to_the_pass_the_system_and_what_the_pass_rests_on() {
    let output = firedrill(&["run", "--quiet", DRILL]);
    ended(&output, 0);
    let text = out(&output);
    assert!(text.lines().count() == 3 && text.contains("operations acknowledged"), "{text}");
    assert!(text.contains("built-in cluster"), "{text}");
}

#[test]
fn a_watched_drill_is_the_same_run_and_through_a_pipe_it_is_plain_lines() {
    let output = firedrill(&["run", DRILL, "--watch"]);
    ended(&output, 0);
    let (watched, told) = (out(&output), out(&firedrill(&["run", DRILL])));
    assert!(!watched.contains('\u{1b}') && err(&output).is_empty(), "{watched}{}", err(&output));
    let digest = |text: &str| text.lines().find(|line| line.contains("digest")).map(str::to_owned);
    assert_eq!(digest(&watched), digest(&told));
    assert!(digest(&told).is_some());
    // The lines of the timeline are next to the lanes.
    for line in ["▲            ▲            ▲            ▲            ▲    partition [a, b] [c, d]", "PASS"]
    {
        assert!(watched.contains(line), "{line} is missing from\n{watched}");
    }
}

#[test]
fn a_speed_holds_through_a_pipe_too() {
    let path = scenario("speed", "fails", FAILS);
    #[expect(clippy::disallowed_methods, reason = "the pace is what is tested")]
    let start = std::time::Instant::now();
    let output = firedrill(&["run", &path, "--watch", "--speed", "20x"]);
    let took = start.elapsed();
    ended(&output, 1);
    assert!(took >= Duration::from_secs(1), "20 simulated seconds took {took:?}");
    for nonsense in ["0", "-1", "fast", "x", "1.2.3"] {
        let output = firedrill(&["run", &path, "--watch", &format!("--speed={nonsense}")]);
        ended(&output, 2);
        assert!(err(&output).contains("such as 1x, 10x"), "{}", err(&output));
    }
}

#[test]
fn a_drawing_is_all_of_standard_output_and_ends_as_the_drill() {
    let path = scenario("drawn", "fails", FAILS);
    let perfetto = firedrill(&["run", &path, "--format", "perfetto"]);
    ended(&perfetto, 1);
    let document: Value = serde_json::from_str(&out(&perfetto)).expect("it is one JSON document");
    assert_eq!(document["otherData"]["verdict"], "expectation");
    let mermaid = firedrill(&["run", &path, "--format", "mermaid"]);
    ended(&mermaid, 1);
    assert!(out(&mermaid).starts_with("sequenceDiagram\n") && out(&mermaid).contains("FAIL"));
    assert!(err(&mermaid).contains("```mermaid"), "{}", err(&mermaid));
}

#[test]
fn what_shows_one_run_refuses_several_and_says_what_to_do() {
    for option in ["--format=perfetto", "--format=mermaid", "--watch", "--report=all.html"] {
        let output = firedrill(&["run", "scenarios/netting", option]);
        ended(&output, 2);
        assert!(err(&output).contains("name one scenario"), "{}", err(&output));
        assert!(out(&output).is_empty(), "{}", out(&output));
    }
    let twice = firedrill(&["run", DRILL, "--twice", "--format", "mermaid"]);
    ended(&twice, 2);
    assert!(err(&twice).contains("leave out --twice"), "{}", err(&twice));
    let campaign = firedrill(&["fuzz", "--format", "perfetto"]);
    ended(&campaign, 2);
    assert!(err(&campaign).contains("possible values: text, json"), "{}", err(&campaign));
}

#[test]
fn the_seed_decides_the_digest() {
    let digest = |seed: &str| {
        let output = firedrill(&["run", DRILL, "--seed", seed, "--format", "json"]);
        let document: Value = serde_json::from_str(&out(&output)).expect("a document");
        assert_eq!(document["seed"].to_string(), seed);
        document["digest"].to_string()
    };
    assert_eq!(digest("7"), digest("7"));
    assert_ne!(digest("7"), digest("8"));
    assert_eq!(digest("18446744073709551615").len(), 34);
}

#[test]
fn twice_compares_two_runs() {
    for engine in ["event", "turmoil"] {
        let output = firedrill(&["run", DRILL, "--twice", "--engine", engine]);
        ended(&output, 0);
        assert!(out(&output).contains("with identical events"), "{}", out(&output));
    }
}

#[test]
fn a_drill_called_by_its_name_alone_is_told_with_its_path() {
    for (name, path) in [("partition-heal", DRILL), ("gossip", "scenarios/gossip?")] {
        let output = firedrill(&["run", name]);
        ended(&output, 2);
        assert!(err(&output).contains(&format!("did you mean {path}")), "{}", err(&output));
    }
    assert!(!err(&firedrill(&["run", "no-such-drill"])).contains("did you mean"));
}

#[test]
fn lists_name_what_there_is() {
    let scenarios = firedrill(&["list", "scenarios"]);
    ended(&scenarios, 0);
    assert!(out(&scenarios).contains(DRILL));
    assert_eq!(
        out(&scenarios),
        out(&firedrill(&["list"])),
        "scenarios are what is listed when nobody says what"
    );
    let verbs = firedrill(&["list", "verbs"]);
    ended(&verbs, 0);
    for verb in ["partition", "half_open", "clock_step", "replay_frames"] {
        assert!(out(&verbs).contains(verb), "{}", out(&verbs));
    }
    assert!(out(&verbs).contains("minority"), "{}", out(&verbs));
    let facts = firedrill(&["list", "facts"]);
    ended(&facts, 0);
    for word in ["at_end", "(0 or more) The minimum value.", "{ down = \"b\", on = \"a\" }"] {
        assert!(out(&facts).contains(word), "{}", out(&facts));
    }
    let oracles = firedrill(&["list", "oracles"]);
    ended(&oracles, 0);
    assert!(out(&oracles).contains("counter"), "{}", out(&oracles));
}

#[test]
fn every_shipped_scenario_is_valid() {
    ended(&firedrill(&["validate", "scenarios"]), 0);
}

#[test]
fn the_schema_is_json() {
    let output = firedrill(&["schema"]);
    ended(&output, 0);
    let schema: Value = serde_json::from_str(&out(&output)).expect("the schema is JSON");
    assert!(schema["properties"]["step"].is_object(), "{schema}");
}

/// Interrupts the command after a second, in which it must not have ended.
#[cfg(unix)]
fn interrupted(arguments: &[&str]) -> Output {
    let mut child = Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the command starts");
    std::thread::sleep(Duration::from_secs(1));
    let still_runs = child.try_wait().expect("the child can be asked").is_none();
    assert!(still_runs, "the drill is too short to be interrupted");
    let kill = format!("kill -INT {}", child.id());
    assert!(Command::new("sh").args(["-c", &kill]).status().is_ok_and(|status| status.success()));
    child.wait_with_output().expect("the child ends")
}

#[cfg(unix)]
#[test]
fn ctrl_c_ends_a_long_drill_cleanly() {
    let text = FAILS
        .replace("\"20s\"", "\"8000h\"")
        .replace("\"a\", \"b\"]\n[[step]]", "\"a\", \"b\", \"c\"]\n[[step]]");
    let path = scenario("interrupt", "fails", &text);
    let output = interrupted(&["run", &path]);
    ended(&output, 130);
    assert!(out(&output).contains("INTERRUPTED"), "{}\n{}", out(&output), err(&output));
}

#[cfg(unix)]
#[test]
fn ctrl_c_ends_the_watching_and_judges_nothing() {
    let path = scenario("interrupt-watch", "fails", FAILS);
    let output = interrupted(&["run", &path, "--watch", "--speed", "1x"]);
    ended(&output, 130);
    let text = out(&output);
    assert!(text.contains("INTERRUPTED at ") && !text.contains("kill b") && !text.contains("FAIL"), "{text}");
}

#[test]
fn seeds_are_played_until_one_fails() {
    let output = firedrill(&["run", DRILL, "--seeds", "1..4"]);
    ended(&output, 0);
    assert!(out(&output).contains("3 seeds played, from 1 on: all pass"), "{}", out(&output));
    let failing = scenario("seeds", "fails", FAILS);
    let output = firedrill(&["run", &failing, "--seeds", "7..99"]);
    ended(&output, 1);
    assert!(out(&output).trim_end().ends_with("--seed 7 --engine event --wire fast"), "{}", out(&output));
}
