//! A set that spreads by gossip: nodes may differ for a while, and have to agree in the end.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use firedrill::drill::{Options, run_drill};
use firedrill::outcome::Failure;
use firedrill::scenario::DrillSpec;
use firedrill::{
    Answer, Boot, Clients, Effects, Input, Instant, Machine, Now, RequestId, System, Words, WriteId, Written,
    fuzz,
};
use serde::Deserialize;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Defect {
    #[default]
    None,
    /// It answers before a value is on disk.
    AnswersEarly,
    /// It tells its peers each value only once.
    TellsOnce,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Config {
    defect: Defect,
}

enum Ask {
    Add(u64),
    Read,
}

enum Told {
    Added,
    All(BTreeSet<u64>),
}

struct Gossip {
    defect: Defect,
    peers: Vec<SocketAddr>,
    values: BTreeSet<u64>,
    /// What is on its way to the disk.
    unwritten: Vec<(RequestId, u64)>,
    /// What no peer has been told.
    untold: BTreeSet<u64>,
    next_push: Instant,
}

impl Gossip {
    fn learn(&mut self, value: u64, effects: &mut Effects<Self>) {
        if self.values.insert(value) {
            self.untold.insert(value);
            effects.persist(WriteId(u64::MAX), value);
        }
    }
}

impl Machine for Gossip {
    type Message = BTreeSet<u64>;
    type Request = Ask;
    type Response = Told;
    type Record = u64;
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Request { id, request: Ask::Read } => effects.respond(id, Told::All(self.values.clone())),
            Input::Request { id, request: Ask::Add(value) } => {
                effects.persist(WriteId(id.0), value);
                if self.defect == Defect::AnswersEarly {
                    effects.respond(id, Told::Added);
                }
                self.unwritten.push((id, value));
            }
            Input::Persisted(WriteId(id), Written::Durable) => {
                if let Some(place) = self.unwritten.iter().position(|(asked, _)| asked.0 == id) {
                    let (id, value) = self.unwritten.remove(place);
                    self.values.insert(value);
                    self.untold.insert(value);
                    effects.respond(id, Told::Added);
                }
            }
            Input::Deliver { message, .. } => {
                message.into_iter().for_each(|value| self.learn(value, effects))
            }
            Input::Boot | Input::Wake | Input::Persisted(..) => {}
        }
        if now.instant >= self.next_push {
            self.next_push = now.instant.after(Duration::from_millis(200));
            let untold = std::mem::take(&mut self.untold);
            let told = if self.defect == Defect::TellsOnce { &untold } else { &self.values };
            self.peers.iter().for_each(|peer| effects.send(*peer, told.clone()));
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.next_push)
    }
}

#[derive(Clone)]
struct Sets;

impl System for Sets {
    type Node = Gossip;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Gossip {
        Gossip {
            defect: boot.config.defect,
            peers: boot.hosts.iter().copied().filter(|peer| *peer != boot.hosts[boot.host.0]).collect(),
            values: boot.recovered.iter().copied().collect(),
            unwritten: Vec::new(),
            untold: BTreeSet::new(),
            next_push: Instant::ZERO,
        }
    }

    fn clients() -> Option<Clients<Gossip>> {
        let told = |told: &Told| match told {
            Told::Added => Answer::Written,
            Told::All(values) => Answer::Values(values.clone()),
        };
        Some(Clients::of_a_set(Ask::Add, || Ask::Read, told).eventual())
    }

    /// What only one node had is missing while that node is down.
    fn quorum(nodes: usize) -> usize {
        nodes
    }

    fn settles_within() -> Duration {
        Duration::from_secs(5)
    }
}

/// Why random drills of a set with this defect fail.
fn failures(defect: &str, seeds: u64) -> BTreeSet<Failure> {
    let words = Words::<Sets>::of_system();
    let text = format!(
        "name = \"sets\"\nabout = \"-\"\ntime_limit = \"10s\"\n[nodes]\ncount = 3\n[config]\ndefect = \"{defect}\"\n"
    );
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let like =
        DrillSpec::parse(&text, Path::new("sets.toml"), &none, words.dialect()).expect("it is a scenario");
    let drills = (0..seeds).map(|seed| fuzz::draw_drill(seed, words.dialect(), Some(&like)));
    let outcome = |drill: DrillSpec| run_drill(&Sets, &drill, Options::default()).expect("it is configured");
    drills
        .filter_map(|drill| outcome(drill).failure())
        .filter(|failure| *failure != Failure::StepNeverFired)
        .collect()
}

#[tier::ci]
#[test]
fn nodes_that_differ_for_a_while_pass_if_they_agree_in_the_end() {
    assert_eq!(failures("none", 150), BTreeSet::new());
}

#[tier::nightly]
#[test]
fn what_is_lost_or_never_told_fails() {
    let converges = BTreeSet::from([Failure::Invariant("converges".to_owned())]);
    assert_eq!(failures("tells_once", 150), converges);
    assert_eq!(failures("answers_early", 1_000), converges);
}

#[test]
fn a_write_on_a_node_that_stays_down_is_explained_by_its_own_operations() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("stays-down.toml");
    let text = "time_limit = '4s'
                nodes.count = 3
                clients.count = 6
                step = [{ at = '2s', isolate = 'b' }, { at = '3500ms', kill = 'b' }]";
    std::fs::write(&path, text).unwrap();

    let mut out = Vec::new();
    let arguments = ["explain".to_owned(), path.display().to_string()];
    firedrill::command::run(&WithMajority, Path::new("."), arguments, &mut out, &mut Vec::new());

    let story = String::from_utf8_lossy(&out).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(story.contains("b is still down"), "{story}");

    let missing = story.split(" is missing on").next().unwrap().rsplit(' ').next().unwrap();
    let history = story.split_once("history of key").unwrap().1;
    assert!(history.contains(&format!("writes {missing} on b")), "{story}");
}

/// The same set with the default quorum.
#[derive(Clone)]
struct WithMajority;

impl System for WithMajority {
    type Node = Gossip;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Gossip {
        let Boot { host, boot, hosts, names, source, now, seed, config, recovered, written_ago } = boot;
        Sets.boot(Boot { host, boot, hosts, names, source, now, seed, config, recovered, written_ago })
    }

    fn clients() -> Option<Clients<Gossip>> {
        Sets::clients()
    }

    fn settles_within() -> Duration {
        Sets::settles_within()
    }
}
