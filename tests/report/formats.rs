//! Runs drawn for other tools, and the names that all outputs of a run share.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::page::Drawing;
use firedrill_drills::drill::RunOptions;
use firedrill_drills::explain::explain;
use firedrill_drills::outcome::EntryKind;
use firedrill_drills::report::page::draw;
use firedrill_drills::report::trace::Fate;
use serde_json::Value;

use super::{scenario, seen};

/// One of each kind: a cut, a takeover, sessions with a store, and frames that are refused.
const DRILLS: [&str; 4] = [
    "gossip/partition-heal.toml",
    "issuance/failover-drill.toml",
    "netting/owner-dies-settling.toml",
    "gossip/corrupted-frames.toml",
];

fn events(path: &str) -> Vec<Value> {
    let (trace, outcome) = seen(path, &RunOptions::default());
    let document: Value =
        serde_json::from_str(&draw(Drawing::Perfetto, &trace, &outcome)).expect("it is JSON");
    document["traceEvents"].as_array().expect("it has events").clone()
}

fn track(event: &Value) -> (u64, u64) {
    (event["pid"].as_u64().expect("a process"), event["tid"].as_u64().expect("a thread"))
}

fn at(event: &Value) -> u64 {
    event["ts"].as_u64().expect("a time")
}

#[tier::nightly]
#[test]
fn every_arrow_has_its_beginning_then_its_end_each_at_a_slice() {
    for path in DRILLS {
        let (trace, _) = seen(path, &RunOptions::default());
        let arrived = trace
            .messages
            .iter()
            .filter(|message| message.fate != Fate::Lost && message.ended_us <= trace.end_us);
        let events = events(path);
        let mut begun = BTreeMap::new();
        let mut ended = BTreeSet::new();
        for pair in events.windows(2) {
            let (slice, arrow) = (&pair[0], &pair[1]);
            let phase = arrow["ph"].as_str().expect("a phase");
            if phase != "s" && phase != "f" {
                continue;
            }
            assert_eq!(slice["ph"], "X", "{path}: {arrow} is at no slice");
            assert_eq!((track(slice), at(slice)), (track(arrow), at(arrow)), "{path}: {arrow}");
            let id = arrow["id"].as_u64().expect("an arrow has a number");
            if phase == "s" {
                assert_eq!(begun.insert(id, at(arrow)), None, "{path}: {arrow} begins twice");
            } else {
                assert!(begun[&id] <= at(arrow) && ended.insert(id), "{path}: {arrow} ends wrongly");
            }
        }
        assert_eq!((begun.len(), ended.len()), (arrived.clone().count(), arrived.count()), "{path}");
    }
}

#[tier::nightly]
#[test]
fn slices_of_one_thread_never_overlap_and_every_thread_has_a_name() {
    for path in DRILLS {
        let events = events(path);
        let named = |what: &str| {
            let naming = events.iter().filter(move |event| event["name"] == what);
            naming.map(track).collect::<BTreeSet<_>>()
        };
        let (threads, processes) = (named("thread_name"), named("process_name"));
        let mut busy_until: BTreeMap<(u64, u64), u64> = BTreeMap::new();
        let mut slices: Vec<_> = events.iter().filter(|event| event["ph"] == "X").collect();
        slices.sort_by_key(|slice| at(slice));
        for slice in slices {
            assert!(threads.contains(&track(slice)), "{path}: {slice} is on a thread without a name");
            let until = busy_until.entry(track(slice)).or_default();
            assert!(*until <= at(slice), "{path}: {slice} begins before {until}");
            *until = at(slice) + slice["dur"].as_u64().expect("a slice has a length");
        }
        let pids: BTreeSet<u64> = processes.iter().map(|(pid, _)| *pid).collect();
        assert!(events.iter().all(|event| pids.contains(&track(event).0)), "{path}");
    }
}

#[test]
fn a_node_that_is_killed_is_drawn_with_its_state_its_faults_and_its_events() {
    let (trace, outcome) = seen("gossip/kill-restart.toml", &RunOptions::default());
    let text = draw(Drawing::Perfetto, &trace, &outcome);
    assert_eq!(text, draw(Drawing::Perfetto, &trace, &outcome));
    // Frames and counters are many and alike.
    let few = |line: &&str| {
        !["\"frame\"", "\"ph\":\"C\"", "_push ", "sort_index"].iter().any(|no| line.contains(no))
    };
    // The first line has the path of the scenario on this machine.
    let lines: Vec<&str> = text.lines().skip(1).filter(few).collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[tier::nightly]
#[test]
fn a_pull_request_is_told_what_matters() {
    for path in DRILLS {
        let (trace, outcome) = seen(path, &RunOptions::default());
        let name = path.rsplit('/').next().expect("a path has a name").trim_end_matches(".toml");
        insta::assert_snapshot!(format!("mermaid_{name}"), draw(Drawing::Mermaid, &trace, &outcome));
    }
}

/// A drawing shows frames and connections as such, and a promotion without the election it follows from.
const LEFT_TO_THE_TIMELINE: [&str; 6] = [
    "rejects a frame",
    "drops a frame",
    "closes a connection",
    "gives up a link",
    "takes rows",
    "holds an election: it is the successor",
];

/// The timeline, the story and a drawing of one run have to agree.
#[tier::nightly]
#[test]
fn timeline_trace_and_story_use_the_same_words() {
    for path in DRILLS.into_iter().chain(["gossip/graceful-leave.toml", "gossip/pause.toml"]) {
        let options = RunOptions::default();
        let (trace, outcome) = seen(path, &options);
        let (story, _) = explain(&scenario(path), &options).expect("the drill runs");
        let lines = |kind| outcome.timeline.iter().filter(move |entry| entry.kind == kind);
        let faults: BTreeSet<(u64, &str)> =
            lines(EntryKind::Fault).map(|entry| (entry.at_us, entry.text.as_str())).collect();
        for span in &trace.spans {
            assert!(faults.contains(&(span.from_us, span.text.as_str())), "{path}: {span:?}");
        }
        for act in &story.acts {
            assert!(faults.contains(&(act.at_us, act.text.as_str())), "{path}: {act:?}");
        }
        let marks: BTreeSet<(u64, &str, &str)> = trace
            .marks
            .iter()
            .map(|mark| (mark.at_us, trace.lanes[mark.lane].name.as_str(), mark.text.as_str()))
            .collect();
        for entry in lines(EntryKind::Event) {
            // What comes in bursts is gathered in the timeline, with a count behind it, and so are rows.
            let gathers = [" times within a second)", " rows"].iter().any(|end| entry.text.ends_with(end));
            let left_out = LEFT_TO_THE_TIMELINE.iter().any(|start| entry.text.starts_with(start));
            let node = entry.node.as_deref().unwrap_or_default();
            // A row of many is told in fewer words than one that a lane shows.
            let begins = |(at_us, of, text): &(u64, &str, &str)| {
                (*at_us, *of) == (entry.at_us, node) && text.starts_with(&entry.text)
            };
            let told = marks.iter().any(begins);
            assert!(told || gathers || left_out, "{path}: only the timeline has {entry:?}");
        }
    }
}
