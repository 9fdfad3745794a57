//! What a shard can be asked to play, and what becomes of its findings on the machine that merges.

use std::fs;

use serde_json::Value;

use super::{ended, firedrill, folder, out, output};

/// Every partition fails this drill.
const TOO_STRICT: &str = "time_limit = '10s'\nnodes.count = 2\nexpect = [{ never = { event.suspect = 'any' }, in_fuzz = 'every' }]\n";

#[test]
fn merge_writes_the_finding_that_it_annotates() {
    let shard = folder("finding-shard");
    fs::write(shard.join("drill.toml"), TOO_STRICT).unwrap();
    let fuzz = ["fuzz", "drill.toml", "--faults", "partition", "--seeds", "0..2", "--format", "json"];
    let played = output(firedrill(&fuzz).current_dir(&shard));
    ended(&played, 1);
    let mut report: Value = serde_json::from_str(&out(&played)).unwrap();

    let elsewhere = folder("finding-merge");
    let run = |arguments: &[&str]| output(firedrill(arguments).current_dir(&elsewhere));
    let annotated = |report: &Value| {
        fs::write(elsewhere.join("report.json"), report.to_string()).unwrap();
        let merged = run(&["merge", "report.json", "--format", "github"]);
        ended(&merged, 1);

        // Annotations have paths from the root of the enclosing repository.
        let text = out(&merged);
        let path = text.split_once("::error file=").unwrap().1.split(',').next().unwrap();
        path[path.rfind("findings/").unwrap()..].to_owned()
    };

    let file = annotated(&report);
    ended(&run(&["run", &file]), 1);
    assert_eq!(annotated(&report), file, "merging again makes no copy");

    fs::write(elsewhere.join(&file), "# mine").unwrap();
    ended(&run(&["run", &annotated(&report)]), 1);
    assert_eq!(fs::read_to_string(elsewhere.join(&file)).unwrap(), "# mine");

    report["failures"][0]["causes"][0]["found"]["name"] = "../outside".into();
    assert_eq!(annotated(&report), "findings/..-outside.toml");
    assert!(!elsewhere.join("outside.toml").exists());
}

#[cfg(unix)]
#[test]
fn a_shard_plays_the_chosen_faults_on_the_chosen_engine_with_failover_and_netting() {
    let bin = std::path::Path::new(env!("CARGO_BIN_EXE_firedrill")).parent().unwrap();
    let mut pod = std::process::Command::new("sh");
    pod.arg(super::root().join("deploy/fuzz-shard.sh"))
        .env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()))
        .env_remove("GITHUB_STEP_SUMMARY")
        .envs([("JOB_COMPLETION_INDEX", "0"), ("FIREDRILL_SHARDS", "1"), ("FIREDRILL_SEEDS", "0..1")])
        .envs([("FIREDRILL_ENGINE", "event"), ("FIREDRILL_FAULTS", "partition")])
        .env("FIREDRILL_RESULTS", folder("chosen-shard"));

    let shard = output(&mut pod);
    ended(&shard, 0);
    let report: Value = serde_json::from_str(&out(&shard)).unwrap();
    assert_eq!(report["profile"], "promises");
    assert_eq!(report["mix"]["engine"], "event");
    assert_eq!(report["faults"], serde_json::json!(["partition"]));
}
