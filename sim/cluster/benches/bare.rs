//! A drill of our cluster on turmoil, beside bare turmoil with the same traffic: `cargo bench -p firedrill-drills --bench bare`.
//!
//! The drill has the production driver, the protocol and all oracles. The bare hosts only write frames of the same sizes at the same
//! moments, and read them. The same drill on the event engine's full wire shows what the protocol and the oracles cost without turmoil.
#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it prints real times")]

use std::path::Path;
use std::time::{Duration, Instant};

use firedrill_core::time::Instant as ClusterInstant;
use firedrill_drills::drill::{EngineLabel, RunOptions, conduct, run};
use firedrill_drills::engine::turmoil::{TurmoilEngine, TurmoilOptions};
use firedrill_drills::engine::{Engine, EngineKind, Passage, Wire};
use firedrill_drills::outcome::Verdict;
use firedrill_drills::scenario::{LoadOptions, Scenario};
use firedrill_world::Seed;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use turmoil::net::{TcpListener, TcpStream};

fn scenario(nodes: usize) -> Scenario {
    let text = format!(
        "name = 'quiet'\nabout = 'One increment a second.'\ntime_limit = '30s'\nnodes.count = {nodes}\n\
         net.latency = '1ms..20ms'\nworkload = [{{ increment = 'sightings', every = '1s' }}]"
    );
    let options = LoadOptions::for_engine(EngineKind::Turmoil);
    Scenario::parse(&text, Path::new("quiet.toml"), &|_| unreachable!(), options).expect("it is valid")
}

/// Plays the drill. Returns its length, and its frames if they are wanted.
fn drill(scenario: &Scenario, tick_ms: u64, wants_frames: bool) -> (Duration, Vec<Passage>) {
    let options = TurmoilOptions { tick_ms, ..TurmoilOptions::default() };
    let mut engine = TurmoilEngine::new(&scenario.hosts, scenario.net, Seed::from_u64(1), options);
    if wants_frames {
        engine.record_traffic();
    }
    let label = EngineLabel { engine: "turmoil", wire: None, tick_ms: Some(tick_ms) };
    let options = RunOptions { timeline: false, ..RunOptions::default() };
    let outcome = conduct(scenario, &mut engine, label, &options).expect("it runs");
    assert_eq!(outcome.verdict, Verdict::Pass);
    let mut frames = engine.take_traffic(ClusterInstant::from_micros(u64::MAX));
    frames.sort_by_key(|frame| frame.sent);
    (Duration::from_micros(outcome.numbers.simulated_us), frames)
}

fn bare(nodes: usize, tick_ms: u64, length: Duration, frames: &[Passage]) {
    let mut sim = turmoil::Builder::new()
        .tick_duration(Duration::from_millis(tick_ms))
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(20))
        .simulation_duration(length * 2)
        .build();
    for host in 0..nodes {
        let frames: Vec<Passage> = frames.iter().filter(|frame| frame.from.0 == host).copied().collect();
        sim.client(format!("n{host}"), async move {
            let (began, listener) = (tokio::time::Instant::now(), TcpListener::bind("0.0.0.0:7946").await?);
            tokio::spawn(async move {
                while let Ok((mut stream, _)) = listener.accept().await {
                    tokio::spawn(async move { while let Ok(1..) = stream.read(&mut [0; 4096]).await {} });
                }
            });
            let mut streams: Vec<Option<TcpStream>> = (0..nodes).map(|_| None).collect();
            for frame in frames {
                tokio::time::sleep_until(began + Duration::from_micros(frame.sent.as_micros())).await;
                let stream = match &mut streams[frame.to.0] {
                    Some(stream) => stream,
                    none => none.insert(TcpStream::connect((format!("n{}", frame.to.0), 7946)).await?),
                };
                stream.write_all(&vec![0; frame.bytes]).await?;
            }
            tokio::time::sleep_until(began + length).await;
            Ok(())
        });
    }
    sim.run().expect("it passes");
}

fn seconds(play: impl FnOnce()) -> f64 {
    let began = Instant::now();
    play();
    began.elapsed().as_secs_f64()
}

fn main() {
    for (nodes, tick_ms) in [3, 9, 18, 32].into_iter().flat_map(|nodes| [(nodes, 1), (nodes, 10)]) {
        let scenario = scenario(nodes);
        let (length, frames) = drill(&scenario, tick_ms, true);
        // The best of three, in turns: other load on the machine only ever adds time.
        let full_wire = RunOptions { wire: Some(Wire::Full), timeline: false, ..RunOptions::default() };
        let [mut drilled_s, mut bare_s, mut protocol_s] = [f64::MAX; 3];
        for _ in 0..3 {
            drilled_s = drilled_s.min(seconds(|| drop(drill(&scenario, tick_ms, false))));
            bare_s = bare_s.min(seconds(|| bare(nodes, tick_ms, length, &frames)));
            protocol_s = protocol_s.min(seconds(|| drop(run(&scenario, &full_wire))));
        }
        let (ratio, without) = (drilled_s / bare_s, (drilled_s - protocol_s) / bare_s);
        println!(
            "{nodes} nodes, ticks of {tick_ms} ms: bare {bare_s:.3} s, drilled {ratio:.2} x, or {without:.2} x without protocol and oracles"
        );
    }
}
