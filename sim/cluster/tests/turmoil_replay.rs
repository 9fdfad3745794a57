//! A run of the turmoil engine is a function of its seed and its tick.

use std::collections::BTreeMap;
use std::path::Path;

use firedrill_drills::digest::Mark;
use firedrill_drills::drill::{self, RunOptions};
use firedrill_drills::engine::{Engine, EngineKind, Fault, Flow, OwnFault};
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::scenario::model::{FloodKind, HostIx, LinkSpec};
use firedrill_drills::scenario::{LoadOptions, Scenario};

use crate::turmoil_support::{A, B, C, Drill, both_ways, net};

/// Every kind of fault, in thirty seconds.
fn busy(seed: u64, tick_ms: u64) -> (u128, Vec<Mark>) {
    let drill = busy_drill(seed, tick_ms, true);
    (drill.seen.digest.finish(), drill.seen.digest.trail().to_vec())
}

fn four_hosts(seed: u64, tick_ms: u64, may_leap: bool) -> Drill {
    let mut drill = Drill::with(4, seed, tick_ms, |_| {});
    if !may_leap {
        drill.engine.disable_leaps();
    }
    drill
}

fn busy_drill(seed: u64, tick_ms: u64, may_leap: bool) -> Drill {
    let mut drill = four_hosts(seed, tick_ms, may_leap);
    let lossy = LinkSpec { loss_ppm: 100_000, duplicate_ppm: 50_000, reorder_ppm: 50_000, ..net() };
    let all: Vec<_> = (0..4).flat_map(|from| (0..4).map(move |to| (HostIx(from), HostIx(to)))).collect();
    let mut script: BTreeMap<u64, Vec<Fault>> = BTreeMap::new();
    let mut at = |second, fault| script.entry(second).or_default().push(fault);
    at(2, Fault::Link(all, lossy));
    at(3, Fault::Own(OwnFault::Flood { to: C, connections: 20, garbage: FloodKind::Garbage }));
    at(4, Fault::Block(both_ways(A, B)));
    at(5, Fault::Own(OwnFault::HalfOpen(both_ways(A, C))));
    at(6, Fault::Hold(vec![(B, C)]));
    at(7, Fault::Corrupt(both_ways(B, C), 100_000));
    at(8, Fault::ClockRate { host: C, rate_ppm: 1_200_000 });
    at(9, Fault::Pause(A));
    at(12, Fault::Kill(B));
    at(13, Fault::Resume(A));
    at(14, Fault::Start { host: B, wall_step_us: Some(-5_000_000), addr: None, lose_disk: false });
    at(16, Fault::Release(vec![(B, C)]));
    at(18, Fault::Unblock(both_ways(A, B)));
    at(20, Fault::Stop(C));
    for second in 1..30 {
        drill.until_ms(second * 1000);
        for fault in script.remove(&second).into_iter().flatten() {
            drill.apply(fault);
        }
        drill.increment(HostIx(usize::try_from(second).unwrap_or(0) % 4));
    }
    drill.until_ms(30_000);
    assert!(drill.seen.in_order, "steps are shown in order of time");
    drill
}

#[tier::ci]
#[test]
fn leaping_over_idle_ticks_moves_no_event() {
    for (seed, tick_ms) in [(1, 1), (2, 1), (3, 10), (4, 10)] {
        let [leaping, ticking] = [true, false].map(|may_leap| busy_drill(seed, tick_ms, may_leap).seen);
        assert_eq!(leaping.events, ticking.events, "seed {seed}");

        // A leap can swap a wake-up and a frame of the same instant. The frame then does the work of both, and moves the next check for
        // idle connections. A late timer would show in the writes that follow it.
        assert!(leaping.inputs == ticking.inputs, "seed {seed}");
    }
}

#[test]
fn a_task_that_is_started_or_woken_between_ticks_runs_before_the_next_leap() {
    let faults = [
        Fault::Own(OwnFault::Flood { to: C, connections: 1, garbage: FloodKind::Garbage }),
        Fault::Pause(A),
        Fault::Resume(A),
        // This wakes only the main task of the host.
        Fault::Stop(B),
        Fault::Start { host: B, wall_step_us: None, addr: None, lose_disk: false },
    ];

    let [leaping, ticking] = [true, false].map(|may_leap| {
        let mut drill = four_hosts(1, 1, may_leap);
        for (second, fault) in (1..).zip(&faults) {
            drill.until_ms(second * 1000);
            drill.apply(fault.clone());
        }
        drill.until_ms(6000);
        drill.seen
    });
    assert_eq!(leaping.events, ticking.events);
    assert_eq!(leaping.inputs, ticking.inputs);
}

#[test]
fn the_same_seed_gives_the_same_digest_twice_and_on_two_threads_at_once() {
    let first = busy(7, 1);
    assert_eq!(first, busy(7, 1));
    let threads = [7, 7, 8].map(|seed| std::thread::spawn(move || busy(seed, 1)));
    let [same, again, other] = threads.map(|thread| thread.join().expect("the run passes"));
    assert_eq!(first, same);
    assert_eq!(first, again);
    assert_ne!(first.0, other.0);
    assert!(first.1.len() > 500);
}

#[test]
fn a_longer_tick_is_another_run_that_also_repeats() {
    let coarse = busy(7, 10);
    assert_eq!(coarse, busy(7, 10));
    assert_ne!(coarse.0, busy(7, 1).0);
}

/// Plays a drill in ticks of 10 ms.
fn coarse_drill(body: &str) -> Outcome {
    let text = format!("name = 'coarse'\nabout = 'Long ticks.'\ntime_limit = '2s'\n{body}");
    let nothing = |_: &Path| Err(std::io::Error::other("nothing is included"));
    let options = LoadOptions::for_engine(EngineKind::Turmoil);
    let scenario = Scenario::parse(&text, Path::new("coarse.toml"), &nothing, options).expect("it is valid");
    let options = RunOptions { engine: EngineKind::Turmoil, tick_ms: 10, ..RunOptions::default() };
    drill::run(&scenario, &options).expect("it runs")
}

#[test]
fn a_step_within_the_last_tick_of_a_drill_fires() {
    let outcome = coarse_drill("nodes.names = ['a', 'b']\nstep = [{ at = '1999ms', pause = 'a' }]");
    assert_eq!((outcome.verdict, outcome.unfired_steps.len()), (Verdict::Pass, 0));
}

#[test]
fn a_farewell_may_take_as_long_as_ticks_do() {
    // Its netting lets b look around shortly after the farewell of a.
    let netting =
        "config.netting = { enabled = true, sweep = { every_ms = 1000, settle_older_than_ms = 600000 } }";
    let net = "net.latency = '1ms'\nnodes.names = ['a', 'b']";
    let outcome = coarse_drill(&format!("{netting}\n{net}\nstep = [{{ at = '1s', stop = 'a' }}]"));
    assert_eq!(outcome.verdict, Verdict::Pass, "{:?}", outcome.violation);
}

#[test]
fn a_watch_that_says_stop_sees_the_rest_of_the_tick_later() {
    let mut drill = Drill::new(2, 1);
    drill.seen.flow = Flow::Stop;
    for boots in 1..=2 {
        assert_eq!(drill.until_ms(1), Flow::Stop);
        assert_eq!((drill.engine.now().as_micros(), drill.seen.boots.len()), (1000, boots));
    }
    assert_eq!(drill.until_ms(1), Flow::Continue);
}

#[test]
fn nothing_is_told_after_a_fault_that_it_preceded() {
    let mut drill = Drill::new(2, 1);
    drill.seen.flow = Flow::Stop;
    drill.until_ms(1);
    assert_eq!(drill.seen.boots.len(), 1);
    drill.apply(Fault::Kill(A));
    assert_eq!((drill.seen.boots.len(), drill.seen.ended.len()), (2, 1));
}
