//! What can be shown of a run: the trace, and the page made from it.

mod browser;
mod formats;
mod pages;
mod programs;

use firedrill_drills::report::kinds::{lane, mark, state};
use std::path::Path;

use firedrill_drills::drill::{self, RunOptions};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::outcome::Outcome;
use firedrill_drills::report::trace;
use firedrill_drills::report::trace::{Fate, Trace};
use firedrill_drills::scenario::{LoadOptions, Scenario};

fn scenario(path: &str) -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios").join(path);
    Scenario::load(&path, LoadOptions::for_engine(EngineKind::Event)).expect("a shipped scenario is valid")
}

fn seen(path: &str, options: &RunOptions) -> (Trace, Outcome) {
    trace(&scenario(path), options).expect("the drill runs")
}

/// The bands of a lane as `state epoch`, in order.
fn bands(trace: &Trace, lane: usize) -> Vec<(&'static str, Option<u64>)> {
    trace.lanes[lane].bands.iter().map(|band| (band.state, band.epoch)).collect()
}

#[test]
fn a_failover_is_seen_as_bands_that_follow_one_another() {
    let (trace, outcome) = seen("issuance/failover-drill.toml", &RunOptions::default());
    assert_eq!(
        bands(&trace, 0),
        [(state::ISSUER, Some(0)), (state::DOWN, None), (state::ISSUER, Some(0)), (state::UP, None)]
    );
    assert_eq!(bands(&trace, 1), [(state::UP, None), (state::ISSUER, Some(1))]);
    assert!(bands(&trace, 2).iter().all(|(state, _)| *state == state::UP));
    let kill = trace.spans.iter().find(|span| span.verb == "kill").expect("the kill is a span");
    let (died, back) = (trace.lanes[0].bands[1].from_us, trace.lanes[0].bands[1].until_us);
    assert_eq!((kill.from_us, kill.until_us, kill.lanes.as_slice()), (died, back, &[0][..]));
    let told = |kind| trace.marks.iter().find(|mark| mark.kind == kind).map(|mark| mark.lane);
    assert_eq!((told(mark::PROMOTION), told(mark::DEMOTION)), (Some(1), Some(0)));
    // What was sent to the dead arrived nowhere.
    let lost: Vec<_> = trace.messages.iter().filter(|message| message.fate == Fate::Lost).collect();
    assert_eq!(lost.len() as u64, outcome.numbers.frames_lost);
    assert!(lost.iter().all(|message| message.to == 0 && (died..=back).contains(&message.ended_us)));
}

#[test]
fn a_cut_swallows_what_goes_across_and_nothing_else() {
    let options = RunOptions::default();
    let (trace, outcome) = seen("gossip/partition-heal.toml", &options);
    let cut = trace.spans.iter().find(|span| span.verb == "partition").expect("the partition is a span");
    assert_eq!((cut.from_us, cut.until_us), (10_000_000, 25_000_000));
    let lost: Vec<_> = trace.messages.iter().filter(|message| message.fate == Fate::Lost).collect();
    assert_eq!(lost.len() as u64, outcome.numbers.frames_lost);
    for message in lost {
        assert!((message.from < 2) != (message.to < 2), "{message:?} did not cross the cut");
        assert!(cut.from_us <= message.ended_us && message.ended_us <= cut.until_us);
    }
    let (before, after) = trace.lanes[0].believed("view", cut.from_us + 2_500_000);
    assert_eq!((before, after), (Some("a b"), Some("a b")));
}

#[test]
fn what_a_half_open_connection_swallows_is_seen_as_lost() {
    let options = RunOptions { wire: Some(Wire::Full), ..RunOptions::default() };
    let (trace, outcome) = seen("gossip/half-open.toml", &options);
    let lost = trace.messages.iter().filter(|message| message.fate == Fate::Lost).count() as u64;
    assert!(lost > 0);
    assert_eq!(lost, outcome.numbers.frames_lost);
}

#[test]
fn whoever_looks_changes_nothing() {
    for (path, wire) in [
        ("gossip/half-open.toml", Wire::Full),
        ("gossip/hold-release.toml", Wire::Fast),
        ("netting/store-away.toml", Wire::Fast),
    ] {
        let options = RunOptions { wire: Some(wire), ..RunOptions::default() };
        let (_, looked_at) = seen(path, &options);
        let alone = drill::run(&scenario(path), &options).expect("the drill runs");
        assert_eq!(looked_at.digest, alone.digest, "{path}");
    }
}

#[test]
fn the_store_of_a_netting_has_a_lane_of_its_own() {
    let (trace, _) = seen("netting/store-away.toml", &RunOptions::default());
    let store = trace.lanes.iter().position(|lane| lane.kind == lane::STORE).expect("there is a store");
    assert_eq!(store, trace.lanes.len() - 1);
    assert!(trace.spans.iter().any(|span| span.verb == "store" && span.lanes.contains(&store)));
    assert!(trace.marks.iter().any(|mark| mark.lane == store && mark.kind == mark::SETTLED));
}

#[test]
fn frames_are_seen_on_the_production_network_too() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/gossip/pause.toml");
    let scenario =
        Scenario::load(&path, LoadOptions::for_engine(EngineKind::Turmoil)).expect("turmoil can express it");
    let options = RunOptions { engine: EngineKind::Turmoil, ..RunOptions::default() };
    let (trace, outcome) = trace(&scenario, &options).expect("the drill runs");
    let delivered = trace.messages.iter().filter(|message| message.fate != Fate::Lost).count() as u64;
    assert!(delivered.abs_diff(outcome.numbers.frames_delivered) < 30, "{delivered} {outcome:?}");
}
