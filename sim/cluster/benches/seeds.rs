//! Seeds per second on one core: how many drills a campaign can afford.
//!
//! The drills are two families of three nodes at the default pace (a push every half second, suspicion after two and a
//! half), with four faults drawn from the seed: one a minute long, with one increment per second; one six minutes
//! long, the length of a failover, with an issuance. Each is played as a campaign plays it: digest, all oracles,
//! liveness phase, no timeline. Every engine plays the same drills of a family, in turn. Two more figures: what a
//! campaign costs before a drill begins, and a campaign of the gossip profile as `firedrill fuzz` plays it by default,
//! in which drills differ in size and one in 16 runs on the full wire.
//!
//! Criterion's throughput, in elements per second, is seeds per second. The tables at the end show the best pass of
//! each engine, because other load on the machine only ever adds time, and compare it with turmoil.

use std::path::Path;
use std::time::{Duration, Instant};

use criterion::measurement::WallTime;
use criterion::{BatchSize, BenchmarkGroup, BenchmarkId, Criterion, SamplingMode, Throughput};
use firedrill_drills::drill::{RunOptions, run};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::fuzz::{Gossip, Mix, Profile, Venue, try_seed};
use firedrill_drills::outcome::Verdict;
use firedrill_drills::scenario::{LoadOptions, Scenario};
use firedrill_world::{Rng, Seed};

/// Drills of one kind.
struct Family {
    name: &'static str,
    length: Duration,
    /// The content of its scenario files besides nodes, network and faults.
    text: &'static str,
}

const FAMILIES: [Family; 2] = [
    Family {
        name: "a minute of three nodes",
        length: Duration::from_secs(60),
        text: "[[workload]]\nincrement = \"sightings\"\nevery = \"1s\"\n",
    },
    Family {
        name: "six minutes of three nodes that issue",
        length: Duration::from_secs(360),
        text: "[config.issuance]\nissuer = \"a\"\nfailover = true\n",
    },
];

/// Drills in a family.
const DRILLS: u64 = 64;
/// Faults in each of them.
const FAULTS: u64 = 4;
/// Seeds in the campaign.
const CAMPAIGN: u64 = 200;
/// Passes over the drills of a row that the table takes the best of, at least.
const PASSES: usize = 10;

/// One way to run the family.
struct Row {
    name: &'static str,
    engine: EngineKind,
    wire: Option<Wire>,
    tick_ms: u64,
    /// Drills of a family in one pass: as many as keep a pass below a few seconds.
    drills: usize,
}

const ROWS: [Row; 4] = [
    Row { name: "event/fast", engine: EngineKind::Event, wire: Some(Wire::Fast), tick_ms: 1, drills: 64 },
    Row { name: "event/full", engine: EngineKind::Event, wire: Some(Wire::Full), tick_ms: 1, drills: 64 },
    Row { name: "turmoil, 10 ms ticks", engine: EngineKind::Turmoil, wire: None, tick_ms: 10, drills: 4 },
    Row { name: "turmoil, 1 ms ticks", engine: EngineKind::Turmoil, wire: None, tick_ms: 1, drills: 4 },
];

/// The row that the others are compared with.
const BASE: usize = 3;

/// The steps of one fault, over before the drill is, each with its moment in milliseconds.
fn fault(rng: &mut Rng, length_ms: u64) -> Vec<(u64, String)> {
    let at_ms = rng.between(length_ms / 12, length_ms * 2 / 3);
    let lasts_ms = rng.between(length_ms / 120, length_ms / 4);
    let host = if rng.chance_ppm(500_000) { "a" } else { "b" };
    let lasting = |verb: String| vec![(at_ms, format!("{verb}\nfor = \"{lasts_ms}ms\""))];
    match rng.between(0, 3) {
        0 => vec![(at_ms, format!("kill = \"{host}\"")), (at_ms + lasts_ms, format!("restart = \"{host}\""))],
        1 => lasting(format!("pause = \"{host}\"")),
        2 => lasting(format!("isolate = \"{host}\"")),
        _ => lasting(String::from("link = { from = \"all\", to = \"all\", loss = \"5%\" }")),
    }
}

/// The drill of a seed.
fn drill(family: &Family, seed: u64) -> Scenario {
    let (length, text) = (family.length.as_secs(), family.text);
    let mut rng = Seed::from_u64(seed).fork("bench").rng();
    let mut steps: Vec<(u64, String)> = (0..FAULTS).flat_map(|_| fault(&mut rng, length * 1_000)).collect();
    steps.sort();
    let step = |(at_ms, verb): (u64, String)| format!("[[step]]\nat = \"{at_ms}ms\"\n{verb}\n");
    let steps: String = steps.into_iter().map(step).collect();
    let text = format!(
        r#"
            name = "drawn"
            about = "Three nodes, with a few faults."
            time_limit = "{length}s"
            seed = {seed}
            nodes.count = 3
            net.latency = "1ms..20ms"
            {text}
            {steps}
        "#
    );
    let options = LoadOptions::for_engine(EngineKind::Event);
    Scenario::parse(&text, Path::new("drawn.toml"), &|_| unreachable!(), options)
        .unwrap_or_else(|report| panic!("{report:?}"))
}

/// Plays these drills, which have to pass; returns seeds per second.
#[expect(clippy::disallowed_methods, reason = "real time is what is measured")]
fn pass(drills: &[Scenario], row: &Row) -> f64 {
    let options = RunOptions {
        engine: row.engine,
        wire: row.wire,
        tick_ms: row.tick_ms,
        timeline: false,
        ..RunOptions::default()
    };
    let start = Instant::now();
    for drill in drills {
        let outcome = run(drill, &options).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(outcome.verdict, Verdict::Pass, "seed {}: {:?}", drill.seed, outcome.violation);
    }
    drills.len() as f64 / start.elapsed().as_secs_f64()
}

fn group<'c>(criterion: &'c mut Criterion, name: &str) -> BenchmarkGroup<'c, WallTime> {
    let mut group = criterion.benchmark_group(name);
    group.sampling_mode(SamplingMode::Flat).sample_size(PASSES);
    group.warm_up_time(Duration::from_millis(100)).measurement_time(Duration::from_secs(2));
    group
}

/// Plays a family on every engine; returns the best rate of each, in seeds per second.
fn play(criterion: &mut Criterion, family: &Family) -> Vec<f64> {
    let drills: Vec<Scenario> = (0..DRILLS).map(|seed| drill(family, seed)).collect();
    let mut group = group(criterion, family.name);
    let mut rates = Vec::with_capacity(ROWS.len());
    for row in &ROWS {
        let drills = &drills[..row.drills];
        group.throughput(Throughput::Elements(drills.len() as u64));
        let mut best = 0_f64;
        group.bench_function(BenchmarkId::from_parameter(row.name), |bench| {
            bench.iter(|| best = best.max(pass(drills, row)));
        });
        rates.push(best);
    }
    group.finish();
    rates
}

/// Drawing drills without playing them, and playing them, in the shares of a campaign.
fn campaign(criterion: &mut Criterion) {
    let mut group = group(criterion, "the gossip profile");
    group.throughput(Throughput::Elements(CAMPAIGN));
    group.bench_function("draw", |bench| {
        let draw = || (0..CAMPAIGN).map(|seed| Gossip.draw(seed, Venue::Fast)).collect::<Vec<_>>();
        bench.iter_batched(|| (), |()| draw(), BatchSize::PerIteration);
    });
    for (name, mix) in [("fast", Mix::only(Venue::Fast)), ("mixed", Mix::ALL)] {
        group.bench_function(name, |bench| {
            bench.iter(|| {
                for seed in 0..CAMPAIGN {
                    let tested = try_seed(&Gossip, seed, mix, None);
                    let tested = tested.unwrap_or_else(|error| panic!("{error}"));
                    assert_eq!(tested.failure, None, "seed {seed}");
                }
            });
        });
    }
    group.finish();
}

fn main() {
    let mut criterion = Criterion::default().without_plots().configure_from_args();
    let rates = FAMILIES.each_ref().map(|family| play(&mut criterion, family));
    campaign(&mut criterion);
    criterion.final_summary();
    for (family, rates) in FAMILIES.iter().zip(&rates) {
        tell(family, rates);
    }
}

#[expect(clippy::print_stdout, reason = "the table is what the bench is run for")]
fn tell(family: &Family, rates: &[f64]) {
    println!("\nseeds a second on one core, {} each, against {}", family.name, ROWS[BASE].name);
    // A filter on the command line may have left some out.
    for (row, rate) in ROWS.iter().zip(rates).filter(|(_, rate)| **rate > 0.0) {
        let ratio = if rates[BASE] > 0.0 { format!("{:.1} x", rate / rates[BASE]) } else { String::new() };
        println!("{:<28}{rate:>13.1}{ratio:>11}", row.name);
    }
}
