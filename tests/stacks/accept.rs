//! From a first campaign to a green one: `init` for a web service, the first new error of a failure, and `fuzz --accept`.

use super::situations::{cells, edited};
use super::{Stack, assert_has};

/// Two bugs that fail one check: `app` is damaged by a stop and by a crash, and says so in other words. It always complains of its cache.
const APP: &str = "echo 'error: the cache is cold'
if [ -e stopped ]; then echo 'ERROR: bad index 7'; touch broken
elif [ -e running ]; then echo 'error: connection reset'; sleep 0.1; echo 'ERROR: torn record'; touch broken; fi
touch running; sync; trap 'touch stopped; exit' TERM; sleep 1000 & wait";

fn two_bugs(more: &str) -> Stack {
    let text = format!(
        "# A comment that has to stay.\n{more}\n[service.app]\nprogram = 'sh app.sh'\nfaults = ['stop', 'crash', 'clock']\n\
         [[check]]\nname = 'sound'\nafter_recovery = 'test ! -e broken'\n"
    );
    Stack::new(&text).with("app.sh", APP)
}

fn identity_after(verb: &str, more: &str, exit_code: i32) -> serde_json::Value {
    let step = format!("step = [{{ at = '1s', {verb} = 'app' }}, {{ at = '2s', restart = 'down' }}]\n{more}");
    two_bugs(&step).run(exit_code)
}

#[test]
fn the_first_new_error_tells_two_failures_of_one_check_apart() {
    let stopped = identity_after("stop", "", 1);
    assert_eq!(stopped["identity"], "check on app: sound [first error: ERROR bad index _]");
    assert_has(&stopped["violation"]["fact"], "the first new error of app was: ERROR: bad index 7");
    assert_eq!(
        identity_after("crash", "", 1)["identity"],
        "check on app: sound [first error: ERROR torn record]"
    );

    // A pattern of an earlier release matches both.
    for (pattern, [after_stop, after_crash]) in [
        ("check: sound", [0, 0]),
        ("check on app: sound [first error: bad index]", [0, 1]),
        ("check: sound [first error: none]", [1, 1]),
    ] {
        identity_after("stop", &format!("fails = '{pattern}'"), after_stop);
        identity_after("crash", &format!("fails = '{pattern}'"), after_crash);
    }
}

#[tier::ci]
#[test]
fn accepted_failures_pass_until_a_new_one_comes_and_are_named_when_they_are_gone() {
    let stack = two_bugs("").judging_nothing();
    let before = stack.read("stack.toml");
    let fuzz = |flags: &str| stack.call(&format!("fuzz stack.toml --seeds 0..6 --shrink-for 0s{flags}"));

    let (code, _, err) = fuzz(" --faults stop --accept");
    assert!(
        code == 0 && err.contains("check on app after stop app: sound [first error: ERROR bad index _]"),
        "{err}"
    );
    assert!(stack.read("stack.toml").starts_with(&before));

    assert_eq!(fuzz(" --faults stop,clock").0, 0);
    assert_eq!(fuzz(" --faults crash").0, 1);

    std::fs::write(stack.0.join("app.sh"), "sleep 1000").unwrap();
    let (code, _, err) = fuzz(" --quiet");
    assert!(
        code == 0 && err.contains("no drill ended in the known failure `check on app after stop"),
        "{err}"
    );
}

#[test]
fn a_longer_wait_is_advised_only_if_it_could_help() {
    let fact = |service: &str, command: &str| {
        let text = format!(
            "service.db = {{ program = 'sleep 9999', {service} }}\ncheck = [{{ name = 'done', after_recovery = '{command}; exit 75' }}]"
        );
        Stack::new(&text).run(1)["violation"]["fact"].to_string()
    };

    assert!(fact("dependency = false", "echo 3 left").contains("raise `settle_within`"));
    assert!(fact("dependency = true", "date +%s").contains("raise `settle_within`"));
    assert!(!fact("dependency = true", "echo 3 left").contains("settle_within"));
}

#[tier::ci]
#[test]
fn a_ready_made_database_is_made_read_only_and_the_failure_counts_only_with_the_key() {
    let app =
        "while sleep 0.5; do timeout 1 redis-cli -h db set key 1 2>&1 | grep READONLY && touch broken; done";
    let campaign = |key: &str, exit_code| {
        let stack = Stack::new(&format!(
            "[service.db]\nuse = 'redis'\nfaults = ['kill']\n{key}\n[client.app]\nprogram = 'sh app.sh'\nends = false\n\
             [[check]]\nname = 'sound'\nafter_recovery = 'test ! -e broken'\n"
        ));
        stack.with("app.sh", app).json("fuzz stack.toml --seeds 0..8 --shrink-for 0s", exit_code)
    };

    let report = campaign("", 0);
    assert_eq!(cells(&report, "known"), ["db read-only period"]);
    assert_has(&report["optional_failures"], "after read_only db: check on app: sound");

    assert_eq!(cells(&campaign("failover = true", 1), "failed"), ["db read-only period"]);
    assert!(campaign("failover = false", 0)["optional_failures"].is_null());
}

#[test]
fn init_writes_a_web_service_that_runs() {
    let stack = Stack::new("");
    let (code, out, err) = stack.call("init --force --program ./web --database postgresql --port 3000");
    assert_eq!(code, 0, "{out}{err}");

    let text = stack.read("stack.toml");
    for part in [
        "use = \"postgresql\"",
        "env.DATABASE_URL",
        "ready.port = 3000",
        "[visit]",
        "must_judge = \"played\"",
    ] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
    assert!(stack.read("visit.sh").contains("url=http://web:3000"));
    assert_eq!(stack.call("init --force --visit none.har").0, 2);

    assert_eq!(stack.call("init --force --program ./web --jobs").0, 0);
    assert_eq!(stack.call("validate stack.toml").0, 0);
}

#[tier::needs(curl, python)]
#[test]
fn the_web_service_that_init_writes_passes_with_a_real_server() {
    let stack = Stack::new("");
    assert_eq!(stack.call("init --force --program ./web --port 3000 --visit").0, 0);
    let stack = edited(stack, "./web", "python3 -S -m http.server 3000");
    assert_has(&stack.run(0)["warnings"], "writes are not judged");
}
