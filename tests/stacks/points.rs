//! Campaigns go through the points of each service, age it, and leave its dependencies silent for long.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::situations::{cells, edited};
use super::{IDLE, Stack, assert_has, lines};

const PYTHON: &str = "python3 -S points.py";
const NOT_BROKEN: &str = "[[check]]\nname = 'sound'\non = 'app'\nafter_recovery = 'test ! -e broken'\n";

/// `PYTHON` in the text stands for the interpreter and `points.py`. The file has no `time_limit`.
fn stack(text: &str) -> Stack {
    let stack = Stack::new(&text.replace("PYTHON", PYTHON)).with("points.py", include_str!("points.py"));
    edited(stack, "time_limit = '5s'", "")
}

fn with_db(text: &str) -> Stack {
    stack(&format!(
        "[service.db]\nprogram = 'PYTHON store'\nready.port = 7000\ndependency = true\ndisposable = true\n{text}"
    ))
}

fn visits(defect: &str) -> Stack {
    with_db(&format!(
        "[client.user]\nprogram = 'PYTHON visits {defect}'\n[[check]]\nname = 'whole'\nafter_recovery = 'PYTHON audit'\n"
    ))
}

fn journal(defect: &str, fuzz: &str) -> Stack {
    stack(&format!(
        "[service.app]\nprogram = 'PYTHON journal {defect}'\nready.port = 7000\nrestart = 'on-failure'\n\
         [client.user]\nprogram = 'PYTHON load'\n{NOT_BROKEN}[fuzz]\nfaults = ['crash']\n{fuzz}"
    ))
}

fn fuzz(stack: &Stack, options: &str, exit_code: i32) -> Value {
    stack.json(&format!("fuzz stack.toml --shrink-for 0s {options}"), exit_code)
}

fn cell<'a>(report: &'a Value, service: &str, situation: &str) -> &'a Value {
    let mut all = report["survival"]["cells"].as_array().unwrap().iter();
    all.find(|cell| cell["service"] == service && cell["situation"] == situation).unwrap()
}

#[tier::needs(python)]
#[test]
fn a_reset_at_a_request_loses_the_request_and_one_at_its_reply_loses_only_the_reply() {
    let outcome = |call: &str| {
        let server = "import socket
listener = socket.create_server(('', 80))
while client := listener.accept()[0]:
    try:
        print('served', client.recv(999).split()[1].decode(), flush=True)
        client.send(b'HTTP/1.0 200 OK\\r\\n\\r\\n')
    except OSError:
        pass
    client.close()";
        let client = "import socket
for path in 'first', 'second', 'third':
    with socket.create_connection(('db', 80)) as db:
        db.send(b'PUT /%s HTTP/1.0\\r\\n\\r\\n' % path.encode())
        try:
            print('told', path, db.recv(999).split()[1].decode(), flush=True)
        except OSError:
            pass";
        let stack = Stack::new(&format!(
            "service.db = {{ program = 'python3 -S db.py', ready.port = 80 }}\nclient.user.program = 'python3 -S user.py'\n\
             step = [{{ when = {{ call = '{call}', kind = 'PUT /second' }}, reset = 'db' }}]"
        ));
        let run = stack.with("db.py", server).with("user.py", client).run(0);
        ["served /second", "told second", "told first", "told third"].map(|part| lines(&run, part).len())
    };

    assert_eq!(outcome("request"), [0, 0, 1, 1]);
    assert_eq!(outcome("reply"), [1, 0, 1, 1]);
}

#[tier::ci]
#[test]
fn the_kind_of_a_directory_does_not_match_its_files_and_a_finding_is_stale_without_its_kind() {
    let stack = |when: &str| {
        Stack::new(&format!(
            "service.db.program = 'sh db.sh'\n\
             step = [{{ when = {{ call = 'create', {when} }}, crash = 'db' }}, {{ at = '3s', restart = 'db' }}]\n[finding]\nseeds = 1"
        ))
        .with("db.sh", "mkdir -p log-1; sleep 1; echo >log-1/data; echo >log-2; sleep 99")
    };

    assert_eq!(lines(&stack("file = 'log-*'").run(0), "has created log-1/data").len(), 1);
    assert_eq!(lines(&stack("kind = 'log-*'").run(0), "has created log-2").len(), 1);
    assert_eq!(lines(&stack("kind = 'log-*/data'").run(0), "has created log-1/data").len(), 1);

    stack("file = 'gone'").run(0);
    assert_eq!(stack("kind = 'gone'").run(4)["verdict"], "stale");

    let (_, text, _) = stack("kind = 'gone'").call("run stack.toml");
    assert!(text.contains("came instead: log-*\n") && text.contains("came instead: log-*/data\n"), "{text}");
    assert!(text.contains("if your fix has replaced what the step waits for"), "{text}");
}

#[test]
fn keys_that_do_not_fit_a_breakpoint_are_refused() {
    for (when, error) in [
        ("call = 'send', kind = 'GET /'", "`kind` does not go with `send`"),
        ("call = 'reply', kind = 'GET /', place = 7", "`place` does not go with `kind`"),
        ("call = 'send', follows = 'read'", "`follows` does not go with `send`"),
        ("call = 'send', gap_min = '2s', gap_max = '1s'", "`gap_max` is less than `gap_min`"),
    ] {
        let stack = Stack::new(&format!(
            "service.db.program = 'true'\nstep = [{{ when = {{ {when} }}, kill = 'db' }}]"
        ));
        let (code, _, err) = stack.call("run stack.toml");
        assert!(code == 2 && err.contains(error), "{when}: {err}");
    }
}

#[tier::ci]
#[test]
fn one_round_loses_each_request_and_each_reply_of_a_visit() {
    let broken = fuzz(&visits("broken"), "--faults reset --seeds 300..305", 1);
    assert_eq!(cells(&broken, "failed")[..2], ["db lost request", "db lost reply"]);

    // Cells share a message only if their check has printed the same.
    let mut two_bugs = broken.clone();
    let mut all = two_bugs["survival"]["cells"].as_array_mut().unwrap().iter_mut();
    all.find(|cell| cell["situation"] == "lost reply").unwrap()["example"]["headline"] =
        "an order is there twice".into();
    let (_, text, _) =
        visits("").with("report.json", &two_bugs.to_string()).call("merge report.json --verbose");
    assert!(text.contains("an order is there twice\n    lost reply (db)"), "{text}");

    let correct = fuzz(&visits(""), "--faults reset --seeds 300..305", 0);
    let lost_reply = cell(&correct, "db", "lost reply");
    assert_eq!(lost_reply["points"], 16);
    assert_eq!(lost_reply["tried_points"].as_array().unwrap().len(), 16);

    let names: BTreeSet<_> =
        lost_reply["point_names"].as_array().unwrap().iter().flat_map(Value::as_str).collect();
    assert_eq!(names.len(), 16, "{names:?}");
    assert!(
        names.iter().all(|name| name.starts_with("reply ") && name.ends_with("at port 7000 on db")),
        "{names:?}"
    );
}

#[tier::ci]
#[test]
fn a_cell_is_partly_tried_until_later_rounds_or_other_shards_have_had_its_other_points() {
    // With four strikes in a drill and two drills in a round, it takes two rounds of seven seeds.
    let stack = edited(
        visits(""),
        "[[check]]",
        "[fuzz]\nfaults = ['reset']\nintensity = 4\ntargets = ['db']\n[[check]]",
    );

    let first = fuzz(&stack, "--seeds 40..47", 0);
    let lost_reply = cell(&first, "db", "lost reply");
    assert_eq!(
        [&first["survival"]["round"], &lost_reply["survived"], &lost_reply["partly_tried"]],
        [7, 0, 2]
    );

    let stack = stack.with("first.json", &first.to_string());
    let (_, text, _) = stack.call("merge first.json --verbose");
    assert!(
        text.contains("partly tried, 8 of 16 points") && text.contains("2 of them partly tried"),
        "{text}"
    );

    let [one, two] =
        [1, 2].map(|shard| fuzz(&stack, &format!("--seeds 40..54 --shard {shard}/2"), 0).to_string());
    let merged = stack.with("1.json", &one).with("2.json", &two).json("merge 1.json 2.json", 0);
    let lost_reply = cell(&merged, "db", "lost reply");
    assert_eq!(
        [&lost_reply["survived"], &lost_reply["partly_tried"], &lost_reply["inconclusive"]],
        [4, 0, 0]
    );
}

#[tier::ci]
#[test]
fn a_pause_lands_in_a_short_job_and_between_two_readings_of_the_clock() {
    let job = with_db(&format!(
        "faults = []\n[service.app]\nprogram = 'PYTHON job'\ndepends_on = ['db']\n{NOT_BROKEN}"
    ));
    assert_eq!(cells(&fuzz(&job, "--faults pause --seeds 500..505", 1), "failed"), ["app long pause"]);

    let timer = stack(&format!("[service.app]\nprogram = 'PYTHON timer'\n{NOT_BROKEN}"));
    assert_eq!(cell(&fuzz(&timer, "--faults pause --seeds 500..505", 1), "app", "brief stall")["failed"], 1);
}

#[tier::ci]
#[test]
fn a_pause_also_lands_early_in_a_job() {
    let job = with_db(&format!(
        "faults = []\n[service.app]\nprogram = 'PYTHON early_job'\ndepends_on = ['db']\n{NOT_BROKEN}"
    ));
    assert_eq!(cells(&fuzz(&job, "--faults pause --seeds 500..510", 1), "failed"), ["app long pause"]);
}

#[tier::ci]
#[test]
fn the_commits_of_background_work_are_told_apart_by_the_request_before_them() {
    let services = format!(
        "[service.db]\nprogram = 'PYTHON resp_store'\nready.port = 6379\ndependency = true\ndisposable = true\n\
         [service.app]\nprogram = 'PYTHON transactions'\ndepends_on = ['db']\nfaults = []\n{NOT_BROKEN}"
    );
    let report = fuzz(&stack(&services), "--faults reset --seeds 300..305", 1);

    let lost_reply = cell(&report, "db", "lost reply");
    assert_eq!(lost_reply["failed"], 1);
    for previous in ["HSET", "INCRBY", "LPUSH"] {
        assert_has(
            &lost_reply["point_names"],
            &format!("reply `EXEC` at port 6379 after `{previous}` on db"),
        );
    }

    let scripted = |previous: &str, exit_code| {
        let step = format!(
            "step = [{{ when = {{ call = 'reply', kind = 'EXEC', follows = '{previous}' }}, reset = 'db' }}]\n"
        );
        stack(&(step + &services)).run(exit_code);
    };
    scripted("INCRBY", 1);
    scripted("LPUSH", 0);
}

#[tier::ci]
#[test]
fn an_aged_system_gets_a_full_disk_at_a_rare_call() {
    let stack = stack(
        "[service.app]\nprogram = 'PYTHON checkpoints'\nready.port = 7000\nrestart = 'on-failure'\n[client.user]\nprogram = 'PYTHON load'\n\
         [[expect]]\nnever = { event = { log = 'the checkpoint is lost' } }\nin_fuzz = 'every'\n[fuzz]\nfaults = ['crash', 'disk']\nage = '3min'",
    );
    let report = fuzz(&stack, "--seeds 700..740", 1);
    assert!(report["survival"]["mixed"]["failed"].as_u64() > Some(0), "{report}");
}

#[tier::ci]
#[test]
fn the_report_counts_the_pairs_of_faults_that_shards_have_tried() {
    let stack = edited(journal("", "age = '0s'"), "['crash']", "['crash', 'pause']").judging_nothing();
    let pairs = |report: &Value| {
        assert_eq!(report["survival"]["pairs"], 4);
        let positions = report["survival"]["tried_pairs"].as_array().cloned().unwrap_or_default();
        positions.iter().flat_map(Value::as_u64).collect::<BTreeSet<_>>()
    };

    let first = fuzz(&stack, "--seeds 0..24 --shard 1/2", 0);
    let second = fuzz(&stack, "--seeds 0..24 --shard 2/2", 0);
    let all = &pairs(&first) | &pairs(&second);
    assert!(all.len() > 1, "{all:?}");

    let stack = stack.with("1.json", &first.to_string()).with("2.json", &second.to_string());
    assert_eq!(pairs(&stack.json("merge 1.json 2.json", 0)), all);
    assert!(
        stack
            .call("merge 1.json 2.json --verbose")
            .1
            .contains(&format!("Pairs of faults: {} of 4 were tried", all.len()))
    );
}

#[tier::nightly]
#[test]
fn an_aged_system_is_crashed_in_its_first_compaction_and_the_drill_replays_without_a_snapshot() {
    let stack = journal("broken", "");
    let report = fuzz(&stack, "--seeds 700..707", 1);
    assert_eq!(cells(&report, "failed"), ["app crash when aged"]);
    assert_eq!(report["survival"]["age"]["ran_us"], 300_000_000);

    let name = cell(&report, "app", "crash when aged")["example"]["kept"]["name"].as_str().unwrap();
    for part in ["shared_until = ", "kind = \"compacting\""] {
        assert_has(&stack.read(&format!("findings/{name}.toml")).into(), part);
    }
    // The first run continues from a snapshot, and the second starts from the set-up.
    stack.json(&format!("replay findings/{name}.json"), 0);
    stack.json(&format!("run findings/{name}.toml --twice"), 1);

    // After an edit, the compaction comes much later, and the drill still waits for it.
    let stack = stack.with("points.py", &include_str!("points.py").replace("== 200", "== 450"));
    let later = stack.json(&format!("run findings/{name}.toml"), 1);
    assert_eq!(lines(&later, "the drill is over")[0][..2], *"23");

    fuzz(&journal("", "").judging_nothing(), "--seeds 700..707", 0);
    let young = fuzz(&journal("broken", "age = '70s'").judging_nothing(), "--seeds 700..707", 0);
    assert_eq!([&young["survival"]["age"]["ran_us"], &young["survival"]["age"]["points"]], [70_000_000, 0]);
}

#[tier::nightly]
#[test]
fn every_round_lets_a_header_reach_the_disk_before_the_growth_of_its_file_unless_the_file_sets_a_fate() {
    let grows = |defect: &str| {
        let stack = edited(journal(defect, ""), "points.py journal", "points.py grows");
        edited(stack, "faults = ['crash']", "faults = ['kill']").judging_nothing()
    };
    for first in [1000, 1100, 1200] {
        let report = fuzz(&grows("broken"), &format!("--seeds {first}..{}", first + 17), 1);
        assert_eq!(cells(&report, "failed"), ["app power loss when aged"]);
    }

    fuzz(&grows(""), "--seeds 1000..1017", 0);
    let loses_all = edited(grows("broken"), "[service.app]\n", "[service.app]\npower_loss = 'lost'\n");
    fuzz(&loses_all, "--seeds 1000..1017", 0);
}

#[tier::nightly]
#[test]
fn an_aged_drill_cuts_the_power_of_all_hosts_that_share_a_volume() {
    let volume = "image = 'image.tar'\nshared_volumes.'/data'.name = 'data'\n";
    let mounts = "mounts = { '/usr' = '/usr', '/lib' = '/lib', '/lib64' = '/lib64', '/test' = '.' }\n";
    let shared =
        format!("[service.backup]\n{IDLE}\n{volume}[service.app]\n{volume}{mounts}working_dir = '/data'\n");

    let stack = edited(journal("", ""), "[service.app]\n", &shared);
    let stack = edited(stack, "points.py journal", "/test/points.py snapshots");
    let stack = edited(stack, "faults = ['crash']", "faults = ['kill']").with_image(&json!({}), "");
    assert_eq!(cells(&fuzz(&stack, "--seeds 800..840", 1), "failed"), ["app power loss when aged"]);
}

#[tier::nightly]
#[test]
fn an_exit_during_a_long_silence_is_a_warning_and_a_service_that_stays_silent_fails() {
    let relay = |defect: &str| {
        with_db(&format!(
            "[service.app]\nprogram = 'PYTHON relay {defect}'\nready.port = 7000\ndepends_on = ['db']\nfaults = []\n\
             [client.user]\nprogram = 'PYTHON load'\n[liveness]\nsettle_within = '20s'\n"
        ))
    };

    let exits = fuzz(&relay(""), "--faults isolate --seeds 900..903", 0);
    assert_eq!(cells(&exits, "with_exit"), ["db long silence"]);
    assert_has(&exits["basis"], "the rule `long_silence` excuses that");

    assert_eq!(
        cells(&fuzz(&relay("broken"), "--faults isolate --seeds 900..903", 3), "failed"),
        ["db long silence"]
    );

    // A file without `[resumes]` keeps its verdict.
    let scripted =
        edited(relay(""), "[liveness]", "[[step]]\nat = '1s'\nisolate = 'db'\nfor = '11m'\n[liveness]");
    assert_has(
        &edited(scripted, "about = '-'", "about = '-'\ntime_limit = '12m'").run(1)["violation"],
        "stays_up",
    );
}

#[tier::nightly]
#[test]
fn a_round_begins_with_the_situations_that_find_most() {
    for first in [1_100, 1_107] {
        let report =
            fuzz(&visits("broken"), &format!("--fail-fast --jobs 1 --seeds {first}..{}", first + 100), 1);
        assert_eq!(report["totals"]["seeds"], 1);
        assert_eq!(cells(&report, "failed"), ["db lost reply"]);
    }
}

#[tier::ci]
#[test]
fn a_farewell_without_a_reply_does_not_lengthen_the_time_until_service_resumed() {
    let report = fuzz(&with_db("[client.user]\nprogram = 'PYTHON pings'"), "--faults kill --seeds 0..3", 0);
    assert!(cell(&report, "db", "power loss")["resumed_after_us"].as_u64().unwrap() < 3_000_000, "{report}");
}
