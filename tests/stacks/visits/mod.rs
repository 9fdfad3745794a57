//! What a team relies on when it gates merges on a recorded visit: refusals, identities, `known`, and findings that outlast edits.
//!
//! `nightly.py` goes through more bugs and edits at night.

use serde_json::{Value, json};

use super::situations::{cells, edited};
use super::{Stack, assert_has};

const SERVICE: &str = include_str!("bakery.py");
const VISIT: &str = include_str!("visit.sh");

fn bakery(bugs: &str) -> Stack {
    let text = include_str!("bakery.toml").replace("bakery.py", &format!("bakery.py {bugs}"));
    let stack = Stack::new(&text)
        .with("bakery.py", SERVICE)
        .with("store.py", include_str!("../../../examples/notes/store.py"))
        .with("visit.sh", VISIT);
    edited(stack, "time_limit = '5s'", "")
}

fn identities(report: &Value) -> Vec<&str> {
    report["failures"].as_array().unwrap().iter().map(|failed| failed["identity"].as_str().unwrap()).collect()
}

#[tier::ci]
#[test]
fn a_write_that_fails_while_a_command_is_recorded_fails_the_setup() {
    let charge =
        "        case [\"POST\", \"charges\"]:\n            HTTPConnection('pay.example').connect()\n";
    let service = SERVICE
        .replace("        case [\"GET\", \"me\"]:", &format!("{charge}        case [\"GET\", \"me\"]:"));
    let stack = bakery("")
        .with("bakery.py", &service)
        .with("visit.sh", &format!("{VISIT}call POST /charges '{{}}' || true"));

    let run = stack.run(3);
    for part in ["POST /charges", "503", "pay.example", "`skip`"] {
        assert_has(&run["violation"]["fact"], part);
    }

    edited(stack, "[visit]", "[visit]\nskip = ['POST /charges']").run(0);
}

#[tier::nightly]
#[test]
fn a_lost_reply_is_tried_in_each_write_and_its_finding_outlasts_an_edit_of_the_visit() {
    let stack = bakery("double-tip");
    let report = stack.json("fuzz stack.toml --faults reset --seeds 0..7 --keep found --fail-fast", 1);
    assert_has(&report["failures"], "no write appears twice [request: POST /orders/*/tips, tip]");

    let found = &report["failures"][0]["found"];
    assert_has(&found["scenario"], "during = \"POST /orders/*/tips\"");
    assert_has(&found["exchanges"], "\\\"tip\\\": 6");

    let finding = format!("run found/{}.toml", found["name"].as_str().unwrap());
    let stack = stack.with(
        "visit.sh",
        &VISIT.replace("call POST /credits", "call GET /shelf\ncall GET /me\ncall POST /credits"),
    );
    stack.json(&finding, 1);

    let stack = edited(stack, "double-tip", "");
    stack.json(&finding, 0);

    let stack = stack.with("visit.sh", &VISIT.replace("call POST \"/orders", "# call POST \"/orders"));
    let (code, out, _) = stack.call(&finding);
    assert!(code == 4 && out.contains("STALE"), "{out}");
}

#[tier::ci]
#[test]
fn a_crash_is_survived_only_after_it_was_tried_at_each_step_of_each_write() {
    // Every write of the bakery consists of requests of one kind, and an order is half done only after its second one.
    let fuzz = "fuzz stack.toml --faults crash --seeds 0..5 --shrink-for 0s";
    let report = bakery("").json(fuzz, 0);

    let is_crash = |cell: &&Value| cell["service"] == "web" && cell["situation"] == "crash";
    let cell = report["survival"]["cells"].as_array().unwrap().iter().find(is_crash).unwrap();
    let points = cell["point_names"].as_array().unwrap();
    let of_order = points.iter().filter(|name| name.as_str().unwrap().contains("during `POST /orders`"));
    assert_eq!(of_order.count(), 3, "{cell}");
}

#[tier::nightly]
#[test]
fn a_broad_known_failure_still_matches_and_accept_narrows_it() {
    let campaign = "fuzz stack.toml --faults reset --seeds 0..7 --shrink-for 0s";
    let stack =
        edited(bakery("double-tip"), "[fuzz]", "[fuzz]\nknown = ['check on visit: no write appears twice']");

    let (code, out, _) = stack.call(&format!("{campaign} --accept"));
    assert!(code == 0 && out.contains("is broad"), "{out}");
    assert_has(&json!(stack.read("stack.toml")), "twice [request: POST /orders/*/tips, tip]\"]");

    // A drill reports only its first failure, and the second bug has two.
    let report =
        edited(stack, "double-tip", "double-tip double-shelf").json(&campaign.replace("0..7", "0..14"), 1);
    assert_has(&report["failures"], "no write appears twice [request: POST /orders, loaves]");

    // The second bug can also leave an order without its sale, if the reply to the retry is lost too.
    assert!(
        identities(&report).iter().all(|identity| identity.ends_with("POST /orders, loaves]")),
        "{report}"
    );
}

#[tier::nightly]
#[test]
fn a_first_start_is_interrupted_where_its_migrations_run() {
    let campaign = "fuzz stack.toml --faults crash --seeds 0..5 --shrink-for 0s";

    let bakery = |bugs| edited(bakery(bugs), "[fuzz]", "[fuzz]\ntargets = ['web']");

    let report = bakery("migration").json(campaign, 3);
    assert_has(&report["failures"], "first_start on");
    assert_eq!(cells(&report, "failed"), ["web interrupted first start"]);

    let report = bakery("").json(campaign, 0);
    assert!(cells(&report, "survived").contains(&"web interrupted first start".to_owned()), "{report}");
    assert_has(
        &report["basis"]["blind_spots"],
        "half done, as no read would show that: request 2 (`POST /credits`)",
    );
}

#[tier::ci]
#[test]
fn a_number_is_carried_if_that_keeps_the_objects_of_a_visit_together() {
    let visit = r#"
        curl -sf web:8000/posts --json '{"text": "Which flour is best"}'
        curl -sf web:8000/posts --json '{"text": "Try spelt", "answers": 1, "stars": 1}'
        curl -sf web:8000/posts
    "#;
    let stack =
        "service.web = { program = 'python3 -S forum.py', ready.port = 8000 }\nvisit.command = 'sh visit.sh'";
    let stack = Stack::new(stack).with("forum.py", include_str!("forum.py")).with("visit.sh", visit);

    let (_, out, _) = edited(stack, "time_limit = '5s'", "").call("run stack.toml --verbose");
    assert!(out.contains("takes answers from id of 1") && out.contains("keeps stars"), "{out}");
}

#[tier::ci]
#[test]
fn names_inside_a_query_are_fresh_and_an_id_that_is_given_out_again_blames_nobody() {
    let visit = r#"
        ask() { curl -sf web:8000/graphql --json "{\"query\": \"$1\"}"; }
        ask 'mutation { add(title: \"Buy flour\") }'
        ask 'mutation { add(title: \"Sell bread\") }'
        ask 'mutation { finish(id: 1) }'
        ask 'mutation { remove(id: 2) }'
        ask '{ tasks(after: 0) }'
    "#;
    let stack =
        "service.web = { program = 'python3 -S tasks.py', ready.port = 8000 }\nvisit.command = 'sh visit.sh'";
    let stack = Stack::new(stack).with("tasks.py", include_str!("tasks.py")).with("visit.sh", visit);
    let stack = edited(stack, "time_limit = '5s'", "");

    let (_, out, _) = stack.call("run stack.toml --verbose");
    assert!(out.contains("fresh \"Buy flour\""), "{out}");

    // The replies to a removal, and to a write of the next visit on the same id, are lost.
    let lose_reply = |field: &str| {
        format!("{{ when = {{ call = 'sync', during = 'POST /graphql {field}' }}, reset = 'web' }}")
    };
    let steps = format!("step = [{}, {}]\nservice.web", lose_reply("remove"), lose_reply("finish"));
    edited(stack, "service.web", &steps).run(0);
}

#[tier::ci]
#[test]
fn a_step_counts_the_calls_of_a_request_from_the_beginning_of_that_request() {
    let slow_order = SERVICE.replace("    insert = [", "    time.sleep(0.8)\n    insert = [");

    // At 1.3 s, the first order has made its first write. Its third would be doubled if the reply were lost, and its second is not.
    let when = "call = 'reply', kind = 'POST /write', during = 'POST /orders', nth = 2, from = '1300ms', on = 'store'";
    let step = format!("step = [{{ when = {{ {when} }}, reset = 'store' }}]\n[service.store]");
    edited(bakery("double-shelf").with("bakery.py", &slow_order), "[service.store]", &step).run(0);
}

#[tier::nightly]
#[test]
fn a_finding_that_counts_many_calls_outlasts_a_statement_that_adds_twenty() {
    let finding = "stack = 'stack.toml'\ntime_limit = '7s'\nfinding = { seeds = 2, jitter = '500ms' }\n\
        step = [{ when = { call = 'write', during = 'POST /orders', nth = 49, from = '949ms', on = 'store' }, crash = 'store' }]";
    let route = "    match [method, *path]:";
    let longer = SERVICE.replace(route, &format!("    run([\"DELETE FROM locks WHERE 0\"])\n{route}"));

    let stack = bakery("half-order").with("bakery.py", &longer).with("finding.toml", finding);
    assert_has(&stack.json("run finding.toml", 1)["violation"], "half a write");
}

#[tier::nightly]
#[test]
fn a_finding_at_the_first_sync_of_a_request_outlasts_a_transaction_before_it() {
    let finding = "stack = 'stack.toml'\ntime_limit = '5s'\nfinding = { seeds = 1, jitter = '500ms' }\n\
        step = [{ when = { call = 'sync', during = 'POST /orders', from = '1s', on = 'store' }, after = '5ms', crash = 'web' }]";
    let route = "    match [method, *path]:";
    let longer = SERVICE.replace(route, &format!("    run([\"DELETE FROM locks WHERE 0\"])\n{route}"));

    let stack = bakery("lock-all").with("bakery.py", &longer).with("finding.toml", finding);
    assert_has(&stack.json("run finding.toml", 1)["violation"], "another order is in progress");
}

#[tier::nightly]
#[test]
fn a_finding_outlasts_a_known_failure_earlier_in_its_request() {
    let finding = "stack = 'stack.toml'\ntime_limit = '5s'\n\
        finding = { seeds = 1, jitter = '500ms', known = ['check on visit: no write appears twice'] }\n\
        step = [{ when = { call = 'sync', during = 'POST /orders', from = '1s', on = 'store' }, after = '5ms', crash = 'web' }]";

    // A crash between the two updates is the known failure. The lock of the finding is taken after them.
    let order = "            return order(";
    let earlier_writes = r#"
            run(["DELETE FROM locks WHERE 0"])
            run(["UPDATE shelf SET loaves = loaves - 1"])
            run(["UPDATE shelf SET loaves = loaves + 1"])
"#;
    let longer = SERVICE.replace(order, &format!("{earlier_writes}{order}"));

    let stack = bakery("lock-all").with("bakery.py", &longer).with("finding.toml", finding);
    assert_has(&stack.json("run finding.toml", 1)["violation"], "another order is in progress");
}

#[test]
fn crashes_in_one_start_after_the_other_are_no_crash_loop() {
    let crash = "{ when = { call = 'sync', first_start = true }, crash = 'app' },";
    let stack = Stack::new(&format!(
        "service.app = {{ program = 'sh app.sh', restart = 'on-failure', ready.run = 'test -e done' }}\nstep = [{}]",
        crash.repeat(7)
    ));

    // The drill would fail if a step did not fire.
    stack.with("app.sh", "sleep 0.1; echo >>starts; sync starts; touch done; exec sleep 1000").run(0);
}

#[test]
fn a_step_in_the_first_start_comes_before_the_others_and_needs_a_setup() {
    let step = "{ when = { call = 'sync', first_start = true }, kill = 'any' }";

    for (text, error) in [
        (
            format!("service.a.program = 'true'\nstep = [{{ at = '1s', kill = 'a' }}, {step}]"),
            "move it to the top",
        ),
        (format!("nodes.count = 1\nconfig.program = 'true'\nstep = [{step}]"), "needs a set-up phase"),
    ] {
        let (code, _, err) = Stack::new(&text).call("run stack.toml");
        assert!(code == 2 && err.contains(error), "{err}");
    }
}

#[tier::nightly]
#[test]
fn a_short_campaign_passes_unless_the_file_wants_every_cell() {
    let campaign = "fuzz stack.toml --seeds 0..2 --shrink-for 0s";
    let stack = bakery("");

    let (code, out, _) = stack.call(campaign);
    assert!(code == 0 && out.contains("not tried"), "{out}");

    let (code, out, _) = edited(stack, "must_judge = \"played\"", "require_judged = true").call(campaign);
    assert!(code == 4 && out.contains("the budget was too short"), "{out}");
}

/// Each suite signs up and reads its account back.
#[tier::ci]
#[test]
fn a_black_box_test_suite_is_a_visit() {
    let pytest = "import json, urllib.request

def call(path, body=None, token=''):
    request = urllib.request.Request('http://web:8000' + path, body and json.dumps(body).encode())
    request.add_header('Authorization', 'Bearer ' + token)
    request.add_header('Content-Type', 'application/json')
    return json.load(urllib.request.urlopen(request))

def test_a_new_customer_has_no_credit():
    assert call('/me', token=call('/customers', {'name': 'Marta'})['token'])['credit'] == 0
";
    let stack = bakery("").with("test_api.py", pytest);
    let stack = edited(stack, "sh visit.sh", "/usr/bin/python3 -m pytest -q test_api.py");

    let run = stack.run(0);
    assert_eq!(run["basis"]["learned"]["requests"][0]["shown_by"], json!([2]));

    let run = stack.with("test_api.py", &pytest.replace("== 0", "== 1")).run(3);
    assert_has(&run["violation"]["fact"], "pytest");
}
