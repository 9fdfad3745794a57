//! Races between two requests of a recorded visit, and drills with several users.
//!
//! `acceptance.py` plays each bug and its correct twin on all three stores at night.

use serde_json::{Value, json};

use super::situations::{cells, cells_with_doubt, edited};
use super::{Stack, assert_has};

const VISIT: &str = include_str!("ward.sh");
const THANKS: &str = "race = 'POST /wards/*/thanks'";
const MOVES: &str = "race = { first = 'POST /wards/*/moves', second_nth = 2 }";
const BEDS: &str = "race = { first = 'GET /wards/*/beds', second = 'PUT /wards/*/beds' }";

/// The service on Redis, with a visit that has only the lines with one of these words, besides its first write and its last read.
fn ward(options: &str, words: &[&str]) -> Stack {
    let is_kept = |line: &&str| !line.contains("\"$ward/") || words.iter().any(|word| line.contains(word));
    let visit: Vec<&str> = VISIT.lines().filter(is_kept).collect();

    let text = include_str!("ward.toml").replace("ward.py redis", &format!("ward.py redis {options}"));
    let stack = Stack::new(&format!("liveness.settle_within = '1min'\n{text}"))
        .with("ward.py", include_str!("ward.py"))
        .with("ward_stores.py", include_str!("ward_stores.py"))
        .with("ward.sh", &visit.join("\n"));
    edited(stack, "time_limit = '5s'", "time_limit = '3s'")
}

fn with_steps(stack: Stack, steps: &[&str]) -> Stack {
    let steps: String = steps.iter().map(|step| format!("[[step]]\nat = '0s'\n{step}\n")).collect();
    let text = stack.read("stack.toml") + &steps;
    stack.with("stack.toml", &text)
}

fn warnings(run: &Value) -> String {
    run["basis"]["skipped"].to_string()
}

#[tier::nightly]
#[test]
fn a_round_finds_each_kind_of_race_once() {
    let bugs = "lost-update check-then-insert limit write-skew stale-fill deadlock";
    let report = ward(bugs, &[""]).json("fuzz stack.toml --faults race --seeds 0..17 --shrink-for 0s", 1);
    assert_eq!(report["survival"]["round"], 17);

    let identity =
        |failed: &Value| failed["identity"].as_str().unwrap().split_once("[request: ").unwrap().1.to_owned();
    let mut identities: Vec<String> = report["failures"].as_array().unwrap().iter().map(identity).collect();
    identities.sort();
    assert_eq!(
        identities,
        [
            "GET /wards/*/beds and PUT /wards/*/beds, beds]",
            "POST /wards, both succeed]",
            "POST /wards/*/guests, both succeed]",
            "POST /wards/*/leaves, both succeed]",
            "POST /wards/*/moves, no answer]",
            "POST /wards/*/thanks, thanks]",
        ]
    );
}

#[tier::ci]
#[test]
fn the_correct_twins_pass_each_of_those_races() {
    let leaves = "race = { first = 'POST /wards/*/leaves', second_nth = 2 }";
    let steps = ["race = 'POST /wards'", THANKS, "race = 'POST /wards/*/guests'", leaves, MOVES, BEDS];

    let (code, out, _) = with_steps(ward("", &[""]), &steps).call("run stack.toml --verbose");

    assert_eq!(code, 0, "{out}");
    assert_eq!(out.matches("interleavings").count(), steps.len(), "{out}");
    // The atomic increment reads its value again, and so may answer 2 twice.
    assert!(
        out.split_whitespace().collect::<Vec<_>>().join(" ").contains("one after the other, in either order"),
        "{out}"
    );
}

#[tier::nightly]
#[test]
fn a_finding_shows_both_requests_outlasts_an_edit_can_be_accepted_and_passes_on_the_fix() {
    let stack = ward("lost-update", &["thanks"]);
    let campaign = "fuzz stack.toml --faults race --seeds 0..7";
    let report = stack.json(&format!("{campaign} --keep found --fail-fast"), 1);

    let found = &report["failures"][0]["found"];
    assert_has(&found["scenario"], "race = \"POST /wards/*/thanks\"");
    let steps = found["race"]["steps"].as_array().unwrap();
    let stale: Vec<&Value> = steps.iter().filter(|step| step["is_stale"] == true).collect();
    assert_eq!(stale, [&json!({ "side": "A", "text": "db: HGET", "is_stale": true })]);
    assert_eq!(steps.iter().filter(|step| step["side"] == "B" && step["text"] == "db: HSET").count(), 1);

    let name = found["name"].as_str().unwrap();
    let (_, out, _) = stack.call(&format!("explain found/{name}.toml"));
    for line in ["db: HGET <- goes stale", "`GET /wards/*` has 1 in thanks", "B, then A"] {
        assert!(out.contains(line), "{line} is not in {out}");
    }
    stack.call(&format!("run found/{name}.toml --report race.html"));
    assert!(stack.read("race.html").contains("\"is_stale\":true"));
    stack.json(&format!("replay found/{name}.json"), 0);

    let finding = format!("run found/{name}.toml");
    let stack = stack.with("ward.sh", VISIT);
    stack.json(&finding, 1);

    // The second request waits for the lock, while the service goes on serving others.
    let fixed = edited(stack, "lost-update", "process-lock");
    assert!(!warnings(&fixed.json(&finding, 0)).contains("one worker"));

    let fixed = edited(fixed, "process-lock", "lost-update one-worker");
    assert!(warnings(&fixed.json(&finding, 0)).contains("one worker"));

    let visit: Vec<&str> = VISIT.lines().filter(|line| !line.contains("thanks")).collect();
    let (code, out, _) = fixed.with("ward.sh", &visit.join("\n")).call(&finding);
    assert!(code == 4 && out.contains("has no request"), "{out}");

    let stack = ward("lost-update", &["thanks"]);
    assert_eq!(stack.call(&format!("{campaign} --shrink-for 0s --accept")).0, 0);
    assert_has(&json!(stack.read("stack.toml")), "[request: POST /wards/*/thanks, thanks]");
    stack.json("fuzz stack.toml --faults race --seeds 7..14", 0);
}

#[tier::ci]
#[test]
fn one_worker_leaves_a_race_untried_until_a_second_replica_takes_the_other_request() {
    let stack = ward("lost-update one-worker", &["thanks"]);
    let report = stack.json("fuzz stack.toml --faults race --seeds 0..7", 0);

    assert!(cells_with_doubt(&report, "no_overlap").contains(&"web request twice".to_owned()), "{report}");
    assert!(!cells(&report, "survived").contains(&"web request twice".to_owned()), "{report}");
    assert_has(&report["basis"], "as with one worker");

    let replicated =
        with_steps(edited(stack, "ready.port = 8000", "ready.port = 8000\nreplicas = 2"), &[THANKS]);
    assert_has(&replicated.run(1)["violation"]["fact"], "twice on two replicas");
}

#[tier::ci]
#[test]
fn a_timeout_that_ends_during_the_hold_is_no_race() {
    let run = with_steps(ward("impatient", &["thanks"]), &[THANKS]).run(0);

    assert!(warnings(&run).contains("a timeout of the service ends before the hold"), "{}", warnings(&run));
}

#[tier::ci]
#[test]
fn a_thread_is_held_at_a_file_operation_of_an_embedded_database() {
    let on_sqlite = |options| {
        with_steps(edited(ward(options, &["thanks"]), "ward.py redis", "ward.py sqlite"), &[THANKS])
    };

    let (code, out, _) = on_sqlite("lost-update").call("run stack.toml");
    assert!(code == 1 && out.contains("read ward.db <- goes stale"), "{out}");

    let with_file_locks = edited(ward("deadlock", &["moves"]), "ward.py redis", "ward.py sqlite");
    assert_has(&with_steps(with_file_locks, &[MOVES]).run(1)["violation"]["fact"], "answer within");

    assert!(!warnings(&on_sqlite("").run(0)).contains("one worker"));
}

const BOARD: &str = include_str!("board.py");

fn board(options: &str, visit: &str, steps: &[&str]) -> Stack {
    let service = format!("[service.web]\nprogram = 'python3 -S board.py {options}'\nready.port = 8000");
    let stack = Stack::new(&format!("visit.command = 'sh -e visit.sh'\n{service}\nfaults = ['race']\n"));
    with_steps(stack.with("board.py", BOARD).with("visit.sh", visit), steps)
}

const WALLET: &str = r#"
    wallet=web:8000/wallets/$(curl -sf -X POST web:8000/wallets | tr -dc 0-9)
    payment=$(curl -sf -X POST $wallet/payments | tr -dc 0-9)
    curl -sf -X POST $wallet/payments/$payment/refund
    curl -sf $wallet
"#;

const PIN: &str = r#"
    curl -sf -X PUT web:8000/pins/lunch --json '{"x": 1, "y": 1}'
    curl -sf -X PATCH web:8000/pins/lunch --json '{"x": 2}'
    curl -sf -X PATCH web:8000/pins/lunch --json '{"y": 3}'
    curl -sf -X DELETE web:8000/pins/lunch
"#;

#[tier::ci]
#[test]
fn a_recording_of_writes_alone_is_judged_by_their_urls() {
    let patches = "race = { first = 'PATCH /pins/*', second_nth = 2 }";
    assert_has(&board("", PIN, &[patches]).run(1)["violation"]["fact"], "afterwards `GET /pins/*` has 1 in");

    // Both deletions get 200, although the second of two in turn gets 404.
    board("", PIN, &["race = 'DELETE /pins/*'"]).run(0);
}

#[tier::ci]
#[test]
fn a_write_that_needs_another_meets_its_repetition() {
    let report = board("", WALLET, &[]).json("fuzz stack.toml --seeds 0..12 --shrink-for 0s", 1);

    let [failed] = &report["failures"].as_array().unwrap()[..] else { panic!("{report}") };
    assert_has(
        &failed["identity"],
        "POST /wallets/*/payments and POST /wallets/*/payments/*/refund, balance",
    );
}

#[tier::ci]
#[test]
fn a_race_whose_comparison_ends_the_run_is_no_pass() {
    let race = "race = { first = 'POST /wallets/*/payments', second = 'POST /wallets/*/payments/*/refund' }";
    board("", WALLET, &[race]).run(1);

    // Only the comparison lets another visit create a wallet between the requests of the first.
    let run = board("only-newest", WALLET, &[race]).run(4);
    assert!(warnings(&run).contains("could not be compared with it"), "{}", warnings(&run));
}

#[tier::ci]
#[test]
fn a_link_that_signs_in_is_a_write() {
    let visit = r#"
        token=$(curl -sf -X POST web:8000/links | cut -d '"' -f 4)
        curl -sf "web:8000/enter?token=$token"
        curl -sf web:8000/links/$token
    "#;

    assert_has(&board("", visit, &["race = 'GET /enter'"]).run(1)["violation"]["fact"], "both succeed");
}

#[tier::ci]
#[test]
fn a_request_may_succeed_twice_only_with_the_same_random_result() {
    let visit = r#"
        token=$(curl -sf -X POST web:8000/links | cut -d '"' -f 4)
        token=$(curl -sf -X POST web:8000/links/$token/renew | cut -d '"' -f 4)
        curl -sf web:8000/links/$token
    "#;
    let race = ["race = 'POST /links/*/renew'"];

    board("deduplicates", visit, &race).run(0);
    for options in ["", "counts"] {
        assert_has(&board(options, visit, &race).run(1)["violation"]["fact"], "both succeed");
    }
}

#[tier::ci]
#[test]
fn a_recorded_refusal_is_raced_and_the_visit_goes_on_until_a_read_shows_its_effect() {
    let visit = r#"
        curl -sf -X PUT web:8000/users/alice --json '{"password": "correct-horse"}'
        curl -s web:8000/users/alice/login --json '{"password": "mistyped"}'
        curl -sf web:8000/users/alice/login --json '{"password": "correct-horse"}'
        curl -sf web:8000/users/alice
    "#;
    let race = ["race = 'POST /users/*/login'"];

    let fact = &board("", visit, &race).run(1)["violation"]["fact"];
    assert_has(fact, "after the next `POST /users/*/login`, `GET /users/*` has 1 in failures");

    // This read gets 404 in both serial orders.
    let read = "race = { first = 'GET /users/*', second = 'PUT /users/*' }";
    board("atomic", visit, &[race[0], read]).run(0);
}

#[tier::ci]
#[test]
fn a_server_error_is_allowed_only_without_an_effect() {
    let patches = "race = { first = 'PATCH /pins/*', second_nth = 2 }";

    let run = board("error-before", PIN, &[patches]).run(0);
    assert!(warnings(&run).contains("gets status 500; no read shows any harm"), "{}", warnings(&run));

    let (code, out, _) = board("error-after", PIN, &[patches]).call("run stack.toml");
    assert!(code == 1 && out.contains("gets status 500") && out.contains("only "), "{out}");
}

#[tier::ci]
#[test]
fn a_race_that_cannot_be_played_is_no_pass() {
    let misspelt = board("", PIN, &["race = 'PATCH /pin'"]).run(4);
    assert!(warnings(&misspelt).contains("write one of `DELETE /pins/*`"), "{}", warnings(&misspelt));

    let dependent =
        board("", WALLET, &["race = { first = 'POST /wallets', second = 'GET /wallets/*' }"]).run(4);
    assert!(warnings(&dependent).contains("needs what request 1"), "{}", warnings(&dependent));

    let (code, out, err) =
        board("", PIN, &["race = ['PUT /pins/*', 'PATCH /pins/*']"]).call("run stack.toml");
    assert!(code == 2 && format!("{out}{err}").contains("race = { first ="), "{out}{err}");
}

#[test]
fn the_verbs_say_which_section_they_need() {
    for (step, section) in [("race = 'POST /a'", "[visit],"), ("overlap = 2", "[visit] or [jobs]")] {
        let stack = with_steps(Stack::new("service.web.program = 'sleep 1000'\n"), &[step]);
        assert!(warnings(&stack.run(4)).contains(section));
    }
}

#[tier::ci]
#[test]
fn several_users_meet_a_race_in_memory_unless_their_visits_disturb_each_other() {
    let votes = r#"
        curl -sf -X PUT web:8000/pins/lunch --json '{"x": 1}'
        curl -sf -X POST web:8000/votes
        curl -sf web:8000/pins/lunch
        curl -sf web:8000/votes
    "#;
    board("", votes, &[]).run(0);
    assert_has(&board("", votes, &["overlap = 3"]).run(1)["violation"]["fact"], "finds a lost write");

    // Each visit pins what the last one has drafted.
    let draft = r#"
        curl -sf web:8000/draft --json '{"title": "Lunch"}'
        curl -sf -X POST web:8000/draft/pin
        curl -sf web:8000/pins
    "#;
    let run = board("", draft, &["overlap = 2"]).run(0);
    assert!(warnings(&run).contains("visits do not overlap"), "{}", warnings(&run));
}

#[tier::ci]
#[test]
fn several_users_submit_jobs_at_the_same_time() {
    for submit in ["POST /jobs/{id}", "curl -sf -X POST web:8000/jobs/{id}"] {
        let jobs =
            format!("jobs = {{ submit = '{submit}', count = 'GET /jobs', delivery = 'at-least-once' }}");
        let stack = |steps| edited(board("", "", steps), "visit.command = 'sh -e visit.sh'", &jobs);

        stack(&[]).run(0);
        assert_has(&stack(&["overlap = 2"]).run(1)["violation"]["invariant"], "no job is lost");
    }
}

#[tier::ci]
#[test]
fn a_round_stays_short_with_many_writes_and_says_how_many_pairs_remain() {
    let pins = "for x in $(seq 14); do curl -sf -X PUT web:8000/pins/p$x --json '{\"x\": 1}'; done\ncurl -sf web:8000/pins";
    let (_, out, _) = board("", pins, &[]).call("fuzz stack.toml --seeds 0..17 --verbose");

    let out = out.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in [
        "partly tried, 8 of 91 points",
        "round of 17 seeds",
        "Pairs of requests that remain to be raced: 105.",
    ] {
        assert!(out.contains(part), "{part} is not in {out}");
    }
}
