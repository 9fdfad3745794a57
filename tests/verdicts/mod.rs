//! The edges of the verdict, which the [`matrix`] does not reach: what is no crash, what is excused, and what is shown.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod accounts;
mod blind_spots;
mod common_rules;
mod crashes;
mod loops;
mod matrix;
mod output;

use std::process::Command;

use crate::stacks::{IDLE, Stack, assert_has};

/// Has a segmentation fault after two seconds. Its argument says what its handler does.
const FAULTY: &str = "#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>
static sigjmp_buf safe;
static const char *mode;
static void handle(int number) {
    if (!strcmp(mode, \"recovers\")) siglongjmp(safe, 1);
    if (!strcmp(mode, \"exits\")) _exit(1);
    if (!strcmp(mode, \"kills\")) raise(SIGKILL);
    if (!strcmp(mode, \"executes\")) execlp(\"true\", \"true\", NULL);
    signal(number, SIG_DFL);
    raise(number);
}
int main(int count, char **args) {
    mode = args[1];
    if (count > 1) signal(SIGSEGV, handle);
    sleep(2);
    if (!sigsetjmp(safe, 1)) *(volatile int *)0 = 1;
    return 1;
}";

const SAY: &str = r#"echo "{\"antithesis_assert\":{\"assert_type\":\"always\",\"message\":\"$1\",\"condition\":false}}" \
>>$ANTITHESIS_SDK_LOCAL_OUTPUT"#;

/// A set and a queue in memory.
const SERVER: &str = "import json, socket
values, server = [], socket.create_server(('', 7000))
while True:
    with server.accept()[0] as peer:
        op = json.loads(peer.recv(999))
        if op['op'] == 'read': value = values
        elif op['op'] == 'dequeue': value = values.pop(0) if values else None
        else: value = values.append(op['value'])
        peer.sendall(json.dumps({'status': 'done', 'value': value}).encode())";

/// Its argument is the status of a request that finds no server.
const DRIVER: &str = "import json, socket, sys
for line in sys.stdin:
    try:
        with socket.create_connection((json.loads(line)['node'], 7000), 1) as server:
            server.sendall(line.encode())
            print(server.recv(9999).decode() or json.dumps({'status': 'unknown'}))
    except OSError: print(json.dumps({'status': sys.argv[1]}))";

fn service(script: &str, rest: &str) -> Stack {
    Stack::new(&format!("service.db.program = 'sh db.sh'\n{rest}"))
        .with("db.sh", &format!("{script}\nexec sleep 1000"))
        .with("say.sh", SAY)
}

/// A service whose script can run `./app`, which is built from this C source.
fn compiled(source: &str, script: &str, rest: &str) -> Stack {
    let stack = service(script, rest).with("app.c", source);
    assert!(
        Command::new("cc")
            .args(["-w", "app.c", "-o", "app"])
            .current_dir(&stack.0)
            .status()
            .expect("cc is installed")
            .success()
    );
    stack
}

fn store(workload: &str, status: &str, rest: &str) -> Stack {
    let driver =
        format!("driver = {{ program = 'python3 -SB driver.py {status}', workload = '{workload}' }}");
    service("exec python3 -SB server.py", &format!("{driver}\nclients.count = 1\n{rest}"))
        .with("server.py", SERVER)
        .with("driver.py", DRIVER)
}

#[tier::ci]
#[test]
fn a_crash_is_a_fatal_signal_that_a_process_brings_on_itself() {
    let mut stack = service("", "config.restart = 'on-failure'").with("faulty.c", FAULTY);
    assert!(
        Command::new("cc")
            .args(["faulty.c", "-o", "faulty"])
            .current_dir(&stack.0)
            .status()
            .unwrap()
            .success()
    );

    for (script, identity) in [
        ("./faulty", Some("no_crash on db in main: runs faulty which crashes segmentation fault")),
        ("./faulty exits", Some("no_crash on db in main: runs faulty which exits")),
        ("exec ./faulty raises", Some("stays_up on db in main: is ended by signal")),
        ("./faulty kills", Some("no_crash on db in main: runs faulty")),
        ("./faulty executes", Some("no_crash on db")),
        ("./faulty recovers", None),
        ("timeout -s SEGV 1 ./faulty raises; timeout 1 sleep 2; yes | head -1", None),
    ] {
        stack = stack.with("db.sh", &format!("{script}\nexec sleep 1000"));
        let run = stack.run(i32::from(identity.is_some()));
        assert_has(&run["identity"], identity.unwrap_or("null"));
    }
}

#[tier::ci]
#[test]
fn waived_crashes_and_supervised_exits_are_listed_by_cause() {
    let script = "echo >>starts; test $(wc -l <starts) -le 3 || exec sleep 1000
        sleep 1.5; sh -c 'kill -BUS $$' 2>/dev/null; sleep 0.1; echo error: job $$ is stuck; exit 7";
    let stack =
        service(script, "config.restart = 'always'\noracles.off.no_crash = 'on purpose'").judging_nothing();

    let warnings = &stack.run(0)["warnings"];
    assert_has(&warnings[0], "no_crash: db runs sh, which is ended by signal 7");
    assert_has(&warnings[1], "it exits with code 7: error job _ is stuck (3 times)");
    assert_has(&stack.json("run stack.toml --seeds 0..3", 0)["warnings"][1], "(9 times)");

    for command in ["run stack.toml", "fuzz stack.toml --seeds 0..2"] {
        let (code, junit, _) = stack.call(&format!("{command} --format junit"));
        assert!(code == 0 && junit.contains("<system-out>warning: "), "{junit}");
    }
}

#[tier::ci]
#[test]
fn a_disk_fault_excuses_the_process_that_it_struck() {
    let full = "{ at = '500ms', disk = { target = 'db', state = 'full' }, for = '1s' }";
    let restart = "{ at = '4999ms', restart = 'down' }";

    for (script, last_step, code, says) in [
        ("echo x >f || kill -ABRT $$", restart, 0, "the rule `disk_error` excuses that (once)"),
        ("echo x >f || { sleep 4.5; exit 1; }", restart, 0, "db gave up"),
        ("echo x >f || exit 1", "", 4, "no node of its kind is left"),
        ("echo x >f || { sleep 2; kill -ABRT $$; }", restart, 4, "cannot tell"),
        ("echo x >f || { sleep 1; echo x >f; sleep 2; exit 1; }", restart, 4, "cannot tell"),
        ("echo x >f || sh -c 'kill -ABRT $$'; sleep 1", restart, 1, "no_crash on db"),
        ("echo x >f || kill -SEGV $$", restart, 1, "stays_up on db"),
    ] {
        let rest = format!("service.idle = {{ {IDLE} }}\nstep = [{full}, {last_step}]");
        assert_has(&service(&format!("sleep 2; {script}"), &rest).run(code), says);
    }
}

#[tier::ci]
#[test]
fn a_campaign_keeps_a_drill_for_each_check_that_it_missed() {
    let lossy = "service.db.setup = 'touch /run/data'\ncheck = [{ name = 'kept', after_recovery = 'ls /run/data || die' }]";

    for (rest, check, code_of_drill) in [(lossy, "check", 4), ("service.db.faults = []", "faults", 0)] {
        let stack = service("", rest);
        let report = stack.json("fuzz stack.toml --seeds 0..12", 4);
        let gap =
            report["unchecked"].as_object().unwrap().values().find(|gap| gap["check"] == check).unwrap();
        stack.json(&format!("run findings/{}.toml", gap["kept"]["name"].as_str().unwrap()), code_of_drill);

        service("", &format!("{rest}\noracles.off.checked = 'on purpose'"))
            .json("fuzz stack.toml --seeds 0..12", 0);
    }
}

#[tier::ci]
#[test]
fn a_known_defect_hides_no_other() {
    let known = "fails = 'assertion: I1'";
    service("sh say.sh I1", known).run(0);
    for (first, second, code) in [(false, true, 0), (true, false, 1), (false, false, 1)] {
        let first = format!("{{ name = 'orders', after_recovery = '{first}' }}");
        let second = format!("{{ name = 'no orders are lost', after_recovery = '{second}' }}");
        service("", &format!("fails = 'check: orders'\ncheck = [{first}, {second}]")).run(code);
    }
    assert_eq!(service("sh say.sh I2", known).run(1)["identity"], "assertion on db: I2");
    assert_eq!(
        service("set I1; . ./say.sh; set I2; . ./say.sh", known).run(1)["identity"],
        "assertion on db: I2"
    );
}

#[tier::ci]
#[test]
fn a_known_defect_hides_no_other_in_a_history() {
    let known = "fails = 'assertion: I1'";
    let steps = "step = [{ at = '1s', restart = 'db' }, { at = '3s', run = { on = 'db', command = 'sh say.sh I1' } }]";
    for (known, other) in [(known, "linearizable"), ("fails = 'linearizable'", "assertion")] {
        assert_has(&store("set", "unknown", &format!("{known}\n{steps}")).run(1)["identity"], other);
    }
}

#[tier::ci]
#[test]
fn a_node_that_never_listens_is_noticed_also_if_no_client_needs_it() {
    let rest = format!("liveness.settle_within = '4s'\nservice.db.replicas = 2\n[config_for.db-1]\n{IDLE}");
    assert_has(&store("set", "refused", &rest).run(3)["violation"]["fact"], "db-1 has never served");

    let standby = store("set", "refused", &format!("{rest}\nrefused = ['not listening']"));
    assert_has(&standby.run(0)["warnings"], "db-1 never served a client");
}

#[tier::ci]
#[test]
fn losses_that_unknown_answers_excuse_are_counted() {
    let rest = "clients.reads = '30%'\nconfig.restart = 'on-failure'
step = [{ at = '500ms', crash = 'db' }, { at = '1600ms', crash = 'db' }]";
    store("queue", "refused", rest).run(1);
    assert_has(
        &store("queue", "unknown", rest).run(0)["warnings"],
        "the rule `unknown_answer` excuses that (",
    );
}

#[tier::ci]
#[test]
fn an_expectation_that_cannot_fail_gets_a_warning() {
    let kill = "step = [{ at = '3s', kill = 'c' }]\nnodes.count = 3";
    let view = "view = { on = 'a', members = ['a', 'b', 'c'] }";

    for (rest, warning) in [
        (format!("expect = [{{ by = '4s', {view} }}]"), "give it a `from`"),
        (format!("expect = [{{ by = '3s', {view} }}]"), "[]"),
        (format!("config.{IDLE}\nexpect = [{{ by = '4s', event.boots = 'c' }}]"), "give it a `from`"),
        (format!("config.{IDLE}\nexpect = [{{ never.event.log = 'corrupt' }}]"), "a printed nothing"),
    ] {
        assert_has(&Stack::new(&format!("{kill}\n{rest}")).run(0)["warnings"], warning);
    }
}

#[tier::ci]
#[test]
fn what_a_drill_could_not_judge_is_reported() {
    let check =
        |command| format!("check = [{{ name = 'c', always = 'test ! -e x || {{ rm x; {command}; }}' }}]");
    let pause = "step = [{ at = '1s', pause = 'db', for = '1ms' }]";
    let one_is_down =
        "service.db.replicas = 2\nconfig.ready.run = 'true'\nstep = [{ at = '1s', kill = 'db-1' }]
expect = [{ at_end.ready = { is = true, on = ['db-0', 'db-1'] } }]";

    for (script, rest, code, says) in [
        ("sleep 3; touch x", check("exit 75"), 0, "could not tell"),
        ("sleep 3; touch x", check("sleep 99"), 4, "ran into its timeout"),
        ("sleep 3; touch x", format!("{}\n{pause}", check("sleep 99")), 0, "stalled_check"),
        (
            "sleep 6.5; echo panic",
            "expect = [{ never.event.log = 'panic' }]".to_owned(),
            0,
            "after `time_limit`",
        ),
        ("", one_is_down.to_owned(), 0, "it names db-1"),
    ] {
        assert_has(&service(script, &rest).run(code)["basis"]["skipped"], says);
    }

    let both = format!("set m\n{}\n{}", SAY.replace("false", "true"), SAY.replace("always", "sometimes"));
    assert_eq!(service(&both, "").json("fuzz stack.toml --seeds 0..3", 4)["missed"][0], "m (sometimes)");
}

#[tier::ci]
#[test]
fn operations_that_are_never_served_are_no_pass() {
    let driver = "import json, sys
values, queue = {}, []
for op in map(json.loads, sys.stdin):
    status, value = 'done', values.get(op.get('key'))
    if op['op'] == 'write': values[op['key']], value = op['value'], None
    if op['op'] == 'enqueue': queue.append(op['value'])
    if op['op'] == 'dequeue' and queue: value = queue.pop(0)
    if op['op'] == 'cas' or op['op'] == 'dequeue' and value and value % 2: status, value = 'unknown', None
    print(json.dumps({'status': status, 'value': value}))";

    for (workload, says) in [("cas-register", "none was served"), ("queue", "element is lost")] {
        let run = store(workload, "", "").with("driver.py", driver).run(4);
        assert_has(&run["violation"]["fact"], says);
        assert_has(&run["warnings"], "without any fault");
    }
}

#[test]
fn the_manual_lists_every_rule() {
    let page = include_str!("../../docs/reference/verdicts.md");
    for rule in &firedrill::verdict::RULES {
        let row = format!("| `{}` | {} | {} |", rule.name, rule.condition, rule.excuses);
        assert!(page.contains(&row), "docs/reference/verdicts.md lacks this row:\n{row}");
    }
}
