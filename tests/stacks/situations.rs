//! Campaigns go through the table of situations, and report what each service has survived.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::{Value, json};

use super::{IDLE, Stack, assert_has};

pub(super) const PYTHON: &str = "python3 -S counter.py";

/// A stack whose `db` counts requests. `more` continues the table of that service.
pub(super) fn counter(more: &str) -> Stack {
    Stack::new(&format!(
        "[service.db]\nprogram = '{PYTHON} serve'\nready.port = 9000\ndependency = true\n{more}"
    ))
    .with("counter.py", include_str!("counter.py"))
}

pub(super) fn edited(stack: Stack, from: &str, to: &str) -> Stack {
    let text = stack.read("stack.toml");
    assert!(text.contains(from), "{text}");
    stack.with("stack.toml", &text.replace(from, to))
}

fn without_time_limit(stack: Stack) -> Stack {
    edited(stack, "time_limit = '5s'", "")
}

/// The cells with at least one drill of this result, as `SERVICE SITUATION`.
pub(super) fn cells(report: &Value, result: &str) -> Vec<String> {
    cells_where(report, |cell| cell[result].as_u64() > Some(0))
}

pub(super) fn cells_with_doubt(report: &Value, doubt: &str) -> Vec<String> {
    cells_where(report, |cell| cell["doubts"] == json!([doubt]))
}

pub(super) fn cells_where(report: &Value, is_wanted: impl Fn(&Value) -> bool) -> Vec<String> {
    let all = report["survival"]["cells"].as_array().unwrap().iter();
    let name = |cell: &Value| ["service", "situation"].map(|key| cell[key].as_str().unwrap()).join(" ");
    all.filter(|cell| is_wanted(cell)).map(name).collect()
}

pub(super) fn campaign(stack: &Stack, faults: &str, seeds: u64, exit_code: i32) -> Value {
    let report = stack
        .json(&format!("fuzz stack.toml --faults {faults} --seeds 0..{seeds} --shrink-for 0s"), exit_code);
    assert!(report["survival"]["round"].as_u64() <= Some(seeds), "{}", report["survival"]);
    report
}

/// A second start and a clock step fail the same check.
pub(crate) fn fears_two_faults() -> Stack {
    Stack::new(&format!(
        "fuzz.faults = ['stop', 'pause', 'clock_step']
service.db = {{ {IDLE}, dependency = true }}
service.app = {{ setup = 'date +%s >began', program = 'sh -c \"echo >>starts; exec sleep 1000\"' }}
check = [{{ name = 'sound', on = 'app', after_recovery = 'test $(wc -l <starts) = 1; test $(date +%s) -gt $(cat began)' }}]"
    ))
}

#[tier::ci]
#[test]
fn one_round_tries_every_cell_once_and_shards_merge_to_the_same_table() {
    let stack = Stack::new(&format!("[service.db]\n{IDLE}\ndependency = true\n[service.app]\n{IDLE}"))
        .judging_nothing();
    let fuzz = "fuzz stack.toml --seeds 4711..4728";
    let table = &stack.json(fuzz, 0)["survival"];
    assert_eq!(table["round"], 17);

    let manual = include_str!("../../docs/reference/stacks.md");
    let mut situations = BTreeSet::new();
    for cell in table["cells"].as_array().unwrap() {
        let drills = cell["survived"].as_u64().unwrap() + cell["inconclusive"].as_u64().unwrap();
        assert_eq!(drills, u64::from(cell["obstacle"].is_null()), "{cell}");

        let situation = cell["situation"].as_str().unwrap();
        assert!(manual.contains(situation), "{situation}");
        assert!(cell["service"] == "app" || !situation.starts_with("clock"), "a dependency keeps its clock");
        situations.insert(situation);
    }
    assert!(
        situations.contains("long outage") && !situations.contains("full disk"),
        "neither service writes data"
    );

    let shard = |index| stack.json(&format!("{fuzz} --jobs 1 --shard {index}/2"), 0).to_string();
    let [first, second] = [1, 2].map(shard);
    let stack = stack.with("1.json", &first).with("2.json", &second);
    assert_eq!(&stack.json("merge 2.json 1.json", 0)["survival"], table);
}

#[tier::ci]
#[test]
fn a_cell_keeps_a_drill_for_each_distinct_failure() {
    // The second start decides which check fails.
    let program = "sh -c 'od -An -N1 -tu1 /dev/urandom >>starts; exec sleep 1000'";
    let check = |name: &str, rest: u8| {
        format!(
            "{{ name = '{name}', on = 'app', after_recovery = 'test $(wc -l <starts) = 1 || test $(($(tail -n1 starts) % 2)) != {rest}' }}"
        )
    };
    let stack = Stack::new(&format!(
        "service.app.program = \"{program}\"\ncheck = [{}, {}]",
        check("odd", 0),
        check("even", 1)
    ));

    let report = stack.json("fuzz stack.toml --faults stop --seeds 0..24 --shrink-for 0s", 1);
    let cell = &report["survival"]["cells"][0];
    let examples = [&cell["example"], &cell["further_examples"][0]];
    assert_eq!(cell["further_examples"].as_array().map(Vec::len), Some(1), "{cell}");
    assert_ne!(examples[0]["identity"], examples[1]["identity"]);

    for example in examples {
        stack.json(&format!("run findings/{}.toml", example["kept"]["name"].as_str().unwrap()), 1);
    }
}

#[tier::ci]
#[test]
fn each_failing_cell_keeps_a_drill_and_the_terminal_and_the_job_summary_show_the_table() {
    let stack = fears_two_faults();
    let report = stack.json("fuzz stack.toml --seeds 0..11 --shrink-for 0s", 1);
    assert_eq!(report["failures"].as_array().unwrap().len(), 1);
    assert_eq!(cells(&report, "failed"), ["app deploy", "app clock back"]);

    let stack = stack.with("report.json", &report.to_string());
    let mut merge = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    merge
        .args(["merge", "report.json", "--verbose", "--kept", "merged"])
        .current_dir(&stack.0)
        .env("GITHUB_STEP_SUMMARY", "summary.md");
    let text = String::from_utf8(merge.output().unwrap().stdout).unwrap();

    let words = Value::from(text.split_whitespace().collect::<Vec<_>>().join(" "));
    assert_has(&words, "app db deploy FAILED 1 of 1 not judged crash not tried not tried");
    for note in [
        "add `failover = true`",
        "shortened to fit the `time_limit` of 5 s",
        "No host sent steady requests to db",
    ] {
        assert_has(&words, note);
    }
    assert_has(&stack.read("summary.md").into(), "| deploy | ❌ **FAILED 1 of 1** | not judged |");

    let all = report["survival"]["cells"].as_array().unwrap();
    for cell in all.iter().filter(|cell| cell["failed"] == 1) {
        let name = cell["example"]["kept"]["name"].as_str().unwrap();
        assert_eq!(stack.read(&format!("findings/{name}.toml")), stack.read(&format!("merged/{name}.toml")));
        stack.json(&format!("run findings/{name}.toml"), 1);
    }
}

#[tier::ci]
#[test]
fn a_deploy_and_a_long_pause_strike_inside_a_job() {
    let stack =
        counter(&format!("faults = []\n[service.app]\nprogram = '{PYTHON} work'\ndepends_on = ['db']"));
    let report = campaign(&without_time_limit(stack), "stop,pause", 7, 1);
    assert_eq!(cells(&report, "failed"), ["app deploy", "app long pause"]);
}

#[tier::ci]
#[test]
fn a_connection_breaks_again_while_it_reconnects() {
    let stack = counter(&format!("[service.app]\nprogram = '{PYTHON} reconnect'\ndepends_on = ['db']"));
    let report = campaign(&without_time_limit(stack), "reset", 7, 1);
    assert_eq!(cells(&report, "failed"), ["db broken reconnect"]);
}

#[test]
fn a_dependency_stays_away_for_a_minute_unless_the_file_limits_the_drill() {
    let stack = Stack::new(&format!(
        "[service.db]\n{IDLE}\ndependency = true\n[service.app]\nprogram = 'sleep 60'\nfaults = []"
    ))
    .judging_nothing();
    campaign(&stack, "stop", 5, 0);
    // The program ends after a minute without any fault too, so no cell is blamed.
    let report = campaign(&without_time_limit(stack), "stop", 5, 1);
    assert_eq!(cells_with_doubt(&report, "other_failure"), ["db long outage"]);
    assert_eq!(cells(&report, "failed"), [""; 0]);
}

#[tier::ci]
#[test]
fn a_service_goes_down_several_times_and_also_while_it_recovers() {
    let recovers = "[ ! -e recovering ] || touch interrupted; echo >>boots; touch recovering; sync; sleep 0.1; echo >>log; sleep 0.1; rm recovering; sync";
    let stack = Stack::new(
        "service.db.program = 'sh db'
check = [{ name = 'untroubled', after_recovery = 'test $(wc -l <boots) -lt 4 || test ! -e interrupted' }]",
    );

    let stack = without_time_limit(stack.with("db", &format!("{recovers}; exec sleep 1000")));
    assert_eq!(
        cells(&campaign(&stack, "stop,crash,kill", 21, 1), "failed"),
        ["db deploy", "db crash", "db power loss"]
    );
}

#[tier::ci]
#[test]
fn a_dependency_fails_while_no_load_arrives_unless_the_client_lists_its_faults() {
    let stack = without_time_limit(counter(&format!(
        "disposable = true\n[service.app]\nprogram = '{PYTHON} idle'\nfaults = []\n[client.user]\nprogram = '{PYTHON} load app'"
    )));
    assert_eq!(cells(&campaign(&stack, "stop,pause", 5, 1), "failed"), ["db outage while idle"]);

    let stack = edited(stack, "[client.user]", "[client.user]\nfaults = []");
    assert_has(&campaign(&stack, "stop,pause", 5, 0)["survival"], "does not allow pausing the clients");
}

#[tier::ci]
#[test]
fn a_dns_failure_counts_only_after_a_lookup_and_the_table_marks_an_exit() {
    let check =
        "[[check]]\nname = 'runs'\non = 'app'\nafter_recovery = '! grep -qs ^State:.T /proc/*/status'";
    let stack = counter(&format!("faults = []\n[service.app]\nprogram = '{PYTHON} resolve db'\n{check}"));
    assert_eq!(cells(&campaign(&stack, "dns_failure,restart", 5, 0), "with_exit"), ["app DNS failure"]);

    let stack = edited(stack, "resolve db", "resolve 10.0.0.2");
    let (_, text, _) = stack.call("fuzz stack.toml --faults dns_failure,restart --seeds 0..5 --verbose");
    assert!(text.contains("Not tried: DNS failure (app): the fault had no effect."), "{text}");
}
