//! A verdict names the service, the line and the setting that a reader has to look at.

use serde_json::Value;

use super::{IDLE, Stack, assert_has, lines};

#[track_caller]
fn fact(stack: &Stack, exit_code: i32) -> Value {
    stack.run(exit_code)["violation"]["fact"].take()
}

/// `store` does not come back after its crash.
fn with_broken_store(others: &str) -> Stack {
    let file = format!(
        "step = [{{ at = '1s', crash = 'store' }}]\nliveness.settle_within = '3s'\n{others}\n\
         [service.store]\nprogram = 'sh store.sh'\nrestart = 'always'\n"
    );
    Stack::new(&file).with(
        "store.sh",
        "[ ! -e used ] || { echo the store is damaged; exit 1; }; touch used; exec sleep 1000",
    )
}

#[test]
fn the_dependency_that_is_down_is_blamed_and_not_its_dependants() {
    let app = format!("[service.app]\n{IDLE}\nready.run = 'test ! -e /run/drill-over'\n");

    let through_a_proxy =
        format!("{app}depends_on = ['proxy']\n[service.proxy]\n{IDLE}\ndepends_on = ['store']");
    let run = with_broken_store(&through_a_proxy).run(3);
    assert_eq!(run["violation"]["nodes"][0], "store");
    assert_has(&run["violation"]["fact"], "app depends on store, and is not ready either");

    assert_has(&fact(&with_broken_store(&app), 3), "store is not ready either, it keeps ending");

    let hangs = format!("[client.user]\n{IDLE}");
    assert_has(&fact(&with_broken_store(&hangs), 3), "it depends on store, which is not ready");

    let exits = "[client.user]\nprogram = 'sh -c \"sleep 3.5; exit 1\"'";
    assert_has(&fact(&with_broken_store(exits), 1), "it depends on store, which is down");
}

#[test]
fn a_crash_loop_ends_the_set_up_after_a_few_exits() {
    let worker = "[service.worker]\nprogram = 'sh worker.sh'\nrestart = 'on-failure'\n";
    let eighth_attempt =
        "echo >>tries; [ $(wc -l <tries) = 8 ] || { echo $$ lacks a module; exit 1; }; exec sleep 1000";

    let run = Stack::new(worker).with("worker.sh", eighth_attempt).run(3);
    assert_has(&run["violation"]["fact"], "stopped after 5 identical exits");
    assert_eq!(lines(&run, "lacks a module").iter().filter(|line| !line.contains("setup")).count(), 5);

    Stack::new(&format!("{worker}start_within = '3min'")).with("worker.sh", eighth_attempt).run(0);
}

#[tier::ci]
#[test]
fn a_program_may_exit_until_a_slow_server_answers() {
    let file = "[service.app]\nprogram = 'bash -ec \": </dev/tcp/db/9000; exec sleep 1000\"'\nrestart = 'always'\n\
                [service.db]\nprogram = 'python3 -S db.py'\nready.port = 9000\n";
    let db =
        "import socket, time\ntime.sleep(40)\nserver = socket.create_server(('', 9000))\ntime.sleep(1000)";
    Stack::new(file).with("db.py", db).run(0);

    let wrong_port = Stack::new(&file.replace("db/9000", "db/9001")).with("db.py", db);
    assert_has(&fact(&wrong_port, 3), "identical exits");
}

#[test]
fn a_routine_line_is_not_given_as_the_reason_for_an_exit() {
    for (printed, reason) in [
        ("INFO exception reporting is off\nerror: the index is corrupt", "error: the index is corrupt"),
        ("{\"level\":\"debug\",\"msg\":\"panic handler\"}\nthe index is gone", "the index is gone"),
        ("assertions enabled\nthe index is gone\n[info] shutting down", "the index is gone"),
        ("FATAL the index is disabled\nbye", "FATAL the index is disabled"),
        ("cannot run INFO\nbye", "cannot run INFO"),
        ("INFO listening", "INFO listening; that is only its last line, and may not be the reason"),
    ] {
        let stack = Stack::new("[service.db]\nprogram = 'sh -c \"sleep 2; cat lines; exit 1\"'");
        assert_eq!(
            fact(&stack.with("lines", &format!("{printed}\n")), 1),
            format!("db exits with code 1: {reason}")
        );
    }
}

#[test]
fn a_check_without_an_answer_is_called_undecided() {
    let stack = |check: &str| {
        Stack::new(&format!(
            "[service.db]\n{IDLE}\n[[check]]\nname = 'drained'\nafter_recovery = '{check}'\n"
        ))
    };

    for check in ["exit 75", "sleep 70"] {
        let fact = fact(&stack(check), 1);
        assert_has(&fact, "still undecided after 60 s");
        assert_has(&fact, "`settle_within`");
    }
    assert!(!fact(&stack("false"), 1).to_string().contains("undecided"));

    let slow = stack("sleep 70");
    let patient = slow.read("stack.toml") + "[liveness]\nsettle_within = '80s'";
    slow.with("stack.toml", &patient).run(0);
}

#[test]
fn a_step_without_a_target_says_why() {
    let steps = "step = [{ at = '1s', restart = 'down' }, { at = '2s', kill = 'db', for = '2s' }, { at = '3s', pause = 'any' }]";
    let run = Stack::new(&format!("{steps}\n[service.db]\n{IDLE}")).run(0);
    assert_eq!(
        lines(&run, "no node"),
        ["1 - restart (no node is down)", "3 - pause (no node matches `any`)"]
    );
}

#[tier::needs(python)]
#[test]
fn of_chained_exceptions_the_last_one_is_the_reason() {
    let run = Stack::new("service.app.program = 'python3 -S app.py'")
        .with("app.py", "import time\ntime.sleep(3)\ntry:\n    {}[0]\nexcept KeyError:\n    int('x')")
        .run(1);
    assert_has(&run["violation"]["fact"], "ValueError");
}
