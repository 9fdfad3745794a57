//! Programs that never come to rest: busy loops and crash loops.

use super::{compiled, service};
use crate::stacks::assert_has;

/// Polls a pipe without sleeping. After 100 s its child writes the time into that, and it prints how late it saw it.
const POLLER: &str = r#"#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
long now(void) { struct timespec t; clock_gettime(CLOCK_MONOTONIC, &t); return t.tv_sec * 1000000 + t.tv_nsec / 1000; }
int main(void) {
    int ends[2];
    long sent;
    pipe(ends);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    if (!fork()) { sleep(100); sent = now(); write(ends[1], &sent, sizeof sent); _exit(0); }
    while (read(ends[0], &sent, sizeof sent) < 0) {}
    printf("it reacts %s\n", now() - sent < 100 ? "at once" : "late");
    for (int round = 0; round < 10000; round++) read(ends[0], &sent, sizeof sent);
    printf("and is then %s\n", now() - sent < 20000 ? "fast" : "slow");
}"#;

#[tier::ci]
#[test]
fn a_busy_poller_is_slowed_down_and_misses_nothing() {
    let run = compiled(POLLER, "", "client.user.program = './app'\nliveness.settle_within = '200s'").run(0);

    assert_has(&run["timeline"], "it reacts at once");
    assert_has(&run["timeline"], "and is then fast");
    assert_has(&run["warnings"], "`app` on user repeats a failing or empty `read`");
}

#[tier::nightly]
#[test]
fn a_drill_with_far_too_much_work_is_stopped_and_saved() {
    let churns = "#include <sys/stat.h>\nint main(void) { for (;;) umask(0); }";
    let rest =
        "check = [{ name = 'c', after_recovery = 'sleep 14' }]\nexpect = [{ at_end.event.boots = 'db' }]";
    let stack = compiled(churns, "test ! -e used || exec ./app; touch used", rest);

    let report = stack.json("fuzz stack.toml --seeds 0..2 --faults restart", 4);
    let gap =
        report["unchecked"].as_object().unwrap().values().find(|gap| gap["check"] == "work_limit").unwrap();
    assert_has(&gap["why"], "db did many times its usual work, most of it in `app`");

    let run = format!("run findings/{}.toml", gap["kept"]["name"].as_str().unwrap());
    assert_has(&stack.json(&run, 4)["identity"], "work_limit");
    stack.with("db.sh", "exec sleep 1000").json(&run, 0);
}

#[tier::ci]
#[test]
fn a_service_that_keeps_failing_has_not_recovered_however_long_it_lives() {
    for (life, exit, failing_starts, code) in [
        ("2", 1, 999, 3),
        ("4", 1, 999, 3),
        ("$((n < 4 ? 1 : 14))", 1, 999, 3),
        ("2", 1, 1, 0),
        ("2", 1, 5, 0),
        ("2", 0, 999, 0),
    ] {
        let script = format!(
            "echo >>starts; n=$(wc -l <starts); if [ $n -gt 1 -a $n -le $((1 + {failing_starts})) ]; then sleep {life}; exit {exit}; fi"
        );
        let run = service(&script, "config.restart = 'always'\nstep = [{ at = '500ms', restart = 'db' }]")
            .run(code);

        assert_has(&run["identity"], if code == 0 { "null" } else { "stays_up on db: is crash-looping" });
    }
}

#[tier::ci]
#[test]
fn an_unrelated_fault_in_each_life_of_the_drill_hides_no_crash_loop() {
    let rest = "config.restart = 'always'\nstep = [{ at = '500ms', dns_failure = 'db' }]";

    assert_has(&service("sleep 2.5; exit 1", rest).run(3)["identity"], "is crash-looping");
    service("test -e failed || { touch failed; sleep 2.5; exit 1; }", rest).run(0);
}
