//! The identities of crashes, and the crashes that end no process at once.

use super::{compiled, service};
use crate::stacks::assert_has;

/// Crashes after two seconds, in the way that its argument names.
const APP: &str = r#"#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
char *volatile nothing;
void write1(void) { *nothing = 1; }
void write2(void) { *nothing = 1; }
void asserts(void) { abort(); }
void measures(void) { exit(strlen(nothing)); }
void again(int number) { signal(number, SIG_DFL); raise(number); }
void hang(int number) { for (;;) pause(); }
void on_stop(int number) { *nothing = 1; }
int main(int count, char **args) {
    if (strstr(args[1], "again")) signal(SIGSEGV, again);
    if (strstr(args[1], "hang")) signal(SIGSEGV, hang);
    if (strstr(args[1], "stop")) signal(SIGTERM, on_stop), pause();
    sleep(2);
    if (strstr(args[1], "write1")) write1();
    if (strstr(args[1], "write2")) write2();
    if (strstr(args[1], "asserts")) asserts();
    measures();
}"#;

#[tier::ci]
#[test]
fn the_identity_of_a_crash_names_its_function_and_covers_no_other() {
    let mut stack = compiled(APP, "", "step = [{ at = '3s', stop = 'db' }]");
    let file = stack.read("stack.toml");

    for (script, mode, function) in [
        ("exec ./app MODE", "write1", "write1"),
        ("exec ./app again,MODE", "write1", "write1"),
        ("exec ./app MODE", "asserts", "asserts"),
        ("exec ./app MODE", "measures", "measures"),
        ("exec ./app MODE", "stop", "on_stop"),
        ("./app MODE; exit $?", "write1", "write1"),
    ] {
        stack = stack.with("stack.toml", &file).with("db.sh", &script.replace("MODE", mode));
        let identity = &stack.run(1)["identity"];
        assert_has(identity, &format!("stays_up on db in {function}: "));

        stack = stack.with("stack.toml", &format!("fails = {identity}\n{file}"));
        stack.run(0);
        stack = stack.with("db.sh", &script.replace("MODE", "write2"));
        assert_has(&stack.run(1)["identity"], " in write2: ");
    }
}

#[test]
fn a_pattern_without_a_function_matches_as_it_always_has() {
    let released =
        "fails = 'stays_up on db: crashes segmentation fault at address _ by the instruction at app _'";
    compiled(APP, "exec ./app write2", released).run(0);

    let of_the_shell = compiled(APP, "./app write2; exit $?", "fails = 'stays_up on db: exits with code _'");
    assert_has(&of_the_shell.run(1)["identity"], "no_crash on db in write2");
}

#[tier::ci]
#[test]
fn a_handler_that_hangs_gets_a_warning_however_it_ends() {
    for step in ["", "{ at = '4500ms', restart = 'db' }", "{ at = '4500ms', crash = 'db' }"] {
        let stack = compiled(APP, "exec ./app hang", &format!("step = [{step}]"));
        assert_has(&stack.run(0)["warnings"], "`app` on db has crashed, and hangs in its signal handler");
    }
}

#[test]
fn a_pause_does_not_make_an_abort_late() {
    let steps = "step = [{ at = '100ms', disk = { target = 'db', state = 'full' }, for = '1s' },
        { when.log = 'cannot write', pause = 'db', for = '3s' }]
        config.restart = 'always'";

    let run =
        service("sleep 1.5; echo x >f || { echo cannot write; sleep 0.1; kill -ABRT $$; }", steps).run(0);

    assert_has(&run["warnings"], "the rule `disk_error` excuses that");
}
