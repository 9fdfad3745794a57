//! Programs as their authors built them, as nodes of drills: some of this machine, and the store in `examples`.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod calls;
mod examples;
mod faults;
mod files;
mod functions;
mod limits;
mod linux;
mod nodes;
mod pages;
mod power;
mod proof;
mod reference;
mod released;
mod repeat;
mod requests;
mod servers;
#[path = "../../examples/shop/on_sim.rs"]
mod shop;
mod snapshots;
mod sockets;
mod verdicts;
mod why;

use std::path::{Path, PathBuf};

use firedrill::drill::{Options, Outcome, run_drill, run_drill_twice};
use firedrill::outcome::Failure;
use firedrill::scenario::DrillSpec;
use firedrill::{Words, fuzz};
use firedrill_host::Programs;

/// A program of `examples`, which cargo builds for the tests.
fn example(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("this test is a program");
    let built = test.ancestors().nth(5).expect("it lies in target/PROFILE/build/PACKAGE/HASH/out");
    built.join("examples").join(name)
}

/// A drill of so many nodes that run a program, with more behind `[config]`.
fn drill(nodes: usize, program: &str, more: &str) -> DrillSpec {
    read(nodes, program, more).unwrap_or_else(|problems| panic!("{problems}"))
}

fn read(nodes: usize, program: &str, more: &str) -> Result<DrillSpec, String> {
    let text = format!(
        "name = \"test\"\nabout = \"-\"\ntime_limit = \"10s\"\n[nodes]\ncount = {nodes}\n[config]\nprogram = \"{program}\"\n{more}"
    );
    parse(&text)
}

fn parse(text: &str) -> Result<DrillSpec, String> {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    let scenario = DrillSpec::parse(text, Path::new("test.toml"), &none, words.dialect());
    let scenario = scenario.map_err(|report| format!("{report:?}"))?;
    firedrill::drill::check_drill::<Programs>(&scenario).map_err(|report| format!("{report:?}"))?;
    Ok(scenario)
}

fn play(scenario: &DrillSpec, seed: u64) -> Outcome {
    run_drill(&Programs, scenario, Options { seed: Some(seed), ..Options::TOLD }).expect("it is configured")
}

/// What the programs printed, and what was noticed of them.
fn told(outcome: &Outcome) -> String {
    outcome.story.iter().map(|entry| format!("{}\n", entry.text)).collect()
}

const SERVES: &str = "write = \"PUT /keys/{key} {value}\"\nread = \"GET /keys/{key}\"\n";

fn store(flags: &str) -> DrillSpec {
    drill(3, &format!("{} {{index}} {{peers:9000}}{flags}", example("kv").display()), SERVES)
}

#[test]
fn a_program_lives_in_simulated_time_and_sees_its_own_host() {
    let ends = "[oracles.off]\nstays_up = \"it has nothing to do\"\n";
    let date = play(&drill(1, "/bin/date +%FT%T", ends), 1);
    assert!(told(&date).contains("2026-01-01T00:00:00"), "{}", told(&date));
    let sleeps = play(&drill(1, "/bin/sh -c 'sleep 3; date +%T'", ends), 1);
    assert!(told(&sleeps).contains("00:00:03\n"), "{}", told(&sleeps));
    let name = play(&drill(2, "/bin/uname -n", ends), 1);
    assert!(told(&name).contains("a\n") && told(&name).contains("b\n"), "{}", told(&name));
}

#[test]
fn a_program_that_ends_unasked_fails_the_drill() {
    let ends = play(&drill(1, "/bin/false", ""), 1);
    let broken = ends.violation.as_ref().expect("it is noticed");
    assert_eq!((broken.oracle, &*broken.fact), ("stays_up", "a exits with code 1"));
}

#[tier::ci]
#[test]
fn a_server_that_is_not_ready_says_what_it_was_asked_and_what_came_back() {
    let server = format!("{} {{index}} {{peers:9000}}", example("kv").display());
    for (ready, told) in [
        ("GET /nothing", "GET /nothing: it says \"HTTP/1.1 404 Not Found\""),
        ("GET :9001/keys/1", "GET :9001/keys/1: nothing listens on port 9001"),
    ] {
        let outcome = play(&drill(1, &server, &format!("ready = \"{ready}\"\n")), 1);
        let broken = outcome.violation.expect("it is never ready");
        assert_eq!(broken.fact, format!("a does not answer `ready` with success, {told}"));
    }
}

#[test]
fn what_cannot_run_is_refused_with_the_reason() {
    for (program, reason) in [
        ("./there-is-none", "No such file"),
        ("there-is-none-in-path", "write ./there-is-none-in-path"),
        ("/etc/hostname", "neither an x86-64 Linux program nor a script"),
        ("kv 'unclosed", "quote"),
    ] {
        let problems = read(1, program, "").expect_err(program);
        assert!(problems.contains(reason), "{program}: {problems}");
    }
}

#[tier::nightly]
#[test]
fn a_replicated_store_survives_random_drills_and_the_same_seed_gives_the_same_run() {
    let (store, words) = (store(""), Words::<Programs>::of_system());
    for seed in 0..20 {
        let drill = fuzz::draw_drill(seed, words.dialect(), Some(&store));
        let outcome = run_drill_twice(&Programs, &drill, Options::default()).expect("it is configured");
        let outcome = outcome.unwrap_or_else(|parting| panic!("seed {seed}: {parting}"));
        let failure = outcome.failure().filter(|failure| *failure != Failure::StepNeverFired);
        assert_eq!(failure, None, "seed {seed}: {:?}", outcome.violation);
    }
    assert_ne!(play(&store, 1).digest, play(&store, 2).digest);
}

#[tier::ci]
#[test]
fn a_store_that_answers_before_its_log_is_on_disk_loses_what_it_acknowledged() {
    let (store, words) = (store(" --no-sync"), Words::<Programs>::of_system());
    let fails = |seed: &u64| {
        let drill = fuzz::draw_drill(*seed, words.dialect(), Some(&store));
        run_drill(&Programs, &drill, Options::default()).expect("it is configured").failure()
            == Some(Failure::Invariant("linearizable".to_owned()))
    };
    assert!((0..1_000).any(|seed| fails(&seed)), "no seed notices");
}

#[tier::ci]
#[test]
fn a_server_at_the_loopback_address_is_not_there_for_other_hosts() {
    let split = Failure::Invariant("answers_clients".to_owned());
    assert_eq!(play(&store(" --loopback"), 1).failure(), Some(split));
}

#[tier::needs(python)]
#[test]
fn a_node_that_hangs_while_the_others_serve_fails_the_drill_by_its_name() {
    // Up to a time of their own, nodes answer every client, and then none.
    let serves_until = |node_c: u32, refusal: &str| {
        let code = format!(
            "import socket, time
me = socket.gethostname()
server = socket.create_server((me, 9000))
while True:
  client = server.accept()[0]
  client.recv(99)
  if me == 'c' and time.monotonic() > 1000 + {node_c}: {refusal}
  else: client.sendall(b'1\\n')
  client.close()"
        );
        let speaks = "write = \"TCP :9000 set {key} {value}\"\nread = \"TCP :9000 get {key}\"\n";
        let more = "[oracles.off]\nlinearizable = \"they store nothing\"\n[[step]]\nat = \"2s\"\nisolate = \"c\"\nfor = \"2s\"\n";
        let files = format!("files = {{ \"serve.py\" = '''{code}''' }}\n{speaks}{more}");
        play(&drill(3, &format!("{} serve.py", calls::PYTHON), &files), 1).violation.map(|broken| broken.fact)
    };
    let is_missed = |fact: Option<String>| {
        fact.is_some_and(|fact| {
            fact.starts_with("c has served clients before, and has neither served nor refused one since 10 s")
        })
    };
    assert!(is_missed(serves_until(7, "time.sleep(9999)")));
    assert_eq!(serves_until(99, "time.sleep(9999)"), None);
    assert!(serves_until(0, "time.sleep(9999)").is_some_and(|fact| fact.starts_with("c has never served")));
    // A node that refuses does not hang.
    assert_eq!(serves_until(7, "client.sendall(b'CLIENT_ERROR\\n')"), None);
    // Closing the connection is no refusal: nobody knows whether a write was done.
    assert!(is_missed(serves_until(7, "pass")));
}

/// A range of this many new seeds if the nightly script has chosen a first one, and otherwise `0..usual`.
fn seeds_of_the_day(count: u64, usual: u64) -> std::ops::Range<u64> {
    let Ok(first) = std::env::var("FIREDRILL_TEST_FIRST_SEED") else { return 0..usual };
    let first: u64 = first.parse().expect("FIREDRILL_TEST_FIRST_SEED is a number");
    first..first + count
}

/// A Redis server that syncs its log this often.
fn redis(syncs: &str) -> DrillSpec {
    let command =
        format!("redis-server --appendonly yes --appendfsync {syncs} --save '' --protected-mode no");
    let speaks =
        "write = \"REDIS SET {key} {value}\"\nread = \"REDIS GET {key}\"\nready = \"TCP :6379 PING\"\n";
    let power_loss = "[[step]]\nat = \"3700ms\"\nkill = \"a\"\n[[step]]\nat = \"5s\"\nrestart = \"a\"\n";
    drill(1, &command, &format!("{speaks}{power_loss}"))
}

#[test]
fn a_full_disk_refuses_a_write_and_the_store_says_so() {
    let full = "[[step]]\nat = \"3s\"\ndisk = { target = \"all\", state = \"full\" }\nfor = \"3s\"\n";
    let command = format!("{} {{index}} {{peers:9000}}", example("kv").display());
    let drilled = play(&drill(3, &command, &format!("{SERVES}{full}")), 1);
    assert_eq!((drilled.failure(), drilled.idle.len()), (None, 0), "{}", told(&drilled));
}

#[tier::needs(redis)]
#[test]
fn a_server_that_nobody_here_wrote_keeps_what_it_synced_and_nothing_else() {
    let (always, every_second) = (redis("always"), redis("everysec"));
    for broken in (0..10).filter_map(|seed| play(&always, seed).violation) {
        // A real Redis does not start either if its log ends in zeros.
        assert!(broken.fact.contains("Bad file format reading the append only file"), "{}", broken.fact);
    }
    let lost = Some(Failure::Invariant("linearizable".to_owned()));
    assert!((0..10).filter(|seed| play(&every_second, *seed).failure() == lost).count() >= 5);
}

/// An etcd cluster, of which one member is cut off, with clients that read like this.
fn etcd(read: &str) -> DrillSpec {
    let command = "etcd --name {node} --data-dir data --enable-v2 \
         --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{node}:2379 \
         --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{node}:2380 \
         --initial-cluster a=http://a:2380,b=http://b:2380,c=http://c:2380";
    let speaks = format!(
        "ready = \"GET :2379/health\"\nwrite = \"PUT :2379/v2/keys/{{key}}?value={{value}}\"\n\
         read = \"GET :2379/v2/keys/{{key}}{read}\"\nvalue = '\"value\":\"{{value}}\"'\n"
    );
    let cut = "[clients]\nevery = \"20ms\"\n[[step]]\nat = \"4s\"\nisolate = \"b\"\nfor = \"3s\"\n";
    drill(3, command, &format!("{speaks}{cut}"))
}

#[tier::ci]
#[test]
fn an_etcd_cluster_reads_what_was_written_only_if_it_asks_a_quorum() {
    let (local, quorum) = (etcd(""), etcd("?quorum=true"));
    let played = run_drill_twice(&Programs, &quorum, Options::default()).expect("it is configured");
    let played = played.unwrap_or_else(|parting| panic!("{parting}"));
    assert_eq!(played.failure(), None);
    assert_eq!(play(&local, 1).failure(), Some(Failure::Invariant("linearizable".to_owned())));
}
