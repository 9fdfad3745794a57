//! After the faults, each service has to answer again what it answered in the survey.

use serde_json::Value;

use super::situations::{cells, edited};
use super::{IDLE, Stack, assert_has, lines};

const PYTHON: &str = "python3 -S resumes.py";
const RESUMES: &str = "[resumes]\n'app:8000' = ['POST /orders/*', 'GET /orders/*', 'GET /health']\n'store:8000' = ['POST /orders/*']\n";
/// Keeps the drills that fail short.
const SOON: &str = "[liveness]\nsettle_within = '8s'\n";
const CRASH: &str = "[[step]]\nat = '1200ms'\nkill = 'store'\nfor = '2s'\n";

/// Each argument is a function of `resumes.py`, with its defects. `more` begins with further keys of the store.
fn shop(store: &str, app: &str, client: &str, more: &str) -> Stack {
    let service = |name, role| format!("[service.{name}]\nprogram = '{PYTHON} {role}'\nready.port = 8000\n");
    let client = format!("[client.buyer]\nprogram = '{PYTHON} {client}'\n");

    let text = format!("{client}{}{}{more}", service("app", app), service("store", store));
    Stack::new(&text).with("resumes.py", include_str!("resumes.py"))
}

fn after_a_crash(store: &str, app: &str, client: &str, exit_code: i32) -> Value {
    shop(store, app, client, &format!("{SOON}{RESUMES}{CRASH}")).run(exit_code)
}

#[tier::ci]
#[test]
fn a_service_that_only_hangs_or_fails_one_kind_of_request_is_blamed() {
    let correct = after_a_crash("store", "app", "load", 0);
    assert_has(&correct["basis"]["checked"], "resumes");
    after_a_crash("store", "app rejects", "load", 0);

    // Its health check still succeeds.
    let failing = after_a_crash("store", "app gives-up", "load", 3);
    assert_has(&failing["violation"]["fact"], "app answers `POST /orders/*` only with server errors; buyer");

    let hanging = after_a_crash("store", "app hangs", "load", 3);
    assert_has(&hanging["violation"]["fact"], "app does not answer `");

    let without_the_key = shop("store", "app hangs", "load", CRASH).run(0);
    assert!(!without_the_key["basis"]["checked"].to_string().contains("resumes"));
}

#[tier::ci]
#[test]
fn an_outage_that_ends_by_itself_fails_only_beyond_resume_within() {
    // The application backs off for 12 s, which is 10 s after the store's restart.
    let with_limit = |limit| {
        let liveness = format!("[liveness]\nsettle_within = '15s'\n{limit}\n");
        shop("store", "app backs-off", "load", &format!("{liveness}{RESUMES}{CRASH}"))
    };
    with_limit("").run(0);
    with_limit("resume_within = '20s'").run(0);

    let late = with_limit("resume_within = '5s'").run(3);
    assert_has(&late["violation"]["fact"], "app answers `POST /orders/*` only with server errors");
    assert_has(&late["violation"]["contradiction"], "`resume_within`");
}

#[tier::ci]
#[test]
fn the_deepest_service_that_fails_is_named() {
    let run = after_a_crash("store breaks", "app", "load", 3);
    assert_has(
        &run["violation"]["fact"],
        "store answers `POST /orders/*` only with server errors; app has asked",
    );
}

#[tier::ci]
#[test]
fn a_get_is_repeated_with_its_headers_once_the_clients_have_ended() {
    assert_has(&after_a_crash("store", "app", "browse", 0)["basis"]["checked"], "resumes");

    let run = after_a_crash("store", "app gives-up", "browse", 3);
    assert_has(
        &run["violation"]["fact"],
        "app answers `GET /orders/*` only with server errors; firedrill has asked",
    );
}

#[test]
fn restarts_back_off_during_an_outage_and_its_end_restarts_the_program_at_once() {
    let starts = |resumes: &str| {
        let stack = Stack::new(&format!(
            "service.db = {{ program = 'sleep 999' }}\nservice.app = {{ program = 'sh app.sh', restart = 'always' }}\n\
             [[step]]\nat = '1s'\nrun = {{ on = 'app', command = 'touch down' }}\n\
             [[step]]\nat = '40s'\nrun = {{ on = 'app', command = 'rm down' }}\n{resumes}"
        ));
        let stack = stack.with("app.sh", "echo hello; until [ -e down ]; do sleep 0.4; done; exit 1");
        lines(&edited(stack, "time_limit = '5s'", "time_limit = '50s'").run(0), "hello")
    };

    assert_eq!(
        starts("[resumes]\n"),
        [0, 2, 3, 4, 7, 13, 25, 41].map(|second| format!("{second} app hello"))
    );
    assert_eq!(starts("").len(), 40);
}

#[tier::nightly]
#[test]
fn a_dependency_may_take_minutes_and_its_cell_shows_that() {
    let stack = shop("store loads", "app", "load", "dependency = true\n[fuzz]\ntargets = ['store']\n");
    let campaign = "fuzz stack.toml --faults stop --seeds 0..3 --shrink-for 0s";

    // Nothing would notice the writes that a long outage has lost.
    assert_eq!(stack.call(campaign).0, 4);

    let (code, text, _) =
        edited(stack, "dependency = true", "dependency = true\ndisposable = true").call(campaign);
    assert_eq!(code, 0, "{text}");
    assert_has(&text.into(), "4 minutes after deploy (store)");
}

#[tier::nightly]
#[test]
fn a_campaign_needs_no_check_to_find_it_and_its_finding_is_stale_once_nobody_asks() {
    let stack = shop("store", "app gives-up", "load", &format!("{SOON}[fuzz]\ntargets = ['store']\n"));
    let report = stack.json("fuzz stack.toml --faults stop --seeds 0..3 --fail-fast --shrink-for 0s", 3);
    let found = &report["failures"][0]["found"];
    assert_has(
        &report["failures"][0]["identity"],
        "resumes on app: answers POST orders only with server errors",
    );
    assert_has(&found["scenario"], "\"app:8000\" = [");

    // Two seeds are enough for this.
    let finding = stack.read(&format!("findings/{}.toml", found["name"].as_str().unwrap()));
    let stack = stack.with("finding.toml", &finding.replace("\nseeds = ", "\nseeds = 2 # instead of "));
    let run = "run finding.toml";
    stack.json(run, 3);

    let fixed = stack.read("stack.toml").replace(" gives-up", "");
    let stack = stack.with("stack.toml", &fixed);
    stack.json(run, 0);

    let bypassed = stack.read("resumes.py").replace("ask(\"app\"", "ask(\"store\"");
    let (code, text, _) = stack.with("resumes.py", &bypassed).call(run);
    assert_eq!(code, 4, "{text}");
    assert_has(&text.into(), "nobody asks app after the faults");
}

#[tier::ci]
#[test]
fn a_service_without_work_is_not_judged() {
    let stack = shop(
        "store",
        "app",
        "load",
        &format!("disposable = true\n[service.unused]\n{IDLE}\n[fuzz]\ntargets = ['store', 'unused']\n"),
    );
    let report = stack.json("fuzz stack.toml --faults stop --seeds 0..5", 0);
    assert_eq!(cells(&report, "survived"), ["store deploy"]);
    assert_eq!(cells(&report, "not_judged"), ["unused deploy"]);
    assert_eq!(cells(&report, "failed_requests"), ["store deploy"]);
}

#[tier::ci]
#[test]
fn the_timeline_names_a_request_whose_reply_was_lost() {
    let reset = "[[step]]\nwhen = { call = 'answer', on = 'store', from = '2s' }\nreset = 'app'\n";
    let run = shop("store", "app", "load", reset).run(0);
    assert_eq!(lines(&run, "was lost"), ["2 app the reply to `POST /orders/*` was lost"]);
}

#[test]
fn a_restarted_program_without_requests_is_watched_until_a_slow_crash_loop_shows() {
    let worker = "sh -c 'if [ -e lock ]; then sleep 30; exit 1; fi; touch lock; sync; exec sleep 1000'";
    let drill = |resumes| {
        let step = "step = [{ at = '2s', restart = 'worker' }]";
        Stack::new(&format!(
            "{step}\n{resumes}[service.worker]\nprogram = \"{worker}\"\nrestart = 'on-failure'"
        ))
    };

    assert_has(&drill("[resumes]\n").run(3)["violation"]["fact"], "worker is crash-looping");
    drill("").run(0);
}

#[test]
fn the_keys_of_resumes_are_services_with_ports() {
    for (key, problem) in [("app", "`app` is not a service and a port"), ("'ap:80'", "did you mean `app`?")] {
        let stack = Stack::new(&format!("[service.app]\n{IDLE}\n[resumes]\n{key} = ['bytes']"));
        let (code, _, errors) = stack.call("run stack.toml");

        assert_eq!(code, 2);
        assert_has(&errors.into(), problem);
    }
}

#[tier::ci]
#[test]
fn a_server_that_ignores_the_repeated_get_even_without_faults_is_not_blamed() {
    let stack = shop("store", "app picky", "browse", SOON).judging_nothing();
    let report = stack.json("fuzz stack.toml --faults reset --seeds 0..3 --shrink-for 0s", 0);
    assert_eq!(report["totals"]["seeds"], 3);

    // With the request in `[resumes]`, it would be.
    after_a_crash("store", "app picky", "browse", 3);
}

#[tier::ci]
#[test]
fn a_service_that_stays_stuck_gets_the_time_for_a_slow_recovery_only_once() {
    let check = "[[check]]\nname = 'done'\nafter_recovery = 'exit 75'\n";
    let run =
        shop("store", "app hangs", "load", &format!("dependency = true\n{check}{RESUMES}{CRASH}")).run(1);

    let violation = &run["violation"];
    assert_has(&violation["fact"], "before that, app had failed requests for 1200 s");
    assert!(violation["at_us"].as_u64() < Some(1_500_000_000), "{violation}");
}
