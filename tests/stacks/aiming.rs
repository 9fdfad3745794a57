//! Steps at system calls, and campaigns that aim at them.

use super::{IDLE, Stack, lines};

const SYNCS: &str = "nodes.names = ['db']\nconfig.program = '''sh -c 'while sleep 0.1; do
  echo x >>log; sync log; echo synced; echo y >new; mv new state; echo moved; done' '''\n";

/// Replaces a file once a second, and does not start without it. No time passes while it is gone.
fn replaces(how: &str, more: &str) -> Stack {
    let program = format!("test -e state || exit 1; while sleep 1; do date >new; sync new; {how}; done");
    Stack::new(&format!(
        "service.db = {{ setup = 'touch state; sync', program = \"sh -c '{program}'\" }}\n{more}"
    ))
}

const IN_TWO_STEPS: &str = "rm state; mv new state";
const AT_ONCE: &str = "mv new state";

#[test]
fn a_step_fires_at_the_very_call() {
    let counts = |when: &str| {
        let steps =
            format!("step = [{{ when = {when}, kill = 'there' }}, {{ at = '4999ms', restart = 'db' }}]");
        let run = Stack::new(&format!("{SYNCS}{steps}")).run(0);
        let early = |part| lines(&run, part).iter().filter(|line| line.starts_with(['0', '1'])).count();
        (early("synced"), early("moved"), early("is syncing"))
    };
    assert_eq!(counts("{ call = 'sync', file = 'l*g', nth = 3 }"), (2, 2, 1));
    assert_eq!(counts("{ call = 'rename', file = 'state', nth = 2 }"), (2, 1, 0));
    assert_eq!(counts("{ call = 'write', file = 'new', from = '450ms' }"), (5, 4, 0));
    assert_eq!(counts("{ call = 'any', nth = 2, on = 'db' }"), (0, 0, 0));
}

#[tier::ci]
#[test]
fn a_breakpoint_counts_from_the_step_before_unless_it_has_a_moment() {
    let second = |from: &str| {
        let steps = format!(
            "[{{ at = '3s', clock_step = {{ target = 'db', by = '+1s' }} }}, {{ when = {{ call = 'sync'{from} }}, restart = 'db' }}]"
        );
        lines(&Stack::new(&format!("{SYNCS}step = {steps}")).run(0), "is syncing")[0].chars().next()
    };
    assert_eq!((second(""), second(", from = '1s'")), (Some('3'), Some('1')));
}

#[tier::needs(python)]
#[test]
fn a_step_fires_between_an_answer_and_the_next_sync() {
    let server = "import os, socket
log, listener = os.open('log', os.O_CREAT | os.O_WRONLY), socket.create_server(('', 9000))
while client := listener.accept()[0]:
    os.write(log, b'x'); client.send(b'done'); print('answered', flush=True); os.fsync(log)";
    let stack = Stack::new(
        "service.db.program = 'python3 server.py'
client.user.program = '''python3 -c \"import socket, time; time.sleep(1); print(socket.create_connection(('db', 9000)).recv(9))\"'''
step = [{ when = { call = 'answer', port = 9000 }, kill = 'there' }, { after = '1s', restart = 'db' }]",
    );
    let run = stack.with("server.py", server).run(0);
    assert_eq!((lines(&run, "b'done'").len(), lines(&run, "answered").len()), (1, 1), "{run}");
    assert!(lines(&run, "answered")[0].ends_with("has answered on port 9000"));
}

#[test]
fn a_wrong_breakpoint_or_tuning_is_refused() {
    for (wrong, told) in [
        ("step = [{ when = { call = 'fsync' }, kill = 'db' }]", "sync"),
        ("step = [{ when = { call = 'sync', port = 1 }, kill = 'db' }]", "`port` does not go with `sync`"),
        ("step = [{ when = { call = 'sync', from = '9s' }, kill = 'db' }]", "`from`"),
        ("expect = [{ sometimes = { event = { call = 'sync' } } }]", "only a step can wait"),
        ("fuzz.faults = ['netwrok']", "unknown fault"),
        ("fuzz.targets = ['web']", "web"),
        ("fuzz.faults = []", "would have no fault"),
        ("fuzz.known = ['stays_pu']", "stays_up"),
    ] {
        let (code, _, err) = Stack::new(&format!("service.db.{IDLE}\n{wrong}")).call("validate stack.toml");
        assert!(code == 2 && err.contains(told), "{wrong}: {err}");
    }
}

#[tier::ci]
#[test]
fn aimed_faults_find_a_window_in_which_no_time_passes() {
    let fuzz = |how, aim: bool| {
        let stack = replaces(how, &format!("fuzz = {{ faults = ['crash'], aim = {aim} }}")).judging_nothing();
        let code = stack.call("fuzz stack.toml --seeds 0..30 --fail-fast").0;
        (code, stack)
    };
    assert_eq!((fuzz(IN_TWO_STEPS, false).0, fuzz(AT_ONCE, true).0), (0, 0));
    let (code, stack) = fuzz(IN_TWO_STEPS, true);
    let found = stack.0.join("findings").read_dir().unwrap().map(|file| file.unwrap().path());
    let found = found.filter(|file| file.extension().unwrap() == "toml").map(std::fs::read_to_string).next();
    assert!(code == 1 && found.unwrap().unwrap().contains("call = \"remove\""));
}

fn shortened(stack: Stack, time_limit: &str) -> Stack {
    let text = stack.read("stack.toml").replace("'5s'", &format!("'{time_limit}'"));
    stack.with("stack.toml", &text)
}

#[tier::ci]
#[test]
fn each_crash_point_is_tried_with_unsynced_data_lost_kept_and_torn_and_its_finding_replays() {
    // The only crash point is a write of two sectors. The program fails if it finds just so many of the new bytes.
    for (run, new_bytes) in [(1, 0), (2, 1024), (3, 512)] {
        let script = format!(
            "if [ -e started ]; then [ $(tr -cd 0 <state | wc -c) != {new_bytes} ] || exit 1
             else touch started; sync; sleep 1.5; printf %01024d 0 1<>state; fi; exec sleep 99"
        );
        let service = "service.db = { setup = 'printf %1024s >state', program = 'sh db.sh' }";
        let stack = Stack::new(service).with("db.sh", &script);

        let report = stack.json(&format!("fuzz stack.toml --crash-points --seeds {run}"), 1);
        assert_eq!(report["mix"]["crash_points"], 1);
        assert_eq!(stack.call(&format!("run findings/stays-up-{run}.toml")).0, 1);
        let (code, out, err) = stack.call(&format!("replay findings/stays-up-{run}.json"));
        assert!(code == 0 && out.contains("REPRODUCED"), "{out}{err}");
    }
}

#[tier::nightly]
#[test]
fn every_crash_point_is_tried_and_counted() {
    // Twice: create, write, sync, rename, and the sync of the directory.
    let stack = shortened(replaces("mv new state; sync .", ""), "2s");
    let report = stack.json("fuzz stack.toml --crash-points", 0);
    assert_eq!((&report["mix"]["crash_points"], &report["totals"]["seeds"]), (&10.into(), &40.into()));
    assert_eq!(report["coverage"]["effective"]["kill"], 40);
    let (code, _, err) = stack.call("fuzz stack.toml --crash-points --seeds 40");
    assert!(code == 2 && err.contains("this drill has 0..40"), "{err}");
    assert_ne!(stack.call("fuzz stack.toml --crash-points --budget 1ms").0, 0);

    let stack = shortened(replaces("rm state; sync .; mv new state; sync .", ""), "2s");
    let (code, out, _) = stack.call("fuzz stack.toml --crash-points --seeds 0..14");
    assert!(code == 1 && out.contains("the drill has 14 crash points"), "{out}");

    let stack = Stack::new(&format!("service.db.{IDLE}"));
    assert!(stack.call("fuzz stack.toml --crash-points").2.contains("has no crash point"));
    let stack = Stack::new("service.db.program = 'sleep 1'");
    assert!(stack.call("fuzz stack.toml --crash-points").2.contains("fails without a crash"));
}

#[tier::ci]
#[test]
fn a_campaign_passes_over_known_failures_and_says_so() {
    let fuzz = |known: &str| {
        let stack = replaces(IN_TWO_STEPS, &format!("fuzz = {{ faults = ['crash'], known = ['{known}'] }}"));
        stack.call("fuzz stack.toml --seeds 0..30")
    };
    let (code, out, _) = fuzz("stays_up on db");
    assert!(
        code == 0 && out.contains("failed in a known way") && !out.contains("every invariant held"),
        "{out}"
    );
    assert_eq!(fuzz("stays_up: out of memory").0, 1);
}

#[test]
fn a_call_from_another_place_is_news() {
    // Both programs sync the same file and print nothing.
    let reached = |again: &str| {
        let program = format!("touch log; while sleep 1; do {again}; done");
        let stack = Stack::new(&format!(
            "service.db.program = \"sh -c '{program}'\"\nfuzz = {{ faults = ['pause'], intensity = 1, aim = false }}"
        )).judging_nothing();
        stack.json("fuzz stack.toml --seeds 0..3 --corpus corpus", 0)["corpora"][0]["reached"]
            .as_u64()
            .unwrap()
    };
    let by_sync = "echo >>log; sync log";
    let by_dd = "echo >>log; dd if=/dev/null of=log conv=fsync,notrunc status=none";
    assert!(reached(&format!("{by_sync}; {by_dd}")) > reached(&format!("{by_sync}; {by_sync}")));
}

#[test]
fn a_command_that_is_due_as_a_breakpoint_is_hit_is_no_livelock() {
    let steps = "step = [{ at = '1s', pause = 'app', for = '2s' }, { at = '2s', run = { on = 'app', command = 'true' } }, \
                 { when = { call = 'any', file = 'log' }, after = '1s', restart = 'app' }]";
    Stack::new(&format!(
        "{steps}\n[service.app]\nprogram = \"sh -c 'while sleep 0.1; do echo x >>log; done'\""
    ))
    .run(0);
}
