//! Every flag of `run` and `fuzz`, and every top-level key, on every back end: it has its effect, or it is reported.
//!
//! `sim/turmoil/tests/settings.rs` and `sim/host/tests/proof.rs` cover the drills inside a `#[test]`.

use std::fs;

use serde_json::Value;

use crate::backends::{CLUSTER, Drills, Row, rows};

/// An exit code, and a part of the output.
type Answer = (u8, &'static str);
/// A command line, what its file says, and the answers of the cluster, a state machine and a program.
type Case = (&'static str, &'static str, [Answer; 3]);

const NO_FLAG: Answer = (2, "unexpected argument");
const NO_KEY: Answer = (2, "unknown key");
const CLUSTER_ONLY: Answer = (2, "is for the cluster that comes with firedrill");
/// The state machine of these cases does not implement `System::turmoil`.
const NO_ENGINE: Answer = (2, "this system has no turmoil engine");
const VALID: Answer = (0, "valid");

/// The programs of these cases do no work.
const LENIENT: &str = "fuzz.must_judge = 'nothing'";

/// An expectation that every run misses.
const MISSED: &str = "expect = [{ never = { event = { boots = 'a' } }, in_fuzz = 'every' }]";

#[rustfmt::skip]
const FLAGS: &[Case] = &[
    ("run --seed 7 --format json", "", [(0, "\"seed\":7"); 3]),
    ("run --seeds 0..2 --jobs 2", "", [(0, "2 seeds played"); 3]),
    ("run --twice --verbose", "", [(0, "twice, with identical events"); 3]),
    ("run --watch --speed 1000", "step = [{ at = '1s', isolate = 'a' }]", [(0, "isolate a"); 3]),
    ("run --quiet --report @run.html", "", [(0, "checked"); 3]),
    ("run --history @history.edn", "", [(2, "leave out --history"); 3]),
    ("run --engine turmoil", "", [(0, "turmoil"), NO_ENGINE, CLUSTER_ONLY]),
    ("run --wire full", "", [(0, "full"), NO_FLAG, CLUSTER_ONLY]),
    ("run --sabotage refutation", "", [(0, "refutation"), NO_FLAG, CLUSTER_ONLY]),
    ("fuzz --seeds 0..4 --shard 1/2 --verbose", "", [(0, "step types with an effect"); 3]),
    ("fuzz --seeds 0..4 --shard 1/2 --jobs 1 --quiet --report @fuzz.html", "", [(0, "2 drills"); 3]),
    ("fuzz --seeds 0..4 --fail-fast --keep @kept", MISSED, [(1, "1 of 1"); 3]),
    ("fuzz --seeds 0..2 --accept", LENIENT, [(0, "no failure to accept"); 3]),
    ("fuzz --budget 0s", "", [(4, "no drill was played"); 3]),
    ("fuzz --seeds 18446744073709551614 --seed-from-commit", "", [(2, "--seed-from-commit"); 3]),
    ("fuzz --seeds 0..2 --steer --until-quiet --corpus @corpus --format json", LENIENT, [(0, "\"steered\":true"); 3]),
    ("fuzz --seeds 0..2 --faults kill", LENIENT, [(0, "faults kill"); 3]),
    ("fuzz --faults partiton", "", [(2, "did you mean `partition`?"); 3]),
    ("fuzz --faults kill,corrupt_file", "", [(2, "`corrupt_file`, which these drills cannot have"); 3]),
    ("fuzz --faults kill,-power", "", [(2, "leaves no fault"); 3]),
    ("fuzz --crash-points", "", [(2, "is for drills of programs"), (2, "is for drills of programs"), (2, "no crash point")]),
    ("fuzz --shrink-for soon", "", [(2, "write a number and its unit"); 3]),
    ("fuzz --crash-points --faults kill", "", [(2, "cannot be used with"); 3]),
    ("fuzz --profile netting", "", [(2, "cannot be used with"), NO_FLAG, CLUSTER_ONLY]),
    ("fuzz --seeds 0 --engine turmoil --steer", "", [(0, "--steer has no effect"), NO_ENGINE, CLUSTER_ONLY]),
    ("fuzz --seeds 0..2 --wire fast --faults=-flood", "", [(0, "faults -flood"), NO_FLAG, CLUSTER_ONLY]),
    ("fuzz --wire fast --faults flood", "", [(2, "do not work with --wire fast"), NO_FLAG, CLUSTER_ONLY]),
    ("fuzz --seeds 0 --faults pause --sabotage refutation", "", [(4, "refutation"), NO_FLAG, CLUSTER_ONLY]),
];

#[rustfmt::skip]
const KEYS: &[Case] = &[
    ("run --format json", "", [(0, "\"scenario\":\"case\""); 3]),
    ("run", "name = 'mine'\nabout = 'A story.'", [(0, "A story."); 3]),
    ("run", "finding.seeds = 2", [(0, "with 2 seeds"); 3]),
    ("run --format json", "seed = 9", [(0, "\"seed\":9"); 3]),
    ("run", "step = [{ at = '3s', kill = 'a' }]", [(2, "time limit"); 3]),
    ("run", "step = [{ at = '1s', kill = 'a', for = '500ms' }]\nexpect = [{ from = '1s', by = '2s', event.boots = 'a' }]", [(0, "PASS"); 3]),
    ("run", MISSED, [(1, "FAIL"); 3]),
    ("run", "include = ['absent.toml']", [(2, "absent.toml"); 3]),
    ("run", "net.latency = 'slow'", [(2, "latency"); 3]),
    ("run", "liveness.settle_within = 'soon'", [(2, "settle_within"); 3]),
    ("run", "oracles.off.nothing = 'why'", [(2, "unknown invariant"); 3]),
    ("run", "fails = 'nothing'", [(2, "unknown invariant"); 3]),
    ("run", "config.nothing = 1", [(2, "nothing"); 3]),
    ("run", "config_for.a.nothing = 1", [(2, "nothing"); 3]),
    ("run --format json", "engine = 'turmoil'\ntick = '5ms'", [(0, "\"tick_ms\":5"), CLUSTER_ONLY, CLUSTER_ONLY]),
    ("run --engine event --format json", "engine = 'turmoil'", [(0, "\"engine\":\"event\""), NO_ENGINE, CLUSTER_ONLY]),
    ("run --wire full", "engine = 'turmoil'", [(2, "this file names turmoil"), NO_FLAG, CLUSTER_ONLY]),
    ("run", "tick = '5ms'", [(2, "a setting of turmoil"), CLUSTER_ONLY, CLUSTER_ONLY]),
    ("fuzz --seeds 0", "engine = 'turmoil'", [(0, "1 drill on turmoil"), NO_ENGINE, CLUSTER_ONLY]),
    ("validate", "clients.count = 0", [NO_KEY, (2, "how clients use it"), VALID]),
    ("validate", "workload = [{ increment = 'n', every = '1s' }]", [VALID, NO_KEY, NO_KEY]),
    ("validate", "config_restarted.a = {}", [VALID, NO_KEY, NO_KEY]),
    ("fuzz", "fuzz = { seeds = 2, must_judge = 'nothing' }", [(0, "2 drills"); 3]),
    ("fuzz --seeds 0..2", "fuzz.must_judge = 'any'", [(0, "PASS"), (0, "PASS"), (4, "no situation was judged")]),
    ("fuzz --seeds 0..2", "oracles.off.checked = 'why'", [(0, "PASS"); 3]),
    ("fuzz", "fuzz.finds = 'nothing'", [(2, "unknown invariant"); 3]),
    ("fuzz", "fuzz.known = ['nothing']", [(2, "unknown invariant"); 3]),
    ("fuzz --seeds 0..2", "fuzz = { aim = true, must_judge = 'nothing' }", [(0, "`aim` in [fuzz] has no effect"), (0, "`aim` in [fuzz] has no effect"), (0, "PASS")]),
    ("fuzz --seeds 0..2", "fuzz = { faults = ['kill', 'corrupt_file'], must_judge = 'nothing' }", [(0, "warning: [fuzz] names `corrupt_file`"); 3]),
];

/// Writes `case.toml`: two nodes, and these lines.
fn write_case(drills: &Drills, (_, top, ..): Row, lines: &str) {
    let text = format!("time_limit = '2s'\nnodes.count = 2\n{top}{lines}\n");
    fs::write(drills.folder.join("case.toml"), text).unwrap();
}

/// The cases that a back end does not answer as the table says.
fn mismatches(drills: &Drills, row: Row, column: usize, cases: &[Case]) -> String {
    let mut found = String::new();
    for (line, file, answers) in cases {
        write_case(drills, row, file);
        let (code, out, err) = drills.output(&format!("{line} @case.toml"));

        let printed = format!("{out}{err}");
        let (wanted_code, wanted) = answers[column];
        let unwrapped = printed.split_whitespace().collect::<Vec<_>>().join(" ");
        if code != i32::from(wanted_code) || !unwrapped.contains(wanted) {
            found += &format!(
                "{}: `{line}` with {file:?} ends with {code}, wanted {:?}\n{printed}\n",
                row.0, answers[column]
            );
        }
    }
    found
}

#[tier::ci]
#[test]
fn every_flag_is_honoured_or_reported() {
    let mut found = String::new();
    for (column, row) in rows().enumerate() {
        let drills = Drills::new(row, "flags");
        found += &mismatches(&drills, row, column, FLAGS);
        for written in ["run.html", "fuzz.html", "kept", "corpus"] {
            assert!(drills.folder.join(written).exists(), "{}: {written}\n{found}", row.0);
        }

        for command in ["run", "fuzz"] {
            let lines = FLAGS.iter().filter(|(line, ..)| line.starts_with(command));
            let tried: Vec<&str> = lines.flat_map(|(line, ..)| line.split(' ')).chain(["--help"]).collect();

            let help = drills.call(&format!("{command} --help"), 0);
            let options = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
            let flags =
                options.filter_map(|line| line.split([' ', '[', '=']).find(|word| word.starts_with("--")));
            flags.for_each(|flag| assert!(tried.contains(&flag), "add a case for `{command} {flag}`"));
        }
    }
    assert!(found.is_empty(), "{found}");
}

#[tier::ci]
#[test]
fn every_key_is_honoured_or_reported() {
    let all: Vec<_> = rows().map(|row| (row, Drills::new(row, "keys"))).collect();
    let keys_of = |(row, drills): &(Row, Drills)| -> Vec<String> {
        let schema: Value = serde_json::from_str(&drills.call(&format!("schema {}", row.0), 0)).unwrap();
        schema["properties"].as_object().unwrap().keys().cloned().collect()
    };
    let keys: Vec<_> = all.iter().map(keys_of).collect();

    let mut found = String::new();
    for (column, (row, drills)) in all.iter().enumerate() {
        found += &mismatches(drills, *row, column, KEYS);

        // No reader lets a value of the wrong type pass, so a key that is accepted with one is not read at all.
        for key in keys.iter().flatten().collect::<std::collections::BTreeSet<_>>() {
            write_case(drills, *row, &format!("{key} = true"));
            drills.call("validate @case.toml", 2);
        }
    }
    assert!(found.is_empty(), "{found}");
}

#[test]
fn random_drills_have_the_chosen_faults_targets_and_intensity() {
    for row in rows() {
        let drills = Drills::new(row, "chosen");
        let spares_a = "expect = [{ from = '1ms', never.event.boots = 'a', in_fuzz = 'every' }]";

        for (faults, flag) in [("kill", ""), ("pause", " --faults kill")] {
            let fuzz = format!(
                "fuzz = {{ seeds = 8, faults = ['{faults}'], targets = ['b'], intensity = 1, must_judge = 'nothing' }}"
            );
            write_case(&drills, row, &format!("{spares_a}\n{fuzz}"));

            let report = drills.json(&format!("fuzz @case.toml --keep @kept{flag}"), 0, "");
            let verbs = report["coverage"]["verbs"].as_object().unwrap();
            let fired: Vec<_> =
                verbs.iter().filter(|(_, drills)| **drills != 0).map(|(verb, _)| verb).collect();
            assert_eq!(fired, ["kill", "restart"], "{}", row.0);
            assert!(report["coverage"]["pairs"].get("kill, kill").is_none(), "{}", row.0);
        }
    }
}

#[test]
fn partitions_on_turmoil_expose_a_sabotage_and_the_finding_is_the_same_run() {
    let drills = Drills::new(CLUSTER, "partitions");
    let file = "time_limit = '3s'\nnodes.count = 2\nconfig.cluster = { push_interval_ms = 100, suspicion_timeout_ms = 300 }\n";
    fs::write(drills.folder.join("case.toml"), file).unwrap();

    let campaign = "fuzz @case.toml --faults partition --engine turmoil --sabotage silent_converted --seeds 0..20 --keep @kept";
    let report = drills.json(campaign, 1, "faults");
    let found = &report["failures"][0]["found"];
    assert_eq!(found["steps"][1], 1, "{found}");

    let name = found["name"].as_str().unwrap();
    let replay = drills.json(&format!("replay @kept/{name}.json"), 0, "");
    let run = drills.json(&format!("run @kept/{name}.toml --sabotage silent_converted"), 1, "");
    assert_eq!(run["engine"], "turmoil");
    assert_eq!(run["digest"], replay["digest"]);
    drills.call(&format!("run @kept/{name}.toml"), 0);

    fs::write(drills.folder.join("report.json"), report.to_string()).unwrap();
    drills.says(
        "merge @report.json --kept @kept --format junit",
        1,
        "--faults=partition --engine turmoil --sabotage silent_converted --seeds",
    );
}

#[test]
fn shards_merge_only_if_they_have_the_same_faults() {
    let drills = Drills::new(CLUSTER, "shards");
    write_case(&drills, CLUSTER, "");
    for (file, shard, faults) in [("one", 1, "cut,kill"), ("two", 2, "kill,cut"), ("other", 2, "cut")] {
        let report =
            drills.json(&format!("fuzz @case.toml --seeds 0..4 --shard {shard}/2 --faults {faults}"), 0, "");
        fs::write(drills.folder.join(format!("{file}.json")), report.to_string()).unwrap();
    }

    drills.says("merge @one.json @two.json", 0, "faults cut,kill");
    drills.call("merge @one.json @other.json", 2);
}
