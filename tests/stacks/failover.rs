//! Lost members, the verbs `failover` and `read_only`, and the signal of `stop`.

use super::situations::{PYTHON, campaign, cells, cells_with_doubt, counter, edited};
use super::{IDLE, Stack, assert_has, lines};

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

#[tier::ci]
#[test]
fn a_dependency_that_only_the_last_check_asks_still_gets_its_faults() {
    let stack =
        counter(&format!("[client.user]\n[[check]]\nname = 'serves'\nafter_recovery = '{PYTHON} probe db'"));
    let report = campaign(&stack, "kill", 5, 0);

    assert_eq!(cells_with_doubt(&report, "no_effect"), [""; 0]);
    assert!(cells(&report, "not_judged").contains(&"db power loss".to_owned()), "{}", report["survival"]);
}

#[tier::nightly]
#[test]
fn a_campaign_leaves_members_down_and_the_load_balancer_avoids_them() {
    let stack = counter(&format!(
        "replicas = 2\nmay_lose = 1\n[client.user]\n[[check]]\nname = 'serves'\nafter_recovery = '{PYTHON} probe db'"
    ));
    // Only the check asks, so no fault meets any work.
    assert_eq!(cells(&campaign(&stack, "kill", 11, 0), "not_judged").len(), 4);

    let stack = edited(stack, "probe db", "probe db-0");
    let report = stack.json("fuzz stack.toml --faults kill --seeds 0..11", 1);
    assert_eq!(cells(&report, "failed"), ["db busiest member lost"]);
    assert_has(&report["failures"][0]["found"]["needs"], "kill");

    let stack = edited(stack, "may_lose = 1", "");
    assert_has(&campaign(&stack, "kill", 5, 0)["survival"], "add `may_lose`");
}

#[tier::ci]
#[test]
fn after_a_failover_the_name_leads_to_the_same_data_and_the_old_address_is_silent() {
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

#[tier::ci]
#[test]
fn a_failover_of_any_dependency_is_tried_and_fails_a_campaign_only_on_request() {
    let stack = Stack::new(&format!(
        "service.db = {{ {IDLE}, dependency = true, failover = true }}\ncheck = [{{ name = 'in place', after_recovery = 'test {{ip}} = 10.0.0.1' }}]"
    ));
    let report = campaign(&stack, "failover", 2, 1);
    assert_eq!(cells(&report, "failed"), ["db failover"]);
    assert_has(&report["survival"], "add `read_only_mode`");

    let stack = edited(stack, ", failover = true", "").judging_nothing();
    let reported = stack.json("fuzz stack.toml --seeds 0..20", 0);
    assert_eq!(cells(&reported, "known"), ["db failover"]);
    assert_eq!(stack.call("fuzz stack.toml --faults failover").0, 2);
}

#[tier::ci]
#[test]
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

#[tier::ci]
#[test]
fn redis_can_be_read_only() {
    assert_is_read_only_for_a_while("redis", "redis-cli -e -h db set key 1", "READONLY");
}

/// Sends the same requests to `db` in a read-only period, and to a service that is a replica of `db`. `more` sets that one up.
/// `client` sends its standard input to the host in `$1`. Returns the output, which has to be the same for both.
fn as_on_a_replica(name: &str, more: &str, client: &str, requests: &str) -> String {
    let stack = Stack::new(&format!(
        "client.app.program = 'sh compare'\nstep = [{{ at = '1s', read_only = 'db', for = '3s' }}]\n[service.db]\nuse = '{name}'\n{more}"
    ));
    let script = format!(
        "ask() {{ {client} <requests 2>&1; }}\nsleep 3; ask db >ours; ask replica >real\nsed 's/^/= /' ours; diff ours real"
    );

    let run = stack.with("compare", &script).with("requests", requests).run(0);
    lines(&run, "= ").join("\n")
}

#[tier::ci]
#[test]
fn read_only_redis_answers_as_a_replica_does() {
    let replica = "[service.replica]\nprogram = 'redis-server --replicaof db 6379 --protected-mode no'\ndepends_on = ['db']";
    let requests = "set a 1\nget a\nmulti\nincr a\nexec\neval \"return redis.pcall('del','a')\" 0\npublish news 1\nblpop jobs 1\nwait 0 1\n";
    assert_has(&as_on_a_replica("redis", replica, "redis-cli -h $1", requests).into(), "READONLY");
}

#[tier::nightly]
#[test]
fn read_only_postgresql_answers_as_a_standby_does() {
    let replica = "bootstrap = \"psql -qc 'create table t (n serial)'\"
setup = \"initdb -U postgres -A trust --no-sync >/dev/null; printf 'host %s all all trust\\\\n' all replication >>$PGDATA/pg_hba.conf\"
[service.replica]\nuse = 'postgresql'\ndepends_on = ['db']\nsetup = 'pg_basebackup -h db -D $PGDATA -R -c fast --no-sync'";
    let requests = "insert into t default values;\nbegin read write;\nrollback;\nset default_transaction_read_only = off;
insert into t default values;\nselect pg_is_in_recovery();\nshow in_hot_standby;\nlisten news;\nselect count(*) from t;\n";

    let answers =
        as_on_a_replica("postgresql", replica, "psql -h $1 -U postgres -v VERBOSITY=sqlstate", requests);
    assert_has(&answers.into(), "0A000");
}

#[tier::nightly]
#[test]
fn read_only_mariadb_answers_as_a_replica_does() {
    let replica = "bootstrap = \"mariadb --no-defaults -h 127.0.0.1 -u app app -e 'create table t (n int)'\"
[service.replica]\nuse = 'mariadb'\nbootstrap = \"\"\"mariadb --no-defaults -S /srv/mariadb/socket -u root app -e 'create table t (n int);
set global read_only = 1; revoke super, read_only admin on *.* from app'\"\"\"";
    let requests = "insert into t values (1);\nstart transaction read write;\ninsert into t values (1);\nrollback;
set session transaction read write;\ninsert into t values (1);\nselect @@read_only, @@tx_read_only;\nselect count(*) from t;\n";

    assert_has(
        &as_on_a_replica("mariadb", replica, "mariadb --no-defaults -h $1 -u app --force app", requests)
            .into(),
        "1290",
    );
}

/// A session that begins during the period goes on to see new rows, and still cannot write.
fn assert_keeps_its_sessions_on_the_replica(name: &str, client: &str, begin: &str) {
    let script = format!(
        "sql() {{ {client} 2>&1; }}
echo 'create table t (n int);' | sql; sleep 2
{{ sleep 2.5; echo '{begin}; insert into t values (100); commit; select 1000 + sum(n) from t;'; }} | sql | sed 's/^/= /' &
sleep 2; echo 'insert into t values (7);' | sql; wait"
    );
    let stack = Stack::new(&format!(
        "service.db.use = '{name}'\nclient.app.program = 'sh app'\nstep = [{{ at = '1s', read_only = 'db', for = '2s' }}]"
    ));
    let run = stack.with("app", &script).run(0);
    assert_eq!(lines(&run, "1007").len(), 1, "{:?}", lines(&run, ""));
}

#[tier::nightly]
#[test]
fn sql_databases_can_be_read_only() {
    let psql = "psql -h db -U postgres";
    assert_is_read_only_for_a_while(
        "postgresql",
        &format!("{psql} -c 'create table t ()'"),
        "read-only transaction",
    );
    assert_keeps_its_sessions_on_the_replica("postgresql", psql, "begin read write");

    let mariadb = "mariadb --no-defaults -h db -u app --force app";
    assert_is_read_only_for_a_while(
        "mariadb",
        &format!("{mariadb} -e 'create table t (n int)'"),
        "--read-only option",
    );
    assert_keeps_its_sessions_on_the_replica("mariadb", mariadb, "start transaction read write");
}

#[tier::ci]
#[test]
fn the_clients_of_postgresql_get_57p01_when_it_stops() {
    let stack = Stack::new(
        "service.db.use = 'postgresql'\nclient.app.program = 'sh app'\nstep = [{ at = '1s', stop = 'db' }, { at = '3s', restart = 'down' }]",
    );
    let run =
        stack.with("app", "! psql -h db -U postgres -v VERBOSITY=verbose -c 'select pg_sleep(60)'").run(0);
    assert!(lines(&run, "57P01")[0].starts_with("1 app"), "{run}");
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
