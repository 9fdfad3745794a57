//! Drivers, and the one that `init` writes.

use super::{IDLE, Stack, assert_has};

/// A set in a file of the driver's own host. `before` comes before each reply.
fn driven(before: &str) -> Stack {
    let script = format!(
        r#"echo a library says hello; touch set
while read -r op; do
  case $op in
    '{{"node":"db","op":"add"'*) value=${{op##*:}}; value=${{value%?}}; {before}; printf ,$value >>set; echo '{{"status":"done"}}' ;;
    *) read -r all <set; echo "{{\"status\":\"done\",\"value\":[${{all#,}}]}}" ;;
  esac
done"#
    );
    let parts =
        format!("service.db = {{ {IDLE} }}\ndriver = {{ program = 'sh driver.sh', workload = 'set' }}");
    Stack::new(&format!("{parts}\nclients.count = 1\nliveness.settle_within = '5s'"))
        .with("driver.sh", &script)
}

#[test]
fn the_replies_of_a_driver_are_judged() {
    let run = driven(":").run(0);
    assert!(run["basis"]["acknowledged"].as_u64().unwrap() > 30, "{run}");
    assert_has(&driven("[ $value != 9 ] || : >set").run(1)["identity"], "linearizable on db");
    assert_has(&driven("echo '{\"status\":\"ok\"}'").run(1)["violation"]["fact"], "expected a \"status\" of");
}

#[test]
fn a_driver_that_hangs_or_exits_leaves_its_operation_unknown_and_is_started_anew() {
    driven("[ $value != 3 ] || { printf ,3 >>set; sleep 1000; }").run(0);
    let run = driven("[ $value != 3 ] || { printf ,3 >>set; exit 1; }").run(0);
    assert_has(&run["basis"]["skipped"], "counts as unknown");
    assert_has(&driven("echo no such table >&2; exit 1").run(3)["violation"]["fact"], "no such table");
}

#[tier::needs(python)]
#[test]
fn the_driver_of_init_has_a_case_for_every_operation() {
    for workload in ["register", "cas-register", "set", "log", "queue", "bank", "lock", "list-append"] {
        let stack = Stack::new("");
        assert_eq!(stack.call(&format!("init --force --driver {workload}")).0, 0);
        // An operation without a case would be answered as done.
        let driver = stack.read("driver.py").replace("sys.exit(", "(");
        let file = stack.read("stack.toml").replace("./server", "sleep 1000")
            + "[clients]\ncount = 1\n[liveness]\nsettle_within = '1s'";
        let run = stack.with("driver.py", &driver).with("stack.toml", &file).run(3);
        assert_has(&run["violation"]["fact"], "NotImplementedError");
        assert_eq!(run["basis"]["acknowledged"], 0);
    }
}

#[test]
fn a_queue_from_which_no_element_ever_came_back_is_no_pass() {
    let script = r#"left=0
while read -r op; do
  case $left$op in
    *enqueue*) left=$((left + 1)); echo '{"status":"done"}' ;;
    0*) echo '{"status":"done","value":null}' ;;
    *) left=$((left - 1)); echo '{"status":"unknown","error":"a typo"}' ;;
  esac
done"#;
    let parts = format!(
        "service.db = {{ {IDLE} }}\ndriver = {{ program = 'sh driver.sh', workload = 'queue' }}\nclients.count = 1"
    );
    assert_has(&Stack::new(&parts).with("driver.sh", script).run(4)["basis"]["skipped"], "a typo");
}
