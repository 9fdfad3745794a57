//! `explain` and `why` name the cause of a failure of programs.

use std::process::Command;

use super::Stack;

/// A store of registers with a log. `late` answers before it syncs, and `cache` serves its copy when it cannot reach `kv-0`.
const STORE: &str = r#"
import os, socket, sys
mode, me = sys.argv[1], socket.gethostname()
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
os.fsync(os.open(".", os.O_RDONLY))
data = dict(line.split()[:2] for line in open("log") if line.endswith(" .\n"))
if data: print("replayed", len(data), "keys", flush=True)
server = socket.create_server(("", 9000))
def serve(client, line):
    verb, key, *value = line.split()
    if verb == "GET":
        print('"GET /health HTTP/1.1" 200', flush=True)
        return "HTTP/1.0 200 OK\r\n"
    if me == "kv-1":
        try:
            with socket.create_connection(("kv-0", 9000), 0.1) as to:
                to.sendall(line.encode())
                answer = to.makefile().readline().strip() or "-ERR"
            if verb == "get": data[key] = answer
            return answer
        except OSError: return data.get(key, "none") if verb == "get" else "-ERR"
    if verb == "get": return data.get(key, "none")
    if mode == "memory": data[key] = value[0]; return "OK"
    if mode == "truncates": os.ftruncate(log, 0)
    os.write(log, ("%s %s .\n" % (key, value[0])).encode())
    data[key] = value[0]
    if mode == "late": client.sendall(b"OK\r\n")
    os.fsync(log)
    return "OK"
while True:
    with server.accept()[0] as client:
        try: client.sendall(serve(client, client.makefile().readline()).encode() + b"\r\n")
        except (OSError, ValueError): pass
"#;

pub(super) fn store(mode: &str, replicas: usize, steps: &str) -> Stack {
    let service = format!(
        "[service.kv]\nprogram = '/usr/bin/python3 -S store.py {mode}'\nreplicas = {replicas}\nready = 'GET :9000/health'\n\
         write = 'TCP :9000 set {{key}} {{value}}'\nread = 'TCP :9000 get {{key}}'\n"
    );
    Stack::new(&format!("step = [{steps}]\n{service}")).with("store.py", STORE)
}

/// The file fails with its own seed: a power loss may keep what was not synced.
pub(crate) fn answers_before_it_syncs() -> Stack {
    let steps = "{ at = '1s', pause = 'kv', for = '10ms' }, { at = '2s', disk = { target = 'kv', state = 'stalled' }, for = '1s' }, \
                 { at = '2900ms', kill = 'any kv' }, { at = '3500ms', restart = 'kv' }";
    let stack = store("late", 1, steps);
    let seed = stack.json("run stack.toml --seeds 0..20", 1)["seed"].clone();
    let text = format!("seed = {seed}\n{}", stack.read("stack.toml"));
    stack.with("stack.toml", &text)
}

/// What a command prints, without its line breaks.
#[track_caller]
pub(super) fn said(stack: &Stack, line: &str, exit_code: i32) -> String {
    let (code, out, err) = stack.call(line);
    assert_eq!(code, exit_code, "{out}{err}");
    out.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub(super) fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest =
            rest.split_once(part).unwrap_or_else(|| panic!("{part:?} is missing, or too early, in {text}")).1;
    }
}

#[tier::nightly]
#[test]
fn a_lost_write_is_told_with_its_bytes_its_sync_and_the_answer_before_it() {
    let stack = answers_before_it_syncs();
    let story = said(&stack, "explain stack.toml", 1);
    let lost = [
        "Cause: kv lost unsynced changes to log 2.",
        "writes bytes",
        "begins a sync of it, which never ends",
        "answers at port 9000 while",
    ];
    assert_in_order(
        &story,
        &[&lost[..], &["2.900 s ▲ kv loses it with the power", "waiting for the sync of log"]].concat(),
    );
    assert!(!story.contains("GET /health"), "{story}");

    let part = said(&stack, "explain stack.toml --on kv --from 3.4s --until 3.6s", 1);
    assert_in_order(&part, &["What happened", "restart kv", "replayed"]);
    assert!(!part.split_once("What happened").unwrap().1.contains("kill kv"), "{part}");

    let why = said(&stack, "why stack.toml --budget 8s", 1);
    let needs = [
        "It needs step 2 (disk kv: stalled",
        "and step 3 (kill",
        "fails without 1 other step",
        "only shows after step 4",
    ];
    assert_in_order(&why, &needs);
    assert!(!why.contains("decided by step 4"), "{why}");
}

#[tier::nightly]
#[test]
fn the_luck_of_a_power_loss_is_not_blamed_on_the_restart() {
    let stack = store(
        "late",
        1,
        "{ when = { call = 'sync', nth = 9 }, kill = 'kv' }, { after = '200ms', restart = 'kv' }",
    );
    let text = stack.read("stack.toml").replace("'5s'", "'2s'");
    let stack = stack.with("stack.toml", &text);
    let seed = stack.json("run stack.toml --seeds 0..20", 1)["seed"].clone();
    let why = said(&stack, &format!("why stack.toml --seed {seed} --moments 4 --futures 40"), 1);
    assert_in_order(&why, &["It needs step 1", "The luck is in what the fault left on the disk"]);
    assert!(!why.contains("too late"), "{why}");
}

/// A bank, and a payer that sends each of its orders once, but for one.
const PAYMENTS: &str = r#"
import socket, sys, time
if sys.argv[1] == "bank":
    server = socket.create_server(("", 9000))
    while True:
        with server.accept()[0] as payer: payer.sendall(b"\0\1charged " + payer.recv(99).split()[1])
for attempt, order in enumerate([b"ann-70", b"ann-7", b"ann-8", b"ann-7"]):
    time.sleep(0.5)
    with socket.create_connection(("bank", 9000)) as bank:
        bank.sendall(b"charge %s key=%d" % (order, attempt))
        bank.recv(99)
"#;

pub(crate) fn charges_twice() -> Stack {
    let file = "[service.bank]\nprogram = 'python3 -S pay.py bank'\n[client.payer]\nprogram = 'python3 -S pay.py payer'\n\
                [[check]]\nname = 'charged once'\nafter_recovery = 'sh audit.sh'\n";
    Stack::new(file).with("pay.py", PAYMENTS).with("audit.sh", "echo ann-7 was charged twice; false")
}

#[tier::ci]
#[test]
fn the_id_in_a_verdict_is_followed_through_the_traffic() {
    let story = said(&charges_twice(), "explain stack.toml", 1);
    let way = [
        "payer to bank: charge ann-7 key=1",
        "bank to payer: charged ann-7",
        "payer to bank: charge ann-7 key=3",
    ];
    assert_in_order(&story, &way);
    assert!(!["ann-70", "ann-8", "last lines"].iter().any(|other| story.contains(other)), "{story}");
}

#[tier::nightly]
#[test]
fn a_stale_read_is_told_with_whom_its_node_had_not_heard_from() {
    let stack = store("cache", 2, "{ at = '2s', partition = [['kv-0'], ['kv-1']], for = '2s' }");
    let cause = stack.json("explain stack.toml", 1)["cause"].clone();
    assert_in_order(
        cause["silence"].as_str().unwrap_or_default(),
        &["kv-1 answered the read at", "nothing from kv-0 since 1."],
    );
}

#[test]
fn a_crash_shows_its_stack_and_the_line_that_a_passing_run_lacks() {
    let source = "#include <stdio.h>\n#include <unistd.h>\nstatic int replay(int *entry) {\n  return *entry;\n}\nint main(void) {\n  \
                  puts(\"starting\");\n  if (access(\"lock\", F_OK) == 0) { puts(\"found a stale lock\"); fflush(stdout); return replay(0); }\n  \
                  fclose(fopen(\"lock\", \"w\")); sync(); fflush(stdout); pause();\n}\n";
    let stack = Stack::new("[service.kv]\nprogram = './kv'\n[[step]]\nat = '1s'\nrestart = 'kv'\n")
        .with("kv.c", source);
    assert!(
        Command::new("cc").args(["-g", "kv.c", "-o", "kv"]).current_dir(&stack.0).status().unwrap().success()
    );
    let story = said(&stack, "explain stack.toml", 1);
    let stack_trace = [
        "crashes: segmentation fault",
        "replay at",
        "kv.c:4 main at",
        "kv.c:8",
        "__libc_start_main in libc.so.6",
    ];
    assert_in_order(
        &story,
        &[
            &stack_trace[..],
            &["passes without its 1 step", ") 1.000 s · kv found a stale lock Events before"],
        ]
        .concat(),
    );
    assert_in_order(&stack.call("look stack.toml --core core").2, &["is `./kv`"]);
}

#[test]
fn a_node_that_hangs_shows_what_its_threads_wait_for() {
    let waits = "[liveness]\nsettle_within = '3s'\n[service.kv]\nprogram = 'sh -c \"sleep 1000 | cat\"'\nready = { port = 1 }\n";
    let story = said(&Stack::new(waits), "explain stack.toml", 3);
    assert_in_order(&story, &["waits in wait4 for a child", "waits in read for pipe", "read in libc.so.6"]);
}

#[tier::needs(python)]
#[test]
fn final_reads_may_take_longer_than_the_recovery_while_they_get_on() {
    let more = "[clients]\nkeys = 100\nevery = '20ms'\npatience = '1s'\n[liveness]\nsettle_within = '2s'\n";
    let stack = store("sound", 1, "");
    let slow = stack.read("store.py").replace("    if verb == \"get\": return", "    if os.path.exists('/run/drill-over'): __import__('time').sleep(0.1)\n    if verb == \"get\": return");
    let text = stack.read("stack.toml") + more;
    let run = stack.with("store.py", &slow).with("stack.toml", &text).run(0);
    assert!(run["numbers"]["simulated_us"].as_u64() > Some(12_000_000), "{}", run["numbers"]["simulated_us"]);
}

#[tier::nightly]
#[test]
fn a_truncation_and_a_write_that_never_left_memory_are_told_as_such() {
    let steps = "{ when = { call = 'truncate', nth = 9 }, kill = 'kv' }, { after = '1s', restart = 'kv' }";
    let stack = store("truncates", 1, steps);
    let is_told = |seed: u64| {
        let story = said(&stack, &format!("explain stack.toml --seed {seed} --format json"), 1);
        assert!(!story.contains("answers at port"), "it answers only after its syncs: {story}");
        story.contains("to 0 bytes") && story.contains("the disk has the truncation")
    };
    assert!((1..4).any(is_told));

    let story = said(
        &store("memory", 1, "{ at = '2s', kill = 'kv' }, { at = '3s', restart = 'kv' }"),
        "explain stack.toml",
        1,
    );
    assert_in_order(
        &story,
        &[
            "Possible cause (a guess)",
            "The write was sent at",
            "kv went down at 2.000 s, with no sync completed",
        ],
    );
    // The restart alone would cut the power too.
    assert_in_order(&story, &["without kill kv at 2 s: this failure does not occur"]);
}

#[test]
fn a_thread_that_is_stuck_is_shown_whatever_fails() {
    let stuck = "[service.idle]\nprogram = 'sleep 99'\n[service.worker]\nprogram = 'flock state flock state true'\n\
                 [[check]]\nname = 'work is done'\nafter_recovery = 'false'\n";
    let waits = Stack::new(stuck).json("explain stack.toml", 1)["cause"]["waits"].clone();
    assert_eq!(waits.as_array().map(Vec::len), Some(1), "{waits}");
    assert_in_order(waits[0]["threads"][0]["state"].as_str().unwrap(), &["a lock on state"]);
}

#[tier::ci]
#[test]
fn every_crash_point_of_a_server_with_built_in_clients_comes_again() {
    let stack = store("sound", 1, "");
    let text = stack.read("stack.toml").replace("'5s'", "'300ms'");
    let stack = stack
        .with("store.py", &STORE.replace("data = dict", "os.write(log, b'\\n')\ndata = dict"))
        .with("stack.toml", &text);

    // Whether a call comes again does not depend on the pass.
    let points = &stack.json("fuzz stack.toml --crash-points --seeds 0", 0)["mix"]["crash_points"];
    let report = stack.json(&format!("fuzz stack.toml --crash-points --seeds 0..{points}"), 0);
    assert!(report["played"].as_u64() > Some(5) && report["basis"]["incomplete"] == 0, "{report}");
}

#[test]
fn a_campaign_whose_chosen_faults_have_no_effect_is_incomplete() {
    let stack = Stack::new("[service.app]\nprogram = 'sleep 99'\n[fuzz]\nfaults = ['partition']\n");
    assert_in_order(&said(&stack, "fuzz stack.toml --seeds 0..5", 4), &["had an effect", "INCOMPLETE"]);
}
