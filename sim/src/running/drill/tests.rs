//! Whole drills of a small system: every node sends every other a beat and a vote, again and again.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use firedrill_world::{Effects, Input, Instant, Machine, Now, Source};
use serde::Deserialize;

use super::*;
use crate::analysis::shrink::ShrinkLimits;
use crate::frontend::library::shrink_drill;
use crate::model::file::Report;
use crate::model::outcome::Verdict;
use crate::model::scenario::{Belief, DrillSpec, Sort};
use crate::running::fuzz;
use crate::running::system::{Boot, System, Words};

const EVERY: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub(crate) struct Pulse;

pub(crate) struct Node {
    peers: Vec<SocketAddr>,
    votes: bool,
    send_at: Instant,
    /// When it last heard each kind, by whom sent it.
    heard: Vec<(Source, Say, Instant)>,
    now: Instant,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Settings {
    /// Whether a node sends votes.
    votes: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self { votes: true }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Say {
    Beat,
    Vote,
}

impl Node {
    /// Whether it heard all others say this within the last second.
    fn hears(&self, what: Say) -> bool {
        let is_new = |(_, said, at): &&(Source, Say, Instant)| {
            *said == what && self.now.since(*at) < Duration::from_secs(1)
        };
        self.heard.iter().filter(is_new).count() == self.peers.len()
    }
}

impl Machine for Node {
    type Message = Say;
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        self.now = now.instant;
        if let Input::Deliver { from, message } = input {
            self.heard.retain(|(other, said, _)| (*other, *said) != (from, message));
            self.heard.push((from, message, self.now));
        }
        if self.now >= self.send_at {
            self.send_at = self.now.after(EVERY);
            for peer in &self.peers {
                effects.send(*peer, Say::Beat);
                if self.votes {
                    effects.send(*peer, Say::Vote);
                }
            }
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.send_at)
    }

    fn frame_kind(message: &Say) -> &'static str {
        match message {
            Say::Beat => "beat",
            Say::Vote => "vote",
        }
    }
}

impl System for Pulse {
    type Node = Node;
    type Config = Settings;

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        let others = boot.hosts.iter().enumerate().filter(|(host, _)| *host != boot.host.0);
        let peers = others.map(|(_, addr)| *addr).collect();
        let (votes, now) = (boot.config.votes, boot.now.instant);
        Node { peers, votes, send_at: now, heard: Vec::new(), now }
    }

    fn words(words: &mut Words<Self>) {
        words
            .message("beat", "Says that the sender runs.")
            .message("vote", "Says nothing else.")
            .setting("votes", &["true", "false"])
            .fact("beats", "Whether a node hears the beats of all others.", Sort::Truth, |node| {
                Belief::Truth(node.hears(Say::Beat))
            })
            .fact("votes", "Whether a node hears the votes of all others.", Sort::Truth, |node| {
                Belief::Truth(node.hears(Say::Vote))
            });
    }
}

/// A drill of three nodes and ten seconds with these steps and expectations.
fn read(drill: &str) -> Result<DrillSpec, Report> {
    let top = "name = \"pulse\"\nabout = \"A test.\"\ntime_limit = \"10s\"\nnodes = { names = [\"a\", \"b\", \"c\"] }\n";
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Pulse>::of_system();
    DrillSpec::parse(&format!("{top}{drill}"), Path::new("pulse.toml"), &none, words.dialect())
}

/// How such a drill ends, also when it was written and read again.
fn verdict(drill: &str) -> Verdict {
    let scenario =
        read(drill).unwrap_or_else(|report| panic!("{}", crate::output::terminal::render(&report)));
    let text = scenario.to_toml("");
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Pulse>::of_system();
    let again = DrillSpec::parse(&text, Path::new("again.toml"), &none, words.dialect())
        .unwrap_or_else(|report| panic!("{report}\n{text}"));
    assert_eq!(again.to_toml(""), text);
    let [one, two] =
        [&scenario, &again].map(|scenario| run_drill(&Pulse, scenario, Options::default()).unwrap());
    assert_eq!(one.digest, two.digest, "{text}");
    one.verdict()
}

/// What is wrong with such a drill.
fn refused(drill: &str) -> String {
    read(drill).err().map_or_else(String::new, |report| crate::output::terminal::render(&report))
}

#[test]
fn what_must_never_be_must_not_be_on_any_node() {
    let cut = "[[step]]\nat = \"2s\"\ncut = { from = \"a\", to = \"b\", only = \"vote\" }\nfor = \"5s\"\n";
    // Only b hears no votes.
    let never = |on: &str| {
        format!(
            "{cut}[[expect]]\nfrom = \"4s\"\nuntil = \"6s\"\nnever = {{ votes = {{ is = false{on} }} }}\n"
        )
    };
    assert_eq!(verdict(&never("")), Verdict::Expectation);
    assert_eq!(verdict(&never(", on = \"a\"")), Verdict::Pass);
}

#[test]
fn messages_of_one_kind_are_cut_alone() {
    let votes_only = "\n\
        [[step]]\nat = \"2s\"\ncut = { from = \"a\", to = \"b\", only = \"vote\" }\nfor = \"5s\"\n\
        [[expect]]\nfrom = \"4s\"\nby = \"5s\"\nvotes = { is = false, on = \"b\" }\n\
        [[expect]]\nfrom = \"1s\"\nalways = { beats = true }\n\
        [[expect]]\nat_end = { votes = true }\n";
    assert_eq!(verdict(votes_only), Verdict::Pass);
    let beats_too = votes_only.replace("\"vote\"", "[\"vote\", \"beat\"]");
    assert_eq!(verdict(&beats_too), Verdict::Expectation);
    assert_eq!(verdict(&votes_only.replace(", only = \"vote\"", "")), Verdict::Expectation);
}

#[test]
fn messages_of_one_kind_are_held_until_released_healed_or_over() {
    for ends in ["release = { from = \"a\", to = \"b\" }", "heal = true"] {
        let held = format!(
            "\n[[step]]\nat = \"2s\"\nhold = {{ from = \"a\", to = \"b\", only = \"vote\" }}\n\
             [[step]]\nat = \"6s\"\n{ends}\n\
             [[expect]]\nfrom = \"4s\"\nby = \"5s\"\nvotes = {{ is = false, on = \"b\" }}\n\
             [[expect]]\nfrom = \"7s\"\nalways = {{ votes = true }}\n\
             [[expect]]\nfrom = \"1s\"\nalways = {{ beats = true }}\n"
        );
        assert_eq!(verdict(&held), Verdict::Pass, "{ends}");
    }
}

#[test]
fn messages_of_one_kind_are_replayed() {
    // A stranger's vote takes the place of the one that `a` no longer sends.
    let replayed = "\n\
        [[step]]\nat = \"2s\"\nkill = \"a\"\n\
        [[step]]\nat = \"6s\"\nreplay_frames = { from = \"a\", to = \"b\", only = \"vote\", count = 1 }\n\
        [[expect]]\nfrom = \"4s\"\nby = \"7s\"\nvotes = { is = true, on = \"b\" }\n\
        [[expect]]\nfrom = \"4s\"\nnever = { beats = { is = true, on = \"b\" } }\n";
    assert_eq!(verdict(replayed), Verdict::Pass);
    assert_eq!(verdict(&replayed.replace("\"vote\"", "\"beat\"")), Verdict::Expectation);
}

#[test]
fn an_unknown_kind_of_message_is_named_with_those_there_are() {
    let drill =
        |only: &str| format!("[[step]]\nat = \"2s\"\ncut = {{ from = \"a\", to = \"b\", only = {only} }}\n");
    insta::assert_snapshot!(
        [drill("\"votes\""), drill("[]"), drill("[\"beat\", \"beat\"]")]
            .map(|drill| refused(&drill))
            .join("\n")
    );
}

/// A drill that waits for an invariant nobody has would wait for ever.
#[test]
fn an_unknown_invariant_is_named_with_what_was_meant() {
    let of =
        |drill: &str| crate::output::terminal::render(&read(drill).expect_err("there is no such invariant"));
    let reports =
        ["[fuzz]\nseeds = 5\nfinds = \"no_panik\"\n", "[oracles.off]\nno_panic = \"it does\"\n"].map(of);
    insta::assert_snapshot!(reports.join("\n"));
}

#[test]
fn a_restart_brings_other_settings_and_the_next_one_keeps_them() {
    let rolled_out = "\n\
        [[step]]\nat = \"2s\"\nrestart = { target = \"a\", config = { votes = false } }\n\
        [[step]]\nat = \"5s\"\nrestart = \"a\"\n\
        [[step]]\nat = \"8s\"\nrestart = { target = \"all\", config = { votes = true } }\n\
        [[expect]]\nfrom = \"1s\"\nby = \"2s\"\nvotes = { is = true, on = \"b\" }\n\
        [[expect]]\nfrom = \"4s\"\nby = \"5s\"\nvotes = { is = false, on = \"b\" }\n\
        [[expect]]\nfrom = \"7s\"\nby = \"8s\"\nvotes = { is = false, on = \"b\" }\n\
        [[expect]]\nat_end = { votes = true }\n";
    assert_eq!(verdict(rolled_out), Verdict::Pass);
    assert_eq!(verdict(&rolled_out.replace("votes = true } }", "votes = false } }")), Verdict::Expectation);
}

/// Who is down is passed over.
#[test]
fn next_is_one_host_after_another() {
    let rolled_out = "\n\
        [[step]]\nat = \"1s\"\nkill = \"b\"\n\
        [[step]]\nat = \"2s\"\npause = \"next\"\nfor = \"1s\"\nevery = \"3s\"\nuntil = \"8s\"\n";
    let outcome = run_drill(&Pulse, &read(rolled_out).unwrap(), Options::TOLD).unwrap();
    let paused = outcome.story.iter().filter(|entry| entry.text.starts_with("pause"));
    let paused: Vec<&str> = paused.map(|entry| entry.text.as_str()).collect();
    assert_eq!(paused, ["pause a for 1 s", "pause c for 1 s", "pause a for 1 s"]);
}

#[test]
fn settings_that_a_restart_cannot_bring_are_told_at_their_place() {
    let drill = |config: &str| {
        format!("[[step]]\nat = \"2s\"\nrestart = {{ target = \"any\", config = {config} }}\n")
    };
    let refused = |config: &str| {
        let scenario = read(&drill(config)).expect("only the system knows its settings");
        let report = check_drill::<Pulse>(&scenario).expect_err("the system does not take them");
        crate::output::terminal::render(&report)
    };
    insta::assert_snapshot!([refused("{ vote = false }"), refused("{ votes = 3 }")].join("\n"));
}

#[test]
fn in_some_drawn_drills_settings_differ_and_change() {
    let words = Words::<Pulse>::of_system();
    let drawn: Vec<DrillSpec> = (0..200).map(|seed| fuzz::draw_drill(seed, words.dialect(), None)).collect();
    let differ = drawn.iter().filter(|drill| !drill.config_for.is_empty()).count();
    let brings =
        |drill: &&DrillSpec| drill.steps.iter().any(|step| step.action.args.config("config").is_some());
    let change = drawn.iter().filter(brings).count();
    assert!((35..65).contains(&differ) && (12..35).contains(&change), "{differ} {change}");
    for drill in drawn.iter().filter(brings) {
        let text = drill.to_toml("");
        let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
        let read = DrillSpec::parse(&text, Path::new("drawn.toml"), &none, words.dialect());
        let read = read.unwrap_or_else(|report| panic!("{report}\n{text}"));
        assert_eq!(read.to_toml(""), text);
        check_drill::<Pulse>(&read).unwrap_or_else(|report| panic!("{report}\n{text}"));
    }
}

#[test]
fn sparing_a_host_keeps_each_step_behind_the_one_that_it_counts_from() {
    let steps = "step = [{ at = '1s', kill = 'c' }, { after = '1s', restart = 'c' }, \
        { at = '3s', kill = 'b' }, { after = '1s', restart = 'b' }]";
    let mut drill = read(steps).unwrap_or_else(|report| panic!("{report}"));
    fuzz::spare(&mut drill, &[firedrill_world::HostIx(2)], Words::<Pulse>::of_system().dialect());

    let text = drill.to_toml("");
    assert!(text.contains("kill = \"b\"\n\n[[step]]\nafter = \"1s\"\nrestart = \"b\""), "{text}");
    assert!(!text.contains("when"), "{text}");
}

#[test]
fn settings_that_do_not_matter_go_when_a_drill_is_shrunk() {
    let drill = "[config_for.a]\nvotes = false\n[config_for.c]\nvotes = true\n\
        [[step]]\nat = \"2s\"\nrestart = { target = \"a\", config = { votes = false } }\n\
        [[expect]]\nat_end = { votes = { is = true, on = \"b\" } }\n";
    let scenario = read(drill).unwrap_or_else(|report| panic!("{report}"));
    let failure =
        run_drill(&Pulse, &scenario, Options::default()).unwrap().failure().expect("b hears no votes of a");
    let limits = ShrinkLimits { keep_nodes: true, ..ShrinkLimits::default() };
    let shrunk =
        shrink_drill(&Pulse, &scenario, &failure, Options::default(), limits).unwrap().expect("it fails so");
    assert_eq!(
        shrunk.scenario.steps.len() + shrunk.scenario.config_for.len(),
        1,
        "{}",
        shrunk.scenario.to_toml("")
    );
}
