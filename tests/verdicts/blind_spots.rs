//! Checks that must not hold by an old answer, or because they cannot see what they are about.

use super::service;
use crate::stacks::{Stack, assert_has};

/// Answers `leader` twice. Then it runs the Python code in its argument.
const LEADER: &str = "import socket, sys
server, peers, answer = socket.create_server(('', 80)), [], '200 OK\\r\\nContent-Length: 6\\r\\n\\r\\nleader'
while True:
    peers.append(server.accept()[0])
    peers[-1].recv(999)
    if len(peers) > 2: exec(sys.argv[1])
    if answer: peers[-1].send(b'HTTP/1.1 ' + answer.encode())";

/// Keeps lists itself. Its argument changes the `steps` of a transaction, or the `lists` that it reads.
const LISTS: &str = "import collections, json, os, sys
lists = collections.defaultdict(list)
for line in sys.stdin:
    steps, extra, read = json.loads(line)['steps'], [], []
    exec(sys.argv[1])
    for step in steps:
        if step['op'] == 'append': lists[step['key']].append(step['value'])
        else: read.append(lists[step['key']] + extra)
    print(json.dumps({'status': 'done', 'value': read}))";

const KNOWN_CHECK: &str = "fails = 'check'\ncheck = [{ name = 'rule', after_recovery = 'false' }]";

/// Asserts the exit code of a drill, and a part of its output.
#[track_caller]
fn assert_ends(stack: &Stack, exit_code: i32, says: &str) {
    assert_has(&stack.run(exit_code), says);
}

#[tier::ci]
#[test]
fn ready_needs_a_fresh_answer() {
    let probe = "config.ready.run = '[ ! -e hangs ] || sleep 999'\nexpect = [{ at_end.ready = true }]";
    assert_ends(&service("", probe), 0, "ready");
    assert_ends(&service("sleep 4; : >hangs", probe), 3, "does not answer `ready`");

    let nodes =
        format!("nodes.count = 1\nconfig.program = \"sh -c 'sleep 3; : >hangs; sleep 999'\"\n{probe}");
    assert_ends(&Stack::new(&nodes), 3, "does not answer `ready`");

    let away = |fault| {
        format!(
            "config.ready.run = 'true'\nservice.db.replicas = 2\nstep = [{{ at = '1s', {fault}, for = '3s' }}]\n\
             expect = [{{ from = '2s', within = '1s', ready = {{ is = true, on = 'db' }} }}]"
        )
    };
    assert_ends(&service("", &away("pause = 'db'")), 1, "db-0 is paused");
    assert_has(&service("", &away("kill = 'db-1'")).run(0)["warnings"], "db-1 could not be asked");
}

#[tier::ci]
#[test]
fn a_server_that_stops_answering_is_not_judged_by_what_it_was() {
    let rest = "config.state.role = 'GET /'\nexpect = [{ at_end.state.contains = 'leader' }]";
    for (then, exit_code, says) in [
        ("pass", 0, "leader"),
        ("answer = None", 1, "no answer"),
        ("answer = '500' + answer[3:-6] + 'broken'", 1, "broken"),
        ("sys.exit(0)", 1, "stays_up on db"),
    ] {
        let script = format!("sleep 999 & exec python3 -SB leader.py \"{then}\"");
        assert_ends(&service(&script, rest).with("leader.py", LEADER), exit_code, says);
    }
}

#[tier::ci]
#[test]
fn transactions_keep_their_order_and_no_read_invents_a_value() {
    for (defect, eventual, exit_code, says) in [
        ("pass", false, 0, "workload"),
        ("pass", true, 0, "converges"),
        ("steps.sort(key=lambda it: 'value' in it)", false, 1, "had appended it"),
        ("steps.sort(key=lambda it: 'value' not in it)", false, 1, "only later"),
        ("all('value' in it for it in steps) and steps.reverse()", false, 1, "other order"),
        ("os.path.exists('/run/drill-over') or extra.append(99999)", true, 3, "no client wrote it"),
    ] {
        let rest = format!(
            "driver = {{ program = 'sh driver.sh', workload = 'list-append' }}\n\
             clients = {{ count = 1, keys = 1, eventual = {eventual} }}"
        );
        let stack = service("", &rest).with("driver.sh", &format!("exec python3 -SB lists.py \"{defect}\""));
        assert_ends(&stack.with("lists.py", LISTS), exit_code, says);
    }
}

#[tier::ci]
#[test]
fn what_a_drill_of_programs_would_overlook_is_reported() {
    let beside_known = |more| format!("{KNOWN_CHECK}\n{more}");
    let declared = r#"sed 's/:false/:false,\\"hit\\":false/' say.sh | sh -s rule"#;

    for (script, rest, exit_code, says) in [
        ("", KNOWN_CHECK, 0, "rule"),
        ("", &beside_known("expect = [{ sometimes.event.log = 'x' }]"), 1, "it did not happen"),
        ("", &beside_known("step = [{ when.log = 'x', kill = 'db' }]"), 1, "kill db"),
        ("sleep 2; printf BUG", "expect = [{ until = '3s', never.event.log = 'BUG' }]", 1, "it happened"),
        (r"sleep 2; printf 'B\033[1mUG\n'", "expect = [{ never.event.log = 'BUG' }]", 1, "it happened"),
        ("", "config.env.ANTITHESIS_OUTPUT_DIR = '/tmp'", 4, "assertions are not read"),
        (declared, "check = [{ name = 'rule', after_recovery = 'true' }]", 0, "rule (always)"),
        ("sleep 2; sh say.sh 'sums match'", "fails = 'assertion: sums'", 0, "by a part of its name"),
        ("sleep 999 & exec sleep 5.5", "", 0, "`sleep` counts as its daemon"),
        ("", "client.user.program = \"sh -c 'sleep 9 & sleep 1'\"", 0, "ended before its child"),
    ] {
        assert_ends(&service(script, rest), exit_code, says);
    }
}

#[test]
fn what_a_drill_of_our_cluster_would_overlook_is_reported() {
    let money = "config.netting.enabled = true\nworkload = [{ transfer = {}, every = '1s' }]";

    for (fault, expect, exit_code, says) in [
        ("isolate = 'c'", "from = '1s', never.view.members = ['c']", 1, "c sees"),
        ("kill = 'c'", "never.event.link_reset = 'a'", 1, "it happened on a"),
        ("kill = 'c'", "at_end.view = { on = ['a', 'c'], members = ['a', 'b'] }", 0, "c could not be asked"),
        ("kill = 'all'", "sometimes.event.boots = 'a'", 0, "no node runs at the end"),
        (
            "kill = 'c'",
            "at_end.balance = { account = 'wallet:0', currency = 'eur', equals = 0 }",
            0,
            "currency `eur`",
        ),
    ] {
        let text =
            format!("nodes.count = 3\n{money}\nstep = [{{ at = '1s', {fault} }}]\nexpect = [{{ {expect} }}]");
        assert_ends(&Stack::new(&text), exit_code, says);
    }
}

#[test]
fn the_exit_after_a_known_assertion_is_no_second_failure() {
    let known = "fails = 'assertion: it holds'";
    let asserts = "sh say.sh 'it holds'; exit 1";

    for rest in [
        format!("step = [{{ at = '1s', run = {{ on = 'db', command = \"{asserts}\" }} }}]"),
        format!("check = [{{ name = 'audit', after_recovery = \"{asserts}\" }}]"),
        "client.user.program = 'sh user.sh'".to_owned(),
    ] {
        assert_ends(&service("", &format!("{known}\n{rest}")).with("user.sh", asserts), 0, "it holds");
    }
    assert_ends(&service(&format!("sleep 2; {asserts}"), known), 0, "it holds");
}
