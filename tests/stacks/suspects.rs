//! `explain` tests what it suspects: half-open connections, and data that a disk has lost.

use serde_json::{Value, json};

use super::causes::{assert_in_order, said, store};
use super::{Stack, assert_has};

/// A broker that hands out a job once the faults are over, and a worker that waits for it in the way that its argument names.
const QUEUE: &str = r#"
import os, select, socket, sys, time
how = sys.argv[1]
if how == "broker":
    server = socket.create_server(("", 9000))
    while True:
        worker = server.accept()[0]
        if worker.recv(99) == b"PING":
            worker.send(b"PONG")
            pooled = worker
            continue
        while not os.path.exists("/run/drill-over"): time.sleep(0.5)
        try: worker.send(b"job")
        except OSError: pass

idle = socket.create_connection(("broker", 9000))
idle.send(b"PING")
idle.recv(9)

broker = socket.create_connection(("broker", 9000))
broker.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, how == "keepalive")
broker.send(b"TAKE jobs\r\n")
if how in ("poll", "epoll"):
    loop = getattr(select, how)()
    loop.register(broker, select.POLLIN)
    while not loop.poll(1 if how == "epoll" else 1000): pass
while how == "select" and not select.select([broker], [], [], 0)[0]: time.sleep(0.5)
broker.setblocking(how != "nonblocking")
while True:
    try: job = broker.recv(9); break
    except BlockingIOError: time.sleep(0.5)
open(job, "w")
time.sleep(1000)
"#;

pub(crate) fn waits_for_a_job(how: &str, fault: &str) -> Stack {
    let file = format!(
        "step = [{{ at = '1s', {fault} }}]\n\
         [service.broker]\nprogram = 'python3 -S queue_.py broker'\n\
         [service.worker]\nprogram = 'python3 -S queue_.py {how}'\ndepends_on = ['broker']\nrestart = 'always'\n\
         [[check]]\nname = 'the job is taken'\non = 'worker'\nafter_recovery = 'sleep 3; test -e job'\n"
    );
    Stack::new(&file).with("queue_.py", QUEUE)
}

#[track_caller]
fn cause(stack: &Stack) -> Value {
    stack.json("explain stack.toml", 1)["cause"].take()
}

#[tier::nightly]
#[test]
fn a_half_open_connection_is_named_with_its_process_its_power_loss_and_keepalive() {
    let story = said(&waits_for_a_job("epoll", "restart = 'broker'"), "explain stack.toml", 1);
    assert_in_order(
        &story,
        &[
            "Cause: worker waits on a half-open connection to broker:9000 0.000 s",
            "queue_.py epoll) starts to wait",
            "it last sent: TAKE jobs 1.000 s ▲ broker loses power and forgets the connection",
            "is still waiting in epoll_wait",
            "TCP keepalive is off",
            "with this connection reset, the drill passes",
        ],
    );
    assert!(!story.contains("State of the nodes"), "{story}");
}

#[tier::nightly]
#[test]
fn every_way_to_wait_on_a_half_open_connection_is_recognized() {
    for (how, call, fault, forgotten_by) in [
        ("blocking", "recvfrom", "half_open = 'broker'", "fault"),
        ("keepalive", "recvfrom", "restart = 'broker'", "power_loss"),
        ("nonblocking", "recvfrom", "kill = 'broker', for = '1s'", "power_loss"),
        ("poll", "poll", "restart = 'broker'", "power_loss"),
        ("select", "select", "restart = 'broker'", "power_loss"),
    ] {
        let cause = cause(&waits_for_a_job(how, fault));
        let connection = &cause["half_open"][0];

        assert_eq!(cause["suspects"][0]["certainty"], "confirmed", "{how}: {cause}");
        assert_has(&connection["call"], call);
        assert_eq!(connection["forgotten_by"], forgotten_by);
        assert_eq!(connection["keepalive_us"], json!((how == "keepalive").then_some(7_200_000_000_u64)));
    }
}

#[tier::ci]
#[test]
fn a_connection_that_makes_no_difference_is_not_called_the_cause() {
    let stack = waits_for_a_job("blocking", "restart = 'broker'");
    let always_fails = stack.read("stack.toml").replace("test -e job", "false");
    let cause = cause(&stack.with("stack.toml", &always_fails));

    assert_eq!(cause["suspects"][0]["certainty"], "no_difference", "{cause}");
    assert_eq!(cause["half_open"].as_array().unwrap().len(), 1, "nobody waits on the idle one: {cause}");
}

/// Stores a record, and then writes to an access log that it never syncs. A power loss follows.
fn one_record(write: &str, recover: &str) -> Stack {
    let file = "step = [{ at = '2s', restart = 'db' }]\n\
                [service.db]\nprogram = 'sh db.sh'\nsetup = 'mkdir new; touch wal access.log'\npower_loss = 'lost'\n\
                [[check]]\nname = 'the record is there'\non = 'db'\nafter_recovery = 'sh audit.sh'\n";
    let program = format!(
        "if [ -e used ]; then {recover}; else touch used; sleep 2; {write}; echo PUT >>access.log; fi\nexec sleep 1000"
    );
    Stack::new(file)
        .with("db.sh", &program)
        .with("audit.sh", "grep -rq record wal new || { wc -c <wal; false; }")
}

#[tier::ci]
#[test]
fn lost_data_is_the_cause_only_if_the_drill_passes_without_the_loss() {
    for (write, recover, title, lost) in [
        ("echo record >>wal", ":", "Trigger: db lost unsynced changes to wal", &["wal"][..]),
        ("echo record >new/wal", ":", "Cause: db lost", &["the directory new"]),
        ("echo record >>wal; sync wal", ": >wal", "Not the cause", &[]),
        ("echo garbage >>wal", ":", "Possible cause (a guess)", &["wal"]),
    ] {
        let cause = cause(&one_record(write, recover));
        let paths: Vec<_> =
            cause["losses"].as_array().unwrap().iter().map(|loss| loss["path"].clone()).collect();

        assert_eq!(paths, lost, "{write}: {cause}");
        assert_has(&cause["suspects"][0]["title"], title);
    }
}

#[tier::ci]
#[test]
fn a_synced_write_that_the_recovery_drops_is_not_blamed_on_the_disk() {
    // It drops its last record. That shows only if the power loss has taken the write that was under way.
    let stack = store("sound", 1, "{ when = { call = 'sync', nth = 9 }, restart = 'kv' }");
    let file =
        stack.read("stack.toml").replace("'5s'", "'2s'") + "power_loss = 'lost'\n[clients]\nkeys = 50\n";
    let program = stack.read("store.py").replace("in open(\"log\")", "in list(open(\"log\"))[:-1]");

    let suspect = cause(&stack.with("stack.toml", &file).with("store.py", &program))["suspects"][0].take();
    assert_eq!(suspect["certainty"], "trigger", "{suspect}");
    assert_has(&suspect["notes"], "probably reached the disk: look at the recovery");
}

#[tier::ci]
#[test]
fn a_loss_is_put_down_to_whoever_relied_on_the_data() {
    let acknowledges = one_record("echo record >>wal; echo done | busybox nc queue 80", ":");
    let file =
        acknowledges.read("stack.toml") + "[service.queue]\nprogram = 'busybox nc -ll -p 80 -e sleep 0.1'";
    let suspect = &cause(&acknowledges.with("stack.toml", &file))["suspects"][0];
    assert_has(&suspect["title"], "Cause: db lost unsynced changes to wal");
    assert_has(&suspect["events"], "sends a request to queue while that is not durable");

    let dependency = one_record("echo record >>wal", ":");
    let file = dependency.read("stack.toml").replace("[service.db]", "[service.db]\ndependency = true");
    let notes = cause(&dependency.with("stack.toml", &file))["suspects"][0]["notes"].to_string();
    assert!(notes.contains("look for a client") && !notes.contains("recovery"), "{notes}");
}
