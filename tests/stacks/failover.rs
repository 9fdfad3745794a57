//! Lost members, the verbs `failover` and `read_only`, and the signal of `stop`.

use super::situations::{PYTHON, campaign, cells, counter, edited};
use super::{IDLE, Stack, assert_has, has_python, lines, works};

#[test]
fn checks_skip_as_many_members_as_a_service_may_lose() {
    let stack = |lost: &str, on: &str| {
        Stack::new(&format!(
            "service.db = {{ {IDLE}, replicas = 3, may_lose = 1 }}\nstep = [{{ at = '1s', kill = {lost} }}]
check = [{{ name = 'sound', on = '{on}', after_recovery = 'true' }}]"
        ))
    };

    assert_has(&stack("'db-1'", "db").run(0)["basis"], "db-1 stayed down");
    stack("['db-1', 'db-2']", "db").run(4);
    stack("'db-1'", "db-1").run(4);
}

#[test]
#[ignore = "slow"]
fn a_campaign_leaves_members_down_and_the_load_balancer_avoids_them() {
    if !has_python() {
        return;
    }

    let stack = counter(&format!(
        "replicas = 2\nmay_lose = 1\n[client.user]\n[[check]]\nname = 'serves'\nafter_recovery = '{PYTHON} probe db'"
    ));
    assert_eq!(cells(&campaign(&stack, "kill", 11, 0), "survived").len(), 4);

    let stack = edited(stack, "probe db", "probe db-0");
    let report = stack.json("fuzz stack.toml --faults kill --seeds 0..11", 1);
    assert_eq!(cells(&report, "failed"), ["db busiest member lost"]);
    assert_has(&report["failures"][0]["found"]["needs"], "kill");

    let stack = edited(stack, "may_lose = 1", "");
    assert_has(&campaign(&stack, "kill", 5, 0)["survival"], "add `may_lose`");
}

#[test]
#[ignore = "runs in .ci/run"]
fn after_a_failover_the_name_leads_to_the_same_data_and_the_old_address_is_silent() {
    if !has_python() {
        return;
    }

    let script = format!(
        "{PYTHON} probe db; code=0; timeout 5 bash -c ': >/dev/tcp/10.0.0.1/9000' || code=$?; test $code = 124"
    );
    let stack = counter(
        "setup = 'echo kept >data'\n[client.user]\nreplicas = 2
[[step]]\nat = '1s'\nkill = 'user-1'\nfor = '3s'\n[[step]]\nat = '2s'\nfailover = 'db'\nevery = '1s'\nuntil = '3s'
[[check]]\nname = 'moved'\non = 'user'\nafter_recovery = 'sh -e moved'
[[check]]\nname = 'kept'\non = 'db'\nafter_recovery = 'grep kept data; test {ip} = 10.2.0.1'",
    );
    stack.with("moved", &script).run(0);
}

#[test]
#[ignore = "runs in .ci/run"]
fn random_drills_fail_a_dependency_over_only_on_request() {
    let stack = Stack::new(&format!(
        "service.db = {{ {IDLE}, dependency = true, failover = true }}\ncheck = [{{ name = 'in place', after_recovery = 'test {{ip}} = 10.0.0.1' }}]"
    ));
    let report = campaign(&stack, "failover", 2, 1);
    assert_eq!(cells(&report, "failed"), ["db failover"]);
    assert_has(&report["survival"], "add `read_only_mode`");

    let stack = edited(stack, ", failover = true", "");
    stack.json("fuzz stack.toml --seeds 0..20", 0);
    assert_eq!(stack.call("fuzz stack.toml --faults failover").0, 2);
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_read_only_period_ends_whatever_happens_to_its_host_and_never_passes_untried() {
    let stack = |mode: &str, fault: &str| {
        Stack::new(&format!(
            "service.db = {{ {IDLE}, restart = 'always'{mode} }}\nstep = [{{ at = '1s', read_only = 'db', for = '1s' }}, {fault}]
check = [{{ name = 'writable', after_recovery = 'test ! -e read-only' }}]"
        ))
    };
    let mode = ", read_only_mode = { enter = 'touch read-only; sync; echo entered', leave = 'rm -f read-only; sync' }";

    for fault in ["", "{ at = '1500ms', kill = 'db', for = '2s' }", "{ at = '1900ms', crash = 'db' }"] {
        assert_eq!(lines(&stack(mode, fault).run(0), "entered").len(), 1, "{fault}");
    }
    assert_has(&stack("", "").run(4)["basis"], "db has no `read_only_mode`");
    assert_has(
        &stack(", read_only_mode = { enter = 'true', leave = 'exit 3' }", "").run(4)["basis"],
        "exits with code 3",
    );
    assert_has(
        &stack(", read_only_mode = { enter = 'exit 5', leave = 'true' }", "").run(4)["basis"],
        "exits with code 5",
    );
}

fn assert_is_read_only_for_a_while(name: &str, write: &str, error: &str) {
    let stack = Stack::new(&format!(
        "service.db.use = '{name}'\nclient.app.program = 'sh write'\nstep = [{{ at = '1s', read_only = 'db', for = '2s' }}]"
    ));
    let run = stack.with("write", &format!("sleep 2; {write}; sleep 2; {write}")).run(0);

    let refusals: Vec<String> =
        lines(&run, error).into_iter().filter(|line| line.starts_with("2 app")).collect();
    assert_eq!(refusals.len(), 1, "{run}");
}

#[test]
#[ignore = "runs in .ci/run"]
fn redis_can_be_read_only() {
    if works("redis-server --version") {
        assert_is_read_only_for_a_while("redis", "redis-cli -e -h db set key 1", "READONLY");
    }
}

#[test]
#[ignore = "slow"]
fn sql_databases_can_be_read_only() {
    assert_is_read_only_for_a_while(
        "postgresql",
        "psql -h db -U postgres -c 'create table t ()'",
        "read-only transaction",
    );
    assert_is_read_only_for_a_while(
        "mariadb",
        "mariadb -h db -u app app -e 'create table t (n int)'",
        "READ ONLY transaction",
    );
}

#[test]
#[ignore = "runs in .ci/run"]
fn the_clients_of_postgresql_get_57p01_when_it_stops() {
    if works("psql --version") {
        let stack = Stack::new(
            "service.db.use = 'postgresql'\nclient.app.program = 'sh app'\nstep = [{ at = '1s', stop = 'db' }, { at = '3s', restart = 'down' }]",
        );
        let run = stack
            .with("app", "! psql -h db -U postgres -v VERBOSITY=verbose -c 'select pg_sleep(60)'")
            .run(0);
        assert!(lines(&run, "57P01")[0].starts_with("1 app"), "{run}");
    }
}

#[test]
fn stop_signal_needs_no_image() {
    let run = Stack::new(&format!("service.db = {{ {IDLE}, stop_signal = 'SIGUSR1' }}\nstep = [{{ at = '1s', stop = 'db' }}, {{ at = '2s', restart = 'down' }}]")).run(0);
    assert_eq!(lines(&run, "signal 10").len(), 1, "{run}");
    assert!(!run["basis"].to_string().contains("signal 10"), "such an end is clean: {run}");
}

#[test]
fn a_declaration_that_cannot_work_is_refused() {
    for (keys, problem) in [
        ("replicas = 2, may_lose = 2", "no replica left"),
        ("failover = true", "not a dependency"),
        ("dependency = true, faults = ['read_only']", "write failover = true"),
        ("stop_signal = 'SIGNONE'", "is no signal"),
        ("read_only_mode.enter = 'true'", "leave"),
    ] {
        let (code, _, errors) =
            Stack::new(&format!("service.db = {{ {IDLE}, {keys} }}")).call("run stack.toml");
        assert!(code == 2 && errors.contains(problem), "{keys}: {errors}");
    }

    let (_, _, errors) =
        Stack::new("service.db = { use = 'redis', replicas = 3, may_lose = 1 }").call("run stack.toml");
    assert!(errors.contains("does not replicate"), "{errors}");
}
