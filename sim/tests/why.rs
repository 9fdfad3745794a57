//! `why` on a system whose deciding moments are known, because they are built in.

use std::net::SocketAddr;
use std::path::Path;

use firedrill::exit::Exit;
use firedrill::{
    Belief, Boot, Duration, Effects, Input, Instant, Invariants, Machine, Now, Sort, System, Words,
};
use serde::Deserialize;
use serde_json::{Value, json};

/// The first node sends the numbers up to 300 to the others, one every 100 ms. A second after the last they check what they have.
#[derive(Clone)]
struct Numbers;

#[derive(Clone, Copy, Deserialize)]
struct Needs {
    /// A number that has to arrive.
    one: u64,
    /// How many have to.
    many: usize,
}

struct Node {
    needs: Needs,
    /// Whom it sends to.
    peers: Vec<SocketAddr>,
    ticks: u64,
    next: Instant,
    got: Vec<u64>,
}

const TICK: Duration = Duration::from_millis(100);
const LAST: u64 = 300;

impl Machine for Node {
    type Message = u64;
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = ();

    fn handle(&mut self, _now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        if let Input::Deliver { message, .. } = input {
            self.got.push(message);
        } else if let Input::Wake = input {
            (self.ticks, self.next) = (self.ticks + 1, self.next.after(TICK));
            self.peers.iter().for_each(|peer| effects.send(*peer, self.ticks));
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        (!self.peers.is_empty() && self.ticks < LAST).then_some(self.next)
    }
}

impl System for Numbers {
    type Node = Node;
    type Config = Needs;

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        let peers = if boot.host.0 == 0 { boot.hosts[1..].to_vec() } else { Vec::new() };
        Node { needs: *boot.config, peers, ticks: 0, next: boot.now.instant.after(TICK), got: vec![0] }
    }

    fn words(words: &mut Words<Self>) {
        words.fact("numbers", "How many have arrived.", Sort::Number, |node| {
            Belief::Number(node.got.len() as u64 - 1)
        });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.always("has_numbers", "b gets what it needs", |cluster| {
            let lacks = |Node { needs, got, .. }: &Node| !got.contains(&needs.one) || got.len() <= needs.many;
            let is_due = cluster.now() >= Instant::from_micros(31_000_000);
            let fails = is_due && cluster.running().any(|(host, node)| host.0 == 1 && lacks(node));
            if fails { Err("b lacks something".to_owned()) } else { Ok(()) }
        });
    }
}

/// The answer for the first seed with which a drill fails.
fn why(name: &str, drill: &str, jobs: usize) -> Value {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("why-{name}.toml"));
    let text =
        format!("name = \"{name}\"\nabout = \"Numbers.\"\ntime_limit = \"31s\"\nnodes.count = 3\n{drill}");
    std::fs::write(&file, text).expect("a file can be written");
    let answer = |seed: u64| {
        let options = format!("--seed {seed} --moments 8 --jobs {jobs} --format json");
        let line = ["why", file.to_str()?].into_iter().chain(options.split(' ')).map(str::to_owned);
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let exit = firedrill::command::run(&Numbers, Path::new("."), line, &mut out, &mut err);
        let mut said: Value =
            serde_json::from_slice(&out).unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&err)));
        assert_eq!(exit, if said["why"].is_null() { Exit::NothingRan } else { Exit::Violated });
        (exit == Exit::Violated).then(|| said["why"].take())
    };
    // Seed 2 has a second in which nearly everything is lost. That is a moment even where losses only add up.
    (3..50).find_map(answer).expect("some seed fails")
}

#[track_caller]
fn only_jump(why: &Value) -> &Value {
    assert_eq!(why["jumps"].as_array().map(Vec::len), Some(1), "{:#}", why["jumps"]);
    &why["jumps"][0]
}

#[track_caller]
fn says(why: &Value, words: &str) {
    assert!(why["summary"].to_string().contains(words), "{:#}", why["summary"]);
}

#[tier::nightly]
#[test]
fn of_hundreds_of_lost_messages_the_one_that_matters_is_named() {
    let drill = "net.loss = \"33%\"\nconfig = { one = 191, many = 0 }";
    let answer = why("one", drill, 1);
    let jump = only_jump(&answer);
    assert_eq!([&jump["before"]["at_us"], &jump["after"]["at_us"]], [19_100_000, 19_100_001]);
    assert_eq!(jump["events"][1]["text"], "a sends message to b, which is lost");
    let saved = json!([{ "text": "the next message from a to b arrives", "survived_percent": 100, "failed_percent": 0 }]);
    assert_eq!(jump["differences"], saved, "the message to c left at the same moment, and does not matter");
    says(&answer, "too late at 19.100 s, 11.9 s before");
    assert_eq!(why("one", drill, 3), answer);
}

#[tier::nightly]
#[test]
fn losses_that_add_up_have_no_single_moment() {
    let answer = why("many", "net.loss = \"50%\"\nconfig = { one = 0, many = 150 }", 2);
    says(&answer, "no single moment");
    assert_eq!(answer["jumps"], json!([]));
}

#[tier::nightly]
#[test]
fn of_three_cuts_the_one_that_decides_is_named_with_the_moment_at_which_it_had_lasted_long_enough() {
    let cut = |at: u64, to: &str| {
        format!("[[step]]\nat = \"{at}s\"\ncut = {{ from = \"a\", to = \"{to}\" }}\nfor = \"6s\"\n")
    };
    let drill =
        format!("config = {{ one = 191, many = 0 }}\n{}{}{}", cut(3, "b"), cut(16, "b"), cut(17, "c"));
    let answer = why("cuts", &drill, 2);
    says(&answer, "whatever the network does");
    let jump = only_jump(&answer);
    assert_eq!(jump["steps"], json!([{ "step": 1, "text": "step 2 (cut a -> b at 16 s)", "lasted": true }]));
    assert_eq!(jump["before"]["at_us"], 19_100_000);
}

#[tier::nightly]
#[test]
fn an_expectation_is_traced_to_the_kill_and_neither_to_its_restart_nor_to_the_step_that_it_counts_from() {
    let drill = "config = { one = 0, many = 0 }\n[[step]]\nat = \"7s\"\nkill = \"b\"\n[[step]]\nat = \"15s\"\nrestart = \"b\"\n\
                 [[step]]\nid = \"late\"\nat = \"20s\"\nkill = \"c\"\n\
                 [[expect]]\nfrom = \"late\"\nby = \"31s\"\nnumbers = { at_least = 300, on = \"b\" }";
    let answer = why("expected", drill, 2);
    says(&answer, "decided by step 1 (kill b at 7 s). It was too late at 7.000 s");
    let before = &only_jump(&answer)["before"];
    assert!(before["failed"].as_u64() < Some(70), "every future without the kill survives: {before}");
}

#[test]
fn no_step_is_blamed_for_what_could_never_hold() {
    let answer = why("never", "config = { one = 999, many = 0 }\n[[step]]\nat = \"7s\"\nkill = \"c\"", 2);
    says(&answer, "No step decided it");
}
