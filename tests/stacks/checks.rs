//! Clients and `[[check]]`.

use serde_json::json;

use super::{IDLE, Stack, assert_has};

fn stack(check: &str, more: &str) -> Stack {
    Stack::new(&format!(
        "service.db = {{ {IDLE} }}\ncheck = [{{ name = 'the books add up', {check} }}]\n{more}"
    ))
}

#[test]
fn a_check_reads_the_files_of_a_client_that_has_ended_and_fails_under_its_own_name() {
    for client in [
        r#"program = "sh -c 'until [ -e /run/drill-over ]; do sleep 1; done; sleep 9; echo 7 >books'""#,
        r#"ends = false, program = "sh -c 'trap \"sleep 1; echo 7 >books; exit 0\" TERM; sleep 1000 & wait'""#,
    ] {
        let client = format!("client.user = {{ {client} }}");
        let held = stack("after_recovery = 'grep 7 books'", &client).run(0);
        assert_eq!(
            held["basis"]["properties"],
            json!({ "the books add up": { "held": 1, "broken": 0, "required": true } })
        );
        let broken = stack("after_recovery = 'echo off by $(cat books); false'", &client).run(1);
        assert_eq!(broken["identity"], "check on user: the books add up");
        assert_has(&broken["violation"]["fact"], "exits with code 1: off by 7");
    }
}

#[test]
fn a_check_that_always_holds_sees_what_is_mended_in_the_end_also_after_a_restart() {
    let steps = "step = [{ at = '1s', restart = 'db' }, { at = '2s', run = { on = 'db', command = 'touch x; sleep 1.5; rm x' } }]";
    stack("after_recovery = 'test ! -e x'", steps).run(0);
    stack("always = 'test ! -e x'", steps).run(1);
    stack("always = 'test ! -e x || exit 75'", steps).run(0);
}

#[test]
fn a_check_that_cannot_tell_or_cannot_run_is_no_pass() {
    stack("after_recovery = 'test -e again || { touch again; exit 75; }'", "").run(0);
    assert_has(&stack("always = 'exit 75'", "").run(1)["violation"]["fact"], "code 75");
    assert_has(&stack("after_recovery = 'sleep 100'", "").run(1)["violation"]["fact"], "does not end");
    assert_has(&stack("always = 'no-such-audit'", "").run(4)["basis"]["skipped"], "not found");
    assert_has(&stack("always = './stack.toml'", "").run(4)["basis"]["skipped"], "Permission denied");
    assert_has(
        &stack("always = 'test -e /run/drill-over || exit 75'", "").run(4)["basis"]["skipped"],
        "never had an answer",
    );
    stack("always = 'test -e /run/drill-over || { sleep 8; false; }'", "").run(1);
    let down = stack("after_recovery = 'true'", "step = [{ at = '1s', kill = 'db' }]");
    assert_has(&down.run(4)["basis"]["skipped"], "db is down");
}

#[test]
fn a_fault_that_strikes_the_check_itself_breaks_no_rule() {
    stack("always = 'echo ok >scratch'", "step = [{ at = '2s', disk = { target = 'db', state = 'full' } }]")
        .run(0);
}

#[test]
fn the_end_of_a_client_is_judged_without_any_check() {
    for (handler, exit_code) in
        [("sleep 1; exit 1", 1), ("kill $!; wait; exit 1", 1), ("kill -ABRT $$", 1), ("exit 0", 0), ("", 4)]
    {
        let stack = Stack::new(&format!(
            "service.db = {{ {IDLE} }}\nclient.user = {{ ends = false, program = 'sh user.sh' }}"
        ));
        stack.with("user.sh", &format!("trap '{handler}' TERM; sleep 1000 & wait")).run(exit_code);
    }
}

#[test]
fn shrinking_keeps_the_reason_for_which_a_check_fails() {
    let steps = "step = [{ at = '1s', run = { on = 'db', command = 'echo a job is lost >x' } }]";
    assert!(stack("after_recovery = 'cat x; false'", steps).call("shrink stack.toml").1.contains("[[step]]"));
}
